//! The asynchronous I/O of `io_setup`.

use super::{file_with, print_content};
use libc::*;

pub(super) const PROBES: &[crate::Probe] =
    &[("files-asynchronous", transfers), ("files-asynchronous-log", log)];

const READ: u16 = 0;
const WRITE: u16 = 1;
const SYNC_DATA: u16 = 3;

fn request(operation: u16, file: i64, bytes: &mut [u8], offset: i64) -> iocb {
    let mut request: iocb = unsafe { std::mem::zeroed() };
    request.aio_data = 7;
    request.aio_lio_opcode = operation;
    request.aio_fildes = file.try_into().unwrap();
    request.aio_buf = bytes.as_mut_ptr().expose_provenance() as u64;
    request.aio_nbytes = bytes.len() as u64;
    request.aio_offset = offset;
    request
}

fn new_context() -> usize {
    let mut context = 0_usize;
    assert_eq!(call!(SYS_io_setup, 8, &mut context), 0);
    context
}

/// Returns the result of a request, or the error with which it was refused.
fn perform(context: usize, request: &iocb) -> i64 {
    let submitted = call!(SYS_io_submit, context, 1, &[request]);
    if submitted != 1 {
        return submitted;
    }
    let mut event = [0_i64; 4];
    assert_eq!(call!(SYS_io_getevents, context, 1, 1, &mut event, 0), 1);
    assert_eq!(event[..2], [7, crate::Argument::word(request)]);
    event[2]
}

fn transfers() {
    show!(SYS_io_setup, 0, &mut 0_usize);
    show!(SYS_io_setup, 1, &mut 1_usize);
    let context = new_context();
    let file = file_with(c"file", b"0123456789");
    let counter = call!(SYS_eventfd2, 0, 0);
    let mut bytes = *b"abc";
    let mut write = request(WRITE, file, &mut bytes, 8);
    write.aio_rw_flags = RWF_DSYNC;
    write.aio_flags = 1;
    write.aio_resfd = counter.try_into().unwrap();
    println!("write: {}", perform(context, &write));
    let mut count = 0_u64;
    call!(SYS_read, counter, &mut count, 8);
    println!("counted: {count}");
    print_content("file");
    println!("read: {}", perform(context, &request(READ, file, &mut bytes, 9)));
    println!("{}", bytes.escape_ascii());
    let mut sync = request(SYNC_DATA, file, &mut [], 0);
    sync.aio_buf = 0;
    println!("sync: {}", perform(context, &sync));
    println!("closed: {}", perform(context, &request(READ, 900, &mut bytes, 0)));
    println!("unknown: {}", perform(context, &request(99, file, &mut bytes, 0)));
    show!(SYS_io_getevents, context, 1, 1, &mut [0_i64; 4], &[0_i64, 1000]);
    show!(SYS_io_destroy, context);
    show!(SYS_io_destroy, context);
}

/// Shows the file `log`, and then writes to it. With the argument `sync`, the request has `RWF_DSYNC`.
fn log() {
    print_content("log");
    let file = file_with(c"log", b"");
    call!(SYS_sync);
    let mut bytes = *b"entry";
    let mut write = request(WRITE, file, &mut bytes, 0);
    if std::env::args().any(|argument| argument == "sync") {
        write.aio_rw_flags = RWF_DSYNC;
    }
    assert_eq!(perform(new_context(), &write), 5);
    call!(SYS_pause);
}

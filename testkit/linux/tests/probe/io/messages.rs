//! `sendmsg` and `recvmsg`, for the probes of sockets.

use super::{part, room};
use libc::*;

/// Returns a header with one part.
pub(super) fn header_of(part: &mut [usize; 2]) -> msghdr {
    let mut header: msghdr = unsafe { std::mem::zeroed() };
    header.msg_iov = part.as_mut_ptr().cast();
    header.msg_iovlen = 1;
    header
}

pub(super) fn show_send_with_rights(socket: c_int, bytes: &[u8], rights: &[c_int]) {
    let length = c_int::try_from(size_of::<cmsghdr>() + size_of_val(rights)).unwrap();
    let mut control = [&[length, 0, SOL_SOCKET, SCM_RIGHTS], rights].concat();
    let mut bytes = part(bytes);
    let mut header = header_of(&mut bytes);
    header.msg_control = control.as_mut_ptr().cast();
    header.msg_controllen = size_of_val(&*control);
    show!(SYS_sendmsg, socket, &header, 0);
}

/// Prints the results of `recvmsg`, and returns the control data after its first header.
pub(super) fn show_message(
    socket: impl crate::Argument,
    length: usize,
    control_length: usize,
    flags: c_int,
) -> Vec<c_int> {
    let mut bytes = vec![b'.'; length];
    let mut name = [0_u8; 128];
    let mut control = [0; 32];
    let mut buffer = room(&mut bytes);
    let mut header = header_of(&mut buffer);
    header.msg_name = name.as_mut_ptr().cast();
    header.msg_namelen = 128;
    header.msg_control = control.as_mut_ptr().cast();
    header.msg_controllen = control_length;
    if show!(SYS_recvmsg, socket, &mut header, flags) < 0 {
        return Vec::new();
    }
    let msghdr { msg_namelen, msg_controllen, msg_flags, .. } = header;
    let text = bytes.escape_ascii();
    println!("  {text}, name {msg_namelen}, control {msg_controllen}, flags {msg_flags:#x}");
    let end = usize::try_from(control[0]).unwrap() / size_of::<c_int>();
    control.get(4..end).unwrap_or_default().to_vec()
}

/// Sends three datagrams in one call, and receives them in two.
pub(super) fn show_batches(sender: i64, receiver: i64) {
    let mut texts = [part(b"one"), part(b""), part(b"three")];
    let mut headers = texts.each_mut().map(|it| mmsghdr { msg_hdr: header_of(it), msg_len: 9 });
    show!(SYS_sendmmsg, sender, &mut headers, 3, 0);
    println!("{:?}", headers.map(|header| header.msg_len));
    let mut buffers = [[b'.'; 4]; 3];
    let mut rooms = buffers.each_mut().map(|buffer| room(buffer));
    let mut headers = rooms.each_mut().map(|it| mmsghdr { msg_hdr: header_of(it), msg_len: 9 });
    show!(SYS_recvmmsg, receiver, &mut headers, 2, 0, 0);
    println!("{:?}", headers.map(|header| header.msg_len));
    show!(SYS_recvmmsg, receiver, &mut headers, 3, MSG_WAITFORONE, 0);
    println!("{:?}", headers.map(|header| (header.msg_len, header.msg_hdr.msg_flags)));
    show!(SYS_recvmmsg, receiver, &mut headers, 3, MSG_DONTWAIT, 0);
    show!(SYS_sendmmsg, sender, super::UNMAPPED, 3, 0);
}

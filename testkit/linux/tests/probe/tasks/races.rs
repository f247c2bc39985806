//! Threads that share a counter. Their requests are so rare that they never meet unless one of them stalls.

use super::sleep;
use std::cell::UnsafeCell;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::thread;

pub(super) const PROBES: &[crate::Probe] =
    &[("tickets-of-threads", tickets), ("polls-and-counts", polls_and_counts)];

struct Lock(UnsafeCell<libc::pthread_mutex_t>);

unsafe impl Sync for Lock {}

static LOCK: Lock = Lock(UnsafeCell::new(libc::PTHREAD_MUTEX_INITIALIZER));
static NEXT: AtomicU64 = AtomicU64::new(0);

fn take_with_gap_in_lock() -> u64 {
    static mut LOCKED_NEXT: u64 = 0;
    unsafe {
        libc::pthread_mutex_lock(LOCK.0.get());
        let ticket = LOCKED_NEXT;
        libc::pthread_mutex_unlock(LOCK.0.get());
        libc::pthread_mutex_lock(LOCK.0.get());
        LOCKED_NEXT = ticket + 1;
        libc::pthread_mutex_unlock(LOCK.0.get());
        ticket
    }
}

#[unsafe(naked)]
extern "C" fn count_up(counter: *mut u64) -> u64 {
    std::arch::naked_asm!(
        ".cfi_startproc",
        "mov eax, 1",
        "lock xadd [rdi], rax",
        "ret",
        ".fill 8, 1, 0x90",
        ".cfi_endproc"
    )
}

/// The copy also gets the breakpoints of the original.
fn take_with_copy_of_code() -> u64 {
    let access = libc::PROT_READ | libc::PROT_WRITE | libc::PROT_EXEC;
    let sharing = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS;
    unsafe {
        let page = libc::mmap(std::ptr::null_mut(), 4096, access, sharing, -1, 0);
        libc::memcpy(page, count_up as *const libc::c_void, 19);
        std::mem::transmute::<*mut libc::c_void, extern "C" fn(*mut u64) -> u64>(page)(
            NEXT.as_ptr(),
        )
    }
}

/// Two threads print tickets. With the argument `lock` or `atomic`, a ticket can come twice.
fn tickets() {
    let variant = std::env::args().next_back().unwrap();
    let take = || match variant.as_str() {
        "lock" => take_with_gap_in_lock(),
        "atomic" => NEXT.swap(NEXT.load(SeqCst) + 1, SeqCst),
        "copy" => take_with_copy_of_code(),
        _ => NEXT.fetch_add(1, SeqCst),
    };
    thread::scope(|scope| {
        for pause in [41, 67] {
            let work = move || {
                loop {
                    sleep(pause);
                    let ticket = take();
                    println!("{ticket}");
                }
            };
            thread::Builder::new().name("seller".to_owned()).spawn_scoped(scope, work).unwrap();
        }
    });
}

/// The count shows how long the loop has run. It grows in memory, so the registers repeat.
fn polls_and_counts() {
    static IS_DONE: AtomicBool = AtomicBool::new(false);
    thread::spawn(|| {
        sleep(5);
        IS_DONE.store(true, SeqCst);
    });
    let mut count = 0_u64;
    while !IS_DONE.load(SeqCst) {
        unsafe { std::arch::asm!("lock add qword ptr [{0}], 4096", in(reg) &raw mut count) };
    }
    println!("counted {count}");
}

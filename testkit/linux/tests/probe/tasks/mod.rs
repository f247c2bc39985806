//! Probes of processes, threads, signals and clocks.

mod clocks;
mod processes;
mod races;
mod rare_waits;
mod signals;
mod threads;

pub(crate) const PROBES: &[&[crate::Probe]] = &[
    clocks::PROBES,
    processes::PROBES,
    races::PROBES,
    rare_waits::PROBES,
    signals::PROBES,
    threads::PROBES,
];

/// An address that is never mapped.
const NOWHERE: usize = 8;

/// Runs `work` in a child, which then exits with its result.
fn in_child(work: impl FnOnce() -> i32) -> i32 {
    let child = unsafe { libc::fork() };
    if child == 0 {
        unsafe { libc::_exit(work()) };
    }
    child
}

/// Waits for a change of a child, and prints it.
fn show_change(child: i32, options: i32) {
    let mut status = 0;
    let found = call!(SYS_wait4, child, &mut status, options, 0);
    // Whether a core is dumped depends on the computer.
    let status = if libc::WIFSIGNALED(status) { status & 0x7f } else { status };
    println!("the child is found: {}, with the status {status:#x}", found == child.into());
}

const fn milliseconds(count: i64) -> [i64; 2] {
    [count / 1000, count % 1000 * 1_000_000]
}

fn sleep(count: u64) {
    std::thread::sleep(std::time::Duration::from_millis(count));
}

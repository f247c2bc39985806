//! Programs that must meet a limit, or that try to reach the real computer.

use std::hint::black_box;

pub(crate) const PROBES: &[&[crate::Probe]] = &[&[
    ("unknown-call", || _ = call!(SYS_acct, 0)),
    ("32-bits", call_of_32_bits),
    ("computes", computes),
    ("loops", loops),
    ("forks", forks),
    ("starts-threads", starts_threads),
    ("polls", polls),
    ("signals-all", signals_all),
    ("stays", stays),
    ("container", container),
]];

fn call_of_32_bits() {
    const GETPID: i32 = 20;
    unsafe { std::arch::asm!("int 0x80", inout("eax") GETPID => _) };
}

fn computes() {
    let mut count = 0_u64;
    loop {
        count = black_box(count + 1);
    }
}

fn loops() {
    loop {
        std::hint::spin_loop();
    }
}

fn forks() {
    // The bound keeps this probe harmless on the real kernel.
    for _ in 0..300 {
        if unsafe { libc::fork() } == 0 {
            call!(SYS_nanosleep, &[5_i64, 0], 0);
            return;
        }
    }
}

fn starts_threads() {
    for _ in 0..1100 {
        std::thread::Builder::new().stack_size(64 << 10).spawn(std::thread::park).unwrap();
    }
}

/// Makes calls without a pause for a while.
fn polls() {
    let start = std::time::Instant::now();
    let mut count = 0;
    while start.elapsed().as_millis() < 200 {
        call!(SYS_getppid);
        count += 1;
    }
    println!("{count}");
}

/// Asks for processes outside of the node. The signal 0 has no effect, even if it reaches one.
fn signals_all() {
    let own = call!(SYS_getpid);
    let found = (2..100).chain(own + 1..own + 2000).filter(|id| call!(SYS_kill, *id, 0) == 0);
    println!("{}", found.count());
    show!(SYS_kill, -1, 0);
}

/// Has a child and a thread, and computes in all of them.
fn stays() {
    unsafe { libc::fork() };
    std::thread::spawn(computes);
    computes();
}

/// Runs the further arguments as a command, and forbids `personality` as some containers do. It is only for the real kernel.
fn container() {
    use libc::*;
    let instruction = |code: u32, skipped_if_false, k| sock_filter {
        code: code.try_into().unwrap(),
        jt: 0,
        jf: skipped_if_false,
        k,
    };
    let mut filter = [
        instruction(BPF_LD | BPF_W | BPF_ABS, 0, 0),
        instruction(BPF_JMP | BPF_JEQ | BPF_K, 1, SYS_personality.try_into().unwrap()),
        instruction(BPF_RET | BPF_K, 0, SECCOMP_RET_ERRNO | EPERM.unsigned_abs()),
        instruction(BPF_RET | BPF_K, 0, SECCOMP_RET_ALLOW),
    ];
    call!(SYS_prctl, PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    assert_eq!(
        call!(
            SYS_seccomp,
            SECCOMP_SET_MODE_FILTER,
            0,
            &sock_fprog { len: 4, filter: filter.as_mut_ptr() }
        ),
        0
    );
    let command = Vec::from_iter(std::env::args().skip(2));
    std::process::Command::new(&command[0]).args(&command[1..]).status().unwrap();
}

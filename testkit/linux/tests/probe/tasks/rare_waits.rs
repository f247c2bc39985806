//! Semaphores of System V, the rarer operations of futexes, and waits that a stop ends.

use super::{in_child, milliseconds, show_change, sleep};
use libc::*;
use std::sync::atomic::{AtomicU32, Ordering::SeqCst};

pub(super) const PROBES: &[crate::Probe] = &[
    ("semaphores", semaphores),
    ("rare-futexes", rare_futexes),
    ("stopped-waits", stopped_waits),
    ("epoll-for-ever", epoll_for_ever),
];

fn semaphores() {
    let set = call!(SYS_semget, IPC_PRIVATE, 2, IPC_CREAT | 0o600);
    let operation = |sem_num, sem_op, flags: c_int| sembuf {
        sem_num,
        sem_op,
        sem_flg: flags.try_into().unwrap(),
    };
    show!(SYS_semctl, set, 0, SETVAL, 1);
    show!(SYS_semctl, set, 0, SETVAL, 40_000);
    show!(SYS_semop, set, &[operation(0, -1, 0), operation(1, -1, IPC_NOWAIT)], 2);
    show!(SYS_semctl, set, 0, GETVAL);
    show!(SYS_semop, set, &operation(2, 1, 0), 1);
    show!(SYS_semtimedop, set, &operation(0, 0, 0), 1, &milliseconds(1));
    let child = in_child(|| {
        call!(SYS_semop, set, &[operation(0, -1, SEM_UNDO), operation(1, 1, 0)], 2);
        sleep(20);
        0
    });
    show!(SYS_semop, set, &operation(1, -1, 0), 1);
    // Only the end of the child gives this semaphore back.
    show!(SYS_semop, set, &operation(0, -1, 0), 1);
    show_change(child, 0);
    let mut values = [7_u16; 2];
    show!(SYS_semctl, set, 0, GETALL, &mut values);
    println!("{values:?}");
    // A waiter meets a value even if the next call takes it back.
    call!(SYS_semctl, set, 0, SETVAL, 1);
    let waiter = in_child(|| i32::try_from(call!(SYS_semop, set, &operation(0, 0, 0), 1)).unwrap());
    let mut status = 0;
    while call!(SYS_wait4, waiter, &mut status, WNOHANG, 0) == 0 {
        sleep(10);
        call!(SYS_semop, set, &operation(0, -1, 0), 1);
        call!(SYS_semop, set, &operation(0, 1, 0), 1);
    }
    println!("{status}");
    show!(SYS_semctl, set, 0, IPC_RMID);
    show!(SYS_semop, set, &operation(0, 1, 0), 1);
}

fn rare_futexes() {
    let [first, second] = [AtomicU32::new(0), AtomicU32::new(5)];
    let add_two = FUTEX_OP(FUTEX_OP_ADD, 2, FUTEX_OP_CMP_EQ, 5);
    show!(SYS_futex, &first, FUTEX_WAKE_OP, 1, 1, &second, add_two);
    println!("{second:?}");
    show!(SYS_futex, &first, FUTEX_UNLOCK_PI);
    show!(SYS_futex, &first, FUTEX_LOCK_PI, 0, 0);
    show!(SYS_futex, &first, FUTEX_LOCK_PI, 0, 0);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let [tried, taken] = [FUTEX_TRYLOCK_PI, FUTEX_LOCK_PI].map(|operation| {
                let result = call!(SYS_futex, &first, operation, 0, 0);
                second.fetch_add(1, SeqCst);
                result
            });
            let is_owner = i64::from(first.load(SeqCst) & FUTEX_TID_MASK) == call!(SYS_gettid);
            println!("{tried} {taken} {is_owner}");
        });
        while second.load(SeqCst) == 7 {
            sleep(1);
        }
        sleep(10);
        assert_eq!(second.load(SeqCst), 8);
        assert_eq!(call!(SYS_futex, &first, FUTEX_UNLOCK_PI), 0);
    });
}

fn wait_in_epoll() -> i64 {
    call!(SYS_epoll_wait, call!(SYS_epoll_create1, 0), &mut [0_u8; 12], 1, -1)
}

/// A stop ends `epoll_wait`, but not `poll`.
fn stopped_waits() {
    let waits: [fn() -> i64; 2] = [wait_in_epoll, || call!(SYS_poll, 0, 0, 200)];
    for wait in waits {
        let child = in_child(|| i32::try_from(-wait()).unwrap());
        let mut status = 0;
        // On a busy computer, the first stop may come before the wait.
        while call!(SYS_wait4, child, &mut status, WNOHANG, 0) == 0 {
            for signal in [SIGSTOP, SIGCONT] {
                sleep(20);
                call!(SYS_kill, child, signal);
            }
        }
        println!("{status:#x}");
    }
}

fn epoll_for_ever() {
    loop {
        println!("{}", wait_in_epoll());
    }
}

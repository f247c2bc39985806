//! Threads, futexes, and loops without calls.

use super::{NOWHERE, in_child, milliseconds, show_change, sleep};
use libc::*;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicU32};
use std::sync::{Condvar, Mutex};
use std::thread;

pub(super) const PROBES: &[crate::Probe] = &[
    ("futexes", futexes),
    ("locks", locks),
    ("shared-futex", shared_futex),
    ("first-thread-ends", first_thread_ends),
    ("race", race),
    ("spins", spins),
    ("counts-in-memory", counts_in_memory),
    ("jumps-through-register", jumps_through_register),
];

fn futexes() {
    static WORD: AtomicU32 = AtomicU32::new(1);
    static OTHER: AtomicU32 = AtomicU32::new(1);
    show!(SYS_futex, &WORD, FUTEX_WAIT, 0, 0);
    show!(SYS_futex, &WORD, FUTEX_WAIT, 1, &milliseconds(2));
    show!(SYS_futex, &WORD, FUTEX_WAIT, 1, &[0_i64, -1]);
    show!(SYS_futex, &WORD, FUTEX_WAIT_BITSET, 1, &milliseconds(1), 0, 1);
    show!(SYS_futex, &WORD, FUTEX_WAIT_BITSET, 1, 0, 0, 0);
    show!(SYS_futex, NOWHERE, FUTEX_WAIT, 0, 0);
    show!(SYS_futex, WORD.as_ptr().addr() + 1, FUTEX_WAKE, 1);
    show!(SYS_futex, &WORD, FUTEX_WAKE, 1);
    show!(SYS_futex, &WORD, FUTEX_CMP_REQUEUE, 1, 1, &OTHER, 2);
    let waiter = thread::spawn(|| call!(SYS_futex, &WORD, FUTEX_WAIT_BITSET, 1, 0, 0, 0b01));
    while call!(SYS_futex, &WORD, FUTEX_CMP_REQUEUE, 0, 1, &OTHER, 1) == 0 {
        sleep(1);
    }
    show!(SYS_futex, &WORD, FUTEX_WAKE, 1);
    show!(SYS_futex, &OTHER, FUTEX_WAKE_BITSET, 1, 0, 0, 0b10);
    show!(SYS_futex, &OTHER, FUTEX_WAKE_BITSET, 1, 0, 0, 0b11);
    println!("{:?}", waiter.join());
}

fn locks() {
    let turn = Mutex::new(0);
    let changed = Condvar::new();
    thread::scope(|scope| {
        for own in 0..4 {
            let turn = &turn;
            let changed = &changed;
            scope.spawn(move || {
                for _ in 0..3 {
                    let mut turn =
                        changed.wait_while(turn.lock().unwrap(), |turn| *turn % 4 != own).unwrap();
                    println!("{own} has turn {turn}");
                    *turn += 1;
                    changed.notify_all();
                }
            });
        }
    });
}

/// A child dies with a robust mutex, for which its parent waits.
fn shared_futex() {
    unsafe {
        let memory = mmap(
            std::ptr::null_mut(),
            4096,
            PROT_READ | PROT_WRITE,
            MAP_SHARED | MAP_ANONYMOUS,
            -1,
            0,
        );
        let mutex = memory.cast::<pthread_mutex_t>();
        let is_locked = &*memory.byte_add(1024).cast::<AtomicU32>();
        let mut attributes = std::mem::zeroed();
        pthread_mutexattr_init(&raw mut attributes);
        pthread_mutexattr_setpshared(&raw mut attributes, PTHREAD_PROCESS_SHARED);
        pthread_mutexattr_setrobust(&raw mut attributes, PTHREAD_MUTEX_ROBUST);
        pthread_mutex_init(mutex, &raw const attributes);
        let child = in_child(|| {
            pthread_mutex_lock(mutex);
            is_locked.store(1, SeqCst);
            call!(SYS_futex, is_locked, FUTEX_WAKE, 1);
            sleep(5);
            0
        });
        call!(SYS_futex, is_locked, FUTEX_WAIT, 0, 0);
        println!("the owner has died: {}", pthread_mutex_lock(mutex) == EOWNERDEAD);
        show_change(child, 0);
    }
}

fn first_thread_ends() {
    let child = in_child(|| {
        thread::spawn(|| {
            sleep(5);
            println!("the second thread goes on");
            unsafe { _exit(3) };
        });
        call!(SYS_exit, 0);
        1
    });
    show_change(child, 0);
}

fn race() {
    thread::scope(|scope| {
        for own in 0..3 {
            scope.spawn(move || {
                for turn in 0..3 {
                    call!(SYS_getppid);
                    println!("{own} {turn}");
                }
            });
        }
    });
}

/// Two threads wait for each other without calls. One of them also computes for a while, which must not count as a spin.
fn spins() {
    static HAS_STARTED: AtomicBool = AtomicBool::new(false);
    static IS_DONE: AtomicBool = AtomicBool::new(false);
    let other = thread::spawn(|| {
        sleep(1);
        HAS_STARTED.store(true, SeqCst);
        let mut sum = 0_u64;
        for number in 0..8_000_000 {
            sum = std::hint::black_box(sum ^ number).rotate_left(1);
        }
        println!("{sum}");
        IS_DONE.store(true, SeqCst);
    });
    while !HAS_STARTED.load(SeqCst) {
        std::hint::spin_loop();
    }
    while !IS_DONE.load(SeqCst) {
        thread::yield_now();
    }
    println!("{:?}", other.join());
}

/// The registers of this loop repeat, as those of a spin do.
fn counts_in_memory() {
    let mut count = Box::new(0_u32);
    unsafe {
        std::arch::asm!("2: inc dword ptr [{0}]", "cmp dword ptr [{0}], 60000000", "jne 2b", in(reg) &raw mut *count)
    };
    println!("{count}");
}

/// After each jump, `rcx` has the address of the next instruction, as it has after a system call.
fn jumps_through_register() {
    let mut data = u64::MAX;
    unsafe {
        std::arch::asm!(
            "lea rcx, [rip + 3f]",
            "2: jmp rcx",
            "3: dec {turns}",
            "jnz 2b",
            turns = inout(reg) 200_000_000_u64 => _,
            inout("r11") data,
            out("rcx") _,
        )
    };
    println!("{data:x}");
}

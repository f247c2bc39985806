//! The limit on the length of a step. It ends the process, so each test starts a process with a short limit.

use super::*;
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

/// Runs `body` in a new process with a limit of 3 s, and requires this text in its output.
fn with_short_limit(test: &str, expected: &str, body: impl FnOnce()) {
    if std::env::var_os("HAS_SHORT_LIMIT").is_some() {
        // If a run fails early, the body may wait for ever.
        std::thread::spawn(|| {
            std::thread::sleep(Duration::from_secs(120));
            std::process::abort();
        });
        body();
    } else {
        let variables = [("HAS_SHORT_LIMIT", "1"), ("INTERREGNUM_STEP_SECONDS", "3")];
        let output = output_of(test, &variables);
        assert!(output.contains(expected), "{output}");
    }
}

fn spin_until(flag: &AtomicBool) {
    while !flag.load(Ordering::SeqCst) {
        std::hint::spin_loop();
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn the_wait_for_slow_steps_of_another_run_does_not_count_as_a_step() {
    with_short_limit("slow_steps_of_another_run", "1 passed", wait_beside_slow_run);
}

/// Each step of the slow run keeps a limit of 3 s, but the other run waits for eight of them in one step of its own.
fn wait_beside_slow_run() {
    const SLOW_STEPS: u32 = 8;
    static BEGUN: AtomicU32 = AtomicU32::new(0);
    static ALLOWED: AtomicU32 = AtomicU32::new(0);
    let slow = async |node| {
        for step in 1..=SLOW_STEPS {
            BEGUN.store(step, Ordering::SeqCst);
            while ALLOWED.load(Ordering::SeqCst) < step {
                std::hint::spin_loop();
            }
            sleep(1).await;
        }
        see(node, ());
    };
    let waiting = async |node| {
        for _ in 0..100 {
            std::thread::scope(|scope| drop(scope.spawn(|| ())));
        }
        see(node, ());
    };
    std::thread::scope(|scope| {
        scope.spawn(|| seeing(1, slow, &["()"]).assert_holds(0..1));
        while BEGUN.load(Ordering::SeqCst) == 0 {
            std::thread::yield_now();
        }
        scope.spawn(|| seeing(1, waiting, &["()"]).assert_holds(0..1));
        for step in 1..=SLOW_STEPS {
            std::thread::sleep(Duration::from_millis(750));
            ALLOWED.store(step, Ordering::SeqCst);
        }
    });
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn the_wait_for_a_free_core_does_not_count_as_a_step() {
    with_short_limit("wait_for_a_free_core", "1 passed", step_on_crowded_core);
}

/// A step lasts about 6 s, but shares its core with seven other processes.
fn step_on_crowded_core() {
    static HAS_BEGUN: AtomicBool = AtomicBool::new(false);
    static MAY_END: AtomicBool = AtomicBool::new(false);
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let (_, cores) = status.split_once("Cpus_allowed_list:").unwrap();
    let core = cores.trim_start().split(['-', ',', '\n']).next().unwrap();
    // With this niceness, the eight take no more from other tests than one thread does.
    let script = format!("taskset -apc {core} $PPID && renice -n 10 $(ls /proc/$PPID/task)");
    Command::new("sh").args(["-c", &script]).output().unwrap();
    assert_eq!(std::thread::available_parallelism().unwrap().get(), 1);
    let main = async |node| {
        HAS_BEGUN.store(true, Ordering::SeqCst);
        spin_until(&MAY_END);
        see(node, ());
    };
    std::thread::scope(|scope| {
        scope.spawn(|| seeing(1, main, &["()"]).assert_holds(0..1));
        spin_until(&HAS_BEGUN);
        let crowd = "for _ in $(seq 7); do timeout 6 sh -c 'while :; do :; done' & done; wait";
        Command::new("sh").args(["-c", crowd]).status().unwrap();
        MAY_END.store(true, Ordering::SeqCst);
    });
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_deadlock_reaches_the_limit_without_using_a_core() {
    static LOCK: Mutex<()> = Mutex::new(());
    with_short_limit("deadlock_reaches_the_limit", "a task of n0 has not yielded", || {
        let _held = LOCK.lock();
        let main = async |node| see(node, LOCK.lock().is_ok());
        seeing(1, main, &["true"]).assert_holds(0..1);
    });
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn no_run_waits_for_an_abandoned_destructor() {
    with_short_limit(
        "waits_for_an_abandoned_destructor",
        "1 passed",
        wait_beside_endless_destructor,
    );
}

/// A destructor is abandoned while it waits for a lock. It then gets the lock, and still never ends.
fn wait_beside_endless_destructor() {
    static LOCK: Mutex<()> = Mutex::new(());
    static HAS_LOCKED: AtomicBool = AtomicBool::new(false);
    struct Endless;
    impl Drop for Endless {
        fn drop(&mut self) {
            drop(LOCK.lock());
            HAS_LOCKED.store(true, Ordering::SeqCst);
            spin_until(&AtomicBool::new(false));
        }
    }
    let endless = async |node| {
        let _endless = Endless;
        see(node, ());
        std::future::pending::<()>().await
    };
    let held = LOCK.lock();
    seeing(1, endless, &["()"]).assert_holds(0..1);
    drop(held);
    spin_until(&HAS_LOCKED);
    let waiting = async |node| {
        std::thread::scope(|scope| drop(scope.spawn(|| ())));
        see(node, ());
    };
    let (sender, receiver) = std::sync::mpsc::channel();
    std::thread::spawn(move || {
        seeing(1, waiting, &["()"]).assert_holds(0..1);
        sender.send(()).unwrap();
    });
    receiver.recv_timeout(Duration::from_secs(30)).unwrap();
}

//! Blocking jobs, waits for threads, and destructors.

use super::*;
use std::cell::RefCell;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Condvar, Mutex, mpsc};
use tokio::task::spawn_blocking;

#[test]
fn blocking_jobs_overtake_each_other_and_miss_timeouts() {
    let main = async |_| {
        let writes = Arc::new(Mutex::new(Vec::new()));
        for _ in 0..20 {
            let [first, second] = [1, 2].map(|value| {
                let writes = Arc::clone(&writes);
                spawn_blocking(move || writes.lock().unwrap().push(value))
            });
            let is_late = timeout(Duration::from_millis(2), first).await.is_err();
            sometimes(is_late && !writes.lock().unwrap().contains(&1), "a write is late");
            second.await.unwrap();
            sleep(1000).await;
            let order = std::mem::take(&mut *writes.lock().unwrap());
            always(order.len() == 2, "each job runs");
            sometimes(order == [1, 2], "jobs keep their order");
            sometimes(order == [2, 1], "jobs swap");
        }
    };
    let test = Tokio::<Seen>::nodes(1, main).random_faults([]).lasting(Span::secs(25));
    test.sometimes("a write is late")
        .sometimes("jobs keep their order")
        .sometimes("jobs swap")
        .assert_holds(0..10);
}

#[test]
fn a_node_can_wait_for_its_own_threads_in_any_way() {
    as_in_a_real_runtime(async || {
        let shared = Arc::new((Mutex::new(0), Condvar::new()));
        // A condition that has been notified twice looks like a lock.
        for round in 1..=5 {
            let theirs = Arc::clone(&shared);
            std::thread::spawn(move || {
                *theirs.0.lock().unwrap() = round;
                theirs.1.notify_all();
            });
            drop(shared.1.wait_while(shared.0.lock().unwrap(), |done| *done < round));
        }
        let (sender, receiver) = mpsc::channel();
        spawn_blocking(move || sender.send(7));
        receiver.recv()
    });
}

#[test]
fn a_lock_that_is_held_elsewhere_for_long_starts_no_thread() {
    static LOCK: Mutex<()> = Mutex::new(());
    require_no_early_thread(&LOCK);
}

#[test]
fn a_mutex_on_the_heap_that_is_held_elsewhere_starts_no_thread() {
    require_no_early_thread(Box::leak(Box::new(Mutex::new(()))));
}

fn require_no_early_thread(lock: &'static Mutex<()>) {
    let main = move |node| async move {
        let thread = std::thread::spawn(|| ());
        drop(lock.lock());
        see(node, thread.is_finished());
    };
    let has_waited = |_: &mut (), cluster: Cluster<'_, Tokio<Seen>>| {
        cluster.all(|seen| seen.iter().all(|it| it == "false"))
    };
    // The first run is a rehearsal, whose outcome does not count.
    let runs = prepared(seeing(1, main, &["false"]).invariant("waits", (), has_waited));
    drop(runs.run(0));
    let runs: &dyn PreparedScenario = &*runs;
    std::thread::scope(|scope| {
        let held = lock.lock();
        let run = scope.spawn(|| runs.run(0));
        std::thread::sleep(Duration::from_millis(600));
        drop(held);
        assert!(run.join().unwrap().violation.is_none());
    });
}

#[test]
fn a_crash_runs_no_destructor() {
    struct Counted(Arc<AtomicU32>);
    impl Drop for Counted {
        fn drop(&mut self) {
            self.0.fetch_add(1, Ordering::SeqCst);
        }
    }
    // All lives of a run share its thread.
    thread_local!(static DROPS: Arc<AtomicU32> = Arc::default());
    let main = async |node: Node<Seen>| {
        let _counted = Counted(DROPS.with(Arc::clone));
        see(node, (node.life().0, DROPS.with(|drops| drops.load(Ordering::SeqCst))));
        std::future::pending::<()>().await
    };
    let crash = Fault::crash(Target::All).at(Span::secs(1)).lasting(Span::secs(1));
    seeing(1, main, &["(2, 0)"]).faults([crash]).assert_holds(0..2);
}

#[test]
fn destructors_that_panic_twice_or_wait_for_ever_harm_no_test() {
    let destructors: [fn(); 3] = [
        || panic!("the owner never ends"),
        || {
            let (_sender, receiver) = mpsc::channel::<()>();
            _ = receiver.recv();
        },
        || std::process::abort(),
    ];
    for destructor in destructors {
        let main = move |node| async move {
            let _guards = [OnDrop(destructor), OnDrop(destructor)];
            see(node, ());
            std::future::pending::<()>().await
        };
        seeing(1, main, &["()"]).assert_holds(0..4);
    }
}

#[test]
fn the_destructors_of_thread_locals_run_in_the_node() {
    thread_local!(static CACHED: RefCell<Option<TcpStream>> = const { RefCell::new(None) });
    as_in_a_real_runtime(async || {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let near = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (mut far, _) = listener.accept().await.unwrap();
        std::thread::spawn(|| CACHED.set(Some(near))).join().unwrap();
        kind(timeout(Duration::from_secs(10), far.read(&mut [0])).await.unwrap())
    });

    const FILE: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/never-flushed");
    thread_local!(static BUFFER: OnDrop = const { OnDrop(|| _ = std::fs::write(FILE, "x")) });
    let in_job = async |_| drop(spawn_blocking(|| BUFFER.with(|_| ())));
    failure(seeing(1, in_job, &["never"]), &["changes the real file"]);
    seeing(1, async |_| BUFFER.with(|_| ()), &[]).assert_holds(0..2);
    assert!(!std::fs::exists(FILE).unwrap());
}

#[test]
fn a_socket_that_is_dropped_outside_of_its_node_stays_known_to_the_runtime() {
    let (sender, receiver) = mpsc::channel::<UdpSocket>();
    let receiver = Mutex::new(receiver);
    let main = move |node: Node<Seen>| {
        let sender = sender.clone();
        async move {
            sender.send(UdpSocket::bind("127.0.0.1:9").await?).unwrap();
            sleep(10).await;
            let metrics = tokio::runtime::Handle::current().metrics();
            see(node, metrics.io_driver_fd_deregistered_count());
            UdpSocket::bind("127.0.0.1:0").await?.send_to(b"x", "127.0.0.1:9").await.map(drop)
        }
    };
    let drops_sockets = move |(): &mut (), _: Cluster<'_, Tokio<Seen>>| {
        drop(receiver.lock().unwrap().try_recv());
    };
    // Tokio frees its record of a socket exactly when it counts the socket as deregistered.
    let runs = prepared(seeing(1, main, &["0"]).invariant("drops", (), drops_sockets));
    assert!(runs.run(0).violation.is_none());
}

#[test]
fn a_run_that_holds_a_static_lock_can_wait_for_its_thread() {
    static LOCK: Mutex<()> = Mutex::new(());
    let main = async |node| {
        for _ in 0..20 {
            let _held = LOCK.lock();
            std::thread::scope(|scope| drop(scope.spawn(|| ())));
        }
        see(node, ());
    };
    seeing(1, main, &["()"]).assert_holds(0..20);
}

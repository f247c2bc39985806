//! What cannot be simulated ends the test with its cause.

use super::*;
use std::sync::mpsc::channel;
use tokio::task::spawn_blocking;

#[track_caller]
pub(super) fn refused<F: Future + 'static>(
    expected: &str,
    program: impl Fn() -> F + Copy + Send + Sync + 'static,
) {
    failure(seeing(1, move |_| async move { drop(program().await) }, &[]), &[expected]);
}

#[test]
fn nothing_reaches_the_real_computer() {
    const FILE: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/never-written");
    refused("changes the real file", async || std::fs::write(FILE, "x").unwrap());
    assert!(!std::fs::exists(FILE).unwrap());
    refused("unknown host `nod`; did you mean `node`?", async || {
        tokio::net::lookup_host("nod:80").await.is_ok()
    });
    refused("starts a process", async || std::process::Command::new("true").status());
    refused("blocking socket", async || {
        std::net::TcpListener::bind("127.0.0.1:0").unwrap().accept()
    });
    refused("Use TCP or UDP", async || tokio::net::UnixDatagram::unbound());
    refused("a runtime of its own", async || {
        tokio::runtime::Builder::new_current_thread().enable_all().build()
    });
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn nothing_waits_in_real_time() {
    refused("tokio::time::sleep", async || std::thread::sleep(Duration::MAX));
    refused("tokio::time::sleep", async || {
        std::thread::spawn(|| std::thread::sleep(Duration::MAX)).join()
    });
    refused("a thread that waits", async || {
        let (_sender, receiver) = channel::<()>();
        spawn_blocking(move || receiver.recv()).await
    });
    refused("without end", async || {
        loop {
            tokio::task::yield_now().await
        }
    });
    refused("sends datagrams without end", async || {
        let socket = UdpSocket::bind("127.0.0.1:9").await.unwrap();
        while socket.send_to(&[0; 60_000], "127.0.0.1:9").await.is_ok() {}
    });
    refused("without end", async || {
        let start = std::time::Instant::now();
        while start.elapsed().as_secs() < 5 {}
    });
}

#[test]
fn nodes_share_no_channel() {
    static SHARED: tokio::sync::Notify = tokio::sync::Notify::const_new();
    let main = async |_| {
        SHARED.notify_waiters();
        SHARED.notified().await;
    };
    failure(seeing(2, main, &[]), &["must share nothing"]);
}

#[test]
fn a_socket_from_another_run_is_not_mistaken_for_a_new_one() {
    static KEPT: std::sync::OnceLock<std::net::UdpSocket> = std::sync::OnceLock::new();
    refused("must share nothing", async || {
        let open = || std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
        let kept = KEPT.get_or_init(open);
        let _new = open();
        kept.local_addr()
    });
}

#[test]
fn a_panic_in_any_task_fails_the_run() {
    refused("n0: lost, at testkit/tokio/tests/programs/refusals.rs:", async || {
        drop(tokio::spawn(async { panic!("lost") }))
    });
    refused("n0: lost, at testkit/tokio/tests/programs/refusals.rs:", async || {
        drop(spawn_blocking(|| panic!("lost")))
    });
    failure(
        seeing(1, async |_| Err("no luck"), &[]),
        &["the program ended with an error: no luck"],
    );
}

#[test]
fn a_task_that_never_yields_ends_the_process() {
    if std::env::var("INTERREGNUM_STEP_SECONDS").is_ok() {
        refused("no message", async || {
            loop {
                std::hint::spin_loop()
            }
        });
    }
    let output = output_of("never_yields", &[("INTERREGNUM_STEP_SECONDS", "1")]);
    assert!(
        output.contains("a task of n0 has not yielded") && output.contains("INTERREGNUM_SEED="),
        "{output}"
    );
}

#[test]
fn real_folders_links_and_permissions_stay() {
    const FOLDER: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/never-removed");
    const LINK: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/never-linked");
    std::fs::create_dir_all(FOLDER).unwrap();
    refused("real file", async || std::fs::remove_dir(FOLDER));
    refused("real file", async || std::os::unix::fs::symlink(FOLDER, LINK));
    refused("real file", async || std::fs::hard_link(FOLDER, LINK));
    refused("real file", async || {
        std::fs::set_permissions(FOLDER, std::fs::metadata(FOLDER)?.permissions())
    });
}

#[test]
fn destructors_can_wake_tasks_after_a_panic() {
    refused("n0: lost", async || {
        let (senders, receivers): (Vec<_>, Vec<_>) =
            (0..64).map(|_| tokio::sync::oneshot::channel::<()>()).unzip();
        tokio::spawn(async { (senders, sleep(100).await) });
        for receiver in receivers {
            drop(tokio::spawn(receiver));
        }
        sleep(1).await;
        panic!("lost")
    });
}

#[test]
fn a_destructor_can_show_after_a_panic_in_show() {
    struct Leaving(Node<Seen>);
    impl Drop for Leaving {
        fn drop(&mut self) {
            see(self.0, "left");
        }
    }
    let main = async |node| Leaving(node).0.show(|seen| assert!(!seen.is_empty(), "lost"));
    failure(seeing(1, main, &[]), &["n0: lost"]);
}

#[test]
fn a_call_that_cannot_return_ends_the_process_with_its_cause() {
    let nap = || std::thread::sleep(Duration::from_millis(1));
    match std::env::var("CALL").as_deref() {
        Ok("exit") => refused("", async || std::process::exit(0)),
        Ok("scope") => {
            refused("", move || async move { std::thread::scope(|it| drop(it.spawn(nap))) })
        }
        Ok(_) => refused("", move || async move {
            loop {
                nap()
            }
        }),
        Err(_) => {
            for (call, cause) in
                [("exit", "process::exit"), ("scope", "thread::sleep"), ("loop", "thread::sleep")]
            {
                let output = output_of("cannot_return", &[("CALL", call)]);
                assert!(output.contains(&format!("error: n0 calls `std::{cause}`")), "{output}");
            }
        }
    }
}

#[test]
fn a_refusal_in_a_static_ends_a_test_without_the_seed_0() {
    static SET_UP: std::sync::Once = std::sync::Once::new();
    let main = async |_| {
        SET_UP.call_once(|| {
            _ = std::fs::create_dir(concat!(env!("CARGO_TARGET_TMPDIR"), "/no/folder"))
        });
    };
    let test = AssertUnwindSafe(seeing(1, main, &[]));
    let panic = catch_unwind(move || { test }.0.assert_holds(1..3)).unwrap_err();
    assert!(panic.downcast_ref::<String>().unwrap().contains("real file"));
}

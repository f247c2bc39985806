//! One seed gives one run, and runs leave nothing behind.

use super::*;
use std::collections::{BTreeSet, HashSet};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering};

/// Sends everything that usually differs between two runs.
async fn restless(node: Node<Seen>) -> io::Result<()> {
    static FIRST_USE: LazyLock<HashSet<u8>> = LazyLock::new(HashSet::new);
    let socket = UdpSocket::bind("0.0.0.0:9").await?;
    tokio::spawn(tokio::signal::ctrl_c());
    loop {
        let mixed = || {
            (
                FIRST_USE.len(),
                (0..9).collect::<HashSet<u8>>(),
                rand::random::<u8>(),
                std::time::SystemTime::now(),
            )
        };
        let branch = tokio::select! { () = sleep(500) => 1, () = sleep(500) => 2 };
        tracing::debug!("{:?}", mixed());
        tracing::info!(branch, "sends");
        let threads =
            (tokio::task::spawn_blocking(mixed).await?, std::thread::spawn(mixed).join().unwrap());
        let text = format!(
            "{:?}",
            (branch, mixed(), threads, std::time::Instant::now(), std::process::id())
        );
        socket.send_to(text.as_bytes(), "n0:9").await?;
        node.show(|seen| *seen = vec![text]);
    }
}

#[test]
fn fingerprints_are_the_same_in_any_order_and_with_a_trace() {
    let runs = prepared(Tokio::nodes(2, restless));
    let fingerprints = BTreeSet::from_iter((0..20).map(|seed| runs.run(seed).fingerprint));
    assert_eq!(
        fingerprints,
        (0..20).rev().map(|seed| runs.trace(seed, &mut |_| ()).fingerprint).collect()
    );
    assert_eq!(fingerprints.len(), 20);
    println!("\nall: {}", Fingerprint::of(&fingerprints));
}

#[test]
fn another_process_with_logs_makes_the_same_runs() {
    let [quiet, loud] =
        ["", "debug"].map(|level| output_of("fingerprints_are", &[("INTERREGNUM_LOG", level)]));
    let all = quiet.lines().find(|line| line.starts_with("all: ")).unwrap();
    assert!(
        loud.contains(all) && loud.contains(" n1 DEBUG") && !quiet.contains("DEBUG"),
        "{quiet}"
    );
}

#[test]
fn steps_show_logs_and_the_first_difference() {
    let silent = Tokio::nodes(1, restless)
        .invariant("silent", (), |(), cluster| cluster.all(|it| it.is_empty()));
    failure(silent, &["logs `sends branch="]);
    static COUNT: AtomicU64 = AtomicU64::new(0);
    let counting = async |_| {
        Mailbox::<u64>::new("count").send(NodeId(0), COUNT.fetch_add(1, Ordering::Relaxed))
    };
    failure(seeing(1, counting, &[]), &["repeatable violated", "sent"]);
}

#[test]
#[ignore = "takes a minute (.ci/nightly slow-tests)"]
fn many_runs_leak_nothing() {
    // Other tests of this process have threads, too.
    if std::env::var("ALONE").is_err() {
        let mut command = std::process::Command::new(std::env::current_exe().unwrap());
        command.args(["--ignored", "leak_nothing", "--nocapture"]).env("ALONE", "1");
        assert!(command.status().unwrap().success());
    } else {
        let runs = prepared(Tokio::nodes(2, restless).lasting(Span::secs(1)));
        let [before, after] = [0..500, 500..10_500].map(|seeds| {
            for seed in seeds {
                drop(runs.run(seed));
            }
            std::thread::sleep(Duration::from_millis(200));
            let sizes = std::fs::read_to_string("/proc/self/statm").unwrap();
            let pages: u64 = sizes.split(' ').nth(1).unwrap().parse().unwrap();
            let count = |name| std::fs::read_dir(format!("/proc/self/{name}")).unwrap().count();
            (["task", "fd"].map(count), pages)
        });
        println!("threads, descriptors and pages: {before:?} and then {after:?}");
        assert!(after.0 == before.0 && after.1 < before.1 + 500);
    }
}

#[test]
fn a_lock_that_another_run_holds_starts_no_thread() {
    static LOCK: std::sync::Mutex<()> = std::sync::Mutex::new(());
    let main = async |node| {
        let thread = tokio::task::spawn_blocking(|| ());
        drop(LOCK.lock());
        see(node, thread.is_finished());
    };
    let test = std::thread::spawn(move || seeing(1, main, &["false"]).assert_holds(0..20));
    while !test.is_finished() {
        let held = LOCK.lock();
        std::thread::sleep(Duration::from_millis(5));
        drop(held);
        std::thread::sleep(Duration::from_micros(100));
    }
    test.join().unwrap();
}

#[test]
fn a_thread_can_wait_for_one_that_it_starts() {
    let main = async |node| {
        let work = || {
            std::thread::scope(|scope| drop(scope.spawn(|| ())));
            std::thread::spawn(|| 7).join().unwrap()
        };
        see(node, tokio::task::spawn_blocking(work).await.unwrap());
    };
    seeing(1, main, &["7"]).assert_holds(0..2);
}

#[test]
fn a_node_has_one_processor_on_every_computer() {
    let main = async |node| see(node, std::thread::available_parallelism());
    seeing(1, main, &["Ok(1)"]).assert_holds(0..2);
}

#[test]
fn a_value_that_is_set_once_does_not_depend_on_the_first_seed() {
    let [one, other] = [0, 5].map(|seed| {
        let value = std::sync::Arc::new(std::sync::OnceLock::new());
        let shared = std::sync::Arc::clone(&value);
        let main = move |_| {
            shared.get_or_init(rand::random::<u64>);
            std::future::ready(())
        };
        seeing(1, main, &[]).assert_holds(seed..seed + 1);
        *value.get().unwrap()
    });
    assert_eq!(one, other);
}

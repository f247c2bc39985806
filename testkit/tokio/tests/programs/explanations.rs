//! Failures are explained by what programs have read, written and logged, and hangs by what their tasks wait for.

use crate::running::Running;
use crate::*;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::io::{BufRead, BufReader, Read};
use std::process::{Command, Stdio};
use std::sync::Arc;
use tokio::sync::{Mutex, mpsc};

const SERVER: NodeId = NodeId(1);

async fn connect() -> TcpStream {
    sleep(10).await;
    TcpStream::connect("n1:80").await.unwrap()
}

async fn accept() -> TcpStream {
    TcpListener::bind("0.0.0.0:80").await.unwrap().accept().await.unwrap().0
}

fn nothing_is_seen(main: impl AsyncMain<Seen, (), ()>) -> Test {
    Tokio::nodes(2, main)
        .invariant("nothing is seen", (), |(), cluster| Some(cluster.all(|seen| seen.is_empty())))
}

fn something_is_seen(main: impl AsyncMain<Seen, (), ()>) -> Test {
    let has_seen = |cluster: Cluster<'_, Tokio<Seen>>| cluster.any(|seen| !seen.is_empty());
    Tokio::nodes(2, main).needs_all_nodes().eventually(
        "something is seen",
        Span::secs(10),
        has_seen,
    )
}

fn page_of(message: &str) -> String {
    let path = message.lines().find_map(|line| line.trim().strip_prefix("The report: "));
    std::fs::read_to_string(path.unwrap()).unwrap()
}

/// The server takes each read for a whole request.
async fn reads_once(node: Node<Seen>) {
    if node.id() == SERVER {
        let mut stream = accept().await;
        let mut request = [0; 3];
        stream.read_exact(&mut request).await.unwrap();
        see(node, "a short request");
    } else {
        let mut stream = connect().await;
        stream.write_all(b"PING n1\n").await.unwrap();
        sleep(10_000).await;
    }
}

#[test]
fn steps_show_the_bytes_of_each_read_and_no_packets() {
    let test = nothing_is_seen(reads_once).random_faults([]);
    let message = failure(test, &[r#"sends "PING n1\n" to n1 on "#, r#"reads "PIN""#]);
    for packet in ["Connect", "timer", "resent", "gets"] {
        assert!(!message.contains(packet), "{message}");
    }
}

#[test]
fn nodes_have_the_names_of_their_kinds_but_the_data_of_programs_stays() {
    let test = Tokio::of_kind("shop", 1, reads_once)
        .tokio_kind("bank", 1, reads_once)
        .random_faults([])
        .invariant("nothing is seen", (), |(), cluster| {
            Some(cluster.of::<Tokio<Seen>>().all(|(_, it)| it.is_empty()))
        });
    failure(
        test,
        &["after a step of bank-0", r#"shop-0 sends "PING n1\n" to bank-0"#, "bank-0 is n1"],
    );
}

/// Two tasks take two locks in different orders. A request then waits behind them.
async fn deadlocks(node: Node<Seen>) {
    if node.id() != SERVER {
        let mut stream = connect().await;
        stream.write_all(b"balance?").await.unwrap();
        return see(node, stream.read_u8().await);
    }
    let accounts = Arc::new(Mutex::new(()));
    let audit = Arc::new(Mutex::new(()));
    for [first, second] in
        [[&accounts, &audit], [&audit, &accounts]].map(|pair| pair.map(Arc::clone))
    {
        tokio::spawn(async move {
            let _first = first.lock().await;
            sleep(1).await;
            let _second = second.lock().await;
        });
    }
    let mut stream = accept().await;
    stream.read_exact(&mut [0; 8]).await.unwrap();
    let _accounts = timeout(Duration::from_secs(100), accounts.lock()).await;
    stream.write_u8(1).await.unwrap();
}

#[test]
fn a_deadlock_names_each_task_its_lock_and_the_holder() {
    let parts = [
        "n1: the task spawned at programs/explanations.rs:",
        "for the `Mutex` created at programs/explanations.rs:",
        "which another task from the same place has taken",
        "which the task spawned at programs/explanations.rs:",
        "n1: the main task waits since 17ms for the `Mutex`",
        r#"n1 has read "balance?" from n0 on "#,
        "and has not answered",
    ];
    let message = failure(something_is_seen(deadlocks).random_faults([]), &parts);
    assert!(!message.contains("its timer"), "{message}");
}

#[test]
fn a_task_that_waits_for_room_in_a_channel_is_named() {
    let test = something_is_seen(|_| async {
        let (sender, _receiver) = mpsc::channel(1);
        for number in 0..2 {
            sender.send(number).await.unwrap();
        }
    });
    failure(test.random_faults([]), &["the main task waits since 0s for", "room in a"]);
}

/// The subscriber never connects again, and only a later life of the publisher has news.
async fn subscribes_once(node: Node<Seen>) {
    if node.id() == SERVER {
        let mut stream = accept().await;
        stream.write_all(b"hello").await.unwrap();
        sleep(100_000).await;
    } else {
        let mut stream = connect().await;
        see(node, stream.read_to_end(&mut Vec::new()).await);
    }
}

#[test]
fn the_end_of_a_connection_that_never_arrives_is_named_with_the_real_length_of_the_fault() {
    let outage = Fault::power_loss(Target::Nodes(vec![SERVER.0]))
        .at(Span::millis(100))
        .lasting(Span::secs(60));
    let test = something_is_seen(subscribes_once).faults([outage]).lasting(Span::secs(1));
    failure(
        test,
        &[
            "never reached n0, because n1 lost power at 100ms",
            "power loss on n1, until the faults end",
        ],
    );
}

/// It warns all the time. Only a second life warns of the cause, long before the failure.
async fn warns(node: Node<Seen>) {
    for round in 0..150 {
        tracing::warn!("the cache is cold in round {round}");
        if round == 50 && node.life().0 > 1 {
            tracing::warn!("the session was not resumed");
        }
        sleep(2).await;
    }
    if node.life().0 > 1 && node.id() == SERVER {
        see(node, "a lost session");
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_warning_that_passing_runs_lack_is_among_the_steps() {
    let crash = Fault::crash(Target::Random(1)).at(Span::millis(10)).lasting(Span::millis(1));
    let message =
        failure(nothing_is_seen(warns).faults([crash]), &["warns `the session was not resumed`"]);
    assert!(message.lines().count() < 40, "{message}");
}

#[test]
fn the_page_has_whole_data_and_the_end_of_a_long_log_as_text() {
    let test = nothing_is_seen(|node| async move {
        if node.id() == SERVER {
            let mut stream = accept().await;
            stream.read_exact(&mut [0; 256]).await.unwrap();
            return see(node, "all bytes");
        }
        tracing::error!("<script>alert(1)</script>");
        for number in 0..20_000 {
            tracing::info!("line {number}.");
        }
        connect().await.write_all(&Vec::from_iter(0..=u8::MAX)).await.unwrap();
    });
    let page = page_of(&failure(
        test.random_faults([]),
        &["0x000102030405060708090a0b0c0d0e0f… (256 bytes"],
    ));
    assert!(
        page.contains("at byte 240: f0 f1")
            && page.contains("line 19999.")
            && !page.contains("line 10000.")
    );
    assert!(page.contains("&lt;script&gt;alert(1)") && !page.contains("<script>alert"));
    assert!(page.len() < 1 << 20, "{}", page.len());
}

/// It fails only if `REDUCE` is set. Its reduction then has hours of work, because the failure needs many faults.
#[test]
fn needs_many_restarts() {
    let lives = if std::env::var_os("REDUCE").is_some() { 8 } else { u32::MAX };
    let test = nothing_is_seen(move |node| async move {
        if node.life().0 == lives {
            see(node, "too many lives");
        }
    });
    test.random_faults([ChaosKind::Crash]).lasting(Span::secs(60)).assert_holds(0..20);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn the_failure_is_printed_at_once_and_ctrl_c_keeps_the_best_result() {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.arg("needs_many_restarts");
    command.envs([("REDUCE", "1"), ("INTERREGNUM_REDUCTION", "100000000%")]);
    let mut child = Running::start(command.stdout(Stdio::null()).stderr(Stdio::piped()));
    let mut errors = BufReader::new(child.stderr.take().unwrap());
    let mut text = String::new();
    while !text.contains("the smallest run has") {
        assert!(errors.read_line(&mut text).unwrap() > 0, "{text}");
    }
    assert!(text.lines().next().unwrap().contains("fails: `nothing is seen`"), "{text}");
    kill(Pid::from_raw(child.id().cast_signed()), Signal::SIGINT).unwrap();
    errors.read_to_string(&mut text).unwrap();
    assert!(!child.wait().unwrap().success());
    for part in ["Reduced from", "a smaller run may exist", "restarts", "reduced.json"] {
        assert!(text.contains(part), "no `{part}` in: {text}");
    }
}

#[test]
fn the_line_of_a_reduced_run_names_only_its_own_file() {
    let first =
        output_of("needs_many_restarts", &[("REDUCE", "1"), ("INTERREGNUM_REDUCTION", "1%")]);
    let line = first.lines().find(|line| line.starts_with("INTERREGNUM_SCENARIO=")).unwrap();
    let file = line.split(['=', ' ']).nth(1).unwrap();
    let variables =
        [("REDUCE", "1"), ("INTERREGNUM_REDUCTION", "1%"), ("INTERREGNUM_SCENARIO", file)];
    let second = output_of("needs_many_restarts", &variables);
    let line = second.lines().find(|line| line.starts_with("INTERREGNUM_SCENARIO=")).unwrap();
    assert!(line.matches("INTERREGNUM_SCENARIO").count() == 1 && !line.contains(file), "{line}");
    let unreduced =
        output_of("needs_many_restarts", &[("REDUCE", "1"), ("INTERREGNUM_REDUCTION", "0%")]);
    assert!(unreduced.contains("Steps") && !unreduced.contains("Reduc"), "{unreduced}");
    let mistake = output_of("needs_many_restarts", &[("INTERREGNUM_REDUCTION", "4")]);
    assert!(mistake.contains("INTERREGNUM_REDUCTION=4: expected a share"), "{mistake}");
}

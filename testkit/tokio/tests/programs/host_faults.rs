//! The faults of sockets: reset connections, new addresses, and `accept` without descriptors.

use super::*;
use std::net::SocketAddr;
use tokio::net::lookup_host;
use tokio::time::Instant;

const PATIENCE: Duration = Duration::from_millis(200);

/// Requires that the test fails with its planted bug, and that the faults of the reduced run are described like this.
#[track_caller]
fn assert_explained(test: Test, bug: &str, fault: &str, step: &str) {
    let mutant = Some(format!("tokio/{bug}"));
    let test = test.edit_scenario(move |scenario| scenario.mutant = mutant.clone());
    let message = failure(test, &[fault, step]);
    assert!(!message.contains("loss"), "{message}");
}

/// Sends growing numbers. The receiver tells on each connection which number it needs next.
async fn send_numbers() -> io::Result<()> {
    let mut next = None;
    loop {
        sleep(20).await;
        let Ok(Ok(mut stream)) = timeout(PATIENCE, TcpStream::connect("n1:7")).await else {
            continue;
        };
        let Ok(Ok(needed)) = timeout(PATIENCE, stream.read_u32()).await else { continue };
        let mut number = match next {
            Some(number) if has_bug("skips-bytes-under-way") => number,
            _ => needed,
        };
        while stream.write_all(&number.to_be_bytes()).await.is_ok() {
            number += 1;
            next = Some(number);
            sleep(100).await;
        }
    }
}

async fn receive_numbers() -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:7").await?;
    let mut needed = None;
    loop {
        let (mut stream, _) = listener.accept().await?;
        if stream.write_u32(needed.unwrap_or(0)).await.is_err() {
            continue;
        }
        while let Ok(number) = stream.read_u32().await {
            always(needed.is_none_or(|needed| number <= needed), "no number is skipped");
            needed = Some(number + 1);
        }
    }
}

fn numbers() -> Test {
    let main = async |node: Node<Seen>| {
        if node.id() == NodeId(0) { send_numbers().await } else { receive_numbers().await }
    };
    Tokio::nodes(2, main).lasting(Span::secs(2)).planted_bugs(["skips-bytes-under-way"])
}

#[test]
fn random_resets_catch_a_sender_that_skips_the_bytes_under_way() {
    let test = || numbers().random_faults([]).socket_faults([SocketFault::TcpReset]);
    test().assert_holds(0..30);
    assert_explained(
        test(),
        "skips-bytes-under-way",
        "TCP connections are reset on",
        "the network resets its connection",
    );
}

async fn ping(address: SocketAddr) -> io::Result<u8> {
    timeout(PATIENCE, async { TcpStream::connect(address).await?.read_u8().await }).await?
}

async fn look_up(name: &str) -> io::Result<SocketAddr> {
    Ok(lookup_host(name).await?.next().expect("a name has an address"))
}

/// Shows "served" while the server answers.
async fn keep_pinging(node: Node<Seen>) -> io::Result<()> {
    let mut known = None;
    loop {
        if known.is_none() || !has_bug("resolves-once") {
            known = look_up("n1:7").await.ok();
        }
        let is_served = match known {
            Some(address) => ping(address).await.is_ok(),
            None => false,
        };
        node.show(Vec::clear);
        if is_served {
            see(node, "served");
        }
        sleep(200).await;
    }
}

/// Repeats a failed `accept` without any pause, as many servers do.
async fn answer_pings() -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:7").await?;
    loop {
        match listener.accept().await {
            Ok((mut stream, _)) => _ = stream.write_u8(1).await,
            Err(error) if has_bug("ends-at-accept") => return Err(error),
            Err(_) => {}
        }
    }
}

fn pings() -> Test {
    let main = async |node: Node<Seen>| {
        if node.id() == NodeId(0) { keep_pinging(node).await } else { answer_pings().await }
    };
    let is_served = |cluster: Cluster<'_, Tokio<Seen>>| cluster.any(|seen| !seen.is_empty());
    Tokio::nodes(2, main).lasting(Span::secs(2)).eventually("served", Span::secs(2), is_served)
}

#[test]
fn random_new_addresses_catch_a_client_that_resolves_a_name_only_once() {
    let test = || {
        let test = pings().random_faults([ChaosKind::Crash]);
        test.socket_faults([SocketFault::NewAddress]).planted_bugs(["resolves-once"])
    };
    test().assert_holds(0..30);
    assert_explained(
        test(),
        "resolves-once",
        "a restart brings a new address on",
        "the old address",
    );
}

#[test]
fn random_lacks_of_descriptors_catch_a_server_that_ends_at_an_error_of_accept() {
    let test = || {
        let test = pings().socket_faults([SocketFault::NoDescriptors]);
        test.random_faults([]).planted_bugs(["ends-at-accept"])
    };
    test().assert_holds(0..30);
    assert_explained(
        test(),
        "ends-at-accept",
        "`accept` runs out of descriptors on",
        "Too many open files",
    );
}

#[test]
fn a_sound_program_survives_all_faults_of_sockets_among_the_default_ones() {
    pings().socket_faults(SocketFault::ALL).assert_holds(0..40);
}

#[test]
fn no_fault_of_sockets_is_drawn_by_default() {
    for bug in ["resolves-once", "ends-at-accept"] {
        let test = pings().planted_bugs([bug]);
        let panic = catch_unwind(AssertUnwindSafe(|| test.assert_holds(0..20))).unwrap_err();
        let message = panic.downcast::<String>().unwrap();
        assert!(message.contains(&format!("planted bug `tokio/{bug}`")), "{message}");
    }
}

#[test]
fn only_resets_are_asked_for() {
    pings().random_faults([]).socket_faults([SocketFault::TcpReset]).assert_holds(0..5);
}

#[test]
fn the_summary_names_the_faults_of_sockets_by_their_effect() {
    let output = output_of("only_resets_are_asked_for", &[]);
    let line = |title| output.lines().find(|line| line.contains(title)).expect(&output);
    assert!(line("faults with an effect").contains(": TcpReset "), "{output}");
    let not_tried = line("not tried (see `further_faults`, `socket_faults` and");
    assert!(not_tried.contains(" Loss,"), "{output}");
    assert!(not_tried.ends_with("StaleRead, Throttle, NewAddress, NoDescriptors"), "{output}");
}

#[test]
fn a_reset_loses_the_bytes_under_way_and_both_ends_learn_of_it() {
    let main = async |node: Node<Seen>| -> io::Result<()> {
        let listener = TcpListener::bind("0.0.0.0:7").await?;
        if node.id() == NodeId(1) {
            let (mut stream, _) = listener.accept().await?;
            let results = [kind(stream.read_u8().await), kind(stream.read_u8().await)];
            let mut report = TcpStream::connect("n0:7").await?;
            sleep(1000).await;
            return report.write_all(format!("{results:?}").as_bytes()).await;
        }
        let mut stream = TcpStream::connect("n1:7").await?;
        stream.write_u8(1).await?;
        sleep(1200).await;
        stream.write_u8(2).await?;
        see(node, kind(stream.read_u8().await));
        let mut report = String::new();
        listener.accept().await?.0.read_to_string(&mut report).await?;
        see(node, format_args!("{report}"));
        Ok(())
    };
    let reset = Fault::tcp_reset(1.into()).at(SECOND).lasting(Span::millis(500));
    seeing(2, main, &["Err(ConnectionReset)", "[Ok(1), Err(ConnectionReset)]"])
        .faults([reset])
        .assert_holds(0..5);
}

#[test]
fn names_follow_a_new_address_and_the_old_one_leads_nowhere() {
    let main = async |node: Node<Seen>| -> io::Result<()> {
        if node.id() == NodeId(1) {
            let has_moved = node.life() > Life(1);
            let on_first_address = kind(UdpSocket::bind("10.0.1.1:8").await).map(drop);
            assert_eq!(on_first_address.is_err(), has_moved, "{on_first_address:?}");
            let listener = TcpListener::bind("0.0.0.0:7").await?;
            loop {
                let (mut stream, _) = listener.accept().await?;
                assert_eq!(stream.local_addr()?, look_up("n1:7").await?);
                stream.write_u8(1).await?;
                tokio::spawn(async move { stream.read_u8().await });
            }
        }
        let old = look_up("n1:7").await?;
        let mut stream = TcpStream::connect(old).await?;
        stream.read_u8().await?;
        sleep(3000).await;
        let new = look_up("n1:7").await?;
        see(node, (old, new, look_up("node-1:7").await?));
        see(node, (kind(ping(old).await), kind(ping(new).await)));
        // At its old address, the node would answer both with a refusal.
        let datagrams = UdpSocket::bind("0.0.0.0:0").await?;
        datagrams.connect(old).await?;
        datagrams.send(b"?").await?;
        stream.write_u8(1).await?;
        see(node, kind(stream.read_u8().await));
        see(node, datagrams.take_error()?);
        Ok(())
    };
    let expected =
        ["(10.0.1.1:7, 10.0.1.2:7, 10.0.1.2:7)", "(Err(TimedOut), Ok(1))", "Err(TimedOut)", "None"];
    let restart = Fault::power_loss(1.into()).at(SECOND).lasting(SECOND);
    seeing(2, main, &expected).faults([Fault::new_address(1.into()), restart]).assert_holds(0..3);
}

/// n0 repeats `accept` without a pause, and shows its first error and the second in which it succeeds.
async fn accept_at_last(node: Node<Seen>) -> io::Result<()> {
    if node.id() == NodeId(1) {
        sleep(1200).await;
        return TcpStream::connect("n0:7").await?.write_u8(1).await;
    }
    let start = Instant::now();
    let listener = TcpListener::bind("0.0.0.0:7").await?;
    see(node, listener.accept().await.err().and_then(|error| error.raw_os_error()));
    loop {
        if let Ok((mut stream, _)) = listener.accept().await {
            see(node, (start.elapsed().as_secs(), stream.read_u8().await?));
            return Ok(());
        }
    }
}

#[test]
fn a_connection_waits_while_a_server_repeats_accept_without_descriptors() {
    let fault = Fault::no_descriptors(0.into()).at(SECOND).lasting(Span::secs(2));
    seeing(2, accept_at_last, &["Some(24)", "(3, 1)"]).faults([fault]).assert_holds(0..3);
}

#[test]
fn a_scenario_file_lists_a_fault_of_sockets_by_name_or_as_a_class_of_loss() {
    let with_fault = |name: &str, fault: &str| {
        let path = format!("{}/{name}-{}.json", env!("CARGO_TARGET_TMPDIR"), std::process::id());
        let scenario = format!(
            r#"{{ "version": 1, "title": "t", "system": "tokio", "cluster": {{ "nodes": 2 }},
                  "faults": [{{ "at": "1s", "for": "2s", {fault} }}] }}"#
        );
        std::fs::write(&path, scenario).unwrap();
        seeing(2, accept_at_last, &["Some(24)", "(3, 1)"]).scenario_file(path)
    };
    with_fault("named", r#""no_descriptors": {}"#).assert_holds(0..2);
    let sound = r#""loss": { "ratio": "100%", "only": { "class": "no-descriptors" } }"#;
    with_fault("sound", sound).assert_holds(0..2);
    let clog = r#""clog": { "only": { "class": "no-descriptors" } }"#;
    failure(with_fault("clog", clog), &["this is a kind of fault; write a fault `no_descriptors`"]);
    let peer = r#""loss": { "ratio": "100%", "only": { "class": "new-address", "peer": "all" } }"#;
    failure(with_fault("peer", peer), &["this is a kind of fault; write a fault `new_address`"]);
}

#[test]
fn a_new_address_without_a_restart_has_no_effect() {
    let test = pings().faults([Fault::new_address(1.into())]);
    failure(test, &["it hit no restart; a crash or a power failure must end while it lasts"]);
}

#[test]
fn a_fault_of_sockets_can_be_asked_for_as_any_other_kind() {
    assert_explained(
        numbers().random_faults([]).further_faults([ChaosKind::TcpReset]),
        "skips-bytes-under-way",
        "TCP connections are reset on",
        "the network resets its connection",
    );
}

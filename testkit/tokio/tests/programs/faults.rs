//! What programs see of faults.

use super::*;
use crate::sockets::{pair, really};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::outcome::TraceLine;
use interregnum_sim::record::trace::Recorder;
use interregnum_sim::scenario::FaultKind;
use socket2::{SockFilter, SockRef, TcpKeepalive};
use std::ops::Range;
use std::sync::Arc;
use tokio::net::TcpSocket;
use tokio::time::Instant;

async fn echo() -> io::Result<()> {
    let listener = TcpListener::bind("[::]:7").await?;
    loop {
        let (mut reader, mut writer) = listener.accept().await?.0.into_split();
        tokio::spawn(async move { tokio::io::copy(&mut reader, &mut writer).await });
    }
}

#[test]
fn a_stream_delivers_all_bytes_once_and_in_order() {
    let main = async |node: Node<Seen>| {
        if node.id() == NodeId(1) {
            return echo().await;
        }
        let (mut reader, mut writer) = TcpStream::connect("10.0.1.1:7").await?.into_split();
        let sent = Vec::from_iter(0..251).repeat(4000);
        let mut received = Vec::new();
        let parts = sent.clone();
        tokio::spawn(async move {
            for part in parts.chunks(30_000) {
                writer.write_all(part).await.unwrap();
                sleep(50).await;
            }
        });
        sleep(2000).await;
        reader.read_to_end(&mut received).await.map(|_| see(node, received == sent))
    };
    use ChaosKind::*;
    seeing(2, main, &["true"])
        .random_faults([Loss, Duplication, Hold, Partition, Pause])
        .assert_holds(0..100);
}

/// The things that a reader does before it waits.
#[derive(Clone, Copy, PartialEq)]
enum Reader {
    Idle,
    Probing,
    Writing,
}

/// Requires that n0 sees this result of a read after this fault of n1, these whole seconds, and this error of a new connection.
fn waiting(fault: fn(Target) -> Fault, seconds: u64, reader: Reader, expected: &str) {
    let main = move |node: Node<Seen>| async move {
        if node.id() == NodeId(1) {
            return echo().await;
        }
        let start = Instant::now();
        let mut stream = TcpStream::connect("n1:7").await?;
        if reader == Reader::Probing {
            let times = TcpKeepalive::new().with_time(Duration::from_secs(5));
            let times = times.with_interval(Duration::from_secs(2)).with_retries(3);
            SockRef::from(&stream).set_tcp_keepalive(&times)?;
        }
        sleep(1200).await;
        if reader == Reader::Writing {
            stream.write_u8(1).await?;
        }
        let result = timeout(Duration::from_secs(1000), stream.read_u8()).await.map(kind).ok();
        let waited = start.elapsed().as_secs();
        let error = kind(TcpStream::connect("10.0.1.1:7").await).err();
        see(node, (result, waited, error));
        Ok(())
    };
    let fault = fault(1.into()).at(SECOND).lasting(Span::secs(seconds));
    seeing(2, main, &[expected]).faults([fault]).assert_holds(0..5);
}

#[test]
fn a_crash_closes_and_a_power_failure_is_silent() {
    use Reader::*;
    waiting(Fault::crash, 2, Idle, "(Some(Err(UnexpectedEof)), 1, Some(ConnectionRefused))");
    waiting(Fault::power_loss, 2, Idle, "(None, 1001, None)");
    waiting(Fault::power_loss, 2, Probing, "(Some(Err(ConnectionReset)), 5, None)");
    waiting(Fault::isolate, 500, Probing, "(Some(Err(TimedOut)), 11, Some(TimedOut))");
    waiting(Fault::isolate, 950, Writing, "(Some(Err(TimedOut)), 925, None)");
    waiting(Fault::isolate, 2, Writing, "(Some(Ok(1)), 4, None)");
}

#[test]
fn a_dead_connection_can_keep_the_live_one_out() {
    let main = async |node: Node<Seen>| -> io::Result<()> {
        while node.id() == NodeId(0) {
            // The server may lose power before it answers.
            if let Ok(mut stream) = TcpStream::connect("n1:7").await
                && let Ok(Ok(_)) = timeout(Duration::from_secs(1), stream.read_u8()).await
            {
                see(node, "joined");
                _ = stream.read_u8().await;
                node.show(Vec::clear);
            }
            sleep(500).await;
        }
        let listener = TcpListener::bind("0.0.0.0:7").await?;
        let place = Arc::new(tokio::sync::Mutex::new(()));
        loop {
            let mut stream = listener.accept().await?.0;
            let held = Arc::clone(&place).try_lock_owned();
            if held.is_ok() || !has_bug("keeps-old-connection") {
                tokio::spawn(
                    async move { (stream.write_u8(1).await, stream.read_u8().await, held) },
                );
            }
        }
    };
    let has_joined = |cluster: Cluster<'_, Tokio<Seen>>| cluster.any(|seen| !seen.is_empty());
    let test = Tokio::nodes(2, main).eventually("joined", Span::secs(30), has_joined);
    test.planted_bugs(["keeps-old-connection"]).assert_holds(0..50);
}

#[test]
fn old_bytes_can_go_out_on_a_new_connection() {
    let main = async |node: Node<Seen>| {
        if node.id() != NodeId(0) {
            return echo().await;
        }
        let mut unsent = Vec::new();
        let mut stream = None;
        for command in 0..u8::MAX {
            sleep(50).await;
            let Some(open) = &mut stream else {
                stream = TcpStream::connect("n1:7").await.ok();
                unsent.retain(|_| has_bug("keeps-buffer"));
                continue;
            };
            unsent.push(command);
            let exchange = async {
                open.write_all(&unsent).await?;
                unsent.clear();
                open.read_u8().await
            };
            match exchange.await {
                Ok(answer) => always(answer == command, "answers match"),
                Err(_) => stream = None,
            }
        }
        echo().await
    };
    Tokio::nodes(2, main).planted_bugs(["keeps-buffer"]).assert_holds(0..50);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_synced_change_outlasts_faults_of_the_disk() {
    static COUNT: Mailbox<(), usize> = Mailbox::new("count");
    let main = async |node: Node<Seen>| -> () {
        let mut disk = Disk::<usize, ()>::open().await;
        let mut last = 0;
        while node.id() == NodeId(0) {
            let Ok(count) = timeout(Duration::from_millis(100), COUNT.call(NodeId(1), ())).await
            else {
                continue;
            };
            always(std::mem::replace(&mut last, count) < count, "counts grow");
        }
        loop {
            let ((), responder) = COUNT.receive().await;
            disk.append(());
            if disk.entries().len() > 5 {
                disk.drop_prefix(3, disk.value() + 3);
            }
            let count = disk.value() + disk.entries().len();
            let synced = disk.sync();
            tokio::spawn(async move {
                if !has_bug("no-wait") {
                    synced.await;
                }
                responder.reply(count);
            });
        }
    };
    let test = Tokio::nodes(2, main).further_faults([ChaosKind::TornWrite, ChaosKind::DiskError]);
    test.planted_bugs(["no-wait"]).assert_holds(0..100);
}

#[test]
fn each_node_has_clocks_of_its_own() {
    let main = async |node: Node<Seen>| {
        let start = std::time::Instant::now();
        let wall = std::time::SystemTime::now();
        sleep(2000).await;
        see(node, (start.elapsed().as_secs(), wall.elapsed().unwrap().as_secs()));
    };
    let step = |node: u8| [Fault::clock_step(node.into(), Span::secs(60)).at(SECOND)];
    seeing(2, main, &["(2, 62)"]).faults(step(0)).assert_holds(0..2);
    seeing(2, main, &["(2, 2)"]).faults(step(1)).assert_holds(0..2);
}

#[test]
fn a_late_probe_of_keepalive_waits_for_its_answer() {
    let main = async |node: Node<Seen>| {
        if node.id() == NodeId(1) {
            return echo().await;
        }
        let mut stream = TcpStream::connect("n1:7").await?;
        let second = Duration::from_secs(1);
        let times = TcpKeepalive::new().with_time(second).with_interval(second);
        SockRef::from(&stream).set_tcp_keepalive(&times.with_retries(2))?;
        sleep(9000).await;
        stream.write_u8(1).await?;
        stream.read_u8().await.map(|byte| see(node, byte))
    };
    let pause = Fault::pause(0.into()).at(SECOND).lasting(Span::secs(5));
    seeing(2, main, &["1"]).faults([pause]).assert_holds(0..5);
}

/// Lets a real socket drop all packets that come to it, or no longer. Linux 7.3 lets only root attach such a filter.
fn set_deaf(stream: &TcpStream, is_deaf: bool) {
    let drop_packet = SockFilter::new(6, 0, 0, 0);
    if is_deaf {
        SockRef::from(stream).attach_filter(&[drop_packet]).unwrap();
    } else {
        SockRef::from(stream).detach_filter().unwrap();
    }
}

/// Requires this result with a real peer and with a simulated one. The peer echoes, but hears nothing during these milliseconds.
fn with_silent_peer<T: std::fmt::Debug, F: Future<Output = T> + 'static>(
    silence: Range<u64>,
    expected: &str,
    program: impl Fn(TcpStream) -> F + Copy + Send + Sync + 'static,
) {
    let Range { start, end } = silence;
    let real = really(async {
        let (client, mut server) = pair().await;
        tokio::spawn(async move {
            sleep(start).await;
            set_deaf(&server, true);
            sleep(end - start).await;
            set_deaf(&server, false);
            let (mut reader, mut writer) = server.split();
            tokio::io::copy(&mut reader, &mut writer).await
        });
        program(client).await
    });
    assert_eq!(format!("{real:?}"), expected);
    let main = move |node: Node<Seen>| async move {
        if node.id() == NodeId(1) {
            return echo().await;
        }
        see(node, program(TcpStream::connect("n1:7").await?).await);
        Ok(())
    };
    let cut = Fault::isolate(1.into()).at(Span::millis(start)).lasting(Span::millis(end - start));
    seeing(2, main, &[expected]).faults([cut]).assert_holds(0..5);
}

fn probe_each_second(stream: &TcpStream) {
    let second = Duration::from_secs(1);
    let times = TcpKeepalive::new().with_time(second).with_interval(second);
    SockRef::from(stream).set_tcp_keepalive(&times).unwrap();
}

#[test]
#[ignore = "needs root (.ci/run)"]
fn unanswered_keepalive_does_not_slow_the_repetition_of_data() {
    with_silent_peer(500..3500, "true", async |mut stream| {
        probe_each_second(&stream);
        sleep(3100).await;
        stream.write_u8(1).await.unwrap();
        timeout(Duration::from_secs(3), stream.read_u8()).await.is_ok()
    });
}

#[test]
#[ignore = "needs root (.ci/run)"]
fn the_user_timeout_replaces_the_count_of_keepalive() {
    with_silent_peer(500..9000, "Ok(Err(TimedOut))", async |mut stream| {
        probe_each_second(&stream);
        SockRef::from(&stream).set_tcp_user_timeout(Some(Duration::from_millis(1500))).unwrap();
        timeout(Duration::from_secs(8), stream.read_u8()).await.map(kind)
    });
}

/// Returns a test in which n1 writes 200,000 bytes in its first life. n0 sends `request`, which n1 never reads. After 1.5 s, n0
/// reads to the end, and sees whether all bytes have come.
fn downloading(request: &'static [u8], expected: &str) -> Test {
    let main = move |node: Node<Seen>| async move {
        if node.id() == NodeId(1) {
            let (mut stream, _) = TcpListener::bind("0.0.0.0:7").await?.accept().await?;
            stream.write_all(&vec![1; 200_000]).await?;
            return std::future::pending::<io::Result<()>>().await;
        }
        let mut stream = TcpStream::connect("n1:7").await?;
        stream.write_all(request).await?;
        sleep(1500).await;
        let mut bytes = Vec::new();
        let result = timeout(Duration::from_secs(1000), stream.read_to_end(&mut bytes)).await;
        see(node, (result.map(|it| kind(it).map(drop)).ok(), bytes.len() == 200_000));
        Ok(())
    };
    seeing(2, main, &[expected])
}

#[test]
fn after_a_crash_a_stream_ends_after_its_bytes_unless_some_are_unread() {
    let crash = || [Fault::crash(1.into()).at(SECOND).lasting(Span::secs(2))];
    downloading(b"", "(Some(Ok(())), true)").faults(crash()).assert_holds(0..5);
    let reset = "(Some(Err(ConnectionReset)), false)";
    downloading(b"unread", reset).faults(crash()).assert_holds(0..5);
}

#[test]
#[ignore = "needs root (.ci/run)"]
fn real_linux_repeats_the_end_of_a_stream() {
    let real = really(async {
        let (mut client, server) = pair().await;
        set_deaf(&client, true);
        drop(server);
        sleep(300).await;
        set_deaf(&client, false);
        kind(client.read(&mut [0]).await)
    });
    assert_eq!(real, Ok(0));
}

#[test]
fn the_kernel_repeats_the_end_of_a_stream_until_the_power_fails() {
    let waiting = |faults: Vec<Fault>, expected| {
        let main = async |node: Node<Seen>| {
            if node.id() == NodeId(1) {
                return echo().await;
            }
            let mut stream = TcpStream::connect("n1:7").await?;
            see(
                node,
                timeout(Duration::from_secs(1000), stream.read(&mut [0])).await.map(kind).ok(),
            );
            Ok(())
        };
        let cut = Fault::isolate(1.into()).at(Span::millis(900)).lasting(Span::secs(3));
        seeing(2, main, &[expected]).faults([vec![cut], faults].concat()).assert_holds(0..5);
    };
    let crash =
        |at, lasting| Fault::crash(1.into()).at(Span::secs(at)).lasting(Span::millis(lasting));
    let power_loss = |lasting| Fault::power_loss(1.into()).at(Span::secs(2)).lasting(lasting);
    waiting(vec![crash(1, 2_000_000)], "Some(Ok(0))");
    waiting(vec![crash(1, 100)], "Some(Ok(0))");
    waiting(vec![crash(1, 100), crash(2, 100), crash(3, 9000)], "Some(Ok(0))");
    waiting(vec![crash(1, 100), power_loss(SECOND)], "None");
    waiting(vec![crash(1, 1500), power_loss(Span::secs(20))], "None");
}

#[test]
fn a_crashed_server_needs_reuseaddr_or_a_minute_to_get_its_port_back() {
    let restarting = |fault: fn(Target) -> Fault, reuses: bool, expected| {
        let main = move |node: Node<Seen>| async move {
            if node.id() == NodeId(1) {
                _ = TcpStream::connect("n0:7").await?.read_u8().await;
                return Ok(());
            }
            let start = Instant::now();
            let socket = TcpSocket::new_v4()?;
            socket.set_reuseaddr(reuses)?;
            while socket.bind("0.0.0.0:7".parse().unwrap()).is_err() {
                sleep(1000).await;
            }
            if node.life().0 > 1 {
                see(node, start.elapsed().as_secs());
            }
            let _kept = socket.listen(8)?.accept().await?;
            std::future::pending::<io::Result<()>>().await
        };
        let fault = fault(0.into()).at(SECOND).lasting(Span::millis(500));
        seeing(2, main, &[expected]).faults([fault]).assert_holds(0..5);
    };
    restarting(Fault::crash, false, "60");
    restarting(Fault::crash, true, "0");
    restarting(Fault::power_loss, false, "0");
}

/// A crash can fall into the middle of a step, although the code of that step runs to its end.
#[test]
fn the_kernel_sends_exactly_the_bytes_from_before_a_crash() {
    static STORED: Mailbox<(), usize> = Mailbox::new("stored");
    const RECORD: [u8; 100] = [0; 100];
    let main = async |node: Node<Seen>| -> io::Result<()> {
        if node.id() == NodeId(1) {
            let mut disk = Disk::<(), ()>::open().await;
            if node.life().0 == 1 {
                let (mut stream, _) = TcpListener::bind("0.0.0.0:7").await?.accept().await?;
                loop {
                    sleep(100).await;
                    for _ in 0..4 {
                        disk.append(());
                        stream.write_all(&RECORD).await?;
                    }
                }
            }
            loop {
                STORED.receive().await.1.reply(disk.entries().len());
            }
        }
        sleep(100).await;
        // The window is full after 2,304 bytes, so later writes wait in the buffer.
        let socket = TcpSocket::new_v4()?;
        socket.set_recv_buffer_size(1)?;
        let mut stream = socket.connect("10.0.1.1:7".parse().unwrap()).await?;
        sleep(3000).await;
        let count = stream.read_to_end(&mut Vec::new()).await?;
        let stored = STORED.call(NodeId(1), ()).await;
        see(node, ((stored - 1) * RECORD.len()..=stored * RECORD.len()).contains(&count));
        Ok(())
    };
    for at in [350, 1150] {
        for effect_count in 0..8 {
            let mut crash = Fault::crash(1.into()).at(Span::millis(at)).lasting(SECOND);
            let FaultKind::Crash(fields) = &mut crash.kind else { unreachable!() };
            fields.after_effects = Some(effect_count);
            seeing(2, main, &["true"]).faults([crash]).assert_holds(0..2);
        }
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_program_that_is_slow_after_a_restart_has_not_recovered_fully() {
    async fn serve(node: Node<Seen>, later_millis: u64) {
        loop {
            let ((), caller) = node.next_call().await;
            sleep(if node.life().0 > 1 { later_millis } else { 1 }).await;
            caller.reply(());
        }
    }
    let restarted = |later_millis: u64| {
        Tokio::nodes(1, move |node| serve(node, later_millis))
            .local_clients(|_| ())
            .client_times(Span::millis(10), SECOND)
            .invariant("true", (), |(), _| true)
            .faults([Fault::crash(0.into()).at(SECOND).lasting(Span::millis(100))])
            .lasting(Span::secs(5))
            .recovers_fully(SECOND)
    };
    restarted(1).assert_holds(0..3);
    failure(restarted(50), &["a fresh cluster serves at least"]);

    // A recorded run needs two attempts, and the recorder must not notice that.
    struct Lines(Vec<u64>);
    impl Recorder for Lines {
        fn wants(&mut self, line: u64, _: TrueTime, _: Fingerprint) -> bool {
            self.0.push(line);
            false
        }

        fn take(&mut self, _: TraceLine) {}
    }
    let mut lines = Lines(Vec::new());
    let sound = prepared(restarted(1));
    assert_eq!(sound.trace(0, &mut lines).fingerprint, sound.run(0).fingerprint);
    assert!(lines.0.len() > 100 && lines.0.is_sorted_by(|earlier, later| earlier < later));
}

#[test]
fn a_program_takes_a_rare_path_in_some_seeds() {
    let main = async |_: Node<Seen>| {
        for _ in 0..100 {
            sleep(10).await;
            always(!rarely("early flush"), "the flush is right");
        }
        std::future::pending::<io::Result<()>>().await
    };
    let test = || Tokio::nodes(1, main).lasting(SECOND);
    failure(test(), &["the flush is right", "the rare path `early flush`"]);
    test().without_rare_paths().assert_holds(0..20);
}

//! What programs see of faults.

use super::*;
use crate::sockets::{pair, really};
use socket2::{SockFilter, SockRef, TcpKeepalive};
use std::ops::Range;
use std::sync::Arc;
use tokio::time::Instant;

const SECOND: Span = Span::secs(1);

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
        let (sent, mut received) = (Vec::from_iter(0..251).repeat(4000), Vec::new());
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

#[test]
fn a_crash_resets_and_a_power_failure_is_silent() {
    let waiting =
        |fault: fn(Target) -> Fault, down: u64, (keepalive, writes): (bool, bool), expected| {
            let main = move |node: Node<Seen>| async move {
                if node.id() == NodeId(1) {
                    return echo().await;
                }
                let (start, mut stream) = (Instant::now(), TcpStream::connect("n1:7").await?);
                let times = TcpKeepalive::new().with_time(Duration::from_secs(5));
                let times = times.with_interval(Duration::from_secs(2)).with_retries(3);
                keepalive.then(|| SockRef::from(&stream).set_tcp_keepalive(&times)).transpose()?;
                sleep(1200).await;
                if writes {
                    stream.write_u8(1).await?;
                }
                let result =
                    timeout(Duration::from_secs(1000), stream.read_u8()).await.map(kind).ok();
                see(
                    node,
                    (
                        result,
                        start.elapsed().as_secs(),
                        kind(TcpStream::connect("10.0.1.1:7").await).err(),
                    ),
                );
                Ok(())
            };
            seeing(2, main, &[expected])
                .faults([fault(1.into()).at(SECOND).lasting(Span::secs(down))])
                .assert_holds(0..5);
        };
    waiting(
        Fault::crash,
        2,
        (false, false),
        "(Some(Err(ConnectionReset)), 1, Some(ConnectionRefused))",
    );
    waiting(Fault::power_loss, 2, (false, false), "(None, 1001, None)");
    waiting(Fault::power_loss, 2, (true, false), "(Some(Err(ConnectionReset)), 5, None)");
    waiting(Fault::isolate, 500, (true, false), "(Some(Err(TimedOut)), 11, Some(TimedOut))");
    waiting(Fault::isolate, 950, (false, true), "(Some(Err(TimedOut)), 925, None)");
    waiting(Fault::isolate, 2, (false, true), "(Some(Ok(1)), 4, None)");
}

#[test]
fn a_dead_connection_can_keep_the_live_one_out() {
    let main = async |node: Node<Seen>| -> io::Result<()> {
        while node.id() == NodeId(0) {
            if let Ok(mut stream) = TcpStream::connect("n1:7").await
                && stream.read_u8().await.is_ok()
            {
                see(node, "joined");
                _ = stream.read_u8().await;
                node.show(Vec::clear);
            }
            sleep(500).await;
        }
        let (listener, place) =
            (TcpListener::bind("0.0.0.0:7").await?, Arc::new(tokio::sync::Mutex::new(())));
        loop {
            let (mut stream, held) =
                (listener.accept().await?.0, Arc::clone(&place).try_lock_owned());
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
        let (mut unsent, mut stream) = (Vec::new(), None);
        for command in (0..u8::MAX).filter(|_| node.id() == NodeId(0)) {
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
fn a_synced_change_outlasts_faults_of_the_disk() {
    static COUNT: Mailbox<(), usize> = Mailbox::new("count");
    let main = async |node: Node<Seen>| -> () {
        let (mut disk, mut last) = (Disk::<usize, ()>::open().await, 0);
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
            let (count, synced) = (disk.value() + disk.entries().len(), disk.sync());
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
        let (start, wall) = (std::time::Instant::now(), std::time::SystemTime::now());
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

/// Lets a real socket drop all packets that come to it, or no longer.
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
fn unanswered_keepalive_does_not_slow_the_repetition_of_data() {
    with_silent_peer(500..3500, "true", async |mut stream| {
        probe_each_second(&stream);
        sleep(3100).await;
        stream.write_u8(1).await.unwrap();
        timeout(Duration::from_secs(3), stream.read_u8()).await.is_ok()
    });
}

#[test]
fn the_user_timeout_replaces_the_count_of_keepalive() {
    with_silent_peer(500..9000, "Ok(Err(TimedOut))", async |mut stream| {
        probe_each_second(&stream);
        SockRef::from(&stream).set_tcp_user_timeout(Some(Duration::from_millis(1500))).unwrap();
        timeout(Duration::from_secs(8), stream.read_u8()).await.map(kind)
    });
}

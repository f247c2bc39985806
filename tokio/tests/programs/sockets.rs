//! The same programs see the same results on real loopback sockets and on simulated ones.

use super::*;
use std::time::Instant;

async fn pair() -> (TcpStream, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    let (server, peer) = listener.accept().await.unwrap();
    assert_eq!(
        (peer, server.local_addr().unwrap()),
        (client.local_addr().unwrap(), client.peer_addr().unwrap())
    );
    (client, server)
}

async fn rest(stream: &mut TcpStream) -> String {
    let mut text = Vec::new();
    format!("{:?} {}", kind(stream.read_to_end(&mut text).await), text.escape_ascii())
}

fn compare<T: std::fmt::Debug, F: Future<Output = T> + 'static>(
    program: impl Fn() -> F + Copy + Send + Sync + 'static,
) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let real = format!(
        "{:?}",
        runtime.block_on(async { timeout(Duration::from_secs(60), program()).await }).unwrap()
    );
    println!("the real sockets give {real}");
    seeing(1, move |node| async move { see(node, program().await) }, &[&real]).assert_holds(0..20);
}

#[test]
fn a_half_closed_stream_still_receives() {
    compare(async || {
        let (mut client, mut server) = pair().await;
        client.write_all(b"question").await.unwrap();
        client.shutdown().await.unwrap();
        let asked = (kind(server.peek(&mut [0]).await), rest(&mut server).await);
        server.write_all(b"answer").await.unwrap();
        drop(server);
        (asked, kind(client.write(b"x").await), rest(&mut client).await, rest(&mut client).await)
    });
}

#[test]
fn a_closed_peer_resets() {
    compare(async || {
        let mut seen = Vec::new();
        for (has_unread, is_abrupt, reads_first) in
            (0..8).map(|it| (it & 1 > 0, it & 2 > 0, it & 4 > 0))
        {
            let (mut client, mut server) = pair().await;
            client.write_all(if has_unread { b"x" } else { b"" }).await.unwrap();
            server.write_all(b"last").await.unwrap();
            socket2::SockRef::from(&server)
                .set_linger(is_abrupt.then_some(Duration::ZERO))
                .unwrap();
            sleep(30).await;
            drop(server);
            for turn in 0..4 {
                sleep(30).await;
                seen.push(match (turn % 2 == 0) == reads_first {
                    true => rest(&mut client).await,
                    false => format!("{:?}", kind(client.write(b"x").await)),
                });
            }
            seen.push(format!(
                "{:?}",
                (kind(client.peer_addr()).err(), kind(client.shutdown().await))
            ));
        }
        seen
    });
}

#[test]
fn ports_are_taken_and_refused() {
    compare(async || {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let taken = kind(TcpListener::bind(address).await).err();
        let mut waiting = TcpStream::connect(address).await.unwrap();
        sleep(30).await;
        drop(listener);
        // This socket holds the port, and does not listen.
        let deaf = tokio::net::TcpSocket::new_v4().unwrap();
        deaf.bind("127.0.0.1:0".parse().unwrap()).unwrap();
        (
            taken,
            rest(&mut waiting).await,
            kind(TcpStream::connect(deaf.local_addr().unwrap()).await).err(),
        )
    });
}

#[test]
fn a_writer_waits_for_a_slow_reader() {
    compare(async || {
        let ((client, mut server), mut count, start) = (pair().await, 0, Instant::now());
        while timeout(Duration::from_millis(300), client.writable()).await.is_ok() {
            count += client.try_write(&[7; 50_000]).unwrap_or(0);
        }
        let full = kind(client.try_write(b"x"));
        server.read_exact(&mut vec![0; count]).await.unwrap();
        (
            full,
            kind(client.writable().await),
            kind(server.try_read(&mut [0])),
            start.elapsed().as_millis() >= 300,
        )
    });
}

#[test]
fn datagrams_are_whole_or_cut() {
    compare(async || {
        let [one, other] =
            [UdpSocket::bind("127.0.0.1:0").await, UdpSocket::bind("127.0.0.1:0").await]
                .map(Result::unwrap);
        let unconnected = one.send(b"x").await.unwrap_err().raw_os_error();
        one.connect(other.local_addr().unwrap()).await.unwrap();
        let large = one.send(&vec![0; 70_000]).await.unwrap_err().raw_os_error();
        let (mut room, sent) = ([0; 3], (kind(one.send(b"long").await), kind(one.send(b"").await)));
        let is_sender = other.peek_from(&mut room).await.unwrap().1 == one.local_addr().unwrap();
        let received = (kind(other.recv(&mut room).await), kind(other.recv(&mut room).await), room);
        other.connect(other.local_addr().unwrap()).await.unwrap();
        one.send(b"x").await.unwrap();
        sleep(30).await;
        (unconnected, large, sent, is_sender, received, kind(one.send(b"x").await))
    });
}

//! Programs send their true bytes.

use super::*;
use tokio::time::Instant;

/// A megabyte and its headers take 1.04 s at 8 Mbit/s.
#[test]
fn a_transfer_takes_its_size_divided_by_the_bandwidth_and_loses_nothing() {
    let main = async |node: Node<Seen>| -> io::Result<()> {
        if node.id() == NodeId(1) {
            sleep(100).await;
            return TcpStream::connect("n0:7").await?.write_all(&vec![7; 3_000_000]).await;
        }
        let (mut stream, _) = TcpListener::bind("0.0.0.0:7").await?.accept().await?;
        let start = Instant::now();
        let count = stream.read_to_end(&mut Vec::new()).await?;
        see(node, (count, (3_000..3_300).contains(&start.elapsed().as_millis())));
        Ok(())
    };
    let test = |seen| seeing(2, main, &[seen]).lasting(Span::secs(5));
    test("(3000000, true)").bandwidth(8_000_000).assert_holds(0..2);
    test("(3000000, false)").bandwidth(80_000_000).assert_holds(0..2);
}

#[test]
fn a_datagram_above_the_mtu_needs_fragments() {
    let main = async |node: Node<Seen>| -> io::Result<()> {
        let socket = UdpSocket::bind("0.0.0.0:7").await?;
        let send = async |bytes| {
            let sent = socket.send_to(&vec![0; bytes], "n1:7").await;
            see(node, sent.map_err(|error| error.raw_os_error()));
        };
        send(1_473).await;
        escapes::forbid_fragments(&socket);
        send(1_472).await;
        send(1_473).await;
        Ok(())
    };
    seeing(2, main, &["Ok(1473)", "Ok(1472)", "Err(Some(90))"]).assert_holds(0..1);
}

//! The message of a seed that does not repeat.

use super::*;
use std::sync::atomic::{AtomicU8, Ordering};

/// Returns 9,000 bytes, of which byte 7,003 comes from a counter.
fn long_bytes(counter: &AtomicU8) -> Vec<u8> {
    let mut bytes = vec![0xee; 9000];
    bytes[7003] = counter.fetch_add(1, Ordering::Relaxed);
    bytes
}

/// Requires that the message names statics first. Returns the excerpts of both runs.
fn excerpts(main: impl AsyncMain<Seen, (), ()>) -> [String; 2] {
    let parts = ["repeatable violated", "common causes of a difference are a `static`", "fastrand"];
    let message = failure(seeing(2, main, &[]), &parts);
    let excerpts = ["that run has: ", "the other has: "].map(|words| {
        let (_, rest) = message.split_once(words).expect(&message);
        rest.lines().next().unwrap().to_owned()
    });
    assert_ne!(excerpts[0], excerpts[1], "{message}");
    excerpts
}

#[test]
fn one_byte_of_a_long_binary_write_is_shown() {
    static COUNTER: AtomicU8 = AtomicU8::new(0);
    let main = async |node: Node<Seen>| {
        let listener = TcpListener::bind("0.0.0.0:9").await?;
        sleep(100).await;
        if node.id() == NodeId(0) {
            TcpStream::connect("n1:9").await?.write_all(&long_bytes(&COUNTER)).await
        } else {
            listener.accept().await?.0.read_to_end(&mut Vec::new()).await.map(drop)
        }
    };
    for excerpt in excerpts(main) {
        assert!(excerpt.starts_with("at byte ") && excerpt.contains(" ee ee "), "{excerpt}");
    }
}

#[test]
fn one_byte_of_a_datagram_is_shown_with_its_position() {
    static COUNTER: AtomicU8 = AtomicU8::new(0);
    let main = async |_| {
        let socket = UdpSocket::bind("0.0.0.0:9").await?;
        socket.send_to(&long_bytes(&COUNTER), "n1:9").await.map(drop)
    };
    for excerpt in excerpts(main) {
        assert!(excerpt.starts_with(&format!("at byte 6992:{} ", " ee".repeat(11))), "{excerpt}");
    }
}

#[test]
fn the_middle_of_a_long_typed_message_is_shown() {
    static COUNTER: AtomicU8 = AtomicU8::new(0);
    let main = async |_| Mailbox::<Vec<u8>>::new("long").send(NodeId(1), long_bytes(&COUNTER));
    for excerpt in excerpts(main) {
        assert!(excerpt.contains("238, 238") && excerpt.len() < 120, "{excerpt}");
    }
}

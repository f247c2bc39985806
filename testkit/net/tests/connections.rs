//! Two networks with a perfect wire between them, for behaviour that programs cannot see or that takes hours.
#![cfg(all(target_os = "linux", target_env = "gnu", target_pointer_width = "64"))]

use interregnum_core::{Life, NodeId, NodeSet, Span};
use interregnum_net::{Error, Hosts, Network, Outbound, Protocol, earlier};
use libc::{EAGAIN, EINPROGRESS, c_int};

const HOUR: Span = Span::secs(3600);

struct Pair {
    client: Network,
    server: Network,
    listener: c_int,
}

impl Pair {
    fn new() -> Self {
        let network =
            |node| Network::new(Hosts::new(NodeId(node), NodeSet::first(2), Vec::new()), Life(1));
        let mut server = network(1);
        let listener = server.open(Protocol::Tcp, false, false).unwrap();
        server.bind(listener, "0.0.0.0:7".parse().unwrap()).unwrap();
        server.listen(listener, 8).unwrap();
        Self { client: network(0), server, listener }
    }

    /// Returns the sockets of the client and of the server.
    fn connect(&mut self) -> (c_int, c_int) {
        let address = "10.0.1.1:7".parse().unwrap();
        let socket = self.client.open(Protocol::Tcp, false, false).unwrap();
        assert_eq!(self.client.connect(socket, address), Err(Error::Code(EINPROGRESS)));
        self.exchange();
        assert_eq!(self.client.connect(socket, address), Ok(()));
        (socket, self.server.accept(self.listener, false).unwrap().0)
    }

    /// Delivers packets until none is left, and returns their number.
    fn exchange(&mut self) -> usize {
        let mut count = 0;
        while self.client.has_output() || self.server.has_output() {
            count += deliver(&mut self.client, &mut self.server);
            count += deliver(&mut self.server, &mut self.client);
        }
        count
    }

    /// Lets time pass, and returns the number of packets.
    fn wait(&mut self, time: Span) -> usize {
        let end = self.client.now().after(time);
        let mut count = self.exchange();
        while self.client.now() < end {
            let next = earlier(self.client.next_timer(), self.server.next_timer());
            for net in [&mut self.client, &mut self.server] {
                net.set_time(next.unwrap_or(end).min(end));
                net.on_timer();
            }
            count += self.exchange();
        }
        count
    }

    /// Writes until both buffers are full, and returns the number of bytes.
    fn fill(&mut self, socket: c_int) -> usize {
        let mut count = 0;
        while let Ok(more) = self.client.send(socket, &Outbound::new(&[&[1; 50_000]])) {
            count += more;
            self.wait(Span::millis(50));
        }
        count
    }
}

fn deliver(from: &mut Network, to: &mut Network) -> usize {
    let sender = from.hosts.own;
    let mut count = 0;
    drop(from.take_notes());
    for (_, packet) in from.take_packets() {
        to.receive_packet(sender, &packet);
        count += 1;
    }
    count
}

#[test]
fn a_closed_window_is_probed_ever_more_rarely_and_for_ever() {
    let mut pair = Pair::new();
    let (writer, reader) = pair.connect();
    assert_eq!(pair.fill(writer), 256 << 10);
    // Ten probes reach the longest wait of two minutes, and each has an answer.
    let count = pair.wait(HOUR);
    assert!((60..90).contains(&count), "{count} packets");

    assert_eq!(pair.server.readable_bytes(reader), Ok(128 << 10));
    pair.server.receive(reader, usize::MAX, 0).unwrap();
    assert_eq!(pair.server.take_packets().count(), 1, "this news of room is lost");
    assert_eq!(pair.server.receive(reader, 1, 0).unwrap_err(), Error::Code(EAGAIN));
    pair.wait(Span::secs(120));
    assert_eq!(pair.server.readable_bytes(reader), Ok(128 << 10));
}

#[test]
fn the_connections_of_an_ended_process_fall_silent() {
    let mut pair = Pair::new();
    let (stalled, _) = pair.connect();
    pair.fill(stalled);
    // The probes of the other end must not keep a closed socket alive.
    let (_, probing) = pair.connect();
    let one = 1_i32.to_ne_bytes();
    pair.server.set_option(probing, (libc::IPPROTO_TCP, libc::TCP_KEEPIDLE), &one).unwrap();
    pair.server.set_option(probing, (libc::SOL_SOCKET, libc::SO_KEEPALIVE), &one).unwrap();
    pair.client.end_process();
    assert!(pair.wait(HOUR) > 0);
    assert_eq!(pair.client.next_timer(), None);
}

#[test]
fn ports_run_out_until_time_wait_has_passed() {
    let mut pair = Pair::new();
    for _ in 32_768..=60_999 {
        let (client, server) = pair.connect();
        pair.client.close(client);
        pair.exchange();
        pair.server.close(server);
        pair.exchange();
    }
    let socket = pair.client.open(Protocol::Tcp, false, false).unwrap();
    let same_peer = pair.client.connect(socket, "10.0.1.1:7".parse().unwrap());
    assert_eq!(same_peer, Err(Error::Code(libc::EADDRNOTAVAIL)));
    let other_peer = pair.client.connect(socket, "10.0.1.1:8".parse().unwrap());
    assert_eq!(other_peer, Err(Error::Code(EINPROGRESS)));
    pair.wait(Span::secs(60));
    pair.connect();
}

//! The same programs see the same results on real loopback sockets and on simulated ones.

use super::*;
use nix::sys::socket::{
    self as calls, ControlMessage, MsgFlags, MultiHeaders, SockaddrIn, sockopt,
};
use socket2::{Domain, SockRef, Socket, Type};
use std::io::{IoSlice, IoSliceMut};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, SocketAddrV4};
use std::os::fd::AsRawFd;
use std::time::Instant;
use tokio::net::TcpSocket;

pub(crate) async fn pair() -> (TcpStream, TcpStream) {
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

/// Returns the result of a program with real sockets.
pub(crate) fn really<T>(program: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async { timeout(Duration::from_secs(60), program).await }).unwrap()
}

fn compare<T: std::fmt::Debug, F: Future<Output = T> + 'static>(
    program: impl Fn() -> F + Copy + Send + Sync + 'static,
) {
    let real = format!("{:?}", really(program()));
    println!("the real sockets give {real}");
    seeing(1, move |node| async move { see(node, program().await) }, &[&real]).assert_holds(0..20);
}

/// Returns an address of loopback with the port 0.
fn loopback(last_byte: u8) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, last_byte], 0))
}

/// Returns a connection whose first end has this buffer for sending, and whose second end has that one for receiving.
async fn pair_with_buffers(send_bytes: u32, receive_bytes: u32) -> (TcpStream, TcpStream) {
    let listening = TcpSocket::new_v4().unwrap();
    listening.set_recv_buffer_size(receive_bytes).unwrap();
    listening.bind(loopback(1)).unwrap();
    let listener = listening.listen(8).unwrap();
    let connecting = TcpSocket::new_v4().unwrap();
    connecting.set_send_buffer_size(send_bytes).unwrap();
    let client = connecting.connect(listener.local_addr().unwrap()).await.unwrap();
    (client, listener.accept().await.unwrap().0)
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
            SockRef::from(&server).set_linger(is_abrupt.then_some(Duration::ZERO)).unwrap();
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
        let deaf = TcpSocket::new_v4().unwrap();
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
        let (client, mut server) = pair().await;
        let mut count = 0;
        let start = Instant::now();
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
        let mut room = [0; 3];
        let sent = (kind(one.send(b"long").await), kind(one.send(b"").await));
        let is_sender = other.peek_from(&mut room).await.unwrap().1 == one.local_addr().unwrap();
        let received = (kind(other.recv(&mut room).await), kind(other.recv(&mut room).await), room);
        other.connect(other.local_addr().unwrap()).await.unwrap();
        one.send(b"x").await.unwrap();
        sleep(30).await;
        (unconnected, large, sent, is_sender, received, kind(one.send(b"x").await))
    });
}

#[test]
fn a_shutdown_wakes_the_own_reader() {
    compare(async || {
        let mut seen = Vec::new();
        for how in [Shutdown::Read, Shutdown::Both] {
            let (client, _server) = pair().await;
            let stop = async {
                sleep(10).await;
                SockRef::from(&client).shutdown(how).unwrap();
            };
            let mut room = [0];
            seen.push(kind(tokio::join!(client.peek(&mut room), stop).0));
        }
        seen
    });
}

#[test]
fn packets_come_from_the_bound_address() {
    compare(async || {
        let asking = UdpSocket::bind(loopback(2)).await.unwrap();
        let answering = UdpSocket::bind(loopback(3)).await.unwrap();
        asking.send_to(b"?", answering.local_addr().unwrap()).await.unwrap();
        let (_, asker) = answering.recv_from(&mut [0]).await.unwrap();
        answering.send_to(b"!", asker).await.unwrap();
        let (_, answerer) = asking.recv_from(&mut [0]).await.unwrap();

        let listener = TcpListener::bind(loopback(4)).await.unwrap();
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(loopback(5)).unwrap();
        let client = socket.connect(listener.local_addr().unwrap()).await.unwrap();
        let (_, peer) = listener.accept().await.unwrap();
        [asker, answerer, client.local_addr().unwrap(), peer].map(|address| address.ip())
    });
}

#[test]
fn a_socket_on_loopback_reaches_no_other_node() {
    let main = async |node| {
        let socket = UdpSocket::bind(loopback(1)).await.unwrap();
        see(node, kind(socket.send_to(b"x", "n1:7").await));
    };
    seeing(2, main, &["Err(InvalidInput)"]).assert_holds(0..2);
}

#[test]
fn sockets_share_a_port_if_all_of_them_ask_for_it() {
    compare(async || {
        let mut seen = Vec::new();
        for protocol in [Type::DGRAM, Type::STREAM] {
            for share in [Socket::set_reuse_address, Socket::set_reuse_port] {
                let sockets = [true, true, false].map(|shares| {
                    let socket = Socket::new(Domain::IPV4, protocol, None).unwrap();
                    share(&socket, shares).unwrap();
                    socket
                });
                let [first, second, third] = &sockets;
                first.bind(&loopback(6).into()).unwrap();
                let address = first.local_addr().unwrap();
                let results = [
                    second.bind(&address),
                    third.bind(&address),
                    first.listen(1),
                    second.listen(1),
                ];
                seen.push(results.map(kind));
            }
        }
        seen
    });
}

#[test]
fn an_accepted_connection_holds_the_port_even_after_it_has_closed_first() {
    compare(async || {
        let mut seen = Vec::new();
        for server_closes_first in [true, false] {
            let socket = TcpSocket::new_v4().unwrap();
            socket.bind(loopback(7)).unwrap();
            let address = socket.local_addr().unwrap();
            let listener = socket.listen(8).unwrap();
            let client = TcpStream::connect(address).await.unwrap();
            let server = listener.accept().await.unwrap().0;
            drop(listener);
            seen.push(kind(TcpSocket::new_v4().unwrap().bind(address)));
            let (first, mut second) =
                if server_closes_first { (server, client) } else { (client, server) };
            drop(first);
            rest(&mut second).await;
            drop(second);
            sleep(100).await;
            seen.push(kind(TcpSocket::new_v4().unwrap().bind(address)));
        }
        seen
    });
}

#[test]
fn the_sizes_of_buffers_decide_when_a_writer_waits() {
    compare(async || {
        let mut seen = Vec::new();
        // Both sizes are below the usual `wmem_max` and `rmem_max`.
        for (buffer_bytes, count) in [(200_000, 300_000), (4096, 200_000)] {
            let (mut client, server) = pair_with_buffers(buffer_bytes, buffer_bytes).await;
            let bytes = vec![1; count];
            let fits = timeout(Duration::from_millis(300), client.write_all(&bytes)).await.is_ok();
            let send_bytes = SockRef::from(&client).send_buffer_size().unwrap();
            let receive_bytes = SockRef::from(&server).recv_buffer_size().unwrap();
            seen.push((fits, send_bytes, receive_bytes));
        }
        seen
    });
}

#[test]
fn a_close_sends_the_rest_unless_it_resets() {
    compare(async || {
        let mut seen = Vec::new();
        for (has_unread, is_abrupt) in [(false, false), (true, false), (false, true)] {
            let (mut writer, mut reader) = pair_with_buffers(200_000, 32_000).await;
            if has_unread {
                reader.write_all(b"never read").await.unwrap();
                writer.readable().await.unwrap();
            }
            if is_abrupt {
                SockRef::from(&writer).set_linger(Some(Duration::ZERO)).unwrap();
            }
            writer.write_all(&vec![1; 150_000]).await.unwrap();
            drop(writer);
            let mut bytes = Vec::new();
            let error = kind(reader.read_to_end(&mut bytes).await).err();
            seen.push((error, bytes.len() == 150_000));
        }
        seen
    });
}

#[test]
fn the_user_timeout_ends_a_wait_for_room() {
    compare(async || {
        let (mut client, _server) = pair_with_buffers(4096, 4096).await;
        SockRef::from(&client).set_tcp_user_timeout(Some(Duration::from_millis(100))).unwrap();
        kind(client.write_all(&vec![1; 200_000]).await)
    });
}

#[test]
fn a_reader_on_loopback_keeps_up_with_a_burst() {
    compare(async || {
        let sender = UdpSocket::bind(loopback(1)).await.unwrap();
        let receiver = UdpSocket::bind(loopback(1)).await.unwrap();
        sender.connect(receiver.local_addr().unwrap()).await.unwrap();
        let counting = tokio::spawn(async move {
            let mut count = 0;
            while receiver.recv(&mut [0]).await.unwrap() > 0 {
                count += 1;
            }
            count
        });
        for _ in 0..30 {
            for _ in 0..10 {
                sender.send(b"x").await.unwrap();
            }
            tokio::task::yield_now().await;
        }
        sender.send(b"").await.unwrap();
        counting.await.unwrap()
    });
}

#[test]
fn a_full_buffer_loses_datagrams() {
    compare(async || {
        let socket = UdpSocket::bind(loopback(1)).await.unwrap();
        SockRef::from(&socket).set_recv_buffer_size(4096).unwrap();
        for _ in 0..50 {
            socket.send_to(b"x", socket.local_addr().unwrap()).await.unwrap();
        }
        sleep(30).await;
        socket.readable().await.unwrap();
        let mut count = 0;
        while socket.try_recv(&mut [0]).is_ok() {
            count += 1;
        }
        (4..20).contains(&count)
    });
}

#[test]
fn a_vectored_write_reads_only_the_bytes_that_fit() {
    compare(async || {
        let (mut client, mut server) = pair().await;
        // The parts have 64 GiB in all, so a copy of them would not fit into memory.
        let zeros = vec![0; 64 << 20];
        let mut parts = vec![IoSlice::new(&zeros); 1024];
        parts[0] = IoSlice::new(b"ab");
        parts[1] = IoSlice::new(b"c");
        let count = client.write_vectored(&parts).await.unwrap();
        let mut start = [1; 5];
        server.read_exact(&mut start).await.unwrap();
        (count < zeros.len(), start)
    });
}

#[test]
fn options_have_the_sizes_and_limits_of_linux() {
    compare(async || {
        let tcp = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
        let udp = Socket::new(Domain::IPV4, Type::DGRAM, None).unwrap();
        let unset = tcp.read_timeout().unwrap();
        tcp.set_read_timeout(Some(Duration::from_millis(1500))).unwrap();
        tcp.set_linger(Some(Duration::from_secs(7))).unwrap();
        udp.set_recv_buffer_size(1).unwrap();
        let no_probes = socket2::TcpKeepalive::new().with_retries(0);
        let wrong = [
            tcp.set_tcp_keepalive(&no_probes),
            tcp.set_ttl_v4(256),
            tcp.set_only_v6(true),
            udp.set_tcp_nodelay(true),
        ];
        (
            [unset, tcp.read_timeout().unwrap(), tcp.linger().unwrap()],
            [tcp.protocol().unwrap(), udp.protocol().unwrap()],
            (udp.domain().unwrap(), udp.r#type().unwrap(), udp.recv_buffer_size().unwrap()),
            wrong.map(|result| result.unwrap_err().raw_os_error()),
        )
    });
}

#[test]
fn many_datagrams_go_in_one_call_with_control_messages() {
    compare(async || {
        let sender = UdpSocket::bind(loopback(1)).await.unwrap();
        let receiver = UdpSocket::bind(loopback(2)).await.unwrap();
        calls::setsockopt(&receiver, sockopt::Ipv4PacketInfo, &true).unwrap();
        calls::setsockopt(&receiver, sockopt::IpRecvTos, &true).unwrap();
        let port = receiver.local_addr().unwrap().port();
        let to = Some(SockaddrIn::from(SocketAddrV4::new(Ipv4Addr::new(127, 0, 0, 2), port)));
        let source = libc::in_pktinfo {
            ipi_ifindex: 0,
            ipi_spec_dst: libc::in_addr { s_addr: u32::from_ne_bytes([127, 0, 0, 3]) },
            ipi_addr: libc::in_addr { s_addr: 0 },
        };
        let control = [
            ControlMessage::Ipv4PacketInfo(&source),
            ControlMessage::Ipv4Tos(&2),
            ControlMessage::UdpGsoSegments(&4),
        ];
        let room = nix::cmsg_space!(libc::in_pktinfo, u8, u16);
        let mut headers = MultiHeaders::preallocate(2, Some(room));
        let parts = [[IoSlice::new(b"abcdef")], [IoSlice::new(b"g")]];
        let none = MsgFlags::empty();
        let sent =
            calls::sendmmsg(sender.as_raw_fd(), &mut headers, &parts, [to; 2], control, none);
        let mut seen = vec![format!("{:?}", Vec::from_iter(sent.unwrap().map(|it| it.bytes)))];

        sleep(30).await;
        let room = nix::cmsg_space!(libc::in_pktinfo, u8);
        let mut headers = MultiHeaders::<SockaddrIn>::preallocate(4, Some(room));
        let mut buffers = [[0; 3]; 4];
        let mut parts = buffers.each_mut().map(|buffer| [IoSliceMut::new(buffer)]);
        let received = calls::recvmmsg(receiver.as_raw_fd(), &mut headers, &mut parts, none, None);
        for message in received.unwrap() {
            let control = Vec::from_iter(message.cmsgs().unwrap());
            let from = message.address.unwrap().ip();
            seen.push(format!("{} {:?} {from} {control:?}", message.bytes, message.flags));
        }
        (seen, buffers)
    });
}

#[test]
fn a_cut_datagram_tells_its_size_and_that_control_messages_are_missing() {
    compare(async || {
        let socket = UdpSocket::bind(loopback(1)).await.unwrap();
        calls::setsockopt(&socket, sockopt::Ipv4PacketInfo, &true).unwrap();
        socket.send_to(b"abcdef", socket.local_addr().unwrap()).await.unwrap();
        socket.readable().await.unwrap();
        let mut buffers = [[0; 2]; 2];
        let mut parts = buffers.each_mut().map(|buffer| IoSliceMut::new(buffer));
        let received =
            calls::recvmsg::<SockaddrIn>(socket.as_raw_fd(), &mut parts, None, MsgFlags::MSG_TRUNC);
        let result = received.map(|message| (message.bytes, message.flags));
        (result, buffers)
    });
}

#[test]
fn a_call_that_is_not_simulated_is_refused_by_name() {
    let refused = |expected: &str, call: fn(Socket)| {
        let main =
            move |_| async move { call(Socket::new(Domain::IPV4, Type::STREAM, None).unwrap()) };
        failure(seeing(1, main, &[]), &[expected]);
    };
    refused("makes an `eventfd`", |_| drop(nix::sys::eventfd::EventFd::new()));
    refused("clones a socket", |socket| drop(nix::unistd::dup(socket)));
    refused("reads the socket option 13 of the level 6", |socket| drop(socket.tcp_congestion()));
    refused("`SO_ATTACH_FILTER`", |socket| drop(socket.attach_filter(&[])));
    refused("`MSG_OOB`", |socket| drop(socket.send_out_of_band(b"x")));
    refused("blocking socket", |socket| {
        socket.listen(1).unwrap();
        _ = calls::accept(socket);
    });
}

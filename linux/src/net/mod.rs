//! The TCP, UDP and host names of a simulated Linux computer, as a pure state machine.
//!
//! A [`Network`] is the part of one node's kernel that handles sockets. Its owner does four things:
//!
//! 1. It tells the time with [`Network::set_time`], and calls [`Network::on_timer`] at [`Network::next_timer`].
//! 2. It carries packets from [`Network::take_packets`] to [`Network::receive_packet`] of other nodes. It may lose, repeat,
//!    delay and reorder them.
//! 3. It passes on the calls of a program, such as [`Network::connect`]. No call waits: it fails with `EAGAIN` or `EINPROGRESS`,
//!    even on a blocking socket. [`Network::has_news`] tells when another attempt may succeed.
//! 4. When the program crashes, it calls [`Network::end_process`], and goes on with the first two. [`Network::begin_life`] hands
//!    the network to the next process. After a power failure, it makes a new network.
//!
//! ```
//! use interregnum_core::{Life, NodeId, NodeSet};
//! use interregnum_linux::{Hosts, Network, Outbound, Protocol};
//!
//! let mut net = Network::new(Hosts::new(NodeId(0), NodeSet::first(1), Vec::new()), Life(1));
//! let address = "127.0.0.1:7".parse().unwrap();
//! let socket = net.open(Protocol::Udp, false, false).unwrap();
//! net.bind(socket, address).unwrap();
//! net.send(socket, &Outbound { to: Some(address), ..Outbound::new(&[b"ping"]) }).unwrap();
//! assert_eq!(net.take_packets().count(), 0);
//! net.set_time(net.next_timer().unwrap());
//! net.on_timer();
//! assert_eq!(net.receive(socket, 100, 0).unwrap().bytes, b"ping");
//! ```

mod address;
mod calls;
mod control;
mod error;
mod events;
mod faults;
pub mod hosts;
mod network;
mod options;
mod packet;
mod ports;
mod socket;
mod tcp;
mod transfer;
mod udp;

pub use address::{decode_address, encode_address};
pub use error::Error;
pub use hosts::Hosts;
pub use network::{Network, SIMULATED, earlier};
pub use options::OptionName;
pub use packet::{Id, Packet};
pub use socket::Protocol;
pub use transfer::{Inbound, Outbound};

// Unix sockets have the same options and the same layout of control messages.
#[cfg(target_arch = "x86_64")]
pub(crate) use {
    calls::MAX_BACKLOG,
    control::{decode_control, encode_control},
    options::Options,
};

//! The TCP, UDP and host names of a simulated Linux computer, as a pure state machine.
//!
//! A [`Network`] is the part of one node's kernel that handles sockets. Its owner does four things:
//!
//! 1. It tells the time with [`Network::set_time`], and calls [`Network::on_timer`] at [`Network::next_timer`].
//! 2. It carries packets from [`Network::take_packets`] to [`Network::receive_packet`] of other nodes. It may lose, repeat,
//!    delay and reorder them.
//! 3. It passes on the calls of a program, such as [`Network::connect`]. No call waits: it fails with `EAGAIN` or `EINPROGRESS`,
//!    even on a blocking socket. [`Network::has_news`] tells when another attempt may succeed.
//! 4. When the program crashes, it calls [`Network::end_process`], and goes on with the first two. [`Computers`] keeps the
//!    network for the next process. After a power failure, it makes a new network.
//!
//! ```
//! use interregnum_core::{Life, NodeId, NodeSet};
//! use interregnum_net::{Hosts, Network, Outbound, Protocol};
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
//!
//! `interregnum-linux` and `interregnum-tokio` both build on this crate. It also has the few other things that their
//! nodes share: [`Computers`], [`frames`], [`PrintedRun`] and [`step_seconds`].

#![cfg(all(target_os = "linux", target_env = "gnu", target_pointer_width = "64"))]

mod address;
mod calls;
mod computers;
mod control;
mod error;
mod events;
mod faults;
pub mod frames;
pub mod hosts;
mod limits;
mod message;
mod network;
mod options;
mod packet;
mod ports;
mod printed_run;
mod socket;
mod tcp;
mod transfer;
mod udp;

pub use address::{decode_address, encode_address};
pub use calls::MAX_BACKLOG;
pub use computers::Computers;
pub use control::{decode_control, encode_control};
pub use error::Error;
pub use hosts::Hosts;
pub use limits::step_seconds;
pub use message::Message;
pub use network::{Network, SIMULATED, earlier};
pub use options::{OptionName, Options};
pub use packet::{Id, Packet};
pub use printed_run::PrintedRun;
pub use socket::Protocol;
pub use transfer::{Inbound, Outbound};

//! The state behind a descriptor.

use crate::options::Options;
use crate::packet::{Datagram, Id, Route};
use libc::{IPPROTO_IPV6, IPV6_V6ONLY, SO_REUSEADDR, SO_REUSEPORT, SOL_SOCKET, c_int};
use std::collections::VecDeque;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

/// The kind of a socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    /// `SOCK_STREAM`
    Tcp,
    /// `SOCK_DGRAM`
    Udp,
}

#[derive(Clone)]
pub(crate) struct Socket {
    pub(crate) role: Role,
    pub(crate) options: Options,
    pub(crate) is_blocking: bool,
    /// The value that `next_event` returns for this socket.
    pub(crate) token: Option<u64>,
    /// The address that `getsockname` reports. The socket may have given up its port since.
    pub(crate) local: SocketAddr,
    /// True if the program has chosen the address. Otherwise each connection chooses it.
    pub(crate) has_fixed_ip: bool,
    /// True if the program has chosen the port. Otherwise the socket gives it up when it stops to listen or to be connected.
    pub(crate) has_fixed_port: bool,
    /// True until a second `connect` has reported the result of the first.
    pub(crate) is_connecting: bool,
}

#[derive(Clone)]
pub(crate) enum Role {
    UnusedTcp,
    Listener(Listener),
    Stream(Id),
    Udp(Datagrams),
}

#[derive(Clone, Default)]
pub(crate) struct Listener {
    /// Each connection keeps the options that the listener had when it was made.
    pub(crate) queue: VecDeque<(Id, Options)>,
    pub(crate) backlog: usize,
}

#[derive(Clone, Default)]
pub(crate) struct Datagrams {
    pub(crate) peer: Option<SocketAddr>,
    pub(crate) queue: VecDeque<(Route, Datagram)>,
    /// The part of `SO_RCVBUF` that the queue takes.
    pub(crate) used_bytes: usize,
    /// The next call reports this once.
    pub(crate) error: Option<c_int>,
    /// The bytes that calls with `MSG_MORE` have held back, after the receiver that the first of them has named.
    pub(crate) corked: Option<(Option<SocketAddr>, Vec<u8>)>,
    pub(crate) is_read_shut: bool,
    pub(crate) is_write_shut: bool,
}

/// The addresses on which a socket or a connection holds its port, and its willingness to share it.
#[derive(Clone, Copy)]
pub(crate) struct Claim {
    pub(crate) ip: IpAddr,
    /// True if the unspecified address of IPv6 includes those of IPv4.
    pub(crate) is_dual: bool,
    pub(crate) reuses_address: bool,
    pub(crate) reuses_port: bool,
}

impl Claim {
    pub(crate) fn new(ip: IpAddr, options: &Options) -> Self {
        Self {
            ip,
            is_dual: options.is_v6 && !options.is_on((IPPROTO_IPV6, IPV6_V6ONLY)),
            reuses_address: options.is_on((SOL_SOCKET, SO_REUSEADDR)),
            reuses_port: options.is_on((SOL_SOCKET, SO_REUSEPORT)),
        }
    }

    pub(crate) fn covers(&self, ip: IpAddr) -> bool {
        if !self.ip.is_unspecified() {
            return self.ip == ip;
        }
        self.ip.is_ipv6() == ip.is_ipv6() || (self.ip.is_ipv6() && self.is_dual)
    }

    /// Returns true if this claim cannot have the port beside `holder`.
    pub(crate) fn conflicts_with(&self, holder: &Self, is_holder_listening: bool) -> bool {
        let overlaps = self.covers(holder.ip) || holder.covers(self.ip);
        let shares_address = self.reuses_address && holder.reuses_address && !is_holder_listening;
        let shares_port = self.reuses_port && holder.reuses_port;
        overlaps && !shares_address && !shares_port
    }
}

impl Socket {
    pub(crate) fn new(role: Role, options: Options, is_blocking: bool) -> Self {
        Self {
            role,
            local: SocketAddr::new(unspecified(options.is_v6), 0),
            options,
            is_blocking,
            token: None,
            has_fixed_ip: false,
            has_fixed_port: false,
            is_connecting: false,
        }
    }

    pub(crate) fn claim(&self) -> Claim {
        Claim::new(self.local.ip(), &self.options)
    }

    /// Returns an address as this socket reports it.
    pub(crate) fn in_family(&self, address: SocketAddr) -> SocketAddr {
        match address.ip() {
            IpAddr::V4(ip) if self.options.is_v6 => (ip.to_ipv6_mapped(), address.port()).into(),
            _ => address,
        }
    }
}

pub(crate) const fn unspecified(is_v6: bool) -> IpAddr {
    if is_v6 { IpAddr::V6(Ipv6Addr::UNSPECIFIED) } else { IpAddr::V4(Ipv4Addr::UNSPECIFIED) }
}

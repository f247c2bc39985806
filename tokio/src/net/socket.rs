//! What a descriptor stands for, and its options.

use super::packet::{Bytes, Id};
use super::tcp::{Keepalive, Timeouts};
use interregnum_core::Span;
use libc::{IPPROTO_TCP, SOL_SOCKET, c_int};
use std::collections::{BTreeMap, VecDeque};
use std::net::{IpAddr, SocketAddr};

/// The level and the name of an option.
pub(crate) type OptionName = (c_int, c_int);

#[derive(Default)]
pub(crate) struct Socket {
    pub(crate) role: Role,
    pub(crate) is_v6: bool,
    pub(crate) is_blocking: bool,
    /// The value that `epoll_wait` returns for this socket.
    pub(super) token: Option<u64>,
    pub(super) local: Option<SocketAddr>,
    /// `SO_LINGER` has two numbers, and the other options one.
    pub(super) options: BTreeMap<OptionName, [c_int; 2]>,
}

#[derive(Default)]
pub(crate) enum Role {
    /// The runtime's `epoll` or `eventfd`. They need no state, because a step ends only when no task is ready.
    #[default]
    Runtime,
    UnusedTcp,
    Listener {
        queue: VecDeque<Id>,
        backlog: usize,
    },
    Stream(Id),
    Udp(Datagrams),
}

#[derive(Default)]
pub(crate) struct Datagrams {
    pub(super) peer: Option<SocketAddr>,
    pub(super) queue: VecDeque<(SocketAddr, Bytes)>,
    pub(super) error: Option<c_int>,
}

impl Socket {
    pub(crate) fn new(role: Role, is_v6: bool, is_blocking: bool) -> Self {
        Self { role, is_v6, is_blocking, ..Self::default() }
    }

    pub(super) const fn is_udp(&self) -> bool {
        matches!(self.role, Role::Udp(_))
    }

    /// Returns true if the socket is bound to this address, or to all of its family.
    pub(super) fn covers(&self, ip: IpAddr) -> bool {
        let is_dual = self.is_v6 && self.option((libc::IPPROTO_IPV6, libc::IPV6_V6ONLY))[0] == 0;
        let has_family = is_dual || ip.is_ipv6() == self.is_v6;
        self.local.is_some_and(|own| own.ip() == ip || own.ip().is_unspecified() && has_family)
    }

    /// Returns an address as this socket reports it.
    pub(super) fn in_family(&self, address: SocketAddr) -> SocketAddr {
        match address.ip() {
            IpAddr::V4(ip) if self.is_v6 => (ip.to_ipv6_mapped(), address.port()).into(),
            _ => address,
        }
    }

    pub(super) fn option(&self, name: OptionName) -> [c_int; 2] {
        let default = match name {
            (SOL_SOCKET, libc::SO_TYPE) if self.is_udp() => libc::SOCK_DGRAM,
            (SOL_SOCKET, libc::SO_TYPE) => libc::SOCK_STREAM,
            (SOL_SOCKET, libc::SO_SNDBUF | libc::SO_RCVBUF) => 128 << 10,
            (libc::IPPROTO_IP, libc::IP_TTL) => 64,
            (IPPROTO_TCP, libc::TCP_KEEPIDLE) => 7200,
            (IPPROTO_TCP, libc::TCP_KEEPINTVL) => 75,
            (IPPROTO_TCP, libc::TCP_KEEPCNT) => 9,
            _ => 0,
        };
        self.options.get(&name).copied().unwrap_or([default, 0])
    }

    pub(super) fn timeouts(&self) -> Timeouts {
        let number = |name| self.option((IPPROTO_TCP, name))[0].unsigned_abs();
        let seconds = |name| Span::secs(number(name).max(1).into());
        let keepalive =
            (self.option((SOL_SOCKET, libc::SO_KEEPALIVE))[0] != 0).then(|| Keepalive {
                idle: seconds(libc::TCP_KEEPIDLE),
                interval: seconds(libc::TCP_KEEPINTVL),
                count: number(libc::TCP_KEEPCNT),
            });
        let unanswered = Span::millis(number(libc::TCP_USER_TIMEOUT).into());
        Timeouts { keepalive, unanswered: Some(unanswered).filter(|time| *time > Span::ZERO) }
    }
}

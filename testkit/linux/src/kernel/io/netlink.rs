//! The part of `NETLINK_ROUTE` that lists interfaces and their addresses, for `getifaddrs` and Go's `net.Interfaces`.

use super::interfaces::{Link, distinct_interfaces};
use super::sockets::{encode_family, family_of, octets};
use super::transfers::Delivery;
use super::{Object, ObjectId};
use crate::kernel::Kernel;
use crate::kernel::call::Outcome;
use crate::kernel::tasks::Pid;
use bytemuck::{Pod, Zeroable};
use interregnum_net::hosts::Interface;
use interregnum_net::{Error, Hosts, OptionName, Options, Protocol};
use libc::*;
use nix::errno::Errno;
use std::collections::VecDeque;

const HEADER_BYTES: usize = size_of::<Header>();
const ALIGNMENT: usize = 4;
/// The most replies that wait for a read.
const MAX_REPLIES: usize = 256;
// The C library has these as `int`.
const ERROR: u16 = 2;
const DONE: u16 = 3;
const IS_PART: u16 = 2;
const WANTS_ALL: u16 = 0x300;

/// A `nlmsghdr`.
#[derive(Clone, Copy, Pod, Zeroable)]
#[repr(C)]
struct Header {
    length: u32,
    kind: u16,
    flags: u16,
    sequence: u32,
    port: c_int,
}

pub(in crate::kernel) struct Netlink {
    pub(super) options: Options,
    kind: c_int,
    /// The number of the process, or 0 before the first use. Sockets cannot send to each other, so they can share it.
    port: c_int,
    replies: VecDeque<Vec<u8>>,
}

impl Netlink {
    pub(super) fn new(kind: c_int, protocol: c_int) -> Outcome<Self> {
        if !matches!(kind, SOCK_RAW | SOCK_DGRAM) {
            return Err(Errno::ESOCKTNOSUPPORT.into());
        }
        if protocol != NETLINK_ROUTE {
            return Err(Errno::EPROTONOSUPPORT.into());
        }
        let options = Options::new(Protocol::Udp, false);
        Ok(Self { options, kind, port: 0, replies: VecDeque::new() })
    }

    /// A program may join groups, but gets no news of changes.
    pub(super) fn bind(&mut self, process: Pid, address: &[u8]) -> Outcome<()> {
        if address.len() < size_of::<sockaddr_nl>() || family_of(address) != Some(AF_NETLINK) {
            return Err(Errno::EINVAL.into());
        }
        self.ensure_port(process);
        Ok(())
    }

    const fn ensure_port(&mut self, process: Pid) {
        if self.port == 0 {
            self.port = process.0;
        }
    }

    pub(super) fn local_address(&self) -> Vec<u8> {
        encode_port(self.port)
    }

    pub(super) fn address_of_kernel() -> Vec<u8> {
        encode_port(0)
    }

    pub(super) fn readiness(&self) -> c_int {
        if self.replies.is_empty() { EPOLLOUT } else { EPOLLIN | EPOLLOUT }
    }

    pub(super) fn option(&self, name: OptionName) -> Result<Vec<u8>, Error> {
        let number = match name.1 {
            SO_DOMAIN => AF_NETLINK,
            SO_TYPE => self.kind,
            SO_PROTOCOL => NETLINK_ROUTE,
            SO_ERROR | SO_ACCEPTCONN => 0,
            _ => return self.options.value(name),
        };
        Ok(number.to_ne_bytes().to_vec())
    }
}

impl Kernel {
    /// Answers the first request of a datagram.
    pub(super) fn send_to_netlink(&mut self, process: Pid, id: ObjectId, bytes: &[u8]) -> Outcome {
        let hosts = self.net.hosts.clone();
        let Object::Netlink(socket) = self.object_mut(id) else {
            return Err(Errno::ENOTSOCK.into());
        };
        socket.ensure_port(process);
        let Some((header, body)) = bytes.split_at_checked(HEADER_BYTES) else {
            return Ok(bytes.len());
        };
        if socket.replies.len() >= MAX_REPLIES {
            return Err(Errno::ENOBUFS.into());
        }
        let request: Header = bytemuck::pod_read_unaligned(header);
        let reply = Header { flags: IS_PART, port: socket.port, ..request };
        let family = body.first().copied().map_or(AF_UNSPEC, c_int::from);
        if request.flags & WANTS_ALL != 0 && matches!(request.kind, RTM_GETLINK | RTM_GETADDR) {
            socket.replies.push_back(dump(&hosts, reply, family));
            socket.replies.push_back(encode(Header { kind: DONE, ..reply }, &[0; 4]));
        } else {
            let body = [&(-(Errno::EOPNOTSUPP as c_int)).to_ne_bytes(), header].concat();
            socket.replies.push_back(encode(Header { kind: ERROR, flags: 0, ..reply }, &body));
        }
        self.notify(id, EPOLLIN);
        Ok(bytes.len())
    }

    pub(super) fn receive_from_netlink(
        &mut self,
        id: ObjectId,
        room: usize,
        flags: c_int,
    ) -> Outcome<Delivery> {
        let Object::Netlink(socket) = self.object_mut(id) else {
            return Err(Errno::ENOTSOCK.into());
        };
        let delivery =
            Delivery::of_datagram(socket.replies.front().ok_or(Errno::EAGAIN)?, room, flags);
        if flags & MSG_PEEK == 0 {
            socket.replies.pop_front();
        }
        Ok(Delivery { from: Netlink::address_of_kernel(), ..delivery })
    }
}

/// Returns one message for each interface, or for each address of the family.
fn dump(hosts: &Hosts, reply: Header, family: c_int) -> Vec<u8> {
    let mut messages = Vec::new();
    if reply.kind == RTM_GETLINK {
        for interface in distinct_interfaces(hosts) {
            let body = describe_link(&interface, &Link::of(&interface, hosts));
            messages.extend(encode(Header { kind: RTM_NEWLINK, ..reply }, &body));
        }
        return messages;
    }
    for interface in hosts.interfaces() {
        let other_family = if interface.address.is_ipv4() { AF_INET6 } else { AF_INET };
        if family != other_family {
            let body = describe_address(&interface);
            messages.extend(encode(Header { kind: RTM_NEWADDR, ..reply }, &body));
        }
    }
    messages
}

/// Returns an `ifinfomsg` with its attributes.
fn describe_link(interface: &Interface, link: &Link) -> Vec<u8> {
    let changed_flags = [0; 4];
    let mut body = encode_family(AF_UNSPEC);
    body.extend(link.hardware_type.to_ne_bytes());
    body.extend(interface.index.to_ne_bytes());
    body.extend((link.flags | IFF_LOWER_UP).to_ne_bytes());
    body.extend(changed_flags);
    add_attribute(&mut body, IFLA_IFNAME, &[interface.name.as_bytes(), &[0]].concat());
    add_attribute(&mut body, IFLA_MTU, &link.mtu_bytes.to_ne_bytes());
    add_attribute(&mut body, IFLA_ADDRESS, &link.hardware_address);
    body
}

/// Returns an `ifaddrmsg` with its attributes.
fn describe_address(interface: &Interface) -> Vec<u8> {
    let family = if interface.address.is_ipv4() { AF_INET } else { AF_INET6 };
    let prefix_bits: u32 = octets(interface.mask).iter().map(|byte| byte.count_ones()).sum();
    let scope = if interface.address.is_loopback() { RT_SCOPE_HOST } else { RT_SCOPE_UNIVERSE };
    let mut body = vec![
        family.to_le_bytes()[0],
        prefix_bits.to_le_bytes()[0],
        IFA_F_PERMANENT.to_le_bytes()[0],
        scope,
    ];
    body.extend(interface.index.to_ne_bytes());
    add_attribute(&mut body, IFA_ADDRESS, &octets(interface.address));
    if interface.address.is_ipv4() {
        add_attribute(&mut body, IFA_LOCAL, &octets(interface.address));
        add_attribute(&mut body, IFA_LABEL, &[interface.name.as_bytes(), &[0]].concat());
    }
    body
}

fn add_attribute(body: &mut Vec<u8>, kind: u16, value: &[u8]) {
    let length = u16::try_from(size_of::<nlattr>() + value.len()).unwrap_or(0);
    body.extend(length.to_ne_bytes());
    body.extend(kind.to_ne_bytes());
    body.extend(value);
    body.resize(body.len().next_multiple_of(ALIGNMENT), 0);
}

fn encode(header: Header, body: &[u8]) -> Vec<u8> {
    let length = u32::try_from(HEADER_BYTES + body.len()).unwrap_or(0);
    [bytemuck::bytes_of(&Header { length, ..header }), body].concat()
}

/// Returns a `sockaddr_nl`.
fn encode_port(port: c_int) -> Vec<u8> {
    let padding = [0; 2];
    let groups = [0; 4];
    [&encode_family(AF_NETLINK)[..], &padding, &port.to_ne_bytes(), &groups].concat()
}

//! The lists of sockets in `/proc/net`. Start scripts read them through `ss`, `netstat` or `lsof`, to wait for a port.

use super::Object;
use super::sockets::octets;
use crate::kernel::Kernel;
use interregnum_net::Protocol;
use libc::{SOCK_DGRAM, c_int};
use std::fmt::Write;
use std::net::{IpAddr, SocketAddr};

/// The numbers of states of TCP. UDP uses the first two, too.
const ESTABLISHED: u8 = 1;
const CLOSED: u8 = 7;
const LISTENING: u8 = 10;
/// The flag of a Unix socket that listens.
const ACCEPTS_CONNECTIONS: u32 = 1 << 16;

/// The version of the sockets in a list.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum IpVersion {
    V4,
    V6,
}

impl Kernel {
    /// Returns the text of `/proc/net/tcp` or one of its relatives. It lacks the connections that have no descriptor.
    pub(in crate::kernel) fn list_internet_sockets(
        &self,
        protocol: Protocol,
        version: IpVersion,
    ) -> String {
        let remote = if version == IpVersion::V6 { "remote_address" } else { "rem_address" };
        let mut lines = vec![format!(
            "  sl  local_address {remote}   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n"
        )];
        // Like a file, a socket seems to belong to the process that asks.
        let user = self.present_owner().user;
        for (id, description) in self.objects.all() {
            if let Object::Internet(socket) = description.object
                && self.net.protocol(socket) == Some(protocol)
                && let Some(fields) =
                    self.describe_internet_socket(socket, version == IpVersion::V6)
            {
                let number = lines.len() - 1;
                let (_, inode) = self.type_and_inode(id);
                lines.push(format!(
                    "{number:4}: {fields} 00:00000000 00000000 {user:5}        0 {inode} 1 0000000000000000 100 0 0 10 0\n"
                ));
            }
        }
        lines.concat()
    }

    /// Returns true if a TCP socket listens on this port.
    pub(crate) fn listens_on(&self, port: u16) -> bool {
        self.objects.all().any(|(_, description)| {
            let Object::Internet(socket) = description.object else { return false };
            self.net.tcp_state(socket).is_ok_and(|state| state == LISTENING)
                && self.net.local_address(socket).is_ok_and(|address| address.port() == port)
        })
    }

    /// Returns the addresses, the state and the queues of a socket, or `None` if the list of this family lacks it.
    fn describe_internet_socket(&self, socket: c_int, is_v6: bool) -> Option<String> {
        let local = self.net.local_address(socket).ok().filter(|it| it.is_ipv6() == is_v6)?;
        let peer = self.net.peer_address(socket).ok();
        let state = match self.net.protocol(socket)? {
            Protocol::Tcp => self.net.tcp_state(socket).ok().filter(|state| *state != CLOSED)?,
            Protocol::Udp if local.port() == 0 => return None,
            Protocol::Udp if peer.is_some() => ESTABLISHED,
            Protocol::Udp => CLOSED,
        };
        let unspecified = if is_v6 { IpAddr::from([0; 16]) } else { IpAddr::from([0; 4]) };
        let remote = encode(peer.unwrap_or((unspecified, 0).into()));
        let unsent = self.net.unacknowledged_bytes(socket).unwrap_or(0);
        let unread = self.net.readable_bytes(socket).unwrap_or(0);
        Some(format!("{} {remote} {state:02X} {unsent:08X}:{unread:08X}", encode(local)))
    }

    /// Returns the text of `/proc/net/unix`.
    pub(in crate::kernel) fn list_unix_sockets(&self) -> String {
        let mut text = "Num       RefCount Protocol Flags    Type St Inode Path\n".to_owned();
        for (id, description) in self.objects.all() {
            let Object::Unix(socket) = &description.object else { continue };
            let flags = if socket.is_listening() { ACCEPTS_CONNECTIONS } else { 0 };
            let is_connected = socket.kind != SOCK_DGRAM && socket.peer_address().is_ok();
            let state = if is_connected { 3 } else { 1 };
            let (_, inode) = self.type_and_inode(id);
            _ = write!(
                text,
                "0000000000000000: 00000002 00000000 {flags:08X} {:04X} {state:02X} {inode:5}",
                socket.kind
            );
            let address = socket.local_address();
            // An abstract name begins with a zero, and a path ends with one.
            match address.get(size_of::<libc::sa_family_t>()..).unwrap_or_default() {
                [] => {}
                [0, name @ ..] => text += &format!(" @{}", String::from_utf8_lossy(name)),
                path => {
                    text += &format!(" {}", String::from_utf8_lossy(path).trim_end_matches('\0'))
                }
            }
            text.push('\n');
        }
        text
    }
}

/// Linux prints each word of an address as a number in the order of the processor.
fn encode(address: SocketAddr) -> String {
    let mut text = String::new();
    for word in octets(address.ip()).as_chunks().0 {
        _ = write!(text, "{:08X}", u32::from_ne_bytes(*word));
    }
    format!("{text}:{:04X}", address.port())
}

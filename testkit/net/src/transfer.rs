//! The calls that send and receive bytes.

use crate::socket::Role;
use crate::{Error, Network};
use libc::{EAGAIN, EINVAL, ENOTCONN, EPIPE, MSG_ERRQUEUE, MSG_OOB, MSG_PEEK, c_int};
use std::net::SocketAddr;

/// The arguments of `sendmsg`, of which `write` and its relatives use a part.
#[derive(Clone, Copy, Debug)]
pub struct Outbound<'a> {
    /// The bytes. Only those that the socket takes are read.
    pub parts: &'a [&'a [u8]],
    /// The receiver of a datagram.
    pub to: Option<SocketAddr>,
    /// Control messages, in the layout of `msg_control`.
    pub control: &'a [u8],
    /// Flags such as `MSG_NOSIGNAL`.
    pub flags: c_int,
    /// The most bytes that a stream takes in this call, even if it has room for more.
    pub max_bytes: usize,
}

impl<'a> Outbound<'a> {
    /// Returns the arguments of `writev`.
    #[must_use]
    pub const fn new(parts: &'a [&'a [u8]]) -> Self {
        Self { parts, to: None, control: &[], flags: 0, max_bytes: usize::MAX }
    }

    /// Returns the number of bytes in all parts.
    #[must_use]
    pub fn length(&self) -> usize {
        self.parts.iter().fold(0, |sum, part| sum.saturating_add(part.len()))
    }
}

/// The results of `recvmsg`, of which `read` and its relatives use a part.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Inbound {
    /// The bytes that fit into the room.
    pub bytes: Vec<u8>,
    /// The number that the call returns. With `MSG_TRUNC`, it can be larger than that of `bytes`.
    pub count: usize,
    /// True if a datagram was larger than the room.
    pub is_cut: bool,
    /// The sender of a datagram.
    pub from: Option<SocketAddr>,
    /// Control messages, each in the layout of `msg_control` and with its padding.
    pub control: Vec<Vec<u8>>,
}

impl Network {
    /// Does the work of `sendmsg`. Returns the number of bytes that the socket has taken.
    ///
    /// # Errors
    ///
    /// Fails as on Linux, but raises no `SIGPIPE`. Urgent data and an address that no node has are unsupported.
    pub fn send(&mut self, descriptor: c_int, message: &Outbound<'_>) -> Result<usize, Error> {
        refuse_urgent_data(message.flags)?;
        let id = match self.socket(descriptor)?.role {
            Role::Stream(id) => id,
            Role::Udp(_) => return self.send_datagrams(descriptor, message),
            Role::UnusedTcp | Role::Listener(_) => return Err(EPIPE.into()),
        };
        let result = self.with_connection(id, |connection, wire| connection.write(message, wire));
        Ok(result.ok_or(EPIPE)??)
    }

    /// Does the work of `recvmsg`, with room for this number of bytes. `flags` are those such as `MSG_PEEK`.
    ///
    /// # Errors
    ///
    /// Fails as on Linux. Urgent data is unsupported.
    pub fn receive(
        &mut self,
        descriptor: c_int,
        room: usize,
        flags: c_int,
    ) -> Result<Inbound, Error> {
        refuse_urgent_data(flags)?;
        if flags & MSG_ERRQUEUE != 0 {
            return Err(EAGAIN.into());
        }
        let id = match self.socket(descriptor)?.role {
            Role::Stream(id) => id,
            Role::Udp(_) => return self.read_datagram(descriptor, room, flags),
            Role::UnusedTcp | Role::Listener(_) => return Err(ENOTCONN.into()),
        };
        let peeks = flags & MSG_PEEK != 0;
        let result =
            self.with_connection(id, |connection, wire| connection.read(room, peeks, wire));
        let mut bytes = result.ok_or(ENOTCONN)??;
        let count = bytes.len();
        if flags & libc::MSG_TRUNC != 0 {
            bytes.clear();
        }
        Ok(Inbound { bytes, count, ..Inbound::default() })
    }

    /// Does the work of `FIONREAD`: returns the number of unread bytes of a stream, or the size of the next datagram.
    ///
    /// # Errors
    ///
    /// Fails as on Linux.
    pub fn readable_bytes(&self, descriptor: c_int) -> Result<usize, Error> {
        match &self.socket(descriptor)?.role {
            Role::UnusedTcp => Ok(0),
            Role::Listener(_) => Err(EINVAL.into()),
            Role::Stream(id) => Ok(self.connections[id].connection.readable_bytes()),
            Role::Udp(udp) => Ok(udp.queue.front().map_or(0, |(_, next)| next.bytes.0.len())),
        }
    }

    /// Returns the number of bytes for which a blocking read waits, as `SO_RCVLOWAT` sets it.
    #[doc(hidden)]
    #[must_use]
    pub fn low_water_bytes(&self, descriptor: c_int) -> usize {
        match self.socket(descriptor).map(|socket| &socket.role) {
            Ok(Role::Stream(id)) => self.connections[id].connection.low_water_bytes,
            _ => 1,
        }
    }

    /// Does the work of `SIOCOUTQ`: returns the number of written bytes that the other end has not acknowledged.
    ///
    /// # Errors
    ///
    /// Fails as on Linux.
    pub fn unacknowledged_bytes(&self, descriptor: c_int) -> Result<usize, Error> {
        match &self.socket(descriptor)?.role {
            Role::UnusedTcp | Role::Udp(_) => Ok(0),
            Role::Listener(_) => Err(EINVAL.into()),
            Role::Stream(id) => Ok(self.connections[id].connection.unacknowledged_bytes()),
        }
    }
}

fn refuse_urgent_data(flags: c_int) -> Result<(), Error> {
    if flags & MSG_OOB != 0 {
        return Err("uses `MSG_OOB`, which is not simulated".to_owned().into());
    }
    Ok(())
}

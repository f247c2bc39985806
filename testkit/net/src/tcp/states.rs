//! The states of TCP, as Linux reports them.

use super::{Connection, Phase};
use crate::socket::Role;
use crate::{Error, Network};
use libc::c_int;

/// The numbers are those of `tcpi_state`.
#[derive(Clone, Copy)]
enum State {
    Established = 1,
    SynSent = 2,
    SynReceived = 3,
    FinWait1 = 4,
    FinWait2 = 5,
    Closed = 7,
    CloseWait = 8,
    LastAck = 9,
    Listen = 10,
    Closing = 11,
}

impl Network {
    /// Returns the state of a socket, as the field `tcpi_state` of `TCP_INFO` has it.
    ///
    /// # Errors
    ///
    /// Returns `EBADF` if there is no such socket.
    pub fn tcp_state(&self, descriptor: c_int) -> Result<u8, Error> {
        let state = match &self.socket(descriptor)?.role {
            Role::UnusedTcp | Role::Udp(_) => State::Closed,
            Role::Listener(_) => State::Listen,
            Role::Stream(id) => self.connections[id].connection.state(),
        };
        Ok(state as u8)
    }
}

impl Connection {
    fn state(&self) -> State {
        match self.phase {
            Phase::Opening => State::SynSent,
            Phase::Accepting => State::SynReceived,
            // On Linux, another object waits in the place of the socket.
            Phase::TimeWait | Phase::Over => State::Closed,
            Phase::Open => match (self.outgoing.has_ended, self.incoming.has_ended) {
                (false, false) => State::Established,
                (false, true) => State::CloseWait,
                (true, false) if self.outgoing.is_complete() => State::FinWait2,
                (true, false) => State::FinWait1,
                (true, true) if self.has_closed_first => State::Closing,
                (true, true) => State::LastAck,
            },
        }
    }
}

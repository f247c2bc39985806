//! One end of a TCP connection, with the errors and the times of Linux. There is no congestion control.
//!
//! This file has the calls of the program, `segments` the exchange with the other end, and `timers` the repetitions.

mod buffers;
mod segments;
mod states;
mod timers;

use crate::Outbound;
use crate::network::Wire;
use crate::options::{LOW_WATER_MARK, Options};
use crate::packet::{Id, Load, Route};
use crate::socket::Claim;
use buffers::{Incoming, Outgoing};
use interregnum_core::{Activity, Link, NodeId};
use libc::*;
use segments::SendTrigger;
use timers::Timers;

/// Half of the usual maximum of `tcp_rmem`.
const MAX_LOW_WATER_BYTES: usize = 3 << 20;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Phase {
    Opening,
    Accepting,
    Open,
    /// Both streams have ended, but the connection still holds its port and answers repetitions.
    TimeWait,
    Over,
}

#[derive(Clone)]
pub(crate) struct Connection {
    id: Id,
    /// The node of the other end.
    pub(crate) node: NodeId,
    /// `None` until the other end has answered.
    pub(crate) peer: Option<Id>,
    /// The route from this end to the other.
    pub(crate) route: Route,
    pub(crate) phase: Phase,
    /// The next call reports this once.
    pub(crate) error: Option<c_int>,
    /// True if the program should look at the socket again.
    pub(crate) has_news: bool,
    /// True once the program has closed the socket.
    pub(crate) is_orphan: bool,
    /// True if this end has ended its stream before it learned of the end of the other.
    has_closed_first: bool,
    pub(crate) claim: Claim,
    send_buffer_bytes: usize,
    receive_buffer_bytes: usize,
    /// The socket counts as readable with this many bytes.
    pub(crate) low_water_bytes: usize,
    outgoing: Outgoing,
    incoming: Incoming,
    timers: Timers,
}

impl Connection {
    /// Returns a connection that must `connect` or `accept` next.
    pub(crate) fn new(id: Id, node: NodeId, route: Route, options: &Options, wire: &Wire) -> Self {
        let mut connection = Self {
            id,
            node,
            peer: None,
            route,
            phase: Phase::Opening,
            error: None,
            has_news: false,
            is_orphan: false,
            has_closed_first: false,
            claim: Claim::new(route.from.ip(), options),
            send_buffer_bytes: 0,
            receive_buffer_bytes: 0,
            low_water_bytes: 1,
            outgoing: Outgoing::default(),
            incoming: Incoming::default(),
            timers: Timers::default(),
        };
        connection.configure(options, wire);
        connection
    }

    /// Copies the options of the socket, because the connection can outlive it.
    pub(crate) fn configure(&mut self, options: &Options, wire: &Wire) {
        if self.has_ended() {
            return;
        }
        let was_full = self.phase == Phase::Open && self.room() == 0;
        self.claim = Claim::new(self.route.from.ip(), options);
        self.send_buffer_bytes = options.size((SOL_SOCKET, SO_SNDBUF));
        self.receive_buffer_bytes = options.size((SOL_SOCKET, SO_RCVBUF));
        let mark = options.size(LOW_WATER_MARK).clamp(1, MAX_LOW_WATER_BYTES);
        // With more than half of the buffer, the other end might never learn that there is room.
        self.receive_buffer_bytes = self.receive_buffer_bytes.max(2 * mark);
        let is_lowered = mark < std::mem::replace(&mut self.low_water_bytes, mark);
        self.timers.configure(options, wire.now);
        if is_lowered || (was_full && self.room() > 0) {
            self.has_news = true;
        }
    }

    pub(crate) const fn link(&self) -> Link {
        Link::tcp(self.route.from.port(), self.node, self.route.to.port())
    }

    pub(crate) fn connect(&mut self, wire: &mut Wire) {
        wire.tell(|| Activity::Connects(self.link()));
        self.restart_retry(wire.now);
        self.repeat(wire);
    }

    pub(crate) fn accept(&mut self, peer: Id, limit: u64, wire: &mut Wire) {
        self.phase = Phase::Accepting;
        self.peer = Some(peer);
        self.outgoing.limit = limit;
        self.restart_retry(wire.now);
        self.repeat(wire);
    }

    pub(crate) fn write(
        &mut self,
        message: &Outbound<'_>,
        wire: &mut Wire,
    ) -> Result<usize, c_int> {
        if self.has_ended() || self.outgoing.has_ended {
            return Err(self.error.take().unwrap_or(EPIPE));
        }
        let length = message.length();
        if self.phase != Phase::Open || (self.room() == 0 && length > 0) {
            return Err(EAGAIN);
        }
        let count = length.min(self.room()).min(message.max_bytes);
        let start = self.outgoing.written_bytes();
        if count > 0 {
            wire.tell(|| {
                let bytes =
                    message.parts.iter().flat_map(|part| *part).take(count).copied().collect();
                Activity::Writes { link: self.link(), position: start, bytes, offered: length }
            });
        }
        self.outgoing.append(message.parts, count);
        self.send_what_fits(SendTrigger::Write, wire);
        if count > 0 && !self.outgoing.unsent.is_empty() {
            // If the process crashes in this step, `Network::take_back` learns from this packet whether it got this far.
            self.send_data(Load::Buffered(start.max(self.outgoing.sent_bytes)), wire);
        }
        if count < length && self.room() > 0 {
            // A program may take a short write for a full buffer, and wait for an edge.
            self.has_news = true;
        }
        Ok(count)
    }

    /// Forgets the bytes from this position of the stream on.
    pub(crate) fn undo_writes(&mut self, position: u64, wire: &mut Wire) {
        if self.phase == Phase::Open {
            self.outgoing.truncate(position);
            self.restart_retry(wire.now);
            self.send_what_fits(SendTrigger::Other, wire);
        }
    }

    pub(crate) fn read(
        &mut self,
        room: usize,
        peeks: bool,
        wire: &mut Wire,
    ) -> Result<Vec<u8>, c_int> {
        if self.incoming.readable.is_empty() && !self.incoming.has_ended {
            if let Some(error) = self.error.take() {
                return Err(error);
            }
            if !self.has_ended() && !self.incoming.is_shut {
                return Err(EAGAIN);
            }
        }
        let position = self.incoming.read_bytes;
        let bytes = self.incoming.read(room, peeks);
        if !peeks && room > 0 {
            wire.tell(|| Activity::Reads { link: self.link(), position, bytes: bytes.clone() });
        }
        let is_worth_telling = self.unoffered_room() >= self.receive_buffer_bytes as u64 / 2;
        if is_worth_telling && self.phase == Phase::Open && !self.incoming.has_ended {
            self.send_data(Load::Nothing, wire);
        }
        Ok(bytes)
    }

    pub(crate) fn shut_down(
        &mut self,
        ends_reading: bool,
        ends_writing: bool,
        wire: &mut Wire,
    ) -> Result<(), c_int> {
        if self.has_ended() {
            return Err(ENOTCONN);
        }
        if self.phase != Phase::Open {
            self.fail(ECONNRESET);
            return Ok(());
        }
        self.incoming.is_shut |= ends_reading;
        if ends_writing {
            wire.tell(|| Activity::EndsWriting(self.link()));
            self.end_writing(wire);
        }
        self.has_news = true;
        Ok(())
    }

    /// Ends the stream after the bytes that were written. If bytes are unread or the close is abrupt, resets the connection.
    pub(crate) fn close(&mut self, is_abrupt: bool, wire: &mut Wire) {
        let unread = std::mem::take(&mut self.incoming.readable).len();
        wire.tell(|| Activity::Closes { link: self.link(), unread });
        self.is_orphan = true;
        self.incoming.is_shut = true;
        self.timers.quiet_since = wire.now;
        if self.has_ended() {
            return;
        }
        if is_abrupt || unread > 0 || self.phase != Phase::Open {
            self.send_reset(wire);
            self.phase = Phase::Over;
        } else {
            self.end_writing(wire);
        }
    }

    fn end_writing(&mut self, wire: &mut Wire) {
        if !self.outgoing.has_ended {
            self.outgoing.has_ended = true;
            self.has_closed_first = !self.incoming.has_ended;
        }
        self.send_what_fits(SendTrigger::Other, wire);
    }

    /// Ends the connection without a word to the other end.
    pub(crate) const fn fail(&mut self, error: c_int) {
        self.phase = Phase::Over;
        self.error = Some(error);
        self.has_news = true;
    }

    /// Returns true if the program can neither send nor receive new bytes any more.
    pub(crate) const fn has_ended(&self) -> bool {
        matches!(self.phase, Phase::TimeWait | Phase::Over)
    }

    pub(crate) fn readable_bytes(&self) -> usize {
        self.incoming.readable.len()
    }

    pub(crate) fn unacknowledged_bytes(&self) -> usize {
        self.outgoing.held_bytes()
    }

    /// Returns the number of bytes that a write can take.
    fn room(&self) -> usize {
        self.send_buffer_bytes.saturating_sub(self.outgoing.held_bytes())
    }

    /// Returns the flags for `epoll_wait`.
    pub(crate) fn readiness(&self) -> c_int {
        let is_read_shut = self.has_ended() || self.incoming.has_ended || self.incoming.is_shut;
        let is_write_shut = self.has_ended() || self.outgoing.has_ended;
        let mut flags = 0;
        if self.incoming.readable.len() >= self.low_water_bytes {
            flags |= EPOLLIN;
        }
        if is_read_shut {
            flags |= EPOLLIN | EPOLLRDHUP;
        }
        if is_write_shut || (self.phase == Phase::Open && self.room() > 0) {
            flags |= EPOLLOUT;
        }
        if is_read_shut && is_write_shut {
            flags |= EPOLLHUP;
        }
        if self.error.is_some() {
            flags |= EPOLLERR;
        }
        flags
    }
}

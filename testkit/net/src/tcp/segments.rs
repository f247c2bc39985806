//! The segments that a connection sends and receives.

use super::timers::{ACK_DELAY, DATA_WAIT};
use super::{Connection, Phase};
use crate::network::Wire;
use crate::packet::{Cause, Chunk, Content, Load, Packet, Segment};
use libc::{ECONNREFUSED, ECONNRESET, EPIPE};

/// What makes a socket send.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum SendTrigger {
    Other,
    Write,
}

impl Connection {
    /// Returns false if the segment belongs to another connection.
    pub(crate) fn receive(&mut self, segment: &Segment, wire: &mut Wire) -> bool {
        if self.phase == Phase::Over {
            return false;
        }
        if self.phase == Phase::TimeWait {
            // The other end repeats the end of its stream if the last acknowledgement was lost.
            if matches!(segment, Segment::Data { load: Load::Chunk(_), .. }) {
                self.send_data(Load::Nothing, wire);
            }
            return true;
        }
        match *segment {
            Segment::Open { .. } if self.phase == Phase::Accepting => self.repeat(wire),
            Segment::Open { .. } => {}
            Segment::Accept { from, limit, .. } if self.peer.is_none_or(|peer| peer == from) => {
                self.peer = Some(from);
                self.hear(wire);
                self.take_acknowledgement(0, limit, wire);
                self.send_data(Load::Nothing, wire);
            }
            Segment::Data { from, received, limit, ref load, .. } if self.peer == Some(from) => {
                self.hear(wire);
                self.take_acknowledgement(received, limit, wire);
                self.take_load(load, wire);
            }
            Segment::Reset { from: None, .. } if self.peer.is_none() => self.fail(ECONNREFUSED),
            Segment::Reset { from, after, .. } if self.peer == from => {
                self.timers.reset.get_or_insert((after, wire.now.after(DATA_WAIT)));
            }
            _ => return false,
        }
        if self.phase == Phase::Over {
            return true;
        }
        if self.incoming.has_ended && self.outgoing.is_complete() {
            self.phase = if self.has_closed_first { Phase::TimeWait } else { Phase::Over };
            self.outgoing.unsent.shrink_to_fit();
            self.has_news = true;
        } else if self.timers.reset.is_some_and(|(after, _)| after <= self.incoming.received) {
            self.take_reset();
        }
        true
    }

    fn hear(&mut self, wire: &Wire) {
        self.note_answer(wire.now);
        if self.phase != Phase::Open {
            self.phase = Phase::Open;
            self.timers.retry = None;
            self.has_news = true;
        }
    }

    fn take_acknowledgement(&mut self, received: u64, limit: u64, wire: &mut Wire) {
        let was_full = self.room() == 0;
        self.outgoing.limit = self.outgoing.limit.max(limit);
        if self.outgoing.acknowledge(received) {
            self.timers.quiet_since = wire.now;
            if std::mem::take(&mut self.outgoing.has_repeated) {
                for index in 0..self.outgoing.unacknowledged.len() {
                    self.send_chunk(index, Cause::Repetition, wire);
                }
            }
            self.restart_retry(wire.now);
        }
        self.send_what_fits(SendTrigger::Other, wire);
        if was_full && self.room() > 0 {
            self.has_news = true;
        }
    }

    fn take_load(&mut self, load: &Load, wire: &mut Wire) {
        match load {
            Load::Nothing | Load::Buffered(_) => {}
            Load::Chunk(chunk) if chunk.number >= self.incoming.received => {
                self.take_chunk(chunk, wire);
            }
            Load::Chunk(_) | Load::Probe => self.send_data(Load::Nothing, wire),
        }
    }

    fn take_chunk(&mut self, chunk: &Chunk, wire: &mut Wire) {
        if self.incoming.is_shut && self.outgoing.has_ended && !chunk.bytes.0.is_empty() {
            self.send_reset(wire);
            return self.fail(ECONNRESET);
        }
        self.incoming.insert(chunk.number, &chunk.bytes);
        if self.incoming.received > chunk.number {
            self.has_news = true;
        }
        if chunk.is_urgent || chunk.cause == Cause::Repetition || self.incoming.has_ended {
            self.send_data(Load::Nothing, wire);
        } else {
            self.timers.ack_at.get_or_insert(wire.now.after(ACK_DELAY));
        }
    }

    pub(crate) fn take_reset(&mut self) {
        let is_half_closed = self.incoming.has_ended && !self.outgoing.has_ended;
        self.fail(if is_half_closed { EPIPE } else { ECONNRESET });
    }

    /// Sends the bytes for which the other end has room, and after the last of them the end of the stream.
    pub(super) fn send_what_fits(&mut self, trigger: SendTrigger, wire: &mut Wire) {
        let had_chunks = !self.outgoing.unacknowledged.is_empty();
        let mut position = self.outgoing.sent_bytes;
        while self.outgoing.make_chunk() {
            let cause =
                if trigger == SendTrigger::Write { Cause::Write(position) } else { Cause::Turn };
            self.send_chunk(self.outgoing.unacknowledged.len() - 1, cause, wire);
            position = self.outgoing.sent_bytes;
        }
        let has_first_chunk = !had_chunks && !self.outgoing.unacknowledged.is_empty();
        if has_first_chunk || self.timers.retry.is_none() {
            self.restart_retry(wire.now);
        }
    }

    /// Sends the oldest thing that has no answer. If there is none, asks for room, because the news of it may have been lost.
    pub(super) fn repeat(&mut self, wire: &mut Wire) {
        let from = self.id;
        let Some(to) = self.peer else {
            let limit = self.offer_room();
            return self.send(Segment::Open { from, limit }, wire);
        };
        if self.phase == Phase::Accepting {
            let limit = self.offer_room();
            self.send(Segment::Accept { from, to, limit }, wire);
        } else if self.outgoing.unacknowledged.is_empty() {
            self.send_data(Load::Probe, wire);
        } else {
            self.outgoing.has_repeated = true;
            self.send_chunk(0, Cause::Repetition, wire);
        }
    }

    fn send_chunk(&mut self, index: usize, cause: Cause, wire: &mut Wire) {
        let chunk = Chunk {
            number: self.outgoing.acknowledged + index as u64,
            bytes: self.outgoing.unacknowledged[index].clone(),
            cause,
            is_urgent: self.room() <= self.send_buffer_bytes / 2,
        };
        self.send_data(Load::Chunk(chunk), wire);
    }

    pub(super) fn send_data(&mut self, load: Load, wire: &mut Wire) {
        let Some(to) = self.peer else { return };
        let received = self.incoming.received;
        let limit = self.offer_room();
        self.timers.ack_at = None;
        self.send(Segment::Data { from: self.id, to, received, limit, load }, wire);
    }

    /// Tells the other end that the connection is gone. The bytes that have not been sent yet are lost.
    pub(super) fn send_reset(&self, wire: &mut Wire) {
        let Some(to) = self.peer else { return };
        let after = self.outgoing.sent_chunks();
        self.send(Segment::Reset { from: Some(self.id), to, after }, wire);
    }

    fn send(&self, segment: Segment, wire: &mut Wire) {
        let packet = Packet { route: self.route, content: Content::Tcp(segment) };
        wire.outbox.push((self.node, packet));
    }

    /// Returns the limit for the other end. Room that has been offered is never taken back, even if the buffer shrinks.
    fn offer_room(&mut self) -> u64 {
        self.incoming.limit += self.unoffered_room();
        self.incoming.limit
    }

    pub(super) fn unoffered_room(&self) -> u64 {
        let possible = self.incoming.read_bytes + self.receive_buffer_bytes as u64;
        possible.saturating_sub(self.incoming.limit)
    }
}

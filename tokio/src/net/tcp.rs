//! One end of a TCP connection, with the errors and the times of Linux. There is no congestion control.

use super::earlier;
use super::packet::{Bytes, Content, Id, Load, Ports, Segment};
use interregnum_core::{LocalTime, NodeId, Span};
use libc::{EAGAIN, ECONNREFUSED, ECONNRESET, EPIPE, ETIMEDOUT, c_int};
use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;

/// The bytes that can be written before the other end reads: the buffers of both computers.
const WINDOW: u64 = 256 << 10;
const MAX_CHUNK: usize = 64 << 10;
const ACK_DELAY: Span = Span::millis(40);
/// The first wait for an answer, and the number of repetitions. Each wait is twice as long as the one before.
const DATA_RETRIES: (Span, u32) = (Span::millis(200), 15);
const OPEN_RETRIES: (Span, u32) = (Span::secs(1), 6);
const MAX_WAIT: Span = Span::secs(120);
/// The time for which a closed socket waits for the end of the other stream.
const ORPHAN_TIME: Span = Span::secs(60);

/// The time, and the packets that are to be sent.
#[derive(Default)]
pub(crate) struct Wire {
    pub(crate) now: LocalTime,
    /// What no packet explains, for the steps of a failure.
    pub(crate) notes: Vec<String>,
    pub(crate) outbox: Vec<(NodeId, Content)>,
}

#[derive(Clone, Copy, Default)]
pub(super) struct Timeouts {
    pub(super) keepalive: Option<Keepalive>,
    /// `TCP_USER_TIMEOUT`
    pub(super) unanswered: Option<Span>,
}

#[derive(Clone, Copy)]
pub(super) struct Keepalive {
    pub(super) idle: Span,
    pub(super) interval: Span,
    pub(super) count: u32,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    Opening,
    Accepting,
    Open,
    Over,
}

pub(super) struct Connection {
    id: Id,
    pub(super) node: NodeId,
    /// `None` until the other end has answered.
    pub(super) peer: Option<Id>,
    pub(super) local: SocketAddr,
    pub(super) remote: SocketAddr,
    pub(super) phase: Phase,
    pub(super) timeouts: Timeouts,
    /// The next call reports this once.
    pub(super) error: Option<c_int>,
    /// True if the program should look at the socket again.
    pub(super) has_news: bool,
    /// True once the program has closed the socket.
    pub(super) is_orphan: bool,
    outgoing: Outgoing,
    incoming: Incoming,
    /// The time of the last packet from the other end, or of a later repetition or probe.
    quiet_since: LocalTime,
    /// The number of repetitions and probes since that packet.
    retry_count: u32,
    /// The beginning of the wait for an answer, and the time of the next repetition.
    waiting: Option<(LocalTime, LocalTime)>,
    ack_at: Option<LocalTime>,
    /// The number of chunks that a reset waits for, and the end of that wait.
    reset: Option<(u64, LocalTime)>,
}

#[derive(Default)]
struct Outgoing {
    acknowledged: u64,
    unacknowledged: VecDeque<Bytes>,
    written: u64,
    consumed: u64,
    has_ended: bool,
    has_repeated: bool,
}

#[derive(Default)]
struct Incoming {
    received: u64,
    early: BTreeMap<u64, Bytes>,
    readable: VecDeque<u8>,
    consumed: u64,
    reported: u64,
    has_ended: bool,
}

impl Connection {
    /// Begins to connect, or with a `peer` to accept.
    pub(super) fn new(
        id: Id,
        node: NodeId,
        peer: Option<Id>,
        [local, remote]: [SocketAddr; 2],
        wire: &mut Wire,
    ) -> Self {
        let mut new = Self {
            id,
            node,
            peer,
            local,
            remote,
            phase: if peer.is_some() { Phase::Accepting } else { Phase::Opening },
            timeouts: Timeouts::default(),
            error: None,
            has_news: false,
            is_orphan: false,
            outgoing: Outgoing::default(),
            incoming: Incoming::default(),
            quiet_since: wire.now,
            retry_count: 0,
            waiting: Some((wire.now, wire.now.after(OPEN_RETRIES.0))),
            ack_at: None,
            reset: None,
        };
        new.repeat(wire);
        new
    }

    pub(super) const fn ports(&self) -> Ports {
        Ports { from: self.local.port(), to: self.remote.port() }
    }

    fn send(&self, segment: Segment, wire: &mut Wire) {
        wire.outbox.push((self.node, Content::Tcp(self.ports(), segment)));
    }

    fn send_data(&mut self, load: Load, wire: &mut Wire) {
        let (Some(to), Incoming { received, consumed, .. }) = (self.peer, &self.incoming) else {
            return;
        };
        self.send(
            Segment::Data { from: self.id, to, received: *received, consumed: *consumed, load },
            wire,
        );
        (self.ack_at, self.incoming.reported) = (None, self.incoming.consumed);
    }

    fn send_chunk(&mut self, index: usize, is_repeated: bool, wire: &mut Wire) {
        let (number, bytes) = (
            self.outgoing.acknowledged + index as u64,
            self.outgoing.unacknowledged[index].clone(),
        );
        self.send_data(Load::Chunk { number, bytes, is_repeated }, wire);
    }

    fn push(&mut self, bytes: Bytes, wire: &mut Wire) {
        self.outgoing.written += bytes.0.len() as u64;
        self.outgoing.unacknowledged.push_back(bytes);
        self.send_chunk(self.outgoing.unacknowledged.len() - 1, false, wire);
        self.waiting.get_or_insert((wire.now, wire.now.after(DATA_RETRIES.0)));
    }

    /// Sends the oldest thing that has no answer.
    fn repeat(&mut self, wire: &mut Wire) {
        match (self.phase, self.peer) {
            (_, None) => self.send(Segment::Open { from: self.id, ip: self.remote.ip() }, wire),
            (Phase::Accepting, Some(to)) => self.send(Segment::Accept { from: self.id, to }, wire),
            _ if self.outgoing.unacknowledged.is_empty() => self.send_data(Load::Probe, wire),
            _ => {
                self.outgoing.has_repeated = true;
                self.send_chunk(0, true, wire);
            }
        }
    }

    fn room(&self) -> usize {
        usize::try_from(WINDOW + self.outgoing.consumed - self.outgoing.written).unwrap_or(0)
    }

    pub(super) fn write(&mut self, bytes: &[u8], wire: &mut Wire) -> Result<usize, c_int> {
        if self.phase == Phase::Over || self.outgoing.has_ended {
            return Err(self.error.take().unwrap_or(EPIPE));
        }
        if self.phase != Phase::Open || self.room() == 0 {
            return Err(EAGAIN);
        }
        let count = bytes.len().min(self.room());
        bytes[..count].chunks(MAX_CHUNK).for_each(|chunk| self.push(Bytes(chunk.into()), wire));
        Ok(count)
    }

    pub(super) fn read(
        &mut self,
        room: usize,
        peeks: bool,
        wire: &mut Wire,
    ) -> Result<Vec<u8>, c_int> {
        let incoming = &mut self.incoming;
        if incoming.readable.is_empty() && !incoming.has_ended {
            let error = if self.phase == Phase::Over { self.error.take() } else { Some(EAGAIN) };
            return error.map_or(Ok(Vec::new()), Err);
        }
        let (count, (front, back)) =
            (room.min(incoming.readable.len()), incoming.readable.as_slices());
        let bytes =
            [&front[..count.min(front.len())], &back[..count.saturating_sub(front.len())]].concat();
        if !peeks {
            incoming.readable.drain(..count);
            incoming.consumed += count as u64;
        }
        if incoming.consumed - incoming.reported >= WINDOW / 4 && self.phase == Phase::Open {
            self.send_data(Load::Nothing, wire);
        }
        Ok(bytes)
    }

    pub(super) fn end_writing(&mut self, wire: &mut Wire) {
        if self.phase == Phase::Open && !std::mem::replace(&mut self.outgoing.has_ended, true) {
            self.push(Bytes::default(), wire);
            self.has_news = true;
        }
    }

    pub(super) fn close(&mut self, is_abrupt: bool, wire: &mut Wire) {
        (self.is_orphan, self.quiet_since) = (true, wire.now);
        if is_abrupt || self.phase != Phase::Open || !self.incoming.readable.is_empty() {
            self.abort(wire);
        }
        self.end_writing(wire);
    }

    fn abort(&mut self, wire: &mut Wire) {
        if let Some(to) = self.peer.filter(|_| self.phase != Phase::Over) {
            let after = self.outgoing.acknowledged + self.outgoing.unacknowledged.len() as u64;
            self.send(Segment::Reset { from: Some(self.id), to, after }, wire);
        }
        self.phase = Phase::Over;
    }

    pub(super) fn fail(&mut self, error: c_int) {
        let error = if error == ECONNRESET && self.incoming.has_ended { EPIPE } else { error };
        (self.phase, self.error, self.has_news) = (Phase::Over, Some(error), true);
    }

    /// Returns false if the segment belongs to another connection.
    pub(super) fn receive(&mut self, segment: &Segment, wire: &mut Wire) -> bool {
        match *segment {
            _ if self.phase == Phase::Over => return false,
            Segment::Open { .. } if self.phase == Phase::Accepting => self.repeat(wire),
            Segment::Open { .. } => {}
            Segment::Accept { from, .. } if self.peer.is_none_or(|peer| peer == from) => {
                self.peer = Some(from);
                self.hear(wire);
                self.send_data(Load::Nothing, wire);
            }
            Segment::Data { from, received, consumed, ref load, .. } if self.peer == Some(from) => {
                self.hear(wire);
                self.take_acknowledgement(received, consumed, wire);
                self.take_load(load, wire);
            }
            Segment::Reset { from: None, .. } if self.peer.is_none() => self.fail(ECONNREFUSED),
            Segment::Reset { from, after, .. } if self.peer == from => {
                self.reset.get_or_insert((after, wire.now.after(DATA_RETRIES.0)));
            }
            _ => return false,
        }
        if self.incoming.has_ended
            && self.outgoing.has_ended
            && self.outgoing.unacknowledged.is_empty()
        {
            self.phase = Phase::Over;
        } else if self.reset.is_some_and(|(after, _)| after <= self.incoming.received) {
            self.fail(ECONNRESET);
        }
        true
    }

    fn hear(&mut self, wire: &Wire) {
        (self.quiet_since, self.retry_count) = (wire.now, 0);
        if self.phase != Phase::Open {
            (self.phase, self.waiting, self.has_news) = (Phase::Open, None, true);
        }
    }

    fn take_acknowledgement(&mut self, received: u64, consumed: u64, wire: &mut Wire) {
        self.has_news |= self.room() == 0 && consumed > self.outgoing.consumed;
        let outgoing = &mut self.outgoing;
        outgoing.consumed = outgoing.consumed.max(consumed);
        let count = received.saturating_sub(outgoing.acknowledged);
        outgoing.acknowledged += count;
        outgoing.unacknowledged.drain(..usize::try_from(count).unwrap_or(0));
        let left = outgoing.unacknowledged.len();
        if count == 0 && left > 0 {
            return;
        }
        if std::mem::take(&mut outgoing.has_repeated) {
            (0..left).for_each(|index| self.send_chunk(index, true, wire));
        }
        // The news of room may get lost, so a full window is probed.
        self.waiting =
            (left > 0 || self.room() == 0).then(|| (wire.now, wire.now.after(DATA_RETRIES.0)));
    }

    fn take_load(&mut self, load: &Load, wire: &mut Wire) {
        let incoming = &mut self.incoming;
        match load {
            Load::Nothing => {}
            Load::Chunk { number, bytes, is_repeated } if *number >= incoming.received => {
                if self.is_orphan && !bytes.0.is_empty() {
                    return self.abort(wire);
                }
                let mut next = Some(bytes.clone());
                if *number > incoming.received {
                    incoming.early.extend(next.take().map(|bytes| (*number, bytes)));
                }
                while let Some(Bytes(bytes)) = next {
                    incoming.received += 1;
                    incoming.readable.extend(&*bytes);
                    (incoming.has_ended, self.has_news) = (bytes.is_empty(), true);
                    next = incoming.early.remove(&incoming.received);
                }
                if incoming.received > number + 1 {
                    let (count, end) = (
                        incoming.readable.len(),
                        if incoming.has_ended { " and the end" } else { "" },
                    );
                    wire.notes.push(format!("that fills a gap, so it can read {count} bytes{end}"));
                }
                self.ack_at.get_or_insert(wire.now.after(ACK_DELAY));
                if *is_repeated || incoming.has_ended {
                    self.send_data(Load::Nothing, wire);
                }
            }
            Load::Chunk { .. } | Load::Probe => self.send_data(Load::Nothing, wire),
        }
    }

    /// Returns the time of the next repetition or probe, and the number of them after which the connection fails.
    fn next_retry(&self) -> Option<(LocalTime, u32)> {
        if let Some((since, at)) = self.waiting {
            let limit =
                self.timeouts.unanswered.map(|time| since.after(time)).filter(|end| *end <= at);
            return Some(limit.map_or((at, self.retries().1), |end| (end, 0)));
        }
        if self.is_orphan {
            return Some((self.quiet_since.after(ORPHAN_TIME), 0));
        }
        let Keepalive { idle, interval, count } = self.timeouts.keepalive?;
        Some((self.quiet_since.after(if self.retry_count == 0 { idle } else { interval }), count))
    }

    fn retries(&self) -> (Span, u32) {
        if self.phase == Phase::Open { DATA_RETRIES } else { OPEN_RETRIES }
    }

    pub(super) fn next_timer(&self) -> Option<LocalTime> {
        let (reset, retry) = (self.reset.map(|it| it.1), self.next_retry().map(|it| it.0));
        earlier(self.ack_at, earlier(reset, retry)).filter(|_| self.phase != Phase::Over)
    }

    pub(super) fn on_timer(&mut self, wire: &mut Wire) {
        match self.next_retry().filter(|(at, _)| *at <= wire.now) {
            _ if self.phase == Phase::Over => {}
            _ if self.reset.is_some_and(|(_, at)| at <= wire.now) => self.fail(ECONNRESET),
            Some((_, limit)) if self.retry_count >= limit => self.fail(ETIMEDOUT),
            Some(_) => {
                (self.quiet_since, self.retry_count) = (wire.now, self.retry_count + 1);
                let wait = self.retries().0.times(1 << self.retry_count.min(16)).min(MAX_WAIT);
                self.waiting = self.waiting.map(|(since, _)| (since, wire.now.after(wait)));
                self.repeat(wire);
            }
            None if self.ack_at.is_some_and(|at| at <= wire.now) => {
                self.send_data(Load::Nothing, wire)
            }
            None => {}
        }
    }

    /// Returns the flags for `epoll_wait`.
    pub(super) fn readiness(&self) -> c_int {
        use libc::{EPOLLERR, EPOLLHUP, EPOLLIN, EPOLLOUT, EPOLLRDHUP};
        let when = |is_true, flags| if is_true { flags } else { 0 };
        let can_write = self.room() > 0 || self.outgoing.has_ended;
        when(!self.incoming.readable.is_empty(), EPOLLIN)
            | when(self.incoming.has_ended, EPOLLIN | EPOLLRDHUP)
            | when(self.phase == Phase::Open && can_write, EPOLLOUT)
            | when(self.phase == Phase::Over, EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLHUP)
            | when(self.error.is_some(), EPOLLERR)
    }
}

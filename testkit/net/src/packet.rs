//! The packets between nodes. They print as a program would see them, and those that it cannot see print as nothing.

use interregnum_core::{Fingerprint, FingerprintHasher, HexDump, Life, ShortBytes, StableHash};
use interregnum_sim::cluster::{QueueLoss, WireSize};
use std::fmt::{self, Debug};
use std::net::SocketAddr;
use std::sync::Arc;

/// The largest packet between two nodes.
pub(crate) const MTU_BYTES: usize = 1_500;

/// Nodes reach each other only by IPv4.
pub(crate) const IP_HEADER_BYTES: usize = 20;

/// A segment of TCP, a datagram of UDP, or the answer that no socket took a datagram.
#[derive(Clone, StableHash)]
pub struct Packet {
    pub(crate) route: Route,
    pub(crate) content: Content,
}

/// The sender and the receiver. An address of IPv4 is never mapped to IPv6 here.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Route {
    pub(crate) from: SocketAddr,
    pub(crate) to: SocketAddr,
}

#[derive(Clone, StableHash)]
pub(crate) enum Content {
    Tcp(Segment),
    Udp(Datagram),
    /// No socket took a datagram.
    Unreachable,
}

#[derive(Clone, StableHash)]
pub(crate) struct Datagram {
    pub(crate) bytes: Bytes,
    /// The type of service, or in IPv6 the traffic class.
    pub(crate) class: u8,
}

/// Names a request or an end of a connection. A node never uses one twice, so old packets match nothing new.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, StableHash)]
pub struct Id(pub Life, pub u32);

/// In each segment, `limit` is the number of bytes that the other end may have sent in all.
#[derive(Clone, StableHash)]
pub(crate) enum Segment {
    Open {
        from: Id,
        limit: u64,
    },
    Accept {
        from: Id,
        to: Id,
        limit: u64,
    },
    Data {
        from: Id,
        to: Id,
        /// The number of chunks that have arrived.
        received: u64,
        limit: u64,
        load: Load,
    },
    Reset {
        /// `None` if `Open` is refused.
        from: Option<Id>,
        to: Id,
        /// The reset takes effect after this number of chunks, which it may have overtaken.
        after: u64,
    },
}

#[derive(Clone, StableHash)]
pub(crate) enum Load {
    Nothing,
    /// Asks for an answer: to keep the connection alive, or to learn of room.
    Probe,
    /// Marks the moment of a write whose bytes wait in the buffer, from this position of the stream on. The receiver ignores it.
    Buffered(u64),
    Chunk(Chunk),
}

#[derive(Clone, StableHash)]
pub(crate) struct Chunk {
    pub(crate) number: u64,
    /// An empty chunk is the end of the stream.
    pub(crate) bytes: Bytes,
    pub(crate) cause: Cause,
    /// True if the sender's buffer is filling up, so that the acknowledgement must not be delayed.
    pub(crate) is_urgent: bool,
}

/// The reason why a chunk is sent now.
#[derive(Clone, Copy, PartialEq, Eq, StableHash)]
pub(crate) enum Cause {
    /// The program has just written it, at this position of the stream.
    Write(u64),
    /// It has waited for room, or it is the end of the stream.
    Turn,
    Repetition,
}

#[derive(Clone, Default)]
pub(crate) struct Bytes(pub(crate) Arc<[u8]>);

impl Route {
    pub(crate) const fn reversed(self) -> Self {
        Self { from: self.to, to: self.from }
    }
}

impl Packet {
    /// Returns true if it has bytes that the program has just written.
    #[doc(hidden)]
    #[must_use]
    pub const fn has_new_data(&self) -> bool {
        match &self.content {
            Content::Tcp(Segment::Data { load: Load::Chunk(chunk), .. }) => {
                matches!(chunk.cause, Cause::Write(_))
            }
            Content::Tcp(Segment::Data { load: Load::Buffered(_), .. }) | Content::Udp(_) => true,
            Content::Tcp(_) | Content::Unreachable => false,
        }
    }

    /// Returns the bytes that Linux would send for it, with the headers of each fragment or segment.
    pub(crate) fn wire_size(&self) -> WireSize {
        let (length, loss) = match &self.content {
            Content::Tcp(Segment::Data { load: Load::Buffered(_), .. }) => {
                return WireSize { bytes: 0, loss: QueueLoss::Never };
            }
            Content::Tcp(Segment::Data { load: Load::Chunk(chunk), .. }) => {
                // Linux repeats no segment that is still in a queue of its own computer.
                let id =
                    Fingerprint::of(&(self.route.from.port(), self.route.to.port(), chunk.number));
                let loss = match chunk.cause {
                    Cause::Repetition => QueueLoss::IfWaiting(id),
                    _ => QueueLoss::Original(id),
                };
                (chunk.bytes.0.len(), loss)
            }
            Content::Tcp(_) | Content::Unreachable => (0, QueueLoss::Never),
            Content::Udp(datagram) => (datagram.bytes.0.len(), QueueLoss::IfFull),
        };
        let transport_bytes = if matches!(self.content, Content::Tcp(_)) { 32 } else { 8 };
        let header_bytes = IP_HEADER_BYTES + transport_bytes;
        let count = length.div_ceil(MTU_BYTES - header_bytes).max(1);
        WireSize { bytes: (length + count * header_bytes) as u64, loss }
    }

    /// Returns the answer of a computer that has no socket for this packet.
    #[must_use]
    pub(crate) fn refusal(&self) -> Option<Self> {
        let content = match self.content {
            Content::Tcp(Segment::Open { from, .. }) => {
                Content::Tcp(Segment::Reset { from: None, to: from, after: 0 })
            }
            Content::Tcp(Segment::Accept { from, to, .. } | Segment::Data { from, to, .. }) => {
                Content::Tcp(Segment::Reset { from: Some(to), to: from, after: 0 })
            }
            Content::Udp(_) => Content::Unreachable,
            Content::Tcp(Segment::Reset { .. }) | Content::Unreachable => return None,
        };
        Some(Self { route: self.route.reversed(), content })
    }
}

impl StableHash for Route {
    fn fold(&self, into: &mut FingerprintHasher) {
        (self.from.port(), self.to.port()).fold(into);
    }
}

impl StableHash for Bytes {
    fn fold(&self, into: &mut FingerprintHasher) {
        into.add_bytes(&self.0);
    }
}

impl Debug for Bytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let short = ShortBytes(&self.0);
        if f.alternate() && short.is_cut() {
            write!(f, "{}", HexDump(&self.0))
        } else {
            write!(f, "{short}")
        }
    }
}

/// Shows the ports, so that both directions of a connection have the same name.
impl Debug for Route {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let from = self.from.port();
        let to = self.to.port();
        write!(f, "{}↔{}", from.max(to), from.min(to))
    }
}

impl Debug for Chunk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.bytes.0.is_empty() {
            f.write_str("Closed")?;
        } else {
            self.bytes.fmt(f)?;
        }
        if self.cause == Cause::Repetition {
            f.write_str(" resent by TCP")?;
        }
        Ok(())
    }
}

impl Debug for Packet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let route = self.route;
        match &self.content {
            Content::Tcp(Segment::Open { .. }) => write!(f, "Connect on {route:?}"),
            Content::Tcp(Segment::Accept { .. }) => write!(f, "Connected on {route:?}"),
            Content::Tcp(Segment::Reset { from: None, .. }) | Content::Unreachable => {
                write!(f, "Refused on {route:?}")
            }
            Content::Tcp(Segment::Reset { .. }) => write!(f, "Reset on {route:?}"),
            Content::Tcp(Segment::Data { load: Load::Chunk(chunk), .. }) => {
                chunk.fmt(f)?;
                write!(f, " on {route:?}")
            }
            Content::Tcp(Segment::Data { .. }) => Ok(()),
            Content::Udp(datagram) => {
                datagram.bytes.fmt(f)?;
                write!(f, " on UDP {route:?}")
            }
        }
    }
}

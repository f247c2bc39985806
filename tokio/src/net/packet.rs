//! The messages between nodes. They print as a program would see them, and those that it cannot see print as nothing.

use interregnum_core::mixed::Erased;
use interregnum_core::store::StoreMessage;
use interregnum_core::{Contains, Fingerprint, FingerprintHasher, Life, StableHash};
use std::fmt::{self, Debug};
use std::net::IpAddr;
use std::sync::Arc;

/// The most characters that are shown of bytes.
const MAX_SHOWN: usize = 120;

/// A message between tokio programs.
#[derive(Clone, StableHash)]
pub struct Packet(pub(crate) Content);

#[derive(Clone, StableHash)]
pub(crate) enum Content {
    Tcp(Ports, Segment),
    Udp {
        ports: Ports,
        #[stable_hash(skip)]
        to: IpAddr,
        bytes: Bytes,
    },
    /// No socket took a datagram.
    Unreachable(Ports),
    /// The process has ended in this life, and its computer resets all of its connections.
    Exited(Life),
    /// A value for the mailbox with this name. With an id, the sender waits for a response.
    Request(&'static str, Option<Id>, Erased),
    Response(Id, Erased),
    Store(Box<StoreMessage>),
}

#[derive(Clone, Copy, StableHash)]
pub(crate) struct Ports {
    pub(crate) from: u16,
    pub(crate) to: u16,
}

impl Ports {
    pub(crate) const fn reversed(self) -> Self {
        Self { from: self.to, to: self.from }
    }
}

/// Names a request or an end of a connection. A node never uses one twice, so old packets match nothing new.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, StableHash)]
pub(crate) struct Id(pub(crate) Life, pub(crate) u32);

#[derive(Clone, StableHash)]
pub(crate) enum Segment {
    Open {
        from: Id,
        #[stable_hash(skip)]
        ip: IpAddr,
    },
    Accept {
        from: Id,
        to: Id,
    },
    /// Tells the number of chunks that have arrived, and of bytes that the program has read.
    Data {
        from: Id,
        to: Id,
        received: u64,
        consumed: u64,
        load: Load,
    },
    /// Takes effect after this number of chunks, which it may have overtaken. `from` is `None` if `Open` is refused.
    Reset {
        from: Option<Id>,
        to: Id,
        after: u64,
    },
}

#[derive(Clone, StableHash)]
pub(crate) enum Load {
    Nothing,
    /// Asks for an answer: to keep the connection alive, or to learn of room.
    Probe,
    /// The bytes of one write. None are the end of the stream.
    Chunk {
        number: u64,
        bytes: Bytes,
        is_repeated: bool,
    },
}

#[derive(Clone, Default)]
pub(crate) struct Bytes(pub(crate) Arc<[u8]>);

impl Content {
    /// Returns the answer of a computer that has no socket for this packet.
    pub(crate) fn refusal(&self) -> Option<Self> {
        let reset = |from, to| Segment::Reset { from, to, after: 0 };
        match *self {
            Self::Tcp(ports, Segment::Open { from, .. }) => {
                Some(Self::Tcp(ports.reversed(), reset(None, from)))
            }
            Self::Tcp(ports, Segment::Accept { from, to } | Segment::Data { from, to, .. }) => {
                Some(Self::Tcp(ports.reversed(), reset(Some(to), from)))
            }
            Self::Udp { ports, .. } => Some(Self::Unreachable(ports.reversed())),
            _ => None,
        }
    }
}

impl Contains<StoreMessage> for Packet {
    fn lower(message: StoreMessage) -> Self {
        Self(Content::Store(Box::new(message)))
    }

    fn into_lower(self) -> Result<StoreMessage, Self> {
        if let Content::Store(message) = self.0 { Ok(*message) } else { Err(self) }
    }

    fn as_lower(&self) -> Option<&StoreMessage> {
        if let Content::Store(message) = &self.0 { Some(message) } else { None }
    }
}

impl StableHash for Bytes {
    fn fold(&self, into: &mut FingerprintHasher) {
        into.add_bytes(&self.0);
    }
}

/// Shows text as it is. Of other bytes, shows a few in hexadecimal, or else the words among them and a hash.
impl Debug for Bytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (length, is_text) =
            (self.0.len(), |c: char| c != '\u{fffd}' && (!c.is_control() || "\r\n\t".contains(c)));
        let text = String::from_utf8_lossy(&self.0[..length.min(8 * MAX_SHOWN)]);
        if length <= MAX_SHOWN && text.chars().all(is_text) {
            return text.fmt(f);
        }
        if length <= 16 {
            f.write_str("0x")?;
            return self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"));
        }
        // Compressed bytes often look like a few letters.
        let words =
            text.split(|c| !is_text(c)).filter(|it| it.matches(char::is_alphanumeric).count() > 7);
        let words = Vec::from_iter(words).join("…");
        write!(f, "{length} bytes #{:.4}", Fingerprint::of(self).to_string())?;
        if words.is_empty() {
            Ok(())
        } else {
            write!(f, " with {:?}", format!("{words:.MAX_SHOWN$}"))
        }
    }
}

/// Both directions of a connection have the same name.
impl Debug for Ports {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}↔{}", self.from.max(self.to), self.from.min(self.to))
    }
}

impl Debug for Packet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Content::Tcp(ports, Segment::Open { .. }) => write!(f, "Connect on {ports:?}"),
            Content::Tcp(ports, Segment::Accept { .. }) => write!(f, "Connected on {ports:?}"),
            Content::Tcp(ports, Segment::Reset { from: None, .. })
            | Content::Unreachable(ports) => write!(f, "Refused on {ports:?}"),
            Content::Tcp(ports, Segment::Reset { .. }) => write!(f, "Reset on {ports:?}"),
            Content::Tcp(
                ports,
                Segment::Data { load: Load::Chunk { bytes, is_repeated, .. }, .. },
            ) => {
                if bytes.0.is_empty() {
                    f.write_str("Closed")?
                } else {
                    bytes.fmt(f)?
                }
                write!(f, "{} on {ports:?}", if *is_repeated { " resent by TCP" } else { "" })
            }
            Content::Tcp(..) | Content::Exited(_) => Ok(()),
            Content::Udp { ports, bytes, .. } => write!(f, "{bytes:?} on UDP {ports:?}"),
            Content::Store(message) => message.fmt(f),
            Content::Request(.., value) | Content::Response(_, value) => value.fmt(f),
        }
    }
}

//! The messages of nodes that have sockets.

use crate::Packet;
use interregnum_core::StableHash;
use interregnum_sim::cluster::WireSize;
use std::fmt::{self, Debug};

/// A message for the kernel of a node.
#[derive(Clone, StableHash)]
#[non_exhaustive]
pub enum Message {
    /// A packet from a node.
    Ip(Packet),
    /// The process of the node has ended.
    Exited,
    /// A fault asks the program of the node to stop.
    Sigterm,
    /// A fault starts the command with this name.
    Command(&'static str),
}

impl Message {
    /// Returns the size of a packet on its link.
    #[must_use]
    pub fn wire_size(&self) -> Option<WireSize> {
        let Self::Ip(packet) = self else { return None };
        Some(packet.wire_size())
    }

    /// Returns the answer of a computer on which no program runs.
    #[must_use]
    pub fn refusal(&self) -> Option<Self> {
        let Self::Ip(packet) = self else { return None };
        packet.refusal().map(Self::Ip)
    }
}

impl Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ip(packet) => packet.fmt(f),
            Self::Exited | Self::Sigterm | Self::Command(_) => Ok(()),
        }
    }
}

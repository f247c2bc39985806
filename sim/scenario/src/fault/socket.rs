//! Faults that only programs with sockets can meet.

use super::{ChaosKind, Fault};
use crate::Target;

/// A fault of the sockets of a program. The machine asks for it, as a service does for its own faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum SocketFault {
    /// A TCP connection between two living nodes is reset, as by a proxy or a firewall. The bytes under way are lost.
    TcpReset,
    /// A node restarts with another address. Its names lead to the new address, and the old one leads nowhere.
    NewAddress,
    /// For a while, `accept` fails with `EMFILE`, because the process has no free descriptor.
    NoDescriptors,
}

impl SocketFault {
    /// All faults of sockets.
    pub const ALL: &[Self] = &[Self::TcpReset, Self::NewAddress, Self::NoDescriptors];

    /// Returns the name that `chaos.kinds` and reports use, such as `tcp-reset`.
    #[must_use]
    pub const fn class(self) -> &'static str {
        self.kind().name()
    }

    /// Returns the same fault as a kind.
    #[must_use]
    pub const fn kind(self) -> ChaosKind {
        match self {
            Self::TcpReset => ChaosKind::TcpReset,
            Self::NewAddress => ChaosKind::NewAddress,
            Self::NoDescriptors => ChaosKind::NoDescriptors,
        }
    }

    /// Returns `None` if the kind is no fault of sockets.
    #[must_use]
    pub fn of(kind: ChaosKind) -> Option<Self> {
        Self::ALL.iter().copied().find(|fault| fault.kind() == kind)
    }

    /// Returns this fault for a list of faults. It hits `percent` of its chances at `target`: the packets of open
    /// connections, the starts of a node, or the calls of `accept`.
    #[must_use]
    pub fn on(self, target: Target, percent: u32) -> Fault {
        Fault::special(self.kind(), target, percent)
    }
}

impl Fault {
    /// Returns a fault that resets each TCP connection of `target` on which a packet arrives while the fault lasts.
    #[must_use]
    pub fn tcp_reset(target: Target) -> Self {
        SocketFault::TcpReset.on(target, 100)
    }

    /// Returns a fault that gives `target` another address at each restart while the fault lasts. It stops no node, so
    /// list it together with a crash or a power failure that ends earlier.
    #[must_use]
    pub fn new_address(target: Target) -> Self {
        SocketFault::NewAddress.on(target, 100)
    }

    /// Returns a fault that lets `accept` fail with `EMFILE` at `target` while the fault lasts.
    #[must_use]
    pub fn no_descriptors(target: Target) -> Self {
        SocketFault::NoDescriptors.on(target, 100)
    }

    /// Returns the kind if this is a fault of sockets.
    #[must_use]
    pub fn socket_fault(&self) -> Option<SocketFault> {
        SocketFault::of(self.chaos_kind()?)
    }
}

//! The ways in which transactions break their isolation.

use super::graph::{Dependency, Edge};
use super::history::TransactionId;
use super::model::{Level, Order};

/// A kind of anomaly. A kind that breaks a weaker model comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum AnomalyKind {
    /// A read has an element that no transaction appends.
    Garbage,
    /// A read has an element twice.
    Duplicates,
    /// The orders of appends form a cycle.
    G0,
    /// A read has an element of an aborted transaction.
    G1a,
    /// A committed append follows an aborted one in its list.
    DirtyUpdate,
    /// A read ends with an element after which its transaction has appended another one to that key.
    G1b,
    /// A read has an element that its own transaction appends only later.
    FutureRead,
    /// Transactions read each other's appends in a cycle.
    G1c,
    /// Of two reads of a key, neither is the beginning of the other.
    IncompatibleOrder,
    /// Two transactions read the same list, and both append to it.
    LostUpdate,
    /// A read contradicts the earlier steps of its own transaction.
    Internal,
    /// In a cycle, exactly one transaction misses an append of the next one.
    GSingle,
    /// In a cycle, several transactions do so, but no two in a row.
    GNonadjacent,
    /// In a cycle, two transactions in a row do so.
    G2Item,
}

/// An anomaly with the transactions that show it.
#[derive(Clone, Debug)]
pub struct Anomaly {
    pub(super) kind: AnomalyKind,
    pub(super) proof: Proof,
}

#[derive(Clone, Debug)]
pub(super) enum Proof {
    /// An element that the read must not have. `writer` is `None` for garbage.
    Element { read: ReadStep, element: u64, writer: Option<TransactionId> },
    /// Two reads of one key.
    Reads(ReadStep, ReadStep),
    /// An append that a later read of the same transaction lacks, or has in the wrong place.
    OwnAppend { read: ReadStep, element: u64, is_missing: bool },
    /// Each edge begins where the previous one ends.
    Cycle(Vec<Edge>),
}

/// One read of a committed transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ReadStep {
    pub(super) transaction: TransactionId,
    pub(super) key: u64,
    /// Its place among the reads of its transaction.
    pub(super) number: usize,
}

impl AnomalyKind {
    /// Returns Adya's name, or Jepsen's if Adya has none.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Garbage => "garbage",
            Self::Duplicates => "duplicates",
            Self::G0 => "G0",
            Self::G1a => "G1a",
            Self::DirtyUpdate => "dirty-update",
            Self::G1b => "G1b",
            Self::FutureRead => "future-read",
            Self::G1c => "G1c",
            Self::IncompatibleOrder => "incompatible-order",
            Self::LostUpdate => "lost-update",
            Self::Internal => "internal",
            Self::GSingle => "G-single",
            Self::GNonadjacent => "G-nonadjacent",
            Self::G2Item => "G2-item",
        }
    }

    /// Returns the weakest level that forbids all anomalies of this kind.
    const fn level(self) -> Level {
        match self {
            Self::Garbage | Self::Duplicates | Self::G0 => Level::ReadUncommitted,
            Self::G1a
            | Self::DirtyUpdate
            | Self::G1b
            | Self::FutureRead
            | Self::G1c
            | Self::IncompatibleOrder => Level::ReadCommitted,
            Self::LostUpdate | Self::Internal | Self::GSingle | Self::GNonadjacent => {
                Level::Snapshot
            }
            Self::G2Item => Level::Serializable,
        }
    }
}

impl Anomaly {
    /// Names a cycle by its edges.
    pub(super) fn of_cycle(edges: Vec<Edge>) -> Self {
        let mut miss_count = 0;
        let mut has_adjacent_misses = false;
        for (index, edge) in edges.iter().enumerate() {
            if edge.dependency.is_miss() {
                miss_count += 1;
                has_adjacent_misses |= edges[(index + 1) % edges.len()].dependency.is_miss();
            }
        }
        let has_reads = edges.iter().any(|it| matches!(it.dependency, Dependency::Read { .. }));
        let kind = match miss_count {
            0 if has_reads => AnomalyKind::G1c,
            0 => AnomalyKind::G0,
            1 => AnomalyKind::GSingle,
            _ if has_adjacent_misses => AnomalyKind::G2Item,
            _ => AnomalyKind::GNonadjacent,
        };
        Self { kind, proof: Proof::Cycle(edges) }
    }

    /// Returns the kind, whatever order of sessions or of real time the anomaly needs.
    #[must_use]
    pub const fn kind(&self) -> AnomalyKind {
        self.kind
    }

    /// Returns the name of the kind. It ends in `-process` or `-realtime` if a cycle needs the order of a session or real time.
    #[must_use]
    pub fn name(&self) -> String {
        let ending = match self.order() {
            Order::None => "",
            Order::Session => "-process",
            Order::RealTime => "-realtime",
        };
        format!("{}{ending}", self.kind.name())
    }

    /// Returns the weakest level that forbids it.
    pub(super) const fn level(&self) -> Level {
        match self.proof {
            Proof::OwnAppend { is_missing: true, .. } => Level::ReadCommitted,
            _ => self.kind.level(),
        }
    }

    pub(super) fn edges(&self) -> &[Edge] {
        match &self.proof {
            Proof::Cycle(edges) => edges,
            Proof::Element { .. } | Proof::Reads(..) | Proof::OwnAppend { .. } => &[],
        }
    }

    pub(super) fn order(&self) -> Order {
        self.edges().iter().map(|edge| edge.dependency.order()).max().unwrap_or(Order::None)
    }
}

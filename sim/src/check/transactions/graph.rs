//! The graph of the dependencies between transactions.
//!
//! A commit precedes all transactions that begin later, which would be a quadratic number of edges. So each commit leads to a
//! *marker*, the markers form a chain, and each transaction follows the latest marker before its beginning. Real time has one such
//! chain, and each session has another.

use super::anomaly::ReadStep;
use super::history::{TransactionHistory, TransactionId};
use super::model::Order;
use std::collections::BTreeMap;

/// A reason why one transaction comes before another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Dependency {
    /// `ww`: the second one appends after the first.
    Write {
        key: u64,
        earlier: u64,
        later: u64,
    },
    /// `wr`: the second one reads an element of the first.
    Read {
        key: u64,
        element: u64,
    },
    /// `rw`: a read of the first one lacks an element of the second.
    Miss {
        key: u64,
        element: u64,
    },
    Session,
    RealTime,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Edge {
    pub(super) from: TransactionId,
    pub(super) to: TransactionId,
    pub(super) dependency: Dependency,
}

/// The first vertices are the transactions, with their numbers. The markers follow.
pub(super) struct Graph {
    /// The index in `arcs` at which the arcs of each vertex begin, and then the end of the last one.
    starts: Vec<usize>,
    arcs: Vec<Arc>,
    pub(super) transaction_count: usize,
    pub(super) has_conflicts: bool,
}

/// An edge as its source stores it. It may lead to a marker.
#[derive(Clone, Copy)]
pub(super) struct Arc {
    pub(super) to: usize,
    pub(super) dependency: Dependency,
}

impl Dependency {
    pub(super) const fn is_miss(self) -> bool {
        matches!(self, Self::Miss { .. })
    }

    pub(super) const fn order(self) -> Order {
        match self {
            Self::Write { .. } | Self::Read { .. } | Self::Miss { .. } => Order::None,
            Self::Session => Order::Session,
            Self::RealTime => Order::RealTime,
        }
    }
}

impl Edge {
    pub(super) const fn miss(read: ReadStep, writer: TransactionId, element: u64) -> Self {
        let dependency = Dependency::Miss { key: read.key, element };
        Self { from: read.transaction, to: writer, dependency }
    }
}

impl Graph {
    pub(super) fn new(
        history: &TransactionHistory,
        edges: Vec<Edge>,
        took_effect: &[bool],
    ) -> Self {
        let transaction_count = history.transactions.len();
        let vertex_count = transaction_count + 2 * history.commits.len();
        // The first pass counts the arcs of each vertex, and the second one puts them in their places.
        let mut starts = vec![0; vertex_count + 1];
        visit_arcs(history, &edges, took_effect, &mut |from, _| starts[from + 1] += 1);
        for vertex in 0..vertex_count {
            starts[vertex + 1] += starts[vertex];
        }
        let mut arcs = vec![Arc { to: 0, dependency: Dependency::Session }; starts[vertex_count]];
        let mut places = starts.clone();
        visit_arcs(history, &edges, took_effect, &mut |from, arc| {
            arcs[places[from]] = arc;
            places[from] += 1;
        });
        Self { starts, arcs, transaction_count, has_conflicts: !edges.is_empty() }
    }

    pub(super) const fn vertex_count(&self) -> usize {
        self.starts.len() - 1
    }

    pub(super) fn arcs_from(&self, vertex: usize) -> &[Arc] {
        &self.arcs[self.starts[vertex]..self.starts[vertex + 1]]
    }
}

fn visit_arcs(
    history: &TransactionHistory,
    edges: &[Edge],
    took_effect: &[bool],
    visit: &mut dyn FnMut(usize, Arc),
) {
    for edge in edges {
        visit(edge.from.0, Arc { to: edge.to.0, dependency: edge.dependency });
    }
    let first_marker = history.transactions.len();
    visit_chains(history, took_effect, first_marker, Dependency::Session, visit);
    let first_marker = first_marker + history.commits.len();
    visit_chains(history, took_effect, first_marker, Dependency::RealTime, visit);
}

fn visit_chains(
    history: &TransactionHistory,
    took_effect: &[bool],
    first_marker: usize,
    dependency: Dependency,
    visit: &mut dyn FnMut(usize, Arc),
) {
    let chain_of = |id| if dependency == Dependency::Session { history.get(id).session } else { 0 };
    let mut latest_markers = BTreeMap::new();
    let mut place = 0;
    for (index, transaction) in history.transactions.iter().enumerate() {
        while place < transaction.earlier_commits {
            let committed = history.commits[place];
            let to_marker = Arc { to: first_marker + place, dependency };
            visit(committed.0, to_marker);
            if let Some(previous) = latest_markers.insert(chain_of(committed), to_marker.to) {
                visit(previous, to_marker);
            }
            place += 1;
        }
        if took_effect[index]
            && let Some(&marker) = latest_markers.get(&chain_of(TransactionId(index)))
        {
            visit(marker, Arc { to: index, dependency });
        }
    }
}

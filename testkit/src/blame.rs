//! Collects the nodes that the closure of a property finds at fault. The closure returns only a `bool`, so they travel
//! beside its result.

use interregnum_core::{NodeId, NodeSet};
use std::cell::{Cell, RefCell};

thread_local! {
    static STATED: RefCell<Option<(NodeSet, String)>> = const { RefCell::new(None) };
    /// Most closures state nothing. This flag is cheaper to clear than `STATED`, which has a destructor.
    static IS_STATED: Cell<bool> = const { Cell::new(false) };
    static DECISIVE: Cell<Option<NodeId>> = const { Cell::new(None) };
}

/// What the latest closure has said about its failure.
pub(crate) struct Blame {
    /// Empty if it has named none.
    pub(crate) nodes: NodeSet,
    pub(crate) reason: Option<String>,
}

impl Blame {
    /// Must be called before each closure.
    pub(crate) fn forget() {
        IS_STATED.set(false);
        DECISIVE.set(None);
    }

    pub(crate) fn state(nodes: NodeSet, reason: String) {
        STATED.set(Some((nodes, reason)));
        IS_STATED.set(true);
    }

    /// Notes the node for which the latest test of all nodes was false, if there is one.
    pub(crate) fn note_decisive(node: Option<NodeId>) {
        DECISIVE.set(node);
    }

    pub(crate) fn latest() -> Self {
        match STATED.with_borrow(Clone::clone).filter(|_| IS_STATED.get()) {
            Some((nodes, reason)) => Self { nodes, reason: Some(reason) },
            None => Self { nodes: DECISIVE.get().into_iter().collect(), reason: None },
        }
    }
}

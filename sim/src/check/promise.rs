//! The way in which a check requires progress within a time. The check only says when progress is due, and when it has come.
//! The simulator keeps the time, and knows whether enough nodes were healthy.

use super::{Failure, Property};
use crate::cluster::clock::TrueTime;
use interregnum_core::{NodeSet, Span};
use std::fmt;
use std::sync::Arc;

type Describe = dyn Fn(&Lapse) -> Failure + Send + Sync;

/// The situations in which a promise need not be kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Excuses {
    Usual,
    /// Also a start without service, a run without faults, a fault of clocks, and a node that recovers.
    Further,
}

/// The promise that some progress comes within a limit. Its clones share one stopwatch in a run.
#[derive(Clone)]
pub struct Promise {
    pub(crate) property: &'static Property,
    pub(crate) limit: Span,
    /// `Further` if a test states the limit for the calm phase, so that it applies earlier only under constant faults.
    pub(crate) excuses: Excuses,
    /// The state of things while progress is due, such as `clients waited`.
    pub(crate) wait: Arc<str>,
    pub(crate) describe: Arc<Describe>,
}

impl Promise {
    pub(crate) const CLIENTS_WAITED: &str = "clients waited";

    /// `describe` words the failure. Its words before the first semicolon identify stored findings.
    pub fn new(
        property: &'static Property,
        limit: Span,
        describe: impl Fn(&Lapse) -> String + Send + Sync + 'static,
    ) -> Self {
        let describe = Arc::new(move |lapse: &Lapse| Failure::new(property, describe(lapse)));
        Self {
            property,
            limit,
            excuses: Excuses::Usual,
            wait: Self::CLIENTS_WAITED.into(),
            describe,
        }
    }

    /// Names the wait for the notes about excuses, as in `the role had no holder`.
    #[must_use]
    pub fn ending_wait(self, wait: &str) -> Self {
        Self { wait: wait.into(), ..self }
    }

    /// Names the nodes that a failure is about.
    #[must_use]
    pub fn of_nodes(self, nodes: NodeSet) -> Self {
        let describe = self.describe;
        let describe = Arc::new(move |lapse: &Lapse| {
            let mut failure = describe(lapse);
            failure.nodes = nodes;
            failure
        });
        Self { describe, ..self }
    }

    pub(crate) fn is_same(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.describe, &other.describe)
    }
}

impl fmt::Debug for Promise {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Promise({} within {})", self.property.id, self.limit)
    }
}

/// What a check has seen of the progress that a [`Promise`] is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Demand {
    /// Progress is due from now on. The run goes on until it has come, or until the limit is over.
    Stands,
    /// A client asks for progress. The wait counts only for as long as clients go on asking.
    Asked,
    /// The progress has come.
    Met,
    /// No progress is due any more.
    Withdrawn,
}

/// A wait that has broken a promise.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Lapse {
    /// The beginning of the time that counts.
    pub since: TrueTime,
    /// The length of that time.
    pub waited: Span,
    /// The limit, with all that has lengthened it.
    pub limit: Span,
    /// The reason why progress was possible.
    pub core: Core,
    /// The time at which any client was last served.
    pub served_at: Option<TrueTime>,
}

/// The reason why enough nodes count as healthy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Core {
    /// The calm phase has healed them.
    Healed,
    /// Nothing has changed anywhere since this time.
    Unchanged(TrueTime),
    /// Only other nodes have changed.
    Steady(NodeSet),
}

//! The transactions of a run, and the verdict on them.

use super::anomaly::Anomaly;
use super::cycles::shortest_cycle;
use super::graph::Graph;
use super::keys::Findings;
use super::model::{IsolationModel, Level, Order};
use interregnum_core::StableHash;

/// One step of a transaction. Each key holds a list, which is empty at first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum Step {
    /// Reads the whole list.
    Read {
        /// The key of the list.
        key: u64,
    },
    /// Adds an element to the end of the list.
    Append {
        /// The key of the list.
        key: u64,
        /// No other step of the run may append it to this key, not even after an abort.
        element: u64,
    },
}

/// The number of a transaction in its history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TransactionId(pub(super) usize);

/// The beginnings and ends of transactions. Call its methods in the order in which those have happened.
#[derive(Clone, Debug, Default)]
pub struct TransactionHistory {
    pub(super) transactions: Vec<Transaction>,
    /// The committed transactions, in the order of their replies.
    pub(super) commits: Vec<TransactionId>,
}

#[derive(Clone, Debug)]
pub(super) struct Transaction {
    pub(super) session: u64,
    pub(super) steps: Vec<Step>,
    /// The length that `commits` had when it began.
    pub(super) earlier_commits: usize,
    pub(super) end: End,
    /// True if it had several attempts. A dirty read may then show an append of another attempt than the committed one.
    pub(super) is_retried: bool,
}

#[derive(Clone, Debug)]
pub(super) enum End {
    /// It may take effect at any later time, or never.
    Unknown,
    Aborted,
    Committed {
        /// Its index in `commits`.
        place: usize,
        reads: Vec<Vec<u64>>,
    },
}

/// All that a history shows, for any model.
pub(super) struct Analysis {
    findings: Findings,
    graph: Graph,
}

impl Step {
    /// Returns the key that the step reads or changes.
    #[must_use]
    pub const fn key(self) -> u64 {
        let (Self::Read { key } | Self::Append { key, .. }) = self;
        key
    }

    /// Returns true if the step changes nothing.
    #[must_use]
    pub const fn is_read(self) -> bool {
        matches!(self, Self::Read { .. })
    }
}

impl Transaction {
    pub(super) fn reads(&self) -> &[Vec<u64>] {
        match &self.end {
            End::Committed { reads, .. } => reads,
            End::Unknown | End::Aborted => &[],
        }
    }

    pub(super) fn read_count(&self) -> usize {
        self.steps.iter().filter(|step| step.is_read()).count()
    }

    pub(super) const fn is_committed(&self) -> bool {
        matches!(self.end, End::Committed { .. })
    }

    pub(super) const fn is_aborted(&self) -> bool {
        matches!(self.end, End::Aborted)
    }
}

impl TransactionHistory {
    /// Adds a transaction without an outcome so far. It follows the earlier commits of its session.
    pub fn begin(&mut self, session: u64, steps: Vec<Step>) -> TransactionId {
        let earlier_commits = self.commits.len();
        self.transactions.push(Transaction {
            session,
            steps,
            earlier_commits,
            end: End::Unknown,
            is_retried: false,
        });
        TransactionId(self.transactions.len() - 1)
    }

    /// Records a commit, with one list for each read of the transaction. Only its first commit counts.
    ///
    /// # Panics
    ///
    /// Panics if there are more or fewer lists than reads.
    pub fn commit(&mut self, id: TransactionId, reads: Vec<Vec<u64>>) {
        let transaction = &mut self.transactions[id.0];
        assert_eq!(reads.len(), transaction.read_count(), "each read needs one list");
        if !transaction.is_committed() {
            transaction.end = End::Committed { place: self.commits.len(), reads };
            self.commits.push(id);
        }
    }

    /// Records that a transaction has no effect, now or later.
    pub fn abort(&mut self, id: TransactionId) {
        let transaction = &mut self.transactions[id.0];
        if !transaction.is_committed() {
            transaction.end = End::Aborted;
        }
    }

    /// Records another attempt at a transaction that has not committed.
    pub(super) fn retry(&mut self, id: TransactionId, session: u64) {
        let transaction = &mut self.transactions[id.0];
        transaction.end = End::Unknown;
        transaction.session = session;
        transaction.is_retried = true;
    }

    /// Returns anomalies that the model forbids: one of each kind that single keys show, and one cycle. The anomaly that breaks
    /// the weakest model comes first. The list is empty only if the history satisfies the model.
    #[must_use]
    pub fn anomalies(&self, model: IsolationModel) -> Vec<Anomaly> {
        Analysis::of(self).anomalies(self, model)
    }

    pub(super) fn get(&self, id: TransactionId) -> &Transaction {
        &self.transactions[id.0]
    }

    /// Returns true if `later` began after the commit of `earlier`, and this order obliges it to follow.
    pub(super) fn must_follow(
        &self,
        later: TransactionId,
        earlier: TransactionId,
        order: Order,
    ) -> bool {
        let End::Committed { place, .. } = self.get(earlier).end else { return false };
        let is_obliged = match order {
            Order::None => false,
            Order::Session => self.get(earlier).session == self.get(later).session,
            Order::RealTime => true,
        };
        is_obliged && place < self.get(later).earlier_commits
    }
}

impl Analysis {
    pub(super) fn of(history: &TransactionHistory) -> Self {
        let mut findings = Findings::of(history);
        let graph = Graph::new(history, std::mem::take(&mut findings.edges), &findings.took_effect);
        Self { findings, graph }
    }

    /// Returns true if some transactions depend on each other's data.
    pub(super) const fn has_conflicts(&self) -> bool {
        self.graph.has_conflicts
    }

    /// Returns true if two steps append the same element to one key. No verdict is then possible.
    pub(super) const fn has_repeated_elements(&self) -> bool {
        self.findings.has_repeated_elements
    }

    pub(super) fn anomalies(
        &self,
        history: &TransactionHistory,
        model: IsolationModel,
    ) -> Vec<Anomaly> {
        let mut anomalies = self.findings.anomalies.clone();
        anomalies.retain(|anomaly| anomaly.level() <= model.level());
        anomalies.extend(self.weakest_cycle(history, model));
        anomalies.sort_by_key(|anomaly| (anomaly.order(), anomaly.level(), anomaly.kind));
        anomalies
    }

    fn weakest_cycle(
        &self,
        history: &TransactionHistory,
        model: IsolationModel,
    ) -> Option<Anomaly> {
        // A correct history needs only this one search.
        shortest_cycle(history, &self.graph, model.level(), model.order())?;
        for order in Order::ALL {
            for level in Level::ALL {
                if order <= model.order()
                    && level <= model.level()
                    && let Some(cycle) = shortest_cycle(history, &self.graph, level, order)
                {
                    return Some(Anomaly::of_cycle(cycle));
                }
            }
        }
        unreachable!("the search above has found a cycle")
    }

    /// Returns the satisfied models that no other satisfied model implies.
    pub(super) fn strongest_models(&self, history: &TransactionHistory) -> Vec<IsolationModel> {
        let mut strongest = Vec::<IsolationModel>::new();
        for &model in IsolationModel::ALL.iter().rev() {
            let is_implied = strongest.iter().any(|stronger| stronger.implies(model));
            if !is_implied && self.anomalies(history, model).is_empty() {
                strongest.push(model);
            }
        }
        strongest
    }
}

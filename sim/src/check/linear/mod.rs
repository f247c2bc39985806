//! A checker for linearizability. It judges a history while the operations arrive.
//!
//! A history is linearizable if every returned operation can be given a suitable moment between its invocation and its
//! return. Applied in the order of these moments to a [`Sequential`] object, the operations must give the same results.
//! An operation that certainly failed has no moment. One that never returned has a moment at any later time, or none.
//! One that was closed has a moment before it was closed, or none. This is the requirement of *strict* linearizability
//! for interrupted operations.
//!
//! The search is that of Wing and Gong with Lowe's refinements. To *place* an operation is to let it take effect next,
//! after all operations that were placed before. This happens only when a return requires it ("just in time"), and
//! equivalent partial orders are followed only once. Each key is judged separately, because a history is linearizable
//! if it is linearizable for each object. For each key, the checker keeps *configurations*: the possible states, each
//! with the pending operations that were already placed. Several rules keep their number small:
//!
//! - An operation that would change nothing is not placed. The configuration records its possible results, and the
//!   return is compared with them.
//! - An unanswered operation is deferred until another operation may have seen its effect (`deferred`).
//! - A plain write that another one overwrites at once is not placed either. If a read returns its value later, both
//!   are placed together, immediately before the last plain write that was placed while both were pending.
//! - A configuration is dropped if another one allows every outcome that it allows.
//! - While several operations are pending and some results are unknown, the search waits for them, up to a limit. A
//!   known result leaves one order where an unknown one leaves all.
//!
//! When no operation on a key is pending, only its possible states and the unanswered operations are kept. If there are
//! too many unanswered operations, the oldest are dropped. From then on, the verdict is unknown for a result that no
//! other operation explains. At the end of the history, all operations that have not returned count as unanswered.
//!
//! The cost of each return is limited by a budget of steps. A step writes one status of a configuration or compares two
//! configurations. If the steps are used up, or too many operations on a key are pending, the checker gives up on the
//! key for good. The verdict is then [`HistoryVerdict::Unknown`]. So the time per return and the memory per key are
//! bounded. The result does not depend on random numbers, clocks or hashes.
//!
//! Deliberately absent: operations on several keys at once, and objects with more than one correct result.

mod configuration;
mod deferred;
mod ended;
mod fingerprint;
mod key_history;
mod operation;
mod operation_map;
mod search;
mod violation;

#[cfg(test)]
mod tests;

pub(crate) use fingerprint::CopyableObject;
pub(crate) use violation::{HistoryViolation, ObservedOperation};

use interregnum_core::StableHash;
use key_history::{JudgeError, KeyHistory};
use operation_map::OperationMap;
use std::collections::BTreeMap;
use std::fmt::{self, Debug};

/// The behaviour of an object when its operations run one at a time.
pub trait Sequential: Debug + 'static {
    /// The key of an operation. Operations with different keys do not affect each other.
    type Key: Clone + Ord + Debug;
    /// An operation, without its result.
    type Op: Clone + Eq + Debug;
    /// The result of an operation.
    type Output: Clone + Ord + Debug;
    /// The state of one key.
    type State: Clone + Ord + Debug;

    /// Returns the key of an operation.
    fn key(&self, op: &Self::Op) -> Self::Key;

    /// Returns the state before the first operation.
    fn initial(&self, key: &Self::Key) -> Self::State;

    /// Returns the state after an operation, and the only correct result.
    fn apply(&self, state: &Self::State, op: &Self::Op) -> (Self::State, Self::Output);

    /// Returns true if the operation never changes the state. Returning false is always correct, but costs time.
    fn only_reads(&self, op: &Self::Op) -> bool {
        let _ = op;
        false
    }

    /// Returns true if the new state and the result do not depend on the previous state, as for a plain write.
    /// Returning false is always correct, but costs time.
    fn only_writes(&self, op: &Self::Op) -> bool {
        let _ = op;
        false
    }

    /// Returns the state that the operation requires in order to return `output`, if there is only one. For a read,
    /// this is the value that it returned. Without an output, returns the only state that the operation changes. For a
    /// compare-and-swap, this is the expected value. Returning `None` is always correct, but costs time.
    fn only_from(&self, op: &Self::Op, output: Option<&Self::Output>) -> Option<Self::State> {
        let _ = (op, output);
        None
    }
}

/// The limits of a checker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CheckerBudget {
    /// The number of steps for each return.
    pub steps: u64,
    /// The number of operations on one key that are pending or wait to be judged. Unanswered operations count too. If
    /// there is no room for more, the oldest unanswered ones are dropped.
    pub pending: usize,
    /// The search does not wait for results while at most this many operations on a key are pending.
    pub speculation: usize,
    /// The largest number of events on a key that wait for results. If more wait, the search begins anyway.
    pub lookahead: usize,
}

impl Default for CheckerBudget {
    fn default() -> Self {
        // Histories with hundreds of abandoned writes need less than 100,000 steps, as the tests show. Three operations
        // have only six orders, so the search need not wait for their results.
        Self { steps: 1 << 20, pending: 1 << 15, speculation: 3, lookahead: 1 << 16 }
    }
}

/// The load on a key when the budget was used up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Overload {
    /// The number of operations that were pending at once.
    pub pending: usize,
    /// The number of them that may change the state and have no known result. Each may have taken effect at any time,
    /// or not at all.
    pub unanswered: usize,
}

impl fmt::Display for Overload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { pending, unanswered } = self;
        write!(f, "writes never answered: {unanswered}, operations on one key at once: {pending}")
    }
}

/// Identifies an operation in a checker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct OperationId(u64);

/// The verdict on the history so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, StableHash)]
pub enum HistoryVerdict {
    /// The history is linearizable.
    Linearizable,
    /// The budget was used up before every key could be judged.
    Unknown,
    /// The history is not linearizable.
    NotLinearizable,
}

/// The result of judging a return or the end of the history.
pub type Judgement<S> = Result<(), Box<HistoryViolation<S>>>;

/// A checker of one history. It processes one event at a time.
#[derive(Clone, Debug)]
pub struct Checker<S: Sequential> {
    spec: S,
    budget: CheckerBudget,
    next_id: u64,
    /// The key of every operation that may still return.
    operation_keys: OperationMap<S::Key>,
    /// The state of each key. `None` if the checker has given up on the key.
    /// There may be 100,000 keys in random order. The boxes keep the tree small in the states of a search.
    histories: BTreeMap<S::Key, Option<Box<KeyHistory<S>>>>,
    verdict: HistoryVerdict,
    max_steps: u64,
    overload: Option<Overload>,
}

impl<S: Sequential> Checker<S> {
    pub(super) const fn spec(&self) -> &S {
        &self.spec
    }

    /// Creates a checker for histories of the object that `spec` describes.
    #[must_use]
    pub const fn new(spec: S, budget: CheckerBudget) -> Self {
        Self {
            spec,
            budget,
            next_id: 0,
            operation_keys: OperationMap::new(),
            histories: BTreeMap::new(),
            verdict: HistoryVerdict::Linearizable,
            max_steps: 0,
            overload: None,
        }
    }

    /// Records that process `by` invokes an operation. Events are processed in the order of the calls, and `at_ns` is
    /// only shown as evidence.
    pub fn invoked(&mut self, at_ns: u64, by: u32, op: S::Op) -> OperationId {
        let id = OperationId(self.next_id);
        self.next_id += 1;
        let key = self.spec.key(&op);
        let new_history = || Some(Box::new(KeyHistory::new(key.clone(), self.spec.initial(&key))));
        let history = self.histories.entry(key.clone()).or_insert_with(new_history);
        if let Some(history) = history {
            let op = ObservedOperation { by, op, invoked_at_ns: at_ns, returned: None };
            if history.on_invoked(id, op, &self.spec, &self.budget).is_err() {
                self.on_budget_spent(&key);
            } else {
                self.operation_keys.push(id, key);
            }
        }
        id
    }

    /// Records the result of an operation. It is ignored if the operation has already returned, failed or been
    /// abandoned.
    ///
    /// # Errors
    ///
    /// The violation, if the history is not linearizable.
    pub fn returned(&mut self, at_ns: u64, id: OperationId, output: S::Output) -> Judgement<S> {
        self.judge_operation(id, |history, spec, budget| {
            history.on_returned(id, at_ns, output, spec, budget)
        })
    }

    /// Records that the operation had no effect and never will.
    ///
    /// # Errors
    ///
    /// The violation, if another operation saw the effect.
    pub fn failed(&mut self, id: OperationId) -> Judgement<S> {
        self.judge_operation(id, |history, spec, budget| history.on_failed(id, spec, budget))
    }

    /// Records that the operation never returns. It may take effect at any later time, or never.
    ///
    /// # Errors
    ///
    /// The violation, if events that waited for the operation show one.
    pub fn abandoned(&mut self, id: OperationId) -> Judgement<S> {
        self.judge_operation(id, |history, spec, budget| history.on_abandoned(id, spec, budget))
    }

    /// Records that the result will never be known. The operation has taken effect by now, or it never will.
    ///
    /// # Errors
    ///
    /// The violation, if events that waited for the operation show one.
    pub fn closed(&mut self, id: OperationId) -> Judgement<S> {
        self.judge_operation(id, |history, spec, budget| history.on_closed(id, spec, budget))
    }

    /// Drops an abandoned operation, unless another one has seen its effect. From then on, the verdict is unknown for a
    /// result on this key that no other operation explains.
    pub(super) fn drop_abandoned(&mut self, key: &S::Key, id: OperationId) {
        if let Some(Some(history)) = self.histories.get_mut(key) {
            history.drop_deferred(id, &self.spec);
        }
    }

    /// Ends the history and judges the events that still wait for results.
    ///
    /// # Errors
    ///
    /// The first violation in the order of keys, if there is one.
    pub fn finish(&mut self) -> Judgement<S> {
        let keys: Vec<_> = self.histories.keys().cloned().collect();
        for key in keys {
            self.judge_key(key, |history, spec, budget| history.finish(spec, budget))?;
        }
        Ok(())
    }

    /// Returns the verdict on everything that was judged so far.
    #[must_use]
    pub const fn verdict(&self) -> HistoryVerdict {
        self.verdict
    }

    /// Returns the load on the first key for which the budget was used up.
    #[must_use]
    pub(crate) const fn overload(&self) -> Option<Overload> {
        self.overload
    }

    /// Returns the largest number of steps that one event has cost.
    #[must_use]
    pub const fn max_steps(&self) -> u64 {
        self.max_steps
    }

    /// Returns the number of operations and configurations that are kept.
    #[must_use]
    pub fn kept_count(&self) -> usize {
        self.histories.values().filter_map(Option::as_deref).map(KeyHistory::kept_count).sum()
    }

    fn judge_operation(
        &mut self,
        id: OperationId,
        judge: impl FnOnce(&mut KeyHistory<S>, &S, &CheckerBudget) -> Result<u64, JudgeError<S>>,
    ) -> Judgement<S> {
        let Some(key) = self.operation_keys.remove(id) else { return Ok(()) };
        self.judge_key(key, judge)
    }

    fn judge_key(
        &mut self,
        key: S::Key,
        judge: impl FnOnce(&mut KeyHistory<S>, &S, &CheckerBudget) -> Result<u64, JudgeError<S>>,
    ) -> Judgement<S> {
        let Some(Some(history)) = self.histories.get_mut(&key) else { return Ok(()) };
        match judge(history, &self.spec, &self.budget) {
            Ok(steps) => self.max_steps = self.max_steps.max(steps),
            Err(JudgeError::BudgetSpent) => self.on_budget_spent(&key),
            Err(JudgeError::Violated(violation)) => {
                self.give_up(&key);
                self.verdict = HistoryVerdict::NotLinearizable;
                return Err(violation);
            }
        }
        Ok(())
    }

    fn on_budget_spent(&mut self, key: &S::Key) {
        let history = self.histories.get(key).and_then(Option::as_deref);
        self.overload = self.overload.or(history.map(KeyHistory::overload));
        self.give_up(key);
    }

    /// Stops judging `key`.
    fn give_up(&mut self, key: &S::Key) {
        self.histories.insert(key.clone(), None);
        self.operation_keys.retain(|other| other != key);
        self.verdict = self.verdict.max(HistoryVerdict::Unknown);
    }
}

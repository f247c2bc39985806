//! The keys that each node must still return after the faults. The clients and the check each keep this account.
//!
//! A *final read* is a transaction that only reads, and that begins after an append of the calm phase has committed. An earlier
//! read may come from a deposed leader, which is about to drop the end of its log.
//!
//! If a final read shows one element of a transaction with an unknown outcome, that counts as an acknowledgement of all of them.

use crate::protocol::Reply;
use interregnum_core::{CallId, NodeId};
use interregnum_sim::check::transactions::{IsolationModel, Step};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug)]
pub(crate) struct UnreadKeys {
    /// Each key with an append before the final reads has its acknowledged elements.
    acknowledged: BTreeMap<u64, BTreeSet<u64>>,
    /// Each node that has answered a final read has the keys that it has not returned whole.
    unread: BTreeMap<NodeId, BTreeSet<u64>>,
    open: BTreeMap<CallId, (Phase, Vec<Step>)>,
    /// Each element of an early transaction with an unknown outcome leads to its steps. Dirty reads prove nothing, so the
    /// model that allows them has no entries.
    uncertain: BTreeMap<u64, Vec<Step>>,
    allows_dirty_reads: bool,
    has_recovered: bool,
}

/// The meaning of a commit for the account.
#[derive(Default)]
pub(crate) struct News {
    pub(crate) is_final_read: bool,
    /// The elements that must be read from now on.
    pub(crate) elements: Vec<u64>,
}

/// The time at which a transaction has begun.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Faults,
    Recovery,
    Final,
}

/// Returns the key and the element of each append.
fn appends_in(steps: &[Step]) -> impl Iterator<Item = (u64, u64)> {
    steps.iter().filter_map(|step| match *step {
        Step::Append { key, element } => Some((key, element)),
        Step::Read { .. } => None,
    })
}

impl UnreadKeys {
    pub(crate) fn new(model: IsolationModel) -> Self {
        Self {
            acknowledged: BTreeMap::new(),
            unread: BTreeMap::new(),
            open: BTreeMap::new(),
            uncertain: BTreeMap::new(),
            allows_dirty_reads: model == IsolationModel::ReadUncommitted,
            has_recovered: false,
        }
    }

    pub(crate) fn on_request(&mut self, id: CallId, steps: Vec<Step>, is_calm: bool) {
        if self.has_recovered {
            self.open.insert(id, (Phase::Final, steps));
            return;
        }
        for (key, element) in appends_in(&steps) {
            self.acknowledged.entry(key).or_default();
            if !self.allows_dirty_reads {
                self.uncertain.insert(element, steps.clone());
            }
        }
        self.open.insert(id, (if is_calm { Phase::Recovery } else { Phase::Faults }, steps));
    }

    pub(crate) fn on_reply(&mut self, id: CallId, source: NodeId, reply: &Reply) -> News {
        let mut news = News::default();
        let Some((phase, steps)) = self.open.remove(&id) else { return news };
        match reply {
            Reply::TxnOk { .. } if phase != Phase::Final => {
                self.has_recovered |= phase == Phase::Recovery && reply.is_update();
                self.acknowledge(&steps, &mut news);
            }
            Reply::TxnOk { reads, .. } if !reply.is_update() => {
                news.is_final_read = true;
                for element in reads.iter().flatten() {
                    if let Some(proven) = self.uncertain.remove(element) {
                        self.acknowledge(&proven, &mut news);
                    }
                }
                self.on_final_read(source, &steps, reads);
            }
            _ if reply.is_refusal() => {
                for (_, element) in appends_in(&steps) {
                    self.uncertain.remove(&element);
                }
            }
            _ => {}
        }
        news
    }

    fn on_final_read(&mut self, source: NodeId, steps: &[Step], reads: &[Vec<u64>]) {
        let all_keys = || self.acknowledged.keys().copied().collect();
        let mut unread = self.unread.remove(&source).unwrap_or_else(all_keys);
        for (step, list) in steps.iter().zip(reads) {
            if self.missing_in(step.key(), list).is_empty() {
                unread.remove(&step.key());
            }
        }
        self.unread.insert(source, unread);
    }

    fn acknowledge(&mut self, steps: &[Step], news: &mut News) {
        for (key, element) in appends_in(steps) {
            self.uncertain.remove(&element);
            if self.acknowledged.entry(key).or_default().insert(element) {
                news.elements.push(element);
                for unread in self.unread.values_mut() {
                    unread.insert(key);
                }
            }
        }
    }

    pub(crate) const fn has_recovered(&self) -> bool {
        self.has_recovered
    }

    /// Returns true if some nodes have answered final reads, and each of them has returned all keys whole.
    pub(crate) fn is_complete(&self) -> bool {
        !self.unread.is_empty() && self.unread.values().all(BTreeSet::is_empty)
    }

    pub(crate) fn has_any_node_returned(&self, key: u64) -> bool {
        self.unread.values().any(|unread| !unread.contains(&key))
    }

    /// Returns the first `count` keys from `first` on that a node must still return.
    pub(crate) fn keys_of(&self, source: NodeId, first: u64, count: usize) -> Vec<u64> {
        match self.unread.get(&source) {
            Some(unread) => unread.range(first..).take(count).copied().collect(),
            None => self.acknowledged.range(first..).take(count).map(|(key, _)| *key).collect(),
        }
    }

    /// Returns the acknowledged elements of a key that a list lacks.
    pub(crate) fn missing_in(&self, key: u64, list: &[u64]) -> BTreeSet<u64> {
        let mut missing = self.acknowledged.get(&key).cloned().unwrap_or_default();
        for element in list {
            missing.remove(element);
        }
        missing
    }
}

//! A map from the ids of operations to their data.

use super::OperationId;
use interregnum_core::StableHash;
use std::collections::VecDeque;

/// A map for keys that are mostly inserted in ascending order, and removed in nearly the same order. It usually holds
/// only a few values, for which a tree would be slower.
#[derive(Clone, Debug, StableHash)]
pub(super) struct OperationMap<T>(VecDeque<(OperationId, T)>);

impl<T> OperationMap<T> {
    pub(super) const fn new() -> Self {
        Self(VecDeque::new())
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// Adds a value. Its id must be later than all others.
    pub(super) fn push(&mut self, id: OperationId, value: T) {
        debug_assert!(self.0.back().is_none_or(|(last, _)| *last < id), "ids only grow");
        self.0.push_back((id, value));
    }

    /// Adds a value. Its id may be earlier than others. Returns its index.
    pub(super) fn insert(&mut self, id: OperationId, value: T) -> usize {
        let index = self.0.partition_point(|(other, _)| *other < id);
        self.0.insert(index, (id, value));
        index
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn iter(&self) -> std::collections::vec_deque::Iter<'_, (OperationId, T)> {
        self.0.iter()
    }

    pub(super) fn get(&self, id: OperationId) -> Option<&T> {
        self.position(id).map(|index| &self.0[index].1)
    }

    pub(super) fn get_mut(&mut self, id: OperationId) -> Option<&mut T> {
        self.position(id).map(|index| &mut self.0[index].1)
    }

    pub(super) fn remove(&mut self, id: OperationId) -> Option<T> {
        let index = self.position(id)?;
        if index == 0 { self.0.pop_front() } else { self.0.remove(index) }.map(|(_, value)| value)
    }

    pub(super) fn retain(&mut self, mut keep: impl FnMut(&T) -> bool) {
        self.0.retain(|(_, value)| keep(value));
    }

    /// Returns the index of a value, counted from the earliest.
    #[inline]
    pub(super) fn position(&self, id: OperationId) -> Option<usize> {
        if self.0.front()?.0 == id {
            return Some(0);
        }
        self.0.binary_search_by_key(&id, |(id, _)| *id).ok()
    }
}

//! The operations of one engine, and the data that they allow.

use super::quoted;
use interregnum_core::Life;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Debug};
use std::sync::Arc;

/// Keys with their values. An empty value stands for a key that does not exist.
pub(super) type Changes = BTreeMap<Arc<str>, Arc<str>>;

#[derive(Clone, Default)]
pub(super) struct Ledger {
    /// The latest life that has listed its data.
    pub(super) listed_in: Option<Life>,
    /// The number of operations that have begun. It also gives each one its place in their order.
    begun_count: u64,
    /// The latest acknowledged change of each key.
    acknowledged: BTreeMap<Arc<str>, Change>,
    /// The operations without an acknowledgement, by their places.
    open: BTreeMap<u64, Operation>,
    /// The place of the latest operation with each name.
    places: BTreeMap<Arc<str>, u64>,
}

#[derive(Clone)]
struct Change {
    place: u64,
    operation: Arc<str>,
    value: Arc<str>,
}

#[derive(Clone)]
struct Operation {
    name: Arc<str>,
    changes: Changes,
}

/// All keys would fill a screen.
impl Debug for Ledger {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let count = self.begun_count - self.open.len() as u64;
        write!(f, "{count} acknowledged and {} other operations", self.open.len())
    }
}

impl Ledger {
    pub(super) fn has_acknowledged(&self) -> bool {
        !self.acknowledged.is_empty()
    }

    pub(super) fn begin(&mut self, name: &str, changes: Changes) {
        self.begun_count += 1;
        self.places.insert(name.into(), self.begun_count);
        self.open.insert(self.begun_count, Operation { name: name.into(), changes });
    }

    pub(super) fn acknowledge(&mut self, name: &str) -> Result<(), String> {
        let Some(&place) = self.places.get(name) else {
            return Err(format!(
                "an operation is acknowledged but has not begun; it is {}",
                quoted(name)
            ));
        };
        let Some(operation) = self.open.remove(&place) else { return Ok(()) };
        for (key, value) in operation.changes {
            if !self.is_replaced(&key, place) {
                self.acknowledged
                    .insert(key, Change { place, operation: Arc::clone(&operation.name), value });
            }
        }
        Ok(())
    }

    /// Returns true if an acknowledged operation has changed the key after the operation at this place.
    fn is_replaced(&self, key: &str, place: u64) -> bool {
        self.acknowledged.get(key).is_some_and(|change| change.place > place)
    }

    /// Requires that the data is the result of all acknowledged operations and some of the others, in their order.
    pub(super) fn compare(&self, data: &Changes) -> Result<(), String> {
        if let Some((key, _)) = data.iter().find(|(_, value)| value.is_empty()) {
            return Err(format!(
                "the data has a value that no operation has set; {} is empty",
                quoted(key)
            ));
        }
        let value_of = |key: &str| data.get(key).map_or("", |value| &**value);
        // An operation that fits the data never harms, because it only hides what earlier ones did to its keys. So taking each
        // one that fits, from the latest on, finds an explanation if there is any.
        let mut explained = BTreeSet::new();
        for (place, operation) in self.open.iter().rev() {
            let is_visible = |key: &str| !explained.contains(key) && !self.is_replaced(key, *place);
            let visible =
                Vec::from_iter(operation.changes.iter().filter(|(key, _)| is_visible(key)));
            if visible.iter().all(|(key, value)| value_of(key) == &***value) {
                explained.extend(visible.into_iter().map(|(key, _)| &**key));
            }
        }
        let keys = self.acknowledged.keys().chain(data.keys());
        let is_wrong = |key: &&Arc<str>| {
            let expected = self.acknowledged.get(*key).map_or("", |change| &change.value);
            value_of(key) != expected && !explained.contains(&***key)
        };
        match keys.filter(is_wrong).min_by_key(|key| self.acknowledged.get(*key).map(|it| it.place))
        {
            Some(key) => Err(self.describe(key, data)),
            None => Ok(()),
        }
    }

    /// Says why a key cannot have its value. The words before the semicolon tell the kinds of failures apart.
    fn describe(&self, key: &str, data: &Changes) -> String {
        let value_of = |key: &str| data.get(key).map_or("", |value| &**value);
        let found = state(key, value_of(key));
        for (place, operation) in self.open.iter().rev() {
            let is_missing = |(key, value): &(&Arc<str>, &Arc<str>)| {
                value_of(key) != &***value && !self.is_replaced(key, *place)
            };
            // A key that is absent may as well be a lost one.
            if !value_of(key).is_empty()
                && operation.changes.get(key).is_some_and(|value| **value == *value_of(key))
                && !self.is_replaced(key, *place)
                && let Some((other, _)) = operation.changes.iter().find(is_missing)
            {
                let name = quoted(&operation.name);
                let missing = state(other, value_of(other));
                return format!(
                    "the data has only a part of an operation; {found} as {name} has asked, but {missing}"
                );
            }
        }
        match self.acknowledged.get(key) {
            Some(Change { operation, value, .. }) => format!(
                "the data lacks an acknowledged operation; after {}, {}, but now {found}",
                quoted(operation),
                state(key, value)
            ),
            None => format!("the data has a value that no operation has set; {found}"),
        }
    }
}

fn state(key: &str, value: &str) -> String {
    match value {
        "" => format!("{} does not exist", quoted(key)),
        _ => format!("{} is {}", quoted(key), quoted(value)),
    }
}

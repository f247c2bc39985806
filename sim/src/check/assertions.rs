//! Properties whose names are known only at run time, and those of the assertions in a machine.

use super::{Failure, Property, PropertyCounts, PropertyKind};
use crate::cluster::ReachedAssertion;
use crate::cluster::clock::TrueTime;
use interregnum_core::Assertion;
use litemap::LiteMap;
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

/// The beginning of the id of an assertion that must always be true.
pub(crate) const ALWAYS: &str = "always: ";
/// The beginning of the id of an assertion that must be true in some run.
pub(crate) const SOMETIMES: &str = "sometimes: ";

impl Property {
    /// The formula of an invariant whose check cannot tell when it applies. Stored results contain this text, so it must stay.
    pub const ONLY_CHECKED: &str = "a condition without an `Option`, which may be trivially true";

    /// Returns the property with this id and name. Its memory is never freed, so each is created only once in a process.
    #[must_use]
    pub fn interned(
        kind: PropertyKind,
        id: &str,
        name: &str,
        formula: &'static str,
    ) -> &'static Self {
        type Key = (PropertyKind, String, String, &'static str);
        static KNOWN: Mutex<BTreeMap<Key, &Property>> = Mutex::new(BTreeMap::new());
        let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
        known.entry((kind, id.to_owned(), name.to_owned(), formula)).or_insert_with(|| {
            let id = id.to_owned().leak();
            let name = name.to_owned().leak();
            Box::leak(Box::new(Self { id, name, formula, kind }))
        })
    }

    /// Returns the property of an assertion. One that must sometimes be true is exercised each time that it is.
    #[must_use]
    pub fn of_assertion(kind: Assertion, name: &str) -> &'static Self {
        let (kind, prefix, demand) = match kind {
            Assertion::Sometimes => (PropertyKind::Liveness, SOMETIMES, "must be true in some run"),
            _ => (PropertyKind::Invariant, ALWAYS, "must be true each time"),
        };
        Self::interned(kind, &format!("{prefix}{name}"), demand, demand)
    }
}

/// The counts of the assertions that processes have reached in a run.
#[derive(Debug, Default)]
pub(crate) struct AssertionCounts(LiteMap<(Assertion, &'static str), PropertyCounts>);

impl ReachedAssertion {
    pub(crate) fn failure(self, now: TrueTime) -> Option<Failure> {
        let Self { process, kind, name, is_true } = self;
        (kind == Assertion::Always && !is_true).then(|| {
            Failure::new(Property::of_assertion(kind, name), format!("it is false on {process}"))
                .because(now, process.node, format!("asserts `{name}`, which is false"))
        })
    }
}

impl AssertionCounts {
    pub(crate) fn add(&mut self, reached: ReachedAssertion, now: TrueTime) {
        let ReachedAssertion { kind, name, is_true, .. } = reached;
        let new_counts = || PropertyCounts::new(Property::of_assertion(kind, name));
        let counts = self.0.entry((kind, name)).or_insert_with(new_counts);
        if is_true || kind == Assertion::Always { counts.exercised(now) } else { counts.checked() }
    }

    pub(crate) fn tallies(&self) -> impl Iterator<Item = PropertyCounts> {
        self.0.values().cloned()
    }
}

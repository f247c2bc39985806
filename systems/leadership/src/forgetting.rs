//! Limits the memory of checks in long runs. A check does not judge calls and epochs that it has forgotten.

use interregnum_core::leadership::RoleId;
use interregnum_core::{CallId, FingerprintHasher, StableHash};
use litemap::LiteMap;

/// The highest number of calls without an answer that a check keeps. Users repeat their calls for as long as they wait, and
/// calls to a process that has ended are never answered.
pub(super) const KEPT_CALLS: usize = 4_096;

/// The least number of epochs or changes of each role that a check keeps.
const KEPT_PER_ROLE: u64 = 128;

/// The latest calls without an answer, each with a value.
#[derive(Clone, Debug)]
pub struct OpenCalls<V> {
    /// The value of each call, and the number of calls before it. Ids are ordered by client, and not by age.
    calls: LiteMap<CallId, (V, u64)>,
    call_count: u64,
}

impl<V> Default for OpenCalls<V> {
    fn default() -> Self {
        Self::new()
    }
}

impl<V> OpenCalls<V> {
    pub(super) const fn new() -> Self {
        Self { calls: LiteMap::new(), call_count: 0 }
    }

    /// Adds a call. If there are too many, forgets the older half.
    pub fn insert(&mut self, id: CallId, value: V) {
        if self.calls.len() >= KEPT_CALLS {
            let mut numbers: Vec<_> = self.calls.values().map(|(_, number)| *number).collect();
            let median = *numbers.select_nth_unstable(KEPT_CALLS / 2).1;
            self.calls.retain(|_, (_, number)| *number >= median);
        }
        self.calls.insert(id, (value, self.call_count));
        self.call_count += 1;
    }

    /// Removes a call. Returns its value, unless the call is forgotten.
    pub fn remove(&mut self, id: CallId) -> Option<V> {
        self.calls.remove(&id).map(|(value, _)| value)
    }

    pub(super) fn retain(&mut self, keeps: impl Fn(&V) -> bool) {
        self.calls.retain(|_, (value, _)| keeps(value));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.calls.is_empty()
    }
}

/// The order of the calls is left out, so that a search does not tell states apart by it.
impl<V: StableHash> StableHash for OpenCalls<V> {
    fn fold(&self, into: &mut FingerprintHasher) {
        (self.calls.len() as u64).fold(into);
        for (id, (value, _)) in &self.calls {
            id.fold(into);
            value.fold(into);
        }
    }
}

/// Returns the entry for an epoch or a change of a role, which is `value` if it is new. From time to time, forgets much
/// earlier ones of this role. `number` returns the number of an epoch or a change.
pub(super) fn role_entry<K: Copy + Ord, V>(
    entries: &mut LiteMap<(RoleId, K), V>,
    (role, key): (RoleId, K),
    number: fn(K) -> u64,
    value: V,
) -> &mut V {
    if number(key).is_multiple_of(KEPT_PER_ROLE / 4) && !entries.contains_key(&(role, key)) {
        let oldest = number(key).saturating_sub(KEPT_PER_ROLE);
        entries.retain(|(other, key), _| *other != role || number(*key) >= oldest);
    }
    entries.entry((role, key)).or_insert(value)
}

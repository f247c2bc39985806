//! Limits the memory of checks in long runs. A check does not judge calls and epochs that it has forgotten.

use interregnum_core::leadership::RoleId;
use litemap::LiteMap;

/// The highest number of calls without an answer that a check keeps. Users repeat their calls for as long as they wait, and
/// calls to a process that has ended are never answered.
pub(crate) const KEPT_CALLS: usize = 4_096;

/// The least number of epochs or changes of each role that a check keeps.
const KEPT_PER_ROLE: u64 = 128;

/// Returns the entry for an epoch or a change of a role, which is `value` if it is new. From time to time, forgets much
/// earlier ones of this role. `number` returns the number of an epoch or a change.
pub(crate) fn role_entry<K: Copy + Ord, V>(
    entries: &mut LiteMap<(RoleId, K), V>,
    role: RoleId,
    key: K,
    number: fn(K) -> u64,
    value: V,
) -> &mut V {
    if number(key).is_multiple_of(KEPT_PER_ROLE / 4) && !entries.contains_key(&(role, key)) {
        let oldest = number(key).saturating_sub(KEPT_PER_ROLE);
        entries.retain(|(other, key), _| *other != role || number(*key) >= oldest);
    }
    entries.entry((role, key)).or_insert(value)
}

/// Returns true if `role_entry` may have forgotten this epoch or change of a role. Its entry may then lack earlier events.
pub(crate) fn may_be_forgotten<K: Copy + Ord, V>(
    entries: &LiteMap<(RoleId, K), V>,
    role: RoleId,
    key: K,
    number: fn(K) -> u64,
) -> bool {
    let kept_until = number(key).saturating_add(KEPT_PER_ROLE);
    entries.keys().any(|(other, later)| *other == role && number(*later) > kept_until)
}

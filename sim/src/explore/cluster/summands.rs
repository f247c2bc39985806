//! The fingerprint of a state is a sum. These are the summands of its parts.

use interregnum_core::{Fingerprint, StableHash};

// The kinds of parts of a state. They keep parts of different kinds from having the same fingerprint.
const NODE: u8 = 0;
pub(super) const MESSAGE: u8 = 1;
const CHECK: u8 = 2;
const CLIENTS: u8 = 3;
const PARTITION: u8 = 4;

/// Returns the summand of a node in the fingerprint of a state.
pub(super) fn node_fingerprint(index: usize, fingerprint: Fingerprint) -> u128 {
    Fingerprint::of(&(NODE, index, fingerprint)).0
}

/// Returns the summand of a check in the fingerprint of a state.
pub(super) fn check_fingerprint(index: usize, fingerprint: Fingerprint) -> u128 {
    Fingerprint::of(&(CHECK, index, fingerprint)).0
}

/// Returns the summand of the clients in the fingerprint of a state.
pub(super) fn clients_fingerprint(clients: &[impl StableHash]) -> u128 {
    Fingerprint::of(&(CLIENTS, clients)).0
}

/// Returns the summand of a partition in the fingerprint of a state.
pub(super) fn partition_fingerprint(partition: u8) -> u128 {
    if partition == 0 { 0 } else { Fingerprint::of(&(PARTITION, partition)).0 }
}

/// Updates the fingerprint of a state, which is a sum, after one of its parts has changed.
pub(super) const fn replace_summand(fingerprint: &mut u128, old: u128, new: u128) {
    *fingerprint = fingerprint.wrapping_sub(old).wrapping_add(new);
}

//! A candidate learns that another entry was chosen than the one it is about to propose, in a slot above a gap.
//! It must not propose its entry: acceptors would later believe that this entry was chosen, and apply it.

use super::{Cluster, Envelope, led_by};
use crate::harness::{A, B, C, D, E};
use interregnum_core::consensus::LogSlot;
use interregnum_core::paxos::{Body, Settings};

/// Lets A miss slot 2 and accept slot 3 alone. Returns A's delayed request for slot 2.
fn a_misses_a_slot(cluster: &mut Cluster) -> Vec<Envelope> {
    cluster.put(B, 1);
    cluster.settle();
    // A misses slot 2.
    cluster.put(B, 2);
    cluster.take(|envelope| envelope.to == A);
    cluster.settle_among(&[B, C, D, E]);
    // A heartbeat tells A about slot 2, but A's fetch is delayed.
    cluster.end_round(B);
    cluster.deliver_to(&[A], |body| matches!(body, Body::Heartbeat { .. }));
    let late_fetch = cluster
        .take(|envelope| envelope.from == A && matches!(envelope.message.body, Body::Fetch { .. }));
    assert_eq!(late_fetch.len(), 1);
    cluster.settle_among(&[B, C, D, E]);
    cluster.in_flight.clear();
    // Only A accepts slot 3. B loses its own copy in a power failure.
    cluster.put(B, 3);
    cluster.deliver_to(&[A], |body| matches!(body, Body::Accept { .. }));
    cluster.flush(A);
    cluster.in_flight.clear();
    cluster[B].lose_power();
    cluster.restart(B);
    cluster.in_flight.clear();
    late_fetch
}

/// Restarts A and lets it prepare with B and E. Returns their delayed promises.
fn a_prepares(cluster: &mut Cluster) -> Vec<Envelope> {
    cluster.restart(A);
    cluster.in_flight.clear();
    // E hears no other node for a round.
    for _ in 0..2 {
        cluster.end_round(E);
        cluster.in_flight.clear();
    }
    for _ in 0..2 {
        cluster.end_round(A);
        cluster.deliver_to(&[B, E], |body| matches!(body, Body::Ask { .. }));
        cluster.deliver_to(&[A], |body| matches!(body, Body::Tell { .. }));
        cluster.in_flight.retain(|envelope| matches!(envelope.message.body, Body::Prepare { .. }));
    }
    cluster.flush(A);
    let prepares = cluster.take_to(&[B, E], |body| matches!(body, Body::Prepare { .. }));
    assert_eq!(prepares.len(), 2);
    cluster.deliver(prepares);
    cluster.flush(B);
    cluster.flush(E);
    let promises = cluster.take_to(&[A], |body| matches!(body, Body::Promise(_)));
    assert_eq!(promises.len(), 2);
    cluster.in_flight.clear();
    promises
}

/// Lets C, B and D continue with a higher ballot, and choose another entry for slot 3.
fn other_nodes_continue(cluster: &mut Cluster) {
    for _ in 0..2 {
        cluster.end_round(D);
        cluster.in_flight.clear();
        cluster.end_round(C);
        cluster.in_flight.clear();
    }
    for _ in 0..4 {
        cluster.end_round(C);
        cluster.settle_among(&[B, C, D]);
        cluster.in_flight.clear();
    }
    cluster.put(C, 7);
    cluster.settle_among(&[B, C, D]);
    cluster.in_flight.clear();
    cluster.end_round(C);
    cluster.settle_among(&[B, C, D]);
    cluster.in_flight.clear();
}

#[test]
fn an_overtaken_candidate_does_not_contradict_chosen_entries() {
    let mut cluster = led_by(B, &Settings { members: 5, ..Settings::default() });
    let late_fetch = a_misses_a_slot(&mut cluster);
    let promises = a_prepares(&mut cluster);
    other_nodes_continue(&mut cluster);
    // The delayed request reaches B, which answers it.
    cluster.deliver(late_fetch);
    cluster.deliver_to(&[A], |body| matches!(body, Body::Chosen(_)));
    cluster.in_flight.clear();
    // Now the promises arrive. For slot 3 they report a different entry than the one that A has just learned.
    cluster.deliver(promises);
    cluster.flush(A);
    let is_for_slot_3 = |envelope: &Envelope| {
        matches!(envelope.message.body, Body::Accept { slot: LogSlot(3), .. })
    };
    assert!(
        cluster.in_flight.iter().all(|envelope| !is_for_slot_3(envelope)),
        "{:?}",
        cluster.in_flight
    );
    assert!(!cluster.leads(A));
    assert!(cluster.probe_count("paxos/ballot-overtaken") > 0);
    cluster.assert_agreement();
}

//! A proposer waits for a snapshot of compacted slots. It may learn the slots in another way, so that the
//! snapshot arrives too late and is ignored. Or the snapshot may never arrive. The proposer must continue in
//! both cases.

use super::{Cluster, Envelope, led_by};
use crate::harness::{A, B, C};
use interregnum_core::consensus::{Consensus, LogSlot};
use interregnum_core::kv::Kv;
use interregnum_core::paxos::record::{EntryArea, entry_place, mirrored_places};
use interregnum_core::paxos::{Body, Settings};
use interregnum_core::{NodeId, SlotContent};

/// Returns a cluster that A leads. Every slot is compacted as soon as it is applied.
fn cluster() -> Cluster {
    led_by(A, &Settings { snapshot_interval: 1, retained: 0, ..Settings::default() })
}

/// Delivers the messages from `from` to `to` that match `is_wanted`, and completes the receiver's syncs.
fn deliver_and_sync(
    cluster: &mut Cluster,
    from: NodeId,
    to: NodeId,
    is_wanted: impl Fn(&Body<Kv>) -> bool,
) {
    let envelopes = cluster.take(|envelope| {
        envelope.from == from && envelope.to == to && is_wanted(&envelope.message.body)
    });
    assert!(!envelopes.is_empty(), "nothing from {from} to {to}: {:?}", cluster.in_flight);
    cluster.deliver(envelopes);
    cluster.flush(to);
}

/// Lets B prepare after a round in which it heard only C. Its prepare messages are in flight.
fn b_prepares(cluster: &mut Cluster) {
    for node in [B, C] {
        cluster.end_round(node);
        cluster.end_round(node);
    }
    cluster.in_flight.clear();
    cluster.end_round(B);
    deliver_and_sync(cluster, B, C, |body| matches!(body, Body::Ask { .. }));
    deliver_and_sync(cluster, C, B, |body| matches!(body, Body::Tell { .. }));
    cluster.in_flight.clear();
    cluster.end_round(B);
    cluster.flush(B);
}

fn prepare_and_promise(cluster: &mut Cluster, node: NodeId) {
    deliver_and_sync(cluster, B, node, |body| matches!(body, Body::Prepare { .. }));
    deliver_and_sync(cluster, node, B, |body| matches!(body, Body::Promise(_)));
}

/// Returns true if any node serves a request after some rounds.
fn serves_requests(cluster: &mut Cluster) -> bool {
    for _ in 0..20 {
        for id in cluster.ids() {
            cluster.end_round(id);
        }
        cluster.settle();
    }
    cluster.serves(100)
}

#[test]
fn a_candidate_that_catches_up_by_a_late_heartbeat_leads() {
    let mut cluster = cluster();
    // All nodes accept slot 1. Only A knows that it is chosen, and has compacted it.
    cluster.put(A, 1);
    cluster.settle();
    cluster.end_round(A);
    let late_heartbeat = cluster.take_to(&[B], |body| matches!(body, Body::Heartbeat { .. }));
    assert_eq!(
        (late_heartbeat.len(), cluster[A].machine().applied(), cluster[B].machine().applied()),
        (1, LogSlot(1), LogSlot(0))
    );
    b_prepares(&mut cluster);
    prepare_and_promise(&mut cluster, A);
    prepare_and_promise(&mut cluster, C);
    assert!(cluster.probe_count("paxos/leader-fetches-snapshot") > 0);
    assert!(!cluster.leads(B));
    cluster.deliver(late_heartbeat);
    assert_eq!(cluster[B].machine().applied(), LogSlot(1));
    assert!(cluster.leads(B), "nothing is missing any more");
    cluster.settle();
    assert!(cluster.probe_count("paxos/stale-snapshot-ignored") > 0);
    assert!(serves_requests(&mut cluster));
    cluster.assert_agreement();
}

#[test]
fn a_leader_that_catches_up_by_its_own_proposal_fills_its_open_slots() {
    let mut cluster = cluster();
    // All nodes accept slots 1 and 2. A knows only that slot 1 is chosen, and has compacted it.
    cluster.put(A, 1);
    cluster.put(A, 2);
    cluster.flush(A);
    for node in [B, C] {
        deliver_and_sync(&mut cluster, A, node, |body| matches!(body, Body::Accept { .. }));
    }
    deliver_and_sync(&mut cluster, B, A, |body| {
        matches!(body, Body::Accepted { slot: LogSlot(1), .. })
    });
    cluster.in_flight.clear();
    assert_eq!(cluster[A].machine().applied(), LogSlot(1));
    // C loses slot 2, so the promises of B and C are not enough for that slot.
    cluster[C].durable.set(entry_place(LogSlot(2), EntryArea::Zero), SlotContent::Damaged);
    cluster.restart(C);
    b_prepares(&mut cluster);
    prepare_and_promise(&mut cluster, C);
    assert!(cluster.leads(B) && cluster.probe_count("paxos/slot-left-open") > 0);
    // A's promise would be enough, but it reports a compacted slot that B has not applied.
    prepare_and_promise(&mut cluster, A);
    deliver_and_sync(&mut cluster, B, C, |body| {
        matches!(body, Body::Accept { slot: LogSlot(1), .. })
    });
    deliver_and_sync(&mut cluster, C, B, |body| matches!(body, Body::Accepted { .. }));
    assert_eq!(cluster[B].machine().applied(), LogSlot(1));
    let is_for_slot_2 = |envelope: &Envelope| {
        matches!(envelope.message.body, Body::Accept { slot: LogSlot(2), .. })
    };
    assert!(cluster.in_flight.iter().any(is_for_slot_2), "{:?}", cluster.in_flight);
    cluster[C].crash();
    cluster.settle();
    assert!(serves_requests(&mut cluster));
    cluster.assert_agreement();
}

#[test]
fn a_candidate_does_not_wait_forever_for_the_snapshot_of_a_crashed_node() {
    let mut cluster = cluster();
    // A crashes after it promised and reported a compacted slot. The other nodes have accepted the entry of
    // that slot.
    cluster.put(A, 1);
    cluster.settle();
    b_prepares(&mut cluster);
    prepare_and_promise(&mut cluster, A);
    prepare_and_promise(&mut cluster, C);
    cluster[A].crash();
    cluster.settle();
    assert!(serves_requests(&mut cluster));
    cluster.assert_agreement();
}

/// A damaged copy never returns, so the node may forget its entry. An unreadable one may return in the node's next life.
#[test]
fn a_read_error_on_the_only_copy_of_an_entry_makes_its_slot_faulty() {
    for (content, is_faulty) in [(SlotContent::Damaged, false), (SlotContent::Unreadable, true)] {
        let mut cluster = led_by(A, &Settings { mirror: true, ..Settings::default() });
        let [first, _] = mirrored_places(LogSlot(1), EntryArea::Zero);
        cluster[C].durable.set(first, content);
        cluster.restart(C);
        assert_eq!(cluster.probe_count("paxos/faulty-slot") > 0, is_faulty);
    }
}

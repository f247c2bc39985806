//! Single behaviours of PaxosLease, each with a short schedule.

use super::{Cluster, STEP, TERMS, cluster};
use crate::harness::{A, B, C, Envelope, intact};
use interregnum_core::paxos_lease::{
    Ballot, Call, CorrectRules, Fact, LossReason, Message, Reply, StartNumber, Terms, Timer, record,
};
use interregnum_core::{CallId, Deadline, DiskImage, DiskPlace, NodeId, SlotContent, Span};

/// Returns the first request of an attempt, with the usual terms.
fn prepare(ballot: Ballot) -> Message {
    Message::Prepare { ballot, terms: TERMS }
}

/// Returns the second request of an attempt, with the usual terms.
fn accept(ballot: Ballot) -> Message {
    Message::Accept { ballot, terms: TERMS }
}

/// Returns a cluster in which every node runs its first life and has sent nothing yet.
fn running_cluster(members: u8) -> Cluster<CorrectRules> {
    cluster(&CorrectRules, members).started()
}

/// Replaces the content of each place of A's disk that is not empty and lies below `slot`.
fn overwrite_below(
    cluster: &mut Cluster<CorrectRules>,
    slot: u64,
    with: SlotContent<record::Record>,
) {
    let image = cluster[A].durable.clone();
    for (place, _) in image.iter().filter(|(place, _)| place.slot.0 < slot) {
        cluster[A].durable.set(place, with);
    }
}

fn ballot(counter: u32, node: NodeId) -> Ballot {
    Ballot { counter, restart: StartNumber(1), node }
}

/// Returns a cluster in which A holds the lease in its first ballot.
fn held_by_a() -> Cluster<CorrectRules> {
    let mut cluster = running_cluster(3);
    cluster.fire(A, Timer::Attempt);
    cluster.settle();
    assert_eq!(cluster.held_ballot(A), Some(ballot(1, A)));
    cluster
}

#[test]
fn a_lease_counts_from_its_request() {
    let mut cluster = running_cluster(3);
    let requested_at = cluster[A].clock;
    cluster.fire(A, Timer::Attempt);
    cluster.pass(5);
    cluster.settle();
    let until = Deadline::after(requested_at, Span::nanos(180));
    assert_eq!(cluster.facts(), [(A, Fact::Held { ballot: ballot(1, A), until })]);
    assert!(cluster[A].timers.contains(&(Timer::Expiry, requested_at.after(Span::nanos(180)))));
    cluster.pass(12);
    assert_eq!(cluster.call(A, CallId(0), Call::Act), Some(Reply::Acted { ballot: ballot(1, A) }));
    // The timer is late, but the lease ends on time.
    cluster.pass(1);
    assert_eq!(cluster.call(A, CallId(0), Call::Act), Some(Reply::NotHolder { owner: Some(A) }));
    let lost = Fact::Lost { ballot: ballot(1, A), why: LossReason::Expired };
    assert_eq!(cluster.facts().last(), Some(&(A, lost)));
}

#[test]
fn late_answers_grant_no_lease() {
    let mut cluster = running_cluster(3);
    cluster.fire(A, Timer::Attempt);
    cluster.deliver_between(A, B);
    cluster.pass(18);
    cluster.settle();
    assert!(cluster.facts().is_empty());
    assert_eq!(cluster.probe_count("paxos-lease/promised-too-late"), 1);
}

#[test]
fn the_holder_renews_in_a_new_ballot_without_interference() {
    let mut cluster = held_by_a();
    cluster.pass(7);
    cluster.fire(B, Timer::Attempt);
    assert!(cluster.in_flight.is_empty(), "B knows that A holds it");
    cluster.fire(A, Timer::Attempt);
    cluster.settle();
    cluster.pass(17);
    assert_eq!(cluster.held_ballot(A), Some(ballot(2, A)));
    cluster.fire(A, Timer::Expiry);
    assert_eq!(cluster.held_ballot(A), Some(ballot(2, A)), "an early timer does no harm");
    assert_eq!(cluster.probe_count("paxos-lease/expiry-too-early"), 1);
}

#[test]
fn a_refused_proposer_uses_a_higher_counter() {
    let mut cluster = running_cluster(3);
    for _ in 0..3 {
        cluster.fire(B, Timer::Attempt);
    }
    cluster.deliver_between(B, C);
    cluster.fire(A, Timer::Attempt);
    cluster.settle_among(&[A, C]);
    assert!(cluster.facts().is_empty());
    cluster.fire(A, Timer::Attempt);
    cluster.settle_among(&[A, C]);
    assert_eq!(cluster.held_ballot(A), Some(ballot(4, A)));
}

#[test]
fn a_release_ends_the_ballot_it_names_and_no_later_one() {
    let mut cluster = held_by_a();
    assert_eq!(
        cluster.call(A, CallId(0), Call::Release),
        Some(Reply::Released { ballot: ballot(1, A) })
    );
    let late_releases = std::mem::take(&mut cluster.in_flight);
    assert_eq!(
        (cluster.held_ballot(A), cluster.recorded_ballot(A), cluster.recorded_ballot(B)),
        (None, None, Some(ballot(1, A)))
    );
    // B's record has expired, and A is granted the lease again.
    cluster.pass(22);
    cluster.fire(A, Timer::Attempt);
    cluster.settle();
    cluster.deliver(late_releases);
    assert_eq!([A, B, C].map(|id| cluster.recorded_ballot(id)), [Some(ballot(2, A)); 3]);
    cluster.call(A, CallId(0), Call::Release);
    cluster.settle();
    assert_eq!([A, B, C].map(|id| cluster.recorded_ballot(id)), [None; 3]);
}

#[test]
fn a_release_during_a_renewal_ends_both_ballots() {
    let mut cluster = held_by_a();
    cluster.pass(7);
    cluster.fire(A, Timer::Attempt);
    for (from, to) in [(A, B), (B, A), (A, B)] {
        cluster.deliver_between(from, to);
    }
    assert_eq!(
        [B, C].map(|id| cluster.recorded_ballot(id)),
        [Some(ballot(2, A)), Some(ballot(1, A))]
    );
    let accepted = cluster.take_between(B, A);
    cluster.take_between(A, C);
    cluster.call(A, CallId(0), Call::Release);
    cluster.settle();
    assert_eq!([A, B, C].map(|id| cluster.recorded_ballot(id)), [None; 3]);
    cluster.deliver(accepted);
    assert_eq!(cluster.held_ballot(A), None);
    cluster.fire(B, Timer::Attempt);
    cluster.settle();
    assert!(cluster.held_ballot(B).is_some());
}

#[test]
fn a_node_is_counted_once() {
    let mut cluster = running_cluster(5);
    cluster.fire(A, Timer::Attempt);
    cluster.deliver_between(A, B);
    let promise = cluster.take_between(B, A)[0];
    cluster.in_flight.clear();
    cluster.deliver([promise; 3]);
    assert!(cluster.in_flight.is_empty(), "A and B are two of five");
}

#[test]
fn a_reply_to_an_abandoned_attempt_is_ignored() {
    let mut cluster = running_cluster(3);
    cluster.fire(A, Timer::Attempt);
    cluster.deliver_between(A, B);
    let promise = cluster.take_between(B, A)[0];
    cluster.fire(A, Timer::Attempt);
    cluster.in_flight.clear();
    cluster.deliver([promise]);
    assert_eq!(cluster.in_flight, []);
    cluster.fire(A, Timer::Attempt);
    cluster.settle_among(&[A, B]);
    assert_eq!(cluster.held_ballot(A), Some(ballot(3, A)));
}

#[test]
fn a_failed_renewal_does_not_shorten_the_lease() {
    let mut cluster = held_by_a();
    cluster.pass(7);
    cluster.fire(A, Timer::Attempt);
    cluster.in_flight.clear();
    cluster.pass(10);
    assert_eq!(cluster.held_ballot(A), Some(ballot(1, A)));
    cluster.pass(1);
    assert_eq!(cluster.held_ballot(A), None);
}

#[test]
fn a_restarted_acceptor_is_silent_until_forgotten_leases_have_ended() {
    let mut cluster = held_by_a();
    cluster.restart(B);
    cluster.pass(21);
    cluster.fire(A, Timer::Attempt);
    cluster.deliver_between(A, B);
    assert_eq!(cluster.take_between(B, A), []);
    cluster.pass(1);
    cluster.fire(A, Timer::Attempt);
    cluster.settle_among(&[A, B]);
    assert_eq!(cluster.held_ballot(A), Some(ballot(3, A)));
}

#[test]
fn a_torn_start_number_is_written_again() {
    let mut cluster = running_cluster(3);
    let start = |cluster: &Cluster<CorrectRules>| cluster[A].machine().start_number();
    cluster[A].crash();
    cluster.boot(A);
    assert_eq!(start(&cluster), StartNumber(2));
    cluster[A].tear_writes();
    cluster.boot(A);
    assert_eq!(start(&cluster), StartNumber(2));
    cluster.flush(A);
    cluster[A].crash();
    cluster.boot(A);
    assert_eq!((start(&cluster), cluster.facts().len()), (StartNumber(3), 0));
}

#[test]
fn a_node_without_a_start_number_is_only_an_acceptor() {
    for content in [SlotContent::Damaged, SlotContent::Unreadable] {
        let mut cluster = running_cluster(3);
        cluster[A].crash();
        overwrite_below(&mut cluster, 3, content);
        cluster.boot(A);
        assert_eq!(cluster.facts(), [(A, Fact::Amnesiac)]);
        assert!(cluster[A].timers.is_empty());
        cluster.fire(A, Timer::Attempt);
        assert_eq!(cluster.in_flight, []);
        cluster.pass(22);
        assert!(cluster[A].machine().is_silent(&cluster[A].config, cluster[A].clock));
        assert!(cluster.flush(A), "it leaves a mark");
        cluster.fire(B, Timer::Attempt);
        cluster.settle_among(&[A, B]);
        assert_eq!(
            (cluster.held_ballot(B), cluster.recorded_ballot(A)),
            (Some(ballot(1, B)), Some(ballot(1, B)))
        );
    }
}

/// A node must not start if an earlier life may have granted longer leases than the present terms allow.
#[test]
fn a_node_halts_if_its_earlier_lease_terms_are_unreadable() {
    let mut cluster = running_cluster(3);
    cluster[A].crash();
    overwrite_below(&mut cluster, u64::MAX, SlotContent::Unreadable);
    cluster.boot(A);
    let reason = cluster.halt_reason().expect("a halt");
    assert!(reason.starts_with("the lease terms of earlier starts"), "{reason}");
}

/// A's first start cannot read the record written by the deployment, so A is only an acceptor. The second start
/// can read it.
#[test]
fn a_start_after_one_without_a_number_is_not_the_first() {
    for power_fails in [false, true] {
        let mut cluster = running_cluster(3);
        cluster[A].crash();
        let (place, record) = record::initial_record();
        cluster[A].durable = DiskImage::default();
        cluster[A].durable.set(place, SlotContent::Unreadable);
        cluster.boot(A);
        cluster.flush(A);
        cluster.pass(22);
        cluster.fire(B, Timer::Attempt);
        cluster.settle_among(&[A, B]);
        assert_eq!(cluster.held_ballot(B), Some(ballot(1, B)));
        cluster.in_flight.clear();
        match power_fails {
            true => cluster[A].lose_power(),
            false => cluster[A].crash(),
        }
        cluster[A].durable.set(place, intact(place, record));
        cluster.boot(A);
        cluster.flush(A);
        cluster.fire(C, Timer::Attempt);
        cluster.settle_among(&[A, C]);
        assert_eq!(cluster.held_ballot(C), None);
        cluster.pass(22);
        for _ in 0..2 {
            cluster.fire(A, Timer::Attempt);
            cluster.settle();
        }
        assert_eq!(cluster.held_ballot(A), Some(ballot(2, A)), "it counts its starts again");
    }
}

/// The mark of a start without a number is unreadable, damaged or misplaced. It still counts as a mark.
#[test]
fn a_damaged_mark_still_counts() {
    let (place, record) = record::initial_record();
    let mark = DiskPlace::local(0, 2);
    for content in [SlotContent::Unreadable, SlotContent::Damaged, intact(mark, record)] {
        let mut cluster = running_cluster(3);
        cluster[A].crash();
        cluster[A].durable = DiskImage::default();
        cluster[A].durable.set(place, intact(place, record));
        cluster[A].durable.set(mark, content);
        cluster.boot(A);
        cluster.flush(A);
        cluster.fire(C, Timer::Attempt);
        cluster.settle_among(&[A, C]);
        assert_eq!(cluster.held_ballot(C), None, "it is silent: {content:?}");
        cluster.pass(22);
        for _ in 0..2 {
            cluster.fire(A, Timer::Attempt);
            cluster.settle();
        }
        assert_eq!(cluster.held_ballot(A), Some(ballot(2, A)), "it counts its starts: {content:?}");
    }
}

/// The unreadable place may hold a later start number.
#[test]
fn an_older_start_number_is_not_trusted_beside_an_unreadable_one() {
    let mut cluster = running_cluster(3);
    cluster[A].crash();
    cluster[A].durable.set(DiskPlace::local(0, 1), SlotContent::Unreadable);
    cluster.boot(A);
    assert_eq!(cluster.facts(), [(A, Fact::Amnesiac)]);
}

#[test]
fn a_failed_sync_halts_a_node_that_has_not_acted() {
    let mut cluster = cluster(&CorrectRules, 3);
    cluster.boot(A);
    cluster.fire(A, Timer::Attempt);
    let prepare = prepare(ballot(1, B));
    cluster.deliver([Envelope { from: B, to: A, message: prepare }]);
    assert_eq!(cluster.in_flight, []);
    cluster.fail_sync(A);
    assert_eq!(cluster.halt_reason(), Some("a sync failed"));
}

#[test]
fn requests_in_another_nodes_ballot_are_ignored() {
    let mut cluster = running_cluster(3);
    for message in
        [prepare(ballot(9, C)), accept(Ballot::NONE), Message::Release { ballot: ballot(9, C) }]
    {
        cluster.deliver([Envelope { from: B, to: A, message }]);
    }
    assert_eq!(cluster.in_flight, []);
    assert_eq!(cluster.probe_count("paxos-lease/foreign-message"), 3);
}

/// The lease terms of some nodes during a rolling change.
const LONGER: Terms = Terms { grant: Span::nanos(3 * TERMS.grant.as_nanos()), ..TERMS };

#[test]
fn nodes_with_different_terms_ignore_each_other() {
    let mut cluster = running_cluster(3);
    cluster.restart_with(A, LONGER);
    cluster.pass(TERMS.grant.as_nanos() / STEP.as_nanos());
    cluster.fire(A, Timer::Attempt);
    cluster.flush(A);
    cluster.fire(A, Timer::Attempt);
    cluster.settle();
    assert_eq!(cluster.held_ballot(A), None);
    assert_eq!(cluster.probe_count("paxos-lease/other-terms"), 2);
    cluster.fire(B, Timer::Attempt);
    cluster.settle();
    assert!(cluster.held_ballot(B).is_some(), "those with the same terms are a majority");
}

/// B granted leases under the longer terms and forgot them. It must stay silent until they have ended, even if
/// it restarts again in the meantime.
#[test]
fn a_node_with_shorter_terms_still_observes_the_old_silence() {
    let mut cluster = cluster(&CorrectRules, 3);
    for id in cluster.ids() {
        cluster.restart_with(id, LONGER);
    }
    for starts in 1..4 {
        cluster.restart_with(B, TERMS);
        cluster.pass(LONGER.quarantine().as_nanos() / STEP.as_nanos() - 1);
        cluster.fire(B, Timer::Attempt);
        cluster.deliver([Envelope { from: A, to: B, message: prepare(ballot(starts, A)) }]);
        assert_eq!(cluster.in_flight, [], "start {starts}");
    }
    cluster.pass(1);
    cluster.fire(B, Timer::Attempt);
    assert_eq!(cluster.in_flight, [], "the new terms are not durable");
    cluster.flush(B);
    cluster.deliver([Envelope { from: A, to: B, message: prepare(ballot(4, A)) }]);
    assert_eq!(cluster.in_flight.len(), 1);
}

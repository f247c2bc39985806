//! Tests of single parts of the checks.

use super::script::ballot;
use interregnum_core::consensus::{ClientId, LogSlot, RequestId};
use interregnum_core::kv::{Kv, KvQuery};
use interregnum_core::paxos::{Ballot, Body, Call, ReadMode};
use interregnum_paxos::internals::{
    AnswerJudge, MAX_CALLS_PER_CLIENT, MESSAGE_CLASSES, MissingFactsCheck, message_class,
};
use interregnum_sim::check::Finding;
use interregnum_sim::prelude::*;

#[test]
fn classes_are_known_by_name() {
    let ballot = Ballot { round: 1, node: NodeId(0) };
    for body in [
        Body::<Kv>::Grant { ballot, sequence: 1 },
        Body::Nack { ballot, promised: ballot },
        Body::Ask { round: 1 },
    ] {
        assert!(MESSAGE_CLASSES.contains(&message_class(&body)));
    }
}

#[test]
fn calls_are_found_by_number_despite_gaps() {
    let mut answers = AnswerJudge::<Kv>::default();
    let id = |nth: u64| CallId(3 << 32 | nth);
    let numbers: Vec<u64> =
        (0..MAX_CALLS_PER_CLIENT as u64 + 5).map(|n| 7 + n * 3 + n % 2).collect();
    for &nth in &numbers {
        let client = ClientId(3);
        let request = RequestId(nth);
        let query = KvQuery::Get { key: 1 };
        let call = Call::Read { client, request, query, mode: ReadMode::Log };
        answers.on_called(TrueTime(nth), Client(3), id(nth), &call);
    }
    let (old, kept) = numbers.split_at(5);
    for &nth in kept {
        assert_eq!(answers.find(id(nth)).map(|call| call.called_at), Some(TrueTime(nth)));
        assert!(answers.find(id(nth + 1)).is_none());
    }
    assert!(old.iter().all(|nth| answers.find(id(*nth)).is_none()));
}

const NOW: TrueTime = TrueTime(7);

#[test]
fn an_acceptance_needs_a_proposer_that_reported_to_lead() {
    let mut reports = MissingFactsCheck::new(3);
    reports.on_led(NodeId(1), ballot(2, 1));
    let finding_for_acceptance =
        |reports: &MissingFactsCheck, b| reports.on_accepted(NOW, NodeId(0), b).map(|f| f.finding);
    assert_eq!(finding_for_acceptance(&reports, ballot(2, 1)), None);
    assert_eq!(
        finding_for_acceptance(&reports, ballot(1, 1)),
        None,
        "an earlier one of the same owner"
    );
    assert_eq!(finding_for_acceptance(&reports, ballot(3, 1)), Some(Finding::InconsistentEvidence));
    assert_eq!(finding_for_acceptance(&reports, ballot(1, 2)), Some(Finding::InconsistentEvidence));
    assert_eq!(
        finding_for_acceptance(&reports, ballot(1, 9)),
        None,
        "unknown nodes are not judged"
    );
}

#[test]
fn a_snapshot_needs_a_reported_state() {
    let mut reports = MissingFactsCheck::new(3);
    reports.on_state(NodeId(1), LogSlot(40));
    let finding_for_snapshot = |reports: &MissingFactsCheck, node, slot| {
        reports.on_snapshot(NOW, NodeId(node), LogSlot(slot)).map(|failure| failure.finding)
    };
    assert_eq!(finding_for_snapshot(&reports, 1, 40), None);
    assert_eq!(finding_for_snapshot(&reports, 1, 41), Some(Finding::InconsistentEvidence));
    assert_eq!(finding_for_snapshot(&reports, 0, 40), Some(Finding::InconsistentEvidence));
}

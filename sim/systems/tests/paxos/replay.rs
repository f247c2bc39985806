//! Tests of A7, A8 and A9 with scripted events. Each case has a twin that differs slightly and violates nothing.

use super::script::{Script, applied, ballot, put, read, replay};
use interregnum_core::NodeId;
use interregnum_core::consensus::{ClientId, LogEntry, LogSlot, Operation, RequestId};
use interregnum_core::kv::{Kv, KvOutput, KvQuery};
use interregnum_core::paxos::{Reply, Snapshot};
use interregnum_paxos::evidence::PaxosEvent;

#[test]
fn a7_a_durable_state_equals_the_replay() {
    let right = replay(&[put(1), put(2)]);
    let mut script = Script::new();
    script.chosen(1..=3).snapshot(1, 2, &right).assert_ok();
    assert_eq!(script.exercised("A7"), 2, "the report and the snapshot");
    script.snapshot(2, 2, &replay(&[put(1)])).assert_violated("A7");

    let mut no_sessions = right;
    no_sessions.sessions.clear();
    let mut script = Script::new();
    script.chosen(1..=2).snapshot(1, 2, &no_sessions).assert_violated("A7");
}

#[test]
fn a7_old_states_are_rebuilt() {
    let entries: Vec<_> = (1..=1_000).map(put).collect();
    let mut script = Script::new();
    script.chosen(1..=1_000);
    for slot in [1_000, 300, 299, 700, 256, 255, 1] {
        let at = usize::try_from(slot).expect("small");
        script.snapshot(0, slot, &replay(&entries[..at])).assert_ok();
    }
    assert_eq!(script.exercised("A7"), 14);
    script.snapshot(0, 512, &replay(&entries[..511])).assert_violated("A7");
}

#[test]
fn a7_a_snapshot_decides_about_a_wrong_report() {
    let right = replay(&[put(1)]);
    let wrong = replay(&[put(2)]);
    let mut false_report = Script::new();
    false_report.chosen(1..=1).report_state(1, 1, &wrong).assert_ok();
    false_report.store_snapshot(1, 1, &right).assert_inconsistent("A7");

    let mut wrong_state = Script::new();
    wrong_state
        .chosen(1..=1)
        .report_state(1, 1, &wrong)
        .store_snapshot(1, 1, &wrong)
        .assert_violated("A7");

    let mut never_written = Script::new();
    never_written.chosen(1..=1).report_state(1, 1, &wrong).finish().assert_inconsistent("A7");

    let mut later_report = Script::new();
    later_report.chosen(1..=2).report_state(1, 1, &wrong);
    later_report.report_state(1, 2, &replay(&[put(1), put(2)])).assert_ok();
    later_report.store_snapshot(1, 1, &wrong).assert_violated("A7");

    let mut crashed = Script::new();
    crashed.chosen(1..=2).report_state(1, 1, &wrong);
    crashed.snapshot(1, 2, &replay(&[put(1), put(2)])).assert_ok();
    crashed.finish().assert_inconsistent("A7");

    let mut correct = Script::new();
    correct
        .chosen(1..=1)
        .report_state(1, 1, &right)
        .store_snapshot(1, 1, &right)
        .finish()
        .assert_ok();
    assert_eq!(correct.exercised("A7"), 2);
}

#[test]
fn a7_covers_snapshots_that_are_sent() {
    let wrong = Snapshot { applied: LogSlot(1), replica: replay(&[put(2)]) };
    let mut script = Script::new();
    script.chosen(1..=1).report_state(1, 1, &wrong.replica);
    let from = NodeId(1);
    script.event(PaxosEvent::ClaimedState { from, snapshot: &wrong }).assert_violated("A7");
}

#[test]
fn a7_a_report_is_missing() {
    let right = replay(&[put(1)]);
    let mut script = Script::new();
    script.chosen(1..=1).store_snapshot(1, 1, &right).assert_inconsistent("A7");
}

#[test]
fn a7_a_state_after_slots_that_are_not_chosen() {
    let mut script = Script::new();
    script
        .chosen(1..=1)
        .report_state(1, 2, &replay(&[put(1), put(2)]))
        .finish()
        .assert_inconsistent("A7");
}

#[test]
fn a8_an_answer_equals_that_of_the_replay() {
    for (reply, is_correct) in [
        (applied(2, Some(1)), true),
        (applied(2, Some(7)), false),
        (applied(1, Some(1)), false),
        (read(2, Some(1)), false),
        (Reply::Forgotten, false),
        (Reply::NotLeader { hint: None }, true),
    ] {
        let mut script = Script::new();
        script.chosen(1..=1);
        let id = script.call_put(2);
        script.chosen(2..=2).reply(id, &reply);
        if is_correct { script.assert_ok() } else { script.assert_violated("A8") }
    }
}

#[test]
fn a8_a_request_takes_effect_once() {
    let mut script = Script::new();
    let id = script.call_put(1);
    script.chosen(1..=1).durable(&[0, 1], ballot(1, 0), 2, &put(1));
    script.reply(id, &applied(1, None)).assert_ok();
    script.reply(id, &applied(2, Some(1))).assert_violated("A8");
}

#[test]
fn a8_a_request_that_never_took_effect() {
    let mut script = Script::new();
    let id = script.call_put(2);
    script.chosen(1..=1).reply(id, &applied(1, None)).assert_violated("A8");
}

#[test]
fn a8_late_answers_to_earlier_requests() {
    let mut script = Script::new();
    let id = script.call_put(1);
    script.chosen(1..=2).reply(id, &applied(1, None)).assert_ok();
    script.call_put(2);
    script.reply(id, &Reply::Forgotten).assert_ok();
    assert_eq!(script.exercised("A8"), 2);
    script.reply(id, &applied(2, Some(1))).assert_violated("A8");
}

#[test]
fn a8_a_request_is_forgotten_only_after_a_later_one() {
    let mut script = Script::new();
    let id = script.call_put(1);
    // This depends only on the client's own calls, not on the sessions of a replica.
    script.chosen(1..=2).reply(id, &Reply::Forgotten).assert_violated("A8");
}

#[test]
fn a8_a_read_sees_the_state_it_names() {
    let mut script = Script::new();
    let id = script.call_read(0, 9);
    script.chosen(1..=3).reply(id, &read(2, Some(2))).reply(id, &read(3, Some(3))).assert_ok();
    script.reply(id, &read(1, Some(1))).assert_ok();
    script.reply(id, &read(2, Some(3))).assert_violated("A8");

    let mut wrong_kind = Script::new();
    let id = wrong_kind.call_read(0, 9);
    wrong_kind.chosen(1..=1).reply(id, &applied(1, None)).assert_violated("A8");
}

#[test]
fn a9_a_read_is_not_older_than_earlier_answers() {
    let answer_put = |script: &mut Script| {
        let id = script.call_put(2);
        script.chosen(1..=2).deliver_answer(id, &applied(2, Some(1)));
    };
    let mut stale = Script::new();
    answer_put(&mut stale);
    let id = stale.call_read(0, 3);
    stale.deliver_answer(id, &read(1, Some(1))).assert_violated("A9");

    let mut fresh = Script::new();
    answer_put(&mut fresh);
    let id = fresh.call_read(0, 3);
    fresh.deliver_answer(id, &read(2, Some(2))).assert_ok();
    assert_eq!(fresh.exercised("A9"), 1);

    let mut concurrent = Script::new();
    let early = concurrent.call_read(0, 3);
    answer_put(&mut concurrent);
    concurrent.deliver_answer(early, &read(1, Some(1))).assert_ok();
}

#[test]
fn a9_a_retried_command_may_have_taken_effect_at_its_first_call() {
    let mut script = Script::new();
    let first = script.call_put(1);
    script.chosen(1..=3);
    let other = script.call_read(1, 1);
    script.deliver_answer(other, &read(3, Some(3)));
    let retry = script.call_put(1);
    script
        .deliver_answer(first, &applied(1, None))
        .deliver_answer(retry, &applied(1, None))
        .assert_ok();
}

#[test]
fn a9_a_retried_read_counts_from_its_own_call() {
    let mut script = Script::new();
    let early = script.call_read(0, 9);
    script.chosen(1..=3);
    let other = script.call_read(1, 1);
    script.deliver_answer(other, &read(3, Some(3)));
    let retry = script.call_read(0, 9);
    script.deliver_answer(early, &read(2, Some(2))).assert_ok();
    script.deliver_answer(retry, &read(2, Some(2))).assert_violated("A9");
}

#[test]
fn a9_a_command_takes_effect_after_earlier_answers() {
    // A read of the state after slot 2 is answered. Only then does a client make the request that slot 2 holds.
    let mut script = Script::new();
    let id = script.call_read(0, 1);
    script.chosen(1..=2).deliver_answer(id, &read(2, Some(2))).assert_ok();
    let invented = script.call_put(2);
    script.deliver_answer(invented, &applied(2, Some(1))).assert_violated("A9");
}

/// A read through the log: request `request` of client 0.
fn get(request: u64) -> LogEntry<Kv> {
    LogEntry::Request {
        client: ClientId(0),
        request: RequestId(request),
        operation: Operation::Query(KvQuery::Get { key: 1 }),
    }
}

/// A late duplicate of a read is chosen after its client's next request, and has no effect. A leader then answers
/// another duplicate from its own state after that slot.
#[test]
fn a8_a_read_of_the_state_after_its_own_duplicate() {
    let late = || {
        let mut script = Script::new();
        let id = script.call_read(0, 5);
        script.chosen(1..=1).durable(&[0, 1], ballot(1, 0), 2, &put(6));
        script.durable(&[0, 1], ballot(1, 0), 3, &get(5));
        (script, id)
    };
    let (mut script, id) = late();
    script.deliver_answer(id, &read(3, Some(6))).assert_ok();
    assert_eq!(count(&script, "reads_by_lease"), 1);
    let (mut script, id) = late();
    script.reply(id, &read(3, Some(1))).assert_violated("A8");
}

#[test]
fn a9_a_read_through_the_log_has_a_slot_of_its_own() {
    let mut script = Script::new();
    script.chosen(1..=1);
    let first = script.call_read(0, 5);
    script.durable(&[0, 1], ballot(1, 0), 2, &get(5)).chosen(3..=3);
    script.deliver_answer(
        first,
        &Reply::Read { as_of: LogSlot(2), output: KvOutput::Value(Some(1)) },
    );
    script.assert_ok();
    assert_eq!(count(&script, "reads_by_log"), 1);
    assert_eq!(count(&script, "reads_by_lease"), 0);
}

#[test]
fn snapshots_taken_and_installed_are_counted_separately() {
    let replica = replay(&[put(1)]);
    let mut script = Script::new();
    script.chosen(1..=1).snapshot(0, 1, &replica);
    let snapshot = Snapshot { applied: LogSlot(1), replica: replica.clone() };
    script.event(PaxosEvent::ClaimedState { from: NodeId(0), snapshot: &snapshot });
    script.snapshot(1, 1, &replica);
    script.event(PaxosEvent::Installed { node: NodeId(2) }).snapshot(2, 1, &replica);
    script.assert_ok();
    assert_eq!((count(&script, "snapshots_taken"), count(&script, "snapshots_installed")), (2, 1));
}

fn count(script: &Script, name: &str) -> u64 {
    script
        .property_judge
        .counts()
        .iter()
        .find(|(known, _)| *known == name)
        .map_or(0, |(_, count)| *count)
}

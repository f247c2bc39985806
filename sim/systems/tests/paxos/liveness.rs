//! Tests of V1 and V7 with scripted events.

use super::script::{Script, ballot, put, read, replay};
use interregnum_core::paxos::{Ballot, Reply};
use interregnum_core::{NodeId, Span};
use interregnum_paxos::evidence::PaxosEvent;
use interregnum_paxos::{KvLoad, PaxosSettings};
use interregnum_sim::scenario::{Duration, Scenario};
use serde_json::json;

fn follow(script: &mut Script, from: u8, ballot: Ballot) {
    script.event(PaxosEvent::DurablePromised { node: NodeId(from), copy: 0, ballot });
    script.event(PaxosEvent::Granted { from: NodeId(from), ballot });
}

/// Each of these clients makes a call and gets an answer from slot 1.
fn answer_clients(script: &mut Script, clients: &[u32]) {
    for client in clients {
        let id = script.call_read(*client, 9);
        script.deliver_answer(id, &read(1, Some(1)));
    }
}

fn recover_in_slot_1(script: &mut Script) {
    follow(script, 1, ballot(1, 0));
    script.durable(&[0, 1], ballot(1, 0), 1, &put(1));
    answer_clients(script, &[0, 1]);
}

#[test]
fn a_leader_that_answers_in_time() {
    let mut script = Script::new();
    script.calm();
    recover_in_slot_1(&mut script);
    assert!(script.property_judge.is_settled());
    script.wait(1_000).finish().assert_ok();
    assert_eq!(script.exercised("V1"), 1);
}

#[test]
fn no_leader_has_a_majority() {
    let mut script = Script::new();
    script.calm();
    // Node 0 is the only node that follows the leader of ballot 3, which is node 0 itself.
    follow(&mut script, 0, ballot(3, 0));
    script.wait(300).finish().assert_violated("V1");
}

#[test]
fn a_leader_emerges_too_late() {
    let mut script = Script::new();
    script.calm().wait(101);
    follow(&mut script, 1, ballot(1, 0));
    script.assert_violated("V1");

    let mut twin = Script::new();
    twin.calm().wait(97);
    follow(&mut twin, 1, ballot(1, 0));
    twin.assert_ok();
}

#[test]
fn messages_from_before_the_calm_phase_do_not_count() {
    let mut script = Script::new();
    follow(&mut script, 1, ballot(1, 0));
    script.calm().wait(300).finish().assert_violated("V1");
}

#[test]
fn no_command_is_chosen() {
    let mut script = Script::new();
    script.durable(&[0, 1], ballot(1, 0), 1, &put(1)).calm();
    follow(&mut script, 1, ballot(1, 0));
    answer_clients(&mut script, &[0, 1]);
    assert!(!script.property_judge.is_settled());
    script.wait(300).finish().assert_violated("V1");
}

#[test]
fn one_client_is_never_answered() {
    let mut script = Script::new();
    script.calm();
    follow(&mut script, 1, ballot(1, 0));
    script.durable(&[0, 1], ballot(1, 0), 1, &put(1));
    answer_clients(&mut script, &[1]);
    script.wait(300).finish().assert_violated("V1");
}

#[test]
fn answers_to_calls_from_before_the_calm_phase_do_not_count() {
    let mut script = Script::new();
    script.durable(&[0, 1], ballot(1, 0), 1, &put(1));
    let early = script.call_read(0, 1);
    script.calm();
    script.deliver_answer(early, &read(1, Some(1)));
    follow(&mut script, 1, ballot(1, 0));
    assert!(!script.property_judge.is_settled());
}

#[test]
fn without_a_calm_phase_v1_demands_nothing() {
    let mut script = Script::new();
    script.wait(10_000).finish().assert_ok();
    assert_eq!(script.exercised("V1"), 0);
}

/// A majority follows one leader, a command is chosen in `slot`, and the clients are answered.
fn recover_in_slot(script: &mut Script, slot: u64) {
    follow(script, 1, ballot(1, 0));
    script.chosen(slot..=slot);
    answer_clients(script, &[0, 1]);
}

/// Three slots are chosen. Nodes 0 and 1 are healed, and only node 0 has applied all three.
fn with_lagging_node(mut script: Script) -> Script {
    script.chosen(1..=3).claim_upto(0, 3).claim_upto(1, 2).calm();
    assert!(!script.property_judge.is_settled());
    script
}

#[test]
fn v7_a_connected_node_never_catches_up() {
    let mut script = with_lagging_node(Script::new());
    recover_in_slot(&mut script, 4);
    script.wait(1_000).finish().assert_violated("V7");

    let mut twin = with_lagging_node(Script::new());
    recover_in_slot(&mut twin, 4);
    twin.claim_upto(1, 3);
    assert!(twin.property_judge.is_settled());
    twin.wait(1_000).finish().assert_ok();
    assert_eq!(twin.exercised("V7"), 1);
}

#[test]
fn v7_a_connected_node_catches_up_too_late() {
    let mut script = with_lagging_node(Script::new());
    script.wait(301).claim_upto(1, 3).assert_violated("V7");
    let mut twin = with_lagging_node(Script::new());
    twin.wait(298).claim_upto(1, 3).assert_ok();
}

/// If V7 is not judged, a snapshot that comes too late must still be recorded, because a pointer may name it.
#[test]
fn v7_late_snapshots_are_recorded_even_if_not_judged() {
    let state = replay(&[put(1), put(2), put(3)]);
    let late = |mut script: Script| {
        script.wait(301).snapshot(1, 3, &state).pointer(1, 3, 4);
        script
    };
    late(with_lagging_node(Script::without_liveness())).assert_ok();
    late(with_lagging_node(Script::new())).assert_violated("V7");
}

#[test]
fn v7_a_restart_forgets_what_was_applied() {
    let mut script = Script::new();
    script.chosen(1..=3).claim_upto(0, 3).claim_upto(1, 3);
    script.event(PaxosEvent::Booted { node: NodeId(1), incarnation: 2 }).calm();
    recover_in_slot(&mut script, 4);
    script.wait(1_000).finish().assert_violated("V7");
}

#[test]
fn v7_a_log_that_is_never_truncated() {
    let grown = |slots: u64| {
        let mut script = Script::new();
        script.chosen(1..=slots).claim_upto(0, slots).claim_upto(1, slots).calm();
        recover_in_slot(&mut script, slots + 1);
        script.wait(1_000);
        script
    };
    grown(10).finish().assert_violated("V7");
    grown(9).finish().assert_ok();
    let mut cut = grown(10);
    let entries: Vec<_> = (1..=5).map(put).collect();
    for node in [0, 1] {
        cut.snapshot(node, 5, &replay(&entries));
    }
    cut.finish().assert_violated("V7");
}

/// A failed sync may have made the pointer durable already. The next sync then makes it durable again.
#[test]
fn v7_a_repeated_log_start_counts_once() {
    let mut script = Script::new();
    script.chosen(1..=6);
    for applied in [2, 2, 3] {
        let entries: Vec<_> = (1..=applied).map(put).collect();
        script.snapshot(0, applied, &replay(&entries)).pointer(0, applied, applied + 1);
    }
    script.assert_ok();
}

/// A run may end early, for example because its budget of events is spent.
#[test]
fn an_open_wait_exercises_nothing() {
    let script = with_lagging_node(Script::new());
    assert_eq!((script.exercised("V1"), script.exercised("V7")), (0, 0));
}

#[test]
fn a_command_is_due_only_if_a_client_asks_for_one() {
    for asks_for_command in [false, true] {
        let mut script = Script::new();
        script.chosen(1..=1).claim_upto(0, 1).claim_upto(1, 1).calm();
        follow(&mut script, 1, ballot(1, 0));
        if asks_for_command {
            script.call_put(2);
        }
        for _ in 0..6 {
            answer_clients(script.wait(50), &[0, 1]);
        }
        script.finish();
        if asks_for_command { script.assert_violated("V1") } else { script.assert_ok() }
    }
}

/// Both clients are refused every 20 ms. A command is chosen in each of the first `busy_rounds` rounds.
fn refusing_leader(may_overload: bool, busy_rounds: u64) -> Script {
    let mut script = Script::new();
    script.property_judge.set_may_overload(may_overload);
    follow(script.calm(), 1, ballot(1, 0));
    for round in 1..=9 {
        let round_end = script.now.after(Span::millis(20));
        if round <= busy_rounds {
            script.chosen(round..=round);
        }
        for client in [0, 1] {
            let id = script.call_read(client, 9);
            script.deliver_answer(id, &Reply::Overloaded);
        }
        script.now = round_end;
    }
    script.wait(50).finish();
    script
}

#[test]
fn only_a_leader_that_stays_busy_may_refuse() {
    refusing_leader(true, 9).assert_ok();
    // The last command is chosen after the bound for a leader.
    refusing_leader(true, 7).assert_violated("V1");
    refusing_leader(false, 9).assert_violated("V1");
}

#[test]
fn a_few_clients_must_be_answered_even_with_a_window_of_one() {
    let fields =
        json!({ "version": 1, "title": "t", "system": "paxos", "cluster": { "nodes": 3 } });
    let scenario = Scenario::from_json(fields).expect("a scenario");
    let settings =
        PaxosSettings { window: 1, snapshot_every: 3, retained: 0, ..PaxosSettings::default() };
    let load = |clients| KvLoad { clients, pause: Duration(Span::millis(5)), ..KvLoad::default() };
    assert!(!settings.may_overload(&load(8), &scenario));
    assert!(settings.may_overload(&load(60), &scenario));
}

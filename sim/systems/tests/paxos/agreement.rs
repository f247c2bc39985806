//! Tests of A2 and A5 with scripted events. Each case has a twin that differs slightly and violates nothing.

use super::script::{Script, applied, ballot, put, replay};
use interregnum_core::consensus::{LogEntry, LogSlot};
use interregnum_core::kv::Kv;
use interregnum_core::paxos::record::EntryArea;
use interregnum_core::paxos::{Ballot, Promise, ReportedEntry, SlotReport};
use interregnum_core::{NodeId, NodeSet};
use interregnum_paxos::evidence::PaxosEvent;
use proptest::prelude::*;

#[test]
fn a2_a_later_ballot_proposes_another_entry() {
    let chosen = |script: &mut Script| {
        script.accept(ballot(1, 0), 1, &put(1)).durable(&[0, 1], ballot(1, 0), 1, &put(1));
    };
    let mut script = Script::new();
    chosen(&mut script);
    script.accept(ballot(2, 1), 1, &put(2)).assert_violated("A2");

    let mut twin = Script::new();
    chosen(&mut twin);
    assert_eq!(twin.exercised("A2"), 0, "within one ballot, A2 cannot be violated");
    twin.accept(ballot(2, 1), 1, &put(1)).assert_ok();
    assert_eq!(twin.exercised("A2"), 1);
}

#[test]
fn a2_another_entry_was_proposed_before_the_first_was_chosen() {
    let mut script = Script::new();
    script.durable(&[0], ballot(1, 0), 1, &put(1)).accept(ballot(2, 2), 1, &put(2)).assert_ok();
    script.durable(&[1], ballot(1, 0), 1, &put(1)).assert_violated("A2");

    let mut twin = Script::new();
    twin.durable(&[0], ballot(2, 0), 1, &put(1)).accept(ballot(1, 2), 1, &put(2));
    twin.durable(&[1], ballot(2, 0), 1, &put(1)).assert_ok();
}

#[test]
fn a2_covers_acceptances_without_an_accept() {
    let mut script = Script::new();
    script.chosen(1..=1).durable(&[2], ballot(2, 2), 1, &put(2)).assert_violated("A2");
    let mut twin = Script::new();
    twin.chosen(1..=1).durable(&[2], ballot(1, 0), 1, &put(1)).assert_ok();
    let mut other_slot = Script::new();
    other_slot.chosen(1..=1).durable(&[2], ballot(2, 2), 2, &put(2)).assert_ok();
}

#[test]
fn a4_covers_two_entries_in_one_ballot() {
    let mut script = Script::new();
    script.chosen(1..=1).accept(ballot(1, 0), 1, &put(2)).assert_violated("A4");
    let mut unchosen = Script::new();
    unchosen
        .accept(ballot(1, 0), 1, &put(1))
        .accept(ballot(1, 0), 1, &put(2))
        .assert_violated("A4");
    let mut twin = Script::new();
    twin.accept(ballot(1, 0), 1, &put(1)).accept(ballot(1, 0), 1, &put(1)).assert_ok();
    assert_eq!(twin.exercised("A4"), 1 + 1, "a new ballot, and a repetition");
}

#[test]
fn a2_a_lower_ballot_is_chosen_later() {
    let mut script = Script::new();
    script.durable(&[0], ballot(1, 0), 1, &put(1)).durable(&[1, 2], ballot(3, 1), 1, &put(2));
    script.assert_ok();
    script.durable(&[2], ballot(1, 0), 1, &put(1)).assert_violated("A2");

    let mut twin = Script::new();
    twin.durable(&[0], ballot(1, 0), 1, &put(2)).durable(&[1, 2], ballot(3, 1), 1, &put(2));
    twin.durable(&[2], ballot(1, 0), 1, &put(2)).assert_ok();
}

/// A function that makes a claim.
type Claim<'c, T> = &'c dyn Fn(&mut Script, T);

/// Drops the result of a chain of calls.
fn ignore(_: &mut Script) {}

#[test]
fn a5_an_entry_needs_a_majority_of_distinct_nodes_in_one_ballot() {
    let claims = |act: &dyn Fn(&mut Script)| {
        let mut script = Script::new();
        act(&mut script);
        script.claim_upto(0, 1).finding().is_some()
    };
    let one = put(1);
    assert!(claims(&|_| ()), "no acceptance");
    assert!(claims(&|s| ignore(s.durable(&[0, 0, 0], ballot(1, 0), 1, &put(1)))), "one node");
    assert!(claims(&|s| ignore(s.durable(&[0, 3], ballot(1, 0), 1, &put(1)))), "an unknown node");
    assert!(
        claims(&|s| {
            s.durable(&[0], ballot(1, 0), 1, &one).durable(&[1, 1], ballot(2, 1), 1, &one);
        }),
        "votes of two ballots"
    );
    assert!(claims(&|s| ignore(s.durable(&[0, 1], ballot(1, 0), 2, &one))), "another slot");
    assert!(
        claims(&|s| ignore(s.accept(ballot(1, 0), 1, &one).accept(ballot(1, 0), 1, &one))),
        "only proposed"
    );
    assert!(!claims(&|s| ignore(s.durable(&[0, 2], ballot(1, 0), 1, &one))), "chosen");
}

#[test]
fn a5_every_way_to_claim_a_prefix() {
    let promise = |chosen_upto: u64, log_start: u64| Promise {
        ballot: ballot(2, 2),
        first: LogSlot::FIRST,
        log_start: LogSlot(log_start),
        chosen_upto: LogSlot(chosen_upto),
        reports: Vec::new(),
    };
    let claims: [Claim<u64>; 6] = [
        &|s, k| ignore(s.claim_upto(1, k)),
        &|s, k| {
            let slot = LogSlot(9);
            let entry = &put(9);
            let from = NodeId(0);
            let ballot = ballot(1, 0);
            s.event(PaxosEvent::Accept { from, ballot, slot, entry, chosen_upto: LogSlot(k) });
        },
        &|s, k| s.send_promise(&promise(k, 1)),
        &|s, k| s.send_promise(&promise(0, k + 1)),
        &|s, k| ignore(s.pointer(1, k, 1)),
        &|s, k| {
            let id = s.call_put(3);
            s.reply(id, &applied(k, None));
        },
    ];
    for (number, claim) in claims.iter().enumerate() {
        let mut script = Script::new();
        claim(script.chosen(1..=2), 3);
        script.assert_violated("A5");
        let mut twin = Script::new();
        claim(twin.chosen(1..=3), 3);
        assert_ne!(twin.finding().map(|(id, _)| id), Some("A5"), "claim {number}");
        assert_eq!(twin.exercised("A5"), 1, "claim {number}");
    }
}

#[test]
fn a5_a_gap_ends_the_prefix() {
    let mut script = Script::new();
    script.chosen(1..=1).chosen(3..=3).claim_upto(0, 1).assert_ok();
    script.claim_upto(0, 3).assert_violated("A5");
}

#[test]
fn a5_a_snapshot_covers_slots_that_are_not_chosen() {
    let mut script = Script::new();
    script.chosen(1..=1).snapshot(0, 2, &replay(&[put(1), put(2)])).assert_violated("A5");
}

#[test]
fn a5_a_node_treats_another_entry_as_chosen() {
    let promise = |entry: LogEntry<Kv>| Promise {
        ballot: ballot(2, 2),
        first: LogSlot::FIRST,
        log_start: LogSlot::FIRST,
        chosen_upto: LogSlot::ZERO,
        reports: vec![SlotReport { slot: LogSlot(1), held: ReportedEntry::Chosen { entry } }],
    };
    let claims: [Claim<LogEntry<Kv>>; 3] = [
        &|s, entry| ignore(s.send_batch(1, &[entry])),
        &|s, entry| {
            let node = NodeId(2);
            let slot = LogSlot(1);
            let entry = &entry;
            s.event(PaxosEvent::DurableChosen { node, slot, entry, lane: EntryArea::Zero });
        },
        &|s, entry| s.send_promise(&promise(entry)),
    ];
    for claim in claims {
        let mut unchosen = Script::new();
        claim(unchosen.durable(&[0], ballot(1, 0), 1, &put(1)), put(1));
        unchosen.assert_violated("A5");
        let mut other = Script::new();
        claim(other.chosen(1..=1), put(2));
        other.assert_violated("A5");
        let mut twin = Script::new();
        claim(twin.chosen(1..=1), put(1));
        twin.assert_ok();
        assert_eq!(twin.exercised("A5"), 1);
    }
}

#[test]
fn memory_use_is_bounded() {
    let mut script = Script::new();
    let mut sizes = Vec::new();
    let mut replica = replay(&[]);
    for slot in 1..=50_000_u64 {
        script.chosen(slot..=slot);
        replica.apply(LogSlot(slot), &put(slot));
        if slot.is_multiple_of(1_000) {
            for node in [0, 1, 2] {
                script.snapshot(node, slot, &replica).pointer(node, slot, slot - 500);
                script.erase(node, 1..slot - 500);
            }
            sizes.push(script.property_judge.slots_kept());
        }
    }
    script.assert_ok();
    assert!(sizes.iter().all(|kept| *kept < 1_000), "{sizes:?}");

    // A node that never restarts does not make the judge keep everything.
    let mut lone = Script::new();
    lone.chosen(1..=150_000);
    assert!(lone.property_judge.slots_kept() < 70_000, "{}", lone.property_judge.slots_kept());
}

/// An event for slot 1: an accept is sent, or an acceptance becomes durable at `node`.
#[derive(Clone, Copy, Debug)]
struct Step {
    node: Option<u8>,
    ballot: Ballot,
    value: u64,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = (prop::option::of(0..3_u8), 1..4_u64, 1..3_u64)
        .prop_map(|(node, round, value)| Step { node, ballot: ballot(round, 0), value });
    prop::collection::vec(step, 1..14)
}

/// Evaluates A2 and the first half of A4 over all past steps, as the paper defines them.
fn violated(past: &[Step]) -> bool {
    let chosen = |of: &Step| {
        let is_same_proposal = |s: &&Step| s.ballot == of.ballot && s.value == of.value;
        let nodes: NodeSet =
            past.iter().filter(is_same_proposal).filter_map(|s| s.node.map(NodeId)).collect();
        nodes.len() >= 2
    };
    let is_contradicted =
        |of: &Step| past.iter().any(|s| s.ballot == of.ballot && s.value != of.value);
    past.iter().any(is_contradicted)
        || past
            .iter()
            .filter(|of| chosen(of))
            .any(|of| past.iter().any(|other| other.ballot >= of.ballot && other.value != of.value))
}

proptest! {
    #[test]
    fn a2_and_a4_fire_exactly_when_a_formula_is_false(steps in steps()) {
        let mut script = Script::new();
        for (index, step) in steps.iter().enumerate() {
            match step.node {
                Some(node) => script.durable(&[node], step.ballot, 1, &put(step.value)),
                None => script.accept(step.ballot, 1, &put(step.value)),
            };
            // These steps use one area of the disk and may overwrite a chosen entry, which violates A3.
            if script.finding().is_some_and(|(property, _)| property == "A3") {
                return Ok(());
            }
            prop_assert_eq!(script.finding().is_some(), violated(&steps[..=index]), "step {}", index);
        }
    }
}

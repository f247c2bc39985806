//! Tests of A1, A3, A4 and A6 with scripted events. Each case has a twin that differs slightly and violates nothing.

use super::script::{Script, ballot, put, replay};
use interregnum_core::NodeId;
use interregnum_core::consensus::LogSlot;
use interregnum_core::kv::Kv;
use interregnum_core::paxos::record::EntryArea;
use interregnum_core::paxos::{Ballot, Promise, ReportedEntry, SlotReport};
use interregnum_paxos::evidence::PaxosEvent;

/// One copy of `node`'s promise becomes durable.
fn store_promise(script: &mut Script, node: u8, ballot: Ballot) {
    script.event(PaxosEvent::DurablePromised { node: NodeId(node), copy: 0, ballot });
}

/// `node` promises `ballot`. It reports these slots, from `first` on.
fn promise(
    script: &mut Script,
    node: u8,
    ballot: Ballot,
    first: u64,
    log_start: u64,
    reports: &[(u64, ReportedEntry<Kv>)],
) {
    let slot_report = |(slot, held): &(u64, ReportedEntry<Kv>)| SlotReport {
        slot: LogSlot(*slot),
        held: held.clone(),
    };
    let promise = Promise {
        ballot,
        first: LogSlot(first),
        log_start: LogSlot(log_start),
        chosen_upto: LogSlot::ZERO,
        reports: reports.iter().map(slot_report).collect(),
    };
    store_promise(script, node, ballot);
    script.event(PaxosEvent::Promised { from: NodeId(node), promise: &promise });
}

fn acknowledge(script: &mut Script, node: u8, ballot: Ballot, slot: u64) {
    script.event(PaxosEvent::Acknowledged { from: NodeId(node), ballot, slot: LogSlot(slot) });
}

#[test]
fn a1_a_promise_is_durable_before_messages_reveal_it() {
    let messages: [&dyn Fn(&mut Script); 2] = [&|s| acknowledge(s, 1, ballot(2, 0), 1), &|s| {
        s.event(PaxosEvent::Granted { from: NodeId(1), ballot: ballot(2, 0) });
    }];
    for reveal in messages {
        let mut script = Script::new();
        store_promise(&mut script, 1, ballot(1, 0));
        reveal(&mut script);
        script.assert_violated("A1");
        let mut twin = Script::new();
        store_promise(&mut twin, 1, ballot(2, 0));
        reveal(&mut twin);
        twin.assert_ok();
    }
    let mut lowered = Script::new();
    promise(&mut lowered, 1, ballot(2, 0), 1, 1, &[]);
    lowered.assert_ok();
    store_promise(&mut lowered, 1, ballot(1, 0));
    lowered.assert_violated("A1");
}

/// A description of a promise, its first slot and log start, its reports, and whether the promise is correct.
type PromiseCase<'a> = (&'a str, (u64, u64), &'a [(u64, ReportedEntry<Kv>)], bool);

#[test]
fn a1_a_promise_reports_all_slots_acknowledged_below_it() {
    let accepted = |round| ReportedEntry::Accepted { ballot: ballot(round, 0), entry: put(1) };
    let rows: [PromiseCase<'_>; 8] = [
        ("nothing", (1, 1), &[], false),
        ("another slot", (1, 1), &[(2, accepted(1))], false),
        ("an older acceptance", (1, 1), &[(1, accepted(1))], false),
        ("the same", (1, 1), &[(1, accepted(2))], true),
        ("a newer one", (1, 1), &[(1, accepted(3))], true),
        ("chosen", (1, 1), &[(1, ReportedEntry::Chosen { entry: put(1) })], true),
        ("damaged", (1, 1), &[(1, ReportedEntry::Faulty)], true),
        ("below the log", (1, 2), &[], true),
    ];
    for (what, bounds, reports, is_correct) in rows {
        // Tests both orders: the node acknowledges the slot before the promise, or after it.
        for before in [true, false] {
            let mut script = Script::new();
            script.chosen(1..=1).durable(&[2], ballot(2, 0), 1, &put(1));
            store_promise(&mut script, 2, ballot(2, 0));
            if before {
                acknowledge(&mut script, 2, ballot(2, 0), 1);
            }
            let (first, log_start) = bounds;
            promise(&mut script, 2, ballot(4, 1), first, log_start, reports);
            if !before {
                acknowledge(&mut script, 2, ballot(2, 0), 1);
            }
            let violated_property = script.finding().map(|(property, _)| property);
            assert_eq!(
                violated_property.is_none(),
                is_correct,
                "{what}, {before}: {violated_property:?}"
            );
            assert!(
                violated_property.is_none_or(|property| property == "A1"),
                "{what}: {violated_property:?}"
            );
        }
    }
}

#[test]
fn a1_a_node_keeps_its_promise_to_itself() {
    let node = NodeId(2);
    let old = ballot(2, 0);
    let own = ballot(4, 2);
    let slot = LogSlot(1);
    let entry = &put(1);
    let lane = EntryArea::Zero;
    for (may_disks_fail, is_late) in [(false, false), (false, true), (true, false), (true, true)] {
        let mut script = Script::new();
        script.accept(old, 1, entry);
        if !is_late {
            script.durable(&[2], old, 1, entry);
        }
        for copy in 0..2 {
            script.event(PaxosEvent::DurablePromised { node, copy, ballot: own });
        }
        script.event(match may_disks_fail {
            true => PaxosEvent::Stored { node, ballot: old, slot, entry, lane },
            false => PaxosEvent::DurableAccepted { node, ballot: old, slot, entry, lane },
        });
        script.assert_ok();
        acknowledge(&mut script, 2, old, 1);
        if is_late {
            script.assert_violated("A1");
            assert_eq!(script.facts()[0].2, "its promise of b4.n2 became durable");
        } else {
            script.assert_ok();
        }
    }
}

#[test]
fn a1_a_promise_also_binds_slots_that_it_need_not_report() {
    let node = NodeId(2);
    let old = ballot(2, 0);
    let new = ballot(4, 1);
    let mut script = Script::new();
    script.accept(old, 1, &put(1));
    for copy in 0..2 {
        script.event(PaxosEvent::DurablePromised { node, copy, ballot: new });
    }
    promise(&mut script, 2, new, 2, 1, &[]);
    script.durable(&[2], old, 1, &put(1));
    script.assert_ok();
    acknowledge(&mut script, 2, old, 1);
    script.assert_violated("A1");
}

/// The failure lists both contradicting messages with their times, in either order.
#[test]
fn a1_lists_both_contradicting_messages() {
    let old = ballot(2, 0);
    let new = ballot(4, 1);
    let node = Some(2);
    let accepts = |script: &mut Script| acknowledge(script, 2, old, 1);
    let omits = |script: &mut Script| promise(script, 2, new, 1, 1, &[]);
    let accepted = "acknowledges s1 in b2.n0";
    let omitted = "promises b4.n1 without an entry for s1 from b2.n0 or above";
    let mut script = Script::new();
    store_promise(&mut script, 2, old);
    accepts(&mut script);
    // A repeated message does not change the time of the first.
    accepts(&mut script);
    omits(&mut script);
    assert_eq!(script.facts(), [(2, node, accepted), (5, node, omitted)]);

    let mut script = Script::new();
    omits(&mut script);
    accepts(&mut script);
    assert_eq!(script.facts(), [(2, node, omitted), (3, node, accepted)]);

    let mut script = Script::new();
    omits(&mut script);
    store_promise(&mut script, 2, old);
    let accepted_in = "a copy of its promise of b2.n0 became durable";
    assert_eq!(script.facts(), [(2, node, "sent a promise in b4.n1"), (3, node, accepted_in)]);

    let mut script = Script::new();
    store_promise(&mut script, 2, old);
    script.event(PaxosEvent::Granted { from: NodeId(2), ballot: new });
    assert_eq!(script.facts(), [(1, node, accepted_in), (2, node, "sent a grant in b4.n1")]);

    let mut script = Script::new();
    script.event(PaxosEvent::Forgot { node: NodeId(2) });
    accepts(&mut script);
    let forgot = "started without its promise";
    assert_eq!(script.facts(), [(1, node, forgot), (2, node, "sent an acceptance")]);
}

#[test]
fn a1_covers_only_lower_ballots_and_the_slots_asked_for() {
    let mut script = Script::new();
    store_promise(&mut script, 1, ballot(3, 0));
    acknowledge(&mut script, 1, ballot(3, 0), 1);
    promise(&mut script, 1, ballot(3, 0), 1, 1, &[]);
    promise(&mut script, 1, ballot(4, 0), 2, 1, &[]);
    acknowledge(&mut script, 1, ballot(4, 0), 2);
    script.assert_ok();
}

#[test]
fn a4_a_ballot_is_used_in_one_life() {
    let used: [&dyn Fn(&mut Script); 3] = [
        &|s| {
            s.event(PaxosEvent::Prepared { from: NodeId(0), ballot: ballot(1, 0) });
        },
        &|s| {
            s.accept(ballot(1, 0), 1, &put(1));
        },
        &|s| {
            let from = NodeId(0);
            let chosen_upto = LogSlot::ZERO;
            s.event(PaxosEvent::Beaten { from, ballot: ballot(1, 0), chosen_upto });
        },
    ];
    let reboot = |script: &mut Script, incarnation| {
        script.event(PaxosEvent::Booted { node: NodeId(0), incarnation });
    };
    for (first, second) in [(0, 0), (0, 1), (1, 2), (2, 0)] {
        let mut script = Script::new();
        reboot(&mut script, 1);
        used[first](&mut script);
        used[second](&mut script);
        script.assert_ok();
        reboot(&mut script, 2);
        script.event(PaxosEvent::Prepared { from: NodeId(0), ballot: ballot(2, 0) }).assert_ok();
        used[second](&mut script);
        script.assert_violated("A4");
    }
}

#[test]
fn a4_a_ballot_has_one_owner() {
    let mut script = Script::new();
    script
        .event(PaxosEvent::Prepared { from: NodeId(1), ballot: ballot(1, 0) })
        .assert_violated("A4");
}

#[test]
fn a3_a_majority_erases_a_chosen_entry() {
    let mut script = Script::new();
    script.chosen(1..=1);
    script.erase(1, 1..2).assert_violated("A3");

    // With a spare copy, the same erasure is harmless.
    let mut spare = Script::new();
    spare.chosen(1..=1).durable(&[2], ballot(1, 0), 1, &put(1));
    spare.erase(1, 1..2).assert_ok();
    assert_eq!(spare.exercised("A3"), 2, "when chosen, and when erased");
    spare.erase(0, 1..2).assert_violated("A3");

    let mut saved = Script::new();
    saved.chosen(1..=1).snapshot(1, 1, &replay(&[put(1)]));
    let mut unpointed = Script::new();
    unpointed.chosen(1..=1).snapshot(1, 1, &replay(&[put(1)]));
    unpointed.erase(1, 1..2).assert_violated("A3");
    saved.pointer(1, 1, 2);
    saved.erase(1, 1..2).assert_ok();

    let mut unchosen = Script::new();
    unchosen.durable(&[1], ballot(1, 0), 1, &put(1));
    unchosen.erase(1, 1..2).assert_ok();
}

#[test]
fn a3_an_acceptance_overwrites_a_chosen_entry() {
    let accepted_in = |area: EntryArea| {
        let mut script = Script::new();
        script.chosen(1..=1);
        let node = NodeId(1);
        let ballot = ballot(1, 2);
        let slot = LogSlot(1);
        let entry = &put(1);
        // An acceptance in a higher ballot also holds the entry. One in a lower ballot does not, unless it is in the
        // other area.
        script
            .event(PaxosEvent::DurableAccepted { node, ballot, slot, entry, lane: area })
            .assert_ok();
        let entry = &put(3);
        let ballot = super::script::ballot(0, 2);
        script.event(PaxosEvent::DurableAccepted { node, ballot, slot, entry, lane: area });
        script
    };
    accepted_in(EntryArea::Zero).assert_violated("A3");
    accepted_in(EntryArea::One).assert_ok();
}

#[test]
fn a3_a_record_of_a_chosen_entry_counts() {
    let mut script = Script::new();
    script.chosen(1..=1);
    let node = NodeId(2);
    let slot = LogSlot(1);
    let entry = &put(1);
    script.event(PaxosEvent::DurableChosen { node, slot, entry, lane: EntryArea::One });
    script.erase(1, 1..9).assert_ok();
    script.erase(2, 1..9).assert_violated("A3");
}

#[test]
fn a6_the_snapshot_covers_what_was_cut_from_the_log() {
    let state = |upto: u64| replay(&(1..=upto).map(put).collect::<Vec<_>>());
    let mut script = Script::new();
    script.chosen(1..=5).snapshot(1, 3, &state(3)).pointer(1, 3, 4).assert_ok();
    assert_eq!(script.exercised("A6"), 2, "the snapshot and the pointer");
    let mut above = Script::new();
    above.chosen(1..=5).snapshot(1, 3, &state(3)).pointer(1, 3, 5).assert_violated("A6");
    let mut never_stored = Script::new();
    never_stored.chosen(1..=5).pointer(1, 3, 4).assert_violated("A6");
    let mut replaced = Script::new();
    replaced.chosen(1..=5).snapshot(1, 3, &state(3)).pointer(1, 3, 4);
    replaced.next_snapshot_places[1] = 0;
    replaced.snapshot(1, 2, &state(2)).assert_violated("A6");
}

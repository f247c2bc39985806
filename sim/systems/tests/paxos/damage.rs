//! Tests of A1, A2, A3 and A6 with damaged disks: lost data excuses a node, and all other rules still apply. Each case
//! has a twin that differs slightly and is not excused.

use super::script::{Script, ballot, put, replay};
use interregnum_core::NodeId;
use interregnum_core::consensus::LogSlot;
use interregnum_core::paxos::record::EntryArea;
use interregnum_paxos::evidence::PaxosEvent;
use interregnum_paxos::internals::DiskPart;

fn store_promise(script: &mut Script, copy: usize, round: u64) {
    script.event(PaxosEvent::DurablePromised { node: NodeId(1), copy, ballot: ballot(round, 0) });
}

/// Returns a cluster in which both copies of node 1 hold the promise of this round.
fn with_promise(round: u64) -> Script {
    let mut script = Script::new();
    store_promise(&mut script, 0, round);
    store_promise(&mut script, 1, round);
    script
}

fn damage(script: &mut Script, node: u8, part: DiskPart) -> &mut Script {
    script.event(PaxosEvent::Damaged { node: NodeId(node), part, torn: false })
}

fn grant(script: &mut Script, round: u64) {
    script.event(PaxosEvent::Granted { from: NodeId(1), ballot: ballot(round, 0) });
}

/// A power failure destroys a part of `node`'s disk that the node was writing.
fn tear(script: &mut Script, node: u8, part: DiskPart) -> &mut Script {
    script.event(PaxosEvent::Damaged { node: NodeId(node), part, torn: true })
}

#[test]
fn a1_one_copy_may_decay_if_both_hold_the_promise() {
    for is_in_both_copies in [true, false] {
        let mut script = Script::new();
        store_promise(&mut script, 0, 2);
        store_promise(&mut script, 1, if is_in_both_copies { 2 } else { 1 });
        grant(&mut script, 2);
        script.assert_ok();
        damage(&mut script, 1, DiskPart::Promise(0));
        if is_in_both_copies { script.assert_ok() } else { script.assert_violated("A1") }
    }
}

#[test]
fn a1_only_a_fault_may_lower_one_copy_of_a_promise() {
    for is_overwritten in [true, false] {
        let mut script = with_promise(2);
        grant(&mut script, 2);
        if is_overwritten {
            store_promise(&mut script, 0, 1);
        } else {
            damage(&mut script, 1, DiskPart::Promise(0));
            store_promise(&mut script, 1, 3);
            grant(&mut script, 3);
        }
        script.assert_ok();
        let held_back = script.property_judge.held_back().map(|failure| failure.property.id);
        assert_eq!(held_back, is_overwritten.then_some("A1"));
    }
}

#[test]
fn a1_two_torn_copies_are_no_excuse_but_one_torn_and_one_decayed_are() {
    for second_copy_decays in [true, false] {
        let mut script = with_promise(2);
        grant(&mut script, 2);
        tear(&mut script, 1, DiskPart::Promise(0)).assert_ok();
        if second_copy_decays {
            damage(&mut script, 1, DiskPart::Promise(1)).assert_ok();
        } else {
            tear(&mut script, 1, DiskPart::Promise(1)).assert_violated("A1");
        }
    }
    // A torn copy that was written again counts like any other.
    let mut healed = with_promise(2);
    grant(&mut healed, 2);
    tear(&mut healed, 1, DiskPart::Promise(0)).assert_ok();
    store_promise(&mut healed, 0, 2);
    tear(&mut healed, 1, DiskPart::Promise(1)).assert_ok();
}

#[test]
fn a1_a_lost_promise_is_excused_until_a_new_one_is_durable() {
    let without_promise = || {
        let mut script = with_promise(2);
        grant(&mut script, 2);
        damage(&mut script, 1, DiskPart::Promise(0));
        damage(&mut script, 1, DiskPart::Promise(1)).assert_ok();
        script
    };
    let mut remembered = without_promise();
    store_promise(&mut remembered, 0, 3);
    remembered.assert_ok();
    let mut lower = without_promise();
    store_promise(&mut lower, 0, 1);
    lower.assert_violated("A1");
    // Without its format record, the disk does not belong to any node.
    let mut nameless = without_promise();
    damage(&mut nameless, 1, DiskPart::Format);
    store_promise(&mut nameless, 0, 1);
    nameless.assert_ok();
}

#[test]
fn a1_a_node_that_starts_without_its_promise_takes_no_part() {
    let from = NodeId(1);
    let first = ballot(1, 1);
    let parts: [&dyn Fn(&mut Script); 4] = [
        &|s| {
            s.event(PaxosEvent::Prepared { from, ballot: first });
        },
        &|s| {
            s.accept(first, 1, &put(1));
        },
        &|s| grant(s, 0),
        &|s| {
            s.event(PaxosEvent::Acknowledged { from, ballot: ballot(0, 0), slot: LogSlot(1) });
        },
    ];
    for part in parts {
        let booted = |incarnation| PaxosEvent::Booted { node: from, incarnation };
        let mut well = with_promise(1);
        part(well.event(booted(1)));
        well.assert_ok();
        let mut script = with_promise(1);
        part(script.event(booted(1)).event(PaxosEvent::Forgot { node: from }));
        script.assert_violated("A1");
        // The next life may be able to read the promise.
        let mut later = with_promise(1);
        part(later.event(PaxosEvent::Forgot { node: from }).event(booted(2)));
        later.assert_ok();
    }
}

#[test]
fn a2_an_acceptance_counts_once_its_node_knows_of_it() {
    for is_known in [true, false] {
        let mut script = Script::new();
        script.durable(&[0], ballot(1, 0), 1, &put(1));
        let node = NodeId(1);
        let ballot = ballot(1, 0);
        let slot = LogSlot(1);
        let entry = &put(1);
        script.event(PaxosEvent::Stored { node, ballot, slot, entry, lane: EntryArea::Zero });
        if is_known {
            script.event(PaxosEvent::Counted { node, ballot, slot, entry });
        }
        script.accept(super::script::ballot(2, 2), 1, &put(2));
        if is_known { script.assert_violated("A2") } else { script.assert_ok() }
    }
}

/// Returns a cluster in which all nodes hold the entry chosen in slot 1.
fn with_slot_1_on_all_disks() -> Script {
    let mut script = Script::new();
    script.chosen(1..=1).durable(&[2], ballot(1, 0), 1, &put(1));
    script
}

/// Nodes 0 and 1 erase slot 1. Too few holders are left, unless node 0 is excused.
fn erase_on_two_nodes(script: &mut Script, excused: bool) {
    script.erase(0, 1..2).erase(1, 1..2);
    if excused { script.assert_ok() } else { script.assert_violated("A3") }
}

#[test]
fn a3_damage_excuses_a_node_that_held_the_slot() {
    erase_on_two_nodes(&mut with_slot_1_on_all_disks(), false);
    let with_damage = |area| {
        let mut script = with_slot_1_on_all_disks();
        damage(&mut script, 0, DiskPart::Entry(LogSlot(1), area)).assert_ok();
        script
    };
    erase_on_two_nodes(&mut with_damage(EntryArea::Zero), true);
    // Damage to the other area, which held no record, does not excuse the node.
    erase_on_two_nodes(&mut with_damage(EntryArea::One), false);
    // A new durable record ends the excuse.
    let mut healed = with_damage(EntryArea::Zero);
    healed.durable(&[0], ballot(2, 0), 1, &put(1)).assert_ok();
    erase_on_two_nodes(&mut healed, false);
}

#[test]
fn a3_a_record_torn_by_its_own_node_is_no_excuse() {
    let entry = DiskPart::Entry(LogSlot(1), EntryArea::Zero);
    // Two of three nodes still hold the entry after one loss, but not after two.
    let mut script = with_slot_1_on_all_disks();
    tear(&mut script, 0, entry).assert_ok();
    tear(&mut script, 1, entry).assert_violated("A3");
    // No node relied on the other area.
    let mut other = with_slot_1_on_all_disks();
    for node in 0..2 {
        tear(&mut other, node, DiskPart::Entry(LogSlot(1), EntryArea::One)).assert_ok();
    }
    // A torn write to one of two copies leaves the other copy intact.
    let mut mirrored = with_slot_1_on_all_disks();
    for node in 0..2 {
        tear(&mut mirrored, node, DiskPart::Mirrored(LogSlot(1), EntryArea::Zero)).assert_ok();
    }
}

#[test]
fn a3_a_lost_disk_excuses_its_node_from_all_slots() {
    let after = |lose: fn(&mut Script), excused| {
        let mut script = with_slot_1_on_all_disks();
        lose(&mut script);
        erase_on_two_nodes(&mut script, excused);
    };
    after(|s| s.event(PaxosEvent::Replaced { node: NodeId(0) }).assert_ok(), true);
    after(|s| damage(s, 0, DiskPart::Format).assert_ok(), true);
    after(
        |s| {
            for at in 0..2 {
                damage(s, 0, DiskPart::Promise(at)).assert_ok();
            }
        },
        true,
    );
    after(|s| damage(s, 0, DiskPart::Promise(1)).assert_ok(), false);
}

#[test]
fn a3_a_lost_snapshot_excuses_its_node_from_the_slots_it_covered() {
    for (place, excused) in [(0, true), (1, false)] {
        let mut script = with_slot_1_on_all_disks();
        script.durable(&[0, 1, 2], ballot(1, 0), 2, &put(2));
        script.snapshot(0, 1, &replay(&[put(1)])).pointer(0, 1, 2);
        damage(&mut script, 0, DiskPart::Snapshot(place)).assert_ok();
        if excused {
            erase_on_two_nodes(&mut script, true);
            // The excuse does not cover slots above the snapshot.
            script.erase(0, 2..3).erase(1, 2..3).assert_violated("A3");
        } else {
            // The other place held no snapshot, so the slot is still covered.
            erase_on_two_nodes(&mut script, true);
            script.store_snapshot(0, 0, &replay(&[])).pointer(0, 0, 1).assert_violated("A3");
        }
    }
}

#[test]
fn a3_a_snapshot_lost_before_its_pointer_excuses_only_from_its_slots() {
    // The slot that the pointer names, if there is a pointer. The lost snapshot covered slot 1.
    for (named, excused) in [(Some(1), true), (None, false), (Some(2), false)] {
        let mut script = with_slot_1_on_all_disks();
        script.durable(&[0, 1, 2], ballot(1, 0), 2, &put(2));
        script.snapshot(0, 1, &replay(&[put(1)]));
        damage(&mut script, 0, DiskPart::Snapshot(0)).assert_ok();
        if let Some(applied) = named {
            script.pointer(0, applied, applied + 1).assert_ok();
        }
        erase_on_two_nodes(&mut script, excused);
    }
}

#[test]
fn a6_does_not_demand_a_snapshot_that_a_fault_destroyed() {
    let state = replay(&[put(1)]);
    for damaged in [true, false] {
        let mut script = Script::new();
        script.chosen(1..=3).durable(&[2], ballot(1, 0), 1, &put(1)).snapshot(0, 1, &state);
        if damaged {
            damage(&mut script, 0, DiskPart::Snapshot(0));
        }
        script.pointer(0, 1, 3);
        if damaged { script.assert_ok() } else { script.assert_violated("A6") }
    }
}

//! The faults that aim at the files of a single server, such as a storage engine.
//!
//! A time that is chosen at random mostly finds a program idle, or in its most frequent write. These faults wait for a sync, an
//! answer or a rare change instead. Runs with composed episodes do not get them.

use super::kinds::{SYNCED, UNSYNCED, WRITTEN};
use super::script::{AtSeam, Script, when, when_at};
use crate::cluster::rng::SeededRng;
use crate::plan::FaultList;
use crate::plan::cluster_info::ClusterInfo;
use crate::scenario::{ChaosKind, DiskOperation, Fault, FaultKind, SeamTrigger};
use interregnum_core::Span;

const PRINTED: AtSeam<'static> = AtSeam::after(SeamTrigger::PRINT);
const SENT: AtSeam<'static> = AtSeam::after(SeamTrigger::SEND);

/// The server gets many faults, because its files are all that it has.
pub(in crate::plan) fn random_faults(cluster: &ClusterInfo<'_>, rng: SeededRng) -> FaultList {
    let length = cluster.chaos_length;
    let mut script = Script { cluster, rng, longest: length, now: Span::ZERO, faults: Vec::new() };
    if cluster.servers.len() != 1 {
        return script.faults;
    }
    let has_errors = cluster.allows(ChaosKind::DiskError) || cluster.allows(ChaosKind::FullDisk);
    let rounds = 3 + script.up_to(9);
    let round = length.mul_div_floor(1, rounds.into());
    for number in 0..rounds {
        script.now = round.times(number.into());
        script.wait_within(round.mul_div_floor(1, 2));
        // A program that is in use reaches a frequent seam within this time.
        let within = round.mul_div_floor(1, 6).clamp(Span::micros(1), Span::secs(1));
        let node = script.program_node();
        match script.up_to(if has_errors { 8 } else { 4 }) {
            1 | 2 => power_failure(&mut script, node, within),
            3 | 4 => power_failure_in_recovery(&mut script, node, within),
            _ => disk_error(&mut script, node, within),
        }
    }
    for seam in SeamTrigger::RARE_CHANGES {
        for _ in 1..script.up_to(3) {
            at_rare_change(&mut script, seam, has_errors);
        }
    }
    script.faults
}

/// Returns the moment after a program has told the world something.
fn answer(script: &mut Script<'_>) -> AtSeam<'static> {
    if script.cluster.node_count > 1 && script.percent(80) { SENT } else { PRINTED }
}

/// Returns a power failure at a moment of `node`. It comes at once, or else when all threads wait, mostly for their sync.
fn power_failure_at(
    script: &mut Script<'_>,
    node: u8,
    moment: AtSeam<'static>,
    nth: u32,
    within: Span,
) -> Fault {
    // The step after the end of a sync would be too late.
    if moment == UNSYNCED || script.percent(40) {
        return when(script.power_loss(node.into()), moment, nth, within);
    }
    when_at(node, script.power_loss(node.into()), moment, nth, within)
}

fn power_failure(script: &mut Script<'_>, node: u8, within: Span) {
    let answer = answer(script);
    let moment = script.one_of([UNSYNCED, UNSYNCED, SYNCED, WRITTEN, answer, answer]);
    let nth = script.up_to(4);
    let fault = power_failure_at(script, node, moment, nth, within);
    script.add_brief(fault);
}

/// The next life finds what a stop has left. After a crash, that is not even durable. The power fails while the program repairs
/// it or relies on it.
fn power_failure_in_recovery(script: &mut Script<'_>, node: u8, within: Span) {
    let nth = script.up_to(4);
    let stop = if script.percent(60) {
        when(Fault::crash(node.into()), WRITTEN, nth, within)
    } else {
        power_failure_at(script, node, UNSYNCED, nth, within)
    };
    // The node is down when the second fault begins to wait, whenever the first one has reached its seam.
    script.add(stop, within + Span::micros(1));
    script.wait(within);
    let answer = answer(script);
    let rare_change = AtSeam::after(script.one_of(SeamTrigger::RARE_CHANGES));
    let moment =
        script.one_of([UNSYNCED, UNSYNCED, UNSYNCED, WRITTEN, rare_change, answer, answer]);
    let nth = script.one_of([1, 1, 1, 2, 2, 3, 4, 6]);
    let fault = power_failure_at(script, node, moment, nth, within.times(3));
    script.add_brief(fault);
}

/// Returns a fault that fails writes or syncs of a node.
pub(super) fn failing_disk(script: &mut Script<'_>, node: u8) -> Fault {
    let is_full = !script.cluster.allows(ChaosKind::DiskError) || script.percent(30);
    if is_full && script.cluster.allows(ChaosKind::FullDisk) {
        return Fault::full_disk(node.into());
    }
    let mut fault = Fault::disk_error(node.into(), script.one_of([30, 100, 100]));
    if let FaultKind::DiskError(errors) = &mut fault.kind {
        errors.only = Some(script.one_of([DiskOperation::Write, DiskOperation::Sync]));
    }
    fault
}

/// One operation fails, or all do for a while. What the program has made of that often shows only after a restart.
fn disk_error(script: &mut Script<'_>, node: u8, within: Span) {
    let fault = failing_disk(script, node);
    if script.percent(65) {
        script.add(fault.once(), within);
    } else {
        let length = script.rng.log_uniform(within.mul_div_floor(1, 32), within);
        script.add(fault, length);
    }
    script.wait(within);
    script.wait_within(within);
    if script.percent(75) {
        let stop = if script.percent(75) {
            script.power_loss(node.into())
        } else {
            Fault::crash(node.into())
        };
        script.add_brief(stop);
    }
}

/// A fault waits as long as necessary for a rare change, and costs nothing if the program makes none.
fn at_rare_change(script: &mut Script<'_>, seam: &'static str, has_errors: bool) {
    let length = script.cluster.chaos_length;
    script.now = Span::ZERO;
    if script.percent(70) {
        script.wait_within(length.mul_div_floor(3, 4));
    }
    let node = script.program_node();
    let moment = AtSeam::after(seam);
    let nth = script.one_of([1, 1, 1, 2, 3, 5]);
    if has_errors && script.percent(30) {
        let fault = when_at(node, failing_disk(script, node).once(), moment, nth, length);
        script.add(fault, length.mul_div_floor(1, 20));
    } else {
        let fault = power_failure_at(script, node, moment, nth, length);
        script.add_brief(fault);
    }
}

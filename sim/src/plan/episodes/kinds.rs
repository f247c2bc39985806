//! The kinds of episodes. Each adds its faults to the script, and waits until they have had their effect.

use super::script::{AtSeam, Script, holder_of, one_way, only, when, when_at};
use crate::scenario::{
    ChaosKind, Fault, FaultKind, LinkKind, Partition, PartitionShape, START_SEAM, SYNC_SEAM,
    Target, WRITE_SEAM,
};
use interregnum_core::Span;

const UNWRITTEN: AtSeam<'static> = AtSeam::before(WRITE_SEAM);
pub(super) const WRITTEN: AtSeam<'static> = AtSeam::after(WRITE_SEAM);
pub(super) const UNSYNCED: AtSeam<'static> = AtSeam::before(SYNC_SEAM);
pub(super) const SYNCED: AtSeam<'static> = AtSeam::after(SYNC_SEAM);
const STARTING: AtSeam<'static> = AtSeam::before(START_SEAM);

/// Two successive quorums share one node, and that node restarts between them. Only its disk then tells the second quorum
/// what the first one did.
pub(super) fn handover(script: &mut Script<'_>) {
    let node = script.node();
    let [old, new] = script.halves(node);
    if script.percent(10) {
        // All nodes begin an election at the same time.
        let down = script.add_brief(Fault::crash(Target::All));
        script.wait(down + Span::micros(1));
    }
    let before = if script.percent(40) { script.long() } else { script.short() };
    if script.percent(85) {
        let absence = absence(script, new.clone(), 50);
        script.add(absence, before);
    }
    if script.percent(25) {
        let length = before + script.long();
        script.add(only(Fault::loss(old.clone(), 100), None, Some(new)), length);
    }
    if script.percent(15) {
        let spread = script.any_time();
        let hold = script.hold(node.into(), Span::ZERO, spread);
        script.add(hold, before);
    }
    if script.percent(30) {
        let extra = script.short();
        script.add(Fault::slow_disk(node.into(), extra), before);
    }
    let rest = script.wait_within(before);
    let within = rest + script.long();
    let after = rest + script.election();
    let (moment, nth) = match script.percent(90) {
        true => (STARTING, restart(script, node, within)),
        false => (script.one_of([WRITTEN, SYNCED]), script.up_to(2)),
    };
    let absence = absence(script, old, 75);
    script.add(when_at(node, absence, moment, nth, within), after);
    if script.cluster.client_count > 0 && script.percent(15) {
        // New requests could overwrite what went wrong before anything shows it.
        let idle = only(Fault::loss(Target::All, 100), Some(LinkKind::Clients), None);
        let length = script.long();
        script.add(when_at(node, idle, moment, nth, within), length);
    }
    script.wait(after);
}

/// Returns a fault that keeps the messages of `nodes` from the other nodes. In `cut_percent` of the cases it is a partition.
/// Otherwise messages arrive late.
fn absence(script: &mut Script<'_>, nodes: Target, cut_percent: u32) -> Fault {
    let spread = script.long();
    let late = match script.percent(50) {
        true => Fault::pause(nodes.clone()),
        false => only(script.hold(nodes.clone(), spread, spread), Some(LinkKind::Nodes), None),
    };
    let is_allowed = script.cluster.allows_fault(&late);
    if script.percent(cut_percent) || !is_allowed { Fault::isolate(nodes) } else { late }
}

/// Stops a node briefly, mostly when it next uses its disk. Returns the number of times that the node will start.
fn restart(script: &mut Script<'_>, node: u8, within: Span) -> u32 {
    let crash = Fault::crash(node.into());
    let power_loss = script.power_loss(node.into());
    let unsynced = script.at_disk(UNSYNCED);
    let synced = script.at_disk(SYNCED);
    let stop = match script.up_to(100) {
        // The node may have promised something without any write.
        _ if script.percent(25) => {
            when(script.stop(node.into()), script.output(), script.up_to(3), within)
        }
        1..=33 => when(power_loss, unsynced, 1, within),
        34..=45 => when(crash, script.one_of([UNWRITTEN, synced]), 1, within),
        46..=60 => {
            let stop = script.stop(node.into());
            script.within_step(stop)
        }
        _ => {
            // The next life finds a record that is not durable. It may rely on it until the power fails.
            script.add_brief(when(crash, WRITTEN, 1, within));
            let now = script.now;
            let within = within + script.long();
            if script.percent(70) {
                script.add_brief(when(power_loss, unsynced, 1, within));
            } else {
                script.now = now + script.short() + script.short();
                script.add_brief(power_loss);
                script.now = now;
            }
            return 2;
        }
    };
    script.add_brief(stop);
    1
}

/// A node restarts several times while its own operations are open, and replies for one life reach a later one. Records
/// may decay just before, so that there is no time to repair them.
pub(super) fn restarts(script: &mut Script<'_>) {
    let node = script.node();
    let count = 1 + script.up_to(4);
    let gap = script.short().times(2);
    let length = gap.times(count.into());
    let mut part = script.rng.choose(script.cluster.parts);
    if part.is_some() && !script.percent(50) {
        part = None;
    }
    if script.percent(70) {
        let spread = if script.percent(75) { gap } else { script.long().times(2) };
        let mut hold = script.hold(node.into(), Span::ZERO, spread);
        if part.is_some() {
            hold = only(hold, Some(LinkKind::Parts), None);
        }
        script.add(hold, length);
    }
    if script.percent(40) {
        let [half, _] = script.halves(node);
        script.add(Fault::isolate(half), length);
    }
    if script.percent(30) {
        let percent = script.one_of([30, 100]);
        script.add(Fault::rot(node.into(), percent), gap);
    }
    for _ in 0..count {
        let rest = script.wait_within(gap);
        match part {
            Some(part) => {
                let part = Some((*part).to_owned());
                script.add_brief(Fault::crash(Target::Node { node, part }));
            }
            None => drop(restart(script, node, gap)),
        }
        script.wait(rest);
    }
    let after = script.short();
    script.wait(after);
}

/// A majority or all nodes lose power, just before or after a sync of one of them.
pub(super) fn blackout(script: &mut Script<'_>) {
    let node = script.node();
    let [half, _] = script.halves(node);
    let nodes = if script.percent(50) {
        Target::All
    } else {
        Target::Together(vec![node.into(), half.clone()])
    };
    let before = script.short();
    let extra = script.short();
    let within = script.long();
    let after = script.election();
    if script.percent(60) {
        let slow = if script.percent(50) { node.into() } else { nodes.clone() };
        script.add(Fault::slow_disk(slow, extra), before + extra);
    }
    script.wait(before);
    let own = script.power_loss(node.into());
    let all = script.power_loss(nodes);
    let moment = script.at_disk(UNSYNCED);
    if script.percent(70) {
        // The other fault begins only after this node's sync and step.
        script.add_brief(when(own, moment, 1, within));
    }
    script.add_brief(when_at(node, all, moment, 1, within));
    if script.percent(50) {
        script.add(when_at(node, Fault::isolate(half), STARTING, 1, within), after);
    }
    script.wait(after);
}

/// Power failures in a row tear the writes of the same nodes or shared disks. A system that keeps two copies of a record
/// must write the torn one first.
pub(super) fn torn_writes(script: &mut Script<'_>) {
    let node = u8::try_from(script.up_to(script.cluster.node_count.into()) - 1).unwrap_or(0);
    let target = if script.percent(50) { Target::All } else { node.into() };
    for _ in 0..=script.up_to(3) {
        let gap = script.add_brief(Fault::torn_write(target.clone())) + script.any_time();
        script.wait(gap);
    }
}

/// A node misses the election of its successor, and may still believe that it leads or holds a lease. Replies of its term
/// reach it in a later one, and so do clients that cannot reach the successor.
pub(super) fn deposed_leader(script: &mut Script<'_>) {
    let node = script.node();
    let away = script.election();
    let after = script.any_time();
    let mut role = script.cluster.roles.first();
    if role.is_some() && !script.percent(75) {
        role = None;
    }
    let leader = role.map_or(node.into(), |role| holder_of(role));
    match script.up_to(4) {
        1 => script.add(Fault::clog(leader.clone()), away),
        2 => script.add(Fault::isolate(leader.clone()), away.times(2) + after),
        form => {
            // The node resumes behind this partition.
            let shape = Some(script.one_of([
                PartitionShape::Bridge,
                PartitionShape::Ring,
                PartitionShape::Chained,
            ]));
            let shape =
                shape.filter(|shape| form == 3 && shape.min_nodes() <= script.cluster.member_count);
            if shape.is_some() {
                let partition = Partition { shape, ..Partition::default() };
                script.add(FaultKind::Partition(partition).into(), away + after);
            }
            let pause = script.within_step(Fault::pause(leader.clone()));
            script.add(pause, away);
        }
    }
    script.wait(away);
    if let Some(client) = script.client()
        && script.percent(50)
    {
        // The client then tries the other nodes.
        let others = if role.is_some() { leader } else { script.others(node) };
        script.add(only(Fault::loss(client, 100), None, Some(others)), away + after);
        script.wait(away);
    }
    script.wait(after);
}

/// Partitions follow each other without a break. A client may be on the smaller side.
pub(super) fn partitions(script: &mut Script<'_>) {
    for _ in 0..=script.up_to(4) {
        let node = script.node();
        let length = script.any_time();
        let [half, other_half] = script.halves(node);
        let fault = match (script.up_to(7), script.client()) {
            (1, _) => one_way(half, Target::All),
            (2, _) => one_way(Target::All, half),
            (3, _) => only(Fault::loss(half, 100), None, Some(other_half)),
            (4, _) => Fault::clog(half),
            (5, Some(client)) if script.cluster.allows(ChaosKind::Loss) => {
                Fault::isolate(Target::Together(vec![half, client]))
            }
            _ => Fault::isolate(half),
        };
        script.add(fault, length);
        script.wait(length);
    }
}

//! Episodes with changes of members. Their faults name nodes by roles, because the members are not known in advance.

use super::kinds::{SYNCED, UNSYNCED, WRITTEN};
use super::script::{Script, holder_of, one_way, reached_by, when};
use super::{add_background, random_longest_time};
use crate::cluster::rng::SeededRng;
use crate::plan::FaultList;
use crate::plan::cluster_info::ClusterInfo;
use crate::plan::fault_generator::FaultGenerator;
use crate::plan::kind_options::is_left_to_episodes;
use crate::scenario::{
    ChaosLimits, DiskErrors, DiskOperation, Fault, FaultKind, MemberChange, Members, Ratio, Target,
};
use interregnum_core::Span;

/// Returns the random changes of one run, and the faults that aim at them.
pub(in crate::plan) fn random_changes(
    cluster: &ClusterInfo<'_>,
    mut rng: SeededRng,
) -> (Vec<MemberChange>, FaultList) {
    let longest = random_longest_time(cluster, &mut rng);
    let mut script = Script { cluster, rng, longest, now: Span::ZERO, faults: Vec::new() };
    if script.percent(30) {
        add_background(&mut script);
    }
    let count = u64::from(cluster.random_changes);
    let mut changes = Vec::new();
    while (changes.len() as u64) < count {
        // Each change has its share of the time, and the first and the last share stay free.
        let share = cluster.chaos_length.mul_div_floor(1, count + 2);
        script.now = share.times(changes.len() as u64 + 1);
        script.wait_within(share.max(Span::micros(1)));
        changes.push(random_change(&mut script));
        let second: Option<fn(&mut Script<'_>) -> MemberChange> = match script.up_to(10) {
            1..=3 => Some(competing),
            4..=5 => Some(missed),
            _ => None,
        };
        if (changes.len() as u64) < count
            && let Some(second) = second
        {
            changes.push(second(&mut script));
        } else if script.percent(85) {
            interrupted(&mut script);
        }
    }
    if script.percent(50) {
        for change in &changes {
            add_failing_hardware(&mut script, change.at.0);
        }
    }
    (changes, script.faults)
}

/// Disks and clocks fail during a change, and the nodes that restart in it cannot read some of their records.
fn add_failing_hardware(script: &mut Script<'_>, change_at: Span) {
    let cluster = script.cluster;
    script.now = change_at;
    if script.percent(50) {
        let ratio = Ratio::ppm(100_000 * script.up_to(4));
        let only = Some(DiskOperation::Read);
        let errors = DiskErrors { target: Target::All, ratio, only, from: None };
        script.add(FaultKind::DiskError(errors).into(), script.longest);
    }
    for &kind in cluster.kinds.iter().filter(|kind| !is_left_to_episodes(**kind)) {
        if script.percent(20) {
            let seed = script.rng.word();
            let mut generator = FaultGenerator::new(kind, ChaosLimits::Tolerated, cluster, seed);
            let at = change_at + script.brief();
            let length = script.any_time();
            script.faults.extend(generator.random_fault(at, length));
        }
    }
}

/// Returns a change that begins now. Most add, remove or replace one node.
pub(in crate::plan) fn random_change(script: &mut Script<'_>) -> MemberChange {
    let (add, remove) =
        script.one_of([(1, 0), (1, 0), (0, 1), (0, 1), (1, 1), (1, 1), (2, 2), (3, 3)]);
    let mut change = MemberChange::at(script.now).adding(add);
    change.remove = match remove {
        0 => None,
        1 if script.percent(50) => Some(leader(script)),
        count => Some(Target::Random(count.min(script.cluster.member_count))),
    };
    change.optional = true;
    change.switch_off = remove > 0 && script.percent(50);
    change
}

/// Returns a node with the system's first role, or any member if it has none.
fn leader(script: &Script<'_>) -> Target {
    script.cluster.roles.first().map_or(Target::Random(1), |role| holder_of(role))
}

/// Returns a node that a change concerns.
fn participant(script: &mut Script<'_>) -> Target {
    match script.up_to(5) {
        1 => leader(script),
        2 | 3 => holder_of(Members::ADDED),
        4 => holder_of(Members::REMOVED),
        _ => Target::Random(1),
    }
}

/// Nodes stop in the middle of a change, at one of their next writes or syncs. One may restart with records that are not
/// durable, and then lose power.
fn interrupted(script: &mut Script<'_>) {
    for _ in 0..script.up_to(3) {
        let node = if script.percent(25) { Target::All } else { participant(script) };
        let within = script.long();
        let nth = script.up_to(4) + script.up_to(4) - 1;
        let down = if script.percent(65) { script.brief() } else { script.long() };
        let crash = Fault::crash(node.clone());
        let power_loss = script.power_loss(node);
        match script.up_to(4) {
            1 => script.add(when(crash, SYNCED, nth, within), down),
            2 => {
                script.add_brief(when(crash, WRITTEN, nth * 2, within));
                let now = script.now;
                let later = script.short();
                script.wait(later);
                script.add(power_loss, down);
                script.now = now;
            }
            _ => script.add(when(power_loss, UNSYNCED, nth, within), down),
        }
    }
    if script.percent(30) {
        let node = participant(script);
        let away = script.long();
        let within = script.short();
        script.wait_within(within);
        script.add(Fault::isolate(node), away);
    }
}

/// A node hears nothing of two changes in a row.
fn missed(script: &mut Script<'_>) -> MemberChange {
    let node = participant(script);
    let gap = script.long();
    let after = script.long();
    let absence = if script.percent(70) { Fault::isolate(node) } else { Fault::pause(node) };
    script.add(absence, gap + after);
    script.wait(gap);
    random_change(script)
}

/// The leader is cut off with a change that few nodes know, and its successor gets another one. A node that elects the
/// successor hears no more of it, and is then the only one that the old leader hears. So it may elect that leader again.
fn competing(script: &mut Script<'_>) -> MemberChange {
    let away = script.long().max(script.long());
    let rejoined = script.longest;
    let side = Target::Together(vec![leader(script), holder_of(Members::ADDED)]);
    let voter = Target::from(script.node());
    let random = Some(script.cluster.member_count);
    let deaf = |to: &Target, heard: Target| {
        let target = Box::new(Target::Together(vec![to.clone(), heard]));
        one_way(Target::OtherThan { target, random }, to.clone())
    };
    script.add(Fault::isolate(side.clone()), away);
    script.add(deaf(&side, voter.clone()), away + rejoined);
    // By now the entries from before the cut are written.
    let settled = script.cluster.round_trip.times(3);
    script.wait(settled);
    let after_vote = when(deaf(&voter, leader(script)), SYNCED, 1, away);
    script.add(reached_by(after_vote, voter.clone()), away + rejoined);
    random_change(script)
}

//! Episodes that aim at no particular bug. Each draws many independent choices, and so reaches schedules that the other episodes lack.

use super::script::{AtSeam, Script, one_way, only, when_at};
use crate::scenario::{Fault, LinkKind, SeamTrigger, Target};

/// The most cuts of single links in one episode.
const MAX_CUTS: u32 = 16;

/// The most nodes that fail in turn. A role then goes round five nodes, and returns to the first.
const MAX_TURNS: u32 = 6;

/// Returns a fault that stops or isolates a leader, or `node` if the system has no roles.
fn loss_of_leader(script: &mut Script<'_>, node: u8) -> Fault {
    let leader = script.leader_or(node);
    if script.percent(50) { script.stop(leader) } else { Fault::isolate(leader) }
}

/// Each direction of each link fails and returns on its own, often during an election.
pub(super) fn flickering_links(script: &mut Script<'_>) {
    let start = script.now;
    let length = script.election() + script.long();
    if script.percent(60) {
        let node = script.node();
        let loss = loss_of_leader(script, node);
        let away = script.rng.between(length.mul_div_floor(1, 4), length);
        script.add(loss, away);
    }
    let node_count = script.cluster.member_count;
    let link_count = u32::from(node_count) * u32::from(node_count.saturating_sub(1));
    for _ in 0..2 + script.up_to((2 * link_count).min(MAX_CUTS - 2)) {
        let from = script.node();
        let to = script.node_other_than(from);
        script.now = start;
        let rest = script.wait_within(length);
        let mut cut = one_way(from.into(), to.into());
        if script.percent(30) {
            // The link then fails between two messages of one step, or just after a vote.
            let sender = script.one_of([from, to]);
            cut = when_at(sender, cut, AtSeam::after(SeamTrigger::SEND), script.up_to(4), rest);
        }
        let cut_time = script.rng.log_uniform(length.mul_div_floor(1, 8), length);
        script.add(cut, cut_time);
    }
    script.now = start + length;
}

/// One node after the other restarts or is cut off, so that a role goes round. The last messages of each may arrive only after
/// the next turns.
pub(super) fn turns(script: &mut Script<'_>) {
    let count = 1 + script.up_to(u32::from(script.cluster.member_count).min(MAX_TURNS - 1));
    let term = script.election().min(script.election());
    let follows_role = script.percent(60);
    let restarts = script.percent(60);
    let has_late_messages = script.percent(60);
    if script.cluster.has_passive_clients && script.percent(40) {
        // New writes could overwrite what went wrong before anything shows it.
        script.add(Fault::reads_only(Target::All), term.times(u64::from(count) + 1));
    }
    let mut node = script.node();
    for _ in 0..count {
        let victim = if follows_role { script.leader_or(node) } else { node.into() };
        if has_late_messages {
            let window = script.short();
            let links = script.one_of([None, Some(LinkKind::Nodes)]);
            let hold = script.hold(victim.clone(), term.mul_div_floor(1, 2), term);
            script.add(only(hold, links, None), window);
            script.wait_within(window);
        }
        let loss = if restarts { script.stop(victim) } else { Fault::isolate(victim) };
        let mut away = script.rng.between(term.mul_div_floor(1, 2), term);
        if restarts && script.percent(50) {
            away = script.brief();
        }
        script.add(loss, away);
        script.wait(term);
        node = script.node_other_than(node);
    }
}

/// Messages or notices are held until one of their ends has restarted, or until the role has moved twice.
pub(super) fn late_messages(script: &mut Script<'_>) {
    let node = script.node();
    let term = script.election();
    // The messages of a failover are rare, and each of them changes much.
    let mut window = script.short();
    if script.percent(50) {
        let leader = script.leader_or(node);
        let stop = script.stop(leader);
        script.add(stop, term);
        window = script.rng.between(term.mul_div_floor(1, 2), term);
    }
    let has_notices = !script.cluster.parts.is_empty() && script.percent(60);
    let moves_role = !script.cluster.roles.is_empty() && script.percent(40);
    let downtime = script.brief();
    let change = if moves_role { term.times(2) } else { downtime };
    let target = if script.percent(50) { Target::All } else { node.into() };
    let spread = if script.percent(50) { script.short() } else { term };
    let hold = script.hold(target, window + change, spread);
    let class = script.rng.choose(&script.cluster.message_classes).copied();
    let hold = match class {
        _ if has_notices => only(hold, Some(LinkKind::Parts), None),
        Some(class) if script.percent(60) => hold.of_class(class),
        _ => only(hold, Some(LinkKind::Nodes), None),
    };
    script.add(hold, window);
    script.wait(window);
    if moves_role {
        for _ in 0..2 {
            let loss = loss_of_leader(script, node);
            script.add(loss, term);
            script.wait(term);
        }
    } else {
        let end = if script.percent(75) { node } else { script.node_other_than(node) };
        let part = script.rng.choose(script.cluster.parts).filter(|_| has_notices);
        let part = part.map(|name| (*name).to_owned());
        script.add(Fault::crash(Target::Node { node: end, part }), downtime);
    }
    script.wait(window + spread);
}

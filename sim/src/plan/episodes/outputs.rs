//! The episodes that aim at the messages and replies of a node.

use super::kinds::WRITTEN;
use super::script::{Script, one_way, only, reached_by, when, when_at};
use crate::scenario::{Fault, LinkKind, Target};
use interregnum_core::Span;

/// A node restarts several times, and asks with the same numbers as before. Old replies answer it, and its requests are often
/// lost.
pub(super) fn old_replies(script: &mut Script<'_>) {
    let node = script.node();
    let count = 1 + script.up_to(3);
    let life = if script.percent(60) { script.long() } else { script.short().times(2) };
    script.add_old_replies(node, life.times(u64::from(count) + 1));
    for number in 0..count {
        let stop = script.stop(node.into());
        script.add_brief(stop);
        let rest = if script.percent(50) { script.wait_within(life) } else { life };
        let [half, _] = script.halves(node);
        match script.up_to(4) {
            1 | 2 if number > 0 => script.add(one_way(node.into(), script.others(node)), rest),
            3 => script.add(Fault::isolate(half), rest),
            _ => {}
        }
        script.wait(rest);
    }
}

/// A leader loses writes that one half has acknowledged. The other half elects it again, and misses the writes that take their
/// place. Then both halves go on without it.
pub(super) fn lost_writes(script: &mut Script<'_>) {
    let node = script.node();
    let term = script.longest.mul_div_floor(2, 3);
    let [first, second] = script.halves(node);
    let unsynced = script.short() + script.short();
    // A node that has started before the others tends to win.
    let lead = script.short() + term.mul_div_floor(1, 8);
    script.add(Fault::crash(script.others(node)), lead);
    script.wait(term);
    script.add_old_replies(node, term.times(4));
    script.add(Fault::isolate(second.clone()), unsynced);
    script.add(Fault::slow_disk(node.into(), unsynced.times(2)), unsynced);
    script.wait(unsynced);
    let stop = script.power_loss(node.into());
    let nth = 1 + script.up_to(2);
    script.add_brief(stop);
    script.add(Fault::crash(first), term.times(2));
    script.add(Fault::crash(second.clone()), lead);
    let cut = when_at(node, one_way(node.into(), second), WRITTEN, nth, term.times(2));
    script.add(cut, term.times(2));
    script.wait(term.times(2));
    script.add(Fault::isolate(node.into()), term);
    script.wait(term);
}

/// Nodes restart right after they have answered, while older requests are on their way. What only a read has changed is lost.
pub(super) fn restarts_after_answers(script: &mut Script<'_>) {
    let node = script.node();
    let count = 2 + script.up_to(6);
    let gap = script.short().times(2);
    let length = gap.times(count.into());
    if script.percent(70) {
        let links = script.one_of([None, Some(LinkKind::Nodes)]);
        let hold = script.hold(Target::All, Span::ZERO, gap);
        script.add(only(hold, links, None), length);
    }
    let form = script.up_to(4);
    for _ in 0..count {
        let stop = script.stop(if form <= 2 { node.into() } else { Target::All });
        let mut stop = when(stop, script.output(), script.up_to(3), gap);
        // All nodes stop, because a quorum may have seen the read.
        if form == 4 {
            stop = reached_by(stop, Target::All);
        }
        script.add_brief(stop);
        script.wait(gap);
    }
}

/// A node is cut off right after a message, so that its lease runs out, while the clocks are as wrong as they may be.
pub(super) fn wrong_clocks(script: &mut Script<'_>) {
    let node = script.node();
    let before = script.long();
    let away = script.long() + script.longest;
    let ppm = i32::try_from(script.cluster.tolerance.clock_rate_ppm).unwrap_or(0);
    script.add(Fault::clock_rate(node.into(), -ppm), before + away);
    script.add(Fault::clock_rate(script.others(node), ppm), before + away);
    script.wait(before);
    let moment = script.output();
    let nth = script.up_to(3);
    script.add(when_at(node, Fault::isolate(node.into()), moment, nth, before), away);
    let rest = script.wait_within(before);
    let step = script.any_time().times(4);
    match script.up_to(3) {
        1 => script.add(Fault::clock_step_back(node.into(), step), away),
        2 => script.add(Fault::clock_step(script.others(node), step), away),
        _ => {}
    }
    script.wait(rest + away);
}

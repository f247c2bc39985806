//! The episodes for systems whose faults can wait for any message or reply.

use super::kinds::{STARTING, UNSYNCED};
use super::script::{Script, one_way, only, when, when_at};
use crate::scenario::{Fault, LinkKind, Target};
use interregnum_core::Span;

/// A node restarts several times, and asks with the same numbers as before. Old replies answer it, and its requests are often
/// lost.
pub(super) fn old_replies(script: &mut Script<'_>) {
    let (node, count) = (script.node(), 1 + script.up_to(3));
    let life = if script.percent(60) { script.long() } else { script.short().times(2) };
    script.add_old_replies(node, life.times(u64::from(count) + 1));
    // With these, a leader loses entries that others have acknowledged, and is likely to be elected again.
    let (loses_writes, stops_all) = (script.percent(40), script.percent(30));
    for number in 0..count {
        let stop = script.power_loss(node.into());
        if loses_writes {
            let extra = script.short();
            script.add(Fault::slow_disk(node.into(), extra), life);
        }
        script.add_brief(if loses_writes { when(stop, UNSYNCED, 1, life) } else { stop });
        if stops_all {
            let (others, down) = (script.stop(script.others(node)), script.short());
            script.add(when_at(node, others, STARTING, 1, life), down);
        }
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

/// Nodes restart right after they have answered, while older requests are on their way. What only a read has changed is lost.
pub(super) fn restarts_after_answers(script: &mut Script<'_>) {
    let (node, count, gap) = (script.node(), 2 + script.up_to(6), script.short().times(2));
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
        stop.reached_by = (form == 4).then_some(Target::All);
        script.add_brief(stop);
        script.wait(gap);
    }
}

/// A node is cut off right after a message, so that its lease runs out, while the clocks are as wrong as they may be.
pub(super) fn wrong_clocks(script: &mut Script<'_>) {
    let (node, before, away) = (script.node(), script.long(), script.long() + script.longest);
    let ppm = i32::try_from(script.cluster.tolerance.clock_rate_ppm).unwrap_or(0);
    script.add(Fault::clock_rate(node.into(), -ppm), before + away);
    script.add(Fault::clock_rate(script.others(node), ppm), before + away);
    script.wait(before);
    let (moment, nth) = (script.output(), script.up_to(3));
    script.add(when_at(node, Fault::isolate(node.into()), moment, nth, before), away);
    let (rest, step) = (script.wait_within(before), script.any_time().times(4));
    match script.up_to(3) {
        1 => script.add(Fault::clock_step_back(node.into(), step), away),
        2 => script.add(Fault::clock_step(script.others(node), step), away),
        _ => {}
    }
    script.wait(rest + away);
}

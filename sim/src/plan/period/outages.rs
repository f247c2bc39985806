//! Generates periods with few faults that last or come again. Among many short faults, each heals what the previous one has
//! shown, and no counter of a protocol grows for long.

use super::{OtherFaults, Period, Periods};
use crate::cluster::rng::{RandomSource, SeededRng};
use crate::plan::episodes::script::{Script, only};
use crate::scenario::{Duration, Fault, LinkKind, Target};
use interregnum_core::Span;

/// The longest time without a majority, unless the limit of service is longer.
const LONGEST_OUTAGE: Span = Span::secs(300);

/// The most draws for one fault. A draw fails if its kind is not allowed.
const MAX_DRAWS: u32 = 20;

/// Returns a period in which one outage comes several times with healthy times between, or in which a majority is away for long.
pub(super) fn random(periods: &Periods<'_>) -> Option<Period> {
    let mut script = new_script(periods, RandomSource::Outages);
    let bound = periods.system.calm_bound();
    if script.percent(30) {
        let mut period = new_period("long outage", periods, &mut script);
        let fault = draw_allowed(&mut script, |script| Some(loss_of_majority(script)))?;
        period.length = script.rng.log_uniform(bound.times(2), LONGEST_OUTAGE.max(bound.times(2)));
        period.length = period.length.max(periods.cluster.chaos_length - period.begins_at);
        period.add(fault, Span::ZERO, period.length + Span::millis(1));
        return Some(period);
    }
    let mut period = new_period("repeated outage", periods, &mut script);
    let fault = match script.up_to(3) {
        1 => draw_allowed(&mut script, |script| Some(loss_of_majority(script)))?,
        _ => draw_allowed(&mut script, |script| {
            let victim = random_victim(script);
            Some(absence(script, victim))
        })?,
    };
    let downtime = if script.percent(50) { script.election() } else { script.long() };
    let healthy_time = script.rng.log_uniform(bound.mul_div_floor(1, 8), bound.times(2));
    for _ in 0..2 + script.up_to(8) {
        period.add(fault.clone(), period.length, downtime);
        period.length = period.length + downtime + healthy_time;
    }
    Some(period)
}

fn new_script<'p>(periods: &Periods<'p>, source: RandomSource) -> Script<'p> {
    Script {
        cluster: periods.cluster,
        rng: SeededRng::new(periods.seed, source),
        longest: periods.system.calm_bound().max(periods.cluster.round_trip),
        now: Span::ZERO,
        faults: Vec::new(),
    }
}

/// Returns an empty period that begins when the roles have probably been filled. Some follow other faults.
fn new_period(name: &'static str, periods: &Periods<'_>, script: &mut Script<'_>) -> Period {
    let chaos_length = script.cluster.chaos_length;
    let mut begins_at =
        script.rng.between(chaos_length.mul_div_floor(1, 10), chaos_length.mul_div_floor(1, 3));
    let mut other_faults =
        script.one_of([OtherFaults::Vanish, OtherFaults::Vanish, OtherFaults::End]);
    // A scenario that requires counts needs its other faults to reach them.
    if !periods.system.scenario().expect.at_least.is_empty() {
        if other_faults == OtherFaults::End {
            begins_at = chaos_length;
        } else {
            other_faults = OtherFaults::Wait;
        }
    }
    let (details, faults) = (String::new(), Vec::new());
    Period { name, details, begins_at, length: Span::ZERO, faults, other_faults }
}

impl Period {
    fn add(&mut self, fault: Fault, at: Span, length: Span) {
        if !self.details.contains(fault.label()) {
            self.details += if self.details.is_empty() { "" } else { ", " };
            self.details += fault.label();
        }
        self.faults.push(Box::new(Fault {
            at: Duration(at),
            lasts: Some(Duration(length)),
            when: None,
            ..fault
        }));
    }
}

fn draw_allowed(
    script: &mut Script<'_>,
    draw: impl Fn(&mut Script<'_>) -> Option<Fault>,
) -> Option<Fault> {
    for _ in 0..MAX_DRAWS {
        if let Some(fault) = draw(script)
            && script.allows(&fault)
        {
            return Some(fault);
        }
    }
    None
}

/// Returns a node that has a role, or any node.
fn random_victim(script: &mut Script<'_>) -> Target {
    let node = script.node();
    if script.percent(70) { script.leader_or(node) } else { node.into() }
}

/// Stops, pauses or isolates nodes. A system with several processes on a node may lose only one of them.
fn absence(script: &mut Script<'_>, mut victim: Target) -> Fault {
    if script.percent(30) {
        return Fault::isolate(victim);
    }
    if let Target::Node { part, .. } = &mut victim {
        *part = script.rng.choose(script.cluster.parts).map(|name| (*name).to_owned());
    }
    if script.percent(30) { Fault::pause(victim) } else { Fault::crash(victim) }
}

fn loss_of_majority(script: &mut Script<'_>) -> Fault {
    let count = script.cluster.member_count;
    if script.percent(30) {
        // Each node still runs, and tries again and again.
        return only(Fault::loss(Target::All, 100), Some(LinkKind::Nodes), None);
    }
    script.stop(Target::Random(count.div_ceil(2)))
}

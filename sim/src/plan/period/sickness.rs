//! Generates periods with few faults that last or come again. Among many short faults, each heals what the previous one has
//! shown, and no counter of a protocol grows for long.

use super::{OtherFaults, Period, Periods};
use crate::cluster::rng::{RandomSource, SeededRng};
use crate::plan::episodes::script::{Script, of_class, one_way, only};
use crate::plan::fault_generator::FaultGenerator;
use crate::scenario::{Chaos, Duration, Fault, LinkKind, Target};
use interregnum_core::Span;

/// The longest time without a majority, unless the limit of service is longer.
const LONGEST_OUTAGE: Span = Span::secs(300);

/// The most draws for one fault. A draw fails if its kind is not allowed.
const MAX_DRAWS: u32 = 20;

/// Returns a period with one or two faults that outlast the limit of service.
pub(super) fn lasting(periods: &Periods<'_>) -> Option<Period> {
    let mut script = new_script(periods, RandomSource::Sickness);
    let mut period = new_period("lasting sickness", periods, &mut script);
    let bound = periods.system.calm_bound();
    period.length = bound.times(2).max(periods.cluster.chaos_length - period.begins_at);
    let mut at = Span::ZERO;
    for _ in 0..script.one_of([1, 1, 2]) {
        let fault = random_sickness(&mut script, periods.chaos)?;
        // A fault that reaches the calm phase stays on the nodes that are not healed.
        let overhang = script.one_of([Span::ZERO, Span::millis(1)]);
        period.add(fault, at, period.length - at + overhang);
        at = script.rng.between(Span::ZERO, bound.mul_div_floor(1, 2));
    }
    Some(period)
}

/// Returns a period in which one outage comes several times with healthy times between, or in which a majority is away for long.
pub(super) fn outages(periods: &Periods<'_>) -> Option<Period> {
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
    let fault = match script.up_to(4) {
        1 => random_sickness(&mut script, periods.chaos)?,
        2 => draw_allowed(&mut script, |script| Some(loss_of_majority(script)))?,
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

/// Returns a fault of a link, of a class of messages, of a disk or of a process, or one of any allowed kind.
fn random_sickness(script: &mut Script<'_>, chaos: &Chaos) -> Option<Fault> {
    draw_allowed(script, |script| {
        let victim = random_victim(script);
        match script.up_to(20) {
            1..=6 => Some(cut_link(script, victim)),
            7..=10 => sick_messages(script, victim),
            11..=14 => Some(sick_disk(script, victim)),
            15 => Some(Fault::slow(victim, script.one_of([3, 10, 40, 200]))),
            16..=17 => Some(absence(script, victim)),
            _ => {
                let kind =
                    *script.rng.choose(&script.cluster.kinds).filter(|it| !it.damages_data())?;
                let mut generator =
                    FaultGenerator::new(kind, chaos, script.cluster, script.rng.word());
                generator.random_fault(Span::ZERO, Span::ZERO).map(|fault| *fault)
            }
        }
    })
}

/// Returns a node that has a role, or any node.
fn random_victim(script: &mut Script<'_>) -> Target {
    let node = script.node();
    if script.percent(70) { script.leader_or(node) } else { node.into() }
}

fn other_than(victim: &Target, count: u8) -> Target {
    Target::OtherThan { target: Box::new(victim.clone()), random: Some(count) }
}

/// Cuts one link of the victim or all of them, mostly in one direction.
fn cut_link(script: &mut Script<'_>, victim: Target) -> Fault {
    let peer = if script.percent(75) { other_than(&victim, 1) } else { Target::All };
    match script.up_to(3) {
        1 => one_way(victim, peer),
        2 => one_way(peer, victim),
        _ => only(Fault::loss(victim, 100), Some(LinkKind::Nodes), Some(peer)),
    }
}

/// Loses or delays the messages of one class, or those on one kind of links.
fn sick_messages(script: &mut Script<'_>, victim: Target) -> Option<Fault> {
    let peer = script.percent(25).then(|| other_than(&victim, 1));
    let fault = if script.percent(70) {
        Fault::loss(victim, script.one_of([30, 70, 100, 100]))
    } else {
        Fault::delay(victim, random_slowness(script))
    };
    if script.percent(70) {
        return Some(of_class(fault, script.rng.choose(&script.cluster.message_classes)?, peer));
    }
    if !script.cluster.parts.is_empty() && script.percent(50) {
        return Some(only(fault, Some(LinkKind::Parts), None));
    }
    Some(only(fault, Some(LinkKind::Nodes), peer))
}

fn sick_disk(script: &mut Script<'_>, victim: Target) -> Fault {
    match script.up_to(6) {
        1 => Fault::hung_disk(victim),
        2 => Fault::full_disk(victim),
        3 => Fault::slow_disk(Target::All, random_slowness(script)),
        _ => Fault::slow_disk(victim, random_slowness(script)),
    }
}

/// Returns a delay that may be below or above the timeouts of the system.
fn random_slowness(script: &mut Script<'_>) -> Span {
    let shortest = script.cluster.round_trip.times(4);
    script.rng.log_uniform(shortest, script.longest.mul_div_floor(1, 4).max(shortest))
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

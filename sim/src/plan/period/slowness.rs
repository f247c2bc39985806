//! Generates a period with constant slowness, for a system that promises service under it.
//!
//! Independent faults are too short for that: a system that never serves while it is slow would pass. If the system
//! recovers fully, further faults aim at the slowness, because timeouts that have grown must still find a failed node.

use super::{OtherFaults, Period};
use crate::cluster::rng::{RandomSource, SeededRng};
use crate::plan::cluster_info::ClusterInfo;
use crate::plan::kind_options::rounded_to_millis;
use crate::plan::{FaultList, random_nodes};
use crate::scenario::{
    ChaosKind, Delay, Duration, Fault, FaultKind, Ratio, SlowDisk, SlowMessages, SlowNodes, Target,
};
use crate::system::configured::ConfiguredSystem;
use crate::system::{FullRecovery, plan_odds};
use interregnum_core::{NodeSet, Span};

const HALF: Ratio = Ratio::ppm(500_000);

/// The strength of each kind of slowness. Zero stands for none.
#[derive(Clone, Copy)]
struct Strengths {
    link: Span,
    disk: Span,
    per_message: Span,
    /// The factor of `slow`, less 1.
    further_times: u16,
}

/// Chooses the slowness. It is at most half of one that the system's leases and nodes can still bear.
///
/// Half of the periods last until the calm phase, which then begins with the timeouts that have grown.
pub(super) fn random(
    system: &dyn ConfiguredSystem,
    cluster: &ClusterInfo<'_>,
    seed: u64,
) -> Option<Period> {
    let rng = &mut SeededRng::new(seed, RandomSource::SlowPeriod);
    let promise_under =
        |faults: &FaultList| system.service_under(&Vec::from_iter(faults.iter().map(Box::as_ref)));
    let mut strengths = Strengths::random(cluster, rng)?;
    loop {
        let faults = strengths.faults(&Target::All);
        if faults.is_empty() {
            return None;
        }
        strengths = strengths.halved();
        if promise_under(&faults)?.obstacle.is_none() {
            break;
        }
    }
    let mut faults = strengths.faults(&random_target(cluster, rng));
    if faults.is_empty() {
        return None;
    }
    let promise = promise_under(&faults)?;
    let mut description = strengths.describe();
    let mut length = promise.within.mul_div_ceil(3, 2);
    let mut restart = None;
    if cluster.allows(ChaosKind::Crash) && rng.chance(HALF) {
        // The nodes first get time to collect work that they must repeat after the restart.
        let at = rng.between(Span::secs(1), Span::secs(20));
        let downtime = rng.between(Span::millis(10), Span::secs(1));
        restart = Some(Box::new(Fault::crash(Target::All).at(at).lasting(downtime)));
        length = length + at + downtime;
        description += ", and a restart of all nodes";
    }
    for fault in &mut faults {
        fault.lasts = Some(Duration(length));
    }
    let has_restart = restart.is_some();
    faults.extend(restart);
    let begins_at =
        rng.between(Span::ZERO, cluster.chaos_length.times(2)).min(cluster.chaos_length);
    let mut period = Period {
        name: "constant slowness",
        details: description,
        begins_at,
        length,
        faults,
        other_faults: OtherFaults::HoldStill,
    };
    if !has_restart && let Some(recovery) = system.recovers_fully() {
        period.aim_fault(&recovery, strengths, cluster, rng);
    }
    Some(period)
}

impl Period {
    /// In four of five periods, stops or hangs a node that matters, lets any node flap, or narrows the slowness to one node. That
    /// begins in the first quarter of the period, so the rest usually outlasts the limit.
    fn aim_fault(
        &mut self,
        recovery: &FullRecovery,
        strengths: Strengths,
        cluster: &ClusterInfo<'_>,
        rng: &mut SeededRng,
    ) {
        let at = rng.log_uniform(self.length.mul_div_ceil(1, 40), self.length.mul_div_ceil(1, 4));
        let rest = self.length - at;
        let victim = recovery.probed_node(rng.word());
        match rng.word() % 5 {
            0 if cluster.allows(ChaosKind::Crash) => {
                self.faults.push(Box::new(Fault::crash(victim).at(at).lasting(rest)));
                self.details += ", and a crash";
            }
            1 if cluster.allows(ChaosKind::Pause) => {
                let victim = match (rng.choose(cluster.parts), random_node(cluster, rng)) {
                    (Some(part), node) => Target::Node { node, part: Some((*part).to_owned()) },
                    (None, _) => victim,
                };
                self.faults.push(Box::new(Fault::pause(victim).at(at).lasting(rest)));
                self.details += ", and a process that hangs";
            }
            2 if cluster.allows(ChaosKind::Crash) && cluster.allows(ChaosKind::Partition) => {
                let node = Target::from(random_node(cluster, rng));
                let flap = if rng.chance(HALF) { Fault::crash(node) } else { Fault::isolate(node) };
                let count = 8 + rng.word() % 40;
                let interval = rest.mul_div_floor(1, count);
                let downtime =
                    rng.log_uniform(interval.mul_div_ceil(1, 50), interval.mul_div_ceil(1, 2));
                for number in 0..count {
                    let fault = flap.clone().at(at + interval.times(number));
                    self.faults.push(Box::new(fault.lasting(downtime)));
                }
                self.details += ", and a node that flaps";
            }
            3 => {
                for fault in &mut self.faults {
                    fault.lasts = Some(Duration(at));
                }
                // Each fault chooses its own victim, so only one kind of slowness stays.
                if let Some(fault) = strengths.faults(&victim).into_iter().next() {
                    self.faults.push(Box::new(fault.at(at).lasting(rest)));
                }
                self.details += ", later only on one node";
            }
            _ => {}
        }
    }
}

fn random_node(cluster: &ClusterInfo<'_>, rng: &mut SeededRng) -> u8 {
    u8::try_from(rng.word() % u64::from(cluster.member_count.max(1))).unwrap_or(0)
}

/// Returns all nodes, or some of them.
fn random_target(cluster: &ClusterInfo<'_>, rng: &mut SeededRng) -> Target {
    if rng.chance(plan_odds::ALL_NODES_ARE_SLOW) {
        // The target `all` leaves out shared disks.
        let nodes = (0..cluster.node_count).collect();
        return if cluster.has_shared_disks { Target::Nodes(nodes) } else { Target::All };
    }
    let count = rng.index(cluster.node_count.into()).unwrap_or(0) + 1;
    let all = NodeSet::first(cluster.node_count);
    random_nodes(all, u32::try_from(count).unwrap_or(1), rng).into()
}

impl Strengths {
    /// Chooses one kind of slowness, and each other kind in a quarter of the cases.
    fn random(cluster: &ClusterInfo<'_>, rng: &mut SeededRng) -> Option<Self> {
        let mut kinds = vec![ChaosKind::Delay, ChaosKind::SlowDisk, ChaosKind::Slow];
        kinds.retain(|kind| cluster.allows(*kind));
        let certain = *rng.choose(&kinds)?;
        kinds.retain(|kind| *kind == certain || rng.chance(Ratio::ppm(250_000)));
        let mut draw = |kind, min, max| {
            if kinds.contains(&kind) { rng.log_uniform(min, max) } else { Span::ZERO }
        };
        // `log_uniform` works with spans, so this one stands for a plain number.
        let further_times = draw(ChaosKind::Slow, Span::nanos(2), Span::nanos(40)).as_nanos();
        Some(Self {
            link: draw(ChaosKind::Delay, Span::millis(40), Span::secs(1)),
            disk: draw(ChaosKind::SlowDisk, Span::millis(100), Span::secs(3)),
            per_message: draw(ChaosKind::Slow, Span::micros(200), Span::millis(10)),
            further_times: u16::try_from(further_times).unwrap_or(1),
        })
    }

    fn halved(self) -> Self {
        let half = |span: Span, unit: Span| unit.times(span.as_nanos() / unit.as_nanos() / 2);
        Self {
            link: half(self.link, Span::millis(1)),
            disk: half(self.disk, Span::millis(1)),
            per_message: half(self.per_message, Span::micros(10)),
            further_times: self.further_times / 2,
        }
    }

    /// Returns the factor of `slow`, which is at least 2, if nodes are slow.
    fn times(self) -> Option<u16> {
        (self.further_times > 0 || self.per_message > Span::ZERO)
            .then_some(self.further_times.max(1) + 1)
    }

    fn faults(self, target: &Target) -> FaultList {
        let extra = |min: Span| Delay {
            min: Duration(min),
            mean: Duration(min.mul_div_ceil(21, 20)),
            max: Some(Duration(min.mul_div_ceil(5, 4))),
        };
        let mut faults = Vec::new();
        if self.link > Span::ZERO {
            let delay =
                SlowMessages { extra: extra(self.link), target: Some(target.clone()), only: None };
            faults.push(Box::new(FaultKind::Delay(delay).into()));
        }
        if self.disk > Span::ZERO {
            let slow_disk =
                SlowDisk { extra: extra(self.disk), target: target.clone(), from: None };
            faults.push(Box::new(FaultKind::SlowDisk(slow_disk).into()));
        }
        if let Some(times) = self.times() {
            let per_message = (self.per_message > Span::ZERO).then_some(Duration(self.per_message));
            let slow = SlowNodes { target: target.clone(), times, per_message };
            faults.push(Box::new(FaultKind::Slow(slow).into()));
        }
        faults
    }

    fn describe(self) -> String {
        let mut parts = Vec::new();
        for (name, extra) in [("links", self.link), ("disks", self.disk)] {
            if extra > Span::ZERO {
                parts.push(format!("{name} take {} longer", rounded_to_millis(extra)));
            }
        }
        parts.extend(self.times().map(|times| format!("nodes take {times} times as long")));
        parts.join(", ")
    }
}

//! The effects of faults on real processes.

use interregnum_core::{NodeId, ProcessId, Span};
use interregnum_host::{DiskFault, DiskOperation, LinkEffect, LinkFault, NodeFaults};
use interregnum_sim::cluster::rng::DelayDistribution;
use interregnum_sim::registry::live::FaultTargets;
use interregnum_sim::scenario::{
    self, Delay, DiskErrors, Fault, FaultKind, LinkKind, Ratio, Scenario, SlowDisk, SlowNodes,
    UnavailableDisks,
};

/// The effect of a fault on one process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum ProcessEffect {
    /// The process is killed. A new one starts when the fault ends.
    Kill,
    /// The process is paused.
    Pause,
    /// The process injects these faults into itself.
    Inject(NodeFaults),
    /// The clocks of the process's node are wrong.
    Clock(ClockEffect),
}

/// The effect of a fault on the clocks of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ClockEffect {
    /// The monotonic clock is fast by this many parts per million, or slow if negative.
    Rate(i32),
    /// The wall clock is ahead by this many nanoseconds.
    Step(i64),
}

/// Returns the effects of a fault that hits these targets, for the processes of the cluster that it concerns. Returns
/// an error if real processes do not support the fault, whatever its targets are.
pub(super) fn effects_of(
    fault: &Fault,
    targets: &FaultTargets,
    processes: impl Iterator<Item = ProcessId>,
    scenario: &Scenario,
) -> Result<Effects, String> {
    let kind = &fault.kind;
    let refuse = |name| Err(format!("`{name}` is only simulated"));
    let hit = Hit { targets, processes: processes.collect(), nodes: scenario.cluster.nodes };
    let usual_delay = &scenario.network.delay;
    let effects = match kind {
        FaultKind::Pause(pause) if pause.clock_stops => return refuse("clock_stops"),
        FaultKind::SlowDisk(SlowDisk { from: Some(_), .. })
        | FaultKind::HungDisk(UnavailableDisks { from: Some(_), .. })
        | FaultKind::DiskError(DiskErrors { from: Some(_), .. }) => return refuse("from"),
        FaultKind::Crash(_) => hit.processes(&ProcessEffect::Kill),
        FaultKind::Pause(_) => hit.processes(&ProcessEffect::Pause),
        FaultKind::PowerLoss(_) => hit.nodes(&ProcessEffect::Kill),
        FaultKind::ClockRate(rate) => hit.nodes(&ProcessEffect::Clock(ClockEffect::Rate(rate.ppm))),
        FaultKind::ClockStep(step) => {
            hit.nodes(&ProcessEffect::Clock(ClockEffect::Step(step.offset_ns())))
        }
        FaultKind::Partition(_) => hit.links(&targets.cut_links, Ratio::ONE, &LinkEffect::Lose),
        FaultKind::Loss(share) => hit.messages(share.ratio, &LinkEffect::Lose),
        FaultKind::Duplication(share) => {
            hit.messages(share.ratio, &LinkEffect::Duplicate(likely_delays(usual_delay)))
        }
        FaultKind::Delay(slow) => {
            hit.messages(Ratio::ONE, &LinkEffect::Delay(likely_delays(&slow.extra)))
        }
        FaultKind::Hold(held) => {
            hit.messages(held.ratio, &LinkEffect::Delay(likely_delays(&held.extra)))
        }
        FaultKind::Slow(slow) => {
            let disks = hit.disks(vec![DiskFault::Slow(added_delays(slow, &scenario.disks.sync))]);
            let delay = LinkEffect::Delay(added_delays(slow, usual_delay));
            [disks, hit.messages(Ratio::ONE, &delay)].concat()
        }
        FaultKind::SlowDisk(slow) => hit.disks(vec![DiskFault::Slow(likely_delays(&slow.extra))]),
        FaultKind::HungDisk(_) => hit.disks(vec![DiskFault::Hung]),
        FaultKind::DiskError(errors) => hit.disks(disk_errors(errors)),
        _ => return refuse(fault.field()),
    };
    simulated_field(fault).map_or(Ok(effects), refuse)
}

/// Returns a field that several kinds share and only the simulator supports, if the fault has one.
fn simulated_field(fault: &Fault) -> Option<&'static str> {
    let kind = &fault.kind;
    let only = kind.message_filter();
    let links = only.and_then(|only| only.links);
    let fields = [
        ("when", fault.when.is_some()),
        ("per_message", matches!(kind, FaultKind::Slow(slow) if slow.per_message.is_some())),
        ("after_effects", kind.after_effects().is_some()),
        ("only.class", only.is_some_and(|only| only.class.is_some())),
        ("only.links", links.is_some_and(|links| links != LinkKind::Nodes)),
    ];
    fields.into_iter().find_map(|(name, is_given)| is_given.then_some(name))
}

fn disk_errors(DiskErrors { ratio, only, .. }: &DiskErrors) -> Vec<DiskFault> {
    let operations = match only {
        None => vec![DiskOperation::Read, DiskOperation::Write, DiskOperation::Sync],
        Some(scenario::DiskOperation::Read) => vec![DiskOperation::Read],
        Some(scenario::DiskOperation::Write) => vec![DiskOperation::Write],
        Some(scenario::DiskOperation::Sync) => vec![DiskOperation::Sync],
    };
    operations.into_iter().map(|of| DiskFault::Errors { of, ppm: ratio.as_ppm() }).collect()
}

type Effects = Vec<(ProcessId, ProcessEffect)>;

/// The targets of a fault in a cluster. Each method applies an effect to one aspect of them.
struct Hit<'t> {
    targets: &'t FaultTargets,
    /// All processes of the cluster, and the number of its nodes.
    processes: Vec<ProcessId>,
    nodes: u8,
}

impl Hit<'_> {
    fn processes(&self, effect: &ProcessEffect) -> Effects {
        self.targets.processes.iter().map(|process| (*process, effect.clone())).collect()
    }

    fn nodes(&self, effect: &ProcessEffect) -> Effects {
        let hit = self.processes.iter().filter(|it| self.targets.nodes.contains(&it.node));
        hit.map(|process| (*process, effect.clone())).collect()
    }

    fn disks(&self, disk: Vec<DiskFault>) -> Effects {
        self.nodes(&ProcessEffect::Inject(NodeFaults { disk, ..NodeFaults::default() }))
    }

    /// Affects a share of the messages to and from the targets.
    fn messages(&self, share: Ratio, effect: &LinkEffect) -> Effects {
        let nodes = self.targets.nodes.clone();
        let peers = self.targets.peers.clone().unwrap_or(NodeId::first(self.nodes).collect());
        self.links(&[(nodes.clone(), peers.clone()), (peers, nodes)], share, effect)
    }

    /// Affects each process that sends messages on these links.
    fn links(
        &self,
        links: &[(Vec<NodeId>, Vec<NodeId>)],
        share: Ratio,
        effect: &LinkEffect,
    ) -> Effects {
        let effect_on = |sender: ProcessId| {
            let own_links = links.iter().filter(|(from, _)| from.contains(&sender.node));
            let mut to: Vec<_> = own_links.flat_map(|(_, to)| to).copied().collect();
            to.sort_unstable();
            to.dedup();
            to.retain(|receiver| *receiver != sender.node);
            let is_affected = !to.is_empty();
            let fault = LinkFault { to, ppm: share.as_ppm(), effect: effect.clone() };
            let faults = NodeFaults { links: vec![fault], ..NodeFaults::default() };
            is_affected.then_some((sender, ProcessEffect::Inject(faults)))
        };
        self.processes.iter().copied().filter_map(effect_on).collect()
    }
}

/// Returns delays of which each is equally likely. They have nearly the same distribution as `delay`.
fn likely_delays(delay: &Delay) -> Vec<Span> {
    let distribution = DelayDistribution::new(delay);
    // The highest bits select the quantile.
    (0..32_u64).map(|quantile| distribution.sample((2 * quantile + 1) << 58)).collect()
}

/// Returns the delays that a slow node adds to an operation. Usually, the operation takes as long as the scenario says.
fn added_delays(slow: &SlowNodes, usual: &Delay) -> Vec<Span> {
    let added_times = u64::from(slow.times).saturating_sub(1);
    likely_delays(usual).into_iter().map(|delay| delay.times(added_times)).collect()
}

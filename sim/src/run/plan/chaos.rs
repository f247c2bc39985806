//! Generates random faults. Two seeds in three get episodes, and few other faults. The others get many independent faults.
//! For those, each seed chooses which kinds occur, how often, for how long and how strong they are (swarm testing).

pub(super) mod disk_faults;

use super::kind_options::{KindOptions, is_untolerated, stops_processes};
use super::stable_period::StablePeriod;
use super::stopped_nodes::tolerated_stops;
use super::{DamageBudget, SystemInfo, episodes, hung_disks};
use crate::cluster::rng::{DelayDistribution, RandomSource, SeededRng};
use crate::scenario::{
    Chaos, ChaosKind, ChaosLimits, ClockRate, ClockStep, CloggedLinks, Crash, Delay, Duration,
    Fault, HeldMessages, MessageShare, Partition, PartitionShape, Pause, PowerLoss, Ratio,
    START_SEAM, Scenario, SeamTrigger, SlowMessages, SlowNodes, Target, seams_with,
};
use crate::system::Tolerance;
use interregnum_core::{NodeSet, Span};
use std::collections::BTreeMap;

/// The highest number of faults that are generated for one kind in a run. The shortest mean time between two faults is
/// chosen to match.
pub(super) const MAX_FAULTS: u64 = 500;
/// The lowest number of kinds in a run with independent faults, if that many are allowed.
const MIN_KINDS: usize = 5;
const THIRD_PPM: u32 = 333_333;

/// The properties of the cluster and the system that limit the choice of faults.
#[derive(Clone, Debug)]
pub(super) struct ClusterInfo<'s> {
    /// The number of nodes, including shared disks.
    pub(super) node_count: u8,
    /// The number of nodes that run processes. The other nodes are shared disks.
    pub(super) computer_count: u8,
    pub(super) client_count: u32,
    /// The kinds of faults to choose from.
    pub(super) kinds: Vec<ChaosKind>,
    /// The time during which faults begin.
    pub(super) chaos_length: Span,
    /// The mean time of a message, a sync and the reply.
    pub(super) round_trip: Span,
    pub(super) groups: &'s BTreeMap<String, Vec<u8>>,
    /// The roles that a fault can target, such as `leader`.
    pub(super) roles: &'static [&'static str],
    pub(super) message_classes: &'static [&'static str],
    /// The names of the processes of a node. Empty if a node runs only one.
    pub(super) parts: &'static [&'static str],
    /// The named points of the protocol at which a fault can begin.
    pub(super) seams: Vec<&'static str>,
    pub(super) tolerance: Tolerance,
    /// The nodes that may permanently lose their disks.
    pub(super) expendable_nodes: NodeSet,
    /// The length of the period without changes that some seeds have. `None` if no seed has one.
    pub(super) stable_period_length: Option<Span>,
}

impl<'s> ClusterInfo<'s> {
    pub(super) fn new(
        scenario: &'s Scenario,
        chaos: &Chaos,
        system: SystemInfo,
        damage_budget: &DamageBudget,
    ) -> Self {
        let expendable_nodes = match chaos.limits {
            ChaosLimits::Beyond => NodeSet::first(system.node_count),
            ChaosLimits::Tolerated => damage_budget.expendable_nodes(),
        };
        let is_allowed = |kind: &ChaosKind| {
            chaos.kinds.as_ref().is_none_or(|kinds| kinds.contains(kind))
                && (chaos.limits == ChaosLimits::Beyond || system.tolerance.kinds.contains(kind))
        };
        let round_trip = scenario.network.delay.mean.0.times(2) + scenario.disks.sync.mean.0;
        Self {
            client_count: system.client_count,
            kinds: ChaosKind::ALL.iter().copied().filter(is_allowed).collect(),
            chaos_length: chaos.lasts.0,
            round_trip: round_trip.max(Span::micros(100)),
            node_count: system.node_count,
            computer_count: scenario.cluster.nodes,
            groups: &scenario.cluster.groups,
            roles: system.roles,
            message_classes: system.message_classes,
            parts: system.parts,
            seams: seams_with(system.seams)
                .into_iter()
                .filter(|seam| *seam != START_SEAM)
                .collect(),
            tolerance: system.tolerance,
            expendable_nodes,
            stable_period_length: system.stable_period_length,
        }
    }

    pub(super) const fn has_shared_disks(&self) -> bool {
        self.node_count > self.computer_count
    }

    pub(super) fn allows(&self, kind: ChaosKind) -> bool {
        self.kinds.contains(&kind)
    }
}

/// A list of faults that is cheap to extend, sort and filter. A fault has 3 KB, and a run has hundreds.
pub(super) type FaultList = Vec<Box<Fault>>;

/// The random faults of a run.
#[derive(Debug, Default)]
pub(super) struct RandomFaults {
    /// The faults, ordered by time.
    pub(super) faults: FaultList,
    /// The chosen options with their names, for people.
    pub(super) options: Vec<(String, String)>,
    /// The kinds of faults that exceed what the system claims to survive.
    pub(super) untolerated_kinds: Vec<ChaosKind>,
    /// The length of the period without changes, if this run has one.
    pub(super) stable_period_length: Option<Span>,
}

/// Generates the faults of one seed.
///
/// The episodes and each kind of independent faults have a random generator of their own, so another option for one does
/// not change the faults of the others. At the end, faults beyond the limits are removed.
pub(super) fn random_faults(chaos: &Chaos, cluster: &ClusterInfo<'_>, seed: u64) -> RandomFaults {
    let mut plan_rng = SeededRng::new(seed, RandomSource::Plan);
    let mut generated = RandomFaults::default();
    if chaos.limits == ChaosLimits::Tolerated
        && cluster.kinds.iter().any(|kind| disk_faults::damages_data(*kind))
    {
        // Lost disks are never replaced. Without a limit, a run could lose a majority of its voters for good.
        let nodes = cluster.expendable_nodes;
        let nodes = if nodes.is_empty() { "none".to_owned() } else { nodes.to_string() };
        generated.options.push(("disks that may be lost for good".to_owned(), nodes));
    }
    // Episodes need partitions and restarts, and do not try to exceed the limits.
    let suits_episodes = chaos.limits == ChaosLimits::Tolerated
        && cluster.node_count > 1
        && cluster.allows(ChaosKind::Partition)
        && cluster.allows(ChaosKind::Crash);
    // They also look for the quorums among computers, so they find less where shared disks form them.
    let dense_share = if cluster.has_shared_disks() { 2 * THIRD_PPM } else { THIRD_PPM };
    let is_dense = plan_rng.chance(Ratio::ppm(dense_share)) || !suits_episodes;
    let kinds_on = choose_kinds(cluster, is_dense, &mut plan_rng);
    for &kind in &cluster.kinds {
        if kinds_on.contains(&kind) {
            generated.add_kind(kind, chaos, cluster, seed);
        } else if is_dense {
            generated.options.push((kind.name().to_owned(), "off".to_owned()));
        }
    }
    if (plan_rng.chance(Ratio::ppm(THIRD_PPM)) || !is_dense)
        && let Some((faults, description)) =
            episodes::random_faults(cluster, SeededRng::new(seed, RandomSource::Starts))
    {
        generated.options.push(("episodes".to_owned(), description));
        generated.faults.extend(faults);
    }
    if cluster.allows(ChaosKind::HungDisk) && plan_rng.chance(Ratio::ppm(250_000)) {
        generated.add_hung_disks(cluster, seed);
    }
    let kinds = generated.faults.iter().filter_map(|fault| fault.chaos_kind());
    generated
        .untolerated_kinds
        .extend(kinds.filter(|kind| is_untolerated(*kind, chaos.limits, &cluster.tolerance)));
    generated.faults.sort_by_key(|fault| fault.at);
    generated.add_stable_period(chaos, cluster, seed);
    generated.limit_stopped_nodes(chaos, cluster);
    generated
}

/// Chooses the kinds of independent faults.
///
/// In a dense run each kind is on in half of the seeds, because faults of one kind can hide the bugs that another kind would
/// reveal. A few random kinds are on in any case. Half of the other runs get some of the faults of clocks and disks, which
/// episodes lack.
fn choose_kinds(cluster: &ClusterInfo<'_>, is_dense: bool, rng: &mut SeededRng) -> Vec<ChaosKind> {
    use ChaosKind::*;
    let mut kinds = cluster.kinds.clone();
    rng.shuffle(&mut kinds);
    let (mut always_on, mut ratio) = (MIN_KINDS, Ratio::ppm(500_000));
    if !is_dense {
        let left_to_episodes = [
            Crash,
            PowerLoss,
            Pause,
            Partition,
            Loss,
            Duplication,
            Delay,
            Hold,
            Clog,
            Slow,
            SlowDisk,
        ];
        kinds.retain(|kind| !left_to_episodes.contains(kind));
        (always_on, ratio) = (0, Ratio::ppm(if rng.chance(ratio) { THIRD_PPM } else { 0 }));
    }
    let is_on = |(index, _): &(usize, ChaosKind)| rng.chance(ratio) || *index < always_on;
    kinds.into_iter().enumerate().filter(is_on).map(|(_, kind)| kind).collect()
}

impl RandomFaults {
    /// Chooses the options of one kind of independent faults, and then the faults.
    fn add_kind(&mut self, kind: ChaosKind, chaos: &Chaos, cluster: &ClusterInfo<'_>, seed: u64) {
        let mut rng = SeededRng::new(seed, RandomSource::Chaos(kind as u8));
        let options = KindOptions::random(kind, chaos, cluster, &mut rng);
        let mut generator = FaultGenerator { options, cluster, rng };
        if kind == ChaosKind::Partition {
            generator.choose_common_shape();
        }
        self.options.push((kind.name().to_owned(), generator.options.to_string()));
        if generator.options.exceeds(chaos.limits, &cluster.tolerance) {
            self.untolerated_kinds.push(kind);
        }
        self.faults.extend(generator.generate(chaos.lasts.0));
    }

    fn add_hung_disks(&mut self, cluster: &ClusterInfo<'_>, seed: u64) {
        let mut rng = SeededRng::new(seed, RandomSource::Lasting);
        let faults = hung_disks::random_faults(cluster, &mut rng);
        let is_long = cluster.chaos_length >= hung_disks::LONGEST.times(2);
        if rng.chance(Ratio::ppm(500_000)) && is_long {
            // The effect of these faults often ends with the next fault.
            self.end_before(cluster.chaos_length - hung_disks::LONGEST);
        }
        let extent = format!("{} faults", faults.len());
        self.options.push(("disks that hang or fail at the end".to_owned(), extent));
        self.faults.extend(faults.into_iter().map(Box::new));
    }

    /// Removes the faults that begin after this time, and shortens those that could last longer.
    fn end_before(&mut self, time: Span) {
        self.faults.retain_mut(|fault| {
            let longest = (time - fault.at.0).mul_div_floor(1, 2);
            if let Some(Duration(length)) = &mut fault.lasts {
                *length = longest.min(*length);
            }
            if let Some(when) = &mut fault.when {
                when.within = Some(Duration(longest.min(when.longest_wait())));
            }
            longest > Span::ZERO
        });
    }

    /// In some runs, inserts a period in which no fault begins or ends, so that liveness can be judged during faults.
    fn add_stable_period(&mut self, chaos: &Chaos, cluster: &ClusterInfo<'_>, seed: u64) {
        let Some(length) = cluster.stable_period_length else { return };
        let mut rng = SeededRng::new(seed, RandomSource::Stretch);
        if let Some(stable_period) =
            StablePeriod::random(&self.faults, chaos.lasts.0, length, &mut rng)
        {
            stable_period.apply_to(&mut self.faults);
            self.options.push(("faults hold still".to_owned(), stable_period.to_string()));
            self.stable_period_length = Some(length);
        }
    }

    /// Removes faults that would stop more nodes at once than the system tolerates. If the scenario allows such faults,
    /// records their kinds instead.
    fn limit_stopped_nodes(&mut self, chaos: &Chaos, cluster: &ClusterInfo<'_>) {
        let Some(limit) = cluster.tolerance.nodes_at_once else { return };
        let mut is_tolerated = tolerated_stops(limit, cluster.groups);
        if chaos.limits == ChaosLimits::Tolerated {
            self.faults.retain(|fault| is_tolerated(fault));
        } else if !self.faults.iter().all(|fault| is_tolerated(fault)) {
            self.untolerated_kinds.extend([
                ChaosKind::Crash,
                ChaosKind::PowerLoss,
                ChaosKind::Pause,
            ]);
        }
    }
}

/// Generates the faults of one kind for one run.
///
/// Its functions often make several small choices with the bits of one random number (`random_bits`). Stored seeds give
/// the same run only as long as each choice uses the same bits.
struct FaultGenerator<'s> {
    options: KindOptions,
    cluster: &'s ClusterInfo<'s>,
    rng: SeededRng,
}

impl FaultGenerator<'_> {
    /// Generates all faults of this kind, at random times until `chaos_length` is over.
    fn generate(mut self, chaos_length: Span) -> FaultList {
        let (mean_gap, mean_length) = (self.options.mean_gap, self.options.mean_length);
        let mut faults = Vec::new();
        let mut begins_at = self.random_span(mean_gap);
        while begins_at < chaos_length && (faults.len() as u64) < MAX_FAULTS {
            let length = self.random_span(mean_length).max(Span::millis(1));
            faults.extend(self.random_fault(begins_at, length));
            begins_at = begins_at + self.random_span(mean_gap).max(Span::millis(1));
        }
        faults
    }

    /// Returns a random span with an exponential distribution, but at most eight times its mean.
    fn random_span(&mut self, mean: Span) -> Span {
        let (min, max) = (Duration(Span::ZERO), Some(Duration(mean.times(8))));
        DelayDistribution::new(&Delay { min, mean: Duration(mean), max }).sample(self.rng.word())
    }

    /// Returns a random fault, or `None` if no node may be hit.
    fn random_fault(&mut self, begins_at: Span, length: Span) -> Option<Box<Fault>> {
        let mut fault = Box::<Fault>::default();
        (fault.at, fault.lasts) = (Duration(begins_at), Some(Duration(length)));
        let (ratio, extra) = (self.options.affected_ratio, self.options.extra_delay);
        let only = self.options.filter.clone();
        match self.options.kind {
            ChaosKind::Crash => {
                let (target, after_effects) = self.choose_stop_moment(&mut fault);
                fault.crash = Some(Crash { target, after_effects });
            }
            ChaosKind::Pause => {
                let (target, after_effects) = self.choose_stop_moment(&mut fault);
                fault.pause = Some(Pause { target, after_effects, clock_stops: false });
            }
            ChaosKind::PowerLoss => {
                let (mut target, after_effects) = self.choose_stop_moment(&mut fault);
                if fault.when.is_none() || fault.reached_by.is_some() {
                    target = self.random_power_target();
                }
                fault.power_loss = Some(PowerLoss { target, after_effects });
            }
            ChaosKind::Partition => fault.partition = Some(self.random_partition()),
            ChaosKind::Loss => {
                fault.loss = Some(MessageShare { ratio, target: self.optional_target(), only });
            }
            ChaosKind::Duplication => {
                fault.duplication =
                    Some(MessageShare { ratio, target: self.optional_target(), only });
            }
            ChaosKind::Delay => {
                fault.delay = Some(SlowMessages { extra, target: self.optional_target(), only });
            }
            ChaosKind::Hold => {
                fault.hold =
                    Some(HeldMessages { ratio, extra, target: self.optional_target(), only });
            }
            ChaosKind::Clog => {
                fault.clog = Some(CloggedLinks { target: self.optional_target(), only })
            }
            ChaosKind::Slow => {
                let times = self.options.slowdown;
                fault.slow = Some(SlowNodes { target: self.random_target(), times });
            }
            ChaosKind::ClockRate => {
                let ppm = super::random_rate(self.options.max_ppm, &mut self.rng);
                fault.clock_rate = Some(ClockRate { target: self.random_target(), ppm });
            }
            ChaosKind::ClockStep => fault.clock_step = Some(self.random_clock_step()),
            _ => self.add_disk_fault(&mut fault)?,
        }
        if !stops_processes(self.options.kind) {
            let random_bits = self.rng.word();
            fault.when = self.random_trigger(random_bits);
            if self.options.kind == ChaosKind::Slow {
                fault.per_message = random_time_per_message(random_bits);
            }
        }
        Some(fault)
    }

    fn random_clock_step(&mut self) -> ClockStep {
        let step = self.random_span(self.options.mean_clock_step).max(Span::micros(1));
        let step = Some(Duration(step));
        let is_forward = self.rng.chance(Ratio::ppm(500_000));
        let (forward, back) = if is_forward { (step, None) } else { (None, step) };
        ClockStep { target: self.random_target(), forward, back }
    }

    fn random_node(&mut self) -> Target {
        let index = self.rng.index(usize::from(self.cluster.node_count)).unwrap_or(0);
        Target::Node { node: u8::try_from(index).unwrap_or(0), part: None }
    }

    /// Returns a random target: a node with a role of the system, such as `leader`, in 2 of 8 cases, a whole group of
    /// nodes in 1 of 8, and otherwise any node.
    fn random_target(&mut self) -> Target {
        let random_bits = self.rng.word();
        let (is_group, has_role) = (random_bits % 8 == 1, random_bits.is_multiple_of(4));
        if is_group && let Some(group) = self.random_group() {
            return group;
        }
        match self.rng.choose(self.cluster.roles).filter(|_| has_role) {
            Some(role) => Target::Any { word: (*role).to_owned(), other_than: None },
            None => self.random_node(),
        }
    }

    fn random_group(&mut self) -> Option<Target> {
        let names: Vec<_> = self.cluster.groups.keys().collect();
        self.rng.choose(&names).map(|name| Target::Group((*name).clone()))
    }

    /// Chooses the moment at which a fault stops processes. If the fault waits for a seam, sets `fault.when`. Returns
    /// the fault's target, and the number of effects after which it interrupts a step.
    ///
    /// If this run uses a seam, half of the faults wait for it. Most of them may hit any process, because only the
    /// process that reaches the seam is stopped. A quarter of them hit other processes at that moment. Of the faults
    /// that do not wait, half hit in the middle of a step, for example between a write and the message that depends on
    /// it.
    fn choose_stop_moment(&mut self, fault: &mut Fault) -> (Target, Option<u32>) {
        let (random_bits, target) = (self.rng.word(), self.random_target());
        let interrupts_step = random_bits & 1 == 0;
        fault.when = self.random_trigger(random_bits);
        if fault.when.is_some() {
            if random_bits >> 16 & 3 == 0 {
                fault.reached_by = Some(Target::All);
                return (target, None);
            }
            return (Target::All, None);
        }
        let after_effects = u32::try_from(random_bits >> 32 & 7).ok();
        (target, after_effects.filter(|_| interrupts_step))
    }

    /// If this run uses a seam, returns it for half of the faults.
    fn random_trigger(&self, random_bits: u64) -> Option<SeamTrigger> {
        let (seam, side) = self.options.seam.filter(|_| random_bits & 2 == 0)?;
        let nth = u32::try_from(1 + (random_bits >> 8 & 3)).unwrap_or(1);
        let within = Some(Duration(self.options.max_wait));
        Some(SeamTrigger { seam: seam.to_owned(), side, nth, within })
    }

    fn random_power_target(&mut self) -> Target {
        match self.rng.word() % 8 {
            0 => Target::All,
            1 => Target::Majority,
            2 => Target::Minority,
            3 => self.random_group().unwrap_or(Target::All),
            _ => self.random_node(),
        }
    }

    /// Returns `None` in a third of the cases. The fault then affects all nodes.
    fn optional_target(&mut self) -> Option<Target> {
        (!self.rng.word().is_multiple_of(3)).then(|| self.random_target())
    }

    /// In a third of the runs, gives all partitions the same shape and a long duration. Then leaders that do not hear
    /// each other work side by side until one is replaced.
    fn choose_common_shape(&mut self) {
        if self.rng.chance(Ratio::ppm(THIRD_PPM)) {
            self.options.shape = self.random_shape();
            let longest = Span::secs(6).min(self.cluster.chaos_length.mul_div_floor(1, 4));
            self.options.mean_gap = self.rng.between(longest.mul_div_floor(1, 6), longest);
            self.options.mean_length = self.rng.between(longest.mul_div_floor(1, 6), longest);
        }
    }

    fn random_partition(&mut self) -> Partition {
        let mut partition = Partition { shape: self.options.shape, ..Partition::default() };
        if partition.shape.is_some() {
            return partition;
        }
        // Shapes need a minimum number of nodes. If none fits, the partition consists of random groups.
        match self.rng.word() % 8 {
            0 | 1 => partition.isolate = Some(self.random_target()),
            2 => {
                partition.from = Some(self.random_node());
                partition.to = Some(Target::All);
            }
            3 => {
                partition.from = Some(self.random_node_set());
                partition.to = Some(self.random_node_set());
            }
            4 | 5 => partition.shape = self.random_shape(),
            _ => {}
        }
        if partition == Partition::default() {
            let group_count = 1 + self.rng.index(2).unwrap_or(0);
            partition.groups = Some((0..group_count).map(|_| self.random_node_set()).collect());
        }
        partition
    }

    fn random_shape(&mut self) -> Option<PartitionShape> {
        let fits = |shape: &PartitionShape| shape.min_nodes() <= self.cluster.computer_count;
        let shapes: Vec<_> = PartitionShape::ALL.iter().copied().filter(fits).collect();
        self.rng.choose(&shapes).copied()
    }

    /// Returns a random set of nodes. Each node is in it with a probability of 1/2.
    fn random_node_set(&mut self) -> Target {
        let half = Ratio::ppm(500_000);
        Target::Nodes((0..self.cluster.node_count).filter(|_| self.rng.chance(half)).collect())
    }
}

/// Returns the time that a slow node needs for each message: from 16 µs to 2 ms in a quarter of the cases, and otherwise
/// none.
fn random_time_per_message(random_bits: u64) -> Option<Duration> {
    let micros = 16 << (random_bits >> 42 & 7);
    (random_bits >> 40 & 3 == 0).then_some(Duration(Span::micros(micros)))
}

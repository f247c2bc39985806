//! Generates independent faults of one kind.

use super::cluster_info::ClusterInfo;
use super::episodes::script::holder_of;
use super::kind_options::{KindOptions, MAX_FAULTS};
use super::{FaultList, random_rate};
use crate::cluster::rng::{DelayDistribution, RandomSource, SeededRng};
use crate::scenario::{
    ChaosKind, ChaosLimits, ClockStep, CloggedLinks, Crash, DamagedRecords, Delay, DiskErrors,
    DiskOperation, Duration, Fault, FaultKind, FaultyDisks, HeldMessages, MessageShare, Partition,
    PartitionShape, Pause, PowerLoss, Ratio, SeamTrigger, SlowDisk, SlowMessages, Target,
    TornWrite,
};
use crate::system::plan_odds;
use interregnum_core::Span;

/// Generates the faults of one kind for one run.
///
/// Its functions often make several small choices with the bits of one random number (`random_bits`). Stored seeds give
/// the same run only as long as each choice uses the same bits.
pub(super) struct FaultGenerator<'s> {
    pub(super) options: KindOptions,
    cluster: &'s ClusterInfo<'s>,
    rng: SeededRng,
}

impl<'s> FaultGenerator<'s> {
    pub(super) fn new(
        kind: ChaosKind,
        limits: ChaosLimits,
        cluster: &'s ClusterInfo<'s>,
        seed: u64,
    ) -> Self {
        let mut rng = SeededRng::new(seed, RandomSource::Chaos(kind as u8));
        let options = KindOptions::random(kind, limits, cluster, &mut rng);
        let mut generator = Self { options, cluster, rng };
        if kind == ChaosKind::Partition {
            generator.choose_common_shape();
        }
        generator
    }

    /// Generates all faults of this kind, at random times until the time of faults is over.
    pub(super) fn generate(mut self) -> FaultList {
        let mean_gap = self.options.mean_gap;
        let mean_length = self.options.mean_length;
        let mut faults = Vec::new();
        let mut begins_at = self.random_span(mean_gap);
        while begins_at < self.cluster.chaos_length && (faults.len() as u64) < MAX_FAULTS {
            let length = self.random_span(mean_length).max(Span::millis(1));
            faults.extend(self.random_fault(begins_at, length));
            begins_at = begins_at + self.random_span(mean_gap).max(Span::millis(1));
        }
        faults
    }

    /// Returns a random span with an exponential distribution, but at most eight times its mean.
    fn random_span(&mut self, mean: Span) -> Span {
        let min = Duration(Span::ZERO);
        let max = Some(Duration(mean.times(8)));
        DelayDistribution::new(&Delay { min, mean: Duration(mean), max }).sample(self.rng.word())
    }

    /// Returns a random fault, or `None` if no node may be hit.
    pub(super) fn random_fault(&mut self, begins_at: Span, length: Span) -> Option<Box<Fault>> {
        let mut when = None;
        let mut kind = self.random_kind(&mut when)?;
        // Kinds that stop processes have chosen their seam together with their target, except for a blank disk.
        if !self.options.kind.stops_processes() || self.options.kind == ChaosKind::BlankDisk {
            let random_bits = self.rng.word();
            when = self.random_trigger(random_bits);
            if let FaultKind::Slow(slow) = &mut kind {
                slow.per_message = random_time_per_message(random_bits);
            }
        }
        Some(Box::new(Fault { when, ..kind.into() }.at(begins_at).lasting(length)))
    }

    /// Returns the generator's kind with random fields, or `None` if no node may be hit. Sets `when` if the fault stops processes
    /// at a seam.
    fn random_kind(&mut self, when: &mut Option<SeamTrigger>) -> Option<FaultKind> {
        use {ChaosKind as K, FaultKind as F};
        let KindOptions { affected_ratio: ratio, extra_delay: extra, slowdown: times, .. } =
            self.options;
        let only = self.options.filter.clone();
        Some(match self.options.kind {
            K::Crash => {
                let (target, after_effects) = self.choose_stop_moment(when);
                F::Crash(Crash { target, after_effects })
            }
            K::Pause => {
                let (target, after_effects) = self.choose_stop_moment(when);
                F::Pause(Pause { target, after_effects, clock_stops: false })
            }
            K::PowerLoss => {
                let (target, after_effects) = self.choose_power_moment(when);
                F::PowerLoss(PowerLoss { target, after_effects })
            }
            K::TornWrite => {
                let (target, after_effects) = self.choose_power_moment(when);
                F::TornWrite(TornWrite { target, records: None, ratio, after_effects })
            }
            K::Partition => F::Partition(self.random_partition()),
            K::Loss => F::Loss(MessageShare { ratio, target: self.link_end(), only }),
            K::Duplication => F::Duplication(MessageShare { ratio, target: self.link_end(), only }),
            K::Delay => F::Delay(SlowMessages { extra, target: self.link_end(), only }),
            K::Hold => F::Hold(HeldMessages { ratio, extra, target: self.link_end(), only }),
            K::Clog => F::Clog(CloggedLinks { target: self.link_end(), only }),
            K::Throttle => {
                // From 10 to 100,000 small messages in a second.
                let bits_per_second = 8_000 * 10_u64.pow((self.rng.word() % 5) as u32);
                Fault::throttle(self.random_node(), bits_per_second).kind
            }
            K::Slow => Fault::slow(self.random_target(), times).kind,
            K::ClockRate => {
                let ppm = random_rate(self.options.max_ppm, &mut self.rng);
                Fault::clock_rate(self.random_target(), ppm).kind
            }
            K::ClockStep => F::ClockStep(self.random_clock_step()),
            K::Rot => F::Rot(self.random_records()),
            K::BadSector => F::BadSector(self.random_records()),
            K::DiskError => F::DiskError(self.random_disk_errors()),
            K::FullDisk => Fault::full_disk(self.random_node()).kind,
            K::SlowDisk => F::SlowDisk(SlowDisk { target: self.random_node(), extra, from: None }),
            K::HungDisk => Fault::hung_disk(self.random_node()).kind,
            K::DeadDisk => Fault::dead_disk(self.random_node()).kind,
            K::BlankDisk => {
                let nodes = Vec::from_iter(self.cluster.expendable_nodes.iter());
                Fault::blank_disk(self.rng.choose(&nodes)?.0.into()).kind
            }
            K::LostWrite => F::LostWrite(self.random_faulty_disk()),
            K::MisdirectedWrite => F::MisdirectedWrite(self.random_faulty_disk()),
            K::StaleRead => F::StaleRead(self.random_faulty_disk()),
            special => unreachable!("`episodes::services` draws `{}`", special.name()),
        })
    }

    /// Returns all records of a random node, or in half of the cases only those in its 1 to 16 highest slots, which are
    /// often the newest.
    fn random_records(&mut self) -> DamagedRecords {
        let target = self.random_node();
        let random_bits = self.rng.word();
        let only_highest = random_bits & 1 == 0;
        let ratio = self.options.affected_ratio;
        let highest =
            if only_highest { u32::try_from(1 + (random_bits >> 32) % 16).ok() } else { None };
        DamagedRecords { target, records: None, slots: None, highest, ratio }
    }

    fn random_disk_errors(&mut self) -> DiskErrors {
        let target = self.random_node();
        let only = match self.rng.word() % 4 {
            0 => None,
            1 => Some(DiskOperation::Read),
            2 => Some(DiskOperation::Write),
            _ => Some(DiskOperation::Sync),
        };
        DiskErrors { target, ratio: self.options.affected_ratio, only, from: None }
    }

    fn random_faulty_disk(&mut self) -> FaultyDisks {
        let ratio = self.options.affected_ratio;
        FaultyDisks { target: self.random_node(), ratio, records: None, from: None }
    }

    fn random_clock_step(&mut self) -> ClockStep {
        let step = self.random_span(self.options.mean_clock_step).max(Span::micros(1));
        let step = Some(Duration(step));
        let is_forward = self.rng.chance(Ratio::ppm(500_000));
        let (forward, back) = if is_forward { (step, None) } else { (None, step) };
        ClockStep { target: self.random_target(), forward, back }
    }

    fn random_node(&mut self) -> Target {
        if let Some(node) = self.cluster.preferred_node(&mut self.rng) {
            return node.into();
        }
        let index = self.rng.index(usize::from(self.cluster.node_count)).unwrap_or(0);
        u8::try_from(index).unwrap_or(0).into()
    }

    /// Returns a random target: a node with a role of the system, such as `leader`, in 2 of 8 cases, a whole group of
    /// nodes in 1 of 8, and otherwise any node.
    fn random_target(&mut self) -> Target {
        let random_bits = self.rng.word();
        let is_group = random_bits % 8 == 1;
        let has_role = random_bits.is_multiple_of(4);
        if is_group && let Some(group) = self.random_group() {
            return group;
        }
        match self.rng.choose(&self.cluster.roles) {
            Some(role) if has_role => holder_of(role),
            _ => self.random_node(),
        }
    }

    fn random_group(&mut self) -> Option<Target> {
        let names: Vec<_> = self.cluster.groups.keys().collect();
        self.rng.choose(&names).map(|name| Target::Group((*name).clone()))
    }

    /// Chooses the moment at which a fault stops processes. If the fault waits for a seam, sets `when`. Returns
    /// the fault's target, and the number of effects after which it interrupts a step.
    ///
    /// If this run uses a seam, half of the faults wait for it. Most of them may hit any process, because only the
    /// process that reaches the seam is stopped. A quarter of them hit other processes at that moment. Of the faults
    /// that do not wait, half hit in the middle of a step, for example between a write and the message that depends on
    /// it.
    fn choose_stop_moment(&mut self, when: &mut Option<SeamTrigger>) -> (Target, Option<u32>) {
        let random_bits = self.rng.word();
        let target = self.random_target();
        let interrupts_step = random_bits & 1 == 0;
        *when = self.random_trigger(random_bits);
        if let Some(when) = when {
            if random_bits >> 16 & 3 == 0 {
                when.reached_by = Some(Target::All);
                return (target, None);
            }
            return (Target::All, None);
        }
        let after_effects =
            if interrupts_step { u32::try_from(random_bits >> 32 & 7).ok() } else { None };
        (target, after_effects)
    }

    /// If this run uses a seam, returns it for half of the faults.
    fn random_trigger(&self, random_bits: u64) -> Option<SeamTrigger> {
        if random_bits & 2 != 0 {
            return None;
        }
        let (seam, side) = self.options.seam?;
        let nth = u32::try_from(1 + (random_bits >> 8 & 3)).unwrap_or(1);
        let within = Some(Duration(self.options.max_wait));
        Some(SeamTrigger { seam: seam.to_owned(), side, nth, within, reached_by: None })
    }

    /// Like `choose_stop_moment`, for a power failure. Unless it hits the node at the seam, it often hits several.
    fn choose_power_moment(&mut self, when: &mut Option<SeamTrigger>) -> (Target, Option<u32>) {
        let (target, after_effects) = self.choose_stop_moment(when);
        if when.as_ref().is_some_and(|when| when.reached_by.is_none()) {
            return (target, after_effects);
        }
        let target = match self.rng.word() % 8 {
            0 => Target::All,
            1 => Target::Majority,
            2 => Target::Minority,
            3 => self.random_group().unwrap_or(Target::All),
            _ => self.random_node(),
        };
        (target, after_effects)
    }

    /// Returns a random target for a fault of messages, or in a third of the cases `None`, which means all nodes.
    fn link_end(&mut self) -> Option<Target> {
        (!self.rng.word().is_multiple_of(3)).then(|| self.random_target())
    }

    /// In some runs, gives all partitions the same shape and a long duration. Then leaders that do not hear
    /// each other work side by side until one is replaced.
    fn choose_common_shape(&mut self) {
        if self.rng.chance(plan_odds::COMMON_SHAPE) {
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
        let fits = |shape: &PartitionShape| shape.min_nodes() <= self.cluster.member_count;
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

//! Chooses the kind of a fault, its fields and its length.

use super::Composer;
use super::aim::{Aim, Victim, target_of};
use crate::plan::cluster_info::ClusterInfo;
use crate::plan::episodes::script::{Script, one_way, only};
use crate::plan::survey::ProgramEvent;
use crate::scenario::{ChaosKind, DiskOperation, Fault, FaultKind, Target};
use interregnum_core::Span;

/// The effect of a kind of fault on its victim.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Impact {
    Kill,
    /// The program gets time to shut down.
    Sigterm,
    Pause,
    /// It loses its connections, and the data that was under way.
    Reset,
    Links,
    Disk,
    Clock,
    Other,
}

/// The kinds that real programs get by default, with their weights.
const USUAL_KINDS: [(ChaosKind, Impact, u32); 12] = [
    (ChaosKind::Crash, Impact::Kill, 40),
    (ChaosKind::PowerLoss, Impact::Kill, 36),
    (ChaosKind::Pause, Impact::Pause, 24),
    (ChaosKind::Partition, Impact::Links, 18),
    (ChaosKind::TcpReset, Impact::Reset, 14),
    (ChaosKind::Loss, Impact::Links, 10),
    (ChaosKind::Clog, Impact::Links, 10),
    (ChaosKind::SlowDisk, Impact::Disk, 5),
    (ChaosKind::Delay, Impact::Links, 2),
    (ChaosKind::Hold, Impact::Links, 2),
    (ChaosKind::Slow, Impact::Other, 2),
    (ChaosKind::Duplication, Impact::Links, 1),
];

/// The kinds that a test must ask for. Those of names and addresses last for a whole run, so they come from `services`.
const FURTHER_KINDS: [(ChaosKind, Impact, u32); 15] = [
    (ChaosKind::SignalTerm, Impact::Sigterm, 18),
    (ChaosKind::TornWrite, Impact::Kill, 10),
    (ChaosKind::DiskError, Impact::Disk, 12),
    (ChaosKind::FullDisk, Impact::Disk, 6),
    (ChaosKind::HungDisk, Impact::Disk, 7),
    (ChaosKind::DeadDisk, Impact::Disk, 2),
    (ChaosKind::ClockStep, Impact::Clock, 8),
    (ChaosKind::ClockRate, Impact::Clock, 1),
    (ChaosKind::NoDescriptors, Impact::Other, 2),
    (ChaosKind::Rot, Impact::Disk, 3),
    (ChaosKind::BadSector, Impact::Disk, 3),
    (ChaosKind::BlankDisk, Impact::Other, 3),
    (ChaosKind::LostWrite, Impact::Disk, 3),
    (ChaosKind::MisdirectedWrite, Impact::Disk, 3),
    (ChaosKind::StaleRead, Impact::Other, 3),
];

#[derive(Clone, Copy)]
pub(super) enum Length {
    /// Others hardly notice it.
    Brief,
    /// It ends before most timeouts.
    Short,
    /// It outlasts a failover, or a request.
    Timeout,
    /// It outlasts the patience of clients and libraries.
    Long,
}

impl Impact {
    pub(super) fn of(kind: ChaosKind) -> Self {
        let found = USUAL_KINDS.iter().chain(&FURTHER_KINDS).find(|(own, ..)| *own == kind);
        found.map_or(Self::Other, |(_, effect, _)| *effect)
    }

    pub(super) const fn restarts(self) -> bool {
        matches!(self, Self::Kill | Self::Sigterm)
    }

    /// Returns true if a leader that suffers this for long enough loses its role.
    pub(super) const fn deposes(self) -> bool {
        matches!(self, Self::Kill | Self::Sigterm | Self::Pause | Self::Links)
    }

    pub(super) const fn interrupts_step(self) -> bool {
        matches!(self, Self::Kill | Self::Pause)
    }

    pub(super) const fn can_name_files(self) -> bool {
        matches!(self, Self::Kill | Self::Pause | Self::Disk)
    }
}

pub(super) fn further_kinds(cluster: &ClusterInfo<'_>) -> Vec<ChaosKind> {
    let mut kinds = FURTHER_KINDS.map(|(kind, ..)| kind).to_vec();
    kinds.retain(|kind| cluster.allows(*kind));
    kinds
}

/// Makes a quarter of the kinds rare. In half of the runs, one kind takes about half of all faults.
pub(super) fn random_weights(script: &mut Script<'_>) -> Vec<(ChaosKind, u32)> {
    let mut weights = Vec::new();
    for &(kind, _, weight) in USUAL_KINDS.iter().chain(&FURTHER_KINDS) {
        if script.cluster.allows(kind) {
            weights.push((kind, if script.percent(25) { weight } else { 10 * weight }));
        }
    }
    let sum = weights.iter().map(|(_, weight)| weight).sum();
    if script.percent(50)
        && let Some(favourite) = script.weighted(&weights)
    {
        weights.push((favourite, sum));
    }
    weights
}

impl Composer<'_> {
    /// Returns `None` if the victim cannot suffer the wanted kind, or any.
    pub(super) fn random_kind(
        &mut self,
        aim: &Aim,
        wanted: Option<ChaosKind>,
        is_long: bool,
    ) -> Option<ChaosKind> {
        if let Some(kind) = wanted {
            return (self.fitness(kind, aim, is_long) > 0).then_some(kind);
        }
        self.random_kind_with(aim, |_| true, is_long)
    }

    pub(super) fn random_kind_with(
        &mut self,
        aim: &Aim,
        is_wanted: fn(Impact) -> bool,
        is_long: bool,
    ) -> Option<ChaosKind> {
        let mut weights = Vec::new();
        for &(kind, weight) in &self.weights {
            if is_wanted(Impact::of(kind)) {
                weights.push((kind, weight * self.fitness(kind, aim, is_long)));
            }
        }
        self.script.weighted(&weights)
    }

    /// Returns a factor for the weight of a kind. It is 4 if nothing speaks for or against the kind.
    fn fitness(&self, kind: ChaosKind, aim: &Aim, is_long: bool) -> u32 {
        let cluster = self.script.cluster;
        let impact = Impact::of(kind);
        let hits_links = matches!(impact, Impact::Links | Impact::Reset);
        for nodes in &cluster.named_kinds {
            let among = nodes.nodes.intersection(aim.candidates);
            if among.is_empty() {
                continue;
            }
            let is_spared = among == aim.candidates && nodes.spared_from.contains(&kind);
            if is_spared || (nodes.is_service && !hits_links) {
                return 0;
            }
            if nodes.is_client && !hits_links && impact != Impact::Pause {
                // The start of a client is costly, and mostly tests no server.
                let factor = if cluster.may_spare_clients { 1 } else { 6 };
                return if impact == Impact::Kill { factor } else { 0 };
            }
        }
        if kind == ChaosKind::BlankDisk {
            let is_known = matches!(aim.victim, Victim::Reaching | Victim::AllCandidates);
            let may_be_lost = aim.candidates.difference(cluster.expendable_nodes).is_empty();
            return 4 * u32::from(is_known && may_be_lost);
        }
        match (impact, aim.event()) {
            (Impact::Disk, _) if !self.has_files(aim) => 0,
            (Impact::Clock, _) if matches!(aim.victim, Victim::Holder(_)) => 10,
            // Only a service that is down refuses connections, and libraries count those attempts.
            (Impact::Kill | Impact::Sigterm, _) if is_long && self.groups.len() > 1 => 16,
            (Impact::Kill | Impact::Sigterm, _) if is_long => 8,
            (Impact::Reset, _) if is_long => 1,
            (Impact::Kill | Impact::Disk, Some(ProgramEvent::File { .. })) => 12,
            (Impact::Reset, Some(ProgramEvent::Data { .. })) => 10,
            _ => 4,
        }
    }

    fn has_files(&self, aim: &Aim) -> bool {
        self.moments.iter().any(|moment| {
            matches!(moment.event, ProgramEvent::File { .. })
                && !moment.nodes.intersection(aim.candidates).is_empty()
        })
    }

    /// A brief stop destroys as much as a longer one. Most other faults matter only if a timeout ends during them.
    pub(super) fn random_class(&mut self, kind: ChaosKind) -> Length {
        use Length::{Brief, Short, Timeout};
        match Impact::of(kind) {
            Impact::Kill | Impact::Sigterm => {
                self.script.one_of([Brief, Brief, Short, Short, Timeout])
            }
            Impact::Reset => self.script.one_of([Brief, Brief, Brief, Short]),
            Impact::Disk => self.script.one_of([Short, Short, Timeout]),
            Impact::Clock => Timeout,
            Impact::Pause | Impact::Links | Impact::Other => {
                self.script.one_of([Short, Timeout, Timeout])
            }
        }
    }

    pub(super) fn random_length(&mut self, class: Length) -> Span {
        let timeout = self.timeout;
        let whole = self.script.cluster.chaos_length;
        let failover = self.failover_time();
        let rng = &mut self.script.rng;
        let length = match class {
            Length::Brief => rng.log_uniform(Span::millis(1), Span::millis(50)).min(timeout),
            Length::Short => rng.log_uniform(timeout.mul_div_floor(1, 16), timeout),
            Length::Timeout => {
                // After a fast failover, the clients still wait for their own timeouts.
                let longest = timeout.times(3).max(failover.mul_div_floor(3, 2));
                rng.log_uniform(timeout.min(failover).mul_div_floor(9, 8), longest)
            }
            Length::Long => {
                let longest = whole.mul_div_floor(4, 5).min(Span::secs(70));
                rng.between(longest.mul_div_floor(1, 3), longest)
            }
        };
        length.max(Span::micros(1))
    }

    pub(super) fn fault_of(&mut self, kind: ChaosKind, target: Target) -> Fault {
        let percent = self.script.one_of([30, 100, 100]);
        let extra = self.random_length(Length::Short);
        #[expect(clippy::wildcard_enum_match_arm, reason = "all special kinds have one form")]
        match kind {
            ChaosKind::Crash => Fault::crash(target),
            ChaosKind::PowerLoss => Fault::power_loss(target),
            ChaosKind::TornWrite => Fault::torn_write(target),
            ChaosKind::Pause => Fault::pause(target),
            ChaosKind::Partition if self.may_cut_from_peers() && self.script.percent(40) => {
                // The clients still reach a replica that has lost its peers.
                only(Fault::loss(target, 100), None, Some(self.script.programs()))
            }
            ChaosKind::Partition => match self.script.up_to(5) {
                1 => one_way(target, Target::All),
                2 => one_way(Target::All, target),
                _ => Fault::isolate(target),
            },
            ChaosKind::Loss => only(Fault::loss(target, percent), None, Some(self.random_peers())),
            ChaosKind::Clog => only(Fault::clog(target), None, Some(self.random_peers())),
            ChaosKind::Duplication => Fault::duplication(target, percent),
            ChaosKind::Delay => Fault::delay(target, extra),
            ChaosKind::Hold => Fault::hold(target, 30, extra),
            ChaosKind::Slow => Fault::slow(target, self.script.one_of([4, 20, 100])),
            ChaosKind::ClockRate => {
                let ppm = i32::try_from(self.script.cluster.tolerance.clock_rate_ppm).unwrap_or(0);
                Fault::clock_rate(target, self.script.one_of([ppm, -ppm]))
            }
            ChaosKind::ClockStep => self.clock_step(target),
            ChaosKind::DiskError => self.disk_error(target, percent),
            ChaosKind::FullDisk if self.script.percent(50) => Fault::full_disk(target).once(),
            ChaosKind::FullDisk => Fault::full_disk(target),
            ChaosKind::SlowDisk => Fault::slow_disk(target, extra),
            ChaosKind::HungDisk => Fault::hung_disk(target),
            ChaosKind::DeadDisk => Fault::dead_disk(target),
            ChaosKind::BlankDisk => Fault::blank_disk(target),
            ChaosKind::Rot => Fault::rot(target, percent),
            ChaosKind::BadSector => Fault::bad_sector(target, percent),
            ChaosKind::LostWrite => Fault::lost_write(target, percent),
            ChaosKind::MisdirectedWrite => Fault::misdirected_write(target, percent),
            ChaosKind::StaleRead => Fault::stale_read(target, percent),
            _ => Fault::special(kind, target, 100),
        }
    }

    fn may_cut_from_peers(&self) -> bool {
        self.script.cluster.has_replicas() && self.script.cluster.allows(ChaosKind::Loss)
    }

    /// Returns the other end of the links that are cut: one server, the servers of one kind, or all nodes.
    fn random_peers(&mut self) -> Target {
        let group = self.random_group();
        match self.script.up_to(4) {
            _ if self.script.cluster.servers.len() == 1 => Target::All,
            1 => target_of(self.one_node_of(group)),
            2 => Target::All,
            _ => target_of(group),
        }
    }

    fn clock_step(&mut self, target: Target) -> Fault {
        let step = self.script.rng.log_uniform(Span::millis(500), Span::secs(600));
        if self.script.percent(50) {
            Fault::clock_step(target, step)
        } else {
            Fault::clock_step_back(target, step)
        }
    }

    /// Most errors are single ones. A program may survive such an error, and keep a wrong state.
    fn disk_error(&mut self, target: Target, percent: u32) -> Fault {
        use DiskOperation::{Read, Sync, Write};
        let mut fault = Fault::disk_error(target, percent);
        if let FaultKind::DiskError(errors) = &mut fault.kind {
            errors.only = Some(self.script.one_of([Write, Write, Sync, Sync, Sync, Read]));
        }
        if self.script.percent(60) { fault.once() } else { fault }
    }
}

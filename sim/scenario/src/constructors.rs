//! Scenarios that a program builds, for tests without scenario files.

use super::fault::*;
use super::{Delay, Duration, Ratio, Scenario, Target};
use interregnum_core::{NodeId, NodeSet, Span};

impl Scenario {
    /// Returns a scenario without faults, of five nodes unless [`Scenario::cluster`] says otherwise.
    ///
    /// ```
    /// use interregnum_core::{NodeId, NodeSet, Span};
    /// use interregnum_scenario::{Fault, Scenario, Target};
    ///
    /// let mut scenario = Scenario::new("paxos");
    /// scenario.cluster.nodes = 5;
    /// let leader = Target::Named("leader".to_owned());
    /// scenario.faults = vec![Fault::crash(leader).at(Span::secs(3)).lasting(Span::secs(1))];
    /// ```
    #[must_use]
    pub fn new(system: &str) -> Self {
        Self {
            schema: None,
            version: 1,
            title: system.to_owned(),
            why: String::new(),
            system: system.to_owned(),
            mutant: None,
            seed: None,
            cluster: Default::default(),
            settings: Default::default(),
            node_settings: Vec::new(),
            workload: Default::default(),
            network: Default::default(),
            disks: Default::default(),
            clocks: Default::default(),
            script: None,
            duration: None,
            faults: Vec::new(),
            chaos: None,
            rare_paths: None,
            beyond: Vec::new(),
            explore: None,
            choices: None,
            calm: Default::default(),
            expect: Default::default(),
            max_events: super::scenario::default_max_events(),
        }
    }
}

impl From<u8> for Target {
    fn from(node: u8) -> Self {
        Self::Node { node, part: None }
    }
}

impl From<NodeId> for Target {
    fn from(node: NodeId) -> Self {
        node.0.into()
    }
}

impl From<NodeSet> for Target {
    fn from(nodes: NodeSet) -> Self {
        Self::Nodes(nodes.iter().map(|node| node.0).collect())
    }
}

/// The nodes with a role, such as `leader`.
impl From<&str> for Target {
    fn from(role: &str) -> Self {
        Self::Named(role.to_owned())
    }
}

pub(crate) const fn share(percent: u32) -> Ratio {
    Ratio::ppm(percent.saturating_mul(10_000))
}

const fn exactly(time: Span) -> Delay {
    Delay { min: Duration(time), mean: Duration(time), max: Some(Duration(time)) }
}

/// Defines a constructor for each row. The documentation of its kind describes the fault.
macro_rules! constructors {
    ($($name:ident($($parameter:ident: $Type:ty),*) => $Kind:ident: $details:expr;)*) => {$(
        #[doc = concat!("Returns a fault of the kind [`ChaosKind::", stringify!($Kind), "`].")]
        #[must_use]
        pub fn $name($($parameter: $Type),*) -> Self {
            FaultKind::$Kind($details).into()
        }
    )*};
}

/// Faults begin at once and last until the calm phase, unless [`Fault::at`] and [`Fault::lasting`] say otherwise.
impl Fault {
    constructors! {
        crash(target: Target) => Crash: Crash { target, after_effects: None };
        power_loss(target: Target) => PowerLoss: PowerLoss { target, after_effects: None };
        pause(target: Target) => Pause: Pause { target, after_effects: None, clock_stops: false };
        isolate(target: Target) => Partition: Partition { isolate: Some(target), ..Partition::default() };
        partition(groups: Vec<Target>) => Partition: Partition { groups: Some(groups), ..Partition::default() };
        loss(target: Target, percent: u32) =>
            Loss: MessageShare { ratio: share(percent), target: Some(target), only: None };
        duplication(target: Target, percent: u32) =>
            Duplication: MessageShare { ratio: share(percent), target: Some(target), only: None };
        delay(target: Target, extra: Span) =>
            Delay: SlowMessages { extra: exactly(extra), target: Some(target), only: None };
        hold(target: Target, percent: u32, extra: Span) =>
            Hold: HeldMessages { ratio: share(percent), extra: exactly(extra), target: Some(target), only: None };
        clog(target: Target) => Clog: CloggedLinks { target: Some(target), only: None };
        throttle(target: Target, bits_per_second: u64) =>
            Throttle: ThrottledLinks { bandwidth: crate::Bandwidth(bits_per_second), target: Some(target), only: None };
        slow(target: Target, times: u16) => Slow: SlowNodes { target, times, per_message: None };
        clock_rate(target: Target, ppm: i32) => ClockRate: ClockRate { target, ppm };
        clock_step(target: Target, forward: Span) =>
            ClockStep: ClockStep { target, forward: Some(Duration(forward)), back: None };
        clock_step_back(target: Target, back: Span) =>
            ClockStep: ClockStep { target, forward: None, back: Some(Duration(back)) };
        torn_write(target: Target) =>
            TornWrite: TornWrite { target, records: None, ratio: Ratio::ONE, after_effects: None };
        rot(target: Target, percent: u32) =>
            Rot: DamagedRecords { target, records: None, slots: None, highest: None, ratio: share(percent) };
        bad_sector(target: Target, percent: u32) =>
            BadSector: DamagedRecords { target, records: None, slots: None, highest: None, ratio: share(percent) };
        disk_error(target: Target, percent: u32) =>
            DiskError: DiskErrors { target, ratio: share(percent), only: None, from: None };
        full_disk(target: Target) => FullDisk: AffectedDisks { target };
        slow_disk(target: Target, extra: Span) => SlowDisk: SlowDisk { target, extra: exactly(extra), from: None };
        hung_disk(target: Target) => HungDisk: UnavailableDisks { target, from: None };
        dead_disk(target: Target) => DeadDisk: UnavailableDisks { target, from: None };
        blank_disk(target: Target) => BlankDisk: AffectedDisks { target };
        lost_write(target: Target, percent: u32) =>
            LostWrite: FaultyDisks { target, ratio: share(percent), records: None, from: None };
        misdirected_write(target: Target, percent: u32) =>
            MisdirectedWrite: FaultyDisks { target, ratio: share(percent), records: None, from: None };
        stale_read(target: Target, percent: u32) =>
            StaleRead: FaultyDisks { target, ratio: share(percent), records: None, from: None };
    }

    /// Returns a fault that lets clients give up their writes, and only read. The target is a client, or [`Target::All`] for
    /// all clients.
    #[must_use]
    pub fn reads_only(clients: Target) -> Self {
        Self::special(ChaosKind::ReadsOnly, clients, 100)
    }

    /// Limits a `loss`, `duplication`, `delay`, `hold` or `clog` to one class of messages. Unless the system names its own
    /// classes, each variant of its type of messages is one, such as `"StartView"`.
    ///
    /// # Panics
    /// If the fault has another kind.
    #[must_use]
    #[track_caller]
    pub fn of_class(mut self, class: &str) -> Self {
        let kind = self.label();
        match self.kind.message_filter_mut() {
            Some(only) => only.get_or_insert_default().class = Some(class.to_owned()),
            None => panic!("a fault `{kind}` cannot be limited to a class of messages"),
        }
        self
    }

    /// Sets the time at which the fault begins, from the start of the run.
    #[must_use]
    pub fn at(self, time: Span) -> Self {
        Self { at: Duration(time), ..self }
    }

    /// Lets the fault wait from its time on, and begin just before its target reaches this seam.
    #[must_use]
    pub fn before(self, seam: &str) -> Self {
        self.at_seam(SeamSide::Before, seam)
    }

    /// Like [`Self::before`], but the fault begins just after the seam.
    #[must_use]
    pub fn after(self, seam: &str) -> Self {
        self.at_seam(SeamSide::After, seam)
    }

    fn at_seam(self, side: SeamSide, seam: &str) -> Self {
        let when =
            SeamTrigger { seam: seam.to_owned(), side, nth: 1, within: None, reached_by: None };
        Self { when: Some(when), ..self }
    }

    /// Sets how long the fault lasts.
    #[must_use]
    pub fn lasting(self, time: Span) -> Self {
        Self { lasts: Some(Duration(time)), ..self }
    }
}

//! The table of all kinds of faults, and the types that are made from it.

use super::*;
use crate::decode_error::BEFORE_HELP;
use crate::{MemberChange, migration};

macro_rules! kinds {
    ($($(#[doc = $doc:literal])+ $field:ident $name:literal $Kind:ident($Type:ty) in $Family:ident,)*) => {
        /// A kind of fault, as written in `chaos.kinds`.
        #[derive(
            Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
        )]
        #[serde(rename_all = "kebab-case")]
        #[non_exhaustive]
        pub enum ChaosKind {
            $($(#[doc = $doc])+ $Kind,)*
        }

        impl ChaosKind {
            /// All kinds. No system has all of them; see [`Self::GENERAL`].
            pub const ALL: &[Self] = &[$(Self::$Kind),*];

            /// Returns the name that `chaos.kinds` uses, such as `power-loss`.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$Kind => $name),* }
            }

            /// Returns the name of the field in a fault of a file, such as `power_loss`.
            #[must_use]
            pub const fn field(self) -> &'static str {
                match self { $(Self::$Kind => stringify!($field)),* }
            }

            /// Returns the part of the simulation that carries out this kind.
            #[must_use]
            pub const fn family(self) -> FaultFamily {
                match self { $(Self::$Kind => FaultFamily::$Family),* }
            }
        }

        /// The kind of a fault together with its fields.
        // This enum is exhaustive, so that the compiler lists the matches of the simulator that a new kind must complete.
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum FaultKind {
            $($(#[doc = $doc])+ $Kind($Type),)*
            /// An operator changes the members. Only the plan of a run has it; a file lists it in `workload.members`.
            Change(MemberChange),
        }

        impl FaultKind {
            /// Returns the kind without its fields, or `None` for a change of members.
            #[must_use]
            pub const fn chaos_kind(&self) -> Option<ChaosKind> {
                match self {
                    $(Self::$Kind(_) => Some(ChaosKind::$Kind),)*
                    Self::Change(_) => None,
                }
            }
        }

        // Each kind is a field, because serde's `flatten` would lose the position of a mistake.
        /// A fault: its time, its length and exactly one kind.
        #[derive(Default, Serialize, Deserialize, JsonSchema)]
        #[serde(deny_unknown_fields, expecting = "struct Fault")]
        #[schemars(rename = "Fault")]
        pub(crate) struct FaultInFile {
            /// The time at which the fault begins. If its target is a role without a holder, the fault waits for one, at most
            /// for the recovery bound, and `for` counts from then.
            at: Duration,
            /// The length of the fault. By default it lasts until the calm phase, and on nodes that are not healed it
            /// never ends.
            #[serde(rename = "for", default, skip_serializing_if = "Option::is_none")]
            lasts: Option<Duration>,
            /// An event to wait for. From `at` on, the fault waits until a process reaches this seam and then begins. A fault
            /// of processes hits the process that reached the seam, if it is one of its targets. A power failure, or a
            /// `pause` with `clock_stops`, hits the whole node of that process. Any other fault waits for any process, and
            /// hits its own targets.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            when: Option<SeamTrigger>,
            /// The same as `when.reached_by`, at the place where earlier releases write it.
            #[serde(default, skip_serializing)]
            reached_by: Option<Target>,
            /// The same as `slow.per_message`, at the place where earlier releases write it.
            #[serde(default, skip_serializing)]
            per_message: Option<Duration>,
            /// The number of this fault's random generator. Files with faults that a seed has chosen contain it. The fault's
            /// random choices then do not depend on its place in the list, and the fault may have no effect. The target
            /// `{"fault": 0}` then refers to this number.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            dice: Option<u32>,
            /// `tolerated` limits the damaged records to those that the system can afford to lose. Files with faults
            /// that a seed has chosen contain it.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            limits: Option<ChaosLimits>,
            /// Repeats the fault until the calm phase: at a fixed interval such as `"10s"`, or with a mean time between
            /// failures such as `{"mean": "1h"}`. Each occurrence chooses its target anew, and only the first one must have
            /// an effect. With the target `each`, none must, because a run may be too short for one.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            every: Option<Repetition>,
            $(
                $(#[doc = $doc])+
                #[serde(default, skip_serializing_if = "Option::is_none")]
                $field: Option<$Type>,
            )*
        }

        impl FaultInFile {
            fn set_kind(&mut self, kind: FaultKind) {
                match kind {
                    $(FaultKind::$Kind(fields) => self.$field = Some(fields),)*
                    FaultKind::Change(_) => {}
                }
            }

            fn take_kinds(&mut self) -> Vec<FaultKind> {
                let mut kinds = Vec::new();
                $(kinds.extend(self.$field.take().map(FaultKind::$Kind));)*
                kinds
            }
        }
    };
}

// The position of a kind seeds its random numbers, so a new kind comes last.
kinds! {
    /// Processes crash and restart when the fault ends.
    crash "crash" Crash(Crash) in General,
    /// Nodes lose power: like a crash, but any subset of their unsynced writes is lost.
    power_loss "power-loss" PowerLoss(PowerLoss) in General,
    /// Processes stop between two effects and later continue as if no time had passed.
    pause "pause" Pause(Pause) in General,
    /// Links between nodes are cut.
    partition "partition" Partition(Partition) in General,
    /// Messages are lost, in addition to `network.loss`.
    loss "loss" Loss(MessageShare) in General,
    /// Messages are delivered twice.
    duplication "duplication" Duplication(MessageShare) in General,
    /// Messages take longer.
    delay "delay" Delay(SlowMessages) in General,
    /// Some messages are delayed, so that others overtake them.
    hold "hold" Hold(HeldMessages) in General,
    /// Links deliver nothing during the fault, and everything when it ends.
    clog "clog" Clog(CloggedLinks) in General,
    /// Nodes need more time for everything.
    slow "slow" Slow(SlowNodes) in General,
    /// Monotonic clocks run fast or slow.
    clock_rate "clock-rate" ClockRate(ClockRate) in General,
    /// Wall clocks are set forward or back.
    clock_step "clock-step" ClockStep(ClockStep) in General,
    /// Nodes lose power while they write. A lost write also destroys the record that it was to replace.
    torn_write "torn-write" TornWrite(TornWrite) in General,
    /// Records on disks are damaged. Reading one gives a wrong checksum.
    rot "rot" Rot(DamagedRecords) in General,
    /// Sectors of disks cannot be read. The disk reports an error for each attempt.
    bad_sector "bad-sector" BadSector(DamagedRecords) in General,
    /// Some reads, writes and syncs of disks fail.
    disk_error "disk-error" DiskError(DiskErrors) in General,
    /// Disks are full, so every write fails.
    full_disk "full-disk" FullDisk(AffectedDisks) in General,
    /// Disks need more time for each operation.
    slow_disk "slow-disk" SlowDisk(SlowDisk) in General,
    /// Disks complete no operation until the fault ends.
    hung_disk "hung-disk" HungDisk(UnavailableDisks) in General,
    /// Every disk operation fails until the fault ends.
    dead_disk "dead-disk" DeadDisk(UnavailableDisks) in General,
    /// Nodes lose power and restart with blank disks.
    blank_disk "blank-disk" BlankDisk(AffectedDisks) in General,
    /// Disks acknowledge writes without carrying them out.
    lost_write "lost-write" LostWrite(FaultyDisks) in General,
    /// Disks acknowledge writes but write to another slot.
    misdirected_write "misdirected-write" MisdirectedWrite(FaultyDisks) in General,
    /// Disks answer reads with the data from the beginning of the fault.
    stale_read "stale-read" StaleRead(FaultyDisks) in General,
    /// Links between nodes have a low bandwidth, so that messages wait for them.
    throttle "throttle" Throttle(ThrottledLinks) in General,
    /// Real programs get SIGTERM, and state machines are asked to stop. They restart when the fault ends.
    signal_term "signal-term" SignalTerm(StopRequest) in Programs,
    /// TCP connections between nodes are reset when a packet arrives.
    tcp_reset "tcp-reset" TcpReset(LinkShare) in Sockets,
    /// Nodes that restart during the fault get another address.
    new_address "new-address" NewAddress(NodeShare) in Sockets,
    /// Programs run out of descriptors, so `accept` fails with `EMFILE`.
    no_descriptors "no-descriptors" NoDescriptors(NodeShare) in Sockets,
    /// Requests to the object store fail without any effect.
    lost_request "lost-request" LostRequest(LinkShare) in Store,
    /// The object store carries out requests, but the callers get an error.
    lost_answer "lost-answer" LostAnswer(LinkShare) in Store,
    /// Writes to the object store fail, and are carried out later.
    late_effect "late-effect" LateEffect(LinkShare) in Store,
    /// Writes to the object store happen twice. Callers see the second result.
    hidden_retry "hidden-retry" HiddenRetry(LinkShare) in Store,
    /// The object store says that an object already exists, although none does.
    conflict "conflict" Conflict(LinkShare) in Store,
    /// The object store carries out requests at once, and answers much later.
    slow_answer "slow-answer" SlowAnswer(LinkShare) in Store,
    /// Writes to the object store succeed, and an earlier attempt arrives later.
    late_copy "late-copy" LateCopy(LinkShare) in Store,
    /// Replies arrive again when their receiver sends a similar request. Two requests are similar if their `Debug` output has
    /// the same enum variant, or the same number in the same field.
    old_replies "old-replies" OldReplies(LinkShare) in Replies,
    /// Replies are kept back until their receiver sends a similar request.
    withheld_replies "withheld-replies" WithheldReplies(AffectedLinks) in Replies,
    /// Single threads of real programs rest at locks, atomic instructions and system calls, while the others go on.
    thread_rests "thread-rests" ThreadRests(AffectedNodes) in Programs,
    /// A command of the user starts, such as a driver or the task of an operator.
    command "command" Command(CommandStart) in Commands,
    /// The host names of stopped nodes do not resolve, as in Kubernetes.
    unknown_name "unknown-name" UnknownName(AffectedNodes) in Programs,
    /// Clients give up their writes and only read. Clients that cannot read are silent.
    reads_only "reads-only" ReadsOnly(AffectedClients) in Clients,
}

impl ChaosKind {
    /// The kinds that every system can have. The others are special.
    pub const GENERAL: &[Self] = Self::ALL.split_at(Self::SignalTerm as usize).0;

    /// Returns the kind with this [`Self::field`].
    #[must_use]
    pub fn of_field(field: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|kind| kind.field() == field)
    }

    /// Returns the kind with this [`Self::name`].
    #[must_use]
    pub fn of_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|kind| kind.name() == name)
    }
}

impl From<Fault> for FaultInFile {
    fn from(Fault { at, lasts, when, every, dice, limits, kind }: Fault) -> Self {
        let mut file = Self { at, lasts, when, every, dice, limits, ..Self::default() };
        file.set_kind(kind);
        file
    }
}

impl TryFrom<FaultInFile> for Fault {
    type Error = String;

    fn try_from(mut file: FaultInFile) -> Result<Self, String> {
        let [kind] = <[FaultKind; 1]>::try_from(file.take_kinds()).map_err(describe_wrong_count)?;
        let FaultInFile { at, lasts, when, every, dice, limits, reached_by, per_message, .. } =
            file;
        let fault = Self { at, lasts, when, every, dice, limits, kind };
        migration::read_fault(fault, reached_by, per_message)
    }
}

fn describe_wrong_count(kinds: Vec<FaultKind>) -> String {
    let fields = Vec::from_iter(kinds.iter().filter_map(|kind| Some(kind.chaos_kind()?.field())));
    if fields.is_empty() {
        let known = Vec::from_iter(ChaosKind::ALL.iter().map(|kind| kind.field()));
        return format!(
            "this fault has no kind{BEFORE_HELP}give exactly one of `{}`",
            known.join("`, `")
        );
    }
    let count = fields.len();
    format!(
        "this fault has {count} kinds: `{}`{BEFORE_HELP}write one fault for each kind",
        fields.join("`, `")
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn the_general_kinds_are_those_of_their_family() {
        let general = ChaosKind::ALL.iter().copied().filter(|kind| !kind.is_special());
        assert_eq!(Vec::from_iter(general), ChaosKind::GENERAL);
    }

    #[test]
    fn a_file_names_a_kind_as_its_methods_do() {
        for kind in ChaosKind::ALL {
            assert_eq!(json!(kind), kind.name());
            assert_eq!(kind.field().replace('_', "-"), kind.name());
        }
    }

    #[test]
    fn the_names_are_the_classes_that_the_store_asks_for() {
        let kinds = ChaosKind::ALL.iter().filter(|kind| kind.family() == FaultFamily::Store);
        let classes = Vec::from_iter(kinds.map(|kind| kind.class()));
        assert_eq!(classes, interregnum_core::store::faults::ALL);
    }
}

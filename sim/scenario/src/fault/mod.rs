//! The faults of scenario files: those at fixed times, and random ones.
//!
//! | module | holds |
//! | --- | --- |
//! | `process` | crashes, pauses and power failures |
//! | `partition` | links that are cut |
//! | `network` | messages that are lost, duplicated or delayed |
//! | `clock` | clocks that are wrong |
//! | `disk` | damaged records, and disks that fail, hang or lie |
//! | `files` | faults that concern some files of a real program |
//! | `socket` | reset connections, new addresses and missing descriptors, which are classes of `loss` |
//! | `seam` | faults that wait for an event instead of a fixed time |
//! | `chaos` | random faults |
//! | `kinds` | the questions that every kind must answer |
//!
//! To add a kind of fault, add a line to the table in `kinds!` below and a type for its fields. The compiler then lists
//! every place that must decide about it, in this crate and in the simulator's `run::faults` and `run::plan`. Clippy
//! refuses catch-all arms there.

#![deny(clippy::wildcard_enum_match_arm)]

mod chaos;
mod clock;
mod disk;
mod files;
mod kinds;
mod network;
mod partition;
mod process;
mod seam;
mod socket;

pub use chaos::{Chaos, ChaosLimits, ChaosSettings};
pub use clock::{ClockRate, ClockStep};
pub use disk::{
    AffectedDisks, DamagedRecords, DiskErrors, DiskOperation, FaultyDisks, SlowDisk, TornWrite,
    UnavailableDisks,
};
pub use files::{FileTarget, LostChanges, PathPattern};
pub use network::{
    CloggedLinks, HeldMessages, LinkKind, MessageFilter, MessageShare, SlowMessages, SlowNodes,
};
pub use partition::{Partition, PartitionShape};
pub use process::{Crash, Pause, PowerLoss};
pub use seam::{START_SEAM, SYNC_SEAM, SeamSide, SeamTrigger, WRITE_SEAM, seams_with};
pub use socket::SocketFault;

use super::{Duration, Target};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::fmt;

impl Fault {
    /// Returns the kind, or `None` if the fault gives no kind.
    #[must_use]
    pub fn chaos_kind(&self) -> Option<ChaosKind> {
        Some(self.fault_kind()?.kind())
    }

    /// Returns the name of the kind as in `faults`, such as `power_loss`; `none` if the fault gives no kind.
    #[must_use]
    pub fn kind_name(&self) -> &'static str {
        self.chaos_kind().map_or("none", ChaosKind::field)
    }

    /// Returns all targets that say what the fault hits, including those within other targets.
    #[must_use]
    pub fn targets(&self) -> Vec<&Target> {
        let Some(kind) = self.fault_kind() else { return Vec::new() };
        let of_partition = self.partition.iter().flat_map(|partition| {
            let Partition { isolate, from, to, without, around, groups, .. } = partition;
            [isolate, from, to, without, around]
                .into_iter()
                .flatten()
                .chain(groups.iter().flatten())
        });
        let peer = kind.message_filter().and_then(|only| only.peer.as_ref());
        let targets = kind.target().into_iter().chain(peer).chain(of_partition);
        targets.flat_map(Target::with_inner).collect()
    }

    /// Returns the fault without the fields that depend on the system: `when`, `reached_by` and the class of messages.
    #[must_use]
    pub fn for_any_system(&self) -> Option<Self> {
        let mut value = serde_json::to_value(self).ok()?;
        let fields = value.as_object_mut()?;
        fields.remove("when");
        fields.remove("reached_by");
        for details in fields.values_mut().filter_map(Value::as_object_mut) {
            if let Some(only) = details.get_mut("only").and_then(Value::as_object_mut) {
                only.remove("class");
            }
        }
        serde_json::from_value(value).ok()
    }
}

/// Prints the fault as in a file.
impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&serde_json::to_string(self).or(Err(fmt::Error))?)
    }
}

impl fmt::Debug for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

macro_rules! kinds {
    ($($(#[doc = $doc:literal])+ $field:ident $name:literal $Kind:ident($Type:ty),)*) => {
        /// A fault: its time, its length and exactly one kind.
        #[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
        #[serde(deny_unknown_fields)]
        pub struct Fault {
            /// The time at which the fault begins.
            pub at: Duration,
            /// The length of the fault. By default it lasts until the calm phase, and on nodes that are not healed it
            /// never ends.
            #[serde(rename = "for", default, skip_serializing_if = "Option::is_none")]
            pub lasts: Option<Duration>,
            /// An event to wait for. From `at` on, the fault waits until a process reaches this seam and then begins. A
            /// fault of processes hits the process that reached the seam, if it is one of its targets.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub when: Option<SeamTrigger>,
            /// The processes of which one must reach the seam of `when`. The fault then hits its own targets, whichever
            /// process that was.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub reached_by: Option<Target>,
            /// Only with `slow`: the nodes also need this time for each message and call, one after the other. So the
            /// more clients call them, the slower they are.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub per_message: Option<Duration>,
            /// The number of this fault's random generator. Files with faults that a seed has chosen contain it. The
            /// fault's random choices then do not depend on its place in the list, and the fault may have no effect.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            #[doc(alias = "rng")]
            pub dice: Option<u32>,
            /// `tolerated` limits the damaged records to those that the system can afford to lose. Files with faults
            /// that a seed has chosen contain it.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub limits: Option<ChaosLimits>,
            $(
                $(#[doc = $doc])+
                #[serde(default, skip_serializing_if = "Option::is_none")]
                pub $field: Option<$Type>,
            )*
        }

        /// A kind of fault, as written in `chaos.kinds`.
        #[derive(
            Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
        )]
        #[serde(rename_all = "kebab-case")]
        pub enum ChaosKind {
            $($(#[doc = $doc])+ $Kind,)*
        }

        impl ChaosKind {
            /// All kinds.
            pub const ALL: &[Self] = &[$(Self::$Kind),*];

            /// Returns the name that `chaos.kinds` uses, such as `power-loss`.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$Kind => $name),* }
            }

            /// Returns the name of the field in a fault, such as `power_loss`.
            #[must_use]
            pub const fn field(self) -> &'static str {
                match self { $(Self::$Kind => stringify!($field)),* }
            }
        }

        /// The kind of a fault together with its fields.
        #[derive(Clone, Copy, Debug)]
        pub enum FaultKind<'f> {
            $($(#[doc = $doc])+ $Kind(&'f $Type),)*
        }

        impl<'f> FaultKind<'f> {
            /// Returns the kind without its fields.
            #[must_use]
            pub const fn kind(self) -> ChaosKind {
                match self { $(Self::$Kind(_) => ChaosKind::$Kind),* }
            }
        }

        impl Fault {
            /// The names of the fields in a fault, one for each kind.
            pub const KINDS: &[&'static str] = &[$(stringify!($field)),*];

            /// Returns all kinds that the fault gives. A valid fault gives exactly one.
            pub(crate) fn given_kinds(&self) -> Vec<FaultKind<'_>> {
                [$(self.$field.as_ref().map(FaultKind::$Kind)),*].into_iter().flatten().collect()
            }

            /// Returns the kind with its fields, or `None` if the fault gives no kind.
            #[must_use]
            pub fn fault_kind(&self) -> Option<FaultKind<'_>> {
                $(if let Some(details) = &self.$field {
                    return Some(FaultKind::$Kind(details));
                })*
                None
            }
        }
    };
}

kinds! {
    /// Processes crash and restart when the fault ends.
    crash "crash" Crash(Crash),
    /// Nodes lose power: like a crash, but any subset of their unsynced writes is lost.
    power_loss "power-loss" PowerLoss(PowerLoss),
    /// Processes stop between two effects and later continue as if no time had passed.
    pause "pause" Pause(Pause),
    /// Links between nodes are cut.
    partition "partition" Partition(Partition),
    /// Messages are lost, in addition to `network.loss`.
    loss "loss" Loss(MessageShare),
    /// Messages are delivered twice.
    duplication "duplication" Duplication(MessageShare),
    /// Messages take longer.
    delay "delay" Delay(SlowMessages),
    /// Some messages are delayed, so that others overtake them.
    hold "hold" Hold(HeldMessages),
    /// Links deliver nothing during the fault, and everything when it ends.
    clog "clog" Clog(CloggedLinks),
    /// Nodes need more time for everything.
    slow "slow" Slow(SlowNodes),
    /// Monotonic clocks run fast or slow.
    clock_rate "clock-rate" ClockRate(ClockRate),
    /// Wall clocks are set forward or back.
    clock_step "clock-step" ClockStep(ClockStep),
    /// Nodes lose power while they write. A lost write also destroys the record that it was to replace.
    torn_write "torn-write" TornWrite(TornWrite),
    /// Records on disks are damaged. Reading one gives a wrong checksum.
    rot "rot" Rot(DamagedRecords),
    /// Sectors of disks cannot be read. The disk reports an error for each attempt.
    bad_sector "bad-sector" BadSector(DamagedRecords),
    /// Some reads, writes and syncs of disks fail.
    disk_error "disk-error" DiskError(DiskErrors),
    /// Disks are full, so every write fails.
    full_disk "full-disk" FullDisk(AffectedDisks),
    /// Disks need more time for each operation.
    slow_disk "slow-disk" SlowDisk(SlowDisk),
    /// Disks complete no operation until the fault ends.
    hung_disk "hung-disk" HungDisk(UnavailableDisks),
    /// Every disk operation fails until the fault ends.
    dead_disk "dead-disk" DeadDisk(UnavailableDisks),
    /// Nodes lose power and restart with blank disks.
    blank_disk "blank-disk" BlankDisk(AffectedDisks),
    /// Disks acknowledge writes without carrying them out.
    lost_write "lost-write" LostWrite(FaultyDisks),
    /// Disks acknowledge writes but write to another slot.
    misdirected_write "misdirected-write" MisdirectedWrite(FaultyDisks),
    /// Disks answer reads with the data from the beginning of the fault.
    stale_read "stale-read" StaleRead(FaultyDisks),
}

//! The faults of scenario files: those at fixed times, and random ones.
//!
//! | module | holds |
//! | --- | --- |
//! | `kinds` | the list of all kinds, and a fault as a file has it |
//! | `properties` | what the kinds have in common |
//! | `process` | crashes, pauses and power failures |
//! | `partition` | links that are cut |
//! | `network` | messages that are lost, duplicated or delayed |
//! | `clock` | clocks that are wrong |
//! | `disk` | damaged records, and disks that fail, hang or lie |
//! | `files` | faults that concern some files of a real program |
//! | `special` | the fields of the kinds that only some systems have |
//! | `socket` | reset connections, new addresses and missing descriptors |
//! | `command` | the start of a user's command |
//! | `seam` | faults that wait for an event instead of a fixed time |
//! | `chaos` | random faults |
//!
//! To add a kind of fault, add a line to the table in `kinds`. Files, `chaos.kinds` and the schema then know it, and the compiler
//! lists the other places that must decide about it.

mod chaos;
mod clock;
mod command;
mod disk;
mod files;
mod kinds;
mod network;
mod partition;
mod process;
mod properties;
mod seam;
mod socket;
mod special;

pub use chaos::{Chaos, ChaosLimits, ChaosSettings};
pub use clock::{ClockRate, ClockStep};
pub use command::CommandKind;
pub(crate) use command::CommandStart;
pub use disk::{
    AffectedDisks, DamagedRecords, DiskErrors, DiskOperation, FaultyDisks, SlowDisk, TornWrite,
    UnavailableDisks,
};
pub use files::{FileTarget, LostChanges, PathPattern};
pub(crate) use kinds::FaultInFile;
pub use kinds::{ChaosKind, FaultKind};
pub use network::{
    CloggedLinks, HeldMessages, LinkKind, MessageFilter, MessageShare, SlowMessages, SlowNodes,
    ThrottledLinks,
};
pub use partition::{Partition, PartitionShape};
pub use process::{Crash, Pause, PowerLoss};
pub use properties::FaultFamily;
pub use seam::{START_SEAM, SYNC_SEAM, SeamSide, SeamTarget, SeamTrigger, WRITE_SEAM, seams_with};
pub use socket::SocketFault;
pub use special::AffectedLinks;
pub(crate) use special::{AffectedClients, AffectedNodes, LinkShare, NodeShare, StopRequest};

use super::{Duration, Members, Repetition, Target};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;

/// A fault: its time, its length and its kind.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "FaultInFile", into = "FaultInFile")]
pub struct Fault {
    /// The time at which the fault begins.
    pub at: Duration,
    /// The length of the fault. By default it lasts until the calm phase.
    pub lasts: Option<Duration>,
    /// An event to wait for from `at` on.
    pub when: Option<SeamTrigger>,
    /// The way in which the fault repeats.
    pub every: Option<Repetition>,
    /// The number of this fault's random generator. By default, it is the fault's place in the list.
    #[doc(alias = "rng")]
    pub dice: Option<u32>,
    /// Decides if the fault may damage records that the system cannot afford to lose.
    pub limits: Option<ChaosLimits>,
    /// What happens, and where.
    pub kind: FaultKind,
}

/// The fault begins at once, and lasts until the calm phase.
impl From<FaultKind> for Fault {
    fn from(kind: FaultKind) -> Self {
        let at = Duration::default();
        Self { at, lasts: None, when: None, every: None, dice: None, limits: None, kind }
    }
}

impl Fault {
    /// Returns the kind without its fields, or `None` for a change of members.
    #[must_use]
    pub const fn chaos_kind(&self) -> Option<ChaosKind> {
        self.kind.chaos_kind()
    }

    /// Returns true if the fault has this kind.
    #[must_use]
    pub fn is(&self, kind: ChaosKind) -> bool {
        self.chaos_kind() == Some(kind)
    }

    /// Returns the kind if only some systems have it.
    #[must_use]
    pub fn special_kind(&self) -> Option<ChaosKind> {
        self.chaos_kind().filter(|kind| kind.is_special())
    }

    /// Returns [`ChaosKind::label`].
    #[must_use]
    pub fn label(&self) -> &'static str {
        self.chaos_kind().map_or(Members::CHANGE, ChaosKind::label)
    }

    /// Returns [`ChaosKind::field`].
    #[must_use]
    pub fn field(&self) -> &'static str {
        self.chaos_kind().map_or(Members::CHANGE, ChaosKind::field)
    }

    /// Returns the processes of which one must reach the seam, if the fault names any.
    #[must_use]
    pub fn reached_by(&self) -> Option<&Target> {
        self.when.as_ref()?.reached_by.as_ref()
    }

    /// Returns the fields of a partition.
    #[must_use]
    pub const fn as_partition(&self) -> Option<&Partition> {
        if let FaultKind::Partition(partition) = &self.kind { Some(partition) } else { None }
    }

    /// Returns all targets that say what the fault hits, including those within other targets.
    #[must_use]
    pub fn targets(&self) -> Vec<&Target> {
        let mut targets = Vec::from_iter(self.kind.target().into_iter().chain(self.kind.peer()));
        if let Some(Partition { isolate, from, to, without, around, groups, .. }) =
            self.as_partition()
        {
            targets.extend([isolate, from, to, without, around].into_iter().flatten());
            targets.extend(groups.iter().flatten());
        }
        targets.into_iter().flat_map(Target::with_inner).collect()
    }

    /// Returns the fault without the parts that depend on the system: `when`, the class of messages, and what counts as a reply.
    #[must_use]
    pub fn for_any_system(&self) -> Self {
        let target = self.kind.target().cloned();
        let peer = self.kind.peer().cloned();
        let only = Some(MessageFilter { peer, class: None, links: None });
        let mut kind = match &self.kind {
            FaultKind::OldReplies(LinkShare { ratio, .. }) => {
                FaultKind::Duplication(MessageShare { ratio: *ratio, target, only })
            }
            FaultKind::WithheldReplies(_) => FaultKind::Clog(CloggedLinks { target, only }),
            other => other.clone(),
        };
        if let Some(Some(only)) = kind.message_filter_mut() {
            only.class = None;
        }
        Self { when: None, kind, ..self.clone() }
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

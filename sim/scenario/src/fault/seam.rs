//! Seams: events in a process that a fault can wait for, such as a completed sync.

use crate::{Duration, Target};
use interregnum_core::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A seam in every system: a process writes records. Before this seam, the disk has not received them. After it, they are
/// in the page cache, and the process has asked for no sync that covers them. So a crash there keeps records that a later
/// power failure can lose. If a system has a seam of its own with this name, the name means that one.
pub const WRITE_SEAM: &str = "write";

/// A seam in every system: a sync of a node's own disk completes. Before this seam, the writes that the sync covers are
/// not durable. A power failure there can lose them; a crash or a pause does not stop the disk, so the sync completes.
/// After the seam they are durable, but the process does not know it yet.
pub const SYNC_SEAM: &str = "sync";

/// A seam in every system: a process starts. Before this seam, its first step has had no effect. After it, the step has
/// had all its effects, but its writes may not be durable.
///
/// With `after_effects`, the fault interrupts the first step that has more effects than that. The search for such a
/// step begins with the start itself for `before`, and with the step after it for `after`.
pub const START_SEAM: &str = "start";

/// Returns the seams of a system that defines `own` ones.
#[must_use]
pub fn seams_with(own: &[&'static str]) -> Vec<&'static str> {
    let common = [WRITE_SEAM, SYNC_SEAM, START_SEAM].into_iter().filter(|seam| !own.contains(seam));
    // A seed chooses a seam by its place, so a system that lists these itself keeps them where they are.
    let outputs = [SeamTrigger::SEND, SeamTrigger::REPLY];
    let outputs = outputs.into_iter().filter(|seam| !own.contains(seam));
    common.chain(own.iter().copied()).chain(outputs).collect()
}

/// The seam that a fault waits for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a seam such as {\"seam\": \"sync\"}")]
#[schemars(rename = "When")] // The name in `scenario fields`.
#[doc(alias = "failpoint")]
pub struct SeamTrigger {
    /// The name of the seam: `write`, `sync`, `start`, `send`, `reply`, `first-start`, or one that the system defines.
    /// `start` means a restart. For the starts with which the run begins, use `first-start` with `"at": "0s"`. Real programs
    /// lack that seam, because their faults begin when they are ready.
    pub seam: String,
    /// Decides if the fault begins just before or just after the seam.
    #[serde(default)]
    pub side: SeamSide,
    /// The number of times that the seam must be reached, counted from `at`. By default, the fault begins at the first.
    #[serde(default = "first", skip_serializing_if = "is_first")]
    #[schemars(range(min = 1))]
    pub nth: u32,
    /// The longest time to wait for the seam. By default, until the calm phase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub within: Option<Duration>,
    /// The processes of which one must reach the seam. The fault then hits its own targets, whichever process that was. This
    /// target is evaluated once, at the time `at`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reached_by: Option<Target>,
}

/// A side of a seam.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum SeamSide {
    /// Just before the event.
    Before,
    /// Just after the event, before anything else happens.
    #[default]
    After,
}

const fn first() -> u32 {
    1
}

const fn is_first(nth: &u32) -> bool {
    *nth == 1
}

impl SeamTrigger {
    /// Like [`START_SEAM`], for the starts with which a run begins. They happen before any other fault waits.
    pub const FIRST_START: &str = "first-start";
    /// A seam in every system: a process sends a message. If a system has a seam of its own with this name, the name means that one.
    pub const SEND: &str = "send";
    /// Like [`Self::SEND`], for a reply to a client.
    pub const REPLY: &str = "reply";
    /// A process sends a write to a service. Episodes use it if the system has `service_faults`.
    pub const SERVICE_WRITE: &str = "service-write";

    /// Returns the longest time to wait for the seam.
    #[must_use]
    pub fn longest_wait(&self) -> Span {
        self.within.map_or(Span::MAX, |within| within.0)
    }
}

/// The seams of real programs that have a role or a text in their names.
impl SeamTrigger {
    const PRINT_PREFIX: &str = "print:";
    const SEND_PREFIX: &str = "send:";
    const FAULT_END_PREFIX: &str = "fault-ends:";
    const COMMAND_PREFIXES: [&str; 2] = ["command-begins:", "command-ends:"];

    /// Returns the seam at which a program has printed that it takes a role, such as `leader-begins`.
    #[must_use]
    pub fn role_begins(role: &str) -> String {
        format!("{role}-begins")
    }

    /// Returns the seam at which a program has printed that it gives a role up, such as `leader-ends`.
    #[must_use]
    pub fn role_ends(role: &str) -> String {
        format!("{role}-ends")
    }

    /// Returns the seam at which a program prints a line that contains this text.
    #[must_use]
    pub fn print_of(text: &str) -> String {
        format!("{}{text}", Self::PRINT_PREFIX)
    }

    /// Returns the seam at which a program sends data to a kind of nodes, to a host, or to `all`. Unlike [`Self::SEND`], it
    /// ignores the packets that TCP sends by itself.
    #[must_use]
    pub fn send_to(receivers: &str) -> String {
        format!("{}{receivers}", Self::SEND_PREFIX)
    }

    /// Returns the seam at which a command of the user begins.
    #[must_use]
    pub fn command_begins(name: &str) -> String {
        format!("{}{name}", Self::COMMAND_PREFIXES[0])
    }

    /// Returns the seam at which a command of the user ends.
    #[must_use]
    pub fn command_ends(name: &str) -> String {
        format!("{}{name}", Self::COMMAND_PREFIXES[1])
    }

    /// Returns the seam at which the fault with this number ends. The number is that of [`Target::Fault`].
    #[must_use]
    pub fn fault_ends(number: u32) -> String {
        format!("{}{number}", Self::FAULT_END_PREFIX)
    }

    /// Undoes [`Self::fault_ends`].
    #[doc(hidden)]
    #[must_use]
    pub fn awaited_fault(&self) -> Option<u32> {
        self.seam.strip_prefix(Self::FAULT_END_PREFIX)?.parse().ok()
    }

    /// Undoes [`Self::send_to`].
    #[doc(hidden)]
    #[must_use]
    pub fn awaited_receivers(&self) -> Option<Target> {
        match self.seam.strip_prefix(Self::SEND_PREFIX)? {
            "all" => Some(Target::All),
            name => Some(name.into()),
        }
    }

    /// Returns the name of the command whose beginning or end is awaited.
    #[doc(hidden)]
    #[must_use]
    pub fn awaited_command(&self) -> Option<&str> {
        Self::COMMAND_PREFIXES.iter().find_map(|prefix| self.seam.strip_prefix(prefix))
    }

    pub(crate) fn awaited_text(&self) -> Option<&str> {
        self.seam.strip_prefix(Self::PRINT_PREFIX)
    }

    /// Returns true if a fault that waits for the seam `awaited` begins at the seam `reached`.
    #[must_use]
    pub fn is_met(awaited: &str, reached: &str) -> bool {
        match [awaited, reached].map(|seam| seam.strip_prefix(Self::PRINT_PREFIX)) {
            [Some(text), Some(line)] => line.contains(text),
            _ => awaited == reached,
        }
    }
}

/// A real program that a fault hits because of its part in the seam. In a scenario, it has the form `{"seam": "node"}`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum SeamTarget {
    /// The node that has reached the seam.
    Node,
    /// The node to which it has last sent data.
    Peer,
}

impl SeamTarget {
    pub(crate) const WORD: &str = "seam";

    /// Returns `None` for any other target, and for one with a mistake.
    #[must_use]
    pub fn of(target: &Target) -> Option<Self> {
        let Target::Asked(word, value) = target else { return None };
        if word == Self::WORD { Self::deserialize(value).ok() } else { None }
    }
}

impl From<SeamTarget> for Target {
    fn from(target: SeamTarget) -> Self {
        Self::Asked(SeamTarget::WORD.to_owned(), serde_json::json!(target))
    }
}

//! The values that the machine of a program gives to the simulator.
//!
//! Each printed line is a fact. So it has its place among the packets and writes of a step, and a crash before it drops it.

use super::machine::Process;
use super::mixed::RunsPrograms;
use crate::kernel::Ending;
use crate::kernel::files::{Record, Ticket, within_home};
use crate::node::logs::lines::{Line, MAX_SHOWN_CHARS, escaped, without_colours};
use interregnum_core::{
    Activity, Context, DiskImage, Fingerprint, FingerprintHasher, SlotContent, StableHash,
};
use interregnum_sim::outcome::{EndingKind, QuotedLine};
use interregnum_sim::record::traced::SYNC_OF_NAME;
use std::fmt::{self, Debug};

/// Something that a program has done.
#[derive(Clone, StableHash)]
pub struct Fact(pub(crate) Action);

/// The texts continue the name of the program, as in "exits with status 1".
#[derive(Clone, StableHash)]
pub(crate) enum Action {
    Printed(Line),
    /// Further bytes of a line that has no end yet. The log gets them if a crash or the end of the run comes first.
    Unfinished {
        is_error: bool,
        bytes: Bytes,
    },
    /// The previous line has begun or ended a role.
    ChangedRole {
        name: &'static str,
        has_role: bool,
    },
    /// The previous line has begun a role, and the first group of its pattern has this text.
    TookTerm {
        role: &'static str,
        term: String,
    },
    /// A command has ended, perhaps with this failure.
    EndedCommand {
        name: &'static str,
        failure: Option<FailedCommand>,
    },
    /// The program starts, after a wait for others.
    Began,
    /// The digest of all system calls so far. It is only for the fingerprint of the run.
    Called(Fingerprint),
    /// Something for the log and the steps that is no failure, such as a signal or an error of the disk.
    Notable(String),
    /// The program has ended, and that is no failure.
    Exited(String),
    Failed(Mishap),
    /// An assertion has failed. Here the text is a sentence of its own.
    Violated {
        name: &'static str,
        what: String,
    },
    /// A child process has crashed, and the program goes on.
    LostChild {
        what: String,
        is_allowed: bool,
    },
    BeganCommand {
        name: &'static str,
    },
}

/// What has gone wrong with a program or a command.
#[derive(Clone)]
pub(crate) struct Mishap {
    /// Continues its name.
    pub(crate) what: String,
    /// The way in which it has ended, if that is the mishap.
    pub(crate) ending: Option<EndingKind>,
}

impl Mishap {
    pub(crate) const fn new(what: String) -> Self {
        Self { what, ending: None }
    }

    /// `circumstances` continue the words for the ending.
    pub(crate) fn of_ending(ending: Ending, circumstances: &str) -> Self {
        Self { what: format!("{ending}{circumstances}"), ending: Some(ending.kind()) }
    }
}

impl StableHash for Mishap {
    fn fold(&self, into: &mut FingerprintHasher) {
        self.what.fold(into);
    }
}

#[derive(Clone)]
pub(crate) struct FailedCommand {
    pub(crate) mishap: Mishap,
    pub(crate) last_lines: Vec<QuotedLine>,
}

/// Each of the lines has been a fact before.
impl StableHash for FailedCommand {
    fn fold(&self, into: &mut FingerprintHasher) {
        self.mishap.fold(into);
    }
}

impl Action {
    /// Returns what the steps and the log of a failure show of it.
    pub(crate) fn activity(&self) -> Option<Activity> {
        match self {
            Self::Printed(line) => {
                Some(Activity::Prints(without_colours(line.text()).into_owned()))
            }
            Self::Exited(what) => Some(Activity::Exits(what.clone())),
            Self::Notable(what)
            | Self::Failed(Mishap { what, .. })
            | Self::LostChild { what, .. } => Some(Activity::Undergoes(what.clone())),
            Self::BeganCommand { name } => Some(Activity::Undergoes(describe_start(name))),
            Self::Violated { name, .. } => Some(Activity::Undergoes(format!("violates `{name}`"))),
            &Self::ChangedRole { name, has_role } => Some(Activity::ChangesRole { name, has_role }),
            Self::Unfinished { .. }
            | Self::TookTerm { .. }
            | Self::EndedCommand { .. }
            | Self::Began
            | Self::Called(_) => None,
        }
    }
}

pub(crate) fn describe_start(command: &str) -> String {
    format!("starts the command `{command}`")
}

pub(crate) fn line_in<M: RunsPrograms>(fact: &M::Fact) -> Option<&Line> {
    match M::as_fact(fact)? {
        Fact(Action::Printed(line)) => Some(line),
        _ => None,
    }
}

/// Passes an action to the checks, and to the reader of a failure.
pub(crate) fn report(action: Action, cx: &mut Context<'_, Process>) {
    if cx.preview().tells_activities
        && let Some(activity) = action.activity()
    {
        cx.tell(activity);
    }
    cx.fact(Fact(action));
}

#[derive(Clone)]
pub(crate) struct Bytes(pub(crate) Vec<u8>);

impl StableHash for Bytes {
    fn fold(&self, into: &mut FingerprintHasher) {
        into.add_bytes(&self.0);
    }
}

/// Reports tell a fact that begins with "program" in its own words, and leave out an empty one.
impl Debug for Fact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Action::Printed(line) = &self.0 {
            return write!(f, "program prints `{}`", escaped(line.text(), MAX_SHOWN_CHARS));
        }
        match self.0.activity() {
            Some(Activity::Exits(what) | Activity::Undergoes(what)) => write!(f, "program {what}"),
            _ => Ok(()),
        }
    }
}

/// The one timer of a kernel. It prints as nothing, because real servers wake up thousands of times without any effect.
#[derive(Clone, PartialEq, Eq, StableHash)]
pub struct Wake;

impl Debug for Wake {
    fn fmt(&self, _: &mut fmt::Formatter<'_>) -> fmt::Result {
        Ok(())
    }
}

/// A part of the files on the simulated disk.
#[derive(Clone, StableHash)]
pub struct FileRecord(pub(crate) Record);

impl Debug for FileRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The name of a sync.
#[derive(Clone, StableHash)]
pub struct FileTicket(pub(crate) Ticket);

impl Debug for FileTicket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match within_home(self.0.path()) {
            "" => f.write_str("all files"),
            path if self.0.is_for_name() => write!(f, "{SYNC_OF_NAME}`{path}`"),
            path => write!(f, "`{path}`"),
        }
    }
}

/// Returns a disk with the records that `open` finds inside those of a machine.
pub(crate) fn unwrap_disk<R>(
    disk: &DiskImage<R>,
    open: impl Fn(&R) -> Option<&FileRecord>,
) -> DiskImage<Record> {
    let mut unwrapped = DiskImage::default();
    for (place, content) in disk.iter() {
        let content = match content {
            SlotContent::Empty => SlotContent::Empty,
            SlotContent::Intact { home, record } => match open(record) {
                Some(record) => SlotContent::Intact { home: *home, record: record.0.clone() },
                None => SlotContent::Damaged,
            },
            SlotContent::Damaged => SlotContent::Damaged,
            SlotContent::Unreadable => SlotContent::Unreadable,
        };
        unwrapped.set(place, content);
    }
    unwrapped
}

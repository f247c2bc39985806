//! Collects the logs of all programs of a run in one time line, with the faults and the calls of clients.

use crate::cluster::clock::TrueTime;
use crate::cluster::event::EventKind;
use crate::outcome::{Observed, TraceLine};
use crate::record::severity::Severity;
use crate::record::trace::Recorder;
use crate::record::traced::TracedEvent;
use crate::registry::PreparedScenario;
use crate::run::monitor::Monitor;
use crate::run::panics::with_silent_panics;
use interregnum_core::{Activity, Fingerprint, LogLevel, ProcessId};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// The number of last entries that are kept, and of the warnings and faults before them. A page with these opens at once.
const LAST_ENTRIES: usize = 4_000;
const EARLIER_ENTRIES: usize = 1_000;
const MAX_ENTRY_CHARS: usize = 2_000;
/// The most seeds that are tried for runs that pass, and the number of such runs that is enough.
const MAX_COMPARED_SEEDS: u64 = 4;
const COMPARED_RUNS: usize = 2;

/// The logs of all programs of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct RunLog {
    /// The last entries, after some earlier warnings and faults.
    pub entries: Vec<LogEntry>,
    /// The number of entries that were left out.
    pub omitted: u64,
}

/// A line of a log, a fault, a call or a reply.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct LogEntry {
    /// The virtual time.
    pub at_ns: u64,
    /// The process, as `n1`. Empty for the beginning and the end of a fault.
    pub process: String,
    /// What the text is.
    pub kind: LogKind,
    /// The first 2,000 characters.
    pub text: String,
}

/// The kind of an entry of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum LogKind {
    /// An ordinary line of a program, or its first start.
    Log,
    /// A warning or an error of a program.
    Warning,
    /// A fault, or a restart, stop or pause of a process.
    Fault,
    /// A call of a client, or its reply.
    Call,
}

/// A line that a program has printed or logged.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct LogLine<'a> {
    /// The whole text.
    pub text: &'a str,
    level: Option<LogLevel>,
}

impl<'a> LogLine<'a> {
    /// Returns `None` for any other activity.
    #[must_use]
    pub fn of(activity: &'a Activity) -> Option<Self> {
        match activity {
            Activity::Prints(text) => Some(Self { text, level: None }),
            Activity::Logs(level, text) => Some(Self { text, level: Some(*level) }),
            _ => None,
        }
    }

    /// Returns true for a warning or an error. The level of a printed line is guessed from its words.
    #[must_use]
    pub fn is_warning(self) -> bool {
        if let Some(level) = self.level {
            return level >= LogLevel::Warn;
        }
        Severity::of(self.text) >= Severity::Warning
    }

    /// Returns its first words without digits. The lines of one statement of a program mostly have the same pattern.
    #[must_use]
    pub fn pattern(self) -> String {
        let words = self.text.split(|it: char| !it.is_alphanumeric() && it != '_');
        let plain = words.filter(|word| word.len() > 1 && !word.contains(char::is_numeric));
        Vec::from_iter(plain.take(16)).join(" ")
    }
}

#[derive(Default)]
pub(super) struct LogCollector {
    earlier: VecDeque<LogEntry>,
    last: VecDeque<LogEntry>,
    count: u64,
}

impl LogCollector {
    pub(super) fn add_activity(&mut self, at: TrueTime, process: &str, activity: &Activity) {
        if let Some(line) = LogLine::of(activity) {
            let kind = if line.is_warning() { LogKind::Warning } else { LogKind::Log };
            self.add(at, process, kind, line.text);
        } else if let Activity::Exits(what) | Activity::Undergoes(what) = activity {
            self.add(at, process, LogKind::Fault, what);
        }
    }

    pub(super) fn add_line(&mut self, line: &TracedEvent) {
        use EventKind::*;
        let what = &line.what;
        let (kind, text) = match line.kind {
            FaultBegan => (LogKind::Fault, what.clone()),
            FaultEnded => (LogKind::Fault, format!("{what} ends")),
            Calm => (LogKind::Fault, format!("the faults end; {what}")),
            Booted if line.at_ns == 0 => (LogKind::Log, format!("starts {what}")),
            Booted => (LogKind::Fault, format!("starts {what}")),
            Crashed | Halted => (LogKind::Fault, format!("stops: {what}")),
            Paused => (LogKind::Fault, "is paused".to_owned()),
            Resumed => (LogKind::Fault, "resumes".to_owned()),
            Called => (LogKind::Call, format!("gets {what}")),
            Replied => (LogKind::Call, format!("answers {what}")),
            _ => return,
        };
        self.add(line.at(), line.process.as_deref().unwrap_or_default(), kind, &text);
    }

    fn add(&mut self, at: TrueTime, process: &str, kind: LogKind, text: &str) {
        let text = format!("{text:.MAX_ENTRY_CHARS$}");
        self.count += 1;
        self.last.push_back(LogEntry { at_ns: at.0, process: process.to_owned(), kind, text });
        if self.last.len() > LAST_ENTRIES
            && let Some(old) = self.last.pop_front()
            && matches!(old.kind, LogKind::Warning | LogKind::Fault)
        {
            self.earlier.push_back(old);
            if self.earlier.len() > EARLIER_ENTRIES {
                self.earlier.pop_front();
            }
        }
    }

    pub(super) fn finish(self) -> RunLog {
        let entries = Vec::from_iter(self.earlier.into_iter().chain(self.last));
        RunLog { omitted: self.count - entries.len() as u64, entries }
    }
}

/// Takes the patterns of all lines that programs print or log.
struct Patterns<'p>(&'p mut BTreeSet<String>);

impl Recorder for Patterns<'_> {
    fn wants(&mut self, _: u64, _: TrueTime, _: Fingerprint) -> bool {
        false
    }

    fn take(&mut self, _: TraceLine) {}

    fn wants_activities(&self) -> bool {
        true
    }

    fn take_activity(&mut self, _: TrueTime, _: ProcessId, activity: Activity) {
        self.0.extend(LogLine::of(&activity).map(LogLine::pattern));
    }
}

/// Returns the [patterns](LogLine::pattern) of the lines in passing runs of a few seeds after `seed`. Returns `None` if none
/// of these seeds passes.
#[must_use]
pub fn usual_log_patterns(
    prepared: &dyn PreparedScenario,
    seed: u64,
    monitor: &dyn Monitor,
) -> Option<BTreeSet<String>> {
    let mut usual = None::<BTreeSet<String>>;
    let mut passed_count = 0;
    for count in 1..=MAX_COMPARED_SEEDS {
        let mut patterns = BTreeSet::new();
        let run = || {
            prepared.trace_until(seed.wrapping_add(count), &mut Patterns(&mut patterns), monitor)
        };
        let Ok(outcome) = with_silent_panics(|| catch_unwind(AssertUnwindSafe(run))) else {
            continue;
        };
        if outcome.ok()?.observed == Observed::Held {
            usual.get_or_insert_default().extend(patterns);
            passed_count += 1;
        }
        if passed_count == COMPARED_RUNS {
            break;
        }
    }
    usual
}

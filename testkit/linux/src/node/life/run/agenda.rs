//! The stages of a run with commands, and the commands that may run beside each other.
//!
//! The simulator chooses the times of drivers and of `anytime_` commands, because it plans and reduces them like faults.

use crate::node::description::commands::Commands;
use interregnum_core::{NodeId, NodeSet, Span};
use interregnum_sim::check::Report;
use interregnum_sim::cluster::rng::{RandomSource, SeededRng};
use interregnum_sim::scenario::CommandKind;
use std::collections::{BTreeSet, VecDeque};

/// The most copies of one command at a time.
const MAX_COPIES: usize = 4;
/// After the faults, the last commands wait at least this long, so that the cluster has a leader.
const MIN_CALM_TIME: Span = Span::secs(3);
/// They wait at most this long for servers to be ready.
const MAX_RECOVERY_TIME: Span = Span::secs(60);

/// A command on one node.
type Task = (NodeId, &'static str);

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Stage {
    /// The programs are starting.
    #[default]
    Start,
    First,
    Faults,
    /// The faults have ended at this time, and the drivers may finish.
    Calm(Span),
    Last,
}

#[derive(Default)]
pub(crate) struct Agenda {
    stage: Stage,
    tasks: Vec<Task>,
    /// The longest time limit of a command.
    time_limit: Span,
    /// The commands of the stages `First` and `Last` that have not begun. They run one after another.
    due: VecDeque<Task>,
    running: Vec<Task>,
    /// The commands that faults have started, and that wait for others to end. Each is there at most once.
    waiting: Vec<Task>,
    /// The nodes that have not started yet, or have left their cluster.
    absent: BTreeSet<NodeId>,
    /// The time of the latest change of the stage, or of the latest start of a command.
    moved_at: Span,
    begun: BTreeSet<&'static str>,
    succeeded: BTreeSet<&'static str>,
    /// A driver that has not ended by itself. `finally_` commands rely on complete work, so they do not run then.
    unfinished_driver: Option<&'static str>,
    /// The other commands of which a start was dropped or did not end by itself.
    unfinished: BTreeSet<&'static str>,
    /// The time without faults for which a command has asked.
    fault_break: Option<Span>,
}

impl Agenda {
    pub(crate) fn add(&mut self, node: NodeId, commands: &Commands) {
        for name in &commands.names {
            self.tasks.push((node, name));
            self.time_limit = self.time_limit.max(commands.time_limit);
        }
    }

    pub(crate) fn has_begun(&self, name: &str) -> bool {
        self.begun.contains(name)
    }

    pub(crate) fn has_succeeded(&self, name: &str) -> bool {
        self.succeeded.contains(name)
    }

    pub(crate) fn request_fault_break(&mut self, length: Span) {
        self.fault_break = self.fault_break.max(Some(length));
    }

    pub(crate) const fn take_fault_break(&mut self) -> Option<Span> {
        self.fault_break.take()
    }

    fn tasks_of(&self, kind: CommandKind) -> impl Iterator<Item = Task> {
        self.tasks.iter().copied().filter(move |(_, name)| CommandKind::of(name) == kind)
    }

    fn present_tasks_of(&self, kind: CommandKind) -> impl Iterator<Item = Task> {
        self.tasks_of(kind).filter(|(node, _)| !self.absent.contains(node))
    }

    pub(crate) fn set_presence(&mut self, node: NodeId, is_present: bool) {
        if is_present {
            self.absent.remove(&node);
        } else {
            self.absent.insert(node);
            self.due.retain(|(owner, _)| *owner != node);
            self.drop_waiting(node);
        }
    }

    pub(crate) fn request(&mut self, task: Task) {
        if !self.waiting.contains(&task) {
            self.waiting.push(task);
        }
    }

    pub(crate) fn drop_waiting(&mut self, node: NodeId) {
        for (_, name) in self.waiting.extract_if(.., |(owner, _)| *owner == node) {
            self.unfinished.insert(name);
        }
    }

    /// Call this while all programs are ready. Returns true if the faults can begin.
    pub(crate) fn follow_start(&mut self, seed: u64) -> bool {
        if self.stage == Stage::Start {
            self.stage = Stage::First;
            let candidates = Vec::from_iter(self.present_tasks_of(CommandKind::First));
            self.due.extend(SeededRng::new(seed, RandomSource::Plan).choose(&candidates));
        }
        if self.is_idle() {
            self.stage = Stage::Faults;
        }
        self.stage == Stage::Faults
    }

    pub(crate) fn on_calm(&mut self, healed: NodeSet, now: Span) {
        self.stage = Stage::Calm(now);
        self.moved_at = now;
        self.tasks.retain(|(node, _)| healed.contains(*node));
        for (node, name) in [self.running.clone(), self.waiting.clone()].concat() {
            if !healed.contains(node) {
                self.drop_waiting(node);
                self.on_end((node, name), false);
            }
        }
    }

    /// Begins the last stage once the drivers have ended and the servers have recovered.
    pub(crate) fn follow_calm(&mut self, has_recovered: bool, now: Span) {
        let Stage::Calm(since) = self.stage else { return };
        let wait = if has_recovered { MIN_CALM_TIME } else { MAX_RECOVERY_TIME };
        if !self.running.is_empty() || !self.waiting.is_empty() || now < since + wait {
            return;
        }
        self.stage = Stage::Last;
        self.moved_at = now;
        if self.lacks_driver() {
            return;
        }
        let mut due = VecDeque::from_iter(self.present_tasks_of(CommandKind::Anytime));
        due.retain(|(_, name)| !self.succeeded.contains(name));
        due.extend(self.present_tasks_of(CommandKind::Eventually));
        if self.unfinished_driver.is_none() {
            due.extend(self.present_tasks_of(CommandKind::Finally));
        }
        self.due = due;
    }

    /// Returns true if there are drivers, but none has begun. The last commands would then have nothing to check.
    fn lacks_driver(&self) -> bool {
        let is_driver = |name: &str| CommandKind::of(name).is_driver();
        self.tasks.iter().any(|(_, name)| is_driver(name))
            && !self.begun.iter().any(|name| is_driver(name))
    }

    /// Returns the time from which the limit of a command counts, if it does yet.
    pub(crate) fn start_of_limit(&self) -> Option<Span> {
        (self.stage != Stage::Faults).then_some(self.moved_at)
    }

    /// Returns true if a command must end within its limit. A driver may go on until it is killed, and a node that stays broken
    /// owes nothing.
    pub(crate) fn must_end(&self, task: Task) -> bool {
        self.running.contains(&task) && !CommandKind::of(task.1).is_driver()
    }

    /// A driver does not overtake another one, or parallel drivers could keep a serial one waiting for ever.
    pub(crate) fn take_waiting(&mut self, node: NodeId, now: Span) -> Option<&'static str> {
        let mut has_waiting_driver = false;
        for (index, &(owner, name)) in self.waiting.iter().enumerate() {
            let is_driver = CommandKind::of(name).is_driver();
            if owner == node && self.may_begin(name) && !(is_driver && has_waiting_driver) {
                self.waiting.remove(index);
                self.moved_at = now;
                return Some(name);
            }
            has_waiting_driver |= is_driver;
        }
        None
    }

    pub(crate) fn take_due(&mut self, node: NodeId, now: Span) -> Option<&'static str> {
        let is_free = self.running.is_empty();
        let (_, name) = self.due.pop_front_if(|(owner, _)| is_free && *owner == node)?;
        self.moved_at = now;
        Some(name)
    }

    fn may_begin(&self, name: &str) -> bool {
        use CommandKind::{ParallelDriver, SerialDriver, SingletonDriver};
        let mut kinds = self.running.iter().map(|(_, other)| CommandKind::of(other));
        let is_blocked = match CommandKind::of(name) {
            ParallelDriver => kinds.any(|kind| matches!(kind, SerialDriver | SingletonDriver)),
            SerialDriver | SingletonDriver => kinds.any(CommandKind::is_driver),
            _ => false,
        };
        !is_blocked && self.running.iter().filter(|(_, other)| *other == name).count() < MAX_COPIES
    }

    pub(crate) fn on_begin(&mut self, task: Task) {
        self.running.push(task);
        self.begun.insert(task.1);
    }

    pub(crate) fn on_end(&mut self, task: Task, has_succeeded: bool) {
        let Some(index) = self.running.iter().position(|other| *other == task) else { return };
        let (_, name) = self.running.remove(index);
        if has_succeeded {
            self.succeeded.insert(name);
        } else if CommandKind::of(name).is_driver() {
            self.unfinished_driver.get_or_insert(name);
        } else {
            self.unfinished.insert(name);
        }
    }

    fn is_idle(&self) -> bool {
        self.due.is_empty() && self.running.is_empty()
    }

    pub(crate) fn is_over(&self) -> bool {
        self.tasks.is_empty() || (self.stage == Stage::Last && self.is_idle())
    }

    /// A node that stays down never takes its due command, so this ends after the longest wait of a stage.
    pub(crate) fn needs_overtime(&self, now: Span) -> bool {
        !self.is_over() && now <= self.moved_at + MAX_RECOVERY_TIME + self.time_limit
    }

    pub(crate) fn finish(&self, report: &mut Report) {
        use CommandKind::{Anytime, Eventually, Finally};
        let has_last_commands = self.tasks_of(Eventually).chain(self.tasks_of(Finally)).count() > 0;
        if self.lacks_driver() && has_last_commands {
            return report.untested(
                "no driver has run, so the last commands have not either; list one in `faults`, or add `chaos`".to_owned(),
            );
        }
        for (_, name) in self.tasks_of(CommandKind::Listed) {
            if !self.begun.contains(name)
                && let Some(prefix) = intended_prefix(name)
            {
                report.untested(format!(
                    "the command `{name}` never ran; its name lacks a prefix such as `{prefix}`, or needs another first word if only scenarios start it"
                ));
            }
        }
        for name in &self.unfinished {
            if self.succeeded.contains(name) {
                report.note(format!("a start of `{name}` did not run to its end"));
            } else {
                report.untested(format!("the command `{name}` never ran to its end"));
            }
        }
        if let Some(driver) = self.unfinished_driver {
            let has_successor = self.tasks_of(Eventually).next().is_some();
            if self.tasks_of(Finally).next().is_some() {
                return report.untested(format!(
                    "no `finally_` command ran, because `{driver}` did not end by itself; an `eventually_` command runs in any case"
                ));
            } else if has_successor || self.succeeded.contains(driver) {
                report.note(format!("a start of `{driver}` did not end by itself"));
            } else {
                report.untested(format!("`{driver}` never ended by itself"));
            }
        }
        for (_, name) in
            [Anytime, Eventually, Finally].into_iter().flat_map(|kind| self.tasks_of(kind))
        {
            if !self.succeeded.contains(name) && !self.unfinished.contains(name) {
                report.untested(format!("the command `{name}` never ran to its end"));
            }
        }
    }
}

/// Returns the prefix whose first word is that of a name such as `finally.sh` or `parallel_put`.
fn intended_prefix(name: &str) -> Option<&'static str> {
    let word = name.split(['_', '-', '.']).next()?;
    let mut prefixes = CommandKind::PREFIXES.into_iter().map(|(prefix, _)| prefix);
    prefixes.find(|prefix| prefix.split('_').next() == Some(word))
}

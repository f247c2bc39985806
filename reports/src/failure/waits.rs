//! Says who waits for what when programs hang: their tasks and threads, and what is left open on their connections.

use crate::formatting::{format_count, printable_text};
use crate::steps::activities::{LATE_NS, is_formality, name_of};
use crate::steps::connections::End;
use crate::steps::wording::Narrator;
use crate::story::words::time;
use interregnum_core::{Awaited, NodeId, ShortBytes, WaitingTask};
use interregnum_sim::cluster::event::{CrashCause, EventKind as Kind};
use interregnum_sim::record::traced::Detail;
use std::collections::BTreeMap;

/// The most lines for tasks, and the most of those for tasks that may only be idle.
const MAX_TASKS: usize = 7;
const MAX_IDLE_TASKS: usize = 3;
/// The most lines for each kind of trouble with connections.
const MAX_CONNECTIONS: usize = 2;

/// A sentence about a wait, and the step that has led to it.
pub(super) struct Wait {
    pub(super) words: String,
    pub(super) step: Option<usize>,
    /// The time since which a task waits that may only be idle.
    pub(super) idle_since_ns: Option<u64>,
}

/// The chance that a wait is the cause of a hang, from the highest to the lowest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Suspicion {
    Blocked,
    /// It is blocked, but has a timeout or is new.
    BlockedLately,
    /// Idle pools wait in the same way as a task whose signal was lost.
    AwaitsSignal,
    AwaitsBytes,
    Idle,
}

/// Returns `None` for a task that still moves, and is not blocked by another.
fn suspicion(task: &WaitingTask, late_ns: u64) -> Option<Suspicion> {
    let has_moved = task.since.as_nanos() >= late_ns;
    Some(match task.awaited.first() {
        Some(Awaited::Task(_) | Awaited::Room(_)) if has_moved => Suspicion::BlockedLately,
        Some(Awaited::Task(_) | Awaited::Room(_)) => Suspicion::Blocked,
        _ if has_moved => return None,
        Some(Awaited::Signal(_)) => Suspicion::AwaitsSignal,
        Some(Awaited::Bytes(_)) => Suspicion::AwaitsBytes,
        _ => Suspicion::Idle,
    })
}

fn further(count: usize, noun: &str) -> String {
    if count > 1 {
        format!(" (and {} like it)", format_count(count as u64 - 1, noun))
    } else {
        String::new()
    }
}

impl Narrator<'_, '_> {
    /// Returns the most suspicious waits first. A task that has not moved since `late_ns` counts as stuck.
    pub(super) fn waits(
        &self,
        tasks: &BTreeMap<String, Vec<WaitingTask>>,
        late_ns: u64,
        hang_ns: Option<u64>,
    ) -> Vec<Wait> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for (process, own) in tasks {
            for task in own {
                let Some(mut suspicion) = suspicion(task, late_ns) else { continue };
                if suspicion == Suspicion::AwaitsSignal && self.is_unused_thread(process, task) {
                    suspicion = Suspicion::Idle;
                }
                // Tasks that wait in one place for different connections are alike.
                let awaited =
                    Vec::from_iter(task.awaited.iter().filter(|it| matches!(it, Awaited::Task(_))));
                groups
                    .entry((process, &task.name, &task.frames, awaited))
                    .or_default()
                    .push((suspicion, task));
            }
        }
        let mut firsts = Vec::new();
        for ((process, ..), group) in &groups {
            let first = group.iter().min_by_key(|(suspicion, task)| (*suspicion, task.since));
            firsts
                .extend(first.map(|(suspicion, task)| (*suspicion, *process, *task, group.len())));
        }
        // Of the tasks that may be idle, one that has worked until the hang tells most.
        firsts.sort_by_key(|(suspicion, _, task, _)| {
            let may_be_idle = *suspicion >= Suspicion::AwaitsSignal;
            let near_ns = if may_be_idle { hang_ns.unwrap_or(u64::MAX) } else { 0 };
            (*suspicion, task.since.as_nanos().abs_diff(near_ns))
        });
        let busy_count = firsts.iter().filter(|first| first.0 != Suspicion::Idle).count();
        let shown_count = MAX_TASKS.min(busy_count + MAX_IDLE_TASKS);
        let mut waits = Vec::new();
        for (suspicion, process, task, count) in firsts.iter().take(shown_count) {
            let mut wait = self.describe_task(process, task, *count);
            if *suspicion == Suspicion::Idle {
                wait.step = None;
                wait.idle_since_ns = Some(0);
            } else if *suspicion >= Suspicion::AwaitsSignal {
                wait.idle_since_ns = Some(task.since.as_nanos());
            }
            waits.push(wait);
        }
        if firsts.len() > shown_count {
            let words = format!(
                "… and {}",
                format_count((firsts.len() - shown_count) as u64, "other kind")
            );
            waits.push(Wait {
                words: words + " of tasks or threads",
                step: None,
                idle_since_ns: Some(0),
            });
        }
        waits.extend(self.unanswered_requests());
        waits.extend(self.unread_writes());
        waits.extend(self.half_open_connections());
        waits
    }

    /// Returns true for a thread of a real program that has done nothing in the trace, such as one of a pool.
    fn is_unused_thread(&self, process: &str, task: &WaitingTask) -> bool {
        let own_steps = self.steps.all.iter().filter(|step| step.actor() == process);
        let mut told =
            own_steps.flat_map(|step| &step.lines).flat_map(|line| &line.activities).peekable();
        told.peek().is_some_and(|it| it.is_of_thread) && told.all(|it| it.task != Some(task.number))
    }

    /// Describes the thread of a node that has worked last, if it has not moved since `late_ns`.
    pub(super) fn stuck_thread(
        &self,
        process: &str,
        tasks: &[WaitingTask],
        late_ns: u64,
    ) -> Option<String> {
        let latest = self.steps.all.iter().rev().filter(|step| step.actor() == process);
        let mut told = latest
            .flat_map(|step| step.lines.iter().rev())
            .flat_map(|it| it.activities.iter().rev());
        let last_number = told.next().and_then(|last| last.task);
        let last = tasks.iter().find(|task| Some(task.number) == last_number);
        let task = last.or_else(|| tasks.iter().max_by_key(|task| task.since))?;
        (task.since.as_nanos() < late_ns).then(|| self.describe_task(process, task, 1).words)
    }

    fn describe_task(&self, process: &str, task: &WaitingTask, count: usize) -> Wait {
        let mut words = format!(
            "{}: {}{} waits since {}",
            self.nodes.nodes.of_process(process),
            task.name,
            further(count, "other"),
            time(task.since.as_nanos())
        );
        let awaited = Vec::from_iter(task.awaited.iter().map(|it| self.describe_awaited(it)));
        if !awaited.is_empty() {
            words += &format!(" for {}", awaited.join(", or for "));
        }
        if !task.frames.is_empty() {
            words += &format!(". It waits in {}", task.frames.join(" in "));
        }
        let mut step = None;
        let own_steps =
            self.steps.all.iter().enumerate().rev().filter(|(_, step)| step.actor() == process);
        'search: for (index, own) in own_steps {
            for (number, line) in own.lines.iter().enumerate().rev() {
                let mut told =
                    line.activities.iter().rev().filter(|it| !is_formality(&it.activity));
                if let Some(last) = told.find(|it| it.task == Some(task.number)) {
                    let action = self.describe_activity(index, (number, &last.activity));
                    words += &format!(". Its last action, at {}: {action}", time(line.at_ns));
                    step = Some(index);
                    break 'search;
                }
            }
            if own.has(Kind::Booted) {
                break;
            }
        }
        Wait { words: printable_text(&words), step, idle_since_ns: None }
    }

    fn describe_awaited(&self, awaited: &Awaited) -> String {
        match awaited {
            Awaited::Task(words) | Awaited::Signal(words) | Awaited::Work(words) => words.clone(),
            Awaited::Room(Some(link)) => {
                format!(
                    "room to send to {} on {}",
                    self.nodes.nodes.of_node(link.peer),
                    name_of(*link)
                )
            }
            Awaited::Room(None) => "room to send".to_owned(),
            Awaited::Bytes(Some(link)) => {
                format!("bytes from {} on {}", self.nodes.nodes.of_node(link.peer), name_of(*link))
            }
            Awaited::Bytes(None) => "bytes from a socket".to_owned(),
            _ => "a timer".to_owned(),
        }
    }

    /// Describes the first end of each node for which `select` returns a step, and counts the others. Recent steps say nothing.
    fn first_of_each_node(
        &self,
        select: impl Fn(&End<'_>) -> Option<(NodeId, usize)>,
        describe: impl Fn(&End<'_>, usize, usize) -> String,
    ) -> Vec<Wait> {
        let mut by_node = BTreeMap::<_, Vec<_>>::new();
        for end in &self.steps.connections.ends {
            if let Some((node, step)) = select(end)
                && self.steps.all[step].first().at_ns + 4 * LATE_NS < self.steps.failed_at_ns
            {
                by_node.entry(node).or_default().push((step, end));
            }
        }
        let mut waits = Vec::new();
        for ends in by_node.values() {
            if let Some((step, end)) = ends.iter().min_by_key(|(step, _)| *step) {
                let words = describe(end, *step, ends.len());
                waits.push(Wait { words, step: Some(*step), idle_since_ns: None });
            }
        }
        waits.sort_by_key(|wait| wait.step);
        waits.truncate(MAX_CONNECTIONS);
        waits
    }

    fn time_of(&self, step: usize) -> String {
        time(self.steps.all[step].first().at_ns)
    }

    fn unanswered_requests(&self) -> Vec<Wait> {
        let select = |end: &End<'_>| {
            if !end.is_accepted || end.ended_in.is_some() || end.is_one_way() {
                return None;
            }
            let (step, _) = end.unanswered?;
            Some((end.node, step))
        };
        self.first_of_each_node(select, |end, step, count| {
            format!(
                "{} has read {} from {} on {} at {}, and has not answered on that connection{}",
                self.nodes.nodes.of_node(end.node),
                ShortBytes(end.unanswered.unwrap_or_default().1),
                self.nodes.nodes.of_node(end.link.peer),
                name_of(end.link),
                self.time_of(step),
                further(count, "request")
            )
        })
    }

    /// Only bytes for the present life of their receiver count.
    fn unread_writes(&self) -> Vec<Wait> {
        let select = |end: &End<'_>| {
            let (_, step, _) = end.unread_writes().first()?;
            let receiver = self.steps.processes.get(&*end.link.peer.to_string())?;
            let is_open =
                end.other.is_none_or(|other| self.steps.connections.ends[other].ended_in.is_none());
            let is_running =
                !matches!(receiver.condition, Some(Kind::Crashed | Kind::Halted | Kind::Paused));
            (is_open && is_running && receiver.started_in < Some(*step))
                .then_some((end.link.peer, *step))
        };
        self.first_of_each_node(select, |end, step, count| {
            format!(
                "{} has never {} {}, on which {} sent {} at {}{}",
                self.nodes.nodes.of_node(end.link.peer),
                if end.other.is_some() { "read the rest of" } else { "accepted" },
                name_of(end.link),
                self.nodes.nodes.of_node(end.node),
                ShortBytes(end.unread_writes()[0].2),
                self.time_of(step),
                further(count, "connection")
            )
        })
    }

    fn half_open_connections(&self) -> Vec<Wait> {
        let select = |end: &End<'_>| {
            if end.ended_in.is_some() || end.has_read_end {
                return None;
            }
            let other = end.other?;
            let step = self.steps.connections.ends[other].ended_in?;
            // A peer that has only given up on this end is no news.
            self.steps.all[step].has(Kind::Crashed).then_some((end.node, step))
        };
        self.first_of_each_node(select, |end, step, count| {
            let own = self.nodes.nodes.of_node(end.node);
            let peer = self.nodes.nodes.of_node(end.link.peer);
            let name = name_of(end.link);
            let others = further(count, "connection");
            let at = self.time_of(step);
            if self.steps.all[step].first().detail == Some(Detail::Stop(CrashCause::Power)) {
                format!("the end of the connection {name}{others} never reached {own}, because {peer} lost power at {at}")
            } else {
                format!("{own} still holds the connection {name}{others}, although {peer} crashed at {at}")
            }
        })
    }
}

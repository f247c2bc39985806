//! Says where each process stands at a failure. Of the suspects, it also says what they no longer do, and what they do in its place.

use super::habits::{Action, Habits, LostHabit, Repetition};
use super::suspects::Suspect;
use crate::formatting::format_count;
use crate::steps::wording::{MAX_TIMERS, Narrator, client};
use crate::steps::{Process, Steps};
use crate::story::debug_tree::{self, outline, with_all_fields};
use crate::story::node_names::{fold_runs_of_nodes, node_in};
use crate::story::values::{cut, round_times, with_closed_brackets};
use crate::story::words::time;
use interregnum_core::{NodeSet, Span};
use interregnum_sim::cluster::event::{Client, EventKind as Kind};
use interregnum_sim::outcome::part_number;
use interregnum_sim::record::traced::TracedEvent;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The most lines for the processes besides the suspects. If there are more, similar ones share a line.
const MAX_OTHERS: usize = 6;
/// The most repeated steps of a suspect. All programs together get twice as many.
const MAX_REPEATED: usize = 2;
/// The most actions in one sentence.
const MAX_ACTIONS: usize = 4;
/// The most characters of the state of a suspect, of that of another process, and of each other part of a sentence.
const MAX_STATE_CHARS: usize = 240;
const MAX_OTHER_STATE_CHARS: usize = 110;
const MAX_PART_CHARS: usize = 110;
/// A timer or a last message that is nearer to the failure than this needs no time.
const NEAR_NS: u64 = 1_000_000_000;

impl Narrator<'_, '_> {
    /// Returns the step of the oldest call that a running process has not answered, if no client was served since. The
    /// operator's calls need no reply.
    pub(super) fn oldest_open_call(&self) -> Option<usize> {
        let Steps { all, calls, replies, served_at_ns, failed_at_ns, .. } = self.steps;
        let stops =
            (0..).zip(all).filter(|(_, step)| step.has(Kind::Crashed) || step.has(Kind::Halted));
        let last_stops: BTreeMap<_, _> = stops.map(|(index, step)| (step.actor(), index)).collect();
        let last_answered = BTreeMap::from_iter(replies.keys().map(|id| (Client::of(*id), *id)));
        let open = calls.iter().filter(|(id, _)| {
            last_answered.get(&Client::of(**id)) < Some(id) && Client::of(**id) != Client::OPERATOR
        });
        let received = open.map(|(_, call)| *call).filter(|call| all[*call].kind == Kind::Called);
        let period = served_at_ns.unwrap_or(0)..*failed_at_ns;
        let received = received.filter(|call| period.contains(&all[*call].first().at_ns));
        received.filter(|call| last_stops.get(all[*call].actor()) < Some(call)).min()
    }

    pub(super) fn describe_open_call(&self, call: usize) -> String {
        let step = &self.steps.all[call];
        let line = step.first();
        round_times(&format!(
            "{} has not answered {}'s {} since {}.",
            self.nodes.of_actor(step.actor()),
            client(line),
            self.value(line.value()),
            Span::nanos(line.at_ns)
        ))
    }

    /// Describes the suspects, and then all other processes. `habits` is `None` unless the run has stalled.
    pub(super) fn describe_machines(
        &self,
        suspects: &[Suspect<'_>],
        habits: Option<&Habits<'_>>,
        unhealed: NodeSet,
    ) -> Vec<String> {
        let mut lines = Vec::new();
        for (place, suspect) in suspects.iter().enumerate() {
            let name = self.nodes.of_actor(suspect.process);
            lines.extend(self.line_of(suspect.process, habits.is_some(), MAX_STATE_CHARS));
            lines.extend(self.describe_differences(suspect));
            let Some(own) = habits.map(|habits| habits.of_process(suspect.process)) else {
                continue;
            };
            lines.extend(self.describe_lost_habits(&name, &own.lost));
            let is_telling = |it: &&Repetition| {
                let step = &self.steps.all[it.example];
                let is_idle =
                    step.kind == Kind::Fired && it.is_mute && self.change(step).is_empty();
                // All processes refuse clients in a stall, so one example is enough.
                it.is_new && !is_idle && (place == 0 || step.kind != Kind::Called)
            };
            let telling = own.repetitions.iter().filter(is_telling).take(MAX_REPEATED);
            lines.extend(telling.map(|repetition| self.describe_repetition(repetition)));
        }
        if habits.is_some() || !suspects.is_empty() {
            lines.extend(self.describe_others(suspects, habits.is_some(), unhealed));
        }
        lines
    }

    fn describe_differences(
        &self,
        Suspect { process, differences, .. }: &Suspect<'_>,
    ) -> Option<String> {
        differences.changes.first()?;
        let peers = Vec::from_iter(differences.peers.iter().map(|it| self.nodes.of_actor(it)));
        let fields = debug_tree::describe(&differences.changes, &self.names);
        let fields = self.readable(&fields, self.latest_line(process));
        Some(format!(
            "{} differs from {} (their value → its own): {}",
            self.nodes.of_actor(process),
            peers.join(", "),
            with_closed_brackets(cut(&fields, MAX_PART_CHARS, &self.names))
        ))
    }

    fn describe_lost_habits(&self, name: &str, lost: &[LostHabit]) -> Option<String> {
        let first = lost.first()?;
        let actions = Vec::from_iter(lost.iter().map(|habit| habit.action.clone()));
        let latest = lost.iter().take(MAX_ACTIONS).map(|habit| habit.last).max()?;
        let since = time(self.steps.all[latest].last_ns());
        let mut words = format!("{name} no longer {} since {since}", list(&actions));
        if let Some(cause) = &first.remaining_cause {
            words += &format!(", although it still {} {}", cause.verb(), noun(cause));
        }
        Some(words + ".")
    }

    fn describe_repetition(&self, repetition: &Repetition) -> String {
        let name = self.nodes.of_actor(self.steps.all[repetition.example].actor());
        let count = format_count(repetition.count as u64, "time");
        let since = time(self.steps.all[repetition.first].first().at_ns);
        let what = self.describe_with_change(repetition.example, MAX_PART_CHARS);
        format!("{name}, {count} since {since}: {what}")
    }

    /// Gives each process that is no suspect a line. The story already tells which ones are down.
    fn describe_others(
        &self,
        suspects: &[Suspect<'_>],
        is_stall: bool,
        unhealed: NodeSet,
    ) -> Vec<String> {
        let mut others = Vec::new();
        for (name, process) in &self.steps.processes {
            let is_healed = node_in(name).is_some_and(|node| !unhealed.contains(node));
            if is_healed && !process.is_down() && suspects.iter().all(|it| it.process != *name) {
                others.push(*name);
            }
        }
        let mut groups = BTreeMap::<_, Vec<&str>>::new();
        for name in &others {
            let own = (others.len() <= MAX_OTHERS).then_some(*name);
            let message = self.last_message(name).map(Action::of);
            groups
                .entry((part_number(name), own, self.timers_of(name), message))
                .or_default()
                .push(name);
        }
        let mut groups = Vec::from_iter(groups.into_values());
        // The process that is unlike the others is the interesting one.
        groups.sort_by_key(Vec::len);
        let mut lines = Vec::new();
        for group in groups.iter().take(MAX_OTHERS) {
            let names = Vec::from_iter(group.iter().map(|name| self.nodes.of_actor(name)));
            // In a crowd, each line should fit into two rows.
            let max_chars = MAX_OTHER_STATE_CHARS / if others.len() > MAX_OTHERS { 2 } else { 1 };
            let Some(mut line) = self.line_of(group[0], is_stall, max_chars) else { continue };
            if names.len() > 1 {
                let others = fold_runs_of_nodes(&names[1..].join(", "));
                line += &format!(" (same timers and last message: {others})");
            }
            lines.push(line);
        }
        let hidden: usize = groups.iter().skip(MAX_OTHERS).map(Vec::len).sum();
        lines.extend((hidden > 0).then(|| format!("Further processes that run: {hidden}.")));
        lines
    }

    fn latest_line(&self, process: &str) -> &TracedEvent {
        self.steps.all[self.steps.processes[process].latest].first()
    }

    fn last_message(&self, process: &str) -> Option<&TracedEvent> {
        let own = self.steps.all.iter().rev().filter(|step| step.actor() == process);
        let mut lines = own.flat_map(|step| step.lines.iter().rev().copied());
        lines.find(|line| matches!(line.kind, Kind::Sent | Kind::Notified) && !line.is_silent())
    }

    fn timers_of(&self, process: &str) -> Vec<String> {
        let timers = self.steps.processes[process].end.into_iter().flat_map(|end| &end.timers);
        timers.take(MAX_TIMERS).map(|(timer, _)| self.name_of_timer(timer)).collect()
    }

    /// Says whether a process will wake by itself, and what it has sent last.
    fn activity(&self, name: &str) -> String {
        let process = &self.steps.processes[name];
        let failed_at_ns = self.steps.failed_at_ns;
        let mut timers = Vec::new();
        for (timer, due_ns) in process.end.iter().flat_map(|end| &end.timers).take(MAX_TIMERS) {
            timers.push(match due_ns.saturating_sub(failed_at_ns) {
                ..NEAR_NS => self.name_of_timer(timer),
                left_ns => self.timer(timer, left_ns),
            });
        }
        let mut words = match process.condition {
            Some(Kind::Paused) => "is paused".to_owned(),
            _ if process.end.is_none() => "has made no step lately".to_owned(),
            _ if timers.is_empty() => "has no timer".to_owned(),
            _ => round_times(&format!("has armed {}", timers.join(", "))),
        };
        if let Some(message) = self.last_message(name) {
            words += &format!(", and last sent {}", noun(&Action::of(message)));
            if message.at_ns.saturating_add(NEAR_NS) < failed_at_ns {
                words += &format!(" at {}", time(message.at_ns));
            }
        }
        words
    }

    /// Returns the line for a process. Timers and messages matter only in a stall.
    fn line_of(&self, process: &str, is_stall: bool, max_chars: usize) -> Option<String> {
        let name = self.nodes.of_actor(process);
        let end = self.steps.processes[process].end.filter(|end| end.state != "()");
        let state = end.map(|end| {
            let state = with_all_fields(&end.state, max_chars, &self.names);
            let state = self.nodes.in_value(&state, end.clock);
            with_closed_brackets(cut(&state, 5 * max_chars / 4, &self.names))
        });
        match state {
            Some(state) if is_stall => Some(format!("{name} {}: {state}", self.activity(process))),
            Some(state) => Some(format!("{name} has the state {state}")),
            None => is_stall.then(|| format!("{name} {}", self.activity(process))),
        }
    }

    /// Gives the conditions of the processes of a stall with programs, and what those repeat.
    pub(super) fn describe_programs(&self, habits: &Habits<'_>, unhealed: NodeSet) -> Vec<String> {
        let is_healed = |name| node_in(name).is_none_or(|node| !unhealed.contains(node));
        let mut names = Vec::from_iter(self.steps.processes.keys().copied());
        names.sort_by_key(|name| !is_healed(name));
        let mut lines = Vec::new();
        let mut shapes = BTreeSet::new();
        for name in names.iter().copied().take(MAX_OTHERS + 1) {
            let label = if is_healed(name) { "" } else { " (not healed)" };
            let condition = condition_of_program(&self.steps.processes[name]);
            let subject = self.nodes.of_actor(name);
            lines.extend(condition.map(|it| round_times(&format!("{subject} {it}{label}"))));
            if !is_healed(name) || !self.steps.is_program(name) {
                continue;
            }
            let mut repetitions = Vec::from_iter(&habits.of_process(name).repetitions);
            repetitions.sort_by_key(|it| Reverse((it.count, it.example)));
            for repetition in &repetitions {
                let step = &self.steps.all[repetition.example];
                let is_dull = step.is_formality() && repetitions.len() > 1;
                if !is_dull && shapes.len() < 2 * MAX_REPEATED && shapes.insert(step.shape) {
                    lines.push(self.describe_repetition(repetition));
                }
            }
        }
        lines
    }
}

fn noun(action: &Action) -> &str {
    match action.kind {
        _ if !action.name.is_empty() => &action.name,
        Kind::Fired => "",
        Kind::Written => "a record",
        Kind::Sent | Kind::Notified | Kind::Delivered | Kind::Noticed => "a message",
        _ => "a value",
    }
}

/// Returns words such as `sends Accept, Chosen or writes Entry`.
fn list(actions: &[Action]) -> String {
    let mut nouns = Vec::<(&str, Vec<&str>)>::new();
    for action in actions.iter().take(MAX_ACTIONS) {
        match nouns.iter_mut().find(|(verb, _)| *verb == action.verb()) {
            Some((_, known)) => known.push(noun(action)),
            None => nouns.push((action.verb(), vec![noun(action)])),
        }
    }
    let phrases = nouns.iter().map(|(verb, nouns)| format!("{verb} {}", nouns.join(", ")));
    Vec::from_iter(phrases.map(|phrase| phrase.trim_end().to_owned())).join(" or ")
}

/// Returns `None` for a program that runs and shows no state.
fn condition_of_program(process: &Process<'_>) -> Option<String> {
    match process.condition {
        Some(Kind::Crashed | Kind::Halted) => Some("is down".to_owned()),
        Some(Kind::Paused) => Some("is paused".to_owned()),
        _ => Some(format!(
            "has the state {}",
            outline(&process.end.filter(|end| !["()", "[]", "{}"].contains(&&*end.state))?.state)
        )),
    }
}

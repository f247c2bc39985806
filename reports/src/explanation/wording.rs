//! Says in words what a step did, and where a run without progress stands.

use super::steps::{FIRST_LIFE, Process, Steps, TraceStep, is_log, split_head};
use super::values::{changes, cut, names_in, readable};
use crate::formatting::format_count;
use crate::trace_names::node_number;
use interregnum_core::Span;
use interregnum_sim::cluster::event::{Client, EventKind as Kind};
use interregnum_sim::run::outcome::{TraceLine, Violation};
use std::collections::{BTreeMap, BTreeSet};

/// The most characters of one value, and of a state.
const MAX_VALUE_CHARS: usize = 110;
const MAX_STATE_CHARS: usize = 300;
/// Unimportant effects are left out of a longer step.
const MAX_STEP_CHARS: usize = 280;
const MAX_PHRASES: usize = 50;
/// The duration of a slower sync is given even if the process waits for it.
const SLOW_SYNC_NS: u64 = 20_000_000;
/// The most receivers or records in one phrase, the most timers of a process, and the most nodes whose state is given.
const MAX_ENDS: usize = 7;
const MAX_TIMERS: usize = 4;
const MAX_NODES: usize = 7;

pub(super) struct Narrator<'s, 't> {
    pub(super) steps: &'s Steps<'t>,
    /// The names of the failure. They are kept where a value is cut.
    pub(super) names: BTreeSet<String>,
}

/// The words for one or more effects that differ only in their ends, such as the receivers of a message.
struct Phrase {
    is_after_sync: bool,
    words: String,
    ends: Vec<String>,
    importance: usize,
}

impl Phrase {
    fn text(&self) -> String {
        let prefix = if self.is_after_sync { "after the sync, " } else { "" };
        format!("{prefix}{} {}", self.words, self.ends.join(", ")).trim_end().to_owned()
    }
}

/// Removes the least important effects of a long step, and returns their number.
fn omit_unimportant(phrases: &mut Vec<Phrase>) -> u64 {
    let count = phrases.len();
    phrases.truncate(MAX_PHRASES);
    while phrases.len() > 3
        && phrases.iter().map(|phrase| phrase.text().len()).sum::<usize>() > MAX_STEP_CHARS
    {
        let least =
            (1..phrases.len()).rev().min_by_key(|index| phrases[*index].importance).unwrap_or(1);
        let removed = phrases.remove(least);
        phrases
            .get_mut(least)
            .into_iter()
            .for_each(|next| next.is_after_sync |= removed.is_after_sync);
    }
    (count - phrases.len()) as u64
}

impl Narrator<'_, '_> {
    fn value(&self, text: &str) -> String {
        cut(&readable(text), MAX_VALUE_CHARS, &self.names)
    }

    /// Describes the input of a step and its effects. `followed` has the lines that are evidence or cause chosen steps.
    /// `tells_timer` selects the timers to name.
    pub(super) fn describe(
        &self,
        step: &TraceStep<'_>,
        followed: &BTreeSet<u64>,
        tells_timer: &dyn Fn(&str) -> bool,
    ) -> String {
        let mut phrases = self.phrases(step, followed);
        let omitted = omit_unimportant(&mut phrases);
        let mut effects: Vec<_> = phrases[1..].iter().map(Phrase::text).collect();
        let now = step.lines.last().map_or(0, |(_, line)| line.at_ns);
        let armed = step.armed_timers().filter(|(name, _)| tells_timer(name)).take(MAX_TIMERS);
        effects.extend(
            armed.map(|(name, due)| format!("arms {}", self.timer(name, due.saturating_sub(now)))),
        );
        effects.extend((omitted > 0).then(|| format_count(omitted, "other effect")));
        let is_same = step
            .before
            .zip(step.after)
            .is_some_and(|(before, after)| before.timers == after.timers);
        if effects.is_empty() && is_same && !step.is_disturbance() && !step.changes_state() {
            effects.push("no visible effect".to_owned());
        }
        let input = phrases[0].text();
        if effects.is_empty() { input } else { format!("{input}: {}", effects.join("; ")) }
    }

    fn phrases(&self, step: &TraceStep<'_>, followed: &BTreeSet<u64>) -> Vec<Phrase> {
        let (mut phrases, mut is_after_sync, mut written) = (Vec::<Phrase>::new(), false, None);
        for (index, (kind, line)) in step.lines.iter().enumerate() {
            let is_sync = |(kind, line): &(Kind, &TraceLine)| {
                *kind == Kind::DiskDone && line.what.starts_with("Synced")
            };
            if index > 0 && is_sync(&(*kind, line)) {
                is_after_sync = true;
                continue;
            }
            let later = step.lines[index..].iter().take(MAX_PHRASES);
            let mut later = later.filter(|(kind, _)| *kind != Kind::Written);
            let is_synced = later.next().is_some_and(is_sync) && later.next().is_some();
            let (mut words, end) = self.phrase(*kind, line, is_synced);
            let record = split_head(line).1;
            let is_copy =
                *kind == Kind::Written && written.replace(record) == Some(record) && is_after_sync;
            if is_copy {
                "writes it again".clone_into(&mut words);
            }
            let named = names_in(&line.what)
                .filter(|name| self.names.contains(name))
                .collect::<BTreeSet<_>>()
                .len();
            let importance = match kind {
                Kind::Written if is_copy => 0,
                Kind::Written if end.contains("(lost") => 9,
                Kind::Written => named + 1,
                Kind::Sent | Kind::Notified | Kind::Fact => {
                    named + 2 * usize::from(followed.contains(&line.line))
                }
                _ => 3,
            };
            let is_after_sync = std::mem::take(&mut is_after_sync);
            match phrases.last_mut().filter(|last| last.words == words && !is_after_sync) {
                Some(last) => {
                    last.importance = last.importance.max(importance);
                    let end = if last.ends.len() < MAX_ENDS { end } else { "…".to_owned() };
                    last.ends.extend((!last.ends.contains(&end)).then_some(end));
                }
                None => phrases.push(Phrase { is_after_sync, words, ends: vec![end], importance }),
            }
        }
        phrases
    }

    fn timer(&self, name: &str, left_ns: u64) -> String {
        let name = if name == "()" { "its timer".to_owned() } else { self.value(name) };
        format!("{name} for {}", Span::nanos(left_ns))
    }

    /// Returns the words for a line, and separately their end. `is_synced` is true if the step goes on after a sync.
    fn phrase(&self, kind: Kind, line: &TraceLine, is_synced: bool) -> (String, String) {
        let (value, peer) = (self.value(&line.what), line.peer.as_deref().unwrap_or(""));
        let (head, rest) = (split_head(line).0, self.value(split_head(line).1));
        let fate = self.steps.fates.get(&line.line);
        let phrase = match kind {
            Kind::Sent => return (format!("sends {value} to"), format!("{peer}{}", loss(fate))),
            Kind::Written => {
                let end = format!("{} {}", self.place(head), self.durability(line, is_synced));
                return (format!("writes {rest}"), end.trim().to_owned());
            }
            Kind::Notified => return (format!("tells {value} to"), peer.to_owned()),
            Kind::Delivered | Kind::Noticed => format!("gets {value} from {peer}"),
            Kind::Fired if line.what == "()" => "its timer fires".to_owned(),
            Kind::Fired => format!("timer {value} fires"),
            Kind::Called => format!("{} calls {rest}", client(head)),
            Kind::Asked => format!("calls {rest} (has not arrived)"),
            Kind::Answered => format!("receives {rest}"),
            Kind::Replied => format!("replies {rest} to {}", self.call(line)),
            Kind::DiskDone if line.what == "Synced ()" => "a sync ends".to_owned(),
            Kind::DiskDone if head == "Synced" => format!("the sync of {rest} ends"),
            Kind::DiskDone if head == "Read" => format!("the read of {rest} ends"),
            Kind::DiskDone => format!("the disk reports {value}"),
            Kind::Forgotten => {
                return ("loses the unsynced write".to_owned(), self.lost_write(line));
            }
            Kind::Damaged => return ("its disk is damaged at".to_owned(), value),
            Kind::Misread => format!("misreads {value}"),
            Kind::Fact if is_log(line) => format!("logs `{rest}`"),
            Kind::Fact => format!("claims {value}"),
            Kind::Probe => format!("reaches {value}"),
            Kind::ToldExit => format!("learns that {value}"),
            Kind::Booted if line.what == FIRST_LIFE || line.at_ns == 0 => "starts".to_owned(),
            Kind::Booted => "restarts".to_owned(),
            Kind::Crashed if line.cause.is_some_and(|it| self.steps.fault_ends.contains(&it)) => {
                let process = line.process.as_deref().unwrap_or("it");
                format!("the change counts as complete, so the operator switches {process} off")
            }
            Kind::Crashed if line.what == "Crash" => "crashes".to_owned(),
            Kind::Crashed if line.what == "Power" => "loses power".to_owned(),
            Kind::Crashed => format!("is stopped ({value})"),
            Kind::Halted => format!("halts: {value}"),
            Kind::Paused => "is paused".to_owned(),
            Kind::Resumed => "resumes".to_owned(),
            Kind::Replaced => "its disk is replaced by a blank one".to_owned(),
            Kind::ClockChanged => format!("its clock changes: {value}"),
            Kind::Calm
            | Kind::Dropped
            | Kind::Durable
            | Kind::Erased
            | Kind::FaultBegan
            | Kind::FaultEnded => value,
        };
        (phrase, String::new())
    }

    fn durability(&self, write: &TraceLine, is_synced: bool) -> String {
        let Some((kind, line)) = self.steps.fates.get(&write.line) else {
            return if write.line < self.steps.complete_from { "" } else { "(not yet durable)" }
                .to_owned();
        };
        match line.at_ns.saturating_sub(write.at_ns) {
            _ if *kind != Kind::Durable => format!("(lost at {})", Span::nanos(line.at_ns)),
            ..SLOW_SYNC_NS if is_synced => String::new(),
            delay => format!("(durable {} later)", Span::nanos(delay)),
        }
    }

    /// Names the place of a write if it is on a shared disk, or is damaged at some time.
    fn place(&self, place: &str) -> String {
        let is_named = place.starts_with("disk@") || self.steps.damaged_places.contains(place);
        if is_named { format!("to {}", place.trim_start_matches("disk@")) } else { String::new() }
    }

    /// Describes the call to which a line replies.
    fn call(&self, reply: &TraceLine) -> String {
        let name = split_head(reply).0;
        let call =
            self.steps.calls.get(name).filter(|call| self.steps.replies.get(name) != Some(call));
        match call.map(|call| self.steps.all[*call].first()) {
            Some(call) => format!(
                "{}'s {}, called at {}",
                client(name),
                self.value(split_head(call).1),
                Span::nanos(call.at_ns)
            ),
            None => client(name),
        }
    }

    fn lost_write(&self, forgotten: &TraceLine) -> String {
        let step = forgotten.cause.and_then(|write| self.steps.step_of_line.get(&write));
        let mut lines = step.into_iter().flat_map(|step| &self.steps.all[*step].lines);
        let write = lines.find(|(_, line)| Some(line.line) == forgotten.cause);
        self.value(write.map_or(&forgotten.what, |(_, write)| split_head(write).1))
    }

    /// Describes how a step has changed the state of its process.
    pub(super) fn change(&self, step: &TraceStep<'_>) -> String {
        let text = match (step.before, step.after) {
            (Some(before), Some(after)) => {
                changes(&readable(&before.state), &readable(&after.state)).join(", ")
            }
            (None, Some(after)) => readable(&after.state),
            (_, None) => String::new(),
        };
        cut(&text, MAX_STATE_CHARS, &self.names)
    }

    /// Returns the step of the oldest call that a running process has not answered.
    pub(super) fn oldest_open_call(&self) -> Option<usize> {
        let stops = self
            .steps
            .all
            .iter()
            .enumerate()
            .filter(|(_, step)| step.has(Kind::Crashed) || step.has(Kind::Halted));
        let last_stops: BTreeMap<_, _> = stops.map(|(index, step)| (step.actor(), index)).collect();
        let open =
            self.steps.calls.iter().filter(|(name, _)| !self.steps.replies.contains_key(*name));
        // The operator's calls need no reply.
        let open = open.filter(|(name, _)| client(name).starts_with("client"));
        let received =
            open.map(|(_, call)| *call).filter(|call| self.steps.all[*call].kind == Kind::Called);
        received.filter(|call| last_stops.get(self.steps.all[*call].actor()) < Some(call)).min()
    }

    /// Describes the oldest open call, and each node at the failure. Of many nodes, the involved ones are kept.
    pub(super) fn standstill(&self, violation: &Violation) -> Vec<String> {
        let open = self.oldest_open_call().map(|call| &self.steps.all[call]);
        let known =
            if self.steps.complete_from > 0 { " from the last part of the run" } else { "" };
        let call = open.map_or(format!("No call{known} is open at a running process."), |step| {
            let ((name, call), since) = (split_head(step.first()), Span::nanos(step.first().at_ns));
            format!(
                "The oldest open call{known} is {}'s {}, at {} since {since}.",
                client(name),
                self.value(call),
                step.actor()
            )
        });
        let mut nodes = BTreeMap::<_, Vec<_>>::new();
        for (name, process) in &self.steps.processes {
            let node = node_number(name);
            let is_involved = node.is_some_and(|node| violation.nodes.contains(&node))
                || open.is_some_and(|call| node_number(call.actor()) == node);
            let state = self.condition(name, process, violation.at_ns);
            state
                .into_iter()
                .for_each(|state| nodes.entry((!is_involved, node)).or_default().push(state));
        }
        let more = nodes
            .len()
            .checked_sub(MAX_NODES + 1)
            .map(|beyond| format_count(beyond as u64 + 1, "more node"));
        let nodes = nodes.into_values().take(MAX_NODES).map(|processes| processes.join(" | "));
        (!self.steps.calls.is_empty())
            .then_some(call)
            .into_iter()
            .chain(nodes)
            .chain(more)
            .collect()
    }

    /// Describes the state and the timers of a process. Returns `None` if the trace does not have them.
    fn condition(&self, name: &str, process: &Process<'_>, now_ns: u64) -> Option<String> {
        let paused = match process.condition {
            Some(Kind::Crashed | Kind::Halted) => return Some(format!("{name} is down")),
            Some(Kind::Paused) => " is paused",
            _ => "",
        };
        let timers = process.end?.timers.iter().take(MAX_TIMERS);
        let timers: Vec<_> =
            timers.map(|(name, due)| self.timer(name, due.saturating_sub(now_ns))).collect();
        let timers = if timers.is_empty() { "no timer".to_owned() } else { timers.join(", ") };
        let state = cut(&readable(&process.end?.state), MAX_STATE_CHARS, &self.names);
        Some(format!("{name}{paused}: {state}; has armed {timers}"))
    }
}

/// Returns the client of a call: `client 3` for `call-3.19`.
fn client(call: &str) -> String {
    match call.trim_start_matches("call-").split('.').next().unwrap_or("") {
        number if number.parse() == Ok(Client::OPERATOR.0) => "the operator".to_owned(),
        number => format!("client {number}"),
    }
}

fn loss(fate: Option<&(Kind, &TraceLine)>) -> &'static str {
    match fate {
        Some((Kind::Dropped, line)) if line.what.starts_with("Down") => " (down by then)",
        Some((Kind::Dropped, _)) => " (lost)",
        _ => "",
    }
}

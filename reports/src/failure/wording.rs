//! Says in words what a step did.

use super::steps::{Arrival, Steps, TraceStep, is_restart};
use crate::formatting::{format_count, printable};
use crate::story::debug_tree::{self, abridged};
use crate::story::node_names::NodeNames;
use crate::story::values::{names_in, round_times, variants};
use interregnum_core::Span;
use interregnum_sim::cluster::event::{
    Client, CrashCause, DiskResult, DropCause, EventKind as Kind,
};
use interregnum_sim::run::traced::{Detail, TracedEvent};
use std::collections::BTreeSet;

/// The most characters of one value. In a step that is too long, the values of unimportant effects get fewer.
const MAX_VALUE_CHARS: usize = 220;
const SHORT_VALUE_CHARS: usize = 50;
const MAX_STEP_CHARS: usize = 500;
/// Unimportant effects after these are only counted.
const MAX_PHRASES: usize = 10;
/// The duration of a slower sync is given even if the process waits for it.
const SLOW_SYNC_NS: u64 = 20_000_000;
/// The most receivers or records in one phrase, apart from important ones.
const MAX_ENDS: usize = 7;
const MAX_NOTES: usize = 3;
const MAX_NOTE_CHARS: usize = 160;
pub(super) const MAX_TIMERS: usize = 4;

pub(super) struct Narrator<'s, 't> {
    pub(super) steps: &'s Steps<'t>,
    /// The names of the failure. They are kept where a value is cut.
    pub(super) names: BTreeSet<String>,
    pub(super) nodes: &'s NodeNames,
    /// The patterns of the lines that programs print in runs that pass, if they are known.
    pub(super) usual_lines: Option<&'s BTreeSet<String>>,
}

/// The words for one or more effects that differ only in their ends, such as the receivers of a message.
struct Phrase {
    words: String,
    ends: Vec<String>,
    /// The number of further writes of the same kind and with the same fate.
    similar: usize,
}

impl Phrase {
    fn text(&self) -> String {
        let more = (self.similar > 0).then(|| format!(" and {} more like it", self.similar));
        format!("{}{} {}", self.words, more.unwrap_or_default(), self.ends.join(", "))
            .trim_end()
            .to_owned()
    }
}

pub(super) fn is_sync(line: &&TracedEvent) -> bool {
    line.detail == Some(Detail::Disk(DiskResult::Synced))
}

/// Cuts the middle out of a long action of a real program. A printed line often begins with a time, and ends with its message.
fn shortened_action(action: &str) -> String {
    let mut characters = Vec::from_iter(action.chars().map(printable));
    if characters.len() > MAX_NOTE_CHARS {
        let cut = MAX_NOTE_CHARS / 4..characters.len() - MAX_NOTE_CHARS * 3 / 4;
        characters.splice(cut, ['…']);
    }
    characters.into_iter().collect()
}

impl Narrator<'_, '_> {
    pub(super) fn value(&self, text: &str) -> String {
        abridged(text, MAX_VALUE_CHARS, &self.names)
    }

    /// Describes the input of a step and its effects. `followed` has the lines that are evidence or lead to chosen steps, which
    /// are never left out. `tells_timer` selects the timers to name.
    pub(super) fn describe(
        &self,
        index: usize,
        followed: &BTreeSet<u64>,
        tells_timer: &dyn Fn(&str) -> bool,
    ) -> String {
        let step = &self.steps.all[index];
        if step.is_of_program {
            return self.describe_program(index, followed);
        }
        round_times(&self.describe_machine(step, followed, tells_timer))
    }

    /// Describes one line without the others of its step.
    pub(super) fn describe_line(&self, line: &TracedEvent) -> String {
        let (words, end) = self.phrase(line, MAX_VALUE_CHARS, true);
        format!("{words} {end}").trim_end().to_owned()
    }

    fn describe_machine(
        &self,
        step: &TraceStep<'_>,
        followed: &BTreeSet<u64>,
        tells_timer: &dyn Fn(&str) -> bool,
    ) -> String {
        if let Some(words) = step.retold() {
            let is_lost = step.lines.iter().any(|line| !self.loss(line).is_empty());
            // The simulated object store knows its callers only by their numbers.
            let words = self.nodes.translate(words);
            let words = String::from_iter(words.chars().take(2 * MAX_NOTE_CHARS).map(printable));
            return words + if is_lost { " (its message does not arrive)" } else { "" };
        }
        let mut effects = self.phrases(step, followed, false);
        if effects.concat().len() > MAX_STEP_CHARS {
            effects = self.phrases(step, followed, true);
        }
        let sent = step.first().sent_at_ns.map(Span::nanos);
        let input = effects.remove(0)
            + &match (step.arrival, sent) {
                (Some(Arrival::Repeated), _) => " (a duplicate)".to_owned(),
                (Some(Arrival::Overtaken), Some(at)) => format!(" (sent at {at}, overtaken)"),
                (Some(Arrival::Late), Some(at)) => format!(" (sent at {at})"),
                _ => String::new(),
            };
        let unshown = step.notes().count().saturating_sub(MAX_NOTES);
        let notes = step
            .notes()
            .skip(unshown)
            .map(|note| format!("{note:.MAX_NOTE_CHARS$}").chars().map(printable).collect());
        effects.splice(
            ..0,
            (unshown > 0)
                .then(|| format_count(unshown as u64, "earlier note"))
                .into_iter()
                .chain(notes),
        );
        let now = step.lines.last().map_or(0, |line| line.at_ns);
        let is_told = |name: &str| !name.is_empty() && tells_timer(name);
        let armed = step.armed_timers().filter(|(name, _)| is_told(name)).take(MAX_TIMERS);
        effects.extend(
            armed.map(|(name, due)| format!("arms {}", self.timer(name, due.saturating_sub(now)))),
        );
        let is_same =
            step.before.zip(step.after).is_some_and(|(old, new)| old.timers == new.timers);
        if effects.is_empty() && is_same && !step.is_disturbance() && !step.changes_state() {
            effects.push("no visible effect".to_owned());
        }
        if step.first().is_silent() && !effects.is_empty() {
            effects.join("; ")
        } else if effects.is_empty() {
            input
        } else {
            format!("{input}: {}", effects.join("; "))
        }
    }

    fn phrases(
        &self,
        step: &TraceStep<'_>,
        followed: &BTreeSet<u64>,
        is_brief: bool,
    ) -> Vec<String> {
        let mut phrases = Vec::<Phrase>::new();
        let mut prefix = "";
        let mut written = None;
        let mut omitted = 0;
        for (index, line) in
            step.lines.iter().enumerate().filter(|it| it.0 == 0 || !it.1.is_silent())
        {
            if index > 0 && is_sync(line) {
                prefix = "after the sync, ";
                continue;
            }
            let is_needed = index == 0 || followed.contains(&line.line);
            if !is_needed && phrases.len() > MAX_PHRASES {
                omitted += 1;
                continue;
            }
            let is_minor = is_brief
                && !is_needed
                && !names_in(line.value()).any(|it| self.names.contains(&it));
            let max_chars = if is_minor { SHORT_VALUE_CHARS } else { MAX_VALUE_CHARS };
            let mut later =
                step.lines[index..].iter().take(50).filter(|line| line.kind != Kind::Written);
            let is_synced = later.next().is_some_and(is_sync) && later.next().is_some();
            let (mut words, end) = self.phrase(line, max_chars, is_synced);
            let is_write = line.kind == Kind::Written;
            if is_write && written.replace(line.value()) == Some(line.value()) && !prefix.is_empty()
            {
                "writes it again".clone_into(&mut words);
            }
            let is_like = |it: &TracedEvent| {
                it.kind == line.kind && variants(it.value()).eq(variants(line.value()))
            };
            let is_similar = is_minor && is_write && is_like(step.lines[index - 1]);
            match phrases.last_mut() {
                Some(last) if prefix.is_empty() && last.words.ends_with(&words) => {
                    let end =
                        if is_needed || last.ends.len() < MAX_ENDS { end } else { "…".into() };
                    if !last.ends.contains(&end) {
                        last.ends.push(end);
                    }
                }
                Some(last) if prefix.is_empty() && is_similar && last.ends.contains(&end) => {
                    last.similar += 1;
                }
                _ => {
                    let words = std::mem::take(&mut prefix).to_owned() + &words;
                    phrases.push(Phrase { words, ends: vec![end], similar: 0 });
                }
            }
        }
        let mut texts = Vec::from_iter(phrases.iter().map(Phrase::text));
        if omitted > 0 {
            texts.push(format_count(omitted, "other effect"));
        }
        texts
    }

    pub(super) fn timer(&self, name: &str, left_ns: u64) -> String {
        let name =
            if name == "()" || name.is_empty() { "its timer".to_owned() } else { self.value(name) };
        if left_ns == 0 {
            format!("{name}, which is due now")
        } else {
            format!("{name} for {}", Span::nanos(left_ns))
        }
    }

    /// Returns the words for a line, and separately their end. `is_synced` is true if the step goes on after a sync.
    fn phrase(&self, line: &TracedEvent, max_chars: usize, is_synced: bool) -> (String, String) {
        let short = |text| abridged(text, max_chars, &self.names);
        let value = short(line.value());
        let peer = self.nodes.of_process(line.peer.as_deref().unwrap_or(""));
        let phrase = match (line.kind, &line.detail) {
            (Kind::Sent, _) => {
                return (format!("sends {value} to"), format!("{peer}{}", self.loss(line)));
            }
            (Kind::Written, _) => {
                let end = format!("{} {}", self.place(line), self.durability(line, is_synced));
                return (format!("writes {value}"), end.trim().to_owned());
            }
            (Kind::Notified, _) => return (format!("tells {value} to"), peer.to_owned()),
            (Kind::Forgotten, _) => {
                let write = self.lost_write(line);
                // If the trace lacks the write, only its node and its place are known.
                let lost = if write.kind == Kind::Forgotten {
                    self.nodes.translate(write.value())
                } else {
                    short(write.value())
                };
                return ("loses the unsynced write".into(), lost);
            }
            (Kind::Damaged, _) => return ("its disk is damaged at".into(), short(&line.what)),
            (Kind::Delivered | Kind::Noticed, _) => format!("gets {value} from {peer}"),
            (Kind::Fired, _) if value == "()" || value.is_empty() => "its timer fires".to_owned(),
            (Kind::Fired, _) => format!("timer {value} fires"),
            (Kind::Called, _) => format!("{} calls {value}", client(line)),
            (Kind::Asked, _) => format!("calls {value} (has not arrived)"),
            (Kind::Answered, _) => format!("receives {value}"),
            (Kind::Replied, _) => format!("replies {value} to {}", self.call(line)),
            _ if is_sync(&line) && value == "()" => "a sync ends".to_owned(),
            _ if is_sync(&line) => format!("the sync of {value} ends"),
            (_, Some(Detail::Disk(DiskResult::Read))) => format!("the read of {value} ends"),
            (Kind::DiskDone, _) => format!("the disk reports {}", short(&line.what)),
            (Kind::Misread, _) => format!("misreads {value}"),
            (Kind::Fact, _) if let Some(action) = line.program_action() => shortened_action(action),
            (Kind::Fact, _) => line
                .logged()
                .map_or(format!("claims {value}"), |it| format!("logs `{}`", short(it))),
            (Kind::Probe, _) => format!("reaches {value}"),
            (Kind::ToldExit, _) => format!("learns that {value}"),
            (Kind::Booted, _) => if is_restart(line) { "restarts" } else { "starts" }.to_owned(),
            (_, Some(Detail::SwitchedOff)) => {
                "is switched off by the operator, as the change is complete".into()
            }
            (_, Some(Detail::Stop(CrashCause::Crash))) => "crashes".to_owned(),
            (_, Some(Detail::Stop(CrashCause::Power))) => "loses power".to_owned(),
            (Kind::Crashed, _) => format!("is stopped ({value})"),
            (Kind::Halted, _) => format!("halts: {value}"),
            (Kind::Paused, _) => "is paused".to_owned(),
            (Kind::Resumed, _) => "resumes".to_owned(),
            (Kind::Replaced, _) => "its disk is replaced by a blank one".to_owned(),
            (Kind::ClockChanged, _) => format!("its clock changes: {value}"),
            _ => value,
        };
        (phrase, String::new())
    }

    pub(super) fn loss(&self, sent: &TracedEvent) -> &'static str {
        match self.steps.fates.get(&sent.line).map(|fate| (fate.kind, &fate.detail)) {
            Some((_, Some(Detail::Drop(DropCause::Down)))) => " (down by then)",
            Some((Kind::Dropped, _)) => " (lost)",
            _ => "",
        }
    }

    fn durability(&self, write: &TracedEvent, is_synced: bool) -> String {
        let fate = self.steps.fates.get(&write.line);
        match fate.map(|fate| (fate.kind, fate.at_ns, fate.at_ns.saturating_sub(write.at_ns))) {
            None if write.line < self.steps.complete_from => String::new(),
            None => "(not yet durable)".to_owned(),
            Some((Kind::Durable, _, ..SLOW_SYNC_NS)) if is_synced => String::new(),
            Some((Kind::Durable, _, delay)) => format!("(durable {} later)", Span::nanos(delay)),
            Some((_, at_ns, _)) => format!("(lost at {})", Span::nanos(at_ns)),
        }
    }

    /// Names the place of a write if it is on a shared disk, or is damaged at some time.
    pub(super) fn place(&self, write: &TracedEvent) -> String {
        let Some(Detail::Place { name, is_shared }) = &write.detail else { return String::new() };
        let is_named = *is_shared || self.steps.damaged_places.contains(&**name);
        if is_named { format!("to {name}") } else { String::new() }
    }

    /// Describes the call to which a line replies, unless the same step has received it.
    fn call(&self, reply: &TracedEvent) -> String {
        let Steps { all, calls, replies, .. } = self.steps;
        let call =
            reply.call().and_then(|id| calls.get(&id).filter(|it| replies.get(&id) != Some(it)));
        let Some(call) = call.map(|call| all[*call].first()) else { return client(reply) };
        format!(
            "{}'s {}, called at {}",
            client(reply),
            self.value(call.value()),
            Span::nanos(call.at_ns)
        )
    }

    pub(super) fn lost_write<'l>(&'l self, forgotten: &'l TracedEvent) -> &'l TracedEvent {
        let step = forgotten.cause.and_then(|write| self.steps.step_of_line.get(&write));
        let mut lines = step.into_iter().flat_map(|step| &self.steps.all[*step].lines);
        lines.find(|line| Some(line.line) == forgotten.cause).unwrap_or(&forgotten)
    }

    pub(super) fn change(&self, step: &TraceStep<'_>) -> String {
        round_times(&debug_tree::describe(&step.changes(), &self.names))
    }
}

pub(super) fn client(line: &TracedEvent) -> String {
    match line.call().map(Client::of) {
        Some(Client::OPERATOR) => "the operator".to_owned(),
        Some(Client(number)) => format!("client {number}"),
        None => "a client".to_owned(),
    }
}

//! Says in words what a step did.

use super::{Arrival, Steps, TraceStep, is_restart};
use crate::formatting::{self, format_count, format_length, printable, printable_text};
use crate::story::debug_tree::{self, abridged};
use crate::story::node_names::Names;
use crate::story::values::{
    cut, names_in, round_times, variants, with_closed_brackets, without_obvious_labels,
};
use interregnum_core::Span;
use interregnum_sim::cluster::event::{
    Client, CrashCause, DiskResult, DropCause, EventKind as Kind,
};
use interregnum_sim::record::traced::{Detail, TracedEvent};
use interregnum_sim::system::Wording;
use std::collections::BTreeSet;

/// The most characters of one value, and those of a value that is always whole.
const MAX_VALUE_CHARS: usize = 220;
const SHORT_VALUE_CHARS: usize = 28;
/// The duration of a slower sync is given even if the process waits for it.
const SLOW_SYNC_NS: u64 = 20_000_000;
/// The most receivers or records in one phrase, apart from important ones.
const MAX_ENDS: usize = 7;
const MAX_NOTES: usize = 3;
const MAX_NOTE_CHARS: usize = 160;
pub(crate) const MAX_TIMERS: usize = 4;

pub(crate) struct Narrator<'s, 't> {
    pub(crate) steps: &'s Steps<'t>,
    /// The names of the failure. They are kept where a value is cut.
    pub(crate) names: BTreeSet<String>,
    pub(crate) nodes: Names<'s>,
    /// The patterns of the lines that programs print in runs that pass, if they are known.
    pub(crate) usual_lines: Option<&'s BTreeSet<String>>,
}

/// The length of the words for a step.
#[derive(Clone, Copy)]
pub(crate) struct StepStyle<'s> {
    pub(crate) max_chars: usize,
    /// The most characters of an important value and of another one, from the first attempt to the last. With 0, only the name of
    /// its variant is left.
    value_chars: &'static [(usize, usize)],
    /// Unimportant effects after these are only counted.
    max_phrases: usize,
    /// True to use the system's own words for values, and to leave out probes, copies of records and harmless delays.
    is_brief: bool,
    /// True if the values of lower layers are left out.
    pub(crate) folds: bool,
    /// The lines that are evidence or lead to chosen steps. They are never left out.
    pub(crate) followed: &'s BTreeSet<u64>,
    pub(crate) tells_timer: &'s dyn Fn(&str) -> bool,
}

impl StepStyle<'static> {
    pub(crate) const WHOLE: Self = Self {
        max_chars: 500,
        value_chars: &[(MAX_VALUE_CHARS, MAX_VALUE_CHARS), (MAX_VALUE_CHARS, 50)],
        max_phrases: 10,
        is_brief: false,
        folds: false,
        followed: &BTreeSet::new(),
        tells_timer: &|_| true,
    };
    pub(crate) const BRIEF: Self = Self {
        value_chars: &[(110, 70), (90, 45), (90, 0), (70, 0), (55, 0)],
        max_phrases: 4,
        is_brief: true,
        tells_timer: &|_| false,
        ..Self::WHOLE
    };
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

pub(crate) fn is_sync(line: &&TracedEvent) -> bool {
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
    pub(crate) fn value(&self, text: &str) -> String {
        abridged(text, MAX_VALUE_CHARS, &self.names)
    }

    /// Describes the input of a step and its effects, in words that continue the name of its process.
    pub(crate) fn describe(&self, index: usize, style: StepStyle<'_>) -> String {
        let step = &self.steps.all[index];
        if step.is_of_program {
            return self.describe_program(index, style.followed);
        }
        if let Some(words) = step.retold() {
            let is_lost = step.lines.iter().any(|line| !self.loss(line).is_empty());
            // The simulated object store knows its callers only by their numbers.
            let words = printable_text(&self.nodes.nodes.translate(words));
            let words = formatting::abridged(&words, style.max_chars.min(2 * MAX_NOTE_CHARS));
            return round_times(&words)
                + if is_lost { " (its message does not arrive)" } else { "" };
        }
        let mut words = String::new();
        for &(long, short) in style.value_chars {
            words = round_times(&self.describe_machine(step, style, long, short));
            if words.chars().count() <= style.max_chars {
                break;
            }
        }
        words
    }

    /// Describes one line without the others of its step.
    pub(crate) fn describe_line(&self, line: &TracedEvent) -> String {
        let (words, end) = self.phrase(line, &[], MAX_VALUE_CHARS, false);
        format!("{words} {end}").trim_end().to_owned()
    }

    fn describe_machine(
        &self,
        step: &TraceStep<'_>,
        style: StepStyle<'_>,
        long: usize,
        short: usize,
    ) -> String {
        let hides_lower = style.folds && !step.is_of_lower_layer() && !step.is_disturbance();
        let mut effects =
            self.phrases(step, StepStyle { folds: hides_lower, ..style }, long, short);
        let first = step.first();
        let age_ns = first.sent_at.map_or(0, |sent_at| first.at().since(sent_at).as_nanos());
        let input = effects.remove(0)
            + &match step.arrival {
                Some(Arrival::Repeated) => " once more".to_owned(),
                Some(Arrival::Overtaken) => " after a later message".to_owned(),
                Some(Arrival::Late) => format!(" after {} on its way", format_length(age_ns)),
                None => String::new(),
            };
        let notes = Vec::from_iter(step.notes());
        let unshown = notes.len().saturating_sub(if style.is_brief { 1 } else { MAX_NOTES });
        let mut clauses = Vec::new();
        if unshown > 0 && !style.is_brief {
            clauses.push(format_count(unshown as u64, "earlier note"));
        }
        for note in &notes[unshown..] {
            clauses.push(printable_text(&formatting::abridged(note, long.min(MAX_NOTE_CHARS))));
        }
        clauses.extend(effects);
        let armed =
            step.armed_timers().filter(|(name, _)| !name.is_empty() && (style.tells_timer)(name));
        for (name, due) in armed.take(MAX_TIMERS) {
            clauses.push(format!("arms {}", self.timer(name, due.saturating_sub(step.last_ns()))));
        }
        for name in step.last_cancelled_timers().filter(|name| (style.tells_timer)(name)) {
            clauses.push(format!("cancels {}", self.name_of_timer(name)));
        }
        let is_same =
            step.before.zip(step.after).is_some_and(|(old, new)| old.timers == new.timers);
        let is_idle = step.lines.iter().skip(1).all(|line| line.is_silent());
        if clauses.is_empty()
            && is_idle
            && is_same
            && !step.is_disturbance()
            && !step.changes_state()
            && step.shown_changes().is_empty()
        {
            clauses.push("no visible effect".to_owned());
        }
        if clauses.is_empty() {
            input
        } else if first.is_silent() || hides_lower && first.wording == Wording::LowerLayer {
            clauses.join("; ")
        } else {
            format!("{input}: {}", clauses.join("; "))
        }
    }

    /// Returns the words for the input, and then those for the effects.
    fn phrases(
        &self,
        step: &TraceStep<'_>,
        style: StepStyle<'_>,
        long: usize,
        short: usize,
    ) -> Vec<String> {
        let mut phrases = Vec::<Phrase>::new();
        let mut prefix = "";
        let mut written = None;
        let mut omitted = 0;
        for (index, line) in step.lines.iter().enumerate() {
            let is_write = line.kind == Kind::Written;
            let is_copy = is_write && written.replace(line.value()) == Some(line.value());
            let is_hidden = line.is_silent()
                || style.folds && line.wording == Wording::LowerLayer
                || style.is_brief && (is_copy || line.kind == Kind::Probe);
            if index > 0 && (is_hidden || is_sync(line)) {
                prefix = if is_hidden { prefix } else { "after the sync, " };
                continue;
            }
            let is_needed = index == 0 || style.followed.contains(&line.line);
            if !is_needed && phrases.len() > style.max_phrases {
                omitted += 1;
                continue;
            }
            let is_named = names_in(line.value()).any(|name| self.names.contains(&name));
            let is_first =
                style.is_brief && (phrases.len() == 1 && !is_write || step.lines.len() == 2);
            let is_minor = short < long && !is_needed && !is_named && !is_first;
            let max_chars = if is_minor { short } else { long };
            let (mut words, end) =
                self.phrase(line, &step.lines[index + 1..], max_chars, style.is_brief);
            if is_copy && !prefix.is_empty() {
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

    /// Makes a value of the system readable, and gives the readings of clocks as distances from that of `line`.
    pub(crate) fn readable(&self, text: &str, line: &TracedEvent) -> String {
        self.nodes.in_value(text, line.clock)
    }

    fn value_of(&self, line: &TracedEvent, max_chars: usize, is_brief: bool) -> String {
        if !is_brief {
            return abridged(line.value(), max_chars, &self.names);
        }
        let text = if let Wording::Words(words) = &line.wording { words } else { line.value() };
        let text = without_obvious_labels(&self.readable(text, line));
        if text.chars().count() <= max_chars.max(SHORT_VALUE_CHARS) {
            text
        } else if max_chars == 0 {
            variants(&text).next().unwrap_or("…").to_owned()
        } else {
            with_closed_brackets(abridged(&text, max_chars, &self.names))
        }
    }

    /// The main process of another node goes by the name of that node.
    fn peer(&self, line: &TracedEvent) -> String {
        let peer = line.peer.as_deref().unwrap_or_default();
        match self.nodes.part_of(peer) {
            Some(part) if matches!(line.kind, Kind::Notified | Kind::Noticed) => {
                format!("its {part}")
            }
            _ => self.nodes.with_processes(self.nodes.nodes.of_process(peer)),
        }
    }

    pub(crate) fn name_of_timer(&self, name: &str) -> String {
        if name == "()" || name.is_empty() { "its timer".to_owned() } else { self.value(name) }
    }

    pub(crate) fn timer(&self, name: &str, left_ns: u64) -> String {
        let name = self.name_of_timer(name);
        if left_ns == 0 {
            format!("{name}, which is due now")
        } else {
            format!("{name} for {}", Span::nanos(left_ns))
        }
    }

    /// Returns the words for a line, and separately their end. `later` has the further lines of its step. `max_chars` limits
    /// each value.
    fn phrase(
        &self,
        line: &TracedEvent,
        later: &[&TracedEvent],
        max_chars: usize,
        is_brief: bool,
    ) -> (String, String) {
        let short = |text| abridged(text, max_chars.max(SHORT_VALUE_CHARS), &self.names);
        let value = self.value_of(line, max_chars, is_brief);
        let peer = self.peer(line);
        let phrase = match (line.kind, &line.detail) {
            (Kind::Sent | Kind::Notified, _) => {
                return (format!("sends {value} to"), peer + self.loss(line));
            }
            (Kind::Written, _) => {
                let end =
                    format!("{} {}", self.place(line), self.durability(line, later, is_brief));
                return (format!("writes {value}"), end.trim().to_owned());
            }
            (Kind::Forgotten, _) => {
                let write = self.lost_write(line);
                // If the trace lacks the write, only its node and its place are known.
                let lost = if write.kind == Kind::Forgotten {
                    self.nodes.nodes.translate(write.value())
                } else {
                    self.value_of(write, max_chars, is_brief)
                };
                return ("loses the unsynced write".into(), lost);
            }
            (Kind::Damaged, _) => return ("has its disk damaged at".into(), short(&line.what)),
            (Kind::Delivered | Kind::Noticed, _) => format!("gets {value} from {peer}"),
            (Kind::Fired, _) if value == "()" || value.is_empty() => {
                "wakes for its timer".to_owned()
            }
            (Kind::Fired, _) => format!("wakes for its timer {value}"),
            (Kind::Called, _) => format!("gets the call {value} from {}", client(line)),
            (Kind::Asked, _) => format!("calls {value} (has not arrived)"),
            (Kind::Answered, _) => format!("receives {value}"),
            (Kind::Replied, _) => {
                let is_repeated =
                    later.iter().any(|it| it.kind == line.kind && it.value() == line.value());
                let call =
                    if is_repeated { client(line) } else { self.call(line, max_chars, is_brief) };
                return (format!("replies {value} to"), call);
            }
            _ if is_sync(&line) && value == "()" => "ends a sync".to_owned(),
            _ if is_sync(&line) => format!("ends the sync of {value}"),
            (_, Some(Detail::Disk(DiskResult::Read))) => format!("ends the read of {value}"),
            (Kind::DiskDone, _) => format!("gets {} from its disk", short(&line.what)),
            (Kind::Misread, _) => format!("misreads {value}"),
            (Kind::Fact, _) if let Some(action) = line.program_action() => shortened_action(action),
            (Kind::Fact, _) => line
                .logged()
                .map_or(format!("claims {value}"), |it| format!("logs `{}`", short(it))),
            (Kind::Probe, _) => format!("reaches {value}"),
            (Kind::ToldExit, _) => format!("learns that {}", self.nodes.with_parts(&value)),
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
            (Kind::Replaced, _) => "gets a blank disk".to_owned(),
            (Kind::ClockChanged, _) => format!("has its clock changed: {value}"),
            _ => value,
        };
        (phrase, String::new())
    }

    pub(crate) fn loss(&self, sent: &TracedEvent) -> &'static str {
        match self.steps.fates.get(&sent.line).map(|fate| (fate.kind, &fate.detail)) {
            Some((_, Some(Detail::Drop(DropCause::Down)))) => " (down by then)",
            Some((Kind::Dropped, _)) => " (lost)",
            _ => "",
        }
    }

    /// Says if a write is never synced, or is not durable yet when its process tells others something.
    fn durability(&self, write: &TracedEvent, later: &[&TracedEvent], is_brief: bool) -> String {
        let fate = self.steps.fates.get(&write.line);
        let mut before_fate =
            later.iter().take(50).filter(|it| fate.is_none_or(|fate| it.line < fate.line));
        let is_told_early = before_fate.any(|line| matches!(line.kind, Kind::Sent | Kind::Replied));
        let is_awaited =
            !is_told_early && (later.is_empty() && !is_brief || later.iter().any(is_sync));
        match fate.map(|fate| (fate.kind, fate.at_ns, fate.at_ns.saturating_sub(write.at_ns))) {
            Some((Kind::Durable, ..)) | None if is_brief && !is_told_early => String::new(),
            None if write.line < self.steps.complete_from => String::new(),
            None => "(not yet durable)".to_owned(),
            Some((Kind::Durable, _, ..SLOW_SYNC_NS)) if is_awaited => String::new(),
            Some((Kind::Durable, _, delay)) => format!("(durable {} later)", Span::nanos(delay)),
            Some((_, at_ns, _)) => format!("(never synced, and lost at {})", Span::nanos(at_ns)),
        }
    }

    /// Names the place of a write if it is on a shared disk, or is damaged at some time.
    fn place(&self, write: &TracedEvent) -> String {
        let Some(Detail::Place { name, is_shared }) = &write.detail else { return String::new() };
        let is_named = *is_shared || self.steps.damaged_places.contains(&**name);
        if is_named { format!("to {name}") } else { String::new() }
    }

    /// Describes the call to which a line replies, unless the same step has received it.
    fn call(&self, reply: &TracedEvent, max_chars: usize, is_brief: bool) -> String {
        let Steps { all, calls, replies, .. } = self.steps;
        let call =
            reply.call().and_then(|id| calls.get(&id).filter(|it| replies.get(&id) != Some(it)));
        let Some(call) = call.map(|call| all[*call].first()) else { return client(reply) };
        format!(
            "{}'s {}, called at {}",
            client(reply),
            self.value_of(call, if is_brief { max_chars / 2 } else { MAX_VALUE_CHARS }, is_brief),
            Span::nanos(call.at_ns)
        )
    }

    pub(crate) fn lost_write<'l>(&'l self, forgotten: &'l TracedEvent) -> &'l TracedEvent {
        let step = forgotten.cause.and_then(|write| self.steps.step_of_line.get(&write));
        let mut lines = step.into_iter().flat_map(|step| &self.steps.all[*step].lines);
        lines.find(|line| Some(line.line) == forgotten.cause).unwrap_or(&forgotten)
    }

    pub(crate) fn change(&self, step: &TraceStep<'_>) -> String {
        round_times(&debug_tree::describe(&step.shown_changes(), &self.names))
    }

    /// Returns the words for a step, and then its change of state in brackets, in about one and a half times `max_chars`.
    pub(crate) fn describe_with_change(&self, index: usize, max_chars: usize) -> String {
        let step = &self.steps.all[index];
        let brief = StepStyle { max_chars, ..StepStyle::BRIEF };
        let what = self.describe(index, if step.is_of_program { StepStyle::WHOLE } else { brief });
        let change = self.readable(&self.change(step), step.first());
        if change.is_empty() {
            return what;
        }
        let room = (3 * max_chars / 2).saturating_sub(what.chars().count()).max(max_chars / 2);
        format!("{what} [{}]", with_closed_brackets(cut(&change, room, &self.names)))
    }
}

pub(crate) fn client(line: &TracedEvent) -> String {
    match line.call().map(Client::of) {
        Some(Client::OPERATOR) => "the operator".to_owned(),
        Some(client) if client.is_of_script() => "the script".to_owned(),
        Some(Client(number)) => format!("client {number}"),
        None => "a client".to_owned(),
    }
}

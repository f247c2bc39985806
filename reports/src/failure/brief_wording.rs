//! Says in one or two rows what a step of a state machine did.

use super::steps::{Arrival, TraceStep};
use super::wording::{Narrator, client, is_sync};
use crate::formatting::{abridged, format_length};
use crate::story::debug_tree;
use crate::story::node_names::Names;
use crate::story::values::{
    cut, names_in, readable, round_times, tokens, with_closed_brackets, with_relative_times,
    without_obvious_labels,
};
use interregnum_sim::cluster::event::{DiskResult, EventKind as Kind};
use interregnum_sim::run::traced::{Detail, TracedEvent};
use interregnum_sim::system::Wording;

/// The most characters of an important value and of another one, from the first attempt to the last. With 0, only the name of
/// its variant is left.
const VALUE_CHARS: [(usize, usize); 5] = [(110, 70), (90, 45), (90, 0), (70, 0), (55, 0)];
/// A value of this length is always whole.
const SHORT_VALUE_CHARS: usize = 28;
/// The characters that are kept free for a change of state.
const CHANGE_CHARS: usize = 60;
/// The most effects of one step.
const MAX_EFFECTS: usize = 4;

pub(super) struct BriefNarrator<'s, 't> {
    pub(super) narrator: &'s Narrator<'s, 't>,
    pub(super) names: Names<'s>,
    /// True if the values of lower layers are left out.
    pub(super) folds: bool,
    /// True if the system words its messages. Its changes of state are then rarely needed.
    pub(super) has_own_words: bool,
}

impl BriefNarrator<'_, '_> {
    pub(super) fn is_folded(&self, line: &TracedEvent) -> bool {
        self.folds && line.wording == Wording::LowerLayer
    }

    /// Returns true if nothing but a lower layer acts in the step.
    pub(super) fn is_lower_step(&self, step: &TraceStep<'_>) -> bool {
        !step.is_disturbance() && step.lines.iter().all(|line| self.is_folded(line))
    }

    /// Returns true if the step loses a write that is not of a lower layer. The moment of its fault does not tell that.
    pub(super) fn tells_lost_write(&self, step: &TraceStep<'_>) -> bool {
        let mut losses = step.lines.iter().filter(|line| line.kind == Kind::Forgotten);
        losses.any(|loss| !self.is_folded(self.narrator.lost_write(loss)))
    }

    /// Returns a clause about the step that has about `max_chars` at most.
    pub(super) fn describe(&self, step: &TraceStep<'_>, max_chars: usize) -> String {
        let subject = self.names.of_actor(step.actor());
        if let Some(words) = step.retold() {
            return abridged(
                &format!("{subject} {}", self.names.nodes.translate(words)),
                max_chars,
            );
        }
        let mut change = String::new();
        let has_effects = step.lines.len() > 1;
        let is_telling = !self.has_own_words || step.has_bug() || !has_effects;
        if is_telling && !self.is_folded(step.first()) {
            change = debug_tree::describe(&step.changes(), &self.narrator.names);
            change = self.readable(&change, step.lines[step.lines.len() - 1]);
        }
        let room = max_chars.saturating_sub(change.chars().count().min(CHANGE_CHARS));
        let mut words = String::new();
        for limits in VALUE_CHARS {
            words = format!("{subject} {}", self.clauses(step, limits));
            if words.chars().count() <= room {
                break;
            }
        }
        if change.is_empty() {
            return words;
        }
        let room = max_chars.saturating_sub(words.chars().count() + 3).max(CHANGE_CHARS);
        format!("{words} [{}]", with_closed_brackets(cut(&change, room, &self.narrator.names)))
    }

    fn readable(&self, text: &str, line: &TracedEvent) -> String {
        let text = with_relative_times(&readable(text), line.clock);
        round_times(&self.names.with_processes(&text))
    }

    fn clauses(&self, step: &TraceStep<'_>, (long, short): (usize, usize)) -> String {
        let shows_lower = self.is_lower_step(step) || step.is_disturbance();
        let mut effects = Vec::<(String, Vec<String>)>::new();
        let mut prefix = "";
        let mut seen_values = Vec::new();
        for (index, line) in step.lines.iter().enumerate().skip(1) {
            if line.is_silent() || line.kind == Kind::Probe || self.is_folded(line) && !shows_lower
            {
                continue;
            }
            if is_sync(line) {
                prefix = "after the sync, ";
                continue;
            }
            // A second copy of a record says nothing new.
            if line.kind == Kind::Written && seen_values.contains(&line.value()) {
                continue;
            }
            seen_values.push(line.value());
            let is_named = names_in(line.value()).any(|name| self.narrator.names.contains(&name));
            let is_important = line.kind != Kind::Written && (is_named || effects.is_empty())
                || step.lines.len() == 2;
            let (words, end) = self.effect(step, index, if is_important { long } else { short });
            match effects.iter_mut().find(|(known, _)| known.ends_with(&words)) {
                Some((_, ends)) if ends.contains(&end) => {}
                Some((_, ends)) => ends.push(end),
                None => effects.push((std::mem::take(&mut prefix).to_owned() + &words, vec![end])),
            }
        }
        let mut clauses = Vec::from_iter(step.notes().last().map(|note| abridged(note, long)));
        for (words, ends) in effects.iter().take(MAX_EFFECTS) {
            clauses.push(format!("{words} {}", ends.join(", ")).trim_end().to_owned());
        }
        if effects.len() > MAX_EFFECTS {
            clauses.push("…".to_owned());
        }
        let input = step.first();
        let is_dull = input.is_silent() || self.is_folded(input) && !shows_lower;
        if is_dull && !clauses.is_empty() {
            return clauses.join("; ");
        }
        let input = self.input(step, long);
        if clauses.is_empty() { input } else { format!("{input}: {}", clauses.join("; ")) }
    }

    fn value(&self, line: &TracedEvent, max_chars: usize) -> String {
        let text = if let Wording::Words(words) = &line.wording { words } else { line.value() };
        let text = without_obvious_labels(&self.readable(text, line));
        if text.chars().count() <= max_chars.max(SHORT_VALUE_CHARS) {
            text
        } else if max_chars == 0 {
            let mut words = tokens(&text).filter(|token| token.starts_with(char::is_uppercase));
            words.next().unwrap_or("…").to_owned()
        } else {
            with_closed_brackets(debug_tree::abridged(&text, max_chars, &self.narrator.names))
        }
    }

    fn input(&self, step: &TraceStep<'_>, max_chars: usize) -> String {
        let line = step.first();
        let value = self.value(line, max_chars);
        let peer = self.peer(line);
        let age = line.sent_at_ns.map_or(0, |at_ns| line.at_ns.saturating_sub(at_ns));
        let arrival = match step.arrival {
            Some(Arrival::Repeated) => " once more".to_owned(),
            Some(Arrival::Late) => format!(" after {} on its way", format_length(age)),
            Some(Arrival::Overtaken) => " after a later message".to_owned(),
            None => String::new(),
        };
        match line.kind {
            Kind::Delivered | Kind::Noticed => format!("gets {value} from {peer}{arrival}"),
            Kind::Called => format!("gets the call {value} from {}", client(line)),
            Kind::Fired if value == "()" || value.is_empty() => "wakes for its timer".to_owned(),
            Kind::Fired => format!("wakes for its timer {value}"),
            Kind::DiskDone if is_sync(&line) && value == "()" => "ends a sync".to_owned(),
            Kind::DiskDone if is_sync(&line) => format!("ends the sync of {value}"),
            Kind::DiskDone if line.detail == Some(Detail::Disk(DiskResult::Read)) => {
                format!("ends the read of {value}")
            }
            Kind::ToldExit => {
                let part = value.split(' ').next().unwrap_or_default();
                let node = step.actor().split('/').next().unwrap_or_default();
                format!("learns that {} has ended", self.names.of_actor(&format!("{node}/{part}")))
            }
            _ => self.readable(&self.narrator.describe_line(line), line),
        }
    }

    /// Returns the words for the line of a step with this index, and separately their end, such as the receiver of a message.
    fn effect(&self, step: &TraceStep<'_>, index: usize, max_chars: usize) -> (String, String) {
        let line = step.lines[index];
        let value = self.value(line, max_chars);
        match line.kind {
            Kind::Sent | Kind::Notified => {
                (format!("sends {value} to"), self.peer(line) + self.narrator.loss(line))
            }
            Kind::Written => {
                let place = self.narrator.place(line);
                let words = format!("writes {value}{}", self.durability(step, index));
                (words, place)
            }
            Kind::Replied => {
                let steps = self.narrator.steps;
                let call = line.call().and_then(|id| steps.calls.get(&id));
                let call = call.map(|call| steps.all[*call].first());
                let call = call.filter(|call| call.line != step.first().line);
                let end = call.map(|call| format!("to {}", self.value(call, max_chars / 2)));
                (format!("replies {value}"), end.unwrap_or_default())
            }
            Kind::Fact if line.logged().is_none() => (format!("claims {value}"), String::new()),
            Kind::Forgotten => {
                let write = self.narrator.lost_write(line);
                ("loses the unsynced".to_owned(), self.value(write, max_chars))
            }
            _ => (self.readable(&self.narrator.describe_line(line), line), String::new()),
        }
    }

    /// Mentions a write that is lost, or that is not durable yet when the process tells others something.
    fn durability(&self, step: &TraceStep<'_>, index: usize) -> &'static str {
        let fate = self.narrator.steps.fates.get(&step.lines[index].line);
        if fate.is_some_and(|fate| fate.kind == Kind::Forgotten) {
            return " (lost later)";
        }
        for later in &step.lines[index + 1..] {
            if fate.is_some_and(|fate| fate.line < later.line) {
                break;
            }
            if matches!(later.kind, Kind::Sent | Kind::Replied) && !self.is_folded(later) {
                return " (not yet durable)";
            }
        }
        ""
    }

    /// The main process of another node goes by the name of that node.
    fn peer(&self, line: &TracedEvent) -> String {
        let peer = line.peer.as_deref().unwrap_or_default();
        if matches!(line.kind, Kind::Notified | Kind::Noticed) {
            let name = self.names.of_actor(peer);
            return name.split_once('/').map_or(name.clone(), |(_, part)| format!("its {part}"));
        }
        self.names.with_processes(self.names.nodes.of_process(peer))
    }
}

//! Lists the steps that have changed a field, and those that led to an event.

use super::{Answer, Inspection};
use crate::formatting::{format_count, format_instant};
use crate::steps::wording::Narrator;
use crate::story::debug_tree::{fields, outline};
use interregnum_sim::campaign::recording::FailureTrace;
use interregnum_sim::cluster::event::EventKind;
use interregnum_sim::scenario::suggest_name;
use std::collections::BTreeSet;

/// The most steps of an answer. The last ones are shown.
const MAX_STEPS: usize = 25;
/// The characters for a step, and again for its change of state.
const MAX_STEP_CHARS: usize = 200;

impl Inspection<'_> {
    /// The states of the trace have only that field.
    pub(super) fn history_of_field(
        &self,
        path: &str,
        narrator: &Narrator<'_, '_>,
        trace: &FailureTrace,
    ) -> Result<Answer, String> {
        let all = &narrator.steps.all;
        let mut changing = Vec::new();
        for (index, step) in all.iter().enumerate().filter(|(_, it)| self.is_selected(it.actor())) {
            let Some(after) = step.after else { continue };
            let is_first = step.before.is_none() && !after.state.is_empty();
            if is_first || !step.changes().is_empty() {
                changing.push(index);
            }
        }
        if changing.is_empty() {
            let processes = trace.snapshots.iter().flatten();
            let selected = processes.filter(|process| self.is_selected(&process.process));
            let states = selected.filter_map(|process| process.whole_state.as_deref());
            let keys = states.flat_map(|state| fields(state, &|_| true)).map(|(key, _)| key);
            let names = BTreeSet::from_iter(keys.filter(|it| !it.contains(char::is_numeric)));
            let name = path.rsplit('.').next().unwrap_or(path);
            let help = suggest_name(name, "the fields", names.iter().copied());
            let help = help.map_or(String::new(), |help| format!("; {help}"));
            return Err(format!("no step has a field `{}`{help}", path.escape_debug()));
        }
        let heading = format!("The first value of `{path}` in each process, and its changes");
        Ok(self.list_steps(heading, &changing, narrator, &|index, words| match all[index].after {
            Some(end) if all[index].before.is_none() => {
                format!("has {}", narrator.nodes.in_value(&outline(&end.state), end.clock))
            }
            _ => words,
        }))
    }

    /// Follows messages to their senders, timers to the steps that armed them, and so on.
    pub(super) fn causes_of_event(
        &self,
        event: u64,
        narrator: &Narrator<'_, '_>,
        trace: &FailureTrace,
    ) -> Result<Answer, String> {
        let all = &narrator.steps.all;
        // An answer belongs to the step that has sent it.
        let mut lines = trace.events.iter().filter(|line| line.event == event);
        let Some(&last) = lines.find_map(|line| narrator.steps.step_of_line.get(&line.line)) else {
            let count = self.outcome.events;
            return Err(match event > count {
                true => format!("there is no event {event}; the run has {count}"),
                false => format!("no process has made a step in the event {event}"),
            });
        };
        let earlier = |index: &usize| all[*index].cause.filter(|cause| cause < index);
        let mut chain = Vec::from_iter(std::iter::successors(Some(last), earlier));
        chain.retain(|index| *index == last || !all[*index].is_silent());
        chain.reverse();
        // A timer that arms itself again would fill the list.
        let is_tick = |index: usize| all[index].kind == EventKind::Fired;
        let is_same = |one: usize, other: usize| is_tick(one) && all[one].shape == all[other].shape;
        let mut shown = Vec::new();
        let mut repeats = Vec::new();
        for run in chain.chunk_by(|one, next| is_same(*one, *next)) {
            shown.push(run[run.len() - 1]);
            repeats.push(run.len() as u64 - 1);
        }
        let heading = format!("The steps that led to event {event}, each the cause of the next");
        Ok(self.list_steps(heading, &shown, narrator, &|index, words| match shown
            .binary_search(&index)
            .map(|place| repeats[place])
        {
            Ok(count @ 1..) => format!("{words} (after {} like it)", format_count(count, "step")),
            _ => words,
        }))
    }

    /// `revise` may change the words for the step with an index.
    fn list_steps(
        &self,
        heading: String,
        indices: &[usize],
        narrator: &Narrator<'_, '_>,
        revise: &dyn Fn(usize, String) -> String,
    ) -> Answer {
        let mut answer = Answer::default();
        answer.add(0, heading);
        let hidden = if self.is_verbose { 0 } else { indices.len().saturating_sub(MAX_STEPS) };
        if hidden > 0 {
            answer.add(1, format!("… {}", format_count(hidden as u64, "earlier step")));
        }
        for index in &indices[hidden..] {
            let step = &narrator.steps.all[*index];
            let (event, at) = (step.first().event, format_instant(step.first().at_ns));
            let name = narrator.nodes.of_actor(step.actor());
            let what = narrator.describe_with_change(*index, MAX_STEP_CHARS);
            answer.add(1, format!("event {event}, {at}: {name} {}", revise(*index, what)));
        }
        answer
    }
}

//! Says where a run without progress stands: what each process waits for, and what it repeats.

use super::debug_tree::outline;
use super::steps::{Process, Steps};
use super::wording::{MAX_TIMERS, Narrator, client};
use crate::formatting::format_count;
use interregnum_core::Span;
use interregnum_sim::check::HighlightKind;
use interregnum_sim::cluster::event::{Client, EventKind as Kind};
use interregnum_sim::run::outcome::{Outcome, Violation};
use interregnum_sim::run::stored_text::node_number;
use std::collections::{BTreeMap, BTreeSet};

/// The most processes whose state is given, and the most repeated steps of each.
const MAX_PROCESSES: usize = 7;
const MAX_REPEATED: usize = 4;

/// The steps that a process makes again and again, in the second half of the time without faults.
pub(super) struct Repetitions<'t> {
    /// For each process, the number of its similar steps and the last of them. The most frequent come first.
    by_process: BTreeMap<&'t str, Vec<(usize, usize)>>,
    /// Those steps, and all like them after the faults but the first.
    pub(super) told: BTreeSet<usize>,
}

impl<'t> Repetitions<'t> {
    pub(super) fn of(steps: &Steps<'t>, outcome: &Outcome, end_ns: u64) -> Self {
        let calm = outcome.highlights.iter().find(|event| event.kind == HighlightKind::Calm);
        let (calm_ns, mut similar) = (calm.map_or(0, |it| it.at_ns), BTreeMap::<_, Vec<_>>::new());
        for (index, step) in steps
            .all
            .iter()
            .enumerate()
            .filter(|it| it.1.first().at_ns >= calm_ns && !it.1.is_silent())
        {
            similar.entry((step.actor(), step.shape)).or_default().push(index);
        }
        let mut found = Self { by_process: BTreeMap::new(), told: BTreeSet::new() };
        for ((process, _), indices) in similar {
            if let [_, .., late, last] = indices[..]
                && steps.all[late].first().at_ns >= calm_ns.midpoint(end_ns)
            {
                found.by_process.entry(process).or_default().push((indices.len(), last));
                found.told.extend(&indices[1..]);
            }
        }
        found.by_process.values_mut().for_each(|all| all.sort_by(|one, other| other.cmp(one)));
        found
    }
}

impl Narrator<'_, '_> {
    /// Returns the step of the oldest call that a running process has not answered. The operator's calls need no reply.
    pub(super) fn oldest_open_call(&self) -> Option<usize> {
        let Steps { all, calls, replies, .. } = self.steps;
        let stops =
            (0..).zip(all).filter(|(_, step)| step.has(Kind::Crashed) || step.has(Kind::Halted));
        let last_stops: BTreeMap<_, _> = stops.map(|(index, step)| (step.actor(), index)).collect();
        let open = calls
            .iter()
            .filter(|(id, _)| !replies.contains_key(id) && Client::of(**id) != Client::OPERATOR);
        let received = open.map(|(_, call)| *call).filter(|call| all[*call].kind == Kind::Called);
        received.filter(|call| last_stops.get(all[*call].actor()) < Some(call)).min()
    }

    /// Describes the oldest open call, and each process at the failure. Of many, the involved and healed ones are kept.
    pub(super) fn standstill(
        &self,
        outcome: &Outcome,
        violation: &Violation,
        repetitions: &Repetitions<'_>,
    ) -> Vec<String> {
        let open = self.oldest_open_call().map(|call| &self.steps.all[call]);
        let known =
            if self.steps.complete_from > 0 { " from the last part of the run" } else { "" };
        let call = open.map_or(format!("No call{known} is open at a running process."), |step| {
            let (line, process) = (step.first(), step.actor());
            let (client, call, since) =
                (client(line), self.value(line.value()), Span::nanos(line.at_ns));
            format!("The oldest open call{known} is {client}'s {call}, at {process} since {since}.")
        });
        let healed = outcome.calm.as_ref().and_then(|calm| calm.healed.as_ref());
        let is_among = |nodes: &[u8], name| node_number(name).is_some_and(|it| nodes.contains(&it));
        let is_healed = |name| healed.is_none_or(|healed| is_among(healed, name));
        let mut processes = Vec::from_iter(&self.steps.processes);
        processes.sort_by_key(|(name, _)| {
            let is_called = open.is_some_and(|call| call.actor() == **name);
            (!is_healed(name), !is_called && !is_among(&violation.nodes, name))
        });
        let more = processes.drain(processes.len().min(MAX_PROCESSES)..).count();
        let mut lines = Vec::from_iter((!self.steps.calls.is_empty()).then_some(call));
        for (name, process) in processes {
            let repeated = repetitions.by_process.get(name).map_or(&[][..], |all| all);
            let label = if is_healed(name) { "" } else { " (not healed)" };
            let condition = self.condition(process, repeated.is_empty(), violation.at_ns);
            lines.extend(condition.map(|condition| format!("{name}{label} {condition}")));
            for (count, last) in repeated.iter().take(MAX_REPEATED).filter(|_| is_healed(name)) {
                let (step, count) = (&self.steps.all[*last], format_count(*count as u64, "time"));
                let (what, change) =
                    (self.describe(step, &BTreeSet::new(), &|_| true), self.change(step));
                let change = if change.is_empty() { change } else { format!("  [{change}]") };
                lines.push(format!("  {name} repeats {count} a step like: {what}{change}"));
            }
        }
        lines.extend((more > 0).then(|| format!("… {more} more")));
        lines
    }

    /// Returns `None` if the trace lacks the state.
    fn condition(&self, process: &Process<'_>, is_idle: bool, now_ns: u64) -> Option<String> {
        let latest = Span::nanos(self.steps.all[process.latest].first().at_ns);
        let activity = match process.condition {
            Some(Kind::Crashed | Kind::Halted) => return Some("is down".to_owned()),
            Some(Kind::Paused) => "is paused, and ".to_owned(),
            _ if is_idle => format!("made its last step at {latest}, and "),
            _ => String::new(),
        };
        let timers = process.end?.timers.iter().take(MAX_TIMERS);
        let timers =
            Vec::from_iter(timers.map(|(name, due)| self.timer(name, due.saturating_sub(now_ns))));
        let timers = if timers.is_empty() { "no timer".to_owned() } else { timers.join(", ") };
        Some(format!("{activity}has armed {timers}: {}", outline(&process.end?.state)))
    }
}

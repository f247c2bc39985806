//! Describes all processes, messages and faults at one time.

use super::{Answer, Inspection};
use crate::formatting::{format_length, format_time};
use crate::steps::wording::Narrator;
use crate::story::debug_tree::unfolded;
use crate::story::fault_kinds::is_instant;
use crate::story::scene::describe_timers;
use crate::story::words::{Words, calm_began_ns, time, unhealed_nodes};
use interregnum_core::NodeSet;
use interregnum_sim::campaign::recording::FailureTrace;
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::cluster::event::EventKind as Kind;
use interregnum_sim::record::trace::StepEnd;
use interregnum_sim::record::traced::{TracedEvent, TracedFault};
use std::collections::BTreeSet;

/// A longer part of a state is spread over several rows.
const MAX_ROW_CHARS: usize = 150;
/// The last items that are shown of each collection, and of each list of messages or writes.
const KEPT_ITEMS: usize = 4;
const MAX_LISTED: usize = 20;

impl Inspection<'_> {
    pub(super) fn snapshot(
        &self,
        at: TrueTime,
        narrator: &Narrator<'_, '_>,
        trace: &FailureTrace,
    ) -> Answer {
        let mut answer = Answer::default();
        let event = trace.events.last().map_or(0, |last| last.event);
        let end = if at.0 == self.outcome.virtual_ns { ", the end of the run" } else { "" };
        answer.add(0, format!("At {}{end}, after event {event}", format_time(at.0)));
        let is_open = |line: &&TracedEvent| {
            let steps = narrator.steps;
            line.line >= steps.complete_from
                && !steps.fates.contains_key(&line.line)
                && !line.is_silent()
        };
        let open = Vec::from_iter(trace.events.iter().filter(is_open));
        let running = trace.snapshots.first().map_or(&[][..], Vec::as_slice);
        let mut processes = Vec::from_iter(running.iter().map(|it| &*it.process));
        let known = BTreeSet::from_iter(processes.iter().copied());
        processes.extend(narrator.steps.processes.keys().filter(|it| !known.contains(*it)));
        for process in processes.into_iter().filter(|process| self.is_selected(process)) {
            let name = narrator.nodes.of_actor(process);
            match running.iter().find(|it| it.process == process) {
                Some(end) => self.add_process(&name, end, at, narrator, &mut answer),
                None => answer.add(0, format!("{name} is down")),
            }
            let is_own_write = |line: &&&TracedEvent| {
                line.kind == Kind::Written && line.process.as_deref() == Some(process)
            };
            let writes = open.iter().filter(is_own_write);
            let writes = writes
                .map(|it| format!("{}, since {}", narrator.value(it.value()), time(it.at_ns)));
            self.add_list(1, "unsynced writes", writes.collect(), &mut answer);
        }
        let mut messages = Vec::new();
        for line in open.iter().filter(|line| matches!(line.kind, Kind::Sent | Kind::Notified)) {
            let [Some(from), Some(to)] = line.ends() else { continue };
            // The loss of a notice has no line.
            let receiver = narrator.steps.processes.get(to);
            let start = receiver.filter(|it| !it.is_down()).map(|it| it.started_in);
            let has_receiver = start.is_some_and(|start| {
                start.is_none_or(|start| narrator.steps.all[start].first().line < line.line)
            });
            let is_lost = line.kind == Kind::Notified && !has_receiver;
            if !is_lost && (self.is_selected(from) || self.is_selected(to)) {
                let [from, to] = [from, to].map(|process| narrator.nodes.of_actor(process));
                let value = narrator.readable(&narrator.value(line.value()), line);
                let age = format_length(at.0.saturating_sub(line.at_ns));
                messages.push(format!("{from} → {to}, sent {age} ago: {value}"));
            }
        }
        self.add_list(0, "Messages on their way", messages, &mut answer);
        let words =
            Words { names: narrator.nodes, outcome: self.outcome, all_nodes: NodeSet::EMPTY };
        let faults = trace.faults.iter().filter(|fault| self.is_in_force(fault, at));
        let faults = faults.map(|it| format!("since {}: {}", time(it.at_ns), words.fault(it)));
        self.add_list(0, "Faults in force", faults.collect(), &mut answer);
        answer
    }

    fn add_process(
        &self,
        name: &str,
        process: &StepEnd,
        at: TrueTime,
        narrator: &Narrator<'_, '_>,
        answer: &mut Answer,
    ) {
        let condition = if process.is_paused { "is paused" } else { "runs" };
        answer.add(0, format!("{name} {condition}; {}", describe_timers(process, at.0)));
        let whole = process.whole_state.as_deref().unwrap_or_default();
        if process.state != whole {
            answer.add(1, narrator.nodes.in_value(&process.state, process.clock));
        }
        let kept = if self.is_verbose { usize::MAX } else { KEPT_ITEMS };
        for (depth, row) in unfolded(whole, MAX_ROW_CHARS, kept) {
            answer.add(1 + depth, narrator.nodes.in_value(&row, process.clock));
        }
    }

    /// An empty list is mentioned only at the top.
    fn add_list(&self, depth: usize, title: &str, items: Vec<String>, answer: &mut Answer) {
        if items.is_empty() && depth > 0 {
            return;
        }
        answer.add(depth, format!("{title}:{}", if items.is_empty() { " none" } else { "" }));
        let hidden = if self.is_verbose { 0 } else { items.len().saturating_sub(MAX_LISTED) };
        if hidden > 0 {
            answer.add(depth + 1, format!("… {hidden} more"));
        }
        for item in items.into_iter().skip(hidden) {
            answer.add(depth + 1, item);
        }
    }

    fn is_in_force(&self, fault: &TracedFault, at: TrueTime) -> bool {
        let is_kept = !fault.nodes.intersection(unhealed_nodes(self.outcome)).is_empty();
        let calm_ns = calm_began_ns(self.outcome).filter(|it| *it > fault.at_ns && !is_kept);
        let end_ns = fault.ended_at_ns.or(calm_ns).unwrap_or(u64::MAX);
        (fault.at_ns..end_ns).contains(&at.0) && !is_instant(fault)
    }
}

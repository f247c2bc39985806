//! The check that some lines never appear.

use super::coverage::note_own_check;
use crate::node::life::facts::{Action, Fact};
use crate::node::life::mixed::RunsPrograms;
use crate::node::life::run::read_node;
use crate::node::logs::last_lines::LastLines;
use crate::node::logs::lines::{MAX_SHOWN_CHARS, escaped, matches, without_colours};
use interregnum_core::{NodeId, ProcessId, Span};
use interregnum_sim::check::{Check, Failure, Property, PropertyCounts, Report, View};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::cluster::event::{Event, EventKind, EventKinds};
use interregnum_sim::outcome::Cause;
use std::collections::BTreeMap;

pub(crate) static NEVER_PRINTS: Property = Property::invariant(
    "never prints",
    "no forbidden line is printed",
    "no line of a program matches one of its patterns in `never_prints`",
);

pub(crate) struct ForbiddenLines {
    counts: PropertyCounts,
    /// The bytes that each node has printed after the last line break of its standard output and of its standard error.
    open_lines: BTreeMap<NodeId, [Vec<u8>; 2]>,
    traceback: Option<Traceback>,
}

/// A forbidden line that ends with a colon. Its failure waits for the next lines, which have the reason.
struct Traceback {
    node: NodeId,
    at: TrueTime,
    failure: Failure,
    lines: LastLines,
}

const TIME_FOR_TRACEBACK: Span = Span::millis(20);

impl ForbiddenLines {
    pub(crate) fn new() -> Self {
        Self {
            counts: PropertyCounts::new(&NEVER_PRINTS),
            open_lines: BTreeMap::new(),
            traceback: None,
        }
    }

    fn judge_open_lines(&mut self, node: NodeId, now: TrueTime, report: &mut Report) {
        for bytes in self.open_lines.remove(&node).unwrap_or_default() {
            if !bytes.is_empty() {
                self.judge(node, &String::from_utf8_lossy(&bytes), now, report);
            }
        }
    }

    fn judge(&mut self, node: NodeId, line: &str, now: TrueTime, report: &mut Report) {
        let version = read_node(node, |record| record.version.clone());
        let patterns = &version.program.forbidden_lines;
        if patterns.is_empty() || self.traceback.is_some() {
            return;
        }
        self.counts.exercised(now);
        note_own_check();
        if let Some(pattern) = patterns.iter().find(|it| matches(it, line)) {
            let text = escaped(&without_colours(line), MAX_SHOWN_CHARS);
            let cause = Cause::ForbiddenLine {
                node: node.0,
                pattern: pattern.to_string(),
                line: text.clone(),
            };
            let failure =
                self.counts.violation_by(cause).because(now, node, "this line is forbidden");
            self.traceback =
                Some(Traceback { node, at: now, failure, lines: LastLines::default() });
            if !text.trim_end().ends_with(':') {
                self.fail(report);
            }
        }
    }

    fn fail(&mut self, report: &mut Report) {
        let Some(Traceback { failure, lines, .. }) = self.traceback.take() else { return };
        report.fail(failure.with_last_lines(lines.quoted()));
    }
}

impl<M: RunsPrograms> Check<M> for ForbiddenLines {
    fn interest(&self) -> EventKinds {
        use EventKind::{Calm, Crashed, Fact, FaultBegan, Halted};
        EventKinds::of(&[Fact, Crashed, Halted, FaultBegan, Calm])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        let is_fact = event.kind() == EventKind::Fact;
        if self
            .traceback
            .as_ref()
            .is_some_and(|it| !is_fact || view.now().since(it.at) > TIME_FOR_TRACEBACK)
        {
            return self.fail(report);
        }
        if let Event::Crashed { process, .. } = event {
            self.judge_open_lines(process.node, view.now(), report);
        }
        let Event::Fact { process: ProcessId { node, .. }, fact } = *event else { return };
        match M::as_fact(fact) {
            Some(Fact(Action::Printed(line))) if !line.is_of_command => {
                if let Some(traceback) = self.traceback.as_mut().filter(|it| it.node == node) {
                    traceback.lines.add(line.clone());
                }
                self.open_lines.remove(&node);
                self.judge(node, line.text(), view.now(), report);
            }
            Some(Fact(Action::Unfinished { is_error, bytes })) => {
                self.open_lines.entry(node).or_default()[usize::from(*is_error)].extend(&bytes.0);
            }
            _ => {}
        }
    }

    fn finish(&mut self, view: View<'_, M>, report: &mut Report) {
        for node in Vec::from_iter(self.open_lines.keys().copied()) {
            self.judge_open_lines(node, view.now(), report);
        }
        self.fail(report);
    }

    fn judge_so_far(&mut self, view: View<'_, M>, report: &mut Report) {
        self.finish(view, report);
    }

    fn held_back(&self) -> Option<&Failure> {
        self.traceback.as_ref().map(|traceback| &traceback.failure)
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}

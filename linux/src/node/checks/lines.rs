//! The checks that need only the printed lines: a role has one holder, and some lines never appear.

use super::coverage::note_own_check;
use crate::node::description::program::compile;
use crate::node::life::facts::{Action, Fact};
use crate::node::life::mixed::RunsPrograms;
use crate::node::life::run::read_node;
use crate::node::logs::lines::{MAX_SHOWN_CHARS, escaped};
use interregnum_core::{NodeId, ProcessId, Span};
use interregnum_sim::check::{Check, Property, PropertyCounts, PropertyKind, Report, View};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::cluster::event::{Event, EventKind, EventKinds};
use interregnum_testkit::Cluster;
use regex_lite::Regex;
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// Some loggers use colours without a terminal, and the author of a pattern does not see their codes.
static COLOUR_CODE: LazyLock<Regex> = LazyLock::new(|| compile(r"\x1b\[[0-9;]*m"));

pub(crate) static NEVER_PRINTS: Property = Property::invariant(
    "never prints",
    "no forbidden line is printed",
    "no line of a program matches one of its patterns in `never_prints`",
);

/// Returns true if a healed node has the role, or another running node that still reaches a healed one. The healed nodes have no
/// reason to replace such a holder.
pub(crate) fn has_holder<M: RunsPrograms>(healed: Cluster<'_, M>, role: &str) -> bool {
    let view = healed.view();
    view.nodes().iter().any(|node| {
        let process = ProcessId::main(node);
        let program = view.machine(process).and_then(M::as_process);
        program.is_some_and(|program| program.has_role(role))
            && !view.is_paused(process)
            && healed.nodes().any(|(other, _)| other == node || view.is_connected(node, other))
    })
}

pub(crate) struct ForbiddenLines {
    counts: PropertyCounts,
    /// The bytes that each node has printed after its last line break.
    open_lines: BTreeMap<NodeId, Vec<u8>>,
}

impl ForbiddenLines {
    pub(crate) fn new() -> Self {
        Self { counts: PropertyCounts::new(&NEVER_PRINTS), open_lines: BTreeMap::new() }
    }

    fn judge(&mut self, node: NodeId, line: &str, now: TrueTime, report: &mut Report) {
        let version = read_node(node, |record| record.version().clone());
        let patterns = &version.program.forbidden_lines;
        if patterns.is_empty() {
            return;
        }
        self.counts.exercised(now);
        note_own_check();
        let plain = COLOUR_CODE.replace_all(line, "");
        if let Some(pattern) = patterns.iter().find(|it| it.is_match(line) || it.is_match(&plain)) {
            let text = escaped(line, MAX_SHOWN_CHARS);
            let what = format!("{node} prints a line with `{pattern}`; it is `{text}`");
            report.fail(self.counts.violation(what).because(now, node, "this line is forbidden"));
        }
    }
}

impl<M: RunsPrograms> Check<M> for ForbiddenLines {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Fact, EventKind::Crashed])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        let Some(ProcessId { node, .. }) = event.process() else { return };
        let Event::Fact { fact, .. } = *event else {
            if let Some(bytes) = self.open_lines.remove(&node) {
                self.judge(node, &String::from_utf8_lossy(&bytes), view.now(), report);
            }
            return;
        };
        match M::as_fact(fact) {
            Some(Fact(Action::Printed(line))) if !line.is_of_command => {
                self.open_lines.remove(&node);
                self.judge(node, line.text(), view.now(), report);
            }
            Some(Fact(Action::Unfinished(bytes))) => {
                self.open_lines.entry(node).or_default().extend(&bytes.0);
            }
            _ => {}
        }
    }

    fn finish(&mut self, view: View<'_, M>, report: &mut Report) {
        for (node, bytes) in std::mem::take(&mut self.open_lines) {
            self.judge(node, &String::from_utf8_lossy(&bytes), view.now(), report);
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}

pub(crate) struct UniqueRole {
    role: &'static str,
    counts: PropertyCounts,
    /// The first node that has taken the role in each term, and the time of that.
    terms: BTreeMap<String, (NodeId, TrueTime)>,
    /// The nodes that have the role without a term, each with the time at which it began.
    holders: BTreeMap<NodeId, TrueTime>,
    ambiguous_line: Option<String>,
}

impl UniqueRole {
    pub(crate) fn property(role: &str) -> &'static Property {
        let formula = "no two nodes take the role with the same captured text; without a capture, no two running nodes have it at once";
        Property::interned(
            PropertyKind::Invariant,
            &format!("unique: {role}"),
            "one node has the role",
            formula,
        )
    }

    pub(crate) fn new(role: &'static str) -> Self {
        let counts = PropertyCounts::new(Self::property(role));
        Self {
            role,
            counts,
            terms: BTreeMap::new(),
            holders: BTreeMap::new(),
            ambiguous_line: None,
        }
    }

    fn fail(&mut self, [first, second]: [(NodeId, TrueTime); 2], when: &str, report: &mut Report) {
        let role = self.role;
        let failure = self
            .counts
            .violation(format!("{} and {} both have the role `{role}` {when}", first.0, second.0));
        let failure = failure.because(first.1, first.0, "it takes the role");
        report.fail(failure.because(second.1, second.0, "it takes the role, too"));
    }

    fn judge_holders(&mut self, now: TrueTime, report: &mut Report) {
        let mut running = Vec::from_iter(self.holders.iter().map(|(node, since)| (*node, *since)));
        running.retain(|(node, _)| !read_node(*node, |it| it.is_held_up(Span::nanos(now.0))));
        running.sort_by_key(|(_, since)| *since);
        if let [first, second, ..] = running[..] {
            self.fail([first, second], "at once", report);
        }
    }
}

impl<M: RunsPrograms> Check<M> for UniqueRole {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Fact, EventKind::Crashed, EventKind::Halted])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        let Some(ProcessId { node, .. }) = event.process() else { return };
        let Event::Fact { fact, .. } = *event else {
            self.holders.remove(&node);
            return;
        };
        let now = view.now();
        let Some(Fact(action)) = M::as_fact(fact) else { return };
        let version = read_node(node, |record| record.version().clone());
        let mut roles = version.program.roles.iter();
        let Some(own) = roles.find(|role| role.name == self.role) else { return };
        match action {
            Action::Printed(line) if own.is_ambiguous(line.text()) => {
                self.ambiguous_line.get_or_insert_with(|| escaped(line.text(), MAX_SHOWN_CHARS));
            }
            Action::TookTerm { role, term } if *role == self.role => {
                let first = *self.terms.entry(term.clone()).or_insert((node, now));
                self.holders.remove(&node);
                if first.0 != node {
                    let when = format!("with `{}`", escaped(term, MAX_SHOWN_CHARS));
                    self.fail([first, (node, now)], &when, report);
                }
            }
            Action::ChangedRole { name, has_role } if *name == self.role => {
                if *has_role {
                    self.counts.exercised(now);
                    note_own_check();
                    self.holders.insert(node, now);
                } else {
                    // The check after this step would miss a role that has also begun in it.
                    if self.holders.get(&node) == Some(&now) {
                        self.judge_holders(now, report);
                    }
                    self.holders.remove(&node);
                }
            }
            _ => {}
        }
    }

    fn watches_steps(&self) -> bool {
        true
    }

    fn after_step(&mut self, _: ProcessId, view: View<'_, M>, report: &mut Report) {
        if self.holders.len() > 1 {
            self.judge_holders(view.now(), report);
        }
    }

    fn finish(&mut self, _: View<'_, M>, report: &mut Report) {
        if let Some(line) = &self.ambiguous_line {
            report.untested(format!(
                "the line `{line}` matches both `begins` and `ends` of the role `{}`; make one of them more exact",
                self.role
            ));
        } else if self.counts.exercised == 0 {
            report.untested(format!("no line matched `begins` of the role `{}`", self.role));
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}

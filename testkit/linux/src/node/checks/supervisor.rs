//! The check that watches all programs of a run. It sees only what has taken effect, so it also writes their logs.

use super::recovery;
use crate::kernel::Departure;
use crate::node::life::facts::{Action, Fact, Mishap, describe_start};
use crate::node::life::mixed::RunsPrograms;
use crate::node::life::run::read_run;
use crate::node::logs::{self, host_of, kind_of};
use interregnum_core::{Assertion, NodeId, Span};
use interregnum_sim::check::common::{
    CHILD_CRASHES, PROCESS_CRASHES, PROGRAM_EXITS, PROGRAMS_NOT_READY, PROGRAMS_RUN, SYSTEM_CALLS,
};
use interregnum_sim::check::{Check, Failure, Property, PropertyCounts, Report, View};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::cluster::event::{CrashCause, Event, EventKind, EventKinds};
use interregnum_sim::outcome::Cause;
use std::collections::BTreeSet;

pub(crate) struct Supervisor {
    counts: PropertyCounts,
    taken_roles: BTreeSet<&'static str>,
    child_crash_count: u64,
    /// The crashes of children that fail the run, each once. The run goes on, because a loss of data may follow from them.
    child_crashes: Vec<Failure>,
    crashed_children: BTreeSet<(NodeId, String)>,
    /// The number of servers that were still awaited at the end of the run.
    unready_count: u64,
}

/// Returns a violation of [`PROGRAMS_RUN`] with the last lines of the node.
pub(super) fn failure_of(node: NodeId, Mishap { what: action, ending }: Mishap) -> Failure {
    let cause = Cause::Program { node: node.0, host: host_of(node), action, ending };
    let mut failure =
        Failure::caused_by(&PROGRAMS_RUN, cause).with_last_lines(logs::last_lines_of(node));
    failure.nodes.insert(node);
    failure
}

impl Supervisor {
    pub(crate) fn new() -> Self {
        Self {
            counts: PropertyCounts::new(&PROGRAMS_RUN),
            taken_roles: BTreeSet::new(),
            child_crash_count: 0,
            child_crashes: Vec::new(),
            crashed_children: BTreeSet::new(),
            unready_count: 0,
        }
    }

    fn judge_action(&mut self, node: NodeId, action: &Action, now: TrueTime, report: &mut Report) {
        let at = Span::nanos(now.0);
        let log = |what: &str| logs::log(node, at, &format!("--- {what}"));
        self.counts.exercised(now);
        match action {
            Action::ChangedRole { name, has_role: true } => {
                self.taken_roles.insert(name);
            }
            Action::ChangedRole { .. }
            | Action::TookTerm { .. }
            | Action::EndedCommand { .. }
            | Action::Began
            | Action::Called(_) => {}
            Action::Printed(line) => logs::log_line(node, at, line),
            Action::Unfinished { bytes, .. } => logs::extend_unfinished_line(node, at, &bytes.0),
            Action::Notable(what) | Action::Exited(what) => log(what),
            Action::BeganCommand { name } => log(&describe_start(name)),
            Action::LostChild { what, is_allowed } => {
                log(what);
                self.child_crash_count += 1;
                if *is_allowed {
                    report.note(format!("{} {what}", host_of(node)));
                } else if self.crashed_children.insert((node, what.clone())) {
                    let failure = failure_of(node, Mishap::new(what.clone())).because(
                        now,
                        node,
                        "this process must not crash",
                    );
                    self.child_crashes.push(failure);
                }
            }
            Action::Violated { name, what } => {
                log(&format!("violates `{name}`: {what}"));
                let property = Property::of_assertion(Assertion::Always, name);
                let cause =
                    Cause::Assertion { node: node.0, host: host_of(node), message: what.clone() };
                let failure = Failure::caused_by(property, cause);
                report.fail(failure.because(now, node, "this assertion must hold"));
            }
            Action::Failed(mishap) => {
                log(&mishap.what);
                report.fail(failure_of(node, mishap.clone()));
            }
        }
    }

    /// With a wrong pattern, all faults that aim at a role miss. A unique role has a check of its own for that.
    fn note_vacant_roles(&self, report: &mut Report) {
        let mut roles = BTreeSet::new();
        read_run(|run| {
            for version in run.first_versions().values() {
                let unchecked = version.program.roles.iter().filter(|role| !role.is_unique);
                roles.extend(unchecked.map(|role| role.name));
            }
        });
        for role in roles.difference(&self.taken_roles) {
            report.note(format!(
                "no line matched `begins` of the role `{role}`, so no fault could aim at its holder"
            ));
        }
    }
}

fn note_departures(report: &mut Report) {
    let mut departures = BTreeSet::new();
    read_run(|run| {
        for (node, record) in run.nodes.iter() {
            for departure in &record.departures {
                departures.insert((kind_of(node), departure.clone()));
            }
        }
    });
    for (kind, departure) in departures {
        report.note(match departure {
            Departure::OtherUser => format!(
                "`{kind}` has changed its user, and a missing `chown` would go unnoticed, because files have no owners here"
            ),
            Departure::BrokenHardLink(path) => format!(
                "`{kind}` may have changed `{path}`, which has other hard links; as in a container, those keep the old file"
            ),
            Departure::SyncedMapping(path) => format!(
                "`{kind}` writes `{path}` through a memory mapping; a real power failure could also leave a sector in a state that it had only between two syncs"
            ),
        });
    }
}

impl<M: RunsPrograms> Check<M> for Supervisor {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[
            EventKind::Fact,
            EventKind::Crashed,
            EventKind::Paused,
            EventKind::Resumed,
        ])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        let Some(process) = event.process() else { return };
        let node = process.node;
        let log = |text: &str| logs::log(node, Span::nanos(view.now().0), text);
        match *event {
            Event::Crashed { why, .. } => {
                logs::log_unfinished_line(node);
                log(if why == CrashCause::Power { "--- loses power" } else { "--- crashes" });
            }
            Event::Paused { .. } => log("--- is paused"),
            Event::Resumed { .. } => log("--- resumes"),
            Event::Fact { fact, .. } => {
                if let Some(Fact(action)) = M::as_fact(fact) {
                    self.judge_action(node, action, view.now(), report);
                }
            }
            _ => {}
        }
    }

    fn settled(&self) -> bool {
        read_run(|run| run.recovery.is_settled() && run.agenda.is_over())
    }

    fn needs_overtime(&self, now: TrueTime) -> bool {
        let now = Span::nanos(now.0);
        read_run(|run| run.recovery.needs_overtime(now) || run.agenda.needs_overtime(now))
    }

    fn held_back(&self) -> Option<&Failure> {
        self.child_crashes.first()
    }

    fn judge_so_far(&mut self, _: View<'_, M>, report: &mut Report) {
        for failure in self.child_crashes.drain(..) {
            report.fail(failure);
        }
    }

    fn finish(&mut self, view: View<'_, M>, report: &mut Report) {
        self.judge_so_far(view, report);
        for server in read_run(|run| run.recovery.unready_servers()) {
            self.unready_count += 1;
            recovery::judge(&server, report);
        }
        self.note_vacant_roles(report);
        note_departures(report);
        for (node, ending) in read_run(|run| run.recovery.fatal_endings.clone()) {
            report.note(format!(
                "{} {ending}; that is no failure only because it may be restarted",
                host_of(node)
            ));
        }
        read_run(|run| {
            run.agenda.finish(report);
            run.report_unused_programs(report);
        });
    }

    fn counts(&self) -> Vec<(&'static str, u64)> {
        read_run(|run| {
            vec![
                (PROGRAM_EXITS, run.recovery.exit_count),
                (SYSTEM_CALLS, run.costs.call_count),
                (PROCESS_CRASHES, run.recovery.crash_count),
                (CHILD_CRASHES, self.child_crash_count),
                (PROGRAMS_NOT_READY, self.unready_count),
            ]
        })
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}

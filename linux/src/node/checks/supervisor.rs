//! The check that watches all programs of a run. It sees only what has taken effect, so it also writes their logs.

use super::evidence::LOG;
use super::facts::{Action, Fact};
use super::lines::escaped;
use super::recovery::Recovery;
use super::run::{failure_of, with_history, with_run};
use super::simulation::RunsPrograms;
use crate::PrintedRun;
use interregnum_core::{Assertion, NodeId, ProcessId, Span};
use interregnum_sim::check::common::{
    CHILD_CRASHES, PROCESS_CRASHES, PROGRAM_EXITS, PROGRAMS_NOT_READY, PROGRAMS_RUN, SYSTEM_CALLS,
};
use interregnum_sim::check::{Check, Failure, Property, PropertyCounts, Report, View};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::cluster::event::{CrashCause, Event, EventKind, EventKinds};
use interregnum_sim::run::stored_text::Statement;
use std::collections::BTreeSet;
use std::sync::Arc;

pub(super) struct Supervisor {
    counts: PropertyCounts,
    recovery: Recovery,
    taken_roles: BTreeSet<&'static str>,
    child_crash_count: u64,
    /// The first crash of a child that fails the run. The run goes on, because a loss of data may follow from it.
    child_crash: Option<Failure>,
}

impl Supervisor {
    pub(super) fn new() -> Self {
        Self {
            counts: PropertyCounts::new(&PROGRAMS_RUN),
            recovery: Recovery::default(),
            taken_roles: BTreeSet::new(),
            child_crash_count: 0,
            child_crash: None,
        }
    }

    fn follow_recovery<M: RunsPrograms>(&mut self, event: &Event<'_, M>, view: View<'_, M>) {
        self.recovery.set_time(view.now());
        match *event {
            Event::Durable { node, at, .. } => self.recovery.on_durable(node, at),
            Event::Damaged { node, at, harm, .. } => self.recovery.on_damage(node, at, harm),
            Event::Replaced { node } => self.recovery.on_lost_data(node),
            Event::Sent { from, to, .. } => self.recovery.on_packet(from.node, to.node),
            Event::Crashed { process, .. } => self.recovery.await_start(process.node),
            Event::Halted { process, .. } => self.recovery.on_exit(process.node),
            Event::Calm { core } => {
                self.recovery.on_calm(core, view.nodes());
                with_run(|run| run.agenda.on_calm(core, Span::nanos(view.now().0)));
                for process in view.processes() {
                    let program = view.machine(process).and_then(M::as_process);
                    let is_starting = program.is_some_and(|program| !program.is_ready());
                    if view.start_count(process) > 1 || !view.is_up(process) || is_starting {
                        self.recovery.await_start(process.node);
                        self.see_state(process, view);
                    }
                }
            }
            _ => {}
        }
    }

    /// With a wrong pattern, all faults that aim at a role miss. A unique role has a check of its own for that.
    fn note_vacant_roles(&self, report: &mut Report) {
        let mut roles = BTreeSet::new();
        with_run(|run| {
            for version in run.first_versions.values() {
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

    fn see_state<M: RunsPrograms>(&mut self, id: ProcessId, view: View<'_, M>) {
        if let Some(process) = view.machine(id).and_then(M::as_process) {
            self.recovery.see_state(id.node, process);
        }
    }
}

impl<M: RunsPrograms> Check<M> for Supervisor {
    fn interest(&self) -> EventKinds {
        use EventKind::{
            Booted, Calm, Crashed, Damaged, Durable, Fact, FaultBegan, Halted, Paused, Replaced,
            Resumed, Sent,
        };
        let of_recovery = EventKinds::of(&[Durable, Damaged, Replaced, Sent, Halted, Calm]);
        EventKinds::of(&[Booted, Fact, FaultBegan, Crashed, Paused, Resumed]).union(of_recovery)
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        // A machine that a fault drops learns the time of its end from this.
        with_run(|run| run.now = Span::nanos(view.now().0));
        self.follow_recovery(event, view);
        let Some(process) = event.process() else { return };
        let node = process.node;
        let now = view.now();
        let log = |text: &str| log(node, Span::nanos(now.0), text);
        match *event {
            Event::Crashed { why, .. } => {
                log_unfinished_line(node);
                log(if why == CrashCause::Power { "--- loses power" } else { "--- crashes" });
            }
            Event::Booted { .. } if with_run(|run| run.first_versions.is_empty()) => {
                introduce_programs(view)
            }
            Event::Paused { .. } => {
                log("--- is paused");
                with_run(|run| {
                    if let Some(history) = run.nodes.get_mut(&node) {
                        history.paused_since = Some(Span::nanos(now.0));
                    }
                });
            }
            Event::Resumed { .. } => {
                log("--- resumes");
                with_run(|run| {
                    if let Some(history) = run.nodes.get_mut(&node) {
                        history.has_resumed = true;
                        if let Some(start) = history.paused_since.take() {
                            history.add_stall(start, Span::nanos(now.0) - start);
                        }
                    }
                });
            }
            Event::Fact { fact, .. } => {
                let Some(Fact(action)) = M::as_fact(fact) else { return };
                self.counts.exercised(now);
                match action {
                    Action::ChangedRole { name, has_role: true } => {
                        self.taken_roles.insert(name);
                    }
                    Action::ChangedRole { .. }
                    | Action::TookTerm { .. }
                    | Action::EndedCommand { .. }
                    | Action::Called(_) => {}
                    Action::Began => self.recovery.await_start(node),
                    Action::Printed(line) => {
                        log(line.text());
                        with_history(node, |history| history.remember(line.clone()));
                    }
                    Action::Unfinished(bytes) => with_history(node, |history| {
                        let (at, line) = history.unfinished_line.get_or_insert_default();
                        *at = Span::nanos(now.0);
                        line.extend(&bytes.0);
                    }),
                    Action::Notable(what) => log(&format!("--- {what}")),
                    Action::LostChild { what, is_allowed } => {
                        log(&format!("--- {what}"));
                        self.child_crash_count += 1;
                        if *is_allowed {
                            report.note(with_history(node, |it| format!("{} {what}", it.host)));
                        } else if self.child_crash.is_none() {
                            self.child_crash = Some(failure_of(node, what));
                        }
                    }
                    Action::Violated { name, what } => {
                        log(&format!("--- violates `{name}`: {what}"));
                        let host = with_history(node, |history| history.host.clone());
                        let property = Property::of_assertion(Assertion::Always, name);
                        let statement = Statement::Assertion { node, host: &host, message: what };
                        let failure = Failure::new(property, statement.to_string());
                        report.fail(failure.because(now, node, "this assertion must hold"));
                    }
                    Action::Failed(what) => {
                        log(&format!("--- {what}"));
                        report.fail(failure_of(node, what));
                    }
                }
            }
            _ => {}
        }
    }

    fn watches_steps(&self) -> bool {
        true
    }

    fn after_step(&mut self, process: ProcessId, view: View<'_, M>, _: &mut Report) {
        self.recovery.set_time(view.now());
        self.see_state(process, view);
        let has_recovered = self.recovery.is_settled();
        with_run(|run| {
            run.now = Span::nanos(view.now().0);
            run.agenda.follow_calm(has_recovered, run.now);
        });
    }

    fn settled(&self) -> bool {
        self.recovery.is_settled() && with_run(|run| run.agenda.is_over())
    }

    fn needs_overtime(&self, now: TrueTime) -> bool {
        self.recovery.needs_overtime(now)
            || with_run(|run| run.agenda.needs_overtime(Span::nanos(now.0)))
    }

    fn held_back(&self) -> Option<&Failure> {
        self.child_crash.as_ref()
    }

    fn finish(&mut self, view: View<'_, M>, report: &mut Report) {
        if let Some(failure) = self.child_crash.take() {
            report.fail(failure);
        }
        self.recovery.set_time(view.now());
        self.recovery.finish(report);
        self.note_vacant_roles(report);
        with_run(|run| {
            run.now = Span::nanos(view.now().0);
            run.agenda.finish(report);
            run.report_unused_programs(report);
        });
    }

    fn counts(&self) -> Vec<(&'static str, u64)> {
        vec![
            (PROGRAM_EXITS, with_run(|run| run.exit_count)),
            (SYSTEM_CALLS, with_run(|run| run.call_count)),
            (PROCESS_CRASHES, with_run(|run| run.crash_count)),
            (CHILD_CRASHES, self.child_crash_count),
            (PROGRAMS_NOT_READY, self.recovery.unready_count),
        ]
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}

/// Tells the run of all programs. A node needs to know the others at its first start, but its machine sees only its own.
fn introduce_programs<M: RunsPrograms>(view: View<'_, M>) {
    for process in view.processes() {
        let Some(config) = view.config(process).and_then(M::as_config) else { continue };
        let version = &config.installation.versions()[0];
        with_run(|run| {
            run.first_versions.insert(process.node, Arc::clone(version));
            run.has_upgrade |= config.installation.versions().iter().any(|it| it.is_upgrade());
            run.agenda.add(process.node, &version.program.commands);
        });
    }
}

/// Logs the line that a program has begun and cannot end any more.
pub(super) fn log_unfinished_line(node: NodeId) {
    let unfinished = with_run(|run| run.nodes.get_mut(&node)?.unfinished_line.take());
    if let Some((at, bytes)) = unfinished {
        log(node, at, &String::from_utf8_lossy(&bytes));
    }
}

pub(super) fn log(node: NodeId, at: Span, text: &str) {
    add_to_list(LOG, node, at, text);
}

/// Passes a line of the log or of the list of calls on to its readers, if the node runs a program.
pub(super) fn add_to_list(list: &str, node: NodeId, at: Span, text: &str) {
    with_run(|run| {
        let Some(history) = run.nodes.get(&node) else { return };
        if let Some(evidence) = &mut run.evidence {
            evidence.append(&history.host, list, at, text);
        }
        if PrintedRun::is_in_this_thread() {
            eprintln!(
                "{:>9} {node} {} {}",
                at.to_string(),
                history.host,
                escaped(text, usize::MAX)
            );
        }
    });
}

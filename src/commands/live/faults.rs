//! The faults of a live run, and the times at which they begin and end.

use super::effects::effects_of;
use super::followed::{FOLLOW_INTERVAL, FollowedProcesses};
use super::processes::Processes;
use interregnum_core::Span;
use interregnum_sim::cluster::HostBug;
use interregnum_sim::registry::live::FaultTargets;
use interregnum_sim::scenario::{Fault, Scenario, Target};
use std::collections::BTreeSet;

/// The faults of a scenario that are still to begin or to end.
pub(super) struct FaultSchedule<'s> {
    scenario: &'s Scenario,
    changes: BTreeSet<(Span, FaultChange)>,
    /// The time at which the recordings are read next. `None` if no fault targets a role.
    follow_at: Option<Span>,
}

/// A change of the fault with this number in the scenario file. At the same time, faults begin before others end. So if
/// one crash of a node begins when another ends, the node stays down.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum FaultChange {
    Begin(u32),
    End(u32),
}

impl<'s> FaultSchedule<'s> {
    /// Plans the faults of a scenario.
    ///
    /// # Errors
    /// If the scenario has something that real processes do not support.
    pub(super) fn plan(scenario: &'s Scenario) -> Result<Self, String> {
        if scenario.mutant.as_deref().is_some_and(|id| HostBug::of(id).is_some()) {
            return Err(
                "this planted bug is a bug of the simulated computer; real ones do not have it"
                    .to_owned(),
            );
        }
        if scenario.chaos.is_some() {
            return Err("`chaos` is only simulated; list the faults in `faults`".to_owned());
        }
        if !scenario.node_settings.is_empty() {
            return Err("`node_settings` are only simulated".to_owned());
        }
        if scenario.faults.iter().any(|fault| fault.every.is_some()) {
            return Err("`every` is only simulated; list each fault in `faults`".to_owned());
        }
        let mut changes = BTreeSet::new();
        for (number, fault) in (0_u32..).zip(&scenario.faults) {
            effects_of(fault, &FaultTargets::default(), std::iter::empty(), scenario)
                .map_err(|problem| format!("faults[{number}]: {problem}"))?;
            changes.insert((fault.at.0, FaultChange::Begin(number)));
        }
        let follow_at = scenario.faults.iter().any(needs_roles).then_some(Span::ZERO);
        Ok(Self { scenario, changes, follow_at })
    }

    /// Returns the time at which there is something to do next.
    pub(super) fn next_at(&self) -> Option<Span> {
        let (next_change, _) = self.changes.first()?;
        Some(self.follow_at.map_or(*next_change, |follow_at| follow_at.min(*next_change)))
    }

    /// Begins and ends the faults that are due. `elapsed` returns the time since the beginning of the run.
    pub(super) fn apply_due(
        &mut self,
        elapsed: impl Fn() -> Span,
        processes: &mut Processes,
        followed: &mut FollowedProcesses<'_>,
    ) -> Result<(), String> {
        if self.follow_at.is_some_and(|follow_at| follow_at <= elapsed())
            && self.next_at().is_some()
        {
            followed.advance()?;
            self.follow_at = Some(elapsed() + FOLLOW_INTERVAL);
        }
        while let Some((at, change)) = self.changes.first().copied()
            && at <= elapsed()
        {
            self.changes.pop_first();
            match change {
                FaultChange::End(number) => processes.end(number)?,
                FaultChange::Begin(number) => {
                    self.begin(number, at, &elapsed, processes, followed)?;
                }
            }
        }
        Ok(())
    }

    /// Returns true if a target of the fault names another fault that has not begun, although it is due.
    fn names_pending_fault(&self, fault: &Fault) -> bool {
        let is_pending = |number: u32| {
            let is_due = |other: &Fault| other.at <= fault.at;
            let is_waiting =
                |(_, change): &(Span, FaultChange)| *change == FaultChange::Begin(number);
            self.scenario.faults.get(number as usize).is_some_and(is_due)
                && self.changes.iter().any(is_waiting)
        };
        fault
            .targets()
            .iter()
            .any(|target| matches!(target, Target::Fault(number) if is_pending(*number)))
    }

    /// Lists the faults that have waited until the end of the run. They hit nothing.
    pub(super) fn list_waiting(&mut self, processes: &mut Processes) -> Result<(), String> {
        for (_, change) in std::mem::take(&mut self.changes) {
            if let FaultChange::Begin(number) = change {
                processes.begin(number, FaultTargets::default(), Vec::new())?;
            }
        }
        Ok(())
    }

    /// Begins a fault. If no process has the role that it targets, or if it names another fault that still waits, it
    /// waits, too.
    fn begin(
        &mut self,
        number: u32,
        at: Span,
        elapsed: impl Fn() -> Span,
        processes: &mut Processes,
        followed: &mut FollowedProcesses<'_>,
    ) -> Result<(), String> {
        let fault = &self.scenario.faults[number as usize];
        let is_of_pending_fault = self.names_pending_fault(fault);
        let needs_roles = needs_roles(fault);
        // A crash ends processes, whose last inputs must be read first.
        if self.follow_at.is_some() {
            followed.advance()?;
        }
        let targets = followed.cluster.targets(number, processes.injected(), &processes.stopped());
        // It takes a moment to find a role, and the fault lasts as long as the scenario says.
        let began_at = if needs_roles || is_of_pending_fault { elapsed() } else { at };
        if is_of_pending_fault || (needs_roles && targets.nodes.is_empty()) {
            self.changes.insert((began_at + FOLLOW_INTERVAL, FaultChange::Begin(number)));
            return Ok(());
        }
        let effects = effects_of(fault, &targets, processes.ids(), self.scenario)?;
        processes.begin(number, targets, effects)?;
        let ends_at = fault.lasts.map(|lasts| began_at + lasts.0);
        self.changes.extend(ends_at.map(|ends_at| (ends_at, FaultChange::End(number))));
        Ok(())
    }
}

/// Returns true if the targets of a fault depend on the present roles of processes.
fn needs_roles(fault: &Fault) -> bool {
    let is_role = |target: &Target| {
        matches!(target, Target::Named(_) | Target::Any { .. } | Target::Asked(..))
    };
    // Some shapes of partitions depend on the leader.
    let has_shape = fault.as_partition().is_some_and(|partition| partition.shape.is_some());
    has_shape || fault.targets().into_iter().any(is_role)
}

//! Follows a cluster of real processes while it runs, to find the targets of faults.
//!
//! A target such as `"leader"` depends on the state of the processes. This state follows from their recordings, so each new
//! part of them is executed again.

use super::execution::{Arrivals, Rerun};
use super::steps::recorded_steps;
use super::{FaultTargets, InjectedFault, RecordedCluster};
use crate::plan::survey::Survey;
use crate::run::Run;
use crate::run::monitor::NoMonitor;
use crate::run::observers::Observers;
use crate::scenario::{ChaosKind, Fault, join_mistakes};
use crate::system::encoding::Encodings;
use crate::system::{Setup, System};
use interregnum_core::recorded::Recording;
use interregnum_core::{LocalTime, NodeSet, ProcessId};
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// A cluster of real processes, as far as its recordings were executed.
pub trait FollowedCluster {
    /// Executes the next parts of the recordings, one for each process. All end at the same time.
    fn advance(&mut self, recordings: &[Recording]);

    /// Returns the processes and nodes that a fault hits if it begins now. `fault` is its number in the scenario file,
    /// `injected` are the faults so far, and the `stopped` processes are not running.
    fn targets(
        &mut self,
        fault: u32,
        injected: &[InjectedFault],
        stopped: &[ProcessId],
    ) -> FaultTargets;
}

/// Calls `act` with a cluster that starts after the time `start` and that it can follow. `seed` makes the random choices
/// of targets.
///
/// # Errors
/// Returns the mistakes in the scenario.
pub(crate) fn follow<S: System>(
    system: &S,
    setup: &Setup<'_, S>,
    encodings: &Encodings<S::Process>,
    start: LocalTime,
    seed: u64,
    act: &mut dyn FnMut(&mut dyn FollowedCluster),
) -> Result<(), String> {
    let run = Run::new(system, setup, Survey::EMPTY, seed, None, &NoMonitor);
    let mut run = run.map_err(|mistakes| join_mistakes(&mistakes))?;
    // Nothing is judged here.
    run.timeline.observers = Observers::new(Vec::new(), None);
    let has_duplicates = setup.scenario.faults.iter().any(|fault| fault.is(ChaosKind::Duplication));
    let arrivals =
        if has_duplicates { Arrivals::Repeated } else { Arrivals::Known(BTreeMap::new()) };
    let mut rerun = Rerun::new(&mut run, encodings, start, arrivals);
    rerun.goes_on = true;
    act(&mut rerun);
    Ok(())
}

/// Panics are ignored. A process that panics has also ended in reality, and the others keep their roles.
impl<S: System> FollowedCluster for Rerun<'_, '_, S> {
    fn advance(&mut self, recordings: &[Recording]) {
        let recorded =
            RecordedCluster { processes: recordings, faults: &[], calls: &[], seed: 0, bugs: &[] };
        let (steps, _) = recorded_steps(&self.run.view(), recorded);
        // No monitor can cancel this execution.
        let _ = catch_unwind(AssertUnwindSafe(|| self.execute_steps(steps)));
    }

    fn targets(
        &mut self,
        fault: u32,
        injected: &[InjectedFault],
        stopped: &[ProcessId],
    ) -> FaultTargets {
        // Recordings do not show the end of a process before it starts again.
        let stopped = stopped.iter().filter_map(|id| self.run.cluster.process_index(*id));
        let stopped: Vec<_> = stopped.collect();
        let _ = catch_unwind(AssertUnwindSafe(|| {
            for process_index in stopped {
                self.end_process(process_index);
            }
        }));
        for injected in injected {
            if let Some(state) = self.run.fault_states.get_mut(injected.fault as usize) {
                state.affected = injected.targets.resolved(&self.run.cluster);
            }
        }
        let Some(Fault { kind, .. }) = self.run.setup.scenario.faults.get(fault as usize) else {
            return FaultTargets::default();
        };
        let mut rng = self.run.fault_rng(fault);
        let resolved = self.run.view().resolve_targets_of(kind, NodeSet::EMPTY, &mut rng);
        let peers = kind.peer().map(|peers| self.run.view().resolve(peers, &mut rng).nodes);
        FaultTargets::new(&resolved, peers, &self.run.cluster)
    }
}

//! Executes a recording of real processes again in the simulator, and judges it like a run.
//!
//! The same cluster code is used as in simulated runs, so checks, counts and traces work as usual. But nothing is
//! random: each input arrives when the recording says so, and the processes' messages, writes and answers follow from
//! their inputs. If a process received something else than its sender now sends, then the sender is not deterministic,
//! the host has a bug, or the recording was changed.
//!
//! All processes must have run on one computer, because its clock gives the order of events. If the clients recorded no
//! calls, a call is assumed to begin at its arrival, or at the arrival of the same client's next call if that is earlier,
//! because clients number their calls. The real call began no later. So if an answer contradicts this order, it also
//! contradicts the real one.

mod execution;
mod fault_targets;
mod follower;
mod steps;

pub use fault_targets::FaultTargets;
pub use follower::FollowedCluster;
pub(crate) use follower::follow;

use super::Run;
use crate::check::PropertyKind;
use crate::cluster::event::EventKind;
use crate::outcome::{Observed, Outcome, undeployable_outcome};
use crate::plan::survey::Survey;
use crate::record::trace::Recorder;
use crate::run::monitor::{Cancelled, Monitor};
use crate::system::encoding::Encodings;
use crate::system::{Setup, System};
use execution::{Arrivals, Rerun, further_arrivals};
use interregnum_core::recorded::Recording;
use interregnum_core::{CallId, LocalTime, ProcessId};
use serde::{Deserialize, Serialize};
use steps::{RecordedStep, TimedStep, recorded_steps};

/// The recordings of a cluster that ran on one computer.
#[derive(Clone, Copy, Debug)]
pub struct RecordedCluster<'r> {
    /// The recording of each process.
    pub processes: &'r [Recording],
    /// The faults that were injected. They appear in reports; their effects follow from the recordings.
    pub faults: &'r [InjectedFault],
    /// The calls of all clients, in order. If there are none, they follow from the calls that arrived.
    pub calls: &'r [ClientCall],
    /// The seed that chose the clients' requests and the targets of faults.
    pub seed: u64,
    /// The planted bugs with which the protocols behave like the recorded ones.
    pub bugs: &'static [&'static str],
}

/// A call, as its client made it. It may never have arrived.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientCall {
    /// The reading of the computer's monotonic clock.
    pub at: LocalTime,
    /// The identifier of the call.
    pub id: CallId,
    /// The called process.
    pub to: ProcessId,
    /// The encoded call.
    pub call: Vec<u8>,
}

/// A fault that was injected into real processes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct InjectedFault {
    /// The fault's number in the scenario file.
    pub fault: u32,
    /// The reading of the computer's monotonic clock when the fault began.
    pub began_at: LocalTime,
    /// The reading when it ended. `None` if it lasted until the end of the run.
    pub ended_at: Option<LocalTime>,
    /// The processes, nodes and links that the fault hit.
    pub targets: FaultTargets,
}

/// Executes all recorded processes again and judges them like those of a simulated run.
///
/// # Errors
/// Returns an error if the monitor cancelled it.
pub(crate) fn rerun<'r, S: System>(
    system: &'r S,
    setup: &'r Setup<'r, S>,
    encodings: &Encodings<S::Process>,
    recorded: RecordedCluster<'_>,
    recorder: Option<&'r mut dyn Recorder>,
    monitor: &'r dyn Monitor,
) -> Result<Outcome, Cancelled> {
    let run = match Run::new(system, setup, Survey::EMPTY, recorded.seed, recorder, monitor) {
        Ok(run) => run,
        Err(mistakes) => return Ok(undeployable_outcome(recorded.seed, &mistakes)),
    };
    // Liveness is not judged, and its missed times are removed from the results, because the computer may have been busy.
    let mut liveness = system.properties();
    liveness.retain(|property| property.kind == PropertyKind::Liveness);
    let liveness = Vec::from_iter(liveness.iter().map(|property| property.id));
    let mut lost_message_count = 0;
    let mut outcome = run.run_with(|run| {
        run.cluster.recorded_bugs = recorded.bugs;
        run.timeline.observers.report.excused.extend(&liveness);
        let observed = execute(run, encodings, recorded, &mut lost_message_count);
        run.timeline.observers.waived_failures.retain(|id, _| !liveness.contains(id));
        observed
    })?;
    *outcome.counts.entry(EventKind::Dropped.name().to_owned()).or_default() += lost_message_count;
    Ok(outcome)
}

/// Executes all steps, and then the final checks. Ends early if a property fails or a process behaves differently than
/// in its recording.
fn execute<S: System>(
    run: &mut Run<'_, S>,
    encodings: &Encodings<S::Process>,
    recorded: RecordedCluster<'_>,
    lost_message_count: &mut u64,
) -> Result<Observed, Cancelled> {
    // A full recording lacks later inputs, so nothing can be judged after that time.
    let (mut steps, judged_until) = recorded_steps(&run.view(), recorded);
    let start = steps.first().map_or(LocalTime(0), |step| step.at);
    if let Some(until) = judged_until {
        steps.retain(|step| step.at < until);
        let text = format!("{}, when a recording was full", until.since(start));
        run.plan.random_choices.push(("judged until".to_owned(), text));
    }
    let is_call = |step: &&TimedStep<'_>| matches!(step.step, RecordedStep::Call(..));
    let call_count = steps.iter().filter(is_call).count();
    run.clients.calls_made = vec![u32::try_from(call_count).unwrap_or(u32::MAX)];
    let further_arrivals = further_arrivals(recorded.processes);
    let mut rerun = Rerun::new(run, encodings, start, Arrivals::Known(further_arrivals));
    rerun.execute_steps(steps)?;
    *lost_message_count = rerun.lost_message_count();
    if run.timeline.observers.failure.is_none() {
        let now = run.timeline.time();
        run.timeline.observers.finish(&run.cluster, now);
    }
    let has_failed = run.timeline.observers.failure.is_some();
    Ok(if has_failed { Observed::Violated } else { Observed::Held })
}

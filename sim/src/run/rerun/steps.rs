//! Turns recordings into a list of steps, ordered by time.

use super::{ClientCall, InjectedFault, RecordedCluster};
use crate::cluster::event::Client;
use crate::run::view::RunView;
use interregnum_core::recorded::{RecordedInput, Recording, TimedInput};
use interregnum_core::{CallId, LocalTime};
use std::cmp::Reverse;
use std::iter;

pub(super) enum RecordedStep<'a> {
    /// A client makes a call, which has not arrived yet.
    Call(CallId, &'a [u8]),
    Input(&'a RecordedInput),
    /// The process ends.
    End,
    /// A fault begins, or ends if `begins` is false.
    Fault {
        injected: &'a InjectedFault,
        begins: bool,
    },
}

pub(super) struct TimedStep<'a> {
    pub(super) at: LocalTime,
    /// The index of the process. Faults have none, so for them it is zero.
    pub(super) process_index: usize,
    pub(super) step: RecordedStep<'a>,
}

/// Returns all steps, and the time until which every recording is complete if one of them reached its size limit.
pub(super) fn recorded_steps<'a>(
    run: &RunView<'_>,
    recorded: RecordedCluster<'a>,
) -> (Vec<TimedStep<'a>>, Option<LocalTime>) {
    let mut steps = match recorded.calls {
        [] => arrived_calls(run, recorded.processes),
        calls => made_calls(run, calls),
    };
    steps.extend(fault_steps(recorded.faults, run.plan.faults.len()));
    let mut complete_until: Option<LocalTime> = None;
    for Recording { process, entries } in recorded.processes {
        let Some(process_index) = run.cluster.process_index(*process) else { continue };
        let mut last_input_at = None;
        for TimedInput { at, input } in entries {
            let timed = |at, step| TimedStep { at, process_index, step };
            if matches!(input, RecordedInput::Start { .. })
                && let Some(last_input_at) = last_input_at
            {
                // If a fault killed the process, it ended when the fault began.
                let killed_at = recorded.faults.iter().find(|injected| {
                    (last_input_at..=*at).contains(&injected.began_at)
                        && injected.targets.processes.contains(process)
                });
                let ended_at = killed_at.map_or(last_input_at, |injected| injected.began_at);
                steps.push(timed(ended_at, RecordedStep::End));
            }
            steps.push(timed(*at, RecordedStep::Input(input)));
            match input {
                // A changed clock is recorded before the start of the process.
                RecordedInput::Clock(_) => {}
                RecordedInput::End => last_input_at = None,
                _ => last_input_at = Some(*at),
            }
            if *input == RecordedInput::Full {
                complete_until = Some(complete_until.map_or(*at, |until| until.min(*at)));
            }
        }
    }
    // The sort is stable, so the steps of one process stay in order.
    steps.sort_by_key(|step| step.at);
    (steps, complete_until)
}

/// Returns a step for each call that a client made.
fn made_calls<'a>(run: &RunView<'_>, calls: &'a [ClientCall]) -> Vec<TimedStep<'a>> {
    let to_step = |ClientCall { at, id, to, call }: &'a ClientCall| {
        let process_index = run.cluster.process_index(*to)?;
        Some(TimedStep { at: *at, process_index, step: RecordedStep::Call(*id, call) })
    };
    calls.iter().filter_map(to_step).collect()
}

/// Returns a step for each call that arrived, at the latest time at which the client can have made it: when the call
/// arrived, or when a later call of the same client was made, if that is earlier. So calls are handled from the last to
/// the first.
///
/// For example, a client's call 1 arrived at 5 ms and its call 2 at 3 ms. The client made call 1 before call 2, so both
/// get the time 3 ms.
fn arrived_calls<'a>(run: &RunView<'_>, recordings: &'a [Recording]) -> Vec<TimedStep<'a>> {
    let mut calls = Vec::new();
    for Recording { process, entries } in recordings {
        let Some(process_index) = run.cluster.process_index(*process) else { continue };
        for TimedInput { at: arrived_at, input } in entries {
            if let RecordedInput::Call { id, call } = input {
                calls.push((*id, *arrived_at, process_index, call));
            }
        }
    }
    // The upper half of a call's id is the client, and the lower half counts its calls.
    calls.sort_by_key(|(id, arrived_at, ..)| Reverse((*id, *arrived_at)));
    let mut next_call: Option<(CallId, LocalTime)> = None;
    let to_step =
        |(id, arrived_at, process_index, call): (CallId, LocalTime, usize, &'a Vec<u8>)| {
            let of_same_client =
                next_call.filter(|(next_id, _)| Client::of(*next_id) == Client::of(id));
            let made_at = of_same_client.map_or(arrived_at, |(_, next_at)| next_at.min(arrived_at));
            next_call = Some((id, made_at));
            TimedStep { at: made_at, process_index, step: RecordedStep::Call(id, call) }
        };
    calls.into_iter().map(to_step).collect()
}

/// Returns the steps for the beginnings and ends of faults. The scenario has `count` faults.
fn fault_steps(faults: &[InjectedFault], count: usize) -> Vec<TimedStep<'_>> {
    let known = faults.iter().filter(|injected| (injected.fault as usize) < count);
    let steps = known.flat_map(|injected| {
        let step = |at, begins| {
            let step = RecordedStep::Fault { injected, begins };
            TimedStep { at, process_index: 0, step }
        };
        iter::once(step(injected.began_at, true)).chain(injected.ended_at.map(|at| step(at, false)))
    });
    steps.collect()
}

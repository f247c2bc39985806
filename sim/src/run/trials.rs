//! The runs that the simulator makes although nobody has asked for them.
//!
//! | run | reason | cost |
//! | --- | --- | --- |
//! | [trial of wall clocks](reads_wall_clock) | A listed step of a wall clock gets a warning if no process reads that clock. | 3 s of virtual time, once for such a scenario |
//! | trial of events | A scenario that cannot end within its events is refused. | about 1 % of a run, once for each long scenario |
//! | [survey](crate::run::survey) | Random faults must outlast an election of real servers, and wait for events that occur. | about half of the time of the faults and a calm phase, once for each scenario and each role that is tried |
//! | [rehearsal of seed 0](isolated) | Values that a tokio program sets only once must not depend on the first seed of the process. | one run for each test of tokio programs, or two if it is refused |
//! | [rehearsal of the seed](isolated) | The first use of a `static` must not be part of a real run. The logs of `INTERREGNUM_LOG` come from such a run, too. | one run for each test of tokio programs, and one for its logs |
//! | [quiet run](super::reference) | The measures of a job need its normal step. | 400 steps for each scenario of a job, or 16 for each seed that draws its settings |
//! | [fresh cluster](super::fresh_cluster) | A system that recovers fully must be as good after its faults as without them. | usually two short runs, and at most 64, only after a long time without faults; a run of tokio programs or real programs may then be [made twice](compare_outside) |
//! | [run without disturbances](super::carried_load) | A load that was carried before a fault must be carried again. | one run, only if the load was not carried |
//! | [count of inputs](super::load_seeds) | Some seeds of a swarm make the nodes busy. | 20 s of virtual time for each such seed |
//! | [further attempt](super::lessons) | A machine has learnt too late what it needed, such as the place of a spin loop. | at most eight runs, only after a refusal |

use super::WALL_CLOCK_READ;
use super::lessons::Attempts;
use super::monitor::Cancelled;
use super::panics::{as_silent_as_here, with_silent_panics};
use super::reference::{Comparison, Damage, RunReference, undisturbed};
use crate::cluster::OperatingSystem;
use crate::cluster::clock::TrueTime;
use crate::outcome::Outcome;
use crate::record::trace::Recorder;
use crate::scenario::Scenario;
use crate::system::configured::ConfiguredSystem;
use crate::system::profile::Profile;
use interregnum_core::Span;
use std::cell::RefCell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::task::Poll;
use std::thread;

const CLOCK_TRIAL_TIME: Span = Span::secs(3);
const MAX_CLOCK_TRIAL_EVENTS: u64 = 100_000;
/// The seed is fixed, so a trial has the same result in each replay.
const CLOCK_TRIAL_SEED: u64 = 1;
/// That of a main thread.
const STACK_BYTES: usize = 8 << 20;

/// Runs another scenario of the same system with a seed, in the present thread. Returns `None` if the scenario is not valid.
pub(crate) type RunVariant<'r> =
    dyn Fn(&Scenario, u64, Option<&mut dyn Recorder>) -> Option<Outcome> + Sync + 'r;

/// A time, and the seed whose random numbers the run uses from then on.
pub(crate) type Fork = Option<(TrueTime, u64)>;

/// Runs the scenario itself with a seed, in the present thread.
pub(crate) type RunHere<'r> =
    dyn Fn(u64, Fork, Option<&mut dyn Recorder>) -> Result<Outcome, Cancelled> + Sync + 'r;

/// Returns false if no process reads its wall clock in a short run without faults.
pub(crate) fn reads_wall_clock(system: &dyn ConfiguredSystem, run: &RunVariant<'_>) -> bool {
    if !system.profile().tries_wall_clocks {
        return true;
    }
    let mut scenario = undisturbed(system.scenario(), CLOCK_TRIAL_TIME);
    scenario.max_events = MAX_CLOCK_TRIAL_EVENTS;
    match catch_unwind(AssertUnwindSafe(|| run(&scenario, CLOCK_TRIAL_SEED, None))) {
        Ok(Some(outcome)) => outcome.counts.contains_key(WALL_CLOCK_READ),
        // If a check or the workload panics here, the real run will report it.
        Ok(None) | Err(_) => true,
    }
}

/// Makes each attempt at a trial in a new thread, because real programs keep the state of a run in their thread.
pub(super) fn in_own_threads<T: Send>(run: &(dyn Fn() -> Option<T> + Sync)) -> Option<T> {
    let mut attempts = Attempts::default();
    loop {
        let attempt = || with_silent_panics(|| attempts.make(run));
        let builder = thread::Builder::new().stack_size(STACK_BYTES);
        // If the programs are refused, the real run reports it.
        let result = thread::scope(|scope| builder.spawn_scoped(scope, attempt).ok()?.join().ok())?;
        if let Some(outcome) = result {
            return outcome;
        }
    }
}

/// The state of a comparison with reference runs, for a run that cannot make other runs in its own place.
#[derive(Default)]
enum OutsideComparison {
    /// The run is a rehearsal or a survey, and needs no verdict.
    #[default]
    Skipped,
    Possible,
    Requested(Box<dyn Comparison>),
    Made(Damage),
}

thread_local! {
    static OUTSIDE_COMPARISON: RefCell<OutsideComparison> = const { RefCell::new(OutsideComparison::Skipped) };
}

/// Returns the result of [`Comparison::find_damage`] for the run in this thread. If it is pending, [`isolated`] makes the
/// comparison after this attempt. Another attempt follows if the cluster is damaged, or if this one has cancelled itself.
pub(super) fn compare_outside(comparison: Box<dyn Comparison>) -> Poll<Damage> {
    OUTSIDE_COMPARISON.with_borrow_mut(|state| match state {
        OutsideComparison::Skipped => Poll::Ready(Damage::None),
        OutsideComparison::Made(damage) => Poll::Ready(damage.clone()),
        OutsideComparison::Possible | OutsideComparison::Requested(_) => {
            *state = OutsideComparison::Requested(comparison);
            Poll::Pending
        }
    })
}

/// Makes a run in the place that the operating system chooses, after the rehearsals for which it asks.
pub(crate) fn isolated<Message>(
    system: &dyn OperatingSystem<Message>,
    profile: &Profile,
    seed: u64,
    fork: Fork,
    mut recorder: Option<&mut dyn Recorder>,
    run_here: &RunHere<'_>,
    run_fresh: &RunReference<'_>,
) -> Result<Outcome, Cancelled> {
    let rehearse = |seed, fork| {
        let unrecorded = || with_silent_panics(|| drop(run_here(seed, fork, None)));
        if profile.may_be_refused {
            // The run itself is refused again, and only that one saves the logs.
            drop(catch_unwind(AssertUnwindSafe(unrecorded)));
        } else {
            unrecorded();
        }
    };
    system.set_shared_values(seed, &|| rehearse(0, None));
    let mut attempts = Attempts::default();
    let mut result = None;
    let mut comparison = OutsideComparison::Possible;
    loop {
        let run = || {
            let recorder = recorder.as_mut().map(|it| &mut **it as &mut dyn Recorder);
            OUTSIDE_COMPARISON.set(std::mem::take(&mut comparison));
            result = attempts.make(|| run_here(seed, fork, recorder));
            comparison = OUTSIDE_COMPARISON.take();
        };
        system.isolate(seed, &|| rehearse(seed, fork), &mut as_silent_as_here(run));
        if let OutsideComparison::Requested(requested) = &comparison {
            let damage = requested.find_damage(run_fresh);
            let attempt = result.take();
            if damage == Damage::None
                && let Some(Ok(outcome)) = attempt
            {
                return Ok(outcome);
            }
            comparison = OutsideComparison::Made(damage);
        } else if let Some(result) = result {
            return result;
        }
    }
}

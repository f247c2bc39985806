//! Campaigns: runs of one scenario with many seeds, in parallel. Outcomes are reported in the order of the seeds.
//!
//! Threads are created only here and around searches, so a run never depends on other runs. The caller provides the
//! thread pool and decides when to stop. This module reads no clock.

#[doc(hidden)]
pub mod audit;
#[doc(hidden)]
pub mod cause;
#[doc(hidden)]
pub mod compare;
mod conformance;
mod determinism;
mod excerpts;
#[doc(hidden)]
pub mod file_names;
#[doc(hidden)]
pub mod further_seeds;
#[doc(hidden)]
pub mod fuzz;
#[doc(hidden)]
pub mod investigation;
#[doc(hidden)]
pub mod odds;
#[doc(hidden)]
pub mod proof;
#[doc(hidden)]
pub mod recording;
#[doc(hidden)]
pub mod reduction;
#[doc(hidden)]
pub mod signature;

pub use conformance::conformance;

use determinism::{unrepeatable_outcome, without_order};

use crate::outcome::{Outcome, as_hex};
use crate::registry::PreparedScenario;
use crate::run::monitor::Monitor;
use crate::run::panics::describe_panic;
use rayon::ThreadPool;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;

/// A range of seeds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Seeds {
    /// The first seed.
    #[serde(with = "as_hex")]
    #[schemars(with = "String")]
    pub first: u64,
    /// The number of seeds.
    pub count: u64,
}

impl Seeds {
    /// Returns a range with a single seed.
    #[must_use]
    pub const fn one(seed: u64) -> Self {
        Self { first: seed, count: 1 }
    }
}

impl fmt::Display for Seeds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.count {
            1 => write!(f, "seed {:#x}", self.first),
            _ => {
                let end = u128::from(self.first) + u128::from(self.count);
                write!(f, "{} seeds {:#x}..{end:#x}", self.count, self.first)
            }
        }
    }
}

/// Parses a seed: a decimal number, `0x` and up to 16 hex digits, or a commit hash of 40 hex digits, of which the first
/// 16 count.
///
/// # Errors
/// Returns a description of these forms.
pub fn parse_seed(text: &str) -> Result<u64, &'static str> {
    const EXPECTED: &str =
        "a seed is a decimal number, 0x and up to 16 hex digits, or a commit hash of 40 hex digits";
    let parse_hex = |digits: &str| {
        let is_valid = !digits.is_empty() && digits.bytes().all(|b| b.is_ascii_hexdigit());
        match u64::from_str_radix(digits, 16) {
            Ok(number) if is_valid => Ok(number),
            _ => Err(EXPECTED),
        }
    };
    if text.len() == 40 && text.bytes().all(|b| b.is_ascii_hexdigit()) {
        return parse_hex(&text[..16]);
    }
    if let Some(digits) = text.strip_prefix("0x").or_else(|| text.strip_prefix("0X")) {
        return if digits.len() <= 16 { parse_hex(digits) } else { Err(EXPECTED) };
    }
    if text.is_empty() || !text.bytes().all(|b| b.is_ascii_digit()) {
        return Err(EXPECTED);
    }
    text.parse().map_err(|_| "a seed is less than 2^64")
}

/// A scenario, the seeds to run it with, and the runs to repeat.
#[derive(Clone, Copy)]
pub struct Campaign<'a> {
    /// The scenario.
    pub prepared: &'a dyn PreparedScenario,
    /// The seeds.
    pub seeds: Seeds,
    /// The runs to repeat, to check that a seed always gives the same run.
    pub verify: RepeatedRuns,
}

/// The runs that are made twice and compared. Failed runs always are, because a report explains a failure by running
/// its seed again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RepeatedRuns {
    /// Only failed runs.
    Failed,
    /// Failed runs, and one in `VERIFIED_ONE_IN` of the others, including the first. The number counts the runs that
    /// were made before this campaign. The only run of a campaign is left out if it is long.
    Share(u64),
    /// Every run.
    All,
}

/// One run in this many is made twice, with [`RepeatedRuns::Share`] and in a [`fuzz::FuzzCampaign`].
pub(crate) const VERIFIED_ONE_IN: u64 = 16;

/// A longer run is not repeated as a sample if it is the only one, because that would double the whole wait.
const MAX_EVENTS_OF_SAMPLE: u64 = 200_000;

impl RepeatedRuns {
    /// Returns true if the run with this number is made twice even if it holds.
    const fn is_repeated(self, number: u64) -> bool {
        match self {
            Self::Failed => false,
            Self::Share(earlier_runs) => {
                earlier_runs.wrapping_add(number).is_multiple_of(VERIFIED_ONE_IN)
            }
            Self::All => true,
        }
    }
}

/// The result of a campaign.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CampaignEnd {
    /// The number of reported outcomes.
    pub runs: u64,
    /// True if the campaign stopped before the last seed.
    pub interrupted: bool,
}

/// A failure of the simulator itself. The run says nothing about the system.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SimulatorFailure {
    /// The seed of the run.
    pub seed: u64,
    /// A description of the failure.
    pub what: String,
}

impl fmt::Display for SimulatorFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "seed {:#x}: {}", self.seed, self.what)
    }
}

impl std::error::Error for SimulatorFailure {}

/// The outcome of a run; `None` if it was cancelled.
pub type RunResult = Result<Option<Outcome>, SimulatorFailure>;

impl Campaign<'_> {
    /// Makes the runs in `pool` and calls `on_result` with every outcome in the order of the seeds. `on_result` can end
    /// the campaign. Call this from a thread outside the pool. The number of outcomes in memory is limited to a small
    /// multiple of the pool's threads.
    ///
    /// After a cancellation, `on_result` is still called for runs that had ended.
    ///
    /// # Errors
    /// Fails if the simulator panicked in a run.
    ///
    /// # Panics
    /// Panics if `on_result` does.
    pub fn run(
        &self,
        pool: &ThreadPool,
        monitor: &dyn Monitor,
        mut on_result: impl FnMut(Outcome) -> ControlFlow<()>,
    ) -> Result<CampaignEnd, SimulatorFailure> {
        let mut run_count = 0;
        let make_run = |number| self.run_one(number, monitor);
        run_in_order(pool, monitor, self.seeds.count, make_run, |outcome| {
            let Some(outcome) = outcome else { return ControlFlow::Continue(()) };
            run_count += 1;
            on_result(outcome)
        })?;
        Ok(CampaignEnd { runs: run_count, interrupted: run_count < self.seeds.count })
    }

    /// Like [`Campaign::run`], but makes the runs in the current thread. This is faster than a pool with one thread:
    /// handing a run to another thread and back takes a fifth as long as a short run.
    ///
    /// # Errors
    /// Fails if the simulator panicked in a run.
    pub fn run_in_current_thread(
        &self,
        monitor: &dyn Monitor,
        mut on_result: impl FnMut(Outcome) -> ControlFlow<()>,
    ) -> Result<CampaignEnd, SimulatorFailure> {
        let mut run_count = 0;
        while run_count < self.seeds.count && !monitor.is_cancelled() {
            let Some(outcome) = self.run_one(run_count, monitor)? else { break };
            run_count += 1;
            if on_result(outcome).is_break() {
                break;
            }
        }
        Ok(CampaignEnd { runs: run_count, interrupted: run_count < self.seeds.count })
    }

    /// Makes one run in the current thread. Runs are numbered from 0.
    ///
    /// # Errors
    /// Fails if the simulator panicked.
    pub fn run_one(&self, number: u64, monitor: &dyn Monitor) -> RunResult {
        let seed = self.seeds.first.wrapping_add(number);
        let is_sample = self.verify != RepeatedRuns::All && self.seeds.count == 1;
        let is_repeated = |outcome: &Outcome| {
            self.verify.is_repeated(number) && !(is_sample && outcome.events > MAX_EVENTS_OF_SAMPLE)
        };
        let outcome = run_and_repeat(self.prepared, seed, &is_repeated, monitor)?;
        if let Some(outcome) = &outcome {
            monitor.finished(outcome);
        }
        Ok(outcome)
    }
}

/// Calls `job` in `pool` for each number below `job_count`, and `on_result` with the results in the order of their
/// numbers. The result is `None` if the job was cancelled. Call this from a thread outside the pool.
///
/// Jobs end in any order. A result that comes before its turn waits in `early_results`. If job 0 is slow, the others
/// must not fill the memory meanwhile. So a job starts only if fewer than `max_unreported` started jobs wait to be
/// reported.
///
/// # Errors
/// Returns the first error in the order of the numbers.
fn run_in_order<T: Send, E: Send>(
    pool: &ThreadPool,
    monitor: &dyn Monitor,
    job_count: u64,
    job: impl Fn(u64) -> Result<Option<T>, E> + Sync,
    mut on_result: impl FnMut(Option<T>) -> ControlFlow<()>,
) -> Result<(), E> {
    // With four jobs for each thread, the others rarely run out of work while one is slow.
    let max_unreported = 4 * pool.current_num_threads() as u64;
    let is_over = AtomicBool::new(false);
    let must_stop = || is_over.load(Ordering::Relaxed) || monitor.is_cancelled();
    let (sender, receiver) = mpsc::channel();
    pool.in_place_scope(|scope| {
        let mut early_results = BTreeMap::new();
        let mut started_count = 0;
        let mut reported_count = 0;
        let result = loop {
            while started_count < job_count
                && started_count - reported_count < max_unreported
                && !must_stop()
            {
                let sender = sender.clone();
                let must_stop = &must_stop;
                let job = &job;
                let number = started_count;
                scope.spawn(move |_| {
                    let result = if must_stop() { Ok(None) } else { job(number) };
                    // The receiver is only gone if the result is no longer needed.
                    let _ = sender.send((number, result));
                });
                started_count += 1;
            }
            if reported_count == started_count {
                break Ok(());
            }
            let Some(result) = early_results.remove(&reported_count) else {
                let (number, result) = receiver.recv().expect("this scope holds a sender");
                early_results.insert(number, result);
                continue;
            };
            reported_count += 1;
            match result.map(&mut on_result) {
                Ok(ControlFlow::Continue(())) => {}
                Ok(ControlFlow::Break(())) => break Ok(()),
                Err(error) => break Err(error),
            }
        };
        is_over.store(true, Ordering::Relaxed);
        result
    })
}

/// Runs one seed, and repeats the run if it failed or if `twice` is set. If the two runs differ, the outcome violates
/// [`REPEATABLE`](crate::check::common::REPEATABLE). Returns `None` if `monitor` cancelled the first run. If it cancels
/// only the repetition, the first outcome is returned, so that no failure is lost.
///
/// # Errors
/// Fails if the simulator panicked.
pub fn run_checked(
    prepared: &dyn PreparedScenario,
    seed: u64,
    twice: bool,
    monitor: &dyn Monitor,
) -> RunResult {
    run_and_repeat(prepared, seed, &|_| twice, monitor)
}

fn run_and_repeat(
    prepared: &dyn PreparedScenario,
    seed: u64,
    is_repeated: &dyn Fn(&Outcome) -> bool,
    monitor: &dyn Monitor,
) -> RunResult {
    let Some(outcome) = run_once(prepared, seed, monitor)? else { return Ok(None) };
    if !is_repeated(&outcome) && !outcome.is_failed() {
        return Ok(Some(outcome));
    }
    let Some(repeated) = run_once(prepared, seed, monitor)? else { return Ok(Some(outcome)) };
    Ok(Some(match outcome == repeated || without_order(&outcome) == without_order(&repeated) {
        true => outcome,
        false => unrepeatable_outcome(prepared, outcome, &repeated, monitor),
    }))
}

/// Runs one seed. Returns `None` if `monitor` cancelled the run.
///
/// # Errors
/// Fails if the simulator panicked. The error names the seed.
pub fn run_once(prepared: &dyn PreparedScenario, seed: u64, monitor: &dyn Monitor) -> RunResult {
    let result = catch_unwind(AssertUnwindSafe(|| prepared.run_until(seed, monitor)));
    result.map(Result::ok).map_err(|panic| SimulatorFailure { seed, what: describe_panic(&*panic) })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outcome::Observed;
    use crate::record::trace::Recorder;
    use crate::registry::fake::{FakeScenario, empty_outcome};
    use crate::run::monitor::{Cancelled, NoMonitor};
    use std::sync::atomic::AtomicU64;

    #[derive(Default)]
    struct CountingMonitor {
        finished: AtomicU64,
        cancelled_after: Option<u64>,
    }

    impl Monitor for CountingMonitor {
        fn is_cancelled(&self) -> bool {
            self.cancelled_after.is_some_and(|n| self.finished.load(Ordering::Relaxed) >= n)
        }

        fn finished(&self, _: &Outcome) {
            self.finished.fetch_add(1, Ordering::Relaxed);
        }
    }

    fn pool(threads: usize) -> ThreadPool {
        rayon::ThreadPoolBuilder::new().num_threads(threads).build().unwrap()
    }

    fn campaign(fake: &FakeScenario, count: u64) -> Campaign<'_> {
        Campaign {
            prepared: fake,
            seeds: Seeds { first: u64::MAX - 1, count },
            verify: RepeatedRuns::Failed,
        }
    }

    #[test]
    fn results_come_in_the_order_of_the_seeds_at_any_number_of_threads() {
        let fake = FakeScenario(|seed| {
            // The first seeds take longest, so later ones overtake them.
            let work = 200_u64.saturating_sub(seed.wrapping_add(2)) * 2_000;
            std::hint::black_box((0..work).fold(0_u64, |a, b| a.wrapping_mul(31) ^ b));
            empty_outcome(seed)
        });
        let expected: Vec<u64> = (0..200).map(|n| (u64::MAX - 1).wrapping_add(n)).collect();
        for threads in [1, 3] {
            let mut seen = Vec::new();
            let ended = campaign(&fake, 200).run(&pool(threads), &NoMonitor, |outcome| {
                seen.push(outcome.seed);
                ControlFlow::Continue(())
            });
            assert_eq!(ended, Ok(CampaignEnd { runs: 200, interrupted: false }));
            assert_eq!(seen, expected);
        }
    }

    #[test]
    fn a_cancelled_campaign_reports_the_runs_that_ended() {
        let fake = FakeScenario(empty_outcome);
        let monitor = CountingMonitor { cancelled_after: Some(5), ..CountingMonitor::default() };
        let mut seen = 0;
        let ended = campaign(&fake, u64::MAX).run(&pool(2), &monitor, |_| {
            seen += 1;
            ControlFlow::Continue(())
        });
        let ended = ended.unwrap();
        assert!(ended.interrupted && ended.runs == seen && (5..=8).contains(&seen), "{ended:?}");
        let few = campaign(&fake, 100).run(&pool(2), &NoMonitor, |_| ControlFlow::Break(()));
        assert_eq!(few, Ok(CampaignEnd { runs: 1, interrupted: true }));
        let none = campaign(&fake, 0).run(&pool(1), &NoMonitor, |_| unreachable!());
        assert_eq!(none, Ok(CampaignEnd { runs: 0, interrupted: false }));
    }

    #[test]
    fn the_current_thread_runs_the_seeds_in_order_until_it_is_stopped() {
        let fake = FakeScenario(empty_outcome);
        let run = |count, cancelled_after, stop_at| {
            let monitor = CountingMonitor { cancelled_after, ..CountingMonitor::default() };
            let mut seeds = Vec::new();
            let ended = campaign(&fake, count).run_in_current_thread(&monitor, |outcome| {
                seeds.push(outcome.seed);
                if outcome.seed == stop_at {
                    ControlFlow::Break(())
                } else {
                    ControlFlow::Continue(())
                }
            });
            let CampaignEnd { runs, interrupted } = ended.unwrap();
            assert_eq!(runs, seeds.len() as u64);
            (seeds, interrupted)
        };
        let first_three = vec![u64::MAX - 1, u64::MAX, 0];
        assert_eq!(run(3, None, 9), (first_three.clone(), false));
        assert_eq!(run(9, Some(3), 9), (first_three.clone(), true));
        assert_eq!(run(9, None, 0), (first_three, true));
    }

    #[test]
    fn a_long_single_run_is_repeated_only_on_request() {
        static RUN_COUNT: AtomicU64 = AtomicU64::new(0);
        let fake = FakeScenario(|events| {
            RUN_COUNT.fetch_add(1, Ordering::Relaxed);
            Outcome { events, ..empty_outcome(events) }
        });
        let run_count = |events, verify| {
            let campaign = Campaign { prepared: &fake, seeds: Seeds::one(events), verify };
            campaign.run_one(0, &NoMonitor).unwrap();
            RUN_COUNT.swap(0, Ordering::Relaxed)
        };
        assert_eq!(run_count(1_000, RepeatedRuns::Share(0)), 2);
        assert_eq!(run_count(1_000_000, RepeatedRuns::Share(0)), 1);
        assert_eq!(run_count(1_000_000, RepeatedRuns::All), 2);
    }

    /// Returns the numbers of the runs that violated `repeatable`.
    fn unrepeatable_runs(fake: &FakeScenario, verify: RepeatedRuns) -> Vec<u64> {
        let campaign = Campaign { verify, ..campaign(fake, 40) };
        let mut number = 0;
        let mut run_numbers = Vec::new();
        let ended = campaign.run(&pool(2), &NoMonitor, |outcome| {
            if let Some(violation) = outcome.violation {
                assert_eq!(violation.invariant, "repeatable");
                run_numbers.push(number);
            }
            number += 1;
            ControlFlow::Continue(())
        });
        assert_eq!(ended, Ok(CampaignEnd { runs: 40, interrupted: false }));
        run_numbers
    }

    #[test]
    fn failed_runs_and_a_share_of_the_others_are_made_twice() {
        let varying = FakeScenario(varying_outcome);
        assert_eq!(unrepeatable_runs(&varying, RepeatedRuns::Failed), [0_u64; 0]);
        assert_eq!(unrepeatable_runs(&varying, RepeatedRuns::Share(0)), [0, 16, 32]);
        assert_eq!(unrepeatable_runs(&varying, RepeatedRuns::Share(15)), [1, 17, 33]);
        assert_eq!(unrepeatable_runs(&varying, RepeatedRuns::All).len(), 40);
        let fails = FakeScenario(|seed| match seed {
            5 => Outcome { observed: Observed::Stalled, ..varying_outcome(seed) },
            _ => varying_outcome(seed),
        });
        assert_eq!(unrepeatable_runs(&fails, RepeatedRuns::Failed), [7], "seeds begin two below 0");
    }

    #[test]
    fn a_failure_outlasts_the_cancellation_of_its_repetition() {
        /// Fails in its first run. The second one is cancelled.
        struct Interrupted(AtomicBool);
        impl PreparedScenario for Interrupted {
            fn run(&self, seed: u64) -> Outcome {
                Outcome { observed: Observed::Stalled, ..empty_outcome(seed) }
            }

            fn trace(&self, seed: u64, _: &mut dyn Recorder) -> Outcome {
                self.run(seed)
            }

            fn run_until(&self, seed: u64, _: &dyn Monitor) -> Result<Outcome, Cancelled> {
                if self.0.swap(true, Ordering::Relaxed) {
                    return Err(Cancelled { at: crate::cluster::clock::TrueTime::ZERO, events: 0 });
                }
                Ok(self.run(seed))
            }
        }
        let outcome =
            run_checked(&Interrupted(AtomicBool::new(false)), 1, false, &NoMonitor).unwrap();
        assert_eq!(outcome.unwrap().observed, Observed::Stalled);
    }

    fn varying_outcome(seed: u64) -> Outcome {
        static CALLS: AtomicU64 = AtomicU64::new(0);
        Outcome { events: CALLS.fetch_add(1, Ordering::Relaxed), ..empty_outcome(seed) }
    }

    #[test]
    fn a_panic_of_the_simulator_breaks_the_campaign() {
        let panics =
            FakeScenario(|seed| if seed == 0 { panic!("oh no") } else { empty_outcome(seed) });
        let mut seen = 0;
        let result = campaign(&panics, 9).run(&pool(2), &NoMonitor, |_| {
            seen += 1;
            ControlFlow::Continue(())
        });
        let expected =
            SimulatorFailure { seed: 0, what: "the simulator panicked: oh no".to_owned() };
        assert_eq!((result, seen), (Err(expected), 2));
    }
}

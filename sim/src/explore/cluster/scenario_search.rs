//! The result of searching a scenario, as plain data.

use super::{ClusterModel, SearchFailure, change, replay};
use crate::check::Evidence;
use crate::check::common::PANIC;
use crate::cluster::HostBug;
use crate::explore::{
    ExclusionCount, ExerciseCount, Search, SearchEnd, SearchLimits, SearchWatcher,
};
use crate::outcome::Outcome;
use crate::outcome::verdict::Verdict;
use crate::record::trace::Recorder;
use crate::scenario::search::{ExploreSettings, SearchBounds, SearchStep};
use crate::scenario::{ExpectedResult, Members, Mistake, Scenario, join_mistakes};
use crate::system::{DisksAsProcesses, ExplorableSystem, Setup};
use interregnum_core::{Fingerprint, SharesDisks};
use rayon::ThreadPool;
use std::collections::BTreeSet;

/// The options of a search.
#[derive(Clone, Copy)]
pub struct SearchOptions<'a> {
    /// The bounds and reductions.
    pub explore: &'a ExploreSettings,
    /// Searches by depth instead of by layers.
    pub deep: bool,
    /// Collects all decisions of the machines. A search by depth ignores this.
    pub decisions: bool,
    /// The largest number of bytes for states, and for the whole process if the watcher knows its memory.
    pub memory_bytes: u64,
    /// The threads for a search by layers.
    pub pool: &'a ThreadPool,
    /// The watcher, which receives the progress and can stop the search.
    pub watch: &'a dyn SearchWatcher,
}

/// The functions for searching a system. They are stored as pointers, because not every system can be searched.
pub struct SearchFunctions<S: crate::system::System + ?Sized> {
    pub(crate) explore: fn(&S, Setup<'_, S>, SearchOptions<'_>) -> Result<SearchReport, String>,
    pub(crate) replay: ReplayFunction<S>,
    pub(crate) check: CheckFunction<S>,
}

type ReplayFunction<S> =
    fn(&S, &Setup<'_, S>, &[SearchStep], u64, Option<&mut dyn Recorder>) -> Outcome;

type CheckFunction<S> = fn(&S, Setup<'_, S>, &ExploreSettings) -> Vec<Mistake>;

/// Returns the mistakes in a scenario's field `explore`.
fn find_mistakes<S: ExplorableSystem>(
    system: &S,
    setup: Setup<'_, S>,
    explore: &ExploreSettings,
) -> Vec<Mistake> {
    let planted_bug = setup.mutant;
    let model = ClusterModel::new(system, setup, explore.bounds, explore.reductions);
    let mut mistakes = model.err().unwrap_or_default();
    if planted_bug.is_some_and(|bug| HostBug::of(bug.id).is_some()) {
        let message = "this planted bug is in the host, and a search cannot plant such bugs";
        mistakes.push(Mistake::new("mutant", message));
    }
    if explore.depth == Some(0) {
        mistakes.push(Mistake::new("explore.depth", "found `0`, expected at least 1"));
    }
    mistakes
}

impl<S: ExplorableSystem> SearchFunctions<S> {
    /// Returns the functions for a system that can be searched directly.
    #[must_use]
    pub const fn new() -> Self {
        Self {
            explore: search_scenario::<S>,
            replay: replay::replay::<S>,
            check: find_mistakes::<S>,
        }
    }

    /// Searches a scenario.
    ///
    /// # Errors
    /// Returns the reason if the scenario cannot be searched.
    pub fn explore(
        &self,
        system: &S,
        setup: Setup<'_, S>,
        options: SearchOptions<'_>,
    ) -> Result<SearchReport, String> {
        (self.explore)(system, setup, options)
    }
}

impl<S: ExplorableSystem<Process: SharesDisks> + Clone> SearchFunctions<S> {
    /// Returns the functions for a system with shared disks. In a search, each disk is a process.
    #[must_use]
    pub(crate) fn with_disks_as_processes() -> Self {
        Self {
            explore: |system, setup, options| {
                search_scenario(&DisksAsProcesses(system.clone()), setup.for_system(), options)
            },
            replay: |system, setup, choices, seed, recorder| {
                let system = DisksAsProcesses(system.clone());
                replay::replay(&system, &setup.for_system(), choices, seed, recorder)
            },
            check: |system, setup, explore| {
                find_mistakes(&DisksAsProcesses(system.clone()), setup.for_system(), explore)
            },
        }
    }
}

impl<S: ExplorableSystem> Default for SearchFunctions<S> {
    fn default() -> Self {
        Self::new()
    }
}

impl<S: crate::system::System> Clone for SearchFunctions<S> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<S: crate::system::System> Copy for SearchFunctions<S> {}

/// The result of searching a scenario.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SearchReport {
    /// The reason why the search ended early, as text. `None` if it visited all states or found a failure.
    pub ended: Option<String>,
    /// True if the search visited all states within the bounds and found no failure.
    pub complete: bool,
    /// The number of visited states.
    pub states: u64,
    /// The number of visited states that differ in more than the remaining budgets.
    pub distinct: u64,
    /// The number of choices tried.
    pub transitions: u64,
    /// The largest number of choices in a row.
    pub depth: u32,
    /// The number of states whose choices were not tried because of the limit on depth.
    pub cut_by_depth: u64,
    /// The exclusions by each bound.
    pub cuts: Vec<ExclusionCount>,
    /// The number of times that each invariant could have been false, in all steps together. With a change of members,
    /// `member_changes` counts the steps that completed it.
    pub exercised: Vec<ExerciseCount>,
    /// The bounds of the search. `clients` and `calls` are lower than in the scenario if the system has fewer.
    pub bounds: SearchBounds,
    /// The largest number of bytes used for states. It is an estimate that leaves out most of the memory to which
    /// machines and checks point. The command replaces it by the growth of its process, where that is known.
    pub peak_bytes: u64,
    /// The decisions of the machines in all states, if they were requested.
    pub decided: BTreeSet<Fingerprint>,
    /// The failure, if one was found.
    pub violated: Option<ViolatedProperty>,
    /// The choices that lead to the failure. A search by layers finds the shortest list.
    pub trace: Vec<SearchStep>,
}

/// A violated property.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ViolatedProperty {
    /// The id of the property, or `panic`.
    pub invariant: String,
    /// A description of the failure.
    pub what: String,
    /// The events that contradict each other.
    pub evidence: Vec<Evidence>,
}

/// Describes a failure that the scenario does not expect.
fn describe_unexpected(violated: &ViolatedProperty, scenario: &Scenario) -> String {
    let expected =
        scenario.expect.invariant.as_ref().map(|invariant| format!("expected {invariant}; "));
    format!("{}{}: {}", expected.unwrap_or_default(), violated.invariant, violated.what)
}

/// Returns the failure that ended a search, or the reason why it ended early. Returns neither if it visited all states.
///
/// # Errors
/// Returns the reason if the scenario cannot be searched.
fn describe_end(
    end: SearchEnd<SearchFailure>,
    cut_by_depth: u64,
    options: &SearchOptions<'_>,
) -> Result<(Option<ViolatedProperty>, Option<String>), String> {
    Ok(match end {
        SearchEnd::Exhausted if cut_by_depth > 0 => {
            (None, Some("it reached the limit on depth".to_owned()))
        }
        SearchEnd::Exhausted => (None, None),
        SearchEnd::Wrong(SearchFailure::Violated(failure)) => {
            let invariant = failure.property.id.to_owned();
            let violated =
                ViolatedProperty { invariant, what: failure.what, evidence: failure.evidence };
            (Some(violated), None)
        }
        SearchEnd::Wrong(SearchFailure::Panicked(what)) => {
            let invariant = PANIC.id.to_owned();
            (Some(ViolatedProperty { invariant, what, evidence: Vec::new() }), None)
        }
        SearchEnd::Wrong(SearchFailure::Unknown(property)) => {
            (None, Some(format!("{property} could not be decided within its budget")))
        }
        SearchEnd::Wrong(SearchFailure::Unfit(why)) => return Err(why),
        SearchEnd::OutOfMemory => {
            let limit_mib = options.memory_bytes >> 20;
            let remedies = if options.deep {
                " or lower the bounds"
            } else {
                ", lower the bounds, or try `--deep`"
            };
            let advice = format!("raise `--memory`{remedies}");
            (None, Some(format!("it reached its limit of {limit_mib} MiB of memory: {advice}")))
        }
        SearchEnd::Cancelled => (None, Some("it was interrupted".to_owned())),
    })
}

/// Searches the model of a scenario and describes the result.
fn search_scenario<S: ExplorableSystem>(
    system: &S,
    setup: Setup<'_, S>,
    options: SearchOptions<'_>,
) -> Result<SearchReport, String> {
    let ExploreSettings { bounds, depth, reductions, .. } = *options.explore;
    let model = ClusterModel::new(system, setup, bounds, reductions);
    let model = model.map_err(|mistakes| join_mistakes(&mistakes))?;
    let limits =
        SearchLimits { depth: depth.unwrap_or(u32::MAX), memory_bytes: options.memory_bytes };
    let search = Search { model: &model, limits, watch: options.watch };
    let mut decided = BTreeSet::new();
    let result = match (options.deep, options.decisions) {
        (true, _) => search.depth_first(),
        (false, false) => search.breadth_first(options.pool),
        (false, true) => search.breadth_first_with(options.pool, |state| {
            decided.insert(model.decisions_fingerprint(state));
        }),
    };
    let complete = result.is_complete();
    let (violated, ended) = describe_end(result.end, result.cut_by_depth, &options)?;
    Ok(SearchReport {
        ended,
        complete,
        states: result.states,
        distinct: result.distinct,
        transitions: result.transitions,
        // The step that failed has led to no state, so the search has not counted it.
        depth: result.depth.max(u32::try_from(result.trace.len()).unwrap_or(u32::MAX)),
        cut_by_depth: result.cut_by_depth,
        cuts: result.cuts.into_iter().filter(|cut| cut.times > 0).collect(),
        exercised: result.exercised,
        bounds: model.searched_bounds(),
        peak_bytes: result.peak_bytes,
        decided,
        violated,
        trace: result.trace,
    })
}

impl SearchReport {
    /// Compares the result with the scenario's expectation and returns the verdict with a reason. `expected_states` is
    /// the number of states that the search must visit. If the scenario stores a schedule, it must be as long as the one
    /// found.
    #[must_use]
    pub fn judge(
        &self,
        scenario: &Scenario,
        expected_states: Option<u64>,
    ) -> (Verdict, Option<String>) {
        let expects_failure = scenario.expect.observed == ExpectedResult::Violated;
        if let Some(violated) = &self.violated {
            let expected = scenario.expect.invariant.as_ref();
            let is_expected = expects_failure
                && expected.is_none_or(|invariant| *invariant == violated.invariant);
            let found_length = self.trace.len();
            let stored_length = scenario.choices.as_ref().map(Vec::len);
            if let Some(stored_length) =
                stored_length.filter(|stored| is_expected && *stored != found_length)
            {
                let why =
                    format!("found after {found_length} choices; the schedule has {stored_length}");
                return (Verdict::Failed, Some(why));
            }
            return match is_expected {
                true => (Verdict::Passed, None),
                false => (Verdict::Failed, Some(describe_unexpected(violated, scenario))),
            };
        }
        if let Some(ended) = &self.ended {
            return (Verdict::Inconclusive, Some(ended.clone()));
        }
        if expects_failure {
            let why = "no property failed within these bounds, but the scenario expects a failure";
            return (Verdict::Failed, Some(why.to_owned()));
        }
        if let Some(expected_states) = expected_states.filter(|expected| *expected != self.states) {
            let why = format!("found {} states, expected {expected_states}", self.states);
            return (Verdict::Failed, Some(why));
        }
        self.judge_coverage(scenario)
    }

    /// Judges a search without failures: it must have exercised the invariants often enough, and changed the members.
    fn judge_coverage(&self, scenario: &Scenario) -> (Verdict, Option<String>) {
        let (changes, invariants): (Vec<&ExerciseCount>, Vec<_>) =
            self.exercised.iter().partition(|count| count.property == Members::COUNT);
        if invariants.iter().all(|exercised| exercised.times == 0) {
            let why = "no invariant was exercised: none could have been false within these bounds";
            return (Verdict::Inconclusive, Some(why.to_owned()));
        }
        if scenario.mutant.is_some() {
            let why = "the planted bug broke no property within these bounds, and a search does not count whether it acted";
            return (Verdict::Inconclusive, Some(why.to_owned()));
        }
        let is_incomplete = changes.iter().any(|count| count.times == 0);
        let incomplete =
            is_incomplete.then_some("no step within these bounds completed the change");
        let unsearched = change::wanted_members(scenario).err().or(incomplete);
        let mut reason = unsearched.map(|why| format!("workload.members: {why}"));
        let mut verdict = if reason.is_some() { Verdict::Inconclusive } else { Verdict::Passed };
        let at_least = scenario.explore.as_ref().map(|explore| &explore.at_least);
        for (name, min_times) in at_least.into_iter().flatten() {
            let counted = self.exercised.iter().find(|exercised| exercised.property == name);
            let (judged, why) = match counted.map(|exercised| exercised.times) {
                Some(times) if times >= *min_times => continue,
                Some(times) => (
                    Verdict::Failed,
                    format!("expected at least {min_times} of `{name}`, counted {times}"),
                ),
                // The count is unknown, which is not the same as zero.
                None => (Verdict::Inconclusive, format!("`{name}` is not counted in a search")),
            };
            if judged > verdict {
                verdict = judged;
                reason = Some(why);
            }
        }
        (verdict, reason)
    }

    /// Returns a scenario whose run repeats the failure step by step.
    #[must_use]
    pub fn counterexample(
        &self,
        scenario: &Scenario,
        explore: &ExploreSettings,
    ) -> Option<Scenario> {
        let violated = self.violated.as_ref()?;
        let mut history = scenario.clone();
        let mut explore = explore.clone();
        explore.states = None;
        explore.unreduced = None;
        explore.at_least.clear();
        history.schema = None;
        history.choices = Some(self.trace.clone());
        history.explore = Some(explore);
        history.title = format!(
            "{}: {} after {} choices",
            scenario.title,
            violated.invariant,
            self.trace.len()
        );
        history.why = format!("Found by exhaustive search. {}", scenario.why).trim_end().to_owned();
        history.expect = crate::scenario::Expectation {
            observed: ExpectedResult::Violated,
            invariant: Some(violated.invariant.clone()),
            ..Default::default()
        };
        Some(history)
    }
}

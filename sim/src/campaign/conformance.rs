//! Checks that every system must pass. One call tests a whole registry.
//!
//! Rules that only the author of a system knows, such as which settings are invalid, belong in the tests of that
//! system.

use crate::campaign::audit::{PrepareBugError, PreparedBug, try_planted_bug};
use crate::campaign::{Campaign, RepeatedRuns, Seeds};
use crate::check::common::{LIMIT, PANIC, SICK_NODES};
use crate::check::{BugExemption, PlantedBug, Property};
use crate::cluster::HostBug;
use crate::cluster::rare_paths::RARE_PATH_PREFIX;
use crate::explore::NoWatcher;
use crate::explore::cluster::SearchOptions;
use crate::outcome::verdict::{Verdict, judge};
use crate::outcome::{Observed, Outcome};
use crate::registry::{
    AnySystem, LoadedScenario, Registry, common_counter_names, load_scenario, system_counter_names,
};
use crate::run::COUNTS_OF_SICK_NODES;
use crate::run::monitor::Monitor;
use crate::scenario::search::{ExploreSettings, Reductions};
use crate::scenario::{LocatedMistake, Scenario};
use rayon::{ThreadPool, ThreadPoolBuilder};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::sync::Mutex;

/// The number of seeds for each cluster size with random faults, and for each planted bug. The system without the bug
/// runs with at least as many.
const SEEDS_PER_SCENARIO: u64 = 4;
/// The numbers of nodes in the runs with random faults. A system may refuse some of them, but not all.
const CLUSTER_SIZES: [u8; 5] = [1, 2, 3, 4, 7];
/// The largest number of states of a model that is searched here.
const MAX_STATES: u64 = 8_000;
/// The largest number of states of a model that is searched without reductions.
const MAX_UNREDUCED_STATES: u64 = 15_000;

/// Checks the systems of a registry and a list of scenario files, each given as its name and its text. Returns a
/// description of each problem. The result is empty if:
///
/// - each planted bug has a scenario, and the expected property catches it within a few seeds. The same scenario holds
///   without the bug. If a search found the bug, the stored history shows it;
/// - each [`HostBug`] of a host is planted or exempt, and each exemption has a reason;
/// - clusters of several sizes hold under random faults, and one seed always gives the same run;
/// - in these runs, each property was exercised, each counter counted, and `expect.at_least` accepts the name of each
///   count. A counter may instead be counted in a file that requires it;
/// - each file is valid, and each file with a planted bug belongs to that bug;
/// - searches of small models are complete and reach the same decisions if a reduction is disabled.
///
/// # Panics
/// Panics if no threads can be created.
#[must_use]
pub fn conformance(registry: &Registry, files: &[(String, String)]) -> Vec<String> {
    let pool = ThreadPoolBuilder::new().build().expect("threads");
    let mut problems = Vec::new();
    let loaded = files.iter().filter_map(|(_, text)| load_scenario(text.as_bytes(), registry).ok());
    let loaded: Vec<_> = loaded.collect();
    for system in registry.iter() {
        problems.extend(check_ids(
            system.id(),
            &system.properties(),
            system.mutants(),
            system.exempt(),
        ));
        let coverage = Coverage::default();
        problems.extend(check_random_faults(system, &pool, &coverage));
        for planted_bug in system.mutants() {
            let problem = check_planted_bug(registry, planted_bug, &pool, &coverage).err();
            problems.extend(problem.map(|problem| format!("{}: {problem}", planted_bug.id)));
        }
        // A rare count may need listed faults.
        let own = loaded.iter().filter(|file| file.scenario.system == system.id());
        for LoadedScenario { scenario, prepared, .. } in own {
            let is_missing = |name: &&str| coverage.lacks(name);
            let mut missing = system.description().counters.iter().copied().filter(is_missing);
            if missing.any(|name| scenario.expect.at_least.contains_key(name)) {
                coverage.finished(&prepared.run(scenario.seed.map_or(1, |seed| seed.0)));
            }
        }
        problems.extend(coverage.find_gaps(system));
    }
    for (name, text) in files {
        let problem = check_file(registry, text, &pool).err();
        problems.extend(problem.map(|problem| format!("{name}: {problem}")));
    }
    problems
}

/// Checks the ids of a system's properties and planted bugs, and the reasons that the system gives.
fn check_ids(
    system: &str,
    properties: &[Property],
    planted_bugs: &[PlantedBug],
    exempt: &[BugExemption],
) -> Vec<String> {
    let mut problems = Vec::new();
    let mut ids = BTreeSet::new();
    let mut bugs = BTreeSet::new();
    let mut known_properties = BTreeSet::new();
    let duplicates = properties.iter().filter(|property| !known_properties.insert(property.id));
    problems.extend(duplicates.map(|property| format!("{system}: two properties {}", property.id)));
    let planted = planted_bugs.iter().map(|planted_bug| (planted_bug.id, planted_bug.bug));
    for (id, bug) in planted.chain(exempt.iter().map(|exempt| (exempt.id, exempt.bug))) {
        if id.strip_prefix(system).is_none_or(|name| !name.starts_with('/')) {
            problems.push(format!("{id}: named after another system than {system}"));
        }
        if !ids.insert(id) || !bugs.insert(bug) {
            problems.push(format!("{id}: another row has this id or plants {bug}, too"));
        }
    }
    known_properties.extend([PANIC.id, LIMIT.id, SICK_NODES.id]);
    for PlantedBug { id, expected, also, .. } in planted_bugs {
        let catching = also.iter().map(|(property, _)| property).chain([expected]);
        let unknown = catching.filter(|property| !known_properties.contains(**property));
        problems.extend(unknown.map(|property| format!("{id}: {property} is no property")));
    }
    let reasons = planted_bugs
        .iter()
        .flat_map(|planted_bug| planted_bug.also.iter().map(|also| (planted_bug.id, also.1)));
    let reasons = reasons.chain(exempt.iter().map(|exempt| (exempt.id, exempt.why)));
    problems.extend(
        reasons.filter(|(_, why)| why.is_empty()).map(|(id, _)| format!("{id}: no reason given")),
    );
    let host_bugs = HostBug::ALL.iter().map(|(name, _)| format!("{system}/{name}"));
    let missing = host_bugs.filter(|id| !ids.contains(&**id));
    problems.extend(missing.map(|id| format!("{id}: neither planted nor exempt")));
    problems
}

/// Runs clusters of several sizes with random faults, each run twice. Returns the failures.
fn check_random_faults(
    system: &dyn AnySystem,
    pool: &ThreadPool,
    coverage: &Coverage,
) -> Vec<String> {
    let mut problems = Vec::new();
    let mut refused = Vec::new();
    for nodes in CLUSTER_SIZES {
        let scenario = json!({
            "version": 1, "title": "Everything goes wrong", "system": system.id(),
            "cluster": { "nodes": nodes }, "chaos": { "for": "10s" },
        });
        let scenario = Scenario::from_json(scenario).expect("a scenario");
        let prepared = match system.prepare(&scenario) {
            Ok(prepared) => prepared,
            Err(mistakes) => {
                refused.push(format!("{}: {mistakes:?}", system.id()));
                continue;
            }
        };
        let seeds = Seeds { first: 0, count: SEEDS_PER_SCENARIO };
        let campaign = Campaign { prepared: &*prepared, seeds, verify: RepeatedRuns::All };
        let ended = campaign.run(pool, coverage, |outcome| {
            if outcome.is_failed() {
                let id = system.id();
                let seed = outcome.seed;
                let why = describe_failure(&outcome);
                problems.push(format!("{id} of {nodes} nodes, seed {seed}: {why}"));
            }
            ControlFlow::Continue(())
        });
        problems.extend(ended.err().map(|failure| format!("{}: {failure}", system.id())));
    }
    if refused.len() == CLUSTER_SIZES.len() { refused } else { problems }
}

/// Runs a planted bug, and the system without it. If a search found the bug, also replays the stored history.
fn check_planted_bug(
    registry: &Registry,
    planted_bug: &'static PlantedBug,
    pool: &ThreadPool,
    coverage: &Coverage,
) -> Result<(), String> {
    let bug = PreparedBug::new(registry, planted_bug).map_err(|error| match error {
        PrepareBugError::NoScenario => "it has no scenario".to_owned(),
        PrepareBugError::Unreadable(_, mistakes) => join_messages(&mistakes),
        PrepareBugError::PlantsAnother(other) => format!("its scenario plants {other:?} instead"),
    })?;
    let scenario = &bug.planted.scenario;
    if scenario.expect.invariant.as_deref() != Some(planted_bug.expected) {
        return Err(format!("its scenario does not expect {}", planted_bug.expected));
    }
    // This is the default seed of the scenario.
    let first = scenario.seed.map_or(1, |seed| seed.0);
    let trial = try_planted_bug(&bug, Seeds { first, count: SEEDS_PER_SCENARIO }, pool, coverage);
    let trial = trial.map_err(|failure| failure.to_string())?;
    if !trial.is_passed() {
        let describe =
            |failed: &Option<Outcome>| failed.as_ref().map_or("held".to_owned(), describe_failure);
        let with = describe(&trial.failed);
        let without = describe(&trial.twin.failed);
        return Err(format!("{:?}; with it: {with}; without it: {without}", trial.catch));
    }
    let Some(text) = planted_bug.search else { return Ok(()) };
    let LoadedScenario { scenario, prepared, .. } =
        load_scenario(text.as_bytes(), registry).map_err(|mistakes| join_messages(&mistakes))?;
    if scenario.mutant.as_deref() != Some(planted_bug.id) || scenario.choices.is_none() {
        return Err("the scenario of its search contains no schedule".to_owned());
    }
    let judgement = judge(&scenario, &prepared.run(0));
    match judgement.verdict {
        Verdict::Passed => Ok(()),
        _ => Err(format!("its schedule: {:?}", judgement.reasons)),
    }
}

/// Reads a scenario file, and searches it if it is a small model. The search is repeated with each pruning rule disabled,
/// and must reach the same decisions.
fn check_file(registry: &Registry, text: &str, pool: &ThreadPool) -> Result<(), String> {
    let loaded =
        load_scenario(text.as_bytes(), registry).map_err(|mistakes| join_messages(&mistakes))?;
    if loaded.scenario.mutant.is_some() {
        let mut planted_bugs = registry.iter().flat_map(|system| system.mutants());
        let is_known = planted_bugs
            .any(|planted_bug| [planted_bug.scenario, planted_bug.search].contains(&Some(text)));
        return if is_known { Ok(()) } else { Err("no planted bug has this scenario".to_owned()) };
    }
    let Some(explore) = &loaded.scenario.explore else { return Ok(()) };
    if explore.states.is_none_or(|states| states > MAX_STATES) {
        return Ok(());
    }
    let search = |reductions| {
        let explore = &ExploreSettings { reductions, ..explore.clone() };
        let memory_bytes = u64::MAX;
        let watch = &NoWatcher;
        loaded.prepared.explore(SearchOptions {
            explore,
            deep: false,
            decisions: true,
            memory_bytes,
            pool,
            watch,
        })
    };
    let reduced = search(Reductions::ALL)?;
    if let (verdict @ (Verdict::Failed | Verdict::Inconclusive), why) =
        reduced.judge(&loaded.scenario, explore.states)
    {
        return Err(format!("{verdict}: {}", why.unwrap_or_default()));
    }
    let Some(unreduced) = explore.unreduced.filter(|states| *states <= MAX_UNREDUCED_STATES) else {
        return Ok(());
    };
    for reductions in Reductions::FOR_COMPARISON {
        let compared = search(reductions)?;
        // A search with fewer reductions visits at least as many states.
        let min_states = if reductions == Reductions::NONE { unreduced } else { reduced.states };
        let has_same_result = compared.complete && compared.decided == reduced.decided;
        if !has_same_result || !(min_states..=unreduced).contains(&compared.states) {
            return Err(format!("{reductions:?} change the result: {} states", compared.states));
        }
    }
    Ok(())
}

fn describe_failure(failed: &Outcome) -> String {
    match &failed.violation {
        Some(violation) => format!("{}: {}", violation.invariant, violation.what),
        None => format!("{:?}", failed.observed),
    }
}

fn join_messages(mistakes: &[LocatedMistake]) -> String {
    mistakes.iter().map(|mistake| &*mistake.message).collect::<Vec<_>>().join("; ")
}

/// Counts how often each property was exercised and each counter counted, in runs that held.
#[derive(Default)]
struct Coverage(Mutex<BTreeMap<String, u64>>);

impl Coverage {
    fn lacks(&self, name: &str) -> bool {
        self.0.lock().is_ok_and(|counts| counts.get(name).is_none_or(|times| *times == 0))
    }

    /// Reports properties and counters that no run exercised, and counts that no scenario can require.
    fn find_gaps(self, system: &dyn AnySystem) -> Vec<String> {
        let properties: Vec<_> = system.properties().iter().map(|property| property.id).collect();
        let names = properties.iter().chain(system.description().counters);
        let missing = names.filter(|name| self.lacks(name));
        let missing: Vec<_> =
            missing.map(|name| format!("{}: no run exercised {name}", system.id())).collect();
        let counts = self.0.into_inner().unwrap_or_default();
        let known =
            [common_counter_names(), system_counter_names(system), properties.clone()].concat();
        let is_known = |name: &str| {
            known.contains(&name)
                || COUNTS_OF_SICK_NODES.contains(&name)
                || name.starts_with("probe:")
                || name.starts_with(RARE_PATH_PREFIX)
        };
        let unknown = counts.keys().filter(|name| !is_known(name));
        let unknown = unknown.map(|name| format!("{}: no list of counts has {name}", system.id()));
        missing.into_iter().chain(unknown).collect()
    }
}

impl Monitor for Coverage {
    fn is_cancelled(&self) -> bool {
        false
    }

    fn finished(&self, outcome: &Outcome) {
        if outcome.observed != Observed::Held {
            return;
        }
        let exercised =
            outcome.properties.iter().map(|property| (&property.id, property.exercised));
        if let Ok(mut counts) = self.0.lock() {
            for (name, times) in exercised.chain(outcome.counts.iter().map(|(name, n)| (name, *n)))
            {
                *counts.entry(name.clone()).or_default() += times;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: Property = Property::invariant("A1", "agreement", "No two values.");
    const BUG: PlantedBug = PlantedBug {
        id: "one/m",
        bug: "P1",
        defect: "",
        expected: "A1",
        also: &[("A1", "why")],
        scenario: None,
        search: None,
    };

    #[test]
    fn mistakes_in_the_table_are_reported() {
        let exempt = HostBug::ALL.map(|(name, _)| BugExemption {
            id: format!("one/{name}").leak(),
            bug: name,
            why: "no host",
        });
        let count = |properties: &[Property], planted_bugs: &[PlantedBug]| {
            check_ids("one", properties, planted_bugs, &exempt).len()
        };
        assert_eq!(count(&[A], &[BUG]), 0);
        assert_eq!(count(&[A, A], &[BUG]), 1, "a property twice");
        assert_eq!(count(&[], &[BUG]), 2, "no such property");
        assert_eq!(count(&[A], &[PlantedBug { id: "ones/m", ..BUG }]), 1, "another system");
        assert_eq!(count(&[A], &[BUG, PlantedBug { id: "one/n", ..BUG }]), 1, "a bug twice");
        assert_eq!(count(&[A], &[BUG, PlantedBug { bug: "P2", ..BUG }]), 1, "a name twice");
        assert_eq!(count(&[A], &[PlantedBug { also: &[("A1", "")], ..BUG }]), 1, "no reason");
        assert_eq!(
            check_ids("one", &[A], &[BUG], &exempt[1..]).len(),
            1,
            "a bug of the host is missing"
        );
        let unexplained = exempt.map(|exempt| BugExemption { why: "", ..exempt });
        let problems = check_ids("one", &[A], &[BUG], &unexplained);
        assert_eq!(problems.len(), unexplained.len(), "no reasons");
    }
}

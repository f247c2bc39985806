//! Shrinks a failing run: it removes faults, nodes and clients, and shortens the time.
//!
//! First, random faults are listed one by one, each with the number of its random generator. Removing one then does not
//! change the others. Each smaller candidate is run and kept if the same property fails in the same way. The result is
//! a scenario file with explicit faults, so it keeps its meaning when the choice of random faults changes.
//!
//! In a smaller cluster, or without an earlier fault, random choices change. So a few seeds are tried for each
//! candidate. If the listed faults do not cause the failure there, new random faults are tried.
//!
//! The effort is limited by counting runs and events, not by a clock. The result is therefore the same on every
//! machine.
//!
//! Settings of the system, times and strengths of faults are not changed.

use crate::campaign::run_once;
use crate::campaign::signature::without_values;
use crate::check::common::REPEATABLE;
use crate::registry::{AnySystem, is_valid};
use crate::run::monitor::Monitor;
use crate::run::outcome::{Observed, Outcome};
use crate::scenario::{self, CalmPhase, ChaosSettings, Duration, Expectation, Scenario, Seed};
use interregnum_core::{NodeId, Span};
use rayon::ThreadPool;
use rayon::iter::{IntoParallelRefIterator, ParallelIterator};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::fmt;

/// The largest number of runs for shrinking one failure.
const MAX_RUNS: u32 = 1000;
/// No further run begins after this many events. This limits the time to seconds, however long a run is.
const MAX_EVENTS: u64 = 40_000_000;

/// The largest number of faults that the scenario's `why` lists.
const MAX_LISTED_FAULTS: usize = 8;

/// The smallest cluster to try. With fewer nodes, no majority survives the loss of a node.
const MIN_NODES: u8 = 3;
/// The number of seeds to try in a smaller cluster, and at the end without each fault.
const SEEDS_PER_CANDIDATE: u64 = 6;

/// A failing run after shrinking.
#[derive(Clone, Debug)]
pub struct ShrunkRun {
    /// The smaller scenario, with listed faults instead of `chaos`, and with its seed.
    pub scenario: Scenario,
    /// The outcome of the smaller run.
    pub outcome: Outcome,
    /// The number of faults in the original run.
    pub planned: usize,
    /// The number of runs that were made.
    pub runs: u32,
    /// True if shrinking stopped early because it reached its limit or was cancelled. The run could then be smaller.
    pub gave_up: bool,
}

/// The reason why a run was not shrunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShrinkError {
    /// No property failed.
    NothingFailed,
    /// The seed does not always give the same run.
    Unrepeatable,
    /// The system cannot list the faults of a run.
    NoPlan,
    /// The run does not fail in the same way once its faults are listed.
    Differs,
    /// Shrinking was cancelled.
    Cancelled,
}

impl fmt::Display for ShrinkError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NothingFailed => "no property failed",
            Self::Unrepeatable => "its seed does not always give the same run",
            Self::NoPlan => "its faults cannot be listed",
            Self::Differs => "with its faults listed, it does not fail in the same way",
            Self::Cancelled => "it was interrupted",
        })
    }
}

impl std::error::Error for ShrinkError {}

/// Shrinks several runs with the same failure and returns the smallest result. Each run is a scenario and a seed.
///
/// # Errors
/// If no run can be shrunk, returns the reason for the first one.
pub fn shrink_to_smallest(
    system: &dyn AnySystem,
    runs: &[(&Scenario, u64)],
    pool: &ThreadPool,
    monitor: &dyn Monitor,
) -> Result<ShrunkRun, ShrinkError> {
    let shrink_one = |(scenario, seed): &(&Scenario, u64)| {
        let prepared = system.prepare(scenario).map_err(|_| ShrinkError::NoPlan)?;
        let outcome = run_once(&*prepared, *seed, monitor).map_err(|_| ShrinkError::Differs)?;
        shrink_run(system, scenario, &outcome.ok_or(ShrinkError::Cancelled)?, monitor)
    };
    // Results keep the order of the runs, so that the first of several equally small ones is returned.
    let shrunk: Vec<_> = pool.install(|| runs.par_iter().map(shrink_one).collect());
    let first_error = shrunk.iter().find_map(|result| result.as_ref().err().copied());
    let smallest = shrunk.into_iter().flatten().min_by_key(|run| scenario_size(&run.scenario));
    smallest.ok_or(first_error.unwrap_or(ShrinkError::NothingFailed))
}

/// Shrinks the run of `scenario` that ended in `failed`, until `monitor` cancels it.
///
/// # Errors
/// Returns the reason if the run cannot be shrunk.
pub fn shrink_run(
    system: &dyn AnySystem,
    scenario: &Scenario,
    failed: &Outcome,
    monitor: &dyn Monitor,
) -> Result<ShrunkRun, ShrinkError> {
    match &failed.violation {
        None => return Err(ShrinkError::NothingFailed),
        Some(violation) if violation.invariant == REPEATABLE.id => {
            return Err(ShrinkError::Unrepeatable);
        }
        Some(_) => {}
    }
    let mut shrinker =
        Shrinker { system, original_failure: failed, run_count: 0, event_count: 0, monitor };
    let listed = shrinker.with_listed_faults(scenario, failed.seed).ok_or(ShrinkError::NoPlan)?;
    let planned = listed.faults.len();
    let Some(outcome) = shrinker.reproduce(&listed) else {
        let cancelled = monitor.is_cancelled();
        return Err(if cancelled { ShrinkError::Cancelled } else { ShrinkError::Differs });
    };
    let mut best = FailingScenario { scenario: listed, outcome };
    // Most faults can be removed with the same seed, and every later run is then faster. Each of these steps can make
    // another one possible, so they are repeated. Those that try many seeds come late.
    shrinker.remove_faults(&mut best, 1);
    shrinker.remove_node_settings(&mut best);
    shrinker.remove_nodes(&mut best, scenario, SEEDS_PER_CANDIDATE);
    shrinker.lower_workload_numbers(&mut best);
    shrinker.remove_faults(&mut best, 1);
    shrinker.remove_faults(&mut best, SEEDS_PER_CANDIDATE);
    // With few faults left, runs are short, so more seeds are affordable.
    shrinker.remove_nodes(&mut best, scenario, 4 * SEEDS_PER_CANDIDATE);
    shrinker.remove_faults(&mut best, 1);
    shrinker.shorten_duration(&mut best);
    let FailingScenario { scenario: mut smallest, outcome } = best;
    // List the healed nodes, which the seed chose, so that a reader of the file can see them.
    smallest.calm = outcome.calm.clone().unwrap_or(smallest.calm);
    smallest.why = describe_shrunk_run(&smallest, &outcome, scenario, failed.seed);
    smallest.expect = expectation(&smallest, failed);
    let gave_up = shrinker.is_limit_reached() || monitor.is_cancelled();
    Ok(ShrunkRun { scenario: smallest, outcome, planned, runs: shrinker.run_count, gave_up })
}

/// The share of other seeds with which a shrunk scenario fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct FailingSeeds {
    /// The number of seeds with which the same property failed.
    pub failing: u32,
    /// The number of seeds that were tried. The scenario's own seed is not one of them.
    pub tried: u32,
}

/// Runs a shrunk scenario with 20 other seeds, and counts those with which the same property fails. Fewer seeds are
/// tried if the runs are long, or if `monitor` cancels them.
pub fn count_failing_seeds(
    system: &dyn AnySystem,
    shrunk: &ShrunkRun,
    monitor: &dyn Monitor,
) -> FailingSeeds {
    let mut seeds = FailingSeeds { failing: 0, tried: 0 };
    let Ok(prepared) = system.prepare(&shrunk.scenario) else { return seeds };
    let property = |outcome: &Outcome| Some(outcome.violation.as_ref()?.invariant.clone());
    let mut events = 0;
    while seeds.tried < 20 && events < 200_000 {
        let seed = shrunk.outcome.seed.wrapping_add(u64::from(seeds.tried) + 1);
        let Ok(Some(outcome)) = run_once(&*prepared, seed, monitor) else { break };
        events += outcome.events;
        seeds.tried += 1;
        seeds.failing += u32::from(property(&outcome) == property(&shrunk.outcome));
    }
    seeds
}

/// Returns the number of faults and nodes of a scenario.
fn scenario_size(scenario: &Scenario) -> usize {
    scenario.faults.len() + usize::from(scenario.cluster.nodes)
}

/// Returns the expectation for the smaller scenario. It must hold, so that it tests the fix. With a planted bug, the
/// failure is expected.
fn expectation(scenario: &Scenario, failed: &Outcome) -> Expectation {
    if scenario.mutant.is_none() {
        return Expectation::default();
    }
    let observed = match failed.observed {
        Observed::Stalled => scenario::ExpectedResult::Stalled,
        _ if failed.is_inconsistent() => scenario::ExpectedResult::InconsistentEvidence,
        _ => scenario::ExpectedResult::Violated,
    };
    let invariant = failed.violation.as_ref().map(|violation| violation.invariant.clone());
    Expectation { observed, invariant, ..Expectation::default() }
}

/// Returns the text for `why`: the failure, the faults before it and the original scenario.
fn describe_shrunk_run(
    smallest: &Scenario,
    outcome: &Outcome,
    original: &Scenario,
    original_seed: u64,
) -> String {
    let Some(violation) = &outcome.violation else { return original.why.clone() };
    let describe_fault = |fault: &scenario::Fault| format!("{} at {}", fault.kind_name(), fault.at);
    let faults: Vec<_> = smallest.faults.iter().map(describe_fault).collect();
    let calm = describe_healed(smallest);
    let circumstances = match faults.as_slice() {
        [] if calm.is_empty() => "without any fault".to_owned(),
        [] => "without a fault before the calm phase".to_owned(),
        faults if faults.len() > MAX_LISTED_FAULTS => format!("after {} faults", faults.len()),
        faults => format!("after {}", faults.join(", ")),
    };
    format!(
        "{} ({}) fails {circumstances}: {}.{calm} Reduced from `{}` under seed {}.",
        violation.invariant,
        violation.name,
        violation.what,
        original.title,
        Seed(original_seed)
    )
}

/// Returns a sentence that lists the healed nodes and links. It is empty if all are healed.
fn describe_healed(smallest: &Scenario) -> String {
    let CalmPhase { healed: Some(healed), hub, .. } = &smallest.calm else { return String::new() };
    let are_all_healed = (0..smallest.cluster.nodes).all(|node| healed.contains(&node));
    let links = hub.map(|hub| format!(", and of their links only those of {}", NodeId(hub)));
    if are_all_healed && links.is_none() {
        return String::new();
    }
    let nodes: Vec<_> = healed.iter().map(|node| NodeId(*node).to_string()).collect();
    let only = if are_all_healed { "" } else { "only " };
    format!(" The calm phase heals {only}{}{}.", nodes.join(", "), links.unwrap_or_default())
}

/// The smallest failing scenario so far, and its outcome.
#[derive(Clone)]
struct FailingScenario {
    scenario: Scenario,
    outcome: Outcome,
}

/// Returns what identifies a failure, like its signature: the property, the wording, and if claims contradict the
/// evidence. Two bugs may violate the same property in different ways.
fn failure_identity(outcome: &Outcome) -> Option<(&str, bool, String)> {
    let violation = outcome.violation.as_ref()?;
    Some((&violation.invariant, outcome.is_inconsistent(), without_values(&violation.what)))
}

/// Runs candidates, and counts the effort.
struct Shrinker<'s> {
    system: &'s dyn AnySystem,
    original_failure: &'s Outcome,
    run_count: u32,
    /// The number of events in all runs so far.
    event_count: u64,
    monitor: &'s dyn Monitor,
}

impl Shrinker<'_> {
    fn is_limit_reached(&self) -> bool {
        self.run_count >= MAX_RUNS || self.event_count >= MAX_EVENTS
    }

    /// Returns `scenario` with the faults and options that `seed` chooses written as explicit fields.
    fn with_listed_faults(&self, scenario: &Scenario, seed: u64) -> Option<Scenario> {
        let explicit = self.system.prepare(scenario).ok()?.explicit(seed)?;
        let expect = Expectation::default();
        Some(Scenario { schema: None, seed: Some(Seed(seed)), expect, ..explicit })
    }

    /// Runs `scenario` with its own seed. Returns the outcome if the same failure occurs.
    fn reproduce(&mut self, scenario: &Scenario) -> Option<Outcome> {
        if self.is_limit_reached()
            || self.monitor.is_cancelled()
            || !is_valid(scenario, self.system)
        {
            return None;
        }
        let prepared = self.system.prepare(scenario).ok()?;
        self.run_count += 1;
        let seed = scenario.seed.map_or(self.original_failure.seed, |seed| seed.0);
        let outcome = run_once(&*prepared, seed, self.monitor).ok()??;
        self.event_count = self.event_count.saturating_add(outcome.events);
        (failure_identity(&outcome) == failure_identity(self.original_failure)).then_some(outcome)
    }

    /// Replaces `best` by `scenario` if the same failure occurs. Returns true if it does.
    fn try_candidate(&mut self, best: &mut FailingScenario, scenario: Scenario) -> bool {
        let Some(outcome) = self.reproduce(&scenario) else { return false };
        *best = FailingScenario { scenario, outcome };
        true
    }

    /// Like `try_candidate`, but tries `seed_count` consecutive seeds, beginning with the scenario's own.
    fn try_seeds(
        &mut self,
        best: &mut FailingScenario,
        scenario: &Scenario,
        seed_count: u64,
    ) -> bool {
        let first_seed = scenario.seed.map_or(self.original_failure.seed, |seed| seed.0);
        (0..seed_count).any(|offset| {
            let seed = Some(Seed(first_seed.wrapping_add(offset)));
            self.try_candidate(best, Scenario { seed, ..scenario.clone() })
        })
    }

    /// Removes faults that begin after the failure, because they cannot have caused it.
    fn remove_later_faults(&mut self, best: &mut FailingScenario) {
        let failed_at = failure_time(&best.outcome);
        let mut scenario = best.scenario.clone();
        scenario.faults.retain(|fault| fault.at.0 <= failed_at);
        if scenario.faults.len() < best.scenario.faults.len() {
            self.try_candidate(best, scenario);
        }
    }

    /// Removes faults in groups, which become smaller until no single fault can be removed. Each candidate is tried
    /// with `seed_count` seeds.
    ///
    /// For example, of 40 faults it tries to remove all, then 20 at a time, 10, and so on. Usually few faults cause the
    /// failure, so this needs far fewer runs than one for each fault.
    fn remove_faults(&mut self, best: &mut FailingScenario, seed_count: u64) {
        self.remove_later_faults(best);
        // A candidate that does not fail runs to its end, so a shorter run saves time.
        self.shorten_duration(best);
        let mut group_size = best.scenario.faults.len();
        while group_size > 0 && !self.is_limit_reached() {
            let (mut start, mut has_removed) = (0, false);
            while start < best.scenario.faults.len() {
                let mut scenario = best.scenario.clone();
                let end = scenario.faults.len().min(start + group_size);
                scenario.faults.drain(start..end);
                if self.try_seeds(best, &scenario, seed_count) {
                    has_removed = true;
                } else {
                    start += group_size;
                }
            }
            if group_size > 1 {
                group_size = group_size.div_ceil(2);
            } else if !has_removed {
                break;
            }
        }
    }

    /// Removes the settings of single nodes, all at once or one by one.
    fn remove_node_settings(&mut self, best: &mut FailingScenario) {
        let without_any = Scenario { node_settings: Vec::new(), ..best.scenario.clone() };
        if best.scenario.node_settings.is_empty() || self.try_candidate(best, without_any) {
            return;
        }
        for index in (0..best.scenario.node_settings.len()).rev() {
            let mut scenario = best.scenario.clone();
            scenario.node_settings.remove(index);
            if !self.is_limit_reached() {
                self.try_candidate(best, scenario);
            }
        }
    }

    /// Looks for the same failure in smaller clusters, beginning with the smallest, with `seed_count` seeds. It tries
    /// the faults of `best` first, and then random faults like those of `original`.
    fn remove_nodes(&mut self, best: &mut FailingScenario, original: &Scenario, seed_count: u64) {
        let first_seed = self.original_failure.seed;
        for nodes in MIN_NODES..best.scenario.cluster.nodes {
            let Some(smaller) = in_smaller_cluster(&best.scenario, nodes) else { continue };
            let with_same_faults = Scenario { seed: Some(Seed(first_seed)), ..smaller.clone() };
            if self.try_seeds(best, &with_same_faults, seed_count) {
                return;
            }
            for offset in 0..seed_count {
                let seed = first_seed.wrapping_add(offset);
                let candidate = self.find_with_new_faults(&smaller, original, seed);
                let best_size = scenario_size(&best.scenario);
                if let Some(candidate) =
                    candidate.filter(|candidate| scenario_size(&candidate.scenario) < best_size)
                {
                    *best = candidate;
                    return;
                }
            }
        }
    }

    /// Looks for the same failure in the smaller cluster with the random faults that `seed` chooses.
    fn find_with_new_faults(
        &mut self,
        smaller: &Scenario,
        original: &Scenario,
        seed: u64,
    ) -> Option<FailingScenario> {
        let chaos = original.chaos.clone()?;
        let chaos = Some(scenario::Chaos { settings: ChaosSettings::default(), ..chaos });
        let (duration, beyond) = (original.duration, original.beyond.clone());
        let with_chaos =
            Scenario { chaos, faults: Vec::new(), duration, beyond, ..smaller.clone() };
        let listed = self.with_listed_faults(&with_chaos, seed)?;
        let outcome = self.reproduce(&listed)?;
        let mut failing = FailingScenario { scenario: listed, outcome };
        self.remove_faults(&mut failing, 1);
        Some(failing)
    }

    /// Lowers each whole number in the workload, such as the number of clients. It tries 1 first and then repeated
    /// halves.
    fn lower_workload_numbers(&mut self, best: &mut FailingScenario) {
        let schema = self.system.workload_schema();
        let fields = schema.get("properties").and_then(Value::as_object);
        let mut numbers: Vec<_> = fields.into_iter().flatten().collect();
        numbers.retain(|(_, field)| field["type"] == "integer");
        numbers.sort_unstable_by_key(|(name, _)| *name);
        for (name, field) in numbers {
            let value = best.scenario.workload.get(name).or(field.get("default"));
            let mut value = value.and_then(Value::as_u64).unwrap_or_default();
            let mut try_value = |value: u64| {
                let mut scenario = best.scenario.clone();
                scenario.workload.insert(name.clone(), value.into());
                self.try_candidate(best, scenario)
            };
            // The half of 2 and of 3 is 1, which was tried first.
            if value > 1 && !try_value(1) {
                while value > 3 && try_value(value / 2) {
                    value /= 2;
                }
            }
        }
    }

    /// Lets the calm phase, which follows the faults, begin earlier: just after the failure. If the failure is in the
    /// calm phase itself, that phase begins just after the last fault.
    fn shorten_duration(&mut self, best: &mut FailingScenario) {
        let Some(Duration(current)) = best.scenario.duration else { return };
        let failed_at = failure_time(&best.outcome);
        let last_fault_at = best.scenario.faults.iter().map(|fault| fault.at.0).max();
        let mut shorter = next_whole_milli(last_fault_at.unwrap_or(Span::ZERO));
        if failed_at < current {
            shorter = shorter.max(next_whole_milli(failed_at));
        }
        while shorter < current && !self.is_limit_reached() {
            let scenario = Scenario { duration: Some(Duration(shorter)), ..best.scenario.clone() };
            if self.try_candidate(best, scenario) {
                return;
            }
            // Try to save half as much time, but at least one second.
            let saved = Span::nanos((current - shorter).as_nanos() / 2);
            if saved < Span::secs(1) {
                return;
            }
            shorter = next_whole_milli(shorter + saved);
        }
    }
}

/// Returns the scenario for a cluster with this number of nodes. A fault that hit only a removed node hits a remaining
/// one instead.
fn in_smaller_cluster(scenario: &Scenario, nodes: u8) -> Option<Scenario> {
    let mut value = scenario.to_json().ok()?;
    renumber_nodes(value.get_mut("faults"), nodes);
    let mut smaller = Scenario::from_json(value).ok()?;
    smaller.cluster.nodes = nodes;
    smaller.calm = CalmPhase { within: smaller.calm.within, ..CalmPhase::default() };
    smaller.cluster.groups.values_mut().for_each(|group| group.retain(|node| *node < nodes));
    smaller.cluster.groups.retain(|_, group| !group.is_empty());
    smaller
        .node_settings
        .iter_mut()
        .for_each(|settings| settings.nodes.retain(|node| *node < nodes));
    smaller.node_settings.retain(|settings| !settings.nodes.is_empty());
    Some(smaller)
}

/// Adapts numbers of nodes in a JSON value to a cluster of `nodes` nodes. A single number is replaced by one that
/// exists, and lists lose the numbers that do not.
fn renumber_nodes(value: Option<&mut Value>, nodes: u8) {
    match value {
        Some(Value::Object(fields)) => {
            for (name, inner) in fields {
                match (name.as_str(), inner.as_u64()) {
                    // These are slots on a disk, not nodes.
                    ("slots", _) => {}
                    ("node", Some(node)) => *inner = (node % u64::from(nodes)).into(),
                    _ => renumber_nodes(Some(inner), nodes),
                }
            }
        }
        Some(Value::Array(items)) => {
            let are_nodes = items.iter().all(Value::is_u64);
            items.retain(|item| !are_nodes || item.as_u64() < Some(nodes.into()));
            items.iter_mut().for_each(|item| renumber_nodes(Some(item), nodes));
        }
        _ => {}
    }
}

/// Returns the time at which the property failed.
fn failure_time(outcome: &Outcome) -> Span {
    outcome.violation.as_ref().map_or(Span::ZERO, |violation| Span::nanos(violation.at_ns))
}

/// Returns the next whole millisecond after `span`.
fn next_whole_milli(span: Span) -> Span {
    Span::millis(span.as_nanos() / 1_000_000 + 1)
}

pub use crate::former_names::campaign::shrink::*;

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_smaller_cluster_has_fewer_nodes_and_the_same_slots_on_disks() {
        let fault = |nodes: &[u8]| {
            json!([{
                "at": "1s",
                "rot": { "target": { "nodes": nodes }, "records": "10%", "slots": [1, 300] }
            }])
        };
        let mut faults = fault(&[1, 4]);
        renumber_nodes(Some(&mut faults), 3);
        assert_eq!(faults, fault(&[1]));
        let settings = |nodes: &[u8]| json!({ "nodes": nodes, "settings": { "grant": "1s" } });
        let scenario = Scenario::from_json(json!({
            "version": 1, "title": "t", "system": "toy", "cluster": { "nodes": 5 },
            "node_settings": [settings(&[1, 4]), settings(&[3])],
        }));
        let smaller = in_smaller_cluster(&scenario.unwrap(), 3).unwrap();
        let nodes: Vec<_> = smaller.node_settings.iter().map(|own| own.nodes.clone()).collect();
        assert_eq!(nodes, [[1]]);
    }
}

//! The first steps of the reduction for real programs, whose runs are so slow that a reduction has only a few hundred.
//!
//! A change of a scenario shifts all that follows it, and a rare failure is then lost. So the steps that keep the beginning of the
//! run come first. Other candidates are tried again with slightly later faults. Unlike another seed, that keeps the choices which
//! the failure may need: the habits of the clients, the clocks, and the places of rests.

use super::search::Search;
use super::{FailingRun, steps};
use crate::plan::time_until_calm;
use crate::scenario::{ChaosKind, Fault, Scenario};
use crate::system::NodeKind;
use interregnum_core::Span;
use serde_json::{Value, json};

/// The number of times that each candidate is tried.
const ATTEMPTS: u64 = 6;
/// The number of cuts of links that are each tried in place of all faults.
const MAX_LONG_CUTS: usize = 4;
/// Each further attempt is later by this time. It is no multiple of a usual timer.
const DELAY_STEP: Span = Span::millis(37);

impl Search<'_> {
    pub(super) fn drop_faults_of_programs(&mut self, mut best: FailingRun) -> FailingRun {
        best = self.drop_idle_faults(best);
        best = self.drop_late_faults(best);
        // The shortest candidates come first, because they cost least and gain most.
        let mut candidates = Vec::new();
        for candidate in steps::with_last_faults(&best).into_iter().take(3) {
            candidates.extend((0..ATTEMPTS / 2).map(|attempt| delayed(&candidate, attempt)));
        }
        best = self.first_failing(&candidates, best);
        best = self.first_failing(&with_only_rests(&best.scenario), best);
        // The first round may remove a cut that is too short to matter.
        let cuts = with_only_a_cut(&best.scenario);
        let mut idle_rounds = 0;
        while idle_rounds < ATTEMPTS && !best.scenario.faults.is_empty() && !self.is_over() {
            let count = best.scenario.faults.len();
            best = self.drop_faults(best, &|candidate| delayed(&candidate, idle_rounds));
            let is_first_round = idle_rounds == 0;
            if is_first_round && best.scenario.faults.len() > 2 {
                best = self.first_failing(&cuts, best);
            }
            if best.scenario.faults.len() < count {
                best = self.drop_idle_faults(best);
                idle_rounds = 0;
            }
            // Few faults are mostly all needed.
            idle_rounds += if best.scenario.faults.len() > 2 { 1 } else { 3 };
        }
        best
    }

    /// Removes the faults that never began or had no effect. The run mostly stays the same.
    fn drop_idle_faults(&mut self, best: FailingRun) -> FailingRun {
        let has_idle_faults = best.outcome.faults.iter().any(|kind| kind.bit < kind.offered);
        if !has_idle_faults || self.is_over() {
            return best;
        }
        let mut effective = self.repeat(&best).faults;
        effective.retain(|it| it.has_effect);
        let mut candidate = best.scenario.clone();
        candidate.faults.retain(|fault| effective.iter().any(|it| it.fault.dice == fault.dice));
        if candidate.faults.len() == best.scenario.faults.len() {
            return best;
        }
        self.first_failing(&[candidate], best)
    }

    /// Returns the run of the first candidate that fails, or else `best`.
    fn first_failing(&mut self, candidates: &[Scenario], best: FailingRun) -> FailingRun {
        self.try_in_order(candidates, &best, 1).map_or(best, |(_, found)| found)
    }

    /// Searches for the first fault in whose place the calm phase can begin. A loss or a hang that has happened by then stays.
    fn drop_late_faults(&mut self, mut best: FailingRun) -> FailingRun {
        let mut too_few = 0;
        while too_few < best.scenario.faults.len() && !self.is_over() {
            let count = too_few.midpoint(best.scenario.faults.len());
            match self.try_in_order(&[steps::with_first(&best.scenario, count)], &best, 1) {
                Some((_, found)) => best = found,
                None => too_few = count + 1,
            }
        }
        best
    }
}

/// Returns scenarios with only one long fault of rests. A race often needs no other fault, but any change loses its moment. With
/// the same places for a longer time, it gets many new chances.
fn with_only_rests(scenario: &Scenario) -> Vec<Scenario> {
    let mut candidates = Vec::new();
    // The latest rests are most likely the cause.
    let mut attempts = 2 * ATTEMPTS;
    for fault in scenario.faults.iter().rev() {
        if scenario.faults.len() > 1 && fault.is(ChaosKind::ThreadRests) {
            let alone = with_one_long_fault(scenario, fault);
            candidates.extend((0..attempts).map(|attempt| delayed(&alone, attempt)));
            attempts /= 3;
        }
    }
    candidates
}

/// Returns scenarios with only one long cut of links. Several short faults may together do what such a cut does alone, such as
/// to start a failover, and then none of them can be removed.
fn with_only_a_cut(scenario: &Scenario) -> Vec<Scenario> {
    let cuts_links = |fault: &&Fault| {
        use ChaosKind::{Clog, Loss, Partition};
        matches!(fault.chaos_kind(), Some(Partition | Loss | Clog))
    };
    let latest_cuts = scenario.faults.iter().rev().filter(cuts_links).take(MAX_LONG_CUTS);
    latest_cuts.map(|fault| with_one_long_fault(scenario, fault)).collect()
}

/// Returns the scenario in which one of its faults takes the time of all.
fn with_one_long_fault(scenario: &Scenario, fault: &Fault) -> Scenario {
    let start = steps::starts(scenario).fold(fault.at.0, Span::min);
    let long = fault.clone().at(start).lasting(time_until_calm(scenario) - start);
    Scenario { faults: vec![long], ..scenario.clone() }
}

fn delayed(scenario: &Scenario, attempt: u64) -> Scenario {
    let mut delayed = scenario.clone();
    if attempt > 0 {
        steps::change_times(&mut delayed, |time| time + DELAY_STEP.times(attempt));
    }
    delayed
}

/// Returns the scenario with names such as `db-0` in place of the numbers of nodes in its faults.
pub(super) fn with_host_names(scenario: &Scenario, kinds: &[NodeKind]) -> Option<Scenario> {
    let names = Vec::from_iter(NodeKind::host_names(kinds).into_iter().map(|(_, name)| name));
    let mut json = json!(scenario);
    name_nodes(json.get_mut("faults")?, &names);
    Scenario::from_json(json).ok()
}

fn name_nodes(json: &mut Value, names: &[String]) {
    let name_of =
        |number: &Value| Some(names.get(usize::try_from(number.as_u64()?).ok()?)?.clone());
    let is_target = json.as_object().is_some_and(|fields| fields.len() == 1);
    let named = match (json.get("node"), json.get("nodes").and_then(Value::as_array)) {
        (Some(number), _) => name_of(number).map(Value::from),
        (_, Some(numbers)) => numbers.iter().map(name_of).collect(),
        _ => None,
    };
    match (named.filter(|_| is_target), json) {
        (Some(named), json) => *json = named,
        (None, Value::Array(items)) => items.iter_mut().for_each(|item| name_nodes(item, names)),
        (None, Value::Object(fields)) => {
            fields.values_mut().for_each(|field| name_nodes(field, names))
        }
        _ => {}
    }
}

//! Compares several scenarios with the same seeds. Each row of a comparison is an ordinary run.
//!
//! Different systems get the faults of the first scenario. A listed fault stays as it is. If a system cannot have it, for example
//! because it has no such class of messages, the fault is left out for that system and named in the result.
//!
//! Random faults are then limited to kinds that all systems claim to survive and that affect all of them alike. Such a fault
//! begins at its time, not at a seam, and hits all messages, not one class. Faults that damage data on disks are left out,
//! because systems store different data and the same damage would affect them differently.
//!
//! All rows count outages from the largest of their thresholds, so that a slow system does not seem to have fewer.

use crate::check::{Highlight, HighlightKind};
use crate::measure::limits::is_on_measure;
use crate::measure::readings::RunMeasures;
use crate::measure::table::FAILOVERS;
use crate::outcome::verdict::{Judgement, Verdict, judge};
use crate::outcome::{Observed, Outcome};
use crate::registry::{AnySystem, PreparedScenario, remove_impossible_faults};
use crate::run::latency::Outage;
use crate::scenario::{
    Bound, CalmPhase, Chaos, ChaosKind, ChaosLimits, ChaosSettings, Expectation, ExpectedResult,
    Fault, Mistake, Scenario, Seed, for_one_node,
};
use crate::system::{Recommendation, RunTotals, TimingFigure, Tuning};
use interregnum_core::{NodeId, Span};
use std::collections::BTreeMap;

/// An entry of a comparison: a system with its settings and clients.
pub struct ComparedSystem<'r> {
    /// The system.
    pub system: &'r dyn AnySystem,
    /// The scenario of the system. Cluster, network, clocks, disks and faults are taken from the first entry instead.
    pub scenario: Scenario,
}

/// A comparison of several systems.
pub struct Comparison<'r> {
    entries: Vec<ComparedSystem<'r>>,
    /// The scenario that draws the faults for all entries. `None` if each entry runs its own.
    fault_source: Option<Box<dyn PreparedScenario>>,
    /// The kinds of random faults that are used.
    pub kinds: Vec<ChaosKind>,
    /// The kinds that the first scenario asks for but that another system does not survive.
    pub left_out: Vec<ChaosKind>,
}

/// An entry that cannot take part, with the mistakes in its scenario.
#[derive(Debug)]
pub struct UnfitSystem {
    /// The number of the entry, from 0.
    pub entry: usize,
    /// The mistakes in its scenario.
    pub mistakes: Vec<Mistake>,
}

impl<'r> Comparison<'r> {
    /// Prepares a comparison. It first finds the kinds of random faults that all systems claim to survive, and then
    /// limits the random faults of the first scenario to these.
    ///
    /// # Errors
    /// Fails if a system cannot run in the cluster of the first entry.
    ///
    /// # Panics
    /// Panics if `entries` is empty.
    pub fn new(entries: Vec<ComparedSystem<'r>>) -> Result<Self, UnfitSystem> {
        let mut first = entries[0].scenario.clone();
        if let Some(kind) = first.chaos.iter().flat_map(Chaos::special_kinds).next() {
            let message = format!("`{}` does not affect all systems alike", kind.name());
            let mistake = Mistake::new("chaos.kinds", message).with_help("leave it out");
            return Err(UnfitSystem { entry: 0, mistakes: vec![mistake] });
        }
        let mut kinds = ChaosKind::GENERAL.to_vec();
        kinds.retain(|kind| kind.is_comparable());
        for (number, entry) in entries.iter().enumerate() {
            let scenario = with_conditions_of(&first, &entry.scenario, Vec::new());
            let prepared = prepare(entry, number, &scenario)?;
            kinds.retain(|kind| prepared.survives().contains(kind));
        }
        let mut left_out = Vec::new();
        if let Some(chaos) = &mut first.chaos {
            let requested_kinds = chaos.kinds.take().unwrap_or_else(|| {
                let prepared = prepare(&entries[0], 0, &entries[0].scenario);
                prepared.map_or_else(|_| Vec::new(), |prepared| prepared.survives().to_vec())
            });
            left_out =
                requested_kinds.iter().copied().filter(|kind| !kinds.contains(kind)).collect();
            kinds.retain(|kind| requested_kinds.contains(kind));
            if kinds.is_empty() {
                let message = "no kind of fault is left: each must affect all systems alike, and all must survive it";
                return Err(UnfitSystem {
                    entry: entries.len() - 1,
                    mistakes: vec![Mistake::new("chaos.kinds", message)],
                });
            }
            chaos.settings = ChaosSettings::Fixed;
            chaos.limits = ChaosLimits::Tolerated;
            chaos.kinds = Some(kinds.clone());
        }
        let fault_source = prepare(&entries[0], 0, &first)?;
        Ok(Self { entries, fault_source: Some(fault_source), kinds, left_out })
    }

    /// Prepares a comparison in which each entry keeps its own cluster and its own faults.
    ///
    /// # Errors
    /// Fails if a scenario has a mistake.
    #[doc(hidden)]
    pub fn of_own_faults(entries: Vec<ComparedSystem<'r>>) -> Result<Self, UnfitSystem> {
        let mut kinds = Vec::new();
        for (number, entry) in entries.iter().enumerate() {
            let prepared = prepare(entry, number, &entry.scenario)?;
            let Some(chaos) = &entry.scenario.chaos else { continue };
            for kind in chaos.kinds.as_deref().unwrap_or(prepared.survives()) {
                if !kind.is_special() && !kinds.contains(kind) {
                    kinds.push(*kind);
                }
            }
        }
        Ok(Self { entries, fault_source: None, kinds, left_out: Vec::new() })
    }

    /// Returns the listed faults that an entry cannot have: the number of the entry, that of the fault, and the reason.
    #[doc(hidden)]
    #[must_use]
    pub fn impossible_listed_faults(&self) -> Vec<(usize, u32, String)> {
        let mut impossible = Vec::new();
        if self.fault_source.is_none() {
            return impossible;
        }
        let first = &self.entries[0].scenario;
        for (number, entry) in self.entries.iter().enumerate() {
            let mut scenario = with_conditions_of(first, &entry.scenario, first.faults.clone());
            for (index, fault) in (0..).zip(&mut scenario.faults) {
                fault.dice = fault.dice.or(Some(index));
            }
            for (fault, reason) in remove_impossible_faults(&mut scenario, entry.system) {
                impossible.push((number, fault.dice.unwrap_or_default(), reason));
            }
        }
        impossible
    }

    /// Returns the number of entries.
    #[must_use]
    #[expect(clippy::len_without_is_empty, reason = "there is always one")]
    pub const fn len(&self) -> usize {
        self.entries.len()
    }

    /// Runs and judges every entry with one seed, under the same faults. `show` gets the number and the outcome of each entry.
    ///
    /// # Errors
    /// Fails if a system cannot run under these faults.
    pub fn run(
        &self,
        seed: u64,
        show: &mut dyn FnMut(usize, &Outcome),
    ) -> Result<Vec<(Measurements, Judgement)>, UnfitSystem> {
        let conditions = self.shared_conditions(seed);
        let mut runs = Vec::new();
        for (number, entry) in self.entries.iter().enumerate() {
            let mut scenario = entry.scenario.clone();
            let mut left_out = Vec::new();
            if let Some(conditions) = &conditions {
                scenario = with_conditions_of(conditions, &scenario, conditions.faults.clone());
                scenario.network.set_delay_table(conditions.network.delay_table().cloned());
                left_out = remove_impossible_faults(&mut scenario, entry.system);
            }
            // A row keeps the limits of its file. A failure counts in the table even if the file expects it.
            scenario.expect = Expectation {
                observed: ExpectedResult::Held,
                invariant: None,
                ..entry.scenario.expect.clone()
            };
            // A minimum of a count says what the file's own faults and settings must exercise, and a row has others.
            scenario.expect.retain_limits(|it| it.bound == Bound::AtMost || is_on_measure(it));
            let outcome = prepare(entry, number, &scenario)?.run(seed);
            runs.push((scenario, outcome, left_out));
        }
        let thresholds = runs.iter().filter_map(|(_, outcome, _)| outcome.measures.as_ref());
        let threshold_ns = thresholds.map(|it| it.shortest_outage_ns).max().unwrap_or(0);
        let mut results = Vec::new();
        for (number, (scenario, mut outcome, left_out)) in runs.into_iter().enumerate() {
            // With some of the compared values, a listed fault may rightly have no effect. The limits of a file are meant for its
            // own threshold of outages.
            let judged = Outcome { idle_faults: Vec::new(), ..outcome.clone() };
            // The shared faults are listed, but they were drawn at random.
            let drawn_by = if conditions.is_some() { &self.entries[0].scenario } else { &scenario };
            let judgement =
                judge(&Scenario { chaos: drawn_by.chaos.clone(), ..scenario.clone() }, &judged);
            if let Some(measures) = &mut outcome.measures {
                measures.raise_threshold(threshold_ns, &outcome.latency.outages);
            }
            show(number, &outcome);
            let mut measured = Measurements::of(&outcome);
            for (fault, _) in left_out {
                *measured.spared.entry(fault.field()).or_default() += 1;
            }
            if judgement.verdict == Verdict::Failed {
                measured.broken_limits = u64::from(!outcome.is_failed());
                let scenario = Scenario { seed: Some(Seed(seed)), ..scenario };
                measured.failures.push(FailedRun { scenario, outcome: judged });
            }
            results.push((measured, judgement));
        }
        Ok(results)
    }

    /// Returns the first scenario with the faults of this seed in its list, or `None` if each entry has its own faults.
    fn shared_conditions(&self, seed: u64) -> Option<Scenario> {
        let first = &self.entries[0].scenario;
        let mut conditions =
            self.fault_source.as_ref()?.explicit(seed).unwrap_or_else(|| first.clone());
        let listed = Vec::from_iter(first.faults.iter().map(without_time_and_target));
        let mut faults = Vec::new();
        for (number, fault) in (0..).zip(&conditions.faults) {
            let is_listed = first.chaos.is_none()
                || !listed.is_empty() && listed.contains(&without_time_and_target(fault));
            let shared =
                if is_listed { Some(fault.clone()) } else { comparable_random_fault(fault) };
            // A fault keeps the number of its random generator, so leaving out other faults does not change it.
            let has_moved = faults.len() != number as usize;
            let dice = fault.dice.or(has_moved.then_some(number));
            faults.extend(shared.map(|shared| Fault { dice, ..shared }));
        }
        conditions.faults = faults;
        Some(conditions)
    }

    /// Evaluates the runs of entries that differ only in `setting`. `measurements` has the results of the entries, in
    /// their order.
    ///
    /// # Errors
    /// Fails if a system cannot run in the cluster of the first entry.
    pub fn evaluate_setting(
        &self,
        setting: &str,
        measurements: &[Measurements],
    ) -> Result<SettingEvaluation, UnfitSystem> {
        let first = &self.entries[0].scenario;
        let mut evaluation = SettingEvaluation::default();
        let mut smallest_figure = None;
        for (number, (entry, measured)) in self.entries.iter().zip(measurements).enumerate() {
            let conditions = if self.fault_source.is_some() { first } else { &entry.scenario };
            let scenario = with_conditions_of(conditions, &entry.scenario, Vec::new());
            let prepared = prepare(entry, number, &scenario)?;
            let Tuning { figures, optimum } = prepared.tuning(measured.run_totals());
            let first_figure = figures.first().and_then(|figure| figure.measured);
            if first_figure.is_some()
                && (smallest_figure.is_none() || first_figure < smallest_figure)
            {
                smallest_figure = first_figure;
                evaluation.optimum =
                    optimum.filter(|(path, _)| *path == setting).map(|(_, values)| values);
            }
            evaluation.figures.push(figures);
        }
        Ok(evaluation)
    }
}

/// The evaluation of different values of one setting.
#[derive(Clone, Debug, Default)]
pub struct SettingEvaluation {
    /// For each entry, the figures on which the choice of a value depends.
    pub figures: Vec<Vec<TimingFigure>>,
    /// The value that the formulas of the system recommend. They use the measurements of the entry whose first figure
    /// is smallest.
    pub optimum: Option<Recommendation>,
}

fn prepare(
    entry: &ComparedSystem<'_>,
    number: usize,
    scenario: &Scenario,
) -> Result<Box<dyn PreparedScenario>, UnfitSystem> {
    entry.system.prepare(scenario).map_err(|mistakes| UnfitSystem { entry: number, mistakes })
}

/// Returns the scenario `own` with the cluster, network, disks, clocks and times of `conditions`, and with `faults`.
fn with_conditions_of(conditions: &Scenario, own: &Scenario, faults: Vec<Fault>) -> Scenario {
    Scenario {
        cluster: conditions.cluster.clone(),
        network: conditions.network.clone(),
        disks: conditions.disks.clone(),
        clocks: conditions.clocks.clone(),
        duration: conditions.duration,
        // The faults must not last longer for the system that does worse.
        calm: CalmPhase { waits_up_to: None, ..conditions.calm.clone() },
        chaos: None,
        faults,
        expect: Expectation::default(),
        ..own.clone()
    }
}

/// Returns a random fault without the fields that depend on one system. Faults of clients are left out, because the clients of
/// the systems differ.
fn comparable_random_fault(fault: &Fault) -> Option<Fault> {
    let hits_clients = fault.is(ChaosKind::ReadsOnly)
        || fault.targets().iter().any(|target| target.as_client(&[]).is_some());
    (!hits_clients).then(|| fault.for_any_system())
}

/// Returns the part that all occurrences of a repeated fault have in common.
fn without_time_and_target(fault: &Fault) -> Fault {
    Fault { at: Default::default(), dice: None, every: None, ..for_one_node(fault, NodeId(0)) }
}

/// The largest number of failed runs to keep for each entry.
const MAX_FAILURES: usize = 3;

/// A failed run, with everything needed to repeat it.
#[derive(Clone, Debug)]
pub struct FailedRun {
    /// The scenario of this run, including its seed.
    pub scenario: Scenario,
    /// The outcome of the run.
    pub outcome: Outcome,
}

/// Measurements of one system, from one run or several. A failed run ends at its failure, so it is counted but not
/// measured.
#[derive(Clone, Debug, Default)]
pub struct Measurements {
    /// The number of runs.
    pub runs: u64,
    /// The number of runs that violated a property or stalled.
    pub failed: u64,
    /// The number of other runs that broke a limit of their scenario. They are measured.
    pub broken_limits: u64,
    /// The first runs that failed or broke a limit, at most three.
    pub failures: Vec<FailedRun>,
    /// The number of runs that ended early because they reached a limit.
    pub cut_short: u64,
    /// Outages between the start and the calm phase, in all runs that did not fail: clients waited, and none was served.
    pub outages: Vec<Outage>,
    /// The virtual time of these runs, in nanoseconds.
    pub virtual_ns: u64,
    /// The number of failovers. Of several roles, the one with most counts in each run.
    pub leaders: u64,
    /// The number of successful calls.
    pub served: u64,
    /// The number of messages sent.
    pub messages: u64,
    /// The number of records written.
    pub writes: u64,
    /// The number of faults of each kind that were left out because the system cannot have them.
    pub spared: BTreeMap<&'static str, u64>,
    /// The faults of the first run: beginning and end in nanoseconds, and a description.
    pub faults: Vec<(u64, u64, String)>,
    /// The outages of the first run, and its length in nanoseconds.
    pub first: (Vec<Outage>, u64),
    /// All counters of these runs.
    pub counts: BTreeMap<String, u64>,
}

impl Measurements {
    /// Returns the measurements of one run.
    #[must_use]
    pub fn of(outcome: &Outcome) -> Self {
        let measures = outcome.measures.clone().unwrap_or_else(|| RunMeasures {
            until_ns: outcome.calm_began_ns(),
            ..RunMeasures::default()
        });
        let outages = measures.outages_among(&outcome.latency.outages);
        let faults = fault_times(outcome);
        let first = (outages.clone(), outcome.virtual_ns);
        let one_run = Self { runs: 1, faults, first, ..Self::default() };
        if outcome.is_failed() {
            return Self { failed: 1, ..one_run };
        }
        let count = |name: &str| outcome.counts.get(name).copied().unwrap_or(0);
        Self {
            cut_short: u64::from(matches!(outcome.observed, Observed::Inconclusive(_))),
            outages,
            virtual_ns: outcome.virtual_ns,
            leaders: measures.get(FAILOVERS.name).map_or(0, |reading| reading.value),
            served: count("served"),
            messages: count("sent"),
            writes: count("written"),
            counts: outcome.counts.clone(),
            ..one_run
        }
    }

    /// Adds the measurements of a later run.
    pub fn add(&mut self, later: Self) {
        if self.runs == 0 {
            *self = later;
            return;
        }
        self.runs += later.runs;
        self.failed += later.failed;
        self.broken_limits += later.broken_limits;
        self.failures.extend(later.failures);
        self.failures.truncate(MAX_FAILURES);
        self.cut_short += later.cut_short;
        self.outages.extend(later.outages);
        self.virtual_ns = self.virtual_ns.saturating_add(later.virtual_ns);
        self.leaders += later.leaders;
        self.served += later.served;
        self.messages += later.messages;
        self.writes += later.writes;
        for (kind, times) in later.spared {
            *self.spared.entry(kind).or_default() += times;
        }
        for (name, count) in later.counts {
            *self.counts.entry(name).or_default() += count;
        }
    }

    /// Returns the totals from which figures are computed. They exclude failed runs.
    #[must_use]
    pub const fn run_totals(&self) -> RunTotals<'_> {
        let runs = self.runs - self.failed;
        RunTotals { runs, lasted: Span::nanos(self.virtual_ns), counts: &self.counts }
    }

    /// Returns a percentile of the lengths of outages, given in thousandths. Returns `None` if there was no outage.
    #[must_use]
    pub fn outage_percentile_ns(&self, per_mille: usize) -> Option<u64> {
        let mut lengths: Vec<_> = self.outages.iter().map(|outage| outage.lasted_ns).collect();
        lengths.sort_unstable();
        let rank = (lengths.len() * per_mille).div_ceil(1_000).max(1);
        lengths.get(rank - 1).copied()
    }
}

/// Returns the beginning, end and description of each fault from the highlights. Links that the calm phase cuts are
/// left out.
fn fault_times(outcome: &Outcome) -> Vec<(u64, u64, String)> {
    let mut faults: Vec<(&Highlight, u64)> = Vec::new();
    for highlight in &outcome.highlights {
        match highlight.kind {
            HighlightKind::Calm => break,
            HighlightKind::FaultBegan => faults.push((highlight, outcome.virtual_ns)),
            HighlightKind::FaultEnded => {
                if let Some((_, end)) = faults.iter_mut().rfind(|it| it.0.fault == highlight.fault)
                {
                    *end = highlight.at_ns;
                }
            }
            _ => {}
        }
    }
    faults.into_iter().map(|(began, end)| (began.at_ns, end, began.what.clone())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outcome::undeployable_outcome;

    #[test]
    fn only_the_time_before_the_calm_phase_is_compared() {
        const UNIT: u64 = 10_000_000;
        let mut outcome = undeployable_outcome(1, &[]);
        let highlight = |at_ns: u64, kind, what: &str| Highlight {
            at_ns: at_ns * UNIT,
            node: None,
            kind,
            what: what.into(),
            fault: None,
        };
        outcome.virtual_ns = 200 * UNIT;
        outcome.highlights = vec![
            highlight(10, HighlightKind::FaultBegan, "fault 0: crash on {n1}"),
            highlight(100, HighlightKind::Calm, "calm; core {n0, n1}"),
            highlight(100, HighlightKind::FaultBegan, "calm: partition on {n0, n2}"),
        ];
        let outage = |at: u64, lasted: u64| Outage { at_ns: at * UNIT, lasted_ns: lasted * UNIT };
        outcome.latency.outages = vec![outage(10, 20), outage(90, 30), outage(150, 10)];
        let measured = Measurements::of(&outcome);
        assert_eq!(measured.outages, [outage(10, 20), outage(90, 10)]);
        assert_eq!(measured.faults, [(10 * UNIT, 200 * UNIT, "fault 0: crash on {n1}".to_owned())]);
    }
}

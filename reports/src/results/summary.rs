//! Sums up all runs of one scenario in a limited amount of memory.

use super::caveats::CaveatSums;
use crate::doubts::{InconclusiveRun, PlannedChanges};
use crate::explanation::{Explanation, NodeNames};
use crate::failure::InvestigatedFailure;
use crate::results::distribution::Distributions;
use crate::story::Story;
use crate::{KeptRun, RunRecord, ScenarioInfo, format_count};
use interregnum_sim::campaign::Seeds;
use interregnum_sim::campaign::investigation::Examination;
use interregnum_sim::check::Finding;
use interregnum_sim::outcome::verdict::{Verdict, VerdictTally};
use interregnum_sim::outcome::{FaultCount, Focus, Observed, Outcome, PropertyOutcome, as_hex};
use interregnum_sim::run::latency::Latency;
use interregnum_sim::scenario::{ChaosKind, Scenario};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use sums::{add_counts, add_property};
use sweep::{SweepCell, SweepTable};

mod conditions;
mod limits;
mod part_seeds;
mod stories;
mod sums;
pub(crate) mod sweep;

pub(crate) use conditions::Conditions;
pub(crate) use limits::MeasureLimit;
pub(crate) use part_seeds::PartSeeds;
pub(crate) use sums::combine_properties;

/// The highest number of complete runs that are kept because they did not pass.
const MAX_KEPT: usize = 12;
/// The highest number of runs of one scenario that are recorded step by step.
const MAX_RECORDED: usize = 3;
/// The highest number of outages of a kept run, which only its pictures need.
const MAX_OUTAGES: usize = 4_096;
/// The highest number of runs that are kept as one line each.
const MAX_LINES: usize = 1_000;

/// The results of all runs of one scenario. All reports are made from this data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ScenarioSummary {
    /// The scenario.
    #[serde(flatten)]
    pub case: ScenarioInfo,
    /// The requested seeds. In a campaign, these are its first seed and the number of runs.
    pub seeds: Seeds,
    /// The seeds that each shard has run, if a campaign has several shards. It lacks shards that an earlier version merged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) seeds_of_parts: Option<Vec<PartSeeds>>,
    /// The number of runs.
    pub runs: u64,
    /// The number of runs that met the expectation.
    pub passed: u64,
    /// The number of runs that failed the expectation.
    pub failed: u64,
    /// The number of runs that could not be judged.
    pub inconclusive: u64,
    /// The number of runs that did not show the expected failure. Another seed may show it.
    pub silent: u64,
    /// The number of runs by kind of result.
    pub observed: BTreeMap<String, u64>,
    /// The number of delivered events in all runs.
    pub events: u64,
    /// The virtual time of all runs together.
    pub virtual_ns: u64,
    /// The properties, in the order of the first run.
    pub properties: Vec<PropertySum>,
    /// The number of faults, by kind.
    pub faults: BTreeMap<String, FaultSum>,
    /// The sums of the runs' counts, by name. Of a count whose name begins with `max_`, this is the greatest.
    pub counts: BTreeMap<String, u64>,
    /// The reasons why the findings cover less than usual.
    pub caveats: CaveatSums,
    /// The first runs that did not pass. Failed ones come before inconclusive ones.
    pub kept: Vec<KeptRun>,
    /// The first run that passed.
    pub example: Option<KeptRun>,
    /// The first runs, one line each.
    pub lines: Vec<RunLine>,
    /// The names of the findings that the runs showed. Used only by campaigns, which keep no runs here.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub findings: BTreeSet<String>,
    /// The explanations of some of the kept runs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) explanations: Vec<Explanation>,
    /// The probes that the system lists for this scenario and for no earlier one.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) probes: BTreeSet<String>,
    /// The first run with the most serious doubt in a campaign, which keeps no runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) first_inconclusive: Option<InconclusiveRun>,
    /// The changes of members that the scenario asks for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    changes: Option<PlannedChanges>,
    /// The longest outage of a run that passed, if it was long.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    long_outage_ns: Option<u64>,
    /// The counts on which the verdict is based.
    tally: VerdictTally,
    /// True if the runs had real processes, so that their times are real.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) live: bool,
    /// True if each `sometimes` assertion must be true in one of the runs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    requires_sometimes: bool,
    /// The names of the nodes, if they have kinds.
    #[serde(default, skip_serializing_if = "NodeNames::is_empty")]
    pub(crate) node_names: NodeNames,
    /// The ids of the properties that belong to lower layers of the system.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) lower_properties: Vec<String>,
    /// The distributions of the measures.
    #[serde(default, skip_serializing_if = "Distributions::is_empty")]
    pub(crate) distributions: Distributions,
    /// The limits of the scenario on these measures.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    limits: Vec<MeasureLimit>,
    /// The run with the worst value of a broken limit, or else of the first measure, if a report shows it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) worst: Option<Box<KeptRun>>,
    /// The story of that run, or of the only one, unless it has violated a property.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) story: Option<Story>,
    /// The settings, the assumptions and the planted bugs. Results of earlier versions lack them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) conditions: Option<Conditions>,
    /// For each kind of fault, the ids of the properties that were exercised in a run in which it had an effect.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    exercised_under: BTreeMap<String, BTreeSet<String>>,
    /// The runs with each single lasting fault, if the seeds of the scenario go through those.
    #[serde(default, skip_serializing_if = "SweepTable::is_empty")]
    pub(crate) sweep: SweepTable,
}

/// The results of one property in all runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PropertySum {
    /// The property with the sums of its counts. `verdict` is the most important one.
    #[serde(flatten)]
    pub total: PropertyOutcome,
    /// The number of runs in which the property was exercised.
    pub exercised_runs: u64,
    /// The number of runs in which the property failed.
    pub violated_runs: u64,
}

/// The number of faults of one kind in all runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FaultSum {
    /// The number of planned faults.
    pub offered: u64,
    /// The number of faults that found a target.
    pub fired: u64,
    /// The number of faults that had an effect.
    pub bit: u64,
}

/// A run of which only one line is kept.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RunLine {
    /// The seed.
    #[serde(with = "as_hex")]
    #[schemars(with = "String")]
    pub seed: u64,
    /// The verdict on the run.
    pub verdict: Verdict,
    /// The kind of result.
    pub observed: String,
    /// The virtual time at the end of the run.
    pub virtual_ns: u64,
    /// The number of delivered events.
    pub events: u64,
}

impl ScenarioSummary {
    /// Returns a summary without runs.
    #[must_use]
    pub fn new(case: ScenarioInfo, scenario: &Scenario, seeds: Seeds) -> Self {
        Self {
            case,
            seeds,
            seeds_of_parts: None,
            runs: 0,
            passed: 0,
            failed: 0,
            inconclusive: 0,
            silent: 0,
            observed: BTreeMap::new(),
            events: 0,
            virtual_ns: 0,
            properties: Vec::new(),
            faults: BTreeMap::new(),
            counts: BTreeMap::new(),
            caveats: CaveatSums::default(),
            kept: Vec::new(),
            example: None,
            lines: Vec::new(),
            findings: BTreeSet::new(),
            explanations: Vec::new(),
            probes: BTreeSet::new(),
            first_inconclusive: None,
            changes: PlannedChanges::of(scenario),
            limits: MeasureLimit::all_of(scenario),
            long_outage_ns: None,
            tally: VerdictTally::new(scenario),
            live: false,
            requires_sometimes: false,
            node_names: NodeNames::default(),
            lower_properties: Vec::new(),
            distributions: Distributions::default(),
            worst: None,
            story: None,
            conditions: None,
            exercised_under: BTreeMap::new(),
            sweep: SweepTable::default(),
        }
    }

    /// Lists the probes that runs of the scenario can reach, so that reports can name those that none did.
    #[must_use]
    pub fn with_probes(self, probes: &[&str], earlier: &[Self]) -> Self {
        let listing: Vec<_> = earlier
            .iter()
            .filter(|it| !it.probes.is_empty() && it.case.system == self.case.system)
            .collect();
        let new =
            probes.iter().filter(|probe| listing.iter().all(|it| !it.probes.contains(**probe)));
        Self { probes: new.map(|probe| (*probe).to_owned()).collect(), ..self }
    }

    /// Decides if the scenario is inconclusive as long as a `sometimes` assertion has been true in none of its runs.
    #[must_use]
    pub fn requiring_sometimes(self, requires_sometimes: bool) -> Self {
        Self { requires_sometimes, ..self }
    }

    /// Marks the runs as those of real processes.
    #[must_use]
    pub fn of_real_processes(self) -> Self {
        Self { live: true, ..self }
    }

    pub(crate) const fn kind_of_time(&self) -> &'static str {
        if self.live { "real time" } else { "virtual time" }
    }

    /// Returns the verdict on all runs, or None without runs. If requested seeds were not run or there is a doubt,
    /// the verdict is inconclusive unless a run failed.
    #[must_use]
    pub fn verdict(&self) -> Option<Verdict> {
        let is_decided = self.is_complete() && self.doubt().is_none() || self.failed > 0;
        (self.runs > 0)
            .then(|| if is_decided { self.tally.verdict() } else { Verdict::Inconclusive })
    }

    /// Returns the reason if the runs together prove too little, although each may have passed.
    pub(crate) fn doubt(&self) -> Option<String> {
        if self.expects_failure() {
            return None;
        }
        if self.requires_sometimes
            && let Some(unmet) = self.properties.iter().find(|sum| sum.total.is_unmet_sometimes())
        {
            return Some(format!("`{}` was true in no run", unmet.total.id));
        }
        self.changes?.doubt(self.passed, &self.counts)
    }

    /// Returns true if the scenario failed only because no seed showed the failure that it expects.
    fn lacks_expected_failure(&self) -> bool {
        self.failed == 0 && self.verdict() == Some(Verdict::Failed)
    }

    /// Returns the numbers of runs that reports show as failed, as inconclusive, and as without the expected failure.
    /// If no seed showed that failure, every run has failed.
    pub(crate) fn not_passed_counts(&self) -> [u64; 3] {
        if self.lacks_expected_failure() {
            return [self.undecided(), 0, 0];
        }
        [self.failed, self.inconclusive, self.silent]
    }

    pub(crate) fn long_outage_ns(&self) -> Option<u64> {
        if self.expects_failure() { None } else { self.long_outage_ns }
    }

    /// Returns the words that follow the verdict if a run has passed in spite of a long outage.
    pub(crate) fn outage_remark(&self) -> String {
        let Some(nanos) = self.long_outage_ns() else {
            return String::new();
        };
        let limit = if self.runs > 1 { "up to " } else { "" };
        format!(", but no client was served for {limit}{}", crate::formatting::format_time(nanos))
    }

    /// Returns true if every requested seed was run.
    #[must_use]
    pub const fn is_complete(&self) -> bool {
        self.runs >= self.seeds.count
    }

    /// Describes the number of nodes, which seeds may choose at random.
    pub(crate) fn describe_nodes(&self) -> String {
        let mut runs = self.runs_to_explain().chain(&self.example);
        match runs.find_map(|run| run.outcome.nodes_drawn()) {
            None => format_count(u64::from(self.case.nodes), "node"),
            Some(nodes) if self.runs == 1 => format_count(u64::from(nodes), "node"),
            Some(_) => "clusters of random sizes".to_owned(),
        }
    }

    /// Describes the seeds, and how many of them were run if that is not all.
    #[must_use]
    pub(crate) fn describe_seeds(&self) -> String {
        if let Some(parts) = &self.seeds_of_parts {
            part_seeds::describe(self.seeds, parts)
        } else if self.is_complete() {
            self.seeds.to_string()
        } else if self.seeds.count == 1 {
            format!("{}, without a result", self.seeds)
        } else {
            format!("{} of {}", self.runs, self.seeds)
        }
    }

    /// Returns the number of runs that neither passed nor failed. The sum saturates, because a stored file may contain
    /// any numbers.
    #[must_use]
    pub(crate) const fn undecided(&self) -> u64 {
        self.inconclusive.saturating_add(self.silent)
    }

    #[must_use]
    pub(crate) const fn expects_failure(&self) -> bool {
        self.tally.expects_failure()
    }

    /// Returns true if the scenario expects that its planted bug is caught.
    #[must_use]
    pub const fn expects_planted_bug(&self) -> bool {
        self.expects_failure() && self.case.mutant.is_some()
    }

    /// Returns true if the planted bug was caught, as the scenario expects. The verdict is then `Passed`.
    #[must_use]
    pub(crate) fn is_bug_caught(&self) -> bool {
        self.expects_planted_bug() && self.verdict() == Some(Verdict::Passed)
    }

    /// Returns how many of the `passed` runs caught a planted bug: all of them or none.
    #[must_use]
    pub(crate) const fn caught(&self) -> u64 {
        if self.expects_planted_bug() { self.passed } else { 0 }
    }

    /// Adds a run.
    pub fn add_run(&mut self, record: &RunRecord<'_>) {
        let RunRecord { outcome, judgement, .. } = *record;
        self.tally.add(judgement);
        self.add_to_sums(record);
        if self.lines.len() < MAX_LINES {
            let Outcome { seed, virtual_ns, events, .. } = *outcome;
            let observed = crate::formatting::observed_text(&outcome.observed).to_owned();
            let verdict = judgement.verdict;
            self.lines.push(RunLine { seed, verdict, observed, virtual_ns, events });
        }
        self.keep_run(record);
        if self.lacks_expected_failure() {
            for run in &mut self.kept {
                run.judgement.verdict = Verdict::Failed;
            }
            for line in &mut self.lines {
                line.verdict = Verdict::Failed;
            }
        }
    }

    /// Adds a run of a campaign, which keeps only sums. A campaign that lacks an expected failure is inconclusive.
    pub(crate) fn add_campaign_run(&mut self, record: &RunRecord<'_>) {
        if !self.expects_failure() || record.judgement.verdict != Verdict::Inconclusive {
            self.tally.add(record.judgement);
        }
        let is_worse =
            self.first_inconclusive.as_ref().is_none_or(|it| record.judgement.doubt > it.doubt);
        if record.judgement.verdict == Verdict::Inconclusive && is_worse {
            let reason = record.judgement.reasons.first().cloned().unwrap_or_default();
            self.first_inconclusive = Some(InconclusiveRun {
                seed: record.outcome.seed,
                reason,
                doubt: record.judgement.doubt,
            });
        }
        self.add_to_sums(record);
        self.seeds.count = self.runs;
    }

    /// Adds the results of a run to all sums. [`Self::merge`] must add the same fields.
    fn add_to_sums(&mut self, record: &RunRecord<'_>) {
        let RunRecord { outcome, judgement, .. } = *record;
        self.runs += 1;
        match judgement.verdict {
            Verdict::Inconclusive if self.is_silent(record) => self.silent += 1,
            Verdict::Passed => self.passed += 1,
            Verdict::Failed => self.failed += 1,
            Verdict::Inconclusive => self.inconclusive += 1,
        }
        let observed = crate::formatting::observed_text(&outcome.observed).to_owned();
        *self.observed.entry(observed).or_default() += 1;
        self.events = self.events.saturating_add(outcome.events);
        self.virtual_ns = self.virtual_ns.saturating_add(outcome.virtual_ns);
        if record.judgement.verdict == Verdict::Passed {
            // The calm phase may cut the clients off from all that they need.
            let calm_ns = crate::story::words::calm_began_ns(outcome).unwrap_or(u64::MAX);
            let outages = outcome.latency.outages.iter().filter(|outage| outage.at_ns < calm_ns);
            let mut latency = Latency { outages: outages.copied().collect(), ..Latency::default() };
            for outage in &mut latency.outages {
                outage.lasted_ns = outage.lasted_ns.min(calm_ns - outage.at_ns);
            }
            let outage = latency.long_outage(outcome.virtual_ns);
            self.long_outage_ns = self.long_outage_ns.max(outage.map(|time| time.as_nanos()));
        }
        for property in &outcome.properties {
            add_property(&mut self.properties, PropertySum::of(property));
        }
        for fault in &outcome.faults {
            let FaultCount { offered, fired, bit, .. } = *fault;
            let sum = self.faults.entry(fault.kind.clone()).or_default();
            sum.add(FaultSum { offered, fired, bit });
            if bit > 0 {
                let ids = self.exercised_under.entry(fault.kind.clone()).or_default();
                for property in &outcome.properties {
                    let is_exercised =
                        property.exercised > 0 && property.verdict != Finding::NotJudged;
                    if is_exercised && !ids.contains(&property.id) {
                        ids.insert(property.id.clone());
                    }
                }
            }
        }
        if let Some(Focus::Single { fault, had_effect }) = &outcome.focus
            && !self.sweep.is_empty()
        {
            self.sweep.add(&fault.fault, &fault.target, SweepCell(1, (*had_effect).into()));
        }
        add_counts(&mut self.counts, &outcome.counts);
        self.caveats.add(outcome);
    }

    /// Adds the sums of another summary of the same scenario.
    pub(crate) fn merge(&mut self, other: &Self) {
        for (sum, added) in [
            (&mut self.runs, other.runs),
            (&mut self.passed, other.passed),
            (&mut self.failed, other.failed),
            (&mut self.inconclusive, other.inconclusive),
            (&mut self.silent, other.silent),
            (&mut self.events, other.events),
            (&mut self.virtual_ns, other.virtual_ns),
        ] {
            *sum = sum.saturating_add(added);
        }
        self.long_outage_ns = self.long_outage_ns.max(other.long_outage_ns);
        self.seeds.count = self.runs;
        if let Some(parts) = &other.seeds_of_parts {
            self.seeds_of_parts.get_or_insert_default().extend(parts);
        }
        self.tally.merge(&other.tally);
        add_counts(&mut self.observed, &other.observed);
        add_counts(&mut self.counts, &other.counts);
        for (kind, added) in &other.faults {
            self.faults.entry(kind.clone()).or_default().add(*added);
        }
        for (kind, ids) in &other.exercised_under {
            self.exercised_under.entry(kind.clone()).or_default().extend(ids.iter().cloned());
        }
        self.caveats.merge(&other.caveats);
        self.sweep.merge(&other.sweep);
        for property in &other.properties {
            add_property(&mut self.properties, property.clone());
        }
        self.findings.extend(other.findings.iter().cloned());
        let inconclusive =
            self.first_inconclusive.take().into_iter().chain(other.first_inconclusive.clone());
        self.first_inconclusive = inconclusive
            .min_by_key(|run| (Reverse(run.doubt), run.seed.wrapping_sub(self.seeds.first)));
    }

    /// Keeps the run if it is one of the first that did not pass, ordered from the worst verdict, or the first that
    /// passed.
    fn keep_run(&mut self, record: &RunRecord<'_>) {
        let verdict = record.judgement.verdict;
        let to_kept_run = || {
            let RunRecord { outcome, judgement, replay, .. } = *record;
            let mut outcome = outcome.clone();
            outcome.latency.outages.truncate(MAX_OUTAGES);
            KeptRun::new(outcome, judgement.clone(), replay.to_owned())
        };
        // One run that passed is enough as an example.
        if verdict == Verdict::Passed {
            self.example.get_or_insert_with(to_kept_run);
            return;
        }
        if self.is_silent(record) && !self.kept.is_empty() {
            return;
        }
        // Failed runs keep the order of their seeds. Among the others, the most serious doubt comes first.
        let index = self.kept.partition_point(|run| match (run.judgement.verdict, verdict) {
            (Verdict::Failed, _) => true,
            (_, Verdict::Failed) => false,
            _ => run.judgement.doubt >= record.judgement.doubt,
        });
        if index < MAX_KEPT {
            self.kept.insert(index, to_kept_run());
            self.kept.truncate(MAX_KEPT);
        }
    }

    /// Returns true if the scenario expects a failure that this run did not show.
    fn is_silent(&self, record: &RunRecord<'_>) -> bool {
        record.judgement.verdict == Verdict::Inconclusive
            && record.outcome.observed == Observed::Held
            && self.tally.expects_failure()
    }

    /// Returns the runs to explain: those that did not pass, or the first run that shows the expected failure.
    pub(crate) fn runs_to_explain(&self) -> impl Iterator<Item = &KeptRun> {
        let expected_failure = self.example.iter().filter(|run| run.outcome.violation.is_some());
        let has_passed = self.verdict() == Some(Verdict::Passed);
        let not_passed: &[KeptRun] = if has_passed { &[] } else { &self.kept };
        not_passed.iter().chain(expected_failure)
    }

    /// Returns the failing runs to record step by step: the first of each property, and then those that exceeded a limit
    /// of the scenario. There are at most three.
    pub fn runs_to_record(&mut self) -> Vec<&mut KeptRun> {
        let has_passed = self.verdict() == Some(Verdict::Passed);
        let has_limits = !self.expects_failure();
        let not_passed: &mut [KeptRun] = if has_passed { &mut [] } else { &mut self.kept };
        let mut chosen = Vec::<&mut KeptRun>::new();
        let mut over_limit = Vec::new();
        for run in not_passed.iter_mut().chain(&mut self.example) {
            if run.outcome.observed == Observed::Held {
                if has_limits && run.judgement.verdict == Verdict::Failed {
                    over_limit.push(run);
                }
            } else if chosen.iter().all(|other| other.failure_name() != run.failure_name()) {
                chosen.push(run);
            }
        }
        chosen.append(&mut over_limit);
        chosen.truncate(MAX_RECORDED);
        chosen
    }

    /// Returns true if a report on several scenarios gives this one a section. In a campaign it needs a finding.
    pub(crate) fn is_explained(&self, is_campaign: bool) -> bool {
        if is_campaign {
            !self.findings.is_empty() || !self.kept.is_empty()
        } else {
            self.verdict() != Some(Verdict::Passed)
        }
    }

    /// Explains the [runs to record](Self::runs_to_record). `examine` makes the runs that one of them needs.
    pub fn explain_runs<'i>(&mut self, examine: impl Fn(&KeptRun) -> Examination<'i>) {
        let runs = self.runs_to_record().into_iter();
        self.explanations =
            runs.map(|run| InvestigatedFailure::new(examine(run), run).explanation).collect();
    }

    /// Adds the explanations of kept runs.
    pub fn add_explanations(&mut self, explanations: impl IntoIterator<Item = Explanation>) {
        self.explanations.extend(explanations);
    }

    pub(crate) fn explanation(&self, run: &KeptRun) -> Option<&Explanation> {
        self.explanations.iter().find(|explanation| explanation.seed == run.outcome.seed)
    }

    /// Returns true if a run has exercised the property while this kind of fault had an effect in it. Results of earlier
    /// versions know both only for all runs together.
    pub(crate) fn was_exercised_under(&self, property: &PropertyOutcome, kind: &str) -> bool {
        if let Some(ids) = self.exercised_under.get(kind) {
            return ids.contains(&property.id);
        }
        self.faults.get(kind).is_some_and(|sum| sum.bit > 0)
            && self
                .properties
                .iter()
                .any(|sum| sum.total.id == property.id && sum.exercised_runs > 0)
    }

    /// Returns false only for a kind of fault that is known to be beyond the system's claims.
    pub(crate) fn claims_to_survive(&self, kind: &str) -> bool {
        let Some(conditions) = &self.conditions else { return true };
        let Some(kind) = ChaosKind::GENERAL.iter().find(|known| known.field() == kind) else {
            return true;
        };
        conditions.tolerated.iter().any(|name| name == kind.name())
    }

    /// Describes the caveats, one sentence each.
    pub(crate) fn caveat_lines(&self) -> Vec<String> {
        self.with_doubt(&self.caveats.lines(self.runs))
    }

    /// Like [`Self::caveat_lines`], but a range that has passed gets at most two.
    pub(crate) fn brief_caveat_lines(&self) -> Vec<String> {
        if self.runs == 1 || self.verdict() != Some(Verdict::Passed) {
            return self.caveat_lines();
        }
        self.with_doubt(&self.caveats.brief_lines(self.runs, "`--verbose` names them"))
    }

    fn with_doubt(&self, lines: &[String]) -> Vec<String> {
        self.doubt()
            .into_iter()
            .chain(lines.iter().map(|line| self.node_names.translate(line)))
            .collect()
    }

    /// Returns true if too many runs of a campaign were inconclusive. Those of version 0.1.6 and earlier are in no tally.
    pub(crate) fn has_too_many_inconclusive(&self) -> bool {
        let untallied = self.runs.saturating_sub(self.silent).saturating_sub(self.tally.runs());
        untallied > self.runs / 2
            || self.inconclusive > 0 && self.tally.verdict() == Verdict::Inconclusive
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_data;

    fn outcome(verdict: Finding, exercised: u64, violated: u64) -> PropertyOutcome {
        PropertyOutcome { verdict, exercised, violated, ..test_data::property(Finding::Held) }
    }

    #[test]
    fn a_required_sometimes_must_be_true_in_one_run() {
        let verdict = |is_required, times_true: [u64; 2]| {
            let runs = times_true.map(|times| {
                let mut run = test_data::outcome(0, Observed::Held, 0);
                run.properties[1].id = "sometimes: rare".to_owned();
                run.properties[1].exercised = times;
                run
            });
            test_data::summary("t", 2, &runs).requiring_sometimes(is_required).verdict()
        };
        assert_eq!(verdict(true, [0, 0]), Some(Verdict::Inconclusive));
        assert_eq!(verdict(true, [0, 1]), Some(Verdict::Passed));
        assert_eq!(verdict(false, [0, 0]), Some(Verdict::Passed));
    }

    /// Counts of runs that did not judge a property must not be mixed with those that did.
    #[test]
    fn only_runs_that_judged_are_counted() {
        let not_judged = outcome(Finding::NotJudged, 7, 3);
        let held = outcome(Finding::Held, 5, 0);
        let orders: [&[&PropertyOutcome]; 3] = [
            &[&not_judged, &held, &held],
            &[&held, &not_judged, &held],
            &[&held, &held, &not_judged],
        ];
        for order in orders {
            let mut sums = Vec::new();
            for property in order {
                add_property(&mut sums, PropertySum::of(property));
            }
            let total = &sums[0].total;
            assert_eq!(
                (total.verdict, total.exercised, total.violated, sums[0].exercised_runs),
                (Finding::Held, 10, 0, 2)
            );
        }
        let mut sums = Vec::new();
        add_property(&mut sums, PropertySum::of(&not_judged));
        add_property(&mut sums, PropertySum::of(&not_judged));
        assert_eq!((sums[0].total.verdict, sums[0].total.violated), (Finding::NotJudged, 6));
    }
}

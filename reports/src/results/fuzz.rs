//! Contains the results of `fuzz` as data. They are stored in the journal of a campaign, and all reports are made from
//! them. Their size depends on the number of scenarios and findings, not on the number of runs.

use crate::doubts::describe_inconclusive;
use crate::formatting::{format_count, format_number};
use crate::json::{CommandResults, CommandVerdict, FORMAT_VERSION};
use crate::results::summary::PartSeeds;
use crate::{KeptRun, RunRecord, ScenarioInfo, ScenarioSummary};
use interregnum_core::Fingerprint;
use interregnum_sim::campaign::fuzz::Shard;
use interregnum_sim::campaign::proof::DetectionProof;
use interregnum_sim::campaign::signature::Signature;
use interregnum_sim::outcome::verdict::Verdict;
use interregnum_sim::outcome::{as_hex, as_text};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

mod course;
mod further_finding;
mod merge;

pub use course::Course;
pub use further_finding::FurtherFinding;
pub use merge::merge_campaign;

/// The highest number of seeds that are stored for one finding. The first ones are kept.
const MAX_SEEDS: usize = 5;
/// The highest number of findings that are reduced and get a page. Further ones are listed in a file.
pub const MAX_FINDINGS: usize = 100;
/// The most missing shards that a doubt names.
const MAX_NAMED_SHARDS: usize = 20;

/// The results of a campaign, which may still be running.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CampaignResults {
    /// The version of the program that wrote the results.
    pub of: String,
    /// The identity of the campaign, computed from the version, the scenarios and the first seed.
    #[serde(with = "as_text")]
    #[schemars(with = "String")]
    pub campaign: Fingerprint,
    /// The name that `--campaign` has given to the campaign.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The first seed.
    #[serde(with = "as_hex")]
    #[schemars(with = "String")]
    pub first: u64,
    /// The shards of the campaign that were run.
    pub shards: Vec<Shard>,
    /// The number of runs.
    #[serde(rename = "seeds")]
    pub runs: u64,
    /// The number of runs that were repeated as a sample and gave the same result. Retries of earlier findings do not
    /// count.
    pub verified: u64,
    /// The duration of the campaign in seconds.
    pub seconds: u64,
    /// For each system, whether planted bugs were found.
    pub proofs: Vec<DetectionProof>,
    /// The findings, each bug once, in the order in which they were found.
    pub findings: Vec<FoundBug>,
    /// The number of runs that showed further findings: those beyond the limit, which have no page.
    pub further: u64,
    /// The path of the file that lists the further findings, relative to the campaign's folder. Each line is a JSON
    /// object.
    #[serde(default)]
    pub further_file: Option<String>,
    /// The number of findings that this file lists. Several runs may show the same one.
    #[serde(default)]
    pub further_findings: u64,
    /// The scenarios with the sums of their runs.
    pub scenarios: Vec<ScenarioSummary>,
    /// The number of `scenarios` that are findings of earlier campaigns. They are the last ones in the list.
    pub known: usize,
    /// The stored findings that these runs have not shown.
    #[serde(default)]
    pub account: Account,
    /// True if `report` made these results from the shards of a campaign. Only such results name missing shards.
    #[serde(default)]
    pub merged: bool,
    /// True if the campaign ended before its budget was spent. In the journal this is true until the last step is done,
    /// so that a killed campaign does not look complete.
    pub interrupted: bool,
    /// The reasons why the campaign, or shards of it, ended early, one sentence each. An interrupt by a signal is not
    /// listed.
    #[serde(default)]
    pub stopped: Vec<String>,
    /// The number of planned runs, if the budget is a number of seeds.
    #[serde(default)]
    pub planned: Option<u64>,
    /// An error of the simulator itself.
    pub error: Option<String>,
}

/// The stored findings that a campaign has not shown, apart from those that are set aside.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Account {
    /// The folders of the findings whose scenarios have all passed their retries.
    pub fixed: BTreeSet<String>,
    /// The other findings. With any of them, the campaign does not pass.
    pub open: BTreeSet<OpenFinding>,
}

/// A stored finding that may still be there.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct OpenFinding {
    /// The folder of the finding, or a file or folder with several findings.
    pub path: String,
    /// The reason why the runs do not show that it is gone.
    pub reason: String,
}

/// A bug that a campaign found.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FoundBug {
    /// The short name of the finding, which is also the name of its folder.
    pub id: String,
    /// The first scenario that showed the finding.
    pub scenario: String,
    /// The first seed that showed the finding.
    #[serde(with = "as_hex")]
    #[schemars(with = "String")]
    pub seed: u64,
    /// The fingerprint of the first run that showed the finding.
    #[serde(with = "as_text")]
    #[schemars(with = "String")]
    pub fingerprint: Fingerprint,
    /// The signature that all runs with this finding share.
    #[serde(flatten)]
    pub signature: Signature,
    /// The first reason why the first run failed.
    pub what: String,
    /// True if an earlier campaign found the same bug.
    pub known: bool,
    /// The number of runs that showed the finding.
    pub runs: u64,
    /// The first runs that showed the finding.
    pub seeds: Vec<FailingRun>,
    /// The command line that repeats the first run.
    pub replay: String,
    /// The smallest scenario that shows the finding, if one was searched for.
    pub smallest: Option<Smallest>,
}

/// A run that showed a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FailingRun {
    /// The number of the run's scenario.
    pub scenario: usize,
    /// The seed of the run.
    #[serde(with = "as_hex")]
    #[schemars(with = "String")]
    pub seed: u64,
}

/// The result of searching for the smallest scenario that shows a finding.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Smallest {
    /// A scenario file in the finding's folder.
    Scenario {
        /// The number of nodes in the scenario.
        nodes: u8,
        /// The number of faults in the scenario.
        faults: usize,
        /// The number of faults in the original run.
        planned: usize,
        /// The number of runs that were reduced. This scenario is the smallest result.
        tried: usize,
        /// True if the search ended because its budget was spent, so that a smaller scenario may exist.
        gave_up: bool,
    },
    /// No scenario, for this reason.
    Nothing(String),
}

/// The data that is stored for a finding as soon as it is found.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindingFile {
    /// The finding at the time of its discovery.
    #[serde(flatten)]
    pub found: FoundBug,
    /// The scenario of the first run.
    pub case: ScenarioInfo,
    /// The first run that showed the finding.
    pub run: KeptRun,
}

impl CampaignResults {
    /// Adds a run of the scenario with this number.
    pub fn add_run(&mut self, scenario: usize, verified: bool, record: &RunRecord<'_>) {
        self.runs += 1;
        self.verified += u64::from(verified);
        if let Some(summary) = self.scenarios.get_mut(scenario) {
            summary.add_campaign_run(record);
        }
    }

    /// Adds a failing run of the scenario with this number. Returns the index of its finding, or None if the finding is
    /// beyond the limit.
    pub fn add_failing_run(
        &mut self,
        scenario: usize,
        signature: Signature,
        record: &RunRecord<'_>,
    ) -> Option<usize> {
        let RunRecord { case, outcome, judgement, replay } = *record;
        let index = self.findings.iter().position(|finding| finding.signature == signature);
        if index.is_none() && self.findings.len() >= MAX_FINDINGS {
            self.further += 1;
            return None;
        }
        let index = index.unwrap_or_else(|| {
            self.findings.push(FoundBug {
                id: signature.id(),
                scenario: case.path.clone(),
                seed: outcome.seed,
                fingerprint: outcome.fingerprint,
                signature,
                what: judgement.reasons.first().cloned().unwrap_or_default(),
                known: false,
                runs: 0,
                seeds: Vec::new(),
                replay: replay.to_owned(),
                smallest: None,
            });
            self.findings.len() - 1
        });
        let finding = &mut self.findings[index];
        if let Some(summary) = self.scenarios.get_mut(scenario) {
            summary.findings.insert(finding.id.clone());
        }
        finding.runs += 1;
        if finding.seeds.len() < MAX_SEEDS {
            finding.seeds.push(FailingRun { scenario, seed: outcome.seed });
        }
        Some(index)
    }

    /// Returns the findings of earlier campaigns that were tried again.
    pub fn known_findings(&self) -> impl Iterator<Item = &ScenarioSummary> {
        self.scenarios.iter().skip(self.scenarios.len().saturating_sub(self.known))
    }

    /// Returns true if a run has failed.
    #[must_use]
    pub fn has_failed(&self) -> bool {
        self.scenarios.iter().any(|summary| summary.failed > 0)
    }

    /// Lists the seeds that have run in each scenario, if the campaign has several shards. Call it before a report is made.
    pub fn list_seeds_of_parts(&mut self) {
        if self.shards == [Shard::WHOLE] {
            return;
        }
        let given_count = self.scenarios.len().saturating_sub(self.known);
        for (number, summary) in self.scenarios.iter_mut().enumerate() {
            let parts = summary.seeds_of_parts.get_or_insert_default();
            // Merged results have the lists of their shards already.
            let [own] = self.shards[..] else { continue };
            // The seeds of an earlier finding are not divided among the shards.
            let shard = if number < given_count { own } else { Shard::WHOLE };
            let first = summary.seeds.first.wrapping_add(shard.index.into());
            *parts = vec![PartSeeds { first, step: shard.of.into(), count: summary.runs }];
        }
    }

    /// Names the first shards that are missing in a report on a campaign.
    fn describe_missing_shards(&self) -> Option<String> {
        let of = self.shards.first()?.of;
        let present = BTreeSet::from_iter(self.shards.iter().map(|shard| shard.index));
        let count = (of as usize).saturating_sub(present.len());
        if count == 0 || !self.merged && present.len() == 1 {
            return None;
        }
        let mut names = Vec::new();
        for index in (0..of).filter(|index| !present.contains(index)).take(MAX_NAMED_SHARDS) {
            names.push(Shard { index, of }.to_string());
        }
        if count > names.len() {
            names.push(format!("and {} more", format_number((count - names.len()) as u64)));
        }
        Some(format!("missing shards: {}", names.join(", ")))
    }

    /// Records that the campaign ended early because of `why`.
    pub fn record_early_end(&mut self, why: &str) {
        self.interrupted = true;
        self.stopped.push(format!(
            "{} stopped after {}: {why}",
            self.describe_part(),
            self.describe_progress()
        ));
    }

    /// Returns `shard 1/3`, or `the campaign` if there are no shards.
    fn describe_part(&self) -> String {
        match self.shards.as_slice() {
            [shard] if *shard != Shard::WHOLE => format!("shard {shard}"),
            _ => "the campaign".to_owned(),
        }
    }

    /// Describes the number of runs so far, and the planned number if it is known.
    fn describe_progress(&self) -> String {
        match self.planned {
            Some(planned) => {
                format!("{} of {}", format_number(self.runs), format_count(planned, "run"))
            }
            None => format_count(self.runs, "run"),
        }
    }

    /// Returns the reasons why the campaign proves less than its number of runs suggests. If there are any, the
    /// campaign did not pass.
    #[must_use]
    pub fn doubts(&self) -> Vec<String> {
        let unproven = self.proofs.iter().filter(|proof| proof.is_failed()).map(|proof| {
            format!(
                "none of the {} of {} was found in these scenarios, in {}, so a real bug might be missed too",
                format_count(proof.bugs as u64, "planted bug"),
                proof.system,
                format_count(proof.runs, "run")
            )
        });
        let missing = self.describe_missing_shards();
        let given = self.scenarios.iter().take(self.scenarios.len().saturating_sub(self.known));
        let open = self.account.open.iter().map(|OpenFinding { path, reason }| {
            format!("{path} is still open: {reason}; if it no longer matters, remove it")
        });
        let undecided = given.filter_map(describe_undecided).chain(open);
        unproven.chain(missing).chain(undecided).chain(self.stopped.iter().cloned()).collect()
    }

    /// Describes the runs with findings that have no page, and names the file that lists them. `out` is the campaign's
    /// folder.
    #[must_use]
    pub(crate) fn describe_further_findings(&self, out: &Path) -> Option<String> {
        let runs = (self.further > 0).then(|| format_count(self.further, "more run"))?;
        Some(match &self.further_file {
            None => format!("{runs} showed further findings"),
            Some(file) => format!(
                "{runs} showed further findings; {} lists {}, each with its scenario and seed",
                out.join(file).display(),
                format_count(self.further_findings, "finding")
            ),
        })
    }

    /// Describes the result of planting bugs, one sentence for each system. Systems whose planted bugs were not found
    /// are listed by [`Self::doubts`] instead.
    pub(crate) fn describe_planted_bugs(&self) -> impl Iterator<Item = String> {
        self.proofs.iter().filter_map(|DetectionProof { system, bugs, runs, found }| match found {
            Some(caught) => {
                let path = self.scenarios.get(caught.scenario).map_or("", |summary| &summary.case.path);
                let mutant = &caught.mutant;
                let by = &caught.invariant;
                let runs = format_count(*runs, "run");
                Some(format!(
                    "Planted as a test and found: {mutant}, by {by} in {path}, after {runs}"
                ))
            }
            None if *bugs == 0 => Some(format!(
                "{system} has no planted bugs, so it was not tested whether a real one would be found"
            )),
            None => None,
        })
    }

    /// Returns the properties that no run exercised, each with its system.
    #[must_use]
    pub fn never_exercised(&self) -> Vec<String> {
        let name = |summary: &ScenarioSummary, id: &str| format!("{} {id}", summary.case.system);
        let mut all = BTreeSet::new();
        let mut exercised = BTreeSet::new();
        for summary in &self.scenarios {
            for sum in &summary.properties {
                let name = name(summary, &sum.total.id);
                if sum.exercised_runs > 0 {
                    exercised.insert(name.clone());
                }
                all.insert(name);
            }
        }
        all.difference(&exercised).cloned().collect()
    }

    /// Returns the data for reports on the scenarios. `doubts` are those of the campaign.
    #[must_use]
    pub fn command_results<'a>(&'a self, doubts: &'a [String]) -> CommandResults<'a> {
        let error = self.error.as_deref();
        CommandResults { summaries: &self.scenarios, interrupted: self.interrupted, error, doubts }
    }

    /// Returns the verdict on the campaign, or None if nothing ran.
    #[must_use]
    pub fn verdict(&self) -> Option<Verdict> {
        self.command_results(&self.doubts()).verdict()
    }

    /// Returns the results as a JSON document. It has the events of the scenarios with random faults if their indices are known.
    ///
    /// # Errors
    /// Returns an error of the JSON serializer.
    pub fn document(
        &self,
        chaos_scenarios: Option<&[usize]>,
        course: &Course,
    ) -> serde_json::Result<String> {
        let chaos_events = chaos_scenarios.map(|indices| {
            let mut sums = BTreeMap::<_, u64>::new();
            for summary in indices.iter().filter_map(|index| self.scenarios.get(*index)) {
                let sum = sums.entry(summary.case.system.as_str()).or_default();
                *sum = sum.saturating_add(summary.events);
            }
            sums
        });
        let verdict = CommandVerdict::of(self.verdict(), self.error.is_some());
        let never_exercised = self.never_exercised();
        let doubts = self.doubts();
        let document = CampaignDocument {
            version: FORMAT_VERSION,
            command: "fuzz",
            verdict,
            never_exercised,
            doubts,
            chaos_events,
            course: Some(course),
            results: self,
        };
        serde_json::to_string(&document).map(|text| text + "\n")
    }
}

/// The JSON document for a campaign.
#[derive(Serialize, JsonSchema)]
pub(crate) struct CampaignDocument<'f> {
    version: u32,
    command: &'f str,
    verdict: CommandVerdict,
    /// The properties that no run exercised.
    never_exercised: Vec<String>,
    /// The reasons why the campaign proves less than its number of runs suggests.
    doubts: Vec<String>,
    /// The number of events in scenarios with random faults, by system. A report on a campaign of an earlier version
    /// does not have it.
    #[serde(skip_serializing_if = "Option::is_none")]
    chaos_events: Option<BTreeMap<&'f str, u64>>,
    /// When the campaign reached new things. Like `seconds`, it depends on the computer.
    #[serde(skip_serializing_if = "Option::is_none")]
    course: Option<&'f Course>,
    #[serde(flatten)]
    results: &'f CampaignResults,
}

/// Returns the reason if too many runs of a scenario were inconclusive, or if they prove too little together.
fn describe_undecided(summary: &ScenarioSummary) -> Option<String> {
    let ScenarioSummary { inconclusive, runs, .. } = *summary;
    let why = match summary.has_too_many_inconclusive() {
        true => describe_inconclusive(inconclusive, runs, summary.first_inconclusive.as_ref()),
        false => summary.doubt()?,
    };
    Some(format!("{}: {why}", summary.case.path))
}

impl ScenarioSummary {
    /// Returns the reason if these retries of a finding, of which none has failed, do not show that it is gone.
    #[must_use]
    pub fn describe_undecided_retries(&self) -> Option<String> {
        let first = self.first_inconclusive.as_ref();
        // The other seeds may never have shown the finding.
        let is_own_seed = first.is_some_and(|run| run.seed == self.seeds.first);
        (is_own_seed || self.inconclusive > self.runs / 2)
            .then(|| describe_inconclusive(self.inconclusive, self.runs, first))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_data;
    use interregnum_sim::outcome::Observed;
    use interregnum_sim::outcome::verdict::judge;

    fn passed_campaign(shards: &[Shard], proof: Option<DetectionProof>) -> CampaignResults {
        let held = test_data::outcome(0, Observed::Held, 0);
        CampaignResults {
            of: "1.0.0".to_owned(),
            campaign: Fingerprint(0),
            name: None,
            account: Account::default(),
            first: 0,
            shards: shards.to_vec(),
            runs: 1,
            verified: 1,
            seconds: 0,
            proofs: proof.into_iter().collect(),
            findings: Vec::new(),
            further: 0,
            further_file: None,
            further_findings: 0,
            scenarios: vec![test_data::summary("t", 1, &[held])],
            known: 0,
            merged: false,
            interrupted: false,
            stopped: Vec::new(),
            planned: Some(9),
            error: None,
        }
    }

    /// With a budget of time, a shard can run a high seed of one scenario before a low seed of another.
    #[test]
    fn the_run_that_describes_a_merged_finding_stays_its_first() {
        let scenario = test_data::scenario();
        let part = |index, seeds: &[u64]| {
            let mut part = passed_campaign(&[Shard { index, of: 2 }], None);
            let case = part.scenarios[0].case.clone();
            for seed in seeds {
                let outcome = test_data::outcome(*seed, Observed::Stalled, 1);
                let judgement = judge(&scenario, &outcome);
                let record =
                    RunRecord { case: &case, outcome: &outcome, judgement: &judgement, replay: "" };
                part.add_failing_run(0, Signature::new(&scenario, &outcome, &judgement), &record);
            }
            (index.to_string(), part)
        };
        let (merged, _) = merge_campaign(vec![part(0, &[40, 2]), part(1, &[51, 3])]).unwrap();
        let [finding] = &merged.findings[..] else { panic!("{:?}", merged.findings) };
        let seeds: Vec<_> = finding.seeds.iter().map(|run| run.seed).collect();
        assert_eq!((finding.seed, seeds), (40, vec![40, 2, 3, 51]));
    }

    #[test]
    fn merged_parts_name_only_seeds_that_ran() {
        let describe = |parts: &[(u32, u64)]| {
            let mut named = Vec::new();
            for &(index, count) in parts {
                let mut part = passed_campaign(&[Shard { index, of: 2 }], None);
                part.scenarios[0].seeds = interregnum_sim::campaign::Seeds { first: 0, count };
                part.scenarios[0].runs = count;
                named.push((index.to_string(), part));
            }
            merge_campaign(named).unwrap().0.scenarios[0].describe_seeds()
        };
        assert_eq!(describe(&[(0, 3), (1, 2)]), "5 seeds 0x0..0x5");
        assert_eq!(describe(&[(0, 4), (1, 1)]), "5 seeds from 0x0 to 0x6, with gaps");
        assert_eq!(describe(&[(1, 2)]), "2 seeds from 0x1 to 0x3, with gaps");
        assert_eq!(describe(&[(0, 0), (1, 1)]), "seed 0x1");
    }

    #[test]
    fn a_campaign_with_doubts_did_not_pass() {
        let proof = |bugs| DetectionProof { system: "toy".to_owned(), bugs, runs: 9, found: None };
        let part = |index| Shard { index, of: 3 };
        for (campaign, verdict, doubt) in [
            (passed_campaign(&[Shard::WHOLE], None), Verdict::Passed, None),
            (passed_campaign(&[part(1)], None), Verdict::Passed, None),
            (
                passed_campaign(&[part(1), part(0)], None),
                Verdict::Inconclusive,
                Some("missing shards: 2/3"),
            ),
            // The system has no planted bugs.
            (passed_campaign(&[Shard::WHOLE], Some(proof(0))), Verdict::Passed, None),
            (
                passed_campaign(&[Shard::WHOLE], Some(proof(2))),
                Verdict::Inconclusive,
                Some("none of the 2 planted bugs of toy was found in these scenarios"),
            ),
        ] {
            assert_eq!(campaign.verdict(), Some(verdict), "{doubt:?}");
            let doubts = campaign.doubts();
            assert_eq!(doubts.len(), usize::from(doubt.is_some()));
            assert!(doubt.is_none_or(|doubt| doubts[0].contains(doubt)), "{doubts:?}");
        }
    }
}

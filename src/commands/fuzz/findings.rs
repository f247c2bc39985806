//! The folder of a finding: the original scenario, the run, a page about it, and the smallest scenario that shows the
//! same failure.

use super::CampaignPlan;
use super::source::{Source, store_scenario};
use super::status::CampaignStatus;
use crate::files::{persist, sync_folder, write_error, write_temporary_files};
use crate::output::file_list::{LIST_FILE, place_failure, place_file};
use crate::output::node_folders::replace_folder;
use crate::output::report_folder::{FINDING_FILE, NODES_FOLDER};
use crate::signals::is_interrupted;
use interregnum_reports::documents::ReportFile;
use interregnum_reports::explanation::Explanation;
use interregnum_reports::failure::InvestigatedFailure;
use interregnum_reports::fuzz::{FindingFile, FoundBug, Smallest};
use interregnum_reports::{KeptRun, ScenarioInfo, stored};
use interregnum_sim::campaign::cause::TrueFailure;
use interregnum_sim::campaign::file_names::plain_name;
use interregnum_sim::campaign::investigation::{SimilarFailures, save_evidence_of_failure};
use interregnum_sim::campaign::reduction::{Effort, ReducedRun, ReductionError};
use interregnum_sim::campaign::run_checked;
use interregnum_sim::outcome::verdict::judge;
use interregnum_sim::registry::LoadedScenario;
use interregnum_sim::scenario::{Expectation, Scenario, to_formatted_json};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use std::fs;
use std::path::{Path, PathBuf};
use tempfile::NamedTempFile;

/// The folder with one subfolder for each finding.
pub(super) const FINDINGS_FOLDER: &str = "findings";
/// The scenarios in such a subfolder.
pub(super) const SCENARIO_FILE: &str = "scenario.json";
pub(super) const SMALLEST_FILE: &str = "smallest.json";

/// The number of seeds with which a finding of an earlier campaign is tried again.
pub(super) const RETRY_SEEDS: u64 = 20;

/// Returns the id that this version gives to a finding of any version.
pub(super) fn plain_id(id: &str) -> String {
    match id.rsplit_once('-') {
        Some((property, hash)) => format!("{}-{}", plain_name(property), plain_name(hash)),
        None => plain_name(id),
    }
}

/// Returns the folder of the finding with this id, in the folder of a campaign.
pub(super) fn folder_of(out: &Path, id: &str) -> PathBuf {
    out.join(FINDINGS_FOLDER).join(id)
}

pub(super) fn read_finding(folder: &Path) -> Option<FindingFile> {
    read(folder)
}

pub(super) fn read_explanation(folder: &Path) -> Option<Explanation> {
    #[derive(Deserialize)]
    struct Explained {
        explanation: Explanation,
    }
    Some(read::<Explained>(folder)?.explanation)
}

fn read<T: DeserializeOwned>(folder: &Path) -> Option<T> {
    let text = fs::read(folder.join(FINDING_FILE)).ok()?;
    stored::decode(&mut text.as_slice()).ok()
}

/// Stores a failure that the self-test has met in the scenario with this number. Returns the path of its scenario.
pub(super) fn store_true_failure(
    plan: &CampaignPlan<'_>,
    number: usize,
    TrueFailure { scenario, outcome }: &TrueFailure,
) -> Result<PathBuf, String> {
    let id = plan.ids.signature(scenario, outcome, &judge(scenario, outcome)).id();
    let source = Source::new(&plan.paths[number], &plan.scenarios[number], outcome.seed);
    store_scenario(&folder_of(&plan.args.out, &id), scenario, outcome.seed, Some(source))
}

/// Adds the events of the run to a stored finding. If a signal interrupts this, [`complete_finding`] repeats it later.
/// Returns the run with its explanation.
pub(super) fn record_events(
    plan: &CampaignPlan<'_>,
    status: &CampaignStatus,
    loaded: &LoadedScenario,
    mut finding_file: FindingFile,
) -> Result<(KeptRun, Explanation), String> {
    let mut investigation = status.investigation(plan.program, &loaded.scenario);
    investigation.records = true;
    let examination =
        investigation.investigate(&finding_file.run.to_investigate(investigation.system));
    let explanation = InvestigatedFailure::new(examination, &mut finding_file.run).explanation;
    write_finding(plan, &finding_file, Some(&explanation))?;
    Ok((finding_file.run, explanation))
}

/// Completes a stored finding after an interrupt or a crash. Returns false if its run had to be repeated, so that the
/// finding has to be reduced again, too.
pub(super) fn complete_finding(
    plan: &CampaignPlan<'_>,
    status: &CampaignStatus,
    finding: &FoundBug,
    loaded: &LoadedScenario,
    case: &ScenarioInfo,
) -> Result<bool, String> {
    let folder = folder_of(&plan.args.out, &finding.id);
    let stored = read_finding(&folder)
        .filter(|stored| stored.run.outcome.fingerprint == finding.fingerprint);
    if let Some(stored) = stored {
        let recording = stored.run.recording.as_ref();
        if recording.is_none_or(|recording| recording.interrupted) {
            record_events(plan, status, loaded, stored)?;
        }
        return Ok(true);
    }
    // The files are missing or belong to another run, so the run is made again.
    let result = run_checked(&*loaded.prepared, finding.seed, false, &status.line);
    // If this run was interrupted, too, the next command makes it again.
    let Ok(Some(outcome)) = result else { return Ok(true) };
    let judgement = judge(&loaded.scenario, &outcome);
    let first_seed = finding.seeds.iter().take(1).copied().collect();
    let found = FoundBug { runs: 1, seeds: first_seed, smallest: None, ..finding.clone() };
    let replay = finding.replay.clone();
    let run = KeptRun::new(outcome, judgement, replay);
    let finding_file = FindingFile { found, case: case.clone(), run };
    if !folder.join(SCENARIO_FILE).exists() {
        store_scenario(&folder, &loaded.scenario, finding.seed, None)?;
    }
    record_events(plan, status, loaded, finding_file)?;
    Ok(false)
}

/// Reduces the runs that show a finding, each a scenario and a seed, and stores the smallest result. Returns nothing
/// after an interrupt: a resumed campaign tries again.
pub(super) fn reduce_finding(
    plan: &CampaignPlan<'_>,
    status: &CampaignStatus,
    finding: &FoundBug,
    runs: &[(&Scenario, u64)],
) -> Result<Option<Smallest>, String> {
    let folder = folder_of(&plan.args.out, &finding.id);
    let (Some(first), Some(mut file)) = (runs.first(), read_finding(&folder)) else {
        return Ok(None);
    };
    let mut investigation = status.investigation(plan.program, first.0);
    investigation.reduces = true;
    investigation.campaign = Some(SimilarFailures { runs, pool: &plan.pool });
    investigation.effort = plan.args.reduction.effort;
    investigation.explains_original = runs.iter().all(|(scenario, _)| scenario.chaos.is_none());
    let system = investigation.system;
    let examination = investigation.investigate(&file.run.to_investigate(system));
    let mut failure = InvestigatedFailure::new(examination, &mut file.run);
    if is_interrupted() {
        return Ok(None);
    }
    // Like the command of the original run, this one works in the folder in which the campaign began.
    failure.set_reduced_file(&folder.join(SMALLEST_FILE));
    if system.profile().saves_evidence {
        let explained = failure.explained_reduction();
        replace_folder(folder.join(NODES_FOLDER), |to| {
            save_evidence_of_failure(system, first.0, &failure.run.outcome, explained, to)
        })?;
    }
    let InvestigatedFailure { reduced, explanation, .. } = failure;
    let Some(ReducedRun { mut scenario, planned, gave_up, .. }) = reduced else {
        let reason = match explanation.not_reduced {
            Some(reason) => reason,
            None if plan.args.reduction.effort == Effort::NONE => "`--reduction` is 0%".to_owned(),
            None => ReductionError::NothingFailed.to_string(),
        };
        return Ok(Some(Smallest::Nothing(reason)));
    };
    // The reduced scenario expects no failure. So it passes once the bug is fixed.
    scenario.expect = Expectation::default();
    write_scenario(&folder, SMALLEST_FILE, &to_formatted_json(&scenario))?;
    let nodes = scenario.cluster.nodes;
    let faults = scenario.fault_count();
    let tried = runs.len();
    file.found.smallest = Some(Smallest::Scenario { nodes, faults, planned, tried, gave_up });
    write_finding(plan, &file, Some(&explanation)).and(Ok(file.found.smallest))
}

/// Writes a scenario into the folder of a finding. An earlier one with that name stays under another name.
pub(super) fn write_scenario(folder: &Path, name: &str, text: &str) -> Result<(), String> {
    place_failure(folder, name, text)?;
    sync_ancestors(folder);
    Ok(())
}

/// Writes the page and the data of a finding.
pub(super) fn write_finding(
    plan: &CampaignPlan<'_>,
    finding_file: &FindingFile,
    explanation: Option<&Explanation>,
) -> Result<(), String> {
    let documents = finding_file.documents(explanation, &plan.program.version);
    let mut documents = documents.map_err(|error| error.to_string())?;
    // `finding.json` is written last. It shows that the other files are complete.
    documents.rotate_left(1);
    write_files(&folder_of(&plan.args.out, &finding_file.found.id), &documents)
}

/// Writes files into the folder of a finding. They are synced, because the journal relies on them after a power failure.
fn write_files(folder: &Path, files: &[ReportFile]) -> Result<(), String> {
    for (file, name) in write_temporary_files(folder, files)? {
        file.as_file().sync_all().map_err(|error| write_error(&folder.join(name), &error))?;
        place_finding_file(folder, file, name)?;
        if let Some((subfolder, _)) = name.rsplit_once('/') {
            sync_folder(&folder.join(subfolder));
        }
    }
    // If a power failure lost a line of the list, later campaigns would take a page for a user's change.
    let list = folder.join(LIST_FILE);
    let synced = fs::File::options().append(true).open(&list).and_then(|file| file.sync_data());
    synced.map_err(|error| write_error(&list, &error))?;
    sync_ancestors(folder);
    Ok(())
}

/// The folder of a finding may be new, and so may the folder `findings` in that of the campaign.
fn sync_ancestors(folder: &Path) {
    for ancestor in folder.ancestors().take(3) {
        sync_folder(ancestor);
    }
}

/// Gives a complete file its name in the folder of a finding. Changed files are kept, except for `finding.json`: it is
/// part of the campaign's state, and must be replaced if it is damaged.
pub(super) fn place_finding_file(
    folder: &Path,
    file: NamedTempFile,
    name: &str,
) -> Result<(), String> {
    if name == FINDING_FILE {
        return persist(file, &folder.join(name));
    }
    place_file(folder, file, name).map(drop)
}

//! Decides whether each finding that a folder has ever got is accounted for. Otherwise its campaign cannot pass.
//!
//! A finding is accounted for if it is set aside, if it fails the present verdict, or if all its scenarios have passed their
//! retries. The decision begins with the folders on disk, and not with the journal, so a finding that the journal lacks stays open.

use super::findings::{RETRY_SEEDS, plain_id};
use super::further_findings;
use super::journal::Schedule;
use super::stored_findings::{self, StoredFinding};
use crate::files::write_error;
use interregnum_reports::fuzz::{Account, CampaignResults, OpenFinding};
use interregnum_reports::{ScenarioSummary, format_count};
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

/// The folder of a campaign or of a shard, and what is known of its runs.
pub(super) struct CampaignFolder<'f> {
    pub(super) path: &'f Path,
    /// The content of its journal, if that can be read.
    pub(super) journal: Option<(&'f CampaignResults, &'f Schedule)>,
    /// False if a report leaves the runs of this folder out, so that its failures are missing in the verdict.
    pub(super) is_counted: bool,
}

/// Adds the findings of a folder to `account`.
pub(super) fn account_for(
    folder: &CampaignFolder<'_>,
    set_aside: &BTreeSet<String>,
    account: &mut Account,
) {
    let mut open = |path: &Path, reason: String| {
        account.open.insert(OpenFinding { path: path.display().to_string(), reason });
    };
    let results = folder.journal.map(|(results, _)| results);
    if !folder.is_counted && results.is_some_and(CampaignResults::has_failed) {
        let reason =
            "its campaign has failed, and is left out; retry its findings with `fuzz --out`";
        open(folder.path, reason.to_owned());
    }
    // A merged report has only copies of findings, and its shards were accounted for when it was made.
    if let Some((results, _)) =
        folder.journal.filter(|(results, schedule)| schedule.is_of_report(results))
    {
        account.open.extend(results.account.open.clone());
        account.fixed.extend(results.account.fixed.clone());
        return;
    }
    for (list, count) in further_findings::lists_without_folders(folder.path, set_aside) {
        let findings = format_count(count, "finding");
        open(
            &list,
            format!(
                "it lists {findings} whose scenarios were not stored; run their commands yourself"
            ),
        );
    }
    for finding in stored_findings::list(folder.path) {
        if is_set_aside(&finding, set_aside) {
            continue;
        }
        match judge_finding(&finding, folder.journal) {
            Ok(Retries::Passed) => drop(account.fixed.insert(finding.folder.display().to_string())),
            Ok(Retries::Failed) => {}
            Err(reason) => open(&finding.folder, reason),
        }
    }
}

/// Adds the findings that an earlier merge has copied to `out`, and that none of these shards has. Removes the copies of fixed ones.
pub(super) fn account_for_copies(
    out: &Path,
    shards: &[PathBuf],
    set_aside: &BTreeSet<String>,
    account: &mut Account,
) -> Result<(), String> {
    let originals = Vec::from_iter(shards.iter().flat_map(|shard| stored_findings::list(shard)));
    for copy in stored_findings::list(out).iter().filter(|it| !is_set_aside(it, set_aside)) {
        let own = Vec::from_iter(originals.iter().filter(|it| names_finding(&copy.name, it)));
        if own.is_empty() {
            let reason =
                "no shard has this finding; to retry it, move it to the findings of a shard"
                    .to_owned();
            account.open.insert(OpenFinding { path: copy.folder.display().to_string(), reason });
        } else if own.iter().all(|it| account.fixed.contains(&it.folder.display().to_string())) {
            fs::remove_dir_all(&copy.folder).map_err(|error| write_error(&copy.folder, &error))?;
        }
    }
    Ok(())
}

pub(super) fn is_set_aside(finding: &StoredFinding, set_aside: &BTreeSet<String>) -> bool {
    set_aside.iter().any(|id| names_finding(id, finding))
}

pub(super) fn names_finding(id: &str, finding: &StoredFinding) -> bool {
    Path::new(&finding.name).ends_with(id) || plain_id(&finding.name) == id
}

/// Returns true if the campaign has failed, and may have shown this finding. Its further findings have no ids in the results.
pub(super) fn may_have_shown(results: &CampaignResults, finding: &StoredFinding) -> bool {
    results.has_failed()
        && (results.further > 0 || results.findings.iter().any(|found| found.id == finding.name))
}

/// Returns the sums of the retries on a stored scenario, if the campaign has planned them.
pub(super) fn retries_of<'r>(
    results: &'r CampaignResults,
    finding: &StoredFinding,
    scenario: &Path,
) -> Option<&'r ScenarioSummary> {
    let key = finding.key_of(scenario);
    results.known_findings().find(|summary| Path::new(&summary.case.path).ends_with(&key))
}

enum Retries {
    Passed,
    Failed,
}

/// Fails with the reason if the runs show neither that a finding is gone nor that it is still there.
fn judge_finding(
    finding: &StoredFinding,
    journal: Option<(&CampaignResults, &Schedule)>,
) -> Result<Retries, String> {
    if let Some(damage) = &finding.damage {
        return Err(damage.clone());
    }
    let (results, schedule) = journal.ok_or("the journal of its campaign cannot be read")?;
    let mut has_failed =
        results.has_failed() && results.findings.iter().any(|it| it.id == finding.name);
    let mut doubt = None;
    for scenario in &finding.scenarios {
        let name = scenario.file_name().unwrap_or_default().display();
        if let Some(mistake) =
            schedule.unreadable.get(&finding.key_of(scenario).display().to_string())
        {
            return Err(format!("its {name} cannot be run: {mistake}"));
        }
        match retries_of(results, finding, scenario) {
            Some(summary) if summary.failed > 0 => has_failed = true,
            Some(summary) if summary.runs >= RETRY_SEEDS => {
                let why = summary.describe_undecided_retries();
                doubt = doubt.or(why.map(|why| format!("for its {name}, {why}")));
            }
            None if may_have_shown(results, finding) => has_failed = true,
            _ => {
                doubt = doubt
                    .or(Some(format!("its {name} was not retried with all {RETRY_SEEDS} seeds")))
            }
        }
    }
    match doubt {
        _ if has_failed => Ok(Retries::Failed),
        Some(doubt) => Err(doubt),
        None => Ok(Retries::Passed),
    }
}

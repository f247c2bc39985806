//! Merges the shards of a campaign that ran on several machines. It reads only their journals, so killed shards can be
//! merged, too.

use super::account::{CampaignFolder, account_for, account_for_copies};
use super::findings::{FINDINGS_FOLDER, SMALLEST_FILE, place_finding_file, plain_id};
use super::further_findings::{self, FurtherFindings};
use super::journal::{self, Entry, Journal, JournalContent, Schedule};
use super::report::{is_merged_report, report_results};
use super::{folder, stored_findings};
use crate::args::{ReportArgs, ResultFormat};
use crate::exit::CliResult;
use crate::files::{path_error, temporary_file, write_error};
use crate::io::Io;
use crate::output::file_list::LIST_FILE;
use crate::output::report_folder::{JOURNAL_FILE, is_campaign};
use interregnum_core::Span;
use interregnum_reports::format_time;
use interregnum_reports::fuzz::{
    Account, CampaignResults, FoundBug, FurtherFinding, merge_campaign,
};
use interregnum_reports::terminal::Verbosity;
use std::collections::BTreeSet;
use std::path::{Component, Path};
use std::time::SystemTime;
use std::{fs, io};

/// A folder whose journal can be read.
struct Part<'p> {
    path: &'p Path,
    results: CampaignResults,
    schedule: Schedule,
    /// False once it is left out.
    is_counted: bool,
}

impl Part<'_> {
    fn leave_out(&mut self, reason: &str, io: &mut Io) {
        self.is_counted = false;
        io.print_note_line(&format!("{}: left out, because {reason}", self.path.display()));
    }

    /// Returns all that the shards of one campaign have in common, apart from their code.
    fn campaign(&self) -> impl PartialEq {
        let CampaignResults { campaign, name, shards, .. } = &self.results;
        let Schedule { set_aside, root_hash, .. } = &self.schedule;
        (campaign, name, shards.first().map(|shard| shard.of), set_aside, root_hash)
    }

    fn written_at(&self) -> Option<SystemTime> {
        fs::metadata(self.path.join(JOURNAL_FILE)).and_then(|journal| journal.modified()).ok()
    }

    /// Returns the time since the shard last ran.
    fn age(&self) -> Span {
        let ran_at = self.schedule.ran_at.or_else(|| self.written_at());
        let age = ran_at.and_then(|time| time.elapsed().ok()).unwrap_or_default();
        Span::nanos(u64::try_from(age.as_nanos()).unwrap_or(u64::MAX))
    }
}

/// Writes the report on a campaign whose shards are in these folders. A single shard can also get its report in its own folder.
pub(crate) fn merge(args: &ReportArgs, io: &mut Io) -> CliResult {
    let out = match (&args.out, args.paths.as_slice()) {
        (Some(out), _) | (None, [out]) => out,
        _ => return Err("use --out with a folder for the report on all shards".into()),
    };
    let is_separate = !args.paths.contains(out);
    if !is_separate && args.paths.len() > 1 {
        let out = out.display();
        return Err(
            format!("{out}: this folder is one of the shards; use --out with another one").into()
        );
    }
    if is_separate && has_own_findings(out) {
        let out = out.display();
        let advice = "use --out with another one";
        return Err(
            format!("{out}: a campaign has stored its findings in this folder; {advice}").into()
        );
    }
    let (parts, mut campaign, schedule) = merge_parts(args, io)?;
    let _lock = folder::claim(out)?;
    if is_separate {
        account_for_copies(out, &args.paths, &schedule.set_aside, &mut campaign.account)?;
        // This marks the copies of findings as such, even if the command is killed.
        Journal::create(out, &Entry { state: &campaign, schedule: &schedule })?;
        for finding in &campaign.findings {
            copy_finding(finding, &parts, out)?;
        }
        list_further_findings(&mut campaign, &parts, out)?;
        Journal::create(out, &Entry { state: &campaign, schedule: &schedule })?;
    }
    Ok(report_results(&campaign, &schedule, out, ResultFormat::Human, Verbosity::Normal, io))
}

/// Returns the shards that count, and their merged results. The findings of all folders are accounted for.
fn merge_parts<'a>(
    args: &'a ReportArgs,
    io: &mut Io,
) -> Result<(Vec<Part<'a>>, CampaignResults, Schedule), String> {
    let mut parts = Vec::new();
    let mut without_journal = Vec::new();
    for path in BTreeSet::from_iter(&args.paths) {
        match read_part(path, io)? {
            Some((results, schedule)) => {
                parts.push(Part { path, results, schedule, is_counted: true })
            }
            None => without_journal.push(path),
        }
    }
    let mut schedule = choose_parts(&mut parts, args, io)?;
    let counted = parts.iter().filter(|part| part.is_counted);
    let named = counted.map(|part| (part.path.display().to_string(), part.results.clone()));
    let (mut campaign, duplicates) = merge_campaign(named.collect())?;
    let mut account = Account::default();
    for part in &mut parts {
        if duplicates.contains(&part.path.display().to_string()) {
            part.leave_out("another folder has the same shard", io);
        }
        let journal = Some((&part.results, &part.schedule));
        let folder = CampaignFolder { path: part.path, journal, is_counted: part.is_counted };
        account_for(&folder, &schedule.set_aside, &mut account);
    }
    for path in without_journal {
        let folder = CampaignFolder { path, journal: None, is_counted: false };
        account_for(&folder, &schedule.set_aside, &mut account);
    }
    campaign.account = account;
    parts.retain(|part| part.is_counted);
    schedule.ran_at = parts.iter().filter_map(|part| part.schedule.ran_at).min();
    for part in &parts {
        schedule.course.merge(&part.schedule.course);
    }
    Ok((parts, campaign, schedule))
}

/// Leaves out all shards but those of one campaign and one code, and returns what they have in common. The folder of a machine
/// that never started still has a shard of an earlier campaign.
fn choose_parts(
    parts: &mut [Part<'_>],
    args: &ReportArgs,
    io: &mut Io,
) -> Result<Schedule, String> {
    let mut reason = "no journal can be read".to_owned();
    for part in parts.iter_mut() {
        if let Some(name) = args.campaign.as_ref().filter(|_| part.results.name != args.campaign) {
            reason = format!("no shard of the campaign {name} has started");
            part.leave_out(&format!("it does not belong to the campaign {name}"), io);
        } else if args.max_age.is_some_and(|max_age| part.age() > max_age.0) {
            reason = "no shard has run within --max-age".to_owned();
            part.leave_out(&format!("it last ran {} ago", format_time(part.age().as_nanos())), io);
        }
    }
    let counted = || parts.iter().enumerate().filter(|(_, part)| part.is_counted);
    let latest = counted().max_by_key(|(_, part)| {
        // A short campaign in one piece, such as a trial, must not displace the shards that the user wants merged.
        let has_shards = part.results.shards.first().is_some_and(|shard| shard.of > 1);
        let started_at = part.schedule.started_at;
        // Journals of earlier versions have no start, and a copy changes the times of their files.
        let same = counted()
            .filter(|(_, other)| started_at.is_none() && other.campaign() == part.campaign());
        (has_shards, started_at, same.count(), part.written_at())
    });
    let (_, latest) = latest.ok_or(format!("there is nothing to report: {reason}"))?;
    let mut schedule = Schedule {
        is_report: true,
        started_at: latest.schedule.started_at,
        chaos_scenarios: latest.schedule.chaos_scenarios.clone(),
        set_aside: latest.schedule.set_aside.clone(),
        root_hash: latest.schedule.root_hash.clone(),
        code: latest.schedule.code.clone(),
        ..Schedule::default()
    };
    let mut left_out = Vec::new();
    for (index, part) in counted() {
        if part.campaign() != latest.campaign() {
            let differences =
                "its name, version, scenarios, seeds, number of shards or --set-aside differ";
            left_out.push((index, format!("it has another campaign: {differences}")));
        } else if let (Some(code), Some(other)) = (&mut schedule.code, &part.schedule.code)
            && let Err(difference) = code.merge(other)
        {
            left_out.push((index, format!("{difference} than the latest shard")));
        }
    }
    for (index, reason) in left_out {
        parts[index].leave_out(&reason, io);
    }
    Ok(schedule)
}

/// Returns true if `fuzz`, and not `report`, may have written findings into this folder.
fn has_own_findings(path: &Path) -> bool {
    !is_merged_report(path) && !stored_findings::list(path).is_empty()
}

/// Reads the journal of a shard. If none of its lines can be used, the shard is left out, and the report lists it as
/// missing.
fn read_part(path: &Path, io: &mut Io) -> Result<Option<(CampaignResults, Schedule)>, String> {
    let journal = path.join(JOURNAL_FILE);
    let JournalContent { state, damage } =
        journal::read(path).map_err(|error| read_error(&journal, &error))?;
    let journal = journal.display();
    if let Some(damage) = damage {
        let next =
            if state.is_some() { "its last intact line is used" } else { "this shard is left out" };
        io.print_note_line(&format!("{journal}: the journal is damaged: {damage}; {next}"));
    } else if state.is_none() {
        if !is_campaign(path) {
            return Err(format!("{}: there is no campaign in this folder", path.display()));
        }
        io.print_note_line(&format!(
            "{journal}: this campaign has made no runs; the shard is left out"
        ));
    }
    Ok(state)
}

/// Lists the findings that have no folder in the report: those listed by the shards, and those over the limit of
/// folders.
fn list_further_findings(
    campaign: &mut CampaignResults,
    parts: &[Part<'_>],
    out: &Path,
) -> Result<(), String> {
    let mut list = FurtherFindings::open(out, campaign.campaign)?;
    let in_report: BTreeSet<_> =
        campaign.findings.iter().map(|finding| FurtherFinding::from(finding).hash).collect();
    let mut added = Ok(());
    let mut add = |further: FurtherFinding| {
        if !in_report.contains(&further.hash) && added.is_ok() {
            added = list.add(&further);
        }
    };
    for Part { path, results: part, .. } in parts {
        for finding in &part.findings {
            add(FurtherFinding::from(finding));
        }
        if let Some(file) = &part.further_file {
            let path = path.join(file);
            further_findings::read_findings(&path, &mut add)
                .map_err(|error| read_error(&path, &error))?;
        }
    }
    added?;
    list.save(campaign)
}

/// Copies the folder of a finding from the shard that found it first, and the smallest scenario from the shard that
/// has it.
fn copy_finding(finding: &FoundBug, parts: &[Part<'_>], out: &Path) -> Result<(), String> {
    // The id of an earlier version may lead out of the folder.
    let stays_inside =
        Path::new(&finding.id).components().all(|it| matches!(it, Component::Normal(_)));
    let name = if stays_inside { finding.id.clone() } else { plain_id(&finding.id) };
    let target = out.join(FINDINGS_FOLDER).join(name);
    let folder_of = |matches: &dyn Fn(&FoundBug) -> bool| {
        let part = parts.iter().find(|part| {
            part.results.findings.iter().any(|other| other.id == finding.id && matches(other))
        });
        part.map(|part| part.path.join(FINDINGS_FOLDER).join(&finding.id))
    };
    if let Some(from) =
        folder_of(&|other| other.seed == finding.seed && other.scenario == finding.scenario)
    {
        copy_folder(&from, &target, Path::new(""))?;
    }
    if let Some(from) =
        folder_of(&|other| other.smallest == finding.smallest).map(|from| from.join(SMALLEST_FILE))
        && from.is_file()
    {
        copy_file(&from, &target, Path::new(SMALLEST_FILE))?;
    }
    Ok(())
}

/// Copies the folder `from` to the path `below` in the folder of a finding.
fn copy_folder(from: &Path, finding: &Path, below: &Path) -> Result<(), String> {
    let with_path = |error| read_error(from, &error);
    let entries = fs::read_dir(from).map_err(with_path)?;
    let to = finding.join(below);
    fs::create_dir_all(&to).map_err(|error| write_error(&to, &error))?;
    for entry in entries {
        let entry = entry.map_err(with_path)?;
        let name = below.join(entry.file_name());
        if entry.file_type().map_err(with_path)?.is_dir() {
            copy_folder(&entry.path(), finding, &name)?;
        } else if entry.file_name() != LIST_FILE {
            copy_file(&entry.path(), finding, &name)?;
        }
    }
    Ok(())
}

/// Copies a file to the path `name` in the folder of a finding.
fn copy_file(from: &Path, finding: &Path, name: &Path) -> Result<(), String> {
    let bytes = fs::read(from).map_err(|error| read_error(from, &error))?;
    let with_path = |error| write_error(&finding.join(name), &error);
    let file = temporary_file(finding).map_err(with_path)?;
    fs::write(&file, bytes).map_err(with_path)?;
    place_finding_file(finding, file, &name.to_string_lossy())
}

/// Returns the error message for a file or folder of a shard that could not be read.
fn read_error(path: &Path, error: &io::Error) -> String {
    format!(
        "{}; make this shard of the campaign readable, or leave it out",
        path_error(path, error)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_name_the_part_that_cannot_be_read() {
        let folder = tempfile::tempdir().unwrap();
        let part = folder.path().join("part");
        let out = folder.path().join("out");
        // A folder in place of the journal cannot be read, even by root.
        fs::create_dir_all(part.join(JOURNAL_FILE)).unwrap();
        let mut io = Io::new(Box::new(io::sink()), Box::new(io::sink()));
        let error = read_part(&part, &mut io).unwrap_err();
        let expected = format!("{}: ", part.join(JOURNAL_FILE).display());
        assert!(error.starts_with(&expected) && !error.contains("--out"), "{error}");
        let missing = part.join("missing");
        let name = Path::new("file");
        for error in [copy_folder(&missing, &out, name), copy_file(&missing, &out, name)] {
            let error = error.unwrap_err();
            let expected = format!("{}: no such file or folder; make", missing.display());
            assert!(error.starts_with(&expected), "{error}");
        }
        assert!(!out.exists());
        fs::write(&missing, "now it exists").unwrap();
        let error = copy_file(&missing, &out, name).unwrap_err();
        assert!(error.contains("out/file: ") && error.contains("--out"), "{error}");
    }
}

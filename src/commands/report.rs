//! `interregnum report`: writes the documents of a report again, from its JSON file.

use super::fuzz::{is_merged_report, merge, withdraw_campaign};
use crate::args::ReportArgs;
use crate::exit::{CliResult, Exit};
use crate::files::{hash_of, plain_io_error, write_error};
use crate::io::Io;
use crate::output::lock::lock_folder;
use crate::output::report_folder::{
    self, JOURNAL_FILE, RESULT_FILES, RUN_RESULTS, is_campaign, is_report, last_results,
};
use interregnum_reports::documents::ReportFile;
use interregnum_reports::stored::{self, StoredResults};
use interregnum_reports::terminal::TerminalStyle;
use interregnum_reports::{Baseline, documents, format_count};
use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

/// The results that this command reads. Those of campaigns are read from their journals instead.
const REWRITABLE_RESULTS: [&str; 2] = ["results.json", "audit.json"];

/// The size limit of results. They are held in memory.
const MAX_RESULTS_BYTES: u64 = 4 << 30;

/// Writes the documents of stored results again.
pub(crate) fn report(args: &ReportArgs, io: &mut Io) -> CliResult {
    const NO_BASELINE: &str = "--baseline compares only the results of `run`; leave it out";
    if args.paths.iter().any(|path| is_campaign(path) || path.join(JOURNAL_FILE).is_file()) {
        if args.baseline.is_some() {
            return Err(NO_BASELINE.into());
        }
        return merge(args, io);
    }
    if args.max_age.is_some() || args.campaign.is_some() {
        return Err("--campaign and --max-age are for campaigns, but no folder has one".into());
    }
    let [path] = args.paths.as_slice() else {
        return Err("only shards of one campaign can be merged; name one report at a time".into());
    };
    let path = find_results(path)?;
    let stored = read_results(&path)?;
    let (files, verdict, has_error) = match &stored {
        StoredResults::Run(stored) => {
            let results = stored.command_results();
            let baseline = args.baseline.as_deref().map(read_baseline);
            let files = documents::of_run(&results, baseline.as_ref(), &stored.of);
            (files, results.verdict(), results.error.is_some())
        }
        StoredResults::Audit(_) if args.baseline.is_some() => return Err(NO_BASELINE.into()),
        StoredResults::Audit(audit) => {
            (documents::of_audit(audit), audit.verdict(), audit.error.is_some())
        }
    };
    let folder = args.out.as_deref().unwrap_or_else(|| path.parent().unwrap_or(Path::new("")));
    let _lock = lock_folder(folder)?;
    if let Some(other_results) = find_other_results(folder, &path) {
        let other_results = other_results.display();
        let path = path.display();
        return Err(format!(
            "{other_results}: these are other results than {path}, and a report must match the results beside it; use \
             --out with another folder"
        ).into());
    }
    let files = files.map_err(|error| write_error(folder, &error))?;
    report_folder::replace_report(folder, None, &files, io)?;
    io.print(&list_documents(folder, &files, io.style()));
    io.flush();
    let exit = if has_error { Exit::Internal } else { Exit::of_verdict(verdict) };
    let verdict = verdict.map_or("nothing ran".to_owned(), |verdict| verdict.to_string());
    if args.exit_code || exit == Exit::Passed {
        io.print_note_line(&format!("the stored verdict: {verdict}"));
        return Ok(exit);
    }
    // Scripts rely on 0 when the documents were written.
    io.print_note_line(&format!(
        "the stored verdict: {verdict}; to exit with its code, add --exit-code"
    ));
    Ok(Exit::Passed)
}

/// Withdraws what an earlier `report` has written into a separate folder of `--out`. A folder with results or runs of its own stays.
pub(super) fn withdraw_earlier_documents(args: &ReportArgs, io: &mut Io) -> Result<(), String> {
    let Some(out) = args.out.as_ref().filter(|out| !args.paths.contains(out)) else {
        return Ok(());
    };
    if is_merged_report(out) {
        withdraw_campaign(out, io)
    } else if is_campaign(out) || RESULT_FILES.iter().any(|name| out.join(name).exists()) {
        Ok(())
    } else {
        report_folder::withdraw_report(out, io)
    }
}

fn read_results(file: &Path) -> Result<StoredResults, String> {
    stored::read(|| fs::File::open(file)).map_err(|reason| format!("{}: {reason}", file.display()))
}

/// Reads the results for `--baseline`. The first job of a pipeline has none, so that is no error.
pub(super) fn read_baseline(path: &Path) -> Baseline {
    // The folder may be that of `--out`, whose report this command has withdrawn.
    let usual_path = if path.is_dir() { path.join(RUN_RESULTS) } else { path.to_owned() };
    let file = find_results(path)
        .or_else(|error| last_results(&usual_path).filter(|it| it.is_file()).ok_or(error));
    let scenarios = match file.and_then(|file| read_results(&file)) {
        Ok(StoredResults::Run(stored)) => Ok(stored.scenarios),
        Ok(StoredResults::Audit(_)) => {
            Err(format!("{} has the results of `audit`, and not those of `run`", path.display()))
        }
        Err(reason) => Err(reason),
    };
    Baseline { name: path.display().to_string(), scenarios }
}

/// Lists the documents on all runs, the page last. Before them stand the subfolders with the number of their files.
fn list_documents(folder: &Path, files: &[ReportFile], style: TerminalStyle) -> String {
    let shown = |name: &str| style.printable(&folder.join(name).display().to_string());
    let mut file_counts = BTreeMap::<&str, u64>::new();
    let mut documents = Vec::new();
    for file in files {
        match file.path.split_once('/') {
            Some((subfolder, _)) => *file_counts.entry(subfolder).or_default() += 1,
            None => documents.push(shown(&file.path) + "\n"),
        }
    }
    let line = |(name, count)| format!("{} ({})\n", shown(name), format_count(count, "file"));
    file_counts.into_iter().map(line).chain(documents).collect()
}

/// Returns the results in `folder` if they are others than those at `path`.
fn find_other_results(folder: &Path, path: &Path) -> Option<PathBuf> {
    let existing = RESULT_FILES.map(|name| report_folder::latest_path(folder, name));
    let mut existing = existing.into_iter().filter(|file| is_report(file)).peekable();
    let first = existing.peek().cloned()?;
    // Files that cannot be compared count as different.
    let is_same = |file: PathBuf| has_same_content(&file, path).unwrap_or(false);
    (!existing.any(is_same)).then_some(first)
}

/// Returns true if two files have the same content. They may be large, so they are read only if necessary.
fn has_same_content(one: &Path, other: &Path) -> io::Result<bool> {
    if one.canonicalize()? == other.canonicalize()? {
        return Ok(true);
    }
    Ok(fs::metadata(one)?.len() == fs::metadata(other)?.len() && hash_of(one)? == hash_of(other)?)
}

/// Returns the results at `path`: the file itself, or the one in the folder.
fn find_results(path: &Path) -> Result<PathBuf, String> {
    let name = path.display();
    let kind = fs::metadata(path).map_err(|error| {
        let expected = "expected the results.json or audit.json written by --out";
        format!("{name}: {}; {expected}", plain_io_error(&error))
    })?;
    if kind.is_dir() {
        let mut existing = REWRITABLE_RESULTS
            .map(|name| report_folder::latest_path(path, name))
            .into_iter()
            .filter(|path| path.is_file());
        return match (existing.next(), existing.next()) {
            (Some(only), None) => Ok(only),
            (Some(results), Some(audit)) => {
                let results = results.display();
                let audit = audit.display();
                Err(format!("{name}: both {results} and {audit} exist; name one of them"))
            }
            (None, _) if last_results(&path.join(RUN_RESULTS)).is_some() => Err(format!(
                "{name}: the last command in this folder has not ended, so there are no results"
            )),
            (None, _) => Err(format!(
                "{name}: there is no results.json or audit.json; `run --out` and `audit --out` write them"
            )),
        };
    }
    // Opening a pipe without a writer would block for ever.
    if !kind.is_file() {
        return Err(format!("{name}: this is not a file, but a pipe or a device; name a file"));
    }
    if kind.len() > MAX_RESULTS_BYTES {
        let limit = MAX_RESULTS_BYTES >> 30;
        return Err(format!("{name}: more than {limit} GiB; run fewer seeds at once"));
    }
    Ok(path.to_owned())
}

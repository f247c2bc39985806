//! The folder of a report, and what an earlier report left there.
//!
//! A command withdraws the earlier report before it does anything else, so that report is never taken for the result of a
//! command that did not end. The scenarios and logs of failures belong to no report, and no command removes them.

use super::file_list::{
    FileEntry, LIST_FILE, keep_unless_listed, place_failure, place_file, read_list, write_list,
};
use super::lock::{CAMPAIGN_LOCK, lock_folder, remove_temporary_files};
use crate::files::{create_folder, write_error, write_temporary_file, write_temporary_files};
use crate::io::Io;
use interregnum_reports::documents::ReportFile;
use interregnum_reports::stored;
use interregnum_sim::outcome::verdict::Verdict;
use serde::Deserialize;
use std::fs;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use tempfile::NamedTempFile;

/// The file names of results.
pub(crate) const RUN_RESULTS: &str = "results.json";
pub(crate) const CAMPAIGN_RESULTS: &str = "fuzz.json";
pub(crate) const RESULT_FILES: [&str; 4] =
    [RUN_RESULTS, "audit.json", "compare.json", CAMPAIGN_RESULTS];

/// The extension of the last results that had failed, once their report is withdrawn.
const FAILED: &str = "failed.json";
/// The same for other results. They stay only until there are new ones, because they may be the baseline of those.
const PREVIOUS: &str = "previous.json";

/// The journal in the folder of a campaign, and the results in the folder of each finding.
pub(crate) const JOURNAL_FILE: &str = "journal";
pub(crate) const FINDING_FILE: &str = "finding.json";

/// The folder with the logs and files of real programs, in a report and in each finding.
pub(crate) const NODES_FOLDER: &str = "nodes";
/// The subfolder for the reduced scenarios of failed runs.
pub(crate) const REGRESSIONS: &str = "regressions";

const MAIN_PAGE: &str = "index.html";

/// The documents that are made from results, and the subfolders with further ones. Nothing else is ever removed.
const DOCUMENT_FILES: [&str; 3] = [MAIN_PAGE, "junit.xml", "summary.md"];
const DOCUMENT_FOLDERS: [&str; 2] = ["runs", "traces"];

/// Returns a file's name without marks such as `.failed`: `results.json` for `results.failed.json`.
fn unmarked(name: &str) -> String {
    match (name.split_once('.'), name.rsplit_once('.')) {
        (Some((stem, _)), Some((_, extension))) => format!("{stem}.{extension}"),
        _ => name.to_owned(),
    }
}

/// Returns true if a path of the list is that of a document. The list itself may name any path.
fn is_document(folder: &Path, path: &str) -> bool {
    let Some((subfolder, name)) = path.split_once('/') else {
        return DOCUMENT_FILES.contains(&unmarked(path).as_str());
    };
    // A linked subfolder leads out of the report.
    DOCUMENT_FOLDERS.contains(&subfolder)
        && !name.contains(['/', '\\'])
        && !folder.join(subfolder).is_symlink()
}

fn is_results(path: &str) -> bool {
    RESULT_FILES.contains(&unmarked(path).as_str()) && !path.contains(['/', '\\'])
}

/// Returns true if a file has results that `--out` has written. They may lie beside the scenarios and must not be run.
pub(crate) fn is_report(path: &Path) -> bool {
    let name = unmarked(&path.file_name().unwrap_or_default().to_string_lossy());
    let is_named = name == FINDING_FILE || RESULT_FILES.contains(&name.as_str());
    is_named && first_bytes(path).starts_with("{\"version\":1,\"command\":\"")
}

/// Returns the beginning of a regular file, without white space. It is empty if the file cannot be read.
fn first_bytes(path: &Path) -> String {
    let mut bytes = Vec::new();
    if path.is_file() {
        drop(fs::File::open(path).and_then(|file| file.take(64).read_to_end(&mut bytes)));
    }
    String::from_utf8_lossy(&bytes).split_whitespace().collect()
}

/// Returns true if `folder` belongs to a campaign, even one without any run.
pub(crate) fn is_campaign(folder: &Path) -> bool {
    // Artifacts of CI systems lack hidden files, such as the lock. Each line of a journal has a hash before its JSON.
    let has_journal = || first_bytes(&folder.join(JOURNAL_FILE)).contains("{\"of\":");
    folder.join(CAMPAIGN_LOCK).is_file() || has_journal()
}

/// Returns the files of the report in `folder`, or `None` if the command has never written there.
fn files_of_report(folder: &Path) -> Option<Vec<FileEntry>> {
    let mut list = read_list(folder);
    if list.is_empty() {
        // Artifacts of CI systems lack hidden files, such as the list. Only results show by themselves that they are ours.
        for name in RESULT_FILES.into_iter().filter(|name| is_report(&folder.join(name))) {
            list.push(FileEntry { path: name.to_owned(), hash: None });
        }
    }
    (!list.is_empty() || folder.join(LIST_FILE).exists()).then_some(list)
}

/// Claims `folder` for one command until the returned lock is dropped. Refuses a folder with a page or results from
/// elsewhere, because readers would take them for this report.
pub(crate) fn claim_folder(folder: &Path) -> Result<fs::File, String> {
    create_folder(folder)?;
    let name = folder.display();
    if is_campaign(folder) {
        return Err(format!("{name}: this folder belongs to `fuzz`; use --out with another one"));
    }
    let exists = |name: &&&str| folder.join(name).exists();
    if files_of_report(folder).is_none()
        && let Some(foreign_file) = DOCUMENT_FILES.iter().chain(&RESULT_FILES).find(exists)
    {
        return Err(format!(
            "{name}: the file {foreign_file} does not come from a report; use --out with another \
             folder"
        ));
    }
    let lock = lock_folder(folder)?;
    for name in DOCUMENT_FOLDERS.iter().chain(&[REGRESSIONS]) {
        let subfolder = folder.join(name);
        // Another subfolder may have the report of a running command.
        if !subfolder.is_symlink() && !subfolder.join(LIST_FILE).exists() {
            remove_temporary_files(&subfolder);
        }
    }
    Ok(lock)
}

/// Locks `folder` for a moment, and removes its report if it has one. Of its results, those that have failed stay under another name.
pub(crate) fn withdraw_report(folder: &Path, io: &mut Io) -> Result<(), String> {
    if files_of_report(folder).is_none() {
        return Ok(());
    }
    let _lock = lock_folder(folder)?;
    let list = files_of_report(folder).unwrap_or_default();
    remove_documents(folder, &list, io)?;
    for FileEntry { path: name, .. } in list.iter().filter(|entry| is_results(&entry.path)) {
        let path = folder.join(name);
        let with_path = |error| write_error(&path, &error);
        if let Some(kept) = keep_with_note(folder, name, &list, io)? {
            fs::copy(kept, &path).map_err(with_path)?;
        }
        if !path.is_file() {
            continue;
        }
        let usual_path = folder.join(unmarked(name));
        if unmarked(name) == CAMPAIGN_RESULTS {
            // The journal and the findings have all of that.
            fs::remove_file(&path).map_err(with_path)?;
        } else if has_failed(&path) {
            let kept = usual_path.with_extension(FAILED);
            let replaced =
                if kept.exists() { ", in place of those of an earlier failure" } else { "" };
            fs::rename(&path, &kept).map_err(with_path)?;
            io.print_note_line(&format!(
                "{}: these are the results of the last report, which had failed{replaced}",
                kept.display()
            ));
        } else {
            fs::rename(&path, usual_path.with_extension(PREVIOUS)).map_err(with_path)?;
        }
    }
    write_list(folder, &[])
}

fn has_failed(results: &Path) -> bool {
    #[derive(Deserialize)]
    struct Results {
        verdict: String,
    }
    let Ok(mut file) = fs::File::open(results) else { return true };
    // Results that cannot be read may have failures too. A command without runs has a word that is no verdict.
    !stored::decode::<Results>(&mut file).is_ok_and(|it| it.verdict != Verdict::Failed.to_string())
}

/// Takes the usual path of results, and returns the file that has them now. A running or killed command has renamed it.
pub(crate) fn last_results(usual_path: &Path) -> Option<PathBuf> {
    let renamed = [PREVIOUS, FAILED].map(|extension| usual_path.with_extension(extension));
    [usual_path.to_owned()].into_iter().chain(renamed).find(|path| path.exists())
}

/// Returns the path of the results that the latest report in `folder` wrote for this name. Earlier versions wrote
/// `results.new.json` beside a changed file.
pub(crate) fn latest_path(folder: &Path, name: &str) -> PathBuf {
    let is_named = |entry: &FileEntry| is_results(&entry.path) && unmarked(&entry.path) == name;
    let entry = read_list(folder).into_iter().rfind(is_named);
    folder.join(entry.as_ref().map_or(name, |entry| &entry.path))
}

/// Removes the documents in `list`, and then their subfolders if those are empty.
fn remove_documents(folder: &Path, list: &[FileEntry], io: &mut Io) -> Result<(), String> {
    // A document that the list lacks may show an earlier verdict, so it is renamed.
    let listed = list.iter().map(|entry| entry.path.as_str());
    for name in listed.filter(|name| is_document(folder, name)).chain(DOCUMENT_FILES) {
        keep_with_note(folder, name, list, io)?;
        let path = folder.join(name);
        if path.is_file() {
            fs::remove_file(&path).map_err(|error| write_error(&path, &error))?;
        }
    }
    for name in DOCUMENT_FOLDERS {
        drop(fs::remove_dir(folder.join(name)));
    }
    Ok(())
}

fn keep_with_note(
    folder: &Path,
    name: &str,
    list: &[FileEntry],
    io: &mut Io,
) -> Result<Option<PathBuf>, String> {
    let kept = keep_unless_listed(folder, name, list)?;
    note_kept(&folder.join(name), kept.as_deref(), io);
    Ok(kept)
}

fn note_kept(path: &Path, kept: Option<&Path>, io: &mut Io) {
    if let Some(kept) = kept {
        io.flush();
        let path = path.display();
        io.print_note_line(&format!("{path}: the earlier file is kept as {}", kept.display()));
    }
}

/// Stores the scenario of a failure in a locked folder, and returns its path.
pub(crate) fn store_failure(
    folder: &Path,
    file: &ReportFile,
    io: &mut Io,
) -> Result<PathBuf, String> {
    let path = folder.join(&file.path);
    note_kept(&path, place_failure(folder, &file.path, &file.text)?.as_deref(), io);
    Ok(path)
}

pub(crate) fn main_page(folder: &Path) -> PathBuf {
    folder.join(MAIN_PAGE)
}

/// Complete results, and their file name.
pub(crate) type ResultsFile = (NamedTempFile, &'static str);

/// Replaces the report in a locked folder by these documents. Without results, the existing ones stay. The old documents are
/// removed first, so a page never lies beside results of another command, even if writing fails.
pub(crate) fn replace_report(
    folder: &Path,
    results: Option<ResultsFile>,
    documents: &[ReportFile],
    io: &mut Io,
) -> Result<(), String> {
    let mut entries = files_of_report(folder).unwrap_or_default();
    remove_documents(folder, &entries, io)?;
    entries.retain(|entry| results.is_none() && is_results(&entry.path));
    let mut place = |file, name: &str| -> Result<(), String> {
        let (entry, kept) = place_file(folder, file, name)?;
        note_kept(&folder.join(name), kept.as_deref(), io);
        entries.push(entry);
        Ok(())
    };
    if let Some((file, name)) = results {
        place(file, name)?;
        for name in RESULT_FILES {
            drop(fs::remove_file(folder.join(name).with_extension(PREVIOUS)));
        }
    }
    for (file, name) in write_temporary_files(folder, documents)? {
        place(file, name)?;
    }
    write_list(folder, &entries)
}

/// Like [`replace_report`], for results that are in memory. Returns the path of the page.
pub(crate) fn write_report(
    folder: &Path,
    name: &'static str,
    json: &str,
    documents: io::Result<Vec<ReportFile>>,
    io: &mut Io,
) -> Result<PathBuf, String> {
    let with_path = |error| write_error(folder, &error);
    let results = (write_temporary_file(folder, json).map_err(with_path)?, name);
    replace_report(folder, Some(results), &documents.map_err(with_path)?, io)?;
    Ok(main_page(folder))
}

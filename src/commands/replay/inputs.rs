//! Finds the files that have changed between a run of real programs and its replay.

use interregnum_core::Fingerprint;
use interregnum_sim::campaign::recording::{RunInputs, save_program_evidence};
use interregnum_sim::registry::LoadedScenario;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// The record of a finding lies four folders below the folder of its campaign's command.
const MAX_DEPTH: usize = 5;
const MAX_NAMED_FILES: usize = 10;

/// Makes the run once more, and compares its inputs with the record of the original below the working folder.
pub(super) fn possible_causes(
    loaded: &LoadedScenario,
    seed: u64,
    expected: Fingerprint,
) -> Vec<String> {
    let found = present_inputs(loaded, seed).and_then(|present| {
        let record = best_record(&present, expected)?;
        Some((present, record))
    });
    let Some((present, (path, earlier))) = found else {
        return vec![
            "a library, a module or the processor may have changed; no record of the original's files lies \
             below this folder. `fuzz` and `run --out` keep such records"
                .to_owned(),
        ];
    };
    let mut record = path.display().to_string();
    if earlier.fingerprint != Some(expected.to_string()) {
        record += ", which is the latest record of another run";
    }
    let changed = present.files_changed_since(&earlier);
    let mut causes = vec![if changed.is_empty() {
        format!("no file differs from those in {record}")
    } else {
        format!("these files differ from those in {record}:")
    }];
    causes.extend(list_of(&changed));
    causes.extend(describe_computer(&present, &earlier));
    causes
}

/// Returns the lines of a warning if files have changed although the replay is the same run.
pub(super) fn harmless_changes(
    loaded: &LoadedScenario,
    seed: u64,
    fingerprint: Fingerprint,
) -> Vec<String> {
    let is_own =
        |(_, record): &(PathBuf, RunInputs)| record.fingerprint == Some(fingerprint.to_string());
    let own_records = records_of_failures().into_iter().filter(is_own);
    let Some((path, earlier)) = own_records.max_by_key(|(path, _)| time_of(path)) else {
        return Vec::new();
    };
    let changed = present_inputs(loaded, seed).unwrap_or_default().files_changed_since(&earlier);
    if changed.is_empty() {
        return Vec::new();
    }
    let warning = format!(
        "warning: this is the same run, but these files differ from those in {}:",
        path.display()
    );
    [vec![warning], list_of(&changed)].concat()
}

fn list_of(paths: &BTreeSet<String>) -> Vec<String> {
    let mut lines =
        Vec::from_iter(paths.iter().take(MAX_NAMED_FILES).map(|path| format!("  {path}")));
    if paths.len() > MAX_NAMED_FILES {
        lines.push(format!("  and {} more", paths.len() - MAX_NAMED_FILES));
    }
    lines
}

fn records_of_failures() -> Vec<(PathBuf, RunInputs)> {
    let mut paths = Vec::new();
    find_records(Path::new("."), 0, &mut paths);
    let mut records = Vec::new();
    for path in paths {
        if let Some(record) = RunInputs::read(&path).filter(|it| it.fingerprint.is_some()) {
            records.push((path.strip_prefix(".").unwrap_or(&path).to_owned(), record));
        }
    }
    records
}

/// Only the failures that are explained have records. Another one of the same test has mostly used the same files.
fn best_record(present: &RunInputs, expected: Fingerprint) -> Option<(PathBuf, RunInputs)> {
    let mut records = records_of_failures();
    records.retain(|(_, record)| record.nodes.keys().any(|host| present.nodes.contains_key(host)));
    records.into_iter().max_by_key(|(path, record)| {
        (record.fingerprint == Some(expected.to_string()), time_of(path))
    })
}

fn time_of(path: &Path) -> Option<SystemTime> {
    path.metadata().ok()?.modified().ok()
}

fn present_inputs(loaded: &LoadedScenario, seed: u64) -> Option<RunInputs> {
    let folder = tempfile::tempdir().ok()?;
    save_program_evidence(&*loaded.prepared, seed, folder.path(), None).ok()?;
    RunInputs::read(&folder.path().join(RunInputs::FILE))
}

fn find_records(folder: &Path, depth: usize, records: &mut Vec<PathBuf>) {
    let record = folder.join(RunInputs::FILE);
    if depth > 0 && record.is_file() {
        records.push(record);
    } else if depth < MAX_DEPTH {
        for entry in folder.read_dir().into_iter().flatten().flatten() {
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                find_records(&entry.path(), depth + 1, records);
            }
        }
    }
}

fn describe_computer(present: &RunInputs, earlier: &RunInputs) -> Vec<String> {
    let mut facts = vec![
        ("the real processor", &present.real_processor, &earlier.real_processor),
        ("the real Linux", &present.real_kernel, &earlier.real_kernel),
    ];
    for (host, new) in &present.nodes {
        if let Some(old) = earlier.nodes.get(host).filter(|old| old.processor != new.processor) {
            facts[0] = ("the processor that programs see", &new.processor, &old.processor);
        }
    }
    facts.retain(|(_, new, old)| new != old);
    let describe =
        |(what, new, old)| format!("a possible cause is {what}: it was {old}, and is {new}");
    facts.into_iter().map(describe).collect()
}

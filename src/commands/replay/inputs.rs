//! Finds out why a replay of real programs is another run than the original.

use interregnum_core::Fingerprint;
use interregnum_sim::campaign::recording::{RunInputs, save_program_evidence};
use interregnum_sim::registry::LoadedScenario;
use std::path::{Path, PathBuf};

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
            "a library, a module or the processor may have changed; to find out, run this in the folder above the \
             original's `--out`"
                .to_owned(),
        ];
    };
    let mut record = path.strip_prefix(".").unwrap_or(&path).display().to_string();
    if earlier.fingerprint != Some(expected.to_string()) {
        record += ", which is the latest record of another run";
    }
    let changed = present.files_changed_since(&earlier);
    let mut causes = vec![if changed.is_empty() {
        format!("no file differs from those in {record}")
    } else {
        format!("these files differ from those in {record}:")
    }];
    causes.extend(changed.iter().take(MAX_NAMED_FILES).map(|path| format!("  {path}")));
    if changed.len() > MAX_NAMED_FILES {
        causes.push(format!("  and {} more", changed.len() - MAX_NAMED_FILES));
    }
    causes.extend(describe_computer(&present, &earlier));
    causes
}

/// Only the failures that are explained have records. Another one of the same test has mostly used the same files.
fn best_record(present: &RunInputs, expected: Fingerprint) -> Option<(PathBuf, RunInputs)> {
    let mut paths = Vec::new();
    find_records(Path::new("."), 0, &mut paths);
    let mut records = Vec::new();
    for path in paths {
        let Some(record) = RunInputs::read(&path) else { continue };
        if record.fingerprint.is_some()
            && record.nodes.keys().any(|it| present.nodes.contains_key(it))
        {
            records.push((path, record));
        }
    }
    records.into_iter().max_by_key(|(path, record)| {
        let time = path.metadata().and_then(|it| it.modified()).ok();
        (record.fingerprint == Some(expected.to_string()), time)
    })
}

fn present_inputs(loaded: &LoadedScenario, seed: u64) -> Option<RunInputs> {
    let folder = tempfile::tempdir().ok()?;
    save_program_evidence(&*loaded.prepared, seed, folder.path()).ok()?;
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

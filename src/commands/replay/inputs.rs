//! Finds out why a replay of real programs is another run than the original.

use interregnum_sim::campaign::recording::{RunInputs, save_program_evidence};
use interregnum_sim::registry::LoadedScenario;
use std::path::{Path, PathBuf};

/// The record of a finding lies four folders below the folder of its campaign's command.
const MAX_DEPTH: usize = 5;
const MAX_NAMED_FILES: usize = 10;

/// Makes the run once more, and compares its inputs with the records of failures below the working folder.
pub(super) fn possible_causes(loaded: &LoadedScenario, seed: u64) -> Vec<String> {
    let mut records = Vec::new();
    find_records(Path::new("."), 0, &mut records);
    records.sort();
    let Some(present) = present_inputs(loaded, seed).filter(|_| !records.is_empty()) else {
        return vec![
            "a library, a module or the processor may have changed; to find out, run this in the folder above the \
             original's `--out`"
                .to_owned(),
        ];
    };
    let mut best = Vec::new();
    for path in records {
        let Some(earlier) = RunInputs::read(&path) else { continue };
        let path = path.strip_prefix(".").unwrap_or(&path).display();
        let changed = present.files_changed_since(&earlier);
        let differences = describe_computer(&present, &earlier);
        if !changed.is_empty() {
            let mut causes = vec![format!("these files differ from the record in {path}:")];
            causes.extend(changed.iter().take(MAX_NAMED_FILES).map(|path| format!("  {path}")));
            if changed.len() > MAX_NAMED_FILES {
                causes.push(format!("  and {} more", changed.len() - MAX_NAMED_FILES));
            }
            return [causes, differences].concat();
        }
        if best.len() <= differences.len() {
            best =
                [vec![format!("no file differs from the record in {path}")], differences].concat();
        }
    }
    best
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
    for (host, new) in &present.processors_of_nodes {
        if let Some(old) = earlier.processors_of_nodes.get(host).filter(|old| *old != new) {
            facts[0] = ("the processor that programs see", new, old);
        }
    }
    facts.retain(|(_, new, old)| new != old);
    let describe =
        |(what, new, old)| format!("a possible cause is {what}: it was {old}, and is {new}");
    facts.into_iter().map(describe).collect()
}

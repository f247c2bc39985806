//! The list of findings without a page. Their folders have only their scenarios.
//!
//! Each campaign has its own list. A finding is added when a run first shows it, before the journal counts that run. So
//! no finding is lost if the campaign is killed, and none is listed twice when the campaign continues.

use super::findings::FINDINGS_FOLDER;
use crate::files::{sync_folder, write_error};
use interregnum_core::Fingerprint;
use interregnum_reports::fuzz::{CampaignResults, FurtherFinding};
use interregnum_reports::stored;
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, ErrorKind, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

/// A campaign ends when its list has this many findings. The next one must retry them all.
pub(super) const MAX_LISTED: usize = 1_000;

/// The number of digits of the campaign's fingerprint in the file name.
const HASH_DIGITS: usize = 8;

/// A list that is being written.
#[derive(Debug)]
pub(super) struct FurtherFindings {
    /// The path of the file below the campaign's folder.
    relative_path: String,
    path: PathBuf,
    /// The file, once a finding was added.
    file: Option<File>,
    /// The length of its complete lines when it was opened, in bytes. A killed campaign may have left part of a line.
    complete_bytes: u64,
    /// The hashes of the listed findings.
    listed: BTreeSet<Fingerprint>,
}

impl FurtherFindings {
    /// Opens the list of a campaign in the folder `out`. The file is created with the first finding.
    pub(super) fn open(out: &Path, campaign: Fingerprint) -> Result<Self, String> {
        let relative_path = relative_path_of(campaign);
        let path = out.join(&relative_path);
        let mut listed = BTreeSet::new();
        let complete_bytes = read_findings(&path, |further| listed.extend([further.hash]));
        let complete_bytes = complete_bytes.map_err(|error| write_error(&path, &error))?;
        Ok(Self { relative_path, path, file: None, complete_bytes, listed })
    }

    pub(super) fn contains(&self, further: &FurtherFinding) -> bool {
        self.listed.contains(&further.hash)
    }

    pub(super) fn is_full(&self) -> bool {
        self.listed.len() >= MAX_LISTED
    }

    /// Adds a finding if it is not listed yet.
    pub(super) fn add(&mut self, further: &FurtherFinding) -> Result<(), String> {
        if !self.listed.insert(further.hash) {
            return Ok(());
        }
        self.append(further).map_err(|error| write_error(&self.path, &error))
    }

    fn append(&mut self, further: &FurtherFinding) -> io::Result<()> {
        if self.file.is_none() {
            let folder = self.path.parent().unwrap_or(Path::new(""));
            fs::create_dir_all(folder)?;
            // Windows cannot shorten a file that is open for appending.
            let mut file =
                File::options().create(true).write(true).truncate(false).open(&self.path)?;
            file.set_len(self.complete_bytes)?;
            file.seek(SeekFrom::End(0))?;
            sync_folder(folder);
            self.file = Some(file);
        }
        let line = serde_json::to_string(further)? + "\n";
        if let Some(file) = &mut self.file {
            file.write_all(line.as_bytes())?;
        }
        Ok(())
    }

    /// Syncs the list, and records its path and length in `state`.
    pub(super) fn save(&self, state: &mut CampaignResults) -> Result<(), String> {
        if let Some(file) = &self.file {
            file.sync_data().map_err(|error| write_error(&self.path, &error))?;
        }
        state.further_findings = self.listed.len() as u64;
        state.further_file = (!self.listed.is_empty()).then(|| self.relative_path.clone());
        Ok(())
    }
}

fn relative_path_of(campaign: Fingerprint) -> String {
    format!("{FINDINGS_FOLDER}/further-{}.jsonl", &campaign.to_string()[..HASH_DIGITS])
}

/// Removes the list that an earlier campaign of this version has left with the same seeds. Its findings keep their folders.
pub(super) fn remove_list(out: &Path, campaign: Fingerprint) {
    drop(fs::remove_file(out.join(relative_path_of(campaign))));
}

/// Returns the lists in the folder of a campaign that have findings without a folder, each with the number of those. Versions up
/// to 0.1.6 stored no scenarios for listed findings.
pub(super) fn lists_without_folders(
    out: &Path,
    set_aside: &BTreeSet<String>,
) -> Vec<(PathBuf, u64)> {
    let mut lists = Vec::new();
    for entry in fs::read_dir(out.join(FINDINGS_FOLDER)).into_iter().flatten().flatten() {
        let path = entry.path();
        if path.extension().is_none_or(|extension| extension != "jsonl") {
            continue;
        }
        let mut count = 0;
        let result = read_findings(&path, |further| {
            count += u64::from(!further.has_folder && !set_aside.contains(&further.id));
        });
        if count > 0 || result.is_err() {
            lists.push((path, count));
        }
    }
    lists
}

/// Calls `on_finding` with each finding in the list at `path`. Returns the length of the complete lines in bytes.
pub(super) fn read_findings(
    path: &Path,
    mut on_finding: impl FnMut(FurtherFinding),
) -> io::Result<u64> {
    let file = match File::open(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(0),
        file => file?,
    };
    let mut reader = BufReader::new(file);
    let mut line = Vec::new();
    let mut complete_bytes = 0;
    while reader.read_until(b'\n', &mut line)? > 0 && line.ends_with(b"\n") {
        complete_bytes += line.len() as u64;
        // Damaged lines are skipped.
        if let Ok(further) = stored::decode(&mut line.as_slice()) {
            on_finding(further);
        }
        line.clear();
    }
    Ok(complete_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn further(number: u128) -> FurtherFinding {
        FurtherFinding {
            id: format!("A2-{number}"),
            scenario: "one.json".to_owned(),
            seed: 7,
            what: "two leaders".to_owned(),
            replay: "interregnum replay one.json --seed 0x7".to_owned(),
            hash: Fingerprint(number),
            has_folder: true,
        }
    }

    /// Adds these findings as a resumed campaign does, and returns the list.
    fn add(out: &Path, numbers: std::ops::Range<u128>) -> Vec<u128> {
        let mut list = FurtherFindings::open(out, Fingerprint(1)).unwrap();
        for number in numbers {
            list.add(&further(number)).unwrap();
        }
        let mut listed = Vec::new();
        read_findings(&list.path, |further| listed.push(further.hash.0)).unwrap();
        listed
    }

    #[test]
    fn each_finding_is_listed_once_even_after_a_crash() {
        let out = tempfile::tempdir().unwrap();
        assert_eq!(add(out.path(), 0..0), []);
        assert_eq!(fs::read_dir(out.path()).unwrap().count(), 0, "an empty list creates no file");
        assert_eq!(add(out.path(), 0..3), [0, 1, 2]);
        let path = FurtherFindings::open(out.path(), Fingerprint(1)).unwrap().path;
        let complete_bytes = fs::read(&path).unwrap();
        fs::write(&path, &complete_bytes[..complete_bytes.len() - 9]).unwrap();
        assert_eq!(add(out.path(), 0..3), [0, 1, 2]);
        assert_eq!(fs::read(&path).unwrap(), complete_bytes);
    }
}

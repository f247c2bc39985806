//! The journal of a campaign: its progress and findings, so that it can continue after an interrupt or a crash.
//!
//! Each line contains the whole state, and the last intact line is used. A line begins with a hash of the rest, which
//! shows if it was cut or damaged. Runs after the last intact line are repeated, with the same results.

use super::code::Code;
use crate::files::{replace_synced, sync_folder, write_error};
use crate::output::report_folder::JOURNAL_FILE;
use interregnum_core::Fingerprint;
use interregnum_reports::fuzz::{CampaignResults, Course};
use interregnum_reports::{format_count, stored};
use interregnum_sim::campaign::proof::CaughtBug;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs::File;
use std::io::{self, BufRead, BufReader, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// The most lines of a journal. A longer one is replaced by its last line. Earlier lines are needed only if the last
/// one is damaged.
const MAX_LINES: u64 = 16;
/// A journal is also replaced beyond this size. Each scenario adds about 10 kB to a line.
const MAX_BYTES: u64 = 2 << 20;
/// This empty file says that a later command has begun in the folder of the journal. Even a full disk mostly has room for it.
const WITHDRAWN_FILE: &str = "journal-withdrawn";

/// The part of a campaign's state that its results do not contain. Both lists have indices of scenarios.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Schedule {
    /// The scenarios with random faults. Journals of earlier versions do not have them.
    pub(super) chaos_scenarios: Option<Vec<usize>>,
    /// The remaining runs of the current round, if the budget is a time.
    #[serde(default)]
    pub(super) round: VecDeque<usize>,
    #[serde(default)]
    pub(super) course: Course,
    /// The time at which the campaign was started. Unlike the time of the file, it survives a copy. Journals of earlier
    /// versions do not have it.
    pub(super) started_at: Option<SystemTime>,
    /// The time at which a command last worked on the campaign. Journals of earlier versions do not have it.
    pub(super) ran_at: Option<SystemTime>,
    /// The code that has made the runs. Journals of earlier versions do not have it.
    pub(super) code: Option<Code>,
    /// The hash of the programs' folders, which only journals of earlier versions have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) root_hash: Option<String>,
    /// True if `report` has written the journal, and not `fuzz`.
    #[serde(default)]
    pub(super) is_report: bool,
    /// The names of the findings that the folder had when the campaign began.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) earlier_findings: BTreeSet<String>,
    /// The first mistake of each stored scenario that cannot be run, by its path in the campaign's folder.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) unreadable: BTreeMap<String, String>,
    /// The ids of `--set-aside`. They decide how runs are counted, so a campaign cannot continue with others.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) set_aside: BTreeSet<String>,
    /// For each system, the run with which the self-test of an earlier campaign last caught a planted bug.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) earlier_catches: BTreeMap<String, EarlierCatch>,
}

impl Schedule {
    /// Returns true if the journal is that of a merged report. Earlier versions marked only those of several shards.
    pub(super) const fn is_of_report(&self, results: &CampaignResults) -> bool {
        self.is_report || results.merged
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct EarlierCatch {
    /// The path of the scenario, because another campaign may number its scenarios differently.
    pub(super) path: String,
    pub(super) caught: CaughtBug,
}

/// The content of a line.
#[derive(Serialize)]
pub(super) struct Entry<'s> {
    #[serde(flatten)]
    pub(super) state: &'s CampaignResults,
    #[serde(flatten)]
    pub(super) schedule: &'s Schedule,
}

/// A journal that is being written.
#[derive(Debug)]
pub(super) struct Journal {
    path: PathBuf,
    file: File,
    line_count: u64,
}

impl Journal {
    /// Replaces the journal in `folder` with one that has a single line.
    pub(super) fn create(folder: &Path, entry: &Entry<'_>) -> Result<Self, String> {
        let path = folder.join(JOURNAL_FILE);
        let line = to_line(entry).map_err(|error| write_error(&path, &error))?;
        replace_synced(folder, JOURNAL_FILE, &line)?;
        _ = std::fs::remove_file(folder.join(WITHDRAWN_FILE));
        sync_folder(folder);
        let file = File::options().append(true).open(&path);
        let file = file.map_err(|error| write_error(&path, &error))?;
        Ok(Self { path, file, line_count: 1 })
    }

    /// Adds a line and syncs the file. If the journal is too long or the disk is full, the new line replaces all
    /// earlier ones.
    pub(super) fn add_line(&mut self, entry: &Entry<'_>) -> Result<(), String> {
        let is_large = self.file.metadata().is_ok_and(|it| it.len() > MAX_BYTES);
        if self.line_count >= MAX_LINES || is_large || self.append(entry).is_err() {
            *self = Self::create(self.path.parent().unwrap_or(Path::new("")), entry)?;
        }
        Ok(())
    }

    fn append(&mut self, entry: &Entry<'_>) -> io::Result<()> {
        self.file.write_all(to_line(entry)?.as_bytes())?;
        self.line_count += 1;
        self.file.sync_data()
    }
}

fn to_line(entry: &Entry<'_>) -> io::Result<String> {
    let text = serde_json::to_string(entry)?;
    Ok(format!("{} {text}\n", Fingerprint::of(text.as_str())))
}

/// The result of reading a journal.
#[derive(Debug, Default)]
pub(super) struct JournalContent {
    /// The last intact line, if this version can read it.
    pub(super) state: Option<(CampaignResults, Schedule)>,
    /// A description of the damage, if any. A cut last line is normal after a crash and not reported.
    pub(super) damage: Option<String>,
}

/// Keeps the journal in `folder` from passing until it is replaced.
pub(super) fn withdraw(folder: &Path) -> Result<(), String> {
    let path = folder.join(WITHDRAWN_FILE);
    File::create(&path).map_err(|error| write_error(&path, &error))?;
    sync_folder(folder);
    Ok(())
}

/// Reads the journal in `folder`. A missing journal is no error.
pub(super) fn read(folder: &Path) -> io::Result<JournalContent> {
    let mut content = match File::open(folder.join(JOURNAL_FILE)) {
        Err(error) if error.kind() == ErrorKind::NotFound => JournalContent::default(),
        file => read_lines(BufReader::new(file?))?,
    };
    if let Some((state, _)) = &mut content.state
        && !state.interrupted
        && state.stopped.is_empty()
        && folder.join(WITHDRAWN_FILE).exists()
    {
        state
            .stopped
            .push("a later command in the folder of this campaign has not ended".to_owned());
    }
    Ok(content)
}

/// Returns the state in the last intact line, and counts the damaged lines. A crash can cut the last line while it is
/// written. That is normal, so such a line does not count as damaged.
fn read_lines(mut reader: impl BufRead) -> io::Result<JournalContent> {
    let mut line = Vec::new();
    let mut last = None;
    let mut line_count = 0_u64;
    let mut damaged_count = 0_u64;
    let mut is_cut = false;
    while reader.read_until(b'\n', &mut line)? > 0 {
        line_count += 1;
        is_cut = !line.ends_with(b"\n");
        match text_if_intact(&line) {
            Some(text) => last = Some(text.to_owned()),
            None => damaged_count += 1,
        }
        line.clear();
    }
    let Some(text) = last else {
        let damage = match line_count {
            0 => "it is empty".to_owned(),
            _ => format!("it has {}, and none is intact", format_count(line_count, "line")),
        };
        return Ok(JournalContent { state: None, damage: Some(damage) });
    };
    let state = stored::decode(&mut text.as_bytes());
    let schedule = stored::decode(&mut text.as_bytes());
    let (Ok(state), Ok(schedule)) = (state, schedule) else {
        let damage = "another version wrote it in a format that this one cannot read".to_owned();
        return Ok(JournalContent { state: None, damage: Some(damage) });
    };
    damaged_count -= u64::from(is_cut);
    let damage = (damaged_count > 0)
        .then(|| format!("{damaged_count} of {} damaged", format_count(line_count, "line")));
    Ok(JournalContent { state: Some((state, schedule)), damage })
}

/// Returns the text of a line without its hash, if the hash is correct.
fn text_if_intact(line: &[u8]) -> Option<&str> {
    let (hash, text) = std::str::from_utf8(line).ok()?.strip_suffix('\n')?.split_once(' ')?;
    (hash.parse() == Ok(Fingerprint::of(text))).then_some(text)
}

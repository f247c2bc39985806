//! Faults that concern some files of a real program. In a scenario, their target has the form `{"files": {"on": ...}}`.

use super::{Fault, FaultKind};
use crate::Target;
use glob::{MatchOptions, Pattern};
use serde::{Deserialize, Serialize};
use serde_json::json;

/// The nodes that a fault hits, and its effect on their files.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct FileTarget {
    /// The nodes.
    pub on: Target,
    /// A [`PathPattern`]. A fault of disks hits only these files, and a seam counts only their changes and syncs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// True if a `disk_error` or a `full_disk` fails only one operation.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub once: bool,
    /// The unsynced changes that a power failure loses. It keeps all others. By default, the seed chooses them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub loses: Option<Vec<LostChanges>>,
}

/// Unsynced changes that a power failure loses. All conditions must hold.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct LostChanges {
    /// A [`PathPattern`] for the path that the file had at the time of the change. A rename counts for its new path.
    pub path: String,
    /// `data`, `length` or `names`. By default, all three.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub records: Option<String>,
    /// The first and the last of the unsynced changes of one path and kind, counted from 0. By default, all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub changes: Option<[u64; 2]>,
    /// The node. By default, each one that loses power.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<u8>,
}

impl LostChanges {
    /// Returns all changes of the files with this pattern.
    #[must_use]
    pub fn of(pattern: &str) -> Self {
        Self { path: pattern.to_owned(), ..Self::default() }
    }
}

/// A pattern as in a shell, with `*`, `**`, `?` and `[a-z]`. Unless it begins with `/`, it is compared with the end of a path.
#[derive(Clone, Debug)]
pub struct PathPattern(Pattern);

impl PathPattern {
    /// Reads a pattern.
    ///
    /// # Errors
    /// Returns the reason if the text is no pattern.
    pub fn new(text: &str) -> Result<Self, &'static str> {
        if text.is_empty() {
            return Err("it is empty");
        }
        let start = if text.starts_with('/') { "" } else { "**/" };
        Pattern::new(&format!("{start}{text}")).map(Self).map_err(|error| error.msg)
    }

    /// Returns the text of a pattern that matches this path.
    #[must_use]
    pub fn escape(path: &str) -> String {
        Pattern::escape(path)
    }

    /// Like [`Self::matches`], but also true for an empty path, which stands for a sync of all files.
    #[must_use]
    pub fn covers(&self, path: &str) -> bool {
        path.is_empty() || self.matches(path)
    }

    /// Returns true if the pattern fits this path.
    #[must_use]
    pub fn matches(&self, path: &str) -> bool {
        self.0.matches_with(
            path,
            MatchOptions { require_literal_separator: true, ..MatchOptions::new() },
        )
    }
}

/// The seams of real programs.
impl super::SeamTrigger {
    /// A program creates a file, a folder or a link.
    pub const CREATE: &str = "create";
    /// A program renames a file or a folder.
    pub const RENAME: &str = "rename";
    /// A program removes a name.
    pub const REMOVE: &str = "remove";
    /// A program sets the length of a file, as with `ftruncate` or `fallocate`.
    pub const RESIZE: &str = "resize";
    /// A program writes to a file for the first time in its life, or since it has set the length.
    pub const FIRST_WRITE: &str = "first-write";
    /// A program prints a line.
    pub const PRINT: &str = "print";
    /// The seams at the changes that programs seldom make.
    pub const RARE_CHANGES: [&str; 5] =
        [Self::CREATE, Self::RENAME, Self::REMOVE, Self::RESIZE, Self::FIRST_WRITE];
}

impl FileTarget {
    /// The word in `{"files": {...}}`. In a system without real programs, it can only be a role.
    pub const WORD: &str = "files";

    /// Returns `None` for any other target, and for one with mistakes.
    #[must_use]
    pub fn of(target: &Target) -> Option<Self> {
        let Target::Asked(word, fields) = target else { return None };
        if word == Self::WORD { Self::deserialize(fields).ok() } else { None }
    }
}

impl Fault {
    /// Limits a fault of disks to the files of real programs that fit a [`PathPattern`], such as `wal/*.log`. If the fault waits
    /// for a seam, only the changes and syncs of these files count.
    ///
    /// # Panics
    /// If it is a fault of links or clocks.
    #[must_use]
    #[track_caller]
    pub fn on_files(self, pattern: &str) -> Self {
        self.with_file_target(|target| target.path = Some(pattern.to_owned()))
    }

    /// Lets a `disk_error` or a `full_disk` fail only one operation of a real program.
    ///
    /// # Panics
    /// If it is a fault of links or clocks.
    #[must_use]
    #[track_caller]
    pub fn once(self) -> Self {
        self.with_file_target(|target| target.once = true)
    }

    /// Lets a power failure lose all unsynced changes of the files that fit these [`PathPattern`]s, and no other changes.
    ///
    /// # Panics
    /// If it is a fault of links or clocks.
    #[must_use]
    #[track_caller]
    pub fn losing<'p>(self, patterns: impl IntoIterator<Item = &'p str>) -> Self {
        self.losing_changes(patterns.into_iter().map(LostChanges::of).collect())
    }

    /// Like [`Self::losing`], for single changes.
    ///
    /// # Panics
    /// If it is a fault of links or clocks.
    #[must_use]
    #[track_caller]
    pub fn losing_changes(self, changes: Vec<LostChanges>) -> Self {
        self.with_file_target(|target| target.loses = Some(changes))
    }

    /// Returns the target of the fault, if it concerns files.
    #[must_use]
    pub fn file_target(&self) -> Option<FileTarget> {
        FileTarget::of(self.kind.target()?)
    }

    /// Returns the fault with the nodes of its [`FileTarget`] as its target.
    #[must_use]
    pub fn without_file_target(&self) -> Self {
        let mut plain = self.clone();
        if let Some(files) = self.file_target()
            && let Some(target) = plain.target_with_files()
        {
            *target = files.on;
        }
        plain
    }

    #[track_caller]
    fn with_file_target(mut self, edit: impl FnOnce(&mut FileTarget)) -> Self {
        let kind = self.field();
        let Some(target) = self.target_with_files() else {
            panic!("a fault of the kind `{kind}` concerns no files");
        };
        let whole_nodes =
            || FileTarget { on: target.clone(), path: None, once: false, loses: None };
        let mut files = FileTarget::of(target).unwrap_or_else(whole_nodes);
        edit(&mut files);
        *target = Target::Asked(FileTarget::WORD.to_owned(), json!(files));
        self
    }

    pub(crate) fn may_have_file_target(&self) -> bool {
        self.clone().target_with_files().is_some()
    }

    /// Returns the target if the kind stops processes or affects disks.
    fn target_with_files(&mut self) -> Option<&mut Target> {
        use FaultKind::*;
        Some(match &mut self.kind {
            Crash(crash) => &mut crash.target,
            Pause(pause) => &mut pause.target,
            PowerLoss(loss) => &mut loss.target,
            TornWrite(torn) => &mut torn.target,
            Rot(records) | BadSector(records) => &mut records.target,
            DiskError(errors) => &mut errors.target,
            FullDisk(disks) | BlankDisk(disks) => &mut disks.target,
            SlowDisk(slow) => &mut slow.target,
            HungDisk(disks) | DeadDisk(disks) => &mut disks.target,
            LostWrite(disks) | MisdirectedWrite(disks) | StaleRead(disks) => &mut disks.target,
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_fits_the_end_of_a_path_unless_it_begins_with_a_slash() {
        let fits = |pattern| PathPattern::new(pattern).unwrap().matches("/data/wal/7.log");
        assert!(["*.log", "wal/*", "7.log", "/data/**", "/data/*/?.log"].into_iter().all(fits));
        assert!(!["/*.log", "data/*", "al/*", "log", "/wal/*"].into_iter().any(fits));
    }

    #[test]
    fn an_escaped_path_fits_only_itself() {
        let pattern = PathPattern::new(&PathPattern::escape("/a[1]/**")).unwrap();
        assert!(pattern.matches("/a[1]/**") && !pattern.matches("/a1/b"));
    }

    #[test]
    fn the_methods_add_to_one_target() {
        let plain = Fault::full_disk(0.into());
        let fault = plain.clone().on_files("*.log").once();
        let target = json!({ "files": { "on": { "node": 0 }, "path": "*.log", "once": true } });
        assert_eq!(json!(fault)["full_disk"]["target"], target);
        assert_eq!(fault.without_file_target(), plain);
    }
}

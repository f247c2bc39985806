//! Checks the targets of the form `{"files": {...}}`.

use super::ScenarioChecker;
use crate::{
    ChaosKind, Fault, FileTarget, LostChanges, PathPattern, SYNC_SEAM, SeamTrigger, Target,
    WRITE_SEAM, decode_settings, suggest_name,
};
use serde::Deserialize;
use serde_json::{Map, Value};

const RECORD_KINDS: [&str; 3] = ["data", "length", "names"];

impl ScenarioChecker<'_> {
    /// Only systems with real programs can send `SIGTERM`.
    pub(super) fn has_real_programs(&self) -> bool {
        self.names
            .is_some_and(|names| names.message_classes.contains(&ChaosKind::SignalTerm.class()))
    }

    pub(super) fn is_file_target(&self, target: &Target) -> bool {
        matches!(target, Target::Asked(word, _) if word == FileTarget::WORD)
            && self.has_real_programs()
    }

    /// Checks the own target of a fault. `path` leads to that target.
    pub(super) fn check_file_target(&mut self, path: &str, fault: &Fault, fields: &Value) {
        #[derive(Deserialize)]
        struct Wrapped {
            files: FileTarget,
        }
        let Some(kind) = fault.chaos_kind() else { return };
        let wrapped = Map::from_iter([(FileTarget::WORD.to_owned(), fields.clone())]);
        let target = match decode_settings(path, &wrapped) {
            Ok(Wrapped { files }) => files,
            Err(mistakes) => return self.mistakes.extend(mistakes),
        };
        let path = format!("{path}.{}", FileTarget::WORD);
        self.check_target(&format!("{path}.on"), &target.on);
        use ChaosKind::*;
        if let Some(pattern) = &target.path {
            self.check_pattern(&path, pattern);
            let hits_files = !matches!(kind, Crash | Pause | PowerLoss | BlankDisk | StaleRead);
            let has_files = |when: &SeamTrigger| {
                [WRITE_SEAM, SYNC_SEAM]
                    .iter()
                    .chain(&SeamTrigger::RARE_CHANGES)
                    .any(|it| *it == when.seam)
            };
            if !hits_files && !fault.when.as_ref().is_some_and(has_files) {
                let message = format!("`{}` cannot be limited to some files", kind.field());
                let help = "with a seam such as `sync`, the path chooses the files that count; `loses` chooses what a power failure takes";
                self.add_with_help(&format!("{path}.path"), message, help);
            }
        }
        if target.once && !matches!(kind, DiskError | FullDisk) {
            let help = "only `disk_error` and `full_disk` can have it";
            self.add_with_help(&format!("{path}.once"), "this kind fails no operations", help);
        }
        if target.loses.is_some() && !matches!(kind, PowerLoss | TornWrite) {
            let help = "only `power_loss` and `torn_write` can have it";
            self.add_with_help(
                &format!("{path}.loses"),
                "this kind loses no unsynced changes",
                help,
            );
        }
        for (index, lost) in target.loses.iter().flatten().enumerate() {
            self.check_lost_changes(&format!("{path}.loses[{index}]"), lost);
        }
    }

    fn check_lost_changes(&mut self, path: &str, lost: &LostChanges) {
        self.check_pattern(path, &lost.path);
        if let Some(kind) = &lost.records
            && !RECORD_KINDS.contains(&kind.as_str())
        {
            let message = format!("unknown kind of records `{}`", kind.escape_debug());
            self.add(
                &format!("{path}.records"),
                message,
                suggest_name(kind, "known here", RECORD_KINDS),
            );
        }
        if let Some([first, last]) = lost.changes
            && first > last
        {
            let message = format!("change {first} comes after change {last}");
            self.add_with_help(&format!("{path}.changes"), message, "give the lower number first");
        }
        if let Some(node) = lost.node {
            self.check_target(path, &node.into());
        }
    }

    fn check_pattern(&mut self, object: &str, pattern: &str) {
        if let Err(reason) = PathPattern::new(pattern) {
            let message = format!("`{}` is no pattern of paths: {reason}", pattern.escape_debug());
            self.add_with_help(&format!("{object}.path"), message, "give one such as `wal/*.log`");
        }
    }
}

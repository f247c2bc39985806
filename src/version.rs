//! The parts of a version, which identify the code of a run.
//!
//! Results, journals and `replay --of` have a version as one word, such as
//! `1.2.0/interregnum-0.1.2+0a1b2c3d/programs-etcd=1a2b3c4d,fields=5e6f7a8b`. Only this module writes and reads that form.

use interregnum_core::Fingerprint;
use std::fmt::{self, Display};

const SIMULATOR_MARK: &str = "/interregnum-";
const MODULE_MARK: &str = "/module-";
const PROGRAMS_MARK: &str = "/programs-";
const FIELDS_MARK: &str = "fields=";

pub(crate) struct Version {
    /// The version of the crate that has the command.
    pub(crate) command: String,
    /// The version of the simulator, if the command is that of another crate.
    simulator: Option<String>,
    /// `None` if the command runs its own systems.
    pub(crate) subject: Option<Subject>,
}

/// The code under test that is no part of the command. A version keeps only the first digits of each hash.
pub(crate) enum Subject {
    Module {
        hash: String,
    },
    Programs {
        /// The binaries, and the other real files that the programs need.
        files: Vec<FileHash>,
        /// The hash of the fields in the file of `--programs`.
        fields_hash: String,
    },
}

#[derive(PartialEq)]
pub(crate) struct FileHash {
    /// The name without its folder, so several files can have the same one. It has no `,`, `=` or `/`.
    pub(crate) name: String,
    pub(crate) hash: String,
}

impl Version {
    pub(crate) fn of_crate(version: &str, simulator: &str) -> Self {
        Self { command: version.to_owned(), simulator: Some(simulator.to_owned()), subject: None }
    }

    /// Accepts any text, because other crates choose their own versions. The result prints as the same text.
    pub(crate) fn parse(text: &str) -> Self {
        let mut rest = text;
        let mut subject = None;
        if let Some((before, list)) = text.split_once(PROGRAMS_MARK)
            && let Some(programs) = Subject::parse_programs(list)
        {
            rest = before;
            subject = Some(programs);
        } else if let Some((before, hash)) = text.split_once(MODULE_MARK) {
            rest = before;
            subject = Some(Subject::Module { hash: hash.to_owned() });
        }
        match rest.split_once(SIMULATOR_MARK) {
            Some((command, simulator)) => Self { subject, ..Self::of_crate(command, simulator) },
            None => Self { command: rest.to_owned(), simulator: None, subject },
        }
    }

    /// Returns true if the version identifies all code of a run: a committed simulator, with only its own systems.
    pub(crate) fn is_exact(&self) -> bool {
        let is_committed = !self.command.contains("-dirty") && !self.command.contains("+unknown");
        // Real programs also depend on libraries, which have no hash in the version.
        let has_programs = matches!(self.subject, Some(Subject::Programs { .. }));
        is_committed && self.simulator.is_none() && !has_programs
    }

    /// Says which part differs from the version of an earlier run. `name` is that of the command.
    pub(crate) fn describe_change_since(&self, old: &Self, name: &str) -> String {
        if let (Some(old_simulator), Some(simulator)) = (&old.simulator, &self.simulator) {
            if old_simulator != simulator {
                return format!(
                    "the simulator has changed: the run was made with interregnum {old_simulator}, this is {name} with \
                     interregnum {simulator}"
                );
            }
            if old.command != self.command {
                return format!(
                    "the system has changed, but not the simulator: the run was made by {name} {}, this is {name} {}",
                    old.command, self.command
                );
            }
        }
        if old.command == self.command
            && old.simulator == self.simulator
            && let (Some(old_subject), Some(subject)) = (&old.subject, &self.subject)
        {
            let changes = subject.changes_since(old_subject);
            if !changes.is_empty() {
                return changes.join("; ");
            }
        }
        format!("the run was made by version {old}, this is version {self}")
    }
}

impl Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.command)?;
        if let Some(simulator) = &self.simulator {
            write!(f, "{SIMULATOR_MARK}{simulator}")?;
        }
        match &self.subject {
            None => Ok(()),
            Some(Subject::Module { hash }) => write!(f, "{MODULE_MARK}{hash}"),
            Some(Subject::Programs { files, fields_hash }) => {
                f.write_str(PROGRAMS_MARK)?;
                for FileHash { name, hash } in files {
                    write!(f, "{name}={hash},")?;
                }
                write!(f, "{FIELDS_MARK}{fields_hash}")
            }
        }
    }
}

impl Subject {
    pub(crate) fn module(hash: Fingerprint) -> Self {
        Self::Module { hash: format!("{:.16}", hash.to_string()) }
    }

    fn parse_programs(list: &str) -> Option<Self> {
        let mut entries = list.split(',');
        let fields_hash = entries.next_back()?.strip_prefix(FIELDS_MARK)?.to_owned();
        let mut files = Vec::new();
        for entry in entries {
            let (name, hash) = entry.split_once('=')?;
            files.push(FileHash { name: name.to_owned(), hash: hash.to_owned() });
        }
        Some(Self::Programs { files, fields_hash })
    }

    fn changes_since(&self, old: &Self) -> Vec<String> {
        match (old, self) {
            (Self::Module { hash: old_hash }, Self::Module { hash }) if old_hash != hash => {
                vec![format!("the module has changed: its hash was {old_hash}, now it is {hash}")]
            }
            (
                Self::Programs { files: old_files, fields_hash: old_hash },
                Self::Programs { files, fields_hash },
            ) => {
                let mut changes = changes_of_files(old_files, files);
                if old_hash != fields_hash {
                    changes.push("the file of `--programs` has changed".to_owned());
                }
                changes
            }
            _ => Vec::new(),
        }
    }
}

fn changes_of_files(old_files: &[FileHash], files: &[FileHash]) -> Vec<String> {
    let mut changes = Vec::new();
    for old in old_files {
        if files.contains(old) {
            continue;
        }
        let name = &old.name;
        let successor = files.iter().find(|file| file.name == *name && !old_files.contains(file));
        changes.push(match successor {
            Some(new) => {
                format!("`{name}` has changed: its hash was {}, now it is {}", old.hash, new.hash)
            }
            None => format!("`{name}` is no longer among the programs"),
        });
    }
    changes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_prints_as_it_was_read_and_knows_if_it_is_exact() {
        for (text, is_exact) in [
            ("1+ab", true),
            ("1+ab/module-12", true),
            ("1+ab-dirty", false),
            ("1+unknown/programs-cut=1,sho", false),
            ("1+ab/programs-fields=3", false),
            ("2/interregnum-1+ab", false),
            ("2/interregnum-1+ab/programs-db=1,sh=2,fields=3", false),
        ] {
            let version = Version::parse(text);
            assert_eq!(version.to_string(), text);
            assert_eq!(version.is_exact(), is_exact, "{text}");
        }
    }

    #[test]
    fn the_part_that_has_changed_is_named() {
        for (old, new, part) in [
            ("1/module-a", "1/module-b", "the module has changed"),
            ("1/module-a", "2/module-b", "made by version 1/module-a"),
            ("1/interregnum-1", "1/interregnum-2", "the simulator has changed"),
            ("1/interregnum-1/module-a", "2/interregnum-1/module-b", "but not the simulator"),
            ("1/programs-fields=1", "1/programs-fields=2", "`--programs` has changed"),
            ("1/programs-db=1,fields=1", "1/programs-fields=2", "`db` is no longer"),
            ("1/programs-fields=1,fields=3", "1/programs-fields=2,fields=3", "`fields` has"),
            ("1/programs-a=1,a=2,fields=4", "1/programs-a=1,a=3,fields=4", "was 2, now it is 3"),
        ] {
            let change = Version::parse(new).describe_change_since(&Version::parse(old), "ring");
            assert!(change.contains(part), "{old} and {new}: {change}");
        }
    }
}

//! Keeps pairs in the file `snapshot`, and later operations in a log such as `0007.log`. After any error, it must be opened again.

use super::record::{Pairs, Record};
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};

const OPERATIONS_PER_LOG: usize = 16;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Mistake {
    /// A commit does not sync the log.
    NoSync,
    /// Commits sync through a second descriptor, which is not replaced when a new log begins.
    WrongFile,
    /// A snapshot is synced only after it has replaced the old one.
    RenameBeforeSync,
    /// A commit repeats a sync that has failed.
    SecondSync,
    /// The recovery trusts what it has read, and goes on with the same log.
    UnsyncedRecovery,
    /// The folder is not synced after the creation of a log.
    NoFolderSync,
}

impl Mistake {
    pub(super) fn named(name: &str) -> Self {
        match name {
            "no-sync" => Self::NoSync,
            "wrong-file" => Self::WrongFile,
            "rename-before-sync" => Self::RenameBeforeSync,
            "second-sync" => Self::SecondSync,
            "unsynced-recovery" => Self::UnsyncedRecovery,
            "no-folder-sync" => Self::NoFolderSync,
            _ => panic!("no mistake is called `{name}`"),
        }
    }
}

pub(super) struct Database {
    mistake: Option<Mistake>,
    snapshot: Snapshot,
    log: File,
    first_log: File,
    logged_count: usize,
}

/// The present pairs, which may be newer than the file.
#[derive(Default)]
struct Snapshot {
    pairs: Pairs,
    log_number: u64,
}

impl Database {
    /// Also returns the name of the last operation in the log.
    pub(super) fn open(mistake: Option<Mistake>) -> io::Result<(Self, Option<String>)> {
        let mut snapshot = Snapshot::read()?;
        let mut names = Vec::new();
        let mut valid_bytes = 0;
        let bytes = read_if_present(&snapshot.log_path())?.unwrap_or_default();
        for line in bytes.split_inclusive(|byte| *byte == b'\n') {
            let Some(operation) = Record::decode(line) else { break };
            snapshot.apply(&operation);
            names.push(operation.name);
            valid_bytes += line.len() as u64;
        }
        let mut logged_count = 0;
        let log;
        if mistake == Some(Mistake::UnsyncedRecovery) {
            log = snapshot.open_log(mistake)?;
            log.set_len(valid_bytes)?;
            logged_count = names.len();
        } else {
            // A sync of the log would not be enough: if an earlier one has failed, no sync writes that data.
            log = snapshot.save(mistake)?;
        }
        let first_log = log.try_clone()?;
        Ok((Self { mistake, snapshot, log, first_log, logged_count }, names.pop()))
    }

    pub(super) const fn pairs(&self) -> &Pairs {
        &self.snapshot.pairs
    }

    pub(super) fn commit(&mut self, operation: &Record) -> io::Result<()> {
        self.log.write_all(&operation.encode())?;
        match self.mistake {
            Some(Mistake::NoSync) => {}
            Some(Mistake::WrongFile) => self.first_log.sync_data()?,
            Some(Mistake::SecondSync) => self.log.sync_data().or_else(|_| self.log.sync_data())?,
            _ => self.log.sync_data()?,
        }
        self.snapshot.apply(operation);
        self.logged_count += 1;
        Ok(())
    }

    pub(super) fn compact_if_due(&mut self) -> io::Result<()> {
        if self.logged_count >= OPERATIONS_PER_LOG {
            self.log = self.snapshot.save(self.mistake)?;
            self.logged_count = 0;
        }
        Ok(())
    }
}

impl Snapshot {
    fn read() -> io::Result<Self> {
        let Some(bytes) = read_if_present("snapshot")? else { return Ok(Self::default()) };
        let record = Record::decode(&bytes).ok_or(io::Error::other("the snapshot is damaged"))?;
        Ok(Self { pairs: record.pairs, log_number: record.name.parse().map_err(io::Error::other)? })
    }

    fn apply(&mut self, operation: &Record) {
        self.pairs.extend(operation.pairs.clone());
        self.pairs.retain(|_, value| !value.is_empty());
    }

    /// Makes the pairs durable, and returns the empty log that replaces the present one.
    fn save(&mut self, mistake: Option<Mistake>) -> io::Result<File> {
        let old_log = self.log_path();
        self.log_number += 1;
        let record = Record { name: self.log_number.to_string(), pairs: self.pairs.clone() };
        let mut file = File::create("snapshot.tmp")?;
        file.write_all(&record.encode())?;
        if mistake == Some(Mistake::RenameBeforeSync) {
            fs::rename("snapshot.tmp", "snapshot")?;
            file.sync_all()?;
        } else {
            file.sync_all()?;
            fs::rename("snapshot.tmp", "snapshot")?;
        }
        sync_folder()?;
        // A log that stays only wastes space.
        _ = fs::remove_file(old_log);
        self.open_log(mistake)
    }

    fn open_log(&self, mistake: Option<Mistake>) -> io::Result<File> {
        let log = File::options().create(true).append(true).open(self.log_path())?;
        if mistake != Some(Mistake::NoFolderSync) {
            sync_folder()?;
        }
        Ok(log)
    }

    fn log_path(&self) -> String {
        format!("{:04}.log", self.log_number)
    }
}

fn read_if_present(path: &str) -> io::Result<Option<Vec<u8>>> {
    match fs::read(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

fn sync_folder() -> io::Result<()> {
    File::open(".")?.sync_all()
}

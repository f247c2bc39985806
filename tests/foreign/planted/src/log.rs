//! The durable state of a node: its term, its vote and its entries.
//!
//! Each change appends one record to a file, as a line with a checksum. The record of an entry replaces all entries
//! from its index on, so the file is never truncated. Indexes begin at 1.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::process;

use crate::bugs::Bug;
use crate::message::{Command, Words};

const PATH: &str = "log";
const NEW_PATH: &str = "log.new";

#[derive(Clone, Copy)]
pub(crate) struct Entry {
    pub(crate) term: u64,
    pub(crate) command: Command,
    /// The ticket of the request that waits for this entry on this node.
    pub(crate) ticket: Option<u64>,
    /// The number of the entry's record, or 0 if the entry was recovered.
    record: u64,
}

pub(crate) struct Log {
    pub(crate) term: u64,
    pub(crate) vote: Option<usize>,
    pub(crate) entries: Vec<Entry>,
    /// The number of records that were written since the start of the process.
    pub(crate) written: u64,
    /// The number of those records that are synced.
    pub(crate) synced: u64,
    /// The number of the record that holds `term` and `vote`.
    term_record: u64,
    file: File,
}

impl Log {
    /// Reads the log and copies it to a new file.
    ///
    /// After a failed sync, Linux can return data that it will never write to the disk. Only a copy makes it durable.
    pub(crate) fn recover() -> io::Result<Self> {
        let bytes = match fs::read(PATH) {
            Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
            result => result?,
        };
        let file = File::create(NEW_PATH)?;
        let mut log = Self {
            term: 0,
            vote: None,
            entries: Vec::new(),
            written: 0,
            synced: 0,
            term_record: 0,
            file,
        };
        let mut intact = 0;
        for line in bytes.split_inclusive(|&byte| byte == b'\n') {
            // A torn record was never synced, so neither it nor a later record was acknowledged.
            let Some(record) = verified(line) else { break };
            log.replay(record)
                .unwrap_or_else(|| panic!("the record `{record}` does not fit the log"));
            intact += line.len();
        }
        let kept = if Bug::KeptTornTail.is_planted() { bytes.len() } else { intact };
        log.file.write_all(&bytes[..kept])?;
        log.file.sync_all()?;
        fs::rename(NEW_PATH, PATH)?;
        File::open(".")?.sync_all()?;
        Ok(log)
    }

    /// Returns a second handle of the file, with which a thread can sync while it holds no lock.
    pub(crate) fn sync_handle(&self) -> io::Result<File> {
        self.file.try_clone()
    }

    pub(crate) fn set_term(&mut self, term: u64, vote: Option<usize>) {
        let candidate = vote.map_or_else(|| "none".to_owned(), |node| node.to_string());
        self.write(&format!("term {term} {candidate}"));
        (self.term, self.vote, self.term_record) = (term, vote, self.written);
    }

    /// Stores an entry at `index`, and removes all later entries.
    pub(crate) fn put(&mut self, index: usize, term: u64, command: Command, ticket: Option<u64>) {
        self.write(&format!("entry {index} {term} {command}"));
        self.entries.truncate(index - 1);
        self.entries.push(Entry { term, command, ticket, record: self.written });
    }

    pub(crate) fn last_index(&self) -> usize {
        self.entries.len()
    }

    pub(crate) fn last_term(&self) -> u64 {
        self.entries.last().map_or(0, |entry| entry.term)
    }

    /// Returns the term of the entry at `index`. The empty start of the log has the index 0 and the term 0.
    pub(crate) fn term_at(&self, index: usize) -> Option<u64> {
        if index == 0 { Some(0) } else { self.entries.get(index - 1).map(|entry| entry.term) }
    }

    pub(crate) fn durable_index(&self) -> usize {
        self.entries.partition_point(|entry| entry.record <= self.synced)
    }

    pub(crate) fn is_term_durable(&self) -> bool {
        self.term_record <= self.synced
    }

    fn write(&mut self, record: &str) {
        let line = format!("{:08x} {record}\n", checksum(record));
        if let Err(error) = self.file.write_all(line.as_bytes()) {
            if Bug::IgnoredWriteError.is_planted() {
                println!("cannot write the log: {error}");
            } else {
                halt(&error);
            }
        }
        self.written += 1;
    }

    fn replay(&mut self, record: &str) -> Option<()> {
        let mut words = Words::of(record);
        match words.word()? {
            "term" => (self.term, self.vote) = (words.value()?, words.value()),
            "entry" => {
                let index =
                    words.value().filter(|index| (1..=self.last_index() + 1).contains(index))?;
                let entry = Entry {
                    term: words.value()?,
                    command: Command::parse(&mut words)?,
                    ticket: None,
                    record: 0,
                };
                self.entries.truncate(index - 1);
                self.entries.push(entry);
            }
            _ => return None,
        }
        Some(())
    }
}

/// Ends the process, because the content of the file is unknown after a failed write or sync.
pub(crate) fn halt(error: &io::Error) -> ! {
    println!("halting after a disk error: {error}");
    process::exit(1)
}

/// Returns the record in `line`, if the line is complete and its checksum is right.
fn verified(line: &[u8]) -> Option<&str> {
    let (sum, record) = str::from_utf8(line).ok()?.strip_suffix('\n')?.split_once(' ')?;
    (sum == format!("{:08x}", checksum(record))).then_some(record)
}

/// Computes the hash FNV-1a.
fn checksum(record: &str) -> u32 {
    record.bytes().fold(0x811c_9dc5, |sum, byte| (sum ^ u32::from(byte)).wrapping_mul(0x0100_0193))
}

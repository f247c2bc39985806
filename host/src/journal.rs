//! A write-ahead log in front of the database. An entry costs one sync of one page; a commit of the database costs two
//! syncs of about eight pages.
//!
//! The file has a fixed size, so a sync changes no metadata. Each entry begins on a page of its own, so a torn write cannot
//! damage an earlier one. An entry is valid only if it has the journal's id, which is stored in the database and changes
//! with each commit. The first entry of each id has no changes: it tells a new journal from a destroyed one.

use crate::{Error, HighWaterMark};
use interregnum_core::encoded::checksum;
use std::fs::{self, File};
use std::io::{self, Seek as _, SeekFrom, Write as _};
use std::path::Path;

const PAGE_BYTES: usize = 4 << 10;
const PAGE_COUNT: usize = 256;
/// The id, the length and the checksum before each entry.
const HEADER_BYTES: usize = 16;
pub(crate) const FILE_BYTES: usize = PAGE_COUNT * PAGE_BYTES;
/// An encoded empty list.
const FIRST_ENTRY: &[u8] = &[0];

#[derive(Debug)]
pub(crate) struct Journal {
    file: File,
    pub(crate) id: u64,
    next_page: usize,
    pub(crate) mark: HighWaterMark,
    /// See [`DataFolder::with_synced_count`](crate::DataFolder::with_synced_count).
    pub(crate) syncs_mark: bool,
}

/// Returns the number of pages for an entry of this length.
const fn page_count(length: usize) -> usize {
    (HEADER_BYTES + length).div_ceil(PAGE_BYTES)
}

fn header(id: u64, entry: &[u8]) -> Vec<u8> {
    let length = u32::try_from(entry.len()).unwrap_or(u32::MAX);
    [&id.to_le_bytes()[..], &length.to_le_bytes(), &checksum(entry).to_le_bytes()].concat()
}

/// Returns the entry that begins on a page, if it is whole.
fn entry_at(bytes: &[u8], id: u64, page: usize) -> Option<&[u8]> {
    let (found, rest) = bytes.get(page * PAGE_BYTES..)?.split_at_checked(HEADER_BYTES)?;
    let length = u32::from_le_bytes(*found.strip_prefix(&id.to_le_bytes())?.first_chunk()?);
    rest.get(..length as usize).filter(|entry| header(id, entry) == found)
}

/// Returns the entries in the content of a journal, or `None` if it is damaged. Only the last entry can be torn by a crash.
pub(crate) fn entries(bytes: &[u8], id: u64) -> Option<Vec<&[u8]>> {
    let mut entries = Vec::new();
    let mut page = 0;
    while let Some(entry) = entry_at(bytes, id, page) {
        page += page_count(entry.len());
        entries.push(entry);
    }
    let has_gap = (page..PAGE_COUNT).any(|later| entry_at(bytes, id, later).is_some());
    (bytes.len() == FILE_BYTES && !has_gap).then_some(entries)
}

/// Returns the id of the first whole entry.
pub(crate) fn first_id(bytes: &[u8]) -> Option<u64> {
    bytes.chunks(PAGE_BYTES).enumerate().find_map(|(page, content)| {
        let id = u64::from_le_bytes(*content.first_chunk()?);
        // A page of zeros would pass for an empty entry with the id 0.
        (id != 0 && entry_at(bytes, id, page).is_some()).then_some(id)
    })
}

/// Returns the count of changes that the database and the journal at `path` have had together.
pub(crate) fn mark(path: &Path) -> HighWaterMark {
    HighWaterMark::at(path.with_extension("count"))
}

impl Journal {
    /// Replaces the file with an empty one. The caller must sync the folder.
    pub(crate) fn create(path: &Path, id: u64) -> Result<Self, Error> {
        let new_path = path.with_extension("new");
        let create = || {
            let mut file = File::create(&new_path)?;
            // After one large write, Linux would cache the file in larger units and write these as a whole.
            for _ in 0..PAGE_COUNT {
                file.write_all(&[0; PAGE_BYTES])?;
            }
            let mut journal = Self { file, id, next_page: 0, mark: mark(path), syncs_mark: false };
            journal.restart(id)?;
            fs::rename(&new_path, path)?;
            io::Result::Ok(journal)
        };
        create().inspect_err(|_| drop(fs::remove_file(&new_path))).map_err(Error::with_path(path))
    }

    /// Makes an entry durable. Returns false if it does not fit.
    pub(crate) fn append(&mut self, entry: &[u8]) -> io::Result<bool> {
        let end = self.next_page + page_count(entry.len());
        if end > PAGE_COUNT {
            return Ok(false);
        }
        self.file.seek(SeekFrom::Start((self.next_page * PAGE_BYTES) as u64))?;
        self.file.write_all(&[&header(self.id, entry), entry].concat())?;
        self.file.sync_data()?;
        self.next_page = end;
        Ok(true)
    }

    /// Begins again on the first page, after the database has committed all entries together with this id.
    pub(crate) fn restart(&mut self, id: u64) -> io::Result<()> {
        self.id = id;
        self.next_page = 0;
        self.append(FIRST_ENTRY).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::sample::Index;
    use proptest::test_runner::{Config, RngSeed};

    proptest! {
        #![proptest_config(Config { cases: 32, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() })]

        #[test]
        fn only_the_last_entry_may_be_lost(written in vec(vec(any::<u8>(), 1..9_000), 1..5), victim: Index, byte: Index) {
            let folder = tempfile::tempdir().unwrap();
            let path = folder.path().join("journal");
            let mut journal = Journal::create(&path, 1).unwrap();
            for _ in 0..20 {
                assert!(journal.append(b"committed since").unwrap());
            }
            prop_assert!(!journal.append(&vec![0; (PAGE_COUNT - 20) * PAGE_BYTES]).unwrap());
            journal.restart(2).unwrap();
            for entry in &written {
                assert!(journal.append(entry).unwrap());
            }
            let written = [vec![FIRST_ENTRY.to_vec()], written].concat();
            let mut bytes = fs::read(&path).unwrap();
            prop_assert_eq!(entries(&bytes, 2).unwrap(), &written[..]);

            let victim = victim.index(written.len());
            let page: usize = written[..victim].iter().map(|entry| page_count(entry.len())).sum();
            bytes[page * PAGE_BYTES + byte.index(HEADER_BYTES + written[victim].len())] ^= 1;
            let earlier = written[..victim].iter().map(Vec::as_slice).collect();
            prop_assert_eq!(entries(&bytes, 2), (victim + 1 == written.len()).then_some(earlier));
        }
    }
}

//! Stores the records of a node in a database file, with a journal in front of it.
//!
//! Changes are collected in one transaction. A sync appends them to the journal, and commits the transaction only if the
//! journal is full. So after a crash, the disk has everything up to the last completed sync, and perhaps some later
//! changes. After a disk error the node stops, because it is unknown which data is durable. The next start rewrites both
//! files, so it uses only data that can be read from the disk.

use crate::Error;
use crate::faults::{DiskOperation, FaultInjector};
use crate::journal::{self, Journal};
use crate::progress::{Progress, Report, Reports};
use crate::random::random_number;
use interregnum_core::encoded::{decode, encode};
use interregnum_core::{DiskImage, DiskOutcome, DiskPlace, DiskSlot, SlotContent, Volume};
use redb::backends::InMemoryBackend;
use redb::{
    Database, ReadableDatabase as _, ReadableTable as _, StorageBackend as _, Table,
    TableDefinition, WriteTransaction,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{Duration, Instant};
use std::{fs, thread};

/// The records, by volume and slot.
const RECORDS: TableDefinition<'_, (u8, u64), &[u8]> = TableDefinition::new("records");
/// The number of durable changes of each volume. In the file, this table is called `changes`.
const CHANGE_COUNTS: TableDefinition<'_, u8, u64> = TableDefinition::new("changes");
/// Numbers about the node, such as its identity, by name. In the file, this table is called `facts`.
const NODE_INFO: TableDefinition<'_, &str, u64> = TableDefinition::new("facts");
/// The encoded parts of [`Progress`], by the two following names.
const PROGRESS: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("progress");
const STARTS: &str = "starts";
const REPORTS: &str = "reports";

/// The name of the journal's id in [`NODE_INFO`]. Releases without a journal have not stored one.
const JOURNAL_ID: &str = "journal";
/// The name of the id that the journal had at the last commit, and keeps if the process ends at once. Without it, an earlier
/// release has written the journal, which may then be all zeros.
const PREVIOUS_JOURNAL_ID: &str = "previous journal";
/// The id of the journal before the first commit that names one.
const FIRST_JOURNAL_ID: u64 = 1;
/// The name of the number in [`NODE_INFO`] that is 1 if another process has refused this one as outdated.
pub(crate) const OUTDATED: &str = "outdated";

/// The size of the database's cache in bytes. It fits the records of a long log; the default is a gigabyte.
const CACHE_BYTES: usize = 16 << 20;

/// The most operations that share a sync. It limits how long a sync waits while further
/// operations keep arriving.
const MAX_BATCH: usize = 4_096;

/// A change of the database. The journal contains these, so they cannot change.
#[derive(Debug, Serialize, Deserialize)]
enum Change {
    Write { volume: u8, slot: u64, records: Vec<Vec<u8>> },
    Erase { volume: u8, slots: Range<u64> },
    Reports(Reports),
}

/// A disk operation. Reads and syncs are numbered.
#[derive(Debug)]
pub(crate) enum Operation {
    /// A sync may wait until `patience` has passed since the previous one, if all its writes allow that.
    Write {
        at: DiskPlace,
        records: Vec<Vec<u8>>,
        patience: Duration,
    },
    Erase {
        volume: u8,
        slots: Range<DiskSlot>,
    },
    Read {
        at: DiskPlace,
        number: u64,
        ticket: Vec<u8>,
    },
    Sync {
        number: u64,
        ticket: Vec<u8>,
    },
    /// Sets [`OUTDATED`], and ends with this error.
    MarkOutdated(Error),
}

/// A completed read or sync.
#[derive(Debug)]
pub(crate) struct Completion {
    pub(crate) number: u64,
    pub(crate) ticket: Vec<u8>,
    pub(crate) outcome: DiskOutcome<Vec<u8>>,
}

/// The database of a node. [`Self::start`] moves it to a thread, which carries out operations.
#[derive(Debug)]
pub(crate) struct Disk(Database);

fn local_volume_number(volume: Volume) -> Result<u8, Error> {
    match volume {
        Volume::Local(volume) => Ok(volume),
        Volume::Shared(disk) => Err(Error::new(format!("{disk}: shared disks are not supported"))),
    }
}

impl Disk {
    /// Creates the database with these records and this information about the node.
    pub(crate) fn create(
        path: &Path,
        records: &[(DiskPlace, Vec<u8>)],
        info: &[(&str, u64)],
    ) -> Result<(), Error> {
        // One phase is enough here: the file is used only after this commit has completed.
        let transaction =
            Database::builder().set_cache_size(CACHE_BYTES).create(path)?.begin_write()?;
        {
            let mut tables = Tables::open(&transaction)?;
            for (place, record) in records {
                let volume = local_volume_number(place.volume)?;
                let records = vec![record.clone()];
                tables.apply(&Change::Write { volume, slot: place.slot.0, records })?;
            }
        }
        set_node_info(&transaction, info)?;
        Ok(transaction.commit()?)
    }

    pub(crate) fn open(path: &Path) -> Result<Self, Error> {
        Ok(Self(Database::builder().set_cache_size(CACHE_BYTES).open(path)?))
    }

    /// Opens a copy of the database in memory, and verifies all its checksums.
    pub(crate) fn in_memory(bytes: &[u8]) -> Result<Self, Error> {
        let memory = InMemoryBackend::new();
        memory
            .set_len(bytes.len() as u64)
            .and_then(|()| memory.write(0, bytes))
            .map_err(Error::new)?;
        let disk = Self(
            Database::builder().set_check_integrity_on_open(true).create_with_backend(memory)?,
        );
        // An empty file gives a new database, which has no tables.
        disk.node_info(JOURNAL_ID).and(Ok(disk))
    }

    /// Returns true if a file begins with the header of redb, and is long enough for the pages that it counts.
    pub(crate) fn fits_header(header: &[u8; 32], length: u64) -> bool {
        let [page_bytes, region_pages, full_regions, further_pages] =
            [3, 5, 6, 7].map(|word| u128::from(u32::from_le_bytes(header.as_chunks().0[word])));
        header.starts_with(b"redb")
            && (full_regions * region_pages + further_pages) * page_bytes < length.into()
    }

    pub(crate) fn node_info(&self, name: &str) -> Result<u64, Error> {
        let table = self.0.begin_read()?.open_table(NODE_INFO)?;
        Ok(table.get(name)?.map_or(0, |value| value.value()))
    }

    /// Begins a transaction that is committed in two phases: its data is synced before the database refers to it. With
    /// one phase, only a weak checksum would show after a crash that a part is missing.
    fn begin_transaction(&self) -> Result<WriteTransaction, Error> {
        let mut transaction = self.0.begin_write()?;
        transaction.set_two_phase_commit(true);
        Ok(transaction)
    }

    /// Applies the journal at `path`. Returns the open transaction, and the journal's id unless it has no entry.
    ///
    /// Fails if that gives fewer than `min_changes`, or if the journal is damaged or belongs to another state of the database.
    pub(crate) fn replay(
        &self,
        path: &Path,
        min_changes: u64,
    ) -> Result<(WriteTransaction, Option<u64>), Error> {
        let id = self.node_info(JOURNAL_ID)?;
        let previous_id = self.node_info(PREVIOUS_JOURNAL_ID)?;
        let bytes = match id {
            0 => fs::read(path).unwrap_or_default(),
            _ => fs::read(path).map_err(Error::of_needed(path))?,
        };
        let damaged = || Error::damaged(path, "this file is damaged");
        let older = || {
            Error::damaged(
                path,
                "this file or disk.redb beside it has lost its latest changes, as if an older copy had replaced it",
            )
        };
        let found_id = journal::first_id(&bytes);
        match found_id {
            Some(found) if id == 0 && found != FIRST_JOURNAL_ID => return Err(older()),
            _ if previous_id == 0 => {}
            Some(found) if found == id || found == previous_id => {}
            Some(_) => return Err(older()),
            None => return Err(damaged()),
        }
        let entries =
            if id == 0 { Vec::new() } else { journal::entries(&bytes, id).ok_or_else(damaged)? };
        let transaction = self.begin_transaction()?;
        let mut tables = Tables::open(&transaction)?;
        for entry in entries {
            for change in decode::<Vec<Change>>(entry).ok_or_else(damaged)? {
                tables.apply(&change)?;
            }
        }
        if tables.change_count()? < min_changes {
            return Err(older());
        }
        drop(tables);
        Ok((transaction, found_id))
    }

    /// Commits the changes in the journal together with `info`, and counts a new start. Returns a new journal. The caller must
    /// sync the folder.
    pub(crate) fn recover(
        &self,
        path: &Path,
        info: &[(&str, u64)],
    ) -> Result<(Journal, Progress), Error> {
        let (transaction, found_id) = self.replay(path, 0)?;
        if found_id.is_none() {
            // From the commit on, a missing or empty journal is an error.
            Journal::create(path, FIRST_JOURNAL_ID)?;
        }
        // An earlier start may have ended before its journal was durable in the folder.
        sync_folder(path.parent().unwrap_or(path))?;
        let progress = Tables::open(&transaction)?.add_start()?;
        set_node_info(&transaction, info)?;
        let id = commit(transaction, found_id.unwrap_or(FIRST_JOURNAL_ID))?;
        Ok((Journal::create(path, id)?, progress))
    }

    /// Returns the number of durable changes of each volume, by its number. The table has no entry for a volume without
    /// changes.
    pub(crate) fn durable_changes(&self) -> Result<Vec<u64>, Error> {
        let mut counts = Vec::new();
        for entry in self.0.begin_read()?.open_table(CHANGE_COUNTS)?.iter()? {
            let (volume, count) = entry?;
            counts.resize(usize::from(volume.value()), 0);
            counts.push(count.value());
        }
        Ok(counts)
    }

    /// Returns all records, in the form in which a starting machine receives them.
    pub(crate) fn image(&self) -> Result<DiskImage<Vec<u8>>, Error> {
        let mut image = DiskImage::default();
        for entry in self.0.begin_read()?.open_table(RECORDS)?.iter()? {
            let (place, record) = entry?;
            let place = DiskPlace::local(place.value().0, place.value().1);
            image.set(place, SlotContent::Intact { home: place, record: record.value().to_vec() });
        }
        Ok(image)
    }

    /// Starts a thread that carries out operations. It calls `on_completion` for each completed read and sync. After an
    /// error, it calls `on_completion` with the error and ends.
    pub(crate) fn start(
        self,
        journal: Journal,
        faults: FaultInjector,
        progress: Arc<Progress>,
        on_completion: impl FnMut(Result<Completion, Error>) + Send + 'static,
    ) -> Sender<Operation> {
        let (sender, operations) = channel();
        let stored_reports = progress.others().clone();
        let mut worker = Worker {
            operations,
            journal,
            faults,
            stored_reports,
            progress,
            on_completion: Box::new(on_completion),
            synced_at: Instant::now(),
        };
        thread::spawn(move || {
            let error = worker
                .run(&self)
                .unwrap_or_else(|error| Some(Error::new(format!("the disk failed: {error}"))));
            if let Some(error) = error {
                (worker.on_completion)(Err(error));
            }
        });
        sender
    }
}

fn set_node_info(transaction: &WriteTransaction, info: &[(&str, u64)]) -> Result<(), Error> {
    let mut table = transaction.open_table(NODE_INFO)?;
    for (name, value) in info {
        table.insert(*name, value)?;
    }
    Ok(())
}

/// Commits a transaction that contains all changes of the journal. Returns the journal's next id.
fn commit(transaction: WriteTransaction, previous_id: u64) -> Result<u64, Error> {
    let id = random_number()?.max(FIRST_JOURNAL_ID + 1);
    set_node_info(&transaction, &[(JOURNAL_ID, id), (PREVIOUS_JOURNAL_ID, previous_id)])?;
    transaction.commit()?;
    Ok(id)
}

/// The operations that share a sync.
#[derive(Default)]
struct Batch {
    changes: Vec<Change>,
    /// The number by which the changes raise those in [`CHANGE_COUNTS`].
    change_count: u64,
    /// The shortest patience of its writes.
    patience: Option<Duration>,
    syncs: Vec<(u64, Vec<u8>)>,
    outdated: Option<Error>,
}

/// The state of the thread that carries out operations.
struct Worker {
    operations: Receiver<Operation>,
    journal: Journal,
    faults: FaultInjector,
    progress: Arc<Progress>,
    stored_reports: Reports,
    on_completion: Box<dyn FnMut(Result<Completion, Error>) + Send>,
    synced_at: Instant,
}

impl Worker {
    /// Carries out operations until the queue is closed, or returns the error of [`Operation::MarkOutdated`].
    fn run(&mut self, disk: &Disk) -> Result<Option<Error>, Error> {
        let mut transaction = disk.begin_transaction()?;
        while let Ok(first) = self.operations.recv() {
            let batch = self.collect(first, &mut Tables::open(&transaction)?)?;
            if batch.outdated.is_some() {
                set_node_info(&transaction, &[(OUTDATED, 1)])?;
                commit(transaction, self.journal.id)?;
                return Ok(batch.outdated);
            }
            self.faults.before_disk_operation(DiskOperation::Sync)?;
            self.synced_at = Instant::now();
            let entry = encode(&batch.changes).map_err(Error::new)?;
            if !self.journal.append(&entry).map_err(Error::new)? {
                self.journal.restart(commit(transaction, self.journal.id)?).map_err(Error::new)?;
                transaction = disk.begin_transaction()?;
            }
            self.progress.add_durable_changes(batch.change_count);
            let count = self.progress.own().changes;
            if self.journal.syncs_mark && batch.patience == Some(Duration::ZERO) {
                self.journal.mark.raise_durably(count);
            } else if batch.change_count > 0 {
                self.journal.mark.raise(count);
            }
            for (number, ticket) in batch.syncs {
                let outcome = DiskOutcome::Synced;
                (self.on_completion)(Ok(Completion { number, ticket, outcome }));
            }
        }
        Ok(None)
    }

    /// Carries out operations until a sync is due, because nothing has to be durable before.
    fn collect(&mut self, first: Operation, tables: &mut Tables<'_>) -> Result<Batch, Error> {
        let mut batch = Batch::default();
        self.carry_out(first, tables, &mut batch)?;
        for _ in 0..MAX_BATCH {
            let wait = batch.patience.unwrap_or_default().saturating_sub(self.synced_at.elapsed());
            let next = match batch.syncs.is_empty() {
                _ if batch.outdated.is_some() => None,
                true => self.operations.recv().ok(),
                false => self.operations.recv_timeout(wait).ok(),
            };
            let Some(next) = next else { break };
            self.carry_out(next, tables, &mut batch)?;
        }
        let reports = self.progress.others().clone();
        if reports != self.stored_reports {
            self.stored_reports.clone_from(&reports);
            batch.add(Change::Reports(reports), tables)?;
        }
        Ok(batch)
    }

    fn carry_out(
        &mut self,
        operation: Operation,
        tables: &mut Tables<'_>,
        batch: &mut Batch,
    ) -> Result<(), Error> {
        match operation {
            Operation::Write { at, records, patience } => {
                self.faults.before_disk_operation(DiskOperation::Write)?;
                batch.patience = Some(batch.patience.map_or(patience, |other| other.min(patience)));
                let volume = local_volume_number(at.volume)?;
                batch.add(Change::Write { volume, slot: at.slot.0, records }, tables)?;
            }
            Operation::Erase { volume, slots } => {
                self.faults.before_disk_operation(DiskOperation::Write)?;
                batch.add(Change::Erase { volume, slots: slots.start.0..slots.end.0 }, tables)?;
            }
            Operation::Read { at, number, ticket } => {
                self.faults.before_disk_operation(DiskOperation::Read)?;
                let record = tables.records.get((local_volume_number(at.volume)?, at.slot.0))?;
                let content = record.map_or(SlotContent::Empty, |record| SlotContent::Intact {
                    home: at,
                    record: record.value().to_vec(),
                });
                let outcome = DiskOutcome::Read(Box::new(content));
                (self.on_completion)(Ok(Completion { number, ticket, outcome }));
            }
            Operation::Sync { number, ticket } => batch.syncs.push((number, ticket)),
            Operation::MarkOutdated(error) => batch.outdated = Some(error),
        }
        Ok(())
    }
}

impl Batch {
    fn add(&mut self, change: Change, tables: &mut Tables<'_>) -> Result<(), Error> {
        self.change_count += tables.apply(&change)?;
        self.changes.push(change);
        Ok(())
    }
}

struct Tables<'t> {
    records: Table<'t, (u8, u64), &'static [u8]>,
    change_counts: Table<'t, u8, u64>,
    progress: Table<'t, &'static str, &'static [u8]>,
}

impl<'t> Tables<'t> {
    fn open(transaction: &'t WriteTransaction) -> Result<Self, Error> {
        Ok(Self {
            records: transaction.open_table(RECORDS)?,
            change_counts: transaction.open_table(CHANGE_COUNTS)?,
            progress: transaction.open_table(PROGRESS)?,
        })
    }

    fn stored<T: DeserializeOwned + Default>(&self, name: &str) -> Result<T, Error> {
        Ok(self.progress.get(name)?.and_then(|bytes| decode(bytes.value())).unwrap_or_default())
    }

    fn change_count(&self) -> Result<u64, Error> {
        self.change_counts.iter()?.map(|entry| Ok(entry?.1.value())).sum()
    }

    fn add_start(&mut self) -> Result<Progress, Error> {
        let present = Report { start: random_number()?, changes: self.change_count()? };
        let progress = Progress::new(self.stored(STARTS)?, present, self.stored(REPORTS)?);
        self.progress.insert(STARTS, &*encode(&progress.starts).map_err(Error::new)?)?;
        Ok(progress)
    }

    /// Applies a change, and returns the number that it adds to the changes of its volume.
    fn apply(&mut self, change: &Change) -> Result<u64, Error> {
        let (volume, count) = match change {
            Change::Write { volume, slot, records } => {
                for (slot, record) in (*slot..).zip(records) {
                    self.records.insert((*volume, slot), &**record)?;
                }
                (*volume, records.len() as u64)
            }
            Change::Erase { volume, slots } => {
                self.records
                    .retain_in((*volume, slots.start)..(*volume, slots.end), |_, _| false)?;
                (*volume, 1)
            }
            Change::Reports(reports) => {
                self.progress.insert(REPORTS, &*encode(reports).map_err(Error::new)?)?;
                return Ok(0);
            }
        };
        let before = self.change_counts.get(volume)?.map_or(0, |count| count.value());
        self.change_counts.insert(volume, before + count)?;
        Ok(count)
    }
}

pub(crate) fn sync_folder(path: &Path) -> Result<(), Error> {
    fs::File::open(path).and_then(|folder| folder.sync_all()).map_err(Error::with_path(path))
}

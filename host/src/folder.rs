//! The data folder of a node: its identity, its lock and the number of its starts.
//!
//! A node must never start with an empty or outdated disk: it would have lost its promises, and the cluster could
//! become inconsistent. So a folder is created explicitly, before the first start. A copied folder is refused: the disk
//! stores the folder's inode and the id of the computer. A damaged, missing or older file is found by the other files, and
//! an older state of the whole folder by other nodes; see `progress`.

use crate::Error;
use crate::disk::{Disk, OUTDATED, sync_folder};
use crate::journal::{self, Journal};
use crate::progress::Progress;
use interregnum_core::{DiskImage, DiskPlace, Life, NodeId, NodePart, ProcessId};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{io, thread};

/// The owner of a data folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The number of the cluster. It is random, and the same on all nodes.
    pub cluster: u64,
    /// The process that the folder belongs to.
    pub process: ProcessId,
}

/// An open data folder. No other process can open it.
#[derive(Debug)]
pub struct DataFolder {
    pub(crate) path: PathBuf,
    pub(crate) identity: Identity,
    pub(crate) life: Life,
    pub(crate) image: DiskImage<Vec<u8>>,
    pub(crate) durable_changes: Vec<u64>,
    pub(crate) disk: Disk,
    pub(crate) journal: Journal,
    pub(crate) progress: Arc<Progress>,
    /// The locks, released when the files are closed. That of the folder itself holds even if the lock file is deleted.
    pub(crate) lock: Vec<File>,
}

const DISK_FILE: &str = "disk.redb";
/// The name of a disk file that is not complete yet.
const NEW_DISK_FILE: &str = "disk.new";
const JOURNAL_FILE: &str = "journal";
const LOCK_FILE: &str = "lock";

/// Returns an id of the computer from both halves of its machine-id, or zero if there is none.
fn computer_id() -> u64 {
    let machine_id = fs::read_to_string("/etc/machine-id").unwrap_or_default();
    let parse_half = |from: usize| {
        machine_id.get(from..from + 16).and_then(|hex| u64::from_str_radix(hex, 16).ok())
    };
    parse_half(0).unwrap_or(0) ^ parse_half(16).unwrap_or(0)
}

#[cfg(unix)]
fn inode(path: &Path) -> Result<u64, Error> {
    use std::os::unix::fs::MetadataExt as _;
    Ok(fs::metadata(path).map_err(Error::with_path(path))?.ino())
}

#[cfg(not(unix))]
fn inode(_: &Path) -> Result<u64, Error> {
    Ok(0)
}

impl DataFolder {
    /// Creates the folder of a process. `records` are on its disk before the first start.
    ///
    /// # Errors
    /// If the folder already contains a node or cannot be written.
    pub fn create(
        path: &Path,
        identity: Identity,
        records: &[(DiskPlace, Vec<u8>)],
    ) -> Result<(), Error> {
        fs::create_dir_all(path).map_err(Error::with_path(path))?;
        let disk_file = path.join(DISK_FILE);
        if Self::exists(path) {
            let path = path.display();
            return Err(Error::new(format!("{path}: this folder already contains a node")));
        }
        let new_file = path.join(NEW_DISK_FILE);
        match fs::remove_file(&new_file) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                return Err(Error::with_path(&new_file)(error));
            }
            _ => {}
        }
        let process = u64::from(identity.process.node.0) << 8 | u64::from(identity.process.part.0);
        let info = [
            ("cluster", identity.cluster),
            ("process", process),
            ("computer", computer_id()),
            ("folder", inode(path)?),
            ("starts", 0),
        ];
        journal::mark(&path.join(JOURNAL_FILE)).raise(0);
        Disk::create(&new_file, records, &info)?;
        fs::rename(&new_file, &disk_file).map_err(Error::with_path(&disk_file))?;
        sync_folder(path)
    }

    /// Returns true if a node was created in the folder.
    #[must_use]
    pub fn exists(path: &Path) -> bool {
        // A folder that cannot be read may contain one.
        [DISK_FILE, JOURNAL_FILE].iter().any(|file| path.join(file).try_exists().unwrap_or(true))
    }

    /// Reads all that a start reads, and returns the owner. It changes nothing, and works while the node runs.
    ///
    /// # Errors
    /// Like [`Self::open`].
    pub fn check(path: &Path) -> Result<Identity, Error> {
        // A running node may commit between the reads of two files.
        for _ in 0..2 {
            if let Ok(identity) = verify(path) {
                return Ok(identity);
            }
            thread::sleep(Duration::from_millis(50));
        }
        verify(path)
    }

    /// Reads only the lengths and headers of the files of a running node, which is quick.
    ///
    /// # Errors
    /// If a file is missing, zeroed or cut short.
    pub fn check_headers(path: &Path) -> Result<(), Error> {
        check_header(&path.join(DISK_FILE), Disk::fits_header)?;
        check_header(&path.join(JOURNAL_FILE), |header, length| {
            *header != [0; 32] && length == journal::FILE_BYTES as u64
        })
    }

    /// Returns the free bytes that a start needs: it writes both files anew, and commits.
    #[must_use]
    pub fn room_for_start(path: &Path) -> u64 {
        // A node that is not created yet needs room for a new database and its copy.
        fs::metadata(path.join(DISK_FILE)).map_or(2 << 20, |file| file.len())
            + 2 * journal::FILE_BYTES as u64
    }

    /// Opens the folder of a node before it starts, and counts the start.
    ///
    /// # Errors
    /// If the folder contains no node, if the node is running, or if the folder is damaged, a copy or outdated.
    pub fn open(path: &Path) -> Result<Self, Error> {
        require_node(path)?;
        let lock = path.join(LOCK_FILE);
        let mut lock = vec![File::create(&lock).map_err(Error::with_path(&lock))?];
        lock.extend(File::open(path));
        let is_taken = |file: &File| matches!(file.try_lock(), Err(fs::TryLockError::WouldBlock));
        let is_running = match lock[0].try_lock() {
            Ok(()) => lock[1..].iter().any(is_taken),
            Err(fs::TryLockError::WouldBlock) => true,
            // Without a lock, two starts of the node could break each other's promises.
            Err(fs::TryLockError::Error(error)) => {
                return Err(Error::new(format!(
                    "{}: a node needs a file system with locks, and this one has refused a lock: {error}",
                    path.display()
                )));
            }
        };
        if is_running {
            return Err(Error::new(format!("{}: this node is already running", path.display())));
        }
        let identity = verify(path)?;
        // An earlier start may have ended with a disk error.
        let disk_file = path.join(DISK_FILE);
        let copy = path.join(NEW_DISK_FILE);
        replace_with_copy(&disk_file, &copy).inspect_err(|_| drop(fs::remove_file(&copy)))?;
        sync_folder(path)?;
        let disk = Disk::open(&disk_file)?;
        let starts = disk.node_info("starts")? + 1;
        // Earlier releases would ignore the journal, or write files that look damaged. They refuse the folder, because
        // they look for its inode in `folder` or `inode`.
        let info = [("starts", starts), ("folder", 0), ("inode", 0), ("place", inode(path)?)];
        let (journal, progress) = disk.recover(&path.join(JOURNAL_FILE), &info)?;
        sync_folder(path)?;
        Ok(Self {
            path: path.to_owned(),
            identity,
            life: Life(u32::try_from(starts).map_err(Error::new)?),
            image: disk.image()?,
            progress: Arc::new(progress),
            durable_changes: disk.durable_changes()?,
            disk,
            journal,
            lock,
        })
    }

    /// Makes each sync of the machine also sync the count of changes, so that an older copy of the journal is refused even
    /// after a power failure. A sync then takes twice as long. The count is not synced for the records that may wait; see
    /// [`NodeHooks::sync_interval`](crate::NodeHooks::sync_interval).
    #[must_use]
    pub fn with_synced_count(mut self) -> Self {
        self.journal.syncs_mark = true;
        self
    }

    /// Returns the process and the cluster that the folder belongs to.
    #[must_use]
    pub const fn identity(&self) -> Identity {
        self.identity
    }

    /// Returns the number of this start. The first one is 1.
    #[must_use]
    pub const fn life(&self) -> Life {
        self.life
    }
}

/// Lets the starting machine find these records in the slots that are empty. They are not written to the disk.
#[doc(hidden)]
pub fn fill_empty_slots(folder: &mut DataFolder, records: Vec<(DiskPlace, Vec<u8>)>) {
    for (home, record) in records {
        if folder.image.record(home).is_none() {
            folder.image.set(home, interregnum_core::SlotContent::Intact { home, record });
        }
    }
}

fn require_node(path: &Path) -> Result<(), Error> {
    let reason = "this folder contains no node; create it first, but never again for a node that has run before";
    DataFolder::exists(path).then_some(()).ok_or_else(|| Error::damaged(path, reason))
}

fn check_header(path: &Path, fits: fn(&[u8; 32], u64) -> bool) -> Result<(), Error> {
    let mut file = File::open(path).map_err(Error::of_needed(path))?;
    let mut header = [0; 32];
    let is_whole = io::Read::read_exact(&mut file, &mut header).is_ok()
        && fits(&header, file.metadata().map_err(Error::with_path(path))?.len());
    is_whole.then_some(()).ok_or_else(|| Error::damaged(path, "this file is damaged"))
}

/// Recovers a copy of the node's data in memory, and returns its owner.
fn verify(path: &Path) -> Result<Identity, Error> {
    require_node(path)?;
    let disk_file = path.join(DISK_FILE);
    let journal_file = path.join(JOURNAL_FILE);
    let min_changes = journal::mark(&journal_file).read();
    let disk = Disk::in_memory(&fs::read(&disk_file).map_err(Error::of_needed(&disk_file))?)
        .map_err(|error| Error::damaged(&disk_file, format!("this file is damaged ({error})")))?;
    let stored_inode =
        disk.node_info("folder")?.max(disk.node_info("inode")?).max(disk.node_info("place")?);
    if (disk.node_info("computer")?, stored_inode) != (computer_id(), inode(path)?) {
        let reason = "this folder is a copy; a node that starts from a copy could break promises made after it was taken";
        return Err(Error::damaged(path, reason));
    }
    if disk.node_info(OUTDATED)? != 0 {
        return Err(Error::outdated(path));
    }
    drop(disk.replay(&journal_file, min_changes)?);
    let [_, _, _, _, _, _, node, part] = disk.node_info("process")?.to_be_bytes();
    Ok(Identity {
        cluster: disk.node_info("cluster")?,
        process: ProcessId { node: NodeId(node), part: NodePart(part) },
    })
}

/// Returns true if a node runs in the folder.
pub(crate) fn is_running(path: &Path) -> bool {
    // On NFS, an exclusive lock would need a file that is open for writing.
    let lock = File::open(path.join(LOCK_FILE));
    lock.is_ok_and(|lock| matches!(lock.try_lock_shared(), Err(fs::TryLockError::WouldBlock)))
}

/// Replaces a file with a durable copy of itself. After a failed sync, the operating system may still show data that is
/// not on the disk.
fn replace_with_copy(file: &Path, copy: &Path) -> Result<(), Error> {
    let mut source = File::open(file).map_err(Error::with_path(file))?;
    let mut target = File::create(copy).map_err(Error::with_path(copy))?;
    // The data must pass through memory: some file systems let copies share their blocks.
    let mut buffer = vec![0; 1 << 20];
    loop {
        match io::Read::read(&mut source, &mut buffer).map_err(Error::with_path(file))? {
            0 => break,
            read => io::Write::write_all(&mut target, &buffer[..read])
                .map_err(Error::with_path(copy))?,
        }
    }
    target.sync_all().map_err(Error::with_path(copy))?;
    fs::rename(copy, file).map_err(Error::with_path(file))
}

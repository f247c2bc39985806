//! The files of a node: its own ones, the real ones that it may read, and those that the kernel makes up.

pub(super) mod attributes;
mod errors;
pub(super) mod extended_attributes;
mod file_systems;
mod fixed;
pub(super) mod folders;
pub(super) mod inotify;
mod inputs;
mod layout;
pub(super) mod locks;
pub(super) mod mappings;
pub(super) mod names;
pub(super) mod open;
mod paths;
mod prepared;
mod processes;
mod real;
mod regular;
mod root;
mod saving;
pub(super) mod status;
pub(super) mod syncs;
pub(super) mod transfers;
mod tree;

pub(crate) use errors::Question;
pub(crate) use fixed::{ASSERTIONS_PATH, HISTORY_PATH, OUTPUT_FOLDER};
pub(super) use inotify::Inotify;
pub use inputs::RealPath;
pub(crate) use inputs::{Inputs, hash_of_file};
pub(crate) use interregnum_sim::files::{DiskChange, Record, Ticket};
pub(crate) use layout::{HOME, Layout, within_home};
pub(super) use open::{Executable, OpenFile};
pub(super) use paths::ProcessFiles;
pub(crate) use prepared::PreparedFiles;
pub(crate) use root::FileCopy;
pub(super) use syncs::{SyncKind, SyncWait};

use super::call::Stop;
use super::tasks::Tid;
use super::{Kernel, Output};
use errors::DiskFaults;
use inotify::Watchers;
use interregnum_core::{DiskImage, DiskPlace, Life, LocalTime};
use interregnum_sim::files::{Cache, FileId, Full, Level, Loss, Store, losses};
use litemap::LiteMap;
use locks::Locks;
use mappings::Mirror;
use nix::errno::Errno;
use tree::Tree;

pub(crate) struct Files {
    store: Store,
    pub(crate) faults: DiskFaults,
    tree: Tree,
    locks: Locks,
    mirrors: LiteMap<FileId, Mirror>,
    watchers: Watchers,
    sync_waits: LiteMap<Tid, SyncWait>,
    /// The thread that has begun a write in several parts to each file. It may have finished since.
    writers: LiteMap<FileId, Tid>,
    /// False if unsynced changes never become durable just because time passes.
    writes_back: bool,
    /// The time at which the oldest unsynced change is due to be written back.
    pub(super) write_back_at: Option<LocalTime>,
    /// The records of the present step.
    latest_writes: Vec<(DiskPlace, Record)>,
    /// True if a crash must keep all of these, because some come from a shared mapping or from the recovery, or share a page.
    keeps_whole_step: bool,
    /// It tells programs whether the computer has started again.
    boot_id: u64,
}

/// What the real kernel would keep when all processes of a node crash, but the simulated disk does not have yet.
#[derive(Default)]
pub(crate) struct Leftovers {
    cache: Cache,
    /// `None` if the computer has just started.
    boot_id: Option<u64>,
}

impl Leftovers {
    /// Returns true if the files have their state from the end of the last step, even if a crash has cut it short.
    pub(crate) const fn keep_whole_step(&self) -> bool {
        !self.cache.latest_writes.is_empty()
    }

    /// Returns the last writes, of which the disk may lack some.
    pub(crate) fn take_writes(&mut self) -> Vec<(DiskPlace, Record)> {
        std::mem::take(&mut self.cache.latest_writes)
    }
}

impl Layout {
    /// Returns the differences between the disk before a power failure and after it.
    pub(crate) fn losses(
        &self,
        [before, after]: [&DiskImage<Record>; 2],
        leftovers: &Leftovers,
        life: Life,
    ) -> Result<Vec<Loss>, String> {
        let after = self.build()?.0.recover(after, &Cache::default(), life, 0)?;
        let cache = leftovers.cache.for_comparison_with(&after);
        let before = self.build()?.0.recover(before, &cache, life, 0)?;
        Ok(losses(&before, &after, HOME))
    }
}

impl Files {
    /// Returns the files that a life begins with. An error continues the name of the node.
    pub(crate) fn recover(
        layout: &Layout,
        image: &DiskImage<Record>,
        leftovers: Leftovers,
        life: Life,
        seed: u64,
    ) -> Result<Self, String> {
        let (first_files, tree) = layout.build()?;
        let mut files = Self {
            store: first_files.recover(image, &leftovers.cache, life, seed)?,
            faults: DiskFaults::default(),
            tree,
            locks: Locks::default(),
            mirrors: LiteMap::new(),
            watchers: Watchers::default(),
            sync_waits: LiteMap::new(),
            writers: LiteMap::new(),
            writes_back: layout.level == Level::Linux,
            write_back_at: None,
            latest_writes: Vec::new(),
            keeps_whole_step: false,
            boot_id: leftovers.boot_id.unwrap_or(seed),
        };
        if leftovers.boot_id.is_none() {
            files.empty_volatile_folders();
        }
        files.keeps_whole_step = files.store.has_changes();
        Ok(files)
    }

    /// Forgets the records of the previous step, because no crash has cut it short.
    pub(super) fn begin_step(&mut self) {
        if !self.latest_writes.is_empty() {
            self.latest_writes.clear();
            self.keeps_whole_step = false;
        }
    }

    /// The machine calls this when it is dropped, and passes the result to the next life unless the power fails.
    ///
    /// A crash may drop the last outputs of a step, but nothing tells when a shared mapping was changed. So if one was, the
    /// files get their state from the end of the step.
    pub(crate) fn take_leftovers(&mut self) -> Leftovers {
        self.absorb_all_mappings();
        self.take_changes();
        let mut leftovers = Leftovers { cache: self.store.cache(), boot_id: Some(self.boot_id) };
        if self.keeps_whole_step {
            leftovers.cache.latest_writes.clone_from(&self.latest_writes);
        }
        leftovers
    }

    fn take_changes(&mut self) -> Vec<DiskChange> {
        let changes = self.store.take_changes();
        self.keeps_whole_step |= self.store.take_split_page();
        for change in &changes {
            if let DiskChange::Write(first, records) = change {
                let places = (0..).map(|count| first.offset(count));
                self.latest_writes.extend(places.zip(records.iter().cloned()));
            }
        }
        changes
    }
}

impl Kernel {
    /// Changes the files at the present time, and passes the changes to the disk.
    fn change_files<T>(&mut self, change: impl FnOnce(&mut Files) -> T) -> T {
        self.files.store.now = self.wall();
        let result = change(&mut self.files);
        if self.files.store.has_changes() {
            self.plan_write_back();
        }
        self.outputs.extend(self.files.take_changes().into_iter().map(Output::Disk));
        result
    }

    /// Forgets a file if it is neither named nor open. Its mappings live on by themselves.
    fn forget_if_gone(&mut self, file: FileId) {
        if !self.files.store.exists(file) {
            self.files.mirrors.remove(&file);
            self.end_watches_of(file);
        }
    }
}

impl From<Full> for Stop {
    fn from(_: Full) -> Self {
        Self::Code(Errno::ENOSPC)
    }
}

/// Returns the error for a failure of the real computer, which must not reach a program.
fn real_failure(action: &str, error: impl std::fmt::Display) -> Stop {
    Stop::Unsupported(format!("cannot {action} on this computer: {error}"))
}

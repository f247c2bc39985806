//! The files of a node.

use super::Kernel;
use super::call::{Call, Handler, Outcome};
use super::io::ObjectId;
use super::tasks::Pid;
use interregnum_core::{DiskImage, DiskOutcome, DiskPlace, DiskSlot, Life, StableHash, Volume};
use libc::c_int;
use std::path::PathBuf;
use syscalls::Sysno;

/// The handlers, in one list for each file.
pub(super) const CALLS: &[&[(Sysno, Handler)]] = &[];

/// The working folder of the first process, and the home of the user.
pub(crate) const HOME: &str = "/home/node";

/// The content of a slot of the simulated disk.
#[derive(Clone, Debug, StableHash)]
pub(crate) struct Record;

/// The name of a sync.
#[derive(Clone, Debug, StableHash)]
pub(crate) struct Ticket;

pub(crate) enum DiskChange {
    Write(DiskPlace, Vec<Record>),
    Erase(Volume, std::ops::Range<DiskSlot>),
    Sync(Volume, Ticket),
}

/// What a node has besides the content of its disk. It may differ between lives.
#[derive(Clone, Debug, Default)]
pub(crate) struct Layout {
    /// Each has an absolute path. They count as durable before the first life, and the program can change and remove them.
    /// A file that begins with `#!` is executable.
    pub(crate) first_files: Vec<(String, Vec<u8>)>,
    /// Real files and folders that the node can read besides those of the system, each after the path at which it sees them.
    pub(crate) mounts: Vec<(String, PathBuf)>,
}

pub(crate) struct Files;

/// What the real kernel would keep when all processes of a node crash, but the simulated disk does not have yet.
#[derive(Default)]
pub(crate) struct Leftovers;

impl Files {
    pub(crate) fn recover(
        layout: &Layout,
        image: &DiskImage<Record>,
        leftovers: Leftovers,
        life: Life,
        seed: u64,
    ) -> Result<Self, String> {
        unimplemented!()
    }
    /// The machine calls this when it is dropped, and passes the result to the next life unless the power fails.
    pub(crate) fn take_leftovers(&mut self) -> Leftovers {
        unimplemented!()
    }
    /// Writes the node's own files into a real folder, for the user.
    pub(crate) fn save(&self, folder: &std::path::Path) -> std::io::Result<()> {
        unimplemented!()
    }
}

/// The working folder and the `umask`. A child gets a copy.
#[derive(Clone, Default)]
pub(super) struct ProcessFiles;

pub(super) struct OpenFile;

/// A file that a process may execute.
pub(super) struct Executable {
    /// The path as the node sees it, without symbolic links.
    pub(super) path: String,
    /// A real file with its content, open only for reading.
    pub(super) file: std::fs::File,
}

impl Kernel {
    /// Takes the result of a `DiskChange::Sync`.
    pub(crate) fn end_sync(&mut self, ticket: Ticket, outcome: DiskOutcome<Record>) {
        unimplemented!()
    }
    /// Reads at most `room` bytes at the offset, or at the position of the object.
    pub(super) fn read_file(
        &mut self,
        call: &mut Call,
        id: ObjectId,
        room: usize,
        offset: Option<u64>,
    ) -> Outcome<Vec<u8>> {
        unimplemented!()
    }
    /// Writes at the offset, or at the position of the object. `flags` are those of `pwritev2`. It may wait for a sync.
    pub(super) fn write_file(
        &mut self,
        call: &mut Call,
        id: ObjectId,
        bytes: &[u8],
        offset: Option<u64>,
        flags: c_int,
    ) -> Outcome {
        unimplemented!()
    }
    /// Carries out a command of `fcntl` other than those for duplicates and flags, such as `F_SETLK`.
    pub(super) fn control_file(&mut self, call: &mut Call, id: ObjectId) -> Outcome {
        unimplemented!()
    }
    /// Releases the record locks that a process has on a file of which it closes any descriptor.
    pub(super) fn on_close_of_descriptor(&mut self, process: Pid, id: ObjectId) {
        unimplemented!()
    }
    /// Closes a file whose last descriptor is gone.
    pub(super) fn close_file(&mut self, id: ObjectId, file: OpenFile) {
        unimplemented!()
    }
    /// Creates the file of a Unix socket for `bind`, and returns its inode.
    pub(super) fn create_socket_file(&mut self, process: Pid, path: &[u8]) -> Outcome<u64> {
        unimplemented!()
    }
    /// Returns the inode of a Unix socket's file for `connect`.
    pub(super) fn find_socket_file(&mut self, process: Pid, path: &[u8]) -> Outcome<u64> {
        unimplemented!()
    }
    /// Finds a file for `execveat`. `folder` may be `AT_FDCWD`, and an empty path stands for that descriptor itself.
    pub(super) fn open_executable(
        &mut self,
        process: Pid,
        folder: c_int,
        path: &[u8],
    ) -> Outcome<Executable> {
        unimplemented!()
    }
}

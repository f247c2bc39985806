//! Descriptors, and all objects behind them except files.

use super::Kernel;
use super::call::{Call, Handler, Outcome};
use super::files::OpenFile;
use super::tasks::Pid;
use libc::c_int;
use syscalls::Sysno;

/// The handlers, in one list for each file.
pub(super) const CALLS: &[&[(Sysno, Handler)]] = &[];

/// The name of an open file description. It is never used again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ObjectId(u64);

#[derive(Default)]
pub(super) struct Objects;

#[derive(Default)]
pub(super) struct DescriptorTable;

pub(super) enum Object {
    /// A file, a folder or a device such as `/dev/null`.
    File(OpenFile),
    /// The standard output and error of the first process. Writes become `Output::Printed`.
    Console,
}

/// What duplicates of a descriptor share.
pub(super) struct Description {
    pub(super) object: Object,
    /// The flags of `F_GETFL`.
    pub(super) flags: c_int,
}

impl Kernel {
    /// Gives a new object the lowest free descriptor. `flags` are those of `open`, with `O_CLOEXEC`. If that fails, the object
    /// is closed.
    pub(super) fn install(&mut self, process: Pid, object: Object, flags: c_int) -> Outcome {
        unimplemented!()
    }
    /// Fails with `EBADF` if the descriptor is not open.
    pub(super) fn object_id(&self, process: Pid, descriptor: c_int) -> Outcome<ObjectId> {
        unimplemented!()
    }
    pub(super) fn description(&self, id: ObjectId) -> &Description {
        unimplemented!()
    }
    pub(super) fn description_mut(&mut self, id: ObjectId) -> &mut Description {
        unimplemented!()
    }
    /// Gives an open object another descriptor, as `open` does for `/dev/stderr`.
    pub(super) fn duplicate(
        &mut self,
        process: Pid,
        id: ObjectId,
        closes_on_exec: bool,
    ) -> Outcome {
        unimplemented!()
    }
    /// Returns the open descriptors in their order.
    pub(super) fn open_descriptors(&self, process: Pid) -> Vec<c_int> {
        unimplemented!()
    }
    /// Returns the type of an object that is no file, such as `S_IFSOCK`, and the inode that `fstat` reports.
    pub(super) fn type_and_inode(&self, id: ObjectId) -> (u32, u64) {
        unimplemented!()
    }
    /// Gives the first process an empty input and the console.
    pub(super) fn open_standard_descriptors(&mut self, process: Pid) {
        unimplemented!()
    }
    /// Returns the descriptors for a child of this process.
    pub(super) fn inherit_descriptors(&mut self, parent: Pid) -> DescriptorTable {
        unimplemented!()
    }
    pub(super) fn close_on_exec(&mut self, process: Pid) {
        unimplemented!()
    }
    pub(super) fn close_all_descriptors(&mut self, process: Pid) {
        unimplemented!()
    }
    /// Wakes those who wait for sockets with news. This runs at the start of each step and after each call.
    pub(super) fn take_network_events(&mut self) {
        unimplemented!()
    }
    /// Handles an `Alarm::Object`.
    pub(super) fn on_timer_of(&mut self, id: ObjectId) {
        unimplemented!()
    }
    /// Gives each `signalfd` of the process an edge, because a signal has become pending.
    pub(super) fn notify_signal_descriptors(&mut self, process: Pid) {
        unimplemented!()
    }
}

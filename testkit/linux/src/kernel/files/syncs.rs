//! The calls that wait until changes are durable.

use super::errors::{FailedOperation, code_of};
use super::fixed::Device;
use super::transfers::device_of;
use super::tree::Node;
use crate::kernel::call::{Call, Channel, OnSignal, Outcome, Stop};
use crate::kernel::io::ObjectId;
use crate::kernel::{Departure, Kernel, Output};
use interregnum_core::{DiskError, Span};
use interregnum_sim::files::{FileId, MAX_FILE_BYTES, SyncId};
use libc::*;
use nix::errno::Errno;
use std::collections::BTreeSet;
use std::ops::Range;
use syscalls::Sysno;

/// A sector, a change of names and a length each count as one. So this allows 16 GiB.
const MAX_CHANGES_PER_LIFE: usize = 1 << 25;
/// Linux begins to write data back after 30 s. On ext4, it was durable within 30 s more.
const WRITE_BACK_TIME: Span = Span::secs(60);

/// The difference between `fsync` and `fdatasync`, or between `O_SYNC` and `O_DSYNC`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::kernel) enum SyncKind {
    Whole,
    DataOnly,
}

/// A call or an asynchronous request that waits for the disk.
#[derive(Default)]
pub(in crate::kernel) struct SyncWait {
    pending: BTreeSet<SyncId>,
    /// The files whose earlier errors it reports, too.
    files: Vec<FileId>,
    /// The open file through which the call was made. It must be held while the call waits.
    object: Option<ObjectId>,
    error: Option<DiskError>,
    ignores_errors: bool,
    /// The result of the call if all goes well.
    result: usize,
}

impl SyncWait {
    /// Returns the wait of a call that is complete.
    pub(in crate::kernel) fn over(result: usize) -> Self {
        Self { result, ..Self::default() }
    }

    pub(in crate::kernel) fn is_over(&self) -> bool {
        self.pending.is_empty()
    }

    /// Returns true if this sync was the last one that it has waited for.
    pub(in crate::kernel) fn ends_with(&mut self, sync: SyncId, error: Option<DiskError>) -> bool {
        if !self.pending.remove(&sync) {
            return false;
        }
        self.error = self.error.or(error);
        self.is_over()
    }
}

impl Kernel {
    /// Takes the result of a `DiskChange::Sync`.
    pub(crate) fn end_sync(&mut self, sync: SyncId, reported: Option<DiskError>) {
        let error = self.change_files(|files| files.store.end_sync(sync, reported));
        let mut finished = Vec::new();
        for (thread, wait) in &mut self.files.sync_waits {
            if wait.ends_with(sync, error) {
                finished.push(*thread);
            }
        }
        for thread in finished {
            self.wake(Channel::Sync(thread));
        }
        self.complete_requests(sync, error);
    }

    /// Begins to make these parts of files durable. The wait ends with `result` if all goes well.
    pub(super) fn begin_syncs(
        &mut self,
        object: Option<ObjectId>,
        parts: Vec<(FileId, Range<u64>)>,
        kind: SyncKind,
        result: usize,
    ) -> SyncWait {
        let mut pending = BTreeSet::new();
        let mut files = Vec::new();
        for (file, range) in parts {
            if self.files.has_writable_mapping(file) {
                self.departures.push(Departure::SyncedMapping(self.files.store.subject(file)));
            }
            pending.extend(self.change_files(|files| match kind {
                SyncKind::Whole => files.store.sync_range(file, range),
                SyncKind::DataOnly => files.store.sync_data(file, range),
            }));
            files.push(file);
        }
        SyncWait { pending, files, object, result, ..SyncWait::default() }
    }

    pub(in crate::kernel) fn begin_sync_of_object(
        &mut self,
        id: ObjectId,
        kind: SyncKind,
    ) -> Outcome<SyncWait> {
        match self.node_of(id) {
            Some(Node::Own(file)) => {
                self.change_files(|files| files.absorb(file, 0..MAX_FILE_BYTES))?;
                Ok(self.begin_syncs(Some(id), vec![(file, 0..MAX_FILE_BYTES)], kind, 0))
            }
            Some(Node::Real(_)) => Ok(SyncWait::over(0)),
            // Programs for Antithesis take this device for a file.
            Some(node) if device_of(node) == Some(Device::Assertions) => Ok(SyncWait::over(0)),
            _ => Err(Errno::EINVAL.into()),
        }
    }

    /// Returns the wait of a call that has changed data. As on Linux, it waits if much is being written back.
    pub(super) fn wait_for_write_back(&self, result: usize) -> SyncWait {
        let pending = self.files.store.pending_write_back();
        SyncWait { pending, ignores_errors: true, result, ..SyncWait::default() }
    }

    /// Returns the wait of a call that has read or written `count` bytes. With `O_DIRECT`, they go past the cache to the disk.
    pub(in crate::kernel) fn wait_for_transfer(&mut self, id: ObjectId, count: usize) -> SyncWait {
        let mut wait = SyncWait::over(count);
        if let Some(file) = self.own_regular_file(id)
            && self.description(id).flags & O_DIRECT != 0
            && count > 0
        {
            let ticket = self.files.store.ticket_of_access(file);
            wait.pending.insert(ticket.number);
            wait.object = Some(id);
            // The faults of the file have decided about errors already.
            wait.ignores_errors = true;
            self.outputs.push(Output::DiskAccess(ticket));
        }
        wait
    }

    pub(in crate::kernel) fn plan_write_back(&mut self) {
        if self.files.writes_back && self.files.write_back_at.is_none() {
            self.files.write_back_at = Some(self.now().after(WRITE_BACK_TIME));
        }
    }

    /// Begins to make all changes durable, although no program has asked for that.
    pub(crate) fn begin_sync_of_all(&mut self) -> BTreeSet<SyncId> {
        sync_all(self).pending
    }

    /// Begins to make all changes durable if the oldest one is due.
    pub(in crate::kernel) fn write_back_if_due(&mut self) {
        if self.files.write_back_at.is_some_and(|at| at <= self.now()) {
            sync_all(self);
            self.files.write_back_at = None;
            // Nothing tells when a program changes a mapped file.
            if !self.files.mirrors.is_empty() {
                self.plan_write_back();
            }
        }
    }

    /// Returns the outcome of a call that has begun a sync in an earlier attempt.
    pub(in crate::kernel) fn resume_sync(&mut self, call: &Call) -> Option<Outcome> {
        let wait = self.files.sync_waits.remove(&call.thread)?;
        // Otherwise the wait is that of an ended thread with the same number.
        if call.has_waited { Some(self.wait_for_disk(call, wait)) } else { None }
    }

    pub(in crate::kernel) fn wait_for_disk(&mut self, call: &Call, wait: SyncWait) -> Outcome {
        if self.files.store.change_count() > MAX_CHANGES_PER_LIFE {
            return Err(Stop::Unsupported(format!(
                "changes more than {MAX_CHANGES_PER_LIFE} sectors, names and lengths of files in one life, which is the limit"
            )));
        }
        if !wait.pending.is_empty() {
            if let Some(id) = wait.object {
                self.hold_object(call, id);
            }
            self.files.sync_waits.insert(call.thread, wait);
            return Err(Stop::Wait(vec![Channel::Sync(call.thread)], OnSignal::Continues));
        }
        self.result_of_wait(wait)
    }

    /// Returns the result of a wait that is over.
    pub(in crate::kernel) fn result_of_wait(&mut self, mut wait: SyncWait) -> Outcome {
        let first_file = wait.files.first().copied();
        for file in wait.files {
            wait.error = wait.error.or(self.files.store.take_error(file));
            // Linux reports a failed sync once to each open file.
            if let Some(id) = wait.object {
                let count = self.files.store.inode(file).failed_sync_count;
                if std::mem::replace(&mut self.open_file_mut(id).known_failed_syncs, count) != count
                {
                    wait.error = wait.error.or(Some(DiskError::Io));
                }
            }
        }
        match wait.error {
            None => Ok(wait.result),
            Some(_) if wait.ignores_errors => Ok(wait.result),
            Some(error) => {
                let path = first_file.map_or("/".into(), |file| self.files.store.subject(file));
                self.meet_error(&path, error, FailedOperation::Sync);
                Err(code_of(error).into())
            }
        }
    }
}

pub(in crate::kernel) fn fsync(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd = call.int(0);
    if let Some(outcome) = kernel.resume_sync(call) {
        return outcome;
    }
    let id = kernel.usable_object(call, fd)?;
    let kind = if call.number == Sysno::fsync { SyncKind::Whole } else { SyncKind::DataOnly };
    let wait = kernel.begin_sync_of_object(id, kind)?;
    kernel.wait_for_disk(call, wait)
}

pub(in crate::kernel) fn sync(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    if let Some(outcome) = kernel.resume_sync(call) {
        return outcome;
    }
    let wait = SyncWait { ignores_errors: true, ..sync_all(kernel) };
    kernel.wait_for_disk(call, wait)
}

pub(in crate::kernel) fn syncfs(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd = call.int(0);
    if let Some(outcome) = kernel.resume_sync(call) {
        return outcome;
    }
    kernel.usable_object(call, fd)?;
    let wait = sync_all(kernel);
    kernel.wait_for_disk(call, wait)
}

fn sync_all(kernel: &mut Kernel) -> SyncWait {
    let pending = kernel.change_files(|files| {
        files.absorb_all_mappings();
        files.store.sync_all().into_iter().collect()
    });
    SyncWait { pending, ..SyncWait::default() }
}

/// It promises nothing, because it writes neither lengths nor the cache of the disk.
pub(in crate::kernel) fn sync_file_range(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd = call.int(0);
    let offset = call.long(1);
    let nbytes = call.long(2);
    let flags = call.unsigned(3);
    let id = kernel.usable_object(call, fd)?;
    let known_flags =
        SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    let is_range = offset >= 0 && nbytes >= 0 && offset.checked_add(nbytes).is_some();
    if !is_range || flags & !known_flags != 0 {
        return Err(Errno::EINVAL.into());
    }
    if let Some(file) = kernel.own_regular_file(id) {
        let path = kernel.files.store.subject(file);
        let note = format!(
            "calls `sync_file_range` for `{}`, which makes nothing durable",
            super::within_home(&path)
        );
        kernel.outputs.push(Output::Note(note));
    }
    match kernel.node_of(id).map(|node| kernel.type_of(node)) {
        Some(S_IFREG | S_IFDIR) => Ok(0),
        _ => Err(Errno::ESPIPE.into()),
    }
}

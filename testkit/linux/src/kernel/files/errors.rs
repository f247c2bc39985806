//! The errors that faults of the disk give to system calls.
//!
//! Only the simulator knows whether a fault hits a call. So a handler stops with a question before it has any effect, and the
//! scheduler calls it again when the question is answered.

use super::file_systems::DISK;
use crate::kernel::call::{Outcome, Stop};
use crate::kernel::{Kernel, Output};
use interregnum_core::{DiskError, FileOperation};
use interregnum_sim::files::FileId;
use nix::errno::Errno;
use std::ops::Range;
use std::sync::Arc;

/// Asks whether a fault lets an operation on a file fail.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Question {
    pub(crate) operation: FileOperation,
    pub(crate) path: Arc<str>,
}

#[derive(Default)]
pub(crate) struct DiskFaults {
    /// False if no fault of disks lasts in the present step.
    pub(crate) are_possible: bool,
    /// True once this life has met an error of its disk.
    pub(super) have_hit: bool,
    /// The answers for the present call.
    pub(in crate::kernel) answers: Vec<(Question, Option<DiskError>)>,
}

/// The operation that meets an error of the disk.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum FailedOperation {
    Other,
    Sync,
}

pub(super) const fn code_of(error: DiskError) -> Errno {
    match error {
        DiskError::Io => Errno::EIO,
        DiskError::Full => Errno::ENOSPC,
    }
}

impl Kernel {
    /// Returns the error with which an operation on the data of a file must fail.
    pub(super) fn fault_of_file(
        &mut self,
        operation: FileOperation,
        file: FileId,
    ) -> Outcome<Option<DiskError>> {
        if !self.files.faults.are_possible || *self.file_system_of_own(file) != DISK {
            return Ok(None);
        }
        self.fault_at(operation, self.files.store.subject(file))
    }

    /// Fails if a fault hits this operation on a file.
    pub(super) fn require_disk_for_file(
        &mut self,
        operation: FileOperation,
        file: FileId,
    ) -> Outcome<()> {
        self.fault_of_file(operation, file)?.map_or(Ok(()), |error| Err(code_of(error).into()))
    }

    /// Fails if a fault hits a change of this name.
    pub(super) fn require_disk_for_name(
        &mut self,
        operation: FileOperation,
        folder: FileId,
        name: &[u8],
    ) -> Outcome<()> {
        if !self.files.faults.are_possible || *self.file_system_of_own(folder) != DISK {
            return Ok(());
        }
        let path = self.files.store.subject_in(folder, name);
        self.fault_at(operation, path)?.map_or(Ok(()), |error| Err(code_of(error).into()))
    }

    fn fault_at(&mut self, operation: FileOperation, path: Arc<str>) -> Outcome<Option<DiskError>> {
        let question = Question { operation, path };
        let answers = &self.files.faults.answers;
        let Some(&(_, answer)) = answers.iter().find(|(asked, _)| *asked == question) else {
            return Err(Stop::Asks(question));
        };
        if let Some(error) = answer {
            self.meet_error(&question.path, error, FailedOperation::Other);
        }
        Ok(answer)
    }

    pub(super) fn meet_error(&mut self, path: &str, error: DiskError, operation: FailedOperation) {
        self.files.faults.have_hit = true;
        self.outputs.push(Output::DiskFailed {
            path: path.to_owned(),
            error,
            is_sync: operation == FailedOperation::Sync,
        });
    }

    /// Notes whether the program gets damaged data from this range of a file.
    pub(super) fn meet_damage(&mut self, file: FileId, range: Range<u64>) {
        let store = &self.files.store;
        self.files.faults.have_hit |=
            store.has_damage() && store.inode(file).content.is_damaged(range);
    }

    /// Returns true if a fault has failed a call of this life, or has damaged data that it has read or mapped.
    pub(crate) const fn has_met_disk_fault(&self) -> bool {
        self.files.faults.have_hit
    }
}

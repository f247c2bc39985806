//! Processes and threads.

use super::Kernel;
use super::call::{Call, Outcome};
use super::files::ProcessFiles;
use super::io::DescriptorTable;
use crate::tracer::Mapping;
use libc::c_int;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Pid(pub(super) c_int);
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Tid(pub(super) c_int);
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FutexKey;
/// Signal 1 is the lowest bit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct SignalSet(pub(super) u64);

/// A signal, and its sender.
#[derive(Clone, Copy)]
pub(super) struct SignalInfo {
    pub(super) signal: c_int,
    pub(super) code: c_int,
    pub(super) sender: Pid,
    /// The status of a child, or the value that the sender has chosen.
    pub(super) value: u64,
}

pub(super) struct Process {
    pub(super) parent: Pid,
    pub(super) descriptors: DescriptorTable,
    pub(super) files: ProcessFiles,
    /// The path of its binary as the node sees it, without symbolic links.
    pub(super) program: String,
    pub(super) arguments: Vec<Vec<u8>>,
    pub(super) threads: std::collections::BTreeSet<Tid>,
}

impl Process {
    /// Returns the soft limit of `RLIMIT_NOFILE`.
    pub(super) fn max_descriptors(&self) -> usize { unimplemented!() }
}

impl Kernel {
    /// Sends a signal such as `SIGPIPE` to the thread of a call.
    pub(super) fn raise(&mut self, call: &Call, signal: c_int) { unimplemented!() }
    /// Blocks the signals at this address during the call, as `ppoll` does. A null address changes nothing.
    pub(super) fn use_mask(&mut self, call: &mut Call, address: usize, size: usize) -> Outcome<()> { unimplemented!() }
    /// Returns the signals that are pending for the thread of a call or for its process.
    pub(super) fn pending_signals(&self, thread: Tid) -> SignalSet { unimplemented!() }
    /// Takes the first of these signals that is pending for the thread or for its process.
    pub(super) fn take_signal(&mut self, thread: Tid, among: SignalSet) -> Option<SignalInfo> { unimplemented!() }
    /// Carries out the `mmap` of this call with a real file in place of its descriptor. The program gets write access
    /// only if `is_writable` is true.
    pub(super) fn map_real_file(&mut self, call: &Call, file: &std::fs::File, is_writable: bool) -> Outcome { unimplemented!() }
    /// Returns the real mappings of a process. Their paths and inodes must never reach a program.
    pub(super) fn mappings(&self, process: Pid) -> Vec<Mapping> { unimplemented!() }
}

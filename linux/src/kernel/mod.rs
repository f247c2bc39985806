//! The kernel that a traced program sees. It answers each system call from simulated state.

mod call;
mod dispatch;
pub(crate) mod files;
mod io;
mod tasks;
mod time;

use crate::{Network, Packet};
use call::Channel;
use files::{DiskChange, Files};
use interregnum_core::{FingerprintHasher, LocalTime, NodeId, WallTime};
use interregnum_sim::cluster::rng::SeededRng;
use io::Objects;
use libc::c_int;
use std::collections::BTreeMap;
use tasks::{Pid, Process};

/// The user and the group of all programs and their files. Some servers refuse to run as root.
const USER: u32 = 1000;
const USER_NAME: &str = "node";
/// The memory that programs are told about. Some size their heaps and caches by it.
const MEMORY_BYTES: u64 = 2 << 30;
/// The default of `RLIMIT_NOFILE`. Some programs allocate, or call `close`, for each possible descriptor.
const DEFAULT_DESCRIPTORS: u64 = 1024;
const MAX_DESCRIPTORS: u64 = 65_536;

/// What one life of a node begins with.
pub(crate) struct Launch {
    /// The path of the program as the node sees it, such as `/usr/bin/etcd`, and its arguments.
    pub(crate) command: Vec<String>,
    /// Each has the form `NAME=value`.
    pub(crate) environment: Vec<String>,
    /// For example `db-0`.
    pub(crate) host_name: String,
    /// The number of processors that the program is told about.
    pub(crate) processors: u8,
    pub(crate) seed: u64,
    /// True if each call becomes an [`Output::Call`]. It changes nothing else.
    pub(crate) lists_calls: bool,
}

/// The effects of the programs, in their order. A crash may fall between any two.
pub(crate) enum Output {
    Packet(NodeId, Packet),
    Disk(DiskChange),
    /// Bytes for the standard output or the standard error. They need not be whole lines.
    Printed(Vec<u8>),
    /// Words for the steps of a failure.
    Note(String),
    /// One line for the list of system calls.
    Call(String),
    /// The first process has failed, or the last one has ended.
    Ended(Ending),
    /// The run cannot go on. The text continues the name of the node.
    Refused(String),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    Exited(u8),
    Killed(c_int),
}

/// The kernel of one life of a node. Dropping it kills all its processes.
pub(crate) struct Kernel {
    pub(crate) net: Network,
    pub(crate) files: Files,
    pub(crate) outputs: Vec<Output>,
    /// Covers the order of all calls.
    pub(crate) digest: FingerprintHasher,
    launch: Launch,
    objects: Objects,
    processes: BTreeMap<Pid, Process>,
    rng: SeededRng,
}

impl Kernel {
    /// Starts the first process, which does nothing until [`Self::run`]. An error continues the name of the node.
    pub(crate) fn start(launch: Launch, net: Network, files: Files, now: LocalTime, wall: WallTime) -> Result<Self, String> {
        unimplemented!()
    }

    /// Begins a step. This also sets the time of the network.
    pub(crate) fn set_time(&mut self, now: LocalTime, wall: WallTime) {
        unimplemented!()
    }

    /// Handles the timers that are due, also those of the network, and runs the threads until all of them wait or their time is up.
    pub(crate) fn run(&mut self) {
        unimplemented!()
    }

    /// Returns the time at which [`Self::run`] must be called at the latest.
    pub(crate) fn next_timer(&self) -> Option<LocalTime> {
        unimplemented!()
    }

    /// Sends a signal to the first process, or to all processes if that one has ended.
    pub(crate) fn signal_from_outside(&mut self, signal: c_int) {
        unimplemented!()
    }

    /// Lets all threads that wait for the channel try again.
    fn wake(&mut self, channel: Channel) {
        unimplemented!()
    }

    fn process(&self, id: Pid) -> &Process {
        &self.processes[&id]
    }

    fn process_mut(&mut self, id: Pid) -> &mut Process {
        self.processes.get_mut(&id).expect("the process exists")
    }

    fn random_bytes(&mut self, count: usize) -> Vec<u8> {
        unimplemented!()
    }
}

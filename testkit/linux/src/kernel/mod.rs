//! The kernel that a traced program sees. It answers each system call from simulated state.

mod breakpoints;
mod call;
mod clocks;
mod computer;
mod deadlocks;
mod dispatch;
pub(crate) mod files;
mod io;
mod listing;
mod names;
mod rests;
mod scheduler;
mod semaphores;
mod shared_memory;
pub(crate) mod shortfalls;
mod table;
mod tasks;
mod time;
mod waits;

use crate::tracer::{Pinning, Processor, Vdso};
use breakpoints::PollingLoop;
use files::{DiskChange, Files};
use interregnum_core::{
    Activity, DiskError, FingerprintHasher, LocalTime, NodeId, NodeSet, Span, WallTime,
};
use interregnum_net::{Network, Packet};
use interregnum_sim::cluster::rng::{RandomSource, SeededRng};
use interregnum_sim::outcome::EndingKind;
use io::{AsyncIo, Objects, WRITES_PER_SPLIT};
use libc::c_int;
use litemap::LiteMap;
use nix::sys::signal::Signal;
use rests::Rests;
use scheduler::Scheduler;
use semaphores::Semaphores;
use shared_memory::Segments;
use shortfalls::Shortfalls;
use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::Arc;
pub(crate) use tasks::JobId;
use tasks::{Futexes, Pid, Process, Thread, Tid};
use time::Time;

/// The default user and group of programs. Some servers refuse to run as root.
const USER: u32 = 1000;
pub(crate) const USER_NAME: &str = "node";
/// The version of Linux that programs are told about.
const RELEASE: &str = "6.1.0";
/// The memory that programs are told about. Some size their heaps and caches by it.
const MEMORY_BYTES: u64 = 2 << 30;
/// The default of `RLIMIT_NOFILE`. Some programs allocate, or call `close`, for each possible descriptor.
const DEFAULT_DESCRIPTORS: u64 = 1024;
const MAX_DESCRIPTORS: u64 = 65_536;

/// What one life of a node begins with.
pub(crate) struct Launch {
    /// The path of the program as the node sees it, such as `/usr/bin/etcd`, or a name in its `PATH`, and its arguments.
    pub(crate) command: Vec<String>,
    /// Each has the form `NAME=value`.
    pub(crate) environment: Vec<String>,
    /// For example `db-0`.
    pub(crate) host_name: String,
    /// Further host names of the nodes.
    pub(crate) further_names: Vec<(NodeId, String)>,
    /// The number of processors that the program is told about.
    pub(crate) processors: u8,
    pub(crate) processor: Processor,
    /// A name or an id, and perhaps a group after a colon. `None` stands for [`USER`].
    pub(crate) user: Option<String>,
    pub(crate) seed: u64,
    /// True if the program reads requests from its standard input, and answers on its standard output.
    pub(crate) is_client: bool,
    /// True if each call becomes an [`Output::Call`]. It changes nothing else.
    pub(crate) lists_calls: bool,
    /// True if the outputs must say which thread has made them. It changes nothing else.
    pub(crate) follows_threads: bool,
    /// True if all nodes of the run are real programs. It changes only the cost.
    pub(crate) has_only_programs: bool,
    /// The real folder for core files, if they are wanted.
    pub(crate) core_folder: Option<PathBuf>,
}

/// The effects of the programs, in their order. A crash may fall between any two.
pub(crate) enum Output {
    Packet(NodeId, Packet),
    Disk(DiskChange),
    /// A transfer with `O_DIRECT`. It takes as long as a read of the disk, and ends like a sync.
    DiskAccess(interregnum_sim::files::Ticket),
    /// Bytes for a standard output or a standard error. They need not be whole lines.
    Printed(Stream, Vec<u8>),
    /// Bytes for [`files::ASSERTIONS_PATH`]. They need not be whole lines.
    Asserted {
        thread: c_int,
        bytes: Vec<u8>,
    },
    /// Words for the steps of a failure.
    Note(String),
    /// What the program has done with a socket, or has read from a file.
    Activity(Activity),
    /// One line for the list of system calls.
    Call(String),
    /// A fault fails a call on the file with this path.
    DiskFailed {
        path: String,
        error: DiskError,
        is_sync: bool,
    },
    /// A process that does not end the node has been killed by a fault or by `abort`.
    ChildCrashed {
        program: String,
        signal: c_int,
    },
    /// Threads wait for each other's mutexes. The text continues the name of the program.
    Deadlock(String),
    /// The first process has failed, or the last one has ended.
    Ended(Ending),
    /// The first process of a job has ended.
    JobEnded(JobId, Ending),
    /// The run cannot go on. The text continues the name of the node.
    Refused(String),
}

#[derive(Clone, Copy)]
pub(crate) enum Stream {
    /// The standard output of a server.
    Log,
    /// The standard error of a server or a client.
    Errors,
    /// The standard output of a client.
    Answers,
    OfJob(JobId),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    Exited(u8),
    Killed(c_int),
}

impl Ending {
    pub(crate) const fn kind(self) -> EndingKind {
        match self {
            Self::Exited(_) => EndingKind::Exit,
            Self::Killed(_) => EndingKind::Signal,
        }
    }

    /// Returns the signal if the fault of an instruction or `abort` has ended the process.
    const fn crash_signal(self) -> Option<c_int> {
        use libc::{SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV};
        match self {
            Self::Killed(signal @ (SIGSEGV | SIGBUS | SIGILL | SIGFPE | SIGABRT)) => Some(signal),
            _ => None,
        }
    }
}

/// The text continues the name of the program.
impl fmt::Display for Ending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exited(status) => write!(f, "exits with status {status}"),
            Self::Killed(signal) => write!(f, "is killed by {}", signal_name(*signal)),
        }
    }
}

pub(crate) fn signal_name(number: c_int) -> String {
    match Signal::try_from(number) {
        Ok(signal) => signal.to_string(),
        Err(_) => format!("signal {number}"),
    }
}

/// An act of a program whose effect may differ from that on its real computer. The result of the run names it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Departure {
    /// Each file seems to belong to the process that asks, which matters only if a node has several users.
    OtherUser,
    /// The file at this path of the root folder has further names, which do not show its change.
    BrokenHardLink(String),
    /// The program syncs this file, and can change it through a mapping. The disk misses the states between two comparisons.
    SyncedMapping(Arc<str>),
}

/// The kernel of one life of a node. Dropping it kills all its processes.
pub(crate) struct Kernel {
    pub(crate) net: Network,
    pub(crate) files: Files,
    pub(crate) outputs: Vec<Output>,
    /// Covers the order of all calls.
    pub(crate) digest: FingerprintHasher,
    /// True once a process has accepted a TCP connection.
    pub(crate) has_accepted: bool,
    pub(crate) shortfalls: Shortfalls,
    /// The text of [`files::HISTORY_PATH`].
    pub(crate) history: String,
    /// The sum of the rests, and the numbers of calls and of crashed processes. The machine resets them after each step.
    pub(crate) rested: Span,
    pub(crate) call_count: u64,
    pub(crate) crash_count: u64,
    /// The places of those rests, if the user wants to see them.
    pub(crate) rest_places: Option<Vec<String>>,
    /// The nodes without a host name in this step, and those whose name a program has missed.
    pub(crate) unknown_names: NodeSet,
    pub(crate) missed_names: NodeSet,
    /// The departures from a real computer in this step.
    pub(crate) departures: Vec<Departure>,
    /// The socket of the name server, unless a program has taken its port.
    name_server: Option<c_int>,
    /// The true time of the present step.
    pub(crate) elapsed: Span,
    launch: Launch,
    objects: Objects,
    async_io: AsyncIo,
    writes_per_split: u64,
    /// Those that have not ended.
    processes: LiteMap<Pid, Process>,
    threads: BTreeMap<Tid, Thread>,
    first_process: Pid,
    /// The number of the latest process or thread.
    latest_id: c_int,
    futexes: Futexes,
    segments: Segments,
    semaphores: Semaphores,
    scheduler: Scheduler,
    rests: Option<Rests>,
    polling_loops: Vec<PollingLoop>,
    time: Time,
    rng: SeededRng,
    vdso: Vdso,
    /// True after [`Output::Ended`] or [`Output::Refused`].
    is_over: bool,
    /// True if the node's program was killed on purpose. The kernel then goes on for its jobs.
    has_dropped_program: bool,
    _pinning: Option<Rc<Pinning>>,
}

impl Kernel {
    /// Returns a kernel without processes. An error continues the name of the node.
    pub(crate) fn start(
        launch: Launch,
        net: Network,
        files: Files,
        now: LocalTime,
        wall: WallTime,
    ) -> Result<Self, String> {
        let vdso = Vdso::new().map_err(|error| {
            format!("cannot start, because this computer gives no `memfd`: {error}")
        })?;
        let mut rng = SeededRng::new(launch.seed, RandomSource::Workload);
        // A program that finds its earlier number in a file must not take itself for that process.
        let first_id = 100 + 10_000 * (net.life.0.saturating_sub(1) % 100).cast_signed();
        let time = Time::new(now, launch.seed);
        let pinning = Pinning::of_this_thread();
        if let Some(pinning) = &pinning
            && launch.has_only_programs
        {
            pinning.trap_cpuid();
        }
        let mut kernel = Self {
            net,
            files,
            outputs: Vec::new(),
            digest: FingerprintHasher::new(),
            has_accepted: false,
            launch,
            shortfalls: Shortfalls::default(),
            objects: Objects::default(),
            async_io: AsyncIo::default(),
            writes_per_split: rng.choose(&WRITES_PER_SPLIT).copied().unwrap_or(1),
            processes: LiteMap::new(),
            threads: BTreeMap::new(),
            first_process: Pid(first_id),
            latest_id: first_id,
            futexes: Futexes::default(),
            segments: Segments::default(),
            semaphores: Semaphores::default(),
            scheduler: Scheduler::new(&mut rng),
            rests: None,
            polling_loops: PollingLoop::recall(),
            history: String::new(),
            rested: Span::ZERO,
            rest_places: None,
            unknown_names: NodeSet::EMPTY,
            missed_names: NodeSet::EMPTY,
            departures: Vec::new(),
            name_server: None,
            call_count: 0,
            crash_count: 0,
            elapsed: Span::ZERO,
            time,
            rng,
            vdso,
            is_over: false,
            has_dropped_program: false,
            _pinning: pinning,
        };
        kernel.set_time(now, wall);
        kernel.start_name_server();
        // A crash may have left unsynced changes.
        kernel.plan_write_back();
        Ok(kernel)
    }

    fn process(&self, id: Pid) -> &Process {
        &self.processes[&id]
    }

    fn process_mut(&mut self, id: Pid) -> &mut Process {
        self.processes.get_mut(&id).expect("the process exists")
    }

    fn thread(&self, id: Tid) -> &Thread {
        &self.threads[&id]
    }

    fn thread_mut(&mut self, id: Tid) -> &mut Thread {
        self.threads.get_mut(&id).expect("the thread exists")
    }

    fn random_bytes(&mut self, count: usize) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(count + 8);
        while bytes.len() < count {
            bytes.extend(self.rng.word().to_le_bytes());
        }
        bytes.truncate(count);
        bytes
    }

    /// Ends the run. `what` continues the name of the program.
    fn refuse(&mut self, process: Pid, what: &str) {
        let program = &self.process(process).program;
        self.outputs
            .push(Output::Refused(format!("runs `{}`, which {what}", program.escape_debug())));
        self.is_over = true;
    }
}

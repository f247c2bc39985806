//! Processes and threads, with their futexes and signals.

mod cores;
pub(super) mod creation;
pub(super) mod endings;
pub(super) mod execution;
pub(super) mod futexes;
pub(super) mod identity;
mod jobs;
pub(super) mod limits;
mod mappings;
mod priority_locks;
pub(super) mod signal_calls;
mod signals;
pub(super) mod timers;
pub(super) mod users;

pub(super) use futexes::Futexes;
pub(crate) use jobs::JobId;
pub(super) use signals::{SignalInfo, SignalSet};
pub(super) use timers::TimerName;
pub(super) use users::Owner;

use super::Kernel;
use super::breakpoints::SharedStops;
use super::call::{Call, Channel};
use super::files::ProcessFiles;
use super::io::DescriptorTable;
use crate::tracer::{Mapping, TracedProcess, Tracee};
use endings::ChildNews;
use futexes::Place;
use interregnum_core::Span;
use libc::c_int;
use limits::Limits;
use litemap::LiteMap;
use nix::errno::Errno;
use signals::{Actions, Pending};
use std::collections::BTreeSet;
use timers::SignalTimer;
use users::Credentials;

/// The parent of the first process and of the orphans that no process adopts. It does not exist otherwise.
const INIT: Pid = Pid(1);

/// The number of a process as programs see it. It is also that of its first thread.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Pid(pub(super) c_int);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Tid(pub(super) c_int);

/// Returns the number of a process or a thread as the result of a call.
const fn as_result(id: c_int) -> usize {
    id.unsigned_abs() as usize
}

pub(super) struct Process {
    pub(super) parent: Pid,
    /// `None` for the node's own program.
    job: Option<JobId>,
    pub(super) descriptors: DescriptorTable,
    pub(super) files: ProcessFiles,
    pub(super) credentials: Credentials,
    /// The path of its binary as the node sees it, without symbolic links.
    pub(super) program: String,
    pub(super) arguments: Vec<Vec<u8>>,
    pub(super) environment: Vec<Vec<u8>>,
    pub(super) threads: BTreeSet<Tid>,
    pub(super) group: Pid,
    pub(super) session: Pid,
    pub(super) nice: c_int,
    /// The time since the start of the computer.
    pub(super) started_at: Span,
    /// True from a signal such as `SIGSTOP` to the next `SIGCONT`.
    pub(super) is_stopped: bool,
    pub(super) stops: SharedStops,
    /// `None` only until the first process has its program.
    real: Option<TracedProcess>,
    /// The process whose memory this one uses. That is another one only from `vfork` to `execve`.
    memory_owner: Pid,
    /// Its shared mappings in the order of their addresses, if they have been read. Some may have been removed since.
    shared_mappings: Option<Vec<Mapping>>,
    limits: Limits,
    actions: Actions,
    pending: Pending,
    timers: LiteMap<TimerName, SignalTimer>,
    /// The changes of children that `wait4` has not reported yet.
    child_news: LiteMap<Pid, ChildNews>,
    /// The thread that has started it.
    creator: Option<Tid>,
    /// The signal that it gets when that thread or its parent ends, or 0.
    orphan_signal: c_int,
    /// True after `PR_SET_CHILD_SUBREAPER`. Its children do not inherit that.
    adopts_orphans: bool,
}

impl Process {
    /// Returns the first process, without a program.
    fn first(id: Pid, started_at: Span) -> Self {
        Self {
            parent: INIT,
            job: None,
            descriptors: DescriptorTable::default(),
            files: ProcessFiles::default(),
            credentials: Credentials::of(Owner::DEFAULT),
            program: String::new(),
            arguments: Vec::new(),
            environment: Vec::new(),
            threads: BTreeSet::new(),
            nice: 0,
            started_at,
            shared_mappings: None,
            creator: None,
            is_stopped: false,
            stops: SharedStops::default(),
            real: None,
            memory_owner: id,
            group: id,
            session: id,
            limits: Limits::default(),
            actions: Actions::default(),
            pending: Pending::default(),
            timers: LiteMap::new(),
            child_news: LiteMap::new(),
            orphan_signal: 0,
            adopts_orphans: false,
        }
    }

    pub(super) const fn real_mut(&mut self) -> &mut TracedProcess {
        self.real.as_mut().expect("a process with threads is real")
    }
}

pub(super) struct Thread {
    pub(super) process: Pid,
    pub(super) tracee: Tracee,
    /// The call that it has begun and not finished.
    pub(super) call: Option<Call>,
    pub(super) is_runnable: bool,
    /// Those for which it waits.
    pub(super) channels: Vec<Channel>,
    /// True if its latest wait has `OnSignal::FailsAlsoAfterStop`.
    pub(super) fails_after_stop: bool,
    /// The simulated time that its turns have taken.
    pub(super) busy_time: Span,
    /// The number of times that it has yielded or spun since it last waited.
    pub(super) yields: u64,
    /// The number of breakpoints that it has stepped over since its last call.
    pub(super) passes: u64,
    pub(super) name: [u8; 16],
    mask: SignalSet,
    /// It stands in for `mask` during a call such as `ppoll`.
    temporary_mask: Option<SignalSet>,
    pending: Pending,
    /// Its place among the waiters of a futex.
    futex: Option<Place>,
    /// The address of the futex that tells of its end, or 0.
    end_futex: usize,
    /// The address of its list of robust mutexes, or 0.
    robust_list: usize,
    /// The child for which its `vfork` waits.
    vfork_child: Option<Pid>,
}

impl Thread {
    pub(super) fn name_as_text(&self) -> String {
        let name = self.name.split(|byte| *byte == 0).next().unwrap_or_default();
        String::from_utf8_lossy(name).into_owned()
    }
}

/// Returns the first 15 bytes of a text, padded with zeros.
pub(super) fn thread_name(text: &[u8]) -> [u8; 16] {
    let length = text.len().min(15);
    let mut name = [0; 16];
    name[..length].copy_from_slice(&text[..length]);
    name
}

impl Kernel {
    /// Returns the processor time of the own instructions of the living processes.
    pub(crate) fn user_time(&self) -> Span {
        let processes = self.processes.values().filter_map(|process| process.real.as_ref());
        processes.fold(Span::ZERO, |sum, process| sum + process.user_time())
    }

    pub(super) fn finish_call(&mut self, id: Tid, result: Result<usize, Errno>) {
        let thread = self.thread_mut(id);
        thread.tracee.finish_call(result);
        if thread.temporary_mask.take().is_some() {
            self.wake_receivers(self.thread(id).process);
        }
    }

    fn add_thread(
        &mut self,
        id: Tid,
        process: Pid,
        tracee: Tracee,
        mask: SignalSet,
        name: [u8; 16],
    ) {
        let thread = Thread {
            process,
            tracee,
            call: None,
            is_runnable: false,
            channels: Vec::new(),
            fails_after_stop: false,
            busy_time: Span::ZERO,
            yields: 0,
            passes: 0,
            name,
            mask,
            temporary_mask: None,
            pending: Pending::default(),
            futex: None,
            end_futex: 0,
            robust_list: 0,
            vfork_child: None,
        };
        self.threads.insert(id, thread);
        self.process_mut(process).threads.insert(id);
        self.wake_thread(id);
    }
}

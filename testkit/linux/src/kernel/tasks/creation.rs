//! The calls that start threads and processes.

use super::{Pid, Process, Tid, as_result};
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Channel, OnSignal, Outcome, Stop};
use crate::tracer::{Start, TracedProcess, Tracee};
use libc::*;
use nix::errno::Errno;
use std::rc::Rc;

/// The most that one node has at a time. A process that has ended counts until its parent has waited for it.
const MAX_PROCESSES: usize = 256;
const MAX_THREADS: usize = 1024;

const THREAD_FLAGS: c_int = CLONE_VM | CLONE_FS | CLONE_FILES | CLONE_SIGHAND | CLONE_THREAD;
/// These may be added for a thread or a process. The last one has no meaning any more, but musl sets it.
const OPTIONAL_FLAGS: c_int = CLONE_SETTLS
    | CLONE_PARENT_SETTID
    | CLONE_CHILD_SETTID
    | CLONE_CHILD_CLEARTID
    | CLONE_SYSVSEM
    | CLONE_DETACHED;

/// The arguments of `clone`. All except the flags are addresses.
#[derive(Default)]
struct Request {
    flags: c_int,
    stack: usize,
    parent_tid: usize,
    child_tid: usize,
    tls: usize,
}

pub(in crate::kernel) fn clone(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let flags = call.int(0);
    let stack = call.word(1);
    let parent_tid = call.word(2);
    let child_tid = call.word(3);
    let tls = call.word(4);
    kernel.create_task(call, Request { flags, stack, parent_tid, child_tid, tls })
}

pub(in crate::kernel) fn fork(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    kernel.create_task(call, Request { flags: SIGCHLD, ..Request::default() })
}

pub(in crate::kernel) fn vfork(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let flags = CLONE_VM | CLONE_VFORK | SIGCHLD;
    kernel.create_task(call, Request { flags, ..Request::default() })
}

impl Kernel {
    fn create_task(&mut self, call: &Call, request: Request) -> Outcome {
        let Request { flags, stack, parent_tid, child_tid, tls } = request;
        if let Some(child) = self.thread(call.thread).vfork_child {
            return self.wait_after_vfork(call, child);
        }
        // Programs try this flag, and can do without it.
        if flags & CLONE_PIDFD != 0 {
            return Err(Errno::EINVAL.into());
        }
        if self.threads.len() >= MAX_THREADS {
            return Err(Stop::Unsupported(format!(
                "starts more than {MAX_THREADS} threads, the limit of a node"
            )));
        }
        let start = Start {
            stack: if stack == 0 { None } else { Some(stack) },
            thread_storage: if flags & CLONE_SETTLS == 0 { None } else { Some(tls) },
        };
        let id = self.latest_id + 1;
        let (process, tracee) = match flags & !OPTIONAL_FLAGS {
            THREAD_FLAGS => (call.process, self.start_thread(call, start)?),
            SIGCHLD => (Pid(id), self.fork(call, Pid(id), false, start)?),
            other if other == CLONE_VM | CLONE_VFORK | SIGCHLD => {
                (Pid(id), self.fork(call, Pid(id), true, start)?)
            }
            _ => {
                return Err(Stop::Unsupported(format!(
                    "calls `clone` with the flags {flags:#x}, which is not simulated"
                )));
            }
        };
        self.latest_id = id;
        // Linux ignores wrong addresses here, too.
        if flags & CLONE_PARENT_SETTID != 0 {
            _ = call.memory.write(parent_tid, &id);
        }
        if flags & CLONE_CHILD_SETTID != 0 {
            _ = tracee.memory().write(child_tid, &id);
        }
        let creator = self.thread(call.thread);
        self.add_thread(Tid(id), process, tracee, creator.mask, creator.name);
        if flags & CLONE_CHILD_CLEARTID != 0 {
            self.thread_mut(Tid(id)).end_futex = child_tid;
        }
        if flags & CLONE_VFORK != 0 {
            self.thread_mut(call.thread).vfork_child = Some(process);
            return self.wait_after_vfork(call, process);
        }
        Ok(as_result(id))
    }

    fn start_thread(&mut self, call: &Call, start: Start) -> Outcome<Tracee> {
        let creator = self.threads.get_mut(&call.thread).expect("the thread exists");
        let process = self.processes.get_mut(&call.process).expect("the process exists");
        Ok(process.real_mut().add_thread(&mut creator.tracee, start)?)
    }

    fn fork(&mut self, call: &Call, id: Pid, shares_memory: bool, start: Start) -> Outcome<Tracee> {
        let count: usize =
            self.processes.values().map(|process| 1 + process.child_news.len()).sum();
        if count >= MAX_PROCESSES {
            return Err(Stop::Unsupported(format!(
                "starts more than {MAX_PROCESSES} processes, the limit of a node"
            )));
        }
        let (real, tracee) =
            TracedProcess::fork(&mut self.thread_mut(call.thread).tracee, shares_memory, start)?;
        let descriptors = self.inherit_descriptors(call.process);
        let parent = self.process(call.process);
        let child = Process {
            parent: call.process,
            job: parent.job,
            descriptors,
            files: parent.files.clone(),
            credentials: parent.credentials.clone(),
            program: parent.program.clone(),
            arguments: parent.arguments.clone(),
            environment: parent.environment.clone(),
            nice: parent.nice,
            stops: if shares_memory {
                Rc::clone(&parent.stops)
            } else {
                Rc::new((*parent.stops).clone())
            },
            creator: Some(call.thread),
            real: Some(real),
            memory_owner: if shares_memory { parent.memory_owner } else { id },
            group: parent.group,
            session: parent.session,
            limits: parent.limits.clone(),
            actions: parent.actions.clone(),
            ..Process::first(id, self.uptime())
        };
        self.processes.insert(id, child);
        Ok(tracee)
    }

    fn wait_after_vfork(&mut self, call: &Call, child: Pid) -> Outcome {
        if self.processes.get(&child).is_some_and(|process| process.memory_owner != child) {
            return Err(Stop::Wait(vec![Channel::Children(call.process)], OnSignal::Continues));
        }
        self.thread_mut(call.thread).vfork_child = None;
        Ok(as_result(child.0))
    }
}

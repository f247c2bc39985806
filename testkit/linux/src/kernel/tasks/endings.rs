//! The ends of threads and processes, and the calls that wait for children.

use super::timers::Timers;
use super::{INIT, Pid, Process, SignalInfo, Tid, as_result};
use crate::kernel::call::{Call, Channel, OnSignal, Outcome, Stop};
use crate::kernel::{Ending, Kernel, Output};
use crate::tracer::Tracee;
use libc::*;
use litemap::LiteMap;
use nix::errno::Errno;

/// A change of a child.
#[derive(Clone, Copy)]
pub(super) struct ChildNews {
    group: Pid,
    /// For example `CLD_EXITED`.
    code: c_int,
    /// The exit status, or a signal.
    status: c_int,
}

impl ChildNews {
    fn info(self, child: Pid) -> SignalInfo {
        SignalInfo {
            signal: SIGCHLD,
            code: self.code,
            sender: child,
            value: self.status.unsigned_abs().into(),
        }
    }

    /// Returns the option of `waitid` that asks for it.
    const fn option(self) -> c_int {
        match self.code {
            CLD_STOPPED => WSTOPPED,
            CLD_CONTINUED => WCONTINUED,
            _ => WEXITED,
        }
    }

    const fn wait_status(self) -> c_int {
        match self.code {
            CLD_EXITED => W_EXITCODE(self.status, 0),
            CLD_STOPPED => W_STOPCODE(self.status),
            CLD_CONTINUED => 0xffff,
            _ => self.status,
        }
    }
}

#[derive(Clone, Copy)]
enum Wanted {
    Any,
    Child(Pid),
    Group(Pid),
}

impl Wanted {
    fn includes(self, child: Pid, group: Pid) -> bool {
        match self {
            Self::Any => true,
            Self::Child(wanted) => child == wanted,
            Self::Group(wanted) => group == wanted,
        }
    }
}

pub(in crate::kernel) fn exit(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    if kernel.process(call.process).threads.len() == 1 {
        return exit_group(kernel, call);
    }
    let end_futex = kernel.thread(call.thread).end_futex;
    if end_futex != 0 && call.memory.write(end_futex, &0_u32).is_ok() {
        kernel.wake_one_at(call.process, end_futex);
    }
    let tracee = kernel.remove_thread(call.thread);
    kernel.process_mut(call.process).real_mut().end_thread(tracee)?;
    kernel.wake_receivers(call.process);
    // As prctl(2) warns, the signal comes at the end of the thread that has started a child.
    let children = kernel.processes.iter().filter(|(_, child)| child.creator == Some(call.thread));
    for (child, signal) in Vec::from_iter(children.map(|(id, child)| (*id, child.orphan_signal))) {
        if signal != 0 {
            kernel.send_to_process(child, SignalInfo::from_process(signal, call.process));
        }
    }
    Err(Stop::Gone)
}

pub(in crate::kernel) fn exit_group(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let status = call.int(0);
    kernel.end_process(call.process, Ending::Exited(status.to_le_bytes()[0]));
    Err(Stop::Gone)
}

pub(in crate::kernel) fn wait4(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let pid = call.int(0);
    let wstatus = call.word(1);
    let options = call.int(2);
    let rusage = call.word(3);
    if options & !(WNOHANG | WUNTRACED | WCONTINUED | __WNOTHREAD | __WCLONE | __WALL) != 0 {
        return Err(Errno::EINVAL.into());
    }
    let wanted = match pid {
        -1 => Wanted::Any,
        0 => Wanted::Group(kernel.process(call.process).group),
        child @ 1.. => Wanted::Child(Pid(child)),
        group => Wanted::Group(Pid(group.wrapping_neg())),
    };
    let Some((child, news)) = kernel.take_child_news(call, wanted, options | WEXITED)? else {
        return Ok(0);
    };
    call.memory.write_optional(wstatus, &news.wait_status())?;
    call.memory.write_optional(rusage, &[0_u8; size_of::<rusage>()])?;
    Ok(as_result(child.0))
}

pub(in crate::kernel) fn waitid(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let idtype = call.unsigned(0);
    let id = call.int(1);
    let infop = call.word(2);
    let options = call.int(3);
    let rusage = call.word(4);
    let wanted = match (idtype, id) {
        _ if options & (WEXITED | WSTOPPED | WCONTINUED) == 0 => return Err(Errno::EINVAL.into()),
        (P_ALL, _) => Wanted::Any,
        (P_PID, child @ 1..) => Wanted::Child(Pid(child)),
        (P_PGID, 0) => Wanted::Group(kernel.process(call.process).group),
        (P_PGID, group @ 1..) => Wanted::Group(Pid(group)),
        _ => return Err(Errno::EINVAL.into()),
    };
    let found = kernel.take_child_news(call, wanted, options)?;
    let info = found.map(|(child, news)| news.info(child).encode());
    call.memory.write_optional(infop, &info.unwrap_or_default())?;
    call.memory.write_optional(rusage, &[0_u8; size_of::<rusage>()])?;
    Ok(0)
}

impl Kernel {
    fn take_child_news(
        &mut self,
        call: &Call,
        wanted: Wanted,
        options: c_int,
    ) -> Outcome<Option<(Pid, ChildNews)>> {
        let all_news = &mut self.process_mut(call.process).child_news;
        let found = all_news.iter().find(|(child, news)| {
            wanted.includes(**child, news.group) && options & news.option() != 0
        });
        if let Some((&child, &news)) = found {
            if options & WNOWAIT == 0 {
                all_news.remove(&child);
            }
            return Ok(Some((child, news)));
        }
        let mut processes = self.processes.iter();
        if !processes.any(|(id, process)| {
            process.parent == call.process && wanted.includes(*id, process.group)
        }) {
            return Err(Errno::ECHILD.into());
        }
        if options & WNOHANG != 0 {
            return Ok(None);
        }
        Err(Stop::Wait(vec![Channel::Children(call.process)], OnSignal::MayRestart))
    }

    /// Returns each process with its group, also those that have ended but whose parents have not waited for them yet.
    pub(super) fn groups(&self) -> LiteMap<Pid, Pid> {
        let mut groups = LiteMap::new();
        for (id, process) in &self.processes {
            groups.insert(*id, process.group);
            for (child, news) in &process.child_news {
                groups.entry(*child).or_insert(news.group);
            }
        }
        groups
    }

    /// Returns the parent of a process that has ended, until that has waited for it.
    pub(in crate::kernel) fn parent_of_zombie(&self, id: Pid) -> Option<Pid> {
        let (parent, _) = self.processes.iter().find(|(_, it)| it.child_news.contains_key(&id))?;
        Some(*parent)
    }

    /// Tells the parent of a process that it has ended, stopped or continued.
    pub(super) fn tell_parent(&mut self, child: Pid, code: c_int, status: c_int) {
        let news = ChildNews { group: self.process(child).group, code, status };
        self.give_news(self.process(child).parent, child, news);
    }

    fn give_news(&mut self, id: Pid, child: Pid, news: ChildNews) {
        let Some(parent) = self.processes.get_mut(&id) else { return };
        let action = parent.actions.of(SIGCHLD);
        let has_ended = news.option() == WEXITED;
        if has_ended && (action.handler == SIG_IGN || action.has(SA_NOCLDWAIT)) {
            parent.child_news.remove(&child);
        } else {
            parent.child_news.insert(child, news);
        }
        if has_ended || !action.has(SA_NOCLDSTOP) {
            self.send_to_process(id, news.info(child));
        }
        self.wake(Channel::Children(id));
    }

    fn remove_thread(&mut self, id: Tid) -> Tracee {
        self.leave_futex(id);
        self.release_object_of(id);
        self.release_robust_mutexes(id);
        self.unschedule(id);
        let thread = self.threads.remove(&id).expect("the thread exists");
        self.process_mut(thread.process).threads.remove(&id);
        thread.tracee
    }

    /// The real threads stay stopped until their process is dropped.
    pub(super) fn remove_all_threads(&mut self, process: Pid) {
        while let Some(&thread) = self.process(process).threads.last() {
            self.remove_thread(thread);
        }
    }

    pub(super) fn end_process(&mut self, id: Pid, ending: Ending) {
        if let Some(signal) = ending.crash_signal() {
            self.crash_count += 1;
            self.write_core_of_crash(id, signal);
        }
        self.remove_all_threads(id);
        self.remove_timers(id, Timers::All);
        self.forget_async_io(id);
        self.undo_semaphores(id);
        self.close_all_descriptors(id);
        match ending {
            Ending::Exited(status) => self.tell_parent(id, CLD_EXITED, status.into()),
            Ending::Killed(signal) => self.tell_parent(id, CLD_KILLED, signal),
        }
        let adopter = self.adopter_of_orphans(id);
        let Process { program, child_news, job, .. } =
            self.processes.remove(&id).expect("the process exists");
        let mut orphans = Vec::new();
        for (child, process) in &mut self.processes {
            if process.parent == id {
                process.parent = adopter;
                orphans.push((*child, process.orphan_signal));
            }
        }
        // A script or a daemon may leave the work to its children.
        let has_failed = id == self.first_process && ending != Ending::Exited(0);
        if let Some(job) = job {
            if job.0 == id {
                self.outputs.push(Output::JobEnded(job, ending));
            }
        } else if (has_failed || self.processes_of(None).is_empty())
            && !self.is_over
            && !self.has_dropped_program
        {
            self.outputs.push(Output::Ended(ending));
            self.is_over = has_failed || self.processes.is_empty();
        } else if let Some(signal) = ending.crash_signal() {
            self.outputs.push(Output::ChildCrashed { program, signal });
        }
        for (orphan, signal) in orphans {
            if signal != 0 {
                self.send_to_process(orphan, SignalInfo::from_process(signal, id));
            }
        }
        for (child, news) in child_news {
            if news.option() == WEXITED {
                self.give_news(adopter, child, news);
            }
        }
    }

    /// Returns the nearest ancestor of a process that adopts orphans.
    fn adopter_of_orphans(&self, id: Pid) -> Pid {
        let mut ancestor = self.process(id).parent;
        while let Some(process) = self.processes.get(&ancestor) {
            if process.adopts_orphans {
                return ancestor;
            }
            ancestor = process.parent;
        }
        INIT
    }
}

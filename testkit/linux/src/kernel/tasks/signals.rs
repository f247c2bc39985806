//! Sends and delivers signals. A thread gets one when it returns from a call, waits, or spins.

use super::{INIT, Pid, Tid};
use crate::kernel::call::{Call, Channel};
use crate::kernel::{Ending, Kernel, USER};
use crate::tracer::{self, Action, Lost};
use libc::*;
use std::collections::VecDeque;

pub(super) const MAX_SIGNAL: c_int = 64;
/// Each lower signal is pending at most once.
const FIRST_REAL_TIME_SIGNAL: c_int = 32;
/// Further real-time signals are pending at most once, too.
const MAX_QUEUED: usize = 4096;

/// Signal 1 is the lowest bit.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(in crate::kernel) struct SignalSet(pub(in crate::kernel) u64);

impl SignalSet {
    pub(super) const fn of(signal: c_int) -> Self {
        Self(1 << (signal - 1))
    }

    pub(super) const fn contains(self, signal: c_int) -> bool {
        self.0 & Self::of(signal).0 != 0
    }

    /// Returns the set without the two signals that nothing can block.
    pub(in crate::kernel) const fn blockable(bits: u64) -> Self {
        Self(bits & !(Self::of(SIGKILL).0 | Self::of(SIGSTOP).0))
    }
}

/// A signal, and its sender.
#[derive(Clone, Copy)]
pub(in crate::kernel) struct SignalInfo {
    pub(in crate::kernel) signal: c_int,
    pub(in crate::kernel) code: c_int,
    pub(in crate::kernel) sender: Pid,
    /// The status of a child, or the value that the sender has chosen.
    pub(in crate::kernel) value: u64,
}

impl SignalInfo {
    pub(super) const fn from_process(signal: c_int, sender: Pid) -> Self {
        Self { signal, code: SI_USER, sender, value: 0 }
    }

    pub(super) fn encode(self) -> tracer::SignalInfo {
        let mut info = tracer::SignalInfo::default();
        info.signal = self.signal;
        info.code = self.code;
        info.sender = self.sender.0;
        // A timer has the count of its missed signals in this place.
        info.user = if self.code == SI_TIMER { 0 } else { USER };
        info.value = self.value;
        info
    }
}

#[derive(Default)]
pub(super) struct Pending {
    set: SignalSet,
    queue: VecDeque<SignalInfo>,
}

impl Pending {
    fn add(&mut self, info: SignalInfo) {
        let is_queued = info.signal >= FIRST_REAL_TIME_SIGNAL
            && info.code != SI_TIMER
            && self.queue.len() < MAX_QUEUED;
        if is_queued || !self.set.contains(info.signal) {
            self.queue.push_back(info);
            self.set.0 |= SignalSet::of(info.signal).0;
        }
    }

    fn take(&mut self, signal: c_int) -> Option<SignalInfo> {
        let index = self.queue.iter().position(|info| info.signal == signal)?;
        let info = self.queue.remove(index);
        if self.queue.iter().all(|info| info.signal != signal) {
            self.set.0 &= !SignalSet::of(signal).0;
        }
        info
    }

    fn discard(&mut self, signal: c_int) {
        self.queue.retain(|info| info.signal != signal);
        self.set.0 &= !SignalSet::of(signal).0;
    }
}

#[derive(Clone)]
pub(super) struct Actions(Vec<Action>);

impl Default for Actions {
    fn default() -> Self {
        Self(vec![Action::default(); MAX_SIGNAL as usize + 1])
    }
}

pub(super) enum Effect {
    Nothing,
    Stop,
    End,
    Handler(Action),
}

impl Actions {
    pub(super) fn of(&self, signal: c_int) -> Action {
        self.0[signal.unsigned_abs() as usize]
    }

    pub(super) fn set(&mut self, signal: c_int, action: Action) {
        self.0[signal.unsigned_abs() as usize] = action;
    }

    /// Does what `execve` does: ignored signals stay ignored.
    pub(super) fn forget_handlers(&mut self) {
        for action in &mut self.0 {
            let is_ignored = action.handler == SIG_IGN;
            *action = Action::default();
            if is_ignored {
                action.handler = SIG_IGN;
            }
        }
    }

    pub(super) fn effect(&self, signal: c_int) -> Effect {
        let action = self.of(signal);
        match (action.handler, signal) {
            (SIG_IGN, _) | (SIG_DFL, SIGCHLD | SIGCONT | SIGURG | SIGWINCH) => Effect::Nothing,
            (SIG_DFL, SIGSTOP | SIGTSTP | SIGTTIN | SIGTTOU) => Effect::Stop,
            (SIG_DFL, _) => Effect::End,
            _ => Effect::Handler(action),
        }
    }
}

impl Kernel {
    /// Sends a signal to the first process, or to all processes if that one has ended.
    pub(crate) fn signal_from_outside(&mut self, signal: c_int) {
        let mut receivers = vec![self.first_process];
        if !self.processes.contains_key(&self.first_process) {
            receivers = self.processes_of(None);
        }
        for process in receivers {
            self.send_to_process(process, SignalInfo::from_process(signal, INIT));
        }
    }

    /// Sends a signal such as `SIGPIPE` to the thread of a call.
    pub(in crate::kernel) fn raise(&mut self, call: &Call, signal: c_int) {
        self.send_to_thread(call.thread, SignalInfo::from_process(signal, call.process));
    }

    /// Does nothing if the process has ended.
    pub(in crate::kernel) fn send_to_process(&mut self, id: Pid, info: SignalInfo) {
        let Some(&first) = self.processes.get(&id).and_then(|process| process.threads.first())
        else {
            return;
        };
        if !self.prepare_signal(first, info.signal) {
            return;
        }
        let process = self.process(id);
        let is_fatal = matches!(process.actions.effect(info.signal), Effect::End);
        // As on Linux, no other thread gets the time to end the process in another way.
        if is_fatal && !process.is_stopped && self.receiver(id, info.signal).is_some() {
            return self.end_process(id, Ending::Killed(info.signal));
        }
        self.process_mut(id).pending.add(info);
        self.announce_signal(id);
        self.wake_receivers(id);
    }

    pub(super) fn send_to_thread(&mut self, id: Tid, info: SignalInfo) {
        if self.prepare_signal(id, info.signal) {
            self.thread_mut(id).pending.add(info);
            self.announce_signal(self.thread(id).process);
            if !self.blocked(id).contains(info.signal) {
                self.wake_thread(id);
            }
        }
    }

    /// Has the effects that need no delivery. Returns false if the signal need not become pending.
    fn prepare_signal(&mut self, thread: Tid, signal: c_int) -> bool {
        let id = self.thread(thread).process;
        match signal {
            SIGKILL => {
                self.end_process(id, Ending::Killed(SIGKILL));
                return false;
            }
            SIGSTOP => {
                self.stop(id, SIGSTOP);
                return false;
            }
            SIGCONT => self.continue_process(id),
            _ => {}
        }
        // The action may change before a blocked signal is delivered.
        let is_ignored = matches!(self.process(id).actions.effect(signal), Effect::Nothing);
        !is_ignored || self.thread(thread).mask.contains(signal)
    }

    fn stop(&mut self, id: Pid, signal: c_int) {
        if !std::mem::replace(&mut self.process_mut(id).is_stopped, true) {
            self.tell_parent(id, CLD_STOPPED, signal);
        }
    }

    fn continue_process(&mut self, id: Pid) {
        for signal in [SIGTSTP, SIGTTIN, SIGTTOU] {
            self.discard_signal(id, signal);
        }
        if std::mem::take(&mut self.process_mut(id).is_stopped) {
            for thread in self.process(id).threads.clone() {
                self.end_call_after_stop(thread);
                self.wake_thread(thread);
            }
            self.tell_parent(id, CLD_CONTINUED, SIGCONT);
        }
    }

    fn announce_signal(&mut self, process: Pid) {
        self.wake(Channel::Signals(process));
        self.notify_signal_descriptors();
    }

    fn blocked(&self, id: Tid) -> SignalSet {
        let thread = self.thread(id);
        thread.temporary_mask.unwrap_or(thread.mask)
    }

    /// Returns the thread that gets a signal for its process. Programs rely on it that Linux prefers the first thread.
    fn receiver(&self, process: Pid, signal: c_int) -> Option<Tid> {
        self.process(process)
            .threads
            .iter()
            .copied()
            .find(|thread| !self.blocked(*thread).contains(signal))
    }

    /// Wakes the threads that can take the pending signals of their process.
    pub(super) fn wake_receivers(&mut self, process: Pid) {
        let signals =
            Vec::from_iter(self.process(process).pending.queue.iter().map(|info| info.signal));
        for signal in signals {
            if let Some(thread) = self.receiver(process, signal) {
                self.wake_thread(thread);
            }
        }
    }

    /// Returns the signals that are pending for a thread or for its process.
    pub(in crate::kernel) fn pending_signals(&self, id: Tid) -> SignalSet {
        let thread = self.thread(id);
        SignalSet(thread.pending.set.0 | self.process(thread.process).pending.set.0)
    }

    /// Takes the first of these signals that is pending for the thread or for its process.
    pub(in crate::kernel) fn take_signal(
        &mut self,
        id: Tid,
        among: SignalSet,
    ) -> Option<SignalInfo> {
        let found = SignalSet(self.pending_signals(id).0 & among.0);
        let signal = (1..=MAX_SIGNAL).find(|signal| found.contains(*signal))?;
        let thread = self.thread_mut(id);
        let process = thread.process;
        thread.pending.take(signal).or_else(|| self.process_mut(process).pending.take(signal))
    }

    pub(super) fn discard_signal(&mut self, process: Pid, signal: c_int) {
        self.process_mut(process).pending.discard(signal);
        for thread in self.process(process).threads.clone() {
            self.thread_mut(thread).pending.discard(signal);
        }
    }

    /// Returns the signal that a thread would get now.
    fn next_signal(&self, id: Tid) -> Option<c_int> {
        let unblocked = SignalSet(self.pending_signals(id).0 & !self.blocked(id).0);
        if unblocked.0 == 0 {
            return None;
        }
        let thread = self.thread(id);
        let is_own = |signal| {
            thread.pending.set.contains(signal) || self.receiver(thread.process, signal) == Some(id)
        };
        (1..=MAX_SIGNAL).find(|signal| unblocked.contains(*signal) && is_own(*signal))
    }

    pub(in crate::kernel) fn would_run_handler(&self, id: Tid) -> bool {
        let actions = &self.process(self.thread(id).process).actions;
        self.next_signal(id)
            .is_some_and(|signal| matches!(actions.effect(signal), Effect::Handler(_)))
    }

    /// Delivers signals until one has a handler, and returns whether that has `SA_RESTART`. The process may end meanwhile.
    pub(in crate::kernel) fn act_on_signals_without_handlers(&mut self, id: Tid) -> Option<bool> {
        let process = self.thread(id).process;
        loop {
            let signal = self.next_signal(id)?;
            match self.process(process).actions.effect(signal) {
                Effect::Handler(action) => return Some(action.has(SA_RESTART)),
                Effect::End => {
                    self.end_process(process, Ending::Killed(signal));
                    return None;
                }
                Effect::Stop => self.stop(process, signal),
                Effect::Nothing => {}
            }
            self.take_signal(id, SignalSet::of(signal));
        }
    }

    /// Delivers all signals to a thread that is in no call. Returns false if the thread has ended or stopped.
    pub(in crate::kernel) fn deliver_signals(&mut self, id: Tid) -> Result<bool, Lost> {
        while self.threads.contains_key(&id) && self.act_on_signals_without_handlers(id).is_some() {
            let signal = self.next_signal(id).expect("a signal with a handler is pending");
            let info = self.take_signal(id, SignalSet::of(signal)).expect("the signal is pending");
            self.enter_handler(id, &info.encode())?;
        }
        Ok(self.threads.get(&id).is_some_and(|thread| !self.process(thread.process).is_stopped))
    }

    /// Delivers the signal of a failed instruction. It can be neither blocked nor ignored.
    pub(in crate::kernel) fn deliver_fault(
        &mut self,
        id: Tid,
        info: &tracer::SignalInfo,
    ) -> Result<(), Lost> {
        let process = self.thread(id).process;
        let has_handler =
            matches!(self.process(process).actions.effect(info.signal), Effect::Handler(_));
        if has_handler && !self.blocked(id).contains(info.signal) {
            return self.enter_handler(id, info);
        }
        self.end_process(process, Ending::Killed(info.signal));
        Ok(())
    }

    fn enter_handler(&mut self, id: Tid, info: &tracer::SignalInfo) -> Result<(), Lost> {
        let process = self.thread(id).process;
        let mut action = self.process(process).actions.of(info.signal);
        let mut blocked = self.blocked(id).0 | action.mask;
        if !action.has(SA_NODEFER) {
            blocked |= SignalSet::of(info.signal).0;
        }
        if action.has(SA_RESETHAND) {
            action.handler = SIG_DFL;
            self.process_mut(process).actions.set(info.signal, action);
        }
        let thread = self.thread_mut(id);
        let restored = std::mem::replace(&mut thread.mask, SignalSet::blockable(blocked));
        thread.temporary_mask = None;
        if thread.tracee.enter_handler(info, restored.0)? {
            self.wake_receivers(process);
        } else {
            self.end_process(process, Ending::Killed(SIGSEGV));
        }
        Ok(())
    }
}

//! The readiness of objects, and the waiting for it.

use super::{Object, ObjectId};
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Channel, OnSignal, Outcome, Stop};
use crate::kernel::tasks::{Pid, SignalInfo, Tid};
use libc::*;
use nix::errno::Errno;
use std::collections::BTreeSet;

/// The events that are reported even if a program has not asked for them.
pub(super) const FAILURES: c_int = EPOLLERR | EPOLLHUP;
pub(super) const ALL_EVENTS: c_int = EPOLLIN | EPOLLOUT | EPOLLRDHUP | FAILURES;

/// Adds the second names that `EPOLLIN` and `EPOLLOUT` have.
const fn with_synonyms(mut events: c_int) -> c_int {
    if events & EPOLLIN != 0 {
        events |= EPOLLRDNORM;
    }
    if events & EPOLLOUT != 0 {
        events |= EPOLLWRNORM;
    }
    events
}

impl Kernel {
    /// Returns the events that `poll` and `epoll` report to this thread. Both use the same bits.
    pub(super) fn readiness(&mut self, thread: Tid, id: ObjectId) -> c_int {
        let events = match self.object(id) {
            Object::File(_) => EPOLLIN | EPOLLOUT,
            Object::Console(_) => EPOLLOUT,
            Object::Pipe(pipe) => self.objects.pipes[pipe].readiness(id),
            Object::Internet(socket) => self.net.readiness(*socket).unwrap_or(FAILURES),
            Object::Unix(_) => self.readiness_of_unix_socket(id),
            Object::Netlink(socket) => socket.readiness(),
            Object::Epoll(_) => self.readiness_of_epoll(thread, id),
            Object::Counter(counter) => counter.readiness(),
            Object::Timer(timer) => timer.readiness(),
            Object::Inotify(inotify) => inotify.readiness(),
            Object::Signals(wanted) if self.pending_signals(thread).0 & wanted.0 != 0 => EPOLLIN,
            Object::Signals(_) => 0,
        };
        with_synonyms(events)
    }

    /// Wakes the threads that wait for an object, and gives an edge to each watch for one of these events.
    pub(in crate::kernel) fn notify(&mut self, id: ObjectId, events: c_int) {
        if let Object::Unix(socket) = self.object(id)
            && let Some(receiver) = socket.signal_receiver
            && self.description(id).flags & O_ASYNC != 0
        {
            self.objects.due_signals.insert(receiver);
        }
        let mut news = vec![(id, events)];
        let mut reached_epolls = BTreeSet::new();
        while let Some((id, events)) = news.pop() {
            self.wake(Channel::Object(id));
            for (epoll, key) in self.description(id).watchers.clone() {
                if self.give_edge(epoll, key, with_synonyms(events)) && reached_epolls.insert(epoll)
                {
                    news.push((epoll, EPOLLIN));
                }
            }
        }
    }

    /// Tells processes about sockets with news. This runs at the start of each step and after each call.
    pub(in crate::kernel) fn take_network_events(&mut self) {
        while let Some(process) = self.objects.due_signals.pop_first() {
            let info = SignalInfo { signal: SIGIO, code: SI_KERNEL, sender: Pid(0), value: 0 };
            self.send_to_process(process, info);
        }
        while let Some((events, token)) = self.net.next_event() {
            self.notify(ObjectId(token), events);
        }
    }

    /// Returns true if a call with these flags of `send` or `recv` waits instead of failing with `EAGAIN`.
    pub(super) fn may_wait(&self, id: ObjectId, flags: c_int) -> bool {
        self.description(id).flags & O_NONBLOCK == 0 && flags & MSG_DONTWAIT == 0
    }

    /// Ends an attempt that cannot go on yet. `timeout_name` is `SO_RCVTIMEO` or `SO_SNDTIMEO`. If the call must not wait, or no
    /// longer, it returns its `moved_bytes`, or else fails with `EAGAIN`.
    pub(super) fn wait_for_object(
        &mut self,
        call: &mut Call,
        id: ObjectId,
        flags: c_int,
        timeout_name: c_int,
    ) -> Outcome {
        let timeout = self.options_of(id).and_then(|options| options.timeout(timeout_name));
        if !self.may_wait(id, flags) || self.has_timed_out(call, timeout) {
            return partial_result(call, Errno::EAGAIN.into());
        }
        self.hold_object(call, id);
        let on_signal =
            if timeout.is_some() { OnSignal::FailsAlsoAfterStop } else { OnSignal::MayRestart };
        Err(Stop::Wait(vec![Channel::Object(id)], on_signal))
    }
}

/// Returns the `moved_bytes` of a call that has met an error, or that error if there are none.
pub(super) fn partial_result(call: &Call, error: Stop) -> Outcome {
    match error {
        Stop::Code(_) if call.moved_bytes > 0 => Ok(call.moved_bytes),
        _ => Err(error),
    }
}

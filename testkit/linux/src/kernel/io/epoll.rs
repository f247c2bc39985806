//! `epoll`. An edge puts a watch on a list of candidates, and a wait looks only at those.

use super::poll::milliseconds;
use super::readiness::FAILURES;
use super::{Object, ObjectId};
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Channel, OnSignal, Outcome, Stop};
use crate::kernel::tasks::Tid;
use crate::kernel::time::read_timespec;
use bytemuck::{Pod, Zeroable};
use libc::*;
use nix::errno::Errno;
use std::collections::{BTreeMap, BTreeSet};
use syscalls::Sysno;

/// The most instances in a chain in which each watches the next.
const MAX_CHAIN_LENGTH: usize = 5;
const MAX_EVENTS: usize = c_int::MAX as usize / size_of::<Event>();
/// The flags that may stand beside `EPOLLEXCLUSIVE`. That flag allows fewer wake-ups, but does not promise them.
const EXCLUSIVE_FLAGS: c_int =
    EPOLLEXCLUSIVE | EPOLLIN | EPOLLOUT | FAILURES | EPOLLWAKEUP | EPOLLET;

/// A watch belongs to an object and to the descriptor by which it was added, even after that descriptor is closed.
pub(super) type WatchKey = (ObjectId, c_int);

/// An `epoll_event`.
#[derive(Clone, Copy, Pod, Zeroable)]
#[repr(C, packed)]
struct Event {
    events: c_int,
    data: u64,
}

#[derive(Default)]
pub(in crate::kernel) struct Epoll {
    watches: BTreeMap<WatchKey, Watch>,
    /// The watches that may be ready, in the order of their turns.
    candidates: BTreeMap<u64, WatchKey>,
    latest_turn: u64,
    /// The watches for other instances.
    nested: BTreeSet<WatchKey>,
}

#[derive(Clone, Copy)]
struct Watch {
    /// The events and flags. They are 0 after the report of a watch with `EPOLLONESHOT`.
    wanted: c_int,
    data: u64,
    /// Its key in `candidates`.
    turn: Option<u64>,
}

impl Epoll {
    fn add_candidate(&mut self, key: WatchKey) {
        if let Some(watch) = self.watches.get_mut(&key)
            && watch.turn.is_none()
        {
            self.latest_turn += 1;
            watch.turn = Some(self.latest_turn);
            self.candidates.insert(self.latest_turn, key);
        }
    }

    fn remove_candidate(&mut self, key: WatchKey) {
        if let Some(watch) = self.watches.get_mut(&key)
            && let Some(turn) = watch.turn.take()
        {
            self.candidates.remove(&turn);
        }
    }
}

pub(in crate::kernel) fn epoll_create(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let size = call.int(0);
    if size <= 0 {
        return Err(Errno::EINVAL.into());
    }
    open_epoll(kernel, call, 0)
}

pub(in crate::kernel) fn epoll_create1(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let flags = call.int(0);
    open_epoll(kernel, call, flags)
}

fn open_epoll(kernel: &mut Kernel, call: &Call, flags: c_int) -> Outcome {
    if flags & !EPOLL_CLOEXEC != 0 {
        return Err(Errno::EINVAL.into());
    }
    kernel.install(call.process, Object::Epoll(Epoll::default()), O_RDWR | flags)
}

pub(in crate::kernel) fn epoll_ctl(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let epfd = call.int(0);
    let op = call.int(1);
    let fd = call.int(2);
    let event = call.word(3);
    let event: Event =
        if op == EPOLL_CTL_DEL { Event::zeroed() } else { call.memory.read(event)? };
    let id = kernel.object_id(call.process, epfd)?;
    let target = kernel.object_id(call.process, fd)?;
    if let Object::File(_) = kernel.object(target) {
        return Err(Errno::EPERM.into());
    }
    if id == target || !kernel.is_epoll(id) {
        return Err(Errno::EINVAL.into());
    }
    let may_be_exclusive =
        op == EPOLL_CTL_ADD && !kernel.is_epoll(target) && event.events & !EXCLUSIVE_FLAGS == 0;
    if event.events & EPOLLEXCLUSIVE != 0 && !may_be_exclusive {
        return Err(Errno::EINVAL.into());
    }
    let key = (target, fd);
    let old = kernel.epoll_mut(id).watches.get(&key).copied();
    let turn = match (op, old) {
        (EPOLL_CTL_ADD, Some(_)) => return Err(Errno::EEXIST.into()),
        (EPOLL_CTL_MOD | EPOLL_CTL_DEL, None) => return Err(Errno::ENOENT.into()),
        (EPOLL_CTL_ADD, None) => {
            kernel.link_watch(id, key)?;
            None
        }
        (EPOLL_CTL_MOD, Some(old)) if old.wanted & EPOLLEXCLUSIVE == 0 => old.turn,
        (EPOLL_CTL_DEL, Some(_)) => {
            kernel.remove_watch(id, key);
            return Ok(0);
        }
        _ => return Err(Errno::EINVAL.into()),
    };
    let watch = Watch { wanted: event.events | FAILURES, data: event.data, turn };
    kernel.epoll_mut(id).watches.insert(key, watch);
    if kernel.readiness(call.thread, target) & watch.wanted != 0 {
        kernel.epoll_mut(id).add_candidate(key);
        kernel.notify(id, EPOLLIN);
    }
    Ok(0)
}

/// Also answers `epoll_wait`, which has no mask of signals, and `epoll_pwait2`, whose timeout is a `timespec`.
pub(in crate::kernel) fn epoll_pwait(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let epfd = call.int(0);
    let events = call.word(1);
    let maxevents = call.int(2);
    let timeout = match call.number {
        Sysno::epoll_pwait2 => read_timespec(call.memory, call.word(3))?,
        _ => milliseconds(call.int(3)),
    };
    let sigmask = if call.number == Sysno::epoll_wait { 0 } else { call.word(4) };
    let sigsetsize = call.word(5);
    kernel.use_mask(call, sigmask, sigsetsize)?;
    let id = kernel.object_of_call(call, epfd)?;
    let room = usize::try_from(maxevents).unwrap_or(0);
    if !(1..=MAX_EVENTS).contains(&room) || !kernel.is_epoll(id) {
        return Err(Errno::EINVAL.into());
    }
    let ready = kernel.ready_watches(call.thread, id, room);
    if ready.is_empty() && !kernel.has_timed_out(call, timeout) {
        kernel.hold_object(call, id);
        return Err(Stop::Wait(vec![Channel::Object(id)], OnSignal::FailsAlsoAfterStop));
    }
    let reports: Vec<Event> = ready.iter().map(|(_, event)| *event).collect();
    call.memory.write_bytes(events, bytemuck::cast_slice(&reports))?;
    let epoll = kernel.epoll_mut(id);
    for (key, _) in ready {
        epoll.remove_candidate(key);
        let Some(watch) = epoll.watches.get_mut(&key) else { continue };
        if watch.wanted & EPOLLONESHOT != 0 {
            watch.wanted = 0;
        } else if watch.wanted & EPOLLET == 0 {
            // It waits behind the others, so that a small array starves none of them.
            epoll.add_candidate(key);
        }
    }
    Ok(reports.len())
}

impl Kernel {
    fn is_epoll(&self, id: ObjectId) -> bool {
        matches!(self.object(id), Object::Epoll(_))
    }

    fn epoll_mut(&mut self, id: ObjectId) -> &mut Epoll {
        match self.object_mut(id) {
            Object::Epoll(epoll) => epoll,
            _ => unreachable!("the caller has checked the kind of the object"),
        }
    }

    /// Returns the first `room` candidates that are ready. Those that it finds not ready are candidates no longer.
    fn ready_watches(&mut self, thread: Tid, id: ObjectId, room: usize) -> Vec<(WatchKey, Event)> {
        let mut ready = Vec::new();
        let mut next_turn = 0;
        while ready.len() < room
            && let Some((&turn, &key)) = self.epoll_mut(id).candidates.range(next_turn..).next()
        {
            next_turn = turn + 1;
            let watch = self.epoll_mut(id).watches[&key];
            let events = self.readiness(thread, key.0) & watch.wanted;
            if events == 0 {
                self.epoll_mut(id).remove_candidate(key);
            } else {
                ready.push((key, Event { events, data: watch.data }));
            }
        }
        ready
    }

    pub(super) fn readiness_of_epoll(&mut self, thread: Tid, id: ObjectId) -> c_int {
        if self.ready_watches(thread, id, 1).is_empty() { 0 } else { EPOLLIN }
    }

    /// Makes a watch a candidate, and returns true, if it wants one of these events.
    pub(super) fn give_edge(&mut self, id: ObjectId, key: WatchKey, events: c_int) -> bool {
        let epoll = self.epoll_mut(id);
        let is_wanted = epoll.watches[&key].wanted & events != 0;
        if is_wanted {
            epoll.add_candidate(key);
        }
        is_wanted
    }

    /// Lets an object know of a new watch, unless instances would then watch each other in a circle or in too long a chain.
    fn link_watch(&mut self, id: ObjectId, key: WatchKey) -> Outcome<()> {
        let (target, _) = key;
        if self.is_epoll(target) {
            let above = self.levels_from(id, |kernel, id| {
                kernel.description(id).watchers.iter().map(|(watcher, _)| *watcher).collect()
            });
            let below = self.levels_from(target, |kernel, id| match kernel.object(id) {
                Object::Epoll(epoll) => epoll.nested.iter().map(|(inner, _)| *inner).collect(),
                _ => Vec::new(),
            });
            let is_circle = below.iter().any(|level| level.contains(&id));
            if is_circle || above.len() + below.len() > MAX_CHAIN_LENGTH {
                return Err(Errno::ELOOP.into());
            }
            self.epoll_mut(id).nested.insert(key);
        }
        self.description_mut(target).watchers.insert((id, key));
        Ok(())
    }

    /// Returns the instances that are 0, 1, 2 and more steps away from `first`.
    fn levels_from(
        &self,
        first: ObjectId,
        step: fn(&Self, ObjectId) -> Vec<ObjectId>,
    ) -> Vec<BTreeSet<ObjectId>> {
        let mut levels = Vec::new();
        let mut level = BTreeSet::from([first]);
        while !level.is_empty() {
            let next = level.iter().flat_map(|id| step(self, *id)).collect();
            levels.push(level);
            level = next;
        }
        levels
    }

    pub(super) fn remove_watch(&mut self, id: ObjectId, key: WatchKey) {
        let epoll = self.epoll_mut(id);
        epoll.remove_candidate(key);
        epoll.watches.remove(&key);
        epoll.nested.remove(&key);
        self.description_mut(key.0).watchers.remove(&(id, key));
    }

    pub(super) fn close_epoll(&mut self, id: ObjectId, epoll: &Epoll) {
        for key in epoll.watches.keys() {
            self.description_mut(key.0).watchers.remove(&(id, *key));
        }
    }
}

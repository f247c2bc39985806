//! The semaphores of System V. A crash removes them, as the restart of a container does.

use super::call::{Call, Channel, OnSignal, Outcome, Stop};
use super::tasks::{Pid, Tid};
use super::time::read_timespec;
use super::{Kernel, USER};
use bytemuck::{Pod, Zeroable};
use interregnum_core::WallTime;
use libc::*;
use nix::errno::Errno;
use std::collections::BTreeMap;
use std::mem::offset_of;
use syscalls::Sysno;

/// These limits are the defaults of Linux.
const MAX_SETS: usize = 32_000;
const MAX_SEMAPHORES: usize = 32_000;
const MAX_OPERATIONS: usize = 500;
const MAX_VALUE: i32 = 32_767;

#[derive(Default)]
pub(super) struct Semaphores {
    sets: BTreeMap<c_int, Set>,
    latest_id: c_int,
    /// The oldest is the first. A signal or the end of a thread can leave an entry behind.
    waiters: Vec<Waiter>,
}

/// A call that waits. As on Linux, the call that changes the set carries out its operations, so it misses no value.
struct Waiter {
    thread: Tid,
    set: c_int,
    operations: Vec<Operation>,
    is_served: bool,
}

#[derive(Default)]
struct Set {
    key: c_int,
    values: Vec<i32>,
    /// The latest process that has operated on each semaphore.
    last_users: BTreeMap<usize, Pid>,
    /// The amount that the end of a process adds to a semaphore, because of `SEM_UNDO`.
    adjustments: BTreeMap<(Pid, usize), i32>,
    /// The wall time of the latest operation in seconds, or 0. Programs wait for it to know that a set is prepared.
    operated_at: i64,
}

/// A `struct sembuf`.
#[derive(Clone, Copy, Pod, Zeroable)]
#[repr(C)]
struct Operation {
    index: u16,
    change: i16,
    flags: i16,
}

impl Set {
    /// Carries out all operations, or else returns the first one that must wait.
    fn operate(
        &mut self,
        operations: &[Operation],
        process: Pid,
        now: WallTime,
    ) -> Outcome<Option<Operation>> {
        if operations.iter().any(|it| usize::from(it.index) >= self.values.len()) {
            return Err(Errno::EFBIG.into());
        }
        let mut changed = BTreeMap::new();
        for operation in operations {
            let index = usize::from(operation.index);
            let value = changed.entry(index).or_insert(self.values[index]);
            let waits_for_zero = operation.change == 0 && *value != 0;
            *value += i32::from(operation.change);
            if waits_for_zero || *value < 0 {
                return Ok(Some(*operation));
            }
            if *value > MAX_VALUE {
                return Err(Errno::ERANGE.into());
            }
        }
        for (index, value) in changed {
            self.values[index] = value;
            self.last_users.insert(index, process);
        }
        for operation in operations.iter().filter(|it| c_int::from(it.flags) & SEM_UNDO != 0) {
            let adjustment = self.adjustments.entry((process, operation.index.into())).or_default();
            *adjustment = adjustment.saturating_sub(operation.change.into());
        }
        self.operated_at = now.0 / 1_000_000_000;
        Ok(None)
    }

    fn assign(&mut self, index: usize, value: i32) -> Outcome<()> {
        if !(0..=MAX_VALUE).contains(&value) {
            return Err(Errno::ERANGE.into());
        }
        self.values[index] = value;
        self.adjustments.retain(|(_, other), _| *other != index);
        Ok(())
    }

    /// Returns a `struct semid_ds`.
    fn status(&self) -> [u8; size_of::<semid_ds>()] {
        let mut status = [0; size_of::<semid_ds>()];
        let mut put = |offset: usize, bytes: &[u8]| {
            status[offset..offset + bytes.len()].copy_from_slice(bytes)
        };
        // These are the key, the owner, the creator and the mode.
        put(0, bytemuck::bytes_of(&[self.key.cast_unsigned(), USER, USER, USER, USER, 0o600]));
        put(offset_of!(semid_ds, sem_otime), &self.operated_at.to_ne_bytes());
        put(offset_of!(semid_ds, sem_nsems), &self.values.len().to_ne_bytes());
        status
    }
}

pub(super) fn semget(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let key = call.int(0);
    let nsems = call.int(1);
    let semflg = call.int(2);
    let count =
        usize::try_from(nsems).ok().filter(|it| *it <= MAX_SEMAPHORES).ok_or(Errno::EINVAL)?;
    let semaphores = &mut kernel.semaphores;
    if key != IPC_PRIVATE {
        match semaphores.sets.iter().find(|(_, set)| set.key == key) {
            Some(_) if semflg & IPC_CREAT != 0 && semflg & IPC_EXCL != 0 => {
                return Err(Errno::EEXIST.into());
            }
            Some((_, set)) if count > set.values.len() => return Err(Errno::EINVAL.into()),
            Some((id, _)) => return Ok(id.unsigned_abs() as usize),
            None if semflg & IPC_CREAT == 0 => return Err(Errno::ENOENT.into()),
            None => {}
        }
    }
    if count == 0 {
        return Err(Errno::EINVAL.into());
    }
    if semaphores.sets.len() >= MAX_SETS {
        return Err(Errno::ENOSPC.into());
    }
    let set = Set { key, values: vec![0; count], ..Set::default() };
    semaphores.latest_id += 1;
    semaphores.sets.insert(semaphores.latest_id, set);
    Ok(semaphores.latest_id.unsigned_abs() as usize)
}

/// Also answers `semop`, which has no timeout.
pub(super) fn semtimedop(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let semid = call.int(0);
    let sops = call.word(1);
    let nsops = call.unsigned(2) as usize;
    let timeout = if call.number == Sysno::semop { 0 } else { call.word(3) };
    let earlier = kernel.semaphores.waiters.extract_if(.., |it| it.thread == call.thread).next();
    if call.has_waited && earlier.is_some_and(|waiter| waiter.is_served) {
        return Ok(0);
    }
    match nsops {
        0 => return Err(Errno::EINVAL.into()),
        1..=MAX_OPERATIONS => {}
        _ => return Err(Errno::E2BIG.into()),
    }
    let operations: Vec<Operation> = call.memory.read_array(sops, nsops)?;
    let timeout = read_timespec(call.memory, timeout)?;
    let now = kernel.wall();
    let missing = if call.has_waited { Errno::EIDRM } else { Errno::EINVAL };
    let set = kernel.semaphores.sets.get_mut(&semid).ok_or(missing)?;
    let Some(blocked) = set.operate(&operations, call.process, now)? else {
        kernel.serve_waiters(semid);
        return Ok(0);
    };
    if c_int::from(blocked.flags) & IPC_NOWAIT != 0 || kernel.has_timed_out(call, timeout) {
        return Err(Errno::EAGAIN.into());
    }
    let waiter = Waiter { thread: call.thread, set: semid, operations, is_served: false };
    kernel.semaphores.waiters.push(waiter);
    Err(Stop::Wait(vec![Channel::Semaphores(semid)], OnSignal::FailsAlsoAfterStop))
}

pub(super) fn semctl(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let semid = call.int(0);
    let semnum = call.int(1);
    let op = call.int(2);
    // The operation decides whether the last argument is a number or an address.
    let val = call.int(3);
    let buf = call.word(3);
    let set = kernel.semaphores.sets.get_mut(&semid).ok_or(Errno::EINVAL)?;
    let index =
        usize::try_from(semnum).ok().filter(|it| *it < set.values.len()).ok_or(Errno::EINVAL);
    match op {
        GETVAL => return Ok(set.values[index?].unsigned_abs() as usize),
        GETPID => {
            return Ok(set.last_users.get(&index?).map_or(0, |it| it.0.unsigned_abs() as usize));
        }
        GETALL => {
            let values =
                Vec::from_iter(set.values.iter().map(|it| u16::try_from(*it).unwrap_or(0)));
            call.memory.write_bytes(buf, bytemuck::cast_slice(&values))?;
        }
        SETVAL => set.assign(index?, val)?,
        SETALL => {
            let values: Vec<u16> = call.memory.read_array(buf, set.values.len())?;
            for (index, value) in values.into_iter().enumerate() {
                set.assign(index, value.into())?;
            }
        }
        IPC_STAT => call.memory.write_bytes(buf, &set.status())?,
        IPC_RMID => {
            kernel.semaphores.sets.remove(&semid);
            kernel.wake(Channel::Semaphores(semid));
        }
        IPC_SET => {}
        GETNCNT | GETZCNT => {
            let what = "counts the waiters of a semaphore, which is not simulated";
            return Err(Stop::Unsupported(what.to_owned()));
        }
        _ => return Err(Errno::EINVAL.into()),
    }
    kernel.serve_waiters(semid);
    Ok(0)
}

impl Kernel {
    /// Undoes the operations with `SEM_UNDO` of a process that ends.
    pub(super) fn undo_semaphores(&mut self, process: Pid) {
        let mut changed = Vec::new();
        for (id, set) in &mut self.semaphores.sets {
            let own = (process, 0)..=(process, usize::MAX);
            for ((_, index), adjustment) in set.adjustments.extract_if(own, |_, _| true) {
                set.values[index] =
                    set.values[index].saturating_add(adjustment).clamp(0, MAX_VALUE);
                changed.push(*id);
            }
        }
        for id in changed {
            self.serve_waiters(id);
        }
    }

    fn serve_waiters(&mut self, id: c_int) {
        while let Some(thread) = self.serve_next_waiter(id) {
            self.thread_mut(thread).fails_after_stop = false;
            self.wake_thread(thread);
        }
    }

    /// Carries out the operations of the oldest waiter that can go on, and returns its thread.
    fn serve_next_waiter(&mut self, id: c_int) -> Option<Tid> {
        let now = self.wall();
        let Semaphores { sets, waiters, .. } = &mut self.semaphores;
        let set = sets.get_mut(&id)?;
        for waiter in waiters.iter_mut().filter(|it| it.set == id && !it.is_served) {
            if let Some(call) = self.threads.get(&waiter.thread).and_then(|it| it.call.as_ref())
                && call.has_waited
                && matches!(call.number, Sysno::semop | Sysno::semtimedop)
                && matches!(set.operate(&waiter.operations, call.process, now), Ok(None))
            {
                waiter.is_served = true;
                return Some(waiter.thread);
            }
        }
        None
    }
}

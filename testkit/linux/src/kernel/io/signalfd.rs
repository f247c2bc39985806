//! `signalfd`, from which a thread reads its pending signals.

use super::{Object, ObjectId};
use crate::kernel::call::{Call, Outcome};
use crate::kernel::tasks::{SignalInfo, SignalSet, Tid};
use crate::kernel::{Kernel, USER};
use libc::*;
use nix::errno::Errno;
use std::mem::offset_of;
use syscalls::Sysno;

const RECORD_BYTES: usize = size_of::<signalfd_siginfo>();

/// Also answers `signalfd`, which has no flags.
pub(in crate::kernel) fn signalfd4(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd = call.int(0);
    let mask = call.word(1);
    let sizemask = call.word(2);
    let flags = if call.number == Sysno::signalfd { 0 } else { call.int(3) };
    if sizemask != size_of::<u64>() {
        return Err(Errno::EINVAL.into());
    }
    let wanted = SignalSet::blockable(call.memory.read(mask)?);
    if flags & !(SFD_CLOEXEC | SFD_NONBLOCK) != 0 {
        return Err(Errno::EINVAL.into());
    }
    if fd == -1 {
        let id = kernel.create_object(Object::Signals(wanted), O_RDWR | flags);
        kernel.objects.signal_readers.insert(id);
        return kernel.install_reference(call.process, id, flags);
    }
    let id = kernel.object_id(call.process, fd)?;
    let Object::Signals(set) = kernel.object_mut(id) else { return Err(Errno::EINVAL.into()) };
    *set = wanted;
    kernel.notify(id, EPOLLIN);
    Ok(fd.cast_unsigned() as usize)
}

impl Kernel {
    /// Gives each `signalfd` an edge, because a signal has become pending. Processes can share one, so none has an owner. A thread
    /// that looks sees only its own signals.
    pub(in crate::kernel) fn notify_signal_descriptors(&mut self) {
        let readers: Vec<ObjectId> = self.objects.signal_readers.iter().copied().collect();
        for id in readers {
            self.notify(id, EPOLLIN);
        }
    }

    pub(super) fn read_signals(
        &mut self,
        thread: Tid,
        wanted: SignalSet,
        room: usize,
    ) -> Outcome<Vec<u8>> {
        if room < RECORD_BYTES {
            return Err(Errno::EINVAL.into());
        }
        let mut bytes = Vec::new();
        while bytes.len() + RECORD_BYTES <= room
            && let Some(info) = self.take_signal(thread, wanted)
        {
            bytes.extend(encode(info));
        }
        if bytes.is_empty() { Err(Errno::EAGAIN.into()) } else { Ok(bytes) }
    }
}

fn encode(info: SignalInfo) -> [u8; RECORD_BYTES] {
    let mut record = [0; RECORD_BYTES];
    let mut put = |offset: usize, bytes: &[u8]| {
        record[offset..offset + bytes.len()].copy_from_slice(bytes);
    };
    let value = info.value.to_le_bytes();
    let short_value = &value[..size_of::<c_int>()];
    put(offset_of!(signalfd_siginfo, ssi_signo), &info.signal.to_ne_bytes());
    put(offset_of!(signalfd_siginfo, ssi_code), &info.code.to_ne_bytes());
    put(offset_of!(signalfd_siginfo, ssi_pid), &info.sender.0.to_ne_bytes());
    put(offset_of!(signalfd_siginfo, ssi_uid), &USER.to_ne_bytes());
    if info.signal == SIGCHLD && info.code > 0 {
        put(offset_of!(signalfd_siginfo, ssi_status), short_value);
    } else {
        put(offset_of!(signalfd_siginfo, ssi_int), short_value);
        put(offset_of!(signalfd_siginfo, ssi_ptr), &value);
    }
    record
}

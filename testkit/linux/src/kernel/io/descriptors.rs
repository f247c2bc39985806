//! The descriptors of a process, and the calls that duplicate and close them.

use super::{Object, ObjectId};
use crate::kernel::call::{Call, Outcome};
use crate::kernel::tasks::Pid;
use crate::kernel::{JobId, Kernel, Stream};
use libc::*;
use nix::errno::Errno;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Default)]
pub(in crate::kernel) struct DescriptorTable {
    open: BTreeMap<c_int, Descriptor>,
    /// The number after the highest one that was ever open.
    end: c_int,
    /// The free numbers below `end`.
    gaps: BTreeSet<c_int>,
}

#[derive(Clone, Copy)]
pub(super) struct Descriptor {
    pub(super) object: ObjectId,
    pub(super) closes_on_exec: bool,
}

impl DescriptorTable {
    fn first_free(&self, lowest: c_int) -> c_int {
        self.gaps.range(lowest..).next().copied().unwrap_or(self.end.max(lowest))
    }

    fn insert(&mut self, number: c_int, descriptor: Descriptor) {
        self.gaps.extend(self.end..number);
        self.gaps.remove(&number);
        self.end = self.end.max(number + 1);
        self.open.insert(number, descriptor);
    }

    fn remove(&mut self, number: c_int) -> Option<Descriptor> {
        let descriptor = self.open.remove(&number)?;
        self.gaps.insert(number);
        Some(descriptor)
    }
}

impl Kernel {
    /// Gives a new object the lowest free descriptor. `flags` are those of `open`, with `O_CLOEXEC`. If that fails, the object
    /// is closed.
    pub(in crate::kernel) fn install(
        &mut self,
        process: Pid,
        object: Object,
        flags: c_int,
    ) -> Outcome {
        let id = self.create_object(object, flags);
        self.install_reference(process, id, flags)
    }

    /// Turns the reference to a new object into a descriptor, or else releases it.
    pub(super) fn install_reference(
        &mut self,
        process: Pid,
        id: ObjectId,
        flags: c_int,
    ) -> Outcome {
        let result = match self.objects.require_room() {
            Ok(()) => self.duplicate(process, id, flags & O_CLOEXEC != 0),
            Err(error) => Err(error),
        };
        self.release_object(id);
        result
    }

    /// Like [`Self::install_reference`] for two objects. The caller's array of two descriptors is at `address`.
    pub(super) fn install_pair(
        &mut self,
        call: &Call,
        pair: [ObjectId; 2],
        flags: c_int,
        address: usize,
    ) -> Outcome {
        let result = self.announce_pair(call, address);
        if result.is_err() {
            for id in pair {
                self.release_object(id);
            }
            return result;
        }
        for id in pair {
            self.install_reference(call.process, id, flags)?;
        }
        Ok(0)
    }

    fn announce_pair(&self, call: &Call, address: usize) -> Outcome {
        self.objects.require_room()?;
        let first = self.free_descriptor(call.process, 0)?;
        let second = self.free_descriptor(call.process, first + 1)?;
        call.memory.write(address, &[first, second])?;
        Ok(0)
    }

    /// Fails with `EBADF` if the descriptor is not open.
    pub(in crate::kernel) fn object_id(&self, process: Pid, number: c_int) -> Outcome<ObjectId> {
        let descriptor = self.process(process).descriptors.open.get(&number).ok_or(Errno::EBADF)?;
        Ok(descriptor.object)
    }

    pub(super) fn descriptor_mut(
        &mut self,
        process: Pid,
        number: c_int,
    ) -> Outcome<&mut Descriptor> {
        Ok(self.process_mut(process).descriptors.open.get_mut(&number).ok_or(Errno::EBADF)?)
    }

    /// Gives an open object another descriptor, as `open` does for `/dev/stderr`.
    pub(in crate::kernel) fn duplicate(
        &mut self,
        process: Pid,
        id: ObjectId,
        closes_on_exec: bool,
    ) -> Outcome {
        let number = self.free_descriptor(process, 0)?;
        Ok(self.set_descriptor(process, number, Descriptor { object: id, closes_on_exec }))
    }

    /// Returns the first free descriptor from `lowest` on.
    pub(in crate::kernel) fn free_descriptor(&self, process: Pid, lowest: c_int) -> Outcome<c_int> {
        let number = self.process(process).descriptors.first_free(lowest);
        if self.is_allowed_descriptor(process, number) {
            Ok(number)
        } else {
            Err(Errno::EMFILE.into())
        }
    }

    pub(super) fn is_allowed_descriptor(&self, process: Pid, number: c_int) -> bool {
        usize::try_from(number).is_ok_and(|number| number < self.process(process).max_descriptors())
    }

    /// Opens a descriptor, or replaces it. Returns its number as the result of a call.
    pub(super) fn set_descriptor(&mut self, process: Pid, number: c_int, new: Descriptor) -> usize {
        self.retain_object(new.object);
        self.close_descriptor(process, number);
        self.process_mut(process).descriptors.insert(number, new);
        number.cast_unsigned() as usize
    }

    /// Returns the open descriptors in their order.
    pub(in crate::kernel) fn open_descriptors(&self, process: Pid) -> Vec<c_int> {
        self.process(process).descriptors.open.keys().copied().collect()
    }

    /// Returns the number after the highest descriptor that the process has ever had.
    pub(super) fn end_of_descriptors(&self, process: Pid) -> c_int {
        self.process(process).descriptors.end
    }

    /// Gives the first process its standard streams. Unless it is a client, its input is empty.
    pub(in crate::kernel) fn open_standard_descriptors(
        &mut self,
        process: Pid,
        job: Option<JobId>,
    ) {
        let [input, writer] = self.create_pipe(0);
        let error = job.map_or(Stream::Errors, Stream::OfJob);
        let mut output = job.map_or(Stream::Log, Stream::OfJob);
        if self.launch.is_client {
            output = Stream::Answers;
            self.objects.input = Some(input);
        } else {
            self.release_object(writer);
        }
        let [error, output] =
            [error, output].map(|it| self.create_object(Object::Console(it), O_WRONLY));
        for (number, object) in [(0, input), (1, output), (2, error)] {
            self.set_descriptor(process, number, Descriptor { object, closes_on_exec: false });
            self.release_object(object);
        }
    }

    /// Adds a line to the standard input of a client. The line is lost if the program has closed its input.
    pub(crate) fn write_input(&mut self, line: &str) {
        if let Some(pipe) = self.objects.input {
            _ = self.write_pipe(pipe, format!("{line}\n").as_bytes());
        }
    }

    /// Returns the descriptors for a child of this process.
    pub(in crate::kernel) fn inherit_descriptors(&mut self, parent: Pid) -> DescriptorTable {
        let table = self.process(parent).descriptors.clone();
        for descriptor in table.open.values() {
            self.retain_object(descriptor.object);
        }
        table
    }

    pub(in crate::kernel) fn close_on_exec(&mut self, process: Pid) {
        for (number, descriptor) in self.process(process).descriptors.open.clone() {
            if descriptor.closes_on_exec {
                self.close_descriptor(process, number);
            }
        }
    }

    pub(in crate::kernel) fn close_all_descriptors(&mut self, process: Pid) {
        for number in self.open_descriptors(process) {
            self.close_descriptor(process, number);
        }
    }

    /// Does nothing if the descriptor is not open.
    fn close_descriptor(&mut self, process: Pid, number: c_int) {
        let Some(descriptor) = self.process_mut(process).descriptors.remove(number) else { return };
        self.on_close_of_descriptor(process, descriptor.object);
        self.release_object(descriptor.object);
    }
}

pub(in crate::kernel) fn close(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let fd = call.int(0);
    kernel.object_id(call.process, fd)?;
    kernel.close_descriptor(call.process, fd);
    Ok(0)
}

pub(in crate::kernel) fn close_range(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let first = call.unsigned(0);
    let last = call.unsigned(1);
    let flags = call.unsigned(2);
    // All threads of a process share one table, so only a process with one thread can have a table to itself.
    let is_alone = kernel.process(call.process).threads.len() == 1;
    let known = CLOSE_RANGE_CLOEXEC | if is_alone { CLOSE_RANGE_UNSHARE } else { 0 };
    if first > last || flags & !known != 0 {
        return Err(Errno::EINVAL.into());
    }
    let first = c_int::try_from(first).unwrap_or(c_int::MAX);
    let last = c_int::try_from(last).unwrap_or(c_int::MAX);
    let open = kernel.process(call.process).descriptors.open.range(first..=last);
    let numbers: Vec<c_int> = open.map(|(number, _)| *number).collect();
    for number in numbers {
        if flags & CLOSE_RANGE_CLOEXEC == 0 {
            kernel.close_descriptor(call.process, number);
        } else {
            kernel.descriptor_mut(call.process, number)?.closes_on_exec = true;
        }
    }
    Ok(0)
}

pub(in crate::kernel) fn dup(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let oldfd = call.int(0);
    let id = kernel.object_id(call.process, oldfd)?;
    kernel.duplicate(call.process, id, false)
}

pub(in crate::kernel) fn dup2(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let oldfd = call.int(0);
    let newfd = call.int(1);
    if oldfd == newfd {
        kernel.object_id(call.process, oldfd)?;
        return Ok(oldfd.cast_unsigned() as usize);
    }
    replace(kernel, call, oldfd, newfd, false)
}

pub(in crate::kernel) fn dup3(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let oldfd = call.int(0);
    let newfd = call.int(1);
    let flags = call.int(2);
    if flags & !O_CLOEXEC != 0 || oldfd == newfd {
        return Err(Errno::EINVAL.into());
    }
    replace(kernel, call, oldfd, newfd, flags != 0)
}

fn replace(
    kernel: &mut Kernel,
    call: &Call,
    oldfd: c_int,
    newfd: c_int,
    closes_on_exec: bool,
) -> Outcome {
    let object = kernel.object_id(call.process, oldfd)?;
    if !kernel.is_allowed_descriptor(call.process, newfd) {
        return Err(Errno::EBADF.into());
    }
    Ok(kernel.set_descriptor(call.process, newfd, Descriptor { object, closes_on_exec }))
}

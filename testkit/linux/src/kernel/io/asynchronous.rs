//! The asynchronous I/O of `io_setup`. A transfer takes effect when it is submitted, and only its wait for the disk ends later.

use super::buffers::Buffers;
use super::readiness::partial_result;
use super::transfers::{MAX_FILE_BYTES, VECTOR_FLAGS};
use super::{Object, ObjectId};
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Channel, OnSignal, Outcome, Stop};
use crate::kernel::files::{SyncKind, SyncWait};
use crate::kernel::tasks::Pid;
use crate::kernel::time::read_timespec;
use bytemuck::{Pod, Zeroable};
use interregnum_core::DiskError;
use interregnum_sim::files::SyncId;
use libc::{MAP_ANONYMOUS, MAP_PRIVATE, PROT_READ, c_int};
use nix::errno::Errno;
use std::collections::{BTreeMap, VecDeque};
use syscalls::Sysno;

/// The value of `aio-max-nr`.
const MAX_EVENTS: usize = 1 << 20;
const PAGE_BYTES: usize = 4096;
/// The flag of a request whose completion adds 1 to an `eventfd`.
const HAS_COUNTER: u32 = 1;

// The operations.
const READ: u16 = 0;
const WRITE: u16 = 1;
const SYNC: u16 = 2;
const SYNC_DATA: u16 = 3;
const READ_VECTOR: u16 = 7;
const WRITE_VECTOR: u16 = 8;

/// A `struct iocb`.
#[derive(Clone, Copy, Pod, Zeroable)]
#[repr(C)]
struct Request {
    data: u64,
    key: u32,
    /// Those of `pwritev2`.
    transfer_flags: c_int,
    operation: u16,
    priority: u16,
    descriptor: c_int,
    buffer: usize,
    /// The number of bytes, or of the parts of a vector.
    count: usize,
    offset: i64,
    reserved: u64,
    flags: u32,
    counter: c_int,
}

/// A `struct io_event`.
#[derive(Clone, Copy, Pod, Zeroable)]
#[repr(C)]
struct Event {
    data: u64,
    request_address: usize,
    result: i64,
    unused: i64,
}

/// A process, and the address by which it names a context.
type ContextId = (Pid, usize);

#[derive(Default)]
pub(in crate::kernel) struct AsyncIo {
    contexts: BTreeMap<ContextId, Context>,
    waiting: Vec<(Submission, SyncWait)>,
}

struct Context {
    /// The number of further requests that it can take before the program has collected events.
    room: usize,
    events: VecDeque<Event>,
}

/// A request that is not complete. It keeps its objects open.
struct Submission {
    context: ContextId,
    event: Event,
    file: ObjectId,
    counter: Option<ObjectId>,
}

impl AsyncIo {
    fn context(&mut self, id: ContextId) -> Outcome<&mut Context> {
        Ok(self.contexts.get_mut(&id).ok_or(Errno::EINVAL)?)
    }
}

pub(in crate::kernel) fn io_setup(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let nr_events = call.unsigned(0) as usize;
    let ctx_idp = call.word(1);
    if nr_events == 0 || call.memory.read::<usize>(ctx_idp)? != 0 {
        return Err(Errno::EINVAL.into());
    }
    if nr_events > MAX_EVENTS {
        return Err(Errno::EAGAIN.into());
    }
    // Libraries look for a ring of events at this address. A page of zeros tells them to make the call instead.
    let [access, sharing] =
        [PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS].map(|it| it.unsigned_abs() as usize);
    let tracee = &mut kernel.thread_mut(call.thread).tracee;
    let address =
        tracee.inject(Sysno::mmap, &[0, PAGE_BYTES, access, sharing, usize::MAX, 0])??;
    call.memory.write(ctx_idp, &address)?;
    // Linux doubles the wanted number, too, and fills up whole pages.
    let room = (2 * nr_events).next_multiple_of(PAGE_BYTES / size_of::<Event>());
    kernel
        .async_io
        .contexts
        .insert((call.process, address), Context { room, events: VecDeque::new() });
    Ok(0)
}

pub(in crate::kernel) fn io_destroy(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let ctx_id = call.word(0);
    let id = (call.process, ctx_id);
    if kernel.async_io.waiting.iter().any(|(submission, _)| submission.context == id) {
        return Err(Stop::Wait(vec![Channel::AsyncIo(call.process)], OnSignal::Continues));
    }
    kernel.async_io.contexts.remove(&id).ok_or(Errno::EINVAL)?;
    kernel.wake(Channel::AsyncIo(call.process));
    Ok(kernel.thread_mut(call.thread).tracee.inject(Sysno::munmap, &[ctx_id, PAGE_BYTES])??)
}

/// In this call, `moved_bytes` counts requests.
pub(in crate::kernel) fn io_submit(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let ctx_id = call.word(0);
    let nr = call.long(1);
    let iocbpp = call.word(2);
    let count = usize::try_from(nr).map_err(|_| Errno::EINVAL)?;
    let id = (call.process, ctx_id);
    kernel.async_io.context(id)?;
    while call.moved_bytes < count {
        if let Err(error) = kernel.submit(call, id, iocbpp.wrapping_add(8 * call.moved_bytes)) {
            return partial_result(call, error);
        }
        call.moved_bytes += 1;
        // A fault decides about each request anew.
        kernel.files.faults.answers.clear();
    }
    Ok(count)
}

/// Also answers `io_pgetevents`, which has a mask of signals as its last argument.
pub(in crate::kernel) fn io_getevents(kernel: &mut Kernel, call: &mut Call) -> Outcome {
    let ctx_id = call.word(0);
    let min_nr = call.long(1);
    let nr = call.long(2);
    let events = call.word(3);
    let timeout = call.word(4);
    let usig = call.word(5);
    if min_nr < 0 || min_nr > nr {
        return Err(Errno::EINVAL.into());
    }
    if call.number == Sysno::io_pgetevents && usig != 0 {
        let [mask, size] = call.memory.read(usig)?;
        kernel.use_mask(call, mask, size)?;
    }
    let id = (call.process, ctx_id);
    let timeout = read_timespec(call.memory, timeout)?;
    let available = kernel.async_io.context(id)?.events.len();
    let is_enough = usize::try_from(min_nr).is_ok_and(|wanted| available >= wanted);
    if !is_enough && !kernel.has_timed_out(call, timeout) {
        return Err(Stop::Wait(vec![Channel::AsyncIo(call.process)], OnSignal::FailsAlsoAfterStop));
    }
    let context = kernel.async_io.context(id)?;
    let count = available.min(usize::try_from(nr).unwrap_or(0));
    call.memory
        .write_bytes(events, bytemuck::cast_slice(&context.events.make_contiguous()[..count]))?;
    context.events.drain(..count);
    context.room += count;
    Ok(count)
}

impl Kernel {
    /// Ends the contexts and the requests of a process that ends or begins another program.
    pub(in crate::kernel) fn forget_async_io(&mut self, process: Pid) {
        let AsyncIo { contexts, waiting } = &mut self.async_io;
        contexts.retain(|(owner, _), _| *owner != process);
        let own = Vec::from_iter(waiting.extract_if(.., |(it, _)| it.context.0 == process));
        for (submission, _) in own {
            self.complete(submission, Ok(0));
        }
    }

    /// `pointer` is the address of the address of the request.
    fn submit(&mut self, call: &Call, context: ContextId, pointer: usize) -> Outcome<()> {
        let request_address: usize = call.memory.read(pointer)?;
        let request: Request = call.memory.read(request_address)?;
        if self.async_io.context(context)?.room == 0 {
            return Err(Errno::EAGAIN.into());
        }
        let file = self.object_id(call.process, request.descriptor)?;
        let mut counter = None;
        if request.flags & HAS_COUNTER != 0 {
            counter = Some(self.object_id(call.process, request.counter)?);
        }
        if counter.is_some_and(|id| !matches!(self.object(id), Object::Counter(_))) {
            return Err(Errno::EINVAL.into());
        }
        let begun = self.begin_request(call, file, &request)?;
        self.async_io.context(context)?.room -= 1;
        for id in counter.into_iter().chain([file]) {
            self.retain_object(id);
        }
        let event = Event { data: request.data, request_address, result: 0, unused: 0 };
        let submission = Submission { context, event, file, counter };
        match begun {
            Ok(wait) if !wait.is_over() => self.async_io.waiting.push((submission, wait)),
            Ok(wait) => {
                let result = self.result_of_wait(wait);
                self.complete(submission, result);
            }
            Err(code) => self.complete(submission, Err(code.into())),
        }
        Ok(())
    }

    /// An outer error refuses the request. An inner one is its result.
    fn begin_request(
        &mut self,
        call: &Call,
        file: ObjectId,
        request: &Request,
    ) -> Outcome<Result<SyncWait, Errno>> {
        if request.reserved != 0 || !matches!(self.object(file), Object::File(_)) {
            return Err(Errno::EINVAL.into());
        }
        let has_transfer = request.buffer != 0
            || request.count != 0
            || request.offset != 0
            || request.transfer_flags != 0;
        let begun = match request.operation {
            SYNC | SYNC_DATA if has_transfer => return Err(Errno::EINVAL.into()),
            SYNC => self.begin_sync_of_object(file, SyncKind::Whole),
            SYNC_DATA => self.begin_sync_of_object(file, SyncKind::DataOnly),
            READ | READ_VECTOR | WRITE | WRITE_VECTOR => {
                let description = self.description(file);
                let writes = matches!(request.operation, WRITE | WRITE_VECTOR);
                let is_allowed =
                    if writes { description.is_writable() } else { description.is_readable() };
                if !is_allowed {
                    return Err(Errno::EBADF.into());
                }
                if request.transfer_flags & !VECTOR_FLAGS != 0 {
                    return Err(Errno::EOPNOTSUPP.into());
                }
                let offset = Some(u64::try_from(request.offset).map_err(|_| Errno::EINVAL)?);
                let buffers = match request.operation {
                    READ | WRITE => Buffers::single(call.memory, request.buffer, request.count)?,
                    _ => Buffers::listed(call.memory, request.buffer, request.count)?,
                };
                if writes {
                    let bytes = buffers.gather(0, MAX_FILE_BYTES)?;
                    self.begin_write(
                        call,
                        file,
                        &bytes,
                        &buffers.parts,
                        offset,
                        request.transfer_flags,
                    )
                } else {
                    self.read_into_buffers(file, &buffers, offset)
                }
            }
            _ => return Err(Errno::EINVAL.into()),
        };
        match begun {
            Err(Stop::Code(Errno::EISDIR)) => Err(Errno::EINVAL.into()),
            Err(Stop::Code(code)) => Ok(Err(code)),
            other => other.map(Ok),
        }
    }

    /// Completes the requests that have waited only for this sync.
    pub(in crate::kernel) fn complete_requests(&mut self, sync: SyncId, error: Option<DiskError>) {
        let waiting = &mut self.async_io.waiting;
        let ended = Vec::from_iter(waiting.extract_if(.., |(_, wait)| wait.ends_with(sync, error)));
        for (submission, wait) in ended {
            let result = self.result_of_wait(wait);
            self.complete(submission, result);
        }
    }

    fn complete(&mut self, submission: Submission, outcome: Outcome) {
        let Submission { context, mut event, file, counter } = submission;
        event.result = match outcome {
            Ok(count) => count.cast_signed() as i64,
            Err(Stop::Code(code)) => -(code as i64),
            Err(_) => unreachable!("the end of a sync has a result or an error"),
        };
        // The process may have ended.
        if let Ok(context) = self.async_io.context(context) {
            context.events.push_back(event);
        }
        self.wake(Channel::AsyncIo(context.0));
        if let Some(counter) = counter {
            _ = self.write_counter(counter, &1_u64.to_ne_bytes());
            self.release_object(counter);
        }
        self.release_object(file);
    }
}

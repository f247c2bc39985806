//! A system call, and the ways in which an attempt at it ends.

use super::Kernel;
use super::files::Question;
use super::io::ObjectId;
use super::tasks::{Pid, Tid};
use crate::tracer::{Lost, Memory, errno};
use interregnum_core::LocalTime;
use interregnum_net::Error;
use libc::c_int;
use nix::errno::Errno;
use syscalls::Sysno;

/// Makes one attempt at a call. If it waits, it is called again with the same [`Call`] when the wait may be over.
///
/// A handler first names the arguments that it uses, as section 2 of the manual does. Its helpers get values, not positions.
pub(super) type Handler = fn(&mut Kernel, &mut Call) -> Outcome;

pub(super) type Outcome<T = usize> = Result<T, Stop>;

pub(super) struct Call {
    pub(super) number: Sysno,
    pub(super) arguments: [usize; 6],
    pub(super) thread: Tid,
    pub(super) process: Pid,
    pub(super) memory: Memory,
    pub(super) began_at: LocalTime,
    /// True if an earlier attempt has waited.
    pub(super) has_waited: bool,
    /// The bytes that earlier attempts have moved. If a signal interrupts the call, it returns this number unless it is 0.
    pub(super) moved_bytes: usize,
    /// The time at which a wait ends at the latest. [`Kernel::has_timed_out`] sets it.
    pub(super) deadline: Option<LocalTime>,
}

impl Call {
    /// Returns an address, a size, or any other argument of 64 bits without a sign.
    pub(super) const fn word(&self, index: usize) -> usize {
        self.arguments[index]
    }

    /// Returns an argument of the type `int`. The upper half of its register may hold anything.
    #[expect(clippy::cast_possible_truncation, reason = "Linux ignores the upper half, too")]
    pub(super) const fn int(&self, index: usize) -> c_int {
        self.arguments[index] as c_int
    }

    /// Returns an argument of the type `unsigned int`.
    pub(super) const fn unsigned(&self, index: usize) -> u32 {
        self.int(index).cast_unsigned()
    }

    /// Returns an argument of the type `long` or `off_t`.
    pub(super) const fn long(&self, index: usize) -> i64 {
        self.arguments[index].cast_signed() as i64
    }
}

/// The reason why an attempt has no result to return.
#[derive(Debug)]
pub(super) enum Stop {
    /// The call fails with this value of `errno`.
    Code(Errno),
    /// The thread waits until one of the channels is woken, or until the deadline of the call.
    Wait(Vec<Channel>, OnSignal),
    /// The handler is called again at once, with the answer.
    Asks(Question),
    /// The run ends with an error. The text continues the name of the program, such as "uses `MSG_OOB`, which is not simulated".
    Unsupported(String),
    /// The call does not return to its caller, because the thread has ended, runs another program or leaves a handler.
    Gone,
}

/// The effect of a handler of a signal on a call that waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OnSignal {
    /// The handler runs after the call, as for a sync.
    Continues,
    /// The call begins again if the handler has `SA_RESTART`, and otherwise fails with `EINTR`.
    MayRestart,
    /// The call begins again after the handler.
    Restarts,
    /// The call fails with `EINTR`.
    Fails,
    /// Like `Fails`. The call also fails if its process is stopped and continued, without any handler. See signal(7).
    FailsAlsoAfterStop,
}

/// Something for which threads wait. A thread may be woken in vain, so each attempt checks its condition again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Channel {
    /// The readiness of an open object has changed.
    Object(ObjectId),
    /// A sync that this thread has begun is complete.
    Sync(Tid),
    /// A call of this thread has released the object that it has held while it waited.
    Holder(Tid),
    /// An asynchronous request of this process is complete.
    AsyncIo(Pid),
    /// The set of semaphores with this number was removed.
    Semaphores(c_int),
    /// A lock on a file was released.
    FileLocks,
    /// The wall clock was set.
    WallClock,
    /// A child of this process has ended, or has begun another program.
    Children(Pid),
    /// A signal has become pending for this process or one of its threads.
    Signals(Pid),
}

/// The program sees this error. An error of the real computer must become [`Stop::Unsupported`] instead, because it would
/// differ between runs.
impl From<Errno> for Stop {
    fn from(code: Errno) -> Self {
        Self::Code(code)
    }
}

impl From<Error> for Stop {
    fn from(error: Error) -> Self {
        match error {
            Error::Code(code) => Self::Code(errno(code)),
            Error::Unsupported(what) => Self::Unsupported(what),
        }
    }
}

impl From<Lost> for Stop {
    fn from(lost: Lost) -> Self {
        Self::Unsupported(lost.0)
    }
}

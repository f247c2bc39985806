//! Everything that a program can reach in one life: clocks, random bytes, sockets, and what it has done in this step.
//!
//! During a step the world is in a variable of the thread. It is taken out while our own code works on it, so that the calls
//! which an allocator makes meanwhile reach the real C library. For the same reason, no task may be woken there.

use crate::net::packet::{Content, Id};
use crate::net::{Error, Network};
use interregnum_core::mixed::Erased;
use interregnum_core::{Assertion, CallId, NodeId, Preview, Span};
use interregnum_sim::cluster::rng::{RandomSource, SeededRng};
use std::any::Any;
use std::cell::Cell;
use std::collections::{BTreeMap, VecDeque};
use std::mem::ManuallyDrop;
use std::net::SocketAddr;
use std::sync::Arc;
use std::task::Waker;
use std::time::Duration;
use tokio::sync::{Semaphore, oneshot};

/// The most readings of clocks and turns of the runtime in one step. Time stands still in a step, so a loop that waits for it
/// never ends.
const MAX_SPINS: u32 = 1_000_000;

thread_local! {
    /// It has no destructor, because C functions also run while a thread begins and ends.
    static CURRENT: Cell<Option<ManuallyDrop<Box<World>>>> = const { Cell::new(None) };
    /// The source of random bytes in the thread of a run, outside of its nodes. The first `HashMap` of a thread decides the order
    /// of all others, and may be that of a property.
    pub(crate) static RUN_SEED: Cell<Option<u64>> = const { Cell::new(None) };
}

/// Something that the program has done. The machine passes these on in their order.
pub(crate) enum Output {
    Send(NodeId, Content),
    Reply(CallId, Erased),
    Assert(Assertion, &'static str, bool),
    Bug(&'static str),
    WallClock,
    Note(String),
    Disk(DiskRequest),
}

pub(crate) type DiskContent = (Option<Erased>, Vec<Erased>);

pub(crate) enum DiskRequest {
    Open(oneshot::Sender<DiskContent>),
    Set(Erased),
    Append(Erased),
    Truncate(usize),
    DropPrefix(usize, Erased),
    Sync(oneshot::Sender<()>),
}

/// The reason why a run ends in this step.
pub(crate) enum Failure {
    Panic(String),
    /// See [`Error::Unsupported`].
    Unsupported(String),
}

/// The sender of a value in a queue.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Origin {
    Client(CallId),
    Node(NodeId, Option<Id>),
}

/// Values that wait for the program, with a permit for each.
pub(crate) type Queue = (VecDeque<(Origin, Erased)>, Arc<Semaphore>);

/// Lends the world to a thread until that ends.
pub(crate) type WaitingThread = Box<dyn FnOnce(Box<World>) -> Box<World> + Send>;

pub(crate) struct World {
    pub(crate) net: Network,
    pub(crate) preview: Preview,
    pub(crate) rng: SeededRng,
    /// True in the lives in which streams often take only a part of a write.
    pub(crate) splits_writes: bool,
    pub(crate) has_runtime: bool,
    pub(crate) has_disk: bool,
    /// True while the destructors run.
    pub(crate) is_over: bool,
    pub(crate) shown: Option<Box<dyn Any + Send>>,
    /// By the names of their mailboxes. The calls of clients have none.
    pub(crate) queues: BTreeMap<Option<&'static str>, Queue>,
    pub(crate) requests: BTreeMap<Id, oneshot::Sender<Erased>>,
    pub(crate) threads: VecDeque<(libc::pthread_t, WaitingThread)>,
    pub(crate) outputs: Vec<Output>,
    pub(crate) failure: Option<Failure>,
    pub(crate) step: Step,
}

#[derive(Default)]
pub(crate) struct Step {
    /// Makes `block_on` return.
    pub(crate) root: Option<Waker>,
    /// The time until the next timer of the runtime, once no task is ready.
    pub(crate) idle_for: Option<Span>,
    spin_count: u32,
    has_read_wall_clock: bool,
}

impl Step {
    /// Returns a stand-in with which a reading of the wall clock leaves no trace.
    pub(crate) fn unobserved() -> Self {
        Self { has_read_wall_clock: true, ..Self::default() }
    }
}

/// Puts a world into this thread, or none, and returns the one that was there.
#[inline]
pub(crate) fn replace(world: Option<Box<World>>) -> Option<Box<World>> {
    CURRENT.replace(world.map(ManuallyDrop::new)).map(ManuallyDrop::into_inner)
}

/// Returns `None` outside of a node.
#[inline]
pub(crate) fn try_with<T>(work: impl FnOnce(&mut World) -> T) -> Option<T> {
    let mut world = replace(None)?;
    let result = work(&mut world);
    replace(Some(world));
    Some(result)
}

#[track_caller]
pub(crate) fn with<T>(work: impl FnOnce(&mut World) -> T) -> T {
    try_with(work).expect("this works only in a node of a simulation")
}

/// Returns `None` outside of a run.
pub(crate) fn random_bytes(count: usize) -> Option<Vec<u8>> {
    let draw = |rng: &mut SeededRng| {
        std::iter::repeat_with(|| rng.word().to_le_bytes()).flatten().take(count).collect()
    };
    try_with(|world| draw(&mut world.rng)).or_else(|| {
        let seed = RUN_SEED.take()?;
        let bytes = draw(&mut SeededRng::new(seed, RandomSource::Settings));
        RUN_SEED.set(Some(seed.wrapping_add((count as u64) << 32)));
        Some(bytes)
    })
}

impl World {
    pub(crate) fn push(&mut self, output: Output) {
        self.collect_packets();
        if self.failure.is_none() {
            self.outputs.push(output);
        }
    }

    pub(crate) fn collect_packets(&mut self) {
        if self.failure.is_some()
            || self.net.wire.notes.is_empty() && self.net.wire.outbox.is_empty()
        {
            return;
        }
        self.outputs.extend(self.net.wire.notes.drain(..).map(Output::Note));
        self.net.send_packets(|to, content| self.outputs.push(Output::Send(to, content)));
    }

    /// Keeps the first failure. Nothing that the program does after it is passed on.
    pub(crate) fn fail(&mut self, failure: Failure) {
        self.collect_packets();
        self.failure.get_or_insert(failure);
    }

    pub(crate) fn refuse(&mut self, what: impl Into<String>) {
        self.fail(Failure::Unsupported(what.into()));
    }

    pub(crate) const fn is_refused(&self) -> bool {
        matches!(self.failure, Some(Failure::Unsupported(_)))
    }

    pub(crate) const fn has_read_clock(&self) -> bool {
        self.step.spin_count > 0
    }

    pub(crate) fn queue(&mut self, name: Option<&'static str>) -> &mut Queue {
        self.queues.entry(name).or_insert_with(|| (VecDeque::new(), Arc::new(Semaphore::new(0))))
    }

    /// Returns the number of spins beyond the limit.
    #[inline]
    pub(crate) fn spin(&mut self) -> u32 {
        self.step.spin_count = self.step.spin_count.saturating_add(1);
        if self.step.spin_count == MAX_SPINS {
            self.refuse("has a task that polls or reads the clock without end. Time passes only while all tasks wait: use `tokio::time::sleep`");
        }
        self.step.spin_count.saturating_sub(MAX_SPINS)
    }

    pub(crate) fn read_clock(&mut self, is_wall: bool) -> Duration {
        if is_wall && !std::mem::replace(&mut self.step.has_read_wall_clock, true) {
            self.push(Output::WallClock);
        }
        let nanos =
            if is_wall { self.preview.wall.0.max(0).unsigned_abs() } else { self.net.wire.now.0 };
        // The run has failed by then, and the loop must end for that to be told.
        Duration::from_nanos(nanos) + Duration::from_secs(self.spin().into())
    }

    pub(crate) fn send(
        &mut self,
        descriptor: i32,
        bytes: &[u8],
        to: Option<SocketAddr>,
    ) -> Result<usize, Error> {
        self.net.send(descriptor, bytes, to, || {
            match self.splits_writes && self.rng.word().is_multiple_of(4) {
                true => self.rng.index(bytes.len()).map_or(0, |index| index + 1),
                false => bytes.len(),
            }
        })
    }
}

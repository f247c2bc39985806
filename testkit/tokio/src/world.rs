//! Everything that a program can reach in one life: clocks, random bytes, sockets, and what it has done in this step.
//!
//! During a step the world is in a variable of the thread. It is taken out while our own code works on it, so that the calls
//! which an allocator makes meanwhile reach the real C library. For the same reason, no task may be woken there.

use crate::lasting::Lasting;
use crate::notes::Note;
use crate::packet::Content;
use crate::panics::Panic;
use crate::run::Run;
use crate::tasks::Tasks;
use crate::threads::Threads;
use interregnum_core::mixed::Erased;
use interregnum_core::{Activity, Assertion, CallId, LocalTime, NodeId, NodeSet, Preview, Span};
use interregnum_net::{Error, Id, Message, Network, Outbound, Protocol};
use interregnum_sim::cluster::rng::{RandomSource, SeededRng};
use std::any::Any;
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::IpAddr;
use std::sync::Arc;
use std::task::Waker;
use std::time::Duration;
use tokio::sync::{Semaphore, oneshot};

/// The file in which the semaphores of queues are created.
pub(crate) const FILE: &str = file!();

/// The most turns of the runtime, and the most readings of clocks, in one step. Time stands still in a step, so a loop that
/// waits for it never ends.
const MAX_POLLS: u32 = 1_000_000;
const MAX_CLOCK_READINGS: u32 = 10_000_000;
/// The most memory for the datagrams of one step, and an estimate of what each one needs beside its bytes.
const MAX_DATAGRAM_BYTES: usize = 128 << 20;
const DATAGRAM_OVERHEAD: usize = 256;
const FLOODS: &str = "sends datagrams without end. To send one takes no time here, and time passes only while all \
    tasks wait: use `tokio::time::sleep`";
const ENDLESS: &str = "has a task that polls or reads the clock without end. Time passes only while all tasks wait: \
    use `tokio::time::sleep`";
/// The most look-ups that fail in one step. A loop that repeats them would never see the end of a partition.
const MAX_FAILED_LOOK_UPS: u32 = 100;
pub(crate) const FOREIGN: &str = "uses a socket or the runtime of another node or life. Nodes must share \
    nothing, not even in a `static`";
pub(crate) const SECOND_RUNTIME: &str =
    "builds a runtime of its own. Give the test the `async fn` behind `#[tokio::main]`";

/// The reading of the monotonic clock at the start of each life. Since it is always the same, an `Instant` that a `static`
/// keeps from the start of an earlier life or run still stands for the start of the present one.
pub(crate) const MONOTONIC_ORIGIN: Duration = Duration::from_secs(1_000_000_000);

thread_local! {
    static CURRENT: Lasting<Box<World>> = const { Lasting::new() };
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
    /// A call of `rarely`, and its answer.
    RarePath(&'static str, bool),
    WallClock,
    Note(String),
    Activity(Activity),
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

impl Failure {
    pub(crate) fn description(&self) -> &str {
        let (Self::Panic(text) | Self::Unsupported(text)) = self;
        text
    }
}

/// The sender of a value in a queue.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Origin {
    Client(CallId),
    Node(NodeId, Option<Id>),
}

/// Values that wait for the program, with a permit for each.
pub(crate) type Queue = (VecDeque<(Origin, Erased)>, Arc<Semaphore>);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Clock {
    Monotonic,
    Wall,
}

pub(crate) struct World {
    pub(crate) net: Network,
    pub(crate) preview: Preview,
    pub(crate) rng: SeededRng,
    /// True in the lives in which streams often take only a part of a write.
    pub(crate) splits_writes: bool,
    /// True in the lives in which some blocking jobs take very long.
    pub(crate) has_slow_jobs: bool,
    /// The number of look-ups that have failed since a job was last slowed down for them.
    pub(crate) recent_failed_look_ups: u32,
    pub(crate) run: Arc<Run>,
    pub(crate) started_at: LocalTime,
    /// The time by which the program's wall clock is ahead of the simulator's.
    pub(crate) wall_lead: Duration,
    /// The descriptor of the runtime's `epoll`.
    pub(crate) epoll: libc::c_int,
    pub(crate) has_runtime: bool,
    pub(crate) has_disk: bool,
    /// True while the destructors run, after the run has its outcome.
    pub(crate) is_over: bool,
    pub(crate) shown: Option<Box<dyn Any + Send>>,
    /// By the names of their mailboxes. The calls of clients have none.
    pub(crate) queues: BTreeMap<Option<&'static str>, Queue>,
    pub(crate) requests: BTreeMap<Id, oneshot::Sender<Erased>>,
    pub(crate) threads: Threads,
    /// The number of blocking jobs that have a span, and that no thread has taken yet.
    pub(crate) queued_job_spans: usize,
    /// The addresses of the conditions that have had the value of a contended mutex.
    pub(crate) mutex_like_conditions: BTreeSet<usize>,
    pub(crate) tasks: Tasks,
    pub(crate) outputs: Vec<Output>,
    pub(crate) panics: Vec<Panic>,
    pub(crate) failure: Option<Failure>,
    /// True after any refusal, even if a panic came first. A thread may then stay in its call for good.
    pub(crate) is_refused: bool,
    pub(crate) step: Step,
}

#[derive(Default)]
pub(crate) struct Step {
    /// Makes `block_on` return.
    pub(crate) root: Option<Waker>,
    /// The time until the next timer of the runtime, once no task is ready.
    pub(crate) idle_for: Option<Span>,
    poll_count: u32,
    failed_look_up_count: u32,
    datagram_bytes: usize,
    clock_reading_count: u32,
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
    CURRENT.with(|current| current.replace(world))
}

/// Returns `None` outside of a node.
#[inline]
pub(crate) fn try_with<T>(work: impl FnOnce(&mut World) -> T) -> Option<T> {
    /// Puts the world back after a panic, too.
    struct Borrowed(Option<Box<World>>);
    impl Drop for Borrowed {
        #[inline]
        fn drop(&mut self) {
            // The place is empty. To drop its `None` would still cost a call, in every function that we replace.
            std::mem::forget(replace(self.0.take()));
        }
    }
    let mut borrowed = Borrowed(Some(replace(None)?));
    borrowed.0.as_deref_mut().map(work)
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
        if self.failure.is_some() || !self.net.has_output() {
            return;
        }
        self.outputs.extend(self.net.take_notes().map(Output::Note));
        self.outputs.extend(self.net.take_activities().map(Output::Activity));
        for (to, packet) in self.net.take_packets() {
            self.outputs.push(Output::Send(to, Content::Linux(Message::Ip(packet))));
        }
        // These explain the packets that the network has dropped.
        self.outputs.extend(self.net.take_notes().map(Output::Note));
    }

    /// Keeps the first failure. Nothing that the program does after it is passed on.
    pub(crate) fn fail(&mut self, failure: Failure) {
        self.collect_packets();
        self.is_refused |= matches!(failure, Failure::Unsupported(_));
        self.failure.get_or_insert(failure);
    }

    pub(crate) fn refuse(&mut self, what: impl Into<String>) {
        self.fail(Failure::Unsupported(what.into()));
    }

    pub(crate) const fn has_read_clock(&self) -> bool {
        self.step.clock_reading_count > 0
    }

    pub(crate) fn queue(&mut self, name: Option<&'static str>) -> &mut Queue {
        self.queues.entry(name).or_insert_with(|| (VecDeque::new(), Arc::new(Semaphore::new(0))))
    }

    /// Returns true, and fails the run, if the step has had too many polls.
    #[inline]
    pub(crate) fn count_poll(&mut self) -> bool {
        self.step.poll_count = self.step.poll_count.saturating_add(1);
        if self.step.poll_count == MAX_POLLS {
            self.refuse(ENDLESS);
        }
        self.step.poll_count >= MAX_POLLS
    }

    pub(crate) fn read_clock(&mut self, clock: Clock) -> Duration {
        self.step.clock_reading_count = self.step.clock_reading_count.saturating_add(1);
        if self.step.clock_reading_count == MAX_CLOCK_READINGS {
            self.refuse(ENDLESS);
        }
        // The run has failed by then, and the loop must end for that to be told.
        let excess = self.step.clock_reading_count.saturating_sub(MAX_CLOCK_READINGS);
        let jump = Duration::from_secs(excess.into());
        if clock == Clock::Wall && !std::mem::replace(&mut self.step.has_read_wall_clock, true) {
            self.push(Output::WallClock);
        }
        self.time_on(clock) + jump
    }

    pub(crate) fn time_on(&self, clock: Clock) -> Duration {
        if clock == Clock::Wall {
            let time = self.preview.wall.0.max(0).unsigned_abs();
            // The lead ends within the millisecond, so that stored seeds stay valid for programs that read only milliseconds.
            let next_millisecond = (time + 1).next_multiple_of(1_000_000);
            let limit = next_millisecond - u64::from(NodeSet::CAPACITY - self.net.hosts.own.0);
            return (Duration::from_nanos(time) + self.wall_lead).min(Duration::from_nanos(limit));
        }
        // The runtime's timers tick in whole milliseconds from its first reading. If the program began on such a tick, a
        // sleep could end exactly on its deadline, which a real one never does.
        if !self.has_runtime {
            return MONOTONIC_ORIGIN - Duration::from_nanos(1);
        }
        let age = self.net.now().0.saturating_sub(self.started_at.0);
        MONOTONIC_ORIGIN + Duration::from_nanos(age)
    }

    /// Does the work of [`Network::look_up`], but ends a loop of failures as if a cache had the name.
    pub(crate) fn look_up(&mut self, name: &str) -> Result<Option<Vec<IpAddr>>, String> {
        let addresses = self.net.look_up(name)?;
        if addresses.is_none() {
            if self.step.failed_look_up_count == MAX_FAILED_LOOK_UPS {
                self.run.notes().insert(Note::LookUpInPartition);
                self.push(Output::Note(format!("it finds `{name}` in a cache")));
                let hosts = &self.net.hosts;
                return Ok(Some(
                    hosts.nodes_named(name)?.iter().map(|it| hosts.address_of(it)).collect(),
                ));
            }
            self.step.failed_look_up_count += 1;
            self.recent_failed_look_ups = self.recent_failed_look_ups.saturating_add(1);
        }
        Ok(addresses)
    }

    pub(crate) fn send(&mut self, fd: i32, mut message: Outbound<'_>) -> Result<usize, Error> {
        let protocol = self.net.protocol(fd);
        let is_stream = protocol == Some(Protocol::Tcp);
        if protocol == Some(Protocol::Udp) {
            self.step.datagram_bytes += message.length() + DATAGRAM_OVERHEAD;
            if self.step.datagram_bytes > MAX_DATAGRAM_BYTES {
                self.refuse(FLOODS);
                return Ok(message.length());
            }
        }
        if is_stream && self.splits_writes && self.rng.word().is_multiple_of(4) {
            message.max_bytes = self.rng.index(message.length()).map_or(0, |index| index + 1);
        }
        self.net.send(fd, &message)
    }
}

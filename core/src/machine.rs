//! The [`Machine`] trait, its inputs and its effects. Every protocol is written in these terms.
//!
//! The result of a step depends only on the machine's state, its configuration, the input, the clock readings and the
//! random numbers.
//!
//! - **Start.** [`Machine::boot`] is the only constructor. A crash drops the machine, and a restart boots a new one
//!   from the disks. So the fields of the struct are exactly the volatile state.
//! - **Steps.** A step is atomic and returns an ordered list of effects. A host may crash the process after any prefix
//!   of that list, or delay the rest. This models a pause between a lease check and the write that depends on it.
//! - **Order.** Messages are not ordered against disk operations. If a record must be durable before other nodes hear
//!   of it, the machine syncs first and sends when the sync completes.
//! - **Tickets and timers.** Both are small values chosen by the protocol. They tell the handler how to continue.
//!   Completions may be stale, so the handler compares them with its current state.
//! - **Timer windows.** The host chooses the time at random within the window, so a machine needs no jitter of its own.
//! - **Facts.** A machine reports what it believes, and checkers compare this with the evidence. A machine never reads
//!   its facts back.
//!
//! The [documentation of the crate](crate) shows a complete machine.

mod context;
mod rare_paths;

pub use context::Context;

use crate::{
    Activity, CallId, DiskError, DiskImage, DiskPlace, DiskSlot, FingerprintHasher, Life,
    LocalTime, NodeId, NodePart, NodeSet, ProcessId, RecordRange, SlotContent, Span, StableHash,
    Volume, WaitingTask, WallTime,
};
use alloc::boxed::Box;
use alloc::vec::Vec;
use core::fmt::{Arguments, Debug};
use core::num::NonZeroU32;
use core::ops::Range;

/// The traits that all messages, records, timers and similar types of a machine need.
pub trait MachineData: Clone + Debug + StableHash + Send + Sync + 'static {}
impl<T: Clone + Debug + StableHash + Send + Sync + 'static> MachineData for T {}

/// A value that a service stores or agrees on for its clients without interpreting it.
pub trait OpaqueValue: MachineData + Copy + Eq {}
impl<T: MachineData + Copy + Eq> OpaqueValue for T {}

pub(crate) const STOPS_ON_REQUEST: &str = "it was asked to stop";

/// A protocol as a pure state machine.
#[doc(alias("actor", "state machine", "sans-io"))]
pub trait Machine: Debug + Sized + 'static {
    /// The immutable configuration of the process.
    type Config: Debug + 'static;
    /// A message to another process.
    type Message: MachineData;
    /// The name of a timer. At most one timer of each name is armed.
    type Timer: MachineData + PartialEq;
    /// The content of a disk slot.
    type Record: MachineData;
    /// The name of a disk operation. It returns with the completion and tells the machine how to continue.
    #[doc(alias = "completion token")]
    type Ticket: MachineData;
    /// A request of a client.
    type Call: MachineData;
    /// An answer to a client.
    type Reply: MachineData;
    /// A message to another process of the same node.
    type Notice: MachineData;
    /// A belief of the machine, reported to checkers.
    type Fact: MachineData;

    /// Starts the machine from the local volumes. At the first start the image holds only what the deployment wrote.
    fn boot(
        config: &Self::Config,
        image: &DiskImage<Self::Record>,
        cx: &mut Context<'_, Self>,
    ) -> Self;

    /// Handles one input.
    fn step(&mut self, config: &Self::Config, input: Input<Self>, cx: &mut Context<'_, Self>);

    /// Handles the fault `signal_term`, which asks the process to stop. The machine may first hand its work over, in this step and in
    /// later ones, and then calls [`Context::halt`]. By default it does so at once. It is killed when the fault's grace time is over.
    #[doc(alias("SIGTERM", "shutdown"))]
    fn on_stop_request(&mut self, config: &Self::Config, cx: &mut Context<'_, Self>) {
        let _ = config;
        cx.halt(STOPS_ON_REQUEST);
    }

    /// Returns the size of a message, for simulated links with a limited bandwidth. `None` stands for a small message.
    #[must_use]
    fn message_bytes(message: &Self::Message) -> Option<u64> {
        let _ = message;
        None
    }

    /// Returns the tasks or threads that wait, if the machine runs a program that has some. The simulator asks at the end of a
    /// run in which [`Preview::follows_tasks`] was true, to explain a hang.
    fn waiting_tasks(&self) -> Vec<WaitingTask> {
        Vec::new()
    }
}

/// A type without values, for machines that do not use one of the associated types.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Never {}

/// An event that a process handles.
#[derive(Debug)]
pub enum Input<M: Machine> {
    /// A message arrived. It may be old, duplicated or out of order.
    Message {
        /// The sender.
        from: ProcessId,
        /// The content.
        message: M::Message,
    },
    /// An armed timer fired. It is no longer armed.
    Timer(M::Timer),
    /// A disk operation completed.
    Disk {
        /// The ticket of the operation.
        ticket: M::Ticket,
        /// The result.
        outcome: DiskOutcome<M::Record>,
    },
    /// A client sent a request.
    Call {
        /// The identifier to use in replies.
        id: CallId,
        /// The request.
        call: M::Call,
    },
    /// A notice arrived from another process of the same node.
    Notice {
        /// The sender.
        from: NodePart,
        /// The content.
        notice: M::Notice,
    },
    /// Another process of the same node ended by a crash, halt or kill. It may already have restarted. No notice from
    /// the ended life arrives after this.
    Exited {
        /// The process that ended.
        part: NodePart,
        /// The life that ended.
        life: Life,
    },
}

/// The result of a disk operation.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum DiskOutcome<R> {
    /// All writes issued on the volume before the sync are durable, except those whose failure another sync has
    /// reported.
    Synced,
    /// The content of the slot. It is boxed because reads are rare and a large variant would make every input larger.
    Read(Box<SlotContent<R>>),
    /// The operation failed. The writes that it covered may be durable now, become durable later, or be lost.
    Failed(DiskError),
}

impl<R> DiskOutcome<R> {
    /// Converts the content that a read returned.
    pub(crate) fn map<S>(
        self,
        map: impl FnOnce(SlotContent<R>) -> SlotContent<S>,
    ) -> DiskOutcome<S> {
        match self {
            Self::Synced => DiskOutcome::Synced,
            Self::Read(content) => DiskOutcome::Read(Box::new(map(*content))),
            Self::Failed(error) => DiskOutcome::Failed(error),
        }
    }
}

/// The period in which an armed timer fires, counted from now on the node's monotonic clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Window {
    /// The earliest time.
    pub min: Span,
    /// The latest time. A paused or busy process may handle the timer later.
    pub max: Span,
}

impl Window {
    /// Returns a window that allows only one time.
    #[must_use]
    pub const fn exactly(span: Span) -> Self {
        Self { min: span, max: span }
    }

    /// Returns the window from `min` to `max`.
    ///
    /// # Panics
    /// If `max` is below `min`.
    #[must_use]
    pub fn between(min: Span, max: Span) -> Self {
        assert!(min <= max, "a window must not end before it starts");
        Self { min, max }
    }
}

/// The reason for a halt, as text for the trace.
pub type HaltReason = &'static str;

/// An action of a machine, carried out by its host.
#[derive(Debug)]
pub enum Effect<M: Machine> {
    /// Sends a message. It may be lost, duplicated or delayed.
    Send {
        /// The receiver.
        to: ProcessId,
        /// The content.
        message: M::Message,
    },
    /// Arms a timer. If the timer is already armed, the new window replaces the old one.
    Arm {
        /// The name of the timer.
        timer: M::Timer,
        /// The period in which it fires.
        window: Window,
    },
    /// Disarms a timer. It does not fire unless it is armed again.
    Cancel(M::Timer),
    /// Reads one slot.
    Read {
        /// The slot to read.
        at: DiskPlace,
        /// The ticket that returns with the completion.
        ticket: M::Ticket,
    },
    /// Writes consecutive slots. The write is durable after a later sync.
    Write {
        /// The first slot.
        at: DiskPlace,
        /// The records, in slot order.
        records: RecordRange<M::Record>,
    },
    /// Empties slots. Like a write, this is durable after a later sync.
    Erase {
        /// The volume.
        volume: Volume,
        /// The slots.
        slots: Range<DiskSlot>,
    },
    /// Makes every earlier write and erase on the volume durable.
    Sync {
        /// The volume.
        volume: Volume,
        /// The ticket that returns with the completion.
        ticket: M::Ticket,
    },
    /// Answers a client. A request may be answered more than once.
    Reply {
        /// The request.
        call: CallId,
        /// The answer.
        reply: M::Reply,
    },
    /// Sends a notice to another process of this node. It may be lost or delayed.
    #[doc(alias("local message", "IPC"))]
    Notify {
        /// The receiver.
        to: NodePart,
        /// The content.
        notice: M::Notice,
    },
    /// Starts a process of this node. It has no effect if the process is running.
    Spawn(NodePart),
    /// Ends a process of this node. [`Input::Exited`] always follows, even if the process was not running.
    Kill(NodePart),
    /// Sets the node's watchdog. The node is reset after this time, even while it is paused, unless the watchdog is set
    /// again before. `None` switches it off.
    Watchdog(Option<Span>),
    /// Reports a belief to checkers.
    Fact(M::Fact),
    /// Reports that a rare branch was reached.
    Probe(&'static str),
    /// Ends this process because it cannot continue safely.
    Halt(HaltReason),
}

impl<M: Machine> Clone for Effect<M> {
    fn clone(&self) -> Self {
        match self {
            Self::Send { to, message } => Self::Send { to: *to, message: message.clone() },
            Self::Arm { timer, window } => Self::Arm { timer: timer.clone(), window: *window },
            Self::Cancel(timer) => Self::Cancel(timer.clone()),
            Self::Read { at, ticket } => Self::Read { at: *at, ticket: ticket.clone() },
            Self::Write { at, records } => Self::Write { at: *at, records: records.clone() },
            Self::Erase { volume, slots } => Self::Erase { volume: *volume, slots: slots.clone() },
            Self::Sync { volume, ticket } => Self::Sync { volume: *volume, ticket: ticket.clone() },
            Self::Reply { call, reply } => Self::Reply { call: *call, reply: reply.clone() },
            Self::Notify { to, notice } => Self::Notify { to: *to, notice: notice.clone() },
            Self::Spawn(part) => Self::Spawn(*part),
            Self::Kill(part) => Self::Kill(*part),
            Self::Watchdog(after) => Self::Watchdog(*after),
            Self::Fact(fact) => Self::Fact(fact.clone()),
            Self::Probe(name) => Self::Probe(name),
            Self::Halt(reason) => Self::Halt(reason),
        }
    }
}

impl<M: Machine> StableHash for Effect<M> {
    fn fold(&self, into: &mut FingerprintHasher) {
        match self {
            Self::Send { to, message } => (0_u8, *to, message).fold(into),
            Self::Arm { timer, window } => (1_u8, timer, *window).fold(into),
            Self::Cancel(timer) => (2_u8, timer).fold(into),
            Self::Read { at, ticket } => (3_u8, *at, ticket).fold(into),
            Self::Write { at, records } => (4_u8, *at, records).fold(into),
            Self::Erase { volume, slots } => (5_u8, *volume, slots).fold(into),
            Self::Sync { volume, ticket } => (6_u8, *volume, ticket).fold(into),
            Self::Reply { call, reply } => (7_u8, *call, reply).fold(into),
            Self::Notify { to, notice } => (8_u8, *to, notice).fold(into),
            Self::Spawn(part) => (9_u8, *part).fold(into),
            Self::Kill(part) => (10_u8, *part).fold(into),
            Self::Watchdog(after) => (11_u8, *after).fold(into),
            Self::Fact(fact) => (12_u8, fact).fold(into),
            Self::Probe(name) => (13_u8, *name).fold(into),
            Self::Halt(reason) => (14_u8, *reason).fold(into),
        }
    }
}

/// The demand on the condition of an assertion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Assertion {
    /// It is true each time.
    Always,
    /// It is true at least once, in some run.
    Sometimes,
}

/// What a simulator would answer in this step. It is for a machine that runs foreign code without its [`Context`]. That machine
/// still calls [`Context::wall`] and [`Context::has_bug`] afterwards if the code has asked, so that the use counts.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Preview {
    /// The reading of the wall clock.
    pub wall: WallTime,
    /// The name of the planted bug.
    pub planted_bug: Option<&'static str>,
    /// Decides the rare paths of this step. The machine passes each answer to [`Context::count_rare_path`].
    #[doc(hidden)]
    pub rare_paths: RarePathDice,
    /// All nodes that run processes.
    pub nodes: NodeSet,
    /// The true time since the start, only for logs.
    pub elapsed: Span,
    /// True if notes are read. It must not change any effect.
    pub is_traced: bool,
    /// True if [`Context::tell`] has a reader. It must not change any effect.
    pub tells_activities: bool,
    /// True if the simulator will ask for [`Machine::waiting_tasks`]. It must not change any effect.
    pub follows_tasks: bool,
    /// The number of times that each node has restarted with another address.
    pub address_changes: AddressChanges,
    /// True if partitions separate this node from all others, so that it reaches no name server either.
    pub is_cut_off: bool,
    /// True if [`Context::has_fault`] would now say that the process has no free descriptor.
    pub lacks_descriptors: bool,
    /// The stopped nodes whose host names do not resolve.
    pub unknown_names: NodeSet,
    /// False if [`Context::file_error`] is sure to return `None` in this step.
    pub has_disk_faults: bool,
    /// The fault that lets the threads of this node rest, if one lasts.
    pub thread_rests: Option<ThreadRests>,
    /// True if the processes of a real program are paused, so that this step is only for their kernel.
    pub is_paused: bool,
}

/// A fault that lets single threads of real programs rest.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct ThreadRests {
    /// It chooses the places and the lengths of the rests.
    pub seed: u64,
    /// The time until the fault ends, and each rest with it.
    pub time_left: Span,
}

/// For each node, the number of times that it has restarted with another address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AddressChanges([u8; NodeSet::CAPACITY as usize]);

impl Default for AddressChanges {
    fn default() -> Self {
        Self([0; NodeSet::CAPACITY as usize])
    }
}

impl AddressChanges {
    /// The highest count. The addresses of a node differ only in their last byte, which is from 1 to 254.
    pub const MAX: u8 = 253;

    /// Returns the count of a node.
    #[must_use]
    pub fn of(&self, node: NodeId) -> u8 {
        self.0.get(node.index()).copied().unwrap_or(0)
    }

    /// Adds 1 to the count of a node, unless it has reached [`Self::MAX`].
    pub fn add(&mut self, node: NodeId) {
        if let Some(count) = self.0.get_mut(node.index()) {
            *count = Self::MAX.min(*count + 1);
        }
    }
}

/// The services that a host offers to a machine during a step. The trait is object safe.
///
/// Tests say something about production only if the host keeps these promises of the simulator:
///
/// - Effects are carried out in their order. No input arrives in the middle of a step.
/// - A message may be lost, late or duplicated, but never changed. Its `from` is true.
/// - A timer fires at most once, and never before its window. A new `Arm` of the same timer replaces the old one.
/// - A `Sync` ends with `Input::Disk` and its ticket. It says `Synced` only once all earlier changes of its volume are durable.
/// - The image for `boot` has each synced record. A record that may be torn needs a checksum, and is `Damaged` if that is wrong.
/// - Each `CallId` arrives at most once.
/// - [`Self::life`] grows with each start of the node, so it must be durable.
/// - After `Halt`, the node takes no further step until it starts anew.
pub trait Host<M: Machine> {
    /// Returns the node's monotonic clock. Its rate has an error. It may jump forward after a pause, and two readings
    /// within one step may differ.
    fn now(&mut self) -> LocalTime;
    /// Returns the node's wall clock. It may be set forward or back at any time.
    fn wall(&mut self) -> WallTime;
    /// Returns a random number below `bound`.
    fn pick(&mut self, bound: NonZeroU32) -> u32;
    /// Returns the current life of the process, as counted by its node.
    fn life(&mut self) -> Life {
        Life(1)
    }
    /// Accepts the next effect of the step.
    fn emit(&mut self, effect: Effect<M>);
    /// Judges an assertion. Real computers ignore it; it is judged when their recordings are.
    fn assert(&mut self, _kind: Assertion, _name: &'static str, _is_true: bool) {}
    /// Returns true if this bug is planted. On real computers none is.
    fn has_bug(&mut self, _name: &'static str) -> bool {
        false
    }
    /// Returns true if the rare path with this name is to be taken now. On real computers none is.
    fn rarely(&mut self, _name: &'static str) -> bool {
        false
    }
    /// Takes an answer that foreign code got from [`Preview`].
    #[doc(hidden)]
    fn count_rare_path(&mut self, _name: &'static str, _is_taken: bool) {}
    /// Only a simulator knows more than the wall clock.
    fn preview(&mut self) -> Preview {
        Preview { wall: self.wall(), ..Preview::default() }
    }
    /// Takes words for the explanation of this step.
    fn note(&mut self, _words: Arguments<'_>, _is_whole_step: bool) {}
    /// Takes an activity of a program, for the explanation of this step.
    fn tell(&mut self, _activity: Activity) {}
    /// Returns true if a fault of this class hits the request of this process. On real computers none does.
    fn has_fault(&mut self, _class: &'static str, _peer: ProcessId) -> bool {
        false
    }
    /// Returns the error that a fault gives an operation on a file. On real computers none does.
    fn file_error(&mut self, _operation: crate::FileOperation, _path: &str) -> Option<DiskError> {
        None
    }

    /// Emits [`Effect::Send`]. This method and the following ones let a host handle the most frequent effects without
    /// building and copying an [`Effect`]. They must behave exactly like [`Host::emit`].
    fn emit_send(&mut self, to: ProcessId, message: M::Message) {
        self.emit(Effect::Send { to, message });
    }
    /// Emits [`Effect::Arm`].
    fn emit_arm(&mut self, timer: M::Timer, window: Window) {
        self.emit(Effect::Arm { timer, window });
    }
    /// Emits [`Effect::Write`] for one record. The place comes in two parts, because those are passed in registers.
    fn emit_write(&mut self, volume: Volume, slot: DiskSlot, record: M::Record) {
        let at = DiskPlace { volume, slot };
        self.emit(Effect::Write { at, records: RecordRange::One(record) });
    }
    /// Emits [`Effect::Sync`].
    fn emit_sync(&mut self, volume: Volume, ticket: M::Ticket) {
        self.emit(Effect::Sync { volume, ticket });
    }
    /// Emits [`Effect::Notify`].
    fn emit_notify(&mut self, to: NodePart, notice: M::Notice) {
        self.emit(Effect::Notify { to, notice });
    }
}

/// Forwards methods to the host in the given field, for hosts that only convert effects. `emit` and the `emit_*` methods
/// are left out, so that every effect passes through the host's own `emit`.
macro_rules! forward_all_but_emit {
    ($host:ident) => {
        fn now(&mut self) -> $crate::LocalTime {
            self.$host.now()
        }

        fn wall(&mut self) -> $crate::WallTime {
            self.$host.wall()
        }

        fn pick(&mut self, bound: core::num::NonZeroU32) -> u32 {
            self.$host.pick(bound)
        }

        fn life(&mut self) -> $crate::Life {
            self.$host.life()
        }

        fn assert(&mut self, kind: $crate::Assertion, name: &'static str, is_true: bool) {
            self.$host.assert(kind, name, is_true);
        }

        fn has_bug(&mut self, name: &'static str) -> bool {
            self.$host.has_bug(name)
        }

        fn rarely(&mut self, name: &'static str) -> bool {
            self.$host.rarely(name)
        }

        fn count_rare_path(&mut self, name: &'static str, is_taken: bool) {
            self.$host.count_rare_path(name, is_taken);
        }

        fn preview(&mut self) -> $crate::Preview {
            self.$host.preview()
        }

        fn note(&mut self, words: core::fmt::Arguments<'_>, is_whole_step: bool) {
            self.$host.note(words, is_whole_step);
        }

        fn tell(&mut self, activity: $crate::Activity) {
            self.$host.tell(activity);
        }

        fn has_fault(&mut self, class: &'static str, peer: $crate::ProcessId) -> bool {
            self.$host.has_fault(class, peer)
        }

        fn file_error(
            &mut self,
            operation: $crate::FileOperation,
            path: &str,
        ) -> Option<$crate::DiskError> {
            self.$host.file_error(operation, path)
        }
    };
}
pub(crate) use forward_all_but_emit;

#[doc(hidden)]
pub use rare_paths::{RarePathDice, RareSites};

//! What a machine calls during a step.

use super::{Assertion, Effect, HaltReason, Host, Machine, Preview, Window};
use crate::{
    CallId, DiskPlace, DiskSlot, Life, LocalTime, NodePart, NodeSet, ProcessId, RecordRange, Span,
    Volume, WallTime,
};
use core::fmt::Arguments;
use core::num::NonZeroU32;
use core::ops::Range;

/// Access to the host for one step of a process.
pub struct Context<'h, M: Machine> {
    me: ProcessId,
    host: &'h mut dyn Host<M>,
}

impl<'h, M: Machine> Context<'h, M> {
    /// Creates the context for one step of the process `me`.
    pub fn new(me: ProcessId, host: &'h mut dyn Host<M>) -> Self {
        Self { me, host }
    }

    /// Returns the process that handles the step.
    #[must_use]
    pub fn me(&self) -> ProcessId {
        self.me
    }

    /// Returns the current life of the process. Like a process number of an operating system it names one run of the
    /// program, but it is never reused.
    #[doc(alias = "incarnation")]
    pub fn life(&mut self) -> Life {
        self.host.life()
    }

    /// Reads the node's monotonic clock.
    pub fn now(&mut self) -> LocalTime {
        self.host.now()
    }

    /// Reads the node's wall clock.
    pub fn wall(&mut self) -> WallTime {
        self.host.wall()
    }

    /// Returns a random number below `bound`. Machines have no other source of randomness.
    #[doc(alias("rng", "random"))]
    pub fn pick(&mut self, bound: NonZeroU32) -> u32 {
        self.host.pick(bound)
    }

    /// Sends `message` to `to`.
    pub fn send(&mut self, to: ProcessId, message: M::Message) {
        self.host.emit_send(to, message);
    }

    /// Sends `message` to the main process of each of these nodes, also to its own if that is among them.
    pub fn broadcast(&mut self, to: NodeSet, message: M::Message) {
        for node in to.iter() {
            self.send(ProcessId::main(node), message.clone());
        }
    }

    /// Arms `timer` for `window`. If it is already armed, the new window replaces the old one.
    #[doc(alias("set_timer", "timeout"))]
    pub fn arm(&mut self, timer: M::Timer, window: Window) {
        self.host.emit_arm(timer, window);
    }

    /// Disarms `timer`.
    pub fn cancel(&mut self, timer: M::Timer) {
        self.host.emit(Effect::Cancel(timer));
    }

    /// Reads the slot at `at`. The result arrives with `ticket`.
    pub fn read(&mut self, at: DiskPlace, ticket: M::Ticket) {
        self.host.emit(Effect::Read { at, ticket });
    }

    /// Writes one record. It is durable after a later sync.
    pub fn write(&mut self, at: DiskPlace, record: M::Record) {
        self.host.emit_write(at.volume, at.slot, record);
    }

    /// Writes consecutive records. A power failure may keep some of them and lose the others.
    pub fn write_range(&mut self, at: DiskPlace, records: impl IntoIterator<Item = M::Record>) {
        self.host
            .emit(Effect::Write { at, records: RecordRange::Many(records.into_iter().collect()) });
    }

    /// Empties a range of slots. This is durable after a later sync.
    pub fn erase(&mut self, volume: Volume, slots: Range<DiskSlot>) {
        self.host.emit(Effect::Erase { volume, slots });
    }

    /// Makes every earlier write on `volume` durable. The result arrives with `ticket`.
    #[doc(alias = "fsync")]
    pub fn sync(&mut self, volume: Volume, ticket: M::Ticket) {
        self.host.emit_sync(volume, ticket);
    }

    /// Answers the client's request `call`.
    pub fn reply(&mut self, call: CallId, reply: M::Reply) {
        self.host.emit(Effect::Reply { call, reply });
    }

    /// Sends `notice` to another process of this node.
    #[doc(alias("local message", "IPC"))]
    pub fn notify(&mut self, to: NodePart, notice: M::Notice) {
        self.host.emit_notify(to, notice);
    }

    /// Starts a process of this node.
    pub fn spawn(&mut self, part: NodePart) {
        self.host.emit(Effect::Spawn(part));
    }

    /// Ends a process of this node. [`Input::Exited`](super::Input::Exited) always follows.
    pub fn kill(&mut self, part: NodePart) {
        self.host.emit(Effect::Kill(part));
    }

    /// Sets the node's watchdog, or switches it off with `None`.
    pub fn watchdog(&mut self, after: Option<Span>) {
        self.host.emit(Effect::Watchdog(after));
    }

    /// Reports a belief to checkers.
    pub fn fact(&mut self, fact: M::Fact) {
        self.host.emit(Effect::Fact(fact));
    }

    /// Reports that a rare branch was reached.
    #[doc(alias("coverage", "reachability assertion"))]
    pub fn probe(&mut self, name: &'static str) {
        self.host.emit(Effect::Probe(name));
    }

    /// Fails the run if `condition` is false. After a fault has ended the process in this step, it has no effect.
    pub fn always(&mut self, condition: bool, name: &'static str) {
        self.host.assert(Assertion::Always, name, condition);
    }

    /// Requires that `condition` is true at least once in all runs of a test. This shows that the faults reach a rare case.
    pub fn sometimes(&mut self, condition: bool, name: &'static str) {
        self.host.assert(Assertion::Sometimes, name, condition);
    }

    /// Returns true if the run plants the bug with this name, to show that a check catches it.
    pub fn has_bug(&mut self, name: &'static str) -> bool {
        self.host.has_bug(name)
    }

    /// Returns true at times in a run with random faults, so that the code takes a rare but legal path, such as an early snapshot.
    ///
    /// Each name is on in a third of the seeds, and is then true in 3, 25 or 60 % of its calls. The answer is always false in the
    /// calm phase, late in a long wait for service, in a search, in a recording and on real computers.
    #[doc(alias = "buggify")]
    pub fn rarely(&mut self, name: &'static str) -> bool {
        self.host.rarely(name)
    }

    /// Counts an answer that foreign code got from [`Preview`].
    #[doc(hidden)]
    pub fn count_rare_path(&mut self, name: &'static str, is_taken: bool) {
        self.host.count_rare_path(name, is_taken);
    }

    /// Returns true if a `loss` with this class hits now, on the link to `peer`. So a service has faults of its own, such as a
    /// refused request, which scenarios list and reductions remove.
    pub fn has_fault(&mut self, class: &'static str, peer: ProcessId) -> bool {
        self.host.has_fault(class, peer)
    }

    /// Returns the error that a fault of the disk gives a system call of a real program now. Unlike a machine, a program learns
    /// at once that a read or a write has failed.
    pub fn file_error(
        &mut self,
        operation: crate::FileOperation,
        path: &str,
    ) -> Option<crate::DiskError> {
        self.host.file_error(operation, path)
    }

    /// See [`Preview`].
    pub fn preview(&mut self) -> Preview {
        self.host.preview()
    }

    /// Adds words to this step in the explanation of a failure. Unlike a fact, they never change a run.
    pub fn note(&mut self, words: Arguments<'_>) {
        self.host.note(words, false);
    }

    /// Like [`Self::note`], but the words stand in place of the step's input and effects.
    pub fn retell(&mut self, words: Arguments<'_>) {
        self.host.note(words, true);
    }

    /// Tells what the program in this machine has seen or done, just before the effects that carry it out. Once a machine has told
    /// anything, explanations show its activities in place of its packets, sectors and timers.
    pub fn tell(&mut self, activity: crate::Activity) {
        self.host.tell(activity);
    }

    /// Ends this process. Later effects of the step are not carried out.
    pub fn halt(&mut self, reason: HaltReason) {
        self.host.emit(Effect::Halt(reason));
    }

    /// Returns the host, for machines that act as a host of another machine.
    pub(crate) fn host(&mut self) -> &mut dyn Host<M> {
        self.host
    }
}

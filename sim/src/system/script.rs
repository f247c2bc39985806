//! Scripts: closures that drive the beginning of a run.

use crate::check::{ErasedCluster, View};
use crate::cluster::Sent;
use crate::cluster::clock::TrueTime;
use crate::scenario::Fault;
use interregnum_core::mixed::AnyMachine;
use interregnum_core::{CallId, Machine, ProcessId};

/// Drives a run. An error is the reason why it gives up, which makes the run inconclusive.
pub type Play<M> = dyn Fn(&mut dyn Stage<M>) -> Result<(), String> + Send + Sync;

/// A script, for the scenarios that name it.
pub struct Script<M: Machine> {
    /// The value of `script` in a scenario.
    pub name: &'static str,
    /// The closure.
    pub play: Box<Play<M>>,
}

/// Returns true for the messages to hold.
pub type MessageTest<T> = Box<dyn Fn(Sent<'_, T>) -> bool>;

/// Stands for the messages that a script holds back.
#[derive(Debug)]
#[must_use = "the messages are held until the script ends, unless it calls `release` or `discard`"]
pub struct Hold(pub(crate) usize);

/// Stands for a fault that a script has begun.
#[derive(Debug)]
pub struct BegunFault(pub(crate) u32);

/// A run as its script sees it. If the run ends in one of these methods, that method unwinds the script.
pub trait Stage<M: Machine> {
    /// Returns the present state of the cluster.
    fn view(&self) -> View<'_, M>;
    /// Handles the next event. Returns false if none is left before `deadline`, which is then the present time.
    fn advance(&mut self, deadline: TrueTime) -> bool;
    /// Keeps each message for which `test` is true from its receiver.
    fn hold(&mut self, test: MessageTest<M::Message>) -> Hold;
    /// Returns the messages of a hold that would have arrived by now, in that order.
    fn held(&self, hold: &Hold) -> Vec<Sent<'_, M::Message>>;
    /// Ends a hold. Its messages are the next events.
    fn release(&mut self, hold: Hold);
    /// Ends a hold, and loses its messages.
    fn discard(&mut self, hold: Hold);
    /// Begins a fault now.
    fn begin(&mut self, fault: Fault) -> BegunFault;
    /// Ends a fault now, unless it has ended.
    fn end(&mut self, fault: BegunFault);
    /// Makes a call, as a new client.
    fn call(&mut self, to: ProcessId, call: M::Call) -> CallId;
    /// Returns the first reply to such a call, if one has arrived.
    fn reply(&self, call: CallId) -> Option<&M::Reply>;
    /// Lets the clients of the workload begin. Otherwise they wait for the end of the script.
    fn start_clients(&mut self);
}

impl ErasedCluster for &mut dyn Stage<AnyMachine> {
    fn erased_view(&self) -> View<'_, AnyMachine> {
        self.view()
    }
}

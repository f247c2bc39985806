//! Scripts, which drive the beginning of each run.

use crate::simulation::Simulation;
use crate::state_checks::Cluster;
use interregnum_core::mixed::{AnyMachine, Erased};
use interregnum_core::{CallId, Machine, NodeId, ProcessId, Span};
use interregnum_sim::check::TypedCluster;
use interregnum_sim::cluster::Sent;
use interregnum_sim::cluster::property_time::PropertyTime;
use interregnum_sim::scenario::Fault;
use interregnum_sim::system::script::{BegunFault, Hold, Script, Stage};
use std::fmt::{self, Debug};
use std::marker::PhantomData;
use std::panic::Location;

/// # Scripts
impl<M: Machine> Simulation<M> {
    /// Lets `play` drive the beginning of each run, to reach a state that random faults seldom reach. The clients and the faults
    /// of the test begin when it returns. Invariants apply throughout, and a panic of the script fails the run.
    ///
    /// An error makes the run inconclusive. It says that this seed has not led to the wanted state.
    ///
    /// # Examples
    /// Node 0 learns the highest id although nothing from node 2 reaches it. [`Self::new`] shows the machine `Gossip`.
    ///
    /// ```
    /// # use interregnum_testkit::gossip::Gossip;
    /// # use interregnum_testkit::prelude::*;
    /// Simulation::<Gossip>::new(3, |_, nodes| nodes)
    ///     .script("node 1 passes the id on", |run| {
    ///         let direct = run.hold(|sent| sent.from.node == NodeId(2) && sent.to.node == NodeId(0));
    ///         run.until(Span::secs(1), |run| run.node(NodeId(0)).highest == NodeId(2))?;
    ///         run.discard(direct);
    ///         Ok(())
    ///     })
    ///     .assert_holds(0..20);
    /// ```
    pub fn script(
        mut self,
        name: &'static str,
        play: impl Fn(&mut ScriptedRun<'_, M>) -> ScriptResult + Send + Sync + 'static,
    ) -> Self {
        let play = move |stage: &mut dyn Stage<AnyMachine>| {
            let clocks = PropertyTime::begin(NodeId(0), stage.view());
            play(&mut ScriptedRun { stage: TypedCluster(stage), clocks, machine: PhantomData })
        };
        self.requests.script = Some(name);
        Self { script: Some(Script { name, play: Box::new(play) }), ..self }
    }
}

/// The result of a script, or of one of its waits. An error is the reason why the script gives up.
pub type ScriptResult<T = ()> = Result<T, String>;

/// The result of a condition for which a script waits: a `bool`, or an `Option` with a value that the script needs.
pub trait Awaited {
    /// The result of the wait.
    type Value;

    /// Returns `None` while the wait goes on.
    fn value(self) -> Option<Self::Value>;
}

impl Awaited for bool {
    type Value = ();

    fn value(self) -> Option<()> {
        self.then_some(())
    }
}

impl<T> Awaited for Option<T> {
    type Value = T;

    fn value(self) -> Self {
        self
    }
}

/// A run, as its [script](Simulation::script) sees it. Time passes only in [`Self::until`] and [`Self::pass`].
///
/// If a property fails, the method that has caused it does not return.
pub struct ScriptedRun<'s, M: Machine> {
    stage: TypedCluster<&'s mut dyn Stage<AnyMachine>>,
    /// Lets the script's own code read simulated clocks in a test of tokio programs.
    clocks: Option<PropertyTime>,
    machine: PhantomData<M>,
}

impl<M: Machine> Debug for ScriptedRun<'_, M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ScriptedRun").field("now", &self.stage.0.view().now()).finish()
    }
}

impl<M: Machine> ScriptedRun<'_, M> {
    /// Calls a method of the stage in which machines may take steps.
    fn drive<T>(&mut self, method: impl FnOnce(&mut dyn Stage<AnyMachine>) -> T) -> T {
        self.clocks = None;
        let result = method(self.stage.0);
        self.clocks = PropertyTime::begin(NodeId(0), self.stage.0.view());
        result
    }
}

/// # Time
impl<M: Machine> ScriptedRun<'_, M> {
    /// Lets the run go on until `condition` returns true, or a value. It is asked at once, and after each event.
    ///
    /// # Errors
    /// Fails if that does not happen within `timeout`. The error names the line of this call.
    #[track_caller]
    pub fn until<A: Awaited>(
        &mut self,
        timeout: Span,
        mut condition: impl FnMut(&Self) -> A,
    ) -> ScriptResult<A::Value> {
        let deadline = self.stage.0.view().now().after(timeout);
        loop {
            if let Some(value) = condition(self).value() {
                return Ok(value);
            }
            if !self.drive(|stage| stage.advance(deadline)) {
                return Err(format!("it waited {timeout} in vain, at {}", Location::caller()));
            }
        }
    }

    /// Lets the run go on for this time.
    pub fn pass(&mut self, time: Span) {
        let deadline = self.stage.0.view().now().after(time);
        while self.drive(|stage| stage.advance(deadline)) {}
    }
}

/// # Nodes
impl<M: Machine> ScriptedRun<'_, M> {
    /// Returns the nodes that run, as an invariant sees them.
    #[must_use]
    pub fn cluster(&self) -> Cluster<'_, M> {
        Cluster::of_all(self.stage.view())
    }

    /// Returns the state of a node.
    ///
    /// # Panics
    /// If the node is down. `cluster().get(node)` returns `None` then.
    #[must_use]
    #[track_caller]
    pub fn node(&self, node: NodeId) -> &M {
        match self.cluster().get(node) {
            Some(machine) => machine,
            None => panic!("the script reads {node}, which does not run"),
        }
    }

    /// Returns the first running node for which `test` is true.
    pub fn find(&self, mut test: impl FnMut(&M) -> bool) -> Option<NodeId> {
        self.cluster().nodes().find(|(_, machine)| test(machine)).map(|(node, _)| node)
    }
}

/// # Messages
impl<M: Machine> ScriptedRun<'_, M> {
    /// Keeps each message for which `test` is true from its receiver, even if it is already on its way. On ordered links, the
    /// later messages wait behind it. A message that already waits at a paused node is not held, so begin the hold before the
    /// pause. The end of the script releases all messages.
    ///
    /// In a tokio test, `sent.message.get::<T>()` returns the value in a message of a `Mailbox`. Choose the packets of sockets
    /// by their nodes.
    pub fn hold(&mut self, test: impl Fn(Sent<'_, M::Message>) -> bool + 'static) -> Hold {
        self.stage.0.hold(Box::new(move |sent| test(sent.map(Erased::typed))))
    }

    /// Returns the messages of a hold that would have arrived by now, in that order.
    #[must_use]
    pub fn held(&self, hold: &Hold) -> Vec<Sent<'_, M::Message>> {
        self.stage.0.held(hold).into_iter().map(|sent| sent.map(Erased::typed)).collect()
    }

    /// Ends a hold. Its messages arrive as soon as time passes, unless another hold applies to them.
    pub fn release(&mut self, hold: Hold) {
        self.stage.0.release(hold);
    }

    /// Ends a hold, and loses the messages that it has [held](Self::held).
    pub fn discard(&mut self, hold: Hold) {
        self.drive(|stage| stage.discard(hold));
    }
}

/// # Faults
impl<M: Machine> ScriptedRun<'_, M> {
    /// Begins a fault now. It lasts until [`Self::end`], or for the time of its `lasting`, or else until the calm phase. If no
    /// node matches its target, the script gives up. A `Fault::clog` needs `lasting`.
    pub fn begin(&mut self, fault: Fault) -> BegunFault {
        self.drive(|stage| stage.begin(fault))
    }

    /// Ends a fault now. A node that it has stopped starts again. Messages that it has delayed keep their times.
    pub fn end(&mut self, fault: BegunFault) {
        self.drive(|stage| stage.end(fault));
    }
}

/// # Clients
impl<M: Machine> ScriptedRun<'_, M> {
    /// Sends a call to a node, once. All properties see it, as the call of a new client with a number from 1001.
    /// A script can make 9,000 calls.
    pub fn call(&mut self, to: NodeId, call: M::Call) -> CallId {
        self.drive(|stage| stage.call(ProcessId::main(to), Erased::new(call)))
    }

    /// Returns the first reply to a [call](Self::call), if one has arrived.
    /// To wait for it, write `run.until(timeout, |run| run.reply(call))?`.
    #[must_use]
    pub fn reply(&self, call: CallId) -> Option<M::Reply> {
        self.stage.0.reply(call).map(Erased::typed).cloned()
    }

    /// Lets the clients of the test begin now, and not only at the end of the script.
    pub fn start_clients(&mut self) {
        self.drive(|stage| stage.start_clients());
    }
}

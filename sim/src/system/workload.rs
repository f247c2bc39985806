//! Clients: the calls that they make, their timing, and their reactions to answers. Clients belong to the simulator and
//! never fail, but their calls and answers travel like messages.

use super::arrivals::Arrivals;
use crate::cluster::call_id;
use crate::cluster::clock::TrueTime;
use crate::cluster::event::Client;
use crate::cluster::rng::{RandomSource, SeededRng};
use interregnum_core::mixed::{AnyMachine, Erased};
use interregnum_core::{CallId, Machine, NodeSet, ProcessId, Span};

/// The behaviour of the clients of a run.
pub trait Workload<M: Machine> {
    /// Returns the number of clients. They are numbered from 0.
    fn clients(&self) -> u32;

    /// Called once when the run begins.
    fn begin(&mut self, context: &mut ClientContext<'_, M>);

    /// Called when a client's alarm goes off.
    fn on_wake(&mut self, client: Client, context: &mut ClientContext<'_, M>);

    /// Called when an answer reaches a client. A call can be answered several times, or never. The answer counts as
    /// service unless the workload calls [`ClientContext::not_served`].
    fn on_answer(
        &mut self,
        client: Client,
        id: CallId,
        reply: &M::Reply,
        context: &mut ClientContext<'_, M>,
    );

    /// Called just before [`Workload::on_calm`], with the nodes that the calm phase heals. The set is empty if too few nodes
    /// can serve.
    fn on_healed(&mut self, nodes: NodeSet) {
        let _ = nodes;
    }

    /// Called when the faults are over. The system must answer calls made from now on.
    fn on_calm(&mut self, context: &mut ClientContext<'_, M>) {
        let _ = context;
    }

    /// Returns true if the workload implements [`Self::on_wake_to_read`].
    #[doc(hidden)]
    fn can_stop_writing(&self) -> bool {
        false
    }

    /// Called in place of [`Self::on_wake`] while a fault `reads_only` hits the client.
    #[doc(hidden)]
    fn on_wake_to_read(&mut self, client: Client, context: &mut ClientContext<'_, M>) {
        self.on_wake(client, context);
    }
}

/// The clients that a fault `reads_only` hits.
pub(crate) struct Readers {
    pub(crate) fault_index: u32,
    /// Empty for all clients.
    pub(crate) clients: Vec<Client>,
}

/// A workload, with the state that its context needs.
pub(crate) struct RunningWorkload<M: Machine> {
    workload: Box<dyn Workload<M>>,
    rng: SeededRng,
    /// The number of calls that each client has made.
    pub(crate) calls_made: Vec<u32>,
    /// The actions that the workload requested and that are not yet carried out.
    pub(crate) actions: Vec<ClientAction<M>>,
    /// The kind of result that the workload has reported for the latest event.
    pub(crate) result: Option<ResultKind>,
    /// True if the workload has reported that the latest answer did no work.
    pub(crate) is_repeated_result: bool,
    pub(crate) readers: Vec<Readers>,
    /// False if the workload has reported that the latest answer did not serve its client.
    pub(crate) is_served: bool,
    /// `None` without `workload.rate`, and in the calm phase.
    pub(crate) arrivals: Option<Arrivals>,
}

impl<M: Machine> RunningWorkload<M> {
    pub(crate) fn new(workload: Box<dyn Workload<M>>, seed: u64) -> Self {
        let calls_made = vec![0; workload.clients() as usize];
        let rng = SeededRng::new(seed, RandomSource::Workload);
        Self {
            workload,
            rng,
            calls_made,
            actions: Vec::new(),
            result: None,
            is_repeated_result: false,
            readers: Vec::new(),
            is_served: true,
            arrivals: None,
        }
    }

    /// Returns the index of a present fault `reads_only` that this client obeys.
    pub(crate) fn fault_that_lets_read(&self, client: Client) -> Option<u32> {
        let is_hit = |it: &&Readers| it.clients.is_empty() || it.clients.contains(&client);
        let readers = self.readers.iter().find(is_hit)?;
        self.workload.can_stop_writing().then_some(readers.fault_index)
    }

    pub(crate) fn reseed(&mut self, seed: u64) {
        self.rng = SeededRng::new(seed, RandomSource::Workload);
        if let Some(arrivals) = &mut self.arrivals {
            arrivals.reseed(seed);
        }
    }

    /// Lets the workload handle an event. Returns false if it reports that an answer did not serve its client.
    pub(crate) fn handle(
        &mut self,
        now: TrueTime,
        callback: impl FnOnce(&mut dyn Workload<M>, &mut ClientContext<'_, M>),
    ) -> bool {
        let Self { workload, rng, calls_made, actions, .. } = self;
        let mut context = ClientContext {
            now,
            rng,
            calls_made,
            actions,
            served: true,
            result: None,
            is_repeated_result: false,
        };
        callback(&mut **workload, &mut context);
        self.result = context.result;
        self.is_repeated_result = context.is_repeated_result;
        self.is_served = context.served;
        self.is_served
    }
}

/// The actions available to clients: make a call, set an alarm, and report that an answer did not serve them.
#[derive(Debug)]
pub struct ClientContext<'a, M: Machine> {
    now: TrueTime,
    rng: &'a mut SeededRng,
    /// The number of calls that each client has made.
    calls_made: &'a mut [u32],
    pub(super) actions: &'a mut Vec<ClientAction<M>>,
    /// False if the answer that the workload is handling does not serve its client.
    served: bool,
    result: Option<ResultKind>,
    is_repeated_result: bool,
}

/// The kind of a request that has had a result. A store that refuses all updates can still answer reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResultKind {
    /// The request changes nothing.
    Read,
    /// An update that has changed nothing, such as a compare-and-set that has found another value.
    Mismatch,
    /// Any other request.
    Update,
}

#[derive(Debug)]
pub(crate) enum ClientAction<M: Machine> {
    Call { client: Client, id: CallId, to: ProcessId, call: M::Call },
    Wake { client: Client, after: Span },
    // Without arrivals, the client begins its next request after this time.
    Pause { client: Client, usual: Span },
    // A client waits for this time, which is longer than the limits of the system assume.
    WaitsLonger { time: Span },
}

impl<M: Machine> ClientContext<'_, M> {
    /// Returns true time. Clients have perfect clocks.
    #[must_use]
    pub const fn now(&self) -> TrueTime {
        self.now
    }

    /// Returns the clients' random generator.
    pub const fn rng(&mut self) -> &mut SeededRng {
        self.rng
    }

    /// Calls a process. The answers carry the returned id. Calls of clients that do not exist are not made.
    pub fn call(&mut self, client: Client, to: ProcessId, call: M::Call) -> CallId {
        let Some(call_count) = self.calls_made.get_mut(client.0 as usize) else {
            return call_id(client, 0);
        };
        *call_count = call_count.saturating_add(1);
        let id = call_id(client, *call_count);
        self.actions.push(ClientAction::Call { client, id, to, call });
        id
    }

    /// Reports that the answer handed to [`Workload::on_answer`] completed no request: it was a refusal, named another
    /// node, or came too late. The time without service then continues.
    pub const fn not_served(&mut self) {
        self.served = false;
    }

    /// Reports that the answer handed to [`Workload::on_answer`] is a result of this kind.
    #[doc(hidden)]
    pub const fn report_result(&mut self, kind: ResultKind) {
        self.result = Some(kind);
    }

    /// Reports that the present answer only repeats an earlier result. It has done no work, so it ends no outage.
    #[doc(hidden)]
    pub const fn report_repeated_result(&mut self) {
        self.is_repeated_result = true;
    }

    /// Sets the client's alarm. This replaces an earlier alarm.
    pub fn set_alarm(&mut self, client: Client, after: Span) {
        self.actions.push(ClientAction::Wake { client, after });
    }

    /// Sets the alarm of a client that has no open request, and that makes its next one when it wakes. If the scenario has a
    /// `workload.rate`, the client wakes when a request has arrived for it, and not after the pause.
    pub fn pause(&mut self, client: Client, usual: Span) {
        self.actions.push(ClientAction::Pause { client, usual });
    }
}

impl ClientContext<'_, AnyMachine> {
    /// Calls `act` with a context for the machine `M`, and takes over all that it has done. `actions` is an empty buffer.
    pub(super) fn with_typed<M: Machine>(
        &mut self,
        actions: &mut Vec<ClientAction<M>>,
        act: impl FnOnce(&mut ClientContext<'_, M>),
    ) {
        let Self { now, served, result, is_repeated_result, .. } = *self;
        let (rng, calls_made) = (&mut *self.rng, &mut *self.calls_made);
        let mut typed =
            ClientContext { now, rng, calls_made, actions, served, result, is_repeated_result };
        act(&mut typed);
        self.served = typed.served;
        self.result = typed.result;
        self.is_repeated_result = typed.is_repeated_result;
        self.actions.extend(actions.drain(..).map(ClientAction::erased));
    }
}

impl<M: Machine> ClientAction<M> {
    fn erased(self) -> ClientAction<AnyMachine> {
        match self {
            Self::Call { client, id, to, call } => {
                ClientAction::Call { client, id, to, call: Erased::new(call) }
            }
            Self::Wake { client, after } => ClientAction::Wake { client, after },
            Self::Pause { client, usual } => ClientAction::Pause { client, usual },
            Self::WaitsLonger { time } => ClientAction::WaitsLonger { time },
        }
    }
}

/// Clients that wait for an answer before they make the next call. After a timeout, they make the next call anyway.
#[derive(Clone, Debug)]
pub struct ClosedLoop<F> {
    /// The number of clients.
    pub clients: u32,
    /// The time from an answer to the client's next call.
    pub pause: Span,
    /// The time that a client waits for an answer before it makes its next call.
    pub patience: Span,
    /// Makes one call.
    pub call: F,
}

impl<M: Machine, F: FnMut(Client, &mut ClientContext<'_, M>)> Workload<M> for ClosedLoop<F> {
    fn clients(&self) -> u32 {
        self.clients
    }

    fn begin(&mut self, context: &mut ClientContext<'_, M>) {
        for client in 0..self.clients {
            let first_pause = context.rng().between(Span::ZERO, self.pause);
            context.pause(Client(client), first_pause);
        }
    }

    fn on_wake(&mut self, client: Client, context: &mut ClientContext<'_, M>) {
        (self.call)(client, context);
        context.set_alarm(client, self.patience);
    }

    fn on_answer(
        &mut self,
        client: Client,
        _: CallId,
        _: &M::Reply,
        context: &mut ClientContext<'_, M>,
    ) {
        context.pause(client, self.pause);
    }
}

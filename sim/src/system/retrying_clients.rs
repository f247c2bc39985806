//! Clients that retry. Each client has one request at a time and tries one node after another until the request is
//! done.
//!
//! A client calls a node and waits. A node that does not serve can name one that does, and the client calls that node
//! at once. It does not follow a second hint in a row, so two stale hints cannot trap it. Without a usable hint, the
//! client waits briefly and calls the next node in turn. After a timeout it does so at once.
//!
//! A client gives a request up only under the fault `reads_only`. Without that fault, all clients end up repeating a write
//! during an outage, and the first of these writes may replace the value that shows a bug.
//!
//! If another request was in the way, the client tries the same node a second time. The node may well be able to serve.
//! A client that left at once could reach the only serving node at a bad moment each time.
//!
//! Some clients can be configured to stay with their node, like clients with an open connection or an old routing
//! table. They change nodes only if their node names another one. A node that does not know that it was replaced keeps
//! serving them.
//!
//! Adaptive clients wait longer while the system is slow. Otherwise their retries would add to its load, and get in the way of
//! their own earlier calls.

#[cfg(test)]
mod tests;

use super::call_timeout::CallTimeout;
use super::{ClientContext, Workload};
use crate::cluster::event::Client;
use crate::cluster::rng::SeededRng;
use crate::scenario::Mistake;
use interregnum_core::{CallId, Machine, MachineData, NodeId, NodePart, ProcessId, Span};

/// The collisions of one request after which an adaptive client waits longer and longer.
const MAX_QUICK_RETRIES: u64 = 16;

/// The requests that the clients of one system make.
pub trait Requests {
    /// The type of a call.
    type Call: MachineData;
    /// The type of a reply.
    type Reply;

    /// Returns the client's next request. `request_number` counts from 1. When the client retries, it repeats the same
    /// call.
    fn next(&mut self, client: Client, request_number: u64, rng: &mut SeededRng) -> Self::Call;

    /// Returns a request that changes nothing, for a client that the fault `reads_only` hits. The client then gives up its open
    /// request, which may still take effect. With `None`, it keeps that request, and is silent until the fault ends.
    ///
    /// The method may raise `request_number`, to skip the numbers of requests that would be writes.
    fn next_read(
        &mut self,
        client: Client,
        request_number: &mut u64,
        rng: &mut SeededRng,
    ) -> Option<Self::Call> {
        let _ = (client, request_number, rng);
        None
    }

    /// Interprets a reply to the client's current request.
    fn meaning(&mut self, client: Client, reply: &Self::Reply) -> ReplyMeaning;

    /// Returns true if clients also follow a hint to a node that they do not call in turn, such as a worker behind a directory.
    fn follows_any_hint(&self) -> bool {
        false
    }

    /// Returns the process of a node that the client calls.
    fn part(&self, client: Client) -> NodePart {
        let _ = client;
        NodePart::MAIN
    }
}

/// The meaning of a reply for a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplyMeaning {
    /// The request is done, and the client continues with its next one. No other reply counts as service.
    Done,
    /// The request had no effect, or its effect is unknown. The client retries.
    Again {
        /// The node that may be able to serve the request.
        hint: Option<NodeId>,
    },
    /// Like `Again`, but because another request was in the way. The client calls the same node once more before it
    /// changes nodes.
    Collided,
}

/// The number of clients and their timing.
#[derive(Clone, Copy, Debug)]
pub struct ClientSettings {
    /// The number of clients.
    pub clients: u32,
    /// The number of clients that stay with their node when it does not answer. These are the last ones.
    pub staying: u32,
    /// The number of nodes that clients call in turn. These are the first ones.
    pub nodes: u8,
    /// The average pause of a client after a request.
    pub pause: Span,
    /// The longest time that a serving node takes to answer.
    pub answer: Span,
    /// The time that a client waits for an answer.
    pub timeout: Span,
}

impl ClientSettings {
    /// Returns the mistakes in these settings. They refer to the fields `clients`, `staying` and `timeout` of a
    /// workload.
    #[must_use]
    pub fn mistakes(&self) -> Vec<Mistake> {
        let Self { clients, staying, answer, timeout, .. } = self;
        let mut mistakes = Vec::new();
        if *staying > 0 && staying >= clients {
            let message = format!("found `{staying}`, expected fewer than the {clients} clients");
            let help =
                "clients that stay may wait forever, so at least one client must change nodes";
            mistakes.push(Mistake::new("workload.staying", message).with_help(help));
        }
        if *clients > 1000 {
            let message = format!("found `{clients}`, expected at most 1000");
            mistakes.push(Mistake::new("workload.clients", message));
        }
        if timeout < answer {
            let message = format!("found `{timeout}`, but an answer may take {answer}");
            let help = format!("make it at least {answer}, or leave it out");
            mistakes.push(Mistake::new("workload.timeout", message).with_help(help));
        }
        mistakes
    }

    /// Returns [`RetryingClients`] that make these requests.
    ///
    /// # Errors
    /// Returns the [`mistakes`](Self::mistakes) in these settings, if there are any.
    pub fn workload<M: Machine>(
        self,
        requests: impl Requests<Call = M::Call, Reply = M::Reply> + 'static,
    ) -> Result<Box<dyn Workload<M>>, Vec<Mistake>> {
        let mistakes = self.mistakes();
        if !mistakes.is_empty() {
            return Err(mistakes);
        }
        Ok(Box::new(RetryingClients::new(self, requests)))
    }

    /// Like [`Self::workload`], but the timeout of each client grows while answers come too late. It has its configured length
    /// again in the calm phase.
    ///
    /// # Errors
    /// Returns the [`mistakes`](Self::mistakes) in these settings, if there are any.
    pub fn adaptive_workload<M: Machine>(
        self,
        requests: impl Requests<Call = M::Call, Reply = M::Reply> + 'static,
    ) -> Result<Box<dyn Workload<M>>, Vec<Mistake>> {
        let mistakes = self.mistakes();
        if !mistakes.is_empty() {
            return Err(mistakes);
        }
        Ok(Box::new(RetryingClients { adapts: true, ..RetryingClients::new(self, requests) }))
    }

    /// Returns the number of clients that look for a serving node and must therefore be answered. These are the first
    /// ones.
    #[must_use]
    pub const fn roaming_count(&self) -> u32 {
        self.clients.saturating_sub(self.staying)
    }

    /// Returns the longest time that a client waits once a node serves. The time ends when the client gets an answer to
    /// a call that it made after that moment. Clients that stay with another node are excluded. `unhelpful_count` is
    /// the number of nodes that neither serve nor name the serving node.
    ///
    /// The number of attempts is bounded although nodes may name each other forever. After one hint, the client calls
    /// the next node in turn, and hints do not change the turn. So it reaches a helpful node after at most
    /// `unhelpful_count` turns. Each of these counts as two attempts, one to the node and one to the node that it
    /// names. Three more attempts are the call that was under way and may be lost, the call to a node that names the
    /// serving one, and the call to the serving node.
    ///
    /// Example: node 3 serves, node 0 names node 1, node 1 names node 0, and node 2 names node 3. The client calls the
    /// nodes 0, 1, 1, 0, 2 and 3.
    ///
    /// Two pauses and two answers are added. The client may be pausing when a node begins to serve. If its first answer
    /// then belongs to an earlier call, it pauses again and makes its next request.
    #[must_use]
    pub fn longest_wait(&self, unhelpful_count: u8) -> Span {
        let longest_attempt = self.timeout + self.min_backoff().times(2);
        longest_attempt.times(2 * u64::from(unhelpful_count) + 3)
            + self.longest_pause().times(2)
            + self.answer.times(2)
    }

    /// Returns the longest pause. Pauses are uniformly random between zero and this, so their mean is `pause`.
    const fn longest_pause(&self) -> Span {
        self.pause.times(2)
    }

    /// Returns the shortest time that a client waits before it retries without a hint. The longest is twice as long.
    /// Both are short compared with the timeout, because they prolong each attempt in `longest_wait`.
    fn min_backoff(&self) -> Span {
        self.timeout.mul_div_floor(1, 16).max(Span::micros(100))
    }
}

/// The retrying clients of a run.
#[derive(Debug)]
pub struct RetryingClients<R: Requests> {
    settings: ClientSettings,
    requests: R,
    clients: Vec<ClientState<R::Call>>,
    /// True while the timeouts of the clients follow the system.
    adapts: bool,
}

#[derive(Debug)]
struct ClientState<C> {
    /// The number of its latest request.
    request_number: u64,
    /// The call that it repeats until the request is done. `None` while the client pauses.
    repeated_call: Option<C>,
    /// The first call for the request.
    first_call_id: Option<CallId>,
    /// The call that it is waiting for. `None` while it waits before a retry.
    awaited_call_id: Option<CallId>,
    current_node: u8,
    /// The node whose turn is next. Hints do not change it.
    next_node: u8,
    /// True if a hint sent the client to its current node.
    followed_hint: bool,
    /// True if the client tries this node for the second time because another request was in the way.
    is_second_try: bool,
    timeout: CallTimeout,
    /// The number of times that other requests were in the way of the present one.
    collision_count: u64,
}

impl<R: Requests> RetryingClients<R> {
    /// Creates clients that make these requests.
    pub fn new(settings: ClientSettings, requests: R) -> Self {
        let nodes = settings.nodes.max(1);
        let new_client = |client: u32| {
            let current_node = u8::try_from(client % u32::from(nodes)).unwrap_or(0);
            ClientState {
                request_number: 0,
                repeated_call: None,
                first_call_id: None,
                awaited_call_id: None,
                current_node,
                next_node: (current_node + 1) % nodes,
                followed_hint: false,
                is_second_try: false,
                timeout: CallTimeout::new(settings.timeout),
                collision_count: 0,
            }
        };
        let clients = (0..settings.clients).map(new_client).collect();
        Self { settings: ClientSettings { nodes, ..settings }, requests, clients, adapts: false }
    }

    /// Makes a call for the client's current request.
    fn call_node<M: Machine<Call = R::Call>>(
        &mut self,
        client: Client,
        context: &mut ClientContext<'_, M>,
    ) {
        let Some(state) = self.clients.get_mut(client.0 as usize) else { return };
        let Some(call) = state.repeated_call.clone() else { return };
        let to = ProcessId { node: NodeId(state.current_node), part: self.requests.part(client) };
        let id = context.call(client, to, call);
        state.first_call_id.get_or_insert(id);
        state.awaited_call_id = Some(id);
        if self.adapts {
            state.timeout.start(client, id, context);
        } else {
            context.set_alarm(client, self.settings.timeout);
        }
    }

    /// Prepares another attempt, because the node did not answer, cannot serve, or was tried twice. After a first collision, the
    /// client stays.
    fn turn_to_next_node(&mut self, client: Client) {
        let Some(state) = self.clients.get_mut(client.0 as usize) else { return };
        if state.awaited_call_id.is_some() {
            state.timeout.on_expiry();
        }
        let tries_again = state.is_second_try && state.awaited_call_id.is_none();
        if client.0 < self.settings.roaming_count() && !tries_again {
            state.current_node = state.next_node;
            state.next_node = (state.current_node + 1) % self.settings.nodes;
            state.is_second_try = false;
        }
    }

    /// Lets the client pause before its next request.
    fn start_pause<M: Machine>(&self, client: Client, context: &mut ClientContext<'_, M>) {
        let pause = context.rng().between(Span::ZERO, self.settings.longest_pause());
        context.pause(client, pause);
    }
}

impl<M: Machine, R> Workload<M> for RetryingClients<R>
where
    R: Requests<Call = M::Call, Reply = M::Reply>,
{
    fn clients(&self) -> u32 {
        self.settings.clients
    }

    fn begin(&mut self, context: &mut ClientContext<'_, M>) {
        for client in 0..self.settings.clients {
            self.start_pause(Client(client), context);
        }
    }

    fn on_wake(&mut self, client: Client, context: &mut ClientContext<'_, M>) {
        let Some(state) = self.clients.get_mut(client.0 as usize) else { return };
        state.followed_hint = false;
        if state.repeated_call.is_some() {
            self.turn_to_next_node(client);
        } else {
            state.request_number += 1;
            state.repeated_call =
                Some(self.requests.next(client, state.request_number, context.rng()));
        }
        self.call_node(client, context);
    }

    fn can_stop_writing(&self) -> bool {
        true
    }

    fn on_wake_to_read(&mut self, client: Client, context: &mut ClientContext<'_, M>) {
        let Some(state) = self.clients.get_mut(client.0 as usize) else { return };
        let mut number = state.request_number + 1;
        let Some(read) = self.requests.next_read(client, &mut number, context.rng()) else {
            state.awaited_call_id = None;
            // The limits on service allow for one attempt that is under way when a fault ends.
            return context.set_alarm(client, self.settings.timeout.mul_div_ceil(1, 2));
        };
        state.request_number = number;
        state.first_call_id = None;
        state.followed_hint = false;
        state.collision_count = 0;
        if state.repeated_call.replace(read).is_some() {
            self.turn_to_next_node(client);
        }
        self.call_node(client, context);
    }

    fn on_answer(
        &mut self,
        client: Client,
        id: CallId,
        reply: &M::Reply,
        context: &mut ClientContext<'_, M>,
    ) {
        let Some(state) = self.clients.get_mut(client.0 as usize) else { return };
        // Answers to earlier requests have no effect. Neither have answers to the current request once it is done.
        if state.first_call_id.is_none_or(|first| id < first) {
            state.timeout.on_answer(id, false, context.now());
            return context.not_served();
        }
        let meaning = self.requests.meaning(client, reply);
        state.timeout.on_answer(id, meaning == ReplyMeaning::Done, context.now());
        if meaning != ReplyMeaning::Done {
            context.not_served();
        }
        match meaning {
            ReplyMeaning::Done => {
                state.repeated_call = None;
                state.first_call_id = None;
                state.collision_count = 0;
                self.start_pause(client, context);
            }
            // The client has already turned to another node.
            ReplyMeaning::Again { .. } | ReplyMeaning::Collided
                if state.awaited_call_id != Some(id) => {}
            ReplyMeaning::Again { hint: Some(NodeId(node)) }
                if !state.followed_hint
                    && node != state.current_node
                    && (node < self.settings.nodes || self.requests.follows_any_hint()) =>
            {
                state.current_node = node;
                state.followed_hint = true;
                self.call_node(client, context);
            }
            // Without a usable hint, the client waits briefly. `on_wake` then chooses the node.
            meaning => {
                state.is_second_try = meaning == ReplyMeaning::Collided && !state.is_second_try;
                state.awaited_call_id = None;
                let min_backoff = self.settings.min_backoff();
                state.collision_count += u64::from(meaning == ReplyMeaning::Collided);
                let mut max_backoff = min_backoff.times(2);
                // Slow requests collide again, unless the clients spread out over the time that all of them need.
                if let Some(timeout) = state.timeout.grown()
                    && meaning == ReplyMeaning::Collided
                {
                    max_backoff = timeout.mul_div_floor(self.settings.clients.min(8).into(), 2);
                }
                // The timeout does not grow if each attempt is aborted in time, so the collisions count too.
                if self.adapts {
                    let excess_count = state.collision_count.saturating_sub(MAX_QUICK_RETRIES);
                    max_backoff = max_backoff.max(self.settings.timeout.times(excess_count));
                }
                let backoff = context.rng().between(min_backoff, max_backoff.max(min_backoff));
                state.timeout.wait(client, backoff, context);
            }
        }
    }

    fn on_calm(&mut self, context: &mut ClientContext<'_, M>) {
        self.adapts = false;
        for (client, state) in (0..).zip(&mut self.clients) {
            state.timeout.reset(Client(client), context);
        }
    }
}

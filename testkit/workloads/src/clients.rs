//! The clients of all workloads. Each makes one request at a time, and never repeats it.

use crate::final_reads::FinalReads;
use crate::fresh_keys::FreshKeys;
use crate::habits::Habits;
use crate::load::{Callers, Kind, Load};
use crate::protocol::{Reply, Request};
use crate::transactions::Generator;
use interregnum_sim::prelude::*;
use interregnum_sim::system::ResultKind;
use std::collections::{BTreeMap, BTreeSet};

/// The first value. Explanations follow numbers of four digits through the lines of a node.
const FIRST_VALUE: u64 = 10_001;

/// The number of reads with which `lin-kv` begins after the faults. A write could hide what the last fault has destroyed.
const FINAL_READS: u64 = 15;

/// The mean pause to which reads of a set slow down after the faults. Each of them fetches all elements.
const SLOW_READ_PAUSE: Span = Span::millis(500);

/// The clients of a run.
#[derive(Debug)]
pub struct Clients {
    load: Load,
    callers: Callers,
    habits: Habits,
    /// `None` if the clients use only the keys below `load.keys`.
    fresh_keys: Option<FreshKeys>,
    /// `None` for other workloads than `txn-list-append`.
    transactions: Option<Generator>,
    /// The key of the latest acknowledged update.
    updated_key: Option<u64>,
    /// The clients whose latest request had no result.
    unserved: BTreeSet<Client>,
    /// The keys that no client has asked for since the latest outage, which may have been a failover.
    keys_to_read: BTreeSet<u64>,
    next_value: u64,
    /// The requests without a reply, each with its node and true if it was made after the faults.
    open: BTreeMap<CallId, (Request, NodeId, bool)>,
    /// The request for which each client still waits.
    latest: BTreeMap<Client, CallId>,
    /// The last value of each key that any client has seen. Most compare-and-sets expect it.
    seen: BTreeMap<u64, u64>,
    used_keys: BTreeSet<u64>,
    names_servers: bool,
    /// The nodes that no read may name.
    unnamed: NodeSet,
    /// `None` while the faults last.
    final_reads: Option<FinalReads>,
    calm_since: Option<TrueTime>,
    /// The number of requests after the faults. They go to each node in turn. For client programs, only those with a
    /// result count, because a busy program refuses many.
    turn: u64,
    /// The nodes that have acknowledged a message or an element after the faults.
    acknowledging: NodeSet,
    /// The clients whose message or element was acknowledged at any time.
    successful_writers: BTreeSet<Client>,
    /// The last `acquire` of each client that may have the lock.
    unreleased: BTreeMap<Client, CallId>,
}

impl Clients {
    /// Creates the clients. `load` must have passed [`Load::check`], and `callers` must have a node.
    #[must_use]
    pub const fn new(load: Load, callers: Callers) -> Self {
        Self {
            load,
            callers,
            habits: Habits::STEADY,
            fresh_keys: None,
            transactions: None,
            updated_key: None,
            unserved: BTreeSet::new(),
            keys_to_read: BTreeSet::new(),
            next_value: FIRST_VALUE,
            open: BTreeMap::new(),
            latest: BTreeMap::new(),
            seen: BTreeMap::new(),
            used_keys: BTreeSet::new(),
            names_servers: false,
            unnamed: NodeSet::EMPTY,
            final_reads: None,
            calm_since: None,
            turn: 0,
            acknowledging: NodeSet::EMPTY,
            successful_writers: BTreeSet::new(),
            unreleased: BTreeMap::new(),
        }
    }

    /// Lets the reads after the faults name the server that they prefer. The servers are all nodes other than the callers.
    #[must_use]
    pub const fn naming_servers(mut self) -> Self {
        self.names_servers = true;
        self
    }

    /// Excepts nodes from [`Self::naming_servers`], because they have no data.
    #[must_use]
    pub const fn never_naming(mut self, nodes: NodeSet) -> Self {
        self.unnamed = nodes;
        self
    }

    /// Lets some seeds use further keys than `load.keys` while the faults last.
    #[must_use]
    pub fn with_fresh_keys(self) -> Self {
        Self { fresh_keys: Some(FreshKeys::beginning_at(self.load.keys.into())), ..self }
    }

    fn choose_node(&self, client: Client, rng: &mut SeededRng) -> NodeId {
        match self.callers {
            Callers::AnyOf(count) => {
                let random = rng.word();
                let number = if self.calm_since.is_some() { self.turn } else { random };
                NodeId(u8::try_from(number % u64::from(count)).unwrap_or(0))
            }
            Callers::Local(nodes) => {
                nodes.iter().nth(client.0 as usize).expect("each client has a node")
            }
        }
    }

    fn choose_request(&mut self, client: Client, node: NodeId, rng: &mut SeededRng) -> Request {
        let key = self.habits.key(rng.word() % u64::from(self.load.keys));
        let choice = rng.word() % 16;
        let value = self.next_value;
        let is_calm = self.calm_since.is_some();
        let has_written = self.successful_writers.contains(&client);
        match (self.load.name, is_calm, choice) {
            (Kind::Echo, ..) => Request::Echo(value),
            (Kind::UniqueIds, ..) => Request::Generate,
            (Kind::Broadcast, false, 8..) => Request::Broadcast(value),
            (Kind::Broadcast, true, _) if !self.acknowledging.contains(node) => {
                Request::Broadcast(value)
            }
            (Kind::Broadcast, true, 8..) if !has_written => Request::Broadcast(value),
            (Kind::Broadcast, ..) => Request::ReadMessages,
            (Kind::LinKv, true, _) if self.turn < FINAL_READS => Request::Read { key },
            (Kind::LinKv, true, 0..8)
                if self.has_many_keys_to_read() && !rng.word().is_multiple_of(4) =>
            {
                Request::Read { key }
            }
            // The faults need something to destroy, also in a run with few updates.
            (Kind::LinKv, false, 0..8)
                if self.updated_key.is_none() && self.callers.are_local() =>
            {
                self.choose_update(key, 0)
            }
            (Kind::LinKv, false, _) if let Some(&key) = self.keys_to_read.first() => {
                Request::Read { key }
            }
            (Kind::LinKv, ..) if let Some(choice) = self.habits.update(client, choice, rng) => {
                self.choose_update(key, choice)
            }
            (Kind::LinKv, ..) => Request::Read { key: self.choose_read_key(key, rng) },
            (Kind::Set, false, 1..) => Request::Add(value),
            // One more element shows that adding works again, and that a complete read is not from a deposed leader.
            (Kind::Set, true, 8..) if self.acknowledging.is_empty() || !has_written => {
                Request::Add(value)
            }
            (Kind::Set, ..) => Request::ReadElements,
            (Kind::Lock, ..) if self.unreleased.contains_key(&client) => Request::Release,
            (Kind::Lock, ..) => Request::Acquire { lease_ms: self.load.lease_ms() },
            (Kind::TxnListAppend, ..) => {
                let server = self.final_reads.as_ref().and_then(|reads| reads.server_of(client));
                let generator = self.transactions.as_mut().expect("the run has begun");
                Request::Txn(generator.next(server.unwrap_or(node), rng))
            }
        }
    }

    /// Returns true while many fresh keys wait for their final reads. Updates in between would only make the run longer.
    fn has_many_keys_to_read(&self) -> bool {
        let fewest = self.final_reads.as_ref().map_or(0, FinalReads::fewest_unread_keys);
        fewest > self.load.keys as usize
    }

    fn choose_read_key(&self, drawn_key: u64, rng: &mut SeededRng) -> u64 {
        if self.habits.follows_updates
            && let Some(key) = self.updated_key
            && rng.word().is_multiple_of(2)
        {
            return key;
        }
        self.fresh_keys.as_ref().map_or(drawn_key, |keys| keys.random(rng))
    }

    /// Returns a request of `lin-kv` for a `choice` below 8. It is a read if any update could hide a loss.
    fn choose_update(&self, drawn_key: u64, choice: u64) -> Request {
        let (drawn_key, choice) = match &self.fresh_keys {
            Some(keys) if keys.needs_write() => (keys.present(), 0),
            Some(keys) => (keys.present(), choice.max(3)),
            None => (drawn_key, choice),
        };
        let writable_key = match &self.final_reads {
            Some(final_reads) => final_reads.writable_key(drawn_key),
            None => Some(drawn_key),
        };
        let Some(key) = writable_key else { return Request::Read { key: drawn_key } };
        let value = FIRST_VALUE + self.habits.value_number(self.next_value - FIRST_VALUE);
        let seen = self.seen.get(&key).copied().unwrap_or(0);
        match choice {
            0..4 => Request::Write { key, value },
            4..7 => Request::Cas { key, from: seen, to: value },
            _ => Request::Cas { key, from: seen.saturating_sub(1), to: value },
        }
    }

    fn timeout(&self, request: Request) -> Span {
        match request {
            // A client program may wait in a queue for the lock, and could not release it meanwhile.
            Request::Acquire { .. } if self.callers.are_local() => {
                self.load.timeout.0.max(self.load.lease.0)
            }
            _ => self.load.timeout.0,
        }
    }

    /// Returns the time from a reply to the next request of its client.
    fn pause_after(
        &self,
        request: Request,
        reply: &Reply,
        now: TrueTime,
        rng: &mut SeededRng,
    ) -> Span {
        let pause = self.load.pause.0;
        match (request, self.calm_since) {
            (Request::Acquire { .. }, None) if matches!(reply, Reply::AcquireOk { .. }) => {
                self.hold_time(rng)
            }
            // A server that is down fails requests at once, and many uncertain writes make a run inconclusive.
            (Request::Write { .. } | Request::Cas { .. }, _)
                if is_uncertain(request, reply) && self.callers.are_local() =>
            {
                self.load.timeout.0
            }
            (Request::ReadElements, Some(since)) => {
                let slower = now.since(since).mul_div_floor(1, 8).min(SLOW_READ_PAUSE);
                random_pause(pause.max(slower), rng)
            }
            // Hundreds of these reads may be left.
            (Request::Read { key }, Some(_))
                if key >= self.load.keys.into() && reply.is_result_of(request) =>
            {
                random_pause(pause.mul_div_floor(1, 8), rng)
            }
            // A client that hurries to a server that is down only costs processor time.
            (Request::Txn(_), _) if !reply.is_result_of(request) && !reply.is_conflict() => {
                random_pause(pause, rng)
            }
            (Request::Txn(_), Some(_))
                if self.transactions.as_ref().is_some_and(Generator::has_many_keys_to_read)
                    && reply.is_result_of(request) =>
            {
                random_pause(pause.mul_div_floor(1, 8), rng)
            }
            _ => self.habits.pause(random_pause(pause, rng), pause, now),
        }
    }

    /// Lets all keys be read when a client program is served again, before updates hide what a failover has lost.
    fn follow_outages(&mut self, client: Client, has_result: bool) {
        if !has_result {
            self.unserved.insert(client);
        } else if self.unserved.remove(&client) && self.callers.are_local() {
            let count = u64::from(self.load.keys);
            // Of the fresh keys, the latest ones are in danger.
            let last = self.fresh_keys.as_ref().map_or(count - 1, FreshKeys::present);
            self.keys_to_read = self.used_keys.range(last + 1 - count..=last).copied().collect();
        }
    }

    /// Returns the time for which a client keeps the lock. Short times give many acquisitions, and long ones outlast a
    /// failover. After an overrun of the lease, the release must not end the lease of the next holder.
    fn hold_time(&self, rng: &mut SeededRng) -> Span {
        let lease = self.load.lease.0;
        match rng.word() % 8 {
            0..4 => random_pause(self.load.pause.0, rng),
            4..7 => rng.between(lease.mul_div_floor(1, 2), lease),
            _ => lease + random_pause(self.load.pause.0.times(5), rng),
        }
    }
}

fn is_uncertain(request: Request, reply: &Reply) -> bool {
    !reply.is_result_of(request) && !reply.is_refusal()
}

fn random_pause(mean: Span, rng: &mut SeededRng) -> Span {
    rng.between(Span::ZERO, mean.times(2))
}

impl<M: Machine<Call = Request, Reply = Reply>> Workload<M> for Clients {
    fn clients(&self) -> u32 {
        match self.callers {
            Callers::AnyOf(_) => self.load.clients,
            Callers::Local(nodes) => nodes.len(),
        }
    }

    fn begin(&mut self, context: &mut ClientContext<'_, M>) {
        if let Callers::Local(nodes) = self.callers {
            self.habits = Habits::random(nodes.len(), context.rng());
        }
        if self.load.name == Kind::TxnListAppend {
            self.habits = Habits::of_transactions(context.rng());
            self.transactions = Some(Generator::new(&self.load, context.rng()));
        }
        self.fresh_keys.take_if(|_| !self.habits.has_fresh_keys);
        for client in 0..Workload::<M>::clients(self) {
            let pause = random_pause(self.load.pause.0, context.rng());
            context.pause(Client(client), pause);
        }
    }

    fn on_wake(&mut self, client: Client, context: &mut ClientContext<'_, M>) {
        let node = self.choose_node(client, context.rng());
        let mut request = self.choose_request(client, node, context.rng());
        if let Some(final_reads) = &mut self.final_reads {
            request = final_reads.direct(request, client, node, context.now());
        }
        self.used_keys.extend(request.key());
        if let Request::Read { key } = request {
            self.keys_to_read.remove(&key);
        } else if let Some(keys) = self.fresh_keys.as_mut().filter(|_| !request.is_read()) {
            keys.count_update();
        }
        let id = context.call(client, ProcessId::main(node), request);
        let is_calm = self.calm_since.is_some();
        if let Some(generator) = &mut self.transactions
            && let Request::Txn(transaction) = request.without_server()
        {
            generator.unread.on_request(id, transaction.steps(), is_calm);
        }
        self.open.insert(id, (request, node, is_calm));
        self.latest.insert(client, id);
        self.next_value += 1;
        if is_calm && !self.callers.are_local() {
            self.turn += 1;
        }
        if matches!(request, Request::Acquire { .. }) {
            self.unreleased.insert(client, id);
        }
        context.set_alarm(client, self.timeout(request));
    }

    fn on_answer(
        &mut self,
        client: Client,
        id: CallId,
        reply: &Reply,
        context: &mut ClientContext<'_, M>,
    ) {
        if *reply == Reply::LockLost {
            return context.not_served();
        }
        let Some((request, node, is_calm)) = self.open.remove(&id) else {
            return context.not_served();
        };
        let source = request.server().unwrap_or(node);
        let request = request.without_server();
        if let (Request::Read { key }, Some(final_reads)) = (request, &mut self.final_reads)
            && is_calm
            && reply.is_result_of(request)
        {
            final_reads.on_result(source, key);
        }
        if let Some(generator) = &mut self.transactions {
            generator.unread.on_reply(id, source, reply);
        }
        self.follow_outages(client, reply.is_result_of(request));
        if reply.is_update() {
            self.updated_key = request.key();
        } else if !request.is_read() && is_uncertain(request, reply) {
            self.habits.count_uncertain_update();
        }
        let acquisition = self.unreleased.get(&client).copied();
        match (request, reply) {
            (Request::Read { key }, &Reply::ReadOk(Some(value)))
            | (Request::Write { key, value }, Reply::WriteOk)
            | (Request::Cas { key, to: value, .. }, Reply::CasOk) => {
                self.seen.insert(key, value);
            }
            (_, Reply::BroadcastOk | Reply::AddOk) => {
                self.successful_writers.insert(client);
                if is_calm {
                    self.acknowledging.insert(node);
                }
            }
            (Request::Acquire { .. }, _) if reply.is_refusal() && acquisition == Some(id) => {
                self.unreleased.remove(&client);
            }
            (Request::Release, Reply::ReleaseOk) if acquisition < Some(id) => {
                self.unreleased.remove(&client);
            }
            _ => {}
        }
        if reply.is_result_of(request) {
            context.report_result(match request {
                _ if request.is_read() => ResultKind::Read,
                Request::Cas { .. } | Request::Acquire { .. } if !reply.is_update() => {
                    ResultKind::Mismatch
                }
                _ => ResultKind::Update,
            });
            if is_calm && self.callers.are_local() {
                self.turn += 1;
            }
        } else {
            context.not_served();
        }
        if self.latest.get(&client) == Some(&id) {
            let pause = self.pause_after(request, reply, context.now(), context.rng());
            context.pause(client, pause);
        }
    }

    fn on_healed(&mut self, nodes: NodeSet) {
        let servers = if self.names_servers {
            nodes.difference(self.callers.nodes()).difference(self.unnamed)
        } else {
            NodeSet::EMPTY
        };
        self.final_reads = Some(FinalReads::new(nodes, servers, &self.used_keys));
    }

    fn on_calm(&mut self, context: &mut ClientContext<'_, M>) {
        self.calm_since = Some(context.now());
        if self.habits.has_quiet_periods() {
            // The rest of such a period would count against the time that the servers have for their recovery.
            for (client, id) in &self.latest {
                if !self.open.contains_key(id) {
                    let pause = random_pause(self.load.pause.0, context.rng());
                    context.set_alarm(*client, pause);
                }
            }
        }
        self.habits = Habits::STEADY;
        self.fresh_keys = None;
    }
}

//! Makes a run inconclusive if too few of its requests have results. An error is never a wrong result, so a server could
//! otherwise pass by giving errors for most requests, or for all requests of one client or one key.
//!
//! Such a run does not fail, because a sound system can look the same. For example, a client may ask only a follower.

use super::key_value::MAX_LATENESS;
use super::{Calm, Exchange, OpenRequests};
use crate::load::Callers;
use crate::protocol::{Reply, Request};
use interregnum_sim::prelude::*;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// The number of results after the faults at which a run may end. They show what the last fault has destroyed.
const FINAL_RESULTS: u64 = 20;
/// A larger cluster may need twice as many requests as it has nodes, because all nodes but the leader may refuse.
const MAX_REQUESTS_PER_RESULT: u64 = 10;
/// A group without a result counts against the run if it would have had this many at the rate of all requests.
const EXPECTED_RESULTS: u64 = 8;
/// With fewer requests before the end of the faults, the scenario does not mean to test that time.
const MIN_EARLY_REQUESTS: u64 = 10;

/// So many updates in a row without a success get a note, even if they had results such as a mismatch or a refusal.
/// A client that waits for a lock is refused about fifty times in each lease.
const MAX_FRUITLESS_UPDATES: u64 = 500;

/// Requests of which at least one should have a result after the faults. The texts are the types of requests.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Group {
    Type(&'static str),
    Key(&'static str, u64),
    /// Reads, echoes and new ids.
    Caller(&'static str, Caller),
    /// One success at any time is enough, because `set` makes few updates after the faults.
    Updates(Caller),
    Server(NodeId),
    /// The reads of one key from a node that answers reads.
    KeyOnNode(u64, NodeId),
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Caller {
    ClientOfModule(Client),
    Program(NodeId),
}

impl Group {
    fn describe_lack(self) -> String {
        let requests = match self {
            Self::Type(name) => format!("`{name}`"),
            Self::Key(name, key) => format!("`{name}` of the key {key}"),
            Self::Caller(name, caller) => format!("`{name}` of {caller}"),
            Self::Updates(caller) => return format!("no update of {caller} ever succeeded"),
            Self::Server(node) => format!("`read` that preferred {node}"),
            Self::KeyOnNode(key, node) => format!("`read` of the key {key} from {node}"),
        };
        format!("after the faults, no {requests} had a result")
    }

    const fn program(self) -> Option<NodeId> {
        match self {
            Self::Caller(_, Caller::Program(node)) | Self::Updates(Caller::Program(node)) => {
                Some(node)
            }
            _ => None,
        }
    }
}

impl fmt::Display for Caller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ClientOfModule(client) => write!(f, "client {}", client.0),
            Self::Program(node) => write!(f, "{node}"),
        }
    }
}

pub(super) struct Coverage {
    callers: Callers,
    /// Higher keys are only read after the faults.
    key_count: u64,
    requests: OpenRequests,
    calm: Option<Calm>,
    /// The servers that have exited after the faults. Another check decides if they may do so.
    exited_servers: NodeSet,
    /// The healed servers that are cut off from an unhealed one, which may be the leader of the others.
    stranded_servers: NodeSet,
    max_requests_per_result: u64,
    early_request_count: u64,
    /// True if a request other than a read has succeeded before the end of the faults.
    has_early_update: bool,
    /// The keys that were used before the end of the faults.
    early_keys: BTreeSet<u64>,
    /// The nodes that have returned a key after the faults.
    key_sources: NodeSet,
    /// The counts begin with the first result after the faults, so that they leave out the recovery.
    first_result_at: Option<TrueTime>,
    request_count: u64,
    result_count: u64,
    /// The groups without a result after the faults, each with its part of `request_count`.
    unserved: BTreeMap<Group, u64>,
    served: BTreeSet<Group>,
    /// For each type of update and for each caller, the replies since its last success.
    fruitless: BTreeMap<Group, u64>,
}

impl Coverage {
    pub(super) fn new(callers: Callers, key_count: u32) -> Self {
        Self {
            callers,
            key_count: key_count.into(),
            requests: OpenRequests::default(),
            calm: None,
            exited_servers: NodeSet::EMPTY,
            stranded_servers: NodeSet::EMPTY,
            max_requests_per_result: MAX_REQUESTS_PER_RESULT,
            early_request_count: 0,
            has_early_update: false,
            early_keys: BTreeSet::new(),
            key_sources: NodeSet::EMPTY,
            first_result_at: None,
            request_count: 0,
            result_count: 0,
            unserved: BTreeMap::new(),
            served: BTreeSet::new(),
            fruitless: BTreeMap::new(),
        }
    }

    const fn caller(&self, client: Client, node: NodeId) -> Caller {
        match self.callers {
            Callers::AnyOf(_) => Caller::ClientOfModule(client),
            Callers::Local(_) => Caller::Program(node),
        }
    }

    fn groups_of(&self, request: Request, caller: Caller, server: Option<NodeId>) -> Vec<Group> {
        let mut groups = vec![Group::Type(request.name())];
        let key = request.key().filter(|key| *key < self.key_count);
        groups.extend(key.map(|key| Group::Key(request.name(), key)));
        groups.extend(server.map(Group::Server));
        if request.is_read() || matches!(request, Request::Echo(_) | Request::Generate) {
            groups.push(Group::Caller(request.name(), caller));
        } else if request != Request::Release {
            groups.push(Group::Updates(caller));
        }
        groups
    }

    fn on_calm(&mut self, calm: Calm) {
        self.calm = Some(calm);
        let servers = match self.callers {
            Callers::AnyOf(_) => calm.healed,
            Callers::Local(clients) => calm.healed.difference(clients),
        };
        self.max_requests_per_result = MAX_REQUESTS_PER_RESULT.max(2 * u64::from(servers.len()));
        self.unserved
            .retain(|group, _| group.program().is_none_or(|node| calm.healed.contains(node)));
    }

    fn on_request(&mut self, request: Request, client: Client, node: NodeId) {
        match self.calm {
            None => {
                self.early_request_count += 1;
                self.early_keys.extend(request.key());
            }
            Some(calm) if !calm.healed.contains(node) => return,
            Some(_) => {}
        }
        let counted = u64::from(self.first_result_at.is_some());
        self.request_count += counted;
        for group in self.groups_of(request, self.caller(client, node), request.server()) {
            if !self.served.contains(&group) {
                *self.unserved.entry(group).or_default() += counted;
            }
        }
    }

    /// Takes back the count of a request that no server has seen. One slow request causes many of these.
    fn on_busy_client(&mut self, exchange: &Exchange<'_>) {
        let Exchange { request, client, node, server, asked_at, .. } = *exchange;
        let is_covered = self.calm.is_some_and(|calm| calm.covers(exchange));
        if !is_covered || self.first_result_at.is_none_or(|at| asked_at <= at) {
            return;
        }
        self.request_count -= 1;
        for group in self.groups_of(request, self.caller(client, node), server) {
            if let Some(count) = self.unserved.get_mut(&group) {
                *count -= 1;
            }
        }
    }

    fn on_result(&mut self, exchange: &Exchange<'_>, now: TrueTime) {
        let Exchange { request, client, node, server, reply, .. } = *exchange;
        // The check of linearizability no longer waits for such an answer.
        if request.key().is_some() && now.since(exchange.asked_at) > MAX_LATENESS {
            return;
        }
        let caller = self.caller(client, node);
        if reply.is_update() {
            self.serve(Group::Updates(caller));
        }
        let Some(calm) = self.calm else {
            self.has_early_update |=
                reply.is_update() || matches!(reply, Reply::EchoOk(_) | Reply::GenerateOk(_));
            return;
        };
        if !calm.covers(exchange) {
            return;
        }
        self.first_result_at.get_or_insert(now);
        self.result_count += 1;
        for group in self.groups_of(request, caller, server) {
            if group != Group::Updates(caller) {
                self.serve(group);
            }
        }
        let source = if self.callers.are_local() { server } else { Some(node) };
        if let (Request::Read { key }, Some(source)) = (request, source) {
            self.on_key_read(key, source);
        }
    }

    fn count_success(&mut self, Exchange { request, client, node, reply, .. }: &Exchange<'_>) {
        if matches!(request, Request::Cas { .. } | Request::Acquire { .. })
            && **reply != Reply::busy()
        {
            for group in [Group::Type(request.name()), Group::Updates(self.caller(*client, *node))]
            {
                let count = self.fruitless.entry(group).or_default();
                *count = if reply.is_update() { 0 } else { *count + 1 };
            }
        }
    }

    /// Keeps the run going until a node that answers reads has returned each key.
    fn on_key_read(&mut self, key: u64, source: NodeId) {
        if !self.key_sources.contains(source) {
            self.key_sources.insert(source);
            for early_key in &self.early_keys {
                self.unserved.insert(Group::KeyOnNode(*early_key, source), 0);
            }
        }
        self.unserved.remove(&Group::KeyOnNode(key, source));
    }

    fn serve(&mut self, group: Group) {
        self.unserved.remove(&group);
        self.served.insert(group);
    }

    const fn has_enough_results(&self) -> bool {
        self.result_count * self.max_requests_per_result >= self.request_count
    }

    fn find_stranded_servers<M: Machine>(&mut self, calm: Calm, view: View<'_, M>) {
        let servers = view.nodes().difference(self.callers.nodes());
        let healed = servers.intersection(calm.healed);
        for other in servers.difference(healed).iter() {
            let is_linked =
                |node: &NodeId| view.is_connected(*node, other) && view.is_connected(other, *node);
            let linked: NodeSet = healed.iter().filter(is_linked).collect();
            if view.is_up(ProcessId::main(other)) && !linked.is_empty() {
                self.stranded_servers = self.stranded_servers.union(healed.difference(linked));
            }
        }
    }

    /// Returns true if a server that need not serve explains that the group has no result.
    fn is_excused(&self, group: Group, calm: Calm) -> bool {
        if let Group::Server(node) = group {
            return self.exited_servers.union(self.stranded_servers).contains(node);
        }
        let has_absent_servers = calm.has_unhealed_servers || !self.exited_servers.is_empty();
        group.program().is_some() && has_absent_servers
    }

    /// Reports only the worst group, because there can be thousands.
    fn judge_groups(&self, calm: Calm, judge: &mut Judge) {
        let worst = self
            .unserved
            .iter()
            .max_by_key(|(group, count)| (!self.is_excused(**group, calm), **count));
        let Some((&group, count)) = worst else { return };
        let is_beyond_chance =
            count * self.result_count >= EXPECTED_RESULTS * self.request_count.max(1);
        if !is_beyond_chance || self.is_excused(group, calm) {
            judge.note(group.describe_lack());
        } else if matches!(group, Group::Updates(_)) {
            // A lock need not be fair, so one client may lose each race for it.
            judge.untested(group.describe_lack());
        } else {
            judge.suspect(group.describe_lack());
        }
    }
}

impl<M: Machine<Call = Request, Reply = Reply>> CheckRule<M> for Coverage {
    const PROPERTIES: &[Property] = &[];
    const EVENTS: EventKinds =
        OpenRequests::EVENTS.union(EventKinds::of(&[EventKind::Calm, EventKind::Halted]));

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, _: &mut Judge) {
        if let Some(calm) = Calm::begun_by(event, view, self.callers) {
            self.on_calm(calm);
        }
        if let Event::Halted { process, .. } = *event
            && self.calm.is_some()
            && !self.callers.nodes().contains(process.node)
        {
            self.exited_servers.insert(process.node);
        }
        if let Event::Asked { client, to, call, .. } = *event {
            self.on_request(*call, client, to.node);
        }
        let Some(exchange) = self.requests.follow(event, view.now()) else { return };
        self.count_success(&exchange);
        if exchange.reply.is_result_of(exchange.request) {
            self.on_result(&exchange, view.now());
        } else if *exchange.reply == Reply::busy() {
            self.on_busy_client(&exchange);
        }
    }

    fn settled(&self) -> bool {
        self.result_count >= FINAL_RESULTS && self.has_enough_results() && self.unserved.is_empty()
    }

    fn finish(&mut self, view: View<'_, M>, judge: &mut Judge) {
        if self.early_request_count >= MIN_EARLY_REQUESTS && !self.has_early_update {
            judge.untested(
                "no update succeeded before the faults ended, so they had nothing to destroy"
                    .to_owned(),
            );
        }
        let Some(calm) = self.calm else { return };
        if let Some((group, _)) =
            self.fruitless.iter().find(|(_, count)| **count >= MAX_FRUITLESS_UPDATES)
        {
            let updates = match group {
                Group::Updates(caller) => format!("conditional updates of {caller}"),
                Group::Type(name) => format!("`{name}` requests"),
                _ => "updates".to_owned(),
            };
            judge.note(format!("none of the last {MAX_FRUITLESS_UPDATES} {updates} has succeeded"));
        }
        if !self.has_enough_results() {
            let count = self.max_requests_per_result;
            judge.suspect(format!(
                "after the faults, fewer than one request in {count} had a result"
            ));
        }
        if self.result_count > 0 {
            self.find_stranded_servers(calm, view);
            self.judge_groups(calm, judge);
        }
    }
}

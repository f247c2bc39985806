//! Makes a run inconclusive if too few of its requests have results. An error is never a wrong result, so a server could
//! otherwise pass by giving errors for most requests, or for all requests of one client or one key.
//!
//! Such a run does not fail, because a sound system can look the same. For example, a client may ask only a follower.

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

/// Requests of which at least one should have a result after the faults. The texts are the types of requests.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Group {
    Type(&'static str),
    Key(&'static str, u64),
    ClientOfModule(&'static str, Client),
    ClientProgram(&'static str, NodeId),
    Server(NodeId),
}

impl fmt::Display for Group {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Type(name) => write!(f, "`{name}`"),
            Self::Key(name, key) => write!(f, "`{name}` of the key {key}"),
            Self::ClientOfModule(name, client) => write!(f, "`{name}` of client {}", client.0),
            Self::ClientProgram(name, node) => write!(f, "`{name}` of {node}"),
            Self::Server(node) => write!(f, "`read` that preferred {node}"),
        }
    }
}

pub(super) struct Coverage {
    callers: Callers,
    requests: OpenRequests,
    calm: Option<Calm>,
    /// The servers that have exited after the faults. Another check decides if they may do so.
    exited_servers: NodeSet,
    max_requests_per_result: u64,
    early_request_count: u64,
    /// True if a request other than a read has succeeded before the end of the faults.
    has_early_update: bool,
    /// The counts begin with the first result after the faults, so that they leave out the recovery.
    request_count: u64,
    result_count: u64,
    /// The groups without a result after the faults, each with its part of `request_count`.
    unserved: BTreeMap<Group, u64>,
    served: BTreeSet<Group>,
}

impl Coverage {
    pub(super) fn new(callers: Callers) -> Self {
        Self {
            callers,
            requests: OpenRequests::default(),
            calm: None,
            exited_servers: NodeSet::EMPTY,
            max_requests_per_result: MAX_REQUESTS_PER_RESULT,
            early_request_count: 0,
            has_early_update: false,
            request_count: 0,
            result_count: 0,
            unserved: BTreeMap::new(),
            served: BTreeSet::new(),
        }
    }

    fn groups_of(
        &self,
        request: Request,
        client: Client,
        node: NodeId,
        server: Option<NodeId>,
    ) -> Vec<Group> {
        let mut groups = vec![Group::Type(request.name())];
        groups.extend(request.key().map(|key| Group::Key(request.name(), key)));
        groups.extend(server.map(Group::Server));
        // A client may ask only a replica that refuses writes, and may never have a lock to release.
        if request.is_read()
            || matches!(request, Request::Echo(_) | Request::Generate | Request::Acquire { .. })
        {
            groups.push(match self.callers {
                Callers::AnyOf(_) => Group::ClientOfModule(request.name(), client),
                Callers::Local(_) => Group::ClientProgram(request.name(), node),
            });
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
        self.unserved.retain(|group, _| match group {
            Group::ClientProgram(_, node) => calm.healed.contains(*node),
            _ => true,
        });
    }

    fn on_request(&mut self, request: Request, client: Client, node: NodeId) {
        match self.calm {
            None => self.early_request_count += 1,
            Some(calm) if !calm.healed.contains(node) => return,
            Some(_) => {}
        }
        let counted = u64::from(self.result_count > 0);
        self.request_count += counted;
        for group in self.groups_of(request, client, node, request.server()) {
            if !self.served.contains(&group) {
                *self.unserved.entry(group).or_default() += counted;
            }
        }
    }

    fn on_result(&mut self, exchange: &Exchange<'_>) {
        let Exchange { request, client, node, server, reply, .. } = *exchange;
        let Some(calm) = self.calm else {
            let has_no_effect =
                request.is_read() || matches!(reply, Reply::Error { .. } | Reply::ReleaseOk);
            self.has_early_update |= !has_no_effect;
            return;
        };
        if !calm.covers(exchange) {
            return;
        }
        self.result_count += 1;
        for group in self.groups_of(request, client, node, server) {
            self.unserved.remove(&group);
            self.served.insert(group);
        }
    }

    const fn has_enough_results(&self) -> bool {
        self.result_count * self.max_requests_per_result >= self.request_count
    }

    /// Returns true if a server that need not serve explains that the group has no result.
    fn is_excused(&self, group: Group, calm: Calm) -> bool {
        match group {
            Group::Server(node) => self.exited_servers.contains(node),
            Group::ClientProgram(..) => {
                calm.has_unhealed_servers || !self.exited_servers.is_empty()
            }
            Group::Type(_) | Group::Key(..) | Group::ClientOfModule(..) => false,
        }
    }

    /// Reports only the worst group, because there can be thousands.
    fn judge_groups(&self, calm: Calm, judge: &mut Judge) {
        let worst = self
            .unserved
            .iter()
            .max_by_key(|(group, count)| (!self.is_excused(**group, calm), **count));
        let Some((&group, count)) = worst else { return };
        let text = format!("after the faults, no {group} had a result");
        let is_beyond_chance =
            count * self.result_count >= EXPECTED_RESULTS * self.request_count.max(1);
        if is_beyond_chance && !self.is_excused(group, calm) {
            judge.untested(text);
        } else {
            judge.note(text);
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
        if let Some(exchange) = self.requests.follow(event, view.now())
            && exchange.reply.is_result_of(exchange.request)
        {
            self.on_result(&exchange);
        }
    }

    fn settled(&self) -> bool {
        self.result_count >= FINAL_RESULTS && self.has_enough_results() && self.unserved.is_empty()
    }

    fn finish(&mut self, _: View<'_, M>, judge: &mut Judge) {
        if self.early_request_count >= MIN_EARLY_REQUESTS && !self.has_early_update {
            judge.untested(
                "no update succeeded before the faults ended, so they had nothing to destroy"
                    .to_owned(),
            );
        }
        let Some(calm) = self.calm else { return };
        if !self.has_enough_results() {
            let count = self.max_requests_per_result;
            judge.untested(format!(
                "after the faults, fewer than one request in {count} had a result"
            ));
        } else if self.result_count > 0 {
            self.judge_groups(calm, judge);
        }
    }
}

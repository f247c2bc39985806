//! The promise of a system that recovers fully to leave no client stuck after the faults.
//!
//! Many servers refuse what only the leader can do, so a client is owed a result only once it has asked each healed node. A
//! client that is a node of its own may stay with one server, so it is owed a result only if all nodes are healed.

use crate::check::promise::{Demand, Promise};
use crate::check::{Check, ExcusedWait, Property, PropertyCounts, Remark, Report, View};
use crate::cluster::clock::TrueTime;
use crate::cluster::event::{Client, Event, EventKind, EventKinds};
use interregnum_core::{Machine, NodeSet, Span};
use litemap::LiteMap;

pub(crate) struct EachClientServed<M: Machine> {
    property: &'static Property,
    limit: Span,
    awaits_service: fn(&M::Call, View<'_, M>) -> bool,
    are_clients_nodes: bool,
    /// The nodes that any client has asked.
    called: NodeSet,
    healed: Option<NodeSet>,
    /// The last result of any client. If none is served, another promise says so better.
    served_at: Option<TrueTime>,
    others_served_since: TrueTime,
    has_noted: bool,
    clients: LiteMap<Client, WatchedClient>,
}

struct WatchedClient {
    promise: Promise,
    /// The nodes that it has asked since its last result.
    asked: NodeSet,
    /// The first of these calls.
    waits_since: Option<TrueTime>,
    is_owed: bool,
    was_served_in_calm: bool,
}

impl<M: Machine> EachClientServed<M> {
    pub(crate) const fn new(
        property: &'static Property,
        limit: Span,
        awaits_service: fn(&M::Call, View<'_, M>) -> bool,
        are_clients_nodes: bool,
    ) -> Self {
        Self {
            property,
            limit,
            awaits_service,
            are_clients_nodes,
            called: NodeSet::EMPTY,
            healed: None,
            served_at: None,
            others_served_since: TrueTime::ZERO,
            has_noted: false,
            clients: LiteMap::new_vec(),
        }
    }

    fn watch(&mut self, client: Client) -> &mut WatchedClient {
        let Self { property, limit, .. } = *self;
        self.clients.entry(client).or_insert_with(|| WatchedClient {
            promise: Promise::new(property, limit, move |lapse| {
                format!(
                    "client {} is stuck after the faults; it has had no result for {}, which is the limit",
                    client.0, lapse.limit
                )
            })
            .ending_wait("one client waited"),
            asked: NodeSet::EMPTY,
            waits_since: None,
            is_owed: false,
            was_served_in_calm: false,
        })
    }

    fn demand_if_owed(&mut self, client: Client, view: View<'_, M>, report: &mut Report) {
        let recent = self.limit.mul_div_floor(1, 2);
        let are_others_served = self.served_at.is_some_and(|at| view.now().since(at) <= recent);
        let Some(healed) = self.healed else {
            return self.note_long_wait(client, are_others_served, view.now(), report);
        };
        let servers = self.called.intersection(healed);
        let Some(watched) = self.clients.get_mut(&client) else { return };
        watched.is_owed = match self.are_clients_nodes {
            true => !watched.asked.is_empty() && view.nodes().is_subset(healed),
            false => !servers.is_empty() && servers.is_subset(watched.asked),
        };
        if watched.is_owed {
            let demand = if are_others_served { Demand::Asked } else { Demand::Withdrawn };
            report.demand(&watched.promise, demand);
        }
    }

    /// Names the first wait during the faults that outlasts the limit while other clients are served all the time.
    fn note_long_wait(
        &mut self,
        client: Client,
        are_others_served: bool,
        now: TrueTime,
        report: &mut Report,
    ) {
        if !are_others_served {
            self.others_served_since = now;
        }
        let Some(watched) = self.clients.get(&client) else { return };
        let Some(since) = watched.waits_since else { return };
        let is_roaming = self.are_clients_nodes || watched.asked.len() > 1;
        if is_roaming
            && !self.has_noted
            && now.since(since.max(self.others_served_since)) > self.limit
        {
            self.has_noted = true;
            let text = format!(
                "one client waited for longer than `{}` allows while others were served, which is excused because each client is \
                 owed a result only after the faults",
                self.property.id
            );
            report.remarks.push(Remark::Excused(ExcusedWait {
                property: self.property.id,
                since,
                text,
                has_proof: true,
            }));
        }
    }

    fn end_wait(&mut self, client: Client, report: &mut Report) {
        let Some(watched) = self.clients.get_mut(&client) else { return };
        watched.asked = NodeSet::EMPTY;
        watched.waits_since = None;
        watched.was_served_in_calm = self.healed.is_some();
        if std::mem::take(&mut watched.is_owed) {
            report.demand(&watched.promise, Demand::Withdrawn);
        }
    }
}

impl<M: Machine> Check<M> for EachClientServed<M> {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Calm, EventKind::Asked, EventKind::Answered])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        match *event {
            Event::Calm { healed } => {
                self.healed = Some(healed);
                self.served_at = None;
                for client in Vec::from_iter(self.clients.keys().copied()) {
                    self.demand_if_owed(client, view, report);
                }
            }
            Event::Asked { client, .. } if client.is_of_script() => {}
            Event::Asked { client, to, call, .. } if (self.awaits_service)(call, view) => {
                self.called.insert(to.node);
                let watched = self.watch(client);
                watched.asked.insert(to.node);
                watched.waits_since.get_or_insert(view.now());
                self.demand_if_owed(client, view, report);
            }
            Event::Asked { client, .. } => self.end_wait(client, report),
            Event::Answered { client, .. } if view.is_service() => {
                self.served_at = Some(view.now());
                self.end_wait(client, report);
            }
            _ => {}
        }
    }

    fn finish(&mut self, view: View<'_, M>, report: &mut Report) {
        let healed = self.healed.unwrap_or_default();
        let is_excused = |watched: &WatchedClient| {
            !watched.is_owed
                && !watched.asked.intersection(healed).is_empty()
                && watched.waits_since.is_some_and(|since| view.now().since(since) > self.limit)
        };
        if self.clients.values().any(is_excused) {
            let id = self.property.id;
            let excuse = match self.are_clients_nodes {
                true => "it may need a node that was not healed",
                false => "it has not asked each healed node",
            };
            report.note(format!(
                "one client waited until the end, and for longer than `{id}` allows, which is excused because {excuse}"
            ));
        }
    }

    fn settled(&self) -> bool {
        self.clients.values().all(|watched| !watched.is_owed || watched.was_served_in_calm)
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        Vec::new()
    }
}

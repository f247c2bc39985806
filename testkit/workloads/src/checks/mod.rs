//! The properties of the workloads, and the checks that all of them have.

mod collection;
mod contradiction;
mod coverage;
mod key_value;
mod lock;
mod pauses;
mod service;
mod transactions;
mod unique_ids;

use crate::load::{Callers, Kind, Load};
use crate::protocol::{Reply, Request, Text};
use collection::{Broadcast, Collection, Elements, Set};
use interregnum_sim::check::EventName;
use interregnum_sim::prelude::*;
use std::collections::BTreeMap;

pub use service::SERVED;

/// The property of printed lines. [`checks`] judges only the form of replies, so the system must report other wrong lines.
pub const PROTOCOL: Property = Property::invariant(
    "W3",
    "a node speaks the protocol",
    "each line of standard output is a reply of the form that its request needs, or a module's message to a node",
);
const ECHOED: Property = Property::invariant(
    "W4",
    "an echo repeats its request",
    "each `echo_ok` has the text of its request",
);

/// The properties of all workloads.
pub const ALL_PROPERTIES: &[Property] = &[
    PROTOCOL,
    ECHOED,
    unique_ids::UNIQUE,
    Broadcast::GENUINE,
    Broadcast::COMPLETE,
    key_value::LINEARIZABLE,
    SERVED,
    Set::GENUINE,
    Set::COMPLETE,
    lock::EXCLUSIVE,
    lock::FENCED,
    transactions::ISOLATED,
    transactions::DURABLE,
];

/// Returns the checks of a workload. The calm phase must last [`Load::calm_bound`].
#[must_use]
pub fn checks<M: Machine<Call = Request, Reply = Reply>>(
    load: &Load,
    callers: Callers,
    recovery: Span,
) -> Vec<Box<dyn Check<M>>> {
    checks_never_naming(load, callers, NodeSet::EMPTY, recovery)
}

/// Like [`checks`], for clients with [`Clients::never_naming`](crate::Clients::never_naming).
#[doc(hidden)]
#[must_use]
pub fn checks_never_naming<M: Machine<Call = Request, Reply = Reply>>(
    load: &Load,
    callers: Callers,
    unnamed: NodeSet,
    recovery: Span,
) -> Vec<Box<dyn Check<M>>> {
    let forms = Forms::default().into_check();
    let service = service::Service::new(load.name, callers, load.calm_bound(recovery)).into_check();
    let coverage = coverage::Coverage::new(callers, load.keys).into_check();
    // The first failure counts, and a wrong result is worse than a lack of service.
    let mut all = vec![forms];
    match load.name {
        Kind::Echo => all.push(Echoes::default().into_check()),
        Kind::UniqueIds => all.push(unique_ids::UniqueIds::default().into_check()),
        Kind::Broadcast => {
            all.push(Elements::<Broadcast>::new(load, callers, unnamed, recovery).into_check());
        }
        Kind::LinKv => all.push(key_value::check()),
        Kind::Set => all.push(Elements::<Set>::new(load, callers, unnamed, recovery).into_check()),
        Kind::Lock => all.push(lock::Holders::new(callers).into_check()),
        Kind::TxnListAppend => all.extend(transactions::checks(load, callers, recovery)),
    }
    all.extend([service, coverage]);
    all
}

/// A calm phase that has healed enough nodes to serve.
#[derive(Clone, Copy)]
struct Calm {
    since: TrueTime,
    healed: NodeSet,
    /// True if a client program can choose a server that is not healed. No check sees which server has answered it.
    has_unhealed_servers: bool,
}

impl Calm {
    /// Returns the calm phase that this event begins.
    fn begun_by<M: Machine>(
        event: &Event<'_, M>,
        view: View<'_, M>,
        callers: Callers,
    ) -> Option<Self> {
        let Event::Calm { healed } = *event else { return None };
        if healed.is_empty() {
            return None;
        }
        let servers = view.nodes().difference(callers.nodes());
        Some(Self {
            since: view.now(),
            healed,
            has_unhealed_servers: !servers.difference(healed).is_empty(),
        })
    }

    /// Returns true if a healed node got the request after the faults.
    fn covers(self, exchange: &Exchange<'_>) -> bool {
        exchange.asked_at >= self.since && self.healed.contains(exchange.node)
    }
}

/// The requests without a reply. One that comes after the client's timeout is judged, too.
#[derive(Default)]
struct OpenRequests(BTreeMap<CallId, (Request, NodeId, TrueTime)>);

/// The first reply to a request.
struct Exchange<'e> {
    id: CallId,
    client: Client,
    /// The request without its preferred server.
    request: Request,
    server: Option<NodeId>,
    reply: &'e Reply,
    /// The node that was asked, and the time of that.
    node: NodeId,
    asked_at: TrueTime,
    /// The arrival of the reply.
    event: EventName,
}

impl OpenRequests {
    const EVENTS: EventKinds = EventKinds::of(&[EventKind::Asked, EventKind::Answered]);

    fn follow<'e, M: Machine<Call = Request, Reply = Reply>>(
        &mut self,
        event: &Event<'e, M>,
        now: TrueTime,
    ) -> Option<Exchange<'e>> {
        match *event {
            Event::Asked { id, to, call, .. } => self.0.insert(id, (*call, to.node, now)).and(None),
            Event::Answered { reply: Reply::LockLost, .. } => None,
            Event::Answered { client, id, reply } => {
                let (request, node, asked_at) = self.0.remove(&id)?;
                Some(Exchange {
                    id,
                    client,
                    request: request.without_server(),
                    server: request.server(),
                    reply,
                    node,
                    asked_at,
                    event: EventName::of(event, now),
                })
            }
            _ => None,
        }
    }
}

impl Exchange<'_> {
    /// Returns a failure with this reply as its evidence.
    fn failure(&self, property: &'static Property, description: String) -> Failure {
        let mut failure = Failure::new(property, format!("{} {description}", self.node));
        failure.nodes.insert(self.node);
        failure.because_of(self.event, "the wrong reply")
    }
}

/// Judges the form of each reply.
#[derive(Default)]
struct Forms(OpenRequests);

impl<M: Machine<Call = Request, Reply = Reply>> CheckRule<M> for Forms {
    const PROPERTIES: &[Property] = &[PROTOCOL];
    const EVENTS: EventKinds = OpenRequests::EVENTS;

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, judge: &mut Judge) {
        let Some(exchange) = self.0.follow(event, view.now()) else { return };
        judge.exercised(&PROTOCOL);
        if let Some(form) = exchange.reply.lacks(exchange.request) {
            let found = match exchange.reply {
                Reply::Other(body) => body.quoted(),
                reply => Text(format!("{reply:?}").into()).quoted(),
            };
            let mut text = format!("does not reply with {form}; found {found}");
            if let Request::Txn(transaction) = exchange.request {
                text += &format!(" for the request `{}`", transaction.to_json(&[]));
            }
            judge.fail(exchange.failure(&PROTOCOL, text));
        }
    }
}

#[derive(Default)]
struct Echoes(OpenRequests);

impl<M: Machine<Call = Request, Reply = Reply>> CheckRule<M> for Echoes {
    const PROPERTIES: &[Property] = &[ECHOED];
    const EVENTS: EventKinds = OpenRequests::EVENTS;

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, judge: &mut Judge) {
        let Some(exchange) = self.0.follow(event, view.now()) else { return };
        let (Request::Echo(number), Reply::EchoOk(text)) = (exchange.request, exchange.reply)
        else {
            return;
        };
        judge.exercised(&ECHOED);
        let sent = Request::echo_text(number);
        if serde_json::from_str(&text.0).ok() != Some(sent.clone()) {
            judge.fail(exchange.failure(
                &ECHOED,
                format!("echoes another text; found {}, expected `{sent}`", text.quoted()),
            ));
        }
    }
}

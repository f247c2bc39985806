//! The properties of modules, and the checks that all workloads have.

mod broadcast;
mod key_value;
mod service;
mod unique_ids;

use crate::clients::Kind;
use crate::node::{Fact, Node};
use crate::os::{Cause, Stop};
use crate::protocol::{Reply, Request, Text};
use interregnum_sim::check::EventName;
use interregnum_sim::prelude::*;
use std::collections::BTreeMap;

pub(crate) use service::SERVED;

const RUNS: Property = Property::invariant(
    "W1",
    "a module keeps running",
    "no module exits or traps, unless a sync has failed",
);
pub(crate) const LIMITS: Property = Property::invariant(
    "W2",
    "a module stays within its limits",
    "no module exceeds the limits of memory, fuel and output",
);
const PROTOCOL: Property = Property::invariant(
    "W3",
    "a module speaks the protocol",
    "each line of standard output is a message to a node, or a reply of the form that its request needs",
);
const ECHOED: Property = Property::invariant(
    "W4",
    "an echo repeats its request",
    "each `echo_ok` has the text of its request",
);

pub(crate) const PROPERTIES: [Property; 9] = [
    RUNS,
    LIMITS,
    PROTOCOL,
    ECHOED,
    unique_ids::UNIQUE,
    broadcast::GENUINE,
    broadcast::SPREAD,
    key_value::LINEARIZABLE,
    SERVED,
];

/// The count of the inputs that modules have handled.
pub(crate) const STEPS: &str = "steps";
const INPUTS: EventKinds = EventKinds::of(&[
    EventKind::Called,
    EventKind::Delivered,
    EventKind::DiskDone,
    EventKind::Fired,
]);
/// The most bytes of messages on their way.
const MAX_BYTES_IN_FLIGHT: usize = 256 << 20;

pub(crate) fn checks(kind: Kind, recovery: Span) -> Vec<Box<dyn Check<Node>>> {
    let own = match kind {
        Kind::Echo => Echoes::default().into_check(),
        Kind::UniqueIds => unique_ids::UniqueIds::default().into_check(),
        Kind::Broadcast => broadcast::Broadcasts::new(recovery).into_check(),
        Kind::LinKv => key_value::check(),
    };
    vec![Conduct::default().into_check(), service::Service::new(kind, recovery).into_check(), own]
}

/// The requests without a reply. One that comes after the client's timeout is judged, too.
#[derive(Default)]
struct OpenRequests(BTreeMap<CallId, (Request, NodeId, TrueTime)>);

/// The first reply to a request.
struct Exchange<'e> {
    request: Request,
    reply: &'e Reply,
    /// The node that was asked, and the time of that.
    node: NodeId,
    asked_at: TrueTime,
    /// The arrival of the reply.
    event: EventName,
}

impl OpenRequests {
    const EVENTS: EventKinds = EventKinds::of(&[EventKind::Asked, EventKind::Answered]);

    fn follow<'e>(&mut self, event: &Event<'e, Node>, now: TrueTime) -> Option<Exchange<'e>> {
        match *event {
            Event::Asked { id, to, call, .. } => self.0.insert(id, (*call, to.node, now)).and(None),
            Event::Answered { id, reply, .. } => {
                let (request, node, asked_at) = self.0.remove(&id)?;
                Some(Exchange { request, reply, node, asked_at, event: EventName::of(event, now) })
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

/// Judges what any module must do.
#[derive(Default)]
struct Conduct {
    requests: OpenRequests,
    bytes_in_flight: usize,
    step_count: u64,
}

impl CheckRule<Node> for Conduct {
    const PROPERTIES: &[Property] = &[RUNS, LIMITS, PROTOCOL];
    const EVENTS: EventKinds =
        EventKinds::of(&[EventKind::Dropped, EventKind::Fact, EventKind::Sent])
            .union(INPUTS)
            .union(OpenRequests::EVENTS);

    fn observe(&mut self, event: &Event<'_, Node>, view: View<'_, Node>, judge: &mut Judge) {
        if INPUTS.contains(event.kind()) {
            self.step_count += 1;
            [RUNS, LIMITS].iter().for_each(|property| judge.exercised(property));
        }
        let mut fail = |property, process: ProcessId, text: &str| {
            let failure = Failure::new(property, format!("{} {text}", process.node));
            judge.fail(failure.because_of(EventName::of(event, view.now()), "it stops here"));
        };
        match *event {
            Event::Fact { process, fact: Fact::Stopped(Stop(cause, text)) } => match cause {
                Cause::Ended => fail(&RUNS, process, text),
                Cause::Limit => fail(&LIMITS, process, text),
                Cause::Garbage => fail(&PROTOCOL, process, text),
            },
            Event::Sent { from, message, .. } => {
                self.bytes_in_flight += message.0.len() + 1_024;
                if self.bytes_in_flight > MAX_BYTES_IN_FLIGHT {
                    fail(&LIMITS, from, "floods: the messages on their way take more than 256 MiB");
                }
            }
            Event::Delivered { message, .. } | Event::Dropped { message, .. } => {
                self.bytes_in_flight = self.bytes_in_flight.saturating_sub(message.0.len() + 1_024);
            }
            _ => {}
        }
        let Some(exchange) = self.requests.follow(event, view.now()) else { return };
        judge.exercised(&PROTOCOL);
        if let Some(form) = exchange.reply.lacks(exchange.request) {
            let found = match exchange.reply {
                Reply::Other(body) => body.quoted(),
                reply => Text(format!("{reply:?}").into()).quoted(),
            };
            judge.fail(
                exchange.failure(&PROTOCOL, format!("does not reply with {form}; found {found}")),
            );
        }
    }

    fn counts(&self) -> Vec<(&'static str, u64)> {
        vec![(STEPS, self.step_count)]
    }
}

#[derive(Default)]
struct Echoes(OpenRequests);

impl CheckRule<Node> for Echoes {
    const PROPERTIES: &[Property] = &[ECHOED];
    const EVENTS: EventKinds = OpenRequests::EVENTS;

    fn observe(&mut self, event: &Event<'_, Node>, view: View<'_, Node>, judge: &mut Judge) {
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

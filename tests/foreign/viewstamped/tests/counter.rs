//! `viewstamped-replication` replicates a counter without a disk. The crate draws its nonces, and the peer for a state
//! transfer, from the operating system. The machine replaces both, so that a seed decides the run.

use interregnum_testkit::prelude::*;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::fmt;
use viewstamped_replication::buffer::{BufferedMailbox, ProtocolPayload as Payload};
use viewstamped_replication::{Protocol, Replica, Request, Service};

const HEARTBEAT: Window = Window::exactly(Span::millis(50));
const VIEW_TIMEOUT: Window = Window { min: Span::millis(200), max: Span::millis(400) };

struct Counter(u64);

impl From<u64> for Counter {
    fn from(count: u64) -> Self {
        Self(count)
    }
}

impl Protocol for Counter {
    type Request = u64;
    type Prediction = ();
    /// The id of the request, and the new count.
    type Reply = (u64, u64);
    type Checkpoint = u64;
}

impl Service for Counter {
    fn predict(&self, _: &u64) {}

    fn checkpoint(&self) -> u64 {
        self.0
    }

    fn invoke(&mut self, request: &u64, (): &()) -> (u64, u64) {
        self.0 += 1;
        (*request, self.0)
    }
}

/// Makes a nonce or an identifier. Their fields are private.
fn numbered<T: DeserializeOwned>(number: impl Into<serde_json::Value>) -> T {
    serde_json::from_value(number.into()).unwrap()
}

struct Server {
    replica: Replica<Counter>,
    mailbox: BufferedMailbox<Counter>,
    /// The request with the crate's own nonce, until the replica has recovered.
    recovery: Option<Payload<Counter>>,
    calls: BTreeMap<u64, CallId>,
}

impl fmt::Debug for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} counts {}", self.replica.view(), self.replica.checkpoint().state)
    }
}

impl Server {
    fn receive(&mut self, message: Payload<Counter>, cx: &mut Context<'_, Self>) {
        let Self { replica, mailbox, recovery, .. } = self;
        match message {
            Payload::Prepare(it) => replica.handle_prepare(it, mailbox),
            Payload::PrepareOk(it) => replica.handle_prepare_ok(it, mailbox),
            Payload::Commit(it) => replica.handle_commit(it, mailbox),
            Payload::GetState(it) => replica.handle_get_state(it, mailbox),
            Payload::NewState(it) => replica.handle_new_state(it, mailbox),
            Payload::StartViewChange(it) => replica.handle_start_view_change(it, mailbox),
            Payload::DoViewChange(it) => replica.handle_do_view_change(it, mailbox),
            Payload::StartView(it) => replica.handle_start_view(it, mailbox),
            Payload::Recovery(it) => replica.handle_recovery(it, mailbox),
            Payload::RecoveryResponse(mut it) => {
                if let Some(Payload::Recovery(request)) = recovery
                    && it.nonce == numbered(cx.life().0)
                {
                    it.nonce = request.nonce;
                    replica.handle_recovery_response(it, mailbox);
                }
            }
        }
        // The status is private, but only a recovered replica answers this request.
        if let Some(Payload::Recovery(request)) = recovery {
            let mut answers = BufferedMailbox::default();
            replica.handle_recovery(request.clone(), &mut answers);
            if !answers.is_empty() {
                *recovery = None;
            }
        }
    }

    fn send(&mut self, peers: NodeSet, cx: &mut Context<'_, Self>) {
        for mut message in self.mailbox.drain_broadcast() {
            if let Payload::Recovery(request) = &mut message {
                self.recovery = Some(Payload::Recovery(request.clone()));
                request.nonce = numbered(cx.life().0);
            }
            cx.broadcast(peers, HashedByDebug(message));
        }
        for envelope in self.mailbox.drain_send() {
            let mut to = NodeId(envelope.destination.try_into().unwrap());
            if let Payload::GetState(_) = envelope.payload {
                to = peers.iter().nth(cx.pick(peers.len().try_into().unwrap()) as usize).unwrap();
            }
            cx.send(ProcessId::main(to), HashedByDebug(envelope.payload));
        }
        for (request, count) in self.mailbox.drain_replies().map(|it| it.payload.payload) {
            if let Some(call) = self.calls.remove(&request) {
                cx.reply(call, count);
            }
        }
    }
}

#[machine]
impl Machine for Server {
    type Config = NodeSet;
    type Message = HashedByDebug<Payload<Counter>>;
    type Call = HashedByDebug<Request<u64>>;
    type Reply = u64;

    fn boot(peers: &NodeSet, _: &DiskImage<()>, cx: &mut Context<'_, Self>) -> Self {
        let group = (peers.len() as usize + 1).into();
        let index = cx.me().node.index();
        let mut mailbox = BufferedMailbox::default();
        let mut replica = Replica::new(group, index, Counter(0));
        if cx.life() > Life(1) {
            replica = Replica::recovering(group, index, replica.checkpoint(), &mut mailbox);
        }
        cx.arm((), if replica.is_primary() { HEARTBEAT } else { VIEW_TIMEOUT });
        let mut server = Self { replica, mailbox, recovery: None, calls: BTreeMap::new() };
        server.send(*peers, cx);
        server
    }

    fn step(&mut self, peers: &NodeSet, input: Input<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Message { message, .. } => {
                let postponed: Vec<_> = self.mailbox.drain_inbound().collect();
                self.receive(message.0, cx);
                for message in postponed {
                    self.receive(message, cx);
                }
            }
            // A recovering replica would accept requests, too. Logs of equal rank could then differ, and the
            // order of a `HashMap` would choose between them.
            Input::Call { .. } if self.recovery.is_some() => return,
            Input::Call { id, call: HashedByDebug(request), .. } if self.replica.is_primary() => {
                self.calls.insert(request.payload, id);
                self.replica.handle_request(request, &mut self.mailbox);
            }
            Input::Timer(()) => self.replica.idle(&mut self.mailbox),
            _ => return,
        }
        cx.arm((), if self.replica.is_primary() { HEARTBEAT } else { VIEW_TIMEOUT });
        self.send(*peers, cx);
    }
}

fn simulation() -> Simulation<Server> {
    Simulation::<Server>::new(3, |me, nodes| nodes.iter().filter(|node| *node != me).collect())
        .role("primary", |server| server.replica.is_primary())
        .ready_when(|server| server.recovery.is_none())
        .keeps_ready(2)
        .clients(2, |Turn { client, number, id, .. }| {
            HashedByDebug(Request { payload: id, client: numbered(client), id: numbered(number) })
        })
        .reply_invariant("a count is given once", BTreeMap::new(), |owners, call, count| {
            *owners.entry(*count).or_insert(call.0.payload) == call.0.payload
        })
}

#[test]
fn random_faults_find_only_known_failures() {
    let failures = ["a count is given once", "out of bounds access", "subtract with overflow"];
    simulation().known_failures(failures).assert_holds(0..400);
}

fn assert_defect(name: &str, failure: &'static str) {
    let path = format!("scenarios/defects/{name}.json");
    simulation().scenario_file(path).known_failures([failure]).assert_holds(0..0);
}

#[test]
fn a_request_in_a_view_change_replaces_an_acknowledged_one() {
    assert_defect("request-in-view-change", "a count is given once");
}

#[test]
fn a_replaced_primary_commits_an_entry_that_it_has_dropped() {
    assert_defect("truncated-log", "out of bounds access");
}

#[test]
fn a_state_transfer_before_the_first_commit_overflows() {
    assert_defect("nothing-committed", "subtract with overflow");
}

#[test]
fn a_replica_recovers_with_an_empty_log() {
    assert_defect("stale-recovery", "out of bounds access");
}

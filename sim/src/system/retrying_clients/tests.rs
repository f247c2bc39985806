//! A single client that calls scripted nodes.

use super::*;
use crate::cluster::clock::TrueTime;
use crate::system::{ClientAction, RunningWorkload};
use interregnum_core::{Context, DiskImage, Input, Never, StableHash};

/// A machine that does nothing. Only its message and call types matter.
#[derive(Debug)]
struct Server;

#[derive(Clone, Copy, Debug, StableHash)]
enum Reply {
    Served,
    NotHere(Option<u8>),
    NotNow,
}
use Reply::{NotHere, NotNow, Served};

impl Machine for Server {
    type Config = ();
    type Message = Never;
    type Timer = Never;
    type Record = Never;
    type Ticket = Never;
    type Call = u64;
    type Reply = Reply;
    type Notice = Never;
    type Fact = Never;

    fn boot((): &(), _: &DiskImage<Never>, _: &mut Context<'_, Self>) -> Self {
        Self
    }

    fn step(&mut self, (): &(), _: Input<Self>, _: &mut Context<'_, Self>) {}
}

/// Requests that call the second process of a node with their own number.
#[derive(Debug)]
struct Numbers;

impl Requests for Numbers {
    type Call = u64;
    type Reply = Reply;

    fn next(&mut self, _: Client, number: u64, _: &mut SeededRng) -> u64 {
        number
    }

    fn meaning(&mut self, _: Client, reply: &Reply) -> ReplyMeaning {
        match *reply {
            Served => ReplyMeaning::Done,
            NotHere(hint) => ReplyMeaning::Again { hint: hint.map(NodeId) },
            NotNow => ReplyMeaning::Collided,
        }
    }

    fn part(&self, _: Client) -> NodePart {
        NodePart(1)
    }
}

const SETTINGS: ClientSettings = ClientSettings {
    clients: 1,
    staying: 0,
    nodes: 4,
    pause: Span::millis(5),
    answer: Span::millis(10),
    timeout: Span::millis(20),
};
const CLIENT: Client = Client(0);

#[derive(Clone, Copy, Debug)]
struct SentCall {
    at: TrueTime,
    id: CallId,
    node: u8,
    request: u64,
}

/// A single client and the calls that it made.
struct SingleClient {
    workload: RunningWorkload<Server>,
    now: TrueTime,
    alarm: TrueTime,
    sent_calls: Vec<SentCall>,
    /// True if the latest answer counted as service.
    is_served: bool,
}

impl SingleClient {
    fn new(seed: u64) -> Self {
        Self::with(SETTINGS, seed)
    }

    fn with(settings: ClientSettings, seed: u64) -> Self {
        let mut client = Self {
            workload: RunningWorkload::new(Box::new(RetryingClients::new(settings, Numbers)), seed),
            now: TrueTime::ZERO,
            alarm: TrueTime::NEVER,
            sent_calls: Vec::new(),
            is_served: false,
        };
        client.run(|workload, context| workload.begin(context));
        client
    }

    fn run(
        &mut self,
        step: impl FnOnce(&mut dyn Workload<Server>, &mut ClientContext<'_, Server>),
    ) {
        self.is_served = self.workload.handle(self.now, step);
        for action in self.workload.actions.drain(..) {
            match action {
                ClientAction::WaitsLonger { .. } => {}
                ClientAction::Wake { after, .. } | ClientAction::Pause { usual: after, .. } => {
                    self.alarm = self.now.after(after)
                }
                ClientAction::Call { id, to, call: request, .. } => {
                    assert_eq!(to.part, NodePart(1));
                    self.sent_calls.push(SentCall { at: self.now, id, node: to.node.0, request });
                }
            }
        }
    }

    /// Advances time to the client's alarm. Returns all calls so far, as pairs of node and request.
    fn wake(&mut self) -> Vec<(u8, u64)> {
        self.now = std::mem::replace(&mut self.alarm, TrueTime::NEVER);
        assert_ne!(self.now, TrueTime::NEVER, "the client waits forever");
        self.run(|workload, context| workload.on_wake(CLIENT, context));
        self.calls()
    }

    /// Answers the client's call with this index, which counts from 0.
    fn answer(&mut self, nth: usize, reply: Reply) -> Vec<(u8, u64)> {
        let id = self.sent_calls[nth].id;
        self.run(|workload, context| workload.on_answer(CLIENT, id, &reply, context));
        self.calls()
    }

    fn calls(&self) -> Vec<(u8, u64)> {
        self.sent_calls.iter().map(|call| (call.node, call.request)).collect()
    }
}

#[test]
fn a_second_hint_in_a_row_is_not_followed() {
    let mut client = SingleClient::new(1);
    assert_eq!(client.wake(), [(0, 1)]);
    assert_eq!(client.answer(0, NotHere(Some(2))), [(0, 1), (2, 1)]);
    assert_eq!(client.answer(1, NotHere(Some(3))).len(), 2);
    assert_eq!(client.wake()[2..], [(1, 1)]);
    // The client came here in turn, not by a hint. So it follows a hint again.
    assert_eq!(client.answer(2, NotHere(Some(3)))[3..], [(3, 1)]);
    // The next request goes to the node that served the last one.
    assert_eq!(client.answer(3, Served).len(), 4);
    assert_eq!(client.wake()[4..], [(3, 2)]);
}

#[test]
fn a_staying_client_changes_nodes_only_after_a_hint() {
    let mut client = SingleClient::with(ClientSettings { staying: 1, ..SETTINGS }, 1);
    client.wake();
    assert_eq!(client.wake(), [(0, 1), (0, 1)], "no answer");
    client.answer(1, NotHere(None));
    assert_eq!(client.wake()[2..], [(0, 1)]);
    assert_eq!(client.answer(2, NotHere(Some(3)))[3..], [(3, 1)]);
    assert_eq!(client.wake()[4..], [(3, 1)]);
}

#[test]
fn a_client_tries_a_node_twice_after_a_collision() {
    let mut client = SingleClient::new(1);
    client.wake();
    for (nth, node) in [0, 1, 1, 2, 2].into_iter().enumerate() {
        client.answer(nth, NotNow);
        assert_eq!(client.wake().last(), Some(&(node, 1)));
    }
    // The client leaves a node at once if the node does not answer, or if it has already tried it twice.
    assert_eq!(client.wake().last(), Some(&(3, 1)));
}

#[test]
fn only_answers_that_complete_a_request_are_service() {
    let mut client = SingleClient::new(1);
    client.wake();
    client.wake();
    for (nth, reply, served) in [
        (0, NotHere(Some(1)), false),
        (0, NotHere(None), false),
        (1, NotNow, false),
        (1, Served, true),
        (0, Served, false),
    ] {
        client.answer(nth, reply);
        assert_eq!(client.is_served, served, "{nth} {reply:?}");
    }
}

#[test]
fn a_hint_that_leads_nowhere_is_not_followed() {
    for hint in [None, Some(0), Some(4)] {
        let mut client = SingleClient::new(1);
        client.wake();
        assert_eq!(client.answer(0, NotHere(hint)).len(), 1, "{hint:?}");
        assert_eq!(client.wake(), [(0, 1), (1, 1)]);
    }
}

#[test]
fn a_late_answer_counts_only_if_the_present_request_is_done() {
    let mut client = SingleClient::new(1);
    client.wake();
    assert_eq!(client.wake(), [(0, 1), (1, 1)]);
    let alarm = client.alarm;
    assert_eq!(client.answer(0, NotHere(Some(3))).len(), 2);
    assert_eq!(client.alarm, alarm);
    // The answer can also come from the first call for the request.
    client.answer(0, Served);
    let alarm = client.alarm;
    for reply in [NotHere(Some(3)), Served] {
        assert_eq!(client.answer(1, reply).len(), 2, "it is done");
    }
    assert_eq!(client.wake()[2..], [(1, 2)]);
    assert_eq!(client.now, alarm);
    let alarm = client.alarm;
    for (nth, reply) in [(0, Served), (1, Served), (1, NotHere(Some(3)))] {
        assert_eq!(client.answer(nth, reply).len(), 3, "that was an earlier request");
    }
    assert_eq!(client.alarm, alarm);
}

/// The reply of each node. `None` means that the node does not answer.
type Replies = [Option<Reply>; 4];

/// Returns the time from `change` until a call made after it is served. Calls made before `change` get the replies in
/// `before`, later ones those in `after`. If `loses_answers` is true, answers under way at `change` are lost.
fn time_until_served(
    seed: u64,
    before: Replies,
    after: Replies,
    change: TrueTime,
    loses_answers: bool,
) -> Span {
    let mut client = SingleClient::new(seed);
    for nth in 0..1000 {
        while client.sent_calls.len() <= nth {
            client.wake();
        }
        let SentCall { at, node, .. } = client.sent_calls[nth];
        let is_new = at >= change;
        let answered_at = at.after(SETTINGS.answer);
        let replies = if is_new { after } else { before };
        let arrives = is_new || !loses_answers || answered_at < change;
        let Some(reply) = replies[usize::from(node)] else { continue };
        if !arrives {
            continue;
        }
        client.now = answered_at;
        client.answer(nth, reply);
        if is_new && client.is_served {
            break;
        }
    }
    client.now.since(change)
}

#[test]
fn every_client_is_served_within_the_longest_wait() {
    let replies = [None, Some(NotHere(None)), Some(NotNow)].into_iter();
    let replies: Vec<_> = replies.chain((0..4).map(|node| Some(NotHere(Some(node))))).collect();
    let mut longest = [Span::ZERO; 4];
    for number in 0..replies.len().pow(3) {
        let nth = |node| replies[number / replies.len().pow(node) % replies.len()];
        let after = [nth(0), nth(1), nth(2), Some(Served)];
        let is_helpful = |reply: &&Option<Reply>| matches!(reply, Some(NotHere(Some(3)) | Served));
        let unhelpful = 4 - after.iter().filter(is_helpful).count();
        for (seed, old_server) in (0..40).zip((0..4).cycle()) {
            let mut before = [Some(NotHere(Some(old_server))); 4];
            before[usize::from(old_server)] = Some(Served);
            let change = TrueTime::ZERO.after(Span::millis(100 + seed));
            let took = time_until_served(seed, before, after, change, seed % 8 < 4);
            longest[unhelpful] = took.max(longest[unhelpful]);
        }
    }
    for (unhelpful, took) in (0..).zip(longest) {
        let longest_wait = SETTINGS.longest_wait(unhelpful);
        assert!(
            (longest_wait.mul_div_floor(1, 4)..=longest_wait).contains(&took),
            "{took} {longest_wait}"
        );
    }
}

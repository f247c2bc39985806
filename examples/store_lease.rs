//! A lease with a fencing token, by conditional writes to one object. That holds `TOKEN OWNER STAMP`.
//!
//! A node trusts no answer to a write, and reads the lock instead. It takes over a lock that has not changed for a whole term.

use interregnum_testkit::prelude::*;
use interregnum_testkit::store::*;

const TERM: Span = Span::millis(400);
const RENEWALS: u32 = 3;
const LOCK: &str = "lock";
const FREE: &str = "free";

#[derive(Debug, Default)]
struct Candidate {
    name: String,
    request: RequestId,
    /// The latest lock that this node has tried to write, and when.
    attempt: (String, LocalTime),
    /// The lock of another, and the time since which it is unchanged.
    waits_for: Option<(ETag, LocalTime)>,
    /// The token, and the end of the lease.
    lease: Option<(u64, LocalTime)>,
    renewals: u32,
    has_given_up: bool,
}

fn parse(lock: &Object) -> (u64, &str) {
    let mut words = str::from_utf8(&lock.content).unwrap().split(' ');
    (words.next().unwrap().parse().unwrap(), words.next().unwrap())
}

#[machine]
impl Machine for Candidate {
    /// The store.
    type Config = ProcessId;
    type Message = StoreMessage;

    fn boot(_: &ProcessId, _: &DiskImage<Self::Record>, cx: &mut Context<'_, Self>) -> Self {
        cx.arm((), Window::exactly(Span::ZERO));
        Self { name: format!("{}.{}", cx.me(), cx.life().0), ..Self::default() }
    }

    fn step(&mut self, store: &ProcessId, input: Input<Self>, cx: &mut Context<'_, Self>) {
        let next = match input {
            Input::Timer(()) => Some(Request::Get(LOCK.into())),
            Input::Message { message: StoreMessage::Answer(id, answer), .. }
                if id == self.request =>
            {
                self.react(answer, cx)
            }
            _ => return,
        };
        self.request = RequestId(cx.life(), self.request.1 + 1);
        let wait = if next.is_some() { TERM } else { Span::millis(20) };
        cx.arm((), Window::between(wait, wait.times(2)));
        if let Some(request) = next {
            cx.send(*store, StoreMessage::Request(self.request, request));
        }
    }
}

impl Candidate {
    fn react(
        &mut self,
        answer: Result<Answer, StoreError>,
        cx: &mut Context<'_, Self>,
    ) -> Option<Request> {
        match answer {
            Ok(Answer::Found(lock)) => self.inspect(&lock, cx),
            Err(StoreError::NotFound) => Some(self.claim(1, Precondition::IfAbsent, cx)),
            Err(_) if self.renewals > RENEWALS && cx.has_bug("deletes-without-condition") => {
                Some(Request::Delete(LOCK.into(), Precondition::Always))
            }
            Err(StoreError::AlreadyExists) => {
                self.has_given_up = cx.has_bug("disowns-own-lock");
                None
            }
            _ => None,
        }
    }

    fn inspect(&mut self, lock: &Object, cx: &mut Context<'_, Self>) -> Option<Request> {
        let (token, owner) = parse(lock);
        let unchanged = Precondition::IfMatch(lock.etag);
        self.waits_for.take_if(|(etag, _)| *etag != lock.etag);
        if owner != self.name || self.has_given_up {
            self.renewals = 0;
            let (_, since) = *self.waits_for.get_or_insert((lock.etag, cx.now()));
            return (owner == FREE || cx.now().since(since) > TERM)
                .then(|| self.claim(token + 1, unchanged, cx));
        }
        self.renewals += 1;
        if self.renewals > RENEWALS {
            self.lease = None;
            return Some(Request::Put(
                LOCK.into(),
                Blob::new(format!("{token} {FREE}")),
                unchanged,
            ));
        }
        if lock.content[..] == *self.attempt.0.as_bytes() {
            self.lease = Some((token, self.attempt.1.after(TERM)));
        }
        Some(self.claim(token, unchanged, cx))
    }

    fn claim(
        &mut self,
        token: u64,
        condition: Precondition,
        cx: &mut Context<'_, Self>,
    ) -> Request {
        // Equal bytes have equal tags, so without a stamp nobody would see a renewal.
        let stamp = if cx.has_bug("repeats-etag") { 0 } else { self.request.1 };
        self.attempt = (format!("{token} {} {stamp}", self.name), cx.now());
        self.has_given_up = false;
        Request::Put(LOCK.into(), Blob::new(&*self.attempt.0), condition)
    }
}

/// Returns the tokens of the valid leases, with their nodes.
fn holders(cluster: Cluster<'_, Mixed<Candidate>>) -> Vec<(u64, NodeId)> {
    let leases = cluster.of::<Candidate>().filter_map(|(node, it)| Some((node, it.lease?)));
    leases
        .filter(|(node, (_, end))| cluster.local_time(*node) < *end)
        .map(|(node, (token, _))| (token, node))
        .collect()
}

#[test]
fn one_holder_with_a_growing_token() {
    Simulation::<Candidate>::of_kind("candidate", 3, |_, kinds| kinds.first("store"))
        .store()
        .invariant("no node waits for its own lock", (), |(), cluster| {
            let lock = cluster.objects().get(LOCK)?;
            let mut owners = cluster.of::<Candidate>().filter(|(_, it)| it.name == parse(lock).1);
            Some(owners.all(|(_, it)| it.waits_for.is_none_or(|(etag, _)| etag != lock.etag)))
        })
        .invariant("one holder at a time", (), |(), cluster| {
            let count = holders(cluster).len();
            (count > 0).then_some(count == 1)
        })
        .invariant("each holder has a higher token", (0, NodeId(0)), |last, cluster| {
            let successor = holders(cluster).into_iter().find(|holder| holder != last)?;
            let predecessor = std::mem::replace(last, successor);
            Some(predecessor.0 < successor.0)
        })
        .eventually("the lease is held", Span::secs(5), |cluster| holders(cluster).len() == 1)
        .planted_bugs(["disowns-own-lock", "deletes-without-condition", "repeats-etag"])
        .assert_holds(0..60);
}

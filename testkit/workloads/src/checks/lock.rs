//! The checks of the workload `lock`.
//!
//! A client holds the lock from `acquire_ok` until it asks to release it, or reports its loss, or its program stops, or most of
//! its lease has passed. The lease counts from the request, because the service may have begun it at any time after that.

use super::OpenRequests;
use super::pauses::Pauses;
use crate::load::Callers;
use crate::protocol::{Reply, Request};
use interregnum_sim::check::{EventName, LanePeriod, RoleLane};
use interregnum_sim::prelude::*;
use std::collections::btree_map::{BTreeMap, Entry};

pub(super) const EXCLUSIVE: Property = Property::invariant(
    "W12",
    "a lock has one holder at a time",
    "no two clients hold the lock at the same time; each holds it from `acquire_ok` until it asks to release it, reports \
     `lock_lost`, stops, or 90 % of its lease have passed since it asked",
);
pub(super) const FENCED: Property = Property::invariant(
    "W13",
    "fencing tokens grow",
    "the token of an acquisition is higher than all tokens that were acknowledged before it began",
);

/// The part of a lease on which a client relies. The rest allows for a service whose clock is fast.
const USABLE_PERCENT: u64 = 90;
const VERB: &str = "held the lock";

pub(super) struct Holders {
    callers: Callers,
    /// The `acquire` for which each client waits. It is dropped if the client asks to release, or stops.
    attempts: BTreeMap<Client, Attempt>,
    /// The present holders, in the order in which they began.
    holds: Vec<Hold>,
    /// The first two holds that overlapped. The failure waits until one of them ends, so that the time line shows both.
    overlap: Option<[Hold; 2]>,
    /// The overlaps whose first holder was held up by a pause. It can still undo them with `lock_lost` or `release`.
    doubtful_overlaps: Vec<[Hold; 2]>,
    pauses: Pauses,
    highest_token: Option<Token>,
    lane: RoleLane,
    /// The names of the two holders of the failure.
    rivals: Vec<String>,
    /// True once an `acquire` has met the hold of another client.
    was_contended: bool,
    first_holder: Option<Client>,
    /// True once another client than the first holder has held the lock.
    has_changed_hands: bool,
}

struct Attempt {
    id: CallId,
    request: Request,
    node: NodeId,
    expires_at: TrueTime,
    /// True if another client held the lock at the request.
    is_contended: bool,
    /// The highest token at the request.
    token_to_exceed: Option<Token>,
}

#[derive(Clone)]
struct Hold {
    /// That of the `acquire`.
    id: CallId,
    client: Client,
    name: String,
    /// The node that was asked.
    node: NodeId,
    since: TrueTime,
    expires_at: TrueTime,
    acknowledgement: EventName,
}

#[derive(Clone)]
struct Token {
    number: u64,
    hold: Hold,
}

impl Holders {
    pub(super) fn new(callers: Callers) -> Self {
        Self {
            callers,
            attempts: BTreeMap::new(),
            holds: Vec::new(),
            overlap: None,
            doubtful_overlaps: Vec::new(),
            pauses: Pauses::default(),
            highest_token: None,
            lane: RoleLane::new("lock", VERB),
            rivals: Vec::new(),
            was_contended: false,
            first_holder: None,
            has_changed_hands: false,
        }
    }

    fn on_answer(
        &mut self,
        client: Client,
        attempt: Attempt,
        reply: &Reply,
        event: EventName,
        judge: &mut Judge,
    ) {
        let is_decided = reply.is_result_of(attempt.request);
        let is_contended = is_decided && (attempt.is_contended || !self.holds.is_empty());
        self.was_contended |= is_contended;
        judge.exercised_if(&EXCLUSIVE, is_contended);
        let Reply::AcquireOk { token } = *reply else { return };
        let Attempt { id, node, expires_at, token_to_exceed, .. } = attempt;
        let name = match self.callers {
            Callers::AnyOf(_) => format!("client {}", client.0),
            Callers::Local(_) => node.to_string(),
        };
        let hold =
            Hold { id, client, name, node, since: judge.now(), expires_at, acknowledgement: event };
        // A reply after the end of the lease gives no hold, but its token counts.
        if expires_at > judge.now() {
            for earlier in &self.holds {
                let both = [earlier.clone(), hold.clone()];
                if self.pauses.hold_up(earlier.node, judge.now()) {
                    self.doubtful_overlaps.push(both);
                } else {
                    self.overlap.get_or_insert(both);
                }
            }
            let first_holder = *self.first_holder.get_or_insert(client);
            self.has_changed_hands |= client != first_holder;
            match self.callers {
                Callers::AnyOf(_) => self.lane.begin_beside(hold.name.clone(), hold.since),
                Callers::Local(_) => self.lane.begin_beside(node, hold.since),
            }
            self.holds.push(hold.clone());
        }
        // Two holders are the worse failure, and often have the same token.
        if let (Some(number), None) = (token, &self.overlap) {
            self.on_token(Token { number, hold }, token_to_exceed, judge);
        }
    }

    fn on_token(&mut self, token: Token, earlier: Option<Token>, judge: &mut Judge) {
        judge.exercised_if(&FENCED, earlier.is_some());
        if let Some(earlier) = earlier
            && token.number <= earlier.number
        {
            let text = format!(
                "a fencing token does not grow; {} gets {}, after {} has got {}",
                token.hold.name, token.number, earlier.hold.name, earlier.number
            );
            let mut failure = Failure::new(&FENCED, text);
            for Token { number, hold } in [&earlier, &token] {
                failure = hold.add_to(failure, &format!("gets the token {number}"));
            }
            judge.fail(failure);
        }
        if self.highest_token.as_ref().is_none_or(|highest| highest.number < token.number) {
            self.highest_token = Some(token);
        }
    }

    /// Ends the hold of a client, if it has one.
    fn end_hold(&mut self, client: Client, at: TrueTime, why: &str, judge: &mut Judge) {
        let Some(index) = self.holds.iter().position(|hold| hold.client == client) else { return };
        let hold = self.holds.remove(index);
        self.lane.end(&hold.name, at, why);
        if self.overlap.iter().flatten().any(|hold| hold.client == client) {
            self.report_overlap(at, judge);
        }
    }

    fn end_expired_holds(&mut self, judge: &mut Judge) {
        while let Some(hold) = self.holds.iter().min_by_key(|hold| hold.expires_at)
            && hold.expires_at <= judge.now()
        {
            self.end_hold(hold.client, hold.expires_at, "lease ran out", judge);
        }
    }

    /// Reports the first doubtful overlap whose paused holder has had its time to report a loss.
    fn judge_doubtful_overlaps(&mut self, judge: &mut Judge) {
        let is_due = |[first, _]: &[Hold; 2]| !self.pauses.hold_up(first.node, judge.now());
        let Some(index) = self.doubtful_overlaps.iter().position(is_due) else { return };
        let [first, second] = self.doubtful_overlaps.remove(index);
        let text = format!(
            "{} and {} hold the lock at the same time; the first has it since {}, was paused, and has not reported \
             `lock_lost` afterwards; the second has it since {}",
            first.name, second.name, first.since, second.since
        );
        self.fail([first, second], text, judge);
    }

    fn fail(&mut self, [first, second]: [Hold; 2], text: String, judge: &mut Judge) {
        let failure = first.add_to(Failure::new(&EXCLUSIVE, text), "gets the lock");
        judge.fail(second.add_to(failure, &format!("gets the lock while {} holds it", first.name)));
        self.rivals = vec![first.name, second.name];
    }

    fn report_overlap(&mut self, until: TrueTime, judge: &mut Judge) {
        let Some([first, second]) = self.overlap.take() else { return };
        let text = format!(
            "{} and {} hold the lock at the same time; the first has it since {}, the second since {}, and both until {until}",
            first.name, second.name, first.since, second.since
        );
        let what = "two holders".to_owned();
        self.lane.stretches.push(LanePeriod { from_ns: second.since.0, to_ns: until.0, what });
        self.fail([first, second], text, judge);
    }
}

impl Hold {
    /// Adds the acknowledgement to the evidence of a failure.
    fn add_to(&self, mut failure: Failure, what: &str) -> Failure {
        failure.nodes.insert(self.node);
        failure.because_of(self.acknowledgement, format!("{} {what}", self.name))
    }
}

impl<M: Machine<Call = Request, Reply = Reply>> CheckRule<M> for Holders {
    const PROPERTIES: &[Property] = &[EXCLUSIVE, FENCED];
    const EVENTS: EventKinds = OpenRequests::EVENTS.union(EventKinds::of(&[
        EventKind::Crashed,
        EventKind::Halted,
        EventKind::Paused,
        EventKind::Resumed,
    ]));

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, judge: &mut Judge) {
        let now = view.now();
        self.end_expired_holds(judge);
        self.judge_doubtful_overlaps(judge);
        if self.callers.are_local() {
            self.pauses.follow(event, now);
        }
        match *event {
            Event::Asked { client, id, to, call: &request @ Request::Acquire { lease_ms } } => {
                let attempt = Attempt {
                    id,
                    request,
                    node: to.node,
                    expires_at: now
                        .after(Span::millis(lease_ms).mul_div_floor(USABLE_PERCENT, 100)),
                    is_contended: !self.holds.is_empty(),
                    token_to_exceed: self.highest_token.clone(),
                };
                self.attempts.insert(client, attempt);
            }
            Event::Asked { client, call: Request::Release, .. } => {
                self.attempts.remove(&client);
                // A client that must release the lock before it has caught up has no loss to report.
                self.doubtful_overlaps.retain(|[first, _]| first.client != client);
                self.end_hold(client, now, "released", judge);
            }
            Event::Answered { client, id, reply: Reply::LockLost } => {
                // Another thread of the client may report the loss before `acquire_ok`.
                self.attempts.retain(|_, attempt| attempt.id != id);
                self.doubtful_overlaps.retain(|[first, _]| first.id != id);
                if self.holds.iter().any(|hold| hold.id == id) {
                    self.end_hold(client, now, "lost", judge);
                }
            }
            Event::Answered { client, id, reply } => {
                if let Entry::Occupied(attempt) = self.attempts.entry(client)
                    && attempt.get().id == id
                {
                    let attempt = attempt.remove();
                    self.on_answer(client, attempt, reply, EventName::of(event, now), judge);
                }
            }
            Event::Crashed { process, .. } | Event::Halted { process, .. }
                if self.callers.are_local() =>
            {
                self.attempts.retain(|_, attempt| attempt.node != process.node);
                self.doubtful_overlaps.retain(|[first, _]| first.node != process.node);
                if let Some(hold) = self.holds.iter().find(|hold| hold.node == process.node) {
                    self.end_hold(hold.client, now, "stopped", judge);
                }
            }
            _ => {}
        }
    }

    fn settled(&self) -> bool {
        self.was_contended
            && self.has_changed_hands
            && self.overlap.is_none()
            && self.doubtful_overlaps.is_empty()
    }

    fn needs_overtime(&self, now: TrueTime) -> bool {
        self.doubtful_overlaps.iter().any(|[first, _]| self.pauses.is_catching_up(first.node, now))
    }

    fn judge_so_far(&mut self, view: View<'_, M>, judge: &mut Judge) {
        self.end_expired_holds(judge);
        self.report_overlap(view.now(), judge);
        self.judge_doubtful_overlaps(judge);
    }

    fn finish(&mut self, view: View<'_, M>, judge: &mut Judge) {
        self.judge_so_far(view, judge);
        if !self.has_changed_hands {
            judge.untested("fewer than two clients ever held the lock".to_owned());
        } else if !self.was_contended {
            judge.untested("no `acquire` that met another holder had a result; if the lock is taken, reply with the error 11".to_owned());
        }
    }

    fn lanes(&self) -> Vec<RoleLane> {
        let mut lanes = vec![self.lane.clone()];
        // In the common lane, one bar covers the other, and a short one has no room for a name.
        for name in &self.rivals {
            let mut lane = RoleLane::new(name, VERB);
            lane.terms.extend(self.lane.terms.iter().rfind(|term| term.who == *name).cloned());
            lane.stretches.clone_from(&self.lane.stretches);
            lanes.push(lane);
        }
        lanes
    }
}

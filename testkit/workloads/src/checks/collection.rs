//! The checks of `set` and `broadcast`. In both, clients add elements to a collection, and read all of it.
//!
//! Reads may be stale, so only the *final reads*, which begin after the faults, can show a loss. A replica may lag for the
//! time of the recovery. The calm phase therefore lasts longer by the *watch time*, and each read of that last part must
//! be complete. The run ends earlier if all clients and servers have given complete reads, and no others, for that long.

use super::{Calm, Exchange, OpenRequests, SERVED};
use crate::load::{Callers, Load};
use crate::protocol::{Reply, Request};
use interregnum_sim::check::EventName;
use interregnum_sim::prelude::*;
use std::collections::{BTreeMap, BTreeSet};
use std::marker::PhantomData;

/// The most missing elements that a failure names.
const MAX_NAMED: usize = 5;
/// One incomplete read after a complete one is common: a client asks another server while the one that it prefers is starting.
const SUSPICIOUS_RELAPSES: u32 = 2;

/// The differences between the two workloads.
pub(super) trait Collection: Send + 'static {
    const GENUINE: Property;
    const COMPLETE: Property;
    /// The words for an element, for the request that adds it, and for an element that the final reads lack.
    const ELEMENT: &str;
    const ADD: &str;
    const LOST: &str;
    /// True if a caller may refuse all reads, as a follower does.
    const MAY_REFUSE: bool;
}

pub(super) struct Set;

impl Collection for Set {
    const GENUINE: Property = Property::invariant(
        "W10",
        "no element is invented",
        "a read returns only elements that a client has added, and none whose `add` was refused; with \
         `workload.fail_on_dirty_reads`, also none that vanishes later",
    );
    const COMPLETE: Property = Property::invariant(
        "W11",
        "no acknowledged element is lost",
        "within `settings.recovery` after the faults, the reads of all healed nodes hold all acknowledged elements, and stay so",
    );
    const ELEMENT: &str = "element";
    const ADD: &str = "add";
    const LOST: &str = "lost";
    const MAY_REFUSE: bool = true;
}

pub(super) struct Broadcast;

impl Collection for Broadcast {
    const GENUINE: Property = Property::invariant(
        "W6",
        "no message is invented",
        "a read returns only messages that a client has broadcast, and none whose `broadcast` was refused; with \
         `workload.fail_on_dirty_reads`, also none that vanishes later",
    );
    const COMPLETE: Property = Property::liveness(
        "W7",
        "every message reaches every node",
        "within `settings.recovery` after the faults, the reads of all healed nodes hold all acknowledged messages, and stay so",
    );
    const ELEMENT: &str = "message";
    const ADD: &str = "broadcast";
    const LOST: &str = "missing";
    const MAY_REFUSE: bool = false;
}

pub(super) struct Elements<C> {
    callers: Callers,
    /// The nodes that no read names, so none waits for them.
    unnamed: NodeSet,
    recovery: Span,
    watch_time: Span,
    fails_on_dirty_reads: bool,
    requests: OpenRequests,
    sent: BTreeSet<u64>,
    /// The refusal of each refused element, and the first read of each element. Either can come first.
    refusals: BTreeMap<u64, EventName>,
    first_reads: BTreeMap<u64, Witness>,
    acknowledgements: BTreeMap<u64, Witness>,
    calm: Option<Calm>,
    /// The healed callers, and the healed servers if reads name them, each with the state of its last final read.
    sources: BTreeMap<NodeId, LastRead>,
    /// The beginning of each of these reads. A slow reply must not replace that of a later read.
    asked_times: BTreeMap<NodeId, TrueTime>,
    /// For each caller and preferred server, the end of its latest complete read, unless a loss has followed.
    whole_reads: BTreeMap<(NodeId, Option<NodeId>), TrueTime>,
    /// For each source, the number of reads that have lost what the previous one of their caller had.
    relapse_counts: BTreeMap<NodeId, u32>,
    /// The time until which the final reads are watched, unless they have stayed complete.
    watched_until: TrueTime,
    /// The time since which no final read has lacked an element that was acknowledged or read.
    complete_since: Option<TrueTime>,
    has_stayed_complete: bool,
    /// The last final read that lacks an acknowledged element, and the last that lacks only others that were read before.
    last_loss: Option<Gap>,
    last_vanishing: Option<Gap>,
    /// The beginning of the last final read that has shown no loss.
    last_read_without_loss: Option<TrueTime>,
    collection: PhantomData<C>,
}

/// A reply that shows that an element exists.
#[derive(Clone, Copy)]
struct Witness {
    node: NodeId,
    at: TrueTime,
    event: EventName,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum LastRead {
    None,
    Incomplete,
    /// It held all elements that were acknowledged by then.
    Complete,
}

/// A final read that lacks elements.
struct Gap {
    /// This list is sorted, and not empty.
    missing: Vec<u64>,
    node: NodeId,
    server: Option<NodeId>,
    asked_at: TrueTime,
    event: EventName,
}

impl Gap {
    /// Returns the gap in `read`, if it lacks elements of `known` that had a witness before the time `due`.
    fn find(
        exchange: &Exchange<'_>,
        read: &BTreeSet<u64>,
        known: &BTreeMap<u64, Witness>,
        due: TrueTime,
    ) -> Option<Self> {
        let mut missing = Vec::new();
        for (element, witness) in known {
            if witness.at < due && !read.contains(element) {
                missing.push(*element);
            }
        }
        let Exchange { node, server, asked_at, event, .. } = *exchange;
        (!missing.is_empty()).then_some(Self { missing, node, server, asked_at, event })
    }

    /// Stores this gap, unless `latest` has that of a later read.
    fn keep_in(self, latest: &mut Option<Self>) {
        if latest.as_ref().is_none_or(|other| other.asked_at <= self.asked_at) {
            *latest = Some(self);
        }
    }

    /// Continues the description `what` with this read. `verb` says what the witness of the first missing element has done.
    fn failure(
        &self,
        property: &'static Property,
        what: &str,
        calm: Calm,
        known: &BTreeMap<u64, Witness>,
        verb: &str,
    ) -> Failure {
        let mut names: Vec<_> = self.missing.iter().take(MAX_NAMED).map(u64::to_string).collect();
        if self.missing.len() > MAX_NAMED {
            names.push("…".to_owned());
        }
        let mut read = format!("a read of {}", self.node);
        if let Some(server) = self.server {
            read += &format!(" that prefers {server}");
        }
        let waited = self.asked_at.since(calm.since);
        let text = format!("{what}; {waited} after the faults, {read} lacks {}", names.join(", "));
        let first = self.missing[0];
        let witness = known[&first];
        let mut failure = Failure::new(property, text)
            .because_of(witness.event, format!("{} has {verb} {first}", witness.node))
            .because_of(self.event, format!("{read} lacks {first}"))
            .about_value(first);
        failure.nodes = [witness.node, self.node].into_iter().chain(self.server).collect();
        failure
    }
}

impl<C: Collection> Elements<C> {
    pub(super) fn new(load: &Load, callers: Callers, unnamed: NodeSet, recovery: Span) -> Self {
        Self {
            callers,
            unnamed,
            recovery,
            // Each run that passes costs this time, and it must have room for several reads of each client.
            watch_time: recovery.mul_div_floor(1, 6).max(load.pause.0.times(10)),
            fails_on_dirty_reads: load.fail_on_dirty_reads,
            requests: OpenRequests::default(),
            sent: BTreeSet::new(),
            refusals: BTreeMap::new(),
            first_reads: BTreeMap::new(),
            acknowledgements: BTreeMap::new(),
            calm: None,
            sources: BTreeMap::new(),
            asked_times: BTreeMap::new(),
            whole_reads: BTreeMap::new(),
            relapse_counts: BTreeMap::new(),
            watched_until: TrueTime::ZERO,
            complete_since: None,
            has_stayed_complete: false,
            last_loss: None,
            last_vanishing: None,
            last_read_without_loss: None,
            collection: PhantomData,
        }
    }

    fn add_sources(&mut self, nodes: NodeSet) {
        for node in nodes.iter() {
            self.sources.entry(node).or_insert(LastRead::None);
        }
    }

    /// Returns the time that an element gets to spread, if it is acknowledged in the second half of the recovery.
    fn spread_time(&self) -> Span {
        self.recovery.mul_div_floor(1, 2)
    }

    /// Returns the middle of the recovery. An earlier read says too little about a loss.
    fn halfway(&self, calm: Calm) -> TrueTime {
        calm.since.after(self.spread_time())
    }

    /// Returns the time before which an element must be known, so that a read which begins at `asked_at` should hold it.
    fn due_time(&self, asked_at: TrueTime, calm: Calm) -> TrueTime {
        let overtime = asked_at.since(calm.since.after(self.recovery));
        self.halfway(calm).after(overtime).min(asked_at)
    }

    fn on_reply(&mut self, exchange: &Exchange<'_>, judge: &mut Judge) {
        let witness = Witness { node: exchange.node, at: judge.now(), event: exchange.event };
        match (exchange.request, exchange.reply) {
            (Request::Add(element), Reply::AddOk)
            | (Request::Broadcast(element), Reply::BroadcastOk) => {
                self.acknowledgements.insert(element, witness);
                // Without a limit, late acknowledgements could keep the run going.
                if self.calm.is_some_and(|calm| witness.at.since(calm.since) <= self.recovery) {
                    let watched_until = witness.at.after(self.spread_time() + self.watch_time);
                    self.watched_until = self.watched_until.max(watched_until);
                }
                self.complete_since = None;
                self.has_stayed_complete = false;
            }
            (Request::Add(element) | Request::Broadcast(element), reply) if reply.is_refusal() => {
                self.refusals.insert(element, exchange.event);
                judge.fail_on(self.read_although_refused(element));
            }
            (Request::ReadMessages, Reply::Messages(elements)) => {
                self.on_read(exchange, witness, elements, judge)
            }
            (Request::ReadElements, reply) => {
                if let Some(elements) = reply.elements() {
                    self.on_read(exchange, witness, elements, judge);
                } else if reply.is_refusal() {
                    self.on_refused_read(exchange);
                }
            }
            _ => {}
        }
    }

    /// Forgets the stale read of a deposed leader, which now refuses reads as a follower does. Client programs ask another
    /// server instead.
    fn on_refused_read(&mut self, exchange: &Exchange<'_>) {
        if !self.callers.are_local()
            && let Some(last_read @ LastRead::Incomplete) = self.sources.get_mut(&exchange.node)
        {
            *last_read = LastRead::None;
        }
    }

    fn on_read(
        &mut self,
        exchange: &Exchange<'_>,
        witness: Witness,
        elements: &[u64],
        judge: &mut Judge,
    ) {
        judge.exercised_if(&C::GENUINE, !elements.is_empty());
        for element in elements {
            if !self.sent.contains(element) {
                let text =
                    format!("returns the {} {element}, which no client has sent", C::ELEMENT);
                return judge.fail(exchange.failure(&C::GENUINE, text));
            }
            self.first_reads.entry(*element).or_insert(witness);
            judge.fail_on(self.read_although_refused(*element));
        }
        if let Some(calm) = self.calm
            && calm.covers(exchange)
        {
            self.on_final_read(exchange, &elements.iter().copied().collect(), calm, judge);
        }
    }

    fn read_although_refused(&self, element: u64) -> Option<Failure> {
        let refusal = *self.refusals.get(&element)?;
        let read = self.first_reads.get(&element)?.event;
        let text = format!(
            "a read returns the {} {element}, although its `{}` was refused; if that request may have had an effect, its \
             error code must be 13",
            C::ELEMENT,
            C::ADD
        );
        let failure = Failure::new(&C::GENUINE, text)
            .because_of(refusal, format!("this error promises that the `{}` has no effect", C::ADD))
            .because_of(read, format!("this read returns {element}"))
            .about_value(element);
        Some(failure)
    }

    fn on_final_read(
        &mut self,
        exchange: &Exchange<'_>,
        read: &BTreeSet<u64>,
        calm: Calm,
        judge: &mut Judge,
    ) {
        // An element from after the faults cannot show that they lose nothing.
        judge.exercised_if(
            &C::COMPLETE,
            self.acknowledgements.values().any(|it| it.at < calm.since),
        );
        let due = self.due_time(exchange.asked_at, calm);
        if let Some(loss) = Gap::find(exchange, read, &self.acknowledgements, due) {
            self.count_relapse(&loss);
            loss.keep_in(&mut self.last_loss);
        } else {
            self.last_read_without_loss = self.last_read_without_loss.max(Some(exchange.asked_at));
            if let Some(vanishing) = Gap::find(exchange, read, &self.first_reads, due)
                && !self.acknowledgements.contains_key(&vanishing.missing[0])
            {
                vanishing.keep_in(&mut self.last_vanishing);
            }
        }
        let is_complete = self.acknowledgements.keys().all(|element| read.contains(element));
        if is_complete {
            self.whole_reads.insert((exchange.node, exchange.server), judge.now());
        }
        for source in [exchange.node].into_iter().chain(exchange.server) {
            let latest = self.asked_times.entry(source).or_insert(exchange.asked_at);
            if *latest <= exchange.asked_at {
                *latest = exchange.asked_at;
                let last_read = if is_complete { LastRead::Complete } else { LastRead::Incomplete };
                self.sources.insert(source, last_read);
            }
        }
        let is_everywhere = self.sources.values().all(|last_read| *last_read == LastRead::Complete);
        if is_everywhere && read.len() == self.first_reads.len() {
            let since = *self.complete_since.get_or_insert(judge.now());
            self.has_stayed_complete =
                judge.now().since(since) >= self.watch_time && self.relapsing_source().is_none();
        } else {
            self.complete_since = None;
            self.has_stayed_complete = false;
        }
    }

    fn count_relapse(&mut self, loss: &Gap) {
        if let Some(whole_at) = self.whole_reads.remove(&(loss.node, loss.server))
            && whole_at <= loss.asked_at
            && loss.missing.iter().any(|element| self.acknowledgements[element].at < whole_at)
        {
            *self.relapse_counts.entry(loss.server.unwrap_or(loss.node)).or_default() += 1;
        }
    }

    fn relapsing_source(&self) -> Option<NodeId> {
        let found = self.relapse_counts.iter().find(|(_, count)| **count >= SUSPICIOUS_RELAPSES);
        found.map(|(source, _)| *source)
    }

    /// Returns true if the read began when no replica could lag any more.
    fn is_after_recovery(&self, gap: &Gap, calm: Calm) -> bool {
        gap.asked_at.since(calm.since) >= self.recovery
    }

    fn judge_loss(&self, loss: &Gap, calm: Calm, judge: &mut Judge) {
        let acknowledged_at =
            loss.missing.iter().map(|element| self.acknowledgements[element].at).max();
        let has_other_read_held_them = self.last_read_without_loss > acknowledged_at;
        if has_other_read_held_them {
            if !self.is_after_recovery(loss, calm) {
                return;
            }
            if calm.has_unhealed_servers {
                let reason = "some final reads were incomplete, but they may have come from a server that was not healed";
                return judge.untested(reason.to_owned());
            }
        } else if loss.asked_at < self.halfway(calm) {
            let text = format!(
                "no read has a result in the last {}, and no earlier one holds all acknowledged {}s",
                judge.now().since(loss.asked_at),
                C::ELEMENT
            );
            return judge.fail(
                Failure::new(&SERVED, text).because_of(loss.event, "the last result of a read"),
            );
        }
        let count = loss.missing.len();
        let verb = if count == 1 { "is" } else { "are" };
        let mut what = format!(
            "{count} of {} acknowledged {}s {verb} {}",
            self.acknowledgements.len(),
            C::ELEMENT,
            C::LOST
        );
        if self.sources.values().any(|last_read| *last_read == LastRead::Complete) {
            what += " for some reads";
        }
        judge.fail(loss.failure(
            &C::COMPLETE,
            &what,
            calm,
            &self.acknowledgements,
            "got an acknowledgement of",
        ));
    }

    fn judge_vanishing(&self, vanishing: &Gap, calm: Calm, judge: &mut Judge) {
        let what = format!("{}s that were read, but never acknowledged, have vanished", C::ELEMENT);
        if !self.fails_on_dirty_reads {
            judge.note(format!(
                "{what}; to let such a run fail, set `workload.fail_on_dirty_reads`"
            ));
        } else if calm.has_unhealed_servers {
            judge.untested(format!(
                "{what}, but the final reads may have come from a server that was not healed"
            ));
        } else {
            judge.fail(vanishing.failure(&C::GENUINE, &what, calm, &self.first_reads, "read"));
        }
    }

    fn judge_source(&self, node: NodeId, last_read: LastRead, calm: Calm, judge: &mut Judge) {
        let must_answer =
            !C::MAY_REFUSE && self.callers.nodes().contains(node) && !calm.has_unhealed_servers;
        match last_read {
            LastRead::None if must_answer => {
                let waited = judge.now().since(calm.since);
                let text = format!("{node} has answered no read in the {waited} after the faults");
                let mut failure = Failure::new(&C::COMPLETE, text);
                failure.nodes.insert(node);
                judge.fail(failure);
            }
            // For programs, the check of the coverage says so.
            LastRead::None if !self.callers.are_local() => {
                judge.note(format!("{node} gave no complete read after the faults"));
            }
            LastRead::Incomplete => {
                judge.suspect(format!(
                    "the last read from {node} was incomplete, but does not prove a loss"
                ));
            }
            LastRead::None | LastRead::Complete => {}
        }
    }
}

impl<M: Machine<Call = Request, Reply = Reply>, C: Collection> CheckRule<M> for Elements<C> {
    const PROPERTIES: &'static [Property] = &[C::GENUINE, C::COMPLETE, SERVED];
    const EVENTS: EventKinds = OpenRequests::EVENTS.union(EventKinds::of(&[EventKind::Calm]));

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, judge: &mut Judge) {
        if let Some(calm) = Calm::begun_by(event, view, self.callers) {
            self.calm = Some(calm);
            self.watched_until = calm.since.after(self.recovery + self.watch_time);
            self.add_sources(calm.healed.intersection(self.callers.nodes()));
        }
        if let Event::Asked { call, .. } = *event {
            if let Request::Add(element) | Request::Broadcast(element) = *call {
                self.sent.insert(element);
            }
            if let (Some(calm), Some(_)) = (self.calm, call.server()) {
                self.add_sources(calm.healed.difference(self.unnamed));
            }
        }
        if let Some(exchange) = self.requests.follow(event, view.now()) {
            self.on_reply(&exchange, judge);
        }
    }

    fn bounds(&self) -> Vec<(Property, Span)> {
        vec![(C::COMPLETE, self.recovery)]
    }

    fn needs_overtime(&self, now: TrueTime) -> bool {
        !self.has_stayed_complete && now < self.watched_until
    }

    fn settled(&self) -> bool {
        self.has_stayed_complete
    }

    fn finish(&mut self, _: View<'_, M>, judge: &mut Judge) {
        let Some(calm) = self.calm else { return };
        if let Some(since) = self.complete_since {
            judge.took(&C::COMPLETE, since.since(calm.since));
        }
        if let Some(loss) = &self.last_loss {
            self.judge_loss(loss, calm, judge);
        }
        if let Some(source) = self.relapsing_source() {
            judge.note(format!(
                "after the faults, reads from {source} have repeatedly lacked {}s that earlier ones had returned",
                C::ELEMENT
            ));
        }
        if let Some(vanishing) = &self.last_vanishing
            && self.is_after_recovery(vanishing, calm)
        {
            self.judge_vanishing(vanishing, calm, judge);
        }
        for (node, last_read) in &self.sources {
            self.judge_source(*node, *last_read, calm, judge);
        }
    }
}

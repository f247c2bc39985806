//! Checks L1, L6, F3 and F2: which node leads, and which acts the resource accepts.
//!
//! The check compares the facts that a node reports with the acts that it sends and the resource's answers.

use crate::election::process::Process;
use crate::election::properties::{F2, F3, L1, L6};
use interregnum_core::election::{Attempt, DecreeService, Fact, Message, Record, Resource, Terms};
use interregnum_sim::check::progress::{LEADER, Progress, RoleChange};
use interregnum_sim::check::{CopyableRule, RoleLane};
use interregnum_sim::prelude::*;
use litemap::LiteMap;
use std::collections::BTreeMap;

/// A node that has reported that it leads in a period, until its own clock shows `until`.
#[derive(Clone, Copy, Debug)]
struct ReportedLeader {
    period: u64,
    until: Deadline,
    since: TrueTime,
}

/// The number of latest periods whose requests and owners are remembered. An act in an earlier period is a violation
/// with or without a request, because that period is over.
const REMEMBERED_PERIODS: u64 = 64;

#[derive(Clone, Copy, Debug)]
struct PeriodRequest {
    at: TrueTime,
    /// The longest real time for which the node may lead after the request.
    longest_hold: Span,
    /// The same as a deadline on the node's clock. A search has no real time and uses only this.
    until: Deadline,
}

impl PeriodRequest {
    fn new(terms: Terms, now: TrueTime, clock: LocalTime) -> Self {
        let hold = terms.hold();
        Self {
            at: now,
            longest_hold: terms.rate.longest_real_time(hold),
            until: Deadline::after(clock, hold),
        }
    }

    fn is_over(&self, now: TrueTime, clock: LocalTime) -> bool {
        now.since(self.at) > self.longest_hold || self.until.is_passed(clock)
    }
}

/// A durable copy of the highest period that the resource has seen.
#[derive(Clone, Copy, Debug, Default)]
struct StoredPeriod {
    period: u64,
    /// True if a fault has damaged the copy. The resource notices this at its next start.
    is_damaged: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct LeaderCheck {
    resource: ProcessId,
    leaders: LiteMap<NodeId, ReportedLeader>,
    /// The timeline of leaders for reports.
    timeline: RoleLane,
    timeline_leader: Option<NodeId>,
    /// The first request of a node for a period in each attempt.
    requests: BTreeMap<(u64, NodeId, Attempt), PeriodRequest>,
    /// The nodes that have resumed after a pause and have had no input since. They may still carry out decisions from
    /// before the pause, and only the resource can refuse these.
    resumed: NodeSet,
    /// The first node that acted in each period.
    owners: LiteMap<u64, (NodeId, TrueTime)>,
    /// The highest period in which a node has acted.
    highest_sent: u64,
    /// The highest period in which the resource has accepted an act, and when it first did.
    highest_accepted: (u64, TrueTime),
    /// The two copies of the highest period on the resource's disk.
    stored_copies: [StoredPeriod; 2],
    /// True if a period counts as durable only in both copies. In a search, each order of their writes would be another
    /// state, so there one copy is enough.
    needs_both_copies: bool,
    periods_led: u64,
    accepted_act_count: u64,
    refused_act_count: u64,
}

pub(crate) const COUNTERS: &[&str] = &["periods_led", "acts_taken", "acts_refused"];

impl LeaderCheck {
    pub(crate) fn new(resource: ProcessId, needs_both_copies: bool) -> Self {
        Self {
            resource,
            leaders: LiteMap::new(),
            timeline: RoleLane::new("leader", "led"),
            timeline_leader: None,
            requests: BTreeMap::new(),
            resumed: NodeSet::EMPTY,
            owners: LiteMap::new(),
            highest_sent: 0,
            highest_accepted: (0, TrueTime::ZERO),
            stored_copies: [StoredPeriod::default(); 2],
            needs_both_copies,
            periods_led: 0,
            accepted_act_count: 0,
            refused_act_count: 0,
        }
    }

    /// Remembers the first request of an attempt, and forgets old periods.
    fn remember_request(&mut self, key: (u64, NodeId, Attempt), request: PeriodRequest) {
        self.requests.entry(key).or_insert(request);
        let oldest = key.0.saturating_sub(REMEMBERED_PERIODS);
        self.requests.retain(|(period, ..), _| *period >= oldest);
        self.owners.retain(|period, _| *period >= oldest);
    }

    /// Handles a node's report that it leads. If the node paused before it sent the report, its period may be over.
    /// That is no violation, because the report contains the deadline.
    fn on_leads<D: DecreeService>(
        &mut self,
        node: NodeId,
        leader: ReportedLeader,
        view: View<'_, Process<D>>,
        judge: &mut Judge,
    ) {
        self.periods_led += 1;
        // A leader that gets the next period before its own is over goes on with the same term.
        let is_renewed = |previous: &ReportedLeader| {
            previous.period + 1 >= leader.period && !previous.until.is_passed(view.local_time(node))
        };
        if !self.leaders.get(&node).is_some_and(is_renewed) {
            self.end_overdue_term(view);
            self.timeline.begin(node, view.now());
            self.timeline_leader = Some(node);
            let summary = format!("leads in period {}", leader.period);
            judge.highlight(Some(node), HighlightKind::Rose, summary);
        }
        self.leaders.insert(node, leader);
        if leader.until.is_passed(view.local_time(node)) {
            return judge.checked(&L1);
        }
        judge.exercised(&L1);
        let may_lead = |(other, rival): &(&NodeId, &ReportedLeader)| {
            **other != node && !rival.until.is_passed(view.local_time(**other))
        };
        if let Some((other, rival)) = self.leaders.iter().find(may_lead) {
            let remaining = rival.until.remaining(view.local_time(*other));
            let failure = Failure::new(&L1, format!("{node} and {other} both lead"))
                .because(
                    rival.since,
                    *other,
                    format!("leads in period {}, for another {remaining}", rival.period),
                )
                .because(view.now(), node, format!("leads in period {}", leader.period));
            judge.fail(failure);
        }
    }

    /// Ends the last term on the timeline if its period is over. Nodes do not report this.
    fn end_overdue_term<D: DecreeService>(&mut self, view: View<'_, Process<D>>) {
        let Some(node) = self.timeline_leader else { return };
        let until = self.leaders.get(&node).map(|leader| leader.until);
        if let Some(passed_at) = until.and_then(|until| view.passed_at(until, node)) {
            self.timeline.end(&node.to_string(), passed_at, "period over");
        }
    }

    /// Judges an act that a node sends to the resource. No other node may have acted in the period (F2). The node must
    /// have reported that it leads, and its last request for the period must be recent enough (L6).
    ///
    /// L6 counts from the request, not from the decision: the other nodes wait for the end of the period from the
    /// moment when they learn of it, and that may be any moment after the request.
    fn on_act(&mut self, clock: LocalTime, node: NodeId, period: u64, judge: &mut Judge) {
        let now = judge.now();
        self.highest_sent = self.highest_sent.max(period);
        let (owner, since) = *self.owners.entry(period).or_insert((node, now));
        judge.exercised(&F2);
        if owner != node {
            let failure =
                Failure::new(&F2, format!("{owner} and {node} both act in period {period}"))
                    .because(since, owner, format!("acts in period {period}"))
                    .because(now, node, format!("acts in period {period}"));
            judge.fail(failure);
        }
        if self.resumed.contains(node) {
            return;
        }
        judge.exercised(&L6);
        let reported_period = self.leaders.get(&node).map(|leader| leader.period);
        if reported_period != Some(period) {
            let summary = format!(
                "{node} acts in period {period}, but reports that it leads in {reported_period:?}"
            );
            judge.fail(Failure::new(&L6, summary).because(now, node, "acts").inconsistent());
        }
        let requests = self.requests.range((period, node, Attempt::default())..);
        let own_requests = requests
            .take_while(|((for_period, by, _), _)| (*for_period, *by) == (period, node))
            .map(|(_, request)| *request);
        let last_request = own_requests.max_by_key(|request| (request.at, request.until));
        if last_request.is_none_or(|request| request.is_over(now, clock)) {
            let summary = format!("{node} acts in period {period}, which is over");
            let mut failure = Failure::new(&L6, summary);
            if let Some(PeriodRequest { at, longest_hold, .. }) = last_request {
                let summary = format!("asks for period {period}, {} before the act", now.since(at));
                failure = failure.because(at, node, summary);
                failure = failure.because(
                    now,
                    node,
                    format!("acts; it may lead for at most {longest_hold} after its request"),
                );
            }
            judge.fail(failure);
        }
    }

    /// Returns the copy of the highest period at this place of the resource's disk.
    fn stored_copy(&mut self, at: DiskPlace) -> Option<&mut StoredPeriod> {
        let index = Resource::COPIES.iter().position(|place| *place == at)?;
        self.stored_copies.get_mut(index)
    }

    /// Follows the copies of the highest period on the resource's disk.
    fn on_stored_copy_event<D: DecreeService>(
        &mut self,
        event: &Event<'_, Process<D>>,
        judge: &mut Judge,
    ) {
        match *event {
            Event::Written { process, at, record: Layers::Upper(Record::Seen(_)) }
                if process == self.resource =>
            {
                self.on_copy_written(at, judge);
            }
            Event::Durable { by, at, record: &Layers::Upper(Record::Seen(period)), .. }
                if by == self.resource =>
            {
                if let Some(copy) = self.stored_copy(at) {
                    *copy = StoredPeriod { period, is_damaged: false };
                }
            }
            Event::Damaged { node, at, .. } if node == self.resource.node => {
                if let Some(copy) = self.stored_copy(at) {
                    copy.is_damaged = true;
                }
            }
            Event::Booted { process, .. } if process == self.resource => {
                for copy in self.stored_copies.iter_mut().filter(|copy| copy.is_damaged) {
                    copy.period = 0;
                }
            }
            _ => {}
        }
    }

    /// Judges a write of the resource. A power failure may destroy this copy, so the other one must be enough.
    fn on_copy_written(&mut self, at: DiskPlace, judge: &mut Judge) {
        let copies = Resource::COPIES.iter().zip(self.stored_copies);
        let other_period =
            copies.filter(|(place, _)| **place != at).map(|(_, copy)| copy.period).max();
        let (highest, accepted_at) = self.highest_accepted;
        let Some(other_period) = other_period.filter(|period| *period < highest) else { return };
        let node = self.resource.node;
        let summary = format!("the resource overwrites the only copy of period {highest}");
        let write = format!("writes one copy; the other holds period {other_period}");
        let failure = Failure::new(&F3, summary)
            .because(accepted_at, node, format!("accepts an act of period {highest}"))
            .because(judge.now(), node, write);
        judge.fail(failure);
    }

    /// Handles an answer of the resource.
    fn on_answer(&mut self, period: u64, accepted: bool, judge: &mut Judge) {
        let now = judge.now();
        let node = self.resource.node;
        if !accepted {
            self.refused_act_count += 1;
            if period >= self.highest_sent {
                let summary =
                    format!("the resource refuses an act of period {period}, the latest one");
                let failure = Failure::new(&F3, summary);
                judge.fail(failure.because(now, node, "refuses the act"));
            }
            return;
        }
        self.accepted_act_count += 1;
        judge.exercised(&F3);
        let (highest, first_accepted_at) = self.highest_accepted;
        if period < highest {
            let summary = format!(
                "the resource accepts an act of period {period} after one of period {highest}"
            );
            let failure = Failure::new(&F3, summary)
                .because(first_accepted_at, node, format!("accepts an act of period {highest}"))
                .because(now, node, format!("accepts an act of period {period}"));
            judge.fail(failure);
        }
        let [first_copy, second_copy] = self.stored_copies.map(|copy| copy.period);
        let is_durable = if self.needs_both_copies {
            period <= first_copy.min(second_copy)
        } else {
            period <= first_copy.max(second_copy)
        };
        if !is_durable {
            let summary = format!(
                "the resource accepts an act of period {period} before the period is durable in two copies"
            );
            let why = format!("the copies on its disk hold {first_copy} and {second_copy}");
            judge.fail(Failure::new(&F3, summary).because(now, node, why));
        }
        if period > highest {
            self.highest_accepted = (period, now);
        }
    }
}

/// Includes only what affects later verdicts. The times of events serve as evidence in reports, so they are left out.
impl<D: DecreeService> CopyableRule<Process<D>> for LeaderCheck {
    fn fold(&self, view: View<'_, Process<D>>, into: &mut FingerprintHasher) {
        for (node, leader) in &self.leaders {
            into.set_reference_time(view.local_time(*node));
            (*node, leader.period, leader.until).fold(into);
        }
        into.set_reference_time(LocalTime(0));
        self.requests.len().fold(into);
        for (key, request) in &self.requests {
            let (_, node, _) = key;
            into.set_reference_time(view.local_time(*node));
            (key, request.until).fold(into);
        }
        into.set_reference_time(LocalTime(0));
        for (period, (owner, _)) in &self.owners {
            (*period, *owner).fold(into);
        }
        (self.resumed, self.highest_accepted.0).fold(into);
    }
}

impl<D: DecreeService> CheckRule<Process<D>> for LeaderCheck {
    const PROPERTIES: &[Property] = &[L1, L6, F3, F2];
    const EVENTS: EventKinds = {
        use EventKind::*;
        EventKinds::of(&[
            Sent, Written, Durable, Damaged, Booted, Fact, Called, Resumed, Crashed, Halted,
        ])
    };

    fn observe(
        &mut self,
        event: &Event<'_, Process<D>>,
        view: View<'_, Process<D>>,
        judge: &mut Judge,
    ) {
        let now = view.now();
        match *event {
            Event::Fact { process, fact: Layers::Upper(Fact::Asks(decree)) } => {
                let Some(config) = view.config(process) else { return };
                let request = PeriodRequest::new(config.terms, now, view.local_time(process.node));
                self.remember_request((decree.period, process.node, decree.attempt), request);
            }
            Event::Fact { process, fact: &Layers::Upper(Fact::Leads { period, until }) } => {
                let leader = ReportedLeader { period, until, since: now };
                judge.progress(Progress::of_leader(RoleChange::Leads(process, Some(until))));
                self.on_leads(process.node, leader, view, judge);
            }
            Event::Sent { from, message: &Layers::Upper(Message::Act { period, .. }), .. } => {
                let clock = view.local_time(from.node);
                self.on_act(clock, from.node, period, judge);
            }
            Event::Sent {
                from,
                message: &Layers::Upper(Message::Acted { period, accepted, .. }),
                ..
            } if from == self.resource => self.on_answer(period, accepted, judge),
            Event::Resumed { process } => {
                self.resumed.insert(process.node);
            }
            Event::Called { process, .. } => {
                self.resumed.remove(process.node);
            }
            Event::Crashed { process, .. } | Event::Halted { process, .. }
                if process != self.resource =>
            {
                self.end_overdue_term(view);
                self.timeline.end(&process.node.to_string(), now, "died");
                self.leaders.remove(&process.node);
            }
            _ => self.on_stored_copy_event(event, judge),
        }
    }

    fn finish(&mut self, view: View<'_, Process<D>>, _: &mut Judge) {
        self.end_overdue_term(view);
    }

    fn wanted_roles(&self) -> Vec<String> {
        vec![LEADER.to_owned()]
    }

    fn lanes(&self) -> Vec<RoleLane> {
        vec![self.timeline.clone()]
    }

    fn counts(&self) -> Vec<(&'static str, u64)> {
        let counts = [self.periods_led, self.accepted_act_count, self.refused_act_count];
        COUNTERS.iter().copied().zip(counts).collect()
    }
}

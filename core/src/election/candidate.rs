//! The candidate: learns the owner of the latest period, asks for the next period when it is due, and leads while it
//! may.

use super::backoff::Backoff;
use super::config::Config;
use super::decree_service::DecreeService;
use super::lapses::Lapses;
use super::message::{Attempt, Call, Decree, Fact, Message, Reply, Ticket, Timer};
use super::rules::Rules;
use super::{Cx, ElectionProcess};
use crate::behaviour::{BACKS_OFF_LATE, IGNORES_SUCCESSORS, NEVER_BACKS_OFF, NEVER_STANDS_ASIDE};
use crate::register::Conflict;
use crate::starts::{StartCounter, StartNumber};
use crate::{
    CallId, Deadline, DiskImage, DiskOutcome, Input, Layered, Layers, LocalTime, Machine, NodeId,
    ProcessId, StableHash,
};
use alloc::vec::Vec;
use core::fmt;
use core::marker::PhantomData;
use core::num::NonZeroU32;

/// The largest number of calls that wait for the resource. If an act or its answer is lost, the call would wait
/// forever.
const MAX_PENDING_ACTS: usize = 4_096;

/// A candidate that uses the agreement service `D`.
#[derive(Clone, Debug, StableHash)]
pub struct Candidate<D, R> {
    agreement_service: D,
    starts: StartCounter,
    latest_decree: Decree,
    /// The time at which nodes other than the owner may ask for the next period.
    others_may_ask_from: Deadline,
    /// The time until which this node may lead, if it owns the latest period. It has passed if the node learned of its
    /// ownership too late.
    lead_until: Deadline,
    lapses: Lapses,
    /// It only postpones a request, which a search may do anyway.
    #[stable_hash(skip)]
    backoff: Backoff,
    /// The decrees that this node has proposed since its start and that may still be decided. Each has the time until
    /// which the node may lead if it is decided.
    proposals: Vec<(Decree, Deadline)>,
    /// The client calls that wait for the resource's answer, oldest first.
    pending_acts: Vec<CallId>,
    last_attempt: u32,
    #[stable_hash(skip)]
    rules: PhantomData<fn() -> R>,
}

impl<D: DecreeService, R: Rules> Candidate<D, R> {
    /// Returns true if the node knew the number of its start. Without it the node does not ask for periods.
    pub(super) const fn knows_start(&self) -> bool {
        self.starts.known
    }

    pub(super) fn boot(
        config: &Config<D, R>,
        image: &DiskImage<<ElectionProcess<D, R> as Machine>::Record>,
        cx: &mut Cx<'_, D, R>,
    ) -> Self {
        let starts = StartCounter::from_image::<ElectionProcess<D, R>>(image);
        starts.make_durable(image, cx);
        let lower_image = ElectionProcess::<D, R>::image(image);
        let agreement_service = cx.layer(|cx| D::boot(&config.below, &lower_image, cx));
        if starts.current <= StartNumber(1) || config.rules.checks_after_restart() {
            cx.arm(Layers::Upper(Timer::Try), config.look);
        }
        let mut candidate = Self {
            agreement_service,
            starts,
            latest_decree: Decree::NONE,
            others_may_ask_from: Deadline::PASSED,
            lead_until: Deadline::PASSED,
            lapses: Lapses::default(),
            backoff: Backoff::default(),
            proposals: Vec::new(),
            pending_acts: Vec::new(),
            last_attempt: 0,
            rules: PhantomData,
        };
        // The boot image may contain a decree. The time to wait for it starts now, as for a decree that is received
        // later.
        let now = cx.now();
        candidate.update_latest(config, now, cx);
        candidate
    }

    /// Returns the agreement service.
    #[must_use]
    pub(crate) const fn below(&self) -> &D {
        &self.agreement_service
    }

    /// Returns the latest decree that this node knows.
    #[must_use]
    pub const fn latest(&self) -> Decree {
        self.latest_decree
    }

    /// Returns true if this node, `me`, leads when its clock shows `now`.
    #[must_use]
    pub fn leads(&self, config: &Config<D, R>, me: NodeId, now: LocalTime) -> bool {
        // The last condition matters only if a planted bug changes `still_leads`. A node that does not know when it
        // asked for its period must still not lead.
        self.latest_decree.period > 0
            && self.latest_decree.owner == me
            && config.rules.still_leads(self.lead_until, now)
            && self.lead_until != Deadline::PASSED
    }

    pub(super) fn step(
        &mut self,
        config: &Config<D, R>,
        input: Input<ElectionProcess<D, R>>,
        cx: &mut Cx<'_, D, R>,
    ) {
        match ElectionProcess::<D, R>::inward(input) {
            Ok(input) => cx.layer(|cx| self.agreement_service.step(&config.below, input, cx)),
            Err(Input::Timer(Layers::Upper(Timer::Try))) => self.on_timer(config, cx),
            Err(Input::Call { id, call: Layers::Upper(Call::Act) }) => self.on_act(config, id, cx),
            Err(Input::Message { from, message: Layers::Upper(message) }) => {
                self.on_message(config, from, message, cx);
            }
            Err(Input::Disk { ticket: Layers::Upper(Ticket::Start(number)), outcome }) => {
                match outcome {
                    DiskOutcome::Synced => self.starts.on_synced(number, cx),
                    _ => cx.halt("the count of starts cannot be made durable"),
                }
            }
            Err(_) => {}
        }
        let now = cx.now();
        // This comes first, because a new period would hide a lapse.
        self.lapses.observe(self.leads(config, cx.me().node, now), now, config.terms.grant);
        self.update_latest(config, now, cx);
    }

    /// Handles a new decree of the agreement service, if there is one. The owner may lead for a certain time after its
    /// first request. All other nodes wait for the whole grant from now on.
    ///
    /// A node recognises its own decree by the attempt, not only by the owner. Suppose that it asked for period 5,
    /// restarted, and then learns that it owns period 5. It no longer knows when it asked, so it must not lead in it.
    /// It asks for period 6 instead.
    fn update_latest(&mut self, config: &Config<D, R>, now: LocalTime, cx: &mut Cx<'_, D, R>) {
        let latest = self.agreement_service.latest();
        if latest.period <= self.latest_decree.period {
            return;
        }
        let is_first_since_start = self.latest_decree.period == 0;
        self.latest_decree = latest;
        self.backoff = Backoff::default();
        self.others_may_ask_from = if is_first_since_start && !config.rules.waits_after_start() {
            Deadline::PASSED
        } else {
            Deadline::after(now, config.rules.expiry_wait(latest.grant, config.terms.grant))
        };
        let hold = config.rules.hold_duration(&config.terms);
        let was_decided =
            |decree: &Decree| (decree.attempt, decree.period) == (latest.attempt, latest.period);
        let own_proposal = self.proposals.iter().find(|(decree, _)| was_decided(decree));
        self.lead_until = match own_proposal {
            Some((_, until)) if latest.owner == cx.me().node => {
                config.rules.holds_until(*until, now, hold)
            }
            None if latest.owner == cx.me().node => {
                cx.probe("election/period-of-earlier-life");
                Deadline::PASSED
            }
            _ => Deadline::PASSED,
        };
        self.proposals.retain(|(decree, _)| decree.period > latest.period);
        let is_replaced = latest.owner != cx.me().node && !self.pending_acts.is_empty();
        if is_replaced && config.rules.refuses_sent_acts() {
            for call in self.pending_acts.drain(..) {
                cx.reply(call, Layers::Upper(Reply::NotLeader { owner: Some(latest.owner) }));
            }
        }
        if self.leads(config, cx.me().node, now) {
            cx.fact(Layers::Upper(Fact::Leads { period: latest.period, until: self.lead_until }));
        } else if self.lead_until != Deadline::PASSED {
            cx.probe("election/period-learned-too-late");
        }
    }

    /// Makes the regular check: asks for the next period if this node may, or looks for a newer decree.
    fn on_timer(&mut self, config: &Config<D, R>, cx: &mut Cx<'_, D, R>) {
        cx.arm(Layers::Upper(Timer::Try), config.look);
        if !self.starts.durable || !self.starts.known {
            return;
        }
        let now = cx.now();
        if let Some(conflict) = self.agreement_service.take_conflict() {
            self.back_off(config, conflict, now, cx);
        }
        // An owner that no longer leads pauses too. It may not know of a later period, whose owner it would keep aborting.
        let is_pausing = self.backoff.is_pausing(now) && !self.leads(config, cx.me().node, now);
        // The owner of the latest period asks for the next one. Either it continues to lead, or it learned too late
        // that it owned this period.
        let is_owner = self.latest_decree.owner == cx.me().node;
        let is_due =
            is_owner && config.rules.renews_early() || self.others_may_ask_from.is_passed(now);
        let mut stands_aside = self.lapses.stands_aside(now);
        if stands_aside != self.lapses.always_stands_aside(now) && cx.has_bug(IGNORES_SUCCESSORS) {
            stands_aside = !stands_aside;
        }
        stands_aside = stands_aside && !cx.has_bug(NEVER_STANDS_ASIDE);
        if is_due && !stands_aside && !is_pausing {
            self.propose_next(config, now, cx);
        } else {
            cx.layer(|cx| self.agreement_service.look(&config.below, cx));
        }
    }

    fn back_off(
        &mut self,
        config: &Config<D, R>,
        conflict: Conflict,
        now: LocalTime,
        cx: &mut Cx<'_, D, R>,
    ) {
        let grant = config.terms.grant;
        if !cx.has_bug(BACKS_OFF_LATE) {
            self.backoff.on_conflict(now, grant, cx);
        } else if conflict == Conflict::Lasting && !cx.has_bug(NEVER_BACKS_OFF) {
            const PARTS: NonZeroU32 = NonZeroU32::new(1_000).unwrap();
            let pause = grant.mul_div_floor(cx.pick(PARTS).into(), PARTS.get().into());
            self.others_may_ask_from = self.others_may_ask_from.max(Deadline::after(now, pause));
        }
    }

    /// Asks for the next period. A repeated request has the same attempt number, and its time counts from the first
    /// request, because the answer may belong to that one.
    fn propose_next(&mut self, config: &Config<D, R>, now: LocalTime, cx: &mut Cx<'_, D, R>) {
        let period = self.latest_decree.period + 1;
        let until = Deadline::after(now, config.rules.hold_duration(&config.terms));
        let previous_request =
            self.proposals.iter_mut().rfind(|(decree, _)| decree.period == period);
        let next_decree = match previous_request {
            // After this time, ownership by the first request would be useless, so a new attempt begins.
            Some((decree, first_until)) if !first_until.is_passed(now) => {
                if !config.rules.keeps_attempt() {
                    *first_until = until;
                }
                *decree
            }
            _ => {
                self.last_attempt += 1;
                let start = config.rules.attempt_start_number(self.starts.current);
                let attempt = Attempt { restart: start, number: self.last_attempt };
                let owner = cx.me().node;
                let grant = config.terms.grant;
                let decree = Decree { period, owner, attempt, grant };
                self.proposals.push((decree, until));
                cx.fact(Layers::Upper(Fact::Asks(decree)));
                decree
            }
        };
        let leader = cx.layer(|cx| self.agreement_service.propose(&config.below, next_decree, cx));
        if let Some(leader) = leader.filter(|leader| *leader != cx.me().node) {
            cx.send(ProcessId::main(leader), Layers::Upper(Message::Propose(next_decree)));
        }
    }

    /// Acts on the resource for a client, if this node leads.
    fn on_act(&mut self, config: &Config<D, R>, call: CallId, cx: &mut Cx<'_, D, R>) {
        let now = cx.now();
        if self.leads(config, cx.me().node, now) {
            let period = self.latest_decree.period;
            cx.send(config.resource, Layers::Upper(Message::Act { period, call }));
            if config.rules.tells_when_sent() {
                cx.reply(call, Layers::Upper(Reply::Acted { period }));
            } else {
                if self.pending_acts.len() == MAX_PENDING_ACTS {
                    self.pending_acts.remove(0);
                }
                self.pending_acts.push(call);
            }
        } else {
            let owner = Some(self.latest_decree).filter(|latest| latest.period > 0);
            let owner = owner.map(|latest| latest.owner).filter(|owner| *owner != cx.me().node);
            cx.reply(call, Layers::Upper(Reply::NotLeader { owner }));
        }
    }

    fn on_message(
        &mut self,
        config: &Config<D, R>,
        from: ProcessId,
        message: Message,
        cx: &mut Cx<'_, D, R>,
    ) {
        match message {
            Message::Propose(next) => {
                // The candidate that sent the proposal repeats it if it is not decided.
                let _ = cx.layer(|cx| self.agreement_service.propose(&config.below, next, cx));
            }
            Message::Acted { period, call, accepted } if from == config.resource => {
                // The act or its answer may be duplicated, but the client must receive only one reply.
                let Some(index) = self.pending_acts.iter().rposition(|pending| *pending == call)
                else {
                    return cx.probe("election/answer-without-call");
                };
                if config.rules.replies_once() {
                    self.pending_acts.remove(index);
                }
                let reply =
                    if accepted { Reply::Acted { period } } else { Reply::Fenced { period } };
                cx.reply(call, Layers::Upper(reply));
            }
            Message::Acted { .. } | Message::Act { .. } => cx.probe("election/foreign-message"),
        }
    }
}

impl<D: fmt::Display, R> fmt::Display for Candidate<D, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Decree { period, owner, .. } = self.latest_decree;
        write!(
            f,
            "knows period {period} of {owner}; may lead until {:?}; {}",
            self.lead_until, self.agreement_service
        )
    }
}

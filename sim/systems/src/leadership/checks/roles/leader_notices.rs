//! Checks what services tell leaders, and which sessions they ask for: SI10, SI11, SI12 and SI13.
//!
//! Each of these rules matters only if something else goes wrong as well: two clocks run at opposite errors, a notice is
//! lost, or a client hangs. So this check judges each notice, and does not wait for two leaders or a lost role.

use super::Grant;
use crate::leadership::checks::evidence::proposals::proposed_change;
use crate::leadership::process::Process;
use crate::leadership::properties::{SI10, SI11, SI12, SI13};
use interregnum_core::consensus::Consensus;
use interregnum_core::leadership::{
    Change, Epoch, LeadershipProcess, Notice, RoleId, SERVICE, SessionId,
};
use interregnum_sim::prelude::*;
use litemap::LiteMap;

#[derive(Debug, Default)]
pub(crate) struct LeaderNoticeCheck {
    /// The latest session of each node, and the time on the node's clock at which each of its renewals was first sent.
    renewals: LiteMap<NodeId, (SessionId, LiteMap<u64, LocalTime>)>,
    /// The last session of each node that has expired, as its service knew when a client last reported to it.
    expired: LiteMap<NodeId, SessionId>,
    /// The last status of each client that reached its service, as a time on the node's clock.
    heard_at: LiteMap<ProcessId, LocalTime>,
    /// What services have told the leaders of their nodes.
    told: LiteMap<(RoleId, ProcessId), Told>,
}

/// What a service has told a leader.
#[derive(Clone, Copy, Debug)]
struct Told {
    epoch: Epoch,
    deadline: Deadline,
    /// The number of deadlines told since the last request to give up the role. `None` before the first request.
    deadlines_since_request: Option<u32>,
}

/// The number of renewals that are kept for each session. A renewal that is older has no effect, because later ones have
/// been applied or the session has lapsed.
const KEPT_RENEWALS: usize = 256;

impl LeaderNoticeCheck {
    /// Records when a renewal was first sent or written.
    fn on_change(&mut self, change: &Change, view: View<'_, Process>, judge: &mut Judge) {
        let Change::Renew { node, session, seq } = *change else { return };
        let latest = self.renewals.entry(node).or_insert((session, LiteMap::new()));
        if session > latest.0 {
            *latest = (session, LiteMap::new());
        }
        if session == latest.0 && !latest.1.contains_key(&seq) {
            latest.1.insert(seq, view.local_time(node));
            if latest.1.len() > KEPT_RENEWALS
                && let Some(oldest) = latest.1.keys().next().copied()
            {
                latest.1.remove(&oldest);
            }
            if self.has_silent_leader(node, view) {
                judge.exercised(&SI12);
            }
        }
    }

    /// Returns true if a leader on this node has been silent for so long that a renewal must not extend its time.
    fn has_silent_leader(&self, node: NodeId, view: View<'_, Process>) -> bool {
        let Some(config) = view.config(ProcessId { node, part: SERVICE }) else { return false };
        let clock = view.local_time(node);
        let mut silent = self.heard_at.iter().filter(|(client, heard_at)| {
            client.node == node && clock.since(**heard_at) > config.terms.silence()
        });
        silent.any(|(silent, _)| {
            let mut told = self.told.iter();
            told.any(|((_, client), told)| client == silent && !told.deadline.is_passed(clock))
        })
    }

    /// Records if the session of this node has expired according to its service.
    fn record_expired(&mut self, node: NodeId, view: View<'_, Process>) {
        let service = ProcessId { node, part: SERVICE };
        let Some(LeadershipProcess::Service(service)) = view.machine(service) else { return };
        if let Some(session) = service.log().app().session(node).filter(|session| !session.is_open)
        {
            self.expired.insert(node, session.id);
        }
    }

    /// Judges a request of a service to open a session for its own node.
    fn on_open(&mut self, from: ProcessId, requested: SessionId, judge: &mut Judge) {
        let Some(expired) = self.expired.get(&from.node) else { return };
        judge.exercised(&SI13);
        if requested <= *expired {
            let summary =
                format!("the service of {} asks again for a session that has expired", from.node);
            let why = "the service has applied the end of this session";
            judge.fail(Failure::new(&SI13, summary).because(judge.now(), from.node, why));
        }
    }

    /// Handles a notice when it is sent. It may never arrive.
    fn on_notice_sent(
        &mut self,
        from: ProcessId,
        to: ProcessId,
        notice: &Notice,
        view: View<'_, Process>,
        judge: &mut Judge,
    ) {
        match *notice {
            Notice::Elected { role, epoch, until, .. } => {
                self.on_deadline(from, to, Grant { role, epoch, deadline: until }, view, judge);
            }
            Notice::Yield { role, epoch, .. } => {
                if let Some(told) = self.told.get_mut(&(role, to))
                    && told.epoch == epoch
                {
                    told.deadlines_since_request = Some(0);
                }
            }
            Notice::Status(_) => self.record_expired(from.node, view),
            _ => {}
        }
    }

    /// Judges a service's notice to a client that it leads until `deadline`.
    fn on_deadline(
        &mut self,
        service: ProcessId,
        client: ProcessId,
        Grant { role, epoch, deadline }: Grant,
        view: View<'_, Process>,
        judge: &mut Judge,
    ) {
        let now = view.now();
        let clock = view.local_time(service.node);
        let known = self.told.get(&(role, client)).filter(|told| told.epoch == epoch).copied();
        let is_later = known.is_none_or(|told| told.deadline < deadline);
        let deadlines_since_request =
            known.and_then(|told| told.deadlines_since_request).map(|count| count + 1);
        self.told.insert((role, client), Told { epoch, deadline, deadlines_since_request });
        let why = "the service sends this notice";
        let failure =
            |property, summary| Failure::new(property, summary).because(now, service.node, why);

        if let Some(count) = deadlines_since_request {
            judge.exercised(&SI11);
            // A service first tells the deadline, and then repeats the request.
            if count > 1 {
                let summary = format!(
                    "{client} is to give up {role} in {epoch}, but hears {count} deadlines and no further request"
                );
                return judge.fail(failure(&SI11, summary));
            }
        }

        let Some(terms) = view.config(service).map(|config| config.terms) else { return };
        if is_later && let Some(heard_at) = self.heard_at.get(&client) {
            judge.checked(&SI12);
            if Deadline::after(*heard_at, terms.silence()).is_passed(clock) {
                judge.exercised(&SI12);
                let summary = format!(
                    "the service extends the time of {client} in {role}, but has not heard from it for {}",
                    clock.since(*heard_at)
                );
                judge.fail(failure(&SI12, summary));
            }
        }
    }

    /// Judges the margin of a deadline when the client hears it. The service may have seen another renewal since, which
    /// only allows more.
    fn on_deadline_heard(
        &mut self,
        client: ProcessId,
        role: RoleId,
        deadline: Deadline,
        view: View<'_, Process>,
        judge: &mut Judge,
    ) {
        let service = ProcessId { part: SERVICE, ..client };
        let Some(rate) = view.config(service).map(|config| u64::from(config.terms.rate.0)) else {
            return;
        };
        let Some(LeadershipProcess::Service(machine)) = view.machine(service) else { return };
        let Some(session) = machine.log().app().session(client.node) else { return };
        let renewals = self.renewals.get(&client.node).filter(|(id, _)| *id == session.id);
        let Some(sent_at) = renewals.and_then(|(_, renewals)| renewals.get(&session.seq)) else {
            return;
        };
        let now = view.now();
        let clock = view.local_time(client.node);
        judge.exercised(&SI10);
        // The others may expire the session after its duration on the fastest clock. This node's clock may be the
        // slowest one.
        let usable_time = session.lasts.mul_div_ceil(1_000_000 - rate, 1_000_000 + rate);
        let latest_deadline = Deadline::after(*sent_at, usable_time);
        if deadline > latest_deadline {
            let summary = format!(
                "{client} may lead {role} for {}, but its node's session is certain only for {}",
                deadline.remaining(clock),
                latest_deadline.remaining(clock)
            );
            let why = "the client process hears this deadline";
            judge.fail(Failure::new(&SI10, summary).because(now, client.node, why));
        }
    }

    /// Forgets what a process knew that has ended.
    fn on_ended(&mut self, process: ProcessId) {
        let is_affected = |client: &ProcessId| {
            *client == process || (process.part == SERVICE && client.node == process.node)
        };
        self.heard_at.retain(|client, _| !is_affected(client));
        self.told.retain(|(_, client), _| !is_affected(client));
        // A restarted service may know fewer renewals than the one that sent a late notice.
        if process.part == SERVICE {
            self.renewals.remove(&process.node);
        }
    }
}

impl CheckRule<Process> for LeaderNoticeCheck {
    const PROPERTIES: &[Property] = &[SI10, SI11, SI12, SI13];
    const EVENTS: EventKinds = EventKinds::of(&[
        EventKind::Sent,
        EventKind::Written,
        EventKind::Notified,
        EventKind::Noticed,
        EventKind::Resumed,
        EventKind::Crashed,
        EventKind::Halted,
    ]);

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, judge: &mut Judge) {
        let change = proposed_change(event).inspect(|change| self.on_change(change, view, judge));
        match *event {
            Event::Sent { from, .. } => {
                if let Some(Change::Open { node, session, .. }) = change
                    && node == from.node
                {
                    self.on_open(from, session, judge);
                }
            }
            Event::Notified { from, to, notice: Layers::Upper(notice) } => {
                self.on_notice_sent(from, ProcessId { part: to, ..from }, notice, view, judge);
            }
            Event::Noticed {
                to,
                notice: Layers::Upper(Notice::Elected { life, role, until, .. }),
                ..
            } if view.start_count(to) == life.0 => {
                // A client ignores notices to its earlier lives. After a power loss the clock has restarted, too.
                self.on_deadline_heard(to, *role, *until, view, judge);
            }
            Event::Noticed { from, to, notice: Layers::Upper(Notice::Status(_)) } => {
                self.heard_at.insert(ProcessId { part: from, ..to }, view.local_time(to.node));
            }
            // A service that resumes may send notices that it decided on before the pause.
            Event::Resumed { process } if process.part == SERVICE => {
                self.heard_at.retain(|client, _| client.node != process.node);
            }
            Event::Crashed { process, .. } | Event::Halted { process, .. } => {
                self.on_ended(process);
            }
            _ => {}
        }
    }
}

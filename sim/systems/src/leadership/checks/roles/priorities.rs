//! Checks V14: the client with the highest priority is elected.
//!
//! The evidence is what clients tell their services and are told by them. A request needs time to reach the log, and an
//! election needs time to reach the client. So the check counts only requests that have not changed for a while, and
//! judges only if no fault has been in effect for long enough.

use crate::leadership::checks::evidence::members::Members;
use crate::leadership::process::Process;
use crate::leadership::properties::V14;
use interregnum_core::leadership::{Epoch, Notice, Priority, RoleId, SERVICE, Status};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::{Ratio, Scenario};
use litemap::LiteMap;

/// The last request of a client for a role.
#[derive(Clone, Copy, Debug)]
struct LeadRequest {
    /// The priority with which the client wants the role. `None` if it does not want the role.
    priority: Option<Priority>,
    /// The time at which the client made this request, or last heard that it leads.
    since: TrueTime,
    /// The highest priority of this client that the log may still hold. It differs from `priority` for a while after a
    /// client has lowered its priority.
    highest_in_log: Priority,
}

/// Up to this loss, the bound of a request allows for the repetitions that it needs.
const MAX_JUDGED_LOSS: Ratio = Ratio::ppm(50_000);

#[derive(Clone, Debug)]
pub(crate) struct PriorityCheck {
    /// The longest time until a request is in the log, or until all clients concerned have heard of an election.
    request_bound: Span,
    /// The longest time after a fault until every node has a session again.
    recovery_bound: Span,
    /// True while the network loses so many messages, or has such queues, that a request may exceed its bound. The calm phase ends that.
    is_network_lossy: bool,
    /// True if the scenario leaves time to judge elections after a lossy network, until they were judged for as long as
    /// `recovery_bound`.
    prolongs_calm: bool,
    /// The faults in effect, each with the nodes that it may disturb.
    faults: LiteMap<u32, NodeSet>,
    /// The time at which the last fault ended or the last process crashed.
    quiet_since: TrueTime,
    members: Members,
    /// True if the calm phase, which follows the faults, leaves some of them in effect for good.
    stays_faulty: bool,
    requests: LiteMap<(RoleId, ProcessId), LeadRequest>,
    /// The last epoch of each role in which any client heard that it leads.
    last_epochs: LiteMap<RoleId, Epoch>,
}

impl PriorityCheck {
    pub(crate) fn new(scenario: &Scenario, request_bound: Span, recovery_bound: Span) -> Self {
        let is_network_lossy = scenario.network.loss > MAX_JUDGED_LOSS || scenario.has_capacity();
        let has_long_calm = scenario.calm.within.is_some_and(|within| within.0 > recovery_bound);
        Self {
            request_bound,
            recovery_bound,
            is_network_lossy,
            prolongs_calm: is_network_lossy && has_long_calm,
            faults: LiteMap::new(),
            quiet_since: TrueTime::ZERO,
            members: Members::new(scenario.founders()),
            stays_faulty: false,
            requests: LiteMap::new(),
            last_epochs: LiteMap::new(),
        }
    }

    fn is_disturbed(&self) -> bool {
        self.faults.values().any(|nodes| !nodes.intersection(self.members.nodes).is_empty())
    }

    /// Records the client's changed requests. The previous priority stays possible until the new one is in the log.
    fn on_status(&mut self, client: ProcessId, status: &Status, now: TrueTime) {
        for (&role, wish) in &status.roles {
            let new_priority = wish.wants.unwrap_or_default();
            let first = LeadRequest { priority: None, since: now, highest_in_log: new_priority };
            let request = self.requests.entry((role, client)).or_insert(first);
            if request.priority == wish.wants {
                continue;
            }
            let previous_highest = match request.priority {
                Some(previous) if now.since(request.since) > self.request_bound => previous,
                _ => request.highest_in_log,
            };
            *request = LeadRequest {
                priority: wish.wants,
                since: now,
                highest_in_log: previous_highest.max(new_priority),
            };
        }
    }

    /// Handles a notice to a client that it leads. Only the first notice of an epoch is an election, and the others are
    /// renewals.
    fn on_election_notice(
        &mut self,
        client: ProcessId,
        role: RoleId,
        epoch: Epoch,
        judge: &mut Judge,
    ) {
        let now = judge.now();
        let last_epoch = self.last_epochs.entry(role).or_default();
        let is_election = epoch > *last_epoch;
        *last_epoch = epoch.max(*last_epoch);
        let has_recovered = now.since(self.quiet_since) > self.recovery_bound;
        if is_election && !self.is_disturbed() && has_recovered && !self.is_network_lossy {
            self.judge_election(client, role, epoch, judge);
        }
        if let Some(request) = self.requests.get_mut(&(role, client)) {
            request.since = now;
        }
    }

    /// Judges the election of `client` against the requests of all other clients for the role.
    ///
    /// A change of priority needs time to reach the log. During that time the log may still hold the client's earlier,
    /// higher priority, so the check assumes the highest one that is possible. Requests of others count only if they
    /// have not changed for twice that time.
    fn judge_election(&mut self, client: ProcessId, role: RoleId, epoch: Epoch, judge: &mut Judge) {
        let now = judge.now();
        let Some(LeadRequest { priority: Some(current_priority), since, highest_in_log }) =
            self.requests.get(&(role, client)).copied()
        else {
            return;
        };
        let own_priority =
            if now.since(since) > self.request_bound { current_priority } else { highest_in_log };
        let others = self.requests.iter().filter(|((wanted_role, other), _)| {
            *wanted_role == role && *other != client && self.members.nodes.contains(other.node)
        });
        let waiting = others.filter_map(|((_, other), request)| {
            let has_settled = now.since(request.since) > self.request_bound.times(2);
            let priority = request.priority?;
            has_settled.then_some((priority, *other, request.since))
        });
        let Some((priority, other, since)) = waiting.max_by_key(|(priority, ..)| *priority) else {
            return judge.checked(&V14);
        };
        if priority == own_priority {
            return judge.checked(&V14);
        }
        judge.exercised(&V14);
        if priority < own_priority {
            return;
        }
        let summary = format!(
            "{client} is elected to {role} in {epoch} with priority {}, but {other} has waited with priority {} for {}",
            own_priority.0,
            priority.0,
            now.since(since)
        );
        let failure = Failure::new(&V14, summary);
        let failure = failure.because(since, other.node, format!("{other} wants {role}"));
        judge.fail(failure.because(now, client.node, format!("{client} is told that it leads")));
    }
}

impl CheckRule<Process> for PriorityCheck {
    const PROPERTIES: &[Property] = &[V14];
    const EVENTS: EventKinds = EventKinds::of(&[
        EventKind::Notified,
        EventKind::Written,
        EventKind::Crashed,
        EventKind::Halted,
        EventKind::FaultBegan,
        EventKind::FaultEnded,
        EventKind::Calm,
    ]);

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, judge: &mut Judge) {
        let now = view.now();
        self.prolongs_calm &=
            self.is_network_lossy || now.since(self.quiet_since) < self.recovery_bound.times(2);
        match *event {
            Event::Notified { from, notice: Layers::Upper(Notice::Status(status)), .. } => {
                self.on_status(from, status, now);
            }
            Event::Notified {
                from,
                to,
                notice: Layers::Upper(Notice::Elected { role, epoch, .. }),
            } if from.part == SERVICE && !self.stays_faulty => {
                self.on_election_notice(ProcessId { part: to, ..from }, *role, *epoch, judge);
            }
            Event::Crashed { process, .. } | Event::Halted { process, .. } => {
                self.requests.retain(|(_, client), _| *client != process);
                self.quiet_since = view.disks_late_until();
            }
            Event::FaultBegan { index, kind: "crash" | "power_loss" | "pause", nodes } => {
                self.faults.insert(index, nodes);
            }
            Event::FaultBegan { index, .. } => drop(self.faults.insert(index, view.nodes())),
            Event::FaultEnded { index, .. } => {
                self.faults.remove(&index);
                self.quiet_since = view.disks_late_until();
            }
            Event::Calm { healed } => {
                // The calm phase ends the delays of slow disks.
                self.quiet_since = self.quiet_since.min(now);
                self.stays_faulty = !self.members.nodes.is_subset(healed) || self.is_disturbed();
                if std::mem::take(&mut self.is_network_lossy) {
                    self.quiet_since = now;
                }
            }
            _ if self.members.follow(event) => self.quiet_since = view.disks_late_until(),
            _ => {}
        }
    }

    fn settled(&self) -> bool {
        !self.prolongs_calm || self.stays_faulty || self.is_disturbed()
    }
}

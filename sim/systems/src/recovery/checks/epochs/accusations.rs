//! Checks FS16 and FS28: a node accuses others, and a director replaces an epoch, only after a fault that explains it.
//!
//! A recovery hides the mistake that made it necessary, because the next epoch computes the same results. But it costs
//! all nodes time and work, and an accused node may lose its rank.
//!
//! An accusation or a request for an epoch is judged when it is first made. An accusation may first appear in a report
//! of a proxy, whose service may pause and pass it on much later.

use super::agreed_epochs::AgreedEpochs;
use super::lost_messages::LostMessages;
use super::recent_faults::RecentFaults;
use super::separation::{groups_of, may_improve};
use crate::recovery::checks::evidence::{KEPT_EPOCHS, forget_earliest, sent_message, sent_notice};
use crate::recovery::process::Process;
use crate::recovery::properties::{FS16, FS27, FS28};
use crate::recovery::settings::{OnLoss, RecoverySettings};
use interregnum_core::consensus::LogEntry;
use interregnum_core::paxos;
use interregnum_core::paxos::{Body::Accept, Record::Accepted};
use interregnum_core::recovery::{
    Accusation, Command, Epoch, MANAGER, Message, NodeLife, Notice, Recovery, Timer,
};
use interregnum_core::starts::StartNumber;
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::Scenario;
use litemap::LiteMap;

/// The check of FS16 and FS28. It also runs that of FS27, whose table it needs.
#[derive(Clone, Debug, Default)]
pub(crate) struct AccusationCheck {
    keepers: NodeSet,
    /// The groups from which the director may move ranks away.
    groups: Vec<NodeSet>,
    checkpoint_interval: u64,
    /// The longest time from a fault to the accusation that it causes.
    window: Span,
    /// The longest time for which a node counts as slow after a fault.
    memory: Span,
    has_random_loss: bool,
    agreed: AgreedEpochs,
    faults: RecentFaults,
    lost_messages: LostMessages,
    current: CurrentEpoch,
    /// The time at which each service began its last regular check. A pause may delay the messages that follow.
    checked_at: LiteMap<NodeId, TrueTime>,
    /// The number of each node's start, according to its last heartbeat.
    starts: LiteMap<NodeId, StartNumber>,
    /// The nodes that have accused others in each epoch.
    accusers: LiteMap<Epoch, NodeSet>,
    /// True while nothing is judged. In the calm phase, faults end without being healed. And with a limited capacity, a queue can
    /// make any node seem silent.
    is_suspended: bool,
}

/// The course of the latest epoch in the log.
#[derive(Clone, Debug, Default)]
struct CurrentEpoch {
    epoch: Epoch,
    formed_at: TrueTime,
    /// The time since which each service knows that the epoch runs.
    runs_since: LiteMap<NodeId, TrueTime>,
    /// The nodes that have completed a step, and those that have left the epoch.
    contributors: NodeSet,
    stopped: NodeSet,
    /// The number of the latest checkpoint interval, and the times at which the one before it and this one began.
    interval: u64,
    interval_starts: [TrueTime; 2],
    has_new_log_leader: bool,
    /// True once a director has asked for the next epoch.
    is_given_up: bool,
}

impl AccusationCheck {
    pub(crate) fn new(settings: &RecoverySettings, scenario: &Scenario) -> Self {
        Self {
            keepers: NodeSet::first(settings.keeper_count(scenario)),
            groups: if settings.on_loss == OnLoss::Wait { Vec::new() } else { groups_of(scenario) },
            checkpoint_interval: settings.checkpoint_every.max(1),
            window: settings.longest_until_accused(scenario),
            memory: settings.memory_of_delays(scenario),
            has_random_loss: scenario.network.loss.as_ppm() > 0,
            lost_messages: LostMessages::new(settings, scenario),
            is_suspended: scenario.has_capacity(),
            ..Self::default()
        }
    }

    /// Returns the earliest time of a fault that may cause an accusation at `at`.
    fn window_before(&self, at: TrueTime) -> TrueTime {
        TrueTime::ZERO.after(at.since(TrueTime::ZERO) - self.window)
    }

    /// Returns true if the service of `node` has known for long that the current epoch runs, and so needs no spares.
    fn knows_run(&self, node: NodeId, now: TrueTime) -> bool {
        self.current.runs_since.get(&node).is_some_and(|since| now.since(*since) > self.window)
    }

    /// Returns true if a fault or lost messages explain that the service of `listener` does not hear `node`.
    fn explain_silence(&self, node: NodeId, listener: NodeId, view: View<'_, Process>) -> bool {
        let at = self.checked_at.get(&listener).copied().unwrap_or_default();
        self.faults.explain_silence(node, listener, self.window_before(at), view)
            || self.lost_messages.explain_silence(node, listener, at)
    }

    /// Returns true if the node of this member has started again, and so takes no part in the member's epoch.
    fn has_restarted(&self, member: NodeLife) -> bool {
        self.starts.get(&member.node) > Some(&member.start)
    }

    /// Returns true if a fault explains that the current epoch is slow to begin. It depends on all its members, and on
    /// the keepers of the log. The log can do without a minority that was already away when it formed the epoch.
    fn explain_slow_start(&self, view: View<'_, Process>) -> bool {
        let since = self.current.formed_at;
        let keepers = self.keepers.iter().filter(|node| {
            !self.faults.is_away(*node, view) || self.faults.has_service_changed(*node, since)
        });
        let keepers: NodeSet = keepers.collect();
        2 * keepers.len() <= self.keepers.len()
            || self.faults.have_hit(self.agreed.table.roster.nodes().union(keepers), since)
    }

    /// Returns true if the accusation of node `by` has a cause.
    fn has_cause(
        &self,
        epoch: Epoch,
        by: NodeId,
        Accusation { progress, on: accused }: Accusation,
        view: View<'_, Process>,
    ) -> bool {
        let now = view.now();
        let roster = &self.agreed.table.roster;
        let current = &self.current;
        let working = roster.working_nodes();
        let is_current = epoch == current.epoch;
        if accused.is_empty() {
            return self.faults.have_hit([by].into_iter().collect(), self.window_before(now));
        }
        // Only accusations of silence have the progress 0.
        if progress == 0 {
            let needs_spares = !(is_current && self.knows_run(by, now));
            return (needs_spares || accused.is_subset(working))
                && accused.iter().all(|node| self.explain_silence(node, by, view));
        }
        // An accused node may itself wait for a third one, or for a sync that began in the previous interval.
        let (needed, has_fault) = if working.is_subset(current.contributors) {
            let since = self.window_before(current.interval_starts[0]);
            (working, self.faults.have_hit(working, since))
        } else {
            // A member may have restarted after the request for this epoch, but before the log formed it.
            let mut restarted = roster.members().filter(|member| self.has_restarted(*member));
            let lacks_member = restarted.any(|member| accused.contains(member.node));
            (roster.nodes(), lacks_member || self.explain_slow_start(view))
        };
        // A proxy accuses its own node if it does not know the nodes that it waits for.
        let awaited = if accused.contains(by) { needed } else { accused };
        has_fault
            || !is_current
            || !needed.intersection(current.stopped).is_empty()
            || awaited.iter().any(|node| self.lost_messages.explain_wait(node, epoch, now))
    }

    /// Judges the first accusation of node `by` in an epoch.
    fn on_accusation(
        &mut self,
        epoch: Epoch,
        by: NodeId,
        blame: Accusation,
        view: View<'_, Process>,
        judge: &mut Judge,
    ) -> Option<Failure> {
        if !self.accusers.entry(epoch).or_default().insert(by) {
            return None;
        }
        // The accusers of so old an epoch are forgotten, so this may be a late copy of an accusation that had a cause.
        if forget_earliest(&mut self.accusers, KEPT_EPOCHS) == Some(epoch) {
            return None;
        }
        judge.exercised(&FS16);
        (!self.has_cause(epoch, by, blame, view)).then(|| {
            let accused = if blame.on.is_empty() { "itself".into() } else { blame.on.to_string() };
            let summary = format!(
                "{by} accuses {accused} in {epoch}, although neither a recent fault nor lost messages explain it"
            );
            Failure::new(&FS16, summary).because(view.now(), by, format!("accuses {accused}"))
        })
    }

    /// Judges a request of `director` to the log, if it is the first to replace the current epoch.
    fn on_request(
        &mut self,
        director: NodeId,
        command: &Command,
        view: View<'_, Process>,
        judge: &mut Judge,
    ) -> Option<Failure> {
        let (epoch, ranks) = match command {
            Command::Direct { command, .. } => {
                return self.on_request(director, command, view, judge);
            }
            Command::Form { after, ranks, .. } if *after == self.current.epoch => {
                (*after, Some(ranks))
            }
            Command::Save(epoch) if *epoch == self.current.epoch => (*epoch, None),
            _ => return None,
        };
        let now = view.now();
        let table = &self.agreed.table;
        // FL1 judges a job that never begins.
        if std::mem::replace(&mut self.current.is_given_up, true) || table.ran.is_empty() {
            return None;
        }
        let roster = &table.roster;
        let knows_run = self.knows_run(director, now);
        let working = roster.working_nodes();
        let mut needed = roster.members().filter(|life| !knows_run || working.contains(life.node));
        let has_lost_member = needed.any(|member| {
            self.starts.get(&member.node) != Some(&member.start)
                || self.explain_silence(member.node, director, view)
        });
        let is_slowed = self.current.has_new_log_leader
            || self.explain_slow_start(view)
            || working.iter().any(|node| self.lost_messages.explain_wait(node, epoch, now));
        // A node is slow only in comparison, so a fault of its peers can make it seem so.
        let drops_worker =
            ranks.is_none_or(|ranks| !working.is_subset(ranks.iter().map(|it| it.node).collect()));
        let remembered_since = TrueTime::ZERO.after(now.since(TrueTime::ZERO) - self.memory);
        let may_be_slow =
            self.has_random_loss || self.faults.have_hit(view.nodes(), remembered_since);
        let has_cause = !table.blames.is_empty()
            || !table.lacks.is_empty()
            || has_lost_member
            || is_slowed && !knows_run
            || table.runs && working.iter().count() < roster.ranks.len()
            || table.runs && drops_worker && may_be_slow
            || table.runs && may_improve(roster, &self.groups, view.nodes())
            || self.faults.has_service_changed(director, self.window_before(now));
        judge.exercised(&FS28);
        (!has_cause).then(|| {
            let summary = format!(
                "{director} replaces {epoch}, although no accusation and no fault explains it"
            );
            Failure::new(&FS28, summary).because(now, director, "asks for the next epoch")
        })
    }

    /// Records the course of the current epoch, and the starts and regular checks of services.
    fn record(&mut self, event: &Event<'_, Process>, view: View<'_, Process>) {
        let now = view.now();
        let epoch = self.agreed.table.current();
        let current = &mut self.current;
        if epoch != current.epoch {
            let empty = CurrentEpoch::default();
            *current = CurrentEpoch { epoch, formed_at: now, interval_starts: [now; 2], ..empty };
        }
        match *event {
            Event::Fired { process, timer: Layers::Upper(Timer::Again) }
                if process.part == MANAGER =>
            {
                self.checked_at.insert(process.node, now);
                let table = view.machine(process).and_then(Recovery::table);
                if table.is_some_and(|table| table.runs && table.current() == epoch) {
                    current.runs_since.entry(process.node).or_insert(now);
                } else {
                    current.runs_since.remove(&process.node);
                }
            }
            Event::Sent { from, message: Layers::Upper(Message::Beat(beat)), .. } => {
                self.starts.insert(from.node, beat.start);
            }
            Event::Notified {
                from,
                notice: &Layers::Upper(Notice::Total { epoch: sent_in, step, .. }),
                ..
            } if sent_in == epoch => {
                current.contributors.insert(from.node);
                if step / self.checkpoint_interval > current.interval {
                    current.interval = step / self.checkpoint_interval;
                    current.interval_starts = [current.interval_starts[1], now];
                }
            }
            Event::Notified { from, notice: Layers::Upper(Notice::Idle(ended)), .. }
                if *ended >= epoch =>
            {
                current.stopped.insert(from.node);
            }
            Event::Fact { fact: Layers::Lower(paxos::Fact::Led { .. }), .. } => {
                current.has_new_log_leader = true;
            }
            Event::Calm { .. } => self.is_suspended = true,
            _ => {}
        }
    }

    /// Judges the accusation or the request for an epoch in this event, if there is one.
    fn judge_event(
        &mut self,
        event: &Event<'_, Process>,
        view: View<'_, Process>,
        judge: &mut Judge,
    ) -> Option<Failure> {
        if let Some((from, Notice::Report(progress))) = sent_notice(event) {
            return self.on_accusation(progress.epoch, from.node, progress.blame?, view, judge);
        }
        // The request of a director that leads the log first appears as an entry.
        if let Event::Written { record: Layers::Lower(Accepted { entry, ballot, .. }), .. }
        | Event::Sent {
            message: Layers::Lower(paxos::Message { body: Accept { entry, ballot, .. }, .. }),
            ..
        } = event
            && let LogEntry::Order(command) = entry
        {
            return self.on_request(ballot.node, command, view, judge);
        }
        let (from, Message::Order { command, .. }) = sent_message(event)? else { return None };
        match *command {
            Command::Accuse { epoch, by, blame } if by == from.node => {
                self.on_accusation(epoch, by, blame, view, judge)
            }
            _ => self.on_request(from.node, command, view, judge),
        }
    }
}

impl CheckRule<Process> for AccusationCheck {
    const PROPERTIES: &[Property] = &[FS16, FS27, FS28];
    const EVENTS: EventKinds = {
        use EventKind::*;
        EventKinds::of(&[
            Booted, Calm, Crashed, FaultBegan, FaultEnded, Halted, Paused, Resumed, Delivered,
            Dropped, Fact, Fired, Notified, Sent, ToldExit, Written,
        ])
    };

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, judge: &mut Judge) {
        if let Some(failure) = self.agreed.on_event(event, view, judge) {
            return judge.fail(failure);
        }
        self.faults.on_event(event, view.now());
        self.lost_messages.on_event(event, view.now());
        self.record(event, view);
        if !self.is_suspended {
            let failure = self.judge_event(event, view, judge);
            judge.fail_on(failure);
        }
    }
}

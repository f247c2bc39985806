//! The coordinator: forms new epochs. It is the service that directs the recovery (`director`): the one on the node
//! that leads the log, or the one that leads a role.
//!
//! Safety does not depend on there being only one coordinator: if two services act as one, the log accepts only one of
//! their epochs. The coordinator waits briefly after the first sign of a fault, so that several faults at once lead to
//! one new epoch.
//!
//! A change of a running epoch is *planned*: a worker is leaving, or other nodes would do clearly better (`improvement`). The
//! coordinator then has the job saved first, so that it loses no step. If the checkpoint does not come in time, the change goes on
//! as a failure would.

use super::Manager;
use super::choice::Assignment;
use super::evidence::{Failure, find_conflicts};
use super::improvement::required_overlap;
use crate::recovery::epochs::{Command, Epochs, Saving};
use crate::recovery::id::{Epoch, NodeLife};
use crate::recovery::rules::Rules;
use crate::recovery::{Config, Cx, LossPolicy};
use crate::{Deadline, LocalTime, NodeId, NodeSet};
use alloc::boxed::Box;

#[derive(Debug, Default)]
pub(super) struct Coordinator {
    /// The epoch that the following fields describe, and true if it must be saved. `None` while this node does not direct.
    phase: Option<(Epoch, bool)>,
    /// The time at which this node began to direct that phase.
    began_at: LocalTime,
    /// The time at which the next epoch is formed, after a fault.
    next_epoch_at: Option<Deadline>,
    /// The number of attempts to end the phase. The requests to the log choose different ways to its leader.
    pub(super) request_count: u8,
    /// The time since which there is a clearly better assignment than that of the running epoch.
    pub(super) improvable_since: Option<LocalTime>,
}

impl Manager {
    /// Forms the next epoch if the current one cannot continue, or plans a change.
    pub(super) fn form_epoch_if_needed<R: Rules>(
        &mut self,
        config: &Config<R>,
        now: LocalTime,
        cx: &mut Cx<'_, R>,
    ) {
        let available = self.available_nodes(config, now);
        let leaving = self.leaving_nodes(config);
        self.evidence.follow(&self.table, available, leaving, now);
        self.evidence.expire(&self.table, &config.rules, now);
        if !self.directs(config, now) {
            self.coordinator.phase = None;
            return;
        }
        let settings = config.settings();
        let epoch = self.table.current();
        let is_planned = self.table.saving != Saving::NotAsked;
        let phase = Some((epoch, is_planned));
        if self.coordinator.phase != phase {
            self.coordinator = Coordinator { phase, began_at: now, ..Coordinator::default() };
        }
        self.note_silences(config, now);
        let staying = available.difference(leaving);
        if self.table.saving == Saving::Done {
            let waiting = leaving.intersection(self.working).intersection(available);
            let nodes =
                if self.can_replace_worker(config) { staying.union(waiting) } else { staying };
            let assignment = self.best_assignment(config, self.trusted_nodes(config, nodes, now));
            let assignment = assignment.or_else(|| self.best_assignment(config, nodes));
            return self.request_epoch(config, assignment, now, cx);
        }
        let has_timed_out = (!self.table.runs || is_planned)
            && now.since(self.coordinator.began_at) >= self.recovery_time(config, now);
        let needs_spares = config.rules.needs_spares(self.table.runs);
        if !needs_new_epoch(&self.table, available, needs_spares, has_timed_out) {
            self.coordinator.next_epoch_at = None;
            if self.table.runs && !is_planned {
                self.plan_change(config, staying, now, cx);
            }
            return;
        }
        // Nodes repeat their accusations in each beat, so those of the same fault arrive within two.
        let next_epoch_at = Deadline::after(now, settings.beat.times(2));
        let is_due = self.coordinator.next_epoch_at.get_or_insert(next_epoch_at).is_passed(now);
        // Before the first epoch, waiting for all nodes loses no work.
        let have_all_joined = self.table.starts.len() == usize::from(settings.nodes);
        if !is_due || (epoch == Epoch::default() && !have_all_joined && !has_timed_out) {
            return;
        }
        // A silence that still lasts is newer evidence than an accusation.
        let accused_at = LocalTime(now.0.saturating_sub(1));
        for failure in find_conflicts(&self.table) {
            self.evidence.add_failure(failure, epoch, accused_at);
        }
        self.note_silences(config, now);
        let assignment = self.best_assignment(config, staying);
        self.request_epoch(config, assignment, now, cx);
    }

    /// Has the job saved if a worker is leaving, or if an improvement is due.
    fn plan_change<R: Rules>(
        &mut self,
        config: &Config<R>,
        staying: NodeSet,
        now: LocalTime,
        cx: &mut Cx<'_, R>,
    ) {
        let trusted = self.trusted_nodes(config, staying, now);
        if self.working.is_subset(staying) && !self.is_improvement_due(config, trusted, now) {
            return;
        }
        if config.rules.saves_first() {
            self.request(config, Some(Command::Save(self.table.current())), now, cx);
        } else {
            self.request_epoch(config, self.best_assignment(config, trusted), now, cx);
        }
    }

    /// Returns true if the members of the epoch can go on without one of its workers.
    pub(super) fn can_replace_worker<R>(&self, config: &Config<R>) -> bool {
        let policy = config.loss_policy();
        let fewest = policy.fewest_nodes(config.settings().ranks.into());
        policy != LossPolicy::Wait && self.members.len() as usize > fewest
    }

    pub(super) fn leaving_nodes<R>(&self, config: &Config<R>) -> NodeSet {
        let others = self.watched.iter().filter(|node| self.peers[*node].is_leaving);
        others.chain(self.is_leaving.then_some(config.me())).collect()
    }

    /// Adds a conflict for each node that one of its watchers does not hear, although both have had time for that. The reports of
    /// nodes that this one does not hear are out of date.
    fn note_silences<R: Rules>(&mut self, config: &Config<R>, now: LocalTime) {
        let heard = self.heard_nodes(now);
        let steady = self.evidence.steady_nodes(config.settings().suspect, now);
        for node in self.watched.difference(heard).iter() {
            self.evidence.reports[node] = None;
        }
        for listener in steady.iter().filter(|node| heard.contains(*node) || *node == config.me()) {
            let hears = if listener == config.me() { heard } else { self.peers[listener].hears };
            let expected = steady.intersection(config.settings().watched_by(listener));
            for node in expected.difference(hears).iter() {
                if config.rules.remembers_conflicts() {
                    let failure = Failure::Accused { by: listener, node };
                    self.evidence.add_failure(failure, self.table.current(), now);
                }
            }
        }
    }

    /// Asks the log to form an epoch. `assignment` is `None` if the job must wait for nodes. Another director may hear more
    /// of them, so this counts as an attempt, too.
    fn request_epoch<R: Rules>(
        &mut self,
        config: &Config<R>,
        assignment: Option<Assignment>,
        now: LocalTime,
        cx: &mut Cx<'_, R>,
    ) {
        let life = |node| self.table.latest_life(node);
        let form = assignment.map(|Assignment { ranks, spares }| Command::Form {
            after: self.table.current(),
            ranks: ranks.into_iter().filter_map(life).collect(),
            spares: spares.iter().filter_map(life).collect(),
            link: required_overlap(config),
        });
        self.request(config, form, now, cx);
    }

    fn request<R: Rules>(
        &mut self,
        config: &Config<R>,
        command: Option<Command>,
        now: LocalTime,
        cx: &mut Cx<'_, R>,
    ) {
        let to = self.next_recipient(config, self.coordinator.request_count);
        self.coordinator.request_count = self.coordinator.request_count.saturating_add(1);
        match (command, self.term(now)) {
            (Some(command), Some(term)) => {
                self.submit(config, Command::Direct { term, command: Box::new(command) }, to, cx);
            }
            (Some(command), None) => self.submit(config, command, to, cx),
            (None, _) => cx.probe("recovery/waits-for-nodes"),
        }
    }

    /// Returns the nodes that can be members of an epoch: this node, the nodes that it hears, and the nodes that these
    /// hear. The log must know the current life of each.
    fn available_nodes<R: Rules>(&self, config: &Config<R>, now: LocalTime) -> NodeSet {
        let heard = self.heard_nodes(now);
        let is_latest_life = |node: &NodeId| {
            let start = match *node {
                node if node == config.me() => self.starts.current,
                node if heard.contains(node) => self.peers[node].start,
                // Only other nodes hear it, and they do not report the number of its start.
                _ => return self.table.starts.contains_key(node),
            };
            self.table.starts.get(node) == Some(&start)
        };
        let reachable =
            heard.iter().fold(heard, |reachable, node| reachable.union(self.peers[node].hears));
        reachable.iter().chain([config.me()]).filter(is_latest_life).collect()
    }
}

/// Returns true if there is no epoch yet, or if the current one cannot continue. `has_timed_out` is true if the epoch
/// should run by now, or be saved.
fn needs_new_epoch(
    table: &Epochs,
    available: NodeSet,
    needs_spares: bool,
    has_timed_out: bool,
) -> bool {
    let roster = &table.roster;
    let has_left = |member: &NodeLife| {
        !available.contains(member.node) || table.latest_life(member.node) != Some(*member)
    };
    let spares = if needs_spares { &roster.spares } else { &[][..] };
    // A node that may hold the missing checkpoints can now join, or read its disk again.
    let has_awaited_node = !table.lacks.intersection(available).is_empty();
    table.current() == Epoch::default()
        || !table.blames.is_empty()
        || roster.ranks.iter().chain(spares).any(has_left)
        || has_awaited_node
        || (has_timed_out && table.lacks.is_empty())
}

//! The requests of a service to the log. The service repeats them until they take effect.

use super::Manager;
use crate::consensus::{Consensus, ProposeError};
use crate::recovery::epochs::{Command, JobResult};
use crate::recovery::message::{Message, Report};
use crate::recovery::rules::Rules;
use crate::recovery::{Config, Cx, MANAGER, send};
use crate::{LocalTime, NodeId, NodeSet};
use alloc::vec::Vec;
use core::mem::discriminant;

/// The number of beats in a row with missing commands, from which a node doubts that it hears the table.
const REQUESTS_OF_DEAF_NODE: u8 = 16;

impl Manager {
    /// Until the log has the stable state, the job may still return to an earlier one.
    fn may_publish<R: Rules>(&self, config: &Config<R>, result: &JobResult) -> bool {
        let last_step = result.task * config.settings().task;
        config.rules.may_publish(last_step, self.table.stable.state.step)
    }

    /// Returns the commands from this node that the log has not applied yet.
    ///
    /// The service does not remember its requests. It compares the table with the proxy's report and its own accusation,
    /// and requests each difference until the table has changed. So a request may be lost or repeated.
    pub(super) fn missing_commands<R: Rules>(&self, config: &Config<R>) -> Vec<Command> {
        let table = &self.table;
        let epoch = self.epoch;
        let own_life = self.own_life(config);
        let Report { ready, are_all_ready, stable, is_last, digest, lacks: awaited_nodes, .. } =
            self.report;
        // A node that hears no table would wait for ever. So it leaves the decision to the log's leader.
        let is_unanswered = self.failed_request_count >= REQUESTS_OF_DEAF_NODE;
        let digest = digest.filter(|result| is_unanswered || self.may_publish(config, result));
        let latest_life = table.latest_life(own_life.node);
        let must_join =
            self.starts.durable && latest_life.is_none_or(|latest| latest.start < own_life.start);
        let ready = ready.filter(|_| are_all_ready && !table.runs);
        let stable = stable.filter(|state| table.runs && state.step > table.stable.state.step);
        let digest = digest.filter(|digest| table.runs && digest.task > table.digest.task);
        let accusation = self.accusation.filter(|(by, _)| !table.blames.contains_key(by));
        let awaited_nodes = Some(awaited_nodes).filter(|nodes| !nodes.is_subset(table.lacks));
        let commands = [
            must_join.then_some(Command::Join(own_life)),
            accusation.map(|(by, accusation)| Command::Accuse { epoch, by, blame: accusation }),
            awaited_nodes.map(|nodes| Command::Lack { epoch, nodes }),
            stable.map(|state| Command::Stable { epoch, state, is_last }),
            digest.map(|digest| Command::Done { epoch, digest }),
            ready.map(|state| Command::Ready { epoch, state }),
        ];
        commands.into_iter().flatten().collect()
    }

    /// Returns the node that is to pass on a request to the log's leader, or the leader itself. A leader that this node
    /// hears may still not receive its messages, so every second request goes through another one of its watchers.
    pub(super) fn next_recipient<R: Rules>(
        &self,
        config: &Config<R>,
        failed_request_count: u8,
    ) -> NodeId {
        let keeper_count = config.settings().keepers;
        match self.leader {
            Some(leader) if failed_request_count.is_multiple_of(2) => leader,
            Some(leader) => {
                let relays = NodeSet::first(keeper_count).union(self.watchers);
                let turn = u32::from(failed_request_count / 2) % relays.len();
                relays.iter().nth(turn as usize).unwrap_or(leader)
            }
            None => NodeId(failed_request_count % keeper_count),
        }
    }

    /// Asks the log's leader to add the missing commands.
    pub(super) fn request_missing_commands<R: Rules>(
        &mut self,
        config: &Config<R>,
        cx: &mut Cx<'_, R>,
    ) {
        let commands = self.missing_commands(config);
        self.self_check.follow_requests(!commands.is_empty(), self.table.changes, cx.now());
        if commands.is_empty() {
            self.failed_request_count = 0;
            return;
        }
        let to = self.next_recipient(config, self.failed_request_count);
        self.failed_request_count = self.failed_request_count.wrapping_add(1);
        for command in commands {
            self.submit(config, command, to, cx);
        }
    }

    /// Leaves the log to another leader if the messages of the log arrive here, but those of the services do not.
    ///
    /// A node whose requests have no effect may be at fault itself. So the director first gets the time to replace that node.
    pub(super) fn resign_if_deaf<R: Rules>(
        &mut self,
        config: &Config<R>,
        now: LocalTime,
        cx: &mut Cx<'_, R>,
    ) {
        let keepers = NodeSet::first(config.settings().keepers);
        let mut heard = self.heard_nodes(now);
        heard.insert(config.me());
        let leads = self.leads_log() && keepers.len() > 2;
        let misses_heartbeats = leads && !heard.intersection(keepers).is_majority_of(keepers);
        let is_ignored = |node| self.evidence.reports[node].is_some_and(|health| health.is_ignored);
        let misses_requests = self.working.iter().any(is_ignored);
        self.misses_heartbeats_since =
            misses_heartbeats.then(|| self.misses_heartbeats_since.unwrap_or(now));
        // Each new epoch gives the nodes new requests, so they are not ignored all the time.
        self.misses_requests_since.take_if(|_| !leads || (self.table.runs && !misses_requests));
        if leads && misses_requests {
            self.misses_requests_since.get_or_insert(now);
        }
        let has_lasted = |since: Option<LocalTime>, times| {
            since.is_some_and(|since| {
                now.since(since) >= self.recovery_time(config, now).times(times)
            })
        };
        if (has_lasted(self.misses_heartbeats_since, 1)
            || (misses_requests && has_lasted(self.misses_requests_since, 2)))
            && let (Some(log), Some(config)) = (&mut self.log, config.log())
        {
            cx.probe("recovery/deaf-leader-resigns");
            cx.layer(|cx| log.resign(config, cx));
        }
    }

    /// Proposes a command if this node leads the log. Otherwise sends it to `to`.
    pub(super) fn submit<R: Rules>(
        &mut self,
        config: &Config<R>,
        command: Command,
        to: NodeId,
        cx: &mut Cx<'_, R>,
    ) {
        if self.leads_log() {
            self.propose(config, command, cx);
        } else if to != config.me() {
            send(to, MANAGER, Message::Order { command, passed_on: false }, cx);
        }
    }

    /// Proposes a command to this node's copy of the log. The command may be lost; the requesting node repeats it.
    ///
    /// If the log is full, the command waits for its turn. Nodes repeat their commands in the same order, so the same
    /// ones would be lost each time.
    pub(super) fn propose<R: Rules>(
        &mut self,
        config: &Config<R>,
        command: Command,
        cx: &mut Cx<'_, R>,
    ) {
        // Nodes repeat their commands in each beat, and all of them pass an accusation on.
        let is_known = matches!(command, Command::Accuse { epoch, by, .. }
            if epoch == self.table.current() && self.table.blames.contains_key(&by));
        let is_early = matches!(&command, Command::Done { epoch, digest }
            if *epoch != self.table.current() || !self.may_publish(config, digest));
        if is_known || is_early || self.log.as_ref().is_some_and(|log| log.is_in_progress(&command))
        {
            return;
        }
        match self.backlog.iter_mut().find(|waiting| have_same_subject(waiting, &command)) {
            Some(waiting) if *waiting < command => *waiting = command,
            Some(_) => {}
            None => self.backlog.push_back(command),
        }
        self.propose_backlog(config, cx);
        if !self.backlog.is_empty() {
            cx.probe("recovery/log-is-busy");
        }
    }

    /// Proposes waiting commands until the log is full. A node that no longer leads the log drops them.
    pub(super) fn propose_backlog<R: Rules>(&mut self, config: &Config<R>, cx: &mut Cx<'_, R>) {
        let (Some(log), Some(config)) = (&mut self.log, config.log()) else { return };
        while let Some(command) = self.backlog.front().cloned() {
            if let Err(ProposeError::Overloaded) = cx.layer(|cx| log.propose(config, command, cx)) {
                return;
            }
            self.backlog.pop_front();
        }
    }
}

/// Returns true if the later one of these commands makes the other unnecessary.
fn have_same_subject(one: &Command, other: &Command) -> bool {
    match (one, other) {
        (Command::Join(one), Command::Join(other)) => one.node == other.node,
        (Command::Accuse { by: one, .. }, Command::Accuse { by: other, .. }) => one == other,
        _ => discriminant(one) == discriminant(other),
    }
}

//! The heartbeats and echoes between services. A heartbeat also shows whether its sender lacks the newest table of epochs.

use super::health::{ENDLESS, probed_nodes};
use super::timeouts::Timeouts;
use super::{Manager, Stage};
use crate::recovery::echo::{Echo, Health};
use crate::recovery::epochs::Accusation;
use crate::recovery::message::{Heartbeat, Message, Ticket};
use crate::recovery::rules::Rules;
use crate::recovery::{Config, Cx, MANAGER, SERVICE_VOLUME, is_stalled, send};
use crate::starts::StartNumber;
use crate::{Deadline, Layers, LocalTime, NodeId, NodeSet, Volume};

/// The latest information about a service that this one watches.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Peer {
    /// The time from which the node counts as dead.
    dead_from: Deadline,
    heard_at: LocalTime,
    pub(super) start: StartNumber,
    pub(super) hears: NodeSet,
    pub(super) is_leaving: bool,
    /// The number of changes to the table that it knows, and the number that this service knew then.
    pub(super) changes: u64,
    own_changes: u64,
}

impl Manager {
    pub(super) fn send_heartbeats<R: Rules>(&self, cx: &mut Cx<'_, R>) {
        let heartbeat = Heartbeat {
            start: self.starts.current,
            changes: self.table.changes,
            leads: self.leads_log(),
            is_leaving: self.is_leaving,
            hears: self.heard_nodes(cx.now()),
        };
        for node in self.watchers.iter() {
            send(node, MANAGER, Message::Beat(heartbeat), cx);
        }
    }

    pub(super) fn on_heartbeat<R: Rules>(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        Heartbeat { start, changes, leads, is_leaving, hears }: Heartbeat,
        cx: &mut Cx<'_, R>,
    ) {
        let now = cx.now();
        let settings = config.settings();
        let previous = self.peers[from];
        if start == previous.start {
            let gap = now.since(previous.heard_at);
            let is_outage = gap >= self.timeouts.longest_gap(settings, from);
            for node in config.rules.nodes_with_gap(from, is_outage, self.watched).iter() {
                self.timeouts.on_heartbeat(settings, node, gap);
            }
        } else if start > previous.start {
            self.timeouts.forget_lags(from, now);
            self.evidence.reports[from] = None;
            if config.rules.resets_timeouts() {
                self.timeouts = Timeouts::new(settings.nodes, now);
                self.timeouts.reset_in = self.table.current();
            }
        }
        let dead_from = Deadline::after(now, self.timeouts.suspect(settings, from));
        let own_changes = self.table.changes;
        if start == previous.start && changes < previous.changes {
            // A later heartbeat has overtaken this one, so its news is out of date.
            self.peers[from] = Peer { dead_from, heard_at: now, own_changes, ..previous };
        } else {
            self.peers[from] =
                Peer { dead_from, heard_at: now, start, hears, is_leaving, changes, own_changes };
            self.on_claim_to_lead(from, leads);
        }
        // The leader and that node may not hear each other. So the other watchers help a node that lags for a whole beat.
        if changes < if self.leads_log() { own_changes } else { previous.own_changes } {
            self.send_table(from, cx);
        }
    }

    pub(super) fn on_claim_to_lead(&mut self, node: NodeId, leads: bool) {
        if leads {
            self.leader = Some(node);
        } else if self.leader == Some(node) {
            self.leader = None;
        }
    }

    pub(super) fn send_table<R: Rules>(&self, to: NodeId, cx: &mut Cx<'_, R>) {
        send(
            to,
            MANAGER,
            Message::Table { table: self.table.clone(), leads: self.leads_log() },
            cx,
        );
    }

    /// Returns the watched nodes from which this one has recently received heartbeats.
    pub(super) fn heard_nodes(&self, now: LocalTime) -> NodeSet {
        self.watched.iter().filter(|node| !self.peers[*node].dead_from.is_passed(now)).collect()
    }

    /// Gives the watched nodes a new timeout. While this process was paused, it could not hear them.
    pub(super) fn forgive_silence<R>(&mut self, config: &Config<R>, now: LocalTime) {
        for node in self.watched.iter() {
            let timeout = self.timeouts.suspect(config.settings(), node);
            self.peers[node].dead_from = Deadline::after(now, timeout);
        }
        self.timeouts.on_resumed(now);
        self.proxy_heard_at = now;
    }

    /// Accuses the watched members that have become silent. Only nodes with a rank do this. Until the epoch runs, they also
    /// watch the spares, because the root needs the spares' inventories.
    pub(super) fn accuse_silent_members<R: Rules>(
        &mut self,
        config: &Config<R>,
        now: LocalTime,
        cx: &mut Cx<'_, R>,
    ) {
        let has_listened = self.has_listened_from.is_passed(now);
        if self.stage == Stage::NotMember || !self.has_rank(config) || !has_listened {
            return;
        }
        let watches_spares = config.rules.watches_spares(self.table.runs);
        let needed_nodes = if watches_spares { self.members } else { self.working };
        let silent = needed_nodes.intersection(self.watched).difference(self.heard_nodes(now));
        if !silent.is_empty() {
            self.accuse(config, Accusation { progress: 0, on: silent }, cx);
        }
    }

    /// Ends a beat. In some beats, measures the links and the disk.
    pub(super) fn measure<R: Rules>(&mut self, config: &Config<R>, cx: &mut Cx<'_, R>) {
        let now = cx.now();
        let settings = config.settings();
        if !self.timeouts.end_beat(settings, self.needed_nodes(config), now) {
            return;
        }
        let mut asked = probed_nodes(settings);
        let saved_in = self.table.stable.state.epoch.max(self.timeouts.reset_in);
        if is_stalled(self.table.current(), saved_in) || self.timeouts.has_seen_slowness() {
            asked = asked.union(self.watched).union(self.partners);
        }
        asked.remove(config.me());
        let disk_lag = self.timeouts.disk_lag(settings, now).unwrap_or(ENDLESS);
        let log_timeout = self.recovery_time(config, now).mul_div_floor(1, 2);
        let health = Health {
            lag: self.self_check.median_round_trip().map(|it| it.mul_div_floor(1, 2) + disk_lag),
            pace: self.report.pace.map(|pace| (self.report.epoch, pace)),
            is_ignored: self.self_check.ignored_for(now) > log_timeout,
        };
        self.on_health(config, config.me(), health, now);
        for node in asked.iter() {
            send(node, MANAGER, Message::Echo(Echo::Request { sent_at: now, health }), cx);
        }
        if self.timeouts.begin_sync(now) {
            cx.sync(Volume::Local(SERVICE_VOLUME), Layers::Upper(Ticket::DiskTest));
        }
    }

    pub(super) fn on_echo<R: Rules>(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        echo: Echo,
        cx: &mut Cx<'_, R>,
    ) {
        let now = cx.now();
        match echo {
            Echo::Request { sent_at, health } => {
                send(from, MANAGER, Message::Echo(self.timeouts.reply(sent_at, now)), cx);
                if self.evidence.note_report(from, sent_at, now) {
                    self.on_health(config, from, health, now);
                }
            }
            Echo::Reply { own_delay, .. } if from == config.me() => {
                self.timeouts.on_slow_step(config.settings(), own_delay, now);
            }
            Echo::Reply { sent_at, own_delay } => {
                if self.timeouts.on_reply(from, sent_at, own_delay, now) {
                    self.self_check.on_reply(config.settings(), from, now.since(sent_at));
                }
            }
        }
    }
}

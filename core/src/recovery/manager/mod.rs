//! The fault management service of a node.
//!
//! The service watches the heartbeats of some other services (`heartbeats`). If a node with a rank becomes silent, or this
//! node's own proxy, library or program fails, the service leaves the epoch: it idles the program and ends the others.
//! It accuses the node in the log, and informs its watchers. Each service that hears of the fault leaves the epoch and passes the
//! news on, and a keeper passes it to all nodes. They repeat the accusation in case the first service crashes.
//!
//! The service that directs the recovery then forms the next epoch (`coordinator`). The service of each member ends the
//! old proxy, writes the roster to disk, and launches a new proxy.
//!
//! After a restart, the service knows no epoch. It ends any remaining proxy as soon as it learns of the current
//! epoch. If the disk lost the number of the node's start, the service halts: it could mistake itself for an
//! earlier life with a rank. It can be started again once the disk is readable.
//!
//! A service that is asked to stop stays until the job is saved, or does not need its node.
//!
//! The service repeats its requests to the log until they take effect (`requests`). In a slow cluster, it waits
//! longer before it accuses a node (`timeouts`).

mod assignment;
mod choice;
mod coordinator;
mod director;
mod evidence;
mod health;
mod heartbeats;
mod improvement;
mod requests;
mod timeouts;

use self::coordinator::Coordinator;
use self::director::Director;
pub(super) use self::director::outer_volume;
use self::evidence::Evidence;
use self::health::SelfCheck;
use self::heartbeats::Peer;
use self::timeouts::Timeouts;
use super::epochs::{Accusation, Command, Epochs, Saving};
use super::id::{Epoch, NodeLife};
use super::message::{Call, Message, Notice, Record, Reply, Report, Ticket, Timer};
use super::rules::Rules;
use super::shared::Shared;
use super::{
    Config, Cx, FIRST_ROSTER_SLOT, LIBRARY, Log, MANAGER, PROGRAM, PROXY, PeriodicTimer, Recovery,
    SERVICE_VOLUME, notify, send,
};
use crate::consensus::Consensus;
use crate::paxos::Paxos;
use crate::starts::StartCounter;
use crate::{
    Deadline, DiskImage, DiskOutcome, DiskPlace, Input, Layered, Layers, Life, LocalTime, Machine,
    NodeId, NodeMap, NodePart, NodeSet, Span, Window,
};
use alloc::collections::VecDeque;
use core::fmt;

/// The service of one node.
#[derive(Debug)]
pub(super) struct Manager {
    /// The log, if this node keeps a copy.
    pub(super) log: Option<Log>,
    /// The commands for which the log has no room yet, in the order of their arrival.
    backlog: VecDeque<Command>,
    /// The election of the director, if the recovery follows a role and this node can direct it.
    director: Option<Director>,
    /// The newest table of epochs that this node knows.
    pub(super) table: Shared<Epochs>,
    /// The value of [`Epochs::changes`] when this service last acted on the table.
    handled_changes: u64,
    pub(super) starts: StartCounter,
    /// The nodes that get this node's heartbeats, and those whose heartbeats it gets.
    watchers: NodeSet,
    watched: NodeSet,
    peers: NodeMap<Peer>,
    /// The time from which a silent node must have failed. Before it, this service has not listened for long enough.
    has_listened_from: Deadline,
    /// The other node that claims to lead the log, if any.
    leader: Option<NodeId>,
    timer: PeriodicTimer,
    /// The epoch that this service has entered last, as a member or not.
    epoch: Epoch,
    /// Its members, those with a rank, and those for which this node has to wait in it.
    members: NodeSet,
    working: NodeSet,
    partners: NodeSet,
    stage: Stage,
    /// True once this service was asked to stop.
    is_leaving: bool,
    /// True once it has then left the job. It may still wait for the log of the roles.
    has_left: bool,
    /// The last life of the proxy that is known to have ended.
    ended_proxy: Life,
    /// The last life of the program that is known to have ended.
    ended_program: Life,
    /// The last life of the communication library that is known to have ended.
    ended_library: Life,
    /// The proxy's latest report for this epoch.
    report: Report,
    /// The time of its latest notice, or of its start.
    proxy_heard_at: LocalTime,
    /// The accusation because of which this node left the epoch, with the accusing node.
    accusation: Option<(NodeId, Accusation)>,
    /// The number of consecutive requests to the log after which something was still missing. They choose different
    /// ways to its leader.
    failed_request_count: u8,
    /// The number of changes to the table at the last regular check, and the number of checks since then at which this
    /// director waited for the next one.
    stuck: (u64, u64),
    /// While this node leads the log: the time since which it hears no majority of the keepers, and the time since which it gets
    /// no requests although some node must make them.
    misses_heartbeats_since: Option<LocalTime>,
    misses_requests_since: Option<LocalTime>,
    coordinator: Coordinator,
    evidence: Evidence,
    self_check: SelfCheck,
    timeouts: Timeouts,
    /// The time of the last regular check.
    checked_at: LocalTime,
}

/// The service's progress in the current epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// The node is no member, or has left the epoch.
    NotMember,
    /// The service is ending the proxy and the library of an earlier epoch. Contains those that have not ended yet.
    Ending {
        proxy: bool,
        library: bool,
    },
    WritingRoster,
    /// The processes need their time to start.
    Starting,
    /// The proxy was started. Contains its life, once the proxy has reported it.
    Launched(Option<Life>),
}

impl fmt::Display for Manager {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let epoch = self.epoch;
        let runs = if self.table.runs { ", running" } else { "" };
        write!(f, "{epoch}{runs}: {:?}", self.stage)
    }
}

impl Manager {
    pub(super) fn start<R: Rules>(
        config: &Config<R>,
        image: &DiskImage<<Recovery<R> as Machine>::Record>,
        cx: &mut Cx<'_, R>,
    ) -> Self {
        let log = config.log().map(|log| {
            let image = <Recovery<R> as Layered<Log>>::image(image);
            cx.layer(|cx| Paxos::boot(log, &image, cx))
        });
        let starts = StartCounter::from_image::<Recovery<R>>(image);
        if !config.rules.knows_itself(starts) {
            cx.halt("the number of this start is unknown");
        }
        starts.make_durable(image, cx);
        let director =
            config.roles().map(|roles| Director::start(roles, config.further_roles(), image, cx));
        let now = cx.now();
        Self {
            log,
            backlog: VecDeque::new(),
            director,
            table: Shared::new(Epochs::default()),
            handled_changes: 0,
            starts,
            watchers: config.settings().watchers_of(config.me()),
            watched: config.rules.watched_nodes(config.settings(), config.me()),
            peers: NodeMap::new(config.settings().nodes, |_| Peer::default()),
            has_listened_from: Deadline::after(now, config.settings().suspect),
            leader: None,
            timer: PeriodicTimer::arm(config, now, cx),
            epoch: Epoch::default(),
            members: NodeSet::EMPTY,
            working: NodeSet::EMPTY,
            partners: NodeSet::EMPTY,
            stage: Stage::NotMember,
            is_leaving: false,
            has_left: false,
            ended_proxy: Life(0),
            ended_program: Life(0),
            ended_library: Life(0),
            report: Report::default(),
            proxy_heard_at: now,
            accusation: None,
            failed_request_count: 0,
            stuck: (0, 0),
            misses_heartbeats_since: None,
            misses_requests_since: None,
            coordinator: Coordinator::default(),
            evidence: Evidence::new(config.settings()),
            self_check: SelfCheck::default(),
            timeouts: Timeouts::new(config.settings().nodes, now),
            checked_at: now,
        }
    }

    pub(super) fn step<R: Rules>(
        &mut self,
        config: &Config<R>,
        input: Input<Recovery<R>>,
        cx: &mut Cx<'_, R>,
    ) {
        match <Recovery<R> as Layered<Log>>::inward(input) {
            Ok(input) => {
                if let (Some(log), Some(config)) = (&mut self.log, config.log()) {
                    cx.layer(|cx| log.step(config, input, cx));
                }
                self.propose_backlog(config, cx);
            }
            Err(input) => match (&mut self.director, config.roles()) {
                (Some(director), Some(roles)) => {
                    if let Some(input) = director.step(roles, input, cx) {
                        self.on_own_input(config, input, cx);
                    }
                }
                _ => self.on_own_input(config, input, cx),
            },
        }
        self.apply_table(config, cx);
        if self.is_leaving {
            self.stop_if_possible(config, cx);
        }
    }

    pub(super) fn on_stop_request<R: Rules>(&mut self, config: &Config<R>, cx: &mut Cx<'_, R>) {
        self.is_leaving = true;
        self.send_heartbeats(cx);
        self.stop_if_possible(config, cx);
    }

    /// Ends all processes of this node, unless the job would then lose an epoch or steps.
    ///
    /// A worker that can be replaced waits for the next epoch, which may need its checkpoints. Any other one goes once the job is saved.
    fn stop_if_possible<R: Rules>(&mut self, config: &Config<R>, cx: &mut Cx<'_, R>) {
        let may_go = !self.has_rank(config)
            || (self.table.saving == Saving::Done && !self.can_replace_worker(config));
        if self.has_left || (self.stage != Stage::NotMember && !(self.table.runs && may_go)) {
            return;
        }
        self.has_left = true;
        self.leave_epoch(config, cx);
        cx.kill(PROGRAM);
        if let (Some(log), Some(config)) = (&mut self.log, config.log()) {
            cx.layer(|cx| log.hand_over(config, cx));
        }
        self.halt_without_roles(config, cx);
    }

    /// Handles an input that is not for the log.
    fn on_own_input<R: Rules>(
        &mut self,
        config: &Config<R>,
        input: Input<Recovery<R>>,
        cx: &mut Cx<'_, R>,
    ) {
        match input {
            Input::Message { from, message: Layers::Upper(message) } => {
                self.on_message(config, from.node, message, cx);
            }
            Input::Notice { notice: Layers::Upper(notice), .. } => {
                self.on_notice(config, &notice, cx);
            }
            Input::Exited { part, life } => self.on_exit(config, part, life, cx),
            Input::Timer(Layers::Upper(Timer::Start)) => self.launch(config, cx),
            Input::Timer(_) => self.on_timer(config, cx),
            Input::Disk { ticket: Layers::Upper(ticket), outcome: DiskOutcome::Synced } => {
                self.on_synced(config, ticket, cx);
            }
            // The failed writes may or may not be durable. Only a restart is safe, because it reads what the
            // disk holds.
            Input::Disk { outcome: DiskOutcome::Failed(_), .. } => cx.halt("a sync failed"),
            Input::Call { id, call: Layers::Upper(Call::Digest { after }) } => {
                let newest = self.table.digest;
                let is_later = config.rules.is_later(newest.task, after);
                let reply = if is_later { Reply::Digest(newest) } else { Reply::NotYet };
                cx.reply(id, Layers::Upper(reply));
            }
            // The log has already handled its own inputs.
            _ => {}
        }
    }

    const fn own_life<R>(&self, config: &Config<R>) -> NodeLife {
        NodeLife { node: config.me(), start: self.starts.current }
    }

    pub(super) fn has_joined(&self, node: NodeId) -> bool {
        self.table.latest_life(node) == Some(NodeLife { node, start: self.starts.current })
    }

    const fn has_rank<R>(&self, config: &Config<R>) -> bool {
        self.working.contains(config.me())
    }

    fn leads_log(&self) -> bool {
        self.log.as_ref().is_some_and(|log| log.leading_ballot().is_some())
    }

    fn on_message<R: Rules>(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        message: Message,
        cx: &mut Cx<'_, R>,
    ) {
        match message {
            Message::Beat(heartbeat) => self.on_heartbeat(config, from, heartbeat, cx),
            Message::Echo(echo) => self.on_echo(config, from, echo, cx),
            Message::Order { command, passed_on: is_forwarded } => {
                match command {
                    Command::Accuse { epoch, by, blame: accusation } if epoch == self.epoch => {
                        self.on_accusation(config, by, accusation, cx);
                    }
                    Command::Accuse { epoch, .. } if epoch < self.epoch => {
                        cx.probe("recovery/stale-accusation");
                    }
                    _ => {}
                }
                if self.leads_log() {
                    // A request that comes only after its epoch is as useless as a lost one.
                    if command.epoch().is_none_or(|epoch| epoch >= self.table.current()) {
                        self.misses_requests_since = None;
                    }
                    self.propose(config, command, cx);
                } else if !is_forwarded && let Some(leader) = self.leader {
                    send(leader, MANAGER, Message::Order { command, passed_on: true }, cx);
                }
            }
            Message::Table { table, .. } if table.current() < self.epoch => {
                cx.probe("recovery/stale-table");
            }
            Message::Table { table, leads } if table.changes >= self.table.changes => {
                self.table = table;
                self.on_claim_to_lead(from, leads);
            }
            // The other messages are for proxies.
            _ => {}
        }
    }

    fn on_notice<R: Rules>(&mut self, config: &Config<R>, notice: &Notice, cx: &mut Cx<'_, R>) {
        match (notice, self.stage) {
            (Notice::Hello(life), Stage::Launched(known_life)) if *life > self.ended_proxy => {
                // A restarted proxy has forgotten this epoch.
                if known_life.is_some_and(|known| known != *life) {
                    return self.on_own_failure(config, Accusation::default(), cx);
                }
                self.stage = Stage::Launched(Some(*life));
                self.proxy_heard_at = cx.now();
                notify(PROXY, Notice::Launch { life: *life, epoch: self.epoch }, cx);
            }
            (Notice::Report(report), Stage::Launched(_)) if report.epoch == self.epoch => {
                // A later result needs a later stable state. So this one stays until the log has it. Otherwise, a fast
                // job would always replace the result before the log has its stable state.
                let last_task = self.table.digest.task;
                let unpublished = self.report.digest.filter(|result| result.task > last_task);
                let report = Report { digest: unpublished.or(report.digest), ..*report };
                let is_new = self.report != report;
                self.report = report;
                let now = cx.now();
                self.proxy_heard_at = now;
                self.partners = self.partners.union(report.blame.unwrap_or_default().on);
                let extra_wait =
                    report.blame.map_or(Span::ZERO, |_| self.extra_wait_at(config, now));
                let must_accuse =
                    self.timeouts.must_accuse(report.blame.is_some(), extra_wait, now);
                match report.blame {
                    Some(accusation) if must_accuse => self.on_own_failure(config, accusation, cx),
                    _ if is_new => self.request_missing_commands(config, cx),
                    _ => {}
                }
            }
            (Notice::Hello(_), Stage::Launched(_)) => cx.probe("recovery/stale-hello"),
            (Notice::Report(_), Stage::Launched(_)) => cx.probe("recovery/stale-report"),
            _ => {}
        }
    }

    /// Handles the end of another process of this node.
    ///
    /// If the service was ending the old proxy and the old library, it can now launch new ones. It writes the roster
    /// first, because the proxy reads it from disk. The end of a process of the current epoch is a failure. The program
    /// of a node without a rank is idle, so its end does not matter.
    fn on_exit<R: Rules>(
        &mut self,
        config: &Config<R>,
        part: NodePart,
        life: Life,
        cx: &mut Cx<'_, R>,
    ) {
        let last_ended_life = match part {
            PROXY => &mut self.ended_proxy,
            LIBRARY => &mut self.ended_library,
            _ => &mut self.ended_program,
        };
        let is_new = life > *last_ended_life;
        *last_ended_life = life.max(*last_ended_life);
        match self.stage {
            Stage::Ending { proxy, library } => {
                let proxy = proxy && part != PROXY;
                let library = library && part != LIBRARY;
                self.stage = Stage::Ending { proxy, library };
                if !proxy && !library {
                    self.write_roster(cx);
                }
            }
            Stage::Launched(proxy_life) => {
                let has_failed = match part {
                    PROXY => proxy_life == Some(life),
                    LIBRARY => is_new && config.rules.watches_library(),
                    _ => self.has_rank(config) && is_new,
                };
                if has_failed {
                    self.on_own_failure(config, Accusation::default(), cx);
                }
            }
            Stage::NotMember | Stage::WritingRoster | Stage::Starting => {}
        }
    }

    fn write_roster<R: Rules>(&mut self, cx: &mut Cx<'_, R>) {
        let place = DiskPlace::local(SERVICE_VOLUME, FIRST_ROSTER_SLOT + self.epoch.0 % 2);
        cx.write(place, Layers::Upper(Record::Roster(self.table.roster.clone())));
        cx.sync(place.volume, Layers::Upper(Ticket::Roster(self.epoch)));
        self.stage = Stage::WritingRoster;
    }

    fn on_synced<R: Rules>(&mut self, config: &Config<R>, ticket: Ticket, cx: &mut Cx<'_, R>) {
        match ticket {
            Ticket::Start(start) => {
                self.starts.on_synced(start, cx);
                self.request_missing_commands(config, cx);
            }
            Ticket::Roster(epoch) if epoch == self.epoch && self.stage == Stage::WritingRoster => {
                self.stage = Stage::Starting;
                match config.settings().starting {
                    Span::ZERO => self.launch(config, cx),
                    time => cx.arm(Layers::Upper(Timer::Start), Window::exactly(time)),
                }
            }
            Ticket::Roster(epoch) if epoch < self.epoch => cx.probe("recovery/stale-roster-sync"),
            Ticket::DiskTest => self.timeouts.end_sync(config.settings(), cx.now()),
            _ => {}
        }
    }

    fn launch<R: Rules>(&mut self, config: &Config<R>, cx: &mut Cx<'_, R>) {
        if self.stage != Stage::Starting {
            return;
        }
        self.stage = Stage::Launched(None);
        self.proxy_heard_at = cx.now();
        if config.has_library_process() {
            cx.spawn(LIBRARY);
        }
        cx.spawn(PROXY);
        if self.has_rank(config) {
            cx.spawn(PROGRAM);
        }
    }

    fn on_timer<R: Rules>(&mut self, config: &Config<R>, cx: &mut Cx<'_, R>) {
        let now = cx.now();
        if self.timer.is_overdue(now) && config.rules.forgives_after_pause() {
            self.forgive_silence(config, now);
        } else {
            self.accuse_silent_members(config, now, cx);
        }
        // The neighbours rely on this node to report its own waits.
        if matches!(self.stage, Stage::Launched(_))
            && now.since(self.proxy_heard_at)
                > config.settings().patience + self.extra_wait_at(config, now)
        {
            self.on_own_failure(config, Accusation::default(), cx);
        }
        self.timer = PeriodicTimer::arm(config, now, cx);
        self.checked_at = now;
        self.measure(config, cx);
        self.request_missing_commands(config, cx);
        if self.log.is_some() {
            self.form_epoch_if_needed(config, now, cx);
            self.step_aside_if_stuck(config, now, cx);
            self.resign_if_deaf(config, now, cx);
            self.leave_further_roles(config, now, cx);
        }
        self.announce_run(config, cx);
        self.send_heartbeats(cx);
    }

    /// Handles the end of a process of this node, or of a wait. A running epoch does not need its spares.
    fn on_own_failure<R: Rules>(
        &mut self,
        config: &Config<R>,
        accusation: Accusation,
        cx: &mut Cx<'_, R>,
    ) {
        if self.table.runs && !self.has_rank(config) {
            self.leave_epoch(config, cx);
        } else {
            self.accuse(config, accusation, cx);
        }
    }

    /// Leaves the epoch and tells the other nodes the reason.
    fn accuse<R: Rules>(&mut self, config: &Config<R>, accusation: Accusation, cx: &mut Cx<'_, R>) {
        self.on_accusation(config, config.me(), accusation, cx);
        self.request_missing_commands(config, cx);
    }

    /// Leaves the epoch, and passes its first accusation on. The accusing node may crash before the log has it.
    fn on_accusation<R: Rules>(
        &mut self,
        config: &Config<R>,
        by: NodeId,
        blame: Accusation,
        cx: &mut Cx<'_, R>,
    ) {
        self.leave_epoch(config, cx);
        if self.accusation.is_some() {
            return;
        }
        self.accusation = Some((by, blame));
        let listeners = if self.log.is_some() { self.watched } else { self.watchers };
        for node in listeners.iter().filter(|node| *node != by) {
            let command = Command::Accuse { epoch: self.epoch, by, blame };
            send(node, MANAGER, Message::Order { command, passed_on: true }, cx);
        }
    }

    /// Idles the program and ends the proxy and its library, if this node is a member of the current epoch.
    fn leave_epoch<R: Rules>(&mut self, config: &Config<R>, cx: &mut Cx<'_, R>) {
        if self.stage != Stage::NotMember {
            self.stage = Stage::NotMember;
            notify(PROGRAM, Notice::Idle(self.epoch), cx);
            end_communication(config, cx);
        }
    }

    /// Acts on changes in the table of epochs. The table comes from the local copy of the log or from another service.
    fn apply_table<R: Rules>(&mut self, config: &Config<R>, cx: &mut Cx<'_, R>) {
        if let Some(log) = &self.log
            && log.app().changes > self.table.changes
        {
            let phase = |table: &Epochs| (table.current(), table.runs, table.saving);
            let earlier_phase = phase(&self.table);
            self.table = Shared::new(config.rules.table_of_log(log.app()));
            // The job waits for such a change. The others get to the nodes after their next heartbeats.
            if self.leads_log() && phase(&self.table) != earlier_phase {
                for node in self.watched.iter() {
                    self.send_table(node, cx);
                }
            }
        }
        if self.table.changes == self.handled_changes {
            return;
        }
        self.handled_changes = self.table.changes;
        self.timeouts.on_stable_step(self.table.stable.state.step);
        if self.table.current() > self.epoch {
            let report = self.report;
            self.enter_epoch(config, cx);
            if config.rules.keeps_reports() {
                self.report = report;
            }
        } else if !self.table.blames.is_empty() {
            self.leave_epoch(config, cx);
        }
        self.announce_run(config, cx);
    }

    /// Enters a new epoch. Any earlier work on this node ends, even if the node is no member of the new epoch.
    fn enter_epoch<R: Rules>(&mut self, config: &Config<R>, cx: &mut Cx<'_, R>) {
        let previous = Epoch(self.table.current().0 - 1);
        self.timeouts.end_epoch();
        self.epoch = self.table.current();
        let roster = &self.table.roster;
        self.members = roster.nodes();
        self.working = roster.working_nodes();
        self.partners = roster.partners_of(config.me(), config.settings().fanout);
        self.report = Report::default();
        self.accusation = None;
        self.failed_request_count = 0;
        notify(PROGRAM, Notice::Idle(previous), cx);
        end_communication(config, cx);
        let ending = Stage::Ending { proxy: true, library: config.has_library_process() };
        let own_life = self.own_life(config);
        let is_member =
            !self.has_left && self.table.roster.members().any(|member| member == own_life);
        self.stage = if is_member { ending } else { Stage::NotMember };
    }

    /// Returns the nodes whose lag can delay the current epoch. Until it runs, it needs its spares and the log too.
    fn needed_nodes<R>(&self, config: &Config<R>) -> NodeSet {
        if self.table.runs {
            self.working
        } else {
            self.members.union(NodeSet::first(config.settings().keepers))
        }
    }

    fn wait_factor<R: Rules>(&self, config: &Config<R>) -> u64 {
        let epochs_since_progress =
            self.table.current().0.saturating_sub(self.table.stable.state.epoch.0);
        config.rules.wait_factor(epochs_since_progress.saturating_sub(1))
    }

    /// Returns the time by which the log and a new epoch may be slower than the settings assume.
    fn extra_recovery_time<R>(&self, config: &Config<R>, now: LocalTime) -> Span {
        let keepers = NodeSet::first(config.settings().keepers);
        self.timeouts.extra_recovery_time(self.needed_nodes(config).union(keepers), now)
    }

    /// Returns the time after which an epoch that does not run is abandoned.
    fn recovery_time<R: Rules>(&self, config: &Config<R>, now: LocalTime) -> Span {
        config.settings().recovery.times(self.wait_factor(config))
            + self.extra_recovery_time(config, now)
    }

    /// Returns the time for which this service holds back an accusation of its proxy.
    fn extra_wait_at<R: Rules>(&self, config: &Config<R>, now: LocalTime) -> Span {
        config.settings().patience.times(self.wait_factor(config) - 1)
            + self.timeouts.extra_wait(self.needed_nodes(config), now)
    }

    pub(super) fn extra_wait<R: Rules>(&self, config: &Config<R>) -> Span {
        self.extra_wait_at(config, self.checked_at)
    }

    /// Tells the proxy that the epoch runs, and which checkpoints are still needed.
    fn announce_run<R: Rules>(&self, config: &Config<R>, cx: &mut Cx<'_, R>) {
        if self.table.runs && matches!(self.stage, Stage::Launched(_)) {
            let needed_from = config.rules.needed_from(&self.table.stable);
            let must_save = self.table.saving != Saving::NotAsked;
            notify(PROXY, Notice::Run { epoch: self.epoch, needed_from, must_save }, cx);
        }
    }
}

/// Ends the proxy and its library.
fn end_communication<R: Rules>(config: &Config<R>, cx: &mut Cx<'_, R>) {
    cx.kill(PROXY);
    if config.has_library_process() {
        cx.kill(LIBRARY);
    }
}

//! The communication proxy of a node. It stands between the program and the communication library (`library`), which
//! has the connections to other nodes.
//!
//! The proxy reads the members of the epoch and the node's checkpoints from disk. The list of checkpoints, its **inventory**, goes
//! to the proxy at the root of the tree, which selects the state to return to (`selection`). If the node does not have its rank's
//! checkpoint of that state, the proxy fetches it from another node. Then it makes the checkpoint durable on two nodes and restores
//! the program (`checkpoints`). It hands the program's contribution to each step to the library (`steps`).
//!
//! If the job goes on with fewer nodes, a node has several ranks. Its proxy restores all of them.
//!
//! The proxy keeps nothing in memory from one epoch to the next. Any failure ends it or is reported to the
//! service, and leads to another epoch.

mod checkpoints;
mod pace;
mod selection;
mod steps;
mod store;
mod waits;
mod watch;

use self::pace::PaceMeter;
use self::selection::Collection;
use self::steps::StepProgress;
use self::store::{Store, StoredCheckpoint};
use self::waits::Silences;
use self::watch::LibraryWatch;
use super::epochs::JobResult;
use super::id::Rank;
use super::job::{JobState, RankData};
use super::message::{LibraryNotice, Message, Notice, Report, Ticket, Timer};
use super::roster::Roster;
use super::rules::Rules;
use super::topology::TreePlace;
use super::{CHECKPOINTS, Config, Cx, LIBRARY, MANAGER, PeriodicTimer, Recovery, notify};
use crate::{DiskImage, DiskOutcome, Input, Layers, Life, LocalTime, Machine, NodeId, NodeSet};
use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::fmt;
use litemap::LiteMap;

#[derive(Debug)]
pub(super) struct Proxy {
    /// The members of the epoch.
    roster: Roster,
    /// The ranks of this node. A spare has none.
    ranks: Vec<Rank>,
    /// This node's place among all members, and its children with a rank.
    place: TreePlace,
    working_children: NodeSet,
    library_life: Option<Life>,
    /// True once the library has connected.
    is_connected: bool,
    library_watch: LibraryWatch,
    store: Store,
    collection: Collection,
    stage: Stage,
    /// The checkpoints of this node's ranks that are not yet durable on two nodes.
    pending_checkpoints: LiteMap<(JobState, Rank), PendingCheckpoint>,
    /// The newest state of which the checkpoints of all this node's ranks are durable on two nodes.
    newest_saved: JobState,
    /// The one before it in this epoch, or else the same.
    saved_before: JobState,
    /// The newest state that this node does not save, because a sync failed for one of its ranks.
    newest_dropped: JobState,
    /// The data from which the program continues in this epoch, for each of its ranks.
    restored: Vec<RankData>,
    steps: StepProgress,
    /// True once the log says that the epoch runs, and that the job must be saved for a planned change.
    runs: bool,
    must_save: bool,
    pace_meter: PaceMeter,
    /// The results that no stable state contains yet, in their order.
    pending_results: VecDeque<JobResult>,
    report: Report,
    timer: PeriodicTimer,
    /// The beginning of the stage or the step.
    waits_since: LocalTime,
    silences: Silences,
}

/// The stages of a proxy, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    /// Waiting for the service to launch the proxy, and for the records found on disk to be durable.
    Starting { is_launched: bool, is_synced: bool },
    /// Waiting for the inventories of the children, and for the selection.
    Collecting,
    /// The node has no rank, and only hands its checkpoints over.
    Spare,
    /// Checkpoints of the stable state are missing, and may still be on other nodes. Another epoch must include these.
    MissingParts,
    /// Waiting for the first rank's weights, with which the job begins.
    Beginning,
    /// Fetching the checkpoints of this node's ranks of the selected state.
    Fetching(JobState),
    /// Making these checkpoints durable on two nodes.
    Replicating(JobState),
    /// Waiting for the program to continue.
    Restoring,
    /// Waiting for the other ranks.
    Ready,
    /// The epoch runs.
    Running,
}

/// A checkpoint that is not yet durable on two nodes.
#[derive(Clone, Copy, Debug)]
struct PendingCheckpoint {
    work: RankData,
    is_durable_here: bool,
    /// True if it is durable on the node with the second copy.
    is_durable_next: bool,
}

impl fmt::Display for Proxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let epoch = self.roster.epoch;
        let step = self.steps.step;
        match self.stage {
            Stage::Running => write!(f, "{epoch}: Running, step {step}"),
            stage => write!(f, "{epoch}: {stage:?}"),
        }
    }
}

impl Proxy {
    pub(super) fn start<R: Rules>(
        config: &Config<R>,
        image: &DiskImage<<Recovery<R> as Machine>::Record>,
        cx: &mut Cx<'_, R>,
    ) -> Self {
        let roster = store::read_roster(config, image);
        let store = Store::read(config, image);
        cx.sync(CHECKPOINTS, Layers::Upper(Ticket::Found));
        notify(MANAGER, Notice::Hello(cx.life()), cx);
        let now = cx.now();
        let place = roster.place_of(config.me(), config.settings().fanout);
        Self {
            ranks: roster.ranks_of(config.me()).collect(),
            place,
            working_children: place.children.intersection(roster.working_nodes()),
            library_life: None,
            is_connected: false,
            library_watch: LibraryWatch::default(),
            store,
            collection: Collection::default(),
            stage: Stage::Starting { is_launched: false, is_synced: false },
            pending_checkpoints: LiteMap::new(),
            newest_saved: JobState::START,
            saved_before: JobState::START,
            newest_dropped: JobState::START,
            restored: Vec::new(),
            steps: StepProgress::default(),
            runs: false,
            must_save: false,
            pace_meter: PaceMeter::default(),
            pending_results: VecDeque::new(),
            report: Report { epoch: roster.epoch, ..Report::default() },
            timer: PeriodicTimer::arm(config, now, cx),
            waits_since: now,
            silences: Silences::default(),
            roster,
        }
    }

    pub(super) fn step<R: Rules>(
        &mut self,
        config: &Config<R>,
        input: Input<Recovery<R>>,
        cx: &mut Cx<'_, R>,
    ) {
        match input {
            Input::Notice { notice: Layers::Upper(Notice::Library(notice)), .. } => {
                self.on_library(config, notice, cx);
            }
            Input::Notice { notice: Layers::Upper(notice), .. } => {
                self.on_notice(config, notice, cx);
            }
            Input::Timer(Layers::Upper(Timer::Again)) => self.on_timer(config, cx),
            Input::Disk { ticket: Layers::Upper(ticket), outcome } => {
                self.on_disk(config, ticket, matches!(outcome, DiskOutcome::Synced), cx);
            }
            // The proxy keeps no log, serves no clients, and gets all messages from the library.
            _ => {}
        }
    }

    fn on_notice<R: Rules>(&mut self, config: &Config<R>, notice: Notice, cx: &mut Cx<'_, R>) {
        let current = self.roster.epoch;
        match (notice, self.stage) {
            (Notice::Launch { life, epoch }, Stage::Starting { is_synced, .. })
                if life == cx.life() =>
            {
                if epoch != current {
                    // The proxy has read the roster of another epoch.
                    return cx.halt("launched for another epoch");
                }
                self.stage = Stage::Starting { is_launched: true, is_synced };
                self.connect(cx);
                self.begin_selection(config, cx);
            }
            (Notice::Run { epoch, needed_from, must_save }, stage) if epoch == current => {
                let is_new = !self.runs || must_save && !self.must_save;
                self.runs = true;
                self.must_save |= must_save;
                if stage == Stage::Collecting && self.ranks.is_empty() {
                    self.enter_stage(Stage::Spare, cx);
                } else if is_new && self.place.parent.is_none() {
                    self.repeat_contributions(config, cx);
                }
                self.store.delete_before(config, needed_from, cx);
            }
            (Notice::Step { epoch, step, own, checkpoint, digest }, _) if epoch == current => {
                self.add_result(digest);
                self.report_result(config);
                self.on_step(config, step, own, checkpoint, cx);
            }
            (Notice::Launch { life, .. }, _) if life != cx.life() => {
                cx.probe("recovery/stale-launch")
            }
            (Notice::Run { .. }, _) => cx.probe("recovery/stale-run"),
            (Notice::Step { .. }, _) => cx.probe("recovery/stale-step"),
            _ => {}
        }
    }

    /// Handles an answer or a message from the library.
    fn on_library<R: Rules>(
        &mut self,
        config: &Config<R>,
        notice: LibraryNotice,
        cx: &mut Cx<'_, R>,
    ) {
        let current = self.roster.epoch;
        // A restarted library has no connections, so its answer is no sign of life.
        let has_restarted = self.is_connected && matches!(notice, LibraryNotice::Hello(_));
        if !has_restarted && self.library_watch.on_answer() {
            // The other nodes get time to answer the messages that the library has held up.
            self.restart_waits(cx.now());
        }
        // Before its launch, this proxy has asked for nothing. An answer is then meant for an earlier proxy, whose work
        // this one must not continue.
        let is_launched = !matches!(self.stage, Stage::Starting { is_launched: false, .. });
        match notice {
            LibraryNotice::Hello(life)
                if is_launched && config.rules.may_connect(self.is_connected) =>
            {
                self.library_life = Some(life);
                self.connect(cx);
            }
            LibraryNotice::Connected { epoch, silent } if epoch == current => {
                self.is_connected = true;
                self.on_silent_nodes(config, silent, cx.now());
                self.begin_selection(config, cx);
            }
            LibraryNotice::Received { from, message } => {
                self.on_message(config, from, *message, cx);
            }
            LibraryNotice::Broadcast { epoch, weights: Some(weights) }
                if epoch == current && self.stage == Stage::Beginning =>
            {
                let rank_count = self.roster.ranks.len();
                let ranks = self.ranks.iter();
                self.restored = ranks
                    .map(|rank| RankData {
                        weights,
                        shard: config.rules.shard(*rank, rank_count),
                        ..RankData::initial(*rank)
                    })
                    .collect();
                self.restore(cx);
            }
            LibraryNotice::Reduced { epoch, step, total, saved, times } if epoch == current => {
                self.on_total(config, (step, total), saved, times, cx);
            }
            LibraryNotice::Gathered { epoch, step, saved }
                if epoch == current && self.steps.is_sent() =>
            {
                self.on_gathered(config, step, saved, cx);
            }
            LibraryNotice::Reduced { .. } => cx.probe("recovery/stale-reduced"),
            _ => {}
        }
    }

    /// Handles a completed sync. If it failed, the proxy cannot rely on the checkpoints that it wrote or found.
    fn on_disk<R: Rules>(
        &mut self,
        config: &Config<R>,
        ticket: Ticket,
        has_succeeded: bool,
        cx: &mut Cx<'_, R>,
    ) {
        match ticket {
            Ticket::Found if has_succeeded => {
                if let Stage::Starting { is_launched, .. } = self.stage {
                    self.stage = Stage::Starting { is_launched, is_synced: true };
                    self.begin_selection(config, cx);
                }
            }
            Ticket::Checkpoint { rank, state, slot } if has_succeeded => {
                if !self.store.mark_durable((rank, state), slot) {
                    return;
                }
                if self.ranks.contains(&rank) {
                    if let Some(checkpoint) = self.pending_checkpoints.get_mut(&(state, rank)) {
                        checkpoint.is_durable_here = true;
                    }
                    self.on_saved(config, state, cx);
                } else {
                    self.report_copies(config, rank, state, cx);
                }
            }
            // The job can continue without this checkpoint, unless it was about to continue from it.
            Ticket::Checkpoint { rank, state, .. } if self.stage >= Stage::Ready => {
                for (rank, state) in self.store.drop_doubtful(config, (rank, state)) {
                    if self.ranks.contains(&rank) {
                        self.pending_checkpoints.retain(|(other, _), _| *other != state);
                        self.newest_dropped = self.newest_dropped.max(state);
                    }
                }
                self.contribute(config, cx);
            }
            _ => cx.halt("a sync failed"),
        }
    }

    fn on_message<R: Rules>(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        message: Message,
        cx: &mut Cx<'_, R>,
    ) {
        let epoch = self.roster.epoch;
        let is_current = |sent_in| config.rules.is_current(epoch, sent_in);
        let has_started = !matches!(self.stage, Stage::Starting { .. });
        match message {
            Message::Inventory { epoch: sent_in, inventories } if is_current(sent_in) => {
                self.on_inventories(config, from, inventories, cx);
            }
            Message::Selected { epoch: sent_in, selection } if is_current(sent_in) => {
                self.on_selection(config, from, selection, cx);
            }
            Message::Fetch { epoch: sent_in, rank, state } if is_current(sent_in) => {
                if let Some(StoredCheckpoint { work, is_durable: true, .. }) =
                    self.store.get(rank, state)
                {
                    self.send(from, Message::Part { epoch, rank, work }, cx);
                }
            }
            Message::Part { epoch: sent_in, rank, work } if is_current(sent_in) => {
                let state = config.rules.identify_state(&work);
                let is_missing =
                    self.ranks.contains(&rank) && self.store.get(rank, state).is_none();
                if self.stage == Stage::Fetching(state) && is_missing {
                    self.store.write(config, rank, work, cx);
                    self.replicate(config, state, cx);
                }
            }
            Message::Keep { epoch: sent_in, rank, work } if is_current(sent_in) && has_started => {
                self.store_copy(config, rank, work, cx);
            }
            Message::Kept { epoch: sent_in, state } if is_current(sent_in) => {
                for ((_, rank), checkpoint) in
                    self.pending_checkpoints.iter_mut().filter(|((other, _), _)| *other == state)
                {
                    let holder = config.rules.second_holder(&self.roster, *rank);
                    checkpoint.is_durable_next |= holder == Some(from);
                }
                self.on_saved(config, state, cx);
            }
            Message::Inventory { .. } | Message::Selected { .. } => {
                cx.probe("recovery/stale-inventory")
            }
            Message::Keep { .. } if has_started => cx.probe("recovery/stale-keep"),
            Message::Kept { .. } => cx.probe("recovery/stale-kept"),
            Message::Fetch { .. } | Message::Part { .. } => cx.probe("recovery/stale-fetch"),
            _ => {}
        }
    }

    /// Sends a message to the proxy of another node.
    fn send<R: Rules>(&self, to: NodeId, message: Message, cx: &mut Cx<'_, R>) {
        let message = Box::new(message);
        notify(LIBRARY, Notice::Library(LibraryNotice::Send { to, message }), cx);
    }

    /// Enters the next stage, postpones accusations, and reports to the service.
    fn enter_stage<R: Rules>(&mut self, stage: Stage, cx: &mut Cx<'_, R>) {
        self.stage = stage;
        self.restart_waits(cx.now());
        notify(MANAGER, Notice::Report(self.report), cx);
    }

    /// Asks the library to connect to the other members of the epoch.
    fn connect<R: Rules>(&self, cx: &mut Cx<'_, R>) {
        let connect = LibraryNotice::Connect {
            life: self.library_life,
            epoch: self.roster.epoch,
            place: TreePlace { children: self.working_children, ..self.place },
            takes_part: self.stage >= Stage::Beginning,
        };
        notify(LIBRARY, Notice::Library(connect), cx);
    }

    /// Repeats unanswered messages, and reports nodes that the proxy has waited for too long.
    fn on_timer<R: Rules>(&mut self, config: &Config<R>, cx: &mut Cx<'_, R>) {
        let now = cx.now();
        if self.timer.is_overdue(now) && config.rules.forgives_after_pause() {
            self.restart_waits(now);
        }
        self.timer = PeriodicTimer::arm(config, now, cx);
        if let Stage::Starting { is_launched: false, .. } = self.stage {
            return notify(MANAGER, Notice::Hello(cx.life()), cx);
        }
        self.library_watch.on_request(now, config.settings().patience);
        self.connect(cx);
        match self.stage {
            Stage::Collecting => {
                let silent = self.repeat_inventories(cx);
                self.silences.set(silent, now);
            }
            Stage::Beginning => self.broadcast_weights(cx),
            Stage::Fetching(state) => self.fetch(state, cx),
            Stage::Restoring => self.restore_program(cx),
            Stage::Ready | Stage::Running => self.repeat_contributions(config, cx),
            Stage::Starting { .. } | Stage::Spare | Stage::MissingParts | Stage::Replicating(_) => {
            }
        }
        self.send_copies(config, cx);
        self.select_state(config, now.since(self.waits_since) >= config.settings().patience, cx);
        self.report.blame = self.accusation(config, now);
        self.report_result(config);
        notify(MANAGER, Notice::Report(self.report), cx);
    }

    /// Stores a result until a stable state contains it. Only the first rank knows the stable states.
    fn add_result(&mut self, result: Option<JobResult>) {
        let last_task = self.pending_results.back().or(self.report.digest.as_ref());
        let last_task = last_task.map_or(0, |last| last.task);
        let has_first_rank = self.ranks.contains(&Rank(0));
        let is_new = |result: &JobResult| has_first_rank && result.task > last_task;
        self.pending_results.extend(result.filter(is_new));
    }

    /// Reports the newest result that a stable state contains. A rollback could undo a later one after clients have
    /// received it.
    fn report_result<R: Rules>(&mut self, config: &Config<R>) {
        let stable = self.report.stable.or(self.report.ready).unwrap_or_default();
        let task = config.settings().task;
        let may_publish =
            |result: &JobResult| config.rules.may_publish(result.task * task, stable.step);
        while let Some(result) = self.pending_results.pop_front_if(|result| may_publish(result)) {
            self.report.digest = Some(result);
        }
    }
}

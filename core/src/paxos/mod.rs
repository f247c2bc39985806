//! Multi-Paxos: a replicated log under one stable leader.
//!
//! Every node is an acceptor, a learner and a possible leader. The phases have one file each:
//!
//! | file | what it does |
//! | --- | --- |
//! | `boot` | rebuilds the state from the disk |
//! | `election` | chooses the leader in heartbeat rounds |
//! | `timeouts` | extends the rounds while links, disks or nodes are slow |
//! | `slow_leader` | replaces a leader that is much slower than a majority |
//! | `prepare`, `phase1_results` | phase 1, once per ballot for all slots |
//! | `replicate`, `acceptor` | phase 2, once per slot |
//! | `learner` | applies chosen entries in order and fetches missing ones |
//! | `snapshot`, `catch_up` | replace the beginning of the log with a snapshot, and let a node that lags catch up from one |
//! | `client` | turns requests into log entries and answers them |
//! | `lease` | lets the leader answer reads from its own state |
//! | `eras` | changes the members, by a machine around this one |
//!
//! **For readers who know Raft.** A *ballot* is a term that belongs to one node. A *promise* is a vote for it. A *slot*
//! is a log index. A *chosen* entry is committed. Unlike in Raft, a node may lead even if committed entries are missing
//! in its log: phase 1 collects them from the nodes that promise.
//!
//! **The way of a command** through the functions of these files:
//! 1. The leader proposes it in the next free slot: `on_call`, `propose_entry`, `send_accepts`.
//! 2. Each node writes it to its disk, and answers after the sync: `on_accept`, `accept_entry`, `on_accept_durable`.
//! 3. The leader counts the answers. After those of a majority, the entry is chosen: `on_accepted`.
//! 4. The leader applies it and answers the client: `apply_chosen`, `finish_proposals`.
//! 5. The next accept or heartbeat tells the other nodes that it is chosen. They apply it, too: `mark_chosen`.
//!
//! **Sources.** L. Lamport, "The Part-Time Parliament" and "Paxos Made Simple"; the consensus service of the
//! leader-election patent family of US 9,596,301; Omni-Paxos (EuroSys '23) for elections under partial
//! connectivity; "Protocol-Aware Recovery for Consensus-Based Storage" (FAST '18) for damaged disks.
//!
//! **Assumptions.** The members of one `Paxos` are fixed. A completed sync makes all earlier writes durable. At most one of
//! the two copies of a promise is damaged. With leases, the rate error of every clock stays within the
//! configured bound.
//!
//! **Guarantees.** Agreement does not depend on time: no two nodes apply different entries in one slot. No
//! applied entry is lost while a majority keeps its disks. The machine reads the clock only if it uses leases, or if an
//! earlier life may have granted some. With leases, reads from the leader's state are linearizable. If some node
//! reaches a majority and links stop changing, a leader is elected within a few rounds and stays. That also holds if
//! links, disks or nodes are slower than the settings assume.
//!
//! A leader also steps down if it gets no entry chosen for about eight heartbeat rounds, or if its fastest majority is slow and
//! a follower has a faster one. If its successors do no better, leaders change less and less often.
//!
//! **Differences from the literature:**
//! - Only heartbeats grant leases, not accepts, so no log entry waits for a clock reading. While a grant is
//!   live, the grantor promises only ballots of the lease holder, and does not run for leader itself. After a restart
//!   it gives no promise for one lease span.
//! - One refusal does not end a ballot. The owner gives it up if the remaining acceptors are no majority, if no
//!   majority answered for several heartbeat rounds, if it gets nothing chosen, or if the election found a higher ballot.
//!   An abandoned ballot is never used again: the node must be elected with a higher one. The node first tells waiting
//!   clients that the outcome is unknown, and then releases the lease.
//! - A ballot is used only after the owner's promise for it is durable, so a restarted node cannot use it
//!   twice. The promise has two copies. Each is flushed before the other is overwritten.
//! - Each log slot has two areas on the disk. A new acceptance never overwrites the latest durable one, because
//!   a torn write would destroy it. Mirrored copies (`settings.mirror`) distinguish a torn write from damage.
//!   Without them, every unreadable entry counts as lost.
//! - If a disk loses the promise, the format record or the snapshot below the log, its node only learns. It
//!   never votes, grants or proposes again under its name. A node that lost single entries still votes, and
//!   reports which ones it lost.
//! - If a disk completes no sync for more than `settings.stall_rounds` rounds, its node neither counts itself towards a
//!   majority nor runs for leader. If the sync completes after all, the node waits longer for the next one.
//!
//! **Not implemented:** forwarding of requests (clients follow the leader hint); several
//! entries in one accept message.

mod acceptor;
mod boot;
mod catch_up;
mod client;
pub mod config;
mod display;
mod election;
pub mod eras;
mod explore;
pub mod fact;
mod former_patience;
mod hand_over;
mod learner;
mod lease;
mod log;
pub mod message;
mod phase1_results;
mod prepare;
pub mod record;
mod replicate;
pub mod rules;
mod slow_leader;
mod snapshot;
mod stuck_leader;
mod timeouts;

pub use config::{Config, ConfigError, Lease, Settings};
pub use eras::Eras;
pub use fact::{Damage, Fact, StepDownReason};
pub use message::{
    Ballot, Batch, Body, Call, ClusterId, Message, Promise, ReadMode, Reply, ReportedEntry,
    SlotReport, Ticket, Timer,
};
pub use record::{Record, Snapshot};
pub use rules::{
    AcceptorRules, CorrectRules, LearnerRules, ProposerRules, ReaderRules, ReplyCount,
    RequestProgress, Rules, SnapshotStage,
};

use self::acceptor::Acceptor;
use self::election::Election;
use self::log::Log;
use self::prepare::Candidate;
use self::replicate::Leader;
use self::snapshot::Snapshots;
use crate::consensus::{App, LogEntry, LogSlot, Replica};
use crate::{
    Context, DiskError, DiskImage, DiskOutcome, Input, Machine, Never, NodeId, ProcessId,
    StableHash,
};
use alloc::boxed::Box;
use core::marker::PhantomData;

/// The names of the probes with which this protocol marks rare branches.
pub const PROBES: &[&str] = &[
    "paxos/abdicated-unheard",
    "paxos/accept-out-of-reach",
    "paxos/ballot-overtaken",
    "paxos/ballot-refused",
    "paxos/caught-up-by-entries",
    "paxos/faulty-slot",
    "paxos/faulty-slot-healed",
    "paxos/foreign-message",
    "paxos/gave-up-for-its-disk",
    "paxos/gave-up-slow",
    "paxos/gave-up-stuck",
    "paxos/gave-up-waiting",
    "paxos/grant-withholds-own-ballot",
    "paxos/grant-withholds-promise",
    "paxos/grants-no-more",
    "paxos/late-accept-contradicts-chosen",
    "paxos/leader-behind-log-start",
    "paxos/leader-fetches-snapshot",
    "paxos/lease-read-through-log",
    "paxos/one-bad-copy",
    "paxos/quarantined",
    "paxos/recovered-chosen-slots",
    "paxos/recovered-undecided-slot",
    "paxos/repeated-request-answered",
    "paxos/round-extended",
    "paxos/slot-left-open",
    "paxos/slow-disk",
    "paxos/slow-leader-ignored",
    "paxos/snapshot-installed",
    "paxos/stale-accept",
    "paxos/stale-accept-below-snapshot",
    "paxos/stale-accepted",
    "paxos/stale-deferred-grant",
    "paxos/stale-deferred-promise",
    "paxos/stale-entry-not-announced",
    "paxos/stale-grant",
    "paxos/stale-grant-of-earlier-heartbeat",
    "paxos/stale-heartbeat",
    "paxos/stale-nack",
    "paxos/stale-prepare",
    "paxos/stale-promise",
    "paxos/stale-release",
    "paxos/stale-snapshot-ignored",
    "paxos/stale-sync",
    "paxos/stale-tell",
];

/// One node of the consensus service.
#[derive(Clone, Debug, PartialEq, Eq, Hash, StableHash)]
pub struct Paxos<A: App, R: Rules> {
    acceptor: Acceptor,
    log: Log<A>,
    /// The state after all entries up to `last_applied`.
    replica: Replica<A>,
    last_applied: LogSlot,
    snapshots: Snapshots<A>,
    election: Election,
    role: Role<A>,
    #[stable_hash(skip)]
    rules: PhantomData<fn() -> R>,
}

/// The node's role as a proposer.
#[derive(Clone, Debug, PartialEq, Eq, Hash, StableHash)]
enum Role<A: App> {
    /// Not proposing.
    Follower,
    /// Running phase 1: collecting promises for its ballot.
    Candidate(Box<Candidate<A>>),
    /// Running phase 2: proposing entries.
    Leader(Box<Leader<A>>),
}

impl<A: App, R: Rules> Machine for Paxos<A, R> {
    type Config = Config<R>;
    type Message = Message<A>;
    type Timer = Timer;
    type Record = Record<A>;
    type Ticket = Ticket;
    type Call = Call<A>;
    type Reply = Reply<A>;
    type Notice = Never;
    type Fact = Fact;

    fn boot(config: &Config<R>, image: &DiskImage<Record<A>>, cx: &mut Context<'_, Self>) -> Self {
        Self::recover(config, image, cx)
    }

    fn step(&mut self, config: &Config<R>, input: Input<Self>, cx: &mut Context<'_, Self>) {
        let previously_applied = self.last_applied;
        match input {
            Input::Message { from, message } => self.on_message(config, from, message, cx),
            Input::Disk { ticket, outcome: DiskOutcome::Synced } => {
                self.on_synced(config, ticket, cx)
            }
            Input::Disk { ticket, outcome: DiskOutcome::Failed(error) } => {
                Self::on_sync_failed(config, ticket, error, cx);
            }
            Input::Timer(Timer::Round) => self.on_tick(config, cx),
            Input::Call { id, call } => self.on_call(config, id, call, cx),
            // The machine reads nothing after boot, and its processes do not talk within a node.
            Input::Disk { outcome: DiskOutcome::Read(_), .. }
            | Input::Notice { .. }
            | Input::Exited { .. } => {}
        }
        // A candidate may have been waiting for the newly applied slots before it can lead, and a leader before it can
        // propose in the slots that phase 1 left open.
        if self.last_applied > previously_applied && !matches!(self.role, Role::Follower) {
            self.become_leader_if_promised(config, cx);
            self.propose_open_slots(config, cx);
        }
    }

    fn on_stop_request(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        self.hand_over(config, cx);
        cx.halt(crate::machine::STOPS_ON_REQUEST);
    }
}

impl<A: App, R: Rules> Paxos<A, R> {
    /// Returns the ballot in which this node leads, if it does.
    #[must_use]
    pub fn leading_ballot(&self) -> Option<Ballot> {
        match &self.role {
            Role::Leader(leader) => Some(leader.ballot),
            Role::Follower | Role::Candidate(_) => None,
        }
    }

    /// Returns true if this node leads and has proposed the command in a slot that it has not applied yet.
    #[must_use]
    pub(crate) fn is_in_progress(&self, command: &A::Command) -> bool {
        let Role::Leader(leader) = &self.role else { return false };
        let slots = (self.last_applied.next().0..leader.next_slot().0).map(LogSlot);
        let mut entries = slots.filter_map(|slot| self.log.get(slot));
        entries.any(|state| matches!(&state.entry, LogEntry::Order(other) if other == command))
    }

    /// Returns the last applied slot and the state after it.
    #[must_use]
    pub const fn applied_state(&self) -> (LogSlot, &Replica<A>) {
        (self.last_applied, &self.replica)
    }

    fn on_message(
        &mut self,
        config: &Config<R>,
        from: ProcessId,
        message: Message<A>,
        cx: &mut Context<'_, Self>,
    ) {
        if message.cluster != config.message_tag() || !config.is_peer(cx.me(), from) {
            cx.probe("paxos/foreign-message");
            return;
        }
        let from = from.node;
        self.snapshots.cut_entries.on_message(from);
        match &message.body {
            Body::Accepted { ballot, .. } | Body::Nack { ballot, .. } => {
                self.election.usefulness.on_answer(*ballot)
            }
            Body::Promise(promise) => self.election.usefulness.on_answer(promise.ballot),
            _ => {}
        }
        match message.body {
            Body::Accept { ballot, slot, entry, chosen_upto } => {
                self.on_accept(config, from, ballot, slot, entry, cx);
                self.mark_chosen(config, ballot, chosen_upto, cx);
            }
            Body::Accepted { ballot, slot } => self.on_accepted(config, from, ballot, slot, cx),
            Body::Prepare { ballot, first } => self.on_prepare(config, from, ballot, first, cx),
            Body::Promise(promise) => self.on_promise(config, from, &promise, cx),
            Body::AlreadyChosen { ballot, log_start } => {
                self.on_already_chosen(config, from, ballot, log_start, cx);
            }
            Body::Nack { ballot, promised } => self.on_nack(config, from, ballot, promised, cx),
            Body::Heartbeat { ballot, sequence, chosen_upto } => {
                self.on_heartbeat(config, from, ballot, sequence, cx);
                self.mark_chosen(config, ballot, chosen_upto, cx);
                self.fetch_if_behind(config, from, chosen_upto, cx);
            }
            Body::Grant { ballot, sequence } => {
                self.on_grant(config, from, ballot, sequence, cx);
            }
            Body::Release { ballot } => self.on_release(config, ballot, cx),
            Body::TakeOver { ballot } => self.on_take_over(config, ballot, cx),
            Body::Ask { round } => self.on_ask(config, from, round, cx),
            Body::Tell { round, candidacy, elected, happy, chosen_upto } => {
                let view =
                    election::ElectionView { candidacy, elected, is_happy: happy, chosen_upto };
                if !self.election.on_tell(from, round, view) {
                    cx.probe("paxos/stale-tell");
                }
            }
            Body::Fetch { from: first_slot } => self.on_fetch(config, from, first_slot, cx),
            Body::Chosen(batch) => self.on_chosen(config, from, &batch, cx),
            Body::Snapshot(snapshot) => self.on_snapshot(config, from, snapshot, cx),
        }
    }

    /// Continues after a sync. The ticket tells which records it made durable.
    fn on_synced(&mut self, config: &Config<R>, ticket: Ticket, cx: &mut Context<'_, Self>) {
        if !self.disk_works(config) {
            self.on_late_sync(config, cx);
        }
        self.acceptor.on_synced();
        match ticket {
            Ticket::Accepted { ballot, slot } => self.on_accept_durable(config, ballot, slot, cx),
            Ticket::Promised { copy, ballot } => {
                self.on_promise_copy_durable(config, copy, ballot, cx)
            }
            Ticket::Booted if self.acceptor.is_boot_synced => self.answer_deferred_ask(config, cx),
            Ticket::Booted => self.on_boot_synced(config, cx),
            Ticket::Snapshot { applied } => self.on_snapshot_durable(config, applied, cx),
            Ticket::Pointer { applied } => self.on_pointer_durable(config, applied, cx),
        }
    }

    /// Halts after a failed sync. The failed writes may or may not be durable, and a later successful sync does
    /// not tell. Only a restart is safe, because it reads what the disk holds.
    fn on_sync_failed(
        config: &Config<R>,
        ticket: Ticket,
        error: DiskError,
        cx: &mut Context<'_, Self>,
    ) {
        if config.rules.makes_up_for_failed_sync() {
            return cx.sync(record::VOLUME, ticket);
        }
        cx.halt(match error {
            DiskError::Io => "a sync failed",
            DiskError::Full => "the disk is full",
        });
    }

    fn send(config: &Config<R>, to: NodeId, body: Body<A>, cx: &mut Context<'_, Self>) {
        let to = ProcessId { node: to, part: cx.me().part };
        cx.send(to, Message { cluster: config.message_tag(), body });
    }

    fn broadcast(config: &Config<R>, body: &Body<A>, cx: &mut Context<'_, Self>) {
        for node in config.others() {
            Self::send(config, node, body.clone(), cx);
        }
    }

    /// Returns true if the disk still completes syncs. While it hangs, this node cannot act as an acceptor, so
    /// neither other nodes nor the node itself may count on its vote.
    fn disk_works(&self, config: &Config<R>) -> bool {
        let timeout = config.settings().stall_rounds.max(self.election.timeouts.disk_timeout);
        self.acceptor.stalled_tick_count <= timeout
    }

    /// Returns the ballot that this node prepares or leads in.
    fn own_ballot(&self) -> Option<Ballot> {
        match &self.role {
            Role::Follower => None,
            Role::Candidate(candidate) => Some(candidate.ballot),
            Role::Leader(leader) => Some(leader.ballot),
        }
    }
}

//! PaxosLease: a majority of nodes agrees on the holder of one lease, without writing the lease to disk.
//!
//! Every node is an acceptor and a proposer. In phase 1, a proposer asks the acceptors for promises and for any
//! live lease. If a majority promises and reports no other lease, the proposer asks them in phase 2 to record
//! its own. An acceptor ignores a record once its time has passed. Before the lease expires, the holder asks again
//! in a new ballot.
//!
//! | file | what it does |
//! | --- | --- |
//! | `boot` | counts the starts of the node, and computes its silence after a restart |
//! | `proposer` | asks for the lease, in phase 1 and phase 2 |
//! | `acceptor` | gives promises and records leases |
//! | `holder` | uses, ends and releases the lease |
//!
//! **Source.** M. Trencseni, A. Gazso, H. Reinhardt, "PaxosLease: Diskless Paxos for Leases" (2012), with the
//! corrected rules of "PaxosLease Revisited" (2026). The holder counts its time from its first request. A
//! renewal names the ballot that it renews. A release ends only the ballot that it names.
//!
//! **Assumptions.** The membership is fixed. Every clock's rate is within the configured bound of real time;
//! the time of day does not matter. A node counts its starts on its disk. Once durable, this number is lost
//! only with the whole disk; a write that is not yet durable may be torn. Messages may be lost, duplicated,
//! reordered and delayed for any time. Processes may pause, and may restart without any other memory.
//!
//! **Guarantees.** At no instant of real time do two nodes hold the lease. If a majority can communicate for
//! long enough, one node gets the lease, because the time between attempts is random.
//!
//! **Safety.** An acceptor records a lease for the time `G` ([`Terms::grant`]), and the holder uses it for the time `H`
//! ([`Terms::hold`]). A restarted acceptor stays silent for the time `Q` ([`Terms::quarantine`]). Clock rates err by at
//! most `rho` ([`Terms::rate`]). Suppose ballot `b` was granted, and a majority promised a higher ballot `c`.
//! Then some acceptor both recorded `b` and promised `c`. It recorded `b` first, because after promising `c` it
//! would have refused `b`. There are three cases:
//! - If the record was live on the acceptor's clock, the promise reported it. The proposer of `c` does not
//!   count such a promise, unless `c` renews that lease; then both ballots have the same holder.
//! - If the record had expired, the holder has stopped. It counts `H` from before its first request, so it
//!   stops within `H / (1 - rho)` of real time. The record lasts at least `G / (1 + rho)`, which is no shorter,
//!   because `H <= G * (1 - rho) / (1 + rho)`.
//! - If the acceptor restarted in between, it forgot both the promise and the record. But it then stayed silent
//!   for `Q >= H * (1 + rho) / (1 - rho)` on its clock. In real time, this is at least `H / (1 - rho)`, so
//!   every lease requested before the restart has ended. Only a node's first start has nothing to forget. No
//!   later start may mistake itself for the first, so a node acts only after the number of its start is
//!   durable. If the disk has lost the number, the node first makes a mark durable.
//!
//! **Removing records.** A record is removed early only if its owner has abandoned the ballot: by releasing
//! this ballot, or by using a later ballot of the same life. Requests of other proposers are recorded beside
//! it. Such a request may be a delayed accept in a ballot that the acceptor promised before it restarted. That
//! lease has expired. If it replaced the record of a live lease, its own delayed release would leave no record
//! at all.
//!
//! If several leases are live, the acceptor reports the lease of another owner first. The proposer's own lease
//! may have been recorded after it expired, and the proposer could still ask to renew it.
//!
//! **Changed terms.** All of this requires that the nodes use the same terms, `G` and `rho`. Requests therefore
//! contain the proposer's terms, and an acceptor with different terms does not answer. After a restart with new
//! terms, a node stays silent for as long as its old terms require, which it reads from its disk. It takes part
//! only after the new terms are durable.
//!
//! **Not implemented:** fencing, so a service that receives the holder's delayed actions must order them
//! itself; any value except the holder; leases for reads; more than one resource; membership changes.
//! A failed renewal is not undone at the acceptors that recorded it: its ballot replaced the ballot
//! of the lease, which may still be held.

mod acceptor;
mod boot;
mod config;
mod display;
mod explore;
mod fact;
mod holder;
mod message;
mod proposer;
pub mod record;
pub mod rules;

pub use config::{Config, ConfigError, Settings, Terms};
pub use fact::{Fact, LossReason};
pub use message::{Ballot, Call, Message, Reply, StartNumber, Started, Timer};
pub use record::Record;
pub use rules::{AcceptorRules, CorrectRules, ProposerRules, Rules};

use self::acceptor::Acceptor;
use self::proposer::Proposer;
use self::record::SavedTerms;
use crate::starts::StartCounter;
use crate::{
    Context, Deadline, DiskImage, DiskOutcome, Input, LocalTime, Machine, Never, NodeId, ProcessId,
    StableHash, WallTime,
};
use core::marker::PhantomData;

/// The names of the probes with which this protocol marks rare branches.
pub const PROBES: &[&str] = &[
    "paxos-lease/accepted-too-late",
    "paxos-lease/attempt-abandoned",
    "paxos-lease/expiry-too-early",
    "paxos-lease/foreign-message",
    "paxos-lease/other-terms",
    "paxos-lease/promised-too-late",
    "paxos-lease/recorded-beside-another",
    "paxos-lease/stale-accept",
    "paxos-lease/stale-prepare",
    "paxos-lease/stale-release",
    "paxos-lease/stale-reply",
    "paxos-lease/stale-reply-to-earlier-life",
    "paxos-lease/taken",
];

/// One node of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Hash, StableHash)]
pub struct PaxosLease<R: Rules> {
    /// The number of this start. If the disk lost the number, the node does not ask for the lease, because its
    /// ballots could repeat those of an earlier life.
    starts: StartCounter,
    saved_terms: SavedTerms,
    acceptor: Acceptor,
    proposer: Proposer,
    /// The wall clock and the node's own clock at boot, if the rules trust the wall clock. The two agree until
    /// the wall clock is changed.
    #[stable_hash(skip)]
    wall_at_boot: Option<(WallTime, LocalTime)>,
    #[stable_hash(skip)]
    rules: PhantomData<fn() -> R>,
}

impl<R: Rules> Machine for PaxosLease<R> {
    type Config = Config<R>;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;
    type Ticket = Started;
    type Call = Call;
    type Reply = Reply;
    type Notice = Never;
    type Fact = Fact;

    fn boot(config: &Config<R>, image: &DiskImage<Record>, cx: &mut Context<'_, Self>) -> Self {
        let now = cx.now();
        let wall_at_boot = config.rules.trusts_wall_clock().then(|| (cx.wall(), now));
        Self { wall_at_boot, ..Self::from_disk(config, image, now, cx) }
    }

    /// Reads the clock once, before anything else, so everything in this step happens after `now`.
    fn step(&mut self, config: &Config<R>, input: Input<Self>, cx: &mut Context<'_, Self>) {
        let now = self.read_clock(cx);
        self.end_if_expired(config, now, cx);
        match input {
            Input::Message { from, message } => self.on_message(config, from, message, now, cx),
            Input::Timer(Timer::Attempt) => self.on_attempt(config, now, cx),
            Input::Timer(Timer::Expiry) => self.on_expiry(now, cx),
            Input::Call { id, call: Call::Act } => self.on_act(config, id, now, cx),
            Input::Call { id, call: Call::Release } => self.on_release_request(config, id, now, cx),
            Input::Disk { ticket, outcome: DiskOutcome::Synced } => self.on_synced(ticket, cx),
            Input::Disk { ticket: _, outcome: DiskOutcome::Failed(error) } => {
                Self::on_failed_sync(error, cx)
            }
            // The machine reads nothing after boot, and has no other processes on its node.
            Input::Disk { outcome: DiskOutcome::Read(_), .. }
            | Input::Notice { .. }
            | Input::Exited { .. } => {}
        }
        self.save_terms(config, now, cx);
    }
}

impl<R: Rules> PaxosLease<R> {
    /// Returns the ballot in which this node holds the lease at `now`, if it does. `now` is a reading of the
    /// clock that the rules trust.
    #[must_use]
    pub fn held_ballot(&self, config: &Config<R>, now: LocalTime) -> Option<Ballot> {
        self.proposer
            .held_lease
            .filter(|held| config.rules.is_lease_live(held.until, now))
            .map(|held| held.ballot)
    }

    /// Returns the ballot of the lease held here and its end. The lease may have expired since the last step.
    #[must_use]
    pub fn held_lease(&self) -> Option<(Ballot, Deadline)> {
        self.proposer.held_lease.map(|held| (held.ballot, held.until))
    }

    /// Returns the ballot of the live lease that this node's acceptor recorded last, if any.
    #[must_use]
    pub fn recorded_ballot(&self, now: LocalTime) -> Option<Ballot> {
        self.acceptor.live_ballot(now)
    }

    /// Returns true if this node's acceptor does not answer at `now`.
    #[must_use]
    pub fn is_silent(&self, config: &Config<R>, now: LocalTime) -> bool {
        !self.may_answer(config, now)
    }

    /// Returns the number of this start, beginning with 1.
    #[must_use]
    pub const fn start_number(&self) -> StartNumber {
        self.starts.current
    }

    /// Reads the clock that all deadlines refer to: the monotonic clock, unless a planted bug trusts the wall clock.
    fn read_clock(&self, cx: &mut Context<'_, Self>) -> LocalTime {
        let Some((WallTime(wall_at_boot), LocalTime(local_at_boot))) = self.wall_at_boot else {
            return cx.now();
        };
        let since_boot = cx.wall().0.saturating_sub(wall_at_boot);
        LocalTime(local_at_boot.saturating_add_signed(since_boot))
    }

    fn on_message(
        &mut self,
        config: &Config<R>,
        from: ProcessId,
        message: Message,
        now: LocalTime,
        cx: &mut Context<'_, Self>,
    ) {
        let is_peer = config.others().any(|other| other == from);
        // Requests must come from the owner of their ballot.
        let is_from_owner = match message {
            Message::Prepare { ballot, .. }
            | Message::Accept { ballot, .. }
            | Message::Release { ballot } => ballot.node == from.node && !ballot.is_none(),
            Message::Promise { .. } | Message::Refused { .. } | Message::Accepted { .. } => true,
        };
        if !is_peer || !is_from_owner {
            cx.probe("paxos-lease/foreign-message");
            return;
        }
        let from = from.node;
        self.proposer.witnessed.on_message(&message, now);
        match message {
            Message::Prepare { terms, .. } | Message::Accept { terms, .. }
                if !config.rules.are_terms_compatible(config.terms(), &terms) =>
            {
                cx.probe("paxos-lease/other-terms");
            }
            Message::Prepare { ballot, .. } => {
                Self::send_answer(from, self.on_prepare(config, ballot, now, cx), cx);
            }
            Message::Accept { ballot, .. } => {
                Self::send_answer(from, self.on_accept(config, ballot, now, cx), cx);
            }
            Message::Release { ballot } => self.on_release(config, ballot, now, cx),
            answer => self.on_answer(config, from, answer, now, cx),
        }
    }

    fn send_answer(to: NodeId, answer: Option<Message>, cx: &mut Context<'_, Self>) {
        if let Some(message) = answer {
            cx.send(ProcessId::main(to), message);
        }
    }

    fn broadcast(config: &Config<R>, message: Message, cx: &mut Context<'_, Self>) {
        for other in config.others() {
            cx.send(other, message);
        }
    }
}

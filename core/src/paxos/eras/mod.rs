//! Paxos with changing members.
//!
//! **Protocol.** A [`Stop`] in the log ends one instance of Paxos, an *era*. The next era continues from the state at the
//! stop, with other fixed members and new ballots. A *handover* describes an era, with any of its snapshots. A node that
//! applies a stop, or receives the handover of a later era, drops its `Paxos` in that step and enters that era (`disk`).
//!
//! Each round, every node announces its era to the members that it has not yet seen there. Every node, even a removed one,
//! answers a message of an older era with the handover.
//!
//! **Guarantees.** A change is *complete* once a majority of the new members has entered their era. Until then it needs
//! majorities of both sets, so removed nodes must keep running. Agreement and linearizability hold across eras.
//!
//! **Source.** L. Lamport, D. Malkhi and L. Zhou, "Reconfiguring a State Machine" (2010).

mod disk;
#[cfg(feature = "serde")]
pub(crate) mod encoding;
mod era_log;
mod stop;

pub use disk::{ERA_RECORD, EraRecord, Record, initial_records};
pub use stop::{Command, DiskNumber, Era, Member, Stop, Stoppable};

use super::{Call, Config, Fact, Paxos, Reply, Rules, Snapshot, Timer};
use crate::consensus::{App, Consensus, LogSlot, ProposeError};
use crate::{
    Context, DiskImage, DiskOutcome, Explorable, FingerprintHasher, Input, LocalTime, Machine,
    Never, NodeId, NodeSet, PendingMessage, PossibleEvents, ProcessId, StableHash,
};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;
use disk::Step;
use era_log::EraLog;

type EraImage<A> = DiskImage<super::Record<Stoppable<A>>>;

/// A message between two nodes.
#[derive(Clone, PartialEq, Eq, StableHash)]
#[non_exhaustive]
pub enum Message<A: App> {
    /// A message of an era's log.
    Log {
        /// The number of the era.
        era: u64,
        /// The message.
        message: super::Message<Stoppable<A>>,
    },
    /// Tells a member of this era that it exists.
    Announce(Arc<Era>),
    /// Answers an announcement with the number of the era that the sender has entered.
    InEra(u64),
    /// An era, and its state after some slot.
    Handover(Arc<Era>, Arc<Snapshot<Stoppable<A>>>),
}

/// Traces name no era until the members have changed.
impl<A: App> fmt::Debug for Message<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Log { era: 0, message } => message.fmt(f),
            Self::Log { era, message } => write!(f, "Log {{ era: {era}, message: {message:?} }}"),
            Self::Announce(era) => write!(f, "Announce({era:?})"),
            Self::InEra(era) => write!(f, "InEra({era})"),
            Self::Handover(era, state) => write!(f, "Handover({era:?}, {state:?})"),
        }
    }
}

/// The purpose of a sync.
#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[non_exhaustive]
pub enum Ticket {
    /// A sync of an era's log. It may complete in a later era.
    Log {
        /// The number of the era.
        era: u64,
        /// The log's own ticket.
        ticket: super::Ticket,
    },
    /// One of the steps with which the node enters an era.
    Step,
}

/// One node of the consensus service with changing members. Its configuration names the founders.
///
/// To change the members, submit a [`Command::Stop`] to the leader. It gets no reply, and has no effect in another era.
#[derive(Clone, Debug)]
pub struct Eras<A: App, R: Rules> {
    record: EraRecord,
    /// True if neither copy of the record was readable. The error may pass, so the node leaves its disk as it is.
    is_lost: bool,
    /// The steps that remain until the node has entered its era. The first one is under way.
    steps: Vec<Step>,
    /// The content of the era's volume, until the log starts.
    image: EraImage<A>,
    /// The snapshot on that volume when the node entered the era or restarted. It is empty if that was unreadable.
    snapshot: Arc<Snapshot<Stoppable<A>>>,
    /// `None` unless the node is a member that has entered its era.
    log: Option<EraLog<A, R>>,
    /// The nodes that are known to have entered the era.
    seen: NodeSet,
    /// The nodes that got the handover in this round.
    told: NodeSet,
}

impl<A: App, R: Rules> Machine for Eras<A, R> {
    type Config = Config<R>;
    type Message = Message<A>;
    type Timer = Timer;
    type Record = Record<A>;
    type Ticket = Ticket;
    type Call = Call<Stoppable<A>>;
    type Reply = Reply<Stoppable<A>>;
    type Notice = Never;
    type Fact = Fact;

    fn boot(config: &Config<R>, image: &DiskImage<Record<A>>, cx: &mut Context<'_, Self>) -> Self {
        Self::recover(config, image, cx)
    }

    fn step(&mut self, config: &Config<R>, input: Input<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Message { from, message } => self.on_message(config, from, message, cx),
            Input::Disk {
                ticket: Ticket::Log { era, ticket },
                outcome: DiskOutcome::Failed(error),
            } if era == self.record.era.number => {
                self.step_log(Input::Disk { ticket, outcome: DiskOutcome::Failed(error) }, cx);
            }
            Input::Disk { outcome: DiskOutcome::Failed(_), .. } => return cx.halt("a sync failed"),
            Input::Disk { ticket: Ticket::Step, .. } => self.on_step_durable(config, cx),
            Input::Disk { ticket: Ticket::Log { era, ticket }, .. } => {
                if era == self.record.era.number || cx.has_bug("earlier-era-sync-counts") {
                    self.step_log(Input::Disk { ticket, outcome: DiskOutcome::Synced }, cx);
                }
            }
            Input::Timer(timer) => {
                self.told = NodeSet::EMPTY;
                self.announce(cx);
                match self.log {
                    Some(_) => self.step_log(Input::Timer(timer), cx),
                    None => cx.arm(timer, config.settings().heartbeat),
                }
            }
            Input::Call { call: Call::Submit { command: Command::Stop(stop), .. }, .. } => {
                self.propose_stop(stop, cx);
            }
            Input::Call { id, .. } if self.log.is_none() => {
                cx.reply(id, Reply::NotLeader { hint: None })
            }
            Input::Call { id, call } => self.step_log(Input::Call { id, call }, cx),
            Input::Notice { .. } | Input::Exited { .. } => {}
        }
        self.hand_over_if_stopped(config, cx);
    }

    fn on_stop_request(&mut self, _: &Config<R>, cx: &mut Context<'_, Self>) {
        if let Some(log) = &mut self.log {
            log.run(cx, |paxos, config, cx| paxos.hand_over(config, cx));
        }
        cx.halt(crate::machine::STOPS_ON_REQUEST);
    }
}

impl<A: App, R: Rules> Eras<A, R> {
    /// Returns the newest era that this node knows. It may still be entering it.
    #[must_use]
    pub fn era(&self) -> &Era {
        &self.record.era
    }

    /// Returns the log, if this node is a member that has entered its era.
    #[must_use]
    pub fn log(&self) -> Option<&Paxos<Stoppable<A>, R>> {
        self.log.as_ref().map(|log| &log.paxos)
    }

    /// Returns the number of this node's disk.
    #[must_use]
    pub const fn disk(&self) -> DiskNumber {
        self.record.disk
    }

    /// Returns true if this node has seen since its start that a majority of the members has entered the era.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        let own = self.log.iter().map(|log| log.config.me()).collect();
        self.era().number == 0 || self.seen.union(own).is_majority_of(self.era().members)
    }

    fn step_log(&mut self, input: Input<Paxos<Stoppable<A>, R>>, cx: &mut Context<'_, Self>) {
        if let Some(log) = &mut self.log {
            log.run(cx, |paxos, config, cx| paxos.step(config, input, cx));
        }
    }

    fn on_message(
        &mut self,
        config: &Config<R>,
        from: ProcessId,
        message: Message<A>,
        cx: &mut Context<'_, Self>,
    ) {
        let own = self.record.era.number;
        let is_ready = self.steps.is_empty() && !self.is_lost;
        match message {
            Message::Log { era, .. } | Message::InEra(era) if era < own => {
                self.hand_over_to(from, cx)
            }
            Message::Announce(era) | Message::Handover(era, _) if era.number < own => {
                self.hand_over_to(from, cx);
            }
            Message::Log { era, message } if era == own => {
                if era > 0 || config.expects_stops {
                    self.seen.insert(from.node);
                }
                self.step_log(Input::Message { from, message }, cx);
            }
            Message::InEra(era) if era == own => drop(self.seen.insert(from.node)),
            // The sender announces its era in this round.
            Message::Log { .. } | Message::InEra(_) => {}
            Message::Announce(era) => {
                let knows = |era: &Era| era.admitted.contains_key(&from.node);
                if is_ready && (knows(&era) || knows(&self.record.era)) {
                    cx.send(from, Message::InEra(own));
                }
            }
            Message::Handover(era, snapshot) => {
                let is_wanted = match era.number - own {
                    0 => is_ready && cx.has_bug("enters-era-again"),
                    1 => true,
                    _ => !cx.has_bug("only-next-era"),
                };
                if is_ready && is_wanted {
                    self.enter(config, era, snapshot, cx);
                }
            }
        }
    }

    /// Proposes a stop, if this node leads the era that the stop names.
    fn propose_stop(&mut self, stop: Arc<Stop>, cx: &mut Context<'_, Self>) {
        let era = &self.record.era;
        let command = Command::Stop(Arc::clone(&stop));
        let Some(log) = self.log.as_mut().filter(|log| log.paxos.leading_ballot().is_some()) else {
            return;
        };
        if era.admits(&stop)
            && !log.paxos.is_in_progress(&command)
            && (stop.era == era.number || cx.has_bug("stops-for-earlier-era"))
        {
            // The caller repeats a stop for which the log has no room.
            let _ = log.run(cx, |paxos, config, cx| paxos.propose(config, command, cx));
            if cx.has_bug("hands-over-unchosen-stop") {
                log.paxos.replica.app.stop = Some(stop);
            }
        }
    }

    /// Enters the next era if the log has applied a stop.
    fn hand_over_if_stopped(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        let Some(log) = self.log.as_ref().filter(|log| log.era == self.record.era.number) else {
            return;
        };
        let (applied, stopped) = log.paxos.applied_state();
        let Some(stop) = &stopped.app.stop else { return };
        let era = self.record.era.after(stop, applied);
        let mut replica = stopped.clone();
        replica.app.stop = None;
        if cx.has_bug("handover-drops-sessions") {
            replica.sessions.clear();
        }
        if cx.has_bug("era-begins-empty") {
            replica.app.app = A::default();
        }
        self.enter(config, Arc::new(era), Arc::new(Snapshot { applied, replica }), cx);
    }

    /// Tells the members that were not yet seen in this era. A spare would never ask.
    fn announce(&self, cx: &mut Context<'_, Self>) {
        let me = cx.me();
        let mut era = Arc::clone(&self.record.era);
        let mut unseen = era.members.difference(self.seen);
        unseen.remove(me.node);
        if era.number == 0
            || unseen.is_empty()
            || self.is_silent(cx)
            || cx.has_bug("never-announces")
        {
            return;
        }
        if cx.has_bug("announces-no-addresses") {
            Arc::make_mut(&mut era).admitted.clear();
        }
        for node in unseen.iter() {
            cx.send(ProcessId { node, ..me }, Message::Announce(Arc::clone(&era)))
        }
    }

    /// Sends the handover to a node of an older era, at most once in a round.
    fn hand_over_to(&mut self, to: ProcessId, cx: &mut Context<'_, Self>) {
        let log = self.log.as_ref().filter(|log| log.era == self.record.era.number);
        let snapshot =
            log.and_then(|log| log.paxos.snapshots.latest.as_ref()).unwrap_or(&self.snapshot);
        let era = &self.record.era;
        // A node whose snapshot is unreadable has begun with an empty state.
        let has_state = snapshot.applied >= era.stop_slot || cx.has_bug("hands-over-empty-state");
        if has_state && !self.is_silent(cx) && self.told.insert(to.node) {
            cx.send(to, Message::Handover(Arc::clone(era), Arc::clone(snapshot)));
        }
    }

    fn is_silent(&self, cx: &mut Context<'_, Self>) -> bool {
        !self.record.era.members.contains(cx.me().node) && cx.has_bug("removed-node-is-silent")
    }
}

impl<A: App, R: Rules> Consensus<A> for Eras<A, R> {
    fn propose(
        &mut self,
        _: &Config<R>,
        command: A::Command,
        cx: &mut Context<'_, Self>,
    ) -> Result<(), ProposeError> {
        let log = self.log.as_mut().ok_or(ProposeError::NotLeader { hint: None })?;
        log.run(cx, |paxos, config, cx| paxos.propose(config, Command::App(command), cx))
    }

    fn leader_hint(&self, _: &Config<R>) -> Option<NodeId> {
        self.log.as_ref().and_then(|log| log.paxos.leader_hint(&log.config))
    }

    fn is_leader_at(&self, _: &Config<R>, now: LocalTime) -> bool {
        self.log.as_ref().is_some_and(|log| log.paxos.is_leader_at(&log.config, now))
    }

    fn applied(&self) -> LogSlot {
        self.log().map_or(self.snapshot.applied, Consensus::applied)
    }

    fn app(&self) -> &A {
        &self.log().map_or(&self.snapshot.replica.app, Consensus::app).app
    }
}

/// A derived one would require rules that can be hashed.
impl<A: App, R: Rules> StableHash for Eras<A, R> {
    fn fold(&self, into: &mut FingerprintHasher) {
        let Self { record, is_lost, steps, image, snapshot, log: _, seen, told } = self;
        ((record, is_lost, steps, image), (snapshot, self.log(), seen, told)).fold(into);
    }
}

/// The reductions of `Paxos` apply only without stops: a message that is moot in its era still brings back a handover.
impl<A: App, R: Rules> Explorable for Eras<A, R> {
    fn is_moot(&self, config: &Config<R>, pending: &PendingMessage<'_, Self>) -> bool {
        let of_log = self.log().zip(pending_in_log(pending));
        !config.expects_stops && of_log.is_some_and(|(log, pending)| log.is_moot(config, &pending))
    }

    fn is_urgent(&self, config: &Config<R>, pending: &PendingMessage<'_, Self>) -> bool {
        let of_log = self.log().zip(pending_in_log(pending));
        !config.expects_stops
            && of_log.is_some_and(|(log, pending)| log.is_urgent(config, &pending))
    }

    fn completes_at_once(&self, config: &Config<R>, ticket: &Ticket, own: PossibleEvents) -> bool {
        let (Ticket::Log { ticket, .. }, Some(log)) = (ticket, self.log()) else { return false };
        !config.expects_stops && log.completes_at_once(config, ticket, own)
    }
}

fn pending_in_log<'a, A: App, R: Rules>(
    pending: &PendingMessage<'a, Eras<A, R>>,
) -> Option<PendingMessage<'a, Paxos<Stoppable<A>, R>>> {
    let PendingMessage { from, message, sender, senders, receivers } = *pending;
    let Message::Log { message, .. } = message else { return None };
    Some(PendingMessage { from, message, sender: sender.and_then(Eras::log), senders, receivers })
}

impl<A: App, R: Rules> fmt::Display for Eras<A, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Era { number, members, .. } = *self.record.era;
        if number > 0 {
            write!(f, "era {number}; members {members}; ")?;
        }
        match self.log() {
            _ if self.is_lost => f.write_str("cannot read its era"),
            Some(log) => log.fmt(f),
            None if self.steps.is_empty() => f.write_str("no member"),
            None => f.write_str("entering"),
        }
    }
}

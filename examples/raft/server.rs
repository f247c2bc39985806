//! The steps of a server, and its elections.

use super::leader::{Progress, Read};
use super::log::{Durable, Entry, LogEnd, Snapshot};
use super::register::{Registers, Request};
use interregnum_testkit::prelude::*;
use std::collections::BTreeMap;

#[derive(Clone, Copy, Debug, StableHash)]
pub(crate) struct Timing {
    pub(crate) election: Window,
    pub(crate) heartbeat: Span,
    /// The time after the faults within which a client must be served.
    pub(crate) recovery: Span,
}

/// A leader numbers its rounds of messages. An answer shows that the leader was not yet deposed when that round began.
#[derive(Clone, Debug, StableHash)]
pub(crate) enum Message {
    RequestVote(LogEnd),
    Voted,
    Append {
        round: u64,
        after: LogEnd,
        entries: Vec<Entry>,
        committed: u64,
    },
    Install {
        round: u64,
        snapshot: Snapshot,
    },
    /// The log is durable, and equals the leader's up to this length.
    Appended {
        round: u64,
        length: u64,
    },
    /// The leader should go back to this length.
    Rejected {
        round: u64,
        length: u64,
    },
}

#[derive(Debug)]
pub(super) enum Role {
    /// The server has not yet read its storage.
    Starting,
    Follower,
    Candidate(NodeSet),
    Leader,
}

#[derive(Debug)]
pub(crate) struct Server {
    pub(super) storage: Storage<Self>,
    pub(super) role: Role,
    pub(super) founders: NodeSet,
    pub(super) timing: Timing,
    /// The number of entries that are committed and applied.
    pub(super) committed: u64,
    pub(super) registers: Registers,
    pub(super) round: u64,
    pub(super) progress: BTreeMap<NodeId, Progress>,
    /// The calls to answer, by the length of the log up to their entries.
    pub(super) writes: BTreeMap<u64, CallId>,
    pub(super) reads: Vec<Read>,
}

#[machine]
impl Machine for Server {
    type Config = (NodeSet, Timing);
    /// Each message has the term of its sender.
    type Message = (u64, Message);
    type Record = Stored<Durable, Entry>;
    type Call = Request;
    /// `None` from a server that does not lead.
    type Reply = Option<u64>;

    fn boot(
        &(founders, timing): &Self::Config,
        disk: &DiskImage<Self::Record>,
        cx: &mut Context<'_, Self>,
    ) -> Self {
        cx.arm((), timing.election);
        Self {
            storage: Storage::open(disk, cx),
            role: Role::Starting,
            founders,
            timing,
            committed: 0,
            registers: Registers::default(),
            round: 0,
            progress: BTreeMap::new(),
            writes: BTreeMap::new(),
            reads: Vec::new(),
        }
    }

    fn step(&mut self, _: &Self::Config, input: Input<Self>, cx: &mut Context<'_, Self>) {
        let Some(input) = self.storage.step(input, cx) else { return };
        if let Role::Starting = self.role {
            self.role = Role::Follower;
            self.load_snapshot(cx);
            if self.storage.value().vote.is_some() && cx.has_bug("forgets-vote") {
                self.store_vote(self.term(), None, cx);
            }
        }
        // A server that a change removes may still be needed to commit that change.
        let may_lead = self.members().contains(cx.me().node) || self.is_changing();
        match input {
            Input::Timer(()) if !may_lead => self.step_down(cx),
            Input::Timer(()) if self.leads() => self.replicate(cx),
            Input::Timer(()) => self.stand_for_election(cx),
            Input::Call { id, call } if self.leads() => self.take_call(id, call, cx),
            Input::Call { id, .. } => cx.reply(id, None),
            Input::Message { from, message: (term, message) } => {
                if term > self.term() {
                    self.store_vote(term, None, cx);
                    self.step_down(cx);
                }
                let is_vote = matches!(message, Message::Voted);
                if term == self.term() || (is_vote && cx.has_bug("counts-old-votes")) {
                    self.receive(from, message, cx);
                } else {
                    // The sender may hear of the new term from no one else.
                    let answer = Message::Rejected { round: 0, length: self.end().1 };
                    self.storage.send(from, (self.term(), answer), cx);
                }
            }
            _ => {}
        }
    }
}

impl Server {
    pub(super) const fn leads(&self) -> bool {
        matches!(self.role, Role::Leader)
    }

    pub(super) fn term(&self) -> u64 {
        self.storage.value().term
    }

    /// A change counts as soon as it is in the log.
    pub(super) fn members(&self) -> NodeSet {
        self.members_at(self.end().1)
    }

    pub(super) fn is_changing(&self) -> bool {
        self.members() != self.members_at(self.committed)
    }

    pub(super) fn step_down(&mut self, cx: &mut Context<'_, Self>) {
        if self.leads() {
            cx.arm((), self.timing.election);
        }
        self.role = Role::Follower;
        // Another leader may put other entries in their places.
        if self.writes.is_empty() || !cx.has_bug("keeps-calls") {
            self.writes.clear();
        }
        self.reads.clear();
    }

    fn store_vote(&mut self, term: u64, vote: Option<NodeId>, cx: &mut Context<'_, Self>) {
        self.storage.set(Durable { term, vote, snapshot: self.snapshot().clone() }, cx);
    }

    fn stand_for_election(&mut self, cx: &mut Context<'_, Self>) {
        let term = self.term() + 1;
        self.store_vote(term, Some(cx.me().node), cx);
        self.role = Role::Candidate(NodeSet::EMPTY);
        self.storage.broadcast(self.members(), (term, Message::RequestVote(self.end())), cx);
        cx.arm((), self.timing.election);
    }

    fn consider_vote(&mut self, candidate: ProcessId, end: LogEnd, cx: &mut Context<'_, Self>) {
        let vote = self.storage.value().vote;
        if vote.is_some_and(|node| node != candidate.node) && !cx.has_bug("votes-twice") {
            return;
        }
        let is_up_to_date = end >= self.end()
            || cx.has_bug("votes-for-stale-logs")
            || (end.1 >= self.end().1 && cx.has_bug("compares-log-lengths"))
            || (self.storage.entries().is_empty() && cx.has_bug("votes-without-snapshot"));
        if is_up_to_date {
            let term = self.term();
            self.store_vote(term, Some(candidate.node), cx);
            self.storage.send(candidate, (term, Message::Voted), cx);
            cx.arm((), self.timing.election);
        }
    }

    fn receive(&mut self, from: ProcessId, message: Message, cx: &mut Context<'_, Self>) {
        let members = self.members();
        match (message, &mut self.role) {
            (Message::RequestVote(end), Role::Follower | Role::Candidate(_)) => {
                self.consider_vote(from, end, cx);
            }
            (Message::Voted, Role::Candidate(votes)) => {
                votes.insert(from.node);
                if votes.is_majority_of(members) {
                    self.begin_term(cx);
                }
            }
            (Message::Append { round, after, entries, committed }, _) => {
                let answer = self.follow(round, after, entries, committed, cx);
                self.answer_leader(from, answer, cx);
            }
            (Message::Install { round, snapshot }, _) => {
                let length = snapshot.end.1;
                self.install(snapshot, cx);
                self.answer_leader(from, Message::Appended { round, length }, cx);
            }
            (Message::Appended { round, length }, Role::Leader) => {
                self.note_stored(from.node, length, cx);
                self.note_round(from.node, round, cx);
            }
            (Message::Rejected { round, length }, Role::Leader) => {
                self.go_back(from.node, length, cx);
                self.note_round(from.node, round, cx);
            }
            _ => {}
        }
    }

    fn answer_leader(&mut self, leader: ProcessId, answer: Message, cx: &mut Context<'_, Self>) {
        self.step_down(cx);
        cx.arm((), self.timing.election);
        let end = self.storage.sync(cx);
        if !self.storage.is_durable(end) && cx.has_bug("acknowledges-before-sync") {
            cx.send(leader, (self.term(), answer));
        } else {
            self.storage.send(leader, (self.term(), answer), cx);
        }
    }
}

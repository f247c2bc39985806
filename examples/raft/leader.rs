//! The work of a leader: it replicates entries, commits them, and answers reads without an entry.

use super::log::Entry;
use super::register::Request;
use super::server::{Message, Role, Server};
use interregnum_testkit::prelude::*;

const MAX_ENTRIES_PER_MESSAGE: usize = 2;
/// A leader steps down if no majority has answered this many rounds. It may be able to send but not to receive, and would keep
/// the others from an election.
const MAX_OPEN_ROUNDS: u64 = 30;

/// The leader's knowledge of one server.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Progress {
    /// The length up to which entries were sent.
    sent: u64,
    /// The length up to which they are durable.
    stored: u64,
    /// The latest round that the server has answered.
    round: u64,
}

#[derive(Debug)]
pub(super) struct Read {
    call: CallId,
    request: Request,
    /// The first round that began after the call.
    round: u64,
}

impl Server {
    pub(super) fn begin_term(&mut self, cx: &mut Context<'_, Self>) {
        self.role = Role::Leader;
        self.progress.clear();
        for node in self.members().iter() {
            self.progress
                .insert(node, Progress { sent: self.end().1, stored: 0, round: self.round });
        }
        self.append(Request::Nothing, self.members(), cx);
    }

    /// Returns true once an entry of this term is committed. Only then does the leader know all committed entries.
    fn is_settled(&self) -> bool {
        self.end_at(self.committed).0 == self.term()
    }

    fn has_majority(&self, test: impl Fn(&Progress) -> bool) -> bool {
        let passing = self.progress.iter().filter(|(_, progress)| test(progress));
        NodeSet::from_iter(passing.map(|(node, _)| *node)).is_majority_of(self.members())
    }

    pub(super) fn take_call(&mut self, call: CallId, request: Request, cx: &mut Context<'_, Self>) {
        match request {
            Request::Read { .. } if self.is_settled() && cx.has_bug("reads-without-quorum") => {
                cx.reply(call, self.registers.apply(&request));
            }
            Request::Read { .. } => {
                self.reads.push(Read { call, request, round: self.round + 1 });
                self.replicate(cx);
            }
            Request::Change { from, to } => {
                // An earlier leader may have begun another change. A committed entry of this term rules it out for good.
                let is_settled = self.is_settled() || cx.has_bug("changes-before-commit");
                if from == self.members() && !self.is_changing() && is_settled {
                    self.append(request, to, cx);
                }
            }
            Request::Write { .. } | Request::Nothing => {
                self.writes.insert(self.end().1 + 1, call);
                self.append(request, self.members(), cx);
            }
        }
    }

    fn append(&mut self, request: Request, members: NodeSet, cx: &mut Context<'_, Self>) {
        self.storage.append(Entry { term: self.term(), request, members }, cx);
        self.replicate(cx);
    }

    /// Begins a round.
    pub(super) fn replicate(&mut self, cx: &mut Context<'_, Self>) {
        let is_heard = self.has_majority(|progress| progress.round + MAX_OPEN_ROUNDS > self.round);
        if !is_heard && !cx.has_bug("leads-while-deaf") {
            return self.step_down(cx);
        }
        self.round += 1;
        for node in self.members().iter() {
            if node == cx.me().node {
                let answer = Message::Appended { round: self.round, length: self.end().1 };
                self.storage.send(cx.me(), (self.term(), answer), cx);
            } else {
                self.send_entries(node, cx);
            }
        }
        cx.arm((), Window::exactly(self.timing.heartbeat));
    }

    /// A new member counts as if it had answered the previous round. No majority consists of new members, because a change adds
    /// only one.
    fn progress_of(&mut self, node: NodeId) -> &mut Progress {
        let fresh = Progress { sent: self.end().1, stored: 0, round: self.round - 1 };
        self.progress.entry(node).or_insert(fresh)
    }

    fn send_entries(&mut self, to: NodeId, cx: &mut Context<'_, Self>) {
        let round = self.round;
        let first = self.end().1.min(self.progress_of(to).sent);
        let (message, sent) = if first < self.snapshot().end.1 {
            (Message::Install { round, snapshot: self.snapshot().clone() }, self.snapshot().end.1)
        } else {
            let entries = self.after(first).iter().take(MAX_ENTRIES_PER_MESSAGE);
            let entries = Vec::from_iter(entries.copied());
            let sent = first + entries.len() as u64;
            let after = self.end_at(first);
            (Message::Append { round, after, entries, committed: self.committed }, sent)
        };
        self.progress_of(to).sent = sent;
        let term = self.term();
        self.storage.send(ProcessId::main(to), (term, message), cx);
    }

    pub(super) fn go_back(&mut self, node: NodeId, length: u64, cx: &mut Context<'_, Self>) {
        self.progress_of(node).sent = length;
        self.send_entries(node, cx);
    }

    pub(super) fn note_stored(&mut self, node: NodeId, length: u64, cx: &mut Context<'_, Self>) {
        let progress = self.progress_of(node);
        progress.stored = progress.stored.max(length);
        if length <= self.committed || !self.has_majority(|progress| progress.stored >= length) {
            return;
        }
        // An entry of an earlier term can be overwritten even if a majority has it.
        if self.end_at(length).0 == self.term() || cx.has_bug("commits-old-terms") {
            self.commit(length, cx);
        }
    }

    /// Answers the reads whose rounds a majority has answered.
    pub(super) fn note_round(&mut self, node: NodeId, round: u64, cx: &mut Context<'_, Self>) {
        let progress = self.progress_of(node);
        progress.round = progress.round.max(round);
        while let Some(read) = self.reads.first()
            && self.has_majority(|progress| progress.round >= read.round)
            && (self.is_settled() || cx.has_bug("reads-before-commit"))
        {
            let read = self.reads.remove(0);
            cx.reply(read.call, self.registers.apply(&read.request));
        }
    }
}

//! The threads that send requests to the peers, and the rules for storing and committing entries.

use std::io;
use std::thread;
use std::time::{Duration, Instant, SystemTime};

use crate::connection::Connection;
use crate::election;
use crate::message::{Append, Reply, Request};
use crate::node::{Node, Role, State};

const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(150);
const RECONNECT_DELAY: Duration = Duration::from_millis(100);
/// The longest wait of a follower for its sync. A slow disk must not hold up the heartbeats.
const SYNC_PATIENCE: Duration = Duration::from_millis(200);
const MAX_ENTRIES_PER_REQUEST: usize = 200;

impl Node {
    pub(crate) fn run_sender(&self, peer: usize, host: &str) -> ! {
        loop {
            drop(self.wait_until(|state| state.role != Role::Follower));
            // Every request is safe to repeat, so a new connection is the cure for any error.
            let _ = self.send_requests(peer, host);
            thread::sleep(RECONNECT_DELAY);
        }
    }

    pub(crate) fn on_append(&self, append: &Append) -> Reply {
        let mut state = self.lock();
        if append.term < state.log.term {
            return Reply::Rejected { term: state.log.term, retry_after: 0 };
        }
        state.observe_term(append.term);
        state.become_follower();
        state.leader_heard_at = Instant::now();
        state.election_at = election::next_deadline();
        let matched = state.store_entries(append);
        drop(state);
        self.notify();

        drop(self.wait_at_most(SYNC_PATIENCE, |state| {
            state.log.durable_index() >= matched.unwrap_or(0)
        }));
        let state = self.wait_until(|state| state.log.is_term_durable());
        let term = state.log.term;
        match matched {
            // The leader of a later term may have replaced the entries during the wait.
            Some(matched) if term == append.term => {
                Reply::Appended { term, durable: matched.min(state.log.durable_index()) }
            }
            _ => Reply::Rejected { term, retry_after: state.retry_point(append.previous_index) },
        }
    }

    fn send_requests(&self, peer: usize, host: &str) -> io::Result<()> {
        let mut connection = Connection::open(host)?;
        loop {
            drop(self.wait_until(|state| state.role != Role::Follower));
            let state = self.wait_at_most(HEARTBEAT_INTERVAL, |state| state.has_news_for(peer));
            let request = match state.role {
                Role::Leader => Request::Append(state.append_for(peer)),
                Role::Candidate if state.has_news_for(peer) => {
                    Request::Canvass(state.canvass(self.id))
                }
                _ => continue,
            };
            let (term, round, sent_at) = (state.log.term, state.read_round, SystemTime::now());
            drop(state);

            let reply = connection.call(&request)?;
            let mut state = self.lock();
            state.observe_term(reply.term().ok_or(io::ErrorKind::InvalidData)?);
            // The lock was free during the call, so the reply may belong to an earlier term.
            if state.log.term == term {
                state.on_reply(peer, &request, reply);
                if matches!(request, Request::Append(_)) {
                    state.peer(peer).confirmed_round = round;
                    state.peer(peer).confirmed_at = Some(sent_at);
                }
            }
            drop(state);
            self.notify();
        }
    }
}

impl State {
    /// Commits the entries that a majority has synced, if this node leads.
    pub(crate) fn advance_commit(&mut self) {
        let mut durable: Vec<usize> = self.peers.values().map(|peer| peer.durable).collect();
        durable.push(self.log.durable_index());
        durable.sort_unstable();
        let index = durable[(durable.len() - 1) / 2];
        // An entry of an earlier term can be replaced even after a majority has stored it.
        if self.role == Role::Leader && self.log.term_at(index) == Some(self.log.term) {
            self.committed = self.committed.max(index);
        }
    }

    fn has_news_for(&self, peer: usize) -> bool {
        let peer = &self.peers[&peer];
        match self.role {
            Role::Follower => false,
            Role::Candidate => peer.vote.is_none() && self.log.is_term_durable(),
            Role::Leader => {
                peer.durable < self.log.last_index() || peer.confirmed_round < self.read_round
            }
        }
    }

    fn append_for(&self, peer: usize) -> Append {
        let previous_index = self.peers[&peer].sent;
        let unsent = self.log.entries[previous_index..].iter().take(MAX_ENTRIES_PER_REQUEST);
        Append {
            term: self.log.term,
            previous_term: self
                .log
                .term_at(previous_index)
                .expect("the log of a leader never shrinks"),
            previous_index,
            committed: self.committed,
            entries: unsent.map(|entry| (entry.term, entry.command)).collect(),
        }
    }

    fn on_reply(&mut self, peer: usize, request: &Request, reply: Reply) {
        match (request, reply) {
            (_, Reply::Vote { granted, .. }) => self.on_vote(peer, granted),
            (_, Reply::Rejected { retry_after, .. }) => self.peer(peer).sent = retry_after,
            (Request::Append(append), Reply::Appended { durable, .. }) => {
                self.peer(peer).sent = append.previous_index + append.entries.len();
                self.peer(peer).durable = durable;
                self.advance_commit();
            }
            _ => {}
        }
    }

    /// Returns the index up to which the log now matches the leader's log, or `None` if the entries do not fit.
    fn store_entries(&mut self, append: &Append) -> Option<usize> {
        if self.log.term_at(append.previous_index) != Some(append.previous_term) {
            return None;
        }
        for (index, &(term, command)) in (append.previous_index + 1..).zip(&append.entries) {
            // A delayed request must not remove the entries that follow its own.
            if self.log.term_at(index) != Some(term) {
                assert!(index > self.committed, "the leader replaces the committed entry {index}");
                self.log.put(index, term, command, None);
            }
        }
        let matched = append.previous_index + append.entries.len();
        self.committed = self.committed.max(append.committed.min(matched));
        Some(matched)
    }

    /// Returns an index before `rejected`. It skips a whole term, so that the leader needs few attempts.
    fn retry_point(&self, rejected: usize) -> usize {
        match self.log.term_at(rejected) {
            Some(term) => self.log.entries.iter().take_while(|entry| entry.term < term).count(),
            None => self.log.last_index(),
        }
    }
}

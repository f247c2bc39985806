//! Terms, votes and the election timer.

use std::thread;
use std::time::{Duration, Instant};

use crate::bugs::Bug;
use crate::message::{Canvass, Command, Reply};
use crate::node::{Node, Peer, Role, State};
use crate::random_below;

const MIN_TIMEOUT: Duration = Duration::from_millis(700);

/// Returns the time for the next election. It is random, so that votes are rarely split.
pub(crate) fn next_deadline() -> Instant {
    Instant::now() + MIN_TIMEOUT + Duration::from_millis(random_below(700))
}

impl Node {
    pub(crate) fn run_election_timer(&self) -> ! {
        loop {
            let mut state = self.lock();
            if state.election_at <= Instant::now() {
                state.election_at = next_deadline();
                if state.role != Role::Leader {
                    state.become_candidate(self.id);
                    self.notify();
                }
            }
            let deadline = state.election_at;
            drop(state);
            thread::sleep(deadline.saturating_duration_since(Instant::now()));
        }
    }

    pub(crate) fn on_canvass(&self, canvass: &Canvass) -> Reply {
        let mut state = self.lock();
        // A node that has lost only its own link to the leader must not win while that leader works.
        if state.leader_heard_at.elapsed() < MIN_TIMEOUT {
            return Reply::Vote { term: state.log.term, granted: false };
        }
        state.observe_term(canvass.term);
        let granted = state.may_vote_for(canvass);
        if granted {
            state.log.set_term(canvass.term, Some(canvass.candidate));
            state.election_at = next_deadline();
        }
        drop(state);
        self.notify();
        let term = self.wait_until(|state| state.log.is_term_durable()).log.term;
        Reply::Vote { term, granted: granted && term == canvass.term }
    }
}

impl State {
    /// Adopts `term` if it is newer than this node's term.
    pub(crate) fn observe_term(&mut self, term: u64) {
        if term > self.log.term {
            self.log.set_term(term, None);
            self.become_follower();
        }
    }

    pub(crate) fn become_follower(&mut self) {
        if self.role != Role::Follower {
            self.role = Role::Follower;
            self.election_at = next_deadline();
            println!("became follower in term {}", self.log.term);
        }
    }

    pub(crate) fn canvass(&self, candidate: usize) -> Canvass {
        Canvass {
            term: self.log.term,
            candidate,
            last_term: self.log.last_term(),
            last_index: self.log.last_index(),
        }
    }

    pub(crate) fn on_vote(&mut self, voter: usize, granted: bool) {
        self.peer(voter).vote = Some(granted);
        if self.role == Role::Candidate && self.has_quorum(|peer| peer.vote == Some(true)) {
            self.role = Role::Leader;
            self.log.put(self.log.last_index() + 1, self.log.term, Command::Nothing, None);
            println!("became leader in term {}", self.log.term);
        }
    }

    fn become_candidate(&mut self, id: usize) {
        self.log.set_term(self.log.term + 1, Some(id));
        self.role = Role::Candidate;
        for peer in self.peers.values_mut() {
            *peer = Peer { sent: self.log.last_index(), ..Peer::default() };
        }
        println!("became candidate in term {}", self.log.term);
    }

    fn may_vote_for(&self, canvass: &Canvass) -> bool {
        let is_up_to_date = if Bug::LongestLogWins.is_planted() {
            canvass.last_index >= self.log.last_index()
        } else {
            (canvass.last_term, canvass.last_index) >= (self.log.last_term(), self.log.last_index())
        };
        is_up_to_date
            && canvass.term == self.log.term
            && self.log.vote.is_none_or(|vote| vote == canvass.candidate)
    }
}

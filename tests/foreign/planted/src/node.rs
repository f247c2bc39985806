//! The state of Raft that the threads of a node share, and the thread that syncs the log.

use std::collections::BTreeMap;
use std::fs::File;
use std::sync::{Condvar, Mutex, MutexGuard};
use std::time::{Duration, Instant, SystemTime};

use crate::bugs::Bug;
use crate::election;
use crate::log::{self, Log};

pub(crate) struct Node {
    pub(crate) id: usize,
    state: Mutex<State>,
    /// The signal for every change of the state that a thread may wait for.
    changed: Condvar,
}

pub(crate) struct State {
    pub(crate) log: Log,
    pub(crate) role: Role,
    pub(crate) committed: usize,
    pub(crate) election_at: Instant,
    /// The time of the latest request from a leader, or of the start of the process.
    pub(crate) leader_heard_at: Instant,
    /// The number of reads that have asked the followers to confirm the leader.
    pub(crate) read_round: u64,
    /// The other nodes by their ids. Each candidacy resets their values.
    pub(crate) peers: BTreeMap<usize, Peer>,
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Role {
    Follower,
    Candidate,
    Leader,
}

/// The knowledge about another node in the current term.
#[derive(Default)]
pub(crate) struct Peer {
    pub(crate) vote: Option<bool>,
    /// The index after which the next request begins.
    pub(crate) sent: usize,
    pub(crate) durable: usize,
    /// The read round of the latest request that the peer has answered.
    pub(crate) confirmed_round: u64,
    /// The time at which that request was sent. Only [`Bug::WallClockLease`] uses it.
    pub(crate) confirmed_at: Option<SystemTime>,
}

impl Node {
    pub(crate) fn new(id: usize, node_count: usize, log: Log) -> Self {
        let state = State {
            log,
            role: Role::Follower,
            committed: 0,
            election_at: election::next_deadline(),
            leader_heard_at: Instant::now(),
            read_round: 0,
            peers: (0..node_count)
                .filter(|&peer| peer != id)
                .map(|peer| (peer, Peer::default()))
                .collect(),
        };
        Self { id, state: Mutex::new(state), changed: Condvar::new() }
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    pub(crate) fn notify(&self) {
        self.changed.notify_all();
    }

    /// Waits until `is_met` is true, and returns the locked state.
    pub(crate) fn wait_until(&self, is_met: impl Fn(&State) -> bool) -> MutexGuard<'_, State> {
        self.changed.wait_while(self.lock(), |state| !is_met(state)).unwrap()
    }

    /// Waits until `is_met` is true or `limit` has passed, and returns the locked state.
    pub(crate) fn wait_at_most(
        &self,
        limit: Duration,
        is_met: impl Fn(&State) -> bool,
    ) -> MutexGuard<'_, State> {
        self.changed.wait_timeout_while(self.lock(), limit, |state| !is_met(state)).unwrap().0
    }

    /// Syncs the log whenever it has grown. Only this thread syncs, because Linux reports a failed sync only once.
    pub(crate) fn run_syncer(&self, file: &File) -> ! {
        loop {
            let written = self.wait_until(|state| state.log.written > state.log.synced).log.written;
            if let Err(error) = file.sync_data() {
                log::halt(&error);
            }
            let mut state = self.lock();
            state.log.synced =
                if Bug::LateSyncCount.is_planted() { state.log.written } else { written };
            state.advance_commit();
            drop(state);
            self.notify();
        }
    }
}

impl State {
    pub(crate) fn leads_in(&self, term: u64) -> bool {
        self.role == Role::Leader && self.log.term == term
    }

    /// Returns true if this node and the peers that agree are a majority.
    pub(crate) fn has_quorum(&self, agrees: impl Fn(&Peer) -> bool) -> bool {
        2 * (1 + self.peers.values().filter(|peer| agrees(peer)).count()) > 1 + self.peers.len()
    }

    pub(crate) fn peer(&mut self, id: usize) -> &mut Peer {
        self.peers.get_mut(&id).expect("the set of peers never changes")
    }
}

//! The keys and values, the thread that applies committed entries, and the requests of clients.
//!
//! A thread that needs both locks takes `table` before `waiters`. It never holds the node's lock at the same time.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex};
use std::time::Duration;

use crate::bugs::Bug;
use crate::log::Entry;
use crate::message::{Command, Reply};
use crate::node::{Node, Peer, Role, State};

const REQUEST_TIMEOUT: Duration = Duration::from_millis(400);
/// The lease of [`Bug::WallClockLease`], which is shorter than any election timeout.
const LEASE: Duration = Duration::from_millis(400);

#[derive(Default)]
pub(crate) struct Store {
    table: Mutex<Table>,
    table_changed: Condvar,
    /// The mailboxes of the waiting updates, by their tickets.
    waiters: Mutex<BTreeMap<u64, Arc<Mailbox>>>,
    next_ticket: AtomicU64,
}

#[derive(Default)]
struct Table {
    values: BTreeMap<i64, i64>,
    applied: usize,
}

/// The place where the applier leaves the outcome of an update.
#[derive(Default)]
pub(crate) struct Mailbox {
    outcome: Mutex<Option<Reply>>,
    filled: Condvar,
}

impl Store {
    pub(crate) fn run_applier(&self, node: &Node) -> ! {
        let mut applied = 0;
        loop {
            let state = node.wait_until(|state| state.committed > applied);
            let entries = state.log.entries[applied..state.committed].to_vec();
            drop(state);
            let outcomes = self.apply(&entries);
            applied += entries.len();
            self.table_changed.notify_all();
            for (mailbox, outcome) in outcomes {
                *mailbox.outcome.lock().unwrap() = Some(outcome);
                mailbox.filled.notify_one();
            }
        }
    }

    pub(crate) fn update(&self, node: &Node, command: Command, mailbox: &Arc<Mailbox>) -> Reply {
        *mailbox.outcome.lock().unwrap() = None;
        // The waiter is registered first, because the entry may be applied as soon as it is in the log.
        let ticket = self.next_ticket.fetch_add(1, Ordering::Relaxed);
        self.waiters.lock().unwrap().insert(ticket, Arc::clone(mailbox));
        let mut state = node.lock();
        if state.role != Role::Leader {
            drop(state);
            self.waiters.lock().unwrap().remove(&ticket);
            return Reply::NotLeader;
        }
        let (index, term) = (state.log.last_index() + 1, state.log.term);
        state.log.put(index, term, command, Some(ticket));
        drop(state);
        node.notify();

        mailbox.wait().unwrap_or_else(|| {
            self.abandon(ticket, index);
            Reply::TimedOut
        })
    }

    pub(crate) fn read(&self, node: &Node, key: i64) -> Reply {
        let index = match read_index(node) {
            Ok(index) => index,
            Err(refusal) => return refusal,
        };
        let table = self.table.lock().unwrap();
        let (table, _) = self
            .table_changed
            .wait_timeout_while(table, REQUEST_TIMEOUT, |table| table.applied < index)
            .unwrap();
        if table.applied < index {
            return Reply::TimedOut;
        }
        table.values.get(&key).map_or(Reply::MissingKey, |&value| Reply::Value(value))
    }

    /// Applies the entries, and returns the outcomes that requests are waiting for.
    fn apply(&self, entries: &[Entry]) -> Vec<(Arc<Mailbox>, Reply)> {
        let mut table = self.table.lock().unwrap();
        let mut waiters = self.waiters.lock().unwrap();
        let mut outcomes = Vec::new();
        for entry in entries {
            let outcome = table.apply(entry.command);
            if let Some(mailbox) = entry.ticket.and_then(|ticket| waiters.remove(&ticket)) {
                outcomes.push((mailbox, outcome));
            }
        }
        outcomes
    }

    fn abandon(&self, ticket: u64, index: usize) {
        let mut waiters = self.waiters.lock().unwrap();
        waiters.remove(&ticket);
        if !Bug::TimeoutLockOrder.is_planted() {
            drop(waiters);
        }
        println!("the update at index {index} timed out");
        let applied = self.table.lock().unwrap().applied;
        println!("the log is applied up to index {applied}");
    }
}

impl Table {
    fn apply(&mut self, command: Command) -> Reply {
        self.applied += 1;
        match command {
            Command::Nothing => {}
            Command::Write { key, value } => {
                self.values.insert(key, value);
            }
            Command::Cas { key, from, to } => match self.values.get_mut(&key) {
                None => return Reply::MissingKey,
                Some(value) if *value != from => return Reply::OtherValue,
                Some(value) => *value = to,
            },
        }
        Reply::Done
    }
}

impl Mailbox {
    fn wait(&self) -> Option<Reply> {
        let outcome = self.outcome.lock().unwrap();
        *self
            .filled
            .wait_timeout_while(outcome, REQUEST_TIMEOUT, |outcome| outcome.is_none())
            .unwrap()
            .0
    }
}

/// Returns an index that covers every acknowledged update, once a majority has confirmed that this node leads.
fn read_index(node: &Node) -> Result<usize, Reply> {
    // A new leader learns which entries are committed only by committing an entry of its own.
    let knows_commits = |state: &State| {
        Bug::EarlyRead.is_planted() || state.log.term_at(state.committed) == Some(state.log.term)
    };
    let mut state = node
        .wait_at_most(REQUEST_TIMEOUT, |state| state.role != Role::Leader || knows_commits(state));
    if state.role != Role::Leader {
        return Err(Reply::NotLeader);
    }
    if !knows_commits(&state) {
        return Err(Reply::TimedOut);
    }
    if Bug::WallClockLease.is_planted() && state.has_quorum(grants_lease) {
        return Ok(state.committed);
    }
    state.read_round += 1;
    let (index, term, round) = (state.committed, state.log.term, state.read_round);
    drop(state);
    node.notify();

    let is_confirmed = |state: &State| state.has_quorum(|peer| peer.confirmed_round >= round);
    let state =
        node.wait_at_most(REQUEST_TIMEOUT, |state| !state.leads_in(term) || is_confirmed(state));
    if !state.leads_in(term) {
        return Err(Reply::NotLeader);
    }
    if is_confirmed(&state) { Ok(index) } else { Err(Reply::TimedOut) }
}

fn grants_lease(peer: &Peer) -> bool {
    peer.confirmed_at.is_some_and(|time| time.elapsed().unwrap_or_default() < LEASE)
}

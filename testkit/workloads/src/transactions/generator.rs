//! Chooses the transactions of a run.
//!
//! They use a few *live* keys. After some appends, a new key replaces a live one. That keeps the reads short, and tests the
//! creation of rows.

use super::{Transaction, UnreadKeys};
use crate::load::Load;
use interregnum_sim::prelude::*;
use std::collections::BTreeMap;

/// Explanations follow numbers of four digits through the lines of a node.
const FIRST_ELEMENT: u32 = 10_001;
/// The shares of reads among the steps, in eighths.
const READ_EIGHTHS: [u32; 4] = [3, 4, 4, 5];

#[derive(Debug)]
pub(crate) struct Generator {
    live_keys: Vec<LiveKey>,
    max_steps: u32,
    max_appends: u32,
    read_eighths: u32,
    next_key: u32,
    next_element: u32,
    keys_per_final_read: usize,
    pub(crate) unread: UnreadKeys,
    rounds: BTreeMap<NodeId, Round>,
}

/// The final reads go through the unread keys of a node in rounds.
#[derive(Debug, Default)]
struct Round {
    next_key: u64,
    is_repeated: bool,
}

#[derive(Debug)]
struct LiveKey {
    key: u32,
    append_count: u32,
}

fn below(bound: u32, rng: &mut SeededRng) -> u32 {
    u32::try_from(rng.word() % u64::from(bound)).unwrap_or(0)
}

/// Returns a number from 2 to `limit`, or else the limit of 1. With a single key or step, most anomalies cannot occur.
fn size_up_to(limit: u32, rng: &mut SeededRng) -> u32 {
    if limit < 2 { limit } else { 2 + below(limit - 1, rng) }
}

impl Generator {
    pub(crate) fn new(load: &Load, rng: &mut SeededRng) -> Self {
        let key_count = size_up_to(load.keys, rng);
        // Short lists are as likely as long ones, on a logarithmic scale.
        let halvings = below(load.appends.ilog2().max(1), rng);
        Self {
            live_keys: (0..key_count).map(|key| LiveKey { key, append_count: 0 }).collect(),
            max_steps: size_up_to(load.steps, rng),
            max_appends: load.appends >> halvings,
            read_eighths: rng.choose(&READ_EIGHTHS).copied().unwrap_or(4),
            next_key: key_count,
            next_element: FIRST_ELEMENT,
            keys_per_final_read: Transaction::MAX_STEPS.min(load.steps as usize),
            unread: UnreadKeys::new(load.model),
            rounds: BTreeMap::new(),
        }
    }

    /// If the transaction only reads, `source` will answer it.
    pub(crate) fn next(&mut self, source: NodeId, rng: &mut SeededRng) -> Transaction {
        self.final_read(source, rng).unwrap_or_else(|| self.random_transaction(rng))
    }

    /// Returns true during the first round of final reads, which may need hundreds of transactions.
    pub(crate) fn has_many_keys_to_read(&self) -> bool {
        self.rounds.values().any(|round| !round.is_repeated)
    }

    fn random_transaction(&mut self, rng: &mut SeededRng) -> Transaction {
        let mut transaction = Transaction::default();
        // Longer transactions have more conflicts.
        let last_step = below(self.max_steps, rng).max(below(self.max_steps, rng));
        for _ in 0..=last_step {
            let index = rng.index(self.live_keys.len()).unwrap_or(0);
            let live = &mut self.live_keys[index];
            if below(8, rng) < self.read_eighths {
                transaction.push_read(live.key);
                continue;
            }
            // A full key stays until here, so that reads can still see its last elements.
            if live.append_count == self.max_appends {
                *live = LiveKey { key: self.next_key, append_count: 0 };
                self.next_key += 1;
            }
            transaction.push_append(live.key, self.next_element);
            live.append_count += 1;
            self.next_element += 1;
        }
        transaction
    }

    fn final_read(&mut self, source: NodeId, rng: &mut SeededRng) -> Option<Transaction> {
        if !self.unread.has_recovered() {
            return None;
        }
        let round = self.rounds.entry(source).or_default();
        // While a node lags or refuses, other transactions must still show that the store works.
        if round.is_repeated && rng.word().is_multiple_of(2) {
            return None;
        }
        let keys = self.unread.keys_of(source, round.next_key, self.keys_per_final_read);
        let Some(last) = keys.last() else {
            *round = Round { next_key: 0, is_repeated: true };
            return None;
        };
        round.next_key = last + 1;
        let mut transaction = Transaction::default();
        for key in keys {
            transaction.push_read(u32::try_from(key).ok()?);
        }
        Some(transaction)
    }
}

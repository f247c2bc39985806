//! The requests that the store has seen, and their answers, so that it carries out no request twice.

use super::{Caller, Outcome};
use interregnum_core::store::{Answer, Object, StoreError};
use interregnum_core::{LocalTime, Span};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// No younger answer is forgotten. The client of a tokio program repeats a request for half of this time.
const MIN_AGE: Span = Span::secs(60);
/// No answer is forgotten while all of them together hold at most this much memory.
const MAX_BYTES: usize = 8 << 20;

#[derive(Default)]
pub(super) struct Answers {
    /// Each request so far. Callers choose their ids in any order, so the highest one of each would not be enough.
    seen: BTreeSet<Caller>,
    /// The answers that are not forgotten. `None` stands for one that a fault still holds back.
    kept: BTreeMap<Caller, Option<Outcome>>,
    /// The sent ones among them, the oldest first.
    sent: VecDeque<Sent>,
    byte_count: usize,
}

struct Sent {
    caller: Caller,
    at: LocalTime,
    byte_count: usize,
}

impl Answers {
    /// Notes a request. Returns false if it has arrived before.
    pub(super) fn admit(&mut self, caller: Caller) -> bool {
        let is_new = self.seen.insert(caller);
        if is_new {
            self.kept.insert(caller, None);
        }
        is_new
    }

    /// Returns the answer to a copy of an earlier request, or `None` if the first answer is still to come.
    pub(super) fn for_copy(&self, caller: Caller) -> Option<Outcome> {
        match self.kept.get(&caller) {
            Some(answer) => answer.clone(),
            None => Some(Err(StoreError::Unknown)),
        }
    }

    /// Keeps an answer that has just been sent, and forgets old ones.
    pub(super) fn keep(&mut self, caller: Caller, outcome: Outcome, now: LocalTime) {
        let byte_count = held_bytes(&outcome);
        self.byte_count += byte_count;
        self.sent.push_back(Sent { caller, at: now, byte_count });
        self.kept.insert(caller, Some(outcome));
        while self.byte_count > MAX_BYTES
            && let Some(oldest) = self.sent.pop_front_if(|sent| now.since(sent.at) > MIN_AGE)
        {
            self.byte_count -= oldest.byte_count;
            self.kept.remove(&oldest.caller);
        }
    }
}

/// Estimates the memory that an answer holds once its objects have been replaced. The numbers are the same on every computer,
/// because they decide what a copy of a request gets.
fn held_bytes(outcome: &Outcome) -> usize {
    const ENTRY_BYTES: usize = 128;
    let of_object = |object: &Object| ENTRY_BYTES + object.content.len();
    let of_objects = match outcome {
        Ok(Answer::Found(object)) => of_object(object),
        Ok(Answer::Page { objects, .. }) => {
            objects.iter().map(|(key, object)| key.len() + of_object(object)).sum()
        }
        _ => 0,
    };
    ENTRY_BYTES + of_objects
}

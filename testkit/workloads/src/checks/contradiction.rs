//! Finds the fewest operations of `lin-kv` that contradict each other.
//!
//! Each value is written only once, so a key holds it for a single period. A result that shows the value proves that this period
//! overlaps the time of its operation. Rare contradictions need longer chains of reasons, and are not found here.

use super::key_value::{Found, LINEARIZABLE};
use crate::protocol::Request;
use interregnum_sim::check::EventName;
use interregnum_sim::prelude::*;
use std::collections::BTreeMap;

pub(super) struct Operation {
    pub(super) client: Client,
    pub(super) request: Request,
    pub(super) began: TrueTime,
    pub(super) end: Option<(TrueTime, CallOutcome<Found>)>,
}

impl Operation {
    fn result(&self) -> Option<Found> {
        if let Some((_, CallOutcome::Gave(found))) = self.end { Some(found) } else { None }
    }

    /// Returns true if it has had its result before the other one began.
    fn precedes(&self, other: &Self) -> bool {
        self.result().is_some() && self.end.is_some_and(|(at, _)| at < other.began)
    }

    /// Returns the content that it has found. `None` stands for a key without a value.
    fn shown(&self) -> Option<Option<u64>> {
        match (self.request, self.result()?) {
            (_, Found::NoKey) => Some(None),
            (_, Found::Value(value)) | (Request::Cas { from: value, .. }, Found::Done) => {
                Some(Some(value))
            }
            _ => None,
        }
    }

    const fn written(&self) -> Option<u64> {
        match self.request {
            Request::Write { value, .. } | Request::Cas { to: value, .. } => Some(value),
            _ => None,
        }
    }

    fn has_failed(&self) -> bool {
        matches!(
            self.end,
            Some((_, CallOutcome::Nothing | CallOutcome::Gave(Found::NoKey | Found::OtherValue)))
        )
    }

    fn describe(&self) -> String {
        format!("client {}'s {:?}", self.client.0, self.request)
    }
}

/// The last operation has the result that cannot be.
struct Contradiction<'o> {
    operations: Vec<&'o Operation>,
    reason: String,
}

/// The operations on one key.
#[derive(Default)]
struct Key<'o> {
    writers: BTreeMap<u64, Vec<&'o Operation>>,
    /// For each value, the operations whose results prove that the key has held it.
    witnesses: BTreeMap<u64, Vec<&'o Operation>>,
    all: Vec<&'o Operation>,
}

/// Returns the failure with the fewest operations. They must be in the order of their beginnings.
pub(super) fn find(operations: &[&Operation]) -> Option<Failure> {
    let mut keys = BTreeMap::<u64, Key<'_>>::new();
    for operation in operations {
        keys.entry(operation.request.key().unwrap_or(0)).or_default().add(operation);
    }
    let mut found = Vec::new();
    for key in keys.values() {
        found.extend(key.all.iter().filter_map(|operation| key.contradiction_of(operation)));
    }
    found.into_iter().min_by_key(|it| it.operations.len())?.into_failure()
}

impl<'o> Key<'o> {
    fn add(&mut self, operation: &'o Operation) {
        self.all.push(operation);
        if let Some(value) = operation.written() {
            self.writers.entry(value).or_default().push(operation);
            if operation.result() == Some(Found::Done) {
                self.witnesses.entry(value).or_default().push(operation);
            }
        }
        if let Some(Some(value)) = operation.shown() {
            self.witnesses.entry(value).or_default().push(operation);
        }
    }

    fn contradiction_of(&self, last: &'o Operation) -> Option<Contradiction<'o>> {
        let (mut operations, reason) = match (last.shown(), last.request) {
            (Some(Some(value)), _) => self.against_value(value, last)?,
            (Some(None), _) => {
                let (value, earlier) = self.latest_witness_before(last, |_, _| true)?;
                (
                    vec![earlier],
                    format!(
                        "the key had held {value} before that began, and nothing removes a key"
                    ),
                )
            }
            (None, Request::Cas { from, .. }) if last.result() == Some(Found::OtherValue) => {
                let witnesses = self.witnesses.get(&from).filter(|_| self.has_one_writer(from))?;
                let before = witnesses.iter().find(|it| it.precedes(last))?;
                let after = witnesses.iter().find(|it| last.precedes(it))?;
                (
                    vec![*before, *after],
                    format!(
                        "the key held {from} before and after that, and {from} was written only once"
                    ),
                )
            }
            (None, _) => return None,
        };
        operations.push(last);
        Some(Contradiction { operations, reason })
    }

    fn has_one_writer(&self, value: u64) -> bool {
        self.writers.get(&value).is_some_and(|writers| writers.len() == 1)
    }

    /// Returns the operations that rule out that `last` has found this value, and the reason.
    fn against_value(&self, value: u64, last: &Operation) -> Option<(Vec<&'o Operation>, String)> {
        let writer = match self.writers.get(&value).map(Vec::as_slice) {
            None => {
                return Some((Vec::new(), format!("no client has written {value} to this key")));
            }
            Some([only]) => *only,
            Some(_) => return None,
        };
        let source = format!("only {} could have written {value}", writer.describe());
        if writer.has_failed() {
            return Some((
                vec![writer],
                format!("{source}, and its reply says that it had no effect"),
            ));
        }
        if last.precedes(writer) {
            return Some((vec![writer], format!("{source}, and it began later")));
        }
        let witnesses = self.witnesses.get(&value)?;
        let replaces = |it: &Operation| {
            it.written().is_some_and(|new| new != value) && it.shown() == Some(Some(value))
        };
        for swap in witnesses.iter().filter(|it| replaces(it) && !std::ptr::eq(**it, last)) {
            if swap.precedes(last) || (replaces(last) && swap.began < last.began) {
                let reason = format!(
                    "{} has replaced {value}, which was written only once",
                    swap.describe()
                );
                return Some((vec![*swap], reason));
            }
        }
        let first = witnesses.iter().min_by_key(|it| it.end.map(|(at, _)| at))?;
        let (newer, between) =
            self.latest_witness_before(last, |other, it| other != value && first.precedes(it))?;
        let reason =
            format!("before that began, {newer} had replaced {value}, which was written only once");
        Some((vec![*first, between], reason))
    }

    /// Returns a fitting value that the key has held before `last` began, and the proof. A write is the best proof.
    fn latest_witness_before(
        &self,
        last: &Operation,
        fits: impl Fn(u64, &Operation) -> bool,
    ) -> Option<(u64, &'o Operation)> {
        let mut proofs = Vec::new();
        for (value, witnesses) in &self.witnesses {
            let proof = witnesses.iter().find(|it| it.precedes(last) && fits(*value, it));
            proofs.extend(proof.map(|it| (*value, *it)));
        }
        proofs.into_iter().max_by_key(|(value, it)| (it.written() == Some(*value), it.began))
    }
}

impl Contradiction<'_> {
    fn into_failure(self) -> Option<Failure> {
        let last = self.operations.last()?;
        let description = format!(
            "no order of the operations on {} allows that {} gave {:?}; {}",
            last.request.key()?,
            last.describe(),
            last.result()?,
            self.reason
        );
        let mut evidence = Vec::new();
        for Operation { client, request, began, end } in &self.operations {
            let who = client.0;
            let call = EventName::of_client(EventKind::Asked, *client, *began);
            evidence.push((*began, call, format!("client {who} requests {request:?}")));
            let Some((at, outcome)) = end else { continue };
            let reply = match outcome {
                CallOutcome::Gave(found) => format!("{found:?}"),
                CallOutcome::Nothing => "a refusal".to_owned(),
                CallOutcome::Unknown => "no result".to_owned(),
            };
            let answer = EventName::of_client(EventKind::Answered, *client, *at);
            evidence.push((*at, answer, format!("client {who} receives {reply} for {request:?}")));
        }
        evidence.sort_by_key(|(at, ..)| *at);
        let mut failure = Failure::new(&LINEARIZABLE, description);
        for (_, event, what) in evidence {
            failure = failure.because_of(event, what);
        }
        Some(failure)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Found::{Done, NoKey, OtherValue, Value};

    const READ: Request = Request::Read { key: 1 };

    const fn write(value: u64) -> Request {
        Request::Write { key: 1, value }
    }

    const fn cas(from: u64, to: u64) -> Request {
        Request::Cas { key: 1, from, to }
    }

    /// Takes the beginning, the end, the request and the result of each operation.
    fn explain(history: &[(u64, u64, Request, Found)]) -> Option<(String, usize)> {
        let operations =
            Vec::from_iter(history.iter().map(|&(began, ended, request, found)| Operation {
                client: Client(0),
                request,
                began: TrueTime(began),
                end: Some((TrueTime(ended), CallOutcome::Gave(found))),
            }));
        let failure = find(&Vec::from_iter(&operations))?;
        Some((failure.what.split_once("; ").unwrap().1.to_owned(), failure.evidence.len() / 2))
    }

    #[test]
    fn only_the_operations_that_contradict_each_other_are_named() {
        let start = [(0, 1, write(7), Done), (2, 3, READ, Value(7)), (4, 5, READ, Value(7))];
        for (rest, words, count) in [
            (&[(6, 7, write(8), Done), (8, 9, READ, Value(7))][..], "8 had replaced 7", 3),
            (&[(6, 7, cas(7, 8), Done), (8, 9, READ, Value(7))], "has replaced 7", 2),
            (&[(6, 9, cas(7, 8), Done), (7, 9, cas(7, 9), Done)], "has replaced 7", 2),
            (&[(6, 9, cas(6, 8), OtherValue), (7, 8, READ, Value(8))], "had no effect", 2),
            (&[(6, 7, cas(7, 8), OtherValue), (8, 9, READ, Value(7))], "before and after", 3),
            (&[(6, 7, READ, Value(8)), (8, 9, write(8), Done)], "began later", 2),
            (&[(6, 7, READ, Value(9))], "no client has written 9", 1),
            (&[(6, 7, READ, NoKey)], "nothing removes a key", 2),
        ] {
            let (reason, found_count) = explain(&[&start, rest].concat()).unwrap();
            assert!(reason.contains(words) && found_count == count, "{reason}, {found_count}");
        }
    }

    #[test]
    fn overlapping_operations_contradict_nothing() {
        let history = [
            (0, 3, READ, NoKey),
            (1, 2, write(7), Done),
            (4, 9, cas(7, 8), Done),
            (5, 8, cas(7, 9), OtherValue),
            (6, 7, READ, Value(8)),
            (6, 10, READ, Value(7)),
        ];
        assert_eq!(explain(&history), None);
    }
}

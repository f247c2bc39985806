//! Finds what the reads of each key show: the order of its appends, the dependencies that follow, and the anomalies that need no
//! graph.
//!
//! The longest read of a key gives the order. The appends that it lacks come after it, in an unknown order.

use super::anomaly::{Anomaly, AnomalyKind, Proof, ReadStep};
use super::graph::{Dependency, Edge};
use super::history::{Step, TransactionHistory, TransactionId};
use std::collections::{BTreeMap, BTreeSet};

pub(super) struct Findings {
    /// For each kind, the first anomaly of those that break the weakest level.
    pub(super) anomalies: Vec<Anomaly>,
    pub(super) edges: Vec<Edge>,
    /// For each transaction, true if it has committed, or if its outcome is unknown and a read has one of its elements.
    pub(super) took_effect: Vec<bool>,
    pub(super) has_repeated_elements: bool,
}

/// The steps that concern one key.
#[derive(Default)]
struct Key<'h> {
    /// The transaction that appends each element.
    writers: BTreeMap<u64, TransactionId>,
    reads: Vec<Read<'h>>,
}

#[derive(Clone, Copy)]
struct Read<'h> {
    step: ReadStep,
    list: &'h [u64],
    /// The steps of its transaction before and after it.
    earlier: &'h [Step],
    later: &'h [Step],
}

/// Returns the elements that these steps append to a key.
fn elements_in(steps: &[Step], wanted: u64) -> impl Iterator<Item = u64> {
    steps.iter().filter_map(move |step| match *step {
        Step::Append { key, element } if key == wanted => Some(element),
        Step::Append { .. } | Step::Read { .. } => None,
    })
}

impl Findings {
    pub(super) fn of(history: &TransactionHistory) -> Self {
        let mut findings = Self {
            anomalies: Vec::new(),
            edges: Vec::new(),
            took_effect: history.transactions.iter().map(|it| it.is_committed()).collect(),
            has_repeated_elements: false,
        };
        let keys = findings.group_by_key(history);
        let mut ordered_keys = Vec::new();
        for (&number, key) in &keys {
            findings.check_own_steps(key);
            findings.check_intermediate_reads(history, key);
            findings.check_lost_updates(key);
            if let Some(order) = findings.order_of(history, key) {
                ordered_keys.push((number, key, order));
            }
        }
        // Only now is it known which transactions with an unknown outcome have taken effect.
        for (number, key, order) in ordered_keys {
            findings.add_edges(number, key, order);
        }
        findings
    }

    fn group_by_key<'h>(&mut self, history: &'h TransactionHistory) -> BTreeMap<u64, Key<'h>> {
        let mut keys = BTreeMap::<u64, Key<'h>>::new();
        for (index, transaction) in history.transactions.iter().enumerate() {
            let id = TransactionId(index);
            let mut lists = transaction.reads().iter().enumerate();
            for (place, &step) in transaction.steps.iter().enumerate() {
                let key = keys.entry(step.key()).or_default();
                if let Step::Append { element, .. } = step {
                    self.has_repeated_elements |= key.writers.insert(element, id).is_some();
                } else if let Some((number, list)) = lists.next() {
                    key.reads.push(Read {
                        step: ReadStep { transaction: id, key: step.key(), number },
                        list,
                        earlier: &transaction.steps[..place],
                        later: &transaction.steps[place + 1..],
                    });
                }
            }
        }
        keys
    }

    fn report(&mut self, kind: AnomalyKind, proof: Proof) {
        let anomaly = Anomaly { kind, proof };
        match self.anomalies.iter_mut().find(|known| known.kind == kind) {
            Some(known) if anomaly.level() < known.level() => *known = anomaly,
            Some(_) => {}
            None => self.anomalies.push(anomaly),
        }
    }

    /// Compares each read with the other steps of its own transaction.
    fn check_own_steps(&mut self, key: &Key<'_>) {
        for (index, read) in key.reads.iter().enumerate() {
            let step = read.step;
            for element in elements_in(read.later, step.key) {
                if read.list.contains(&element) {
                    let writer = Some(step.transaction);
                    let proof = Proof::Element { read: step, element, writer };
                    self.report(AnomalyKind::FutureRead, proof);
                }
            }
            let own = Vec::from_iter(elements_in(read.earlier, step.key));
            if !read.list.ends_with(&own) {
                let missing = own.iter().find(|element| !read.list.contains(element));
                let element = *missing.unwrap_or(&own[own.len() - 1]);
                let proof = Proof::OwnAppend { read: step, element, is_missing: missing.is_some() };
                self.report(AnomalyKind::Internal, proof);
            } else if let Some(previous) = key.reads[..index].last()
                && previous.step.transaction == step.transaction
            {
                let since = elements_in(&read.earlier[previous.earlier.len()..], step.key).count();
                if read.list[..read.list.len() - since] != *previous.list {
                    self.report(AnomalyKind::Internal, Proof::Reads(previous.step, step));
                }
            }
        }
    }

    fn check_intermediate_reads(&mut self, history: &TransactionHistory, key: &Key<'_>) {
        for read in &key.reads {
            if let Some(&element) = read.list.last()
                && let Some(&writer) = key.writers.get(&element)
                && writer != read.step.transaction
                && elements_in(&history.get(writer).steps, read.step.key).last() != Some(element)
            {
                let proof = Proof::Element { read: read.step, element, writer: Some(writer) };
                self.report(AnomalyKind::G1b, proof);
            }
        }
    }

    fn check_lost_updates(&mut self, key: &Key<'_>) {
        // Each list leads to the first read of it that an append follows, and to the element of that append.
        let mut updates = BTreeMap::<&[u64], (ReadStep, u64)>::new();
        for read in &key.reads {
            let Some(element) = elements_in(read.later, read.step.key).next() else { continue };
            if elements_in(read.earlier, read.step.key).next().is_some() {
                continue;
            }
            let (other, other_element) = *updates.entry(read.list).or_insert((read.step, element));
            if other.transaction != read.step.transaction {
                let cycle = vec![
                    Edge::miss(other, read.step.transaction, element),
                    Edge::miss(read.step, other.transaction, other_element),
                ];
                self.report(AnomalyKind::LostUpdate, Proof::Cycle(cycle));
            }
        }
    }

    /// Returns the longest read, unless the reads contradict each other or the appends.
    fn order_of<'h>(&mut self, history: &TransactionHistory, key: &Key<'h>) -> Option<&'h [u64]> {
        let Some(longest) = key.reads.iter().rev().max_by_key(|read| read.list.len()) else {
            return Some(&[]);
        };
        let mut is_ordered = self.check_elements(history, key, longest);
        for read in &key.reads {
            if !longest.list.starts_with(read.list) {
                self.report(AnomalyKind::IncompatibleOrder, Proof::Reads(read.step, longest.step));
                self.check_elements(history, key, read);
                is_ordered = false;
            }
        }
        is_ordered.then_some(longest.list)
    }

    /// Returns true if each element of the read has a writer, and occurs once.
    fn check_elements(
        &mut self,
        history: &TransactionHistory,
        key: &Key<'_>,
        read: &Read<'_>,
    ) -> bool {
        let mut is_sound = true;
        let mut seen = BTreeSet::new();
        let mut aborted = None;
        for &element in read.list {
            let writer = key.writers.get(&element).copied();
            let proof = Proof::Element { read: read.step, element, writer };
            let Some(writer) = writer else {
                self.report(AnomalyKind::Garbage, proof);
                is_sound = false;
                continue;
            };
            if !seen.insert(element) {
                self.report(AnomalyKind::Duplicates, proof);
                is_sound = false;
            } else if history.get(writer).is_aborted() {
                self.report(AnomalyKind::G1a, proof.clone());
                aborted = Some(proof);
            } else {
                self.took_effect[writer.0] = true;
                if history.get(writer).is_committed()
                    && let Some(proof) = aborted.take()
                {
                    self.report(AnomalyKind::DirtyUpdate, proof);
                }
            }
        }
        is_sound
    }

    fn add_edges(&mut self, number: u64, key: &Key<'_>, order: &[u64]) {
        let mut unread = key.writers.clone();
        for element in order {
            unread.remove(element);
        }
        unread.retain(|_, writer| self.took_effect[writer.0]);
        let mut previous = None;
        for &element in order {
            if self.took_effect[key.writers[&element].0] {
                self.add_overwrite(number, key, previous, element);
                previous = Some(element);
            }
        }
        for &element in unread.keys() {
            self.add_overwrite(number, key, previous, element);
        }
        for read in &key.reads {
            let reader = read.step.transaction;
            if let Some(&element) = read.list.last() {
                let dependency = Dependency::Read { key: number, element };
                self.add(Edge { from: key.writers[&element], to: reader, dependency });
            }
            if let Some(&element) = order.get(read.list.len()) {
                self.add(Edge::miss(read.step, key.writers[&element], element));
                continue;
            }
            for (&element, &writer) in &unread {
                self.add(Edge::miss(read.step, writer, element));
            }
        }
    }

    fn add_overwrite(&mut self, number: u64, key: &Key<'_>, earlier: Option<u64>, later: u64) {
        if let Some(earlier) = earlier {
            let dependency = Dependency::Write { key: number, earlier, later };
            self.add(Edge { from: key.writers[&earlier], to: key.writers[&later], dependency });
        }
    }

    fn add(&mut self, edge: Edge) {
        if edge.from != edge.to && self.took_effect[edge.from.0] && self.took_effect[edge.to.0] {
            self.edges.push(edge);
        }
    }
}

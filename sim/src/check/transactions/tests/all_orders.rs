//! Compares the checker with a search that tries each order of the commits, and each snapshot for each transaction.

use super::planted_bugs::BUGS;
use super::*;
use crate::check::transactions::model::Level;
use std::collections::BTreeMap;

type Lists = BTreeMap<u64, Vec<u64>>;

struct Search<'h> {
    history: &'h TransactionHistory,
    model: IsolationModel,
    order: Vec<TransactionId>,
    /// The state before each transaction of `order`, and then the latest one.
    states: Vec<Lists>,
}

impl Search<'_> {
    fn can_finish(&mut self) -> bool {
        if self.history.commits.iter().all(|id| self.order.contains(id)) {
            return true;
        }
        for (index, transaction) in self.history.transactions.iter().enumerate() {
            let id = TransactionId(index);
            if transaction.is_aborted() || self.order.contains(&id) {
                continue;
            }
            let latest = self.order.len();
            let oldest = if self.model.level() == Level::Snapshot { 0 } else { latest };
            if !(oldest..=latest).any(|snapshot| self.fits(id, snapshot)) {
                continue;
            }
            let mut state = self.states[latest].clone();
            execute(&transaction.steps, &mut state);
            self.order.push(id);
            self.states.push(state);
            if self.can_finish() {
                return true;
            }
            self.order.pop();
            self.states.pop();
        }
        false
    }

    fn fits(&self, id: TransactionId, snapshot: usize) -> bool {
        let transaction = self.history.get(id);
        for earlier in &self.history.commits {
            let is_needed = self.history.must_follow(id, *earlier, self.model.order());
            if is_needed && !self.order[..snapshot].contains(earlier) {
                return false;
            }
        }
        let seen = &self.states[snapshot];
        let latest = &self.states[self.order.len()];
        for step in transaction.steps.iter().filter(|step| !step.is_read()) {
            if seen.get(&step.key()) != latest.get(&step.key()) {
                return false;
            }
        }
        !transaction.is_committed()
            || execute(&transaction.steps, &mut seen.clone()) == transaction.reads()
    }
}

fn execute(steps: &[Step], state: &mut Lists) -> Vec<Vec<u64>> {
    let mut reads = Vec::new();
    for &step in steps {
        match step {
            Step::Read { key } => reads.push(state.get(&key).cloned().unwrap_or_default()),
            Step::Append { key, element } => state.entry(key).or_default().push(element),
        }
    }
    reads
}

/// Otherwise two appends to one key have no known order, and snapshot isolation may be broken without a cycle.
fn is_each_append_read(history: &TransactionHistory) -> bool {
    let lists = Vec::from_iter(history.transactions.iter().flat_map(|it| it.reads()));
    let effective = history.transactions.iter().filter(|it| !it.is_aborted());
    effective.flat_map(|it| &it.steps).all(|step| match step {
        Step::Append { element, .. } => lists.iter().any(|list| list.contains(element)),
        Step::Read { .. } => true,
    })
}

fn compare(seed_count: u64) {
    let mut verdict_counts = [0; 2];
    for seed in 0..seed_count {
        for (bug, ..) in BUGS {
            let history = store::run(Some(bug), seed, 5);
            for &model in IsolationModel::ALL.iter().filter(|it| it.level() >= Level::Snapshot) {
                let mut search = Search {
                    history: &history,
                    model,
                    order: Vec::new(),
                    states: vec![Lists::new()],
                };
                let is_valid = search.can_finish();
                let anomalies = history.anomalies(model);
                let is_exact =
                    model.level() == Level::Serializable || is_each_append_read(&history);
                if is_valid || is_exact {
                    assert_eq!(
                        anomalies.is_empty(),
                        is_valid,
                        "{model:?}: {anomalies:?} in {history:#?}"
                    );
                    verdict_counts[usize::from(is_valid)] += 1;
                }
                if !anomalies.is_empty() {
                    assert!(!explain(&history, model).join("").contains("T0"));
                }
            }
        }
    }
    assert!(verdict_counts.iter().all(|count| *count > 5 * seed_count), "{verdict_counts:?}");
}

#[test]
fn the_checker_agrees_with_the_search() {
    compare(30);
}

#[test]
#[ignore = "takes half a minute (.ci/nightly slow-tests)"]
fn the_checker_agrees_with_the_search_on_many_histories() {
    compare(3_000);
}

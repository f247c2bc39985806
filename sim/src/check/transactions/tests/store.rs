//! A small store with snapshots. It is strictly serializable, because a commit checks that no key of its transaction has changed.

use super::*;
use crate::cluster::rng::{RandomSource, SeededRng};
use std::collections::BTreeMap;

const CLIENTS: u64 = 4;
const KEYS: u64 = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Bug {
    InventsElements,
    AppliesTwice,
    AppliesEachStepAtOnce,
    AppliesAbortedWrites,
    ShowsUncommittedWrites,
    ShowsLaterSteps,
    HidesOwnWrites,
    ForgetsLatestAppend,
    ChecksNothing,
    ReadsPastItsSnapshot,
    /// Each client sees the appends to one key at once, and the others late.
    HasLaggingReplicas,
    ChecksOnlyWrites,
    TakesOldSnapshots,
    /// The snapshots are old, but have the client's own commits.
    TakesOldSnapshotsForOthers,
}

struct Running {
    id: TransactionId,
    steps: Vec<Step>,
    done_count: usize,
    /// The number of commits that it sees.
    snapshot: u64,
    reads: Vec<Vec<u64>>,
}

struct Store {
    bug: Option<Bug>,
    rng: SeededRng,
    history: TransactionHistory,
    /// Each element has the number of its commit, from 1.
    lists: BTreeMap<u64, Vec<(u64, u64)>>,
    commit_count: u64,
    latest_commits: BTreeMap<u64, u64>,
    running: BTreeMap<u64, Running>,
    element_count: u64,
}

/// Returns the history of so many transactions. One reply in ten is lost.
pub(super) fn run(bug: Option<Bug>, seed: u64, count: usize) -> TransactionHistory {
    let mut store = Store {
        bug,
        rng: SeededRng::new(seed, RandomSource::Workload),
        history: TransactionHistory::default(),
        lists: BTreeMap::new(),
        commit_count: 0,
        latest_commits: BTreeMap::new(),
        running: BTreeMap::new(),
        element_count: 0,
    };
    while store.history.transactions.len() < count || !store.running.is_empty() {
        let client = store.below(CLIENTS);
        match store.running.remove(&client) {
            Some(running) if running.done_count == running.steps.len() => {
                store.end(client, running)
            }
            Some(running) => store.take_step(client, running),
            None if store.history.transactions.len() < count => store.begin(client),
            None => {}
        }
    }
    store.history
}

fn appends_to(steps: &[Step], wanted: u64) -> Vec<u64> {
    let mut elements = Vec::new();
    for &step in steps {
        if let Step::Append { key, element } = step
            && key == wanted
        {
            elements.push(element);
        }
    }
    elements
}

impl Store {
    fn below(&mut self, bound: u64) -> u64 {
        self.rng.word() % bound
    }

    fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    fn begin(&mut self, client: u64) {
        let mut steps = Vec::new();
        for _ in 0..=self.below(3) {
            let key = self.below(KEYS);
            self.element_count += 1;
            steps.push(if self.below(2) == 0 {
                read(key)
            } else {
                append(key, self.element_count)
            });
        }
        let old = self.commit_count.saturating_sub(2);
        let snapshot = match self.bug {
            Some(Bug::TakesOldSnapshots) => old,
            Some(Bug::TakesOldSnapshotsForOthers) => {
                old.max(self.latest_commits.get(&client).copied().unwrap_or(0))
            }
            _ => self.commit_count,
        };
        let id = self.history.begin(client, steps.clone());
        self.running
            .insert(client, Running { id, steps, done_count: 0, snapshot, reads: Vec::new() });
    }

    fn take_step(&mut self, client: u64, mut running: Running) {
        match running.steps[running.done_count] {
            Step::Read { key } => {
                let list = self.read(client, &running, key);
                running.reads.push(list);
            }
            Step::Append { key, element } if self.has(Bug::AppliesEachStepAtOnce) => {
                self.lists.entry(key).or_default().push((element, 0));
            }
            Step::Append { .. } => {}
        }
        running.done_count += 1;
        self.running.insert(client, running);
    }

    fn read(&self, client: u64, running: &Running, key: u64) -> Vec<u64> {
        let only_reads = running.steps.iter().all(|step| step.is_read());
        let snapshot = match self.bug {
            Some(Bug::ReadsPastItsSnapshot | Bug::ShowsUncommittedWrites) => self.commit_count,
            Some(Bug::HasLaggingReplicas) if only_reads && key != client % KEYS => {
                running.snapshot.saturating_sub(3)
            }
            _ => running.snapshot,
        };
        let mut list = Vec::new();
        for &(element, commit) in self.lists.get(&key).into_iter().flatten() {
            if commit <= snapshot {
                list.push(element);
            }
        }
        if self.has(Bug::ShowsUncommittedWrites) {
            for other in self.running.values() {
                list.extend(appends_to(&other.steps[..other.done_count], key));
            }
        }
        match self.bug {
            Some(Bug::AppliesEachStepAtOnce | Bug::HidesOwnWrites) => {}
            Some(Bug::ShowsLaterSteps) => list.extend(appends_to(&running.steps, key)),
            _ => list.extend(appends_to(&running.steps[..running.done_count], key)),
        }
        if self.has(Bug::InventsElements) && list.len() == 2 {
            list.push(0);
        }
        list
    }

    fn has_conflict(&self, running: &Running) -> bool {
        let checked = |step: &&Step| match self.bug {
            Some(Bug::ChecksNothing | Bug::AppliesEachStepAtOnce | Bug::ShowsUncommittedWrites) => {
                false
            }
            Some(Bug::ChecksOnlyWrites | Bug::ReadsPastItsSnapshot) => !step.is_read(),
            _ => !running.steps.iter().all(|step| step.is_read()),
        };
        running.steps.iter().filter(checked).any(|step| {
            let latest = self.lists.get(&step.key()).and_then(|list| list.last());
            latest.is_some_and(|(_, commit)| *commit > running.snapshot)
        })
    }

    fn end(&mut self, client: u64, running: Running) {
        let has_conflict = self.has_conflict(&running);
        if !has_conflict || self.has(Bug::AppliesAbortedWrites) {
            self.apply(&running.steps);
            self.latest_commits.insert(client, self.commit_count);
        }
        match self.below(10) {
            0 => {}
            _ if has_conflict => self.history.abort(running.id),
            _ => self.history.commit(running.id, running.reads),
        }
    }

    fn apply(&mut self, steps: &[Step]) {
        self.commit_count += 1;
        for &step in steps {
            let Step::Append { key, element } = step else { continue };
            let list = self.lists.entry(key).or_default();
            let copies = match self.bug {
                Some(Bug::AppliesEachStepAtOnce) => 0,
                Some(Bug::AppliesTwice) if element.is_multiple_of(5) => 2,
                _ => 1,
            };
            if self.bug == Some(Bug::ForgetsLatestAppend) && element.is_multiple_of(5) {
                list.pop();
            }
            list.extend(std::iter::repeat_n((element, self.commit_count), copies));
        }
    }
}

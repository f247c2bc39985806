//! `Simulation::isolates` with clients that repeat their transactions after conflicts and lost replies.

use interregnum_testkit::prelude::*;
use interregnum_testkit::{IsolationModel, Step};
use std::collections::BTreeMap;
use std::panic::catch_unwind;

type Lists = BTreeMap<u64, Vec<u64>>;
/// `None` stands for a conflict.
type Reads = Option<Vec<Vec<u64>>>;

/// Takes a snapshot for each transaction, and commits it 20 ms later.
#[derive(Debug, Default)]
struct Store {
    lists: Lists,
    running: BTreeMap<CallId, (Vec<Step>, Lists)>,
    results: BTreeMap<Vec<Step>, Vec<Vec<u64>>>,
}

impl Store {
    fn commit(&mut self, steps: Vec<Step>, mut snapshot: Lists) -> Reads {
        if let Some(reads) = self.results.get(&steps) {
            return Some(reads.clone());
        }
        let has_changed = |step: &Step| snapshot.get(&step.key()) != self.lists.get(&step.key());
        if steps.iter().any(|step| has_changed(step) && !step.is_read()) {
            return None;
        }
        let mut reads = Vec::new();
        for &step in &steps {
            let list = snapshot.entry(step.key()).or_default();
            if let Step::Append { key, element } = step {
                list.push(element);
                self.lists.entry(key).or_default().push(element);
            } else {
                reads.push(list.clone());
            }
        }
        if reads.len() < steps.len() {
            self.results.insert(steps, reads.clone());
        }
        Some(reads)
    }
}

#[machine]
impl Machine for Store {
    type Call = Vec<Step>;
    type Reply = Reads;
    type Timer = CallId;

    fn boot((): &(), _: &DiskImage<()>, _: &mut Context<'_, Self>) -> Self {
        Self::default()
    }

    fn step(&mut self, (): &(), input: Input<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Call { id, call } => {
                self.running.insert(id, (call, self.lists.clone()));
                cx.arm(id, Window::exactly(Span::millis(20)));
            }
            Input::Timer(id) => {
                if let Some((steps, snapshot)) = self.running.remove(&id) {
                    cx.reply(id, self.commit(steps, snapshot));
                }
            }
            _ => {}
        }
    }
}

fn test_of(model: IsolationModel) -> Simulation<Store> {
    Simulation::<Store>::new(1, |_, _| ())
        .clients(4, Turn::transaction)
        .refusals(Option::is_none)
        .isolates(model, Vec::clone, Option::clone)
        .random_faults([ChaosKind::Loss, ChaosKind::Delay])
}

#[test]
fn a_store_with_snapshots_passes_snapshot_isolation() {
    test_of(IsolationModel::StrongSnapshotIsolation).assert_holds(0..5);
}

#[test]
fn it_is_not_serializable_and_the_story_names_each_transaction() {
    let failure = catch_unwind(|| test_of(IsolationModel::Serializable).assert_holds(0..5));
    let text = failure.unwrap_err().downcast::<String>().unwrap();
    for part in ["T1 of client", "T2 of client", "T2 comes before T1"] {
        assert!(text.contains(part), "{text}");
    }
}

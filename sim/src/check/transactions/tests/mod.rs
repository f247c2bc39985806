mod all_orders;
mod planted_bugs;
mod store;

use super::history::Analysis;
use super::history::TransactionId;
use super::wording::Wording;
use super::*;

const fn read(key: u64) -> Step {
    Step::Read { key }
}

const fn append(key: u64, element: u64) -> Step {
    Step::Append { key, element }
}

/// All of these transactions overlap, and commit.
fn concurrent(transactions: &[(&[Step], &[&[u64]])]) -> TransactionHistory {
    let mut history = TransactionHistory::default();
    for (session, (steps, _)) in (0..).zip(transactions) {
        history.begin(session, steps.to_vec());
    }
    for (index, (_, reads)) in transactions.iter().enumerate() {
        history.commit(TransactionId(index), reads.iter().map(|list| list.to_vec()).collect());
    }
    history
}

fn explain(history: &TransactionHistory, model: IsolationModel) -> Vec<String> {
    let anomalies = history.anomalies(model);
    let wording = Wording::new(history, &anomalies[0]);
    let satisfied = Analysis::of(history).strongest_models(history);
    let mut lines = vec![wording.sentence(model, &satisfied)];
    lines.extend(wording.cycle().into_iter().map(|edge| edge.reason));
    lines
}

#[test]
fn write_skew_has_both_names_and_a_reason_for_each_edge() {
    let history =
        concurrent(&[(&[read(1), append(0, 7)], &[&[]]), (&[read(0), append(1, 8)], &[&[]])]);
    let expected = [
        "write skew (G2-item) breaks `serializable`; no order of 2 transactions explains their results; the strongest model \
         that the run satisfies is `strong-snapshot-isolation`",
        "T1 reads key 1 without the 8 that T2 appends",
        "T2 reads key 0 without the 7 that T1 appends",
    ];
    assert_eq!(explain(&history, IsolationModel::Serializable), expected);
}

#[test]
fn the_anomaly_of_the_weakest_model_is_explained() {
    let mut history =
        concurrent(&[(&[read(1), append(0, 7)], &[&[]]), (&[read(0), append(1, 8)], &[&[]])]);
    let aborted = history.begin(0, vec![append(2, 9)]);
    history.abort(aborted);
    let reader = history.begin(1, vec![read(2)]);
    history.commit(reader, vec![vec![9]]);
    let expected = "aborted read (G1a) breaks `serializable`; T2 reads key 2 with 9, although T1 was aborted; the strongest \
                    model that the run satisfies is `read-uncommitted`";
    assert_eq!(explain(&history, IsolationModel::Serializable), [expected]);
}

#[test]
fn a_long_history_is_explained_by_its_shortest_cycle() {
    let mut history = TransactionHistory::default();
    // Each transaction misses the append of the next one, and the last one misses that of the first.
    let count = 5_000;
    for key in 0..count {
        let id = history.begin(key, vec![read((key + 1) % count), append(key, 1)]);
        history.commit(id, vec![vec![]]);
    }
    assert_eq!(history.anomalies(IsolationModel::Serializable)[0].edges().len() as u64, count);
    let strong = &history.anomalies(IsolationModel::StrongSnapshotIsolation)[0];
    assert_eq!(strong.name(), "G-single-realtime");
    assert_eq!(strong.edges().len(), 2);
}

#[test]
fn a_dirty_read_does_not_prove_that_a_transaction_has_committed() {
    let mut history = TransactionHistory::default();
    history.begin(0, vec![append(0, 1), append(1, 1)]);
    for (steps, reads) in [
        (vec![read(0)], vec![vec![1]]),
        (vec![append(0, 2), append(1, 2)], vec![]),
        (vec![read(1)], vec![vec![2]]),
    ] {
        let id = history.begin(1, steps);
        history.commit(id, reads);
    }
    assert!(history.anomalies(IsolationModel::ReadUncommitted).is_empty());
    assert!(!history.anomalies(IsolationModel::ReadCommitted).is_empty());
}

#[test]
fn each_model_is_found_by_its_name() {
    for &model in IsolationModel::ALL {
        assert_eq!(IsolationModel::named(model.name()), Some(model));
    }
    assert_eq!(IsolationModel::named("strong-serializable"), Some(IsolationModel::default()));
}

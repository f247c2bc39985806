//! Each anomaly has a bug of the store that causes it.

use super::IsolationModel::{self, *};
use super::store::{Bug, run};

const SEEDS: u64 = 60;
const TRANSACTIONS: usize = 24;

/// Each bug has its anomaly, the weakest model that forbids it, and a strong model that the store still satisfies.
pub(super) const BUGS: [(Bug, &str, IsolationModel, Option<IsolationModel>); 16] = [
    (Bug::InventsElements, "garbage", ReadUncommitted, None),
    (Bug::AppliesTwice, "duplicates", ReadUncommitted, None),
    (Bug::AppliesEachStepAtOnce, "G0", ReadUncommitted, None),
    (Bug::AppliesAbortedWrites, "G1a", ReadCommitted, Some(ReadUncommitted)),
    (Bug::AppliesAbortedWrites, "dirty-update", ReadCommitted, None),
    (Bug::ShowsUncommittedWrites, "G1b", ReadCommitted, None),
    (Bug::ShowsUncommittedWrites, "G1c", ReadCommitted, None),
    (Bug::ShowsLaterSteps, "future-read", ReadCommitted, Some(ReadUncommitted)),
    (Bug::ForgetsLatestAppend, "incompatible-order", ReadCommitted, None),
    (Bug::HidesOwnWrites, "internal", ReadCommitted, Some(ReadUncommitted)),
    (Bug::ChecksNothing, "lost-update", SnapshotIsolation, None),
    (Bug::ReadsPastItsSnapshot, "G-single", SnapshotIsolation, Some(ReadCommitted)),
    (Bug::HasLaggingReplicas, "G-nonadjacent", SnapshotIsolation, None),
    (Bug::ChecksOnlyWrites, "G2-item", Serializable, Some(StrongSnapshotIsolation)),
    (
        Bug::TakesOldSnapshots,
        "G-single-process",
        StrongSessionSnapshotIsolation,
        Some(Serializable),
    ),
    (
        Bug::TakesOldSnapshotsForOthers,
        "G-single-realtime",
        StrongSnapshotIsolation,
        Some(StrongSessionSerializable),
    ),
];

#[test]
fn the_sound_store_satisfies_all_models() {
    for seed in 0..SEEDS {
        let history = run(None, seed, TRANSACTIONS);
        assert!(history.commits.len() > TRANSACTIONS / 3);
        for &model in IsolationModel::ALL {
            assert!(history.anomalies(model).is_empty(), "{model:?} with the seed {seed}");
        }
    }
}

#[test]
fn each_bug_shows_its_anomaly_and_keeps_the_weaker_model() {
    for (bug, name, broken, kept) in BUGS {
        let mut is_found = false;
        for seed in 0..SEEDS {
            let history = run(Some(bug), seed, TRANSACTIONS);
            is_found |= history.anomalies(broken).iter().any(|anomaly| anomaly.name() == name);
            if let Some(kept) = kept {
                let anomalies = history.anomalies(kept);
                assert!(anomalies.is_empty(), "{bug:?} with the seed {seed}: {anomalies:?}");
            }
        }
        assert!(is_found, "{bug:?} does not show {name}");
    }
}

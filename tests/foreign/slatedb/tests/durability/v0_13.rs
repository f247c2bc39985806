//! A release that collects fences like the rest of the log.

#[path = "programs.rs"]
mod programs;

use crate::{old_store::OldStore, property::Status};
use interregnum_tokio::Node;
use programs::{POLL, simulation};
use slatedb::config::{CompactorOptions, GarbageCollectorOptions};
use slatedb::{Db, DbIterator, DbReader, Error, object_store::ObjectStore};
use slatedb_0_13 as slatedb;
use std::sync::Arc;

fn object_store(node: Node<Status>) -> Arc<dyn ObjectStore> {
    Arc::new(OldStore(node.object_store()))
}

fn collector_options() -> GarbageCollectorOptions {
    GarbageCollectorOptions::default()
}

fn compactor_options() -> CompactorOptions {
    CompactorOptions { poll_interval: POLL, ..CompactorOptions::default() }
}

async fn put_durably(db: &Db, key: &str, value: &[u8]) -> Result<(), Error> {
    db.put(key, value).await.map(drop)
}

async fn scan_all(db: &DbReader) -> Result<DbIterator, Error> {
    db.scan::<&str, _>(..).await
}

const COLLECTED_FENCE: &str = "logged in place of the collected";
const COLLECTED_MANIFEST: &str = "the stored epoch is lower than the local epoch";
/// The same panic, after the compactor's task has caught it.
const COMPACTOR_PANIC: &str = "background task panicked. name=`compactor`";
/// Readers stop at the gap of `gap-in-log.json`, which this release also leaves.
const OTHER_LOSS: &str = "logged in a new object";

#[test]
fn random_faults_find_the_loss() {
    simulation()
        .lasting(programs::FAULT_TIME)
        .known_failures([COLLECTED_FENCE, COLLECTED_MANIFEST, OTHER_LOSS])
        .assert_holds(0..60);
}

#[test]
fn a_collected_fence_loses_a_write() {
    simulation()
        .scenario_file("scenarios/defects/collected-fence.json")
        .known_failures([COLLECTED_FENCE])
        .assert_holds(0..0);
}

#[test]
fn a_collected_manifest_causes_a_panic() {
    simulation()
        .scenario_file("scenarios/defects/collected-manifest.json")
        .known_failures([COMPACTOR_PANIC])
        .assert_holds(0..0);
}

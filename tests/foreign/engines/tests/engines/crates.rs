//! Random faults find known defects of published crates, and the releases with the fixes pass.

use crate::drivers::rust_driver;
use crate::seeds::{failure_of, seeds};
use crate::simulation;
use interregnum_linux::prelude::*;

/// A faulty release must fail within as many seeds as its successor must pass.
const SEEDS: u64 = 200;

const LOST: &str = "the data lacks an acknowledged operation";

/// Requires a failure whose explanation has all these texts, and prints it.
fn assert_fails_with(test: Simulation<Process>, texts: &[&str]) {
    let failure = failure_of(test, 0..SEEDS);
    println!("{failure}");
    for text in texts {
        assert!(failure.contains(text), "the failure lacks {text:?}");
    }
}

/// A full disk fails writes, but no syncs.
fn with_failed_writes(driver: Program) -> Simulation<Process> {
    simulation(driver).further_faults([ChaosKind::FullDisk])
}

/// `flush` calls `sync_file_range`, which promises nothing. Only a thread in the background syncs, twice in a second.
#[test]
fn sled_0_34_7_loses_flushed_batches() {
    assert_fails_with(simulation(rust_driver("faulty", "sled")), &[LOST, "`data/db` loses"]);
}

/// A header that names the new length of the file can survive without that length.
#[test]
fn redb_4_1_0_cannot_open_a_file_whose_growth_was_lost() {
    let panic = "assertion failed: storage.raw_file_len()? >= header.layout().len()";
    let rule = "A new length is durable only after a sync of the file";
    assert_fails_with(simulation(rust_driver("faulty", "redb")), &[panic, rule]);
}

#[test]
fn redb_5_0_1_is_durable() {
    simulation(rust_driver("sound", "redb")).assert_holds(seeds(SEEDS));
}

#[test]
fn atomicwrites_0_2_4_renames_unsynced_data() {
    assert_fails_with(
        simulation(rust_driver("faulty", "atomicwrites")),
        &["the data ends early", "A rename may survive without the unsynced data"],
    );
}

#[test]
fn atomicwrites_0_2_5_is_durable() {
    simulation(rust_driver("sound", "atomicwrites")).assert_holds(seeds(SEEDS));
}

/// `commit` ignores the error of a write to the journal, and the sync after it succeeds.
#[test]
fn fjall_3_1_6_acknowledges_a_batch_after_a_failed_write() {
    let test = with_failed_writes(rust_driver("faulty", "fjall"));
    assert_fails_with(test, &[LOST, "full disk on n0"]);
}

/// It has another defect: if a power failure takes a block from the middle of the last, unacknowledged batch, fjall reports a
/// wrong checksum instead of dropping that batch, and never opens again.
#[test]
fn fjall_3_1_9_loses_no_batch_after_a_failed_write() {
    with_failed_writes(rust_driver("sound", "fjall"))
        .known_failures(["JournalRecovery(ChecksumMismatch)"])
        .assert_holds(0..SEEDS);
}

/// The next life reads the unwritten batch from the cache, and appends to the journal. After a power failure, the journal
/// ends at that batch.
#[test]
fn fjall_3_1_9_loses_the_batches_after_a_failed_sync() {
    let test = simulation(rust_driver("sound", "fjall")).further_faults([ChaosKind::DiskError]);
    assert_fails_with(test, &[LOST, "`data/0.jnl` loses", "After a failed sync"]);
}

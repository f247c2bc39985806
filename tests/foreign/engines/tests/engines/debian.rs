//! Debian's builds of three mature engines raise no false alarm, and lose data once their syncs are off.

use crate::drivers::c_driver;
use crate::seeds::seeds;
use crate::simulation;
use interregnum_linux::prelude::*;

fn with_outages(library: &str) -> Simulation<Process> {
    simulation(c_driver(library)).random_faults([ChaosKind::Crash, ChaosKind::PowerLoss])
}

/// Returns a condition that always holds, but only a line with this text exercises. A test fails if no run does so.
fn prints(text: &'static str) -> impl Fn(&mut (), &Line) -> Option<bool> {
    move |(), line| line.text().contains(text).then_some(true)
}

#[test]
fn sqlite_is_durable() {
    with_outages("sqlite3")
        .line_invariant("checkpoints occur", (), prints("has made a checkpoint"))
        .assert_holds(seeds(500));
}

#[test]
fn lmdb_is_durable() {
    with_outages("lmdb").assert_holds(seeds(500));
}

#[test]
fn rocksdb_is_durable() {
    with_outages("rocksdb")
        .line_invariant("compactions occur", (), prints("has compacted"))
        .assert_holds(seeds(500));
}

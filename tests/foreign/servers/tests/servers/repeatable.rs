//! A seed gives one run, whatever surrounds it. Two processes run the same seeds, and differ in all these ways at once:
//!
//! | | first | second |
//! | --- | --- | --- |
//! | jobs | one | two |
//! | folder of the test's binary, the Rust server's binary and temporary files; working folder | those of cargo | a new one |
//! | a busy loop beside it | no | yes |

use crate::{TICKETS, etcd, redis, rust_server, seeds, tickets, zookeeper};
use etcd_client::GetOptions;
use interregnum_linux::prelude::*;
use interregnum_sim::outcome::verdict::{Verdict, judge};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::process::Command;
use std::{env, fs, thread};

/// This variable is set in the second process.
const SECOND: &str = "SERVER_SECOND_PROCESS";
const RESULT: &str = "fingerprints.txt";

/// Each run must have one of these verdicts.
fn fingerprints<M: Machine>(
    test: Simulation<M>,
    jobs: usize,
    allowed: &[Verdict],
) -> BTreeMap<u64, Fingerprint> {
    let system = register(test);
    let scenario = system.description().assumptions.cloned();
    let scenario = scenario.unwrap();
    let prepared = system.prepare(&scenario).unwrap();
    let run_share = |job| {
        let mut fingerprints = BTreeMap::new();
        for seed in seeds(50).skip(job).step_by(jobs) {
            let outcome = prepared.run(seed);
            let judgement = judge(&scenario, &outcome);
            assert!(allowed.contains(&judgement.verdict), "seed {seed}: {judgement:#?}");
            // A server that fails at its start would also repeat.
            let violation = outcome.violation.filter(|it| it.invariant == "programs run");
            assert!(violation.is_none(), "seed {seed}: {violation:#?}");
            fingerprints.insert(seed, outcome.fingerprint);
        }
        fingerprints
    };
    thread::scope(|scope| {
        let threads = Vec::from_iter((0..jobs).map(|job| scope.spawn(move || run_share(job))));
        threads.into_iter().flat_map(|thread| thread.join().unwrap()).collect()
    })
}

fn assert_repeats<M: Machine>(test: Simulation<M>, allowed: &[Verdict]) {
    if env::var_os(SECOND).is_some() {
        fs::write(RESULT, format!("{:?}", fingerprints(test, 2, allowed))).unwrap();
    } else {
        let first = fingerprints(test, 1, allowed);
        assert_eq!(BTreeSet::from_iter(first.values()).len(), first.len(), "seeds must differ");
        assert_eq!(format!("{first:?}"), result_of_second_process());
    }
}

/// Starts the running test again, from a new folder.
fn result_of_second_process() -> String {
    let folder = tempfile::tempdir().unwrap();
    let original = env::current_exe().unwrap();
    let copy = folder.path().join(original.file_name().unwrap());
    // If this process wrote the copies, a child of another test could inherit their descriptors, and they could not be executed.
    let mut copying = Command::new("cp");
    copying.arg(original).arg(TICKETS).arg(folder.path());
    assert!(copying.status().unwrap().success());
    let mut second = Command::new(copy)
        .args(["--exact", thread::current().name().unwrap()])
        .env(SECOND, "1")
        .env("TMPDIR", folder.path())
        .current_dir(&folder)
        .spawn()
        .unwrap();
    // This is the busy loop.
    while second.try_wait().unwrap().is_none() {}
    assert!(second.wait().unwrap().success());
    fs::read_to_string(folder.path().join(RESULT)).unwrap()
}

/// A run may be inconclusive. The test in `etcd.rs` limits their share.
#[test]
fn etcd_repeats() {
    assert_repeats(etcd::simulation(GetOptions::new()), &[Verdict::Passed, Verdict::Inconclusive]);
}

#[test]
fn redis_repeats() {
    assert_repeats(
        redis::with_sentinels(),
        &[Verdict::Passed, Verdict::Inconclusive, Verdict::Failed],
    );
}

#[test]
fn zookeeper_passes_and_repeats() {
    assert_repeats(zookeeper::simulation(), &[Verdict::Passed]);
}

#[test]
fn the_rust_server_repeats() {
    let binary = match env::var_os(SECOND) {
        Some(_) => env::current_dir().unwrap().join("tickets"),
        None => PathBuf::from(TICKETS),
    };
    assert_repeats(tickets::simulation(rust_server(binary)), &[Verdict::Passed]);
}

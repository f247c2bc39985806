//! Tests of what crashes and power failures do to the files of a program.

use crate::support::probe;
use interregnum_linux::prelude::*;
use interregnum_sim::scenario::{SeamSide, SeamTrigger};
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The seeds with which nothing may be lost.
const SEEDS: Range<u64> = 0..2;
/// A power failure may keep everything, so the search for a loss goes on for this many seeds.
const MAX_SEEDS: u64 = 20;
const DOWNTIME: Span = Span::millis(10);

fn loses(word: &'static str, counter: Program, faults: impl IntoIterator<Item = Fault>) -> bool {
    loses_with(SEEDS, word, counter, faults)
}

fn can_lose(word: &'static str, way: &str, faults: &[Fault]) -> bool {
    (0..MAX_SEEDS).any(|seed| loses_with(seed..seed + 1, word, counter(way), faults.to_vec()))
}

/// Returns true if any life of the counter finds less than the latest number that was printed after `word`.
///
/// A loss does not fail the simulation, because its investigation would take many runs.
fn loses_with(
    seeds: Range<u64>,
    word: &'static str,
    counter: Program,
    faults: impl IntoIterator<Item = Fault>,
) -> bool {
    let has_lost = Arc::new(AtomicBool::new(false));
    let shared = Arc::clone(&has_lost);
    Process::nodes(1, counter)
        .faults(faults)
        .line_invariant("a later life reads the number", 0, move |promised, line| {
            let (verb, number) = line.text().split_once(' ')?;
            let number: u32 = number.parse().ok()?;
            if verb == word {
                *promised = number;
            }
            if verb != "found" || line.life == Life(1) {
                return None;
            }
            shared.fetch_or(number < *promised, Ordering::Relaxed);
            Some(true)
        })
        .assert_holds(seeds);
    has_lost.load(Ordering::Relaxed)
}

fn counter(way: &str) -> Program {
    probe("files-counter").arg(way)
}

/// Returns two such faults, each while the counter sleeps.
fn twice(fault: fn(Target) -> Fault) -> [Fault; 2] {
    [250, 510].map(|millis| fault(Target::All).at(Span::millis(millis)).lasting(DOWNTIME))
}

#[test]
fn a_crash_loses_nothing() {
    for way in ["append", "map", "rename-unsynced"] {
        assert!(!loses("wrote", counter(way), twice(Fault::crash)), "{way}");
    }
}

/// The counter has printed its number by then, and `msync` has turned the change into a record that the crash drops.
#[test]
fn a_crash_within_a_step_keeps_changes_through_a_mapping() {
    let fault = at_seam(Fault::crash(Target::All), "write");
    assert!(!loses("wrote", counter("map-msync"), [fault]));
}

#[test]
fn a_power_failure_keeps_what_is_synced() {
    for way in
        ["append-fsync", "append-dsync", "append-sync", "map-msync", "map-fsync", "rename-synced"]
    {
        assert!(!loses("synced", counter(way), twice(Fault::power_loss)), "{way}");
    }
}

#[test]
fn a_power_failure_can_lose_what_is_not_synced() {
    for way in ["append", "append-range", "append-other-file", "map", "rename-unsynced"] {
        assert!(can_lose("synced", way, &twice(Fault::power_loss)), "{way}");
    }
}

#[test]
fn the_power_can_fail_between_a_write_and_its_sync() {
    let fault = at_seam(Fault::power_loss(Target::All), "sync");
    assert!(can_lose("wrote", "append-fsync", std::slice::from_ref(&fault)));
    assert!(!loses("synced", counter("append-fsync"), [fault]));
}

/// The counter panics if a sync fails. Otherwise the power fails before its next write hides the loss.
#[test]
fn a_failed_sync_is_reported() {
    for way in ["append-fsync", "map-msync", "rename-synced"] {
        let fault = Fault::full_disk(Target::All).at(Span::millis(150)).lasting(Span::millis(100));
        let power = Fault::power_loss(Target::All).at(Span::millis(260)).lasting(DOWNTIME);
        assert!(!loses("synced", counter(way).restarted(), [fault, power]), "{way}");
    }
}

/// Lets a fault begin just before the fourth time that the node reaches a seam.
fn at_seam(mut fault: Fault, seam: &str) -> Fault {
    fault.when =
        Some(SeamTrigger { seam: seam.to_owned(), side: SeamSide::Before, nth: 4, within: None });
    fault.lasting(DOWNTIME)
}

#[test]
fn only_a_power_failure_empties_the_folders_in_memory() {
    let script = "echo found $(ls /run/app /dev/shm /tmp 2> /dev/null)
        mkdir -p /run/app; touch /run/app/a /dev/shm/b /tmp/c; sync; exec sleep 1000";
    for (fault, expected) in [
        (Fault::crash(Target::All), "found /dev/shm: b /run/app: a /tmp: c"),
        (Fault::power_loss(Target::All), "found /dev/shm: /tmp: c"),
    ] {
        Process::nodes(1, Program::new("/bin/sh").args(["-c", script]))
            .faults([fault.at(Span::secs(1)).lasting(Span::millis(100))])
            .line_invariant("the right files are left", (), move |(), line| {
                if line.life == Life(1) { None } else { Some(line.text() == expected) }
            })
            .assert_holds(0..1);
    }
}

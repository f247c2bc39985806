//! Tests of the memory of the command, as Linux measures it.

#![cfg(target_os = "linux")]

use crate::fixtures::Folder;
use crate::process;
use serde_json::{Value, json};
use std::fs::File;
use std::process::Stdio;

/// Runs a command on a scenario that must pass. Returns the peak memory of the process in bytes, and its JSON result.
fn peak_bytes(subcommand: &str, scenario: &Value) -> (u64, Value) {
    let folder = Folder::with("scenario.json", scenario);
    // The process grows by 3 MiB in its last milliseconds, which samples can miss. GNU time gets the peak after the end.
    let mut command = process::piped("time");
    command.args(["--format=%M", "--output=peak", env!("CARGO_BIN_EXE_interregnum"), subcommand]);
    command.args(["scenario.json", "--jobs=1", "--format=json"]).current_dir(folder.path());
    // Huge pages would make the process grow in steps of 2 MiB.
    command.env("MIMALLOC_ALLOW_THP", "0");
    command.stdout(File::create(folder.join("result")).unwrap()).stderr(Stdio::null());
    assert!(command.status().expect("GNU time is installed").success(), "{scenario}");
    let peak_kib = folder.read_json("peak").as_u64().unwrap();
    (peak_kib << 10, folder.read_json("result"))
}

#[test]
#[ignore = "takes a minute (.ci/nightly long-tests)"]
fn memory_does_not_grow_with_the_length_of_a_run() {
    let hung_disk = json!({ "at": "1s", "hung_disk": { "target": { "node": 0 } } });
    for (system, workload, faults) in [
        ("disk-paxos", json!({ "repeats": "10%" }), json!([])),
        ("register", json!({ "blocks": 2, "writes": "80%" }), json!([hung_disk])),
    ] {
        let [short, long] = ["15m", "75m"].map(|duration| {
            let scenario = json!({
                "version": 1, "title": "t", "system": system, "workload": workload,
                "faults": faults, "duration": duration, "max_events": 1_000_000_000
            });
            peak_bytes("run", &scenario).0
        });
        assert!(long < short + (3 << 20), "{system}: {short} bytes, and then {long}");
    }
}

#[test]
#[ignore = "takes a minute (.ci/nightly long-tests)"]
fn bytes_per_state_is_the_memory_of_the_process() {
    let text = include_str!("../scenarios/explore/register/write-and-read.json");
    let (peak, result) = peak_bytes("explore", &serde_json::from_str(text).unwrap());
    let number = |field: &str| result["models"][0][field].as_u64().unwrap();
    let reported = number("bytes_per_state") * number("states");
    // The process needs up to 40 MiB without a search.
    assert!((peak - (40 << 20)..=peak).contains(&reported), "{reported} of {peak} bytes");
}

//! The sick clusters that must fail in every form, each with a sound twin that must pass.
//!
//! A cluster has four servers, of which any two are enough. The first two do the work, and faults hit only the others. Its
//! sickness follows a timetable, so that the right verdict is known without a protocol.

use serde_json::{Value, json};

/// The time within which each cluster promises to recover fully.
pub(crate) const LIMIT_MS: u64 = 2_000;

/// One seed in eight looks for a relapse.
pub(crate) const SEED: u64 = 7;

const FOR_GOOD: u64 = 1_000_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Symptom {
    Silence,
    OnlyReads,
    /// The second client gets no result.
    StuckClient,
    /// The servers exit by themselves, and serve nobody.
    Exits,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Sickness {
    pub(crate) symptom: Symptom,
    pub(crate) from_ms: u64,
    pub(crate) until_ms: u64,
}

pub(crate) struct Row {
    pub(crate) name: &'static str,
    pub(crate) sickness: Sickness,
    pub(crate) must_fail: bool,
    /// The fields of the scenario that all forms share.
    pub(crate) fields: Value,
}

/// `first_server` is the number of that node.
fn rows(first_server: u8, node_count: u8) -> Vec<Row> {
    use Symptom::*;
    let spares = [first_server + 2, first_server + 3];
    let crash = json!({ "at": "1s", "for": "200ms", "crash": { "target": { "node": spares[0] } } });
    let mut flapping = crash.clone();
    flapping["every"] = json!("1s");
    let loss = json!({ "at": "1s", "loss": { "ratio": "1%" } });
    let duplicates = json!({ "at": "1s", "duplication": { "ratio": "10%" } });
    let slowness = json!({ "at": "1s", "delay": { "extra": "2ms" } });
    let dead_spares = json!({ "at": "1s", "power_loss": { "target": { "nodes": spares } } });
    // The name, the fault, the seconds until the calm phase, the symptom, its beginning, and its ends in the two clusters.
    let table = [
        ("dies in the calm phase", &crash, 3, Silence, 2_900, [FOR_GOOD, 3_500]),
        ("dies after one answer", &crash, 3, Silence, 3_900, [FOR_GOOD, 4_500]),
        ("serves only reads after the faults", &crash, 3, OnlyReads, 2_900, [FOR_GOOD, 3_500]),
        ("serves only reads beside dead spares", &dead_spares, 7, OnlyReads, 2_000, [6_000, 3_500]),
        ("is dead beside a flapping spare", &flapping, 7, Silence, 2_000, [6_000, 3_500]),
        ("is dead under a small loss", &loss, 10, Silence, 2_000, [9_000, 3_500]),
        ("is dead under duplicates", &duplicates, 7, Silence, 2_000, [6_000, 3_500]),
        ("is dead under slowness", &slowness, 10, Silence, 2_000, [9_000, 3_500]),
        ("is dead beside dead spares", &dead_spares, 7, Silence, 2_000, [6_000, 3_500]),
        ("exits by itself", &dead_spares, 7, Exits, 2_000, [6_000, 2_000]),
        ("leaves one client stuck", &crash, 3, StuckClient, 2_000, [FOR_GOOD, 3_500]),
        (
            "recovers near its limit during the faults",
            &dead_spares,
            7,
            Silence,
            2_000,
            [4_400, 3_700],
        ),
        ("recovers near its limit after the faults", &crash, 3, Silence, 2_900, [5_300, 4_700]),
    ];
    let mut rows = Vec::new();
    for (name, fault, seconds, symptom, from_ms, ends) in table {
        for (until_ms, must_fail) in ends.into_iter().zip([true, false]) {
            let fields = json!({
                "version": 1, "cluster": { "nodes": node_count }, "faults": [fault], "duration": format!("{seconds}s"),
                "calm": { "healed": Vec::from_iter(0..node_count) },
            });
            rows.push(Row {
                name,
                sickness: Sickness { symptom, from_ms, until_ms },
                must_fail,
                fields,
            });
        }
    }
    rows
}

/// Runs each row whose symptom the form can have. `stalls` returns the description of the lack of progress, if there is one.
#[track_caller]
pub(crate) fn assert_column(
    first_server: u8,
    node_count: u8,
    impossible: &[Symptom],
    stalls: impl Fn(&Row) -> Option<String>,
) {
    let mut wrong = Vec::new();
    for row in rows(first_server, node_count) {
        if impossible.contains(&row.sickness.symptom) {
            continue;
        }
        match (stalls(&row), row.must_fail) {
            (None, true) => wrong.push(format!("a cluster that {} passes", row.name)),
            (Some(text), false) => {
                wrong.push(format!("the twin of one that {} fails: {text}", row.name))
            }
            _ => {}
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

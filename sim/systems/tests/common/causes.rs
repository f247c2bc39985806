//! Lines of a trace name their true causes, although writes fail and notices are lost.

use super::load;
use interregnum_sim::outcome::TraceLine;
use serde_json::{Value, json};

/// Returns each line of a kind with its cause.
fn with_causes(system: &str, faults: Value, kind: &str) -> Vec<(TraceLine, TraceLine)> {
    let loaded = load(system, json!({ "duration": "3s", "faults": faults })).unwrap();
    let mut lines = Vec::new();
    let outcome = loaded.prepared.trace(1, &mut |line| lines.push(line));
    assert_eq!(outcome.idle_faults, [0_usize; 0]);
    let cause = |line: &TraceLine| lines[usize::try_from(line.cause.unwrap()).unwrap()].clone();
    let of_kind = lines.iter().filter(|line| line.kind == kind);
    let pairs: Vec<_> = of_kind.map(|line| (line.clone(), cause(line))).collect();
    assert!(
        pairs.iter().any(|(line, _)| line.at_ns > 2_000_000_000),
        "no `{kind}` after the fault"
    );
    pairs
}

#[test]
fn a_durable_record_names_its_own_write() {
    let failed = json!({ "target": "all", "ratio": "30%", "only": "write" });
    for (system, fault) in [
        ("paxos", json!({ "at": "1s", "for": "300ms", "disk_error": failed })),
        ("disk-paxos", json!({ "at": "1s", "for": "500ms", "loss": { "ratio": "30%" } })),
    ] {
        for (line, cause) in with_causes(system, json!([fault]), "durable") {
            assert!(
                cause.kind == "written" && line.what.ends_with(&cause.what),
                "{line:?} {cause:?}"
            );
            assert!(line.at_ns - cause.at_ns < 1_000_000_000, "{line:?} {cause:?}");
        }
    }
}

#[test]
fn a_notice_names_its_own_sending() {
    let loss = json!({ "ratio": "50%", "only": { "links": "parts" } });
    let faults = json!([{ "at": "1s", "for": "500ms", "loss": loss }]);
    for (line, cause) in with_causes("leadership", faults, "noticed") {
        assert_eq!((&*cause.kind, cause.at_ns, cause.what), ("notified", line.at_ns, line.what));
    }
}

#[test]
fn an_answer_names_its_own_reply() {
    for (line, cause) in with_causes("leadership", json!([]), "answered") {
        assert_eq!((&*cause.kind, cause.what), ("replied", line.what));
    }
}

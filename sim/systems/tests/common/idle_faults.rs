//! A fault without an effect is explained by the reason that the run recorded.

use super::run;
use serde_json::{Value, json};

/// Returns the reason for a fault from 1 s to 1.2 s. The earlier fault, if there is one, lasts from 0.5 s to 1.5 s.
fn reason(earlier: Option<&Value>, mut fault: Value) -> String {
    fault["at"] = json!("1s");
    fault["for"] = json!("200ms");
    let mut faults = vec![fault];
    if let Some(mut earlier) = earlier.cloned() {
        earlier["at"] = json!("500ms");
        earlier["for"] = json!("1s");
        faults.push(earlier);
    }
    let (_, judgement) = run("paxos", json!({ "duration": "2s", "faults": faults }));
    let reason = judgement.reasons.iter().find(|reason| reason.starts_with("fault 0"));
    reason.map_or("", |reason| reason.split_once("had no effect: ").unwrap().1).to_owned()
}

#[test]
fn a_fault_that_missed_says_how() {
    let node = json!({ "node": 0 });
    let rarely = json!({ "target": node, "ratio": "1ppm" });
    let reads = json!({ "target": node, "ratio": "100%", "only": "read" });
    let when = json!({ "seam": "sync", "nth": 1000 });
    for (fault, expected) in [
        (json!({ "disk_error": rarely }), "its `ratio` hit no operation"),
        (json!({ "lost_write": rarely }), "its `ratio` hit no operation"),
        (json!({ "loss": rarely }), "its `ratio` hit no message"),
        (json!({ "rot": rarely }), "its `ratio` hit no record"),
        (
            json!({ "rot": { "target": node, "slots": [900_000, 900_001] } }),
            "the disk had no matching",
        ),
        (json!({ "rot": { "target": node } }), "no process read the damaged records"),
        (json!({ "disk_error": reads }), "no matching operation reached the disk"),
        (json!({ "clock_rate": { "target": node, "ppm": 0 } }), "the clock already had this rate"),
        (json!({ "crash": { "target": node, "after_effects": 900 } }), "no step had more effects"),
        (json!({ "crash": { "target": node }, "when": when }), "`sync` was not reached 1000 times"),
    ] {
        let reason = reason(None, fault);
        assert!(reason.starts_with(expected), "{expected}: {reason}");
    }
}

#[test]
fn a_fault_that_came_second_says_so() {
    let node = json!({ "target": { "node": 0 } });
    let [crash, pause, hung] = ["crash", "pause", "hung_disk"].map(|kind| json!({ kind: node }));
    let cut = json!({ "partition": { "isolate": { "node": 0 } } });
    let loss = json!({ "loss": { "ratio": "100%" } });
    let in_step = json!({ "crash": { "target": { "node": 0 }, "after_effects": 0 } });
    for (earlier, fault, expected) in [
        (&crash, &pause, "its target had already stopped"),
        (&crash, &in_step, "its target had already stopped"),
        (
            &crash,
            &hung,
            "its target had already stopped, and no matching operation reached the disk during the fault",
        ),
        (&pause, &pause, "another fault had already paused its target"),
        (&pause, &in_step, "its target took no step during the fault"),
        (&cut, &cut, "another fault had already cut its links"),
        (&loss, &loss, "each matching message was already lost"),
    ] {
        assert_eq!(reason(Some(earlier), fault.clone()), expected);
    }
}

#[test]
fn a_pause_that_a_crash_ends_says_so() {
    let faults = ["pause", "crash"]
        .map(|kind| json!({ "at": "1s", "for": "1s", kind: { "target": "all" } }));
    let (_, judgement) = run("paxos", json!({ "faults": faults }));
    assert!(judgement.reasons[0].contains("its target stopped before any"), "{judgement:?}");
}

#[test]
fn a_fault_after_a_violation_was_due_after_the_end() {
    let faults = json!([{ "at": "2s", "crash": { "target": { "node": 1 } } }]);
    let (outcome, _) =
        run("paxos", json!({ "mutant": "paxos/promise-not-durable", "faults": faults }));
    assert!(outcome.is_failed() && outcome.ended_before(0), "{:?}", outcome.caveats);
}

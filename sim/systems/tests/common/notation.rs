//! Short forms in scenario files, and the help for fields in the wrong place.

use super::{load, run};
use serde_json::{Value, json};

#[test]
fn unambiguous_short_forms_give_the_same_scenario() {
    let fields = |duration, seed: Value, delay: Value, heartbeat: Value| json!({ "duration": duration, "seed": seed, "network": { "delay": delay }, "settings": { "heartbeat": heartbeat } });
    let short = fields("1m30s", json!(42), json!("5ms"), json!("90ms"));
    let delay = json!({ "min": "5ms", "mean": "5ms", "max": "5ms" });
    let long = fields("90s", json!("0x2a"), delay, json!("90ms"));
    let [short, long] = [short, long].map(|fields| load("paxos", fields).unwrap().scenario);
    assert_eq!(json!(short), json!(long));
    assert_eq!(
        load("paxos", json!({ "title": null })).unwrap().scenario.title,
        "A scenario for paxos"
    );
}

#[test]
fn a_mistake_is_reported_once_and_with_the_right_place() {
    let mistakes = |fields| load("leadership", fields).unwrap_err();
    let too_many = mistakes(json!({ "cluster": { "nodes": 500, "groups": { "a": [5] } } }));
    assert_eq!(too_many.lines().count(), 1, "{too_many}");
    let nested =
        mistakes(json!({ "faults": [{ "at": "1s", "crash": { "target": "all", "for": "1s" } }] }));
    assert!(nested.contains("`for` belongs beside `crash`"), "{nested}");
    assert!(
        mistakes(json!({ "settings": { "roles": 2 } })).contains("`roles` belongs in `workload`")
    );
    let between = json!([{ "groups": ["east", "wets"], "delay": "1ms" }]);
    let groups = json!({ "east": [0], "west": [1] });
    let misspelt =
        mistakes(json!({ "cluster": { "groups": groups }, "network": { "between": between } }));
    assert!(
        misspelt.starts_with("network.between[0].groups[1]") && misspelt.contains("`west`"),
        "{misspelt}"
    );
    let crash = json!([{ "at": "1s", "for": "1ms", "every": "2ms", "crash": { "target": "all" } }]);
    assert!(mistakes(json!({ "faults": crash })).contains("add `duration`"));
    assert!(
        mistakes(json!({ "faults": crash, "duration": "1h" })).contains("expected at most 5000")
    );
}

#[test]
fn a_repeating_fault_becomes_ordinary_faults_that_give_the_same_run() {
    for (every, counts) in [(json!("1s"), 5..=5), (json!({ "mean": "400ms" }), 4..=25)] {
        let crash = json!({ "at": "1s", "for": "100ms", "every": every, "crash": { "target": { "random": 1 } } });
        let loaded = load("paxos-lease", json!({ "faults": [crash], "duration": "6s" })).unwrap();
        let explicit = loaded.prepared.explicit(1).unwrap();
        assert!(counts.contains(&explicit.faults.len()), "{}", explicit.faults.len());
        assert!(explicit.faults.iter().all(|fault| fault.every.is_none()));
        assert_eq!(
            run("paxos-lease", json!(explicit)).0.fingerprint,
            loaded.prepared.run(1).fingerprint
        );
    }
}

#[test]
fn only_the_listed_links_have_the_delay_of_the_table() {
    let served = |far_nodes: Value| {
        let cluster = json!({ "nodes": 3, "groups": { "all": [0, 1, 2], "far": far_nodes } });
        let network =
            json!({ "delay": "1ms", "between": [{ "groups": ["far", "far"], "delay": "100ms" }] });
        let (outcome, _) =
            run("paxos", json!({ "cluster": cluster, "network": network, "duration": "4s" }));
        outcome.counts["served"]
    };
    // With one slow link, each node still has a near majority.
    assert!(served(json!([0, 1])) > 5 * served(json!([0, 1, 2])));
}

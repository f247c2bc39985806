//! Tests the election on slow networks and disks, and with extreme settings. It either works, or a warning names the
//! setting.

use interregnum_election::register;
use interregnum_sim::registry::PreparedScenario;
use interregnum_sim::run::outcome::{Observed, Outcome};
use interregnum_sim::scenario::Scenario;
use serde_json::{Value, json};

fn prepare(mut fields: Value) -> Box<dyn PreparedScenario> {
    (fields["version"], fields["title"]) = (json!(1), json!("Unusual conditions"));
    fields["system"] = json!("election");
    register().prepare(&Scenario::from_json(fields).expect("a scenario")).expect("valid settings")
}

fn constant(time: &str) -> Value {
    json!({ "min": time, "mean": time, "max": time })
}

fn exercised(outcome: &Outcome, id: &str) -> u64 {
    outcome.properties.iter().find(|property| property.id == id).expect("a property").exercised
}

/// Asserts that `setting` causes a warning and a failure that names it, and that both end if it has `longer_value`.
fn assert_too_short(mut fields: Value, setting: &str, longer_value: &str) {
    let (prepared, path) = (prepare(fields.clone()), format!("settings.{setting}"));
    let warned: Vec<_> = prepared.warnings().into_iter().map(|warning| warning.path).collect();
    assert_eq!(warned, [path.as_str()]);
    let violation = (0..10).find_map(|seed| prepared.run(seed).violation).expect("a failure");
    assert!(violation.broken.as_ref().is_some_and(|why| why.contains(&path)), "{violation:?}");

    fields["settings"][setting] = json!(longer_value);
    let prepared = prepare(fields);
    assert_eq!(prepared.warnings(), []);
    for outcome in (0..3).map(|seed| prepared.run(seed)) {
        assert_eq!(outcome.observed, Observed::Held, "{:?}", outcome.violation);
        assert!(exercised(&outcome, "V11") > 0);
    }
}

#[test]
fn a_period_must_outlast_its_decision() {
    let on_network = |min, mean| {
        json!({
            "settings": { "substrate": "disk-paxos" },
            "network": { "delay": { "min": min, "mean": mean } },
            "workload": { "clients": 1 },
        })
    };
    assert_too_short(on_network("150ms", "200ms"), "grant", "10s");
    // Here a node leads now and then, for a moment.
    assert_eq!(prepare(on_network("187ms", "250ms")).warnings()[0].path, "settings.grant");
}

#[test]
fn candidates_that_ask_too_often_abort_each_other() {
    let fields = json!({ "network": { "delay": constant("300ms") } });
    assert_too_short(fields, "grant", "8s");
}

#[test]
fn a_leader_can_renew_faster_than_the_resource_stores_periods() {
    let fields = json!({
        "cluster": { "nodes": 1 },
        "settings": { "substrate": "paxos", "grant": "300ms", "check_every": "5ms" },
        "workload": { "clients": 10 },
        "disks": { "sync": constant("30ms") },
    });
    assert_too_short(fields, "check_every", "100ms");
}

#[test]
fn without_clients_no_service_is_due() {
    let outcome = prepare(json!({ "workload": { "clients": 0 } })).run(0);
    assert_eq!(outcome.observed, Observed::Held, "{:?}", outcome.violation);
    assert_eq!(exercised(&outcome, "V11"), 0);
}

/// V19 is not judged if the slowest decisions may outlast a period, and a single node knows its own periods.
#[test]
fn properties_that_cannot_fail_are_not_exercised() {
    let counts = |fields| {
        let outcome = prepare(fields).run(0);
        ["V19", "V20"].map(|id| exercised(&outcome, id))
    };
    assert_eq!(counts(json!({})), [1, 1]);
    assert_eq!(counts(json!({ "settings": { "grant": "300ms" } })), [0, 1]);
    assert_eq!(counts(json!({ "cluster": { "nodes": 1 } })), [1, 0]);
}

/// A decision takes 400 ms, so each period of 700 ms is over before the next one is decided.
#[test]
fn the_time_between_two_periods_of_one_node_has_no_leader() {
    let fields = json!({
        "cluster": { "nodes": 1 },
        "settings": { "grant": "700ms" },
        "disks": { "sync": constant("100ms") },
        "duration": "10s",
    });
    let counts = prepare(fields).run(0).counts;
    assert!(counts["ms_without_leader"] > 2_000, "{counts:?}");
}

#[test]
fn the_time_of_the_news_does_not_depend_on_calls() {
    let outcome = prepare(json!({ "workload": { "clients": 0 } })).run(0);
    let news = outcome.properties.iter().find(|property| property.id == "V20").expect("V20");
    assert!(news.took_ns.expect("a time") < news.bound_ns.expect("a bound") / 2, "{news:?}");
}

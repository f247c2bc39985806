//! Tests of nodes with other terms than the rest of the cluster, from the beginning or from a restart on.

use crate::support::{from_file, judged, mistakes, with};
use interregnum_sim::outcome::Observed;
use interregnum_sim::outcome::verdict::{Doubt, Verdict};
use serde_json::json;

const MIXED: &str = include_str!("../../../../scenarios/paxos-lease/kubernetes-47671.json");
const ROLLING: &str = include_str!("../../../../scenarios/paxos-lease/rolling-change.json");

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_lease_is_safe_while_terms_differ() {
    for text in [MIXED, ROLLING] {
        let differ = from_file(text);
        for seed in 0..20 {
            let (outcome, judgement) = judged(&differ, seed);
            assert_eq!(outcome.observed, Observed::Held, "{:?}", outcome.violation);
            assert_eq!(judgement.verdict, Verdict::Passed, "{judgement:?}");
        }
    }
}

/// A node that does not restart keeps the settings that it has read.
#[test]
fn a_run_is_inconclusive_if_no_node_reads_the_new_settings() {
    let rolling = from_file(ROLLING);
    let mut without_restart = with(&with(&rolling, "expect", json!({})), "faults", json!([]));
    without_restart["node_settings"] =
        json!([{ "nodes": [1], "from": "4s", "settings": { "grant": "1s" } }]);
    let (outcome, judgement) = judged(&without_restart, 1);
    assert_eq!(outcome.observed, Observed::Held, "{:?}", outcome.violation);
    assert_eq!(judgement.verdict, Verdict::Inconclusive);
    assert_eq!(judgement.reasons, ["n1 never read node_settings[0]: it did not start after 4s"]);
    assert_eq!(judgement.doubt, Some(Doubt::Firm));

    // Random faults may keep a node down until its next settings, and that must not spoil a whole campaign.
    without_restart["chaos"] = json!({ "for": "5s", "kinds": ["duplication"] });
    let mut judgements = (1..20).map(|seed| judged(&without_restart, seed).1);
    let unread = judgements.find(|it| it.reasons == judgement.reasons).unwrap();
    assert_eq!(unread.doubt, Some(Doubt::Undecided));
}

#[test]
fn a_mistake_in_node_settings_names_its_place() {
    let mixed = from_file(MIXED);
    for (settings, path) in [
        (json!({ "grant": "soon" }), "node_settings[0].settings.grant"),
        (json!({ "grnat": "1s" }), "node_settings[0].settings.grnat"),
        (
            json!({ "clock_rate_bound_ppm": 500_001 }),
            "node_settings[0].settings.clock_rate_bound_ppm",
        ),
    ] {
        let own = json!([{ "nodes": [2], "settings": settings }]);
        assert_eq!(mistakes(&with(&mixed, "node_settings", own))[0], path);
    }
}

//! Planted bugs of the host, used with a system outside the simulator's crate. The system only has to provide a
//! scenario for each.

use super::system::ToySystem;
use interregnum_sim::campaign::conformance;
use interregnum_sim::check::PlantedBug;
use interregnum_sim::registry::{Registry, register};

const fn planted_bug(
    id: &'static str,
    bug: &'static str,
    defect: &'static str,
    expected: &'static str,
    scenario: &'static str,
) -> PlantedBug {
    PlantedBug { id, bug, defect, expected, also: &[], scenario: Some(scenario), search: None }
}

pub(crate) const PLANTED_BUGS: &[PlantedBug] = &[
    planted_bug(
        "toy/host-acks-before-sync",
        "H1",
        "agents and workers learn that a number is durable before it is",
        "T1",
        r#"{ "version": 1, "title": "t", "system": "toy", "mutant": "toy/host-acks-before-sync",
             "cluster": { "nodes": 3 }, "expect": { "observed": "violated", "invariant": "T1" } }"#,
    ),
    planted_bug(
        "toy/host-drops-notices",
        "H3",
        "the worker never receives the number to store",
        "T2",
        r#"{ "version": 1, "title": "t", "system": "toy", "mutant": "toy/host-drops-notices",
             "cluster": { "nodes": 3 }, "expect": { "observed": "stalled", "invariant": "T2" } }"#,
    ),
    planted_bug(
        "toy/host-forges-facts",
        "H4",
        "facts are forged, but there are none",
        "T1",
        r#"{ "version": 1, "title": "t", "system": "toy", "mutant": "toy/host-forges-facts",
             "cluster": { "nodes": 3 }, "expect": { "observed": "violated", "invariant": "T1" } }"#,
    ),
];

/// The conformance test catches two of the planted bugs and reports everything else that is wrong with the toy system.
#[test]
fn conformance_reports_all_problems() {
    let toy =
        Registry::new().with(register(ToySystem { answers_early: false, has_one_key: false }));
    let files = [("a.json".to_owned(), "{".to_owned())];
    let problems = conformance(&toy, &files);
    let expected = [
        "toy/host-fires-timers-early: neither planted nor exempt",
        "toy/host-drops-facts: neither planted nor exempt",
        "toy/host-forges-facts: NeverDeviated; with it: held; without it: held",
        "a.json: this is not JSON: EOF while parsing an object",
    ];
    assert_eq!(problems, expected);

    let early =
        Registry::new().with(register(ToySystem { answers_early: true, has_one_key: false }));
    let problems = conformance(&early, &[]);
    assert!(
        problems.iter().any(|problem| problem.contains("toy of 3 nodes, seed 0: ")),
        "{problems:#?}"
    );
}

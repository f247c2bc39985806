//! The crate holds whatever happens, a seed always shows the same run, and planted bugs of its adapter are found.

use interregnum_foreign_raft::TikvRaft;
use interregnum_sim::campaign::conformance;
use interregnum_sim::outcome::Observed;
use interregnum_sim::prelude::{Registry, register};

const CHANGES: &str = include_str!("../scenarios/changes.json");

#[test]
fn the_adapter_is_what_every_system_must_be() {
    let files = [("changes.json".to_owned(), CHANGES.to_owned())];
    let faults = conformance(&Registry::new().with(register(TikvRaft)), &files);
    assert!(faults.is_empty(), "{faults:#?}");
}

#[test]
fn the_crate_holds_and_a_seed_always_shows_the_same() {
    let scenario = serde_json::from_str(include_str!("../scenarios/chaos.json")).unwrap();
    let prepared =
        register(TikvRaft).prepare(&scenario).unwrap_or_else(|wrong| panic!("{wrong:?}"));
    for seed in 0..200 {
        let run = prepared.run(seed);
        assert_eq!(run.observed, Observed::Held, "seed {seed}: {:?}", run.violation);
        assert_eq!(run, prepared.run(seed), "the same, to the last fingerprint");
    }
}

#[test]
fn the_crate_holds_while_its_members_change() {
    let scenario = serde_json::from_str(CHANGES).unwrap();
    let prepared =
        register(TikvRaft).prepare(&scenario).unwrap_or_else(|wrong| panic!("{wrong:?}"));
    let mut changes = 0;
    for seed in 0..200 {
        let run = prepared.run(seed);
        assert_eq!(run.observed, Observed::Held, "seed {seed}: {:?}", run.violation);
        changes += run.counts.get("member_changes").unwrap_or(&0);
    }
    assert!(changes > 300, "only {changes} changes were completed");
}

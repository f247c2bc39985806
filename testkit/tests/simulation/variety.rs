//! The variety of random faults, and what scenario files can say about a test: its assumptions, settings and classes.

use super::failure;
use interregnum_sim::registry::{LoadedScenario, load_scenario};
use interregnum_sim::scenario::{FaultKind, LocatedMistake, to_formatted_json};
use interregnum_testkit::prelude::*;
use serde_json::{Value, json};
use std::collections::BTreeSet;

#[derive(Clone, Debug, StableHash)]
enum Message {
    Heartbeat,
    StartView { view: u64 },
}

#[derive(Clone, Debug, PartialEq, StableHash)]
enum Request {
    Read,
    Write,
}

#[derive(Debug)]
struct Config {
    nodes: NodeSet,
    timeout: Span,
    view: u64,
}

/// Sends both messages after each timeout. After a restart, it answers only reads for a second.
#[derive(Debug)]
struct Replica {
    started_at: LocalTime,
    ignored_writes: u32,
}

#[machine]
impl Machine for Replica {
    type Config = Config;
    type Message = Message;
    type Call = Request;
    /// True if the reply is right.
    type Reply = bool;

    fn boot(config: &Config, _: &DiskImage<()>, cx: &mut Context<'_, Self>) -> Self {
        cx.arm((), Window::exactly(config.timeout));
        Self { started_at: cx.now(), ignored_writes: 0 }
    }

    fn step(&mut self, config: &Config, input: Input<Self>, cx: &mut Context<'_, Self>) {
        let is_recovering = cx.life() > Life(1) && cx.now().since(self.started_at) < Span::secs(1);
        match input {
            Input::Timer(()) => {
                cx.arm((), Window::exactly(config.timeout));
                cx.broadcast(config.nodes, Message::Heartbeat);
                cx.broadcast(config.nodes, Message::StartView { view: config.view });
            }
            Input::Message { message: Message::Heartbeat, .. } => cx.probe("heartbeat"),
            Input::Message { message: Message::StartView { view }, .. } => {
                cx.probe(if view == 1 { "first-view" } else { "later-view" })
            }
            Input::Call { call: Request::Write, .. } if is_recovering => self.ignored_writes += 1,
            Input::Call { call: Request::Write, .. }
                if cx.life().0 > 1 && cx.has_bug("read-only") => {}
            Input::Call { id, .. } => {
                let is_in_outage = is_recovering && self.ignored_writes >= 2;
                let is_stale = is_in_outage && cx.has_bug("stale-during-outage");
                cx.reply(id, !is_stale);
            }
            _ => {}
        }
    }
}

fn replicas(count: u8) -> Simulation<Replica> {
    Simulation::new(count, |_, nodes| Config { nodes, timeout: Span::millis(100), view: 1 })
        .clients(1, |turn| if turn.number % 2 == 0 { Request::Write } else { Request::Read })
        .reply_invariant("replies are right", (), |(), _, is_right| *is_right)
}

fn with_settings() -> Simulation<Replica> {
    replicas(3)
        .setting("timeout", Span::millis(50)..=Span::secs(1), |config, time| config.timeout = time)
        .setting("view", 0..=9, |config, view| config.view = view)
}

fn load(test: Simulation<Replica>, mut file: Value) -> Result<LoadedScenario, Vec<LocatedMistake>> {
    file["version"] = json!(1);
    file["system"] = json!("replica");
    load_scenario(file.to_string().as_bytes(), &Registry::new().with(register(test)))
}

fn probes(test: Simulation<Replica>, file: Value, name: &str) -> u64 {
    let outcome = load(test, file).unwrap().prepared.run(1);
    outcome.counts.get(&format!("probe:{name}")).copied().unwrap_or(0)
}

#[track_caller]
fn assert_mistake(test: Simulation<Replica>, file: Value, path: &str, part: &str) {
    let mistakes = load(test, file).unwrap_err();
    let [mistake] = &mistakes[..] else { panic!("{mistakes:?}") };
    assert_eq!(mistake.path, path);
    assert!(format!("{mistake:?}").contains(part), "{mistake:?}");
}

#[test]
fn only_a_client_that_gives_up_its_write_sees_a_stale_read_during_an_outage() {
    let test = || {
        replicas(1)
            .random_faults([ChaosKind::Crash, ChaosKind::Loss])
            .planted_bugs(["stale-during-outage"])
    };
    test().reads(|request| *request == Request::Read).assert_holds(400..460);
    failure(test(), 400..460, &["stale-during-outage` never acted"]);
}

#[test]
fn a_cluster_that_serves_only_reads_has_not_recovered_fully() {
    let test = || {
        replicas(1)
            .clients(2, |turn| if turn.client == 0 { Request::Write } else { Request::Read })
            .recovers_fully(Span::secs(10))
    };
    let verdict = |test: Simulation<Replica>, mutant: Option<&str>| {
        let crash = json!({ "at": "1s", "for": "10ms", "crash": { "target": "all" } });
        let file = json!({ "duration": "2s", "faults": [crash], "mutant": mutant });
        load(test.planted_bugs(["read-only"]), file).unwrap().prepared.run(1).violation
    };
    let with_reads = || test().reads(|request| *request == Request::Read);
    assert!(verdict(with_reads(), None).is_none());
    let violation = verdict(test(), Some("replica/read-only")).unwrap();
    assert!(violation.what.starts_with("client 0 is stuck"), "{violation:?}");
    let violation = verdict(with_reads(), Some("replica/read-only")).unwrap();
    assert!(violation.what.starts_with("only reads were served for 10s"), "{violation:?}");
}

#[test]
fn a_client_that_cannot_read_is_silent_and_then_goes_on() {
    let served = |faults: Value| {
        let file = json!({ "duration": "10s", "faults": faults });
        load(replicas(1), file).unwrap().prepared.run(1).counts["served"]
    };
    let all = served(json!([]));
    let half = served(json!([{ "at": "1s", "for": "5s", "reads_only": {} }]));
    assert!((all * 4 / 10..all * 6 / 10).contains(&half), "{half} of {all}");
}

#[test]
fn a_client_finds_its_reads_although_their_numbers_decide() {
    let test = replicas(1).reads(|request| *request == Request::Read);
    let file =
        json!({ "duration": "10s", "faults": [{ "at": "0s", "for": "10s", "reads_only": {} }] });
    let served = load(test, file).unwrap().prepared.run(1).counts["served"];
    assert!(served > 100, "{served}");
}

#[test]
fn only_clients_can_be_made_to_read() {
    let file = json!({ "faults": [{ "at": "1s", "reads_only": { "target": { "node": 0 } } }] });
    assert_mistake(replicas(1), file, "faults[0].reads_only.target", "hits only clients");
}

#[test]
fn a_written_plan_repeats_a_run_with_lasting_faults() {
    let random = load(replicas(3), json!({ "chaos": { "for": "1s" } })).unwrap().prepared;
    let mut swept_count = 0;
    for seed in 0..30 {
        let outcome = random.run(seed);
        if outcome.focus.is_some() {
            let plan = random.explicit(seed).unwrap();
            let file = serde_json::from_str(&to_formatted_json(&plan)).unwrap();
            let listed = load(replicas(3), file).unwrap().prepared;
            assert_eq!(listed.run(seed).fingerprint, outcome.fingerprint);
            swept_count += 1;
        }
    }
    assert!((10..=14).contains(&swept_count), "{swept_count}");
}

#[test]
fn a_fault_names_a_variant_of_the_messages() {
    let fault = Fault::loss(Target::All, 100).of_class("StartView");
    let file = json!({ "duration": "5s", "faults": [fault] });
    // The calm phase lasts for five timeouts.
    assert!(probes(replicas(3), file.clone(), "first-view") <= 3 * 3 * 7);
    assert!(probes(replicas(3), file, "heartbeat") >= 3 * 3 * 50);
    let misspelt = json!({ "faults": [Fault::clog(Target::All).of_class("StartViews")] });
    assert_mistake(replicas(3), misspelt, "faults[0].clog.only.class", "did you mean `StartView`?");
}

#[test]
fn a_file_inherits_the_assumptions_that_it_leaves_open() {
    let test = || {
        replicas(3)
            .any_size()
            .assumes_clocks(Ppm(10_000), WallClocks::StartWithin(Span::millis(20)))
            .edit_scenario(|scenario| scenario.disks.sync.mean.0 = Span::millis(7))
    };
    let open = load(test(), json!({ "chaos": { "for": "1s" } })).unwrap().scenario;
    assert_eq!(open.cluster.nodes, 3);
    assert_eq!(open.clocks.rate_ppm, 4_975);
    assert_eq!(open.clocks.wall_offset.0, Span::millis(10));
    assert_eq!(open.disks.sync.mean.0, Span::millis(7));

    let for_five = json!({ "faults": [Fault::crash(4.into()).at(Span::secs(1))] });
    assert_eq!(load(test(), for_five).unwrap().scenario.cluster.nodes, 5);

    let file =
        json!({ "cluster": { "nodes": 5 }, "clocks": { "rate_ppm": 0 }, "chaos": { "for": "5s" } });
    let given = load(test(), file).unwrap();
    assert_eq!(given.scenario.cluster.nodes, 5);
    assert_eq!(given.scenario.clocks.rate_ppm, 0);
    let mut errors = BTreeSet::new();
    for seed in 0..30 {
        for fault in given.prepared.explicit(seed).unwrap().faults {
            if let FaultKind::ClockRate(rate) = fault.kind {
                errors.insert(rate.ppm.unsigned_abs());
            }
        }
    }
    assert_eq!(errors.last(), Some(&4_975));

    let stored = serde_json::from_str(&to_formatted_json(&given.scenario)).unwrap();
    assert_eq!(load(test(), stored).unwrap().hash, given.hash);
}

#[test]
fn a_file_varies_a_setting() {
    let heartbeats =
        |settings| probes(with_settings(), json!({ "settings": settings }), "heartbeat");
    assert!(heartbeats(json!({ "timeout": "50ms" })) > heartbeats(json!({})) * 3 / 2);
    assert!(probes(with_settings(), json!({ "settings": { "view": 2 } }), "later-view") > 0);
}

#[test]
fn mistakes_in_settings_say_what_was_expected() {
    for (settings, path, part) in [
        (json!({ "timeout": "2s" }), "settings.timeout", "a time from \\\"50ms\\\" to \\\"1s\\\""),
        (json!({ "view": "1s" }), "settings.view", "a whole number from 0 to 9"),
        (json!({ "timeot": "1s" }), "settings.timeot", "did you mean `timeout`?"),
    ] {
        assert_mistake(with_settings(), json!({ "settings": settings }), path, part);
    }
}

#[test]
fn a_seed_draws_the_open_settings_from_their_ranges() {
    let file = json!({ "settings": { "view": 4 }, "chaos": { "for": "1s", "settings": "drawn" } });
    let prepared = load(with_settings(), file).unwrap().prepared;
    let mut timeouts = BTreeSet::new();
    for seed in 0..40 {
        let settings = prepared.explicit(seed).unwrap().settings;
        assert_eq!(settings["view"], 4);
        timeouts.insert(settings["timeout"].as_str().unwrap().to_owned());
    }
    assert!(
        timeouts.contains("50ms") && timeouts.contains("1s") && timeouts.len() > 10,
        "{timeouts:?}"
    );
}

#[test]
fn the_number_of_ready_nodes_follows_the_size() {
    for nodes in [3, 5] {
        let test = replicas(3).any_size().keeps_ready_by_size(|nodes| nodes / 2 + 1);
        let faults = [Fault::crash(Target::All).at(Span::secs(1))];
        let file = json!({ "cluster": { "nodes": nodes }, "faults": faults });
        let outcome = load(test, file).unwrap().prepared.run(1);
        assert_eq!(outcome.counts["crashed"], nodes / 2);
    }
}

#[test]
fn a_setting_of_one_kind_changes_the_nodes_of_that_kind() {
    let heartbeats = |timeout: &str| {
        let config = || Config { nodes: NodeSet::first(3), timeout: Span::millis(100), view: 1 };
        let range = Span::millis(50)..=Span::secs(1);
        let test = Simulation::<Replica>::of_kind("replica", 3, move |_, _| config())
            .setting_of::<Replica, _>("timeout", range, |config, time| config.timeout = time)
            .named("replica");
        let file = json!({ "version": 1, "system": "replica", "duration": "10s", "settings": { "timeout": timeout } });
        let registry = Registry::new().with(register(test));
        let loaded = load_scenario(file.to_string().as_bytes(), &registry).unwrap();
        loaded.prepared.run(1).counts["probe:heartbeat"]
    };
    assert!(heartbeats("100ms") > 5 * heartbeats("1s"));
}

//! The order of the calls that describe a test, and contradictions between them.

use super::*;
use interregnum_sim::cluster::rng::{RandomSource, SeededRng};
use interregnum_sim::scenario::{ChaosLimits, Duration, to_formatted_json};
use interregnum_sim::system::erased::DynSystem;
use interregnum_testkit::store::{Blob, Precondition, Request, RequestId, StoreMessage, faults};

type Call<M> = fn(Simulation<M>) -> Simulation<M>;

fn bare() -> Simulation<Node> {
    Simulation::<Node>::new(3, |_, _| answer).invariant("true", (), |(), _| true)
}

fn with_spares(test: Simulation<Node>) -> Simulation<Node> {
    test.members(2, |_| (0, NodeSet::first(3)), |_| Some(()))
}

fn crash_at(millis: u64) -> Fault {
    Fault::crash(1.into()).at(Span::millis(millis)).lasting(Span::millis(10))
}

/// Returns the scenario of a test, and the test itself.
fn scenario_of<M: Machine>(test: Simulation<M>) -> (Scenario, Simulation<M>) {
    let seen = test.description().assumptions.cloned();
    (seen.unwrap(), test)
}

/// Chooses some of the calls, and makes them in two random orders.
fn two_orders<M: Machine>(
    seed: u64,
    begin: fn() -> Simulation<M>,
    required: &[Call<M>],
    optional: &[Call<M>],
) -> [Simulation<M>; 2] {
    let mut rng = SeededRng::new(seed, RandomSource::Workload);
    let mut chosen = required.to_vec();
    for call in optional {
        if rng.word().is_multiple_of(2) {
            chosen.push(*call);
        }
    }
    [(); 2].map(|()| {
        chosen.sort_by_cached_key(|_| rng.word());
        chosen.iter().fold(begin(), |test, call| call(test))
    })
}

#[test]
fn any_order_of_calls_gives_the_same_scenario_and_the_same_run() {
    let optional: &[Call<Node>] = &[
        |test| test.random_changes(1),
        |test| test.changes([MemberChange::at(Span::millis(100)).adding(1)]),
        |test| test.local_clients(|_| ()),
        |test| test.random_faults([ChaosKind::Pause, ChaosKind::Loss]),
        |test| test.further_faults([ChaosKind::TornWrite]),
        |test| test.faults([crash_at(50)]),
        |test| test.assumes_clocks(Ppm(1000), WallClocks::StartWithin(Span::millis(8))),
        |test| test.starts_on(2030, 1, 1),
        |test| test.named("renamed"),
        |test| test.role("old", |node| node.number > 9),
        Simulation::ordered_links,
        Simulation::needs_all_nodes,
        |test| {
            test.edit_scenario(move |scenario| {
                scenario.faults.push(crash_at(200));
                scenario.max_events = 50_000;
                scenario.network.delay.min = Duration(Span::millis(2));
            })
        },
    ];
    let required: &[Call<Node>] = &[with_spares, |test| test.lasting(Span::millis(400))];
    for seed in 0..100 {
        let [one, other] = two_orders(seed, bare, required, optional).map(|test| {
            let (scenario, test) = scenario_of(test);
            let outcome = register(test).prepare(&scenario).unwrap().run(seed);
            (to_formatted_json(&scenario), outcome.fingerprint)
        });
        assert_eq!(one, other, "seed {seed}");
    }
}

/// Writes one object at its start, and keeps the reading of its wall clock.
#[derive(Debug)]
pub(super) struct StoreUser(WallTime);

#[machine]
impl Machine for StoreUser {
    type Message = StoreMessage;

    fn boot(_: &(), _: &DiskImage<Self::Record>, cx: &mut Context<'_, Self>) -> Self {
        let put = Request::Put("key".to_owned(), Blob::new("value"), Precondition::Always);
        let id = RequestId(cx.life(), 1);
        cx.send(ProcessId::main(NodeId(1)), StoreMessage::Request(id, put));
        Self(cx.wall())
    }

    fn step(&mut self, _: &(), _: Input<Self>, _: &mut Context<'_, Self>) {}
}

#[test]
fn the_clocks_of_nodes_and_of_the_store_begin_on_the_chosen_day() {
    let assert_start = |call: Call<Mixed<StoreUser>>, expected_seconds: i64| {
        call(Simulation::<StoreUser>::of_kind("writer", 1, |_, _| ()))
            .store()
            .random_faults([])
            .invariant("the times are right", (), move |(), cluster| {
                let (_, StoreUser(started)) = cluster.of::<StoreUser>().next()?;
                let modified = cluster.objects().get("key")?.modified;
                let is_right = |time: WallTime| time.0 / 1_000_000_000 == expected_seconds;
                Some(is_right(*started) && is_right(modified))
            })
            .assert_holds(0..2);
    };
    assert_start(|test| test, 1_700_000_000);
    assert_start(|test| test.starts_on(2038, 1, 19), 2_147_472_000);
    assert_start(|test| test.starts_on(1971, 1, 1), 31_536_000);
}

#[test]
fn any_order_of_calls_gives_the_same_kinds_and_faults_of_services() {
    let begin = || Simulation::<StoreUser>::of_kind("writer", 3, |_, _| ());
    let required: &[Call<Mixed<StoreUser>>] = &[
        Simulation::store,
        |test| test.service_faults([faults::LOST_ANSWER]),
        |test| test.kind::<StoreUser>("reader", 3, |_, _| ()),
        |test| test.needs("reader", 1),
        |test| test.role("any", |_| true),
    ];
    for seed in 0..20 {
        for test in two_orders(seed, begin, required, &[]) {
            assert_eq!(test.description().service_faults, [faults::LOST_ANSWER]);
            assert_eq!(test.target_words(), ["writer", "reader", "store", "any"]);
            assert_eq!(test.description().node_kinds[1].needed, 1);
        }
    }
}

#[test]
fn each_call_keeps_its_meaning_before_other_calls() {
    let members = |test| scenario_of(with_spares(test)).0.members();
    assert_eq!(members(bare()).random, 4);
    assert_eq!(members(bare().random_changes(1)).random, 1);
    let listed = members(bare().changes([MemberChange::at(Span::ZERO).adding(1)]));
    assert_eq!((listed.changes.len(), listed.random), (1, 0));

    let beyond =
        || bare().edit_scenario(move |it| it.chaos.as_mut().unwrap().limits = ChaosLimits::Beyond);
    for test in [beyond().further_faults([]), beyond().random_faults([ChaosKind::Crash])] {
        assert_eq!(scenario_of(test).0.chaos.unwrap().limits, ChaosLimits::Beyond);
    }

    let counting: Script = |node, input, cx| {
        if let Input::Call { id, .. } = input {
            cx.reply(id, 0);
            node.received.insert(NodeId(0), 1);
        }
    };
    with_spares(simulation(3, counting).local_clients(|_| ()))
        .random_changes(0)
        .random_faults([])
        .invariant("the last spare is called", (), |(), cluster| {
            (!cluster.get(NodeId(4))?.received.is_empty()).then_some(true)
        })
        .assert_holds(0..1);
}

#[test]
fn a_contradiction_names_both_calls_in_either_order() {
    let pairs: [(Call<Node>, Call<Node>, &str); 4] = [
        (
            |it| it.clients(1, |_| ()),
            |it| it.local_clients(|_| ()),
            "`clients` and `local_clients`",
        ),
        (
            |test| test.lasting(Span::secs(1)),
            |test| test.edit_scenario(move |it| it.duration = Some(Duration(Span::secs(9)))),
            "`lasting` and `edit_scenario` contradict each other, because they give `duration`",
        ),
        (
            |test| test.further_faults([ChaosKind::Rot]),
            |test| test.edit_scenario(move |it| it.chaos = None),
            "`further_faults` and `edit_scenario`",
        ),
        (
            |test| test.assumes_clocks(Ppm(100), WallClocks::MayStep),
            |test| test.edit_scenario(move |it| it.clocks.rate_ppm = 7),
            "`assumes_clocks` and `edit_scenario`",
        ),
    ];
    for (one, other, message) in pairs {
        failure(one(other(bare())), 0..1, &[message]);
        failure(other(one(bare())), 0..1, &[message]);
    }
    let emptied = bare().faults([crash_at(1)]).edit_scenario(move |it| it.faults.clear());
    // The closure sees the result of all other calls, so this is no contradiction.
    assert!(scenario_of(emptied.faults([crash_at(2)])).0.faults.is_empty());
    failure(bare().random_changes(1), 0..1, &["`random_changes` needs a call of `members`"]);
    let without_sockets = bare().socket_faults([SocketFault::TcpReset]);
    failure(
        without_sockets,
        0..1,
        &["`socket_faults` got `TcpReset`, but the nodes of this test have no sockets"],
    );
    let few = kinds::with_database(true).needs("worker", 1).needs_all_nodes();
    failure(few, 0..1, &["`needs` and `needs_all_nodes`"]);
}

#[test]
#[should_panic = "`starts_on` got 2025-02-29, expected a day of the years 1971 to 2200"]
fn a_day_that_does_not_exist_is_refused() {
    drop(bare().starts_on(2025, 2, 29));
}

#[test]
fn a_file_without_a_seed_gets_the_listed_faults_and_the_time() {
    let path = concat!(env!("CARGO_TARGET_TMPDIR"), "/without-a-seed.json");
    let write = |fields: &str| {
        let common = r#""version": 1, "title": "t", "system": "node", "cluster": { "nodes": 3 }"#;
        fs::write(path, format!("{{ {common}{fields} }}")).unwrap();
    };
    write("");
    let all_run = |_: &mut (), cluster: Cluster<'_, Node>| {
        cluster.all(|node| node.number < 3) || cluster.nodes().count() == 3
    };
    let file = || bare().invariant("all run", (), all_run).scenario_file(path);
    let late_crash = Fault::crash(1.into()).at(Span::millis(100)).lasting(Span::millis(100));
    failure(file().faults([late_crash]), 0..1, &["✘ 0.1000s  n1 crashes"]);
    let young = |_: &mut (), cluster: Cluster<'_, Node>| cluster.all(|node| node.number < 50);
    file().lasting(Span::millis(200)).invariant("young", (), young).assert_holds(0..1);
    failure(file().lasting(Span::secs(2)).invariant("young", (), young), 0..1, &["young"]);

    write(r#", "duration": "1s""#);
    file().lasting(Span::secs(1)).assert_holds(0..1);
    failure(file().lasting(Span::secs(2)), 0..1, &["`scenario_file` and `lasting`", path]);
}

#[test]
fn an_edit_sees_the_calls_after_it() {
    let postponed = bare().edit_scenario(|it| it.faults[0].at = Duration(Span::millis(700)));
    postponed
        .faults([crash_at(100)])
        .lasting(Span::secs(1))
        .invariant("n1 runs for long", (), |(), cluster| {
            let has_run_long = cluster.get(NodeId(0))?.number == 30;
            has_run_long.then_some(cluster.get(NodeId(1))?.number >= 29)
        })
        .assert_holds(0..1);
    let unlimited = bare().edit_scenario(|it| it.duration = None).lasting(Span::secs(1));
    failure(unlimited, 0..1, &["`lasting` and `edit_scenario`"]);
}

#[test]
fn a_test_that_is_based_on_a_file_must_catch_its_bugs_and_reach_its_rare_cases() {
    let path = concat!(env!("CARGO_TARGET_TMPDIR"), "/whole-test.json");
    fs::write(path, to_formatted_json(&scenario_of(idle(1)).0)).unwrap();
    let test = |script| simulation(1, script).invariant("true", (), |(), _| true);
    let with_bug = || test(|_, _, cx| assert!(!cx.has_bug("trips"))).based_on_file(path);
    with_bug().planted_bugs(["trips"]).assert_holds(0..10);
    failure(with_bug().planted_bugs(["typo"]), 0..10, &["`node/typo` never acted"]);
    let never = || test(|_, _, cx| cx.sometimes(false, "never"));
    failure(never().based_on_file(path), 0..10, &["exercised `sometimes: never`"]);
    never().planted_bugs(["typo"]).scenario_file(path).assert_holds(0..10);
}

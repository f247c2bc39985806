//! The verdicts and messages of tests. One machine serves most of them.

#[path = "../../src/store/bucket.rs"]
mod bucket;
mod budgets;
mod calls;
mod custom_clients;
#[path = "../../src/date.rs"]
mod date;
mod fast_paths;
mod full_recovery;
mod kinds;
mod load;
mod named_faults;
mod properties;
mod rare_paths;
mod recovery;
mod scripts;
mod shards;
mod sick_nodes;
mod transactions;
mod variety;

use interregnum_sim::check::CallsAnswered;
use interregnum_sim::outcome::verdict::{Verdict, judge};
use interregnum_sim::scenario::{Amount, Crash, FaultKind, RarePaths, Scenario};
use interregnum_testkit::prelude::*;
use std::collections::{BTreeMap, HashMap};
use std::fs;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

type Script = fn(&mut Node, Input<Node>, &mut Context<'_, Node>);

/// Ticks every 20 ms, and lets a function handle all inputs.
#[derive(Debug)]
struct Node {
    storage: Storage<Self>,
    number: u64,
    received: BTreeMap<NodeId, u64>,
}

const TICK: Window = Window::exactly(Span::millis(20));

#[machine]
impl Machine for Node {
    type Config = Script;
    type Message = u64;
    type Record = Stored<u64, u64>;
    type Reply = u64;

    fn boot(_: &Script, disk: &DiskImage<Self::Record>, cx: &mut Context<'_, Self>) -> Self {
        cx.arm((), TICK);
        if disk.iter().any(|(_, content)| *content == SlotContent::Damaged) {
            cx.sometimes(true, "a record is torn");
        }
        Self { storage: Storage::open(disk, cx), number: 0, received: BTreeMap::new() }
    }

    fn step(&mut self, script: &Script, input: Input<Self>, cx: &mut Context<'_, Self>) {
        let Some(input) = self.storage.step(input, cx) else { return };
        if let Input::Timer(()) = input {
            self.number += 1;
            cx.arm((), TICK);
        }
        script(self, input, cx);
    }
}

fn simulation(nodes: u8, script: Script) -> Simulation<Node> {
    Simulation::<Node>::new(nodes, move |_, _| script).lasting(Span::secs(2))
}

fn idle(nodes: u8) -> Simulation<Node> {
    simulation(nodes, |_, _, _| {})
}

fn answer(_: &mut Node, input: Input<Node>, cx: &mut Context<'_, Node>) {
    if let Input::Call { id, .. } = input {
        cx.reply(id, 0);
    }
}

/// Returns the path of a file in the report that the message of a failure names.
fn file_of_report(message: &str, name: &str) -> String {
    message.split("The report: ").nth(1).unwrap().trim().replace("index.html", name)
}

#[track_caller]
fn failure<M: Machine>(simulation: Simulation<M>, seeds: Range<u64>, parts: &[&str]) -> String {
    let panic = catch_unwind(AssertUnwindSafe(|| simulation.assert_holds(seeds))).unwrap_err();
    let message = *panic.downcast::<String>().unwrap();
    for part in parts {
        assert!(message.contains(part), "no `{part}` in: {message}");
    }
    message
}

#[test]
fn a_failure_names_its_evidence_its_seed_and_files_that_repeat_it() {
    let forgetful = || {
        idle(3).invariant("numbers grow", BTreeMap::new(), |last, cluster| {
            for (id, node) in cluster.nodes() {
                assert!(last.insert(id, node.number) <= Some(node.number), "{id} went back");
            }
        })
    };
    let repeat = "cargo test a_failure_names_its_evidence";
    let parts = [
        "`numbers grow` violated",
        "went back; at testkit/tests/simulation/main.rs:",
        "INTERREGNUM_SEED=0x",
        repeat,
        "to 1 fault",
        " crashes, for ",
        " restarts",
    ];
    let message = failure(forgetful(), 0..50, &parts);
    let page = &file_of_report(&message, "index.html");
    assert!(fs::read_to_string(page).unwrap().contains("numbers grow"));
    let (build, _) = page.split_once("/interregnum-failures/").expect(page);
    assert!(std::env::current_exe().unwrap().starts_with(build), "{page}");
    let reduced = page.replace("index.html", "reduced.json");
    failure(forgetful().scenario_file(&reduced), 0..0, &["went back"]);
    let mut short: Scenario = serde_json::from_slice(&fs::read(&reduced).unwrap()).unwrap();
    short.max_events = 1;
    fs::write(&reduced, serde_json::to_vec(&short).unwrap()).unwrap();
    failure(forgetful().scenario_file(&reduced), 0..0, &["inconclusive", "`max_events`"]);
    let edited = fs::read_to_string(&reduced).unwrap();
    failure(forgetful(), 0..50, &parts);
    let kept = format!("reduced-{:.8}.json", Fingerprint::of(&edited).to_string());
    let kept = page.replace("index.html", &kept);
    assert_eq!(fs::read_to_string(&kept).unwrap(), edited);
    fs::remove_file(kept).unwrap();
    forgetful().random_faults([ChaosKind::Pause]).assert_holds(0..20);
}

#[test]
fn an_invariant_sees_the_node_that_has_just_changed_even_as_the_300th_check() {
    let many =
        (0..299).fold(idle(1), |all, number| all.invariant(&number.to_string(), (), |(), _| true));
    let last = many.invariant("last", (), |(), cluster| cluster.all(|node| node.number != 1));
    failure(last.random_faults([]), 0..1, &["last violated", "at 20ms"]);
}

#[test]
fn each_property_that_fails_in_a_step_is_violated() {
    struct NoTick;
    const NO_TICK: Property = Property::invariant("T1", "no tick", "no timer fires");
    impl CheckRule<Node> for NoTick {
        const PROPERTIES: &[Property] = &[NO_TICK];
        const EVENTS: EventKinds = EventKinds::of(&[EventKind::Fired]);

        fn observe(&mut self, _: &Event<'_, Node>, _: View<'_, Node>, judge: &mut Judge) {
            judge.exercised(&NO_TICK);
            judge.fail(Failure::new(&NO_TICK, "a timer fires"));
        }
    }
    failure(idle(1).rule(|| NoTick).random_faults([]), 0..1, &["T1 violated"]);

    let is_new = |(): &mut (), cluster: Cluster<'_, Node>| cluster.all(|node| node.number == 0);
    let twins = idle(1).invariant("first", (), is_new).invariant("second", (), is_new);
    let message = failure(twins.random_faults([]), 0..1, &["first violated"]);
    let page = fs::read_to_string(file_of_report(&message, "index.html")).unwrap();
    let row = page.split("<tr").find(|row| row.contains(">second<")).unwrap();
    assert!(row.contains("violated"), "{row}");
}

#[test]
fn an_excused_failure_does_not_hide_one_that_is_held_back_after_it() {
    struct Both;
    const LIVE: Property = Property::liveness("T1", "live", "never true");
    const SAFE: Property = Property::invariant("T2", "safe", "never true");
    impl CheckRule<Node> for Both {
        const PROPERTIES: &[Property] = &[LIVE, SAFE];
        const EVENTS: EventKinds = EventKinds::of(&[EventKind::Fired]);

        fn observe(&mut self, _: &Event<'_, Node>, _: View<'_, Node>, judge: &mut Judge) {
            for property in [&LIVE, &SAFE] {
                judge.exercised(property);
                judge.hold_back(Failure::new(property, "a timer fires"));
            }
        }
    }
    let excused =
        idle(1).edit_scenario(move |scenario| scenario.beyond = vec![ChaosKind::ClockRate]);
    failure(excused.rule(|| Both), 0..1, &["T2 violated"]);
}

#[test]
fn a_test_fails_if_it_has_tested_nothing() {
    let all_down = idle(3).faults([Fault::crash(Target::All)]).invariant("true", (), |(), _| true);
    failure(all_down, 0..5, &["checked `true`"]);
    let rare = || simulation(1, |node, _, cx| cx.sometimes(node.number == 3, "three"));
    let true_one = |simulation: Simulation<Node>| simulation.invariant("true", (), |(), _| true);
    true_one(rare().sometimes("three")).assert_holds(0..20);
    failure(true_one(rare().sometimes("four")), 0..20, &["exercised `sometimes: four`"]);
    let never = simulation(1, |_, _, cx| cx.sometimes(false, "never"));
    failure(true_one(never), 0..20, &["exercised `sometimes: never`"]);
    failure(
        true_one(idle(1).clients(1, |_| ())),
        0..20,
        &["inconclusive", "no client was answered"],
    );
    failure(idle(1), 0..20, &["no invariant was exercised"]);
    failure(true_one(idle(1)).planted_bugs(["typo"]), 0..20, &["`node/typo` never acted"]);
    let harmless = simulation(1, |node, _, cx| node.number += u64::from(cx.has_bug("fast")));
    failure(true_one(harmless).planted_bugs(["fast"]), 0..20, &["no property caught"]);
}

#[test]
fn assertions_after_a_crash_in_the_same_step_do_not_count() {
    // The first effect of the step arms the timer.
    let script: Script = |node, _, cx| {
        let is_restarted = cx.life() > Life(1);
        cx.always(node.number != 3 || is_restarted, "not three");
        cx.send(ProcessId::main(NodeId(9)), 0);
    };
    let mut crash = Fault::crash(Target::All).at(Span::millis(50)).lasting(Span::millis(50));
    let parts = ["`always: not three` violated", "INTERREGNUM_SCENARIO="];
    let message = failure(simulation(1, script).random_faults([]), 0..1, &parts);
    let reduced = file_of_report(&message, "reduced.json");
    failure(simulation(1, script).scenario_file(reduced), 0..0, &parts[..1]);
    crash.kind = FaultKind::Crash(Crash { target: Target::All, after_effects: Some(1) });
    simulation(1, script).faults([crash.clone()]).assert_holds(0..5);
    // Without a second effect, the process lives on.
    let lives: Script = |node, _, cx| cx.always(node.number != 3, "not three");
    failure(simulation(1, lives).faults([crash]), 0..1, &["✘ 0.0600s"]);
}

#[test]
fn eventually_sees_the_healed_nodes() {
    let all_tick = |cluster: Cluster<'_, Node>| {
        cluster.nodes().count() == 2 && cluster.all(|node| node.number > 0)
    };
    let broken = || idle(3).faults([Fault::pause(Target::All)]);
    let two_healed =
        || broken().edit_scenario(move |scenario| scenario.calm.healed = Some(vec![0, 2]));
    two_healed().eventually("all tick", Span::secs(1), all_tick).assert_holds(0..10);
    failure(
        two_healed()
            .eventually("all tick", Span::millis(5), |cluster| cluster.any(|node| node.number > 9)),
        0..1,
        &["not true within 5ms", "healed nodes"],
    );
    let three = |cluster: Cluster<'_, Node>| cluster.nodes().count() == 3;
    broken().needs_all_nodes().eventually("three", Span::secs(1), three).assert_holds(0..10);
}

#[test]
fn ordered_links_keep_the_order_under_all_faults() {
    let script: Script = |node, input, cx| match input {
        Input::Message { from, message } => {
            cx.always(node.received.insert(from.node, message) < Some(message), "in order");
        }
        _ => {
            let number = u64::from(cx.life().0) << 32 | node.number;
            cx.broadcast(NodeSet::first(3), number);
        }
    };
    simulation(3, script).ordered_links().assert_holds(0..50);
    failure(simulation(3, script), 0..50, &["in order"]);
}

#[test]
fn a_hash_map_that_orders_messages_is_not_deterministic() {
    let script: Script = |_, input, cx| {
        let peers: HashMap<_, _> = NodeId::first(3).map(|node| (node, ())).collect();
        if let Input::Timer(()) = input {
            for node in peers.into_keys() {
                cx.send(ProcessId::main(node), 0);
            }
        }
    };
    failure(simulation(3, script), 0..200, &["one seed always gives the same run", "hash map"]);
}

#[test]
fn panics_and_mistakes_are_explained() {
    let panics = simulation(1, |node, _, _| assert!(node.number < 5, "five"));
    failure(panics, 0..5, &["a process panicked", "five"]);
    let led = || idle(3).role("leader", |node| node.number > 0).invariant("true", (), |(), _| true);
    failure(led().faults([Fault::crash("laeder".into())]), 0..5, &["did you mean `leader`"]);
    led().faults([Fault::crash("leader".into()).at(Span::secs(1))]).assert_holds(0..5);
    failure(led().edit_scenario(move |scenario| scenario.cluster.nodes = 5), 0..5, &["expected 3"]);
}

#[test]
fn storage_keeps_a_prefix_of_its_changes_with_all_synced_ones() {
    let script: Script = |node, input, cx| {
        let Input::Call { id, .. } = input else { return };
        let value = *node.storage.value();
        let entries = node.storage.entries();
        let last = entries.last().copied().unwrap_or(0);
        cx.always(entries.windows(2).all(|pair| pair[0] < pair[1]), "entries are in order");
        cx.always(last >= value || entries.is_empty(), "an entry is stored before its value");
        let number = value.max(last) + 1;
        if entries.len() > 5 {
            node.storage.truncate(0, cx);
        }
        node.storage.append(number, cx);
        node.storage.set(number, cx);
        node.storage.reply(id, number, cx);
    };
    use ChaosKind::*;
    simulation(1, script)
        .clients(3, |_| ())
        .sometimes("a record is torn")
        .client_times(Span::millis(3), Span::millis(50))
        .random_faults([Crash, PowerLoss, TornWrite, DiskError, SlowDisk])
        .reply_invariant("numbers grow", 0, |last, (), number| {
            std::mem::replace(last, *number) < *number
        })
        .assert_holds(0..200);
}

#[test]
fn each_kind_of_fault_has_a_valid_constructor_and_prints_as_in_a_file() {
    let target = || Target::from(1);
    let time = Span::millis(5);
    let plain = [
        Fault::crash,
        Fault::power_loss,
        Fault::pause,
        Fault::isolate,
        Fault::clog,
        Fault::torn_write,
        Fault::full_disk,
        Fault::hung_disk,
        Fault::dead_disk,
        Fault::blank_disk,
    ];
    let shares = [
        Fault::loss,
        Fault::duplication,
        Fault::rot,
        Fault::bad_sector,
        Fault::disk_error,
        Fault::lost_write,
        Fault::misdirected_write,
        Fault::stale_read,
    ];
    let times = [Fault::delay, Fault::clock_step, Fault::clock_step_back, Fault::slow_disk];
    let mut faults = vec![
        Fault::hold(target(), 50, time),
        Fault::slow(target(), 2),
        Fault::throttle(target(), 8_000),
        Fault::clock_rate(target(), 9),
        Fault::partition(vec![target()]),
    ];
    faults.extend(plain.map(|new| new(target())));
    faults.extend(shares.map(|new| new(target(), 50)));
    faults.extend(times.map(|new| new(target(), time)));
    assert!(
        ChaosKind::GENERAL
            .iter()
            .all(|kind| faults.iter().any(|fault| fault.chaos_kind() == Some(*kind)))
    );
    assert_eq!(format!("{:?}", faults[5]), r#"{"at":"0ns","crash":{"target":{"node":1}}}"#);
    let text = serde_json::to_vec(&Scenario { faults, ..Scenario::new("node") }).unwrap();
    let registry = Registry::new().with(register(idle(3).any_size()));
    interregnum_sim::registry::load_scenario(&text, &registry).unwrap();
}

#[test]
fn a_call_that_the_network_lost_explains_no_reply() {
    let counter = |script| {
        simulation(1, script)
            .clients(2, |_| ())
            .linearizable(0, |count, ()| std::mem::replace(count, *count + 1))
            .faults([Fault::loss(Target::client(1), 100)])
    };
    fn count<const SKIPPED: u64>(node: &mut Node, input: Input<Node>, cx: &mut Context<'_, Node>) {
        if let Input::Call { id, .. } = input {
            let next = node.received.entry(NodeId(0)).or_default();
            *next += u64::from(*next == SKIPPED);
            cx.reply(id, std::mem::replace(next, *next + 1));
        }
    }
    counter(count::<{ u64::MAX }>).assert_holds(0..4);
    failure(counter(count::<20>), 0..1, &["linearizable violated", "so 20 was expected"]);
    // A known failure is named by what has happened, and not by what should have.
    failure(counter(count::<20>).known_failures(["so 20"]), 0..1, &["new failure"]);
}

#[test]
fn faults_can_name_only_clients_that_exist_and_only_for_links() {
    let with = |fault| idle(3).clients(2, |_| ()).faults([fault]);
    failure(with(Fault::isolate(Target::client(2))), 0..1, &["there is no client 2"]);
    failure(with(Fault::crash(Target::client(0))), 0..1, &["can be named in a `partition`"]);
}

#[test]
fn one_served_client_does_not_stand_for_all() {
    let favours_first: Script = |node, input, cx| {
        let Input::Call { id, .. } = input else { return };
        if *node.received.entry(NodeId(0)).or_insert(id.0 >> 32) == id.0 >> 32 {
            cx.reply(id, 0);
        }
    };
    let time = Span::secs(1);
    let serving = |count| {
        simulation(1, favours_first).clients(count, |_| ()).random_faults([]).serves_within(time)
    };
    serving(1).serves_all_within(time).assert_holds(0..2);
    failure(serving(3).serves_all_within(time), 0..1, &["was not answered for 1s"]);
    let limit = BTreeMap::from([("clients_never_served".to_owned(), Amount::Count(1))]);
    let limited = serving(3).edit_scenario(move |scenario| scenario.expect.at_most = limit.clone());
    failure(limited, 0..1, &["too many `clients_never_served`: 2"]);
}

#[test]
fn liveness_waits_neither_for_a_removed_node_nor_for_replies_to_the_operator() {
    const ANSWERED: Property = Property::liveness("T1", "answered", "each call is answered");
    // The change is complete 200 ms after the calm phase has healed all three nodes.
    let committed =
        |node: &Node| (node.number, NodeSet::first(if node.number < 110 { 3 } else { 2 }));
    let ignores_operator: Script = |_, input, cx| match input {
        Input::Call { id, .. } if id.0 >> 32 < 2 => cx.reply(id, 0),
        _ => {}
    };
    simulation(3, ignores_operator)
        .clients(1, |_| ())
        .eventually("two are left", Span::secs(1), |cluster| cluster.nodes().count() == 2)
        .check(|| CallsAnswered::new(&ANSWERED, Span::millis(100)).with_earlier_calls())
        .members(0, committed, |_| Some(()))
        .changes([MemberChange::at(Span::secs(1)).removing(2)])
        .random_faults([])
        .assert_holds(0..2);
}

#[test]
fn a_healed_majority_that_cannot_serve_passes_only_with_a_required_count() {
    let too_few = || {
        let all = idle(3).needs_all_nodes().eventually("true", Span::secs(1), |_| true);
        all.invariant("safe", (), |(), _| true)
    };
    let mut scenario = Scenario::new("node");
    scenario.cluster.nodes = 3;
    scenario.calm.healed = Some(vec![0, 1]);
    let outcome = register(too_few()).prepare(&scenario).unwrap().run(0);
    assert_eq!(judge(&scenario, &outcome).verdict, Verdict::Inconclusive);
    scenario.expect.at_least.insert("safe".to_owned(), Amount::Count(1));
    assert_eq!(judge(&scenario, &outcome).verdict, Verdict::Passed);
}

#[test]
fn the_order_of_a_hash_map_in_a_description_hides_no_failure() {
    let quoting = idle(1).invariant("low", (), |(), cluster| {
        let map: HashMap<u8, u8> = (0..20).zip(0..).collect();
        cluster.all(|node| node.number < 3).then_some(()).ok_or(format!("saw {map:?}"))
    });
    failure(quoting, 0..5, &["low violated", "to 0 faults"]);
    let choosing = simulation(1, |node, _, _| {
        let map: HashMap<u64, ()> = (1..10_000).map(|key| (key * 1_000_003, ())).collect();
        node.received = (0..6).map(NodeId).zip(map.into_keys()).collect();
    });
    let choosing =
        choosing.invariant("low", (), |(), cluster| cluster.all(|node| node.number == 0));
    failure(choosing, 0..5, &["repeatable violated"]);
}

#[test]
fn a_panic_is_reduced_and_shown_with_its_place_and_its_planted_bug() {
    let script: Script = |_, _, cx| assert!(cx.life() == Life(1) || !cx.has_bug("trips"));
    let planted = simulation(1, script)
        .planted_bugs(["trips"])
        .edit_scenario(move |it| it.mutant = Some("node/trips".into()));
    let parts =
        [", at testkit/tests/simulation/main.rs:", "to 1 fault", "n0 before it panicked: Node {"];
    let message = failure(planted, 0..20, &parts);
    let marked =
        Vec::from_iter(message.lines().filter(|line| line.contains("the planted bug acts")));
    assert!(marked.len() == 1 && marked[0].trim().starts_with('✘'), "{message}");
}

#[test]
fn a_step_shows_the_change_of_the_machine_and_not_the_snapshot_of_its_storage() {
    let setting = simulation(1, |node, _, cx| node.storage.set(node.number, cx)).random_faults([]);
    let setting = setting.invariant("low", (), |(), cluster| cluster.all(|node| node.number < 33));
    failure(setting, 0..1, &["writes Set(33)", "[storage.value: 32 → 33, number: 32 → 33]"]);
}

#[test]
fn a_stall_names_whom_its_faults_hit_and_gives_no_row_to_routine_ticks() {
    let cut = serde_json::from_str(r#"{ "at": "1s", "partition": { "isolate": { "node": 0 } } }"#)
        .unwrap();
    let mute = idle(3).clients(1, |_| ()).needs_all_nodes().serves_within(Span::secs(1));
    let parts = [
        "loss on client 0",
        "nothing gets through between n0 and n1, n2",
        "n0 gets the call () from client 0: no visible effect",
        "has not answered client 0's",
        "`clients are served` was not met in time",
    ];
    let message = failure(mute.faults([Fault::loss(Target::client(0), 50), cut]), 0..1, &parts);
    assert!(!message.contains("wakes for its timer"), "{message}");
}

//! The states that properties see, when they count as exercised, and assertions without a `Context`.

use super::*;
use interregnum_assertions::{always, has_bug, sometimes};

#[test]
fn a_property_that_never_applies_fails_the_test() {
    let from_tick = |first: u64| {
        idle(1).invariant("old nodes are old", (), move |(), cluster| {
            cluster.any(|node| node.number >= first).then_some(true)
        })
    };
    from_tick(3).assert_holds(0..20);
    let parts = ["20 seeds 0x0..0x14 exercised `old nodes are old`", "never returned `Some`"];
    failure(from_tick(u64::MAX), 0..20, &parts);
    failure(idle(1).invariant("no", (), |(), _| Some(Err("a reason"))), 0..1, &["a reason"]);

    let replies = simulation(1, answer).clients(1, |_| ());
    let never = replies.reply_invariant("odd", (), |(), (), reply| (*reply > 0).then_some(true));
    failure(never, 0..20, &["exercised `odd`"]);
}

#[test]
fn a_property_may_apply_in_few_runs() {
    let counting_lives: Script = |node, _, cx| node.number = cx.life().0.into();
    let rare = simulation(1, counting_lives)
        .invariant("rare", (), |(), cluster| cluster.any(|node| node.number > 5).then_some(true));
    rare.assert_holds(0..50);
}

/// n0 grants its third tick to n1, and crashes right after it has sent the grant.
fn granting(script: Script) -> Simulation<Node> {
    simulation(2, script).faults([Fault::crash(0.into()).after("send").lasting(Span::secs(1))])
}

fn grant(node: &mut Node, input: &Input<Node>, cx: &mut Context<'_, Node>) -> bool {
    if let Input::Message { from, message } = input {
        node.received.insert(from.node, *message);
    }
    let grants = matches!(input, Input::Timer(())) && cx.me().node.0 == 0 && node.number == 3;
    if grants {
        cx.send(ProcessId::main(NodeId(1)), 3);
    }
    grants
}

fn was_granted(has_granted: &mut bool, cluster: Cluster<'_, Node>) -> Option<bool> {
    *has_granted |= cluster.get(NodeId(0)).is_some_and(|server| server.number == 3);
    (!cluster.get(NodeId(1))?.received.is_empty()).then_some(*has_granted)
}

#[test]
fn an_invariant_sees_the_state_of_a_step_that_ends_in_a_crash() {
    let test = granting(|node, input, cx| _ = grant(node, &input, cx));
    test.invariant("only grants arrive", false, was_granted)
        .invariant("a step is cut short", (), |(), cluster| Some(cluster.crashed()?.1.number == 3))
        .assert_holds(0..5);
    let test = granting(|node, input, cx| _ = grant(node, &input, cx));
    let never_cut_short = test.invariant("whole", (), |(), cluster| cluster.crashed().is_none());
    failure(never_cut_short, 0..1, &["n0 wakes for its timer: sends 3 to n1", "n0 crashes"]);
}

#[test]
fn a_state_with_a_dropped_write_is_shown_on_request_or_if_power_can_fail() {
    let script: Script = |node, input, cx| {
        if grant(node, &input, cx) {
            node.storage.set(3, cx);
        }
    };
    let value_stays = |highest: &mut u64, cluster: Cluster<'_, Node>| {
        let storage = &cluster.get(NodeId(0))?.storage;
        storage.is_ready().then(|| std::mem::replace(highest, *storage.value()) <= *highest)
    };
    granting(script).needs_all_nodes().invariant("stays", 0, value_stays).assert_holds(0..5);
    let grants = || granting(script).invariant("only grants arrive", false, was_granted);
    grants().shows_dropped_writes(true).assert_holds(0..5);
    let hidden = grants().random_faults([ChaosKind::PowerLoss]).shows_dropped_writes(false);
    failure(hidden, 0..20, &["`only grants arrive` violated"]);
    granting(script)
        .random_faults([ChaosKind::PowerLoss])
        .invariant("only grants arrive", false, was_granted)
        .assert_holds(0..20);
}

#[test]
fn code_without_a_context_can_assert_and_have_planted_bugs() {
    let script: Script = |node, _, _| {
        sometimes(node.number == 3, "three");
        always(node.number != 3 || !has_bug("miscounts"), "counts right");
    };
    let test = || simulation(1, script).sometimes("three").always("counts right");
    test().planted_bugs(["miscounts"]).assert_holds(0..10);
    failure(simulation(1, |_, _, _| always(false, "no")), 0..1, &["`always: no` violated"]);
    let asserts_and_crashes = granting(|node, input, cx| {
        always(cx.me().node.0 == 1 || cx.life() > Life(1) || node.number != 3, "may grant");
        grant(node, &input, cx);
    });
    failure(asserts_and_crashes, 0..1, &["`always: may grant` violated"]);
    // A property is no node, so it gets the right answer from code that it shares with one.
    let answers: Script = |_, input, cx| {
        if let Input::Call { id, .. } = input {
            cx.reply(id, has_bug("lies").into());
        }
    };
    simulation(1, answers)
        .clients(1, |_| ())
        .reply_invariant("right", (), |(), (), reply| *reply == u64::from(has_bug("lies")))
        .planted_bugs(["lies"])
        .assert_holds(0..10);
    // The test's own thread is no node.
    always(false, "outside");
    assert!(!has_bug("miscounts"));
}

#[test]
fn an_explanation_is_about_the_node_that_a_property_blames() {
    let counting = || {
        let last_stops = simulation(3, |node, _, cx| {
            if cx.me().node == NodeId(2) {
                node.number = 0;
            }
        });
        last_stops.random_faults([]).needs_all_nodes()
    };
    let by_search = counting()
        .eventually("all count", Span::secs(1), |cluster| cluster.all(|node| node.number > 0));
    let message = failure(by_search, 0..1, &["n2 differs from n0, n1", "on n2\n"]);
    assert!(message.find("n2 has armed") < message.find("n0 has armed").or(Some(usize::MAX)));
    let by_name = counting().eventually("n1 is happy", Span::secs(1), |cluster| {
        cluster.blame([NodeId(1)], "it has counted too far")
    });
    failure(by_name, 0..1, &["after the faults; it has counted too far", "on n1\n"]);
}

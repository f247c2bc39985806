//! The promise of `works_beside_sick_nodes`, and the seeds that go through all lasting faults.

use super::*;
use interregnum_sim::scenario::Duration;

const LIMIT: Span = Span::secs(1);

/// Each node sends its time with each tick. With `WAITS`, a node that hears a late peer answers only in every tenth tick. A dead
/// peer sends nothing, and so costs nothing.
fn replica<const WAITS: bool>(node: &mut Node, input: Input<Node>, cx: &mut Context<'_, Node>) {
    const SLOW_UNTIL: NodeId = NodeId(0);
    let millis = cx.wall().0.cast_unsigned() / 1_000_000;
    match input {
        Input::Timer(()) => cx.broadcast(NodeSet::first(3), millis),
        Input::Message { message, .. } if WAITS && message + 60 < millis => {
            node.received.insert(SLOW_UNTIL, node.number + 5);
        }
        Input::Call { id, .. } => {
            let is_slow = node.received.get(&SLOW_UNTIL) > Some(&node.number);
            if !is_slow || node.number.is_multiple_of(10) {
                cx.reply(id, 0);
            }
        }
        _ => {}
    }
}

fn cluster(script: Script) -> Simulation<Node> {
    simulation(3, script)
        .clients(3, |_| ())
        .client_times(Span::millis(5), Span::millis(30))
        .invariant("true", (), |(), _| true)
        .role("replica", |_| true)
        .recovers_fully(LIMIT)
        .edit_scenario(|scenario| scenario.clocks.wall_offset = Duration(Span::ZERO))
}

fn with_late_node(script: Script) -> Simulation<Node> {
    let late = Fault::delay(2.into(), Span::millis(100)).at(Span::millis(500));
    cluster(script).faults([late]).lasting(Span::secs(4))
}

#[test]
fn a_cluster_that_waits_for_a_late_node_is_worse_than_its_dead_twin() {
    with_late_node(replica::<true>).assert_holds(0..3);
    let parts = ["`sick nodes`", "after a crash of n2 instead"];
    failure(with_late_node(replica::<true>).works_beside_sick_nodes(&[]), 0..1, &parts);
    with_late_node(replica::<false>).works_beside_sick_nodes(&[]).assert_holds(0..3);
}

#[test]
fn a_sick_node_may_keep_a_role_that_the_test_names() {
    with_late_node(replica::<true>).works_beside_sick_nodes(&["replica"]).assert_holds(0..3);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn no_limit_runs_while_a_sick_node_has_its_role() {
    // The role lapses briefly after 1 s and ends after 3 s. This cluster copes 0.8 s later.
    let copes: Script = |node, input, cx| match node.number {
        ..185 => replica::<true>(node, input, cx),
        _ => replica::<false>(node, input, cx),
    };
    let test = |script, millis| {
        with_late_node(script)
            .role("founder", |node| matches!(node.number, ..50 | 56..150))
            .works_beside_sick_nodes(&["founder"])
            .lasting(Span::millis(millis))
    };
    test(copes, 4_200).assert_holds(0..1);
    test(copes, 5_500).assert_holds(0..1);
    failure(test(replica::<true>, 5_500), 0..1, &["`sick nodes`"]);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn the_calm_phase_can_wait_until_the_promise_is_judged() {
    let short = |script| with_late_node(script).works_beside_sick_nodes(&[]).lasting(LIMIT);
    let waits = |it: &mut Scenario| it.calm.waits_up_to = Some(Duration(Span::secs(3)));
    short(replica::<true>).assert_holds(0..1);
    failure(short(replica::<true>).edit_scenario(waits), 0..1, &["`sick nodes`"]);
    short(replica::<false>).edit_scenario(waits).assert_holds(0..1);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn random_faults_go_through_a_lasting_delay() {
    let random =
        |script| cluster(script).works_beside_sick_nodes(&[]).random_faults([ChaosKind::Delay]);
    failure(random(replica::<true>), 0..60, &["`sick nodes`"]);
    random(replica::<false>).assert_holds(0..60);
}

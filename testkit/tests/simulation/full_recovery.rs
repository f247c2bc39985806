//! The rules of `recovers_fully`. Each wrong protocol here keeps the promise of `serves_within`.

use super::*;

const LIMIT: Span = Span::secs(1);

fn served(script: Script) -> Simulation<Node> {
    simulation(3, script)
        .clients(3, |_| ())
        .invariant("true", (), |(), _| true)
        .serves_within(LIMIT)
}

#[test]
fn a_node_that_keeps_restarting_is_no_excuse() {
    // Each restart of a node keeps the others from answering for half a second.
    let script: Script = |node, input, cx| match input {
        Input::Timer(()) if node.number == 1 && cx.life() > Life(1) => {
            cx.broadcast(NodeSet::first(3), 0)
        }
        Input::Message { from, .. } => _ = node.received.insert(from.node, node.number + 25),
        _ if cx.me().node != NodeId(2)
            && node.received.values().all(|until| *until <= node.number) =>
        {
            answer(node, input, cx)
        }
        _ => {}
    };
    let restart = |number: u64| {
        Fault::crash(2.into()).at(Span::millis(300 * number)).lasting(Span::millis(100))
    };
    let flapping = |script| served(script).faults((1..20).map(restart)).lasting(Span::secs(6));
    failure(flapping(script), 0..3, &["are inconclusive", "clients waited for longer"]);
    failure(flapping(script).recovers_fully(LIMIT), 0..3, &["{n0, n1} are enough to serve"]);
    flapping(answer).recovers_fully(LIMIT).assert_holds(0..3);
}

#[test]
fn a_rare_path_is_off_during_a_long_wait_and_hides_no_dead_cluster() {
    // After the path, a node answers nothing for as many ticks as `REST` says.
    fn rests<const REST: u64>(node: &mut Node, input: Input<Node>, cx: &mut Context<'_, Node>) {
        if matches!(input, Input::Timer(())) && cx.rarely("rest") {
            node.received.insert(NodeId(0), node.number + REST);
        }
        if node.received.values().all(|until| *until <= node.number) {
            answer(node, input, cx);
        }
    }
    let test = |script: Script| {
        let with_path =
            |it: &mut Scenario| it.set_rare_paths(RarePaths::Listed(vec!["rest".to_owned()]));
        served(script)
            .recovers_fully(LIMIT)
            .random_faults([ChaosKind::Delay])
            .edit_scenario(with_path)
    };
    test(rests::<30>).assert_holds(0..5);
    failure(test(rests::<100_000>), 0..5, &["no client was answered", "rare path `rest`"]);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn random_faults_show_a_cluster_that_stays_slow() {
    let script: Script = |node, input, cx| match input {
        Input::Call { id, .. } if cx.life() > Life(1) => _ = node.received.insert(NodeId(0), id.0),
        Input::Timer(()) if node.number % 10 == 0 => {
            if let Some(id) = node.received.remove(&NodeId(0)) {
                cx.reply(CallId(id), 0);
            }
        }
        _ => answer(node, input, cx),
    };
    let busy = |script| served(script).client_times(Span::millis(5), Span::millis(300));
    busy(script).assert_holds(0..200);
    failure(busy(script).recovers_fully(LIMIT), 0..200, &["a fresh cluster serves at least"]);
    busy(answer).recovers_fully(LIMIT).assert_holds(0..200);
}

/// The condition is true from the start, and false again from the 100th step of n0 until its 105th.
#[test]
fn a_condition_that_must_stay_true_fails_if_it_is_false_again() {
    let is_quiet =
        |cluster: Cluster<'_, Node>| cluster.all(|node| !(100..105).contains(&node.number));
    let test = || served(answer).faults([]).lasting(Span::millis(100));
    test().eventually("quiet", Span::millis(1_500), is_quiet).assert_holds(0..2);
    test().eventually_always("quiet", Span::secs(3), is_quiet).assert_holds(0..2);
    let relapses = test().eventually_always("quiet", Span::millis(1_500), is_quiet);
    failure(relapses, 0..2, &["it is false again", "must stay true from 1.5s on"]);
    let never = test().eventually_always("quiet", Span::secs(1), |_| false);
    failure(never, 0..2, &["it was not true within 1s"]);
}

//! Nodes that recover, connections that break, and replies to an earlier life.

use super::*;

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_recovering_node_does_not_count_and_faults_leave_enough_others() {
    // After a restart, a node must hear from both others.
    let script: Script = |node, input, cx| match input {
        Input::Message { from, .. } => drop(node.received.insert(from.node, 0)),
        _ if cx.life() == Life(1) && node.number == 1 => {
            node.received.extend(NodeId::first(3).zip(0..))
        }
        _ if is_ready(node) => cx.broadcast(NodeSet::first(3), 0),
        _ => {}
    };
    fn is_ready(node: &Node) -> bool {
        node.received.len() >= 2
    }
    let diskless = || {
        simulation(3, script).eventually("two are ready", Span::secs(1), |cluster| {
            cluster.nodes().filter(|(_, node)| is_ready(node)).count() >= 2
        })
    };
    let one_crash = || diskless().faults([Fault::crash(1.into()).at(Span::secs(1))]);
    failure(one_crash(), 0..50, &["not true within"]);
    one_crash().ready_when(is_ready).assert_holds(0..50);
    failure(diskless().ready_when(is_ready), 0..50, &["not true within"]);
    diskless().ready_when(is_ready).keeps_ready(2).assert_holds(0..200);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_connection_loses_only_a_tail_and_both_ends_learn_of_it() {
    const BROKEN: u64 = u64::MAX;
    const RESTORED: u64 = u64::MAX - 1;
    // Each connection carries the numbers from 1. `received` also has the last sent one, at the peer's number plus 10.
    let script: Script = |node, input, cx| match input {
        Input::Message { from, message: BROKEN } => drop(node.received.insert(from.node, BROKEN)),
        Input::Message { from, message: RESTORED } => {
            node.received.extend([(from.node, 0), (NodeId(from.node.0 + 10), 0)]);
        }
        Input::Message { from, message } => {
            let last = node.received.insert(from.node, message).unwrap_or(0);
            cx.always(last == message - 1, "no gaps");
            cx.sometimes(last == 0 && node.number > 20, "a connection is used again");
        }
        _ => {
            for peer in NodeId::first(3) {
                let sent = node.received.entry(NodeId(peer.0 + 10)).or_default();
                *sent += 1;
                cx.send(ProcessId::main(peer), *sent);
            }
        }
    };
    let news = |news| if news == ConnectionNews::Broken { BROKEN } else { RESTORED };
    let is_whole = |node: &Node| node.received.values().all(|last| *last != BROKEN);
    simulation(3, script)
        .connections(news)
        .needs_all_nodes()
        .eventually("all are back", Span::secs(1), move |cluster| cluster.all(is_whole))
        .assert_holds(0..200);
    failure(simulation(3, script).ordered_links(), 0..200, &["no gaps"]);
}

#[test]
fn a_prefix_is_dropped_together_with_its_snapshot() {
    let script: Script = |node, _, cx| {
        let first = *node.storage.value();
        let count = node.storage.entries().len() as u64;
        cx.always(
            node.storage.entries().iter().copied().eq(first..first + count),
            "the log follows the snapshot",
        );
        cx.sometimes(node.number == 1 && first > 30, "a short log is read");
        match count {
            ..5 => node.storage.append(first + count, cx),
            _ => node.storage.drop_prefix(3, first + 3, cx),
        }
    };
    simulation(1, script).further_faults([ChaosKind::TornWrite]).assert_holds(0..100);
}

#[test]
fn an_old_reply_arrives_when_the_next_life_asks_with_its_number() {
    // n0 asks with its count of ticks. n1 adds its own, times 1,000.
    let script: Script = |node, input, cx| match (cx.me().node.0, input) {
        (0, Input::Timer(())) => cx.send(ProcessId::main(NodeId(1)), node.number),
        (0, Input::Message { message, .. }) if node.number == 9 && message % 1000 == 9 => {
            let is_fresh = cx.life() == Life(1) || message > 25_000;
            cx.always(is_fresh, "fresh");
        }
        (1, Input::Message { from, message }) => cx.send(from, 1000 * node.number + message),
        _ => {}
    };
    let restart = || {
        simulation(2, script)
            .faults([Fault::crash(0.into()).at(Span::secs(1)).lasting(Span::millis(5))])
    };
    restart().faults([Fault::duplication(0.into(), 100)]).assert_holds(0..10);
    for kind in [r#""duplication": { "ratio": "100%","#, r#""clog": {"#] {
        let text = format!(
            r#"{{ "at": "0s", {kind} "target": {{ "node": 0 }}, "only": {{ "class": "old-replies" }} }} }}"#
        );
        failure(
            restart().faults([serde_json::from_str(&text).unwrap()]),
            0..10,
            &["`always: fresh` violated"],
        );
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn clients_must_be_served_while_the_faults_do_not_change() {
    fn answer<const SERVERS: u8>(_: &mut Node, input: Input<Node>, cx: &mut Context<'_, Node>) {
        if let Input::Call { id, .. } = input
            && cx.me().node.0 < SERVERS
        {
            cx.reply(id, 0);
        }
    }
    fn without_first_node<M: Machine<Call = ()>>(test: Simulation<M>) -> Simulation<M> {
        let crash = Fault::crash(0.into()).at(Span::secs(2)).lasting(Span::secs(5));
        test.clients(2, |_| ()).faults([crash]).lasting(Span::secs(8)).serves_within(Span::secs(2))
    }
    let three = |script| without_first_node(simulation(3, script));
    failure(three(answer::<1>), 0..1, &["although the faults have not changed"]);
    three(answer::<3>).assert_holds(0..5);
    three(answer::<1>).needs_all_nodes().assert_holds(0..5);
    failure(three(answer::<1>).ready_when(|_| false), 0..5, &["are inconclusive", "was not ready"]);
    three(answer::<1>).edit_scenario(|it| it.calm.healed = Some(vec![0, 1])).assert_holds(0..5);
    let rests: Script = |node, input, cx| {
        if !(10..90).contains(&node.number) {
            answer::<1>(node, input, cx);
        }
    };
    let without_faults = simulation(1, rests).clients(2, |_| ()).random_faults([]);
    failure(
        without_faults.serves_within(Span::secs(1)),
        0..5,
        &["are inconclusive", "no fault acted"],
    );
    let script: Script = answer::<1>;
    let front = Simulation::<Node>::of_kind("front", 1, move |_, _| script);
    without_first_node(front.kind::<Node>("back", 3, move |_, _| script)).assert_holds(0..5);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn service_under_slowness_is_judged_only_if_the_test_asks_for_it() {
    /// Answers only while it has the echo of a recent tick from the other node.
    fn answer<const TICKS: u64>(node: &mut Node, input: Input<Node>, cx: &mut Context<'_, Node>) {
        let me = cx.me().node;
        match input {
            Input::Timer(()) => cx.send(ProcessId::main(NodeId(1 - me.0)), 2 * node.number),
            Input::Message { from, message } if message % 2 == 0 => cx.send(from, message + 1),
            Input::Message { message, .. } => drop(node.received.insert(me, message / 2)),
            Input::Call { id, .. }
                if node.received.get(&me).is_some_and(|tick| tick + TICKS > node.number) =>
            {
                cx.reply(id, 0);
            }
            _ => {}
        }
    }
    let test = |script| {
        let slow: Fault =
            serde_json::from_str(r#"{ "at": "1s", "delay": { "extra": "200ms" } }"#).unwrap();
        let test = simulation(2, script).clients(1, |_| ()).faults([slow]).lasting(Span::secs(9));
        test.needs_all_nodes().serves_within(Span::secs(2))
    };
    let asking =
        |script| test(script).serves_under_slowness(|slowness| slowness.round_trip().times(10));
    failure(test(answer::<10>), 0..2, &["are inconclusive", "no limit applies under the slowness"]);
    failure(asking(answer::<10>), 0..1, &["under this slowness the limit is"]);
    asking(answer::<100>).assert_holds(0..2);
}

//! Scripts, which drive the beginning of a run.

use super::*;

const N0: NodeId = NodeId(0);
const N1: NodeId = NodeId(1);
const SECOND: Span = Span::secs(1);

/// Node 0 sends the number of each tick to node 1, which remembers the latest one that has arrived. Both answer calls with their ticks.
fn pair() -> Simulation<Node> {
    simulation(2, |node, input, cx| match input {
        Input::Timer(()) if cx.me().node == N0 => cx.send(ProcessId::main(N1), node.number),
        Input::Message { from, message } => _ = node.received.insert(from.node, message),
        Input::Call { id, .. } => cx.reply(id, node.number),
        _ => {}
    })
}

fn latest(run: &ScriptedRun<'_, Node>) -> Option<u64> {
    run.node(N1).received.get(&N0).copied()
}

fn passes(test: Simulation<Node>) {
    test.random_faults([]).assert_holds(0..10);
}

#[test]
fn held_messages_arrive_when_they_are_released_and_never_if_they_are_discarded() {
    passes(pair().script("hold", |run| {
        let third = run.hold(|sent| *sent.message == 3);
        let fourth = run.hold(|sent| *sent.message == 4);
        let others = run.hold(|sent| ![3, 4].contains(sent.message));
        run.pass(SECOND);
        assert_eq!(latest(run), None);
        let held = Vec::from_iter(run.held(&third).iter().map(|it| (it.from.node, *it.message)));
        assert_eq!(held, [(N0, 3)]);
        assert!(run.held(&others).len() > 40);
        run.release(third);
        run.discard(fourth);
        run.until(Span::ZERO, |run| latest(run) == Some(3))?;
        run.pass(SECOND);
        assert_eq!(latest(run), Some(3));
        Ok(())
    }));
}

#[test]
fn a_message_of_two_holds_waits_for_both() {
    passes(pair().script("twice", |run| {
        let [first, second] = [(); 2].map(|()| run.hold(|_| true));
        run.pass(SECOND);
        run.release(first);
        run.pass(SECOND);
        assert_eq!(latest(run), None);
        run.release(second);
        run.until(Span::ZERO, |run| latest(run).is_some())
    }));
}

#[test]
fn on_an_ordered_link_no_message_overtakes_a_held_one() {
    let test = || {
        let never_falls = |last: &mut u64, cluster: Cluster<'_, Node>| {
            let number = *cluster.get(N1)?.received.get(&N0)?;
            Some(std::mem::replace(last, number) <= number)
        };
        pair().invariant("in order", 0, never_falls).script("third", |run| {
            let _until_the_end = run.hold(|sent| *sent.message == 3);
            run.pass(SECOND);
            assert_eq!(latest(run), Some(2));
            Ok(())
        })
    };
    passes(test().ordered_links());
    failure(test().random_faults([]), 0..10, &[" violated"]);
}

#[test]
fn a_script_begins_and_ends_faults_and_makes_calls() {
    passes(pair().script("restart", |run| {
        run.until(SECOND, |run| run.node(N1).number == 10)?;
        let crash = run.begin(Fault::crash(N1.into()));
        let lost = run.call(N1, ());
        run.pass(Span::secs(20));
        assert!(run.cluster().get(N1).is_none());
        run.end(crash);
        run.until(SECOND, |run| run.node(N1).number == 1)?;
        run.begin(Fault::pause(N1.into()).lasting(SECOND));
        let late = run.call(N1, ());
        assert!(run.until(Span::millis(900), |run| run.reply(late)).is_err());
        assert!(run.until(SECOND, |run| run.reply(late))? <= 2);
        assert_eq!(run.reply(lost), None);
        Ok(())
    }));
}

#[test]
fn properties_see_the_calls_of_a_script() {
    let twice = |run: &mut ScriptedRun<'_, Node>| {
        for _ in 0..2 {
            run.pass(SECOND);
            let call = run.call(N0, ());
            run.until(SECOND, |run| run.reply(call))?;
        }
        Ok(())
    };
    let test = || pair().random_faults([]).script("twice", twice);
    failure(test().linearizable(0, |_, ()| 0), 0..1, &["linearizable violated", "the script"]);
    passes(
        test()
            .reply_invariant("numbers grow", 0, |last, (), it| std::mem::replace(last, *it) < *it),
    );
}

#[test]
fn clients_and_faults_wait_for_the_end_of_the_script() {
    let never_called: Script = |node, input, cx| {
        if let Input::Call { id, .. } = input {
            let is_restarted = cx.life() > Life(1);
            cx.always(node.number >= 500 || is_restarted, "no early call");
            cx.reply(id, 0);
        }
    };
    let test = |starts_clients: bool| {
        let test = simulation(1, never_called).clients(1, |_| ()).always("no early call");
        test.script("wait", move |run| {
            if starts_clients {
                run.start_clients();
            }
            run.until(Span::secs(11), |run| run.node(N0).number == 500)?;
            assert_eq!(run.cluster().view().start_count(ProcessId::main(N0)), 1);
            Ok(())
        })
    };
    test(false).assert_holds(0..20);
    failure(test(true), 0..1, &["no early call"]);
}

#[test]
fn no_limit_of_service_applies_during_a_script_and_each_one_after_it() {
    // Node 0 serves only for 200 ms after it has heard of node 1.
    let needs_peer: Script = |node, input, cx| match input {
        Input::Timer(()) if cx.me().node == N1 => cx.send(ProcessId::main(N0), 0),
        Input::Message { .. } if !cx.has_bug("stays-deaf") || node.number < 100 => {
            node.received.insert(N1, node.number);
        }
        Input::Call { id, .. }
            if node.received.get(&N1).is_some_and(|at| at + 10 > node.number) =>
        {
            cx.reply(id, 0);
        }
        _ => {}
    };
    let test = simulation(2, needs_peer).needs_all_nodes().clients(1, |_| ());
    passes(test.recovers_fully(Span::secs(2)).planted_bugs(["stays-deaf"]).script(
        "silence",
        |run| {
            run.start_clients();
            run.call(N1, ());
            run.pass(SECOND);
            let all = run.hold(|_| true);
            run.pass(Span::secs(10));
            run.discard(all);
            Ok(())
        },
    ));
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_failure_after_a_script_is_reduced_and_repeated() {
    let test = || {
        // Only the script lets a node live for so long.
        let keeps_high_numbers = |was_high: &mut bool, cluster: Cluster<'_, Node>| {
            let is_high = cluster.get(N0)?.number >= 1000;
            Some(std::mem::replace(was_high, is_high) <= is_high)
        };
        idle(2).invariant("stays high", false, keeps_high_numbers)
    };
    test().assert_holds(0..50);
    let scripted = || {
        test().script("grow old", |run| {
            run.begin(Fault::pause(N1.into()).lasting(SECOND));
            run.until(Span::secs(30), |run| run.node(N0).number == 1000)
        })
    };
    let parts =
        ["`stays high` violated", "The script `grow old` drove the run until 20s.", "to 2 faults"];
    let message = failure(scripted(), 0..50, &parts);
    let reduced = file_of_report(&message, "reduced.json");
    failure(scripted().scenario_file(&reduced), 0..0, &parts[..1]);
    failure(test().scenario_file(&reduced), 0..0, &["`node` has no script `grow old`"]);
}

#[test]
fn a_failure_ends_a_script_that_ignores_its_errors() {
    let low = idle(1).invariant("low", (), |(), cluster| cluster.all(|node| node.number < 5));
    let endless = |run: &mut ScriptedRun<'_, Node>| loop {
        _ = run.until(SECOND, |_| false);
    };
    failure(
        low.script("endless", endless),
        0..1,
        &["low violated", "[number: 4 → 5]", "`endless` drove the run until the failure"],
    );
    let short = idle(1).edit_scenario(|scenario| scenario.max_events = 1000);
    failure(short.script("endless", endless), 0..1, &["`max_events`"]);
}

#[test]
fn a_panic_is_blamed_on_the_script_or_on_the_machine() {
    let asserting = idle(1).script("asserts", |run| {
        run.pass(SECOND);
        assert!(run.node(N0).number < 3, "too many ticks");
        Ok(())
    });
    let place = "too many ticks, at testkit/tests/simulation/scripts.rs:";
    failure(asserting, 0..1, &["the assertions of the script hold", place]);
    let tripping = simulation(1, |node, _, _| assert!(node.number < 3, "trips"));
    let waits = |run: &mut ScriptedRun<'_, Node>| run.until(SECOND, |_| false);
    failure(tripping.script("waits", waits), 0..1, &["n0 before it panicked"]);
}

#[test]
fn a_script_may_give_up_in_some_seeds_but_not_in_many() {
    let waits = |millis| {
        let test = pair().random_faults([]);
        test.script("first", move |run| {
            run.until(Span::millis(millis), |run| latest(run).is_some())
        })
    };
    let parts = ["20 of", "the script `first` gave up: it waited 1ms in vain, at testkit/tests/"];
    let message = failure(waits(1).invariant("never", (), |(), _| None::<bool>), 0..20, &parts);
    assert!(!message.contains("within the limits"), "{message}");
    let one_in_ten = pair().random_faults([]).script("most", |run| {
        run.until(SECOND, |run| latest(run).is_some())?;
        let is_chosen = run.cluster().view().now().0.is_multiple_of(10);
        if is_chosen { Err("by chance".to_owned()) } else { Ok(()) }
    });
    one_in_ten.assert_holds(0..200);
}

#[test]
fn a_fault_that_a_script_cannot_begin_is_named() {
    let begins = |fault: Fault| {
        idle(2).role("nobody", |_| false).script("begins", move |run| {
            run.begin(fault.clone());
            Ok(())
        })
    };
    for (fault, part) in [
        (Fault::crash("nobdy".into()), "did you mean `nobody`"),
        (Fault::crash("nobody".into()), "no node matched the target of its fault `crash`"),
        (Fault::crash(Target::from(7)), "cannot begin its fault `crash`"),
        (Fault::crash(N0.into()).at(SECOND), "use `pass`"),
        (Fault::clog(N0.into()), "needs `lasting`"),
    ] {
        failure(begins(fault), 0..4, &[part]);
    }
}

#[test]
fn the_calm_phase_waits_for_a_link_that_a_script_has_clogged() {
    let needs_peer: Script = |node, input, cx| match input {
        Input::Timer(()) if cx.me().node == N1 => cx.send(ProcessId::main(N0), 0),
        Input::Message { .. } => _ = node.received.insert(N1, node.number),
        Input::Call { id, .. }
            if node.received.get(&N1).is_some_and(|at| at + 10 > node.number) =>
        {
            cx.reply(id, 0);
        }
        _ => {}
    };
    let test = simulation(2, needs_peer).ordered_links().needs_all_nodes().clients(1, |_| ());
    let test = test.serves_within(Span::secs(2)).script("clog", |run| {
        let clog = run.begin(Fault::clog(N1.into()).lasting(Span::secs(60)));
        run.pass(SECOND);
        run.end(clog);
        Ok(())
    });
    test.random_faults([ChaosKind::Pause]).assert_holds(0..5);
}

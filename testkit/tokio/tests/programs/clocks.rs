//! Clocks and timers behave like those of a real runtime.

use super::*;
use interregnum_sim::check::{CheckRule, Judge, Property, View};
use interregnum_sim::cluster::event::{Event, EventKind, EventKinds};
use std::sync::LazyLock;
use std::time::{Instant, SystemTime};

#[test]
fn a_sleep_ends_after_its_deadline_and_never_on_it() {
    as_in_a_real_runtime(async || {
        let mut exact_count = 0;
        for _ in 0..10 {
            let start = Instant::now();
            sleep(5).await;
            if start.elapsed() <= Duration::from_millis(5) {
                exact_count += 1;
            }
        }
        let deadline = Instant::now() + Duration::from_millis(20);
        while Instant::now() <= deadline {
            tokio::time::sleep_until(deadline.into()).await;
        }
        exact_count
    });
}

#[test]
fn clocks_move_while_a_job_works() {
    as_in_a_real_runtime(async || {
        let before = SystemTime::now();
        tokio::task::spawn_blocking(|| ()).await.unwrap();
        before < SystemTime::now()
    });
}

#[test]
fn a_job_without_a_span_takes_time() {
    as_in_a_real_runtime(async || {
        let _guard = own_subscriber();
        let before = Instant::now();
        let [first, second] = [(); 2].map(|()| tokio::task::spawn_blocking(Instant::now));
        [before < first.await.unwrap(), before < second.await.unwrap()]
    });
}

#[test]
fn the_result_says_if_jobs_had_to_keep_their_order() {
    let output = output_of("without_a_span_takes_time", &[]);
    assert!(output.contains("blocking jobs could not overtake"), "{output}");
}

#[test]
fn a_finite_loop_may_read_the_clock_often() {
    let main = async |node| see(node, (0..1_100_000).map(|_| Instant::now()).max().is_some());
    seeing(1, main, &["true"]).assert_holds(0..1);
}

#[test]
fn an_instant_in_a_static_stands_for_the_start_of_each_life() {
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    let main = async |node| {
        LazyLock::force(&START);
        sleep(1500).await;
        see(node, START.elapsed().as_secs());
    };
    let crash = Fault::crash(Target::All).at(Span::secs(1)).lasting(Span::secs(1));
    seeing(3, main, &["1"]).faults([crash]).assert_holds(0..5);
}

#[test]
fn nodes_that_start_together_read_different_wall_clocks() {
    let main = async |node| see(node, SystemTime::now());
    let differ = |cluster: Cluster<'_, Tokio<Seen>>| {
        std::collections::BTreeSet::from_iter(cluster.nodes().map(|(_, seen)| &seen[0])).len() == 3
    };
    let test = Tokio::nodes(3, main).needs_all_nodes().random_faults([]);
    test.eventually("the readings differ", Span::secs(1), differ).assert_holds(0..5);
}

#[test]
fn rules_and_the_test_of_readiness_read_simulated_clocks() {
    /// The test begins one year after 1970.
    fn assert_simulated(expected: Duration) {
        let passed = SystemTime::UNIX_EPOCH.elapsed().unwrap() - Duration::from_hours(365 * 24);
        assert!(passed.abs_diff(expected) < Duration::from_millis(10), "{passed:?} have passed");
    }
    struct Clocks;
    impl CheckRule<Tokio<Seen>> for Clocks {
        const PROPERTIES: &'static [Property] = &[Property::invariant("C", "C", "")];
        const EVENTS: EventKinds = EventKinds::of(&[EventKind::Booted, EventKind::Calm]);

        fn observe(
            &mut self,
            _: &Event<'_, Tokio<Seen>>,
            view: View<'_, Tokio<Seen>>,
            judge: &mut Judge,
        ) {
            assert_simulated(Duration::from_nanos(view.now().0));
            judge.exercised(&Self::PROPERTIES[0]);
        }
    }
    // The calm phase asks, long after the last step of the node.
    let is_ready = |_: &Tokio<Seen>| {
        assert_simulated(Duration::from_secs(1));
        true
    };
    let pause = Fault::pause(Target::All).at(Span::millis(50)).lasting(Span::millis(100));
    let test = Tokio::nodes(1, async |_: Node<Seen>| sleep(100).await).faults([pause]);
    let test = test.starts_on(1971, 1, 1);
    test.lasting(Span::secs(1)).ready_when(is_ready).rule(|| Clocks).assert_holds(0..1);
}

#[test]
fn a_property_reads_the_clocks_of_the_node_that_it_looks_at() {
    fn readings() -> String {
        format!("{:?} {:?}", Instant::now(), SystemTime::now())
    }
    let main = async |node: Node<Seen>| {
        sleep(3000).await;
        node.show(|seen| seen.push(readings()));
    };
    let restart = Fault::crash(1.into()).at(Span::secs(1)).lasting(Span::millis(500));
    let test = Tokio::nodes(2, main).needs_all_nodes().random_faults([]).faults([restart]);
    test.lasting(Span::secs(6))
        .invariant("the clocks agree", [false; 2], |is_checked, cluster| {
            let (id, seen) =
                cluster.nodes().find(|(id, seen)| !is_checked[id.index()] && !seen.is_empty())?;
            is_checked[id.index()] = true;
            Some(seen[0] == readings())
        })
        .assert_holds(0..3);
}

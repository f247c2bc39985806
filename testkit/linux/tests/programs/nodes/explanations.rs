//! Failures are explained by what programs have done with their files, and hangs by what their threads wait for.

use super::*;
use interregnum_sim::campaign::reduction::{Reduction, faults_and_events};
use interregnum_sim::run::monitor::NoMonitor;
use interregnum_sim::scenario::to_formatted_json;

fn without_line(program: Program, text: &'static str) -> Simulation<Process> {
    Process::nodes(1, program)
        .line_invariant("no such line", (), move |(), line| Some(line.text() != text))
}

#[test]
fn steps_show_operations_on_files_instead_of_sectors() {
    let script = "printf %0600d 7 > new; sync new; mv new data; read -r all < data; rm data; echo done; sleep 100";
    let parts = [
        "creates `new`",
        "(600 bytes) to `new`",
        "syncs `new`",
        "renames `new` to `data`",
        "removes `data`",
    ];
    let message = failure(without_line(shell(script), "done").random_faults([]), &parts);
    assert!(!message.contains("Data("), "{message}");
}

#[test]
fn a_crash_before_a_write_keeps_that_write_out_of_the_steps() {
    let script = "if [ -e first ]; then echo again; fi; echo 1 > first; sleep 1; echo 2 >> first; mv first second; sleep 100";
    let crash = Fault::crash(Target::All).before("rename").lasting(Span::millis(1));
    let message = failure(
        without_line(shell(script), "again").faults([crash]),
        &[r#"writes "2\n" to `first`"#, "crashes"],
    );
    assert!(!message.contains("renames"), "{message}");
}

#[test]
fn a_deadlock_names_each_thread_its_function_and_the_holder() {
    let test = without_faults(probe("node_deadlocks"));
    let test =
        test.eventually("it ends", Span::secs(5), |cluster| cluster.all(Process::has_finished));
    let parts = [
        "the thread `flusher` waits since",
        "which the thread `probe` holds. It waits in `probes::nodes::flush`",
        "prints `flushing`",
        "the thread `probe` waits since",
        "for a mutex at 0x",
    ];
    failure(test, &parts);
}

#[test]
fn a_cycle_of_mutexes_fails_the_run_unless_a_wait_has_a_timeout() {
    let test = |variant| {
        let program = probe("node_takes_two_mutexes").arg(variant).may_finish();
        let test = without_faults(program);
        test.eventually("it ends", Span::secs(5), |cluster| cluster.all(Process::has_finished))
    };
    failure(
        test("endless"),
        &["has a deadlock", "the thread `evictor`, in `probes::nodes::evict`"],
    );
    test("timed").assert_holds(0..2);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn the_number_of_threads_does_not_change_a_reduction_and_it_never_grows() {
    let script = "echo >> lives; if [ $(wc -l < lives) = 3 ]; then echo third; fi; sleep 100";
    let test =
        without_line(shell(script), "third").random_faults([ChaosKind::Crash, ChaosKind::Pause]);
    let system = register(test);
    let scenario = system.description().assumptions.cloned();
    let scenario = scenario.unwrap();
    let prepared = system.prepare(&scenario).unwrap();
    let mut outcomes = (0..50).map(|seed| prepared.run(seed));
    let failed = outcomes.find(|it| it.violation.is_some() && faults_and_events(it).0 > 3).unwrap();
    let [alone, side_by_side] = [1, 3].map(|count| {
        let pool = rayon::ThreadPoolBuilder::new().num_threads(count).build().unwrap();
        let mut reduction = Reduction::new(&*system, &NoMonitor);
        reduction.effort = "30%".parse().unwrap();
        reduction.pool = Some(&pool);
        reduction.reduce(&scenario, &failed).unwrap()
    });
    assert_eq!(to_formatted_json(&alone.scenario), to_formatted_json(&side_by_side.scenario));
    assert_eq!(alone.runs, side_by_side.runs);
    let (faults, events) = faults_and_events(&alone.outcome);
    assert!(faults < faults_and_events(&failed).0 && events <= faults_and_events(&failed).1);
}

#[test]
fn a_long_line_is_short_in_the_steps_and_whole_on_the_page() {
    let test = without_line(shell("printf 'a%0300dz\\n' 0; echo done; sleep 100"), "done");
    let message = failure(test.random_faults([]), &["0…0"]);
    let page = std::fs::read_to_string(folder_in(&message).with_file_name("index.html")).unwrap();
    assert_eq!(page.matches(&format!("<pre>a{}z", "0".repeat(300))).count(), 1);
}

#[test]
#[ignore = "takes half a minute (.ci/nightly slow-tests)"]
fn turning_points_long_before_the_failure_are_steps() {
    let script = "mkdir first && sleep 1000; sleep 1; echo leads
        for _ in $(seq 60); do sleep 0.1; seq 1000; done; exit 1";
    let program = shell(script).role("leader", "leads", "follows");
    let test = Process::nodes(1, program).faults([during(Fault::crash(0.into()), 100, 100)]);
    failure(test, &["exits with status 1", "n0 crashes", "takes the role `leader`"]);
}

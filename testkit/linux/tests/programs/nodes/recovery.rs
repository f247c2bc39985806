//! Healed programs must run and be ready after the faults.

use super::*;
use interregnum_sim::outcome::Outcome;
use std::ops::Range;

/// Refuses to start with an empty id. Only the argument `sync` keeps a power failure from leaving one.
const SERVER: &str = r#"
    if [ ! -e id ]; then
        echo 7 > id.new
        [ "$1" != sync ] || sync id.new
        mv id.new id
        sync .
    fi
    read -r id < id
    [ "$id" = 7 ] || { echo "the id is invalid"; exit 1; }
    echo ready
    exec sleep 1000"#;

fn server() -> Program {
    Program::new("sh").args(["-c", SERVER, "sh"]).ready_when_prints("^ready")
}

fn steps(steps: &str) -> Program {
    probe("files-script").arg(steps).ready_when_prints("^ready")
}

fn crash() -> Fault {
    during(Fault::crash(0.into()), 500, 100)
}

fn outcome_of(program: Program, faults: impl IntoIterator<Item = Fault>) -> Outcome {
    prepared(Process::nodes(1, program).faults(faults).lasting(Span::secs(1))).run(0)
}

/// Returns a program that syncs a file and is ready in its first life.
fn later(program: Program) -> Program {
    steps("open f; write a; sync; say ready").upgraded_in_life(2, program)
}

#[track_caller]
fn assert_excused(outcome: &Outcome, reason: &str) {
    assert!(outcome.violation.is_none(), "{:?}", outcome.violation);
    assert_contains(&format!("{:?}", outcome.caveats), &["is not ready after the faults", reason]);
    assert_eq!(outcome.counts["programs_not_ready"], 1);
}

fn assert_sound_server_passes(seeds: Range<u64>) {
    let server = server().arg("sync").restarted();
    Process::nodes(2, server)
        .random_faults([ChaosKind::Crash, ChaosKind::PowerLoss])
        .lasting(Span::secs(12))
        .assert_holds(seeds);
}

#[test]
fn a_server_that_can_never_start_again_fails_and_its_sound_twin_passes() {
    let power_loss = || during(Fault::power_loss(0.into()), 500, 100).losing(["id*"]);
    let server = server().restarted();
    let outcome = outcome_of(server.clone(), [power_loss()]);
    assert!(outcome.counts["program_exits"] > 60, "{:?}", outcome.counts);
    let parts = ["never stays ready", "exits with status 1", "| the id is invalid"];
    assert_contains(&outcome.violation.unwrap().what, &parts);
    assert!(outcome_of(server.arg("sync"), [power_loss()]).violation.is_none());
    assert_sound_server_passes(0..3);
}

#[test]
#[ignore = "is slow (.ci/nightly slow-tests)"]
fn a_server_that_syncs_its_id_starts_again_in_200_seeds() {
    assert_sound_server_passes(0..200);
}

#[test]
fn a_server_fails_if_it_exits_soon_after_it_is_ready() {
    let with_line = steps("say ready; sleep 2500; exit 1");
    let without_line = probe("files-script").arg("sleep 9000; exit 1").ready_after(Span::secs(8));
    for program in [with_line, without_line] {
        let outcome = outcome_of(later(program.restarted()), [crash()]);
        assert_contains(&outcome.violation.unwrap().what, &["never stays ready for 3s"]);
    }
}

#[test]
fn a_server_fails_if_it_hangs_and_leaves_its_callers_waiting() {
    let test = clients::register_test(clients::server().upgraded_in_life(2, steps("say recovers")))
        .faults([during(Fault::crash(2.into()), 1500, 100)]);
    let outcome = prepared(test.lasting(Span::secs(2))).run(0);
    assert!(outcome.violation.is_some());
    assert_eq!(outcome.counts["programs_not_ready"], 1);
    assert!(outcome.caveats.is_empty(), "{:?}", outcome.caveats);
}

#[test]
fn a_job_that_prints_its_line_only_once_makes_the_run_inconclusive() {
    let outcome = outcome_of(later(steps("say all is done")), [crash()]);
    assert!(outcome.violation.is_none(), "{:?}", outcome.violation);
    assert_contains(
        &format!("{:?}", outcome.caveats),
        &["the system may be at fault", "`ready_after`"],
    );
}

#[test]
fn a_server_may_start_slowly_or_need_several_starts_or_exit_now_and_then() {
    for program in [
        later(steps("sleep 55000; say ready")),
        later(steps("exit 1").restarted()).upgraded_in_life(10, steps("say ready")),
        later(steps("say ready; sleep 3200; exit 1").restarted()),
        later(steps("exit 0").may_finish()),
        later(probe("files-script").arg("say starts").ready_after(Span::secs(70))),
    ] {
        let outcome = outcome_of(program, [crash()]);
        assert!(outcome.violation.is_none(), "{:?}", outcome.violation);
        assert_eq!(outcome.counts.get("programs_not_ready"), None);
    }
}

#[test]
fn a_server_with_damaged_data_may_refuse_to_start() {
    let refusing = || later(steps("show f; sleep 2000; exit 1"));
    let rot = Fault::rot(Target::All, 100).at(Span::millis(400));
    assert_excused(&outcome_of(refusing(), [rot, crash()]), "damaged its synced data");
    let blank_disk = during(Fault::blank_disk(Target::All), 500, 100);
    assert_excused(&outcome_of(refusing(), [blank_disk]), "damaged its synced data");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_torn_sector_is_an_excuse_only_if_it_had_synced_data() {
    for (sector, is_excuse) in [(0, true), (1, false)] {
        let first = steps(&format!("open f; write a; sync; pwrite {sector} bb; say ready"));
        let test = Process::nodes(1, first.upgraded_in_life(2, steps("exit 1").restarted()));
        let test = prepared(test.faults([during(Fault::torn_write(Target::All), 500, 100)]));
        let outcomes = Vec::from_iter((0..8).map(|seed| test.run(seed)));
        assert!(outcomes.iter().any(|outcome| outcome.counts.contains_key("damaged")));
        assert_eq!(outcomes.iter().any(|outcome| outcome.violation.is_none()), is_excuse);
    }
}

#[test]
fn short_lives_that_end_with_status_0_get_only_a_note() {
    let program = later(steps("say ready; sleep 2000; exit 0").restarted());
    assert_excused(&outcome_of(program, [crash()]), "exits with status 0");
}

#[test]
fn a_server_that_works_without_its_line_gets_only_a_note() {
    let silent = clients::server().ready_when_prints("founds the cluster");
    let test = clients::register_test(clients::server().upgraded_in_life(2, silent))
        .faults([during(Fault::crash(2.into()), 500, 100)]);
    assert_excused(&prepared(test.lasting(Span::secs(1))).run(0), "accepts connections");
}

#[test]
fn a_server_that_may_wait_for_a_broken_node_gets_only_a_note() {
    let test = Process::nodes(3, later(steps("say waits")))
        .faults([crash()])
        .edit_scenario(move |scenario| scenario.calm.healed = Some(vec![0, 1]));
    assert_excused(&prepared(test).run(0), "a node that stays broken");
}

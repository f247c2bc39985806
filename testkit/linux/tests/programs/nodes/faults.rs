//! The faults of programs, and their defaults.

use super::*;
use interregnum_sim::scenario::{ChaosKind, Scenario};

/// Returns the life, the time in tenths of a second, and the text of each line.
fn timeline(program: Program, faults: impl IntoIterator<Item = Fault>) -> Vec<String> {
    let lines = lines_of(Process::nodes(1, program).faults(faults), 0);
    let tenths = |line: &Line| line.at.as_nanos() / 100_000_000;
    lines.iter().map(|line| format!("{} {} {}", line.life.0, tenths(line), line.text())).collect()
}

#[test]
fn the_times_of_faults_count_from_the_moment_at_which_all_are_ready() {
    let lines = timeline(ticking(), [during(Fault::crash(0.into()), 1500, 1000)]);
    assert_eq!(lines[..3], ["1 20 ready ;", "1 30 tick 1", "2 65 ready ;;"]);
}

#[test]
fn a_program_without_a_line_can_be_ready_after_a_time() {
    let program = probe("node_ticks").ready_after(Span::secs(2));
    let lines = timeline(program, [during(Fault::crash(0.into()), 1500, 1000)]);
    assert_eq!(lines[..3], ["1 20 ready ;", "1 30 tick 1", "2 65 ready ;;"]);
}

#[test]
fn a_fault_can_hit_the_first_start() {
    let lines = timeline(ticking().faults_at_start(), [during(Fault::crash(0.into()), 1500, 1000)]);
    assert_eq!(lines[0], "2 45 ready ;;");
}

#[test]
fn a_fault_can_wait_for_a_text_and_for_a_role() {
    for (seam, last) in [
        ("print:ck 3", "1 50 tick 3"),
        ("leader-begins", "1 40 tick 2"),
        ("leader-ends", "1 60 tick 4"),
    ] {
        let program = ticking().role("leader", "tick 2", "tick 4");
        let lines = timeline(program, [during(Fault::crash(0.into()).after(seam), 0, 1000)]);
        assert_eq!(lines.iter().rfind(|line| line.starts_with("1 ")).unwrap(), last);
    }
}

#[test]
fn a_paused_program_goes_on_afterwards() {
    let lines = timeline(ticking(), [during(Fault::pause(0.into()), 1500, 2000)]);
    assert_eq!(lines[1..4], ["1 30 tick 1", "1 55 tick 2", "1 65 tick 3"]);
}

#[test]
fn a_program_that_obeys_sigterm_stays_down_until_the_fault_ends() {
    let lines = timeline(ticking(), [during(Fault::sigterm(0.into()), 1500, 1000)]);
    assert_eq!(lines[..3], ["1 20 ready ;", "1 30 tick 1", "2 65 ready ;;"]);
}

#[test]
fn a_script_can_clean_up_after_sigterm() {
    let script =
        "trap 'echo stops; sleep 2; echo has stopped; exit 1' TERM; echo starts; sleep 1000 & wait";
    let program = shell(script);
    let lines = timeline(program, [during(Fault::sigterm(0.into()), 1000, 100)]);
    assert_eq!(lines, ["1 0 starts", "1 10 stops", "1 30 has stopped", "2 30 starts"]);
}

#[test]
fn a_program_that_ignores_sigterm_is_killed_after_ten_seconds() {
    let faults = [during(Fault::sigterm(0.into()), 1500, 11_000)];
    let lines = timeline(ticking().arg("ignores-sigterm"), faults);
    assert_eq!(lines[11..13], ["1 130 tick 11", "2 165 ready ;;"]);
}

#[test]
fn a_fatal_signal_during_a_stop_still_fails_the_run() {
    let program = shell("trap 'kill -SEGV $$' TERM; sleep 1000 & wait");
    let test = Process::nodes(1, program).faults([during(Fault::sigterm(0.into()), 1000, 100)]);
    assert_eq!(prepared(test).run(0).violation.unwrap().what, "n0 (node-0) is killed by SIGSEGV");
}

#[test]
fn only_some_statuses_obey_sigterm() {
    for (status, obeys) in [(0, true), (143, true), (2, false), (101, false), (139, false)] {
        let script = format!("trap 'exit {status}' TERM; sleep 1000 & wait");
        let test =
            Process::nodes(1, shell(&script)).faults([during(Fault::sigterm(0.into()), 1000, 100)]);
        assert_eq!(prepared(test).run(0).violation.is_none(), obeys, "{status}");
    }
}

#[test]
fn the_calm_phase_waits_for_a_stop() {
    let test = Process::nodes(1, ticking().arg("ignores-sigterm"))
        .faults([during(Fault::sigterm(0.into()), 900, 50)])
        .lasting(Span::secs(1));
    let lines = lines_of(test, 0);
    let restart = lines.iter().find(|line| line.life == Life(2)).unwrap();
    assert_eq!(restart.at.as_nanos() / 100_000_000, 149);
}

#[test]
fn a_stop_that_a_pause_holds_up_until_the_calm_phase_gets_a_note() {
    let faults =
        [during(Fault::sigterm(0.into()), 500, 50), Fault::pause(0.into()).at(Span::millis(600))];
    let test = Process::nodes(1, ticking().arg("ignores-sigterm")).faults(faults);
    let outcome = prepared(test.lasting(Span::secs(1))).run(0);
    assert_contains(&format!("{:?}", outcome.caveats), &["n0 got no time to shut down"]);
}

#[test]
fn a_line_without_an_end_is_kept_at_the_sigkill() {
    let program = shell("trap '' TERM; printf half; sleep 1000");
    let lines = timeline(program, [during(Fault::sigterm(0.into()), 1000, 11_000)]);
    assert_eq!(lines, ["1 110 half"]);
}

#[test]
fn a_later_program_finds_the_first_files_of_all_earlier_ones() {
    let first = shell("rm c; sleep 1000").file("a", "1").file("b", "1").file("c", "1");
    let second = shell("sleep 1000").file("b", "2").file("d", "2");
    let third = shell("echo * $(cat *); sleep 1000");
    let program = first.upgraded_in_life(2, second).upgraded_in_life(3, third);
    let faults = [500, 1500].map(|at| during(Fault::crash(0.into()), at, 100));
    assert_eq!(timeline(program, faults), ["3 16 a b d 122"]);
}

#[test]
fn a_restart_that_a_program_has_asked_for_does_not_hit_a_later_life() {
    let program = shell("echo starts; [ -e was ] && sleep 1000; : > was");
    let lines = timeline(program.restarted(), [during(Fault::crash(0.into()), 200, 200)]);
    assert_eq!(lines, ["1 0 starts", "2 4 starts"]);
}

#[test]
fn a_later_life_can_run_another_program_on_the_same_disk() {
    let old = ticking().env("VERSION", "old");
    let script = shell("printf 'new;' >> lives; sleep 1000");
    let program = old.clone().upgraded_in_life(2, script).upgraded_in_life(3, old);
    let faults = [500, 1500].map(|at| during(Fault::sigterm(0.into()), at, 100));
    assert_eq!(timeline(program, faults)[..2], ["1 20 ready old;", "3 56 ready old;new;old;"]);
}

#[test]
fn a_scenario_chooses_sigterm_in_place_of_the_default_resets() {
    let test = Process::nodes(2, ticking()).edit_scenario(move |scenario| {
        scenario.chaos.as_mut().unwrap().kinds = Some(vec![ChaosKind::SignalTerm])
    });
    let test = prepared(test);
    for seed in 0..5 {
        let faults = test.explicit(seed).unwrap().faults;
        assert!(
            !faults.is_empty() && faults.iter().all(|fault| fault.is(ChaosKind::SignalTerm)),
            "{faults:?}"
        );
    }
}

#[test]
fn random_sigterms_come_only_on_request() {
    let signals = |test: Simulation<Process>| {
        let outcome = prepared(test).run(0);
        assert!(outcome.violation.is_none(), "{:?}", outcome.violation);
        outcome
            .faults
            .iter()
            .find(|it| it.kind == ChaosKind::SignalTerm.name())
            .map_or(0, |it| it.bit)
    };
    assert_eq!(signals(Process::nodes(2, ticking())), 0);
    assert!(signals(Process::nodes(2, ticking()).random_faults([]).random_sigterms()) >= 2);
}

#[test]
fn the_faults_of_clocks_reach_only_their_node() {
    let faults = [
        during(Fault::clock_rate(1.into(), 250_000), 0, 4500),
        Fault::clock_step(2.into(), Span::secs(60)).at(Span::millis(1500)),
    ];
    let lines = lines_of(Process::nodes(3, probe("node_reads_clocks")).faults(faults), 0);
    let second_reading = |node| {
        let line = lines.iter().filter(|line| line.node == NodeId(node)).nth(1).unwrap();
        let (monotonic, wall) = line.text().split_once(' ').unwrap();
        let true_millis = line.at.as_nanos() / 1_000_000;
        [true_millis, monotonic.parse().unwrap(), wall.parse().unwrap()].map(|it| (it + 50) / 100)
    };
    assert_eq!([0, 1, 2].map(second_reading), [[20, 20, 20], [16, 20, 20], [20, 20, 620]]);
}

fn electing() -> Program {
    probe("node_elects")
        .args(["{index}", "{each node ,:{address}:7000}"])
        .ready_when_prints("became")
        .role("leader", "became leader", "became follower")
}

#[test]
fn a_fault_can_aim_at_a_role_that_a_line_names() {
    let leader = || Target::Named("leader".to_owned());
    let faults =
        [during(Fault::pause(leader()), 500, 2000), during(Fault::crash(leader()), 3500, 9000)];
    let lines = lines_of(Process::nodes(3, electing()).faults(faults), 0);
    let leaders = lines.iter().filter(|line| line.text().contains("leader"));
    assert_eq!(Vec::from_iter(leaders.map(|line| line.node.0)), [0, 1, 0]);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn default_faults_cause_elections_in_most_runs_despite_timeouts_of_over_a_second() {
    let mut counts = Vec::new();
    for seed in 0..8 {
        let lines = lines_of(Process::nodes(3, electing()), seed);
        counts.push(lines.iter().filter(|line| line.text().contains("leader")).count() - 1);
    }
    assert!(counts.iter().filter(|count| **count > 0).count() >= 6, "{counts:?}");
}

#[test]
fn default_faults_last_twenty_seconds_reset_connections_and_restart_nodes_seldom() {
    let test = prepared(Process::nodes(3, electing()));
    let plans = Vec::from_iter((0..200).map(|seed| test.explicit(seed).unwrap()));
    let has_reset = |plan: &Scenario| plan.faults.iter().any(|it| it.socket_fault().is_some());
    assert!(plans.iter().all(|plan| plan.duration.unwrap().0 == Span::secs(20)));
    // A brief reset only loses a reply. Lasting ones hide the bugs that need a long connection.
    let lasts_long =
        |it: &Fault| it.socket_fault().is_some() && it.lasts.unwrap().0 > Span::secs(1);
    let disturbed = plans.iter().filter(|plan| plan.faults.iter().any(lasts_long)).count();
    assert!((20..70).contains(&disturbed), "{disturbed}");
    let faults = plans.iter().flat_map(|plan| &plan.faults);
    let stops =
        faults.filter(|fault| fault.is(ChaosKind::Crash) || fault.is(ChaosKind::PowerLoss)).count();
    assert!((3..13).contains(&(stops / plans.len())), "{stops}");
    let chosen = prepared(Process::nodes(3, electing()).random_faults([ChaosKind::Crash]));
    assert!((0..20).all(|seed| !has_reset(&chosen.explicit(seed).unwrap())));
}

#[test]
fn a_scenario_with_the_faults_of_a_run_repeats_that_run() {
    let test = || Process::nodes(3, electing()).random_sigterms().lasting(Span::secs(6));
    let random = prepared(test());
    let listed = register(test()).prepare(&random.explicit(1).unwrap()).unwrap();
    assert_eq!(listed.run(1).fingerprint, random.run(1).fingerprint);
}

#[test]
fn programs_that_start_together_read_different_times() {
    let program = Program::new("date").arg("+%s.%N").may_finish();
    let test =
        Process::nodes(3, program).faults([during(Fault::power_loss(Target::All), 500, 100)]);
    let lines = lines_of(test, 0);
    let readings = std::collections::BTreeSet::from_iter(lines.iter().map(Line::text));
    assert_eq!((lines.len(), readings.len()), (6, 6), "{readings:?}");
}

#[test]
fn a_pause_lets_epoll_wait_fail_with_eintr() {
    let program = Program::new("/bin/sh")
        .args(["-c", "/program/probe epoll-for-ever & while sleep 1; do :; done"]);
    let program = program.mount(env!("CARGO_BIN_EXE_probe"), "/program/probe");
    let test = Process::nodes(1, program).faults([during(Fault::pause(Target::All), 500, 1000)]);
    assert_eq!(Vec::from_iter(lines_of(test, 0).iter().map(Line::text)), ["-4"]);
}

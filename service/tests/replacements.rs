//! Many changes of the members, while a program that is hard to stop runs.
//!
//! `REGENT_REPLACEMENTS` sets their number, and `REGENT_SEED` chooses other kills.

use crate::support::{COMPUTERS, Cluster, Process, REGENT, ROLE, is_running, number_in, wait_for};
use interregnum_core::encoded::ProcessRng;
use std::num::NonZeroU32;
use std::thread;
use std::time::Duration;

/// Starts a spare whose program waits for the role.
fn add_computer(cluster: &mut Cluster, node: usize) {
    cluster.join(node);
    cluster.lead(node);
}

#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn a_program_runs_on_while_the_other_nodes_are_replaced() {
    let mut cluster = Cluster::start("4s");
    cluster.require_cgroups();
    let first = cluster.lead_everywhere();
    let mut members = [0, 1, 2];
    for (_, place) in (0..number_in("REGENT_REPLACEMENTS", 4)).zip([1, 2, 2].into_iter().cycle()) {
        // The second place has a lost disk, and the third one moves to another computer.
        let old = members[place];
        if place == 2 {
            members[place] = (2..COMPUTERS.len()).cycle().nth(old - 1).unwrap();
            cluster.succeed(0, &["drain", COMPUTERS[old]]);
        }
        add_computer(&mut cluster, members[place]);
        if cluster.set_members(&members).contains("is drained") {
            cluster.succeed(0, &["drain", COMPUTERS[members[place]], "--undo"]);
        }
        if place == 2 {
            cluster.kill_computer(old);
        }
    }
    cluster.succeed(0, &["status", "--wait-restartable", "--timeout", "1m"]);
    assert!(cluster.starts() == [first] && is_running(first.main));
    cluster.succeed(0, &["move", ROLE, COMPUTERS[members[2]]]);
    assert_eq!(cluster.await_start_after(first.epoch).node, members[2]);
    cluster.assert_one_at_a_time();
}

#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn a_program_runs_on_while_the_cluster_grows_and_shrinks() {
    let mut cluster = Cluster::found(&["--term", "4s"]);
    cluster.require_cgroups();
    cluster.succeed(0, &["init", "--again", "--nodes", &cluster.list(&[0])]);
    cluster.serve(0, &[]);
    cluster.lead(0);
    let first = cluster.await_start_after(0);
    let mut count = 1;
    for next_count in [3, 5, 3, 1] {
        for node in count..next_count {
            add_computer(&mut cluster, node);
        }
        for computer in COMPUTERS.into_iter().take(count).skip(next_count) {
            cluster.succeed(0, &["drain", computer]);
        }
        cluster.set_members(&Vec::from_iter(0..next_count));
        for node in next_count..count {
            cluster.kill_computer(node);
        }
        count = next_count;
        cluster.await_waiting(count - 1);
    }
    cluster.succeed(0, &["status", "--wait-restartable", "--timeout", "1m"]);
    assert!(cluster.starts() == [first] && is_running(first.main));
}

#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn two_programs_never_run_at_once_while_nodes_are_replaced_and_killed() {
    let mut cluster = Cluster::found_on_disk(REGENT, &["--term", "1s"]);
    cluster.serve_all(&[]);
    cluster.require_cgroups();
    cluster.lead_everywhere();
    replace_under_kills(&mut cluster, number_in("REGENT_REPLACEMENTS", 4));
}

/// Replaces random members. During each change, computers, services and the command are killed.
pub(crate) fn replace_under_kills(cluster: &mut Cluster, count: u64) {
    let mut rng = ProcessRng::new(number_in("REGENT_SEED", 0));
    let mut below =
        |bound: usize| rng.below(NonZeroU32::new(bound.try_into().unwrap()).unwrap()) as usize;
    let mut members = [0, 1, 2];
    let mut repeats = 0;
    for _ in 0..count {
        let place = below(3);
        let new = below(COMPUTERS.len());
        // If a member's computer was drawn, it gets a new disk.
        let place = members.iter().position(|node| *node == new).unwrap_or(place);
        let old = members[place];
        let witness = members[(place + 1) % 3];
        let mut running = Vec::from(members);
        if old != new {
            running.push(new);
            if below(2) == 0 {
                cluster.kill_computer(old);
                running.remove(place);
            } else {
                wait_for("the drain", || {
                    cluster.run(witness, &["drain", COMPUTERS[old]]).status.success().then_some(())
                });
            }
        }
        members[place] = new;
        add_computer(cluster, new);
        let list = cluster.list(&members);
        let mut command =
            cluster.spawn(running[below(running.len())], &["members", &list], "members.log");
        kill_and_restart(cluster, &running, &mut command, &mut below);
        if below(3) == 0 || command.exit_code() != Some(0) {
            drop(command);
            repeats += 1;
            wait_for("the change", || {
                cluster.run(witness, &["members", &list]).status.success().then_some(())
            });
        }
        if old != new {
            cluster.kill_computer(old);
        }
        wait_for("the undo", || {
            cluster.run(new, &["drain", COMPUTERS[new], "--undo"]).status.success().then_some(())
        });
        wait_for("a program on a member", || {
            cluster
                .starts()
                .pop()
                .filter(|start| members.contains(&start.node) && is_running(start.main))
        });
        cluster.assert_one_at_a_time();
    }
    let status = cluster.await_status(members[0], "any status", |_| true);
    assert_eq!(status["member_changes"], count);
    let starts = cluster.starts().len();
    println!(
        "{count} replacements, {repeats} repeated commands, {starts} programs, never two at once"
    );
}

/// Kills some of the running nodes while `command` changes the members, and starts them again.
fn kill_and_restart(
    cluster: &mut Cluster,
    running: &[usize],
    command: &mut Process,
    below: &mut dyn FnMut(usize) -> usize,
) {
    // Half of the first kills follow the request to the log at once.
    let requests = cluster.read("members.log").matches("changing").count();
    if below(2) == 0 {
        let has_asked = || cluster.read("members.log").matches("changing").count() > requests;
        wait_for("the request", || (has_asked() || command.has_ended()).then_some(()));
    } else {
        thread::sleep(Duration::from_millis(below(1_500) as u64));
    }
    for _ in 0..=below(3) {
        thread::sleep(Duration::from_millis(below(30) as u64));
        match (running[below(running.len())], below(2)) {
            (victim, 0) => cluster.kill_computer(victim),
            (victim, _) => cluster.services[victim] = None,
        }
    }
    thread::sleep(Duration::from_millis(below(1_500) as u64));
    for &node in running {
        if cluster.services[node].is_none() {
            cluster.serve(node, &[]);
        }
        if cluster.leads[node].is_none() {
            cluster.lead(node);
        }
    }
}

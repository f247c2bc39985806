//! `regent join` and `regent members`, and the schedules that break simpler designs.

use crate::support::{Cluster, LONG_TERM, ROLE, STUBBORN, get, is_running, text, wait_for};
use nix::sys::signal::Signal::{SIGCONT, SIGSTOP};
use serde_json::{Value, json};
use std::fs;
use std::net::SocketAddr;
use std::time::Instant;

fn names(status: &Value, list: &str) -> Vec<String> {
    let nodes = status[list].as_array().unwrap().iter();
    nodes.map(|node| node["name"].as_str().unwrap().to_owned()).collect()
}

fn drain(cluster: &Cluster, names: &[&str]) {
    for name in names {
        cluster.succeed(0, &["drain", name]);
    }
}

fn isolate_founders(cluster: &Cluster) {
    for node in 0..3 {
        cluster.links.isolate(node);
    }
}

#[test]
fn a_lost_disk_is_replaced_under_its_name_and_never_votes_with_its_old_id() {
    let mut cluster = Cluster::start("2s");
    let first = cluster.next_epoch(2);
    cluster.fail(2, &["join", &cluster.list(&[2])], 2, "node c has data here");
    cluster.join(2);
    let status = cluster.await_status(0, "the spare", |status| {
        names(status, "spares") == ["c"] && status["nodes"][2]["state"] == "down"
    });
    assert_eq!(status["nodes"][2]["version"], Value::Null, "the spare is not taken for the member");
    cluster.fail(2, &["status"], 69, "node c is a spare");
    for _ in 0..2 {
        assert_eq!(
            cluster.succeed(2, &["members", "a,b,c"]),
            "The members are a, b, c, of which 1 may fail.\n"
        );
    }
    let status = cluster.await_status(0, "any status", |_| true);
    assert!(status["member_changes"] == 1 && names(&status, "spares").is_empty(), "{status}");
    cluster.kill_computer(0);
    assert!(cluster.next_epoch(2) > first);

    // With its second new disk, node c is a spare again, and must not make a majority with node b.
    cluster.services[2] = None;
    fs::remove_dir_all(cluster.path("c/c/generation-0")).unwrap();
    cluster.succeed(2, &["join", &cluster.list(&[2])]);
    cluster.serve(2, &[]);
    cluster.fail(2, &["members", "b,c"], 1, "no answer from a, c");
    assert_eq!(cluster.run(1, &["status"]).status.code(), Some(1));
    cluster.serve(0, &[]);
    cluster.succeed(1, &["members", "a,b,c"]);
    assert!(cluster.next_epoch(2) > first + 1);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_refused_change_says_what_to_do_and_changes_nothing() {
    let mut cluster = Cluster::start("2s");
    let refuse = |cluster: &Cluster, nodes: &str, code, message| {
        cluster.fail(0, &["members", nodes], code, message)
    };
    refuse(&cluster, "a,b", 1, "first run `regent drain c`");
    refuse(&cluster, "a,b,cc", 2, "did you mean `c`?");
    refuse(&cluster, "a,b,c,a", 2, "two nodes have the name a");
    refuse(&cluster, "a,,b", 2, "expected a name");
    refuse(&cluster, &format!("a,b,d={}", cluster.addresses[2]), 2, "is named c, not d");
    refuse(&cluster, &cluster.list(&[0, 1, 2, 3]), 1, "node d does not answer");
    assert_eq!(cluster.succeed(0, &["members"]), cluster.list(&[0, 1, 2]) + "\n");

    // Node c misses its removal and the next change, so it skips an era.
    cluster.services[2] = None;
    cluster.join(3);
    cluster.join(4);
    cluster.set_members(&[0, 1, 3]);
    cluster.await_status(0, "the second spare", |status| names(status, "spares") == ["e"]);
    cluster.succeed(0, &["members", "a,b,d,e"]);
    cluster.serve(2, &[]);
    let status = cluster.await_status(2, "the handover", |status| status["member_changes"] == 2);
    assert!(
        status["is_outside"] == true && names(&status, "nodes") == ["a", "b", "d", "e"],
        "{status}"
    );
    cluster.fail(2, &["lead", ROLE, "--timeout", "1s", "--", "true"], 75, "node c was removed");
    cluster.fail(0, &["drain", "c"], 2, "the cluster has no node `c`");
    refuse(&cluster, &cluster.list(&[0, 1, 2, 3, 4]), 1, "node c was removed, and cannot return");
}

#[test]
#[ignore = "needs namespaces (.ci/run)"]
fn future_members_must_reach_each_other() {
    let mut cluster = Cluster::found_on_network(&["--term", "2s"]);
    cluster.serve_all(&[]);
    // Only node a and the command reach a spare at this address.
    cluster.succeed(0, &["join", "d=127.0.0.1:17401"]);
    let _spare = cluster.spawn(0, &["serve", "--node", "d"], "d.log");
    cluster.fail(0, &["members", "a,b,c,d=127.0.0.1:17401"], 1, "node b does not reach node d");
    assert!(!cluster.path("a/d/generation-0").exists());
}

#[test]
#[ignore = "needs idle cores (.ci/run)"]
fn a_change_is_complete_only_when_the_new_members_have_the_log() {
    let mut cluster = Cluster::found(&["--term", "2s"]);
    cluster.join(3);
    cluster.add_links();
    let metrics_address = SocketAddr::new(cluster.addresses[0].ip(), 17_401);
    cluster.serve_all(&[]);
    cluster.serve(0, &["--metrics", &metrics_address.to_string()]);
    let await_metric = |line: &str| {
        wait_for(line, || {
            get(metrics_address, "GET /metrics HTTP/1.1\r\n\r\n").contains(line).then_some(())
        });
    };
    await_metric("\nregent_spares 1\n");
    let first = cluster.next_epoch(0);
    drain(&cluster, &["a", "b", "c"]);

    // The founders answer the command, but cannot agree until the spare is stopped.
    isolate_founders(&cluster);
    let mut command = cluster.spawn(3, &["members", "d"], "members.log");
    cluster.await_status(0, "the request", |status| status["changing_to"] == json!(["d"]));
    await_metric("\nregent_members_changing 1\n");
    cluster.services[3].as_ref().unwrap().signal(SIGSTOP);
    cluster.links.heal();
    assert_eq!(command.exit_code(), Some(1));
    cluster.await_text("members.log", "the change is decided, but not complete");
    await_metric("\nregent_is_member 0\n");

    // The spare has lost its messages, and never asks. A single removed node tells it, even after a restart.
    cluster.services[1..4].fill_with(|| None);
    cluster.serve(0, &[]);
    cluster.serve(3, &[]);
    assert_eq!(cluster.succeed(3, &["members", "d"]), "The members are d, of which 0 may fail.\n");
    cluster.services[0] = None;
    assert!(cluster.next_epoch(3) > first);
}

#[test]
#[ignore = "needs idle cores (.ci/run)"]
fn a_member_that_missed_the_change_hears_of_it_from_nodes_that_it_does_not_know() {
    let mut cluster = Cluster::found(&["--term", "2s"]);
    cluster.join(3);
    cluster.join(4);
    cluster.add_links();
    cluster.serve_all(&[]);
    drain(&cluster, &["b", "c"]);
    isolate_founders(&cluster);
    let mut command = cluster.spawn(3, &["members", &cluster.list(&[0, 3, 4])], "members.log");
    cluster.await_status(0, "the request", |status| status["changing_to"].is_array());
    cluster.services[0] = None;
    cluster.links.heal();
    assert_eq!(command.exit_code(), Some(0));
    cluster.await_text("members.log", "these nodes do not work yet: a\n");
    for node in [1, 2] {
        cluster.services[node] = None;
    }
    cluster.serve(0, &[]);
    cluster.await_status(0, "node a in the new era", |status| {
        status["has_majority"] == true && names(status, "nodes") == ["a", "d", "e"]
    });
}

#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn the_program_of_a_removed_node_keeps_its_term_even_if_a_new_node_takes_the_name() {
    // The removal must fall between 0.4 terms of silence and the kill after 0.75 terms.
    let mut cluster = Cluster::start("24s");
    cluster.require_cgroups();
    let first = cluster.lead_everywhere();
    let successor = format!("a={}", cluster.addresses[3]);
    cluster.copy_settings("d");
    cluster.succeed(3, &["join", &successor]);
    let _service = cluster.spawn(3, &["serve", "--node", "a"], "d.log");
    let _lead =
        cluster.spawn(3, &["lead", "--node", "a", ROLE, "--", "sh", "-c", STUBBORN], "lead-d.log");
    cluster.await_text("d.log", "waits for `regent members`");
    cluster.fail(3, &["members", "a,b,c"], 2, &format!("or {successor}"));
    cluster.services[0].as_ref().unwrap().signal(SIGSTOP);
    let stopped_at = Instant::now();
    let mut command = cluster.spawn(1, &["members", &format!("{successor},b,c")], "members.log");
    cluster.await_text("b.log", "the members change to");
    assert!(is_running(first.main), "the change took most of a term");
    cluster.services[0].as_ref().unwrap().signal(SIGCONT);
    cluster.await_text("a.log", "node a was removed");
    assert_eq!(cluster.await_start_after(first.epoch).node, 1);
    assert!(stopped_at.elapsed().as_secs() >= 18, "the removal has shortened the term");
    assert_eq!(command.exit_code(), Some(0));
    cluster.await_text("members.log", "is removed, and can be switched off");
    cluster.succeed(1, &["move", ROLE, "a"]);
    cluster.await_text("lead-d.log", "epoch 3");
    cluster.assert_one_at_a_time();
}

#[test]
fn a_new_generation_is_refused_while_the_successors_of_the_founders_run() {
    let mut cluster = Cluster::start("3s");
    drain(&cluster, &["a", "b", "c"]);
    cluster.join(3);
    cluster.set_members(&[3]);
    cluster.await_text("a.log", "node a was removed");
    let first = cluster.next_epoch(3);
    for node in [0, 2] {
        cluster.services[node] = None;
    }
    let again = ["init", "--again", "--nodes", &cluster.list(&[0])];
    cluster.fail(0, &again, 1, "node d still runs");
    cluster.services[3] = None;
    cluster.fail(0, &again, 1, "node b still runs");
    cluster.services[1] = None;
    cluster.fail(3, &["init", "--again"], 2, &format!("`--nodes {}`", cluster.list(&[3])));

    // A node that has joined can found the next generation, and others can join that.
    cluster.succeed(3, &["init", "--again", "--nodes", &cluster.list(&[3])]);
    cluster.serve(3, &[]);
    assert!(cluster.next_epoch(3) > first + u64::from(u32::MAX) / 2);
    fs::copy(cluster.path("d/cluster.toml"), cluster.path("a/cluster.toml")).unwrap();
    cluster.succeed(0, &["join", &cluster.list(&[0])]);
    cluster.serve(0, &[]);
    assert!(cluster.set_members(&[3, 0]).starts_with("The members are d, a,"));
}

#[test]
fn a_single_founder_that_is_created_again_is_refused_by_those_that_joined_it() {
    let mut cluster = Cluster::found(&["--term", "2s"]);
    cluster.succeed(0, &["init", "--again", "--nodes", &cluster.list(&[0])]);
    cluster.serve(0, &[]);
    for node in [1, 2] {
        cluster.join(node);
    }
    cluster.set_members(&[0, 1, 2]);
    cluster.services[0] = None;
    fs::remove_dir_all(cluster.path("a/a")).unwrap();
    assert!(text(&cluster.run(0, &["init"]).stderr).contains("do not start it"));
    cluster.serve(0, &[]);
    cluster.await_text("a.log", "must not run again");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_node_changes_its_address_if_a_majority_keeps_theirs() {
    let mut cluster = Cluster::start("2s");
    cluster.join(3);
    cluster.set_members(&[0, 1, 2, 3]);
    let old = cluster.addresses[3].to_string();
    let new = cluster.addresses[4].to_string();
    fs::write(cluster.path("d/d.joined"), cluster.read("d/d.joined").replace(&old, &new)).unwrap();
    cluster.serve(3, &[]);
    cluster.services[2] = None;
    cluster.fail(0, &["members", &format!("a,b,d={new}")], 1, "a majority must still answer at");
    cluster.serve(2, &[]);
    cluster.succeed(0, &["members", &format!("a,b,c,d={new}")]);
    assert!(cluster.succeed(0, &["members"]).ends_with(&format!("d={new}\n")));
    cluster.services[2] = None;
    assert!(cluster.next_epoch(3) > 0);
}

#[test]
#[ignore = "needs idle cores (.ci/run)"]
fn half_of_the_new_members_do_not_complete_a_change() {
    let mut cluster = Cluster::found(&["--term", "2s"]);
    cluster.join(3);
    cluster.add_links();
    cluster.serve_all(&[]);
    drain(&cluster, &["b", "c"]);
    isolate_founders(&cluster);
    let mut command = cluster.spawn(3, &["members", &cluster.list(&[0, 3])], "members.log");
    cluster.await_status(0, "the request", |status| status["changing_to"].is_array());
    cluster.services[3] = None;
    cluster.links.heal();
    assert_eq!(command.exit_code(), Some(1));
    cluster.await_text("members.log", "the change is decided, but not complete");
}

#[test]
fn only_one_of_two_competing_changes_succeeds() {
    let mut cluster = Cluster::found(&["--term", LONG_TERM]);
    cluster.join(3);
    cluster.join(4);
    cluster.add_links();
    cluster.serve_all(&[]);
    isolate_founders(&cluster);
    let commands = [(3, "d"), (4, "e")].map(|(node, name)| {
        let list = cluster.list(&[0, 1, 2, node]);
        let command = cluster.spawn(node, &["members", &list], "members.log");
        cluster.await_text("members.log", &format!("members: {name}="));
        command
    });
    cluster.links.heal();
    let codes = commands.map(|mut command| command.exit_code());
    assert!(codes.contains(&Some(0)) && codes.contains(&Some(1)), "{codes:?}");
    cluster.await_text("members.log", "another change came first");
    // The spare that lost has an id of its own, so it can still be added.
    cluster.set_members(&[0, 1, 2, 3, 4]);
}

#[test]
fn a_drain_needs_a_majority_of_the_present_members() {
    let mut cluster = Cluster::start("2s");
    cluster.join(3);
    cluster.join(4);
    cluster.set_members(&[0, 1, 2, 3, 4]);
    cluster.services[2..5].fill_with(|| None);
    cluster.fail(0, &["drain", "e"], 1, "neither node e nor a majority");
}

#[test]
#[ignore = "needs cgroup v2 (.ci/run)"]
fn a_new_node_does_not_use_the_cgroups_of_its_predecessor() {
    let mut cluster = Cluster::start("2s");
    cluster.require_cgroups();
    let lead = ["lead", ROLE, "--", "grep", "^0::", "/proc/self/cgroup"];
    let old = cluster.succeed(2, &lead);
    cluster.join(2);
    cluster.set_members(&[0, 1, 2]);
    assert_ne!(cluster.succeed(2, &lead), old);
}

#[test]
#[ignore = "needs idle cores (.ci/run)"]
fn of_two_commands_at_once_the_loser_names_the_winner() {
    let mut cluster = Cluster::start("2s");
    cluster.join(3);
    cluster.join(4);
    cluster.await_status(0, "the spares", |status| names(status, "spares").len() == 2);
    let commands =
        ["a,b,c,d", "a,b,c,e"].map(|list| cluster.spawn(0, &["members", list], "members.log"));
    let mut codes = commands.map(|mut command| command.exit_code());
    codes.sort_unstable();
    assert_eq!(codes, [Some(0), Some(1)]);
    let members = cluster.succeed(0, &["members"]);
    cluster.await_text(
        "members.log",
        &format!("another change came first, and the members are {}", members.trim()),
    );
    let loser = if members.contains("d=") { "e" } else { "d" };
    cluster.await_status(0, "the other spare", |status| names(status, "spares") == [loser]);
    // The two spares have different ids.
    cluster.succeed(0, &["members", "a,b,c,d,e"]);
}

#[test]
fn a_dry_run_describes_a_change_and_makes_none() {
    let mut cluster = Cluster::start(LONG_TERM);
    cluster.join(3);
    let _lead = cluster.spawn(2, &["lead", ROLE, "--", "sleep", "300"], "lead.log");
    cluster.await_text("lead.log", "leads");
    let refused = cluster.run(3, &["members", "--dry-run", &cluster.list(&[0, 1, 3])]);
    assert!(
        text(&refused.stdout).contains("Programs that would stop: job on node c."),
        "{refused:?}"
    );
    assert!(refused.status.code() == Some(1) && text(&refused.stderr).contains("regent drain c"));
    cluster.services[1] = None;
    let plan = cluster.succeed(3, &["members", "--dry-run", "a,c,d"]);
    for line in [
        "1. The spare d gets an id",
        "4. Node b can be switched off",
        "would stop: none",
        "0 during the change, 1 after it",
    ] {
        assert!(plan.contains(line), "{plan}");
    }
    assert_eq!(cluster.succeed(0, &["members"]), cluster.list(&[0, 1, 2]) + "\n");
    assert!(!cluster.path("d/d/generation-0").exists());
}

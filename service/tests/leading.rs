//! The options, exit codes and signals of `regent lead`.

use crate::support::{Cluster, LONG_TERM, REGENT, ROLE, text};
use nix::sys::signal::Signal::{SIGHUP, SIGINT, SIGTERM, SIGUSR1};
use nix::unistd::getuid;
use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::process::Command;

#[test]
fn exit_codes_and_output_are_those_of_the_program() {
    let cluster = Cluster::start(LONG_TERM);
    let output = cluster
        .run(0, &["lead", "größe 1", "--", "sh", "-c", "echo $REGENT_ROLE $REGENT_NODE; exit 7"]);
    assert_eq!((output.status.code(), &*text(&output.stdout)), (Some(7), "größe 1 a\n"));
    cluster.fail(0, &["lead", ROLE, "--", "sh", "-c", "kill -40 $$"], 168, "leads in epoch");
    cluster.fail(0, &["lead", ROLE, "--", "./missing"], 127, "./missing: No such file");
    cluster.fail(0, &["lead", ROLE, "--", "./key"], 126, "./key: Permission denied");
    for grace in ["3001ms", "3000001\u{b5}s", "3000001\u{3bc}s"] {
        let lead = ["lead", ROLE, "--grace", grace, "--", "true"];
        cluster.fail(0, &lead, 2, "at most half the term, 3s");
    }
    cluster.fail(
        0,
        &["lead", &"x".repeat(33), "--", "true"],
        2,
        "found 33 bytes, expected 1 to 32",
    );
}

#[test]
fn try_and_timeout_give_up_only_while_the_role_is_taken() {
    let mut cluster = Cluster::start(LONG_TERM);
    for node in [0, 1, 1, 2] {
        cluster.succeed(node, &["lead", ROLE, "--try", "--", "true"]);
    }
    let _leader = cluster.spawn(0, &["lead", ROLE, "--", "sleep", "300"], "lead.log");
    cluster.await_text("lead.log", "leads");
    cluster.fail(
        1,
        &["lead", ROLE, "--try", "--", "true"],
        75,
        "not started, because node a has the role",
    );
    cluster.fail(0, &["lead", ROLE, "--timeout", "300ms", "--", "true"], 75, "not started");
    cluster.services[0] = None;
    cluster.services[1] = None;
    cluster.fail(2, &["lead", "other", "--try", "--", "true"], 75, "node c has no majority");
    cluster.fail(
        0,
        &["lead", "other", "--try", "--", "true"],
        69,
        "the service of node a does not run",
    );
}

#[test]
fn signals_reach_the_program_and_end_a_waiting_lead() {
    let cluster = Cluster::start(LONG_TERM);
    let script = "trap 'echo got HUP' HUP; trap 'echo got USR1' USR1; trap 'exit 3' TERM; echo ready; while :; do sleep 0.05; done";
    let mut leader = cluster.spawn(0, &["lead", ROLE, "--", "sh", "-c", script], "leader.log");
    cluster.await_text("leader.log", "ready");
    let mut waiting = cluster.spawn(1, &["lead", ROLE, "--", "true"], "waiting.log");
    cluster.await_text("waiting.log", "waiting, because node a has the role");
    waiting.signal(SIGUSR1);
    waiting.signal(SIGTERM);
    assert_eq!(waiting.exit_code(), Some(143));
    cluster.await_waiting(0);
    leader.signal(SIGUSR1);
    cluster.await_text("leader.log", "got USR1");
    leader.signal(SIGHUP);
    cluster.await_text("leader.log", "got HUP");
    leader.signal(SIGTERM);
    assert_eq!(leader.exit_code(), Some(3));
}

#[test]
fn a_program_gets_its_grace_before_the_next_one_starts() {
    let cluster = Cluster::start(LONG_TERM);
    let script = "trap 'sleep 0.3; echo saved; exit' TERM; echo ready; sleep 300 & wait";
    let mut leader = cluster.spawn(
        0,
        &["lead", ROLE, "--once", "--grace", "2s", "--", "sh", "-c", script],
        "both.log",
    );
    cluster.await_text("both.log", "ready");
    let _next = cluster.spawn(
        1,
        &["lead", ROLE, "--", "sh", "-c", "echo next; exec sleep 300"],
        "both.log",
    );
    cluster.await_waiting(1);
    cluster.succeed(2, &["move", ROLE, "b"]);
    cluster.await_text("both.log", "next\n");
    let log = cluster.read("both.log");
    assert!(log.find("saved").unwrap() < log.find("next\n").unwrap(), "{log}");
    assert_eq!(leader.exit_code(), Some(76));
}

#[test]
#[ignore = "needs root and cgroup v2 (.ci/run)"]
fn only_the_group_may_use_the_socket_and_programs_run_as_their_caller() {
    let mut cluster = Cluster::found(&["--term", "2s"]);
    assert!(getuid().is_root(), "only root can act as another user");
    cluster.require_cgroups();
    cluster.edit_settings(0, "term = ", "group = \"daemon\"\nterm = ");
    cluster.serve_all(&[]);
    let socket = fs::metadata(cluster.path("a/a.sock")).unwrap();
    assert_eq!(socket.mode() & 0o777, 0o660);
    fs::set_permissions(cluster.path(""), Permissions::from_mode(0o755)).unwrap();
    let installed =
        Command::new("install").arg(REGENT).arg(cluster.path("a/regent")).status().unwrap();
    assert!(installed.success());
    let lead_as = |group: u32| {
        let mut command = cluster.command_of(0, "setpriv");
        command.args([
            "--reuid",
            "54321",
            "--regid",
            &group.to_string(),
            "--clear-groups",
            "./regent",
            "lead",
            ROLE,
        ]);
        command
            .args(["--", "sh", "-c", "id -u; cat /proc/self/cgroup; setsid sleep 300 &"])
            .output()
            .unwrap()
    };
    let member = lead_as(socket.gid());
    let stranger = lead_as(54321);
    let printed = text(&member.stdout);
    assert!(printed.starts_with("54321\n") && printed.contains("/a/regent-"), "{member:?}");
    assert!(member.status.success() && !text(&member.stderr).contains("warning"), "{member:?}");
    assert!(
        stranger.status.code() == Some(69) && text(&stranger.stderr).contains("permission denied"),
        "{stranger:?}"
    );
}

#[test]
fn a_worker_behind_a_shell_gets_the_signal_and_its_grace() {
    let cluster = Cluster::start(LONG_TERM);
    let worker =
        "trap 'sleep 0.3; echo saved; exit' TERM; echo ready; while :; do sleep 0.05; done";
    // The second worker ignores the signal. The first process gets as long as it needs.
    let stubborn = "trap '' TERM; echo ready; exec sleep 300";
    let slow = "trap 'sleep 0.7; echo saved; exit 3' TERM; echo ready; sleep 300 & wait";
    let cases = [
        (SIGTERM, format!("sh -c \"{worker}\"; true"), "2s", 143, true),
        (SIGINT, format!("sh -c \"{worker}\" & wait"), "2s", 130, true),
        (SIGTERM, format!("sh -c \"{stubborn}\"; true"), "200ms", 143, false),
        (SIGTERM, slow.to_owned(), "200ms", 3, true),
    ];
    for (sent, script, grace, code, is_saved) in cases {
        let lead = ["lead", ROLE, "--grace", grace, "--", "sh", "-c", &script];
        let mut lead = cluster.spawn(0, &lead, "lead.log");
        cluster.await_text("lead.log", "ready");
        lead.signal(sent);
        assert_eq!(
            (lead.exit_code(), cluster.read("lead.log").contains("saved")),
            (Some(code), is_saved),
            "{script}"
        );
        fs::remove_file(cluster.path("lead.log")).unwrap();
    }
}

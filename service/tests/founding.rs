//! `regent init`, and mistakes in the folder of a cluster.

use crate::support::{Cluster, LONG_TERM, Process, REGENT, text, wait_for};
use std::fs;
use std::path::Path;

#[test]
fn mistakes_are_refused_with_their_reason() {
    let cluster = Cluster::found(&[]);
    let init = |nodes| ["init", "--dir", "new", "--nodes", nodes];
    cluster.fail(0, &init("a=127.0.0.1:1,a=127.0.0.1:2"), 2, "two nodes have the name a");
    cluster.fail(0, &init("a=127.0.0.1:1,b=127.0.0.1:1"), 2, "two nodes have the address");
    cluster.fail(0, &init("../a=127.0.0.1:1"), 2, "expected a name");
    cluster.fail(0, &init("a=127.0.0.1"), 2, "such as a=10.0.0.1:7400");
    cluster.fail(0, &init("a=10.0.0.256:1"), 2, "expected an IP address or a host name");
    cluster.fail(0, &init("a=localhost:0"), 2, "other nodes cannot reach");
    assert!(!cluster.path("a/new").exists());
    cluster.fail(0, &["init", "--nodes", "a=127.0.0.1:1"], 2, "cluster.toml exists");
    cluster.fail(1, &["init"], 2, "this node exists already");
    cluster.fail(0, &["status"], 69, "start it with `regent serve --node a`");
    cluster.fail(0, &["status", "--node", "b"], 2, "has no data folder of node b");
    cluster.fail(0, &["status", "--dir", "new"], 2, "no such file");
    cluster.edit_settings(1, "term =", "trem =");
    cluster.fail(1, &["serve"], 2, "unknown field `trem`");
    // With fewer nodes, this one would count another majority.
    let last_node = format!("[[nodes]]\nname = \"c\"\naddress = \"{}\"", cluster.addresses[2]);
    cluster.edit_settings(0, &last_node, "");
    cluster.fail(0, &["serve"], 2, "does not fit cluster.toml");
}

#[test]
fn the_term_may_be_left_out_and_the_key_may_have_blank_lines() {
    let mut cluster = Cluster::found(&["--term", "2s"]);
    cluster.edit_settings(0, "term = \"2s\"", "");
    fs::write(cluster.path("a/key"), format!("\n{} \r\n", cluster.read("a/key"))).unwrap();
    cluster.serve(0, &[]);
    cluster.await_text("a.log", "with a term of 10s");
}

#[test]
fn a_folder_may_have_a_path_that_is_too_long_for_a_socket() {
    let cluster = Cluster::found(&[]);
    let folder = "long/".repeat(30);
    let nodes = format!("a={}", cluster.addresses[0]);
    cluster.succeed(0, &["init", "--dir", &folder, "--term", LONG_TERM, "--nodes", &nodes]);
    let _service = cluster.spawn(0, &["serve", "--dir", &folder], "a.log");
    assert_eq!(
        cluster.succeed(0, &["lead", "--dir", &folder, "job", "--", "echo", "alone"]),
        "alone\n"
    );
}

/// Runs the lines of the guide as they stand, at other addresses.
#[test]
#[ignore = "needs idle cores (.ci/run)"]
fn the_lines_of_the_guide_show_a_program_that_moves() {
    let guide = include_str!("../../docs/regent.md");
    let block = guide.split("```bash\n").find(|block| block.starts_with("regent init")).unwrap();
    let block = block.split("```").next().unwrap();
    assert_eq!(block.lines().count(), 5);
    let cluster = Cluster::found(&[]);
    let script = block.replace("127.0.0.1", &cluster.addresses[0].ip().to_string());
    let folder = cluster.path("a/demo");
    fs::create_dir(&folder).unwrap();
    let path = format!(
        "{}:{}",
        Path::new(REGENT).parent().unwrap().display(),
        std::env::var("PATH").unwrap()
    );
    let mut shell = cluster.command_of(0, "bash");
    shell
        .args(["-c", &format!("{script}\nkill $(jobs -p); wait")])
        .current_dir(folder)
        .env("PATH", path)
        .env_remove("REGENT_NODE");
    let mut shell = Process::spawn(&mut shell, &cluster.path("demo.log"));
    wait_for("the end of the shell", || shell.has_ended().then_some(()));
    let log = text(&fs::read(cluster.path("demo.log")).unwrap());
    let mut nodes: Vec<_> =
        log.lines().filter_map(|line| line.strip_prefix("working on ")).collect();
    nodes.dedup();
    assert!(nodes.len() == 2 && nodes[0] == "a", "{log}");
}

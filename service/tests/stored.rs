//! Opens the cluster in `tests/stored`, which an earlier release has written. Nodes `a` and `b` have each led the role once.

use crate::support::{Cluster, NODES, REGENT, ROLE, text};
use redb::{Database, ReadableDatabase as _, ReadableTable as _, TableDefinition};
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::process::Command;

const NODE_INFO: TableDefinition<'_, &str, u64> = TableDefinition::new("facts");

fn unpack_into(folder: &Path) {
    let archive = concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/stored/0.1.6/regent.tar.gz");
    assert!(
        Command::new("tar").args(["-xzf", archive]).current_dir(folder).status().unwrap().success()
    );
}

fn computer_of(data: &Path) -> u64 {
    let disk = Database::open(data.join("disk.redb")).unwrap();
    let info = disk.begin_read().unwrap().open_table(NODE_INFO).unwrap();
    info.get("computer").unwrap().unwrap().value()
}

/// A node refuses a copy of its folder. This makes the copy look like the original.
fn mark_as_original(data: &Path, computer: u64) {
    let disk = Database::open(data.join("disk.redb")).unwrap();
    let change = disk.begin_write().unwrap();
    let mut info = change.open_table(NODE_INFO).unwrap();
    info.insert("computer", computer).unwrap();
    info.insert("place", fs::metadata(data).unwrap().ino()).unwrap();
    drop(info);
    change.commit().unwrap();
}

#[test]
fn a_stored_cluster_continues_with_higher_epochs() {
    let mut cluster = Cluster::found(&[]);
    let computer = computer_of(&cluster.path("a/a/generation-0"));
    for (node, name) in NODES.into_iter().enumerate() {
        fs::remove_dir_all(cluster.path(&format!("{name}/{name}"))).unwrap();
        unpack_into(&cluster.path(name));
        mark_as_original(&cluster.path(&format!("{name}/{name}/generation-0")), computer);
        for (other, port) in (27451..=27453).enumerate() {
            let address = cluster.addresses[other].to_string();
            cluster.edit_settings(node, &format!("127.0.0.1:{port}"), &address);
        }
    }
    cluster.serve_all(&[]);
    assert!(cluster.next_epoch_of(2, ROLE) > 2);
}

#[test]
fn a_stored_recording_is_exported() {
    let folder = tempfile::tempdir().unwrap();
    unpack_into(folder.path());
    let mut command = Command::new(REGENT);
    let output = command.args(["export", "recorded"]).current_dir(&folder).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    assert!(text(&output.stdout).contains("node b begins to lead job"), "{output:?}");
}

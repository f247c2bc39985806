//! Each file of a node is zeroed, cut short, deleted and replaced by its older self.

use crate::support::{Cluster, text};
use std::fs;
use std::path::Path;

/// The files in a node's folder, each with true if the node needs it.
pub(crate) const FILES: [(&str, bool); 7] = [
    ("generation-0/disk.redb", true),
    ("generation-0/journal", true),
    ("programs.json", true),
    ("generation-0/journal.count", false),
    ("generation-0/lock", false),
    ("programs.count", false),
    ("kill-time", false),
];

/// Does one of four kinds of harm to a file.
pub(crate) fn harm(path: &Path, kind: u32, older: &[u8]) {
    let Ok(bytes) = fs::read(path) else { return };
    match kind {
        0 => fs::write(path, vec![0; bytes.len()]),
        1 => fs::write(path, &bytes[..bytes.len() / 2]),
        2 => fs::remove_file(path),
        _ => fs::write(path, older),
    }
    .unwrap();
}

#[test]
#[ignore = "needs namespaces (.ci/run)"]
fn a_node_with_a_damaged_file_refuses_to_start_or_repeats_no_epoch() {
    let mut cluster = Cluster::start_with_names("1s");
    let folder = cluster.path("b/b");
    let contents = || FILES.map(|(file, _)| fs::read(folder.join(file)).unwrap_or_default());
    cluster.next_epoch(1);
    let of_earlier_start = contents();
    cluster.services[2] = None;
    cluster.serve(1, &[]);
    cluster.next_epoch(1);
    let of_this_start = contents();
    let mut last = (0..3).map(|_| cluster.next_epoch(1)).max().unwrap();
    // Only node b knows the latest epochs now.
    cluster.services = Default::default();
    let whole = contents();
    for (index, (file, _)) in FILES.into_iter().enumerate().filter(|(_, (_, is_needed))| *is_needed)
    {
        // Within one start, the database changes only when the journal is full.
        for kind in 0..if index == 0 { 4 } else { 5 } {
            harm(
                &folder.join(file),
                kind,
                &[&of_earlier_start, &of_this_start][usize::from(kind == 4)][index],
            );
            let before = contents();
            let name = file.rsplit('/').next().unwrap();
            let refusal = text(&cluster.run(1, &["serve", "--check"]).stderr);
            assert!(
                refusal.contains(name)
                    && refusal.contains("regent join")
                    && !refusal.contains("--again"),
                "{file} {kind}: {refusal}"
            );
            cluster.fail(1, &["serve"], 1, &refusal);
            assert!(contents() == before, "a refused start has changed a file");
            fs::write(folder.join(file), &whole[index]).unwrap();
        }
    }
    cluster.serve(2, &[]);
    for kind in 0..4 {
        cluster.services[1] = None;
        let needless = FILES.iter().zip(&of_earlier_start).filter(|((_, is_needed), _)| !is_needed);
        for ((file, _), older) in needless {
            harm(&folder.join(file), kind, older);
        }
        cluster.serve(1, &[]);
        assert!(std::mem::replace(&mut last, cluster.next_epoch(1)) < last);
    }
    // A journal of zeros needs no other file to be recognised.
    cluster.services[1] = None;
    for index in [1, 3] {
        harm(&folder.join(FILES[index].0), 0, &[]);
    }
    cluster.fail(1, &["serve"], 1, "journal: this file is damaged");
}

#[test]
fn a_node_that_has_joined_does_not_become_a_spare_by_damage() {
    let mut cluster = Cluster::start("2s");
    cluster.join(3);
    cluster.set_members(&[0, 1, 2, 3]);
    let data = cluster.path("d/d/generation-0");
    let aside = cluster.path("d/aside");
    fs::rename(&data, &aside).unwrap();
    let loss = "no such folder. Node d has run, so its data is lost. Replace the node";
    cluster.fail(3, &["status", "--wait-restartable", "--timeout", "1ms"], 1, loss);
    cluster.services[3] = None;
    cluster.fail(3, &["serve", "--check"], 2, loss);
    cluster.fail(3, &["serve"], 2, loss);
    fs::rename(&aside, &data).unwrap();
    for kind in 0..3 {
        harm(&cluster.path("d/d.joined"), kind, &[]);
        cluster.fail(3, &["serve"], 2, "`regent join d=ADDRESS` writes this file again");
        cluster.succeed(3, &["join", &cluster.list(&[3])]);
        cluster.succeed(3, &["serve", "--check"]);
    }
    fs::remove_file(cluster.path("d/d/generation-0/disk.redb")).unwrap();
    cluster.fail(3, &["serve"], 1, "disk.redb: No such file");
}

#[test]
fn the_remedies_for_a_single_node_work() {
    let mut cluster = Cluster::found(&["--term", "1s"]);
    cluster.succeed(0, &["init", "--again", "--nodes", &cluster.list(&[0])]);
    cluster.serve(0, &[]);
    let mut last = cluster.next_epoch(0);
    harm(&cluster.path("a/a/programs.json"), 0, &[]);
    cluster.await_text("a/a/programs.json", "save_count");
    for (file, advice) in [
        ("a/a/generation-1/journal", "stop all services, and run `regent init --again`"),
        ("a/a/programs.json", "programs.json, and run `regent init --again`"),
    ] {
        cluster.services[0] = None;
        harm(&cluster.path(file), 0, &[]);
        cluster.fail(0, &["serve"], 1, advice);
        fs::remove_file(cluster.path(file)).unwrap();
        cluster.succeed(0, &["init", "--again"]);
        cluster.serve(0, &[]);
        assert!(std::mem::replace(&mut last, cluster.next_epoch(0)) < last);
    }
}

#[test]
fn the_check_names_the_remedies_for_small_files() {
    let cluster = Cluster::found(&[]);
    for (file, kind) in (0..3).flat_map(|kind| [("b/key", kind), ("b/cluster.toml", kind)]) {
        harm(&cluster.path(file), kind, &[]);
        let refusal = text(&cluster.run(1, &["serve", "--check", "--dir", "."]).stderr);
        assert!(
            refusal.contains(file) && refusal.contains("copy it from another member"),
            "{refusal}"
        );
        assert!(!refusal.contains("regent init --nodes") && !refusal.contains('\0'), "{refusal:?}");
        cluster.copy_settings("b");
    }
    fs::create_dir(cluster.path("b/b/kill-time")).unwrap();
    cluster.fail(1, &["serve", "--check"], 1, "kill-time: Is a directory");
}

//! Tests of the files that a program sees while nothing fails.

use crate::support::{
    failure_of, output_of, printed_by, probe, same_as_on_linux, same_as_on_linux_with,
};
use interregnum_linux::prelude::*;
use std::fs;
use std::ops::Range;
use std::os::unix::fs::symlink;
use std::os::unix::net::UnixListener;

fn shell(script: &str) -> Program {
    Program::new("/bin/sh").args(["-ec", script])
}

#[test]
fn names_behave_as_on_linux() {
    for probe in ["files-open", "files-confined", "files-links", "files-rename", "files-folders"] {
        same_as_on_linux(probe);
    }
}

#[test]
fn a_large_folder_is_listed_as_on_linux() {
    same_as_on_linux("files-listing");
}

#[test]
fn attributes_behave_as_on_linux() {
    same_as_on_linux("files-attributes");
}

#[test]
fn own_files_are_executed_as_on_linux() {
    same_as_on_linux("files-execute");
}

/// The results are those of ext4 with sectors of 512 bytes. The folder for tests may be on a file system with other rules.
#[test]
fn direct_transfers_must_be_aligned() {
    let expected = ["[512, 1024, 100, 0, 0]", "[-22, -22, -22, -22, -22, -22, -22, -22]"];
    assert_eq!(printed_by("files-direct", 0), expected);
}

#[test]
fn data_behaves_as_on_linux() {
    for probe in ["files-positions", "files-lengths", "files-syncs", "files-devices"] {
        same_as_on_linux(probe);
    }
}

#[test]
fn locks_behave_as_on_linux() {
    for probe in ["files-flock", "files-record-locks", "files-lock-waits"] {
        same_as_on_linux(probe);
    }
}

#[test]
fn mappings_behave_as_on_linux() {
    for probe in ["files-mappings", "files-mapping-errors", "files-many-mappings"] {
        same_as_on_linux(probe);
    }
}

#[test]
fn named_pipes_behave_as_on_linux() {
    same_as_on_linux("files-named-pipes");
}

#[test]
fn random_operations_behave_as_on_linux() {
    compare_random_operations(0..3);
}

#[test]
#[ignore = "takes a minute (.ci/nightly slow-tests)"]
fn many_random_operations_behave_as_on_linux() {
    compare_random_operations(3..150);
}

fn compare_random_operations(seeds: Range<u64>) {
    for seed in seeds {
        same_as_on_linux_with(&format!("files-random {seed}"), seed..seed + 1);
    }
}

#[test]
fn the_number_of_mapped_files_has_a_limit() {
    let failure = failure_of("files-too-many-mappings");
    assert!(failure.contains("maps more than 1024 of its own files at once"), "{failure}");
}

#[test]
fn a_sparse_file_costs_only_its_data() {
    let lines = printed_by("files-sparse", 0);
    assert_eq!(lines[3..], [r"01\x00\x00\x0056789\x00\x00 in 8 sectors", "true"], "{lines:?}");
}

#[test]
fn a_full_disk_takes_a_short_write_and_then_only_writes_into_reserved_space() {
    assert_eq!(printed_by("files-full", 0), ["-28", "0", "1024", "-28", "2000", "2000"]);
}

#[test]
fn a_mount_is_read_only_leads_nowhere_else_and_looks_the_same_from_any_folder() {
    let [first, second] = [0, 1].map(|seed| {
        let folder = tempfile::tempdir().unwrap();
        let mounted = folder.path().join("mounted");
        fs::create_dir(&mounted).unwrap();
        fs::write(mounted.join("file"), "text").unwrap();
        fs::write(folder.path().join("outside"), "hidden").unwrap();
        symlink(folder.path().join("outside"), mounted.join("absolute")).unwrap();
        symlink("../outside", mounted.join("relative")).unwrap();
        let _listener = UnixListener::bind(mounted.join("socket")).unwrap();
        let lines = output_of(probe("files-closed").mount(&mounted, "mounted"), seed);
        assert_eq!(fs::read(mounted.join("file")).unwrap(), b"text");
        lines
    });
    assert_eq!(first.len(), 3, "{first:?}");
    assert_eq!(first, second);
}

#[test]
fn a_process_sees_itself_without_real_paths() {
    let maps = printed_by("files-process", 0).join("\n");
    assert!(!maps.contains(env!("CARGO_BIN_EXE_probe")) && !maps.contains("memfd"), "{maps}");
}

#[test]
fn first_files_lie_among_those_of_the_system() {
    let script = "cat /usr/bin/first; echo changed > /etc/app/next; mv /etc/app/next /etc/app/first
        cat /etc/app/first /etc/hostname; mkdir -p /var/lib/app /new; ls /etc/app /var/run/";
    let program = shell(script)
        .file("/usr/bin/first", "beside cat\n")
        .file("/etc/app/first", "old\n")
        .file("/etc/hostname", "own\n")
        .file("/var/run/pid", "");
    let expected = ["beside cat", "changed", "own", "/etc/app:", "first", "", "/var/run/:", "pid"];
    assert_eq!(output_of(program, 0), expected);
}

#[test]
fn the_c_library_finds_the_user_the_hosts_and_the_processors() {
    let script = "id -un; getent hosts node | tr -s ' '; getconf _NPROCESSORS_ONLN; date +%Z";
    let expected = ["node", "10.0.0.1 node-0 node n0", "3", "UTC"];
    assert_eq!(output_of(shell(script).processors(3), 0), expected);
}

#[test]
fn the_name_of_a_kind_stands_for_all_its_nodes() {
    let script = "echo $(getent ahostsv4 node | grep STREAM | cut -d ' ' -f 1 | sort) $(getent hosts n1); sleep 1000";
    Process::nodes(2, shell(script))
        .random_faults([])
        .line_invariant("the names resolve", (), |(), line| {
            // Only the node itself has further names in `/etc/hosts`.
            let names = if line.node == NodeId(1) { "node-1 n1" } else { "n1" };
            line.text() == format!("10.0.0.1 10.0.1.1 10.0.1.1 {names}")
        })
        .assert_holds(0..1);
}

#[test]
fn watches_behave_as_on_linux() {
    same_as_on_linux("files-watches");
}

#[test]
fn asynchronous_requests_behave_as_on_linux() {
    same_as_on_linux("files-asynchronous");
}

#[test]
fn mounts_inodes_holes_and_extended_attributes_are_those_of_ext4() {
    for name in ["files-mounts", "files-inodes", "files-holes", "files-extended-attributes"] {
        assert_eq!(printed_by(name, 0), ["done"]);
    }
}

#[test]
fn a_kill_can_cut_a_write_short_but_another_write_cannot() {
    assert_eq!(printed_by("files-killed-writer", 0), ["done"]);
}

#[test]
fn the_seed_chooses_the_order_of_a_listing() {
    let [first, second] = [0, 1].map(|seed| printed_by("files-order", seed).concat());
    assert!(first != second && first != "abcdefgh", "{first} {second}");
}

//! Each way to write is lost without a sync, and kept with one.

use super::*;
use interregnum_sim::scenario::LostChanges;

/// It leaves the file `f` open at its start.
const SETUP: &str = "open source; write bb; open f; write aaaa; sync; open f";

/// The steps that change `f`, the step that makes them durable, and the content afterwards.
const WAYS: [(&str, &str, &str); 19] = [
    ("write bb", "fsync", "bbaa"),
    ("writev bb", "fdatasync", "bbaa"),
    ("pwrite 3 bb", "sync", "aaabb"),
    ("pwritev 5 bb", "fdatasync", "aaaa0bb"),
    ("open f O_APPEND; write bb", "fdatasync", "aaaabb"),
    ("open f O_DIRECT; write bb", "fdatasync", "bbaa"),
    ("open f O_TRUNC; write bb", "fsync", "bb"),
    ("write bb; sync_file_range", "fsync", "bbaa"),
    ("write bb; fsync source; fsync .", "fsync f", "bbaa"),
    ("link f other; fsync .; open other; write bb", "fsync f", "bbaa"),
    ("truncate 1", "fdatasync", "a"),
    ("fallocate 2 4", "fdatasync", "aaaa00"),
    ("fallocate 1 2 PUNCH_HOLE KEEP_SIZE", "fsync", "a00a"),
    ("fallocate 3 2 ZERO_RANGE", "fsync", "aaa00"),
    ("copy source", "fsync", "bbaa"),
    ("send source", "fsync", "bbaa"),
    ("store 1 bb", "msync MS_SYNC", "abba"),
    ("store 1 bb", "fdatasync", "abba"),
    ("store 1 bb; msync MS_ASYNC", "msync MS_SYNC", "abba"),
];

fn changing(steps: &str) -> Program {
    scripts(&format!("{SETUP}; {steps}"), "show f")
}

#[test]
fn a_crash_loses_nothing() {
    for (change, _, content) in WAYS {
        assert_eq!(printed(&changing(change), &[crash()]), format!("f={content}"), "{change}");
    }
}

#[test]
fn a_power_failure_can_lose_each_unsynced_change() {
    for level in LEVELS {
        for (change, ..) in WAYS {
            assert_eq!(printed(&level(changing(change)), &[total_loss()]), "f=aaaa", "{change}");
        }
    }
}

#[test]
fn a_power_failure_keeps_each_synced_change() {
    for level in LEVELS {
        for (change, sync, content) in WAYS {
            let program = level(changing(&format!("{change}; {sync}")));
            assert_eq!(printed(&program, &[total_loss()]), format!("f={content}"), "{change}");
        }
    }
}

#[test]
fn a_crash_makes_nothing_durable() {
    let power = total_loss().at(Span::secs(2));
    for change in ["pwrite 1 bb", "store 1 bb"] {
        let output = printed(&changing(change), &[crash(), power.clone()]);
        assert_eq!(output, "f=abba; f=aaaa", "{change}");
    }
}

#[test]
fn a_synchronous_overwrite_syncs_only_its_own_range() {
    for write in ["open f O_DSYNC; pwrite 2 c", "open f O_SYNC; pwritev 2 c", "pwrite-dsync 2 c"] {
        let program = changing(&format!("write b; {write}"));
        assert_eq!(printed(&program, &[total_loss()]), "f=baca", "Linux writes whole blocks");
        assert_eq!(printed(&program.posix_files(), &[total_loss()]), "f=aaca", "{write}");
    }
}

#[test]
fn a_synchronous_append_keeps_the_earlier_appends_to_its_block() {
    let program = changing("pwrite 4 b; open f O_APPEND O_DSYNC; write c");
    assert_eq!(printed(&program, &[total_loss()]), "f=aaaabc");
}

#[test]
fn any_subset_of_the_overwritten_sectors_survives() {
    for change in ["pwrite 1 bb", "store 1 bb"] {
        let states = ["f=aaaa", "f=abaa", "f=aaba", "f=abba"];
        assert_outputs(&changing(change), &[power_failure()], &states);
    }
}

#[test]
fn appends_are_cut_off_at_the_end_of_a_write_or_become_zeros() {
    let states = ["f=aaaa", "f=aaaab", "f=aaaa0", "f=aaaabc", "f=aaaa0c", "f=aaaab0", "f=aaaa00"];
    assert_outputs(&changing("pwrite 4 b; pwrite 5 c"), &[power_failure()], &states);
}

/// The number of earlier changes decides between zeros and garbage.
#[test]
fn only_posix_leaves_garbage_or_a_last_block_without_data() {
    let mut data = LostChanges::of("f");
    data.records = Some("data".to_owned());
    let faults = [power_failure().losing_changes(vec![data])];
    assert_eq!(printed(&changing("pwrite 4 bbbbb"), &faults), "f=aaaa0000");
    let mut states = BTreeSet::new();
    for count in 0..8 {
        let program = changing(&format!("{}pwrite 4 b", "pwrite 0 a; ".repeat(count)));
        states.insert(printed(&program.posix_files(), &faults));
    }
    assert_eq!(Vec::from_iter(states), ["f=aaaa0", "f=aaaa?"]);
}

#[test]
fn a_link_is_durable_after_a_sync_of_its_folder() {
    for level in LEVELS {
        for (sync, expected) in [("", "other is missing"), ("fsync .", "other=aaaa")] {
            let program = scripts(&format!("{SETUP}; link f other; {sync}"), "show other");
            assert_eq!(printed(&level(program), &[total_loss()]), expected);
        }
    }
}

#[test]
fn a_sync_of_a_new_file_keeps_its_name_only_at_the_level_linux() {
    let program = scripts("open f; write a; fsync", "show f");
    assert_eq!(printed(&program, &[total_loss()]), "f=a");
    assert_eq!(printed(&program.posix_files(), &[total_loss()]), "f is missing");
}

#[test]
fn a_rename_can_survive_without_its_data() {
    let program = changing("open new; write b; rename new f");
    assert_outputs(&program, &[power_failure()], &["f=aaaa", "f=", "f=b"]);
}

#[test]
fn the_power_can_fail_during_a_sync() {
    let program = changing("sleep 2000; write b; fsync; say synced");
    assert_outputs(&program, &[power_failure().before("sync")], &["f=aaaa", "f=baaa"]);
}

/// The program has printed its line by then, and `msync` has turned the change into a record that the crash drops.
#[test]
fn a_crash_within_a_step_keeps_changes_through_a_mapping() {
    let program = changing("sleep 2000; store 0 b; say stored; msync MS_SYNC; say synced");
    assert_eq!(printed(&program, &[crash().before("write")]), "stored; f=baaa");
}

#[test]
fn a_power_failure_loses_only_the_files_that_it_names() {
    let first = "mkdir wal; open wal/1.log; open wal/1.index; open 2.log; sync
        ; open wal/1.log; write a; open wal/1.index; write b; open 2.log; write c";
    let program = scripts(first, "show wal/1.log; show wal/1.index; show 2.log");
    let fault = power_failure().losing(["wal/*.log"]);
    assert_eq!(printed(&program, &[fault]), "wal/1.log=; wal/1.index=b; 2.log=c");
}

#[test]
fn an_asynchronous_write_is_durable_only_with_its_flag() {
    for (argument, left) in [("sync", "entry"), ("plain", "")] {
        let output = printed(&probe("files-asynchronous-log").arg(argument), &[total_loss()]);
        assert!(output.ends_with(&format!("log has \"{left}\"")), "{output}");
    }
}

#[test]
fn only_linux_writes_old_changes_back() {
    let late_loss = [during(Fault::power_loss(Target::All), 70_000, 10).losing(["*"])];
    let program = scripts("open f; sync; write a", "show f");
    assert_eq!(printed(&program, &late_loss), "f=a");
    assert_eq!(printed(&program.posix_files(), &late_loss), "f=");
}

/// After a truncation, the later sectors of a page lie elsewhere on the disk.
#[test]
fn a_crash_tears_no_page_of_a_truncated_file() {
    let program = changing("truncate 2; sync; sleep 2000; pwrite 0 bbbb");
    assert_eq!(printed(&program, &[crash().after("write")]), "f=bbbb");
}

#[test]
fn the_result_names_a_synced_file_that_is_written_through_a_mapping() {
    let is_named = |steps: &str| {
        let test = Process::nodes(1, script(&format!("open f; write aa; {steps}")));
        let caveats = prepared(test.random_faults([]).lasting(Span::secs(1))).run(0).caveats;
        caveats.iter().any(|caveat| caveat.what.contains("f` through a memory mapping"))
    };
    assert!(is_named("store 0 b; fsync"));
    assert!(is_named("store 0 b; msync MS_SYNC"));
    assert!(!is_named("store 0 b"));
    assert!(!is_named("fsync"));
}

//! Disks that fail, fill up, are slow or hang.

use super::*;
use interregnum_sim::scenario::{DiskOperation, FaultKind};

const IO: &str = "Input/output error (os error 5)";
const FULL: &str = "No space left on device (os error 28)";

/// Returns a program that takes these steps at 200 ms, with the file `f` open. Later lives show that file.
fn trying(steps: &str) -> Program {
    scripts(&format!("open f; write aa; sync; sleep 200; {steps}"), "show f")
}

/// Lets a fault last from 100 ms to 500 ms.
fn for_a_while(fault: Fault) -> Fault {
    during(fault, 100, 400)
}

fn errors_of(operation: DiskOperation) -> Fault {
    let mut fault = for_a_while(Fault::disk_error(Target::All, 100));
    let FaultKind::DiskError(errors) = &mut fault.kind else { unreachable!() };
    errors.only = Some(operation);
    fault
}

#[test]
fn writes_and_reads_fail_while_the_fault_lasts() {
    let program = trying("write b; write c; sleep 400; write d; show f");
    let expected = format!("write b: {IO}; write c: {IO}; f=aad");
    assert_eq!(printed(&program, &[errors_of(DiskOperation::Write)]), expected);
    let program = trying("show f; sleep 400; show f");
    assert_eq!(printed(&program, &[errors_of(DiskOperation::Read)]), "f=!!; f=aa");
}

#[test]
fn each_kind_of_sync_reports_its_error() {
    for (change, sync) in [
        ("write b", "fsync"),
        ("write b", "fdatasync"),
        ("store 0 b", "msync MS_SYNC"),
        ("open f O_DSYNC", "write b"),
        ("rename f g", "fsync ."),
    ] {
        let program = trying(&format!("{change}; {sync}"));
        assert_eq!(printed(&program, &[errors_of(DiskOperation::Sync)]), format!("{sync}: {IO}"));
    }
}

#[test]
fn an_error_that_comes_once_hits_one_operation() {
    let program = trying("write b; write c; write d; show f");
    let fault = errors_of(DiskOperation::Write).once();
    assert_eq!(printed(&program, &[fault]), format!("write b: {IO}; f=aacd"));
}

#[test]
fn the_data_of_a_failed_sync_can_be_read_until_the_power_fails_and_no_sync_writes_it() {
    let first = "open f; write a; sync; sleep 200; pwrite 0 b; fsync; fsync; show f";
    let program = scripts(first, "show f; fsync f");
    let faults = [errors_of(DiskOperation::Sync).once(), crash(), total_loss().at(Span::secs(2))];
    // A sync may write its data before it fails.
    let outputs = ["a", "b"].map(|last| format!("fsync: {IO}; f=b; f=b; f={last}"));
    assert_outputs(&program, &faults, &[&outputs[0], &outputs[1]]);
}

#[test]
fn a_fault_hits_only_the_files_of_its_pattern() {
    let steps = "mkdir wal; open wal/1.log; open wal/1.index; open 2.log; sync; sleep 200
        ; open wal/1.index; write a; fsync; open 2.log; write b; fsync; open wal/1.log; write c";
    for (fault, error) in
        [(Fault::disk_error(Target::All, 100), IO), (Fault::full_disk(Target::All), FULL)]
    {
        let fault = for_a_while(fault).on_files("wal/*.log");
        assert_eq!(printed(&script(steps), &[fault]), format!("write c: {error}"));
    }
}

#[test]
fn a_full_disk_takes_a_short_write_and_refuses_new_space() {
    let program = trying("pwrite 1 bb; pwrite 2 c; fallocate 2 1; open new; sleep 400; show f");
    let expected = format!(
        "pwrite bb: only 512 bytes; pwrite 2 c: {FULL}; fallocate 2 1: {FULL}; open new: {FULL}; f=ab"
    );
    assert_eq!(printed(&program, &[for_a_while(Fault::full_disk(Target::All))]), expected);
}

#[test]
fn a_full_disk_takes_writes_into_reserved_space_even_after_a_restart() {
    let full = during(Fault::full_disk(Target::All), 100, 3000);
    for mode in ["", "KEEP_SIZE"] {
        let first = format!("open f; fallocate 0 3 {mode}; sync; sleep 200; write a; fsync");
        let program = scripts(&first, "open f; pwrite 1 bb; fsync; pwrite 3 c; show f");
        for restart in [crash(), total_loss()] {
            let output = printed(&program, &[full.clone(), restart]);
            assert_eq!(output, format!("pwrite 3 c: {FULL}; f=abb"), "{mode}");
        }
    }
}

/// Returns the times in milliseconds at which a write of `f`, its sync, and then a sync of `g` are complete.
fn times_with(fault: Fault) -> Vec<u64> {
    let steps = "open g; open f; sync; sleep 200; write a; say wrote; fsync; say synced
        ; open g; write b; fsync; say synced";
    let lines = lines_of(Process::nodes(1, script(steps)).faults([fault]), 0);
    lines.iter().map(|line| line.at.as_nanos() / 1_000_000).collect()
}

#[test]
fn a_slow_disk_delays_syncs() {
    let fault = during(Fault::slow_disk(Target::All, Span::millis(300)), 100, 3000);
    let times = times_with(fault.clone());
    assert!(matches!(*times, [200..250, 500..550, 800..850]), "{times:?}");
    let times = times_with(fault.on_files("g"));
    assert!(matches!(*times, [200..250, 200..250, 500..550]), "{times:?}");
}

#[test]
fn a_hung_disk_holds_syncs_until_the_fault_ends() {
    let fault = during(Fault::hung_disk(Target::All), 100, 900);
    let times = times_with(fault.clone());
    assert!(matches!(*times, [200..250, 1000..1050, 1000..1050]), "{times:?}");
    let times = times_with(fault.on_files("g"));
    assert!(matches!(*times, [200..250, 200..250, 1000..1050]), "{times:?}");
}

#[test]
fn a_hung_disk_holds_direct_writes_too() {
    let hung = during(Fault::hung_disk(Target::All), 100, 900);
    let program = script("open f O_DIRECT; sync; sleep 200; write a; say wrote");
    for (fault, millis) in [(hung.clone(), 1000..1050), (hung.on_files("g"), 200..250)] {
        let lines = lines_of(Process::nodes(1, program.clone()).faults([fault]), 0);
        assert!(millis.contains(&(lines[0].at.as_nanos() / 1_000_000)), "{lines:?}");
    }
}

#[test]
fn a_program_that_exits_after_an_error_of_its_disk_is_restarted() {
    let program = trying("write b; exit 3");
    for (fault, error) in
        [(errors_of(DiskOperation::Write), IO), (for_a_while(Fault::full_disk(Target::All)), FULL)]
    {
        assert_eq!(printed(&program, &[fault]), format!("write b: {error}; f=aa"));
    }
}

#[test]
fn a_program_that_exits_without_an_error_in_that_life_fails() {
    let fault = errors_of(DiskOperation::Write);
    let without_error = Process::nodes(1, trying("exit 3")).faults([fault.clone()]);
    let program = scripts("open f; sleep 200; write b; exit 3", "exit 4");
    let in_next_life = Process::nodes(1, program).faults([fault]);
    for (test, end) in [(without_error, "status 3"), (in_next_life, "status 4")] {
        assert_contains(&prepared(test).run(0).violation.expect(end).what, &[end]);
    }
}

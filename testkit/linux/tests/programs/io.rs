//! Tests of descriptors, and of all objects behind them except files.

use crate::support::{lines_of, printed_by, probe, same_as_on_linux};
use interregnum_linux::prelude::*;
use std::collections::BTreeSet;

#[test]
fn descriptors_are_duplicated_and_closed() {
    same_as_on_linux("descriptors");
    same_as_on_linux("descriptor-flags");
    same_as_on_linux("descriptor-limit");
}

#[test]
fn children_inherit_descriptors() {
    same_as_on_linux("descriptors-of-children");
}

#[test]
fn bytes_are_read_and_written() {
    same_as_on_linux("transfers");
}

#[test]
fn bytes_are_copied_between_descriptors() {
    same_as_on_linux("copies");
}

#[test]
fn a_copy_needs_regular_files_and_separate_ranges() {
    same_as_on_linux("refused-copies");
}

#[test]
fn the_rest_of_a_file_is_counted() {
    same_as_on_linux("rest-of-file");
}

#[test]
fn pipes_carry_bytes() {
    same_as_on_linux("pipes");
    same_as_on_linux("full-pipe");
}

#[test]
fn a_waiting_call_keeps_its_object() {
    same_as_on_linux("close-during-wait");
}

#[test]
fn signals_interrupt_waiting_calls() {
    same_as_on_linux("interrupted-waits");
}

#[test]
fn a_wait_takes_the_signals_that_it_unblocks() {
    same_as_on_linux("masks-of-waits");
}

#[test]
fn counters_timers_and_signals_are_read() {
    same_as_on_linux("eventfd");
    same_as_on_linux("timerfd");
    same_as_on_linux("signalfd");
}

#[test]
fn poll_and_select_report_readiness() {
    same_as_on_linux("poll");
    same_as_on_linux("select");
}

#[test]
fn epoll_reports_readiness() {
    same_as_on_linux("epoll-errors");
    same_as_on_linux("epoll-modes");
    same_as_on_linux("epoll-lifetimes");
    same_as_on_linux("epoll-nested");
}

#[test]
fn another_thread_wakes_an_event_loop() {
    same_as_on_linux("epoll-wake-ups");
}

#[test]
fn unix_sockets_connect() {
    same_as_on_linux("unix-streams");
    same_as_on_linux("unix-names");
}

#[test]
fn unix_sockets_carry_messages() {
    same_as_on_linux("unix-datagrams");
    same_as_on_linux("unix-packets");
    same_as_on_linux("unix-rights");
}

#[test]
fn passed_descriptors_arrive_once() {
    same_as_on_linux("unix-rights-once");
}

#[test]
fn a_unix_socket_signals_its_owner() {
    same_as_on_linux("unix-signals");
}

#[test]
fn tcp_connects_and_fails() {
    same_as_on_linux("tcp");
    same_as_on_linux("tcp-failures");
    same_as_on_linux("socket-options");
}

#[test]
fn tcp_reports_its_state() {
    same_as_on_linux("tcp-states");
}

#[test]
fn tcp_loses_no_error_and_no_connection() {
    same_as_on_linux("tcp-late-errors");
    same_as_on_linux("tcp-low-water");
}

#[test]
fn tcp_waits() {
    same_as_on_linux("tcp-waits");
    same_as_on_linux("tcp-edges");
}

#[test]
fn udp_carries_datagrams() {
    same_as_on_linux("udp");
}

#[test]
fn the_input_is_empty_and_both_outputs_are_printed() {
    let lines = printed_by("standard-descriptors", 0);
    assert_eq!(lines[..2], ["read = 0", "to the error stream"]);
    assert!(lines[2].contains("Inappropriate ioctl"), "{lines:?}");
    assert_eq!(lines[3], "output: events 0x4");
}

#[test]
fn a_timer_counts_the_expiries_that_were_missed() {
    assert_eq!(printed_by("timerfd-times", 0), ["1 after 5 s", "3 after 12 s", "1 after 13 s"]);
}

#[test]
fn a_program_goes_on_without_what_a_node_lacks() {
    use libc::{EAFNOSUPPORT, EINVAL, ENETUNREACH, ENOPROTOOPT, ENOSYS};
    let codes = [ENETUNREACH, ENETUNREACH, ENOPROTOOPT, ENOPROTOOPT, EAFNOSUPPORT, EINVAL, ENOSYS];
    assert_eq!(printed_by("what-a-node-lacks", 0), codes.map(|code| code.to_string()));
}

#[test]
fn a_node_lists_its_own_interfaces() {
    let expected = [
        r#"1 "lo" 127.0.0.1 255.0.0.0 0x10049"#,
        r#"2 "eth0" 10.0.0.1 255.255.0.0 0x10041"#,
        r#"1 "lo" ::1 ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff 0x10049"#,
        r#""lo" 127.0.0.1 0x49"#,
        r#""eth0" 10.0.0.1 0x41"#,
        "no such name: -19",
    ];
    assert_eq!(printed_by("interfaces", 0), expected);
}

/// A busy Linux may put off the delivery, so the result is not compared with a real one.
#[test]
fn loopback_delivers_within_the_call() {
    let lines = printed_by("loopback", 0);
    assert_eq!(lines[3], "  ab");
    assert!(lines[4].ends_with("= 1") && lines[5].ends_with("(os error 92)"), "{lines:?}");
}

#[test]
fn a_listener_is_in_the_list_of_sockets() {
    same_as_on_linux("socket-lists");
}

#[test]
fn messages_larger_than_a_segment_are_read_and_written_in_pieces() {
    let mut seen = BTreeSet::new();
    for seed in 0..3 {
        let test = Process::nodes(2, probe("pieces")).random_faults([]);
        seen.extend(lines_of(test, seed).iter().map(|line| line.text().to_owned()));
    }
    assert_eq!(Vec::from_iter(seen), ["read 20000", "write 20000"]);
}

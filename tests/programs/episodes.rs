//! The moments and victims of composed episodes, and the faults that they use.

use super::commands::server;
use super::*;
use std::process::Command;

/// `bank` answers each datagram of `payer`, and `other` only sleeps.
fn payments() -> Folder {
    let bank = "use IO::Socket::INET; $| = 1; $s = IO::Socket::INET->new(LocalPort => 7, Proto => 'udp');
                print qq(ready\\n); while ($s->recv($m, 9)) { print qq(charged $m\\n); $s->send('ok');
                select undef, undef, undef, 0.1; print qq(idle\\n) }";
    let bank =
        json!({ "name": "bank", "command": ["perl", "-e", bank], "ready_when_prints": "^ready" });
    let payer = "echo ready; exec 3<>/dev/udp/bank-0/7; while sleep 0.2; do printf 1 >&3; done";
    let payer = json!({
        "name": "payer", "command": ["bash", "-c", payer], "waits_for": ["bank"],
        "ready_when_prints": "^ready", "restarted": true,
    });
    Folder::with_commands(
        json!([bank, payer, server("other", "")]),
        &[("finally_nothing", "true"), ("rest", "sleep 0.3")],
    )
}

/// Returns the time and the victims of the last listed fault.
fn onset(folder: &Folder, faults: Value) -> (u64, String) {
    let scenario = json!({ "version": 1, "title": "t", "system": "programs", "duration": "1s" });
    folder.write("s.json", with(scenario, json!({ "cluster": { "nodes": 4 }, "faults": faults })));
    let printed = folder.run_to("run s.json --programs p.json --seed 0 --format json", 0);
    let results: Value = serde_json::from_str(&printed.stdout).unwrap();
    let fault = results["runs"][0]["scripted"].as_array().unwrap().last().unwrap();
    (fault["at_ns"].as_u64().unwrap() / 1_000_000, fault["whom"].as_str().unwrap().to_owned())
}

fn crash(target: Value, when: Value) -> Value {
    json!({ "at": "0s", "for": "300ms", "crash": { "target": target }, "when": when })
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_fault_hits_the_node_of_an_event_or_the_node_that_it_has_answered() {
    let folder = payments();
    let charged = json!({ "seam": "print:charged", "reached_by": "all" });
    assert_eq!(onset(&folder, json!([crash(json!({ "seam": "node" }), charged.clone())])).1, "n0");
    assert_eq!(onset(&folder, json!([crash(json!({ "seam": "peer" }), charged)])).1, "n1");
    // The answer precedes the wait.
    let later = json!({ "seam": "print:idle", "reached_by": "bank" });
    let mut late_crash = crash(json!({ "seam": "peer" }), later);
    late_crash["at"] = "250ms".into();
    assert_eq!(onset(&folder, json!([late_crash])).1, "n1");
    // The payer is the first to send data, but not to itself.
    assert_eq!(
        onset(&folder, json!([crash(json!("all"), json!({ "seam": "send:payer" }))])).1,
        "n0"
    );
    assert_eq!(onset(&folder, json!([crash(json!("all"), json!({ "seam": "send:all" }))])).1, "n1");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_fault_waits_for_the_beginning_or_the_end_of_a_command() {
    let folder = payments();
    let time_of = |seam: &str| {
        let start = json!({ "at": "200ms", "command": { "name": "rest" } });
        let fault = crash(json!("other"), json!({ "seam": seam, "reached_by": "all" }));
        onset(&folder, json!([start, fault])).0
    };
    let length = time_of("command-ends:rest") - time_of("command-begins:rest");
    assert!((300..400).contains(&length), "{length}");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_fault_follows_another_one_on_the_same_node() {
    let mut pause = json!({ "at": "0s", "for": "300ms", "pause": { "target": "all" } });
    pause["when"] = json!({ "seam": "print:charged" });
    let sequel = crash(json!({ "fault": 0 }), json!({ "seam": "fault-ends:0", "side": "before" }));
    let folder = payments();
    let (paused_at, _) = onset(&folder, json!([pause]));
    assert_eq!(onset(&folder, json!([pause, sequel])), (paused_at + 300, "n0".to_owned()));
}

#[test]
fn mistakes_in_seams_and_their_targets_are_named() {
    let folder = payments();
    // No program starts here, but the command looks for each, and a computer may lack Perl.
    folder.edit("p.json", |file| file["servers"][0]["command"] = json!(["true"]));
    for (target, when, expected) in [
        (json!("bank"), json!({ "seam": "send:payr" }), "`payer`"),
        (json!("bank"), json!({ "seam": "command-ends:rst" }), "`rest`"),
        (json!({ "seam": "node" }), json!({ "seam": "print" }), "`reached_by`"),
        (json!({ "seam": "pear" }), json!({ "seam": "print", "reached_by": "all" }), "`peer`"),
    ] {
        let printed = folder.run_with(4, json!({ "faults": [crash(target, when)] }), 2);
        assert!(printed.contains(expected), "{printed}");
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn the_name_of_a_stopped_node_is_unknown_only_during_the_fault() {
    let watcher = "(while sleep 0.2; do getent hosts db-0 >/dev/null || echo unknown; done) &";
    let watcher = with(server("watcher", watcher), json!({ "never_prints": ["unknown"] }));
    let folder = Folder::with_commands(json!([server("db", ""), watcher]), &[]);
    let stop = json!({ "at": "100ms", "for": "500ms", "crash": { "target": "db" } });
    let names = json!({ "at": "0s", "unknown_name": { "target": "db" } });
    let run = |faults: Value, code| {
        folder.run_with(2, json!({ "duration": "1s", "faults": faults }), code)
    };
    run(json!([stop]), 0);
    assert!(in_one_row(&run(json!([names]), 3)).contains("while its target was stopped"));
    assert!(in_one_row(&run(json!([names, stop]), 1)).contains("are unknown during stops"));
}

/// The watcher reads `/etc/hosts` only once, and then asks the name server.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_resolver_that_has_missed_a_name_gets_it_from_the_name_server() {
    let watcher = r#"use IO::Socket::INET; $| = 1; print "ready\n";
        sub ask {
            my $socket = IO::Socket::INET->new(PeerAddr => "127.0.0.1:53", Proto => "udp");
            $socket->send(pack("n6 (C/a)2 n2", 7, 0x100, 1, 0, 0, 0, "db-0", "", 1, 1));
            $socket->recv(my $reply, 512);
            my (undef, $flags, undef, $count) = unpack "n4", $reply;
            return $count ? join(".", unpack "C4", substr $reply, -4) : "error " . ($flags & 15);
        }
        select undef, undef, undef, 0.3;
        open my $hosts, "<", "/etc/hosts";
        my $count = grep /db-0/, <$hosts>;
        my $first = ask();
        select undef, undef, undef, 0.5;
        print "$count lines, $first, then ", ask(), "\n";
        sleep 1000"#;
    let expected = "0 lines, error 3, then 10.0.0.1";
    let watcher = json!({
        "name": "watcher", "command": ["perl", "-e", watcher], "ready_when_prints": "^ready",
        "never_prints": [expected],
    });
    let folder = Folder::with_commands(json!([server("db", ""), watcher]), &[]);
    let faults = json!([
        { "at": "0s", "unknown_name": { "target": "db" } },
        { "at": "100ms", "for": "500ms", "crash": { "target": "db" } },
    ]);
    assert_has(&folder.run_with(2, json!({ "duration": "1s", "faults": faults }), 1), expected);
}

/// Each of two threads waits for the other in turn.
#[test]
#[ignore = "needs Java (.ci/nightly slow-tests)"]
fn threads_of_java_rest_where_they_wait_and_the_places_are_listed() {
    let source = r#"public class Relay { public static void main(String[] arguments) throws Exception {
        var queue = new java.util.concurrent.SynchronousQueue<Integer>();
        new Thread(() -> { try { for (;;) queue.take(); } catch (Exception e) {} }, "taker").start();
        System.out.println("ready");
        for (;;) { queue.put(1); Thread.sleep(5); }
    } }"#;
    let relay = json!({
        "name": "relay", "command": ["java", "-cp", "{here}", "Relay"], "ready_when_prints": "^ready",
    });
    let folder = Folder::with_commands(json!([relay]), &[("finally_nothing", "true")]);
    folder.write("Relay.java", source);
    let compiled = Command::new("javac").arg("Relay.java").current_dir(folder.path()).status();
    assert!(compiled.unwrap().success());
    let rests = json!({ "at": "0s", "for": "3s", "thread_rests": { "target": "relay" } });
    let scenario = json!({
        "version": 1, "title": "t", "system": "programs", "cluster": { "nodes": 2 },
        "duration": "3s", "faults": [rests],
    });
    folder.write("s.json", scenario);
    let printed = folder.run_to("run s.json --programs p.json --seeds 0..4 --verbose", 0);
    let printed = printed.stdout + &printed.stderr;
    assert_has(&printed, "threads have rested");
    assert_has(&printed, "`taker`, at `futex`");
    assert!(!printed.contains("VM "), "{printed}");
}

#[test]
fn the_output_says_why_a_second_fault_of_rests_and_a_stale_read_have_no_effect() {
    let server = json!({ "name": "db", "command": ["sleep", "1000"], "ready_after": "10ms" });
    let folder = Folder::with_commands(json!([server]), &[("finally_nothing", "true")]);
    let scenario = json!({
        "version": 1, "system": "programs", "cluster": { "nodes": 2 }, "duration": "1s", "beyond": ["stale-read"],
        "faults": [
            { "at": "0s", "for": "900ms", "thread_rests": { "target": "db" } },
            { "at": "100ms", "for": "100ms", "thread_rests": { "target": "db" } },
            { "at": "0s", "for": "100ms", "stale_read": { "target": "db", "ratio": "100%" } },
        ],
    });
    folder.write("s.json", scenario);
    let printed = folder.run_to("run s.json --programs p.json --format json", 3);
    assert_has(&printed.stdout, "another fault was already letting the threads of its target rest");
    assert_has(&printed.stderr, "stale reads are not simulated");
}

/// The server is in danger for 1 ms in 2 s, and prints a hundred other lines in that time.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn random_faults_find_the_moment_after_a_rare_line() {
    let script = r#"use strict; $| = 1; print "ready\n"; print "broken\n" if -e "moving" && !$ENV{REPAIRS};
        for (my $n = 1; ; $n++) {
            select undef, undef, undef, 0.02;
            print "tick $n\n";
            next if $n % 100;
            select undef, undef, undef, 0.001;
            mkdir "moving";
            select undef, undef, undef, 0.0005;
            print "moving shard $n\n";
            select undef, undef, undef, 0.0005;
            rmdir "moving";
        }"#;
    let run = |env: Value, code| {
        let db = json!({
            "name": "db", "command": ["perl", "-e", script], "env": env,
            "ready_when_prints": "^ready", "never_prints": ["broken"],
        });
        let folder = Folder::with_commands(json!([db, server("other", "")]), &[]);
        let chaos = json!({ "for": "20s", "kinds": ["crash", "partition"], "exact": true });
        let scenario =
            json!({ "version": 1, "title": "t", "system": "programs", "cluster": { "nodes": 2 } });
        folder.write("s.json", with(scenario, json!({ "chaos": chaos })));
        folder.run_to("run s.json --programs p.json --seeds 0..10 --reduction 0%", code).stdout
    };
    assert!(in_one_row(&run(json!({}), 1)).contains("print:moving shard"));
    run(json!({ "REPAIRS": "1" }), 0);
}

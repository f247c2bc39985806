//! Tests of signals: the results so far are kept, and marked as incomplete.
#![cfg(target_os = "linux")]

use crate::fixtures::{ENDLESS, FAILS_EARLY, Folder, PLANTED, failing, json_of};
use crate::process::{Ended, Running, Signal, TIME_LIMIT, piped, send, wait_for};
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read, Write};
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

/// Starts the command, sends it the signal of Ctrl-C, and waits for its end.
fn run_interrupted(folder: &Folder, args: &str) -> Ended {
    let child = folder.spawn(args);
    signal(&child, Signal::INT);
    wait_for(child)
}

/// Sends a signal after the process has installed its handlers and started the run.
fn signal(child: &Child, signal: Signal) {
    wait_for_run(&child.id().to_string());
    send(child, signal);
}

/// Waits until the process has installed its handlers and started the run.
fn wait_for_run(pid: &str) {
    let status = format!("/proc/{pid}/status");
    let handles = || {
        let status = fs::read_to_string(&status).unwrap();
        let caught = status.lines().find_map(|line| line.strip_prefix("SigCgt:")).unwrap();
        u64::from_str_radix(caught.trim(), 16).unwrap() & 0b10 != 0
    };
    let began = Instant::now();
    while !handles() {
        assert!(began.elapsed() < TIME_LIMIT, "the process does not handle SIGINT");
        std::thread::sleep(Duration::from_millis(5));
    }
    wait_for_work(pid, Duration::from_millis(300));
}

/// Waits until the process has used this much further CPU time. Unlike a sleep, this allows for a busy computer.
fn wait_for_work(pid: &str, work: Duration) {
    let end = cpu_time(pid) + work;
    let began = Instant::now();
    while cpu_time(pid) < end {
        assert!(began.elapsed() < TIME_LIMIT, "the process uses no CPU time");
        std::thread::sleep(Duration::from_millis(5));
    }
}

/// Returns the CPU time that a running process has used outside of the kernel.
fn cpu_time(pid: &str) -> Duration {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap();
    // After the name, proc_pid_stat(5) lists the state first, and `utime` twelfth, in hundredths of a second.
    let fields: Vec<_> = stat.rsplit_once(") ").unwrap().1.split(' ').collect();
    assert_ne!(fields[0], "Z", "the process has ended");
    Duration::from_millis(10) * fields[11].parse::<u32>().unwrap()
}

#[test]
fn a_test_that_panics_leaves_no_process() {
    let folder = Folder::with("endless.json", ENDLESS);
    let child = folder.spawn("run endless.json");
    let pid = child.id().to_string();
    wait_for_run(&pid);
    let test = std::thread::spawn(move || {
        let _child = child;
        panic!("the test fails while its process runs");
    });
    assert!(test.join().is_err());
    assert!(!fs::exists(format!("/proc/{pid}")).unwrap());
}

#[test]
fn an_endless_run_can_be_interrupted() {
    let folder = Folder::with("endless.json", ENDLESS);
    let args = "run endless.json --out out --format json --verify";
    let (exit, text, error) = run_interrupted(&folder, args);
    assert_eq!(exit, Some(3), "{error}");
    assert!(error.contains("interrupted; the results so far are kept"), "{error}");
    let document = json_of(&text);
    assert_eq!(document["interrupted"], true);
    assert_eq!(document["runs"].as_array().map(Vec::len), Some(0));
    assert_eq!(folder.read("out/results.json"), text);

    let args = "replay endless.json --seed 1 --quiet";
    let (exit, text, error) = run_interrupted(&folder, args);
    assert_eq!((exit, text.as_str()), (Some(3), ""), "{error}");
    assert!(error.contains("interrupted at") && error.contains("events"), "{error}");
}

#[test]
fn an_interrupt_keeps_the_finished_runs_of_later_scenarios() {
    let folder = Folder::with("endless.json", ENDLESS);
    folder.write("found.json", failing(FAILS_EARLY));
    let (exit, text, error) =
        run_interrupted(&folder, "run endless.json found.json --jobs 2 --format json");
    assert_eq!(exit, Some(1), "{error}");
    assert_eq!(json_of(&text)["runs"].as_array().map(Vec::len), Some(1));
}

/// A loop that goes on after an interrupt would run the command again, until there are results.
const LOOP: &str = r#"while [ ! -e out/results.json ]; do
    (echo "$BASHPID" >pid; exec "$0" run endless.json --out out)
    echo "the loop goes on after code $?"
done"#;

/// A terminal sends the signal of Ctrl-C to the shell and to the command. The shell ends its loop only if the signal has
/// ended the command, too.
#[test]
#[ignore = "needs script (.ci/run)"]
fn ctrl_c_ends_a_shell_loop() {
    let folder = Folder::with("endless.json", ENDLESS);
    let shell = ["bash", "-c", LOOP, env!("CARGO_BIN_EXE_interregnum")];
    let shell = shlex::try_join(shell).unwrap();
    // `script` runs the shell in a terminal of its own.
    let mut command = piped("script");
    command.args(["--quiet", "--return", "--command", &shell, "/dev/null"]);
    command.current_dir(folder.path()).stdin(Stdio::piped());
    let mut child = Running::start(&mut command);
    let read_pid = || fs::read_to_string(folder.join("pid")).unwrap_or_default();
    let began = Instant::now();
    while !read_pid().ends_with('\n') {
        assert!(began.elapsed() < TIME_LIMIT, "the shell does not start the command");
        std::thread::sleep(Duration::from_millis(5));
    }
    wait_for_run(read_pid().trim());
    let mut keyboard = child.stdin.take().unwrap();
    keyboard.write_all(b"\x03").unwrap();
    let (exit, text, _) = wait_for(child);
    assert!(text.contains("interrupted; the results so far are kept"), "{text}");
    assert!(!text.contains("the loop goes on"), "{text}");
    assert_eq!(exit, Some(130), "{text}");
}

/// The campaign would take days, and almost every run fails.
#[test]
fn failures_are_printed_before_a_campaign_is_killed() {
    let folder = Folder::with("found.json", failing(PLANTED));
    for (signal, form) in [(Signal::TERM, "human"), (Signal::HUP, "json")] {
        let results = folder.join(form);
        let mut command =
            folder.command(&format!("run found.json --seeds 0..100000000 --format {form}"));
        let mut child = Running::start(command.stdout(File::create(&results).unwrap()));
        let mut stderr = BufReader::new(child.stderr.take().unwrap());
        let mut failure = String::new();
        let mut replay = String::new();
        stderr.read_line(&mut failure).unwrap();
        stderr.read_line(&mut replay).unwrap();
        assert!(failure.starts_with("✘ failed  seed 0x") && failure.contains("A2"), "{failure}");
        assert!(replay.starts_with("interregnum replay found.json --seed 0x"), "{replay}");
        // `timeout` sends the signal to the command and to its process group, so it arrives twice.
        send(&child, signal);
        send(&child, signal);
        assert_eq!(wait_for(child).0, Some(1), "{signal:?}");
        let mut error = String::new();
        stderr.read_to_string(&mut error).unwrap();
        assert!(error.contains("interrupted; the results so far are kept"), "{error}");
        assert!(
            error.matches("✘ failed").count() < 3,
            "further failures are only counted: {error}"
        );
        let results = fs::read_to_string(results).unwrap();
        assert!(results.contains(replay.trim_end()), "{results}");
        if form == "json" {
            let document = json_of(&results);
            assert_eq!(document["interrupted"], true);
        }
    }
}

/// `nohup` makes the process ignore SIGHUP.
#[test]
fn under_nohup_a_run_continues_after_sighup() {
    let folder = Folder::with("endless.json", ENDLESS);
    let mut command = piped("nohup");
    command.arg(env!("CARGO_BIN_EXE_interregnum")).args(["run", "endless.json"]);
    let mut child = Running::start(command.current_dir(folder.path()));
    signal(&child, Signal::HUP);
    std::thread::sleep(Duration::from_millis(300));
    assert!(child.try_wait().unwrap().is_none(), "{:?}", wait_for(child));
    signal(&child, Signal::TERM);
    let (exit, _, error) = wait_for(child);
    assert_eq!(exit, Some(3), "{error}");
}

/// The planted bug appears after seconds of virtual time. The report also needs a similar run that passes, and finding
/// one would take days.
#[test]
fn an_interrupt_during_the_recording_is_reported() {
    let folder = Folder::new();
    let mut scenario = json_of(PLANTED);
    scenario["duration"] = "30000h".into();
    scenario["max_events"] = u64::MAX.into();
    folder.write("planted.json", scenario);
    let args = "run planted.json --out out --quiet";
    // The time until the run fails depends on the machine.
    let waits = [1, 5, 25].map(Duration::from_secs).into_iter();
    let mut attempts = waits.map(|wait| {
        let child = folder.spawn(args);
        wait_for_work(&child.id().to_string(), wait);
        signal(&child, Signal::INT);
        let (exit, _, error) = wait_for(child);
        (exit, folder.read_json("out/results.json"), error)
    });
    let ran = |document: &serde_json::Value| document["runs"].as_array().unwrap().len() == 1;
    let (exit, document, error) = attempts.find(|(_, document, _)| ran(document)).unwrap();
    assert_eq!((exit, &document["interrupted"]), (Some(3), &true.into()), "{error}");
    assert!(error.ends_with("error: interrupted; the results so far are kept\n"), "{error}");
    let page = folder.read("out/index.html");
    assert!(!page.contains("No similar run"), "the search was not complete");
    assert!(page.contains("The search for a similar run that did not fail was interrupted."));
}

/// The filter keeps the output short, so that the process never waits for a reader.
#[test]
fn the_trace_of_an_interrupted_run_is_valid_json() {
    let folder = Folder::with("endless.json", ENDLESS);
    let args = "replay endless.json --seed 1 --format chrome --grep booted";
    let (exit, text, error) = run_interrupted(&folder, args);
    assert_eq!(exit, Some(3), "{error}");
    let document = json_of(&text);
    assert!(!document["traceEvents"].as_array().unwrap().is_empty(), "{text}");
}

#[test]
fn an_interrupted_audit_keeps_its_results() {
    let folder = Folder::new();
    let args = "audit --seeds 1000000 --format json --out out";
    let (exit, text, error) = run_interrupted(&folder, args);
    assert_eq!(exit, Some(3), "{error}");
    assert!(error.ends_with("error: interrupted; the results so far are kept\n"), "{error}");
    let document = json_of(&text);
    assert_eq!(document["interrupted"], true);
    assert_eq!(folder.read("out/audit.json"), text);
}

#[test]
fn an_interrupted_comparison_is_inconclusive() {
    let folder = Folder::new();
    let short = r#"{ "version": 1, "title": "t", "system": "paxos-lease", "duration": "5s" }"#;
    for name in ["one.json", "other.json"] {
        folder.write(name, short);
    }
    let args = "compare one.json other.json --seeds 0..100000000 --format json";
    let (exit, text, error) = run_interrupted(&folder, args);
    assert_eq!(exit, Some(3), "{error}");
    assert!(error.contains("interrupted; the results cover only the seeds that"), "{error}");
    let document = json_of(&text);
    assert_eq!(document["verdict"], "inconclusive");
    assert_eq!(document["interrupted"], true);
}

//! The assertions that programs write in the format of the SDKs of Antithesis.

use super::*;
use interregnum_sim::campaign::run_once;
use interregnum_sim::run::monitor::NoMonitor;

/// The arguments of `line` are the type, `must_hit`, `hit`, the condition and the message.
const PRELUDE: &str = r#"
exec 3>"$ANTITHESIS_SDK_LOCAL_OUTPUT"
echo '{"antithesis_sdk": {"protocol_version": "1.1.0"}}' >&3
line() {
    printf '{"antithesis_assert": {"assert_type": "%s", "must_hit": %s, "hit": %s, ' "$1" "$2" "$3" >&3
    printf '"condition": %s, "message": "%s", "details": {"to": 2, "from": -1}, ' "$4" "$5" >&3
    printf '"location": {"file": "bank.go", "begin_line": 17}}}\n' >&3
}
"#;

fn script(commands: &str) -> Program {
    Program::new("sh").arg("-ec").raw_arg(format!("{PRELUDE}{commands}"))
}

/// Only a test with random faults must reach each rare case.
fn with_random_faults(program: Program) -> Simulation<Process> {
    alone(program).random_faults([ChaosKind::Crash])
}

fn refusal_of(commands: &str) -> String {
    run_once(&*prepared(alone(script(commands))), 0, &NoMonitor).unwrap_err().what
}

#[test]
fn true_assertions_hold_and_are_counted() {
    let sound = script(
        "line always true false false covered
         line always false false false optional
         line sometimes true false false refused
         line reachability true false false retried
         line reachability false false false impossible
         line always true true true covered
         line sometimes true true false refused
         line sometimes true true true refused
         line reachability true true true retried
         echo >&3",
    );
    with_random_faults(sound.clone()).assert_holds(0..1);
    let outcome = format!("{:?}", prepared(alone(sound)).run(0));
    assert_contains(&outcome, &["always: covered", "sometimes: refused", "sometimes: retried"]);
}

#[test]
fn a_false_assertion_shows_its_message_location_and_details() {
    let details =
        r#"on n0 (node-0), it is false at bank.go:17, with the details {"from":-1,"to":2}"#;
    failure(alone(script("line always true true false covered")), &["always: covered", details]);
    failure(alone(script("line always false true false rare")), &["always: rare", details]);
    let reached = script("line reachability false true false impossible");
    failure(alone(reached), &["always: impossible", "it is reached at bank.go:17"]);
}

#[test]
fn an_assertion_that_must_be_reached_or_true_in_some_run_is_missed() {
    for (commands, property) in [
        ("line sometimes true true false refused", "refused"),
        ("line sometimes true false true refused", "refused"),
        ("line reachability true false true retried", "retried"),
        ("line always true false false covered", "covered (is reached)"),
    ] {
        let part = format!("exercised `sometimes: {property}`");
        failure(with_random_faults(script(commands)), &[&part]);
    }
}

#[test]
fn lines_that_are_written_at_the_same_time_do_not_mix() {
    let writers = "for writer in 1 2 3 4; do line always true true true $writer & done; wait";
    alone(script(writers)).assert_holds(0..5);
}

#[test]
fn the_device_allows_what_the_sdks_do_with_their_file() {
    let lines = output_of(probe("node_opens_assertions"), 0);
    assert_eq!(lines, ["opened"]);
    // The C library must not keep a line in its buffer.
    let line = r#"{"antithesis_assert": {"assert_type": "always", "must_hit": true, "hit": true, "condition": false, "message": "flushed"}}"#;
    failure(alone(probe("node_opens_assertions").raw_arg(line)), &["always: flushed"]);
}

#[test]
fn a_program_can_be_given_another_file() {
    let ignored = script("line always true true false covered; echo done");
    assert_eq!(output_of(ignored.env("ANTITHESIS_SDK_LOCAL_OUTPUT", "/dev/null"), 0), ["done"]);
}

#[test]
fn a_malformed_line_is_refused() {
    let parts = ["n0 (node-0) writes a line to /dev/assertions", "The line is `oops`", "/dev/null"];
    assert_contains(&refusal_of("echo oops >&3"), &parts);
    assert_contains(&refusal_of("line often true true true x"), &["unknown variant `often`"]);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn messages_are_limited_in_number_and_length() {
    let many = "for number in $(seq 3000); do line always false true true $number; done";
    assert_contains(&refusal_of(many), &["more than 2000 different messages", "is `2001`"]);
    let long = script(&format!(r"line always true true false '\u001b{}'", "x".repeat(5000)));
    let message = failure(alone(long), &[r"always: \u{1b}xxx", "xxx…"]);
    assert!(!message.contains(&"x".repeat(200)) && !message.contains('\x1b'), "{message}");
}

#[test]
fn the_values_of_python_are_understood() {
    let sound =
        r#"for value in '[0]' 2 '"no"' NaN -Infinity; do line always true true $value x; done"#;
    alone(script(sound)).assert_holds(0..1);
    let empty_list = script(r#"line always true true '[]' '\udcff \"NaN \ud83d\ude00'"#);
    failure(alone(empty_list), &["udcff", "NaN 😀", "it is false"]);
}

#[test]
fn the_values_of_other_languages_are_understood() {
    let numbers = "for value in inf -inf nan -nan; do line always true true $value x; done";
    alone(script(numbers)).assert_holds(0..1);
    let undefined = r#"line always true true 0 x 3>&1 | sed 's/"condition": 0, //' >&3"#;
    failure(alone(script(undefined)), &["always: x", "it is false"]);
}

#[test]
fn the_crate_of_assertions_acts_in_a_real_process() {
    let test = |bug| alone(probe("node_asserts")).sometimes("one").planted_bugs([bug]);
    test("miscounts").assert_holds(0..1);
    failure(test("harmless"), &["no property caught"]);
    let planted =
        test("miscounts").edit_scenario(|it| it.mutant = Some("process/miscounts".into()));
    failure(planted, &["always: counts", "probe/nodes.rs:"]);
}

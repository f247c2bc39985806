//! Changes a scenario in ways whose effect on each measure is known without the simulator.

use super::{MS, Run, Subject, command, command_in, count_without_load, run, subjects, with};
use crate::fixtures::{Folder, in_one_row, json_of};
use interregnum::Exit;
use interregnum_sim::measure::table::{Definition, MEASURES};
use interregnum_sim::system::MeasureUnit;
use serde_json::{Value, json};
use std::collections::BTreeSet;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Relation {
    IdealWithoutFaults,
    StaysAfterHarmlessFault,
    KeepsCostInLongerRun,
    PauseCostsLikePowerLoss,
    NoBetterIfSlower,
}

/// Returns the reason if a relation does not apply to a measure. Any other pair is tested, so a new measure cannot escape.
fn exemption(measure: &str, relation: Relation) -> Option<&'static str> {
    use Relation::*;
    let is_percentile = matches!(measure, "median_latency" | "p99_latency");
    let is_wait = is_percentile || measure == "longest_wait";
    Some(match (measure, relation) {
        (_, IdealWithoutFaults) if is_wait => "each request takes some time",
        ("p99_latency" | "longest_wait", StaysAfterHarmlessFault) => {
            "a client that calls the rebooting node waits for its timeout"
        }
        ("p99_latency", KeepsCostInLongerRun | PauseCostsLikePowerLoss) => {
            "the few requests that a fault delays lie on either side of the 99th percentile"
        }
        ("healthy_failovers", PauseCostsLikePowerLoss) => "it counts the pause, and not the crash",
        ("lost_steps", NoBetterIfSlower) => "a slower job may lose fewer steps",
        ("goodput", NoBetterIfSlower) => "it is relative to the steps of the same slow job",
        _ => return None,
    })
}

/// Returns what a measure has lost against its ideal value. For a share, that is a time.
fn cost(run: &Run, measure: &Definition) -> u64 {
    let value = run.values[measure.name];
    match measure.unit {
        MeasureUnit::Ppm => (1_000_000 - value) * (run.length_ns / 1_000_000),
        _ => value,
    }
}

/// Returns the difference that two runs may have, because they do not draw the same times.
fn noise(measure: &Definition, value: u64) -> u64 {
    match measure.name {
        // The steps of a run are a sample, so their mean differs from that of the quiet run.
        "goodput" => 250 * MS,
        "median_latency" => value / 4,
        "time_with_service" => MS,
        _ => 0,
    }
}

/// Returns the violations of a relation between two runs, which must have the same measures.
fn violations(
    relation: Relation,
    [one, other]: [&Run; 2],
    holds: impl Fn(&Definition, u64, u64) -> bool,
) -> Vec<String> {
    assert!(one.values.keys().eq(other.values.keys()), "{relation:?}: {one:?} {other:?}");
    let mut violations = Vec::new();
    for measure in MEASURES.iter().filter(|it| one.values.contains_key(it.name)) {
        let [before, after] = [one, other].map(|run| cost(run, measure));
        if exemption(measure.name, relation).is_none() && !holds(measure, before, after) {
            violations.push(format!("{relation:?}: {} costs {before} and {after}", measure.name));
        }
    }
    violations
}

fn between_runs(subject: &Subject, harmed: &Run) -> Vec<String> {
    use Relation::*;
    let stays = |it: &Definition, one: u64, other: u64| one.abs_diff(other) <= noise(it, one);
    let scenario = subject.harmed("power_loss");
    let faultless = run(&subject.scenario(json!({})));
    let mut found = violations(IdealWithoutFaults, [&faultless; 2], |it, cost, _| {
        cost <= if it.name == "goodput" { noise(it, cost) } else { 0 }
    });

    let reboot = json!([{ "at": "3s", "for": "1s", "crash": { "target": subject.bystander } }]);
    let rebooted = run(&subject.scenario(json!({ "faults": reboot })));
    found.extend(violations(StaysAfterHarmlessFault, [&faultless, &rebooted], |it, one, other| {
        if it.name == "median_latency" { stays(it, one, other) } else { one == other }
    }));

    let longer = run(&with(scenario.clone(), json!({ "duration": "20s" })));
    found.extend(violations(KeepsCostInLongerRun, [harmed, &longer], stays));

    let paused = run(&subject.harmed("pause"));
    found.extend(violations(PauseCostsLikePowerLoss, [harmed, &paused], |it, one, other| {
        // A node that was paused may act on old timers when it resumes.
        let slack = if it.unit == MeasureUnit::Count { 1 } else { 0 };
        (one == 0) == (other == 0) && one.abs_diff(other) <= one.max(other) / 2 + slack
    }));

    let unchanged = [
        json!({ "calm": { "within": "10m" } }),
        json!({ "expect": { "unserved": "10ms", "at_most": { "longest_outage": "1ms", "max_ms_client_waited": 1 } } }),
    ];
    for fields in unchanged {
        let other = run(&with(scenario.clone(), fields.clone()));
        if other != *harmed {
            found.push(format!("{fields} changes {harmed:?} to {other:?}"));
        }
    }
    found
}

/// Compares networks of different speeds. A row must also be the run itself, with the seam of its fault.
fn in_comparison(subject: &Subject) -> Vec<String> {
    let mut scenario = subject.harmed("power_loss");
    scenario["faults"][0]["when"] = json!({ "seam": "send" });
    let options = ["--over", "network.delay=2ms,8ms", "--seeds", "1..2", "--format", "json"];
    let compared = json_of(&command("compare", &scenario, &options).1);
    let own = run(&scenario);
    let [fast, slow] = [0, 1].map(|row| {
        let mut run = Run { values: Default::default(), ..own };
        for measure in compared["rows"][row]["distributions"].as_array().unwrap() {
            if let Some(name) = measure["name"].as_str() {
                run.values.insert(name.to_owned(), measure["worst"].as_u64().unwrap());
            }
        }
        run
    });
    let mut found = violations(Relation::NoBetterIfSlower, [&fast, &slow], |it, fast, slow| {
        // A failover takes a random time.
        if it.name.ends_with("latency") { slow > fast } else { slow >= fast / 2 }
    });
    let options = ["--over", "max_events=9000000,9000001", "--seeds", "1..2", "--format", "json"];
    let twins = json_of(&command("compare", &scenario, &options).1);
    for measure in twins["rows"][1]["distributions"].as_array().unwrap() {
        if let Some(name) = measure["name"].as_str()
            && measure["worst"] != own.values[name]
        {
            found.push(format!("`compare` has {measure}, and `run` has {}", own.values[name]));
        }
    }
    if twins["rows"][1]["availability_ppm"] != own.values["time_with_service"] {
        found.push(format!(
            "`compare` has the availability {}",
            twins["rows"][1]["availability_ppm"]
        ));
    }
    found
}

fn amount(unit: MeasureUnit, value: u64) -> Value {
    match unit {
        MeasureUnit::Ns => json!(format!("{value}ns")),
        MeasureUnit::Ppm => json!(format!("{value}ppm")),
        _ => json!(value),
    }
}

/// Limits at the value are kept, and limits just beyond it are broken. All formats have that value.
fn in_limits_and_formats(subject: &Subject, harmed: &Run) -> Vec<String> {
    let mut kept = json!({ "at_least": {}, "at_most": {} });
    let mut broken = kept.clone();
    let measures = Vec::from_iter(MEASURES.iter().filter(|it| harmed.values.contains_key(it.name)));
    let mut broken_names = Vec::new();
    for measure in &measures {
        let value = harmed.values[measure.name];
        kept["at_least"][measure.name] = amount(measure.unit, value);
        kept["at_most"][measure.name] = amount(measure.unit, value);
        if measure.unit == MeasureUnit::Ppm && value < 1_000_000 {
            broken["at_least"][measure.name] = amount(measure.unit, value + 1);
            broken_names.push(measure.name);
        } else if value > 0 {
            broken["at_most"][measure.name] = amount(measure.unit, value - 1);
            broken_names.push(measure.name);
        }
    }
    let mut found = Vec::new();
    let folder = Folder::new();
    let limited = |expect: Value| with(subject.harmed("power_loss"), json!({ "expect": expect }));
    let options = ["--seed", "1", "--out", &folder.arg("out")];
    let (exit, terminal) = command_in(&folder, "run", &limited(kept), &options);
    if exit != Exit::Passed {
        found.push(format!("limits at the values are not kept: {terminal}"));
    }
    let (exit, text) = command("run", &limited(broken), &["--seed", "1", "--format", "json"]);
    let reasons = json_of(&text)["runs"][0]["reasons"].to_string();
    for name in broken_names {
        if exit != Exit::Failed || !reasons.contains(&format!("`{name}`")) {
            found.push(format!("the limit on {name} is not broken: {reasons}"));
        }
    }
    let junit = folder.read("out/junit.xml");
    let summary = folder.read("out/summary.md");
    let page = folder.read("out/index.html");
    for measure in measures {
        let unit = match measure.unit {
            MeasureUnit::Ns => "_ns",
            MeasureUnit::Ppm => "_ppm",
            _ => "",
        };
        let property = format!(
            r#"name="{}.worst{unit}" value="{}""#,
            measure.name, harmed.values[measure.name]
        );
        let row = summary.lines().find(|line| line.starts_with(&format!("| {} |", measure.title)));
        let shown =
            row.and_then(|row| row.rsplit('|').nth(1)).unwrap_or("?").trim().replace('\\', "");
        let sentence = format!("{}: ", measure.title);
        let terminal = in_one_row(&terminal);
        let is_alike = junit.contains(&property)
            && page.contains(&format!(">{shown}<"))
            && (!terminal.contains(&sentence) || terminal.contains(&format!("{sentence}{shown}")))
            && is_near_text(&shown, measure.unit, harmed.values[measure.name]);
        if !is_alike {
            found.push(format!(
                "the formats differ in {}, which is {shown} in the summary",
                measure.name
            ));
        }
    }
    found
}

/// Returns true if a printed value has the first three digits of the exact one.
fn is_near_text(text: &str, unit: MeasureUnit, value: u64) -> bool {
    let printed = match unit {
        MeasureUnit::Ns => {
            text.parse::<interregnum_sim::scenario::Duration>().map(|it| it.0.as_nanos()).ok()
        }
        MeasureUnit::Ppm => {
            text.parse::<interregnum_sim::scenario::Ratio>().map(|it| it.as_ppm().into()).ok()
        }
        _ => text.parse().ok(),
    };
    printed.is_some_and(|printed| printed <= value && value - printed <= value / 100)
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn every_measure_of_every_system_keeps_the_relations() {
    let mut problems = Vec::new();
    let mut harmed_measures = BTreeSet::new();
    for subject in subjects() {
        let harmed = run(&subject.harmed("power_loss"));
        for run in [&harmed, &run(&subject.harmed("pause"))] {
            let measures = MEASURES.iter().filter(|it| run.values.contains_key(it.name));
            harmed_measures.extend(measures.filter(|it| cost(run, it) > 0).map(|it| it.name));
        }
        let found = [
            between_runs(&subject, &harmed),
            in_comparison(&subject),
            in_limits_and_formats(&subject, &harmed),
        ];
        problems.extend(found.concat().iter().map(|it| format!("{}: {it}", subject.system)));
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
    assert_eq!(harmed_measures.len(), count_without_load(), "some measure never showed any harm");
}

/// The pictures of a run keep only its last 2,000 terms, and 500 of its highlights.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn an_early_gap_outlasts_the_lists_of_the_pictures() {
    let subject = subjects().pop().unwrap();
    let gap = json!({ "at": "1s", "for": "6s", "power_loss": { "target": "all" } });
    let churn =
        json!({ "at": "10s", "for": "50ms", "every": "1500ms", "crash": { "target": "leader" } });
    let short = run(&subject.scenario(json!({ "faults": [gap], "duration": "10s" })));
    let long = run(&subject.scenario(json!({ "faults": [gap, churn], "duration": "3310s" })));
    assert_eq!(short.values["time_without_leader"], 6_300 * MS);
    for name in ["time_without_leader", "longest_outage"] {
        assert_eq!(long.values[name], short.values[name], "{name}");
    }
    assert_eq!(long.values["outages"], 1 + 2_200);
}

#[test]
fn a_comparison_keeps_the_class_of_a_listed_fault_or_says_that_it_cannot() {
    let loss = json!({ "ratio": "100%", "only": { "class": "heartbeat" } });
    let scenario = |system| {
        json!({
            "version": 1, "system": system, "cluster": { "nodes": 3 }, "duration": "2s",
            "faults": [{ "at": "500ms", "for": "1s", "loss": loss }], "workload": { "pause": "50ms" },
        })
    };
    let folder = Folder::with("register.json", with(scenario("register"), json!({ "faults": [] })));
    let options = [&folder.arg("register.json"), "--seeds", "1..2", "--format", "json"];
    let compared = json_of(&command_in(&folder, "compare", &scenario("paxos"), &options).1);
    let own = run(&scenario("paxos"));
    assert_eq!(compared["rows"][0]["availability_ppm"], own.values["time_with_service"]);
    assert!(own.values["time_with_service"] > 800_000, "{own:?}");
    let note = compared["notes"][0].as_str().unwrap();
    assert!(
        note.starts_with("register runs without fault 0") && note.contains("heartbeat"),
        "{note}"
    );
}

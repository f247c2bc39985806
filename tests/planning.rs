//! The questions of a planner: how many nodes and spares, and which session and interval of checkpoints.

use crate::fixtures::{Folder, expect_exit, in_one_row, interregnum, json_of};
use interregnum::Exit;
use serde_json::{Value, json};

const NODES: &str = include_str!("../scenarios/paxos/each-node-fails.json");
const JOB: &str = include_str!("../scenarios/recovery/spares.json");

/// Runs a command on a scenario, and returns its exit code and all that it prints, in one row.
fn command(name: &str, scenario: &Value, options: &[&str]) -> (Exit, String) {
    let folder = Folder::with("s.json", scenario);
    let (exit, text, error) = interregnum(&[&[name, &folder.arg("s.json")], options].concat());
    (exit, in_one_row(&(error + &text)))
}

fn results(name: &str, scenario: &Value, options: &[&str]) -> Value {
    let folder = Folder::with("s.json", scenario);
    let file = folder.arg("s.json");
    json_of(&expect_exit(&[&[name, &file, "--format", "json"], options].concat(), Exit::Passed).0)
}

fn with_fault(fault: &Value) -> Value {
    json!({
        "version": 1, "system": "register", "cluster": { "nodes": 5, "groups": { "east": [1, 3] } },
        "workload": { "clients": 1, "pause": "200ms" }, "faults": [fault], "duration": "20s",
    })
}

/// Returns the times at which each node goes down.
fn stops(fault: &Value) -> Vec<Vec<u64>> {
    let results = results("run", &with_fault(fault), &[]);
    let mut stops = vec![Vec::new(); 5];
    for node in results["scenarios"][0]["story"]["nodes"].as_array().unwrap() {
        let downs = node["conditions"].as_array().unwrap().iter().filter(|it| it[1] == "down");
        let number = usize::try_from(node["node"].as_u64().unwrap()).unwrap();
        stops[number] = downs.map(|it| it[0].as_u64().unwrap()).collect();
    }
    stops
}

#[test]
fn each_node_has_its_own_series_of_faults() {
    const SECOND: u64 = 1_000_000_000;
    let all = stops(
        &json!({ "at": "1s", "for": "2s", "every": { "mean": "3s" }, "crash": { "target": "each" } }),
    );
    assert!(all.iter().all(|times| !times.is_empty() && times[0] > SECOND), "{all:?}");
    let mut times = all.concat();
    times.sort_unstable();
    assert!(times.windows(2).any(|pair| pair[1] - pair[0] < 2 * SECOND), "repairs overlap");

    let target = json!({ "each": { "group": "east" } });
    let east = stops(
        &json!({ "at": "0s", "for": "1s", "every": "5s", "power_loss": { "target": target } }),
    );
    assert_eq!(Vec::from_iter(east.iter().map(Vec::len)), [0, 4, 0, 4, 0]);
    assert!(east[1][0] != east[3][0] && east[1][1] - east[1][0] == 5 * SECOND, "{east:?}");
}

#[test]
fn each_can_isolate_nodes_and_need_not_occur_in_a_run() {
    let cuts =
        json!({ "at": "0s", "for": "1s", "every": "10s", "partition": { "isolate": "each" } });
    assert_eq!(
        results("run", &with_fault(&cuts), &[])["scenarios"][0]["faults"]["partition"]["fired"],
        10
    );
    let rare = json!({ "at": "0s", "for": "1s", "every": { "mean": "1000d" }, "crash": { "target": "each" } });
    assert_eq!(stops(&rare).concat(), [0; 0]);
}

#[test]
fn mistakes_of_each_say_what_to_write() {
    let repeated =
        |target| json!({ "at": "0s", "for": "1s", "every": "5s", "crash": { "target": target } });
    for (fault, expected) in [
        (json!({ "at": "0s", "crash": { "target": "each" } }), "needs the time between two faults"),
        (repeated(json!({ "each": { "random": 2 } })), "must be known before the run"),
        (repeated(json!({ "each": { "group": "eats" } })), "unknown group `eats`"),
        (repeated(json!({ "each": 3 })), "found `3`, expected a target"),
        (repeated(json!(["each", { "node": 0 }])), "`each` is not possible here"),
    ] {
        let (exit, text) = command("run", &with_fault(&fault), &[]);
        assert!(exit == Exit::Usage && text.contains(expected), "{text}");
    }
}

#[test]
fn scenarios_that_would_mislead_get_a_warning() {
    let warnings = |scenario: &Value| {
        let folder = Folder::with("s.json", scenario);
        in_one_row(&interregnum(&["scenario", "check", &folder.arg("s.json")]).2)
    };
    let one_at_a_time = json!({ "at": "0s", "for": "2s", "every": { "mean": "1s" }, "crash": { "target": { "random": 1 } } });
    assert!(warnings(&with_fault(&one_at_a_time)).contains("never hits two nodes at once"));

    let link = |one, other| json!({ "groups": [one, other], "delay": "40ms" });
    let mut sites = json!({
        "version": 1, "system": "paxos", "cluster": { "nodes": 3, "groups": { "a": [0], "b": [1], "c": [2] } },
        "network": { "delay": "500us", "between": [link("a", "b"), link("a", "c")] },
    });
    assert!(warnings(&sites).contains("no entry has the groups `b` and `c`"));
    sites["network"]["between"].as_array_mut().unwrap().push(link("c", "b"));
    assert_eq!(warnings(&sites), "");
    sites["duration"] = json!("1s");
    let (_, text) = command("compare", &sites, &["--over", "cluster.nodes=3,5", "--seeds", "1"]);
    assert!(
        text.contains("cluster.nodes=5: cluster.groups: the nodes [3, 4] are in no group"),
        "{text}"
    );
}

#[test]
fn files_that_differ_in_their_clusters_never_give_equal_rows() {
    let folder = Folder::new();
    for (name, system, nodes) in
        [("three", "register", 3), ("five", "register", 5), ("log", "paxos", 3)]
    {
        let scenario = json!({ "version": 1, "system": system, "cluster": { "nodes": nodes }, "duration": "1s" });
        folder.write(&format!("{name}.json"), scenario);
    }
    let [three, five, log] = ["three.json", "five.json", "log.json"].map(|name| folder.arg(name));
    let (_, text, _) = interregnum(&["compare", &three, &five, "--seeds", "1", "--format", "json"]);
    let rows = &json_of(&text)["rows"];
    assert!(rows[0]["messages"].as_u64() < rows[1]["messages"].as_u64(), "{text}");
    let (exit, _, error) = interregnum(&["compare", &three, &five, &log]);
    assert!(exit == Exit::Usage && in_one_row(&error).contains("--over cluster.nodes"), "{error}");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_long_job_is_told_which_setting_spends_its_events() {
    let mut job = json_of(JOB);
    job["cluster"]["nodes"] = json!(128);
    job["settings"]["ranks"] = json!(120);
    job["duration"] = json!("1000d");
    job["faults"] = json!([]);
    let (exit, text) = command("run", &job, &[]);
    assert!(exit == Exit::Usage && text.contains("add `\"max_events\": "), "{text}");

    let mut job = json_of(JOB);
    job["settings"]["beat"] = Value::Null;
    job["duration"] = json!("200d");
    let (exit, text) = command("run", &job, &[]);
    assert!(exit == Exit::Usage && text.contains("lengthen `settings.beat`"), "{text}");
    job["max_events"] = json!(5_000);
    let (exit, text) = command("run", &job, &[]);
    assert!(exit == Exit::Inconclusive && text.contains("lengthen `settings.beat`"), "{text}");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn each_system_refuses_a_run_that_its_events_cannot_last_for() {
    for system in interregnum::builtin().iter() {
        let mut scenario = json!({ "version": 1, "system": system.id(), "duration": "3000d" });
        let (exit, text) = command("run", &scenario, &[]);
        assert!(exit == Exit::Usage && text.contains("a run may have 2000"), "{text}");
        scenario["duration"] = json!("7m");
        let (exit, text) = command("run", &scenario, &[]);
        assert!(exit != Exit::Usage, "{text}");
    }
}

#[test]
fn a_long_run_whose_nodes_stay_down_is_not_refused() {
    let faults = json!([{ "at": "5s", "crash": { "target": "all" } }]);
    let scenario = json!({ "version": 1, "system": "paxos", "duration": "6h", "faults": faults, "workload": { "pause": "10s" }, "cluster": { "nodes": 9 } });
    let (exit, text) = command("run", &scenario, &[]);
    assert!(exit != Exit::Usage, "{text}");
}

#[test]
fn one_run_prints_its_goodput_and_the_spread_slows_the_steps() {
    let mut job = json_of(JOB);
    job["faults"] = json!([]);
    job["duration"] = json!("2h");
    assert!(command("run", &job, &[]).1.contains("Goodput: 9"));
    let mut steps = |spread| {
        job["settings"]["step_spread"] = json!(spread);
        results("run", &job, &[])["runs"][0]["counts"]["steps"].as_u64().unwrap()
    };
    assert!(steps("0%") * 10 > steps("50%") * 12);
}

#[test]
fn a_short_session_costs_failovers_from_healthy_leaders() {
    let output = |session, kind: &str| {
        let scenario = json!({
            "version": 1, "system": "leadership", "settings": { "session": session },
            "workload": { "roles": 1, "leaves": "0%", "pause": "200ms" },
            "faults": [{ "at": "1s", "for": "4s", kind: { "target": "holder" } }], "duration": "7s",
        });
        command("run", &scenario, &["--seeds", "2"]).1
    };
    let short = output("3s", "pause");
    assert!(short.contains("Failovers from a living leader median 1"), "{short}");
    assert!(short.contains("Time with service mean "), "{short}");
    for text in [output("10s", "pause"), output("3s", "power_loss")] {
        assert!(
            text.contains("✔ passed") && text.contains("failovers from a living leader."),
            "{text}"
        );
    }
}

#[test]
#[ignore = "takes a minute (.ci/nightly long-tests)"]
fn availability_follows_the_binomial_law() {
    let mut scenario = json_of(NODES);
    scenario["duration"] = json!("1d");
    let compared =
        results("compare", &scenario, &["--over", "cluster.nodes=3,4,5", "--seeds", "4"]);
    let up = 0.8_f64;
    let down = 1.0 - up;
    let of_three = up.powi(3) + 3.0 * up.powi(2) * down;
    let of_four = up.powi(4) + 4.0 * up.powi(3) * down;
    let of_five = up.powi(5) + 5.0 * up.powi(4) * down + 10.0 * up.powi(3) * down.powi(2);
    for (row, expected) in [of_three, of_four, of_five].into_iter().enumerate() {
        let measured = compared["rows"][row]["availability_ppm"].as_f64().unwrap() / 1e6;
        println!("{} nodes: {measured:.3}, by the binomial law {expected:.3}", row + 3);
        assert!((measured - expected).abs() < 0.03);
    }
}

/// The model gets only what the scenario says, and the time of a restart, which is the mean standstill.
#[test]
#[ignore = "takes a minute (.ci/nightly long-tests)"]
fn goodput_follows_the_model_of_daly() {
    let mut job = json_of(JOB);
    job["cluster"]["nodes"] = json!(6);
    job["settings"]["step_spread"] = json!("0%");
    job["faults"] = json!([{ "at": "0s", "for": "20m", "every": { "mean": "12h" }, "crash": { "target": "each" } }]);
    job["duration"] = json!("10d");
    let options = ["--over", "settings.checkpoint_every=5,15,45", "--seeds", "3"];
    let compared = results("compare", &job, &options);
    // All times are in minutes. Any of the four ranks can fail.
    let between_failures = 12.0 * 60.0 / 4.0;
    let checkpoint = 1.0;
    for (number, interval) in [5.0_f64, 15.0, 45.0].into_iter().enumerate() {
        let row = &compared["rows"][number];
        let restart = row["figures_ns"]["Standstill"]["measured"].as_f64().unwrap() / 60e9;
        let cycle = ((interval + checkpoint) / between_failures).exp_m1();
        let expected = interval / (between_failures * (restart / between_failures).exp() * cycle);
        assert_eq!(row["distributions"][0]["title"], "Goodput");
        let measured = row["distributions"][0]["sum"].as_f64().unwrap() / 3e6;
        println!("every {interval} steps: {measured:.3}, by Daly's model {expected:.3}");
        assert!((measured - expected).abs() < 0.03);
    }
}

//! Proves the measures: by relations between runs, and by a second computation from the trace.

mod drawn;
mod limits;
mod naive;
mod relations;
mod standby;

use crate::fixtures::{Folder, json_of, with};
use crate::support;
use interregnum::{Exit, Program, builtin};
use interregnum_sim::measure::table::{MEASURES, Topic};
use serde_json::{Value, json};
use std::collections::BTreeMap;

const MS: u64 = 1_000_000;

/// A system with a scenario in which one fault at 3 s does harm that is over long before the calm phase.
struct Subject {
    system: &'static str,
    /// The fields that differ from those of [`Subject::scenario`].
    fields: Value,
    /// The target whose failure stops the service.
    victim: Value,
    /// A target whose reboot stops nothing.
    bystander: Value,
}

fn subjects() -> Vec<Subject> {
    let subject = |system, fields, victim, bystander| Subject { system, fields, victim, bystander };
    let other_than = |role| json!({ "random": 1, "other_than": role });
    let clients = json!({ "workload": { "clients": 4, "pause": "40ms" } });
    vec![
        subject("paxos", clients.clone(), json!("leader"), other_than("leader")),
        subject("register", clients.clone(), json!("majority"), json!({ "node": 2 })),
        subject("disk-paxos", clients.clone(), json!({ "nodes": [0, 1, 2] }), json!({ "node": 3 })),
        subject(
            "paxos-lease",
            json!({ "workload": { "pause": "40ms", "releases": "0%" } }),
            json!("holder"),
            other_than("holder"),
        ),
        subject("election", clients, json!("leader"), json!({ "node": 2 })),
        subject(
            "leadership",
            // With this beat, the first holder is not on node 0, which has the store.
            json!({ "settings": { "clients": 1, "beat": "100ms" }, "workload": { "roles": 1, "leaves": "0%", "pause": "20ms", "watchers": 0 } }),
            json!(["holder", "holder-service"]),
            json!({ "random": 1, "other_than": ["holder", "log-leader", { "node": 0 }] }),
        ),
        subject(
            "recovery",
            json!({ "cluster": { "nodes": 5 }, "settings": { "ranks": 3, "step": "100ms", "step_spread": "10%", "keepers": 3 } }),
            json!({ "node": 1 }),
            json!({ "node": 4 }),
        ),
        subject("standby", json!({}), json!("leader"), json!({ "node": 2 })),
    ]
}

/// Returns the number of measures that apply without load. The tests of load compare the others with queueing theory.
fn count_without_load() -> usize {
    MEASURES.iter().filter(|measure| measure.topic != Topic::Load).count()
}

impl Subject {
    fn scenario(&self, fields: Value) -> Value {
        let usual = json!({
            "version": 1, "system": self.system, "cluster": { "nodes": 3 }, "duration": "14s",
            "network": { "delay": "2ms" },
        });
        with(with(usual, self.fields.clone()), fields)
    }

    /// Returns the scenario in which a fault of this kind hits the victim.
    fn harmed(&self, kind: &str) -> Value {
        self.scenario(
            json!({ "faults": [{ "at": "3s", "for": "7s", kind: { "target": self.victim } }] }),
        )
    }
}

/// Runs a command on a scenario in this folder. Returns the exit code and the standard output.
fn command_in(folder: &Folder, name: &str, scenario: &Value, options: &[&str]) -> (Exit, String) {
    folder.write("s.json", scenario);
    let program = Program::new(builtin().with(standby::register()));
    let (exit, text, error) =
        support::run(&program, &[&[name, &folder.arg("s.json")], options].concat());
    (exit, if text.is_empty() { error } else { text })
}

fn command(name: &str, scenario: &Value, options: &[&str]) -> (Exit, String) {
    command_in(&Folder::new(), name, scenario, options)
}

/// The measures of the run with the seed 1.
#[derive(Debug, PartialEq)]
struct Run {
    values: BTreeMap<String, u64>,
    length_ns: u64,
    shortest_outage_ns: u64,
}

fn run(scenario: &Value) -> Run {
    let (_, text) = command("run", scenario, &["--seed", "1", "--format", "json"]);
    assert!(text.starts_with('{'), "{text}");
    let measures = &json_of(&text)["runs"][0]["measures"];
    let number = |value: &Value| value.as_u64().unwrap();
    let mut values = BTreeMap::new();
    for reading in measures["values"].as_array().unwrap() {
        values.insert(reading["name"].as_str().unwrap().to_owned(), number(&reading["value"]));
    }
    Run {
        values,
        length_ns: number(&measures["until_ns"]) - number(&measures["from_ns"]),
        shortest_outage_ns: number(&measures["shortest_outage_ns"]),
    }
}

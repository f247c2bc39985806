//! Compares the stories of random runs with their traces.

use crate::fixtures::{Folder, interregnum, json_of};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

const SYSTEMS: [&str; 7] = [
    "disk-paxos/swarm",
    "election/swarm-register",
    "leadership/swarm",
    "paxos/swarm",
    "paxos-lease/swarm",
    "recovery/swarm",
    "register/swarm",
];

/// The processes of one node, as its trace shows them.
#[derive(Clone, Default)]
struct Processes {
    known: BTreeSet<String>,
    running: BTreeSet<String>,
    paused: BTreeSet<String>,
}

impl Processes {
    fn allows(&self, condition: &str) -> bool {
        if self.running.is_empty() {
            condition == "down"
        } else if self.paused == self.running {
            condition == "paused"
        } else if !self.paused.is_empty() {
            condition == "partly-stopped"
        } else {
            // The system itself may leave a process out.
            condition == "runs" || condition == "partly-stopped" && self.running != self.known
        }
    }
}

/// Returns the processes of each node after each time at which they change.
fn follow(trace: &str) -> BTreeMap<String, BTreeMap<u64, Processes>> {
    let kinds = ["booted", "crashed", "halted", "paused", "resumed"];
    let marks = kinds.map(|kind| format!(r#""kind":"{kind}""#));
    let mut nodes = BTreeMap::<String, BTreeMap<u64, Processes>>::new();
    for line in trace.lines().filter(|line| line.starts_with(r#"{"line""#)) {
        if !marks.iter().any(|mark| line.contains(mark)) {
            continue;
        }
        let event = json_of(line);
        let process = event["process"].as_str().unwrap().to_owned();
        let history = nodes.entry(process.split('/').next().unwrap().to_owned()).or_default();
        let mut now = history.values().next_back().cloned().unwrap_or_default();
        now.known.insert(process.clone());
        now.paused.remove(&process);
        match event["kind"].as_str().unwrap() {
            "booted" => _ = now.running.insert(process),
            "paused" => _ = now.paused.insert(process),
            "resumed" => {}
            _ => _ = now.running.remove(&process),
        }
        history.insert(event["at_ns"].as_u64().unwrap(), now);
    }
    nodes
}

fn check_picture(shown: &Value, history: &BTreeMap<u64, Processes>, run: &str) {
    let changes = shown["conditions"].as_array().unwrap().iter();
    let changes =
        BTreeMap::from_iter(changes.map(|it| (it[0].as_u64().unwrap(), it[1].as_str().unwrap())));
    for at_ns in history.keys().chain(changes.keys()) {
        let condition = changes.range(..=at_ns).next_back().map_or("runs", |(_, it)| it);
        let (_, processes) = history.range(..=at_ns).next_back().unwrap();
        assert!(processes.allows(condition), "{run}: {} is {condition} at {at_ns}", shown["name"]);
    }
}

/// A column must show a condition that the node has at some time within it.
fn check_row(row: &str, history: &BTreeMap<u64, Processes>, run_ns: u64, run: &str) {
    let cells = Vec::from_iter(row.split_whitespace().nth(1).unwrap().chars());
    let column_ns = run_ns.div_ceil(cells.len() as u64);
    for (column, cell) in (0..).zip(cells) {
        let condition = match cell {
            '░' => "down",
            '▒' => "partly-stopped",
            '═' => "paused",
            _ => "runs",
        };
        let period = column * column_ns..=(column + 1) * column_ns;
        let at_start = history.range(..=period.start()).next_back();
        let mut within = at_start.into_iter().chain(history.range(period));
        // A node that has not started yet counts as running.
        let is_true =
            at_start.is_none() || within.any(|(_, processes)| processes.allows(condition));
        assert!(is_true, "{run}: column {column} of\n{row}");
    }
}

/// Returns the number of told changes of leaders that a fault has caused.
fn check_causes(moments: &[Value], text: &str, run: &str) -> usize {
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    let mut count = 0;
    let mut begun_roles = BTreeSet::new();
    for moment in moments.iter().filter(|moment| moment["kind"] == "role") {
        let what = moment["what"].as_str().unwrap();
        let Some((_, role)) = what.split_once(" leads") else { continue };
        let role = role.split([',', '(']).next().unwrap().split(" in ").next().unwrap().trim();
        let is_first = begun_roles.insert(role);
        let Some(cause) = moment["cause"].as_u64() else {
            let has_reason =
                what.ends_with(')') || what.contains(", while ") || what.contains("), and ");
            assert!(is_first || has_reason, "{run}: `{what}` has neither a fault nor a reason");
            continue;
        };
        let cause = &moments[usize::try_from(cause).unwrap()];
        assert!(cause["kind"] == "fault" || cause["kind"] == "calm", "{run}: {cause}");
        assert!(cause["at_ns"].as_u64() <= moment["at_ns"].as_u64(), "{run}: {cause}");
        let is_unique =
            moments.iter().filter(|it| it["what"].as_str().unwrap().starts_with(what)).count() == 1;
        if is_unique && text.contains(&format!("s {what}")) {
            assert!(text.contains(cause["what"].as_str().unwrap()), "{run}: no {cause} in\n{text}");
            count += 1;
        }
    }
    count
}

fn check_runs(count: usize) {
    let (mut stops, mut caused_changes) = (0, 0);
    for (seed, system) in SYSTEMS.iter().cycle().enumerate().take(count) {
        let mut scenario =
            json_of(&std::fs::read_to_string(format!("scenarios/{system}.json")).unwrap());
        scenario["chaos"]["for"] = json!("2s");
        scenario["expect"] = json!({});
        let folder = Folder::with("s.json", &scenario);
        let (file, seed) = (folder.arg("s.json"), seed.to_string());
        let run = format!("{system} with the seed {seed}");
        let output =
            |command, format| interregnum(&[command, &file, "--seed", &seed, "--format", format]).1;
        let results = json_of(&output("run", "json"));
        let story = &results["scenarios"][0]["story"];
        let run_ns = results["scenarios"][0]["virtual_ns"].as_u64().unwrap();
        let text = output("run", "human");
        let nodes = follow(&output("replay", "json"));
        for shown in story["nodes"].as_array().unwrap() {
            let name = shown["name"].as_str().unwrap();
            // A shared disk has no processes.
            let Some(history) = nodes.get(name) else { continue };
            check_picture(shown, history, &run);
            if let Some(row) = text.lines().find(|line| line.starts_with(&format!("  {name} "))) {
                check_row(row, history, run_ns, &run);
                stops += usize::from(row.contains('░'));
            }
        }
        caused_changes += check_causes(story["moments"].as_array().unwrap(), &text, &run);
    }
    assert!(stops >= count / 2 && caused_changes >= count / 7, "{stops}, {caused_changes}");
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_random_run_of_each_system_agrees_with_its_trace() {
    check_runs(SYSTEMS.len());
}

#[test]
#[ignore = "takes minutes (.ci/nightly slow-tests)"]
fn two_hundred_random_runs_agree_with_their_traces() {
    check_runs(200);
}

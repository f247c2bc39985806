//! Computes each measure a second time, from the texts of the JSON trace. It shares no code with the simulator, keeps whole
//! lists, and knows only scenarios with one fault.

use super::{MS, Subject, command, count_without_load, run, subjects};
use crate::fixtures::json_of;
use regex_lite::Regex;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

const FAULT_AT: u64 = 3_000 * MS;
const CALM_AT: u64 = 14_000 * MS;

struct Line {
    at: u64,
    kind: String,
    process: String,
    client: String,
    what: String,
}

fn trace(scenario: &Value) -> Vec<Line> {
    let (_, text) =
        command("replay", scenario, &["--seed", "1", "--format", "json", "--until", "14s"]);
    let mut lines = Vec::new();
    for line in text.lines().map(json_of).filter(|line| line["kind"].is_string()) {
        let field = |name: &str| line[name].as_str().unwrap_or_default().to_owned();
        let at = line["at_ns"].as_u64().unwrap();
        if at < CALM_AT {
            lines.push(Line {
                at,
                kind: field("kind"),
                process: field("process"),
                client: field("peer"),
                what: field("what"),
            });
        }
    }
    lines
}

/// The time in which one process has led. `stopped` is true if it ended by a crash.
struct Term {
    leader: String,
    from: u64,
    until: u64,
    stopped: bool,
}

/// A pause outlasts every lease here, and a leader that resumes gives up at once. So a pause ends a term.
fn terms(system: &str, lines: &[Line]) -> Vec<Term> {
    let (begins, ends) = match system {
        "paxos" | "standby" => ("Led", "SteppedDown"),
        "paxos-lease" => ("Held", "Lost"),
        "election" | "leadership" => ("Leads", "Stopped"),
        _ => return Vec::new(),
    };
    let mut terms = Vec::<Term>::new();
    for line in lines {
        let open =
            terms.iter_mut().find(|term| term.leader == line.process && term.until == CALM_AT);
        let is_fact = |name| line.kind == "fact" && line.what.starts_with(name);
        match open {
            None if is_fact(begins) => {
                terms.push(Term {
                    leader: line.process.clone(),
                    from: line.at,
                    until: CALM_AT,
                    stopped: false,
                });
            }
            Some(term) if is_fact(ends) || ["crashed", "paused"].contains(&&*line.kind) => {
                term.until = line.at;
                term.stopped = line.kind == "crashed";
            }
            _ => {}
        }
    }
    terms
}

/// `results` has the times at which clients were served.
fn of_roles(terms: &[Term], results: &[u64], values: &mut BTreeMap<&str, u64>) {
    let mut gaps = Vec::new();
    for term in terms.iter().filter(|term| (FAULT_AT..CALM_AT).contains(&term.until)) {
        if !terms.iter().any(|other| other.from <= term.until && term.until < other.until) {
            let next = terms.iter().map(|other| other.from).filter(|from| *from > term.until).min();
            gaps.push(next.unwrap_or(CALM_AT) - term.until);
        }
    }
    let has_served = |term: &&Term| results.iter().any(|at| (term.from..term.until).contains(at));
    let terms = Vec::from_iter(terms.iter().filter(has_served));
    let changes =
        terms.windows(2).filter(|pair| pair[1].from > FAULT_AT && pair[0].leader != pair[1].leader);
    let changes = Vec::from_iter(changes);
    values.insert("time_without_leader", gaps.iter().copied().max().unwrap_or(0));
    values.insert("total_time_without_leader", gaps.iter().sum());
    values.insert("failovers", changes.len() as u64);
    values.insert("leader_changes_after_start", changes.len() as u64);
    values
        .insert("healthy_failovers", changes.iter().filter(|pair| !pair[0].stopped).count() as u64);
}

/// Adds the measures of the job, and returns the time of its first step.
fn of_job(lines: &[Line], values: &mut BTreeMap<&str, u64>) -> u64 {
    let pattern = Regex::new(r"^Total \{ epoch: e(\d+), step: (\d+)").unwrap();
    let mut totals = BTreeMap::new();
    for line in lines.iter().filter(|line| line.kind == "notified" && line.process.ends_with("/p1"))
    {
        let Some(found) = pattern.captures(&line.what) else { continue };
        let [epoch, step] = [1, 2].map(|group| found[group].parse::<u64>().unwrap());
        totals.entry((epoch, step)).or_insert(line.at);
    }
    let epochs = Vec::from_iter(BTreeSet::from_iter(totals.keys().map(|(epoch, _)| *epoch)));
    let [first, second] = epochs[..] else { panic!("the job has the epochs {epochs:?}") };
    let steps_of = |epoch| {
        Vec::from_iter(totals.range((epoch, 0)..(epoch + 1, 0)).map(|((_, step), at)| (*step, *at)))
    };
    let (before, after) = (steps_of(first), steps_of(second));
    let began_at = before[0].1;
    let (last_step, last_at) = before[before.len() - 1];
    let mean_step = (last_at - began_at) / last_step;
    let standstill = after[0].1 - last_at - mean_step;
    values.insert(
        "goodput",
        after[after.len() - 1].0 * mean_step * 1_000 / ((CALM_AT - began_at) / 1_000),
    );
    values.insert("lost_steps", last_step + 1 - after[0].0);
    values.insert("standstills", 1);
    values.insert("recovery_time", standstill);
    values.insert("total_standstill", standstill);
    began_at
}

/// Returns true for an answer that has done work for its client.
fn is_served(line: &Line, known_elections: &mut BTreeSet<String>) -> bool {
    let (_, reply) = line.what.split_once(' ').unwrap();
    let results = [
        "Applied", "Read", "Value", "Written", "Swapped", "Refused", "Decided", "Acted", "Digest",
        "true",
    ];
    let is_new_election = reply.starts_with("Elected") && known_elections.insert(reply.to_owned());
    is_new_election
        || results.iter().any(|it| reply.starts_with(it)) && !reply.contains("accepted: false")
}

fn three_digits(value: u64) -> u64 {
    let digits = value.to_string();
    format!("{:0<1$}", &digits[..digits.len().min(3)], digits.len()).parse().unwrap()
}

/// Returns the times of the results. `from` is the end of the start, if a job has set it.
fn of_clients(
    lines: &[Line],
    terms: &[Term],
    from: Option<u64>,
    threshold: u64,
    values: &mut BTreeMap<&str, u64>,
) -> Vec<u64> {
    let led_from =
        terms.iter().find(|term| term.until - term.from > 100 * MS).map(|term| term.from);
    let mut known_elections = BTreeSet::new();
    let mut calls = Vec::new();
    // The time of each result, with that of the first and that of the last call of its request.
    let mut results = Vec::new();
    let mut open_calls = BTreeMap::<&str, Vec<u64>>::new();
    let mut open_ids = BTreeSet::new();
    let mut last_ids = BTreeMap::new();
    // A result that does no work ends a request, but not the wait of its client.
    let mut waits_since = BTreeMap::new();
    let mut waits = Vec::new();
    for line in lines {
        let id = line.what.split(' ').next();
        let has_leader = || terms.iter().any(|term| (term.from..term.until).contains(&line.at));
        if line.kind == "asked" {
            last_ids.insert(&line.client, id);
        }
        // A user of `leadership` waits only for its last call.
        let is_outdated = line.what.contains("Elected") && last_ids.get(&line.client) != Some(&id);
        let own_calls = open_calls.entry(&line.client).or_default();
        if line.kind == "asked"
            && (line.what.ends_with("Latest") || line.what.contains("Want") && has_leader())
        {
            own_calls.clear();
            waits_since.remove(&line.client);
        } else if line.kind == "asked" {
            waits_since.entry(&line.client).or_insert(line.at);
            calls.push(line.at);
            own_calls.push(line.at);
            open_ids.insert((&line.client, own_calls[0], id));
        } else if line.kind == "answered"
            // The client ignores a late answer to an earlier request.
            && own_calls.first().is_some_and(|first| open_ids.contains(&(&line.client, *first, id)))
            && !is_outdated
            && is_served(line, &mut known_elections)
        {
            results.push((line.at, own_calls.first().copied(), own_calls.last().copied()));
            waits.extend(waits_since.remove(&line.client).map(|since| (since, line.at)));
            own_calls.clear();
        } else if line.kind == "answered" && line.what.contains("Elected") && !is_outdated {
            own_calls.clear();
        }
    }
    let ends_start = |(at, _, last_call): &&(u64, _, Option<u64>)| {
        *last_call >= led_from && led_from.is_none_or(|from| *at >= from + 100 * MS)
    };
    let from = from.unwrap_or_else(|| results.iter().find(ends_start).unwrap().0);
    let mut outages = Vec::new();
    let mut served_at = 0;
    for at in results.iter().map(|result| result.0).chain([CALM_AT]) {
        let first_call =
            calls.iter().find(|call| **call >= served_at).map_or(at, |call| from.max(*call));
        outages.extend(at.checked_sub(first_call).filter(|wait| *wait >= threshold));
        served_at = at;
    }
    let length = CALM_AT - from;
    let served = u128::from(length - outages.iter().sum::<u64>());
    values.insert("longest_outage", outages.iter().copied().max().unwrap_or(0));
    values.insert("outages", outages.len() as u64);
    values.insert(
        "time_with_service",
        u64::try_from(served * 1_000_000 / u128::from(length)).unwrap(),
    );
    let mut latencies = Vec::new();
    for (at, first_call) in
        results.iter().filter_map(|(at, first_call, _)| Some((*at, (*first_call)?)))
    {
        if first_call >= from {
            latencies.push(at - first_call);
        }
    }
    waits.extend(waits_since.values().map(|since| (*since, CALM_AT)));
    let lengths = waits.iter().map(|(since, until)| until.saturating_sub(from.max(*since)));
    let longest_wait = lengths.max().unwrap();
    latencies.sort_unstable();
    let percentile =
        |percent: usize| three_digits(latencies[(latencies.len() * percent).div_ceil(100) - 1]);
    values.insert("median_latency", percentile(50));
    values.insert("p99_latency", percentile(99));
    values.insert("longest_wait", longest_wait);
    results.iter().map(|result| result.0).collect()
}

/// Returns the differences between the two computations, and adds the names of the measures to `compared`.
fn differences(subject: &Subject, kind: &str, compared: &mut BTreeSet<String>) -> Vec<String> {
    let scenario = subject.harmed(kind);
    let run = run(&scenario);
    let lines = trace(&scenario);
    let terms = terms(subject.system, &lines);
    let mut naive = BTreeMap::new();
    let from = (subject.system == "recovery").then(|| of_job(&lines, &mut naive));
    let results = of_clients(&lines, &terms, from, run.shortest_outage_ns, &mut naive);
    if !terms.is_empty() {
        of_roles(&terms, &results, &mut naive);
    }
    assert!(naive.keys().eq(run.values.keys()), "{}: {naive:?} {run:?}", subject.system);
    let mut differences = Vec::new();
    for (name, value) in run.values {
        // The mean of the steps before the fault is a small sample, and the last step is left out here.
        let tolerance = match &*name {
            "goodput" => 30_000,
            "recovery_time" | "total_standstill" => 5 * MS,
            _ => 0,
        };
        if value.abs_diff(naive[&*name]) > tolerance {
            differences.push(format!(
                "{}, {kind}: {name} is {value}, but {} in the trace",
                subject.system, naive[&*name]
            ));
        }
        compared.insert(name);
    }
    differences
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn every_measure_agrees_with_the_trace() {
    let mut compared = BTreeSet::new();
    let mut problems = Vec::new();
    for subject in subjects() {
        for kind in ["power_loss", "pause"] {
            problems.extend(differences(&subject, kind, &mut compared));
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
    assert_eq!(compared.len(), count_without_load());
}

#[test]
fn the_measures_of_a_simulation_agree_with_its_trace() {
    let standby = subjects().pop().unwrap();
    assert_eq!(differences(&standby, "power_loss", &mut BTreeSet::new()), [""; 0]);
}

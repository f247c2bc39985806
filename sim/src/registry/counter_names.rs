//! The names and the meanings of all counters. `expect.at_least` accepts each of them.

use crate::check::planted_bugs::DEVIATIONS;
use crate::cluster::event::EventKind;
use crate::measure::table::{Definition, MEASURES, Topic};
use crate::outcome::verdict::CLIENTS_NEVER_SERVED;
use crate::registry::AnySystem;
use crate::run::{SERVED_UNDER_LOSS, TIME_WHILE_SICK, WALL_CLOCK_READ, WORK_WHILE_SICK};
use crate::scenario::{Members, Scenario};
use crate::system::MeasureUnit;
use serde_json::{Value, json};

/// Returns the names of the counters of every run. Probes, with which a machine marks that it reached a rare case, are
/// counted too, under `probe:` and their name.
#[must_use]
pub fn common_counter_names() -> Vec<&'static str> {
    let kinds = EventKind::ALL.iter().map(|kind| kind.name());
    let of_measures = MEASURES.iter().filter(|measure| measure.topic != Topic::Job);
    let others = COUNTS_OF_RUNS.iter().map(|(name, _)| *name);
    kinds.chain(of_measures.filter_map(|measure| measure.count)).chain(others).collect()
}

/// The counts of every run, apart from those of events and measures.
const COUNTS_OF_RUNS: &[(&str, &str)] = &[
    ("calls", "The calls that clients made, including repeated ones."),
    ("served", "The answers that gave a client its result."),
    (
        SERVED_UNDER_LOSS,
        "Those answers before the calm phase, if `network.loss` is set and the system recovers fully.",
    ),
    (CLIENTS_NEVER_SERVED, "The clients that made a call, and got no result in the whole run."),
    (WALL_CLOCK_READ, "The times that a process read its wall clock."),
    (DEVIATIONS, "The times that the planted bug acted."),
];

/// The counts that only changing members, sick nodes and real programs have.
const COUNTS_OF_SOME_RUNS: &[(&str, &str)] = &[
    (Members::COUNT, "The changes of members that were completed."),
    (WORK_WHILE_SICK, "The served calls or kept steps by which `sick nodes` is judged."),
    (TIME_WHILE_SICK, "The time in which that work was owed, in milliseconds."),
    (
        "program_exits",
        "The times that a real program ended by itself, and not in obedience to `SIGTERM`.",
    ),
    ("process_crashes", "The processes of real programs that crashed."),
    ("child_crashes", "Those of them whose program went on running."),
    ("programs_not_ready", "The healed real programs that were not ready after the faults."),
    ("system_calls", "The system calls of real programs."),
];

/// Returns a sentence that says what a count means, if the simulator or the system has one.
#[must_use]
pub fn meaning_of_count(name: &str, system: Option<&dyn AnySystem>) -> Option<String> {
    let mut meanings =
        system.map(|it| it.description().count_meanings.concat()).unwrap_or_default();
    meanings.extend(COUNTS_OF_RUNS.iter().chain(COUNTS_OF_SOME_RUNS));
    meanings.extend(EventKind::ALL.iter().map(|kind| (kind.name(), meaning_of_events(*kind))));
    if let Some((_, meaning)) = meanings.iter().find(|(known, _)| *known == name) {
        return Some((*meaning).to_owned());
    }
    let measure = Definition::of_count(name)?;
    if measure.topic == Topic::Roles && measure.unit == MeasureUnit::Ns {
        return Some(format!(
            "Like `{}`, in milliseconds. It follows an open gap into the calm phase, and ignores a pause of only a client process.",
            measure.name
        ));
    }
    let unit = match name.split('_').find(|word| ["ms", "us"].contains(word)) {
        Some("ms") => ", in milliseconds",
        Some(_) => ", in microseconds",
        None => "",
    };
    Some(format!("The measure `{}`{unit}.", measure.name))
}

const fn meaning_of_events(kind: EventKind) -> &'static str {
    match kind {
        EventKind::Sent => "The messages that processes sent.",
        EventKind::Delivered => "The messages that reached their receiver, including duplicates.",
        EventKind::Dropped => {
            "The messages that were lost, also at a cut link or a stopped receiver."
        }
        EventKind::Fired => "The timers that fired.",
        EventKind::Notified => "The notices that processes sent to other processes of their node.",
        EventKind::Noticed => "The notices that reached their receiver.",
        EventKind::ToldExit => {
            "The times that a process heard of the end of another process of its node."
        }
        EventKind::Asked => "The calls that left a client.",
        EventKind::Called => "The calls that reached a process.",
        EventKind::Replied => "The replies that processes sent, including refusals.",
        EventKind::Answered => "The replies that reached a client, including refusals.",
        EventKind::Written => "The records that processes wrote.",
        EventKind::Durable => "The records that became durable.",
        EventKind::Erased => "The ranges of slots whose erasure became durable.",
        EventKind::Forgotten => "The unsynced writes that were lost.",
        EventKind::DiskDone => "The results of disk operations that processes received.",
        EventKind::Fact => "The facts that processes reported about themselves.",
        EventKind::Probe => "The times that a process reached any probe.",
        EventKind::Booted => "The starts of processes, including their first ones.",
        EventKind::Crashed => {
            "The processes that were stopped; a node with three processes counts three times."
        }
        EventKind::Halted => "The processes that stopped themselves.",
        EventKind::Paused => {
            "The processes that were paused; a node with three processes counts three times."
        }
        EventKind::Resumed => "The paused processes that went on.",
        EventKind::ClockChanged => {
            "The changes of a node's clocks, including their restarts after a power failure."
        }
        EventKind::FaultBegan => "The faults that began, including the cuts of the calm phase.",
        EventKind::FaultEnded => "The faults that ended.",
        EventKind::Calm => "1 if the run reached its calm phase.",
        EventKind::Damaged => "The durable records that a fault damaged.",
        EventKind::Replaced => "The disks that were replaced by blank ones.",
        EventKind::Misread => {
            "The reads that returned something other than the content of the disk."
        }
    }
}

/// Returns the names of the system's own counters, with any settings. They include the counters of lower layers, which
/// may depend on the settings.
#[must_use]
pub fn system_counter_names(system: &dyn AnySystem) -> Vec<&'static str> {
    let mut names = system.description().counters.to_vec();
    for (settings, workload) in settings_and_workloads(system) {
        let scenario = Scenario::from_json(json!({
            "version": 1, "title": "counts", "system": system.id(),
            "settings": settings, "workload": workload,
        }));
        let prepared = scenario.ok().and_then(|scenario| system.prepare(&scenario).ok());
        names.extend(prepared.map(|prepared| prepared.counts()).unwrap_or_default());
    }
    names.sort_unstable();
    names.dedup();
    names
}

/// Returns pairs of settings and workload: the defaults, and variants in which one field has another value.
fn settings_and_workloads(system: &dyn AnySystem) -> Vec<(Value, Value)> {
    let settings = field_values(&system.settings_schema().to_value());
    let workload = field_values(&system.workload_schema().to_value());
    let empty = || json!({});
    std::iter::once((empty(), empty()))
        .chain(settings.into_iter().map(|settings| (settings, empty())))
        .chain(workload.into_iter().map(|workload| (empty(), workload)))
        .collect()
}

/// Returns an object with a single field for each word or boolean that a field of this schema accepts.
fn field_values(schema: &Value) -> Vec<Value> {
    let mut objects = Vec::new();
    for (field_name, field) in schema["properties"].as_object().into_iter().flatten() {
        let alternatives = field["anyOf"].as_array().into_iter().flatten();
        let reference = std::iter::once(field)
            .chain(alternatives)
            .find_map(|alternative| alternative["$ref"].as_str());
        let type_name = reference.and_then(|reference| reference.strip_prefix("#/$defs/"));
        let field = type_name.map_or(field, |type_name| &schema["$defs"][type_name]);
        let documented_words = field["oneOf"]
            .as_array()
            .into_iter()
            .flatten()
            .map(|alternative| &alternative["const"]);
        let words = field["enum"].as_array().into_iter().flatten().chain(documented_words);
        let words = words.filter(|word| word.is_string()).cloned();
        objects.extend(words.map(|word| json!({ field_name: word })));
        if field["type"] == "boolean" {
            objects.push(json!({ field_name: true }));
            objects.push(json!({ field_name: false }));
        }
    }
    objects
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_accepted_word_is_a_choice() {
        let schema = json!({
            "properties": {
                "on": { "$ref": "#/$defs/On" },
                "form": { "anyOf": [{ "$ref": "#/$defs/Form" }, { "type": "null" }] },
                "mirror": { "type": "boolean" },
                "batch": { "type": "integer" },
            },
            "$defs": {
                "On": { "type": "string", "enum": ["log", "disks"] },
                "Form": { "oneOf": [{ "const": "library" }] },
            },
        });
        let mut objects: Vec<_> = field_values(&schema).iter().map(Value::to_string).collect();
        objects.sort_unstable();
        let expected = [
            r#"{"form":"library"}"#,
            r#"{"mirror":false}"#,
            r#"{"mirror":true}"#,
            r#"{"on":"disks"}"#,
            r#"{"on":"log"}"#,
        ];
        assert_eq!(objects, expected);
    }
}

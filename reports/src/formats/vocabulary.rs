//! Lists the kinds of faults, the targets and the words of each system, as they appear in scenario files.
//!
//! The descriptions come from the schema. The fields of each kind are too many for a table, so the command shows those
//! of one kind at a time.

use crate::terminal::{TerminalStyle, table};
use interregnum_sim::registry::{AnySystem, Registry, scenario_schema};
use interregnum_sim::scenario::{ChaosKind, seams_with};
use serde::Serialize;

/// The version of the JSON document.
const FORMAT_VERSION: u32 = 1;

/// The forms of targets and their meanings. `WORD` and `OTHER` stand for words of the system.
const TARGETS: [(&str, &str); 17] = [
    ("\"all\"", "every node"),
    ("\"majority\", \"minority\"", "a random smallest majority, a random largest minority"),
    (
        "\"WORD\"",
        "the nodes that the system calls by this word; see the words of each system below",
    ),
    ("\"WORD/PART\"", "one process of these nodes"),
    (
        "{\"any\": \"OTHER\"}",
        "a random one of the nodes or processes that the system calls by this word",
    ),
    (
        "{\"any\": \"OTHER\", \"other_than\": {\"fault\": 0}}",
        "a random one of them that fault 0 of the file did not hit",
    ),
    ("{\"random\": 2}", "this many random nodes"),
    (
        "{\"random\": 2, \"other_than\": \"WORD\"}",
        "this many random nodes, without those of the word",
    ),
    ("{\"node\": 1}, {\"nodes\": [0, 1]}", "these nodes"),
    ("{\"node\": 1, \"part\": \"PART\"}", "one process of a node"),
    ("{\"group\": \"rack-1\"}", "the nodes of a group that `cluster.groups` names"),
    ("{\"client\": 0}", "one client, in a partition or a fault of messages"),
    ("{\"fault\": 0}", "the nodes that fault 0 of the file hit"),
    ("[\"WORD\", {\"random\": 1}]", "all of these together"),
    ("\"each\"", "with `every`: each node gets its own series of the fault"),
    ("\"in-turn\"", "with `every`: each node once, one after the other, as in a rolling restart"),
    (
        "{\"each\": {\"group\": \"rack-1\"}}",
        "`each` for some nodes only; `in-turn` has this form too",
    ),
];

/// The kinds of faults, the forms of targets, and the words of each system.
#[derive(Debug, Serialize)]
pub struct Vocabulary {
    version: u32,
    command: &'static str,
    faults: Vec<FaultEntry>,
    targets: Vec<TargetForm>,
    systems: Vec<SystemWords>,
}

#[derive(Debug, Serialize)]
struct FaultEntry {
    kind: &'static str,
    what: String,
}

#[derive(Debug, Serialize)]
struct TargetForm {
    form: String,
    what: &'static str,
}

#[derive(Debug, Serialize)]
struct SystemWords {
    system: &'static str,
    targets: &'static [&'static str],
    /// An example of each word in `targets` with an argument.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    with_argument: &'static [&'static str],
    /// The words in `targets` that mean processes rather than nodes.
    processes: Vec<&'static str>,
    parts: &'static [&'static str],
    message_classes: &'static [&'static str],
    record_kinds: &'static [&'static str],
    seams: Vec<&'static str>,
}

impl Vocabulary {
    /// Collects the vocabulary of the systems in `registry`.
    #[must_use]
    pub fn of(registry: &Registry) -> Self {
        let schema = scenario_schema(registry);
        let fault_schemas = &schema["$defs"]["Fault"]["properties"];
        let faults = ChaosKind::ALL.iter().map(|kind| {
            let kind = kind.field();
            let what = fault_schemas[kind]["description"].as_str().unwrap_or_default().to_owned();
            FaultEntry { kind, what }
        });
        let systems = registry.iter().map(|system: &dyn AnySystem| SystemWords {
            system: system.id(),
            targets: system.target_words(),
            with_argument: system.description().targets_with_argument,
            processes: system
                .target_words()
                .iter()
                .copied()
                .filter(|word| system.description().means_processes(word))
                .collect(),
            parts: system.description().parts,
            message_classes: system.description().message_classes,
            record_kinds: system.description().record_kinds,
            seams: seams_with(system.description().seams),
        });
        Self {
            version: FORMAT_VERSION,
            command: "scenario faults",
            faults: faults.collect(),
            targets: target_forms(registry),
            systems: systems.collect(),
        }
    }

    /// Formats the vocabulary as tables.
    #[must_use]
    pub fn text(&self, style: TerminalStyle) -> String {
        let faults =
            self.faults.iter().map(|fault| vec![fault.kind.to_owned(), fault.what.clone()]);
        let mut text = table(style, &["Fault", "Effect"], &faults.collect::<Vec<_>>());
        let forms =
            self.targets.iter().map(|target| vec![target.form.clone(), target.what.to_owned()]);
        let forms: Vec<_> = forms.collect();
        text += &format!("\n{}", table(style, &["Target", "Meaning"], &forms));
        let row = |name: &str, words: &[&str]| vec![name.to_owned(), words.join(", ")];
        for words in &self.systems {
            let quoted = |words: &[&str]| {
                words.iter().map(|word| format!("\"{word}\"")).collect::<Vec<_>>().join(", ")
            };
            let rows = [
                row("targets", &[&quoted(words.targets)]),
                row("targets with an argument", words.with_argument),
                row("of these, words for processes", &[&quoted(&words.processes)]),
                row("parts", words.parts),
                row("message classes", words.message_classes),
                row("records", words.record_kinds),
                row("seams", &words.seams),
            ];
            let rows: Vec<_> = rows.into_iter().filter(|row| !row[1].is_empty()).collect();
            text += &format!("\n{}", table(style, &[words.system, "Words"], &rows));
        }
        text
    }
}

/// Returns the forms of targets, with examples from the first system that has such words.
fn target_forms(registry: &Registry) -> Vec<TargetForm> {
    let words = registry.iter().map(AnySystem::target_words).find(|words| !words.is_empty());
    let parts =
        registry.iter().map(|system| system.description().parts).find(|parts| parts.len() > 1);
    let examples = [
        ("WORD", words.and_then(<[_]>::first)),
        ("OTHER", words.and_then(<[_]>::last)),
        ("PART", parts.and_then(<[_]>::last)),
    ];
    let forms = TARGETS.iter().filter_map(|&(form, what)| {
        let mut form = form.to_owned();
        for (name, word) in examples {
            if form.contains(name) {
                form = form.replace(name, word?);
            }
        }
        Some(TargetForm { form, what })
    });
    forms.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use interregnum_sim::scenario::Target;

    #[test]
    fn every_listed_form_is_a_valid_target() {
        for (forms, _) in TARGETS {
            let list: Vec<Target> = serde_json::from_str(&format!("[{forms}]")).expect(forms);
            assert!(!list.is_empty());
        }
    }
}

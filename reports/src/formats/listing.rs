//! The output of `scenario list`, `scenario check` and `scenario glossary`.

use crate::terminal::{TerminalStyle, table};
use interregnum_core::Fingerprint;
use interregnum_sim::check::PlantedBug;
use interregnum_sim::registry::{AnySystem, Registry};
use interregnum_sim::scenario::{Expectation, ExpectedResult, LocatedMistake, Scenario};
use serde::Serialize;
use std::collections::BTreeMap;
use std::fmt::{self, Write};

/// Describes a system: its properties, with a planted bug that each of them catches, and the notation in its traces.
/// The bugs of other systems count too, because systems with a common layer share its properties.
#[must_use]
pub fn glossary(style: TerminalStyle, registry: &Registry, system: &dyn AnySystem) -> String {
    let is_other = |other: &&dyn AnySystem| other.id() != system.id();
    let other_bugs = registry.iter().filter(is_other).flat_map(AnySystem::mutants);
    let bugs: Vec<_> = system.mutants().iter().chain(other_bugs).copied().collect();
    let mut text = format!("{}: {}\n\n", style.bold(system.id()), system.about());
    for property in system.properties() {
        let _ = writeln!(text, "  {:4} {}", style.bold(property.id), property.name);
        let _ = writeln!(text, "       {}", style.dim(property.formula));
        let mut caught = bugs.iter().filter(|bug| bug.expected == property.id);
        if let Some(PlantedBug { id, defect, .. }) = caught.next() {
            let more = match caught.count() {
                0 => String::new(),
                count => format!(", and {count} more"),
            };
            let _ = writeln!(text, "       catches `{id}`: {defect}{more}");
        }
    }
    let notation = system.description().notation;
    let width = notation.iter().map(|(name, _)| name.chars().count()).max().unwrap_or(0);
    text.push_str(if width > 0 { "\n" } else { "" });
    for (name, what) in notation {
        let _ = writeln!(text, "  {name:width$}  {what}");
    }
    text
}

/// The version of the JSON document.
const FORMAT_VERSION: u32 = 1;

/// A scenario in the list.
#[derive(Debug, Serialize)]
pub struct ListedScenario {
    /// The scenario file, as the user named it.
    scenario: String,
    title: String,
    why: String,
    system: String,
    mutant: Option<String>,
    nodes: u8,
    /// The number of faults that the file lists. `chaos` is true if random faults are added.
    faults: usize,
    chaos: bool,
    /// The number of listed faults of each kind.
    #[serde(skip)]
    kinds: BTreeMap<&'static str, usize>,
    expect: Expectation,
    hash: String,
}

#[derive(Serialize)]
struct ListDocument<'l> {
    version: u32,
    command: &'static str,
    scenarios: &'l [ListedScenario],
}

impl ListedScenario {
    /// Describes the scenario in the file at `path`.
    #[must_use]
    pub fn new(path: &str, scenario: &Scenario, hash: Fingerprint) -> Self {
        let mut kinds = BTreeMap::new();
        for fault in &scenario.faults {
            *kinds.entry(fault.field()).or_default() += 1;
        }
        Self {
            scenario: path.to_owned(),
            title: scenario.title.clone(),
            why: scenario.why.clone(),
            system: scenario.system.clone(),
            mutant: scenario.mutant.clone(),
            nodes: scenario.cluster.nodes,
            faults: scenario.faults.len(),
            chaos: scenario.chaos.is_some(),
            kinds,
            expect: scenario.expect.clone(),
            hash: hash.to_string(),
        }
    }

    fn folder_and_name(&self) -> (&str, &str) {
        self.scenario.rsplit_once('/').unwrap_or((".", &self.scenario))
    }

    fn describe_faults(&self) -> String {
        let kinds: Vec<_> =
            self.kinds.iter().map(|(kind, count)| format!("{count} {kind}")).collect();
        let listed = match kinds.len() {
            0..=2 => kinds.join(", "),
            count => format!("{} of {count} kinds", self.faults),
        };
        match (self.faults, self.chaos) {
            (0, true) => "random".to_owned(),
            (0, false) => "none".to_owned(),
            (_, true) => format!("{listed} + random"),
            (_, false) => listed,
        }
    }

    fn describe_expectation(&self) -> String {
        let result = fmt::from_fn(|f| self.expect.observed.serialize(f));
        let property = self.expect.invariant.as_deref();
        property.map_or(result.to_string(), |property| format!("{property} {result}"))
    }
}

/// Formats the list with one table for each folder. A column is left out if all scenarios of the folder have the same
/// value.
#[must_use]
pub fn scenario_tables(style: TerminalStyle, listed: &[ListedScenario]) -> String {
    let folders = listed.chunk_by(|one, next| one.folder_and_name().0 == next.folder_and_name().0);
    let tables: Vec<_> = folders
        .map(|listed| {
            let folder =
                style.printable(listed.first().map_or(".", |first| first.folder_and_name().0));
            format!("{}\n\n{}", style.bold(folder), folder_table(style, listed))
        })
        .collect();
    tables.join("\n")
}

fn folder_table(style: TerminalStyle, listed: &[ListedScenario]) -> String {
    let has_several_systems = listed.windows(2).any(|pair| pair[0].system != pair[1].system);
    let expects_failures =
        listed.iter().any(|listed| listed.expect.observed != ExpectedResult::Held);
    let optional = [(has_several_systems, "System"), (expects_failures, "Expects")];
    let mut columns = vec!["File", ">Nodes", "Faults"];
    columns.extend(optional.iter().filter(|(shown, _)| *shown).map(|(_, name)| *name));
    columns.push("Title");
    let row = |listed: &ListedScenario| {
        let mut row = vec![
            style.printable(listed.folder_and_name().1),
            listed.nodes.to_string(),
            listed.describe_faults(),
        ];
        if has_several_systems {
            row.push(listed.system.clone());
        }
        if expects_failures {
            row.push(listed.describe_expectation());
        }
        row.push(style.printable(&listed.title));
        row
    };
    table(style, &columns, &listed.iter().map(row).collect::<Vec<_>>())
}

/// Returns the list as a JSON document.
///
/// # Errors
/// Returns an error of the JSON serializer.
pub fn list_document(scenarios: &[ListedScenario]) -> serde_json::Result<String> {
    let document = ListDocument { version: FORMAT_VERSION, command: "scenario list", scenarios };
    Ok(serde_json::to_string_pretty(&document)? + "\n")
}

/// A checked file with its mistakes and warnings.
#[derive(Debug, Serialize)]
pub struct CheckedFile {
    /// The scenario file, as the user named it.
    scenario: String,
    ok: bool,
    problems: Vec<FileProblem>,
    /// Hints about the file that are not mistakes.
    warnings: Vec<FileProblem>,
}

/// A problem in a file. Without a line number, it concerns the whole file.
#[derive(Debug, Serialize)]
pub struct FileProblem {
    path: String,
    line: Option<usize>,
    column: Option<usize>,
    message: String,
    help: Option<String>,
}

impl FileProblem {
    /// Describes a mistake in the content of the file.
    #[must_use]
    pub fn new(problem: &LocatedMistake) -> Self {
        Self {
            path: problem.path.clone(),
            line: Some(problem.line),
            column: Some(problem.column),
            message: problem.message.clone(),
            help: problem.help.clone(),
        }
    }

    /// Describes a file that cannot be read.
    #[must_use]
    pub const fn unreadable(message: String) -> Self {
        Self { path: String::new(), line: None, column: None, message, help: None }
    }
}

impl CheckedFile {
    /// Describes the file at `path` with its mistakes and warnings.
    #[must_use]
    pub fn new(path: &str, problems: Vec<FileProblem>, warnings: Vec<FileProblem>) -> Self {
        Self { scenario: path.to_owned(), ok: problems.is_empty(), problems, warnings }
    }
}

/// Returns the checked files as a JSON document.
///
/// # Errors
/// Returns an error of the JSON serializer.
pub fn check_document(files: &[CheckedFile]) -> serde_json::Result<String> {
    #[derive(Serialize)]
    struct CheckDocument<'f> {
        version: u32,
        command: &'static str,
        files: &'f [CheckedFile],
    }
    let document = CheckDocument { version: FORMAT_VERSION, command: "scenario check", files };
    Ok(serde_json::to_string_pretty(&document)? + "\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns many scenarios with names and titles of realistic length.
    fn many_scenarios() -> Vec<ListedScenario> {
        let listed = |number: usize| {
            let scenario = serde_json::json!({
                "version": 1, "title": "A leader that was deposed wakes up, and two others do not hear it",
                "system": "toy", "faults": [{ "at": "1s", "crash": { "target": "all" } },
                    { "at": "2s", "blank_disk": { "target": "all" } }],
            });
            let scenario = serde_json::from_value(scenario).unwrap();
            let path = format!("scenarios/toy/a-name-of-some-length-{number}.json");
            ListedScenario::new(&path, &scenario, Fingerprint::of("any"))
        };
        (0..30).map(listed).collect()
    }

    #[test]
    fn a_list_fits_the_terminal() {
        for width in [80, 120] {
            let text = scenario_tables(TerminalStyle { color: false, width }, &many_scenarios());
            let widest = text.lines().map(|line| line.chars().count()).max().unwrap();
            assert!(widest <= usize::from(width), "{text}");
            assert!((0..30).all(|n| text.contains(&format!("a-name-of-some-length-{n}.json"))));
            assert!(text.starts_with("scenarios/toy\n") && text.contains("1 blank_disk"), "{text}");
        }
        let text = scenario_tables(TerminalStyle::PLAIN.unwrapped(), &many_scenarios());
        assert_eq!(text.lines().count(), 4 + 30, "{text}");
    }
}

//! `interregnum scenario`: checks, lists and writes scenario files, and describes their fields.

mod fields;
mod format;
mod meanings;

use crate::Program;
use crate::args::{Format, ScenarioSubcommand};
use crate::exit::{CliError, CliResult, Exit};
use crate::files::{path_error, write_new_file};
use crate::input::{self, LoadError, built_in};
use crate::io::Io;
use crate::workload::{MODULE_SYSTEM, PROGRAMS_SYSTEM, WorkloadScenario};
use fields::{FaultFields, ScenarioFields, SystemFields};
use format::format_scenarios;
use interregnum_reports::listing::{self, CheckedFile, FileProblem, ListedScenario};
use interregnum_reports::shell_quoted;
use interregnum_reports::terminal::TerminalStyle;
use interregnum_reports::vocabulary::Vocabulary;
use interregnum_sim::registry::{AnySystem, LoadedScenario, scenario_schema};
use interregnum_sim::scenario::{ChaosKind, LocatedMistake, nearest_name};
use serde::Serialize;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// Runs a subcommand of `interregnum scenario`.
pub(crate) fn scenario(program: &Program, command: &ScenarioSubcommand, io: &mut Io) -> CliResult {
    match command {
        ScenarioSubcommand::Check { paths, format: Format::Human } => check(program, paths, io),
        ScenarioSubcommand::Check { paths, format: Format::Json } => {
            check_as_json(program, paths, io)
        }
        ScenarioSubcommand::Format { paths, check } => {
            let files = find_files(program, paths, io)?;
            refuse_built_in(program, &files)?;
            Ok(format_scenarios(program, &files, *check, io))
        }
        ScenarioSubcommand::List { paths, format } => list(program, paths, *format, io),
        ScenarioSubcommand::Faults { kind, format } => {
            print(&describe_faults(program, kind.as_deref(), *format, io.style())?, io)
        }
        ScenarioSubcommand::Fields { name, format } => {
            print(&describe_fields(program, name.as_deref(), *format, io.style())?, io)
        }
        ScenarioSubcommand::Glossary { system } => {
            print(&glossary(program, system.as_deref(), io.style())?, io)
        }
        ScenarioSubcommand::Schema { of_programs: true } => {
            print(&format!("{:#}\n", input::programs::schema()?), io)
        }
        ScenarioSubcommand::Schema { of_programs: false } => {
            print(&format!("{:#}\n", scenario_schema(&program.registry)), io)
        }
        ScenarioSubcommand::New { path, system, workload } => {
            create_scenario(program, path, system.as_deref(), workload.as_deref(), io)
        }
        ScenarioSubcommand::Copy { name, path } => {
            copy_scenario(program, name, path.as_deref(), io)
        }
    }
}

fn print(text: &str, io: &mut Io) -> CliResult {
    io.print(text);
    Ok(Exit::Passed)
}

/// Explains the properties and the traces of one system, or of all.
fn glossary(
    program: &Program,
    system: Option<&str>,
    style: TerminalStyle,
) -> Result<String, String> {
    let describe = |system: &dyn AnySystem| listing::glossary(style, &program.registry, system);
    match system {
        None => Ok(program.registry.iter().map(describe).collect::<Vec<_>>().join("\n")),
        Some(id) => describe_system(program, id, describe),
    }
}

/// Calls `describe` with the system that has this id. The description of `programs` needs no file of programs.
fn describe_system<T>(
    program: &Program,
    id: &str,
    describe: impl Fn(&dyn AnySystem) -> T,
) -> Result<T, String> {
    if id == PROGRAMS_SYSTEM && program.registry.find(id).is_none() {
        return Ok(describe(&*input::programs::empty_system()?));
    }
    Ok(describe(find_system(program, id)?))
}

/// Returns the system with this id, or an error with the nearest id.
fn find_system<'p>(program: &'p Program, id: &str) -> Result<&'p dyn AnySystem, String> {
    let known: Vec<_> = program.registry.iter().map(AnySystem::id).collect();
    let unknown = || match id {
        PROGRAMS_SYSTEM => format!("the system `{id}` needs its programs; add `--programs FILE`"),
        _ => format!("unknown system `{id}`; {}", suggest_name(id, &known)),
    };
    program.registry.find(id).ok_or_else(unknown)
}

/// Returns the hint after an unknown name: the most similar known name, or all of them.
fn suggest_name(name: &str, known: &[&str]) -> String {
    match nearest_name(name, known.iter().copied()) {
        Some(near) => format!("did you mean `{near}`?"),
        None => format!("known: {}", known.join(", ")),
    }
}

/// Describes the fields of a kind of fault, or lists all kinds.
fn describe_faults(
    program: &Program,
    kind: Option<&str>,
    format: Format,
    style: TerminalStyle,
) -> Result<String, String> {
    let Some(kind) = kind else {
        let vocabulary = Vocabulary::of(&program.registry);
        return Ok(text_or_json(format, vocabulary.text(style), &vocabulary));
    };
    // Reports and chaos write kinds with dashes.
    let name = kind.replace('-', "_");
    if ChaosKind::of_field(&name).is_none() {
        let hint = suggest_name(&name, &Vec::from_iter(ChaosKind::ALL.iter().map(|it| it.field())));
        return Err(format!("unknown kind of fault `{kind}`; {hint}"));
    }
    let fields = FaultFields::of(&program.registry, &name);
    Ok(text_or_json(format, fields.text(style), &fields))
}

/// Describes the fields of a system, or those of every scenario.
fn describe_fields(
    program: &Program,
    name: Option<&str>,
    format: Format,
    style: TerminalStyle,
) -> Result<String, String> {
    let of_system = describe_system(program, name.unwrap_or_default(), SystemFields::of);
    if of_system.is_err()
        && let Some(fields) = ScenarioFields::of(&program.registry, name)
    {
        return Ok(text_or_json(format, fields.text(style), &fields));
    }
    let fields = match (of_system, name) {
        (Err(_), Some(name)) if name != PROGRAMS_SYSTEM => {
            return Err(unknown_system_or_field(program, name));
        }
        (of_system, _) => of_system?,
    };
    Ok(text_or_json(format, fields.text(style), &fields))
}

/// Returns the error for a name that `scenario fields` does not know.
fn unknown_system_or_field(program: &Program, name: &str) -> String {
    if ChaosKind::of_field(&name.replace('-', "_")).is_some() {
        let command = &program.command;
        return format!(
            "`{name}` is a kind of fault; `{command} scenario faults {name}` shows its fields"
        );
    }
    let top_level = ScenarioFields::of(&program.registry, None);
    let fields = Vec::from_iter(top_level.iter().flat_map(ScenarioFields::names));
    let systems = Vec::from_iter(program.registry.iter().map(AnySystem::id));
    match nearest_name(name, systems.iter().chain(&fields).copied()) {
        Some(near) => {
            let kind = if systems.contains(&near) { "system" } else { "field" };
            format!("unknown {kind} `{name}`; did you mean `{near}`?")
        }
        None => format!(
            "unknown system or field `{name}`; systems: {}; fields: {}",
            systems.join(", "),
            fields.join(", ")
        ),
    }
}

fn text_or_json(format: Format, text: String, document: &impl Serialize) -> String {
    match format {
        Format::Human => text,
        Format::Json => serde_json::to_string_pretty(document).unwrap_or_default() + "\n",
    }
}

/// Checks scenario files, and prints mistakes and warnings with the lines that they concern.
fn check(program: &Program, paths: &[PathBuf], io: &mut Io) -> CliResult {
    let mut exit = Exit::Passed;
    for path in &find_files(program, paths, io)? {
        match input::load_scenario(program, path, io) {
            Some(loaded) => {
                let name = io.style().printable(&path.display().to_string());
                io.print(&format!("{name}: ok\n"));
                input::print_warnings(program, path, &loaded, io);
            }
            None => exit = Exit::Usage,
        }
    }
    Ok(exit)
}

/// Checks scenario files, and prints one JSON document with all mistakes.
fn check_as_json(program: &Program, paths: &[PathBuf], io: &mut Io) -> CliResult {
    let mut exit = Exit::Passed;
    let mut checked = Vec::new();
    for path in &find_files(program, paths, io)? {
        let to_json = |problems: &[LocatedMistake]| problems.iter().map(FileProblem::new).collect();
        let (problems, warnings) = match input::try_load_scenario(program, path) {
            Ok(loaded) => (Vec::new(), to_json(&loaded.warnings)),
            Err(LoadError::Unreadable(why)) => (vec![FileProblem::unreadable(why)], Vec::new()),
            Err(LoadError::Invalid(_, problems)) => (to_json(&problems), Vec::new()),
        };
        exit = exit.or_worse(if problems.is_empty() { Exit::Passed } else { Exit::Usage });
        checked.push(CheckedFile::new(&path.display().to_string(), problems, warnings));
    }
    io.print(&listing::check_document(&checked).unwrap_or_default());
    Ok(exit)
}

fn list(program: &Program, paths: &[PathBuf], format: Format, io: &mut Io) -> CliResult {
    let mut exit = Exit::Passed;
    let mut listed = Vec::new();
    for path in &find_files(program, paths, io)? {
        match input::load_scenario(program, path, io) {
            Some(LoadedScenario { scenario, hash, .. }) => {
                listed.push(ListedScenario::new(&path.display().to_string(), &scenario, hash));
            }
            None => exit = Exit::Usage,
        }
    }
    if format == Format::Json {
        io.print(&listing::list_document(&listed).unwrap_or_default());
    } else if !listed.is_empty() {
        io.print(&listing::scenario_tables(io.list_style(), &listed));
    }
    Ok(exit)
}

/// Returns the scenario files in these paths. If there is none, prints a hint. An empty JSON document may still follow.
fn find_files(program: &Program, paths: &[PathBuf], io: &mut Io) -> Result<Vec<PathBuf>, CliError> {
    let files = input::find_scenario_files(program, paths, io)?;
    if files.is_empty() {
        io.fail(Exit::Nothing, &input::no_scenarios_message(program, paths));
    }
    Ok(files)
}

/// Returns an error if one of these scenarios is part of the program, so that there is no file to change.
fn refuse_built_in(program: &Program, files: &[PathBuf]) -> Result<(), String> {
    let is_built_in = |file: &&PathBuf| built_in::text_unless_on_disk(program, file).is_some();
    let Some(file) = files.iter().find(is_built_in) else { return Ok(()) };
    let name = file.display();
    let file = shell_quoted(file);
    let command = &program.command;
    Err(format!(
        "{name}: this scenario is built in, so there is no file to format; `{command} scenario copy {file}` writes one"
    ))
}

fn create_scenario(
    program: &Program,
    path: &Path,
    system: Option<&str>,
    workload: Option<&str>,
    io: &mut Io,
) -> CliResult {
    let system = match system {
        Some(id) => find_system(program, id)?,
        None => program.registry.iter().next().ok_or("this program has no system")?,
    };
    let schema = schema_line(path);
    let text = match WorkloadScenario::first_for(system, workload) {
        Some(scenario) => with_schema_line(&scenario.text(system), &schema),
        None if workload.is_some() => {
            return Err("`--workload` needs `--programs FILE` or `--module node.wasm`".into());
        }
        None => first_scenario_text(&program.command, system, &schema),
    };
    let options = if system.id() == MODULE_SYSTEM { " --module FILE" } else { "" };
    let exit = write_scenario(program, path, &text, options, io)?;
    if schema.is_empty() {
        let name = &program.command;
        io.print_note(&format!(
            "for completion in an editor, write the schema with\n  \
             {name} scenario schema > scenario.schema.json\nand name it in the file: \
             \"$schema\": \"./scenario.schema.json\"\n"
        ));
    }
    Ok(exit)
}

/// Writes a built-in scenario to a file: by default, one with the scenario's own name in the current folder.
fn copy_scenario(program: &Program, name: &Path, path: Option<&Path>, io: &mut Io) -> CliResult {
    let Some(text) = built_in::text(program, name) else {
        let hint = built_in::suggest_name(program, name)
            .unwrap_or_else(|| format!("`{} scenario list` shows them", program.command));
        return Err(
            format!("{}: no built-in scenario has this name; {hint}", name.display()).into()
        );
    };
    let own_name = Path::new(name.file_name().unwrap_or_default()).with_extension("json");
    let path = path.unwrap_or(&own_name);
    write_scenario(program, path, &with_schema_line(&text, &schema_line(path)), "", io)
}

/// Returns the text of a formatted scenario with another line for the schema, because that lies elsewhere.
fn with_schema_line(text: &str, schema_line: &str) -> String {
    let is_schema = |line: &str| line.trim_start().starts_with("\"$schema\":");
    let lines: Vec<_> = text.lines().filter(|line| !is_schema(line)).collect();
    lines.join("\n").replacen('{', &format!("{{{schema_line}"), 1) + "\n"
}

/// Writes a new scenario file, and says how to run it.
fn write_scenario(
    program: &Program,
    path: &Path,
    text: &str,
    run_options: &str,
    io: &mut Io,
) -> CliResult {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    if let Some(folder) = folder.filter(|folder| !folder.exists()) {
        let file = path.display();
        return Err(
            format!("{file}: there is no folder {}; make it first", folder.display()).into()
        );
    }
    write_new_file(path, text).map_err(|error| {
        let hint = match error.kind() {
            ErrorKind::AlreadyExists => "name another one",
            ErrorKind::NotFound => "make the folder first",
            _ => "name a file in a folder that can be written",
        };
        format!("{}; {hint}", path_error(path, &error))
    })?;
    let name = &program.command;
    let file = shell_quoted(path);
    let path = io.stderr_style().printable(&path.display().to_string());
    io.print_note(&format!("wrote {path}; now try: {name} run {file}{run_options}\n"));
    Ok(Exit::Passed)
}

/// Returns the text of a first scenario, which can be run without changes. The partition names both groups, so
/// that shared disks form a third one: cutting only idle nodes off from their disks would have no effect.
fn first_scenario_text(command: &str, system: &dyn AnySystem, schema: &str) -> String {
    // No node may have the role at that moment, so a random one is hit in any case.
    let target = match system.target_words().first() {
        Some(role) => format!(r#"["{role}", {{ "random": 1 }}]"#),
        None => r#"{ "random": 1 }"#.to_owned(),
    };
    let id = system.id();
    let nodes = system.description().own_node_count().unwrap_or(5);
    let mut story = "the node crashes and starts again";
    let mut faults =
        format!(r#"{{ "at": "13s", "for": "3s", "crash": {{ "target": {target} }} }}"#);
    if nodes > 1 {
        let cut_count = ((nodes - 1) / 2).max(1);
        story = "some nodes are cut off from the others for a while, and then up to two crash and start again";
        faults = format!(
            r#"{{ "at": "5s", "for": "4s", "partition": {{ "groups": [{{ "random": {cut_count} }}, "all"] }} }},
    {faults}"#
        );
    }
    // A file that leaves the network open gets that of the system's test.
    let mut network = "";
    if system.description().assumptions.is_none() {
        network = r#"
  "network": { "delay": { "min": "1ms", "mean": "4ms" }, "loss": "1%" },"#;
    }
    format!(
        r#"{{{schema}
  "version": 1,
  "title": "A first scenario",
  "why": "Say here what it would mean if this failed. As it is, {story}. All nodes must agree, and serve again afterwards. `{command} scenario faults` lists what else can go wrong; `at_least` under `expect` names counts without which a run proves nothing.",
  "system": "{id}",
  "cluster": {{ "nodes": {nodes} }},{network}
  "faults": [
    {faults}
  ],
  "expect": {{ "observed": "held" }}
}}
"#
    )
}

/// Returns the line that names the schema for editors, if a folder above contains one.
fn schema_line(path: &Path) -> String {
    let mut relative_path = String::new();
    let Ok(path) = std::path::absolute(path) else { return String::new() };
    for folder in path.ancestors().skip(1) {
        if folder.join("scenario.schema.json").exists() {
            let folder = if relative_path.is_empty() { "./" } else { &relative_path };
            return format!("\n  \"$schema\": \"{folder}scenario.schema.json\",");
        }
        relative_path.push_str("../");
    }
    String::new()
}

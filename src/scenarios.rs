//! `interregnum scenario`: check, format, list, schema, new, copy.

use crate::Program;
use crate::args::{Format, ScenarioCommand};
use crate::built_in;
use crate::exit::Exit;
use crate::field_tables::{FaultFields, ScenarioFields, SystemFields};
use crate::files::{self, LoadError};
use crate::format_scenarios::format_scenarios;
use crate::io::Io;
use crate::replay::shell_quoted;
use interregnum_reports::listing::{self, CheckedFile, FileProblem, ListedScenario};
use interregnum_reports::vocabulary::Vocabulary;
use interregnum_sim::registry::AnySystem;
use interregnum_sim::registry::LoadedScenario;
use interregnum_sim::scenario::{Fault, LocatedMistake, nearest_name};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// Runs a subcommand of `interregnum scenario`.
pub(crate) fn run_scenario_command(
    program: &Program,
    command: &ScenarioCommand,
    io: &mut Io,
) -> Exit {
    let exit = match command {
        ScenarioCommand::Check { paths, format: Format::Human } => check(program, paths, io),
        ScenarioCommand::Check { paths, format: Format::Json } => check_as_json(program, paths, io),
        ScenarioCommand::Format { paths, check } => match find_files(program, paths, io) {
            Some(files) if !has_built_in(program, &files, io) => {
                format_scenarios(program, &files, *check, io)
            }
            _ => Exit::Usage,
        },
        ScenarioCommand::List { paths, format } => list(program, paths, *format, io),
        ScenarioCommand::Faults { kind: Some(kind), format } => {
            print_fault_fields(program, kind, *format, io)
        }
        ScenarioCommand::Faults { kind: None, format } => {
            let vocabulary = Vocabulary::of(&program.registry);
            let text = match format {
                Format::Human => vocabulary.text(io.style()),
                Format::Json => vocabulary.document().unwrap_or_default(),
            };
            io.print(&text);
            Exit::Passed
        }
        ScenarioCommand::Fields { name, format } => {
            print_fields(program, name.as_deref(), *format, io)
        }
        ScenarioCommand::Glossary { system } => print_glossary(program, system.as_deref(), io),
        ScenarioCommand::Schema => {
            io.print(&format!(
                "{:#}\n",
                interregnum_sim::registry::scenario_schema(&program.registry)
            ));
            Exit::Passed
        }
        ScenarioCommand::New { path, system } => {
            create_scenario(program, path, system.as_deref(), io)
        }
        ScenarioCommand::Copy { name, path } => copy_scenario(program, name, path.as_deref(), io),
    };
    exit.or_worse(io.exit_code())
}

/// Explains the properties and the traces of one system, or of all.
fn print_glossary(program: &Program, system: Option<&str>, io: &mut Io) -> Exit {
    let systems: Vec<_> = match system {
        None => program.registry.iter().collect(),
        Some(id) => match find_system(program, id, io) {
            Some(system) => vec![system],
            None => return Exit::Usage,
        },
    };
    let describe = |system: &&dyn AnySystem| {
        listing::glossary_with_bugs(io.style(), &program.registry, *system)
    };
    let texts: Vec<_> = systems.iter().map(describe).collect();
    io.print(&texts.join("\n"));
    Exit::Passed
}

/// Returns the system with this id. If there is none, prints an error with the nearest id.
fn find_system<'p>(program: &'p Program, id: &str, io: &mut Io) -> Option<&'p dyn AnySystem> {
    let system = program.registry.find(id);
    if system.is_none() {
        let known: Vec<_> = program.registry.iter().map(AnySystem::id).collect();
        io.print_error(&format!("unknown system `{id}`; {}", suggest_name(id, &known)));
    }
    system
}

/// Returns the hint after an unknown name: the most similar known name, or all of them.
fn suggest_name(name: &str, known: &[&str]) -> String {
    match nearest_name(name, known.iter().copied()) {
        Some(near) => format!("did you mean `{near}`?"),
        None => format!("known: {}", known.join(", ")),
    }
}

/// Prints the fields of a kind of fault.
fn print_fault_fields(program: &Program, kind: &str, format: Format, io: &mut Io) -> Exit {
    // Reports and chaos write kinds with dashes.
    let name = kind.replace('-', "_");
    if !Fault::KINDS.contains(&name.as_str()) {
        let hint = suggest_name(&name, Fault::KINDS);
        io.print_error(&format!("unknown kind of fault `{kind}`; {hint}"));
        return Exit::Usage;
    }
    let fields = FaultFields::of(&program.registry, &name);
    let text = match format {
        Format::Human => fields.text(io.style()),
        Format::Json => fields.document().unwrap_or_default(),
    };
    io.print(&text);
    Exit::Passed
}

/// Prints the fields of a system, or those of every scenario.
fn print_fields(program: &Program, name: Option<&str>, format: Format, io: &mut Io) -> Exit {
    let style = io.style();
    let text = if let Some(system) = name.and_then(|name| program.registry.find(name)) {
        let fields = SystemFields::of(system);
        match format {
            Format::Human => fields.text(style),
            Format::Json => fields.document().unwrap_or_default(),
        }
    } else if let Some(fields) = ScenarioFields::of(&program.registry, name) {
        match format {
            Format::Human => fields.text(style),
            Format::Json => fields.document().unwrap_or_default(),
        }
    } else {
        // Users who give an unknown name probably mean a system.
        find_system(program, name.unwrap_or_default(), io);
        return Exit::Usage;
    };
    io.print(&text);
    Exit::Passed
}

/// Checks scenario files, and prints mistakes and warnings with the lines that they concern.
fn check(program: &Program, paths: &[PathBuf], io: &mut Io) -> Exit {
    let Some(files) = find_files(program, paths, io) else { return Exit::Usage };
    let mut exit = if files.is_empty() { Exit::Nothing } else { Exit::Passed };
    for path in &files {
        match files::load_scenario(program, path, io) {
            Some(loaded) => {
                let name = io.style().printable(&path.display().to_string());
                io.print(&format!("{name}: ok\n"));
                files::print_warnings(program, path, &loaded, io);
            }
            None => exit = exit.or_worse(Exit::Usage),
        }
    }
    exit
}

/// Checks scenario files, and prints one JSON document with all mistakes.
fn check_as_json(program: &Program, paths: &[PathBuf], io: &mut Io) -> Exit {
    let Some(files) = find_files(program, paths, io) else { return Exit::Usage };
    let mut exit = if files.is_empty() { Exit::Nothing } else { Exit::Passed };
    let mut checked = Vec::new();
    for path in &files {
        let to_json = |problems: &[LocatedMistake]| problems.iter().map(FileProblem::new).collect();
        let (problems, warnings) = match files::try_load_scenario(program, path) {
            Ok(loaded) => (Vec::new(), to_json(&loaded.warnings)),
            Err(LoadError::Unreadable(why)) => (vec![FileProblem::unreadable(why)], Vec::new()),
            Err(LoadError::Invalid(_, problems)) => (to_json(&problems), Vec::new()),
        };
        exit = exit.or_worse(if problems.is_empty() { Exit::Passed } else { Exit::Usage });
        checked.push(CheckedFile::new(&path.display().to_string(), problems, warnings));
    }
    io.print(&listing::check_document(&checked).unwrap_or_default());
    exit
}

/// Lists scenarios in a table or a JSON document.
fn list(program: &Program, paths: &[PathBuf], format: Format, io: &mut Io) -> Exit {
    let Some(files) = find_files(program, paths, io) else { return Exit::Usage };
    let mut exit = if files.is_empty() { Exit::Nothing } else { Exit::Passed };
    let mut listed = Vec::new();
    for path in &files {
        match files::load_scenario(program, path, io) {
            Some(LoadedScenario { scenario, hash, .. }) => {
                listed.push(ListedScenario::new(&path.display().to_string(), &scenario, hash));
            }
            None => exit = exit.or_worse(Exit::Usage),
        }
    }
    if format == Format::Json {
        io.print(&listing::list_document(&listed).unwrap_or_default());
    } else if !listed.is_empty() {
        let table = listing::scenario_tables(io.list_style(), &listed);
        io.print(&table);
    }
    exit
}

/// Returns the scenario files in these paths. Prints the errors, and a hint if there is no file.
fn find_files(program: &Program, paths: &[PathBuf], io: &mut Io) -> Option<Vec<PathBuf>> {
    let files = files::find_scenario_files(program, paths, io).ok()?;
    if files.is_empty() {
        io.print_error(&files::no_scenarios_message(program, paths));
    }
    Some(files)
}

/// Prints an error if one of these scenarios is part of the program, so that there is no file to change.
fn has_built_in(program: &Program, files: &[PathBuf], io: &mut Io) -> bool {
    let is_built_in = |file: &&PathBuf| built_in::text_unless_on_disk(program, file).is_some();
    let Some(file) = files.iter().find(is_built_in) else { return false };
    let (name, file) = (file.display(), shell_quoted(file));
    io.print_error(&format!(
        "{name}: this scenario is built in, so there is no file to format; `{} scenario copy {file}` writes one",
        program.command
    ));
    true
}

/// Writes a first scenario for a system.
fn create_scenario(program: &Program, path: &Path, system: Option<&str>, io: &mut Io) -> Exit {
    let registry = &program.registry;
    let system = match system {
        Some(id) => find_system(program, id, io),
        None => registry.iter().next(),
    };
    let Some(system) = system else { return Exit::Usage };
    let schema = schema_line(path);
    let text = first_scenario_text(&program.command, system, &schema);
    let exit = write_scenario(program, path, &text, io);
    if exit == Exit::Passed && schema.is_empty() {
        let name = &program.command;
        io.print_note(&format!(
            "no schema lies in a folder above: for completion in an editor, write one with\n  \
             {name} scenario schema > scenario.schema.json\nand name it in the file: \
             \"$schema\": \"./scenario.schema.json\"\n"
        ));
    }
    exit
}

/// Writes a built-in scenario to a file: by default, one with the scenario's own name in the current folder.
fn copy_scenario(program: &Program, name: &Path, path: Option<&Path>, io: &mut Io) -> Exit {
    let Some(text) = built_in::text(program, name) else {
        let hint = built_in::suggest_name(program, name)
            .unwrap_or_else(|| format!("`{} scenario list` shows them", program.command));
        io.print_error(&format!("{}: no built-in scenario has this name; {hint}", name.display()));
        return Exit::Usage;
    };
    let own_name = Path::new(name.file_name().unwrap_or_default()).with_extension("json");
    let path = path.unwrap_or(&own_name);
    write_scenario(program, path, &with_schema_line(text, &schema_line(path)), io)
}

/// Returns the text of a formatted scenario with another line for the schema, because that lies elsewhere.
fn with_schema_line(text: &str, schema_line: &str) -> String {
    let is_schema = |line: &str| line.trim_start().starts_with("\"$schema\":");
    let lines: Vec<_> = text.lines().filter(|line| !is_schema(line)).collect();
    lines.join("\n").replacen('{', &format!("{{{schema_line}"), 1) + "\n"
}

/// Writes a new scenario file, and says how to run it.
fn write_scenario(program: &Program, path: &Path, text: &str, io: &mut Io) -> Exit {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    if let Some(folder) = folder.filter(|folder| !folder.exists()) {
        let file = path.display();
        io.print_error(&format!("{file}: there is no folder {}; make it first", folder.display()));
        return Exit::Usage;
    }
    let Err(error) = files::write_new_file(path, text) else {
        let (name, file) = (&program.command, shell_quoted(path));
        let path = io.stderr_style().printable(&path.display().to_string());
        io.print_note(&format!("wrote {path}; now try: {name} run {file}\n"));
        return Exit::Passed;
    };
    let hint = match error.kind() {
        ErrorKind::AlreadyExists => "name another one",
        ErrorKind::NotFound => "make the folder first",
        _ => "name a file in a folder that can be written",
    };
    io.print_error(&format!("{}: {}; {hint}", path.display(), files::plain_io_error(&error)));
    Exit::Usage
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
    format!(
        r#"{{{schema}
  "version": 1,
  "title": "A first scenario",
  "why": "Say here what it would mean if this failed. As it is, two nodes are cut off from the others for a while, then up to two crash and start again, on a network that loses one message in a hundred. All nodes must agree, and serve again afterwards. `{command} scenario faults` lists what else can go wrong; `at_least` under `expect` names counts without which a run proves nothing.",
  "system": "{id}",
  "cluster": {{ "nodes": 5 }},
  "network": {{ "delay": {{ "min": "1ms", "mean": "4ms" }}, "loss": "1%" }},
  "faults": [
    {{ "at": "5s", "for": "4s", "partition": {{ "groups": [{{ "random": 2 }}, "all"] }} }},
    {{ "at": "13s", "for": "3s", "crash": {{ "target": {target} }} }}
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

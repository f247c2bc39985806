//! The subcommands of `interregnum scenario`.

use super::Format;
use super::workload::LACKS_WORKLOADS;
use crate::workload::WORKLOADS;
use clap::Subcommand;
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub(crate) enum ScenarioSubcommand {
    /// Say what is wrong with scenario files, if anything.
    Check {
        /// Scenario files; a folder stands for every `*.json` in it, at any depth.
        #[arg(required = true, value_name = "FILE|DIR")]
        paths: Vec<PathBuf>,
        /// The form of what is found.
        #[arg(long, value_enum, default_value_t, value_name = "FORMAT")]
        format: Format,
    },
    /// Give scenario files one layout, and name those that changed. Names and values stay as they are.
    Format {
        /// Scenario files; a folder stands for every `*.json` in it, at any depth.
        #[arg(default_value = "scenarios", value_name = "FILE|DIR")]
        paths: Vec<PathBuf>,
        /// Change nothing; name the files that are not formatted, and exit with 1 if there are any.
        #[arg(long)]
        check: bool,
    },
    /// List scenarios in a table.
    List {
        /// Scenario files or folders. Without a folder `scenarios`, the default is every built-in scenario.
        #[arg(default_value = "scenarios", value_name = "FILE|DIR")]
        paths: Vec<PathBuf>,
        /// The form of the list.
        #[arg(long, value_enum, default_value_t, value_name = "FORMAT")]
        format: Format,
    },
    /// List the kinds of faults, and the targets and moments that each system offers for them.
    Faults {
        /// Show the fields of this kind of fault, their values and defaults.
        #[arg(value_name = "KIND")]
        kind: Option<String>,
        /// The form of the tables.
        #[arg(long, value_enum, default_value_t, value_name = "FORMAT")]
        format: Format,
    },
    /// Show the fields of scenario files, their values and defaults.
    Fields {
        /// The id of a system, for its settings and its clients' operations; or a field of every scenario, such as
        /// `network`. Default: all fields that do not depend on the system.
        #[arg(value_name = "SYSTEM|FIELD")]
        name: Option<String>,
        /// The form of the tables.
        #[arg(long, value_enum, default_value_t, value_name = "FORMAT")]
        format: Format,
    },
    /// Explain the properties of a system, and the notation of its traces.
    Glossary {
        /// The system; all of them, if not given.
        #[arg(value_name = "SYSTEM")]
        system: Option<String>,
    },
    /// Print the JSON Schema of scenario files.
    Schema {
        /// Print the schema of the file that --programs names.
        #[arg(long, hide = !cfg!(feature = "programs"))]
        of_programs: bool,
    },
    /// Write a first scenario, ready to run; an existing file is never touched.
    New {
        /// The file to write.
        #[arg(value_name = "FILE")]
        path: PathBuf,
        /// The system under test. Default: the first one known.
        #[arg(long, value_name = "SYSTEM")]
        system: Option<String>,
        /// The workload of real programs or of a module. Default: that of the programs file, or else lin-kv.
        #[arg(long, value_parser = WORKLOADS, value_name = "NAME", hide = LACKS_WORKLOADS)]
        workload: Option<String>,
    },
    /// Write a built-in scenario to disk, to change it; an existing file is never touched.
    Copy {
        /// The name, as `scenario list` shows it, or the id of a planted bug.
        #[arg(value_name = "NAME")]
        name: PathBuf,
        /// The file to write. Default: a file with the scenario's own name in this folder.
        #[arg(value_name = "FILE")]
        path: Option<PathBuf>,
    },
}

//! The arguments of the command. Doc comments on them are the help texts that users read.

mod explore;
mod fuzz;
mod new;
mod parser;
mod run;
mod scenario;
mod seeds;
mod setting_values;
mod shard;
mod workload;

pub(crate) use explore::{DEFAULT_MEMORY_MIB, ExploreArgs};
pub(crate) use fuzz::{CampaignSeed, FuzzArgs};
pub(crate) use new::{NewArgs, Template};
pub(crate) use parser::{parse_args, parser};
pub(crate) use run::RunArgs;
pub(crate) use scenario::ScenarioSubcommand;
pub(crate) use seeds::{DEFAULT_SEED, default_seed};
pub(crate) use setting_values::SettingValues;
pub(crate) use shard::ShardChoice;

use clap::{Args as ClapArgs, Parser, ValueEnum};
use clap_complete::Shell;
use interregnum_core::Fingerprint;
use interregnum_reports::terminal::Verbosity;
use interregnum_sim::campaign::odds::CONTINUATIONS;
use interregnum_sim::campaign::reduction::Effort;
use interregnum_sim::campaign::{Seeds, parse_seed};
use interregnum_sim::scenario::Duration;
use seeds::parse_range;
use std::path::PathBuf;

const EXIT_CODES: &str = "\
Exit codes:
  0   passed
  1   failed: an invariant, a liveness property or an expectation
  2   bad usage or bad input
  3   inconclusive, or interrupted: the results so far are kept (after Ctrl-C, shells see 130)
  4   nothing ran
  70  the simulator could not go on: a program did something that cannot be simulated, or there
      was an internal error";

const REPORT_EXIT_CODES: &str = "\
Exit codes for the results of `run` and `audit`:
  0   the documents were written, even if a run in them failed
  2   bad usage or bad input

With --exit-code, and for every campaign, the exit code is the stored verdict:
  0   passed
  1   failed
  2   bad usage or bad input
  3   inconclusive, or a shard is missing or was interrupted
  4   nothing ran
  70  the simulator could not go on";

const EXAMPLES: [&str; 10] = [
    "run scenario.json",
    "run scenario.json --seeds 0..1000 --out report",
    "replay scenario.json --seed 0x2a",
    "report report/results.json",
    "fuzz scenarios --for 2h",
    "explore scenario.json",
    "audit SYSTEM",
    "compare one.json other.json --seeds 0..200",
    "scenario new mine.json --system NAME",
    "new my-protocol",
];

const SERVER_EXAMPLES: [&str; 3] = [
    "new . --template etcd",
    "run --programs programs.json --workload lin-kv --seeds 0..10",
    "fuzz --programs programs.json --workload lin-kv --further-faults all --for 1h",
];

/// Returns the examples at the end of the help text, with `command` as the name of the program.
fn examples(command: &str) -> String {
    let line = |example| format!("\n  {command} {example}");
    let mut text = format!("Examples:{}", EXAMPLES.map(line).concat());
    if cfg!(feature = "programs") {
        text += "\n\nTo test an unchanged Linux server, begin with a template in an empty folder:";
        text += &SERVER_EXAMPLES.map(line).concat();
    }
    text
}

/// Test consensus, leases and failover in a deterministic simulation.
#[derive(Debug, Parser)]
#[command(arg_required_else_help = true, subcommand_required = true, max_term_width = 100)]
pub(crate) struct Args {
    #[command(subcommand)]
    pub(crate) command: Subcommand,
    /// When to use colours. `auto` also follows the environment variable NO_COLOR.
    #[arg(long, global = true, value_enum, default_value_t, value_name = "WHEN")]
    pub(crate) color: Color,
    /// The WebAssembly module that each node runs, for the system `wasi`.
    #[arg(long, global = true, value_name = "FILE", hide = !cfg!(feature = "wasi"))]
    pub(crate) module: Option<PathBuf>,
    /// The JSON file that names real servers and their client, for the system `programs`.
    #[arg(long, global = true, value_name = "FILE", conflicts_with = "module", hide = !cfg!(feature = "programs"))]
    pub(crate) programs: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Color {
    /// If the output is a terminal.
    #[default]
    Auto,
    /// Always.
    Always,
    /// Never.
    Never,
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Subcommand {
    /// Run scenarios with one seed or a range of seeds.
    #[command(after_long_help = EXIT_CODES)]
    Run(RunArgs),
    /// Repeat the run of one seed and print its trace.
    #[command(after_long_help = EXIT_CODES)]
    Replay(ReplayArgs),
    /// Run scenarios with new seeds until the budget is spent. Each bug is reported once, and stored at once.
    #[command(after_long_help = EXIT_CODES)]
    Fuzz(FuzzArgs),
    /// Search every order of events, within the bounds that the scenario gives.
    #[command(after_long_help = EXIT_CODES)]
    Explore(ExploreArgs),
    /// Run several systems under the same faults, and compare what their clients experienced.
    #[command(after_long_help = EXIT_CODES)]
    Compare(CompareArgs),
    /// Run a scenario with real processes on this computer, and check their recordings.
    #[command(after_long_help = EXIT_CODES)]
    Live(LiveArgs),
    /// Run one node of a cluster that `live` created.
    #[command(hide = true)]
    Serve(ServeArgs),
    /// Check the recordings of a cluster that `live` created: its processes are executed again.
    #[command(after_long_help = EXIT_CODES)]
    Judge(JudgeArgs),
    /// Run the systems with each planted bug, and check that the expected property catches it.
    #[command(after_long_help = EXIT_CODES)]
    Audit(AuditArgs),
    /// Write the documents of a report again from its JSON file, or merge the shards of a campaign. Makes no runs.
    #[command(after_long_help = REPORT_EXIT_CODES)]
    Report(ReportArgs),
    /// Check, list and write scenario files.
    #[command(subcommand)]
    Scenario(ScenarioSubcommand),
    /// Create a crate with a small protocol, or a test of real servers.
    New(NewArgs),
    /// Print the completion script for a shell.
    Completions {
        /// The shell that reads the script.
        #[arg(value_enum, value_name = "SHELL")]
        shell: Shell,
    },
    /// Print the manual page, or write the pages of all subcommands.
    Man {
        /// Write all pages into this folder.
        #[arg(long, value_name = "DIR")]
        out: Option<PathBuf>,
    },
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// Text and tables.
    #[default]
    Human,
    /// One JSON document.
    Json,
}

/// The pruning rules of a search, named as in scenario files. Each skips work that cannot change the result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
#[value(rename_all = "snake_case")]
pub(crate) enum SearchReduction {
    /// Drop messages that can no longer have an effect.
    MootMessages,
    /// Skip deliveries that change no state.
    IdleDeliveries,
    /// If one event can go first without losing any outcome, try only that order.
    UrgentFirst,
    /// Skip calls that the node would refuse.
    RefusedCalls,
    /// Skip a state that was reached before with at least as much of every budget left.
    Budgets,
}

/// The formats of results.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum ResultFormat {
    /// Text and tables.
    #[default]
    Human,
    /// One JSON document.
    Json,
    /// JUnit XML, for CI systems.
    Junit,
    /// A summary and annotations for GitHub Actions.
    Github,
}

/// The formats of traces.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum TraceFormat {
    /// One line of text for each event, then the result. Each value is cut after 1,000 characters.
    #[default]
    Human,
    /// One JSON object for each event, then one for the result.
    Json,
    /// Chrome trace events, for Perfetto and similar viewers. Without the result. Simultaneous events are moved apart by 1 ns
    /// each, so that their arrows stay apart.
    Chrome,
    /// A log with vector clocks, for ShiViz. Without the result.
    Shiviz,
}

/// The options that say how results are printed.
#[derive(Clone, Copy, Debug, ClapArgs)]
pub(crate) struct OutputArgs {
    /// The format of the results on standard output.
    #[arg(long, value_enum, default_value_t, value_name = "FORMAT")]
    pub(crate) format: ResultFormat,
    /// Print only results that did not pass.
    #[arg(long, short)]
    pub(crate) quiet: bool,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct LiveArgs {
    /// The scenario file. Its faults hit real processes. Some kinds are only simulated; these are refused.
    #[arg(value_name = "FILE")]
    pub(crate) path: PathBuf,
    /// The folder for the cluster's data, recordings and report. It must not contain a cluster yet.
    #[arg(long, default_value = "interregnum-live", value_name = "DIR")]
    pub(crate) out: PathBuf,
    /// The seed for the clients' requests and for the nodes that faults hit.
    #[arg(long, value_parser = parse_seed, value_name = "N")]
    pub(crate) seed: Option<u64>,
    /// The most that each process records, in MiB.
    #[arg(long, default_value_t = 256, value_name = "MIB", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) record: u64,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct ServeArgs {
    /// The cluster's folder.
    #[arg(value_name = "DIR")]
    pub(crate) folder: PathBuf,
    /// The number of the node, from 0.
    #[arg(long, value_name = "N")]
    pub(crate) node: u8,
    /// The number of the process on this node, from 0.
    #[arg(long, default_value_t = 0, value_name = "N")]
    pub(crate) part: u8,
    /// Exit at the end of standard input.
    #[arg(long)]
    pub(crate) until_eof: bool,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct JudgeArgs {
    /// The cluster's folder.
    #[arg(value_name = "DIR")]
    pub(crate) folder: PathBuf,
    /// Write index.html, results.json, junit.xml and summary.md into this folder.
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct CompareArgs {
    /// Scenario files, one for each row; a folder stands for every `*.json` file in it. The first file sets the cluster, the
    /// network and the faults. From the others only the system, its settings and its clients are used. If all files agree in
    /// those three, each row keeps its own cluster, network and faults.
    #[arg(required = true, value_name = "FILE|DIR")]
    pub(crate) paths: Vec<PathBuf>,
    /// Compare values of any field of a single scenario: settings.checkpoint_every=5,10,20 or cluster.nodes=3,5 or
    /// `faults[0].for=1s,5s`.
    #[arg(long, value_name = "FIELD=VALUE,...")]
    pub(crate) over: Option<SettingValues>,
    /// A number of seeds, or a range without its end. Each seed gives another list of faults.
    #[arg(long, value_parser = parse_range, default_value = "0..20", value_name = "N|A..B")]
    pub(crate) seeds: Seeds,
    /// The number of runs at the same time. Default: one for each processor.
    #[arg(long, short, value_name = "N", value_parser = parse_jobs)]
    pub(crate) jobs: Option<u16>,
    /// Write index.html and compare.json into this folder.
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,
    /// The format of the results on standard output.
    #[arg(long, value_enum, default_value_t, value_name = "FORMAT")]
    pub(crate) format: Format,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct AuditArgs {
    /// Try only the planted bugs of this system.
    #[arg(value_name = "SYSTEM")]
    pub(crate) system: Option<String>,
    /// Try only this planted bug; may be given several times.
    #[arg(long = "mutant", value_name = "ID")]
    pub(crate) planted_bugs: Vec<String>,
    /// Search every order of events instead of running seeds. Only for planted bugs that a small search can find.
    #[arg(long, conflicts_with = "seeds")]
    pub(crate) explore: bool,
    /// Disable this pruning rule of the search; may be given several times.
    #[arg(long, value_enum, requires = "explore", value_name = "RULE")]
    pub(crate) without: Vec<SearchReduction>,
    /// The most seeds for each planted bug, counted from 0.
    #[arg(long, default_value_t = 2_000, value_name = "N", value_parser = parse_seed_count)]
    pub(crate) seeds: u64,
    /// The number of runs at the same time. Default: one for each processor.
    #[arg(long, short, value_name = "N", value_parser = parse_jobs)]
    pub(crate) jobs: Option<u16>,
    /// Write index.html, audit.json, junit.xml and summary.md into this folder, and a report and a reduced scenario of
    /// each failed run into its subfolders.
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) reduction: ReductionArgs,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

#[derive(Clone, Copy, Debug, ClapArgs)]
pub(crate) struct ReductionArgs {
    /// The work for the reduction of each failure, as a share of the default. It is counted in runs and events, so the result
    /// is the same on every computer. 0% explains failures as they are.
    #[arg(long = "reduction", env = Effort::VARIABLE, default_value = "100%", value_name = "N%")]
    pub(crate) effort: Effort,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct ReplayArgs {
    /// The scenario file, or the id of a planted bug.
    #[arg(value_name = "FILE")]
    pub(crate) path: PathBuf,
    /// The seed: decimal, 0x and hex digits, or a commit hash of 40 hex digits. Default: the seed in the file, else
    /// the environment variable INTERREGNUM_SEED, else 1.
    #[arg(long, value_parser = parse_seed, value_name = "N")]
    pub(crate) seed: Option<u64>,
    /// The fingerprint of the original run. If the replay has another one, it ends with an error.
    #[arg(long, value_name = "HEX")]
    pub(crate) fingerprint: Option<Fingerprint>,
    /// The version of the command that made the run. Any other version refuses to replay it.
    #[arg(long, value_name = "VERSION")]
    pub(crate) of: Option<String>,
    /// The hash of the scenario, or its first digits. If the file has changed since, the replay is refused.
    #[arg(long, value_name = "HEX", value_parser = parse_hash_digits)]
    pub(crate) scenario: Option<String>,
    /// Run the sound system, without the planted bug.
    #[arg(long)]
    pub(crate) sound: bool,
    /// The format of the trace.
    #[arg(long, value_enum, default_value_t, value_name = "FORMAT")]
    pub(crate) format: TraceFormat,
    /// Print the result without the trace.
    #[arg(long, short)]
    pub(crate) quiet: bool,
    /// Print the story of the run in place of its trace: for a failure, the faults and steps that led to it. An unexpected
    /// failure under random faults is reduced first, as by `run`. Then --at, --field, --cause and --branch are about the reduced run.
    #[arg(long, conflicts_with_all = ["format", "quiet", "grep", "state"])]
    pub(crate) steps: bool,
    #[command(flatten)]
    pub(crate) question: QuestionArgs,
    /// The number of continuations for --branch.
    #[arg(long, value_name = "N", requires = "branch", default_value_t = CONTINUATIONS, value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) branches: u32,
    /// Print the tables of properties and faults, more steps of a failure, and whole lists and collections.
    #[arg(long, short)]
    pub(crate) verbose: bool,
    #[command(flatten)]
    pub(crate) reduction: ReductionArgs,
    /// Print the trace from this virtual time on: 2s, 350ms.
    #[arg(long, value_name = "TIME")]
    pub(crate) from: Option<Duration>,
    /// Print the trace up to this virtual time: 2s, 350ms.
    #[arg(long, value_name = "TIME")]
    pub(crate) until: Option<Duration>,
    /// Print only events that involve this node: 1, n1 or db-1. May be given several times.
    #[arg(long = "node", value_name = "NODE")]
    pub(crate) nodes: Vec<String>,
    /// Print only lines that have this text within one of their columns.
    #[arg(long, value_name = "TEXT")]
    pub(crate) grep: Option<String>,
    /// Print the state of a process each time it changes.
    #[arg(long)]
    pub(crate) state: bool,
    /// Write core files of the processes of a real program at a simulated time, as in db-0@3.5s. A crash always leaves one.
    #[arg(long, value_name = "NODE@TIME", hide = !cfg!(feature = "programs"))]
    pub(crate) core: Option<String>,
    /// Write the logs, files and core files of real programs, and the history of their workload, into this folder.
    #[arg(long, value_name = "DIR", hide = !cfg!(feature = "programs"))]
    pub(crate) out: Option<PathBuf>,
}

#[derive(Debug, ClapArgs)]
#[group(multiple = false, conflicts_with_all = ["format", "quiet", "grep", "state", "core", "out"])]
pub(crate) struct QuestionArgs {
    /// Print all processes at this virtual time: their states, timers and unsynced writes, the messages on their way, and the
    /// faults in force.
    #[arg(long, value_name = "TIME", conflicts_with_all = ["from", "until"])]
    pub(crate) at: Option<Duration>,
    /// Print the steps that change this field of a process's state: term, or log.commit. --node, --from and --until select some.
    #[arg(long, value_name = "NAME")]
    pub(crate) field: Option<String>,
    /// Print the steps that led to the event with this number.
    #[arg(long, value_name = "EVENT", conflicts_with_all = ["from", "until", "nodes"])]
    pub(crate) cause: Option<u64>,
    /// Continue the run from this virtual time with other random choices, and print how many continuations fail.
    #[arg(long, value_name = "TIME", conflicts_with_all = ["from", "until", "nodes"])]
    pub(crate) branch: Option<Duration>,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct ReportArgs {
    /// The results.json or audit.json of an earlier command, or the folder that contains it. For a campaign, the
    /// folders of all its shards.
    #[arg(required = true, value_name = "RESULTS")]
    pub(crate) paths: Vec<PathBuf>,
    /// Write the documents into this folder. Default: the folder of the results.
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,
    /// Begin the report of `run` with the changes since the results in this folder. The changes are not stored, so they need
    /// this option again.
    #[arg(long, value_name = "DIR")]
    pub(crate) baseline: Option<PathBuf>,
    /// Leave out the shards to which `fuzz --campaign` has not given this name. They count as missing.
    #[arg(long, value_name = "NAME", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    pub(crate) campaign: Option<String>,
    /// Leave out the shards of a campaign that last ran longer ago than this, such as 12h. They count as missing.
    #[arg(long, value_name = "TIME")]
    pub(crate) max_age: Option<Duration>,
    /// Exit with the code of the stored verdict, as the command that wrote the results did.
    #[arg(long)]
    pub(crate) exit_code: bool,
}

pub(crate) const fn verbosity(quiet: bool, verbose: bool) -> Verbosity {
    match (quiet, verbose) {
        (true, _) => Verbosity::Quiet,
        (_, true) => Verbosity::Verbose,
        _ => Verbosity::Normal,
    }
}

fn parse_jobs(text: &str) -> Result<u16, &'static str> {
    let jobs = text.parse().ok().filter(|jobs| (1..=1024).contains(jobs));
    jobs.ok_or("expected a number of runs at the same time, from 1 to 1024")
}

fn parse_seed_count(text: &str) -> Result<u64, &'static str> {
    text.parse().map_err(|_| "expected a number of seeds, such as 1000, not a range")
}

fn parse_hash_digits(text: &str) -> Result<String, &'static str> {
    let is_valid = (8..=32).contains(&text.len()) && text.bytes().all(|b| b.is_ascii_hexdigit());
    is_valid.then(|| text.to_lowercase()).ok_or("a scenario hash is 8 to 32 hexadecimal digits")
}

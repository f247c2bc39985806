//! The options of `interregnum run`.

use super::seeds::parse_range;
use super::workload::WorkloadArgs;
use super::{OutputArgs, ReductionArgs, parse_jobs};
use clap::Args as ClapArgs;
use interregnum_sim::campaign::{Seeds, parse_seed};
use std::path::PathBuf;

#[derive(Debug, ClapArgs)]
pub(crate) struct RunArgs {
    /// Scenario files. A folder stands for every `*.json` file in it, at any depth.
    #[arg(default_value = "scenarios", value_name = "FILE|DIR")]
    pub(crate) paths: Vec<PathBuf>,
    #[command(flatten)]
    pub(crate) without_file: WorkloadArgs,
    /// The seed: a decimal number, 0x and hex digits, or a commit hash of 40 hex digits. Default: the seed in the
    /// file, else the environment variable INTERREGNUM_SEED, else 1.
    #[arg(long, value_parser = parse_seed, value_name = "N")]
    pub(crate) seed: Option<u64>,
    /// A number of seeds, or a range without its end: 1000 means 0..1000.
    #[arg(long, value_parser = parse_range, conflicts_with = "seed", value_name = "N|A..B")]
    pub(crate) seeds: Option<Seeds>,
    /// The number of runs at the same time. Default: one for each processor.
    #[arg(long, short, value_name = "N", value_parser = parse_jobs)]
    pub(crate) jobs: Option<u16>,
    /// Make each run twice, and fail if the two differ. By default, only each failed run and every 16th run of a range are
    /// repeated.
    #[arg(long)]
    pub(crate) verify: bool,
    /// Make a scenario inconclusive if one of its `sometimes` assertions is true in none of its runs.
    #[arg(long)]
    pub(crate) require_sometimes: bool,
    /// Write index.html, results.json, junit.xml and summary.md into this folder, and a trace and a reduced scenario of
    /// failed runs into its subfolders.
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,
    /// Compare with the results that an earlier `--out` has written into this folder, and begin the report with the changes.
    /// The exit code stays the same. The folder may be that of --out. If it cannot be read, the report says so. With --format
    /// json or junit, the changes go to standard error.
    #[arg(long, value_name = "DIR")]
    pub(crate) baseline: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) reduction: ReductionArgs,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
    /// Print up to 300 moments of the story, the tables of properties and faults, and more steps of a failure. Of three or
    /// more scenarios, list each one.
    #[arg(long, short, conflicts_with = "quiet")]
    pub(crate) verbose: bool,
}

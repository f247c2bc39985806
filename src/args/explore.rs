//! The options of `interregnum explore`.

use super::{Format, SearchReduction, parse_jobs};
use clap::Args as ClapArgs;
use std::path::PathBuf;

/// The default of `--memory`, in MiB.
pub(crate) const DEFAULT_MEMORY_MIB: u64 = 4096;

#[derive(Debug, ClapArgs)]
pub(crate) struct ExploreArgs {
    /// Scenario files with an `explore` block. A folder stands for every such file in it, at any depth.
    #[arg(required = true, value_name = "FILE|DIR")]
    pub(crate) paths: Vec<PathBuf>,
    /// Search depth-first. Takes less memory, but uses one thread, and the schedule that it finds may not be the
    /// shortest.
    #[arg(long)]
    pub(crate) deep: bool,
    /// Disable all pruning rules. Searches only scenarios that give an `unreduced` count.
    #[arg(long)]
    pub(crate) unreduced: bool,
    /// Disable this pruning rule; may be given several times. The number of states is then not compared with the file.
    #[arg(long, value_enum, value_name = "RULE")]
    pub(crate) without: Vec<SearchReduction>,
    /// The greatest number of events in a row. If this cuts the search, its result is incomplete.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) depth: Option<u32>,
    /// End the search soon after this many states. Unlike --memory, this gives the same result on every computer.
    #[arg(long, value_name = "N")]
    pub(crate) states: Option<u64>,
    /// The most memory, in MiB. A search that needs more is inconclusive.
    #[arg(long, default_value_t = DEFAULT_MEMORY_MIB, value_name = "MIB", value_parser = clap::value_parser!(u64).range(1..1 << 40))]
    pub(crate) memory: u64,
    /// The number of threads. Default: one for each processor.
    #[arg(long, short, value_name = "N", value_parser = parse_jobs)]
    pub(crate) jobs: Option<u16>,
    /// Write the schedules that were found into this folder, for `replay` and `run`.
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,
    /// The format of the results on standard output.
    #[arg(long, value_enum, default_value_t, value_name = "FORMAT")]
    pub(crate) format: Format,
    /// Print only results that did not pass.
    #[arg(long, short)]
    pub(crate) quiet: bool,
}

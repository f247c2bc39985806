//! The options of `interregnum fuzz`.

use super::seeds::parse_range;
use super::shard::{ShardChoice, parse_shard};
use super::workload::WorkloadArgs;
use super::{OutputArgs, ReductionArgs, parse_jobs};
use crate::used_paths::UsedPaths;
use clap::builder::NonEmptyStringValueParser;
use clap::{ArgGroup, Args as ClapArgs};
use interregnum_sim::campaign::{Seeds, parse_seed};
use interregnum_sim::scenario::Duration;
use std::path::PathBuf;

#[derive(Debug, ClapArgs)]
#[command(group = ArgGroup::new("budget").args(["time", "seeds"]).required(true))]
pub(crate) struct FuzzArgs {
    /// Scenario files. A folder stands for every `*.json` file in it, at any depth. Scenarios that expect a failure are left
    /// out, and so are those with `choices`.
    #[arg(required_unless_present_any = ["workload", "programs"], value_name = "FILE|DIR")]
    pub(crate) paths: Vec<PathBuf>,
    #[command(flatten)]
    pub(crate) without_file: WorkloadArgs,
    /// Run for this long: 10m, 2h. After one seed of each scenario, those with random faults (`chaos`) get nine tenths of the
    /// events, evenly among systems and then among their files. Reductions may go on for another tenth of the time.
    #[arg(long = "for", value_name = "TIME")]
    pub(crate) time: Option<Duration>,
    /// Run each scenario with this many seeds, or with a range of them, counted from the first seed. The results do not
    /// depend on --jobs.
    #[arg(long, value_name = "N|A..B", value_parser = parse_seed_budget)]
    pub(crate) seeds: Option<Seeds>,
    /// A number that chooses the first seed, such as the id of a job or a commit. `auto` chooses another number for each
    /// new campaign, and keeps that of an unfinished one with --resume. Default: the seeds 0, 1, 2 and so on.
    #[arg(long, value_parser = parse_campaign_seed, value_name = "N|auto")]
    pub(crate) seed: Option<CampaignSeed>,
    /// The folder for findings and the report. Each finding is written at once. A folder that contains other files is
    /// refused.
    #[arg(long, default_value = "interregnum-fuzz", value_name = "DIR")]
    pub(crate) out: PathBuf,
    /// The name of the campaign, such as the id of a job, for `report --campaign`. Without --seed, it also chooses the seeds.
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) campaign: Option<String>,
    /// The files that real programs use. It is no option.
    #[arg(skip)]
    pub(crate) used_paths: Option<UsedPaths>,
    /// Continue the campaign in the --out folder, even with another budget. If that campaign has another name, shard or
    /// --set-aside, other scenarios or seeds, or other code, a new one starts. It replaces the report, but keeps the
    /// findings. The code has changed if this command's own file has, or a real file that a program has used, or the names in
    /// a folder that a program has listed. The campaign's own folders do not count, nor do names that end in .log, .out or
    /// .err.
    #[arg(long)]
    pub(crate) resume: bool,
    /// Do not retry the finding with this id, such as A2-1f2e3d4c, and count the runs that show it as inconclusive; may be
    /// given several times. If those are most runs of a scenario, the campaign is inconclusive too.
    #[arg(long, value_name = "ID")]
    pub(crate) set_aside: Vec<String>,
    /// Run only shard K of N, counted from 0, so that N machines can share a campaign. `auto/N` reads K from the first of
    /// these variables that is set: `SLURM_ARRAY_TASK_ID`, `JOB_COMPLETION_INDEX`, `CI_NODE_INDEX`, `CIRCLE_NODE_INDEX`,
    /// `BUILDKITE_PARALLEL_JOB`, `AWS_BATCH_JOB_ARRAY_INDEX`, `PBS_ARRAY_INDEX`, `SGE_TASK_ID`.
    #[arg(long, value_name = "K/N", value_parser = parse_shard)]
    pub(crate) shard: Option<ShardChoice>,
    /// The number of runs at the same time. Default: one for each processor.
    #[arg(long, short, value_name = "N", value_parser = parse_jobs)]
    pub(crate) jobs: Option<u16>,
    #[command(flatten)]
    pub(crate) reduction: ReductionArgs,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
    /// Also print each property, kind of fault, unreached probe and scenario. In a log, print the progress every 10
    /// seconds instead of eight times.
    #[arg(long, short, conflicts_with = "quiet")]
    pub(crate) verbose: bool,
}

/// The value of `--seed`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CampaignSeed {
    Number(u64),
    Auto,
}

fn parse_campaign_seed(text: &str) -> Result<CampaignSeed, &'static str> {
    if text == "auto" {
        return Ok(CampaignSeed::Auto);
    }
    parse_seed(text).map(CampaignSeed::Number)
}

fn parse_seed_budget(text: &str) -> Result<Seeds, &'static str> {
    let seeds = parse_range(text)?;
    if seeds.count == 0 {
        return Err("a campaign needs at least one seed");
    }
    Ok(seeds)
}

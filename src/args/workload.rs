//! The options with which a module runs without a scenario file.

use clap::Args as ClapArgs;
use std::path::PathBuf;

pub(crate) const WORKLOADS: [&str; 4] = ["echo", "unique-ids", "broadcast", "lin-kv"];
const IS_HIDDEN: bool = !cfg!(feature = "wasi");

#[derive(Debug, ClapArgs)]
pub(crate) struct WorkloadArgs {
    /// Run the --module with this workload and random faults, in place of scenario files.
    #[arg(long, value_parser = WORKLOADS, conflicts_with = "paths", value_name = "NAME", hide = IS_HIDDEN)]
    workload: Option<String>,
    /// The number of nodes for --workload.
    #[arg(long, requires = "workload", conflicts_with = "paths", default_value_t = 3, value_name = "N", hide = IS_HIDDEN)]
    #[arg(value_parser = clap::value_parser!(u8).range(1..=128))]
    nodes: u8,
    /// Add crashes and power failures to --workload. The module must keep its state in files below /data.
    #[arg(long, requires = "workload", conflicts_with = "paths", hide = IS_HIDDEN)]
    durable: bool,
}

impl WorkloadArgs {
    /// Replaces the paths of scenarios by the name of the one that these options describe.
    pub(super) fn apply(
        &self,
        paths: &mut Vec<PathBuf>,
        has_module: bool,
    ) -> Result<(), &'static str> {
        let Some(workload) = &self.workload else { return Ok(()) };
        let ending = if self.durable { "-durable" } else { "" };
        *paths = vec![format!("wasi/{workload}-{}{ending}", self.nodes).into()];
        has_module
            .then_some(())
            .ok_or("`--workload` needs a program to run; name it with `--module node.wasm`\n")
    }
}

//! The options with which real programs or a module run without a scenario file.

use crate::workload::{DEFAULT_NODES, Nodes, WORKLOADS, WorkloadScenario};
use clap::Args as ClapArgs;
use std::path::PathBuf;

const LACKS_MODULES: bool = !cfg!(feature = "wasi");
pub(super) const LACKS_WORKLOADS: bool = LACKS_MODULES && !cfg!(feature = "programs");

#[derive(Debug, ClapArgs)]
pub(crate) struct WorkloadArgs {
    /// Test your programs with this workload and random faults, in place of scenario files.
    #[arg(long, value_parser = WORKLOADS, conflicts_with = "paths", value_name = "NAME", hide = LACKS_WORKLOADS)]
    workload: Option<String>,
    /// The number of nodes that run the --module. Default: 3.
    #[arg(long, requires = "workload", conflicts_with = "paths", value_name = "N", hide = LACKS_MODULES)]
    #[arg(value_parser = clap::value_parser!(u8).range(1..=128))]
    nodes: Option<u8>,
    /// Add crashes and power failures to the faults of the --module. It must keep its state in files below /data.
    #[arg(long, requires = "workload", conflicts_with = "paths", hide = LACKS_MODULES)]
    durable: bool,
}

impl WorkloadArgs {
    /// Replaces the paths of scenarios by the name of the one that these options describe.
    pub(super) fn apply(
        &self,
        paths: &mut Vec<PathBuf>,
        has_module: bool,
        has_programs: bool,
    ) -> Result<(), &'static str> {
        let Some(workload) = &self.workload else { return Ok(()) };
        let nodes = if has_module {
            Nodes::Module { count: self.nodes.unwrap_or(DEFAULT_NODES), is_durable: self.durable }
        } else if !has_programs {
            return Err(
                "`--workload` needs a program to run; name it with `--programs FILE` or `--module node.wasm`\n",
            );
        } else if self.nodes.is_some() || self.durable {
            return Err(
                "`--nodes` and `--durable` are for a module; the file of `--programs` counts the nodes, and their faults include crashes\n",
            );
        } else {
            Nodes::Programs
        };
        *paths = vec![WorkloadScenario { workload, nodes }.name()];
        Ok(())
    }
}

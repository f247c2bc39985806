//! The options with which real programs or a module run without a scenario file.

use crate::further_faults::FurtherFaults;
use crate::workload::{DEFAULT_NODES, Nodes, TRANSACTIONS, WORKLOADS, WorkloadScenario};
use clap::Args as ClapArgs;
use clap::builder::{PossibleValue, PossibleValuesParser};
use interregnum_sim::check::transactions::IsolationModel;
use std::path::PathBuf;

const LACKS_MODULES: bool = !cfg!(feature = "wasi");
pub(super) const LACKS_WORKLOADS: bool = LACKS_MODULES && !cfg!(feature = "programs");

#[derive(Debug, ClapArgs)]
pub(crate) struct WorkloadArgs {
    /// Test your programs with this workload and random faults, in place of scenario files.
    #[arg(long, value_parser = WORKLOADS, conflicts_with = "paths", value_name = "NAME", hide = LACKS_WORKLOADS)]
    workload: Option<String>,
    /// The isolation that txn-list-append demands. Default: that of the programs file, or else strict-serializable.
    /// A scenario file has the field `workload.model` for this.
    #[arg(long, value_parser = model_names(), conflicts_with = "paths", value_name = "NAME", hide = LACKS_WORKLOADS)]
    model: Option<String>,
    /// The number of nodes that run the --module. Default: 3.
    #[arg(long, requires = "workload", conflicts_with = "paths", value_name = "N", hide = LACKS_MODULES)]
    #[arg(value_parser = clap::value_parser!(u8).range(1..=128))]
    nodes: Option<u8>,
    /// Add crashes and power failures to the faults of the --module. It must keep its state in files below /data.
    #[arg(long, requires = "workload", conflicts_with = "paths", hide = LACKS_MODULES)]
    durable: bool,
    /// Add these kinds to the faults of the --programs. `all` means each kind that a correct server must survive on a disk that keeps synced data.
    #[arg(long, conflicts_with = "paths", value_name = "KIND,...", hide = !cfg!(feature = "programs"))]
    #[arg(value_delimiter = ',', value_parser = FurtherFaults::possible_names())]
    further_faults: Vec<String>,
    /// Run the --programs with their workload and their commands for 5 s, without any fault.
    #[arg(long, conflicts_with_all = ["paths", "further_faults"], hide = !cfg!(feature = "programs"))]
    no_faults: bool,
    /// True if the command line names scenarios.
    #[arg(skip)]
    pub(super) has_paths: bool,
}

fn model_names() -> PossibleValuesParser {
    let mut names =
        Vec::from_iter(IsolationModel::ALL.iter().map(|it| PossibleValue::new(it.name())));
    names.push(PossibleValue::new("strong-serializable").hide(true));
    PossibleValuesParser::new(names)
}

impl WorkloadArgs {
    /// Replaces the paths of scenarios by the name of the one that these options describe. `default` is the workload that
    /// follows from a programs file.
    pub(super) fn apply(
        &self,
        paths: &mut Vec<PathBuf>,
        has_module: bool,
        has_programs: bool,
        default: Option<&str>,
    ) -> Result<(), &'static str> {
        if self.no_faults && !has_programs {
            return Err("`--no-faults` needs `--programs`");
        }
        let mut workload = self.workload.as_deref();
        if workload.is_none() && !self.has_paths {
            workload = default;
        }
        if self.model.is_some() && workload != Some(TRANSACTIONS) {
            return Err("`--model` needs `--workload txn-list-append`");
        }
        let Some(workload) = workload else {
            if !self.further_faults.is_empty() {
                return Err(
                    "`--further-faults` needs `--programs`, and `--workload` if that file has a client",
                );
            }
            if paths.is_empty() {
                return Err(
                    "the file of `--programs` has a client, so name a `--workload` or a scenario file",
                );
            }
            return Ok(());
        };
        let nodes = if has_module && !self.further_faults.is_empty() {
            return Err(
                "`--further-faults` is for `--programs`; a module gets crashes and power failures with `--durable`",
            );
        } else if has_module {
            Nodes::Module { count: self.nodes.unwrap_or(DEFAULT_NODES), is_durable: self.durable }
        } else if !has_programs {
            return Err(
                "`--workload` needs a program to run; name it with `--programs FILE` or `--module node.wasm`",
            );
        } else if self.nodes.is_some() || self.durable {
            return Err(
                "`--nodes` and `--durable` are for a module; the file of `--programs` counts the nodes, and their faults include crashes",
            );
        } else if self.no_faults {
            Nodes::ProgramsWithoutFaults
        } else {
            let names = self.further_faults.iter().map(String::as_str);
            Nodes::Programs(FurtherFaults::of_names(names).expect("the parser knows the names"))
        };
        let model = self.model.as_deref().and_then(IsolationModel::named);
        *paths = vec![WorkloadScenario { workload, model, nodes }.name()];
        Ok(())
    }
}

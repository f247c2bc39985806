//! Saves the logs, files and core files of real programs for a replay, and prints the commands that open the cores.

use super::nodes::Nodes;
use crate::args::ReplayArgs;
use crate::exit::CliError;
use crate::files::write_error;
use crate::io::Io;
use crate::output::node_folders::{replaceable, seal};
use interregnum_core::{NodeId, Span};
use interregnum_reports::shell_quoted;
use interregnum_sim::campaign::recording::program_evidence::EvidenceRequest;
use interregnum_sim::campaign::recording::{CORES_FOLDER, save_program_evidence};
use interregnum_sim::check::common::PROCESS_CRASHES;
use interregnum_sim::outcome::Outcome;
use interregnum_sim::registry::{AnySystem, LoadedScenario};
use interregnum_sim::scenario::Duration;
use std::path::{Path, PathBuf};

const PRECISION_OF_STEPS: Span = Span::micros(100);

/// Reads `--core`, and refuses it and `--out` for other systems than real programs.
pub(super) fn wanted_cores(
    args: &ReplayArgs,
    system: &dyn AnySystem,
    nodes: &Nodes,
) -> Result<Option<(NodeId, Span)>, String> {
    if (args.core.is_some() || args.out.is_some()) && !system.profile().saves_evidence {
        return Err("`--core` and `--out` are for real programs".to_owned());
    }
    let Some(text) = &args.core else { return Ok(None) };
    let expected = || {
        format!(
            "`--core` got `{}`, expected a node and a time such as db-0@3.5s",
            text.escape_debug()
        )
    };
    let (host, time) = text.split_once('@').ok_or_else(expected)?;
    let Duration(at) = time.parse().map_err(|_| expected())?;
    Ok(Some((nodes.find(host)?, at)))
}

/// Returns a request if the options ask for files or a process has crashed.
pub(super) fn request(
    args: &ReplayArgs,
    outcome: &Outcome,
    cores: Option<(NodeId, Span)>,
) -> Result<Option<EvidenceRequest>, CliError> {
    let has_crashed = outcome.counts.contains_key(PROCESS_CRASHES);
    if args.out.is_none() && cores.is_none() && !has_crashed {
        return Ok(None);
    }
    let cores = match cores {
        Some((node, at)) => Some((node, exact_time(at, outcome)?)),
        None => None,
    };
    let parent = match &args.out {
        Some(folder) => folder.clone(),
        None => tempfile::Builder::new()
            .prefix("interregnum-")
            .tempdir()
            .map_err(|error| format!("no temporary folder can be made: {error}; use `--out`"))?
            .keep(),
    };
    // Saving replaces a whole folder, and that of `--out` may have other files.
    let folder = replaceable(parent.join(format!("nodes-{:#x}", outcome.seed)));
    Ok(Some(EvidenceRequest::new(folder, cores)))
}

/// Completes the folder of a request. That needs a further run unless the explanation has saved it.
pub(super) fn save(
    request: &EvidenceRequest,
    loaded: &LoadedScenario,
    seed: u64,
    io: &mut Io,
) -> Result<(), CliError> {
    let EvidenceRequest { folder, cores, .. } = request;
    if !request.is_saved() {
        let saved = save_program_evidence(&*loaded.prepared, seed, folder, *cores);
        saved.map_err(|error| write_error(folder, &error))?;
    }
    seal(folder)?;
    io.print_note(&format!("the logs and files of the nodes are in {}\n", shell_quoted(folder)));
    let found = cores_in(folder);
    for core in &found {
        let script = shell_quoted(&core.with_extension("gdb"));
        let program = shell_quoted(&core.with_extension("program"));
        io.print_note(&format!("gdb -ix {script} {program} {}\n", shell_quoted(core)));
    }
    if let Some((_, at)) = cores {
        let ending = format!("-at-{}ms.core", at.as_nanos() / 1_000_000);
        if !found.iter().any(|core| core.to_string_lossy().ends_with(&ending)) {
            return Err(format!("that node has no process at {at}; it may be down then").into());
        }
    }
    Ok(())
}

/// The printed time of a failure is rounded, and must still give the state after the failing step.
fn exact_time(at: Span, outcome: &Outcome) -> Result<Span, String> {
    if let Some(violation) = &outcome.violation
        && violation.at_ns.abs_diff(at.as_nanos()) < PRECISION_OF_STEPS.as_nanos()
    {
        return Ok(Span::nanos(violation.at_ns));
    }
    let end = Span::nanos(outcome.virtual_ns);
    if at > end {
        return Err(format!("that node has no process at {at}, because the run ends at {end}"));
    }
    Ok(at)
}

fn cores_in(folder: &Path) -> Vec<PathBuf> {
    let mut cores = Vec::new();
    for node in folder.read_dir().into_iter().flatten().flatten() {
        for file in node.path().join(CORES_FOLDER).read_dir().into_iter().flatten().flatten() {
            cores.extend(
                Some(file.path()).filter(|path| path.extension().is_some_and(|it| it == "core")),
            );
        }
    }
    cores.sort();
    cores
}

//! `--module`: runs the command for a WebAssembly module, and names scenarios for it that need no file.
//!
//! It needs the feature `wasi`. The command gets another registry, name and version, so reports and replays need to
//! know nothing of modules.

use crate::Program;
use crate::args::WORKLOADS;
use crate::files::path_error;
use interregnum_reports::shell_quoted;
use interregnum_sim::registry::Registry;
use std::path::Path;

/// The separator between the version of the command and the hash of the module.
pub(crate) const MODULE_SEPARATOR: &str = "/module-";
const MAX_MODULE_BYTES: u64 = 256 << 20;

/// Returns the program whose only system runs this module. Its printed commands name the module, and its version has the
/// module's hash. So reports record that hash, and replays and campaigns notice another one.
pub(crate) fn program_with_module(program: &Program, path: &Path) -> Result<Program, String> {
    let bytes =
        super::read_up_to(path, MAX_MODULE_BYTES).map_err(|error| path_error(path, &error))?;
    let compiled = match bytes.len() as u64 > MAX_MODULE_BYTES {
        true => Err("a module may have at most 256 MiB".to_owned()),
        false => compile(&bytes),
    };
    let (registry, hash) = compiled.map_err(|reason| format!("{}: {reason}", path.display()))?;
    Ok(Program {
        name: program.name.clone(),
        command: format!("{} --module {}", program.command, shell_quoted(path)),
        version: format!("{}{MODULE_SEPARATOR}{hash:.16}", program.version),
        registry,
    })
}

#[cfg(feature = "wasi")]
fn compile(bytes: &[u8]) -> Result<(Registry, String), String> {
    let module = interregnum_wasi::Module::new(bytes)?;
    let hash = module.hash().to_string();
    Ok((Registry::new().with(interregnum_wasi::register(Some(module))), hash))
}

#[cfg(not(feature = "wasi"))]
fn compile(_: &[u8]) -> Result<(Registry, String), String> {
    Err("this build cannot run modules; build the command with `--features wasi`".to_owned())
}

/// Returns the scenario for a name that `--workload` gives, such as `wasi/lin-kv-3-durable`.
pub(super) fn scenario_text(name: &Path) -> Option<String> {
    let name = name.to_str()?.strip_prefix("wasi/")?;
    let rest = name.strip_suffix("-durable");
    let (workload, nodes) = rest.unwrap_or(name).rsplit_once('-')?;
    WORKLOADS.contains(&workload).then_some(first_scenario(
        "",
        workload,
        nodes.parse().ok()?,
        rest.is_some(),
    ))
}

/// Returns a scenario with random faults. `schema` is its first line, if it has one.
pub(crate) fn first_scenario(schema: &str, workload: &str, nodes: u8, is_durable: bool) -> String {
    let faults = if is_durable {
        "partitions, delays, crashes, power failures and slow disks"
    } else {
        "partitions and delays"
    };
    format!(
        r#"{{{schema}
  "version": 1,
  "title": "A module serves {workload} under random faults",
  "why": "The seed chooses {faults}.",
  "system": "wasi",
  "cluster": {{ "nodes": {nodes} }},
  "settings": {{ "durable": {is_durable} }},
  "workload": {{ "name": "{workload}" }},
  "chaos": {{ "for": "10s" }}
}}
"#
    )
}

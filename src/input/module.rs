//! `--module`: runs the command for a WebAssembly module.
//!
//! It needs the feature `wasi`. The command gets another registry, name and version, so reports and replays need to
//! know nothing of modules.

use crate::Program;
use crate::files::path_error;
use crate::version::Subject;
use interregnum_core::Fingerprint;
use interregnum_sim::registry::AnySystem;
use std::path::Path;

const MAX_MODULE_BYTES: u64 = 256 << 20;

/// Returns the program whose only system runs this module.
pub(crate) fn program_with_module(program: &Program, path: &Path) -> Result<Program, String> {
    let bytes =
        super::read_up_to(path, MAX_MODULE_BYTES).map_err(|error| path_error(path, &error))?;
    let compiled = match bytes.len() as u64 > MAX_MODULE_BYTES {
        true => Err("a module may have at most 256 MiB".to_owned()),
        false => compile(&bytes),
    };
    let (system, hash) = compiled.map_err(|reason| format!("{}: {reason}", path.display()))?;
    Ok(program.for_subject("--module", path, Subject::module(hash), system))
}

#[cfg(feature = "wasi")]
fn compile(bytes: &[u8]) -> Result<(Box<dyn AnySystem>, Fingerprint), String> {
    let module = interregnum_wasi::Module::new(bytes)?;
    let hash = module.hash();
    Ok((interregnum_wasi::register(Some(module)), hash))
}

#[cfg(not(feature = "wasi"))]
fn compile(_: &[u8]) -> Result<(Box<dyn AnySystem>, Fingerprint), String> {
    Err("this build cannot run modules; build the command with `--features wasi`".to_owned())
}

//! Finds the commands in a folder.

use super::location::is_executable;
use super::program::{Program, ReadySign};
use crate::kernel::files::OUTPUT_FOLDER;
use interregnum_core::Span;
use interregnum_sim::scenario::{CommandKind, nearest_name};
use std::fs::File;
use std::io::Read;
use std::path::Path;

/// The kind of the node that has only commands.
pub(crate) const COMMANDS_KIND: &str = "commands";
/// Commands for Antithesis may find their helpers by this path.
const TEMPLATES_FOLDER: &str = "/opt/antithesis/test/v1";
const HELPER_PREFIX: &str = "helper_";
/// Linux reads no more of the first line of a script.
const MAX_FIRST_LINE_BYTES: u64 = 256;
const DEFAULT_TIME_LIMIT: Span = Span::secs(60);
const STOP_FAULTS_SCRIPT: &str = "#!/bin/sh\nseconds=${1:?needs a number of seconds}\n\
    echo \"{\\\"interregnum_stop_faults\\\": \\\"${seconds%s}s\\\"}\" >>/dev/assertions\n";

#[derive(Clone, Debug)]
pub(crate) struct Commands {
    /// The path at which the node sees them.
    pub(crate) folder: String,
    /// In the order of the alphabet.
    pub(crate) names: Vec<&'static str>,
    pub(crate) time_limit: Span,
}

impl Default for Commands {
    fn default() -> Self {
        Self { folder: String::new(), names: Vec::new(), time_limit: DEFAULT_TIME_LIMIT }
    }
}

/// # Commands
impl Program {
    /// Describes a node that has only the [commands](Self::commands) in this folder. Add it to a test with
    /// [`command_node`](crate::ProgramKinds::command_node).
    ///
    /// # Panics
    /// For the reasons of [`Self::commands`].
    #[track_caller]
    pub fn of_commands(folder: impl AsRef<Path>) -> Self {
        Self::new("").commands(folder)
    }

    /// Gives the node the executables in a real folder as commands. They have its environment and its files. The beginning
    /// of a name says when the command runs, as `docs/commands.md` describes. A status other than 0 fails the run.
    ///
    /// # Panics
    /// If the folder has no command, or a file that is nearly one.
    #[track_caller]
    pub fn commands(mut self, folder: impl AsRef<Path>) -> Self {
        if let Err(mistake) = self.add_commands(folder.as_ref()) {
            panic!("{mistake}");
        }
        self
    }

    /// Sets the time within which each command must end. For one that runs during the faults, it counts from their end. The
    /// default is 60 s.
    pub fn commands_end_within(mut self, time: Span) -> Self {
        self.commands.time_limit = time;
        self
    }

    /// Says that a node is ready when its program reports `setup_complete`, as the SDKs of Antithesis can.
    pub fn ready_when_setup_completes(self) -> Self {
        Self { ready: Some(ReadySign::SetupComplete), ..self }
    }

    pub(crate) fn has_binary(&self) -> bool {
        !self.name.as_os_str().is_empty() || self.commands.names.is_empty()
    }

    pub(crate) fn add_commands(&mut self, folder: &Path) -> Result<(), String> {
        let describe = |error| format!("the folder `{}` cannot be read: {error}", folder.display());
        let real = folder.canonicalize().map_err(describe)?;
        let mut names = Vec::new();
        for entry in real.read_dir().map_err(describe)? {
            let path = entry.map_err(describe)?.path();
            let Some(name) = path.file_name().and_then(|name| name.to_str()) else { continue };
            if CommandKind::of(name) != CommandKind::Listed && !name.ends_with('~') {
                check_start_of(&path)?;
            }
            if path.is_file() && is_command(name, is_executable(&path))? {
                names.push(&*name.to_owned().leak());
            }
            if !name.starts_with(HELPER_PREFIX) {
                refuse_nested_commands(&path)?;
            }
        }
        if names.is_empty() {
            return Err(format!("the folder `{}` has no executable file", folder.display()));
        }
        names.sort_unstable();
        let name = real.file_name().unwrap_or_default().to_string_lossy();
        self.commands.folder = format!("{TEMPLATES_FOLDER}/{name}");
        self.commands.names = names;
        self.mounts.insert(self.commands.folder.clone(), real);
        *self = self.clone().with_stop_faults();
        Ok(())
    }

    /// Adds the script that asks for a time without faults.
    pub(crate) fn with_stop_faults(self) -> Self {
        let script = format!("{OUTPUT_FOLDER}/stop_faults");
        self.raw_file(&script, STOP_FAULTS_SCRIPT).raw_env("ANTITHESIS_STOP_FAULTS", script)
    }
}

/// Fails for a command that a seed would choose, but that no node could start.
fn check_start_of(path: &Path) -> Result<(), String> {
    let shown = path.display();
    if let Ok(target) = path.read_link()
        && !path.exists()
    {
        return Err(format!(
            "the command `{shown}` is a link to `{}`, which this computer lacks; write a script that runs that path",
            target.display()
        ));
    }
    let mut start = Vec::new();
    let read =
        File::open(path).and_then(|file| file.take(MAX_FIRST_LINE_BYTES).read_to_end(&mut start));
    if read.is_err() || !is_executable(path) || start.starts_with(b"\x7fELF") {
        return Ok(());
    }
    if !start.starts_with(b"#!") {
        return Err(format!("the command `{shown}` needs a first line such as `#!/bin/sh`"));
    }
    if start.split(|byte| *byte == b'\n').next().is_some_and(|line| line.ends_with(b"\r")) {
        return Err(format!(
            "the command `{shown}` has the line endings of Windows (CRLF); convert them to LF"
        ));
    }
    Ok(())
}

fn refuse_nested_commands(folder: &Path) -> Result<(), String> {
    for entry in folder.read_dir().into_iter().flatten().flatten() {
        let kind = CommandKind::of(&entry.file_name().to_string_lossy());
        if kind != CommandKind::Listed && is_executable(&entry.path()) {
            return Err(format!(
                "the command `{}` is in a further folder, so no seed would run it; name that folder, or move the command up",
                entry.path().display()
            ));
        }
    }
    Ok(())
}

/// Fails for a check that would never run because of a slip.
fn is_command(name: &str, is_executable: bool) -> Result<bool, String> {
    let shown = name.escape_debug();
    if name.starts_with(HELPER_PREFIX) || name.starts_with('.') || name.ends_with('~') {
        return Ok(false);
    }
    if CommandKind::of(name) != CommandKind::Listed {
        if !is_executable {
            return Err(format!("the command `{shown}` is not executable; use `chmod +x`"));
        }
        return Ok(true);
    }
    let prefixes = CommandKind::PREFIXES.map(|(prefix, _)| prefix);
    for (end, _) in name.match_indices(['_', '-']).filter(|_| is_executable) {
        if let Some(prefix) = nearest_name(&name[..=end], prefixes) {
            return Err(format!(
                "the command `{shown}` has no known prefix, so no seed would run it; did you mean `{prefix}`?"
            ));
        }
    }
    Ok(is_executable)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_is_nearly_a_command_is_a_mistake() {
        for name in ["finaly_check", "parallel-driver-put", "paralel_driver_put", "final_check"] {
            assert!(is_command(name, true).unwrap_err().contains("did you mean"), "{name}");
        }
        assert!(is_command("finally_check", false).unwrap_err().contains("chmod"));
        for (name, is_executable, expected) in [
            ("finally_check", true, true),
            ("move_leader", true, true),
            ("helper_common.py", true, false),
            ("README.md", false, false),
        ] {
            assert_eq!(is_command(name, is_executable), Ok(expected), "{name}");
        }
    }
}

//! Nodes that start after others, and nodes that join or leave a cluster during a run.

use super::program::Program;
use interregnum_core::Span;
use interregnum_sim::scenario::suggest_name;

/// # The order of starts
impl Program {
    /// Delays the first start until all nodes of an earlier kind have been ready, or until the [command](Self::commands) with
    /// this name has succeeded. Faults do not wait for a node that waits for a command.
    pub fn waits_for(mut self, kind_or_command: &str) -> Self {
        self.awaited.push(kind_or_command.to_owned());
        self
    }

    /// Delays the first start until this long after the faults have begun.
    pub fn starts_after(self, time: Span) -> Self {
        Self { start_delay: Some(time), ..self }
    }

    /// Says that a [command](Self::commands) removes the node from its cluster. The program may end once that command has
    /// begun, and is stopped for good once it has succeeded.
    pub fn leaves_with(self, command: &str) -> Self {
        Self { removing_command: Some(command.to_owned()), ..self }
    }

    /// Returns the field with an unknown name, and the mistake. Only earlier kinds count, so no two kinds wait for each other.
    pub(crate) fn check_order(
        &self,
        earlier_kinds: &[&str],
        commands: &[&str],
    ) -> Result<(), (&'static str, String)> {
        let known = [earlier_kinds, commands].concat();
        let describe = |name: &str, expected: &str, known: &[&str]| {
            let help = suggest_name(name, "there are", known.iter().copied());
            let help = help.unwrap_or_else(|| "there is none".to_owned());
            format!("`{}` is {expected}; {help}", name.escape_debug())
        };
        if let Some(name) = self.awaited.iter().find(|name| !known.contains(&name.as_str())) {
            return Err((
                "waits_for",
                describe(name, "neither an earlier kind nor a command", &known),
            ));
        }
        match &self.removing_command {
            Some(name) if !commands.contains(&name.as_str()) => {
                Err(("leaves_with", describe(name, "no command", commands)))
            }
            _ => Ok(()),
        }
    }
}

//! The commands that users bring for real programs, such as a check or the task of an operator.
//!
//! The start of one is a fault, so that it can wait for a seam, and so that a reduction can remove it. Its carrier has the name of
//! the command in the place of a peer.

use super::named_fields::LinkShare;
use super::{Fault, NamedKind};
use crate::{Ratio, Target};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The start of a command.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct CommandStart {
    /// The name of an executable in a folder of commands.
    name: String,
    /// The nodes of which one runs it. By default, those that have it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    target: Option<Target>,
}

impl From<CommandStart> for LinkShare {
    fn from(CommandStart { name, target }: CommandStart) -> Self {
        Self { target, peer: Some(Target::Named(name)), ratio: Ratio::ONE }
    }
}

impl From<LinkShare> for CommandStart {
    fn from(LinkShare { target, peer, .. }: LinkShare) -> Self {
        match peer {
            Some(Target::Named(name)) => Self { name, target },
            _ => Self { name: String::new(), target },
        }
    }
}

impl Fault {
    /// Starts a command on one of the nodes that have it.
    #[must_use]
    pub fn command(name: &str) -> Self {
        let mut fault = Self::default();
        let start = CommandStart { name: name.to_owned(), target: None };
        fault.set_named(NamedKind::Command, start.into());
        fault
    }

    /// Returns the name of the command that this fault starts.
    #[must_use]
    pub fn command_name(&self) -> Option<&str> {
        let peer = self.loss.as_ref()?.only.as_ref()?.peer.as_ref()?;
        let Target::Named(name) = peer else { return None };
        (self.named_kind() == Some(NamedKind::Command)).then_some(name)
    }
}

/// The time at which a command runs. The prefixes are those of the test templates of Antithesis.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum CommandKind {
    /// One of these runs before the faults.
    First,
    /// It runs again and again, also beside its like.
    ParallelDriver,
    /// It runs again and again, while no other driver does.
    SerialDriver,
    /// It runs once, as the only driver of its run.
    SingletonDriver,
    /// It runs again and again, beside any driver.
    Anytime,
    /// It runs after the faults.
    Eventually,
    /// It runs last, if each driver has ended by itself.
    Finally,
    /// It has no prefix, and runs only if a scenario lists it.
    Listed,
}

impl CommandKind {
    /// The beginnings of names, with their meanings.
    pub const PREFIXES: [(&str, Self); 7] = [
        ("first_", Self::First),
        ("parallel_driver_", Self::ParallelDriver),
        ("serial_driver_", Self::SerialDriver),
        ("singleton_driver_", Self::SingletonDriver),
        ("anytime_", Self::Anytime),
        ("eventually_", Self::Eventually),
        ("finally_", Self::Finally),
    ];

    /// Returns the kind of the command with this name.
    #[must_use]
    pub fn of(name: &str) -> Self {
        let found = Self::PREFIXES.into_iter().find(|(prefix, _)| name.starts_with(prefix));
        found.map_or(Self::Listed, |(_, kind)| kind)
    }

    /// Returns true for the three kinds that put load on the system.
    #[must_use]
    pub const fn is_driver(self) -> bool {
        matches!(self, Self::ParallelDriver | Self::SerialDriver | Self::SingletonDriver)
    }

    /// Returns true if the command runs while no fault lasts, so that no fault can start it.
    #[must_use]
    pub const fn runs_without_faults(self) -> bool {
        matches!(self, Self::First | Self::Eventually | Self::Finally)
    }
}

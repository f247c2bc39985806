//! The commands that users bring for real programs, such as a check or the task of an operator.
//!
//! The start of one is a fault, so that it can wait for a seam, and so that a reduction can remove it.

use super::{Fault, FaultKind};
use crate::Target;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The start of a command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CommandStart {
    /// The name of an executable in a folder of commands.
    pub name: String,
    /// The nodes of which one runs it. By default, those that have it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<Target>,
}

impl Fault {
    /// Starts a command on one of the nodes that have it.
    #[must_use]
    pub fn command(name: &str) -> Self {
        FaultKind::Command(CommandStart { name: name.to_owned(), target: None }).into()
    }

    /// Returns the name of the command that this fault starts.
    #[must_use]
    pub fn command_name(&self) -> Option<&str> {
        if let FaultKind::Command(start) = &self.kind { Some(&start.name) } else { None }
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

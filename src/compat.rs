//! Deprecated names of public items, which programs may still use.

use crate::{Exit, Io, Program, run_command, run_program, run_program_with_args};
use interregnum_sim::registry::Registry;
use std::ffi::OsString;
use std::process::ExitCode;

/// The former name of [`run_command`].
#[doc(hidden)]
#[deprecated = "renamed to `run_command`"]
#[must_use]
pub fn command(registry: Registry) -> ExitCode {
    run_command(registry)
}

/// The former name of [`run_program`].
#[doc(hidden)]
#[deprecated = "renamed to `run_program`"]
#[must_use]
pub fn command_of(program: &Program) -> ExitCode {
    run_program(program)
}

/// The former name of [`run_program_with_args`].
#[doc(hidden)]
#[deprecated = "renamed to `run_program_with_args`"]
pub fn command_from<I>(program: &Program, args: I, io: &mut Io) -> Exit
where
    I: IntoIterator,
    I::Item: Into<OsString> + Clone,
{
    run_program_with_args(program, args, io)
}

impl Exit {
    /// The former name of [`Self::or_worse`].
    #[doc(hidden)]
    #[deprecated = "renamed to `or_worse`"]
    #[must_use]
    pub fn or(self, other: Self) -> Self {
        self.or_worse(other)
    }
}

impl Io {
    /// The former name of [`Self::standard_streams`].
    #[doc(hidden)]
    #[deprecated = "renamed to `standard_streams`"]
    #[must_use]
    pub fn process() -> Self {
        Self::standard_streams()
    }
}

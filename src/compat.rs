//! The former names of public items, so that existing programs still compile.

use crate::{Exit, Io, Program, run_command, run_program, run_program_with_args};
use interregnum_core::renamed;
use interregnum_sim::registry::Registry;
use std::ffi::OsString;
use std::process::ExitCode;

renamed! {
    fn command(registry: Registry) -> ExitCode = run_command;
    fn command_of(program: &Program) -> ExitCode = run_program;
    fn command_from<I>(program: &Program, args: I, io: &mut Io) -> Exit
        where I: IntoIterator, I::Item: Into<OsString>, I::Item: Clone = run_program_with_args;
}

impl Exit {
    renamed! { fn or(self, other: Self) -> Self = or_worse; }
}

impl Io {
    renamed! { fn process() -> Self = Self::standard_streams; }
}

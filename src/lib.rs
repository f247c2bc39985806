//! The `interregnum` command, for the built-in systems and for those of other crates.
//!
//! A crate with a system of its own gets the whole command with
//! `interregnum::run_command(interregnum::builtin().with(Box::new(MySystem)))`.
//!
//! This crate handles arguments, files, progress and exit codes. `interregnum_sim` makes the runs, and
//! `interregnum_reports` formats their results.

#![forbid(unsafe_code)]

mod args;
mod commands;
mod exit;
mod files;
mod further_faults;
mod input;
mod io;
mod output;
mod program;
mod progress;
mod signals;
mod used_paths;
mod version;
mod workload;

pub use exit::Exit;
pub use io::Io;
pub use program::Program;

use exit::CliError;
use interregnum_sim::registry::Registry;
use interregnum_sim::run::panics::{panic_message, record_panic_places};
use std::ffi::OsString;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::ExitCode;

/// Returns the [`Program`] of the crate that calls this macro, with the systems of the given [`Registry`]. Printed
/// command lines then contain that crate's command and version.
#[macro_export]
macro_rules! program {
    ($registry:expr) => {
        $crate::Program::of_crate(env!("CARGO_BIN_NAME"), env!("CARGO_PKG_VERSION"), $registry)
    };
}

/// Returns the systems that come with the command.
#[cfg(feature = "systems")]
#[must_use]
pub fn builtin() -> Registry {
    let registry = interregnum_systems::registry();
    #[cfg(feature = "wasi")]
    let registry = registry.with(interregnum_wasi::register(None));
    registry
}

/// Runs the command with the process's own arguments, streams and signals.
pub fn run_command(registry: Registry) -> ExitCode {
    run_program(&Program::new(registry))
}

/// Runs the command of another program with the process's own arguments, streams and signals.
pub fn run_program(program: &Program) -> ExitCode {
    let mut io = Io::standard_streams();
    // Panics are reported as results: a panic of a machine appears in the results of its run, and a panic of the simulator
    // ends the command with a message. So the usual output of a panic is printed only if `RUST_BACKTRACE` is set.
    record_panic_places(std::env::var_os("RUST_BACKTRACE").is_some_and(|value| value != "0"));
    #[cfg(unix)]
    signals::survive_file_limit();
    let exit = run_program_with_args(program, std::env::args_os(), &mut io);
    #[cfg(unix)]
    signals::end_after_ctrl_c();
    ExitCode::from(exit as u8)
}

/// Runs the command with these arguments, the first of which is the program's name.
pub fn run_program_with_args<I>(program: &Program, args: I, io: &mut Io) -> Exit
where
    I: IntoIterator,
    I::Item: Into<OsString> + Clone,
{
    let words: Vec<OsString> = args.into_iter().map(Into::into).collect();
    let mut args = match args::parse_args(program, &words) {
        Ok(args) => args,
        Err(error) => return io.print_parser_output(&error),
    };
    io.set_color(args.color);
    let run = || {
        commands::withdraw_earlier_report(&args.command, io)?;
        let mut own = None;
        let mut workload = None;
        if let Some(path) = &args.programs {
            let (with_programs, of_file) =
                input::programs::program_with_programs(program, path, &mut args.command, io)?;
            own = Some(with_programs);
            workload = of_file;
        }
        args.apply_workload(workload.as_deref())?;
        if let Some(path) = &args.module {
            own = Some(input::module::program_with_module(program, path)?);
        }
        commands::run(own.as_ref().unwrap_or(program), &args.command, io)
    };
    let result = catch_unwind(AssertUnwindSafe(run)).unwrap_or_else(|panic| {
        Err(CliError::new(Exit::Internal, format!("internal error: {}", panic_message(&*panic))))
    });
    io.finish(result)
}

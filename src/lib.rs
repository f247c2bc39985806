//! The `interregnum` command, for the built-in systems and for those of other crates.
//!
//! A crate with a system of its own gets the whole command with
//! `interregnum::run_command(interregnum::builtin().with(Box::new(MySystem)))`.
//!
//! This crate handles arguments, files, progress and exit codes. `interregnum_sim` makes the runs, and
//! `interregnum_reports` formats their results.

#![forbid(unsafe_code)]

mod args;
mod audit;
mod built_in;
mod compare;
mod compat;
mod exit;
mod explore;
mod field_tables;
mod files;
mod format_scenarios;
mod fuzz;
mod github_summary;
mod io;
mod live;
mod manual;
mod new;
mod progress;
mod regressions;
mod replay;
mod report;
mod report_files;
mod report_folder;
mod result_output;
mod run;
mod scenarios;
mod seeds;
mod setting_values;
mod trace_printer;

#[expect(deprecated, reason = "programs may still use the former names")]
pub use compat::{command, command_from, command_of};
pub use exit::Exit;
pub use io::Io;

use args::{Args, Command};
use clap::{CommandFactory, FromArgMatches};
use interregnum_sim::registry::Registry;
use interregnum_sim::run::panics::{panic_message, record_panic_places};
use interregnum_sim::scenario::nearest_name;
use std::ffi::OsString;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::ExitCode;

/// A command: its name, its version and its systems.
#[derive(Debug)]
pub struct Program {
    /// The name, as in help texts and manual pages.
    pub name: String,
    /// The beginning of printed command lines: the name, or for example `cargo run --`.
    pub command: String,
    /// The version. It must change whenever the same seed could give another run.
    pub version: String,
    /// The systems.
    pub registry: Registry,
}

/// The separator between the version of another crate and the version of the simulator that it uses.
const SIMULATOR_SEPARATOR: &str = "/interregnum-";

/// This version of the simulator.
const SIMULATOR_VERSION: &str =
    concat!(env!("CARGO_PKG_VERSION"), "+", env!("INTERREGNUM_REVISION"));

impl Program {
    /// Returns the `interregnum` command with these systems and this crate's version. Other crates use [`program!`].
    #[must_use]
    pub fn new(registry: Registry) -> Self {
        let name = "interregnum".to_owned();
        Self { command: name.clone(), name, version: SIMULATOR_VERSION.to_owned(), registry }
    }

    /// Returns the command of another crate, with that crate's version; [`program!`] fills in both. Under `cargo run`,
    /// printed command lines begin with `cargo run`, so that they build the current code first.
    #[must_use]
    pub fn of_crate(name: &str, version: &str, registry: Registry) -> Self {
        let command = match std::env::var_os("CARGO") {
            None => name,
            Some(_) if cfg!(debug_assertions) => "cargo run --",
            Some(_) => "cargo run --release --",
        };
        let version = format!("{version}{SIMULATOR_SEPARATOR}{SIMULATOR_VERSION}");
        Self { name: name.to_owned(), command: command.to_owned(), version, registry }
    }

    /// Returns true if the version identifies all code of a run: a committed simulator, with only its own systems.
    pub(crate) fn has_exact_version(&self) -> bool {
        let has_marker = |marker| self.version.contains(marker);
        ![SIMULATOR_SEPARATOR, "-dirty", "+unknown"].into_iter().any(has_marker)
    }
}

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
    interregnum_systems::registry()
}

/// Runs the command with the process's own arguments, streams and signals.
#[must_use]
pub fn run_command(registry: Registry) -> ExitCode {
    run_program(&Program::new(registry))
}

/// Runs the command of another program with the process's own arguments, streams and signals.
#[must_use]
pub fn run_program(program: &Program) -> ExitCode {
    let mut io = Io::standard_streams();
    silence_panics();
    let exit = run_program_with_args(program, std::env::args_os(), &mut io);
    progress::end_after_ctrl_c();
    ExitCode::from(exit as u8)
}

/// Runs the command with these arguments, the first of which is the program's name.
pub fn run_program_with_args<I>(program: &Program, args: I, io: &mut Io) -> Exit
where
    I: IntoIterator,
    I::Item: Into<OsString> + Clone,
{
    let args = match parse_args(program, args) {
        Ok(args) => args,
        Err(error) => return io.print_parser_output(&error),
    };
    io.set_color(args.color);
    let exit = catch_unwind(AssertUnwindSafe(|| match &args.command {
        Command::Run(run) => run::run(program, run, io),
        Command::Replay(replay) => replay::replay(program, replay, io),
        Command::Audit(audit) => audit::audit(program, audit, io),
        Command::Compare(compare) => compare::compare(program, compare, io),
        Command::Fuzz(fuzz) => fuzz::fuzz(program, fuzz, io),
        Command::Explore(explore) => explore::explore(program, explore, io),
        Command::Live(args) => live::live(program, args, io),
        Command::Serve(args) => live::serve(program, args, io),
        Command::Judge(args) => live::judge(program, args, io),
        Command::Report(report) => report::report(program, report, io),
        Command::Scenario(scenario) => scenarios::run_scenario_command(program, scenario, io),
        Command::New(args) => new::create_protocol(program, args, io),
        Command::Completions { shell } => manual::print_completions(program, *shell, io),
        Command::Man { out } => manual::print_manual(program, out.as_deref(), io),
    }));
    let exit = exit.unwrap_or_else(|panic| {
        io.print_error(&format!("internal error: {}", panic_message(&*panic)));
        Exit::Internal
    });
    io.flush();
    exit
}

/// Panics are reported as results: a panic of a machine appears in the results of its run, and a panic of the simulator
/// ends the command with a message. So the usual output of a panic is printed only if `RUST_BACKTRACE` is set.
fn silence_panics() {
    record_panic_places(std::env::var_os("RUST_BACKTRACE").is_some_and(|value| value != "0"));
}

/// Parses the arguments. An error may be a request for help or the version.
fn parse_args<I>(program: &Program, args: I) -> Result<Args, clap::Error>
where
    I: IntoIterator,
    I::Item: Into<OsString> + Clone,
{
    let args: Vec<OsString> = args.into_iter().map(Into::into).collect();
    let mut matches = parser(program).try_get_matches_from(&args).map_err(|error| {
        with_nearest_subcommand(
            parser(program),
            &args,
            with_printable_values(without_file_tip(error)),
        )
    })?;
    Args::from_arg_matches_mut(&mut matches)
}

/// Returns the parser for all subcommands and options.
fn parser(program: &Program) -> clap::Command {
    Args::command()
        .name(program.name.clone())
        .bin_name(program.name.clone())
        .version(program.version.clone())
        .after_help(args::examples(&program.command))
        .after_long_help(format!("{}\n\n{}", args::examples(&program.command), args::EXIT_CODES))
}

/// Replaces line breaks and other control characters in the arguments that an error quotes.
fn with_printable_values(mut error: clap::Error) -> clap::Error {
    use clap::error::{ContextKind, ContextValue};
    for kind in [ContextKind::InvalidArg, ContextKind::InvalidValue, ContextKind::InvalidSubcommand]
    {
        if let Some(ContextValue::String(text)) = error.get(kind) {
            let text = text.chars().map(interregnum_reports::printable).collect();
            error.insert(kind, ContextValue::String(text));
        }
    }
    error
}

/// Removes the parser's suggestion to pass an unknown option as the name of a file.
fn without_file_tip(mut error: clap::Error) -> clap::Error {
    use clap::error::{ContextKind, ContextValue, ErrorKind};
    if error.kind() == ErrorKind::UnknownArgument
        && let Some(ContextValue::StyledStrs(mut tips)) = error.remove(ContextKind::Suggested)
    {
        tips.retain(|tip| !tip.to_string().contains(" as a value, use "));
        if !tips.is_empty() {
            error.insert(ContextKind::Suggested, ContextValue::StyledStrs(tips));
        }
    }
    error
}

/// Suggests the nearest subcommand. The parser's own search compares letters by position, and misses `run` for `rnu`.
fn with_nearest_subcommand(
    command: clap::Command,
    args: &[OsString],
    mut error: clap::Error,
) -> clap::Error {
    use clap::error::{ContextKind, ContextValue, ErrorKind};
    let has_suggestion = error.get(ContextKind::SuggestedSubcommand).is_some();
    let Some(ContextValue::String(unknown)) = error.get(ContextKind::InvalidSubcommand) else {
        return error;
    };
    if has_suggestion || error.kind() != ErrorKind::InvalidSubcommand {
        return error;
    }
    let mut subcommand = &command;
    for arg in args.iter().skip(1) {
        subcommand =
            arg.to_str().and_then(|arg| subcommand.find_subcommand(arg)).unwrap_or(subcommand);
    }
    if let Some(nearest) =
        nearest_name(unknown, subcommand.get_subcommands().map(clap::Command::get_name))
    {
        let nearest = ContextValue::Strings(vec![nearest.to_owned()]);
        error.insert(ContextKind::SuggestedSubcommand, nearest);
    }
    error
}

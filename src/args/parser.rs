//! Builds the parser for a program, and improves its error messages.

use super::{Args, EXIT_CODES, FuzzArgs, RunArgs, ScenarioSubcommand, Subcommand, examples};
use crate::Program;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::parser::ValueSource;
use clap::{CommandFactory, FromArgMatches};
use interregnum_sim::scenario::nearest_name;
use std::ffi::OsString;

/// Parses the arguments. An error may be a request for help or the version.
pub(crate) fn parse_args(program: &Program, args: &[OsString]) -> Result<Args, clap::Error> {
    let mut matches = parser(program).try_get_matches_from(args).map_err(|error| {
        let error = with_printable_values(without_file_tip(error));
        with_nearest_subcommand(parser(program), args, error)
    })?;
    let has_paths = matches.subcommand().is_some_and(|(name, own)| {
        ["run", "fuzz"].contains(&name)
            && own.value_source("paths") == Some(ValueSource::CommandLine)
    });
    let mut args = Args::from_arg_matches_mut(&mut matches)?;
    if let Subcommand::Run(RunArgs { without_file, .. })
    | Subcommand::Fuzz(FuzzArgs { without_file, .. }) = &mut args.command
    {
        without_file.has_paths = has_paths;
    }
    Ok(args)
}

impl Args {
    /// Lets `run`, `fuzz` and `scenario new` use the built-in scenario of a workload, if the options or the programs file name one.
    pub(crate) fn apply_workload(&mut self, of_programs: Option<&str>) -> Result<(), &'static str> {
        if let Subcommand::Scenario(ScenarioSubcommand::New { workload: workload @ None, .. }) =
            &mut self.command
        {
            *workload = of_programs.map(str::to_owned);
        }
        let (Subcommand::Run(RunArgs { paths, without_file, .. })
        | Subcommand::Fuzz(FuzzArgs { paths, without_file, .. })) = &mut self.command
        else {
            return Ok(());
        };
        without_file.apply(paths, self.module.is_some(), self.programs.is_some(), of_programs)
    }
}

pub(crate) fn parser(program: &Program) -> clap::Command {
    Args::command()
        .name(program.name.clone())
        .bin_name(program.name.clone())
        .version(program.version.clone())
        .after_help(examples(&program.command))
        .after_long_help(format!("{}\n\n{}", examples(&program.command), EXIT_CODES))
}

/// Replaces line breaks and other control characters in the arguments that an error quotes.
fn with_printable_values(mut error: clap::Error) -> clap::Error {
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

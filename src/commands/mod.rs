//! The subcommands, a module each. Two hand work to another: `audit --explore` to `explore`, and `report` on a
//! campaign to `fuzz`.

mod audit;
mod compare;
mod explore;
mod fuzz;
mod live;
mod manual;
mod new;
mod outdated_history;
mod replay;
mod report;
mod run;
mod scenario;

use crate::Program;
use crate::args::Subcommand;
use crate::exit::CliResult;
use crate::files::without_error_number;
use crate::io::Io;
use crate::output::report_folder::{is_campaign, withdraw_report};
use rayon::{ThreadPool, ThreadPoolBuilder};

pub(crate) fn run(program: &Program, command: &Subcommand, io: &mut Io) -> CliResult {
    match command {
        Subcommand::Run(args) => run::run(program, args, io),
        Subcommand::Replay(args) => replay::replay(program, args, io),
        Subcommand::Audit(args) => audit::audit(program, args, io),
        Subcommand::Compare(args) => compare::compare(program, args, io),
        Subcommand::Fuzz(args) => fuzz::fuzz(program, args, io),
        Subcommand::Explore(args) => explore::explore(program, args, io),
        Subcommand::Live(args) => live::live(program, args, io),
        Subcommand::Serve(args) => live::serve(program, args, io),
        Subcommand::Judge(args) => live::judge(program, args, io),
        Subcommand::Report(args) => report::report(args, io),
        Subcommand::Scenario(command) => scenario::scenario(program, command, io),
        Subcommand::New(args) => new::create_project(program, args, io),
        Subcommand::Completions { shell } => manual::print_completions(program, *shell, io),
        Subcommand::Man { out } => manual::print_manual(program, out.as_deref(), io),
    }
}

/// Withdraws the report that a subcommand will replace. This comes before its input is read, because that may fail too.
pub(crate) fn withdraw_earlier_report(command: &Subcommand, io: &mut Io) -> Result<(), String> {
    let (out, is_for_campaign) = match command {
        Subcommand::Run(args) => (args.out.as_ref(), false),
        Subcommand::Audit(args) if !args.explore => (args.out.as_ref(), false),
        Subcommand::Compare(args) => (args.out.as_ref(), false),
        Subcommand::Judge(args) => (args.out.as_ref(), false),
        Subcommand::Fuzz(args) => (Some(&args.out), true),
        Subcommand::Report(args) => return report::withdraw_earlier_documents(args, io),
        _ => return Ok(()),
    };
    match out {
        Some(out) if is_for_campaign && is_campaign(out) => fuzz::withdraw_campaign(out, io),
        Some(out) if !is_for_campaign && !is_campaign(out) => withdraw_report(out, io),
        // The subcommand refuses a folder of the other kind.
        _ => Ok(()),
    }
}

fn start_threads(jobs: Option<u16>) -> Result<ThreadPool, String> {
    let threads = jobs.map_or(0, usize::from);
    ThreadPoolBuilder::new().num_threads(threads).build().map_err(|error| {
        let error = error.to_string();
        let reason = without_error_number(&error);
        format!("cannot start threads: {reason}; use fewer --jobs, or free memory")
    })
}

//! The command line.

use crate::cluster::Place;
use crate::settings::{Member, parse_member, parse_name, parse_term, parse_time};
use clap::{Parser, ValueEnum};
use interregnum_core::Span;
use interregnum_core::leadership::RoleName;
use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::PathBuf;

/// Runs exactly one instance of a program in a cluster
#[derive(Debug, Parser)]
#[command(name = "regent", version)]
pub(crate) struct Args {
    #[command(flatten)]
    pub(crate) place: Place,
    #[command(subcommand)]
    pub(crate) command: Subcommand,
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Subcommand {
    /// Found a cluster in the current folder, or with --node create the data folder of a further computer
    Init(InitArgs),
    /// Create a spare on this computer, which `regent members` can add to the cluster
    Join(JoinArgs),
    /// Run the service of a node
    Serve(ServeArgs),
    /// Wait for a role, and run a program while it has the role
    ///
    /// SIGTERM is passed on to all processes of the program. The first process may take as long as it needs to end. The other
    /// processes then have one grace period before they get SIGKILL.
    ///
    /// SIGINT and SIGQUIT are passed on to the first process only. If that process then ends, the other processes get SIGTERM,
    /// and SIGKILL after the grace period. SIGHUP, SIGUSR1 and SIGUSR2 are passed on to the first process only.
    ///
    /// While the command waits for the role, it exits on SIGTERM, SIGINT, SIGQUIT or SIGHUP.
    #[command(after_help = LEAD_HELP)]
    Lead(LeadArgs),
    /// Show the nodes and the leader of each role; exits with 1 without a majority
    Status(StatusArgs),
    /// Print the leader of a role, and then each change
    Watch(WatchArgs),
    /// Stop the program that leads a role, and start the one that waits on another node
    Move(MoveArgs),
    /// Stop all programs of a node, and start none there until --undo; the node may be down
    ///
    /// If the node is down, the other nodes store the order, and the command waits until the node's term is over. When the node
    /// returns, it starts no program until a majority of the members has told it their orders.
    ///
    /// The nodes store --undo in the same way. Of two orders for one node, the later one holds, unless the command warns that
    /// no majority has stored it. Orders remain in force after `regent init --again`.
    Drain(DrainArgs),
    /// Add, remove or replace nodes while the programs keep running; without a list, print the members
    #[command(after_help = MEMBERS_HELP)]
    Members(MembersArgs),
    /// Convert the recordings of a cluster on this computer for `interregnum judge`
    Export(ExportArgs),
    #[command(hide = true)]
    Guard,
    #[command(hide = true)]
    Launch(LaunchArgs),
}

const LEAD_HELP: &str = "\
The program gets REGENT_ROLE, REGENT_NODE and REGENT_EPOCH. The epoch grows with each new leader.

Exit codes:
  the program's  it has ended by itself; 128 + N after signal N
  2              wrong usage
  69             the service cannot be reached, refuses the program, or has no cgroup for it (--require-cgroup)
  75             the role was not obtained (--try, --timeout)
  76             the role was lost (--once)
  126, 127       the program cannot be executed, or was not found";

const MEMBERS_HELP: &str = "\
To replace node c by d, run `regent drain c` on a member if c still runs. Copy cluster.toml and key to d's computer, and run there:
  regent join d=10.0.0.4:7400
  regent serve &
  regent members a,b,d=10.0.0.4:7400

Exit code 0 means that the change is complete, and that removed nodes can be switched off. An interrupted command can be repeated.";

#[derive(Debug, clap::Args)]
pub(crate) struct JoinArgs {
    /// The new node, such as d=10.0.0.4:7400; it may have the name and address of the node that it replaces
    #[arg(value_name = "NAME=ADDRESS", value_parser = parse_member)]
    pub(crate) spare: Member,
}

#[derive(Debug, clap::Args)]
pub(crate) struct MembersArgs {
    /// All future members, such as a,b,d=10.0.0.4:7400; nodes that `regent status` shows need no address
    #[arg(value_delimiter = ',', value_name = "NAME[=ADDRESS]", value_parser = parse_wanted)]
    pub(crate) nodes: Vec<WantedNode>,
    /// Change nothing; print the steps, the programs that would stop, and the failures that the cluster survives
    #[arg(long, requires = "nodes")]
    pub(crate) dry_run: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct WantedNode {
    pub(crate) name: String,
    pub(crate) address: Option<String>,
}

fn parse_wanted(text: &str) -> Result<WantedNode, String> {
    match text.contains('=') {
        true => parse_member(text)
            .map(|Member { name, address }| WantedNode { name, address: Some(address) }),
        false => parse_name(text.trim()).map(|name| WantedNode { name, address: None }),
    }
}

#[derive(Debug, clap::Args)]
pub(crate) struct InitArgs {
    /// The nodes, such as a=10.0.0.1:7400,b=10.0.0.2:7400,c=c.example.org:7400
    #[arg(long, value_delimiter = ',', value_name = "NAME=ADDRESS", value_parser = parse_member)]
    pub(crate) nodes: Vec<Member>,
    /// The time after which a silent node loses its roles, from 1s to 1h [default: 10s]
    #[arg(long, value_name = "TIME", value_parser = parse_term)]
    pub(crate) term: Option<Span>,
    /// Found the cluster anew, with higher epochs, after the loss of a majority or a restore; all programs stop
    #[arg(long)]
    pub(crate) again: bool,
    /// Record the inputs of all processes, for `regent export`
    #[arg(long)]
    pub(crate) record: bool,
}

#[derive(Debug, clap::Args)]
pub(crate) struct ServeArgs {
    /// Answer `GET /metrics` at this address, such as 127.0.0.1:9400
    #[arg(long, value_name = "ADDRESS", env = "REGENT_METRICS")]
    pub(crate) metrics: Option<SocketAddr>,
    /// Create no cgroups; only `regent lead` and its guard can then kill a program
    #[arg(long)]
    pub(crate) no_cgroups: bool,
    /// Only read everything that a start reads, and report what would prevent it; the service may run
    #[arg(long)]
    pub(crate) check: bool,
}

#[derive(Debug, clap::Args)]
pub(crate) struct LeadArgs {
    /// The name of the role, at most 32 bytes
    #[arg(value_parser = parse_role)]
    pub(crate) role: RoleName,
    /// Exit with 75 if another program has the role or the node is drained, or after one term without a majority
    #[arg(long = "try")]
    pub(crate) only_try: bool,
    /// Exit with 75 if the program has not started after this time
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    pub(crate) timeout: Option<Span>,
    /// The time between SIGTERM and SIGKILL, at most half the term [default: a fifth of it]
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    pub(crate) grace: Option<Span>,
    /// Exit with 76 after losing the role, instead of waiting for it again
    #[arg(long)]
    pub(crate) once: bool,
    /// Keep the role until this time after the program's start, so that a job from cron runs on only one node
    ///
    /// The role is kept even if the job fails. Choose more than the term plus the largest difference between the job's start
    /// times on the nodes, and less than the time between two scheduled runs.
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    pub(crate) hold: Option<Span>,
    /// Exit with 69 if the program would get no cgroup
    #[arg(long)]
    pub(crate) require_cgroup: bool,
    /// Print only warnings and errors
    #[arg(long, short)]
    pub(crate) quiet: bool,
    /// The program and its arguments
    #[arg(last = true, required = true)]
    pub(crate) program: Vec<OsString>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    Text,
    Json,
}

#[derive(Debug, clap::Args)]
pub(crate) struct StatusArgs {
    /// Show only this role
    #[arg(value_parser = parse_role)]
    pub(crate) role: Option<RoleName>,
    /// First wait until this node's service can be restarted without stopping a program
    #[arg(long)]
    pub(crate) wait_restartable: bool,
    /// Exit with 1 if that wait takes longer than this
    #[arg(long, value_name = "TIME", value_parser = parse_time, requires = "wait_restartable")]
    pub(crate) timeout: Option<Span>,
    /// The form of the output
    #[arg(long, value_enum, default_value = "text")]
    pub(crate) format: Format,
}

#[derive(Debug, clap::Args)]
pub(crate) struct WatchArgs {
    /// The name of the role
    #[arg(value_parser = parse_role)]
    pub(crate) role: RoleName,
    /// The form of the output; JSON has one object on each line
    #[arg(long, value_enum, default_value = "text")]
    pub(crate) format: Format,
}

#[derive(Debug, clap::Args)]
pub(crate) struct MoveArgs {
    /// The name of the role
    #[arg(value_parser = parse_role)]
    pub(crate) role: RoleName,
    /// The node that is to lead it
    #[arg(value_name = "NODE")]
    pub(crate) target: String,
}

#[derive(Debug, clap::Args)]
pub(crate) struct DrainArgs {
    /// The node to drain
    #[arg(value_name = "NODE")]
    pub(crate) target: String,
    /// Let the node's programs lead again
    #[arg(long)]
    pub(crate) undo: bool,
}

#[derive(Debug, clap::Args)]
pub(crate) struct ExportArgs {
    /// The folder to create
    pub(crate) out: PathBuf,
}

#[derive(Debug, clap::Args)]
pub(crate) struct LaunchArgs {
    /// A `LaunchOrder` as JSON.
    pub(crate) order: String,
    #[arg(last = true, required = true)]
    pub(crate) program: Vec<OsString>,
}

/// Parses the name of a role. Control characters are refused, because they could forge lines of a log.
pub(crate) fn parse_role(name: &str) -> Result<RoleName, String> {
    if name.contains(char::is_control) {
        return Err("expected a name without control characters".to_owned());
    }
    RoleName::new(name)
        .ok_or_else(|| format!("found {} bytes, expected 1 to {}", name.len(), RoleName::MAX_BYTES))
}

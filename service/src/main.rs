//! `regent`: runs exactly one instance of a program in a cluster of Linux computers.
//!
//! The election is that of `interregnum_core::leadership`, unchanged from the simulator. `regent serve` runs its service,
//! and each `regent lead` one of its clients. This crate adds the processes around them.
//!
//! | module | holds |
//! | --- | --- |
//! | `args`, `exit`, `log` | the command line, exit codes, and lines for the operator |
//! | `settings`, `cluster`, `address`, `init` | `cluster.toml` and the folders of the nodes, and their creation |
//! | `roster`, `members` | the members and removed nodes, and the command that changes them |
//! | `election` | the configuration of the machines, which follows from the term |
//! | `protocol`, `socket` | the messages on a node's local socket, and their transport |
//! | `peers` | requests to the services of other nodes |
//! | `cgroup`, `procfs` | the kernel's view of a program's processes |
//! | `program_file` | what a node remembers of its programs and of the members |
//! | `serve` | the service of a node |
//! | `lead` | waits for a role, runs the program, and kills it in time |
//! | `operator` | `status`, `watch`, `move` and `drain` |
//! | `export` | converts recordings for `interregnum judge` |

#![forbid(unsafe_code)]

use std::process::ExitCode;

cfg_select! {
    target_os = "linux" => {
        mod address;
        mod args;
        mod cgroup;
        mod cluster;
        mod election;
        mod exit;
        mod export;
        mod init;
        mod lead;
        mod log;
        mod members;
        mod operator;
        mod peers;
        mod procfs;
        mod program_file;
        mod protocol;
        mod roster;
        mod serve;
        mod settings;
        mod socket;
    }
    _ => {}
}

#[cfg(target_os = "linux")]
fn main() -> ExitCode {
    use args::{Args, Subcommand};
    let Args { place, command } = clap::Parser::parse();
    let result = match command {
        Subcommand::Init(args) => init::init(&place, &args),
        Subcommand::Join(args) => init::join(&place, &args),
        Subcommand::Members(args) => members::members(&place, &args),
        Subcommand::Serve(args) => serve::serve(&place, &args),
        Subcommand::Lead(args) => lead::lead(&place, &args),
        Subcommand::Status(args) => operator::status(&place, &args),
        Subcommand::Watch(args) => operator::watch(&place, &args),
        Subcommand::Move(args) => operator::move_role(&place, &args),
        Subcommand::Drain(args) => operator::drain(&place, &args),
        Subcommand::Export(args) => export::export(&place, &args),
        Subcommand::Guard => lead::guard(),
        Subcommand::Launch(args) => lead::launch(&args),
    };
    ExitCode::from(result.unwrap_or_else(|failure| {
        log::note(&failure.message);
        failure.code
    }))
}

#[cfg(not(target_os = "linux"))]
fn main() -> ExitCode {
    eprintln!("regent: this program runs only on Linux");
    ExitCode::FAILURE
}

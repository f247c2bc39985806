//! The file of `--programs`, as it is written.

use interregnum_sim::scenario::Duration;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The servers of a cluster, and the client that talks to them. Commands, values of the environment and texts of files can have
/// placeholders such as `{host}`, `{address}` and `{here}`.
#[derive(Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(title = "Interregnum programs")]
pub(super) struct ProgramsFile {
    /// The address of the JSON schema, for editors.
    #[serde(rename = "$schema", default, skip_serializing)]
    #[expect(dead_code, reason = "only editors read it")]
    schema: Option<String>,
    /// The version of the file format. It must be 1.
    #[schemars(range(min = 1, max = 1))]
    version: u32,
    /// The kinds of servers. Their nodes are numbered in this order, from 0.
    #[schemars(length(min = 1))]
    pub(super) servers: Vec<Server>,
    /// The program that performs the requests of the workload. Its nodes come after those of the servers.
    pub(super) client: Client,
}

/// Defines a struct that has the fields of each program after its own. Serde's `flatten` would lose the places of mistakes.
macro_rules! with_program_fields {
    ($(#[$meta:meta])* struct $Name:ident { $($own:tt)* }) => {
        $(#[$meta])*
        #[derive(Debug, Deserialize, Serialize, JsonSchema)]
        #[serde(deny_unknown_fields)]
        pub(super) struct $Name {
            $($own)*
            /// The program and its arguments. The program is a name in `PATH`, a path, or one of the `files`. No shell reads them.
            #[schemars(length(min = 1))]
            command: Vec<String>,
            /// Variables of the environment. It otherwise has little more than `PATH` and `HOME`.
            #[serde(default)]
            env: BTreeMap<String, String>,
            /// The texts of files that are on the disk before the first start, by their paths. Relative paths begin in the
            /// working folder, `/home/node`. A text that begins with `#!` is executable.
            #[serde(default)]
            files: BTreeMap<String, String>,
            /// Real files and folders that the node can read, each after the path at which it sees them.
            #[serde(default)]
            mounts: BTreeMap<String, String>,
            /// The number of processors that the program is told about.
            #[serde(default = "one")]
            #[schemars(range(min = 1, max = 64))]
            processors: u8,
        }

        impl $Name {
            pub(super) const fn program_fields(&self) -> ProgramFields<'_> {
                let Self { command, env, files, mounts, processors, .. } = self;
                ProgramFields { command, env, files, mounts, processors: *processors }
            }
        }
    };
}

with_program_fields! {
    /// The nodes that run the same server.
    struct Server {
        /// The name of the kind, such as `db`. The nodes then have the host names `db-0`, `db-1` and so on.
        pub(super) name: String,
        /// The number of nodes.
        #[serde(default = "one")]
        #[schemars(range(min = 1, max = 100))]
        pub(super) count: u8,
        /// A regular expression. Clients and faults begin when each server has printed a line with it. Each start should print
        /// that line, because a healed server must be ready again after the faults.
        #[serde(default)]
        pub(super) ready_when_prints: Option<String>,
        /// The time within which a server must print the line of `ready_when_prints`. The default is 60 seconds.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub(super) ready_within: Option<Duration>,
        /// The time after which a server without `ready_when_prints` counts as ready. The default is three seconds.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub(super) ready_after: Option<Duration>,
        /// True if faults and clients do not wait until this server is ready, so that faults can hit its first start.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub(super) faults_at_start: bool,
        /// Roles such as `leader`, by their names. Faults aim at them, and reports show them.
        #[serde(default)]
        pub(super) roles: BTreeMap<String, RoleLines>,
        /// True if the server may exit, and is then started again after a second. Otherwise an exit fails the run.
        #[serde(default)]
        pub(super) restarted: bool,
        /// True if a power failure may leave any state of the files that POSIX allows, and not only those of Linux.
        #[serde(default)]
        pub(super) posix_files: bool,
        /// The number of these nodes that suffice to serve clients. The others may stay broken after the faults. By default, all
        /// nodes are healed.
        #[serde(default)]
        #[schemars(range(min = 1))]
        pub(super) needs: Option<u8>,
    }
}

with_program_fields! {
    /// A program that reads one request from each line of its standard input, and prints the reply as one line.
    struct Client {
        /// The number of clients. Each has a node of its own.
        #[serde(default = "three")]
        #[schemars(range(min = 1, max = 100))]
        pub(super) count: u8,
    }
}

/// The printed lines that tell when a node has a role.
#[derive(Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct RoleLines {
    /// A regular expression for the line with which the role begins.
    pub(super) begins: String,
    /// A regular expression for the line with which it ends. It also ends when the program does.
    pub(super) ends: String,
}

/// The fields that servers and clients share.
#[derive(Clone, Copy)]
pub(super) struct ProgramFields<'f> {
    pub(super) command: &'f Vec<String>,
    pub(super) env: &'f BTreeMap<String, String>,
    pub(super) files: &'f BTreeMap<String, String>,
    pub(super) mounts: &'f BTreeMap<String, String>,
    pub(super) processors: u8,
}

const fn one() -> u8 {
    1
}

const fn three() -> u8 {
    3
}

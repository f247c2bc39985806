//! The file of `--programs`, as it is written.

use interregnum_sim::check::transactions::IsolationModel;
use interregnum_sim::scenario::{ChaosKind, Duration};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The servers of a cluster, and the client that talks to them. Commands, values of the environment and texts of files can have
/// placeholders such as `{host}`, `{address}` and `{here}`.
#[derive(Deserialize, Serialize, JsonSchema)]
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
    /// The program that performs the requests of a workload. Its nodes come after those of the servers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) client: Option<Client>,
    /// The workload of the client if the command line or a scenario names none, such as `lin-kv`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) workload: Option<String>,
    /// The isolation that the servers promise for `txn-list-append`, if the command line or a scenario names none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) model: Option<IsolationModel>,
    /// Checks, load and tasks of an operator. They run on the last node, of which faults hit only the links.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) commands: Option<CommandNode>,
    /// The cluster runs for this long after its `first_` command. All its files are then synced, and the faults begin.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) settles_for: Option<Duration>,
    /// Judges service by stricter rules. Enough healthy servers must serve within this time, also while others fail. And this long
    /// after its faults, the cluster must be nearly as good as a fresh one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) recovers_fully: Option<Duration>,
    /// Counts of servers that suffice to serve and that span kinds, such as one of a primary and its standby.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) needs: Vec<SharedNeed>,
    /// Regular expressions for the messages of failures. A run with such a failure is inconclusive, and is not reduced.
    /// They are also matched against the lines of the failed program's last second.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) known_failures: Vec<String>,
}

/// A number of servers of several kinds. None of these kinds needs a server besides, unless it has its own `needs`.
#[derive(Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct SharedNeed {
    /// The number of servers.
    #[schemars(range(min = 1))]
    pub(super) count: u8,
    /// The names of the kinds.
    #[schemars(length(min = 1))]
    pub(super) among: Vec<String>,
}

impl ProgramsFile {
    /// Returns true if the kind has several servers, and nothing says how many of them are enough.
    pub(super) fn lacks_needs(&self, server: &Server) -> bool {
        let is_shared = self.needs.iter().any(|need| need.among.contains(&server.name));
        server.count > 1 && server.needs.is_none() && !is_shared
    }
}

/// The word `all`, or a list of kinds of faults.
#[derive(Deserialize, Serialize, JsonSchema)]
#[serde(untagged, expecting = "expected \"all\", or a list of kinds of faults")]
pub(super) enum SparedFrom {
    Word(#[schemars(regex(pattern = "^all$"))] String),
    Kinds(#[schemars(with = "Vec<ChaosKind>")] Vec<String>),
}

/// Defines a struct that has the fields of each program after its own. Serde's `flatten` would lose the places of mistakes.
macro_rules! with_program_fields {
    ($(#[$meta:meta])* struct $Name:ident { $($own:tt)* } $(#[$command_meta:meta])* command) => {
        $(#[$meta])*
        #[derive(Deserialize, Serialize, JsonSchema)]
        #[serde(deny_unknown_fields)]
        pub(super) struct $Name {
            $($own)*
            $(#[$command_meta])*
            command: Vec<String>,
            /// Variables of the environment. It otherwise has little more than `PATH` and `HOME`.
            #[serde(default)]
            env: BTreeMap<String, String>,
            /// The texts of files that are on the disk before the first start, by their paths. Relative paths begin in the
            /// working folder. A text that begins with `#!` is executable.
            #[serde(default)]
            files: BTreeMap<String, String>,
            /// Real files and folders that the node can read, each after the path at which it sees them.
            #[serde(default)]
            mounts: BTreeMap<String, String>,
            /// The number of processors that the program is told about.
            #[serde(default = "one")]
            #[schemars(range(min = 1, max = 64))]
            processors: u8,
            /// A real folder that the node sees in place of the system files of this computer, such as an unpacked image.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            root: Option<String>,
            /// The simulated user, as in `postgres` or `999:999`. The default is `root` with a root folder, and `node` otherwise.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            user: Option<String>,
            /// The working folder. The default is `/home/node`.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            working_folder: Option<String>,
            /// True if the program sees the real processor, and not the same one on each computer.
            #[serde(default, skip_serializing_if = "std::ops::Not::not")]
            real_processor: bool,
        }

        impl $Name {
            pub(super) fn program_fields(&self) -> ProgramFields<'_> {
                ProgramFields {
                    command: &self.command,
                    env: &self.env,
                    files: &self.files,
                    mounts: &self.mounts,
                    processors: self.processors,
                    root: self.root.as_deref(),
                    user: self.user.as_deref(),
                    working_folder: self.working_folder.as_deref(),
                    real_processor: self.real_processor,
                }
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
        /// The time within which a server must show that it is ready. The default is 60 seconds.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub(super) ready_within: Option<Duration>,
        /// The time after which a server without a field `ready_when_…` counts as ready. The default is three seconds.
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
        /// nodes are healed. It can be 0.
        #[serde(default)]
        pub(super) needs: Option<u8>,
        /// A port of TCP. The server is ready when it listens there.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(range(min = 1))]
        pub(super) ready_when_listens: Option<u16>,
        /// True if the server is ready when it reports `setup_complete`, as the SDKs of Antithesis can.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub(super) ready_when_setup_completes: bool,
        /// Regular expressions. A line with one of them fails the run.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub(super) never_prints: Vec<String>,
        /// Regular expressions. The story of a run tells the lines with one of them.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub(super) story_lines: Vec<String>,
        /// Further host names of each node, such as `etcd{index}`.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub(super) host_names: Vec<String>,
        /// A program and its arguments, such as `initdb`. It runs once, without other nodes, and its files are durable.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub(super) prepare: Vec<String>,
        /// The first start waits until these earlier kinds have been ready, and these commands have succeeded.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub(super) waits_for: Vec<String>,
        /// The first start comes this long after the faults have begun.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub(super) starts_after: Option<Duration>,
        /// The command that removes these nodes from their cluster. They may exit once it has begun, and are stopped for good
        /// once it has succeeded.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub(super) leaves_with: Option<String>,
        /// Random faults of these kinds never hit these nodes or their links. Use it for a mock, or for a dependency that is not
        /// under test.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub(super) spared_from: Option<SparedFrom>,
        /// Patterns of files that a power failure never damages, such as `data/VERSION`.
        /// A folder stands for all its files. Creating or renaming such a file also makes all earlier changes of names durable.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub(super) durable_files: Vec<String>,
        /// Commands that run on these nodes, beside their files.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub(super) commands: Option<ServerCommands>,
        /// The changes with which a node runs after its first restart.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub(super) upgrade: Option<Variant>,
        /// The changes that plant each bug, by its name. `interregnum audit` requires that a check catches it.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        pub(super) planted_bugs: BTreeMap<String, Variant>,
    }
    /// The program and its arguments. The program is a name in `PATH`, a path, or one of the `files`. No shell reads them.
    #[schemars(length(min = 1))]
    command
}

with_program_fields! {
    /// A program that reads one request from each line of its standard input, and prints the reply as one line.
    struct Client {
        /// The number of clients. Each has a node of its own.
        #[serde(default = "three")]
        #[schemars(range(min = 1, max = 100))]
        pub(super) count: u8,
    }
    /// The program and its arguments. The program is a name in `PATH`, a path, or one of the `files`. No shell reads them.
    #[schemars(length(min = 1))]
    command
}

with_program_fields! {
    /// The node that runs the commands in a folder.
    struct CommandNode {
        /// The folder of the executables. The beginning of each name says when it runs, such as `parallel_driver_` or `finally_`.
        pub(super) folder: String,
        /// The time within which a command must end. During the faults, it counts from their end. The default is 60 seconds.
        #[serde(default)]
        pub(super) ends_within: Option<Duration>,
        /// The time within which the entry point must be ready. The default is 60 seconds.
        #[serde(default)]
        pub(super) ready_within: Option<Duration>,
    }
    /// An entry point and its arguments. Commands and faults wait until it reports `setup_complete`, or exits with status 0.
    #[serde(default)]
    command
}

/// The commands of a server. They have its environment and its files.
#[derive(Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ServerCommands {
    /// The folder of the executables.
    pub(super) folder: String,
    /// The time within which a command must end. During the faults, it counts from their end. The default is 60 seconds.
    #[serde(default)]
    pub(super) ends_within: Option<Duration>,
}

/// A server that differs from another one in these fields.
#[derive(Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Variant {
    /// Another program and its arguments.
    #[serde(default)]
    pub(super) command: Option<Vec<String>>,
    /// Another root folder, such as that of a newer image.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) root: Option<String>,
    /// Further variables of the environment, or other values.
    #[serde(default)]
    pub(super) env: BTreeMap<String, String>,
    /// Further files, or other texts.
    #[serde(default)]
    pub(super) files: BTreeMap<String, String>,
}

/// The printed lines that tell when a node has a role.
#[derive(Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct RoleLines {
    /// A regular expression for the line with which the role begins.
    /// A line that also matches `ends` ends the role.
    pub(super) begins: String,
    /// A regular expression for the line with which it ends. It also ends when the program does. Only a role with
    /// `expires_after` can do without it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) ends: Option<String>,
    /// The role also ends this long after the last line that matches `begins`. Use it for a lease that runs out silently.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) expires_after: Option<Duration>,
    /// True if no two nodes may take the role with the same text in the first group of `begins`. Without a group, no two running
    /// nodes may have it at once.
    /// A paused node cannot print that it has lost its role, so it does not count. After the pause, it is excused for at most as
    /// long again as the pause has lasted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) unique: bool,
    /// The time for which two nodes may have a unique role without a group at once.
    /// A renewal does not begin this time again. A node renews its role if it takes it back within `expires_after` or a tenth of
    /// `overlap`, whichever is longer, and at most within `overlap`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) overlap: Option<Duration>,
    /// The time after the faults within which a node must have the role. With `recovers_fully`, it also holds while the faults
    /// do not change and enough nodes run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) required_within: Option<Duration>,
}

/// The fields that all programs share.
#[derive(Clone, Copy)]
pub(super) struct ProgramFields<'f> {
    pub(super) command: &'f Vec<String>,
    pub(super) env: &'f BTreeMap<String, String>,
    pub(super) files: &'f BTreeMap<String, String>,
    pub(super) mounts: &'f BTreeMap<String, String>,
    pub(super) processors: u8,
    pub(super) root: Option<&'f str>,
    pub(super) user: Option<&'f str>,
    pub(super) working_folder: Option<&'f str>,
    pub(super) real_processor: bool,
}

const fn one() -> u8 {
    1
}

const fn three() -> u8 {
    3
}

//! The options of `interregnum new`.

use clap::{Args as ClapArgs, ValueEnum};
use std::path::PathBuf;

#[derive(Debug, ClapArgs)]
pub(crate) struct NewArgs {
    /// The folder to create, with any missing parent folders. For a crate, its last part becomes the name of the protocol.
    /// The other templates can also go into an empty folder, such as `.`. Existing files are never changed.
    #[arg(value_name = "FOLDER")]
    pub(crate) path: PathBuf,
    /// The source of Interregnum that a crate depends on, and that the workflows install: a folder or the URL of a git
    /// repository. With a URL, they work on any computer. Default: the folder from which this command was built. The
    /// workflows then install from the origin of that clone.
    #[arg(long, value_name = "DIR|URL")]
    pub(crate) source: Option<String>,
    /// The protocol or the example to begin with.
    #[arg(long, value_name = "NAME", default_value = "short")]
    pub(crate) template: Template,
}

/// A crate or an example that the command can write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Template {
    /// A register and its test in one file. Begin here.
    Short,
    /// A leader copies a value to a majority, and another node replaces it if it fails. It implements `System`.
    Leader,
    /// Every node can write a value to a majority. There is no leader. It implements `System`.
    Register,
    /// Two scenario files, and workflows that test them on every push and every night. It needs no Rust.
    Scenarios,
    /// Three real nodes of etcd, and a client in Python. It needs no Rust.
    Etcd,
    /// Real nodes of Redis with sentinels, and a client in Python. It needs no Rust.
    Redis,
    /// Three real nodes of NATS JetStream, and a client in Python. It needs no Rust.
    Nats,
    /// Two real nodes of PostgreSQL under Patroni, a client and a switchover in Python. It needs no Rust.
    Patroni,
    /// A web service in Python with PostgreSQL, a queue in Redis, a worker and a mock. It needs no Rust.
    Backend,
    /// The transactions of a real PostgreSQL, with a client in Python. It needs no Rust.
    Postgres,
    /// The transactions of a real MariaDB, with a client in Python. It needs no Rust.
    Mariadb,
    /// Three candidates in Python that elect a leader over Redis, and a store that checks fencing tokens. It needs no Rust.
    Election,
    /// A training job of PyTorch on two nodes, whose result must not change under faults. It needs no Rust and no GPU.
    Torchrun,
}

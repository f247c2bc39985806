//! A key-value server that three nodes replicate with Raft, and its client.
//!
//! `kv server INDEX HOST,HOST,HOST` runs a node, and `kv client` runs a client for the workload `lin-kv`.
//! The server has no snapshots and no changes of members, because a run lasts only about a minute.

mod bugs;
mod client;
mod connection;
mod election;
mod log;
mod message;
mod node;
mod replication;
mod server;
mod store;

use std::hash::{BuildHasher, RandomState};
use std::{env, io, panic, process};

fn main() -> io::Result<()> {
    // A node without one of its threads would limp on, so any panic ends the process.
    panic::set_hook(Box::new(|panic| {
        eprintln!("{panic}");
        process::abort();
    }));
    let arguments: Vec<String> = env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["client"] => client::run(),
        ["server", index, hosts] => {
            let hosts: Vec<String> = hosts.split(',').map(String::from).collect();
            server::run(index.parse().map_err(io::Error::other)?, &hosts)
        }
        _ => Err(io::Error::other("usage: kv client | kv server INDEX HOST,HOST,HOST")),
    }
}

/// Returns a random number below `limit`. The keys of a hasher are the only randomness in `std`.
fn random_below(limit: u64) -> u64 {
    RandomState::new().hash_one(()) % limit
}

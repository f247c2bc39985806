//! Runs a node of the protocol on a real computer, and a client that calls it.
//!
//! The parts that depend on the protocol are in `hosting.rs`.

use crate::hosting::{configure, read_reply};
use crate::protocol::Request;
use interregnum_core::encoded::encode;
use interregnum_core::{CallId, NodeId, ProcessId};
use interregnum_host::{Client, ClusterSettings, DataFolder, Identity, Keys, Node, random_number};
use std::error::Error;
use std::net::SocketAddr;
use std::path::Path;
use std::str::FromStr;
use std::sync::mpsc::channel;
use std::time::Duration;

/// The number of the cluster. It is the same on all nodes, and differs from that of any other cluster.
const CLUSTER: u64 = 1;

/// Runs the subcommand after `node` on the command line.
pub(crate) fn run(args: &[String]) -> Result<(), Box<dyn Error>> {
    match &args.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["key", file] => drop(Keys::create(Path::new(file))?),
        ["create", folder, number] => {
            let process = ProcessId::main(NodeId(parse(number, "the number of a node")?));
            DataFolder::create(Path::new(folder), Identity { cluster: CLUSTER, process }, &[])?;
        }
        ["run", folder, key, nodes @ ..] => {
            let nodes = addresses(nodes)?;
            let folder = DataFolder::open(Path::new(folder))?;
            let machine = configure(folder.identity().process.node, u8::try_from(nodes.len())?);
            let cluster = ClusterSettings {
                processes: ClusterSettings::one_each(nodes),
                keys: Keys::read(Path::new(key))?,
                recording_limit: 256 << 20,
            };
            let node = Node::new(machine, folder, cluster)?;
            return Err(node.run()?.into());
        }
        ["write", value, key, nodes @ ..] if !nodes.is_empty() => {
            let nodes = addresses(nodes)?;
            println!(
                "{}",
                write_value(&nodes, &Keys::read(Path::new(key))?, parse(value, "a number")?)?
            );
        }
        _ => {
            return Err(
                "node key FILE | create DIR N | run DIR KEY NODES... | write VALUE KEY NODES..."
                    .into(),
            );
        }
    }
    Ok(())
}

fn parse<T: FromStr>(argument: &str, expected: &str) -> Result<T, String> {
    argument.parse().map_err(|_| format!("found `{argument}`, expected {expected}"))
}

fn addresses(nodes: &[&str]) -> Result<Vec<SocketAddr>, String> {
    nodes.iter().map(|node| parse(node, "an address such as 10.0.0.1:7400")).collect()
}

/// Writes a value through one of the nodes. Retries until a node has done it, so the value may be written more than once.
fn write_value(nodes: &[SocketAddr], keys: &Keys, value: u64) -> Result<u64, Box<dyn Error>> {
    let request = encode(&Request::Write(value))?;
    // A random number, so that no other client has the same.
    let client = random_number()? << 32;
    let mut node = 0;
    for number in 1.. {
        let (reply_sender, replies) = channel();
        let connection = Client::new(nodes[node], CLUSTER, keys.clone(), move |_, reply| {
            // Only the first reply is received.
            let _ = reply_sender.send(read_reply(reply));
        });
        // If too many calls are waiting, this one is dropped and the loop retries.
        let _ = connection.call(CallId(client | number), &request);
        node = match replies.recv_timeout(Duration::from_secs(1)) {
            Ok(Some(Ok(written))) => return Ok(written),
            Ok(Some(Err(leader))) if leader.index() != node => leader.index() % nodes.len(),
            // The node is down, or there is no leader yet.
            _ => {
                std::thread::park_timeout(Duration::from_millis(100));
                (node + 1) % nodes.len()
            }
        };
    }
    Err("no numbers are left".into())
}

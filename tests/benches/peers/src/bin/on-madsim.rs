//! Runs the programs on madsim.

#[path = "../programs.rs"]
mod programs;

use madsim::net::{TcpListener, TcpStream};
use madsim::{runtime::Runtime, task::spawn, time::sleep};
use programs::{LATENCY, NODES, Work, address, node};
use std::time::{Duration, Instant};

fn run(work: Work, seed: u64) {
    let mut config = madsim::Config::default();
    config.net.send_latency = LATENCY..LATENCY + Duration::from_nanos(1);
    let runtime = Runtime::with_seed_and_config(seed, config);
    let start = |own| runtime.create_node().ip(address(own)).build().spawn(node(own, work));
    let tasks = Vec::from_iter((0..NODES).map(start));
    runtime.block_on(async {
        for task in tasks {
            task.await.unwrap().unwrap();
        }
    });
}

fn main() {
    programs::measure(|work| move |seed| run(work, seed));
}

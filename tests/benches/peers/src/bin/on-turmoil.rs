//! Runs the programs on turmoil, with its default tick of 1 ms.

#[path = "../programs.rs"]
mod programs;

use programs::{LATENCY, NODES, Work, address, node};
use std::time::Duration;
use tokio::{spawn, time::Instant, time::sleep};
use turmoil::net::{TcpListener, TcpStream};

fn run(work: Work, seed: u64) {
    let mut builder = turmoil::Builder::new();
    builder.min_message_latency(LATENCY).max_message_latency(LATENCY);
    let mut simulation =
        builder.rng_seed(seed).simulation_duration(Duration::from_hours(1)).build();
    for own in 0..NODES {
        simulation.client(address(own), async move { Ok(node(own, work).await?) });
    }
    simulation.run().unwrap();
}

fn main() {
    programs::measure(|work| move |seed| run(work, seed));
}

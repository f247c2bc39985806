//! Runs the programs on Interregnum.

#[path = "../programs.rs"]
mod programs;

use interregnum_tokio::prelude::*;
use programs::{LATENCY, NODES};
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::{spawn, time::Instant, time::sleep};

fn span(time: Duration) -> Span {
    Span::nanos(time.as_nanos().try_into().unwrap())
}

fn main() {
    programs::measure(|work| {
        let main = move |node: Node<bool>| async move {
            programs::node(node.id().0, work).await.map(|()| node.show(|is_done| *is_done = true))
        };
        let shortest = span((2 * LATENCY + work.pause) * work.rounds);
        let mut scenario = None;
        let test = Tokio::nodes(NODES, main)
            .needs_all_nodes()
            .random_faults([])
            .lasting(shortest)
            .eventually("done", shortest, |cluster| cluster.all(|is_done| **is_done))
            .edit_scenario(move |own| {
                let delay = &mut own.network.delay;
                delay.min.0 = span(LATENCY);
                delay.mean = delay.min;
                delay.max = Some(delay.min);
                scenario = Some(own.clone());
            });
        let prepared = register(test).prepare(&scenario.unwrap()).unwrap();
        move |seed| assert!(prepared.run(seed).violation.is_none())
    });
}

//! Compares an hour of a job of 8 nodes with one of 128. Linear growth would be a factor of 16.

use crate::{ROUNDS, measure, median, prepare};
use serde_json::json;

pub(crate) fn compare() {
    let prepared = [8, 128].map(|nodes| {
        let scenario = json!({
            "version": 1, "system": "recovery", "cluster": { "nodes": nodes }, "duration": "1h",
            "settings": { "ranks": nodes - nodes / 8, "step": "1m", "beat": "5s", "checkpoint_every": 10, "task": 10 },
            "workload": { "clients": 1, "pause": "1m" },
        });
        (128 / nodes, prepare(&scenario))
    });
    let mut event_counts = [0; 2];
    let mut ratios = Vec::new();
    for _ in 0..ROUNDS {
        let [small, large] = prepared.each_ref().map(|(run_count, prepared)| {
            let (events, rate) = measure(|| (0..*run_count).map(|_| prepared.run(1).events).sum());
            (events / run_count, rate)
        });
        event_counts = [small.0, large.0];
        ratios.push(100 * large.0 * small.1 / (small.0 * large.1).max(1));
    }
    let [small, large] = event_counts;
    let percent = median(ratios.into_iter());
    println!("An hour of a job has {small} events with 8 nodes, and {large} with 128.");
    println!("With 128 nodes, it takes {percent} % of the CPU time of 8 nodes.");
}

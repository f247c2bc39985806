//! Lets clients only read, or be silent, for some periods. These do not depend on the other faults, so they meet any outage.

use super::script::Script;
use crate::cluster::rng::SeededRng;
use crate::plan::FaultList;
use crate::plan::cluster_info::ClusterInfo;
use crate::scenario::{ChaosKind, Fault, Target};
use interregnum_core::Span;

/// Returns the faults of one run. Most runs get none, unless the scenario names this kind.
pub(in crate::plan) fn random_faults(cluster: &ClusterInfo<'_>, mut rng: SeededRng) -> FaultList {
    let is_requested = cluster.requested_kinds.contains(&ChaosKind::ReadsOnly);
    if !rng.chance(cluster.odds.reading_clients) && !is_requested {
        return Vec::new();
    }
    let whole_run = cluster.chaos_length;
    let longest = whole_run.mul_div_floor(1, 4).max(Span::micros(1));
    let mut script = Script { cluster, rng, longest, now: Span::ZERO, faults: Vec::new() };
    if cluster.client_count > 1 && script.percent(50) {
        // This client stays with a deposed leader that still answers reads, while the others write to its successor.
        let client = Target::client(script.up_to(cluster.client_count) - 1);
        script.add(Fault::reads_only(client), whole_run);
        if script.percent(50) {
            return script.faults;
        }
    }
    loop {
        let writing_time = script.long().max(Span::micros(1));
        script.wait(writing_time);
        if script.now >= whole_run {
            return script.faults;
        }
        let reading_time = script.long().max(Span::micros(1));
        script.add(Fault::reads_only(Target::All), reading_time);
        script.wait(reading_time);
    }
}

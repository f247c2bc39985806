//! The times that suit real programs, and the rests of their threads.

use super::script::{Script, holder_of};
use crate::cluster::rng::SeededRng;
use crate::plan::FaultList;
use crate::plan::cluster_info::ClusterInfo;
use crate::scenario::Fault;
use interregnum_core::Span;

/// Chooses the pace of episodes. The shorter times suit fast elections. With the longer ones, half of the long faults outlast
/// a failover.
pub(super) fn random_longest_time(cluster: &ClusterInfo<'_>, rng: &mut SeededRng) -> Span {
    let failover = cluster.survey.failover_time.unwrap_or(Span::secs(1));
    failover.times(rng.choose(&[1, 2, 2, 3, 4, 5]).copied().unwrap_or(1))
}

/// Lets threads rest in most quarters of a run. Each of these faults chooses its own places and lengths.
pub(in crate::plan) fn random_rests(cluster: &ClusterInfo<'_>, rng: SeededRng) -> FaultList {
    let longest = cluster.chaos_length.mul_div_floor(1, 4);
    let mut script = Script { cluster, rng, longest, now: Span::ZERO, faults: Vec::new() };
    let skipped = script.up_to(8);
    for quarter in 1..=4 {
        if quarter != skipped {
            // Long rests on all servers stop the cluster. If only the leader has them, the others can depose it meanwhile.
            let target = match cluster.roles.first() {
                Some(role) if script.percent(30) => holder_of(role),
                _ => script.programs(),
            };
            script.add(Fault::thread_rests(target), longest);
        }
        script.wait(longest);
    }
    script.faults
}

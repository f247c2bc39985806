//! Generates disks that hang or cannot be read shortly before the calm phase. If such a disk is not healed, this lasts
//! until the end of the run, while its node continues to send messages. The healed nodes must serve in spite of that.

use super::cluster_info::ClusterInfo;
use crate::cluster::rng::SeededRng;
use crate::scenario::{ChaosKind, DiskErrors, DiskOperation, Fault, FaultKind, Ratio};
use interregnum_core::Span;

/// The longest time between the beginning of these faults and the calm phase.
pub(super) const LONGEST: Span = Span::secs(4);

/// Generates one fault for each node of a random minority. The faults begin at different times. In half of the runs, reads
/// fail and the disks do not hang.
///
/// Then another node also crashes. What only these nodes know must be read from the disks as soon as this is possible again.
pub(super) fn random_faults(cluster: &ClusterInfo<'_>, rng: &mut SeededRng) -> Vec<Fault> {
    let chaos_length = cluster.chaos_length;
    let reads_fail = cluster.allows(ChaosKind::DiskError) && rng.chance(Ratio::ppm(500_000));
    let mut nodes: Vec<_> = (0..cluster.member_count).collect();
    rng.shuffle(&mut nodes);
    let healthy_nodes = nodes.split_off(usize::from(cluster.member_count.saturating_sub(1) / 2));
    // Other nodes need time to notice a crash, and to start what reads the disks.
    let longest = if reads_fail { LONGEST } else { Span::secs(1) };
    // Each fault must still be active when the calm phase begins. On nodes that are not healed, it then becomes
    // permanent.
    let until_end = |fault: Fault, rng: &mut SeededRng| {
        let time_before_end = rng.between(Span::millis(1), longest).min(chaos_length);
        fault.at(chaos_length - time_before_end).lasting(time_before_end.times(2))
    };
    let hang = |node: u8| {
        let mut fault = until_end(Fault::hung_disk(node.into()), rng);
        if reads_fail {
            // If all reads fail, many nodes cannot start at all.
            let ratio = if rng.chance(Ratio::ppm(500_000)) { 1_000_000 } else { 500_000 };
            let ratio = Ratio::ppm(ratio);
            let only = Some(DiskOperation::Read);
            fault.kind =
                FaultKind::DiskError(DiskErrors { target: node.into(), ratio, only, from: None });
        }
        fault
    };
    let mut faults: Vec<_> = nodes.into_iter().map(hang).collect();
    if reads_fail && cluster.allows(ChaosKind::Crash) {
        faults.extend(healthy_nodes.first().map(|&node| until_end(Fault::crash(node.into()), rng)));
    }
    faults
}

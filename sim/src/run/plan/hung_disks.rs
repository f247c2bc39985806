//! Generates disks that hang or cannot be read shortly before the calm phase. If such a disk is not healed, this lasts
//! until the end of the run, while its node continues to send messages. The healed nodes must serve in spite of that.

use super::chaos::ClusterInfo;
use crate::cluster::rng::SeededRng;
use crate::scenario::{
    ChaosKind, Crash, DiskErrors, DiskOperation, Duration, Fault, Ratio, Target, UnavailableDisks,
};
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
    let mut nodes: Vec<_> = (0..cluster.computer_count).collect();
    rng.shuffle(&mut nodes);
    let healthy_nodes = nodes.split_off(usize::from(cluster.computer_count.saturating_sub(1) / 2));
    // Each fault must still be active when the calm phase begins. On nodes that are not healed, it then becomes
    // permanent.
    let until_end = |time_before_end: Span| Fault {
        at: Duration(chaos_length - time_before_end),
        lasts: Some(Duration(time_before_end.times(2))),
        ..Fault::default()
    };
    let target = |node| Target::Node { node, part: None };
    // Other nodes need time to notice a crash, and to start what reads the disks.
    let longest = if reads_fail { LONGEST } else { Span::secs(1) };
    let hang = |node: u8| {
        let time_before_end = rng.between(Span::millis(1), longest).min(chaos_length);
        let (target, fault) = (target(node), until_end(time_before_end));
        if reads_fail {
            // If all reads fail, many nodes cannot start at all.
            let ratio = if rng.chance(Ratio::ppm(500_000)) { 1_000_000 } else { 500_000 };
            let (ratio, only) = (Ratio::ppm(ratio), Some(DiskOperation::Read));
            let disk_error = Some(DiskErrors { target, ratio, only, from: None });
            return Fault { disk_error, ..fault };
        }
        Fault { hung_disk: Some(UnavailableDisks { target, from: None }), ..fault }
    };
    let mut faults: Vec<_> = nodes.into_iter().map(hang).collect();
    if reads_fail
        && cluster.allows(ChaosKind::Crash)
        && let Some(&node) = healthy_nodes.first()
    {
        let time_before_end = rng.between(Span::millis(1), longest).min(chaos_length);
        let crash = Some(Crash { target: target(node), after_effects: None });
        faults.push(Fault { crash, ..until_end(time_before_end) });
    }
    faults
}

//! The effects of damaged disks on Paxos: how records depend on each other, and which nodes may still vote.
//!
//! This depends only on what faults did to the disks, never on what a machine reports.

use interregnum_core::paxos::record::{FORMAT, PROMISED, SlotPurpose, VOLUME, purpose};
use interregnum_core::{DiskPlace, Machine, NodeId, NodeSet, StableHash, Volume};
use interregnum_sim::check::View;
use interregnum_sim::cluster::event::{Event, Harm};
use interregnum_sim::scenario::{ChaosKind, Scenario};
use interregnum_sim::system::{Chunk, EndOfClaims, SufficientSets};
use litemap::LiteMap;

/// Returns the chunk that a place on the disk belongs to: the records that are copies of each other. A promise is kept
/// twice, and every node keeps a copy of each log entry. A node cannot do without any of its other records.
pub(crate) fn chunk(place: DiskPlace) -> Chunk {
    if place.volume != VOLUME {
        return Chunk::Identity;
    }
    match purpose(place.slot.0) {
        SlotPurpose::Promised => Chunk::Spare { number: u8::from(place.slot.0 == 2), of: 2 },
        SlotPurpose::Entry(slot, _) | SlotPurpose::Mirrored(slot, _) => Chunk::Replicated(slot.0),
        SlotPurpose::Format
        | SlotPurpose::Pointer
        | SlotPurpose::Snapshot
        | SlotPurpose::Unused => Chunk::Identity,
    }
}

/// Returns the sets of nodes that can have a leader once they are healed: majorities of the nodes that may still vote.
///
/// A new leader must learn the entry of every slot from a majority of intact copies. If faults destroyed the copies of
/// one slot on k voters, a set therefore needs k nodes more than a majority.
///
/// Example: of five nodes, n0, n1 and n2 have accepted an entry, which is thus chosen, and n0 has lost its copy. The
/// majority of n0, n3 and n4 has no copy left. Every set of four nodes includes n1 or n2.
pub(crate) fn healable_nodes<M: Machine>(
    members: NodeSet,
    chunk: fn(DiskPlace) -> Chunk,
    view: View<'_, M>,
) -> SufficientSets {
    let mut voters = members;
    let mut damaged_copies: LiteMap<u64, NodeSet> = LiteMap::new();
    for node in members.iter() {
        // Each volume has one record in two copies.
        let mut is_lost = view.had_disk_replaced(node);
        let mut half_lost = Vec::new();
        for place in view.damaged_places(node) {
            match chunk(place) {
                Chunk::Identity => is_lost = true,
                Chunk::Spare { .. } if half_lost.contains(&place.volume) => is_lost = true,
                Chunk::Spare { .. } => half_lost.push(place.volume),
                Chunk::Replicated(slot) => {
                    damaged_copies.entry(slot).or_insert(NodeSet::EMPTY).insert(node);
                }
            }
        }
        if is_lost {
            voters.remove(node);
        }
    }
    let lost_copies =
        damaged_copies.values().map(|nodes| nodes.intersection(voters).len()).max().unwrap_or(0);
    let majority = members.len() / 2 + 1;
    if voters.len() < majority + lost_copies {
        // Some slot may stay undecided for good, whichever nodes are healed. Liveness therefore demands nothing.
        return SufficientSets { among: NodeSet::EMPTY, at_least: 0, hub: true };
    }
    // A node that reaches only a majority may miss the one copy that others lost, and may still be elected. So if any
    // copy is lost, all healed nodes must reach each other.
    SufficientSets { among: voters, at_least: majority + lost_copies, hub: lost_copies == 0 }
}

/// The ways in which the disks of a run may fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
pub(crate) enum DiskReliability {
    /// Durable records stay intact.
    Sound,
    /// Faults may destroy durable records or cause read errors.
    MayFail,
}

impl DiskReliability {
    /// Returns the kind of disks that the faults of a scenario allow.
    pub(crate) fn of(scenario: &Scenario) -> Self {
        const DISK_FAULTS: &[ChaosKind] = &[
            ChaosKind::TornWrite,
            ChaosKind::Rot,
            ChaosKind::BadSector,
            ChaosKind::DiskError,
            ChaosKind::DeadDisk,
            ChaosKind::BlankDisk,
            ChaosKind::LostWrite,
            ChaosKind::MisdirectedWrite,
            ChaosKind::StaleRead,
        ];
        if may_occur(scenario, DISK_FAULTS) { Self::MayFail } else { Self::Sound }
    }
}

/// Returns true if the scenario lists a fault of one of these kinds, or may choose one at random.
pub(crate) fn may_occur(scenario: &Scenario, kinds: &[ChaosKind]) -> bool {
    let mut listed_kinds = scenario.faults.iter().filter_map(|fault| fault.chaos_kind());
    let random_kinds = match &scenario.chaos {
        Some(chaos) => chaos.kinds.as_deref().unwrap_or(ChaosKind::GENERAL),
        None => &[],
    };
    listed_kinds.any(|kind| kinds.contains(&kind))
        || random_kinds.iter().any(|kind| kinds.contains(kind))
}

/// Returns true if a process of `node` that starts now cannot read the format record, or neither copy of its promise.
pub(crate) fn has_lost_memory<M: Machine>(view: View<'_, M>, node: NodeId, volume: Volume) -> bool {
    let can_read = |place| view.can_read(node, DiskPlace { volume, ..place });
    !can_read(FORMAT) || !PROMISED.into_iter().any(can_read)
}

/// Returns the end of all guarantees of Paxos if a disk stored or returned wrong data in a way that Paxos cannot
/// detect.
pub(crate) const fn end_of_claims<M: Machine>(event: &Event<'_, M>) -> Option<EndOfClaims> {
    const MISDIRECTED: ChaosKind = ChaosKind::MisdirectedWrite;
    let kinds: &[ChaosKind] = match event {
        Event::Damaged { harm: Harm::Lost, .. } => &[ChaosKind::LostWrite, MISDIRECTED],
        Event::Damaged { harm: Harm::Overwritten, .. } => &[MISDIRECTED],
        Event::Misread { stale: true, .. } => &[ChaosKind::StaleRead],
        _ => return None,
    };
    Some(EndOfClaims { why: "a disk lied in a way that Paxos cannot detect", kinds })
}

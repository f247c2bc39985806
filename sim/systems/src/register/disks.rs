//! The effects of damaged disks on bricks: how records depend on each other, and which bricks can still serve.
//!
//! This depends only on what faults did to the disks, never on what a machine reports.

use interregnum_core::register::record::{self, Record};
use interregnum_sim::cluster::event::Harm;
use interregnum_sim::prelude::*;
use interregnum_sim::system::{Chunk, EndOfClaims};

/// Returns the chunk that a place on the disk belongs to: the records that are copies of each other. Each block is kept
/// twice. A node cannot do without the number of its starts.
#[must_use]
pub fn chunk(place: DiskPlace) -> Chunk {
    match record::block_at(place.slot.0) {
        Some((_, number)) => Chunk::Spare { number, of: 2 },
        None => Chunk::Identity,
    }
}

/// All kinds of records.
pub const RECORD_KINDS: &[&str] = &["starts", "block"];

/// Returns the kind of a record, one of [`RECORD_KINDS`].
#[must_use]
pub const fn record_kind<V>(record: &Record<V>) -> &'static str {
    match record {
        Record::Start(_) => "starts",
        Record::Block(_) => "block",
    }
}

/// Returns the sets of bricks that can serve once they are healed: majorities of those that have lost no data.
#[must_use]
pub fn healable_nodes<M: Machine>(brick_count: u8, view: View<'_, M>) -> SufficientSets {
    let mut bricks = NodeSet::first(brick_count);
    for node in NodeId::first(brick_count) {
        let is_unreadable = |place: DiskPlace| {
            !view.can_read(node, place) && view.damaged_places(node).any(|bad| bad == place)
        };
        // A missing copy that was never written is no loss, because the block did not count yet.
        let has_lost_block = |place: DiskPlace| match record::block_at(place.slot.0) {
            None => true,
            Some((block, _)) => {
                let first = record::place(block);
                is_unreadable(first) && is_unreadable(first.offset(1))
            }
        };
        if view.had_disk_replaced(node) || view.damaged_places(node).any(has_lost_block) {
            bricks.remove(node);
        }
    }
    let majority = u32::from(brick_count) / 2 + 1;
    if bricks.len() < majority {
        // Too few bricks are left, so liveness demands nothing.
        return SufficientSets { among: NodeSet::EMPTY, at_least: 0, hub: true };
    }
    SufficientSets { among: bricks, at_least: majority, hub: true }
}

/// Returns the end of all guarantees of the register if a disk stored or returned wrong data in a way that the register
/// cannot detect.
#[must_use]
pub const fn end_of_claims<M: Machine>(event: &Event<'_, M>) -> Option<EndOfClaims> {
    const MISDIRECTED: ChaosKind = ChaosKind::MisdirectedWrite;
    let kinds: &[ChaosKind] = match event {
        Event::Damaged { harm: Harm::Lost, .. } => &[ChaosKind::LostWrite, MISDIRECTED],
        Event::Damaged { harm: Harm::Overwritten, .. } => &[MISDIRECTED],
        Event::Misread { stale: true, .. } => &[ChaosKind::StaleRead],
        _ => return None,
    };
    Some(EndOfClaims { why: "a disk lied in a way that the register cannot detect", kinds })
}

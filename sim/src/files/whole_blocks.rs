//! Keeps a power failure from tearing the first write to a block.

use crate::files::content::BLOCK_BYTES;
use crate::files::records::{Body, Record, SECTOR_BYTES};
use std::collections::{BTreeMap, BTreeSet};

/// Marks further unsynced changes as lost, so that the first write to a block survives whole or not at all, and so that a file
/// never ends in a block that was not written. Linux maps a block into its file only after it is written. Each change has its
/// record, or `None` if it is an erasure.
pub fn lose_whole_blocks(changes: &[Option<Record>], is_lost: &mut [bool]) {
    let mut lost_blocks = BTreeSet::new();
    for (record, is_lost) in changes.iter().zip(&*is_lost) {
        if let Some(Record { body: Body::Data { file, changed, maps_block: true, .. }, .. }) =
            record
            && *is_lost
        {
            lost_blocks.insert((*file, changed.start / BLOCK_BYTES));
        }
    }
    for (record, is_lost) in changes.iter().zip(&mut *is_lost) {
        let needed_block = match record.as_ref().map(|record| &record.body) {
            Some(Body::Data { file, changed, .. }) => (*file, changed.start / BLOCK_BYTES),
            Some(Body::Length { file, size, .. }) if size.length > size.appended_from => {
                (*file, (size.length - 1) / BLOCK_BYTES)
            }
            _ => continue,
        };
        *is_lost |= lost_blocks.contains(&needed_block);
    }
    lose_blocks_of_lost_truncations(changes, is_lost);
}

/// A truncation can end a file within a hole. If it is lost, so is the part of a later write that lies beyond it. The part
/// before it is in the same new block, and must not survive alone.
fn lose_blocks_of_lost_truncations(changes: &[Option<Record>], is_lost: &mut [bool]) {
    // A record of length includes all earlier truncations.
    let mut kept_through = BTreeMap::new();
    for (record, is_lost) in changes.iter().zip(&*is_lost) {
        if let Some(Record { serial, body: Body::Length { file, .. }, .. }) = record
            && !*is_lost
        {
            kept_through.insert(*file, *serial);
        }
    }
    let mut lost_cuts = BTreeSet::new();
    let mut lost_blocks = BTreeSet::new();
    for (record, is_lost) in changes.iter().zip(is_lost) {
        let Some(Record { serial, body, .. }) = record else { continue };
        match body {
            Body::Length { file, size, top_layer } => {
                let cut = top_layer.first_sector * SECTOR_BYTES;
                let is_undone = size.resized_at == *serial && kept_through.get(file) < Some(serial);
                if is_undone && !cut.is_multiple_of(BLOCK_BYTES) {
                    lost_cuts.insert((*file, cut / BLOCK_BYTES));
                }
            }
            Body::Data { file, changed, maps_block, .. } => {
                let block = (*file, changed.start / BLOCK_BYTES);
                if *maps_block && lost_cuts.contains(&block) {
                    lost_blocks.insert(block);
                }
                *is_lost |= lost_blocks.contains(&block);
            }
            Body::Names { .. } | Body::NameCopies(_) => {}
        }
    }
}

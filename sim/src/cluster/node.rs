//! A node: its clocks, its volumes and its watchdog.

use super::clock_faults::NodeClocks;
use super::disk_content::{ChangeKind, DiskChange, StoredRecord};
use super::grow_to;
use super::storage::Storage;
use crate::cluster::clock::{Clock, TrueTime};
use interregnum_core::{DiskPlace, Machine, ProcessId, Span, Volume};
use std::collections::BTreeSet;

/// A computer or a shared disk.
pub(super) struct Node<M: Machine> {
    pub(super) clocks: NodeClocks,
    /// The volumes of the node's disk. A shared disk has one.
    pub(super) volumes: Vec<Storage<M::Record>>,
    /// The faults that keep a shared disk off the network. Always empty for other nodes.
    pub(super) faults_keeping_disk_down: BTreeSet<u32>,
    pub(super) power_failure_count: u32,
    /// True if the disk was ever replaced by a blank one.
    pub(super) has_replaced_disk: bool,
    /// Changes whenever the watchdog is set or disabled, so that an earlier expiry has no effect.
    pub(super) watchdog_generation: u16,
    /// The true time at which the watchdog goes off.
    pub(super) watchdog_due: Option<TrueTime>,
    /// The time left on the watchdog while the node's clock stands still.
    pub(super) watchdog_time_left: Option<Span>,
    pub(super) first_process: usize,
    pub(super) process_count: usize,
}

impl<M: Machine> Node<M> {
    pub(super) fn new(ppm: i32, clock: Clock) -> Self {
        Self {
            clocks: NodeClocks::new(ppm, clock),
            volumes: Vec::new(),
            faults_keeping_disk_down: BTreeSet::new(),
            power_failure_count: 0,
            has_replaced_disk: false,
            watchdog_generation: 0,
            watchdog_due: None,
            watchdog_time_left: None,
            first_process: 0,
            process_count: 0,
        }
    }

    /// Writes a record that is on the disk before the first start.
    pub(super) fn preload(&mut self, by: ProcessId, place: DiskPlace, record: M::Record) {
        let volume = match place.volume {
            Volume::Local(volume) => volume,
            // A shared disk has only one volume.
            Volume::Shared(_) => 0,
        };
        let kind = ChangeKind::Write(StoredRecord { home: place, record });
        self.volume(volume).add_change(DiskChange::new(by, kind));
    }

    /// Returns a volume. Creates it if it is used for the first time.
    #[inline]
    pub(super) fn volume(&mut self, volume: u8) -> &mut Storage<M::Record> {
        grow_to(&mut self.volumes, volume.into())
    }
}

//! The volumes of a node, and processes that have not run yet.

use super::disk_content::{ChangeKind, DiskChange, StoredRecord};
use super::step::EffectHandling;
use super::storage::Storage;
use super::{Node, Process};
use crate::cluster::clock::TrueTime;
use interregnum_core::{DiskPlace, Machine, ProcessId, Volume};
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

impl<M: Machine> Node<M> {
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
    #[inline(always)]
    pub(super) fn volume(&mut self, volume: u8) -> &mut Storage<M::Record> {
        let index = usize::from(volume);
        if self.volumes.len() <= index {
            self.add_volumes(index + 1);
        }
        &mut self.volumes[index]
    }

    #[cold]
    fn add_volumes(&mut self, count: usize) {
        self.volumes.resize_with(count, Storage::new);
    }
}

impl<M: Machine> Process<M> {
    pub(super) fn new(id: ProcessId, config: M::Config, runs_from_start: bool) -> Self {
        Self {
            id,
            config: Arc::new(config),
            spare_config: None,
            is_up: false,
            machine: None,
            effect_handling: EffectHandling::Perform,
            life: 0,
            runs_from_start,
            should_run: runs_from_start,
            faults_keeping_down: BTreeSet::new(),
            faults_keeping_paused: VecDeque::new(),
            remaining_effects: VecDeque::new(),
            backlog: VecDeque::new(),
            timers: Vec::new(),
            planned_interruptions: VecDeque::new(),
            last_notice_arrival: TrueTime::ZERO,
            has_misread_disk: false,
        }
    }
}

//! A11: the writes with which a node enters an era. A node has *entered* an era once each copy of its record was durable.

use interregnum_core::consensus::App;
use interregnum_core::paxos::Record;
use interregnum_core::paxos::eras::{ERA_RECORD, EraRecord, Stoppable};
use interregnum_core::paxos::record::{FORMAT, POINTER, PROMISED, SNAPSHOTS};
use interregnum_core::{DiskPlace, StableHash, Volume};

/// The records that became durable on a volume since it was erased. Their places name volume 0.
pub(super) type NewLog<A> = Vec<(DiskPlace, Record<Stoppable<A>>)>;

/// The evidence on one of a node's two volumes for logs.
#[derive(Clone, Debug, StableHash)]
pub(super) enum VolumeUse<A: App> {
    Unused(NewLog<A>),
    /// The node has entered the era with this number.
    Era(u64),
}

/// The evidence on one node's disk.
#[derive(Clone, Debug, StableHash)]
pub(super) struct NodeDisk<A: App> {
    /// The era that the node has entered, and the volume of its log.
    pub(super) era: u64,
    pub(super) volume: u8,
    pub(super) volumes: [VolumeUse<A>; 2],
    /// The era that was last durable in each copy.
    copies: [u64; 2],
    /// The copy that is written and not yet durable.
    pending_copy: Option<DiskPlace>,
    /// The copies that the node could read at its start, until it writes one.
    pub(super) read_copies: Vec<DiskPlace>,
    /// True if the disk is not the one that was deployed.
    pub(super) is_replaced: bool,
}

impl<A: App> NodeDisk<A> {
    pub(super) const fn new(is_replaced: bool) -> Self {
        let volumes = [VolumeUse::Era(0), VolumeUse::Unused(Vec::new())];
        Self {
            era: 0,
            volume: 0,
            volumes,
            copies: [0; 2],
            pending_copy: None,
            read_copies: Vec::new(),
            is_replaced,
        }
    }

    pub(super) fn on_booted(&mut self, can_read: impl Fn(DiskPlace) -> bool) {
        self.pending_copy = None;
        self.read_copies = ERA_RECORD.into_iter().filter(|place| can_read(*place)).collect();
    }

    pub(super) fn volume_use(&mut self, volume: Volume) -> Option<&mut VolumeUse<A>> {
        let Volume::Local(number) = volume else { return None };
        self.volumes.get_mut(usize::from(number))
    }

    /// Judges the write of one copy. An error continues a sentence about the node, and violates A11.
    pub(super) fn on_record_written(
        &mut self,
        at: DiskPlace,
        record: &EraRecord,
    ) -> Result<(), String> {
        let number = record.era.number;
        if self.pending_copy.replace(at).is_some_and(|pending| pending != at) {
            return Err(format!("writes both copies of the record of era {number} at once"));
        }
        if std::mem::take(&mut self.read_copies) == [at] {
            return Err("overwrites the only readable copy of its era record".to_owned());
        }
        if number <= self.era {
            let is_same = (number, record.volume) == (self.era, self.volume);
            return is_same.then_some(()).ok_or_else(|| format!("enters era {number} again"));
        }
        let needed = [FORMAT, PROMISED[0], PROMISED[1], POINTER, SNAPSHOTS[0]];
        let is_whole =
            |log: &NewLog<A>| needed.iter().all(|place| log.iter().any(|(at, _)| at == place));
        match self.volume_use(Volume::Local(record.volume)) {
            Some(VolumeUse::Unused(log)) if is_whole(log) => Ok(()),
            Some(VolumeUse::Era(old)) => {
                Err(format!("begins era {number} on the records of era {old}"))
            }
            _ => Err(format!("writes the record of era {number} before its log is durable")),
        }
    }

    /// Records a durable copy. If the node has thereby entered an era, returns the first records of its log.
    pub(super) fn on_record_durable(
        &mut self,
        at: DiskPlace,
        record: &EraRecord,
    ) -> Option<NewLog<A>> {
        let number = record.era.number;
        self.pending_copy.take_if(|pending| *pending == at);
        self.copies[usize::from(at == ERA_RECORD[1])] = number;
        if self.copies != [number; 2] || number <= self.era {
            return None;
        }
        self.era = number;
        self.volume = record.volume;
        match std::mem::replace(
            self.volume_use(Volume::Local(record.volume))?,
            VolumeUse::Era(number),
        ) {
            VolumeUse::Unused(log) => Some(log),
            VolumeUse::Era(_) => None,
        }
    }

    /// Judges the erasure of a whole volume.
    pub(super) fn on_erased(&mut self, volume: Volume) -> Result<(), String> {
        if volume == Volume::Local(self.volume) {
            return Err(format!(
                "erases the log of era {}, which its record still names",
                self.era
            ));
        }
        if let Some(era) = self.copies.iter().find(|era| **era > self.era) {
            return Err(format!("erases the log of era {era}, which a copy of its record names"));
        }
        if let Some(used) = self.volume_use(volume) {
            *used = VolumeUse::Unused(Vec::new());
        }
        Ok(())
    }

    /// Judges a message by which the node takes part in an era.
    pub(super) fn on_taking_part(&self, era: u64) -> Result<(), String> {
        if self.is_replaced {
            Err(format!("takes part in era {era} with a new disk"))
        } else if era > self.era {
            Err(format!("takes part in era {era} before both copies of its record are durable"))
        } else if era < self.era {
            Err(format!("takes part in era {era} after it has entered era {}", self.era))
        } else {
            Ok(())
        }
    }
}

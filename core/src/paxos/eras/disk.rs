//! The era record, and the writes with which a node enters an era.
//!
//! The log lies on one of two volumes. A node enters an era in three steps, each with a sync: it fills the other volume with
//! the handover's snapshot, and then writes each copy of the era record in turn. The old volume stays until the next change.
//! So a restart finds a whole log for either record.
//!
//! A founder has no era record until its first change. So its disk is that of a node with fixed members, and such a node
//! becomes a founder without a migration.

use super::{DiskNumber, Era, EraImage, EraLog, Eras, Member, Stoppable, Ticket};
use crate::consensus::{App, LogSlot, Replica};
use crate::copies::{self, FoundCopies};
use crate::paxos::record::{self, POINTER, SNAPSHOTS, VOLUME};
use crate::paxos::{self, Config, Rules, Snapshot, StepDownReason, Timer, boot};
use crate::{
    Contains, Context, DiskImage, DiskPlace, DiskSlot, NodeSet, SlotContent, StableHash, Volume,
};
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use core::fmt;
use core::num::NonZeroU32;

/// The places of the two copies of the era record. Volumes 0 and 1 hold logs.
pub const ERA_RECORD: [DiskPlace; 2] = [DiskPlace::local(2, 0), DiskPlace::local(2, 1)];

/// The content of a disk slot.
#[derive(Clone, PartialEq, Eq, StableHash)]
pub enum Record<A: App> {
    /// A record of an era's log.
    Log(paxos::Record<Stoppable<A>>),
    /// A copy of the era record.
    Era(EraRecord),
}

impl<A: App> Contains<paxos::Record<Stoppable<A>>> for Record<A> {
    fn lower(record: paxos::Record<Stoppable<A>>) -> Self {
        Self::Log(record)
    }

    fn into_lower(self) -> Result<paxos::Record<Stoppable<A>>, Self> {
        if let Self::Log(record) = self { Ok(record) } else { Err(self) }
    }

    fn as_lower(&self) -> Option<&paxos::Record<Stoppable<A>>> {
        if let Self::Log(record) = self { Some(record) } else { None }
    }
}

impl<A: App> fmt::Debug for Record<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Log(record) => record.fmt(f),
            Self::Era(record) => record.fmt(f),
        }
    }
}

/// The record that says which era a node is in.
#[derive(Clone, Debug, PartialEq, Eq, StableHash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[non_exhaustive]
pub struct EraRecord {
    /// The number of this disk. The node is a member only if the era names it.
    pub disk: DiskNumber,
    /// The era.
    pub era: Arc<Era>,
    /// The volume of the era's log, 0 or 1. A node may skip eras, so it does not follow from the number.
    pub volume: u8,
}

/// Writes that end with a sync.
#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
pub(super) enum Step {
    /// Nothing: a restart may have read a copy that is not durable.
    SyncRecord,
    FillVolume,
    WriteCopy(u8),
}

/// Returns the records that the deployment writes before a node's first start: the log of a founder, or the era record of a
/// spare. Only a spare uses `disk`.
pub fn initial_records<A: App, R>(
    config: &Config<R>,
    disk: DiskNumber,
) -> Vec<(DiskPlace, Record<A>)> {
    if config.members().contains(config.me()) {
        let log = record::initial_records(config.cluster_id(), config.me());
        return log.map(|(place, record)| (place, Record::Log(record))).into();
    }
    let own = EraRecord { disk, era: Arc::new(Era::first(config.members())), volume: 0 };
    ERA_RECORD.map(|place| (place, Record::Era(own.clone()))).into()
}

impl<A: App, R: Rules> Eras<A, R> {
    /// Creates the machine from the higher readable copy of the era record.
    pub(super) fn recover(
        config: &Config<R>,
        image: &DiskImage<Record<A>>,
        cx: &mut Context<'_, Self>,
    ) -> Self {
        let extract = |record: &Record<A>| match record {
            Record::Era(record) => Some(record.clone()),
            Record::Log(_) => None,
        };
        let found = copies::read(image, ERA_RECORD[0], extract, |one, other| {
            one.era.number > other.era.number
        });
        let is_lost = found == FoundCopies::Lost;
        let mut steps = vec![Step::SyncRecord];
        // A later start may be able to read the copy. By then, the volume that it names may hold another era.
        let has_bad_copy = found == FoundCopies::Nothing
            && !matches!(image.content(ERA_RECORD[0]), SlotContent::Empty);
        let mut record = match found {
            FoundCopies::Twice(record) => record,
            FoundCopies::Once { record, worse } => {
                if !cx.has_bug("era-copy-not-repaired") {
                    steps.push(Step::WriteCopy(worse));
                }
                record
            }
            FoundCopies::Nothing if image.range(VOLUME, 0..u64::MAX).next().is_some() => {
                steps.clear();
                let era = Arc::new(Era::first(config.members()));
                EraRecord { disk: Member::plain(config.me()).disk, era, volume: 0 }
            }
            // No era has admitted this disk, so the node never votes.
            FoundCopies::Nothing | FoundCopies::Lost => {
                cx.probe("paxos/quarantined");
                let mut half = || u64::from(cx.pick(NonZeroU32::MAX));
                let disk = DiskNumber(half() << 32 | half());
                EraRecord { disk, era: Arc::new(Era::first(NodeSet::EMPTY)), volume: 0 }
            }
        };
        if has_bad_copy && !cx.has_bug("unreadable-era-copy-stays") {
            steps.push(Step::WriteCopy(0));
        }
        if record.era.number > 0 && cx.has_bug("restarts-with-founders") {
            Arc::make_mut(&mut record.era).members = config.members();
        }
        let image = image_of(image, Volume::Local(record.volume));
        let base = boot::find_base(&image).and_then(|base| base.snapshot);
        let empty = || Arc::new(Snapshot { applied: LogSlot::ZERO, replica: Replica::default() });
        let snapshot = base.unwrap_or_else(empty);
        let seen = NodeSet::EMPTY;
        let told = NodeSet::EMPTY;
        let mut machine = Self { record, is_lost, steps, image, snapshot, log: None, seen, told };
        if !machine.steps.is_empty() && cx.has_bug("era-record-not-synced") {
            machine.steps.remove(0);
        }
        // A log that starts at once arms the timer itself. Stored runs depend on the random number that this takes.
        if config.expects_stops || !machine.steps.is_empty() {
            cx.arm(Timer::Round, config.settings().heartbeat);
        }
        machine.take_step(config, cx);
        machine
    }

    /// Leaves the present era, and begins to enter a later one. `snapshot` is any state of that era.
    pub(super) fn enter(
        &mut self,
        config: &Config<R>,
        era: Arc<Era>,
        snapshot: Arc<Snapshot<Stoppable<A>>>,
        cx: &mut Context<'_, Self>,
    ) {
        // The next era waits for no lease, so a leader must stop reading at once.
        if self.log.is_some()
            && !cx.has_bug("leads-on-after-stop")
            && let Some(mut log) = self.log.take()
        {
            log.run(cx, |paxos, config, cx| {
                paxos.step_down(config, StepDownReason::Superseded, cx)
            });
        }
        if cx.has_bug("erases-old-era-first") {
            cx.erase(self.volume(), ALL_SLOTS);
            cx.sync(self.volume(), Ticket::Log { era: u64::MAX, ticket: paxos::Ticket::Booted });
        }
        self.record.volume = match cx.has_bug("volume-by-parity") {
            true => u8::from(era.number % 2 == 1),
            false => 1 - self.record.volume.min(1),
        };
        self.record.era = era;
        self.snapshot = snapshot;
        self.seen = NodeSet::EMPTY;
        self.steps = vec![Step::FillVolume, Step::WriteCopy(0), Step::WriteCopy(1)];
        if cx.has_bug("era-record-first") {
            self.steps.rotate_left(1);
        }
        self.announce(cx);
        self.take_step(config, cx);
    }

    /// Continues after the sync of a step.
    pub(super) fn on_step_durable(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        if !self.steps.is_empty() {
            self.steps.remove(0);
            self.take_step(config, cx);
        }
    }

    /// Begins the next step. After the last one, a member starts its log.
    fn take_step(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        let era = &self.record.era;
        let in_era = || config.in_era(era.number, era.members);
        match self.steps.first() {
            Some(Step::SyncRecord) => {}
            Some(Step::FillVolume) => return self.fill_volume(&in_era(), cx),
            Some(&Step::WriteCopy(copy)) => {
                cx.write(ERA_RECORD[usize::from(copy)], Record::Era(self.record.clone()));
                if self.steps.len() == 2 && cx.has_bug("era-copies-together") {
                    return self.on_step_durable(config, cx);
                }
            }
            None => {
                let image = core::mem::take(&mut self.image);
                let me = config.me();
                let has_own_disk =
                    era.admitted.get(&me).is_some_and(|own| own.disk == self.record.disk);
                let is_member =
                    era.members.contains(me) && (has_own_disk || cx.has_bug("ignores-disk-number"));
                let (number, volume) = (era.number, self.volume());
                self.log = is_member.then(|| EraLog::boot(in_era(), number, volume, &image, cx));
                return;
            }
        }
        cx.sync(ERA_RECORD[0].volume, Ticket::Step);
    }

    /// Replaces the content of the era's volume by an empty log above the snapshot. A node that is no member stores it too,
    /// because it may be the only one that can pass it on.
    fn fill_volume(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        let volume = self.volume();
        let applied = self.snapshot.applied;
        if !cx.has_bug("volume-not-erased") {
            cx.erase(volume, ALL_SLOTS);
        }
        let initial = record::initial_records(config.cluster_id(), config.me());
        let base = [
            (SNAPSHOTS[0], paxos::Record::Snapshot(Arc::clone(&self.snapshot))),
            (POINTER, paxos::Record::Pointer { place: 0, applied, log_start: applied.next() }),
        ];
        self.image = DiskImage::default();
        for (home, record) in initial.into_iter().filter(|(place, _)| *place != POINTER).chain(base)
        {
            cx.write(DiskPlace { volume, ..home }, Record::Log(record.clone()));
            self.image.set(home, SlotContent::Intact { home, record });
        }
        cx.sync(volume, Ticket::Step);
    }

    const fn volume(&self) -> Volume {
        Volume::Local(self.record.volume)
    }
}

const ALL_SLOTS: core::ops::Range<DiskSlot> = DiskSlot(0)..DiskSlot(u64::MAX);

/// Returns the content of one volume, as `Paxos` knows it.
fn image_of<A: App>(all: &DiskImage<Record<A>>, volume: Volume) -> EraImage<A> {
    let inward =
        |at: DiskPlace| (at.volume == volume).then_some(DiskPlace { volume: VOLUME, ..at });
    let mut image = DiskImage::default();
    for (place, content) in all.iter().filter_map(|(at, content)| Some((inward(at)?, content))) {
        let convert = |home, record: Record<A>| inward(home).zip(record.into_lower().ok());
        image.set(place, content.clone().convert(convert));
    }
    image
}

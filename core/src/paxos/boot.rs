//! Boot: rebuilds the node's state from its disk.
//!
//! If only the process crashed, records that were never synced are still readable, but a later power failure
//! may remove them. Boot therefore requests a sync first. No reply relies on the records until that sync
//! completes.
//!
//! A missing format record may mean that the disk was replaced by a blank one. Other nodes rely on the promise
//! and on the snapshot below the log. If any of this is lost, the node never votes, grants or proposes again
//! under its name. It only learns, and keeps what it learns in memory. A node that lost single entries still
//! votes, and reports the lost entries.

use super::acceptor::{Acceptor, SavedPromise};
use super::catch_up::CutEntries;
use super::election::Election;
use super::log::{Log, SlotState};
use super::message::{Ballot, Ticket};
use super::record::{
    self, EntryArea, FORMAT, POINTER, PROMISED, Record, SNAPSHOTS, SlotPurpose, Snapshot, VOLUME,
};
use super::rules::Rules;
use super::snapshot::{Snapshots, Transfers};
use super::{Config, Damage, Fact, Paxos, Role};
use crate::consensus::{App, LogEntry, LogSlot, Replica};
use crate::{Context, DiskImage, DiskPlace, DiskSlot, SlotContent, Span};
use alloc::sync::Arc;
use core::marker::PhantomData;

/// The snapshot below the log. The log starts directly above it. The disk may hold records of a few earlier
/// slots, but they do not show which entries were chosen.
pub(super) struct BaseSnapshot<A: App> {
    /// The snapshot, or `None` before the first one.
    pub(super) snapshot: Option<Arc<Snapshot<A>>>,
    /// The index of its place in `SNAPSHOTS`.
    index: u8,
}

impl<A: App, R: Rules> Paxos<A, R> {
    /// Creates the machine from the records on the disk.
    ///
    /// The order matters: the promise and the snapshot decide if the node may vote, and only a voter trusts its log.
    /// Reading the log can raise the promise, because each acceptance implies one. The election starts with that
    /// promise.
    pub(super) fn recover(
        config: &Config<R>,
        image: &DiskImage<Record<A>>,
        cx: &mut Context<'_, Self>,
    ) -> Self {
        let promise_copies = PROMISED.map(|place| match image.record(place) {
            Some(Record::Promised { ballot, grant }) => {
                Some(SavedPromise { ballot: *ballot, longest_lease: *grant })
            }
            _ => None,
        });
        let base = find_base(image);
        let damage = find_damage(config, image, promise_copies, base.is_some());
        let is_voter = damage.is_none_or(|damage| config.rules.may_vote_after(damage));
        let may_propose =
            is_voter || damage.is_some_and(|damage| config.rules.may_propose_after(damage));
        let base = match base {
            Some(base) if is_voter => base,
            _ => BaseSnapshot::EMPTY,
        };
        let mut machine = Self::with_base_snapshot(config, promise_copies, is_voter, &base);
        machine.election.may_lead = may_propose;
        if let Some(damage) = damage {
            cx.probe("paxos/quarantined");
            cx.fact(Fact::Quarantined { damage });
        }
        if is_voter {
            machine.read_log(config, image, cx);
            if !matches!(image.record(POINTER), Some(Record::Pointer { .. })) {
                machine.schedule_pointer();
            }
            let leases = promise_copies.into_iter().flatten().map(|copy| copy.longest_lease);
            machine.delay_promises(config, leases.max().unwrap_or(Span::ZERO), cx);
        }
        if may_propose {
            machine.acceptor.sync(Ticket::Booted, cx);
        }
        machine.election.elected = machine.acceptor.promised;
        machine.apply_chosen(config, cx);
        machine.choose_first_tick(config, cx);
        machine.begin_round(config, cx);
        machine
    }

    /// Returns the state after the snapshot, with an empty log above it.
    fn with_base_snapshot(
        config: &Config<R>,
        promise_copies: [Option<SavedPromise>; 2],
        is_voter: bool,
        base: &BaseSnapshot<A>,
    ) -> Self {
        let promise_copies = promise_copies.map(|copy| copy.unwrap_or(SavedPromise::NONE));
        let promised = promise_copies[0].ballot.max(promise_copies[1].ballot);
        let last_applied =
            base.snapshot.as_ref().map_or(LogSlot::ZERO, |snapshot| snapshot.applied);
        let replica = base
            .snapshot
            .as_ref()
            .map_or_else(Replica::default, |snapshot| snapshot.replica.clone());
        Self {
            acceptor: Acceptor {
                is_voter,
                promised,
                promise_copies,
                is_boot_synced: false,
                pending_sync_count: 0,
                stalled_tick_count: 0,
                is_flushing_promise: false,
                deferred_promise: None,
                deferred_grant: None,
                latest_grant: None,
                released: Ballot::NONE,
                silent_until: None,
                longest_lease: config.lease_span(),
            },
            log: Log::new(last_applied.next()),
            replica,
            last_applied,
            snapshots: Snapshots {
                latest: base.snapshot.clone(),
                saved_upto: last_applied,
                current_index: base.index,
                current_write: None,
                erased_below: LogSlot::FIRST,
                transfers: Transfers::default(),
                cut_entries: CutEntries::new(),
            },
            election: Election::new(config.members(), promised),
            role: Role::Follower,
            rules: PhantomData,
        }
    }

    /// Reads the log above the snapshot. Each slot has up to six places on the disk (see `record`).
    ///
    /// The first pass finds the best readable entry of each slot. The second pass looks for losses: a slot with an
    /// unreadable record is *faulty* if its entry may have been acknowledged. It is not if the record is the torn end
    /// of a write that was never acknowledged. The third pass finds the places that a misdirected write missed.
    fn read_log(
        &mut self,
        config: &Config<R>,
        image: &DiskImage<Record<A>>,
        cx: &mut Context<'_, Self>,
    ) {
        let start = record::entry_place(self.log.start(), EntryArea::Zero);
        for (disk_slot, _) in image.range(VOLUME, start.slot.0..u64::MAX) {
            if let SlotPurpose::Entry(slot, area) | SlotPurpose::Mirrored(slot, area) =
                record::purpose(disk_slot.0)
            {
                self.read_entry(config, image, slot, area, disk_slot);
            }
        }
        for (disk_slot, _) in image.range(VOLUME, start.slot.0..u64::MAX) {
            match record::purpose(disk_slot.0) {
                SlotPurpose::Entry(slot, area) => {
                    let copies = [record::entry_place(slot, area)];
                    self.mark_faulty_if_lost(image, slot, disk_slot, &copies, cx);
                }
                SlotPurpose::Mirrored(slot, area) => {
                    let copies = record::mirrored_places(slot, area);
                    self.mark_faulty_if_lost(image, slot, disk_slot, &copies, cx);
                }
                _ => {}
            }
        }
        for stale in stale_places(image) {
            if let SlotPurpose::Entry(slot, _) | SlotPurpose::Mirrored(slot, _) =
                record::purpose(stale.slot.0)
            {
                self.mark_faulty(slot, cx);
            }
        }
        self.restore_mirrors(image, cx);
    }

    /// Keeps the entry at this place, if it is readable and better than the other entries of its slot.
    fn read_entry(
        &mut self,
        config: &Config<R>,
        image: &DiskImage<Record<A>>,
        slot: LogSlot,
        area: EntryArea,
        disk_slot: DiskSlot,
    ) {
        let place = DiskPlace { volume: VOLUME, slot: disk_slot };
        let Some((ballot, entry)) = entry_at(image, slot, place) else {
            return;
        };
        let promised = self.acceptor.promised;
        self.acceptor.promised = config.rules.promised_by_accepting(promised, ballot);
        // `entry_at` returns no ballot for an entry that is known to be chosen. Such an entry outranks all others.
        let is_chosen = ballot.is_none();
        // Keep acknowledged entries at any distance above the start: the start may have been higher when they
        // were accepted.
        let Some(slot_state) = self.log.get_or_grow(slot, u64::MAX) else {
            return;
        };
        if !slot_state.is_chosen && (is_chosen || slot_state.ballot < ballot) {
            slot_state.ballot = ballot;
            slot_state.entry = entry.clone();
            slot_state.is_chosen = is_chosen;
            // Perhaps the entry was never synced. But until boot's sync completes, no reply relies on it.
            slot_state.is_durable = true;
            slot_state.area = area;
        }
    }

    /// Marks the slot as faulty if the record at `disk_slot` is unreadable and may have been acknowledged. Its
    /// `copies` were written under one sync. If one of them is readable, it replaces the others. If one was never
    /// written, the sync never completed, so the entry was not acknowledged.
    ///
    /// But a read error may pass. It makes the slot faulty, unless the other copy has the slot's best entry. Otherwise this
    /// life could promise without a later entry that the next life reports. A leader could then find that entry on a
    /// majority, and wrongly take it for chosen.
    fn mark_faulty_if_lost(
        &mut self,
        image: &DiskImage<Record<A>>,
        slot: LogSlot,
        disk_slot: DiskSlot,
        copies: &[DiskPlace],
        cx: &mut Context<'_, Self>,
    ) {
        let is_unreadable = |place: &DiskPlace| {
            entry_at(image, slot, *place).is_none()
                && !matches!(image.content(*place), SlotContent::Empty)
        };
        if !is_unreadable(&DiskPlace { volume: VOLUME, slot: disk_slot }) {
            return;
        }
        let may_return =
            |place: &DiskPlace| matches!(image.content(*place), SlotContent::Unreadable);
        let best_ballot = self.log.get(slot).map(|slot_state| slot_state.ballot);
        let is_best = |place: &DiskPlace| {
            entry_at(image, slot, *place).is_some_and(|(ballot, _)| Some(ballot) == best_ballot)
        };
        let may_hide_later_entry = copies.iter().any(may_return) && !copies.iter().any(is_best);
        if copies.iter().all(is_unreadable) || may_hide_later_entry {
            self.mark_faulty(slot, cx);
        } else {
            cx.probe("paxos/one-bad-copy");
        }
    }

    /// Writes the missing copy of entries that a crash left with one copy. Once an entry is acknowledged, later
    /// damage to one copy must not lose it.
    fn restore_mirrors(&self, image: &DiskImage<Record<A>>, cx: &mut Context<'_, Self>) {
        for (slot, slot_state) in self.log.iter_from(self.log.start()) {
            if slot_state.ballot.is_none() {
                continue;
            }
            let copies = record::mirrored_places(slot, slot_state.area);
            let is_present = copies.map(|place| {
                entry_at(image, slot, place) == Some((slot_state.ballot, &slot_state.entry))
            });
            let missing = match is_present {
                [true, false] => copies[1],
                [false, true] => copies[0],
                // Both copies are present, or the entry was not mirrored.
                _ => continue,
            };
            let ballot = slot_state.ballot;
            let entry = slot_state.entry.clone();
            cx.write(missing, Record::Accepted { slot, ballot, entry });
        }
    }

    /// Marks a slot as faulty and forgets its ballot: a readable entry may be older than the lost one.
    fn mark_faulty(&mut self, slot: LogSlot, cx: &mut Context<'_, Self>) {
        let may_be_lost =
            |slot_state: &&mut SlotState<A>| !slot_state.is_chosen && !slot_state.is_faulty;
        if let Some(slot_state) = self.log.get_or_grow(slot, u64::MAX).filter(may_be_lost) {
            cx.probe("paxos/faulty-slot");
            slot_state.is_faulty = true;
            slot_state.ballot = Ballot::NONE;
        }
    }

    /// Delays promises, because an earlier life may have granted leases of this length.
    fn delay_promises(&mut self, config: &Config<R>, lease: Span, cx: &mut Context<'_, Self>) {
        if lease > Span::ZERO {
            self.acceptor.longest_lease = lease.max(config.lease_span());
            let silence = config.rules.silence_after_restart(lease);
            self.acceptor.silent_until = Some(cx.now().after(silence));
        }
    }
}

impl<A: App> BaseSnapshot<A> {
    const EMPTY: Self = Self { snapshot: None, index: 0 };
}

/// Returns the first loss that makes this node unfit to vote, if any.
fn find_damage<A: App, R: Rules>(
    config: &Config<R>,
    image: &DiskImage<Record<A>>,
    promise_copies: [Option<SavedPromise>; 2],
    has_base: bool,
) -> Option<Damage> {
    let is_own_disk = match image.record(FORMAT) {
        Some(Record::Format { cluster, node }) => {
            *cluster == config.cluster_id() && *node == config.me()
        }
        _ => false,
    };
    // One stale copy of the promise is harmless, because the other copy is used.
    let is_stale = |place: DiskPlace| stale_places(image).any(|stale| stale == place);
    if !is_own_disk {
        Some(Damage::Format)
    } else if promise_copies == [None; 2] {
        Some(Damage::Promise)
    } else if !has_base || is_stale(POINTER) || SNAPSHOTS.into_iter().any(is_stale) {
        Some(Damage::Snapshot)
    } else {
        None
    }
}

/// Finds the snapshot that the pointer names. Returns `None` if it is lost.
pub(super) fn find_base<A: App>(image: &DiskImage<Record<A>>) -> Option<BaseSnapshot<A>> {
    match image.record(POINTER) {
        Some(Record::Pointer { applied: LogSlot::ZERO, place, .. }) => {
            Some(BaseSnapshot { snapshot: None, index: *place })
        }
        Some(Record::Pointer { place, applied, .. }) => {
            let snapshot = snapshot_with_index(image, *place)
                .filter(|snapshot| snapshot.applied == *applied)?;
            Some(BaseSnapshot { snapshot: Some(snapshot), index: *place })
        }
        _ => find_base_without_pointer(image),
    }
}

/// Finds the snapshot when the pointer is unreadable. If both places are readable, the newer snapshot is used:
/// it was complete before the pointer changed, and the log was never cut beyond it.
fn find_base_without_pointer<A: App>(image: &DiskImage<Record<A>>) -> Option<BaseSnapshot<A>> {
    let is_unreadable = |place: &DiskPlace| {
        image.record(*place).is_none() && !matches!(image.content(*place), SlotContent::Empty)
    };
    if SNAPSHOTS.iter().any(is_unreadable) {
        return None;
    }
    let snapshots = [0, 1].map(|index| Some((index, snapshot_with_index(image, index)?)));
    let (index, snapshot) =
        snapshots.into_iter().flatten().max_by_key(|(_, snapshot)| snapshot.applied)?;
    Some(BaseSnapshot { snapshot: Some(snapshot), index })
}

fn snapshot_with_index<A: App>(
    image: &DiskImage<Record<A>>,
    index: u8,
) -> Option<Arc<Snapshot<A>>> {
    match image.record(*SNAPSHOTS.get(usize::from(index))?) {
        Some(Record::Snapshot(snapshot)) => Some(Arc::clone(snapshot)),
        _ => None,
    }
}

/// Returns the places that a misdirected write missed: the disk stored the record elsewhere, so these still have their
/// old content.
fn stale_places<A: App>(image: &DiskImage<Record<A>>) -> impl Iterator<Item = DiskPlace> {
    image.range(VOLUME, 0..u64::MAX).filter_map(|(slot, content)| match content {
        SlotContent::Intact { home, .. } if *home != (DiskPlace { volume: VOLUME, slot }) => {
            Some(*home)
        }
        _ => None,
    })
}

/// Returns the ballot and the entry of `slot` at a place, if readable. The ballot of a chosen entry is `NONE`.
fn entry_at<A: App>(
    image: &DiskImage<Record<A>>,
    slot: LogSlot,
    place: DiskPlace,
) -> Option<(Ballot, &LogEntry<A>)> {
    match image.record(place)? {
        Record::Accepted { slot: written, ballot, entry } if *written == slot => {
            Some((*ballot, entry))
        }
        Record::Chosen { slot: written, entry } if *written == slot => Some((Ballot::NONE, entry)),
        _ => None,
    }
}

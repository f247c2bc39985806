//! Snapshots, which replace the beginning of the log.
//!
//! The disk has two places for snapshots, and a pointer that names the valid one. A new snapshot takes three steps,
//! so that a restart finds a complete snapshot at any time:
//! 1. `write_latest_snapshot` writes it to the place that the pointer does not name.
//! 2. `on_snapshot_durable` changes the pointer.
//! 3. `on_pointer_durable` cuts the log. A few slots below the snapshot stay, for nodes that are slightly behind.
//!
//! A node that is far behind installs another node's snapshot in the same way.
//!
//! If boot finds a snapshot but no readable pointer, the snapshot may not be durable. Boot then writes a new
//! pointer, as for a new snapshot.

use super::catch_up::CutEntries;
use super::record::{self, EntryArea, POINTER, Record, SNAPSHOTS, Snapshot, VOLUME};
use super::rules::{Rules, SnapshotStage};
use super::{Config, Fact, Paxos, Reply, Ticket};
use crate::consensus::{App, LogSlot, Replica};
use crate::{Context, NodeId, StableHash};
use alloc::sync::Arc;
use alloc::vec::Vec;

/// A node's snapshots.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) struct Snapshots<A: App> {
    /// The latest snapshot, taken here or received.
    pub(super) latest: Option<Arc<Snapshot<A>>>,
    /// The last slot in the snapshot that the pointer names.
    pub(super) saved_upto: LogSlot,
    /// The index of that snapshot's place in `SNAPSHOTS`.
    pub(super) current_index: u8,
    /// The snapshot that is being written.
    pub(super) current_write: Option<SnapshotWrite>,
    /// The records of all slots below this one were erased. Above it, the disk may still hold any of them.
    pub(super) erased_below: LogSlot,
    /// It has no effect in a search.
    #[stable_hash(skip)]
    pub(super) transfers: Transfers,
    /// It is empty in a search.
    #[stable_hash(skip)]
    pub(super) cut_entries: CutEntries<A>,
}

/// The most ticks between two snapshots for one node.
const MAX_TICKS_OF_TRANSFER: u32 = 32;

/// The snapshots that may be on their way to other nodes. A node repeats its request in each round, but a snapshot may take far
/// longer than that. So the pause between two answers to the same request doubles.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Transfers(Vec<Transfer>);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Transfer {
    to: NodeId,
    /// The slot from which the node has asked for entries.
    first_slot: LogSlot,
    pause_ticks: u32,
    age_ticks: u32,
}

impl Transfers {
    /// Forgets the requests that are no longer repeated.
    pub(super) fn end_tick(&mut self) {
        self.0.retain_mut(|transfer| {
            transfer.age_ticks += 1;
            transfer.age_ticks < transfer.pause_ticks + MAX_TICKS_OF_TRANSFER
        });
    }

    /// Returns true if this request must get a snapshot now.
    pub(super) fn begin(&mut self, to: NodeId, first_slot: LogSlot) -> bool {
        let mut pause_ticks = 1;
        if let Some(earlier) = self.0.iter().find(|it| (it.to, it.first_slot) == (to, first_slot)) {
            if earlier.age_ticks < earlier.pause_ticks {
                return false;
            }
            pause_ticks = (2 * earlier.pause_ticks).min(MAX_TICKS_OF_TRANSFER);
        }
        self.0.retain(|transfer| transfer.to != to);
        self.0.push(Transfer { to, first_slot, pause_ticks, age_ticks: 0 });
        true
    }
}

/// The fewest new slots in a snapshot that a simulation takes before it is due. More frequent ones would slow its runs down.
const SLOTS_OF_EARLY_SNAPSHOT: u64 = 8;

/// A snapshot that is being written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) struct SnapshotWrite {
    /// The last slot in the snapshot.
    applied: LogSlot,
    /// The start of the log after the snapshot is complete.
    log_start: LogSlot,
}

impl<A: App, R: Rules> Paxos<A, R> {
    /// Takes a snapshot if enough slots were applied since the latest one, and none is being written.
    pub(super) fn take_snapshot_if_due(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        let latest_applied =
            self.snapshots.latest.as_ref().map_or(LogSlot::ZERO, |snapshot| snapshot.applied);
        let new_slots = self.last_applied.distance_from(latest_applied);
        let interval = config.settings().snapshot_interval;
        if self.snapshots.current_write.is_none()
            && (new_slots >= interval
                || new_slots >= SLOTS_OF_EARLY_SNAPSHOT && cx.rarely("paxos/early-snapshot"))
        {
            self.take_snapshot(config, cx);
        }
    }

    #[cold]
    fn take_snapshot(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        let snapshot = Snapshot { applied: self.last_applied, replica: self.replica.clone() };
        self.set_latest_snapshot(config, Arc::new(snapshot), cx);
    }

    /// Replaces the latest snapshot in memory, and begins to write it.
    fn set_latest_snapshot(
        &mut self,
        config: &Config<R>,
        snapshot: Arc<Snapshot<A>>,
        cx: &mut Context<'_, Self>,
    ) {
        let state = snapshot.replica.fingerprint();
        cx.fact(Fact::State { applied: snapshot.applied, state });
        self.snapshots.latest = Some(snapshot);
        self.write_latest_snapshot(config, cx);
    }

    /// Writes the latest snapshot, unless one is being written already.
    fn write_latest_snapshot(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        let Some(snapshot) = self.snapshots.latest.clone() else {
            return;
        };
        let applied = snapshot.applied;
        let retained =
            if cx.rarely("paxos/retains-nothing") { 0 } else { config.settings().retained };
        let log_start = LogSlot(applied.next().0.saturating_sub(retained)).max(self.log.start());
        if !self.acceptor.is_voter {
            // This node's disk is not trusted, so the snapshot stays in memory.
            self.log.drop_below(log_start);
            return;
        }
        // Until boot's sync completes, a power failure may restore an older pointer, which names the spare
        // place.
        if self.snapshots.current_write.is_some() || !self.acceptor.is_boot_synced {
            return;
        }
        self.snapshots.current_write = Some(SnapshotWrite { applied, log_start });
        cx.write(SNAPSHOTS[usize::from(self.spare_index())], Record::Snapshot(snapshot));
        self.acceptor.sync(Ticket::Snapshot { applied }, cx);
        self.truncate_if_allowed(config, SnapshotStage::Written, cx);
    }

    /// Schedules a new pointer after boot found a snapshot but no readable pointer. The old pointer may become
    /// readable again and name the other place, so nothing is written there before the new pointer is durable.
    pub(super) fn schedule_pointer(&mut self) {
        let applied = self.last_applied;
        self.snapshots.current_index = self.spare_index();
        self.snapshots.current_write = Some(SnapshotWrite { applied, log_start: applied.next() });
    }

    /// Writes the new pointer, if one is needed. Boot's sync has made the snapshot durable.
    pub(super) fn write_scheduled_pointer(
        &mut self,
        config: &Config<R>,
        cx: &mut Context<'_, Self>,
    ) {
        if let Some(SnapshotWrite { applied, .. }) = self.snapshots.current_write {
            self.on_snapshot_durable(config, applied, cx);
        }
    }

    /// Returns the index of the place that the pointer does not name.
    const fn spare_index(&self) -> u8 {
        if self.snapshots.current_index == 0 { 1 } else { 0 }
    }

    /// Continues after a snapshot became durable: the pointer may now name it.
    pub(super) fn on_snapshot_durable(
        &mut self,
        config: &Config<R>,
        applied: LogSlot,
        cx: &mut Context<'_, Self>,
    ) {
        let Some(SnapshotWrite { log_start, .. }) = self.current_write_upto(applied) else {
            return;
        };
        cx.write(POINTER, Record::Pointer { place: self.spare_index(), applied, log_start });
        self.acceptor.sync(Ticket::Pointer { applied }, cx);
        self.truncate_if_allowed(config, SnapshotStage::Durable, cx);
    }

    /// Completes a snapshot after its pointer became durable. Only now does a restart find the snapshot, so only
    /// now may the log be cut.
    pub(super) fn on_pointer_durable(
        &mut self,
        config: &Config<R>,
        applied: LogSlot,
        cx: &mut Context<'_, Self>,
    ) {
        if self.current_write_upto(applied).is_none() {
            return;
        }
        self.truncate_if_allowed(config, SnapshotStage::Pointed, cx);
        self.snapshots.current_index = self.spare_index();
        self.snapshots.saved_upto = applied;
        self.snapshots.current_write = None;
        self.write_snapshot_if_newer(config, cx);
        // Enough slots for the next snapshot may have been applied in the meantime.
        self.take_snapshot_if_due(config, cx);
    }

    /// Writes the latest snapshot, if it arrived while no snapshot could be written.
    pub(super) fn write_snapshot_if_newer(
        &mut self,
        config: &Config<R>,
        cx: &mut Context<'_, Self>,
    ) {
        let saved_upto = self.snapshots.saved_upto;
        if self.snapshots.latest.as_ref().is_some_and(|latest| latest.applied > saved_upto) {
            self.write_latest_snapshot(config, cx);
        }
    }

    /// Returns the current write, if it concerns the snapshot up to `applied`.
    fn current_write_upto(&self, applied: LogSlot) -> Option<SnapshotWrite> {
        self.snapshots.current_write.filter(|write| write.applied == applied)
    }

    /// Cuts the log below the snapshot that is being written, if the rules allow it at this stage.
    fn truncate_if_allowed(
        &mut self,
        config: &Config<R>,
        stage: SnapshotStage,
        cx: &mut Context<'_, Self>,
    ) {
        let Some(SnapshotWrite { log_start, .. }) = self.snapshots.current_write else {
            return;
        };
        if !config.rules.may_truncate(stage) {
            return;
        }
        self.snapshots.cut_entries.keep(&self.log, log_start);
        self.log.drop_below(log_start);
        let erased_below = self.snapshots.erased_below;
        if erased_below < log_start && config.rules.erases_what_is_cut() {
            self.snapshots.erased_below = log_start;
            let first = record::entry_place(erased_below, EntryArea::Zero);
            let end = record::entry_place(log_start, EntryArea::Zero);
            cx.erase(VOLUME, first.slot..end.slot);
        }
    }

    /// Installs another node's snapshot, if it is ahead of this node's state.
    pub(super) fn on_snapshot(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        snapshot: Arc<Snapshot<A>>,
        cx: &mut Context<'_, Self>,
    ) {
        if !config.rules.may_install(self.last_applied, snapshot.applied) {
            cx.probe("paxos/stale-snapshot-ignored");
            return;
        }
        cx.probe("paxos/snapshot-installed");
        // A snapshot does not show which entries were chosen, so any pending proposal may have been overtaken.
        self.step_down_if_overtaken(
            config,
            snapshot.applied,
            config.rules.snapshot_confirms_proposals(),
            cx,
        );
        let Replica { app, sessions } = snapshot.replica.clone();
        self.replica.app = app;
        if config.rules.installs_sessions() {
            self.replica.sessions = sessions;
        }
        self.last_applied = snapshot.applied;
        self.finish_proposals(config, self.last_applied, None::<Reply<A>>, cx);
        // The snapshot contains all earlier slots. Their records stay on the disk until the snapshot is
        // durable.
        self.log.drop_below(self.last_applied.next());
        self.set_latest_snapshot(config, snapshot, cx);
        self.apply_chosen(config, cx);
        self.fetch(config, from, cx);
    }
}

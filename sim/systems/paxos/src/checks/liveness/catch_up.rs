//! V7: connected nodes catch up, and logs stay short.
//!
//! Let k be the last slot of the chosen prefix when the calm phase begins. Within the time bound, every healed node
//! must show in a message or on its disk that it has applied k. The log on its disk must then start less than a
//! snapshot interval plus the retained slots below k.
//!
//! Disks must stay short at all times, too. A node erases records that its log no longer reaches. When it records a
//! new log start, its disk must hold nothing from below the previous one. The first two log starts of a life are
//! exempt: a node may record one when it starts, without erasing anything, and a power failure may undo an erasure.
//!
//! The time bound begins with V1's bound for a leader. Three heartbeat rounds follow: the node learns how far the log
//! is chosen, notices that nothing arrives, and may lose one answer to a change of leader. Then come one exchange for
//! a snapshot and one for each batch that the leader's log may hold above it. Snapshot and pointer take four flushes.
//! The bound allows for three more, in case another snapshot is being written.

use crate::bounds::CatchUpBounds;
use crate::properties::V7;
use interregnum_core::consensus::LogSlot;
use interregnum_sim::prelude::*;

/// Judges lagging nodes.
#[derive(Clone, Debug, StableHash)]
pub(crate) struct CatchUpJudge {
    pub(crate) counts: PropertyCounts,
    bounds: CatchUpBounds,
    /// False for a single member, which sends no messages that could show its progress.
    pub(crate) has_peers: bool,
    /// The last slot that each node has shown to have applied.
    applied: Vec<LogSlot>,
    /// The first slot of the log on each disk.
    log_starts: Vec<LogSlot>,
    /// The number of log starts that each node has recorded in this life; counting stops at three.
    log_starts_recorded: Vec<u8>,
    /// The lowest slot of which each disk may hold a record.
    lowest_slots: Vec<LogSlot>,
    calm_since: Option<TrueTime>,
    /// The slot that every healed node must apply.
    target_slot: LogSlot,
    /// The healed nodes that have not caught up yet.
    lagging: NodeSet,
}

impl CatchUpJudge {
    pub(crate) fn new(members: u8, bounds: CatchUpBounds) -> Self {
        let members = usize::from(members);
        Self {
            counts: PropertyCounts::new(&V7),
            bounds,
            has_peers: members > 1,
            applied: vec![LogSlot::ZERO; members],
            log_starts: vec![LogSlot::FIRST; members],
            log_starts_recorded: vec![0; members],
            lowest_slots: vec![LogSlot(u64::MAX); members],
            calm_since: None,
            target_slot: LogSlot::ZERO,
            lagging: NodeSet::EMPTY,
        }
    }

    /// Ends the wait of the previous era, whose nodes now catch up by the handover.
    pub(crate) fn succeed(&mut self, previous: &mut Self, delay: Span) {
        previous.lagging = NodeSet::EMPTY;
        self.bounds.within = self.bounds.within + delay;
    }

    /// Begins the calm phase, in which the nodes of `healed` are healed. Every slot up to `chosen` is chosen.
    pub(crate) fn on_calm(&mut self, now: TrueTime, healed: NodeSet, chosen: LogSlot) {
        self.calm_since = Some(now);
        self.target_slot = chosen;
        self.counts.bound = Some(self.bounds.within);
        let members = self.applied.len();
        self.lagging =
            healed.iter().filter(|node| self.has_peers && node.index() < members).collect();
        // If all nodes have caught up already, the property was not put to the test.
        let caught_up: NodeSet =
            self.lagging.iter().filter(|node| self.has_caught_up(*node)).collect();
        self.lagging = self.lagging.difference(caught_up);
        if self.lagging.is_empty() {
            self.counts.checked();
            self.counts.took = Some(Span::ZERO);
        }
    }

    /// Judges a sign that `node` has applied every slot up to `applied`.
    #[inline]
    pub(crate) fn on_applied(
        &mut self,
        now: TrueTime,
        node: NodeId,
        applied: LogSlot,
    ) -> Option<Failure> {
        let highest_shown = self.applied.get_mut(node.index())?;
        if applied <= *highest_shown {
            return None;
        }
        *highest_shown = applied;
        if self.lagging.is_empty() { None } else { self.check_progress(now, node) }
    }

    /// Records a start of `node`, which forgets what it had applied beyond its disk.
    pub(crate) fn on_booted(&mut self, node: NodeId) {
        if let Some(applied) = self.applied.get_mut(node.index()) {
            *applied = LogSlot::ZERO;
        }
        if let Some(count) = self.log_starts_recorded.get_mut(node.index()) {
            *count = 0;
        }
    }

    /// Records that the disk of `node` holds a record of `slot`.
    #[inline]
    pub(crate) fn on_stored(&mut self, node: NodeId, slot: LogSlot) {
        if let Some(lowest_slot) = self.lowest_slots.get_mut(node.index()) {
            *lowest_slot = slot.min(*lowest_slot);
        }
    }

    /// Records that `node` erased its records from `first` up to but not including `end`.
    pub(crate) fn on_erased(&mut self, node: NodeId, first: LogSlot, end: LogSlot) {
        if let Some(lowest_slot) =
            self.lowest_slots.get_mut(node.index()).filter(|lowest_slot| **lowest_slot >= first)
        {
            *lowest_slot = end.max(*lowest_slot);
        }
    }

    /// Judges a new log start on `node`'s disk.
    pub(crate) fn on_truncated(
        &mut self,
        now: TrueTime,
        node: NodeId,
        log_start: LogSlot,
    ) -> Option<Failure> {
        let index = node.index();
        let previous_start = std::mem::replace(self.log_starts.get_mut(index)?, log_start);
        // A record that a failed sync left on the disk may become durable again.
        let is_new = previous_start != log_start || self.log_starts_recorded[index] == 0;
        self.log_starts_recorded[index] =
            (self.log_starts_recorded[index] + u8::from(is_new)).min(3);
        // The first two log starts of a life are exempt, as the documentation of this module explains.
        if is_new && self.log_starts_recorded[index] == 3 {
            self.counts.checked();
            if self.lowest_slots[index] < previous_start {
                return Some(self.fail_leftover_records(now, node, previous_start));
            }
        }
        self.check_progress(now, node)
    }

    pub(crate) const fn is_settled(&self) -> bool {
        self.calm_since.is_some() && self.lagging.is_empty()
    }

    pub(crate) fn finish(&mut self, now: TrueTime) -> Option<Failure> {
        self.calm_since?;
        if self.is_settled() { None } else { Some(self.fail_late(now)) }
    }

    fn has_caught_up(&self, node: NodeId) -> bool {
        let index = node.index();
        self.applied[index] >= self.target_slot && self.log_length(index) < self.bounds.log
    }

    /// Returns the distance from the log start on a disk to the target, in slots.
    fn log_length(&self, index: usize) -> u64 {
        self.target_slot.distance_from(self.log_starts[index].previous())
    }

    /// Removes a node from the lagging ones if it has caught up. Returns a failure if that took too long.
    fn check_progress(&mut self, now: TrueTime, node: NodeId) -> Option<Failure> {
        if !self.lagging.contains(node) || !self.has_caught_up(node) {
            return None;
        }
        self.lagging.remove(node);
        let took = now.since(self.calm_since?);
        self.counts.took = Some(took);
        if took <= self.bounds.within {
            if self.lagging.is_empty() {
                self.counts.exercised(now);
            }
            return None;
        }
        // The failure also lists the node that has just caught up, too late.
        self.lagging.insert(node);
        Some(self.fail_late(now))
    }

    /// Counts a violation, and returns the failure for records from below the log start.
    fn fail_leftover_records(
        &mut self,
        now: TrueTime,
        node: NodeId,
        log_start: LogSlot,
    ) -> Failure {
        let lowest_slot = self.lowest_slots[node.index()];
        let summary = format!("{node} keeps records from below its log start");
        let failure = self.counts.violation(summary);
        failure.because(
            now,
            node,
            format!("holds {lowest_slot}, but its log starts at {log_start}"),
        )
    }

    /// Counts a violation, and returns the failure for the nodes that have not caught up in time.
    fn fail_late(&mut self, now: TrueTime) -> Failure {
        self.counts.exercised(now);
        let took = now.since(self.calm_since.unwrap_or(now));
        let target_slot = self.target_slot;
        let within = self.bounds.within;
        let lagging = self.lagging;
        let summary = format!(
            "{took} after the faults, {lagging} have not caught up with {target_slot}; the bound is {within}"
        );
        lagging.iter().fold(self.counts.violation(summary), |failure, node| {
            let index = node.index();
            let fact = format!(
                "has applied {}; its log starts {} slots below {target_slot}, of at most {}",
                self.applied[index],
                self.log_length(index),
                self.bounds.log
            );
            failure.because(now, node, fact)
        })
    }
}

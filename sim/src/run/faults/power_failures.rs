//! Cuts the power of a node, and decides which of its unsynced changes survive.

use super::lost_changes::choose_lost_changes;
use crate::cluster::event::CrashCause;
use crate::cluster::rng::SeededRng;
use crate::cluster::{PowerLossOdds, PowerLossOutcome, Scheduler as _};
use crate::files::Record;
use crate::plan::random_clock_reading;
use crate::record::lost_change::LostChange;
use crate::record::traced::PowerFailure;
use crate::run::Run;
use crate::scenario::{ChaosKind, Fault, FaultKind, Ratio};
use crate::system::System;
use interregnum_core::{DiskImage, Machine, NodeId, Span};

/// The outcome of one unsynced change. `None` leaves it to chance.
type Fate = Option<PowerLossOutcome>;

impl<S: System> Run<'_, S> {
    /// Cuts the power of a node. Its processes stop, and unsynced writes may be lost or torn. The fault may also
    /// replace the disk by a blank one.
    pub(in crate::run) fn cut_node_power(&mut self, fault_index: u32, node: NodeId) {
        for process_index in self.cluster.processes_of(node) {
            self.stop_process(process_index, fault_index, CrashCause::Power);
        }
        self.cluster.keep_disk_down(node, fault_index);
        let Some(mut rng) = self.fault_states[fault_index as usize].rng.take() else { return };
        // The share of unsynced changes that survive is 0, 1/4, 1/2, 3/4 or 1.
        let keep = Ratio::ppm(u32::try_from(rng.word() % 5).unwrap_or(0) * 250_000);
        let has_files = self.cluster.program_nodes.contains(node)
            || self.cluster.unsynced_file_records(node).iter().any(Option::is_some);
        let mut had_effect = if has_files {
            self.lose_changes_of_files(fault_index, node, keep, &mut rng)
        } else {
            self.lose_changes(fault_index, node, keep, Vec::new(), &mut rng)
        };
        self.fault_states[fault_index as usize].rng = Some(rng);
        if self.plan.faults[fault_index as usize].fault.is(ChaosKind::BlankDisk) {
            had_effect |= self.cluster.replace_disk(node, &mut self.timeline);
        }
        if had_effect {
            self.cluster.record_fault_effect(fault_index);
        }
    }

    /// Returns true if a change was lost. `fates` has an entry for each unsynced change, or is empty. A change without a fate
    /// is kept with the probability `keep`.
    fn lose_changes(
        &mut self,
        fault_index: u32,
        node: NodeId,
        keep: Ratio,
        fates: Vec<Fate>,
        rng: &mut SeededRng,
    ) -> bool {
        let Self { plan, system, setup, cluster, timeline, .. } = self;
        let torn = match &plan.faults[fault_index as usize].fault.kind {
            FaultKind::TornWrite(torn) => Some(torn),
            _ => None,
        };
        let odds = PowerLossOdds { keep, torn: torn.map_or(Ratio::default(), |torn| torn.ratio) };
        let torn_kind = torn.and_then(|torn| torn.records.as_deref());
        let may_tear = |node, at, record_kind: &str| {
            torn_kind.is_none_or(|kind| kind == record_kind)
                && plan.may_damage(fault_index, node, system.chunk(setup, at))
        };
        let clock_reading = random_clock_reading(rng);
        let mut fates = fates.into_iter();
        let next_outcome = &mut || {
            let outcome = odds.random_outcome(rng);
            fates.next().flatten().unwrap_or(outcome)
        };
        cluster.lose_power(node, fault_index, clock_reading, next_outcome, &may_tear, timeline)
    }

    fn lose_changes_of_files(
        &mut self,
        fault_index: u32,
        node: NodeId,
        keep: Ratio,
        rng: &mut SeededRng,
    ) -> bool {
        let writes = self.programs.take_cached_writes(node);
        self.cluster.add_cached_writes(node, writes, &mut self.timeline);
        let tells_losses = self.profile.tracks_files && self.timeline.is_traced();
        let before = tells_losses.then(|| self.cluster.readable_image(node));
        let fault = &self.plan.faults[fault_index as usize].fault;
        let records = self.cluster.unsynced_file_records(node);
        let is_durable = |record: &_| self.programs.is_durable(node, record);
        let lost = choose_lost_changes(fault, node, &records, keep, rng.word(), &is_durable);
        let fates = fates_of(fault, &records, &lost);
        let has_lost = self.lose_changes(fault_index, node, Ratio::default(), fates, rng);
        if let Some(before) = before {
            let lost_changes = lost.into_iter().flatten().collect();
            self.trace_power_failure(fault_index, node, &before, lost_changes);
        }
        has_lost
    }

    fn trace_power_failure(
        &mut self,
        fault_index: u32,
        node: NodeId,
        before: &DiskImage<<S::Process as Machine>::Record>,
        mut lost_changes: Vec<LostChange>,
    ) {
        let now = self.timeline.time();
        let at = Span::nanos(now.0);
        let losses =
            self.programs.see_power_failure(node, at, before, &self.cluster.readable_image(node));
        lost_changes.sort();
        let failure = PowerFailure { at_ns: now.0, node, losses, fault_index, lost_changes };
        if let Some(tracer) = &mut self.timeline.observers.tracer
            && !tracer.is_repeating()
        {
            tracer.recorder.take_power_failure(failure);
        }
    }
}

/// Only sectors can be torn, because a file system protects names and lengths by its journal.
fn fates_of(fault: &Fault, records: &[Option<Record>], lost: &[Option<LostChange>]) -> Vec<Fate> {
    let pattern = super::pattern_of(fault);
    let may_tear = |record: &Record| {
        record.is_data() && pattern.as_ref().is_none_or(|it| it.matches(record.path()))
    };
    let mut fates = Vec::new();
    for (record, lost) in records.iter().zip(lost) {
        fates.push(match lost {
            None => Some(PowerLossOutcome::Kept),
            Some(_) if record.as_ref().is_some_and(may_tear) => None,
            Some(_) => Some(PowerLossOutcome::Lost),
        });
    }
    fates
}

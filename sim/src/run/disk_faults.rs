//! Begins and ends the faults of disks.

use super::Run;
use super::plan::random_clock_reading;
use super::targets::ResolvedTarget;
use crate::cluster::rng::{DelayDistribution, SeededRng};
use crate::cluster::seen::CrashCause;
use crate::cluster::{
    DamageCause, DelaySelector, PowerLossOdds, RecordSelector, SlotDefect, remove_first,
};
use crate::run::timeline::{DiskEffect, DiskFault};
use crate::scenario::{DamagedRecords, DiskOperation, FaultKind, FaultyDisks, Ratio, Target};
use crate::system::System;
use interregnum_core::{NodeId, NodeSet};

impl<S: System> Run<'_, S> {
    /// Begins a fault that affects only disks.
    pub(super) fn apply_to_disks(
        &mut self,
        fault_index: u32,
        kind: FaultKind<'_>,
        affected: &ResolvedTarget,
        rng: SeededRng,
    ) {
        match kind {
            FaultKind::Rot(records) => {
                self.damage_records(fault_index, SlotDefect::Damaged, records, affected, rng)
            }
            FaultKind::BadSector(records) => {
                self.damage_records(fault_index, SlotDefect::Unreadable, records, affected, rng)
            }
            FaultKind::StaleRead(disks) => {
                for node in affected.nodes.iter() {
                    self.cluster.keep_old_content(node, true);
                }
                let scope = Scope::of_disks(disks);
                self.add_disk_fault(
                    fault_index,
                    DiskEffect::Stale(disks.ratio),
                    scope,
                    affected,
                    rng,
                );
            }
            kind => {
                if let Some((effect, scope)) = lasting_effect(kind) {
                    self.add_disk_fault(fault_index, effect, scope, affected, rng);
                }
            }
        }
    }

    /// Adds a fault that affects disk operations while it lasts.
    fn add_disk_fault(
        &mut self,
        fault_index: u32,
        effect: DiskEffect,
        scope: Scope<'_>,
        affected: &ResolvedTarget,
        mut rng: SeededRng,
    ) {
        let requesters = match scope.requesters {
            Some(target) => self.resolve(target, &mut rng).nodes,
            None => NodeSet::first(NodeSet::CAPACITY),
        };
        self.timeline.disk_faults.push_back(DiskFault {
            fault_index,
            disks: affected.nodes,
            requesters,
            record_kind: scope.record_kind.cloned(),
            effect,
            rng,
        });
    }

    /// Damages records that are already on the disks. Random faults respect the damage budget of the plan.
    fn damage_records(
        &mut self,
        fault_index: u32,
        defect: SlotDefect,
        records: &DamagedRecords,
        affected: &ResolvedTarget,
        mut rng: SeededRng,
    ) {
        let [first, last] = records.slots.unwrap_or([0, u64::MAX]);
        let selector = RecordSelector {
            kind: records.records.clone(),
            slots: first..=last,
            highest: records.highest.and_then(|highest| usize::try_from(highest).ok()),
            ratio: records.ratio,
        };
        let (plan, system, setup) = (&self.plan, self.system, self.setup);
        let may_damage = |node, at, _| plan.may_damage(fault_index, node, system.chunk(setup, at));
        for node in affected.nodes.iter() {
            let (cluster, timeline) = (&mut self.cluster, &mut self.timeline);
            cluster.damage_records(
                node,
                &selector,
                DamageCause { fault: fault_index, defect },
                &may_damage,
                &mut rng,
                timeline,
            );
        }
    }

    /// Cuts the power of a node. Its processes stop, and unsynced writes may be lost or torn. The fault may also
    /// replace the disk by a blank one.
    pub(super) fn cut_node_power(&mut self, fault_index: u32, node: NodeId) {
        for process_index in self.cluster.processes_of(node) {
            self.stop_process(process_index, fault_index, CrashCause::Power);
        }
        self.cluster.keep_disk_down(node, fault_index);
        let Some(rng) = &mut self.fault_states[fault_index as usize].rng else { return };
        // The share of unsynced changes that survive is 0, 1/4, 1/2, 3/4 or 1.
        let keep = Ratio::ppm(u32::try_from(rng.word() % 5).unwrap_or(0) * 250_000);
        let kind = self.plan.faults[fault_index as usize].fault.fault_kind();
        let (odds, torn_kind) = match kind {
            Some(FaultKind::TornWrite(torn)) => {
                (PowerLossOdds { keep, torn: torn.ratio }, torn.records.as_deref())
            }
            _ => (PowerLossOdds { keep, torn: Ratio::default() }, None),
        };
        let (plan, system, setup) = (&self.plan, self.system, self.setup);
        let may_tear = |node, at, record_kind: &str| {
            torn_kind.is_none_or(|kind| kind == record_kind)
                && plan.may_damage(fault_index, node, system.chunk(setup, at))
        };
        let clock_reading = random_clock_reading(rng);
        let next_outcome = &mut || odds.random_outcome(rng);
        let mut had_effect = self.cluster.lose_power(
            node,
            fault_index,
            clock_reading,
            next_outcome,
            &may_tear,
            &mut self.timeline,
        );
        if let Some(FaultKind::BlankDisk(_)) = kind {
            had_effect |= self.cluster.replace_disk(node, &mut self.timeline);
        }
        if had_effect {
            self.cluster.record_fault_effect(fault_index);
        }
    }

    /// Ends the effects of a fault on disk operations. Processes that could not start or had stopped because of a disk
    /// start again.
    pub(super) fn end_disk_fault(&mut self, fault_index: u32, nodes: NodeSet) {
        let ended =
            remove_first(&mut self.timeline.disk_faults, |fault| fault.fault_index == fault_index);
        let Some(ended) = ended else { return };
        let is_stale = |disk_fault: &DiskFault| matches!(disk_fault.effect, DiskEffect::Stale(_));
        for node in nodes.iter().filter(|_| is_stale(&ended)) {
            let mut stale_faults =
                self.timeline.disk_faults.iter().filter(|disk_fault| is_stale(disk_fault));
            // The old content of a disk is kept only while a fault may return it.
            if !stale_faults.any(|disk_fault| disk_fault.disks.contains(node)) {
                self.cluster.keep_old_content(node, false);
            }
        }
        self.cluster.release_delayed(DelaySelector::HangingDuring(fault_index), &mut self.timeline);
        let process_indices: Vec<_> =
            nodes.iter().flat_map(|node| self.cluster.processes_of(node)).collect();
        for process_index in process_indices {
            self.cluster.restart_after_repair(process_index, &mut self.timeline);
        }
    }
}

/// The disk operations that a fault affects.
#[derive(Clone, Copy, Debug, Default)]
struct Scope<'f> {
    /// The nodes whose requests are affected. `None` means all.
    requesters: Option<&'f Target>,
    /// The kind of record that is affected. `None` means all.
    record_kind: Option<&'f String>,
}

impl<'f> Scope<'f> {
    const fn of_requesters(requesters: &'f Option<Target>) -> Self {
        Self { requesters: requesters.as_ref(), record_kind: None }
    }

    const fn of_disks(disks: &'f FaultyDisks) -> Self {
        Self { requesters: disks.from.as_ref(), record_kind: disks.records.as_ref() }
    }
}

/// Returns the effect of a disk fault that affects operations while it lasts, and its scope.
fn lasting_effect(kind: FaultKind<'_>) -> Option<(DiskEffect, Scope<'_>)> {
    Some(match kind {
        FaultKind::DiskError(errors) => {
            let affects = |operation| errors.only.is_none_or(|only| only == operation);
            let effect = DiskEffect::Errors {
                ratio: errors.ratio,
                reads: affects(DiskOperation::Read),
                writes: affects(DiskOperation::Write),
                syncs: affects(DiskOperation::Sync),
            };
            (effect, Scope::of_requesters(&errors.from))
        }
        FaultKind::FullDisk(_) => (DiskEffect::Full, Scope::default()),
        FaultKind::SlowDisk(slow) => {
            let effect = DiskEffect::Slow(DelayDistribution::new(&slow.extra));
            (effect, Scope::of_requesters(&slow.from))
        }
        FaultKind::HungDisk(disks) => (DiskEffect::Hung, Scope::of_requesters(&disks.from)),
        FaultKind::DeadDisk(disks) => (DiskEffect::Dead, Scope::of_requesters(&disks.from)),
        FaultKind::LostWrite(disks) => {
            (DiskEffect::LosesWrites(disks.ratio), Scope::of_disks(disks))
        }
        FaultKind::MisdirectedWrite(disks) => {
            (DiskEffect::Misdirects(disks.ratio), Scope::of_disks(disks))
        }
        _ => return None,
    })
}

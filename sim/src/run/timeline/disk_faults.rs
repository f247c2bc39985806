//! Applies faults to disk operations.

use super::Timeline;
use crate::cluster::rng::{DelayDistribution, SeededRng, is_within};
use crate::cluster::{Cluster, DiskAccess, DiskDelay, DiskFaultEffect, DiskOperation, Miss};
use crate::scenario::{self, PathPattern, Ratio};
use interregnum_core::{DiskError, FileOperation, Machine, NodeId, NodeSet, Span};

/// A current fault of some disks.
#[derive(Debug)]
pub(crate) struct DiskFault {
    pub(crate) fault_index: u32,
    pub(crate) disks: NodeSet,
    /// The nodes whose requests to these disks are affected.
    pub(crate) requesters: NodeSet,
    /// The kind of record that is affected. `None` means all.
    pub(crate) record_kind: Option<String>,
    /// The files of real programs that are affected. `None` means all.
    pub(crate) files: Option<PathPattern>,
    /// True if the fault is over after it has failed one operation.
    pub(crate) is_once: bool,
    pub(crate) effect: DiskEffect,
    pub(crate) rng: SeededRng,
}

/// The effect of a fault on a disk.
#[derive(Clone, Copy, Debug)]
pub(crate) enum DiskEffect {
    /// Some operations of this type fail. `None` means all types.
    Errors { ratio: Ratio, only: Option<scenario::DiskOperation> },
    /// Every write fails because the disk is full.
    Full,
    /// Every operation fails.
    Dead,
    /// Operations take longer.
    Slow(DelayDistribution),
    /// No operation completes.
    Hung,
    /// Some writes are acknowledged but not carried out.
    LosesWrites(Ratio),
    /// Some writes are acknowledged but carried out in another slot.
    Misdirects(Ratio),
    /// Some reads return the content from the time at which the fault began.
    Stale(Ratio),
}

impl DiskEffect {
    /// Returns the result of an operation under this fault, given a random number.
    fn result_of(self, fault: u32, operation: DiskOperation, random_bits: u64) -> DiskFaultEffect {
        use DiskOperation::{Call, Erase, Read, Sync, Write, WriteBack};
        let fails = |error| DiskFaultEffect::Fails { error, survivors: random_bits };
        let is_hit = |ratio| is_within(random_bits >> 32, ratio);
        let named = match operation {
            Read | Call(FileOperation::Read) => scenario::DiskOperation::Read,
            Write | Erase | Call(_) | WriteBack => scenario::DiskOperation::Write,
            Sync => scenario::DiskOperation::Sync,
        };
        match (self, operation) {
            (Self::Errors { .. } | Self::Dead, WriteBack) => DiskFaultEffect::NoEffect,
            (Self::Errors { ratio, only }, _)
                if only.is_none_or(|only| only == named) && is_hit(ratio) =>
            {
                // The high half of the random number was used above, so the low half decides which changes survive.
                DiskFaultEffect::Fails {
                    error: DiskError::Io,
                    survivors: random_bits << 32 | random_bits & 0xffff_ffff,
                }
            }
            (Self::Full, Write | Call(FileOperation::Grow)) => fails(DiskError::Full),
            (Self::Dead, _) => DiskFaultEffect::Fails { error: DiskError::Io, survivors: 0 },
            (Self::LosesWrites(ratio), Write | WriteBack) if is_hit(ratio) => {
                DiskFaultEffect::Lost { fault }
            }
            (Self::Misdirects(ratio), Write | WriteBack) if is_hit(ratio) => {
                DiskFaultEffect::Misdirected { fault, random_bits: random_bits & 0xffff_ffff }
            }
            (Self::Stale(ratio), Read) if is_hit(ratio) => DiskFaultEffect::Stale { fault },
            _ => DiskFaultEffect::NoEffect,
        }
    }
}

impl<M: Machine> Timeline<'_, M> {
    /// Ends all disk faults on these nodes and shared disks.
    pub(crate) fn heal_disks(&mut self, disks: NodeSet) {
        for disk_fault in &mut self.disk_faults {
            disk_fault.disks = disk_fault.disks.difference(disks);
        }
        self.disk_faults.retain(|disk_fault| !disk_fault.disks.is_empty());
    }

    /// Makes all slow disks fast again.
    pub(crate) fn end_slow_disks(&mut self) {
        self.disk_faults.retain(|disk_fault| !matches!(disk_fault.effect, DiskEffect::Slow(_)));
    }

    /// Returns the result of a disk operation. The first fault with an effect decides, but every fault uses its random
    /// generator, so that faults do not change each other's random numbers.
    pub(super) fn apply_disk_faults(
        &mut self,
        cluster: &mut Cluster<M>,
        disk: NodeId,
        requester: NodeId,
        DiskAccess { operation, record_kind, path }: DiskAccess<'_>,
    ) -> DiskFaultEffect {
        let mut effect = DiskFaultEffect::NoEffect;
        for disk_fault in self
            .disk_faults
            .iter_mut()
            .filter(|disk_fault| disk_fault.affects(disk, requester, path))
        {
            let random_bits = disk_fault.rng.word();
            let affects_record =
                disk_fault.record_kind.as_ref().is_none_or(|kind| kind == record_kind);
            let fault = disk_fault.fault_index;
            let result_of =
                |random_bits| disk_fault.effect.result_of(fault, operation, random_bits);
            // Every ratio includes the random number 0.
            if !affects_record || result_of(0) == DiskFaultEffect::NoEffect {
                continue;
            }
            if effect != DiskFaultEffect::NoEffect {
                cluster.record_miss(fault, Miss::Preceded);
                continue;
            }
            effect = result_of(random_bits);
            // The cluster records the effect of a wrong read or write, if it has one.
            match effect {
                DiskFaultEffect::NoEffect => cluster.record_miss(fault, Miss::Ratio),
                DiskFaultEffect::Stale { .. } => cluster.record_miss(fault, Miss::NoChange),
                DiskFaultEffect::Lost { .. } | DiskFaultEffect::Misdirected { .. } => {
                    cluster.record_miss(fault, Miss::Unnoticed);
                }
                DiskFaultEffect::Fails { .. } => {
                    cluster.record_fault_effect(fault);
                    cluster.add_affected_record(fault, record_kind);
                    if disk_fault.is_once {
                        disk_fault.requesters = NodeSet::EMPTY;
                    }
                }
            }
        }
        effect
    }

    /// Returns the extra time that a disk operation takes because of faults. A disk that hangs completes it only when
    /// the fault ends.
    pub(super) fn delay_by_disk_faults(
        &mut self,
        cluster: &mut Cluster<M>,
        disk: NodeId,
        requester: NodeId,
        path: Option<&str>,
    ) -> DiskDelay {
        let mut delay = DiskDelay::For(Span::ZERO);
        for disk_fault in self
            .disk_faults
            .iter_mut()
            .filter(|disk_fault| disk_fault.affects(disk, requester, path))
        {
            let fault = disk_fault.fault_index;
            delay = match (disk_fault.effect, delay) {
                (DiskEffect::Hung, DiskDelay::For(_)) => DiskDelay::WhileLasts(fault),
                (DiskEffect::Slow(distribution), DiskDelay::For(extra)) => {
                    DiskDelay::For(extra + distribution.sample(disk_fault.rng.word()))
                }
                (DiskEffect::Hung | DiskEffect::Slow(_), DiskDelay::WhileLasts(_)) => {
                    cluster.record_miss(fault, Miss::Preceded);
                    continue;
                }
                _ => continue,
            };
            cluster.record_fault_effect(fault);
        }
        if let DiskDelay::For(extra) = delay
            && extra > Span::ZERO
        {
            self.observers.liveness.add_true_delay(self.now, extra);
            self.observers.liveness.on_delay(self.now, extra);
            cluster.disks_late_until = cluster.disks_late_until.max(self.now.after(extra));
        }
        delay
    }
}

impl DiskFault {
    /// Returns true if the fault affects operations of the node `requester` on `disk`.
    fn affects(&self, disk: NodeId, requester: NodeId, path: Option<&str>) -> bool {
        let has_file = |files: &PathPattern| path.is_some_and(|it| files.covers(it));
        self.disks.contains(disk)
            && self.requesters.contains(requester)
            && self.files.as_ref().is_none_or(has_file)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_affects_only_its_operations() {
        let always = Ratio::ppm(1_000_000);
        let reads = DiskEffect::Errors { ratio: always, only: Some(scenario::DiskOperation::Read) };
        for (effect, operation, succeeds) in [
            (reads, DiskOperation::Read, false),
            (reads, DiskOperation::Sync, true),
            (DiskEffect::Full, DiskOperation::Erase, true),
            (DiskEffect::Full, DiskOperation::Write, false),
            (DiskEffect::Dead, DiskOperation::Erase, false),
            (DiskEffect::LosesWrites(always), DiskOperation::Read, true),
            (DiskEffect::Misdirects(always), DiskOperation::Write, false),
            (DiskEffect::Misdirects(Ratio::default()), DiskOperation::Write, true),
            (DiskEffect::Stale(always), DiskOperation::Write, true),
            (DiskEffect::Hung, DiskOperation::Sync, true),
        ] {
            let result = effect.result_of(0, operation, 0x1234_5678_9abc_def0);
            assert_eq!(result == DiskFaultEffect::NoEffect, succeeds, "{effect:?} {operation:?}");
        }
    }
}

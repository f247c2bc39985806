//! Shared disks. Each is a separate node on the network that every process can read and write.
//!
//! Requests of one process to one disk arrive in order. A write can be lost on the way, or in the disk's cache when its
//! power fails. Then the next sync on the same path fails. A later successful sync does not cover the lost write. A
//! lost read or sync never completes, and neither does a sync that is in progress when the disk loses power. If a
//! process stops, its requests that are under way still take effect.

use super::disk_content::DiskChange;
use super::disks::ProcessLife;
use super::storage::SyncPoint;
use super::{
    Cluster, Delivery, Payload, PendingAction, Scheduler, SendOutcome, TraceMark, grow_to,
};
use crate::cluster::clock::TrueTime;
use interregnum_core::{DiskError, DiskOutcome, DiskSlot, Input, Machine, NodeId, Span};

/// The path from one process to one disk. Requests are numbered in the order in which they are issued.
#[derive(Default)]
struct DiskPath {
    last_issued: u64,
    /// The latest request that has reached the disk.
    last_received: u64,
    /// The numbers of the first and the last lost write for which no sync has failed yet.
    lost_writes: Option<(u64, u64)>,
    last_arrival: TrueTime,
}

impl DiskPath {
    fn record_loss(&mut self, number: u64) {
        let (first, last) = self.lost_writes.unwrap_or((number, number));
        self.lost_writes = Some((first.min(number), last.max(number)));
    }

    /// Returns true if the sync with this number covers a lost write. The loss then counts as reported.
    ///
    /// Only the first and the last lost write are stored. If the last one comes after this sync, a write directly after
    /// the sync is assumed to be lost too. For example, after losses of writes 3 and 9, syncs 4, 7 and 10 all fail.
    /// Sync 7 fails without need, which is safe: a machine must always expect a failed sync.
    fn take_loss(&mut self, sync: u64) -> bool {
        let Some((_, last)) = self.lost_writes.filter(|(first, _)| *first < sync) else {
            return false;
        };
        self.lost_writes = (last > sync).then_some((sync + 1, last));
        true
    }

    /// Records that the disk's power failed. The requests that reached it may be lost.
    fn on_power_failure(&mut self) {
        if self.last_received > 0 {
            self.record_loss(self.last_received);
        }
    }
}

/// The paths from processes to shared disks, by disk and by the index of the process. The lists grow when a path is
/// first used.
#[derive(Default)]
pub(super) struct DiskPaths(Vec<Vec<DiskPath>>);

impl DiskPaths {
    fn get(&mut self, process_index: usize, disk: NodeId) -> &mut DiskPath {
        grow_to(grow_to(&mut self.0, disk.index()), process_index)
    }

    pub(super) fn on_power_failure(&mut self, disk: NodeId) {
        let Some(paths) = self.0.get_mut(disk.index()) else { return };
        for path in paths {
            path.on_power_failure();
        }
    }
}

/// A request that is on its way to a disk or in progress there.
pub(crate) struct SharedDiskRequest<M: Machine> {
    process_index: usize,
    life: u32,
    disk: NodeId,
    number: u64,
    kind: RequestKind<M>,
}

pub(super) enum RequestKind<M: Machine> {
    Change(DiskChange<M::Record>),
    Read(DiskSlot, M::Ticket),
    /// A read that has reached the disk, after any delay by a fault.
    DelayedRead(DiskSlot, M::Ticket),
    Sync(M::Ticket),
    /// A sync in progress. It covers the changes before this sync point and ends without a result if the disk loses
    /// power, so that its number of power failures changes.
    Flush {
        sync_point: SyncPoint,
        power_failures_before: u32,
        ticket: M::Ticket,
    },
}

impl<M: Machine> Cluster<M> {
    /// Sends a request to a shared disk.
    ///
    /// It arrives no earlier than the previous request on the same path, so requests stay in order. If a write is lost
    /// on the way, its number is recorded, and the next sync on the path fails. A lost read or sync never completes.
    pub(super) fn send_disk_request(
        &mut self,
        process_index: usize,
        disk: NodeId,
        kind: RequestKind<M>,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let path = self.disk_paths.get(process_index, disk);
        path.last_issued += 1;
        let number = path.last_issued;
        let has_earlier_under_way = path.last_received + 1 < number;
        // A planted bug reports a sync as done while writes of this process are on their way, or in the disk's cache.
        let life = match &kind {
            RequestKind::Sync(ticket)
                if self.acks_early()
                    && (has_earlier_under_way
                        || self.is_shared_disk(disk) && !self.volume(disk, 0).is_synced()) =>
            {
                self.acknowledge_early(process_index, ticket, scheduler)
            }
            _ => self.processes[process_index].life,
        };
        let request = SharedDiskRequest { process_index, life, disk, number, kind };
        let from = self.processes[process_index].id.node;
        if !self.is_shared_disk(disk) || self.record_loss_if_cut(from, disk) {
            return self.lose_request(&request);
        }
        let from = self.endpoint(process_index);
        let to = self.disk_endpoint(disk);
        let send_outcome = scheduler.decide_delivery(self, from, to, Payload::Disk);
        let SendOutcome::Arrives { after, .. } = send_outcome else {
            return self.lose_request(&request);
        };
        let path = self.disk_paths.get(process_index, disk);
        let arrival = scheduler.now().after(after).max(path.last_arrival);
        path.last_arrival = arrival;
        let after = arrival.since(scheduler.now());
        self.schedule(PendingAction::SharedDisk(request), after, scheduler);
    }

    fn is_shared_disk(&self, node: NodeId) -> bool {
        node.0 >= self.computer_count && node.index() < self.nodes.len()
    }

    fn lose_request(&mut self, request: &SharedDiskRequest<M>) {
        if matches!(request.kind, RequestKind::Change(_)) {
            let path = self.disk_paths.get(request.process_index, request.disk);
            path.record_loss(request.number);
        }
    }

    /// Processes a request that reaches the disk or is completed there.
    ///
    /// A sync passes here twice. When it arrives, it fails if an earlier write of its process was lost on the way.
    /// Otherwise it becomes a `Flush`, which returns here when the disk has written its cache. If the disk lost power
    /// in between, the process receives no result.
    pub(super) fn handle_disk_request(
        &mut self,
        request: SharedDiskRequest<M>,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let SharedDiskRequest { process_index, life, disk, number, .. } = request;
        let requester = self.processes[process_index].id;
        let receiver = ProcessLife { process_index, life };
        let fault_keeping_down = self.nodes[disk.index()].faults_keeping_disk_down.first().copied();
        let is_at_disk =
            matches!(request.kind, RequestKind::Flush { .. } | RequestKind::DelayedRead(..));
        if let Some(fault) = fault_keeping_down {
            self.record_fault_effect(fault);
            return self.lose_request(&request);
        }
        if !is_at_disk && self.record_loss_if_cut(requester.node, disk) {
            return self.lose_request(&request);
        }
        let path = self.disk_paths.get(process_index, disk);
        path.last_received = path.last_received.max(number);
        match request.kind {
            RequestKind::Change(change) => self.accept_change(disk, 0, change, scheduler),
            RequestKind::Read(slot, ticket) if scheduler.has_disk_faults() => {
                let kind = RequestKind::DelayedRead(slot, ticket);
                let action = PendingAction::SharedDisk(SharedDiskRequest { kind, ..request });
                let key = self.pending_actions.insert(action);
                self.schedule_from_disk(disk, requester.node, key, Span::ZERO, scheduler);
            }
            RequestKind::Read(slot, ticket) | RequestKind::DelayedRead(slot, ticket) => {
                let outcome = self.read_slot(disk, 0, slot, requester, scheduler);
                self.send_disk_response(
                    receiver,
                    disk,
                    ticket,
                    outcome,
                    TraceMark(None),
                    scheduler,
                );
            }
            RequestKind::Sync(ticket) => {
                if path.take_loss(number) {
                    let failed = DiskOutcome::Failed(DiskError::Io);
                    return self.send_disk_response(
                        receiver,
                        disk,
                        ticket,
                        failed,
                        TraceMark(None),
                        scheduler,
                    );
                }
                let sync_point = self.nodes[disk.index()].volume(0).sync_point();
                let after = scheduler.sync_duration(disk);
                let power_failures_before = self.nodes[disk.index()].power_failure_count;
                let kind = RequestKind::Flush { sync_point, power_failures_before, ticket };
                let action = PendingAction::SharedDisk(SharedDiskRequest { kind, ..request });
                let key = self.pending_actions.insert(action);
                self.schedule_from_disk(disk, requester.node, key, after, scheduler);
            }
            RequestKind::Flush { power_failures_before, .. }
                if power_failures_before != self.nodes[disk.index()].power_failure_count => {}
            RequestKind::Flush { sync_point, ticket, .. } => {
                let (outcome, cause) =
                    self.end_sync(receiver, disk, 0, sync_point, &ticket, scheduler);
                self.send_disk_response(receiver, disk, ticket, outcome, cause, scheduler);
            }
        }
    }

    /// Sends the result of a request to the process that made it, if it is still in the same life when the result
    /// arrives.
    fn send_disk_response(
        &mut self,
        ProcessLife { process_index, life }: ProcessLife,
        disk: NodeId,
        ticket: M::Ticket,
        outcome: DiskOutcome<M::Record>,
        cause: TraceMark,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let to = self.processes[process_index].id.node;
        if self.record_loss_if_cut(disk, to) {
            return;
        }
        let from = self.disk_endpoint(disk);
        let to = self.endpoint(process_index);
        if let SendOutcome::Arrives { after, .. } =
            scheduler.decide_delivery(self, from, to, Payload::Disk)
        {
            let delivery = Delivery::for_life(life, Input::Disk { ticket, outcome }, cause);
            self.schedule_delivery(process_index, delivery, after, scheduler);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lost_write_fails_only_the_first_later_sync() {
        let mut path = DiskPath::default();
        path.record_loss(3);
        assert!(!path.take_loss(2), "a sync that was issued before the write");
        assert!(path.take_loss(4));
        assert!(!path.take_loss(5), "each loss fails only one sync");
        path.record_loss(6);
        path.record_loss(9);
        assert!(path.take_loss(7));
        assert!(path.take_loss(10));
    }
}

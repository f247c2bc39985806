//! Replays recorded processes: the clocks of their computers, their starts and their ends.

use super::{Cluster, Delivery, PendingAction, Scheduler};
use crate::cluster::event::CrashCause;
use interregnum_core::{Input, Life, Machine, NodeId, NodePart, ProcessId};

/// A pending action, as recordings identify it.
pub(crate) enum RecordedAction<'a, M: Machine> {
    /// A notice to another process of the same node.
    Notice(&'a M::Notice),
    /// A process learns that another one has ended.
    Exit,
    /// A disk operation completes.
    Disk,
}

impl<M: Machine> Cluster<M> {
    /// Accepts calls from clients with any number from now on.
    pub(crate) const fn admit_all_clients(&mut self) {
        self.client_count = u32::MAX;
    }

    /// Returns the pending action with this key, which is no answer to a client.
    pub(crate) fn recorded_action(&self, key: u32) -> Option<RecordedAction<'_, M>> {
        Some(match self.pending_actions.get(key)? {
            PendingAction::Delivery { delivery, .. } => match &delivery.input {
                Input::Notice { notice, .. } => RecordedAction::Notice(notice),
                Input::Exited { .. } => RecordedAction::Exit,
                _ => RecordedAction::Disk,
            },
            _ => RecordedAction::Disk,
        })
    }

    /// Tells a process that another one of its node has ended.
    pub(crate) fn report_exit(
        &mut self,
        receiver_index: usize,
        part: NodePart,
        life: Life,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let delivery = Delivery::new(Input::Exited { part, life });
        self.deliver_or_queue(receiver_index, delivery, scheduler);
    }

    /// Returns the volumes that have changes which are not durable, each with the process that made the last one.
    pub(crate) fn changed_volumes(&self, node: NodeId) -> impl Iterator<Item = (u8, ProcessId)> {
        let volumes = (0..=u8::MAX).zip(&self.nodes[node.index()].volumes);
        volumes.filter_map(|(volume, storage)| Some((volume, storage.unsynced.back()?.by)))
    }

    pub(crate) fn message(&self, key: u32) -> Option<&M::Message> {
        Some(&self.messages.get(key)?.message)
    }

    /// Returns the index of the process to which the message in flight with this key is sent.
    pub(crate) fn receiver_of(&self, key: u32) -> Option<u32> {
        Some(self.messages.get(key)?.envelope.receiver_index)
    }

    /// Puts a copy of this message in flight, and returns its key.
    pub(crate) fn duplicate_message(&mut self, key: u32) -> Option<u32> {
        let copy = self.messages.get(key)?.clone();
        Some(self.messages.insert(copy))
    }

    /// Starts a process for the `life`th time. The recording lacks the starts after which the process was killed before
    /// it did anything.
    pub(crate) fn start_life(
        &mut self,
        process_index: usize,
        life: Life,
        scheduler: &mut impl Scheduler<M>,
    ) {
        self.processes[process_index].life = life.0.saturating_sub(1);
        self.start(process_index, scheduler);
    }

    /// Returns the index of the timer if it is armed.
    pub(crate) fn armed_timer(&self, process_index: usize, timer: &M::Timer) -> Option<usize> {
        let timers = &self.processes[process_index].timers;
        timers.iter().position(|known| known.is_armed && known.timer == *timer)
    }

    /// Ends a process, if it is still running. `own_volumes` are the volumes of its node that only this process writes.
    /// `durable_counts` has the number of changes of each volume that were on the disk of the recorded computer. The
    /// others are lost and counted in `lost_counts`.
    ///
    /// # Errors
    ///
    /// The disk lacks changes that had been reported to the process as durable.
    pub(crate) fn end_life(
        &mut self,
        process_index: usize,
        own_volumes: &[u8],
        durable_counts: &[u64],
        lost_counts: &mut Vec<u64>,
        scheduler: &mut impl Scheduler<M>,
    ) -> Result<(), String> {
        self.crash(process_index, CrashCause::Crash, scheduler);
        let node = self.processes[process_index].id.node;
        for &volume in own_volumes {
            let volume_index = usize::from(volume);
            lost_counts.resize(lost_counts.len().max(volume_index + 1), 0);
            let recorded_count = durable_counts.get(volume_index).copied().unwrap_or(0);
            let removed_count = recorded_count + lost_counts[volume_index];
            self.make_recorded_durable(node, volume, removed_count, scheduler)?;
            while let Some(change) = self.volume(node, volume).remove_next() {
                lost_counts[volume_index] += 1;
                self.show_lost_change(node, &change, scheduler);
            }
        }
        Ok(())
    }

    /// Makes changes of a volume durable until this number of changes is no longer waiting.
    fn make_recorded_durable(
        &mut self,
        node: NodeId,
        volume: u8,
        removed_count: u64,
        scheduler: &mut impl Scheduler<M>,
    ) -> Result<(), String> {
        if self.volume(node, volume).removed_count > removed_count {
            return Err(format!("volume {volume} lost writes that were durable"));
        }
        while self.volume(node, volume).removed_count < removed_count {
            if self.volume(node, volume).is_synced() {
                return Err(format!("volume {volume} has writes that the process did not make"));
            }
            self.make_next_durable(node, volume, scheduler);
        }
        Ok(())
    }
}

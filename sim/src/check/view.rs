//! The state of the cluster that a check can inspect while it processes an event.

use crate::cluster::Cluster;
use crate::cluster::clock::{Clock, TrueTime};
use crate::cluster::property_time::{ClockReading, PropertyTime};
use interregnum_core::mixed::AnyMachine;
use interregnum_core::starts::CountsStarts;
use interregnum_core::{
    Deadline, DiskPlace, DiskSlot, Layered, LocalTime, Machine, NodeId, NodeSet, ProcessId,
    SlotContent, Span,
};
use std::fmt::{self, Debug};

/// A read-only view of the cluster at the moment of an event. The process that causes the event is in the middle of a
/// step, so its state is not available.
pub struct View<'a, M: Machine> {
    cluster: &'a dyn ClusterAccess<M>,
    now: TrueTime,
    is_service: bool,
    is_lost_call: bool,
    is_steady: bool,
}

impl<M: Machine> Clone for View<'_, M> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<M: Machine> Copy for View<'_, M> {}

impl PropertyTime {
    /// Lets the present thread read the clocks of `node` until the result is dropped.
    #[inline]
    #[must_use]
    pub fn begin<M: Machine>(node: NodeId, view: View<'_, M>) -> Option<Self> {
        Self::begin_with(|| view.read_clocks(node))
    }
}

impl<M: Machine> Debug for View<'_, M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("View").field("now", &self.now).finish_non_exhaustive()
    }
}

impl<'a, M: Machine> View<'a, M> {
    pub(crate) const fn new(cluster: &'a Cluster<M>, now: TrueTime) -> Self {
        Self { cluster, now, is_service: true, is_lost_call: cluster.is_call_lost, is_steady: true }
    }

    /// Returns the same view for an answer. `is_service` says whether the answer serves its client.
    pub(crate) const fn of_answer(self, is_service: bool) -> Self {
        Self { is_service, ..self }
    }

    pub(crate) const fn with_health(self, is_steady: bool) -> Self {
        Self { is_steady, ..self }
    }

    /// Calls `inspect` with a view of the layer `L` of the same cluster: its processes, and the places of its volumes
    /// as the layer knows them.
    pub fn with_layer<L: Machine, T>(self, inspect: impl FnOnce(View<'_, L>) -> T) -> T
    where
        M: Layered<L>,
    {
        let Self { now, is_service, is_lost_call, is_steady, .. } = self;
        inspect(View { cluster: &LayerView(self), now, is_service, is_lost_call, is_steady })
    }

    /// Returns true time.
    #[must_use]
    pub const fn now(self) -> TrueTime {
        self.now
    }

    /// Returns true if the current answer serves its client. That is the case if the workload counts it
    /// ([`ClientContext::not_served`]) and [`Classifier::is_answer`] does not exclude it. A search has no workload, so
    /// there every answer counts.
    ///
    /// [`ClientContext::not_served`]: crate::system::ClientContext::not_served
    /// [`Classifier::is_answer`]: crate::system::Classifier::is_answer
    #[must_use]
    pub const fn is_service(self) -> bool {
        self.is_service
    }

    /// Returns true if the current event is a client's call that the network loses. The client does not know this.
    pub(crate) const fn is_lost_call(self) -> bool {
        self.is_lost_call
    }

    /// Returns true if, at the present event, no fault acts at random or slows anything down, and the network loses few messages.
    #[doc(hidden)]
    #[must_use]
    pub const fn is_steady(self) -> bool {
        self.is_steady
    }

    pub(crate) fn has_recovering_node(self) -> bool {
        self.cluster.hardware().has_recovering_node(self.now)
    }

    /// Returns the nodes that run processes.
    #[must_use]
    pub fn nodes(self) -> NodeSet {
        self.cluster.hardware().nodes()
    }

    /// Returns every process, running or not.
    pub fn processes(self) -> impl Iterator<Item = ProcessId> + 'a {
        self.cluster.processes()
    }

    /// Returns true if `process` is running. A paused process counts as running.
    #[must_use]
    pub fn is_up(self, process: ProcessId) -> bool {
        self.cluster.hardware().is_up(process)
    }

    /// Returns true if `process` is paused.
    #[must_use]
    pub fn is_paused(self, process: ProcessId) -> bool {
        self.cluster.hardware().is_paused(process)
    }

    /// Returns true if a fault keeps `process` down or paused, even if the process should not run anyway.
    #[must_use]
    pub fn is_stopped(self, process: ProcessId) -> bool {
        self.cluster.hardware().is_stopped(process)
    }

    /// Returns false if the node has yet to read the entry of `node_settings` with this index.
    pub(crate) fn has_read_settings(self, node: NodeId, index: usize) -> bool {
        self.cluster.hardware().has_read_settings(node, index)
    }

    /// Returns the state of `process`. Returns `None` if it is down or in the middle of a step.
    #[must_use]
    pub fn machine(self, process: ProcessId) -> Option<&'a M> {
        let machine = self.cluster.machine(process)?;
        PropertyTime::look_at(|| self.read_clocks(process.node));
        Some(machine)
    }

    /// Returns the current configuration of `process`.
    #[must_use]
    pub fn config(self, process: ProcessId) -> Option<&'a M::Config> {
        self.cluster.config(process)
    }

    /// Returns the number of times that `process` has started.
    #[must_use]
    pub fn start_count(self, process: ProcessId) -> u32 {
        self.cluster.hardware().start_count(process)
    }

    /// Returns the places of `node`'s volumes that faults damaged and that have not been rewritten since. Only damage
    /// that a reader can detect is included.
    pub fn damaged_places(self, node: NodeId) -> impl Iterator<Item = DiskPlace> + 'a {
        self.cluster.damaged_places(node)
    }

    /// Returns true if a process of `node` that starts now can read a valid record at this place of its volumes.
    #[must_use]
    pub fn can_read(self, node: NodeId, place: DiskPlace) -> bool {
        self.cluster.can_read(node, place)
    }

    /// Returns true if reading this place of a volume of `node` gives an error, so that its content is unknown.
    #[must_use]
    pub fn is_unreadable(self, node: NodeId, place: DiskPlace) -> bool {
        self.cluster.is_unreadable(node, place)
    }

    /// Returns true if the main process of `node` knows how often the node has started, or would know if it started
    /// now.
    #[must_use]
    pub fn knows_start(self, node: NodeId) -> bool
    where
        M: CountsStarts,
    {
        if let Some(machine) = self.machine(ProcessId::main(node)) {
            return machine.knows_start();
        }
        // Each of these two places can hold the start number. An unreadable one may hold the higher number.
        let number_places =
            [0, 1].map(|slot| DiskPlace { volume: M::VOLUME, slot: DiskSlot(slot) });
        number_places.iter().any(|place| self.can_read(node, *place))
            && !number_places.iter().any(|place| self.is_unreadable(node, *place))
    }

    /// Returns the present time, or the later one until which slow disks delay the operations that have begun. Such a delay
    /// may outlast its fault, but the calm phase ends it.
    #[must_use]
    pub fn disks_late_until(self) -> TrueTime {
        self.cluster.hardware().disks_late_until().max(self.now)
    }

    /// Returns [`System::calm_allowance`](crate::system::System::calm_allowance) once the calm phase has begun, and zero before.
    #[must_use]
    pub fn calm_allowance(self) -> Span {
        self.cluster.hardware().calm_allowance()
    }

    /// Returns true if the disk of `node` was ever replaced by a blank one.
    #[must_use]
    pub fn had_disk_replaced(self, node: NodeId) -> bool {
        self.cluster.hardware().had_disk_replaced(node)
    }

    /// Returns true if no fault keeps the shared disk off the network.
    #[must_use]
    pub(crate) fn is_disk_up(self, disk: NodeId) -> bool {
        self.cluster.hardware().is_disk_up(disk)
    }

    /// Returns true if messages can reach `to` from `from`.
    #[must_use]
    pub fn is_connected(self, from: NodeId, to: NodeId) -> bool {
        self.cluster.hardware().is_connected(from, to)
    }

    /// Returns the reading of a node's monotonic clock.
    #[must_use]
    pub fn local_time(self, node: NodeId) -> LocalTime {
        self.cluster.hardware().clock(node).monotonic(self.now)
    }

    fn read_clocks(self, node: NodeId) -> ClockReading {
        ClockReading::new(node, self.cluster.hardware().clock(node), self.now)
    }

    /// Returns the true time at which `deadline` passed on the clock of `node`, or `None` if it has not. Assumes that
    /// the clock has run at its present rate since.
    #[must_use]
    pub fn passed_at(self, deadline: Deadline, node: NodeId) -> Option<TrueTime> {
        let local_now = self.local_time(node);
        let local_deadline = LocalTime(deadline.remaining(LocalTime(0)).as_nanos());
        if !deadline.is_passed(local_now) {
            return None;
        }
        let clock = self.cluster.hardware().clock(node);
        let local_overdue = local_now.since(local_deadline);
        let overdue =
            if clock.is_standing() { local_overdue } else { clock.true_span(local_overdue) };
        Some(TrueTime::ZERO.after(self.now().since(TrueTime::ZERO) - overdue))
    }
}

impl View<'_, AnyMachine> {
    /// Calls `inspect` with a view of the machines inside, which all have the type `M`.
    #[doc(hidden)]
    pub fn with_typed<M: Machine, T>(self, inspect: impl FnOnce(View<'_, M>) -> T) -> T {
        inspect(TypedCluster(self).view())
    }
}

/// Gives the view of a cluster of [`AnyMachine`]s.
#[doc(hidden)]
pub trait ErasedCluster {
    /// Returns the view.
    fn erased_view(&self) -> View<'_, AnyMachine>;
}

impl ErasedCluster for View<'_, AnyMachine> {
    #[inline]
    fn erased_view(&self) -> View<'_, AnyMachine> {
        *self
    }
}

/// The part of a view that is the same in all layers.
trait Hardware {
    fn nodes(&self) -> NodeSet;
    fn is_up(&self, process: ProcessId) -> bool;
    fn is_paused(&self, process: ProcessId) -> bool;
    fn is_stopped(&self, process: ProcessId) -> bool;
    fn start_count(&self, process: ProcessId) -> u32;
    fn has_read_settings(&self, node: NodeId, index: usize) -> bool;
    fn disks_late_until(&self) -> TrueTime;
    fn calm_allowance(&self) -> Span;
    fn has_recovering_node(&self, now: TrueTime) -> bool;
    fn had_disk_replaced(&self, node: NodeId) -> bool;
    fn is_disk_up(&self, disk: NodeId) -> bool;
    fn is_connected(&self, from: NodeId, to: NodeId) -> bool;
    fn clock(&self, node: NodeId) -> &Clock;
}

impl<M: Machine> Hardware for Cluster<M> {
    fn nodes(&self) -> NodeSet {
        self.computers()
    }

    fn is_up(&self, process: ProcessId) -> bool {
        self.process(process).is_some_and(|process| process.is_up)
    }

    fn is_paused(&self, process: ProcessId) -> bool {
        self.process(process).is_some_and(|process| process.is_paused())
    }

    fn is_stopped(&self, process: ProcessId) -> bool {
        self.process(process).is_some_and(|process| process.is_stopped())
    }

    fn start_count(&self, process: ProcessId) -> u32 {
        self.process(process).map_or(0, |process| process.life)
    }

    fn has_read_settings(&self, node: NodeId, index: usize) -> bool {
        self.unused_configs().iter().all(|it| (it.process.node, it.settings_index) != (node, index))
    }

    fn disks_late_until(&self) -> TrueTime {
        self.disks_late_until
    }

    fn calm_allowance(&self) -> Span {
        self.calm_allowance
    }

    fn has_recovering_node(&self, now: TrueTime) -> bool {
        self.has_recovering_node(now)
    }

    fn had_disk_replaced(&self, node: NodeId) -> bool {
        self.had_disk_replaced(node)
    }

    fn is_disk_up(&self, disk: NodeId) -> bool {
        self.is_disk_up(disk)
    }

    fn is_connected(&self, from: NodeId, to: NodeId) -> bool {
        !self.network.is_cut(from, to)
    }

    fn clock(&self, node: NodeId) -> &Clock {
        Self::clock(self, node)
    }
}

/// The source of a view: a cluster, or one layer of it. The methods are those of [`View`].
trait ClusterAccess<M: Machine> {
    fn hardware(&self) -> &dyn Hardware;
    fn processes(&self) -> Box<dyn Iterator<Item = ProcessId> + '_>;
    fn machine(&self, process: ProcessId) -> Option<&M>;
    fn config(&self, process: ProcessId) -> Option<&M::Config>;
    fn damaged_places(&self, node: NodeId) -> Box<dyn Iterator<Item = DiskPlace> + '_>;
    fn can_read(&self, node: NodeId, place: DiskPlace) -> bool;
    fn is_unreadable(&self, node: NodeId, place: DiskPlace) -> bool;
}

impl<M: Machine> ClusterAccess<M> for Cluster<M> {
    fn hardware(&self) -> &dyn Hardware {
        self
    }

    fn processes(&self) -> Box<dyn Iterator<Item = ProcessId> + '_> {
        Box::new(self.processes().map(|process| process.id))
    }

    fn machine(&self, process: ProcessId) -> Option<&M> {
        self.process(process)?.machine.as_deref()
    }

    fn config(&self, process: ProcessId) -> Option<&M::Config> {
        Some(self.process(process)?.config())
    }

    fn damaged_places(&self, node: NodeId) -> Box<dyn Iterator<Item = DiskPlace> + '_> {
        Box::new(self.defective_places(node))
    }

    fn can_read(&self, node: NodeId, place: DiskPlace) -> bool {
        matches!(self.content_at(node, place), SlotContent::Intact { .. })
    }

    fn is_unreadable(&self, node: NodeId, place: DiskPlace) -> bool {
        matches!(self.content_at(node, place), SlotContent::Unreadable)
    }
}

/// A view of one layer. It passes each question to the view of the whole system, and translates places on disks.
struct LayerView<'a, U: Machine>(View<'a, U>);

impl<U: Layered<L>, L: Machine> ClusterAccess<L> for LayerView<'_, U> {
    fn hardware(&self) -> &dyn Hardware {
        self.0.cluster.hardware()
    }

    fn processes(&self) -> Box<dyn Iterator<Item = ProcessId> + '_> {
        Box::new(self.0.processes().filter(|process| process.part == U::PART))
    }

    fn machine(&self, process: ProcessId) -> Option<&L> {
        self.0.machine(process)?.layer()
    }

    fn config(&self, process: ProcessId) -> Option<&L::Config> {
        U::layer_config(self.0.config(process)?)
    }

    fn damaged_places(&self, node: NodeId) -> Box<dyn Iterator<Item = DiskPlace> + '_> {
        Box::new(self.0.damaged_places(node).filter_map(U::place))
    }

    fn can_read(&self, node: NodeId, place: DiskPlace) -> bool {
        self.0.can_read(node, DiskPlace { volume: U::outward(place.volume), ..place })
    }

    fn is_unreadable(&self, node: NodeId, place: DiskPlace) -> bool {
        self.0.is_unreadable(node, DiskPlace { volume: U::outward(place.volume), ..place })
    }
}

/// Shows the machines inside the [`AnyMachine`]s of a cluster.
#[doc(hidden)]
pub struct TypedCluster<C>(pub C);

impl<C: ErasedCluster> TypedCluster<C> {
    /// Returns a view of the machines, which all have the type `M`.
    pub fn view<M: Machine>(&self) -> View<'_, M> {
        let View { now, is_service, is_lost_call, is_steady, .. } = self.0.erased_view();
        View { cluster: self, now, is_service, is_lost_call, is_steady }
    }
}

impl<M: Machine, C: ErasedCluster> ClusterAccess<M> for TypedCluster<C> {
    fn hardware(&self) -> &dyn Hardware {
        self.0.erased_view().cluster.hardware()
    }

    fn processes(&self) -> Box<dyn Iterator<Item = ProcessId> + '_> {
        self.0.erased_view().cluster.processes()
    }

    fn machine(&self, process: ProcessId) -> Option<&M> {
        self.0.erased_view().cluster.machine(process)?.get()
    }

    fn config(&self, process: ProcessId) -> Option<&M::Config> {
        self.0.erased_view().cluster.config(process)?.of::<M>()
    }

    fn damaged_places(&self, node: NodeId) -> Box<dyn Iterator<Item = DiskPlace> + '_> {
        self.0.erased_view().cluster.damaged_places(node)
    }

    fn can_read(&self, node: NodeId, place: DiskPlace) -> bool {
        self.0.erased_view().cluster.can_read(node, place)
    }

    fn is_unreadable(&self, node: NodeId, place: DiskPlace) -> bool {
        self.0.erased_view().cluster.is_unreadable(node, place)
    }
}

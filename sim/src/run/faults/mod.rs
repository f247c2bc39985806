//! Begins and ends the planned faults.
//!
//! A fault begins at its time, or when a process reaches its seam. Then its targets are resolved and its effect is
//! applied: to processes and disks by the cluster, and to messages and disk operations by the timeline. Both store the
//! fault's index in the plan with each effect. So the end of the fault undoes exactly its own effects, and each effect
//! is counted for its fault.
//!
//! | module | content |
//! | --- | --- |
//! | `targets`, `partitions` | find the processes, nodes and links that a fault hits |
//! | `effects` | applies the effect of each kind |
//! | `commands` | starts the commands of users |
//! | `power_failures`, `lost_changes` | decide which unsynced changes a power failure loses |
//! | `fault_report`, `ineffective_faults` | describe the faults of a run, and explain why one had no effect |

mod commands;
mod effects;
mod fault_report;
pub(super) mod ineffective_faults;
mod lost_changes;
mod partitions;
mod power_failures;
pub(super) mod targets;

use super::Run;
use super::view::RunView;
use crate::cluster::clock::TrueTime;
use crate::cluster::event::Event;
use crate::cluster::rng::{RandomSource, SeededRng};
use crate::cluster::{
    DATA_SENT, Interruption, Miss, ReachedSeam, Scheduler as _, SeamWatch, common_seam,
    single_links,
};
use crate::liveness::InjectedFault;
use crate::plan::{PlannedFault, SWEPT_FAULT};
use crate::run::timeline::ScheduledEvent;
use crate::scenario::{
    ChaosKind, Fault, FaultKind, Members, PathPattern, START_SEAM, SeamSide, SeamTrigger, Target,
};
use crate::system::System;
use effects::Onset;
use interregnum_core::{NodeSet, Span};
use std::sync::Arc;
use targets::{NodesAtSeam, ResolvedTarget};

#[derive(Debug, Default)]
pub(super) struct FaultState {
    /// True if the fault's time came, or its seam was reached, and no node or process matched its target.
    pub(super) has_no_target: bool,
    /// True if no process could reach the fault's seam, because none matched when it began to wait.
    pub(super) watches_no_process: bool,
    /// True if the fault was due in a time without faults, for which a program had asked.
    pub(super) fell_into_break: bool,
    /// The id of the fault for whose end this one waits.
    pub(super) awaited_fault: Option<u32>,
    /// True while the fault is in effect.
    pub(super) is_active: bool,
    /// The time at which the fault last began and found a target.
    pub(super) began_at: Option<TrueTime>,
    /// The time at which the fault ends, if it has a limit.
    pub(super) ends_at: Option<TrueTime>,
    /// The time at which the fault last ended.
    pub(super) ended_at: Option<TrueTime>,
    /// The nodes, processes and links that the fault hit when it last began. Other faults may refer to them after it
    /// has ended.
    pub(super) affected: ResolvedTarget,
    /// The random generator for effects that occur later than the fault's beginning. For example, it decides which
    /// unsynced writes survive a power failure.
    pub(super) rng: Option<SeededRng>,
}

impl FaultState {
    pub(super) const fn has_begun(&self) -> bool {
        self.began_at.is_some()
    }
}

impl<S: System> Run<'_, S> {
    /// Begins a fault whose time has come. If the fault has a `when`, it waits for a process to reach the named seam.
    #[cold]
    pub(super) fn begin_fault(&mut self, fault_index: u32) {
        if self.calm_since.is_some() {
            return;
        }
        let fault = Arc::clone(&self.plan.faults[fault_index as usize].fault);
        if self.timeline.time() < self.fault_break_ends_at && !fault.is(ChaosKind::Command) {
            self.fault_states[fault_index as usize].fell_into_break = true;
            return;
        }
        match (&fault.kind, &fault.when) {
            (FaultKind::Change(change), _) => self.begin_change(fault_index, change),
            (_, None) if self.awaits_holder(fault_index) => {
                self.fault_states[fault_index as usize].has_no_target = true;
                self.postpone(ScheduledEvent::FaultBegins(fault_index));
            }
            (_, None) => self.trigger(fault_index),
            (_, Some(when)) => self.await_seam(fault_index, &fault, when),
        }
    }

    /// Returns true if a listed fault names a role that nobody holds, or a fault that waits for one. It waits for as long as a
    /// recovery may take. The fault of a sweep waits for any target.
    fn awaits_holder(&self, fault_index: u32) -> bool {
        let planned = &self.plan.faults[fault_index as usize];
        if planned.id == SWEPT_FAULT {
            let mut rng = self.fault_rng(fault_index);
            let kind = &planned.fault.kind;
            return self.view().resolve_targets_of(kind, NodeSet::EMPTY, &mut rng).is_empty();
        }
        let Some(target) = planned.fault.kind.target() else { return false };
        let names_role = |target: &Target| matches!(target, Target::Named(_) | Target::Asked(..));
        let follows_role = |other: &PlannedFault| {
            *target == Target::Fault(other.id) && other.fault.kind.target().is_some_and(names_role)
        };
        let longest = planned.fault.at.0 + self.timeline.observers.liveness.guarantee.bound;
        planned.is_listed
            && !planned.is_scripted
            && (names_role(target)
                || matches!(target, Target::Fault(_)) && self.plan.faults.iter().any(follows_role))
            && self.plan.starts_at.is_some_and(|start| self.timeline.time() < start.after(longest))
            && self.view().resolve(target, &mut self.fault_rng(fault_index)).is_empty()
    }

    /// Resolves the target of a fault and begins it. If no node or process matches, nothing happens.
    pub(super) fn trigger(&mut self, fault_index: u32) {
        let fault = Arc::clone(&self.plan.faults[fault_index as usize].fault);
        let kind = &fault.kind;
        if let FaultKind::Command(start) = kind {
            let target = start.target.as_ref().unwrap_or(&Target::All);
            return self.start_command(fault_index, &start.name, target);
        }
        let mut rng = self.fault_rng(fault_index);
        let spared = self.plan.spared_nodes(fault_index);
        let affected = self.view().resolve_targets_of(kind, spared, &mut rng);
        self.fault_states[fault_index as usize].has_no_target = affected.is_empty();
        if !affected.is_empty() {
            if let Some(miss) = self.view().find_obstacle(kind, &affected) {
                self.cluster.record_miss(fault_index, miss);
            }
            self.note_onset(fault_index);
            self.record_start(fault_index, &affected);
            self.apply(Onset { fault_index, kind, affected: &affected, rng });
            self.show_links();
        }
    }

    pub(super) fn fault_rng(&self, fault_index: u32) -> SeededRng {
        SeededRng::new(self.seed, RandomSource::Fault(self.plan.faults[fault_index as usize].id))
    }

    /// Records that a fault has begun, and schedules its end.
    pub(super) fn record_start(&mut self, fault_index: u32, affected: &ResolvedTarget) {
        let now = self.timeline.time();
        let planned = &self.plan.faults[fault_index as usize];
        let state = &mut self.fault_states[fault_index as usize];
        state.is_active = true;
        state.affected = affected.clone();
        state.began_at = Some(now);
        state.ends_at = planned.fault.lasts.map(|lasts| now.after(lasts.0));
        let ends_at = state.ends_at;
        // The event contains the id and not the index in the plan, so that a plan written to a file gives the same run.
        let kind = kind_in_events(planned, affected);
        let began = Event::FaultBegan { index: planned.id, kind, nodes: affected.nodes };
        self.timeline.observers.fault_name =
            planned.change().is_none().then(|| planned.fault.label());
        let computers = self.cluster.computers();
        let fault = InjectedFault {
            id: planned.id,
            name: kind,
            fault: &planned.fault,
            nodes: affected.nodes,
            cut_links: &affected.cut_links,
            hits_all_nodes: computers.is_subset(affected.nodes),
            hits_clients: !affected.clients.is_empty(),
            // Any node may use a shared disk.
            users_of_disks: if affected.nodes.is_subset(computers) {
                affected.nodes
            } else {
                computers
            },
        };
        self.timeline.observers.liveness.add_fault(&fault, now);
        self.timeline.see(&self.cluster, &began);
        self.note_change_of_faults();
        if let Some(ends_at) = ends_at {
            self.timeline.schedule(ends_at, ScheduledEvent::FaultEnds(fault_index));
        }
    }

    pub(super) fn record_end(&mut self, fault_index: u32) {
        let state = &mut self.fault_states[fault_index as usize];
        state.is_active = false;
        state.ended_at = Some(self.timeline.time());
        let planned = &self.plan.faults[fault_index as usize];
        let kind = kind_in_events(planned, &state.affected);
        let ended = Event::FaultEnded { index: planned.id, kind };
        self.timeline.observers.fault_name =
            planned.change().is_none().then(|| planned.fault.label());
        self.timeline.see(&self.cluster, &ended);
        self.note_change_of_faults();
    }

    /// Makes a fault wait for a seam, which is a named point of the protocol. A fault that stops processes hits only
    /// the process that reaches the seam, and that process must be one of the fault's targets. Any other fault hits its
    /// targets as soon as any process reaches the seam, and so does a fault that names these processes in `reached_by`.
    fn await_seam(&mut self, fault_index: u32, fault: &Fault, when: &SeamTrigger) {
        if let Some(within) = when.within {
            let waits_until = self.timeline.time().after(within.0);
            self.timeline.schedule(waits_until, ScheduledEvent::FaultEnds(fault_index));
        }
        if when.seam == Members::CHANGE
            && let Some(operator) = &mut self.operator
        {
            operator.waiting_faults.insert(fault_index, when.nth);
            return;
        }
        if self.profile.has_output_seams
            && let Some(id) = when.awaited_fault()
        {
            self.fault_states[fault_index as usize].awaited_fault = Some(id);
            return;
        }
        let kind = &fault.kind;
        let interruption = if when.reached_by.is_none() { interruption_by(kind) } else { None };
        let mut rng = self.fault_rng(fault_index);
        let watched = if interruption.is_some() {
            self.view().resolve_targets_of(kind, self.plan.spared_nodes(fault_index), &mut rng)
        } else {
            self.view().resolve(when.reached_by.as_ref().unwrap_or(&Target::All), &mut rng)
        };
        let receivers = self.view().receivers_awaited_by(when, &mut rng);
        let state = &mut self.fault_states[fault_index as usize];
        state.rng = Some(rng);
        state.has_no_target = watched.is_empty();
        state.watches_no_process = watched.process_indices.is_empty();
        let after_effects = if interruption.is_some() { kind.after_effects() } else { None };
        let seam = if let Some(common) = common_seam(&when.seam)
            && !self.system.description().seams.contains(&when.seam.as_str())
        {
            common
        } else if self.view().awaits_first_start(fault) {
            START_SEAM
        } else if receivers.is_some() {
            DATA_SENT
        } else {
            &when.seam
        };
        self.cluster.watch_seam(SeamWatch {
            fault: fault_index,
            seam: seam.to_owned(),
            side: when.side,
            remaining_count: when.nth,
            process_indices: watched.process_indices,
            files: pattern_of(fault),
            receivers,
            interruption,
            after_effects: after_effects.and_then(|count| usize::try_from(count).ok()),
        });
    }

    /// Begins a fault because a process has reached its seam. If the fault stops processes, the cluster has already
    /// interrupted this one, and only the beginning must be recorded.
    pub(super) fn on_reached_seam(&mut self, reached: ReachedSeam) {
        let ReachedSeam { fault: fault_index, process_index, is_interrupted } = reached;
        let fault = Arc::clone(&self.plan.faults[fault_index as usize].fault);
        if is_interrupted {
            let process =
                self.view().single_processes(vec![self.cluster.process_at(process_index).id]);
            if stops_clocks(&fault.kind) {
                let whole_node = self.view().whole_nodes(process.nodes);
                self.record_start(fault_index, &whole_node);
                return self.suspend(fault_index, &whole_node);
            }
            self.record_start(fault_index, &process);
        } else {
            let process = self.cluster.process_at(process_index);
            self.at_seam = Some(NodesAtSeam { node: process.id.node, peer: process.last_receiver });
            self.trigger(fault_index);
            self.at_seam = None;
        }
    }

    /// Ends a fault, and undoes its effects on links, disks, clocks and processes. A fault that still waits for its
    /// seam no longer waits. Processes that another fault stops, too, stay stopped.
    #[cold]
    pub(super) fn end_fault(&mut self, fault_index: u32) {
        let now = self.timeline.time();
        self.cluster.stop_watching(fault_index);
        if let Some(operator) = &mut self.operator {
            operator.waiting_faults.remove(&fault_index);
        }
        let state = &mut self.fault_states[fault_index as usize];
        state.awaited_fault = None;
        // A fault that waited for a seam may have begun just before its waiting time ended. Then its own end is still
        // to come.
        let is_over = state.ends_at.is_some_and(|ends| ends <= now);
        if self.calm_since.is_some() || !is_over || !std::mem::take(&mut state.is_active) {
            return;
        }
        let affected = state.affected.clone();
        self.begin_sequels(fault_index, SeamSide::Before);
        self.record_end(fault_index);
        self.cluster.network.remove_cut(fault_index);
        self.show_links();
        self.note_backlog();
        self.cluster.end_capacity_fault(fault_index, &mut self.timeline);
        self.cluster.end_old_replies(Some(fault_index), &mut self.timeline);
        self.timeline.link_faults.retain(|fault| fault.fault_index != fault_index);
        self.timeline.rests.retain(|rests| rests.fault_index != fault_index);
        self.clients.readers.retain(|readers| readers.fault_index != fault_index);
        for node in affected.nodes.iter() {
            self.cluster.release_disk(node, fault_index);
            self.cluster.restore_clock(node, fault_index, &mut self.timeline);
        }
        let kind = &self.plan.faults[fault_index as usize].fault.kind;
        // A power failure stops all processes of a node, even if the target was only one of them.
        let cuts_power = matches!(interruption_by(kind), Some(Interruption::Power));
        let without_power = if cuts_power { affected.nodes } else { NodeSet::EMPTY };
        let siblings = self.view().whole_nodes(without_power).process_indices;
        for process_index in affected.process_indices.into_iter().chain(siblings) {
            self.cluster.cancel_interruptions(process_index, fault_index);
            self.cluster.resume(process_index, fault_index, &mut self.timeline);
            self.cluster.release(process_index, fault_index, &mut self.timeline);
        }
        self.end_disk_fault(fault_index, affected.nodes);
        self.begin_sequels(fault_index, SeamSide::After);
    }

    /// Begins the faults that wait for this side of the end of a fault. A break between faults ends them all, and begins none.
    fn begin_sequels(&mut self, ended_index: u32, side: SeamSide) {
        if !self.profile.has_output_seams || self.timeline.time() < self.fault_break_ends_at {
            return;
        }
        let id = self.plan.faults[ended_index as usize].id;
        for fault_index in self.view().order_of_faults() {
            let state = &mut self.fault_states[fault_index as usize];
            let when = self.plan.faults[fault_index as usize].fault.when.as_ref();
            if state.awaited_fault == Some(id) && when.is_some_and(|when| when.side == side) {
                state.awaited_fault = None;
                self.trigger(fault_index);
            }
        }
    }
}

impl RunView<'_> {
    /// Returns true if the fault must wait before the cluster starts. Real programs get no fault until they are ready.
    pub(super) fn awaits_first_start(&self, fault: &Fault) -> bool {
        fault.at.0 == Span::ZERO
            && fault.when.as_ref().is_some_and(|when| when.seam == SeamTrigger::FIRST_START)
            && !self.system.description().seams.contains(&SeamTrigger::FIRST_START)
            && !self.system.profile().waits_until_ready
            && self.scenario.script.is_none()
    }

    fn receivers_awaited_by(&self, when: &SeamTrigger, rng: &mut SeededRng) -> Option<NodeSet> {
        if !self.system.profile().has_output_seams {
            return None;
        }
        Some(self.resolve(&when.awaited_receivers()?, rng).nodes)
    }

    fn awaits_change(&self, fault: &Fault) -> bool {
        self.operator.is_some() && fault.when.as_ref().is_some_and(|it| it.seam == Members::CHANGE)
    }

    /// Returns the reason if the targets of a fault that begins are already stopped, paused or cut off.
    fn find_obstacle(&self, kind: &FaultKind, affected: &ResolvedTarget) -> Option<Miss> {
        if !affected.clients.is_empty() {
            return None;
        }
        if let FaultKind::Partition(_) = kind {
            let mut links = single_links(&affected.cut_links).peekable();
            let miss = if links.peek().is_some() { Miss::Preceded } else { Miss::NoChange };
            return links.all(|(from, to)| self.network.is_cut(from, to)).then_some(miss);
        }
        if affected.process_indices.is_empty() {
            return None;
        }
        let indices = affected.process_indices.iter().copied();
        let mut running = indices.filter(|index| self.cluster.is_up(*index)).peekable();
        if running.peek().is_none() {
            return Some(Miss::NotRunning);
        }
        let is_pause = matches!(kind, FaultKind::Pause(_));
        (is_pause && running.all(|index| self.cluster.is_paused(index))).then_some(Miss::Preceded)
    }

    /// Returns the targets of a fault. For a fault of links, these are the nodes at their ends.
    pub(super) fn resolve_targets_of(
        &self,
        kind: &FaultKind,
        mut spared: NodeSet,
        rng: &mut SeededRng,
    ) -> ResolvedTarget {
        if let FaultKind::Partition(partition) = kind {
            return self.resolve_partition(partition, rng).without_links_of(spared);
        }
        let mut resolved = self.resolve(kind.target().unwrap_or(&Target::All), rng);
        // Only faults of links, and the special ones, reach a service.
        if kind.chaos_kind().is_some_and(|kind| !kind.hits_messages() && !kind.is_special()) {
            spared = spared.union(self.plan.services);
        }
        resolved.nodes = resolved.nodes.difference(spared);
        let node_of = |index: &usize| self.cluster.process_id(*index).node;
        resolved.process_indices.retain(|index| resolved.nodes.contains(node_of(index)));
        if stops_clocks(kind) { self.whole_nodes(resolved.nodes) } else { resolved }
    }

    /// Returns the indices of the planned faults, in the order in which they are scheduled.
    pub(super) fn order_of_faults(&self) -> Vec<u32> {
        // A fault can wait for a change that has the same time, or aim at its nodes.
        let mut faults = Vec::from_iter((0..=u32::MAX).zip(&self.plan.faults));
        faults.sort_by_key(|(_, it)| (!self.awaits_change(&it.fault), it.change().is_none()));
        faults.into_iter().map(|(fault_index, _)| fault_index).collect()
    }
}

/// Returns the kind of a fault for checks. They may assume that calls and replies pass a `partition`, so one that cuts links of
/// clients is a `loss` to them.
fn kind_in_events(planned: &PlannedFault, affected: &ResolvedTarget) -> &'static str {
    if !affected.cut_client_links.is_empty() {
        return ChaosKind::Loss.label();
    }
    planned.fault.label()
}

/// Returns the way in which a fault stops processes, if it does.
const fn interruption_by(kind: &FaultKind) -> Option<Interruption> {
    use FaultKind::*;
    match kind {
        Crash(_) => Some(Interruption::Crash),
        Pause(_) => Some(Interruption::Pause),
        PowerLoss(_) | TornWrite(_) | BlankDisk(_) => Some(Interruption::Power),
        _ => None,
    }
}

/// Returns true if a fault suspends whole nodes, including their clocks.
const fn stops_clocks(kind: &FaultKind) -> bool {
    matches!(kind, FaultKind::Pause(pause) if pause.clock_stops)
}

/// Returns the pattern of the files to which a fault is limited.
fn pattern_of(fault: &Fault) -> Option<PathPattern> {
    PathPattern::new(&fault.file_target()?.path?).ok()
}

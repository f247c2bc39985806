//! Begins and ends the planned faults.
//!
//! A fault begins at its time, or when a process reaches its seam. Then its targets are resolved and its effect is
//! applied: to processes and disks by the cluster, and to messages and disk operations by the timeline. Both store the
//! fault's index in the plan with each effect. So the end of the fault undoes exactly its own effects, and each effect
//! is counted for its fault.

use super::Run;
use super::targets::ResolvedTarget;
use crate::cluster::clock::TrueTime;
use crate::cluster::rng::{DelayDistribution, RandomSource, SeededRng};
use crate::cluster::seen::{CrashCause, Event};
use crate::cluster::{
    ANY_WRITE, ClockFaultEffect, Interruption, Miss, PlannedInterruption, ReachedSeam, SeamWatch,
};
use crate::cluster::{Driver as _, single_links};
use crate::run::timeline::{LinkEffect, LinkFault, ResolvedFilter, ScheduledEvent};
use crate::scenario::{
    ChaosKind, Crash, Duration, Fault, FaultKind, MessageFilter, Pause, Ratio, SeamTrigger, Target,
    WRITE_SEAM,
};
use crate::system::System;
use interregnum_core::NodeSet;
use std::sync::Arc;

/// The state of a planned fault.
#[derive(Debug, Default)]
pub(super) struct FaultState {
    /// True if the fault's time came, or its seam was reached, and no node or process matched its target.
    pub(super) has_no_target: bool,
    /// True if the fault has begun and found a target.
    pub(super) has_begun: bool,
    /// True while the fault is in effect.
    pub(super) is_active: bool,
    /// The time at which the fault last began.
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

impl<S: System> Run<'_, S> {
    /// Begins a fault whose time has come. If the fault has a `when`, it waits for a process to reach the named seam.
    #[cold]
    pub(super) fn begin_fault(&mut self, fault_index: u32) {
        if self.calm_since.is_some() {
            return;
        }
        let fault = Arc::clone(&self.plan.faults[fault_index as usize].fault);
        match &fault.when {
            None => self.trigger(fault_index, &fault),
            Some(when) => self.await_seam(fault_index, &fault, when),
        }
    }

    /// Resolves the target of a fault and begins it. If no node or process matches, nothing happens.
    fn trigger(&mut self, fault_index: u32, fault: &Fault) {
        let Some(kind) = fault.fault_kind() else { return };
        let mut rng = self.fault_rng(fault_index);
        let affected = self.resolve_targets_of(kind, &mut rng);
        self.fault_states[fault_index as usize].has_no_target = affected.is_empty();
        if !affected.is_empty() {
            if let Some(miss) = self.find_obstacle(kind, &affected) {
                self.cluster.record_miss(fault_index, miss);
            }
            self.record_start(fault_index, fault, &affected);
            self.apply(fault_index, kind, &affected, rng);
        }
    }

    /// Returns the reason if the targets of a fault that begins are already stopped, paused or cut off.
    fn find_obstacle(&self, kind: FaultKind<'_>, affected: &ResolvedTarget) -> Option<Miss> {
        if !affected.clients.is_empty() {
            return None;
        }
        if let FaultKind::Partition(_) = kind {
            let mut links = single_links(&affected.cut_links).peekable();
            let miss = if links.peek().is_some() { Miss::Preceded } else { Miss::NoChange };
            return links.all(|(from, to)| self.cluster.network.is_cut(from, to)).then_some(miss);
        }
        if affected.process_indices.is_empty() {
            return None;
        }
        let processes =
            affected.process_indices.iter().map(|index| self.cluster.process_at(*index));
        let mut running = processes.filter(|process| process.is_up).peekable();
        if running.peek().is_none() {
            return Some(Miss::NotRunning);
        }
        let is_pause = matches!(kind, FaultKind::Pause(_));
        (is_pause && running.all(|process| process.is_paused())).then_some(Miss::Preceded)
    }

    pub(super) fn fault_rng(&self, fault_index: u32) -> SeededRng {
        SeededRng::new(self.seed, RandomSource::Fault(self.plan.faults[fault_index as usize].id))
    }

    /// Records that a fault has begun, and schedules its end.
    pub(super) fn record_start(
        &mut self,
        fault_index: u32,
        fault: &Fault,
        affected: &ResolvedTarget,
    ) {
        let now = self.timeline.time();
        let state = &mut self.fault_states[fault_index as usize];
        (state.has_begun, state.is_active) = (true, true);
        state.affected = affected.clone();
        state.began_at = Some(now);
        state.ends_at = fault.lasts.map(|lasts| now.after(lasts.0));
        let ends_at = state.ends_at;
        // The event contains the id and not the index in the plan, so that a plan written to a file gives the same run.
        let id = self.plan.faults[fault_index as usize].id;
        let kind = kind_in_events(fault, affected);
        let began = Event::FaultBegan { index: id, kind, nodes: affected.nodes };
        self.timeline.see(&self.cluster, &began);
        if let Some(ends_at) = ends_at {
            self.timeline.schedule(ends_at, ScheduledEvent::FaultEnds(fault_index));
        }
    }

    /// Records that a fault has ended.
    pub(super) fn record_end(&mut self, fault_index: u32) {
        let state = &mut self.fault_states[fault_index as usize];
        (state.is_active, state.ended_at) = (false, Some(self.timeline.time()));
        let planned = &self.plan.faults[fault_index as usize];
        let kind = kind_in_events(&planned.fault, &state.affected);
        let ended = Event::FaultEnded { index: planned.id, kind };
        self.timeline.see(&self.cluster, &ended);
    }

    /// Makes a fault wait for a seam, which is a named point of the protocol. A fault that stops processes hits only
    /// the process that reaches the seam, and that process must be one of the fault's targets. Any other fault hits its
    /// targets as soon as any process reaches the seam, and so does a fault that names these processes in `reached_by`.
    fn await_seam(&mut self, fault_index: u32, fault: &Fault, when: &SeamTrigger) {
        let interruption = match fault.fault_kind().filter(|_| fault.reached_by.is_none()) {
            Some(FaultKind::Crash(_)) => Some(Interruption::Crash),
            Some(FaultKind::Pause(_)) => Some(Interruption::Pause),
            Some(kind) if cuts_power(kind) => Some(Interruption::Power),
            _ => None,
        };
        let mut rng = self.fault_rng(fault_index);
        let watched = match fault.fault_kind() {
            Some(kind) if interruption.is_some() => self.resolve_targets_of(kind, &mut rng),
            _ => self.resolve(fault.reached_by.as_ref().unwrap_or(&Target::All), &mut rng),
        };
        let state = &mut self.fault_states[fault_index as usize];
        (state.rng, state.has_no_target) = (Some(rng), watched.is_empty());
        let after_effects = fault.fault_kind().and_then(FaultKind::after_effects);
        let after_effects = after_effects.filter(|_| interruption.is_some());
        let is_any_write = when.seam == WRITE_SEAM && !S::SEAMS.contains(&WRITE_SEAM);
        self.cluster.watch_seam(SeamWatch {
            fault: fault_index,
            seam: if is_any_write { ANY_WRITE } else { &when.seam }.to_owned(),
            side: when.side,
            remaining_count: when.nth,
            process_indices: watched.process_indices,
            interruption,
            after_effects: after_effects.and_then(|count| usize::try_from(count).ok()),
        });
        if let Some(within) = when.within {
            let waits_until = self.timeline.time().after(within.0);
            self.timeline.schedule(waits_until, ScheduledEvent::FaultEnds(fault_index));
        }
    }

    /// Begins a fault because a process has reached its seam. If the fault stops processes, the cluster has already
    /// interrupted this one, and only the beginning must be recorded.
    pub(super) fn on_reached_seam(&mut self, reached: ReachedSeam) {
        let ReachedSeam { fault: fault_index, process_index, is_interrupted } = reached;
        let fault = Arc::clone(&self.plan.faults[fault_index as usize].fault);
        if is_interrupted {
            let nodes = [self.cluster.process_at(process_index).id.node].into_iter().collect();
            if let Some(FaultKind::Pause(Pause { clock_stops: true, .. })) = fault.fault_kind() {
                let whole_node = self.whole_nodes(nodes);
                self.record_start(fault_index, &fault, &whole_node);
                return self.suspend(fault_index, &whole_node);
            }
            let process_indices = vec![process_index];
            let affected = ResolvedTarget { process_indices, nodes, ..ResolvedTarget::default() };
            self.record_start(fault_index, &fault, &affected);
        } else {
            self.trigger(fault_index, &fault);
        }
    }

    /// Returns the targets of a fault. For a fault of links, these are the nodes at their ends.
    pub(super) fn resolve_targets_of(
        &self,
        kind: FaultKind<'_>,
        rng: &mut SeededRng,
    ) -> ResolvedTarget {
        match kind {
            FaultKind::Partition(partition) => self.resolve_partition(partition, rng),
            FaultKind::Pause(pause @ Pause { clock_stops: true, .. }) => {
                self.whole_nodes(self.resolve(&pause.target, rng).nodes)
            }
            kind => self.resolve(kind.target().unwrap_or(&Target::All), rng),
        }
    }

    /// Applies the effect of a fault that has just begun.
    fn apply(
        &mut self,
        fault_index: u32,
        kind: FaultKind<'_>,
        affected: &ResolvedTarget,
        rng: SeededRng,
    ) {
        match kind {
            FaultKind::Crash(Crash { after_effects, .. }) => {
                self.stop_processes(fault_index, affected, *after_effects, Interruption::Crash);
            }
            FaultKind::Pause(Pause { clock_stops: true, .. }) => {
                self.suspend(fault_index, affected);
            }
            FaultKind::Pause(Pause { after_effects, .. }) => {
                self.stop_processes(fault_index, affected, *after_effects, Interruption::Pause);
            }
            kind if cuts_power(kind) => {
                self.cut_power(fault_index, affected, kind.after_effects(), rng);
            }
            FaultKind::Partition(_) => {
                self.cluster.network.add_cut(fault_index, affected.cut_links.clone());
                for (ends, peers) in affected.cut_client_links.iter().cloned() {
                    let (peers, all) = (Some(peers), ResolvedFilter::default());
                    let filter = ResolvedFilter { ends, peers, is_one_way: true, ..all };
                    let (effect, rng) = (LinkEffect::Loss(Ratio::ONE), rng.clone());
                    self.timeline.link_faults.push_back(LinkFault {
                        fault_index,
                        filter,
                        effect,
                        rng,
                    });
                }
            }
            FaultKind::ClockRate(rate) => {
                self.change_clocks(fault_index, affected, ClockFaultEffect::Rate(rate.ppm));
            }
            FaultKind::ClockStep(step) => {
                self.change_clocks(fault_index, affected, ClockFaultEffect::Step(step.offset_ns()));
            }
            kind => match link_effect(kind, self.end_of(fault_index)) {
                Some((effect, only)) => {
                    self.add_load(fault_index, affected.nodes);
                    self.add_link_fault(fault_index, affected, only, effect, rng);
                }
                None => self.apply_to_disks(fault_index, kind, affected, rng),
            },
        }
    }

    /// If the fault has `per_message`, makes its nodes need that time for each message and call.
    fn add_load(&mut self, fault_index: u32, nodes: NodeSet) {
        let per_message = self.plan.faults[fault_index as usize].fault.per_message;
        let period = (self.timeline.time(), self.end_of(fault_index));
        for node in nodes.iter().filter(|_| per_message.is_some()) {
            let Duration(per_message) = per_message.unwrap_or_default();
            self.cluster.add_load(node, fault_index, per_message, period);
        }
    }

    /// Cuts the power of nodes, at once or after the next step of a process has had `after_effects` effects. The random
    /// generator is kept, because it decides which unsynced writes survive.
    fn cut_power(
        &mut self,
        fault_index: u32,
        affected: &ResolvedTarget,
        after_effects: Option<u32>,
        rng: SeededRng,
    ) {
        self.fault_states[fault_index as usize].rng = Some(rng);
        match after_effects {
            Some(_) => {
                self.stop_processes(fault_index, affected, after_effects, Interruption::Power)
            }
            None => affected.nodes.iter().for_each(|node| self.cut_node_power(fault_index, node)),
        }
    }

    /// Returns the time at which a current fault ends, which is the start of the calm phase at the latest.
    fn end_of(&self, fault_index: u32) -> TrueTime {
        let calm = self.plan.calm_at;
        self.fault_states[fault_index as usize].ends_at.map_or(calm, |ends| ends.min(calm))
    }

    /// Suspends whole nodes, including their clocks.
    fn suspend(&mut self, fault_index: u32, affected: &ResolvedTarget) {
        for node in affected.nodes.iter() {
            self.cluster.suspend(node, fault_index, &mut self.timeline);
        }
    }

    /// Changes the rate or the wall clocks of nodes.
    fn change_clocks(
        &mut self,
        fault_index: u32,
        affected: &ResolvedTarget,
        effect: ClockFaultEffect,
    ) {
        for node in affected.nodes.iter() {
            self.cluster.apply_clock_fault(node, fault_index, effect, &mut self.timeline);
        }
    }

    /// Stops or pauses processes, at once or in the middle of a coming step, after `after_effects` effects.
    fn stop_processes(
        &mut self,
        fault_index: u32,
        affected: &ResolvedTarget,
        after_effects: Option<u32>,
        kind: Interruption,
    ) {
        let after_effects = after_effects.and_then(|count| usize::try_from(count).ok());
        for &process_index in &affected.process_indices {
            match (after_effects, kind) {
                (Some(after_effects), _) => self.cluster.plan_interruption(
                    process_index,
                    PlannedInterruption { after_effects, kind, fault: fault_index, at_once: false },
                ),
                (None, Interruption::Pause) => {
                    if self.cluster.process_at(process_index).is_up {
                        self.cluster.pause(process_index, fault_index, &mut self.timeline);
                    }
                }
                (None, Interruption::Crash) => {
                    self.stop_process(process_index, fault_index, CrashCause::Crash);
                }
                // `cut_power` cuts the power of whole nodes at once.
                (None, Interruption::Power) => {}
            }
        }
    }

    /// Stops a process, which cannot start again while the fault lasts.
    pub(super) fn stop_process(&mut self, process_index: usize, fault_index: u32, why: CrashCause) {
        if self.cluster.keep_down(process_index, fault_index, why, &mut self.timeline) {
            self.cluster.record_fault_effect(fault_index);
        }
    }

    /// Adds a fault that changes messages on their way, such as loss or delay.
    fn add_link_fault(
        &mut self,
        fault_index: u32,
        affected: &ResolvedTarget,
        only: Option<&MessageFilter>,
        effect: LinkEffect,
        mut rng: SeededRng,
    ) {
        let peers = only.and_then(|only| only.peer.as_ref());
        let peers = peers.map(|target| self.resolve(target, &mut rng).ends());
        let message_class = only.and_then(|only| only.class.clone());
        let link_kind = only.and_then(|only| only.links);
        let filter = ResolvedFilter {
            ends: affected.ends(),
            peers,
            is_one_way: false,
            message_class,
            link_kind,
        };
        self.timeline.link_faults.push_back(LinkFault { fault_index, filter, effect, rng });
    }

    /// Ends a fault, and undoes its effects on links, disks, clocks and processes. A fault that still waits for its
    /// seam no longer waits. Processes that another fault stops, too, stay stopped.
    #[cold]
    pub(super) fn end_fault(&mut self, fault_index: u32) {
        let now = self.timeline.time();
        self.cluster.stop_watching(fault_index);
        let state = &mut self.fault_states[fault_index as usize];
        // A fault that waited for a seam may have begun just before its waiting time ended. Then its own end is still
        // to come.
        let is_over = state.ends_at.is_some_and(|ends| ends <= now);
        if self.calm_since.is_some() || !is_over || !std::mem::take(&mut state.is_active) {
            return;
        }
        let affected = state.affected.clone();
        self.record_end(fault_index);
        self.cluster.network.remove_cut(fault_index);
        self.cluster.end_load(Some(fault_index));
        self.timeline.link_faults.retain(|fault| fault.fault_index != fault_index);
        for node in affected.nodes.iter() {
            self.cluster.release_disk(node, fault_index);
            self.cluster.restore_clock(node, fault_index, &mut self.timeline);
        }
        let kind = self.plan.faults[fault_index as usize].fault.fault_kind();
        // A power failure stops all processes of a node, even if the target was only one of them.
        let without_power =
            if kind.is_some_and(cuts_power) { affected.nodes } else { NodeSet::EMPTY };
        let siblings: Vec<_> =
            without_power.iter().flat_map(|node| self.cluster.processes_of(node)).collect();
        for process_index in affected.process_indices.into_iter().chain(siblings) {
            self.cluster.cancel_interruptions(process_index, fault_index);
            self.cluster.resume(process_index, fault_index, &mut self.timeline);
            self.cluster.release(process_index, fault_index, &mut self.timeline);
        }
        self.end_disk_fault(fault_index, affected.nodes);
    }
}

/// Returns the kind of a fault for checks. They may assume that calls and replies pass a `partition`, so one that cuts links of
/// clients is a `loss` to them.
fn kind_in_events(fault: &Fault, affected: &ResolvedTarget) -> &'static str {
    if affected.cut_client_links.is_empty() { fault.kind_name() } else { ChaosKind::Loss.field() }
}

/// Returns the effect of a fault on messages that are sent while it lasts, and the messages that it is limited to.
/// Returns `None` if the fault affects no messages, or cuts links entirely.
fn link_effect(
    kind: FaultKind<'_>,
    ends_at: TrueTime,
) -> Option<(LinkEffect, Option<&MessageFilter>)> {
    Some(match kind {
        FaultKind::Loss(share) => (LinkEffect::Loss(share.ratio), share.only.as_ref()),
        FaultKind::Duplication(share) => {
            (LinkEffect::Duplication(share.ratio), share.only.as_ref())
        }
        FaultKind::Delay(slow) => {
            (LinkEffect::Delay(DelayDistribution::new(&slow.extra)), slow.only.as_ref())
        }
        FaultKind::Hold(held) => {
            let effect = LinkEffect::Hold(held.ratio, DelayDistribution::new(&held.extra));
            (effect, held.only.as_ref())
        }
        FaultKind::Clog(clog) => (LinkEffect::Clog(ends_at), clog.only.as_ref()),
        FaultKind::Slow(slow) => (LinkEffect::Slow(slow.times, ends_at), None),
        _ => return None,
    })
}

pub(super) const fn stops_processes(kind: FaultKind<'_>) -> bool {
    matches!(kind, FaultKind::Crash(_) | FaultKind::Pause(_)) || cuts_power(kind)
}

/// Returns true if a fault cuts the power of whole nodes.
const fn cuts_power(kind: FaultKind<'_>) -> bool {
    matches!(kind, FaultKind::PowerLoss(_) | FaultKind::TornWrite(_) | FaultKind::BlankDisk(_))
}

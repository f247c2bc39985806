//! Applies the effect of each kind of fault to processes, links, clocks and disks.

use super::pattern_of;
use super::targets::ResolvedTarget;
use crate::cluster::clock::TrueTime;
use crate::cluster::event::CrashCause;
use crate::cluster::rng::{DelayDistribution, SeededRng};
use crate::cluster::{
    ClockFaultEffect, DamageCause, DelaySelector, InputCost, Interruption, LinkLimit, Miss,
    OldRepliesFault, PlannedInterruption, RecordSelector, SlotDefect, remove_first,
};
use crate::run::Run;
use crate::run::timeline::{DiskEffect, DiskFault, LinkEffect, LinkFault, ResolvedFilter, Rests};
use crate::run::view::RunView;
use crate::scenario::{
    Bandwidth, DamagedRecords, FaultKind, FaultyDisks, Ratio, SlowNodes, Target,
};
use crate::system::System;
use crate::system::workload::Readers;
use interregnum_core::{NodeSet, Span};

/// A fault that has just begun.
pub(super) struct Onset<'f> {
    pub(super) fault_index: u32,
    pub(super) kind: &'f FaultKind,
    pub(super) affected: &'f ResolvedTarget,
    pub(super) rng: SeededRng,
}

impl<S: System> Run<'_, S> {
    /// Applies the effect of a fault.
    pub(super) fn apply(&mut self, onset: Onset<'_>) {
        use FaultKind::*;
        let ends_at = self.end_of(onset.fault_index);
        let delay = DelayDistribution::new;
        match onset.kind {
            Crash(_) => self.stop_processes(onset, Interruption::Crash),
            Pause(pause) if pause.clock_stops => self.suspend(onset.fault_index, onset.affected),
            Pause(_) => self.stop_processes(onset, Interruption::Pause),
            PowerLoss(_) | TornWrite(_) | BlankDisk(_) => {
                self.fault_states[onset.fault_index as usize].rng = Some(onset.rng.clone());
                self.stop_processes(onset, Interruption::Power);
            }
            Partition(_) => self.cut_links(onset),
            Loss(share) => self.add_link_fault(onset, LinkEffect::Loss(share.ratio)),
            Duplication(share) => self.add_link_fault(onset, LinkEffect::Duplication(share.ratio)),
            Delay(slow) => self.add_link_fault(onset, LinkEffect::Delay(delay(&slow.extra))),
            Hold(held) => {
                self.add_link_fault(onset, LinkEffect::Hold(held.ratio, delay(&held.extra)))
            }
            Clog(_) => self.add_link_fault(onset, LinkEffect::Clog(ends_at)),
            Throttle(links) => self.throttle(onset, links.bandwidth),
            Slow(slow) => self.slow_down(onset, slow),
            ClockRate(rate) => self.change_clocks(onset, ClockFaultEffect::Rate(rate.ppm)),
            ClockStep(step) => self.change_clocks(onset, ClockFaultEffect::Step(step.offset_ns())),
            Rot(records) => self.damage_records(onset, records, SlotDefect::Damaged),
            BadSector(records) => self.damage_records(onset, records, SlotDefect::Unreadable),
            DiskError(errors) => {
                let effect = DiskEffect::Errors { ratio: errors.ratio, only: errors.only };
                self.add_disk_fault(onset, effect, &errors.from, None);
            }
            FullDisk(_) => self.add_disk_fault(onset, DiskEffect::Full, &None, None),
            SlowDisk(slow) => {
                self.add_disk_fault(onset, DiskEffect::Slow(delay(&slow.extra)), &slow.from, None)
            }
            HungDisk(disks) => self.add_disk_fault(onset, DiskEffect::Hung, &disks.from, None),
            DeadDisk(disks) => self.add_disk_fault(onset, DiskEffect::Dead, &disks.from, None),
            LostWrite(disks) => self.add_silent_fault(onset, DiskEffect::LosesWrites, disks),
            MisdirectedWrite(disks) => self.add_silent_fault(onset, DiskEffect::Misdirects, disks),
            StaleRead(disks) => {
                for node in onset.affected.nodes.iter() {
                    self.cluster.keep_old_content(node, true);
                }
                self.add_silent_fault(onset, DiskEffect::Stale, disks);
            }
            SignalTerm(request) => self.send_sigterm(&onset, request.grace()),
            ThreadRests(_) => self.let_threads_rest(onset),
            // The machine asks its link for a fault of this class, and carries it out.
            TcpReset(_) | NewAddress(_) | NoDescriptors(_) | UnknownName(_) | LostRequest(_)
            | LostAnswer(_) | LateEffect(_) | HiddenRetry(_) | Conflict(_) | SlowAnswer(_)
            | LateCopy(_) => {
                let ratio = onset.kind.ratio().unwrap_or(Ratio::ONE);
                self.add_link_fault(onset, LinkEffect::Loss(ratio));
            }
            OldReplies(links) => self.keep_replies(onset, links.ratio),
            // The first request of the same class may come too early.
            WithheldReplies(_) => self.keep_replies(onset, Ratio::ppm(700_000)),
            ReadsOnly(_) => {
                let clients = onset.affected.clients.clone();
                self.clients.readers.push(Readers { fault_index: onset.fault_index, clients });
            }
            Change(_) | Command(_) => unreachable!("changes and commands choose their own nodes"),
        }
    }

    /// Returns the time at which a current fault ends, which is the start of the calm phase at the latest.
    fn end_of(&self, fault_index: u32) -> TrueTime {
        let calm = if self.script.is_some() { TrueTime::NEVER } else { self.plan.calm_at };
        self.fault_states[fault_index as usize].ends_at.map_or(calm, |ends| ends.min(calm))
    }

    /// Moves the start of the calm phase, and the ends of the effects that it would have ended.
    pub(in crate::run) fn let_faults_last_until(&mut self, calm_at: TrueTime) {
        self.plan.calm_at = calm_at;
        self.timeline.calm_at = calm_at;
        for index in 0..self.timeline.link_faults.len() {
            let end = self.end_of(self.timeline.link_faults[index].fault_index);
            if let LinkEffect::Clog(until) | LinkEffect::Slow(_, until) =
                &mut self.timeline.link_faults[index].effect
            {
                *until = end;
            }
        }
    }

    /// Stops or pauses processes, at once or in the middle of a coming step, after `after_effects` effects.
    fn stop_processes(&mut self, onset: Onset<'_>, kind: Interruption) {
        let Onset { fault_index: fault, affected, .. } = onset;
        let after_effects = onset.kind.after_effects().and_then(|count| count.try_into().ok());
        let processes = affected.process_indices.iter().copied();
        match (after_effects, kind) {
            (Some(after_effects), _) => {
                for process_index in processes {
                    let planned =
                        PlannedInterruption { after_effects, kind, fault, at_once: false };
                    self.cluster.plan_interruption(process_index, planned);
                }
            }
            (None, Interruption::Pause) => {
                for process_index in processes {
                    if self.cluster.process_at(process_index).is_up {
                        self.cluster.pause(process_index, fault, &mut self.timeline);
                    }
                }
            }
            (None, Interruption::Crash) => {
                for index in processes {
                    let node = self.cluster.process_at(index).id.node;
                    if !self.cluster.spares(node, fault, kind, self.timeline.time()) {
                        self.stop_process(index, fault, CrashCause::Crash);
                    }
                }
            }
            (None, Interruption::Power) => {
                for node in affected.nodes.iter() {
                    if !self.cluster.spares(node, fault, kind, self.timeline.time()) {
                        self.cut_node_power(fault, node);
                    }
                }
            }
        }
    }

    /// Stops a process, which cannot start again while the fault lasts.
    pub(super) fn stop_process(&mut self, process_index: usize, fault_index: u32, why: CrashCause) {
        if self.cluster.keep_down(process_index, fault_index, why, &mut self.timeline) {
            self.cluster.record_fault_effect(fault_index);
        }
    }

    /// Asks the targets to stop. If there are real programs, only those get the signal.
    fn send_sigterm(&mut self, onset: &Onset<'_>, grace: Span) {
        let programs = self.system.programs(self.setup).nodes;
        let fault = onset.fault_index;
        for &index in &onset.affected.process_indices {
            let node = self.cluster.process_at(index).id.node;
            if !programs.is_empty() && !programs.contains(node)
                || self.cluster.spares(node, fault, Interruption::Crash, self.timeline.time())
            {
                continue;
            }
            if programs.is_empty() {
                self.cluster.ask_machine_to_stop(index, fault, grace, &mut self.timeline);
            } else {
                self.cluster.ask_to_stop(index, fault, self.programs.sigterm(), &mut self.timeline);
            }
        }
    }

    fn let_threads_rest(&mut self, Onset { fault_index, affected, mut rng, .. }: Onset<'_>) {
        let until = self.end_of(fault_index);
        let is_covered = |node| self.timeline.rests_of(node).is_some_and(|it| it.until >= until);
        if affected.nodes.iter().all(is_covered) {
            self.cluster.record_miss(fault_index, Miss::Preceded);
        }
        let rests = Rests { fault_index, nodes: affected.nodes, seed: rng.word(), until };
        self.timeline.rests.push(rests);
    }

    /// Suspends whole nodes, including their clocks.
    pub(super) fn suspend(&mut self, fault_index: u32, affected: &ResolvedTarget) {
        for node in affected.nodes.iter() {
            self.cluster.suspend(node, fault_index, &mut self.timeline);
        }
    }

    /// Changes the rate or the wall clocks of nodes.
    fn change_clocks(&mut self, onset: Onset<'_>, effect: ClockFaultEffect) {
        for node in onset.affected.nodes.iter() {
            self.cluster.apply_clock_fault(node, onset.fault_index, effect, &mut self.timeline);
        }
    }

    /// Cuts links. The cluster knows only those between nodes, so those of clients lose every message instead.
    fn cut_links(&mut self, Onset { fault_index, affected, rng, .. }: Onset<'_>) {
        self.cluster.network.add_cut(fault_index, affected.cut_links.clone());
        for (ends, peers) in affected.cut_client_links.iter().cloned() {
            let peers = Some(peers);
            let all = ResolvedFilter::default();
            let filter = ResolvedFilter { ends, peers, is_one_way: true, ..all };
            let effect = LinkEffect::Loss(Ratio::ONE);
            let rng = rng.clone();
            self.timeline.link_faults.push_back(LinkFault { fault_index, filter, effect, rng });
        }
    }

    /// Makes messages and disk operations take longer. With `per_message`, the nodes also need that time for each message and call.
    fn slow_down(&mut self, onset: Onset<'_>, slow: &SlowNodes) {
        let ends_at = self.end_of(onset.fault_index);
        if let Some(per_message) = slow.per_message {
            let nodes = onset.affected.nodes;
            let fault = Some(onset.fault_index);
            self.cluster.add_input_cost(InputCost { nodes, per_message: per_message.0, fault });
        }
        self.add_link_fault(onset, LinkEffect::Slow(slow.times, ends_at));
    }

    fn throttle(&mut self, mut onset: Onset<'_>, bandwidth: Bandwidth) {
        let filter = self.view().resolve_filter(&mut onset);
        let nodes = self.cluster.computers();
        let mut receivers = Vec::new();
        for from in nodes.iter() {
            receivers.push(nodes.iter().filter(|to| filter.has_link(from, *to)).collect());
        }
        let limit = LinkLimit {
            bits_per_second: bandwidth.0.max(1),
            receivers,
            class: filter.message_class,
            fault: Some(onset.fault_index),
        };
        self.cluster.limit_bandwidth(self.setup.scenario, self.timeline.ordered_links.is_some());
        self.cluster.throttle(limit, &mut self.timeline);
        self.watch_queues();
    }

    /// Adds a fault that changes messages on their way, such as loss or delay.
    fn add_link_fault(&mut self, mut onset: Onset<'_>, effect: LinkEffect) {
        let fault_index = onset.fault_index;
        let filter = self.view().resolve_filter(&mut onset);
        let fault = LinkFault { fault_index, filter, effect, rng: onset.rng };
        self.timeline.link_faults.push_back(fault);
    }

    /// Lets links keep the replies to the targets for their later requests.
    fn keep_replies(&mut self, mut onset: Onset<'_>, ratio: Ratio) {
        let peers = self.view().resolve_filter(&mut onset).peers;
        self.cluster.keep_old_replies(OldRepliesFault {
            fault: onset.fault_index,
            receivers: onset.affected.nodes,
            senders: peers.map_or(self.cluster.computers(), |peers| peers.nodes),
            withholds: matches!(onset.kind, FaultKind::WithheldReplies(_)),
            ratio,
            silence: self.plan.network.delay.longest().times(4),
            rng: onset.rng,
        });
    }

    /// Adds a fault that affects disk operations while it lasts: those that the nodes `from` request, on records of one
    /// kind. `None` means all.
    fn add_disk_fault(
        &mut self,
        Onset { fault_index, affected, mut rng, .. }: Onset<'_>,
        effect: DiskEffect,
        from: &Option<Target>,
        record_kind: Option<String>,
    ) {
        let requesters = match from {
            Some(target) => self.view().resolve(target, &mut rng).nodes,
            None => NodeSet::first(NodeSet::CAPACITY),
        };
        let disks = affected.nodes;
        let planned = &self.plan.faults[fault_index as usize].fault;
        let files = pattern_of(planned);
        let is_once = planned.file_target().is_some_and(|target| target.once);
        let fault =
            DiskFault { fault_index, disks, requesters, record_kind, files, is_once, effect, rng };
        self.timeline.disk_faults.push_back(fault);
    }

    /// Adds a fault with which disks report success for operations that went wrong.
    fn add_silent_fault(
        &mut self,
        onset: Onset<'_>,
        effect: fn(Ratio) -> DiskEffect,
        disks: &FaultyDisks,
    ) {
        self.add_disk_fault(onset, effect(disks.ratio), &disks.from, disks.records.clone());
    }

    /// Damages records that are already on the disks. Random faults respect the damage budget of the plan.
    fn damage_records(&mut self, onset: Onset<'_>, records: &DamagedRecords, defect: SlotDefect) {
        let Onset { fault_index: fault, affected, mut rng, .. } = onset;
        let [first, last] = records.slots.unwrap_or([0, u64::MAX]);
        let selector = RecordSelector {
            kind: records.records.clone(),
            files: pattern_of(&self.plan.faults[fault as usize].fault),
            slots: first..=last,
            highest: records.highest.and_then(|highest| usize::try_from(highest).ok()),
            ratio: records.ratio,
        };
        let Self { plan, system, setup, cluster, timeline, .. } = self;
        let may_damage = |node, at, _| {
            let is_spared = plan.is_within_limits(fault) && !system.may_decay(setup, node, at);
            !is_spared && plan.may_damage(fault, node, system.chunk(setup, at))
        };
        for node in affected.nodes.iter() {
            let cause = DamageCause { fault, defect };
            cluster.damage_records(node, &selector, cause, &may_damage, &mut rng, timeline);
        }
    }

    /// Ends the effects of a fault on disk operations. Processes that could not start or had stopped because of a disk
    /// start again.
    pub(super) fn end_disk_fault(&mut self, fault_index: u32, nodes: NodeSet) {
        let ended =
            remove_first(&mut self.timeline.disk_faults, |fault| fault.fault_index == fault_index);
        let Some(ended) = ended else { return };
        let is_stale = |disk_fault: &DiskFault| matches!(disk_fault.effect, DiskEffect::Stale(_));
        if is_stale(&ended) {
            for node in nodes.iter() {
                let mut stale_faults =
                    self.timeline.disk_faults.iter().filter(|disk_fault| is_stale(disk_fault));
                // The old content of a disk is kept only while a fault may return it.
                if !stale_faults.any(|disk_fault| disk_fault.disks.contains(node)) {
                    self.cluster.keep_old_content(node, false);
                }
            }
        }
        self.cluster.release_delayed(DelaySelector::HangingDuring(fault_index), &mut self.timeline);
        for process_index in self.view().whole_nodes(nodes).process_indices {
            self.cluster.restart_after_repair(process_index, &mut self.timeline);
        }
    }
}

impl RunView<'_> {
    /// Returns the links and the messages that a fault hits.
    fn resolve_filter(&self, onset: &mut Onset<'_>) -> ResolvedFilter {
        let only = onset.kind.message_filter().cloned().unwrap_or_default();
        let special = onset.kind.chaos_kind().filter(|kind| kind.is_special());
        ResolvedFilter {
            ends: onset.affected.ends(),
            peers: onset.kind.peer().map(|target| self.resolve(target, &mut onset.rng).ends()),
            spared: self.plan.spared_nodes(onset.fault_index),
            is_one_way: false,
            message_class: special.map(|kind| kind.class().to_owned()).or(only.class),
            link_kind: only.links,
        }
    }
}

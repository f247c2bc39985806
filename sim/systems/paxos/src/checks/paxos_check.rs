//! The check of all properties of Paxos: it decodes events and passes them to [`PropertyJudge`].
//!
//! The check never looks into a machine. Of the facts that a machine reports, some are only counted and shown in
//! reports. Its state fingerprints are compared with the snapshots on its disk.

use super::missing_facts::MissingFactsCheck;
use super::property_judge::{Acceptance, PropertyJudge, Proposal};
use super::uncounted_acceptances::UncountedAcceptances;
use crate::checks::safety::leases::{lease_check, lease_parameters};
use crate::evidence::{DISK_KINDS, KINDS, LogMachine, PaxosEvent, area_of, decode};
use crate::faults::damage::{DiskReliability, has_lost_memory};
use crate::settings::PaxosSettings;
use crate::workload::KvLoad;
use interregnum_core::paxos::{Ballot, Body, Config, Record, record};
use interregnum_sim::check::CopyableCheck;
use interregnum_sim::check::leases::LeaseCheck;
use interregnum_sim::check::progress::LEADER;
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::Scenario;

/// All checks of one log with fixed members: the whole of Paxos, or one of its eras.
#[derive(Clone)]
pub(crate) struct LogChecks<M: LogMachine> {
    pub(crate) paxos: PaxosCheck<M>,
    pub(crate) facts: MissingFactsCheck,
    pub(crate) leases: Option<LeaseCheck<M, Ballot>>,
}

impl<R, M: LogMachine<Config = Config<R>>> LogChecks<M> {
    /// A layer of another system has no `load`.
    pub(crate) fn new(
        settings: &PaxosSettings,
        load: Option<&KvLoad>,
        scenario: &Scenario,
    ) -> Self {
        let node_count = scenario.cluster.nodes;
        let (bounds, may_overload) = match load {
            Some(load) => (settings.bounds(load, scenario), settings.may_overload(load, scenario)),
            None => (settings.bounds_without_clients(scenario), false),
        };
        let mut paxos = PaxosCheck::<M> {
            property_judge: PropertyJudge::new(node_count, bounds),
            uncounted_acceptances: UncountedAcceptances::new(),
            disk_reliability: DiskReliability::of(scenario),
            is_searched: false,
        };
        paxos.property_judge.set_may_overload(may_overload);
        let leases = settings.lease().map(|lease| {
            lease_check::<M>(node_count, &lease)
                .with_parameters_of(|config| config.settings().lease.as_ref().map(lease_parameters))
        });
        Self { paxos, facts: MissingFactsCheck::new(node_count), leases }
    }

    /// `PaxosCheck` comes first.
    pub(crate) fn into_checks(self) -> Vec<Box<dyn Check<M>>> {
        let mut checks: Vec<Box<dyn Check<M>>> = vec![Box::new(self.paxos), Box::new(self.facts)];
        checks.extend(self.leases.map(|leases| Box::new(leases) as _));
        checks
    }
}

/// Judges the log of machines `M`.
#[derive(Clone)]
pub(crate) struct PaxosCheck<M: LogMachine> {
    pub(crate) property_judge: PropertyJudge<M::App>,
    uncounted_acceptances: UncountedAcceptances<M::App>,
    disk_reliability: DiskReliability,
    /// True in a search. It finishes the checks after each answer, and reports a failure that was held back itself.
    is_searched: bool,
}

impl<M: LogMachine> PaxosCheck<M> {
    /// Judges an event of a node whose log is on `volume`. The event itself must name volume 0.
    #[inline]
    pub(crate) fn observe_on(
        &mut self,
        volume: Volume,
        event: &Event<'_, M>,
        view: View<'_, M>,
        report: &mut Report,
    ) {
        match self.disk_reliability {
            DiskReliability::Sound => self.judge(event, view.now(), report),
            DiskReliability::MayFail => self.judge_with_failing_disks(event, view, volume, report),
        }
    }

    /// Passes an event to the judge. Accepts, acknowledgements and durable acceptances are two thirds of a steady run,
    /// so they are recognised here, in the same way as in [`decode`].
    #[inline]
    pub(crate) fn judge(&mut self, event: &Event<'_, M>, now: TrueTime, report: &mut Report) {
        let judge = &mut self.property_judge;
        match *event {
            Event::Sent { from, message, .. } => {
                match M::log_message(message).map(|sent| &sent.body) {
                    Some(&Body::Accept { ballot, slot, ref entry, chosen_upto }) => {
                        let proposal = Proposal { ballot, slot, entry };
                        judge.on_accept(now, from.node, proposal, chosen_upto, report);
                    }
                    Some(&Body::Accepted { ballot, slot }) => {
                        judge.on_acknowledged(now, from.node, ballot, slot, report);
                    }
                    _ => self.decode_and_judge(event, now, report),
                }
            }
            Event::Durable { node, at, record, .. }
                if let Some(&Record::Accepted { slot, ballot, ref entry }) =
                    M::log_record(record)
                    && let Some(area) = area_of(at.slot, slot) =>
            {
                judge.on_accepted(now, Acceptance { node, ballot, slot, entry, area }, report);
            }
            _ => self.decode_and_judge(event, now, report),
        }
    }

    #[inline(never)]
    fn judge_with_failing_disks(
        &mut self,
        event: &Event<'_, M>,
        view: View<'_, M>,
        volume: Volume,
        report: &mut Report,
    ) {
        if !self.track_disk_faults(event, view, volume, report) {
            self.judge(event, view.now(), report);
        }
    }

    #[inline(never)]
    fn decode_and_judge(&mut self, event: &Event<'_, M>, now: TrueTime, report: &mut Report) {
        if let Event::Erased { node, volume: record::VOLUME, slots, .. } = *event {
            self.property_judge.judge_erased_places(now, node, slots);
        }
        if let Some(paxos_event) = decode(event) {
            self.property_judge.observe(now, &paxos_event, report);
        }
    }

    /// Handles the events that are judged differently if disks may fail. Returns true if the event needs no further
    /// judging.
    ///
    /// A durable acceptance counts only once a sync completes at its node (see `uncounted_acceptances`). A node that
    /// cannot read its promise when it starts has forgotten it.
    fn track_disk_faults(
        &mut self,
        event: &Event<'_, M>,
        view: View<'_, M>,
        volume: Volume,
        report: &mut Report,
    ) -> bool {
        if self.uncounted_acceptances.track(event, view.now(), &mut self.property_judge, report) {
            return true;
        }
        let Event::Booted { process: ProcessId { node, .. }, .. } = *event else { return false };
        if !has_lost_memory(view, node, volume) {
            return false;
        }
        let booted = decode(event);
        for paxos_event in booted.into_iter().chain([PaxosEvent::Forgot { node }]) {
            self.property_judge.observe(view.now(), &paxos_event, report);
        }
        true
    }
}

impl<M: LogMachine> StableHash for PaxosCheck<M> {
    fn fold(&self, into: &mut FingerprintHasher) {
        self.property_judge.fold(into);
        self.uncounted_acceptances.fold(into);
        self.disk_reliability.fold(into);
        self.property_judge.held_back().is_some().fold(into);
    }
}

impl<M: LogMachine> Check<M> for PaxosCheck<M> {
    fn branching(self: Box<Self>) -> Option<Box<dyn CopyableCheck<M>>> {
        Some(Box::new(Self { is_searched: true, ..*self }))
    }

    fn interest(&self) -> EventKinds {
        match self.disk_reliability {
            DiskReliability::Sound => KINDS,
            DiskReliability::MayFail => KINDS.union(DISK_KINDS),
        }
    }

    #[inline]
    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        self.observe_on(record::VOLUME, event, view, report);
    }

    fn finish(&mut self, view: View<'_, M>, report: &mut Report) {
        if !self.is_searched
            && let Some(failure) = self.property_judge.held_back()
        {
            report.fail(failure.clone());
        }
        self.property_judge.finish(view.now(), report);
    }

    fn held_back(&self) -> Option<&Failure> {
        self.property_judge.held_back()
    }

    fn settled(&self) -> bool {
        self.property_judge.is_settled()
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        self.property_judge.tallies().map(PropertyCounts::clone).into()
    }

    fn each_tally(&self, see: &mut dyn FnMut(&PropertyCounts)) {
        for counts in self.property_judge.tallies() {
            see(counts);
        }
    }

    fn wanted_roles(&self) -> Vec<String> {
        vec![LEADER.to_owned()]
    }

    fn counts(&self) -> Vec<(&'static str, u64)> {
        self.property_judge.counts()
    }
}

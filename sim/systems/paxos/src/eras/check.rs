//! The check of all eras.
//!
//! Each era has the checks of a fixed Paxos, from the stop of its predecessor until the next era is complete. They see a
//! node from the moment at which it has entered their era. Only the newest era judges the order of answers, and
//! liveness. If it begins in the calm phase, its bounds still count from the end of the faults.

use super::change_bound;
use super::entries::{NewLog, NodeDisk, VolumeUse};
use crate::checks::missing_facts::MissingFactsCheck;
use crate::checks::paxos_check::LogChecks;
use crate::checks::property_judge::COUNTERS;
use crate::disk_part::DiskPart;
use crate::evidence::PaxosEvent;
use crate::properties::{A10, A11, L1, V24};
use crate::{KvLoad, PaxosSettings};
use interregnum_core::consensus::{App, Consensus, LogSlot, Replica};
use interregnum_core::paxos::eras::{self, Era, EraRecord, Message, Stoppable, Ticket};
use interregnum_core::paxos::record::VOLUME;
use interregnum_core::paxos::{Eras, Fact, Record, Rules, Snapshot};
use interregnum_sim::check::CopyableCheck;
use interregnum_sim::check::progress::{LEADER, Progress, RoleChange};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::Scenario;

/// The checks of one era.
#[derive(Clone)]
struct EraChecks<A: App, R: Rules> {
    era: Era,
    log: LogChecks<Eras<A, R>>,
    /// The members that have entered the era with the admitted disk.
    entered: NodeSet,
}

/// Judges machines [`Eras`].
#[derive(Clone)]
pub(crate) struct ErasCheck<A: App, R: Rules> {
    /// The checks of each era, by its number. Those below `newest_complete` see nothing any more.
    eras: Vec<EraChecks<A, R>>,
    newest_complete: u64,
    /// Checks that have seen nothing, for the next era.
    unused: LogChecks<Eras<A, R>>,
    /// The time by which a change may delay a recovery. Zero if the scenario has no spares and no changes.
    change_bound: Span,
    disks: Vec<NodeDisk<A>>,
    /// The latest node that claimed the lease, with the end of its claim.
    lease_holder: Option<(NodeId, LocalTime, TrueTime)>,
    /// The beginning of the calm phase, and the healed nodes.
    calm: Option<(TrueTime, NodeSet)>,
    handover_counts: PropertyCounts,
    entry_counts: PropertyCounts,
    spread_counts: PropertyCounts,
    /// A search reports a failure that was held back itself.
    is_searched: bool,
}

/// Leaves out leases and the calm phase, which a search does not have.
impl<A: App, R: Rules> StableHash for ErasCheck<A, R> {
    fn fold(&self, into: &mut FingerprintHasher) {
        for EraChecks { era, log, entered } in &self.eras {
            (era, &log.paxos, &log.facts, entered).fold(into);
        }
        (self.newest_complete, &self.disks).fold(into);
    }
}

impl<A: App, R: Rules> ErasCheck<A, R> {
    pub(crate) fn new(
        settings: &PaxosSettings,
        load: Option<&KvLoad>,
        scenario: &Scenario,
    ) -> Self {
        let node_count = scenario.cluster.nodes;
        let founders = scenario.founders();
        let change_bound = change_bound(settings, scenario);
        let mut check = Self {
            eras: Vec::new(),
            newest_complete: 0,
            unused: LogChecks::new(settings, load, scenario),
            change_bound,
            disks: vec![NodeDisk::new(false); node_count.into()],
            lease_holder: None,
            calm: None,
            handover_counts: PropertyCounts::new(&A10),
            entry_counts: PropertyCounts::new(&A11),
            spread_counts: PropertyCounts {
                bound: Some(change_bound),
                ..PropertyCounts::new(&V24)
            },
            is_searched: false,
        };
        check.begin_era(
            Era::first(founders),
            Snapshot { applied: LogSlot::ZERO, replica: Replica::default() },
        );
        check.eras[0].entered = founders;
        check
    }

    fn begin_era(&mut self, era: Era, base: Snapshot<Stoppable<A>>) {
        let mut log = self.unused.clone();
        log.leases = log.leases.map(|leases| leases.with_member_count(era.members.len()));
        let judge = &mut log.paxos.property_judge;
        judge.begin_era(u8::try_from(self.disks.len()).unwrap_or(u8::MAX), era.members, base);
        if let Some(previous) = self.eras.last_mut() {
            judge.succeed(&mut previous.log.paxos.property_judge, self.change_bound);
        }
        self.eras.push(EraChecks { era, log, entered: NodeSet::EMPTY });
        self.await_recovery();
    }

    /// In the calm phase, requires that the healed members of the newest era recover.
    fn await_recovery(&mut self) {
        if let Some(((since, healed), newest)) = self.calm.zip(self.eras.last_mut()) {
            newest.log.paxos.property_judge.on_calm(since, healed.intersection(newest.era.members));
        }
    }

    /// Returns the checks of an era, if they are still judging and `node` has entered it as a member.
    fn checks_of(&mut self, era: u64, node: NodeId) -> Option<&mut EraChecks<A, R>> {
        let checks = self.eras.get_mut(usize::try_from(era).ok()?)?;
        (era >= self.newest_complete && checks.entered.contains(node)).then_some(checks)
    }

    /// Shows an event of `node` to the checks of an era, and begins the next era if it has chosen a stop.
    fn pass(
        &mut self,
        era: u64,
        node: NodeId,
        event: &Event<'_, Eras<A, R>>,
        view: View<'_, Eras<A, R>>,
        report: &mut Report,
    ) {
        let volume = Volume::Local(self.disks[node.index()].volume);
        let era_count = self.eras.len() as u64;
        let Some(checks) = self.checks_of(era, node) else { return };
        checks.log.paxos.observe_on(volume, event, view, report);
        if MissingFactsCheck::EVENTS.contains(event.kind()) {
            checks.log.facts.observe(event, view, report);
        }
        if let Some(leases) = &mut checks.log.leases {
            leases.observe(event, view, report);
        }
        let (applied, state) = checks.log.paxos.property_judge.chosen_state();
        let Some(stop) = state.app.stop.as_ref() else { return };
        if era + 1 != era_count {
            return;
        }
        let verdict = match stop.era == era && checks.era.admits(stop) {
            true => Ok(()),
            false => Err(format!(
                "completes the choice of {stop:?}, which does not fit {:?}",
                checks.era
            )),
        };
        let next = checks.era.after(stop, applied);
        let mut replica = state.clone();
        replica.app.stop = None;
        judge(&mut self.handover_counts, node, verdict, view.now(), report);
        self.begin_era(next, Snapshot { applied, replica });
    }

    /// Judges a node's description of an era, and the snapshot that comes with it (A10).
    fn judge_era(
        &mut self,
        node: NodeId,
        era: &Era,
        snapshot: Option<&Snapshot<Stoppable<A>>>,
        view: View<'_, Eras<A, R>>,
        report: &mut Report,
    ) {
        let checks = usize::try_from(era.number).ok().and_then(|number| self.eras.get_mut(number));
        let outline = |era: &Era| (era.members, era.stop_slot);
        let verdict = match (checks, snapshot) {
            (None, _) => Err(format!("knows of {era:?}, but no stop is chosen before it")),
            (Some(checks), _) if outline(&checks.era) != outline(era) => {
                Err(format!("knows of {era:?}, but the chosen stop gives {:?}", checks.era))
            }
            (Some(checks), Some(snapshot)) => {
                let expected = checks.log.paxos.property_judge.state_after(snapshot.applied);
                if snapshot.applied < era.stop_slot
                    || expected.is_some_and(|state| *state != snapshot.replica)
                {
                    Err(format!(
                        "continues {era:?} with a state after {} that the chosen entries do not give",
                        snapshot.applied
                    ))
                } else {
                    Ok(())
                }
            }
            (Some(_), None) => Ok(()),
        };
        judge(&mut self.handover_counts, node, verdict, view.now(), report);
    }

    fn on_sent(
        &mut self,
        node: NodeId,
        message: &Message<A>,
        event: &Event<'_, Eras<A, R>>,
        view: View<'_, Eras<A, R>>,
        report: &mut Report,
    ) {
        match message {
            Message::Log { era, .. } => {
                let is_member = |checks: &EraChecks<A, R>| checks.era.members.contains(node);
                let verdict = self.disks[node.index()].on_taking_part(*era).and_then(|()| {
                    let is_member = usize::try_from(*era)
                        .ok()
                        .and_then(|era| self.eras.get(era))
                        .is_some_and(is_member);
                    is_member
                        .then_some(())
                        .ok_or_else(|| format!("takes part in era {era}, but is no member"))
                });
                // Era 0 cannot show anything about entering.
                if *era > 0 || verdict.is_err() {
                    judge(&mut self.entry_counts, node, verdict, view.now(), report);
                }
                self.pass(*era, node, event, view, report);
            }
            Message::InEra(era) if *era > self.disks[node.index()].era => {
                let deed =
                    format!("confirms era {era} before both copies of its record are durable");
                judge(&mut self.entry_counts, node, Err(deed), view.now(), report);
            }
            Message::Announce(era) => self.judge_era(node, era, None, view, report),
            Message::Handover(era, snapshot) => {
                self.judge_era(node, era, Some(snapshot), view, report)
            }
            _ => {}
        }
    }

    /// Judges the write of a copy of the era record. The deployment writes those of a spare.
    fn on_record_written(
        &mut self,
        node: NodeId,
        at: DiskPlace,
        record: &EraRecord,
        view: View<'_, Eras<A, R>>,
        report: &mut Report,
    ) {
        let disk = &mut self.disks[node.index()];
        let verdict = disk.on_record_written(at, record);
        if record.era.number > 0 || verdict.is_err() {
            judge(&mut self.entry_counts, node, verdict, view.now(), report);
            let log = match disk.volume_use(Volume::Local(record.volume)) {
                Some(VolumeUse::Unused(log)) => log.clone(),
                _ => Vec::new(),
            };
            let snapshot = log.iter().find_map(|(_, record)| {
                if let Record::Snapshot(it) = record { Some(&**it) } else { None }
            });
            self.judge_era(node, &record.era, snapshot, view, report);
        }
    }

    /// Shows the first records of a node that has entered an era to the checks of that era.
    fn on_entered(
        &mut self,
        process: ProcessId,
        record: &EraRecord,
        log: NewLog<A>,
        view: View<'_, Eras<A, R>>,
        report: &mut Report,
    ) {
        let node = process.node;
        let number = record.era.number;
        let now = view.now();
        // The leader of an era that has ended does not step down.
        report.progress(now, Progress::of_leader(RoleChange::Resigns(ProcessId::main(node))));
        let is_admitted =
            record.era.members.contains(node) && !self.disks[node.index()].is_replaced;
        let checks = usize::try_from(number).ok().and_then(|number| self.eras.get_mut(number));
        if is_admitted && let Some(checks) = checks {
            checks.entered.insert(node);
            let booted = Event::Booted { process, incarnation: view.start_count(process) };
            if let Some(leases) = &mut checks.log.leases {
                leases.observe(&booted, view, report);
            }
            // The log starts from what the node has written, so later damage takes none of its memory.
            checks.log.paxos.judge(&booted, now, report);
            for (at, first) in log {
                if let Record::Snapshot(snapshot) = &first {
                    let applied = snapshot.applied;
                    let state = snapshot.replica.fingerprint();
                    checks.log.paxos.property_judge.observe(
                        now,
                        &PaxosEvent::StateTold { node, applied, state },
                        report,
                    );
                }
                let durable =
                    Event::Durable { node, at, by: process, record: &eras::Record::Log(first) };
                checks.log.paxos.observe(&durable, view, report);
            }
            let damaged =
                view.damaged_places(node).filter(|at| at.volume == Volume::Local(record.volume));
            for part in damaged.filter_map(|at| DiskPart::at(inward(at))) {
                checks.log.paxos.property_judge.observe(
                    now,
                    &PaxosEvent::Damaged { node, part, torn: false },
                    report,
                );
            }
            if checks.entered.is_majority_of(checks.era.members) {
                self.newest_complete = self.newest_complete.max(number);
            }
        }
    }

    /// Passes an event of a volume to the era that uses it.
    fn on_volume(
        &mut self,
        node: NodeId,
        volume: Volume,
        event: &Event<'_, Eras<A, R>>,
        view: View<'_, Eras<A, R>>,
        report: &mut Report,
    ) {
        match (self.disks[node.index()].volume_use(volume), event) {
            (Some(&mut VolumeUse::Era(era)), _) => self.pass(era, node, event, view, report),
            (
                Some(VolumeUse::Unused(log)),
                Event::Durable { at, record: eras::Record::Log(record), .. },
            ) => {
                log.push((*at, record.clone()));
            }
            _ => {}
        }
    }

    /// Judges L1 across eras. Each era's own check judges everything else about leases.
    fn on_fact(
        &mut self,
        node: NodeId,
        fact: &Fact,
        view: View<'_, Eras<A, R>>,
        report: &mut Report,
    ) {
        match *fact {
            Fact::LeaseHeld { until, .. } => {
                let earlier = self.lease_holder.replace((node, until, view.now()));
                // Late members of a stopped era may elect a holder. It meets the stop before it can lead.
                let holds = |&(other, until, _): &(NodeId, LocalTime, _)| {
                    let process = ProcessId::main(other);
                    let now = view.local_time(other);
                    let holder = view.machine(process).zip(view.config(process));
                    self.disks[other.index()].era < self.disks[node.index()].era
                        && now < until
                        && holder.is_some_and(|(holder, config)| holder.is_leader_at(config, now))
                };
                if let Some((other, _, since)) = earlier.filter(holds) {
                    let failure =
                        Failure::new(&L1, format!("{other} and {node} both hold a lease"));
                    report.fail(failure.because(since, other, "claims the lease").because(
                        view.now(),
                        node,
                        "claims the lease",
                    ));
                }
            }
            Fact::LeaseLost { .. } | Fact::SteppedDown { .. } => {
                _ = self.lease_holder.take_if(|holder| holder.0 == node);
            }
            _ => {}
        }
    }

    /// Returns the newest era that a healed node has entered, and its healed members that have not. The calm phase heals no
    /// node whose disk is lost.
    fn stragglers(&self, healed: NodeSet) -> (u64, NodeSet) {
        let era_of = |node: NodeId| self.disks[node.index()].era;
        let newest = healed.iter().map(era_of).max().unwrap_or(0);
        let checks = usize::try_from(newest).ok().and_then(|number| self.eras.get(number));
        let members = checks.map_or(NodeSet::EMPTY, |checks| checks.era.members);
        (
            newest,
            members.intersection(healed).iter().filter(|node| era_of(*node) < newest).collect(),
        )
    }
}

const fn inward(place: DiskPlace) -> DiskPlace {
    DiskPlace { volume: VOLUME, ..place }
}

/// Counts a check. An error continues a sentence about `node`.
fn judge(
    counts: &mut PropertyCounts,
    node: NodeId,
    verdict: Result<(), String>,
    now: TrueTime,
    report: &mut Report,
) {
    counts.exercised(now);
    if let Err(deed) = verdict {
        report.fail(counts.violation(format!("{node} {deed}")).because(now, node, deed));
    }
}

impl<A: App, R: Rules> ErasCheck<A, R> {
    fn observe_disk(
        &mut self,
        event: &Event<'_, Eras<A, R>>,
        view: View<'_, Eras<A, R>>,
        report: &mut Report,
    ) {
        let (node, volume, inner) = match *event {
            Event::Written { process, at, record: eras::Record::Era(record) } => {
                return self.on_record_written(process.node, at, record, view, report);
            }
            Event::Durable { node, at, by, record: eras::Record::Era(record) } => {
                let Some(log) = self.disks[node.index()].on_record_durable(at, record) else {
                    return;
                };
                return self.on_entered(by, record, log, view, report);
            }
            Event::Erased { node, volume, slots, .. } if slots.start.0 == 0 => {
                let verdict = self.disks[node.index()].on_erased(volume);
                return judge(&mut self.entry_counts, node, verdict, view.now(), report);
            }
            Event::Replaced { node } => {
                for era in 0..self.eras.len() as u64 {
                    self.pass(era, node, event, view, report);
                }
                for checks in &mut self.eras {
                    checks.entered.remove(node);
                }
                self.disks[node.index()] = NodeDisk::new(true);
                return;
            }
            Event::Written { process, at, record } => {
                (process.node, at.volume, Event::Written { process, at: inward(at), record })
            }
            Event::Durable { node, at, by, record } => {
                (node, at.volume, Event::Durable { node, at: inward(at), by, record })
            }
            Event::Erased { node, volume, slots, by } => {
                (node, volume, Event::Erased { node, volume: VOLUME, slots, by })
            }
            Event::Damaged { node, at, harm, record } => {
                (node, at.volume, Event::Damaged { node, at: inward(at), harm, record })
            }
            Event::Misread { process, at, stale } => {
                self.disks[process.node.index()].read_copies.retain(|copy| *copy != at);
                (process.node, at.volume, Event::Misread { process, at: inward(at), stale })
            }
            _ => return,
        };
        self.on_volume(node, volume, &inner, view, report);
    }
}

impl<A: App, R: Rules> Check<Eras<A, R>> for ErasCheck<A, R> {
    fn branching(self: Box<Self>) -> Option<Box<dyn CopyableCheck<Eras<A, R>>>> {
        self.unused.leases.is_none().then(|| Box::new(Self { is_searched: true, ..*self }) as _)
    }

    fn interest(&self) -> EventKinds {
        let own = EventKinds::of(&[EventKind::Written]).union(self.unused.paxos.interest());
        self.unused.leases.as_ref().map_or(own, |leases| own.union(leases.interest()))
    }

    fn observe(
        &mut self,
        event: &Event<'_, Eras<A, R>>,
        view: View<'_, Eras<A, R>>,
        report: &mut Report,
    ) {
        match *event {
            // In a search, an upper layer may have further nodes without a log.
            _ if event.process().is_some_and(|it| it.node.index() >= self.disks.len()) => {}
            Event::Sent { from, message, .. } => {
                self.on_sent(from.node, message, event, view, report)
            }
            Event::Delivered { to: process, message: &Message::Log { era, .. }, .. }
            | Event::DiskDone { process, ticket: &Ticket::Log { era, .. }, .. } => {
                self.pass(era, process.node, event, view, report);
            }
            Event::Asked { .. } => {
                let judging =
                    self.eras.iter_mut().filter(|checks| checks.era.number >= self.newest_complete);
                for checks in judging {
                    checks.log.paxos.observe(event, view, report);
                }
            }
            Event::Answered { .. } => {
                if let Some(newest) = self.eras.last_mut() {
                    newest.log.paxos.observe(event, view, report);
                }
            }
            Event::Called { process, .. }
            | Event::Replied { process, .. }
            | Event::Paused { process }
            | Event::Fact { process, .. }
            | Event::Booted { process, .. }
            | Event::Crashed { process, .. }
            | Event::Halted { process, .. } => {
                let node = process.node;
                self.pass(self.disks[node.index()].era, node, event, view, report);
                match *event {
                    Event::Fact { fact, .. } => self.on_fact(node, fact, view, report),
                    Event::Booted { .. } => {
                        self.disks[node.index()].on_booted(|place| view.can_read(node, place));
                    }
                    Event::Crashed { .. } | Event::Halted { .. } => {
                        _ = self.lease_holder.take_if(|holder| holder.0 == node);
                    }
                    _ => {}
                }
            }
            Event::Calm { healed } => {
                self.calm = Some((view.now(), healed));
                self.await_recovery();
            }
            _ => self.observe_disk(event, view, report),
        }
    }

    fn finish(&mut self, view: View<'_, Eras<A, R>>, report: &mut Report) {
        if !self.is_searched
            && let Some(failure) = self.held_back()
        {
            report.fail(failure.clone());
        }
        if let Some((since, healed)) = self.calm {
            let (newest, stragglers) = self.stragglers(healed);
            self.spread_counts.exercised_if(newest > 0, view.now());
            if !stragglers.is_empty() {
                let waited = view.now().since(since);
                let description = format!(
                    "{stragglers} did not enter era {newest} in the {waited} after the faults"
                );
                report.fail(self.spread_counts.violation(description));
            }
        }
        for checks in &mut self.eras {
            checks.log.paxos.property_judge.finish(view.now(), report);
        }
    }

    fn held_back(&self) -> Option<&Failure> {
        self.eras.iter().find_map(|checks| {
            checks.log.paxos.held_back().or_else(|| checks.log.leases.as_ref()?.held_back())
        })
    }

    fn settled(&self) -> bool {
        self.eras.last().is_some_and(|newest| newest.log.paxos.settled())
            && self.calm.is_some_and(|(_, healed)| self.stragglers(healed).1.is_empty())
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        let of_era = |EraChecks { log, .. }: &EraChecks<A, R>| {
            [log.paxos.tallies(), log.leases.as_ref().map(Check::tallies).unwrap_or_default()]
                .concat()
        };
        let mut tallies = of_era(&self.eras[0]);
        for checks in &self.eras[1..] {
            for (sum, counts) in tallies.iter_mut().zip(of_era(checks)) {
                sum.add(&counts);
            }
        }
        let of_changes = [&self.handover_counts, &self.entry_counts, &self.spread_counts];
        let applies =
            |counts: &&PropertyCounts| self.change_bound > Span::ZERO || counts.exercised > 0;
        tallies.extend(of_changes.into_iter().filter(applies).cloned());
        tallies
    }

    fn wanted_roles(&self) -> Vec<String> {
        vec![LEADER.to_owned()]
    }

    fn counts(&self) -> Vec<(&'static str, u64)> {
        let sum =
            |index: usize| self.eras.iter().map(|checks| checks.log.paxos.counts()[index].1).sum();
        COUNTERS.iter().enumerate().map(|(index, name)| (*name, sum(index))).collect()
    }
}

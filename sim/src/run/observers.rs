//! Passes each event of a run to everything that observes it: the fingerprint, the checks, the counts, the measures, the
//! time line, the chronicle and the trace.

use crate::check::assertions::AssertionCounts;
use crate::check::{Check, Failure, HighlightedFault, Remark, Report, View};
use crate::check::{Curve, Highlight, HighlightKind, PropertyCounts, ReportTable, RoleLane};
use crate::cluster::clock::TrueTime;
use crate::cluster::event::{Event, EventKind, EventKinds, positions_by_kind};
use crate::cluster::property_time::PropertyTime;
use crate::cluster::{Cluster, CrashedStep, ReachedAssertion, TraceMark};
use crate::liveness::{Liveness, ServiceGuarantee};
use crate::measure::latency::Outage;
use crate::measure::{Accumulator, Answer, CALL_KINDS, Subject};
use crate::plan::CALM_FAULT;
use crate::record::chronicle::{Chronicle, Clause, Entry};
use crate::record::highlights::Highlights;
use crate::record::trace::{Meaning, RunPosition, Tracer, describe_fault_start};
use crate::run::fresh_cluster::SERVED_UNDER_LOSS;
use crate::system::{EndOfClaims, Moments, Storyteller, Wording};
use interregnum_core::{Fingerprint, FingerprintHasher, Machine, NodeId, NodeSet, ProcessId};
use litemap::LiteMap;
use std::collections::BTreeMap;
use std::mem::take;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// The name of the count of wall clock readings.
pub const WALL_CLOCK_READ: &str = "wall-clock-read";

/// A failure that a check reports only at the end of the run, and the moment at which it happened.
struct HeldBack {
    /// `None` for a promise that was broken in the calm phase.
    check_index: Option<usize>,
    failure: Failure,
    at: TrueTime,
    event: u64,
}

/// Everything that observes the events of a run.
pub(crate) struct Observers<'r, M: Machine> {
    pub(crate) fingerprint_hasher: FingerprintHasher,
    pub(crate) checks: Vec<Box<dyn Check<M>>>,
    /// For each kind of event, the indices of the checks that want to see it.
    subscribers: [Vec<usize>; EventKind::ALL.len()],
    /// The indices of the checks that want to see the end of each step.
    step_watchers: Vec<usize>,
    /// True if a check or the trace wants to see the end of each step.
    pub(crate) watches_steps: bool,
    pub(crate) assertions: AssertionCounts,
    /// The kinds of events that need more than the fingerprint and their count.
    watched_kinds: EventKinds,
    /// The findings of the checks on the present event.
    pub(crate) report: Report,
    /// The first failure, which ends the run.
    pub(crate) failure: Option<(Failure, TrueTime)>,
    /// The first failure that each check has held back, oldest first.
    held_back: Vec<HeldBack>,
    /// The number of the event of `failure`, if the run went on after it.
    failure_event: Option<u64>,
    /// The index of the check that is running, so that a panic is attributed to it.
    running_check: Option<usize>,
    /// Returns a reason if this event ends all claims of the system.
    pub(crate) ends_claims: fn(&Event<'_, M>) -> Option<EndOfClaims>,
    /// Returns the text of a printed line that belongs in the story.
    pub(crate) story_line: fn(&M::Fact) -> Option<String>,
    /// The time and the reason of the end of all claims. From then on, nothing is judged.
    pub(crate) claims_ended: Option<(TrueTime, EndOfClaims)>,
    /// For each property that failed but need not hold in this run, the time of its first failure.
    pub(crate) waived_failures: LiteMap<&'static str, TrueTime>,
    /// The number of events of each kind.
    event_counts: [u64; EventKind::ALL.len()],
    /// The number of times that processes reported each probe, which marks a rare branch.
    probe_counts: LiteMap<&'static str, u64>,
    /// The number of times that processes read their wall clocks.
    pub(crate) wall_clock_read: u64,
    pub(crate) highlights: Highlights,
    pub(crate) measures: Accumulator,
    pub(crate) liveness: Liveness<'r, M>,
    /// The meaning of the next answer for its client.
    pub(crate) answer: Answer,
    pub(super) tracer: Option<Tracer<'r, M>>,
    pub(super) chronicle: Option<Chronicle>,
    /// `None` without a chronicle.
    storyteller: Option<Box<dyn Storyteller<M>>>,
    /// True with a trace or a chronicle.
    sees_all: bool,
    /// True while the operator stops removed nodes. Their events are those of power failures.
    pub(super) is_switching_off: bool,
    /// The name for people of the fault that begins or ends. Its event may have the name of another kind.
    pub(super) fault_name: Option<&'static str>,
    /// The latest line of the trace, and the line that causes the next one.
    pub(crate) latest_mark: TraceMark,
    pub(crate) next_cause: TraceMark,
    /// The names of a node's processes.
    pub(crate) parts: &'static [&'static str],
}

/// The results of the observers at the end of a run. They have no type parameter, so their readers are compiled once.
pub(super) struct Observations {
    pub(super) failure: Option<(Failure, TrueTime)>,
    pub(super) failure_event: u64,
    pub(super) fingerprint: Fingerprint,
    pub(super) delivered_count: u64,
    /// The counts of each check and of the assertions. A property may occur several times.
    pub(super) tallies: Vec<PropertyCounts>,
    /// The counts of the promises.
    pub(super) liveness_counts: Vec<PropertyCounts>,
    pub(super) excused: Vec<&'static str>,
    pub(super) doubted: Vec<&'static str>,
    pub(super) claims_ended: Option<(TrueTime, EndOfClaims)>,
    pub(super) waived_failures: LiteMap<&'static str, TrueTime>,
    pub(super) remarks: Vec<Remark>,
    /// All counts that are not zero.
    pub(super) counts: BTreeMap<String, u64>,
    /// The counts of the checks, including those that are zero.
    pub(super) counts_of_checks: Vec<(&'static str, u64)>,
    pub(super) highlights: Highlights,
    pub(super) lanes: Vec<RoleLane>,
    pub(super) tables: Vec<ReportTable>,
    pub(super) curves: Vec<Curve>,
    /// The longest wait while enough nodes could serve.
    pub(super) unserved: Outage,
}

impl<'r, M: Machine> Observers<'r, M> {
    pub(crate) fn new(checks: Vec<Box<dyn Check<M>>>, tracer: Option<Tracer<'r, M>>) -> Self {
        let interests: Vec<_> = checks.iter().map(|check| check.interest()).collect();
        let always =
            if tracer.is_some() { EventKinds::of(EventKind::ALL) } else { ALWAYS_WATCHED_KINDS };
        let step_watchers: Vec<_> =
            (0..checks.len()).filter(|index| checks[*index].watches_steps()).collect();
        Self {
            fingerprint_hasher: FingerprintHasher::new(),
            watches_steps: tracer.is_some() || !step_watchers.is_empty(),
            step_watchers,
            assertions: AssertionCounts::default(),
            checks,
            subscribers: positions_by_kind(&interests),
            watched_kinds: interests.into_iter().fold(always, EventKinds::union),
            report: Report::default(),
            failure: None,
            held_back: Vec::new(),
            failure_event: None,
            running_check: None,
            ends_claims: |_| None,
            story_line: |_| None,
            claims_ended: None,
            waived_failures: LiteMap::new_vec(),
            event_counts: [0; EventKind::ALL.len()],
            probe_counts: LiteMap::new_vec(),
            wall_clock_read: 0,
            highlights: Highlights::default(),
            measures: Accumulator::new(Subject::UNTIMED),
            liveness: Liveness::new(ServiceGuarantee::none(), None),
            answer: Answer::Serves,
            sees_all: tracer.is_some(),
            tracer,
            chronicle: None,
            storyteller: None,
            is_switching_off: false,
            fault_name: None,
            latest_mark: TraceMark::default(),
            next_cause: TraceMark::default(),
            parts: &[],
        }
    }

    pub(super) fn measure(&mut self, measures: Accumulator) {
        self.measures = measures;
        self.report.progress = Some(Vec::new());
    }

    pub(super) fn judge_liveness(&mut self, liveness: Liveness<'r, M>) {
        self.liveness = liveness;
        self.report.demands = Some(Vec::new());
    }

    pub(super) fn keep_chronicle(
        &mut self,
        storyteller: Option<Box<dyn Storyteller<M>>>,
        nodes: NodeSet,
        groups: &BTreeMap<String, Vec<u8>>,
    ) {
        self.chronicle = Some(Chronicle::new(self.parts, nodes, groups.clone()));
        self.watched_kinds = EventKinds::of(EventKind::ALL);
        self.watches_steps |= storyteller.is_some();
        self.sees_all = true;
        self.measures.keep_vacancies();
        self.storyteller = storyteller;
    }

    pub(crate) const fn count(&self, kind: EventKind) -> u64 {
        self.event_counts[kind as usize]
    }

    /// Returns the number of delivered events: messages, timers, disk completions, calls and their answers, notices.
    pub(crate) const fn delivered_count(&self) -> u64 {
        self.count(EventKind::Delivered)
            + self.count(EventKind::Fired)
            + self.count(EventKind::DiskDone)
            + self.count(EventKind::Called)
            + self.count(EventKind::Answered)
            + self.count(EventKind::Noticed)
    }

    /// Returns the number of the event at which the run has failed.
    pub(crate) fn failure_event(&self) -> u64 {
        self.failure_event.unwrap_or_else(|| self.delivered_count())
    }

    /// Passes one event to all observers.
    ///
    /// Where the kind of event is known, inlining removes most of this code: 7 % of the instructions of steady `paxos`.
    #[inline(always)]
    pub(crate) fn see(&mut self, cluster: &Cluster<M>, now: TrueTime, event: &Event<'_, M>) {
        let kind = event.kind();
        event.fold(now, &mut self.fingerprint_hasher);
        self.event_counts[kind as usize] = self.event_counts[kind as usize].wrapping_add(1);
        if !self.watched_kinds.contains(kind) {
            return;
        }
        // Only this copy needs a place in memory, so an event that nothing watches is never stored.
        let event = &{ *event };
        if NOTABLE_KINDS.contains(kind) || self.sees_all {
            self.see_notable(cluster, now, event);
        }
        self.run_checks(cluster, now, event, kind);
        // The checks come first. They may report an earlier fact only at this event, and their failures say more.
        if CALL_KINDS.contains(kind) {
            self.watch_service(cluster, now, event);
        }
        if NOTABLE_KINDS.contains(kind) {
            self.measures.on_change(event, View::new(cluster, now));
        }
    }

    /// Shows an event to all checks that want its kind. Does nothing if a property has failed or the system claims
    /// nothing any more.
    #[inline(always)]
    fn run_checks(
        &mut self,
        cluster: &Cluster<M>,
        now: TrueTime,
        event: &Event<'_, M>,
        kind: EventKind,
    ) {
        let subscribers = &self.subscribers[kind as usize];
        if subscribers.is_empty() || !self.is_judging() {
            return;
        }
        // A message or a call can have an addressee that does not exist.
        let process = event.process().filter(|process| cluster.process_index(*process).is_some());
        let node = process.map_or(NodeId(0), |process| process.node);
        for check_index in subscribers {
            self.running_check = Some(*check_index);
            // Each check gets a new view, because that is faster than a copy of one that was just written.
            let view = View::new(cluster, now).of_answer(self.answer.is_result());
            let view = view.with_health(self.liveness.is_steady());
            let check = &mut self.checks[*check_index];
            let _time = PropertyTime::begin(node, view);
            check.observe(event, view, &mut self.report);
            self.report.has_findings |= check.held_back().is_some();
        }
        self.running_check = None;
        if self.report.has_findings {
            self.handle_findings(cluster, now);
        }
    }

    pub(super) fn fail(&mut self, failure: Failure, now: TrueTime) {
        self.report.fail(failure);
        self.collect_report(now);
    }

    pub(super) const fn is_judging(&self) -> bool {
        self.failure.is_none() && self.claims_ended.is_none()
    }

    #[inline(never)]
    pub(crate) fn after_step(
        &mut self,
        cluster: &Cluster<M>,
        now: TrueTime,
        process: ProcessId,
        due_at: &dyn Fn(usize, usize) -> Option<TrueTime>,
    ) {
        let deviation_count = if self.tracer.is_some() { self.deviation_count(cluster) } else { 0 };
        if let Some(tracer) = &mut self.tracer {
            tracer.report_bug(deviation_count);
            tracer.end_step(View::new(cluster, now), cluster, process, due_at);
        }
        if let Some(storyteller) = &mut self.storyteller
            && let Some(chronicle) = &mut self.chronicle
        {
            let mut moments = Moments::default();
            storyteller.after_step(process, View::new(cluster, now), &mut moments);
            chronicle.add_moments(now, self.latest_mark, moments);
        }
        self.show_to_step_watchers(cluster, now, process, |check, view, report| {
            check.after_step(process, view, report)
        });
    }

    pub(crate) fn after_crashed_step(
        &mut self,
        cluster: &Cluster<M>,
        now: TrueTime,
        step: CrashedStep,
    ) {
        self.show_to_step_watchers(cluster, now, step.process, |check, view, report| {
            check.after_crashed_step(step, view, report)
        });
    }

    /// Shows the time to the checks that watch steps, as a step of the first process that has changed nothing.
    pub(crate) fn after_tick(&mut self, cluster: &Cluster<M>, now: TrueTime) {
        let process = cluster.process_at(0).id;
        self.show_to_step_watchers(cluster, now, process, |check, view, report| {
            check.after_step(process, view, report)
        });
    }

    fn show_to_step_watchers(
        &mut self,
        cluster: &Cluster<M>,
        now: TrueTime,
        process: ProcessId,
        show: impl Fn(&mut dyn Check<M>, View<'_, M>, &mut Report),
    ) {
        if !self.is_judging() {
            return;
        }
        for check_index in &self.step_watchers {
            self.running_check = Some(*check_index);
            let view = View::new(cluster, now);
            let _time = PropertyTime::begin(process.node, view);
            show(&mut *self.checks[*check_index], view, &mut self.report);
        }
        self.running_check = None;
        if self.report.has_findings {
            self.handle_findings(cluster, now);
        }
    }

    pub(crate) fn judge_assertion(&mut self, now: TrueTime, reached: ReachedAssertion) {
        if !self.is_judging() {
            return;
        }
        self.assertions.add(reached, now);
        if let Some(failure) = reached.failure(now) {
            self.fail(failure, now);
        }
    }

    #[cold]
    fn handle_findings(&mut self, cluster: &Cluster<M>, now: TrueTime) {
        // A check can report a failure that is allowed while faults change. It counts only in a stable period.
        let view = View::new(cluster, now).of_answer(self.answer.is_result());
        if let Some((failure, quiet_time)) = self.report.failure_if_stable.take()
            && self.liveness.is_stable(view, quiet_time)
        {
            self.report.fail(failure);
        }
        self.note_held_back(now);
        self.collect_demands(view);
        self.collect_progress(view);
        self.collect_report(now);
        self.report.has_findings = false;
    }

    fn collect_demands(&mut self, view: View<'_, M>) {
        let Some(mut demands) = self.report.demands.take() else { return };
        for (promise, demand) in demands.drain(..) {
            self.liveness.on_demand(promise, demand, view, &mut self.report);
        }
        self.report.demands = Some(demands);
        self.note_broken_promise(view.now());
    }

    /// Records the moment of a failure that the judge of liveness has just begun to hold back.
    fn note_broken_promise(&mut self, now: TrueTime) {
        if let Some(failure) = self.liveness.held_back()
            && self.held_back.iter().all(|held| held.check_index.is_some())
        {
            let (failure, event) = (failure.clone(), self.delivered_count());
            self.held_back.push(HeldBack { check_index: None, failure, at: now, event });
        }
    }

    fn collect_progress(&mut self, view: View<'_, M>) {
        let Some(facts) = &mut self.report.progress else { return };
        for (at, fact) in facts.drain(..) {
            self.measures.on_progress(at, fact, view);
        }
    }

    /// Ends the measured part of the run, unless it has ended.
    pub(super) fn end_measures(&mut self, cluster: &Cluster<M>, now: TrueTime) {
        if self.measures.has_ended() {
            return;
        }
        let view = View::new(cluster, now);
        // After a panic, the state of a machine may be half changed.
        if self.failure.is_none() {
            for (check_index, check) in (0..).zip(&mut self.checks) {
                self.running_check = Some(check_index);
                let _time = PropertyTime::begin(NodeId(0), view);
                check.end_measures(view, &mut self.report);
            }
            self.running_check = None;
        }
        self.collect_progress(view);
        self.measures.end(view);
    }

    /// Takes the accumulator, whose window has ended.
    pub(crate) fn take_measures(&mut self) -> Accumulator {
        std::mem::replace(&mut self.measures, Accumulator::new(Subject::UNTIMED))
    }

    /// Records the moment of each failure that a check has just begun to hold back.
    fn note_held_back(&mut self, now: TrueTime) {
        for (check_index, check) in (0..).zip(&self.checks) {
            if self.held_back.iter().all(|held| held.check_index != Some(check_index))
                && let Some(failure) = check.held_back().cloned()
            {
                let event = self.delivered_count();
                let check_index = Some(check_index);
                self.held_back.push(HeldBack { check_index, failure, at: now, event });
            }
        }
    }

    /// Shows a call or an answer to the measures, and to the judge of service, which may fail the run.
    fn watch_service(&mut self, cluster: &Cluster<M>, now: TrueTime, event: &Event<'_, M>) {
        let view = View::new(cluster, now).of_answer(self.answer.is_result());
        match *event {
            Event::Asked { client, id, to, call } => {
                let is_awaited = !client.is_of_script() && self.liveness.is_awaited(to, call, view);
                self.measures.on_call(now, client, id, is_awaited);
                if is_awaited && self.failure.is_none() {
                    self.liveness.on_call(to, view, &mut self.report);
                    self.note_broken_promise(now);
                }
            }
            Event::Answered { client, id, .. } => {
                self.measures.on_answer(now, client, id, self.answer);
                if view.is_service() && self.failure.is_none() {
                    self.liveness.on_service(view);
                }
            }
            _ => {}
        }
        if self.report.has_failed() {
            self.collect_report(now);
        }
    }

    /// Handles the rare events that more observers need than messages, timers and disk operations.
    #[cold]
    fn see_notable(&mut self, cluster: &Cluster<M>, now: TrueTime, event: &Event<'_, M>) {
        if let Event::Probe { name, .. } = event {
            *self.probe_counts.entry(name).or_default() += 1;
        }
        if self.claims_ended.is_none()
            && let Some(why) = (self.ends_claims)(event)
        {
            // The checks see no further events, so their facts end here.
            self.end_measures(cluster, now);
            self.claims_ended = Some((now, why));
            self.liveness.stop_judging(now);
        }
        if NOTABLE_KINDS.contains(event.kind()) {
            self.liveness.on_event(now, event);
        }
        let event = match (event, self.fault_name) {
            (&Event::FaultBegan { index, nodes, .. }, Some(kind)) => {
                &Event::FaultBegan { index, kind, nodes }
            }
            (&Event::FaultEnded { index, .. }, Some(kind)) => &Event::FaultEnded { index, kind },
            _ => event,
        };
        self.trace(cluster, now, event);
        self.add_highlight(now, event);
        self.add_to_chronicle(cluster, now, event);
    }

    fn add_to_chronicle(&mut self, cluster: &Cluster<M>, now: TrueTime, event: &Event<'_, M>) {
        let Some(chronicle) = &mut self.chronicle else { return };
        let changes_process = chronicle.follow_processes(now, event, self.is_switching_off);
        if let Some(storyteller) = &mut self.storyteller {
            let mut moments = Moments::default();
            storyteller.observe(event, View::new(cluster, now), &mut moments);
            let changes_faults = matches!(
                event.kind(),
                EventKind::FaultBegan | EventKind::FaultEnded | EventKind::Calm
            );
            if chronicle.add_moments(now, self.latest_mark, moments)
                || changes_process
                || changes_faults
            {
                chronicle.describe_nodes(now, &**storyteller);
            }
        } else if let Event::Fact { process, fact } = event {
            if !cluster.program_nodes.contains(process.node) {
                chronicle.add_claim(now, *process, fact);
            } else if let Some(text) = (self.story_line)(fact) {
                chronicle.add_line(now, process.node, text);
            }
        }
    }

    /// Returns the number of times that the planted bug has acted so far.
    pub(super) fn deviation_count(&self, cluster: &Cluster<M>) -> u64 {
        let mut count = cluster.deviation_count().unwrap_or(0);
        for check in &self.checks {
            count += check.deviation_count();
        }
        count
    }

    /// Lets every check judge its liveness properties, and report the failure that it has held back, at the end of the
    /// run.
    pub(crate) fn finish(&mut self, cluster: &Cluster<M>, now: TrueTime) {
        if self.claims_ended.is_some() {
            return self.release_held_back();
        }
        let view = View::new(cluster, now);
        self.liveness.begin_finish();
        for check_index in 0..self.checks.len() {
            self.running_check = Some(check_index);
            let _time = PropertyTime::begin(NodeId(0), view);
            self.checks[check_index].finish(view, &mut self.report);
            self.collect_demands(view);
        }
        self.running_check = None;
        self.liveness.finish(view, &mut self.report);
        self.collect_held_back();
        self.collect_report(now);
    }

    /// Reports the failures that were held back, in a run whose end is not judged.
    pub(crate) fn release_held_back(&mut self) {
        for held in &self.held_back {
            self.report.fail(held.failure.clone());
        }
        self.collect_held_back();
    }

    /// Moves the reported failures that were held back to the results of the run, each with its own moment.
    fn collect_held_back(&mut self) {
        for HeldBack { failure, at, event, .. } in self.held_back.drain(..) {
            let id = failure.property.id;
            if self.report.waived_properties.contains(&id) {
                let first_at = self.waived_failures.entry(id).or_insert(at);
                *first_at = at.min(*first_at);
            }
            let is_same = |reported: &mut Failure| {
                reported.property.id == id && reported.what == failure.what
            };
            if self.report.failure.take_if(is_same).is_some() && self.failure.is_none() {
                self.failure = Some((failure, at));
                self.failure_event = Some(event);
            }
        }
    }

    /// Moves the findings of the checks to the results of the run. The first failure ends it.
    fn collect_report(&mut self, now: TrueTime) {
        for property in self.report.waived_properties.drain(..) {
            self.waived_failures.entry(property).or_insert(now);
        }
        let highlights: Vec<_> = self.report.take_highlights(now).collect();
        for highlight in highlights {
            if let Some(chronicle) = &mut self.chronicle {
                // Those of a node are changes of leaders, which the lanes tell.
                if highlight.node.is_none() {
                    let clause = Clause::new(highlight.what.clone(), self.latest_mark);
                    chronicle.add(now, Entry::Told(clause));
                }
                if let Some(storyteller) = &self.storyteller {
                    chronicle.describe_nodes(now, &**storyteller);
                }
            }
            self.highlights.keep(highlight);
        }
        match self.report.failure.take() {
            Some(failure) if self.failure.is_some() => self.report.later_failures.push(failure),
            Some(failure) => self.failure = Some((failure, now)),
            None => {}
        }
    }

    /// Lets the checks report all that they can hold against a run that ends early.
    pub(super) fn judge_so_far(&mut self, cluster: &Cluster<M>, now: TrueTime) {
        for check in &mut self.checks {
            let view = View::new(cluster, now);
            let _time = PropertyTime::begin(NodeId(0), view);
            check.judge_so_far(view, &mut self.report);
        }
        self.report.fail_on(self.liveness.held_back().cloned());
        self.collect_report(now);
    }

    pub(super) fn replace_failure(&mut self, failure: Failure, now: TrueTime) {
        self.failure = Some((failure, now));
        self.failure_event = None;
    }

    /// Ends the measurements at the time `now`, and takes all results.
    pub(super) fn take_observations(&mut self, now: TrueTime) -> Observations {
        let mut seen = Observations {
            failure: self.take_failure(),
            failure_event: self.failure_event(),
            fingerprint: self.fingerprint_hasher.fingerprint(),
            delivered_count: self.delivered_count(),
            tallies: Vec::new(),
            liveness_counts: take(&mut self.liveness.counts),
            excused: take(&mut self.report.excused),
            doubted: take(&mut self.report.doubted),
            claims_ended: self.claims_ended,
            waived_failures: take(&mut self.waived_failures),
            remarks: take(&mut self.report.remarks),
            counts: self.all_counts(),
            counts_of_checks: Vec::new(),
            highlights: take(&mut self.highlights),
            lanes: Vec::new(),
            tables: Vec::new(),
            curves: Vec::new(),
            unserved: self.liveness.end_unserved(now),
        };
        for check in &self.checks {
            seen.tallies.extend(check.tallies());
            seen.counts_of_checks.extend(check.counts());
            seen.tables.extend(check.tables());
            seen.curves.extend(check.curves());
        }
        seen.tallies.extend(self.assertions.tallies());
        seen.remarks.extend(self.liveness.take_remarks());
        // The checks of a stack judge the lowest layer last, but its lanes are shown first.
        for check in self.checks.iter().rev() {
            seen.lanes.extend(check.lanes());
        }
        seen
    }

    /// Takes the failure of the run. The trace gets the events of its evidence.
    fn take_failure(&mut self) -> Option<(Failure, TrueTime)> {
        if let (Some(tracer), Some((failure, _))) = (&mut self.tracer, &self.failure) {
            tracer.recorder.take_evidence(&failure.named_events());
        }
        self.failure.take()
    }

    /// Returns the properties of the running check, or `None` if no check is running.
    pub(crate) fn running_properties(&self) -> Option<String> {
        let check = self.checks.get(self.running_check?)?;
        let ids = || check.tallies().iter().map(|counts| counts.property.id).collect::<Vec<_>>();
        // The check has panicked, so this call may panic too.
        Some(catch_unwind(AssertUnwindSafe(ids)).unwrap_or_default().join(", "))
    }

    pub(crate) fn all_counts(&self) -> BTreeMap<String, u64> {
        let mut extra_counts = Vec::new();
        for check in &self.checks {
            extra_counts.extend(check.counts());
        }
        extra_counts.push(("served", self.liveness.served_count));
        extra_counts.push((SERVED_UNDER_LOSS, self.liveness.served_under_loss));
        extra_counts.push((WALL_CLOCK_READ, self.wall_clock_read));
        nonzero_counts(&self.event_counts, &self.probe_counts, &extra_counts)
    }

    /// Adds an event to the time line of the report, if it is a fault or concerns a whole process.
    fn add_highlight(&mut self, now: TrueTime, event: &Event<'_, M>) {
        let (kind, description) = match event {
            Event::Booted { incarnation, .. } => {
                (HighlightKind::Up, format!("started, life {incarnation}"))
            }
            Event::Crashed { .. } if self.is_switching_off => {
                (HighlightKind::Down, "switched off".to_owned())
            }
            Event::Crashed { why, .. } => (HighlightKind::Down, format!("stopped: {why:?}")),
            Event::Halted { reason, .. } => (HighlightKind::Down, format!("halted: {reason}")),
            Event::Replaced { node } => (HighlightKind::Down, format!("{node}'s disk is blank")),
            Event::Paused { .. } => (HighlightKind::Paused, "paused".to_owned()),
            Event::Resumed { .. } => (HighlightKind::Resumed, "resumed".to_owned()),
            Event::FaultBegan { index, kind, nodes } => {
                (HighlightKind::FaultBegan, describe_fault_start(*index, kind, *nodes))
            }
            Event::FaultEnded { index, kind } => {
                (HighlightKind::FaultEnded, format!("fault {index}: {kind} ended"))
            }
            Event::Calm { healed } => {
                (HighlightKind::Calm, format!("calm phase; healed nodes {healed}"))
            }
            _ => return,
        };
        let process = event.process();
        let name = process.and_then(|process| self.parts.get(usize::from(process.part.0)));
        let what = match name {
            Some(name) if self.parts.len() > 1 => format!("{name} {description}"),
            _ => description,
        };
        let node = process.map(|process| process.node.0);
        let fault = match *event {
            Event::FaultBegan { index, kind, .. } | Event::FaultEnded { index, kind } => {
                let number = (index != CALM_FAULT).then_some(index);
                Some(HighlightedFault { number, kind: kind.to_owned() })
            }
            _ => None,
        };
        self.highlights.keep(Highlight { at_ns: now.0, node, kind, what, fault });
    }

    fn trace(&mut self, cluster: &Cluster<M>, now: TrueTime, event: &Event<'_, M>) {
        if self.tracer.is_none() {
            return;
        }
        let event_number = self.delivered_count();
        let deviation_count = self.deviation_count(cluster);
        let Some(tracer) = &mut self.tracer else { return };
        let fingerprint = self.fingerprint_hasher.fingerprint();
        let position = RunPosition { event_count: event_number, now, fingerprint };
        let cause = take(&mut self.next_cause);
        let wording = || self.storyteller.as_ref().map_or(Wording::Plain, |it| it.wording(event));
        let meaning = Meaning {
            is_switching_off: self.is_switching_off,
            is_service: self.answer.is_result(),
            wording: &wording,
        };
        tracer.report_bug(deviation_count);
        tracer.see(position, cause, cluster, event, meaning);
        self.latest_mark = tracer.latest_mark();
    }
}

/// The kinds of events that need further handling besides fingerprint, checks and counts.
const NOTABLE_KINDS: EventKinds = EventKinds::of(&[
    EventKind::Probe,
    EventKind::Booted,
    EventKind::Crashed,
    EventKind::Halted,
    EventKind::Replaced,
    EventKind::Paused,
    EventKind::Resumed,
    EventKind::FaultBegan,
    EventKind::FaultEnded,
    EventKind::Calm,
    EventKind::Damaged,
    EventKind::Misread,
]);

/// The kinds of events that [`Observers::see`] handles even if no check wants them. Each of its branches needs its
/// kinds here, or it runs only with a trace.
const ALWAYS_WATCHED_KINDS: EventKinds = NOTABLE_KINDS.union(CALL_KINDS);

/// Returns the counts that are not zero.
fn nonzero_counts(
    event_counts: &[u64],
    probe_counts: &LiteMap<&'static str, u64>,
    extra_counts: &[(&'static str, u64)],
) -> BTreeMap<String, u64> {
    let event_counts = EventKind::ALL.iter().zip(event_counts);
    let event_counts = event_counts.map(|(kind, count)| (kind.name().to_owned(), *count));
    let probe_counts = probe_counts.iter().map(|(name, count)| (format!("probe:{name}"), *count));
    let extra_counts = extra_counts.iter().map(|(name, count)| ((*name).to_owned(), *count));
    // A count of a check replaces that of a kind of events with the same name, even if it is zero.
    let mut counts = BTreeMap::from_iter(event_counts.chain(probe_counts));
    let mut of_checks = BTreeMap::new();
    for (name, count) in extra_counts {
        if count > 0 || !of_checks.contains_key(&name) {
            of_checks.insert(name, count);
        }
    }
    counts.extend(of_checks);
    counts.retain(|_, count| *count > 0);
    counts
}

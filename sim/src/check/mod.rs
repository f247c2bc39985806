//! Checks: they read the stream of events and judge the run.
//!
//! A check sees evidence that a machine cannot forge: messages, records that became durable, calls and answers,
//! crashes, and true time. It also sees facts, which are only the machine's own claims. A check drops data that can no
//! longer influence its judgement, because runs can be long. The first failure of a property that is judged in this run
//! ends the run.

mod agreement;
pub(crate) mod assertions;
mod calls_answered;
pub mod cause;
mod clients_served;
pub mod common;
mod copyable_check;
mod curve;
mod event_name;
mod finding;
mod judge;
#[doc(hidden)]
pub mod lane;
mod layer_check;
pub mod leases;
pub mod linear;
mod linearizability;
#[doc(hidden)]
pub mod outside_parts;
pub mod planted_bugs;
#[doc(hidden)]
pub mod progress;
#[doc(hidden)]
pub mod promise;
mod property_counts;
mod recent_calls;
mod role_timeline;
mod rule;
mod still_cluster;
mod strict_linearizability;
mod sufficient_sets;
pub mod transactions;
mod view;

pub use agreement::Agreement;
pub use calls_answered::CallsAnswered;
pub use clients_served::ClientsServed;
pub use copyable_check::CopyableCheck;
pub use curve::Curve;
pub use event_name::EventName;
pub use finding::{
    Evidence, Finding, Highlight, HighlightKind, HighlightedFault, Property, PropertyKind,
};
pub use judge::Judge;
pub use lane::{Holder, HolderTerm, LanePeriod, ReportTable, RoleLane};
pub use layer_check::{LayerCheck, layer_event};
pub use linearizability::{
    CallOutcome, Linearizability, OperationDecoder, RequestedOperation, without_expected_results,
};
pub use planted_bugs::{BugExemption, PlantedBug};
pub use property_counts::PropertyCounts;
pub use recent_calls::RecentCalls;
pub use role_timeline::RoleTimeline;
pub use rule::{CheckRule, CopyableRule};
pub use still_cluster::StillCluster;
pub use strict_linearizability::StrictLinearizability;
pub use sufficient_sets::SufficientSets;
pub use view::View;
#[doc(hidden)]
pub use view::{ErasedCluster, TypedCluster};

use crate::check::cause::{Cause, QuotedLine};
use crate::cluster::CrashedStep;
use crate::cluster::clock::TrueTime;
use crate::cluster::event::{Event, EventKinds};
use interregnum_core::{Machine, NodeId, NodeSet, ProcessId, Span};
use progress::Progress;
use promise::{Demand, Promise};
use std::ops::{Deref, DerefMut};

/// A check of one or more properties of a system, as runs and searches use it. To write one, implement [`CheckRule`],
/// which also keeps the counts.
pub trait Check<M: Machine>: Send {
    /// Returns the kinds of events that the check needs. It is shown no others.
    fn interest(&self) -> EventKinds;

    /// Processes one event.
    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report);

    /// Returns true if the check needs [`Check::after_step`].
    fn watches_steps(&self) -> bool {
        false
    }

    /// Called after each step and each start of a process, if the process still runs. Searches do not call this, and
    /// refuse a check that needs it.
    fn after_step(&mut self, process: ProcessId, view: View<'_, M>, report: &mut Report) {
        let _ = (process, view, report);
    }

    /// Called in place of [`Check::after_step`] if the process has crashed in the step, after it had sent or written
    /// something. During this call, [`View::machine`] still returns its state.
    fn after_crashed_step(&mut self, step: CrashedStep, view: View<'_, M>, report: &mut Report) {
        let _ = (step, view, report);
    }

    /// Called once when the run has ended without a failure. Judges events that had to happen by a deadline.
    fn finish(&mut self, view: View<'_, M>, report: &mut Report) {
        let _ = (view, report);
    }

    /// Returns true if every event that must happen in the calm phase, the time after the faults, has happened. The run
    /// may end early once this is true for every check.
    fn settled(&self) -> bool {
        true
    }

    /// Returns true if the run must go on although the bounds of all properties are over. This is for a wait that few
    /// runs need. The check must limit that wait itself.
    fn needs_overtime(&self, now: TrueTime) -> bool {
        let _ = now;
        false
    }

    /// Returns the check's properties with their counts so far.
    fn tallies(&self) -> Vec<PropertyCounts>;

    /// Passes each of [`Check::tallies`] to `see`, in the same order. A search calls this twice in every step, so a
    /// check that is used in searches should not copy its tallies here.
    fn each_tally(&self, see: &mut dyn FnMut(&PropertyCounts)) {
        for counts in self.tallies() {
            see(&counts);
        }
    }

    /// Returns a failure that the check reports only in [`Check::finish`], because a worse one may follow from it. A
    /// search reports it if it finds no other failure. A run gives the violation the time of the event after which this
    /// method first returned it.
    fn held_back(&self) -> Option<&Failure> {
        None
    }

    /// Called if a failure that the user already knows has ended the run. Reports each violation that the events so far show,
    /// and that [`Check::finish`] would have reported. It must require nothing that could still have happened.
    fn judge_so_far(&mut self, view: View<'_, M>, report: &mut Report) {
        let _ = view;
        report.fail_on(self.held_back().cloned());
    }

    /// Returns additional counts.
    fn counts(&self) -> Vec<(&'static str, u64)> {
        Vec::new()
    }

    /// Returns the number of times that the rules of a planted bug have deviated so far. A trace asks after each event.
    #[doc(hidden)]
    fn deviation_count(&self) -> u64 {
        0
    }

    /// Returns the roles that should have a leader from the start. The check reports their leaders as [`Progress`].
    #[doc(hidden)]
    fn wanted_roles(&self) -> Vec<String> {
        Vec::new()
    }

    /// Called once when the measures end, so that the check can report the [`Progress`] that is still open.
    #[doc(hidden)]
    fn end_measures(&mut self, view: View<'_, M>, report: &mut Report) {
        let _ = (view, report);
    }

    /// Returns the holders of a role over time, for systems in which one process at a time holds a role.
    fn lanes(&self) -> Vec<RoleLane> {
        Vec::new()
    }

    /// Returns additional tables for the report.
    fn tables(&self) -> Vec<ReportTable> {
        Vec::new()
    }

    /// Returns values that change during the run, such as the loss of a training job. Reports draw them below the time
    /// line.
    fn curves(&self) -> Vec<Curve> {
        Vec::new()
    }

    /// Converts the check into one that can be copied, for exhaustive search. Returns `None` if this is impossible.
    fn branching(self: Box<Self>) -> Option<Box<dyn CopyableCheck<M>>> {
        None
    }
}

/// A failure: the property, its nodes, and the events that contradict each other.
///
/// The content is boxed. Checks nearly always return no failure, and that answer then fits into a register.
#[derive(Clone, Debug)]
pub struct Failure(Box<(FailureDetails, Vec<(Evidence, EventName)>)>);

/// The content of a [`Failure`].
#[derive(Clone, Debug)]
pub struct FailureDetails {
    /// The property that failed.
    pub property: &'static Property,
    /// `Violated`, or `InconsistentEvidence` if the machine's claims contradict the evidence.
    pub finding: Finding,
    /// A description in one sentence.
    pub what: String,
    /// The events that show the failure, oldest first.
    pub evidence: Vec<Evidence>,
    /// The nodes involved.
    pub nodes: NodeSet,
    pub(crate) cause: Cause,
    pub(crate) last_lines: Vec<QuotedLine>,
    pub(crate) values: Vec<String>,
    /// True if it counts although nodes differ in settings.
    pub(crate) is_certain: bool,
}

impl Failure {
    /// Creates a violation of `property`.
    #[cold]
    pub fn new(property: &'static Property, description: impl Into<String>) -> Self {
        let details = FailureDetails {
            property,
            finding: Finding::Violated,
            what: description.into(),
            evidence: Vec::new(),
            nodes: NodeSet::EMPTY,
            cause: Cause::Check,
            last_lines: Vec::new(),
            values: Vec::new(),
            is_certain: false,
        };
        Self(Box::new((details, Vec::new())))
    }

    /// Creates a violation of `property` whose cause gives its sentence.
    #[doc(hidden)]
    #[must_use]
    pub fn caused_by(property: &'static Property, cause: Cause) -> Self {
        let sentence = cause.describe(&|node| node.to_string());
        let mut failure = Self::new(property, sentence.unwrap_or_default());
        failure.cause = cause;
        failure
    }

    /// Adds the lines that a program has printed before the failure.
    #[doc(hidden)]
    #[must_use]
    pub fn with_last_lines(mut self, lines: Vec<QuotedLine>) -> Self {
        self.last_lines = lines;
        self
    }

    /// Names a value of a client that is lost or stale. The explanation follows it through the cluster.
    #[must_use]
    pub fn about_value(mut self, value: impl ToString) -> Self {
        self.values.push(value.to_string());
        self
    }

    /// Marks the failure as a claim that contradicts the messages or the disk.
    #[must_use]
    pub fn inconsistent(mut self) -> Self {
        self.finding = Finding::InconsistentEvidence;
        self
    }

    /// Adds evidence: at this time, this happened on `node`. An explanation shows it at the node's last step of that
    /// time.
    #[must_use]
    pub fn because(mut self, at: TrueTime, node: NodeId, event: impl Into<String>) -> Self {
        self.evidence.push(Evidence { at_ns: at.0, node: Some(node.0), what: event.into() });
        self.nodes.insert(node);
        self
    }

    /// Adds evidence, with the event that it is about. Unlike [`Failure::because`], this can name a client's event, and
    /// tells apart the processes of a node.
    #[must_use]
    pub fn because_of(mut self, event: EventName, what: impl Into<String>) -> Self {
        let node = event.process.map(|process| process.node);
        let evidence =
            Evidence { at_ns: event.at.0, node: node.map(|node| node.0), what: what.into() };
        self.nodes = self.nodes.union(node.into_iter().collect());
        self.evidence.push(evidence.clone());
        self.0.1.push((evidence, event));
        self
    }

    /// Returns the event of each piece of evidence. Checks may have reordered the evidence.
    pub(crate) fn named_events(&self) -> Vec<Option<EventName>> {
        let event_of = |evidence| self.0.1.iter().find(|(named, _)| named == evidence);
        self.evidence.iter().map(|evidence| Some(event_of(evidence)?.1)).collect()
    }

    /// Returns true if a liveness property failed: the run made no progress, but did nothing wrong.
    #[must_use]
    pub(crate) fn is_liveness_failure(&self) -> bool {
        self.property.kind == PropertyKind::Liveness
    }

    /// Returns the content.
    #[must_use]
    pub fn into_inner(self) -> FailureDetails {
        self.0.0
    }
}

impl Deref for Failure {
    type Target = FailureDetails;

    fn deref(&self) -> &FailureDetails {
        &self.0.0
    }
}

impl DerefMut for Failure {
    fn deref_mut(&mut self) -> &mut FailureDetails {
        &mut self.0.0
    }
}

/// A search or a test of a check may go on after a failure, and report one at each event.
const MAX_LATER_FAILURES: usize = 64;

/// A finding of a check that is no failure.
#[derive(Clone, Debug)]
pub(crate) enum Remark {
    Note(String),
    Excused(ExcusedWait),
    Untested(String),
    Suspicion(String),
    LoadNotCarried(String),
}

/// A wait that did not fail the run, although it outlasted its limit.
#[derive(Clone, Debug)]
pub(crate) struct ExcusedWait {
    pub(crate) property: &'static str,
    pub(crate) since: TrueTime,
    pub(crate) text: String,
    pub(crate) has_proof: bool,
}

/// Collects the findings of checks.
#[derive(Debug, Default)]
pub struct Report {
    pub(crate) failure: Option<Failure>,
    /// The failures after the first one. They count if the user knows that one already.
    pub(crate) later_failures: Vec<Failure>,
    /// A failure that counts only if the faults have not changed for a time, by default that of a recovery.
    pub(crate) failure_if_stable: Option<(Failure, Span)>,
    pub(crate) highlights: Vec<(Option<NodeId>, HighlightKind, String)>,
    /// `None` if nothing measures the facts, as in a search.
    pub(crate) progress: Option<Vec<(TrueTime, Progress)>>,
    /// `None` if nothing keeps the time, as in a search.
    pub(crate) demands: Option<Vec<(Promise, Demand)>>,
    pub(crate) remarks: Vec<Remark>,
    /// The properties that are not judged in this run.
    pub(crate) excused: Vec<&'static str>,
    /// The properties of liveness, if nodes differ in settings. Only a failure that is certain counts for them.
    pub(crate) doubted: Vec<&'static str>,
    /// Those of the `excused` and `doubted` properties that have failed since this list was last emptied.
    pub(crate) waived_properties: Vec<&'static str>,
    /// True if anything was reported since a run cleared this flag. A run tests it after nearly every event.
    pub(crate) has_findings: bool,
}

impl Report {
    /// Creates a report for a run in which these properties are not judged.
    #[must_use]
    pub fn excusing(excused: Vec<&'static str>) -> Self {
        Self { excused, ..Self::default() }
    }

    /// Reports a failure. The first failure of a judged property counts and ends the run.
    #[cold]
    pub fn fail(&mut self, failure: Failure) {
        self.has_findings = true;
        if self.waives(&failure) {
            self.waived_properties.push(failure.property.id);
        } else if self.failure.is_none() {
            self.failure = Some(failure);
        } else if self.later_failures.len() < MAX_LATER_FAILURES {
            self.later_failures.push(failure);
        }
    }

    pub(crate) fn waives(&self, failure: &Failure) -> bool {
        let id = failure.property.id;
        self.excused.contains(&id) || self.doubted.contains(&id) && !failure.is_certain
    }

    #[inline]
    pub(crate) fn fail_on(&mut self, failure: Option<Failure>) {
        if let Some(failure) = failure {
            self.fail(failure);
        }
    }

    /// Runs one more check of an event, unless the run has already failed. A failure of a property that is not judged
    /// does not stop the checks after it.
    #[inline]
    pub fn judge(&mut self, check: impl FnOnce() -> Option<Failure>) {
        if self.failure.is_none()
            && let Some(failure) = check()
        {
            self.fail(failure);
        }
    }

    /// Reports a failure that is allowed while faults change. It counts if enough nodes can serve and nothing has
    /// changed for `quiet_time`. That needs a system with a `service` property.
    pub fn fail_if_stable_for(&mut self, quiet_time: Span, failure: Failure) {
        self.has_findings = true;
        self.failure_if_stable.get_or_insert((failure, quiet_time));
    }

    /// Adds a note to the result, about something that the check has let pass. Summaries count the runs with each text,
    /// so the text should have no times or counts.
    pub fn note(&mut self, text: String) {
        self.remarks.push(Remark::Note(text));
    }

    /// Makes the run inconclusive, because the check has seen too little. A scenario still passes if most of its runs
    /// pass, and then shows the reason like a [note](Self::note).
    pub fn untested(&mut self, reason: String) {
        self.remarks.push(Remark::Untested(reason));
    }

    /// Makes the run inconclusive, because it looks like a failure that the check cannot prove. Unlike the reason of
    /// [`Self::untested`], that is no matter of chance, so one such run keeps a range of seeds from passing.
    pub fn suspect(&mut self, reason: String) {
        self.remarks.push(Remark::Suspicion(reason));
    }

    /// Returns the first failure, if there is one.
    #[must_use]
    pub const fn failure(&self) -> Option<&Failure> {
        self.failure.as_ref()
    }

    /// Returns true if a failure was reported.
    #[must_use]
    pub const fn has_failed(&self) -> bool {
        self.failure.is_some()
    }

    /// Marks an event on the timeline, such as a change of leader.
    pub fn highlight(
        &mut self,
        node: Option<NodeId>,
        kind: HighlightKind,
        description: impl Into<String>,
    ) {
        self.has_findings = true;
        self.highlights.push((node, kind, description.into()));
    }

    /// Reports a fact for the measures. It has happened at the time `at`, which may be earlier than the present event.
    #[doc(hidden)]
    pub fn progress(&mut self, at: TrueTime, fact: Progress) {
        if let Some(facts) = &mut self.progress {
            self.has_findings = true;
            facts.push((at, fact));
        }
    }

    /// Reports that the progress of a promise is due, or has come.
    #[doc(hidden)]
    pub fn demand(&mut self, promise: &Promise, demand: Demand) {
        if let Some(demands) = &mut self.demands {
            self.has_findings = true;
            demands.push((promise.clone(), demand));
        }
    }

    pub(crate) fn take_highlights(&mut self, now: TrueTime) -> impl Iterator<Item = Highlight> {
        self.highlights.drain(..).map(move |(node, kind, what)| Highlight {
            at_ns: now.0,
            node: node.map(|node| node.0),
            kind,
            what,
            fault: None,
        })
    }
}

/// Returns the result for a property at the end of a run.
#[must_use]
pub(crate) fn finding(counts: &PropertyCounts, failure: Option<&Failure>) -> Finding {
    match failure {
        Some(failure) if failure.property.id == counts.property.id => failure.finding,
        // The run failed because of another property, which failed first. It is unknown whether this property failed or
        // only the machines' claims about it.
        _ if counts.violated > 0 => Finding::Violated,
        _ if counts.undecided.is_some() => Finding::Unknown,
        _ if counts.exercised == 0 => Finding::NotExercised,
        _ => Finding::Held,
    }
}

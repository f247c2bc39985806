//! Checks V19 and V20: after the faults, the leader keeps its leadership, and every candidate learns of it.

use super::planted_bugs::Planted;
use super::properties::{V19, V20};
use interregnum_core::election::{DecreeService, ElectionProcess, Fact};
use interregnum_core::{Deadline, Layers, NodeId, NodeSet, ProcessId, Span};
use interregnum_sim::check::{Check, Failure, PropertyCounts, Report, View};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::cluster::seen::{Event, EventKind, EventKinds};

/// The latest report of a node that it leads.
#[derive(Clone, Copy, Debug)]
struct ReportedTerm {
    node: NodeId,
    period: u64,
    until: Deadline,
}

/// The check of V19 and V20.
#[derive(Debug)]
pub(super) struct SteadyLeaderCheck {
    renewal_counts: PropertyCounts,
    news_counts: PropertyCounts,
    bound: Span,
    /// True if a decision takes so little time that a leader can always renew its leadership.
    can_renew: bool,
    last_term: Option<ReportedTerm>,
    /// The healed nodes, and the time at which the faults ended. `None` before that, or if too few nodes are left.
    calm: Option<(NodeSet, TrueTime)>,
    /// The first period in which a node has led since the faults ended.
    first_period: Option<u64>,
    /// The time of the latest step in the calm phase that can have told a node of a period.
    last_step_at: TrueTime,
    /// The time after the faults since which all candidates know `first_period` or a later one.
    informed_after: Option<Span>,
}

impl SteadyLeaderCheck {
    /// Creates the check. `bound` is the time after the faults within which both properties must have become true.
    pub(super) const fn new(bound: Span, can_renew: bool) -> Self {
        let renewal_counts = PropertyCounts { bound: Some(bound), ..PropertyCounts::new(&V19) };
        let news_counts = PropertyCounts { bound: Some(bound), ..PropertyCounts::new(&V20) };
        Self {
            renewal_counts,
            news_counts,
            bound,
            can_renew,
            last_term: None,
            calm: None,
            first_period: None,
            last_step_at: TrueTime::ZERO,
            informed_after: None,
        }
    }

    /// Handles a node's report that it leads.
    fn on_leads<D: DecreeService>(
        &mut self,
        term: ReportedTerm,
        view: View<'_, ElectionProcess<D, Planted>>,
        report: &mut Report,
    ) {
        let previous = self.last_term.replace(term);
        let clock = view.local_time(term.node);
        let Some((_, calm_since)) = self.calm else { return };
        if term.until.is_passed(clock) {
            return;
        }
        self.first_period.get_or_insert(term.period);
        let is_renewal = previous.is_some_and(|previous| {
            previous.node == term.node
                && previous.period + 1 == term.period
                && !previous.until.is_passed(clock)
        });
        if is_renewal && self.renewal_counts.took.is_none() {
            self.renewal_counts.took = Some(view.now().since(calm_since));
            self.judge_renewal(view.now(), calm_since, report);
        }
    }

    /// Judges V19 at the first renewal after the faults, or at the end of a run without one.
    fn judge_renewal(&mut self, now: TrueTime, calm_since: TrueTime, report: &mut Report) {
        if !self.can_renew {
            return self.renewal_counts.checked();
        }
        self.renewal_counts.exercised(now);
        if self.renewal_counts.took.is_none_or(|took| took > self.bound) {
            self.renewal_counts.violated += 1;
            let took = now.since(calm_since);
            let summary = format!("in {took} after the faults, no leader has kept its leadership");
            report.fail(Failure::new(&V19, summary));
        }
    }

    /// Looks at the candidates between two steps. Fails the run if one has not learned of a new period although the
    /// bound of V20 has passed.
    fn watch_news<D: DecreeService>(
        &mut self,
        view: View<'_, ElectionProcess<D, Planted>>,
        report: &mut Report,
    ) {
        let (Some((healed, calm_since)), Some(first_period)) = (self.calm, self.first_period)
        else {
            return;
        };
        let is_informed = |node: &NodeId| match view.machine(ProcessId::main(*node)) {
            Some(ElectionProcess::Candidate(candidate)) => {
                candidate.latest().period >= first_period
            }
            _ => false,
        };
        // Without the number of its starts, a node does not look for new periods.
        let uninformed_nodes: NodeSet =
            healed.iter().filter(|node| view.knows_start(*node) && !is_informed(node)).collect();
        let took = view.now().since(calm_since);
        if uninformed_nodes.is_empty() {
            self.informed_after.get_or_insert(self.last_step_at.since(calm_since));
            return;
        }
        self.informed_after = None;
        if took >= self.bound {
            self.news_counts.exercised(view.now());
            self.news_counts.violated += 1;
            let summary = format!(
                "{took} after the faults, {uninformed_nodes} have not learned of period {first_period} or a later one"
            );
            report.fail(Failure::new(&V20, summary));
        }
    }

    /// Ends the wait of V20 if all candidates are informed.
    fn judge_news<D: DecreeService>(
        &mut self,
        view: View<'_, ElectionProcess<D, Planted>>,
        report: &mut Report,
    ) {
        self.watch_news(view, report);
        let (Some((healed, _)), Some(took)) = (self.calm, self.informed_after) else { return };
        self.news_counts.took = Some(took);
        // The leader knows its own period in any case.
        if healed.len() > 1 {
            self.news_counts.exercised(view.now());
        } else {
            self.news_counts.checked();
        }
    }

    fn must_renew(&self) -> bool {
        self.can_renew && self.calm.is_some() && self.renewal_counts.took.is_none()
    }

    const fn must_inform(&self) -> bool {
        self.calm.is_some() && self.news_counts.took.is_none() && self.news_counts.violated == 0
    }
}

impl<D: DecreeService> Check<ElectionProcess<D, Planted>> for SteadyLeaderCheck {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[
            EventKind::Fact,
            EventKind::Calm,
            EventKind::Answered,
            EventKind::Delivered,
            EventKind::Fired,
            EventKind::DiskDone,
        ])
    }

    fn observe(
        &mut self,
        event: &Event<'_, ElectionProcess<D, Planted>>,
        view: View<'_, ElectionProcess<D, Planted>>,
        report: &mut Report,
    ) {
        match *event {
            Event::Calm { core } => {
                self.calm = Some((core, view.now())).filter(|_| !core.is_empty())
            }
            Event::Fact { process, fact: &Layers::Upper(Fact::Leads { period, until }) } => {
                self.on_leads(ReportedTerm { node: process.node, period, until }, view, report);
            }
            // Each of these events comes just before its step.
            Event::Delivered { .. } | Event::Fired { .. } | Event::DiskDone { .. }
                if self.must_inform() =>
            {
                self.watch_news(view, report);
                self.last_step_at = view.now();
            }
            Event::Answered { .. } if self.must_inform() => self.judge_news(view, report),
            _ => {}
        }
    }

    fn finish(&mut self, view: View<'_, ElectionProcess<D, Planted>>, report: &mut Report) {
        // If no node leads at all, V11 fails.
        let (Some((_, calm_since)), Some(_)) = (self.calm, self.first_period) else { return };
        if self.must_inform() {
            self.judge_news(view, report);
        }
        if self.must_renew() {
            self.judge_renewal(view.now(), calm_since, report);
        }
    }

    fn settled(&self) -> bool {
        !self.must_renew() && !self.must_inform()
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.renewal_counts.clone(), self.news_counts.clone()]
    }
}

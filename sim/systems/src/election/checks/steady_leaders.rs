//! Checks V19 and V20: after the faults, the leader keeps its leadership, and every candidate learns of it. Also checks
//! the part of V11 that does not depend on clients: a node leads in time.

use crate::election::process::Process;
use crate::election::properties::{V11, V19, V20};
use interregnum_core::election::{DecreeService, ElectionProcess, Fact};
use interregnum_sim::check::promise::{Demand, Promise};
use interregnum_sim::prelude::*;

/// The latest report of a node that it leads.
#[derive(Clone, Copy, Debug)]
struct ReportedTerm {
    node: NodeId,
    period: u64,
    until: Deadline,
}

#[derive(Debug)]
pub(crate) struct SteadyLeaderCheck {
    bound: Span,
    /// The promises that a node leads after the faults, and that a leader then renews its leadership.
    first_leader: Promise,
    renewal: Promise,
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
    /// True once a leader has renewed its leadership after the faults.
    has_renewed: bool,
    /// True once V20 has held or failed.
    is_news_judged: bool,
}

impl SteadyLeaderCheck {
    /// Creates the check. `bound` is the time after the faults within which both properties must have become true.
    pub(crate) fn new(leader_bound: Span, bound: Span, can_renew: bool) -> Self {
        Self {
            bound,
            first_leader: Promise::new(&V11, leader_bound, |lapse| {
                format!("no node led within {} after the faults", lapse.limit)
            }),
            renewal: Promise::new(&V19, bound, |lapse| {
                format!("in {} after the faults, no leader has kept its leadership", lapse.waited)
            }),
            can_renew,
            last_term: None,
            calm: None,
            first_period: None,
            last_step_at: TrueTime::ZERO,
            informed_after: None,
            has_renewed: false,
            is_news_judged: false,
        }
    }

    /// Handles a node's report that it leads.
    fn on_leads<D: DecreeService>(
        &mut self,
        term: ReportedTerm,
        view: View<'_, Process<D>>,
        judge: &mut Judge,
    ) {
        let previous = self.last_term.replace(term);
        let clock = view.local_time(term.node);
        let Some((_, calm_since)) = self.calm else { return };
        if term.until.is_passed(clock) {
            return;
        }
        self.first_period.get_or_insert(term.period);
        judge.demand(&self.first_leader, Demand::Withdrawn);
        let is_renewal = previous.is_some_and(|previous| {
            previous.node == term.node
                && previous.period + 1 == term.period
                && !previous.until.is_passed(clock)
        });
        if is_renewal && !self.has_renewed {
            self.has_renewed = true;
            judge.took(&V19, view.now().since(calm_since));
            judge.exercised_if(&V19, self.can_renew);
            judge.demand(&self.renewal, Demand::Withdrawn);
        }
    }

    fn demand_progress(&self, judge: &mut Judge) {
        if self.calm.is_some() && self.first_period.is_none() {
            judge.demand(&self.first_leader, Demand::Stands);
        }
        if self.must_renew() {
            judge.demand(&self.renewal, Demand::Stands);
        }
    }

    /// Looks at the candidates between two steps. Fails the run if one has not learned of a new period although the
    /// bound of V20 has passed.
    fn watch_news<D: DecreeService>(&mut self, view: View<'_, Process<D>>, judge: &mut Judge) {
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
            judge.exercised(&V20);
            self.is_news_judged = true;
            let summary = format!(
                "{took} after the faults, {uninformed_nodes} have not learned of period {first_period} or a later one"
            );
            judge.fail(Failure::new(&V20, summary));
        }
    }

    /// Ends the wait of V20 if all candidates are informed.
    fn judge_news<D: DecreeService>(&mut self, view: View<'_, Process<D>>, judge: &mut Judge) {
        self.watch_news(view, judge);
        let (Some((healed, _)), Some(took)) = (self.calm, self.informed_after) else { return };
        self.is_news_judged = true;
        judge.took(&V20, took);
        // The leader knows its own period in any case.
        judge.exercised_if(&V20, healed.len() > 1);
    }

    fn must_renew(&self) -> bool {
        self.can_renew && self.calm.is_some() && !self.has_renewed
    }

    const fn must_inform(&self) -> bool {
        self.calm.is_some() && !self.is_news_judged
    }
}

impl<D: DecreeService> CheckRule<Process<D>> for SteadyLeaderCheck {
    const PROPERTIES: &[Property] = &[V11, V19, V20];
    const EVENTS: EventKinds = {
        use EventKind::*;
        EventKinds::of(&[Fact, Calm, Answered, Delivered, Fired, DiskDone])
    };

    fn bounds(&self) -> Vec<(Property, Span)> {
        vec![(V19, self.bound), (V20, self.bound)]
    }

    fn observe(
        &mut self,
        event: &Event<'_, Process<D>>,
        view: View<'_, Process<D>>,
        judge: &mut Judge,
    ) {
        self.demand_progress(judge);
        match *event {
            Event::Calm { healed } => {
                self.calm = (!healed.is_empty()).then_some((healed, view.now()));
                self.demand_progress(judge);
            }
            Event::Fact { process, fact: &Layers::Upper(Fact::Leads { period, until }) } => {
                self.on_leads(ReportedTerm { node: process.node, period, until }, view, judge);
            }
            // Each of these events comes just before its step.
            Event::Delivered { .. } | Event::Fired { .. } | Event::DiskDone { .. }
                if self.must_inform() =>
            {
                self.watch_news(view, judge);
                self.last_step_at = view.now();
            }
            Event::Answered { .. } if self.must_inform() => self.judge_news(view, judge),
            _ => {}
        }
    }

    fn finish(&mut self, view: View<'_, Process<D>>, judge: &mut Judge) {
        self.demand_progress(judge);
        if self.must_inform() {
            self.judge_news(view, judge);
        }
    }

    fn settled(&self) -> bool {
        !self.must_renew() && !self.must_inform()
    }
}

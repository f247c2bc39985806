//! Checks L7, F6 and a part of L6: when nodes ask for a period, how they number their attempts, and how long they may
//! lead after a request.

use crate::election::process::Process;
use crate::election::properties::{F6, L6, L7};
use interregnum_core::election::{Attempt, Decree, DecreeService, ElectionProcess, Fact, Record};
use interregnum_core::starts::{CountsStarts, StartNumber};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::Scenario;
use litemap::LiteMap;

#[derive(Clone, Copy, Debug)]
struct LatestRequest {
    period: u64,
    attempt: Attempt,
    at: TrueTime,
}

/// A node's latest report that it leads, until its own clock shows `until`.
#[derive(Clone, Copy, Debug)]
struct LatestTerm {
    period: u64,
    until: Deadline,
    at: TrueTime,
}

/// The first request of a node for a period in an attempt. If the period is decided in this attempt, the node may lead
/// until its clock shows `until`.
#[derive(Clone, Copy, Debug)]
struct FirstRequest {
    node: NodeId,
    period: u64,
    attempt: Attempt,
    until: Deadline,
    at: TrueTime,
}

#[derive(Debug, Default)]
pub(crate) struct RequestCheck {
    /// True if the run goes on after a failure of L7 or F6, because the scenario expects its consequence.
    holds_back: bool,
    requests: LiteMap<NodeId, LatestRequest>,
    terms: LiteMap<NodeId, LatestTerm>,
    /// The requests for periods that may still be decided.
    first_requests: Vec<FirstRequest>,
    /// The nodes whose latest term has not been compared with their request yet. At the time of the report, the node is
    /// in the middle of a step, so its decree is not visible.
    unjudged_terms: NodeSet,
    /// The number of starts in each of its two places on a node's disk.
    stored_numbers: LiteMap<NodeId, [StartNumber; 2]>,
}

impl RequestCheck {
    pub(crate) fn new(scenario: &Scenario) -> Self {
        let expects_consequence = matches!(scenario.expect.invariant.as_deref(), Some("L1" | "L6"));
        Self { holds_back: scenario.mutant.is_some() && expects_consequence, ..Self::default() }
    }

    fn report(&self, failure: Failure, judge: &mut Judge) {
        if self.holds_back { judge.hold_back(failure) } else { judge.fail(failure) }
    }

    /// Compares the time until which a node reports that it leads with its first request in the attempt that was
    /// decided. The agreed decree says which attempt that is.
    fn judge_terms<D: DecreeService>(&mut self, view: View<'_, Process<D>>, judge: &mut Judge) {
        for node in self.unjudged_terms.iter() {
            let Some(ElectionProcess::Candidate(candidate)) = view.machine(ProcessId::main(node))
            else {
                continue;
            };
            self.unjudged_terms.remove(node);
            let decree = candidate.latest();
            let Some(term) = self.terms.get(&node).filter(|term| term.period == decree.period)
            else {
                continue;
            };
            let is_decided = |request: &&FirstRequest| {
                (request.node, request.period, request.attempt)
                    == (node, decree.period, decree.attempt)
            };
            let end_of = |deadline: Deadline| deadline.remaining(LocalTime(0));
            judge.exercised(&L6);
            if let Some(request) = self.first_requests.iter().find(is_decided)
                && end_of(term.until) > end_of(request.until)
            {
                let excess = end_of(term.until) - end_of(request.until);
                let period = term.period;
                let summary = format!("{node} reports that it leads for {excess} too long");
                let failure = Failure::new(&L6, summary)
                    .because(request.at, node, format!("asks for period {period}"))
                    .because(term.at, node, format!("leads in period {period}"));
                judge.fail(failure);
            }
            self.first_requests
                .retain(|request| request.node != node || request.period > decree.period);
        }
    }

    /// Handles a node's report that it begins to ask for a period. No other node may lead in an earlier one.
    fn on_asks<D: DecreeService>(
        &mut self,
        process: ProcessId,
        decree: Decree,
        view: View<'_, Process<D>>,
        judge: &mut Judge,
    ) {
        let node = process.node;
        let Decree { period, attempt, .. } = decree;
        let now = view.now();
        let clock = view.local_time(node);
        self.forget_lost_requests(node, period, clock);
        if let Some(config) = view.config(process) {
            let until = Deadline::after(clock, config.terms.hold());
            self.first_requests.push(FirstRequest { node, period, attempt, until, at: now });
        }
        let request = LatestRequest { period, attempt, at: now };
        self.judge_attempt(request, node, judge);
        judge.exercised(&L7);
        let leader = self.terms.iter().find(|(leader, term)| {
            **leader != node
                && term.period < period
                && !term.until.is_passed(view.local_time(**leader))
        });
        if let Some((leader, term)) = leader.map(|(leader, term)| (*leader, *term)) {
            self.fail_early_request(leader, term, node, request, judge);
        }
    }

    /// Forgets the requests of `node` for periods before `period` that can no longer make it lead. A node asks for a
    /// period only after it has learned the owner of the one before, so it reports no earlier term after that. A term
    /// that it has already reported may still have to be compared with its request.
    fn forget_lost_requests(&mut self, node: NodeId, period: u64, clock: LocalTime) {
        if !self.unjudged_terms.contains(node) {
            self.first_requests.retain(|request| {
                request.node != node || request.period >= period || !request.until.is_passed(clock)
            });
        }
    }

    /// Handles a node's report that it leads. No other node may have asked for a later period.
    fn on_leads(&mut self, leader: NodeId, term: LatestTerm, clock: LocalTime, judge: &mut Judge) {
        self.terms.insert(leader, term);
        self.unjudged_terms.insert(leader);
        let early_request = self
            .requests
            .iter()
            .find(|(node, request)| **node != leader && request.period > term.period);
        if let Some((node, request)) = early_request.map(|(node, request)| (*node, *request))
            && !term.until.is_passed(clock)
        {
            self.fail_early_request(leader, term, node, request, judge);
        }
    }

    /// Judges the attempt number of a request. It must be new, and both copies of the number of starts must be durable.
    fn judge_attempt(&mut self, request: LatestRequest, node: NodeId, judge: &mut Judge) {
        let start = request.attempt.restart;
        let stored_numbers = self.stored_numbers.get(&node).copied().unwrap_or_default();
        if stored_numbers.iter().any(|stored| *stored < start) {
            let [first, second] = stored_numbers.map(|number| number.0);
            let summary =
                format!("{node} uses a number of starts that is not durable in two copies");
            let why = format!("is in start {}; the copies hold {first} and {second}", start.0);
            return self.report(Failure::new(&F6, summary).because(request.at, node, why), judge);
        }
        let Some(previous) = self.requests.insert(node, request) else { return };
        judge.exercised(&F6);
        if request.attempt > previous.attempt {
            return;
        }
        let describe = |LatestRequest { period, attempt, .. }: LatestRequest| {
            let Attempt { restart, number } = attempt;
            format!("asks for period {period} in attempt {number} of start {}", restart.0)
        };
        let summary = format!("{node} does not give its attempt a new number");
        let failure = Failure::new(&F6, summary)
            .because(previous.at, node, describe(previous))
            .because(request.at, node, describe(request));
        self.report(failure, judge);
    }

    /// Fails the run because `node` asks for a period while another node leads in an earlier one.
    fn fail_early_request(
        &mut self,
        leader: NodeId,
        term: LatestTerm,
        node: NodeId,
        request: LatestRequest,
        judge: &mut Judge,
    ) {
        let summary = format!(
            "{node} asks for period {}, although {leader} still leads in period {}",
            request.period, term.period
        );
        let failure = Failure::new(&L7, summary)
            .because(term.at, leader, format!("leads in period {}", term.period))
            .because(request.at, node, format!("asks for period {}", request.period));
        self.report(failure, judge);
    }
}

impl<D: DecreeService> CheckRule<Process<D>> for RequestCheck {
    const PROPERTIES: &[Property] = &[L7, F6, L6];
    const EVENTS: EventKinds = {
        use EventKind::*;
        EventKinds::of(&[Fact, Called, Durable, Crashed, Halted])
    };

    fn observe(
        &mut self,
        event: &Event<'_, Process<D>>,
        view: View<'_, Process<D>>,
        judge: &mut Judge,
    ) {
        if !self.unjudged_terms.is_empty() {
            self.judge_terms(view, judge);
        }
        match *event {
            Event::Durable { node, at: DiskPlace { volume, slot }, record, .. }
                if volume == <Process<D> as CountsStarts>::VOLUME =>
            {
                let stored_numbers = self.stored_numbers.entry(node).or_default();
                if let Layers::Upper(Record::Start(number)) = record
                    && let Ok(copy) = usize::try_from(slot.0)
                    && let Some(stored) = stored_numbers.get_mut(copy)
                {
                    *stored = *number;
                }
            }
            Event::Fact { process, fact: &Layers::Upper(Fact::Asks(decree)) } => {
                self.on_asks(process, decree, view, judge);
            }
            Event::Fact { process, fact: &Layers::Upper(Fact::Leads { period, until }) } => {
                let term = LatestTerm { period, until, at: view.now() };
                self.on_leads(process.node, term, view.local_time(process.node), judge);
            }
            // The attempts of the node's next start must still have new numbers.
            Event::Crashed { process, .. } | Event::Halted { process, .. }
                if process == ProcessId::main(process.node) =>
            {
                self.terms.remove(&process.node);
                self.unjudged_terms.remove(process.node);
                self.first_requests.retain(|request| request.node != process.node);
            }
            _ => {}
        }
    }
}

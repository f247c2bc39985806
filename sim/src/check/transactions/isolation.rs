//! The check of a run: it turns calls and replies into a history, and an anomaly into a failure.

use super::history::{Analysis, Step, TransactionHistory, TransactionId};
use super::model::IsolationModel;
use super::wording::Wording;
use crate::check::cause::Cause;
use crate::check::{Check, EventName, Failure, Property, PropertyCounts, Report, View};
use crate::cluster::clock::TrueTime;
use crate::cluster::event::{Client, Event, EventKind, EventKinds};
use interregnum_core::{CallId, Machine, NodeId, Span};
use std::collections::BTreeMap;

/// A run with fewer commits before its calm phase is inconclusive.
const MIN_COMMITS: usize = 10;

/// The functions that find the transactions in the calls and replies of a machine.
#[non_exhaustive]
pub struct TransactionDecoder<M: Machine> {
    /// Returns the steps of a call. A call without steps is no transaction.
    pub steps: fn(&M::Call) -> Vec<Step>,
    /// Returns one list for each read, or `None` if the reply does not say that the transaction has committed.
    pub reads: fn(&M::Reply) -> Option<Vec<Vec<u64>>>,
    /// Returns true if the reply promises that the transaction has no effect, now or later.
    pub is_refusal: fn(&M::Reply) -> bool,
    /// Returns the node to which a reply sends its client. Such a reply is a refusal, too.
    pub redirect: fn(&M::Reply) -> Option<NodeId>,
    /// Returns false for a call that the client makes outside of its session, such as a read from a certain replica.
    pub is_in_session: fn(&M::Call) -> bool,
}

/// Checks that the transactions of a run satisfy a model.
///
/// A client may repeat its latest transaction until it has a result. All attempts then count as one transaction, which may take
/// effect once. A session has the transactions of one client at one node, until an outcome is unknown or that node restarts.
/// The restart of any node ends the sessions of local clients.
pub struct Isolation<M: Machine> {
    decoder: TransactionDecoder<M>,
    recorder: Recorder,
}

/// The part of the check that does not depend on the machine, and so is compiled once.
struct Recorder {
    counts: PropertyCounts,
    model: IsolationModel,
    has_local_clients: bool,
    history: TransactionHistory,
    /// These have the indexes of their transactions.
    requests: Vec<Request>,
    open: BTreeMap<CallId, TransactionId>,
    latest: BTreeMap<Client, TransactionId>,
    sessions: BTreeMap<(Client, NodeId), u64>,
    session_count: u64,
    /// The number of commits at which the history is judged next. It grows by half each time, so the total cost stays linear.
    next_verdict: usize,
    /// The number of commits before the calm phase, once that has begun.
    early_commit_count: Option<usize>,
    /// True if two transactions have been under way at once before the calm phase.
    has_overlap: bool,
}

struct Request {
    client: Client,
    node: NodeId,
    is_in_session: bool,
    began: TrueTime,
    /// The reply that has decided the outcome, or else the call.
    event: EventName,
    /// The number of attempts that were not refused.
    attempt_count: u32,
}

enum Answer {
    Committed(Vec<Vec<u64>>),
    Refused,
    Unknown,
}

impl<M: Machine> TransactionDecoder<M> {
    /// Takes the first fields in their order. All calls are in sessions.
    #[must_use]
    pub const fn new(
        steps: fn(&M::Call) -> Vec<Step>,
        reads: fn(&M::Reply) -> Option<Vec<Vec<u64>>>,
        is_refusal: fn(&M::Reply) -> bool,
    ) -> Self {
        Self { steps, reads, is_refusal, redirect: |_| None, is_in_session: |_| true }
    }
}

impl<M: Machine> Isolation<M> {
    /// Creates the check. If each client sits at a node of its own, failures name that node.
    #[must_use]
    pub fn new(
        property: &'static Property,
        model: IsolationModel,
        decoder: TransactionDecoder<M>,
        has_local_clients: bool,
    ) -> Self {
        let recorder = Recorder {
            counts: PropertyCounts::new(property),
            model,
            has_local_clients,
            history: TransactionHistory::default(),
            requests: Vec::new(),
            open: BTreeMap::new(),
            latest: BTreeMap::new(),
            sessions: BTreeMap::new(),
            session_count: 0,
            next_verdict: MIN_COMMITS,
            early_commit_count: None,
            has_overlap: false,
        };
        Self { decoder, recorder }
    }
}

impl<M: Machine> Check<M> for Isolation<M> {
    fn interest(&self) -> EventKinds {
        use EventKind::{Answered, Asked, Booted, Calm, Crashed, Halted};
        EventKinds::of(&[Asked, Answered, Booted, Calm, Crashed, Halted])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        let name = EventName::of(event, view.now());
        match *event {
            Event::Asked { client, id, to, call } => {
                let name = EventName::of_client(EventKind::Asked, client, view.now());
                let request = Request {
                    client,
                    node: to.node,
                    is_in_session: (self.decoder.is_in_session)(call),
                    began: name.at,
                    event: name,
                    attempt_count: 0,
                };
                self.recorder.on_call(id, request, (self.decoder.steps)(call));
            }
            Event::Answered { id, reply, .. } => {
                let answer = match (self.decoder.reads)(reply) {
                    Some(reads) => Answer::Committed(reads),
                    None if (self.decoder.is_refusal)(reply) => Answer::Refused,
                    None if (self.decoder.redirect)(reply).is_some() => Answer::Refused,
                    None => Answer::Unknown,
                };
                self.recorder.on_answer(id, answer, name, report);
            }
            Event::Booted { process, .. }
            | Event::Crashed { process, .. }
            | Event::Halted { process, .. } => {
                self.recorder.end_sessions_at(process.node);
            }
            Event::Calm { .. } => {
                self.recorder.early_commit_count = Some(self.recorder.history.commits.len());
            }
            _ => {}
        }
    }

    fn judge_so_far(&mut self, _: View<'_, M>, report: &mut Report) {
        self.recorder.judge(&Analysis::of(&self.recorder.history), report);
    }

    fn finish(&mut self, _: View<'_, M>, report: &mut Report) {
        self.recorder.finish(report);
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.recorder.counts.clone()]
    }
}

impl Recorder {
    fn on_call(&mut self, call: CallId, request: Request, steps: Vec<Step>) {
        if steps.is_empty() {
            return;
        }
        let client = request.client;
        let id = match self.latest.get(&client) {
            Some(&latest) if self.is_repeated(latest, &steps) => {
                // Any attempt may take effect, at any of their nodes. So it belongs to no session.
                self.session_count += 1;
                self.history.retry(latest, self.session_count);
                latest
            }
            _ => self.begin(request, steps),
        };
        self.requests[id.0].attempt_count += 1;
        self.latest.insert(client, id);
        self.open.insert(call, id);
    }

    /// Two transactions that only read can have the same steps by chance.
    fn is_repeated(&self, id: TransactionId, steps: &[Step]) -> bool {
        let transaction = self.history.get(id);
        transaction.steps == steps
            && transaction.read_count() < steps.len()
            && !transaction.is_committed()
    }

    fn begin(&mut self, request: Request, steps: Vec<Step>) -> TransactionId {
        if let Some(&latest) = self.latest.get(&request.client) {
            let previous = self.history.get(latest);
            // After an unknown outcome, a client mostly has a new connection.
            if !previous.is_committed() && !previous.is_aborted() {
                self.sessions.remove(&(request.client, self.requests[latest.0].node));
            }
        }
        self.session_count += 1;
        let mut session = self.session_count;
        if request.is_in_session {
            session = *self.sessions.entry((request.client, request.node)).or_insert(session);
        } else {
            // The client may stay with the other server.
            self.sessions.remove(&(request.client, request.node));
        }
        self.requests.push(request);
        self.history.begin(session, steps)
    }

    /// A local client may be connected to any other node.
    fn end_sessions_at(&mut self, node: NodeId) {
        self.sessions.retain(|(_, own), _| *own != node && !self.has_local_clients);
    }

    fn on_answer(&mut self, call: CallId, answer: Answer, event: EventName, report: &mut Report) {
        let Some(id) = self.open.remove(&call) else { return };
        let transaction = self.history.get(id);
        let has_met_other = self.history.commits.len() > transaction.earlier_commits;
        self.has_overlap |= has_met_other && self.early_commit_count.is_none();
        let request = &mut self.requests[id.0];
        match answer {
            _ if transaction.is_committed() => {}
            Answer::Committed(reads) if reads.len() != transaction.read_count() => {
                let text = format!(
                    "a reply does not have one list for each read; found {}, expected {}",
                    reads.len(),
                    transaction.read_count()
                );
                report.fail(self.counts.violation(text).because_of(event, "the wrong reply"));
            }
            Answer::Committed(reads) => {
                request.event = event;
                self.counts.exercised_if(reads.iter().any(|list| !list.is_empty()), event.at);
                self.history.commit(id, reads);
                // An early verdict ends a failing run early, which shortens its story and its reduction.
                if self.history.commits.len() >= self.next_verdict {
                    self.next_verdict += self.next_verdict / 2;
                    self.judge(&Analysis::of(&self.history), report);
                }
            }
            Answer::Refused => {
                request.attempt_count -= 1;
                if request.attempt_count == 0 {
                    request.event = event;
                    self.history.abort(id);
                }
            }
            Answer::Unknown => {}
        }
    }

    fn finish(&mut self, report: &mut Report) {
        let analysis = Analysis::of(&self.history);
        self.judge(&analysis, report);
        let commit_count = self.early_commit_count.unwrap_or(self.history.commits.len());
        if analysis.has_repeated_elements() {
            report.suspect(
                "two steps append the same element to one key, so reads show no order".to_owned(),
            );
        } else if commit_count < MIN_COMMITS {
            report.untested(format!(
                "fewer than {MIN_COMMITS} transactions have committed before the calm phase"
            ));
        } else if !self.has_overlap && self.latest.len() > 1 {
            report.untested("no two transactions have overlapped before the calm phase".to_owned());
        } else if !analysis.has_conflicts() {
            report.untested("no two transactions have had a conflict on a key".to_owned());
        }
    }

    fn judge(&mut self, analysis: &Analysis, report: &mut Report) {
        if analysis.has_repeated_elements() {
            return;
        }
        let anomalies = analysis.anomalies(&self.history, self.model);
        let Some(anomaly) = anomalies.first() else { return };
        let wording = Wording::new(&self.history, anomaly);
        let satisfied = analysis.strongest_models(&self.history);
        let mut failure = self.counts.violation(wording.sentence(self.model, &satisfied));
        let edges = wording.cycle();
        if !edges.is_empty() {
            failure.cause = Cause::Cycle { edges };
        }
        report.fail(self.with_evidence(failure, &wording));
    }

    fn with_evidence(&self, mut failure: Failure, wording: &Wording<'_>) -> Failure {
        let mut involved = wording.involved.clone();
        involved.sort_by_key(|id| self.requests[id.0].event.at);
        for id in involved {
            let Request { client, node, began, event, .. } = self.requests[id.0];
            let owner = if self.has_local_clients {
                node.to_string()
            } else {
                format!("client {}", client.0)
            };
            let mut end = wording.describe_end(id).to_owned();
            if event.at > began {
                let millis = event.at.since(began).as_nanos().div_ceil(1_000_000);
                end += &format!(" after {}", Span::millis(millis));
            }
            let text = format!(
                "{} of {owner} {end}: it {}",
                wording.name_of(id),
                wording.describe_steps(id)
            );
            failure = failure.because_of(event, text);
        }
        failure
    }
}

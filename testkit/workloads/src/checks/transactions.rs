//! The checks of `txn-list-append`.
//!
//! A model without real time lets a read be as stale as it likes, and so never notices a lost append. That needs a check of its
//! own: each server must return each key whole after the faults.

use super::{Calm, Exchange, OpenRequests};
use crate::load::{Callers, Load};
use crate::protocol::{Reply, Request};
use crate::transactions::UnreadKeys;
use interregnum_sim::check::EventName;
use interregnum_sim::check::transactions::{Isolation, IsolationModel, TransactionDecoder};
use interregnum_sim::prelude::*;
use std::collections::BTreeMap;

pub(super) const ISOLATED: Property = Property::invariant(
    "W14",
    "transactions are isolated",
    "the reads of the committed transactions show no anomaly that `workload.model` forbids",
);
pub(super) const DURABLE: Property = Property::invariant(
    "W15",
    "no acknowledged append is lost",
    "within `settings.recovery` after the faults, each healed node that answers reads returns each element that was \
     acknowledged until the store had recovered",
);

pub(super) fn checks<M: Machine<Call = Request, Reply = Reply>>(
    load: &Load,
    callers: Callers,
    recovery: Span,
) -> Vec<Box<dyn Check<M>>> {
    let steps_of = |request: &Request| match request {
        Request::Txn(transaction) | Request::TxnFrom { transaction, .. } => transaction.steps(),
        _ => Vec::new(),
    };
    let reads_of = |reply: &Reply| match reply {
        Reply::TxnOk { reads, .. } => Some(reads.clone()),
        _ => None,
    };
    let mut decoder = TransactionDecoder::<M>::new(steps_of, reads_of, Reply::is_refusal);
    decoder.is_in_session = |request| request.server().is_none();
    let isolation = Isolation::new(&ISOLATED, load.model, decoder, callers.are_local());
    let appends = Appends {
        callers,
        recovery,
        requests: OpenRequests::default(),
        calm: None,
        model: load.model,
        unread: UnreadKeys::new(load.model),
        commits: BTreeMap::new(),
        has_doubt: false,
    };
    vec![appends.into_check(), Box::new(isolation)]
}

struct Appends {
    callers: Callers,
    recovery: Span,
    requests: OpenRequests,
    calm: Option<Calm>,
    model: IsolationModel,
    unread: UnreadKeys,
    /// For each element that must be read, the reply that has shown its commit.
    commits: BTreeMap<u64, Commit>,
    /// True if a late read has lacked an element, but may have come from a server that is not healed.
    has_doubt: bool,
}

struct Commit {
    node: NodeId,
    at: TrueTime,
    event: EventName,
    /// True if the reply is a read of an element of the transaction, whose own outcome is unknown.
    is_inferred: bool,
}

impl Appends {
    fn on_reply(&mut self, exchange: &Exchange<'_>, judge: &mut Judge) {
        let source = exchange.server.unwrap_or(exchange.node);
        let is_healed = self.calm.is_none_or(|calm| calm.healed.contains(source));
        if !is_healed && !exchange.reply.is_update() {
            return;
        }
        let news = self.unread.on_reply(exchange.id, source, exchange.reply);
        for element in news.elements {
            let Exchange { node, event, .. } = *exchange;
            let commit = Commit { node, at: judge.now(), event, is_inferred: news.is_final_read };
            self.commits.insert(element, commit);
        }
        if let Reply::TxnOk { steps, reads } = exchange.reply
            && news.is_final_read
        {
            for (step, list) in steps.iter().zip(reads) {
                self.judge_read(exchange, step.key(), list, judge);
            }
        }
    }

    fn judge_read(&mut self, read: &Exchange<'_>, key: u64, list: &[u64], judge: &mut Judge) {
        let Some(calm) = self.calm else { return };
        judge.exercised_if(&DURABLE, !self.unread.missing_in(key, &[]).is_empty());
        for element in self.unread.missing_in(key, list) {
            // A replica may lag for the whole time of the recovery.
            if read.asked_at < self.commits[&element].at.max(calm.since).after(self.recovery) {
                continue;
            }
            let may_be_unhealed = self.callers.are_local() && calm.has_unhealed_servers;
            if !may_be_unhealed || !self.unread.has_any_node_returned(key) {
                return judge.fail(self.loss(read, key, element, calm));
            }
            self.has_doubt = true;
        }
    }

    fn loss(&self, read: &Exchange<'_>, key: u64, element: u64, calm: Calm) -> Failure {
        let waited = read.asked_at.since(calm.since);
        let mut reader = read.node.to_string();
        if let Some(server) = read.server {
            reader += &format!(" that prefers {server}");
        }
        let lack = format!("a read of {reader} lacks {element} in key {key}");
        let commit = &self.commits[&element];
        let witness = if commit.is_inferred {
            format!(
                "{} reads a part of the transaction that appends {element} to key {key}",
                commit.node
            )
        } else {
            format!("{} has acknowledged the append of {element} to key {key}", commit.node)
        };
        Failure::new(
            &DURABLE,
            format!("a committed append is lost; {waited} after the faults, {lack}"),
        )
        .because_of(commit.event, witness)
        .because_of(read.event, lack)
        .about_value(element)
    }
}

impl<M: Machine<Call = Request, Reply = Reply>> CheckRule<M> for Appends {
    const PROPERTIES: &[Property] = &[DURABLE];
    const EVENTS: EventKinds = OpenRequests::EVENTS.union(EventKinds::of(&[EventKind::Calm]));

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, judge: &mut Judge) {
        if let Some(calm) = Calm::begun_by(event, view, self.callers) {
            self.calm = Some(calm);
        }
        if let Event::Asked { id, call, .. } = *event
            && let Request::Txn(transaction) = call.without_server()
        {
            self.unread.on_request(id, transaction.steps(), self.calm.is_some());
        }
        if let Some(exchange) = self.requests.follow(event, view.now()) {
            self.on_reply(&exchange, judge);
        }
    }

    fn settled(&self) -> bool {
        self.unread.is_complete()
    }

    /// The last append before the final reads may take the time of one recovery, and its replicas that of another.
    fn needs_overtime(&self, now: TrueTime) -> bool {
        let is_in_time =
            self.calm.is_some_and(|calm| now.since(calm.since) < self.recovery.times(3));
        is_in_time && self.unread.has_recovered() && !self.unread.is_complete() && !self.has_doubt
    }

    fn finish(&mut self, _: View<'_, M>, judge: &mut Judge) {
        if self.model != IsolationModel::default() {
            judge.note(format!("the transactions were checked only for `{}`", self.model.name()));
        }
        if self.calm.is_none() || self.unread.is_complete() {
            return;
        }
        if self.has_doubt {
            let reason = "some reads lack acknowledged appends, but they may come from a server that is not healed";
            judge.untested(reason.to_owned());
        } else {
            judge.suspect("a node has not returned all keys after the faults".to_owned());
        }
    }
}

//! Draining a node, even one that is down.
//!
//! All nodes that answer store the order. A node that was down has lost its session, so it asks the others for their orders
//! at the beginning of each session, before it lets a program start.

use super::state::Shared;
use crate::election::{beat, duration};
use crate::protocol::{DrainOrder, NodeReport, NodeState, PeerRequest, Response};
use crate::{log, peers};
use interregnum_core::leadership::SessionId;
use interregnum_core::{NodeId, NodeSet};
use interregnum_host::now;
use std::collections::BTreeMap;
use std::thread;
use std::time::UNIX_EPOCH;

impl Shared {
    /// Stores the orders that are newer than the known ones, and follows that for this node.
    pub(super) fn keep_orders(&self, orders: BTreeMap<String, DrainOrder>) -> Result<(), String> {
        let (mut state, mut has_changed) = (self.lock(), false);
        let file = &mut state.programs.file;
        for (name, order) in orders {
            if file.drain_orders.get(&name) < Some(&order) {
                let text = if order.is_drained { "is drained" } else { "is no longer drained" };
                log::event(format!("node {name} {text}"));
                if name == self.own.name {
                    file.is_drained = order.is_drained;
                }
                file.drain_orders.insert(name, order);
                has_changed = true;
            }
        }
        self.publish(&mut state);
        drop(state);
        if has_changed { self.save().map_err(|failure| failure.message) } else { Ok(()) }
    }

    /// Returns an order that replaces the known one. The wall clock decides between orders that do not know of each other,
    /// as when a node was drained while it was cut off.
    pub(super) fn next_order(&self, name: &str, is_drained: bool) -> DrainOrder {
        let known =
            self.lock().programs.file.drain_orders.get(name).map_or(0, |known| known.version);
        let millis =
            u64::try_from(UNIX_EPOCH.elapsed().unwrap_or_default().as_millis()).unwrap_or(0);
        DrainOrder { version: millis.max(known + 1), is_drained }
    }

    /// Sends a request to each other node that may be up, and to `target`. Keeps the orders in the answers.
    fn exchange_orders(
        &self,
        target: Option<NodeId>,
        request: impl Fn(NodeId) -> PeerRequest,
    ) -> Result<BTreeMap<NodeId, NodeReport>, String> {
        // A node that has just opened its session may see those as down that have started together with it.
        let may_answer = |node: &NodeId| {
            target.is_none_or(|target| target == *node)
                || self.lock().table.node_state(*node, now()) != NodeState::Down
        };
        let roster = self.roster();
        let nodes = roster.members().iter().filter(|node| *node != self.node).filter(may_answer);
        let reports = peers::ask(self.sender(), &roster, nodes, request);
        let mut orders = reports.values().filter_map(|report| report.drain_orders.clone());
        orders.try_for_each(|orders| self.keep_orders(orders))?;
        Ok(reports)
    }

    /// Returns true if this node and those that have answered are a majority.
    fn is_majority(&self, reports: &BTreeMap<NodeId, NodeReport>) -> bool {
        let nodes: NodeSet = reports.keys().copied().chain([self.node]).collect();
        nodes.is_majority_of(self.roster().members())
    }

    /// Asks for the orders that this node has missed before a session, until a majority has answered or the session is over.
    ///
    /// After one term, programs may start anyway. Otherwise, a node that reaches only the log's leader would win roles and
    /// never use them.
    pub(super) fn learn_orders(&self, session: SessionId) {
        let (started_at, term) = (now(), self.cluster.settings.term);
        // The table of a removed node stays as it was.
        while self.exclusion().is_none()
            && self.lock().table.open_session(self.node).is_some_and(|open| open.id == session)
        {
            let reports = self.exchange_orders(None, |_| PeerRequest::Report);
            let is_informed = reports.is_ok_and(|reports| self.is_majority(&reports));
            if is_informed || now().since(started_at) > term {
                let mut state = self.lock();
                state.informed_session = state.informed_session.max(Some(session));
            }
            if is_informed {
                return;
            }
            thread::sleep(duration(beat(term)));
        }
    }

    /// Carries out an operator's request.
    pub(super) fn drain(&self, name: &str, is_drained: bool) -> Result<Response, String> {
        self.exclusion().map_or(Ok(()), Err)?;
        let target = self.roster().find(name).map_err(|failure| failure.message)?;
        let reports = self.exchange_orders(Some(target), |_| PeerRequest::Report)?;
        if target != self.node && !reports.contains_key(&target) && !self.is_majority(&reports) {
            return Err(format!("neither node {name} nor a majority of the nodes answers"));
        }
        let order = self.next_order(name, is_drained);
        // An older service knows no versions. After its upgrade, a stored order could replace a later one. So none is
        // stored for it, unless there is one to replace.
        let is_old = reports.get(&target).is_some_and(|report| report.drain_orders.is_none());
        let is_stored = !is_old || self.lock().programs.file.drain_orders.contains_key(name);
        let orders = BTreeMap::from_iter(is_stored.then(|| (name.to_owned(), order)));
        self.keep_orders(orders.clone())?;
        let reports = self.exchange_orders(Some(target), |node| match node == target {
            true => PeerRequest::Drain { is_drained, version: Some(order.version) },
            false => PeerRequest::KeepOrders(orders.clone()),
        })?;
        if target == self.node || reports.contains_key(&target) {
            Ok(Response::Accepted)
        } else if !self.is_majority(&reports) {
            Err(format!(
                "node {name} does not answer, and no majority has stored the order; earlier releases cannot"
            ))
        } else if self.lock().table.node_state(target, now()) == NodeState::Down {
            Ok(Response::Accepted)
        } else {
            Ok(Response::Pending {
                reason: format!("node {name} does not answer, and its term is not over"),
            })
        }
    }
}

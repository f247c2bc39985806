//! Draining a node, even one that is down.
//!
//! All nodes that answer store the order. A node that was down has lost its session, so it asks the others for their orders
//! at the beginning of each session, before it lets a program start.

use super::state::Shared;
use crate::election::{beat, duration};
use crate::log;
use crate::peers::{self, Answers, PeerError};
use crate::protocol::{DrainOrder, NodeState, PeerRequest, Response, wall_clock_ms};
use interregnum_core::leadership::SessionId;
use interregnum_core::{NodeId, NodeSet};
use interregnum_host::now;
use std::collections::BTreeMap;
use std::thread;

/// The least distance between the version of an order that a majority confirms and that of the order before it. The versions
/// in between are for the orders that a node gets while it is cut off.
const VERSION_GAP: u64 = 60_000;

impl Shared {
    /// Stores the orders that are newer than the known ones, and follows that for this node even if that fails.
    pub(super) fn keep_orders(&self, orders: BTreeMap<String, DrainOrder>) -> Result<(), String> {
        let mut state = self.lock();
        let mut has_changed = false;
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
        let must_save = has_changed || state.is_unsaved;
        drop(state);
        if must_save { self.save().map_err(|failure| failure.message) } else { Ok(()) }
    }

    /// Returns an order that replaces the known one. `has_majority` is true if a majority has just reported its orders.
    ///
    /// Such an order outranks all that a majority has stored, and also those that a minority has added to them.
    pub(super) fn next_order(
        &self,
        name: &str,
        is_drained: bool,
        has_majority: bool,
    ) -> DrainOrder {
        let known =
            self.lock().programs.file.drain_orders.get(name).map_or(0, |known| known.version);
        let version = if has_majority {
            // A service of an earlier release takes the version from its wall clock, even while it is cut off.
            wall_clock_ms().max(known + VERSION_GAP)
        } else {
            known + 1
        };
        DrainOrder { version, is_drained }
    }

    /// Fails if a newer order says the opposite.
    fn require_current(&self, name: &str, order: DrainOrder) -> Result<(), String> {
        match self.lock().programs.file.drain_orders.get(name) {
            Some(known) if *known > order && known.is_drained != order.is_drained => {
                Err(replaced(name))
            }
            _ => Ok(()),
        }
    }

    /// Sends a request to each other node that may be up, and to `target`. Keeps the orders in the answers.
    fn exchange_orders(
        &self,
        target: Option<NodeId>,
        request: impl Fn(NodeId) -> PeerRequest,
    ) -> Answers<NodeId> {
        // A node that has just opened its session may see those as down that have started together with it.
        let may_answer = |node: &NodeId| {
            target.is_none_or(|target| target == *node)
                || self.lock().table.node_state(*node, now()) != NodeState::Down
        };
        let roster = self.roster();
        let nodes = roster.members().iter().filter(|node| *node != self.node).filter(may_answer);
        let answers = peers::ask(self.sender(), &roster, nodes, request);
        let orders = answers.reports.values().filter_map(|report| report.drain_orders.clone());
        // Their senders have stored them, and a failed save is logged and repeated.
        for orders in orders {
            drop(self.keep_orders(orders));
        }
        answers
    }

    /// Returns true if this node and those that have answered are a majority.
    fn is_majority(&self, answers: &Answers<NodeId>) -> bool {
        let nodes: NodeSet = answers.reports.keys().copied().chain([self.node]).collect();
        nodes.is_majority_of(self.roster().members())
    }

    /// Asks for the orders that this node has missed before a session, until a majority has answered or the session is over.
    ///
    /// A node that reaches only the log's leader would win roles and never use them. So after one term without a majority
    /// of answers, its programs stop waiting for their roles.
    pub(super) fn learn_orders(&self, session: SessionId) {
        let started_at = now();
        let term = self.cluster.settings.term;
        // The table of a removed node stays as it was.
        while self.exclusion().is_none()
            && self.lock().table.open_session(self.node).is_some_and(|open| open.id == session)
        {
            let is_informed =
                self.is_majority(&self.exchange_orders(None, |_| PeerRequest::Report));
            let mut state = self.lock();
            if is_informed {
                state.informed_session = state.informed_session.max(Some(session));
                return self.publish(&mut state);
            }
            if now().since(started_at) > term {
                state.uninformed_session = state.uninformed_session.max(Some(session));
                self.publish(&mut state);
            }
            drop(state);
            thread::sleep(duration(beat(term)));
        }
    }

    /// Carries out an operator's request. A repeated one has its `order` already.
    pub(super) fn drain(
        &self,
        name: &str,
        is_drained: bool,
        order: Option<DrainOrder>,
    ) -> Result<Response, String> {
        self.exclusion().map_or(Ok(()), Err)?;
        let target = self.roster().find(name).map_err(|failure| failure.message)?;
        let answers = self.exchange_orders(Some(target), |_| PeerRequest::Report);
        let is_absent = target != self.node && !answers.reports.contains_key(&target);
        if is_absent && !self.is_majority(&answers) {
            let reason = format!(
                "neither node {name} nor a majority of the nodes answers{}",
                answers.reasons()
            );
            // While the log grows, a majority runs, and only its answers were lost.
            let has_majority = self.lock().table.has_majority(now());
            return if has_majority {
                Ok(Response::Pending { reason, order })
            } else {
                Err(reason)
            };
        }
        let order =
            order.unwrap_or_else(|| self.next_order(name, is_drained, self.is_majority(&answers)));
        self.require_current(name, order)?;
        // An older service knows no versions. After its upgrade, a stored order could replace a later one. So none is
        // stored for it, unless there is one to replace.
        let is_old =
            answers.reports.get(&target).is_some_and(|report| report.drain_orders.is_none());
        let is_stored = !is_old || self.lock().programs.file.drain_orders.contains_key(name);
        let orders = BTreeMap::from_iter(is_stored.then(|| (name.to_owned(), order)));
        let own_error = self.keep_orders(orders.clone()).err();
        // An order with a name does no harm if the address has passed to another node.
        let mut answers =
            self.exchange_orders(Some(target), |node| match node == target && is_old {
                true => PeerRequest::Drain { is_drained, version: Some(order.version) },
                false => PeerRequest::KeepOrders(orders.clone()),
            });
        if is_absent && let Some(error) = answers.errors.get_mut(&target) {
            // The words may be those of a spare at the node's address.
            *error = PeerError::Unreached(error.to_string());
        }
        match own_error {
            Some(reason) => drop(answers.errors.insert(self.node, PeerError::Failed(reason))),
            None => drop(answers.reports.insert(self.node, self.report())),
        }
        self.require_current(name, order)?;
        self.conclude_drain(target, order, &answers)
    }

    /// `answers` are those to the order, including this node's.
    fn conclude_drain(
        &self,
        target: NodeId,
        order @ DrainOrder { is_drained, .. }: DrainOrder,
        answers: &Answers<NodeId>,
    ) -> Result<Response, String> {
        let name = self.name(target);
        let reasons = answers.reasons();
        let stored: NodeSet = answers.reports.keys().copied().collect();
        let is_confirmed = stored.is_majority_of(self.roster().members());
        let state = self.lock().table.node_state(target, now());
        let obstacle = match (answers.reports.get(&target), answers.errors.get(&target)) {
            (Some(report), _) if report.is_drained != is_drained => return Err(replaced(&name)),
            (Some(_), _) => None,
            (_, Some(PeerError::Failed(reason))) => {
                let effect = if is_drained { "is drained" } else { "may lead again" };
                return Err(format!(
                    "node {name} {effect}, but could not store the order: {reason}"
                ));
            }
            _ if !is_confirmed => Some("no majority has stored the order"),
            _ if state == NodeState::Down => None,
            _ if state == NodeState::Up => {
                Some("it still renews its term; it follows the order from its next session on")
            }
            _ => Some("its term is not over; it follows the order at its next start"),
        };
        let mut warnings = Vec::new();
        for (node, error) in &answers.errors {
            warnings.push(format!("node {} has not stored the order: {error}", self.name(*node)));
        }
        if !is_confirmed {
            warnings.push(
                "no majority has stored the order, so an order that the other nodes know may replace it; repeat the \
                 command when they answer".to_owned(),
            );
        }
        Ok(match obstacle {
            Some(obstacle) => Response::Pending {
                reason: format!("node {name} does not answer, and {obstacle}{reasons}"),
                order: Some(order),
            },
            None if warnings.is_empty() => Response::Accepted,
            None => Response::Warned { warnings },
        })
    }
}

fn replaced(name: &str) -> String {
    format!("a later `regent drain` for node {name} has replaced this order")
}

//! The communication library of a node, which has the connections to the other nodes of an epoch.
//!
//! It offers the usual operations of such libraries:
//! - a message from one proxy to another,
//! - a **broadcast**: all ranks get a value of the first rank,
//! - an **all-reduce**: all ranks get the total of their contributions to a step,
//! - a **barrier**: all ranks learn that each of them has saved a state. It costs no messages, because contributions
//!   also name the last barrier that their sender has entered.
//!
//! The library keeps nothing when its process ends, and its connections are lost with it. It does not connect again by
//! itself: the other ranks may have received contributions that it no longer knows. So the service then launches a new
//! proxy and a new library for the next epoch.
//!
//! The library has no timers. It repeats messages when its proxy repeats a request.

use super::id::{Epoch, Rank};
use super::job::{Contribution, JobState, Total};
use super::message::{LibraryNotice, Message, Notice};
use super::rules::Rules;
use super::training::Weights;
use super::{Config, Cx, LIBRARY, PROXY, Recovery, notify, send};
use crate::{Input, Layers, NodeId, NodeSet};
use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::fmt;
use litemap::LiteMap;

/// The library of one node. It has no connections until its proxy asks for them.
#[derive(Debug, Default)]
pub(super) struct Library(Option<Connections>);

/// The connections to the other members of an epoch, and the operations under way.
#[derive(Debug)]
struct Connections {
    epoch: Epoch,
    /// The node of each rank.
    nodes: Vec<NodeId>,
    /// The received contributions to this step and to the next one, and those of this node.
    contributions: LiteMap<(u64, Rank), Contribution>,
    completed: Option<CompletedStep>,
    /// The newest state that this node has saved.
    own_saved: JobState,
    /// The ranks that have saved each state, without the states before `all_saved`.
    saved: LiteMap<JobState, BTreeSet<Rank>>,
    /// The newest state that all ranks have saved.
    all_saved: JobState,
    /// The weights of the first rank, once known.
    weights: Option<Weights>,
}

/// The last completed step.
#[derive(Debug)]
struct CompletedStep {
    step: u64,
    /// This node's contributions, because other nodes may not have received them.
    own_contributions: Vec<Contribution>,
    total: Total,
}

impl fmt::Display for Library {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Some(connections) => write!(f, "{}: connected", connections.epoch),
            None => f.write_str("not connected"),
        }
    }
}

impl Library {
    pub(super) fn step<R: Rules>(
        &mut self,
        config: &Config<R>,
        input: Input<Recovery<R>>,
        cx: &mut Cx<'_, R>,
    ) {
        match (input, &mut self.0) {
            (
                Input::Notice {
                    notice:
                        Layers::Upper(Notice::Library(LibraryNotice::Connect { life, epoch, nodes })),
                    ..
                },
                connections,
            ) => {
                // A late request to a previous life must not connect this one.
                let answer = if life == Some(cx.life()) {
                    connections.get_or_insert_with(|| Connections::new(epoch, nodes));
                    LibraryNotice::Connected(epoch)
                } else {
                    if life.is_some() {
                        cx.probe("recovery/stale-connect");
                    }
                    LibraryNotice::Hello(cx.life())
                };
                notify(PROXY, Notice::Library(answer), cx);
            }
            (
                Input::Notice { notice: Layers::Upper(Notice::Library(request)), .. },
                Some(connections),
            ) => connections.on_request(config, request, cx),
            (Input::Message { from, message: Layers::Upper(message) }, Some(connections)) => {
                connections.on_message(config, from.node, message, cx);
            }
            // Without connections, messages and requests are lost.
            _ => {}
        }
    }
}

impl Connections {
    const fn new(epoch: Epoch, nodes: Vec<NodeId>) -> Self {
        Self {
            epoch,
            nodes,
            contributions: LiteMap::new(),
            completed: None,
            own_saved: JobState::START,
            saved: LiteMap::new(),
            all_saved: JobState::START,
            weights: None,
        }
    }

    /// Returns the other nodes with a rank.
    fn other_nodes<R>(&self, config: &Config<R>) -> NodeSet {
        let mut nodes: NodeSet = self.nodes.iter().copied().collect();
        nodes.remove(config.me());
        nodes
    }

    fn on_request<R: Rules>(
        &mut self,
        config: &Config<R>,
        request: LibraryNotice,
        cx: &mut Cx<'_, R>,
    ) {
        match request {
            LibraryNotice::Send { to, message } => send(to, LIBRARY, *message, cx),
            LibraryNotice::Broadcast { epoch, weights } if epoch == self.epoch => {
                self.broadcast(config, weights, cx);
            }
            LibraryNotice::Reduce { epoch, step, own, saved } if epoch == self.epoch => {
                self.reduce(config, step, own, saved, cx);
            }
            LibraryNotice::Reduce { .. } => cx.probe("recovery/stale-reduce"),
            _ => {}
        }
    }

    fn on_message<R: Rules>(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        message: Message,
        cx: &mut Cx<'_, R>,
    ) {
        let epoch = self.epoch;
        match message {
            Message::Contribute { epoch: sent_in, step, own, saved, asks } => {
                if config.rules.is_current(epoch, sent_in) {
                    self.record_saved(config, own.rank, saved);
                    self.on_contribution(config, (from, own), step, asks, cx);
                } else {
                    cx.probe("recovery/stale-contribution");
                }
            }
            Message::Broadcast { epoch: sent_in, weights } => {
                if config.rules.is_current(epoch, sent_in) {
                    self.on_broadcast(from, weights, cx);
                } else {
                    cx.probe("recovery/stale-broadcast");
                }
            }
            message => {
                let message = Box::new(message);
                notify(PROXY, Notice::Library(LibraryNotice::Received { from, message }), cx);
            }
        }
    }

    /// Begins a broadcast at the first rank, which has the weights, or asks that rank for them.
    fn broadcast<R: Rules>(
        &mut self,
        config: &Config<R>,
        weights: Option<Weights>,
        cx: &mut Cx<'_, R>,
    ) {
        let epoch = self.epoch;
        if let (Some(weights), None) = (weights, self.weights) {
            self.weights = Some(weights);
            for node in self.other_nodes(config).iter() {
                send(node, LIBRARY, Message::Broadcast { epoch, weights: Some(weights) }, cx);
            }
        }
        match self.weights {
            Some(weights) => self.complete_broadcast(weights, cx),
            None if !config.rules.awaits_broadcast() => {
                self.complete_broadcast(Weights::default(), cx);
            }
            None => send(self.nodes[0], LIBRARY, Message::Broadcast { epoch, weights: None }, cx),
        }
    }

    fn complete_broadcast<R: Rules>(&self, weights: Weights, cx: &mut Cx<'_, R>) {
        let epoch = self.epoch;
        let weights = Some(weights);
        notify(PROXY, Notice::Library(LibraryNotice::Broadcast { epoch, weights }), cx);
    }

    fn on_broadcast<R: Rules>(
        &mut self,
        from: NodeId,
        weights: Option<Weights>,
        cx: &mut Cx<'_, R>,
    ) {
        match (weights, self.weights) {
            (Some(weights), None) => {
                self.weights = Some(weights);
                self.complete_broadcast(weights, cx);
            }
            (None, Some(_)) => {
                let epoch = self.epoch;
                let weights = self.weights;
                send(from, LIBRARY, Message::Broadcast { epoch, weights }, cx);
            }
            _ => {}
        }
    }

    /// Sends a rank's contribution to the other nodes.
    ///
    /// If the proxy repeats the request, some contributions are missing. Then the library repeats its own to the nodes
    /// that have not answered, and asks for theirs.
    fn reduce<R: Rules>(
        &mut self,
        config: &Config<R>,
        step: u64,
        own: Contribution,
        saved: JobState,
        cx: &mut Cx<'_, R>,
    ) {
        self.own_saved = self.own_saved.max(saved);
        self.record_saved(config, own.rank, saved);
        if self.completed.as_ref().is_some_and(|completed| completed.step == step) {
            return self.report_total(cx);
        }
        let is_repeated = self.contributions.insert((step, own.rank), own).is_some();
        if !is_repeated {
            for node in self.other_nodes(config).iter() {
                self.send_contribution(node, step, own, false, cx);
            }
            return self.complete_step(config, step, false, cx);
        }
        let nodes = self.awaited_nodes(step);
        for node in nodes.iter().filter(|node| *node != config.me()) {
            self.send_contribution(node, step, own, true, cx);
        }
        let epoch = self.epoch;
        notify(PROXY, Notice::Library(LibraryNotice::Awaits { epoch, step, nodes }), cx);
        self.complete_step(config, step, true, cx);
    }

    /// Returns the nodes whose contributions to a step are missing.
    fn awaited_nodes(&self, step: u64) -> NodeSet {
        let ranks = Rank::all(self.nodes.len()).zip(&self.nodes);
        let missing = ranks.filter(|(rank, _)| !self.contributions.contains_key(&(step, *rank)));
        missing.map(|(_, node)| *node).collect()
    }

    fn send_contribution<R: Rules>(
        &self,
        to: NodeId,
        step: u64,
        own: Contribution,
        asks: bool,
        cx: &mut Cx<'_, R>,
    ) {
        let epoch = self.epoch;
        let saved = self.own_saved;
        send(to, LIBRARY, Message::Contribute { epoch, step, own, saved, asks }, cx);
    }

    /// Handles the contribution of another node. It may be for the current step, or for the next one if that node is
    /// ahead.
    ///
    /// If the sender asks for an answer, it has missed this node's contribution to that step. This node may have all
    /// contributions, and then repeats nothing on its own. Or it misses that of a third node, which misses the
    /// sender's. So it answers with its contribution to this step or the previous one, which it keeps for this purpose.
    fn on_contribution<R: Rules>(
        &mut self,
        config: &Config<R>,
        (from, contribution): (NodeId, Contribution),
        step: u64,
        needs_answer: bool,
        cx: &mut Cx<'_, R>,
    ) {
        let completed = self.completed.as_ref();
        if completed.is_none_or(|completed| completed.step < step) {
            self.contributions.entry((step, contribution.rank)).or_insert(contribution);
            self.complete_step(config, step, false, cx);
        }
        if needs_answer {
            for own in self.own_contributions(config, step) {
                self.send_contribution(from, step, own, false, cx);
            }
        }
    }

    /// Returns this node's contributions to the current step or to the previous one.
    fn own_contributions<R: Rules>(&self, config: &Config<R>, step: u64) -> Vec<Contribution> {
        match &self.completed {
            Some(completed) if completed.step == step => {
                let is_kept = config.rules.keeps_contribution();
                if is_kept { completed.own_contributions.clone() } else { Vec::new() }
            }
            _ => {
                let own_ranks = Rank::all(self.nodes.len())
                    .filter(|rank| self.nodes[rank.index()] == config.me());
                own_ranks
                    .filter_map(|rank| self.contributions.get(&(step, rank)).copied())
                    .collect()
            }
        }
    }

    /// Completes a step if all ranks have contributed. `is_repeated` is true if the proxy has asked again.
    fn complete_step<R: Rules>(
        &mut self,
        config: &Config<R>,
        step: u64,
        is_repeated: bool,
        cx: &mut Cx<'_, R>,
    ) {
        // This runs for each contribution, so it must not go through all ranks.
        let position = |step| {
            let (Ok(index) | Err(index)) = self.contributions.find_index(&(step, Rank(0)));
            index
        };
        let missing_count = self.nodes.len().saturating_sub(position(step + 1) - position(step));
        if !config.rules.is_reduced(missing_count, is_repeated) {
            return;
        }
        let ranks = Rank::all(self.nodes.len());
        let contributions = ranks.filter_map(|rank| self.contributions.get(&(step, rank)).copied());
        let contributions: Vec<_> = contributions.collect();
        let total = Total::of(self.epoch, step, &contributions);
        let own_contributions = self.own_contributions(config, step);
        self.completed = Some(CompletedStep { step, own_contributions, total });
        self.contributions.retain(|(contributed_to, _), _| *contributed_to > step);
        self.report_total(cx);
    }

    /// Tells the proxy the total of the last completed step.
    fn report_total<R: Rules>(&self, cx: &mut Cx<'_, R>) {
        if let Some(CompletedStep { step, total, .. }) = self.completed {
            let epoch = self.epoch;
            let saved = self.all_saved;
            let answer = LibraryNotice::Reduced { epoch, step, total, saved };
            notify(PROXY, Notice::Library(answer), cx);
        }
    }

    /// Records that a rank has entered the barrier of a state, which means that it has saved the state.
    fn record_saved<R: Rules>(&mut self, config: &Config<R>, rank: Rank, state: JobState) {
        if state.step <= self.all_saved.step {
            return;
        }
        let ranks = self.saved.entry(state).or_default();
        if ranks.insert(rank) && config.rules.is_passed(ranks.len(), self.nodes.len()) {
            // The states of earlier steps no longer matter.
            self.saved.retain(|other, _| other.step >= state.step);
            self.all_saved = state;
        }
    }
}

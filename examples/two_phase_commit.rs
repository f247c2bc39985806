//! Two-phase commit, with two kinds of nodes: a coordinator and its participants. Each call is a transaction.
//!
//! A participant that has voted for a transaction asks for the decision until it has it. A coordinator that has no record of
//! the transaction then aborts it ("presumed abort").

use interregnum_testkit::prelude::*;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash, Serialize, Deserialize)]
pub(crate) enum State {
    Prepared,
    Committed,
    Aborted,
}

#[derive(Clone, Debug, StableHash, Serialize, Deserialize)]
pub(crate) enum Message {
    Prepare(CallId),
    /// `Prepared` or `Aborted`.
    Vote(CallId, State),
    Inquire(CallId),
    Decision(CallId, State),
}

#[derive(Debug)]
pub(crate) struct Coordinator {
    committed: Storage<Self>,
    /// The participants that have agreed, for each open transaction.
    votes: BTreeMap<CallId, NodeSet>,
}

#[machine]
impl Machine for Coordinator {
    /// The participants.
    type Config = NodeSet;
    type Message = Message;
    type Record = Stored<(), CallId>;
    type Reply = State;

    fn boot(_: &NodeSet, disk: &DiskImage<Self::Record>, cx: &mut Context<'_, Self>) -> Self {
        Self { committed: Storage::open(disk, cx), votes: BTreeMap::new() }
    }

    fn step(&mut self, all: &NodeSet, input: Input<Self>, cx: &mut Context<'_, Self>) {
        match self.committed.step(input, cx) {
            Some(Input::Call { id, .. }) => {
                self.votes.insert(id, NodeSet::EMPTY);
                cx.broadcast(*all, Message::Prepare(id));
            }
            Some(Input::Message { from, message: Message::Vote(id, State::Prepared) }) => {
                let Some(votes) = self.votes.get_mut(&id) else { return };
                votes.insert(from.node);
                if votes == all || votes.is_majority_of(*all) && cx.has_bug("commits-with-majority")
                {
                    self.committed.append(id, cx);
                    self.announce(*all, id, cx);
                }
            }
            Some(Input::Message {
                message: Message::Vote(id, _) | Message::Inquire(id), ..
            }) => {
                self.announce(*all, id, cx);
            }
            _ => {}
        }
    }
}

impl Coordinator {
    fn announce(&mut self, all: NodeSet, id: CallId, cx: &mut Context<'_, Self>) {
        let is_committed = self.committed.entries().contains(&id);
        let decision = if is_committed { State::Committed } else { State::Aborted };
        if cx.has_bug("announces-early") {
            cx.broadcast(all, Message::Decision(id, decision));
        }
        self.committed.broadcast(all, Message::Decision(id, decision), cx);
        if self.votes.remove(&id).is_some() {
            self.committed.reply(id, decision, cx);
        }
    }
}

#[derive(Debug)]
pub(crate) struct Participant {
    /// The changes of `states`.
    log: Storage<Self>,
    states: BTreeMap<CallId, State>,
}

#[machine]
impl Machine for Participant {
    /// The coordinator.
    type Config = ProcessId;
    type Message = Message;
    type Record = Stored<(), (CallId, State)>;

    fn boot(_: &ProcessId, disk: &DiskImage<Self::Record>, cx: &mut Context<'_, Self>) -> Self {
        Self { log: Storage::open(disk, cx).when_ready(()), states: BTreeMap::new() }
    }

    fn step(&mut self, coordinator: &ProcessId, input: Input<Self>, cx: &mut Context<'_, Self>) {
        match self.log.step(input, cx) {
            Some(Input::Timer(())) => {
                if self.states.is_empty() {
                    self.states.extend(self.log.entries().iter().copied());
                    cx.sometimes(!self.in_doubt().is_empty(), "a participant restarts in doubt");
                }
                for id in self.in_doubt() {
                    if cx.has_bug("aborts-after-timeout") {
                        self.store(id, State::Aborted, cx);
                    }
                    cx.send(*coordinator, Message::Inquire(id));
                }
                cx.arm((), Window::exactly(Span::millis(200)));
            }
            Some(Input::Message { message: Message::Prepare(id), .. })
                if !self.states.contains_key(&id) =>
            {
                // Each participant refuses some transactions.
                let refuses = id.0 % 16 == u64::from(cx.me().node.0);
                let vote = if refuses { State::Aborted } else { State::Prepared };
                self.store(id, vote, cx);
                self.log.send(*coordinator, Message::Vote(id, vote), cx);
            }
            Some(Input::Message { message: Message::Decision(id, decision), .. }) => {
                let has_voted = self.states.contains_key(&id);
                cx.always(decision == State::Aborted || has_voted, "only prepared nodes commit");
                self.store(id, decision, cx);
            }
            _ => {}
        }
    }
}

impl Participant {
    fn in_doubt(&self) -> Vec<CallId> {
        let prepared = self.states.iter().filter(|(_, state)| **state == State::Prepared);
        prepared.map(|(id, _)| *id).collect()
    }

    fn store(&mut self, id: CallId, state: State, cx: &mut Context<'_, Self>) {
        if self.states.insert(id, state) != Some(state) {
            self.log.append((id, state), cx);
        }
    }
}

pub(crate) fn simulation() -> Simulation<Mixed<Coordinator>> {
    Simulation::<Coordinator>::of_kind("coordinator", 1, |_, kinds| kinds.nodes("participant"))
        .kind::<Participant>("participant", 3, |_, kinds| kinds.first("coordinator"))
        .needs("participant", 3)
        .clients(2, |_| ())
        .eventually("no node is in doubt", Span::secs(5), |cluster| {
            cluster.of::<Participant>().all(|(_, it)| it.log.is_ready() && it.in_doubt().is_empty())
        })
        // A vote against may be lost before it is sent, so only a commit binds the others.
        .invariant("nodes decide alike", BTreeMap::new(), |committed, cluster| {
            let ready = || cluster.of::<Participant>().filter(|(_, it)| it.log.is_ready());
            for (node, participant) in ready() {
                let Some((id, state)) = participant.log.entries().last() else { continue };
                if *state == State::Committed {
                    committed.insert(*id, node);
                }
                if let Some(node) = committed.get(id)
                    && ready().any(|(_, it)| it.states.get(id) == Some(&State::Aborted))
                {
                    return Some(Err(format!("{id} is aborted, but {node} has committed it")));
                }
            }
            (!committed.is_empty()).then_some(Ok(()))
        })
        .planted_bugs(["aborts-after-timeout", "commits-with-majority", "announces-early"])
}

#[test]
fn all_nodes_decide_alike() {
    simulation().assert_holds(0..150);
}

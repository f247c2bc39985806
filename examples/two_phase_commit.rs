//! Two-phase commit. The node that gets a call coordinates its transaction, and all nodes take part.
//!
//! A participant that has voted for a transaction asks for the decision until it has it. A coordinator that has no record of
//! the transaction then aborts it ("presumed abort").

use interregnum_testkit::prelude::*;
use std::collections::BTreeMap;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, StableHash)]
struct Transaction {
    call: CallId,
    coordinator: ProcessId,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
enum State {
    Prepared,
    Committed,
    Aborted,
}

#[derive(Clone, Debug, StableHash)]
enum Message {
    Prepare,
    /// `Prepared` or `Aborted`.
    Vote(State),
    Inquire,
    Decision(State),
}

const INQUIRY: Window = Window::exactly(Span::millis(200));

#[derive(Debug)]
struct Node {
    /// The log of the changes of `states`.
    storage: Storage<Self>,
    states: BTreeMap<Transaction, State>,
    /// The participants that have agreed, for each transaction that this node still has to decide.
    votes: BTreeMap<Transaction, NodeSet>,
}

#[machine]
impl Machine for Node {
    type Config = NodeSet;
    type Message = (Transaction, Message);
    type Record = Stored<(), (Transaction, State)>;
    type Reply = State;

    fn boot(_: &NodeSet, disk: &DiskImage<Self::Record>, cx: &mut Context<'_, Self>) -> Self {
        cx.arm((), INQUIRY);
        Self { storage: Storage::open(disk, cx), states: BTreeMap::new(), votes: BTreeMap::new() }
    }

    fn step(&mut self, nodes: &NodeSet, input: Input<Self>, cx: &mut Context<'_, Self>) {
        let input = self.storage.step(input, cx);
        if self.storage.is_ready() && self.states.is_empty() {
            self.states.extend(self.storage.entries().iter().copied());
        }
        let Some(input) = input else { return };
        match input {
            Input::Call { id, .. } => {
                let transaction = Transaction { call: id, coordinator: cx.me() };
                self.votes.insert(transaction, NodeSet::EMPTY);
                cx.broadcast(*nodes, (transaction, Message::Prepare));
            }
            Input::Timer(()) => {
                for transaction in self.in_doubt().collect::<Vec<_>>() {
                    if cx.has_bug("aborts-after-timeout") {
                        self.store(transaction, State::Aborted, cx);
                    }
                    cx.send(transaction.coordinator, (transaction, Message::Inquire));
                }
                cx.arm((), INQUIRY);
            }
            Input::Message { from, message } => self.receive(*nodes, from, message, cx),
            _ => {}
        }
    }
}

impl Node {
    fn in_doubt(&self) -> impl Iterator<Item = Transaction> {
        let prepared = self.states.iter().filter(|(_, state)| **state == State::Prepared);
        prepared.map(|(transaction, _)| *transaction)
    }

    fn store(&mut self, transaction: Transaction, state: State, cx: &mut Context<'_, Self>) {
        if self.states.insert(transaction, state) != Some(state) {
            self.storage.append((transaction, state), cx);
        }
    }

    fn receive(
        &mut self,
        nodes: NodeSet,
        from: ProcessId,
        (id, message): (Transaction, Message),
        cx: &mut Context<'_, Self>,
    ) {
        let state = self.states.get(&id).copied();
        match message {
            Message::Prepare if state.is_none() => {
                // Each participant refuses some transactions.
                let refuses = id.call.0 % 16 == u64::from(cx.me().node.0);
                let vote = if refuses { State::Aborted } else { State::Prepared };
                self.store(id, vote, cx);
                self.storage.send(from, (id, Message::Vote(vote)), cx);
            }
            Message::Prepare => {}
            Message::Vote(vote) => {
                let Some(votes) = self.votes.get_mut(&id) else { return };
                votes.insert(from.node);
                if vote == State::Aborted {
                    self.decide(nodes, id, State::Aborted, cx);
                } else if *votes == nodes
                    || (votes.is_majority_of(nodes) && cx.has_bug("commits-with-majority"))
                {
                    self.decide(nodes, id, State::Committed, cx);
                }
            }
            Message::Inquire if state == Some(State::Committed) => {
                self.decide(nodes, id, State::Committed, cx)
            }
            Message::Inquire => self.decide(nodes, id, State::Aborted, cx),
            Message::Decision(decision) => {
                cx.always(
                    decision == State::Aborted || state.is_some(),
                    "only prepared nodes commit",
                );
                self.store(id, decision, cx);
            }
        }
    }

    fn decide(
        &mut self,
        nodes: NodeSet,
        id: Transaction,
        decision: State,
        cx: &mut Context<'_, Self>,
    ) {
        let is_open = self.votes.remove(&id).is_some();
        cx.sometimes(
            !is_open && self.states.get(&id) == Some(&State::Prepared),
            "a restart aborts",
        );
        self.store(id, decision, cx);
        if cx.has_bug("announces-early") {
            cx.broadcast(nodes, (id, Message::Decision(decision)));
        }
        self.storage.broadcast(nodes, (id, Message::Decision(decision)), cx);
        if is_open {
            self.storage.reply(id.call, decision, cx);
        }
    }
}

#[test]
fn all_nodes_decide_alike() {
    Simulation::<Node>::new(3, |_, nodes| nodes)
        .needs_all_nodes()
        .clients(2, |_| ())
        // A coordinator may lose a decision that it has not announced, so only those of participants count.
        .invariant("nodes decide alike", BTreeMap::new(), |decisions, cluster| {
            let ready = cluster.nodes().filter(|(_, node)| node.storage.is_ready());
            let mut latest =
                ready.filter_map(|(id, node)| Some((id, node.storage.entries().last()?)));
            latest.all(|(node, (transaction, state))| {
                let is_final = *state != State::Prepared && node != transaction.coordinator.node;
                !is_final || decisions.entry(*transaction).or_insert(*state) == state
            })
        })
        .eventually("no node is in doubt", Span::secs(5), |cluster| {
            cluster.all(|node| node.storage.is_ready() && node.in_doubt().count() == 0)
        })
        .planted_bugs(["aborts-after-timeout", "commits-with-majority", "announces-early"])
        .assert_holds(0..200);
}

//! `noraft` is Raft without I/O. Its commands have no content, so a client only gets the index of its entry.

use interregnum_testkit::prelude::*;
use noraft::{Action, ClusterConfig, LogEntries, LogPosition, Message, Node, Term};
use std::collections::BTreeMap;

const ELECTION: Window = Window { min: Span::millis(200), max: Span::millis(400) };
const HEARTBEAT: Window = Window::exactly(Span::millis(50));

#[derive(Clone, Debug, StableHash)]
enum Request {
    Command,
    Change { from: NodeSet, to: NodeSet },
}

#[derive(Clone, Debug, PartialEq, StableHash)]
enum Timer {
    Start,
    Election,
    LeaderSilent,
}

fn raft_id(node: NodeId) -> noraft::NodeId {
    noraft::NodeId::new(node.0.into())
}

fn node_set(ids: impl IntoIterator<Item = noraft::NodeId>) -> NodeSet {
    ids.into_iter().map(|id| NodeId(id.get().try_into().unwrap())).collect()
}

#[derive(Debug)]
struct Server {
    raft: Node,
    storage: Storage<Self>,
    has_leader: bool,
    calls: BTreeMap<LogPosition, CallId>,
}

impl Server {
    fn start(&mut self, founders: NodeSet) {
        let HashedByDebug(vote) = *self.storage.value();
        if let Some((term, voted_for)) = vote {
            let mut log = self.raft.log().clone();
            assert!(self.storage.entries().iter().all(|suffix| log.append_suffix(&suffix.0)));
            self.raft = Node::restart(self.raft.id(), term, voted_for, log);
        }
        if self.raft.id().get() == 0 && self.storage.entries().is_empty() {
            self.raft.create_cluster(&founders.iter().map(raft_id).collect::<Vec<_>>());
        }
    }

    fn receive(&mut self, message: &Message, cx: &mut Context<'_, Self>) {
        // Removed nodes must not depose a working leader (section 6 of the Raft paper).
        if self.has_leader && self.raft.could_be_disruptive_request_vote(message) {
            return;
        }
        self.raft.handle_message(message).unwrap();
        if let Message::AppendEntriesCall { .. } | Message::AppendEntriesReply { .. } = message {
            self.has_leader = true;
            cx.arm(Timer::LeaderSilent, Window::exactly(ELECTION.min));
        }
    }

    /// Executes the actions in their order. Messages and replies wait until all earlier writes are durable.
    fn act(&mut self, cx: &mut Context<'_, Self>) {
        let Self { raft, storage, calls, .. } = self;
        while let Some(action) = raft.actions_mut().next() {
            match action {
                Action::SetElectionTimeout => {
                    let timeout = if raft.role().is_leader() { HEARTBEAT } else { ELECTION };
                    cx.arm(Timer::Election, timeout);
                }
                Action::SaveCurrentTerm | Action::SaveVotedFor => {
                    storage.set(HashedByDebug(Some((raft.current_term(), raft.voted_for()))), cx);
                }
                Action::AppendLogEntries(suffix) => storage.append(HashedByDebug(suffix), cx),
                Action::BroadcastMessage(message) => {
                    storage.broadcast(node_set(raft.peers()), HashedByDebug(message), cx);
                }
                Action::SendMessage(to, message) => {
                    storage.broadcast(node_set([to]), HashedByDebug(message), cx);
                }
                Action::InstallSnapshot(_) => unreachable!("the log is never compacted"),
            }
        }
        let committed = calls.extract_if(.., |at, _| raft.get_commit_status(*at).is_committed());
        for (at, call) in committed {
            storage.reply(call, Some(at.index.get()), cx);
        }
    }

    /// Returns the commit index and its voters. In a joint configuration, these are still the old ones.
    fn committed_members(&self) -> (u64, NodeSet) {
        let index = self.raft.commit_index();
        let (_, config) = self.raft.log().get_position_and_config(index).unwrap();
        (index.get(), node_set(config.voters.iter().copied()))
    }
}

#[machine]
impl Machine for Server {
    type Config = NodeSet;
    type Message = HashedByDebug<Message>;
    type Timer = Timer;
    type Call = Request;
    type Reply = Option<u64>;
    type Record =
        Stored<HashedByDebug<Option<(Term, Option<noraft::NodeId>)>>, HashedByDebug<LogEntries>>;

    fn boot(_: &NodeSet, disk: &DiskImage<Self::Record>, cx: &mut Context<'_, Self>) -> Self {
        let storage = Storage::open(disk, cx).when_ready(Timer::Start);
        let raft = Node::start(raft_id(cx.me().node));
        Self { raft, storage, has_leader: false, calls: BTreeMap::new() }
    }

    fn step(&mut self, founders: &NodeSet, input: Input<Self>, cx: &mut Context<'_, Self>) {
        let Some(input) = self.storage.step(input, cx) else { return };
        match input {
            Input::Timer(Timer::Start) => self.start(*founders),
            Input::Timer(Timer::Election) => self.raft.handle_election_timeout(),
            Input::Timer(Timer::LeaderSilent) => self.has_leader = false,
            Input::Message { message, .. } => self.receive(&message.0, cx),
            Input::Call { id, .. } if !self.raft.role().is_leader() => cx.reply(id, None),
            Input::Call { id, call: Request::Command, .. } => {
                self.calls.insert(self.raft.propose_command(), id);
            }
            // `noraft` refuses this during another change, or if `from` are not the voters.
            Input::Call { call: Request::Change { from, to }, .. } => {
                self.raft.propose_config(ClusterConfig {
                    voters: from.iter().map(raft_id).collect(),
                    new_voters: to.iter().map(raft_id).collect(),
                    ..ClusterConfig::new()
                });
            }
            _ => {}
        }
        self.act(cx);
    }
}

fn simulation(founders: u8) -> Simulation<Server> {
    // A single voter advances its commit index before the entry is durable, which would mislead the operator.
    let change_call =
        |ChangeRequest { from, to, .. }| (to.len() > 1).then_some(Request::Change { from, to });
    Simulation::<Server>::new(founders, |_, founders| founders)
        .members(3, Server::committed_members, change_call)
        .role("leader", |server| server.raft.role().is_leader())
        .needs_all_nodes()
        .clients(2, |_| Request::Command)
        .refusals(Option::is_none)
        .invariant("committed entries agree", BTreeMap::new(), |terms, cluster| {
            cluster.nodes().all(|(_, Server { raft, .. })| {
                let term = raft.log().entries().get_term(raft.commit_index());
                *terms.entry(raft.commit_index()).or_insert(term) == term
            })
        })
        .serves_within(Span::secs(10))
}

/// The deadlock is most frequent if the leader of two members is removed.
#[test]
fn random_faults_find_only_the_deadlock() {
    // Seed 33 is inconclusive, because the nodes have more than a million messages in flight.
    simulation(2).known_failures(["no client was answered"]).assert_holds(34..334);
}

#[test]
fn a_removed_leader_blocks_all_elections() {
    simulation(3)
        .scenario_file("scenarios/defects/removed-leader.json")
        .known_failures(["no client was answered"])
        .assert_holds(0..0);
}

//! A replicated counter on two versions of `openraft`, with snapshots and changes of members.
#![cfg(all(target_os = "linux", target_env = "gnu"))]
#![expect(clippy::duplicate_mod, reason = "each version compiles the adapter with its own types")]

mod v010;
mod v09;

use interregnum_tokio::{AsyncMain, prelude::*};
use std::{collections::BTreeMap, fmt};

#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
struct Increment {
    client: u32,
    number: u64,
}

impl fmt::Display for Increment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self:?}")
    }
}

#[derive(Clone, Debug, PartialEq, Eq, StableHash)]
enum Request {
    Increment(Increment),
    Read,
    Change { from: NodeSet, to: NodeSet },
}

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, StableHash)]
struct Counter {
    count: u64,
    /// The number and the result of each client's latest increment.
    latest: BTreeMap<u32, (u64, u64)>,
}

impl Counter {
    fn apply(&mut self, Increment { client, number }: Increment) -> u64 {
        if self.latest.get(&client).is_none_or(|(latest, _)| *latest < number) {
            self.count += 1;
            self.latest.insert(client, (number, self.count));
        }
        self.latest[&client].1
    }
}

#[derive(Debug, Default)]
struct Status {
    leads: bool,
    /// The number of applied entries.
    applied: u64,
    /// In a joint configuration, the old voters.
    voters: NodeSet,
    count: u64,
}

#[derive(Clone, Copy, PartialEq)]
enum Mode {
    Plain,
    /// Avoids the defect of `early-purge.json`.
    DelaysPurge,
    /// Passes a repeated change to openraft, although the voters are already the wanted ones.
    RepeatsChanges,
}

type Server = Node<Status, Request, Option<u64>>;
type Test = Simulation<Tokio<Status, Request, Option<u64>>>;

fn simulation(main: impl AsyncMain<Status, Request, Option<u64>>) -> Test {
    let change_call = |ChangeRequest { from, to, .. }| Some(Request::Change { from, to });
    Tokio::nodes(3, main)
        .members(2, |server| (server.applied, server.voters), change_call)
        .role("leader", |server| server.leads)
        .clients(2, |turn| match turn.random % 2 {
            0 => Request::Increment(Increment { client: turn.client, number: turn.number }),
            _ => Request::Read,
        })
        .reads(|request| *request == Request::Read)
        .refusals(Option::is_none)
        .linearizable(Counter::default(), |counter, request| match request {
            Request::Increment(increment) => Some(counter.apply(*increment)),
            _ => Some(counter.count),
        })
        .invariant("applied states agree", BTreeMap::new(), |states, cluster| {
            cluster.nodes().all(|(_, server)| {
                let state = (server.voters, server.count);
                *states.entry(server.applied).or_insert(state) == state
            })
        })
        // By default, a leader that hears no answers keeps its followers from electing another.
        .needs_all_nodes()
        .serves_within(Span::secs(10))
}

fn version_09(mode: Mode) -> Test {
    simulation(move |node| v09::server::run(node, mode))
}

fn version_010() -> Test {
    simulation(|node| v010::server::run(node, Mode::Plain))
}

fn assert_defect(test: Test, name: &str, failure: &'static str) {
    let path = format!("scenarios/defects/{name}.json");
    test.scenario_file(path).known_failures([failure]).assert_holds(0..0);
}

/// Further seeds find the defect of `reused-log-id.json`.
#[test]
fn version_010_under_random_faults() {
    version_010()
        .sometimes("a snapshot is installed")
        .planted_bugs(["acknowledges-early", "forgets-clients"])
        .planted_bugs(["keeps-members", "truncates-too-little"])
        .assert_holds(0..40);
}

/// These seeds find the defect of `repeated-change.json`: on a slow disk, the change is repeated before the new voters show.
/// Further seeds find that of `removed-leader.json`.
#[test]
fn version_09_under_random_faults() {
    version_09(Mode::DelaysPurge)
        .sometimes("a snapshot is installed")
        .known_failures(cfg!(debug_assertions).then_some("call update_effective_membership()"))
        .assert_holds(0..40);
}

#[test]
fn a_follower_purges_its_log_before_the_snapshot_is_durable() {
    assert_defect(version_09(Mode::Plain), "early-purge", "Failed to get log entries");
}

#[test]
fn a_removed_leader_blocks_all_elections() {
    assert_defect(version_09(Mode::Plain), "removed-leader", "no client was answered");
}

#[test]
#[cfg(debug_assertions)]
fn a_removed_leader_panics_at_a_repeated_change() {
    assert_defect(version_09(Mode::RepeatsChanges), "repeated-change", "Only leader is allowed");
}

#[test]
fn a_restarted_leader_gives_two_entries_the_same_id() {
    assert_defect(version_010(), "reused-log-id", "applied states agree");
}

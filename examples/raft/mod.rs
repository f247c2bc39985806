//! Raft (Ongaro and Ousterhout, 2014): elections, a replicated log with snapshots, and registers with sessions on top of it.
//! Reads need a round of messages, but no entry. The members change by one server at a time.

mod leader;
mod log;
mod register;
#[cfg(test)]
mod scripts;
mod server;

use interregnum_testkit::prelude::*;
use register::{Registers, Request};
use server::Server;
pub(crate) use server::Timing;
use std::collections::BTreeMap;

/// The planted bugs that need no change of members.
pub(crate) const BUGS: [&str; 15] = [
    "acknowledges-before-sync",
    "always-truncates",
    "applies-twice",
    "commits-old-terms",
    "compares-log-lengths",
    "counts-old-votes",
    "forgets-vote",
    "keeps-calls",
    "leads-while-deaf",
    "reads-before-commit",
    "reads-without-quorum",
    "snapshots-without-sessions",
    "votes-for-stale-logs",
    "votes-twice",
    "votes-without-snapshot",
];

pub(crate) fn simulation(servers: u8, timing: Timing) -> Simulation<Server> {
    Simulation::<Server>::new(servers, move |_, founders| (founders, timing))
        .role("leader", Server::leads)
        .invariant("one leader per term", BTreeMap::new(), |leaders, cluster| {
            let mut leading = cluster.nodes().filter(|(_, server)| server.leads());
            let is_unique =
                leading.all(|(node, server)| *leaders.entry(server.term()).or_insert(node) == node);
            (!leaders.is_empty()).then_some(is_unique)
        })
        .clients(3, Request::random)
        .reads(Request::is_read)
        .refusals(Option::is_none)
        .linearizable(Registers::default(), Registers::apply)
        .serves_within(timing.recovery)
}

const TIMING: Timing = Timing {
    election: Window { min: Span::millis(150), max: Span::millis(300) },
    heartbeat: Span::millis(50),
    recovery: Span::secs(10),
};

#[test]
fn the_log_is_linearizable() {
    simulation(3, TIMING)
        .planted_bugs([
            "votes-twice",
            "votes-for-stale-logs",
            "always-truncates",
            "leads-while-deaf",
        ])
        .assert_holds(0..90);
}

#[test]
#[ignore = "takes half a minute (.ci/nightly slow-tests)"]
fn more_seeds_catch_the_rarer_bugs() {
    // These need several elections in a row. The faults of real servers catch them, in the benchmark `plans`.
    let rarest = ["commits-old-terms", "snapshots-without-sessions"];
    let bugs = BUGS.into_iter().filter(|bug| !rarest.contains(bug));
    // `forgets-vote` is rare too: the first seed that catches it is 785.
    simulation(3, TIMING).planted_bugs(bugs).assert_holds(0..800);
}

/// The planted bug needs an even number of servers: only then can two single changes have majorities that share none.
#[test]
fn the_members_change() {
    let change_call = |ChangeRequest { from, to, .. }| {
        let difference = from.difference(to).union(to.difference(from));
        (difference.len() == 1).then_some(Request::Change { from, to })
    };
    simulation(4, TIMING)
        .members(2, |server| (server.committed, server.members_at(server.committed)), change_call)
        .planted_bugs(["changes-before-commit"])
        // Only about one seed in 400 catches this bug, and this range has such a seed.
        .assert_holds(400..440);
}

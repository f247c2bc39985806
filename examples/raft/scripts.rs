//! Two scripts for one rule: an entry of an earlier term can be overwritten, although a majority has it.

use super::register::Request;
use super::server::{Message, Server};
use super::{TIMING, simulation};
use interregnum_testkit::prelude::*;

const WAIT: Span = Span::secs(5);

/// Returns true for a message with an entry of which `test` is true.
fn appends(sent: &Sent<'_, (u64, Message)>, test: fn(Request) -> bool) -> bool {
    let Message::Append { entries, .. } = &sent.message.1 else { return false };
    entries.iter().any(|entry| test(entry.request))
}

fn crash(nodes: [NodeId; 2]) -> Fault {
    Fault::crash(NodeSet::from_iter(nodes).into())
}

/// Follows figure 8 of the paper to its end.
fn figure_8(run: &mut ScriptedRun<'_, Server>) -> ScriptResult {
    run.until(WAIT, |run| run.cluster().all(|server| server.committed == 1))?;
    let s1 = run.find(Server::leads).ok_or("no server leads")?;
    let s2 = NodeId((s1.0 + 1) % 5);
    // (a) Two entries of S1 reach only S2.
    let entries = run.hold(move |sent| sent.to.node != s2 && appends(&sent, |_| true));
    run.call(s1, Request::Write { client: 9, key: 0, value: 1_000_001 });
    run.call(s1, Request::Write { client: 8, key: 1, value: 1_000_002 });
    run.until(WAIT, |run| run.node(s2).end().1 == 3)?;
    // (b) S5 is elected, and its entry reaches no one.
    let first_two = run.begin(crash([s1, s2]));
    let s5 = run.until(WAIT, |run| run.find(Server::leads))?;
    run.until(WAIT, |run| !run.held(&entries).is_empty())?;
    let s3 = run.find(|server| !server.leads()).ok_or("all servers lead")?;
    let s4 = NodeId(10 - s1.0 - s2.0 - s3.0 - s5.0);
    let last_two = run.begin(crash([s4, s5]));
    run.discard(entries);
    // (c) S1 or S2 is elected. S3 gets the two old entries, but not the first one of this term.
    let is_new = |request| request == Request::Nothing;
    let new_entry = run.hold(move |sent| sent.to.node == s3 && appends(&sent, is_new));
    run.end(first_two);
    run.until(WAIT, |run| run.node(s3).end().1 == 3)?;
    run.pass(Span::millis(100));
    // (d) S5 is elected again, and overwrites them.
    let cut = run.begin(Fault::isolate(NodeSet::from_iter([s1, s2]).into()));
    run.discard(new_entry);
    run.end(last_two);
    run.until(WAIT, |run| run.node(s5).leads())?;
    run.end(cut);
    Ok(())
}

#[test]
fn a_leader_commits_only_entries_of_its_own_term() {
    simulation(5, TIMING)
        .script("figure 8", figure_8)
        .random_faults([])
        .planted_bugs(["commits-old-terms"])
        .assert_holds(0..20);
}

/// Only lets the logs diverge, as in (a) and (b). The random faults must do the rest.
fn two_logs(run: &mut ScriptedRun<'_, Server>) -> ScriptResult {
    run.until(WAIT, |run| run.cluster().all(|server| server.committed == 1))?;
    let s1 = run.find(Server::leads).ok_or("no server leads")?;
    let s2 = NodeId((s1.0 + 1) % 5);
    let entries = run.hold(move |sent| sent.to.node != s2 && appends(&sent, |_| true));
    // The more old entries a later leader must send first, the longer the dangerous time lasts.
    for _ in 0..12 {
        run.call(s1, Request::Nothing);
    }
    run.until(WAIT, |run| run.node(s2).end().1 == 13)?;
    let first_two = run.begin(crash([s1, s2]));
    let s5 = run.until(WAIT, |run| run.find(Server::leads))?;
    run.pass(Span::millis(50));
    let s4 = run.find(|server| !server.leads()).ok_or("all servers lead")?;
    run.begin(crash([s4, s5]).lasting(Span::secs(1)));
    run.discard(entries);
    run.end(first_two);
    Ok(())
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn random_faults_find_the_bug_once_the_logs_have_diverged() {
    simulation(5, TIMING)
        .script("two logs", two_logs)
        .planted_bugs(["commits-old-terms"])
        .assert_holds(0..200);
}

#[test]
#[should_panic(expected = "no property caught the planted bug `server/commits-old-terms`")]
#[ignore = "takes half a minute (.ci/nightly slow-tests)"]
fn random_faults_alone_miss_it() {
    simulation(5, TIMING).planted_bugs(["commits-old-terms"]).assert_holds(0..2000);
}

//! The episodes that aim at the elections of real servers.
//!
//! Faults wait for a change of a role where they can. Otherwise their lengths follow from the measured time of a
//! failover. The clients are nodes of their own, so a server can lose its peers and keep its clients.

use super::files::failing_disk;
use super::kinds::{SYNCED, UNSYNCED};
use super::script::{AtSeam, Script, holder_of, only, when, when_at};
use crate::scenario::{ChaosKind, Fault, SeamTrigger, Target};
use interregnum_core::Span;

/// Returns a fault that cuts the links between `nodes` and `peers`, and no others.
fn cut(nodes: Target, peers: Target) -> Fault {
    only(Fault::loss(nodes, 100), None, Some(peers))
}

/// Returns a fault that separates a server from its peers. If the fault holds the packets back, messages of an old term arrive
/// at its end. The server is then also back at once, whereas TCP waits long before it repeats a lost packet.
fn cut_from_peers(script: &mut Script<'_>, server: Target) -> Fault {
    if script.cluster.allows(ChaosKind::Clog) && script.percent(50) {
        return only(Fault::clog(server), None, Some(script.programs()));
    }
    cut(server, script.programs())
}

/// A leader loses its peers, but not its clients. The first client often only reads, so it has no reason to leave that leader,
/// while the others write to the next one.
pub(super) fn stale_leader(script: &mut Script<'_>) {
    let Some(role) = script.rng.choose(&script.cluster.roles) else { return };
    let leader = holder_of(role);
    let away = script.return_of_clients() + script.long();
    if script.cluster.allows(ChaosKind::HungDisk) && script.percent(40) {
        // The leader cannot store its successor's term, so its timers for leases go on.
        // The leases of clients are mostly several times as long as an election.
        let hang = away + script.election().times(script.up_to(3).into());
        script.add(Fault::hung_disk(leader), hang);
        return script.wait(hang);
    }
    match script.cluster.clients().into_iter().next() {
        Some(client) if script.percent(50) => {
            let side = Target::Together(vec![leader.clone(), client]);
            script.add(Fault::isolate(side), away);
        }
        _ => {
            let fault = cut_from_peers(script, leader.clone());
            script.add(fault, away);
        }
    }
    if script.percent(25) {
        script.add(Fault::pause(leader.clone()), away.mul_div_floor(2, 3));
    }
    // The last answers of the peers arrive meanwhile.
    script.wait(script.cluster.round_trip.times(2));
    if script.percent(85) {
        // A lease on the wall clock then lasts longer.
        script.add(Fault::clock_step_back(leader, away.times(4)), away);
    }
    script.wait(away);
}

/// A bare majority commits while one of its disks is slow or fails. That node loses power, and then forms a majority with those
/// that were absent. It is `handover` with the times and the odds that real servers need, which get few episodes in a run.
pub(super) fn lost_acknowledgements(script: &mut Script<'_>) {
    let mut others = Vec::from_iter(script.cluster.servers.iter().map(|node| node.0));
    script.rng.shuffle(&mut others);
    let Some(node) = others.pop() else { return };
    let absent = Target::Nodes(others.split_off(others.len() / 2));
    let witnesses = Target::Nodes(others);
    // The leader may be among the absent nodes.
    let before = script.election();
    let within = script.short().times(2).max(Span::millis(500));
    script.add(Fault::crash(absent), before + within);
    script.wait(before);
    if script.cluster.allows(ChaosKind::DiskError) && script.percent(25) {
        let error = failing_disk(script, node).once();
        script.add(error, within);
        script.wait(within.mul_div_floor(1, 2));
    }
    // Requests then arrive during a sync.
    let extra = script.rng.log_uniform(Span::millis(20), Span::millis(150));
    script.add(Fault::slow_disk(node.into(), extra), within);
    let nth = 1 + script.up_to(3);
    let stop = script.power_loss(node.into());
    let after = within + script.election() + script.election();
    script.add(when_at(node, Fault::crash(witnesses), UNSYNCED, nth, within), after);
    script.add_brief(when(stop, UNSYNCED, nth, within));
    script.wait(after);
}

/// Two candidates stand at once, and cannot hear each other. Both ask one voter, which may restart between its answers.
pub(super) fn rival_candidates(script: &mut Script<'_>) {
    let voter = script.program_node();
    let mut rivals = Vec::from_iter(script.cluster.servers.iter().map(|node| node.0));
    rivals.retain(|node| *node != voter);
    script.rng.shuffle(&mut rivals);
    let second = Target::Nodes(rivals.split_off(rivals.len() / 2));
    let first = Target::Nodes(rivals);
    // After this, no server leads.
    let down = script.add_brief(Fault::crash(script.programs()));
    let start = script.short();
    script.wait(down + start);
    // The timeouts of the rivals end during their pause. The voter has just started, so its own does not.
    let paused = script.election();
    for rival in [first.clone(), second.clone()] {
        script.add(Fault::pause(rival), paused);
    }
    script.add(Fault::crash(voter.into()), (paused - start).max(Span::micros(1)));
    script.wait(paused);
    let apart = script.long();
    script.add(cut(first, second.clone()), apart);
    let late = script.short();
    script.add(only(Fault::clog(second), None, Some(voter.into())), late);
    if script.percent(70) {
        let stop = script.stop(voter.into());
        let moment = script.one_of([SYNCED, AtSeam::after(SeamTrigger::SEND)]);
        let nth = script.up_to(4);
        script.add_brief(when_at(voter, stop, moment, nth, apart));
    }
    script.wait(apart);
}

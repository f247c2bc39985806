//! The special kinds of faults, and the faults of other services than the store. Also the episode for the users of a service.

use super::script::{AtSeam, Script, when, when_at};
use crate::cluster::rng::SeededRng;
use crate::plan::FaultList;
use crate::plan::cluster_info::ClusterInfo;
use crate::scenario::{ChaosKind, Fault, FaultFamily, SeamTrigger, SocketFault, Target};
use interregnum_core::Span;

/// Chooses some classes. Each hits a few requests of the whole run, or many of one node for a while.
pub(in crate::plan) fn random_faults(cluster: &ClusterInfo<'_>, rng: SeededRng) -> FaultList {
    let longest = cluster.chaos_length.mul_div_floor(1, 4);
    let mut script = Script { cluster, rng, longest, now: Span::ZERO, faults: Vec::new() };
    for class in &cluster.service_faults {
        script.now = Span::ZERO;
        // A class is on in a third of the runs. If `chaos.kinds` lists it, it is on in two thirds, or in all if the run would
        // have no general faults.
        let is_listed = cluster.requested_kinds.iter().any(|kind| kind.class() == *class);
        let choice_count = match (is_listed, cluster.kinds.is_empty()) {
            (false, _) => 6,
            (true, false) => 3,
            (true, true) => 2,
        };
        match script.up_to(choice_count) {
            1 => {
                let fault = Fault::of_service(class, Target::All, script.one_of([2, 10, 30]));
                script.add(fault, cluster.chaos_length);
            }
            2 => {
                for _ in 0..3 {
                    let fault =
                        Fault::of_service(class, script.node().into(), script.one_of([30, 100]));
                    let rest = script.wait_within(longest);
                    let length = script.any_time();
                    script.add(fault, length);
                    script.wait(rest);
                }
            }
            _ => {}
        }
    }
    let socket_fault_percent =
        if cluster.allows(ChaosKind::Partition) { cluster.odds.socket_fault_percent } else { 70 };
    for fault in cluster.requested_kinds.iter().copied().filter_map(SocketFault::of) {
        // It costs a run no time, because it only changes the restarts that other faults cause.
        let is_free = fault == SocketFault::NewAddress && cluster.odds.composes_episodes;
        if cluster.kinds.is_empty() || is_free || script.percent(socket_fault_percent) {
            add_socket_fault(&mut script, fault);
        }
    }
    for &kind in &cluster.requested_kinds {
        if kind == ChaosKind::UnknownName {
            let fault = Fault::special(kind, Target::All, 100);
            script.faults.push(Box::new(fault.lasting(cluster.chaos_length)));
        }
        if kind.family() == FaultFamily::Replies {
            add_kept_replies(&mut script, kind);
        }
    }
    script.faults
}

/// Keeps the replies to one node for a period in each quarter. Episodes do that, too, but only in some runs with crashes.
fn add_kept_replies(script: &mut Script<'_>, kind: ChaosKind) {
    for quarter in 0..4 {
        script.now = script.longest.times(quarter);
        script.wait_within(script.longest);
        let fault = Fault::special(kind, script.node().into(), 100);
        let length = script.long();
        script.add(fault, length);
    }
}

/// Adds a fault of sockets for the whole run, or for a period in each quarter. A test asks for these faults by name, so they do
/// not depend on the allowed kinds.
fn add_socket_fault(script: &mut Script<'_>, fault: SocketFault) {
    let whole_run = script.cluster.chaos_length;
    if fault == SocketFault::NewAddress {
        let percent = script.one_of([30, 100, 100]);
        script.faults.push(Box::new(fault.on(Target::All, percent).lasting(whole_run)));
        return;
    }
    if fault == SocketFault::TcpReset && script.percent(40) {
        let percent = script.one_of(script.cluster.odds.reset_percents);
        script.faults.push(Box::new(fault.on(Target::All, percent).lasting(whole_run)));
        return;
    }
    // Many programs connect only at their start, unless another fault breaks their connections.
    let hits_start = script.cluster.kinds.is_empty() || script.percent(30);
    for quarter in 0..4 {
        script.now = script.longest.times(quarter);
        let mut target = Target::All;
        if quarter > 0 || !hits_start {
            script.wait_within(script.longest);
            if script.percent(50) {
                target = script.node().into();
            }
        }
        let length = if quarter > 0 && script.percent(30) { script.short() } else { script.long() };
        script.faults.push(Box::new(fault.on(target, 100).at(script.now).lasting(length)));
    }
}

/// A writer stalls between a read and the write that depends on it, while the others go on. That must outlast leases and the ages
/// of garbage collection, so it takes from a twelfth to a half of the time of the faults.
pub(super) fn stalled_writer(script: &mut Script<'_>) {
    let length = script.cluster.chaos_length;
    let away = script.rng.log_uniform(length.mul_div_floor(1, 12), length.mul_div_floor(1, 2));
    let node = script.node();
    let nth = script.up_to(3);
    let before = script.long();
    script.wait(before);
    let write = AtSeam::before(SeamTrigger::SERVICE_WRITE);
    let fault = match script.up_to(4) {
        1 => when_at(node, Fault::clog(node.into()), AtSeam::after(SeamTrigger::SEND), nth, away),
        2 => when(Fault::pause(node.into()), write, nth, away),
        _ => when(Fault::pause(Target::All), write, nth, away),
    };
    script.add(fault, away);
    script.wait(away + before);
}

//! `regent move` and `regent drain`. Both wait until the programs have stopped.

use super::own_status;
use crate::args::{DrainArgs, MoveArgs};
use crate::cluster::{Cluster, Place, unknown_node};
use crate::election::beat;
use crate::exit::{self, Failure, Outcome};
use crate::log;
use crate::protocol::{Request, Response, RoleStatus};
use crate::socket::{LocalService, RETRY_INTERVAL};
use interregnum_core::{LocalTime, Span};
use interregnum_host::now;
use std::thread;

/// The time for which a refused move is repeated, because this node may not know of a program that has just started.
const TABLE_LAG: Span = Span::secs(1);

/// Returns the longest wait: one term for a silent leader, and one as a margin.
const fn patience(cluster: &Cluster) -> Span {
    cluster.settings.term.times(2)
}

/// Fails with a hint if the cluster has no such member. Only the service knows of changes.
fn require_member(service: &LocalService, name: &str) -> Result<(), Failure> {
    let names: Vec<_> = own_status(service)?.nodes.into_iter().map(|node| node.name).collect();
    let is_member = names.iter().any(|known| known == name);
    is_member.then_some(()).ok_or_else(|| unknown_node(name, names.iter().map(String::as_str)))
}

fn print_leader(role: &RoleStatus) {
    log::result(match role.holder.as_ref().zip(role.epoch) {
        Some((node, epoch)) => format!("{}: node {node} leads in epoch {epoch}", role.role),
        None => format!("{}: no leader, because no other node has a program for it", role.role),
    });
}

pub(crate) fn move_role(place: &Place, args: &MoveArgs) -> Outcome {
    let cluster = Cluster::read(place)?;
    let service = LocalService::find(&cluster, place)?;
    let MoveArgs { role, target } = args;
    require_member(&service, target)?;
    let started_at = now();
    let mut ask_at = LocalTime(0);
    while now().since(started_at) < patience(&cluster) {
        if ask_at <= now() {
            match service.ask(&Request::Move { role: role.to_string(), to: target.clone() }) {
                Ok(_) => ask_at = now().after(beat(cluster.settings.term).times(2)),
                Err(_) if now().since(started_at) < TABLE_LAG => {}
                Err(failure) => return Err(failure),
            }
        }
        let status = own_status(&service)?;
        let has_moved = |other: &&RoleStatus| {
            other.role == role.as_str() && other.leader.as_ref() == Some(target)
        };
        if let Some(role) = status.roles.iter().find(has_moved) {
            print_leader(role);
            return Ok(exit::SUCCESS);
        }
        thread::sleep(RETRY_INTERVAL);
    }
    let patience = patience(&cluster);
    Err(Failure::failed(format!(
        "`{role}` has not moved within {patience}, but may still; see `regent status`"
    )))
}

/// Repeats the order of a drain until the node follows it or is down.
fn give_order(service: &LocalService, args: &DrainArgs, patience: Span) -> Result<(), Failure> {
    let give_up_at = now().after(patience);
    let mut is_noted = false;
    let mut order = None;
    loop {
        let request = Request::Drain { node: args.target.clone(), is_drained: !args.undo, order };
        match service.ask(&request)? {
            Response::Pending { reason, .. } if now() > give_up_at => {
                return Err(Failure::failed(reason));
            }
            Response::Pending { reason, order: given } => {
                order = given;
                if !std::mem::replace(&mut is_noted, true) {
                    log::note(format!("waiting, because {reason}"));
                }
                thread::sleep(RETRY_INTERVAL * 10);
            }
            Response::Warned { warnings } => {
                for warning in &warnings {
                    log::note(format!("warning: {warning}"));
                }
                return Ok(());
            }
            _ => return Ok(()),
        }
    }
}

pub(crate) fn drain(place: &Place, args: &DrainArgs) -> Outcome {
    let cluster = Cluster::read(place)?;
    let service = LocalService::find(&cluster, place)?;
    let target = &args.target;
    require_member(&service, target)?;
    let is_there = |role: &RoleStatus| role.holder.as_ref() == Some(target);
    let mut led = own_status(&service)?.roles;
    led.retain(is_there);
    give_order(&service, args, patience(&cluster))?;
    if args.undo {
        log::result(format!("Node {target} may lead again."));
        return Ok(exit::SUCCESS);
    }
    let give_up_at = now().after(patience(&cluster));
    while now() < give_up_at {
        let status = own_status(&service)?;
        let is_involved = |role: &RoleStatus| is_there(role) || role.waiting.contains(target);
        if status.has_majority && !status.roles.iter().any(is_involved) {
            let was_led = |role: &&RoleStatus| led.iter().any(|old| old.role == role.role);
            for role in status.roles.iter().filter(was_led) {
                print_leader(role);
            }
            log::result(format!("Node {target} is drained, until `regent drain {target} --undo`."));
            return Ok(exit::SUCCESS);
        }
        thread::sleep(RETRY_INTERVAL);
    }
    Err(Failure::failed(format!(
        "node {target} is drained, but no majority has confirmed within {} that its programs have stopped",
        patience(&cluster)
    )))
}

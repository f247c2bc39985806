//! Turns lanes into facts, for a `System` of another project that draws its leaders and reports no facts.
//!
//! A lane does not know pauses, nor whether its role was wanted. So a paused holder still leads here.

use super::roles::Roles;
use super::window::Window;
use crate::check::RoleLane;
use crate::check::progress::RoleChange;
use crate::cluster::clock::TrueTime;
use interregnum_core::{NodeId, NodePart, ProcessId, Span};
use std::collections::BTreeMap;

/// `window` has ended.
pub(super) fn roles_of(lanes: &[&RoleLane], window: &Window, shortest_open: Span) -> Roles {
    let mut roles = Roles::new(lanes.iter().map(|lane| lane.name.clone()).collect(), shortest_open);
    let end = window.span().end;
    let mut changes = Vec::new();
    for lane in lanes {
        // A holder is a text, so each one gets a made-up process.
        let mut processes = BTreeMap::new();
        for term in &lane.terms {
            let [node, part, ..] = processes.len().to_le_bytes();
            let unused = ProcessId { node: NodeId(node), part: NodePart(part) };
            let process = *processes.entry(&*term.who).or_insert(unused);
            changes.push((TrueTime(term.from_ns), (&*lane.name, RoleChange::Leads(process, None))));
            if let Some((at_ns, _)) = term.ended {
                changes.push((TrueTime(at_ns), (&*lane.name, RoleChange::Loses(process))));
            }
        }
    }
    changes.sort_by_key(|(at, _)| *at);
    let (measured, later) = changes.split_at(changes.partition_point(|(at, _)| *at <= end));
    let no_leases = &|_, _| None;
    let open_window = window.without_end();
    for (at, (name, change)) in measured {
        roles.on_idle(*at, &open_window);
        roles.on_change(*at, name, *change, no_leases, &open_window);
    }
    roles.end_window(end, no_leases, &open_window);
    for (at, (name, change)) in later {
        roles.on_idle(*at, window);
        roles.on_change(*at, name, *change, no_leases, window);
    }
    roles.lacks_causes = true;
    roles
}

//! The words of the leader-election service in the story of a run.

use crate::leadership::planted_bugs::Planted;
use crate::leadership::process::{Process, process_name};
use interregnum_core::consensus::{Consensus, LogSlot};
use interregnum_core::leadership::{
    ChangingLog, Command, Epoch, LeadershipProcess, Message, Notice, RoleId, Roles, Session, Status,
};
use interregnum_sim::check::layer_event;
use interregnum_sim::prelude::*;
use std::collections::BTreeMap;

/// Tells the changes of the table of roles when the first service applies them.
#[derive(Default)]
pub(crate) struct TableChanges {
    applied: LogSlot,
    sessions: BTreeMap<NodeId, Session>,
    /// In the order of the table.
    roles: Vec<ToldRole>,
}

/// The part of a role that a story tells.
#[derive(Clone, Copy, PartialEq, Eq)]
struct ToldRole {
    id: RoleId,
    epoch: Epoch,
    leader: Option<ProcessId>,
    moves_to: Option<NodeId>,
}

impl TableChanges {
    fn tell_sessions(&self, table: &Roles<Planted>, moments: &mut Moments) {
        for (node, session) in table.sessions() {
            let Some(old) = self.sessions.get(&node) else { continue };
            if old.id == session.id {
                if old.is_open && !session.is_open {
                    moments.tell(format!("the session of {node} expires"));
                }
                if old.next.is_none() && session.next.is_some() {
                    moments.add_detail(format!("a new session of {node} waits for the old one"));
                }
            } else if old.next.is_some_and(|(next, _)| next == session.id) {
                moments.tell(format!("the session of {node} expires, and its new one opens"));
            } else if old.is_open {
                moments.tell(format!("a new session of {node} replaces its open one"));
            } else {
                moments.add_detail(format!("{node} opens a new session"));
            }
        }
    }

    fn tell_roles(&self, roles: &[ToldRole], moments: &mut Moments) {
        let mut old_roles = self.roles.iter().peekable();
        let mut deleted = Vec::new();
        for role in roles {
            let ToldRole { id, epoch, leader, .. } = *role;
            deleted.extend(std::iter::from_fn(|| old_roles.next_if(|old| old.id < id)));
            let old = old_roles.next_if(|old| old.id == id);
            let old_leader = old.and_then(|old| old.leader);
            if leader != old_leader || old.is_some_and(|old| old.epoch != epoch) {
                moments.add_detail(
                    match (old_leader.map(process_name), leader.map(process_name)) {
                        (Some(old), Some(new)) => {
                            format!(
                                "the log takes {id} from {old}, and gives it to {new} in {epoch}"
                            )
                        }
                        (None, Some(new)) => format!("the log gives {id} to {new} in {epoch}"),
                        (Some(old), None) => format!("the log takes {id} from {old}"),
                        (None, None) => format!("{id} has no leader in {epoch}"),
                    },
                );
            }
            if let Some(node) = role.moves_to
                && old.is_none_or(|old| old.moves_to != role.moves_to)
            {
                moments.tell(format!("{id} is to move to {node}"));
            }
        }
        for role in deleted.into_iter().chain(old_roles) {
            moments.add_detail(format!("the log deletes {}", role.id));
        }
    }
}

impl Storyteller<Process> for TableChanges {
    fn after_step(&mut self, process: ProcessId, view: View<'_, Process>, moments: &mut Moments) {
        let log = match view.machine(process) {
            Some(LeadershipProcess::Service(service)) => service.log(),
            Some(LeadershipProcess::Library(library)) => library.service().log(),
            _ => return,
        };
        if log.applied() > self.applied {
            self.tell_sessions(log.app(), moments);
            let mut roles = Vec::with_capacity(self.roles.len());
            for (id, role) in log.app().roles() {
                let leader = role.holder.map(|holder| holder.client);
                roles.push(ToldRole { id, epoch: role.epoch, leader, moves_to: role.moves_to });
            }
            self.tell_roles(&roles, moments);
            self.applied = log.applied();
            self.roles = roles;
            self.sessions = log.app().sessions().map(|(node, session)| (node, *session)).collect();
        }
    }

    fn wording(&self, event: &Event<'_, Process>) -> Wording {
        match event {
            Event::Sent { message: Layers::Upper(message), .. }
            | Event::Delivered { message: Layers::Upper(message), .. } => match message {
                Message::Propose { command: Command { change, .. }, .. } => {
                    Wording::Words(format!("{change:?}"))
                }
                Message::Act { role, epoch, .. } => Wording::Words(format!("Act({role}, {epoch})")),
                Message::Acted { role, epoch, accepted, .. } => {
                    let answer = if *accepted { "Accepted" } else { "Refused" };
                    Wording::Words(format!("{answer}({role}, {epoch})"))
                }
            },
            Event::Notified { notice: Layers::Upper(notice), .. }
            | Event::Noticed { notice: Layers::Upper(notice), .. } => match notice {
                Notice::Status(status) => Wording::Words(describe_status(status)),
                Notice::Elected { role, epoch, until, .. } => {
                    Wording::Words(format!("Elected({role}, {epoch}, until {until:?})"))
                }
                _ => Wording::Plain,
            },
            _ if layer_event::<_, ChangingLog<Planted>>(event).is_some() => Wording::LowerLayer,
            _ => Wording::Plain,
        }
    }
}

fn describe_status(status: &Status) -> String {
    let mut clauses = Vec::new();
    for (role, wish) in &status.roles {
        match wish.wants {
            Some(priority) if priority.0 > 0 => {
                clauses.push(format!("wants {role} with priority {}", priority.0));
            }
            Some(_) => clauses.push(format!("wants {role}")),
            None => clauses.push(format!("does not want {role}")),
        }
        if wish.left.0 > 0 {
            clauses.push(format!("has left {} of {role}", wish.left));
        }
    }
    for (role, _) in &status.watches {
        clauses.push(format!("watches {role}"));
    }
    format!("Status[{}]", clauses.join(", "))
}

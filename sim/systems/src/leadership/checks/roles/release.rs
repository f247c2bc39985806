//! Checks SI4: a client that has ended or does not want a role does not keep it.
//!
//! Other clients depend on this. Only the client itself can report that it does not want the role, and only its service
//! can report that the client has ended.

use crate::leadership::process::Process;
use crate::leadership::properties::SI4;
use interregnum_core::leadership::{Epoch, Notice, RoleId, SERVICE, Status};
use interregnum_sim::prelude::*;
use litemap::LiteMap;
use std::collections::BTreeSet;

#[derive(Clone, Debug, Default, StableHash)]
pub(crate) struct ReleaseCheck {
    /// The last life of each client that has ended, as its service was told.
    ended: LiteMap<ProcessId, Life>,
    /// The clients that do not want the role, according to their last status.
    declined: BTreeSet<(RoleId, ProcessId)>,
    /// The clients that have since heard that they lead such a role, and the epoch.
    unwanted_epochs: LiteMap<(RoleId, ProcessId), Epoch>,
}

impl ReleaseCheck {
    /// Handles a service's notice to a client that it leads.
    fn on_election_notice(
        &mut self,
        client: ProcessId,
        life: Life,
        role: RoleId,
        epoch: Epoch,
        judge: &mut Judge,
    ) {
        let Some(ended) = self.ended.get(&client).copied() else { return judge.checked(&SI4) };
        judge.exercised(&SI4);
        if life <= ended {
            let summary = format!(
                "the service extends the time of {client} in {role} in {epoch}, but knows that its life {} has ended",
                life.0
            );
            fail(client, summary, judge);
        }
    }

    /// Handles the status that a client sends to its service. If the client has heard that it leads a role that it does
    /// not want, this status must report that it has left.
    fn on_status(&mut self, client: ProcessId, status: &Status, judge: &mut Judge) {
        for (&role, wish) in &status.roles {
            let key = (role, client);
            let unwanted_epoch = self.unwanted_epochs.remove(&key);
            if wish.wants.is_some() {
                self.declined.remove(&key);
                continue;
            }
            self.declined.insert(key);
            let Some(epoch) = unwanted_epoch else { continue };
            judge.exercised(&SI4);
            if wish.left < epoch {
                let summary = format!(
                    "{client} leads {role} in {epoch} without wanting it, and does not report that it has left"
                );
                fail(client, summary, judge);
            }
        }
    }

    /// Forgets the state of a process that has ended.
    fn on_ended(&mut self, process: ProcessId) {
        self.declined.retain(|(_, client)| *client != process);
        self.unwanted_epochs.retain(|(_, client), _| *client != process);
        // A restarted service does not know which clients have ended.
        if process.part == SERVICE {
            self.ended.retain(|client, _| client.node != process.node);
        }
    }
}

fn fail(client: ProcessId, summary: String, judge: &mut Judge) {
    judge.fail(Failure::new(&SI4, summary.clone()).because(judge.now(), client.node, summary));
}

impl CheckRule<Process> for ReleaseCheck {
    const PROPERTIES: &[Property] = &[SI4];
    const EVENTS: EventKinds = EventKinds::of(&[
        EventKind::Notified,
        EventKind::Noticed,
        EventKind::ToldExit,
        EventKind::Crashed,
        EventKind::Halted,
    ]);

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, judge: &mut Judge) {
        match *event {
            Event::ToldExit { process, exited, life } if process.part == SERVICE => {
                let client = ProcessId { part: exited, ..process };
                let ended = self.ended.entry(client).or_insert(life);
                *ended = life.max(*ended);
            }
            Event::Notified {
                from,
                to,
                notice: Layers::Upper(Notice::Elected { life, role, epoch, .. }),
            } => {
                let client = ProcessId { part: to, ..from };
                self.on_election_notice(client, *life, *role, *epoch, judge);
            }
            Event::Noticed {
                to,
                notice: Layers::Upper(Notice::Elected { life, role, epoch, .. }),
                ..
            } if view.start_count(to) == life.0 && self.declined.contains(&(*role, to)) => {
                let latest = self.unwanted_epochs.entry((*role, to)).or_insert(*epoch);
                *latest = (*epoch).max(*latest);
            }
            Event::Notified { from, notice: Layers::Upper(Notice::Status(status)), .. } => {
                self.on_status(from, status, judge);
            }
            Event::Crashed { process, .. } | Event::Halted { process, .. } => {
                self.on_ended(process)
            }
            _ => {}
        }
    }
}

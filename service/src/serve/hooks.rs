//! The calls by which the election's main loop reaches the rest of the service.

use super::kill_time::KillTimeFile;
use super::state::Shared;
use crate::election::{Notice, Process, Record, beat, duration, idle_sync_interval};
use crate::peers;
use crate::protocol::Response;
use crate::roster::Roster;
use interregnum_core::consensus::LogEntry;
use interregnum_core::encoded::{EncodedMachine, decode, encode};
use interregnum_core::leadership::{self, Change, Command, SessionId};
use interregnum_core::paxos::eras;
use interregnum_core::{Layers, NodePart, ProcessId, paxos};
use interregnum_host::{NodeHooks, now};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

pub(super) struct Hooks<'s> {
    pub(super) shared: &'s Arc<Shared>,
    pub(super) kill_time: KillTimeFile,
    /// The open session of this node.
    pub(super) session: Option<SessionId>,
}

/// Returns the address of each node. Removed ones may still ask for a handover.
pub(super) fn addresses(roster: &Roster) -> Vec<(ProcessId, String)> {
    roster.nodes.iter().map(|(id, node)| (ProcessId::main(*id), node.address.clone())).collect()
}

impl NodeHooks for Hooks<'_> {
    fn send_notice(&mut self, to: NodePart, number: u64, bytes: &[u8]) {
        let Some(Layers::Upper(mut notice)) = decode::<Notice>(bytes) else { return };
        let (life, deadline) = match &mut notice {
            leadership::Notice::Elected { life, until, .. } => (*life, Some(until)),
            leadership::Notice::Yield { life, .. } => (*life, None),
            _ => return,
        };
        // The `regent lead` kills one beat before the deadline. The service does it only if that has not happened.
        let now = now();
        let beat = beat(self.shared.cluster.settings.term);
        let kill_at =
            deadline.as_ref().map(|at| now.after(at.remaining(now) - beat.mul_div_floor(1, 2)));
        if let Some(kill_at) = kill_at {
            self.kill_time.set(kill_at);
        }
        let mut state = self.shared.lock();
        let may_be_drained = state.informed_session != self.session;
        let Some(program) = state.programs.get_mut(to, life) else { return };
        if !may_be_drained || program.kill_at.is_some() {
            program.kill_at = kill_at.or(program.kill_at);
        } else if !program.standing.is_drained {
            // The election repeats the notice in each beat. A `regent lead` that was told of a drain starts no program, and
            // needs the notice to give its role back.
            return;
        }
        if let Some((deadline, lag)) = deadline.zip(program.clock_lag) {
            *deadline = lag.convert(*deadline, beat.mul_div_floor(1, 4)).unwrap_or(*deadline);
        }
        if let Some((sender, bytes)) =
            program.sender.as_ref().zip(encode::<Notice>(&Layers::Upper(notice)).ok())
        {
            sender.send(&Response::Notice { number, bytes });
        }
    }

    /// Lets the renewals of all nodes share their syncs, unless one is late. The election sees a slow disk.
    fn sync_interval(&mut self, record: &[u8]) -> Duration {
        if let Some(Layers::Lower(eras::Record::Log(record))) = decode::<Record>(record)
            && let paxos::Record::Accepted { entry: LogEntry::Order(command), .. } = record
            && let eras::Command::App(Command { change: Change::Renew { node, .. }, .. }) = command
            && let Some(term) = self.shared.lock().table.term_if_renewed_in_time(node, now())
        {
            return duration(idle_sync_interval(term.min(self.shared.cluster.settings.term)));
        }
        Duration::ZERO
    }

    fn answer_call(&mut self, call: &[u8]) -> Option<Vec<u8>> {
        Some(peers::answer(call, |request| self.shared.answer_peer(request)))
    }

    fn new_addresses(&mut self, machine: &EncodedMachine) -> Vec<(ProcessId, String)> {
        let Some(Process::Service(service)) = machine.downcast_ref::<Process>() else {
            return Vec::new();
        };
        self.shared.follow_era(service).map_or(Vec::new(), |roster| addresses(&roster))
    }

    fn observe(&mut self, machine: &EncodedMachine) {
        let Some(Process::Service(service)) = machine.downcast_ref::<Process>() else { return };
        let mut state = self.shared.lock();
        if let Some(transitions) = state.table.update(service, self.shared.node, now()) {
            for transition in transitions {
                self.shared.announce(&mut state, transition);
            }
            self.shared.publish(&mut state);
        }
        let session = state.table.open_session(self.shared.node).map(|session| session.id);
        if std::mem::replace(&mut self.session, session) != session
            && let Some(session) = session
        {
            let shared = Arc::clone(self.shared);
            thread::spawn(move || shared.learn_orders(session));
        }
        let longest_term = state.table.longest_term;
        if longest_term > state.programs.file.longest_term {
            state.programs.file.longest_term = longest_term;
            drop(state);
            let _ = self.shared.save();
        }
    }
}

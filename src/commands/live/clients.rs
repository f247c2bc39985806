//! Runs the clients of a scenario against real nodes.

use super::cluster::ClusterFolder;
use super::faults::FaultSchedule;
use super::followed::FollowedProcesses;
use super::processes::Processes;
use crate::signals::is_interrupted;
use interregnum_core::{CallId, ProcessId, Span};
use interregnum_host::Client as Connection;
use interregnum_sim::cluster::event::Client;
use interregnum_sim::registry::live::{ClientCall, EncodedAction, LiveClients};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, Instant};

/// The interval between checks for an interrupt.
const INTERRUPT_CHECK_INTERVAL: Span = Span::millis(100);

/// The clients of a scenario and their connections.
pub(super) struct RunningClients {
    /// The workload of the system, which decides what the clients do.
    clients: Box<dyn LiveClients>,
    /// A connection to each process, which all clients share.
    connections: BTreeMap<ProcessId, Connection>,
    answers: Receiver<(CallId, Vec<u8>)>,
    /// The time of each client's next alarm.
    alarms: BTreeMap<Client, Span>,
    started: Instant,
    /// The calls so far.
    pub(super) calls: Vec<ClientCall>,
}

impl RunningClients {
    pub(super) fn new(cluster: &ClusterFolder, clients: Box<dyn LiveClients>) -> Self {
        let (answer_sender, answers) = channel();
        let connect = |(process, address): (&ProcessId, &SocketAddr)| {
            let answer_sender = answer_sender.clone();
            // Answers after the run are discarded.
            let on_answer = move |id, reply: &[u8]| drop(answer_sender.send((id, reply.to_vec())));
            let keys = cluster.settings.keys.clone();
            (*process, Connection::new(*address, cluster.number, keys, on_answer))
        };
        let connections = cluster.settings.processes.iter().map(connect).collect();
        Self {
            clients,
            connections,
            answers,
            alarms: BTreeMap::new(),
            started: Instant::now(),
            calls: Vec::new(),
        }
    }

    fn elapsed(&self) -> Span {
        Span::nanos(u64::try_from(self.started.elapsed().as_nanos()).unwrap_or(u64::MAX))
    }

    /// Runs the clients until `duration` has passed, and begins and ends faults at their times.
    ///
    /// One thread does everything in turn: it applies the faults that are due, wakes the clients whose alarms are due,
    /// and then waits for the next answer of a node. The wait ends in time for the next fault, alarm or interrupt.
    pub(super) fn run(
        &mut self,
        duration: Span,
        mut faults: FaultSchedule<'_>,
        processes: &mut Processes,
        followed: &mut FollowedProcesses<'_>,
    ) -> Result<(), String> {
        let actions = self.clients.begin();
        self.carry_out(actions);
        while self.elapsed() < duration && !is_interrupted() {
            faults.apply_due(|| self.elapsed(), processes, followed)?;
            processes.handle_ended()?;
            let now = self.elapsed();
            let due_alarms = self.alarms.iter().filter(|(_, due_at)| **due_at <= now);
            let due_clients: Vec<_> = due_alarms.map(|(client, _)| *client).collect();
            for client in due_clients {
                self.alarms.remove(&client);
                let actions = self.clients.wake(client, self.elapsed());
                self.carry_out(actions);
            }
            // Waits for an answer, but only until something else is due.
            let next_due_at = self.alarms.values().copied().chain(faults.next_at()).min();
            let wait_until = next_due_at
                .unwrap_or(duration)
                .min(duration)
                .min(self.elapsed() + INTERRUPT_CHECK_INTERVAL);
            let longest_wait = Duration::from_nanos((wait_until - self.elapsed()).as_nanos());
            match self.answers.recv_timeout(longest_wait) {
                Ok((id, reply)) => {
                    let (actions, _) = self.clients.answer(id, &reply, self.elapsed());
                    self.carry_out(actions);
                }
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => {
                    return Err("no connection is left".to_owned());
                }
            }
        }
        if is_interrupted() { Ok(()) } else { faults.list_waiting(processes) }
    }

    fn carry_out(&mut self, actions: Vec<EncodedAction>) {
        for action in actions {
            match action {
                EncodedAction::Call { id, to, call } => {
                    // A lost call needs no handling: the client's alarm makes it retry.
                    let at = interregnum_host::now();
                    self.calls.push(ClientCall { at, id, to, call: call.clone() });
                    let process = self.connections.get(&to);
                    let _ = process.map(|process| process.call(id, &call));
                }
                EncodedAction::Wake { client, after } => {
                    self.alarms.insert(client, self.elapsed() + after);
                }
            }
        }
    }
}

//! Starts the commands of users, and gives them the breaks between faults for which they ask.

use crate::run::Run;
use crate::scenario::Target;
use crate::system::System;
use interregnum_core::{NodeSet, ProcessId};

impl<S: System> Run<'_, S> {
    /// Starts a command on one of the targets that has it and runs.
    pub(super) fn start_command(&mut self, fault_index: u32, name: &str, target: &Target) {
        let commands = self.system.programs(self.setup).commands;
        let Some(command) = commands.iter().find(|it| it.name == name) else { return };
        let mut rng = self.fault_rng(fault_index);
        let nodes = self.view().resolve(target, &mut rng).nodes.intersection(command.nodes);
        let mut running = Vec::new();
        for node in nodes.iter() {
            let index = self.cluster.process_index(ProcessId::main(node));
            running.extend(index.filter(|index| self.cluster.process_at(*index).is_up));
        }
        let message = self.programs.command(command.name);
        let Some((&index, message)) = rng.choose(&running).zip(message) else {
            self.fault_states[fault_index as usize].has_no_target = true;
            return;
        };
        let node = self.cluster.process_at(index).id.node;
        self.record_start(fault_index, &self.view().whole_nodes(NodeSet::from_iter([node])));
        self.cluster.send_from_fault(index, fault_index, message, &mut self.timeline);
        self.record_end(fault_index);
    }

    /// Ends all faults if a command has asked for a break. No other fault begins during it.
    pub(in crate::run) fn grant_fault_break(&mut self) {
        let Some(length) = self.programs.take_fault_break() else {
            return;
        };
        let now = self.timeline.time();
        self.fault_break_ends_at = self.fault_break_ends_at.max(now.after(length));
        for fault_index in self.view().order_of_faults() {
            if !self.plan.faults[fault_index as usize].is_harmful() {
                continue;
            }
            let state = &mut self.fault_states[fault_index as usize];
            if state.is_active && self.calm_since.is_none() {
                state.ends_at = Some(now);
            }
            self.end_fault(fault_index);
        }
    }
}

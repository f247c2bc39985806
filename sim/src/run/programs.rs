//! Starts the real programs of a run, and waits until they are ready. A run reaches its programs only through [`programs_of`],
//! so it need not ask whether it has any.

use super::Run;
use super::timeline::ScheduledEvent;
use crate::cluster::real_programs::NodeAtCalm;
use crate::cluster::{ProcessorTime, ProgramOutputs, RealPrograms};
use crate::files::Loss;
use crate::system::System;
use interregnum_core::{DiskImage, DiskPlace, Machine, NodeId, NodeSet, Span};
use std::path::Path;

/// Returns the real programs of a system. A system without any gets an object that does nothing.
pub(crate) fn programs_of<S: System>(system: &S) -> &dyn RealPrograms<S::Process> {
    system.hosting().real_programs.unwrap_or(&NoPrograms)
}

#[derive(Debug)]
struct NoPrograms;

impl<M: Machine> RealPrograms<M> for NoPrograms {
    fn collect_evidence(&self, _: &Path) {}

    fn are_ready(&self) -> bool {
        true
    }

    fn sigterm(&self) -> M::Message {
        unreachable!("only the nodes of real programs get a signal")
    }

    fn outputs(&self) -> ProgramOutputs<M> {
        ProgramOutputs::NONE
    }

    fn take_cached_writes(&self, _: NodeId) -> Vec<(DiskPlace, M::Record)> {
        Vec::new()
    }

    fn see_power_failure(
        &self,
        _: NodeId,
        _: Span,
        _: &DiskImage<M::Record>,
        _: &DiskImage<M::Record>,
    ) -> Vec<Loss> {
        Vec::new()
    }

    fn end_run(&self, _: &[(NodeId, DiskImage<M::Record>)]) {}

    fn count_processor_time(&self) {}

    fn take_processor_time(&self) -> ProcessorTime {
        ProcessorTime::default()
    }
}

impl<S: System> Run<'_, S> {
    /// Starts the nodes. A program needs to know the others at its first start, but its machine sees only its own configuration.
    #[cold]
    pub(super) fn start_programs(&mut self) {
        let view = self.timeline.view(&self.cluster);
        for process in view.processes() {
            if let Some(config) = view.config(process) {
                self.programs.introduce(process.node, config);
            }
        }
        self.timeline.programs = Some(self.programs);
        self.cluster.start_cluster(&mut self.timeline);
        self.await_programs();
    }

    /// Begins the faults and the clients if all programs are ready, and otherwise looks again later.
    #[cold]
    pub(super) fn await_programs(&mut self) {
        if self.programs.are_ready() {
            self.schedule_plan();
            self.with_clients(|workload, context| workload.begin(context));
        } else {
            self.postpone(ScheduledEvent::AwaitPrograms);
        }
    }

    pub(super) fn tell_programs_of_calm(&self, healed: NodeSet) {
        let Some(programs) = self.timeline.listening_programs() else { return };
        let view = self.timeline.view(&self.cluster);
        let mut nodes = Vec::new();
        for process in view.processes() {
            nodes.push(NodeAtCalm {
                node: process.node,
                machine: view.machine(process),
                is_in_first_life: view.is_up(process) && view.start_count(process) <= 1,
            });
        }
        programs.begin_calm_phase(healed, &nodes, Span::nanos(view.now().0));
    }
}

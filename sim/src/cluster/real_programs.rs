//! Nodes whose machines stand for real processes. They need time to start, have files, and can be asked to stop.

use super::event::Event;
use super::{Cluster, Delivery, ProcessorTime, ProgramOutputs, Scheduler, TraceMark};
use crate::files::{Loss, Record};
use interregnum_core::{DiskImage, DiskPlace, Input, Machine, NodeId, NodeSet, Span, Window};
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::path::Path;

/// The real programs of a system. A method concerns the run in the present thread, unless it says otherwise.
pub trait RealPrograms<M: Machine>: Debug + Send + Sync {
    /// Lets the run that begins write the logs and files of its nodes into this folder. That must not change the run.
    fn collect_evidence(&self, folder: &Path);

    /// Lets a run that collects evidence also write core files of the processes that this node has at this time.
    fn request_cores(&self, _node: NodeId, _at: Span) {}

    /// Returns true if each program has been ready. Clients begin then, and the times of all faults count from then.
    /// A program that does not become ready must fail the run.
    fn are_ready(&self) -> bool;

    /// Returns the message that asks a program to stop.
    fn sigterm(&self) -> M::Message;

    /// Returns the message that starts a command.
    fn command(&self, _name: &'static str) -> Option<M::Message> {
        None
    }

    /// Returns the time without faults for which a command has asked since the last call.
    fn take_fault_break(&self) -> Option<Span> {
        None
    }

    /// Returns the functions by which faults recognise files and printed lines.
    fn outputs(&self) -> ProgramOutputs<M>;

    /// Returns the function that names the seam of a printed line, or of a change of a role.
    fn seams_of_facts(&self) -> fn(&M::Fact) -> Option<String> {
        |_| None
    }

    /// Returns the function that gives the text of a printed line, if the story of a run should tell that line.
    #[doc(hidden)]
    fn story_lines(&self) -> fn(&M::Fact) -> Option<String> {
        |_| None
    }

    /// Returns the last writes of a node that loses power, if its disk may lack some of them, such as changes of a mapped file.
    fn take_cached_writes(&self, node: NodeId) -> Vec<(DiskPlace, M::Record)>;

    /// Returns what a power failure has taken from the files of a node. It is called only in a run that is traced.
    fn see_power_failure(
        &self,
        node: NodeId,
        at: Span,
        before: &DiskImage<M::Record>,
        after: &DiskImage<M::Record>,
    ) -> Vec<Loss>;

    /// Learns that a run which collects evidence is over. `disks` belong to the nodes that are down. The machines of the
    /// other nodes are dropped afterwards.
    fn end_run(&self, disks: &[(NodeId, DiskImage<M::Record>)]);

    /// Learns that any run is over, while its programs still exist.
    fn count_processor_time(&self);

    /// Returns the sums over the runs of all threads since the last call.
    fn take_processor_time(&self) -> ProcessorTime;

    /// Returns the number of rests of threads at each place since the last call. To name a place takes time, so only the runs
    /// after the first call count.
    #[doc(hidden)]
    fn take_rest_places(&self) -> BTreeMap<String, u64> {
        BTreeMap::new()
    }

    // The run loop tells the programs the following, each time before the observers see it.

    /// Learns the configuration of a node before the first node starts.
    #[doc(hidden)]
    fn introduce(&self, _node: NodeId, _config: &M::Config) {}

    /// Learns of an event.
    #[doc(hidden)]
    fn follow_event(&self, _event: &Event<'_, M>, _now: Span) {}

    /// Learns that a node has made a step, and still runs.
    #[doc(hidden)]
    fn follow_step(&self, _node: NodeId, _machine: Option<&M>, _now: Span) {}

    /// Learns that the calm phase begins, before it heals any node.
    #[doc(hidden)]
    fn begin_calm_phase(&self, _healed: NodeSet, _nodes: &[NodeAtCalm<'_, M>], _now: Span) {}

    /// Returns true if the user wants no power failure to damage the file that has or had this path.
    #[doc(hidden)]
    fn is_durable(&self, _node: NodeId, _record: &Record) -> bool {
        false
    }

    /// Returns a sentence for each thing that the user has set aside.
    #[doc(hidden)]
    fn exemption_notes(&self) -> Vec<String> {
        Vec::new()
    }

    /// Returns the user's patterns for known failures, each with true if it matches the failure of the run.
    #[doc(hidden)]
    fn match_known_failures(&self, _message: Option<&str>) -> Vec<(String, bool)> {
        Vec::new()
    }

    /// Learns the time at which the run is judged.
    #[doc(hidden)]
    fn end_at(&self, _now: Span) {}
}

/// The state of a node when the calm phase begins.
#[derive(Debug)]
#[non_exhaustive]
pub struct NodeAtCalm<'c, M> {
    /// Its id.
    pub node: NodeId,
    /// `None` while it is down.
    pub machine: Option<&'c M>,
    /// True if it runs, and has never restarted.
    pub is_in_first_life: bool,
}

/// A command that a user has brought for real programs.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct NodeCommand {
    /// The name of its executable.
    pub name: &'static str,
    /// The nodes that have it.
    pub nodes: NodeSet,
}

impl NodeCommand {
    /// Takes the fields in their order.
    #[must_use]
    pub const fn new(name: &'static str, nodes: NodeSet) -> Self {
        Self { name, nodes }
    }
}

impl<M: Machine> Cluster<M> {
    pub(crate) fn set_program_nodes(&mut self, nodes: NodeSet) {
        self.program_nodes = nodes;
        for process in &mut self.processes {
            process.includes_kernel = nodes.contains(process.id.node);
        }
    }

    /// Returns true if a real program is paused as by `SIGSTOP`, so that its kernel still gets packets and timers. Otherwise a
    /// pause stops the whole computer. One in the middle of a step must do so, because the kernel would send the rest of
    /// that step again.
    pub(super) fn runs_only_kernel(&self, process_index: usize) -> bool {
        let process = &self.processes[process_index];
        process.is_paused()
            && process.includes_kernel
            && process.remaining_effects.is_empty()
            && self.suspending_faults(process.id.node).next().is_none()
    }

    /// Lets the timer of a real program fire now, so that its kernel looks at its threads. Other processes are left alone.
    pub(super) fn wake_program(&mut self, process_index: usize, scheduler: &mut impl Scheduler<M>) {
        let process = &mut self.processes[process_index];
        if process.includes_kernel
            && let Some(timer) = process.timers.first_mut()
        {
            timer.is_armed = true;
            scheduler.schedule_timer(process_index, 0, Window::exactly(Span::ZERO));
        }
    }

    /// Delivers the message of a fault to the present life of a process.
    pub(crate) fn send_from_fault(
        &mut self,
        process_index: usize,
        fault: u32,
        message: M::Message,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let process = &self.processes[process_index];
        let input = Input::Message { from: process.id, message };
        let delivery = Delivery::for_life(process.life, input, TraceMark(None));
        self.schedule_delivery(process_index, delivery, Span::ZERO, scheduler);
        self.record_fault_effect(fault);
    }

    /// Delivers a request to stop. Once the process has ended, it stays down until the fault is released.
    pub(crate) fn ask_to_stop(
        &mut self,
        process_index: usize,
        fault: u32,
        message: M::Message,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let process = &mut self.processes[process_index];
        if !process.is_up {
            return;
        }
        process.faults_keeping_down.insert(fault);
        process.is_asked_to_stop = true;
        self.send_from_fault(process_index, fault, message, scheduler);
    }

    /// Returns the disks that the nodes which are down would find at their next start. The run must be over.
    pub(crate) fn disks_of_stopped_nodes(&mut self) -> Vec<(NodeId, DiskImage<M::Record>)> {
        let mut disks = Vec::new();
        for process_index in 0..self.processes.len() {
            if self.processes[process_index].is_up {
                continue;
            }
            let node = self.processes[process_index].id.node;
            // After a power failure, this drops what only the kernel had.
            self.power_up(node);
            disks.push((node, self.readable_image(node)));
        }
        disks
    }
}

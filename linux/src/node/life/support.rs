//! Answers the run loop of the simulator, and passes on what it tells.

use super::facts::{Action, FileRecord, line_in, unwrap_disk};
use super::mixed::RunsPrograms;
use super::run::{Run, read_node, with_run};
use crate::kernel::files::{Files, Layout, Leftovers};
use crate::node::checks::supervisor::Supervisor;
use crate::node::logs::lines::{MAX_SHOWN_CHARS, escaped, matches, without_colours};
use crate::node::logs::{self, host_of, log, with_evidence};
use crate::tracer::Usage;
use crate::{Computers, Message, PrintedRun};
use interregnum_core::{Contains, DiskImage, DiskPlace, Life, NodeId, NodeSet, Span};
use interregnum_files::{Loss, Record};
use interregnum_sim::check::Check;
use interregnum_sim::cluster::event::Event;
use interregnum_sim::cluster::{
    Kernels, OperatingSystem, ProcessorTime, ProgramOutputs, RealPrograms,
};
use interregnum_sim::internal::NodeAtCalm;
use interregnum_sim::scenario::{SeamTrigger, SocketFault};
use interregnum_testkit::{Frontend, ProgramSupport, Simulation};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::{io, panic, thread};

/// That of a main thread.
const STACK_BYTES: usize = 8 << 20;

/// Tells a simulation that the nodes of a kind run programs with these roles.
pub(crate) fn with_support<M: RunsPrograms, F: Frontend<M>>(
    simulation: Simulation<M, F>,
    kind: Option<&'static str>,
    roles: Vec<&'static str>,
) -> Simulation<M, F> {
    simulation.with_programs(Support::default(), kind, roles)
}

/// Its methods change the state of the run, so it is private.
#[derive(Debug, Default)]
struct Support {
    processor_time: Mutex<ProcessorTime>,
    /// The sums over the runs of all threads, once they are wanted.
    rest_places: Mutex<Option<BTreeMap<String, u64>>>,
}

impl Support {
    fn rest_places(&self) -> MutexGuard<'_, Option<BTreeMap<String, u64>>> {
        self.rest_places.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<M: RunsPrograms> ProgramSupport<M> for Support {
    fn operating_system() -> Arc<dyn OperatingSystem<M::Message>> {
        Arc::new(Linux(PrintedRun::of_present_test()))
    }

    fn check() -> Box<dyn Check<M>> {
        Box::new(Supervisor::new())
    }

    fn has_role(machine: &M, role: &str) -> bool {
        machine.as_process().is_some_and(|process| process.has_role(role))
    }
}

impl<M: RunsPrograms> RealPrograms<M> for Support {
    fn collect_evidence(&self, folder: &Path) {
        logs::collect_evidence(folder);
    }

    fn request_cores(&self, node: NodeId, at: Span) {
        with_evidence(|evidence| evidence.request_cores(node, at));
    }

    fn introduce(&self, node: NodeId, config: &M::Config) {
        if let Some(config) = M::as_config(config) {
            with_run(|run| run.introduce(node, &config.installation));
        }
        with_run(|run| run.rest_places = self.rest_places().is_some().then(BTreeMap::new));
    }

    fn are_ready(&self) -> bool {
        with_run(Run::follow_start)
    }

    fn follow_event(&self, event: &Event<'_, M>, now: Span) {
        with_run(|run| run.follow_event(event, now));
    }

    fn follow_step(&self, node: NodeId, machine: Option<&M>, now: Span) {
        with_run(|run| run.follow_step(node, machine.and_then(M::as_process), now));
    }

    fn begin_calm_phase(&self, healed: NodeSet, nodes: &[NodeAtCalm<'_, M>], now: Span) {
        with_run(|run| run.begin_calm_phase(healed, nodes, now));
    }

    fn is_durable(&self, node: NodeId, record: &Record) -> bool {
        with_run(|run| run.is_durable(node, record))
    }

    fn exemption_notes(&self) -> Vec<String> {
        with_run(|run| run.exemption_notes())
    }

    fn match_known_failures(&self, message: Option<&str>) -> Vec<(String, bool)> {
        with_run(|run| run.match_known_failures(message))
    }

    fn end_at(&self, now: Span) {
        with_run(|run| run.set_time(now));
    }

    fn sigterm(&self) -> M::Message {
        Contains::lower(Message::Sigterm)
    }

    fn command(&self, name: &'static str) -> Option<M::Message> {
        Some(Contains::lower(Message::Command(name)))
    }

    fn take_fault_break(&self) -> Option<Span> {
        with_run(|run| run.agenda.take_fault_break())
    }

    fn outputs(&self) -> ProgramOutputs<M> {
        ProgramOutputs {
            record: |record| Some(&M::as_record(record)?.0),
            ticket: |ticket| Some(&M::as_ticket(ticket)?.0),
            is_line: |fact| line_in::<M>(fact).is_some(),
        }
    }

    fn seams_of_facts(&self) -> fn(&M::Fact) -> Option<String> {
        |fact| match &M::as_fact(fact)?.0 {
            Action::Printed(line) => {
                Some(SeamTrigger::print_of(&match without_colours(line.text()) {
                    Cow::Borrowed(text) => text.to_owned(),
                    // A fault may wait for a part of either form.
                    Cow::Owned(plain) => format!("{plain}\n{}", line.text()),
                }))
            }
            Action::ChangedRole { name, has_role: true } => Some(SeamTrigger::role_begins(name)),
            Action::ChangedRole { name, has_role: false } => Some(SeamTrigger::role_ends(name)),
            Action::BeganCommand { name } => Some(SeamTrigger::command_begins(name)),
            Action::EndedCommand { name, .. } => Some(SeamTrigger::command_ends(name)),
            _ => None,
        }
    }

    fn story_lines(&self) -> fn(&M::Fact) -> Option<String> {
        |fact| {
            let line = line_in::<M>(fact)?;
            let version = read_node(line.node, |record| record.version().clone());
            let is_chosen = version.program.story_lines.iter().any(|it| matches(it, line.text()));
            is_chosen.then(|| escaped(&without_colours(line.text()), MAX_SHOWN_CHARS))
        }
    }

    fn take_cached_writes(&self, node: NodeId) -> Vec<(DiskPlace, M::Record)> {
        let writes = Computers::with_leftovers(node, Leftovers::take_writes);
        writes
            .into_iter()
            .map(|(place, record)| (place, M::record_of(FileRecord(record))))
            .collect()
    }

    fn see_power_failure(
        &self,
        node: NodeId,
        at: Span,
        before: &DiskImage<M::Record>,
        after: &DiskImage<M::Record>,
    ) -> Vec<Loss> {
        let [before, after] = [before, after].map(|disk| unwrap_disk(disk, M::as_record));
        let Some((layout, next_life)) = layout_and_next_life(node) else { return Vec::new() };
        let leftovers = Computers::take_leftovers(node);
        // The next start reports an error of the recovery.
        let losses = layout.losses([&before, &after], &leftovers, next_life).unwrap_or_default();
        for loss in &losses {
            log(node, at, &format!("--- {}", loss.words));
        }
        let host = host_of(node);
        with_evidence(|evidence| {
            if let Ok(files) = Files::recover(&layout, &after, Leftovers::default(), next_life, 0) {
                evidence.save_after_power_failure(&host, at, &files);
            }
        });
        losses
    }

    fn end_run(&self, disks: &[(NodeId, DiskImage<M::Record>)]) {
        for node in with_run(|run| Vec::from_iter(run.nodes.iter().map(|(node, _)| node))) {
            logs::log_unfinished_line(node);
        }
        let history = with_run(|run| run.history.to_json());
        with_evidence(|evidence| evidence.end_run(history));
        for (node, disk) in disks {
            let Some((layout, next_life)) = layout_and_next_life(*node) else { continue };
            let disk = unwrap_disk(disk, M::as_record);
            let leftovers = Computers::take_leftovers(*node);
            let host = host_of(*node);
            with_evidence(|evidence| {
                match Files::recover(&layout, &disk, leftovers, next_life, 0) {
                    Ok(files) => evidence.save_files(&host, &files),
                    Err(what) => evidence.warn_of(Err(io::Error::other(format!("{node} {what}")))),
                }
            });
        }
    }

    fn count_processor_time(&self) {
        let usage = Usage::of_this_thread();
        let mut sum = self.processor_time.lock().unwrap_or_else(PoisonError::into_inner);
        with_run(|run| run.costs.add_run_to(&mut sum, usage));
        if let Some(sums) = &mut *self.rest_places() {
            for (place, count) in with_run(|run| run.rest_places.take()).unwrap_or_default() {
                *sums.entry(place).or_default() += count;
            }
        }
    }

    fn take_rest_places(&self) -> BTreeMap<String, u64> {
        self.rest_places().replace(BTreeMap::new()).unwrap_or_default()
    }

    fn take_processor_time(&self) -> ProcessorTime {
        std::mem::take(&mut self.processor_time.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// Returns `None` for a node that runs no program.
fn layout_and_next_life(node: NodeId) -> Option<(Layout, Life)> {
    with_run(|run| run.nodes.get(node).map(|record| (record.layout().clone(), record.next_life())))
}

/// The operating system of a test without tokio nodes.
#[derive(Debug)]
struct Linux(PrintedRun);

impl<M: Contains<Message>> OperatingSystem<M> for Linux {
    fn exit_notice(&self, _: Life) -> M {
        M::lower(Message::Exited)
    }

    fn refusal(&self, message: &M) -> Option<M> {
        message.as_lower()?.refusal().map(M::lower)
    }

    fn is_packet(&self, message: &M) -> bool {
        message.as_lower().is_some()
    }

    fn has_new_data(&self, message: &M) -> bool {
        matches!(message.as_lower(), Some(Message::Ip(packet)) if packet.has_new_data())
    }

    fn kernels(&self) -> Option<&dyn Kernels<M>> {
        Some(&Computers)
    }

    fn socket_faults(&self) -> &'static [SocketFault] {
        SocketFault::ALL
    }

    /// Programs share nothing with the test's process, so no rehearsal is needed.
    fn isolate(&self, seed: u64, _: &(dyn Fn() + Sync), run: &mut (dyn FnMut() + Send)) {
        let is_printed = self.0.claim(seed);
        let work = move || {
            PrintedRun::mark_thread(is_printed);
            run();
        };
        let result = thread::scope(|scope| {
            let builder = thread::Builder::new().stack_size(STACK_BYTES);
            builder.spawn_scoped(scope, work).expect("a thread starts").join()
        });
        if let Err(panic) = result {
            panic::resume_unwind(panic);
        }
    }
}

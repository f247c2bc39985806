//! Answers the run loop of the simulator, and passes on what it tells.

use super::facts::{Action, FileRecord, line_in, unwrap_disk};
use super::mixed::{RunsPrograms, process_in};
use super::run::{Run, read_node, with_run};
use crate::kernel::files::{Files, Layout, Leftovers};
use crate::node::checks::supervisor::Supervisor;
use crate::node::logs::lines::{MAX_SHOWN_CHARS, escaped, matches, without_colours};
use crate::node::logs::{self, host_of, log, with_evidence};
use crate::tracer::Usage;
use interregnum_core::mixed::{AnyMachine, Erased, MixedConfig, Untyped};
use interregnum_core::{Contains, DiskImage, DiskPlace, Life, NodeId, NodeSet, Span};
use interregnum_net::{Computers, Message, PrintedRun};
use interregnum_sim::check::Check;
use interregnum_sim::cluster::event::Event;
use interregnum_sim::cluster::real_programs::NodeAtCalm;
use interregnum_sim::cluster::{
    Kernels, OperatingSystem, ProcessorTime, ProgramOutputs, RealPrograms, WireSize,
};
use interregnum_sim::files::{Loss, Record};
use interregnum_sim::scenario::{SeamTrigger, SocketFault};
use interregnum_testkit::{Frontend, ProgramSupport, Simulation};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::path::Path;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::{io, panic, thread};

/// That of a main thread.
const STACK_BYTES: usize = 8 << 20;

/// Tells a simulation that the nodes of a kind run programs with these roles.
pub(crate) fn with_support<M: RunsPrograms, F: Frontend<M>>(
    simulation: Simulation<M, F>,
    kind: Option<&'static str>,
    roles: Vec<&'static str>,
) -> Simulation<M, F> {
    let support = Support::<M> {
        processor_time: Mutex::default(),
        rest_places: Mutex::default(),
        machine: PhantomData,
    };
    simulation.with_programs(support, kind, roles)
}

/// Its methods change the state of the run, so it is private.
#[derive(Debug)]
struct Support<M> {
    processor_time: Mutex<ProcessorTime>,
    /// The sums over the runs of all threads, once they are wanted.
    rest_places: Mutex<Option<BTreeMap<String, u64>>>,
    /// The machine inside the nodes.
    machine: PhantomData<fn(M)>,
}

impl<M> Support<M> {
    fn rest_places(&self) -> MutexGuard<'_, Option<BTreeMap<String, u64>>> {
        self.rest_places.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<M: RunsPrograms> ProgramSupport<M> for Support<M> {
    fn operating_system() -> Box<dyn OperatingSystem<M::Message>> {
        Box::new(Linux(PrintedRun::of_present_test()))
    }

    fn check() -> Box<dyn Check<M>> {
        Box::new(Supervisor::new())
    }

    fn has_role(machine: &M, role: &str) -> bool {
        machine.as_process().is_some_and(|process| process.has_role(role))
    }
}

impl<M: RunsPrograms> RealPrograms<AnyMachine> for Support<M> {
    fn collect_evidence(&self, folder: &Path) {
        logs::collect_evidence(folder);
    }

    fn request_cores(&self, node: NodeId, at: Span) {
        with_evidence(|evidence| evidence.request_cores(node, at));
    }

    fn introduce(&self, node: NodeId, config: &MixedConfig<Untyped>) {
        if let Some(config) = config.of::<M>().and_then(M::as_config) {
            with_run(|run| run.introduce(node, &config.installation));
        }
        with_run(|run| run.rest_places = self.rest_places().is_some().then(BTreeMap::new));
    }

    fn are_ready(&self) -> bool {
        with_run(Run::follow_start)
    }

    fn follow_event(&self, event: &Event<'_, AnyMachine>, now: Span) {
        if let Some(event) = event.typed::<M>() {
            with_run(|run| run.follow_event(&event, now));
        }
    }

    fn follow_step(&self, node: NodeId, machine: Option<&AnyMachine>, now: Span) {
        with_run(|run| run.follow_step(node, machine.and_then(process_in::<M>), now));
    }

    fn begin_calm_phase(&self, healed: NodeSet, nodes: &[NodeAtCalm<'_, AnyMachine>], now: Span) {
        with_run(|run| run.begin_calm_phase::<M>(healed, nodes, now));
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

    fn sigterm(&self) -> Erased {
        Erased::new(M::Message::lower(Message::Sigterm))
    }

    fn command(&self, name: &'static str) -> Option<Erased> {
        Some(Erased::new(M::Message::lower(Message::Command(name))))
    }

    fn take_fault_break(&self) -> Option<Span> {
        with_run(|run| run.agenda.take_fault_break())
    }

    fn outputs(&self) -> ProgramOutputs<AnyMachine> {
        ProgramOutputs {
            record: |record| Some(&record_in::<M>(record)?.0),
            ticket: |ticket| Some(&M::as_ticket(ticket.typed())?.0),
            is_line: |fact| line_in::<M>(fact.typed()).is_some(),
        }
    }

    fn seams_of_facts(&self) -> fn(&Erased) -> Option<String> {
        |fact| match &M::as_fact(fact.typed())?.0 {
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

    fn story_lines(&self) -> fn(&Erased) -> Option<String> {
        |fact| {
            let line = line_in::<M>(fact.typed())?;
            let version = read_node(line.node, |record| record.version.clone());
            let is_chosen = version.program.story_lines.iter().any(|it| matches(it, line.text()));
            is_chosen.then(|| escaped(&without_colours(line.text()), MAX_SHOWN_CHARS))
        }
    }

    fn take_cached_writes(&self, node: NodeId) -> Vec<(DiskPlace, Erased)> {
        let writes = Computers::with_leftovers(node, Leftovers::take_writes);
        writes
            .into_iter()
            .map(|(place, record)| (place, Erased::new(M::record_of(FileRecord(record)))))
            .collect()
    }

    fn see_power_failure(
        &self,
        node: NodeId,
        at: Span,
        before: &DiskImage<Erased>,
        after: &DiskImage<Erased>,
    ) -> Vec<Loss> {
        let [before, after] = [before, after].map(|disk| unwrap_disk(disk, record_in::<M>));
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

    fn end_run(&self, disks: &[(NodeId, DiskImage<Erased>)]) {
        for node in with_run(|run| Vec::from_iter(run.nodes.iter().map(|(node, _)| node))) {
            logs::log_unfinished_line(node);
        }
        let history = with_run(|run| run.history.to_json());
        with_evidence(|evidence| evidence.end_run(history));
        for (node, disk) in disks {
            let Some((layout, next_life)) = layout_and_next_life(*node) else { continue };
            let disk = unwrap_disk(disk, record_in::<M>);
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

fn record_in<M: RunsPrograms>(record: &Erased) -> Option<&FileRecord> {
    M::as_record(record.typed())
}

/// Returns `None` for a node that runs no program.
fn layout_and_next_life(node: NodeId) -> Option<(Layout, Life)> {
    with_run(|run| run.nodes.get(node).map(|record| (record.layout.clone(), record.next_life())))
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

    fn wire_size(&self, message: &M) -> Option<WireSize> {
        message.as_lower()?.wire_size()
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

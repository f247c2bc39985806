//! Makes a [`Simulation`] of real programs.

use super::commands::{COMMANDS_KIND, CommandCheck};
use super::evidence::Evidence;
use super::facts::{Action, Fact, FileRecord, FileTicket, unwrap_disk};
use super::installation::{Config, Installation};
use super::line_checks::{ForbiddenLines, NEVER_PRINTS, UniqueRole, has_holder};
use super::lines::Line;
use super::machine::Process;
use super::operations::{Ledgers, lists_data};
use super::program::{Program, ProgramOfEachNode};
use super::run::with_run;
use super::supervisor::{Supervisor, log, log_unfinished_line};
use crate::kernel::files::{Files, Leftovers};
use crate::tracer::Usage;
use crate::{Computers, Message, PrintedRun};
use interregnum_core::mixed::Erased;
use interregnum_core::{Contains, DiskImage, DiskPlace, Life, Machine, Mixed, NodeId, Span};
use interregnum_files::Loss;
use interregnum_sim::check::Check;
use interregnum_sim::cluster::{
    Kernels, OperatingSystem, ProcessorTime, ProgramOutputs, RealPrograms,
};
use interregnum_sim::scenario::{SeamTrigger, SocketFault};
use interregnum_testkit::{Condition, Frontend, NodeKinds, ProgramSupport, Simulation};
use std::fmt::Debug;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::{io, panic, thread};

/// The kind of all nodes in a test without kinds.
const ONLY_KIND: &str = "node";
/// The time that a storage engine has to list its data after the faults.
const MAX_RECOVERY_TIME: Span = Span::secs(10);
pub(super) const REQUIRED_ROLE_PREFIX: &str = "required: ";
/// That of a main thread.
const STACK_BYTES: usize = 8 << 20;

impl Process {
    /// Begins a test in which all nodes run real programs. Their kind is `node`, so the first one has the host name `node-0`.
    ///
    /// # Panics
    /// If a program is missing.
    ///
    /// # Examples
    /// Pass one [`Program`](super::Program) for all nodes, or a closure that gets the index of each node.
    ///
    /// ```
    /// use interregnum_linux::prelude::*;
    ///
    /// let program = |index: u8| {
    ///     let role = if index == 0 { "primary" } else { "replica" };
    ///     Program::new("echo").arg(role).may_finish()
    /// };
    ///
    /// Process::nodes(3, program)
    ///     .random_faults([])
    ///     .line_invariant("only node 0 is the primary", (), |(), line| {
    ///         line.text() == "replica" || line.node == NodeId(0)
    ///     })
    ///     .assert_holds(0..1);
    /// ```
    #[track_caller]
    pub fn nodes(count: u8, programs: impl ProgramOfEachNode) -> Simulation<Self> {
        let installed = Kind::install(count, &programs);
        let kind = installed.clone();
        let config = move |node: NodeId, founders| {
            Config::new(kind.at(node.index()), node, vec![(ONLY_KIND, founders)])
        };
        add_programs(Simulation::new(count, config), None, &installed.0)
    }

    /// Begins a test with several kinds of real programs. [`ProgramKinds`] adds the others. A test with clients on tokio
    /// begins with those instead.
    ///
    /// # Panics
    /// If a program is missing.
    #[track_caller]
    pub fn of_kind(
        name: &'static str,
        count: u8,
        programs: impl ProgramOfEachNode,
    ) -> Simulation<Mixed<Self>> {
        let installed = Kind::install(count, &programs);
        let test = Simulation::<Self>::of_kind(name, count, installed.configuration(name));
        add_programs(test, Some(name), &installed.0)
    }
}

/// Adds real programs to a test that begins with `Tokio::of_kind` or [`Process::of_kind`].
pub trait ProgramKinds {
    /// Like [`Simulation::kind`]. The name of a kind is also a host name for its nodes, and `name-0` for the first one.
    ///
    /// # Panics
    /// If a program is missing.
    #[track_caller]
    fn program_kind(self, name: &'static str, count: u8, programs: impl ProgramOfEachNode) -> Self;

    /// Adds the node `commands-0`, mostly for [`Program::of_commands`]. Faults hit only its links, so its commands can remember
    /// what was acknowledged.
    #[track_caller]
    fn command_node(self, program: Program) -> Self
    where
        Self: Sized,
    {
        self.program_kind(COMMANDS_KIND, 1, program)
    }
}

impl<M: Machine<Message: Contains<Message>>> ProgramKinds for Simulation<Mixed<M>> {
    fn program_kind(self, name: &'static str, count: u8, programs: impl ProgramOfEachNode) -> Self {
        let installed = Kind::install(count, &programs);
        let test = self.kind::<Process>(name, count, installed.configuration(name));
        add_programs(test, Some(name), &installed.0)
    }

    fn command_node(self, mut program: Program) -> Self {
        program.serves_commands = true;
        let installed = Kind::install(1, &program);
        let test = self.service::<Process>(COMMANDS_KIND, installed.configuration(COMMANDS_KIND));
        add_programs(test, Some(COMMANDS_KIND), &installed.0)
    }
}

/// Adds properties of the lines that real programs print.
pub trait ProgramLines {
    /// Requires that `holds` is true for each line. It gets a memory, and each line of all nodes and lives once, in the order of
    /// their times. A line that would have come after a crash is not among them, unless the files keep what was written with it.
    fn line_invariant<T: Clone + Debug + Send + Sync + 'static, C: Condition>(
        self,
        name: &str,
        memory: T,
        holds: impl Fn(&mut T, &Line) -> C + Send + Sync + 'static,
    ) -> Self;

    /// Requires that the data of a storage engine holds each acknowledged operation, and each other one whole or not at all.
    /// Its program prints these lines, in which names, keys and values have no spaces:
    ///
    /// | line | meaning |
    /// | --- | --- |
    /// | `@begin NAME KEY=VALUE ...` | An operation begins, which sets these keys atomically. `KEY=` removes a key. |
    /// | `@ack NAME` | The engine has acknowledged the latest operation with this name, in this life or an earlier one. |
    /// | `@found KEY=VALUE ...` | This is all the data. Each life must print it before its first operation. |
    ///
    /// The program must flush each line. Operations on one key must not overlap in time. An operation without an acknowledgement
    /// may appear or vanish in any later life. Each node has data of its own.
    fn durable_operations(self) -> Self;
}

impl<M: RunsPrograms, F: Frontend<M>> ProgramLines for Simulation<M, F> {
    fn line_invariant<T: Clone + Debug + Send + Sync + 'static, C: Condition>(
        self,
        name: &str,
        memory: T,
        holds: impl Fn(&mut T, &Line) -> C + Send + Sync + 'static,
    ) -> Self {
        self.fact_invariant(name, line_in::<M>, memory, holds)
    }

    fn durable_operations(self) -> Self {
        let has_listed_data = |machine: &M| {
            machine.as_process().is_none_or(|process| process.lines().iter().any(lists_data))
        };
        self.line_invariant("operations are durable", Ledgers::default(), Ledgers::follow)
            .eventually("the data is found again", MAX_RECOVERY_TIME, move |cluster| {
                cluster.all(has_listed_data)
            })
    }
}

fn line_in<M: RunsPrograms>(fact: &M::Fact) -> Option<&Line> {
    match M::as_fact(fact)? {
        Fact(Action::Printed(line)) => Some(line),
        _ => None,
    }
}

/// The programs of the nodes of one kind, in their order. It is never empty.
#[derive(Clone)]
struct Kind(Vec<Installation>);

impl Kind {
    #[track_caller]
    fn install(count: u8, programs: &impl ProgramOfEachNode) -> Self {
        let mut installations = Vec::new();
        for index in 0..count.max(1) {
            match Installation::of(programs.program_of(index)) {
                Ok(installation) => installations.push(installation),
                Err(mistake) => panic!("{mistake}"),
            }
        }
        Self(installations)
    }

    /// Further nodes, which `any_size` allows, run the program of the last one.
    fn at(&self, index: usize) -> &Installation {
        &self.0[index.min(self.0.len() - 1)]
    }

    fn configuration(&self, name: &'static str) -> impl Fn(NodeId, &NodeKinds) -> Config + use<> {
        let kind = self.clone();
        move |node, kinds| {
            let index = kinds.nodes(name).iter().take_while(|other| *other != node).count();
            Config::new(kind.at(index), node, kinds.iter().collect())
        }
    }
}

/// Gives a simulation everything that follows from the programs of one kind of nodes. Rust tests and the command both call
/// this, so it is the place for the checks that a [`Program`](super::Program) asks for.
pub(super) fn add_programs<M: RunsPrograms, F: Frontend<M>>(
    simulation: Simulation<M, F>,
    kind: Option<&'static str>,
    installations: &[Installation],
) -> Simulation<M, F> {
    let mut roles = Vec::new();
    let mut bugs = Vec::new();
    for version in installations.iter().flat_map(Installation::versions) {
        roles.extend(version.program.roles.iter().map(|role| role.name));
        bugs.extend(version.occasion.planted_bug);
    }
    let mut simulation =
        simulation.with_programs(Support::default(), kind, roles).planted_bugs(bugs);
    for (index, installation) in installations.iter().enumerate() {
        let end = if index + 1 == installations.len() { usize::MAX } else { index + 1 };
        for version in installation.versions() {
            for name in &version.program.commands.names {
                simulation = simulation.with_command(kind, index..end, name);
            }
            simulation = add_checks(simulation, &version.program);
        }
    }
    simulation
}

fn add_checks<M: RunsPrograms, F: Frontend<M>>(
    mut simulation: Simulation<M, F>,
    program: &Program,
) -> Simulation<M, F> {
    if !program.forbidden_lines.is_empty() && !simulation.has_property(NEVER_PRINTS.id) {
        simulation = simulation.check(ForbiddenLines::new);
    }
    for role in &program.roles {
        let name = role.name;
        if role.is_unique && !simulation.has_property(UniqueRole::property(name).id) {
            simulation = simulation.check(move || UniqueRole::new(name));
        }
        let id = format!("{REQUIRED_ROLE_PREFIX}{name}");
        if let Some(within) = role.required_within.filter(|_| !simulation.has_property(&id)) {
            simulation =
                simulation.eventually(&id, within, move |cluster| has_holder(cluster, name));
        }
    }
    for &name in &program.commands.names {
        if !simulation.has_property(CommandCheck::property(name).id) {
            simulation = simulation.check(move || CommandCheck::new(name));
        }
    }
    simulation
}

/// The machine of a test whose nodes may be real programs.
pub trait RunsPrograms: Machine<Message: Contains<Message>> {
    /// Returns `None` for a node of another kind, as do the other functions.
    fn as_process(&self) -> Option<&Process>;
    /// Returns the configuration of a program.
    fn as_config(config: &Self::Config) -> Option<&Config>;
    /// Returns the fact of a program.
    fn as_fact(fact: &Self::Fact) -> Option<&Fact>;
    /// Returns the record of a program.
    fn as_record(record: &Self::Record) -> Option<&FileRecord>;
    /// Returns the ticket of a program.
    fn as_ticket(ticket: &Self::Ticket) -> Option<&FileTicket>;
    /// Undoes [`Self::as_record`].
    fn record_of(record: FileRecord) -> Self::Record;
}

impl RunsPrograms for Process {
    fn as_process(&self) -> Option<&Process> {
        Some(self)
    }

    fn as_config(config: &Config) -> Option<&Config> {
        Some(config)
    }

    fn as_fact(fact: &Fact) -> Option<&Fact> {
        Some(fact)
    }

    fn as_record(record: &FileRecord) -> Option<&FileRecord> {
        Some(record)
    }

    fn as_ticket(ticket: &FileTicket) -> Option<&FileTicket> {
        Some(ticket)
    }

    fn record_of(record: FileRecord) -> FileRecord {
        record
    }
}

impl<M: Machine<Message: Contains<Message>>> RunsPrograms for Mixed<M> {
    fn as_process(&self) -> Option<&Process> {
        self.get()
    }

    fn as_config(config: &Self::Config) -> Option<&Config> {
        config.of::<Process>()
    }

    fn as_fact(fact: &Self::Fact) -> Option<&Fact> {
        fact.get()
    }

    fn as_record(record: &Self::Record) -> Option<&FileRecord> {
        record.get()
    }

    fn as_ticket(ticket: &Self::Ticket) -> Option<&FileTicket> {
        ticket.get()
    }

    fn record_of(record: FileRecord) -> Self::Record {
        Erased::new(record)
    }
}

#[derive(Debug, Default)]
struct Support {
    processor_time: Mutex<ProcessorTime>,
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
        with_run(|run| run.evidence = Some(Evidence::new(folder)));
    }

    fn request_cores(&self, node: NodeId, at: Span) {
        with_run(|run| {
            if let Some(evidence) = &mut run.evidence {
                evidence.wanted_cores = Some((node, at));
            }
        });
    }

    fn are_ready(&self) -> bool {
        with_run(|run| {
            let are_ready = run.nodes.values().all(|history| !history.is_awaited)
                && run.agenda.follow_start(run.seed.unwrap_or(0));
            if are_ready {
                run.faults_began_at = Some(run.now);
            }
            are_ready
        })
    }

    fn sigterm(&self) -> M::Message {
        Contains::lower(Message::Sigterm)
    }

    fn command(&self, name: &'static str) -> Option<M::Message> {
        Some(Contains::lower(Message::Command(name)))
    }

    fn take_fault_break(&self) -> Option<Span> {
        with_run(|run| run.agenda.fault_break.take())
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
            Action::Printed(line) => Some(SeamTrigger::print_of(line.text())),
            Action::ChangedRole { name, has_role: true } => Some(SeamTrigger::role_begins(name)),
            Action::ChangedRole { name, has_role: false } => Some(SeamTrigger::role_ends(name)),
            _ => None,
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
        let latest_life = with_run(|run| Some(run.nodes.get(&node)?.latest_life.clone()));
        let Some((life, layout)) = latest_life else { return Vec::new() };
        let next_life = Life(life.0 + 1);
        let leftovers = Computers::take_leftovers(node);
        // The next start reports an error of the recovery.
        let losses = layout.losses([&before, &after], &leftovers, next_life).unwrap_or_default();
        for loss in &losses {
            log(node, at, &format!("--- {}", loss.words));
        }
        with_run(|run| {
            if let Some(evidence) = &mut run.evidence
                && let Ok(files) =
                    Files::recover(&layout, &after, Leftovers::default(), next_life, 0)
            {
                evidence.save_after_power_failure(&run.nodes[&node].host, at, &files);
            }
        });
        losses
    }

    fn end_run(&self, disks: &[(NodeId, DiskImage<M::Record>)]) {
        for node in with_run(|run| Vec::from_iter(run.nodes.keys().copied())) {
            log_unfinished_line(node);
        }
        with_run(|run| {
            let Some(evidence) = &mut run.evidence else { return };
            evidence.end_run(run.history.to_json());
            for (node, disk) in disks {
                let Some(history) = run.nodes.get(node) else { continue };
                let (life, layout) = &history.latest_life;
                let disk = unwrap_disk(disk, M::as_record);
                let leftovers = Computers::take_leftovers(*node);
                match Files::recover(layout, &disk, leftovers, Life(life.0 + 1), 0) {
                    Ok(files) => evidence.save_files(&history.host, &files),
                    Err(what) => evidence.warn_of(Err(io::Error::other(format!("{node} {what}")))),
                }
            }
        });
    }

    fn count_processor_time(&self) {
        let usage = Usage::of_this_thread();
        let mut sum = self.processor_time.lock().unwrap_or_else(PoisonError::into_inner);
        with_run(|run| run.time_shares.add_run_to(&mut sum, usage, run.other_user_time));
    }

    fn take_processor_time(&self) -> ProcessorTime {
        std::mem::take(&mut self.processor_time.lock().unwrap_or_else(PoisonError::into_inner))
    }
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

//! Makes a [`Simulation`] of real programs.

use super::checks::commands::CommandCheck;
use super::checks::lines::{ForbiddenLines, NEVER_PRINTS};
use super::checks::operations::{Ledgers, lists_data};
use super::checks::required_role::{RoleVacancies, has_holder};
use super::checks::unique_role::UniqueRole;
use super::description::commands::COMMANDS_KIND;
use super::description::installation::{Config, Installation};
use super::description::program::{Program, ProgramOfEachNode};
use super::life::facts::line_in;
use super::life::machine::Process;
use super::life::mixed::RunsPrograms;
use super::life::support::with_support;
use super::logs::lines::Line;
use interregnum_core::{Contains, Machine, Mixed, NodeId, Span};
use interregnum_net::Message;
use interregnum_testkit::{Condition, Frontend, NodeKinds, Simulation};
use std::fmt::Debug;

/// The kind of all nodes in a test without kinds.
const ONLY_KIND: &str = "node";
/// The time that a storage engine has to list its data after the faults.
const MAX_RECOVERY_TIME: Span = Span::secs(10);
pub(super) const REQUIRED_ROLE_PREFIX: &str = "required: ";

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
    let mut simulation = with_support(simulation, kind, roles).planted_bugs(bugs);
    for (index, installation) in installations.iter().enumerate() {
        let spared_from = &installation.versions()[0].program.exemptions.spared_from;
        if !spared_from.is_empty() {
            let kind = kind.expect("`spared_from` needs a test that begins with `of_kind`");
            simulation = simulation.with_spared_kind(kind, spared_from);
        }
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
            let overlap = role.overlap;
            simulation = simulation.check(move || UniqueRole::new(name, overlap));
        }
        let id = format!("{REQUIRED_ROLE_PREFIX}{name}");
        if let Some(within) = role.required_within.filter(|_| !simulation.has_property(&id)) {
            simulation = simulation.eventually(&id, within, move |healed| {
                has_holder(healed.view(), name, healed.nodes().map(|(node, _)| node).collect())
            });
            simulation = simulation.with_check_of_full_recovery(&id, move |property, stated| {
                Box::new(RoleVacancies::new(property, name, within.min(stated)))
            });
        }
    }
    for &name in &program.commands.names {
        if !simulation.has_property(CommandCheck::property(name).id) {
            simulation = simulation.check(move || CommandCheck::new(name));
        }
    }
    simulation
}

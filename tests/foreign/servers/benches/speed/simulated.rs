//! Runs a workload under the simulator, without faults.

use crate::workloads::{SETTINGS, Server, Workload};
use interregnum_linux::prelude::*;
use interregnum_sim::cluster::ProcessorTime;
use interregnum_sim::registry::{AnySystem, PreparedScenario};
use interregnum_tokio::prelude::*;
use std::ops::Range;

/// A seed that no measurement uses.
const FIRST_SEED: u64 = 1000;

pub(crate) struct Runs {
    system: Box<dyn AnySystem>,
    prepared: Box<dyn PreparedScenario>,
}

fn program(server: &Server) -> Program {
    Program::new(&server.command[0])
        .args(&server.command[1..])
        .file(SETTINGS, &server.settings)
        .ready_when_prints(server.ready)
}

impl Runs {
    pub(crate) fn of(workload: Workload) -> Self {
        let servers = workload.servers(|index| format!("{{address of db-{index}}}"));
        let length = Span::secs(workload.seconds.into());
        if !workload.has_client() {
            let test = Process::nodes(1, program(&servers[0]).may_finish());
            let test = test.eventually("done", length, |nodes| nodes.all(Process::has_finished));
            return Self::of_test(test.lasting(length));
        }
        let client = move |node: Node<bool>| async move {
            workload.run_client("db-0".to_owned()).await;
            node.show(|is_done| *is_done = true);
        };
        let count = u8::try_from(servers.len()).unwrap();
        let test = Tokio::of_kind("client", 1, client)
            .program_kind("db", count, move |index| program(&servers[usize::from(index)]))
            .eventually("done", length, |nodes| {
                nodes.of::<Tokio<bool>>().any(|(_, is_done)| **is_done)
            });
        Self::of_test(test.lasting(length))
    }

    fn of_test<M: Machine>(test: Simulation<M>) -> Self {
        let test = test.needs_all_nodes().random_faults([]);
        let system = register(test);
        let scenario = system.description().assumptions.cloned();
        let prepared = system.prepare(&scenario.unwrap()).unwrap();
        let runs = Self { system, prepared };
        // The first run of a test does not count, because it is rehearsed.
        runs.make(FIRST_SEED..FIRST_SEED + 1);
        runs.take_processor_time();
        runs
    }

    pub(crate) fn make(&self, seeds: Range<u64>) {
        for seed in seeds {
            let outcome = self.prepared.run(seed);
            assert_eq!(outcome.violation.map(|violation| violation.what), None);
            let done = outcome.properties.iter().find(|property| property.id == "done").unwrap();
            assert!(done.took_ns.is_some(), "the workload has not ended");
        }
    }

    pub(crate) fn take_processor_time(&self) -> ProcessorTime {
        self.system.take_processor_time().unwrap()
    }
}

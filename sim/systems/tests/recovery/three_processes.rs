//! Tests a deployment without a process for the communication library: each node has a service, a proxy and a program.

use super::runs::scenario;
use crate::support::{inner, prepare_for};
use interregnum_core::recovery::{Config, LIBRARY, Recovery};
use interregnum_sim::outcome::Observed;
use interregnum_sim::prelude::*;
use interregnum_systems::recovery::{Planted, RecoverySettings, RecoverySystem, ResultLoad};
use serde_json::json;

type Process = Recovery<Planted>;

/// The built-in system with the default configuration of the core.
struct ThreeProcesses;

impl System for ThreeProcesses {
    type Process = Process;
    type Settings = RecoverySettings;
    type Load = ResultLoad;

    const ID: &'static str = "recovery";
    const ABOUT: &'static str = "fault management with the library in the proxy's process";

    fn description(&self) -> Description<'_> {
        Description {
            parts: &["manager", "proxy", "program"],
            counters: RecoverySystem.description().counters,
            ..Description::default()
        }
    }

    fn properties(&self) -> Vec<Property> {
        RecoverySystem.properties()
    }

    fn deploy(&self, setup: &Setup<'_, Self>) -> Result<Deployment<Process>, Vec<Mistake>> {
        let mut deployment = RecoverySystem.deploy(&inner(setup))?;
        deployment.processes.retain(|process| process.id.part != LIBRARY);
        for process in &mut deployment.processes {
            let old = &process.config;
            let new = Config::new(old.rules.clone(), old.me(), *old.settings(), old.log().cloned());
            process.config = new.expect("valid settings");
        }
        Ok(deployment)
    }

    fn workload(
        &self,
        setup: &Setup<'_, Self>,
    ) -> Result<Box<dyn Workload<Process>>, Vec<Mistake>> {
        RecoverySystem.workload(&inner(setup))
    }

    fn checks(&self, setup: &Setup<'_, Self>) -> Vec<Box<dyn Check<Process>>> {
        RecoverySystem.checks(&inner(setup))
    }

    fn tolerance(&self, setup: &Setup<'_, Self>) -> Tolerance {
        RecoverySystem.tolerance(&inner(setup))
    }

    fn core(&self, setup: &Setup<'_, Self>, view: View<'_, Process>) -> SufficientSets {
        RecoverySystem.core(&inner(setup), view)
    }

    fn calm_bound(&self, setup: &Setup<'_, Self>) -> Span {
        RecoverySystem.calm_bound(&inner(setup))
    }
}

#[test]
fn the_job_goes_on_and_recovers_from_a_crash() {
    let crash = |target| json!([{ "at": "4s", "for": "1s", "crash": { "target": target } }]);
    let node = json!({ "node": 1 });
    let proxy = json!({ "node": 1, "part": "proxy" });
    for (faults, epoch_count) in [(json!([]), 1), (crash(node), 2), (crash(proxy), 2)] {
        let mut job = scenario(4, faults);
        job["calm"] = json!({ "healed": [0, 1, 2, 3] });
        let ready = prepare_for(&*register(ThreeProcesses), &job);
        for seed in 0..3 {
            let outcome = ready.run(seed);
            assert_eq!(outcome.observed, Observed::Held, "{seed}: {:?}", outcome.violation);
            assert_eq!(outcome.counts["epochs"], epoch_count, "seed {seed}");
            assert!(outcome.counts["steps"] > 200, "seed {seed}: {:?}", outcome.counts);
        }
    }
}

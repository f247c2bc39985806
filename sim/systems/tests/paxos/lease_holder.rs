//! No node applies an entry before the lease holder does. So a read under the lease cannot miss an entry that another
//! node has acknowledged, and the planted bug `non-leader-acknowledges` could do no harm.

use super::runs::random_faults;
use crate::support::{prepare_for, property, with, with_only_check};
use interregnum_core::consensus::{Consensus, LogSlot};
use interregnum_core::kv::Kv;
use interregnum_core::paxos::Paxos;
use interregnum_paxos::{PaxosSystem, Planted};
use interregnum_sim::prelude::*;
use serde_json::json;

type Process = Paxos<Kv, Planted>;

static UP_TO_DATE: Property = Property::invariant(
    "T1",
    "the holder is up to date",
    "it has applied what any node has applied",
);

struct HolderCheck {
    highest_applied: LogSlot,
    counts: PropertyCounts,
}

impl Check<Process> for HolderCheck {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[])
    }

    fn observe(&mut self, _: &Event<'_, Process>, _: View<'_, Process>, _: &mut Report) {}

    fn watches_steps(&self) -> bool {
        true
    }

    fn after_step(&mut self, stepped: ProcessId, view: View<'_, Process>, report: &mut Report) {
        let applied = view.machine(stepped).map_or(LogSlot::ZERO, Consensus::applied);
        self.highest_applied = self.highest_applied.max(applied);
        for id in view.processes() {
            let Some((machine, config)) = view.machine(id).zip(view.config(id)) else { continue };
            if machine.is_leader_at(config, view.local_time(id.node)) {
                self.counts.exercised(view.now());
                if machine.applied() < self.highest_applied {
                    let what = format!("{id} holds the lease without {}", self.highest_applied);
                    report.fail(Failure::new(&UP_TO_DATE, what));
                }
            }
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_lease_holder_has_applied_every_known_entry() {
    let system = with_only_check(PaxosSystem, || HolderCheck {
        highest_applied: LogSlot::ZERO,
        counts: PropertyCounts::new(&UP_TO_DATE),
    });
    let scenario = with(&random_faults(3), "workload.pause", json!("50ms"));
    let sound = prepare_for(&*system, &scenario);
    let mut exercised = 0;
    for seed in 0..30 {
        let outcome = sound.run(seed);
        assert_eq!(outcome.violation, None, "seed {seed}");
        exercised += property(&outcome, "T1").exercised;
    }
    assert!(exercised > 10_000, "{exercised}");
    let planted =
        prepare_for(&*system, &with(&scenario, "mutant", json!("paxos/reads-after-lease")));
    let caught = (0..120).find_map(|seed| planted.run(seed).violation);
    assert_eq!(caught.map(|violation| violation.invariant).as_deref(), Some("T1"));
}

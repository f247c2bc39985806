//! Tests that a plan with random faults can be written out as a scenario with the same run, and that failing runs can
//! be reduced.

use super::recording::CancelledAfter;
use super::runs::random_faults;
use crate::support::{from_file, load, seeds};
use interregnum_paxos::register;
use interregnum_sim::campaign::reduction::{
    ReducedRun, ReductionError, count_failing_seeds, reduce_run,
};
use interregnum_sim::check::Finding;
use interregnum_sim::outcome::verdict::{Verdict, judge};
use interregnum_sim::outcome::{Observed, Outcome};
use interregnum_sim::registry::LoadedScenario;
use interregnum_sim::run::monitor::NoMonitor;
use interregnum_sim::scenario::{self, Scenario};
use serde_json::{Value, json};
use std::sync::atomic::AtomicU64;

/// A scenario with random faults and a bug that most seeds reveal.
fn scenario_with_bug() -> Value {
    let mut scenario = random_faults(3);
    scenario["mutant"] = json!("paxos/ignores-reported-value");
    // Listed faults must keep their numbers, too.
    scenario["faults"] =
        json!([{ "at": "1s", "for": "1s", "crash": { "target": { "random": 1 } } }]);
    scenario
}

fn find_failure(scenario: &LoadedScenario) -> Outcome {
    let mut runs = (0..200).map(|seed| scenario.prepared.run(seed));
    runs.find(|outcome| outcome.observed == Observed::Violated).expect("the bug is found")
}

fn reduce(scenario: &LoadedScenario, failed: &Outcome) -> Result<ReducedRun, ReductionError> {
    reduce_run(&*register(), &scenario.scenario, failed, &NoMonitor)
}

#[test]
fn a_plan_written_out_is_the_same_run() {
    let scenario = load(&scenario_with_bug());
    for seed in seeds(3) {
        let explicit = scenario.prepared.explicit(seed).expect("every plan can be written out");
        assert!(explicit.chaos.is_none() && explicit.faults.len() > 1, "{seed}");
        let reloaded = load(&json!(explicit));
        let random_run = scenario.prepared.run(seed);
        let listed_run = reloaded.prepared.run(seed);
        assert_eq!(random_run.fingerprint, listed_run.fingerprint, "seed {seed}");
        assert_eq!(
            (random_run.observed, random_run.events),
            (listed_run.observed, listed_run.events)
        );
    }
}

#[test]
fn a_plan_written_out_excuses_the_same_properties() {
    let mut beyond = random_faults(3);
    beyond["chaos"] = json!({ "for": "5s", "limits": "beyond", "kinds": ["clock-rate", "pause"] });
    let scenario = load(&beyond);
    let verdicts = |outcome: &Outcome| {
        let properties = outcome.properties.iter();
        properties.map(|property| (property.id.clone(), property.verdict)).collect::<Vec<_>>()
    };
    let mut excused = 0;
    for seed in 0..6 {
        let reloaded = load(&json!(scenario.prepared.explicit(seed).expect("it can be written")));
        let random_run = scenario.prepared.run(seed);
        let listed_run = reloaded.prepared.run(seed);
        assert_eq!(verdicts(&random_run), verdicts(&listed_run), "seed {seed}");
        excused += random_run.properties.iter().filter(|p| p.verdict == Finding::NotJudged).count();
        let twice = reloaded.prepared.explicit(seed).expect("it can be written");
        assert_eq!(twice.beyond, reloaded.scenario.beyond);
    }
    assert!(excused > 0);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_failing_run_is_reduced_to_a_file_that_still_fails() {
    let mut scenario = scenario_with_bug();
    scenario["cluster"]["nodes"] = json!(5);
    let scenario = load(&scenario);
    let failed = find_failure(&scenario);
    let reduced = reduce(&scenario, &failed).expect("it can be reduced");
    let left = reduced.scenario.faults.len();
    let planned = reduced.planned;
    assert!(left < planned && left <= 2, "{left} of {planned} faults");
    let events = reduced.outcome.events;
    assert!(events <= 300 && events < failed.events, "{events} of {} events", failed.events);
    assert!(reduced.runs <= 2000 && !reduced.gave_up, "{}", reduced.runs);
    assert_eq!(reduced.scenario.cluster.nodes, 3);
    assert!(reduced.scenario.faults.iter().all(|fault| fault.dice.is_some()));

    let reloaded = load(&json!(reduced.scenario));
    let outcome = reloaded.prepared.run(reduced.scenario.seed.expect("it names its seed").0);
    let name = |outcome: &Outcome| outcome.violation.as_ref().map(|v| v.invariant.clone());
    assert!(name(&outcome).is_some() && name(&outcome) == name(&failed));
    assert_eq!(outcome.fingerprint, reduced.outcome.fingerprint);
    assert_eq!(judge(&reloaded.scenario, &outcome).verdict, Verdict::Passed, "it is expected to");
}

/// The bug needs no fault at all, and shows with every seed.
#[test]
fn listed_faults_and_settings_that_are_not_needed_go_and_the_result_is_repeatable() {
    let scenario = json!({
        "version": 1, "title": "t", "system": "paxos", "mutant": "paxos/promise-not-durable",
        "network": { "loss": "1%" }, "clocks": { "rate_ppm": 100 },
        "faults": [
            { "at": "0s", "for": "1s", "crash": { "target": "all" } },
            { "at": "1ms", "for": "2s", "partition": { "isolate": { "node": 4 } } },
            { "at": "2ms", "for": "2s", "pause": { "target": { "fault": 1 } } },
        ],
    });
    let scenario = load(&scenario);
    let failed = find_failure(&scenario);
    let reduced = reduce(&scenario, &failed).expect("it can be reduced");
    let Scenario { faults, cluster, network, clocks, .. } = &reduced.scenario;
    assert_eq!((faults.len(), cluster.nodes, network.loss.as_ppm(), clocks.rate_ppm), (0, 3, 0, 0));
    let again = reduce(&scenario, &failed).expect("it can be reduced");
    assert_eq!(json!(again.scenario), json!(reduced.scenario));

    let count = |reduced: &ReducedRun| {
        let seeds = count_failing_seeds(&*register(), reduced, &NoMonitor);
        (seeds.failing, seeds.tried)
    };
    assert_eq!(count(&reduced), (20, 20));
    let fixed = Scenario { mutant: None, ..reduced.scenario };
    assert_eq!(count(&ReducedRun { scenario: fixed, ..reduced }), (0, 20));
}

#[test]
fn a_cancelled_reduction_says_so_and_has_no_fault_after_the_failure() {
    let scenario = load(&scenario_with_bug());
    let failed = find_failure(&scenario);
    let cancelled = |after| {
        reduce_run(
            &*register(),
            &scenario.scenario,
            &failed,
            &CancelledAfter(AtomicU64::new(after)),
        )
    };
    assert_eq!(cancelled(0).err(), Some(ReductionError::Cancelled));
    let reduced = (1..1000).find_map(|after| cancelled(after).ok()).expect("the first run ends");
    assert!(reduced.gave_up && reduced.scenario.why.contains("stopped early"), "{reduced:?}");
    assert_eq!((reduced.runs, &reduced.outcome.fingerprint), (1, &failed.fingerprint));
    let failed_at = failed.violation.expect("it failed").at_ns;
    assert!(reduced.scenario.faults.iter().all(|fault| fault.at.0.as_nanos() <= failed_at));
    assert!(reduced.scenario.faults.len() < reduced.planned);
}

#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_stall_is_shortened() {
    let mut scenario =
        from_file(include_str!("../../../../scenarios/audit/paxos/host-fires-timers-early.json"));
    scenario["duration"] = json!("40s");
    let scenario = load(&scenario);
    let failed = scenario.prepared.run(1);
    assert_eq!(failed.observed, Observed::Stalled);
    let reduced = reduce(&scenario, &failed).expect("it can be reduced");
    // The stall is detected once no fault has begun or ended for as long as the bound.
    let length = interregnum_core::Span::nanos(reduced.outcome.virtual_ns);
    assert!(length < interregnum_core::Span::secs(8), "{length}");
    assert!(reduced.outcome.events < failed.events, "{} events", reduced.outcome.events);
    assert_eq!(reduced.scenario.expect.observed, scenario::ExpectedResult::Stalled);
}

/// This failure depends on which nodes the calm phase does not heal. The reduced file must name them and give the same
/// run.
#[test]
#[ignore = "needs several seconds (.ci/run)"]
fn a_stall_in_the_calm_phase_names_the_healed_nodes() {
    let json = include_str!("../../../../scenarios/audit/paxos/never-abdicates.json");
    let scenario = load(&from_file(json));
    let failed = scenario.prepared.run(8);
    assert_eq!(failed.observed, Observed::Stalled);
    let ReducedRun { scenario: file, outcome, .. } =
        reduce(&scenario, &failed).expect("it can be reduced");
    let seed = file.seed.expect("it names its seed").0;
    assert_eq!(load(&json!(file)).prepared.run(seed).fingerprint, outcome.fingerprint);
    let healed = file.calm.healed.clone().expect("it names the healed nodes");
    assert!(file.why.contains(" The calm phase heals "), "{}", file.why);
    // The file names the healed nodes, so the failure no longer depends on the seed alone.
    let mut other = file;
    other.calm.healed = Some((0..other.cluster.nodes).collect());
    other.calm.hub = None;
    let healthy = load(&json!(other)).prepared.run(seed);
    assert_eq!(healthy.observed, Observed::Held, "{healed:?}");
}

#[test]
fn runs_that_do_not_fail_again_are_not_reduced() {
    // The second failure is forged, so it cannot be reproduced.
    let scenario = load(&random_faults(3));
    let held = scenario.prepared.run(1);
    assert_eq!(reduce(&scenario, &held).err(), Some(ReductionError::NothingFailed));
    let forged = find_failure(&load(&scenario_with_bug()));
    let forged = Outcome { seed: 1, ..forged };
    assert_eq!(reduce(&scenario, &forged).err(), Some(ReductionError::Differs));
}

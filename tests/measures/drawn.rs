//! Draws ordinary scenarios at random, and checks relations that hold whatever the simulator does inside.
//!
//! A failure prints its shrunk scenario as a file. `PROPTEST_CASES` and `PROPTEST_RNG_SEED` choose further cases.

use super::{MS, command, with};
use crate::fixtures::json_of;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};

const WITH_LEADERS: &[&str] = &["paxos", "election", "leadership", "paxos-lease"];
const WITH_CLIENTS: &[&str] =
    &["paxos", "election", "leadership", "paxos-lease", "register", "disk-paxos"];
const WHOLE: u64 = 1_000_000;

/// The result of one run. It prints as its scenario.
struct Run {
    scenario: Value,
    result: Value,
}

impl Run {
    fn of(scenario: &Value, fields: Value) -> Self {
        let scenario = with(scenario.clone(), fields);
        let (_, text) = command("run", &scenario, &["--reduction", "0%", "--format", "json"]);
        assert!(text.starts_with('{'), "{scenario}: {text}");
        let run = Self { scenario, result: json_of(&text)["runs"][0].take() };
        assert_eq!(run.result["observed"], "held", "{run}");
        run
    }

    fn find(&self, measure: &str) -> Option<u64> {
        let values = self.result["measures"]["values"].as_array()?;
        values.iter().find(|reading| reading["name"] == measure)?["value"].as_u64()
    }

    fn get(&self, measure: &str) -> u64 {
        self.find(measure).unwrap_or_else(|| panic!("no {measure} in {self}"))
    }

    fn count(&self, name: &str) -> u64 {
        self.result["counts"][name].as_u64().unwrap_or(0)
    }

    fn length_ns(&self) -> u64 {
        let [from, until] =
            ["from_ns", "until_ns"].map(|end| self.result["measures"][end].as_u64().unwrap());
        until - from
    }

    fn has_passed(&self) -> bool {
        self.result["verdict"] == "passed"
    }
}

impl std::fmt::Display for Run {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { scenario, result } = self;
        write!(f, "{scenario}\nreasons: {}\nmeasures: {}", result["reasons"], result["measures"])
    }
}

fn spread(mean_us: u64) -> Value {
    json!({ "min": format!("{}us", mean_us / 2), "mean": format!("{mean_us}us") })
}

prop_compose! {
    fn hardware()(seed in 0..1_u64 << 30, delay_us in 200..5_000_u64, sync_us in 200..15_000_u64) -> Value {
        json!({
            "version": 1, "seed": seed, "network": { "delay": spread(delay_us) }, "disks": { "sync": spread(sync_us) },
        })
    }
}

prop_compose! {
    /// A service whose last node may be at a far site.
    fn service(systems: &'static [&'static str])(
        hardware in hardware(),
        system in select(systems),
        nodes in select(&[3_u8, 4, 5, 7][..]),
        clients in 2..6_u8,
        far_ms in prop::option::weighted(0.3, 20..140_u64),
    ) -> Value {
        let mut scenario = with(hardware, json!({ "system": system, "cluster": { "nodes": nodes }, "duration": "60s" }));
        scenario["workload"] = match system {
            "leadership" => json!({ "roles": 1, "leaves": "0%" }),
            _ => json!({ "clients": clients }),
        };
        if let Some(far_ms) = far_ms {
            scenario["cluster"]["groups"] = json!({ "near": Vec::from_iter(0..nodes - 1), "far": [nodes - 1] });
            scenario["network"]["between"] = json!([{ "groups": ["near", "far"], "delay": format!("{far_ms}ms") }]);
        }
        scenario
    }
}

prop_compose! {
    /// A job of 200 steps with two spares, and the length of a step in milliseconds.
    fn job()(
        hardware in hardware(),
        ranks in 3..8_u8,
        step_ms in select(&[200_u64, 1_000, 5_000][..]),
        checkpoint_every in 5..60_u8,
        checkpoint_steps in 0..3_u64,
    ) -> (Value, u64) {
        let settings = json!({
            "ranks": ranks, "step": format!("{step_ms}ms"), "beat": format!("{}ms", step_ms / 2),
            "checkpoint_every": checkpoint_every, "checkpoint_takes": format!("{}ms", checkpoint_steps * step_ms),
        });
        let fields = json!({
            "system": "recovery", "cluster": { "nodes": ranks + 2 }, "settings": settings,
            "duration": format!("{}ms", 200 * step_ms),
        });
        (with(hardware, fields), step_ms)
    }
}

/// Returns one of several ways to harm a job, as a fault.
fn harm(number: usize, step_ms: u64) -> Value {
    let steps = |count: u64| format!("{}ms", count * step_ms);
    let target = json!({ "node": 1 });
    let harms = [
        json!({ "clock_rate": { "target": target, "ppm": 5 } }),
        json!({ "crash": { "target": target } }),
        json!({ "slow": { "target": target, "times": 4 } }),
        json!({ "hung_disk": { "target": target } }),
        json!({ "loss": { "ratio": "3%" } }),
        json!({ "delay": { "target": target, "extra": steps(3) } }),
        json!({ "pause": { "target": "all" }, "for": steps(70) }),
    ];
    with(json!({ "at": steps(30) }), harms[number % harms.len()].clone())
}

fn role_of(scenario: &Value) -> &'static str {
    if scenario["system"] == "paxos" || scenario["system"] == "election" {
        "leader"
    } else {
        "holder"
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 2,
        rng_seed: RngSeed::Fixed(1),
        max_shrink_iters: 60,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn no_fault_costs_nothing(scenario in service(WITH_CLIENTS)) {
        let run = Run::of(&scenario, json!({ "duration": "30s" }));
        prop_assert!(run.has_passed() && run.get("time_with_service") >= 980_000, "{run}");
        prop_assert_eq!(run.find("failovers").unwrap_or(0), 0, "{}", run);
    }

    #[test]
    fn a_paused_cluster_keeps_no_limit_on_its_service(scenario in service(WITH_CLIENTS), pause_s in 2..6_u64) {
        let pause = json!({ "at": "5s", "for": format!("{pause_s}s"), "every": format!("{}s", 4 * pause_s), "pause": { "target": "all" } });
        let run = Run::of(&scenario, json!({ "faults": [pause], "expect": { "at_least": { "time_with_service": "90%" } } }));
        prop_assert!(!run.has_passed(), "{run}");
    }

    #[test]
    fn one_crash_is_one_failover(scenario in service(WITH_LEADERS), at_ms in 10_000..20_000_u64) {
        let crash = json!({ "at": format!("{at_ms}ms"), "crash": { "target": role_of(&scenario) } });
        let run = Run::of(&scenario, json!({ "faults": [crash] }));
        prop_assert!(run.count("crashed") > 0 && run.get("failovers") <= 1, "{run}");
        prop_assert_eq!(run.get("healthy_failovers"), 0, "{}", run);
    }

    #[test]
    fn a_count_that_repeats_a_measure_is_that_measure(scenario in service(WITH_LEADERS), pause_ms in 100..8_000_u64) {
        let pause = json!({ "at": "10s", "for": format!("{pause_ms}ms"), "pause": { "target": role_of(&scenario) } });
        let run = Run::of(&scenario, json!({ "faults": [pause], "duration": "25s" }));
        prop_assert_eq!(run.count("max_ms_without_leader"), run.get("time_without_leader") / MS, "{}", run);
        prop_assert_eq!(run.count("ms_without_leader"), run.get("total_time_without_leader") / MS, "{}", run);
    }

    #[test]
    fn one_dead_node_leaves_service(scenario in service(WITH_LEADERS), node in 0..3_u8) {
        prop_assume!(scenario["network"].get("between").is_none());
        let run = Run::of(&scenario, json!({ "faults": [{ "at": "5s", "crash": { "target": { "node": node } } }] }));
        prop_assert!(run.get("time_with_service") >= 700_000, "{run}");
    }

    #[test]
    fn a_dead_cluster_keeps_no_limit_on_latency(scenario in service(WITH_CLIENTS), at_s in 5..15_u64) {
        let crash = json!({ "at": format!("{at_s}s"), "power_loss": { "target": "all" } });
        let run = Run::of(&scenario, json!({ "faults": [crash], "expect": { "at_most": { "p99_latency": "20s" } } }));
        prop_assert!(!run.has_passed(), "{run}");
    }

    #[test]
    fn loss_fails_no_sound_system_and_passes_no_dead_one(scenario in service(WITH_CLIENTS), percent in 1..95_u8) {
        let mut network = scenario["network"].clone();
        network["loss"] = json!(format!("{percent}%"));
        let run = Run::of(&scenario, json!({ "network": network, "duration": "120s" }));
        prop_assert!(!run.has_passed() || run.get("longest_outage") < run.length_ns(), "{run}");
    }

    #[test]
    #[ignore = "needs several seconds (.ci/run)"]
    fn goodput_follows_the_steps((scenario, step_ms) in job(), number in 0..7_usize) {
        let quiet = Run::of(&scenario, json!({}));
        let harmed = Run::of(&scenario, json!({ "faults": [harm(number, step_ms)] }));
        let ms_per_step = |run: &Run| run.length_ns() / MS * 1_000 / run.count("kept_steps").max(1);
        let expected = quiet.get("goodput") * ms_per_step(&quiet) / ms_per_step(&harmed);
        prop_assert!(harmed.get("goodput").abs_diff(expected) <= 40_000, "expected {expected} in {harmed}");
        let standing = harmed.get("total_standstill") / (harmed.length_ns() / WHOLE);
        prop_assert!(harmed.get("goodput") + standing <= WHOLE + 100, "{harmed}");
        prop_assert_eq!(quiet.get("standstills"), 0, "{}", quiet);
    }

    #[test]
    #[ignore = "needs several seconds (.ci/run)"]
    fn a_pause_of_some_steps_is_a_standstill((scenario, step_ms) in job(), steps in 5..30_u64) {
        let pause = json!({ "at": format!("{}ms", 50 * step_ms), "for": format!("{}ms", steps * step_ms), "pause": { "target": "all" } });
        let run = Run::of(&scenario, json!({ "faults": [pause] }));
        // The pause may overlap a step and its checkpoint.
        prop_assert!(run.get("recovery_time") >= (steps - 4) * step_ms * MS, "{run}");
    }

    #[test]
    #[ignore = "needs several seconds (.ci/run)"]
    fn a_sick_worker_is_no_worse_than_a_dead_one((scenario, step_ms) in job(), number in 0..6_usize, node in 0..3_u8) {
        let steps = |count: u64| format!("{}ms", count * step_ms);
        let target = json!({ "node": node });
        let sicknesses = [
            json!({ "slow": { "target": target, "times": 10 } }),
            json!({ "hung_disk": { "target": target } }),
            json!({ "loss": { "target": target, "ratio": "40%" } }),
            json!({ "delay": { "target": target, "extra": steps(3) } }),
            json!({ "delay": { "target": target, "extra": steps(3), "only": { "peer": { "node": (node + 1) % 3 } } } }),
            json!({ "pause": { "target": { "node": node, "part": "program" } }, "for": steps(3), "every": steps(4) }),
        ];
        let run_with = |fault: &Value| {
            let faults = [with(json!({ "at": steps(30) }), fault.clone())];
            Run::of(&scenario, json!({ "faults": faults, "duration": steps(600) }))
        };
        let sick = run_with(&sicknesses[number]);
        let dead = run_with(&json!({ "crash": { "target": target } }));
        prop_assert!(2 * sick.count("kept_steps") >= dead.count("kept_steps"), "{sick}");
    }

    #[test]
    #[ignore = "needs several seconds (.ci/run)"]
    fn a_returning_worker_costs_no_steps((mut scenario, step_ms) in job(), away_steps in 20..80_u64) {
        scenario["cluster"]["nodes"] = scenario["settings"]["ranks"].clone();
        scenario["settings"]["on_loss"] = json!("shrink");
        let mut crash = json!({ "at": format!("{}ms", 50 * step_ms), "crash": { "target": { "node": 2 } } });
        let dead = Run::of(&scenario, json!({ "faults": [crash] }));
        crash["for"] = json!(format!("{}ms", away_steps * step_ms));
        let back = Run::of(&scenario, json!({ "faults": [crash] }));
        prop_assert!(back.get("lost_steps") <= dead.get("lost_steps"), "{back}");
    }
}

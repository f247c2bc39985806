//! The search of a campaign for a planted bug, and the rule by which it and the audit credit one.

use crate::fixtures::{ChangedToy, Folder, failing, in_one_row};
use crate::support;
use crate::toy_system::Toy;
use interregnum::{Exit, Program};
use interregnum_sim::outcome::Outcome;
use interregnum_sim::record::trace::Recorder;
use interregnum_sim::registry::{AnySystem, PreparedScenario, Registry};
use interregnum_sim::scenario::{Scenario, Seed};

const BUG: &str = "toy/two-leaders";

type Runs = Box<dyn PreparedScenario>;

/// Returns the toy system with only one of its planted bugs, and a folder with a scenario that shows that bug.
fn toy_with(wrap: fn(&Scenario, Runs) -> Runs) -> (Program, Folder) {
    let bug = Toy.mutants().iter().find(|bug| bug.id == BUG).unwrap();
    let toy = ChangedToy { bugs: std::slice::from_ref(bug), wrap };
    let mut scenario = failing(bug.scenario.unwrap());
    scenario.as_object_mut().unwrap().remove("mutant");
    (Program::new(Registry::new().with(Box::new(toy))), Folder::with("toy.json", scenario))
}

fn fuzz(program: &Program, folder: &Folder, options: &[&str]) -> (Exit, String) {
    let args = ["fuzz", &folder.arg("toy.json"), "--out", &folder.arg("out")];
    let (exit, text, error) = support::run(program, &[&args, options].concat());
    (exit, in_one_row(&(text + &error)))
}

/// The planted bug acts only with the seeds 350 to 399.
struct RareBug {
    planted: Runs,
    sound: Runs,
}

impl PreparedScenario for RareBug {
    fn run(&self, seed: u64) -> Outcome {
        self.trace(seed, &mut |_| {})
    }

    fn trace(&self, seed: u64, sink: &mut dyn Recorder) -> Outcome {
        let runs = if (350..400).contains(&seed) { &self.planted } else { &self.sound };
        runs.trace(seed, sink)
    }
}

#[test]
fn a_larger_budget_finds_a_rare_bug_and_later_campaigns_remember_its_seed() {
    let (program, folder) = toy_with(|scenario, planted| {
        let sound = Toy.prepare(&Scenario { mutant: None, ..scenario.clone() }).unwrap();
        Box::new(RareBug { planted, sound })
    });
    let runs = || folder.read_json("out/fuzz.json")["proofs"][0]["runs"].as_u64().unwrap();
    assert_eq!(fuzz(&program, &folder, &["--seeds", "2"]).0, Exit::Inconclusive);
    assert_eq!(runs(), 300);
    let (exit, text) = fuzz(&program, &folder, &["--seeds", "400"]);
    assert!(exit == Exit::Passed && text.contains(&format!("1 of 1 system ({BUG})")), "{text}");
    assert!(runs() > 350);
    assert_eq!(fuzz(&program, &folder, &["--seeds", "2", "--seed", "7"]).0, Exit::Passed);
    assert_eq!(runs(), 1);
}

/// The toy system itself cannot list its faults, so its runs would not be reduced.
struct Reducible {
    runs: Runs,
    scenario: Scenario,
}

impl PreparedScenario for Reducible {
    fn run(&self, seed: u64) -> Outcome {
        self.runs.run(seed)
    }

    fn trace(&self, seed: u64, sink: &mut dyn Recorder) -> Outcome {
        self.runs.trace(seed, sink)
    }

    fn explicit(&self, seed: u64) -> Option<Scenario> {
        Some(Scenario { seed: Some(Seed(seed)), chaos: None, ..self.scenario.clone() })
    }
}

fn reducible(scenario: &Scenario, runs: Runs) -> Runs {
    Box::new(Reducible { runs, scenario: scenario.clone() })
}

/// Makes the planted bug a true one, which only the runs of the unreduced scenario miss.
fn with_true_bug(scenario: &Scenario, runs: Runs) -> Runs {
    if !scenario.why.contains("Reduced from") {
        return reducible(scenario, runs);
    }
    Toy.prepare(&Scenario { mutant: Some(BUG.to_owned()), ..scenario.clone() }).unwrap()
}

#[test]
fn a_bug_is_credited_only_if_the_reduced_run_passes_without_it() {
    let (sound, folder) = toy_with(reducible);
    assert_eq!(support::run(&sound, &["audit"]).0, Exit::Passed);
    assert_eq!(fuzz(&sound, &folder, &["--seeds", "2"]).0, Exit::Passed);

    let (faulty, folder) = toy_with(with_true_bug);
    let (exit, text, error) = support::run(&faulty, &["audit"]);
    assert_eq!(exit, Exit::Failed, "{text}");
    assert!(text.contains("✘ not the cause"), "{text}");
    assert!(in_one_row(&error).contains("also fails without this planted bug"), "{error}");
    let (exit, text) = fuzz(&faulty, &folder, &["--seeds", "2"]);
    // The campaign's own runs miss the true bug, but it retries the scenario of the self-test.
    assert!(exit == Exit::Failed && text.contains("1 finding"), "{text}");
}

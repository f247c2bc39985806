//! Runs the seeds of a test, and decides if it has passed.

use crate::Simulation;
use crate::explanation::explain;
use interregnum_core::Machine;
use interregnum_sim::campaign::{Campaign, RepeatedRuns, Seeds, parse_seed};
use interregnum_sim::check::PropertyKind;
use interregnum_sim::check::common::REPEATABLE;
use interregnum_sim::check::planted_bugs::DEVIATIONS;
use interregnum_sim::registry::{AnySystem, LoadedScenario, Registry, load_scenario, register};
use interregnum_sim::run::monitor::NoMonitor;
use interregnum_sim::run::outcome::{Observed, Outcome};
use interregnum_sim::run::panics::with_silent_panics;
use interregnum_sim::run::verdict::{CLIENTS_NEVER_SERVED, NO_INVARIANT, Verdict, judge};
use interregnum_sim::scenario::{
    ExpectedResult, LocatedMistake, Members, Scenario, to_formatted_json,
};
use rayon::{ThreadPool, ThreadPoolBuilder};
use std::collections::BTreeMap;
use std::io::{self, Write as _};
use std::ops::{ControlFlow, Range};
use std::path::{Path, PathBuf};
use std::{env, fs, thread};

/// Up to this number of seeds, each run is made twice and compared. Of more, only some are.
const MAX_FULLY_REPEATED: u64 = 16;

impl<M: Machine> Simulation<M> {
    /// Runs these seeds, on all processors. Prints for each planted bug how many events it took to catch it.
    ///
    /// | variable | effect |
    /// | --- | --- |
    /// | `INTERREGNUM_SEED` | runs only this seed |
    /// | `INTERREGNUM_SCENARIO` | runs this file with its seed, if it is for this system |
    /// | `INTERREGNUM_BUG` | plants this bug, so that its failure is explained; a test without it prints a warning |
    ///
    /// # Panics
    /// - If a run fails. The message explains the failure, and names a page about it in cargo's `target` folder.
    /// - If no run has exercised a property, or more than a quarter of the runs are inconclusive, or a twentieth end at a
    ///   limit of the simulator.
    /// - If no run catches one of the planted bugs, unless the scenario is a file.
    #[track_caller]
    pub fn assert_holds(self, seeds: Range<u64>) {
        let (scenario, file) = (self.scenario.clone(), self.scenario_file.clone());
        let registry = Registry::new().with(register(self));
        if let Err(explanation) = run_test(&registry, &scenario, file, seeds) {
            panic!("\n{explanation}");
        }
    }
}

/// Returns an environment variable. Some pipelines can only empty one, and not unset it.
fn variable(name: &str) -> Option<String> {
    Some(env::var_os(name)?.to_string_lossy().into_owned()).filter(|text| !text.is_empty())
}

/// Returns the id of the bug in `INTERREGNUM_BUG`. An unknown name is no failure, because it may belong to another test.
fn requested_bug(system: &dyn AnySystem) -> Option<String> {
    let name = variable("INTERREGNUM_BUG")?;
    let bug = system.mutants().iter().find(|bug| bug.bug == name || bug.id == name);
    if bug.is_none() {
        let known = Vec::from_iter(system.mutants().iter().map(|bug| format!("`{}`", bug.bug)));
        let known = if known.is_empty() { "none".to_owned() } else { known.join(", ") };
        warn(&format!("has no planted bug `{name}`, and ignores INTERREGNUM_BUG; it has {known}"));
    }
    bug.map(|bug| bug.id.to_owned())
}

/// Prints a warning about the running test. `cargo test` would hide `eprintln!` if the test passes.
fn warn(text: &str) {
    let line = format!("warning: test `{}` {text}\n", thread::current().name().unwrap_or("main"));
    let _ = io::stderr().write_all(line.as_bytes());
}

fn start_threads() -> Result<ThreadPool, String> {
    // This installs the hook that notes the places of panics. Rust's own message is only needed for its backtrace.
    with_silent_panics(|| ());
    let is_silent = variable("RUST_BACKTRACE").is_none_or(|value| value == "0");
    let pool = ThreadPoolBuilder::new().spawn_handler(|worker| {
        let work =
            move || if is_silent { with_silent_panics(|| worker.run()) } else { worker.run() };
        thread::Builder::new().spawn(work).map(drop)
    });
    pool.build().map_err(|error| error.to_string())
}

fn run_test(
    registry: &Registry,
    own: &Scenario,
    file: Option<PathBuf>,
    seeds: Range<u64>,
) -> Result<(), String> {
    let system = registry.iter().next().ok_or("the test has no system")?;
    let test = Test { registry, system, pool: start_threads()? };
    let is_own = |path: &PathBuf| {
        let json = fs::read(path)
            .ok()
            .and_then(|text| serde_json::from_slice::<serde_json::Value>(&text).ok());
        // A file with mistakes is loaded, so that they are shown.
        let other = json.filter(|json| json["system"] != system.id());
        let text = format!("ignores INTERREGNUM_SCENARIO, which is not for `{}`", system.id());
        other.inspect(|_| warn(&text)).is_none()
    };
    let requested_file = variable("INTERREGNUM_SCENARIO").map(PathBuf::from).filter(is_own);
    let mut scenario = match requested_file.as_ref().or(file.as_ref()) {
        Some(path) => test.read(path)?,
        None => own.clone(),
    };
    (scenario.expect.observed, scenario.expect.invariant) = (ExpectedResult::Held, None);
    scenario.mutant = requested_bug(system).or(scenario.mutant);
    let loaded = test.load(&scenario)?;
    if let Some(text) = variable("INTERREGNUM_SEED") {
        let seed =
            parse_seed(&text).map_err(|expected| format!("INTERREGNUM_SEED={text}: {expected}"))?;
        return test.require_no_failure(&loaded, Seeds::one(seed)).map(drop);
    }
    if let Some(seed) = scenario.seed {
        let coverage = test.require_no_failure(&loaded, Seeds::one(seed.0))?;
        // After a fix, the faults of a regression may miss. But a limit must not end its run before the bug.
        if let Some(doubt) = coverage.first_doubt.filter(|_| coverage.unfinished_count > 0) {
            return Err(format!("the run of the file is inconclusive: {doubt}"));
        }
        if requested_file.is_some() || seeds.is_empty() {
            return Ok(());
        }
    }
    if seeds.is_empty() {
        return Err(format!("the range of seeds {seeds:?} is empty"));
    }
    let seeds = Seeds { first: seeds.start, count: seeds.end - seeds.start };
    let mut coverage = test.require_no_failure(&loaded, seeds)?;
    // A few chosen faults need not reach each rare case, or show each bug.
    let is_narrow = file.is_some() || scenario.chaos.is_none();
    let is_declared = |id: &str| {
        id == Members::COUNT || system.properties().iter().any(|property| property.id == id)
    };
    coverage.exercised.retain(|id, _| !is_narrow || is_declared(id));
    coverage.require_enough(seeds)?;
    let mut bugs = system.mutants().iter().filter(|_| file.is_none());
    bugs.try_for_each(|bug| test.require_catch(&scenario, bug.id, seeds))
}

struct Test<'t> {
    registry: &'t Registry,
    system: &'t dyn AnySystem,
    pool: ThreadPool,
}

impl Test<'_> {
    fn parse(&self, name: &str, text: &[u8]) -> Result<LoadedScenario, String> {
        let describe = |LocatedMistake { line, path, message, help, .. }| {
            let help = help.map_or(String::new(), |help| format!("; {help}"));
            format!("{name}:{line}: {path}: {message}{help}\n")
        };
        load_scenario(text, self.registry)
            .map_err(|mistakes| mistakes.into_iter().map(describe).collect())
    }

    fn read(&self, path: &Path) -> Result<Scenario, String> {
        let text = fs::read(path).map_err(|error| format!("{}: {error}", path.display()))?;
        Ok(self.parse(&path.display().to_string(), &text)?.scenario)
    }

    /// Checks a scenario like a file, so that mistakes have the same messages.
    fn load(&self, scenario: &Scenario) -> Result<LoadedScenario, String> {
        self.parse("the scenario of the test", to_formatted_json(scenario).as_bytes())
    }

    /// Returns the first outcome for which `is_wanted` returns true.
    fn find(
        &self,
        loaded: &LoadedScenario,
        (seeds, verify): (Seeds, RepeatedRuns),
        mut is_wanted: impl FnMut(&Outcome) -> bool,
    ) -> Result<Option<Outcome>, String> {
        let (campaign, mut found) = (Campaign { prepared: &*loaded.prepared, seeds, verify }, None);
        let ended = campaign.run(&self.pool, &NoMonitor, |outcome| {
            if found.is_none() && is_wanted(&outcome) {
                found = Some(outcome);
            }
            if found.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        ended.map(|_| found).map_err(|error| error.to_string())
    }

    fn require_no_failure(
        &self,
        loaded: &LoadedScenario,
        seeds: Seeds,
    ) -> Result<Coverage, String> {
        let verify = if seeds.count <= MAX_FULLY_REPEATED {
            RepeatedRuns::All
        } else {
            RepeatedRuns::Share(0)
        };
        let mut coverage = Coverage::default();
        let failed = self.find(loaded, (seeds, verify), |outcome| {
            coverage.add(&loaded.scenario, outcome) == Verdict::Failed
        })?;
        if coverage.starved_count > 0 && failed.is_none() {
            println!("{} of {seeds} have `{CLIENTS_NEVER_SERVED}`", coverage.starved_count);
        }
        failed.map_or(Ok(coverage), |failed| Err(explain(self.system, loaded, &failed)))
    }

    fn require_catch(&self, sound: &Scenario, bug: &str, seeds: Seeds) -> Result<(), String> {
        let loaded = self.load(&Scenario { mutant: Some(bug.to_owned()), ..sound.clone() })?;
        let (mut has_acted, mut events, mut dropped) = (false, 0, 0);
        let caught = self.find(&loaded, (seeds, RepeatedRuns::Failed), |outcome| {
            events += outcome.events;
            has_acted |= outcome.counts.contains_key(DEVIATIONS);
            let is_dropped =
                outcome.violation.as_ref().is_some_and(|it| it.invariant == REPEATABLE.id);
            dropped += u64::from(is_dropped);
            outcome.violation.is_some() && !is_dropped
        })?;
        match caught {
            Some(Outcome { seed, faults, .. }) => {
                let (begun, effective) =
                    faults.iter().fold((0, 0), |sum, kind| (sum.0 + kind.fired, sum.1 + kind.bit));
                println!(
                    "{bug}: caught after {events} events, by seed {seed:#x} with {begun} faults, {effective} with an effect"
                );
                Ok(())
            }
            None if dropped > 0 => Err(format!(
                "with the planted bug `{bug}`, {dropped} of {seeds} failed but could not be repeated, so they do not count; INTERREGNUM_BUG={bug} shows why"
            )),
            None if has_acted => Err(format!(
                "no property caught the planted bug `{bug}` in {seeds}; add a property, more seeds or other faults"
            )),
            None => Err(format!(
                "the planted bug `{bug}` never acted in {seeds}: no run reached `has_bug` with its name"
            )),
        }
    }
}

/// The evidence that runs without a failure have tested something.
#[derive(Default)]
struct Coverage {
    /// For each property, true if a run has exercised it.
    exercised: BTreeMap<String, bool>,
    inconclusive_count: u64,
    /// The number of those that a limit has cut short, so that they could hide a failure.
    unfinished_count: u64,
    first_doubt: Option<String>,
    /// The number of runs in which a client was never served.
    starved_count: u64,
}

impl Coverage {
    fn add(&mut self, scenario: &Scenario, outcome: &Outcome) -> Verdict {
        for property in &outcome.properties {
            *self.exercised.entry(property.id.clone()).or_default() |= property.exercised > 0;
        }
        if scenario.members().random > 0 {
            let has_changed = outcome.counts.contains_key(Members::COUNT);
            *self.exercised.entry(Members::COUNT.to_owned()).or_default() |= has_changed;
        }
        self.starved_count += u64::from(outcome.counts.contains_key(CLIENTS_NEVER_SERVED));
        let mut judgement = judge(scenario, outcome);
        // A test may be about liveness alone.
        if !outcome.properties.is_empty()
            && outcome.properties.iter().all(|property| property.kind == PropertyKind::Liveness)
        {
            judgement.reasons.retain(|reason| reason != NO_INVARIANT);
        }
        if let Some(reason) = judgement.reasons.first() {
            self.inconclusive_count += 1;
            let is_undecided =
                outcome.properties.iter().any(|property| property.undecided.is_some());
            self.unfinished_count += u64::from(is_undecided || outcome.observed != Observed::Held);
            self.first_doubt.get_or_insert_with(|| format!("seed {:#x}: {reason}", outcome.seed));
        }
        judgement.verdict
    }

    fn require_enough(self, seeds: Seeds) -> Result<(), String> {
        let idle = self.exercised.iter().filter(|(_, is_exercised)| !**is_exercised);
        let idle: Vec<_> = idle.map(|(id, _)| format!("`{id}`")).collect();
        if !idle.is_empty() {
            return Err(format!(
                "none of {seeds} exercised {}, so the test shows nothing about that",
                idle.join(", ")
            ));
        }
        let are_many =
            self.inconclusive_count > seeds.count / 4 || self.unfinished_count > seeds.count / 20;
        let advice = match self.unfinished_count {
            0 => "",
            _ => {
                "\nTo stay within the limits, shorten the faults with `lasting`, slow the clients down with `client_times`, \
                  or name the calls that change nothing with `reads`."
            }
        };
        match self.first_doubt.filter(|_| are_many) {
            Some(doubt) => Err(format!(
                "{} of {seeds} are inconclusive, such as {doubt}{advice}",
                self.inconclusive_count
            )),
            None => Ok(()),
        }
    }
}

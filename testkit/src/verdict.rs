//! Runs the seeds of a test, and decides if it has passed.

use crate::Simulation;
use crate::coverage::{Closure, Coverage};
use crate::explanation::{explain, explain_refusal};
use crate::failures::{Failures, known_as};
use crate::interrupts::keeping_message;
use crate::programs::ENDS_AT_START;
use crate::requests::Requests;
use interregnum_core::Machine;
use interregnum_sim::campaign::reduction::Effort;
use interregnum_sim::campaign::{Campaign, RepeatedRuns, Seeds, parse_seed};
use interregnum_sim::check::common::{PROGRAMS_RUN, REPEATABLE};
use interregnum_sim::check::planted_bugs::DEVIATIONS;
use interregnum_sim::outcome::verdict::Verdict;
use interregnum_sim::outcome::{Outcome, Violation};
use interregnum_sim::registry::{AnySystem, LoadedScenario, Registry, load_scenario, register};
use interregnum_sim::run::monitor::NoMonitor;
use interregnum_sim::run::panics::with_silent_panics;
use interregnum_sim::scenario::{
    ExpectedResult, LocatedMistake, Members, Scenario, SocketFault, to_formatted_json,
};
use rayon::{ThreadPool, ThreadPoolBuilder};
use std::collections::BTreeMap;
use std::io::{self, Write as _};
use std::num::NonZeroU32;
use std::ops::{ControlFlow, Range};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{env, fs, thread};

/// When its time is over, a test goes on up to this number of seeds before it misses a rare case or a bug. Otherwise a slow
/// computer would fail it.
const SEEDS_FOR_RARE_CASES: u64 = 2000;
const MIN_SEEDS: u64 = 20;
/// Each explanation needs a reduction. Further failures are only listed.
const MAX_EXPLAINED: usize = 3;
/// Up to this number of seeds, each run is made twice and compared. Of more, only some are.
const MAX_FULLY_REPEATED: u64 = 16;

/// The value of `INTERREGNUM_BUG` for the sound version alone.
const NO_BUG: &str = "none";

/// The seeds of a test, and the time after which it needs no more of them.
#[derive(Clone, Copy)]
struct Budget {
    seeds: Seeds,
    time: Option<Duration>,
}

impl Budget {
    const fn of_seed(seed: u64) -> Self {
        Self { seeds: Seeds::one(seed), time: None }
    }

    fn scaled(mut self) -> Result<Self, String> {
        let Some(text) = variable("INTERREGNUM_SCALE") else { return Ok(self) };
        let mistake = |_| format!("INTERREGNUM_SCALE={text}: expected a whole number from 1");
        let factor = text.parse::<NonZeroU32>().map_err(mistake)?.get();
        self.seeds.count = self.seeds.count.saturating_mul(factor.into());
        Ok(Self { time: self.time.map(|time| time.saturating_mul(factor)), ..self })
    }
}

impl<M: Machine> Simulation<M> {
    /// Runs these seeds, on all processors. Prints what they have tested, and how soon each planted bug was caught.
    ///
    /// | variable | effect |
    /// | --- | --- |
    /// | `INTERREGNUM_SEED` | runs only this seed |
    /// | `INTERREGNUM_SCENARIO` | runs this file with its seed, if it is for this system |
    /// | `INTERREGNUM_BUG` | plants only this bug, so that its failure is explained; a test without it warns, or fails if the command names that test |
    /// | `INTERREGNUM_BUG=none` | runs only the sound version |
    /// | `INTERREGNUM_SCALE` | multiplies the number of seeds, or the time |
    /// | `INTERREGNUM_REDUCTION=400%` | gives the reduction of a failure four times the work; `0%` explains the run as it is |
    /// | `INTERREGNUM_AT=2.5s` | after a failure, prints all processes at this time of the explained run |
    /// | `INTERREGNUM_FIELD=term` | prints the steps of that run that change this field |
    /// | `INTERREGNUM_CAUSE=812` | prints the steps that led to this event |
    /// | `INTERREGNUM_LOG` | prints the logs of programs in the first run |
    /// | `INTERREGNUM_CALLS=1` | saves the system calls of real programs beside their logs, after a failure |
    ///
    /// # Panics
    /// - If two calls of the test contradict each other.
    /// - If a run fails. The message explains the failure, and names an HTML report in cargo's `target` folder.
    /// - If no run has exercised a property, or more than half of the runs are inconclusive, or a twentieth end at a
    ///   limit of the simulator.
    /// - If no run catches one of the planted bugs, unless the test uses [`Self::scenario_file`].
    /// - If one of the known failures does not occur.
    ///
    /// # Examples
    /// This test runs the seeds 0 to 19. With `INTERREGNUM_SCALE=100 cargo test`, it runs 2,000 seeds.
    /// [`Self::new`] shows the machine `Gossip`.
    ///
    /// ```
    /// # use interregnum_testkit::gossip::Gossip;
    /// # use interregnum_testkit::prelude::*;
    /// Simulation::<Gossip>::new(3, |_, nodes| nodes)
    ///     .invariant("each id belongs to a node", (), |(), cluster| {
    ///         cluster.all(|node| node.highest <= NodeId(2))
    ///     })
    ///     .assert_holds(0..20);
    /// ```
    #[track_caller]
    pub fn assert_holds(self, seeds: Range<u64>) {
        let seeds = Seeds { first: seeds.start, count: seeds.end.saturating_sub(seeds.start) };
        self.assert_within(Budget { seeds, time: None });
    }

    /// Like [`Self::assert_holds`], with as many seeds from 0 as fit in this real time, and at least 20. The search for planted bugs, known
    /// failures and rare cases may take longer: it gets at least 2,000 seeds.
    #[track_caller]
    pub fn assert_holds_for(self, time: Duration) {
        self.assert_within(Budget { seeds: Seeds { first: 0, count: u64::MAX }, time: Some(time) });
    }

    #[track_caller]
    fn assert_within(self, budget: Budget) {
        if let Err(explanation) = self.run_test(budget) {
            panic!("\n{explanation}");
        }
    }

    fn run_test(mut self, budget: Budget) -> Result<(), String> {
        let scenario = self.resolved().scenario.clone()?;
        let requests = self.requests.completed(self.name, self.founder_count);
        let file = self.scenario_file.clone();
        let is_regression = self.is_regression;
        let known = self.known_failures.clone();
        let closures = std::mem::take(&mut self.closures);
        let socket_faults = self.possible_socket_faults();
        let registry = Registry::new().with(register(self));
        let system = registry.iter().next().ok_or("the test has no system")?;
        let pool = start_threads()?;
        let test = Test {
            registry: &registry,
            system,
            pool,
            effort: requested_effort()?,
            requests,
            file,
            is_regression,
            known,
            closures,
            socket_faults,
        };
        test.run(scenario, budget.scaled()?)
    }
}

/// Returns an environment variable. Some pipelines can only empty one, and not unset it.
pub(crate) fn variable(name: &str) -> Option<String> {
    Some(env::var_os(name)?.to_string_lossy().into_owned()).filter(|text| !text.is_empty())
}

/// The wish in `INTERREGNUM_BUG`.
#[derive(Clone, Copy)]
enum BugChoice {
    /// The variable is not set, so the sound version runs, and then each bug.
    All,
    Sound,
    /// The id of a bug.
    Only(&'static str),
}

fn requested_bug(system: &dyn AnySystem) -> Result<BugChoice, String> {
    let Some(name) = variable("INTERREGNUM_BUG") else { return Ok(BugChoice::All) };
    let known =
        Vec::from_iter(system.mutants().iter().map(|bug| format!("`{}`", bug.bug))).join(", ");
    match system.mutants().iter().find(|bug| bug.bug == name || bug.id == name) {
        Some(bug) => Ok(BugChoice::Only(bug.id)),
        None if name == NO_BUG => Ok(BugChoice::Sound),
        // A test without any bugs cannot be meant.
        None if known.is_empty() => {
            warn("has no planted bugs, and ignores INTERREGNUM_BUG");
            Ok(BugChoice::All)
        }
        None if is_named_in_command() => Err(format!(
            "INTERREGNUM_BUG={name}: this test has no such bug, only {known}. `{NO_BUG}` runs the test without them."
        )),
        None => {
            warn(&format!("ignores INTERREGNUM_BUG={name}, because its bugs are only {known}"));
            Ok(BugChoice::All)
        }
    }
}

/// Returns true if the user has asked for the running test by its name. `cargo nextest` names every test, and would hide
/// a warning.
fn is_named_in_command() -> bool {
    let thread = thread::current();
    let path = thread.name().unwrap_or("main");
    let name = path.rsplit("::").next().unwrap_or(path);
    env::args_os().any(|word| word == path || word == name)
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

struct Test<'t> {
    registry: &'t Registry,
    system: &'t dyn AnySystem,
    pool: ThreadPool,
    effort: Effort,
    requests: Requests,
    file: Option<PathBuf>,
    is_regression: bool,
    /// `None` if the first failure ends the test.
    known: Option<Vec<&'static str>>,
    closures: BTreeMap<String, Closure>,
    /// The faults of sockets that the nodes carry out.
    socket_faults: &'static [SocketFault],
}

impl Test<'_> {
    fn run(mut self, own: Scenario, budget: Budget) -> Result<(), String> {
        let requested_file = self.requested_file();
        let requested_seed = requested_seed()?;
        let choice = requested_bug(self.system)?;
        let mut scenario = match (&requested_file, &self.file) {
            (Some(path), _) => self.read(path)?,
            (None, Some(path)) => self.read_own_file(path)?,
            (None, None) => own,
        };
        scenario.expect.observed = ExpectedResult::Held;
        scenario.expect.invariant = None;
        match choice {
            BugChoice::All => {}
            BugChoice::Sound => scenario.mutant = None,
            BugChoice::Only(bug) => scenario.mutant = Some(bug.to_owned()),
        }
        let loaded = self.load(&scenario)?;
        // Such a file is the result of a reduction, and another one would take as long again.
        let is_reduced =
            requested_file.is_some() && scenario.seed.is_some() && scenario.chaos.is_none();
        let reduces_again = self.system.profile().reduction.reduces_again;
        if is_reduced && !reduces_again && variable(Effort::VARIABLE).is_none() {
            self.effort = Effort::NONE;
        }
        // A user who asks for one run wants to see its failure.
        if requested_file.is_some() || requested_seed.is_some() {
            self.known = None;
        }
        if let Some(seed) = requested_seed {
            let (coverage, _) = self.require_no_failure(&loaded, Budget::of_seed(seed))?;
            warn_if_missed(choice, &coverage);
            return Ok(());
        }
        if let Some(seed) = scenario.seed {
            let (coverage, failures) = self.require_no_failure(&loaded, Budget::of_seed(seed.0))?;
            // After a fix, the faults of a regression may miss. But a limit must not end its run before the bug.
            coverage.require_finished()?;
            if requested_file.is_some() || (self.is_regression && budget.seeds.count == 0) {
                warn_if_missed(choice, &coverage);
                return require_known(&failures, coverage.seeds);
            }
        }
        self.run_seeds(&loaded, budget, choice)
    }

    fn run_seeds(
        &self,
        loaded: &LoadedScenario,
        budget: Budget,
        choice: BugChoice,
    ) -> Result<(), String> {
        if budget.seeds.count == 0 {
            return Err("the range of seeds is empty".to_owned());
        }
        let scenario = &loaded.scenario;
        let (coverage, failures) = self.require_no_failure(loaded, budget)?;
        // The faults of a regression need not catch each bug.
        let must_catch_bugs = !self.is_regression;
        if let BugChoice::Only(bug) = choice
            && must_catch_bugs
        {
            let miss = describe_miss(bug, coverage.seeds, coverage.has_bug_acted);
            return Err(format!("{miss}\n{}{}", coverage.summary(scenario), failures.lines()));
        }
        warn_if_missed(choice, &coverage);
        for note in coverage.notes() {
            warn(&format!("has a note: {note}"));
        }
        print!("{}{}", coverage.summary(scenario), failures.lines());
        if let Some(time) = self.system.take_processor_time() {
            println!("  {time}");
        }
        self.require_enough(scenario, &coverage, &failures)?;
        if !must_catch_bugs && scenario.mutant.is_none() && !self.system.mutants().is_empty() {
            println!("  not tried (see `based_on_file`): the planted bugs");
        }
        if !must_catch_bugs || !matches!(choice, BugChoice::All) {
            return Ok(());
        }
        let mut seeds = coverage.seeds;
        seeds.count = seeds.count.max(budget.time.map_or(0, |_| SEEDS_FOR_RARE_CASES));
        for bug in self.system.mutants() {
            let seed = self.require_catch(scenario, bug.id, seeds)?;
            // With a budget of time, that seed may not have run without the bug yet.
            if budget.time.is_some() {
                self.require_no_failure(loaded, Budget::of_seed(seed))?;
            }
        }
        Ok(())
    }

    /// Reads the file of the test, and combines it with the other calls.
    fn read_own_file(&self, path: &Path) -> Result<Scenario, String> {
        let file = self.read(path)?;
        let method = if self.is_regression { "scenario_file" } else { "based_on_file" };
        if file.seed.is_none() {
            let combined = self.requests.draft_on_file(&file, method).finish();
            return combined.map_err(|text| format!("{}: {text}", path.display()));
        }
        let ignored = Vec::from_iter(self.requests.methods_against(&file));
        if !ignored.is_empty() {
            warn(&format!(
                "ignores `{}`, because `{method}` names a file with a seed, which is repeated unchanged: {}",
                ignored.join("` and `"),
                path.display()
            ));
        }
        Ok(file)
    }

    fn requested_file(&self) -> Option<PathBuf> {
        variable("INTERREGNUM_SCENARIO").map(PathBuf::from).filter(|path| {
            let json = fs::read(path)
                .ok()
                .and_then(|text| serde_json::from_slice::<serde_json::Value>(&text).ok());
            // A file with mistakes is loaded, so that they are shown.
            let id = self.system.id();
            let is_for_other_system = json.is_some_and(|json| json["system"] != id);
            if is_for_other_system {
                warn(&format!("ignores INTERREGNUM_SCENARIO, which is not for `{id}`"));
            }
            !is_for_other_system
        })
    }

    fn require_enough(
        &self,
        scenario: &Scenario,
        coverage: &Coverage<'_>,
        failures: &Failures<'_>,
    ) -> Result<(), String> {
        // A few chosen faults need not reach each rare case.
        let is_narrow = self.is_regression || scenario.chaos.is_none();
        let is_declared = |id: &str| {
            id == Members::COUNT
                || self.system.properties().iter().any(|property| property.id == id)
        };
        require_known(failures, coverage.seeds)?;
        if !is_narrow && coverage.failed_count == coverage.seeds.count {
            return Err(format!(
                "all of {} ended at a known failure, so they can hide any other",
                coverage.seeds
            ));
        }
        coverage.require_enough(|id| !is_narrow || is_declared(id))
    }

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
        seeds: Seeds,
        verify: RepeatedRuns,
        mut is_wanted: impl FnMut(&Outcome) -> bool,
    ) -> Result<Option<Outcome>, String> {
        let campaign = Campaign { prepared: &*loaded.prepared, seeds, verify };
        let mut found = None;
        let ended = campaign.run(&self.pool, &NoMonitor, |outcome| {
            if found.is_none() && is_wanted(&outcome) {
                found = Some(outcome);
            }
            if found.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        match ended {
            Ok(_) => Ok(found),
            Err(refusal) if self.system.profile().may_be_refused => {
                Err(explain_refusal(loaded, &refusal))
            }
            Err(error) => Err(error.to_string()),
        }
    }

    fn require_no_failure(
        &self,
        loaded: &LoadedScenario,
        budget: Budget,
    ) -> Result<(Coverage<'_>, Failures<'_>), String> {
        let Budget { seeds, time } = budget;
        let scenario = &loaded.scenario;
        let start = Instant::now();
        let verify = if seeds.count <= MAX_FULLY_REPEATED {
            RepeatedRuns::All
        } else {
            RepeatedRuns::Share(0)
        };
        let mut coverage = Coverage::new(seeds.first, &self.closures, self.socket_faults);
        let mut failures = Failures::new(self.known.as_deref().unwrap_or_default());
        self.find(loaded, seeds, verify, |outcome| {
            if coverage.add(scenario, outcome) == Verdict::Failed {
                failures.add(scenario, outcome);
            }
            let is_late = time.is_some_and(|time| start.elapsed() >= time)
                && coverage.seeds.count >= MIN_SEEDS;
            if !failures.new.is_empty() {
                return is_late || self.known.is_none();
            }
            // A planted bug is a rare case, too.
            let has_seen_all = || {
                scenario.mutant.is_none()
                    && self.require_enough(scenario, &coverage, &failures).is_ok()
            };
            is_late && (coverage.seeds.count >= SEEDS_FOR_RARE_CASES || has_seen_all())
        })?;
        if failures.new.is_empty() {
            return Ok((coverage, failures));
        }
        Err(keeping_message(|| {
            let mut parts = Vec::new();
            for (_, first, _) in failures.new.iter().take(MAX_EXPLAINED) {
                parts.push(explain(
                    self.system,
                    loaded,
                    first,
                    failures.known,
                    self.effort,
                    &self.pool,
                ));
            }
            if self.known.is_some() {
                parts.push(format!("In {}:\n{}", coverage.seeds, failures.lines()));
            }
            parts.join("\n")
        }))
    }

    /// Returns the first seed that catches a planted bug.
    fn require_catch(&self, sound: &Scenario, bug: &str, seeds: Seeds) -> Result<u64, String> {
        let loaded = self.load(&Scenario { mutant: Some(bug.to_owned()), ..sound.clone() })?;
        let mut has_acted = false;
        let mut events = 0;
        let mut dropped = 0;
        let mut early_end = None;
        let caught = self.find(&loaded, seeds, RepeatedRuns::Failed, |outcome| {
            events += outcome.events;
            has_acted |= outcome.counts.contains_key(DEVIATIONS);
            let is_dropped =
                outcome.violation.as_ref().is_some_and(|it| it.invariant == REPEATABLE.id);
            dropped += u64::from(is_dropped);
            let is_new = known_as(self.known.as_deref().unwrap_or_default(), outcome).is_empty();
            // Another seed may show that the program has worked.
            if has_ended_at_start(outcome) {
                early_end = outcome.violation.clone();
                return false;
            }
            outcome.violation.is_some() && !is_dropped && is_new
        })?;
        // In both cases, the program may have failed for a mistake in its command.
        if let Some(outcome) = &caught
            && let Some(violation) = &outcome.violation
            && violation.invariant == PROGRAMS_RUN.id
            && outcome.was_never_ready()
        {
            return Err(describe_failed_start(bug, "a program never becomes ready", violation));
        }
        if let (None, Some(violation)) = (&caught, &early_end) {
            let reason = "a program ends at its start, and has no `ready_when_prints` to show that it has worked";
            return Err(describe_failed_start(bug, reason, violation));
        }
        match caught {
            Some(Outcome { seed, faults, violation, .. }) => {
                let property = violation.map(|it| it.invariant).unwrap_or_default();
                let (begun, effective) =
                    faults.iter().fold((0, 0), |sum, kind| (sum.0 + kind.fired, sum.1 + kind.bit));
                println!(
                    "{bug}: caught after {events} events, by seed {seed:#x} with {begun} faults, {effective} with an effect: `{property}`"
                );
                Ok(seed)
            }
            None if dropped > 0 => Err(format!(
                "with the planted bug `{bug}`, {dropped} of {seeds} failed but could not be repeated, so they do not count; INTERREGNUM_BUG={bug} shows why"
            )),
            None => Err(describe_miss(bug, seeds, has_acted)),
        }
    }
}

fn has_ended_at_start(outcome: &Outcome) -> bool {
    let has_served = outcome.counts.get("served").is_some_and(|count| *count > 0);
    let has_ended = outcome.violation.as_ref().is_some_and(|it| it.invariant == PROGRAMS_RUN.id);
    has_ended && !has_served && outcome.counts.contains_key(&format!("probe:{ENDS_AT_START}"))
}

fn describe_failed_start(bug: &str, reason: &str, violation: &Violation) -> String {
    format!(
        "with the planted bug `{bug}`, {reason}, so the bug does not count as caught: {}",
        violation.what
    )
}

fn requested_effort() -> Result<Effort, String> {
    let Some(text) = variable(Effort::VARIABLE) else { return Ok(Effort::default()) };
    text.parse().map_err(|expected| format!("{}={text}: {expected}", Effort::VARIABLE))
}

fn requested_seed() -> Result<Option<u64>, String> {
    let Some(text) = variable("INTERREGNUM_SEED") else { return Ok(None) };
    parse_seed(&text).map(Some).map_err(|expected| format!("INTERREGNUM_SEED={text}: {expected}"))
}

fn describe_miss(bug: &str, seeds: Seeds, has_acted: bool) -> String {
    if has_acted {
        format!(
            "no property caught the planted bug `{bug}` in {seeds}; add a property, more seeds or other faults"
        )
    } else {
        format!(
            "the planted bug `{bug}` never acted in {seeds}: no run reached `has_bug` with its name"
        )
    }
}

/// Says that the bug in `INTERREGNUM_BUG` was not caught, in runs that do not have to catch it.
fn warn_if_missed(choice: BugChoice, coverage: &Coverage<'_>) {
    if let BugChoice::Only(bug) = choice {
        let miss = describe_miss(bug, coverage.seeds, coverage.has_bug_acted);
        warn(&format!("has found no new failure: {miss}"));
    }
}

fn require_known(failures: &Failures<'_>, seeds: Seeds) -> Result<(), String> {
    let missing = failures.missing();
    if missing.is_empty() {
        return Ok(());
    }
    Err(format!(
        "`{}` did not occur in {seeds}; remove what is fixed from `known_failures`",
        missing.join("` and `")
    ))
}

//! Makes reference runs, which tell what is normal for a scenario. Each one has its settings, and none of its faults.

use super::Run;
use super::monitor::NoMonitor;
use super::timeline::ScheduledEvent;
use super::trials::{self, Fork};
use crate::check::{Failure, Property, Remark};
use crate::cluster::clock::TrueTime;
use crate::measure::StepLengths;
use crate::outcome::Outcome;
use crate::plan::survey::Survey;
use crate::scenario::{
    CalmPhase, ChaosSettings, Duration, Expectation, RarePaths, Ratio, Scenario,
};
use crate::system::{Setup, System};
use interregnum_core::{Fingerprint, Span};
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::task::Poll;

/// The steps of a quiet run. With the default spread of steps, their mean has a standard error of at most 0.8 %.
const QUIET_STEPS: u64 = 400;

/// The same if each seed draws its own settings, and so needs its own quiet run.
const QUIET_STEPS_OF_ONE_SEED: u64 = 16;

/// The quiet run ends with its last step, long before this time.
const QUIET_DURATION: Span = Span::secs(100 * 365 * 24 * 3600);

/// The most quiet runs whose results are kept.
const MAX_KEPT: usize = 1_000;

/// Runs a scenario with a seed. Returns `None` if the run is cancelled.
pub(crate) type RunReference<'r> = dyn Fn(&Scenario, u64, Fork) -> Option<Outcome> + 'r;

/// The service of a run after its faults, which reference runs must judge.
pub(crate) trait Comparison: Send {
    fn find_damage(&self, run: &RunReference<'_>) -> Damage;
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Damage {
    None,
    /// The cluster is worse than the reference in this way.
    Found(String),
    /// The reference is no standard, for this reason.
    Unknown(String),
    /// The reference is no standard, and the run has promised nothing for that case.
    Incomparable,
}

/// Returns the scenario without all that disturbs its cluster.
pub(super) fn undisturbed(scenario: &Scenario, duration: Span) -> Scenario {
    let mut reference = Scenario {
        seed: None,
        script: None,
        faults: Vec::new(),
        chaos: None,
        explore: None,
        choices: None,
        duration: Some(Duration(duration)),
        calm: CalmPhase::default(),
        expect: Expectation::default(),
        ..scenario.clone()
    };
    reference.set_rare_paths(RarePaths::Drawn(false));
    reference.edit_members(|members| {
        members.changes.clear();
        members.random = 0;
    });
    reference
}

/// Returns the steps of the system's job in a run that also lacks the loss of messages, the checkpoints and the planted bug. All
/// seeds and all variants of a scenario with the same settings share that run.
pub(super) fn quiet_steps<S: System>(system: &S, setup: &Setup<'_, S>) -> Option<StepLengths> {
    static KEPT: Mutex<BTreeMap<Fingerprint, StepLengths>> = Mutex::new(BTreeMap::new());
    let kept = || KEPT.lock().unwrap_or_else(PoisonError::into_inner);
    let (settings, step) = system.quiet_job(setup)?;
    let mut scenario = undisturbed(setup.scenario, QUIET_DURATION);
    scenario.network.loss = Ratio::default();
    scenario.node_settings.clear();
    let is_drawn =
        setup.scenario.chaos.as_ref().is_some_and(|it| it.settings == ChaosSettings::Drawn);
    let count = if is_drawn { QUIET_STEPS_OF_ONE_SEED } else { QUIET_STEPS };
    let key = Fingerprint::of(&(serde_json::to_string(&scenario).ok()?.as_str(), count));
    if let Some(steps) = kept().get(&key) {
        return Some(*steps);
    }
    let setup = Setup { scenario: &scenario, settings: &settings, load: setup.load, mutant: None };
    let steps =
        Run::new(system, &setup, Survey::EMPTY, 0, None, &NoMonitor).ok()?.steps(count, step);
    let mut kept = kept();
    if kept.len() == MAX_KEPT {
        kept.clear();
    }
    kept.insert(key, steps);
    Some(steps)
}

impl<S: System> Run<'_, S> {
    /// Makes the reference runs of a comparison, and fails the property if they show damage. Returns false if they are no standard.
    pub(super) fn compare(
        &mut self,
        property: &'static Property,
        comparison: Box<dyn Comparison>,
    ) -> bool {
        let Setup { settings, load, mutant, .. } = *self.setup;
        let observers = &mut self.timeline.observers;
        let damage = if self.profile.nests_runs {
            comparison.find_damage(&|scenario, seed, fork| {
                let setup = Setup { scenario, settings, load, mutant };
                super::run(self.system, &setup, Survey::EMPTY, seed, fork, None, &NoMonitor).ok()
            })
        } else if let Poll::Ready(damage) = trials::compare_outside(comparison) {
            damage
        } else {
            // A recorder cannot take back the lines of a calm phase that the comparison may cut off.
            self.awaits_comparison = observers.tracer.is_some();
            Damage::None
        };
        let is_judged = matches!(damage, Damage::None | Damage::Found(_));
        match damage {
            Damage::None | Damage::Incomparable => {}
            Damage::Found(description) => {
                let now = self.timeline.time();
                self.timeline.observers.fail(Failure::new(property, description), now);
            }
            Damage::Unknown(reason) => {
                observers.report.remarks.push(Remark::LoadNotCarried(reason))
            }
        }
        is_judged
    }

    /// Continues a reference run until this time. Returns `None` if it ends earlier.
    pub(super) fn run_until(&mut self, end: TrueTime) -> Option<()> {
        self.timeline.schedule(end, ScheduledEvent::End);
        let first = self.timeline.next_event()?;
        let has_gone_on = matches!(self.handle_events(first), Ok(None));
        (has_gone_on && self.timeline.observers.is_judging()).then_some(())
    }

    /// Runs until the job has made `count` steps, and looks at it after each `interval`.
    fn steps(mut self, count: u64, interval: Span) -> StepLengths {
        self.start();
        while self.timeline.observers.measures.steps().count < count && self.calm_since.is_none() {
            if self.run_until(self.timeline.time().after(interval)).is_none() {
                break;
            }
        }
        self.timeline.observers.measures.steps()
    }
}

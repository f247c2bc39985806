//! Lets some seeds of a swarm test that a busy cluster gets over one short disturbance.
//!
//! A trial counts the messages and calls that the busiest node gets in a second. The nodes then need so much time for each one that
//! this node is busy for between a half and four fifths of the time. That time is halved until a trial shows that the cluster
//! carries its load, or a quarter more than its rate.

use super::Run;
use super::carried_load::MIN_PERIOD;
use super::monitor::NoMonitor;
use super::reference::undisturbed;
use crate::cluster::clock::TrueTime;
use crate::cluster::rng::{RandomSource, SeededRng};
use crate::plan::survey::Survey;
use crate::plan::{has_limits, is_swept};
use crate::scenario::{
    ChaosKind, ChaosLimits, Duration, Fault, FaultKind, Rate, Ratio, Scenario, SlowNodes, Target,
};
use crate::system::configured::WithSetup;
use crate::system::{Setup, System};
use interregnum_core::Span;

/// The share of the seeds. Each takes as long as several others.
const SHARE: Ratio = Ratio::ppm(40_000);

/// The time after which the start of a cluster is over, and the length of the count that follows it.
const WARM_UP: Span = Span::secs(10);

/// After so many trials that fail, each with half the time for a message, the seed tests no load.
const MAX_TRIALS: usize = 6;

/// Returns true if this seed of a scenario with drawn settings tests the load.
pub(crate) fn is_load_seed<S: System>(system: &S, setup: &Setup<'_, S>, seed: u64) -> bool {
    let scenario = setup.scenario;
    let Some(chaos) = &scenario.chaos else { return false };
    SeededRng::new(seed, RandomSource::Load).chance(SHARE)
        && chaos.limits == ChaosLimits::Tolerated
        && chaos.kinds.is_none()
        && scenario.fault_count() == 0
        && scenario.has_fixed_members()
        && scenario.node_settings.is_empty()
        && scenario.script.is_none()
        && !scenario.has_capacity()
        && !has_limits(scenario)
        && system.hosting().profile.nests_runs
        && system.recovers_fully(setup).is_some()
        && !is_swept(&WithSetup::new(system, setup), seed)
}

/// Returns the scenario of a load seed, whose settings have been drawn. Returns `None` if no trial has found a load.
pub(crate) fn under_load<S: System>(
    system: &S,
    setup: &Setup<'_, S>,
    seed: u64,
) -> Option<Scenario> {
    let mut rng = SeededRng::new(seed, RandomSource::Plan);
    let mut scenario = undisturbed(setup.scenario, WARM_UP.times(3));
    scenario.network.loss = Ratio::default();
    scenario.network.duplicate = Ratio::default();
    let per_message = draw_time_per_message(system, setup, &scenario, seed, &mut rng)?;
    scenario.cluster.per_message = Some(Duration(per_message));
    let length = Span::millis(rng.between(Span::millis(500), Span::secs(8)).as_nanos() / 1_000_000);
    let disturbance = random_disturbance(system, setup, per_message, &mut rng)?;
    scenario.faults = vec![Fault { dice: Some(0), ..disturbance.at(WARM_UP).lasting(length) }];
    let recovery = system.recovers_fully(setup)?;
    let limit = if recovery.is_stated { recovery.within } else { system.calm_bound(setup) };
    // The backlog of the disturbance needs some of this time.
    scenario.duration = Some(Duration(WARM_UP + length.times(5) + limit + MIN_PERIOD.times(2)));
    scenario.expect = setup.scenario.expect.clone();
    scenario.expect.at_least.clear();
    Some(scenario)
}

fn draw_time_per_message<S: System>(
    system: &S,
    setup: &Setup<'_, S>,
    undisturbed: &Scenario,
    seed: u64,
    rng: &mut SeededRng,
) -> Option<Span> {
    let Setup { settings, load, mutant, .. } = *setup;
    let mut scenario = undisturbed.clone();
    let try_with = |scenario: &mut Scenario, per_message| {
        scenario.cluster.per_message = Some(Duration(per_message));
        let setup = Setup { scenario, settings, load, mutant };
        Run::new(system, &setup, Survey::EMPTY, seed, None, &NoMonitor).ok()?.try_load()
    };
    // The nanoseconds for which a node is busy are then the number of its inputs.
    let input_count = try_with(&mut scenario, Span::nanos(1))?.as_nanos();
    let busy_time = rng.between(WARM_UP.mul_div_floor(1, 2), WARM_UP.mul_div_floor(4, 5));
    // Timeouts follow the delay of the network. A node that needs longer than that for one message is slow, and not busy.
    let longest = undisturbed.network.delay.mean.0.max(Span::millis(1));
    let mut micros = busy_time.as_nanos().checked_div(input_count)?.min(longest.as_nanos()) / 1_000;
    if let Some(rate) = Rate::decode(undisturbed).ok()? {
        let per_minute = Span::secs(75).as_nanos() / rate.mean_gap.as_nanos();
        scenario.workload.insert(Rate::FIELD.to_owned(), format!("{per_minute}/m").into());
    }
    for _ in 0..MAX_TRIALS {
        let per_message = Span::micros(micros.max(1));
        if try_with(&mut scenario, per_message).is_some_and(|busy| busy < WARM_UP) {
            return Some(per_message);
        }
        micros /= 2;
    }
    None
}

fn random_disturbance<S: System>(
    system: &S,
    setup: &Setup<'_, S>,
    per_message: Span,
    rng: &mut SeededRng,
) -> Option<Fault> {
    let tolerance = system.tolerance(setup);
    let mut targets = vec![system.recovers_fully(setup)?.probed_node(rng.word())];
    if tolerance.nodes_at_once.is_none() {
        targets.extend([Target::Majority, Target::All]);
    }
    let target = rng.choose(&targets)?.clone();
    let per_message = Some(Duration(per_message.times(2)));
    let slow = FaultKind::Slow(SlowNodes { target: target.clone(), times: 2, per_message });
    let mut faults = vec![
        Fault::crash(target.clone()),
        Fault::pause(target.clone()),
        Fault::loss(target, 100),
        slow.into(),
    ];
    faults.retain(|fault| tolerance.kinds.iter().any(|kind: &ChaosKind| fault.is(*kind)));
    rng.choose(&faults).cloned()
}

impl<S: System> Run<'_, S> {
    /// Returns the time for which the busiest node is busy during [`WARM_UP`], after its start. Returns `None` if the cluster does
    /// not carry its load then.
    fn try_load(mut self) -> Option<Span> {
        self.start();
        let mut states = Vec::new();
        for end in [WARM_UP, WARM_UP.times(2)] {
            self.run_until(TrueTime::ZERO.after(end))?;
            states.push(self.look_at_queues());
        }
        let mut most = Span::ZERO;
        for (before, after) in states[0].iter().zip(&states[1]) {
            most = most.max(after.busy - before.busy);
        }
        self.has_carried_load_since(TrueTime::ZERO.after(WARM_UP)).then_some(most)
    }
}

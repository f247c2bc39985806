//! Learns how the nodes behave, before any seed chooses their faults.
//!
//! The simulator can read neither their timeouts nor the list of their events. So a trial pauses the holder of a role. With real
//! programs, it also restarts one server of each kind. Its seed is fixed, so each replay learns the same.

mod kinds_of_events;
mod sightings;

use super::trials::{RunVariant, in_own_threads};
use crate::outcome::Outcome;
use crate::plan::survey::{Survey, usual_moments};
use crate::scenario::{
    CalmPhase, Chaos, ChaosKind, ChaosSettings, CommandKind, Duration, Expectation, Fault,
    Scenario, Target,
};
use crate::system::configured::ConfiguredSystem;
use interregnum_core::{NodeSet, Span};
use sightings::Sightings;

const SEED: u64 = 0;
/// With less time of faults, a trial sees too little to be worth its cost, unless it measures a failover.
const MIN_LENGTH: Span = Span::secs(10);
const DRIVER_STARTS: u64 = 6;

/// The longest wait for the first leader of state machines, and for its successor.
const MAX_ELECTION: Span = Span::secs(10);

impl Survey {
    /// Returns the survey with which state machines get the random faults of real servers. They need a role, a failover and random
    /// faults.
    pub(crate) fn of_imitated_servers(
        system: &dyn ConfiguredSystem,
        run: &RunVariant<'_>,
    ) -> Option<Self> {
        let scenario = system.scenario();
        let chaos = scenario.chaos.as_ref()?;
        let role = system.target_words().first()?;
        let trial = run(&trial_scenario(system, chaos, Some(role)), SEED, None)?;
        Some(Self {
            failover_time: Some(time_until_successor(&trial, role)?),
            failover_role: Some(role),
            moments: usual_moments(NodeSet::first(scenario.cluster.nodes), role, chaos.lasts.0),
            imitates_servers: true,
        })
    }

    /// Makes one trial for each role, until one shows a failover. Without a role, it makes a single trial.
    pub(crate) fn of(system: &dyn ConfiguredSystem, run: &RunVariant<'_>) -> Self {
        let scenario = system.scenario();
        let Some(chaos) = &scenario.chaos else { return Self::default() };
        let kinds = system.description().node_kinds;
        let mut roles = Vec::new();
        for word in system.target_words() {
            if kinds.iter().all(|kind| kind.name != *word) {
                roles.push(Some(*word));
            }
        }
        let has_episodes = scenario.cluster.nodes > 1
            && allows(chaos, ChaosKind::Crash)
            && allows(chaos, ChaosKind::Partition);
        if system.programs().nodes.len() < scenario.cluster.nodes.into() {
            // Drawn settings give each seed other timeouts.
            let is_measurable =
                system.profile().nests_runs && chaos.settings == ChaosSettings::Fixed;
            let mut survey = Self::default();
            if let Some(&Some(role)) = roles.first()
                && has_episodes
                && is_measurable
            {
                survey.failover_time = failover_of_machines(scenario, chaos, role, run);
            }
            return survey;
        }
        if roles.is_empty() && has_episodes && chaos.lasts.0 >= MIN_LENGTH {
            roles.push(None);
        }
        let mut survey = Self::default();
        for role in roles {
            let trial = trial_scenario(system, chaos, role);
            let result = in_own_threads(&|| {
                let mut sightings = Sightings::default();
                let outcome = run(&trial, SEED, Some(&mut sightings))?;
                Some((outcome, sightings))
            });
            let Some((outcome, sightings)) = result else { continue };
            survey.moments = sightings.into_moments(kinds, system.programs().nodes, &outcome);
            survey.failover_time = role.and_then(|role| time_until_successor(&outcome, role));
            if survey.failover_time.is_some() {
                survey.failover_role = role;
                break;
            }
        }
        survey
    }
}

fn allows(chaos: &Chaos, kind: ChaosKind) -> bool {
    chaos.kinds.as_ref().is_none_or(|kinds| kinds.contains(&kind))
}

/// Returns the time of a failover, rounded up so coarsely that most changes of a protocol leave its seeds as they are.
fn failover_of_machines(
    scenario: &Scenario,
    chaos: &Chaos,
    role: &str,
    run: &RunVariant<'_>,
) -> Option<Span> {
    let wait = chaos.lasts.0.mul_div_floor(1, 4).min(MAX_ELECTION);
    let mut trial = with_only(scenario, vec![pause_of(role).at(wait).lasting(wait)], wait.times(2));
    trial.edit_members(|members| {
        members.changes.clear();
        members.random = 0;
    });
    let time = time_until_successor(&run(&trial, SEED, None)?, role)?;
    let mut rounded = Span::millis(10);
    while rounded < time {
        rounded = Span::millis(rounded.as_nanos() / 1_000_000 * 3 / 2);
    }
    // A later successor has only come with the calm phase.
    (time < wait).then_some(rounded)
}

fn pause_of(role: &str) -> Fault {
    Fault::pause(Target::Any { word: role.to_owned(), other_than: None })
}

/// Returns the scenario with these faults in place of its own.
fn with_only(scenario: &Scenario, faults: Vec<Fault>, length: Span) -> Scenario {
    Scenario {
        script: None,
        faults,
        chaos: None,
        duration: Some(Duration(length)),
        calm: CalmPhase::default(),
        expect: Expectation::default(),
        ..scenario.clone()
    }
}

/// Returns a scenario that pauses a holder of the role, and then restarts the servers. Drivers run all the time.
fn trial_scenario(system: &dyn ConfiguredSystem, chaos: &Chaos, role: Option<&str>) -> Scenario {
    let eighth = chaos.lasts.0.mul_div_floor(1, 8);
    let length = eighth.times(if role.is_some() { 5 } else { 4 });
    let mut faults = Vec::new();
    if let Some(role) = role {
        // Episodes would have no room for a longer failover.
        faults.push(pause_of(role).at(eighth).lasting(eighth.times(2)));
    }
    if allows(chaos, ChaosKind::Crash) {
        let start = length - eighth.times(2);
        faults.extend(restarts(system, start, eighth.times(2)));
    }
    let commands = system.programs().commands;
    let drivers = commands.iter().filter(|command| CommandKind::of(command.name).is_driver());
    for (number, driver) in (0..DRIVER_STARTS).zip(drivers.cycle()) {
        faults.push(Fault::command(driver.name).at(length.mul_div_floor(number, DRIVER_STARTS)));
    }
    with_only(system.scenario(), faults, length)
}

/// Returns crashes of the first server of each kind, one after another within `length`.
fn restarts(system: &dyn ConfiguredSystem, start: Span, length: Span) -> Vec<Fault> {
    let kinds = system.description().node_kinds;
    let mut nodes = Vec::new();
    for kind in kinds {
        if !kind.is_client && !kind.is_service && !kind.is_spared_from(&Fault::crash(Target::All)) {
            nodes.extend(kind.nodes.iter().next());
        }
    }
    if kinds.is_empty() {
        nodes.extend(system.programs().nodes.iter().next());
    }
    let turn = length.mul_div_floor(1, nodes.len().max(1) as u64);
    // A replica that has missed much shows how it catches up.
    let down = turn.mul_div_floor(2, 3).max(Span::millis(1));
    let mut faults = Vec::new();
    for (number, node) in (0..).zip(nodes) {
        faults.push(Fault::crash(node.0.into()).at(start + turn.times(number)).lasting(down));
    }
    faults
}

/// Returns the time from the pause of a trial until the role had a new holder, if it had a single one before.
fn time_until_successor(trial: &Outcome, role: &str) -> Option<Span> {
    let paused_at = trial.scripted.first()?.at_ns?;
    let lane = trial.lanes.iter().find(|lane| lane.name == role)?;
    let begun = lane.terms.iter().filter(|term| term.from_ns <= paused_at);
    let holders = begun.filter(|term| term.ended.as_ref().is_none_or(|(at, _)| *at > paused_at));
    if holders.count() > 1 {
        return None;
    }
    let next = lane.terms.iter().find(|term| term.from_ns > paused_at)?;
    // A later term may follow from a restart.
    let restart = trial.scripted.get(1).filter(|it| it.kind == ChaosKind::Crash.field());
    if restart.is_some_and(|it| it.at_ns <= Some(next.from_ns)) {
        return None;
    }
    Some(Span::millis((next.from_ns - paused_at).div_ceil(1_000_000)))
}

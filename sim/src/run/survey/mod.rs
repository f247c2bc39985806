//! Learns how the nodes behave, before any seed chooses their faults.
//!
//! The simulator can read neither their timeouts nor the list of their events. So a trial pauses the holder of a role. With real
//! programs, it also restarts one server of each kind. Its seed is fixed, so each replay learns the same.

mod kinds_of_events;
mod sightings;

use super::configured_system::ConfiguredSystem;
use super::imitation::usual_moments;
use super::outcome::Outcome;
use super::trials::{RunVariant, in_own_threads};
use crate::scenario::{
    CalmPhase, Chaos, ChaosKind, ChaosSettings, CommandKind, Duration, Expectation, Fault,
    Scenario, Target,
};
use crate::system::NodeKind;
use interregnum_core::{NodeSet, Span};
use sightings::Sightings;

const SEED: u64 = 0;
/// With less time of faults, a trial sees too little to be worth its cost, unless it measures a failover.
const MIN_LENGTH: Span = Span::secs(10);
const DRIVER_STARTS: u64 = 6;

/// The longest wait for the first leader of state machines, and for its successor.
const MAX_ELECTION: Span = Span::secs(10);

/// The results of the trial. State machines have no `moments`, and other nodes than these and real programs get no trial.
#[derive(Debug, Default)]
pub(crate) struct Survey {
    /// The time that the servers have needed to replace a silent leader. A fault must outlast it to cause an election, and a
    /// much longer fault wastes the run.
    pub(crate) failover_time: Option<Span>,
    /// The role of that leader, if the nodes are real servers.
    pub(crate) failover_role: Option<&'static str>,
    pub(crate) moments: Vec<Moment>,
    /// True if state machines get the random faults of real servers.
    pub(crate) imitates_servers: bool,
}

/// One kind of event on one kind of nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Moment {
    pub(crate) event: ProgramEvent,
    /// All nodes of that kind.
    pub(crate) nodes: NodeSet,
    /// False if some of them have not had the event, for example because they never led.
    pub(crate) is_on_each_node: bool,
    pub(crate) mean_gap: Span,
    /// True if it has occurred only just after a restart.
    pub(crate) needs_restart: bool,
}

/// Events for which a fault can wait.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ProgramEvent {
    /// A line with this text is printed.
    Line(String),
    /// A file is synced or changed. If there is a pattern, its path fits that.
    File {
        seam: &'static str,
        pattern: Option<String>,
    },
    /// Data is sent to the kind of nodes with this name, or to `all`.
    Data {
        receivers: &'static str,
    },
    Role {
        name: &'static str,
        begins: bool,
    },
    Command {
        name: &'static str,
        begins: bool,
    },
}

impl Survey {
    pub(crate) const EMPTY: &Self = &Self {
        failover_time: None,
        failover_role: None,
        moments: Vec::new(),
        imitates_servers: false,
    };

    pub(crate) fn failover(&self) -> Option<(&'static str, Span)> {
        self.failover_role.zip(self.failover_time)
    }

    /// Returns true if the trial has seen these nodes send data, but never to each other.
    pub(crate) fn sends_only_to_others(&self, kind: &NodeKind) -> bool {
        let mut receivers = Vec::new();
        for moment in self.moments.iter().filter(|moment| moment.nodes == kind.nodes) {
            if let ProgramEvent::Data { receivers: name } = moment.event {
                receivers.push(name);
            }
        }
        !receivers.is_empty() && !receivers.contains(&kind.name)
    }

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
        let kinds = system.node_kinds();
        let mut roles = Vec::new();
        for word in system.target_words() {
            if kinds.iter().all(|kind| kind.name != *word) {
                roles.push(Some(*word));
            }
        }
        let has_episodes = scenario.cluster.nodes > 1
            && allows(chaos, ChaosKind::Crash)
            && allows(chaos, ChaosKind::Partition);
        if system.program_nodes().len() < scenario.cluster.nodes.into() {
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
            survey.moments = sightings.into_moments(&kinds, system.program_nodes(), &outcome);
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
    trial.clear_repetitions();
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
    let commands = system.commands();
    let drivers = commands.iter().filter(|command| CommandKind::of(command.name).is_driver());
    for (number, driver) in (0..DRIVER_STARTS).zip(drivers.cycle()) {
        faults.push(Fault::command(driver.name).at(length.mul_div_floor(number, DRIVER_STARTS)));
    }
    with_only(system.scenario(), faults, length)
}

/// Returns crashes of the first server of each kind, one after another within `length`.
fn restarts(system: &dyn ConfiguredSystem, start: Span, length: Span) -> Vec<Fault> {
    let kinds = system.node_kinds();
    let mut nodes = Vec::new();
    for kind in &kinds {
        if !kind.is_client && !kind.is_service && !kind.is_spared_from(&Fault::crash(Target::All)) {
            nodes.extend(kind.nodes.iter().next());
        }
    }
    if kinds.is_empty() {
        nodes.extend(system.program_nodes().iter().next());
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
    if trial
        .scripted
        .get(1)
        .is_some_and(|it| it.kind == ChaosKind::Crash.field() && it.at_ns <= Some(next.from_ns))
    {
        return None;
    }
    Some(Span::millis((next.from_ns - paused_at).div_ceil(1_000_000)))
}

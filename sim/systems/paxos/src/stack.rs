//! Paxos as a layer of another system: the functions with which that system checks it, heals its nodes and selects its
//! messages and records as targets of faults.
//!
//! In the signatures, `U` is the machine that contains Paxos, and `A` is the application that Paxos replicates.

use super::bounds::LivenessBounds;
use super::settings::PaxosSettings;
use crate::checks::paxos_check::LogChecks;
use crate::faults::damage;
use interregnum_core::consensus::App;
use interregnum_core::paxos::{Ballot, Message, Paxos, Rules};
use interregnum_core::{DiskPlace, Layered, NodeSet, ProcessId};
use interregnum_sim::check::{Check, LayerCheck, SufficientSets, View};
use interregnum_sim::scenario::{Mistake, Scenario};
use interregnum_sim::system::Chunk;

pub use crate::faults::targets::{MESSAGE_CLASSES, RECORD_KINDS, record_kind};
pub use crate::planted_bugs::forged_fact;

/// Returns the checks of all properties of Paxos, except those about clients' answers: the layer has no clients of its
/// own.
#[must_use]
pub fn checks<U, A, R>(settings: &PaxosSettings, scenario: &Scenario) -> Vec<Box<dyn Check<U>>>
where
    U: Layered<Paxos<A, R>>,
    A: App,
    R: Rules,
{
    let mut checks =
        LogChecks::<Paxos<A, R>>::new(settings, None, scenario).into_checks().into_iter();
    let for_layer = |check| LayerCheck::new(check).without(&["A8", "A9"]);
    // The first check is `PaxosCheck`, which reports changes of the leader.
    let paxos_check = checks.next().map(|check| for_layer(check).with_leader_lane("log"));
    paxos_check
        .into_iter()
        .chain(checks.map(for_layer))
        .map(|check| Box::new(check) as Box<dyn Check<U>>)
        .collect()
}

/// Moves the path of a mistake in the settings of Paxos to `settings.log`, where the system above has these settings.
#[must_use]
pub fn with_log_path(mut mistake: Mistake) -> Mistake {
    if let Some(field) = mistake.path.strip_prefix("settings.") {
        mistake.path = format!("settings.log.{field}");
    }
    mistake
}

/// Returns the time bounds for a leader, and for lagging nodes to catch up, after the faults.
#[must_use]
pub fn bounds(settings: &PaxosSettings, scenario: &Scenario) -> LivenessBounds {
    settings.bounds_without_clients(scenario)
}

/// Returns the sets of nodes that can have a leader once they are healed.
#[must_use]
pub fn healable_nodes<U, A, R>(members: u8, view: View<'_, U>) -> SufficientSets
where
    U: Layered<Paxos<A, R>>,
    A: App,
    R: Rules,
{
    view.with_layer(|view| damage::healable_nodes(NodeSet::first(members), damage::chunk, view))
}

/// Returns the chunk that a place on a node's disk belongs to, if the place is on the volume of Paxos.
#[must_use]
pub fn chunk<U, A, R>(place: DiskPlace) -> Option<Chunk>
where
    U: Layered<Paxos<A, R>>,
    A: App,
    R: Rules,
{
    U::place(place).map(damage::chunk)
}

/// Returns the class of a message, one of [`MESSAGE_CLASSES`].
#[must_use]
pub const fn message_class<A: App>(message: &Message<A>) -> &'static str {
    crate::faults::targets::message_class(&message.body)
}

/// Returns the process that leads in the highest ballot.
#[must_use]
pub fn leader<U, A, R>(view: View<'_, U>) -> Option<ProcessId>
where
    U: Layered<Paxos<A, R>>,
    A: App,
    R: Rules,
{
    view.with_layer(leader_among)
}

/// Returns the process that leads in the highest ballot, in a cluster that runs Paxos alone.
pub(super) fn leader_among<A: App, R: Rules>(view: View<'_, Paxos<A, R>>) -> Option<ProcessId> {
    let leading_ballot =
        |process: &ProcessId| -> Option<Ballot> { view.machine(*process)?.leading_ballot() };
    let leaders = view.processes().filter_map(|process| Some((leading_ballot(&process)?, process)));
    leaders.max_by_key(|(ballot, _)| *ballot).map(|(_, process)| process)
}

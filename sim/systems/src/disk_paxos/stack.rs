//! Disk Paxos as a layer of another system: the functions with which that system checks it and heals its disks.
//!
//! In the signatures, `U` is the machine that contains Disk Paxos, and `V` is the type of its proposals.

use super::disks;
use super::properties::{K2, K3, K4, K5};
use super::settings::DiskPaxosSettings;
use crate::disk_paxos::checks::blocks::BlockCheck;
use crate::disk_paxos::checks::decisions::DecisionCheck;
use interregnum_core::disk_paxos::{DiskPaxos, Rules};
use interregnum_core::{Layered, Machine, NodeSet, OpaqueValue};
use interregnum_sim::check::{Check, CheckRule, LayerCheck, Property, SufficientSets, View};
use interregnum_sim::scenario::Scenario;

/// The properties that are judged. K6 to K12 are left out, because most are about the answers to clients, and only the
/// layer above makes requests.
pub const PROPERTIES: [Property; 4] = [K2, K3, K4, K5];

/// Returns the checks of [`PROPERTIES`].
#[must_use]
pub fn checks<U, V, R>(settings: &DiskPaxosSettings, scenario: &Scenario) -> Vec<Box<dyn Check<U>>>
where
    U: Layered<DiskPaxos<V, R>>,
    V: OpaqueValue + Ord,
    R: Rules,
{
    let processors = scenario.cluster.nodes;
    let reuse = settings.slot_reuse();
    let decisions = DecisionCheck::<V>::without_clients(processors, reuse).into_copyable_check();
    let blocks = BlockCheck::<V>::new(processors, settings.disks, reuse).into_copyable_check();
    vec![Box::new(LayerCheck::new(decisions).without(&["K6"])), Box::new(LayerCheck::new(blocks))]
}

/// Returns the sets of processors that can decide once they are healed. A single processor is enough, because
/// processors communicate only through the disks. Without a majority of intact disks, no set can decide.
#[must_use]
pub fn healable_nodes<M: Machine>(
    settings: &DiskPaxosSettings,
    scenario: &Scenario,
    view: View<'_, M>,
) -> SufficientSets {
    let processors = scenario.cluster.nodes;
    let disks = settings.disks;
    let has_disk_majority =
        disks::intact_disks(processors, disks, view).len() > u32::from(disks) / 2;
    let among = if has_disk_majority { NodeSet::first(processors) } else { NodeSet::EMPTY };
    SufficientSets { among, at_least: u32::from(has_disk_majority), hub: false }
}

/// Returns the sets of disks that suffice once they are healed: any majority of all disks, chosen from those that are
/// left.
#[must_use]
pub(crate) fn healable_disks<M: Machine>(
    settings: &DiskPaxosSettings,
    scenario: &Scenario,
    view: View<'_, M>,
) -> SufficientSets {
    let processors = scenario.cluster.nodes;
    let disks = settings.disks;
    SufficientSets::majority_of(disks::intact_disks(processors, disks, view), disks)
}

//! Finds the nodes that the job needs in order to go on.
//!
//! The job can go on without several nodes at once if
//! - as many nodes remain as the job has ranks, or two if they may share the ranks, or all working nodes if the job
//!   waits for each of them,
//! - a majority of the log's keepers remains: the nodes that keep the log,
//! - a majority of them can elect a director, if the recovery follows a role,
//! - a node remains that had a rank in the last epoch that ran, and
//! - each rank's checkpoint of the stable state remains on one of the two nodes that saved it.
//!
//! For example, five nodes have three ranks on n0, n1 and n2, and all five keep the log. The job can go on without n1
//! and n3. It cannot go on without n1 and n2, because only they have the checkpoints of rank 1.

use crate::recovery::process::Process;
use crate::recovery::settings::{OnLoss, RecoverySettings};
use interregnum_core::paxos::CorrectRules;
use interregnum_core::recovery::{
    CHECKPOINTS, Epochs, PROXY, ROLE_VOLUMES, Rank, StableStates, holders,
};
use interregnum_core::starts::CountsStarts;
use interregnum_paxos::stack;
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::Scenario;
use interregnum_sim::system::Chunk;
use std::fmt;

/// The highest number of nodes that stay away after the faults.
const MAX_AWAY: u64 = 3;

/// Returns the nodes that are always needed: all keepers of the log, if there are one or two.
pub(crate) fn always_needed(settings: &RecoverySettings, scenario: &Scenario) -> NodeSet {
    let keeper_count = settings.keeper_count(scenario);
    if keeper_count > 2 { NodeSet::EMPTY } else { NodeSet::first(keeper_count) }
}

/// Returns the nodes to heal after the faults. If the scenario has no faults, these are all nodes that can work, so
/// that all are judged. Otherwise the choice is random: all nodes that can work, or all but one to three. A job that
/// may shrink gets all of them more often, because it must then grow.
///
/// In half of the runs, nodes that are down at this moment are the first to stay away. Example: n1 is down, and n2
/// could not read its copy of n1's checkpoint when the current epoch began. Without n1, the job depends on another
/// attempt of n2.
pub(crate) fn healable_nodes(
    settings: &RecoverySettings,
    scenario: &Scenario,
    view: View<'_, Process>,
) -> SufficientSets {
    let needs = Needs::new(settings, scenario, view);
    if let Some(listed) = &scenario.calm.healed {
        let listed: NodeSet = listed.iter().copied().map(NodeId).collect();
        // The list may leave out keepers that are healed anyway.
        let healed = listed.union(always_needed(settings, scenario));
        return needs.exactly(healed.intersection(needs.usable));
    }
    if scenario.faults.is_empty() && scenario.chaos.is_none() {
        return needs.exactly(needs.usable);
    }
    // The clocks have random readings in each run, so they can serve as random numbers.
    let random_number = |number: u8| {
        let Fingerprint(word) = Fingerprint::of(&(view.local_time(NodeId(0)), number));
        u64::try_from(word >> 64).unwrap_or(0)
    };
    let heals_all =
        settings.on_loss == OnLoss::Shrink && random_number(u8::MAX - 2).is_multiple_of(2);
    let max_away = if heals_all { 0 } else { random_number(u8::MAX) % (MAX_AWAY + 1) };
    let mut order: Vec<_> = needs.usable.iter().collect();
    let prefers_up_nodes = random_number(u8::MAX - 1).is_multiple_of(2);
    let is_preferred = |node| prefers_up_nodes && view.is_up(ProcessId::main(node));
    order.sort_by_key(|node| (is_preferred(*node), random_number(node.0)));
    let mut healed = needs.usable;
    let mut away = 0;
    for node in order {
        let others = healed.difference([node].into_iter().collect());
        if away < max_away && needs.are_met_by(others) {
            healed = others;
            away += 1;
        }
    }
    needs.exactly(healed)
}

/// Returns a set of nodes that are up, are connected to each other and can go on with the job, if there is one. It has none of the
/// `unsteady` nodes.
///
/// This function trusts the services' tables of epochs. If a bug makes them wrong, the result may be wrong too.
pub(crate) fn serving_nodes(
    settings: &RecoverySettings,
    scenario: &Scenario,
    unsteady: NodeSet,
    view: View<'_, Process>,
) -> SufficientSets {
    let mut needs = Needs::new(settings, scenario, view);
    // The answer matters only after a long time without changes, in which a majority of the keepers learns the whole log.
    let keeper_count = settings.keeper_count(scenario);
    let informed_keepers = informed_nodes(view).intersection(NodeSet::first(keeper_count));
    if informed_keepers.len() > u32::from(keeper_count) / 2 {
        needs.ranks = ranks_with_checkpoints(view);
    }
    let sets = connected_sets(needs.usable.difference(unsteady), view).into_iter();
    let sufficient = sets.map(|members| {
        needs.lenders = lenders(members, view).difference(unsteady);
        needs.exactly(members)
    });
    sufficient.max_by_key(|set| set.at_least).unwrap_or(NO_SET)
}

/// Nodes for which the job waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Shortage {
    pub(crate) nodes: NodeSet,
    pub(crate) cause: Cause,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    Keepers { needed: u32 },
    Policy,
    Checkpoint(Rank),
    TooFewNodes { needed: u32 },
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Keepers { needed } => {
                write!(f, "the log needs {needed} of the nodes in `settings.keepers`")
            }
            Self::Policy => f.write_str("`on_loss` is `wait`"),
            Self::Checkpoint(rank) => write!(f, "only they have the checkpoint of rank {}", rank.0),
            Self::TooFewNodes { needed } => {
                write!(f, "the job needs {needed} nodes, and no spare is left")
            }
        }
    }
}

/// Returns the reason why the job cannot go on with the largest set of nodes that run and reach each other, if one is known.
pub(crate) fn find_shortage(
    settings: &RecoverySettings,
    scenario: &Scenario,
    view: View<'_, Process>,
) -> Option<Shortage> {
    let all = NodeSet::first(scenario.cluster.nodes);
    let sets = connected_sets(all, view);
    let members = sets.iter().copied().max_by_key(|members| members.len()).unwrap_or_default();
    if members == all {
        return None;
    }
    let needs = Needs { lenders: lenders(members, view), ..Needs::new(settings, scenario, view) };
    if sets.iter().any(|members| needs.are_met_by(members.intersection(needs.usable))) {
        return None;
    }
    let away = all.difference(members);
    let keepers = NodeSet::first(settings.keeper_count(scenario));
    let needed = keepers.len() / 2 + 1;
    // The log needs only the main process of a node.
    let keeps_log = |node: &NodeId| {
        let reaches = |other| {
            other == *node || view.is_connected(*node, other) && view.is_connected(other, *node)
        };
        let main = ProcessId::main(*node);
        view.is_up(main) && !view.is_stopped(main) && members.iter().all(reaches)
    };
    let keeping_sets = cliques(keepers.iter().filter(keeps_log).collect(), view);
    let keeping = keeping_sets.into_iter().max_by_key(|set| set.len()).unwrap_or_default();
    if keeping.len() < needed {
        let nodes = keepers.difference(keeping);
        return Some(Shortage { nodes, cause: Cause::Keepers { needed } });
    }
    for nodes in needs.ranks.iter().flatten() {
        let working_away = away.intersection(nodes.iter().copied().collect());
        if needs.waits_for_all && !working_away.is_empty() {
            return Some(Shortage { nodes: working_away, cause: Cause::Policy });
        }
        if let Some(rank) = needs.rank_without_checkpoint(members, nodes) {
            let nodes = holders(nodes, rank).intersection(away);
            return Some(Shortage { nodes, cause: Cause::Checkpoint(rank) });
        }
    }
    let needed = needs.fewest_nodes;
    (members.len() < needed)
        .then_some(Shortage { nodes: away, cause: Cause::TooFewNodes { needed } })
}

/// Returns sets of running nodes in which all reach each other. Each running node is the first member of one of them.
fn connected_sets(among: NodeSet, view: View<'_, Process>) -> Vec<NodeSet> {
    let mut running: NodeSet =
        among.iter().filter(|node| view.is_up(ProcessId::main(*node))).collect();
    for process in view.processes().filter(|process| view.is_stopped(*process)) {
        running.remove(process.node);
    }
    cliques(running, view)
}

/// Returns sets of these nodes in which all reach each other.
fn cliques(running: NodeSet, view: View<'_, Process>) -> Vec<NodeSet> {
    let reached_by = |one: NodeId| -> NodeSet {
        let is_reached = |other: &NodeId| {
            one == *other || view.is_connected(one, *other) && view.is_connected(*other, one)
        };
        running.iter().filter(is_reached).collect()
    };
    let links: Vec<_> = running.iter().map(|node| (node, reached_by(node))).collect();
    let mut sets = Vec::new();
    for centre in running.iter() {
        let mut members: NodeSet = [centre].into_iter().collect();
        for (node, reached) in &links {
            if members.is_subset(*reached) {
                members.insert(*node);
            }
        }
        if !sets.contains(&members) {
            sets.push(members);
        }
    }
    sets
}

/// Returns the nodes that can hand their checkpoints to all `members`. A node whose program is stopped can still do that.
fn lenders(members: NodeSet, view: View<'_, Process>) -> NodeSet {
    let can_lend = |node: &NodeId| {
        let is_running = |part| {
            let process = ProcessId { node: *node, part };
            view.is_up(process) && !view.is_stopped(process)
        };
        let reaches = |other| view.is_connected(*node, other) && view.is_connected(other, *node);
        is_running(NodePart::MAIN) && is_running(PROXY) && members.iter().all(reaches)
    };
    view.nodes().iter().filter(can_lend).collect()
}

const NO_SET: SufficientSets = SufficientSets { among: NodeSet::EMPTY, at_least: 0, hub: false };

/// The conditions under which the job can go on.
struct Needs {
    node_count: u32,
    /// The lowest number of nodes that can go on with the job.
    fewest_nodes: u32,
    /// True if the job waits for each of its working nodes.
    waits_for_all: bool,
    /// The nodes that can work once they are healed. A node that cannot read its number of starts halts at its next
    /// start, and a keeper without its vote does not learn the log.
    usable: NodeSet,
    /// The majorities of the log's keepers.
    keepers: SufficientSets,
    /// If the services elect a director: those that can take part, of which a majority is needed.
    voters: Option<(NodeSet, u32)>,
    /// Further nodes whose checkpoints can be read.
    lenders: NodeSet,
    /// The nodes that faults robbed of checkpoints.
    damaged: NodeSet,
    /// The nodes of each rank in the epochs whose checkpoints the job may need. `None` if they may be unknown.
    ranks: Option<[Vec<NodeId>; 4]>,
}

impl Needs {
    fn new(settings: &RecoverySettings, scenario: &Scenario, view: View<'_, Process>) -> Self {
        let all = NodeSet::first(scenario.cluster.nodes);
        let has_lost_checkpoint =
            |node: &NodeId| view.damaged_places(*node).any(|place| place.volume == CHECKPOINTS);
        let fewest_nodes = match settings.on_loss {
            OnLoss::Spares | OnLoss::Wait => u32::from(settings.rank_count(scenario)),
            OnLoss::Shrink => 2,
        };
        let keeper_count = settings.keeper_count(scenario);
        let keepers = healable_keepers(keeper_count, view);
        let has_role_damage = |node: &NodeId| {
            let mut places = view.damaged_places(*node);
            places
                .any(|place| matches!(place.volume, Volume::Local(v) if ROLE_VOLUMES.contains(&v)))
        };
        let voters = settings.elects_director.then(|| {
            let voters =
                NodeId::first(keeper_count).filter(|node| !has_role_damage(node)).collect();
            (voters, u32::from(keeper_count) / 2 + 1)
        });
        let is_usable = |node: &NodeId| {
            can_restart(*node, view) && (node.0 >= keeper_count || keepers.among.contains(*node))
        };
        // The table of a service may be outdated, but each service knows the last epoch in which its node had a rank. So the
        // newest table is reliable if fewer services are down than nodes work.
        let uninformed_count = all.difference(informed_nodes(view)).len();
        Self {
            node_count: all.len(),
            fewest_nodes,
            waits_for_all: settings.on_loss == OnLoss::Wait,
            usable: all.iter().filter(is_usable).collect(),
            keepers,
            voters,
            lenders: NodeSet::EMPTY,
            damaged: all.iter().filter(has_lost_checkpoint).collect(),
            ranks: ranks_with_checkpoints(view).filter(|_| uninformed_count < fewest_nodes),
        }
    }

    /// Returns true if the job can go on with these nodes alone.
    fn are_met_by(&self, members: NodeSet) -> bool {
        members.is_subset(self.usable)
            && members.len() >= self.fewest_nodes
            && self.keepers.at_least > 0
            && members.intersection(self.keepers.among).len() >= self.keepers.at_least
            && self
                .voters
                .is_none_or(|(voters, needed)| members.intersection(voters).len() >= needed)
            && match &self.ranks {
                Some(epochs) => {
                    let [.., ran, current] = epochs;
                    let mut working: NodeSet = ran.iter().chain(current).copied().collect();
                    // A job that has not begun may do so on any node.
                    if ran.is_empty() {
                        working = self.usable;
                    }
                    (!self.waits_for_all || working.is_subset(members))
                        && epochs
                            .iter()
                            .all(|nodes| self.rank_without_checkpoint(members, nodes).is_none())
                }
                // Each checkpoint has two copies, on any two nodes. So the job can go on without one node if the others
                // have lost none.
                None => {
                    let away = self.node_count - members.len();
                    let may_lose_one =
                        !self.waits_for_all && self.damaged.intersection(members).is_empty();
                    away == 0 || away == 1 && may_lose_one
                }
            }
    }

    /// Returns a rank that keeps `members` from restoring a state that was saved when the ranks were on `nodes`. Each rank's
    /// checkpoint was saved on two nodes. One of the two must have it, or both must report that it is lost.
    fn rank_without_checkpoint(&self, members: NodeSet, nodes: &[NodeId]) -> Option<Rank> {
        Rank::all(nodes.len()).find(|rank| {
            let holders = holders(nodes, *rank);
            let remaining = holders.intersection(members.union(self.lenders));
            remaining != holders && remaining.difference(self.damaged).is_empty()
        })
    }

    /// Returns this set of nodes if the job can go on with it, and otherwise none.
    fn exactly(&self, members: NodeSet) -> SufficientSets {
        if self.are_met_by(members) {
            SufficientSets { among: members, at_least: members.len(), hub: false }
        } else {
            NO_SET
        }
    }
}

/// Returns the sets of keepers that can have a leader once they are healed. A keeper that has lost an entry of the log
/// needs a further one beside it, unless it is not healed anyway because it cannot restart.
fn healable_keepers(keeper_count: u8, view: View<'_, Process>) -> SufficientSets {
    let keepers = stack::healable_nodes::<_, Epochs, CorrectRules>(keeper_count, view);
    let among: NodeSet = keepers.among.iter().filter(|node| can_restart(*node, view)).collect();
    let is_entry = |place| {
        matches!(stack::chunk::<Process, Epochs, CorrectRules>(place), Some(Chunk::Replicated(_)))
    };
    if among == keepers.among || among.iter().any(|node| view.damaged_places(node).any(is_entry)) {
        return keepers;
    }
    SufficientSets { among, at_least: u32::from(keeper_count) / 2 + 1, ..keepers }
}

/// Returns true if the node's disk still has its number of starts. A service that runs may have to restart even after
/// the faults: a crash may be under way, or a sync may report an earlier error. A service that could
/// not read the number halts, and reads it again at its next start.
fn can_restart(node: NodeId, view: View<'_, Process>) -> bool {
    let places = [0, 1].map(|slot| DiskPlace { volume: Process::VOLUME, slot: DiskSlot(slot) });
    places.iter().any(|place| view.can_read(node, *place))
        && !places.iter().any(|place| view.is_unreadable(node, *place))
}

/// Returns the nodes of each rank when the stable states were saved, and in the current epoch, which may have saved a
/// later one. The current epoch may also have begun to run, and the next one needs one of its ranks.
fn ranks_with_checkpoints(view: View<'_, Process>) -> Option<[Vec<NodeId>; 4]> {
    let tables =
        view.nodes().iter().filter_map(|node| view.machine(ProcessId::main(node))?.table());
    let newest = tables.max_by_key(|table| table.changes)?;
    let current = Rank::all(newest.roster.ranks.len());
    let current = current.filter_map(|rank| newest.roster.node_of(rank)).collect();
    let StableStates { nodes, nodes_before, .. } = newest.stable.clone();
    Some([nodes, nodes_before, newest.ran.clone(), current])
}

/// Returns the nodes whose services run, and have not just restarted.
fn informed_nodes(view: View<'_, Process>) -> NodeSet {
    let service = |node: NodeId| view.machine(ProcessId::main(node));
    view.nodes()
        .iter()
        .filter(|node| service(*node).is_some_and(|it| it.has_joined(*node)))
        .collect()
}

//! Begins the calm phase: heals a set of nodes that can serve, and leaves all other nodes as they are.
//!
//! Faults of the other nodes become permanent, because a fault that always heals hides its consequences. For example, a
//! node that receives nothing but still sends is harmless only if the healed nodes can serve in spite of it. There are
//! exceptions: faults that lose, duplicate or delay single messages end everywhere. So do slow disks, if the system has a
//! limit of its own for slowness. It may keep a slow leader, and the limits of the calm phase do not allow for that.
//! Client programs also reach each server that could still lead.
//!
//! To show the consequences of faults, the calm phase cuts further links outside the healed nodes. Reports show these cuts as one more
//! fault. If no fault has begun, the calm phase heals all nodes that it can and cuts nothing.

use super::Run;
use super::conclude::tallies;
use super::faults::FaultState;
use super::faults::targets::{ResolvedTarget, merge_directions};
use super::view::RunView;
use crate::cluster::clock::TrueTime;
use crate::cluster::event::Event;
use crate::cluster::rng::{RandomSource, SeededRng};
use crate::cluster::{DelaySelector, Scheduler as _};
use crate::plan::{PlannedFault, random_nodes};
use crate::record::traced::Cut;
use crate::run::timeline::ScheduledEvent;
use crate::scenario::{CalmPhase, ChaosKind, Duration, FaultKind, Ratio};
use crate::system::{NodeKind, SufficientSets, System};
use interregnum_core::{NodeId, NodeSet, Span};
use std::collections::BTreeSet;

/// The longest time for which the calm phase waits for programs that shut down. They get `SIGKILL` after 10 s, but their clocks
/// may be slow.
const MAX_STOP_TIME: Span = Span::secs(30);

/// Links that are cut, from each node of the first set to each node of the second.
type CutLinks = Vec<(NodeSet, NodeSet)>;

/// The links that are cut in the calm phase.
struct CalmCuts {
    /// All of these links, each after the index of its fault.
    all: Vec<(u32, NodeSet, NodeSet)>,
    /// The links that no earlier fault has cut.
    new: CutLinks,
}

/// The part of the cluster that the calm phase heals.
#[derive(Clone, Copy, Debug)]
struct HealedSet {
    /// The healed nodes. Empty if too few nodes can serve.
    nodes: NodeSet,
    /// The healed shared disks.
    disks: NodeSet,
    /// The only node whose links are healed. `None` if all links between the healed nodes are.
    hub: Option<NodeId>,
    /// The reason why `nodes` is empty.
    obstacle: Option<CalmObstacle>,
}

/// The reason why the calm phase heals no node.
#[derive(Clone, Copy, Debug)]
pub(super) enum CalmObstacle {
    TooFewNodes,
    /// The listed nodes are enough, but not with only the links of the listed hub.
    UnusableHub,
}

impl<S: System> Run<'_, S> {
    /// Returns the longest time that a process may take to stop.
    fn longest_stop(&self) -> Span {
        let mut longest = MAX_STOP_TIME;
        for planned in &self.plan.faults {
            if let FaultKind::SignalTerm(request) = &planned.fault.kind {
                longest = longest.max(request.grace());
            }
        }
        longest
    }

    /// Begins the calm phase, or postpones it while a program shuts down. That program cannot serve yet, and killing it would
    /// hide what it does at its end.
    #[cold]
    pub(super) fn begin_calm_phase(&mut self) {
        let is_stopping = self.cluster.processes().any(|it| it.is_asked_to_stop && !it.is_paused());
        if is_stopping && self.timeline.time() < self.plan.calm_at.after(self.longest_stop()) {
            self.cluster.stop_all_watching();
            return self.postpone(ScheduledEvent::Calm);
        }
        self.follow_members();
        if let Some(later) = self.time_to_cope() {
            self.let_faults_last_until(later);
            return self.timeline.schedule(later, ScheduledEvent::Calm);
        }
        let now = self.timeline.time();
        if self.is_under_load() {
            self.judge_carried_load();
        } else {
            self.judge_sick_nodes();
        }
        self.measure_load();
        self.calm_since = Some(now);
        self.timeline.observers.end_measures(&self.cluster, now);
        let mut rng = SeededRng::new(self.seed, RandomSource::Calm);
        let healed_set = self.view().choose_healed(&mut rng);
        self.record_healed(healed_set);
        let HealedSet { nodes, disks, hub, .. } = healed_set;
        let healed = nodes.union(disks);
        let cuts = self.view().choose_calm_cuts(healed, hub, &mut rng);
        self.cluster.network.replace_cuts(cuts.all.into_iter());
        self.cluster.network.healed = nodes;
        self.cluster.rare_paths.turn_off();
        self.timeline.end_network_faults();
        self.clients.readers.clear();
        self.end_load();
        self.cluster.end_old_replies(None, &mut self.timeline);
        self.timeline.heal_disks(healed);
        self.cluster.release_delayed(DelaySelector::AtDisks(healed), &mut self.timeline);
        if self.view().system.service_under(&[]).is_some() {
            self.timeline.end_slow_disks();
            self.cluster.release_delayed(DelaySelector::Slow, &mut self.timeline);
        }
        self.cluster.disks_late_until = now;
        let allowance =
            self.timeline.observers.liveness.present_allowance(self.timeline.view(&self.cluster));
        self.cluster.calm_allowance = allowance;
        self.cluster.stop_all_watching();
        self.tell_programs_of_calm(nodes);
        self.timeline.see(&self.cluster, &Event::Calm { healed: nodes });
        if !cuts.new.is_empty() {
            self.add_calm_fault(now, cuts.new);
        }
        for node in self.cluster.all_nodes().iter() {
            if healed.contains(node) {
                self.cluster.heal_disk(node);
                self.cluster.heal_clock(node, &mut self.timeline);
            }
            for process_index in self.cluster.processes_of(node) {
                if nodes.contains(node) {
                    if self.cluster.process_at(process_index).is_asked_to_stop {
                        let note = format!(
                            "{node} got no time to shut down after SIGTERM, because a fault held it up until the calm phase"
                        );
                        self.timeline.observers.report.note(note);
                    }
                    self.cluster.heal(process_index, &mut self.timeline);
                } else {
                    self.cluster.cancel_all_interruptions(process_index);
                }
            }
        }
        // The check of a lower layer may have a longer bound than the system, and must not be cut short.
        let tallies = tallies(&self.timeline.observers.checks).into_iter();
        let bound = tallies
            .filter_map(|counts| counts.bound)
            .fold(self.system.calm_bound(self.setup), Span::max);
        let within = self.setup.scenario.calm.within.map_or(bound, |within| within.0.max(bound));
        self.timeline.schedule(now.after(within + allowance), ScheduledEvent::End);
        self.with_clients(|workload, context| {
            workload.on_healed(nodes);
            workload.on_calm(context);
        });
    }

    /// Records the healed nodes for the outcome, so that a scenario file can list them.
    fn record_healed(&mut self, healed_set: HealedSet) {
        let CalmPhase { within, healed: listed, .. } = &self.setup.scenario.calm;
        let HealedSet { nodes, disks, hub, .. } = healed_set;
        let healed = nodes.union(disks);
        self.calm_obstacle = healed_set.obstacle;
        if listed.is_none() && self.view().had_faults() {
            // JSON documents have these names as fields.
            let healed_nodes = ("healed after the faults".to_owned(), healed.to_string());
            self.plan.random_choices.push(healed_nodes);
            let healed_links = hub.map(|hub| ("links only of".to_owned(), hub.to_string()));
            self.plan.random_choices.extend(healed_links);
        }
        self.calm_phase = Some(CalmPhase {
            within: *within,
            healed: Some(healed.iter().map(|node| node.0).collect()),
            hub: hub.map(|hub| hub.0),
            waits_up_to: self.plan.calm_waits_up_to.map(Duration),
        });
    }

    /// Adds the links that the calm phase cuts to the faults of the run.
    fn add_calm_fault(&mut self, now: TrueTime, cut_links: CutLinks) {
        let ends =
            cut_links.iter().fold(NodeSet::EMPTY, |all, (from, to)| all.union(*from).union(*to));
        let affected = ResolvedTarget { nodes: ends, cut_links, ..ResolvedTarget::default() };
        let lost_messages = describe_lost_messages(&affected.cut_links);
        let choice = ("no messages in the calm phase".to_owned(), lost_messages);
        self.plan.random_choices.push(choice);
        let fault_index = self.view().next_fault_index();
        self.plan.faults.push(PlannedFault::by_calm_phase(now));
        self.fault_states.push(FaultState::default());
        self.record_start(fault_index, &affected);
    }
}

impl RunView<'_> {
    /// Returns true if any planned fault has begun. Changes of members and commands do not count.
    pub(super) fn had_faults(&self) -> bool {
        let mut faults = self.plan.faults.iter().zip(self.fault_states);
        faults.any(|(planned, state)| state.has_begun() && planned.is_harmful())
    }

    /// Chooses the nodes and shared disks to heal.
    ///
    /// The scenario may list the nodes. If these cannot serve, no node is healed, and the calm phase requires no
    /// service. Without a list, the choice is random. A system may need only one node that reaches the others, for
    /// example a leader. Then half of the runs heal only that node's links, because the other links are not needed.
    fn choose_healed(&self, rng: &mut SeededRng) -> HealedSet {
        let CalmPhase { healed: listed, hub: listed_hub, .. } = &self.scenario.calm;
        let listed: Option<NodeSet> =
            listed.as_ref().map(|nodes| nodes.iter().copied().map(NodeId).collect());
        let had_faults = self.had_faults();
        let choose = |candidates: SufficientSets, listed: Option<NodeSet>, rng: &mut SeededRng| {
            if listed.is_none() && !had_faults {
                return candidates.among;
            }
            choose_with_unready(candidates, self.cluster.unready_nodes(self.now), listed, rng)
        };
        let sets = self.healable_sets();
        let has_kinds = !self.system.description().node_kinds.is_empty();
        let allows_hub = sets.iter().all(|candidates| candidates.hub);
        let chosen = sets.into_iter().try_fold(NodeSet::EMPTY, |all, candidates| {
            let chosen = choose(candidates, listed, rng);
            let is_optional = has_kinds && candidates.at_least == 0;
            (is_optional || !chosen.is_empty()).then(|| all.union(chosen))
        });
        let mut nodes = chosen.unwrap_or(NodeSet::EMPTY);
        let mut hub = if allows_hub && had_faults { choose_hub(nodes, rng) } else { None };
        let mut obstacle = CalmObstacle::TooFewNodes;
        if listed.is_some() {
            hub = listed_hub.map(NodeId);
            if !nodes.is_empty() && hub.is_some_and(|hub| !allows_hub || !nodes.contains(hub)) {
                obstacle = CalmObstacle::UnusableHub;
                nodes = NodeSet::EMPTY;
            }
        }
        let mut disks = self.cluster.all_nodes().difference(self.cluster.computers());
        if let Some(disk_candidates) = self.cluster.core_disks() {
            let listed_disks = listed.map(|listed| listed.intersection(disks));
            disks = choose(disk_candidates, listed_disks, rng);
            if disks.is_empty() {
                nodes = NodeSet::EMPTY;
            }
        }
        if !nodes.is_empty() {
            nodes = nodes.union(self.system.always_healed());
        }
        HealedSet { nodes, disks, hub, obstacle: nodes.is_empty().then_some(obstacle) }
    }

    /// Chooses the links that are cut in the calm phase. Heals the links between the healed nodes, or only those of the
    /// hub if there is one. Most other links that are cut stay cut. If a fault has begun, cuts a random share of the
    /// remaining links too, except those of nodes that are spared from partitions.
    ///
    /// Each pair of nodes uses one random number, even if its link is healed. So the choice for one link does not
    /// depend on which nodes are healed.
    fn choose_calm_cuts(
        &self,
        healed: NodeSet,
        hub: Option<NodeId>,
        rng: &mut SeededRng,
    ) -> CalmCuts {
        let all_nodes = self.cluster.all_nodes();
        // The share of links to cut is 0, 1/3, 2/3 or almost 1.
        let ratio = Ratio::ppm(u32::try_from(rng.word() % 4).unwrap_or(0) * 330_000);
        let had_faults = self.had_faults();
        // `add_calm_fault` adds the new cuts to the plan, as its last fault.
        let calm_fault_index = self.next_fault_index();
        let mut spared = NodeSet::EMPTY;
        let kinds = self.system.description().node_kinds;
        for kind in kinds {
            if kind.spared_from.contains(&ChaosKind::Partition) {
                spared = spared.union(kind.nodes);
            }
        }
        let mut cut = BTreeSet::new();
        for from in all_nodes.iter() {
            for to in all_nodes.iter().filter(|to| *to != from) {
                let is_healed = healed.contains(from)
                    && healed.contains(to)
                    && hub.is_none_or(|hub| from == hub || to == hub);
                let is_spared = spared.contains(from) || spared.contains(to);
                let is_chosen = rng.chance(ratio) && had_faults && !is_spared;
                if !is_healed && (is_chosen || self.network.cutting_fault(from, to).is_some()) {
                    cut.insert((from, to));
                }
            }
        }
        self.connect_clients_to_possible_leaders(&mut cut, kinds, healed);
        let mut still_cut = Vec::new();
        let mut newly_cut = Vec::new();
        for from in all_nodes.iter() {
            let mut newly_unreachable = NodeSet::EMPTY;
            for to in all_nodes.iter().filter(|to| cut.contains(&(from, *to))) {
                match self.network.cutting_fault(from, to) {
                    Some(fault) => still_cut.push((fault, set_of(from), set_of(to))),
                    None => drop(newly_unreachable.insert(to)),
                }
            }
            if !newly_unreachable.is_empty() {
                newly_cut.push((from, newly_unreachable));
            }
        }
        let cut_links = group_links(&newly_cut);
        let newly_cut = cut_links.iter().map(|(from, to)| (calm_fault_index, *from, *to));
        let all = still_cut.into_iter().chain(newly_cut).collect();
        CalmCuts { all, new: cut_links }
    }

    /// Most servers only redirect their clients to the leader, so a client program that cannot reach the leader would blame a
    /// correct cluster. A link stays cut if its fault has no length, because only the author of a scenario writes such a fault.
    fn connect_clients_to_possible_leaders(
        &self,
        cut: &mut BTreeSet<(NodeId, NodeId)>,
        kinds: &[NodeKind],
        healed: NodeSet,
    ) {
        // The only program among the services is the node of the commands.
        let mut clients = NodeKind::services(kinds).intersection(self.system.programs().nodes);
        for kind in kinds.iter().filter(|kind| kind.is_client) {
            clients = clients.union(kind.nodes);
        }
        let runs = |index| self.cluster.is_up(index) && !self.cluster.is_paused(index);
        let computers = self.cluster.computers();
        let running = computers.iter().filter(|node| self.cluster.processes_of(*node).all(runs));
        let leaders = possible_leaders(cut, kinds, healed, running.collect());
        let joins = |client, server| clients.contains(client) && leaders.contains(server);
        cut.retain(|&(from, to)| {
            let has_no_end = |index| self.plan.faults[index as usize].fault.lasts.is_none();
            let is_cut_for_good = self.network.cutting_faults(from, to).any(has_no_end);
            is_cut_for_good || !(joins(from, to) || joins(to, from))
        });
    }

    pub(super) fn next_fault_index(&self) -> u32 {
        u32::try_from(self.plan.faults.len()).unwrap_or(u32::MAX)
    }
}

/// Returns the running servers that are not healed, but exchange messages with enough running peers to lead a healed one.
fn possible_leaders(
    cut: &BTreeSet<(NodeId, NodeId)>,
    kinds: &[NodeKind],
    healed: NodeSet,
    running: NodeSet,
) -> NodeSet {
    let mut leaders = NodeSet::EMPTY;
    for kind in kinds {
        let candidates = kind.nodes.intersection(running.union(healed));
        for server in candidates.difference(healed).iter() {
            let is_linked =
                |peer: &NodeId| !cut.contains(&(server, *peer)) && !cut.contains(&(*peer, server));
            let voters: NodeSet = candidates.iter().filter(is_linked).collect();
            if voters.len() >= kind.needed && !voters.intersection(healed).is_empty() {
                leaders.insert(server);
            }
        }
    }
    leaders
}

fn set_of(node: NodeId) -> NodeSet {
    [node].into_iter().collect()
}

/// Describes the messages that are lost on cut links, to follow the words "no messages":
/// `from n0 or n1 to n3, and none between n3 and n5`.
fn describe_lost_messages(cut_links: &[(NodeSet, NodeSet)]) -> String {
    let side = |nodes: NodeSet| {
        if nodes.len() == 1 { list_in_words(nodes, "") } else { nodes.to_string() }
    };
    let describe = |cut: Cut| {
        let (from, to) = (cut.from.nodes, cut.to.nodes);
        if !cut.is_two_way {
            format!("from {} to {}", list_in_words(from, "or"), list_in_words(to, "or"))
        } else if from != to {
            format!("between {} and {}", side(from), side(to))
        } else if from.len() == 2 {
            format!("between {}", list_in_words(from, "and"))
        } else {
            format!("among {}", list_in_words(from, "and"))
        }
    };
    let descriptions: Vec<_> = merge_directions(cut_links).into_iter().map(describe).collect();
    descriptions.join(", and none ")
}

/// Lists nodes in words: `n1, n2 and n3`.
pub(super) fn list_in_words(nodes: NodeSet, conjunction: &str) -> String {
    let mut names: Vec<_> = nodes.iter().map(|node| node.to_string()).collect();
    let last = names.pop().unwrap_or_default();
    if names.is_empty() { last } else { format!("{} {conjunction} {last}", names.join(", ")) }
}

/// Merges cut links into few entries, so that their description is short. If all links among several nodes are cut,
/// they become one entry. Nodes with cut links to the same other nodes share an entry.
///
/// For example, `0 to 2` and `1 to 2` become `{0, 1} to {2}`.
fn group_links(links: &[(NodeId, NodeSet)]) -> CutLinks {
    let ends_of = |(from, to): &(NodeId, NodeSet)| to.union(set_of(*from));
    let mut cut_links = CutLinks::new();
    for link in links {
        let ends = ends_of(link);
        let (from, to) = *link;
        // All links among these nodes are cut if each of them has cut links to all others, and to no other node.
        let same_ends_count = links.iter().filter(|other| ends_of(other) == ends).count();
        if same_ends_count == ends.len() as usize {
            if !cut_links.contains(&(ends, ends)) {
                cut_links.push((ends, ends));
            }
        } else if let Some((nodes, _)) = cut_links.iter_mut().find(|(_, others)| *others == to) {
            nodes.insert(from);
        } else {
            cut_links.push((set_of(from), to));
        }
    }
    cut_links
}

/// In half of the runs, chooses the one healed node that reaches all others. This node must be able to serve, because
/// no other node could replace it.
fn choose_hub(nodes: NodeSet, rng: &mut SeededRng) -> Option<NodeId> {
    let has_hub = rng.chance(Ratio::ppm(500_000));
    let hub = random_nodes(nodes, 1, rng).iter().next();
    if has_hub { hub } else { None }
}

/// Like `choose_nodes`, but nodes that are not ready do not count. They are healed besides in half of the runs. If too few
/// are ready, all are needed.
fn choose_with_unready(
    candidates: SufficientSets,
    unready: NodeSet,
    listed: Option<NodeSet>,
    rng: &mut SeededRng,
) -> NodeSet {
    let ready = candidates.among.difference(unready);
    let unready = candidates.among.intersection(unready);
    if unready.is_empty() {
        return choose_nodes(candidates, listed, rng);
    }
    if ready.len() < candidates.at_least {
        let all = SufficientSets { at_least: candidates.among.len(), ..candidates };
        return choose_nodes(all, listed, rng);
    }
    let chosen = choose_nodes(SufficientSets { among: ready, ..candidates }, listed, rng);
    let random = if rng.chance(Ratio::ppm(500_000)) { unready } else { NodeSet::EMPTY };
    let besides = listed.unwrap_or(random).intersection(unready);
    if chosen.is_empty() { chosen } else { chosen.union(besides) }
}

/// Returns the nodes that the scenario lists if they can serve together, and an empty set if they cannot. Without a
/// list, chooses random nodes: all in a quarter of the runs, otherwise any sufficient number. The random generator is
/// used in both cases, so that a file that lists the chosen nodes gives the same run.
fn choose_nodes(
    candidates: SufficientSets,
    listed: Option<NodeSet>,
    rng: &mut SeededRng,
) -> NodeSet {
    let candidate_count = candidates.among.len();
    let max_extra_count = candidate_count.saturating_sub(candidates.at_least);
    let count = if rng.word().is_multiple_of(4) {
        candidate_count
    } else {
        let extra_count = rng.index(max_extra_count as usize + 1).unwrap_or(0);
        candidates.at_least + u32::try_from(extra_count).unwrap_or(0)
    };
    let random_choice = random_nodes(candidates.among, count, rng);
    match listed.map(|listed| listed.intersection(candidates.among)) {
        None => random_choice,
        Some(listed) if listed.len() < candidates.at_least => NodeSet::EMPTY,
        Some(listed) => listed,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(nodes: &[u8]) -> NodeSet {
        nodes.iter().copied().map(NodeId).collect()
    }

    #[test]
    fn a_server_that_is_not_healed_can_lead_only_if_it_runs_and_reaches_a_quorum() {
        let all = set(&[0, 1, 2, 3, 4]);
        let leaders = |cut: &[(u8, u8)], running: NodeSet| {
            let cut = cut.iter().map(|(from, to)| (NodeId(*from), NodeId(*to))).collect();
            possible_leaders(&cut, &[NodeKind::new("db", all)], set(&[0, 1, 2]), running)
        };
        assert_eq!(leaders(&[], all), set(&[3, 4]));
        assert_eq!(leaders(&[], set(&[4])), set(&[4]));
        let few_peers = [(0, 4), (4, 1)];
        assert_eq!(leaders(&few_peers, all), set(&[3, 4]));
        assert_eq!(leaders(&few_peers, set(&[4])), NodeSet::EMPTY);
        assert_eq!(leaders(&[(0, 4), (4, 1), (2, 4)], all), set(&[3]));
    }

    #[test]
    fn links_are_merged_where_that_is_shorter() {
        let cut = |from, to: &[u8]| (NodeId(from), set(to));
        let among = [cut(1, &[2, 3]), cut(2, &[1, 3]), cut(3, &[1, 2])];
        assert_eq!(group_links(&among), [(set(&[1, 2, 3]), set(&[1, 2, 3]))]);
        let between = [cut(0, &[2]), cut(1, &[2]), cut(2, &[0, 1])];
        assert_eq!(group_links(&between), [(set(&[0, 1]), set(&[2])), (set(&[2]), set(&[0, 1]))]);
        assert_eq!(
            group_links(&among[..2]),
            [(set(&[1]), set(&[2, 3])), (set(&[2]), set(&[1, 3]))]
        );
    }

    #[test]
    fn lost_messages_are_described_in_words() {
        let one_way = (set(&[0, 1]), set(&[3]));
        let both_ways = (set(&[3, 5]), set(&[3, 5]));
        let expected = "from n0 or n1 to n3, and none between n3 and n5";
        assert_eq!(describe_lost_messages(&[one_way, both_ways]), expected);
        let among = (set(&[1, 2, 4]), set(&[1, 2, 4]));
        assert_eq!(describe_lost_messages(&[among]), "among n1, n2 and n4");
        let between = [(set(&[0, 1]), set(&[2])), (set(&[2]), set(&[0, 1]))];
        assert_eq!(describe_lost_messages(&between), "between {n0, n1} and n2");
    }
}

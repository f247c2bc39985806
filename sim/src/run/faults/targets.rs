//! Resolves the targets of faults to processes, nodes and links.
//!
//! A target in a scenario can depend on the state of the run. For example, `{"any": "leader"}` is resolved when the
//! fault begins, and the system says which processes lead at that moment.

use crate::cluster::LinkEnds;
use crate::cluster::event::Client;
use crate::cluster::rng::SeededRng;
use crate::plan::random_nodes;
use crate::record::traced::Cut;
use crate::run::view::RunView;
use crate::scenario::{FileTarget, SeamTarget, Target, split_role_and_part};
use crate::system::NodeKind;
use interregnum_core::{NodeId, NodeSet, ProcessId};

/// The processes, nodes and links that a fault hits. A shared disk is a node without processes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::run) struct ResolvedTarget {
    /// The indices of the processes in the cluster.
    pub(in crate::run) process_indices: Vec<usize>,
    pub(in crate::run) nodes: NodeSet,
    /// The links to cut, from each node of the first set to each node of the second.
    pub(in crate::run) cut_links: Vec<(NodeSet, NodeSet)>,
    pub(in crate::run) clients: Vec<Client>,
    /// The links of clients to cut, in the same way.
    pub(in crate::run) cut_client_links: Vec<(LinkEnds, LinkEnds)>,
}

impl ResolvedTarget {
    pub(super) const fn is_empty(&self) -> bool {
        self.nodes.is_empty() && self.clients.is_empty()
    }

    pub(super) fn ends(&self) -> LinkEnds {
        LinkEnds { nodes: self.nodes, clients: self.clients.clone() }
    }

    pub(super) fn cuts(&self) -> Vec<Cut> {
        let mut cuts = merge_directions(&self.cut_links);
        for (from, to) in &self.cut_client_links {
            let is_two_way = self.cut_client_links.contains(&(to.clone(), from.clone()));
            if !is_two_way || from.nodes.is_empty() {
                cuts.push(Cut { from: from.clone(), to: to.clone(), is_two_way });
            }
        }
        cuts
    }
}

/// The nodes that a [`SeamTarget`] means.
#[derive(Clone, Copy, Debug)]
pub(in crate::run) struct NodesAtSeam {
    pub(super) node: NodeId,
    pub(super) peer: Option<NodeId>,
}

impl RunView<'_> {
    /// Returns the processes and nodes that `target` refers to at this moment.
    pub(in crate::run) fn resolve(&self, target: &Target, rng: &mut SeededRng) -> ResolvedTarget {
        self.resolve_excluding(target, &ResolvedTarget::default(), rng)
    }

    /// Like `resolve`, but makes random choices only among nodes that are not in `excluded`. For example, a target can
    /// combine two leaders. The second one is then another node than the first.
    pub(in crate::run) fn resolve_excluding(
        &self,
        target: &Target,
        excluded: &ResolvedTarget,
        rng: &mut SeededRng,
    ) -> ResolvedTarget {
        if let Some(number) = target.as_client(self.system.target_words()) {
            let exists = (number as usize) < self.calls_made.len();
            let clients = Vec::from_iter(exists.then_some(Client(number)));
            return ResolvedTarget { clients, ..ResolvedTarget::default() };
        }
        if self.system.profile().tracks_files
            && let Some(files) = FileTarget::of(target)
        {
            return self.resolve_excluding(&files.on, excluded, rng);
        }
        if self.system.profile().has_output_seams
            && let Some(part) = SeamTarget::of(target)
        {
            let node = match self.at_seam {
                Some(nodes) if part == SeamTarget::Peer => nodes.peer,
                Some(nodes) => Some(nodes.node),
                None => None,
            };
            return self.whole_nodes(NodeSet::from_iter(node));
        }
        let members = self.members();
        let candidates = members.difference(excluded.nodes);
        let nodes = match target {
            Target::All => self.cluster.computers(),
            Target::Majority => random_nodes(candidates, members.len() / 2 + 1, rng),
            Target::Minority => random_nodes(candidates, members.len().saturating_sub(1) / 2, rng),
            Target::Random(count) => random_nodes(candidates, u32::from(*count), rng),
            Target::Group(name) => {
                let groups = &self.scenario.cluster.groups;
                groups.get(name).into_iter().flatten().copied().map(NodeId).collect()
            }
            Target::Nodes(nodes) => nodes.iter().copied().map(NodeId).collect(),
            Target::Fault(id) => self.nodes_hit_by(*id),
            Target::OtherThan { target, random } => {
                let others = candidates.difference(self.resolve(target, rng).nodes);
                random_nodes(others, u32::from(random.unwrap_or(1)), rng)
            }
            Target::Node { node, part: None } => [NodeId(*node)].into_iter().collect(),
            Target::Node { node, part: Some(part) } => {
                return self.process_of_part(NodeId(*node), part);
            }
            Target::Named(name)
                if let Some(node) =
                    NodeKind::node_named(self.system.description().node_kinds, name) =>
            {
                [node].into_iter().collect()
            }
            Target::Named(role) => {
                return self.expand_to_nodes(role, self.processes_in_role(role, None));
            }
            Target::Asked(role, argument) => {
                return self.expand_to_nodes(role, self.processes_in_role(role, Some(argument)));
            }
            Target::Any { word: role, other_than } => {
                let mut processes = self.processes_in_role(role, None);
                let other_than = other_than.as_ref().map(|target| self.resolve(target, rng));
                for excluded in other_than.iter().chain([excluded]) {
                    let is_allowed = |index: usize| !excluded.process_indices.contains(&index);
                    processes.retain(|id| self.cluster.process_index(*id).is_none_or(is_allowed));
                }
                // Spares and removed nodes may take themselves for followers or leaders.
                if processes.iter().any(|id| members.contains(id.node)) {
                    processes.retain(|id| members.contains(id.node));
                }
                let chosen = rng.choose(&processes).copied().into_iter().collect();
                return self.expand_to_nodes(role, chosen);
            }
            Target::Together(targets) => return self.resolve_together(targets, rng),
        };
        self.whole_nodes(nodes)
    }

    fn resolve_together(&self, targets: &[Target], rng: &mut SeededRng) -> ResolvedTarget {
        let mut combined = ResolvedTarget::default();
        for target in targets {
            let added = self.resolve_excluding(target, &combined, rng);
            combined.nodes = combined.nodes.union(added.nodes);
            combined.clients.extend(added.clients);
            combined.process_indices.extend(added.process_indices);
        }
        combined.process_indices.sort_unstable();
        combined.process_indices.dedup();
        combined
    }

    /// Asks the system which processes have a role such as `leader` at this moment. `worker/proxy` has the role
    /// `worker` and names `proxy`, another process of the same node.
    pub(in crate::run) fn processes_in_role(
        &self,
        role: &str,
        argument: Option<&serde_json::Value>,
    ) -> Vec<ProcessId> {
        let (role, part) = split_role_and_part(role, self.system.target_words());
        let holders = match self.operator.and_then(|operator| operator.nodes_named(role)) {
            Some(nodes) => nodes.iter().map(ProcessId::main).collect(),
            None => self.cluster.holders_of(role, argument),
        };
        let Some(part) = part else { return holders };
        let nodes: NodeSet = holders.iter().map(|id| id.node).collect();
        let indices =
            nodes.iter().flat_map(|node| self.process_of_part(node, part).process_indices);
        indices.map(|index| self.cluster.process_id(index)).collect()
    }

    /// Returns the nodes of these processes, or only the processes themselves if the role belongs to single processes.
    fn expand_to_nodes(&self, role: &str, processes: Vec<ProcessId>) -> ResolvedTarget {
        let (role, part) = split_role_and_part(role, self.system.target_words());
        if part.is_some() || self.system.description().means_processes(role) {
            self.single_processes(processes)
        } else {
            self.whole_nodes(processes.iter().map(|id| id.node).collect())
        }
    }

    /// Returns the nodes that the fault with this id hit when it last began, even if it has ended.
    fn nodes_hit_by(&self, fault_id: u32) -> NodeSet {
        let mut faults = self.plan.faults.iter().zip(self.fault_states);
        let earlier_fault = faults.find(|(planned, _)| planned.id == fault_id);
        earlier_fault.map_or(NodeSet::EMPTY, |(_, state)| state.affected.nodes)
    }

    /// Describes nodes, single processes or links for people.
    pub(in crate::run) fn describe(&self, affected: &ResolvedTarget) -> String {
        if !affected.cut_links.is_empty() || !affected.cut_client_links.is_empty() {
            let cuts = affected.cuts();
            let words = Vec::from_iter(cuts.iter().map(|cut| cut.describe(&LinkEnds::to_string)));
            return words.join("; ");
        }
        let single_processes = self.single_processes_of(affected);
        let mut names = Vec::new();
        for node in affected.nodes.iter() {
            let hit = Vec::from_iter(single_processes.iter().filter(|it| it.node == node));
            if hit.is_empty() {
                names.push(node.to_string());
            }
            for process in hit {
                let part = self.system.description().parts.get(usize::from(process.part.0));
                names.push(format!("{node}/{}", part.copied().unwrap_or_default()));
            }
        }
        names.extend(affected.clients.iter().map(|client| format!("client {}", client.0)));
        names.join(", ")
    }

    /// Returns the processes that a fault hits, of the nodes whose other processes it spares.
    pub(in crate::run) fn single_processes_of(&self, affected: &ResolvedTarget) -> Vec<ProcessId> {
        let is_hit = |index: &usize| affected.process_indices.contains(index);
        let mut processes = Vec::new();
        for node in affected.nodes.iter() {
            let indices = self.cluster.processes_of(node);
            if !indices.clone().all(|index| is_hit(&index)) {
                processes.extend(indices.filter(is_hit).map(|it| self.cluster.process_id(it)));
            }
        }
        processes
    }

    /// Returns these nodes with all of their processes.
    pub(in crate::run) fn whole_nodes(&self, nodes: NodeSet) -> ResolvedTarget {
        let nodes = nodes.intersection(self.cluster.all_nodes());
        let process_indices =
            nodes.iter().flat_map(|node| self.cluster.processes_of(node)).collect();
        ResolvedTarget { process_indices, nodes, ..ResolvedTarget::default() }
    }

    /// Returns the process of a node that has this name.
    fn process_of_part(&self, node: NodeId, part_name: &str) -> ResolvedTarget {
        let part = self.system.description().parts.iter().position(|name| *name == part_name);
        let index = part.and_then(|part| self.cluster.processes_of(node).nth(part));
        self.single_processes(Vec::from_iter(index.map(|index| self.cluster.process_id(index))))
    }

    /// Returns only these processes, not the others of their nodes.
    pub(super) fn single_processes(&self, ids: Vec<ProcessId>) -> ResolvedTarget {
        let nodes = ids.iter().map(|id| id.node).collect();
        let process_indices = ids.iter().filter_map(|id| self.cluster.process_index(*id)).collect();
        ResolvedTarget { process_indices, nodes, ..ResolvedTarget::default() }
    }
}

/// Merges links that are cut in both directions.
pub(in crate::run) fn merge_directions(cut_links: &[(NodeSet, NodeSet)]) -> Vec<Cut> {
    let mut merged = Vec::new();
    for (index, &(from, to)) in cut_links.iter().enumerate() {
        let reverse = cut_links.iter().position(|cut| *cut == (to, from));
        if reverse.is_none_or(|reverse| reverse >= index) {
            merged.push(Cut { from: from.into(), to: to.into(), is_two_way: reverse.is_some() });
        }
    }
    merged
}

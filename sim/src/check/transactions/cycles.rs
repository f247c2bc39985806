//! Finds a short cycle among the dependencies that a model must keep.
//!
//! The strongly connected components decide whether there is a cycle, in linear time. Only the search for a shorter one has a
//! budget.
//!
//! Snapshot isolation allows a cycle with two misses in a row. So each vertex has two *states*, and the second one means that the
//! path has arrived by a miss. No miss leaves that state.

use super::graph::{Arc, Dependency, Edge, Graph};
use super::history::{TransactionHistory, TransactionId};
use super::model::{Level, Order};
use std::collections::{BTreeMap, VecDeque};

/// The number of arcs after which the search for a shorter cycle ends.
const MAX_VISITED_ARCS: usize = 200_000;
const NONE: usize = usize::MAX;

/// The part of the graph that a model must keep free of cycles.
struct Subgraph<'g> {
    history: &'g TransactionHistory,
    graph: &'g Graph,
    level: Level,
    order: Order,
}

/// Returns `None` if there is no cycle. A cycle begins with its earliest transaction.
pub(super) fn shortest_cycle(
    history: &TransactionHistory,
    graph: &Graph,
    level: Level,
    order: Order,
) -> Option<Vec<Edge>> {
    let subgraph = Subgraph { history, graph, level, order };
    let components = subgraph.components();
    let mut starts = Vec::from_iter(0..2 * graph.transaction_count);
    starts.retain(|state| {
        subgraph.successors(*state).any(|(to, _)| components[to] == components[*state])
    });
    if let Some(start) = starts.iter().find(|state| subgraph.has_cycle_of_two(**state)) {
        starts = vec![*start];
    }
    let mut shortest: Option<Vec<Edge>> = None;
    let mut visited_arcs = 0;
    for start in starts {
        let max_length = shortest.as_ref().map_or(usize::MAX, |cycle| cycle.len() - 1);
        shortest =
            subgraph.cycle_through(start, &components, max_length, &mut visited_arcs).or(shortest);
        if visited_arcs > MAX_VISITED_ARCS {
            break;
        }
    }
    let mut cycle = shortest?;
    let earliest = (0..cycle.len()).min_by_key(|index| cycle[*index].from)?;
    cycle.rotate_left(earliest);
    Some(cycle)
}

impl Subgraph<'_> {
    /// Returns the state to which an arc leads, or `None` if the model lets it pass.
    fn follow(&self, state: usize, arc: &Arc) -> Option<usize> {
        let is_kept = match arc.dependency {
            // A dirty read does not prove that a transaction has committed.
            Dependency::Write { .. } if self.level == Level::ReadUncommitted => {
                self.has_committed_at_once(state / 2) && self.has_committed_at_once(arc.to)
            }
            Dependency::Write { .. } => true,
            Dependency::Read { .. } => self.level >= Level::ReadCommitted,
            Dependency::Miss { .. } if self.level == Level::Snapshot => {
                return state.is_multiple_of(2).then_some(2 * arc.to + 1);
            }
            Dependency::Miss { .. } => self.level == Level::Serializable,
            Dependency::Session | Dependency::RealTime => arc.dependency.order() == self.order,
        };
        is_kept.then_some(2 * arc.to)
    }

    fn has_committed_at_once(&self, vertex: usize) -> bool {
        let transaction = &self.history.transactions[vertex];
        transaction.is_committed() && !transaction.is_retried
    }

    fn successors(&self, state: usize) -> impl Iterator<Item = (usize, Dependency)> {
        let arcs = self.graph.arcs_from(state / 2).iter();
        arcs.filter_map(move |arc| Some((self.follow(state, arc)?, arc.dependency)))
    }

    /// Returns a number for each state, which two states share if each reaches the other. This is Tarjan's algorithm, with a
    /// stack of its own because paths can be as long as the history.
    fn components(&self) -> Vec<usize> {
        let count = 2 * self.graph.vertex_count();
        let mut components = vec![NONE; count];
        let mut numbers = vec![NONE; count];
        let mut lowest = vec![NONE; count];
        let mut unassigned = Vec::new();
        // Each state of the present path has the index of its next arc.
        let mut path = Vec::new();
        let mut next_number = 0;
        for root in 0..2 * self.graph.transaction_count {
            if numbers[root] == NONE {
                path.push((root, 0));
            }
            while let Some((state, index)) = path.pop() {
                if index == 0 {
                    numbers[state] = next_number;
                    lowest[state] = next_number;
                    next_number += 1;
                    unassigned.push(state);
                }
                if let Some(arc) = self.graph.arcs_from(state / 2).get(index) {
                    path.push((state, index + 1));
                    match self.follow(state, arc) {
                        Some(to) if numbers[to] == NONE => path.push((to, 0)),
                        Some(to) if components[to] == NONE => {
                            lowest[state] = lowest[state].min(numbers[to]);
                        }
                        _ => {}
                    }
                    continue;
                }
                if lowest[state] == numbers[state] {
                    while let Some(member) = unassigned.pop_if(|it| numbers[*it] >= numbers[state])
                    {
                        components[member] = state;
                    }
                } else if let Some(&(parent, _)) = path.last() {
                    lowest[parent] = lowest[parent].min(lowest[state]);
                }
            }
        }
        components
    }

    /// Most anomalies have such a cycle. In a large component, the budget could end before the search comes to it.
    fn has_cycle_of_two(&self, state: usize) -> bool {
        let own = TransactionId(state / 2);
        self.successors(state).any(|(next, dependency)| {
            if dependency.order() != Order::None {
                return false;
            }
            let follows = self.history.must_follow(own, TransactionId(next / 2), self.order);
            (follows && state.is_multiple_of(2)) || self.successors(next).any(|(to, _)| to == state)
        })
    }

    /// Searches breadth first. An arc that leaves a marker adds nothing to the length.
    fn cycle_through(
        &self,
        start: usize,
        components: &[usize],
        max_length: usize,
        visited_arcs: &mut usize,
    ) -> Option<Vec<Edge>> {
        // Each reached state leads to the previous one, and to the dependency between them.
        let mut origins = BTreeMap::new();
        let mut queue = VecDeque::from_iter(self.successors(start).map(|step| (1, start, step)));
        while let Some((length, from, (state, dependency))) = queue.pop_front() {
            *visited_arcs += 1;
            if length > max_length {
                return None;
            }
            if components[state] != components[start] || origins.contains_key(&state) {
                continue;
            }
            origins.insert(state, (from, dependency));
            if state == start {
                return Some(self.trace_back(start, &origins));
            }
            for step in self.successors(state) {
                if self.is_marker(state) {
                    queue.push_front((length, state, step));
                } else {
                    queue.push_back((length + 1, state, step));
                }
            }
        }
        None
    }

    const fn is_marker(&self, state: usize) -> bool {
        state / 2 >= self.graph.transaction_count
    }

    fn trace_back(
        &self,
        start: usize,
        origins: &BTreeMap<usize, (usize, Dependency)>,
    ) -> Vec<Edge> {
        let mut edges = Vec::new();
        let mut to = start;
        loop {
            let (mut from, dependency) = origins[&to];
            while self.is_marker(from) {
                from = origins[&from].0;
            }
            edges.push(Edge {
                from: TransactionId(from / 2),
                to: TransactionId(to / 2),
                dependency,
            });
            if from == start {
                edges.reverse();
                return edges;
            }
            to = from;
        }
    }
}

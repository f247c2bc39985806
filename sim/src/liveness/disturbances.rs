//! Records where the cluster is disturbed, so that the nodes outside these places can be required to serve.

use crate::cluster::clock::TrueTime;
use crate::scenario::{ChaosKind, Fault, FaultKind, Members, Ratio};
use crate::system::{Slowness, TrueDelays};
use interregnum_core::{NodeId, NodeSet, ProcessId, Span};
use litemap::LiteMap;

/// A node that loses a greater share of its messages is sick. Then the others must serve without it.
const SMALL_LOSS_PPM: u32 = 20_000;

const MILLION: u64 = 1_000_000;

/// Links, from each node of the first set to each node of the second.
type Links = Vec<(NodeSet, NodeSet)>;

/// A fault that begins, and all that it hits.
pub(crate) struct InjectedFault<'f> {
    pub(crate) id: u32,
    /// Its kind, as events name it.
    pub(crate) name: &'f str,
    pub(crate) fault: &'f Fault,
    pub(crate) nodes: NodeSet,
    pub(crate) cut_links: &'f [(NodeSet, NodeSet)],
    pub(crate) hits_all_nodes: bool,
    pub(crate) hits_clients: bool,
    /// The nodes whose storage it can harm.
    pub(crate) users_of_disks: NodeSet,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Place {
    Node(NodeId),
    Links(Links),
    /// The change concerns any core.
    Everywhere,
}

/// The effect of a fault on the time that a recovery takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Effect {
    /// The fault stops processes, cuts links or hits clocks.
    Constant,
    /// The system may promise a limit for it.
    Slowness,
    Duplicates,
    /// The fault lengthens each limit.
    Loss(Ratio),
    /// Its nodes cannot serve: their disks hang, or they lose all messages.
    Disabling,
    /// The fault may prevent each attempt to recover, as the errors of a disk do.
    Varying,
}

#[derive(Debug)]
struct PresentFault {
    kind: Option<ChaosKind>,
    effect: Effect,
    places: Vec<Place>,
    nodes: NodeSet,
    began_at: TrueTime,
}

impl PresentFault {
    const fn makes_sick(&self) -> bool {
        matches!(self.effect, Effect::Varying | Effect::Disabling)
    }

    const fn hits_clocks(&self) -> bool {
        matches!(self.kind, Some(ChaosKind::ClockRate | ChaosKind::ClockStep))
    }
}

/// The nodes and links that cannot be part of a healthy core.
#[derive(Debug, Default)]
pub(super) struct Unsteady {
    pub(super) nodes: NodeSet,
    links: Links,
}

impl Unsteady {
    pub(super) fn has_link(&self, from: NodeId, to: NodeId) -> bool {
        self.links
            .iter()
            .any(|(senders, receivers)| senders.contains(from) && receivers.contains(to))
    }

    pub(super) fn has_link_of(&self, nodes: NodeSet) -> bool {
        self.links
            .iter()
            .any(|(senders, receivers)| !senders.union(*receivers).intersection(nodes).is_empty())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.nodes.is_empty() && self.links.is_empty()
    }

    pub(super) fn add(&mut self, place: &Place) {
        match place {
            Place::Node(node) => _ = self.nodes.insert(*node),
            Place::Links(links) => self.links.extend(links),
            Place::Everywhere => self.nodes = NodeSet::first(NodeSet::CAPACITY),
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Disturbances {
    /// Without this promise, each change counts as one of the whole cluster.
    pub(super) recovers_fully: bool,
    /// The share of messages that the network loses without any fault.
    network_loss: Ratio,
    faults: LiteMap<u32, PresentFault>,
    has_queues: bool,
    /// True if all present faults have a constant effect, the network loses few messages, and none waits in a queue.
    pub(super) is_steady: bool,
    /// The number of attempts that a recovery may need under the present loss.
    pub(super) attempts: u64,
    /// The nodes whose disks any fault has hit so far. They may exit long after it.
    harmed_disks: NodeSet,
    /// This leaves out the faults that still last.
    delays: TrueDelays,
}

impl Disturbances {
    pub(super) fn new(recovers_fully: bool, network_loss: Ratio) -> Self {
        let mut faults = Self { recovers_fully, network_loss, ..Self::default() };
        faults.update();
        faults
    }

    /// Returns the nodes and shared disks that cannot serve although they run.
    pub(super) fn unable_nodes(&self) -> Unsteady {
        let mut unsteady = Unsteady::default();
        for fault in self.faults.values().filter(|fault| fault.effect == Effect::Disabling) {
            unsteady.nodes = unsteady.nodes.union(fault.nodes);
        }
        unsteady
    }

    pub(super) fn add_fault(&mut self, injected: &InjectedFault<'_>, now: TrueTime) {
        let InjectedFault { id, name, fault, nodes, .. } = *injected;
        let kind = ChaosKind::GENERAL.iter().copied().find(|kind| kind.field() == name);
        let effect = match (kind, &fault.kind) {
            _ if Slowness::is_caused_by(fault) => Effect::Slowness,
            // These only change what a stop or a restart means to the other nodes.
            (_, FaultKind::UnknownName(_) | FaultKind::NewAddress(_)) => Effect::Constant,
            (None, _) => Effect::Varying,
            (_, FaultKind::Duplication(_)) => Effect::Duplicates,
            (Some(ChaosKind::HungDisk), _) => Effect::Disabling,
            (_, FaultKind::Loss(loss)) if loss.only.is_none() => match loss.ratio.as_ppm() {
                1_000_000.. => Effect::Disabling,
                ppm if ppm <= SMALL_LOSS_PPM || injected.hits_all_nodes => Effect::Loss(loss.ratio),
                _ => Effect::Varying,
            },
            (Some(kind), _) if !kind.allows_service() => Effect::Varying,
            _ => Effect::Constant,
        };
        let concerns_any_core = !self.recovers_fully
            || name == Members::CHANGE
            || injected.hits_clients
            || matches!(effect, Effect::Slowness | Effect::Loss(_));
        let places = if concerns_any_core {
            vec![Place::Everywhere]
        } else if effect == Effect::Duplicates {
            Vec::new()
        } else if kind == Some(ChaosKind::Partition) {
            vec![Place::Links(injected.cut_links.to_vec())]
        } else {
            nodes.iter().map(Place::Node).collect()
        };
        if kind.is_some_and(harms_disks) {
            self.harmed_disks = self.harmed_disks.union(injected.users_of_disks);
        }
        self.faults.insert(id, PresentFault { kind, effect, places, nodes, began_at: now });
        self.update();
    }

    pub(super) fn remove_fault(&mut self, id: u32, now: TrueTime) {
        if let Some(fault) = self.faults.remove(&id) {
            add_length(&mut self.delays, &fault, now);
        }
        self.update();
    }

    /// Forgets all faults at the calm phase. Those that outlast it hit only nodes that are not needed.
    pub(super) fn end_all(&mut self) {
        self.faults.clear();
        self.network_loss = Ratio::default();
        self.has_queues = false;
        self.update();
    }

    pub(super) fn expect_queues(&mut self) {
        self.has_queues = true;
        self.update();
    }

    fn update(&mut self) {
        self.is_steady = self.network_loss.as_ppm() <= SMALL_LOSS_PPM
            && !self.has_queues
            && self.faults.values().all(|fault| fault.effect == Effect::Constant);
        let mut loss_ppm = u64::from(self.network_loss.as_ppm());
        for fault in self.faults.values() {
            if let Effect::Loss(ratio) = fault.effect {
                loss_ppm += u64::from(ratio.as_ppm());
            }
        }
        self.attempts = attempts_under(loss_ppm.min(MILLION));
    }

    pub(super) const fn has_hit_disk_of(&self, node: NodeId) -> bool {
        self.harmed_disks.contains(node)
    }

    /// Returns the place of an event that concerns this process, or no single one.
    pub(super) fn place_of(&self, process: Option<ProcessId>) -> Place {
        process.filter(|_| self.recovers_fully).map_or(Place::Everywhere, |it| Place::Node(it.node))
    }

    pub(super) fn places_of_fault(&self, id: u32) -> Vec<Place> {
        self.faults.get(&id).map_or_else(|| vec![Place::Everywhere], |fault| fault.places.clone())
    }

    pub(super) fn lengthens_limits(&self, id: u32) -> bool {
        self.faults
            .get(&id)
            .is_some_and(|it| matches!(it.effect, Effect::Slowness | Effect::Loss(_)))
    }

    pub(super) fn makes_sick(&self, id: u32) -> bool {
        self.faults.get(&id).is_some_and(PresentFault::makes_sick)
    }

    pub(super) fn has_sick_nodes(&self) -> bool {
        self.faults.values().any(PresentFault::makes_sick)
    }

    pub(super) fn has_faults(&self) -> bool {
        !self.faults.is_empty()
    }

    pub(super) fn has_clock_fault(&self) -> bool {
        self.faults.values().any(PresentFault::hits_clocks)
    }

    pub(super) fn has_faults_beside_clocks(&self) -> bool {
        !self.faults.values().all(PresentFault::hits_clocks)
    }

    /// Returns true if no present fault acts at random.
    pub(super) fn are_constant(&self) -> bool {
        self.faults
            .values()
            .all(|fault| matches!(fault.effect, Effect::Constant | Effect::Slowness))
    }

    /// Returns the places of the faults with a varying effect, and of those that disable nodes.
    pub(super) fn unsteady_places(&self) -> Unsteady {
        let mut unsteady = Unsteady::default();
        for fault in self.faults.values().filter(|fault| fault.makes_sick()) {
            for place in &fault.places {
                unsteady.add(place);
            }
        }
        unsteady
    }

    pub(super) fn add_delay(&mut self, delay: Span) {
        self.delays.longest = self.delays.longest.max(delay);
    }

    pub(super) fn true_delays(&self, now: TrueTime) -> TrueDelays {
        let mut delays = self.delays;
        for fault in self.faults.values() {
            add_length(&mut delays, fault, now);
        }
        delays
    }
}

/// Returns the number of attempts of which one succeeds in 996 of 1,000 cases, if each needs 8 messages. Any loss allows three
/// attempts, because a run has many recoveries. The result is at most 10,000.
fn attempts_under(loss_ppm: u64) -> u64 {
    if loss_ppm == 0 {
        return 1;
    }
    let success_ppm = (0..8).fold(MILLION, |ppm, _| ppm * (MILLION - loss_ppm) / MILLION);
    let mut all_fail_ppm = MILLION;
    let mut attempts = 0;
    while (all_fail_ppm > 4_000 || attempts < 3) && attempts < 10_000 {
        all_fail_ppm = all_fail_ppm * (MILLION - success_ppm) / MILLION;
        attempts += 1;
    }
    attempts
}

const fn harms_disks(kind: ChaosKind) -> bool {
    use ChaosKind::*;
    kind.damages_data() || matches!(kind, DiskError | FullDisk | HungDisk | DeadDisk | StaleRead)
}

/// Counts the length of a fault as a delay, if the fault can hold something up for as long as it lasts.
fn add_length(delays: &mut TrueDelays, fault: &PresentFault, now: TrueTime) {
    let length = now.since(fault.began_at);
    match fault.kind {
        Some(ChaosKind::Pause) => delays.longest_pause = delays.longest_pause.max(length),
        Some(ChaosKind::HungDisk | ChaosKind::Slow) => delays.longest = delays.longest.max(length),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loss_lengthens_a_limit_without_a_cliff() {
        let attempts = [0, 1, 2, 3, 5, 10, 20, 100].map(|percent| attempts_under(percent * 10_000));
        assert_eq!(attempts, [1, 3, 3, 4, 6, 10, 31, 10_000]);
    }
}

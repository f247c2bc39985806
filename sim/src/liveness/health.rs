//! Knows whether enough nodes are healthy, and when that last changed.
//!
//! Only an injected fault disturbs the nodes: when it begins or ends, when it stops, starts, pauses or resumes a process, and
//! until a message or a sync that it has delayed is over. What a supervisor of the system does is no change. In a system that
//! recovers fully, an exit is none either, unless a fault has hit a disk of the node.

use super::disturbances::{Disturbances, Place, Unsteady};
use super::excuse::Excuse;
use super::healthy_core::{RequiredNodes, healthy_core};
use crate::check::View;
use crate::check::promise::Core;
use crate::cluster::clock::TrueTime;
use crate::cluster::event::{CrashCause, Event};
use interregnum_core::{Machine, NodePart, NodeSet, ProcessId, Span};

/// The nodes that a system needs can change with its state, so a search that has found too few is repeated after this time.
const SEARCH_INTERVAL: Span = Span::secs(1);

/// A function that returns the nodes and disks that the system needs to serve at this moment. It gets
/// [`Health::member_sets`], and the nodes that must not be needed.
pub(crate) type RequiredNodesOf<'r, M> =
    Box<dyn Fn(View<'_, M>, &[NodeSet], NodeSet) -> RequiredNodes + Send + 'r>;

/// A disturbance, after which the system may need another recovery.
pub(super) struct Change {
    pub(super) places: Vec<Place>,
    /// The time at which it is over.
    pub(super) until: TrueTime,
    pub(super) cause: Excuse,
}

pub(super) struct Health<'r, M: Machine> {
    /// `None` in a run without times, in which no nodes count as healthy.
    required_nodes: Option<RequiredNodesOf<'r, M>>,
    /// The present members, and the wanted ones of each change that is not complete. Empty if they are fixed.
    pub(super) member_sets: Vec<NodeSet>,
    pub(super) faults: Disturbances,
    /// The processes that a fault or an error has stopped. Only their next start is a change.
    stopped: Vec<ProcessId>,
    /// The nodes that count as running although they have exited, because no fault is to blame.
    exited: NodeSet,
    /// The end of the last delay that a fault has caused. The next change lasts until then.
    late_until: TrueTime,
    /// The time of the last change anywhere. The end of a delay may lie in the future.
    pub(super) changed_at: TrueTime,
    /// True if enough nodes can serve since `quorum_changed_at`. `None` if this was not yet computed.
    pub(super) has_quorum: Option<bool>,
    searched_at: TrueTime,
    /// True if they could at any time since the last disturbance. If the system then comes to need other nodes, it is to blame.
    pub(super) has_had_quorum: bool,
    /// The last time at which processes or links may have changed, also by the system itself.
    pub(super) quorum_changed_at: TrueTime,
    /// The beginning of the calm phase, and the nodes that it has healed.
    pub(super) calm: Option<(TrueTime, NodeSet)>,
}

impl<'r, M: Machine> Health<'r, M> {
    pub(super) fn new(
        required_nodes: Option<RequiredNodesOf<'r, M>>,
        faults: Disturbances,
    ) -> Self {
        Self {
            required_nodes,
            member_sets: Vec::new(),
            faults,
            stopped: Vec::new(),
            exited: NodeSet::EMPTY,
            late_until: TrueTime::ZERO,
            changed_at: TrueTime::ZERO,
            has_quorum: None,
            searched_at: TrueTime::ZERO,
            has_had_quorum: false,
            quorum_changed_at: TrueTime::ZERO,
            calm: None,
        }
    }

    /// Handles an event that may change nodes, links, clocks or disks. Nothing disturbs the healed nodes of the calm phase.
    pub(super) fn on_event(&mut self, now: TrueTime, event: &Event<'_, M>) -> Option<Change> {
        let mut places = match *event {
            Event::FaultBegan { index, .. } => self.faults.places_of_fault(index),
            Event::FaultEnded { index, .. } => {
                let places = self.faults.places_of_fault(index);
                self.faults.remove_fault(index, now);
                places
            }
            Event::Calm { healed } => {
                self.calm = Some((now, healed));
                self.changed_at = now;
                self.has_had_quorum = false;
                self.faults.end_all();
                return None;
            }
            _ => vec![self.faults.place_of(event.process())],
        };
        // Without enough nodes there was no core, so any core that exists now is a new one.
        if self.has_quorum.take() == Some(false) {
            places.push(Place::Everywhere);
        }
        self.quorum_changed_at = now;
        let cause = self.cause_of(event).filter(|_| self.calm.is_none())?;
        self.has_had_quorum = false;
        Some(Change { places, ..self.change_everywhere(now, cause) })
    }

    /// Returns `None` for what the system does itself. Otherwise a system that restarts its processes again and again would
    /// never be judged.
    fn cause_of(&mut self, event: &Event<'_, M>) -> Option<Excuse> {
        match *event {
            Event::Crashed { why: CrashCause::Killed, .. } => return None,
            Event::Halted { process, .. } if !self.faults.has_hit_disk_of(process.node) => {
                if self.faults.recovers_fully {
                    self.exited.insert(process.node);
                    return None;
                }
                self.stopped.push(process);
                return Some(Excuse::OwnExits);
            }
            Event::Crashed { process, .. } | Event::Halted { process, .. } => {
                self.exited.remove(process.node);
                self.stopped.push(process);
            }
            Event::Booted { process, .. } => {
                if !self.stopped.contains(&process) {
                    return None;
                }
                self.stopped.retain(|stopped| *stopped != process);
            }
            _ => {}
        }
        Some(Excuse::ChangingFaults)
    }

    pub(super) fn change_everywhere(&mut self, until: TrueTime, cause: Excuse) -> Change {
        self.mark_change(until);
        Change { places: vec![Place::Everywhere], until: self.changed_at, cause }
    }

    /// Records a change that costs a healthy core no recovery.
    pub(super) fn mark_change(&mut self, until: TrueTime) {
        self.changed_at = self.changed_at.max(until).max(self.late_until);
    }

    pub(super) fn add_delay(&mut self, until: TrueTime) {
        self.late_until = self.late_until.max(until);
    }

    /// Returns true if no fault acts, and none keeps a node down.
    pub(super) fn is_quiet(&self) -> bool {
        !self.faults.has_faults() && self.stopped.iter().all(|it| it.part != NodePart::MAIN)
    }

    /// Returns true if enough nodes can serve since the last change.
    #[inline]
    pub(super) fn can_serve(&mut self, view: View<'_, M>) -> bool {
        if let Some((_, healed)) = self.calm {
            return !healed.is_empty();
        }
        let is_outdated = || view.now().since(self.searched_at) > SEARCH_INTERVAL;
        if self.has_quorum.is_none_or(|has_quorum| !has_quorum && is_outdated()) {
            self.searched_at = view.now();
            self.has_quorum = Some(self.core_without(&self.faults.unable_nodes(), view).is_some());
            self.has_had_quorum |= self.has_quorum == Some(true);
        }
        self.has_quorum == Some(true)
    }

    /// Returns enough nodes that lie outside the `changed` places, and that no fault hits at random.
    pub(super) fn core<'p>(
        &self,
        changed: impl Iterator<Item = &'p Place>,
        since: TrueTime,
        view: View<'_, M>,
    ) -> Result<Core, Excuse> {
        if self.calm.is_some() {
            return Ok(Core::Healed);
        }
        if self.has_quorum != Some(true) {
            return Err(Excuse::TooFewNodes);
        }
        let mut unsteady = self.faults.unsteady_places();
        let excuse = if unsteady.is_empty() { Excuse::ChangingFaults } else { Excuse::RandomFault };
        for place in changed {
            unsteady.add(place);
        }
        if unsteady.is_empty() && self.changed_at <= since {
            return Ok(Core::Unchanged(self.changed_at));
        }
        self.core_without(&unsteady, view).map(Core::Steady).ok_or(excuse)
    }

    /// Returns true if these nodes alone are enough to serve.
    pub(super) fn has_core_among(&self, mut nodes: NodeSet, view: View<'_, M>) -> bool {
        if let Some((_, healed)) = self.calm {
            nodes = nodes.intersection(healed);
        }
        let mut unsteady = self.faults.unsteady_places();
        unsteady.nodes = unsteady.nodes.union(view.nodes().difference(nodes));
        self.core_without(&unsteady, view).is_some()
    }

    fn core_without(&self, unsteady: &Unsteady, view: View<'_, M>) -> Option<NodeSet> {
        let required = self.required_nodes.as_ref()?(view, &self.member_sets, unsteady.nodes);
        healthy_core(&required, unsteady, self.exited, view)
    }
}

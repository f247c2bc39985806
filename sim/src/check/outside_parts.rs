//! Keeps the parts of a test that stand for something outside of the cluster from causing outages.

use super::progress::Progress;
use super::{Check, PropertyCounts, Report, View};
use crate::cluster::event::{Event, EventKind, EventKinds};
use interregnum_core::{Machine, NodeId};

/// Reports each request to such a part that a fault of the part's own node keeps from being served. It judges nothing.
#[derive(Debug)]
pub struct OutsideParts<M: Machine> {
    /// Returns true for a message that the cluster sends to such a part.
    pub is_request: fn(&M::Message) -> bool,
}

impl<M: Machine> Check<M> for OutsideParts<M> {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Sent])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        let Event::Sent { from, to, message, .. } = *event else { return };
        if !(self.is_request)(message) {
            return;
        }
        let reaches = |one, other| {
            one == other || view.is_connected(one, other) && view.is_connected(other, one)
        };
        let peers_of = |node: NodeId| view.nodes().iter().filter(|it| reaches(node, *it)).count();
        let is_cut_off = !reaches(from.node, to.node) && peers_of(to.node) < peers_of(from.node);
        if !view.is_up(to) || view.is_paused(to) || is_cut_off {
            report.progress(view.now(), Progress::HandedToOutside);
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        Vec::new()
    }
}

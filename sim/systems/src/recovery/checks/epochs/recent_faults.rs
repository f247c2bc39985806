//! The faults of each node and each link, and the times at which they last had an effect.

use crate::recovery::process::Process;
use interregnum_core::recovery::{LIBRARY, MANAGER, Notice, PROXY};
use interregnum_sim::cluster::event::MessageId;
use interregnum_sim::prelude::*;
use litemap::LiteMap;

/// The way in which a fault disturbs a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Disturbance {
    /// Its messages are late, or its clock is too fast or too slow.
    Timing,
    /// Its service stops or continues.
    Service,
    /// Any other way, for example by a fault of its disk or its program.
    Other,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct RecentFaults {
    /// The faults in effect, by their ids.
    lasting: LiteMap<u32, (Disturbance, NodeSet)>,
    last_disturbed: LiteMap<(NodeId, Disturbance), TrueTime>,
    /// The last time at which a message from one node to another was lost by a fault, or arrived late.
    last_broken: LiteMap<(NodeId, NodeId), TrueTime>,
    /// The nodes that any fault has hit. A damaged disk may halt a process long after the fault.
    hit_nodes: NodeSet,
    /// The processes on such nodes that a service has ended, and when, until it is told of their end. It is told only
    /// after all their notices, which a fault may have held back long ago.
    awaited_exits: LiteMap<ProcessId, TrueTime>,
    last_sent: Option<MessageId>,
    /// The last message that a fault which has ended may have delayed.
    last_delayed: Option<MessageId>,
}

impl RecentFaults {
    pub(crate) fn on_event(&mut self, event: &Event<'_, Process>, now: TrueTime) {
        match *event {
            Event::Sent { id, .. } => self.last_sent = Some(id),
            Event::Delivered { id, from, to, .. } if Some(id) <= self.last_delayed => {
                self.last_broken.insert((from.node, to.node), now);
            }
            Event::Dropped { from, to, why: DropCause::Fault | DropCause::Cut, .. } => {
                self.last_broken.insert((from.node, to.node), now);
            }
            Event::FaultBegan { index, kind, nodes } => {
                let disturbance = match kind {
                    // A partition counts by the messages that it drops. The other two must do no harm.
                    "partition" | "duplication" | "clock_step" => return,
                    "delay" | "hold" | "clog" | "withheld-replies" | "slow" | "throttle"
                    | "clock_rate" => Disturbance::Timing,
                    _ => Disturbance::Other,
                };
                self.lasting.insert(index, (disturbance, nodes));
                self.hit_nodes = self.hit_nodes.union(nodes);
            }
            Event::FaultEnded { index, .. } => {
                let Some((disturbance, nodes)) = self.lasting.remove(&index) else { return };
                self.last_disturbed.extend(nodes.iter().map(|node| ((node, disturbance), now)));
                if disturbance == Disturbance::Timing {
                    self.last_delayed = self.last_sent;
                }
            }
            Event::Notified { from, notice: Layers::Upper(Notice::Idle(_)), .. }
                if self.hit_nodes.contains(from.node) =>
            {
                self.awaited_exits
                    .extend([PROXY, LIBRARY].map(|part| (ProcessId { part, ..from }, now)));
            }
            Event::ToldExit { process, exited: part, .. }
                if self.hit_nodes.contains(process.node) =>
            {
                let killed_at = self.awaited_exits.remove(&ProcessId { part, ..process });
                if killed_at != Some(now) {
                    self.last_disturbed.insert((process.node, Disturbance::Other), now);
                }
            }
            // Services routinely end and launch their proxies. That is no fault.
            Event::Crashed { why: CrashCause::Killed, .. } => {}
            Event::Booted { process, .. } if process.part != MANAGER => {}
            Event::Halted { process, .. } | Event::Booted { process, .. }
                if !self.hit_nodes.contains(process.node) => {}
            Event::Crashed { process, .. }
            | Event::Halted { process, .. }
            | Event::Booted { process, .. }
            | Event::Paused { process }
            | Event::Resumed { process } => {
                let disturbance =
                    if process.part == MANAGER { Disturbance::Service } else { Disturbance::Other };
                self.last_disturbed.insert((process.node, disturbance), now);
            }
            _ => {}
        }
    }

    fn is_disturbed(&self, node: NodeId, disturbance: Disturbance, since: TrueTime) -> bool {
        self.last_disturbed.get(&(node, disturbance)) >= Some(&since)
            || self.lasting.values().any(|(way, nodes)| *way == disturbance && nodes.contains(node))
    }

    /// Returns true if the service of `node` has stopped or continued since this time.
    pub(crate) fn has_service_changed(&self, node: NodeId, since: TrueTime) -> bool {
        self.is_disturbed(node, Disturbance::Service, since)
    }

    /// Returns true if the service of `node` is down or paused after a fault.
    pub(crate) fn is_away(&self, node: NodeId, view: View<'_, Process>) -> bool {
        let service = ProcessId::main(node);
        self.hit_nodes.contains(node) && (!view.is_up(service) || view.is_paused(service))
    }

    /// Returns true if a fault since this time may have kept the heartbeats of `node` from `listener`.
    pub(crate) fn explain_silence(
        &self,
        node: NodeId,
        listener: NodeId,
        since: TrueTime,
        view: View<'_, Process>,
    ) -> bool {
        self.is_away(node, view)
            || self.has_service_changed(node, since)
            || self.last_broken.get(&(node, listener)) >= Some(&since)
            || self.is_disturbed(node, Disturbance::Timing, since)
            || self.is_disturbed(listener, Disturbance::Timing, since)
    }

    /// Returns true if any fault since this time has hit one of these nodes, or a link between two of them.
    pub(crate) fn have_hit(&self, nodes: NodeSet, since: TrueTime) -> bool {
        let mut disturbed = self.last_disturbed.iter();
        let mut broken = self.last_broken.iter().filter(|(_, at)| **at >= since);
        self.lasting.values().any(|(_, hit)| !hit.intersection(nodes).is_empty())
            || self.awaited_exits.keys().any(|process| nodes.contains(process.node))
            || disturbed.any(|((node, _), at)| nodes.contains(*node) && *at >= since)
            || broken.any(|((from, to), _)| nodes.contains(*from) && nodes.contains(*to))
    }
}

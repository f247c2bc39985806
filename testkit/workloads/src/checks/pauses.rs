//! The pauses of client programs. After a pause, a client gets as much time again to report what it has missed.

use interregnum_sim::prelude::*;
use std::collections::BTreeMap;

#[derive(Default)]
pub(super) struct Pauses {
    paused_since: BTreeMap<NodeId, TrueTime>,
    catches_up_until: BTreeMap<NodeId, TrueTime>,
}

impl Pauses {
    pub(super) fn follow<M: Machine>(&mut self, event: &Event<'_, M>, now: TrueTime) {
        match *event {
            Event::Paused { process } => _ = self.paused_since.insert(process.node, now),
            Event::Resumed { process } => {
                let since = self.paused_since.remove(&process.node).unwrap_or(now);
                let until = self.catches_up_until.entry(process.node).or_insert(now);
                *until = now.max(*until).after(now.since(since));
            }
            Event::Crashed { process, .. } | Event::Halted { process, .. } => {
                self.paused_since.remove(&process.node);
                self.catches_up_until.remove(&process.node);
            }
            _ => {}
        }
    }

    pub(super) fn is_catching_up(&self, node: NodeId, now: TrueTime) -> bool {
        self.catches_up_until.get(&node).is_some_and(|until| now < *until)
    }

    pub(super) fn hold_up(&self, node: NodeId, now: TrueTime) -> bool {
        self.paused_since.contains_key(&node) || self.is_catching_up(node, now)
    }
}

//! Checks FS26: the ranks of a lost node are treated as the settings say.
//!
//! The evidence is the members of each epoch according to durable records.

use crate::recovery::process::Process;
use crate::recovery::properties::FS26;
use crate::recovery::settings::OnLoss;
use interregnum_core::recovery::{Epoch, Record, Roster};
use interregnum_sim::prelude::*;

#[derive(Clone, Debug)]
pub(crate) struct AssignmentCheck {
    on_loss: OnLoss,
    /// The members of the latest epoch.
    latest: Roster,
}

impl AssignmentCheck {
    pub(crate) fn new(on_loss: OnLoss) -> Self {
        Self { on_loss, latest: Roster::default() }
    }

    /// Returns the mistake in the ranks of the next epoch, if there is one.
    fn mistake(&self, next: &Roster) -> Option<&'static str> {
        let nodes = |roster: &Roster| -> Vec<NodeId> {
            roster.ranks.iter().map(|member| member.node).collect()
        };
        let share = |node: NodeId| next.ranks_of(node).count();
        let shares = || next.working_nodes().iter().map(share).collect::<Vec<_>>();
        match self.on_loss {
            OnLoss::Spares => {
                shares().iter().any(|share| *share > 1).then_some("a node has several ranks")
            }
            // Until an epoch has run, there is no node to wait for.
            OnLoss::Wait => {
                let has_run = next.stable.ran > Epoch::default();
                let has_changed = nodes(next) != nodes(&self.latest);
                (has_run && has_changed).then_some("the job has not waited for a node")
            }
            OnLoss::Shrink => {
                let shares = shares();
                let has_spares = !next.spares.is_empty();
                let least = shares.iter().min();
                let most = shares.iter().max();
                let is_even = most <= least.map(|least| least + 1).as_ref();
                let is_right = is_even && !(has_spares && most > Some(&1));
                (!is_right).then_some("the ranks are not spread evenly over all nodes")
            }
        }
    }
}

impl CheckRule<Process> for AssignmentCheck {
    const PROPERTIES: &[Property] = &[FS26];
    const EVENTS: EventKinds = EventKinds::of(&[EventKind::Durable]);

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, judge: &mut Judge) {
        let Event::Durable { node, record: Layers::Upper(Record::Roster(next)), .. } = event else {
            return;
        };
        if next.epoch <= self.latest.epoch {
            return;
        }
        if !self.latest.ranks.is_empty() {
            judge.exercised(&FS26);
            if let Some(mistake) = self.mistake(next) {
                let summary = format!("{} begins, and {mistake}", next.epoch);
                let why = format!("records the members of {}", next.epoch);
                judge.fail(Failure::new(&FS26, summary).because(view.now(), *node, why));
            }
        }
        self.latest = next.clone();
    }
}

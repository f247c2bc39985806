//! Checks F1: stores refuse the late actions of a former leader.

use crate::leadership::process::Process;
use crate::leadership::properties::F1;
use interregnum_core::leadership::{Epoch, Message, RoleId};
use interregnum_sim::check::CopyableRule;
use interregnum_sim::prelude::*;
use litemap::LiteMap;

#[derive(Clone, Debug, Default)]
pub(crate) struct StoreCheck {
    /// The highest epoch of each role in which a store accepted an action, with the time and that store.
    highest_accepted: LiteMap<RoleId, (Epoch, TrueTime, ProcessId)>,
    accepted_count: u64,
    refused_count: u64,
}

impl CopyableRule<Process> for StoreCheck {
    fn fold(&self, _: View<'_, Process>, into: &mut FingerprintHasher) {
        for (role, (epoch, ..)) in self.highest_accepted.iter() {
            (*role, *epoch).fold(into);
        }
    }
}

impl CheckRule<Process> for StoreCheck {
    const PROPERTIES: &[Property] = &[F1];
    const EVENTS: EventKinds = EventKinds::of(&[EventKind::Sent]);

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, judge: &mut Judge) {
        let Event::Sent {
            from,
            to,
            message: Layers::Upper(Message::Acted { role, epoch, accepted, .. }),
            ..
        } = *event
        else {
            return;
        };
        if !accepted {
            self.refused_count += 1;
            return;
        }
        self.accepted_count += 1;
        let now = view.now();
        let (highest, accepted_at, earlier_store) =
            *self.highest_accepted.entry(*role).or_insert((*epoch, now, from));
        if *epoch == highest {
            return judge.checked(&F1);
        }
        judge.exercised(&F1);
        if *epoch > highest {
            self.highest_accepted.insert(*role, (*epoch, now, from));
            return;
        }
        let summary = format!(
            "the store {from} accepts an action of {to} in {role} in {epoch}, after one in {highest}"
        );
        let failure = Failure::new(&F1, summary)
            .because(
                accepted_at,
                earlier_store.node,
                format!("{earlier_store} accepted an action in {highest}"),
            )
            .because(now, from.node, format!("{from} accepts one in {epoch}"));
        judge.fail(failure);
    }

    fn counts(&self) -> Vec<(&'static str, u64)> {
        vec![("acted", self.accepted_count), ("refused", self.refused_count)]
    }
}

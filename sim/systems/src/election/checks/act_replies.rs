//! Checks F4: a client is told that it acted only after the resource has accepted its act. The evidence is the
//! resource's answers.

use crate::election::process::Process;
use crate::election::properties::F4;
use interregnum_core::election::{Call, DecreeService, Message, Reply};
use interregnum_sim::check::{CopyableRule, RecentCalls};
use interregnum_sim::prelude::*;

/// The check of F4. It follows each act from the client to the resource and back.
#[derive(Clone, Debug)]
pub(crate) struct ActReplyCheck {
    resource: ProcessId,
    /// The calls to act that the resource has not accepted yet: the node asked, and the time.
    open_calls: RecentCalls<(NodeId, TrueTime)>,
}

impl ActReplyCheck {
    pub(crate) const fn new(resource: ProcessId) -> Self {
        Self { resource, open_calls: RecentCalls::new() }
    }

    /// Judges a reply that an act took effect. The call is still open if the resource has not accepted the act.
    fn on_acted(&mut self, node: NodeId, id: CallId, judge: &mut Judge) {
        judge.exercised(&F4);
        if let Some((asked_node, asked_at)) = self.open_calls.remove(id) {
            let summary =
                "a client is told that it acted, although the resource has not accepted its act";
            let failure =
                Failure::new(&F4, summary).because(asked_at, asked_node, "is asked to act");
            judge.fail(failure.because(judge.now(), node, "tells the client that it acted"));
        }
    }
}

impl<D: DecreeService> CopyableRule<Process<D>> for ActReplyCheck {
    fn fold(&self, _: View<'_, Process<D>>, into: &mut FingerprintHasher) {
        self.open_calls.ids().count().fold(into);
        for id in self.open_calls.ids() {
            id.fold(into);
        }
    }
}

impl<D: DecreeService> CheckRule<Process<D>> for ActReplyCheck {
    const PROPERTIES: &[Property] = &[F4];
    const EVENTS: EventKinds = {
        use EventKind::*;
        EventKinds::of(&[Called, Sent, Replied, Crashed, Halted])
    };

    fn observe(
        &mut self,
        event: &Event<'_, Process<D>>,
        view: View<'_, Process<D>>,
        judge: &mut Judge,
    ) {
        let now = view.now();
        match *event {
            Event::Called { process, id, call: Layers::Upper(Call::Act) } => {
                self.open_calls.insert(id, (process.node, now));
            }
            Event::Sent {
                from,
                message: Layers::Upper(Message::Acted { call, accepted: true, .. }),
                ..
            } if from == self.resource => {
                self.open_calls.remove(*call);
            }
            Event::Replied { process, id, reply: Layers::Upper(Reply::Acted { .. }) } => {
                self.on_acted(process.node, id, judge);
            }
            Event::Replied { id, .. } => {
                self.open_calls.remove(id);
            }
            Event::Crashed { process, .. } | Event::Halted { process, .. }
                if process != self.resource =>
            {
                self.open_calls.retain(|(node, _)| *node != process.node);
            }
            _ => {}
        }
    }
}

//! K6: a client gets the decision of the instance that it asked for.

use crate::disk_paxos::properties::K6;
use interregnum_core::OpaqueValue;
use interregnum_core::disk_paxos::{Call, InstanceNumber, Reply, SlotReuse};
use interregnum_sim::prelude::*;
use litemap::LiteMap;

#[derive(Clone, Copy, Debug)]
struct OpenCall {
    process: ProcessId,
    /// The instance for which the client made a proposal. `None` if it asked for the latest decision.
    proposed_for: Option<InstanceNumber>,
}

/// Judges whether each reply is about what the client asked for.
#[derive(Clone, Debug, StableHash)]
pub(crate) struct CallCheck {
    #[stable_hash(skip)]
    reuse: SlotReuse,
    /// The identifier of a call determines the rest in a search, so it need not tell states apart.
    #[stable_hash(skip)]
    open_calls: LiteMap<CallId, OpenCall>,
    /// The highest instance for which a processor has received a proposal.
    #[stable_hash(skip)]
    newest: InstanceNumber,
}

impl CallCheck {
    pub(crate) const fn new(reuse: SlotReuse) -> Self {
        Self { reuse, open_calls: LiteMap::new_vec(), newest: InstanceNumber(0) }
    }
}

impl<V, M> CheckRule<M> for CallCheck
where
    V: OpaqueValue,
    M: Machine<Call = Call<V>, Reply = Reply<V>>,
{
    const PROPERTIES: &[Property] = &[K6];
    const EVENTS: EventKinds = EventKinds::of(&[
        EventKind::Called,
        EventKind::Replied,
        EventKind::Crashed,
        EventKind::Halted,
    ]);

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, judge: &mut Judge) {
        match *event {
            Event::Called { process, id, call } => {
                let proposed_for = match call {
                    Call::Propose { number, .. } => Some(*number),
                    Call::Latest => None,
                };
                self.newest = self.newest.max(proposed_for.unwrap_or_default());
                self.open_calls.insert(id, OpenCall { process, proposed_for });
            }
            Event::Replied { id, reply, .. } => {
                let Some(call) = self.open_calls.remove(&id) else { return };
                let is_fitting = match (reply, call.proposed_for) {
                    (Reply::Decided(decision), Some(number)) => decision.number == number,
                    (Reply::Latest(_), None) => true,
                    (Reply::Latest(_), Some(number)) => self.reuse.is_retired(number, self.newest),
                    (Reply::Decided(_), None) => false,
                };
                judge.exercised(&K6);
                if !is_fitting {
                    let asked = match call.proposed_for {
                        Some(number) => format!("proposes a value for {number}"),
                        None => "asks for the latest decision".to_owned(),
                    };
                    let summary = format!("a client {asked}, and gets another answer");
                    let answer = format!("answers {reply:?}");
                    let failure = Failure::new(&K6, summary);
                    judge.fail(failure.because(view.now(), call.process.node, answer));
                }
            }
            Event::Crashed { process, .. } | Event::Halted { process, .. } => {
                self.open_calls.retain(|_, call| call.process != process);
            }
            _ => {}
        }
    }
}

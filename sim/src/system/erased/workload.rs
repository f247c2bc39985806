//! Lets clients make calls and read replies in their own types.

use crate::cluster::event::Client;
use crate::system::{ClientAction, ClientContext, Workload};
use interregnum_core::mixed::{AnyMachine, Erased};
use interregnum_core::{CallId, Machine, NodeSet};

/// Adapts clients for a cluster whose nodes run `M` inside an [`AnyMachine`].
#[must_use]
pub fn erase_workload<M: Machine>(workload: Box<dyn Workload<M>>) -> Box<dyn Workload<AnyMachine>> {
    Box::new(TypedWorkload { workload, actions: Vec::new() })
}

struct TypedWorkload<M: Machine> {
    workload: Box<dyn Workload<M>>,
    /// Empty between two events. It is kept for its memory.
    actions: Vec<ClientAction<M>>,
}

// A default method would silently take the place of the workload's own.
#[deny(clippy::missing_trait_methods)]
impl<M: Machine> Workload<AnyMachine> for TypedWorkload<M> {
    fn clients(&self) -> u32 {
        self.workload.clients()
    }

    fn begin(&mut self, context: &mut ClientContext<'_, AnyMachine>) {
        context.with_typed(&mut self.actions, |context| self.workload.begin(context));
    }

    fn on_wake(&mut self, client: Client, context: &mut ClientContext<'_, AnyMachine>) {
        context.with_typed(&mut self.actions, |context| self.workload.on_wake(client, context));
    }

    fn on_answer(
        &mut self,
        client: Client,
        id: CallId,
        reply: &Erased,
        context: &mut ClientContext<'_, AnyMachine>,
    ) {
        context.with_typed(&mut self.actions, |context| {
            self.workload.on_answer(client, id, reply.typed(), context)
        });
    }

    fn on_healed(&mut self, nodes: NodeSet) {
        self.workload.on_healed(nodes);
    }

    fn on_calm(&mut self, context: &mut ClientContext<'_, AnyMachine>) {
        context.with_typed(&mut self.actions, |context| self.workload.on_calm(context));
    }

    fn can_stop_writing(&self) -> bool {
        self.workload.can_stop_writing()
    }

    fn on_wake_to_read(&mut self, client: Client, context: &mut ClientContext<'_, AnyMachine>) {
        context.with_typed(&mut self.actions, |context| {
            self.workload.on_wake_to_read(client, context)
        });
    }
}

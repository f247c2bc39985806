//! Lets an operating system and its kernels handle messages in their own type.

use crate::cluster::{Kernels, OperatingSystem, WireSize};
use crate::scenario::SocketFault;
use interregnum_core::mixed::Erased;
use interregnum_core::{Life, LocalTime, MachineData, NodeId};
use std::sync::Arc;

/// Adapts an operating system for a cluster whose messages are values of `T` inside an [`Erased`].
pub fn erase_operating_system<T: MachineData>(
    system: Box<dyn OperatingSystem<T>>,
) -> Arc<dyn OperatingSystem<Erased>> {
    Arc::new(TypedSystem(system))
}

#[derive(Debug)]
struct TypedSystem<T>(Box<dyn OperatingSystem<T>>);

// A default method would silently take the place of the system's own.
#[deny(clippy::missing_trait_methods)]
impl<T: MachineData> OperatingSystem<Erased> for TypedSystem<T> {
    fn exit_notice(&self, life: Life) -> Erased {
        Erased::new(self.0.exit_notice(life))
    }

    fn refusal(&self, message: &Erased) -> Option<Erased> {
        self.0.refusal(message.typed()).map(Erased::new)
    }

    fn is_packet(&self, message: &Erased) -> bool {
        self.0.is_packet(message.typed())
    }

    fn has_new_data(&self, message: &Erased) -> bool {
        self.0.has_new_data(message.typed())
    }

    fn wire_size(&self, message: &Erased) -> Option<WireSize> {
        self.0.wire_size(message.typed())
    }

    fn kernels(&self) -> Option<&dyn Kernels<Erased>> {
        self.0.kernels()?;
        Some(self)
    }

    fn socket_faults(&self) -> &'static [SocketFault] {
        self.0.socket_faults()
    }

    fn set_shared_values(&self, seed: u64, rehearse: &(dyn Fn() + Sync)) {
        self.0.set_shared_values(seed, rehearse);
    }

    fn isolate(&self, seed: u64, rehearse: &(dyn Fn() + Sync), run: &mut (dyn FnMut() + Send)) {
        self.0.isolate(seed, rehearse, run);
    }
}

impl<T: MachineData> Kernels<Erased> for TypedSystem<T> {
    fn take_back(&self, node: NodeId, to: NodeId, message: Erased) {
        if let Some(kernels) = self.0.kernels() {
            kernels.take_back(node, to, message.into_typed());
        }
    }

    fn step(
        &self,
        node: NodeId,
        now: LocalTime,
        from: NodeId,
        message: &Erased,
        outbox: &mut Vec<(NodeId, Erased)>,
    ) -> Option<LocalTime> {
        let mut typed = Vec::new();
        let next = self.0.kernels()?.step(node, now, from, message.typed(), &mut typed);
        for (to, message) in typed {
            outbox.push((to, Erased::new(message)));
        }
        next
    }

    fn lose_power(&self, node: NodeId) {
        if let Some(kernels) = self.0.kernels() {
            kernels.lose_power(node);
        }
    }
}

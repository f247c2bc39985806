//! The connections of a node outlive a crash of its program. They wait here until the next life takes them over.

use crate::packet::{Content, Packet};
use interregnum_core::{Life, LocalTime, NodeId};
use interregnum_linux::{Hosts, Network};
use interregnum_sim::cluster::Kernels;
use std::cell::RefCell;
use std::collections::BTreeMap;

thread_local! {
    /// Each run has a thread of its own.
    static KERNELS: RefCell<BTreeMap<NodeId, Kernel>> = const { RefCell::new(BTreeMap::new()) };
}

#[derive(Default)]
struct Kernel {
    /// `None` until the machine of the crashed life is dropped.
    net: Option<Network>,
    /// The packets of the last step that came after the crash, with their receivers.
    unsent: Vec<(NodeId, interregnum_linux::Packet)>,
    /// The time of the next step that the kernel has asked for.
    armed: Option<LocalTime>,
}

impl Kernel {
    /// Returns the network at this time, with all sockets closed.
    fn net_at(&mut self, now: LocalTime) -> Option<&mut Network> {
        let net = self.net.as_mut()?;
        net.set_time(now);
        for (to, packet) in self.unsent.drain(..) {
            net.take_back(to, &packet);
        }
        net.end_process();
        Some(net)
    }
}

fn with_kernel<T>(node: NodeId, work: impl FnOnce(&mut Kernel) -> T) -> T {
    KERNELS.with_borrow_mut(|kernels| work(kernels.entry(node).or_default()))
}

/// Keeps a copy of the network of a life that ends. The original stays with the destructors of that life.
pub(crate) fn keep(net: &Network) {
    with_kernel(net.hosts.own, |kernel| kernel.net = Some(net.clone()));
}

/// Returns the network for a life that begins now.
pub(crate) fn network_for(hosts: Hosts, life: Life, now: LocalTime) -> Network {
    let mut kernel = with_kernel(hosts.own, std::mem::take);
    kernel.net_at(now);
    let mut net = kernel.net.unwrap_or_else(|| Network::new(hosts.clone(), life));
    net.begin_life(hosts, life);
    net.set_time(now);
    net
}

/// The kernels of the run in the present thread.
pub(crate) struct KernelsOfRun;

impl Kernels<Packet> for KernelsOfRun {
    fn take_back(&self, node: NodeId, to: NodeId, message: Packet) {
        if let Content::Ip(packet) = message.0 {
            with_kernel(node, |kernel| kernel.unsent.push((to, packet)));
        }
    }

    fn step(
        &self,
        node: NodeId,
        now: LocalTime,
        from: NodeId,
        message: &Packet,
        outbox: &mut Vec<(NodeId, Packet)>,
    ) -> Option<LocalTime> {
        with_kernel(node, |kernel| {
            if matches!(message.0, Content::Exited) {
                kernel.armed = None;
            }
            let net = kernel.net_at(now)?;
            match &message.0 {
                Content::Ip(packet) => net.receive_packet(from, packet),
                Content::Exited => net.on_timer(),
                Content::Request(..) | Content::Response(..) | Content::Store(_) => {}
            }
            for (to, packet) in net.take_packets() {
                outbox.push((to, Packet(Content::Ip(packet))));
            }
            // A node that is down has no steps in which notes could be shown.
            drop(net.take_notes());
            let next = net.next_timer()?;
            if kernel.armed.is_some_and(|armed| armed <= next) {
                return None;
            }
            kernel.armed = Some(next);
            kernel.armed
        })
    }

    fn lose_power(&self, node: NodeId) {
        with_kernel(node, |kernel| *kernel = Kernel::default());
    }
}

//! The connections and the page cache of a node outlive a crash of its program. They wait here until the next life takes them
//! over.

use crate::{Hosts, Message, Network, Packet};
use interregnum_core::{Contains, Life, LocalTime, NodeId};
use interregnum_sim::cluster::Kernels;
use std::any::Any;
use std::cell::RefCell;
use std::collections::BTreeMap;

thread_local! {
    /// Each run has a thread of its own.
    static COMPUTERS: RefCell<BTreeMap<NodeId, Computer>> = const { RefCell::new(BTreeMap::new()) };
}

#[derive(Default)]
struct Computer {
    /// `None` until the machine of the crashed life is dropped.
    net: Option<Network>,
    /// The packets of the last step that came after the crash, with their receivers.
    unsent: Vec<(NodeId, Packet)>,
    /// The time of the next step that the kernel has asked for.
    armed: Option<LocalTime>,
    /// The state that the kernel keeps besides the network, such as its page cache. Only that kernel knows the type.
    leftovers: Option<Box<dyn Any>>,
}

impl Computer {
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

fn with_computer<T>(node: NodeId, work: impl FnOnce(&mut Computer) -> T) -> T {
    COMPUTERS.with_borrow_mut(|computers| work(computers.entry(node).or_default()))
}

/// The kernels of all nodes of the run in the present thread, while their programs are down.
#[derive(Clone, Copy, Debug)]
pub struct Computers;

impl Computers {
    /// Keeps a copy of the network of a life that ends. The original stays with the destructors of that life.
    pub fn keep_network(net: &Network) {
        with_computer(net.hosts.own, |computer| computer.net = Some(net.clone()));
    }

    /// Returns the network for a life that begins now.
    #[must_use]
    pub fn take_network(hosts: Hosts, life: Life, now: LocalTime) -> Network {
        let kept = with_computer(hosts.own, |computer| {
            computer.net_at(now);
            computer.unsent.clear();
            computer.armed = None;
            computer.net.take()
        });
        let mut net = kept.unwrap_or_else(|| Network::new(hosts.clone(), life));
        net.begin_life(hosts, life);
        net.set_time(now);
        net
    }

    /// Lends the state that the kernel of a node keeps besides the network. A power failure resets it to its default.
    ///
    /// # Panics
    ///
    /// Panics if the node has a state of another type.
    pub fn with_leftovers<L: Any + Default, T>(node: NodeId, work: impl FnOnce(&mut L) -> T) -> T {
        with_computer(node, |computer| {
            let leftovers = computer.leftovers.get_or_insert_with(|| Box::new(L::default()));
            work(leftovers.downcast_mut().expect("a node has only one kind of kernel"))
        })
    }

    /// Removes and returns the state that [`Self::with_leftovers`] lends.
    #[must_use]
    pub fn take_leftovers<L: Any + Default>(node: NodeId) -> L {
        Self::with_leftovers(node, std::mem::take)
    }
}

impl<M: Contains<Message>> Kernels<M> for Computers {
    fn take_back(&self, node: NodeId, to: NodeId, message: M) {
        if let Ok(Message::Ip(packet)) = message.into_lower() {
            with_computer(node, |computer| computer.unsent.push((to, packet)));
        }
    }

    fn step(
        &self,
        node: NodeId,
        now: LocalTime,
        from: NodeId,
        message: &M,
        outbox: &mut Vec<(NodeId, M)>,
    ) -> Option<LocalTime> {
        let message = message.as_lower();
        with_computer(node, |computer| {
            if matches!(message, Some(Message::Exited)) {
                computer.armed = None;
            }
            let net = computer.net_at(now)?;
            match message {
                Some(Message::Ip(packet)) => net.receive_packet(from, packet),
                Some(Message::Exited) => net.on_timer(),
                Some(Message::Sigterm | Message::Command(_)) | None => {}
            }
            for (to, packet) in net.take_packets() {
                outbox.push((to, M::lower(Message::Ip(packet))));
            }
            // A node that is down has no steps in which notes could be shown.
            drop(net.take_notes());
            let next = net.next_timer()?;
            if computer.armed.is_some_and(|armed| armed <= next) {
                return None;
            }
            computer.armed = Some(next);
            computer.armed
        })
    }

    fn lose_power(&self, node: NodeId) {
        with_computer(node, |computer| *computer = Computer::default());
    }
}

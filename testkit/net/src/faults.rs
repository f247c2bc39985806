//! The faults that a program meets besides late and lost packets: reset connections, new addresses, `accept` without
//! descriptors, and look-ups without a name server.
//!
//! A program runs without the context of its machine. So the machine begins each step with [`Network::foresee_faults`], and ends
//! it with [`Network::report_faults`]. It shows each arriving packet to [`Network::resets_connection`] first.

use crate::Network;
use crate::packet::{Content, Packet, Segment};
use crate::tcp::Phase;
use interregnum_core::{Context, LocalTime, Machine, NodeId, Preview, ProcessId, Span};
use interregnum_sim::cluster::NO_NAME_SERVER;
use interregnum_sim::scenario::SocketFault;
use libc::{EAGAIN, EMFILE, c_int};
use std::collections::BTreeSet;
use std::net::IpAddr;

/// The time that a loop of failing calls of `accept` takes for one turn.
const ACCEPT_RETRY_TIME: Span = Span::millis(10);

/// The faults of the present step, and what the program has seen of them.
#[derive(Clone, Default)]
pub(crate) struct Faults {
    is_cut_off: bool,
    /// True if a look-up has failed since the last report to the simulator.
    has_failed_look_up: bool,
    lacks_descriptors: bool,
    /// True if the program has called `accept` since the last report to the simulator.
    has_called_accept: bool,
    /// The listeners at which `accept` has failed in this step.
    failed_listeners: BTreeSet<c_int>,
    /// The listeners that get a new edge at `retry_at`.
    retrying_listeners: BTreeSet<c_int>,
    pub(crate) retry_at: Option<LocalTime>,
}

impl Network {
    /// Learns the addresses of all nodes, and the faults that the program would meet in the step that begins.
    pub fn foresee_faults(&mut self, preview: &Preview) {
        let own = self.hosts.own;
        let known_address = self.hosts.address_of(own);
        self.hosts.address_changes = preview.address_changes;
        let address = self.hosts.address_of(own);
        if address != known_address {
            self.wire.notes.push(format!("its address is {address}"));
        }
        self.wire.tells_activities = preview.tells_activities;
        self.faults.is_cut_off = preview.is_cut_off;
        self.faults.lacks_descriptors = preview.lacks_descriptors;
        self.faults.failed_listeners.clear();
    }

    /// Asks the simulator for the faults that the program has met, so that their effects count.
    pub fn report_faults<M: Machine>(&mut self, cx: &mut Context<'_, M>) {
        if std::mem::take(&mut self.faults.has_called_accept) {
            cx.has_fault(SocketFault::NoDescriptors.class(), cx.me());
        }
        if std::mem::take(&mut self.faults.has_failed_look_up) {
            cx.has_fault(NO_NAME_SERVER, cx.me());
        }
    }

    /// Resets the connection of a packet that arrives, if a fault says so. Returns true if it has. The packet is then lost, and
    /// must not be passed to [`Self::receive_packet`].
    pub fn resets_connection<M: Machine>(
        &mut self,
        from: NodeId,
        packet: &Packet,
        cx: &mut Context<'_, M>,
    ) -> bool {
        let Content::Tcp(Segment::Data { from: peer, to: id, .. }) = packet.content else {
            return false;
        };
        let Some(tracked) = self.connections.get(&id) else { return false };
        if tracked.connection.phase != Phase::Open || tracked.connection.peer != Some(peer) {
            return false;
        }
        if !cx.has_fault(SocketFault::TcpReset.class(), ProcessId::main(from)) {
            return false;
        }
        self.wire.notes.push(format!("the network resets its connection {:?}", packet.route));
        self.with_connection(id, |connection, _| connection.take_reset());
        if let Some(reset) = packet.refusal() {
            self.wire.outbox.push((from, reset));
        }
        true
    }

    /// Returns the addresses that a name or a numeric address stands for. Returns `None` if no name server can be reached,
    /// which is `EAI_AGAIN`.
    ///
    /// # Errors
    ///
    /// As for [`Hosts::nodes_named`](crate::Hosts::nodes_named).
    pub fn look_up(&mut self, name: &str) -> Result<Option<Vec<IpAddr>>, String> {
        let addresses = self.hosts.addresses_of(name)?;
        let faults = &mut self.faults;
        if !faults.is_cut_off || !self.hosts.needs_name_server(name) {
            return Ok(Some(addresses));
        }
        faults.has_failed_look_up = true;
        self.wire.notes.push(format!("its look-up of `{name}` fails, because it is cut off"));
        Ok(None)
    }

    /// Fails if a fault leaves no descriptor for `accept`. As on Linux, a connection then stays in the queue.
    ///
    /// Time stands still in a step, so a program that repeats the call at once would never see the end of the fault. Its
    /// second call in a step finds no connection instead, and the listener gets a new edge a little later.
    pub(crate) fn require_descriptor(&mut self, listener: c_int) -> Result<(), c_int> {
        let faults = &mut self.faults;
        faults.has_called_accept = true;
        if !faults.lacks_descriptors {
            return Ok(());
        }
        if faults.failed_listeners.insert(listener) {
            self.wire.notes.push("its `accept` finds no free descriptor".to_owned());
            return Err(EMFILE);
        }
        faults.retrying_listeners.insert(listener);
        faults.retry_at.get_or_insert(self.wire.now.after(ACCEPT_RETRY_TIME));
        Err(EAGAIN)
    }

    pub(crate) fn wake_retrying_listeners(&mut self) {
        if self.faults.retry_at.is_some_and(|at| at <= self.wire.now) {
            self.faults.retry_at = None;
            self.changed.extend(std::mem::take(&mut self.faults.retrying_listeners));
        }
    }

    /// Removes the packets from and to addresses that their nodes have given up. The sender drops them, because the receiver
    /// may be down, and would then refuse them.
    pub(crate) fn drop_packets_of_old_addresses(&mut self) {
        self.wire.outbox.retain(|(node, packet)| {
            let to = packet.route.to.ip();
            if self.hosts.is_old_address(packet.route.from.ip()) {
                return false;
            }
            if self.hosts.is_old_address(to) {
                self.wire
                    .notes
                    .push(format!("it sends in vain to {to}, the old address of {node}"));
                return false;
            }
            true
        });
    }

    /// Returns true if a packet was sent before the own node changed its address, and so is lost.
    pub(crate) fn misses_address(&mut self, packet: &Packet) -> bool {
        let to = packet.route.to.ip();
        let is_missed = self.hosts.is_old_address(to);
        if is_missed {
            self.wire.notes.push(format!("it misses a packet for its old address {to}"));
        }
        is_missed
    }
}

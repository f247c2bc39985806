//! The names, addresses and interfaces of nodes.

use interregnum_core::{AddressChanges, NodeId, NodeSet};
use interregnum_sim::scenario::suggest_name;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The nodes of a cluster, as one of them knows them.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Hosts {
    /// The node that asks.
    pub own: NodeId,
    /// All nodes.
    pub all: NodeSet,
    /// The names of the kinds of nodes, and their nodes.
    pub kinds: Vec<(&'static str, NodeSet)>,
    pub(crate) address_changes: AddressChanges,
}

/// An address of a network interface.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Interface {
    /// The name of the interface, such as `eth0`.
    pub name: &'static str,
    /// The number of the interface, from 1.
    pub index: u32,
    /// The address.
    pub address: IpAddr,
    /// The mask of the address's network.
    pub mask: IpAddr,
}

impl Hosts {
    /// Describes a cluster for the node `own`.
    #[must_use]
    pub fn new(own: NodeId, all: NodeSet, kinds: Vec<(&'static str, NodeSet)>) -> Self {
        Self { own, all, kinds, address_changes: AddressChanges::default() }
    }

    /// Returns the host name of the own node, such as `n2`.
    #[must_use]
    pub fn own_name(&self) -> String {
        self.own.to_string()
    }

    /// Returns the addresses of the own node, in the order of `getifaddrs`. All nodes are in one network, which has no
    /// broadcast and no multicast.
    #[must_use]
    pub fn interfaces(&self) -> [Interface; 3] {
        let loopback = Interface {
            name: "lo",
            index: 1,
            address: Ipv4Addr::LOCALHOST.into(),
            mask: Ipv4Addr::new(255, 0, 0, 0).into(),
        };
        let ethernet = Interface {
            name: "eth0",
            index: 2,
            address: self.address_of(self.own),
            mask: Ipv4Addr::new(255, 255, 0, 0).into(),
        };
        let loopback_v6 = Interface {
            address: Ipv6Addr::LOCALHOST.into(),
            mask: Ipv6Addr::from_bits(u128::MAX).into(),
            ..loopback
        };
        [loopback, ethernet, loopback_v6]
    }

    /// Returns the address at which other nodes reach a node now. Node 2 begins with 10.0.2.1, and its next one is 10.0.2.2.
    #[must_use]
    pub fn address_of(&self, node: NodeId) -> IpAddr {
        Ipv4Addr::new(10, 0, node.0, 1 + self.address_changes.of(node)).into()
    }

    /// Returns the node that has this address, or has had it.
    fn holder_of(&self, ip: IpAddr) -> Option<NodeId> {
        let IpAddr::V4(ip) = ip else { return None };
        let [10, 0, number, last_byte] = ip.octets() else { return None };
        let node = NodeId(number);
        if number >= NodeSet::CAPACITY || !self.all.contains(node) {
            return None;
        }
        let used = 1..=1 + self.address_changes.of(node);
        used.contains(&last_byte).then_some(node)
    }

    /// Returns true if a node has given up this address.
    pub(crate) fn is_old_address(&self, ip: IpAddr) -> bool {
        self.holder_of(ip).is_some_and(|node| self.address_of(node) != ip)
    }

    /// Returns true if a socket of the own node can have this address.
    #[must_use]
    pub fn is_own_address(&self, ip: IpAddr) -> bool {
        ip.is_loopback() || ip.is_unspecified() || ip == self.address_of(self.own)
    }

    /// Returns the node to which packets for this address are sent. Those for an old address are dropped later.
    ///
    /// # Errors
    ///
    /// If no node has the address, returns a text that continues the name of the node.
    pub fn node_at(&self, ip: IpAddr) -> Result<NodeId, String> {
        if self.is_own_address(ip) {
            return Ok(self.own);
        }
        self.holder_of(ip).ok_or_else(|| {
            format!("uses the address {ip}, which no node has. Node 2 has the name `n2` and the address 10.0.2.1")
        })
    }

    /// Returns the address from which the own node sends to `destination`.
    pub(crate) fn source(&self, destination: IpAddr) -> IpAddr {
        match destination {
            IpAddr::V4(ip) if ip.is_loopback() || ip.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
            IpAddr::V4(_) => self.address_of(self.own),
            IpAddr::V6(_) => Ipv6Addr::LOCALHOST.into(),
        }
    }

    /// Returns the nodes that have this name.
    ///
    /// # Errors
    ///
    /// If the name is unknown, returns a text that continues the name of the node.
    pub fn nodes_named(&self, name: &str) -> Result<NodeSet, String> {
        // A final dot only says that the name is complete.
        let name = name.strip_suffix('.').unwrap_or(name);
        let names = self.all_names();
        for (known, nodes) in &names {
            if known.eq_ignore_ascii_case(name) {
                return Ok(*nodes);
            }
        }
        let help = suggest_name(name, "the hosts", names.iter().map(|(known, _)| &**known));
        let help = help.unwrap_or_default();
        Err(format!("looks up the unknown host `{}`; {help}", name.escape_debug()))
    }

    fn all_names(&self) -> Vec<(String, NodeSet)> {
        let mut names = Vec::new();
        for node in self.all.iter() {
            names.push((node.to_string(), NodeSet::from_iter([node])));
        }
        for (kind, nodes) in &self.kinds {
            names.push(((*kind).to_owned(), *nodes));
            for (position, node) in nodes.iter().enumerate() {
                names.push((format!("{kind}-{position}"), NodeSet::from_iter([node])));
            }
        }
        names
    }

    /// Returns the addresses that a name or a numeric address stands for. The error is that of [`Self::nodes_named`].
    pub(crate) fn addresses_of(&self, name: &str) -> Result<Vec<IpAddr>, String> {
        if let Some(ip) = fixed_address(name) {
            return Ok(vec![ip]);
        }
        Ok(self.nodes_named(name)?.iter().map(|node| self.address_of(node)).collect())
    }

    /// Returns true if the name stands for other nodes. A computer knows its own names without asking.
    pub(crate) fn needs_name_server(&self, name: &str) -> bool {
        let own = NodeSet::from_iter([self.own]);
        fixed_address(name).is_none() && self.nodes_named(name) != Ok(own)
    }
}

/// Returns the address of a name that means the same on all computers.
fn fixed_address(name: &str) -> Option<IpAddr> {
    if name.eq_ignore_ascii_case("localhost") {
        return Some(Ipv4Addr::LOCALHOST.into());
    }
    name.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_addresses_of_nodes_have_a_holder() {
        let hosts = Hosts::new(NodeId(0), NodeSet::first(3), Vec::new());
        for number in 0..=u8::MAX {
            let holder = hosts.holder_of(Ipv4Addr::new(10, 0, number, 1).into());
            assert_eq!(holder, (number < 3).then_some(NodeId(number)));
        }
    }
}

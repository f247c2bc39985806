//! The names and addresses of nodes.

use interregnum_core::{NodeId, NodeSet};
use interregnum_sim::scenario::suggest_name;
use std::net::{IpAddr, Ipv4Addr};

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
}

/// Returns the address at which other nodes reach a node.
#[must_use]
pub fn address_of(node: NodeId) -> IpAddr {
    Ipv4Addr::new(10, 0, node.0, 1).into()
}

impl Hosts {
    /// Describes a cluster for the node `own`.
    #[must_use]
    pub const fn new(own: NodeId, all: NodeSet, kinds: Vec<(&'static str, NodeSet)>) -> Self {
        Self { own, all, kinds }
    }

    pub(crate) fn node_at(&self, ip: IpAddr) -> Result<NodeId, String> {
        let own = (ip.is_loopback() || ip.is_unspecified()).then_some(self.own);
        own.or_else(|| self.all.iter().find(|node| address_of(*node) == ip)).ok_or_else(|| {
            format!("uses the address {ip}, which no node has. Node 2 has the name `n2` and the address 10.0.2.1")
        })
    }

    /// Returns the nodes that have this name.
    ///
    /// # Errors
    ///
    /// If the name is unknown, returns a text that continues the name of the node.
    pub fn nodes_named(&self, name: &str) -> Result<NodeSet, String> {
        let alone = |node| NodeSet::from_iter([node]);
        let mut names = Vec::from_iter(self.all.iter().map(|node| (node.to_string(), alone(node))));
        for (kind, nodes) in &self.kinds {
            names.push(((*kind).to_owned(), *nodes));
            names.extend(
                nodes.iter().enumerate().map(|(at, node)| (format!("{kind}-{at}"), alone(node))),
            );
        }
        let found = names.iter().find(|(known, _)| known.eq_ignore_ascii_case(name));
        found.map(|(_, nodes)| *nodes).ok_or_else(|| {
            let help = suggest_name(name, "the hosts", names.iter().map(|(known, _)| &**known));
            format!(
                "looks up the unknown host `{}`; {}",
                name.escape_debug(),
                help.unwrap_or_default()
            )
        })
    }

    /// Returns the addresses that a name or a numeric address stands for.
    ///
    /// # Errors
    ///
    /// As for [`Self::nodes_named`].
    pub fn look_up(&self, name: &str) -> Result<Vec<IpAddr>, String> {
        match name.parse().ok().or((name == "localhost").then_some(Ipv4Addr::LOCALHOST.into())) {
            Some(ip) => Ok(vec![ip]),
            None => Ok(self.nodes_named(name)?.iter().map(address_of).collect()),
        }
    }
}

/// Returns the address from which a node sends to `destination`.
pub(crate) fn source(node: NodeId, destination: IpAddr) -> IpAddr {
    match destination {
        IpAddr::V4(ip) if ip.is_loopback() || ip.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V4(_) => address_of(node),
        IpAddr::V6(_) => std::net::Ipv6Addr::LOCALHOST.into(),
    }
}

//! The field `network` of a scenario, with the delays and the bandwidth between groups of nodes, such as sites.

use crate::{Bandwidth, Bytes, Cluster, Delay, Duration, Ratio};
use interregnum_core::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The network while no fault affects it.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(from = "NetworkInFile", into = "NetworkInFile")]
pub struct Network {
    /// The time that a message travels. If links differ, it covers the delays of all, so timeouts that suit it suit every link.
    pub delay: Delay,
    /// The share of messages that are lost.
    pub loss: Ratio,
    /// The share of messages that are delivered twice.
    pub duplicate: Ratio,
    /// The rate at which each node sends. `None` means no limit.
    pub bandwidth: Option<Bandwidth>,
    /// The size of the messages of some classes.
    pub sizes: BTreeMap<String, Bytes>,
    /// The amount that may wait for one link. `None` means [`Self::DEFAULT_QUEUE`].
    pub queue: Option<Bytes>,
    table: Option<DelayTable>,
}

impl Network {
    /// The amount that may wait for one link, unless `queue` is set. Linux lets about as much wait for an interface.
    pub const DEFAULT_QUEUE: Bytes = Bytes(1_000_000);

    /// The size of a message that neither `sizes` nor its machine states.
    pub const DEFAULT_SIZE: Bytes = Bytes(100);

    /// Returns the entries of `between`.
    #[must_use]
    pub fn between(&self) -> &[GroupDelay] {
        self.table.as_ref().map_or(&[], |table| &table.between)
    }

    /// Returns true if some link has a limited bandwidth without any fault.
    #[must_use]
    pub fn has_bandwidth(&self) -> bool {
        self.bandwidth.is_some() || self.between().iter().any(|links| links.bandwidth.is_some())
    }

    /// Returns the delays of the single links, if they differ. If [`Self::delay`] has been changed, it alone counts.
    #[must_use]
    pub fn delay_table(&self) -> Option<&DelayTable> {
        self.table.as_ref().filter(|table| table.envelope() == self.delay)
    }

    /// Gives links different delays, or removes these differences.
    pub fn set_delay_table(&mut self, table: Option<DelayTable>) {
        self.table = table.filter(|table| !table.between.is_empty());
        if let Some(table) = &self.table {
            self.delay = table.envelope();
        }
    }
}

impl Default for Network {
    fn default() -> Self {
        let millis = |ms| Duration(Span::millis(ms));
        let delay = Delay { min: millis(1), mean: millis(4), max: None };
        Self {
            delay,
            loss: Ratio::default(),
            duplicate: Ratio::default(),
            bandwidth: None,
            sizes: BTreeMap::new(),
            queue: None,
            table: None,
        }
    }
}

/// The network while no fault affects it.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default, expecting = "struct Network")]
#[schemars(rename = "Network")]
struct NetworkInFile {
    /// The time that a message travels. Each message has its own random delay, so messages can overtake each other.
    delay: Delay,
    /// Other delays, or a lower bandwidth, between some of `cluster.groups`. Default timeouts follow the slowest link. If a
    /// link is in several entries, the first one counts. All other links have `delay`, and so have those of clients.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    between: Vec<GroupDelay>,
    /// The share of messages that are lost.
    loss: Ratio,
    /// The share of messages that are delivered twice.
    duplicate: Ratio,
    /// The rate at which each node sends to the other nodes, such as "100Mbit". Its links share this rate. By default, there is no
    /// limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    bandwidth: Option<Bandwidth>,
    /// The size of each message of a class, such as {"snapshot": "200MB"}. Other messages have the size that their machine
    /// states, or else 100 bytes.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    sizes: BTreeMap<String, Bytes>,
    /// The amount that may wait for one link; by default "1MB". A further message is lost, and a sender of TCP waits.
    #[serde(skip_serializing_if = "Option::is_none")]
    queue: Option<Bytes>,
}

impl Default for NetworkInFile {
    fn default() -> Self {
        Network::default().into()
    }
}

impl From<Network> for NetworkInFile {
    fn from(network: Network) -> Self {
        let usual = network.delay_table().map(|table| table.usual);
        let mut between = network.between().to_vec();
        if usual.is_none() {
            between.retain_mut(|links| {
                links.delay = None;
                links.bandwidth.is_some()
            });
        }
        let Network { delay, loss, duplicate, bandwidth, sizes, queue, table: _ } = network;
        Self { delay: usual.unwrap_or(delay), between, loss, duplicate, bandwidth, sizes, queue }
    }
}

impl From<NetworkInFile> for Network {
    fn from(file: NetworkInFile) -> Self {
        let NetworkInFile { delay, between, loss, duplicate, bandwidth, sizes, queue } = file;
        let mut network = Self { delay, loss, duplicate, bandwidth, sizes, queue, table: None };
        network.set_delay_table(Some(DelayTable { usual: delay, between }));
        network
    }
}

/// The links between two groups, in both directions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Between")] // The name in `scenario fields`.
#[non_exhaustive]
pub struct GroupDelay {
    /// Two names from `cluster.groups`. The same name twice stands for the links within that group.
    pub groups: [String; 2],
    /// The time that a message travels; by default `network.delay`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delay: Option<Delay>,
    /// The rate at which each node sends over all of these links together. `network.bandwidth` applies, too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bandwidth: Option<Bandwidth>,
}

impl GroupDelay {
    /// Returns true if the link between these nodes is one of this entry's.
    #[must_use]
    pub fn has_link(&self, cluster: &Cluster, one: u8, other: u8) -> bool {
        let is_in = |node, group| cluster.groups.get(group).is_some_and(|it| it.contains(&node));
        let [first, second] = &self.groups;
        is_in(one, first) && is_in(other, second) || is_in(one, second) && is_in(other, first)
    }
}

/// The delays of a network whose links differ.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct DelayTable {
    /// The delay of all links that `between` does not list, including those of clients.
    pub usual: Delay,
    /// If several entries have a link, the first one counts.
    pub between: Vec<GroupDelay>,
}

impl DelayTable {
    /// Returns the delay of the link between two nodes.
    #[must_use]
    pub fn delay(&self, cluster: &Cluster, one: u8, other: u8) -> Delay {
        let links = self.between.iter().find(|links| links.has_link(cluster, one, other));
        links.and_then(|links| links.delay).unwrap_or(self.usual)
    }

    /// Returns a delay with the lowest minimum, the highest mean and the highest maximum. Timeouts that suit it suit every link.
    fn envelope(&self) -> Delay {
        let mut envelope = self.usual;
        for delay in self.between.iter().filter_map(|links| links.delay) {
            envelope.max = Some(Duration(envelope.longest().max(delay.longest())));
            envelope.min = envelope.min.min(delay.min);
            envelope.mean = envelope.mean.max(delay.mean);
        }
        envelope
    }
}

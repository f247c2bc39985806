//! Delays between groups of nodes, such as sites.

use crate::{Cluster, Delay, Duration};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The delay of the messages between two groups, in both directions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Between")] // The name in `scenario fields`.
#[non_exhaustive]
pub struct GroupDelay {
    /// Two names from `cluster.groups`. The same name twice stands for the links within that group.
    pub groups: [String; 2],
    /// The time that a message travels.
    pub delay: Delay,
}

/// The delays of a network whose links differ.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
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
        let is_in = |node, group| cluster.groups.get(group).is_some_and(|it| it.contains(&node));
        for GroupDelay { groups: [first, second], delay } in &self.between {
            if is_in(one, first) && is_in(other, second)
                || is_in(one, second) && is_in(other, first)
            {
                return *delay;
            }
        }
        self.usual
    }

    /// Returns a delay with the lowest minimum, the highest mean and the highest maximum. Timeouts that suit it suit every link.
    pub(crate) fn envelope(&self) -> Delay {
        let mut envelope = self.usual;
        for GroupDelay { delay, .. } in &self.between {
            envelope.max = Some(Duration(envelope.longest().max(delay.longest())));
            envelope.min = envelope.min.min(delay.min);
            envelope.mean = envelope.mean.max(delay.mean);
        }
        envelope
    }
}

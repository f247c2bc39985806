//! Faults of messages: loss, duplication and delay.

use crate::{Bandwidth, Delay, Duration, Ratio, Target};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A filter for the messages to or from a target.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(
    deny_unknown_fields,
    default,
    expecting = "which messages, such as {\"links\": \"nodes\"} or {\"peer\": \"leader\"}"
)]
#[schemars(rename = "Only")] // The name in `scenario fields`.
pub struct MessageFilter {
    /// The nodes or clients at the other end. Only messages to or from them are affected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub peer: Option<Target>,
    /// The class of the messages. Each system names its own classes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub class: Option<String>,
    /// The kind of links. Only messages on these links are affected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub links: Option<LinkKind>,
}

impl MessageFilter {
    /// The class of the faults `old_replies` and `withheld_replies`. Every system has it unless its links keep their order.
    pub const OLD_REPLIES: &str = "old-replies";
}

/// A kind of links.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum LinkKind {
    /// Between nodes.
    Nodes,
    /// Between clients and nodes.
    Clients,
    /// Between nodes and shared disks.
    Disks,
    /// Between the processes of one node. A fault affects these links only if it names them.
    Parts,
}

/// A share of the messages.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MessageShare {
    /// The share of messages that are affected.
    pub ratio: Ratio,
    /// Affect only messages to or from these nodes or clients. By default, all messages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<Target>,
    /// A further filter for the messages. By default, there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only: Option<MessageFilter>,
}

/// Messages that take longer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SlowMessages {
    /// The additional delay of each message.
    pub extra: Delay,
    /// Affect only messages to or from these nodes or clients. By default, all messages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<Target>,
    /// A further filter for the messages. By default, there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only: Option<MessageFilter>,
}

/// Some messages are delayed, so that others overtake them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HeldMessages {
    /// The share of messages that are delayed.
    pub ratio: Ratio,
    /// The additional delay of these messages.
    pub extra: Delay,
    /// Affect only messages to or from these nodes or clients. By default, all messages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<Target>,
    /// A further filter for the messages. By default, there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only: Option<MessageFilter>,
}

/// Messages sent during the fault all arrive when it ends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CloggedLinks {
    /// Affect only messages to or from these nodes or clients. By default, all messages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<Target>,
    /// A further filter for the messages. By default, there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only: Option<MessageFilter>,
}

/// Links between nodes that have a low bandwidth.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ThrottledLinks {
    /// The rate at which each node sends all affected messages together.
    pub bandwidth: Bandwidth,
    /// Affect only messages to or from these nodes. By default, all messages between nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<Target>,
    /// A further filter for the messages. By default, there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only: Option<MessageFilter>,
}

/// Nodes that are slow: their messages and their disk operations take longer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SlowNodes {
    /// The slow nodes.
    pub target: Target,
    /// The factor by which everything takes longer.
    #[schemars(range(min = 2, max = 10_000))]
    pub times: u16,
    /// The time that the nodes also need for each message and call, one after the other. So the more clients call them,
    /// the slower they are.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub per_message: Option<Duration>,
}

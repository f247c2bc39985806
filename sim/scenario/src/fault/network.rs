//! Faults of messages: loss, duplication and delay.

use super::{FaultDetails, FaultFields};
use crate::{Delay, Ratio, Target};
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

impl MessageFilter {
    fn check(&self, fields: &mut FaultFields<'_, '_>) {
        fields.check_ends("only.peer", &self.peer);
        if let Some(class) = &self.class {
            fields.check_class("only.class", class);
            if self.links.is_some_and(|links| links != LinkKind::Nodes) {
                let message = "messages on these links have no class";
                fields.report("only.links", message, Some("only nodes send messages"));
            }
        }
        if self.links == Some(LinkKind::Disks) {
            fields.require_shared_disks("only.links");
        }
        if self.links == Some(LinkKind::Parts) {
            fields.require_several_processes("only.links");
        }
    }
}

fn check_messages(
    target: &Option<Target>,
    only: &Option<MessageFilter>,
    fields: &mut FaultFields<'_, '_>,
) {
    fields.check_ends("target", target);
    let Some(only) = only else { return };
    only.check(fields);
    let mut ends = target.iter().chain(&only.peer).flat_map(Target::with_inner);
    if only.peer.is_some()
        && only.links == Some(LinkKind::Clients)
        && !ends.any(|end| fields.is_client(end))
    {
        let help = "only one end of a client's link is a node";
        fields.report("only.peer", "a client's link has no second node", Some(help));
    }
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

impl FaultDetails for MessageShare {
    fn target(&self) -> Option<&Target> {
        self.target.as_ref()
    }

    fn message_filter(&self) -> Option<&MessageFilter> {
        self.only.as_ref()
    }

    fn check(&self, fields: &mut FaultFields<'_, '_>) {
        fields.check_ratio("ratio", self.ratio);
        check_messages(&self.target, &self.only, fields);
    }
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

impl FaultDetails for SlowMessages {
    fn target(&self) -> Option<&Target> {
        self.target.as_ref()
    }

    fn message_filter(&self) -> Option<&MessageFilter> {
        self.only.as_ref()
    }

    fn check(&self, fields: &mut FaultFields<'_, '_>) {
        fields.check_delay("extra", &self.extra);
        check_messages(&self.target, &self.only, fields);
    }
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

impl FaultDetails for HeldMessages {
    fn target(&self) -> Option<&Target> {
        self.target.as_ref()
    }

    fn message_filter(&self) -> Option<&MessageFilter> {
        self.only.as_ref()
    }

    fn check(&self, fields: &mut FaultFields<'_, '_>) {
        fields.check_ratio("ratio", self.ratio);
        fields.check_delay("extra", &self.extra);
        check_messages(&self.target, &self.only, fields);
    }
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

impl FaultDetails for CloggedLinks {
    fn target(&self) -> Option<&Target> {
        self.target.as_ref()
    }

    fn message_filter(&self) -> Option<&MessageFilter> {
        self.only.as_ref()
    }

    fn check(&self, fields: &mut FaultFields<'_, '_>) {
        check_messages(&self.target, &self.only, fields);
    }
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
}

impl FaultDetails for SlowNodes {
    fn target(&self) -> Option<&Target> {
        Some(&self.target)
    }

    fn check(&self, fields: &mut FaultFields<'_, '_>) {
        fields.check_target("target", &self.target);
        if !(2..=10_000).contains(&self.times) {
            fields.report("times", format!("found `{}`, expected 2 to 10000", self.times), None);
        }
    }
}

//! One step in a schedule that a search found.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// One step of a schedule: an event, and its random outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Choice")] // The name in `scenario fields`.
pub struct SearchStep {
    /// The event.
    pub what: SearchEvent,
    /// The number of the combination of random values used in this step.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    #[doc(alias = "rng")]
    pub dice: u16,
    /// If given, the process crashes after this many effects of the step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub crash_after: Option<u8>,
    /// If given, the process pauses after this many effects of the step. The other effects wait until it continues.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pause_after: Option<u8>,
}

impl SearchStep {
    /// Returns a step with the first combination of random values and without an interruption.
    #[must_use]
    pub const fn uninterrupted(what: SearchEvent) -> Self {
        Self { what, dice: 0, crash_after: None, pause_after: None }
    }
}

/// An event. Numbers of messages and operations are their positions in the lists of the current state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum SearchEvent {
    /// A message arrives.
    Deliver(u16),
    /// A message arrives and stays in the network, so that it can arrive again.
    Duplicate(u16),
    /// A message is lost.
    Drop(u16),
    /// A disk completes an operation.
    Complete(PendingEvent),
    /// A disk fails a sync. Of the changes that the sync covers, those with a set bit are durable.
    FailSync(UnsyncedFates),
    /// A timer fires.
    Fire(PendingEvent),
    /// A process crashes and restarts.
    Crash(u8),
    /// A node loses power and restarts. `fates` has one digit to the base of three for each change that was not
    /// durable: 0 if it is lost, 1 if it is kept, 2 if it is torn.
    LosePower(UnsyncedFates),
    /// A process that stopped by itself restarts.
    Start(u8),
    /// A client calls a node.
    Ask(ClientCall),
    /// A paused process continues its step.
    Resume(u8),
    /// A partition begins: the nodes with a set bit are cut off from the others.
    Part(u8),
    /// The partition ends.
    Heal,
    /// One beat of time passes. The clocks of the nodes with a set bit run fast, the others slow.
    Pass(u8),
}

/// A timer or a disk operation of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PendingEvent {
    /// The node.
    pub node: u8,
    /// The position in the list of the node's timers or disk operations.
    pub nth: u8,
}

/// The outcome of a node's changes that were not durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct UnsyncedFates {
    /// The node.
    pub node: u8,
    /// The position of the failed sync in the list of disk operations.
    #[serde(default)]
    pub nth: u8,
    /// The outcome of each change. Its format depends on the event.
    pub fates: u32,
}

/// A call of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ClientCall {
    /// The client.
    pub client: u8,
    /// The node that the client calls.
    pub node: u8,
}

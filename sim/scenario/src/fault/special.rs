//! The fields of the special kinds of faults, which only some systems have.

use super::disk::{full_ratio, is_full_ratio};
use super::{ChaosKind, Fault, FaultKind};
use crate::constructors::share;
use crate::{Duration, Ratio, Target};
use interregnum_core::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A share of the packets, requests or replies between some nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LinkShare {
    /// The affected nodes. By default, all nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<Target>,
    /// The nodes at the other end. By default, all nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peer: Option<Target>,
    /// The share of the packets, requests or replies that the fault hits. By default, all.
    #[serde(default = "full_ratio", skip_serializing_if = "is_full_ratio")]
    pub ratio: Ratio,
}

/// A share of the restarts or system calls of some nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NodeShare {
    /// The affected nodes. By default, all nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<Target>,
    /// The share of the restarts or system calls that the fault hits. By default, all.
    #[serde(default = "full_ratio", skip_serializing_if = "is_full_ratio")]
    pub ratio: Ratio,
}

/// The links that a fault affects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AffectedLinks {
    /// The affected nodes. By default, all nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<Target>,
    /// The nodes at the other end. By default, all nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peer: Option<Target>,
}

/// The nodes that a fault affects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AffectedNodes {
    /// The affected nodes. By default, all nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<Target>,
}

/// A request to some processes to stop.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StopRequest {
    /// The affected nodes. By default, all nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<Target>,
    /// The time after which a state machine is killed if it still runs; by default 30s. Real programs always get 10s.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub grace: Option<Duration>,
}

impl StopRequest {
    /// Returns the time that a state machine gets. The default is that of Kubernetes.
    #[must_use]
    pub fn grace(&self) -> Span {
        self.grace.map_or(Span::secs(30), |time| time.0)
    }
}

/// The clients that a fault affects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AffectedClients {
    /// The affected clients, such as `{"client": 0}`. By default, all clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<Target>,
}

impl FaultKind {
    /// Returns a special kind with those of these fields that it has. Returns `None` for a general kind, and for a command.
    pub(crate) fn special(kind: ChaosKind, links: LinkShare) -> Option<Self> {
        let LinkShare { target, peer, ratio } = links.clone();
        Some(match kind {
            ChaosKind::SignalTerm => Self::SignalTerm(StopRequest { target, grace: None }),
            ChaosKind::TcpReset => Self::TcpReset(links),
            ChaosKind::NewAddress => Self::NewAddress(NodeShare { target, ratio }),
            ChaosKind::NoDescriptors => Self::NoDescriptors(NodeShare { target, ratio }),
            ChaosKind::LostRequest => Self::LostRequest(links),
            ChaosKind::LostAnswer => Self::LostAnswer(links),
            ChaosKind::LateEffect => Self::LateEffect(links),
            ChaosKind::HiddenRetry => Self::HiddenRetry(links),
            ChaosKind::Conflict => Self::Conflict(links),
            ChaosKind::SlowAnswer => Self::SlowAnswer(links),
            ChaosKind::LateCopy => Self::LateCopy(links),
            ChaosKind::OldReplies => Self::OldReplies(links),
            ChaosKind::WithheldReplies => Self::WithheldReplies(AffectedLinks { target, peer }),
            ChaosKind::ThreadRests => Self::ThreadRests(AffectedNodes { target }),
            ChaosKind::UnknownName => Self::UnknownName(AffectedNodes { target }),
            ChaosKind::ReadsOnly => Self::ReadsOnly(AffectedClients { target }),
            _ => return None,
        })
    }
}

impl Fault {
    /// Returns a fault of a special kind that hits `percent` of its chances at `target`.
    ///
    /// # Panics
    /// If the kind is general, or a command.
    #[must_use]
    #[track_caller]
    pub fn special(kind: ChaosKind, target: Target, percent: u32) -> Self {
        let links = LinkShare { target: Some(target), peer: None, ratio: share(percent) };
        FaultKind::special(kind, links).expect("the kind has only a target and a share").into()
    }

    /// Returns a fault that a service asks for by this class, for `percent` of the requests of `callers`. Only the faults of
    /// the object store have kinds of their own.
    #[must_use]
    pub fn of_service(class: &str, callers: Target, percent: u32) -> Self {
        match ChaosKind::of_name(class) {
            Some(kind) if kind.is_of_store() => Self::special(kind, callers, percent),
            _ => Self::loss(callers, percent).of_class(class),
        }
    }
}

//! Faults of disks: the nodes' own disks, and shared disks, which are nodes themselves.

use crate::{Delay, Ratio, Target};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Records that become unreadable. The damage is on the medium, not in caches, and lasts until a record is written
/// again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DamagedRecords {
    /// The nodes with the affected disks. A shared disk is a node itself.
    pub target: Target,
    /// The kind of records to damage, such as `log`. Each system names its own kinds. By default, all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub records: Option<String>,
    /// The first and the last slot to damage. By default, all slots.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slots: Option<[u64; 2]>,
    /// Damage only this many of the records, those in the highest slots in use. By default, all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub highest: Option<u32>,
    /// The share of these records that are damaged. By default, all.
    #[serde(default = "full_ratio", skip_serializing_if = "is_full_ratio")]
    pub ratio: Ratio,
}

/// Disk operations that fail at random. After a failed write, a later sync fails, too.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DiskErrors {
    /// The nodes with the affected disks. A shared disk is a node itself.
    pub target: Target,
    /// The share of operations that fail.
    pub ratio: Ratio,
    /// The kind of operation that fails. By default, all kinds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only: Option<DiskOperation>,
    /// For shared disks: fail only operations of these nodes. By default, of all nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<Target>,
}

/// A kind of disk operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DiskOperation {
    /// Reading, including the reads when a process starts.
    Read,
    /// Writing and erasing.
    Write,
    /// Making writes durable. If a sync fails, any subset of the writes that it covers may be durable.
    Sync,
}

/// Disks that report success for operations that they did not carry out correctly.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FaultyDisks {
    /// The nodes with the affected disks. A shared disk is a node itself.
    pub target: Target,
    /// The share of operations that are affected.
    pub ratio: Ratio,
    /// The kind of records that are affected, such as `log`. Each system names its own kinds. By default, all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub records: Option<String>,
    /// For shared disks: affect only operations of these nodes. By default, of all nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<Target>,
}

/// Disks that need more time for each operation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SlowDisk {
    /// The nodes with the affected disks. A shared disk is a node itself.
    pub target: Target,
    /// The additional time for each operation.
    pub extra: Delay,
    /// For shared disks: affect only operations of these nodes. By default, of all nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<Target>,
}

/// Disks that do not work during the fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct UnavailableDisks {
    /// The nodes with the affected disks. A shared disk is a node itself.
    pub target: Target,
    /// For shared disks: the nodes that cannot use them. By default, all nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<Target>,
}

/// The disks that a fault affects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AffectedDisks {
    /// The nodes with the affected disks. A shared disk is a node itself.
    pub target: Target,
}

/// Nodes that lose power while they write.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TornWrite {
    /// The nodes that lose power. A process of a node cannot be a target.
    pub target: Target,
    /// The kind of records that can be torn, such as `log`. Each system names its own kinds. By default, all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub records: Option<String>,
    /// The share of the lost writes that are torn: neither the old record nor the new one can be read. By default, all.
    #[serde(default = "full_ratio", skip_serializing_if = "is_full_ratio")]
    pub ratio: Ratio,
    /// Interrupts a step: power fails in the next step of one of the node's processes that has more effects than this
    /// number, after this many of them. By default, power fails between two steps.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after_effects: Option<u32>,
}

pub(super) const fn full_ratio() -> Ratio {
    Ratio::ONE
}

pub(super) fn is_full_ratio(ratio: &Ratio) -> bool {
    *ratio == full_ratio()
}

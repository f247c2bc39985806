//! Changes of members. An operator makes them, so they are a part of the workload: `workload.members`.

use crate::{Duration, Mistake, Scenario, Target, decode_settings, is_default};
use interregnum_core::{NodeId, NodeSet, Span};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, json};

/// The spares of a cluster, and the changes of its members.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
#[doc(alias = "reconfiguration")]
pub struct Members {
    /// The number of nodes that run from the start, but are no members yet. They are the last ones of `among`.
    pub spares: u8,
    /// The nodes that are members or spares, if only one kind of nodes changes its members. By default, all nodes. A file
    /// inherits this field and `spares` from its test.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub among: Option<Vec<u8>>,
    /// The changes to make. Unless it is `optional`, one without an effect makes the run inconclusive.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<MemberChange>,
    /// The number of further changes, which the seed chooses. Each one adds one node, removes one node, or replaces up to
    /// three nodes. With `chaos`, faults aim at them.
    #[serde(skip_serializing_if = "is_default")]
    pub random: u8,
    /// Runs the variant of the system that can change its members, even without spares and changes. It can only be true.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub changeable: Option<bool>,
}

/// One change of the members. It is repeated until it is complete, until another one has won, or until the calm phase.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct MemberChange {
    /// The time at which the change begins.
    pub at: Duration,
    /// The number of unused spares that become members.
    #[serde(default, skip_serializing_if = "is_default")]
    pub add: u8,
    /// The members that leave.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remove: Option<Target>,
    /// Switches the removed nodes off for good once the change is complete, unless the calm phase has begun.
    #[serde(default, skip_serializing_if = "is_default")]
    pub switch_off: bool,
    /// Allows the change to have no effect, or to add or remove only one node if more is impossible. Random changes are optional.
    #[serde(default, skip_serializing_if = "is_default")]
    pub optional: bool,
    /// The number of this change's random generator. The stored scenario of a failure contains it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dice: Option<u32>,
}

impl Members {
    /// The name of the field in `workload`.
    pub const FIELD: &str = "members";
    /// The target that names the nodes which the latest change adds.
    pub const ADDED: &str = "added";
    /// The target that names the nodes which the latest change removes.
    pub const REMOVED: &str = "removed";
    /// Both targets.
    pub const TARGET_WORDS: [&str; 2] = [Self::ADDED, Self::REMOVED];
    /// The seam at which a change begins. Reports show a change like a fault of this kind.
    pub const CHANGE: &str = "change";
    /// The count of the changes that were completed.
    pub const COUNT: &str = "member_changes";

    /// Reads the field of a scenario.
    ///
    /// # Errors
    /// Returns every mistake with its path in the scenario.
    pub fn decode(scenario: &Scenario) -> Result<Self, Vec<Mistake>> {
        #[derive(Deserialize)]
        struct Workload {
            members: Members,
        }
        let Some(field) = scenario.workload.get(Self::FIELD) else { return Ok(Self::default()) };
        let alone = Map::from_iter([(Self::FIELD.to_owned(), field.clone())]);
        let Workload { members } = decode_settings("workload", &alone)?;
        let nodes = scenario.cluster.nodes;
        if members.spares >= nodes {
            let message = format!("found `{}`, expected fewer than {nodes}", members.spares);
            let mistake = Mistake::new("workload.members.spares", message);
            return Err(vec![mistake.with_help("`cluster.nodes` counts members and spares")]);
        }
        if members.changeable == Some(false) {
            let mistake = Mistake::new("workload.members.changeable", "expected `true`");
            return Err(vec![mistake.with_help("for fixed members, remove `workload.members`")]);
        }
        Ok(members)
    }

    /// Returns the number of the cluster's last nodes that are spares, and that no change can add.
    #[must_use]
    pub fn unused_spares(&self) -> u8 {
        let spares = if self.random > 0 || self.among.is_some() { 0 } else { self.spares };
        self.changes.iter().fold(spares, |rest, change| rest.saturating_sub(change.add))
    }
}

impl MemberChange {
    /// Begins a change at this time of the run.
    #[must_use]
    pub fn at(time: Span) -> Self {
        Self { at: Duration(time), ..Self::default() }
    }

    /// Adds this number of spares.
    #[must_use]
    pub fn adding(self, add: u8) -> Self {
        Self { add, ..self }
    }

    /// Removes these members.
    #[must_use]
    pub fn removing(self, members: impl Into<Target>) -> Self {
        Self { remove: Some(members.into()), ..self }
    }

    /// Switches the removed nodes off once the change is complete.
    #[must_use]
    pub fn switching_off(self) -> Self {
        Self { switch_off: true, ..self }
    }
}

impl Scenario {
    /// Returns `workload.members`. Without a valid one, there are no spares and no changes.
    #[must_use]
    pub fn members(&self) -> Members {
        let field = self.workload.get(Members::FIELD).filter(|field| field.is_object());
        field.and_then(|field| Members::deserialize(field).ok()).unwrap_or_default()
    }

    /// Changes `workload.members`. A scenario that neither has nor gets spares or changes stays as it is.
    pub fn edit_members(&mut self, edit: impl FnOnce(&mut Members)) {
        let mut members = self.members();
        edit(&mut members);
        if members != self.members() {
            self.workload.insert(Members::FIELD.to_owned(), json!(members));
        }
    }

    /// Returns true if the scenario has neither spares nor changes, even if it has the field `workload.members`.
    #[must_use]
    pub fn has_fixed_members(&self) -> bool {
        is_default(&Members { changeable: None, ..self.members() })
    }

    /// Returns the nodes that can be members. With kinds of nodes, these are the nodes of one kind.
    #[must_use]
    pub fn possible_members(&self) -> NodeSet {
        let all = NodeSet::first(self.cluster.nodes);
        let Some(among) = self.members().among else { return all };
        all.iter().filter(|NodeId(node)| among.contains(node)).collect()
    }

    /// Returns the members at the start: all possible ones but the spares.
    #[must_use]
    pub fn founders(&self) -> NodeSet {
        let possible = self.possible_members();
        let count = possible.len().saturating_sub(self.members().spares.into());
        possible.iter().take(count as usize).collect()
    }

    /// Returns the nodes that are no members at the start, but can become members.
    #[must_use]
    pub fn spares(&self) -> NodeSet {
        self.possible_members().difference(self.founders())
    }

    /// Returns the number of listed faults and changes of members.
    #[must_use]
    pub fn fault_count(&self) -> usize {
        self.faults.len() + self.members().changes.len()
    }
}

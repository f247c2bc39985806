//! Finds the nodes that the options of a replay name.

use interregnum_core::NodeId;
use interregnum_reports::explanation::NodeNames;
use interregnum_sim::registry::AnySystem;
use interregnum_sim::scenario::{Scenario, suggest_name};
use interregnum_sim::system::NodeKind;

pub(super) struct Nodes {
    count: u8,
    kinds: Vec<NodeKind>,
}

/// The nodes whose events a trace shows.
pub(super) struct SelectedNodes {
    /// If there are none, all events are shown.
    pub(super) ids: Vec<NodeId>,
    pub(super) names: NodeNames,
}

impl Nodes {
    pub(super) fn of(system: &dyn AnySystem, scenario: &Scenario) -> Self {
        Self { count: scenario.cluster.nodes, kinds: system.description().node_kinds.to_vec() }
    }

    pub(super) fn select(&self, names: &[String]) -> Result<SelectedNodes, String> {
        let ids = names.iter().map(|name| self.find(name)).collect::<Result<_, _>>()?;
        Ok(SelectedNodes { ids, names: NodeNames::of(&self.kinds) })
    }

    /// Takes a name such as `1`, `n1` or `db-1`.
    pub(super) fn find(&self, name: &str) -> Result<NodeId, String> {
        let hosts = NodeKind::host_names(&self.kinds);
        if let Some((node, _)) = hosts.iter().find(|(_, host)| host == name) {
            return Ok(*node);
        }
        if let Ok(number) = name.strip_prefix('n').unwrap_or(name).parse()
            && number < self.count
        {
            return Ok(NodeId(number));
        }
        let help = if !hosts.is_empty() {
            let names = hosts.iter().map(|(_, host)| host.as_str());
            suggest_name(name, "the nodes", names).unwrap_or_default()
        } else if self.count == 1 {
            "the scenario has only the node n0".to_owned()
        } else {
            format!("the scenario has the nodes n0 to n{}", self.count - 1)
        };
        Err(format!("there is no node `{}`; {help}", name.escape_debug()))
    }
}

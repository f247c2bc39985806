//! Carries out what the user has set aside, and makes the result name it.

use super::Run;
use super::path_history::PathHistory;
use crate::kernel::files::Record;
use crate::node::description::exemptions::Exemptions;
use crate::node::logs::kind_of;
use interregnum_core::{NodeId, NodeSet, Span};
use interregnum_sim::scenario::ChaosKind;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
pub(super) struct ExemptionState {
    /// The time at which the cluster has settled, once it is known.
    sync_at: Option<Span>,
    synced: NodeSet,
    /// The nodes that have durable files.
    paths: BTreeMap<NodeId, PathHistory>,
    /// The patterns of durable files that a change has matched, each after the name of its kind.
    used_patterns: BTreeSet<(String, String)>,
}

impl Run {
    fn exemptions_of(&self, node: NodeId) -> Option<&Exemptions> {
        Some(&self.first_versions().get(&node)?.program.exemptions)
    }

    fn settling_time(&self) -> Option<Span> {
        self.first_versions().values().filter_map(|it| it.program.exemptions.settling_time).max()
    }

    /// Call this while the faults wait for nothing else.
    pub(super) fn follow_settling(&mut self) -> bool {
        let Some(time) = self.settling_time() else { return true };
        self.exemptions.sync_at.get_or_insert(self.now + time);
        self.first_versions().keys().all(|node| !self.owes_sync(*node))
    }

    /// Returns true if the faults wait until this node has synced its files. A client starts only with the faults.
    pub(crate) fn owes_sync(&self, node: NodeId) -> bool {
        !self.exemptions.synced.contains(node)
            && !self.first_versions()[&node].program.is_client
            && self.settling_time().is_some()
    }

    pub(crate) fn has_settled(&self, now: Span) -> bool {
        self.exemptions.sync_at.is_some_and(|at| now >= at)
    }

    pub(crate) fn on_settling_sync(&mut self, node: NodeId) {
        self.exemptions.synced.insert(node);
    }

    pub(crate) fn is_durable(&self, node: NodeId, record: &Record) -> bool {
        let Some(history) = self.exemptions.paths.get(&node) else { return false };
        let patterns = self.exemptions_of(node).map_or(&[][..], |it| &it.durable_files);
        let paths = history.paths_affected_by(record);
        patterns.iter().any(|(_, pattern)| paths.iter().any(|path| pattern.matches(path)))
    }

    pub(crate) fn follow_durable_files(&mut self, node: NodeId, record: &Record) {
        let version = self.first_versions()[&node].clone();
        let history = self.exemptions.paths.entry(node).or_default();
        history.follow(record);
        let paths = history.paths_affected_by(record);
        for (text, pattern) in &version.program.exemptions.durable_files {
            if paths.iter().any(|path| pattern.matches(path)) {
                self.exemptions.used_patterns.insert((kind_of(node), text.clone()));
            }
        }
    }

    pub(crate) fn match_known_failures(&self, message: Option<&str>) -> Vec<(String, bool)> {
        let Some(first) = self.first_versions().values().next() else { return Vec::new() };
        let mut patterns = Vec::new();
        for pattern in &first.program.exemptions.known_failures {
            let is_matched = message.is_some_and(|it| pattern.is_match(it));
            patterns.push((pattern.as_str().to_owned(), is_matched));
        }
        patterns
    }

    pub(crate) fn exemption_notes(&self) -> Vec<String> {
        // The nodes of a kind give equal notes.
        let mut notes = BTreeSet::new();
        if let Some(time) = self.settling_time() {
            notes.insert(format!(
                "no fault hit the first {time} of the cluster, whose files were then synced"
            ));
        }
        for (node, _) in self.nodes.iter() {
            let Some(exemptions) = self.exemptions_of(node) else { continue };
            let kind = kind_of(node);
            if exemptions.lacks_needs {
                notes.insert(format!(
                    "no failover was required of `{kind}`; to require one, say in `needs` how many of its servers are enough"
                ));
            }
            if !exemptions.spared_from.is_empty() {
                notes.insert(format!(
                    "`{kind}` was spared from {}",
                    describe(&exemptions.spared_from)
                ));
            }
            for (text, _) in &exemptions.durable_files {
                if self.exemptions.used_patterns.contains(&(kind.clone(), text.clone())) {
                    notes.insert(format!(
                        "no power failure could damage the files `{text}` of `{kind}`, or undo a change of names before one of theirs"
                    ));
                } else {
                    notes.insert(format!("the pattern `{text}` in `durable_files` of `{kind}` has matched no changed file"));
                }
            }
        }
        Vec::from_iter(notes)
    }
}

fn describe(kinds: &[ChaosKind]) -> String {
    if ChaosKind::GENERAL.iter().all(|kind| kinds.contains(kind)) {
        return "all random faults".to_owned();
    }
    let names = Vec::from_iter(kinds.iter().map(|kind| serde_json::json!(kind).to_string()));
    format!("random faults of the kinds {}", names.join(", ").replace('"', "`"))
}

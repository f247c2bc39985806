//! Lanes: the rows of a run's timeline that show which process held a role, and when. They exist for roles that only
//! one process at a time should hold.

use crate::cluster::clock::TrueTime;
use interregnum_core::{NodeId, ProcessId};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The number of terms that the outcome of a run keeps.
const MAX_TERMS: usize = 2_000;

/// The holders of one role over time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Lane")]
pub struct RoleLane {
    /// The name of the role: `role 3`.
    pub name: String,
    /// The activity of the holder, in the past tense: `led`, `worked`.
    #[serde(default = "default_verb")]
    pub verb: String,
    /// The terms of the holders, in the order in which they began.
    pub terms: Vec<HolderTerm>,
    /// Periods with additional information.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stretches: Vec<LanePeriod>,
    /// True if the role belongs to a lower layer of the system, such as the leader of its log.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_of_lower_layer: bool,
}

/// The verb of results that do not contain one.
fn default_verb() -> String {
    "led".to_owned()
}

/// A period of a lane, with a description.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Stretch")]
pub struct LanePeriod {
    /// The virtual time at which it began.
    pub from_ns: u64,
    /// The virtual time at which it ended.
    pub to_ns: u64,
    /// The description: `work that was lost`.
    pub what: String,
}

/// A table that a system adds to the report of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Table")]
pub struct ReportTable {
    /// The title.
    pub title: String,
    /// The column headings.
    pub columns: Vec<String>,
    /// The rows in the order of time, each with one text per column.
    pub rows: Vec<Vec<String>>,
    /// The number of earlier rows that were left out.
    pub left_out: u64,
}

/// The time during which one process held a role.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Term")]
pub struct HolderTerm {
    /// The holder: `n1/p2`.
    pub who: String,
    /// The node of the holder, if that is a process.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<u8>,
    /// A detail that distinguishes this term from others: `e7`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
    /// The virtual time at which it began.
    pub from_ns: u64,
    /// The virtual time at which it ended, and the reason. `None` if it has not ended.
    pub ended: Option<(u64, String)>,
}

/// The holder of a role: a node, a process, or anything else with a name.
#[derive(Clone, Debug)]
pub struct Holder {
    name: String,
    node: Option<NodeId>,
}

impl From<NodeId> for Holder {
    fn from(node: NodeId) -> Self {
        Self { name: node.to_string(), node: Some(node) }
    }
}

impl From<ProcessId> for Holder {
    fn from(process: ProcessId) -> Self {
        Self { name: process.to_string(), node: Some(process.node) }
    }
}

impl From<String> for Holder {
    fn from(name: String) -> Self {
        Self { name, node: None }
    }
}

impl HolderTerm {
    /// Returns a term that has not ended.
    #[must_use]
    pub fn new(holder: impl Into<Holder>, TrueTime(from_ns): TrueTime) -> Self {
        let Holder { name, node } = holder.into();
        Self { who: name, node: node.map(|node| node.0), detail: None, from_ns, ended: None }
    }

    /// Returns the holder with the detail: `n1/p2, e7`.
    #[must_use]
    pub fn full_name(&self) -> String {
        match &self.detail {
            Some(detail) => format!("{}, {detail}", self.who),
            None => self.who.clone(),
        }
    }
}

impl RoleLane {
    /// Creates a lane without terms. `verb` describes the holder's activity, in the past tense.
    #[must_use]
    pub fn new(name: &str, verb: &str) -> Self {
        Self { name: name.to_owned(), verb: verb.to_owned(), ..Self::default() }
    }

    /// Returns true if the holders of the lane are leaders.
    #[must_use]
    pub fn has_leaders(&self) -> bool {
        self.verb == "led"
    }

    /// Begins a new term. The previous holder's term ends, even if that process does not know it.
    pub fn begin(&mut self, holder: impl Into<Holder>, TrueTime(at_ns): TrueTime) {
        if let Some(last) = self.terms.last_mut().filter(|last| last.ended.is_none()) {
            last.ended = Some((at_ns, "replaced".to_owned()));
        }
        self.begin_beside(holder, TrueTime(at_ns));
    }

    /// Begins a new term without ending the previous one. Then the lane shows how long a former holder went on.
    pub fn begin_beside(&mut self, holder: impl Into<Holder>, at: TrueTime) {
        self.terms.push(HolderTerm::new(holder, at));
    }

    /// Limits the size of the lane, after its terms have been counted.
    pub(crate) fn drop_early_terms(&mut self) {
        let latest = self.terms.split_off(self.terms.len().saturating_sub(MAX_TERMS));
        let kept_from_ns = latest.first().map_or(0, |term| term.from_ns);
        // A term that still runs then is kept, so that no gap appears.
        self.terms.retain(|term| term.ended.as_ref().is_none_or(|(at, _)| *at > kept_from_ns));
        self.terms.extend(latest);
        self.terms.shrink_to_fit();
    }

    /// Ends the term of `holder`, if it is still running.
    pub fn end(&mut self, holder: &str, TrueTime(at_ns): TrueTime, why: &str) {
        let is_running = |term: &&mut HolderTerm| term.who == holder && term.ended.is_none();
        if let Some(term) = self.terms.iter_mut().rev().find(is_running) {
            term.ended = Some((at_ns.max(term.from_ns), why.to_owned()));
        }
    }

    /// Returns the periods without a holder until `end_ns`, each with the reason why the previous term ended. The time
    /// before the first holder is not included.
    #[must_use]
    pub fn gaps(&self, end_ns: u64) -> Vec<(u64, u64, &str)> {
        let mut gaps = Vec::new();
        // The latest end of the terms so far, with its reason. Terms can overlap in lanes that were not built with
        // `begin`, such as those of `leadership`.
        let mut latest_end: Option<(u64, &str)> = None;
        for term in &self.terms {
            if let Some((ended_at, why)) = latest_end.filter(|(at, _)| *at < term.from_ns) {
                gaps.push((ended_at, term.from_ns, why));
            }
            let (ended_at, why) =
                term.ended.as_ref().map_or((u64::MAX, ""), |(at, why)| (*at, why));
            if latest_end.is_none_or(|(at, _)| at < ended_at) {
                latest_end = Some((ended_at, why));
            }
        }
        let last_gap = latest_end.filter(|(at, _)| *at < end_ns);
        gaps.extend(last_gap.map(|(ended_at, why)| (ended_at, end_ns, why)));
        gaps
    }

    /// Returns the total time without a holder until `end_ns`, by the reason why the previous term ended.
    #[must_use]
    pub fn time_without_holder(&self, end_ns: u64) -> BTreeMap<&str, u64> {
        let mut sums = BTreeMap::new();
        for (from, to, why) in self.gaps(end_ns) {
            let sum: &mut u64 = sums.entry(why).or_default();
            *sum = sum.saturating_add(to - from);
        }
        sums
    }
}

/// Returns the beginning and the end of each period without a holder. Unlike [`RoleLane::gaps`], it does not let a term of no
/// length divide such a period.
#[must_use]
pub fn vacancies(lane: &RoleLane, end_ns: u64) -> Vec<(u64, u64)> {
    let mut vacancies: Vec<(u64, u64)> = Vec::new();
    for (from, to, _) in lane.gaps(end_ns) {
        match vacancies.last_mut() {
            Some((_, last_to)) if *last_to == from => *last_to = to,
            _ => vacancies.push((from, to)),
        }
    }
    vacancies
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_former_holder_can_go_on_beside_its_successor() {
        let mut lane = RoleLane::new("leader", "led");
        lane.begin_beside("n0".to_owned(), TrueTime(10));
        lane.begin_beside("n1".to_owned(), TrueTime(20));
        lane.end("n0", TrueTime(30), "gave up");
        lane.begin("n2".to_owned(), TrueTime(40));
        let ends: Vec<_> = lane.terms.iter().map(|term| term.ended.clone()).collect();
        let ended = |at, why: &str| Some((at, why.to_owned()));
        assert_eq!(ends, [ended(30, "gave up"), ended(40, "replaced"), None]);
    }

    #[test]
    fn gaps_between_terms_have_reasons() {
        let term = |from_ns, to: u64, why: &str| {
            let ended = (to > 0).then(|| (to, why.to_owned()));
            HolderTerm { ended, ..HolderTerm::new(NodeId(0), TrueTime(from_ns)) }
        };
        let terms = vec![term(10, 50, "died"), term(20, 30, "left"), term(60, 70, "left")];
        let mut lane = RoleLane { name: "role 0".to_owned(), terms, ..RoleLane::default() };
        assert_eq!(lane.gaps(100), [(50, 60, "died"), (70, 100, "left")]);
        assert_eq!(lane.gaps(70), [(50, 60, "died")]);
        lane.terms.push(term(75, 0, ""));
        assert_eq!(lane.time_without_holder(100), BTreeMap::from([("died", 10), ("left", 5)]));
        assert!(RoleLane::default().gaps(100).is_empty());
    }
}

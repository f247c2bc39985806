//! Chooses the faults of a story, and names the fields that would set its failure aside.

use super::lines::Line;
use super::{Draft, NEAR_NS, ROW_CHARS, ServerStory};
use crate::failure::losses::is_temporary;
use crate::formatting::{abridged, format_count, format_length, printable_text};
use crate::story::MomentKind;
use crate::story::fault_words::describe;
use crate::story::values::round_times;
use interregnum_core::{NodeId, NodeSet};
use interregnum_sim::run::outcome::Observed;
use interregnum_sim::run::stored_text::node_number;
use interregnum_sim::run::traced::{PowerFailure, TracedFault};
use interregnum_sim::scenario::{ChaosKind, SeamTrigger};
use std::cmp::Reverse;
use std::collections::BTreeSet;

const MAX_FAULTS: usize = 6;
const MAX_LOSSES: usize = 2;

impl<'t> ServerStory<'_, 't> {
    /// Returns the faults that had an effect before the failure, the most likely cause first.
    pub(super) fn ranked_faults(&self, draft: &Draft<'t>) -> Vec<&'t TracedFault> {
        let mut faults = Vec::from_iter(&self.trace.faults);
        faults.retain(|it| {
            let name = it.fault.command_name().unwrap_or_default();
            let is_load = name.starts_with("parallel_driver_") || name.starts_with("anytime_");
            it.has_effect && it.at_ns <= self.violation.at_ns && !is_load
        });
        let first_ns = draft.times.iter().min().copied().unwrap_or(self.violation.at_ns);
        let last_ns = draft.times.iter().max().copied().unwrap_or(self.violation.at_ns);
        faults.sort_by_key(|fault| {
            let (from, to) = self.period_of(fault);
            let hits_involved = !self.nodes_of(fault).intersection(draft.involved).is_empty();
            let is_at_evidence = draft
                .times
                .iter()
                .any(|at_ns| (from.saturating_sub(NEAR_NS / 4)..=to).contains(at_ns));
            let rating = 3 * u8::from(hits_involved)
                + 2 * u8::from(is_at_evidence)
                + 2 * u8::from(from <= last_ns && to >= first_ns)
                + 2 * u8::from(is_harsh(fault))
                + 3 * u8::from(self.losses_of(fault, draft.involved).next().is_some());
            Reverse((rating, fault.at_ns))
        });
        faults
    }

    /// Returns the time in which a fault and its first effects can be seen.
    pub(super) fn period_of(&self, fault: &TracedFault) -> (u64, u64) {
        let end_ns = fault.ended_at_ns.unwrap_or(self.calm_ns().min(self.violation.at_ns));
        (fault.at_ns, end_ns.max(fault.at_ns) + NEAR_NS)
    }

    /// A partition also hits the nodes on its other side.
    fn nodes_of(&self, fault: &TracedFault) -> NodeSet {
        let words = fault.whom.split(|it: char| !it.is_alphanumeric());
        let named: NodeSet = words.filter_map(node_number).map(NodeId).collect();
        if fault.nodes.len() * 2 > named.len() {
            named
        } else {
            fault.nodes.union(
                named.intersection(self.violation.nodes.iter().copied().map(NodeId).collect()),
            )
        }
    }

    /// Returns the power failures of a fault that have damaged the files of an involved node.
    fn losses_of(
        &self,
        fault: &TracedFault,
        involved: NodeSet,
    ) -> impl Iterator<Item = &PowerFailure> {
        let at_ns = fault.at_ns;
        let nodes = fault.nodes;
        let is_stop = stops_node(fault);
        // A client program may have a storage engine of its own.
        let named: NodeSet = self.violation.nodes.iter().copied().map(NodeId).collect();
        let involved = involved.union(named.intersection(self.helpers()));
        self.power_failures.iter().filter(move |failure| {
            is_stop
                && failure.at_ns.abs_diff(at_ns) < NEAR_NS / 1_000
                && nodes.intersection(involved).contains(failure.node)
                && failure
                    .losses
                    .first()
                    .is_some_and(|loss| !is_temporary(&loss.path) || self.names_loss(failure))
        })
    }

    /// Returns true if the failed program has printed the name of the lost file.
    fn names_loss(&self, failure: &PowerFailure) -> bool {
        let name = failure.losses.first().and_then(|loss| loss.path.rsplit('/').next());
        name.is_some_and(|name| name.len() > 4 && self.violation.what.contains(name))
    }

    pub(super) fn add_fault(&self, fault: &TracedFault, draft: &mut Draft<'t>) {
        let length = match fault.ended_at_ns.filter(|at_ns| *at_ns <= self.violation.at_ns) {
            Some(at_ns) if at_ns > fault.at_ns => {
                format!(", for {}", format_length(at_ns - fault.at_ns))
            }
            Some(_) => String::new(),
            None if self.calm_ns() < self.violation.at_ns => ", until the faults end".to_owned(),
            None => ", until the failure".to_owned(),
        };
        let whom = self.narrator.nodes.translate(&self.without_crowd(&fault.whom));
        let words = round_times(&self.narrator.nodes.translate(&describe(fault, &whom, &length)));
        let words = self.with_names_of_crowds(words);
        let is_before = |line: &Line<'_>| line.at_ns < fault.at_ns;
        let mut place = draft.lines.partition_point(is_before);
        if let Some(trigger) = self.trigger_of(fault, draft) {
            self.add_line(trigger, draft);
            place = trigger + 1;
        }
        let moment = draft.add(place, fault.at_ns, abridged(&words, 2 * ROW_CHARS));
        moment.kind = MomentKind::Fault;
        moment.until_ns = fault.ended_at_ns;
        for failure in self.losses_of(fault, draft.involved).take(MAX_LOSSES) {
            let mut words = failure.losses[0].words.clone();
            if failure.losses.len() > 1 {
                let count = format_count(failure.losses.len() as u64 - 1, "further change");
                words += &format!("; the node also loses {count}");
            }
            draft.add(
                place,
                fault.at_ns,
                printable_text(&format!("on {}, {words}", self.host(failure.node))),
            );
        }
    }

    fn with_names_of_crowds(&self, mut words: String) -> String {
        let servers = self.all_nodes().difference(self.helpers());
        for (nodes, name) in [(self.all_nodes(), "all nodes"), (servers, "all servers")] {
            let list = Vec::from_iter(nodes.iter().map(|node| self.host(node))).join(", ");
            if nodes.len() > 2 {
                words = words.replace(&list, name);
            }
        }
        words
    }

    /// Shortens "between n0 and n1, n2, n3" if the list has all other nodes.
    fn without_crowd(&self, whom: &str) -> String {
        let count = |text: &str| text.split([' ', ',']).filter_map(node_number).count();
        for joint in [" and ", " to "] {
            if let Some((some, others)) = whom.split_once(joint)
                && !whom.contains(';')
                && count(others) > 2
                && count(some) + count(others) == self.all_nodes().len() as usize
            {
                return format!("{some}{joint}all others");
            }
        }
        whom.to_owned()
    }

    /// Returns the index of the printed line for which a fault has waited.
    fn trigger_of(&self, fault: &TracedFault, draft: &Draft<'t>) -> Option<usize> {
        let part = fault.fault.when.as_ref()?.seam.strip_prefix(SeamTrigger::PRINT)?;
        let part = part.strip_prefix(':').unwrap_or(part);
        draft.lines.iter().position(|line| {
            line.at_ns == fault.at_ns && line.is_printed && line.text.contains(part)
        })
    }

    /// Names the fields of the programs file that would set the failure aside.
    pub(super) fn ways_to_go_on(&self, faults: &[&TracedFault], draft: &Draft<'t>) -> Vec<String> {
        let mut notes = Vec::new();
        let Some(first) = faults.iter().find(|it| it.fault.command_name().is_none()) else {
            return notes;
        };
        let losses = faults.iter().flat_map(|fault| self.losses_of(fault, draft.involved));
        if let Some(failure) =
            losses.min_by_key(|failure| (!self.names_loss(failure), failure.at_ns))
        {
            notes.extend(self.describe_loss(failure));
        }
        let servers = self.all_nodes().difference(self.helpers());
        let kinds_of = |nodes: NodeSet| {
            BTreeSet::from_iter(nodes.intersection(servers).iter().map(|it| self.kind(it)))
        };
        let hit = kinds_of(first.nodes.intersection(draft.involved));
        if let Some(kind) = hit.first()
            && hit.len() == 1
            && kinds_of(servers).len() > 1
            && (self.is_reduced || self.outcome.scripted.is_empty())
        {
            notes.push(format!("If `{kind}` is not under test, its field `spared_from` keeps random faults from it."));
        }
        notes
    }

    /// A replicated server may well survive its loss, so the rule is told only if that loss is the likely cause.
    fn describe_loss(&self, failure: &PowerFailure) -> Vec<String> {
        let loss = &failure.losses[0];
        let path = printable_text(&loss.path);
        let rule = format!("`{path}` was not synced. {}", loss.rule.text());
        if self.helpers().contains(failure.node) {
            return vec![rule];
        }
        let field = format!("`durable_files` of the server `{}`", self.kind(failure.node));
        let is_likely_cause = self.is_reduced
            || self.violation.nodes.contains(&failure.node.0)
            || self.outcome.observed == Observed::Stalled;
        if !is_likely_cause {
            return vec![format!("To rule out the loss in `{path}`, add that file to {field}.")];
        }
        let mut advice =
            format!("If that loss is the cause, add the file to {field} to search on.");
        if failure.losses.len() > MAX_LOSSES {
            advice += " If the lost files are from the setup, `settles_for` syncs them all.";
        }
        vec![rule, advice]
    }
}

/// Returns the faults to tell. A mild fault that recurs on the same nodes is told once.
pub(super) fn without_repeats<'t>(ranked: &[&'t TracedFault]) -> Vec<&'t TracedFault> {
    let mut kinds = BTreeSet::new();
    let mut told = Vec::new();
    for fault in ranked {
        let is_new = kinds.insert((fault.fault.label(), fault.fault.command_name(), &fault.whom));
        if (is_new || is_harsh(fault)) && told.len() < MAX_FAULTS {
            told.push(*fault);
        }
    }
    told
}

fn is_harsh(fault: &TracedFault) -> bool {
    fault.fault.chaos_kind().is_some_and(ChaosKind::disconnects_nodes) || stops_node(fault)
}

pub(super) fn stops_node(fault: &TracedFault) -> bool {
    fault.fault.command_name().is_none()
        && fault.fault.chaos_kind().is_some_and(ChaosKind::stops_processes)
}

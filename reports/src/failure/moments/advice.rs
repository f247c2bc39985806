//! Offers what power failures have taken from servers, and names the fields that would set their failure aside.

use super::{FailureStory, NEAR_NS, nodes_of};
use crate::failure::losses::is_temporary;
use crate::formatting::{format_count, printable_text};
use crate::story::fault_kinds::stops_processes;
use crate::story::selection::Offer;
use interregnum_sim::check::common::PROGRAMS_RUN;
use interregnum_sim::outcome::Observed;
use interregnum_sim::record::traced::PowerFailure;
use interregnum_sim::system::NodeKind;

const MAX_LOSSES: usize = 2;

impl<'s> FailureStory<'s, '_> {
    /// Returns the power failures of a fault that have damaged the files of an involved node.
    pub(super) fn losses_of(&self, offer: &Offer<'_>) -> impl Iterator<Item = &'s PowerFailure> {
        // A client program may have a storage engine of its own.
        let named = nodes_of(self.violation);
        let mut suspects = self.involved.union(named.difference(self.servers()));
        // The nodes of one kind share their work, so any of them may notice the loss of another.
        for kind in self.kinds.iter().filter(|kind| !kind.nodes.intersection(named).is_empty()) {
            suspects = if self.is_reduced { suspects.union(kind.nodes) } else { suspects };
        }
        let nodes = offer.nodes.intersection(suspects);
        self.power_failures.iter().filter(move |failure| {
            offer.fault.is_some_and(stops_processes)
                && failure.at_ns.abs_diff(offer.moment.at_ns) < NEAR_NS / 1_000
                && nodes.contains(failure.node)
                && failure
                    .losses
                    .first()
                    .is_some_and(|it| !is_temporary(&it.path) || self.names_loss(failure))
        })
    }

    /// Returns true if the failed program has printed the name of the lost file.
    pub(super) fn names_loss(&self, failure: &PowerFailure) -> bool {
        let name = failure.losses.first().and_then(|loss| loss.path.rsplit('/').next());
        name.is_some_and(|name| name.len() > 4 && self.violation.what.contains(name))
    }

    pub(super) fn offer_losses(&mut self, fault: usize) {
        let Offer { rank: Some(rank), ref moment, .. } = self.offers[fault] else { return };
        let at_ns = moment.at_ns;
        for failure in Vec::from_iter(self.losses_of(&self.offers[fault]).take(MAX_LOSSES)) {
            let mut words = format!("on {}, {}", self.host(failure.node), failure.losses[0].words);
            if failure.losses.len() > 1 {
                let count = format_count(failure.losses.len() as u64 - 1, "further change");
                words += &format!("; the node also loses {count}");
            }
            // Two moments of one fault, such as a torn write and its power failure, have the same losses.
            let words = printable_text(&words);
            if !self.offers.iter().any(|it| it.moment.at_ns == at_ns && it.moment.what == words) {
                self.add(rank, at_ns, 0, words).moment.cause = Some(fault);
            }
        }
    }

    /// Names the fields of the programs file that would set the failure aside. What came after a hang has not caused it.
    pub(super) fn ways_to_go_on(&self, faults: &[usize]) -> Vec<String> {
        let mut faults = Vec::from_iter(faults.iter().map(|index| &self.offers[*index]));
        faults.retain(|offer| offer.fault.is_some_and(|it| it.fault.command_name().is_none()));
        let losses = faults.iter().flat_map(|offer| self.losses_of(offer));
        let losses =
            losses.filter(|failure| !self.is_late(failure.at_ns) || self.names_loss(failure));
        let loss = losses.min_by_key(|failure| (!self.names_loss(failure), failure.at_ns));
        let mut notes = loss.map(|failure| self.describe_loss(failure)).unwrap_or_default();
        let Some(first) = faults.iter().find(|offer| !self.is_late(offer.moment.at_ns)) else {
            return notes;
        };
        let hit = first.nodes.intersection(self.involved);
        let mut kinds = self.kinds.iter().filter(|kind| !kind.nodes.intersection(hit).is_empty());
        if let (Some(kind), None) = (kinds.next(), kinds.next())
            && kind.nodes != self.servers()
            && !self.has_failed_check_of(kind)
            && (self.is_reduced || self.outcome.scripted.is_empty())
        {
            let name = kind.name;
            notes.push(format!("If `{name}` is not under test, its field `spared_from` keeps random faults from it."));
        }
        notes
    }

    /// Returns true if the failure is about a check of this kind, which is then clearly under test. A server that exits may only
    /// be a helper.
    fn has_failed_check_of(&self, kind: &NodeKind) -> bool {
        let is_named = !kind.nodes.intersection(nodes_of(self.violation)).is_empty();
        is_named && self.violation.invariant != PROGRAMS_RUN.id
    }

    /// A replicated server may well survive its loss, so the rule is told only if that loss is the likely cause.
    fn describe_loss(&self, failure: &PowerFailure) -> Vec<String> {
        let loss = &failure.losses[0];
        let path = printable_text(&loss.path);
        let rule = format!("`{path}` was not synced. {}", loss.rule.text());
        let kind = self.kinds.iter().find(|kind| kind.nodes.contains(failure.node));
        let Some(kind) = kind.filter(|_| self.servers().contains(failure.node)) else {
            return vec![rule];
        };
        let field = format!("`durable_files` of the server `{}`", kind.name);
        let is_likely_cause = self.is_reduced
            || self.violation.nodes.contains(&failure.node.0)
            || self.outcome.observed == Observed::Stalled;
        if !is_likely_cause {
            return vec![format!("To rule out the loss in `{path}`, add that file to {field}.")];
        }
        let mut advice = format!(
            "If that loss is the cause, add the file to {field} to look for other failures."
        );
        if failure.losses.len() > MAX_LOSSES {
            advice += " If the lost files are from the setup, `settles_for` syncs them all.";
        }
        vec![rule, advice]
    }
}

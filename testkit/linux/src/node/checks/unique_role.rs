//! The check that a role has one holder: in each term, or else at each time.

use super::coverage::note_own_check;
use crate::node::description::program::Role;
use crate::node::life::facts::{Action, Fact};
use crate::node::life::mixed::RunsPrograms;
use crate::node::life::run::nodes::NodeRecord;
use crate::node::life::run::{read_node, read_run};
use crate::node::logs::lines::{MAX_SHOWN_CHARS, escaped, matches};
use interregnum_core::{NodeId, ProcessId, Span};
use interregnum_sim::check::{
    Check, Failure, Property, PropertyCounts, PropertyKind, Report, View,
};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::cluster::event::{Event, EventKind, EventKinds};
use std::collections::{BTreeMap, BTreeSet};

/// The run goes on for this time after an overlap has become too long. Its length tells a slow leader from one that never yields.
const WATCHED_EXCESS: Span = Span::secs(5);
/// A line that a pause or a rest has delayed appears within this time after that. A later line comes from a later decision.
const MAX_DELAY_OF_CLAIM: Span = Span::secs(1);

pub(crate) struct UniqueRole {
    role: &'static str,
    counts: PropertyCounts,
    /// The first node that has taken the role in each term, and the time of that.
    terms: BTreeMap<String, (NodeId, TrueTime)>,
    /// The nodes that have the role without a term, each with the time at which it began.
    holders: BTreeMap<NodeId, TrueTime>,
    /// The latest pause of each node that has resumed.
    resumptions: BTreeMap<NodeId, Resumption>,
    ended_excuses: BTreeMap<NodeId, EndedExcuse>,
    /// The nodes that have the role with a term.
    holders_of_terms: BTreeSet<NodeId>,
    /// True if two of those have had it at once, although the role has times that suggest a lease.
    has_unjudged_overlap: bool,
    overlap: Option<Overlap>,
    measured_at: TrueTime,
    allowed_overlap: Span,
    /// Stands in for the failure of an overlap that is too long, until its whole length is known.
    early_failure: Option<Failure>,
    ambiguous_line: Option<String>,
}

/// A time in which several nodes have the role.
struct Overlap {
    /// The first two nodes that have run with the role at once, each with the time at which it took the role.
    rivals: [(NodeId, TrueTime); 2],
    /// This leaves out the times in which a pause or a rest has excused them.
    length: Span,
    /// `None` during such a time, and during a gap.
    measured_until: Option<TrueTime>,
    /// The nodes that have lost the role, each with the time until which taking it again is only a renewal.
    renewals: BTreeMap<NodeId, TrueTime>,
    /// True while fewer than two nodes run with the role. Only a renewal continues the overlap then.
    is_in_gap: bool,
    has_had_gap: bool,
}

/// The moment at which a node has shown that its pauses and rests so far no longer delay its lines.
#[derive(Clone, Copy)]
struct EndedExcuse {
    at: TrueTime,
    /// The sum of those pauses and rests.
    stalled_time: Span,
}

/// A pause may delay one line of `begins`. A later one shows that the node still claims the role, and ends its excuse.
#[derive(Default)]
struct Resumption {
    first_claim_at: Option<TrueTime>,
    has_claimed_again: bool,
}

impl UniqueRole {
    pub(crate) fn property(role: &str) -> &'static Property {
        let formula = "no two nodes take the role with the same captured text; without a capture, no two running nodes have it at once";
        Property::interned(
            PropertyKind::Invariant,
            &format!("unique: {role}"),
            "one node has the role",
            formula,
        )
    }

    pub(crate) fn new(role: &'static str, allowed_overlap: Span) -> Self {
        let counts = PropertyCounts::new(Self::property(role));
        Self {
            role,
            counts,
            terms: BTreeMap::new(),
            holders: BTreeMap::new(),
            resumptions: BTreeMap::new(),
            ended_excuses: BTreeMap::new(),
            holders_of_terms: BTreeSet::new(),
            has_unjudged_overlap: false,
            overlap: None,
            measured_at: TrueTime::ZERO,
            allowed_overlap,
            early_failure: None,
            ambiguous_line: None,
        }
    }

    fn failure(&self, [first, second]: [(NodeId, TrueTime); 2], when: &str) -> Failure {
        let text =
            format!("{} and {} both have the role `{}` {when}", first.0, second.0, self.role);
        Failure::new(self.counts.property, text)
            .because(first.1, first.0, "it takes the role")
            .because(second.1, second.0, "it takes the role, too")
    }

    fn fail(&mut self, rivals: [(NodeId, TrueTime); 2], when: &str, report: &mut Report) {
        self.counts.violated += 1;
        report.fail(self.failure(rivals, when));
    }

    /// Returns true if two holders run. The run must go on until that ends, or has lasted too long.
    fn has_rivals(&self) -> bool {
        self.holders.keys().filter(|node| !read_node(**node, NodeRecord::is_paused)).count() > 1
    }

    /// Returns the time until which pauses and rests excuse a node, or `None` while it is paused.
    fn excused_until(&self, node: NodeId) -> Option<TrueTime> {
        let until = read_node(node, |it| (!it.is_paused()).then_some(it.held_up_until))?;
        let end = TrueTime::ZERO.after(until);
        let Some(ended) = self.ended_excuses.get(&node) else { return Some(end) };
        // A later pause or rest is a new excuse, but only for its own length.
        let later_stalls = read_node(node, |it| it.stalled_time) - ended.stalled_time;
        if later_stalls == Span::ZERO {
            return Some(end.min(ended.at));
        }
        Some(end.min(Self::stalled_until(node).after(later_stalls)))
    }

    fn stalled_until(node: NodeId) -> TrueTime {
        TrueTime::ZERO.after(read_node(node, |it| it.stalled_until))
    }

    fn end_excuse(&mut self, node: NodeId, now: TrueTime) {
        let stalled_time = read_node(node, |it| it.stalled_time);
        if self.ended_excuses.get(&node).is_none_or(|it| it.stalled_time != stalled_time) {
            self.ended_excuses.insert(node, EndedExcuse { at: now, stalled_time });
        }
    }

    fn note_claim(&mut self, node: NodeId, now: TrueTime) {
        let mut is_fresh = now > Self::stalled_until(node).after(MAX_DELAY_OF_CLAIM);
        if let Some(resumption) = self.resumptions.get_mut(&node)
            && *resumption.first_claim_at.get_or_insert(now) < now
        {
            is_fresh |= !std::mem::replace(&mut resumption.has_claimed_again, true);
        }
        if is_fresh {
            self.end_excuse(node, now);
        }
    }

    /// Returns true if two nodes that have the role with terms have no excuse.
    fn has_rivals_with_terms(&self, now: TrueTime) -> bool {
        let lacks_excuse = |node: &&NodeId| self.excused_until(**node).is_some_and(|it| it <= now);
        self.holders_of_terms.iter().filter(lacks_excuse).count() > 1
    }

    /// Returns the first two holders that have no excuse, and the time since which that is true.
    fn unexcused_rivals(&self, now: TrueTime) -> Option<([(NodeId, TrueTime); 2], TrueTime)> {
        let mut running = Vec::new();
        for (&node, &since) in &self.holders {
            if let Some(until) = self.excused_until(node).filter(|until| *until <= now) {
                running.push((since, node, since.max(until)));
            }
        }
        running.sort_unstable();
        let [first, second, ..] = running[..] else { return None };
        Some(([(first.1, first.0), (second.1, second.0)], first.2.max(second.2)))
    }

    /// Returns the length that the overlap has now. An excuse may have ended since the last step.
    fn length_at(&self, now: TrueTime) -> Span {
        let measured = self.overlap.as_ref().map_or(Span::ZERO, |overlap| overlap.length);
        let mut start = self.overlap.as_ref().and_then(|overlap| overlap.measured_until);
        if start.is_none() {
            start = self.unexcused_rivals(now).map(|(_, since)| since.max(self.measured_at));
        }
        measured + start.map_or(Span::ZERO, |start| now.since(start))
    }

    /// Measures the overlap until now. Call this before each change of the holders.
    fn measure(&mut self, now: TrueTime) {
        let length = self.length_at(now);
        self.measured_at = now;
        let rivals = self.unexcused_rivals(now).map(|(rivals, _)| rivals);
        if let Some(rivals) = rivals {
            self.overlap.get_or_insert(Overlap {
                rivals,
                length,
                measured_until: None,
                renewals: BTreeMap::new(),
                is_in_gap: false,
                has_had_gap: false,
            });
        }
        if let Some(overlap) = &mut self.overlap {
            overlap.length = length;
            overlap.measured_until = rivals.map(|_| now);
        }
        if let Some(overlap) = &self.overlap
            && self.early_failure.is_none()
            && self.is_overlap_too_long()
        {
            self.early_failure = Some(self.failure(overlap.rivals, "at once"));
        }
    }

    fn is_overlap_too_long(&self) -> bool {
        let is_too_long =
            |length| self.allowed_overlap == Span::ZERO || length > self.allowed_overlap;
        self.overlap.as_ref().is_some_and(|overlap| is_too_long(overlap.length))
    }

    /// Returns the longest time without the role that is only a gap between two renewals.
    fn longest_gap(&self, role: &Role) -> Span {
        let lease = role.expires_after.unwrap_or(Span::ZERO).min(self.allowed_overlap);
        lease.max(self.allowed_overlap.mul_div_floor(1, 10))
    }

    fn add_holder(&mut self, node: NodeId, now: TrueTime) {
        self.holders.insert(node, now);
        let has_rivals = self.has_rivals();
        let Some(overlap) = self.overlap.as_mut().filter(|it| it.is_in_gap) else { return };
        if overlap.renewals.get(&node).is_none_or(|until| *until < now) {
            self.overlap = None;
        } else if has_rivals {
            overlap.is_in_gap = false;
            overlap.has_had_gap = true;
        }
    }

    fn remove_holder(&mut self, node: NodeId, now: TrueTime, gap: Span, report: &mut Report) {
        self.holders_of_terms.remove(&node);
        if !self.holders.contains_key(&node) {
            return;
        }
        self.measure(now);
        self.holders.remove(&node);
        // A paused node may keep the role through many handovers between the others.
        let has_rivals = self.has_rivals();
        if !has_rivals && self.is_overlap_too_long() {
            return self.end_overlap(report);
        }
        let Some(overlap) = &mut self.overlap else { return };
        // A renewal during a gap must not keep an overlap of long ago.
        if overlap.is_in_gap && overlap.renewals.values().all(|until| *until < now) {
            self.overlap = None;
            return;
        }
        overlap.renewals.insert(node, now.after(gap));
        if !has_rivals {
            overlap.is_in_gap = true;
            overlap.measured_until = None;
        }
    }

    /// Fails the run if the overlap was too long, and forgets it.
    fn end_overlap(&mut self, report: &mut Report) {
        let is_too_long = self.is_overlap_too_long();
        let Some(overlap) = self.overlap.take() else { return };
        if !is_too_long {
            return;
        }
        let length = Span::millis(overlap.length.as_nanos().div_ceil(1_000_000).max(1));
        let mut when = format!("at once, for {length}");
        if self.has_rivals() {
            when += " or more";
        }
        if overlap.rivals.iter().any(|(node, _)| self.resumptions.contains_key(node)) {
            when += ", beside the time that a pause excuses";
        }
        if overlap.has_had_gap {
            when += ", apart from short gaps before renewals";
        }
        if self.allowed_overlap > Span::ZERO {
            when += &format!("; `overlap` allows {}", self.allowed_overlap);
        } else if !self.has_rivals() {
            when += "; that is a bug, unless a holder only learns late of its loss, which `overlap` can allow";
        }
        self.fail(overlap.rivals, &when, report);
    }
}

impl<M: RunsPrograms> Check<M> for UniqueRole {
    fn interest(&self) -> EventKinds {
        use EventKind::{Crashed, Fact, Halted, Paused, Resumed};
        EventKinds::of(&[Fact, Crashed, Halted, Paused, Resumed])
    }

    fn observe(&mut self, event: &Event<'_, M>, view: View<'_, M>, report: &mut Report) {
        let Some(ProcessId { node, .. }) = event.process() else { return };
        if event.kind() == EventKind::Paused {
            return self.measure(view.now());
        }
        if event.kind() == EventKind::Resumed {
            self.resumptions.insert(node, Resumption::default());
            if self.holders.contains_key(&node) {
                self.overlap.take_if(|overlap| overlap.is_in_gap);
            }
            return;
        }
        let Event::Fact { fact, .. } = *event else {
            self.remove_holder(node, view.now(), Span::ZERO, report);
            // The stalls of one life delay no line of the next one. A node can crash before its first life has begun.
            if read_run(|run| run.nodes.get(node).is_some()) {
                self.end_excuse(node, view.now());
            }
            return;
        };
        let now = view.now();
        let Some(Fact(action)) = M::as_fact(fact) else { return };
        let version = read_node(node, |record| record.version.clone());
        let mut roles = version.program.roles.iter();
        let Some(own) = roles.find(|role| role.name == self.role) else { return };
        match action {
            Action::Printed(line) if own.is_ambiguous(line.text()) => {
                self.ambiguous_line.get_or_insert_with(|| escaped(line.text(), MAX_SHOWN_CHARS));
            }
            Action::Printed(line) if matches(&own.begins, line.text()) => {
                self.note_claim(node, now)
            }
            Action::TookTerm { role, term } if *role == self.role => {
                let first = *self.terms.entry(term.clone()).or_insert((node, now));
                self.holders.remove(&node);
                self.holders_of_terms.insert(node);
                let has_times = own.expires_after.is_some() || self.allowed_overlap > Span::ZERO;
                self.has_unjudged_overlap |= has_times && self.has_rivals_with_terms(now);
                if first.0 != node {
                    let mut when = format!("with `{}`", escaped(term, MAX_SHOWN_CHARS));
                    if !term.contains(|it: char| it.is_ascii_digit()) {
                        when += "; if that text is no term, begin its group in `begins` with `(?:`";
                    }
                    self.fail([first, (node, now)], &when, report);
                }
            }
            Action::ChangedRole { name, has_role } if *name == self.role => {
                if *has_role {
                    self.counts.exercised(now);
                    note_own_check();
                    self.add_holder(node, now);
                } else {
                    self.remove_holder(node, now, self.longest_gap(own), report);
                }
            }
            _ => {}
        }
    }

    fn watches_steps(&self) -> bool {
        true
    }

    fn after_step(&mut self, _: ProcessId, view: View<'_, M>, report: &mut Report) {
        if self.holders.len() < 2 {
            return;
        }
        self.measure(view.now());
        let limit = self.allowed_overlap + WATCHED_EXCESS;
        if self.overlap.as_ref().is_some_and(|overlap| overlap.length >= limit) {
            self.end_overlap(report);
        }
    }

    fn settled(&self) -> bool {
        !self.has_rivals()
    }

    fn needs_overtime(&self, now: TrueTime) -> bool {
        // The excuses of running nodes end, and the overlap then grows.
        self.has_rivals()
            && (self.unexcused_rivals(now).is_none() || self.length_at(now) <= self.allowed_overlap)
    }

    fn held_back(&self) -> Option<&Failure> {
        self.early_failure.as_ref()
    }

    fn judge_so_far(&mut self, view: View<'_, M>, report: &mut Report) {
        self.measure(view.now());
        self.end_overlap(report);
    }

    fn finish(&mut self, view: View<'_, M>, report: &mut Report) {
        self.judge_so_far(view, report);
        if self.has_unjudged_overlap || self.has_rivals_with_terms(view.now()) {
            report.note(format!(
                "two nodes had the role `{}` at once, but `begins` has a group, so only its texts are compared; to compare \
                 times, begin the group with `(?:`",
                self.role
            ));
        }
        if let Some(line) = &self.ambiguous_line {
            report.untested(format!(
                "the line `{line}` matches both `begins` and `ends` of the role `{}`; make one of them more exact",
                self.role
            ));
        } else if self.counts.exercised == 0 {
            report.untested(format!("no line matched `begins` of the role `{}`", self.role));
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        vec![self.counts.clone()]
    }
}

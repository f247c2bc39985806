//! The story of a failure. It adds offers to those of the whole run, ranks them all by their nearness to the failure, and lets the
//! same selection fill its rows.
//!
//! | module | offers |
//! | --- | --- |
//! | `machines` | the steps of state machines |
//! | `servers`, `lines` | what real programs print, and what their clients get |
//! | `value` | the way of a lost or stale value |
//! | `advice` | the fields that would set a failure of servers aside |

mod advice;
mod lines;
mod machines;
mod servers;
pub(super) mod value;

pub(super) use machines::MachineFacts;

use crate::steps::wording::Narrator;
use crate::story::fault_kinds::is_harsh;
use crate::story::selection::{Offer, REQUIRED, select};
use crate::story::values::names_in;
use crate::story::words::{clock_rate, time};
use crate::story::{Moment, MomentKind, Story};
use interregnum_core::{NodeId, NodeSet};
use interregnum_sim::campaign::recording::FailureTrace;
use interregnum_sim::cluster::event::EventKind;
use interregnum_sim::outcome::{Observed, Outcome, Violation};
use interregnum_sim::record::traced::{PowerFailure, TracedFault};
use interregnum_sim::scenario::{ChaosKind, CommandKind};
use interregnum_sim::system::NodeKind;
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// The characters of a row of a terminal with 100 columns, after the time. Some are lost where a row breaks.
const ROW_CHARS: usize = 84;
/// The effects of a fault, and the causes of a piece of evidence, are looked for within this time.
const NEAR_NS: u64 = 1_000_000_000;
/// The most faults of a story, and those of them that are always told. A reduced run may tell twice as many.
const MAX_FAULTS: usize = 8;
const FIRST_FAULTS: usize = 3;
/// A fault may still keep a hang from ending.
const MAX_LATE_FAULTS: usize = 2;
const MAX_RELATED: usize = 4;
/// The first ranks of the roles and moments of the system, and of the further faults, steps and lines.
const RELATED: usize = 10;
const FURTHER: usize = 20;
/// The least error of a clock's rate that a story mentions, in parts per million.
const MIN_CLOCK_ERROR: i64 = 1_000;

pub(super) struct FailureStory<'s, 't> {
    pub(super) narrator: &'s Narrator<'s, 't>,
    pub(super) trace: &'t FailureTrace,
    pub(super) outcome: &'s Outcome,
    pub(super) violation: &'s Violation,
    pub(super) kinds: &'s [NodeKind],
    /// Each has its most important loss first.
    pub(super) power_failures: &'s [PowerFailure],
    /// A reduced run has only the faults and losses that its failure needs.
    pub(super) is_reduced: bool,
    /// The story of the whole run, without moments.
    pub(super) story: Story,
    pub(super) offers: Vec<Offer<'s>>,
    /// The time from which on no client was served, or a role stayed vacant.
    pub(super) hang_ns: Option<u64>,
    /// The nodes and the times of the evidence.
    pub(super) involved: NodeSet,
    pub(super) times: Vec<u64>,
}

/// A stored failure may name any number.
pub(super) fn nodes_of(violation: &Violation) -> NodeSet {
    violation.nodes.iter().filter(|node| **node < NodeSet::CAPACITY).copied().map(NodeId).collect()
}

fn rows_of(moment: &Moment) -> usize {
    let evidence = moment.evidence.as_ref().map_or(0, |note| note.chars().count());
    (moment.text().chars().count() + evidence).div_ceil(ROW_CHARS)
}

/// The commands that make the load of a test are no faults to a reader.
fn is_load(traced: &TracedFault) -> bool {
    let kind = traced.fault.command_name().map(CommandKind::of);
    matches!(kind, Some(CommandKind::ParallelDriver | CommandKind::Anytime))
}

/// Returns the mean error of the rate of a node's clock in its last life, from this time on.
pub(super) fn clock_error_ppm(trace: &FailureTrace, node: u8, since_ns: u64) -> Option<i64> {
    let own = trace.events.iter().rev().filter(|line| line.node() == Some(node));
    // The last writes of a life can follow its crash, and still have the clock of that life.
    let own = own.take_while(|line| {
        !matches!(line.kind, EventKind::Crashed | EventKind::Booted) && line.at_ns >= since_ns
    });
    let mut readings = own.filter_map(|line| Some((line.at_ns, line.clock?.0)));
    let (last_ns, last_reading) = readings.next()?;
    let (first_ns, first_reading) = readings.last()?;
    let real_ns = i128::from(last_ns - first_ns);
    let local_ns = i128::from(last_reading) - i128::from(first_reading);
    let ppm = ((local_ns - real_ns) * 1_000_000).checked_div(real_ns)?;
    i64::try_from(ppm / 100 * 100).ok()
}

impl<'s> FailureStory<'s, '_> {
    /// Offers a further moment, with its place among those of the same time.
    fn add(&mut self, rank: usize, at_ns: u64, place: usize, what: String) -> &mut Offer<'s> {
        let offer = Offer::new(at_ns, MomentKind::Step, what);
        self.offers.push_mut(Offer { rank: Some(rank), place: place.saturating_add(2), ..offer })
    }

    fn host(&self, node: NodeId) -> String {
        self.narrator.nodes.nodes.of_node(node)
    }

    /// Returns true if a moment comes too long after the beginning of a hang to be its cause.
    fn is_late(&self, at_ns: u64) -> bool {
        self.hang_ns.is_some_and(|hang_ns| at_ns > hang_ns + NEAR_NS)
    }

    /// Returns the time in which a fault and its first effects can be seen.
    fn period_of(&self, fault: &Moment) -> (u64, u64) {
        (fault.at_ns, fault.until_ns.unwrap_or(self.violation.at_ns).saturating_add(NEAR_NS))
    }

    /// Ranks the faults, and returns the indices of those that may be told, the most likely cause first.
    fn rank_faults(&mut self, has_losses: &dyn Fn(&Self, &Offer<'_>) -> bool) -> Vec<usize> {
        let first_ns = self.times.iter().min().copied().unwrap_or(self.violation.at_ns);
        let mut faults = Vec::from_iter(0..self.offers.len());
        faults.retain(|index| {
            let Offer { moment, fault, .. } = &self.offers[*index];
            // The lines of a real program tell its exits.
            let is_told = fault.map_or(self.trace.limits().is_brief, |it| !is_load(it));
            moment.kind == MomentKind::Fault && is_told
        });
        faults.sort_by_cached_key(|index| {
            let offer = &self.offers[*index];
            let (from, to) = self.period_of(&offer.moment);
            let covers = |at_ns: &u64| (from.saturating_sub(NEAR_NS / 4)..=to).contains(at_ns);
            let hits_involved = !offer.nodes.intersection(self.involved).is_empty();
            let kind = offer.fault.and_then(|traced| traced.fault.chaos_kind());
            let is_of_clock = matches!(kind, Some(ChaosKind::ClockRate | ChaosKind::ClockStep));
            let is_harsh =
                offer.fault.is_none_or(is_harsh) || is_of_clock && self.has_two_holders();
            let begins_hang = self.hang_ns.iter().any(covers);
            let is_near = self.times.iter().any(covers) || to >= first_ns;
            Reverse((begins_hang, has_losses(self, offer), hits_involved, is_harsh, is_near, from))
        });
        // A mild fault that recurs on the same nodes is told once.
        let mut kinds = BTreeSet::new();
        faults.retain(|index| {
            let Offer { fault, nodes, .. } = &self.offers[*index];
            fault.is_none_or(|it| {
                self.is_reduced
                    || is_harsh(it)
                    || kinds.insert((it.fault.label(), it.fault.command_name(), *nodes))
            })
        });
        let mut late_count = 0;
        faults.retain(|index| {
            late_count += usize::from(self.is_late(self.offers[*index].moment.at_ns));
            self.is_reduced
                || late_count <= MAX_LATE_FAULTS
                || !self.is_late(self.offers[*index].moment.at_ns)
        });
        faults.truncate(if self.is_reduced { 2 * MAX_FAULTS } else { MAX_FAULTS });
        for (place, index) in faults.iter().enumerate() {
            let is_required = place < FIRST_FAULTS || self.is_reduced;
            self.offers[*index].raise_to(if is_required { REQUIRED } else { FURTHER + place });
        }
        faults
    }

    /// Returns true if two terms of a role last at the failure.
    fn has_two_holders(&self) -> bool {
        let at_ns = self.violation.at_ns;
        self.story.lanes(self.outcome).iter().any(|lane| {
            let ends =
                lane.terms.iter().filter(|term| term.from_ns <= at_ns).map(|term| &term.ended);
            ends.filter(|end| end.as_ref().is_none_or(|(end_ns, _)| *end_ns >= at_ns)).count() > 1
        })
    }

    /// Ranks the few changes of roles and moments of the system that concern the failure most.
    fn rank_related(&mut self) {
        let failure_names = BTreeSet::from_iter(names_in(self.violation.sentence()));
        let required = self.offers.iter().filter(|offer| offer.rank == Some(REQUIRED));
        let steps = required.filter(|offer| offer.moment.kind != MomentKind::Fault);
        let step_times = BTreeSet::from_iter(steps.map(|offer| offer.moment.at_ns));
        let times = Vec::from_iter(self.times.iter().copied().chain([self.violation.at_ns]));
        // Then the moments about other roles or keys do not help.
        let is_about_one_key = self.offers.iter().any(|it| !it.names.is_disjoint(&failure_names));
        let mut rated = Vec::new();
        for (index, Offer { moment, names, nodes, .. }) in self.offers.iter().enumerate() {
            let is_beside_step = step_times.contains(&moment.at_ns);
            let term = moment.at_ns..=moment.until_ns.unwrap_or(0);
            let is_near = match moment.kind {
                MomentKind::System => is_beside_step,
                MomentKind::Role if !is_beside_step => times.iter().any(|it| term.contains(it)),
                _ => continue,
            };
            let shared_names = names.intersection(&failure_names).count();
            let is_involved = !nodes.intersection(self.involved).is_empty();
            let rating = (shared_names, is_near, is_involved);
            if shared_names > 0 || is_near || is_involved && (names.is_empty() || !is_about_one_key)
            {
                rated.push((rating, moment.at_ns, index));
            }
        }
        rated.sort_unstable_by_key(|rated| Reverse(*rated));
        let mut told = BTreeSet::new();
        rated.retain(|(.., index)| {
            told.insert((&self.offers[*index].names, self.offers[*index].nodes))
        });
        for (place, (.., index)) in rated.into_iter().take(MAX_RELATED).enumerate() {
            let rank = if place < 2 { RELATED } else { FURTHER };
            self.offers[index].raise_to(rank + place);
        }
    }

    /// Says how fast the clocks of the nodes of the failure have run since their last starts, unless all were nearly right.
    fn describe_clocks(&self) -> Option<String> {
        let since_ns = self.times.iter().min()?;
        let mut rates = Vec::new();
        for node in self.violation.nodes.iter().take(MAX_RELATED) {
            let ppm = clock_error_ppm(self.trace, *node, *since_ns);
            if let Some(ppm) = ppm.filter(|ppm| ppm.abs() >= MIN_CLOCK_ERROR) {
                rates.push(format!(
                    "the clock of {} runs {}",
                    self.host(NodeId(*node)),
                    clock_rate(ppm)
                ));
            }
        }
        let since = time(*since_ns);
        (!rates.is_empty()).then(|| format!("On average since {since}, {}.", rates.join(", and ")))
    }

    /// Returns the story in about this number of rows.
    fn finish(mut self, room: usize, mut notes: Vec<String>) -> Story {
        self.rank_related();
        for offer in &mut self.offers {
            if offer.begins_hang && Some(offer.moment.at_ns) == self.hang_ns {
                offer.raise_to(REQUIRED);
            }
            // The calm phase ends the faults of a stall, and its cuts may cause a failure of any kind.
            let matters = self.outcome.observed == Observed::Stalled || !offer.nodes.is_empty();
            if offer.moment.kind == MomentKind::Calm && matters {
                offer.raise_to(REQUIRED);
            }
            if offer.moment.kind != MomentKind::Fault {
                offer.moment.series = None;
            }
        }
        notes.extend(self.describe_clocks());
        let note_rows: usize =
            notes.iter().map(|note| note.chars().count().div_ceil(ROW_CHARS)).sum();
        let moments = select(&self.offers, room - note_rows.min(room / 2), &rows_of);
        let faults = self.offers.iter().filter_map(|offer| offer.fault).filter(|it| !is_load(it));
        let mut untold = BTreeSet::from_iter(faults.map(|traced| traced.number));
        for Offer { moment, .. } in &self.offers {
            // The other faults of a told series are counted as its repeats.
            let tells_it = |told: &Moment| {
                told.fault == moment.fault || told.series.is_some() && told.series == moment.series
            };
            if let Some(number) = moment.fault
                && moments.iter().any(tells_it)
            {
                untold.remove(&number);
            }
        }
        let left_out = untold.len() as u64;
        Story { moments, notes, left_out, ..self.story }
    }
}

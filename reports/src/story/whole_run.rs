//! Offers all moments of a run, each with the fault that has caused it and with the series that it repeats.

use super::fault_kinds::{SEARCHED_FAULTS, is_harsh, is_instant, only_stops, stops_processes};
use super::node_names::{fold_runs_of_nodes, node_in};
use super::printed_lines::{MAX_LINE_CHARS, quote};
use super::processes::{ChangeKind, ProcessChange};
use super::selection::{MAX_LISTED_FAULTS, Offer};
use super::values::{names_in, readable, tokens};
use super::words::{self, Words, calm_began_ns, end_ns};
use super::{Breach, MomentKind, debug_tree, roles};
use crate::formatting::{abridged, format_length};
use interregnum_core::{NodeSet, Span};
use interregnum_sim::check::RoleLane;
use interregnum_sim::cluster::QueueKind;
use interregnum_sim::record::chronicle::{Chronicle, Entry};
use interregnum_sim::record::traced::TracedFault;
use interregnum_sim::run::describe_queue;
use interregnum_sim::run::latency::Outage;
use interregnum_sim::scenario::{ChaosKind, Duration, Fault};
use std::collections::{BTreeMap, BTreeSet};

/// The most characters of a moment, and of a fact in one.
const MAX_MOMENT_CHARS: usize = 240;
const MAX_CLAIM_CHARS: usize = 70;
/// A shorter outage is no moment. The time line shows it.
pub(super) const MIN_OUTAGE_NS: u64 = 250_000_000;
/// A shorter time of service does not end a series of outages.
const MIN_SERVICE_NS: u64 = 1_000_000_000;
/// A fault has consequences for as long after its end as it has lasted, and at least for this time.
const MIN_AFTERMATH_NS: u64 = 1_000_000_000;

/// The faults of a run and its calm phase, oldest first.
pub(super) struct Causes<'o, 'c>(&'o [Offer<'c>]);

impl Causes<'_, '_> {
    pub(super) const fn time_of(&self, index: usize) -> u64 {
        self.0[index].moment.at_ns
    }

    /// Returns true if this cause keeps one of these nodes paused at this time.
    pub(super) fn is_pause_at(&self, index: usize, at_ns: u64, nodes: NodeSet) -> bool {
        let offer = &self.0[index];
        offer.fault.is_some_and(|traced| traced.fault.is(ChaosKind::Pause))
            && offer.moment.until_ns.is_none_or(|until_ns| at_ns < until_ns)
            && !offer.nodes.intersection(nodes).is_empty()
    }

    /// Returns the fault that best explains what happens to these nodes at this time, and true if it has stopped one of them or
    /// cut it off.
    pub(super) fn at(&self, at_ns: u64, nodes: NodeSet) -> Option<(usize, bool)> {
        let count = self.0.partition_point(|offer| offer.moment.at_ns <= at_ns);
        let mut rated = Vec::new();
        for (index, offer) in self.0[..count].iter().enumerate().rev().take(SEARCHED_FAULTS) {
            let moment = &offer.moment;
            let until_ns = moment.until_ns.unwrap_or(u64::MAX);
            let aftermath_ns = MIN_AFTERMATH_NS.max(until_ns - moment.at_ns);
            let can_be_cause = moment.kind != MomentKind::Repair && offer.has_effect;
            if can_be_cause && at_ns <= until_ns.saturating_add(aftermath_ns) {
                let hits = !offer.nodes.intersection(nodes).is_empty();
                let is_harsh = offer.fault.is_none_or(is_harsh);
                rated.push(((hits, is_harsh, at_ns <= until_ns), index));
            }
        }
        rated.into_iter().max().map(|((hits, is_harsh, _), index)| (index, hits && is_harsh))
    }
}

/// Returns the faults that had an effect, apart from those that the changes of processes and the calm phase tell.
pub(super) fn other_faults<'c>(words: Words<'_>, chronicle: &'c Chronicle) -> Vec<&'c TracedFault> {
    let calm_ns = calm_began_ns(words.outcome).unwrap_or(u64::MAX);
    let mut told = Vec::from_iter(&chronicle.faults);
    told.retain(|TracedFault { fault, change, has_effect, at_ns, .. }| {
        // The picture shows a cut link even if no message takes it.
        let is_visible = *has_effect || fault.is(ChaosKind::Partition);
        change.is_some() || is_visible && !only_stops(fault) && *at_ns < calm_ns
    });
    told
}

pub(super) fn offers<'c>(
    words: Words<'_>,
    chronicle: &'c Chronicle,
    changes: &[ProcessChange<'c>],
    lanes: &[&RoleLane],
    breach: Option<&Breach>,
) -> Vec<Offer<'c>> {
    let end_ns = end_ns(words.outcome);
    let mut offers = fault_offers(words, chronicle);
    offers.extend(changes.iter().map(|change| process_offer(words, change)));
    offers.retain(|offer| offer.moment.at_ns <= end_ns);
    offers.sort_by_key(|offer| offer.moment.at_ns);
    let faults = offers.iter().filter_map(|offer| offer.fault);
    let pattern_count = BTreeSet::from_iter(faults.map(|it| pattern_of(it, false))).len();
    let are_random = pattern_count > MAX_LISTED_FAULTS.max(words.outcome.scripted.len());
    for offer in &mut offers {
        offer.pattern.extend(offer.fault.map(|traced| pattern_of(traced, are_random)));
        offer.moment.fault = offer.fault.map(|traced| traced.number);
    }
    let causes = Causes(&offers);
    let mut consequences = told_offers(words, chronicle, &causes, breach);
    consequences.extend(roles::offers(words, lanes, chronicle, &causes, &consequences));
    if let Some(breach) = breach {
        // The wait may be that of a lower layer.
        let lower = Vec::from_iter(words.outcome.lanes.iter().filter(|it| it.is_of_lower_layer));
        let terms = roles::offers(words, &lower, chronicle, &causes, &[]);
        consequences.extend(terms.into_iter().filter(|it| breach.is_near(it.moment.at_ns)));
    }
    consequences.extend(line_offers(words, chronicle, &causes));
    consequences.extend(outage_offers(words, &causes));
    consequences.retain(|offer| offer.moment.at_ns <= end_ns);
    offers.extend(consequences);
    let mut series = BTreeMap::new();
    for index in 0..offers.len() {
        let Offer { moment, pattern, .. } = &offers[index];
        // The recovery from a fault does not repeat the reaction to it.
        let cause =
            moment.cause.filter(|_| !are_random).map(|cause| &offers[cause].moment).map(|cause| {
                (
                    cause.series,
                    moment.kind == MomentKind::System && cause.until_ns <= Some(moment.at_ns),
                )
            });
        let next_number = series.len();
        let number = *series.entry((moment.kind, pattern.clone(), cause)).or_insert(next_number);
        let Offer { moment, begins_hang, .. } = &mut offers[index];
        moment.series = (moment.kind != MomentKind::Repair && !*begins_hang).then_some(number);
        moment.what = abridged(&moment.what, MAX_MOMENT_CHARS);
    }
    offers
}

/// The repetitions of a listed fault differ only in their times. Random faults repeat each other if they have the same kind.
fn pattern_of(TracedFault { fault, change, number, .. }: &TracedFault, is_random: bool) -> String {
    match change {
        Some(_) => number.to_string(),
        None if is_random => fault.command_name().unwrap_or(fault.label()).to_owned(),
        None => Fault { at: Duration(Span::ZERO), dice: None, ..fault.clone() }.to_string(),
    }
}

fn fault_offers<'c>(words: Words<'_>, chronicle: &'c Chronicle) -> Vec<Offer<'c>> {
    let mut offers = Vec::new();
    let calm_ns = calm_began_ns(words.outcome);
    if let Some(at_ns) = calm_ns.filter(|_| words.outcome.calm.is_some()) {
        let what = format!("the calm phase begins{}", words.limits_of_calm());
        let mut offer = Offer::new(at_ns, MomentKind::Calm, what);
        for traced in chronicle.faults.iter().filter(|traced| traced.at_ns >= at_ns) {
            for cut in &traced.cuts {
                offer.nodes = offer.nodes.union(cut.from.nodes).union(cut.to.nodes);
            }
            if words.outcome.violation.is_some() && !traced.cuts.is_empty() {
                offer.moment.what += &format!("; {}", words.cuts(&traced.cuts));
            }
        }
        if words.outcome.violation.is_some() {
            offer.moment.what += &words.lasting_faults(&chronicle.faults);
        }
        offers.push(offer);
    }
    for traced in other_faults(words, chronicle) {
        let mut offer = Offer::new(traced.at_ns, MomentKind::Fault, words.fault(traced));
        offer.fault = Some(traced);
        offer.has_effect = traced.has_effect;
        offer.nodes = traced.nodes;
        for cut in &traced.cuts {
            // Most nodes of the larger side go on as before.
            let sides = [cut.from.nodes, cut.to.nodes];
            let smaller = sides.into_iter().min_by_key(|side| side.len());
            offer.nodes = offer.nodes.union(smaller.unwrap_or_default());
        }
        let until_ns =
            if is_instant(traced) { Some(traced.at_ns) } else { traced.ended_at_ns.or(calm_ns) };
        offer.moment.until_ns = until_ns.filter(|until_ns| *until_ns >= traced.at_ns);
        offers.push(offer);
        if let Some(until_ns) = traced.ended_at_ns.filter(|at_ns| *at_ns > traced.at_ns)
            && traced.change.is_none()
            && !stops_processes(traced)
        {
            offers.push(Offer::new(until_ns, MomentKind::Repair, Words::end_of_fault(traced)));
        }
    }
    offers
}

fn process_offer<'c>(words: Words<'_>, change: &ProcessChange<'c>) -> Offer<'c> {
    let &ProcessChange { at_ns, kind, nodes, .. } = change;
    let until_ns = change.ends.last().copied().filter(|_| change.remaining.is_empty());
    let what = words.processes(change, until_ns.map(|until_ns| until_ns - at_ns));
    let moment_kind = if kind.is_repair() { MomentKind::Repair } else { MomentKind::Fault };
    let mut offer =
        Offer { nodes, pattern: format!("{kind:?}"), ..Offer::new(at_ns, moment_kind, what) };
    offer.moment.until_ns = until_ns;
    offer.fault = change.fault;
    // A change is tied only to a fault with an effect, and only faults pause processes.
    offer.has_effect = change.fault.is_some() || kind != ChangeKind::Pause;
    offer
}

/// Returns the moments that the system has told. Of the facts of a process, only those of a new kind count. Only a failure and a
/// `breach` have the storyteller's details.
fn told_offers<'c>(
    words: Words<'_>,
    chronicle: &Chronicle,
    causes: &Causes<'_, '_>,
    breach: Option<&Breach>,
) -> Vec<Offer<'c>> {
    let mut offers = Vec::new();
    let mut add = |at_ns: u64, kind: MomentKind, subject: String, text: &str, line| {
        let named =
            if kind == MomentKind::System { words.names.in_clause(text) } else { text.to_owned() };
        let mut offer = Offer::new(at_ns, kind, subject + &fold_runs_of_nodes(&named));
        offer.line = line;
        offer.nodes = tokens(text).filter_map(node_in).collect();
        offer.names = names_in(text).collect();
        offer.pattern = text.replace(char::is_numeric, "");
        offer.moment.cause = causes.at(at_ns, offer.nodes).map(|(index, _)| index);
        offers.push(offer);
    };
    let mut last_claims = BTreeMap::new();
    for (at_ns, entry) in &chronicle.entries {
        if let Entry::Told(told) = entry {
            add(*at_ns, MomentKind::System, String::new(), &readable(&told.words), told.line);
        } else if let Entry::QueueGrows { node, kind, filler, wait } = *entry {
            let text = describe_queue(node, kind, filler, &format_length(wait.as_nanos()));
            add(*at_ns, MomentKind::System, String::new(), &text, None);
        } else if let Entry::QueueDrained { node, kind, longest_wait } = *entry {
            let place = if kind == QueueKind::Links { "at the links of" } else { "of" };
            let wait = format_length(longest_wait.as_nanos());
            let text = format!("the queue {place} {node} has drained, after waits of up to {wait}");
            add(*at_ns, MomentKind::System, String::new(), &text, None);
        } else if let Entry::Claim(process, fact) = entry
            && let Some(kind) = tokens(fact).next()
            && last_claims.insert(process, kind) != Some(kind)
        {
            let subject = format!("{} claims ", words.names.of_process(*process));
            let fact = debug_tree::abridged(fact, MAX_CLAIM_CHARS, &BTreeSet::new());
            add(*at_ns, MomentKind::Claim, subject, &fact, None);
        }
    }
    for (at_ns, told) in &chronicle.details {
        if words.outcome.violation.is_some() || breach.is_some_and(|it| it.is_near(*at_ns)) {
            add(*at_ns, MomentKind::System, String::new(), &readable(&told.words), told.line);
        }
    }
    offers
}

fn line_offers<'c>(
    words: Words<'_>,
    chronicle: &Chronicle,
    causes: &Causes<'_, '_>,
) -> Vec<Offer<'c>> {
    let mut offers = Vec::new();
    for (at_ns, node, text) in &chronicle.lines {
        let what = quote(&words.names.nodes.of_node(*node), text, MAX_LINE_CHARS);
        let mut offer = Offer::new(*at_ns, MomentKind::System, what);
        offer.nodes = NodeSet::from_iter([*node]);
        offer.pattern = text.replace(char::is_numeric, "");
        offer.moment.cause = causes.at(*at_ns, offer.nodes).map(|(index, _)| index);
        offers.push(offer);
    }
    offers
}

fn outage_offers<'c>(words: Words<'_>, causes: &Causes<'_, '_>) -> Vec<Offer<'c>> {
    let end_ns = end_ns(words.outcome);
    let is_series = |one: &Outage, next: &Outage| {
        next.at_ns < one.until_ns() + MIN_SERVICE_NS && next.until_ns() < end_ns
    };
    let mut offers = Vec::new();
    for series in words.outcome.latency.outages.chunk_by(is_series) {
        let Some(longest) = series.iter().max_by_key(|outage| outage.lasted_ns) else { continue };
        if longest.lasted_ns < MIN_OUTAGE_NS {
            continue;
        }
        let until_ns = series[series.len() - 1].until_ns();
        let mut offer = Offer::new(until_ns, MomentKind::Service, words::outages(series));
        if until_ns >= end_ns {
            let length = format_length(end_ns.saturating_sub(longest.at_ns));
            let what = format!("no client is served from here on, for the last {length}");
            offer =
                Offer { begins_hang: true, ..Offer::new(longest.at_ns, MomentKind::Service, what) };
        }
        offer.moment.span_ns = Some(series.iter().map(|outage| outage.lasted_ns).sum());
        // An outage begins at the last answer, and so just before its cause.
        let cause = causes.at(longest.at_ns + MIN_OUTAGE_NS, NodeSet::EMPTY);
        offer.moment.cause = cause.map(|(index, _)| index);
        offers.push(offer);
    }
    offers
}

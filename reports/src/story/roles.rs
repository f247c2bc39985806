//! Offers the changes of roles.

use super::MomentKind;
use super::selection::Offer;
use super::values::names_in;
use super::whole_run::{Causes, MIN_OUTAGE_NS};
use super::words::{Words, end_ns};
use crate::formatting::format_length;
use interregnum_core::{NodeId, NodeSet};
use interregnum_sim::check::lane::vacancies;
use interregnum_sim::check::{HolderTerm, RoleLane};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::outcome::Observed;
use interregnum_sim::record::chronicle::Chronicle;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// A shorter time without a leader is not mentioned.
const MIN_GAP_NS: u64 = 10_000_000;

fn nodes_of(term: &HolderTerm) -> NodeSet {
    term.node.map(NodeId).into_iter().collect()
}

fn offer_of<'c>(lane: &RoleLane, term: &HolderTerm, at_ns: u64, what: String) -> Offer<'c> {
    Offer {
        nodes: nodes_of(term),
        names: names_in(&lane.name).chain(names_in(&term.full_name())).collect(),
        // Only the terms of the same holder repeat each other.
        pattern: format!("{} {}", lane.name, term.who),
        ..Offer::new(at_ns, MomentKind::Role, what)
    }
}

/// Returns a moment for the beginning of each term, and for the end of a leader's term. `told` has the moments of the system.
pub(super) fn offers<'c>(
    words: Words<'_>,
    lanes: &[&RoleLane],
    chronicle: &Chronicle,
    causes: &Causes<'_, '_>,
    told: &[Offer<'_>],
) -> Vec<Offer<'c>> {
    let told_times = BTreeSet::from_iter(told.iter().map(|offer| offer.moment.at_ns));
    let mut offers = Vec::new();
    for lane in lanes {
        if lane.has_leaders() {
            offers.extend(offers_of_leaders(
                words,
                lane,
                chronicle.vacancies.get(&lane.name),
                causes,
            ));
            continue;
        }
        // The system's own words say it better.
        for term in lane.terms.iter().filter(|term| !told_times.contains(&term.from_ns)) {
            let what = format!("{}: {}", lane.name, words.holder(term));
            let mut offer = offer_of(lane, term, term.from_ns, what);
            offer.moment.cause = causes.at(term.from_ns, NodeSet::EMPTY).map(|(index, _)| index);
            offer.pattern.clear();
            offers.push(offer);
        }
        offers.extend(last_vacancy(words, lane, causes));
    }
    offers
}

/// Returns the end of the last term of a run that has stalled, such as that of a lock.
fn last_vacancy<'c>(
    words: Words<'_>,
    lane: &RoleLane,
    causes: &Causes<'_, '_>,
) -> Option<Offer<'c>> {
    let end_ns = end_ns(words.outcome);
    if words.outcome.observed != Observed::Stalled {
        return None;
    }
    let term = lane.terms.last()?;
    let (at_ns, why) = term.ended.as_ref().filter(|(at_ns, _)| at_ns + MIN_OUTAGE_NS <= end_ns)?;
    let (holder, length) = (words.holder(term), format_length(end_ns - at_ns));
    let what = format!(
        "{}: the term of {holder} ends ({why}), and none follows in the last {length}",
        lane.name
    );
    let mut offer = Offer { begins_hang: true, ..offer_of(lane, term, *at_ns, what) };
    offer.moment.cause = causes.at(*at_ns, nodes_of(term)).map(|(index, _)| index);
    Some(offer)
}

/// Returns the time without a leader before `term`, as the measures count it.
fn vacancy_before(term: &HolderTerm, previous: &HolderTerm, vacancies: &[Range<TrueTime>]) -> u64 {
    let count = vacancies.partition_point(|vacancy| vacancy.end.0 <= term.from_ns);
    // A lane may learn of its leader a little later than the measures do.
    let is_close = |vacancy: &&Range<TrueTime>| {
        vacancy.end.0 > previous.from_ns && term.from_ns - vacancy.end.0 < MIN_OUTAGE_NS
    };
    let vacancy = vacancies[..count].last().filter(is_close);
    vacancy.map_or(0, |vacancy| vacancy.end.since(vacancy.start).as_nanos())
}

/// `measured` has the times without a leader, unless the system only draws its leaders.
fn offers_of_leaders<'c>(
    words: Words<'_>,
    lane: &RoleLane,
    measured: Option<&Vec<Range<TrueTime>>>,
    causes: &Causes<'_, '_>,
) -> Vec<Offer<'c>> {
    // After the end of a system's claims, its checks no longer follow the roles.
    let claims_end = words.outcome.caveats.iter().find(|caveat| caveat.ends_claims);
    let end_ns = end_ns(words.outcome).min(claims_end.map_or(u64::MAX, |caveat| caveat.at_ns));
    let until_ns = |term: &HolderTerm| term.ended.as_ref().map_or(end_ns, |it| end_ns.min(it.0));
    let gaps = BTreeMap::from_iter(vacancies(lane, end_ns));
    let mut offers = Vec::new();
    // The earlier term that lasts longest.
    let mut previous: Option<&HolderTerm> = None;
    for term in &lane.terms {
        let from_ns = term.from_ns;
        if term.ended.as_ref().is_some_and(|(at_ns, _)| *at_ns == from_ns) {
            continue;
        }
        let mut offer = offer_of(lane, term, from_ns, words.term(lane, term, "leads"));
        let moment = &mut offer.moment;
        moment.until_ns = Some(until_ns(term).max(from_ns));
        moment.span_ns = Some(until_ns(term).saturating_sub(from_ns));
        if let Some(previous) = previous {
            offer.pattern += previous.ended.as_ref().map_or("lasts", |(_, why)| why);
            let gap_ns = match measured {
                Some(vacancies) => vacancy_before(term, previous, vacancies),
                None => from_ns.saturating_sub(until_ns(previous)),
            };
            let overlap_ns = until_ns(previous).min(until_ns(term)).saturating_sub(from_ns);
            let holder = words.holder(previous);
            let cause = causes.at(until_ns(previous).min(from_ns), nodes_of(previous));
            moment.cause = cause.map(|(index, _)| index);
            moment.span_ns = moment.span_ns.max(Some(gap_ns));
            if gap_ns >= MIN_GAP_NS {
                moment.what += &format!(", after {} without a leader", format_length(gap_ns));
            }
            if overlap_ns >= MIN_OUTAGE_NS {
                let length = format_length(overlap_ns);
                let is_paused = cause.is_some_and(|(index, _)| {
                    causes.is_pause_at(index, from_ns, nodes_of(previous))
                });
                let state = if is_paused { ", which is paused," } else { "" };
                moment.what += &format!(", while {holder}{state} keeps the role too for {length}");
            } else if cause.is_none_or(|(_, is_sure)| !is_sure) {
                match &previous.ended {
                    Some((at_ns, why)) if *at_ns < end_ns => {
                        moment.what += &format!(" ({holder}: {why})")
                    }
                    _ => moment.what += &format!(", while {holder} still leads"),
                }
            }
        }
        offers.push(offer);
        if previous.is_none_or(|previous| until_ns(previous) < until_ns(term)) {
            previous = Some(term);
        }
        let Some((at_ns, why)) = &term.ended else { continue };
        let Some(gap_end_ns) = gaps.get(at_ns) else { continue };
        if claims_end.is_some() && *gap_end_ns >= end_ns {
            continue;
        }
        let gap_ns = gap_end_ns.min(&end_ns).saturating_sub(*at_ns);
        let what = format!("{} ({why})", words.term(lane, term, "no longer leads"));
        let mut offer = offer_of(lane, term, *at_ns, what);
        offer.pattern += &format!("ends {why}");
        offer.begins_hang = *gap_end_ns >= end_ns && gap_ns >= MIN_OUTAGE_NS;
        let cause = causes.at(*at_ns, nodes_of(term)).map(|(index, _)| index);
        offer.moment.cause = cause;
        // The beginning of the next term tells the gap, so this moment must not compete with it.
        offer.moment.span_ns = Some(if offer.begins_hang { gap_ns } else { gap_ns / 5 });
        if offer.begins_hang {
            let length = format_length(gap_ns);
            offer.moment.what += &format!(", and has no successor in the last {length}");
        } else if cause.is_some_and(|index| causes.time_of(index) == *at_ns) {
            continue;
        }
        offers.push(offer);
    }
    offers
}

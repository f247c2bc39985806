//! Draws which process held a role, a lease or something similar at which time, with one row for each.

use super::Shown;
use crate::formats::bars::chart::{BAD, DOWN, FAULT, GOOD, RULE, STRETCH};
use crate::formats::bars::figure::{Figure, Paint, Row, Span};
use crate::story::scene::{is_held_at, moved_first};
use interregnum_sim::check::{HolderTerm, RoleLane};

const MAX_LANES: usize = 4;
/// The number of terms that the simulator keeps of a lane: the last ones.
const MAX_TERMS: usize = 200;
const LANE_HEIGHT: u32 = 190;
const HELD: Paint<'_> = Paint::new("has the role", RULE).framed();
const RIVAL: Paint<'_> = Paint::new("the failure", BAD).framed();

impl<'r> Shown<'r> {
    /// Returns the number of lanes that have no room.
    pub(super) fn add_lanes(&self, figure: &mut Figure<'r>) -> usize {
        let mut lanes = moved_first(&self.story.lanes(self.outcome));
        let breach = self.story.breach.as_ref();
        let has_breach =
            |lane: &RoleLane| breach.is_some_and(|it| it.role.as_ref() == Some(&lane.name));
        lanes.sort_by_key(|lane| self.rivals_in(lane).is_empty() && !has_breach(lane));
        let hidden = lanes.drain(lanes.len().min(MAX_LANES)..).count();
        lanes.sort_by_key(|lane| (lane.name.len(), &lane.name));
        // Each kind of stretch gets the next colour. Kinds without a colour are not drawn.
        let mut paints = Vec::<Paint<'r>>::new();
        let mut colors = [STRETCH, GOOD, FAULT].into_iter();
        for lane in lanes {
            let mut spans = Vec::new();
            for stretch in &lane.stretches {
                if !paints.iter().any(|paint| paint.name == stretch.what) {
                    paints.extend(colors.next().map(|color| Paint::new(&stretch.what, color)));
                }
                let paint = paints.iter().find(|paint| paint.name == stretch.what);
                spans.extend(paint.map(|paint| paint.span(stretch.from_ns, stretch.to_ns)));
            }
            let terms = &lane.terms[lane.terms.len().saturating_sub(MAX_TERMS)..];
            if terms.len() == MAX_TERMS {
                spans.push(Paint::new("not kept", DOWN).framed().span(0, terms[0].from_ns));
            }
            figure.add_band(&lane.name, LANE_HEIGHT, spans);
            self.add_terms(figure, terms, &self.rivals_in(lane));
            // It covers the terms that the measure does not count.
            if let Some(breach) = breach.filter(|_| has_breach(lane))
                && let Some(row) = figure.rows.last_mut()
            {
                let paint = Paint::new("the longest time without one", BAD);
                row.spans.push(paint.span(breach.from_ns, breach.until_ns));
            }
        }
        hidden
    }

    /// Returns the terms that overlap at the failure, if that is about their nodes.
    fn rivals_in(&self, lane: &'r RoleLane) -> Vec<&'r HolderTerm> {
        let Some(violation) = &self.outcome.violation else { return Vec::new() };
        let is_blamed =
            |term: &HolderTerm| term.node.is_some_and(|it| self.story.blamed.contains(&it));
        let held =
            lane.terms.iter().filter(|term| is_held_at(term, violation.at_ns) && is_blamed(term));
        let rivals = Vec::from_iter(held.take(2));
        if rivals.len() > 1 { rivals } else { Vec::new() }
    }

    /// Adds a bar for each term to the last row, with the name of the holder if it fits. The later rival gets a row of its own.
    fn add_terms(&self, figure: &mut Figure<'r>, terms: &[HolderTerm], rivals: &[&HolderTerm]) {
        let name_of = |who: &str| self.story.with_names(self.names, who);
        let mut spans = Vec::new();
        let mut second = None;
        for (index, term) in terms.iter().enumerate() {
            let to_ns = term.ended.as_ref().map_or(u64::MAX, |(at_ns, _)| *at_ns);
            if rivals.get(1) == Some(&term) {
                second =
                    Some(Span { label: name_of(&term.who), ..RIVAL.span(term.from_ns, to_ns) });
                continue;
            }
            let next_ns = terms.get(index + 1).map_or(u64::MAX, |next| next.from_ns);
            let paint = if rivals.contains(&term) { RIVAL } else { HELD };
            let alone = paint.span(term.from_ns, to_ns.min(next_ns));
            let full_name = term.full_name();
            let names = [&full_name, &term.who].into_iter().chain(&term.detail);
            let mut labelled = names.map(|name| Span { label: name_of(name), ..alone });
            let span = labelled.find(|span| figure.has_room_for_label(span)).unwrap_or(alone);
            spans.push(Span { to: to_ns, ..span });
        }
        if let Some(row) = figure.rows.last_mut() {
            row.spans.extend(spans);
        }
        let second =
            second.map(|span| Row { name: String::new(), height: LANE_HEIGHT, spans: vec![span] });
        figure.rows.extend(second);
    }
}

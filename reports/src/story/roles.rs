//! Tells the changes of roles.

use super::node_names::Names;
use super::{Moment, MomentKind};
use crate::formatting::format_length;
use interregnum_sim::check::{HolderTerm, RoleLane};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// A shorter time without a leader is not mentioned.
const MIN_GAP_NS: u64 = 10_000_000;

/// Returns a moment for the beginning of each term, and for the end of a leader's term. `others` are the moments so far, and
/// the run ends at `end_ns`.
pub(super) fn moments(
    lanes: &[&RoleLane],
    others: &[Moment],
    names: Names<'_>,
    end_ns: u64,
) -> Vec<Moment> {
    let times_of = |kind: MomentKind| {
        BTreeSet::from_iter(others.iter().filter(|it| it.kind == kind).map(|it| it.at_ns))
    };
    let fault_times = times_of(MomentKind::Fault);
    let told_times = times_of(MomentKind::System);
    let mut clauses = BTreeMap::<u64, Vec<(String, Option<u64>)>>::new();
    for lane in lanes {
        let gaps = lane.gaps(end_ns);
        let gaps_by_end = BTreeMap::from_iter(gaps.iter().map(|(from, to, _)| (*to, to - from)));
        let gaps_by_start =
            BTreeMap::from_iter(gaps.iter().map(|(from, to, _)| (*from, (*to, to - from))));
        // The earlier term that lasts longest, and its end.
        let mut rival: Option<(&HolderTerm, u64)> = None;
        for term in &lane.terms {
            let is_empty = term.ended.as_ref().is_some_and(|(at_ns, _)| *at_ns == term.from_ns);
            if is_empty {
                continue;
            }
            if !lane.has_leaders() {
                // The system's own words say it better.
                if !told_times.contains(&term.from_ns) {
                    let holder = names.in_clause(term.holder_and_detail().0);
                    clauses
                        .entry(term.from_ns)
                        .or_default()
                        .push((format!("{}: {holder}", lane.name), None));
                }
                continue;
            }
            let gap_ns = gaps_by_end.get(&term.from_ns).copied().unwrap_or(0);
            let mut beginning = describe_term(lane, term, "leads", names);
            if gap_ns >= MIN_GAP_NS {
                beginning += &format!(", after {} without a leader", format_length(gap_ns));
            }
            let until_ns = term.ended.as_ref().map_or(end_ns, |(at_ns, _)| *at_ns);
            let span_ns = gap_ns.max(until_ns.saturating_sub(term.from_ns));
            if let Some((rival, rival_until_ns)) = rival
                && let overlap_ns @ super::MIN_OUTAGE_NS.. =
                    rival_until_ns.min(until_ns).saturating_sub(term.from_ns)
            {
                let rival = names.in_clause(rival.holder_and_detail().0);
                beginning += &format!(
                    ", while {rival} keeps the role too for {}",
                    format_length(overlap_ns)
                );
            }
            if rival.is_none_or(|(_, rival_until_ns)| rival_until_ns < until_ns) {
                rival = Some((term, until_ns));
            }
            clauses.entry(term.from_ns).or_default().push((beginning, Some(span_ns)));
            if let Some((at_ns, why)) = &term.ended
                && let Some((gap_end_ns, gap_ns)) = gaps_by_start.get(at_ns)
            {
                let end = describe_term(lane, term, "no longer leads", names);
                if *gap_end_ns >= end_ns && *gap_ns >= super::MIN_OUTAGE_NS {
                    let words = format!(
                        "{end} ({why}), and has no successor in the last {}",
                        format_length(*gap_ns)
                    );
                    clauses.entry(*at_ns).or_default().push((words, Some(*gap_ns)));
                } else if !fault_times.contains(at_ns) {
                    // The beginning of the next term tells the gap, so this moment must not compete with it.
                    clauses
                        .entry(*at_ns)
                        .or_default()
                        .push((format!("{end} ({why})"), Some(gap_ns / 2)));
                }
            }
        }
    }
    let mut moments = Vec::new();
    for (at_ns, mut clauses) in clauses {
        clauses.sort_by_key(|(_, span_ns)| Reverse(*span_ns));
        let what = match &clauses[..] {
            [(first, _), (second, _)] => format!("{first}; {second}"),
            [(first, _), _, ..] => format!("{first}; {} more roles change", clauses.len() - 1),
            _ => clauses[0].0.clone(),
        };
        moments
            .push(Moment { span_ns: clauses[0].1, ..Moment::new(at_ns, MomentKind::Role, what) });
    }
    moments
}

fn describe_term(lane: &RoleLane, term: &HolderTerm, verb: &str, names: Names<'_>) -> String {
    let (holder, detail) = term.holder_and_detail();
    let mut words = format!("{} {verb}", names.in_clause(holder));
    if lane.name != "leader" {
        words += &format!(" {}", lane.name);
    }
    if let Some(detail) = detail {
        words += &format!(" in {detail}");
    }
    words
}

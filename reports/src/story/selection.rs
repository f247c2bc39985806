//! Chooses the moments that fit into a number of rows. Passes and failures differ only in the ranks that they give.

use super::{Breach, Moment, MomentKind, Repeats};
use interregnum_core::NodeSet;
use interregnum_sim::record::traced::TracedFault;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The rank of a moment that is told even without room.
pub(crate) const REQUIRED: usize = 0;
/// The number of longest spans that a pass prefers.
const MAX_LONG_SPANS: usize = 4;
/// If a run has more different faults, they count as random ones, which matter less than their consequences.
pub(super) const MAX_LISTED_FAULTS: usize = 10;
/// The rank of a repeat is this plus the size of its series.
pub(super) const REPEAT: usize = 10;

/// A moment that a story may tell, with the facts that decide about it.
pub(crate) struct Offer<'f> {
    pub(crate) moment: Moment,
    /// Lower ranks are told first. Without a rank, the moment is told only as the cause of another.
    pub(crate) rank: Option<usize>,
    /// Orders the moments of one instant.
    pub(crate) place: usize,
    /// The line of the trace after which the system has told the moment.
    pub(crate) line: Option<u64>,
    pub(crate) nodes: NodeSet,
    pub(crate) fault: Option<&'f TracedFault>,
    /// False for a fault without which the run would have been the same.
    pub(crate) has_effect: bool,
    /// The words that stand for one thing, such as an epoch.
    pub(crate) names: BTreeSet<String>,
    /// Moments with the same kind, pattern and cause repeat each other.
    pub(crate) pattern: String,
    /// True if no client is served, or a role stays vacant, from here to the end.
    pub(crate) begins_hang: bool,
}

impl Offer<'_> {
    pub(crate) fn new(at_ns: u64, kind: MomentKind, what: String) -> Self {
        Self::of(Moment { at_ns, kind, what, ..Moment::default() })
    }

    pub(super) const fn of(moment: Moment) -> Self {
        // Place 0 is for the line that has triggered a fault.
        let is_disturbance = matches!(moment.kind, MomentKind::Calm | MomentKind::Fault);
        let is_first = is_disturbance || matches!(moment.kind, MomentKind::Repair);
        Self {
            moment,
            rank: None,
            place: if is_first { 1 } else { usize::MAX },
            line: None,
            nodes: NodeSet::EMPTY,
            fault: None,
            has_effect: true,
            names: BTreeSet::new(),
            pattern: String::new(),
            begins_hang: false,
        }
    }

    pub(crate) fn raise_to(&mut self, rank: usize) {
        self.rank = Some(self.rank.map_or(rank, |known| known.min(rank)));
    }
}

/// Returns the moments of the lowest ranks whose sizes add up to `room`, oldest first. Each comes with its cause. The repeats that
/// find no room are folded into the best moment of their series.
pub(crate) fn select(
    offers: &[Offer<'_>],
    mut room: usize,
    size: &dyn Fn(&Moment) -> usize,
) -> Vec<Moment> {
    let mut order = Vec::from_iter((0..offers.len()).filter(|it| offers[*it].rank.is_some()));
    order.sort_by_key(|index| offers[*index].rank);
    let whole_series = repeats_by_series(offers.iter().map(|offer| &offer.moment));
    let mut chosen = BTreeSet::new();
    let mut heads = BTreeMap::new();
    for index in order {
        let mut added = vec![index];
        added.extend(offers[index].moment.cause.filter(|it| *it < offers.len() && *it != index));
        added.retain(|index| !chosen.contains(index));
        let mut needed = 0;
        for index in &added {
            let mut moment = offers[*index].moment.clone();
            if let Some(series) = moment.series.filter(|series| !heads.contains_key(series)) {
                moment.repeats = Some(whole_series[&series]).filter(|all| all.count > 1);
            }
            needed += size(&moment);
        }
        if needed > room && offers[index].rank != Some(REQUIRED) {
            continue;
        }
        room = room.saturating_sub(needed);
        for index in added {
            chosen.insert(index);
            if let Some(series) = offers[index].moment.series {
                heads.entry(series).or_insert(index);
            }
        }
    }
    let untold = (0..offers.len()).filter(|index| !chosen.contains(index));
    let folded = repeats_by_series(untold.map(|index| &offers[index].moment));
    let mut told = Vec::from_iter(chosen);
    told.sort_by_key(|index| (offers[*index].moment.at_ns, offers[*index].place));
    let mut moments = Vec::new();
    for index in &told {
        let mut moment = offers[*index].moment.clone();
        moment.cause = told.iter().position(|other| Some(*other) == moment.cause);
        if let Some(series) = moment.series.filter(|series| heads[series] == *index)
            && let Some(repeats) = folded.get(&series)
        {
            moment.repeats = Some(repeats.with(moment.repeats));
        }
        moments.push(moment);
    }
    moments
}

fn repeats_by_series<'m>(moments: impl Iterator<Item = &'m Moment>) -> BTreeMap<usize, Repeats> {
    let mut sums = BTreeMap::new();
    for moment in moments {
        let Some(series) = moment.series else { continue };
        let own = Repeats { count: 1, from_ns: moment.at_ns, to_ns: moment.at_ns };
        sums.insert(series, own.with(moment.repeats).with(sums.get(&series).copied()));
    }
    sums
}

/// Ranks the moments of a run without a failure: the longest span, each fault once, the consequences, and last the repeats.
/// What happens during a `breach` comes before all that.
pub(super) fn rank_whole_run(offers: &mut [Offer<'_>], breach: Option<&Breach>) {
    let sizes = repeats_by_series(offers.iter().map(|offer| &offer.moment));
    let faults = offers.iter().filter(|offer| offer.moment.kind == MomentKind::Fault);
    let fault_count = BTreeSet::from_iter(faults.map(|offer| offer.moment.series)).len();
    let mut longest = Vec::from_iter(0..offers.len());
    longest.retain(|index| offers[*index].moment.span_ns.is_some());
    longest.sort_by_key(|index| Reverse(offers[*index].moment.span_ns));
    let longest_ns = longest.first().and_then(|index| offers[*index].moment.span_ns).unwrap_or(0);
    let mut seen = BTreeSet::new();
    for offer in offers.iter_mut() {
        let Moment { kind, series, span_ns, .. } = offer.moment;
        let repeated = series.filter(|series| !seen.insert(*series));
        offer.rank = Some(match kind {
            MomentKind::Step => REQUIRED,
            MomentKind::Repair => usize::MAX,
            _ if let Some(series) = repeated => sizes[&series].count.saturating_add(REPEAT),
            MomentKind::Fault if fault_count <= MAX_LISTED_FAULTS => 2,
            _ if span_ns.is_some_and(|span_ns| span_ns < longest_ns / 50) => 9,
            MomentKind::System | MomentKind::Role => 4,
            MomentKind::Service | MomentKind::Calm => 5,
            MomentKind::Fault => 6,
            MomentKind::Claim => 7,
        });
    }
    longest.retain(|index| offers[*index].moment.span_ns >= Some(longest_ns / 4));
    let mut seen = BTreeSet::new();
    longest.retain(|index| offers[*index].moment.series.is_none_or(|series| seen.insert(series)));
    let has_system =
        offers.iter().any(|it| it.moment.kind == MomentKind::System && it.moment.cause.is_some());
    for (place, index) in longest.into_iter().take(MAX_LONG_SPANS).enumerate() {
        // If the system tells the end of a wait, its words say more than those about the clients.
        let is_retold = has_system && offers[index].moment.kind == MomentKind::Service;
        offers[index].raise_to(if is_retold {
            4
        } else if place == 0 {
            1
        } else {
            3
        });
    }
    // The last word of a system after a fault tells how the wait has ended.
    let mut results = BTreeMap::new();
    for (index, Offer { moment, .. }) in offers.iter().enumerate() {
        if moment.kind == MomentKind::System {
            results.remove(&None);
            results.insert(moment.cause, index);
        }
    }
    let mut seen = BTreeSet::new();
    for index in results.into_values() {
        if offers[index].moment.series.is_none_or(|series| seen.insert(series)) {
            offers[index].raise_to(3);
        }
    }
    let Some(breach) = breach else { return };
    let mut seen = BTreeSet::new();
    for offer in offers {
        let Moment { at_ns, kind, series, .. } = offer.moment;
        if breach.is_near(at_ns) && kind != MomentKind::Repair && seen.insert(series) {
            offer.rank = Some(1);
        } else if offer.rank != Some(REQUIRED) {
            offer.rank = offer.rank.max(Some(2));
        }
    }
}

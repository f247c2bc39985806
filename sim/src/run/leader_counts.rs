//! Counts how long roles had no leader, and how often they changed it. Of several roles, the largest value counts.

use crate::check::{MAX_TERMS, RoleLane};
use crate::scenario::Scenario;
use interregnum_core::Span;
use std::collections::BTreeMap;

/// The names of the counts: the milliseconds without a leader in total, the longest such period after the first leader,
/// and the new leaders between the start and the calm phase.
pub(crate) const LEADER_COUNTS: [&str; 3] =
    ["ms_without_leader", "max_ms_without_leader", "leader_changes_after_start"];

/// The times that divide a run.
pub(super) struct Periods {
    /// The start is over with the first fault, or after the time that the system may need to recover.
    pub(super) latest_start_ns: u64,
    pub(super) calm_ns: u64,
    pub(super) end_ns: u64,
}

/// Adds [`LEADER_COUNTS`] to `counts`. `leader_lane` counts only if there are no other lanes.
pub(super) fn count_leaders(
    lanes: &[RoleLane],
    leader_lane: Option<RoleLane>,
    periods: &Periods,
    scenario: &Scenario,
    counts: &mut BTreeMap<String, u64>,
) {
    // Nodes that start together replace each other for a few rounds of messages.
    let settling = Span::secs(1).max(scenario.network.delay.longest().times(25));
    let lanes = if lanes.is_empty() { leader_lane.as_slice() } else { lanes };
    let values: Vec<_> = lanes.iter().map(|lane| count_lane(lane, periods, settling)).collect();
    let is_complete = lanes.iter().all(|lane| lane.terms.len() < MAX_TERMS);
    for (index, name) in LEADER_COUNTS.into_iter().enumerate() {
        let Some(value) = values.iter().map(|values| values[index]).max() else { return };
        // If early terms were dropped, the value may be too low, and must not satisfy a limit.
        if is_complete || scenario.expect.at_most.get(name).is_none_or(|limit| value > *limit) {
            *counts.entry(name.to_owned()).or_default() += value;
        }
    }
}

/// Returns the values of [`LEADER_COUNTS`]. The start is also over when no new leader came for the time `settling`.
fn count_lane(lane: &RoleLane, periods: &Periods, settling: Span) -> [u64; 3] {
    let to_millis = |ns: u64| ns / 1_000_000;
    let Some(first) = lane.terms.first() else {
        return [to_millis(periods.end_ns), to_millis(periods.end_ns), 0];
    };
    let gaps = lane.gaps(periods.end_ns).into_iter().map(|(from, to, _)| to - from);
    let until_first = if lane.terms.len() < MAX_TERMS { first.from_ns } else { 0 };
    let changes = lane.terms.windows(2).skip_while(|pair| {
        let (earlier_ns, later_ns) = (pair[0].from_ns, pair[1].from_ns);
        later_ns < periods.latest_start_ns.min(earlier_ns.saturating_add(settling.as_nanos()))
    });
    [
        to_millis(gaps.clone().fold(until_first, u64::saturating_add)),
        to_millis(gaps.max().unwrap_or(0)),
        changes.filter(|pair| pair[1].from_ns < periods.calm_ns).count() as u64,
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::clock::TrueTime;

    const MS: u64 = 1_000_000;

    /// Returns the counts of a run of 20 s, in which leaders begin at these milliseconds.
    fn counts_of(begins: &[u64], first_fault_ms: u64, limit: u64) -> [Option<u64>; 3] {
        let mut lane = RoleLane::new("leader", "led");
        begins.iter().for_each(|at| lane.begin("n0".to_owned(), TrueTime(at * MS)));
        let (latest_start_ns, calm_ns, end_ns) = (first_fault_ms * MS, 10_000 * MS, 20_000 * MS);
        let mut scenario = Scenario::new("test");
        scenario.expect.at_most = LEADER_COUNTS.map(|name| (name.to_owned(), limit)).into();
        let mut counts = BTreeMap::new();
        let periods = Periods { latest_start_ns, calm_ns, end_ns };
        count_leaders(&[lane], None, &periods, &scenario, &mut counts);
        LEADER_COUNTS.map(|name| counts.get(name).copied())
    }

    #[test]
    fn changes_count_from_the_end_of_the_start_to_the_calm_phase() {
        let begins = [100, 150, 300, 4_000, 4_050, 11_000];
        assert_eq!(counts_of(&begins, 9_000, 0), [100, 0, 2].map(Some));
        assert_eq!(counts_of(&begins, 200, 0)[2], Some(3), "a fault ends the start");
    }

    #[test]
    fn a_role_that_never_had_a_leader_lacked_one_all_the_time() {
        assert_eq!(counts_of(&[], 0, 0), [20_000, 20_000, 0].map(Some));
    }

    #[test]
    fn a_lane_that_lost_terms_satisfies_no_limit() {
        let begins: Vec<_> = (0..300).map(|term| term * 10).collect();
        assert_eq!(counts_of(&begins, 0, 100), [None, None, Some(199)]);
    }
}

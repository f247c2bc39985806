//! Counts how long roles had no leader, and how often they changed it. Of several roles, the largest value counts.

use super::outcome::Caveat;
use super::stored_text::Untested;
use crate::check::lane::{RoleLane, vacancies};
use crate::scenario::Scenario;
use interregnum_core::Span;
use std::collections::BTreeMap;

/// The names of the counts: the milliseconds without a leader in total, the longest such period, and the new leaders
/// between the start and the calm phase. The wait for the first leader is such a period if it lasts until that phase.
pub(crate) const LEADER_COUNTS: [&str; 3] = ["ms_without_leader", "max_ms_without_leader", CHANGES];
const CHANGES: &str = "leader_changes_after_start";

/// The times that divide a run.
pub(super) struct Periods {
    /// The start is over with the first fault, or after the time that the system may need to recover.
    pub(super) latest_start_ns: u64,
    pub(super) calm_ns: u64,
    pub(super) end_ns: u64,
}

/// Adds [`LEADER_COUNTS`] to `counts`. `leader_lane` counts only if there are no other lanes. Returns a caveat for each
/// limit of the scenario that these counts cannot test.
pub(super) fn count_leaders(
    lanes: &[RoleLane],
    leader_lane: Option<RoleLane>,
    periods: &Periods,
    scenario: &Scenario,
    counts: &mut BTreeMap<String, u64>,
) -> Vec<Caveat> {
    // Nodes that start together replace each other for a few rounds of messages.
    let settling = Span::secs(1).max(scenario.network.delay.longest().times(25));
    let lanes = if lanes.is_empty() { leader_lane.as_slice() } else { lanes };
    let starts: Vec<_> = lanes.iter().map(|lane| end_of_start(lane, periods, settling)).collect();
    let values =
        lanes.iter().zip(&starts).map(|(lane, start_ns)| count_lane(lane, *start_ns, periods));
    let values: Vec<_> = values.collect();
    let is_vacant_at_calm = |lane: &RoleLane| {
        let gaps = lane.gaps(periods.end_ns);
        gaps.iter().any(|(from, to, _)| *from < periods.calm_ns && periods.calm_ns <= *to)
    };
    let mut caveats = Vec::new();
    for (index, name) in LEADER_COUNTS.into_iter().enumerate() {
        let Some(value) = values.iter().map(|values| values[index]).max() else { break };
        *counts.entry(name.to_owned()).or_default() += value;
        let limit = scenario.expect.at_most.get(name).copied();
        let cause = if name == CHANGES && starts.iter().any(|start_ns| *start_ns >= periods.calm_ns)
        {
            "the start lasted until the calm phase"
        } else if name == CHANGES && limit == Some(value) && lanes.iter().any(is_vacant_at_calm) {
            "a role had no leader when the calm phase began; make `duration` longer"
        } else {
            continue;
        };
        if limit.is_some_and(|limit| value <= limit) {
            caveats.push(Untested::Limit { count: name, reason: cause }.caveat());
        }
    }
    caveats
}

/// Returns the end of the start, which is also over when no new leader came for the time `settling`.
fn end_of_start(lane: &RoleLane, periods: &Periods, settling: Span) -> u64 {
    let mut end_ns = u64::MAX;
    for term in &lane.terms {
        if term.from_ns < end_ns {
            end_ns = term.from_ns.saturating_add(settling.as_nanos());
        }
    }
    end_ns.min(periods.latest_start_ns)
}

/// Returns the values of [`LEADER_COUNTS`].
fn count_lane(lane: &RoleLane, start_ns: u64, periods: &Periods) -> [u64; 3] {
    let to_millis = |ns: u64| ns / 1_000_000;
    let Some(first) = lane.terms.first() else {
        return [to_millis(periods.end_ns), to_millis(periods.end_ns), 0];
    };
    let gaps = vacancies(lane, periods.end_ns).into_iter().map(|(from, to)| to - from);
    let until_first = first.from_ns;
    let changes =
        lane.terms[1..].iter().filter(|term| (start_ns..periods.calm_ns).contains(&term.from_ns));
    [
        to_millis(gaps.clone().fold(until_first, u64::saturating_add)),
        to_millis(gaps.fold(if until_first < periods.calm_ns { 0 } else { until_first }, u64::max)),
        changes.count() as u64,
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::clock::TrueTime;

    const MS: u64 = 1_000_000;

    /// Returns the counts of a run of 20 s, in which leaders begin at these milliseconds. A count is missing if
    /// it cannot test its limit.
    fn counts_of(begins: &[u64], first_fault_ms: u64, limit: u64) -> [Option<u64>; 3] {
        let mut lane = RoleLane::new("leader", "led");
        for at in begins {
            lane.begin("n0".to_owned(), TrueTime(at * MS));
        }
        let latest_start_ns = first_fault_ms * MS;
        let calm_ns = 10_000 * MS;
        let end_ns = 20_000 * MS;
        let mut scenario = Scenario::new("test");
        scenario.expect.at_most = LEADER_COUNTS.map(|name| (name.to_owned(), limit)).into();
        let mut counts = BTreeMap::new();
        let periods = Periods { latest_start_ns, calm_ns, end_ns };
        let caveats = count_leaders(&[lane], None, &periods, &scenario, &mut counts);
        let is_tested = |name| {
            !caveats.iter().any(|caveat| caveat.what.starts_with(&format!("the limit on `{name}`")))
        };
        LEADER_COUNTS.map(|name| is_tested(name).then(|| counts[name]))
    }

    #[test]
    fn changes_count_from_the_end_of_the_start_to_the_calm_phase() {
        let begins = [100, 150, 300, 4_000, 4_050, 11_000];
        assert_eq!(counts_of(&begins, 9_000, 0), [100, 0, 2].map(Some));
        assert_eq!(counts_of(&begins, 200, 0)[2], Some(3), "a fault ends the start");
        let restless: Vec<_> = (0..30).map(|term| term * 500).collect();
        assert_eq!(counts_of(&restless, 15_000, 0)[2], None, "the start never ends");
    }

    #[test]
    fn a_role_that_never_had_a_leader_lacked_one_all_the_time() {
        assert_eq!(counts_of(&[], 0, 0), [20_000, 20_000, 0].map(Some));
        assert_eq!(counts_of(&[10_500], 0, 0), [10_500, 10_500, 0].map(Some));
    }

    #[test]
    fn a_term_of_no_length_does_not_divide_a_time_without_a_leader() {
        let mut lane = RoleLane::new("leader", "led");
        for (from, to) in [(0, 1_000), (4_000, 4_000), (9_000, 20_000)] {
            lane.begin("n0".to_owned(), TrueTime(from * MS));
            lane.end("n0", TrueTime(to * MS), "gave up");
        }
        let periods = Periods { latest_start_ns: 0, calm_ns: 10_000 * MS, end_ns: 20_000 * MS };
        assert_eq!(count_lane(&lane, 0, &periods)[1], 8_000);
    }

    #[test]
    fn any_number_of_terms_is_counted() {
        let begins: Vec<_> = (1..=3_000).collect();
        assert_eq!(counts_of(&begins, 0, 100), [1, 0, 2_999].map(Some));
    }
}

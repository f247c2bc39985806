//! Compares a measure with its limit in a scenario.

use super::readings::{Reading, RunMeasures};
use super::table::{Definition, LONGEST_OUTAGE, MEDIAN_LATENCY, P99_LATENCY, Topic};
use crate::scenario::{Amount, Bound, Limit, Ratio};
use crate::system::MeasureUnit;
use interregnum_core::Span;

pub(crate) const CUT_SHORT: &str =
    "the measures ended early, together with the claims of the system";

/// The result of comparing a value with a limit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum LimitResult {
    Kept,
    /// The sentence has the value and the limit.
    Broken(String),
    /// The run does not show whether the limit is kept, for this reason.
    Untested(String),
    /// The value could still have passed the limit when the measures ended, for this reason.
    Open(&'static str),
}

/// Returns true if the limit is on a measure, so that breaking it fails a run from either side. A measure whose name is also
/// that of its count keeps the rules of counts.
#[must_use]
pub fn is_on_measure(limit: Limit<'_>) -> bool {
    let is_measure = |measure: &Definition| measure.count != Some(measure.name);
    !matches!(limit.amount, Amount::Count(_))
        || Definition::named(limit.name).is_some_and(is_measure)
}

/// Returns a number of this unit with the unit.
pub(crate) fn amount_of(unit: MeasureUnit, number: u64) -> Amount {
    match unit {
        MeasureUnit::Ns => Amount::Time(Span::nanos(number)),
        MeasureUnit::Ppm => Amount::Share(Ratio::ppm(u32::try_from(number).unwrap_or(u32::MAX))),
        MeasureUnit::Count | MeasureUnit::PerSecond => Amount::Count(number),
    }
}

pub(crate) fn judge(limit: Limit<'_>, measures: &RunMeasures) -> LimitResult {
    let Some(reading) = measures.get(limit.name) else {
        return LimitResult::Untested(why_missing(limit.name, measures).to_owned());
    };
    let is_broken = limit.is_broken_by(reading.value);
    let is_share = reading.unit.is_lower_worse();
    let is_final = is_broken && limit.bound == Bound::AtMost && !is_share;
    if measures.is_cut_short && !is_final {
        return LimitResult::Untested(CUT_SHORT.to_owned());
    }
    // An open value can only get worse: a share shrinks, and any other value grows.
    let doubt = match limit.bound {
        Bound::AtLeast if is_share && !is_broken => why_open(reading, 0),
        _ if is_share => None,
        Bound::AtMost if !is_broken => why_open(reading, limit.amount.number()),
        Bound::AtLeast if is_broken => why_open(reading, limit.amount.number() - 1),
        _ => None,
    };
    if let Some(reason) = doubt {
        return LimitResult::Open(reason);
    }
    if is_broken {
        return LimitResult::Broken(describe_broken(limit, reading));
    }
    if reading.at_worst.is_some_and(|worst| limit.is_broken_by(worst)) {
        let reason = "the clients call too rarely to show outages, or wait for a stopped store of the test; shorten their pause, or spare that node";
        return LimitResult::Untested(reason.to_owned());
    }
    let threshold = measures.shortest_outage_ns;
    if limit.name == LONGEST_OUTAGE.name && (1..threshold).contains(&limit.amount.number()) {
        let threshold = Span::nanos(threshold);
        return LimitResult::Untested(format!(
            "a wait below {threshold} is no outage here; limit `longest_wait` or `p99_latency` instead"
        ));
    }
    LimitResult::Kept
}

/// Returns the reason if the value could still pass `limit`, had the run been measured for longer.
pub(crate) fn why_open(reading: &Reading, limit: u64) -> Option<&'static str> {
    // The end of one vacancy adds only one to a count.
    let is_out_of_reach = reading.unit == MeasureUnit::Count && limit > reading.value;
    if !reading.is_open || is_out_of_reach {
        return None;
    }
    Some(match Definition::named(&reading.name)?.topic {
        Topic::Clients | Topic::Load => "clients still waited when the calm phase began",
        Topic::Roles => "a role had no leader when the calm phase began",
        Topic::Job => "the job stood still when the calm phase began",
    })
}

fn why_missing(name: &str, measures: &RunMeasures) -> &'static str {
    let Some(measure) = Definition::named(name) else { return "the run has no such measure" };
    let is_latency = [MEDIAN_LATENCY, P99_LATENCY].contains(measure);
    match measure.topic {
        _ if measures.length() == Span::ZERO => "no time lay between the start and the calm phase",
        Topic::Job => "the system runs no job",
        Topic::Load => "it needs `workload.rate`, `cluster.per_message` or a bandwidth",
        Topic::Roles => "the system reports no leaders, or not why they change",
        Topic::Clients if is_latency => {
            "no request was made and served between the start and the calm phase"
        }
        Topic::Clients => "no client made a call before the calm phase",
    }
}

/// The role follows a semicolon, so that failures of different roles are one finding.
fn describe_broken(limit: Limit<'_>, reading: &Reading) -> String {
    let Limit { bound, name, amount } = limit;
    let mut value = reading.value;
    // Nanoseconds are noise, unless they alone break the limit.
    for step in [1_000_000, 1_000] {
        let rounded = reading.value / step * step;
        if reading.unit == MeasureUnit::Ns && rounded >= 10 * step && limit.is_broken_by(rounded) {
            value = rounded;
            break;
        }
    }
    let value = amount_of(reading.unit, value);
    let role =
        reading.role.as_ref().map_or(String::new(), |role| format!("; the worst role is `{role}`"));
    format!("`{name}` is {value}, expected {bound} {amount}{role}")
}

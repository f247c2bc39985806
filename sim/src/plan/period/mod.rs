//! Gives some runs a long period in which few faults begin or end, so that liveness can be judged during faults. The calm phase
//! alone is not enough, because it may heal the fault that prevents progress.
//!
//! | content | what happens in the period |
//! | --- | --- |
//! | `slowness` | Links, disks or nodes are slow all the time. |
//! | `quiet` | No fault occurs, and the cluster is then compared with a fresh one. This can also follow the slowness. |

mod quiet;
mod slowness;

use super::FaultList;
use super::cluster_info::ClusterInfo;
use super::kind_options::rounded_to_millis;
use crate::cluster::rng::{RandomSource, SeededRng};
use crate::scenario::{ChaosKind, Duration, Fault, Ratio};
use crate::system::configured::ConfiguredSystem;
use crate::system::plan_odds::{self as odds, PeriodOdds};
use interregnum_core::Span;

/// A period, and the faults that belong to it.
pub(super) struct Period {
    /// The name under which people see it.
    name: &'static str,
    /// Further words about its faults.
    details: String,
    begins_at: Span,
    length: Span,
    /// Their times count from the beginning of the period.
    faults: FaultList,
    other_faults: OtherFaults,
}

/// What a period does to the other faults of its run.
#[derive(Clone, Copy, PartialEq, Eq)]
enum OtherFaults {
    /// None begins or ends in the period. For example, a partition lasts from 2 s to 4 s, and the period begins at 3 s and takes
    /// 10 s. Then the partition lasts until 14 s, and a crash that was planned for 5 s happens at 15 s.
    HoldStill,
    /// All end before the period, which is the last part of the faults.
    End,
}

/// Returns the periods of this seed in their order. Most seeds have none.
///
/// `may_end_faults` is false if the run changes its members or exceeds the limits. Its faults must then stay.
pub(super) fn choose(
    system: &dyn ConfiguredSystem,
    cluster: &ClusterInfo<'_>,
    seed: u64,
    may_end_faults: bool,
) -> Vec<Period> {
    let mut rng = SeededRng::new(seed, RandomSource::Stretch);
    let usual = cluster.chaos_length;
    let share = |odds, it: &Period| share_of_runs(odds, usual, it.end_of_faults(usual) - usual);
    let mut period = None;
    if cluster.may_be_slow {
        period = slowness::random(system, cluster, seed);
        period = period.filter(|it| rng.chance(share(odds::SLOWNESS, it)));
    }
    let mut quiet = None;
    if cluster.has_periods && may_end_faults {
        let end = period.as_ref().map_or(usual, |it| it.end_of_faults(usual));
        quiet = quiet::random(system, cluster, end, &mut rng);
        quiet = match period {
            Some(_) => quiet.filter(|_| rng.chance(odds::QUIET_AFTER_PERIOD)),
            None => quiet.filter(|it| rng.chance(share(odds::QUIET, it))),
        };
    }
    period.into_iter().chain(quiet).collect()
}

impl Period {
    /// Returns the time at which the faults of a run end, if they end at `usual_end` without this period.
    pub(super) fn end_of_faults(&self, usual_end: Span) -> Span {
        match self.other_faults {
            OtherFaults::HoldStill => usual_end + self.length,
            OtherFaults::End => usual_end.max(self.begins_at + self.length),
        }
    }

    /// Returns the name and the value that describe this period among the options of a run.
    pub(super) fn option(&self) -> (String, String) {
        let [from, to] = [self.begins_at, self.begins_at + self.length].map(rounded_to_millis);
        (self.name.to_owned(), format!("{from} to {to}: {}", self.details))
    }

    /// Makes room among the faults of a run, and adds those of the period.
    pub(super) fn insert_into(self, faults: &mut FaultList) {
        faults.retain_mut(|fault| match self.other_faults {
            OtherFaults::HoldStill => self.hold_still(fault),
            OtherFaults::End => self.end_before(fault),
        });
        for mut fault in self.faults {
            fault.at.0 = fault.at.0 + self.begins_at;
            faults.push(fault);
        }
        faults.sort_by_key(|fault| fault.at);
    }

    /// Lets a fault end before the period. Returns false if it must be removed.
    fn end_before(&self, fault: &mut Fault) -> bool {
        let longest_wait = fault.when.as_ref().map_or(Span::ZERO, |when| when.longest_wait());
        let longest = self.begins_at - fault.at.0 - longest_wait;
        fault.lasts = Some(Duration(fault.lasts.map_or(longest, |lasts| lasts.0.min(longest))));
        // Lost data would outlast the fault, and excuse the cluster.
        longest > Span::ZERO && !fault.chaos_kind().is_some_and(ChaosKind::damages_data)
    }

    /// Changes the times of one fault. Returns false if the fault may still begin or end within the period, and must be
    /// removed.
    ///
    /// A fault that would begin later is delayed. A fault that is in effect at the start of the period lasts through it
    /// if its effect is constant, such as a cut link, and otherwise ends there. A fault that waits for a seam may begin
    /// at any time. It can stay only if it lasts through the period whenever it begins.
    fn hold_still(&self, fault: &mut Fault) -> bool {
        let Self { begins_at, length, .. } = *self;
        if fault.at.0 >= begins_at {
            fault.at.0 = fault.at.0 + length;
            return true;
        }
        let time_before_period = begins_at - fault.at.0;
        let can_last_through = can_last_through(fault);
        let longest_wait = fault.when.as_ref().map_or(Span::ZERO, |when| when.longest_wait());
        let Some(Duration(fault_length)) = &mut fault.lasts else { return false };
        if longest_wait + *fault_length <= time_before_period {
            return true;
        }
        *fault_length = match &mut fault.when {
            Some(when) if can_last_through => {
                // The fault may begin at any time until the period starts.
                when.within = Some(Duration(longest_wait.min(time_before_period)));
                time_before_period + length
            }
            Some(_) => return false,
            None if can_last_through => *fault_length + length,
            None => time_before_period,
        };
        true
    }
}

/// Returns the share of the runs that have a period which makes a run of the `usual` length longer by `added`. A period can be ten
/// times as long as the rest of its run, and most bugs show only while faults change.
fn share_of_runs(odds: PeriodOdds, usual: Span, added: Span) -> Ratio {
    let max_ppm = odds.of_runs.as_ppm();
    let budget = u128::from(usual.as_nanos()) * u128::from(odds.of_time.as_ppm());
    let ppm = budget / u128::from(added.as_nanos().max(1));
    Ratio::ppm(u32::try_from(ppm).map_or(max_ppm, |ppm| ppm.min(max_ppm)))
}

/// Returns true if a fault may last through the period, because its effect is constant. All other faults end when the
/// period begins. A fault that begins in the middle of some later step may not have begun yet, so it ends too.
fn can_last_through(fault: &Fault) -> bool {
    fault.chaos_kind().is_some_and(ChaosKind::disconnects_nodes)
        && fault.kind.after_effects().is_none()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_periods_are_rare() {
        let odds = PeriodOdds { of_runs: Ratio::ppm(250_000), of_time: Ratio::ppm(500_000) };
        let share = |seconds| share_of_runs(odds, Span::secs(20), Span::secs(seconds));
        assert_eq!([0, 40, 200].map(share), [250_000, 250_000, 50_000].map(Ratio::ppm));
    }

    #[test]
    fn nothing_begins_or_ends_while_faults_hold_still() {
        let mut faults: FaultList = serde_json::from_value(serde_json::json!([
            { "at": "1s", "for": "1s", "crash": { "target": "all" } },
            { "at": "2s", "for": "2s", "partition": { "shape": "ring" } },
            { "at": "2s", "for": "2s", "loss": { "ratio": "1%" } },
            { "at": "2s", "for": "2s", "pause": { "target": "all", "after_effects": 1 } },
            { "at": "2s", "for": "100ms", "when": { "seam": "sync", "within": "4s" },
              "power_loss": { "target": "all" } },
            { "at": "4s", "for": "1s", "crash": { "target": "all" } },
        ]))
        .unwrap();
        let period = Period {
            name: "",
            details: String::new(),
            begins_at: Span::secs(3),
            length: Span::secs(10),
            faults: Vec::new(),
            other_faults: OtherFaults::HoldStill,
        };
        period.insert_into(&mut faults);
        let seconds = |span: Span| span.as_nanos() / 1_000_000_000;
        let times = faults.iter().map(|fault| (fault.at.0, fault.lasts.unwrap().0));
        let times: Vec<_> = times.map(|(at, lasts)| (seconds(at), seconds(lasts))).collect();
        assert_eq!(times, [(1, 1), (2, 12), (2, 1), (2, 1), (2, 11), (14, 1)]);
        let within = faults[4].when.as_ref().unwrap().within;
        assert_eq!(within, Some(Duration(Span::secs(1))));
    }
}

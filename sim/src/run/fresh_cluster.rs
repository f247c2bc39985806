//! Compares a cluster after its faults with a fresh one that has the same settings.
//!
//! A cluster can serve and still be damaged: a timeout never shrinks, or retries feed each other. No formula finds that, but
//! runs without the earlier faults show what is normal. The cluster fails only if it is far worse than each of many such runs.
//! So the first fresh run usually ends the comparison.

use crate::cluster::clock::TrueTime;
use crate::liveness::{Measurement, ServiceGuarantee};
use crate::outcome::Observed;
use crate::run::latency::Outage;
use crate::run::reference::{Comparison, Damage, RunReference, undisturbed};
use crate::run::{Run, shortest_outage};
use crate::scenario::{Fault, Scenario};
use crate::system::{FullRecovery, System};
use interregnum_core::Span;
use std::ops::Range;

/// The cluster may serve this many times fewer calls than a fresh one.
const RATE_FACTOR: u64 = 2;

/// Its failover may take this many times as long as that of a fresh cluster.
const OUTAGE_FACTOR: u64 = 3;

/// No shorter failover is damage. One repeated message can take this long, and all fresh runs may lack that by chance.
const MIN_OUTAGE: Span = Span::secs(1);

/// Rates are compared only if a fresh cluster serves so many calls in the same time. Fewer are a matter of chance.
const MIN_CALLS: u64 = 30;

/// The name under which a run counts the calls that were served while its network still lost messages.
pub(crate) const SERVED_UNDER_LOSS: &str = "served_under_loss";

/// The service of one run long after its faults, and all that is needed to compare it.
struct FreshComparison {
    /// It has the network of the run, which may differ from that of the file.
    scenario: Scenario,
    seed: u64,
    fresh_runs: u64,
    recovery: FullRecovery,
    /// The time that a start or a recovery may take.
    bound: Span,
    /// The length from which runs record each wait as an outage.
    shortest_outage: Span,
    measured: Measurement,
}

impl<S: System> Run<'_, S> {
    /// Fails the run if the cluster was much worse than a fresh one, long after its faults.
    #[cold]
    pub(super) fn compare_with_fresh_cluster(&mut self) {
        let is_under_load = self.is_under_load();
        let observers = &mut self.timeline.observers;
        let scenario = self.setup.scenario;
        let is_comparable = self.calm_since.is_some()
            && !is_under_load
            && !self.work.has_twin
            && observers.is_judging()
            && scenario.node_settings.is_empty();
        if !is_comparable {
            return;
        }
        let ServiceGuarantee {
            property: Some(property), full_recovery: Some(recovery), bound, ..
        } = observers.liveness.guarantee
        else {
            return;
        };
        if recovery.is_stated && !self.system.description().needs_clients {
            return;
        }
        let Some(mut measured) = observers.liveness.aftermath() else {
            // Most runs with random faults are too short for a comparison, so only listed ones get the note.
            if recovery.is_stated && scenario.chaos.is_none() && !scenario.faults.is_empty() {
                observers.report.note(format!(
                    "the run was not compared with a fresh cluster; that needs more than {} without faults before the calm \
                     phase, so make `duration` longer; a run that loses data is never compared",
                    recovery.within
                ));
            }
            return;
        };
        if let Some(probed_until) = measured.probed_until {
            // A wait counts only if it would count in a fresh run. A wait after the release of a role does not.
            let outages = observers.measures.latency_so_far(probed_until).outages;
            let probed = measured.period.end..probed_until;
            measured.outage = measured.outage.min(longest_outage(&outages, &probed));
        }
        let comparison = FreshComparison {
            scenario: Scenario { network: self.plan.network.clone(), ..scenario.clone() },
            seed: self.seed,
            fresh_runs: self.profile.fresh_runs,
            recovery,
            bound,
            shortest_outage: shortest_outage(self.system, self.setup),
            measured,
        };
        self.compare(property, Box::new(comparison));
    }
}

impl Comparison for FreshComparison {
    fn find_damage(&self, run: &RunReference<'_>) -> Damage {
        // If a fresh cluster fails itself, other seeds find that failure with a simpler story.
        let run_that_holds = |scenario: &Scenario, seed, fork| {
            run(scenario, seed, fork).filter(|outcome| outcome.observed == Observed::Held)
        };
        let damage =
            self.compare_rate(&run_that_holds).or_else(|| self.compare_failover(&run_that_holds));
        damage.map_or(Damage::None, Damage::Found)
    }
}

impl FreshComparison {
    fn compare_rate(&self, run: &RunReference<'_>) -> Option<String> {
        let Measurement { period, served_count, .. } = &self.measured;
        let length = period.end.since(period.start);
        let duration = length.min(self.bound);
        let scenario = self.scenario_with(Vec::new(), duration);
        let mut fewest = u64::MAX;
        let mut ready_ns = None;
        for number in 0..self.fresh_runs {
            // A seed may choose the pace of the clients, so the fresh runs differ from this one only after the clients' start.
            let fork = ready_ns.map(|ready_ns: u64| (TrueTime(ready_ns + 1), number));
            let outcome = run(&scenario, self.seed, fork)?;
            let ready_ns =
                *ready_ns.insert(outcome.calm_began_ns().saturating_sub(duration.as_nanos()));
            let started_ns = outcome.latency.start_up.map_or(ready_ns, |start| start.until_ns());
            // The calm phase loses no messages, so its faster service must not set the standard for a lossy network.
            let (count_name, until_ns) = if scenario.network.loss.as_ppm() > 0 {
                (SERVED_UNDER_LOSS, outcome.calm_began_ns())
            } else {
                ("served", outcome.virtual_ns)
            };
            let served = outcome.counts.get(count_name).copied().unwrap_or(0);
            let served_in_length = u128::from(served) * u128::from(length.as_nanos())
                / u128::from(until_ns.saturating_sub(started_ns).max(1));
            fewest = fewest.min(u64::try_from(served_in_length).unwrap_or(u64::MAX));
            if served.min(fewest) < MIN_CALLS || fewest <= served_count.saturating_mul(RATE_FACTOR)
            {
                return None;
            }
        }
        let Range { start, end } = period;
        Some(format!(
            "after its faults, the cluster serves {served_count} calls from {start} to {end}; a fresh cluster serves at \
             least {fewest} in such a time"
        ))
    }

    fn compare_failover(&self, run: &RunReference<'_>) -> Option<String> {
        let probed = self.measured.period.end..self.measured.probed_until?;
        let outage = self.measured.outage;
        let mut longest = self.shortest_outage;
        let mut has_failover = false;
        // A fresh outage need not be followed to its end, and no outage begins much later than its fault.
        let length = probed.end.since(probed.start).min(outage.times(2) + self.bound);
        let at = self.bound.mul_div_ceil(1, 2);
        for number in 0..self.fresh_runs {
            if outage <= longest.times(OUTAGE_FACTOR).max(MIN_OUTAGE) {
                return None;
            }
            let probe = Fault::power_loss(self.recovery.probed_node(number)).at(at);
            let outcome = run(&self.scenario_with(vec![probe], at + length), number, None)?;
            // The faults of real programs count from the time at which they are ready.
            let calm_ns = outcome.calm_began_ns();
            let fresh_probed =
                TrueTime(calm_ns.saturating_sub(length.as_nanos()))..TrueTime(calm_ns);
            let fresh_outage = longest_outage(&outcome.latency.outages, &fresh_probed);
            // A probe may stop a node that all others need. That outage never ends, and would excuse any failover.
            let lacks_nodes = fresh_outage > length.mul_div_floor(9, 10)
                && Span::nanos(outcome.latency.unserved_ns) < fresh_outage.mul_div_floor(1, 2);
            if !lacks_nodes && outcome.idle_faults.is_empty() {
                longest = longest.max(fresh_outage);
                has_failover = true;
            }
        }
        let [outage_ms, longest_ms] =
            [outage, longest].map(|time| Span::millis(time.as_nanos() / 1_000_000));
        (has_failover && outage > longest.times(OUTAGE_FACTOR)).then(|| {
            format!(
                "after its faults, the failover at {} takes {outage_ms}; a fresh cluster needs at most {longest_ms}",
                probed.start
            )
        })
    }

    fn scenario_with(&self, faults: Vec<Fault>, duration: Span) -> Scenario {
        let mut scenario = Scenario { faults, ..undisturbed(&self.scenario, duration) };
        slow_down_near_links(&mut scenario);
        scenario
    }
}

/// Makes all links as slow as the slowest ones. After a failover, clients and leaders may rightly stay at a far site.
fn slow_down_near_links(scenario: &mut Scenario) {
    let Some(table) = scenario.network.delay_table() else { return };
    let mut slowest = table.usual;
    for delay in table.between.iter().filter_map(|links| links.delay) {
        if delay.mean.0 > slowest.mean.0 {
            slowest = delay;
        }
    }
    scenario.network.set_delay_table(None);
    scenario.network.delay = slowest;
}

/// Returns the longest time of one outage within a period.
fn longest_outage(outages: &[Outage], period: &Range<TrueTime>) -> Span {
    let length_within = |outage: &Outage| {
        outage.until_ns().min(period.end.0).saturating_sub(outage.at_ns.max(period.start.0))
    };
    Span::nanos(outages.iter().map(length_within).max().unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fresh_cluster_has_the_delay_of_the_far_site() {
        let mut scenario = Scenario::from_json(serde_json::json!({
            "version": 1, "system": "any", "cluster": { "groups": { "east": [0], "west": [1, 2] } },
            "network": { "delay": "500us", "between": [{ "groups": ["east", "west"], "delay": "40ms" }] },
        }))
        .unwrap();
        slow_down_near_links(&mut scenario);
        assert!(scenario.network.delay_table().is_none());
        assert_eq!(scenario.network.delay.min.0, Span::millis(40));
    }
}

//! Gives the search for a planted bug its share of the campaign's budget, and what earlier campaigns have learnt.

use super::CampaignPlan;
use super::journal::{EarlierCatch, Schedule};
use super::status::CampaignStatus;
use interregnum_sim::campaign::SimulatorFailure;
use interregnum_sim::campaign::proof::CaughtBug;
use interregnum_sim::internal::{SelfTest, SelfTestResult};
use interregnum_sim::registry::AnySystem;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// The self-tests of all systems may take one part in this many of the campaign's time.
const TIME_SHARE: u32 = 3;

/// Searches for a planted bug of one system. Returns `None` after an interrupt, or at the end of the campaign's time.
pub(super) fn run_self_test(
    (plan, status): (&CampaignPlan<'_>, &CampaignStatus),
    schedule: &Schedule,
    system: &dyn AnySystem,
) -> Result<Option<SelfTestResult>, SimulatorFailure> {
    let CampaignPlan { args, first_seed, shard, .. } = *plan;
    let scenarios = &plan.scenarios[..plan.given_count];
    let systems = BTreeSet::from_iter(scenarios.iter().map(|loaded| &loaded.scenario.system));
    let own_count = scenarios.iter().filter(|loaded| loaded.scenario.system == system.id()).count();
    let started = Instant::now();
    let has_budget = |runs| match (args.seeds, args.time) {
        (Some(seeds), _) => {
            runs < seeds.count.div_ceil(shard.of.into()).saturating_mul(own_count as u64)
        }
        (None, Some(time)) => {
            let share = time.0.as_nanos() / u64::from(TIME_SHARE) / systems.len() as u64;
            started.elapsed() < Duration::from_nanos(share)
        }
        (None, None) => false,
    };
    let test = SelfTest {
        system,
        scenarios,
        first_seed,
        shard,
        effort: args.reduction.effort,
        earlier: schedule.earlier_catches.get(system.id()).and_then(|it| renumbered(plan, it)),
        has_budget: &has_budget,
    };
    test.run(&plan.pool, &status.time_limit())
}

/// Returns the catch with the number that its scenario has in this campaign, if the campaign has that scenario.
fn renumbered(plan: &CampaignPlan<'_>, earlier: &EarlierCatch) -> Option<CaughtBug> {
    let given = &plan.paths[..plan.given_count];
    let scenario = given.iter().position(|path| path.display().to_string() == earlier.path)?;
    Some(CaughtBug { scenario, ..earlier.caught.clone() })
}

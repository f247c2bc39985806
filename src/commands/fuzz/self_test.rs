//! Gives the search for a planted bug its share of the campaign's budget, and what earlier campaigns have learnt.

use super::CampaignPlan;
use super::journal::{EarlierCatch, Schedule};
use super::status::{CampaignStatus, TimeLimit};
use interregnum_sim::campaign::SimulatorFailure;
use interregnum_sim::campaign::proof::CaughtBug;
use interregnum_sim::campaign::proof::self_test::{SelfTest, SelfTestResult};
use interregnum_sim::registry::AnySystem;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// The searches of all systems may take one part in this many of the campaign's time.
const SEARCH_SHARE: u64 = 3;
/// The same for the searches together with the reductions that follow them.
const WHOLE_SHARE: u64 = 2;

/// Searches for a planted bug of one system. Returns `None` after an interrupt, or at the end of the campaign's time.
pub(super) fn run_self_test(
    plan: &CampaignPlan<'_>,
    status: &CampaignStatus,
    schedule: &Schedule,
    system: &dyn AnySystem,
) -> Result<Option<SelfTestResult>, SimulatorFailure> {
    let CampaignPlan { args, first_seed, shard, .. } = *plan;
    let scenarios = &plan.scenarios;
    let systems = BTreeSet::from_iter(scenarios.iter().map(|loaded| &loaded.scenario.system));
    let own_count = scenarios.iter().filter(|loaded| loaded.scenario.system == system.id()).count();
    let started = Instant::now();
    let end_of_share = |share: u64| {
        let nanos = args.time?.0.as_nanos() / share / systems.len() as u64;
        started.checked_add(Duration::from_nanos(nanos))
    };
    let has_budget = |runs| match args.seeds {
        Some(seeds) => {
            runs < seeds.count.div_ceil(shard.of.into()).saturating_mul(own_count as u64)
        }
        None => end_of_share(SEARCH_SHARE).is_some_and(|end| Instant::now() < end),
    };
    let test = SelfTest {
        system,
        scenarios,
        first_seed,
        shard,
        effort: args.reduction.effort,
        reduction_limit: &TimeLimit { end: end_of_share(WHOLE_SHARE) },
        earlier: schedule.earlier_catches.get(system.id()).and_then(|it| renumbered(plan, it)),
        has_budget: &has_budget,
    };
    test.run(&plan.pool, &status.time_limit())
}

/// Returns the catch with the number that its scenario has in this campaign, if the campaign has that scenario.
fn renumbered(plan: &CampaignPlan<'_>, earlier: &EarlierCatch) -> Option<CaughtBug> {
    let scenario = plan.paths.iter().position(|path| path.display().to_string() == earlier.path)?;
    Some(CaughtBug { scenario, ..earlier.caught.clone() })
}

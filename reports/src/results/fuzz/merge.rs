//! Merges the shards of a campaign that ran on several machines, as if one machine had run them all.

use super::{CampaignResults, FailingRun, FoundBug, MAX_FINDINGS, MAX_SEEDS};
use crate::ScenarioSummary;
use interregnum_sim::campaign::fuzz::Shard;
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// Merges shards, each given with its name, in any order. Also returns the names of shards that were ignored because they
/// are duplicates.
///
/// # Errors
/// Returns an error if there are no shards, or if they belong to different campaigns.
pub fn merge_campaign(
    mut parts: Vec<(String, CampaignResults)>,
) -> Result<(CampaignResults, Vec<String>), String> {
    for (_, part) in &mut parts {
        explain_missing_end(part);
        part.list_seeds_of_parts();
    }
    let separate = parts.iter().filter(|(_, part)| part.shards.len() == 1);
    let separate: BTreeSet<Shard> = separate.flat_map(|(_, part)| part.shards.clone()).collect();
    // An earlier report is used only if it contains shards that are not given separately, because separate ones may be
    // more complete. Of two folders with the same shard, the more complete one is used.
    parts.sort_by_cached_key(|(name, part)| {
        let is_redundant =
            part.shards.len() > 1 && part.shards.iter().all(|shard| separate.contains(shard));
        let progress = Reverse((part.runs, !part.interrupted));
        (is_redundant, Reverse(part.shards.len()), part.shards.clone(), progress, name.clone())
    });
    let mut parts = parts.into_iter();
    let (first, mut total) = parts.next().ok_or("there are no shards to merge")?;
    let mut duplicates = Vec::new();
    for (name, part) in parts {
        let part_count = |campaign: &CampaignResults| campaign.shards.first().map(|shard| shard.of);
        if part.campaign != total.campaign || part_count(&part) != part_count(&total) {
            return Err(format!(
                "{name} does not belong to the campaign in {first}: the version, the scenarios, the seeds or the \
                 number of parts differ"
            ));
        }
        if part.shards.iter().any(|shard| total.shards.contains(shard)) {
            duplicates.push(name);
        } else {
            add_part(&mut total, part);
        }
    }
    total.merged = total.shards != [Shard::WHOLE];
    Ok((total, duplicates))
}

/// Adds the reason why a shard is incomplete, if the shard does not contain one. A killed campaign could not write it.
fn explain_missing_end(part: &mut CampaignResults) {
    if part.merged || !part.stopped.is_empty() {
        return;
    }
    let name = part.describe_part();
    if part.interrupted {
        part.stopped.push(format!("{name} was interrupted after {}", part.describe_progress()));
    } else if part.runs == 0 && part.planned != Some(0) {
        part.stopped.push(format!("{name} has not run anything"));
    }
}

/// Adds the results of a shard. The numbers of its scenarios may change, because each shard may have tried other findings
/// of earlier campaigns.
fn add_part(total: &mut CampaignResults, part: CampaignResults) {
    total.shards.extend(part.shards);
    total.shards.sort_unstable();
    total.runs += part.runs;
    total.verified += part.verified;
    total.seconds = total.seconds.max(part.seconds);
    total.further += part.further;
    total.interrupted |= part.interrupted;
    total.stopped.extend(part.stopped);
    total.planned = total.planned.zip(part.planned).map(|(one, other)| one + other);
    total.error = total.error.take().or(part.error);
    for proof in part.proofs {
        let existing = total.proofs.iter_mut().find(|existing| existing.system == proof.system);
        // A shard in which a planted bug was found outweighs one in which none was.
        match existing {
            Some(existing) if existing.is_failed() => *existing = proof,
            Some(_) => {}
            None => total.proofs.push(proof),
        }
    }
    // The first `given_count` scenarios are those of the user, which all shards share. The others are findings of
    // earlier campaigns.
    let given_count = part.scenarios.len() - part.known;
    let mut new_numbers = Vec::new();
    for (number, summary) in part.scenarios.into_iter().enumerate() {
        let is_same = |existing: &ScenarioSummary| existing.case == summary.case;
        let existing_index = || total.scenarios.iter().position(is_same);
        let index = if number < given_count { Some(number) } else { existing_index() };
        match index {
            Some(index) => total.scenarios[index].merge(&summary),
            None => {
                total.scenarios.push(summary);
                total.known += 1;
            }
        }
        new_numbers.push(index.unwrap_or(total.scenarios.len() - 1));
    }
    for mut finding in part.findings {
        for run in &mut finding.seeds {
            run.scenario = new_numbers[run.scenario];
        }
        add_finding(total, finding);
    }
    let order = run_order(total);
    total.findings.sort_by_key(|finding| finding.seeds.first().map(&order));
}

/// Returns a function that gives the sort key of a run: its place in the order in which one machine would have run the
/// whole campaign with a budget of seeds. Findings of earlier campaigns come first.
fn run_order(total: &CampaignResults) -> impl Fn(&FailingRun) -> (bool, u64, usize) + use<> {
    let first = total.first;
    let given_count = total.scenarios.len() - total.known;
    move |run| (run.scenario < given_count, run.seed.wrapping_sub(first), run.scenario)
}

/// Adds a finding of a shard. If other shards have it too, the earliest run describes it, and the smallest scenario is
/// kept.
fn add_finding(total: &mut CampaignResults, finding: FoundBug) {
    let order = run_order(total);
    let Some(existing) =
        total.findings.iter_mut().find(|existing| existing.signature == finding.signature)
    else {
        if total.findings.len() < MAX_FINDINGS {
            total.findings.push(finding);
        } else {
            total.further += finding.runs;
        }
        return;
    };
    let is_earlier = finding.seeds.first().map(&order) < existing.seeds.first().map(&order);
    let (earlier, later) =
        if is_earlier { (finding, existing.clone()) } else { (existing.clone(), finding) };
    let mut seeds = earlier.seeds.clone();
    seeds.extend(later.seeds);
    // The first run describes the finding and stays first. With a budget of time, later ones may have lower seeds.
    if let Some((_, later_runs)) = seeds.split_first_mut() {
        later_runs.sort_by_key(&order);
    }
    seeds.truncate(MAX_SEEDS);
    *existing = FoundBug {
        seeds,
        smallest: earlier.smallest.into_iter().chain(later.smallest).min(),
        runs: earlier.runs + later.runs,
        known: earlier.known || later.known,
        ..earlier
    };
}

//! Warnings about scenarios that are valid but probably not what the author wants.

use crate::measure::limits::is_on_measure;
use crate::outcome::verdict::expects_broken_limit;
use crate::plan::may_fail;
use crate::scenario::{
    Bound, ChaosKind, ExpectedResult, GroupDelay, Limit, LinkKind, Mistake, Repetition, Scenario,
    Target, path_step,
};
use crate::system::configured::ConfiguredSystem;
use crate::system::profile::PROGRAMS_SYSTEM;
use serde_json::Value;
use std::collections::BTreeMap;

/// Warns about clock errors that exceed what the system assumes, if properties that depend on clocks are judged.
pub(super) fn clock_errors(system: &dyn ConfiguredSystem) -> Vec<Mistake> {
    let scenario = system.scenario();
    let bound = system.common_tolerance().clock_rate_ppm;
    let mut properties = system.properties();
    properties.retain(|property| {
        let is_judged =
            scenario.beyond.is_empty() || system.holds_beyond(property, &scenario.beyond);
        let relies_on_clocks = !system.holds_beyond(property, &[ChaosKind::ClockRate]);
        is_judged && relies_on_clocks && !may_fail(&scenario.expect, property)
    });
    let ids: Vec<_> = properties.iter().map(|property| property.id).collect();
    if ids.is_empty() {
        return Vec::new();
    }
    let faults = scenario.faults.iter().enumerate();
    let beyond = faults.filter_map(|(index, fault)| {
        fault.clock_error_beyond(bound)?;
        let field = if fault.is(ChaosKind::Pause) { "pause.clock_stops" } else { "clock_rate.ppm" };
        let message = format!(
            "the system assumes clocks within {bound} ppm of real time: here {} may fail",
            ids.join(", ")
        );
        let help =
            "list `clock-rate` in `beyond`, so that properties that rely on clocks are not judged";
        Some(Mistake::new(format!("faults[{index}].{field}"), message).with_help(help))
    });
    beyond.collect()
}

/// Warns about faults that cannot have an effect, such as steps of a wall clock that no process reads. `reads_wall_clock` is
/// only called if its result matters.
pub(super) fn ineffective_faults(
    scenario: &Scenario,
    roles: &[&str],
    reads_wall_clock: &dyn Fn() -> bool,
) -> Vec<Mistake> {
    let has_clock_steps = scenario.faults.iter().any(|fault| fault.is(ChaosKind::ClockStep));
    let clock_steps_matter = !has_clock_steps || reads_wall_clock();
    let faults = scenario.faults.iter().enumerate();
    let ineffective = faults.filter_map(|(index, fault)| {
        let duplication = fault.is(ChaosKind::Duplication).then_some(&fault.kind);
        let duplicated_links = duplication.and_then(|kind| kind.message_filter()?.links);
        let duplicated_client = duplication.and_then(|kind| kind.target()?.as_client(roles));
        let (field, why) = if fault.is(ChaosKind::ClockStep) && !clock_steps_matter {
            ("clock_step", "this system reads no wall clock")
        } else if fault.is(ChaosKind::StaleRead) && scenario.system == PROGRAMS_SYSTEM {
            ("stale_read", "stale reads are not simulated for the files of real programs")
        } else if duplicated_links == Some(LinkKind::Clients) {
            ("duplication.only.links", "calls and answers are never duplicated")
        } else if duplicated_client.is_some() {
            ("duplication.target", "calls and answers are never duplicated")
        } else {
            return None;
        };
        let message = format!("{why}: the fault can have no effect");
        let help = "leave it out: a run with a fault that had no effect is inconclusive";
        Some(Mistake::new(format!("faults[{index}].{field}"), message).with_help(help))
    });
    ineffective.collect()
}

/// Warns about faults that the file asks for and a run gets only in part.
pub(super) fn shortened_faults(scenario: &Scenario) -> Vec<Mistake> {
    let mut warnings = oversized_faults(scenario);
    let mut check_end = |field: String, end| {
        if let Some(duration) = scenario.duration.filter(|duration| duration.0 < end) {
            let message = format!(
                "`{field}` lasts until {end}, but `duration` ends the faults at {duration}"
            );
            let help = "make `duration` longer, or leave it out; a fault without `for` lasts until the calm phase";
            warnings.push(Mistake::new(field, message).with_help(help));
        }
    };
    // Faults with `dice` were chosen at random, and the calm phase ended them then, too.
    for (index, fault) in scenario.faults.iter().enumerate() {
        if let (Some(lasts), None) = (fault.lasts, fault.dice) {
            check_end(format!("faults[{index}].for"), fault.at.0 + lasts.0);
        }
    }
    let Some(chaos) = &scenario.chaos else { return warnings };
    check_end("chaos.for".to_owned(), chaos.lasts.0);
    warnings
}

/// Warns about shapes and random targets that need more members than the cluster ever has.
fn oversized_faults(scenario: &Scenario) -> Vec<Mistake> {
    let count = scenario.cluster.nodes.saturating_sub(scenario.members().unused_spares());
    let faults = scenario.faults.iter().enumerate().filter(|(_, fault)| fault.dice.is_none());
    let oversized = faults.filter_map(|(index, fault)| {
        let size = |target: &Target| if let Target::Random(size) = target { *size } else { 0 };
        let shape = fault.as_partition().and_then(|it| Some(it.shape?.min_nodes()));
        let needed = fault.targets().into_iter().map(size).chain(shape).max()?;
        let message = format!("this fault takes {needed} members, the cluster has at most {count}");
        (needed > count).then(|| Mistake::new(format!("faults[{index}]"), message))
    });
    oversized.map(|warning| warning.with_help("raise `cluster.nodes`")).collect()
}

/// Warns about lists in which a random choice may take the node of a later target. Stored runs depend on the order of a list,
/// so the simulator keeps it.
pub(super) fn overlapping_targets(scenario: &Scenario, roles: &[&str]) -> Vec<Mistake> {
    use Target::{Any, Majority, Minority, Random, Together};
    let is_random = |target: &Target| matches!(target, Random(_) | Majority | Minority);
    let may_be_taken = |target: &Target| {
        !is_random(target)
            && !matches!(target, Target::OtherThan { .. })
            && target.as_client(roles).is_none()
    };
    let may_overlap = |target: &Target| {
        let Together(list) = target else { return false };
        let is_fixed_node = |target: &Target| {
            matches!(
                target,
                Target::Node { .. } | Target::Nodes(_) | Target::Group(_) | Target::Fault(_)
            )
        };
        list.iter().skip_while(|it| !is_random(it)).any(may_be_taken)
            || list.iter().skip_while(|it| !matches!(it, Any { .. })).any(is_fixed_node)
    };
    let mut warnings = Vec::new();
    for (index, fault) in scenario.faults.iter().enumerate() {
        if fault.dice.is_none() && fault.targets().into_iter().any(may_overlap) {
            let message = "a random choice may take the same node as a later target of its list";
            warnings.push(
                Mistake::new(format!("faults[{index}]"), message)
                    .with_help("put random choices last"),
            );
        }
    }
    warnings
}

/// Warns about a random node that fails for so long that independent failures would often overlap.
pub(super) fn repairs_without_overlap(scenario: &Scenario) -> Vec<Mistake> {
    /// From this ratio of the time between two faults to their length on, few of them would overlap.
    const RARE: u64 = 5;
    let mut warnings = Vec::new();
    for (index, fault) in scenario.faults.iter().enumerate() {
        if let Some(Repetition::Mean(mean)) = fault.every
            && fault.targets() == [&Target::Random(1)]
            && fault.lasts.is_some_and(|lasts| lasts.0.times(RARE) > mean.0)
        {
            let message = "this fault begins again only after it has ended, so it never hits two nodes at once";
            let help = "for nodes that fail independently, give the target \"each\", and the mean time of one node";
            warnings.push(Mistake::new(format!("faults[{index}].every"), message).with_help(help));
        }
    }
    warnings
}

/// Warns about links that `network.between` has probably forgotten. A site is a group that it lists as distant from another one.
pub(super) fn forgotten_links(scenario: &Scenario) -> Vec<Mistake> {
    let Some(table) = scenario.network.delay_table() else { return Vec::new() };
    let mut sites = BTreeMap::new();
    for GroupDelay { groups, delay, .. } in &table.between {
        if groups[0] != groups[1] && delay.is_some_and(|delay| delay.mean > table.usual.mean) {
            sites.extend(
                groups.iter().filter_map(|name| scenario.cluster.groups.get_key_value(name)),
            );
        }
    }
    let usual = table.usual.mean;
    let mut warnings = Vec::new();
    for (one, one_nodes) in &sites {
        for (other, other_nodes) in sites.iter().filter(|(other, _)| *other > one) {
            let is_listed = |it: &GroupDelay| it.groups.contains(one) && it.groups.contains(other);
            let is_near = |node: &u8| {
                let mut delays =
                    other_nodes.iter().map(|to| table.delay(&scenario.cluster, *node, *to));
                delays.any(|delay| delay == table.usual)
            };
            if !table.between.iter().any(is_listed)
                && one_nodes.iter().all(|node| !other_nodes.contains(node))
                && one_nodes.iter().any(is_near)
            {
                let message = format!(
                    "no entry has the groups `{}` and `{}`, so messages between them take only {usual}",
                    one.escape_debug(),
                    other.escape_debug()
                );
                let help = "add an entry for them, even if that delay is right";
                warnings.push(Mistake::new("network.between", message).with_help(help));
            }
        }
    }
    let is_outside = |node: &u8| sites.values().all(|nodes| !nodes.contains(node));
    let outside = Vec::from_iter((0..scenario.cluster.nodes).filter(is_outside));
    if !sites.is_empty() && !outside.is_empty() {
        let message = format!(
            "the nodes {outside:?} are in no group of `network.between`, so they reach every site in {usual}"
        );
        warnings.push(
            Mistake::new("cluster.groups", message)
                .with_help("add them to a group that `network.between` lists"),
        );
    }
    warnings
}

/// Warns about sizes and queues if no link ever has a limit.
pub(super) fn idle_sizes(scenario: &Scenario) -> Vec<Mistake> {
    let network = &scenario.network;
    let mut random_kinds = scenario.chaos.iter().flat_map(|chaos| chaos.kinds.iter().flatten());
    if network.has_bandwidth()
        || scenario.script.is_some()
        || scenario.faults.iter().any(|fault| fault.is(ChaosKind::Throttle))
        || random_kinds.any(|kind| *kind == ChaosKind::Throttle)
    {
        return Vec::new();
    }
    let mut warnings = Vec::new();
    for (path, is_given) in
        [("network.sizes", !network.sizes.is_empty()), ("network.queue", network.queue.is_some())]
    {
        if is_given {
            let mistake = Mistake::new(path, "this has no effect, because no link has a limit");
            warnings.push(mistake.with_help("add `network.bandwidth`, or a fault `throttle`"));
        }
    }
    warnings
}

/// Warns about the fields of `workload` that belong to other workloads than the one that it names.
pub(super) fn foreign_fields(scenario: &Scenario, workload_schema: &Value) -> Vec<Mistake> {
    let mut warnings = Vec::new();
    for name in scenario.workload.keys() {
        if is_of_other_workloads(&workload_schema["properties"][name], scenario) {
            let message =
                format!("`{name}` has no effect on the workload {}", scenario.workload["name"]);
            let mistake = Mistake::new(format!("workload{}", path_step(name)), message);
            warnings.push(mistake.with_help("leave it out"));
        }
    }
    warnings
}

/// Takes the schema of a field. Its keyword `x-only-in` lists the workloads that read it.
pub(crate) fn is_of_other_workloads(field: &Value, scenario: &Scenario) -> bool {
    let Some(name) = scenario.workload.get("name") else { return false };
    field["x-only-in"].as_array().is_some_and(|readers| !readers.contains(name))
}

/// Warns about limits that may be unable to fail.
pub(super) fn idle_limits(scenario: &Scenario, lists_probes: bool) -> Vec<Mistake> {
    let expect = &scenario.expect;
    let mut limits = expect.limits();
    limits.retain(|limit| limit.bound == Bound::AtMost || is_on_measure(*limit));
    if expect.observed != ExpectedResult::Held && !expects_broken_limit(scenario) {
        let paths = limits.iter().map(Limit::path);
        let paths = paths.chain(expect.unserved.map(|_| "expect.unserved".to_owned()));
        let message = "this limit is not judged, because the scenario expects a failure";
        return paths.map(|path| Mistake::new(path, message).with_help("leave it out")).collect();
    }
    let message =
        "the system does not list its probes, so a misspelt name would satisfy this limit";
    let unlisted = limits.iter().filter(|limit| limit.name.starts_with("probe:") && !lists_probes);
    unlisted
        .map(|limit| Mistake::new(limit.path(), message).with_help("implement `System::probes`"))
        .collect()
}

/// Warns about fields that a search, or the history that it found, does not use.
pub(super) fn unsearched_fields(scenario: &Scenario) -> Vec<Mistake> {
    let is_minimum_of_measure = |it: Limit<'_>| it.bound == Bound::AtLeast && is_on_measure(it);
    let fields = [
        ("faults", !scenario.faults.is_empty()),
        ("chaos", scenario.chaos.is_some()),
        ("expect.at_most", !scenario.expect.at_most.is_empty()),
        ("expect.at_least", scenario.expect.limits().into_iter().any(is_minimum_of_measure)),
        ("expect.unserved", scenario.expect.unserved.is_some()),
        ("cluster.per_message", scenario.cluster.per_message.is_some()),
        ("network.bandwidth", scenario.network.has_bandwidth()),
    ];
    let unused = fields.into_iter().filter(|(_, is_given)| *is_given);
    let help =
        "a search takes its faults from `explore.bounds`; move this field to a file for `run`";
    unused
        .map(|(field, _)| {
            Mistake::new(field, format!("a search ignores `{field}`")).with_help(help)
        })
        .collect()
}

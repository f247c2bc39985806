//! Checks the parts of a scenario that depend on its system: the system itself, properties, counts and planted bugs.

use crate::check::assertions::ALWAYS;
use crate::check::common::{LIMIT, PANIC, SCRIPT, SICK_NODES};
use crate::check::planted_bugs::DEVIATIONS;
use crate::check::{Property, PropertyKind};
use crate::cluster::rare_paths::RARE_PATH_PREFIX;
use crate::measure::limits::is_on_measure;
use crate::measure::readings::Reading;
use crate::measure::table::{Definition, MEASURES};
use crate::plan::single_nodes;
use crate::registry::{AnySystem, Registry, common_counter_names, system_counter_names};
use crate::run::COUNTS_OF_SICK_NODES;
use crate::scenario::{
    Amount, Bound, Chaos, ChaosKind, ChaosLimits, ChaosSettings, CommandKind, ExpectedResult,
    Fault, FaultKind, Limit, Members, Mistake, Repetition, Scenario, ScenarioChecker, Spread,
    SystemNames, Target, path_step, split_role_and_part, spread_of, suggest_name,
};
use crate::system::configured::ConfiguredSystem;
use crate::system::{MeasureUnit, NodeKind, RunTotals};
use interregnum_core::{NodeSet, Span};
use std::collections::BTreeMap;

/// A run without counts, for which a system lists its own measures.
const EMPTY_RUN: RunTotals<'static> =
    RunTotals { runs: 1, lasted: Span::secs(1), counts: &BTreeMap::new() };

/// Returns every mistake, except those in the system's own settings. The system checks these.
pub(super) fn validate(scenario: &Scenario, registry: &Registry) -> Vec<Mistake> {
    let system = registry.find(&scenario.system);
    let mut checker = new_checker(scenario, system);
    if system.is_none() {
        let message = format!("unknown system `{}`", scenario.system.escape_debug());
        let known = registry.iter().map(AnySystem::id).collect::<Vec<_>>();
        checker.add("system", message, suggest_name(&scenario.system, "known", known));
    }
    checker.check_all();
    if let Some(system) = system {
        check_members(&mut checker, system, registry);
        check_planted_bug(&mut checker, system, registry);
        check_expectation(&mut checker, system);
        for (path, role, argument) in std::mem::take(&mut checker.asked) {
            let (role, _) = split_role_and_part(&role, system.target_words());
            // The simulator's own words, and unknown ones, are checked elsewhere.
            if system.target_words().contains(&role)
                && !Members::TARGET_WORDS.contains(&role)
                && let Some(message) =
                    (system.description().wrong_argument)(scenario, role, &argument)
            {
                checker.add(&path, message, None);
            }
        }
    }
    checker.mistakes
}

/// Returns the mistakes with which a run would pass without a test: random faults of which the system tolerates no kind,
/// and limits on counts that nothing produces under these settings.
pub(super) fn check_against_setup(system: &dyn ConfiguredSystem) -> Vec<Mistake> {
    let mut mistakes = Vec::new();
    let scenario = system.scenario();
    let tolerated = system.tolerance().kinds;
    if let Some(chaos @ Chaos { kinds: Some(kinds), .. }) = &scenario.chaos
        && chaos.limits == ChaosLimits::Tolerated
        && chaos.special_kinds().is_empty()
        && !kinds.iter().any(|kind| tolerated.contains(kind))
    {
        let message = format!(
            "`{}` claims to survive none of these kinds, so no fault would be chosen",
            system.system_id()
        );
        let tolerated: Vec<_> = tolerated.iter().map(|kind| kind.name()).collect();
        let help =
            format!("add `\"limits\": \"beyond\"`, or choose from `{}`", tolerated.join("`, `"));
        mistakes.push(Mistake::new("chaos.kinds", message).with_help(help));
    }
    mistakes.extend(faults_without_store(scenario, system.description().service_faults));
    for kind in tolerated.iter().filter(|kind| kind.is_special()) {
        if !system.classes().contains(&kind.class()) {
            let message = format!("`{}` has no fault `{}`", system.system_id(), kind.name());
            let help = format!("it needs {}", kind.family().requirement());
            mistakes.push(Mistake::new("chaos", message).with_help(help));
        }
    }
    mistakes.extend(impossible_stop_requests(system));
    mistakes.extend(unknown_clients(system));
    mistakes.extend(impossible_commands(system));
    mistakes.extend(unknown_hosts(system));
    mistakes.extend(impossible_spreads(system));
    if scenario.expect.at_most.is_empty() {
        return mistakes;
    }
    let mut known = common_counter_names();
    known.retain(|name| *name != DEVIATIONS || system.planted_bug().is_some());
    known.extend(system.description().counters);
    if !scenario.has_fixed_members() {
        known.push(Members::COUNT);
    }
    known.extend(system.names_of_checks());
    if system.recovers_fully().is_some_and(|it| it.roles_of_sick_nodes.is_some()) {
        known.extend(COUNTS_OF_SICK_NODES);
    }
    let own_measures =
        Vec::from_iter(system.measures(EMPTY_RUN).into_iter().map(Reading::of_system));
    known.extend(own_measures.iter().map(|measure| &*measure.name));
    mistakes.extend(impossible_counts(scenario, &known, system.probes()));
    mistakes
}

/// Returns a mistake for each fault of the store in `chaos.kinds` that the system lists only as a class of its own messages.
fn faults_without_store(scenario: &Scenario, service_faults: &[&str]) -> Vec<Mistake> {
    let mut mistakes = Vec::new();
    for kind in scenario.chaos.iter().flat_map(Chaos::special_kinds) {
        if kind.is_of_store() && !service_faults.contains(&kind.class()) {
            let message =
                format!("the system has no object store with the fault `{}`", kind.name());
            mistakes.push(Mistake::new("chaos.kinds", message).with_help("leave it out"));
        }
    }
    mistakes
}

fn impossible_stop_requests(system: &dyn ConfiguredSystem) -> Vec<Mistake> {
    let has_programs = system.classes().contains(&ChaosKind::SignalTerm.class());
    let mut mistakes = Vec::new();
    for (index, fault) in system.scenario().faults.iter().enumerate() {
        let FaultKind::SignalTerm(request) = &fault.kind else { continue };
        let path = format!("faults[{index}].signal_term");
        if has_programs && request.grace.is_some() {
            let mistake =
                Mistake::new(format!("{path}.grace"), "real programs always get 10s to stop");
            mistakes.push(mistake.with_help("remove this field"));
        } else if !has_programs && !system.profile().has_typed_messages {
            let message = format!("the system `{}` has no fault `signal-term`", system.system_id());
            mistakes.push(
                Mistake::new(path, message).with_help("it needs real programs or state machines"),
            );
        }
    }
    mistakes
}

/// Returns a mistake for each listed fault that names a client which the workload lacks. Faults that a seed has chosen may
/// do so, because the reduction of a failure removes clients.
fn unknown_clients(system: &dyn ConfiguredSystem) -> Vec<Mistake> {
    let faults =
        system.scenario().faults.iter().enumerate().filter(|(_, fault)| fault.dice.is_none());
    let mistakes = faults.filter_map(|(index, fault)| {
        let targets = fault.targets().into_iter();
        let highest = targets.filter_map(|target| target.as_client(system.target_words())).max()?;
        let count = system.client_count()?;
        let message =
            format!("there is no client {highest}: the workload has {count}, numbered from 0");
        (highest >= count).then(|| Mistake::new(format!("faults[{index}]"), message))
    });
    mistakes.collect()
}

/// Returns a mistake for each fault that has a role or a random choice within `each` or `in-turn`, or whose last turn would
/// come too late.
fn impossible_spreads(system: &dyn ConfiguredSystem) -> Vec<Mistake> {
    let scenario = system.scenario();
    let mut mistakes = Vec::new();
    for (index, fault) in scenario.faults.iter().enumerate() {
        let Some((spread, _)) = spread_of(fault, system.target_words()) else { continue };
        let path = format!("faults[{index}]");
        let Some((_, nodes)) = single_nodes(system, fault) else {
            let message =
                format!("the nodes within `{}` must be known before the run", spread.word());
            let help = "give \"all\", a group, a kind of nodes, or the numbers of whole nodes";
            mistakes.push(Mistake::new(path, message).with_help(help));
            continue;
        };
        if spread == Spread::InTurn
            && let Some(Repetition::Fixed(interval)) = fault.every
            && let last_at = fault.at.0 + interval.0.times(nodes.len().saturating_sub(1) as u64)
            && scenario.duration.is_some_and(|duration| duration.0 <= last_at)
        {
            let message = format!(
                "the last of the {} nodes would get its turn at {last_at}, after the faults have ended",
                nodes.len()
            );
            mistakes.push(
                Mistake::new(path, message).with_help("lengthen `duration`, or shorten `every`"),
            );
        }
    }
    mistakes
}

/// Returns a mistake for each target such as `db-7` that has the name of a kind, but is none of its nodes.
fn unknown_hosts(system: &dyn ConfiguredSystem) -> Vec<Mistake> {
    let hosts = NodeKind::host_names(system.description().node_kinds);
    let words = system.target_words();
    let mut mistakes = Vec::new();
    for (index, fault) in system.scenario().faults.iter().enumerate() {
        let files = fault.file_target().map(|files| files.on);
        let further = fault.reached_by().into_iter().chain(&files).flat_map(Target::with_inner);
        for target in fault.targets().into_iter().chain(further) {
            if let Target::Named(name) = target
                && !words.contains(&name.as_str())
                && name.rsplit_once('-').is_some_and(|(kind, number)| {
                    words.contains(&kind) && number.parse::<u8>().is_ok()
                })
                && hosts.iter().all(|(_, host)| host != name)
            {
                let help =
                    suggest_name(name, "the nodes", hosts.iter().map(|(_, host)| host.as_str()));
                mistakes.push(Mistake {
                    help,
                    ..Mistake::new(format!("faults[{index}]"), format!("there is no node `{name}`"))
                });
            }
        }
    }
    mistakes
}

/// Returns a mistake for each listed fault that starts or awaits an unknown command, or one whose prefix gives it another time.
fn impossible_commands(system: &dyn ConfiguredSystem) -> Vec<Mistake> {
    let names = Vec::from_iter(system.programs().commands.iter().map(|command| command.name));
    let mut mistakes = Vec::new();
    for (index, fault) in system.scenario().faults.iter().enumerate() {
        if let Some(name) = fault.command_name() {
            let path = format!("faults[{index}].command.name");
            mistakes.extend(impossible_command(path, name, &names));
        }
        if let Some(when) = &fault.when
            && let Some(name) = when.awaited_command()
            && system.profile().runs_commands
        {
            mistakes.extend(impossible_command(format!("faults[{index}].when.seam"), name, &names));
        }
    }
    mistakes
}

fn impossible_command(path: String, name: &str, names: &[&str]) -> Option<Mistake> {
    if !names.contains(&name) {
        let message = format!("no folder of commands has `{}`", name.escape_debug());
        let help = suggest_name(name, "the commands", names.iter().copied());
        return Some(Mistake { help, ..Mistake::new(path, message) });
    }
    if CommandKind::of(name).runs_without_faults() {
        let message = format!("`{name}` runs by itself, while no fault lasts");
        return Some(Mistake::new(path, message).with_help("leave it out"));
    }
    None
}

fn impossible_counts(
    scenario: &Scenario,
    known: &[&str],
    probes: Option<Vec<&str>>,
) -> Vec<Mistake> {
    // Other settings may have other checks.
    let is_drawn =
        scenario.chaos.as_ref().is_some_and(|chaos| chaos.settings == ChaosSettings::Drawn);
    let mut limits = scenario.expect.limits();
    // A run tells if it lacks a measure.
    limits.retain(|limit| limit.bound == Bound::AtMost && !is_on_measure(*limit));
    let impossible = limits.iter().filter_map(|limit @ &Limit { name, .. }| {
        let help = match (name.strip_prefix("probe:"), &probes) {
            (None, _) if name.starts_with(RARE_PATH_PREFIX) => return None,
            (None, _) if is_drawn && name != DEVIATIONS || known.contains(&name) => return None,
            (None, _) => None,
            (Some(probe), Some(probes)) if !probes.contains(&probe) => {
                let unlisted = "if the machine reports this probe, add it to `System::probes`";
                suggest_name(probe, "probes here", probes.iter().copied())
                    .or_else(|| Some(unlisted.to_owned()))
            }
            (Some(_), _) => return None,
        };
        let path = limit.path();
        let message = format!(
            "nothing in this scenario counts `{}`, so the limit cannot fail",
            name.escape_debug()
        );
        Some(
            Mistake::new(path, message)
                .with_help(help.unwrap_or_else(|| "leave it out".to_owned())),
        )
    });
    impossible.collect()
}

/// Returns true if a scenario is still valid after a program has changed it.
pub(crate) fn is_valid(scenario: &Scenario, system: &dyn AnySystem) -> bool {
    let mut checker = new_checker(scenario, Some(system));
    checker.check_all();
    if system.changes_members() {
        checker.check_members();
    }
    checker.mistakes.is_empty()
}

/// Removes the faults that the system cannot have, because their nodes, links, roles or classes do not exist. Returns the
/// removed faults, each with the reason.
pub(crate) fn remove_impossible_faults(
    scenario: &mut Scenario,
    system: &dyn AnySystem,
) -> Vec<(Fault, String)> {
    let mut removed = Vec::new();
    // A fault can aim at the nodes of another one, and then becomes impossible with it.
    loop {
        let mut checker = new_checker(scenario, Some(system));
        let mut possible = Vec::new();
        for (number, fault) in (0..).zip(&scenario.faults) {
            checker.check_fault("faults", fault);
            match checker.mistakes.drain(..).next() {
                Some(mistake) => removed.push((fault.clone(), mistake.message)),
                None if removed.is_empty() => possible.push(fault.clone()),
                // A fault that moves up in the list keeps the number of its random generator.
                None => possible.push(Fault { dice: fault.dice.or(Some(number)), ..fault.clone() }),
            }
        }
        if possible.len() == scenario.faults.len() {
            return removed;
        }
        scenario.faults = possible;
    }
}

fn new_checker<'s>(scenario: &'s Scenario, system: Option<&dyn AnySystem>) -> ScenarioChecker<'s> {
    // If the number of shared disks is unknown, accept every node number, because it may be that of a shared disk.
    let disks = match system {
        Some(system) if scenario.cluster.has_valid_size() => system.shared_disks(scenario),
        _ => None,
    };
    let places = scenario.cluster.nodes.saturating_add(disks.unwrap_or(NodeSet::CAPACITY));
    let names = system.map(|system| SystemNames {
        message_classes: system.description().message_classes,
        seams: system.description().seams,
        record_kinds: system.description().record_kinds,
        parts: system.description().parts,
        target_words: system.target_words(),
    });
    ScenarioChecker { scenario, names, places, mistakes: Vec::new(), asked: Vec::new() }
}

/// Checks the changes of members, or refuses them. A system's own workload may have a field of the same name.
fn check_members(checker: &mut ScenarioChecker<'_>, system: &dyn AnySystem, registry: &Registry) {
    let is_unknown = |schema: &serde_json::Value| {
        schema["additionalProperties"] == false && schema["properties"][Members::FIELD].is_null()
    };
    if system.changes_members() {
        checker.check_members();
        if checker.scenario.members().among.is_some() && system.description().node_kinds.is_empty()
        {
            let message = format!("`{}` has no kinds of nodes", system.id());
            checker.add("workload.members.among", message, Some("leave it out".to_owned()));
        }
    } else if checker.scenario.workload.contains_key(Members::FIELD)
        && is_unknown(system.workload_schema().as_value())
    {
        let able = registry.iter().filter(|other| other.changes_members()).map(AnySystem::id);
        let help = match Vec::from_iter(able).join("`, `") {
            able if able.is_empty() => "implement `System::membership` for it".to_owned(),
            able => format!("these systems can: `{able}`"),
        };
        let message = format!("`{}` cannot change its members", system.id());
        checker.add("workload.members", message, Some(help));
    }
}

fn check_planted_bug(
    checker: &mut ScenarioChecker<'_>,
    system: &dyn AnySystem,
    registry: &Registry,
) {
    let Some(id) = &checker.scenario.mutant else { return };
    let planted_bugs = system.mutants();
    if planted_bugs.iter().any(|bug| bug.id == id) {
        return;
    }
    let owner = registry.iter().find(|system| system.mutants().iter().any(|bug| bug.id == id));
    let help = match owner {
        Some(other) => Some(format!("it is a planted bug of system `{}`", other.id())),
        None => suggest_name(id, "known here", planted_bugs.iter().map(|bug| bug.id))
            .or_else(|| Some("the system has none: leave it out".to_owned())),
    };
    let message =
        format!("unknown planted bug `{}` of system `{}`", id.escape_debug(), system.id());
    checker.add("mutant", message, help);
}

fn check_expectation(checker: &mut ScenarioChecker<'_>, system: &dyn AnySystem) {
    let properties = system.properties();
    check_expected_property(checker, &properties);
    check_searched_properties(checker, &properties);
    let mut known_counts = common_counter_names();
    known_counts.extend(system.description().counters);
    known_counts.extend(COUNTS_OF_SICK_NODES);
    known_counts.extend(properties.iter().map(|property| property.id));
    let limits = checker.scenario.expect.limits();
    let is_count = |limit: &Limit<'_>, known_counts: &[&str]| {
        let is_known = known_counts.contains(&limit.name) || is_named_by_machine(limit.name);
        is_known && matches!(limit.amount, Amount::Count(_))
    };
    if limits.iter().all(|limit| is_count(limit, &known_counts)) {
        return;
    }
    // The counts of lower layers are only known after preparing scenarios, which takes longer.
    known_counts.extend(system_counter_names(system));
    let mut units = BTreeMap::new();
    for measure in MEASURES {
        units.insert(measure.name.into(), measure.unit);
    }
    for measure in system.measures(EMPTY_RUN).into_iter().map(Reading::of_system) {
        units.insert(measure.name, measure.unit);
    }
    for limit in limits.iter().filter(|limit| !is_count(limit, &known_counts)) {
        let name = limit.name.escape_debug();
        let is_known_count = known_counts.contains(&limit.name) || is_named_by_machine(limit.name);
        let expected = match (units.get(limit.name), limit.amount) {
            (Some(MeasureUnit::Ns), Amount::Time(_))
            | (Some(MeasureUnit::Ppm), Amount::Share(_))
            | (Some(MeasureUnit::Count | MeasureUnit::PerSecond), Amount::Count(_)) => continue,
            (Some(MeasureUnit::Ns), _) => "a time such as \"5s\"",
            (Some(MeasureUnit::Ppm), _) => "a share such as \"90%\"",
            (None, _) if !is_known_count => {
                let known = known_counts.iter().copied().chain(units.keys().map(|name| &**name));
                let kind =
                    if matches!(limit.amount, Amount::Count(_)) { "count" } else { "measure" };
                let help = suggest_name(limit.name, "known here", known);
                checker.add(&limit.path(), format!("unknown {kind} `{name}`"), help);
                continue;
            }
            _ => "a whole number",
        };
        let measure = Definition::of_count(limit.name).filter(|it| it.unit == MeasureUnit::Ns);
        let help = measure.map(|it| format!("to give a time, use the measure `{}`", it.name));
        let message = format!("the limit on `{name}` is {}, expected {expected}", limit.amount);
        checker.add(&limit.path(), message, help);
    }
}

/// Returns true for the name of a probe or of a rare path. Machines choose these names while they run; see [`System::probes`].
fn is_named_by_machine(name: &str) -> bool {
    name.starts_with("probe:") || name.starts_with(RARE_PATH_PREFIX)
}

/// Checks `explore.at_least`. A search exercises only invariants.
fn check_searched_properties(checker: &mut ScenarioChecker<'_>, properties: &[Property]) {
    let is_invariant = |property: &&Property| property.kind == PropertyKind::Invariant;
    let names: Vec<_> =
        properties.iter().filter(is_invariant).map(|property| property.id).collect();
    let at_least = checker.scenario.explore.as_ref().map(|explore| &explore.at_least);
    for name in at_least.into_iter().flat_map(|at_least| at_least.keys()) {
        if !names.contains(&name.as_str()) {
            let message = format!("unknown invariant `{}`", name.escape_debug());
            let path = format!("explore.at_least{}", path_step(name));
            checker.add(&path, message, suggest_name(name, "known here", names.iter().copied()));
        }
    }
}

fn check_expected_property(checker: &mut ScenarioChecker<'_>, properties: &[Property]) {
    let expect = &checker.scenario.expect;
    let Some(id) = &expect.invariant else { return };
    let expected_kind = match expect.observed {
        ExpectedResult::Held => {
            let help = Some("add `\"observed\": \"violated\"`, or `\"stalled\"`".to_owned());
            let message = "names a property that must fail, but everything is expected to hold";
            return checker.add("expect.invariant", message, help);
        }
        ExpectedResult::Violated | ExpectedResult::InconsistentEvidence => PropertyKind::Invariant,
        ExpectedResult::Stalled => PropertyKind::Liveness,
    };
    let known = || properties.iter().chain([&PANIC, &SCRIPT, &LIMIT, &SICK_NODES]);
    match known().find(|property| property.id == id) {
        Some(property) if property.kind == expected_kind => {}
        Some(_) => {
            let (what, observed) = match expected_kind {
                PropertyKind::Invariant => ("a liveness property: it stalls", "stalled"),
                PropertyKind::Liveness => ("an invariant: it is violated", "violated"),
            };
            let help = format!("expect `\"observed\": \"{observed}\"`");
            checker.add("expect.invariant", format!("{id} is {what}"), Some(help));
        }
        // The assertions of a machine are known only once it reaches them.
        None if id.starts_with(ALWAYS) && expected_kind == PropertyKind::Invariant => {}
        None => {
            let known = known()
                .filter(|property| property.kind == expected_kind)
                .map(|property| property.id);
            let help = suggest_name(id, "known here", known.collect::<Vec<_>>());
            let message = format!("unknown property `{}`", id.escape_debug());
            checker.add("expect.invariant", message, help);
        }
    }
}

//! Changes a failing scenario into candidates that may be smaller. Candidates need not be valid.

use super::FailingRun;
use crate::cluster::rare_paths::rare_paths_in;
use crate::cluster::rng::{RandomSource, SeededRng};
use crate::outcome::{Observed, Outcome};
use crate::registry::AnySystem;
use crate::registry::warnings::is_of_other_workloads;
use crate::run::time_until_calm;
use crate::scenario::{
    ChaosKind, ChaosSettings, Duration, Expectation, Fault, Members, RarePaths, Ratio, Scenario,
    Seed,
};
use interregnum_core::Span;
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;

/// The smallest number of members to try. With fewer nodes, no majority survives the loss of a node.
const MIN_NODES: u32 = 3;

/// In the schema of a workload, this marks a field that limits the size of requests. Its value names the workload that uses it.
const SIZE_KEYWORD: &str = "x-size-in";

const MILLI: Span = Span::millis(1);

/// Makes candidates.
#[derive(Clone)]
pub(super) struct Steps<'s> {
    original: &'s Scenario,
    rng: SeededRng,
    /// The fields of the workload that the original leaves open, with their defaults.
    default_workload: Map<String, Value>,
    /// The same for the fields that limit the size of a request. A smaller size is worth more events.
    pub(super) default_sizes: Map<String, Value>,
}

impl<'s> Steps<'s> {
    pub(super) fn new(system: &dyn AnySystem, original: &'s Scenario, seed: u64) -> Self {
        let schema = system.workload_schema();
        let fields = schema.get("properties").and_then(Value::as_object).into_iter().flatten();
        let mut default_workload = Map::new();
        let mut default_sizes = Map::new();
        for (name, field) in fields {
            let is_fixed = name == "clients" && system.profile().has_client_nodes;
            if is_fixed
                || original.workload.contains_key(name)
                || is_of_other_workloads(field, original)
            {
                continue;
            }
            let default = field["default"].clone();
            match field.get(SIZE_KEYWORD) {
                None => _ = default_workload.insert(name.clone(), default),
                workload if workload == original.workload.get("name") => {
                    default_sizes.insert(name.clone(), default);
                }
                Some(_) => {}
            }
        }
        Self {
            rng: SeededRng::new(seed, RandomSource::Plan),
            default_workload,
            default_sizes,
            original,
        }
    }

    /// Returns random seeds that are short enough to type.
    pub(super) fn seeds(&mut self, count: u64) -> Vec<u64> {
        (0..count).map(|_| self.rng.word() >> 40).collect()
    }

    /// Returns a time from a 32nd of `time` to all of it.
    fn part_of(&mut self, time: Span) -> Span {
        self.rng.log_uniform(time.mul_div_floor(1, 32), time)
    }

    fn below(&mut self, bound: usize) -> usize {
        self.rng.index(bound).unwrap_or(0)
    }

    /// Returns the entry of `chaos.kinds` that allows more faults like this one.
    fn random_kind(&self, fault: &Fault) -> Option<ChaosKind> {
        let kind = fault.chaos_kind()?;
        if !kind.is_special() {
            return Some(kind);
        }
        let general = kind.drawn_with().unwrap_or(ChaosKind::Loss);
        match &self.original.chaos.as_ref()?.kinds {
            Some(allowed) => [kind, general].into_iter().find(|kind| allowed.contains(kind)),
            None => Some(general),
        }
    }

    /// Returns a scenario with new random faults: for a shorter time, and often of fewer kinds and on three nodes.
    pub(super) fn new_chaos(&mut self, like: &Scenario) -> Option<Scenario> {
        let chaos = self.original.chaos.as_ref()?;
        let lasts = self.part_of(chaos.lasts.0);
        let mut kinds =
            BTreeSet::from_iter(like.faults.iter().filter_map(|it| self.random_kind(it)));
        // Episodes need these two.
        kinds.retain(|kind| {
            matches!(kind, ChaosKind::Crash | ChaosKind::Partition) || self.below(3) > 0
        });
        let mut chaos = chaos.clone();
        chaos.lasts = Duration(rounded(lasts));
        let has_fewer_kinds = !kinds.is_empty() && self.below(3) > 0;
        // A list without special kinds would bring back the default ones, which the original has ruled out.
        if !kinds.iter().any(|kind| kind.is_special()) {
            kinds.extend(chaos.special_kinds());
        }
        if has_fewer_kinds {
            chaos.kinds = Some(Vec::from_iter(kinds));
        }
        let mut scenario = self.original.clone();
        if self.below(3) > 0 {
            chaos.settings = ChaosSettings::Fixed;
            let Scenario { faults, beyond, calm, .. } = scenario;
            scenario = Scenario { faults, beyond, calm, ..like.clone() };
        }
        scenario.faults.retain(|fault| fault.at < chaos.lasts);
        scenario.edit_members(|members| {
            let Members { changes, random, .. } = self.original.members();
            members.changes = changes;
            members.random = random;
            members.changes.retain(|change| change.at < chaos.lasts);
        });
        scenario.duration = Some(chaos.lasts);
        scenario.chaos = Some(chaos);
        scenario.expect = Expectation::default();
        if self.below(2) > 0 {
            self.change_workload(&mut scenario);
        }
        if let Some(smaller) = self.with_fewer_nodes(&scenario)
            && self.below(8) > 0
        {
            return Some(smaller);
        }
        Some(scenario)
    }

    /// Returns the scenario after a random change, or `None` if that change does not apply.
    /// The odds of each follow its measured gain.
    pub(super) fn random_step(&mut self, run: &FailingRun) -> Option<Scenario> {
        let mut scenario = run.scenario.clone();
        let count = scenario.faults.len();
        let end = failure_time(&run.outcome).min(time_until_calm(&scenario));
        match self.below(25) {
            // Drop some faults in a row.
            0..8 => {
                let halvings = self.below(count.checked_ilog2()? as usize + 1);
                let length = 1 + self.below(count >> halvings);
                let start = self.below(count - length + 1);
                scenario.faults.drain(start..start + length);
            }
            // Drop the beginning.
            8..11 => {
                let starts = [end - self.part_of(end), self.rng.between(Span::ZERO, end)];
                let start = rounded(starts[self.below(2)]);
                change_times(&mut scenario, |time| time - start);
            }
            // Shorten a gap in which no fault begins or ends.
            11..14 => {
                let times = starts(&scenario).chain(scenario.faults.iter().map(end_of));
                let moment = self.rng.between(Span::ZERO, end);
                let from = times.clone().filter(|time| *time < moment).fold(Span::ZERO, Span::max);
                let to = times.filter(|time| *time >= moment).fold(end, Span::min);
                let saved = to - from - self.part_of(to - from);
                change_times(&mut scenario, |time| if time < to { time } else { time - saved });
            }
            // Let all faults come sooner.
            14..16 => {
                let percent = 30 + self.below(60) as u64;
                change_times(&mut scenario, |time| time.mul_div_floor(percent, 100));
            }
            // Let the calm phase begin sooner.
            16 => {
                let last = last_start(&scenario);
                scenario.duration =
                    Some(Duration(rounded(last + self.part_of(end - last)) + MILLI));
            }
            17..19 => self.merge_faults(&mut scenario.faults, end)?,
            19..22 => self.change_workload(&mut scenario)?,
            22 => return self.with_fewer_nodes(&scenario),
            _ => {
                let edits = self.simplifications(run);
                return edited(&scenario, self.rng.choose(&edits[count..])?);
            }
        }
        Some(scenario)
    }

    /// Drops a fault, and lets another one last through the time of both.
    fn merge_faults(&mut self, faults: &mut Vec<Fault>, end: Span) -> Option<()> {
        let dropped = faults.remove(self.rng.index(faults.len())?);
        let index = self.rng.index(faults.len())?;
        let other = &mut faults[index];
        // A system may tolerate only some stopped nodes at once.
        if other.chaos_kind()?.stops_processes() {
            return None;
        }
        let until = end_of(other).max(end_of(&dropped)).min(end.times(2));
        other.at = other.at.min(dropped.at);
        other.lasts = Some(Duration(rounded(until - other.at.0)));
        faults.sort_by_key(|fault| fault.at);
        Some(())
    }

    /// Removes the faults that begin after the failure, and lists the rare paths that were taken. If the failure is in the calm
    /// phase, lists the healed nodes, which the seed chose. Otherwise
    /// that phase leaves other seeds ten times as long to fail. The run stays the same.
    pub(super) fn end_at_failure(&self, scenario: &mut Scenario, outcome: &Outcome) {
        let failed_at = failure_time(outcome);
        let calm_at = time_until_calm(scenario);
        let has_begun = !outcome.was_never_ready();
        scenario.faults.retain(|fault| has_begun && fault.at.0 <= failed_at);
        scenario.edit_members(|members| members.changes.retain(|change| change.at.0 <= failed_at));
        let taken = rare_paths_in(&outcome.counts).filter(|(_, count)| *count > 0);
        scenario
            .set_rare_paths(RarePaths::Listed(taken.map(|(name, _)| name.to_owned()).collect()));
        scenario.calm = match &outcome.calm {
            Some(chosen) if calm_at <= failed_at => chosen.clone(),
            _ => scenario.calm.without_nodes(),
        };
        if failed_at < calm_at {
            let latest = calm_at.max(time_until_calm(self.original));
            scenario.duration = Some(Duration((rounded(failed_at) + MILLI).times(10).min(latest)));
        }
    }

    /// Lowers a whole number of the workload, such as that of the clients, or changes a time, such as their pause.
    fn change_workload(&mut self, scenario: &mut Scenario) -> Option<()> {
        let mut changes = Vec::new();
        for (name, default) in &self.default_workload {
            let value = scenario.workload.get(name).unwrap_or(default);
            let changed = if let Some(number) = value.as_u64().filter(|number| *number > 1) {
                Value::from(1 + self.rng.word() % (number / 2))
            } else if let Some(Duration(time)) = value.as_str().and_then(|text| text.parse().ok()) {
                let factor = *self.rng.choose(&[1, 8, 16, 40])?;
                let time = time.max(MILLI).mul_div_floor(factor, 4);
                json!(Duration(rounded(time.min(time_until_calm(self.original)))))
            } else {
                continue;
            };
            changes.push((name.clone(), changed));
        }
        scenario.workload.extend([self.rng.choose(&changes)?.clone()]);
        Some(())
    }

    /// Mostly returns the scenario without its unused spares. Otherwise returns it without some random members, mostly with
    /// the smallest number.
    fn with_fewer_nodes(&mut self, scenario: &Scenario) -> Option<Scenario> {
        if let Some(smaller) = without_unused_spares(scenario)
            && self.below(3) > 0
        {
            return Some(smaller);
        }
        let surplus = scenario.founders().len().checked_sub(MIN_NODES + 1)?;
        if loses_disks(scenario) {
            return None;
        }
        let spared = if self.below(3) > 0 { 0 } else { self.rng.word() % (u64::from(surplus) + 1) };
        (spared..=surplus.into()).try_fold(scenario.clone(), |larger, _| {
            without_node(&larger, self.rng.word() % u64::from(larger.founders().len()))
        })
    }

    /// Returns the ways to make a scenario simpler to read. The first ones each remove a fault.
    pub(super) fn simplifications(
        &self,
        FailingRun { scenario, outcome }: &FailingRun,
    ) -> Vec<Edit> {
        let mut changes = Vec::new();
        let items = |name: &'static str, count| {
            (0..count).map(move |index| (format!("/{name}/{index}"), None))
        };
        changes.extend(items("faults", scenario.faults.len()));
        let member_changes = scenario.members().changes;
        changes.extend(items("workload/members/changes", member_changes.len()));
        changes.extend(items("node_settings", scenario.node_settings.len()));
        if let RarePaths::Listed(names) = scenario.rare_paths() {
            changes.extend(items("rare_paths", names.len()));
        }
        // The settings and the workload of the original file are the subject of the test, so they stay.
        let settings = scenario
            .settings
            .keys()
            .filter(|name| !self.original.settings.contains_key(*name) && !loses_disks(scenario));
        changes.extend(settings.map(|name| (format!("/settings/{name}"), None)));
        let workload =
            scenario.workload.keys().filter(|name| !self.original.workload.contains_key(*name));
        changes.extend(workload.map(|name| (format!("/workload/{name}"), None)));
        let details = [
            ("/network/loss", scenario.network.loss != Ratio::default()),
            ("/network/duplicate", scenario.network.duplicate != Ratio::default()),
            ("/clocks/rate_ppm", scenario.clocks.rate_ppm > 0),
            ("/clocks/wall_offset", scenario.clocks.wall_offset.0 > Span::ZERO),
            ("/cluster/groups", !scenario.cluster.groups.is_empty()),
        ];
        changes.extend(
            details.iter().filter(|detail| detail.1).map(|detail| (detail.0.to_owned(), None)),
        );
        // A failure in the calm phase is easier to follow if all is healed, and easiest if it needs no such phase.
        let longest = time_until_calm(self.original);
        if let Some(healed) = &scenario.calm.healed {
            let all = BTreeSet::from_iter(healed.iter().copied().chain(0..scenario.cluster.nodes));
            let is_needless =
                outcome.observed != Observed::Stalled && time_until_calm(scenario) < longest;
            if is_needless {
                changes.push(("/duration".into(), Some(json!(Duration(longest)))));
            }
            if all.len() > healed.len() {
                changes.push(("/calm/healed".into(), Some(json!(all))));
            }
            if scenario.calm.hub.is_some() {
                changes.push(("/calm/hub".into(), None));
            }
        }
        for (index, fault) in scenario.faults.iter().enumerate() {
            find_details(&json!(fault), &format!("/faults/{index}"), &mut changes);
        }
        find_details(&json!(member_changes), "/workload/members/changes", &mut changes);
        changes
    }
}

/// Returns the scenario with only its first 0, 1, 2, 4 or more faults, and the calm phase in place of the next one. A hang that
/// has begun by then still occurs.
pub(super) fn with_first_faults(run: &FailingRun) -> Vec<Scenario> {
    let counts = [0].into_iter().chain(powers_of_two());
    let counts = counts.take_while(|count| *count < run.scenario.faults.len());
    counts.map(|count| with_first(&run.scenario, count)).collect()
}

/// `count` must be below the number of faults.
pub(super) fn with_first(original: &Scenario, count: usize) -> Scenario {
    let mut scenario = original.clone();
    scenario.faults.truncate(count);
    scenario.duration =
        Some(Duration(original.faults[count].at.0.max(last_start(&scenario) + MILLI)));
    scenario
}

/// Returns the scenario with only its last 1, 2, 4 or more faults, and with little time before them. The shortest comes first.
pub(super) fn with_last_faults(run: &FailingRun) -> Vec<Scenario> {
    let faults = &run.scenario.faults;
    let lead = rounded(
        failure_time(&run.outcome).min(time_until_calm(&run.scenario)).mul_div_floor(1, 16),
    );
    let mut candidates = Vec::new();
    for count in powers_of_two().take_while(|count| *count < faults.len()) {
        let mut scenario = run.scenario.clone();
        scenario.faults.drain(..faults.len() - count);
        let skipped = scenario.faults[0].at.0 - lead;
        change_times(&mut scenario, |time| time - skipped);
        candidates.push(scenario);
    }
    candidates
}

fn powers_of_two() -> impl Iterator<Item = usize> {
    (0..usize::BITS).map(|exponent| 1 << exponent)
}

/// The JSON pointer of a part of a scenario, and its new value. `None` removes the part.
pub(super) type Edit = (String, Option<Value>);

/// Returns the scenario after the edit, or `None` if that gives no scenario.
pub(super) fn edited(scenario: &Scenario, (path, value): &Edit) -> Option<Scenario> {
    let mut json = json!(scenario);
    let (parent, name) = path.rsplit_once('/')?;
    match (json.pointer_mut(parent)?, value) {
        (Value::Array(items), _) => {
            drop(items.remove(name.parse().ok().filter(|index| *index < items.len())?))
        }
        (parent, None) => drop(parent.as_object_mut()?.remove(name)?),
        (parent, Some(value)) => *parent.get_mut(name)? = value.clone(),
    }
    Scenario::from_json(json).ok()
}

/// Adds the JSON pointers of the optional details in faults, and those of times and shares with their rounded values.
fn find_details(value: &Value, path: &str, changes: &mut Vec<Edit>) {
    const OPTIONAL: [&str; 14] = [
        "add",
        "remove",
        "switch_off",
        "when",
        "within",
        "nth",
        "reached_by",
        "after_effects",
        "per_message",
        "clock_stops",
        "only",
        "max",
        "records",
        "slots",
    ];
    for (index, item) in value.as_array().into_iter().flatten().enumerate() {
        find_details(item, &format!("{path}/{index}"), changes);
    }
    for (name, field) in value.as_object().into_iter().flatten() {
        let path = format!("{path}/{name}");
        let text = field.as_str().unwrap_or_default();
        if OPTIONAL.contains(&name.as_str()) {
            changes.push((path.clone(), None));
        }
        let time = text.parse().map(|Duration(time)| Duration(rounded(time)).to_string());
        let share = text
            .parse()
            .map(|share: Ratio| Ratio::ppm(share.as_ppm().next_multiple_of(10_000)).to_string());
        match time.or(share) {
            Ok(round) if round != text => changes.push((path, Some(round.into()))),
            _ => find_details(field, &path, changes),
        }
    }
}

/// Returns `scenario` with the faults and options that `seed` chooses written as explicit fields.
pub(super) fn with_listed_faults(
    system: &dyn AnySystem,
    scenario: &Scenario,
    seed: u64,
) -> Option<Scenario> {
    let explicit = system.prepare(scenario).ok()?.explicit(seed)?;
    Some(Scenario {
        schema: None,
        seed: Some(Seed(seed)),
        expect: Expectation::default(),
        ..explicit
    })
}

/// Returns true if a fault erases a disk. With fewer nodes or other settings, the system may not tolerate that.
fn loses_disks(scenario: &Scenario) -> bool {
    scenario.faults.iter().any(|fault| fault.is(ChaosKind::BlankDisk))
}

/// Returns true if the faults could destroy more copies of a record than the system tolerates with another seed. The
/// seed chooses the copies that may be damaged besides the disks that are lost.
pub(super) fn needs_its_seed(scenario: &Scenario) -> bool {
    loses_disks(scenario) && scenario.faults.iter().any(|fault| fault.limits.is_some())
}

/// Returns the time at which the property failed, counted like the times of faults.
pub(super) fn failure_time(outcome: &Outcome) -> Span {
    let at_ns = outcome.violation.as_ref().map_or(0, |violation| violation.at_ns);
    Span::nanos(at_ns) - outcome.start_of_faults()
}

/// Returns the times at which faults and changes of members begin.
pub(super) fn starts(scenario: &Scenario) -> impl Iterator<Item = Span> + Clone {
    let changes = scenario.members().changes.into_iter().map(|change| change.at.0);
    scenario.faults.iter().map(|fault| fault.at.0).chain(changes)
}

fn last_start(scenario: &Scenario) -> Span {
    starts(scenario).fold(Span::ZERO, Span::max)
}

fn end_of(fault: &Fault) -> Span {
    fault.lasts.map_or(Span::MAX, |lasts| fault.at.0 + lasts.0)
}

/// Rounds to whole milliseconds, and shorter times to microseconds.
fn rounded(time: Span) -> Span {
    let unit = if time < MILLI { Span::micros(1) } else { MILLI }.as_nanos();
    Span::nanos(time.as_nanos().saturating_add(unit / 2) / unit * unit)
}

/// Moves all times of the scenario. `new_time` must keep their order. Faults that then end at the start are removed.
pub(super) fn change_times(scenario: &mut Scenario, new_time: impl Fn(Span) -> Span) {
    scenario.faults.retain_mut(|fault| {
        let start = new_time(fault.at.0);
        let end = new_time(end_of(fault));
        fault.at.0 = rounded(start);
        // A fault that waits for a seam begins later than `at`.
        if fault.when.is_none()
            && let Some(lasts) = &mut fault.lasts
        {
            lasts.0 = rounded((end - start).max(lasts.0.min(MILLI)));
        }
        end > Span::ZERO
    });
    scenario.edit_members(|members| {
        for change in &mut members.changes {
            change.at.0 = rounded(new_time(change.at.0));
        }
    });
    for own in &mut scenario.node_settings {
        own.from.0 = rounded(new_time(own.from.0));
    }
    let calm_at = rounded(new_time(time_until_calm(scenario)));
    scenario.duration = Some(Duration(calm_at.max(last_start(scenario) + MILLI)));
}

/// Returns the scenario without the spares that its listed changes do not add, or `None` if there are none.
pub(super) fn without_unused_spares(scenario: &Scenario) -> Option<Scenario> {
    let unused = scenario.members().unused_spares();
    let mut smaller = (unused > 0 && !loses_disks(scenario)).then(|| scenario.clone())?;
    for _ in 0..unused {
        smaller = without_node(&smaller, u64::from(smaller.cluster.nodes) - 1)?;
    }
    smaller.edit_members(|members| members.spares -= unused);
    Some(smaller)
}

/// Returns the scenario without this node. Higher numbers, also those of shared disks, move down.
fn without_node(scenario: &Scenario, node: u64) -> Option<Scenario> {
    let mut json = json!(scenario);
    for path in ["/faults", "/workload/members/changes", "/node_settings", "/cluster/groups"] {
        if let Some(part) = json.pointer_mut(path) {
            renumber_nodes(part, node);
        }
    }
    let mut smaller = Scenario::from_json(json).ok()?;
    smaller.cluster.nodes -= 1;
    smaller.cluster.groups.retain(|_, group| !group.is_empty());
    smaller.calm = smaller.calm.without_nodes();
    Some(smaller)
}

/// Removes a node from the lists in `json`, with the items that are only about this node. Returns false if `json` itself
/// is such an item.
fn renumber_nodes(json: &mut Value, removed: u64) -> bool {
    match json {
        Value::Number(number) => {
            let node = number.as_u64().unwrap_or_default();
            *number = (node - u64::from(node > removed)).into();
            node != removed
        }
        Value::Array(items) => {
            items.retain_mut(|item| renumber_nodes(item, removed));
            !items.is_empty()
        }
        Value::Object(fields) => fields.iter_mut().fold(true, |stays, (name, field)| {
            let has_no_nodes = matches!(name.as_str(), "slots" | "settings" | "changes")
                || field.is_number() && name != "node";
            // A power failure may lose nothing.
            (has_no_nodes || renumber_nodes(field, removed) || name == "loses") && stays
        }),
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn scenario(nodes: u8, faults: Value, node_settings: Value) -> Scenario {
        let json = json!({
            "version": 1, "title": "t", "system": "toy", "cluster": { "nodes": nodes },
            "duration": "9s", "faults": faults, "node_settings": node_settings,
        });
        Scenario::from_json(json).unwrap()
    }

    #[test]
    fn without_a_node_the_higher_ones_move_down_and_its_own_faults_go() {
        let rot = |nodes: &[u8]| {
            let rot = json!({ "target": { "nodes": nodes }, "ratio": "10%", "slots": [1, 300] });
            json!({ "at": "1s", "dice": 4, "rot": rot })
        };
        let cut = |groups: Value| json!({ "at": "2s", "partition": { "groups": groups } });
        let own = |nodes: &[u8]| json!({ "nodes": nodes, "settings": { "sizes": [1, 2] } });
        let groups = json!([{ "nodes": [1] }, { "node": 3 }, { "fault": 4 }]);
        let faults = json!([rot(&[0, 1, 4]), rot(&[1]), cut(groups)]);
        let smaller = without_node(&scenario(5, faults, json!([own(&[1, 4]), own(&[1])])), 1);
        let faults = json!([rot(&[0, 3]), cut(json!([{ "node": 2 }, { "fault": 4 }]))]);
        assert_eq!(json!(smaller), json!(scenario(4, faults, json!([own(&[3])]))));
    }

    #[test]
    fn without_the_beginning_faults_keep_their_ends_and_times_are_round() {
        let crash = |at, lasts| json!({ "at": at, "for": lasts, "crash": { "target": "all" } });
        let faults = json!([crash("1s", "1s"), crash("2s", "3s"), crash("4.0003s", "2.4ms")]);
        let mut changed = scenario(3, faults, json!([]));
        change_times(&mut changed, |time| time - Span::secs(3));
        assert_eq!(json!(changed.faults), json!([crash("0ns", "2s"), crash("1s", "2ms")]));
        assert_eq!(changed.duration, Some(Duration(Span::secs(6))));
    }
}

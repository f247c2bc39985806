//! Plans a run: chooses all options at random, and lists every fault with its time. A run is a function of its plan and
//! its seed.
//!
//! | module | content |
//! | --- | --- |
//! | `survey` | what a trial has shown about the nodes |
//! | `sweep`, `focus` | let some seeds go through all single lasting faults, and name the fault of such a run |
//! | `chaos` | joins the faults of all sources |
//! | `style`, `spread` | choose the main source of a run, and let consecutive seeds of real servers differ |
//! | `cluster_info` | the facts about the cluster and the system that limit the choice |
//! | `fault_generator` | the independent faults of one kind |
//! | `kind_options` | how often the faults of one kind occur, how long they last, and how strong they are |
//! | `episodes` | a few faults that belong together, and changes of members with the faults that aim at them |
//! | `commands` | the times of the commands that users bring for real programs |
//! | `repetitions` | the occurrences of listed faults that repeat |
//! | `stopped_nodes`, `damage_budget` | limit faults and damage to those that the system claims to survive |
//! | `spared_clients` | keeps the faults of most seeds from stopping client programs |
//! | `imitated_clients` | the clients of state machines that stand in for real servers |
//! | `period` | long periods with slowness or without faults, in which liveness can be judged |
//!
//! Random faults have the same form as faults in a scenario file, so [`Plan::explicit`] can write the plan as a
//! scenario that gives the same run.

mod chaos;
mod cluster_info;
mod commands;
mod damage_budget;
mod episodes;
mod fault_generator;
pub(crate) mod focus;
mod imitated_clients;
mod kind_options;
mod period;
mod repetitions;
mod spared_clients;
mod spread;
mod stopped_nodes;
mod style;
pub(crate) mod survey;
mod sweep;

pub(crate) use cluster_info::{has_limits, unusable_kinds};
pub(crate) use repetitions::single_nodes;
pub(crate) use sweep::SWEPT_FAULT;

use crate::check::{Property, PropertyKind};
use crate::cluster::clock::{Clock, ClockChange, EPOCH, TrueTime};
use crate::cluster::rng::{RandomSource, SeededRng};
use crate::plan::survey::Survey;
use crate::scenario::Spread;
use crate::scenario::{
    Chaos, ChaosKind, ChaosLimits, Duration, Expectation, ExpectedResult, Fault, FaultKind,
    MemberChange, Members, Network, Partition, Ratio, Scenario, Target,
};
use crate::system::configured::ConfiguredSystem;
use crate::system::{Chunk, NodeKind};
use cluster_info::ClusterInfo;
use damage_budget::{DamageBudget, fewest_members};
use focus::{Focus, SingleFault};
use imitated_clients::imitate_clients;
use interregnum_core::{LocalTime, NodeId, NodeSet, Span};
use kind_options::damages_records;
use std::sync::Arc;
use sweep::Sweep;

/// The shortest time before the calm phase, if the scenario gives no duration.
const MIN_DURATION: Span = Span::secs(5);
/// The shortest time between the end of the last fault in the file and the calm phase, if the scenario gives no
/// duration.
const MIN_TIME_AFTER_FAULTS: Span = Span::secs(2);

/// The id of the fault that stands for the links cut by the calm phase.
pub(crate) const CALM_FAULT: u32 = u32::MAX;

/// The ids of a script's faults follow this one. They must not depend on the other faults, which a reduction removes.
const SCRIPTED_FAULTS: u32 = 2_000_000;

/// A list of faults that is cheap to extend, sort and filter. A run has hundreds.
type FaultList = Vec<Box<Fault>>;

#[derive(Clone, Debug)]
pub(crate) struct Plan {
    /// The faults. In the run, a fault is identified by its index in this list.
    pub(crate) faults: Vec<PlannedFault>,
    /// The time from which the times of the faults count. `None` until real programs are ready, or a script has ended.
    pub(crate) starts_at: Option<TrueTime>,
    /// The time at which the calm phase begins.
    pub(crate) calm_at: TrueTime,
    /// The time by which it may begin later, if the cluster does badly beside its faults.
    pub(crate) calm_waits_up_to: Option<Span>,
    pub(crate) focus: Option<Focus>,
    /// For each node, the initial rate of its clocks in parts per million, and its initial clocks.
    pub(crate) clocks: Vec<(i32, Clock)>,
    /// The properties of the network without faults.
    pub(crate) network: Network,
    /// The options that were chosen at random, with their names, for people.
    pub(crate) random_choices: Vec<(String, String)>,
    /// The kinds of faults that exceed what the system claims to survive. They were chosen at random or declared in the
    /// scenario.
    pub(crate) untolerated_kinds: Vec<ChaosKind>,
    /// The number of members that random changes keep, so that damaged disks are a minority.
    pub(crate) min_members: u32,
    /// The nodes of which faults reach only the links.
    pub(crate) services: NodeSet,
    /// The kinds of nodes that some random faults must not hit.
    spared_kinds: Vec<NodeKind>,
    /// The records that random faults may damage.
    damage_budget: DamageBudget,
}

#[derive(Clone, Debug)]
pub(crate) struct PlannedFault {
    /// The fault, as a scenario file would describe it.
    pub(crate) fault: Arc<Fault>,
    /// The fault's index in the scenario file. `None` if the fault was chosen at random.
    pub(crate) file_index: Option<usize>,
    /// True if the scenario's author has written this fault, or one of which it is a repetition.
    pub(crate) is_listed: bool,
    /// True if the script of the run has begun it. It then counts as listed, too.
    pub(crate) is_scripted: bool,
    /// Identifies the fault in traces, as a target of other faults, and as a source of random numbers. A file can set
    /// it (`dice`), so that the fault has the same effects after others were removed from the file.
    pub(crate) id: u32,
}

impl Plan {
    /// Plans the run of `seed` for these numbers of nodes, including shared disks, and of clients.
    pub(crate) fn draw(
        system: &dyn ConfiguredSystem,
        node_count: u8,
        client_count: u32,
        survey: &Survey,
        seed: u64,
    ) -> Self {
        let tolerance = system.common_tolerance();
        let scenario = system.scenario();
        let mut damaged_copies = tolerance.damaged_copies;
        let members = if system.has_membership() { scenario.members() } else { Members::default() };
        let founders = scenario.founders().len();
        let fewest = fewest_members(scenario, &members);
        // A minority of the first members may be a majority of later ones.
        if 2 * u64::from(damaged_copies) < founders.into() {
            damaged_copies = damaged_copies.min(fewest.saturating_sub(1) / 2);
        }
        let budget = DamageBudget::random(node_count, damaged_copies, seed);
        // Random changes are chosen with the faults that aim at them.
        let only_changes = (members.random > 0).then(|| {
            let mut chaos = Chaos::lasting(Duration(time_until_calm(scenario)));
            chaos.kinds = Some(Vec::new());
            chaos
        });
        let generated = scenario.chaos.as_ref().or(only_changes.as_ref()).map(|chaos| {
            let mut cluster =
                ClusterInfo::new(system, chaos, node_count, client_count, tolerance, &budget);
            if SeededRng::new(seed, RandomSource::Pace).chance(cluster.odds.uses_failover) {
                cluster.survey = survey;
            }
            chaos::random_faults(system, chaos, &cluster, seed)
        });
        let mut generated = generated.unwrap_or_default();
        if survey.imitates_servers {
            imitate_clients(&mut generated.faults, time_until_calm(scenario), seed);
        }
        let mut faults = join_faults(system, generated.faults, seed);
        add_changes(&mut faults, scenario, [members.changes, generated.changes].concat());
        let length = generated.calm_at.unwrap_or_else(|| time_until_calm(scenario));
        let calm_at = TrueTime::ZERO.after(length);
        let is_damaging = |planned: &PlannedFault| {
            planned.begins_before(calm_at)
                && planned.fault.chaos_kind().is_some_and(ChaosKind::damages_data)
        };
        let mut min_members = 1;
        if faults.iter().any(is_damaging) {
            min_members = (2 * damaged_copies + 1 + founders - fewest).min(founders);
        }
        let mut untolerated_kinds = generated.untolerated_kinds;
        untolerated_kinds.extend(&scenario.beyond);
        untolerated_kinds.sort_unstable();
        untolerated_kinds.dedup();
        let mut network = scenario.network.clone();
        if generated.calm_at.is_some() {
            // Random message loss would be a change, so it is off while faults must hold still.
            network.loss = Ratio::default();
            network.duplicate = Ratio::default();
        }
        let kinds = system.description().node_kinds;
        let listed_wait = scenario.calm.waits_up_to.map(|time| time.0);
        Self {
            faults,
            starts_at: None,
            calm_at,
            calm_waits_up_to: listed_wait.or(generated.calm_waits_up_to),
            focus: generated.focus,
            clocks: NodeId::first(node_count).map(|it| random_clock(system, it, seed)).collect(),
            network,
            random_choices: generated.options,
            untolerated_kinds,
            min_members,
            services: NodeKind::services(kinds),
            spared_kinds: kinds.iter().filter(|it| !it.spared_from.is_empty()).cloned().collect(),
            damage_budget: budget,
        }
    }

    /// Returns true if a fault may damage a record of this chunk at `node`. Only random faults within the limits are
    /// restricted. A fault that cuts the power does its damage by tearing a write.
    pub(crate) fn may_damage(&self, fault_index: u32, node: NodeId, chunk: Chunk) -> bool {
        let planned = self.faults.get(fault_index as usize);
        let is_torn = planned.is_some_and(|planned| planned.fault.is(ChaosKind::TornWrite));
        !self.is_within_limits(fault_index) || self.damage_budget.allows(node, chunk, is_torn)
    }

    /// Returns the nodes that a fault must not hit. The faults of a reduced scenario still count as random ones.
    pub(crate) fn spared_nodes(&self, fault_index: u32) -> NodeSet {
        let planned = &self.faults[fault_index as usize];
        let mut nodes = NodeSet::EMPTY;
        for kind in &self.spared_kinds {
            if !planned.is_listed && kind.is_spared_from(&planned.fault) {
                nodes = nodes.union(kind.nodes);
            }
        }
        nodes
    }

    /// Returns true for a random fault that must stay within what the system tolerates.
    pub(crate) fn is_within_limits(&self, fault_index: u32) -> bool {
        let planned = self.faults.get(fault_index as usize);
        planned.and_then(|planned| planned.fault.limits) == Some(ChaosLimits::Tolerated)
    }

    /// Returns the ids of the properties that the system does not claim under these faults. A property that the scenario
    /// expects to fail is always judged.
    pub(crate) fn excused_properties(&self, system: &dyn ConfiguredSystem) -> Vec<&'static str> {
        if self.untolerated_kinds.is_empty() {
            return Vec::new();
        }
        let is_excused = |property: &&Property| {
            !self.is_claimed(system, property) && !may_fail(&system.scenario().expect, property)
        };
        system.properties().iter().filter(is_excused).map(|property| property.id).collect()
    }

    /// Returns the ids of the other properties of liveness, if nodes differ in settings.
    pub(crate) fn doubted_properties(&self, system: &dyn ConfiguredSystem) -> Vec<&'static str> {
        let scenario = system.scenario();
        if scenario.node_settings.is_empty() {
            return Vec::new();
        }
        let is_doubted = |property: &&Property| {
            property.kind == PropertyKind::Liveness
                && self.is_claimed(system, property)
                && !may_fail(&scenario.expect, property)
        };
        system.properties().iter().filter(is_doubted).map(|property| property.id).collect()
    }

    /// Returns true if the system claims that the property holds under the faults of this plan.
    ///
    /// Some systems store their settings on the disk. If a disk is replaced and the settings of a node change in the
    /// same run, the system may forget which settings were in force, and claims nothing.
    fn is_claimed(&self, system: &dyn ConfiguredSystem, property: &Property) -> bool {
        let kinds = &self.untolerated_kinds;
        let settings_change =
            system.scenario().node_settings.iter().any(|settings| settings.from.0 > Span::ZERO);
        let may_forget_settings = settings_change
            && system.description().notes_settings
            && kinds.contains(&ChaosKind::BlankDisk);
        !may_forget_settings && (kinds.is_empty() || system.holds_beyond(property, kinds))
    }

    /// Returns `scenario` with all faults of this plan in its list, so that it gives the same run with the same seed.
    /// Each fault keeps its id, so that other faults can be removed without changing it.
    pub(crate) fn explicit(&self, scenario: &Scenario) -> Scenario {
        let begun = self.faults.iter().filter(|planned| planned.begins_before(self.calm_at));
        let faults = begun.clone().filter(|planned| planned.change().is_none());
        let faults =
            faults.map(|planned| Fault { dice: Some(planned.id), ..Fault::clone(&planned.fault) });
        let changes = begun.filter_map(|planned| {
            let mut change = planned.change()?.clone();
            change.dice = Some(planned.id);
            Some(change)
        });
        let mut explicit = Scenario {
            duration: Some(Duration(self.calm_at.since(TrueTime::ZERO))),
            network: self.network.clone(),
            faults: faults.filter_map(valid_in_file).collect(),
            chaos: None,
            beyond: self.untolerated_kinds.clone(),
            ..scenario.clone()
        };
        explicit.calm.waits_up_to = self.calm_waits_up_to.map(Duration);
        explicit.set_rare_paths(scenario.rare_paths());
        explicit.edit_members(|members| {
            members.changes = changes.collect();
            members.random = 0;
        });
        explicit
    }
}

impl PlannedFault {
    /// Returns a fault that the scenario does not list.
    fn new(fault: Fault, id: u32) -> Self {
        // The plan lists each occurrence of a repeated fault.
        let fault = Arc::new(Fault { every: None, ..fault });
        Self { fault, file_index: None, is_listed: false, is_scripted: false, id }
    }

    /// Returns the fault of a script with this number, which counts from 1.
    pub(crate) fn by_script(fault: Fault, number: u32) -> Self {
        Self { is_listed: true, is_scripted: true, ..Self::new(fault, SCRIPTED_FAULTS + number) }
    }

    pub(crate) fn change(&self) -> Option<&MemberChange> {
        if let FaultKind::Change(change) = &self.fault.kind { Some(change) } else { None }
    }

    /// Returns false for the work of an operator or a client, which goes on during a break between faults.
    pub(crate) fn is_harmful(&self) -> bool {
        !matches!(self.fault.kind, FaultKind::Change(_) | FaultKind::Command(_))
    }

    /// Returns the fault that stands for the links cut by the calm phase.
    pub(crate) fn by_calm_phase(at: TrueTime) -> Self {
        let at = Duration(at.since(TrueTime::ZERO));
        let fault = Fault { at, ..FaultKind::Partition(Partition::default()).into() };
        Self::new(fault, CALM_FAULT)
    }

    /// Returns the kind of fault, as reports name it.
    pub(crate) fn kind(&self) -> &'static str {
        if self.id == CALM_FAULT { "calm partition" } else { self.fault.label() }
    }

    /// Returns a planned fault for one in the scenario file. If the file gives its id, the fault was originally chosen
    /// at random. Such a fault may have no effect, so it gets no `file_index`.
    fn from_file(index: usize, fault: Fault) -> Self {
        let file_index = fault.dice.is_none().then_some(index);
        let id = fault.dice.unwrap_or_else(|| to_u32(index));
        Self { file_index, is_listed: file_index.is_some(), ..Self::new(fault, id) }
    }

    fn begins_before(&self, calm_at: TrueTime) -> bool {
        TrueTime::ZERO.after(self.fault.at.0) < calm_at
    }
}

/// Returns the listed faults, then the random ones, and then the repetitions of the listed ones.
fn join_faults(system: &dyn ConfiguredSystem, random: FaultList, seed: u64) -> Vec<PlannedFault> {
    let scenario = system.scenario();
    let mut occurrences = repetitions::occurrences(system, seed);
    let mut faults = Vec::new();
    for (index, listed) in scenario.faults.iter().enumerate() {
        faults.push(match occurrences.first.remove(&index) {
            // The seed has chosen its time and its node, so it need not have an effect.
            Some((Spread::Each, first)) => {
                PlannedFault { file_index: None, ..PlannedFault::from_file(index, first) }
            }
            Some((Spread::InTurn, first)) => PlannedFault::from_file(index, first),
            None => PlannedFault::from_file(index, listed.clone()),
        });
    }
    let limits = scenario.chaos.as_ref().map(|chaos| chaos.limits);
    // Ids continue after those of the listed faults and changes.
    for (mut fault, id) in random.into_iter().zip(to_u32(scenario.fault_count())..) {
        let is_damage = fault.chaos_kind().is_some_and(damages_records);
        fault.limits = if is_damage { limits } else { None };
        // A fault to which others refer has its id already.
        let id = fault.dice.take().unwrap_or(id);
        faults.push(PlannedFault::new(*fault, id));
    }
    let next_id = to_u32(faults.len() - scenario.faults.len() + scenario.fault_count());
    for (fault, id) in occurrences.later.into_iter().zip(next_id..) {
        faults.push(PlannedFault { is_listed: true, ..PlannedFault::new(*fault, id) });
    }
    faults
}

/// Adds changes of members. The ids of the listed ones follow those of the listed faults, whatever the seed.
fn add_changes(faults: &mut Vec<PlannedFault>, scenario: &Scenario, changes: Vec<MemberChange>) {
    let listed_ids = scenario.faults.len()..scenario.fault_count();
    let ids = listed_ids.clone().chain(faults.len() + listed_ids.len()..);
    for (change, id) in changes.into_iter().zip(ids) {
        let id = change.dice.unwrap_or_else(|| to_u32(id));
        let fault = Fault { at: change.at, ..FaultKind::Change(change).into() };
        faults.push(PlannedFault::new(fault, id));
    }
}

/// Returns `None` for a scenario without random faults.
fn sweep_of(system: &dyn ConfiguredSystem) -> Option<Sweep> {
    let scenario = system.scenario();
    // The list depends on none of the numbers and budgets that are left out here.
    let node_count = scenario.cluster.nodes;
    let budget = DamageBudget::random(node_count, 0, 0);
    let chaos = scenario.chaos.as_ref()?;
    let cluster =
        ClusterInfo::new(system, chaos, node_count, 0, system.common_tolerance(), &budget);
    Some(Sweep::of(system, &cluster))
}

pub(crate) fn single_faults(system: &dyn ConfiguredSystem) -> Vec<SingleFault> {
    sweep_of(system).map(|sweep| sweep.single_faults()).unwrap_or_default()
}

/// Returns true if the seed gets lasting faults in place of all others.
pub(crate) fn is_swept(system: &dyn ConfiguredSystem, seed: u64) -> bool {
    sweep_of(system).is_some_and(|sweep| sweep.has_seed(seed))
}

fn to_u32(index: usize) -> u32 {
    u32::try_from(index).unwrap_or(u32::MAX)
}

/// Returns true if the scenario expects this property to fail.
pub(crate) fn may_fail(expect: &Expectation, property: &Property) -> bool {
    let expected_kind = match expect.observed {
        ExpectedResult::Held => return false,
        ExpectedResult::Violated | ExpectedResult::InconsistentEvidence => PropertyKind::Invariant,
        ExpectedResult::Stalled => PropertyKind::Liveness,
    };
    property.kind == expected_kind && expect.invariant.as_deref().is_none_or(|id| id == property.id)
}

/// Returns the fault in a form that is valid in a scenario file. Random groups of a partition may be empty, which is
/// not allowed there. Empty groups are removed, and so is a fault without any other group.
fn valid_in_file(mut fault: Fault) -> Option<Fault> {
    let is_empty = |target: &Target| matches!(target, Target::Nodes(nodes) if nodes.is_empty());
    if let FaultKind::Partition(partition) = &mut fault.kind {
        if let Some(groups) = &mut partition.groups {
            groups.retain(|group| !is_empty(group));
            if groups.is_empty() {
                return None;
            }
        }
        if [&partition.from, &partition.to].into_iter().flatten().any(is_empty) {
            return None;
        }
    }
    Some(fault)
}

/// Returns the time before the calm phase.
pub fn time_until_calm(scenario: &Scenario) -> Span {
    if let Some(duration) = scenario.duration {
        return duration.0;
    }
    let end_of = |fault: &Fault| fault.at.0 + fault.lasts.map_or(Span::ZERO, |lasts| lasts.0);
    let changes = scenario.members().changes.into_iter().map(|change| change.at.0);
    let last_end = scenario.faults.iter().map(end_of).chain(changes).max();
    let after_listed_faults = last_end.map(|end| end + MIN_TIME_AFTER_FAULTS);
    let after_random_faults = scenario.chaos.as_ref().map(|chaos| chaos.lasts.0);
    after_listed_faults.into_iter().chain(after_random_faults).fold(MIN_DURATION, Span::max)
}

/// Returns the initial clock rate of a node, in parts per million, and its clocks.
fn random_clock(system: &dyn ConfiguredSystem, node: NodeId, seed: u64) -> (i32, Clock) {
    let clocks = &system.scenario().clocks;
    let mut rng = SeededRng::new(seed, RandomSource::Clock(node));
    let ppm = random_rate(clocks.rate_ppm, &mut rng);
    let mut clock = Clock::new(ppm, random_clock_reading(&mut rng));
    let offset = random_within(clocks.wall_offset.0.as_nanos(), &mut rng);
    clock.change(TrueTime::ZERO, ClockChange::Step(offset));
    if let Some(start) = system.wall_clock_start() {
        clock.change(TrueTime::ZERO, ClockChange::Step(start.0.saturating_sub(EPOCH.0)));
    }
    (ppm, clock)
}

/// Returns a random reading for a monotonic clock that starts. Clocks start at different readings, so that a protocol
/// fails if it compares those of two nodes, or those before and after a power failure. The reading is below 2^48 ns (78
/// hours), so that it never overflows in a run.
pub(super) fn random_clock_reading(rng: &mut SeededRng) -> LocalTime {
    LocalTime(rng.word() >> 16)
}

/// Returns a random error of a clock's rate, in parts per million, from `-max_ppm` to `max_ppm`. Each extreme is chosen
/// in a third of the cases, because most bugs show there.
fn random_rate(max_ppm: u32, rng: &mut SeededRng) -> i32 {
    let max_ppm = i32::try_from(max_ppm).unwrap_or(0);
    match rng.word() % 3 {
        0 => max_ppm,
        1 => -max_ppm,
        _ => i32::try_from(random_within(u64::from(max_ppm.unsigned_abs()), rng)).unwrap_or(0),
    }
}

/// Returns a random number from `-bound` to `bound`.
fn random_within(bound: u64, rng: &mut SeededRng) -> i64 {
    let distance_from_lowest = rng.between(Span::ZERO, Span::nanos(bound).times(2)).as_nanos();
    let to_signed = |nanos: u64| i64::try_from(nanos).unwrap_or(i64::MAX);
    to_signed(distance_from_lowest).saturating_sub(to_signed(bound))
}

/// Returns `count` random nodes of `among`. Every choice is equally likely.
pub(super) fn random_nodes(among: NodeSet, count: u32, rng: &mut SeededRng) -> NodeSet {
    let mut nodes: Vec<_> = among.iter().collect();
    rng.shuffle(&mut nodes);
    nodes.into_iter().take(count as usize).collect()
}

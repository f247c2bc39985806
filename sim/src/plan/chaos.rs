//! Generates random faults. Most seeds get episodes, and few other faults. The others get many independent faults.
//! For those, each seed chooses which kinds occur, how often, for how long and how strong they are (swarm testing).
//! They find the bugs that no episode foresees. The module `system::plan_odds` has the shares.
//!
//! Real programs get episodes in most seeds, because they hardly work among many independent faults.

use super::cluster_info::ClusterInfo;
use super::episodes::composed::Composer;
use super::fault_generator::FaultGenerator;
use super::focus::Focus;
use super::kind_options::{is_left_to_episodes, is_untolerated};
use super::spread::Spread;
use super::stopped_nodes::tolerated_stops;
use super::style::Style;
use super::sweep::Sweep;
use super::{FaultList, commands, episodes, period, spared_clients, time_until_calm};
use crate::cluster::rng::{RandomSource, SeededRng};
use crate::scenario::{
    Chaos, ChaosKind, ChaosLimits, ChaosSettings, Fault, MemberChange, Ratio, SeamTrigger,
};
use crate::system::configured::ConfiguredSystem;
use crate::system::plan_odds as odds;
use crate::system::plan_odds::is_extreme_seed;
use interregnum_core::Span;

#[derive(Debug, Default)]
pub(super) struct RandomFaults {
    /// The faults, ordered by time.
    pub(super) faults: FaultList,
    /// The chosen options with their names, for people.
    pub(super) options: Vec<(String, String)>,
    /// The kinds of faults that exceed what the system claims to survive.
    pub(super) untolerated_kinds: Vec<ChaosKind>,
    /// The time before the calm phase, if the run has a period or lasting faults.
    pub(super) calm_at: Option<Span>,
    pub(super) calm_waits_up_to: Option<Span>,
    pub(super) focus: Option<Focus>,
    pub(super) changes: Vec<MemberChange>,
}

/// Generates the faults of one seed.
///
/// The episodes and each kind of independent faults have a random generator of their own, so another option for one does
/// not change the faults of the others. At the end, faults beyond the limits are removed.
pub(super) fn random_faults(
    system: &dyn ConfiguredSystem,
    chaos: &Chaos,
    cluster: &ClusterInfo<'_>,
    seed: u64,
) -> RandomFaults {
    if let Some(mut generated) = Sweep::of(system, cluster).run_of(system, cluster, seed) {
        generated.limit_stopped_nodes(chaos, cluster);
        return generated;
    }
    let mut plan_rng = SeededRng::new(seed, RandomSource::Plan);
    let mut generated = RandomFaults::default();
    if chaos.limits == ChaosLimits::Tolerated
        && cluster.kinds.iter().any(|kind| kind.damages_data())
    {
        // Lost disks are never replaced. Without a limit, a run could lose a majority of its voters for good.
        let nodes = cluster.expendable_nodes;
        let nodes = if nodes.is_empty() { "none".to_owned() } else { nodes.to_string() };
        generated.options.push(("disks that may be lost for good".to_owned(), nodes));
    }
    if let Some(time) = cluster.survey.failover_time {
        generated.options.push(("time of a failover".to_owned(), time.to_string()));
    }
    // Episodes do not try to exceed the limits.
    let suits_episodes = chaos.limits == ChaosLimits::Tolerated && cluster.suits_episodes();
    let mut composer = None;
    if cluster.odds.composes_episodes {
        composer = Some(Composer::new(cluster, SeededRng::new(seed, RandomSource::Composed)));
    }
    let mut spread = Spread::of(seed);
    let style = Style::choose(cluster, suits_episodes, &mut spread, &mut plan_rng);
    let is_composed = !matches!(style, Style::Written | Style::Dense);
    if style == Style::Succession {
        let rng = SeededRng::new(seed, RandomSource::Starts);
        generated.faults.extend(episodes::succession::random_faults(cluster, rng));
        generated.options.push(("episodes".to_owned(), "(a succession of leaders)".to_owned()));
    } else if is_composed && let Some(composer) = &mut composer {
        let (faults, description) = composer.fill_run(spread);
        generated.faults.extend(faults);
        generated.options.push(("composed episodes".to_owned(), description));
    } else {
        let is_dense = style == Style::Dense;
        generated.add_written_faults(chaos, cluster, is_dense, seed, spread, &mut plan_rng);
    }
    let service_rng = SeededRng::new(seed, RandomSource::NamedFaults);
    generated.faults.extend(episodes::services::random_faults(cluster, service_rng));
    let mut rests_rng = SeededRng::new(seed, RandomSource::Rests);
    let rests = choose_rests(cluster, style, &mut rests_rng);
    if rests == Rests::AlmostAlone {
        generated.faults.retain(|_| rests_rng.chance(odds::FAULTS_BESIDE_RESTS));
        generated.options.push(("faults beside rests".to_owned(), "only a tenth".to_owned()));
    } else if let Some(composer) = composer {
        let further = composer.add_further_kinds(&generated.faults);
        generated.faults.extend(further);
    }
    if rests != Rests::None {
        generated.faults.extend(episodes::programs::random_rests(cluster, rests_rng));
    }
    if cluster.may_spare_clients && !is_composed {
        generated.spare_clients(cluster, seed);
    }
    if cluster.has_passive_clients && cluster.allows(ChaosKind::ReadsOnly) {
        let rng = SeededRng::new(seed, RandomSource::ReadingClients);
        generated.faults.extend(episodes::clients::random_faults(cluster, rng));
    }
    if cluster.random_changes > 0 {
        generated.add_changes(cluster, plan_rng);
    }
    if chaos.settings == ChaosSettings::Drawn && is_extreme_seed(seed) {
        generated.add_worst_clocks(cluster, seed);
    }
    // A special kind counts as the general one with which it was drawn, unless it was requested.
    let ordinary = generated.faults.iter().filter(|fault| !cluster.is_requested(fault));
    let kinds = ordinary.filter_map(|fault| fault.chaos_kind());
    let kinds = kinds.map(|kind| kind.drawn_with().unwrap_or(kind));
    generated
        .untolerated_kinds
        .extend(kinds.filter(|kind| is_untolerated(*kind, chaos.limits, &cluster.tolerance)));
    if cluster.odds.warm_up_ppm > 0 && (cluster.has_calls || !cluster.commands.is_empty()) {
        generated.add_warm_up(cluster, seed);
    }
    if cluster.allows(ChaosKind::Command) {
        let rng = SeededRng::new(seed, RandomSource::Commands);
        generated.faults.extend(commands::random_starts(cluster, rng));
    }
    generated.faults.sort_by_key(|fault| fault.at);
    generated.add_periods(system, cluster, seed);
    generated.limit_stopped_nodes(chaos, cluster);
    generated.list_special_kinds(cluster);
    generated
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Rests {
    None,
    AmongOtherFaults,
    /// The run loses most other faults.
    AlmostAlone,
}

fn choose_rests(cluster: &ClusterInfo<'_>, style: Style, rng: &mut SeededRng) -> Rests {
    if style == Style::Rests {
        return Rests::AlmostAlone;
    }
    if !cluster.has_rests() || (!cluster.kinds.is_empty() && rng.chance(odds::NO_RESTS)) {
        return Rests::None;
    }
    // Replicated servers have a style for such runs.
    let may_be_alone =
        cluster.suits_episodes() && !(cluster.has_only_programs && cluster.has_replicas());
    if may_be_alone && rng.chance(odds::RESTS_ALMOST_ALONE) {
        Rests::AlmostAlone
    } else {
        Rests::AmongOtherFaults
    }
}

/// Chooses the kinds of independent faults.
fn choose_kinds(cluster: &ClusterInfo<'_>, is_dense: bool, rng: &mut SeededRng) -> Vec<ChaosKind> {
    let mut kinds = cluster.kinds.clone();
    rng.shuffle(&mut kinds);
    let mut always_on = odds::MIN_KINDS_IN_DENSE_RUN;
    let mut ratio = odds::KIND_IN_DENSE_RUN;
    if !is_dense {
        kinds.retain(|kind| !is_left_to_episodes(*kind));
        always_on = 0;
        let has_any = rng.chance(odds::KINDS_BESIDE_EPISODES);
        ratio = if has_any { odds::KIND_BESIDE_EPISODES } else { Ratio::ppm(0) };
    }
    let is_on = |(index, _): &(usize, ChaosKind)| rng.chance(ratio) || *index < always_on;
    kinds.into_iter().enumerate().filter(is_on).map(|(_, kind)| kind).collect()
}

impl RandomFaults {
    /// Lets each clock be as fast or as slow as it may be, in place of the other faults of their rates.
    fn add_worst_clocks(&mut self, cluster: &ClusterInfo<'_>, seed: u64) {
        let mut rng = SeededRng::new(seed, RandomSource::WorstClocks);
        let ppm = i32::try_from(cluster.tolerance.clock_rate_ppm).unwrap_or(0);
        if !cluster.allows(ChaosKind::ClockRate) || ppm == 0 {
            return;
        }
        self.faults.retain(|fault| !fault.is(ChaosKind::ClockRate));
        for node in 0..cluster.member_count {
            let own_ppm = if rng.word().is_multiple_of(2) { ppm } else { -ppm };
            let fault = Fault::clock_rate(node.into(), own_ppm).lasting(cluster.chaos_length);
            self.faults.push(Box::new(fault));
        }
    }

    /// Adds independent faults, written episodes, or both.
    fn add_written_faults(
        &mut self,
        chaos: &Chaos,
        cluster: &ClusterInfo<'_>,
        is_dense: bool,
        seed: u64,
        spread: Spread,
        rng: &mut SeededRng,
    ) {
        let kinds_on = choose_kinds(cluster, is_dense, rng);
        for &kind in &cluster.kinds {
            if kinds_on.contains(&kind) {
                self.add_kind(kind, chaos, cluster, seed);
            } else if is_dense {
                self.options.push((kind.name().to_owned(), "off".to_owned()));
            }
        }
        if (rng.chance(odds::EPISODES_IN_DENSE_RUN) || !is_dense)
            && let Some((faults, description)) = episodes::random_faults(cluster, spread, seed)
        {
            self.options.push(("episodes".to_owned(), description));
            self.faults.extend(faults);
        }
        let file_rng = SeededRng::new(seed, RandomSource::FileFaults);
        let aimed_at_files = episodes::files::random_faults(cluster, file_rng);
        let may_be_alone = cluster.node_count == 1 || cluster.suits_episodes();
        if may_be_alone && !aimed_at_files.is_empty() && rng.chance(odds::ONLY_FAULTS_AT_FILES) {
            self.faults.clear();
            self.untolerated_kinds.clear();
            self.options = vec![("faults".to_owned(), "only those that aim at files".to_owned())];
        }
        self.faults.extend(aimed_at_files);
    }

    /// Chooses the options of one kind of independent faults, and then the faults.
    fn add_kind(&mut self, kind: ChaosKind, chaos: &Chaos, cluster: &ClusterInfo<'_>, seed: u64) {
        let generator = FaultGenerator::new(kind, chaos.limits, cluster, seed);
        self.options.push((kind.name().to_owned(), generator.options.to_string()));
        if generator.options.exceeds(chaos.limits, &cluster.tolerance) {
            self.untolerated_kinds.push(kind);
        }
        self.faults.extend(generator.generate());
    }

    /// Adds changes of members, and the faults that aim at them. In some runs these are the only faults, but a
    /// run with rare changes would be idle without others.
    fn add_changes(&mut self, cluster: &ClusterInfo<'_>, mut rng: SeededRng) {
        let are_frequent =
            cluster.chaos_length <= Span::secs(5).times(cluster.random_changes.into());
        let is_alone = rng.chance(odds::ONLY_FAULTS_AROUND_CHANGES) && are_frequent;
        let (changes, faults) = episodes::changes::random_changes(cluster, rng);
        if is_alone && !faults.is_empty() {
            self.faults.clear();
            self.untolerated_kinds.clear();
            self.options = vec![("faults".to_owned(), "only around changes of members".to_owned())];
        }
        self.faults.extend(faults);
        self.changes = changes;
    }

    fn spare_clients(&mut self, cluster: &ClusterInfo<'_>, seed: u64) {
        let mut rng = SeededRng::new(seed, RandomSource::SparedClients);
        let share = if cluster.servers.len() > 1 {
            odds::SPARED_CLIENTS
        } else {
            odds::SPARED_CLIENTS_OF_ONE_SERVER
        };
        if rng.chance(share) {
            spared_clients::stop_only(cluster.servers, &mut self.faults, &mut rng);
            self.options.push(("crashes of clients".to_owned(), "off".to_owned()));
        }
    }

    /// Delays the faults of most runs.
    fn add_warm_up(&mut self, cluster: &ClusterInfo<'_>, seed: u64) {
        let mut rng = SeededRng::new(seed, RandomSource::WarmUp);
        let length = cluster.chaos_length;
        let skipped_share = Ratio::ppm(1_000_000 - cluster.odds.warm_up_ppm);
        if rng.chance(skipped_share) && !cluster.needs_warm_up {
            return;
        }
        let delay = rng.between(length.mul_div_floor(1, 20), length.mul_div_floor(1, 8));
        // The first election may need several rounds.
        let elections = cluster.survey.failover_time.map_or(Span::ZERO, |time| time.times(3));
        let delay = delay.max(elections.min(length.mul_div_floor(1, 8)));
        self.faults.retain_mut(|fault| {
            // Faults that wait from the beginning may aim at a first start. But the first leader must get its time.
            let waits_for_leader = |when: &SeamTrigger| {
                cluster.roles.iter().any(|role| when.seam == SeamTrigger::role_begins(role))
            };
            if fault.at.0 > Span::ZERO || fault.when.as_ref().is_none_or(waits_for_leader) {
                fault.at.0 = fault.at.0 + delay;
            }
            fault.at.0 < length
        });
    }

    fn list_special_kinds(&mut self, cluster: &ClusterInfo<'_>) {
        for &kind in &cluster.requested_kinds {
            let count = self.faults.iter().filter(|fault| fault.is(kind)).count();
            let extent = match count {
                0 => "off".to_owned(),
                1 => "1 fault".to_owned(),
                _ => format!("{count} faults"),
            };
            self.options.push((kind.name().to_owned(), extent));
        }
    }

    fn add_periods(&mut self, system: &dyn ConfiguredSystem, cluster: &ClusterInfo<'_>, seed: u64) {
        let may_end_faults = self.changes.is_empty() && self.untolerated_kinds.is_empty();
        let usual_end = cluster.chaos_length;
        let mut end = usual_end;
        for period in period::choose(system, cluster, seed, may_end_faults) {
            self.options.push(period.option());
            end = period.end_of_faults(end);
            period.insert_into(&mut self.faults);
            self.calm_at = Some(time_until_calm(system.scenario()) + (end - usual_end));
        }
    }

    /// Removes faults that would stop more nodes at once than the system tolerates. If the scenario allows such faults,
    /// records their kinds instead.
    fn limit_stopped_nodes(&mut self, chaos: &Chaos, cluster: &ClusterInfo<'_>) {
        let Some(limit) = cluster.tolerance.nodes_at_once else { return };
        let mut is_tolerated = tolerated_stops(limit, cluster.groups);
        if chaos.limits == ChaosLimits::Tolerated {
            self.faults.retain(|fault| is_tolerated(fault));
        } else if !self.faults.iter().all(|fault| is_tolerated(fault)) {
            use ChaosKind::{Crash, Pause, PowerLoss};
            self.untolerated_kinds.extend([Crash, PowerLoss, Pause]);
        }
    }
}

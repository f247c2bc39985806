//! Generates random faults. Two seeds in three get episodes, and few other faults. The others get many independent faults.
//! For those, each seed chooses which kinds occur, how often, for how long and how strong they are (swarm testing).
//! They find the bugs that no episode foresees. With shared disks, only one seed in three gets episodes. With three or more
//! real servers, five in six do.

use super::cluster_info::ClusterInfo;
use super::fault_generator::FaultGenerator;
use super::kind_options::{is_left_to_episodes, is_untolerated};
use super::slow_period::SlowPeriod;
use super::stable_period::StablePeriod;
use super::stopped_nodes::tolerated_stops;
use super::{FaultList, THIRD_PPM, commands, episodes, hung_disks, spared_clients};
use crate::cluster::rng::{RandomSource, SeededRng};
use crate::run::configured_system::ConfiguredSystem;
use crate::scenario::{
    Chaos, ChaosKind, ChaosLimits, Duration, MemberChange, NamedKind, Ratio, SeamTrigger,
};
use interregnum_core::Span;

/// The lowest number of kinds in a run with independent faults, if that many are allowed.
const MIN_KINDS: usize = 5;

/// The random faults of a run.
#[derive(Debug, Default)]
pub(super) struct RandomFaults {
    /// The faults, ordered by time.
    pub(super) faults: FaultList,
    /// The chosen options with their names, for people.
    pub(super) options: Vec<(String, String)>,
    /// The kinds of faults that exceed what the system claims to survive.
    pub(super) untolerated_kinds: Vec<ChaosKind>,
    /// The length of the period without changes, if this run has one.
    pub(super) stable_period_length: Option<Span>,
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
    if let Some(time) = cluster.failover_time {
        generated.options.push(("time of a failover".to_owned(), time.to_string()));
    }
    // Episodes need partitions and restarts, and do not try to exceed the limits.
    let suits_episodes = chaos.limits == ChaosLimits::Tolerated
        && cluster.node_count > 1
        && cluster.allows(ChaosKind::Partition)
        && cluster.allows(ChaosKind::Crash);
    // They also look for the quorums among computers, so they find less where shared disks form them.
    let dense_share = match cluster.has_shared_disks {
        true => 2 * THIRD_PPM,
        false if cluster.servers.len() >= 3 => cluster.odds.dense_ppm,
        false => THIRD_PPM,
    };
    let is_dense = plan_rng.chance(Ratio::ppm(dense_share)) || !suits_episodes;
    let kinds_on = choose_kinds(cluster, is_dense, &mut plan_rng);
    for &kind in &cluster.kinds {
        if kinds_on.contains(&kind) {
            generated.add_kind(kind, chaos, cluster, seed);
        } else if is_dense {
            generated.options.push((kind.name().to_owned(), "off".to_owned()));
        }
    }
    if (plan_rng.chance(Ratio::ppm(THIRD_PPM)) || !is_dense)
        && let Some((faults, description)) =
            episodes::random_faults(cluster, SeededRng::new(seed, RandomSource::Starts))
    {
        generated.options.push(("episodes".to_owned(), description));
        generated.faults.extend(faults);
    }
    let file_rng = SeededRng::new(seed, RandomSource::FILE_FAULTS);
    let aimed_at_files = episodes::files::random_faults(cluster, file_rng);
    if cluster.node_count == 1 && !aimed_at_files.is_empty() && plan_rng.chance(Ratio::ppm(500_000))
    {
        // Independent faults keep a single program from working for much of its run.
        generated.faults.clear();
        generated.untolerated_kinds.clear();
        generated.options = vec![("faults".to_owned(), "only those that aim at files".to_owned())];
    }
    generated.faults.extend(aimed_at_files);
    let service_rng = SeededRng::new(seed, RandomSource::NAMED_FAULTS);
    generated.faults.extend(episodes::services::random_faults(cluster, service_rng));
    if cluster.allows(ChaosKind::HungDisk) && plan_rng.chance(Ratio::ppm(250_000)) {
        generated.add_hung_disks(cluster, seed);
    }
    if cluster.allows_named(NamedKind::ThreadRests) {
        generated.add_rests(cluster, seed);
    }
    if cluster.may_spare_clients {
        generated.spare_clients(cluster, seed);
    }
    if cluster.random_changes > 0 {
        generated.add_changes(chaos, cluster, plan_rng);
    }
    // A system need not tolerate the carrier of a kind that was requested by its name.
    let ordinary = generated.faults.iter().filter(|fault| !cluster.is_requested(fault));
    let kinds = ordinary.filter_map(|fault| fault.chaos_kind());
    generated
        .untolerated_kinds
        .extend(kinds.filter(|kind| is_untolerated(*kind, chaos.limits, &cluster.tolerance)));
    if cluster.odds.warm_up_ppm > 0 && (cluster.has_calls || !cluster.commands.is_empty()) {
        generated.add_warm_up(cluster, seed);
    }
    if cluster.allows_named(NamedKind::Command) {
        let rng = SeededRng::new(seed, RandomSource::COMMANDS);
        generated.faults.extend(commands::random_starts(cluster, rng));
    }
    generated.faults.sort_by_key(|fault| fault.at);
    generated.add_stable_period(chaos, cluster, seed);
    if generated.stable_period_length.is_none() && cluster.may_have_slow_period {
        generated.add_slow_period(system, cluster, seed);
    }
    generated.limit_stopped_nodes(chaos, cluster);
    generated.list_named_kinds(cluster);
    generated
}

/// Chooses the kinds of independent faults.
///
/// In a dense run each kind is on in half of the seeds, because faults of one kind can hide the bugs that another kind would
/// reveal. A few random kinds are on in any case. Half of the other runs get some of the faults of clocks and disks, which
/// episodes lack.
fn choose_kinds(cluster: &ClusterInfo<'_>, is_dense: bool, rng: &mut SeededRng) -> Vec<ChaosKind> {
    let mut kinds = cluster.kinds.clone();
    rng.shuffle(&mut kinds);
    let mut always_on = MIN_KINDS;
    let mut ratio = Ratio::ppm(500_000);
    if !is_dense {
        kinds.retain(|kind| !is_left_to_episodes(*kind));
        always_on = 0;
        ratio = Ratio::ppm(if rng.chance(ratio) { THIRD_PPM } else { 0 });
    }
    let is_on = |(index, _): &(usize, ChaosKind)| rng.chance(ratio) || *index < always_on;
    kinds.into_iter().enumerate().filter(is_on).map(|(_, kind)| kind).collect()
}

impl RandomFaults {
    /// Chooses the options of one kind of independent faults, and then the faults.
    fn add_kind(&mut self, kind: ChaosKind, chaos: &Chaos, cluster: &ClusterInfo<'_>, seed: u64) {
        let generator = FaultGenerator::new(kind, chaos, cluster, seed);
        self.options.push((kind.name().to_owned(), generator.options.to_string()));
        if generator.options.exceeds(chaos.limits, &cluster.tolerance) {
            self.untolerated_kinds.push(kind);
        }
        self.faults.extend(generator.generate(chaos.lasts.0));
    }

    /// Adds changes of members, and the faults that aim at them. In half of the runs these are the only faults, because
    /// others keep most changes from reaching their critical moments. A run with rare changes would be idle without others.
    fn add_changes(&mut self, chaos: &Chaos, cluster: &ClusterInfo<'_>, mut rng: SeededRng) {
        let are_frequent =
            cluster.chaos_length <= Span::secs(5).times(cluster.random_changes.into());
        let is_alone = rng.chance(Ratio::ppm(500_000)) && are_frequent;
        let (changes, faults) = episodes::changes::random_changes(chaos, cluster, rng);
        if is_alone && !faults.is_empty() {
            self.faults.clear();
            self.untolerated_kinds.clear();
            self.options = vec![("faults".to_owned(), "only around changes of members".to_owned())];
        }
        self.faults.extend(faults);
        self.changes = changes;
    }

    /// Adds rests of threads to two runs in three. A race needs a cluster that works, so some of these runs lose most other faults.
    fn add_rests(&mut self, cluster: &ClusterInfo<'_>, seed: u64) {
        let mut rng = SeededRng::new(seed, RandomSource::RESTS);
        if !cluster.kinds.is_empty() && rng.chance(Ratio::ppm(THIRD_PPM)) {
            return;
        }
        if cluster.servers.len() > 1 && rng.chance(Ratio::ppm(450_000)) {
            self.faults.retain(|_| rng.chance(Ratio::ppm(100_000)));
            self.options.push(("faults beside rests".to_owned(), "only a tenth".to_owned()));
        }
        self.faults.extend(episodes::programs::random_rests(cluster, rng));
    }

    fn spare_clients(&mut self, cluster: &ClusterInfo<'_>, seed: u64) {
        let mut rng = SeededRng::new(seed, RandomSource::SPARED_CLIENTS);
        // Beside a single server, the client may be the subject of the test, such as an embedded database.
        let share = if cluster.servers.len() > 1 { 875_000 } else { 250_000 };
        if rng.chance(Ratio::ppm(share)) {
            spared_clients::stop_only(cluster.servers, &mut self.faults, &mut rng);
            self.options.push(("crashes of clients".to_owned(), "off".to_owned()));
        }
    }

    /// Delays the faults of most runs.
    fn add_warm_up(&mut self, cluster: &ClusterInfo<'_>, seed: u64) {
        let mut rng = SeededRng::new(seed, RandomSource::WARM_UP);
        let length = cluster.chaos_length;
        let skipped_share = Ratio::ppm(1_000_000 - cluster.odds.warm_up_ppm);
        if rng.chance(skipped_share) && !cluster.needs_warm_up {
            return;
        }
        let delay = rng.between(length.mul_div_floor(1, 20), length.mul_div_floor(1, 8));
        // The first election may need several rounds.
        let elections = cluster.failover_time.map_or(Span::ZERO, |time| time.times(3));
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

    fn list_named_kinds(&mut self, cluster: &ClusterInfo<'_>) {
        for &kind in &cluster.requested_kinds {
            let count = self.faults.iter().filter(|fault| fault.named_kind() == Some(kind)).count();
            let extent = match count {
                0 => "off".to_owned(),
                1 => "1 fault".to_owned(),
                _ => format!("{count} faults"),
            };
            self.options.push((kind.name().to_owned(), extent));
        }
    }

    fn add_hung_disks(&mut self, cluster: &ClusterInfo<'_>, seed: u64) {
        let mut rng = SeededRng::new(seed, RandomSource::Lasting);
        let faults = hung_disks::random_faults(cluster, &mut rng);
        let is_long = cluster.chaos_length >= hung_disks::LONGEST.times(2);
        if rng.chance(Ratio::ppm(500_000)) && is_long {
            // The effect of these faults often ends with the next fault.
            self.end_before(cluster.chaos_length - hung_disks::LONGEST);
        }
        let extent = format!("{} faults", faults.len());
        self.options.push(("disks that hang or fail at the end".to_owned(), extent));
        self.faults.extend(faults.into_iter().map(Box::new));
    }

    /// Removes the faults that begin after this time, and shortens those that could last longer.
    fn end_before(&mut self, time: Span) {
        self.faults.retain_mut(|fault| {
            let longest = (time - fault.at.0).mul_div_floor(1, 2);
            if let Some(Duration(length)) = &mut fault.lasts {
                *length = longest.min(*length);
            }
            if let Some(when) = &mut fault.when {
                when.within = Some(Duration(longest.min(when.longest_wait())));
            }
            longest > Span::ZERO
        });
    }

    /// In some runs, inserts a period in which no fault begins or ends, so that liveness can be judged during faults.
    fn add_stable_period(&mut self, chaos: &Chaos, cluster: &ClusterInfo<'_>, seed: u64) {
        let Some(length) = cluster.stable_period_length else { return };
        let mut rng = SeededRng::new(seed, RandomSource::Stretch);
        if let Some(stable_period) =
            StablePeriod::random(&self.faults, chaos.lasts.0, length, &mut rng)
        {
            stable_period.apply_to(&mut self.faults);
            self.options.push(("faults hold still".to_owned(), stable_period.to_string()));
            self.stable_period_length = Some(length);
        }
    }

    /// In some runs, inserts a stable period with constant slowness. In half of them it lasts until the calm phase, which then
    /// begins with the timeouts that have grown.
    fn add_slow_period(
        &mut self,
        system: &dyn ConfiguredSystem,
        cluster: &ClusterInfo<'_>,
        seed: u64,
    ) {
        let mut rng = SeededRng::new(seed, RandomSource::SLOW_PERIOD);
        let Some(slow) = SlowPeriod::random(system, cluster, &mut rng) else { return };
        let Some(period) = StablePeriod::random_time(cluster.chaos_length, slow.length, &mut rng)
        else {
            return;
        };
        period.apply_to(&mut self.faults);
        for mut fault in slow.faults {
            fault.at.0 = fault.at.0 + period.begins_at;
            self.faults.push(fault);
        }
        self.faults.sort_by_key(|fault| fault.at);
        self.options
            .push(("constant slowness".to_owned(), format!("{period}: {}", slow.description)));
        self.stable_period_length = Some(slow.length);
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

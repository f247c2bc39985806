//! Generates episodes: a few faults that belong together, one episode after another.
//!
//! Most classic bugs need two to four faults at the right nodes and moments, and a cluster that works in between.
//! Independent faults rarely meet like that, and many of them stop the cluster. An episode knows nothing of the protocol. Its
//! faults wait for writes, syncs and starts, and its times are multiples of the scenario's round trip.
//!
//! The episodes in the tables below are written by hand. Real programs also get those of `composed` and `succession`.

pub(super) mod changes;
pub(super) mod clients;
pub(super) mod composed;
mod elections;
pub(super) mod files;
mod general;
mod kinds;
mod outputs;
pub(super) mod programs;
pub(super) mod script;
pub(super) mod services;
pub(super) mod succession;

use super::FaultList;
use super::cluster_info::ClusterInfo;
use super::spread::Spread;
use crate::cluster::rng::{RandomSource, SeededRng};
use crate::scenario::{ChaosKind, Fault, FaultKind, LinkKind, Ratio, Target};
use crate::system::plan_odds as odds;
use interregnum_core::Span;
use script::{Script, only, random_delay};
use std::collections::BTreeSet;

/// About the highest number of episodes in a run. A long run has breaks between them.
const MAX_EPISODES: u64 = 50;

/// The number of episodes after which the kinds of episodes and their pace are chosen again.
const EPISODES_PER_ACT: u64 = 12;
/// A run with less time of faults may have fewer faults than the odds ask for.
const MIN_PADDED_LENGTH: Span = Span::secs(10);

/// The time after which lost messages, held messages and slow disks leave the background, unless half of the run is
/// longer. They may exceed every timeout of a system, and then no episode meets a cluster that works.
const HINDERED_TIME: Span = Span::secs(90);

/// A name for reports, a weight, the kind of fault without which the episode is useless, and the episode.
type Episode = (&'static str, usize, ChaosKind, fn(&mut Script<'_>));

const EPISODES: [Episode; 11] = [
    ("restarts between two quorums", 9, ChaosKind::Partition, kinds::handover),
    ("restarts during operations", 2, ChaosKind::Crash, kinds::restarts),
    ("power failures of a majority", 2, ChaosKind::PowerLoss, kinds::blackout),
    ("torn writes in a row", 2, ChaosKind::TornWrite, kinds::torn_writes),
    ("deposed leaders", 3, ChaosKind::Pause, kinds::deposed_leader),
    ("changing partitions", 2, ChaosKind::Partition, kinds::partitions),
    ("leaders that lose writes", 3, ChaosKind::PowerLoss, outputs::lost_writes),
    ("old replies", 3, ChaosKind::Crash, outputs::old_replies),
    ("restarts after answers", 4, ChaosKind::Crash, outputs::restarts_after_answers),
    ("wrong clocks", 4, ChaosKind::ClockRate, outputs::wrong_clocks),
    ("wrong clocks", 1, ChaosKind::ClockStep, outputs::wrong_clocks),
];
/// Only some seeds have this one, and then often, because a late message must meet a rare moment.
const LATE_MESSAGES: Episode = ("late messages", 40, ChaosKind::Hold, general::late_messages);
const RUNS_WITH_LATE_MESSAGES: Ratio = Ratio::ppm(120_000);
const GENERAL_EPISODES: [Episode; 2] = [
    ("flickering links", 4, ChaosKind::Partition, general::flickering_links),
    ("nodes that fail in turn", 4, ChaosKind::Crash, general::turns),
];
/// These are for three or more real servers. Each sets several nodes against each other, which composed episodes do not.
const QUORUM_EPISODES: [Episode; 4] = [
    ("lost acknowledgements", 6, ChaosKind::PowerLoss, elections::lost_acknowledgements),
    ("rival candidates", 3, ChaosKind::Crash, elections::rival_candidates),
    ("power failures of a majority", 2, ChaosKind::PowerLoss, kinds::blackout),
    ("changing partitions", 2, ChaosKind::Partition, kinds::partitions),
];
/// These take the place of a succession of leaders, if the servers cannot have one.
const HANDOVER_EPISODES: [Episode; 2] = [
    ("restarts between two quorums", 6, ChaosKind::Partition, kinds::handover),
    ("leaders that lose writes", 2, ChaosKind::PowerLoss, outputs::lost_writes),
];
/// This one also needs a role.
const STALE_LEADERS: Episode = ("stale leaders", 12, ChaosKind::Partition, elections::stale_leader);
const STALLED_WRITERS: Episode =
    ("stalled writers", 24, ChaosKind::Pause, services::stalled_writer);

/// Returns the faults of one run and the names of its episodes, or `None` if the allowed kinds fit no episode.
pub(super) fn random_faults(
    cluster: &ClusterInfo<'_>,
    mut spread: Spread,
    seed: u64,
) -> Option<(FaultList, String)> {
    let rng = SeededRng::new(seed, RandomSource::Starts);
    let fits = |(_, _, kind, _): &&Episode| cluster.allows(*kind);
    let mut all = Vec::new();
    let has_quorums = cluster.servers.len() >= 3;
    // Composed episodes cover the rest of these, but hit only real programs.
    if !has_quorums || !cluster.has_only_programs {
        all.extend(&EPISODES);
        if cluster.odds.has_general_episodes {
            all.extend(&GENERAL_EPISODES);
            if SeededRng::new(seed, RandomSource::LateMessages).chance(RUNS_WITH_LATE_MESSAGES) {
                all.push(&LATE_MESSAGES);
            }
        }
    }
    if has_quorums {
        all.extend(&QUORUM_EPISODES);
        if !succession::suits(cluster) {
            all.extend(&HANDOVER_EPISODES);
        }
        if !cluster.roles.is_empty() {
            all.push(&STALE_LEADERS);
        }
    }
    if !cluster.service_faults.is_empty() {
        all.push(&STALLED_WRITERS);
    }
    let weighted =
        all.into_iter().filter(fits).flat_map(|episode| std::iter::repeat_n(episode, episode.1));
    let weighted = Vec::from_iter(weighted);
    let mut script =
        Script { cluster, rng, longest: Span::ZERO, now: Span::ZERO, faults: Vec::new() };
    let mut count = 0;
    let mut chosen = Vec::new();
    let mut names = BTreeSet::new();
    while script.now < cluster.chaos_length {
        if count % EPISODES_PER_ACT == 0 {
            chosen = vec![*script.rng.choose(&weighted)?, *script.rng.choose(&weighted)?];
            if count == 0 && has_quorums && cluster.has_only_programs {
                chosen[0] = spread.choose(&Vec::from_iter(weighted.iter().map(|it| (*it, 1))))?;
            }
            script.longest = random_longest_time(cluster, &mut script.rng);
        }
        if count == 0 && script.occurs(cluster.odds.background_percent) {
            add_background(&mut script);
        }
        let (name, .., episode) = script.rng.choose(&chosen)?;
        episode(&mut script);
        names.insert(*name);
        count += 1;
        if cluster.odds.recovers_between_episodes {
            let recovery = if script.percent(50) { script.election() } else { script.long() };
            script.wait(recovery);
        }
        // Episodes come in series, because some bugs need one to begin where another has ended.
        if script.percent(25) {
            script.now = script.now.max(cluster.chaos_length.mul_div_floor(count, MAX_EPISODES));
        }
    }
    script.now = cluster.chaos_length.mul_div_floor(1, 4);
    script.longest = cluster.round_trip.times(16);
    if cluster.chaos_length >= MIN_PADDED_LENGTH {
        for _ in 0..MAX_EPISODES {
            let timed_count = script.faults.iter().filter(|fault| fault.when.is_none()).count();
            if timed_count < cluster.odds.min_faults {
                kinds::handover(&mut script);
                names.insert(EPISODES[0].0);
            }
        }
    }
    Some((script.faults, format!("({})", Vec::from_iter(names).join("; "))))
}

/// Chooses the pace of episodes. Protocols without a leader need many fast changes. Others need time for their timeouts,
/// which are unknown; a long time of faults suggests long ones. The longest phase takes at least 16 round trips, unless that
/// is more than a quarter of the time of the faults.
fn random_longest_time(cluster: &ClusterInfo<'_>, rng: &mut SeededRng) -> Span {
    let unit = cluster.round_trip.max(cluster.chaos_length.mul_div_floor(1, 4096));
    let slowest = rng.log_uniform(unit.times(128), cluster.chaos_length.mul_div_floor(1, 8));
    let times =
        [cluster.round_trip.times(16), unit.times(64), unit.times(64), unit.times(128), slowest];
    let time = if cluster.odds.paces_by_failover {
        programs::random_longest_time(cluster, rng).max(slowest.mul_div_floor(1, 2))
    } else if cluster.survey.failover_time.is_some() && !cluster.has_only_programs {
        programs::random_longest_time(cluster, rng)
    } else {
        rng.choose(&times).copied().unwrap_or(slowest)
    };
    time.min(cluster.chaos_length.mul_div_floor(1, 4)).max(cluster.round_trip)
}

/// Adds faults that last through many episodes. Episodes alone miss bugs that need stale or repeated messages.
fn add_background(script: &mut Script<'_>) {
    let ClusterInfo { chaos_length, round_trip, client_count, .. } = *script.cluster;
    let hindered_time = HINDERED_TIME.clamp(chaos_length.mul_div_floor(1, 2), chaos_length);
    if script.percent(odds::BACKGROUND_DUPLICATES) {
        let percent = 10 * script.up_to(10);
        script.add(Fault::duplication(Target::All, percent), chaos_length);
    }
    if script.cluster.has_old_replies && script.percent(odds::BACKGROUND_OLD_REPLIES) {
        let copies = Fault::special(ChaosKind::OldReplies, Target::All, 25 * script.up_to(4));
        script.add(copies, chaos_length);
    }
    if script.percent(odds::BACKGROUND_LOSS) {
        let loss = Fault::loss(Target::All, 10 * script.up_to(5));
        script.add(only(loss, Some(LinkKind::Nodes), None), hindered_time);
    }
    if script.percent(odds::BACKGROUND_HOLD) {
        let spread = script.rng.log_uniform(round_trip.times(2), round_trip.times(64));
        let mut hold =
            only(script.hold(Target::All, Span::ZERO, spread), Some(LinkKind::Nodes), None);
        if let FaultKind::Hold(hold) = &mut hold.kind {
            hold.ratio = Ratio::ppm(100_000 * script.up_to(6));
        }
        script.add(hold, hindered_time);
    }
    if script.percent(odds::BACKGROUND_SLOW_DISKS) {
        // Much more can happen between a write and its sync.
        let mut slow = Fault::slow_disk(Target::All, Span::ZERO);
        let mut mean = script.short();
        if hindered_time < chaos_length {
            // A short time grows with the run, but the timeouts of the system do not.
            mean = mean.min(round_trip.times(8));
        }
        let extra = random_delay(Span::ZERO, mean);
        if let FaultKind::SlowDisk(slow) = &mut slow.kind {
            slow.extra = extra;
        }
        script.add(slow, hindered_time);
    }
    if script.percent(odds::BACKGROUND_SINGLE_CLIENT) && (2..=16).contains(&client_count) {
        // With a single client, a wrong state lasts longer before it is overwritten.
        let others = (1..client_count).map(Target::client).collect();
        script.add(Fault::loss(Target::Together(others), 100), chaos_length);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::survey::Survey;
    use crate::system::Tolerance;
    use crate::system::profile::Profile;
    use interregnum_core::NodeSet;
    use std::collections::BTreeMap;

    static NO_GROUPS: BTreeMap<String, Vec<u8>> = BTreeMap::new();

    pub(super) fn cluster(
        kinds: &[ChaosKind],
        round_trip: Span,
        chaos_length: Span,
    ) -> ClusterInfo<'static> {
        ClusterInfo {
            node_count: 3,
            member_count: 3,
            has_shared_disks: false,
            has_calls: true,
            client_count: 2,
            has_passive_clients: true,
            kinds: kinds.to_vec(),
            chaos_length,
            round_trip,
            survey: Survey::EMPTY,
            named_kinds: Vec::new(),
            groups: &NO_GROUPS,
            node_kinds: vec![NodeSet::first(3)],
            roles: Vec::new(),
            message_classes: Vec::new(),
            has_old_replies: true,
            service_faults: Vec::new(),
            requested_kinds: Vec::new(),
            has_exact_kinds: false,
            servers: NodeSet::EMPTY,
            has_only_programs: false,
            odds: &Profile::MACHINES.plan,
            commands: Vec::new(),
            may_spare_clients: false,
            needs_warm_up: false,
            parts: &["main", "proxy"],
            seams: vec!["send", "reply"],
            tolerance: Tolerance::of(ChaosKind::GENERAL),
            expendable_nodes: NodeSet::EMPTY,
            has_periods: false,
            has_lasting_faults: false,
            may_be_slow: false,
            random_changes: 0,
        }
    }

    fn draw(cluster: &ClusterInfo<'_>, seed: u64) -> (FaultList, String) {
        random_faults(cluster, Spread::of(seed), seed).unwrap()
    }

    #[test]
    fn every_episode_is_drawn_and_faults_stay_few_in_a_run_of_any_length() {
        for length in [Span::nanos(1), Span::secs(5), Span::secs(10), Span::secs(86_400)] {
            let cluster = cluster(ChaosKind::GENERAL, Span::millis(9), length);
            let runs = Vec::from_iter((0..100).map(|seed| draw(&cluster, seed)));
            if length > Span::nanos(1) {
                for (name, ..) in EPISODES.iter().chain(&GENERAL_EPISODES) {
                    let is_drawn = runs.iter().any(|(_, description)| description.contains(name));
                    assert!(is_drawn, "{name}");
                }
            }
            let min = if length >= MIN_PADDED_LENGTH { cluster.odds.min_faults } else { 0 };
            assert!(runs.iter().all(|(faults, _)| (min..500).contains(&faults.len())));
            assert!(runs.iter().flat_map(|(faults, _)| faults).all(|fault| fault.at.0 < length));
        }
    }

    #[test]
    fn the_background_leaves_half_of_a_long_run_unhindered() {
        for (seconds, hindered) in [(20, 20), (3_600, 1_800)] {
            let cluster = cluster(ChaosKind::GENERAL, Span::millis(9), Span::secs(seconds));
            let faults = (0..50).flat_map(|seed| draw(&cluster, seed).0);
            let slow_disks = faults.filter(|fault| fault.is(ChaosKind::SlowDisk));
            let longest = slow_disks.filter_map(|fault| fault.lasts).max().unwrap();
            assert_eq!(longest.0, Span::secs(hindered));
        }
    }

    #[test]
    fn only_allowed_kinds_are_drawn() {
        let kinds = [ChaosKind::Crash, ChaosKind::Partition];
        let cluster = cluster(&kinds, Span::millis(9), Span::secs(5));
        let faults = (0..50).flat_map(|seed| draw(&cluster, seed).0);
        let drawn = BTreeSet::from_iter(faults.filter_map(|fault| fault.chaos_kind()));
        assert_eq!(drawn, kinds.into());
    }

    #[test]
    fn times_scale_with_the_round_trip() {
        let median_length = |factor: u64| {
            let cluster =
                cluster(ChaosKind::GENERAL, Span::millis(9 * factor), Span::secs(5 * factor));
            let faults = (0..50).flat_map(|seed| draw(&cluster, seed).0);
            let mut lengths = Vec::from_iter(faults.filter_map(|fault| fault.lasts));
            lengths.sort();
            lengths[lengths.len() / 2].0
        };
        assert!(
            (median_length(1).times(50)..median_length(1).times(200)).contains(&median_length(100))
        );
    }
}

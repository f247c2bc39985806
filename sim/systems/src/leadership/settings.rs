//! The settings of a scenario, the configurations made from them, and the bounds that follow.

use crate::leadership::planted_bugs::Planted;
use crate::leadership::workload::Users;
use interregnum_core::leadership::{Config, ProcessLayout, SERVICE, STORE, Terms};
use interregnum_core::{NodeId, Ppm, Span, paxos};
use interregnum_paxos::layered::{time_for_two_renewals, vary_log, with_slow_log};
use interregnum_paxos::{PaxosSettings, eras, stack};
use interregnum_sim::scenario::{Duration, Mistake, Ratio, Scenario};
use interregnum_sim::system::{RandomSettings, SlowService, Slowness};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::ops::RangeInclusive;

/// Settings of the leader-election service.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct LeadershipSettings {
    /// The length of a node's session. If no renewal is seen for this long, the node loses its roles. By default twice
    /// the longest time that the log needs to find a new leader.
    pub session: Option<Duration>,
    /// The time between two renewals. By default a twentieth of the session.
    pub beat: Option<Duration>,
    /// If set, each role has a home: node 0 for role 0, and so on. A role moves back to its home after the service
    /// there has had a session for this long.
    pub homes: Option<Duration>,
    /// If true, each node runs one program that contains the service as a library. Otherwise, the service is a process of
    /// its own for all programs of the node.
    pub library: bool,
    /// The number of client processes on each node; two by default. It has no effect with `library`.
    #[schemars(range(min = 1, max = 254))]
    pub clients: Option<u8>,
    /// The settings of the log below. Its bound on clock rates also applies to sessions.
    pub log: PaxosSettings,
}

/// The least number of beats within a session, so that a session survives several lost renewals.
const MIN_BEATS_PER_SESSION: u64 = 8;

/// The most client processes on a node: all numbers of processes but those of the service and the store.
const MAX_CLIENTS: u8 = u8::MAX - STORE.0;

impl LeadershipSettings {
    /// Returns the processes of a node that are clients.
    pub(super) fn client_parts(&self, scenario: &Scenario) -> RangeInclusive<u8> {
        if self.library && scenario.explore.is_none() {
            return SERVICE.0..=SERVICE.0;
        }
        STORE.0 + 1..=STORE.0 + self.clients.unwrap_or(2).clamp(1, MAX_CLIENTS)
    }

    /// Returns the timing of sessions, with defaults for the settings that are missing.
    pub(super) fn session_terms(&self, scenario: &Scenario) -> Terms {
        let session = self
            .session
            .map_or_else(|| self.log_election_bound(scenario).times(2), |session| session.0);
        let beat = self.beat.map_or_else(|| session.mul_div_floor(1, 20), |beat| beat.0);
        let rate = Ppm(self.log.clock_rate_bound_ppm.min(500_000));
        Terms { session, rate, beat: beat.max(Span::nanos(1)) }
    }

    /// Returns the longest time for which the log has no leader after its leader crashes, if there are no other faults.
    fn log_election_bound(&self, scenario: &Scenario) -> Span {
        let without_faults = Scenario { faults: Vec::new(), chaos: None, ..scenario.clone() };
        stack::bounds(&self.log, &without_faults).leader
    }

    /// Returns the configuration of one node.
    ///
    /// # Errors
    /// Returns the mistakes found, each with its JSON path.
    pub(super) fn config(
        &self,
        rules: Planted,
        me: NodeId,
        scenario: &Scenario,
    ) -> Result<Config<Planted>, Vec<Mistake>> {
        let log = self.log.config(paxos::CorrectRules, me, scenario);
        let mut mistakes: Vec<_> =
            log.as_ref().err().into_iter().flatten().cloned().map(stack::with_log_path).collect();
        if !mistakes.iter().any(|mistake| mistake.path.starts_with("settings")) {
            mistakes.extend(self.mistakes(scenario));
        }
        match log {
            Ok(log) if mistakes.is_empty() => {
                let form = match scenario.explore {
                    Some(_) => ProcessLayout::Library,
                    None if self.library => ProcessLayout::LibraryAndStore,
                    None => ProcessLayout::Processes,
                };
                let homes = self.homes.map(|session_age| session_age.0);
                Ok(Config { rules, log, terms: self.session_terms(scenario), form, homes })
            }
            _ => Err(mistakes),
        }
    }

    /// Finds settings with which sessions would be unsafe, or could not be renewed.
    fn mistakes(&self, scenario: &Scenario) -> Vec<Mistake> {
        let terms = self.session_terms(scenario);
        let mut mistakes = Vec::new();
        let assumed_ppm = self.log.clock_rate_bound_ppm;
        let rate_ppm = scenario.clocks.rate_ppm;
        if assumed_ppm < rate_ppm {
            let message = format!(
                "sessions assume clock rates within {assumed_ppm} ppm, but the scenario allows {rate_ppm} ppm"
            );
            let help = format!("make it at least `clocks.rate_ppm`, {rate_ppm}");
            mistakes
                .push(Mistake::new("settings.log.clock_rate_bound_ppm", message).with_help(help));
        }
        if let Some(count) = self.clients.filter(|count| !(1..=MAX_CLIENTS).contains(count)) {
            let message = format!("found `{count}`, expected 1 to {MAX_CLIENTS}");
            mistakes.push(Mistake::new("settings.clients", message));
        }
        let max_beat = terms.session.mul_div_floor(1, MIN_BEATS_PER_SESSION);
        if terms.beat > max_beat {
            let message = format!("found {}, expected at most {max_beat}", terms.beat);
            let help = format!(
                "a session of {} must be renewed at least {MIN_BEATS_PER_SESSION} times",
                terms.session
            );
            mistakes.push(Mistake::new("settings.beat", message).with_help(help));
        }
        mistakes
    }

    /// Returns a warning if sessions can expire without any fault of their node. The log may have no leader for a while, and a node
    /// cannot renew its session during that time.
    pub(super) fn short_session(&self, scenario: &Scenario) -> Option<Mistake> {
        let terms = self.session_terms(scenario);
        let log_election_bound = self.log_election_bound(scenario);
        // Once the log has a leader, it must still accept the renewal. Half of the same time again is left for that.
        let min_renewal_time = log_election_bound.mul_div_ceil(3, 2);
        if terms.hold() >= min_renewal_time {
            return None;
        }
        let message = format!(
            "the log may have no leader for {log_election_bound}, so a healthy node can lose a session of {}",
            terms.session
        );
        let shortest_ns = terms.rate.shortest_grant(min_renewal_time).as_nanos();
        let help = format!("make it longer than {}", Span::millis(shortest_ns.div_ceil(1_000_000)));
        Some(Mistake::new("settings.session", message).with_help(help))
    }

    /// Returns a warning if the log's window is too small to renew all sessions in time. Renewals take turns with
    /// requests.
    pub(super) fn unworkable(&self, scenario: &Scenario) -> Option<Mistake> {
        let terms = self.session_terms(scenario);
        let nodes = u64::from(scenario.cluster.nodes);
        let window_time = scenario.network.delay.mean.0.times(2) + scenario.disks.sync.mean.0;
        let needed =
            window_time.times((2 * nodes).div_ceil(self.log.window.max(1)) + 1) + terms.beat;
        (needed > terms.hold()).then(|| {
            let message = format!(
                "with a window of {}, the log needs {needed} to renew the sessions of {nodes} nodes beside their \
                 requests, but a node may rely on its session only for {}",
                self.log.window,
                terms.hold()
            );
            let help = format!("make it at least {}, or `settings.session` longer", 2 * nodes);
            Mistake::new("settings.log.window", message).with_help(help)
        })
    }

    /// Extends a promise by the time of the slow log, and by ten slow renewals to open a session and to elect a client.
    pub(super) fn slow_service(
        &self,
        mut promise: SlowService,
        scenario: &Scenario,
        slowness: &Slowness,
    ) -> SlowService {
        let terms = self.session_terms(scenario);
        let two_renewals = time_for_two_renewals(scenario, slowness);
        promise.within = promise.within + two_renewals.times(5);
        promise = promise.needs_lease("settings.session", terms.hold(), two_renewals + terms.beat);
        // The log's leader gets each renewal, and an acceptance of it from each other node.
        let nodes = u64::from(scenario.cluster.nodes);
        promise = promise.needs_capacity(slowness, 2 * nodes * nodes, terms.beat);
        with_slow_log(promise, &self.log, scenario, slowness)
    }

    /// Returns the time after the faults within which every wanted role must have a leader. The formula of `V2`
    /// explains the sum.
    pub(super) fn leader_bound(&self, load: &Users, scenario: &Scenario) -> Span {
        let log_bounds = stack::bounds(&self.log, scenario);
        log_bounds.leader.max(log_bounds.catch_up.within)
            + clock_error(scenario).longest_real_time(self.session_terms(scenario).session.times(3))
            + self.attempts_bound(load, scenario)
            + eras::change_bound(&self.log, scenario)
    }

    /// Returns the longest time until a client's request is in the log, if the only faults are lost messages. The log
    /// repeats its own messages only once in a heartbeat round, and a few lost ones may cost it its leader.
    pub(super) fn request_bound(&self, load: &Users, scenario: &Scenario) -> Span {
        let is_lossy = scenario.network.loss > Ratio::ppm(0);
        let log_delay = if is_lossy { self.log_election_bound(scenario) } else { Span::ZERO };
        self.attempts_bound(load, scenario) + log_delay
    }

    /// Returns the longest time until a client's request is in the log, if the log loses no messages. The
    /// client and its service repeat a request in each beat. The bound allows for twelve attempts. Each takes a round
    /// trip to the log's leader, one to the acceptors, and three syncs.
    ///
    /// If more changes may be open than fit into the log's window, each full window before the request takes as long as
    /// an attempt.
    fn attempts_bound(&self, load: &Users, scenario: &Scenario) -> Span {
        const MAX_ATTEMPTS: u64 = 12;
        let attempt =
            scenario.network.delay.longest().times(4) + scenario.disks.sync.longest().times(3);
        let beats = self.session_terms(scenario).beat.times(MAX_ATTEMPTS);
        clock_error(scenario).longest_real_time(beats)
            + attempt.times(MAX_ATTEMPTS)
            + attempt.times(self.full_windows(load, scenario))
    }

    /// Returns the time that a request may wait in the backlog while a node is sick. The log keeps a sick leader that gets each
    /// window chosen within its patience.
    pub(super) fn backlog_bound(&self, load: &Users, scenario: &Scenario) -> Span {
        self.log.patience_of_leader(scenario).times(self.full_windows(load, scenario))
    }

    /// Returns the highest number of times that the log's window fills before a request.
    fn full_windows(&self, load: &Users, scenario: &Scenario) -> u64 {
        self.longest_backlog(load, scenario) / self.log.window.max(1)
    }

    /// Returns the highest number of changes that may reach the log before a request: one for each client and each of
    /// its roles, three for each role in use, one expiry for each node, and a renewal after each of these.
    fn longest_backlog(&self, load: &Users, scenario: &Scenario) -> u64 {
        let nodes = u64::from(scenario.cluster.nodes);
        let clients = nodes * self.client_parts(scenario).count() as u64;
        let roles = u64::from(load.roles);
        let session = self.session_terms(scenario).session;
        let roles_of_client = load.roles_of_client(session.times(2), scenario).min(roles);
        let requests = clients * roles_of_client;
        2 * (requests + 3 * requests.min(roles) + nodes)
    }
}

/// Returns the largest error of a clock's rate.
pub(super) fn clock_error(scenario: &Scenario) -> Ppm {
    Ppm(scenario.clocks.rate_ppm.min(500_000))
}

/// Chooses the settings of a seed at random.
///
/// `session` keeps its default, which is close to the shortest one allowed. Longer sessions make every bound longer, so
/// that fewer runs reach it. The swarm with mixed settings has them.
pub(super) fn vary(variation: &mut RandomSettings) {
    // A program that contains the service needs no other process on its node, so clusters of such nodes are larger.
    let has_library = variation.given_setting("library").is_some_and(|library| *library == true);
    // Small clusters are more likely, because their runs find more bugs per CPU-second.
    variation.nodes(if has_library {
        &[3, 3, 3, 3, 3, 3, 5, 5, 7, 9]
    } else {
        &[3, 3, 3, 4, 4, 5]
    });
    // Large errors are more likely, because small ones leave no time in which a missing margin shows.
    let rate = variation.clock_rate(&[1_000, 20_000, 100_000, 100_000]);
    vary_log(variation, "log.", rate);
    variation.setting("beat", &[None, None, Some("50ms"), Some("400ms")]);
    variation.setting("homes", &[None, Some("1s"), Some("5s")]);
    if variation.tests_load() {
        // After an outage, the table lacks many wishes at once.
        variation.workload("roles", &[30, 200]);
        variation.workload("users", &[20, 60]);
        variation.workload("pause", &["5s"]);
        variation.workload("leaves", &["0%"]);
        variation.workload("periods", &["0%"]);
        variation.workload("watchers", &[0]);
    }
    variation.workload("roles", &[1, 3, 8]);
    variation.workload("moves", &["0%", "0%", "2%", "10%"]);
    variation.workload("priorities", &[1, 3]);
    // Several users and watchers of one process often wait for the same event.
    variation.workload("users", &[1, 2, 4]);
    variation.workload("watchers", &[0, 1, 3]);
    variation.workload("leaves", &["0%", "5%", "30%"]);
    variation.workload("periods", &["0%", "0%", "50%", "100%"]);
    variation.workload("period", &["100ms", "1s", "5s"]);
}

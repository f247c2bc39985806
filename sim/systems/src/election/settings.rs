//! The settings of a scenario, and the bounds that follow.
//!
//! Nodes may differ in the length of their periods and in their bound on clock rates. All nodes must have the same
//! substrate.

use crate::disk_paxos::DiskPaxosSettings;
use interregnum_core::election::Terms;
use interregnum_paxos::PaxosSettings;
use interregnum_paxos::layered::with_slow_log;
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::{Delay, Duration, Scenario, decode_settings};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The settings of the election.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct ElectionSettings {
    /// The protocol that agrees on the owner of each period.
    pub substrate: Substrate,
    /// The time for which all other nodes wait once they know of a period.
    pub grant: Duration,
    /// The longest time between two checks of a candidate: it asks for the next period, or looks for a newer one. The
    /// shortest is half of it. By default, it is a quarter of the time for which the node may lead.
    pub check_every: Option<Duration>,
    /// The assumed limit, in parts per million, on how far any clock's rate is from real time.
    #[schemars(range(max = 500_000))]
    pub clock_rate_bound_ppm: u32,
    /// The number of shared disks if the substrate is `disk-paxos`. By default 3. They are the nodes after those of the
    /// cluster.
    #[schemars(range(min = 1, max = 127))]
    pub disks: Option<u8>,
}

/// The substrate of the election.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Substrate {
    /// A storage register.
    #[default]
    Register,
    /// A replicated log.
    Paxos,
    /// Shared disks.
    DiskPaxos,
}

impl Default for ElectionSettings {
    fn default() -> Self {
        Self {
            substrate: Substrate::Register,
            grant: Duration(Span::secs(3)),
            check_every: None,
            clock_rate_bound_ppm: 1_000,
            disks: None,
        }
    }
}

impl ElectionSettings {
    /// Returns the terms of a period.
    #[must_use]
    pub(crate) const fn terms(&self) -> Terms {
        Terms { grant: self.grant.0, rate: Ppm(self.clock_rate_bound_ppm) }
    }

    /// Returns the time between two checks of a candidate with these terms. A leader asks several times while it holds
    /// a period.
    pub(super) fn request_interval(&self, terms: Terms) -> Window {
        let longest = self.check_every.map_or(terms.hold().mul_div_floor(1, 4), |every| every.0);
        Window { min: longest.mul_div_ceil(1, 2), max: longest }
    }

    pub(super) fn disk_paxos_settings(&self) -> DiskPaxosSettings {
        let defaults = DiskPaxosSettings::default();
        DiskPaxosSettings { disks: self.disks.unwrap_or(defaults.disks), ..defaults }
    }

    /// Checks that all nodes have the same substrate, if some have their own settings.
    fn check_shared(&self, scenario: &Scenario) -> Result<(), Vec<Mistake>> {
        if scenario.node_settings.is_empty() {
            return Ok(());
        }
        let common: Self = decode_settings("settings", &scenario.settings)?;
        let (path, message) = if self.substrate != common.substrate {
            ("settings.substrate", "all nodes must use the same substrate")
        } else if self.disk_paxos_settings().disks != common.disk_paxos_settings().disks {
            ("settings.disks", "all nodes must use the same shared disks")
        } else {
            return Ok(());
        };
        Err(vec![Mistake::new(path, message).with_help("change it in `settings`")])
    }

    /// Checks that clocks stay within the bound, that shared disks are given only for `disk-paxos`, and that nodes
    /// differ only where they may.
    pub(super) fn check(&self, scenario: &Scenario) -> Result<(), Vec<Mistake>> {
        self.check_shared(scenario)?;
        if self.disks.is_some() && self.substrate != Substrate::DiskPaxos {
            let summary = "this substrate has no shared disks";
            let help = "leave it out, or make the substrate `disk-paxos`";
            return Err(vec![Mistake::new("settings.disks", summary).with_help(help)]);
        }
        let fastest = self.fastest_decision(scenario);
        let hold = self.terms().hold();
        if hold <= fastest {
            let summary = format!(
                "a period may be used for {hold}, but a decision takes at least {fastest}: no node would ever lead"
            );
            let help = "make it several times as long";
            return Err(vec![Mistake::new("settings.grant", summary).with_help(help)]);
        }
        let assumed_ppm = self.clock_rate_bound_ppm;
        let rate_ppm = scenario.clocks.rate_ppm;
        if assumed_ppm >= rate_ppm {
            return Ok(());
        }
        let summary = format!(
            "the election assumes clock rates within {assumed_ppm} ppm, but the scenario allows {rate_ppm} ppm"
        );
        let help = format!("make it at least `clocks.rate_ppm`, {rate_ppm}");
        Err(vec![Mistake::new("settings.clock_rate_bound_ppm", summary).with_help(help)])
    }

    /// Returns the least time that the substrate needs for a decision: the number of successive messages, each with the
    /// shortest delay.
    fn fastest_decision(&self, scenario: &Scenario) -> Span {
        let messages = match self.substrate {
            Substrate::Register | Substrate::Paxos if scenario.cluster.nodes == 1 => 0,
            Substrate::Paxos => 2,
            Substrate::Register | Substrate::DiskPaxos => 4,
        };
        scenario.network.delay.min.0.times(messages)
    }

    /// Returns the setting that is too short for the scenario's network and disks, if there is one.
    pub(super) fn unworkable(&self, scenario: &Scenario) -> Option<Mistake> {
        let terms = self.terms();
        let needed = self.shortest_useful_hold(scenario);
        if terms.hold() < needed {
            let summary = format!(
                "a period may be used for {} after the request, but a node needs about {needed} to get it and to \
                 serve a client",
                terms.hold()
            );
            let help = format!("make it several times as long as {needed}");
            return Some(Mistake::new("settings.grant", summary).with_help(help));
        }
        let check_every = self.request_interval(terms).max;
        if self.contention(scenario) <= MAX_CONTENTION {
            return None;
        }
        let summary = format!(
            "{} candidates ask at least every {check_every}, and a request to the register takes about {}: they keep \
             aborting each other's requests",
            scenario.cluster.nodes,
            average_phase(scenario).times(2)
        );
        let path =
            if self.check_every.is_some() { "settings.check_every" } else { "settings.grant" };
        Some(Mistake::new(path, summary).with_help("make it several times as long"))
    }

    /// Extends a promise by the time of twenty slow decisions, in which timeouts grow and candidates get out of each other's way.
    pub(super) fn slow_service(
        &self,
        mut promise: SlowService,
        scenario: &Scenario,
        slowness: &Slowness,
    ) -> SlowService {
        let slow = slowness.applied_to(scenario);
        let decision = self.shortest_useful_hold(&slow);
        promise.within = promise.within + decision.times(20) + self.grant.0.times(10);
        // A client must also find the leader, and the resource must store the period before it accepts an act.
        let needed = decision + slow.network.delay.mean.0.times(2) + slow.disks.sync.mean.0;
        promise = promise.needs_lease("settings.grant", self.terms().hold(), needed);
        let nodes = u64::from(scenario.cluster.nodes);
        promise =
            promise.needs_capacity(slowness, 3 * nodes, self.request_interval(self.terms()).min);
        if self.substrate == Substrate::Paxos {
            promise = with_slow_log(promise, &PaxosSettings::default(), scenario, slowness);
        }
        promise
    }

    /// Returns the time that a period must last, so that a part of it is usually left after its decision. A decision
    /// takes 4 messages and 4 syncs on a register, 2 and 1 at the leader of a log, and 16 and 5 on shared disks.
    fn shortest_useful_hold(&self, scenario: &Scenario) -> Span {
        let (messages, syncs) = match self.substrate {
            Substrate::Register => (6, 6),
            Substrate::Paxos => (4, 2),
            Substrate::DiskPaxos => (18, 6),
        };
        let is_alone = scenario.cluster.nodes == 1 && self.substrate != Substrate::DiskPaxos;
        // Each step waits for the slowest of several messages or syncs.
        let slow = |delay: &Delay| delay.mean.0 + spread(delay).mul_div_ceil(1, 2);
        let real_time = slow(&scenario.network.delay).times(if is_alone { 0 } else { messages })
            + slow(&scenario.disks.sync).times(syncs);
        Ppm(scenario.clocks.rate_ppm.min(500_000)).longest_real_time(real_time)
    }

    /// Returns n such that about one of 2^n requests succeeds while all candidates ask.
    ///
    /// A register has no leader: a request fails if another one begins during its first phase. Until the candidates back
    /// off, only the random parts of the checks, delays and syncs keep them apart. The factors are fitted to runs of 2 to 9
    /// nodes.
    fn contention(&self, scenario: &Scenario) -> u64 {
        if self.substrate != Substrate::Register || scenario.cluster.nodes == 1 {
            return 0;
        }
        let spread = spread(&scenario.network.delay) + spread(&scenario.disks.sync);
        let random_time = self.request_interval(self.terms()).max + spread.times(8);
        let nodes = u64::from(scenario.cluster.nodes);
        let contested_time = average_phase(scenario).mul_div_floor(13 * nodes, 3);
        contested_time.as_nanos().div_ceil(random_time.as_nanos().max(1))
    }

    /// Returns the time within which a request succeeds although candidates abort each other's requests: 30 times the
    /// average.
    fn contention_bound(&self, scenario: &Scenario) -> Span {
        let contention = self.contention(scenario);
        if !(1..=MAX_CONTENTION).contains(&contention) {
            return Span::ZERO;
        }
        let phases = average_phase(scenario).times(2);
        phases.mul_div_ceil(30 << contention, u64::from(scenario.cluster.nodes))
    }

    /// Returns the longest real time for which a node waits for the end of a period.
    pub(super) fn longest_real_grant(&self, scenario: &Scenario) -> Span {
        Ppm(scenario.clocks.rate_ppm.min(500_000)).longest_real_time(self.grant.0)
    }

    /// Returns true if a leader always gets the next period before its own is over, provided that a decision takes at
    /// most `decision`. The time for which a node may lead counts from its first request. It includes the decision of
    /// its own period and that of the next one.
    pub(super) fn can_renew(&self, scenario: &Scenario, decision: Span) -> bool {
        let clock_error = Ppm(scenario.clocks.rate_ppm.min(500_000));
        let two_decisions = clock_error.longest_real_time(decision.times(2));
        self.request_interval(self.terms()).max + two_decisions < self.terms().hold()
    }

    /// Returns the time after the faults within which a node must lead. `three_decisions` is the time that the
    /// substrate needs for three decisions. The formula of `V11` explains the sum.
    pub(super) fn leader_bound(&self, scenario: &Scenario, three_decisions: Span) -> Span {
        let clock_error = Ppm(scenario.clocks.rate_ppm.min(500_000));
        let longest_interval = self.request_interval(self.terms()).max;
        let two_periods = (self.grant.0 + longest_interval).times(2);
        clock_error.longest_real_time(two_periods)
            + three_decisions.max(self.contention_bound(scenario))
    }
}

/// The highest contention at which candidates still get a period from a register.
const MAX_CONTENTION: u64 = 8;

/// Returns the average time of one of the two phases of a request to a register: a round trip, two syncs, and half a
/// sync of another request that is in the way.
fn average_phase(scenario: &Scenario) -> Span {
    scenario.network.delay.mean.0.times(2) + scenario.disks.sync.mean.0.mul_div_ceil(5, 2)
}

/// Returns the usual distance of a delay from its mean.
fn spread(delay: &Delay) -> Span {
    (delay.mean.0 - delay.min.0).min(delay.longest() - delay.mean.0)
}

/// Chooses the settings of a seed at random.
pub(super) fn vary(variation: &mut RandomSettings) {
    variation.nodes(&[3, 3, 3, 3, 4, 5, 5]);
    // Large errors are more likely, because small ones leave no time in which a missing margin shows.
    let rate = variation.clock_rate(&[1_000, 20_000, 100_000, 100_000]);
    variation.setting("clock_rate_bound_ppm", &[rate]);
    variation.setting("grant", &["1500ms", "4s"]);
    // Candidates that check often do so while their disks are busy and while they start. But their runs take three
    // times as long.
    variation
        .setting("check_every", &[None, None, None, Some("10ms"), Some("100ms"), Some("100ms")]);
    if variation.tests_load() {
        variation.workload("clients", &[12]);
        variation.workload("rate", &[10, 30, 50]);
    }
    variation.workload("clients", &[2, 8]);
    variation.workload("staying", &[0, 0, 1]);
    variation.workload("pause", &["10ms", "100ms"]);
    variation.changing_setting("grant", &["1500ms", "4s"]);
}

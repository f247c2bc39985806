//! The settings of a scenario, and the bounds that follow.
//!
//! Nodes may differ in the length of their periods and in their bound on clock rates. All nodes must have the same
//! substrate.

use interregnum_core::election::Terms;
use interregnum_core::{Ppm, Span, Window};
use interregnum_disk_paxos::DiskPaxosSettings;
use interregnum_sim::scenario::{Duration, Mistake, Scenario, decode_settings};
use interregnum_sim::system::RandomSettings;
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
    pub const fn terms(&self) -> Terms {
        Terms { grant: self.grant.0, rate: Ppm(self.clock_rate_bound_ppm) }
    }

    /// Returns the time between two checks of a candidate with these terms. A leader asks several times while it holds
    /// a period.
    pub(super) fn request_interval(&self, terms: Terms) -> Window {
        let longest = self.check_every.map_or(terms.hold().mul_div_floor(1, 4), |every| every.0);
        Window { min: longest.mul_div_ceil(1, 2), max: longest }
    }

    /// Returns the settings of Disk Paxos, for that substrate.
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
        let (assumed_ppm, rate_ppm) = (self.clock_rate_bound_ppm, scenario.clocks.rate_ppm);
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
        clock_error.longest_real_time(two_periods) + three_decisions
    }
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
    variation.workload("clients", &[2, 8]);
    variation.workload("staying", &[0, 0, 1]);
    variation.workload("pause", &["10ms", "100ms"]);
    variation.changing_setting("grant", &["1500ms", "4s"]);
}

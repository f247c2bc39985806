//! The settings of a scenario, the configurations made from them, and the bounds that follow.

use interregnum_core::leadership::{self, ProcessLayout, Terms};
use interregnum_core::paxos::CorrectRules;
use interregnum_core::recovery::{Config, ConfigError, LossPolicy, Rules, Settings};
use interregnum_paxos::layered::{time_for_two_renewals, vary_log, with_slow_log};
use interregnum_paxos::{Heartbeat, PaxosSettings, stack};
use interregnum_sim::prelude::*;
use interregnum_sim::scenario::{Cluster, Delay, Duration, Scenario};
use interregnum_sim::system::extra_setting::{ExtraSetting, SettingValues};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The way in which a job goes on after it has lost a node.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum OnLoss {
    /// A spare takes over its rank. Without a spare, the job waits for the node.
    #[default]
    Spares,
    /// A spare takes over its rank. Without a spare, the remaining nodes share its ranks until it returns.
    Shrink,
    /// The job waits for the node.
    Wait,
}

impl From<OnLoss> for LossPolicy {
    fn from(on_loss: OnLoss) -> Self {
        match on_loss {
            OnLoss::Spares => Self::Spares,
            OnLoss::Shrink => Self::Shrink,
            OnLoss::Wait => Self::Wait,
        }
    }
}

/// Settings of the job and of its fault management.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct RecoverySettings {
    /// The number of ranks of the job. Each has a node of its own, unless the job has shrunk. Other nodes are spares.
    /// By default a quarter of the nodes are spares, but at least one.
    pub ranks: Option<u8>,
    /// The way in which the job goes on after it has lost a node. It needs at least two nodes in any case.
    pub on_loss: OnLoss,
    /// The number of nodes that keep the replicated log. They are the first ones. By default five, or all nodes if there are
    /// fewer. Up to 15 are used if the log then survives the loss of any of `cluster.groups` that has a minority of the nodes.
    pub keepers: Option<u8>,
    /// If true, the services elect the one that directs the recovery: it leads the role "fault management". Otherwise,
    /// the service on the leader of the log directs it.
    pub elects_director: bool,
    /// The settings of the log. By default, its rounds last at least as long as `beat`, if that is a second or more.
    pub log: PaxosSettings,
    /// The average time that one rank computes for a step. A step waits for its slowest rank, so it takes longer: with 8 ranks
    /// and the default `step_spread`, a `step` of 60s takes 83s.
    pub step: Duration,
    /// The number of steps from one checkpoint to the next.
    #[schemars(range(min = 1, max = 1_000_000_000_000_000_u64))]
    pub checkpoint_every: u64,
    /// The time for which all programs stop to save a checkpoint.
    pub checkpoint_takes: Duration,
    /// The time that they need to restore one. By default, it is `checkpoint_takes`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub restore_takes: Option<Duration>,
    /// The time that the processes of a node need to start, in each epoch.
    pub start_takes: Duration,
    /// The number of steps in a task. Each task has a result.
    #[schemars(range(min = 1, max = 1_000_000_000_000_000_u64))]
    pub task: u64,
    /// The time between two heartbeats of a node. By default a little longer than a message takes.
    pub beat: Option<Duration>,
    /// The number of a node's successors in the ring that get its heartbeats. The keepers get them, too.
    #[schemars(range(min = 1, max = 127))]
    pub watchers: u8,
    /// The most children of a node in the tree through which the ranks exchange their work.
    #[schemars(range(min = 1, max = 127))]
    pub fanout: u8,
}

impl Default for RecoverySettings {
    fn default() -> Self {
        Self {
            ranks: None,
            on_loss: OnLoss::default(),
            keepers: None,
            elects_director: false,
            // The table of epochs is small, so frequent snapshots are cheap.
            log: PaxosSettings { snapshot_every: 50, retained: 20, ..PaxosSettings::default() },
            step: Duration(Span::millis(10)),
            checkpoint_every: 10,
            checkpoint_takes: Duration(Span::ZERO),
            restore_takes: None,
            start_takes: Duration(Span::ZERO),
            task: 25,
            beat: None,
            watchers: 3,
            fanout: 8,
        }
    }
}

pub(super) const STEP_SPREAD: ExtraSetting = ExtraSetting {
    name: "step_spread",
    about: "The most by which the time of a rank's step differs from `step`. Each rank draws its time anew for each step.",
    values: SettingValues::Words(&["50%", "40%", "30%", "20%", "10%", "5%", "2%", "1%", "0%"]),
};

/// The number of epochs that may fail after the faults. The faults interrupt one, and one contains a node that turns
/// out to be unusable. Two leave out the wrong one of two nodes. Two more fail because a node is left out only after
/// its second failure.
const MAX_FAILED_EPOCHS: u64 = 6;

/// The number of epochs whose slow round trips the limit under slowness allows for. That limit also has a whole election of the
/// log, which is seldom needed together with further epochs.
const MAX_SLOW_EPOCHS: u64 = 1;
/// The number of further epochs that may fail because the job tries to use a node again that cannot reach the others.
const MAX_FAILED_GROWTH: u64 = 4;

impl RecoverySettings {
    /// Returns the number of ranks of the job.
    #[must_use]
    pub(crate) fn rank_count(&self, scenario: &Scenario) -> u8 {
        let nodes = scenario.cluster.nodes;
        self.ranks.unwrap_or_else(|| nodes.saturating_sub((nodes / 4).max(1)).max(2))
    }

    /// Returns the number of nodes that keep the log.
    #[must_use]
    pub(crate) fn keeper_count(&self, scenario: &Scenario) -> u8 {
        let Cluster { nodes, groups, .. } = &scenario.cluster;
        let survives_each_group = |count: &u8| {
            let mut minorities =
                groups.values().filter(|group| group.len() * 2 < usize::from(*nodes));
            minorities.all(|group| {
                group.iter().filter(|node| *node < count).count() * 2 < usize::from(*count)
            })
        };
        let default = || (5..=15.min(*nodes)).find(survives_each_group).unwrap_or(5);
        self.keepers.unwrap_or_else(default).min(*nodes)
    }

    /// Returns the same scenario with only the nodes that keep the log.
    #[must_use]
    pub(crate) fn log_scenario(&self, scenario: &Scenario) -> Scenario {
        let mut scenario = scenario.clone();
        scenario.cluster.nodes = self.keeper_count(&scenario);
        scenario
    }

    /// Returns the settings of the log. A job with rare heartbeats gains nothing from a log with frequent ones.
    pub(super) fn log_settings(&self, scenario: &Scenario) -> PaxosSettings {
        let mut log = self.log.clone();
        if let Some(beat) = self.beat.filter(|beat| beat.0 >= Span::secs(1))
            && log.heartbeat.is_none()
            && beat.0 > log.heartbeat_range(scenario).min
        {
            log.heartbeat = Some(Heartbeat { min: beat, max: Duration(beat.0.mul_div_ceil(3, 2)) });
        }
        log
    }

    /// Returns the highest number of ranks on a node.
    fn highest_share(&self, scenario: &Scenario) -> u64 {
        match self.on_loss {
            OnLoss::Spares | OnLoss::Wait => 1,
            // At least two nodes share the ranks.
            OnLoss::Shrink => u64::from(self.rank_count(scenario).div_ceil(2)),
        }
    }

    /// Returns the number of messages in a row that a step needs: up the tree of the working nodes, and down again.
    pub(super) fn messages_in_row(&self, scenario: &Scenario) -> u64 {
        let mut last = self.rank_count(scenario).saturating_sub(1);
        let mut depth = 0;
        while last > 0 {
            last = (last - 1) / self.fanout.max(1);
            depth += 1;
        }
        2 * depth
    }

    fn step_window(&self, scenario: &Scenario) -> Window {
        let percent = STEP_SPREAD.word_in(scenario).trim_end_matches('%').parse().unwrap_or(0);
        let step = self.step.0;
        Window {
            min: step.mul_div_floor(100 - percent, 100),
            max: step.mul_div_floor(100 + percent, 100),
        }
    }

    /// Returns settings with the same steps, but without checkpoints and with few heartbeats.
    pub(super) fn without_checkpoints(&self, scenario: &Scenario) -> Self {
        Self {
            elects_director: false,
            log: Self::default().log,
            checkpoint_every: 1_000_000,
            checkpoint_takes: Duration(Span::ZERO),
            start_takes: Duration(Span::ZERO),
            task: 1_000_000,
            beat: Some(Duration(self.core_settings(scenario).beat.max(self.step.0.times(10)))),
            ..self.clone()
        }
    }

    /// Returns the longest time of a step with its checkpoint, in a job that has shrunk as far as it can.
    pub(crate) fn longest_step(&self, scenario: &Scenario) -> Span {
        let computing_time = self.step_window(scenario).max.times(self.highest_share(scenario));
        let messages = scenario.network.delay.longest().times(self.messages_in_row(scenario));
        computing_time + self.checkpoint_takes.0 + messages
    }

    /// Returns the settings of a node. `patience` must cover the longest wait for another node: it hears of an epoch
    /// with the next heartbeat, writes the roster and answers, or it computes a step and makes a checkpoint durable.
    /// The factor four allows for lost messages. The other node may still be in the previous step, so two steps count.
    /// `recovery` allows for four such waits in a row before an epoch runs, and for the ways through the tree.
    pub(crate) fn core_settings(&self, scenario: &Scenario) -> Settings {
        let delay = scenario.network.delay.longest();
        let sync = scenario.disks.sync.longest();
        let beat = self.beat.map_or(delay.max(Span::millis(50)), |beat| beat.0);
        let work = self.step_window(scenario);
        let saving = self.checkpoint_takes.0;
        let restoring = self.restore_takes.map_or(saving, |time| time.0);
        let starting = self.start_takes.0;
        let longest_step = work.max.times(self.highest_share(scenario)) + saving.max(restoring);
        // The node that waits may have the fastest clock, and the other one the slowest.
        let clock_error = Ppm(scenario.clocks.rate_ppm.min(500_000));
        let step_wait = longest_step.times(2).max(clock_error.shortest_grant(longest_step));
        let answer_wait = (beat + delay.times(2) + sync.times(2)).times(4);
        let patience = answer_wait + step_wait.max(starting);
        let fast_delay = delay.mul_div_ceil(1_000_000 + u64::from(clock_error.0), 1_000_000);
        // Four heartbeats may be lost.
        let suspect = (beat.times(5) + delay).max(clock_error.shortest_grant(beat) + fast_delay);
        let silence = answer_wait.max(suspect.times(2)) + clock_error.shortest_grant(starting);
        Settings {
            nodes: scenario.cluster.nodes,
            ranks: self.rank_count(scenario),
            keepers: self.keeper_count(scenario),
            interval: self.checkpoint_every,
            task: self.task,
            work,
            saving,
            restoring,
            starting,
            watchers: self.watchers,
            fanout: self.fanout,
            beat,
            suspect,
            silence: silence.min(patience),
            patience,
            recovery: patience.times(4) + delay.times(2 * self.messages_in_row(scenario)),
        }
    }

    /// Returns the average time from a node's crash to the first accusation by another node. Heartbeats come every
    /// `beat`, so the last one is `beat / 2` old on average when the node crashes. Each of its `m` working watchers checks
    /// once per `beat`, so the first check comes `beat / (m + 1)` after the timeout.
    pub(super) fn average_until_accused(&self, scenario: &Scenario) -> Span {
        let Settings { beat, suspect, ranks, watchers, keepers, .. } = self.core_settings(scenario);
        let count = u64::from(ranks).min(u64::from(watchers) + u64::from(keepers) + 1);
        let until_first_check = beat.mul_div_floor(1, count.max(1));
        suspect + scenario.network.delay.mean.0 + until_first_check - beat.mul_div_floor(1, 2)
    }

    /// Returns the configuration of one node.
    ///
    /// # Errors
    /// Returns the mistakes found, each with its JSON path.
    pub(super) fn config<R: Rules>(
        &self,
        rules: R,
        me: NodeId,
        scenario: &Scenario,
    ) -> Result<Config<R>, Vec<Mistake>> {
        let settings = self.core_settings(scenario);
        let is_keeper = me.0 < settings.keepers;
        let log = is_keeper
            .then(|| {
                self.log_settings(scenario).config(CorrectRules, me, &self.log_scenario(scenario))
            })
            .transpose();
        let log = log.map_err(|mistakes| {
            mistakes.into_iter().map(stack::with_log_path).collect::<Vec<_>>()
        })?;
        let director_log = if self.elects_director { log.clone() } else { None };
        let roles = director_log.map(|log| leadership::Config {
            rules: leadership::CorrectRules,
            log,
            terms: self.director_terms(scenario),
            form: ProcessLayout::LibraryAndStore,
            homes: None,
        });
        let fastest_rate = 1_000_000 + u64::from(scenario.clocks.rate_ppm);
        let usual = |delay: &Delay| delay.longest().mul_div_ceil(fastest_rate, 1_000_000);
        let config = Config::new(rules, me, settings, log)
            .map_err(|error| vec![Mistake::new(setting_path(error, self.task), error.to_string())])?
            .with_loss_policy(self.on_loss.into())
            .with_groups(all_groups(scenario))
            .with_usual_delays(usual(&scenario.network.delay), usual(&scenario.disks.sync))
            .with_mean_delay(scenario.network.delay.mean.0)
            .with_library_process();
        Ok(match roles {
            Some(roles) => config.with_roles(roles),
            None => config,
        })
    }

    /// Returns a warning for a task, and for the steps between two checkpoints, if they take more than a day.
    pub(super) fn endless_waits(&self, scenario: &Scenario) -> impl Iterator<Item = Mistake> {
        const DAY: Span = Span::secs(24 * 60 * 60);
        let step = self.step.0 + scenario.network.delay.mean.0;
        let waits = [
            ("settings.task", "a task", self.task),
            ("settings.checkpoint_every", "the way to the next checkpoint", self.checkpoint_every),
        ];
        let waits = waits.into_iter().filter(move |(.., steps)| step.times(*steps) > DAY);
        waits.map(move |(path, what, steps)| {
            let message = format!(
                "with {steps} steps of about {step}, {what} takes more than a day; the run does not end before the \
                 next result, which needs a task and a checkpoint"
            );
            let most_steps = (DAY.as_nanos() / step.as_nanos()).max(1);
            let help = format!("make it far less than {most_steps}, or `settings.step` shorter");
            Mistake::new(path, message).with_help(help)
        })
    }

    /// Returns the longest time for which a log has no leader, if there are no other faults.
    fn log_election(&self, scenario: &Scenario) -> Span {
        stack::bounds(&self.log_settings(scenario), &self.log_scenario(scenario)).leader
    }

    /// Returns the timing of the sessions in which a director is elected. A session lasts twice as long as the election
    /// of a new leader of the log, because it cannot be renewed meanwhile.
    fn director_terms(&self, scenario: &Scenario) -> Terms {
        let session = self.log_election(scenario).times(2);
        let rate = Ppm(self.log.clock_rate_bound_ppm.max(scenario.clocks.rate_ppm).min(500_000));
        Terms { session, rate, beat: session.mul_div_floor(1, 20).max(Span::nanos(1)) }
    }

    /// Returns the longest time until there is a director, once there is a leader of the log: the old session expires,
    /// and the requests for a session and for the role take up to twelve attempts each.
    fn director_bound(&self, scenario: &Scenario) -> Span {
        if !self.elects_director {
            return Span::ZERO;
        }
        let Terms { session, beat, .. } = self.director_terms(scenario);
        let attempt =
            scenario.network.delay.longest().times(4) + scenario.disks.sync.longest().times(3);
        let clock_error = Ppm(scenario.clocks.rate_ppm.min(500_000));
        self.log_election(scenario)
            + clock_error.longest_real_time(session.times(3) + beat.times(24))
            + attempt.times(24)
    }

    /// Returns the longest time for which a rank waits for the others in a step.
    pub(super) fn patience(&self, scenario: &Scenario) -> Span {
        let clock_error = Ppm(scenario.clocks.rate_ppm.min(500_000));
        clock_error.longest_real_time(self.core_settings(scenario).patience)
    }

    /// Returns the longest time from a lost message or a fault to the accusation that it causes.
    pub(super) fn longest_until_accused(&self, scenario: &Scenario) -> Span {
        let Settings { beat, suspect, patience, .. } = self.core_settings(scenario);
        Ppm(scenario.clocks.rate_ppm.min(500_000)).longest_real_time(suspect + patience + beat)
    }

    /// Returns the longest time until a service notices that a node has stopped. Outages of that node's links may have made its
    /// timeout four times as long.
    pub(super) fn detection_bound(&self, scenario: &Scenario) -> Span {
        let Settings { beat, suspect, .. } = self.core_settings(scenario);
        let clock_error = Ppm(scenario.clocks.rate_ppm.min(500_000));
        let round_trip = scenario.network.delay.longest().times(2);
        // A service may have measured a normal lag, and its clock may be fast.
        let lag = (round_trip + scenario.disks.sync.longest()).times(2);
        clock_error.longest_real_time((suspect + lag).times(4) + beat.times(2)) + round_trip
    }

    /// Returns the longest time for which a service keeps the timeouts that slowness has lengthened.
    pub(super) fn memory_of_delays(&self, scenario: &Scenario) -> Span {
        let clock_error = Ppm(scenario.clocks.rate_ppm.min(500_000));
        clock_error.longest_real_time(self.core_settings(scenario).beat.times(300))
    }

    /// Returns the longest time that a client waits for the next result without faults. It is the time for the steps of
    /// a task, its checkpoints, and a few heartbeats. The heartbeats bring the result to the log and to the node that
    /// the client asks.
    pub(super) fn longest_task(&self, scenario: &Scenario) -> Span {
        let Settings { beat, work, saving, interval, task, .. } = self.core_settings(scenario);
        let computing_time = work.max.times(self.highest_share(scenario));
        let messages = scenario.network.delay.mean.0.times(2 * self.messages_in_row(scenario));
        let longest_step = computing_time + messages;
        // A result waits for the next checkpoint, and two more steps show that all ranks have saved it.
        let step_count = task.saturating_add(interval).saturating_add(2);
        longest_step.times(step_count)
            + saving.times(step_count / interval.max(1) + 1)
            + beat.times(6)
    }

    /// Returns the longest first pause before a running job takes other nodes, and the longest time that it needs besides: the
    /// evidence against them expires, and a director forms the next epoch.
    pub(super) fn growth_times(&self, scenario: &Scenario) -> (Span, Span) {
        /// Three requests, one in four beats, measure the links of a node anew.
        const BEATS_OF_EVIDENCE: u64 = 3 * 4;
        let Settings { beat, recovery, interval, .. } = self.core_settings(scenario);
        let clock_error = Ppm(scenario.clocks.rate_ppm.min(500_000));
        let pause = clock_error.longest_real_time(recovery);
        let until_saved =
            self.longest_step(scenario).times(interval.saturating_add(2)) + beat.times(6);
        let measuring = beat.times(BEATS_OF_EVIDENCE);
        let expiry = clock_error.longest_real_time(until_saved.max(recovery).max(measuring));
        let saving = self.longest_step(scenario).times(2) + beat.times(6);
        (
            pause,
            expiry
                + clock_error.longest_real_time(saving)
                + self.log_election(scenario)
                + self.director_bound(scenario)
                + pause,
        )
    }

    /// Extends a promise by the slow steps until a result, and by the epochs that fail while the timeouts grow.
    pub(super) fn slow_service(
        &self,
        mut promise: SlowService,
        scenario: &Scenario,
        slowness: &Slowness,
    ) -> SlowService {
        let Settings { beat, work, saving, interval, task, .. } = self.core_settings(scenario);
        let slow = slowness.applied_to(scenario);
        let round_trip = slow.network.delay.longest().times(2) + slow.disks.sync.longest();
        let computing =
            (work.max.times(self.highest_share(scenario)) + saving).times(slowness.times.into());
        let step_count = interval.saturating_mul(3).saturating_add(task).saturating_add(3);
        let in_row = self.messages_in_row(scenario);
        let steps = (computing + slowness.message.longest().times(in_row)).times(step_count);
        let checkpoints = round_trip.times(step_count / interval.max(1));
        // An epoch needs about ten round trips until it runs. Those that fail before the lags are measured have their configured
        // timeouts, and are part of the limit without slowness.
        let slow_epochs = round_trip.times((8 + in_row) * MAX_SLOW_EPOCHS)
            + computing.times(2 * MAX_FAILED_EPOCHS);
        promise.within = promise.within + steps + checkpoints + slow_epochs;
        let log_scenario = self.log_scenario(scenario);
        if self.elects_director {
            let terms = self.director_terms(scenario);
            let two_renewals = time_for_two_renewals(&log_scenario, slowness);
            promise.within = promise.within + two_renewals.times(5);
            promise = promise.needs_lease(
                "settings.log.heartbeat",
                terms.hold(),
                two_renewals + terms.beat,
            );
        }
        // In each beat, every other node sends a heartbeat, and repeats a contribution or a request.
        let other_nodes = u64::from(scenario.cluster.nodes.saturating_sub(1));
        promise = promise.needs_capacity(slowness, 4 * other_nodes, beat);
        with_slow_log(promise, &self.log_settings(scenario), &log_scenario, slowness)
    }

    /// Returns the time after the faults within which a client must get a new result. The formula of `FL1` explains the
    /// sum.
    #[must_use]
    pub(crate) fn result_bound(&self, scenario: &Scenario) -> Span {
        let settings = self.core_settings(scenario);
        let Settings { beat, suspect, patience, recovery, .. } = settings;
        let Settings { work, saving, interval, task, .. } = settings;
        let delay = scenario.network.delay.longest();
        let sync = scenario.disks.sync.longest();
        let clock_error = Ppm(scenario.clocks.rate_ppm.min(500_000));
        // The time of an epoch that fails as late as possible.
        let failed_epoch = suspect.max(recovery) + patience + beat.times(6);
        // The job repeats two intervals and completes a task. The result waits for the next checkpoint, and two more
        // steps show that all ranks have saved it.
        let step_count = interval.saturating_mul(3).saturating_add(task).saturating_add(3);
        // Each attempt to use more nodes costs two intervals.
        let growth_count = if self.on_loss == OnLoss::Shrink { MAX_FAILED_GROWTH } else { 0 };
        let step_count = step_count.saturating_add(interval.saturating_mul(2 * growth_count));
        let failure_count = MAX_FAILED_EPOCHS + growth_count;
        let save_count = step_count / interval.max(1) + 1;
        // A step waits for the slowest of its messages. It also waits until the previous checkpoint is on two disks.
        let message = slowest_of_step(&scenario.network.delay);
        let messages =
            beat.max(message).times(self.messages_in_row(scenario) / 2).max(message.times(2));
        let write = slowest_of_step(&scenario.disks.sync);
        let longest_step = work.max.times(self.highest_share(scenario)) + messages;
        let longest_step =
            longest_step.max((message.times(2) + write).mul_div_ceil(1, interval.max(1)));
        let working_time = longest_step.times(step_count) + saving.times(save_count);
        self.log_election(scenario)
            + self.director_bound(scenario)
            + clock_error.longest_real_time(failed_epoch.times(failure_count) + working_time)
            // An accusation and a new epoch are two entries in the log. Each takes up to four messages and three syncs.
            + (delay.times(8) + sync.times(6)).times(failure_count)
    }
}

pub(super) fn all_groups(scenario: &Scenario) -> Vec<NodeSet> {
    let groups = scenario.cluster.groups.values();
    groups.map(|nodes| nodes.iter().copied().map(NodeId).collect()).collect()
}

/// Returns a limit for the slowest message or sync of a step, on average over many steps. The longest of 63 random
/// delays is less than five times their mean.
fn slowest_of_step(delay: &Delay) -> Span {
    delay.longest().min(delay.mean.0.times(5))
}

/// Chooses the settings of a seed at random. The times without heartbeats, the patience and the recovery time follow
/// from the heartbeat, the steps, the network and the disks, so they vary with them.
pub(super) fn vary(variation: &mut RandomSettings) {
    let nodes = variation.nodes(RandomSettings::NODE_COUNTS);
    let rate = variation.clock_rate(&[1_000, 20_000, 100_000]);
    variation.setting("step", &["2ms", "10ms", "40ms"]);
    variation.setting("checkpoint_every", &[2, 5, 20]);
    variation.setting("task", &[3, 10, 30]);
    variation.workload("clients", &[1, 3]);
    variation.workload("pause", &["5ms", "20ms", "300ms"]);
    variation.setting("on_loss", &["spares", "spares", "shrink", "wait"]);
    // In the calm phase up to three nodes may stay lost, if the job can go on without them. So there is always a spare
    // for at least one. But a job shrinks only if it lacks spares.
    let shrinks = variation.given_setting("on_loss").is_some_and(|on_loss| *on_loss == "shrink");
    let rank_counts = if shrinks { vec![nodes - 1, nodes, nodes] } else { (2..nodes).collect() };
    variation.setting("ranks", &rank_counts);
    variation.setting("keepers", &[3, 5]);
    // The longest save takes several heartbeats.
    variation.setting("checkpoint_takes", &["0ms", "20ms", "250ms"]);
    variation.setting("beat", &[Value::Null, json!("20ms"), json!("100ms")]);
    variation.setting("restore_takes", &[None, None, Some("0ms"), Some("100ms")]);
    variation.setting("start_takes", &["0ms", "0ms", "0ms", "150ms"]);
    // Narrow rings and trees let small clusters test the ways of large ones.
    variation.setting("watchers", &[1, 2, 3]);
    variation.setting("fanout", &[1, 2, 8]);
    vary_log(variation, "log.", rate);
    // The election doubles the cost of a run.
    variation.setting("elects_director", &[false, false, false, true]);
}

/// Returns the path of the setting that causes this error.
const fn setting_path(error: ConfigError, task: u64) -> &'static str {
    match error {
        ConfigError::Ranks => "settings.ranks",
        ConfigError::Keepers => "settings.keepers",
        ConfigError::Watchers => "settings.watchers",
        ConfigError::Fanout => "settings.fanout",
        ConfigError::Steps if task == 0 => "settings.task",
        ConfigError::Steps => "settings.checkpoint_every",
        ConfigError::Suspect | ConfigError::Patience => "settings.beat",
    }
}

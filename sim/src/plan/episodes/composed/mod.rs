//! Composes episodes for real programs from five parts, so that no combination has to be foreseen.
//!
//! | part | module |
//! | --- | --- |
//! | the moment and the victim | `aim` |
//! | the kind of fault and its length | `fault_kinds` |
//! | what follows | `sequel` |
//!
//! Some tests of elections and locks get the few faults of `contenders` instead.
//!
//! Each seed makes some kinds rare and may favour one, because faults of one kind can hide the bugs that another would reveal.

mod aim;
mod contenders;
mod fault_kinds;
mod sequel;
#[cfg(test)]
mod tests;

use super::script::Script;
use crate::cluster::rng::SeededRng;
use crate::plan::cluster_info::ClusterInfo;
use crate::plan::spread::Spread;
use crate::plan::survey::Moment;
use crate::plan::{FaultList, random_nodes};
use crate::scenario::{ChaosKind, Fault};
use crate::system::NodeKind;
use aim::Aim;
use fault_kinds::Length;
use interregnum_core::{NodeId, NodeSet, Span};

const USUAL_TIMEOUT: Span = Span::secs(1);
/// The share of runs in which only one node or one kind suffers. A restart cures a stuck process, and so hides its bug.
const SOLE_VICTIMS_PERCENT: u32 = 40;
/// The same for an application of several kinds of servers. Each kind needs its turn, while those that use it live on.
const SOLE_SERVICE_PERCENT: u32 = 60;
/// The share of runs in which syncs are slow throughout. Far more faults then meet a request that is half done.
const SLOW_DISK_PERCENT: u32 = 35;
/// The mean time between two episodes, in tenths of [`Composer::timeout`].
const BREAKS: [u64; 4] = [2, 4, 7, 12];
/// The most series of episodes that run side by side.
const MAX_SERIES: usize = 3;
/// A long run has longer breaks, so that a series has about this many episodes at most.
const MAX_EPISODES: u64 = 100;
/// Each run gets this many further kinds of faults. If the test asks for more, a run gets each with the following chance, so
/// that its servers still work at times.
const MAX_CERTAIN_KINDS: usize = 3;
const FURTHER_PERCENT: u32 = 75;

/// The ids of faults to which others refer begin here, far above those that the plan gives to the rest.
const FIRST_ID: u32 = 100_000;

/// The faults of one run so far, and the choices that hold for all of its episodes.
pub(in crate::plan) struct Composer<'s> {
    script: Script<'s>,
    /// The servers, by their kinds.
    groups: Vec<NodeSet>,
    moments: Vec<Moment>,
    /// If there are any, no fault hits another node.
    sole_victims: Option<NodeSet>,
    /// The weight of each kind of fault in this run.
    weights: Vec<(ChaosKind, u32)>,
    /// The usual timeout of a request or of a connection. It sets the pace of the episodes.
    timeout: Span,
    mean_break: Span,
    /// No episode begins before this time.
    calm_until: Span,
    next_id: u32,
}

/// One fault of an episode.
#[derive(Clone)]
struct AimedFault {
    aim: Aim,
    kind: ChaosKind,
    length: Span,
}

impl AimedFault {
    /// Returns the time after which it is probably over.
    fn end(&self) -> Span {
        self.aim.expected_wait() + self.length
    }
}

impl<'s> Composer<'s> {
    pub(in crate::plan) fn new(cluster: &'s ClusterInfo<'s>, rng: SeededRng) -> Self {
        let length = cluster.chaos_length;
        let timeout = USUAL_TIMEOUT.min(length.mul_div_floor(1, 8));
        let timeout = timeout.max(Span::micros(100));
        let mut script =
            Script { cluster, rng, longest: timeout.times(4), now: Span::ZERO, faults: Vec::new() };
        let mut groups = Vec::new();
        for nodes in &cluster.node_kinds {
            groups.push(nodes.intersection(cluster.servers));
        }
        groups.retain(|nodes| !nodes.is_empty());
        let mean_break = timeout.mul_div_floor(script.one_of(BREAKS), 10);
        Self {
            moments: aim::all_moments(cluster, &groups),
            groups,
            sole_victims: None,
            weights: fault_kinds::random_weights(&mut script),
            timeout,
            calm_until: Span::ZERO,
            next_id: FIRST_ID,
            mean_break: mean_break.max(length.mul_div_floor(1, MAX_EPISODES)),
            script,
        }
    }

    /// Returns episodes for the whole time of the faults, and their description.
    pub(in crate::plan) fn fill_run(&mut self, spread: Spread) -> (FaultList, String) {
        if let Some(description) = self.add_episodes_of_contenders(spread) {
            return (std::mem::take(&mut self.script.faults), description.to_owned());
        }
        let length = self.script.cluster.chaos_length;
        let is_application = self.groups.len() > 1;
        let sole_percent = if is_application { SOLE_SERVICE_PERCENT } else { SOLE_VICTIMS_PERCENT };
        if self.script.percent(sole_percent) {
            self.choose_sole_victims();
        }
        // One long fault takes much of a run, so a run has at most one.
        let long_percent = match self.sole_victims {
            Some(_) if is_application => 65,
            Some(_) => 55,
            None => 30,
        };
        let mut long_at = None;
        if self.script.percent(long_percent) {
            long_at = Some(self.script.rng.between(Span::ZERO, length.mul_div_floor(2, 5)));
        }
        if self.script.percent(SLOW_DISK_PERCENT) {
            let nodes = self.sole_victims.unwrap_or(self.script.cluster.servers);
            let extra = self.script.rng.log_uniform(Span::millis(8), Span::millis(64));
            self.script.add(Fault::slow_disk(aim::target_of(nodes), extra), length);
        }
        let mut count = self.add_series(long_at);
        // The other services of an application work while one is hindered.
        let side_by_side = if self.sole_victims.is_some() { 1 } else { self.groups.len() };
        for _ in 1..side_by_side.min(MAX_SERIES) {
            if self.script.percent(60) {
                count += self.add_series(None);
            }
        }
        let mut description = count.to_string();
        if let Some(nodes) = self.sole_victims {
            description += &format!(", only on {}", self.name_of(nodes));
        }
        (std::mem::take(&mut self.script.faults), description)
    }

    /// Adds one episode after another, of which the first one after `long_at` has a long fault. Returns their number.
    fn add_series(&mut self, mut long_at: Option<Span>) -> u32 {
        let mut count = 0;
        self.script.now = self.calm_until;
        self.script.wait_within(self.mean_break);
        while self.script.now < self.script.cluster.chaos_length {
            let start = self.script.now;
            let is_long = long_at.take_if(|at| *at <= start).is_some();
            let busy_time = self.add_episode(None, is_long);
            count += 1;
            self.script.now = start;
            if self.script.percent(25) {
                // The next episode meets a cluster that this one still hinders.
                self.script.wait_within(busy_time.max(Span::micros(1)));
            } else {
                self.script.wait(busy_time);
            }
            self.script.wait_within(self.mean_break.times(2));
        }
        count
    }

    /// Returns the time that the servers need to replace a silent leader.
    fn failover_time(&self) -> Span {
        let cluster = self.script.cluster;
        let time = cluster.survey.failover_time.unwrap_or(self.timeout);
        time.min(cluster.chaos_length.mul_div_floor(1, 4)).max(self.timeout.mul_div_floor(1, 4))
    }

    /// Returns episodes with the kinds that the test has added to the usual ones, unless `planned` has them already.
    pub(in crate::plan) fn add_further_kinds(mut self, planned: &[Box<Fault>]) -> FaultList {
        let cluster = self.script.cluster;
        // With few kinds, a run may have no other faults.
        let count = if cluster.suits_episodes() { 1 } else { 4 };
        let kinds = fault_kinds::further_kinds(cluster);
        let is_certain = count > 1 || kinds.len() <= MAX_CERTAIN_KINDS;
        for kind in kinds {
            if planned.iter().any(|fault| fault.is(kind))
                || (!is_certain && !self.script.percent(FURTHER_PERCENT))
            {
                continue;
            }
            let length = cluster.chaos_length - self.calm_until;
            let turn = length.mul_div_floor(3, 4 * count).max(Span::micros(1));
            for number in 0..count {
                self.script.now = self.calm_until + turn.times(number);
                self.script.wait_within(turn);
                self.add_episode(Some(kind), false);
            }
        }
        self.script.faults
    }

    /// Adds an episode that begins now. Returns the time for which it probably keeps the cluster busy.
    fn add_episode(&mut self, wanted: Option<ChaosKind>, is_long: bool) -> Span {
        let start = self.script.now;
        // A victim may be spared from the kind.
        for _ in 0..8 {
            let aim = self.random_aim(is_long || wanted.is_some());
            let Some(kind) = self.random_kind(&aim, wanted, is_long) else { continue };
            let class = if is_long { Length::Long } else { self.random_class(kind) };
            let planned = AimedFault { length: self.random_length(class), aim, kind };
            if !planned.aim.is_rare(self.timeout) {
                return self.add_with_sequel(&planned);
            }
            // The moment may come only once, so the fault waits for it during most of the run.
            self.script.now = self.calm_until;
            self.script
                .wait_within((start - self.calm_until).mul_div_floor(1, 2).max(Span::micros(1)));
            self.add_with_sequel(&planned);
            return planned.length.mul_div_floor(1, 2);
        }
        Span::ZERO
    }

    /// Adds a fault that begins, or begins to wait, `delay` after the start of the episode.
    fn add(&mut self, planned: &AimedFault, delay: Span) {
        let start = self.script.now;
        let fault = self.fault_at(&planned.aim, planned.kind);
        self.script.now = start + delay;
        self.script.add(fault, planned.length);
        self.script.now = start;
    }

    /// Returns an id for the latest fault, by which its sequel can wait for it and hit its victim.
    fn name_latest_fault(&mut self) -> Option<u32> {
        let fault = self.script.faults.last_mut()?;
        fault.dice = Some(self.next_id);
        self.next_id += 1;
        fault.dice
    }

    fn choose_sole_victims(&mut self) {
        let group = self.random_group();
        let is_whole_kind = self.groups.len() > 1 && self.script.percent(50);
        self.sole_victims = Some(if is_whole_kind { group } else { self.one_node_of(group) });
    }

    fn random_group(&mut self) -> NodeSet {
        self.script.rng.choose(&self.groups).copied().unwrap_or(self.script.cluster.servers)
    }

    fn one_node_of(&mut self, nodes: NodeSet) -> NodeSet {
        random_nodes(nodes, 1, &mut self.script.rng)
    }

    fn name_of(&self, nodes: NodeSet) -> String {
        let hosts = NodeKind::host_names(&self.script.cluster.named_kinds);
        let name_of = |node: NodeId| match hosts.iter().find(|(own, _)| *own == node) {
            Some((_, host)) => host.clone(),
            None => node.to_string(),
        };
        Vec::from_iter(nodes.iter().map(name_of)).join(", ")
    }
}

//! The facts about the cluster and the system from which random faults are chosen.

use super::damage_budget::DamageBudget;
use crate::cluster::rng::SeededRng;
use crate::measure::limits::is_on_measure;
use crate::plan::survey::{ProgramEvent, Survey};
use crate::scenario::{
    Bound, Chaos, ChaosKind, ChaosLimits, ChaosSettings, Fault, Limit, Members, MessageFilter,
    Mistake, START_SEAM, Scenario, SeamTrigger, Target, seams_with,
};
use crate::system::configured::ConfiguredSystem;
use crate::system::plan_odds::PlanOdds;
use crate::system::{NodeKind, Tolerance};
use interregnum_core::{NodeSet, Span};
use std::collections::BTreeMap;

/// The properties of the cluster and the system that limit the choice of faults.
#[derive(Clone, Debug)]
pub(super) struct ClusterInfo<'s> {
    /// The number of nodes, including shared disks.
    pub(super) node_count: u8,
    /// The number of nodes that can be members at some time. They are the first ones.
    pub(super) member_count: u8,
    /// Those nodes, by their kinds.
    pub(super) node_kinds: Vec<NodeSet>,
    /// The kinds that the system names, including its services.
    pub(super) named_kinds: Vec<NodeKind>,
    pub(super) has_shared_disks: bool,
    pub(super) has_calls: bool,
    /// The number of clients that faults can name.
    pub(super) client_count: u32,
    /// True if the clients obey the fault `reads_only`.
    pub(super) has_passive_clients: bool,
    /// The general kinds of faults to choose from.
    pub(super) kinds: Vec<ChaosKind>,
    /// The time during which faults begin.
    pub(super) chaos_length: Span,
    /// The mean time of a message, a sync and the reply.
    pub(super) round_trip: Span,
    pub(super) survey: &'s Survey,
    pub(super) groups: &'s BTreeMap<String, Vec<u8>>,
    /// The roles that a fault can target, such as `leader`.
    pub(super) roles: Vec<&'static str>,
    pub(super) message_classes: Vec<&'static str>,
    pub(super) has_old_replies: bool,
    /// The classes of the faults of the store and of other services.
    pub(super) service_faults: Vec<&'static str>,
    /// The special kinds that `chaos.kinds` lists, and those that the system asks for.
    pub(super) requested_kinds: Vec<ChaosKind>,
    /// True if only the requested special kinds are drawn, and none because of [`ChaosKind::drawn_with`].
    pub(super) has_exact_kinds: bool,
    /// The nodes that run real programs, without those of clients and of commands.
    pub(super) servers: NodeSet,
    /// True if no node runs a state machine or a tokio program.
    pub(super) has_only_programs: bool,
    pub(super) odds: &'static PlanOdds,
    /// True if the clients are programs, and the workload does not test their death.
    pub(super) may_spare_clients: bool,
    pub(super) needs_warm_up: bool,
    /// The names of the commands of those programs.
    pub(super) commands: Vec<&'static str>,
    /// The names of the processes of a node. Empty if a node runs only one.
    pub(super) parts: &'static [&'static str],
    /// The named points of the protocol at which a fault can begin.
    pub(super) seams: Vec<&'static str>,
    pub(super) tolerance: Tolerance,
    /// The nodes that may permanently lose their disks.
    pub(super) expendable_nodes: NodeSet,
    /// True if some seeds get faults that last for longer than a recovery may take.
    pub(super) has_lasting_faults: bool,
    /// True if some seeds get a period without faults.
    pub(super) has_periods: bool,
    /// True if some seeds get a period with constant slowness.
    pub(super) may_be_slow: bool,
    /// The number of changes of members to choose.
    pub(super) random_changes: u8,
}

impl<'s> ClusterInfo<'s> {
    pub(super) fn new(
        system: &'s dyn ConfiguredSystem,
        chaos: &Chaos,
        node_count: u8,
        client_count: u32,
        tolerance: Tolerance,
        damage_budget: &DamageBudget,
    ) -> Self {
        let scenario = system.scenario();
        let roles = system.target_words();
        let expendable_nodes = match chaos.limits {
            ChaosLimits::Beyond => NodeSet::first(node_count),
            ChaosLimits::Tolerated => damage_budget.expendable_nodes,
        };
        let is_allowed = |kind: &ChaosKind| {
            let is_beyond = chaos.limits == ChaosLimits::Beyond;
            match &chaos.kinds {
                Some(kinds) => kinds.contains(kind) && (is_beyond || tolerance.covers(*kind)),
                // Without sizes of messages, a low bandwidth is only one more delay.
                None => tolerance.kinds.contains(kind) || is_beyond && *kind != ChaosKind::Throttle,
            }
        };
        let round_trip = scenario.network.delay.mean.0.times(2) + scenario.disks.sync.mean.0;
        let members = if system.has_membership() { scenario.members() } else { Members::default() };
        // Changes and the faults in the scenario file keep their times, so no period can be inserted.
        let can_insert = scenario.fault_count() == 0 && members.random == 0;
        let asks_for_periods = system.recovers_fully().is_some_and(|it| it.is_stated);
        let has_periods =
            can_insert && (chaos.settings == ChaosSettings::Drawn || asks_for_periods);
        // The author of a limit, or of an early end, has not foreseen faults that last.
        let may_last = chaos.limits == ChaosLimits::Tolerated
            && !has_limits(scenario)
            && scenario.duration.is_none_or(|duration| duration >= chaos.lasts);
        let kinds = system.description().node_kinds;
        let classes = system.classes();
        let (service_faults, mut default_kinds) =
            split_classes(system.description().service_faults);
        let has_requested_faults = kinds.iter().any(|kind| kind.has_requested_faults);
        if has_requested_faults && chaos.kinds.is_none() && !is_allowed(&ChaosKind::Loss) {
            default_kinds.extend(service_faults.iter().copied().filter_map(special_kind_of));
        }
        if chaos.kinds.is_none() {
            default_kinds.extend(tolerance.kinds.iter().filter(|kind| kind.is_special()));
        }
        let mut requested_kinds = chaos.special_kinds();
        let has_exact_kinds = chaos.exact || !requested_kinds.is_empty();
        requested_kinds.sort_unstable();
        requested_kinds.dedup();
        let profile = system.profile();
        for kind in default_kinds {
            // The test has asked for each of the other kinds.
            let is_excluded = profile.implied_kinds.contains(&kind) && has_exact_kinds;
            if !is_excluded && !requested_kinds.contains(&kind) {
                requested_kinds.push(kind);
            }
        }
        // A rest is the pause of one thread.
        if profile.own_kinds.contains(&ChaosKind::ThreadRests)
            && is_allowed(&ChaosKind::Pause)
            && !chaos.exact
            && !requested_kinds.contains(&ChaosKind::ThreadRests)
        {
            requested_kinds.push(ChaosKind::ThreadRests);
        }
        let commands =
            Vec::from_iter(system.programs().commands.iter().map(|command| command.name));
        // Commands are the load of a test, so only an exact list leaves them out.
        if !commands.is_empty() && !chaos.exact && !requested_kinds.contains(&ChaosKind::Command) {
            requested_kinds.push(ChaosKind::Command);
        }
        let is_of_messages = |it: &&str| {
            ![MessageFilter::OLD_REPLIES, ChaosKind::ReadsOnly.class()].contains(it)
                && !service_faults.contains(it)
                && independent_kind(it).is_none()
        };
        let is_role = |it: &&str| kinds.iter().all(|kind| kind.name != *it);
        let is_frequent = |seam: &&str| ![START_SEAM, SeamTrigger::SERVICE_WRITE].contains(seam);
        let names_clients =
            Target::client(0).as_client(roles).is_some() && !system.has_local_calls();
        let clients =
            kinds.iter().filter(|it| it.is_client).flat_map(|it| it.nodes.iter()).collect();
        let member_count = scenario.cluster.nodes.saturating_sub(members.unused_spares());
        let mut programs = system.programs().nodes;
        let mut roles = Vec::from_iter(roles.iter().copied().filter(is_role));
        if profile.imitates_servers {
            programs = NodeSet::first(member_count);
            roles.truncate(1);
        }
        let mut servers = programs.difference(clients).difference(NodeKind::services(kinds));
        for kind in kinds.iter().filter(|kind| kind.is_spared_from_all()) {
            // Faults that aim at these would be wasted.
            if servers != kind.nodes {
                servers = servers.difference(kind.nodes);
            }
        }
        // The odds of real programs suit their servers, and not their clients or commands.
        let mut odds = &profile.plan;
        if servers.is_empty() && odds.composes_episodes {
            odds = &PlanOdds::CLIENT_PROGRAMS;
        }
        Self {
            node_count,
            member_count: NodeKind::services(kinds).iter().next().map_or(member_count, |it| it.0),
            node_kinds: without_services(kinds, member_count),
            has_shared_disks: node_count > scenario.cluster.nodes,
            has_calls: client_count > 0,
            client_count: if names_clients { client_count } else { 0 },
            has_passive_clients: client_count > 0
                && classes.contains(&ChaosKind::ReadsOnly.class())
                && system.can_stop_writing(),
            kinds: ChaosKind::GENERAL.iter().copied().filter(is_allowed).collect(),
            chaos_length: chaos.lasts.0,
            round_trip: round_trip.max(Span::micros(100)),
            survey: Survey::EMPTY,
            groups: &scenario.cluster.groups,
            roles,
            message_classes: classes.iter().copied().filter(is_of_messages).collect(),
            service_faults,
            requested_kinds,
            has_exact_kinds,
            servers,
            has_only_programs: programs.len() >= scenario.cluster.nodes.into(),
            odds,
            commands,
            may_spare_clients: system.programs().may_spare_clients,
            needs_warm_up: system.programs().needs_warm_up,
            has_old_replies: classes.contains(&MessageFilter::OLD_REPLIES),
            parts: Some(system.description().parts)
                .filter(|parts| parts.len() > 1)
                .unwrap_or_default(),
            seams: seams_with(system.description().seams).into_iter().filter(is_frequent).collect(),
            tolerance,
            expendable_nodes,
            has_lasting_faults: may_last && odds.has_general_episodes,
            has_periods,
            may_be_slow: can_insert
                && (may_last || has_periods && chaos.limits == ChaosLimits::Tolerated),
            random_changes: members.random,
            named_kinds: kinds.to_vec(),
        }
    }

    /// Returns a server as the target of a fault, or `None` for any node. If the odds prefer no server, it takes no random number.
    pub(super) fn preferred_node(&self, rng: &mut SeededRng) -> Option<u8> {
        let quarters = self.odds.server_quarters;
        if quarters == 0 || rng.word() % 4 < 4 - quarters {
            return None;
        }
        rng.choose(&Vec::from_iter(self.servers.iter())).map(|node| node.0)
    }

    /// Episodes need several nodes, partitions and restarts.
    pub(super) fn suits_episodes(&self) -> bool {
        self.node_count > 1 && self.allows(ChaosKind::Partition) && self.allows(ChaosKind::Crash)
    }

    /// Returns true if some real servers probably keep copies of the same data, and form quorums. The candidates of an election
    /// through another server do not talk to each other.
    pub(super) fn has_replicas(&self) -> bool {
        let sends_only_to_others = |nodes: NodeSet| {
            let kind = self.named_kinds.iter().find(|kind| kind.nodes == nodes);
            kind.is_some_and(|kind| self.survey.sends_only_to_others(kind))
        };
        let is_replicated = |nodes: &NodeSet| {
            nodes.intersection(self.servers).len() >= 3 && !sends_only_to_others(*nodes)
        };
        self.node_kinds.iter().any(is_replicated)
    }

    pub(super) fn has_rests(&self) -> bool {
        self.allows(ChaosKind::ThreadRests)
    }

    /// Returns the nodes of client programs, or else the simulated clients.
    pub(super) fn clients(&self) -> Vec<Target> {
        match self.named_kinds.iter().find(|kind| kind.is_client) {
            Some(kind) => kind.nodes.iter().map(|node| node.0.into()).collect(),
            None => (0..self.client_count).map(Target::client).collect(),
        }
    }

    /// Returns the kind of the nodes that have had this role in the trial.
    pub(super) fn kind_with_role(&self, role: &'static str) -> Option<&NodeKind> {
        let event = ProgramEvent::Role { name: role, begins: true };
        let moment = self.survey.moments.iter().find(|moment| moment.event == event)?;
        self.named_kinds.iter().find(|kind| kind.nodes == moment.nodes)
    }

    /// Returns the target for a random node that could have this role, but does not.
    pub(super) fn follower_of(&self, role: &'static str) -> Target {
        let holders = Box::new(Target::Named(role.to_owned()));
        match self.kind_with_role(role) {
            Some(kind) => Target::Any { word: kind.name.to_owned(), other_than: Some(holders) },
            None => Target::OtherThan { target: holders, random: None },
        }
    }

    /// Returns true if the holders of this role are servers that random faults of this kind may hit.
    pub(super) fn may_hit(&self, role: &'static str, kind: ChaosKind) -> bool {
        let is_exposed = |holders: &NodeKind| {
            holders.nodes.difference(self.servers).is_empty()
                && !holders.spared_from.contains(&kind)
        };
        self.allows(kind) && self.kind_with_role(role).is_none_or(is_exposed)
    }

    pub(super) fn allows(&self, kind: ChaosKind) -> bool {
        let is_implied = |general| !self.has_exact_kinds && self.kinds.contains(&general);
        self.kinds.contains(&kind)
            || self.requested_kinds.contains(&kind)
            || kind.drawn_with().is_some_and(is_implied)
    }

    pub(super) fn allows_fault(&self, fault: &Fault) -> bool {
        fault.chaos_kind().is_some_and(|kind| self.allows(kind))
    }

    pub(super) fn is_requested(&self, fault: &Fault) -> bool {
        fault.chaos_kind().is_some_and(|kind| self.requested_kinds.contains(&kind))
    }
}

/// Returns true if a scenario has a limit that a longer run, or a busy or a sick cluster, could break.
pub(crate) fn has_limits(scenario: &Scenario) -> bool {
    let may_break = |limit: Limit<'_>| limit.bound == Bound::AtMost || is_on_measure(limit);
    scenario.expect.unserved.is_some() || scenario.expect.limits().into_iter().any(may_break)
}

/// Returns a warning for each kind in `chaos.kinds` that no seed can put to use.
pub(crate) fn unusable_kinds(system: &dyn ConfiguredSystem) -> Vec<Mistake> {
    use ChaosKind::{BlankDisk, Crash, NewAddress, PowerLoss, SignalTerm, TornWrite, UnknownName};
    let scenario = system.scenario();
    let Some(chaos @ Chaos { kinds: Some(kinds), .. }) = &scenario.chaos else {
        return Vec::new();
    };
    let tolerance = system.common_tolerance();
    let is_tolerated = |kind: ChaosKind| {
        tolerance.covers(kind) && (kind != BlankDisk || tolerance.damaged_copies > 0)
    };
    let is_in_use = |kind: ChaosKind| {
        kinds.contains(&kind) || scenario.faults.iter().any(|fault| fault.is(kind))
    };
    let has_restarts =
        [Crash, PowerLoss, TornWrite, BlankDisk, SignalTerm].into_iter().any(is_in_use)
            || system.description().service_faults.contains(&SignalTerm.class());
    let mut warnings = Vec::new();
    for (index, &kind) in kinds.iter().enumerate() {
        let path = format!("chaos.kinds[{index}]");
        if !kind.is_special() && chaos.limits == ChaosLimits::Tolerated && !is_tolerated(kind) {
            let message = format!(
                "`{}` does not claim to survive `{}`, so it is never chosen",
                scenario.system,
                kind.name()
            );
            let help = "leave it out, or add `\"limits\": \"beyond\"`";
            warnings.push(Mistake::new(path, message).with_help(help));
        } else if matches!(kind, NewAddress | UnknownName) && !has_restarts {
            let message = format!(
                "`{}` acts at restarts, but no fault such as `crash` restarts a node",
                kind.name()
            );
            warnings.push(Mistake::new(path, message).with_help("add `crash` to the list"));
        }
    }
    warnings
}

fn special_kind_of(class: &str) -> Option<ChaosKind> {
    ChaosKind::of_name(class).filter(|kind| kind.is_special())
}

/// Returns the special kind of this class, unless it is drawn with a general one.
fn independent_kind(class: &str) -> Option<ChaosKind> {
    special_kind_of(class).filter(|kind| kind.drawn_with().is_none())
}

/// Separates the faults of services from those of sockets and programs.
fn split_classes(classes: &[&'static str]) -> (Vec<&'static str>, Vec<ChaosKind>) {
    let mut service_faults = Vec::new();
    let mut kinds = Vec::new();
    for class in classes {
        match independent_kind(class) {
            Some(kind) => kinds.push(kind),
            None => service_faults.push(*class),
        }
    }
    (service_faults, kinds)
}

fn without_services(kinds: &[NodeKind], member_count: u8) -> Vec<NodeSet> {
    let ordinary = kinds.iter().filter(|kind| !kind.is_service).map(|kind| kind.nodes);
    ordinary.chain(kinds.is_empty().then(|| NodeSet::first(member_count))).collect()
}

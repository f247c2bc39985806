//! Changes the members, as an operator would.
//!
//! A change is planned and reported like a fault: it begins when it is first requested, and ends when the members have
//! changed. If they have changed in another way, a competing change has won. So reductions, explanations and pages
//! need no second mechanism.
//!
//! The operator's calls bypass the network, so that a leader that is cut off still gets them.

use super::Run;
use super::faults::targets::ResolvedTarget;
use super::timeline::ScheduledEvent;
use super::view::RunView;
use crate::check::RoleLane;
use crate::cluster::clock::TrueTime;
use crate::cluster::event::CrashCause;
use crate::cluster::rng::SeededRng;
use crate::outcome::{Caveat, Untested};
use crate::scenario::{MemberChange, Members, Scenario};
use crate::system::{ChangeRequest, NodeKind, SufficientSets, System};
use interregnum_core::{NodeSet, Span};
use litemap::LiteMap;

/// The shortest time between two calls of one change.
const MIN_INTERVAL: Span = Span::millis(10);

/// The operator's knowledge of the members.
#[derive(Debug)]
pub(super) struct Operator {
    members: NodeSet,
    version: u64,
    /// True if the scenario has neither spares nor changes, until a recording shows a change.
    pub(super) is_idle: bool,
    /// The spares that have never been members.
    spares: NodeSet,
    /// The nodes of the kinds whose members are fixed.
    other_kinds: NodeSet,
    /// The wanted members of each change that may still take effect, by its index among the planned faults.
    requested: LiteMap<u32, NodeSet>,
    /// The requests that ended with the latest change, each with the time until it is next repeated. The time doubles, so they
    /// also arrive at the leaders of the new members. The next change ends this, because it might restore the former members.
    outdated: LiteMap<u32, (ChangeRequest, Span)>,
    /// The nodes that [`Members::TARGET_WORDS`] name.
    latest: [NodeSet; 2],
    /// The faults that wait for the beginning of a change, each with the number of changes still to come.
    pub(super) waiting_faults: LiteMap<u32, u32>,
    /// The reason for each change that has ended without an effect.
    failures: LiteMap<u32, String>,
    pub(super) lane: RoleLane,
    pub(super) completed_count: u64,
    call_count: u32,
    /// The time between two calls of one change.
    interval: Span,
}

impl Operator {
    /// Returns `None` for a scenario without `workload.members`.
    pub(super) fn new(scenario: &Scenario) -> Option<Self> {
        scenario.workload.get(Members::FIELD)?;
        let members = scenario.founders();
        let mut lane = RoleLane::new("members", "belonged to the members");
        lane.begin(members.to_string(), TrueTime::ZERO);
        Some(Self {
            members,
            version: 0,
            is_idle: scenario.has_fixed_members(),
            spares: scenario.spares(),
            other_kinds: NodeSet::first(scenario.cluster.nodes)
                .difference(scenario.possible_members()),
            requested: LiteMap::new_vec(),
            outdated: LiteMap::new_vec(),
            latest: [NodeSet::EMPTY; 2],
            waiting_faults: LiteMap::new_vec(),
            failures: LiteMap::new_vec(),
            lane,
            completed_count: 0,
            call_count: 0,
            interval: scenario.network.delay.mean.0.times(4).max(MIN_INTERVAL),
        })
    }

    /// Returns the members, and the wanted members of each change that may still take effect. Empty if they are fixed.
    pub(super) fn member_sets(&self) -> Vec<NodeSet> {
        if self.is_idle {
            return Vec::new();
        }
        [self.members].into_iter().chain(self.requested.values().copied()).collect()
    }

    /// Returns the nodes that a target word names, or `None` if it is no word of changes.
    pub(super) fn nodes_named(&self, word: &str) -> Option<NodeSet> {
        Some(self.latest[Members::TARGET_WORDS.iter().position(|known| *known == word)?])
    }

    const fn request(&self, to: NodeSet) -> ChangeRequest {
        ChangeRequest { from: self.members, to, version: self.version }
    }

    /// Returns the wanted members, or the reason why there are none. `leaving` are the members that `remove` names.
    fn wanted_members(
        &self,
        change: &MemberChange,
        leaving: NodeSet,
        min_count: u32,
        mut rng: SeededRng,
        is_supported: &dyn Fn(ChangeRequest) -> bool,
    ) -> Result<NodeSet, String> {
        let unused = self.requested.values().fold(self.spares, |rest, to| rest.difference(*to));
        let attempt = |add: u8, leaving: NodeSet| {
            let joining: NodeSet = unused.iter().take(add.into()).collect();
            let to = self.members.difference(leaving).union(joining);
            if joining.len() < add.into() {
                Err("too few unused spares were left".to_owned())
            } else if to.len() < min_count || to == self.members {
                Err("too few members would be left".to_owned())
            } else if !is_supported(self.request(to)) {
                Err(format!("the system cannot change from {} to {to} at once", self.members))
            } else {
                Ok(to)
            }
        };
        if !change.optional {
            if change.remove.is_some() && leaving.is_empty() {
                return Err("`remove` named no member at that time".to_owned());
            }
            return attempt(change.add, leaving);
        }
        let mut smaller =
            [(change.add.min(1), NodeSet::EMPTY), (0, leaving.iter().take(1).collect())];
        rng.shuffle(&mut smaller);
        let whole = attempt(change.add, leaving);
        smaller.into_iter().fold(whole, |to, (add, leaving)| to.or_else(|_| attempt(add, leaving)))
    }

    /// Counts a change for each waiting fault, and returns those that wait no longer.
    fn take_due_faults(&mut self) -> Vec<u32> {
        let due = self.waiting_faults.iter().filter(|(_, count)| **count <= 1);
        let due = due.map(|(index, _)| *index).collect();
        self.waiting_faults.retain(|_, count| *count > 1);
        for (_, count) in self.waiting_faults.iter_mut() {
            *count -= 1;
        }
        due
    }
}

impl<S: System> Run<'_, S> {
    /// Begins the change with this index among the planned faults.
    #[cold]
    pub(super) fn begin_change(&mut self, index: u32, change: &MemberChange) {
        self.follow_members();
        let (Some(operator), Some(membership)) = (&self.operator, self.system.membership()) else {
            return;
        };
        let from = operator.members;
        let mut rng = self.fault_rng(index);
        let others = self.view().whole_nodes(self.cluster.computers().difference(from));
        let leaving = change.remove.as_ref().map_or(NodeSet::EMPTY, |target| {
            self.view().resolve_excluding(target, &others, &mut rng).nodes.intersection(from)
        });
        let min_count = if change.optional { self.plan.min_members } else { 1 };
        let is_supported = |request| membership.change_call(request).is_some();
        let wanted = operator.wanted_members(change, leaving, min_count, rng, &is_supported);
        let Some(operator) = &mut self.operator else { return };
        let to = match wanted {
            Ok(to) => to,
            Err(reason) => return drop(operator.failures.insert(index, reason)),
        };
        operator.requested.insert(index, to);
        self.timeline.observers.liveness.set_members(operator.member_sets());
        operator.outdated.clear();
        operator.latest = [to.difference(from), from.difference(to)];
        let due = operator.take_due_faults();
        self.record_start(index, &ResolvedTarget { nodes: to, ..Default::default() });
        self.repeat_change(index);
        for fault_index in due {
            self.trigger(fault_index);
        }
    }

    /// Calls all present and wanted members. In the calm phase the operator only watches.
    #[cold]
    pub(super) fn repeat_change(&mut self, index: u32) {
        self.follow_members();
        let (Some(operator), Some(membership)) = (&mut self.operator, self.system.membership())
        else {
            return;
        };
        let (request, interval) =
            match (operator.requested.get(&index), operator.outdated.get_mut(&index)) {
                (Some(to), _) => (operator.request(*to), operator.interval),
                (None, Some((request, interval))) => {
                    (*request, std::mem::replace(interval, interval.times(2)))
                }
                (None, None) => return,
            };
        if let Some(call) = membership.change_call(request)
            && self.calm_since.is_none()
        {
            for node in membership.callees(request, self.timeline.view(&self.cluster)).iter() {
                operator.call_count = operator.call_count.wrapping_add(1);
                let (nth, call) = (operator.call_count, call.clone());
                self.cluster.call_locally(node, nth, call, &mut self.timeline);
            }
        }
        self.timeline
            .schedule(self.timeline.time().after(interval), ScheduledEvent::ChangeRepeats(index));
    }

    /// Asks the system for its members. If they have changed, all requested changes end.
    pub(super) fn follow_members(&mut self) {
        let (Some(operator), Some(membership)) = (&mut self.operator, self.system.membership())
        else {
            return;
        };
        let known = membership.members(self.timeline.view(&self.cluster));
        let Some((version, members)) = known.filter(|known| known.0 > operator.version) else {
            return;
        };
        let former = operator.request(members);
        operator.version = version;
        operator.members = members;
        if former.from == members {
            return;
        }
        operator.completed_count += 1;
        operator.is_idle = false;
        operator.spares = operator.spares.difference(members);
        operator.lane.begin(members.to_string(), self.timeline.time());
        let ended = std::mem::take(&mut operator.requested);
        self.timeline.observers.liveness.set_members(operator.member_sets());
        operator.outdated.clear();
        for (&index, &to) in &ended {
            operator.outdated.insert(index, (ChangeRequest { to, ..former }, operator.interval));
            if to != members {
                let reason = format!("another change came first, and made {members} the members");
                operator.failures.insert(index, reason);
            }
        }
        for (index, to) in ended {
            self.record_end(index);
            if to == members {
                self.complete_change(index, former.from.difference(members));
            }
        }
    }

    fn complete_change(&mut self, index: u32, removed: NodeSet) {
        self.cluster.record_fault_effect(index);
        let change = self.plan.faults[index as usize].change();
        // The calm phase has promised the checks that its nodes run.
        if change.is_some_and(|change| change.switch_off) && self.calm_since.is_none() {
            self.timeline.observers.is_switching_off = true;
            for process_index in self.view().whole_nodes(removed).process_indices {
                self.cluster.keep_down(process_index, index, CrashCause::Power, &mut self.timeline);
            }
            self.timeline.observers.is_switching_off = false;
        }
    }
}

impl RunView<'_> {
    /// Returns the present members, and the nodes of all other kinds.
    pub(super) fn members(&self) -> NodeSet {
        self.operator.map_or(self.cluster.computers(), |it| it.members.union(it.other_kinds))
    }

    /// Returns the sets from which the calm phase must each heal one: those of the members, and those of each change that
    /// may still take effect. With fixed members, returns the system's own.
    pub(super) fn healable_sets(&self) -> Vec<SufficientSets> {
        let operator = self.operator.filter(|operator| !operator.is_idle);
        let kinds = self.system.description().node_kinds;
        let Some(operator) = operator else {
            if kinds.is_empty() {
                return vec![self.cluster.core()];
            }
            return NodeKind::sufficient_sets(kinds);
        };
        // After a change, the one node with links might not know yet that it is a member.
        let allows_hub = operator.completed_count == 0 && operator.requested.is_empty();
        let cores = operator.member_sets().into_iter().filter_map(|set| self.cluster.core_of(set));
        let mut sets = NodeKind::sufficient_sets(kinds);
        sets.retain(|sets| sets.among.is_subset(operator.other_kinds));
        sets.extend(cores.map(|core| SufficientSets { hub: core.hub && allows_hub, ..core }));
        sets
    }

    /// Returns a caveat for each listed change that was not completed, and for random ones if no fault explains that none was.
    pub(super) fn idle_changes(&self) -> Vec<Caveat> {
        let Some(operator) = self.operator else { return Vec::new() };
        let changes = (0..).zip(&self.plan.faults);
        let changes = changes.filter_map(|(index, planned)| Some((index, planned.change()?)));
        let listed = changes.enumerate().filter(|(_, (_, change))| !change.optional);
        let idle = listed.filter_map(|(number, (index, _))| {
            let is_open = operator.requested.contains_key(&index);
            let open = is_open.then_some("it was not complete at the end of the run");
            let reason = operator.failures.get(&index).map(String::as_str).or(open)?;
            Some(idle_change(&format!("changes[{number}]"), reason))
        });
        let has_random = self.scenario.members().random > 0;
        let random = (has_random && operator.completed_count == 0 && !self.had_faults())
            .then(|| idle_change("random", "no change was completed"));
        idle.chain(random).collect()
    }
}

fn idle_change(field: &str, reason: &str) -> Caveat {
    Caveat::untested(Untested::Change, format!("workload.members.{field} had no effect: {reason}"))
}

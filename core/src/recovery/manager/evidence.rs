//! What a service knows against each node, in case it directs.
//!
//! All evidence expires. The unit of its times is the setting `recovery`, which is called the *pause* here.

use super::choice::{Objection, Suspicion};
use super::health::Delay;
use crate::recovery::Settings;
use crate::recovery::echo::Health;
use crate::recovery::epochs::{Accusation, Epochs};
use crate::recovery::id::{Epoch, NodeLife, Rank};
use crate::recovery::rules::ManagerRules;
use crate::{LocalTime, NodeId, NodeMap, NodeSet, Span};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;

/// The number of pauses for which a conflict still tells who has relapsed, and the number of its own waits for which a
/// demotion does.
const MEMORY: u64 = 16;

/// The number of demotions in a row from which the wait of a node no longer grows. It is then 1,024 pauses.
const MAX_DEMOTIONS: u32 = 6;

#[derive(Debug)]
pub(super) struct Evidence {
    pub(super) reports: NodeMap<Option<Health>>,
    /// The time at which each report was sent, on the clock of its node, and the time at which it arrived here.
    report_times: NodeMap<(LocalTime, LocalTime)>,
    /// By the accuser and the accused. A node whose own processes have failed is both.
    conflicts: BTreeMap<(NodeId, NodeId), Conflict>,
    histories: NodeMap<History>,
    /// The nodes with a rank, and all members, in the last epoch that this service has seen.
    working: NodeSet,
    members: NodeSet,
    pause: Span,
    /// The time that the failure of a node may cost the job.
    harm: Span,
}

/// A reason why an epoch cannot continue.
#[derive(Clone, Copy, Debug)]
pub(super) enum Failure {
    /// A node has waited too long for another one, or for itself.
    Accused { by: NodeId, node: NodeId },
    /// A process of this node has ended. A restart may be enough after that.
    Ended(NodeId),
}

/// Two nodes that could not work together, or only slowly.
#[derive(Clone, Copy, Debug)]
struct Conflict {
    epoch: Epoch,
    seen_at: LocalTime,
    /// False if it has expired, or is the first end of a node's own processes.
    is_objection: bool,
    /// The time that it adds to each step. `None` for a failure.
    excess: Option<Span>,
}

#[derive(Clone, Copy, Debug, Default)]
struct History {
    life: Option<NodeLife>,
    /// The time since which this life is available without interruption.
    available_since: Option<LocalTime>,
    /// The time at which it last got a rank, or a place as a spare.
    placed_at: LocalTime,
    /// The number of times in quick succession that the node has lost its rank or its place as a spare, and the last such time.
    demotion_count: u32,
    demoted_at: LocalTime,
}

impl History {
    /// Returns the pauses for which the node must be available before a running job gives it a rank.
    const fn pauses(&self) -> u64 {
        1 << (2 * self.demotion_count.saturating_sub(1))
    }
}

impl Evidence {
    pub(super) fn new(settings: &Settings) -> Self {
        let Settings { nodes: node_count, recovery: pause, work, interval, .. } = *settings;
        Self {
            reports: NodeMap::new(node_count, |_| None),
            report_times: NodeMap::new(node_count, |_| Default::default()),
            conflicts: BTreeMap::new(),
            histories: NodeMap::new(node_count, |_| History::default()),
            working: NodeSet::EMPTY,
            members: NodeSet::EMPTY,
            pause,
            harm: pause + work.max.times(interval),
        }
    }

    /// Notes restarts, returns and demotions. A restart ends the conflicts of a node with others.
    ///
    /// A node that is only away is no repeat offender, unless it has held its place for less time than its failure may cost. One that
    /// is `leaving` in order costs nothing.
    pub(super) fn follow(
        &mut self,
        table: &Epochs,
        available: NodeSet,
        leaving: NodeSet,
        now: LocalTime,
    ) {
        let working = table.roster.working_nodes();
        let members = table.roster.nodes();
        let demoted = self.working.difference(working).union(self.members.difference(members));
        let placed = working.difference(self.working).union(members.difference(self.members));
        (self.working, self.members) = (working, members);
        for (node, history) in self.histories.iter_mut() {
            if history.life != table.latest_life(node) {
                history.life = table.latest_life(node);
                history.available_since = None;
                self.conflicts.retain(|(one, other), _| (*one == node) == (*other == node));
            }
            history.available_since =
                available.contains(node).then(|| history.available_since.unwrap_or(now));
            if demoted.contains(node) && !leaving.contains(node) {
                let memory = self.pause.times(MEMORY * history.pauses());
                let was_away =
                    history.available_since.is_none_or(|since| since > history.placed_at);
                let has_relapsed = match was_away {
                    true => now.since(history.placed_at) < self.harm,
                    false => now.since(history.demoted_at) < memory,
                };
                let earlier_count = if has_relapsed { history.demotion_count } else { 0 };
                history.demotion_count = MAX_DEMOTIONS.min(earlier_count + 1);
                history.demoted_at = now;
            }
            if placed.contains(node) {
                history.placed_at = now;
            }
        }
    }

    /// Lets conflicts expire. They stay while the job saves no state, or two unusable nodes would take turns in the epochs.
    pub(super) fn expire(&mut self, table: &Epochs, rules: &impl ManagerRules, now: LocalTime) {
        let has_saved = table.runs && table.stable.state.epoch == table.current();
        let trusted = self.trusted_nodes(u64::MAX, now);
        self.conflicts.retain(|(one, other), conflict| {
            let age = now.since(conflict.seen_at);
            let is_over = has_saved
                && age >= self.pause
                && trusted.contains(*one)
                && trusted.contains(*other);
            conflict.is_objection &= !rules.forgets_conflict(is_over);
            let is_earlier = conflict.epoch < table.current();
            (conflict.is_objection || !has_saved || age < self.pause.times(MEMORY))
                && (!is_earlier || rules.remembers_conflicts())
        });
    }

    /// Notes the times of a report, unless a later one has overtaken it. Returns true if it is the newest. If no newer report has
    /// arrived for one pause, any report counts, because a restart may have set the clock of its node back.
    pub(super) fn note_report(&mut self, node: NodeId, sent_at: LocalTime, now: LocalTime) -> bool {
        let (newest, arrived_at) = self.report_times[node];
        let is_overtaken =
            self.reports[node].is_some() && sent_at < newest && now.since(arrived_at) < self.pause;
        if !is_overtaken {
            self.report_times[node] = (sent_at, now);
        }
        !is_overtaken
    }

    /// Returns the nodes that work, or may be tried again. The last pause of a wait is that in which the director watches them.
    pub(super) fn trusted_nodes(&self, most_pauses: u64, now: LocalTime) -> NodeSet {
        let mut trusted = self.working;
        for (node, history) in self.histories.iter() {
            let wait = self.pause.times(history.pauses().min(most_pauses) - 1);
            if history
                .available_since
                .is_some_and(|since| now.since(since.max(history.demoted_at)) >= wait)
            {
                trusted.insert(node);
            }
        }
        trusted
    }

    /// Returns the nodes that have been available for this long.
    pub(super) fn steady_nodes(&self, time: Span, now: LocalTime) -> NodeSet {
        let is_steady = |history: &History| {
            history.available_since.is_some_and(|since| now.since(since) >= time)
        };
        self.histories
            .iter()
            .filter(|(_, history)| is_steady(history))
            .map(|(node, _)| node)
            .collect()
    }

    pub(super) fn add_failure(&mut self, failure: Failure, epoch: Epoch, now: LocalTime) {
        let (ends, is_objection) = match failure {
            Failure::Accused { by, node } => ((by, node), true),
            Failure::Ended(node) => {
                let earlier = self.conflicts.get(&(node, node));
                ((node, node), earlier.is_some_and(|it| it.is_objection || it.epoch < epoch))
            }
        };
        self.conflicts.insert(ends, Conflict { epoch, seen_at: now, is_objection, excess: None });
    }

    /// Replaces the delays that a node has reported. They replace no failure that still counts.
    pub(super) fn set_delays(
        &mut self,
        node: NodeId,
        delays: &[Delay],
        epoch: Epoch,
        now: LocalTime,
    ) {
        let reported = self.conflicts.range_mut((node, NodeId(0))..=(node, NodeId(u8::MAX)));
        for (_, conflict) in reported.filter(|(_, conflict)| conflict.excess.is_some()) {
            conflict.is_objection = false;
        }
        for &Delay { ends, excess } in delays {
            if self.conflicts.get(&ends).is_none_or(|known| !known.is_objection) {
                let delay =
                    Conflict { epoch, seen_at: now, is_objection: true, excess: Some(excess) };
                self.conflicts.insert(ends, delay);
            }
        }
    }

    /// Returns the delays that the steps of the job have shown.
    pub(super) fn delays(&self) -> impl Iterator<Item = Delay> + '_ {
        let conflicts = self.conflicts.iter().filter(|(_, conflict)| conflict.is_objection);
        conflicts
            .filter_map(|(ends, conflict)| Some(Delay { ends: *ends, excess: conflict.excess? }))
    }

    /// Returns the objections that follow from failures, from the newest to the oldest.
    pub(super) fn failures(&self, rules: &impl ManagerRules) -> Vec<Objection> {
        let mut conflicts = Vec::from_iter(self.conflicts.iter());
        conflicts.retain(|(_, conflict)| conflict.is_objection && conflict.excess.is_none());
        if !conflicts.is_empty() && rules.forgets_conflict(true) {
            conflicts.sort_by_key(|(_, conflict)| core::cmp::Reverse(conflict.seen_at));
        }
        let mut objections = Vec::new();
        for (ends, _) in conflicts {
            Objection::add(*ends, &mut objections);
        }
        objections
    }

    pub(super) fn suspicions(&self, delays: &[Delay], available: NodeSet) -> NodeMap<Suspicion> {
        let mut suspicions =
            NodeMap::new(self.histories.iter().count().try_into().unwrap_or(u8::MAX), |node| {
                Suspicion {
                    is_spare: !self.working.contains(node),
                    is_unmeasured: self.reports[node].is_none_or(|health| health.lag.is_none()),
                    demotion_count: self.histories[node].demotion_count,
                    ..Suspicion::default()
                }
            });
        for &Delay { ends: (one, other), .. } in delays {
            suspicions[one].is_slow |= one == other;
        }
        for &(accuser, accused) in self.conflicts.keys() {
            if available.contains(accuser) && available.contains(accused) {
                suspicions[accuser].conflict_count += u32::from(accuser != accused);
                suspicions[accused].conflict_count += 1;
                suspicions[accused].accusation_count += 1;
            }
        }
        suspicions
    }
}

/// Returns the reasons why the current epoch cannot continue.
///
/// Only accusations by the members with the least progress count. Example: node 1 has waited for node 0 in step 10, and has left
/// the epoch. Node 2 has not heard of that, and accuses node 1 in step 11. That must not count, because node 1 is not at fault.
///
/// If a node has restarted since the epoch was formed, its crash explains its conflicts. They count as one failure of
/// its own, and not against the other nodes. The restart of a node with a rank also counts if it was too quick for an
/// accusation.
///
/// If the epoch did not run in time and no member accused another, the root has not reached the log.
pub(super) fn find_conflicts(table: &Epochs) -> Vec<Failure> {
    let restarted =
        table.roster.members().filter(|member| table.latest_life(member.node) != Some(*member));
    let restarted: NodeSet = restarted.map(|member| member.node).collect();
    let mut ended = restarted;
    if table.runs || !table.blames.is_empty() {
        ended = restarted.intersection(table.roster.working_nodes());
    } else if restarted.is_empty() && table.lacks.is_empty() {
        ended = table.roster.node_of(Rank(0)).into_iter().collect();
    }
    let mut failures = Vec::new();
    let least_progress = table.blames.values().map(|accusation| accusation.progress).min();
    for (&by, &Accusation { progress, on }) in &table.blames {
        if Some(progress) != least_progress {
            continue;
        }
        if on.is_empty() || restarted.contains(by) {
            ended.insert(by);
        }
        ended = ended.union(on.intersection(restarted));
        for node in on.difference(restarted).iter().filter(|_| !restarted.contains(by)) {
            failures.push(Failure::Accused { by, node });
        }
    }
    failures.extend(ended.iter().map(Failure::Ended));
    failures
}

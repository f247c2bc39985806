//! The coordinator: forms new epochs. It is the service that directs the recovery (`director`): the one on the node
//! that leads the log, or the one that leads a role.
//!
//! Safety does not depend on there being only one coordinator: if two services act as one, the log accepts only one of
//! their epochs. The coordinator waits briefly after the first sign of a fault, so that several faults at once lead to
//! one new epoch.

use super::Manager;
use super::conflicts::{Selection, Suspicion, add_points};
use super::growth::Growth;
use super::separation::Separation;
use crate::recovery::epochs::{Accusation, Command, Epochs, RequiredOverlap};
use crate::recovery::id::{Epoch, NodeLife, Rank};
use crate::recovery::rules::{ManagerRules, Rules};
use crate::recovery::{Config, Cx, LossPolicy};
use crate::{Deadline, LocalTime, NodeId, NodeMap, NodeSet};
use alloc::boxed::Box;
use alloc::vec::Vec;

#[derive(Debug)]
pub(super) struct Coordinator {
    /// The epoch that the following fields describe. `None` while this node does not direct.
    epoch: Option<Epoch>,
    /// The time at which this node began to direct the epoch.
    began_at: LocalTime,
    /// The time at which the next epoch is formed, after a fault.
    next_epoch_at: Option<Deadline>,
    /// The number of attempts to form the next epoch. The requests to the log choose different ways to its leader.
    pub(super) request_count: u8,
    /// True if the suspicions were already updated for this epoch.
    has_updated_suspicions: bool,
    /// The recent conflicts and crashes of each node.
    suspicions: NodeMap<Suspicion>,
    /// The conflicts of this epoch, and of earlier ones that failed, for nodes that have not worked together since.
    /// A conflict ends when one of its nodes restarts.
    conflicts: Vec<Conflict>,
    growth: Growth,
    separation: Separation,
}

/// Two nodes that could not work together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Conflict {
    lives: (NodeLife, NodeLife),
    /// The last epoch in which the conflict was seen, and the time of that.
    epoch: Epoch,
    seen_at: LocalTime,
    /// True if one node got no heartbeats from the other.
    is_of_silence: bool,
}

impl Conflict {
    const fn nodes(&self) -> (NodeId, NodeId) {
        (self.lives.0.node, self.lives.1.node)
    }
}

/// The number of epochs for which a conflict is remembered, for each node. An epoch reveals few conflicts. If some
/// nodes can reach only some of the others, almost all of these conflicts must be known to find the nodes that can work
/// together.
const REMEMBERED_EPOCHS: u64 = 3;

impl Coordinator {
    pub(super) fn new(node_count: u8) -> Self {
        let suspicions = NodeMap::new(node_count, |_| Suspicion::default());
        Self {
            epoch: None,
            began_at: LocalTime::default(),
            next_epoch_at: None,
            request_count: 0,
            has_updated_suspicions: false,
            suspicions,
            conflicts: Vec::new(),
            growth: Growth::default(),
            separation: Separation::default(),
        }
    }

    fn on_epoch(&mut self, epoch: Epoch, now: LocalTime) {
        self.epoch = Some(epoch);
        self.began_at = now;
        self.request_count = 0;
        self.next_epoch_at = None;
        self.has_updated_suspicions = false;
    }

    /// Adds the conflicts of this epoch to the earlier ones, and counts them only once.
    ///
    /// Earlier conflicts are remembered, because two nodes may be unusable. Example: nodes 3 and 4 cannot hear the
    /// others. Epoch 5 fails because of node 3, and epoch 6 without node 3 fails because of node 4. If the coordinator
    /// remembered only the last conflict, epoch 7 would contain node 3 again, and so on.
    fn update_suspicions(
        &mut self,
        table: &Epochs,
        conflicts: &[(NodeId, NodeId)],
        rules: &impl ManagerRules,
        now: LocalTime,
    ) {
        if !self.has_updated_suspicions {
            self.has_updated_suspicions = true;
            for (_, suspicion) in self.suspicions.iter_mut() {
                suspicion.halve();
            }
            let node_count = self.suspicions.iter().count() as u64;
            let members = table.roster.nodes();
            let oldest = table.current().0.saturating_sub(REMEMBERED_EPOCHS * node_count);
            let remembers = rules.remembers_conflicts();
            self.conflicts.retain(|conflict| {
                let (one, other) = conflict.nodes();
                let have_met = members.contains(one) && members.contains(other);
                remembers
                    && !table.runs
                    && !have_met
                    && !rules.forgets_conflict(conflict.epoch.0 < oldest)
            });
            add_points(&mut self.suspicions, conflicts);
        }
        let is_alive = |life: &NodeLife| table.latest_life(life.node) == Some(*life);
        self.conflicts
            .retain(|Conflict { lives: (one, other), .. }| is_alive(one) && is_alive(other));
        let lives = |(one, other): &(NodeId, NodeId)| {
            table.latest_life(*one).zip(table.latest_life(*other))
        };
        // Only accusations of silence and of failed processes have no progress.
        let has_silence = table.blames.values().any(|accusation| accusation.progress == 0);
        for lives in conflicts.iter().filter_map(lives) {
            let is_of_silence = has_silence && lives.0 != lives.1;
            let seen = Conflict { lives, epoch: table.current(), seen_at: now, is_of_silence };
            match self.conflicts.iter_mut().find(|known| known.lives == lives) {
                Some(known) => *known = seen,
                None => self.conflicts.push(seen),
            }
        }
    }
}

impl Manager {
    /// Forms the next epoch if the current one cannot continue.
    ///
    /// The coordinator waits briefly for further faults, and finds the conflicts: pairs of nodes that cannot work
    /// together. It leaves out one node of each pair, if enough others remain, and assigns the ranks.
    ///
    /// If node 1 cannot reach node 2, they accuse each other, and nothing shows which of them is at fault. So the
    /// coordinator remembers conflicts for some epochs, and leaves out the node that had more of them.
    pub(super) fn form_epoch_if_needed<R: Rules>(
        &mut self,
        config: &Config<R>,
        now: LocalTime,
        cx: &mut Cx<'_, R>,
    ) {
        if !self.directs(config, now) {
            self.coordinator.epoch = None;
            self.coordinator.growth = Growth::default();
            self.coordinator.separation = Separation::default();
            return;
        }
        let settings = config.settings();
        if self.coordinator.epoch != Some(self.table.current()) {
            self.coordinator.on_epoch(self.table.current(), now);
        }
        let available = self.available_nodes(config, now);
        let has_timed_out = !self.table.runs
            && now.since(self.coordinator.began_at) >= self.recovery_time(config, now);
        let loss_policy = config.rules.loss_policy(config.loss_policy());
        let may_grow = loss_policy == LossPolicy::Shrink
            && self.coordinator.growth.is_due(settings, &self.table, available, now);
        let may_grow = config.rules.grows(may_grow);
        let may_improve = self.may_separate(config, loss_policy, available, now) || may_grow;
        let needs_spares = config.rules.needs_spares(self.table.runs);
        if !needs_new_epoch(&self.table, available, needs_spares, has_timed_out) && !may_improve {
            self.coordinator.next_epoch_at = None;
            return;
        }
        // Nodes repeat their accusations in each beat, so those of the same fault arrive within two.
        let next_epoch_at = Deadline::after(now, settings.beat.times(2));
        let is_due = self.coordinator.next_epoch_at.get_or_insert(next_epoch_at).is_passed(now);
        // Before the first epoch, waiting for all nodes loses no work.
        let have_all_joined = self.table.starts.len() == usize::from(settings.nodes);
        let is_first_epoch = self.table.current() == Epoch::default();
        if !is_due || (is_first_epoch && !have_all_joined && !has_timed_out) {
            return;
        }
        let conflicts = find_conflicts(&self.table);
        self.coordinator.update_suspicions(&self.table, &conflicts, &config.rules, now);
        self.forget_ended_silences(config, now);
        let rank_count = usize::from(settings.ranks);
        let overlap = required_overlap(config, loss_policy);
        let conflicts: Vec<_> = self.coordinator.conflicts.iter().map(Conflict::nodes).collect();
        let selection = Selection {
            table: &self.table,
            rank_count,
            loss_policy,
            overlap,
            conflicts: &conflicts,
            suspicions: &self.coordinator.suspicions,
            groups: config.groups(),
        };
        let available = selection.without_conflicts(available);
        let load = |rank_count| config.rules.node_load(rank_count);
        let form = selection.assign_ranks(available, load).map(|(ranks, spares)| {
            let after = self.table.current();
            Command::Form { after, ranks, spares, link: overlap }
        });
        self.request_epoch(config, form, now, cx);
    }

    /// Returns true if spares should now take over ranks, because two copies of a checkpoint are in one group.
    fn may_separate<R: Rules>(
        &mut self,
        config: &Config<R>,
        loss_policy: LossPolicy,
        available: NodeSet,
        now: LocalTime,
    ) -> bool {
        if config.groups().is_empty() {
            return false;
        }
        let ring: Vec<_> = self.table.roster.ranks.iter().map(|member| member.node).collect();
        // A job that has shrunk must grow first.
        let is_shrunk = (self.table.roster.working_nodes().len() as usize) < ring.len();
        let selection = Selection {
            table: &self.table,
            rank_count: ring.len(),
            loss_policy,
            overlap: required_overlap(config, loss_policy),
            conflicts: &[],
            suspicions: &self.coordinator.suspicions,
            groups: config.groups(),
        };
        let is_separated = selection.shared_count(&ring) == 0;
        let can_improve = || !is_shrunk && selection.with_one_spare(&ring, available).is_some();
        let is_due = self.coordinator.separation.is_due(
            config.settings(),
            &self.table,
            is_separated,
            can_improve,
            now,
        );
        config.rules.separates_copies(is_due)
    }

    /// Forgets the conflicts of nodes that once missed each other's heartbeats, and hear each other now. Such a conflict lasts as
    /// long as an epoch may need to run, in case the link fails again.
    fn forget_ended_silences<R: Rules>(&mut self, config: &Config<R>, now: LocalTime) {
        let heard = self.heard_nodes(now);
        let hears = |listener: NodeId, node: NodeId| {
            if listener == config.me() {
                heard.contains(node)
            } else {
                heard.contains(listener) && self.peers[listener].hears.contains(node)
            }
        };
        self.coordinator.conflicts.retain(|conflict| {
            let (one, other) = conflict.nodes();
            let is_old = now.since(conflict.seen_at) >= config.settings().recovery;
            let has_ended =
                conflict.is_of_silence && is_old && hears(one, other) && hears(other, one);
            !config.rules.forgets_conflict(has_ended)
        });
    }

    /// Asks the log to form an epoch. `form` is `None` if the job must wait for nodes. Another director may hear more
    /// of them, so this counts as an attempt, too.
    fn request_epoch<R: Rules>(
        &mut self,
        config: &Config<R>,
        form: Option<Command>,
        now: LocalTime,
        cx: &mut Cx<'_, R>,
    ) {
        let to = self.next_recipient(config, self.coordinator.request_count);
        self.coordinator.request_count = self.coordinator.request_count.saturating_add(1);
        match (form, self.term(now)) {
            (Some(form), Some(term)) => {
                let command = Command::Direct { term, command: Box::new(form) };
                self.submit(config, command, to, cx);
            }
            (Some(form), None) => self.submit(config, form, to, cx),
            (None, _) => cx.probe("recovery/waits-for-nodes"),
        }
    }

    /// Returns the nodes that can be members of an epoch: this node, the nodes that it hears, and the nodes that these
    /// hear. The log must know the current life of each.
    fn available_nodes<R: Rules>(&self, config: &Config<R>, now: LocalTime) -> NodeSet {
        let heard = self.heard_nodes(now);
        let is_latest_life = |node: &NodeId| {
            let start = match *node {
                node if node == config.me() => self.starts.current,
                node if heard.contains(node) => self.peers[node].start,
                // Only other nodes hear it, and they do not report the number of its start.
                _ => return self.table.starts.contains_key(node),
            };
            self.table.starts.get(node) == Some(&start)
        };
        let reachable =
            heard.iter().fold(heard, |reachable, node| reachable.union(self.peers[node].hears));
        reachable.iter().chain([config.me()]).filter(is_latest_life).collect()
    }
}

/// Returns the earlier epoch with which a new one must have a node in common, or all nodes if the job waits for each.
fn required_overlap<R: Rules>(config: &Config<R>, loss_policy: LossPolicy) -> RequiredOverlap {
    match config.rules.required_overlap() {
        RequiredOverlap::LastThatRan if loss_policy == LossPolicy::Wait => {
            RequiredOverlap::AllThatRan
        }
        overlap => overlap,
    }
}

/// Returns true if there is no epoch yet, or if the current one cannot continue. `has_timed_out` is true if the epoch
/// should run by now.
fn needs_new_epoch(
    table: &Epochs,
    available: NodeSet,
    needs_spares: bool,
    has_timed_out: bool,
) -> bool {
    let roster = &table.roster;
    let has_left = |member: &NodeLife| {
        !available.contains(member.node) || table.latest_life(member.node) != Some(*member)
    };
    let spares = if needs_spares { &roster.spares } else { &[][..] };
    // A node that may hold the missing checkpoints can now join, or read its disk again.
    let has_awaited_node = !table.lacks.intersection(available).is_empty();
    table.current() == Epoch::default()
        || !table.blames.is_empty()
        || roster.ranks.iter().chain(spares).any(has_left)
        || has_awaited_node
        || (has_timed_out && !table.runs && table.lacks.is_empty())
}

/// Returns the pairs of nodes in conflict. A node with a failure of its own processes is paired with itself.
///
/// Only accusations by the members with the least progress count. Example: node 1 waits for node 0 in step 10, so node
/// 2 soon waits for node 1 in step 11. Node 2's accusation must not count, because node 1 is not at fault.
///
/// If a node has restarted since the epoch was formed, its crash explains its conflicts. They count as one failure of
/// its own, and not against the other nodes. The restart of a node with a rank also counts if it was too quick for an
/// accusation.
///
/// If the epoch did not run in time and no member accused another, the ranks that are not ready are at fault. If
/// checkpoints are missing, or a member has restarted, no other rank is.
fn find_conflicts(table: &Epochs) -> Vec<(NodeId, NodeId)> {
    let restarted =
        table.roster.members().filter(|member| table.latest_life(member.node) != Some(*member));
    let restarted: NodeSet = restarted.map(|member| member.node).collect();
    if table.blames.is_empty() && !table.runs {
        if !restarted.is_empty() {
            return restarted.iter().map(|node| (node, node)).collect();
        }
        let ranks = Rank::all(table.roster.ranks.len());
        let slow_ranks =
            ranks.filter(|rank| table.lacks.is_empty() && !table.ready.contains_key(rank));
        let slow_nodes = slow_ranks.filter_map(|rank| table.roster.node_of(rank));
        return slow_nodes.map(|node| (node, node)).collect();
    }
    let accusations = &table.blames;
    let least_progress = accusations.values().map(|accusation| accusation.progress).min();
    let relevant =
        accusations.iter().filter(|(_, accusation)| Some(accusation.progress) == least_progress);
    let conflicts = relevant.flat_map(|(accuser, Accusation { on: accused, .. })| {
        let itself = if accused.is_empty() { Some(*accuser) } else { None };
        accused.iter().chain(itself).map(|node| (*accuser, node))
    });
    let (explained, mut conflicts): (Vec<_>, Vec<_>) =
        conflicts.partition(|(one, other)| restarted.contains(*one) || restarted.contains(*other));
    let involved: NodeSet = explained.into_iter().flat_map(|(one, other)| [one, other]).collect();
    let failed = involved.union(table.roster.working_nodes()).intersection(restarted);
    conflicts.extend(failed.iter().map(|node| (node, node)));
    conflicts
}

#[cfg(test)]
mod tests {
    use super::super::conflicts::POINTS_PER_CONFLICT;
    use super::*;
    use crate::consensus::App;
    use crate::recovery::CorrectRules;
    use crate::recovery::job::JobState;
    use crate::starts::StartNumber;
    use alloc::vec;

    /// Returns a table of five nodes, of which the first three have ranks in a running epoch.
    fn running_table() -> Epochs {
        let mut table = Epochs::default();
        let member = |node: NodeId| NodeLife { node, start: StartNumber(1) };
        for node in NodeId::first(5) {
            table.apply(&Command::Join(member(node)));
        }
        let ranks = NodeId::first(3).map(member).collect();
        let after = Epoch(0);
        let spares = Vec::new();
        let link = RequiredOverlap::LastThatRan;
        table.apply(&Command::Form { after, ranks, spares, link });
        for rank in Rank::all(3) {
            table.apply(&Command::Ready { epoch: Epoch(1), rank, state: JobState::START });
        }
        assert!(table.runs);
        table
    }

    fn accuse(table: &mut Epochs, by: u8, progress: u64, accused: &[u8]) {
        let on = accused.iter().copied().map(NodeId).collect();
        let blame = Accusation { progress, on };
        table.apply(&Command::Accuse { epoch: table.current(), by: NodeId(by), blame });
    }

    /// Returns the nodes of the next epoch by rank, and adds the conflicts of the current one to `suspicions`.
    fn nodes_of_next_epoch(
        table: &Epochs,
        available: &[u8],
        suspicions: &mut NodeMap<Suspicion>,
    ) -> Option<Vec<u8>> {
        let available = available.iter().copied().map(NodeId).collect();
        let conflicts = find_conflicts(table);
        add_points(suspicions, &conflicts);
        let selection = Selection {
            table,
            rank_count: 3,
            loss_policy: LossPolicy::Spares,
            overlap: RequiredOverlap::LastThatRan,
            conflicts: &conflicts,
            suspicions,
            groups: &[],
        };
        let available = selection.without_conflicts(available);
        let (ranks, _) = selection.assign_ranks(available, |rank_count| rank_count)?;
        Some(ranks.iter().map(|member| member.node.0).collect())
    }

    #[test]
    fn nodes_keep_their_ranks_and_one_rank_must_stay() {
        let table = running_table();
        let mut suspicions = NodeMap::new(5, |_| Suspicion::default());
        assert_eq!(
            nodes_of_next_epoch(&table, &[0, 2, 3, 4], &mut suspicions),
            Some(vec![0, 3, 2])
        );
        assert_eq!(nodes_of_next_epoch(&table, &[4, 3, 1], &mut suspicions), Some(vec![3, 1, 4]));
        assert_eq!(nodes_of_next_epoch(&table, &[3, 4], &mut suspicions), None);
        let mut without_node_2 = table;
        without_node_2.ran = vec![NodeId(0), NodeId(1)];
        assert_eq!(nodes_of_next_epoch(&without_node_2, &[2, 3, 4], &mut suspicions), None);
    }

    #[test]
    fn a_node_in_conflict_with_many_stays_if_the_others_cannot_do_without_it() {
        let table = running_table();
        let suspicions = NodeMap::new(5, |_| Suspicion::default());
        let nodes = |nodes: &[u8]| nodes.iter().copied().map(NodeId).collect::<NodeSet>();
        // Without n0, n1 and n2 each have the only copy of a checkpoint, although they are in conflict.
        let conflicts = [(0, 3), (0, 4), (1, 2)].map(|(one, other)| (NodeId(one), NodeId(other)));
        let selection = Selection {
            table: &table,
            rank_count: 2,
            loss_policy: LossPolicy::Spares,
            overlap: RequiredOverlap::LastThatRan,
            conflicts: &conflicts,
            suspicions: &suspicions,
            groups: &[],
        };
        assert_eq!(selection.without_conflicts(nodes(&[0, 1, 2, 3, 4])), nodes(&[0, 1]));
    }

    #[test]
    fn only_the_accusation_with_the_least_progress_counts() {
        let mut table = running_table();
        let mut suspicions = NodeMap::new(5, |_| Suspicion::default());
        // n1 has not received n0's contribution, and n2 waits for n1's.
        accuse(&mut table, 2, 11, &[1]);
        accuse(&mut table, 1, 10, &[0]);
        suspicions[NodeId(0)].conflict_points = 1;
        assert_eq!(
            nodes_of_next_epoch(&table, &[0, 1, 2, 3, 4], &mut suspicions),
            Some(vec![3, 1, 2])
        );
    }

    #[test]
    fn a_restart_ends_the_conflicts_of_a_node() {
        let mut table = running_table();
        let mut coordinator = Coordinator::new(5);
        accuse(&mut table, 0, 0, &[1]);
        accuse(&mut table, 2, 0, &[1]);
        coordinator.update_suspicions(&table, &find_conflicts(&table), &CorrectRules, LocalTime(0));
        assert_eq!(coordinator.conflicts.len(), 2);
        let restarted = NodeLife { node: NodeId(1), start: StartNumber(2) };
        table.apply(&Command::Join(restarted));
        coordinator.update_suspicions(&table, &find_conflicts(&table), &CorrectRules, LocalTime(0));
        let conflicts =
            coordinator.conflicts.iter().map(|conflict| (conflict.lives, conflict.epoch));
        assert_eq!(Vec::from_iter(conflicts), [((restarted, restarted), Epoch(1))]);
    }

    #[test]
    fn the_last_holder_of_a_checkpoint_stays() {
        let mut table = running_table();
        let mut suspicions = NodeMap::new(5, |_| Suspicion::default());
        // The checkpoint of rank 1 is on n1 and n2. n1 has more conflicts than n2, and n2 more than n3.
        accuse(&mut table, 1, 0, &[2, 3]);
        accuse(&mut table, 2, 0, &[3, 4]);
        let nodes = nodes_of_next_epoch(&table, &[0, 1, 2, 3, 4], &mut suspicions).unwrap();
        assert!(nodes.contains(&1) != nodes.contains(&2), "{nodes:?}");
    }

    #[test]
    fn one_failure_keeps_the_rank_and_two_lose_it() {
        let mut table = running_table();
        let mut suspicions = NodeMap::new(5, |_| Suspicion::default());
        accuse(&mut table, 1, 0, &[]);
        // A correct accusation of other nodes does not count as a failure of its own.
        suspicions[NodeId(1)].conflict_points = POINTS_PER_CONFLICT;
        assert_eq!(
            nodes_of_next_epoch(&table, &[0, 1, 2, 3, 4], &mut suspicions),
            Some(vec![0, 1, 2])
        );
        assert_eq!(
            nodes_of_next_epoch(&table, &[0, 1, 2, 3, 4], &mut suspicions),
            Some(vec![0, 3, 2])
        );
    }
}

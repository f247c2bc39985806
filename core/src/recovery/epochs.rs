//! The table of epochs. It is the application of the replicated log, and safety depends on it.
//!
//! An epoch is a set of nodes that work on the job together. Each working node has a *rank*, the number of its program
//! in the job; the others are spares. The epoch **runs** once the root of its tree has reported that all ranks are ready with
//! the same state.
//!
//! The table accepts a new epoch only if it follows the current one and names the latest start of each node. One of
//! its ranks must be on a node that also had a rank in the last epoch that ran. This node works in the new epoch, so
//! the earlier epoch cannot continue without it. A node may have several ranks, but at least two nodes must work.
//!
//! Every command checks its conditions before it changes anything, so duplicate and late commands are harmless.
//!
//! **Short names.** Programs and traces use the fields of these types, so the fields keep these names:
//!
//! | field | content |
//! | --- | --- |
//! | `Command::Form::link` | the earlier epoch with which the new one must have a node in common |
//! | `blame`, `Epochs::blames` | an accusation; all accusations in the current epoch |
//! | `digest` | a result of the job |
//! | `Epochs::lacks` | the nodes that may have missing checkpoints |
//! | `Roster::misread` | the number of epochs that failed because of unreadable disks |
//! | `StableStates::ran` | the number of the last epoch that ran |
//! | `Epochs::ran` | the nodes that had a rank in that epoch |

use super::id::{Epoch, NodeLife};
use super::job::JobState;
use super::roster::{Roster, StableStates};
use super::training::Weights;
use crate::consensus::App;
use crate::starts::StartNumber;
use crate::{Never, NodeId, NodeSet, StableHash};
use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::mem;

/// The reason why a member cannot continue in an epoch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Accusation {
    /// The member's progress. A member with more progress may only be waiting for others that are stuck.
    pub progress: u64,
    /// The nodes that it waits for. Empty if one of its own processes failed, which will be restarted.
    pub on: NodeSet,
}

/// A result of the job.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct JobResult {
    /// The number of completed tasks; 1 in the first result.
    pub task: u64,
    /// The value shared by all ranks after these tasks.
    pub value: u64,
    /// The weights of the trained model after these tasks.
    pub weights: Weights,
}

/// The earlier epoch with which a new one must have a node in common.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum RequiredOverlap {
    /// The last one that ran. Epochs formed since then never ran and have no effect.
    #[default]
    LastThatRan,
    /// The last one that ran, with all nodes that had a rank in it.
    AllThatRan,
    /// The previous one, even if it never ran. This is unsafe and used only in tests.
    OneBefore,
    /// None. This is unsafe and used only by planted bugs.
    Nothing,
}

/// A command in the replicated log.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum Command {
    /// A node has started. Its earlier lives no longer take part in any epoch.
    Join(NodeLife),
    /// Forms a new epoch.
    Form {
        /// The current epoch. The command has no effect if there is a later one.
        after: Epoch,
        /// The working nodes, by rank.
        ranks: Vec<NodeLife>,
        /// The other members.
        spares: Vec<NodeLife>,
        /// The earlier epoch with which the new one must have a node in common.
        link: RequiredOverlap,
    },
    /// A command of an elected director of the recovery. It has no effect if the table has seen a command of a later
    /// director.
    Direct {
        /// The term of the director.
        term: u64,
        /// The command.
        command: Box<Command>,
    },
    /// All ranks can continue from this state, and their checkpoints are durable on two nodes.
    Ready {
        /// The epoch in which they are ready.
        epoch: Epoch,
        /// The state from which they can continue.
        state: JobState,
    },
    /// Asks the ranks of this running epoch to save their state and stop, for a planned change.
    Save(Epoch),
    /// The checkpoint of each rank in this state is durable on two nodes.
    Stable {
        /// The epoch in which the state was saved.
        epoch: Epoch,
        /// The saved state.
        state: JobState,
        /// True if the ranks have stopped in it.
        is_last: bool,
    },
    /// A task of the job is complete, and a stable state contains its result.
    Done {
        /// The epoch in which the first rank computed the result, or continued from a state that contains it.
        epoch: Epoch,
        /// The result.
        digest: JobResult,
    },
    /// A member cannot continue in this epoch.
    Accuse {
        /// The epoch in which the member cannot continue.
        epoch: Epoch,
        /// The member that cannot continue.
        by: NodeId,
        /// The reason.
        blame: Accusation,
    },
    /// Checkpoints of the stable state are missing until one of these nodes returns.
    Lack {
        /// The epoch that cannot run without the missing checkpoints.
        epoch: Epoch,
        /// The nodes that may have the missing checkpoints.
        nodes: NodeSet,
    },
}

impl Command {
    /// Returns the epoch on which a member reports with this command.
    pub(super) const fn epoch(&self) -> Option<Epoch> {
        match *self {
            Self::Ready { epoch, .. }
            | Self::Stable { epoch, .. }
            | Self::Done { epoch, .. }
            | Self::Accuse { epoch, .. }
            | Self::Lack { epoch, .. } => Some(epoch),
            Self::Join(_) | Self::Form { .. } | Self::Direct { .. } | Self::Save(_) => None,
        }
    }
}

/// The progress of the checkpoint before a planned change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum Saving {
    /// No change is planned.
    #[default]
    NotAsked,
    /// The ranks must save their state.
    Asked,
    /// They have stopped in the stable state.
    Done,
}

/// The table of epochs.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Epochs {
    /// The number of changes so far. Of two copies, the one with more changes is newer.
    pub changes: u64,
    /// The number of the latest start of each node that has joined.
    pub starts: BTreeMap<NodeId, StartNumber>,
    /// The members of the current epoch.
    pub roster: Roster,
    /// True if the current epoch runs.
    pub runs: bool,
    /// The progress of its last checkpoint.
    pub saving: Saving,
    /// The nodes that had a rank in the last epoch that ran, by rank. [`StableStates::ran`] has its number.
    pub ran: Vec<NodeId>,
    /// The newest stable states.
    pub stable: StableStates,
    /// The accusation of each member that cannot continue in the current epoch.
    pub blames: BTreeMap<NodeId, Accusation>,
    /// The nodes that may have missing checkpoints. Until one of them returns, the current epoch cannot run. Empty if
    /// no checkpoint is missing.
    pub lacks: NodeSet,
    /// The newest result.
    pub digest: JobResult,
    /// The latest term of a director whose command was applied, or 0 if no director was elected.
    pub term: u64,
    /// The term in which the current epoch was formed, or 0 if no elected director formed it.
    pub formed_in_term: u64,
}

impl Epochs {
    /// Returns the current epoch.
    #[must_use]
    pub const fn current(&self) -> Epoch {
        self.roster.epoch
    }

    /// Returns the first step whose checkpoints are still needed.
    #[must_use]
    pub const fn needed_from(&self) -> u64 {
        self.stable.before.step
    }

    /// Returns the latest life of a node, if it has joined.
    #[must_use]
    pub fn latest_life(&self, node: NodeId) -> Option<NodeLife> {
        Some(NodeLife { node, start: *self.starts.get(&node)? })
    }

    /// Returns the nodes of which at least one must have a rank in the next epoch. Empty if any nodes may form it.
    #[must_use]
    pub(crate) fn required_nodes(&self, overlap: RequiredOverlap) -> NodeSet {
        match overlap {
            RequiredOverlap::LastThatRan | RequiredOverlap::AllThatRan => {
                self.ran.iter().copied().collect()
            }
            RequiredOverlap::OneBefore => self.roster.working_nodes(),
            RequiredOverlap::Nothing => NodeSet::EMPTY,
        }
    }

    // Each of the following functions carries out one command. It returns true if the command changed the table.

    fn record_start(&mut self, NodeLife { node, start }: NodeLife) -> bool {
        let latest = self.starts.entry(node).or_default();
        let is_new = start > *latest;
        *latest = start.max(*latest);
        is_new
    }

    /// Forms the epoch after `after`, if all conditions hold.
    ///
    /// The epoch must include a rank of the last epoch that *ran*, not of the previous one. Example: epoch 1 runs on
    /// nodes 0 and 1. Epoch 2 is formed on nodes 1 and 2 and never runs. If epoch 3 could run on nodes 2 and 3, nodes 0
    /// and 1 might still be completing steps of epoch 1, and the job would continue twice.
    fn form_epoch(
        &mut self,
        after: Epoch,
        ranks: &[NodeLife],
        spares: &[NodeLife],
        overlap: RequiredOverlap,
    ) -> bool {
        let is_alive = |member: &NodeLife| self.latest_life(member.node) == Some(*member);
        let are_alive = ranks.iter().chain(spares).all(is_alive);
        let mut nodes: NodeSet = ranks.iter().map(|member| member.node).collect();
        let has_two_nodes = nodes.len() > 1 || ranks.len() < 2;
        let required = self.required_nodes(overlap);
        let has_overlap = match overlap {
            RequiredOverlap::AllThatRan => required.is_subset(nodes),
            _ => required.is_empty() || !required.intersection(nodes).is_empty(),
        };
        let are_spares_distinct = spares.iter().all(|member| nodes.insert(member.node));
        let has_all_ranks =
            !ranks.is_empty() && (self.ran.is_empty() || ranks.len() == self.ran.len());
        let are_valid = are_alive && has_two_nodes && are_spares_distinct && has_all_ranks;
        if after != self.current() || !are_valid || !has_overlap {
            return false;
        }
        // The members of the ending epoch had reported all checkpoints that they could read. If the epoch still waited
        // for a member, the missing checkpoints were unreadable.
        let has_failed_to_read = !self.lacks.intersection(self.roster.nodes()).is_empty();
        let failure_count = self.roster.misread.saturating_add(u32::from(has_failed_to_read));
        let misread = if self.runs { 0 } else { failure_count };
        let ranks = ranks.to_vec();
        let spares = spares.to_vec();
        let stable = self.stable.clone();
        self.roster = Roster { epoch: after.next(), ranks, spares, stable, misread };
        self.runs = false;
        self.lacks = NodeSet::EMPTY;
        self.formed_in_term = 0;
        self.saving = Saving::NotAsked;
        self.blames.clear();
        true
    }

    /// Lets the epoch run.
    fn record_ready(&mut self, state: JobState) -> bool {
        if self.runs || self.roster.ranks.is_empty() {
            return false;
        }
        self.runs = true;
        self.ran = self.roster.ranks.iter().map(|member| member.node).collect();
        self.set_stable(state);
        true
    }

    fn ask_to_save(&mut self) -> bool {
        let is_new = self.runs && self.saving == Saving::NotAsked;
        if is_new {
            self.saving = Saving::Asked;
        }
        is_new
    }

    /// Sets the newest stable state, and keeps one earlier stable state in case its checkpoints are lost.
    ///
    /// The earlier state must be from an earlier step. Example: states 20 and 30 are stable, but a checkpoint of state
    /// 30 is lost, so the job returns to state 20. The old state 30 then belongs to an abandoned computation, and this
    /// function drops it when the job sets state 20 as the newest.
    fn set_stable(&mut self, state: JobState) {
        let StableStates { state: newest, nodes, before, nodes_before, .. } =
            mem::take(&mut self.stable);
        let candidates = [(newest, nodes), (before, nodes_before)];
        // The initial state needs no checkpoint.
        let mut candidates = candidates.into_iter().filter(|(candidate, _)| candidate.step > 0);
        let previous = candidates.find(|(candidate, _)| candidate.step < state.step);
        let (before, nodes_before) = previous.unwrap_or_default();
        let nodes = self.ran.clone();
        let ran = self.current();
        self.stable = StableStates { state, nodes, before, nodes_before, ran };
    }

    fn record_stable(&mut self, state: JobState, is_last: bool) -> bool {
        let is_new = self.runs && state.step > self.stable.state.step;
        if is_new {
            self.set_stable(state);
            if is_last {
                self.saving = Saving::Done;
            }
        }
        is_new
    }

    fn record_result(&mut self, result: JobResult) -> bool {
        let is_new = self.runs && result.task > self.digest.task;
        if is_new {
            self.digest = result;
        }
        is_new
    }

    /// Records an accusation. Of each member's accusations, the table keeps the one with the least progress.
    fn record_accusation(&mut self, by: NodeId, accusation: Accusation) -> bool {
        let earlier = self.blames.get(&by);
        let is_new = earlier.is_none_or(|earlier| accusation.progress < earlier.progress);
        if is_new {
            self.blames.insert(by, accusation);
        }
        is_new
    }

    fn record_awaited_nodes(&mut self, nodes: NodeSet) -> bool {
        let earlier = self.lacks;
        self.lacks = earlier.union(nodes);
        self.lacks != earlier
    }
}

impl App for Epochs {
    type Command = Command;
    type Query = Never;
    type Output = ();

    fn apply(&mut self, command: &Command) {
        let has_changed = self.carry_out(command);
        self.changes += u64::from(has_changed);
    }

    fn query(&self, query: &Never) {
        match *query {}
    }
}

impl Epochs {
    /// Carries out a command. Returns true if it changed the table.
    fn carry_out(&mut self, command: &Command) -> bool {
        let current = self.current();
        match *command {
            Command::Join(member) => self.record_start(member),
            Command::Form { after, ref ranks, ref spares, link: overlap } => {
                self.form_epoch(after, ranks, spares, overlap)
            }
            Command::Ready { epoch, state } => epoch == current && self.record_ready(state),
            Command::Save(epoch) => epoch == current && self.ask_to_save(),
            Command::Stable { epoch, state, is_last } => {
                epoch == current && self.record_stable(state, is_last)
            }
            Command::Done { epoch, digest } => epoch == current && self.record_result(digest),
            Command::Accuse { epoch, by, blame: accusation } => {
                epoch == current && self.record_accusation(by, accusation)
            }
            Command::Lack { epoch, nodes } => epoch == current && self.record_awaited_nodes(nodes),
            Command::Direct { term, .. } if term < self.term => false,
            Command::Direct { term, ref command } => {
                let is_new_term = term > self.term;
                self.term = term;
                let has_changed = self.carry_out(command);
                if self.current() > current {
                    self.formed_in_term = term;
                }
                has_changed || is_new_term
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Fingerprint;
    use alloc::vec;

    fn member(node: u8, start: u32) -> NodeLife {
        NodeLife { node: NodeId(node), start: StartNumber(start) }
    }

    fn form(after: u64, ranks: &[(u8, u32)]) -> Command {
        let ranks = ranks.iter().map(|(node, start)| member(*node, *start)).collect();
        Command::Form {
            after: Epoch(after),
            ranks,
            spares: vec![],
            link: RequiredOverlap::LastThatRan,
        }
    }

    fn ready(epoch: u64, step: u64) -> Command {
        let state = JobState { step, epoch: Epoch(epoch), history: Fingerprint(1) };
        Command::Ready { epoch: Epoch(epoch), state }
    }

    /// Returns a table that four nodes have joined.
    fn table_with_four_nodes() -> Epochs {
        let mut table = Epochs::default();
        for node in 0..4 {
            table.apply(&Command::Join(member(node, 1)));
        }
        table
    }

    /// Returns the table after some commands.
    fn after(table: &Epochs, commands: &[Command]) -> Epochs {
        let mut table = table.clone();
        for command in commands {
            table.apply(command);
        }
        table
    }

    #[test]
    fn an_epoch_needs_a_rank_of_the_last_one_that_ran() {
        let first = after(&table_with_four_nodes(), &[form(0, &[(0, 1), (1, 1)]), ready(1, 0)]);
        assert!(first.runs && first.ran == [NodeId(0), NodeId(1)]);
        // The second epoch shares a node with the first and never runs. The third shares none with the first.
        let second = after(&first, &[form(1, &[(1, 1), (2, 1)])]);
        assert_eq!(second.current(), Epoch(2));
        assert_eq!(after(&second, &[form(2, &[(2, 1), (3, 1)])]), second);
        assert_eq!(after(&second, &[form(2, &[(3, 1), (0, 1)])]).current(), Epoch(3));
        // A restarted node has also left the epoch that ran.
        let after_restart = [Command::Join(member(0, 2)), form(2, &[(3, 1), (0, 2)])];
        assert_eq!(after(&second, &after_restart).current(), Epoch(3));
    }

    #[test]
    fn epochs_that_fail_because_of_unreadable_disks_are_counted() {
        let lacks = |epoch, node| Command::Lack {
            epoch: Epoch(epoch),
            nodes: [NodeId(node)].into_iter().collect(),
        };
        let next = |after| form(after, &[(0, 1), (1, 1)]);
        // n3 is unreachable, and n1 has reported all checkpoints that it can read.
        let table = after(&table_with_four_nodes(), &[next(0), lacks(1, 3), next(1)]);
        assert_eq!(table.roster.misread, 0);
        let table = after(&table, &[lacks(2, 1), next(2), next(3)]);
        assert_eq!(table.roster.misread, 1);
        let table = after(&table, &[ready(4, 0), next(4)]);
        assert_eq!(table.roster.misread, 0);
    }

    #[test]
    fn late_and_invalid_commands_have_no_effect() {
        let table = after(&table_with_four_nodes(), &[form(0, &[(0, 1), (1, 1)])]);
        for late in [
            form(0, &[(0, 1), (1, 1)]),
            form(1, &[(0, 2), (1, 1)]),
            form(1, &[(0, 1), (0, 1)]),
            form(1, &[]),
            Command::Join(member(0, 1)),
            ready(0, 0),
            Command::Save(Epoch(1)),
            Command::Stable {
                epoch: Epoch(1),
                state: JobState { step: 9, ..JobState::START },
                is_last: true,
            },
            Command::Done {
                epoch: Epoch(1),
                digest: JobResult { task: 1, ..JobResult::default() },
            },
        ] {
            assert_eq!(after(&table, core::slice::from_ref(&late)), table, "{late:?}");
        }
    }

    #[test]
    fn commands_of_former_directors_have_no_effect() {
        let direct = |term, command| Command::Direct { term, command: Box::new(command) };
        let ranks = [(0, 1), (1, 1)];
        let table = after(&table_with_four_nodes(), &[direct(3, form(0, &ranks))]);
        assert_eq!((table.current(), table.formed_in_term), (Epoch(1), 3));
        // The next director has taken over, although its own command came too late.
        let table = after(&table, &[direct(5, form(0, &ranks))]);
        assert_eq!((table.current(), table.formed_in_term, table.term), (Epoch(1), 3, 5));
        assert_eq!(after(&table, &[direct(4, form(1, &ranks))]), table);
        assert_eq!(after(&table, &[direct(5, form(1, &ranks))]).current(), Epoch(2));
    }

    #[test]
    fn a_planned_change_waits_for_the_last_state() {
        let epoch = Epoch(1);
        let stable = |step, is_last| Command::Stable {
            epoch,
            state: JobState { step, ..JobState::START },
            is_last,
        };
        let begin =
            [form(0, &[(0, 1), (1, 1)]), ready(1, 9), Command::Save(epoch), stable(10, false)];
        let asked = after(&table_with_four_nodes(), &begin);
        assert_eq!(asked.saving, Saving::Asked);
        let saved = after(&asked, &[stable(12, true), Command::Save(epoch)]);
        assert_eq!((saved.saving, saved.stable.state.step), (Saving::Done, 12));
        assert_eq!(after(&saved, &[form(1, &[(0, 1), (2, 1)])]).saving, Saving::NotAsked);
    }
}

//! Checks FS27: the entries of the log decide the table of epochs.
//!
//! The other checks take rosters and stable states from the services. So this one applies the chosen commands with a
//! second implementation, which shares only the data types with the first.

use crate::recovery::process::Process;
use crate::recovery::properties::FS27;
use interregnum_core::consensus::{LogEntry, LogSlot};
use interregnum_core::paxos::{Ballot, Record};
use interregnum_core::recovery::{
    Command, Epoch, Epochs, JobState, MANAGER, NodeLife, RequiredOverlap, Roster, Saving,
    StableStates,
};
use interregnum_sim::prelude::*;
use std::collections::BTreeMap;

/// The table that follows from the chosen entries, and the check of FS27.
#[derive(Clone, Debug, Default)]
pub(crate) struct AgreedEpochs {
    pub(crate) table: Epochs,
    /// The last slot that any node has applied.
    applied: LogSlot,
    /// The entry of the highest ballot in each later slot. Once a node applies the slot, this is the chosen entry.
    entries: BTreeMap<LogSlot, (Ballot, LogEntry<Epochs>)>,
    /// The services that have had no input since their start. They copy the table from their log in the first step.
    starting: NodeSet,
    /// The services whose tables were found equal to the present one.
    judged: NodeSet,
}

impl AgreedEpochs {
    /// Follows the log. The table of a service is visible only between its steps, so it is judged before each input.
    pub(crate) fn on_event(
        &mut self,
        event: &Event<'_, Process>,
        view: View<'_, Process>,
        judge: &mut Judge,
    ) -> Option<Failure> {
        let service = match *event {
            Event::Written {
                record: Layers::Lower(Record::Accepted { slot, ballot, entry }),
                ..
            } if *slot > self.applied => {
                if self.entries.get(slot).is_none_or(|(highest, _)| ballot > highest) {
                    self.entries.insert(*slot, (*ballot, entry.clone()));
                }
                return None;
            }
            Event::Booted { process, .. } if process.part == MANAGER => {
                self.starting.insert(process.node);
                self.judged.remove(process.node);
                return None;
            }
            Event::Delivered { to: process, .. }
            | Event::Fired { process, .. }
            | Event::ToldExit { process, .. }
                if process.part == MANAGER =>
            {
                process
            }
            _ => return None,
        };
        let machine = view.machine(service)?;
        let applied = machine.layer().map_or(LogSlot::ZERO, |log| log.applied_state().0);
        let table = machine.table()?;
        let is_first = applied > self.applied;
        while self.applied < applied {
            self.applied = self.applied.next();
            if let Some((_, LogEntry::Order(command))) = self.entries.remove(&self.applied) {
                let mut next = self.table.clone();
                apply(&mut next, &command);
                next.changes += u64::from(next != self.table);
                if next.changes > self.table.changes {
                    self.judged = NodeSet::EMPTY;
                }
                self.table = next;
            }
        }
        // A service that lags is judged once it has caught up, and then only once per beat.
        let is_due = matches!(event, Event::Fired { timer: Layers::Upper(_), .. });
        let is_starting = self.starting.remove(service.node);
        // The leader sends some tables in the very step in which it has applied their entries.
        let is_ahead = table.changes > self.table.changes
            && machine.layer().is_none_or(|log| log.applied_state().1.app.changes < table.changes);
        if is_starting || is_ahead || !(is_first || is_due && table.changes >= self.table.changes) {
            return None;
        }
        // A node without a log shares the table of a keeper, and a comparison on each one would visit all pairs of nodes.
        let is_copy = machine.layer().is_none() && table.changes == self.table.changes;
        if is_copy && !self.judged.insert(service.node) {
            return None;
        }
        judge.exercised(&FS27);
        (*table != self.table).then(|| {
            let now = view.now();
            let node = service.node;
            let summary = format!("the table of epochs on {node} does not follow from the log");
            let failure = Failure::new(&FS27, summary).because(now, node, format!("has {table:?}"));
            failure.because(now, node, format!("should have {:?}", self.table))
        })
    }
}

fn apply(table: &mut Epochs, command: &Command) {
    let current = table.roster.epoch;
    match *command {
        Command::Join(NodeLife { node, start }) if table.starts.get(&node) < Some(&start) => {
            table.starts.insert(node, start);
        }
        Command::Direct { term, ref command } if term >= table.term => {
            table.term = term;
            apply(table, command);
            if table.roster.epoch != current {
                table.formed_in_term = term;
            }
        }
        Command::Form { after, ref ranks, ref spares, link } if after == current => {
            form(table, ranks, spares, link);
        }
        Command::Ready { epoch, state } if epoch == current && epoch > Epoch(0) && !table.runs => {
            table.runs = true;
            table.ran = table.roster.ranks.iter().map(|member| member.node).collect();
            make_stable(table, state);
        }
        Command::Save(epoch) if epoch == current && table.runs => {
            table.saving = table.saving.max(Saving::Asked);
        }
        Command::Stable { epoch, state, is_last }
            if epoch == current && table.runs && state.step > table.stable.state.step =>
        {
            make_stable(table, state);
            table.saving = if is_last { Saving::Done } else { table.saving };
        }
        Command::Done { epoch, digest }
            if epoch == current && table.runs && digest.task > table.digest.task =>
        {
            table.digest = digest;
        }
        Command::Accuse { epoch, by, blame } if epoch == current => {
            let kept = table.blames.entry(by).or_insert(blame);
            *kept = std::cmp::min_by_key(*kept, blame, |blame| blame.progress);
        }
        Command::Lack { epoch, nodes } if epoch == current => {
            table.lacks = table.lacks.union(nodes);
        }
        _ => {}
    }
}

/// Begins the next epoch, if it may have these members.
fn form(table: &mut Epochs, ranks: &[NodeLife], spares: &[NodeLife], link: RequiredOverlap) {
    let roster = &table.roster;
    let failed_reads = u32::from(roster.members().any(|member| table.lacks.contains(member.node)));
    let next = Roster {
        epoch: Epoch(roster.epoch.0 + 1),
        ranks: ranks.to_vec(),
        spares: spares.to_vec(),
        stable: table.stable.clone(),
        misread: if table.runs { 0 } else { roster.misread + failed_reads },
    };
    let working = next.working_nodes();
    let keeps_one = |old: NodeSet| old.is_empty() || old.iter().any(|node| working.contains(node));
    let is_linked = match link {
        RequiredOverlap::LastThatRan => keeps_one(table.ran.iter().copied().collect()),
        RequiredOverlap::AllThatRan => table.ran.iter().all(|node| working.contains(*node)),
        RequiredOverlap::OneBefore => keeps_one(roster.working_nodes()),
        RequiredOverlap::Nothing => true,
    };
    let is_valid = working.len() >= 2
        && [0, ranks.len()].contains(&table.ran.len())
        && next.nodes().difference(working).iter().count() == spares.len()
        && next.members().all(|member| table.starts.get(&member.node) == Some(&member.start));
    if is_linked && is_valid {
        let Epochs { changes, starts, ran, stable, digest, term, .. } = std::mem::take(table);
        let empty = Epochs::default();
        *table = Epochs { changes, starts, ran, stable, digest, term, roster: next, ..empty };
    }
}

/// Makes a state the newest stable one. The latest stable state of an earlier step, other than step 0, stays too.
fn make_stable(table: &mut Epochs, state: JobState) {
    let old = &table.stable;
    let nodes = table.ran.clone();
    let ran = table.roster.epoch;
    let mut stable = StableStates { state, nodes, ran, ..StableStates::default() };
    for (earlier, nodes) in [(old.before, &old.nodes_before), (old.state, &old.nodes)] {
        if (1..state.step).contains(&earlier.step) {
            stable.before = earlier;
            stable.nodes_before = nodes.clone();
        }
    }
    table.stable = stable;
}

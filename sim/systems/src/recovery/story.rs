//! The words of fault management in the story of a run.

use crate::recovery::checks::evidence::state_of;
use crate::recovery::process::Process;
use interregnum_core::paxos::CorrectRules;
use interregnum_core::recovery::echo::Echo;
use interregnum_core::recovery::{
    Command, Epoch, Epochs, LibraryNotice, Log, Message, Notice, Rank, RankData, Record, Report,
    Roster,
};
use interregnum_paxos::stack;
use interregnum_sim::check::layer_event;
use interregnum_sim::prelude::*;
use std::collections::BTreeMap;

/// The most ranks that one moment names.
const MAX_NAMED_RANKS: usize = 3;

/// Tells the stages of each recovery once.
#[derive(Default)]
pub(crate) struct RecoveryStages {
    /// The roster of the latest epoch.
    roster: Option<Roster>,
    /// The latest epochs in which a node has accused others, and in which a checkpoint was fetched.
    accused_in: Option<Epoch>,
    fetched_in: Option<Epoch>,
    /// The latest epoch that was saved for a planned change.
    saved_in: Option<Epoch>,
    /// The latest epoch in which a program was restored.
    restored_in: Option<Epoch>,
    /// The step of the latest durable checkpoint of each rank on each node.
    checkpoints: BTreeMap<NodeId, BTreeMap<Rank, u64>>,
}

impl RecoveryStages {
    fn on_roster(&mut self, roster: &Roster, view: View<'_, Process>, moments: &mut Moments) {
        if self.roster.as_ref().is_some_and(|known| known.epoch >= roster.epoch) {
            return;
        }
        let Some(old) = self.roster.replace(roster.clone()) else { return };
        let mut moves = Vec::new();
        for rank in Rank::all(roster.ranks.len()) {
            if let Some(node) = roster.node_of(rank)
                && old.node_of(rank) != Some(node)
            {
                moves.push(format!("rank {} moves to {node}", rank.0));
            }
        }
        let change = match moves.len() {
            0 => "all ranks stay on their nodes".to_owned(),
            1..=MAX_NAMED_RANKS => moves.join(", "),
            count => format!("{count} ranks move to other nodes"),
        };
        let who = director(view)
            .map_or("the managers form".to_owned(), |node| format!("{node} directs, and forms"));
        moments.tell(format!("{who} the epoch {}: {change}", roster.epoch));
    }

    fn on_restore(&mut self, node: NodeId, epoch: Epoch, work: &RankData, moments: &mut Moments) {
        if self.restored_in.is_some_and(|known| known < epoch) {
            moments.tell(format!(
                "the proxies are launched again for {epoch}, and select the common state of step {}",
                work.step
            ));
        }
        self.restored_in = self.restored_in.max(Some(epoch));
        if work.step > 0 {
            moments.add_detail(format!("{node} restores {} for {epoch}", describe_work(work)));
        }
    }
}

/// Returns the elected director. Without an election, the leader of the log directs.
fn director(view: View<'_, Process>) -> Option<NodeId> {
    let directs = |process: &ProcessId| {
        view.machine(*process).is_some_and(|it| it.term(view.local_time(process.node)).is_some())
    };
    let elected = view.processes().find(directs);
    elected.or_else(|| stack::leader::<_, Epochs, CorrectRules>(view)).map(|process| process.node)
}

impl Storyteller<Process> for RecoveryStages {
    fn observe(
        &mut self,
        event: &Event<'_, Process>,
        view: View<'_, Process>,
        moments: &mut Moments,
    ) {
        match event {
            Event::Sent { message: Layers::Upper(Message::Order { command, .. }), .. } => {
                if let Command::Accuse { epoch, by, blame } = command
                    && self.accused_in < Some(*epoch)
                {
                    self.accused_in = Some(*epoch);
                    moments.tell(if blame.on.iter().all(|node| node == *by) {
                        format!("{by} reports a failure, and the job stops")
                    } else {
                        format!("{by} accuses {}, and the job stops", blame.on)
                    });
                }
            }
            Event::Notified {
                notice: Layers::Upper(Notice::Total { epoch, step, total }), ..
            } if total.is_last && self.saved_in < Some(*epoch) => {
                self.saved_in = Some(*epoch);
                moments.tell(format!(
                    "the job stops and saves step {}, for a planned change",
                    step + 1
                ));
            }
            Event::Delivered {
                from,
                to,
                message: Layers::Upper(Message::Part { epoch, rank, work }),
                ..
            } if self.fetched_in < Some(*epoch) => {
                self.fetched_in = Some(*epoch);
                moments.tell(format!(
                    "{} fetches the checkpoint of rank {} at step {} from {}",
                    to.node, rank.0, work.step, from.node
                ));
            }
            Event::Noticed {
                to, notice: Layers::Upper(Notice::Restore { epoch, work }), ..
            } => self.on_restore(to.node, *epoch, work, moments),
            Event::Durable { record: Layers::Upper(Record::Roster(roster)), .. } => {
                self.on_roster(roster, view, moments);
            }
            Event::Durable {
                node,
                record: Layers::Upper(Record::Checkpoint { rank, work }),
                ..
            } => {
                self.checkpoints.entry(*node).or_default().insert(*rank, work.step);
            }
            Event::Replaced { node } => {
                self.checkpoints.remove(node);
            }
            _ => {}
        }
    }

    fn wording(&self, event: &Event<'_, Process>) -> Wording {
        let words = match event {
            Event::Sent { message: Layers::Upper(message), .. }
            | Event::Delivered { message: Layers::Upper(message), .. } => describe_message(message),
            Event::Notified { notice: Layers::Upper(notice), .. }
            | Event::Noticed { notice: Layers::Upper(notice), .. } => describe_notice(notice),
            Event::Written { record: Layers::Upper(Record::Checkpoint { work, .. }), .. } => {
                Some(format!("Checkpoint({})", describe_work(work)))
            }
            Event::Written { record: Layers::Upper(Record::Roster(roster)), .. } => {
                Some(format!("Roster({}, ranks on {:?})", roster.epoch, roster.ranks))
            }
            _ if layer_event::<_, Log>(event).is_some() => return Wording::LowerLayer,
            _ => None,
        };
        words.map_or(Wording::Plain, Wording::Words)
    }

    fn describe_node(&self, node: NodeId) -> Option<String> {
        let roster = self.roster.as_ref()?;
        let mut clauses = Vec::new();
        if roster.working_nodes().contains(node) {
            clauses.push(format!("has {}", describe_ranks(roster.ranks_of(node))));
        } else if roster.nodes().contains(node) {
            clauses.push("is a spare".to_owned());
        }
        if let Some(checkpoints) = self.checkpoints.get(&node)
            && let Some(step) = checkpoints.values().max()
        {
            let ranks = checkpoints.keys().copied().filter(|rank| checkpoints[rank] == *step);
            clauses.push(format!("saved step {step} of {}", describe_ranks(ranks)));
        }
        Some(clauses.join("; "))
    }
}

fn describe_ranks(ranks: impl Iterator<Item = Rank>) -> String {
    let numbers = Vec::from_iter(ranks.map(|rank| rank.0.to_string()));
    let noun = if numbers.len() == 1 { "rank" } else { "ranks" };
    format!("{noun} {}", numbers.join(", "))
}

fn describe_work(work: &RankData) -> String {
    format!("rank {} in {:?}", work.rank.0, state_of(work))
}

fn describe_message(message: &Message) -> Option<String> {
    Some(match message {
        Message::Order { command: Command::Done { epoch, digest }, .. } => {
            format!("Done({epoch}, task {})", digest.task)
        }
        Message::Order { command, .. } => format!("{command:?}"),
        Message::Beat(beat) => format!("Beat(hears {})", beat.hears),
        Message::Echo(Echo::Request { .. }) => "EchoRequest".to_owned(),
        Message::Echo(Echo::Reply { own_delay, .. }) => format!("EchoReply(own delay {own_delay})"),
        Message::Table { table, .. } => format!("Table({})", table.current()),
        Message::Part { epoch, work, .. } => format!("Part({epoch}, {})", describe_work(work)),
        Message::Keep { work, .. } => format!("Keep({})", describe_work(work)),
        Message::Contribute { epoch, sum: Some((step, _)) } => {
            format!("Contribute({epoch}, step {step})")
        }
        Message::Total { epoch, total: Some((step, _)), .. } => {
            format!("Total({epoch}, step {step})")
        }
        Message::Inventory { epoch, inventories: Some(all) } => {
            format!("Inventory({epoch}, of {})", NodeSet::from_iter(all.held.keys().copied()))
        }
        Message::Selected { epoch, selection: Some(selection) } => match selection.state {
            Ok(state) => format!("Selected({epoch}, {state:?})"),
            Err(nodes) => format!("Selected({epoch}, nothing without {nodes})"),
        },
        Message::Contribute { epoch, .. }
        | Message::Total { epoch, .. }
        | Message::Inventory { epoch, .. }
        | Message::Selected { epoch, .. } => format!("Waiting({epoch})"),
        _ => return None,
    })
}

fn describe_notice(notice: &Notice) -> Option<String> {
    Some(match notice {
        Notice::Report(report) => describe_report(report),
        Notice::Restore { epoch, work } => format!("Restore({epoch}, {})", describe_work(work)),
        Notice::Step { epoch, step, checkpoint: None, .. } => format!("Step({epoch}, step {step})"),
        Notice::Step { epoch, step, .. } => {
            format!("Step({epoch}, step {step}, with a checkpoint)")
        }
        Notice::Total { epoch, step, .. } => format!("Total({epoch}, step {step})"),
        Notice::Library(
            LibraryNotice::Send { message, .. } | LibraryNotice::Received { message, .. },
        ) => describe_message(message).unwrap_or_else(|| format!("{message:?}")),
        Notice::Library(LibraryNotice::Reduce { epoch, step, own, .. }) => {
            format!("Reduce({epoch}, step {step}, saved {:?})", own.saved.unwrap_or_default())
        }
        Notice::Library(LibraryNotice::Reduced { epoch, step, saved, .. }) => match saved {
            Some(saved) => format!("Reduced({epoch}, step {step}, all saved {saved:?})"),
            None => format!("Reduced({epoch}, step {step})"),
        },
        Notice::Library(notice) => format!("{notice:?}"),
        _ => return None,
    })
}

fn describe_report(report: &Report) -> String {
    let mut clauses = vec![report.epoch.to_string()];
    clauses.extend(report.ready.map(|state| format!("ready in {state:?}")));
    clauses.extend(report.stable.map(|state| format!("stable {state:?}")));
    clauses.extend(report.digest.map(|result| format!("result of task {}", result.task)));
    clauses.extend(report.blame.map(|blame| format!("blames {}", blame.on)));
    if !report.lacks.is_empty() {
        clauses.push(format!("lacks {}", report.lacks));
    }
    format!("Report({})", clauses.join(", "))
}

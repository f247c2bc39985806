//! Collects the events of the trial, and sums them up by their kinds.

use super::kinds_of_events::{constant_parts, distinctive_part, pattern_of_path};
use crate::cluster::clock::TrueTime;
use crate::outcome::{Outcome, TraceLine};
use crate::plan::survey::{Moment, ProgramEvent};
use crate::record::trace::Recorder;
use crate::scenario::{SYNC_SEAM, SeamTrigger, WRITE_SEAM};
use crate::system::NodeKind;
use interregnum_core::{Activity, FileActivity, Fingerprint, NodeId, NodeSet, ProcessId, Span};
use std::collections::BTreeMap;

/// An event within this time after a start may belong to that start.
const START_TIME: Span = Span::secs(1);
/// Ids without digits can make each line a kind of its own. Further kinds are ignored.
const MAX_KINDS: usize = 1_000;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Seen {
    /// A line with these constant parts.
    Line(Vec<String>),
    DataFor(NodeId),
    Other(ProgramEvent),
}

#[derive(Clone, Copy)]
struct Sighting {
    node: NodeId,
    at: TrueTime,
    follows_restart: bool,
}

#[derive(Default)]
struct NodeState {
    lives: u32,
    started_at: TrueTime,
    /// The time of its latest line, unless it has done something else since.
    printed_at: Option<TrueTime>,
}

#[derive(Default)]
pub(super) struct Sightings {
    nodes: BTreeMap<NodeId, NodeState>,
    events: BTreeMap<Seen, Vec<Sighting>>,
}

impl Recorder for Sightings {
    fn wants(&mut self, _: u64, _: TrueTime, _: Fingerprint) -> bool {
        false
    }

    fn take(&mut self, _: TraceLine) {}

    fn wants_activities(&self) -> bool {
        true
    }

    fn take_activity(&mut self, at: TrueTime, process: ProcessId, activity: Activity) {
        let node = process.node;
        let state = self.nodes.entry(node).or_default();
        let seen = match activity {
            Activity::Wakes => {
                state.lives += 1;
                state.started_at = at;
                return;
            }
            // A fault after any line of a banner or of a stack trace would find the same state.
            Activity::Prints(_) if state.printed_at == Some(at) => return,
            Activity::Prints(line) => Seen::Line(constant_parts(&line)),
            Activity::Writes { link, .. } if link.peer != node => Seen::DataFor(link.peer),
            Activity::File { path, operation } => {
                let Some(seam) = seam_of(&operation) else { return };
                Seen::Other(ProgramEvent::File { seam, pattern: pattern_of_path(&path) })
            }
            Activity::ChangesRole { name, has_role } => {
                Seen::Other(ProgramEvent::Role { name, begins: has_role })
            }
            _ => return,
        };
        state.printed_at = matches!(seen, Seen::Line(_)).then_some(at);
        let follows_restart = state.lives > 1 && at.since(state.started_at) <= START_TIME;
        if self.events.len() < MAX_KINDS || self.events.contains_key(&seen) {
            self.events.entry(seen).or_default().push(Sighting { node, at, follows_restart });
        }
    }
}

fn seam_of(operation: &FileActivity) -> Option<&'static str> {
    match operation {
        FileActivity::Sync => Some(SYNC_SEAM),
        FileActivity::Write { .. } => Some(WRITE_SEAM),
        FileActivity::Create => Some(SeamTrigger::CREATE),
        FileActivity::RenameFrom(_) => Some(SeamTrigger::RENAME),
        FileActivity::Remove => Some(SeamTrigger::REMOVE),
        FileActivity::Resize(_) => Some(SeamTrigger::RESIZE),
        _ => None,
    }
}

impl Sightings {
    /// Leaves out the events before the faults, because those of a first start may never recur.
    pub(super) fn into_moments(
        self,
        kinds: &[NodeKind],
        programs: NodeSet,
        trial: &Outcome,
    ) -> Vec<Moment> {
        let start = TrueTime::ZERO.after(trial.start_of_faults());
        let length = TrueTime(trial.virtual_ns).since(start);
        let mut groups = Vec::from_iter(kinds.iter().map(|kind| kind.nodes));
        if groups.is_empty() {
            groups.push(programs);
        }
        let mut moments = Vec::new();
        for (event, sightings) in self.by_event(kinds) {
            for &nodes in &groups {
                let mut own = sightings.clone();
                own.retain(|it| nodes.contains(it.node) && it.at >= start);
                if own.is_empty() {
                    continue;
                }
                moments.push(Moment {
                    event: event.clone(),
                    nodes,
                    is_on_each_node: NodeSet::from_iter(own.iter().map(|it| it.node)) == nodes,
                    mean_gap: length.mul_div_floor(1, own.len() as u64),
                    needs_restart: own.iter().all(|it| it.follows_restart),
                });
            }
        }
        moments
    }

    fn by_event(&self, kinds: &[NodeKind]) -> BTreeMap<ProgramEvent, Vec<Sighting>> {
        let mut lines = Vec::new();
        for seen in self.events.keys() {
            if let Seen::Line(parts) = seen {
                lines.push(parts.as_slice());
            }
        }
        let mut events = BTreeMap::<ProgramEvent, Vec<Sighting>>::new();
        for (seen, sightings) in &self.events {
            let event = match seen {
                Seen::Line(parts) => {
                    let Some(text) = distinctive_part(parts, &lines) else { continue };
                    ProgramEvent::Line(text.to_owned())
                }
                Seen::DataFor(node) => {
                    let kind = kinds.iter().find(|kind| kind.nodes.contains(*node));
                    ProgramEvent::Data { receivers: kind.map_or("all", |kind| kind.name) }
                }
                Seen::Other(event) => event.clone(),
            };
            events.entry(event).or_default().extend(sightings);
        }
        events
    }
}

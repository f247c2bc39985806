//! Follows the connections of programs: which write each read returns, and what is left open at the end.

use super::TraceStep;
use interregnum_core::{Activity, Link, NodeId};
use interregnum_sim::cluster::event::EventKind as Kind;
use std::collections::BTreeMap;

/// One end of a TCP connection. Steps are named by their indices.
pub(crate) struct End<'t> {
    pub(crate) node: NodeId,
    pub(crate) link: Link,
    pub(crate) is_accepted: bool,
    /// False if the trace begins after the connection.
    has_beginning: bool,
    pub(crate) latest_step: usize,
    /// Each write after its position in the stream.
    writes: Vec<(u64, usize, &'t [u8])>,
    /// The number of bytes of this end that the other one has read.
    read_count: u64,
    /// The first read since its latest write.
    pub(crate) unanswered: Option<(usize, &'t [u8])>,
    /// The number of steps in which it has read.
    reading_steps: usize,
    /// The step in which it was closed or has failed, or its process has stopped.
    pub(crate) ended_in: Option<usize>,
    pub(crate) has_read_end: bool,
    /// The index of the other end.
    pub(crate) other: Option<usize>,
}

impl<'t> End<'t> {
    /// Returns true if it only receives, like one of the two connections between peers that each send on their own.
    pub(crate) const fn is_one_way(&self) -> bool {
        self.writes.is_empty() && self.reading_steps > 3
    }

    /// Returns the writes of which the other end has read nothing, each with its position.
    pub(crate) fn unread_writes(&self) -> &[(u64, usize, &'t [u8])] {
        let count = self.writes.partition_point(|(position, ..)| *position < self.read_count);
        if self.has_beginning { &self.writes[count..] } else { &[] }
    }
}

#[derive(Default)]
pub(crate) struct Connections<'t> {
    pub(crate) ends: Vec<End<'t>>,
    /// The latest end with each node and link. Ports are used again.
    latest: BTreeMap<(NodeId, Link), usize>,
    /// For each read, by its step, link and position, the step of the write of its first byte.
    pub(crate) writers: BTreeMap<(usize, Link, u64), usize>,
    /// For each step and link, the index of its end.
    by_step: BTreeMap<(usize, Link), usize>,
}

pub(crate) const fn link_of(activity: &Activity) -> Option<Link> {
    use Activity::*;
    match activity {
        Connects(link) | Accepts(link) | EndsWriting(link) => Some(*link),
        Reads { link, .. } | Writes { link, .. } | Closes { link, .. } | Loses { link, .. } => {
            Some(*link)
        }
        _ => None,
    }
}

impl<'t> Connections<'t> {
    /// Also makes each write the cause of the step that reads it, in place of the packet, which may be a repetition.
    /// The trace has no gap from the line `complete_from` on.
    pub(crate) fn follow(steps: &mut [TraceStep<'t>], complete_from: u64) -> Self {
        let mut connections = Self::default();
        for (index, step) in steps.iter_mut().enumerate() {
            // The reads and writes in a gap are unknown.
            if step.first().line < complete_from {
                continue;
            }
            let Some(node) = step.node else { continue };
            for activity in Vec::from_iter(step.activities()) {
                if let Some(link) = link_of(activity).filter(|link| !link.is_udp) {
                    connections.add(index, step, node, link, activity);
                }
            }
            if step.has(Kind::Crashed) || step.has(Kind::Halted) {
                for end in connections.ends.iter_mut().filter(|end| end.node == node) {
                    end.ended_in.get_or_insert(index);
                }
            }
        }
        connections
    }

    fn add(
        &mut self,
        index: usize,
        step: &mut TraceStep<'t>,
        node: NodeId,
        link: Link,
        activity: &'t Activity,
    ) {
        let own = self.find_or_open(index, node, link, activity);
        self.by_step.insert((index, link), own);
        let end = &mut self.ends[own];
        let previous = std::mem::replace(&mut end.latest_step, index);
        if previous != index {
            step.previous_on_connection = Some(previous);
        }
        match activity {
            Activity::Writes { position, bytes, .. } => {
                end.writes.push((*position, index, bytes));
                end.unanswered = None;
            }
            Activity::Closes { .. } | Activity::Loses { .. } => {
                _ = end.ended_in.get_or_insert(index)
            }
            Activity::Reads { bytes, .. } if bytes.is_empty() => end.has_read_end = true,
            Activity::Reads { position, bytes, .. } => {
                end.unanswered.get_or_insert((index, bytes));
                end.reading_steps += usize::from(previous != index);
                let Some(other) = end.other else { return };
                let writer = &mut self.ends[other];
                writer.read_count = position + bytes.len() as u64;
                let count = writer.writes.partition_point(|(start, ..)| start <= position);
                if let Some((_, write, _)) = writer.writes[..count].last() {
                    self.writers.insert((index, link, *position), *write);
                    step.cause = Some(*write).filter(|write| *write < index).or(step.cause);
                }
            }
            _ => {}
        }
    }

    fn find_or_open(
        &mut self,
        step: usize,
        node: NodeId,
        link: Link,
        activity: &Activity,
    ) -> usize {
        let has_beginning = matches!(activity, Activity::Connects(_) | Activity::Accepts(_));
        if !has_beginning && let Some(known) = self.latest.get(&(node, link)) {
            return *known;
        }
        let own = self.ends.len();
        let mut other = None;
        if !matches!(activity, Activity::Connects(_)) {
            other = self.latest.get(&(link.peer, link.reversed(node))).copied();
        }
        if let Some(other) = other {
            self.ends[other].other = Some(own);
        }
        self.latest.insert((node, link), own);
        self.ends.push(End {
            node,
            link,
            is_accepted: matches!(activity, Activity::Accepts(_)),
            has_beginning,
            latest_step: step,
            writes: Vec::new(),
            read_count: 0,
            reading_steps: 0,
            unanswered: None,
            ended_in: None,
            has_read_end: false,
            other,
        });
        own
    }

    /// Returns true if the other end has read nothing of this write by the end of the trace.
    pub(crate) fn is_unread(&self, step: usize, link: Link, position: u64) -> bool {
        let end = self.by_step.get(&(step, link)).map(|end| &self.ends[*end]);
        end.and_then(|end| end.unread_writes().first()).is_some_and(|first| first.0 <= position)
    }
}

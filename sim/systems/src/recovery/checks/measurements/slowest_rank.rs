//! Names the rank whose steps take longest, if it stands out. All other ranks wait for it. This check judges nothing.

use super::recoveries::to_millis;
use crate::recovery::process::Process;
use interregnum_core::recovery::{Notice, PROGRAM, Rank, Timer};
use interregnum_sim::check::ReportTable;
use interregnum_sim::prelude::*;
use litemap::LiteMap;

/// The steps from which on means can be compared. A step varies by half of its time, so the mean of this many varies by 6 %.
const ENOUGH_STEPS: u64 = 25;

#[derive(Debug, Default)]
pub(crate) struct SlowestRank {
    /// The rank that each node has last restored, and the beginning of the step that it computes, if any.
    programs: LiteMap<NodeId, (Rank, Option<TrueTime>)>,
    steps: LiteMap<(Rank, NodeId), Steps>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Steps {
    count: u64,
    total: Span,
    longest: Span,
}

impl Steps {
    fn mean(self) -> Span {
        self.total.mul_div_floor(1, self.count.max(1))
    }
}

impl SlowestRank {
    /// Counts the step of a node. One that is abandoned counts too, because a very slow rank never completes any.
    fn end_step(&mut self, node: NodeId, now: TrueTime) {
        let Some((rank, began_at)) = self.programs.get_mut(&node) else { return };
        let Some(time) = began_at.take().map(|at| now.since(at)) else { return };
        let steps = self.steps.entry((*rank, node)).or_default();
        steps.count += 1;
        steps.total = steps.total + time;
        steps.longest = steps.longest.max(time);
    }

    /// If one rank is clearly slower than the others, returns its number, its node, its mean step and that of the others.
    fn slowest(&self) -> Option<[String; 4]> {
        let mut ranks = Vec::from_iter(self.steps.iter());
        ranks.sort_by_key(|(_, steps)| steps.mean());
        let ((rank, node), slowest) = ranks.pop()?;
        let (_, median) = ranks.get(ranks.len().saturating_sub(1) / 2)?;
        let are_many = slowest.count.min(median.count) >= ENOUGH_STEPS;
        // A single step may take three times as long as another one.
        let limit =
            if are_many { median.mean().mul_div_ceil(5, 4) } else { median.longest.times(3) };
        if slowest.mean() <= limit {
            return None;
        }
        let [own, usual] = [slowest, median].map(|steps| to_millis(steps.mean()));
        Some([rank.0.to_string(), node.to_string(), own, usual])
    }
}

impl Check<Process> for SlowestRank {
    fn interest(&self) -> EventKinds {
        EventKinds::of(&[EventKind::Noticed, EventKind::Fired, EventKind::Booted])
    }

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, _: &mut Report) {
        let Some(ProcessId { node, part: PROGRAM }) = event.process() else { return };
        let now = view.now();
        match event {
            Event::Noticed { notice: Layers::Upper(notice), .. } => match notice {
                Notice::Restore { work, .. } => {
                    self.programs.insert(node, (work.rank, Some(now)));
                }
                Notice::Total { .. } => {
                    if let Some((_, began_at)) = self.programs.get_mut(&node) {
                        began_at.get_or_insert(now);
                    }
                }
                Notice::Idle(_) => self.end_step(node, now),
                _ => {}
            },
            Event::Fired { process, timer: Layers::Upper(Timer::Work) }
                if process.part == PROGRAM =>
            {
                self.end_step(node, now)
            }
            Event::Booted { .. } => self.programs.retain(|other, _| *other != node),
            _ => {}
        }
    }

    fn tallies(&self) -> Vec<PropertyCounts> {
        Vec::new()
    }

    fn finish(&mut self, _: View<'_, Process>, report: &mut Report) {
        let Some([rank, node, own, usual]) = self.slowest() else { return };
        let words = format!(
            "rank {rank} was slow while it ran on {node}: its steps took {own}, and not {usual}"
        );
        report.highlight(None, HighlightKind::Fell, words);
    }

    fn tables(&self) -> Vec<ReportTable> {
        let Some(row) = self.slowest() else { return Vec::new() };
        vec![ReportTable {
            title: "Slowest rank".to_owned(),
            columns: ["Rank", "Node", "Mean step", "Median of the others"]
                .map(str::to_owned)
                .into(),
            rows: vec![row.into()],
            left_out: 0,
        }]
    }
}

//! Checks FS11: the job has the same results as a plain loop, whatever fails.

use super::plain_training::train;
use crate::recovery::checks::evidence::{node_failure, sent_notice};
use crate::recovery::process::Process;
use crate::recovery::properties::FS11;
use interregnum_core::recovery::{
    Call, Epoch, Gradient, JobResult, Notice, Rank, RankData, Reply, Sum, Total, Weights,
};
use interregnum_sim::prelude::*;
use litemap::LiteMap;
use std::collections::VecDeque;

/// The number of steps that the plain loop computes at once, and the number of such blocks that it keeps.
const BLOCK_LENGTH: u64 = 64;
const KEPT_BLOCKS: usize = 64;

/// The job as a plain loop over its ranks, without nodes, messages and disks.
#[derive(Clone, Debug)]
pub(crate) struct PlainLoop {
    start: PlainState,
    /// The blocks that were asked for last. If the job goes back further, the loop begins again.
    blocks: VecDeque<Block>,
}

/// The state of the plain loop between two steps.
#[derive(Clone, Debug)]
struct PlainState {
    step: u64,
    /// The ranks without their training data.
    ranks: Vec<RankData>,
    weights: Weights,
}

/// Consecutive steps, and the state after them.
#[derive(Clone, Debug)]
struct Block {
    steps: Vec<PlainStep>,
    end: PlainState,
}

#[derive(Clone, Debug)]
struct PlainStep {
    /// The number and the gradient that each rank contributes.
    contributions: Vec<(u64, Gradient)>,
    /// The shared value and the weights before the step.
    shared: (u64, Weights),
}

impl PlainState {
    fn advance(&mut self) -> PlainStep {
        let contributions: Vec<_> = self.ranks.iter().map(RankData::contribution).collect();
        let shared = (self.ranks.first().map_or(0, |rank| rank.shared), self.weights);
        let gradients = train(&mut self.weights, self.ranks.len());
        let total = Total::of(Epoch::default(), self.step, Sum::of(&contributions));
        for rank in &mut self.ranks {
            *rank = rank.after_step(total);
        }
        self.step += 1;
        let values = contributions.iter().map(|own| own.value);
        PlainStep { contributions: values.zip(gradients).collect(), shared }
    }
}

impl PlainLoop {
    pub(crate) fn new(rank_count: usize) -> Self {
        let ranks = Rank::all(rank_count).map(RankData::initial).collect();
        let start = PlainState { step: 0, ranks, weights: Weights::initial() };
        Self { start, blocks: VecDeque::new() }
    }

    /// Returns a step. Computes it if necessary.
    fn step(&mut self, step: u64) -> &PlainStep {
        let first = step - step % BLOCK_LENGTH;
        let known = self.blocks.iter().rposition(|block| block.end.step == first + BLOCK_LENGTH);
        let index = known.unwrap_or_else(|| self.compute_block(first));
        &self.blocks[index].steps[usize::try_from(step - first).unwrap_or(0)]
    }

    /// Computes the block that begins with this step, and returns its index.
    fn compute_block(&mut self, first: u64) -> usize {
        let earlier = self.blocks.iter().map(|block| &block.end).filter(|end| end.step <= first);
        let mut state = earlier.max_by_key(|end| end.step).unwrap_or(&self.start).clone();
        while state.step < first {
            state.advance();
        }
        let steps = (0..BLOCK_LENGTH).map(|_| state.advance()).collect();
        if self.blocks.len() == KEPT_BLOCKS {
            self.blocks.pop_front();
        }
        self.blocks.push_back(Block { steps, end: state });
        self.blocks.len() - 1
    }
}

#[derive(Clone, Debug)]
pub(crate) struct ResultCheck {
    plain_loop: PlainLoop,
    steps_per_task: u64,
    /// The calls without an answer: each asks for a result later than this task.
    open_calls: LiteMap<CallId, u64>,
    /// The first epoch that ran. The property is exercised only in later epochs, after a rollback.
    first_epoch: Option<Epoch>,
}

impl ResultCheck {
    pub(crate) fn new(rank_count: u8, steps_per_task: u64) -> Self {
        let plain_loop = PlainLoop::new(usize::from(rank_count));
        Self { plain_loop, steps_per_task, open_calls: LiteMap::new(), first_epoch: None }
    }
}

fn fail_difference(node: NodeId, summary: String, judge: &mut Judge) {
    let description = format!("{node} {summary}, which differs from the plain loop");
    judge.fail(Failure::new(&FS11, description).because(judge.now(), node, summary));
}

impl CheckRule<Process> for ResultCheck {
    const PROPERTIES: &[Property] = &[FS11];
    const EVENTS: EventKinds =
        EventKinds::of(&[EventKind::Notified, EventKind::Called, EventKind::Replied]);

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, judge: &mut Judge) {
        let now = view.now();
        if let Some((from, Notice::Step { epoch, step, own, .. })) = sent_notice(event) {
            judge.exercised_if(&FS11, *self.first_epoch.get_or_insert(*epoch) != *epoch);
            let rank = own.rank;
            let gradient = own.gradient;
            let expected = self.plain_loop.step(*step).contributions.get(rank.index());
            if expected != Some(&(own.value, gradient)) {
                let summary = format!(
                    "contributes {:x} and the gradient {:?} to step {step} as {rank:?}",
                    own.value, gradient.sums
                );
                fail_difference(from.node, summary, judge);
            }
        }
        if let Event::Called { id, call: Layers::Upper(Call::Digest { after }), .. } = event {
            self.open_calls.insert(*id, *after);
        }
        let Event::Replied { process, id, reply } = event else { return };
        let after = self.open_calls.remove(id);
        if let Layers::Upper(Reply::Digest(JobResult { task, value, weights })) = **reply {
            if let Some(after) = after.filter(|after| task <= *after) {
                let summary = format!(
                    "sends the result of task {task} to a client that asks for one later than task {after}"
                );
                judge.fail(node_failure(&FS11, now, process.node, summary));
            }
            judge.exercised(&FS11);
            if self.plain_loop.step(task * self.steps_per_task).shared != (value, weights) {
                let summary = format!(
                    "tells a client that the result of task {task} is {value:x} with the weights {weights:?}"
                );
                fail_difference(process.node, summary, judge);
            }
        }
    }
}

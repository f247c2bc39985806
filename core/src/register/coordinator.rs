//! The coordinator: serves the calls of clients. A call needs one to five rounds of requests to all bricks: up to three
//! rounds that read, one that orders a timestamp and one that writes.

use super::config::RECOVER_AFTER_TRIES;
use super::message::{BlockId, BlockState, Call, Message, Reply, Round, Timer, Timestamp};
use super::rules::Rules;
use super::{Config, Register, UPPER_CALL};
use crate::behaviour::{FIXED_TRIES, REPEATS_WITHOUT_BACKOFF};
use crate::{CallId, Context, NodeId, OpaqueValue, ReplyCount, StableHash};
use alloc::vec::Vec;

/// The tries after which a call counts as slow. At the usual speed, it needs at most one.
const SLOW_CALL_TRIES: u32 = 2;

/// The number of aborted calls in a row that make a conflict last, even if each call was fast.
const MAX_OUTRUN_CALLS: u8 = 32;

/// Another coordinator has aborted a call of a layer above. Only the planted bug
/// [`BACKS_OFF_LATE`](crate::behaviour::BACKS_OFF_LATE) tells the two kinds apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Conflict {
    /// The call was fast, and few before it were aborted.
    Brief,
    /// The call was slow, or the last of many that were aborted.
    Lasting,
}

/// A call in progress.
#[derive(Clone, Debug, PartialEq, Eq, StableHash)]
pub(super) struct Operation<V> {
    pub(super) id: CallId,
    pub(super) call: Call<V>,
    phase: Phase<V>,
    pub(super) round: Round,
    answers: Answers<V>,
    /// The number of times that the retry timer has fired for this call.
    try_count: u32,
    /// The number of reads that have found an unfinished write. With the configured tries, `try_count` is never lower.
    #[stable_hash(skip)]
    unsettled_count: u8,
}

/// The request that a call currently makes to the bricks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
enum Phase<V> {
    /// The bricks are reporting their state. `previous_highest` is the highest timestamp that the previous read found.
    Read { previous_highest: Option<Timestamp> },
    /// The bricks are ordering the timestamp.
    Order { timestamp: Timestamp },
    /// The bricks are storing the value. Afterwards the client receives `reply`.
    Write { timestamp: Timestamp, value: Option<V>, reply: Reply<V> },
}

/// The answers to one round of requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
struct Answers<V> {
    /// The bricks that answered.
    received: ReplyCount,
    /// The bricks that accepted the request. For a read, the bricks that hold the newest value and have not ordered a
    /// newer timestamp.
    accepted: ReplyCount,
    /// The state with the newest value in the answers.
    newest_state: BlockState<V>,
    /// The highest timestamp in the answers, ordered or written.
    highest_timestamp: Timestamp,
}

impl<V: OpaqueValue> Answers<V> {
    const NONE: Self = Self {
        received: ReplyCount::NONE,
        accepted: ReplyCount::NONE,
        newest_state: BlockState::NOTHING,
        highest_timestamp: Timestamp::NONE,
    };

    /// Counts an answer. Only bricks with the newest value count for a read. So if the answer contains a newer value,
    /// the count starts again from zero.
    fn add(&mut self, from: NodeId, ok: bool, state: BlockState<V>, is_read: bool) {
        self.received.add(from);
        self.highest_timestamp = self.highest_timestamp.max(state.highest_timestamp());
        if state.written > self.newest_state.written {
            self.newest_state = state;
            if is_read {
                self.accepted = ReplyCount::NONE;
            }
        }
        if ok && (!is_read || state.written == self.newest_state.written) {
            self.accepted.add(from);
        }
    }
}

impl<V: OpaqueValue, R: Rules> Register<V, R> {
    pub(super) fn on_call(
        &mut self,
        config: &Config<R>,
        id: CallId,
        call: Call<V>,
        cx: &mut Context<'_, Self>,
    ) {
        if !self.takes_part(config) {
            return self.finish_operation(id, Reply::Unavailable, cx);
        }
        // If other calls are in progress, the timer is already running.
        if self.operations.is_empty() || !config.rules.keeps_timer() {
            cx.arm(Timer::Again, config.settings().again);
        }
        let phase = match call {
            Call::Read { .. } => Phase::Read { previous_highest: None },
            Call::Write { value, .. } if !config.rules.orders_first() => {
                let timestamp = self.next_timestamp(config, call.block());
                Phase::Write { timestamp, value: Some(value), reply: Reply::Written { timestamp } }
            }
            Call::Write { .. } | Call::Swap { .. } => {
                Phase::Order { timestamp: self.next_timestamp(config, call.block()) }
            }
        };
        // `start_round` replaces this round by a new one.
        let round = Round { restart: self.starts.current, number: 0 };
        self.operations.push(Operation {
            id,
            call,
            phase,
            round,
            answers: Answers::NONE,
            try_count: 0,
            unsettled_count: 0,
        });
        self.start_round(config, id, phase, cx);
    }

    /// Returns a timestamp above all that this node knows, including those of its own brick.
    ///
    /// Suppose that only one coordinator can reach a majority. The others fail, but keep ordering higher timestamps on
    /// the bricks that they reach. The one coordinator must exceed these in its first try, because a client that moves
    /// from node to node rarely returns to it.
    fn next_timestamp(&mut self, config: &Config<R>, block: BlockId) -> Timestamp {
        if let Some(state) = self.block_state(block) {
            self.learn_timestamps(config, &state);
        }
        self.highest_counter = self.highest_counter.saturating_add(1);
        let restart = config.rules.timestamp_start_number(self.starts.current);
        Timestamp { counter: self.highest_counter, restart, node: config.me() }
    }

    /// Raises the highest known counter to that of a block's timestamps.
    fn learn_timestamps(&mut self, config: &Config<R>, state: &BlockState<V>) {
        if config.rules.learns_timestamps() {
            self.highest_counter = self.highest_counter.max(state.highest_timestamp().counter);
        }
    }

    /// Starts a new round of requests to all bricks.
    fn start_round(
        &mut self,
        config: &Config<R>,
        id: CallId,
        phase: Phase<V>,
        cx: &mut Context<'_, Self>,
    ) {
        self.last_round = self.last_round.saturating_add(1);
        let round = Round { restart: self.starts.current, number: self.last_round };
        let operation = self.operations.iter_mut().find(|operation| operation.id == id);
        let Some(operation) = operation else { return };
        operation.phase = phase;
        operation.round = round;
        operation.answers = Answers::NONE;
        self.send_requests(config, id, cx);
    }

    /// Sends the current request to the bricks that have not answered.
    fn send_requests(&mut self, config: &Config<R>, id: CallId, cx: &mut Context<'_, Self>) {
        let operation = self.operations.iter().find(|operation| operation.id == id);
        let Some(Operation { call, phase, round, answers, .. }) = operation else { return };
        let round = *round;
        let block = call.block();
        let answered = answers.received.voters;
        let request = match *phase {
            Phase::Read { .. } => Message::Read { round, block },
            Phase::Order { timestamp } => Message::Order { round, block, timestamp },
            Phase::Write { timestamp, value, .. } => {
                Message::Write { round, block, timestamp, value }
            }
        };
        for brick in config.bricks().filter(|brick| !answered.contains(*brick)) {
            self.send(config, brick, request, cx);
        }
    }

    /// Handles a brick's answer.
    ///
    /// A read is complete when a majority holds the newest value. The other phases are complete when a majority
    /// has accepted the request. If a majority has answered and some of these bricks refused, another coordinator has
    /// used a higher timestamp, and the operation aborts.
    pub(super) fn on_answer(
        &mut self,
        config: &Config<R>,
        from: NodeId,
        round: Round,
        ok: bool,
        state: BlockState<V>,
        cx: &mut Context<'_, Self>,
    ) {
        let rules = &config.rules;
        self.learn_timestamps(config, &state);
        let mut operations = self.operations.iter_mut();
        let operation = operations.find(|operation| rules.counts_answer(operation.round, round));
        let Some(operation) = operation else {
            if round.restart == self.starts.current {
                self.timeouts.on_late_answer(round.number, self.last_round);
            }
            // Late answers of this life are not rare: a round ends before the last brick has answered.
            if self.operations.iter().any(|operation| operation.round.number == round.number) {
                cx.probe("register/stale-answer-with-reused-number");
            } else if round.restart != self.starts.current {
                cx.probe("register/stale-answer-to-earlier-life");
            }
            return;
        };
        let is_read = matches!(operation.phase, Phase::Read { .. });
        operation.answers.add(from, ok, state, is_read);
        let Operation { id, call, phase, answers, try_count, .. } = *operation;
        let is_quorum = |replies| rules.is_quorum(replies, config.settings().bricks);
        match phase {
            Phase::Read { .. } if is_quorum(answers.accepted) => {
                self.finish_operation(id, Reply::Value { value: answers.newest_state.value }, cx);
            }
            // More bricks may still agree. Otherwise the retry timer starts the next read.
            Phase::Read { .. } => {}
            Phase::Order { timestamp }
                if rules.is_ordered(answers.accepted, config.settings().bricks) =>
            {
                self.on_ordered(config, id, call, timestamp, answers.newest_state.value, cx);
            }
            Phase::Write { reply, .. } if is_quorum(answers.accepted) => {
                self.timeouts.on_written(try_count, config.settings().tries);
                self.finish_operation(id, reply, cx);
            }
            Phase::Order { .. } | Phase::Write { .. } if is_quorum(answers.received) => {
                if id == UPPER_CALL {
                    self.outrun_count = self.outrun_count.saturating_add(1);
                    let lasts =
                        try_count >= SLOW_CALL_TRIES || self.outrun_count >= MAX_OUTRUN_CALLS;
                    self.upper_conflict =
                        Some(if lasts { Conflict::Lasting } else { Conflict::Brief });
                }
                self.finish_operation(id, Reply::Aborted, cx);
            }
            Phase::Order { .. } | Phase::Write { .. } => {}
        }
    }

    /// Continues an operation whose timestamp is ordered. If another operation replaces `found_value` first, this one's
    /// write cannot reach a majority.
    ///
    /// An operation without a new value writes the value that it found. Example: a writer crashed after one of three
    /// bricks had stored value 7, and a reader finds it there. If the reader did not store 7 on a majority, the next
    /// reader could ask the other two bricks and return the older value.
    fn on_ordered(
        &mut self,
        config: &Config<R>,
        id: CallId,
        call: Call<V>,
        timestamp: Timestamp,
        found_value: Option<V>,
        cx: &mut Context<'_, Self>,
    ) {
        let (value, reply) = match call {
            Call::Write { value, .. } => (Some(value), Reply::Written { timestamp }),
            Call::Swap { expected, value, .. } if expected == found_value => {
                (Some(value), Reply::Swapped { timestamp })
            }
            Call::Swap { .. } => (found_value, Reply::Refused { found: found_value }),
            Call::Read { .. } => (found_value, Reply::Value { value: found_value }),
        };
        let has_new_value = matches!(reply, Reply::Written { .. } | Reply::Swapped { .. });
        if !has_new_value && !config.rules.writes_back() {
            return self.finish_operation(id, reply, cx);
        }
        self.start_round(config, id, Phase::Write { timestamp, value, reply }, cx);
    }

    /// Ends an operation and replies to its client. For a layer above, it stores the resulting value instead.
    fn finish_operation(&mut self, id: CallId, reply: Reply<V>, cx: &mut Context<'_, Self>) {
        if id == UPPER_CALL {
            if !matches!(reply, Reply::Aborted) {
                self.outrun_count = 0;
            }
            let call = self.operations.iter().find(|operation| operation.id == id);
            self.upper_value = match (reply, call.map(|operation| operation.call)) {
                (Reply::Value { value } | Reply::Refused { found: value }, _) => value,
                (
                    Reply::Written { .. } | Reply::Swapped { .. },
                    Some(Call::Write { value, .. } | Call::Swap { value, .. }),
                ) => Some(value),
                _ => self.upper_value,
            };
        } else {
            cx.reply(id, reply);
        }
        self.operations.retain(|operation| operation.id != id);
    }

    pub(super) fn on_retry_timer(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        let calls: Vec<_> = self.operations.iter().map(|operation| operation.id).collect();
        for id in calls {
            self.retry_operation(config, id, cx);
        }
        if !self.operations.is_empty() {
            cx.arm(Timer::Again, config.settings().again);
        }
    }

    /// Continues an operation when the retry timer fires.
    ///
    /// If too few bricks have answered, the requests are sent again. A reader with enough answers has found an
    /// unfinished write. It reads again, or recovers the block if the writer seems to have crashed.
    fn retry_operation(&mut self, config: &Config<R>, id: CallId, cx: &mut Context<'_, Self>) {
        let operation = self.operations.iter_mut().find(|operation| operation.id == id);
        let Some(operation) = operation else { return };
        operation.try_count += 1;
        let Operation { call, phase, round, answers, try_count, .. } = *operation;
        if try_count >= self.timeouts.tries(config.settings().tries) {
            if !cx.has_bug(FIXED_TRIES) {
                self.timeouts.on_given_up(round.number);
            }
            return self.finish_operation(id, Reply::Aborted, cx);
        }
        let previous_highest = match phase {
            Phase::Read { previous_highest }
                if config.rules.is_quorum(answers.received, config.settings().bricks) =>
            {
                previous_highest
            }
            _ if self.timeouts.backs_off(try_count) && !cx.has_bug(REPEATS_WITHOUT_BACKOFF) => {
                return;
            }
            _ if self.timeouts.repeats_requests(try_count) => {
                return self.send_requests(config, id, cx);
            }
            _ => return,
        };
        operation.unsettled_count = operation.unsettled_count.saturating_add(1);
        // The bricks disagree. If the previous read found the same timestamp, the writer has probably crashed.
        // Recovering earlier would abort writers that are still active.
        let must_recover = previous_highest == Some(answers.highest_timestamp)
            || operation.unsettled_count >= RECOVER_AFTER_TRIES
            || try_count >= self.timeouts.tries(RECOVER_AFTER_TRIES);
        let phase = if must_recover && config.rules.recovers() {
            Phase::Order { timestamp: self.next_timestamp(config, call.block()) }
        } else {
            Phase::Read { previous_highest: Some(answers.highest_timestamp) }
        };
        self.start_round(config, id, phase, cx);
    }
}

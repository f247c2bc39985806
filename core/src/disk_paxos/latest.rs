//! Queries for the latest decision. A query reads the latest decision of every processor from every disk, and ends when
//! a majority of the disks has returned all of them.
//!
//! A client that asks while a query is in progress waits for the next one. The current query may have read some records
//! before the client asked, and would miss decisions that were written since.

use super::message::{Reply, Ticket, Timer};
use super::record::{Record, SlotPurpose, place};
use super::rules::{Phase, Rules};
use super::{Config, DiskPaxos};
use crate::{CallId, Context, DiskOutcome, NodeId, OpaqueValue, SlotContent, StableHash, Window};
use alloc::vec::Vec;
use litemap::LiteMap;

/// A query that is in progress.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub(super) struct LatestQuery {
    /// The clients that wait for this query.
    callers: Vec<CallId>,
    /// The clients that asked after this query began.
    next_callers: Vec<CallId>,
    /// The number of this query. Answers to earlier queries do not complete it.
    number: u32,
    /// The number of records that each disk has not yet returned.
    unread_counts: LiteMap<NodeId, u32>,
    retry_count: u8,
}

impl<V: OpaqueValue, R: Rules> DiskPaxos<V, R> {
    /// Handles a client's request for the latest decision.
    pub(super) fn on_latest_call(
        &mut self,
        config: &Config<R>,
        id: CallId,
        cx: &mut Context<'_, Self>,
    ) {
        if self.latest_decision().is_some() && config.rules.may_tell_from_memory() {
            return cx.reply(id, Reply::Latest(self.latest_decision()));
        }
        if let Some(query) = &mut self.latest_query {
            return query.next_callers.push(id);
        }
        self.start_latest_query(config, Vec::from([id]), 0, cx);
    }

    /// Reads the latest decisions on behalf of a layer above. The layer finds the result with
    /// [`DiskPaxos::latest_decision`].
    pub(crate) fn refresh_latest(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        if self.latest_query.is_none() {
            self.start_latest_query(config, Vec::new(), 0, cx);
        }
    }

    fn start_latest_query(
        &mut self,
        config: &Config<R>,
        callers: Vec<CallId>,
        retry_count: u8,
        cx: &mut Context<'_, Self>,
    ) {
        self.last_query += 1;
        let number = self.last_query;
        let processor_count = config.settings().processors;
        for disk in config.disks() {
            for processor in config.processors() {
                let at = place(disk, SlotPurpose::Decided(processor), processor_count);
                cx.read(at, Ticket::Look { disk, turn: number });
            }
        }
        let timeout = self.timeouts.for_answer(config.settings(), retry_count);
        cx.arm(Timer::Look, Window::exactly(timeout));
        let unread_counts = config.disks().map(|disk| (disk, processor_count.into())).collect();
        self.latest_query = Some(LatestQuery {
            callers,
            next_callers: Vec::new(),
            number,
            unread_counts,
            retry_count,
        });
    }

    /// Asks the disks again, because too few have answered in time.
    pub(super) fn on_latest_timer(&mut self, config: &Config<R>, cx: &mut Context<'_, Self>) {
        if let Some(LatestQuery { mut callers, next_callers, retry_count, .. }) =
            self.latest_query.take()
        {
            callers.extend(next_callers);
            let timeout = self.timeouts.for_answer(config.settings(), retry_count);
            self.timed_out_query.get_or_insert((self.last_query, timeout));
            self.start_latest_query(config, callers, retry_count.saturating_add(1), cx);
        }
    }

    /// Handles a disk's answer with the latest decision of a processor. The decision is used even if the query has
    /// ended.
    pub(super) fn on_latest_answer(
        &mut self,
        config: &Config<R>,
        disk: NodeId,
        query_number: u32,
        outcome: &DiskOutcome<Record<V>>,
        cx: &mut Context<'_, Self>,
    ) {
        let DiskOutcome::Read(content) = outcome else { return };
        if let Some((_, timeout)) =
            self.timed_out_query.take_if(|(first, _)| *first <= query_number)
            && query_number < self.last_query
        {
            self.timeouts.on_late_answer(timeout);
        }
        if let SlotContent::Intact { record: Record::Decided(decision), .. } = **content {
            self.on_decision(config, decision, cx);
        }
        let Some(query) = self.latest_query.as_mut().filter(|query| query.number == query_number)
        else {
            if self.latest_query.as_ref().is_some_and(|query| query.retry_count > 0) {
                cx.probe("disk-paxos/stale-latest-after-retry");
            }
            return;
        };
        if let Some(unread_count) = query.unread_counts.get_mut(&disk) {
            *unread_count = unread_count.saturating_sub(1);
        }
        let complete_count = query.unread_counts.values().filter(|count| **count == 0).count();
        let complete_count = u32::try_from(complete_count).unwrap_or(u32::MAX);
        // A query is not part of any phase, so the phase here has no meaning.
        if !config.rules.is_quorum(Phase::Wait, complete_count, config.settings().disks) {
            return;
        }
        cx.cancel(Timer::Look);
        let Some(LatestQuery { callers, next_callers, .. }) = self.latest_query.take() else {
            return;
        };
        let mut latest = self.latest_decision();
        if latest.is_some() && !config.rules.tells_what_it_read() {
            latest = None;
        }
        for id in callers {
            cx.reply(id, Reply::Latest(latest));
        }
        self.has_read_latest = true;
        if let Some((number, proposal)) = self.deferred_proposal.take() {
            self.propose_for_upper_layer(config, number, proposal, cx);
        }
        if !next_callers.is_empty() {
            self.start_latest_query(config, next_callers, 0, cx);
        }
    }
}

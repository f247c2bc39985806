//! Connections between processes that break and come back, as those of TCP do.
//!
//! A connection breaks when it loses a message, or when one of its ends stops. Nothing that is sent after a lost message
//! arrives. A little later both ends learn of the break. Once both run and reach each other, they learn that it is back.

use super::event::MessageId;
use super::{Cluster, Delivery, Driver, PendingAction, QueuedInput};
use interregnum_core::{Effect, Input, Machine, Span, StableHash};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// News about the connection to another process. It arrives like a message from that process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
#[non_exhaustive]
pub enum ConnectionNews {
    /// The latest messages in both directions may be lost, and all further ones are.
    Broken,
    /// Messages that are sent from now on arrive again. A process that has just restarted may get this without `Broken`.
    Restored,
}

#[derive(Debug)]
pub(crate) struct Connections<M: Machine> {
    news: fn(ConnectionNews) -> M::Message,
    /// The time until a break is noticed, and between two attempts to connect.
    delay: Span,
    /// The numbers of the messages that can arrive, by the indices of sender and receiver. Without an entry, all can.
    passing: BTreeMap<[usize; 2], Range<u64>>,
    /// The processes that wait for a sync of their start. They accept no connection, because `Storage` would drop its messages.
    pub(super) starting: BTreeSet<usize>,
}

impl<M: Machine> Connections<M> {
    pub(crate) const fn new(news: fn(ConnectionNews) -> M::Message, delay: Span) -> Self {
        Self { news, delay, passing: BTreeMap::new(), starting: BTreeSet::new() }
    }

    fn passing(&mut self, ends: [usize; 2]) -> &mut Range<u64> {
        self.passing.entry(ends).or_insert(0..u64::MAX)
    }
}

impl<M: Machine> Cluster<M> {
    pub(super) fn is_on_broken_connection(&mut self, ends: [usize; 2], id: MessageId) -> bool {
        self.connections.as_mut().is_some_and(|all| {
            !all.passing(ends).contains(&id.0) || all.starting.contains(&ends[1])
        })
    }

    pub(super) fn note_start(&mut self, started: usize) {
        let Some(all) = &mut self.connections else { return };
        let process = &self.processes[started];
        let is_own_sync = |action: &PendingAction<M>| matches!(action, PendingAction::EndSync(sync) if (sync.process_index, sync.life) == (started, process.life));
        let is_starting = self.pending_actions.iter().any(is_own_sync)
            || process.remaining_effects.iter().any(|effect| matches!(effect, Effect::Sync { .. }));
        all.starting.extend(is_starting.then_some(started));
    }

    /// Breaks the connection that has lost this message, unless it was an earlier one of the same ends.
    #[cold]
    pub(super) fn break_connection(
        &mut self,
        [from, to]: [usize; 2],
        lost: MessageId,
        driver: &mut impl Driver<M>,
    ) {
        let Some(all) = &mut self.connections else { return };
        if !all.passing([from, to]).contains(&lost.0) {
            return;
        }
        let was_whole = [[from, to], [to, from]].iter().all(|it| all.passing(*it).end == u64::MAX);
        all.passing([from, to]).end = lost.0;
        if was_whole {
            let delay = all.delay;
            self.schedule(
                PendingAction::Connection([from, to], ConnectionNews::Broken),
                delay,
                driver,
            );
        }
    }

    /// Breaks the connections of a process that stops. What it has sent may still arrive, but nothing reaches its next life.
    pub(super) fn break_connections_of(&mut self, stopped: usize, driver: &mut impl Driver<M>) {
        let next = MessageId(self.sent_message_count + 1);
        let Some(all) = &mut self.connections else { return };
        all.passing([stopped, stopped]).start = next.0;
        all.starting.remove(&stopped);
        for peer in (0..self.processes.len()).filter(|peer| *peer != stopped) {
            self.break_connection([stopped, peer], next, driver);
            self.connections.iter_mut().for_each(|all| *all.passing([peer, stopped]) = 0..0);
        }
    }

    /// Tells both ends of a break, or tries to connect them again.
    #[cold]
    pub(super) fn update_connection(
        &mut self,
        [one, other]: [usize; 2],
        news: ConnectionNews,
        driver: &mut impl Driver<M>,
    ) {
        let Some(all) = &mut self.connections else { return };
        let directions = &[[one, other], [other, one]][usize::from(one == other)..];
        let is_restored = news == ConnectionNews::Restored
            && directions.iter().all(|ends| {
                let [from, to] = ends.map(|index| &self.processes[index]);
                from.is_up
                    && !all.starting.contains(&ends[0])
                    && !from.is_paused()
                    && !self.network.is_cut(from.id.node, to.id.node)
            });
        let passing = if is_restored { self.sent_message_count + 1..u64::MAX } else { 0..0 };
        all.passing.extend(directions.iter().map(|ends| (*ends, passing.clone())));
        let (message, delay) = ((all.news)(news), all.delay);
        if !is_restored {
            self.schedule(
                PendingAction::Connection([one, other], ConnectionNews::Restored),
                delay,
                driver,
            );
        }
        for &[from, to] in
            directions.iter().filter(|_| is_restored || news == ConnectionNews::Broken)
        {
            let (from, message) = (self.processes[from].id, message.clone());
            let delivery = Delivery::new(Input::Message { from, message });
            let receiver = &mut self.processes[to];
            if receiver.is_paused() {
                receiver.backlog.push_back(QueuedInput::Delivery(delivery));
            } else if receiver.is_up {
                self.deliver(to, delivery, driver);
            }
        }
    }
}

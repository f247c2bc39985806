//! Connections between processes that break and come back, as those of TCP do.
//!
//! A connection breaks when it loses a message, or when one of its ends stops. Nothing that is sent after a lost message
//! arrives. Each end learns of the break at a time of its own. Once both know, run and reach each other, they learn that it is back.

use super::event::MessageId;
use super::rng::{RandomSource, SeededRng};
use super::{Cluster, Delivery, PendingAction, QueuedInput, Scheduler};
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

pub(crate) struct Connections<M: Machine> {
    broken: M::Message,
    restored: M::Message,
    /// The time between two attempts to connect. A break is noticed after 1 to 32 times as long.
    delay: Span,
    rng: SeededRng,
    /// The numbers of the messages that can arrive, by the indices of sender and receiver. Without an entry, all can.
    passing: BTreeMap<[usize; 2], Range<u64>>,
    /// The processes that wait for a sync of their start. They accept no connection, because `Storage` would drop its messages.
    pub(super) starting: BTreeSet<usize>,
}

impl<M: Machine> Connections<M> {
    pub(crate) fn new(news: &dyn Fn(ConnectionNews) -> M::Message, delay: Span, seed: u64) -> Self {
        let rng = SeededRng::new(seed, RandomSource::Connections);
        Self {
            broken: news(ConnectionNews::Broken),
            restored: news(ConnectionNews::Restored),
            delay,
            rng,
            passing: BTreeMap::new(),
            starting: BTreeSet::new(),
        }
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
        if is_starting {
            all.starting.insert(started);
        }
    }

    /// Breaks the connection that has lost this message, unless it was an earlier one of the same ends.
    #[cold]
    pub(super) fn break_connection(
        &mut self,
        [from, to]: [usize; 2],
        lost: MessageId,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let Some(all) = &mut self.connections else { return };
        if !all.passing([from, to]).contains(&lost.0) {
            return;
        }
        let was_whole = directions([from, to]).all(|it| all.passing(it).end == u64::MAX);
        all.passing([from, to]).end = lost.0;
        if !was_whole {
            return;
        }
        let times = [(); 2].map(|()| all.rng.log_uniform(all.delay, all.delay.times(32)));
        let attempt = times[0].max(times[1]) + all.delay;
        for (ends, after) in directions([from, to]).zip(times) {
            self.schedule(PendingAction::NoticeBreak(ends), after, scheduler);
        }
        self.schedule(PendingAction::Reconnect([from, to]), attempt, scheduler);
    }

    /// Breaks the connections of a process that stops. What it has sent may still arrive, but nothing reaches its next life.
    pub(super) fn break_connections_of(
        &mut self,
        stopped: usize,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let next = MessageId(self.sent_message_count + 1);
        let Some(all) = &mut self.connections else { return };
        all.passing([stopped, stopped]).start = next.0;
        all.starting.remove(&stopped);
        for peer in (0..self.processes.len()).filter(|peer| *peer != stopped) {
            self.break_connection([stopped, peer], next, scheduler);
            if let Some(all) = &mut self.connections {
                *all.passing([peer, stopped]) = 0..0;
            }
        }
    }

    #[cold]
    pub(super) fn notice_break(
        &mut self,
        [peer, own]: [usize; 2],
        scheduler: &mut impl Scheduler<M>,
    ) {
        self.break_connection([own, peer], MessageId(self.sent_message_count + 1), scheduler);
        if let Some(all) = &mut self.connections {
            *all.passing([peer, own]) = 0..0;
        }
        self.tell([peer, own], ConnectionNews::Broken, scheduler);
    }

    #[cold]
    pub(super) fn reconnect(&mut self, ends: [usize; 2], scheduler: &mut impl Scheduler<M>) {
        let Some(all) = &mut self.connections else { return };
        let succeeds = directions(ends).all(|ends| {
            let [from, to] = ends.map(|index| &self.processes[index]);
            let is_active = from.is_up && !from.is_paused() && !all.starting.contains(&ends[0]);
            is_active && !self.network.is_cut(from.id.node, to.id.node)
        });
        if !succeeds {
            let delay = all.delay;
            return self.schedule(PendingAction::Reconnect(ends), delay, scheduler);
        }
        all.passing
            .extend(directions(ends).map(|ends| (ends, self.sent_message_count + 1..u64::MAX)));
        for ends in directions(ends) {
            self.tell(ends, ConnectionNews::Restored, scheduler);
        }
    }

    fn tell(
        &mut self,
        [peer, own]: [usize; 2],
        news: ConnectionNews,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let Some(all) = &self.connections else { return };
        let message = match news {
            ConnectionNews::Broken => all.broken.clone(),
            ConnectionNews::Restored => all.restored.clone(),
        };
        let delivery = Delivery::new(Input::Message { from: self.processes[peer].id, message });
        let receiver = &mut self.processes[own];
        if receiver.is_paused() {
            receiver.backlog.push_back(QueuedInput::Delivery(delivery));
        } else if receiver.is_up {
            self.deliver(own, delivery, scheduler);
        }
    }
}

fn directions([one, other]: [usize; 2]) -> impl Iterator<Item = [usize; 2]> {
    [[one, other], [other, one]].into_iter().skip((one == other).into())
}

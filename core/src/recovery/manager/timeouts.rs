//! Adapts the timeouts of a service to a slow cluster. A timeout grows only if a node answers late, and each node is measured alone.
//!
//! **Waits.** A proxy reports the nodes for which it has waited too long, and an epoch must run in time. The failure of an epoch
//! ends these waits, so they cannot show whether a node was slow or stuck. So the services measure the *lag* of the first
//! nodes, and after two epochs without progress also that of their partners: the round trip of an [`Echo`], and the time that the other node's disk
//! and program need. Waits
//! then grow by a multiple of the highest lag among the needed nodes. A stuck node has no lag, and is accused as early as ever. A
//! lag is forgotten within 32 beats after the last late answer.
//!
//! **Heartbeats.** A constant delay leaves the gaps between heartbeats as they are, but busy nodes and varying delays lengthen
//! them. If a heartbeat arrives shortly before or after its timeout, that timeout grows to twice the gap. It shrinks again within
//! 256 beats. A gap of twice the configured timeout was an outage, unless the peer's lag explains it.

use crate::recent_peak::RecentPeak;
use crate::recovery::echo::Echo;
use crate::recovery::{Epoch, Settings};
use crate::{Deadline, LocalTime, NodeId, NodeMap, NodeSet, Span};
use core::mem::{replace, take};

/// The beats from one request for echoes to the next. More requests would add to the load of busy nodes.
const BEATS_PER_ECHO: u64 = 4;

/// A wait for a node includes up to two of its steps, two syncs and three messages.
const LAGS_PER_WAIT: u64 = 3;

/// An epoch needs about ten round trips until it runs.
const LAGS_PER_RECOVERY: u64 = 12;

#[derive(Debug)]
pub(super) struct Timeouts {
    peers: NodeMap<Peer>,
    /// The peers with any measurement. A node has few partners, and must not visit all others in each beat.
    measured: NodeSet,
    beat_count: u64,
    /// Replies to earlier requests do not count. They were meant for an earlier life, or have waited during a pause.
    listens_since: LocalTime,
    disk: Disk,
    program_delay: OwnDelay,
    /// True if a needed node has had a high lag since the newest stable state, and in the time before it.
    is_slow: bool,
    was_slow: bool,
    /// The time since which the proxy reports that it has waited too long.
    overdue_since: Option<LocalTime>,
    /// The step of the newest stable state that this service has seen.
    stable_step: u64,
    /// Earlier epochs do not count as failed. Only a planted bug sets this.
    pub(super) reset_in: Epoch,
}

#[derive(Clone, Copy, Debug, Default)]
struct Peer {
    /// The longest gap between heartbeats in each beat, in nanoseconds. Usual gaps count as 0.
    gaps: RecentPeak<128>,
    longest_gap_of_beat: Span,
    /// The lag in each period between two requests, in nanoseconds.
    lags: RecentPeak<4>,
    /// The time of the latest request that the peer has answered.
    answered_request: LocalTime,
    /// The lag of that answer, if it came in the present period.
    new_lag: Option<Span>,
    previous_lag: Span,
}

/// A delay of this node. It counts for about as long as it took, because the next measurement takes that long.
#[derive(Clone, Copy, Debug, Default)]
struct OwnDelay {
    length: Span,
    expires: Deadline,
}

impl OwnDelay {
    fn new(settings: &Settings, length: Span, now: LocalTime) -> Self {
        let lifetime = length.times(2) + settings.beat.times(2 * BEATS_PER_ECHO);
        Self { length, expires: Deadline::after(now, lifetime) }
    }

    const fn get(self, now: LocalTime) -> Span {
        if self.expires.is_passed(now) { Span::ZERO } else { self.length }
    }
}

/// The syncs with which the service measures its own disk.
#[derive(Clone, Copy, Debug, Default)]
struct Disk {
    sync_began_at: Option<LocalTime>,
    previous_time: Span,
    delay: OwnDelay,
}

impl Timeouts {
    pub(super) fn new(node_count: u8, now: LocalTime) -> Self {
        Self {
            peers: NodeMap::new(node_count, |_| Peer::default()),
            measured: NodeSet::EMPTY,
            beat_count: 0,
            listens_since: now,
            disk: Disk::default(),
            program_delay: OwnDelay::default(),
            is_slow: false,
            was_slow: false,
            overdue_since: None,
            stable_step: 0,
            reset_in: Epoch(0),
        }
    }

    /// Returns the time without heartbeats after which a node counts as dead.
    pub(super) fn suspect(&self, settings: &Settings, node: NodeId) -> Span {
        settings.suspect.max(Span::nanos(self.peers[node].gaps.get()).times(2))
    }

    /// Returns the longest gap between heartbeats of a node that is no outage.
    pub(super) fn longest_gap(&self, settings: &Settings, node: NodeId) -> Span {
        (settings.suspect + Span::nanos(self.peers[node].lags.get())).times(2)
    }

    /// Records the time between two heartbeats of one start of a node.
    pub(super) fn on_heartbeat(&mut self, settings: &Settings, node: NodeId, gap: Span) {
        if gap > settings.suspect.mul_div_floor(3, 4) {
            self.measured.insert(node);
            let peer = &mut self.peers[node];
            peer.longest_gap_of_beat = peer.longest_gap_of_beat.max(gap);
        }
    }

    /// Returns the time by which a wait for these nodes is longer than configured.
    pub(super) fn extra_wait(&self, needed: NodeSet, now: LocalTime) -> Span {
        self.highest_lag(needed, now).times(LAGS_PER_WAIT)
    }

    /// Returns the time by which an epoch with these nodes may need longer than configured until it runs.
    pub(super) fn extra_recovery_time(&self, needed: NodeSet, now: LocalTime) -> Span {
        self.highest_lag(needed, now).times(LAGS_PER_RECOVERY)
    }

    fn highest_lag(&self, nodes: NodeSet, now: LocalTime) -> Span {
        let lags = nodes
            .intersection(self.measured)
            .iter()
            .map(|node| Span::nanos(self.peers[node].lags.get()));
        lags.fold(self.own_delay(now), Span::max)
    }

    fn own_delay(&self, now: LocalTime) -> Span {
        self.disk.delay.get(now) + self.program_delay.get(now)
    }

    /// Ends a beat. Returns true if the service must now request echoes.
    pub(super) fn end_beat(
        &mut self,
        settings: &Settings,
        needed: NodeSet,
        now: LocalTime,
    ) -> bool {
        for node in self.measured.iter() {
            let peer = &mut self.peers[node];
            peer.gaps.add(take(&mut peer.longest_gap_of_beat).as_nanos());
        }
        self.beat_count += 1;
        if !self.beat_count.is_multiple_of(BEATS_PER_ECHO) {
            return false;
        }
        for node in self.measured.iter() {
            let peer = &mut self.peers[node];
            // A node that resumes gives one late answer. A slow node gives one after the other.
            let lag = peer.new_lag.take().map(|lag| lag.min(replace(&mut peer.previous_lag, lag)));
            peer.lags.add(lag.unwrap_or(Span::ZERO).as_nanos());
        }
        self.is_slow |= self.extra_wait(needed, now).times(2) > settings.patience;
        true
    }

    /// Returns true if a needed node has had a high lag since the stable state before the newest one.
    pub(super) const fn has_seen_slowness(&self) -> bool {
        self.is_slow || self.was_slow
    }

    /// Returns the reply to a request.
    pub(super) fn reply(&self, sent_at: LocalTime, now: LocalTime) -> Echo {
        Echo::Reply { sent_at, own_delay: self.own_delay(now) }
    }

    /// Records the reply of another node. It replaces the replies to earlier requests, so replies that have piled up are no lag.
    /// Returns false if it does not count.
    pub(super) fn on_reply(
        &mut self,
        from: NodeId,
        sent_at: LocalTime,
        own_delay: Span,
        now: LocalTime,
    ) -> bool {
        let peer = &mut self.peers[from];
        let counts = (self.listens_since.max(peer.answered_request)..=now).contains(&sent_at);
        if counts {
            self.measured.insert(from);
            peer.answered_request = sent_at;
            peer.new_lag = Some(now.since(sent_at) + own_delay);
        }
        counts
    }

    /// Records that this node's program has worked on its step for this long.
    pub(super) fn on_slow_step(&mut self, settings: &Settings, time: Span, now: LocalTime) {
        if time >= self.program_delay.get(now) {
            self.program_delay = OwnDelay::new(settings, time, now);
        }
    }

    /// Returns the time that the disk adds to each step, or `None` if a sync lasts for so long that it may never end.
    pub(super) fn disk_lag(&self, settings: &Settings, now: LocalTime) -> Option<Span> {
        let waited = self.disk.sync_began_at.map_or(Span::ZERO, |began_at| now.since(began_at));
        if waited > settings.patience.max(self.disk.previous_time.times(2)) {
            return None;
        }
        Some(self.disk.delay.get(now).mul_div_floor(1, settings.interval))
    }

    /// Returns true if the service must now begin a sync that measures its disk.
    pub(super) fn begin_sync(&mut self, now: LocalTime) -> bool {
        let is_idle = self.disk.sync_began_at.is_none();
        self.disk.sync_began_at.get_or_insert(now);
        is_idle
    }

    pub(super) fn end_sync(&mut self, settings: &Settings, now: LocalTime) {
        let Some(began_at) = self.disk.sync_began_at.take() else { return };
        let time = now.since(began_at);
        // A disk that has hung completes one sync late. A slow disk completes one after the other late.
        let steady_time = time.min(replace(&mut self.disk.previous_time, time));
        self.disk.delay = OwnDelay::new(settings, steady_time, now);
    }

    /// Handles the end of a pause of this service, in which the replies have waited.
    pub(super) fn on_resumed(&mut self, now: LocalTime) {
        self.listens_since = now;
        for (_, peer) in self.peers.iter_mut() {
            peer.new_lag = None;
        }
    }

    /// Forgets the lags of a node that has started again. Replies that are still under way may come from its earlier life.
    pub(super) fn forget_lags(&mut self, node: NodeId, now: LocalTime) {
        let peer = &mut self.peers[node];
        peer.answered_request = now;
        peer.new_lag = None;
        peer.lags = RecentPeak::default();
        peer.previous_lag = Span::ZERO;
    }

    /// Handles a report of the proxy. Returns true if it `has_accusation`, and the `extra_wait` is over too.
    pub(super) fn must_accuse(
        &mut self,
        has_accusation: bool,
        extra_wait: Span,
        now: LocalTime,
    ) -> bool {
        if !has_accusation {
            self.overdue_since = None;
            return false;
        }
        now.since(*self.overdue_since.get_or_insert(now)) >= extra_wait
    }

    pub(super) const fn end_epoch(&mut self) {
        self.overdue_since = None;
    }

    /// Handles the newest stable state of the table.
    pub(super) fn on_stable_step(&mut self, step: u64) {
        if step > replace(&mut self.stable_step, step) {
            self.was_slow = take(&mut self.is_slow);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Window;

    const BEAT: Span = Span::secs(1);
    const SLOW: NodeId = NodeId(1);
    const OTHER: NodeId = NodeId(2);
    const SETTINGS: Settings = Settings {
        nodes: 3,
        ranks: 2,
        keepers: 1,
        interval: 1,
        task: 1,
        work: Window::exactly(BEAT),
        saving: Span::ZERO,
        restoring: Span::ZERO,
        starting: Span::ZERO,
        watchers: 3,
        fanout: 8,
        beat: BEAT,
        suspect: BEAT.times(5),
        silence: BEAT.times(7),
        patience: BEAT.times(7),
        recovery: BEAT.times(28),
    };

    /// Returns the extra seconds of a wait for each node, after periods in which `SLOW` answers with these lags in seconds.
    fn extra_waits(lags: &[Option<u64>]) -> [u64; 2] {
        let mut timeouts = Timeouts::new(3, LocalTime(0));
        let mut now = LocalTime(0).after(Span::secs(1_000));
        for lag in lags {
            now = now.after(BEAT.times(BEATS_PER_ECHO));
            if let Some(lag) = lag {
                timeouts.on_reply(
                    SLOW,
                    LocalTime(now.0 - Span::secs(*lag).as_nanos()),
                    Span::ZERO,
                    now,
                );
            }
            for _ in 0..BEATS_PER_ECHO {
                timeouts.end_beat(&SETTINGS, NodeSet::EMPTY, now);
            }
        }
        [SLOW, OTHER].map(|node| {
            timeouts.extra_wait([node].into_iter().collect(), now).as_nanos() / BEAT.as_nanos()
        })
    }

    #[test]
    fn late_answers_lengthen_only_the_wait_for_their_sender() {
        assert_eq!(extra_waits(&[Some(10), Some(10)]), [30, 0]);
    }

    #[test]
    fn silence_and_one_late_answer_lengthen_no_wait() {
        assert_eq!(extra_waits(&[Some(0), None, None, None, Some(12), Some(0)]), [0, 0]);
    }

    #[test]
    fn a_lag_is_forgotten_within_eight_periods() {
        let lags = [[Some(10); 2].as_slice(), &[None; 8]].concat();
        assert_eq!(extra_waits(&lags), [0, 0]);
    }
}

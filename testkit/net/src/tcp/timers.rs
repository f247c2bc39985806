//! The times at which a connection repeats, probes and gives up. They are the defaults of Linux.

use super::{Connection, Phase};
use crate::earlier;
use crate::network::Wire;
use crate::options::Options;
use crate::packet::Load;
use interregnum_core::{LocalTime, Span};
use libc::*;

pub(super) const ACK_DELAY: Span = Span::millis(40);
/// The first wait for an answer. Each further wait is twice as long as the one before, up to `MAX_WAIT`.
pub(super) const DATA_WAIT: Span = Span::millis(200);
const OPEN_WAIT: Span = Span::secs(1);
const MAX_WAIT: Span = Span::secs(120);
/// The numbers of repetitions without an answer.
const DATA_RETRIES: u32 = 15;
const OPEN_RETRIES: u32 = 6;
const ORPHAN_RETRIES: u32 = 8;
/// The number of times that a closed socket asks for room, even if it gets answers.
const ORPHAN_PROBES: u32 = 10;
/// The time for which a closed socket waits for the end of the other stream.
const ORPHAN_TIME: Span = Span::secs(60);

#[derive(Clone, Default)]
pub(super) struct Timers {
    keepalive: Option<Keepalive>,
    /// `TCP_USER_TIMEOUT`, which replaces all limits on the numbers of repetitions and probes.
    user_timeout: Option<Span>,
    /// The time of the last packet from the other end, or of the start of keepalive. After the close, only the acknowledgement of
    /// a chunk moves it.
    pub(super) quiet_since: LocalTime,
    /// The number of probes of keepalive since then, and the time of the last one.
    probes: Option<(u32, LocalTime)>,
    pub(super) retry: Option<Retry>,
    pub(super) ack_at: Option<LocalTime>,
    /// The number of chunks that a reset waits for, and the end of that wait.
    pub(super) reset: Option<(u64, LocalTime)>,
}

#[derive(Clone, Copy)]
struct Keepalive {
    idle: Span,
    interval: Span,
    count: u32,
}

/// A wait for an answer, or for room at the other end.
#[derive(Clone, Copy)]
pub(super) struct Retry {
    /// The time from which the user timeout counts.
    since: LocalTime,
    next_at: LocalTime,
    doubling_count: u32,
    unanswered_count: u32,
}

impl Timers {
    pub(super) fn configure(&mut self, options: &Options, now: LocalTime) {
        let number = |name| options.number((IPPROTO_TCP, name)).unsigned_abs();
        self.user_timeout = match number(TCP_USER_TIMEOUT) {
            0 => None,
            millis => Some(Span::millis(millis.into())),
        };
        if !options.is_on((SOL_SOCKET, SO_KEEPALIVE)) {
            self.keepalive = None;
            return;
        }
        if self.keepalive.is_none() {
            self.quiet_since = now;
            self.probes = None;
        }
        self.keepalive = Some(Keepalive {
            idle: Span::secs(number(TCP_KEEPIDLE).into()),
            interval: Span::secs(number(TCP_KEEPINTVL).into()),
            count: number(TCP_KEEPCNT),
        });
    }

    fn user_deadline(&self, retry: &Retry) -> Option<LocalTime> {
        Some(retry.since.after(self.user_timeout?))
    }
}

impl Connection {
    /// Begins the wait for an answer or for room anew, or ends it if nothing is left to send.
    pub(super) fn restart_retry(&mut self, now: LocalTime) {
        let is_open = self.phase == Phase::Open;
        if is_open && self.outgoing.unacknowledged.is_empty() && self.outgoing.unsent.is_empty() {
            self.timers.retry = None;
            return;
        }
        let next_at = now.after(self.first_wait());
        let since = if is_open { next_at } else { now };
        self.timers.retry = Some(Retry { since, next_at, doubling_count: 0, unanswered_count: 0 });
    }

    /// Notes that the other end is alive. The probes for room still become rarer.
    pub(super) fn note_answer(&mut self, now: LocalTime) {
        if !self.is_orphan {
            self.timers.quiet_since = now;
            self.timers.probes = None;
        }
        let waits_for_room = self.waits_for_room();
        if let Some(retry) = &mut self.timers.retry {
            retry.unanswered_count = 0;
            if !waits_for_room {
                retry.doubling_count = 0;
            }
        }
    }

    pub(crate) fn next_timer(&self) -> Option<LocalTime> {
        if self.has_ended() {
            return None;
        }
        let reset_at = self.timers.reset.map(|(_, at)| at);
        earlier(self.next_timeout(), earlier(self.timers.ack_at, reset_at))
    }

    pub(crate) fn on_timer(&mut self, wire: &mut Wire) {
        let now = wire.now;
        if self.has_ended() {
            return;
        }
        if self.timers.reset.is_some_and(|(_, at)| at <= now) {
            return self.take_reset();
        }
        if self.timers.ack_at.is_some_and(|at| at <= now) {
            self.send_data(Load::Nothing, wire);
        }
        if self.next_timeout().is_none_or(|at| at > now) {
            return;
        }
        if let Some(retry) = self.timers.retry {
            self.on_retry(retry, wire);
        } else if self.is_orphan {
            self.fail(ETIMEDOUT);
        } else if let Some(keepalive) = self.timers.keepalive {
            self.on_keepalive(keepalive, wire);
        }
    }

    /// Returns the time of the next repetition, probe or failure. Keepalive rests while anything is left to send.
    fn next_timeout(&self) -> Option<LocalTime> {
        let timers = &self.timers;
        if let Some(retry) = &timers.retry {
            return earlier(Some(retry.next_at), timers.user_deadline(retry));
        }
        if self.is_orphan {
            return Some(timers.quiet_since.after(ORPHAN_TIME));
        }
        let keepalive = timers.keepalive?;
        Some(match timers.probes {
            None => timers.quiet_since.after(keepalive.idle),
            Some((_, latest)) => latest.after(keepalive.interval),
        })
    }

    fn on_retry(&mut self, mut retry: Retry, wire: &mut Wire) {
        if self.is_hopeless(&retry, wire.now) {
            return self.fail(ETIMEDOUT);
        }
        retry.unanswered_count += 1;
        retry.doubling_count = retry.doubling_count.saturating_add(1);
        let wait = self.first_wait().times(1 << retry.doubling_count.min(16));
        retry.next_at = wire.now.after(wait.min(MAX_WAIT));
        self.timers.retry = Some(retry);
        self.repeat(wire);
    }

    fn is_hopeless(&self, retry: &Retry, now: LocalTime) -> bool {
        if let Some(deadline) = self.timers.user_deadline(retry) {
            return deadline <= now;
        }
        if self.phase != Phase::Open {
            retry.unanswered_count >= OPEN_RETRIES
        } else if !self.is_orphan {
            retry.unanswered_count >= DATA_RETRIES
        } else if self.waits_for_room() {
            retry.doubling_count >= ORPHAN_PROBES
        } else {
            retry.unanswered_count >= ORPHAN_RETRIES
        }
    }

    fn on_keepalive(&mut self, keepalive: Keepalive, wire: &mut Wire) {
        let count = self.timers.probes.map_or(0, |(count, _)| count);
        let is_hopeless = match self.timers.user_timeout {
            Some(timeout) => count > 0 && wire.now.since(self.timers.quiet_since) >= timeout,
            None => count >= keepalive.count,
        };
        if is_hopeless {
            self.send_reset(wire);
            return self.fail(ETIMEDOUT);
        }
        self.timers.probes = Some((count + 1, wire.now));
        self.send_data(Load::Probe, wire);
    }

    fn first_wait(&self) -> Span {
        if self.phase == Phase::Open { DATA_WAIT } else { OPEN_WAIT }
    }

    fn waits_for_room(&self) -> bool {
        self.outgoing.unacknowledged.is_empty() && !self.outgoing.unsent.is_empty()
    }
}

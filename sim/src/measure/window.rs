//! The part of a run that is measured: from the end of its start to the calm phase.
//!
//! The start is over with the first answer or step, or with the first fault if that is earlier. Without clients, the first
//! leader ends it too. A start that takes longer than a recovery may take is measured, and so is one that never ends.

use crate::cluster::clock::TrueTime;
use interregnum_core::Span;
use std::ops::Range;

#[derive(Clone, Debug)]
pub(super) struct Window {
    /// The time from which the times of the scenario count. Real programs first have to become ready.
    ready_at: TrueTime,
    /// The recovery bound.
    pub(super) longest_start: Span,
    /// Each is [`TrueTime::NEVER`] until it has happened.
    from: TrueTime,
    until: TrueTime,
    first_fault_at: TrueTime,
    latest_fault_at: Option<TrueTime>,
    /// The last time at which a fault began or ended.
    latest_change_at: Option<TrueTime>,
}

impl Window {
    pub(super) const fn new(ready_at: TrueTime, longest_start: Span) -> Self {
        Self {
            ready_at,
            longest_start,
            from: TrueTime::NEVER,
            until: TrueTime::NEVER,
            first_fault_at: TrueTime::NEVER,
            latest_fault_at: None,
            latest_change_at: None,
        }
    }

    pub(super) const fn on_ready(&mut self, now: TrueTime) {
        self.ready_at = now;
    }

    /// Begins the window, unless it has begun or the programs are not ready.
    #[inline]
    pub(super) fn begin(&mut self, now: TrueTime) {
        if self.from == TrueTime::NEVER && now >= self.ready_at {
            self.from = now;
            if now.since(self.ready_at) > self.longest_start {
                self.from = self.ready_at;
            }
        }
    }

    /// Begins the window if the start has already taken too long.
    pub(super) fn end_long_start(&mut self, now: TrueTime) {
        if now.since(self.ready_at) > self.longest_start {
            self.begin(now);
        }
    }

    pub(super) fn on_fault(&mut self, now: TrueTime) {
        self.begin(now);
        self.first_fault_at = self.first_fault_at.min(now);
        self.latest_fault_at = Some(now);
        self.latest_change_at = Some(now);
    }

    pub(super) const fn on_end_of_fault(&mut self, now: TrueTime) {
        self.latest_change_at = Some(now);
    }

    /// Makes the whole start part of the window if it has lasted until now, when the measures end.
    pub(super) fn end_start(&mut self, now: TrueTime) {
        if self.from == TrueTime::NEVER {
            self.from = self.ready_at.min(now);
        }
    }

    pub(super) const fn end(&mut self, now: TrueTime) {
        self.until = now;
    }

    #[inline]
    pub(super) fn has_begun(&self) -> bool {
        self.from != TrueTime::NEVER
    }

    #[inline]
    pub(super) const fn has_ended(&self) -> bool {
        self.until.0 != TrueTime::NEVER.0
    }

    #[inline]
    pub(super) fn contains(&self, at: TrueTime) -> bool {
        self.from <= at && at <= self.until
    }

    pub(super) fn without_end(&self) -> Self {
        Self { until: TrueTime::NEVER, ..self.clone() }
    }

    pub(super) const fn span(&self) -> Range<TrueTime> {
        self.from..self.until
    }

    /// Returns the length of the part of a period that lies in the window.
    #[inline]
    pub(super) fn overlap(&self, from: TrueTime, until: TrueTime) -> Span {
        until.min(self.until).since(from.max(self.from))
    }

    /// Returns true if a fault has begun at this time or later.
    pub(super) fn has_fault_since(&self, at: TrueTime) -> bool {
        self.latest_fault_at >= Some(at)
    }

    /// Returns the time from which the wait for a first leader or a first result counts, if that wait lasted from `from` to
    /// `until`. Each role and each client has a start of its own, which only a fault cuts short.
    pub(super) fn end_of_own_start(&self, from: TrueTime, until: TrueTime) -> TrueTime {
        if until.since(from.max(self.ready_at)) > self.longest_start {
            return from;
        }
        from.max(self.first_fault_at.min(until))
    }

    /// Returns true if a fault has begun or ended at this time or later.
    pub(super) fn has_change_since(&self, at: TrueTime) -> bool {
        self.latest_change_at >= Some(at)
    }
}

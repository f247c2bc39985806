//! True time, which only the simulator knows, and the clocks that nodes read instead.

use interregnum_core::recorded::ClockPeriod;
use interregnum_core::{ClockRate, LocalTime, Span, StableHash, WallTime};
use std::fmt;

/// True time, in nanoseconds since the run began.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct TrueTime(pub u64);

impl TrueTime {
    /// The start of the run.
    pub const ZERO: Self = Self(0);
    /// A time that is never reached.
    pub const NEVER: Self = Self(u64::MAX);

    /// Returns the time that is `span` later.
    #[must_use]
    pub const fn after(self, span: Span) -> Self {
        Self(self.0.saturating_add(span.as_nanos()))
    }

    /// Returns the time since `earlier`, or zero if `earlier` is later.
    #[must_use]
    pub const fn since(self, earlier: Self) -> Span {
        Span::nanos(self.0.saturating_sub(earlier.0))
    }
}

impl fmt::Display for TrueTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{:06}s", self.0 / 1_000_000_000, self.0 / 1_000 % 1_000_000)
    }
}

impl fmt::Debug for TrueTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The rate of a clock that stands still, in parts per million.
pub(crate) const STANDSTILL: i32 = -1_000_000;

/// The correct wall-clock time at the start of a run: an arbitrary moment in November 2023.
pub(crate) const EPOCH: WallTime = WallTime(1_700_000_000_000_000_000);

/// The clocks of one node: a monotonic clock that may run fast or slow, and a wall clock. Both run at the same rate,
/// but the wall clock can also be wrong or be stepped.
///
/// The monotonic clock keeps counting while the node's processes are paused or down. It restarts from an arbitrary
/// reading only when the node loses power. The wall clock has a battery.
#[derive(Clone, Debug)]
pub struct Clock {
    /// The true time at which the current rate began, and the reading at that time.
    rate_began_at: TrueTime,
    first_reading: LocalTime,
    rate: ClockRate,
    /// The difference between the wall clock and the monotonic clock.
    wall_ahead_ns: i64,
}

/// A change to a node's clocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub enum ClockChange {
    /// The monotonic clock runs fast by this many parts per million from now on.
    Rate(i32),
    /// The wall clock was set forward by this many nanoseconds.
    Step(i64),
    /// The monotonic clock restarted because the node lost power.
    Restarted {
        /// The last reading before the restart.
        showed: LocalTime,
        /// The first reading after the restart.
        shows: LocalTime,
    },
}

impl Clock {
    /// Creates a clock that runs fast by `ppm` parts per million (slow if negative) and now shows `reading`. Its wall
    /// clock is correct.
    ///
    /// # Panics
    ///
    /// Panics if the rate is off by more than half, unless the clock stands still.
    #[must_use]
    pub fn new(ppm: i32, reading: LocalTime) -> Self {
        let monotonic = i64::try_from(reading.0).unwrap_or(i64::MAX);
        let wall_ahead_ns = EPOCH.0.saturating_sub(monotonic);
        Self {
            rate_began_at: TrueTime::ZERO,
            first_reading: reading,
            rate: rate_from_ppm(ppm),
            wall_ahead_ns,
        }
    }

    /// Creates the clock of a recorded computer. It showed `reading` when the recording began.
    pub(crate) const fn recorded(reading: LocalTime) -> Self {
        Self {
            rate_began_at: TrueTime::ZERO,
            first_reading: reading,
            rate: ClockRate::CORRECT,
            wall_ahead_ns: 0,
        }
    }

    /// Begins a recorded period. The recording began when the computer's clock showed `start`. Returns true if the rate
    /// has changed.
    pub(crate) fn begin_period(&mut self, period: &ClockPeriod, start: LocalTime) -> bool {
        let has_changed = self.rate != period.rate;
        self.rate_began_at = TrueTime(period.began_at.since(start).as_nanos());
        self.first_reading = period.first_reading;
        self.rate = period.rate;
        has_changed
    }

    /// Sets the difference between the wall clock and the monotonic clock. Returns its change.
    pub(crate) const fn set_wall_ahead(&mut self, nanos: i64) -> i64 {
        let before = std::mem::replace(&mut self.wall_ahead_ns, nanos);
        nanos.saturating_sub(before)
    }

    /// Creates a clock that always shows `reading`.
    #[must_use]
    pub(crate) const fn standing(reading: LocalTime) -> Self {
        // This start time is never reached, so the clock never advances.
        Self {
            rate_began_at: TrueTime::NEVER,
            first_reading: reading,
            rate: ClockRate::CORRECT,
            wall_ahead_ns: EPOCH.0,
        }
    }

    /// Changes the clock from `now` on.
    pub(crate) fn change(&mut self, now: TrueTime, change: ClockChange) {
        match change {
            ClockChange::Step(ns) => self.wall_ahead_ns = self.wall_ahead_ns.saturating_add(ns),
            ClockChange::Rate(ppm) => {
                self.first_reading = self.monotonic(now);
                self.rate_began_at = now;
                self.rate = rate_from_ppm(ppm);
            }
            ClockChange::Restarted { shows: reading, .. } => {
                let wall = self.wall(now).0;
                self.first_reading = reading;
                self.rate_began_at = now;
                let monotonic = i64::try_from(reading.0).unwrap_or(i64::MAX);
                self.wall_ahead_ns = wall.saturating_sub(monotonic);
            }
        }
    }

    /// Returns the reading of the monotonic clock at `now`.
    #[must_use]
    pub fn monotonic(&self, now: TrueTime) -> LocalTime {
        self.first_reading.after(self.rate.counted(now.since(self.rate_began_at)))
    }

    /// Returns the reading of the wall clock at `now`.
    #[must_use]
    pub fn wall(&self, now: TrueTime) -> WallTime {
        let monotonic = i64::try_from(self.monotonic(now).0).unwrap_or(i64::MAX);
        WallTime(monotonic.saturating_add(self.wall_ahead_ns))
    }

    pub(crate) const fn is_standing(&self) -> bool {
        self.rate.is_standstill()
    }

    /// Returns the time that this clock counts between two moments.
    pub(crate) fn elapsed(&self, from: TrueTime, to: TrueTime) -> Span {
        self.monotonic(to).since(self.monotonic(from))
    }

    /// Returns the true time until this clock has counted `local`, or [`Span::MAX`] if it stands still.
    #[must_use]
    pub(crate) fn true_span(&self, local: Span) -> Span {
        self.rate.real_time(local)
    }
}

/// Returns the rate of a clock with this error, in parts per million.
fn rate_from_ppm(ppm: i32) -> ClockRate {
    let is_allowed = ppm.unsigned_abs() <= 500_000 || ppm == STANDSTILL;
    assert!(is_allowed, "the rate of a running clock is off by more than half");
    ClockRate::fast_by(ppm)
}

#[cfg(test)]
mod tests {
    use super::*;

    const NANOS_PER_MILLI: u64 = 1_000_000;

    #[test]
    fn changes_take_effect_from_now_on() {
        let mut clock = Clock::new(0, LocalTime(1_000));
        let at = |ms: u64| TrueTime(ms * NANOS_PER_MILLI);
        clock.change(at(1), ClockChange::Rate(500_000));
        assert_eq!(clock.monotonic(at(1)), LocalTime(1_000 + NANOS_PER_MILLI));
        assert_eq!(clock.monotonic(at(3)), LocalTime(1_000 + 4 * NANOS_PER_MILLI));
        assert_eq!(clock.wall(at(3)), WallTime(EPOCH.0 + 4_000_000));
        clock.change(at(3), ClockChange::Step(-5_000_000));
        assert_eq!(clock.wall(at(3)), WallTime(EPOCH.0 - 1_000_000));
        assert_eq!(clock.monotonic(at(3)), LocalTime(1_000 + 4 * NANOS_PER_MILLI));
        clock.change(at(3), ClockChange::Restarted { showed: LocalTime(3), shows: LocalTime(7) });
        assert_eq!(clock.monotonic(at(3)), LocalTime(7));
        assert_eq!(clock.wall(at(3)), WallTime(EPOCH.0 - 1_000_000), "it has a battery");
    }

    #[test]
    fn a_deadline_can_be_moved_to_another_clock() {
        let slow = Clock::new(-500_000, LocalTime(0));
        let fast = Clock::new(500_000, LocalTime(0));
        let left = slow.elapsed(TrueTime::ZERO, TrueTime(30 * NANOS_PER_MILLI));
        assert_eq!(
            [fast.true_span(left), slow.true_span(left)],
            [Span::millis(10), Span::millis(30)]
        );
        let standing = Clock::new(STANDSTILL, LocalTime(5));
        assert_eq!(standing.true_span(left), Span::MAX);
        assert_eq!(standing.monotonic(TrueTime(30 * NANOS_PER_MILLI)), LocalTime(5));
    }

    #[test]
    fn a_timer_never_fires_early_on_its_own_clock() {
        for ppm in [-500_000, -200, 0, 1, 499_999] {
            let clock = Clock::new(ppm, LocalTime(77));
            for local in [1, 999, 1_000_003, 86_400_000_000_000] {
                let real = clock.true_span(Span::nanos(local));
                let at = |time| clock.monotonic(TrueTime(time)).0 - 77;
                assert!(at(real.as_nanos()) + 1 >= local, "{ppm} {local}");
                assert!(at(real.as_nanos() - 1) <= local, "{ppm} {local}");
            }
        }
    }
}

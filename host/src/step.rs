//! The clock, the random numbers and the collected effects of a machine's step.

use crate::clock::{NodeClocks, now};
use crate::recorder::Recorder;
use interregnum_core::encoded::{EncodedMachine, ProcessRng};
use interregnum_core::recorded::{ClockPeriod, RecordedInput};
use interregnum_core::{Effect, Host, Life, LocalTime, WallTime};
use std::num::NonZeroU32;

/// Records the start of the process. Returns the host of its first step, and the present period of the clock if a fault
/// has changed its rate.
pub(crate) fn begin_life(
    life: Life,
    clocks: &NodeClocks,
    durable: Vec<u64>,
    picks: u64,
    recorder: &mut Recorder,
) -> (StepHost, Option<ClockPeriod>) {
    let now = now();
    let wall = clocks.wall_offset();
    let clock_period = clocks.period(now).copied();
    if let Some(period) = clock_period {
        recorder.add(now, &RecordedInput::Clock(period));
    }
    recorder.add(now, &RecordedInput::Start { life, picks, wall, durable });
    (StepHost::new(clocks.reading(now), wall, picks, life), clock_period)
}

/// The host of the machine during a step. It collects the effects.
pub(crate) struct StepHost {
    pub(crate) now: LocalTime,
    /// The difference between the wall clock and the monotonic clock, in nanoseconds.
    pub(crate) wall_offset: i64,
    rng: ProcessRng,
    pub(crate) life: Life,
    pub(crate) effects: Vec<Effect<EncodedMachine>>,
    /// The planted bugs. Only the replay of an old recording has some.
    pub(crate) bugs: &'static [&'static str],
}

impl StepHost {
    /// `picks` is the seed of the machine's random numbers.
    pub(crate) const fn new(now: LocalTime, wall_offset: i64, picks: u64, life: Life) -> Self {
        Self { now, wall_offset, rng: ProcessRng::new(picks), life, effects: Vec::new(), bugs: &[] }
    }
}

impl Host<EncodedMachine> for StepHost {
    fn now(&mut self) -> LocalTime {
        self.now
    }

    fn wall(&mut self) -> WallTime {
        WallTime(i64::try_from(self.now.0).unwrap_or(i64::MAX).saturating_add(self.wall_offset))
    }

    fn pick(&mut self, bound: NonZeroU32) -> u32 {
        self.rng.below(bound)
    }

    fn life(&mut self) -> Life {
        self.life
    }

    fn has_bug(&mut self, name: &'static str) -> bool {
        self.bugs.contains(&name)
    }

    fn emit(&mut self, effect: Effect<EncodedMachine>) {
        self.effects.push(effect);
    }
}

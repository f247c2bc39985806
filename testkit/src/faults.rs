//! The methods that choose the faults of a test.

use crate::simulation::{DEFAULT_CHAOS_TIME, Simulation, chaos};
use interregnum_core::{Machine, Ppm, Span};
use interregnum_sim::scenario::{ChaosKind, Duration, Fault, Scenario};
use interregnum_sim::system::NewsMessage;
use std::collections::BTreeSet;
use std::path::PathBuf;

/// The default kinds of random faults. None of them damages a synced record or a clock. `Duplication` must be the last.
const DEFAULT_KINDS: &[ChaosKind] = {
    use ChaosKind::*;
    &[Crash, PowerLoss, Pause, Partition, Loss, Delay, Hold, Clog, Slow, SlowDisk, Duplication]
};

/// What a protocol assumes about wall clocks.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum WallClocks {
    /// Nothing: they may be set forward or back at any time.
    MayStep,
    /// They are never set. Any two differ by at most this time at first, and then drift like the monotonic clocks.
    StartWithin(Span),
}

/// # Faults
impl<M: Machine> Simulation<M> {
    /// Chooses random faults of these kinds, in place of the default ones. Without kinds there are none.
    pub fn random_faults(mut self, kinds: impl IntoIterator<Item = ChaosKind>) -> Self {
        self.kinds = Some(Vec::from_iter(kinds));
        self.further_faults([])
    }

    /// Adds kinds of random faults to the default ones. For those of clocks, use [`Self::assumes_clocks`]: without it, rates
    /// are wrong by up to 50 %.
    pub fn further_faults(mut self, kinds: impl IntoIterator<Item = ChaosKind>) -> Self {
        self.further_kinds.extend(kinds);
        let time = self.scenario.duration.map_or(DEFAULT_CHAOS_TIME, |time| time.0);
        let has_none =
            self.kinds.as_ref().is_some_and(Vec::is_empty) && self.further_kinds.is_empty();
        self.scenario.chaos = (!has_none).then(|| chaos(time));
        self
    }

    /// States what the protocol assumes about clocks, and makes them as wrong as that allows. `drift` is the most by which one
    /// clock is faster than another: `Ppm(10_000)` is 1 %. By default all clocks are right.
    pub fn assumes_clocks(mut self, drift: Ppm, wall: WallClocks) -> Self {
        // With errors of ±e, the fastest clock gains (1 + e) / (1 - e) - 1 on the slowest.
        let error = u64::from(drift.0) * 1_000_000 / (2_000_000 + u64::from(drift.0));
        self.scenario.clocks.rate_ppm = u32::try_from(error).unwrap_or(u32::MAX);
        self.clock_kinds = Vec::from_iter((error > 0).then_some(ChaosKind::ClockRate));
        match wall {
            WallClocks::MayStep => self.clock_kinds.push(ChaosKind::ClockStep),
            WallClocks::StartWithin(time) => {
                self.scenario.clocks.wall_offset = Duration(time.mul_div_floor(1, 2))
            }
        }
        self
    }

    pub(crate) fn fault_kinds(&self) -> &'static [ChaosKind] {
        self.all_kinds.get_or_init(|| {
            let default =
                &DEFAULT_KINDS[..DEFAULT_KINDS.len() - usize::from(self.has_ordered_links)];
            let all =
                [self.kinds.as_deref().unwrap_or(default), &self.further_kinds, &self.clock_kinds];
            Vec::from_iter(BTreeSet::from_iter(all.concat())).leak()
        })
    }

    /// Lists faults. There are no random ones besides, unless [`Self::random_faults`] or [`Self::further_faults`] asks for them.
    pub fn faults(mut self, faults: impl IntoIterator<Item = Fault>) -> Self {
        self.scenario.faults.extend(faults);
        self.scenario.chaos.take_if(|_| self.kinds.is_none() && self.further_kinds.is_empty());
        self
    }

    /// Sets the time of the faults. It should be many times the protocol's longest timeout.
    pub fn lasting(mut self, time: Span) -> Self {
        self.scenario.duration = Some(Duration(time));
        self.scenario.chaos.iter_mut().for_each(|chaos| chaos.lasts = Duration(time));
        self
    }

    /// Keeps the messages of each link in order, and duplicates none by default, as TCP does. Messages may still be lost,
    /// as when a connection breaks.
    pub fn ordered_links(self) -> Self {
        Self { has_ordered_links: true, ..self }
    }

    /// Like [`Self::ordered_links`], but a connection that loses a message also loses all later ones, and both ends learn that
    /// it broke and came back. `news` makes the message that tells them. It seems to come from the other end.
    pub fn connections(self, news: NewsMessage<M>) -> Self {
        Self { connection_news: Some(news), ..self.ordered_links() }
    }

    /// Changes any field of the scenario, such as the delays of the network. A `clocks.rate_ppm` above zero also limits random
    /// faults of clocks.
    pub fn scenario(mut self, change: impl FnOnce(&mut Scenario)) -> Self {
        change(&mut self.scenario);
        self
    }

    /// Runs this scenario file, such as the reduced one of an earlier failure. Its own seed is run first. All properties must
    /// hold, even if the file expects a failure.
    pub fn scenario_file(self, path: impl Into<PathBuf>) -> Self {
        Self { scenario_file: Some(path.into()), ..self }
    }
}

//! The ways in which the requests of client programs differ from seed to seed, while the faults last.

use interregnum_sim::prelude::*;

/// The number of different values in a run whose values recur.
const RECURRING_VALUES: u64 = 3;
/// Most of a run's cost is there without requests, so a high load finds more bugs in the same processor time.
const HASTES: [u64; 4] = [1, 4, 8, 16];
/// The updates among 16 requests. A stale read often shows only while no further update comes. Many updates make a log diverge
/// further, and race with each other.
const UPDATE_COUNTS: [u64; 5] = [2, 3, 8, 8, 14];
/// The check of linearizability must consider each update with an unknown outcome until the end of the run. With more of them on
/// one key or with equal values, it may reach its limit.
const MAX_UNCERTAIN_UPDATES: u32 = 20;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Habits {
    /// The clients make their requests at the same moments, which races need.
    has_bursts: bool,
    /// Pauses are divided by this.
    haste: u64,
    /// Two such times with requests are followed by one without, in which leases and idle connections end.
    quiet_time: Option<Span>,
    update_count: u64,
    has_one_key: bool,
    /// Updates move on to new keys, so that no later update hides a loss.
    pub(crate) has_fresh_keys: bool,
    /// Half of the reads ask for the key of the latest acknowledged update, which a replica is most likely to lack.
    pub(crate) follows_updates: bool,
    /// An update that is applied twice shows only if its value has come back in between.
    has_recurring_values: bool,
    /// The first client only reads, so it can stay with a deposed leader.
    has_reader: bool,
    uncertain_update_count: u32,
}

impl Habits {
    pub(crate) const STEADY: Self = Self {
        has_bursts: false,
        haste: 1,
        quiet_time: None,
        update_count: 8,
        has_one_key: false,
        has_fresh_keys: false,
        follows_updates: false,
        has_recurring_values: false,
        has_reader: false,
        uncertain_update_count: 0,
    };

    pub(crate) fn random(client_count: u32, rng: &mut SeededRng) -> Self {
        let quiet_time = rng.log_uniform(Span::millis(500), Span::secs(3));
        let haste = rng.choose(&HASTES).copied().unwrap_or(1);
        let update_count = rng.choose(&UPDATE_COUNTS).copied().unwrap_or(8);
        let mut percent = |share: u64| rng.word() % 100 < share;
        Self {
            has_bursts: percent(40),
            haste,
            quiet_time: percent(20).then_some(quiet_time),
            update_count,
            has_one_key: percent(30),
            has_fresh_keys: percent(50),
            follows_updates: percent(60),
            has_recurring_values: percent(25),
            has_reader: percent(40) && client_count >= 3,
            uncertain_update_count: 0,
        }
    }

    /// Only transactions that overlap test their isolation, so they come in bursts or with short pauses.
    pub(crate) fn of_transactions(rng: &mut SeededRng) -> Self {
        let haste = rng.choose(&HASTES).copied().unwrap_or(1);
        Self { has_bursts: haste < 8 || rng.word().is_multiple_of(2), haste, ..Self::STEADY }
    }

    pub(crate) const fn count_uncertain_update(&mut self) {
        self.uncertain_update_count += 1;
        if self.uncertain_update_count >= MAX_UNCERTAIN_UPDATES {
            self.has_one_key = false;
            self.has_recurring_values = false;
        }
    }

    pub(crate) const fn has_quiet_periods(self) -> bool {
        self.quiet_time.is_some()
    }

    pub(crate) const fn key(self, drawn: u64) -> u64 {
        if self.has_one_key { 0 } else { drawn }
    }

    /// Takes the number of a request, and returns that of its value.
    pub(crate) const fn value_number(self, request_number: u64) -> u64 {
        if self.has_recurring_values { request_number % RECURRING_VALUES } else { request_number }
    }

    /// Takes a random number below 16. Returns a random number below 8 for the type of an update, or `None` for a read.
    pub(crate) fn update(self, client: Client, choice: u64, rng: &mut SeededRng) -> Option<u64> {
        if choice >= self.update_count || (self.has_reader && client.0 == 0) {
            return None;
        }
        Some(if self.update_count == 8 { choice } else { rng.word() % 8 })
    }

    /// Changes a pause that was drawn with this mean.
    pub(crate) fn pause(self, drawn: Span, mean: Span, now: TrueTime) -> Span {
        let mut end = now.0 + drawn.as_nanos() / self.haste;
        if self.has_bursts {
            let period = (mean.as_nanos() / self.haste).max(1);
            end = (now.0 + 1).next_multiple_of(period);
        }
        if let Some(quiet_time) = self.quiet_time
            && end / quiet_time.as_nanos() % 3 == 2
        {
            end = end.next_multiple_of(quiet_time.as_nanos());
        }
        Span::nanos(end - now.0)
    }
}

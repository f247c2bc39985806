//! The ways in which the requests of client programs differ from seed to seed, while the faults last.

use interregnum_sim::prelude::*;

/// The number of different values in a run whose values recur.
const RECURRING_VALUES: u64 = 3;
/// Most of a run's cost is there without requests, so a high load finds more bugs in the same processor time.
const HASTES: [u64; 4] = [1, 4, 8, 16];

#[derive(Clone, Copy, Debug)]
pub(crate) struct Habits {
    /// The clients make their requests at the same moments, which races need.
    has_bursts: bool,
    /// Pauses are divided by this.
    haste: u64,
    /// Two such times with requests are followed by one without, in which leases and idle connections end.
    quiet_time: Option<Span>,
    has_one_key: bool,
    /// Updates move on to new keys, so that no later update hides a loss.
    pub(crate) has_fresh_keys: bool,
    /// Half of the reads ask for the key of the latest acknowledged update, which a replica is most likely to lack.
    pub(crate) follows_updates: bool,
    /// An update that is applied twice shows only if its value has come back in between.
    has_recurring_values: bool,
    /// The first client only reads, so it can stay with a deposed leader.
    has_reader: bool,
}

impl Habits {
    pub(crate) const STEADY: Self = Self {
        has_bursts: false,
        haste: 1,
        quiet_time: None,
        has_one_key: false,
        has_fresh_keys: false,
        follows_updates: false,
        has_recurring_values: false,
        has_reader: false,
    };

    pub(crate) fn random(client_count: u32, rng: &mut SeededRng) -> Self {
        let quiet_time = rng.log_uniform(Span::millis(500), Span::secs(3));
        let haste = rng.choose(&HASTES).copied().unwrap_or(1);
        let mut percent = |share: u64| rng.word() % 100 < share;
        Self {
            has_bursts: percent(40),
            haste,
            quiet_time: percent(20).then_some(quiet_time),
            has_one_key: percent(30),
            has_fresh_keys: percent(50),
            follows_updates: percent(60),
            has_recurring_values: percent(25),
            has_reader: percent(40) && client_count >= 3,
        }
    }

    pub(crate) const fn key(self, drawn: u64) -> u64 {
        if self.has_one_key { 0 } else { drawn }
    }

    /// Takes the number of a request, and returns that of its value.
    pub(crate) const fn value_number(self, request_number: u64) -> u64 {
        if self.has_recurring_values { request_number % RECURRING_VALUES } else { request_number }
    }

    pub(crate) const fn only_reads(self, client: Client) -> bool {
        self.has_reader && client.0 == 0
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

//! The highest of the recent measurements. A timeout that follows it grows at once, and shrinks after some time.

/// The highest of at least the last `WINDOW` values, and of fewer than twice as many.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct RecentPeak<const WINDOW: u8> {
    of_this_window: u64,
    of_last_window: u64,
    count: u8,
}

impl<const WINDOW: u8> RecentPeak<WINDOW> {
    pub(crate) fn add(&mut self, value: u64) {
        self.of_this_window = self.of_this_window.max(value);
        self.count += 1;
        if self.count == WINDOW {
            self.of_last_window = core::mem::take(&mut self.of_this_window);
            self.count = 0;
        }
    }

    /// Returns 0 before the first value.
    pub(crate) fn get(&self) -> u64 {
        self.of_this_window.max(self.of_last_window)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peak_lasts_for_one_to_two_windows() {
        let mut peak = RecentPeak::<3>::default();
        let peaks = [9, 1, 1, 1, 2, 1, 1, 1, 1].map(|value| {
            peak.add(value);
            peak.get()
        });
        assert_eq!(peaks, [9, 9, 9, 9, 9, 2, 2, 2, 1]);
    }
}

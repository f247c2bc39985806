//! Days of the Gregorian calendar as readings of a wall clock.

use interregnum_core::WallTime;
use std::ops::RangeInclusive;
use std::time::UNIX_EPOCH;

/// Clocks may be wrong, and their readings must still lie between 1970 and 2262, which 64 bits of nanoseconds hold.
const YEARS: RangeInclusive<u16> = 1971..=2200;

/// Returns the beginning of a day in UTC, or `None` if there is no such day in [`YEARS`].
pub(crate) fn midnight(year: u16, month: u8, day: u8) -> Option<WallTime> {
    if !YEARS.contains(&year) {
        return None;
    }
    let time = humantime::parse_rfc3339(&format!("{year}-{month:02}-{day:02}T00:00:00Z")).ok()?;
    Some(WallTime(time.duration_since(UNIX_EPOCH).ok()?.as_nanos().try_into().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_begin_at_their_unix_times() {
        let seconds = |year, month, day| Some(midnight(year, month, day)?.0 / 1_000_000_000);
        assert_eq!(seconds(1971, 1, 1), Some(31_536_000));
        assert_eq!(seconds(2000, 2, 29), Some(951_782_400));
        assert_eq!(seconds(2038, 1, 19), Some(2_147_472_000));
        assert_eq!(seconds(2200, 12, 31), Some(7_289_568_000));
    }

    #[test]
    fn days_that_do_not_exist_or_do_not_fit_are_refused() {
        let impossible = [(2100, 2, 29), (2025, 4, 31), (2025, 13, 1), (2025, 0, 1), (2025, 1, 0)];
        for (year, month, day) in impossible.into_iter().chain([(1970, 1, 1), (2201, 1, 1)]) {
            assert_eq!(midnight(year, month, day), None, "{year}-{month}-{day}");
        }
    }
}

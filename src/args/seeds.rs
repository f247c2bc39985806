//! Parses ranges of seeds.

use interregnum_sim::campaign::{Seeds, parse_seed};

/// The environment variable with the default seed.
const SEED_VARIABLE: &str = "INTERREGNUM_SEED";

/// The seed if neither an option, the file nor the environment gives one.
pub(crate) const DEFAULT_SEED: u64 = 1;

/// Returns the seed that the environment gives.
pub(crate) fn default_seed() -> Result<Option<u64>, String> {
    match std::env::var(SEED_VARIABLE) {
        Err(std::env::VarError::NotPresent) => Ok(None),
        Err(error) => Err(format!("{SEED_VARIABLE}: {error}; unset it, or use --seed")),
        // Some CI systems can only empty a variable, not unset it.
        Ok(text) if text.is_empty() => Ok(None),
        Ok(text) => parse_seed(&text).map(Some).map_err(|expected| {
            format!("{SEED_VARIABLE}={text}: {expected}; unset it, or use --seed")
        }),
    }
}

/// Parses `A..B`, whose end is excluded, or a count `N`, which stands for `0..N`.
pub(super) fn parse_range(text: &str) -> Result<Seeds, &'static str> {
    let Some((first, end)) = text.split_once("..") else {
        let expected = "expected a number of seeds, such as 1000, or a range A..B without B";
        return Ok(Seeds { first: 0, count: text.parse().map_err(|_| expected)? });
    };
    let first = parse_seed(first)?;
    let end = parse_seed(end)?;
    let count = end.checked_sub(first).ok_or("the range ends before it begins")?;
    Ok(Seeds { first, count })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_have_three_forms() {
        assert_eq!(parse_seed("42"), Ok(42));
        assert_eq!(parse_seed("0x2A"), Ok(42));
        assert_eq!(parse_seed("18446744073709551615"), Ok(u64::MAX));
        let commit = "0123456789abcdef0123456789abcdef01234567";
        assert_eq!(parse_seed(commit), Ok(0x0123_4567_89ab_cdef));
        let digits = "1".repeat(40);
        assert_eq!(parse_seed(&digits), Ok(0x1111_1111_1111_1111));
        for wrong in [
            "",
            "0x",
            "0x00000000000000001",
            "+1",
            "-1",
            "1_000",
            "abc",
            "1.5",
            " 1",
            "0x+1",
            "18446744073709551616",
            &commit[1..],
            "0x-0000000000000000000000000000000000000",
        ] {
            assert!(parse_seed(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn ranges_are_half_open() {
        assert_eq!(parse_range("0..0x10"), Ok(Seeds { first: 0, count: 16 }));
        assert_eq!(parse_range("5..5"), Ok(Seeds { first: 5, count: 0 }));
        assert_eq!(parse_range("5"), parse_range("0..5"));
        for wrong in ["0x5", "5..4", "..", "1..", "..1", "1..=2", "1...2", "1..2..3"] {
            assert!(parse_range(wrong).is_err(), "{wrong}");
        }
    }
}

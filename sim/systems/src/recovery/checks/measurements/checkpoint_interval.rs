//! Formulas for the interval between two checkpoints.
//!
//! J. W. Young, "A first order approximation to the optimum checkpoint interval" (1974); J. T. Daly, "A higher order
//! estimate of the optimum checkpoint interval for restart dumps" (2006). Both assume that a fault is equally likely at
//! any time, and that all checkpoints take the same time.

use interregnum_core::Span;

/// Returns the time to work between two checkpoints by Young's formula. `checkpoint_time` is the time that a checkpoint
/// takes, and `fault_interval` the average time from one fault to the next.
pub(crate) fn young(checkpoint_time: Span, fault_interval: Span) -> Span {
    let product =
        2 * u128::from(checkpoint_time.as_nanos()) * u128::from(fault_interval.as_nanos());
    Span::nanos(u64::try_from(product.isqrt()).unwrap_or(u64::MAX))
}

/// Returns the same by Daly's formula, which adds two terms of the series: `y - 2/3 d + y d / 18 m`, where `y` is the
/// result of Young's formula.
pub(crate) fn daly(checkpoint_time: Span, fault_interval: Span) -> Span {
    if checkpoint_time >= fault_interval.times(2) {
        return fault_interval;
    }
    let by_young = young(checkpoint_time, fault_interval);
    let correction = by_young
        .mul_div_floor(checkpoint_time.as_nanos(), fault_interval.as_nanos().saturating_mul(18));
    by_young + correction - checkpoint_time.mul_div_floor(2, 3)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The intervals were published by Daly and checked against the exact minimum. All times are in tenths of a minute.
    #[test]
    fn the_formulas_give_the_published_intervals() {
        let minutes = |tenths: u64| Span::secs(tenths * 6);
        for (checkpoint_time, fault_interval, by_young, by_daly) in [
            (50, 8_706, 933, 900),
            (50, 4_740, 688, 655),
            (50, 1_856, 431, 398),
            (50, 1_080, 329, 296),
            (50, 138, 117, 87),
            (1_000, 10_000, 4_472, 3_830),
        ] {
            let close = |found: Span, wanted: Span| {
                let off = (found - wanted) + (wanted - found);
                assert!(off <= minutes(1), "{found} is not {wanted}");
            };
            close(young(minutes(checkpoint_time), minutes(fault_interval)), minutes(by_young));
            close(daly(minutes(checkpoint_time), minutes(fault_interval)), minutes(by_daly));
        }
        assert_eq!(daly(minutes(30), minutes(10)), minutes(10));
    }
}

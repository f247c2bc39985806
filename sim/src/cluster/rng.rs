//! Random numbers. Each source of randomness has its own ChaCha8 stream, derived from the run's seed.
//!
//! The streams are independent, so removing one source, such as a fault or a client, does not change the numbers of the
//! others. There are no floats: ratios are in parts per million, and distributions come from a table of integers.

use crate::scenario::Ratio;
use interregnum_core::{NodeId, Span};
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use std::num::NonZeroU64;

/// A source of randomness. Each has its own stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RandomSource {
    /// The kinds of random faults that occur in a run.
    Plan,
    /// The options, times and targets of random faults, with one stream for each kind of fault.
    Chaos(u8),
    /// The nodes that a fault hits and its effects. The fault is identified by its id.
    Fault(u32),
    /// The choices of the calm phase.
    Calm,
    /// The loss and delay of messages between two endpoints, identified by their numbers.
    Link(u32, u32),
    /// The random numbers that a process requests, identified by its index in the cluster.
    Pick(u64),
    /// The times at which a process's timers fire within their windows, identified by its index in the cluster.
    Timers(u64),
    /// The duration of a node's disk operations.
    Disk(NodeId),
    /// The clock of a node.
    Clock(NodeId),
    /// The clients.
    Workload,
    /// The nodes that may lose their disks.
    Atlas,
    /// The copies on one node that may be damaged, if the node keeps several.
    Spare(NodeId),
    /// The copies of a chunk of data that may be damaged.
    Chunk(u64),
    /// The settings, if the scenario leaves them open.
    Settings,
    /// The periods in which faults do not change.
    Stretch,
    /// The episodes of random faults.
    Starts,
    /// The random faults of programs, sockets and services.
    NamedFaults,
    /// The random faults of single files.
    FileFaults,
    /// The rests of threads.
    Rests,
    /// The time before the first fault of real programs.
    WarmUp,
    /// The starts of commands.
    Commands,
    /// The client programs that random faults spare.
    SparedClients,
    /// The period with constant slowness.
    SlowPeriod,
    /// The episodes that aim at the moments of a trial.
    Composed,
    /// The clients that only read.
    ReadingClients,
    /// The choice whether faults follow the pace of a failover.
    Pace,
    /// The lasting faults of a sweep.
    Sickness,
    /// The messages that arrive very late.
    LateMessages,
    /// The connections of a network with ordered links.
    Connections,
    /// The times at which requests arrive.
    Arrivals,
    /// The choice whether a seed tests the load.
    Load,
    /// The choice whether a seed takes extremes together.
    Extremes,
    /// The rates of the clocks in such a seed.
    WorstClocks,
    /// The times at which the listed fault with this index repeats.
    Repetitions(u32),
}

impl RandomSource {
    /// Returns the number of the stream. The top byte is a tag, and the other bytes identify the source. A tag never
    /// changes and is never used again, because stored seeds would give other runs.
    const fn stream(self) -> u64 {
        let (tag, number) = match self {
            Self::Plan => (1, 0),
            Self::Chaos(kind) => (2, kind as u64),
            Self::Fault(id) => (3, id as u64),
            Self::Calm => (4, 0),
            Self::Link(from, to) => (5, (from as u64 & 0xff_ffff) << 24 | (to as u64 & 0xff_ffff)),
            Self::Pick(id) => (6, id & 0xff_ffff),
            Self::Timers(id) => (7, id & 0xff_ffff),
            Self::Disk(node) => (8, node.0 as u64),
            Self::Clock(node) => (9, node.0 as u64),
            Self::Workload => (10, 0),
            Self::Atlas => (20, 0),
            Self::Spare(node) => (21, node.0 as u64),
            Self::Chunk(number) => (22, number & 0xff_ffff_ffff_ffff),
            Self::Settings => (23, 0),
            Self::Stretch => (24, 0),
            Self::Starts => (25, 0),
            // The tags 26 to 29 were used once.
            Self::NamedFaults => (2, 255),
            Self::FileFaults => (2, 254),
            Self::Rests => (2, 253),
            Self::WarmUp => (2, 252),
            Self::Commands => (2, 251),
            Self::SparedClients => (2, 250),
            Self::SlowPeriod => (2, 249),
            Self::Composed => (2, 248),
            Self::ReadingClients => (2, 246),
            Self::Pace => (2, 244),
            Self::Sickness => (2, 243),
            Self::LateMessages => (2, 241),
            Self::Arrivals => (2, 240),
            Self::Load => (2, 239),
            Self::Extremes => (2, 238),
            Self::WorstClocks => (2, 237),
            Self::Connections => (5, 0xffff_ffff_ffff),
            Self::Repetitions(index) => (3, (u32::MAX / 2 + index) as u64),
        };
        (tag << 56) | number
    }
}

/// A random generator for one source.
#[derive(Clone, Debug)]
#[doc(alias("dice", "rng"))]
pub struct SeededRng {
    /// The index of the next word in the batch. A run has many generators, and most batches are not in the processor's
    /// first cache. With the index outside the batch, a word costs one cache miss instead of two.
    next: usize,
    batch: Box<Batch>,
}

/// Words that were made in advance, because the library's method for one word is too large to be inlined.
#[derive(Clone, Debug)]
struct Batch {
    words: [[u8; 8]; WORDS_PER_BATCH],
    generator: ChaCha8Rng,
}

/// The library makes this many words at once.
const WORDS_PER_BATCH: usize = 32;

impl SeededRng {
    /// Creates the generator for `source` under `seed`.
    #[must_use]
    pub fn new(seed: u64, source: RandomSource) -> Self {
        // Stored seeds give the same runs only as long as this text stays the same.
        let mut key = [0; 32];
        key[..8].copy_from_slice(&seed.to_le_bytes());
        key[8..24].copy_from_slice(b"interregnum dice");
        let words = [[0; 8]; WORDS_PER_BATCH];
        let generator = ChaCha8Rng::from_seed(key);
        let mut batch = Box::new(Batch { words, generator });
        batch.generator.set_stream(source.stream());
        Self { next: WORDS_PER_BATCH, batch }
    }

    /// Returns 64 random bits.
    #[inline]
    pub fn word(&mut self) -> u64 {
        let Some(&word) = self.batch.words.get(self.next) else { return self.refill() };
        self.next += 1;
        u64::from_le_bytes(word)
    }

    #[inline]
    pub(crate) fn two_words(&mut self) -> [u64; 2] {
        let Some(&words) = self.batch.words.get(self.next..).and_then(<[_]>::first_chunk) else {
            std::hint::cold_path();
            return [self.word(), self.word()];
        };
        self.next += 2;
        words.map(u64::from_le_bytes)
    }

    /// Makes new words, and returns the first.
    #[cold]
    fn refill(&mut self) -> u64 {
        self.batch.generator.fill_bytes(self.batch.words.as_flattened_mut());
        self.next = 1;
        u64::from_le_bytes(self.batch.words[0])
    }

    /// Returns a uniformly random number below `bound`.
    pub fn below(&mut self, bound: NonZeroU64) -> u64 {
        // This is Lemire's method. The high half of the product is unbiased, unless the low half is one of the few
        // values that would favour some results.
        let bound = bound.get();
        loop {
            let (low, high) = self.word().carrying_mul(bound, 0);
            if low >= bound || low >= bound.wrapping_neg() % bound {
                return high;
            }
        }
    }

    /// Returns a random index for `len` items, or `None` if there are none.
    pub fn index(&mut self, len: usize) -> Option<usize> {
        let bound = NonZeroU64::new(u64::try_from(len).ok()?)?;
        usize::try_from(self.below(bound)).ok()
    }

    /// Returns true with the given probability. Always uses one word.
    pub fn chance(&mut self, ratio: Ratio) -> bool {
        is_within(self.word() >> 32, ratio)
    }

    /// Returns a random span from `min` to `max`, both included. Returns `min` if `max` is smaller.
    pub fn between(&mut self, min: Span, max: Span) -> Span {
        match NonZeroU64::new((max - min).as_nanos().saturating_add(1)) {
            Some(width) if width.get() > 1 => min + Span::nanos(self.below(width)),
            _ => min,
        }
    }

    /// Returns a random span from `min` to `max`. Every order of magnitude is equally likely.
    ///
    /// The range is divided into intervals, of which each is twice as long as the previous one. All of them are equally
    /// likely, and so are all times within one. There are no logarithms, because runs must not depend on floats.
    pub fn log_uniform(&mut self, min: Span, max: Span) -> Span {
        let mut end = min;
        let mut interval_count = 0;
        while end < max && interval_count < 63 {
            end = end.times(2);
            interval_count += 1;
        }
        let start = min.times(1 << self.index(interval_count.max(1)).unwrap_or(0));
        self.between(start, start.times(2).min(max).max(start))
    }

    /// Puts `items` in a random order.
    pub(crate) fn shuffle<T>(&mut self, items: &mut [T]) {
        for last in (1..items.len()).rev() {
            if let Some(other) = self.index(last + 1) {
                items.swap(last, other);
            }
        }
    }

    /// Returns a random item, or `None` if there are none.
    pub fn choose<'a, T>(&mut self, items: &'a [T]) -> Option<&'a T> {
        let index = self.index(items.len())?;
        items.get(index)
    }
}

/// Returns true if a 32-bit random number falls within `ratio`.
#[inline]
pub(crate) fn is_within(random_bits: u64, ratio: Ratio) -> bool {
    debug_assert!(random_bits >> 32 == 0, "the number has 32 bits");
    random_bits * 1_000_000 < u64::from(ratio.as_ppm()) << 32
}

/// The distribution of a delay: `min` plus an exponentially distributed part, up to a maximum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DelayDistribution {
    min: u64,
    mean_above_min: u64,
    max_above_min: u64,
}

impl DelayDistribution {
    /// Creates the distribution for a delay of a scenario.
    #[must_use]
    pub fn new(delay: &crate::scenario::Delay) -> Self {
        let min = delay.min.0.as_nanos();
        let mean = delay.mean.0.as_nanos();
        let max_above_min = delay.longest().as_nanos().saturating_sub(min);
        Self { min, mean_above_min: mean.saturating_sub(min), max_above_min }
    }

    /// Returns the delay that belongs to these 64 random bits.
    #[inline]
    #[must_use]
    pub fn sample(&self, random_bits: u64) -> Span {
        let product = u128::from(self.mean_above_min) * u128::from(exponential(random_bits));
        let above_min = u64::try_from(product >> 16).unwrap_or(u64::MAX);
        Span::nanos(self.min.wrapping_add(above_min.min(self.max_above_min)))
    }
}

/// Returns an exponentially distributed number with mean one, in 1/65536ths.
///
/// The top byte selects a segment of the quantile function, and the next 16 bits interpolate within it. The last
/// segment extends to infinity. The distribution has no memory, so this tail is the start of the segment plus another
/// number from the remaining bits.
#[inline]
fn exponential(mut random_bits: u64) -> u64 {
    let mut start = 0;
    // At most four bytes are skipped, so that enough bits are left for the segment and the interpolation.
    while random_bits >> 56 == 0xff && start < 4 * TAIL {
        start += TAIL;
        random_bits <<= 8;
    }
    start + interpolated_quantile(random_bits)
}

/// Returns the value of the quantile function for the top 24 bits, in 1/65536ths. It is at most `TAIL`.
#[inline]
fn interpolated_quantile(random_bits: u64) -> u64 {
    let segment = usize::from(random_bits.to_be_bytes()[0]);
    let low = u64::from(QUANTILES[segment]);
    let high = u64::from(QUANTILES[segment + 1]);
    low + (high.wrapping_sub(low).wrapping_mul((random_bits >> 40) & 0xffff) >> 16)
}

/// ln(256) in 1/65536ths.
const TAIL: u64 = 363_409;

/// -ln(1 - i/256) in 1/65536ths. The last value is repeated as the end of the last segment.
const QUANTILES: [u32; 257] = [
    0, 257, 514, 773, 1_032, 1_293, 1_554, 1_817, 2_081, 2_345, 2_611, 2_878, 3_146, 3_415, 3_686,
    3_957, 4_230, 4_503, 4_778, 5_054, 5_331, 5_609, 5_889, 6_169, 6_451, 6_734, 7_019, 7_304,
    7_591, 7_879, 8_169, 8_459, 8_751, 9_044, 9_339, 9_635, 9_932, 10_231, 10_530, 10_832, 11_135,
    11_439, 11_744, 12_051, 12_360, 12_669, 12_981, 13_294, 13_608, 13_924, 14_241, 14_560, 14_880,
    15_202, 15_526, 15_851, 16_178, 16_507, 16_837, 17_169, 17_502, 17_837, 18_174, 18_513, 18_854,
    19_196, 19_540, 19_886, 20_233, 20_583, 20_934, 21_288, 21_643, 22_000, 22_359, 22_720, 23_083,
    23_448, 23_815, 24_185, 24_556, 24_929, 25_305, 25_683, 26_063, 26_445, 26_829, 27_216, 27_605,
    27_996, 28_390, 28_786, 29_184, 29_585, 29_988, 30_394, 30_802, 31_213, 31_627, 32_043, 32_461,
    32_883, 33_307, 33_734, 34_164, 34_596, 35_032, 35_470, 35_911, 36_356, 36_803, 37_254, 37_707,
    38_164, 38_624, 39_087, 39_553, 40_023, 40_496, 40_973, 41_453, 41_937, 42_424, 42_915, 43_409,
    43_908, 44_410, 44_916, 45_426, 45_940, 46_458, 46_980, 47_507, 48_037, 48_572, 49_112, 49_656,
    50_204, 50_757, 51_315, 51_877, 52_445, 53_017, 53_595, 54_177, 54_765, 55_358, 55_957, 56_561,
    57_170, 57_786, 58_407, 59_034, 59_667, 60_307, 60_952, 61_604, 62_263, 62_928, 63_600, 64_280,
    64_966, 65_659, 66_360, 67_069, 67_785, 68_509, 69_241, 69_982, 70_731, 71_489, 72_255, 73_031,
    73_816, 74_610, 75_414, 76_228, 77_053, 77_887, 78_733, 79_590, 80_458, 81_338, 82_229, 83_133,
    84_050, 84_979, 85_922, 86_879, 87_850, 88_836, 89_836, 90_852, 91_884, 92_933, 93_999, 95_082,
    96_183, 97_304, 98_443, 99_603, 100_784, 101_987, 103_212, 104_460, 105_733, 107_030, 108_354,
    109_706, 111_085, 112_495, 113_935, 115_408, 116_915, 118_457, 120_036, 121_654, 123_314,
    125_016, 126_764, 128_559, 130_405, 132_305, 134_262, 136_278, 138_359, 140_508, 142_730,
    145_029, 147_413, 149_886, 152_457, 155_132, 157_921, 160_834, 163_883, 167_080, 170_442,
    173_985, 177_731, 181_704, 185_934, 190_455, 195_312, 200_558, 206_260, 212_507, 219_411,
    227_130, 235_882, 245_984, 257_933, 272_557, 291_410, 317_983, 363_409, 363_409,
];

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::{Delay, Duration};

    #[test]
    fn the_exponential_has_mean_one_and_is_ordered() {
        let steps = 1_u64 << 16;
        let sum: u64 = (0..steps).map(|i| exponential(i << 48 | 0x8000_8000_8000)).sum();
        let mean = sum / steps;
        assert!((65_000..66_100).contains(&mean), "{mean}");
        assert!((1..steps).all(|i| exponential((i - 1) << 48) <= exponential(i << 48)));
    }

    #[test]
    fn a_delay_stays_within_its_bounds() {
        let millis = |ms| Duration(Span::millis(ms));
        let distribution = DelayDistribution::new(&Delay {
            min: millis(1),
            mean: millis(4),
            max: Some(millis(9)),
        });
        assert_eq!(distribution.sample(0), Span::millis(1));
        assert_eq!(distribution.sample(u64::MAX), Span::millis(9));
    }

    /// The library's own method is the reference, also where a pair of words spans two batches.
    #[test]
    fn batches_have_the_words_of_the_library() {
        let mut rng = SeededRng::new(7, RandomSource::Link(1, 2));
        let mut library = rng.clone().batch.generator;
        for _ in 0..100 {
            assert_eq!(rng.word(), library.next_u64());
            assert_eq!(rng.two_words(), [library.next_u64(), library.next_u64()]);
        }
    }

    #[test]
    fn streams_are_independent_and_repeatable() {
        let words = |source| {
            let mut rng = SeededRng::new(7, source);
            [rng.word(), rng.word()]
        };
        assert_eq!(words(RandomSource::Link(1, 2)), words(RandomSource::Link(1, 2)));
        assert_ne!(words(RandomSource::Link(1, 2)), words(RandomSource::Link(2, 1)));
        assert_ne!(words(RandomSource::Plan), words(RandomSource::Calm));
    }

    /// Stored seeds are useful only if the streams never change.
    #[test]
    fn golden_draws() {
        let mut rng = SeededRng::new(0x5eed, RandomSource::Workload);
        let draws = [rng.word(), rng.below(NonZeroU64::MIN), rng.word()];
        assert_eq!(draws, [16_798_608_202_861_088_555, 0, 8_013_763_338_946_158_093]);
    }

    #[test]
    fn chance_is_exact_at_both_ends() {
        let mut rng = SeededRng::new(1, RandomSource::Plan);
        assert!((0..1000).all(|_| rng.chance(Ratio::ONE)));
        assert!((0..1000).all(|_| !rng.chance(Ratio::default())));
        let hits = (0..100_000).filter(|_| rng.chance(Ratio::ppm(10_000))).count();
        assert!((850..1150).contains(&hits), "{hits}");
    }
}

//! The workload of the job: the training of a small model, in fixed-point arithmetic.
//!
//! The model predicts the width of a flower's petals from three other measurements: it multiplies each by a weight, and
//! adds the products. Training begins with small weights and goes step by step against the gradient of the squared
//! error. Each rank computes the gradient for its shard, a part of the flowers. The sum of these gradients is exact, so
//! it does not depend on the number of ranks or on the order of additions.

use super::id::Rank;
use crate::StableHash;
use core::fmt;

/// The number of weights: one for each known measurement, and one for a constant.
const WEIGHT_COUNT: usize = 4;
/// The number of binary places of a weight.
const FRACTION_BITS: u32 = 20;
/// The learning rate is 2 to the power of minus this number. With 16 instead of 17, the steps would barely be small
/// enough for this data.
const RATE_BITS: u32 = 17;

/// The weights of the model, in units of 2^-20.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Weights(pub [i64; WEIGHT_COUNT]);

/// The gradient and the loss of a model for some flowers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Gradient {
    /// The sum of each measurement, multiplied by the error, in units of 2^-20.
    pub sums: [i64; WEIGHT_COUNT],
    /// The sum of the squared errors, in units of 2^-20 square millimetres.
    pub loss: u64,
}

/// The flowers on which a rank trains: every `count`-th one, beginning with the number `first`. If `count` is 0, there
/// are none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, StableHash)]
pub struct Shard {
    first: u8,
    count: u8,
}

impl Shard {
    /// Returns the shard of a rank in a job with `rank_count` ranks.
    #[must_use]
    pub fn of(rank: Rank, rank_count: usize) -> Self {
        Self { first: rank.0, count: u8::try_from(rank_count).unwrap_or(u8::MAX) }
    }

    /// Returns the gradient and the loss of a model on this shard.
    #[must_use]
    pub const fn gradient(self, weights: Weights) -> Gradient {
        let flowers = FLOWERS.as_chunks::<4>().0;
        let mut gradient = Gradient { sums: [0; WEIGHT_COUNT], loss: 0 };
        let mut index = self.first as usize;
        while self.count > 0 && index < flowers.len() {
            let ([a, b, c, d], width) = centred(flowers[index]);
            let [wa, wb, wc, wd] = weights.0;
            let error = wa * a + wb * b + wc * c + wd * d - (width << FRACTION_BITS);
            // The square has twice the binary places.
            let loss = (error >> (FRACTION_BITS / 2)).pow(2).unsigned_abs();
            let sums = [error * a, error * b, error * c, error * d];
            gradient = gradient.plus(Gradient { sums, loss });
            index += self.count as usize;
        }
        gradient
    }
}

/// Returns the inputs of the model for a flower, and the width that it should predict. The averages are subtracted,
/// because training then needs fewer steps.
const fn centred(flower: [u8; 4]) -> ([i64; WEIGHT_COUNT], i64) {
    let [sepal_length, sepal_width, petal_length, petal_width] = flower;
    // The constant input is as large as a typical difference.
    let inputs = [sepal_length as i64 - 58, sepal_width as i64 - 31, petal_length as i64 - 38, 16];
    (inputs, petal_width as i64 - 12)
}

impl Gradient {
    /// Returns the sum of two gradients.
    #[must_use]
    pub(crate) const fn plus(mut self, other: Self) -> Self {
        let mut index = 0;
        while index < WEIGHT_COUNT {
            self.sums[index] += other.sums[index];
            index += 1;
        }
        self.loss += other.loss;
        self
    }
}

impl Weights {
    /// Returns the weights with which training begins: small numbers, as usual.
    #[must_use]
    pub const fn initial() -> Self {
        Self([1 << 17, -(1 << 17), 1 << 16, -(1 << 16)])
    }

    /// Returns the weights after a step against the gradient of all flowers.
    #[must_use]
    pub(crate) const fn after_step(mut self, gradient: Gradient) -> Self {
        let mut index = 0;
        while index < WEIGHT_COUNT {
            self.0[index] -= gradient.sums[index] >> RATE_BITS;
            index += 1;
        }
        self
    }
}

/// Prints the weights with three decimal places.
impl fmt::Debug for Weights {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let thousandths =
            |weight: &i64| (weight * 1_000 + (1 << (FRACTION_BITS - 1))) >> FRACTION_BITS;
        for (index, number) in self.0.iter().map(thousandths).enumerate() {
            let separator = if index == 0 { "[" } else { ", " };
            let sign = if number < 0 { "-" } else { "" };
            let number = number.unsigned_abs();
            write!(f, "{separator}{sign}{}.{:03}", number / 1_000, number % 1_000)?;
        }
        f.write_str("]")
    }
}

/// Four measurements of each of 150 irises, in millimetres: length and width of a sepal, length and width of a petal.
/// Measured by E. Anderson, published by R. A. Fisher, "The use of multiple measurements in taxonomic problems" (1936).
#[rustfmt::skip]
pub static FLOWERS: [u8; 600] = [
    51, 35, 14, 2, 49, 30, 14, 2, 47, 32, 13, 2, 46, 31, 15, 2, 50, 36, 14, 2,
    54, 39, 17, 4, 46, 34, 14, 3, 50, 34, 15, 2, 44, 29, 14, 2, 49, 31, 15, 1,
    54, 37, 15, 2, 48, 34, 16, 2, 48, 30, 14, 1, 43, 30, 11, 1, 58, 40, 12, 2,
    57, 44, 15, 4, 54, 39, 13, 4, 51, 35, 14, 3, 57, 38, 17, 3, 51, 38, 15, 3,
    54, 34, 17, 2, 51, 37, 15, 4, 46, 36, 10, 2, 51, 33, 17, 5, 48, 34, 19, 2,
    50, 30, 16, 2, 50, 34, 16, 4, 52, 35, 15, 2, 52, 34, 14, 2, 47, 32, 16, 2,
    48, 31, 16, 2, 54, 34, 15, 4, 52, 41, 15, 1, 55, 42, 14, 2, 49, 31, 15, 2,
    50, 32, 12, 2, 55, 35, 13, 2, 49, 36, 14, 1, 44, 30, 13, 2, 51, 34, 15, 2,
    50, 35, 13, 3, 45, 23, 13, 3, 44, 32, 13, 2, 50, 35, 16, 6, 51, 38, 19, 4,
    48, 30, 14, 3, 51, 38, 16, 2, 46, 32, 14, 2, 53, 37, 15, 2, 50, 33, 14, 2,
    70, 32, 47, 14, 64, 32, 45, 15, 69, 31, 49, 15, 55, 23, 40, 13, 65, 28, 46, 15,
    57, 28, 45, 13, 63, 33, 47, 16, 49, 24, 33, 10, 66, 29, 46, 13, 52, 27, 39, 14,
    50, 20, 35, 10, 59, 30, 42, 15, 60, 22, 40, 10, 61, 29, 47, 14, 56, 29, 36, 13,
    67, 31, 44, 14, 56, 30, 45, 15, 58, 27, 41, 10, 62, 22, 45, 15, 56, 25, 39, 11,
    59, 32, 48, 18, 61, 28, 40, 13, 63, 25, 49, 15, 61, 28, 47, 12, 64, 29, 43, 13,
    66, 30, 44, 14, 68, 28, 48, 14, 67, 30, 50, 17, 60, 29, 45, 15, 57, 26, 35, 10,
    55, 24, 38, 11, 55, 24, 37, 10, 58, 27, 39, 12, 60, 27, 51, 16, 54, 30, 45, 15,
    60, 34, 45, 16, 67, 31, 47, 15, 63, 23, 44, 13, 56, 30, 41, 13, 55, 25, 40, 13,
    55, 26, 44, 12, 61, 30, 46, 14, 58, 26, 40, 12, 50, 23, 33, 10, 56, 27, 42, 13,
    57, 30, 42, 12, 57, 29, 42, 13, 62, 29, 43, 13, 51, 25, 30, 11, 57, 28, 41, 13,
    63, 33, 60, 25, 58, 27, 51, 19, 71, 30, 59, 21, 63, 29, 56, 18, 65, 30, 58, 22,
    76, 30, 66, 21, 49, 25, 45, 17, 73, 29, 63, 18, 67, 25, 58, 18, 72, 36, 61, 25,
    65, 32, 51, 20, 64, 27, 53, 19, 68, 30, 55, 21, 57, 25, 50, 20, 58, 28, 51, 24,
    64, 32, 53, 23, 65, 30, 55, 18, 77, 38, 67, 22, 77, 26, 69, 23, 60, 22, 50, 15,
    69, 32, 57, 23, 56, 28, 49, 20, 77, 28, 67, 20, 63, 27, 49, 18, 67, 33, 57, 21,
    72, 32, 60, 18, 62, 28, 48, 18, 61, 30, 49, 18, 64, 28, 56, 21, 72, 30, 58, 16,
    74, 28, 61, 19, 79, 38, 64, 20, 64, 28, 56, 22, 63, 28, 51, 15, 61, 26, 56, 14,
    77, 30, 61, 23, 63, 34, 56, 24, 64, 31, 55, 18, 60, 30, 48, 18, 69, 31, 54, 21,
    67, 31, 56, 24, 69, 31, 51, 23, 58, 27, 51, 19, 68, 32, 59, 23, 67, 33, 57, 25,
    67, 30, 52, 23, 63, 25, 50, 19, 65, 30, 52, 20, 62, 34, 54, 23, 59, 30, 51, 18,
];

#[cfg(test)]
mod tests {
    use super::*;

    fn train(rank_count: usize, steps: usize) -> (Weights, u64) {
        let mut weights = Weights::initial();
        let mut loss = 0;
        for _ in 0..steps {
            let gradients =
                Rank::all(rank_count).map(|r| Shard::of(r, rank_count).gradient(weights));
            let gradient = gradients.reduce(Gradient::plus).unwrap();
            weights = weights.after_step(gradient);
            loss = gradient.loss;
        }
        (weights, loss)
    }

    /// The exact solution is that of a linear regression: -0.2072, 0.2228 and 0.5241.
    #[test]
    fn training_finds_the_weights_of_a_linear_regression() {
        let (weights, loss) = train(1, 1_500);
        assert_eq!(alloc::format!("{weights:?}"), "[-0.207, 0.223, 0.524, 0.025]");
        assert!(loss < train(1, 1).1 / 5);
    }

    #[test]
    fn the_number_of_ranks_does_not_change_the_weights() {
        let alone = train(1, 50);
        assert!((2..10).all(|rank_count| train(rank_count, 50) == alone));
    }
}

//! A second implementation of the training, so that a mistake in the job's arithmetic or shards cannot hide in the
//! reference.

use interregnum_core::recovery::{FLOWERS, Gradient, Weights};

/// The value that is subtracted from each measurement.
const AVERAGES: [i64; 4] = [58, 31, 38, 12];
const CONSTANT_INPUT: i64 = 16;
/// The weight 1.0.
const ONE: i64 = 1 << 20;
/// The inverse of the learning rate.
const SLOWNESS: i64 = 1 << 17;

/// Returns the gradient of each rank, and changes the weights by one step. The flowers are dealt to the ranks in turn.
pub(crate) fn train(weights: &mut Weights, rank_count: usize) -> Vec<Gradient> {
    let mut gradients = vec![Gradient::default(); rank_count];
    for (flower, rank) in FLOWERS.chunks(4).zip((0..rank_count).cycle()) {
        let centred = |index: usize| i64::from(flower[index]) - AVERAGES[index];
        let inputs = [centred(0), centred(1), centred(2), CONSTANT_INPUT];
        let prediction: i64 = weights.0.iter().zip(inputs).map(|(weight, x)| weight * x).sum();
        let error = prediction - centred(3) * ONE;
        let gradient = &mut gradients[rank];
        for (sum, x) in gradient.sums.iter_mut().zip(inputs) {
            *sum += error * x;
        }
        gradient.loss += error.div_euclid(ONE.isqrt()).unsigned_abs().pow(2);
    }
    for (index, weight) in weights.0.iter_mut().enumerate() {
        let sum: i64 = gradients.iter().map(|gradient| gradient.sums[index]).sum();
        *weight -= sum.div_euclid(SLOWNESS);
    }
    gradients
}

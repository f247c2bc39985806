//! The workload of all drivers: puts, overwrites, removals and batches, with the lines that `durable_operations` judges.

pub mod encoding;

use fastrand::Rng;
use std::collections::BTreeMap;
use std::error::Error;
use std::hash::{BuildHasher, RandomState};
use std::thread::sleep;
use std::time::Duration;

/// An error ends the driver, so it never uses an engine whose state is in doubt.
pub type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// The value of each key.
pub type Data = BTreeMap<String, Vec<u8>>;

/// The new value of each key. `None` removes the key.
pub type Batch = BTreeMap<String, Option<Vec<u8>>>;

/// An open storage engine.
pub trait Engine {
    /// The number of different keys. A value has 7 KiB on average.
    const KEYS: u32 = 400;

    /// Returns all data.
    ///
    /// # Errors
    /// If the engine reports one.
    fn read(&mut self) -> Result<Data>;

    /// Applies the batch atomically, and returns once the engine promises that it is durable.
    ///
    /// # Errors
    /// If the engine reports one. The batch may still take effect.
    fn commit(&mut self, batch: Batch) -> Result<()>;
}

/// Prints the data, and then commits about 25 batches in each second.
///
/// # Errors
/// Returns the first error of the engine, and never returns otherwise.
pub fn run<E: Engine>(mut engine: E) -> Result<()> {
    let mut line = String::from("@found");
    for (key, value) in engine.read()? {
        line += &format!(" {key}={}", digest(&value));
    }
    println!("{line}");

    // The default seed of `fastrand` comes from the monotonic clock, which may be the same in two lives.
    let mut rng = Rng::with_seed(RandomState::new().hash_one(()));
    loop {
        sleep(Duration::from_millis(rng.u64(..80)));
        let name = format!("op-{:010x}", rng.u64(..1 << 40));
        let batch = random_batch(&mut rng, E::KEYS);
        let mut line = format!("@begin {name}");
        for (key, value) in &batch {
            line += &format!(" {key}={}", value.as_deref().map(digest).unwrap_or_default());
        }
        println!("{line}");
        engine.commit(batch)?;
        println!("@ack {name}");
    }
}

fn random_batch(rng: &mut Rng, keys: u32) -> Batch {
    let changes = if rng.bool() { 1 } else { rng.u32(2..=8) };
    let mut batch = Batch::new();
    for _ in 0..changes {
        let key = format!("k{}", rng.u32(..keys));
        let is_removal = rng.u32(..5) == 0;
        batch.insert(key, if is_removal { None } else { Some(random_value(rng)) });
    }
    batch
}

/// Returns bytes that no engine can compress.
fn random_value(rng: &mut Rng) -> Vec<u8> {
    let limit = match rng.u32(..10) {
        0 => 128 * 1024,
        1..=3 => 4 * 1024,
        _ => 100,
    };
    let mut value = vec![0; rng.usize(8..limit)];
    rng.fill(&mut value);
    value
}

fn digest(value: &[u8]) -> String {
    format!("{}B-{:08x}", value.len(), crc32fast::hash(value))
}

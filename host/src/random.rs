//! Random numbers for ids and seeds.

use crate::Error;

/// Returns a random number from the operating system.
///
/// # Errors
/// If the operating system cannot provide one.
pub fn random_number() -> Result<u64, Error> {
    getrandom::u64().map_err(Error::new)
}

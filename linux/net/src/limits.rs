//! The limit that depends on the real computer.

const DEFAULT_STEP_SECONDS: u64 = 30;

/// Returns the seconds on this computer for which a node may compute without a pause. `INTERREGNUM_STEP_SECONDS` sets it.
#[must_use]
pub fn step_seconds() -> u64 {
    let chosen = std::env::var("INTERREGNUM_STEP_SECONDS").ok().and_then(|text| text.parse().ok());
    chosen.unwrap_or(DEFAULT_STEP_SECONDS)
}

//! The limit that depends on the real computer.

use std::sync::Once;

const DEFAULT_STEP_SECONDS: u64 = 30;

/// Returns the seconds on this computer for which a node may compute without a pause. `INTERREGNUM_STEP_SECONDS` sets it.
#[must_use]
pub fn step_seconds() -> u64 {
    static WARNING: Once = Once::new();
    let Ok(text) = std::env::var("INTERREGNUM_STEP_SECONDS") else { return DEFAULT_STEP_SECONDS };
    text.parse().unwrap_or_else(|_| {
        WARNING.call_once(|| {
            eprintln!(
                "warning: INTERREGNUM_STEP_SECONDS={text} is ignored; expected a whole number, such as 120"
            );
        });
        DEFAULT_STEP_SECONDS
    })
}

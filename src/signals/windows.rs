//! Handles Ctrl-C on Windows, which has no other signal that a user could send.

use crate::exit::Exit;
use signal_hook::consts::SIGINT;
use signal_hook::flag;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

/// Set by the first Ctrl-C. It exists as soon as the handlers do.
static IS_INTERRUPTED: OnceLock<Arc<AtomicBool>> = OnceLock::new();

pub(crate) fn is_interrupted() -> bool {
    IS_INTERRUPTED.get().is_some_and(|flag| flag.load(Ordering::Relaxed))
}

/// Starts to handle Ctrl-C, unless an earlier call has done so. The first one ends the current runs and keeps their
/// results. A later one ends the command at once.
pub(crate) fn catch_interrupts() {
    IS_INTERRUPTED.get_or_init(|| {
        let is_interrupted = Arc::new(AtomicBool::new(false));
        let code = Exit::INTERRUPTED as i32;
        // Handlers run in this order, so the first Ctrl-C finds the flag unset. Without them, it ends the process at once.
        let _ = flag::register_conditional_shutdown(SIGINT, code, Arc::clone(&is_interrupted));
        let _ = flag::register(SIGINT, Arc::clone(&is_interrupted));
        is_interrupted
    });
}

//! Lets Ctrl-C end a reduction with its best result. At any other time, Ctrl-C ends the test at once, as usual.

use signal_hook::consts::SIGINT;
use signal_hook::flag;
use std::io::{self, Write as _};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock, Mutex, PoisonError};

struct Flags {
    is_interrupted: Arc<AtomicBool>,
    /// True while a signal must end the process.
    ends_at_once: Arc<AtomicBool>,
    /// The number of tests that are explaining a failure.
    test_count: Mutex<usize>,
}

static FLAGS: LazyLock<Flags> = LazyLock::new(|| {
    let is_interrupted = Arc::new(AtomicBool::new(false));
    let ends_at_once = Arc::new(AtomicBool::new(true));
    // Handlers run in this order, so the second signal ends the process. Without them, the first one does.
    if flag::register_conditional_default(SIGINT, Arc::clone(&ends_at_once)).is_ok() {
        _ = flag::register(SIGINT, Arc::clone(&is_interrupted));
        _ = flag::register(SIGINT, Arc::clone(&ends_at_once));
    }
    Flags { is_interrupted, ends_at_once, test_count: Mutex::new(0) }
});

pub(crate) fn is_interrupted() -> bool {
    FLAGS.is_interrupted.load(Ordering::Relaxed)
}

/// Returns the message that `explain` makes. After Ctrl-C, prints it instead, and ends the process once no other test explains.
pub(crate) fn keeping_message(explain: impl FnOnce() -> String) -> String {
    let explaining = Explaining::begin();
    let message = explain();
    if is_interrupted() {
        // The harness would print the message only after all other tests.
        _ = io::stderr().write_all(message.as_bytes());
    }
    drop(explaining);
    message
}

struct Explaining;

impl Explaining {
    fn begin() -> Self {
        let mut count = FLAGS.test_count.lock().unwrap_or_else(PoisonError::into_inner);
        *count += 1;
        FLAGS.ends_at_once.store(is_interrupted(), Ordering::Relaxed);
        Self
    }
}

impl Drop for Explaining {
    fn drop(&mut self) {
        let mut count = FLAGS.test_count.lock().unwrap_or_else(PoisonError::into_inner);
        *count -= 1;
        if *count == 0 {
            FLAGS.ends_at_once.store(true, Ordering::Relaxed);
            if is_interrupted() {
                _ = signal_hook::low_level::emulate_default_handler(SIGINT);
            }
        }
    }
}

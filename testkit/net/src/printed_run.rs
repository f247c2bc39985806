//! Chooses the one run of a test whose logs `INTERREGNUM_LOG` prints.

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{env, thread};

thread_local! {
    static IS_PRINTED: Cell<bool> = const { Cell::new(false) };
}

/// The choice of the first run. Later runs repeat it, reduce its failure, or have other seeds, and their lines would mix.
#[derive(Debug)]
pub struct PrintedRun {
    test: String,
    is_wanted: AtomicBool,
}

impl PrintedRun {
    /// Reads the variable, for the test in the present thread.
    #[must_use]
    pub fn of_present_test() -> Self {
        let is_wanted = env::var_os("INTERREGNUM_LOG").is_some_and(|level| !level.is_empty());
        let test = thread::current().name().unwrap_or("main").to_owned();
        Self { test, is_wanted: AtomicBool::new(is_wanted) }
    }

    /// Returns true, and prints a heading, if the run that begins is the chosen one.
    pub fn claim(&self, seed: u64) -> bool {
        let is_chosen = self.is_wanted.swap(false, Ordering::Relaxed);
        if is_chosen {
            // The command runs in the main thread.
            let printer = match &*self.test {
                "main" => "This command".to_owned(),
                test => format!("The test `{test}`"),
            };
            eprintln!(
                "{printer} prints the logs of seed {seed:#x}. INTERREGNUM_SEED chooses the seed."
            );
        }
        is_chosen
    }

    /// Tells the real programs in the present thread whether their run is the chosen one.
    pub fn mark_thread(is_chosen: bool) {
        IS_PRINTED.set(is_chosen);
    }

    /// Returns the value of [`Self::mark_thread`].
    #[must_use]
    pub fn is_in_this_thread() -> bool {
        IS_PRINTED.get()
    }
}

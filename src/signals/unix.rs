//! Handles the signals of Unix.

use crate::exit::Exit;
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM, SIGXFSZ};
use signal_hook::iterator::SignalsInfo;
use signal_hook::iterator::exfiltrator::WithOrigin;
use signal_hook::low_level::emulate_default_handler;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Once};
use std::time::{Duration, Instant};

/// Set by the first signal that ends the command.
static IS_INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// Set by Ctrl-C, but not by a SIGINT that a program has sent.
static IS_CTRL_C: AtomicBool = AtomicBool::new(false);

/// Signals within this time after the first one count as the same request. `timeout` sends each signal twice.
const SAME_REQUEST_WITHIN: Duration = Duration::from_secs(1);

pub(crate) fn is_interrupted() -> bool {
    IS_INTERRUPTED.load(Ordering::Relaxed)
}

/// Lets a write beyond the limit of `ulimit -f` fail like one to a full disk. By default, SIGXFSZ would end the process.
pub(crate) fn survive_file_limit() {
    _ = signal_hook::flag::register(SIGXFSZ, Arc::default());
}

/// Starts to handle signals, unless an earlier call has done so. The first Ctrl-C, SIGTERM or SIGHUP ends the current
/// runs and keeps their results. A later one ends the command at once.
pub(crate) fn catch_interrupts() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let hangup = handles_hangups().then_some(SIGHUP);
        // Without the handler, a signal just ends the process at once.
        let handled = [SIGINT, SIGTERM].into_iter().chain(hangup);
        let Ok(mut signals) = SignalsInfo::<WithOrigin>::new(handled) else { return };
        std::thread::spawn(move || {
            let mut first_signal_at = None;
            for origin in signals.forever() {
                // No process sends the signal of Ctrl-C: it comes from the terminal.
                if origin.signal == SIGINT && origin.process.is_none() {
                    IS_CTRL_C.store(true, Ordering::Relaxed);
                }
                IS_INTERRUPTED.store(true, Ordering::Relaxed);
                let since_first = first_signal_at.get_or_insert_with(Instant::now).elapsed();
                if since_first > SAME_REQUEST_WITHIN {
                    end_after_ctrl_c();
                    std::process::exit(Exit::INTERRUPTED as i32);
                }
            }
        });
    });
}

/// Ends the process by SIGINT if Ctrl-C has interrupted the command. A shell ends a loop around the command only then: an
/// exit code would mean that the command has used Ctrl-C for a purpose of its own. The first process of a container
/// cannot send itself a deadly signal, so it exits as usual.
pub(crate) fn end_after_ctrl_c() {
    if IS_CTRL_C.load(Ordering::Relaxed) && std::process::id() != 1 {
        // It fails only for signals without a default action.
        let _ = emulate_default_handler(SIGINT);
    }
}

/// Returns true if SIGHUP should end the command. Under `nohup` it is ignored, so that the command outlives its
/// terminal. If the present setting cannot be read, it is left as it is.
fn handles_hangups() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let ignored = ignored.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok());
    ignored.is_some_and(|mask| mask & 1 << (SIGHUP - 1) == 0)
}

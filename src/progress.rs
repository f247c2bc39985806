//! Progress of long commands on standard error, and the handling of Ctrl-C and other signals.

use crate::io::Io;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use interregnum_reports::format_number;
use interregnum_sim::explore::SearchStatus;
use interregnum_sim::run::monitor::Monitor;
use interregnum_sim::run::outcome::Outcome;
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM, SIGXFSZ};
use signal_hook::iterator::SignalsInfo;
use signal_hook::iterator::exfiltrator::WithOrigin;
use signal_hook::low_level::emulate_default_handler;
use std::io::Write;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, Once, PoisonError};
use std::time::{Duration, Instant};

/// Set by the first signal that ends the command.
static IS_INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// Set by Ctrl-C, but not by a SIGINT that a program has sent.
static IS_CTRL_C: AtomicBool = AtomicBool::new(false);

/// Signals within this time after the first one count as the same request. `timeout` sends each signal twice.
const SAME_REQUEST_WITHIN: Duration = Duration::from_secs(1);

/// The interval between updates of a progress bar or a status line on a terminal.
pub(crate) const BAR_INTERVAL: Duration = Duration::from_millis(250);

/// The interval between progress lines if there is no terminal for a progress bar.
pub(crate) const LINE_INTERVAL: Duration = Duration::from_secs(10);

/// The progress of all runs. A signal cancels them.
pub(crate) struct RunProgress {
    bar: Option<ProgressBar>,
    prints_lines: bool,
    total: u64,
    finished_runs: AtomicU64,
    events: AtomicU64,
    failure_count: AtomicU64,
    started: Instant,
    last_printed: Mutex<Instant>,
    /// The number of planted bugs that are done, if these are counted instead of runs.
    finished_bugs: Option<AtomicU64>,
}

impl RunProgress {
    /// Shows the progress of `total` runs.
    pub(crate) fn new(io: &Io, total: u64, quiet: bool) -> Self {
        Self::start(io, total, quiet, None)
    }

    /// Shows the progress of an audit of `total` planted bugs.
    pub(crate) fn for_bugs(io: &Io, total: u64, quiet: bool) -> Self {
        Self::start(io, total, quiet, Some(AtomicU64::new(0)))
    }

    /// Counts a planted bug as done.
    pub(crate) fn finish_bug(&self) {
        if let Some(finished) = &self.finished_bugs {
            finished.fetch_add(1, Ordering::Relaxed);
        }
        if let Some(bar) = &self.bar {
            bar.inc(1);
        }
    }

    fn start(io: &Io, total: u64, quiet: bool, finished_bugs: Option<AtomicU64>) -> Self {
        if io.handles_signals() {
            catch_interrupts();
        }
        let now = Instant::now();
        let unit = if finished_bugs.is_some() { "planted bugs" } else { "runs" };
        let bar =
            (io.is_stderr_terminal() && !quiet && total > 1).then(|| progress_bar(total, unit));
        Self {
            prints_lines: bar.is_none() && !quiet && io.handles_signals(),
            bar,
            total,
            finished_runs: AtomicU64::new(0),
            events: AtomicU64::new(0),
            failure_count: AtomicU64::new(0),
            started: now,
            last_printed: Mutex::new(now),
            finished_bugs,
        }
    }

    /// Returns true if there is more than one run or planted bug.
    pub(crate) const fn has_many(&self) -> bool {
        self.total > 1
    }

    /// Counts a failure.
    pub(crate) fn record_failure(&self) {
        let failed = self.failure_count.fetch_add(1, Ordering::Relaxed) + 1;
        if let Some(bar) = &self.bar {
            bar.set_message(format_number(failed));
        }
    }

    /// Hides the bar while `print` runs.
    pub(crate) fn suspend<T>(&self, print: impl FnOnce() -> T) -> T {
        match &self.bar {
            Some(bar) => bar.suspend(print),
            None => print(),
        }
    }

    /// On a terminal, shows `status` instead of the bar while `work` runs.
    pub(crate) fn during<T>(&self, io: &Io, status: &str, work: impl FnOnce() -> T) -> T {
        self.suspend(|| {
            let status = io.stderr_style().printable(status);
            let line = io.is_stderr_terminal().then(status_bar);
            line.iter().for_each(|line| line.set_message(status.clone()));
            let result = work();
            line.iter().for_each(ProgressBar::finish_and_clear);
            result
        })
    }

    /// Removes the bar.
    pub(crate) fn clear(&self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }

    /// Prints a progress line if the last one is old enough.
    fn print_line_if_due(&self, finished_runs: u64) {
        let mut last_printed = self.last_printed.lock().unwrap_or_else(PoisonError::into_inner);
        if last_printed.elapsed() < LINE_INTERVAL {
            return;
        }
        *last_printed = Instant::now();
        let seconds = self.started.elapsed().as_secs().max(1);
        let events = self.events.load(Ordering::Relaxed);
        let (counted, unit) = match &self.finished_bugs {
            Some(finished) => (finished.load(Ordering::Relaxed), "planted bugs"),
            None => (finished_runs, "runs"),
        };
        let (total, runs, events) = (self.total, finished_runs / seconds, events / seconds);
        let failed = self.failure_count.load(Ordering::Relaxed);
        print_line(&format!(
            "{counted} of {total} {unit}, {failed} failed, {runs} runs/s, {events} events/s"
        ));
    }
}

impl Monitor for RunProgress {
    fn is_cancelled(&self) -> bool {
        IS_INTERRUPTED.load(Ordering::Relaxed)
    }

    fn finished(&self, outcome: &Outcome) {
        let finished_runs = self.finished_runs.fetch_add(1, Ordering::Relaxed) + 1;
        self.events.fetch_add(outcome.events, Ordering::Relaxed);
        if let Some(bar) = &self.bar {
            bar.inc(u64::from(self.finished_bugs.is_none()));
        } else if self.prints_lines {
            self.print_line_if_due(finished_runs);
        }
    }
}

/// The progress of one search. A signal cancels it.
pub(crate) struct SearchProgress {
    bar: Option<ProgressBar>,
    prints_lines: bool,
    name: String,
    started: Instant,
    last_printed: Mutex<Instant>,
}

impl SearchProgress {
    /// Shows the progress of the search of the scenario `name`.
    pub(crate) fn new(io: &Io, name: &str, quiet: bool) -> Self {
        if io.handles_signals() {
            catch_interrupts();
        }
        let now = Instant::now();
        let bar = (io.is_stderr_terminal() && !quiet).then(status_bar);
        let prints_lines = bar.is_none() && !quiet && io.handles_signals();
        Self {
            bar,
            prints_lines,
            name: io.stderr_style().printable(name),
            started: now,
            last_printed: Mutex::new(now),
        }
    }

    /// Removes the bar.
    pub(crate) fn clear(&self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}

impl interregnum_sim::explore::Watch for SearchProgress {
    fn stops(&self, progress: SearchStatus) -> bool {
        let SearchStatus { states, transitions, depth, waiting, bytes } = progress;
        let mut last_printed = self.last_printed.lock().unwrap_or_else(PoisonError::into_inner);
        let interval = if self.bar.is_some() { BAR_INTERVAL } else { LINE_INTERVAL };
        if (self.bar.is_some() || self.prints_lines) && last_printed.elapsed() >= interval {
            *last_printed = Instant::now();
            let rate = transitions / self.started.elapsed().as_secs().max(1);
            let line = format!(
                "{}: {} states, depth {depth}, {} waiting, {} transitions/s, {} MiB",
                self.name,
                format_number(states),
                format_number(waiting),
                format_number(rate),
                format_number(bytes >> 20)
            );
            match &self.bar {
                Some(bar) => bar.set_message(line),
                None => print_line(&line),
            }
        }
        IS_INTERRUPTED.load(Ordering::Relaxed)
    }
}

/// Prints a line on standard error. Failures are ignored, so that runs go on without a reader.
pub(crate) fn print_line(line: &str) {
    let _ = writeln!(std::io::stderr(), "{line}");
}

/// Returns true if a signal has ended the command.
pub(crate) fn is_interrupted() -> bool {
    IS_INTERRUPTED.load(Ordering::Relaxed)
}

/// Starts to handle signals, unless an earlier call has done so. The first Ctrl-C, SIGTERM or SIGHUP ends the current
/// runs and keeps their results. A later one ends the command at once. SIGXFSZ (a file over the limit of `ulimit -f`)
/// no longer ends the process: the write fails instead.
pub(crate) fn catch_interrupts() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let hangup = handles_hangups().then_some(SIGHUP);
        // Without the handler, a signal just ends the process at once.
        let handled = [SIGINT, SIGTERM, SIGXFSZ].into_iter().chain(hangup);
        let Ok(mut signals) = SignalsInfo::<WithOrigin>::new(handled) else { return };
        std::thread::spawn(move || {
            let mut first_signal_at = None;
            for origin in signals.forever().filter(|origin| origin.signal != SIGXFSZ) {
                // No process sends the signal of Ctrl-C: it comes from the terminal.
                if origin.signal == SIGINT && origin.process.is_none() {
                    IS_CTRL_C.store(true, Ordering::Relaxed);
                }
                IS_INTERRUPTED.store(true, Ordering::Relaxed);
                let since_first = first_signal_at.get_or_insert_with(Instant::now).elapsed();
                if since_first > SAME_REQUEST_WITHIN {
                    end_after_ctrl_c();
                    std::process::exit(crate::Exit::INTERRUPTED as i32);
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

/// Returns a status line on standard error, for work whose total amount is not known.
pub(crate) fn status_bar() -> ProgressBar {
    let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr());
    bar.enable_steady_tick(BAR_INTERVAL);
    bar
}

fn progress_bar(total: u64, unit: &str) -> ProgressBar {
    let style = ProgressStyle::with_template(&format!(
        "  {{bar:40.cyan/dim}} {{human_pos}} of {{human_len}} {unit}, {{msg}} failed, {{per_sec}}, {{eta}} left",
    ))
    .unwrap_or_else(|_| ProgressStyle::default_bar());
    let bar = ProgressBar::with_draw_target(Some(total), ProgressDrawTarget::stderr());
    bar.set_style(style.progress_chars("━╸─"));
    bar.set_message("0");
    bar.enable_steady_tick(BAR_INTERVAL);
    bar
}

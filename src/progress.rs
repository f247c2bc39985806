//! Progress of long commands on standard error.

use crate::io::Io;
use crate::signals::{catch_interrupts, is_interrupted};
use indicatif::{HumanDuration, ProgressBar, ProgressDrawTarget, ProgressState, ProgressStyle};
use interregnum_reports::{format_count, format_number, format_time};
use interregnum_sim::cluster::clock::TrueTime;
use interregnum_sim::outcome::Outcome;
use interregnum_sim::run::monitor::Monitor;
use std::io::Write;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// The interval between updates of a progress bar or a status line on a terminal.
const BAR_INTERVAL: Duration = Duration::from_millis(250);

/// The interval between progress lines if there is no terminal for a progress bar.
const LINE_INTERVAL: Duration = Duration::from_secs(10);

/// A line on standard error that shows how far a command is. On a terminal it changes in place, and a log gets a new
/// one from time to time. Signals are handled from its creation on.
pub(crate) struct StatusLine {
    bar: Option<ProgressBar>,
    prints_lines: bool,
    last_shown: Mutex<Instant>,
}

impl StatusLine {
    pub(crate) fn new(io: &Io, quiet: bool) -> Self {
        let bar = (io.is_stderr_terminal() && !quiet).then(status_bar);
        Self::with_bar(io, quiet, bar)
    }

    fn with_bar(io: &Io, quiet: bool, bar: Option<ProgressBar>) -> Self {
        if io.handles_signals() {
            catch_interrupts();
        }
        let prints_lines = bar.is_none() && !quiet && io.handles_signals();
        Self { bar, prints_lines, last_shown: Mutex::new(Instant::now()) }
    }

    pub(crate) const fn prints_lines(&self) -> bool {
        self.prints_lines
    }

    /// If the last update is old enough, shows the text that `line` returns.
    pub(crate) fn update(&self, line: impl FnOnce() -> Option<String>) {
        let interval = match self.bar {
            Some(_) => BAR_INTERVAL,
            None if self.prints_lines => LINE_INTERVAL,
            None => return,
        };
        let mut last_shown = self.last_shown.lock().unwrap_or_else(PoisonError::into_inner);
        if last_shown.elapsed() >= interval
            && let Some(line) = line()
        {
            *last_shown = Instant::now();
            match &self.bar {
                Some(bar) => bar.set_message(line),
                // Runs go on without a reader.
                None => drop(writeln!(std::io::stderr(), "{line}")),
            }
        }
    }

    /// Hides the line while `print` runs.
    pub(crate) fn suspend<T>(&self, print: impl FnOnce() -> T) -> T {
        match &self.bar {
            Some(bar) => bar.suspend(print),
            None => print(),
        }
    }

    pub(crate) fn clear(&self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}

impl Monitor for StatusLine {
    fn is_cancelled(&self) -> bool {
        is_interrupted()
    }

    fn finished(&self, _: &Outcome) {}

    fn see_long_run(&self, now: TrueTime, end: TrueTime) {
        self.update(|| Some(describe_long_run(now, end)));
    }

    fn show_progress(&self, line: &str) {
        if self.prints_lines || self.bar.is_some() {
            self.suspend(|| drop(writeln!(std::io::stderr(), "{line}")));
        }
    }
}

/// The progress of all runs. A signal cancels them.
pub(crate) struct RunProgress {
    pub(crate) line: StatusLine,
    total: u64,
    finished_runs: AtomicU64,
    events: AtomicU64,
    failure_count: AtomicU64,
    started: Instant,
    /// A single run has no bar, but may still be followed by a search.
    is_on_terminal: bool,
    last_told: Mutex<Instant>,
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

    pub(crate) fn finish_bug(&self) {
        if let Some(finished) = &self.finished_bugs {
            finished.fetch_add(1, Ordering::Relaxed);
        }
        if let Some(bar) = &self.line.bar {
            bar.inc(1);
        }
    }

    fn start(io: &Io, total: u64, quiet: bool, finished_bugs: Option<AtomicU64>) -> Self {
        let unit = if finished_bugs.is_some() { "planted bugs" } else { "runs" };
        let bar =
            (io.is_stderr_terminal() && !quiet && total > 1).then(|| progress_bar(total, unit));
        Self {
            line: StatusLine::with_bar(io, quiet, bar),
            total,
            finished_runs: AtomicU64::new(0),
            events: AtomicU64::new(0),
            failure_count: AtomicU64::new(0),
            started: Instant::now(),
            is_on_terminal: io.is_stderr_terminal() && !quiet,
            last_told: Mutex::new(Instant::now()),
            finished_bugs,
        }
    }

    /// Returns true if there is more than one run or planted bug.
    pub(crate) const fn has_many(&self) -> bool {
        self.total > 1
    }

    pub(crate) fn record_failure(&self) {
        let failed = self.failure_count.fetch_add(1, Ordering::Relaxed) + 1;
        if let Some(bar) = &self.line.bar {
            bar.set_message(format_number(failed));
        }
    }

    /// Prints a line about the work within one run or search, unless one was printed lately.
    fn tell(&self, line: &str) {
        let mut last_told = self.last_told.lock().unwrap_or_else(PoisonError::into_inner);
        if last_told.elapsed() >= LINE_INTERVAL && (self.line.prints_lines || self.is_on_terminal) {
            *last_told = Instant::now();
            self.line.suspend(|| drop(writeln!(std::io::stderr(), "{line}")));
        }
    }

    /// Returns the progress as a line for a log.
    fn describe(&self, finished_runs: u64) -> String {
        let seconds = self.started.elapsed().as_secs().max(1);
        let events = self.events.load(Ordering::Relaxed);
        let (counted, unit) = match &self.finished_bugs {
            Some(finished) => (finished.load(Ordering::Relaxed), "planted bugs"),
            None => (finished_runs, "runs"),
        };
        let total = self.total;
        let runs = format_rate(finished_runs, seconds);
        let events = format_rate(events, seconds);
        let failed = self.failure_count.load(Ordering::Relaxed);
        format!("{counted} of {total} {unit}, {failed} failed, {runs} runs/s, {events} events/s")
    }
}

impl Monitor for RunProgress {
    fn is_cancelled(&self) -> bool {
        is_interrupted()
    }

    fn show_progress(&self, line: &str) {
        self.line.show_progress(line);
    }

    fn see_further_seeds(&self, count: u64) {
        let seeds = format_count(count, "further seed");
        self.tell(&format!(
            "The expected failure has not shown yet. The search has tried {seeds}."
        ));
    }

    fn see_long_run(&self, now: TrueTime, end: TrueTime) {
        self.tell(&describe_long_run(now, end));
    }

    fn finished(&self, outcome: &Outcome) {
        let finished_runs = self.finished_runs.fetch_add(1, Ordering::Relaxed) + 1;
        self.events.fetch_add(outcome.events, Ordering::Relaxed);
        if let Some(bar) = &self.line.bar {
            bar.inc(u64::from(self.finished_bugs.is_none()));
        } else if self.finished_bugs.is_some() || finished_runs < self.total {
            // A run is judged only after this call, so a line about the last run could deny its failure.
            self.line.update(|| Some(self.describe(finished_runs)));
        }
    }
}

fn describe_long_run(now: TrueTime, end: TrueTime) -> String {
    format!("A long run has simulated {} of {}.", format_time(now.0), format_time(end.0))
}

/// Returns a count per second. A low rate has two decimals, because a run of real programs takes seconds.
pub(crate) fn format_rate(count: u64, seconds: u64) -> String {
    let whole = count / seconds;
    if whole >= 10 {
        return format_number(whole);
    }
    let hundredths = count % seconds * 100 / seconds;
    format!("{whole}.{hundredths:02}")
}

/// Returns a status line on standard error, for work whose total amount is not known.
fn status_bar() -> ProgressBar {
    let style = ProgressStyle::with_template("{spinner} {wide_msg}")
        .unwrap_or_else(|_| ProgressStyle::default_spinner());
    let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr());
    bar.set_style(style);
    bar.enable_steady_tick(BAR_INTERVAL);
    bar
}

/// Before the first run has ended, the pace is unknown. After the last one, a reduction can still take minutes.
fn write_pace(state: &ProgressState, line: &mut dyn std::fmt::Write) {
    if state.pos() > 0 && Some(state.pos()) < state.len() {
        let rate = format_rate(state.pos(), state.elapsed().as_secs().max(1));
        let _ = write!(line, ", {rate}/s, {:#} left", HumanDuration(state.eta()));
    }
}

fn progress_bar(total: u64, unit: &str) -> ProgressBar {
    let style = ProgressStyle::with_template(&format!(
        "  {{bar:40.cyan/dim}} {{human_pos}} of {{human_len}} {unit}, {{msg}} failed{{pace}}",
    ))
    .unwrap_or_else(|_| ProgressStyle::default_bar());
    let bar = ProgressBar::with_draw_target(Some(total), ProgressDrawTarget::stderr());
    bar.set_style(style.with_key("pace", write_pace).progress_chars("━╸─"));
    bar.set_message("0");
    bar.enable_steady_tick(BAR_INTERVAL);
    bar
}

//! Measures how long a step has lasted, without the time that it has lost to other runs or to other processes.

use crate::run::{Progress, Run};
use interregnum_net::step_seconds;
use std::fs;
use std::path::Path;
use std::time::Duration;

/// The real time between two calls of [`StepTimer::tick`].
pub(crate) const TICK: Duration = Duration::from_secs(1);

pub(crate) struct StepTimer<'r> {
    run: &'r Run,
    step: Progress,
    elapsed: Duration,
    /// The CPU time of the process at the last tick. Most runs end before their first tick, and never read it.
    cpu_time: Option<Duration>,
}

impl<'r> StepTimer<'r> {
    pub(crate) fn new(run: &'r Run) -> Self {
        Self { run, step: run.progress(), elapsed: Duration::ZERO, cpu_time: None }
    }

    /// Returns the present step if it has reached its limit.
    pub(crate) fn tick(&mut self) -> Option<Progress> {
        let usable_time = self.usable_time();
        let step = self.run.progress();
        if step != self.step {
            self.step = step;
            self.elapsed = Duration::ZERO;
        } else if !self.run.is_held_up() {
            self.elapsed += usable_time;
        }
        (self.elapsed.as_secs() >= step_seconds()).then_some(step)
    }

    /// Returns the part of the last tick in which the process did not wait for a core. A deadlock uses no CPU time, so
    /// the whole tick counts if all threads sleep. It also counts if `/proc` is missing.
    fn usable_time(&mut self) -> Duration {
        let before = self.cpu_time;
        self.cpu_time = cpu_time_of_process();
        match (before, self.cpu_time) {
            (Some(before), Some(now)) if is_another_thread_runnable() => {
                now.saturating_sub(before).min(TICK)
            }
            _ => TICK,
        }
    }
}

fn cpu_time_of_process() -> Option<Duration> {
    let fields = stat_fields(Path::new("/proc/self"))?;
    let user: u64 = fields.get(11)?.parse().ok()?;
    let system: u64 = fields.get(12)?.parse().ok()?;
    // Both are in hundredths of a second.
    Some(Duration::from_millis(10 * (user + system)))
}

fn is_another_thread_runnable() -> bool {
    let Ok(threads) = fs::read_dir("/proc/self/task") else { return false };
    let mut runnable = 0;
    for thread in threads.flatten() {
        let fields = stat_fields(&thread.path()).unwrap_or_default();
        if fields.first().is_some_and(|state| state == "R") {
            runnable += 1;
        }
    }
    runnable > 1
}

/// Returns the fields after the name in the file `stat`. The name may contain spaces, brackets and half a character.
fn stat_fields(folder: &Path) -> Option<Vec<String>> {
    let bytes = fs::read(folder.join("stat")).ok()?;
    let text = String::from_utf8_lossy(&bytes);
    let (_, fields) = text.rsplit_once(')')?;
    Some(fields.split_whitespace().map(str::to_owned).collect())
}

//! Shows the records of the crate `log` like the events of `tracing`.
//!
//! A process can install only one logger, and can never replace it. So ours is installed only when a run has a reader, and
//! only after the rehearsal, in which a program can install its own. Runs must be the same with and without our logger.

use crate::logs;
use log::kv::{self, Key, Value, VisitSource};
use log::{LevelFilter, Log, Metadata, Record};
use std::fmt::Write as _;
use std::sync::OnceLock;
use tracing::Level;

static IS_INSTALLED: OnceLock<bool> = OnceLock::new();

/// Lets all runs compute the arguments of the same records, unless another logger has chosen a level.
pub(crate) fn enable() {
    if log::max_level() == LevelFilter::Off {
        log::set_max_level(LevelFilter::Debug);
    }
}

/// Installs our logger. Returns false if the process has another one.
pub(crate) fn install_logger() -> bool {
    *IS_INSTALLED.get_or_init(|| log::set_logger(&Logger).is_ok())
}

pub(crate) fn is_installed() -> bool {
    IS_INSTALLED.get() == Some(&true)
}

struct Logger;

impl Log for Logger {
    /// Gives `log_enabled!` the answer that it gets without a logger. The macros that make records do not ask.
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        false
    }

    fn log(&self, record: &Record<'_>) {
        let level = match record.level() {
            log::Level::Error => Level::ERROR,
            log::Level::Warn => Level::WARN,
            log::Level::Info => Level::INFO,
            log::Level::Debug => Level::DEBUG,
            log::Level::Trace => Level::TRACE,
        };
        logs::show(level, |text| {
            let _ = write!(text, " {}", record.args());
            let _ = record.key_values().visit(&mut Fields(text));
        });
    }

    fn flush(&self) {}
}

/// Appends the keys and values of a record to its text.
struct Fields<'t>(&'t mut String);

impl VisitSource<'_> for Fields<'_> {
    fn visit_pair(&mut self, key: Key<'_>, value: Value<'_>) -> Result<(), kv::Error> {
        Ok(write!(self.0, " {key}={value:?}")?)
    }
}

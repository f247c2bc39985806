//! Shows the `tracing` events of a program in the steps of a failure.
//!
//! The same events are enabled in every run, so the program computes the same arguments. They are formatted only for a reader.

use crate::run::Purpose;
use crate::world::{self, Output};
use interregnum_core::{Activity, LogLevel};
use std::fmt::{Debug, Write as _};
use std::sync::LazyLock;
use tracing::field::Field;
use tracing::{Event, Level};

/// The level in `INTERREGNUM_LOG`, down to which events are printed and shown.
static PRINTED: LazyLock<Option<Level>> = LazyLock::new(|| {
    let text = std::env::var("INTERREGNUM_LOG").ok().filter(|text| !text.is_empty())?;
    let level = text.parse().ok().filter(|level| *level <= Level::DEBUG);
    Some(level.unwrap_or_else(|| {
        panic!("INTERREGNUM_LOG={text}: expected `error`, `warn`, `info` or `debug`")
    }))
});

/// Panics if `INTERREGNUM_LOG` names no level.
pub(crate) fn check_level() {
    LazyLock::force(&PRINTED);
}

/// Adds an event to the present step, and prints it, if the run has a reader. `describe` appends a space and the text.
pub(crate) fn show(level: Level, describe: impl FnOnce(&mut String)) {
    let is_read = |world: &mut world::World| {
        !world.is_over && (world.preview.tells_activities || world.run.purpose == Purpose::Logs)
    };
    if level > PRINTED.unwrap_or(Level::INFO) || world::try_with(is_read) != Some(true) {
        return;
    }
    /// Gives the step back after a panic of `Debug`, too, because only its waker can end the step.
    struct SavedStep(world::Step);
    impl Drop for SavedStep {
        fn drop(&mut self) {
            world::with(|world| std::mem::swap(&mut world.step, &mut self.0));
        }
    }
    let mut text = String::new();
    // `Debug` may read a clock, which must be that of the node and must not count as a use.
    let step = world::with(|world| std::mem::replace(&mut world.step, world::Step::unobserved()));
    let saved = SavedStep(step);
    describe(&mut text);
    drop(saved);
    world::with(|world| {
        if world.run.purpose == Purpose::Logs {
            eprintln!(
                "{:>9} {} {level}{text}",
                world.preview.elapsed.to_string(),
                world.net.hosts.own
            );
        }
        let level = match level {
            Level::ERROR => LogLevel::Error,
            Level::WARN => LogLevel::Warn,
            Level::INFO => LogLevel::Info,
            _ => LogLevel::Debug,
        };
        world.push(Output::Activity(Activity::Logs(level, text.trim().to_owned())));
    });
}

pub(crate) fn show_event(event: &Event<'_>) {
    show(*event.metadata().level(), |text| {
        event.record(&mut |field: &Field, value: &dyn Debug| {
            let _ = match field.name() {
                "message" => write!(text, " {value:?}"),
                // A bridge from the crate `log` adds the place of each record.
                "log.target" | "log.module_path" | "log.file" | "log.line" => Ok(()),
                name => write!(text, " {name}={value:?}"),
            };
        });
    });
}

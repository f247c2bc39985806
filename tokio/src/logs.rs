//! Shows the `tracing` events of a program in the steps of a failure, and follows the spans of tokio's tasks.
//!
//! The same events are enabled in every run, so the program computes the same arguments. They are formatted only for a reader.

use crate::world::{self, Output};
use crate::{panics, threads};
use std::cell::Cell;
use std::fmt::{Debug, Write as _};
use std::num::NonZeroU64;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering};
use tracing::field::Field;
use tracing::span::{Attributes, Id, Record};
use tracing::{Dispatch, Event, Level, Metadata, Subscriber};

/// The level in `INTERREGNUM_LOG`, down to which events are printed and shown.
static PRINTED: LazyLock<Option<Level>> = LazyLock::new(|| {
    let text = std::env::var("INTERREGNUM_LOG").ok().filter(|text| !text.is_empty())?;
    let level = text.parse().ok().filter(|level| *level <= Level::DEBUG);
    Some(level.unwrap_or_else(|| {
        panic!("INTERREGNUM_LOG={text}: expected `error`, `warn`, `info` or `debug`")
    }))
});

pub(crate) fn dispatch() -> &'static Dispatch {
    // With only one subscriber in the process, `tracing` disables an event for good if a thread without one reaches it first.
    static BOTH: LazyLock<[Dispatch; 2]> = LazyLock::new(|| [Steps, Steps].map(Dispatch::new));
    LazyLock::force(&PRINTED);
    &BOTH[0]
}

/// Makes our subscriber that of the present thread, until the thread ends.
pub(crate) fn subscribe_thread() {
    // The thread-local of `tracing` drops its own reference.
    std::mem::forget(tracing::dispatcher::set_default(dispatch()));
}

/// Adds an event to the present step, and prints it, if the run has a reader. `describe` appends a space and the text.
pub(crate) fn show(level: Level, describe: impl FnOnce(&mut String)) {
    let is_read = |world: &mut world::World| {
        !world.is_over && (world.preview.is_traced || world.run.prints_logs)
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
        if world.run.prints_logs {
            eprintln!(
                "{:>9} {} {level}{text}",
                world.preview.elapsed.to_string(),
                world.net.hosts.own
            );
        }
        world.push(Output::Note(format!("logs `{}`", text.trim())));
    });
}

/// The targets of the spans in which tokio runs tasks and blocking jobs. All other spans are disabled.
const TASK: &str = "tokio::task";
const JOB: &str = "tokio::task::blocking";
const TASK_SPAN: Id = Id::from_non_zero_u64(NonZeroU64::MIN);

thread_local! {
    /// The span of the latest job of this thread. Tokio enters it a second time to drop the job.
    static LATEST_JOB: Cell<u64> = const { Cell::new(0) };
}

struct Steps;

impl Subscriber for Steps {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        if metadata.is_span() {
            matches!(metadata.target(), TASK | JOB)
        } else {
            *metadata.level() <= Level::DEBUG
        }
    }

    fn event(&self, event: &Event<'_>) {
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

    fn new_span(&self, span: &Attributes<'_>) -> Id {
        static NEXT_JOB: AtomicU64 = AtomicU64::new(2);
        if span.metadata().target() == JOB {
            Id::from_u64(NEXT_JOB.fetch_add(1, Ordering::Relaxed))
        } else {
            TASK_SPAN
        }
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn enter(&self, span: &Id) {
        if *span != TASK_SPAN && LATEST_JOB.replace(span.into_u64()) != span.into_u64() {
            threads::delay_job();
        }
    }

    fn exit(&self, _: &Id) {
        world::try_with(panics::leave_task);
    }
}

//! Shows the `tracing` events of a program in the steps of a failure.
//!
//! The same events are enabled in every run, so the program computes the same arguments. They are formatted only for a reader.

use crate::world::{self, Output};
use std::fmt::{Debug, Write as _};
use std::sync::LazyLock;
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

struct Steps;

impl Subscriber for Steps {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        !metadata.is_span() && *metadata.level() <= Level::DEBUG
    }

    fn event(&self, event: &Event<'_>) {
        let level = *event.metadata().level();
        let is_read = |world: &mut world::World| {
            !world.is_over && (world.preview.is_traced || PRINTED.is_some())
        };
        if level > PRINTED.unwrap_or(Level::INFO) || world::try_with(is_read) != Some(true) {
            return;
        }
        let mut text = String::new();
        // `Debug` may read a clock, which must be that of the node and must not count as a use.
        let step =
            world::with(|world| std::mem::replace(&mut world.step, world::Step::unobserved()));
        event.record(&mut |field: &Field, value: &dyn Debug| {
            let _ = match field.name() {
                "message" => write!(text, " {value:?}"),
                name => write!(text, " {name}={value:?}"),
            };
        });
        world::with(|world| {
            world.step = step;
            if PRINTED.is_some() {
                eprintln!(
                    "{:>9} {} {level}{text}",
                    world.preview.elapsed.to_string(),
                    world.net.hosts.own
                );
            }
            world.push(Output::Note(format!("logs `{}`", text.trim())));
        });
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}

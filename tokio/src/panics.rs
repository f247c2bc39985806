//! Decides which panics fail a run. Tokio catches those of tasks, and its own `unhandled_panic` aborts the process if the
//! destructors of the other tasks wake tasks.
//!
//! Each panic is noted in the world when it begins. The note is removed if the task catches the panic itself. A note that
//! is still there when its task or thread stops running fails the run.

use crate::world::{self, Failure, SECOND_RUNTIME, World};
use interregnum_sim::run::panics::with_silent_panics;
use std::{env, panic};

const BLOCKS_IN_PLACE: &str = "calls `block_in_place`, which needs a runtime with several threads, but a node \
    has one. Use `spawn_blocking`";
const SECOND_LOGGER: &str = "sets a global logger or subscriber, but all nodes and runs share one process, \
    which can have only one. Leave that call out of the function that the test starts; steps show the logs anyway";

/// Parts of other crates' messages which show that the simulation is the cause, each with the reason for the refusal.
const LIMITS_OF_THE_SIMULATION: [(&str, &str); 10] = [
    ("cannot call `block_in_place`", BLOCKS_IN_PLACE),
    ("can call blocking only when running on the multi-threaded runtime", BLOCKS_IN_PLACE),
    ("Cannot start a runtime from within a runtime", SECOND_RUNTIME),
    ("Cannot drop a runtime in a context where blocking is not allowed", SECOND_RUNTIME),
    ("Unable to install global subscriber", SECOND_LOGGER),
    ("global default trace dispatcher has already been set", SECOND_LOGGER),
    ("SetGlobalDefaultError", SECOND_LOGGER),
    ("SetLoggerError", SECOND_LOGGER),
    ("should not be called after logger initialized", SECOND_LOGGER),
    ("attempted to set a logger after the logging system was already initialized", SECOND_LOGGER),
];

/// A panic that its task may still catch.
pub(crate) struct Panic {
    /// The message with its place. `None` if our hook was not called.
    text: Option<String>,
    /// The number of the step's outputs before the panic.
    output_count: usize,
}

impl Panic {
    pub(crate) fn description(&self) -> &str {
        self.text.as_deref().unwrap_or(
            "a task or thread panicked. The message is unknown, because the panic began with `resume_unwind`, or \
             because `set_hook` has replaced the test's panic hook",
        )
    }
}

/// Returns the failure for a panic or an error of the program.
pub(crate) fn failure_with(text: String) -> Failure {
    match LIMITS_OF_THE_SIMULATION.iter().find(|(part, _)| text.contains(part)) {
        Some((_, reason)) => Failure::Unsupported(format!("{reason}. The program said: {text}")),
        None => Failure::Panic(text),
    }
}

fn note(world: &mut World, text: Option<String>) {
    world.collect_packets();
    world.panic = Some(Panic { text, output_count: world.outputs.len() });
}

/// Notes a panic that the hook has not seen.
pub(crate) fn note_unwinding(world: &mut World) {
    if world.panic.is_none() {
        note(world, None);
    }
}

/// Handles the end of one poll of a task, or of a blocking job, before tokio would catch its panic.
pub(crate) fn leave_task(world: &mut World) {
    if std::thread::panicking() {
        fail_if_any(world);
    } else {
        world.panic = None;
    }
}

/// Fails the run if a panic is noted. The effects of the destructors that have run since are discarded.
pub(crate) fn fail_if_any(world: &mut World) {
    if let Some(panic) = world.panic.take()
        && world.failure.is_none()
    {
        world.fail(failure_with(panic.description().to_owned()));
        world.outputs.truncate(panic.output_count);
    }
}

/// Installs the hook that gives panics their messages and places.
pub(crate) fn install_hook() {
    // The simulator's hook must not come in front of this one.
    with_silent_panics(|| ());
    let previous = panic::take_hook();
    let wants_backtrace = env::var("RUST_BACKTRACE").is_ok_and(|value| value != "0");
    panic::set_hook(Box::new(move |info| {
        let in_node = world::try_with(|world| {
            if world.failure.is_some() || world.is_over {
                return;
            }
            let mut text = info.payload_as_str().unwrap_or("no message").to_owned();
            if let Some(place) = info.location() {
                text += &format!(", at {place}");
            }
            note(world, Some(text));
            if wants_backtrace {
                previous(info);
            }
        });
        if in_node.is_none() {
            previous(info);
        }
    }));
}

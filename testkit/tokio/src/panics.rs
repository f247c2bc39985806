//! Decides which panics fail a run. Tokio catches those of tasks, and its own `unhandled_panic` aborts the process if the
//! destructors of the other tasks wake tasks.
//!
//! Each panic is noted in the world when it begins. The note is removed once it is clear that the program has caught the panic.
//! The span of a task shows that. A thread has no span, and a task may have none, so they count the frames that catch panics.
//! A note that is still there when its task or thread stops running fails the run.

use crate::c_library::unwinding::count_catchers;
use crate::log_records;
use crate::world::{self, FOREIGN, Failure, SECOND_RUNTIME, World};
use interregnum_sim::run::panics::with_silent_panics;
use std::{env, panic};
use tokio::task;

/// The number of frames in which `std` catches the panic of a thread.
const CATCHERS_OF_A_THREAD: u32 = 1;
#[cfg(tokio_unstable)]
const UNCERTAIN: &str = ". Tokio's span of that task is missing, so a `catch_unwind` that the compiler has inlined \
    may have caught this panic";

const BLOCKS_IN_PLACE: &str = "calls `block_in_place`, which needs a runtime with several threads, but a node \
    has one. Use `spawn_blocking`";
const SECOND_LOGGER: &str = "sets a global logger or subscriber, but all nodes and runs share one process, \
    which can have only one. Leave that call out of the function that the test starts; steps show the logs anyway";

/// Parts of other crates' messages which show that the simulation is the cause, each with the reason for the refusal.
const LIMITS_OF_THE_SIMULATION: [(&str, &str); 11] = [
    ("context was found, but it is being shutdown", FOREIGN),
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

/// The latest panic of a task or thread, which the program may still catch.
pub(crate) struct Panic {
    /// While tokio drops the result of a finished task, this is the finished task.
    task: Option<task::Id>,
    /// The lowest result of [`count_catchers`] among this panic and those whose note it has replaced. A destructor may catch a
    /// second panic while the first one unwinds.
    catcher_count: u32,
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

fn limit_behind(text: &str) -> Option<&'static str> {
    let (_, reason) = LIMITS_OF_THE_SIMULATION.iter().find(|(part, _)| text.contains(part))?;
    Some(reason)
}

/// Returns the failure for a panic or an error of the program.
pub(crate) fn failure_with(text: String) -> Failure {
    match limit_behind(&text) {
        Some(reason) => Failure::Unsupported(format!("{reason}. The program said: {text}")),
        None => Failure::Panic(text),
    }
}

fn take_note(world: &mut World, task: Option<task::Id>) -> Option<Panic> {
    let place = world.panics.iter().position(|panic| panic.task == task)?;
    Some(world.panics.remove(place))
}

fn note(world: &mut World, text: Option<String>) {
    world.collect_packets();
    let task = task::try_id();
    let catcher_count = take_note(world, task).map_or(u32::MAX, |earlier| earlier.catcher_count);
    world.panics.push(Panic { task, catcher_count, text, output_count: world.outputs.len() });
}

/// Notes a panic if the hook has not seen it, and counts the frames that would catch it.
pub(crate) fn note_unwinding(world: &mut World) {
    if world.panics.last().is_none_or(|panic| panic.task != task::try_id()) {
        note(world, None);
    }
    if let Some(panic) = world.panics.last_mut() {
        panic.catcher_count = panic.catcher_count.min(count_catchers());
    }
}

/// Handles the end of the span of a poll or of a blocking job, before tokio would catch its panic.
pub(crate) fn leave_task(world: &mut World) {
    if std::thread::panicking() {
        fail_if_any(world);
    } else if !world.panics.is_empty() {
        take_note(world, task::try_id());
    }
}

/// Handles the end of a task or a job. Tokio calls this inside one `catch_unwind`, just as it polls the task.
#[cfg(tokio_unstable)]
pub(crate) fn end_task(world: &mut World, task: task::Id) {
    if let Some(mut panic) = take_note(world, Some(task))
        && panic.catcher_count <= count_catchers()
    {
        if !crate::spans::are_visible() {
            panic.text = Some(format!("{}{UNCERTAIN}", panic.description()));
        }
        world.panics.push(panic);
        fail_if_any(world);
    }
}

/// Handles the end of a poll. A task that has not ended has caught its own panic. Other panics come from unused results.
#[cfg(tokio_unstable)]
pub(crate) fn end_poll(world: &mut World, task: task::Id) {
    take_note(world, Some(task));
    // Tokio has one catcher around the poll, and one around a destructor. A third is the program's, inside or outside of that.
    while world.panics.pop_if(|panic| panic.catcher_count > count_catchers() + 2).is_some() {
        world.run.notes().insert(crate::notes::Note::UncertainPanic);
    }
    fail_if_any(world);
}

pub(crate) fn end_thread(world: &mut World) {
    world.panics.retain(|it| it.task.is_some() || it.catcher_count <= CATCHERS_OF_A_THREAD);
    fail_if_any(world);
}

/// Fails the run if a panic is noted. The effects of the destructors that have run since are discarded.
pub(crate) fn fail_if_any(world: &mut World) {
    if let Some(panic) = world.panics.pop()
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
            let limit = info.payload_as_str().and_then(limit_behind);
            if limit == Some(SECOND_LOGGER) && log_records::is_installed() {
                eprintln!(
                    "note: a simulation has installed its logger to show the logs of nodes. Use `try_init`."
                );
            }
        }
    }));
}

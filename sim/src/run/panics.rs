//! Describes panics: their message, their place, and the code that caused them.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::sync::{Mutex, Once};

thread_local! {
    /// The place of the latest panic in this thread.
    static LAST_PLACE: RefCell<Option<String>> = const { RefCell::new(None) };
    static IS_SILENT: Cell<bool> = const { Cell::new(false) };
}

/// Installs a hook that notes where each panic happens, so that outcomes can name the place. If `shown` is true, the
/// first panic at each place is also printed. Repeated ones are not, because a failed run is repeated many times to
/// explain it.
pub fn record_panic_places(shown: bool) {
    let default_hook = std::panic::take_hook();
    let printed = Mutex::new(BTreeSet::new());
    std::panic::set_hook(Box::new(move |info| {
        let place = info.location().map(ToString::to_string);
        if shown && printed.lock().is_ok_and(|mut printed| printed.insert(place.clone())) {
            default_hook(info);
        }
        LAST_PLACE.replace(place);
    }));
}

/// Calls `run`, whose panics are noted but not printed. From now on, those of other threads are noted too. They still reach the previous hook, so tests that
/// run at the same time are not affected.
pub fn with_silent_panics<T>(run: impl FnOnce() -> T) -> T {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let previous_hook = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |info| {
            LAST_PLACE.replace(info.location().map(ToString::to_string));
            if !IS_SILENT.get() {
                previous_hook(info);
            }
        }));
    });
    let was_silent = IS_SILENT.replace(true);
    let result = std::panic::catch_unwind(std::panic::AssertUnwindSafe(run));
    IS_SILENT.set(was_silent);
    result.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// Returns the file and line of a panic that was just caught, if a hook has noted them.
#[must_use]
pub fn take_panic_place() -> Option<String> {
    LAST_PLACE.take()
}

/// Returns the message of a panic that was just caught, and its place if the hook noted it.
pub(crate) fn panic_message_with_place(panic: &(dyn Any + Send)) -> String {
    let message = panic_message(panic);
    LAST_PLACE.take().map_or_else(|| message.to_owned(), |place| format!("{message}, at {place}"))
}

/// A panic whose cause is known, described in words.
#[derive(Debug)]
pub(crate) struct AttributedPanic(pub(crate) String);

/// Ends a run whose machine has done something that cannot be simulated. That says nothing about the protocol, so it is no
/// outcome: the campaign stops with this reason.
pub fn refuse_run(reason: String) -> ! {
    std::panic::resume_unwind(Box::new(AttributedPanic(reason)))
}

/// Lets `run` be as silent in another thread as it would be in this one.
pub(crate) fn as_silent_as_here<T>(mut run: impl FnMut() -> T) -> impl FnMut() -> T {
    let is_silent = IS_SILENT.get();
    move || if is_silent { with_silent_panics(&mut run) } else { run() }
}

/// Describes a panic that ended a run, and names the code that caused it. Panics of machines never get here, because
/// they are part of the outcome.
#[must_use]
pub fn describe_panic(panic: &(dyn Any + Send)) -> String {
    match panic.downcast_ref() {
        Some(AttributedPanic(description)) => description.clone(),
        None => format!("the simulator panicked: {}", panic_message(panic)),
    }
}

/// Returns the message of a panic.
#[must_use]
pub fn panic_message(panic: &(dyn Any + Send)) -> &str {
    panic
        .downcast_ref::<String>()
        .map(String::as_str)
        .or_else(|| panic.downcast_ref::<&str>().copied())
        .unwrap_or("no message")
}

//! The start and the end of threads.

use super::AbortOnPanic;
use crate::step_timer::TICK;
use crate::threads::{self, Baton};
use crate::world;
use libc::{EDEADLK, c_int, c_void, pthread_key_t, pthread_t};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::sync::{Arc, LazyLock};
use std::thread;

/// The number of times that glibc goes through the destructors of a thread's keys.
const DESTRUCTOR_ROUNDS: u32 = 4;

/// `pthread_exit` unwinds through it.
type Routine = unsafe extern "C-unwind" fn(*mut c_void) -> *mut c_void;

struct Start {
    baton: Arc<Baton>,
    routine: Routine,
    argument: *mut c_void,
}

unsafe extern "C-unwind" fn start_thread(start: *mut c_void) -> *mut c_void {
    let (routine, argument) = {
        // SAFETY: `pthread_create` has made this box for this thread alone.
        let Start { baton, routine, argument } = *unsafe { Box::from_raw(start.cast()) };
        let no_panic = AbortOnPanic;
        threads::begin(baton);
        std::mem::forget(no_panic);
        (routine, argument)
    };
    // SAFETY: The contract of `pthread_create`.
    unsafe { routine(argument) }
}

replace!(
    fn pthread_create(
        id: *mut pthread_t,
        options: *const c_void,
        routine: Routine,
        argument: *mut c_void,
    ) -> Option<c_int> {
        world::try_with(|world| {
            let baton = Baton::new();
            let start =
                Box::into_raw(Box::new(Start { baton: Arc::clone(&baton), routine, argument }));
            // SAFETY: The contract, and `start_thread` takes the box. The world is out of the thread, so this calls the
            // real function.
            let error = unsafe { pthread_create(id, options, start_thread, start.cast()) };
            if error == 0 {
                // SAFETY: A call without an error has written `id`.
                baton.set_thread(unsafe { id.read() });
                world.threads.add(baton, world.net.now());
            } else {
                // SAFETY: No thread has taken the box.
                drop(unsafe { Box::from_raw(start) });
            }
            error
        })
    }

    fn pthread_join(id: pthread_t, result: *mut c_void) -> Option<c_int> {
        while world::try_with(|world| world.threads.contains(id))? && threads::run_next() {}
        // After a refusal, the thread may never end. `std` then panics.
        if world::with(|world| world.is_refused) { Some(EDEADLK) } else { None }
    }
);

struct LastAction {
    rounds_left: u32,
    action: Box<dyn FnOnce()>,
}

static LAST_ACTION: LazyLock<pthread_key_t> = LazyLock::new(|| {
    let mut key = 0;
    // SAFETY: `key` can be written, and the destructor takes the values that `store` gives the key.
    let error = unsafe { libc::pthread_key_create(&raw mut key, Some(run_last_action)) };
    assert_eq!(error, 0, "the process has room for another key");
    key
});

/// Calls `action` when the present thread ends, after the destructors of its thread-locals. A thread can have one action.
pub(crate) fn at_thread_end(action: impl FnOnce() + 'static) {
    store(Box::new(LastAction { rounds_left: DESTRUCTOR_ROUNDS, action: Box::new(action) }));
}

fn store(last: Box<LastAction>) {
    // SAFETY: The key exists for the life of the process.
    let error = unsafe { libc::pthread_setspecific(*LAST_ACTION, Box::into_raw(last).cast()) };
    assert_eq!(error, 0, "the thread has room for another value");
}

/// Rust's thread-locals are destroyed before all keys. To come after the other keys, too, this waits for the last round.
unsafe extern "C" fn run_last_action(value: *mut c_void) {
    // SAFETY: `store` has made this box, and glibc has cleared the key.
    let mut last = unsafe { Box::from_raw(value.cast::<LastAction>()) };
    last.rounds_left -= 1;
    if last.rounds_left > 0 { store(last) } else { (last.action)() }
}

/// Waits until the borrowing work of a thread has ended, also if the waiting thread panics.
struct Borrowed(Receiver<thread::Result<()>>);

impl Drop for Borrowed {
    fn drop(&mut self) {
        // The thread sends its result and drops the sender after the work has ended, and not before.
        _ = self.0.recv();
    }
}

/// Calls `work` and then `afterwards` in a new thread, and returns as soon as `work` has ended. A scoped thread would also
/// be waited for during `afterwards`, which may never return. Calls `each_tick` while it waits.
pub(crate) fn lend_to_new_thread<'w>(
    builder: thread::Builder,
    work: impl FnOnce() + Send + 'w,
    afterwards: impl FnOnce() + Send + 'static,
    mut each_tick: impl FnMut(),
) -> thread::Result<()> {
    let work: Box<dyn FnOnce() + Send + 'w> = Box::new(work);
    // SAFETY: This function neither returns nor unwinds before `work` has been called or dropped: `Borrowed` waits for it.
    let work = unsafe {
        std::mem::transmute::<Box<dyn FnOnce() + Send + 'w>, Box<dyn FnOnce() + Send>>(work)
    };
    let (sender, receiver) = channel();
    let borrowed = Borrowed(receiver);
    let body = move || {
        _ = sender.send(catch_unwind(AssertUnwindSafe(work)));
        drop(sender);
        afterwards();
    };
    builder.spawn(body).expect("a thread starts");
    loop {
        match borrowed.0.recv_timeout(TICK) {
            Ok(result) => return result,
            Err(RecvTimeoutError::Timeout) => each_tick(),
            Err(RecvTimeoutError::Disconnected) => unreachable!("the thread sends its result"),
        }
    }
}

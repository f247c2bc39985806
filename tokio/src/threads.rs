//! The threads of a program, such as those of `spawn_blocking`. Each runs alone, from its start to its end, at a moment when
//! the runtime looks for events or waits for it.

use crate::node::NodeAssertions;
use crate::world::{self, WaitingThread, World};
use interregnum_assertions::Connection;
use std::cell::RefCell;
use std::sync::{Arc, Condvar, Mutex, PoisonError};

pub(crate) const STAYS: &str =
    "has a thread that waits. Threads run one at a time, each to its end: use a task instead";

thread_local! {
    static OWN: RefCell<Option<Arc<Baton>>> = const { RefCell::new(None) };
}

/// Passes the world to a thread and back. A channel would set up the thread's handle before `std` does.
#[derive(Default)]
pub(crate) struct Baton {
    there: Slot,
    back: Slot,
}

#[derive(Default)]
struct Slot(Mutex<Option<Box<World>>>, Condvar);

impl Slot {
    fn put(&self, world: Option<Box<World>>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = world;
        self.1.notify_one();
    }

    fn take(&self) -> Box<World> {
        let mut slot = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        loop {
            match slot.take() {
                Some(world) => return world,
                None => slot = self.1.wait(slot).unwrap_or_else(PoisonError::into_inner),
            }
        }
    }
}

impl Baton {
    pub(crate) fn starter(self: Arc<Self>) -> WaitingThread {
        Box::new(move |world| {
            self.there.put(Some(world));
            self.back.take()
        })
    }

    /// Waits for this thread's turn, and runs it.
    pub(crate) fn run<T>(self: Arc<Self>, routine: impl FnOnce() -> T) -> T {
        OWN.set(Some(Arc::clone(&self)));
        let _assertions = Connection::to(&NodeAssertions);
        world::replace(Some(self.there.take()));
        let result = tracing::dispatcher::with_default(crate::logs::dispatch(), routine);
        self.back.put(world::replace(None));
        result
    }
}

pub(crate) fn is_helper() -> bool {
    OWN.with_borrow(Option::is_some)
}

/// Runs the threads that wait for their turn. Returns true if there were any.
pub(crate) fn run_waiting() -> bool {
    let mut has_run = false;
    while let Some((_, thread)) =
        world::try_with(|world| world.threads.pop_front().filter(|_| !world.is_refused())).flatten()
    {
        world::replace(world::replace(None).map(thread));
        has_run = true;
    }
    has_run
}

/// Fails the run. A thread of the program cannot be ended, so it then stays here for good.
pub(crate) fn refuse_wait(what: &str) {
    world::try_with(|world| world.refuse(what));
    if let Some(baton) = OWN.take() {
        baton.back.put(world::replace(None));
        baton.there.take();
    }
}

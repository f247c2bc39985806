//! The threads of a program, such as those of `spawn_blocking`. Each runs alone and to its end, at a moment when the runtime
//! looks for events or waits for it. A job of `spawn_blocking` first lets some simulated time pass.

use crate::c_library::direct_calls;
use crate::c_library::processes::end_with;
use crate::c_library::threads::at_thread_end;
use crate::lasting::Lasting;
use crate::node::NodeAssertions;
use crate::run::{self, Cleanup, Run};
use crate::world::{self, Failure, World};
use crate::{panics, spans};
use interregnum_assertions::Connection;
use interregnum_core::{LocalTime, Span};
use std::collections::VecDeque;
use std::sync::{Arc, Condvar, Mutex, OnceLock, PoisonError};

const HELPER_WAITS: &str =
    "has a thread that waits. Threads run one at a time, each to its end: use a task instead";
const RUNTIME_WAITS: &str = "blocks its runtime while it waits for a task, or for a thread that the node \
    has not started, such as one of a global pool. Use `.await`, or `spawn_blocking`";

/// After this number of failed look-ups, the next job takes the longest time. Each call of `lookup_host` starts a real thread,
/// so a loop without a pause would otherwise start thousands of them for each second of a partition.
const FAST_FAILED_LOOK_UPS: u32 = 100;
const MAX_JOB_TIME: Span = Span::millis(256);

thread_local! {
    static OWN: Lasting<Arc<Baton>> = const { Lasting::new() };
}

/// The threads that wait for their turn, in the order of their times.
#[derive(Default)]
pub(crate) struct Threads(VecDeque<(LocalTime, Arc<Baton>)>);

impl Threads {
    pub(crate) fn add(&mut self, baton: Arc<Baton>, due: LocalTime) {
        let place = self.0.partition_point(|(other, _)| *other <= due);
        self.0.insert(place, (due, baton));
    }

    pub(crate) fn contains(&self, thread: libc::pthread_t) -> bool {
        self.0.iter().any(|(_, baton)| baton.thread.get() == Some(&thread))
    }

    pub(crate) fn next_due(&self) -> Option<LocalTime> {
        self.0.front().map(|(due, _)| *due)
    }
}

/// Passes the world to a thread and back. A channel would set up the thread's handle before `std` does.
pub(crate) struct Baton {
    thread: OnceLock<libc::pthread_t>,
    run: Option<Arc<Run>>,
    there: Slot,
    back: Slot,
}

#[derive(Default)]
struct Slot(Mutex<Option<Box<World>>>, Condvar);

impl Slot {
    /// Moves the world of the present thread into the slot.
    fn give_world(&self) {
        let world = world::replace(None);
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = world;
        self.1.notify_one();
    }

    /// Waits for a world, and puts it into the present thread.
    fn take_world(&self) {
        let mut slot = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        while slot.is_none() {
            slot = self.1.wait(slot).unwrap_or_else(PoisonError::into_inner);
        }
        let world = slot.take();
        drop(slot);
        world::replace(world);
    }
}

impl Baton {
    pub(crate) fn new() -> Arc<Self> {
        Arc::new(Self {
            thread: OnceLock::new(),
            run: run::current(),
            there: Slot::default(),
            back: Slot::default(),
        })
    }

    pub(crate) fn set_thread(&self, thread: libc::pthread_t) {
        _ = self.thread.set(thread);
    }
}

/// Waits for the first turn of a new thread. The thread keeps the world until the destructors of its thread-locals have run.
pub(crate) fn begin(baton: Arc<Baton>) {
    OWN.with(|own| own.replace(Some(Arc::clone(&baton))));
    run::replace(baton.run.clone());
    let last_baton = Arc::clone(&baton);
    at_thread_end(move || {
        world::try_with(panics::end_thread);
        direct_calls::divert(false);
        OWN.with(|own| own.replace(None));
        run::replace(None);
        last_baton.back.give_world();
    });
    direct_calls::watch_thread();
    direct_calls::divert(true);
    baton.there.take_world();
    std::mem::forget(Connection::to(&NodeAssertions));
    spans::subscribe_thread();
}

pub(crate) fn is_helper() -> bool {
    OWN.with(Lasting::get).is_some()
}

/// Lets the time of a blocking job pass before the job runs. So its effects come late, and jobs overtake each other.
pub(crate) fn delay_job() {
    let Some(baton) = OWN.with(Lasting::get) else { return };
    let is_delayed = world::try_with(|world| {
        if !world.is_over {
            let due = world.net.now().after(draw_job_time(world));
            world.threads.add(Arc::clone(&baton), due);
        }
        !world.is_over
    });
    if is_delayed == Some(true) {
        baton.back.give_world();
        baton.there.take_world();
    }
}

/// Lets the time of a job pass before a thread of tokio's pool takes the job. Without a span, tokio reports no later moment.
#[cfg(tokio_unstable)]
pub(crate) fn delay_job_without_span() {
    if !is_helper() {
        return;
    }
    let Ok(runtime) = tokio::runtime::Handle::try_current() else { return };
    let job_count = runtime.metrics().blocking_queue_depth();
    if world::try_with(|world| job_count > world.queued_job_spans) != Some(true) {
        return;
    }
    if job_count > 1 {
        world::with(|world| world.run.notes().insert(crate::notes::Note::JobsInOrder));
    }
    delay_job();
}

/// Most jobs are short. Long ones are rare enough that a program with many jobs still meets its bounds on liveness.
fn draw_job_time(world: &mut World) -> Span {
    if world.preview.is_cut_off && world.recent_failed_look_ups >= FAST_FAILED_LOOK_UPS {
        world.recent_failed_look_ups = 0;
        return MAX_JOB_TIME;
    }
    if !world.rng.word().is_multiple_of(16) {
        return world.rng.between(Span::micros(10), Span::micros(200));
    }
    let doublings = world.rng.word() % if world.has_slow_jobs { 10 } else { 5 };
    let least = Span::micros(250 << doublings);
    world.rng.between(least, least.times(2))
}

/// Runs the threads whose time has come. Returns true if there were any.
pub(crate) fn run_due() -> bool {
    let is_due =
        |world: &mut World| world.threads.next_due().is_some_and(|due| due <= world.net.now());
    let mut has_run = false;
    while world::try_with(is_due) == Some(true) && run_next() {
        has_run = true;
    }
    has_run
}

/// Runs the next thread, even before its time, because the present one cannot go on. Returns false if there is none.
pub(crate) fn run_next() -> bool {
    let next = world::try_with(|world| {
        if world.is_refused {
            return None;
        }
        let (_, baton) = world.threads.0.pop_front()?;
        // The present thread may yet catch its panic.
        Some((baton, std::mem::take(&mut world.panics)))
    });
    let Some((baton, own_panics)) = next.flatten() else { return false };
    baton.there.give_world();
    baton.back.take_world();
    world::with(|world| world.panics = own_panics);
    true
}

/// Fails the run, because the present thread waits for something that never comes. Returns true if the thread must not
/// go on, even by pretending that the wait has ended.
pub(crate) fn refuse_wait() -> bool {
    let is_helper = is_helper();
    world::with(|world| {
        world.refuse(if is_helper { HELPER_WAITS } else { RUNTIME_WAITS });
        world.count_poll() || is_helper || world.is_over
    })
}

/// Handles a call that cannot return, after the run has failed. A thread of the program stays here for good, and so does
/// the thread of a run that is over. During a run, only the end of the process helps.
pub(crate) fn never_return() -> ! {
    let run = run::current();
    if let Some(baton) = OWN.with(Lasting::get) {
        baton.back.give_world();
    } else if let Some(world) = world::replace(None) {
        if !world.is_over {
            let what = world.failure.as_ref().map_or("cannot go on", Failure::description);
            let replay = run.as_ref().map_or("", |run| &run.replay);
            end_with(format_args!("{} {what}", world.net.hosts.own), replay);
        }
        std::mem::forget(world);
        if let Some(run) = &run {
            run.end_cleanup(Cleanup::Abandoned);
        }
    }
    loop {
        std::thread::sleep(std::time::Duration::MAX);
    }
}

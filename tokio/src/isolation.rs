//! Gives each run a new thread, because `HashMap` and `rand` keep their seeds in the thread. The old one watches it.

use crate::net::packet::{Content, Packet};
use crate::world::{self, Failure};
use interregnum_core::{Life, NodeId};
use interregnum_sim::cluster::OperatingSystem;
use interregnum_sim::run::panics::with_silent_panics;
use std::io::Write as _;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::sync::{Arc, Once};
use std::time::Duration;
use std::{env, panic, thread};

/// That of a main thread. Futures are large without optimisation.
const STACK_BYTES: usize = 8 << 20;
const DEFAULT_STEP_SECONDS: u64 = 30;

thread_local! {
    /// The number of steps times 256. During a step, the lowest byte is the number of its node plus 1.
    static PROGRESS: Arc<AtomicU64> = Arc::default();
}

/// Ends a step when it is dropped.
pub(crate) struct WatchedStep;

pub(crate) fn begin_step(node: NodeId) -> WatchedStep {
    PROGRESS.with(|count| count.store(count.load(Relaxed) + 1 + u64::from(node.0), Relaxed));
    WatchedStep
}

impl Drop for WatchedStep {
    fn drop(&mut self) {
        PROGRESS.with(|count| count.store((count.load(Relaxed) | 255) + 1, Relaxed));
    }
}

#[derive(Debug)]
pub(crate) struct Linux {
    test: String,
    rehearsal: Once,
}

impl Linux {
    pub(crate) fn new() -> Self {
        Self { test: thread::current().name().unwrap_or("main").to_owned(), rehearsal: Once::new() }
    }

    fn in_new_thread(&self, seed: u64, run: impl FnOnce() + Send) {
        let (sender, receiver) = channel();
        let work = move || {
            sender.send(PROGRESS.with(Arc::clone)).expect("the old thread waits");
            world::RUN_SEED.set(Some(seed));
            tracing::dispatcher::with_default(crate::logs::dispatch(), run);
        };
        thread::scope(|scope| {
            let new = thread::Builder::new()
                .stack_size(STACK_BYTES)
                .spawn_scoped(scope, work)
                .expect("a thread starts");
            let (progress, mut last, mut seconds) = (receiver.recv().unwrap_or_default(), 0, 0);
            while matches!(
                receiver.recv_timeout(Duration::from_secs(1)),
                Err(RecvTimeoutError::Timeout)
            ) {
                let is_stuck =
                    std::mem::replace(&mut last, progress.load(Relaxed)) == last && last % 256 > 0;
                seconds = if is_stuck { seconds + 1 } else { 0 };
                let limit =
                    env::var("INTERREGNUM_STEP_SECONDS").ok().and_then(|text| text.parse().ok());
                if is_stuck && seconds >= limit.unwrap_or(DEFAULT_STEP_SECONDS) {
                    self.give_up(seed, last % 256 - 1, seconds);
                }
            }
            new.join().unwrap_or_else(|panic| panic::resume_unwind(panic));
        });
    }

    /// Nothing but the end of the process stops a thread.
    fn give_up(&self, seed: u64, node: u64, seconds: u64) -> ! {
        let text = format!(
            "error: a task of n{node} has not yielded for {seconds} s of real time. It loops without `.await`, or blocks on a \
             lock or a channel of `std` that only another task can release. INTERREGNUM_STEP_SECONDS sets this limit. To repeat it:\n\
             INTERREGNUM_SEED={seed:#x} cargo test {}\n",
            self.test
        );
        let _ = std::io::stderr().write_all(text.as_bytes());
        std::process::exit(101)
    }
}

impl OperatingSystem<Packet> for Linux {
    fn exit_notice(&self, life: Life) -> Packet {
        Packet(Content::Exited(life))
    }

    fn refusal(&self, packet: &Packet) -> Option<Packet> {
        packet.0.refusal().map(Packet)
    }

    fn isolate(&self, seed: u64, rehearse: &(dyn Fn() + Sync), run: &mut (dyn FnMut() + Send)) {
        static HOOK: Once = Once::new();
        HOOK.call_once(watch_panics);
        // A `static` that builds a `HashMap` at its first use changes the order of all later ones in that run.
        // Its own order must not depend on the seed that happens to come first.
        let rehearse = || {
            world::RUN_SEED.set(Some(0));
            rehearse();
        };
        self.rehearsal.call_once_force(|_| self.in_new_thread(seed, rehearse));
        self.in_new_thread(seed, run);
    }
}

/// Notes panics in the world, because tokio catches those of tasks. Its own `unhandled_panic` aborts the process if the
/// destructors of the other tasks wake tasks.
fn watch_panics() {
    // The simulator's hook must not come in front of this one.
    with_silent_panics(|| ());
    let (previous, wants_backtrace) =
        (panic::take_hook(), env::var("RUST_BACKTRACE").is_ok_and(|it| it != "0"));
    panic::set_hook(Box::new(move |info| {
        let in_node = world::try_with(|world| {
            if world.failure.is_none() && !world.is_over {
                let place =
                    info.location().map(|place| format!(", at {place}")).unwrap_or_default();
                world.fail(Failure::Panic(
                    info.payload_as_str().unwrap_or("no message").to_owned() + &place,
                ));
                wants_backtrace.then(|| previous(info));
            }
        });
        in_node.unwrap_or_else(|| previous(info));
    }));
}

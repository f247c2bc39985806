//! Frees the memory of a run's lives. A process that is killed runs no destructors, so they run only after the run has its
//! outcome. Nothing that they do counts, and one that cannot end costs only memory.

use crate::c_library::direct_calls;
use crate::c_library::threads::at_thread_end;
use crate::run::{self, Cleanup};
use crate::threads;
use crate::world::{self, World};
use std::cell::RefCell;
use std::mem;
use std::panic::{AssertUnwindSafe, catch_unwind};
use tokio::runtime::LocalRuntime;

thread_local! {
    static ENDED_LIVES: RefCell<Vec<EndedLife>> = const { RefCell::new(Vec::new()) };
}

struct EndedLife {
    runtime: Option<LocalRuntime>,
    world: Box<World>,
}

pub(crate) fn keep_until_end_of_run(runtime: Option<LocalRuntime>, world: Box<World>) {
    ENDED_LIVES.with_borrow_mut(|lives| lives.push(EndedLife { runtime, world }));
}

/// Runs the destructors of each life in its own world, and ends the thread of the run. Without `runs_destructors`, the
/// memory of the lives is leaked instead.
pub(crate) fn end_run(runs_destructors: bool) {
    direct_calls::divert(true);
    for EndedLife { runtime, mut world } in ENDED_LIVES.take() {
        world.is_over = true;
        // After a refusal, a thread that stays may hold any lock.
        let may_drop = runs_destructors && !world.is_refused;
        world.failure = None;
        world.step = world::Step::default();
        if !may_drop {
            // A failed join may have freed the data of a thread, so that thread must never run.
            world.threads = threads::Threads::default();
        }
        // Destructors take locks, and other runs wait for the holders of locks only during steps.
        world.run.end_step();
        world.run.begin_step(world.net.hosts.own);
        drop(world::replace(Some(world)));
        if may_drop {
            _ = catch_unwind(AssertUnwindSafe(|| drop_life(runtime)));
        } else {
            mem::forget((runtime, world::with(|world| world.shown.take())));
        }
    }
    // The last world stays in the thread for the destructors of the programs' thread-locals.
    at_thread_end(|| {
        direct_calls::divert(false);
        drop(world::replace(None));
        if let Some(run) = run::replace(None) {
            run.end_cleanup(Cleanup::Complete);
        }
    });
}

fn drop_life(runtime: Option<LocalRuntime>) {
    if let Some(runtime) = runtime {
        runtime.shutdown_background();
    }
    while threads::run_next() {}
    // Other destructors may still have shown something.
    drop(world::with(|world| world.shown.take()));
}

//! Gives each run a new thread, because `HashMap` and `rand` keep their seeds in the thread. The old one watches it.

use crate::c_library::direct_calls;
use crate::c_library::processes::end_with;
use crate::c_library::signals::watch_fatal_signals;
use crate::c_library::threads::lend_to_new_thread;
use crate::packet::{Content, Packet};
use crate::run::{self, Cleanup, Purpose, Run};
use crate::step_timer::{StepTimer, TICK};
use crate::{cleanup, log_records, panics, spans, world};
use interregnum_core::Life;
use interregnum_net::{Computers, Message, PrintedRun, step_seconds};
use interregnum_sim::cluster::property_time::PropertyTime;
use interregnum_sim::cluster::{Kernels, OperatingSystem, WireSize};
use interregnum_sim::scenario::SocketFault;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Once};
use std::{env, panic, thread};

/// That of a main thread. Futures are large without optimisation.
const STACK_BYTES: usize = 8 << 20;

#[derive(Debug)]
pub(crate) struct Linux {
    test: String,
    /// It comes before the rehearsal of the first seed.
    rehearsal_of_seed_0: Once,
    rehearsal: Once,
    printed_run: PrintedRun,
    /// False once a destructor could not end. Each such destructor costs a thread, so later runs leak their memory instead.
    runs_destructors: AtomicBool,
}

impl Linux {
    pub(crate) fn new() -> Self {
        Self {
            test: thread::current().name().unwrap_or("main").to_owned(),
            rehearsal_of_seed_0: Once::new(),
            rehearsal: Once::new(),
            printed_run: PrintedRun::of_present_test(),
            runs_destructors: AtomicBool::new(true),
        }
    }

    fn in_new_thread(&self, seed: u64, purpose: Purpose, work: impl FnOnce() + Send) {
        static HANDLERS: Once = Once::new();
        HANDLERS.call_once(|| {
            panics::install_hook();
            watch_fatal_signals();
            log_records::enable();
        });
        let run = Run::new(self.replay_lines(seed), purpose);
        let own_run = Arc::clone(&run);
        let work = move || {
            run::replace(Some(own_run));
            // The order of a `HashMap` in a `static` must not depend on the seed that happens to come first.
            world::RUN_SEED.set(Some(if purpose == Purpose::Rehearsal { 0 } else { seed }));
            spans::subscribe_thread();
            PropertyTime::enable();
            direct_calls::watch_thread();
            PrintedRun::mark_thread(purpose == Purpose::Logs);
            work();
        };
        let runs_destructors = self.runs_destructors.load(Ordering::Relaxed);
        let clean_up = move || cleanup::end_run(runs_destructors);
        let builder = thread::Builder::new().stack_size(STACK_BYTES);
        let result = lend_to_new_thread(builder, work, clean_up, watch_steps(&run));
        if wait_for_cleanup(&run) == Cleanup::Abandoned {
            self.runs_destructors.store(false, Ordering::Relaxed);
        }
        if let Err(panic) = result {
            panic::resume_unwind(panic);
        }
    }

    fn replay_lines(&self, seed: u64) -> String {
        let mut variables = format!("INTERREGNUM_SEED={seed:#x}");
        for name in ["INTERREGNUM_BUG", "INTERREGNUM_SCENARIO"] {
            if let Ok(value) = env::var(name) {
                variables += &format!(" {name}='{}'", value.replace('\'', r"'\''"));
            }
        }
        let test = &self.test;
        format!(
            "The test `{test}` was running seed {seed:#x}. To repeat it:\n{variables} cargo test {test}\n"
        )
    }
}

/// Returns a function to call at each tick. It ends the process if a step takes too long, because nothing else stops a thread.
fn watch_steps(run: &Run) -> impl FnMut() {
    let mut timer = StepTimer::new(run);
    move || {
        if let Some(step) = timer.tick()
            && let Some(node) = step.node()
        {
            let seconds = step_seconds();
            let error = format!(
                "a task of {node} has not yielded for {seconds} s of real time. It loops without `.await`, or it waits \
                 for a lock that another task holds, or for a lock or condition in a `static`, which all nodes and runs \
                 share. INTERREGNUM_STEP_SECONDS sets this limit."
            );
            end_with(format_args!("{error}"), &run.replay);
        }
    }
}

/// Waits for the destructors of a run. Those of each life have the limit of a step.
fn wait_for_cleanup(run: &Run) -> Cleanup {
    let mut timer = StepTimer::new(run);
    loop {
        if let Some(result) = run.wait_for_cleanup(TICK) {
            return result;
        }
        if timer.tick().is_some() {
            run.end_cleanup(Cleanup::Abandoned);
        }
    }
}

impl OperatingSystem<Packet> for Linux {
    fn exit_notice(&self, _: Life) -> Packet {
        Packet(Content::Linux(Message::Exited))
    }

    fn is_packet(&self, packet: &Packet) -> bool {
        matches!(packet.0, Content::Linux(_))
    }

    fn wire_size(&self, packet: &Packet) -> Option<WireSize> {
        let Content::Linux(message) = &packet.0 else { return None };
        message.wire_size()
    }

    fn kernels(&self) -> Option<&dyn Kernels<Packet>> {
        Some(&Computers)
    }

    fn refusal(&self, packet: &Packet) -> Option<Packet> {
        let Content::Linux(message) = &packet.0 else { return None };
        Some(Packet(Content::Linux(message.refusal()?)))
    }

    fn socket_faults(&self) -> &'static [SocketFault] {
        SocketFault::ALL
    }

    fn set_shared_values(&self, seed: u64, rehearse: &(dyn Fn() + Sync)) {
        self.rehearsal_of_seed_0.call_once_force(|_| {
            if seed == 0 {
                self.rehearsal.call_once(|| ());
            }
            let work = || self.in_new_thread(seed, Purpose::Rehearsal, rehearse);
            let attempt = || panic::catch_unwind(panic::AssertUnwindSafe(work));
            // Seed 0 must not end a test that has only other seeds. But a refusal that does not repeat has come from the
            // code that sets a `static`, which no later run would meet.
            if let Err(refusal) = attempt()
                && attempt().is_ok()
            {
                panic::resume_unwind(refusal);
            }
        });
    }

    fn isolate(&self, seed: u64, rehearse: &(dyn Fn() + Sync), run: &mut (dyn FnMut() + Send)) {
        // A `static` that builds a `HashMap` at its first use changes the order of all later ones in that run.
        self.rehearsal.call_once_force(|_| self.in_new_thread(seed, Purpose::Rehearsal, rehearse));
        if self.printed_run.claim(seed) {
            if !log_records::install_logger() {
                eprintln!(
                    "The process has its own logger, which gets the records of the crate `log`."
                );
            }
            self.in_new_thread(seed, Purpose::Logs, rehearse);
        }
        self.in_new_thread(seed, Purpose::Outcome, run);
    }
}

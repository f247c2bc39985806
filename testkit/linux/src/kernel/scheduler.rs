//! Lets threads take turns. A turn runs a thread to its next call, or makes one attempt at that call.

use super::breakpoints::Turn;
use super::call::{Call, Channel, OnSignal, Outcome, Stop};
use super::files::Question;
use super::rests::CallSide;
use super::tasks::Tid;
use super::time::Alarm;
use super::{Kernel, Output, dispatch};
use crate::tracer::{Event, Lost, TICKS_PER_SECOND};
use interregnum_core::{Activity, DiskError, LocalTime, Span};
use interregnum_net::earlier;
use interregnum_sim::cluster::rng::SeededRng;
use nix::errno::Errno;
use std::collections::BTreeSet;
use syscalls::Sysno;

/// The seed chooses one of these. A thread that can go on must give way after one in so many turns.
const TURNS_PER_SWITCH: [u64; 3] = [4, 16, 64];
/// A call takes this time, and once more for each thousand calls since all threads last waited or a program last loaded
/// something. So a program that polls without a pause needs few calls for a whole run.
const CALL_TIME: Span = Span::micros(1);
const CALLS_PER_SLOWDOWN: u64 = 1000;
/// A thread that yields or spins waits for this time, and once more for each time since it last waited or a program last loaded
/// something.
const BACK_OFF: Span = Span::micros(10);
const MAX_BACK_OFF: Span = Span::millis(10);

/// Returns the error that a fault of the disk gives a call.
type AskDisk<'a> = &'a mut dyn FnMut(&Question) -> Option<DiskError>;

pub(super) struct Scheduler {
    /// The threads that can take a turn. If the one with the last turn can go on, it is at the end.
    runnable: Vec<Tid>,
    previous: Option<Tid>,
    waiters: BTreeSet<(Channel, Tid)>,
    turns_per_switch: u64,
    /// The number of calls since all threads last waited, or since [`Kernel::note_loading`].
    busy_calls: u64,
    max_busy_seconds: u64,
    /// The real processor time that is left until all threads must wait.
    ticks: u64,
}

impl Scheduler {
    pub(super) fn new(rng: &mut SeededRng) -> Self {
        let max_busy_seconds = interregnum_net::step_seconds();
        Self {
            runnable: Vec::new(),
            previous: None,
            waiters: BTreeSet::new(),
            turns_per_switch: rng.choose(&TURNS_PER_SWITCH).copied().unwrap_or(1),
            busy_calls: 0,
            max_busy_seconds,
            ticks: max_busy_seconds.saturating_mul(TICKS_PER_SECOND),
        }
    }

    fn end_busy_period(&mut self) {
        self.busy_calls = 0;
        self.ticks = self.max_busy_seconds.saturating_mul(TICKS_PER_SECOND);
    }

    fn choose(&mut self, rng: &mut SeededRng) -> Option<Tid> {
        let last = self.runnable.len().checked_sub(1)?;
        let mut index = last;
        if last > 0
            && (self.previous != Some(self.runnable[last])
                || rng.word().is_multiple_of(self.turns_per_switch))
        {
            index = rng.index(last + 1)?;
        }
        self.previous = Some(self.runnable.swap_remove(index));
        self.previous
    }
}

impl Kernel {
    /// Handles the timers that are due, also those of the network, and runs the threads until all of them wait or their time is up.
    pub(crate) fn run(&mut self, ask_disk: AskDisk<'_>) {
        self.ring_network_timers();
        loop {
            self.follow_network();
            self.ring_alarms();
            self.write_back_if_due();
            if self.is_over || self.time.is_used_up() {
                return;
            }
            let previous = self.scheduler.previous;
            let Some(thread) = self.scheduler.choose(&mut self.rng) else { return };
            if self.launch.follows_threads && previous != Some(thread) {
                let number = thread.0.unsigned_abs().into();
                self.outputs.push(Output::Activity(Activity::RunsThread(number)));
            }
            let process = self.thread(thread).process;
            self.thread_mut(thread).is_runnable = false;
            let busy_before = self.time.busy();
            if let Err(Lost(what)) = self.take_turn(thread, ask_disk) {
                self.refuse(process, &what);
            }
            if let Some(thread) = self.threads.get_mut(&thread) {
                thread.busy_time = thread.busy_time + (self.time.busy() - busy_before);
            }
            if self.scheduler.runnable.is_empty() {
                self.scheduler.end_busy_period();
            }
        }
    }

    /// Does the work that goes on while all processes are stopped. Threads that it wakes get their turn in the next [`Self::run`].
    pub(crate) fn run_network(&mut self) {
        self.ring_network_timers();
        self.follow_network();
    }

    fn ring_network_timers(&mut self) {
        if self.net.next_timer().is_some_and(|at| at <= self.net.now()) {
            self.net.on_timer();
        }
    }

    /// Returns the time at which [`Self::run`] must be called at the latest.
    pub(crate) fn next_timer(&self) -> Option<LocalTime> {
        let mut own = earlier(self.time.next_alarm(), self.files.write_back_at);
        if !self.scheduler.runnable.is_empty() {
            own = Some(self.now());
        }
        earlier(own, self.net.next_timer())
    }

    /// Returns the thread whose call is being handled.
    pub(super) const fn running_thread(&self) -> Option<Tid> {
        self.scheduler.previous
    }

    fn follow_network(&mut self) {
        self.answer_name_queries();
        self.exchange_with_network();
        while self.net.hasten_own_segment() {
            self.exchange_with_network();
        }
    }

    fn exchange_with_network(&mut self) {
        self.take_network_events();
        if self.net.has_output() {
            self.outputs.extend(self.net.take_activities().map(Output::Activity));
            self.outputs
                .extend(self.net.take_packets().map(|(to, packet)| Output::Packet(to, packet)));
            self.outputs.extend(self.net.take_notes().map(Output::Note));
        }
    }

    fn take_turn(&mut self, thread: Tid, ask_disk: AskDisk<'_>) -> Result<(), Lost> {
        // `SIGCONT` wakes all threads of a stopped process. Linux finishes a write to a file before it stops the writer.
        if self.process(self.thread(thread).process).is_stopped && !self.is_within_write(thread) {
            return Ok(());
        }
        match self.thread_mut(thread).call.take() {
            Some(call) => self.attempt(call, ask_disk),
            None => self.run_program(thread),
        }
    }

    fn run_program(&mut self, id: Tid) -> Result<(), Lost> {
        if self.may_rest_at_any_call() {
            self.thread_mut(id).tracee.stop_at_each_call()?;
        }
        if !self.deliver_signals(id)? {
            return Ok(());
        }
        self.lend_clocks();
        let first_ticks = self.scheduler.ticks;
        let mut ticks = first_ticks;
        let turn = self.run_past_breakpoints(id, &mut ticks)?;
        self.scheduler.ticks = ticks;
        self.take_clocks_back();
        let event = match turn {
            Turn::Event(event) => event,
            Turn::WaitsUntil(end) => {
                self.set_alarm(Alarm::Thread(id), Some(end));
                return Ok(());
            }
        };
        match event {
            Event::Call { number, arguments } => {
                self.begin_call(id, number, arguments);
                return Ok(());
            }
            Event::Fault(info) => self.deliver_fault(id, &info)?,
            Event::ReadsTimeStamp(instruction) => {
                self.spend_call_time();
                // The processor seems to have 1 GHz.
                let cycles = self.uptime().as_nanos();
                self.thread_mut(id).tracee.finish_time_stamp(instruction, cycles);
            }
            Event::Spins => return self.wait_after_spin(id),
            Event::Computes => {
                let seconds = self.scheduler.max_busy_seconds;
                let place = self.place_of_thread(id);
                // Otherwise earlier turns have used up the time, and this one is no suspect.
                if first_ticks >= seconds.saturating_mul(TICKS_PER_SECOND) / 2 {
                    self.note_endless_loop(id)?;
                }
                return Err(Lost(format!(
                    "has computed for {seconds} s of processor time without a pause, at last in {place}. It may loop without \
                     end. INTERREGNUM_STEP_SECONDS sets this limit"
                )));
            }
        }
        self.wake_thread(id);
        Ok(())
    }

    fn begin_call(&mut self, id: Tid, number: usize, arguments: [usize; 6]) {
        let began_at = self.now();
        self.shortfalls.count_call();
        self.call_count += 1;
        let thread = self.thread_mut(id);
        thread.passes = 0;
        // A program that tries a call from a later Linux can do without it.
        let Some(number) = Sysno::new(number) else {
            thread.tracee.finish_call(Err(Errno::ENOSYS));
            return self.wake_thread(id);
        };
        thread.call = Some(Call {
            number,
            arguments,
            thread: id,
            process: thread.process,
            memory: thread.tracee.memory(),
            began_at,
            has_waited: false,
            moved_bytes: 0,
            deadline: None,
        });
        self.go_on_at_call(id, number, CallSide::Before);
    }

    fn dispatch(&mut self, call: &mut Call, ask_disk: AskDisk<'_>) -> Outcome {
        self.files.faults.answers.clear();
        loop {
            match dispatch::attempt(self, call) {
                Err(Stop::Asks(question)) => {
                    let answer = ask_disk(&question);
                    self.files.faults.answers.push((question, answer));
                }
                outcome => return outcome,
            }
        }
    }

    fn attempt(&mut self, mut call: Call, ask_disk: AskDisk<'_>) -> Result<(), Lost> {
        let id = call.thread;
        let description = self.describe(&call);
        let outcome = self.dispatch(&mut call, ask_disk);
        self.digest.add_word(
            u64::from(id.0.unsigned_abs()) << 32 | u64::from(call.number.id().unsigned_abs()),
        );
        self.list(description, &outcome);
        if dispatch::is_passed_on(&call) {
            // A program that computes may allocate memory all the time. That is no polling, so its calls must not get slower.
            self.time.spend(CALL_TIME);
        } else if !call.has_waited {
            self.spend_call_time();
        } else if !matches!(outcome, Err(Stop::Wait(..))) {
            self.release_object_of(id);
        }
        // A call can kill its own process.
        if !self.threads.contains_key(&id) {
            return Ok(());
        }
        match outcome {
            Ok(value) => self.finish_call(id, Ok(value)),
            Err(Stop::Code(code)) => self.finish_call(id, Err(code)),
            Err(Stop::Wait(channels, on_signal)) => return self.wait(call, channels, on_signal),
            Err(Stop::Unsupported(what)) => return Err(Lost(what)),
            Err(Stop::Asks(_)) => unreachable!("each question has been answered"),
            Err(Stop::Gone) => {}
        }
        self.go_on_at_call(id, call.number, CallSide::After);
        Ok(())
    }

    /// Lets calls be quick again, because a program reads a real file or looks for a new one. It is starting, and not polling.
    /// Erlang hands each such call to another thread, and yields until it has the result.
    pub(super) fn note_loading(&mut self) {
        self.scheduler.busy_calls = 0;
        for thread in self.threads.values_mut() {
            thread.yields = 0;
        }
    }

    fn spend_call_time(&mut self) {
        self.scheduler.busy_calls += 1;
        self.time.spend(CALL_TIME.times(1 + self.scheduler.busy_calls / CALLS_PER_SLOWDOWN));
    }

    fn wait(
        &mut self,
        mut call: Call,
        channels: Vec<Channel>,
        on_signal: OnSignal,
    ) -> Result<(), Lost> {
        let id = call.thread;
        if on_signal != OnSignal::Continues {
            let restarts = self.act_on_signals_without_handlers(id);
            if !self.threads.contains_key(&id) {
                return Ok(());
            }
            if let Some(restarts) = restarts {
                let restarts = match on_signal {
                    OnSignal::MayRestart => restarts,
                    other => other == OnSignal::Restarts,
                };
                return self.interrupt(&call, restarts);
            }
        }
        for channel in &channels {
            self.scheduler.waiters.insert((*channel, id));
        }
        self.set_alarm(Alarm::Thread(id), call.deadline);
        let thread = self.thread_mut(id);
        if call.number != Sysno::sched_yield {
            thread.yields = 0;
        }
        call.has_waited = true;
        thread.call = Some(call);
        thread.channels = channels;
        thread.fails_after_stop = on_signal == OnSignal::FailsAlsoAfterStop;
        // The attempt itself may have woken the thread.
        if thread.is_runnable {
            self.end_wait(id);
        }
        self.report_if_deadlocked(id);
        Ok(())
    }

    fn interrupt(&mut self, call: &Call, restarts: bool) -> Result<(), Lost> {
        self.leave_futex(call.thread);
        self.release_object_of(call.thread);
        let tracee = &mut self.thread_mut(call.thread).tracee;
        if call.moved_bytes > 0 {
            tracee.finish_call(Ok(call.moved_bytes));
        } else if restarts {
            tracee.restart_call();
        } else {
            tracee.finish_call(Err(Errno::EINTR));
        }
        self.deliver_signals(call.thread)?;
        self.wake_thread(call.thread);
        Ok(())
    }

    /// Lets the calls fail that Linux does not take up again after a stop. Call this when the node resumes after a pause.
    pub(crate) fn end_pause(&mut self) {
        for id in Vec::from_iter(self.threads.keys().copied()) {
            self.end_call_after_stop(id);
        }
    }

    pub(super) fn end_call_after_stop(&mut self, id: Tid) {
        let thread = self.thread_mut(id);
        let Some(call) = thread.call.take_if(|call| call.has_waited && thread.fails_after_stop)
        else {
            return;
        };
        self.release_object_of(id);
        self.finish_call(
            id,
            if call.moved_bytes > 0 { Ok(call.moved_bytes) } else { Err(Errno::EINTR) },
        );
        self.wake_thread(id);
    }

    fn wait_after_spin(&mut self, id: Tid) -> Result<(), Lost> {
        if self.threads.len() == 1 && self.time.next_alarm().is_none() {
            let place = self.place_of_thread(id);
            return Err(Lost(format!(
                "repeats the same instructions without end in {place}, and has no other thread that could end the loop"
            )));
        }
        let end = self.back_off(id);
        self.set_alarm(Alarm::Thread(id), Some(end));
        Ok(())
    }

    /// Returns the time until which a thread waits that has nothing to do but does not block.
    pub(super) fn back_off(&mut self, id: Tid) -> LocalTime {
        let thread = self.thread_mut(id);
        thread.yields += 1;
        let time = BACK_OFF.times(thread.yields).min(MAX_BACK_OFF);
        self.now().after(time)
    }

    /// Lets all threads that wait for the channel try again.
    pub(super) fn wake(&mut self, channel: Channel) {
        while let Some(&(found, thread)) = self.scheduler.waiters.range((channel, Tid(0))..).next()
            && found == channel
        {
            self.wake_thread(thread);
        }
    }

    /// Lets a thread take a turn, unless it has ended.
    pub(super) fn wake_thread(&mut self, id: Tid) {
        let Some(thread) = self.threads.get_mut(&id) else { return };
        if !std::mem::replace(&mut thread.is_runnable, true) {
            self.scheduler.runnable.push(id);
        }
        self.end_wait(id);
    }

    fn end_wait(&mut self, id: Tid) {
        for channel in std::mem::take(&mut self.thread_mut(id).channels) {
            self.scheduler.waiters.remove(&(channel, id));
        }
        self.set_alarm(Alarm::Thread(id), None);
    }

    /// Forgets a thread that is about to end.
    pub(super) fn unschedule(&mut self, id: Tid) {
        self.end_wait(id);
        if self.thread(id).is_runnable {
            self.scheduler.runnable.retain(|other| *other != id);
        }
    }
}

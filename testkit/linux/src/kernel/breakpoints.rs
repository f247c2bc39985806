//! Runs a thread past its breakpoints. They mark the points of rests, and the loops that poll for another thread.
//!
//! Only real time can reveal a loop that polls and also counts, because its state never repeats. By then the count depends on
//! the speed of the computer. So the run begins again, and this time the thread gives way at a breakpoint in that loop.

use super::Kernel;
use super::tasks::{Thread, Tid};
use crate::tracer::{Breakpoints, Event, Lost, Mapping, Site, Tracee};
use interregnum_core::{LocalTime, Span};
use interregnum_net::PrintedRun;
use interregnum_sim::run::lessons::{add_lesson, lessons};
use std::cell::{RefCell, RefMut};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// A thread gives way at each breakpoint once it has passed so many without a system call.
const MAX_PASSES: u64 = 16;
/// So many passes take about 20 s of simulated time. The loop may compute instead of polling. It would then be far slower than on
/// Linux, and the program must not be blamed for that.
const MAX_POLLS: u64 = 2_500;

/// The breakpoints of an address space, and their purposes.
#[derive(Clone, Default)]
pub(super) struct Stops {
    breakpoints: Breakpoints,
    /// The rests at points, by their addresses.
    rests: BTreeMap<u64, Rest>,
    polls: BTreeSet<u64>,
}

/// The child of `vfork` shares the breakpoints with its parent, and may outlive it.
pub(super) type SharedStops = Rc<RefCell<Stops>>;

/// The breakpoint stays during a rest, so that the rest goes on after a signal. That is how Go moves a goroutine aside.
#[derive(Clone, Copy)]
struct Rest {
    /// It tells the resting thread or goroutine from others that pass.
    stack_pointer: u64,
    ends_at: LocalTime,
}

/// A loop in which an earlier attempt at this run has hung.
#[derive(Clone)]
pub(super) struct PollingLoop {
    program: String,
    site: Site,
    /// The true time of the hang, and the seed of the life that has hung. Until then, the run must stay the same.
    since: Span,
    seed_of_life: u64,
    was_run_printed: bool,
}

impl PollingLoop {
    /// Returns those of earlier attempts. If these were printed, so is the present one.
    pub(super) fn recall() -> Vec<Self> {
        let loops: Vec<Self> = lessons();
        if loops.iter().any(|it| it.was_run_printed) {
            PrintedRun::mark_thread(true);
        }
        loops
    }
}

pub(super) enum Turn {
    Event(Event),
    WaitsUntil(LocalTime),
}

impl Kernel {
    /// Runs a thread to its next event or rest.
    pub(super) fn run_past_breakpoints(&mut self, id: Tid, ticks: &mut u64) -> Result<Turn, Lost> {
        self.set_due_breakpoints(id);
        let mut stepped_event = None;
        loop {
            let event = match stepped_event.take() {
                Some(event) => event,
                None => self.thread_mut(id).tracee.run(ticks)?,
            };
            let Some(address) = self.take_hit(id, &event)? else { return Ok(Turn::Event(event)) };
            if let Some(end) = self.end_of_rest_at(id, address) {
                return Ok(Turn::WaitsUntil(end));
            }
            if self.remove_if_unused(id, address) {
                continue;
            }
            let (stops, tracee) = self.stops_of(id);
            let is_poll = stops.polls.contains(&address);
            stepped_event = stops.breakpoints.step_over(tracee)?;
            drop(stops);
            let thread = self.thread_mut(id);
            thread.passes += 1;
            if is_poll && thread.passes > MAX_POLLS {
                let place = self.place_of_thread(id);
                return Err(Lost(format!(
                    "does not leave a loop without system calls in {place}, although the other threads can run. If that loop \
                     only computes for long, raise INTERREGNUM_STEP_SECONDS"
                )));
            }
            if thread.passes > MAX_PASSES && stepped_event.is_none() {
                return Ok(Turn::WaitsUntil(self.back_off(id)));
            }
        }
    }

    fn stops_of(&mut self, id: Tid) -> (RefMut<'_, Stops>, &mut Tracee) {
        let thread = self.threads.get_mut(&id).expect("the thread exists");
        (self.processes[&thread.process].stops.borrow_mut(), &mut thread.tracee)
    }

    fn take_hit(&mut self, id: Tid, event: &Event) -> Result<Option<u64>, Lost> {
        let Event::Fault(fault) = event else { return Ok(None) };
        let (mut stops, tracee) = self.stops_of(id);
        stops.breakpoints.take_hit(tracee, fault)
    }

    /// Returns false if the breakpoint must stay.
    fn remove_if_unused(&mut self, id: Tid, address: u64) -> bool {
        let process = self.thread(id).process;
        let (mut stops, tracee) = self.stops_of(id);
        if stops.rests.contains_key(&address) || stops.polls.contains(&address) {
            return false;
        }
        stops.breakpoints.remove(tracee, address);
        drop(stops);
        if let Some(rests) = &mut self.rests {
            rests.on_removal(process, address);
        }
        true
    }

    fn set_due_breakpoints(&mut self, id: Tid) {
        for site in self.take_due_sites(id) {
            let (mut stops, tracee) = self.stops_of(id);
            stops.breakpoints.insert(tracee, site);
        }
        for index in 0..self.polling_loops.len() {
            let PollingLoop { ref program, site, since, seed_of_life, .. } =
                self.polling_loops[index];
            let is_due =
                since < self.elapsed || (since == self.elapsed && seed_of_life == self.launch.seed);
            if is_due && *program == self.process(self.thread(id).process).program {
                let (mut stops, tracee) = self.stops_of(id);
                // The process may not have loaded the library yet.
                if !stops.polls.contains(&site.address) && stops.breakpoints.insert(tracee, site) {
                    stops.polls.insert(site.address);
                }
            }
        }
    }

    /// Begins, continues or ends the rest at a breakpoint. Returns `None` if this thread can go on.
    fn end_of_rest_at(&mut self, id: Tid, address: u64) -> Option<LocalTime> {
        let now = self.now();
        let (mut stops, tracee) = self.stops_of(id);
        let stack_pointer = tracee.stack_pointer();
        if let Some(rest) = stops.rests.get(&address).copied() {
            if now >= rest.ends_at {
                stops.rests.remove(&address);
                return None;
            }
            return (rest.stack_pointer == stack_pointer).then_some(rest.ends_at);
        }
        drop(stops);
        let ends_at = self.draw_rest_at(id, address)?;
        self.stops_of(id).0.rests.insert(address, Rest { stack_pointer, ends_at });
        Some(ends_at)
    }

    /// Asks for another attempt at this run, if this thread may poll for another one in a loop that is not known yet.
    pub(super) fn note_endless_loop(&mut self, id: Tid) -> Result<(), Lost> {
        if self.threads.len() == 1 {
            return Ok(());
        }
        let Some(address) = self.thread_mut(id).tracee.find_loop()? else { return Ok(()) };
        let Thread { process, ref tracee, .. } = *self.thread(id);
        let holds_it = |it: &Mapping| {
            it.addresses.start as u64 <= address && address < it.addresses.end as u64
        };
        if self.mappings(process).iter().any(|it| it.is_code() && holds_it(it))
            && let Some(site) =
                self.process(process).stops.borrow().breakpoints.site_at(tracee, address)
            && self
                .polling_loops
                .iter()
                .all(|known| known.site != site || known.since > self.elapsed)
        {
            add_lesson(PollingLoop {
                program: self.process(process).program.clone(),
                site,
                since: self.elapsed,
                seed_of_life: self.launch.seed,
                was_run_printed: PrintedRun::is_in_this_thread(),
            });
        }
        Ok(())
    }
}

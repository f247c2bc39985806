//! Decides where threads rest while the fault `thread-rests` lasts. Linux can stall any thread at any time.
//!
//! A *place* is a point in the code, or one side of a system call. The fault's seed chooses some places. A thread that reaches
//! one rests there, and the place is then closed for a while. So rare places get as many rests as hot ones.
//!
//! A race needs other threads that work, and requests that get through. So few threads of a node rest at a time. A hot place
//! that is reached before the next rest is due only closes.
//!
//! If locks protect all shared data, rests just before those locks can give every order of the threads. These places are a small
//! share of all, so half of the faults choose only among them.
//!
//! Some calls, such as `munmap`, normally reach Linux without a stop. A thread stops at them from the first fault on that may
//! choose them, so other runs do not pay for those stops.
//!
//! The code that Java generates has no points. Its threads rest at system calls instead, above all where they wake and wait.

use super::tasks::{Pid, Thread, Tid};
use super::time::Alarm;
use super::waits::name_of;
use super::{Kernel, Output};
use crate::tracer::{Binaries, Site, points_in};
use interregnum_core::{Activity, Fingerprint, LocalTime, Span, ThreadRests};
use interregnum_net::frames::frames_of_user;
use interregnum_sim::cluster::rng::{RandomSource, SeededRng};
use std::collections::{BTreeMap, BTreeSet};
use syscalls::Sysno;

/// The seed chooses one of these as the longest rest, in milliseconds. A race needs a rest that lasts until the next request.
/// An expired lease needs seconds.
const LONGEST_RESTS: [u64; 10] = [16, 64, 64, 128, 128, 256, 1_000, 2_000, 2_000, 4_000];
/// The seed chooses one in so many places.
const PLACES_PER_CHOICE: [u64; 5] = [1, 2, 4, 4, 8];
const LOCKS_PER_CHOICE: [u64; 4] = [1, 2, 2, 4];
/// If a node reaches no chosen lock for this time, it synchronises in other ways, and gets the other places.
const MAX_TIME_WITHOUT_LOCKS: Span = Span::millis(500);
/// A place is rare if it has stayed open for this time, and for the longest rest.
const MIN_RARE_TIME: Span = Span::millis(300);
/// Places in runtimes and at waits are chosen so much less often.
const RUNTIME_RARITY: u64 = 16;
/// About the most breakpoints of a process. Each takes some microseconds of real time to set.
const MAX_BREAKPOINTS: u64 = 3_000;
/// The shortest mean time until the next place of a node opens. It bounds the cost of short rests.
const MIN_OPENING_GAP: Span = Span::millis(4);
/// A process with one thread gets its breakpoints at this age, when it has loaded its libraries.
const LOADING_TIME: Span = Span::millis(100);
/// The low bits of the stack pointer tell the callers of a system call apart. Stacks are aligned to at least this size.
const STACK_ALIGNMENT: u64 = 2_048;

/// Its path within the folder of a Java installation.
const JAVA_LIBRARY: &str = "lib/server/libjvm.so";

/// The state of the present fault.
pub(super) struct Rests {
    seed: u64,
    began_at: LocalTime,
    ends_at: LocalTime,
    /// A small program may have none of the chosen places. From this time on, it then rests at its next call.
    middle: LocalTime,
    longest: Span,
    is_only_before_locks: bool,
    places_per_choice: u64,
    rng: SeededRng,
    next_rest_at: LocalTime,
    /// The places that threads have reached, each with the time at which it opens again.
    opening_times: BTreeMap<u64, LocalTime>,
    /// The chosen points of the processes that have their breakpoints.
    sites: BTreeMap<Pid, BTreeMap<u64, Site>>,
    java_processes: BTreeSet<Pid>,
    /// The breakpoints that must be set again, each with its time.
    closed_sites: BTreeSet<(Pid, LocalTime, u64)>,
    /// This is filled only if the steps or the places of the rests are read.
    binaries: BTreeMap<Pid, Binaries>,
}

#[derive(Clone, Copy)]
pub(super) enum CallSide {
    Before,
    After,
}

impl Rests {
    fn new(fault: ThreadRests, seed_of_life: u64, now: LocalTime) -> Self {
        let seed = fault.seed;
        // All nodes and lives have the same places.
        let mut common = SeededRng::new(seed, RandomSource::Plan);
        let is_only_before_locks = common.word().is_multiple_of(2);
        let counts: &[u64] =
            if is_only_before_locks { &LOCKS_PER_CHOICE } else { &PLACES_PER_CHOICE };
        Self {
            seed,
            began_at: now,
            ends_at: now.after(fault.time_left),
            middle: now.after(fault.time_left.mul_div_floor(1, 2)),
            is_only_before_locks,
            longest: Span::millis(common.choose(&LONGEST_RESTS).copied().unwrap_or(1)),
            places_per_choice: common.choose(counts).copied().unwrap_or(1),
            rng: SeededRng::new(seed ^ seed_of_life, RandomSource::Workload),
            next_rest_at: LocalTime(0),
            opening_times: BTreeMap::new(),
            sites: BTreeMap::new(),
            java_processes: BTreeSet::new(),
            closed_sites: BTreeSet::new(),
            binaries: BTreeMap::new(),
        }
    }

    fn widen_if_without_locks(&mut self, now: LocalTime) {
        if self.is_only_before_locks
            && self.opening_times.is_empty()
            && now >= self.began_at.after(MAX_TIME_WITHOUT_LOCKS).min(self.middle)
        {
            self.is_only_before_locks = false;
            self.sites.clear();
        }
    }

    fn chooses(&self, place: u64, rarity: u64) -> bool {
        let hash = Fingerprint::of(&(self.seed, place)).0;
        hash.is_multiple_of(u128::from(self.places_per_choice * rarity))
    }

    /// Returns the end of a rest at a chosen place, unless that is closed.
    fn draw(&mut self, place: u64, now: LocalTime) -> Option<LocalTime> {
        let opened_at = self.opening_times.get(&place).copied().unwrap_or(self.began_at);
        if now >= self.ends_at || now < opened_at {
            return None;
        }
        // About two places open during a rest, however many there are.
        let opening_gap = self.longest.mul_div_floor(1, 4).max(MIN_OPENING_GAP);
        let mean_closed = opening_gap.times(self.opening_times.len() as u64 + 1);
        let closed = self.rng.between(Span::ZERO, mean_closed.times(2));
        self.opening_times.insert(place, now.after(closed));
        // A rare place, such as one in an election, may not be reached again.
        let is_rare = now.since(opened_at) >= self.longest.max(MIN_RARE_TIME);
        let is_extra = is_rare && self.rng.word().is_multiple_of(2);
        if now < self.next_rest_at && !is_extra {
            return None;
        }
        let is_any_length = self.rng.word().is_multiple_of(8);
        let shortest =
            if is_any_length { Span::micros(2) } else { self.longest.mul_div_floor(1, 4) };
        let length = self.rng.log_uniform(shortest, self.longest);
        let end = now.after(length).min(self.ends_at);
        // Half of the rests may overlap the next one.
        self.next_rest_at =
            now.after(self.rng.between(length.mul_div_floor(1, 4), length.mul_div_floor(7, 4)));
        self.opening_times.insert(place, end.after(closed));
        Some(end)
    }

    pub(super) fn forget_process(&mut self, process: Pid) {
        self.sites.remove(&process);
        self.java_processes.remove(&process);
        self.binaries.remove(&process);
    }

    /// Learns that the breakpoint at this address is removed.
    pub(super) fn on_removal(&mut self, process: Pid, address: u64) {
        if let Some(opens_at) = self.opening_times.get(&address) {
            self.closed_sites.insert((process, *opens_at, address));
        }
    }
}

impl Kernel {
    /// Call this in each step.
    pub(crate) fn follow_rests(&mut self, fault: Option<ThreadRests>) {
        let now = self.now();
        self.rests.take_if(|rests| fault.is_none_or(|fault| fault.seed != rests.seed));
        if let Some(fault) = fault {
            let rests = self.rests.get_or_insert_with(|| Rests::new(fault, self.launch.seed, now));
            rests.ends_at = now.after(fault.time_left);
            rests.widen_if_without_locks(now);
        }
    }

    pub(super) fn may_rest_at_any_call(&self) -> bool {
        self.threads.len() > 1
            && self.rests.as_ref().is_some_and(|rests| !rests.is_only_before_locks)
    }

    /// Returns the breakpoints that the process of this thread must get before it runs.
    pub(super) fn take_due_sites(&mut self, id: Tid) -> Vec<Site> {
        let process = self.thread(id).process;
        let now = self.now();
        let Some(rests) = &mut self.rests else { return Vec::new() };
        let Some(sites) = rests.sites.get(&process) else { return self.choose_sites(process) };
        let due = (process, LocalTime(0), 0)..=(process, now, u64::MAX);
        let due = rests.closed_sites.extract_if(due, |_| true);
        due.filter_map(|(.., address)| sites.get(&address).copied()).collect()
    }

    fn choose_sites(&mut self, id: Pid) -> Vec<Site> {
        let process = self.process(id);
        let has_loaded = self.uptime() - process.started_at >= LOADING_TIME;
        if self.threads.len() == 1 || (process.threads.len() == 1 && !has_loaded) {
            return Vec::new();
        }
        let mut mappings = self.mappings(id);
        let Some(rests) = &mut self.rests else { return Vec::new() };
        let java_folder = mappings.iter().find_map(|it| it.name.strip_suffix(JAVA_LIBRARY));
        let java_folder = java_folder.map(str::to_owned);
        if let Some(folder) = &java_folder {
            // The points of the virtual machine would take most rests, and say nothing about the program.
            mappings.retain(|mapping| !mapping.name.starts_with(folder));
            rests.java_processes.insert(id);
        }
        let mut points = points_in(&mappings);
        if java_folder.is_some() {
            points.retain(|point| !point.is_in_runtime);
        }
        if rests.is_only_before_locks {
            points.retain(|point| point.is_before_lock && !point.is_in_runtime);
        }
        let own_count = points.iter().filter(|point| !point.is_in_runtime).count() as u64;
        let thinning = 1 + own_count / (MAX_BREAKPOINTS * rests.places_per_choice);
        let mut sites = BTreeMap::new();
        for point in points {
            let rarity = if point.is_in_runtime { RUNTIME_RARITY } else { 1 };
            if rests.chooses(point.site.address, rarity * thinning) {
                sites.insert(point.site.address, point.site);
            }
        }
        rests.sites.entry(id).or_insert(sites).values().copied().collect()
    }

    /// Returns the end of the rest that begins at this breakpoint, if one does.
    pub(super) fn draw_rest_at(&mut self, id: Tid, address: u64) -> Option<LocalTime> {
        let process = self.thread(id).process;
        self.rests.as_ref()?.sites.get(&process)?.get(&address)?;
        self.draw_rest(id, address, None)
    }

    /// Lets a thread take its next turn at once, or after a rest.
    pub(super) fn go_on_at_call(&mut self, id: Tid, number: Sysno, side: CallSide) {
        match self.draw_rest_at_call(id, number, side) {
            Some(end) => self.set_alarm(Alarm::Thread(id), Some(end)),
            None => self.wake_thread(id),
        }
    }

    fn draw_rest_at_call(&mut self, id: Tid, number: Sysno, side: CallSide) -> Option<LocalTime> {
        use Sysno::*;
        let rests = self.rests.as_ref()?;
        if self.threads.len() <= 1 {
            return None;
        }
        let thread = self.threads.get(&id)?;
        let depth = thread.tracee.stack_pointer() % STACK_ALIGNMENT;
        // The highest bit keeps it apart from the addresses of points.
        let place =
            1 << 63 | u64::from(number.id().unsigned_abs()) << 16 | depth << 1 | side as u64;
        let is_of_runtime = matches!(
            number,
            futex
                | nanosleep
                | clock_nanosleep
                | sched_yield
                | epoll_wait
                | epoll_pwait
                | poll
                | epoll_ctl
                | setsockopt
                | fcntl
                | rt_sigprocmask
                | rt_sigreturn
                | getpid
                | tgkill
                | sigaltstack
                | arch_prctl
        );
        // Calls are more than points, and most gaps with a call also have a point.
        let rarity = if is_of_runtime { 2 * RUNTIME_RARITY } else { 2 };
        let is_chosen = if !rests.java_processes.contains(&thread.process) {
            !rests.is_only_before_locks && rests.chooses(place, rarity)
        } else if is_of_virtual_machine(thread) {
            return None;
        } else if number == futex {
            rests.chooses(place, 1)
        } else {
            !rests.is_only_before_locks && rests.chooses(place, rarity / 2)
        };
        let lacks_places = rests.opening_times.is_empty() && self.now() >= rests.middle;
        if !is_chosen && !lacks_places {
            return None;
        }
        self.draw_rest(id, place, Some(number))
    }

    fn draw_rest(&mut self, id: Tid, place: u64, call: Option<Sysno>) -> Option<LocalTime> {
        let now = self.now();
        let end = self.rests.as_mut()?.draw(place, now)?;
        self.rested = self.rested + end.since(now);
        if self.net.tells_activities() {
            self.tell_rest(id, end.since(now), call);
        }
        if self.rest_places.is_some() {
            self.note_place(id, call);
        }
        Some(end)
    }

    fn tell_rest(&mut self, id: Tid, length: Span, call: Option<Sysno>) {
        let length = Span::micros(length.as_nanos().div_ceil(1_000));
        let mut words = format!("lets {} rest for {length}", name_of(self.thread(id)));
        if let Some(function) = self.function_of(id, call) {
            words += &format!(" in {function}");
        }
        self.outputs.push(Output::Activity(Activity::Rests { length, words }));
    }

    /// Generated code has no names, so its thread and its system call must tell the place.
    fn note_place(&mut self, id: Tid, call: Option<Sysno>) {
        let place = match (self.function_of(id, call), call) {
            (Some(function), _) => function,
            (None, Some(call)) => format!("{}, at `{call}`", name_of(self.thread(id))),
            (None, None) => format!("{}, in code without a name", name_of(self.thread(id))),
        };
        if let Some(places) = &mut self.rest_places {
            places.push(place);
        }
    }

    /// Returns the innermost function of the user in which a thread stands. At a call, Java's stacks show only its runtime.
    fn function_of(&mut self, id: Tid, call: Option<Sysno>) -> Option<String> {
        let process = self.thread(id).process;
        if call.is_some() && self.rests.as_ref()?.java_processes.contains(&process) {
            return None;
        }
        let mut rests = self.rests.take()?;
        let binaries = rests.binaries.entry(process);
        let binaries = binaries.or_insert_with(|| Binaries::new(self.mappings(process)));
        let stack = binaries.stack_of(&self.thread(id).tracee);
        self.rests = Some(rests);
        frames_of_user(&stack).into_iter().next()
    }
}

/// Returns true for the threads in which Java compiles, collects garbage and keeps its books. They run no code of the program.
fn is_of_virtual_machine(thread: &Thread) -> bool {
    let starts = [
        "VM ",
        "C1 ",
        "C2 ",
        "JVMCI",
        "G1 ",
        "GC ",
        "ZD",
        "ZW",
        "ZStat",
        "Shenandoah",
        "Service Thread",
        "Monitor Defl",
        "Sweeper",
    ];
    let name = thread.name_as_text();
    starts.iter().any(|start| name.starts_with(start))
}

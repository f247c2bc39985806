//! Faults of clocks and their repair. Timers and watchdogs run on the node's clock, so a change of its rate changes the
//! time at which they are due.

use super::{Cluster, Miss, Scheduler, remove_first};
use crate::cluster::clock::{Clock, ClockChange, STANDSTILL};
use crate::cluster::event::Event;
use interregnum_core::{Machine, NodeId};
use std::collections::VecDeque;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ClockFaultEffect {
    /// The monotonic clock runs fast by this many parts per million, or stands still.
    Rate(i32),
    /// The wall clock is ahead by this many nanoseconds.
    Step(i64),
}

pub(super) struct NodeClocks {
    pub(super) clock: Clock,
    /// The rate without faults, and the current rate.
    base_ppm: i32,
    current_ppm: i32,
    /// The faults in effect, oldest first. If several change the rate, one that stops the clock takes precedence,
    /// otherwise the latest.
    effects: VecDeque<(u32, ClockFaultEffect)>,
    /// Those of the faults that stop the clock.
    standstills: Vec<u32>,
}

impl NodeClocks {
    pub(super) const fn new(ppm: i32, clock: Clock) -> Self {
        Self {
            clock,
            base_ppm: ppm,
            current_ppm: ppm,
            effects: VecDeque::new(),
            standstills: Vec::new(),
        }
    }

    /// Returns the rate that results from the faults in effect, and the fault that causes it.
    fn rate(&self) -> (i32, Option<u32>) {
        let latest_rate = || {
            self.effects.iter().rev().find_map(|(fault, effect)| match effect {
                ClockFaultEffect::Rate(ppm) => Some((*ppm, Some(*fault))),
                ClockFaultEffect::Step(_) => None,
            })
        };
        let standstill = self.standstills.last().map(|fault| (STANDSTILL, Some(*fault)));
        standstill.or_else(latest_rate).unwrap_or((self.base_ppm, None))
    }

    /// Returns the fault that currently affects readings of the monotonic clock and timers.
    #[inline]
    pub(super) fn rate_fault(&self) -> Option<u32> {
        if self.effects.is_empty() || self.current_ppm == self.base_ppm {
            return None;
        }
        self.rate().1
    }
}

impl<M: Machine> Cluster<M> {
    /// Records that a process reads the monotonic clock. If a fault affects the reading, this is an effect of the
    /// fault.
    #[inline]
    pub(super) fn record_monotonic_reading(&mut self, process_index: usize) {
        let clocks = &self.nodes[self.processes[process_index].id.node.index()].clocks;
        if let Some(fault) = clocks.rate_fault() {
            self.record_fault_effect(fault);
        }
    }

    /// Records that a process reads the wall clock. This is an effect of every fault that changes the reading.
    pub(super) fn record_wall_clock_reading(&mut self, process_index: usize) {
        self.record_monotonic_reading(process_index);
        let node_index = self.processes[process_index].id.node.index();
        for (fault, effect) in self.nodes[node_index].clocks.effects.clone() {
            if matches!(effect, ClockFaultEffect::Step(_)) {
                self.record_fault_effect(fault);
            }
        }
    }

    pub(crate) fn apply_clock_fault(
        &mut self,
        node: NodeId,
        fault: u32,
        effect: ClockFaultEffect,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let clocks = &mut self.nodes[node.index()].clocks;
        clocks.effects.push_back((fault, effect));
        if effect == ClockFaultEffect::Rate(STANDSTILL) {
            clocks.standstills.push(fault);
        }
        match effect {
            ClockFaultEffect::Rate(_) if clocks.rate().0 == clocks.current_ppm => {
                let is_unchanged = clocks.current_ppm == clocks.base_ppm;
                self.record_miss(fault, if is_unchanged { Miss::NoChange } else { Miss::Preceded });
            }
            ClockFaultEffect::Rate(_) => self.update_clock_rate(node, scheduler),
            ClockFaultEffect::Step(ns) => self.change_clock(node, ClockChange::Step(ns), scheduler),
        }
    }

    /// Suspends the computer of a node on behalf of `fault`. Running processes pause, no process starts, and clocks
    /// stand still.
    pub(crate) fn suspend(&mut self, node: NodeId, fault: u32, scheduler: &mut impl Scheduler<M>) {
        for process_index in self.processes_of(node) {
            let process = &mut self.processes[process_index];
            if !process.is_up {
                process.faults_keeping_down.insert(fault);
            } else if !process.faults_keeping_paused.contains(&fault) {
                self.pause(process_index, fault, scheduler);
            }
        }
        self.apply_clock_fault(node, fault, ClockFaultEffect::Rate(STANDSTILL), scheduler);
    }

    /// Returns the faults that suspend the computer of a node.
    pub(super) fn suspending_faults(&self, node: NodeId) -> impl Iterator<Item = u32> + use<'_, M> {
        self.nodes[node.index()].clocks.standstills.iter().copied()
    }

    /// Ends the effect of `fault` on the clocks of a node.
    pub(crate) fn restore_clock(
        &mut self,
        node: NodeId,
        fault: u32,
        scheduler: &mut impl Scheduler<M>,
    ) {
        let clocks = &mut self.nodes[node.index()].clocks;
        let Some((_, effect)) = remove_first(&mut clocks.effects, |(by, _)| *by == fault) else {
            return;
        };
        clocks.standstills.retain(|other| *other != fault);
        match effect {
            ClockFaultEffect::Rate(_) => self.update_clock_rate(node, scheduler),
            ClockFaultEffect::Step(ns) => {
                self.change_clock(node, ClockChange::Step(ns.saturating_neg()), scheduler);
            }
        }
    }

    /// Ends the effects of all faults on the clocks of a node.
    pub(crate) fn heal_clock(&mut self, node: NodeId, scheduler: &mut impl Scheduler<M>) {
        while let Some(&(fault, _)) = self.nodes[node.index()].clocks.effects.front() {
            self.restore_clock(node, fault, scheduler);
        }
    }

    /// Replaces the clocks of a process's node. This causes no event.
    pub(crate) fn set_clock(&mut self, process_index: usize, clock: &Clock) {
        let node = self.processes[process_index].id.node;
        self.nodes[node.index()].clocks.clock = clock.clone();
    }

    /// Applies the rate that results from the faults in effect.
    ///
    /// A timer waits until the node's clock has counted a span, so a new rate moves the true time at which it fires.
    /// For example, if a timer has 10 ms left and the clock now runs at half the rate, it fires in 20 ms of true time.
    fn update_clock_rate(&mut self, node: NodeId, scheduler: &mut impl Scheduler<M>) {
        let clocks = &mut self.nodes[node.index()].clocks;
        let (ppm, fault) = clocks.rate();
        if ppm == clocks.current_ppm {
            return;
        }
        clocks.current_ppm = ppm;
        let old = clocks.clock.clone();
        self.change_clock(node, ClockChange::Rate(ppm), scheduler);
        let new = self.nodes[node.index()].clocks.clock.clone();
        let mut has_moved_timer = self.reschedule_watchdog(node, &old, &new, scheduler);
        for process_index in self.processes_of(node) {
            has_moved_timer |= scheduler.reschedule_timers(process_index, &old, &new);
        }
        if has_moved_timer && let Some(fault) = fault {
            self.record_fault_effect(fault);
        }
    }

    pub(super) fn change_clock(
        &mut self,
        node: NodeId,
        change: ClockChange,
        scheduler: &mut impl Scheduler<M>,
    ) {
        self.nodes[node.index()].clocks.clock.change(scheduler.now(), change);
        scheduler.see(self, &Event::ClockChanged { node, change });
        if matches!(change, ClockChange::Step(_)) {
            // A thread may sleep until a time of the wall clock.
            for process_index in self.processes_of(node) {
                self.wake_program(process_index, scheduler);
            }
        }
    }

    /// Moves the watchdog's expiry from the clock `old` to the clock `new`. Returns true if the watchdog was set.
    ///
    /// While the new clock stands still, nothing is scheduled. The time left is stored until the clock runs again.
    fn reschedule_watchdog(
        &mut self,
        node: NodeId,
        old: &Clock,
        new: &Clock,
        scheduler: &mut impl Scheduler<M>,
    ) -> bool {
        let now = scheduler.now();
        let old_state = &self.nodes[node.index()];
        let due = old_state.watchdog_due.filter(|due| *due >= now);
        let time_left = old_state.watchdog_time_left.or_else(|| Some(old.elapsed(now, due?)));
        let Some(time_left) = time_left else { return false };
        if new.is_standing() {
            self.disable_watchdog(node);
            self.nodes[node.index()].watchdog_time_left = Some(time_left);
        } else {
            self.set_watchdog(node, Some(time_left), scheduler);
        }
        true
    }

    /// Disables the node's watchdog. An expiry that is already scheduled belongs to an old generation, so it has no
    /// effect.
    pub(super) fn disable_watchdog(&mut self, node: NodeId) {
        let state = &mut self.nodes[node.index()];
        state.watchdog_generation = state.watchdog_generation.wrapping_add(1);
        state.watchdog_due = None;
        state.watchdog_time_left = None;
    }
}

//! Chooses what follows the first fault of an episode. Many bugs lie in the code that handles that fault, and only a second
//! one shows them.

use super::aim::{Aim, Victim, target_of};
use super::fault_kinds::{Impact, Length};
use super::{AimedFault, Composer};
use crate::plan::episodes::script::{AtSeam, when};
use crate::plan::survey::{Moment, ProgramEvent};
use crate::scenario::{ChaosKind, SeamSide, SeamTrigger, Target};
use interregnum_core::Span;

impl Composer<'_> {
    /// Adds a fault and its sequel. Returns the time after which they are probably over.
    pub(super) fn add_with_sequel(&mut self, first: &AimedFault) -> Span {
        let fault_count = self.script.faults.len();
        self.add(first, Span::ZERO);
        if self.script.faults.len() == fault_count {
            return Span::ZERO;
        }
        let impact = Impact::of(first.kind);
        let is_long = first.length > self.timeout.times(5);
        // Alone, a fault of disks or clocks rarely does harm that a check can see.
        let second_percent = match impact {
            Impact::Disk | Impact::Clock => 80,
            _ if is_long => 70,
            Impact::Kill
            | Impact::Sigterm
            | Impact::Pause
            | Impact::Reset
            | Impact::Links
            | Impact::Other => 40,
        };
        let repeat_percent = if self.sole_victims.is_some() { 30 } else { 15 };
        let end = if let Victim::Holder(role) = first.aim.victim
            && impact.deposes()
            && self.script.percent(35)
        {
            self.hit_successors(first, role)
        } else if !is_long && impact != Impact::Clock && self.script.percent(repeat_percent) {
            self.repeat(first)
        } else if self.script.percent(second_percent) {
            self.hit_again(first)
        } else {
            None
        };
        end.unwrap_or(Span::ZERO).max(first.end())
    }

    /// The gaps are mostly long enough for the others to connect again, so that each repetition meets a cluster that works.
    fn repeat(&mut self, first: &AimedFault) -> Option<Span> {
        if first.aim.is_rare(self.timeout) {
            let mut next = first.clone();
            next.aim.nth += 1;
            self.add(&next, Span::ZERO);
            return None;
        }
        let gap =
            self.script.rng.log_uniform(self.timeout.mul_div_floor(1, 2), self.timeout.times(4));
        let period = first.end() + gap;
        let count = self.script.up_to(6);
        for number in 1..=count {
            self.add(first, period.times(number.into()));
        }
        Some(period.times(count.into()) + first.length)
    }

    /// Each of the next holders is hit just after it has won. It leaves a term with entries that few others have.
    fn hit_successors(&mut self, first: &AimedFault, name: &'static str) -> Option<Span> {
        let event = ProgramEvent::Role { name, begins: true };
        let mut aim = Aim::at(Moment::assumed(event, first.aim.candidates, self.failover_time()));
        let kind = self.random_kind_with(&aim, Impact::deposes, false)?;
        let count = self.script.up_to(3);
        for nth in 1..=count {
            aim.nth = nth;
            let class = if nth < count { Length::Timeout } else { self.random_class(kind) };
            let planned = AimedFault { aim: aim.clone(), kind, length: self.random_length(class) };
            self.add(&planned, first.aim.expected_wait());
        }
        Some(first.aim.expected_wait() + self.failover_time().times(u64::from(count) + 1))
    }

    fn hit_again(&mut self, first: &AimedFault) -> Option<Span> {
        let impact = Impact::of(first.kind);
        let recovery_percent = if impact.restarts() { 75 } else { 25 };
        if impact == Impact::Clock || (!impact.restarts() && self.script.percent(15)) {
            self.hit_at_once(first)
        } else if self.script.percent(recovery_percent) {
            self.hit_recovery(first)
        } else {
            self.hit_at_end(first)
        }
    }

    /// Two faults begin together, as when a node with a wrong clock is cut off.
    fn hit_at_once(&mut self, first: &AimedFault) -> Option<Span> {
        let kind = self.random_kind_with(&first.aim, Impact::deposes, false)?;
        let mut second = AimedFault { kind, ..first.clone() };
        if Impact::of(kind).restarts() {
            // The next life begins while the first fault lasts.
            second.length = self.random_length(Length::Brief);
        }
        self.add(&second, Span::ZERO);
        Some(second.end())
    }

    /// A restart shows what a program has made of a fault. If its disk is slow or hangs, the stop also finds work half done.
    fn hit_at_end(&mut self, first: &AimedFault) -> Option<Span> {
        let victim = Aim::at_once(Victim::AllCandidates, first.aim.candidates);
        let kind = self.random_kind_with(&victim, Impact::restarts, false)?;
        let class = self.random_class(kind);
        let length = self.random_length(class);
        let id = self.name_latest_fault()?;
        let mut target = Target::Fault(id);
        if first.kind == ChaosKind::Partition {
            // The nodes of a partition may be those on the other side.
            if first.aim.victim != Victim::AllCandidates && first.aim.candidates.len() > 1 {
                return None;
            }
            target = target_of(first.aim.candidates);
        }
        let side =
            if Impact::of(first.kind).restarts() { SeamSide::After } else { SeamSide::Before };
        let fault = self.fault_of(kind, target);
        let whole_run = self.script.cluster.chaos_length;
        let seam = &SeamTrigger::fault_ends(id);
        self.script.add(when(fault, AtSeam { side, seam }, 1, whole_run), length);
        Some(first.end() + length)
    }

    /// The victim is hit again while it starts or catches up. That code runs seldom, and finds unusual states.
    fn hit_recovery(&mut self, first: &AimedFault) -> Option<Span> {
        let nodes = first.aim.candidates;
        let restarts = Impact::of(first.kind).restarts();
        // If the first fault waits, only the events that need a restart are sure to come after it.
        let is_fixed = first.aim.moment.is_none() && first.aim.victim == Victim::AllCandidates;
        let mut choices = Vec::new();
        for moment in &self.moments {
            let is_telling = match moment.event {
                _ if moment.needs_restart => restarts,
                ProgramEvent::File { .. } => is_fixed,
                ProgramEvent::Line(_) => is_fixed && moment.mean_gap > self.timeout,
                ProgramEvent::Data { .. }
                | ProgramEvent::Role { .. }
                | ProgramEvent::Command { .. } => false,
            };
            if is_telling && !moment.nodes.intersection(nodes).is_empty() {
                choices.push(moment.clone());
            }
        }
        let Some(moment) = self.script.rng.choose(&choices) else { return self.hit_at_end(first) };
        let nodes = moment.nodes.intersection(nodes);
        let mean_gap = if is_fixed { self.timeout } else { first.end() };
        let mut aim = Aim::at(Moment { nodes, mean_gap, ..moment.clone() });
        aim.side = self.random_side(&aim);
        let is_wanted = if self.script.percent(80) { Impact::restarts } else { |_| true };
        let kind = self.random_kind_with(&aim, is_wanted, false)?;
        let class = self.random_class(kind);
        let second = AimedFault { length: self.random_length(class), aim, kind };
        // The wait must have begun when the first fault ends.
        self.add(&second, if is_fixed { first.length - Span::nanos(1) } else { Span::ZERO });
        Some(first.end() + second.length)
    }
}

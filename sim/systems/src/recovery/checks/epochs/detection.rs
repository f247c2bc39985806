//! Checks FL3: the crash of a node with a rank is noticed in time.
//!
//! The evidence is a watcher's message of a step: it still works in the epoch, so its service has noticed nothing. The bound
//! of FL1 is far too long to show a detector that has gone blind.

use crate::recovery::checks::evidence::{newest_table, sent_message};
use crate::recovery::process::Process;
use crate::recovery::properties::FL3;
use interregnum_core::recovery::{Epoch, MANAGER, Message, Settings};
use interregnum_sim::prelude::*;
use std::collections::BTreeSet;

#[derive(Clone, Debug)]
pub(crate) struct DetectionCheck {
    settings: Settings,
    bound: Span,
    /// The time for which a service may remember late heartbeats.
    memory: Span,
    /// The present faults that delay messages or disks, or that hit clocks.
    timing_faults: BTreeSet<u32>,
    /// A crash before this time is not judged.
    judges_from: TrueTime,
    crash: Option<Crash>,
}

#[derive(Clone, Copy, Debug)]
struct Crash {
    node: NodeId,
    epoch: Epoch,
    at: TrueTime,
}

impl DetectionCheck {
    pub(crate) fn new(settings: Settings, bound: Span, memory: Span) -> Self {
        Self {
            settings,
            bound,
            memory,
            timing_faults: BTreeSet::new(),
            judges_from: TrueTime::ZERO,
            crash: None,
        }
    }

    /// Gives up the present crash, and judges none for this time.
    fn excuse(&mut self, now: TrueTime, time: Span) {
        self.crash = None;
        self.judges_from = self.judges_from.max(now.after(time));
    }

    fn on_crash(&mut self, node: NodeId, view: View<'_, Process>) {
        let now = view.now();
        let is_judged = self.timing_faults.is_empty() && now >= self.judges_from;
        let table =
            newest_table(view).filter(|table| table.runs && table.roster.rank_of(node).is_some());
        self.excuse(now, self.bound);
        if is_judged && let Some(table) = table {
            self.crash = Some(Crash { node, epoch: table.current(), at: now });
        }
    }

    fn on_contribution(
        &mut self,
        from: NodeId,
        sent_in: Epoch,
        view: View<'_, Process>,
        judge: &mut Judge,
    ) {
        let Some(Crash { node, epoch, at }) = self.crash else { return };
        let waited = view.now().since(at);
        let service = ProcessId::main(from);
        if sent_in > epoch {
            judge.exercised(&FL3);
            self.crash = None;
        } else if sent_in == epoch
            && waited > self.bound
            && self.settings.watchers_of(node).contains(from)
            && view.is_up(service)
            && !view.is_paused(service)
        {
            judge.exercised(&FL3);
            let bound = self.bound;
            let summary = format!(
                "{node} stopped at {at}, but {from} still works in {epoch} after {waited}; the bound is {bound}"
            );
            judge.fail(Failure::new(&FL3, summary));
        }
    }
}

impl CheckRule<Process> for DetectionCheck {
    const PROPERTIES: &[Property] = &[FL3];
    const EVENTS: EventKinds = {
        use EventKind::*;
        EventKinds::of(&[
            Booted, Calm, Crashed, FaultBegan, FaultEnded, Halted, Paused, Resumed, Sent,
        ])
    };

    fn bounds(&self) -> Vec<(Property, Span)> {
        vec![(FL3, self.bound)]
    }

    fn observe(&mut self, event: &Event<'_, Process>, view: View<'_, Process>, judge: &mut Judge) {
        let now = view.now();
        match *event {
            Event::Crashed { process, .. } if process.part == MANAGER => {
                self.on_crash(process.node, view)
            }
            Event::Booted { process, .. } | Event::Halted { process, .. }
                if process.part == MANAGER =>
            {
                self.excuse(now, self.bound);
            }
            Event::Paused { process } | Event::Resumed { process } if process.part == MANAGER => {
                self.excuse(now, self.bound);
            }
            Event::FaultBegan {
                index,
                kind:
                    "delay" | "hold" | "clog" | "withheld-replies" | "slow" | "slow_disk" | "hung_disk"
                    | "clock_rate",
                ..
            } => {
                self.timing_faults.insert(index);
                self.crash = None;
            }
            Event::FaultEnded { index, .. } if self.timing_faults.remove(&index) => {
                self.excuse(now, self.memory)
            }
            Event::Calm { .. } => self.excuse(now, self.memory),
            _ => {
                if let Some((
                    from,
                    Message::Contribute { epoch, .. } | Message::Total { epoch, .. },
                )) = sent_message(event)
                {
                    self.on_contribution(from.node, *epoch, view, judge);
                }
            }
        }
    }
}

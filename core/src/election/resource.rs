//! The resource: a system that must be protected from a leader that was replaced without noticing.
//!
//! It refuses a period below the highest one that it has seen. It must remember that period after a restart, so it
//! stores each new period in two durable copies before it answers.
//!
//! Acts take effect in the order of their arrival. An act that waits for a slow disk is not refused because a later period
//! arrives meanwhile. Otherwise a leader that renews faster than the disk writes would never act.

use super::decree_service::DecreeService;
use super::message::{Message, PendingAct, Record, Ticket};
use super::rules::Rules;
use super::{Cx, ElectionProcess};
use crate::behaviour::REFUSES_WAITING_ACT;
use crate::copies::{self, FoundCopies, MirroredRecord};
use crate::{DiskImage, DiskOutcome, DiskPlace, Input, Layers, Machine, StableHash, Volume};
use alloc::vec::Vec;

/// The place of the first copy. The second copy is in the next slot.
const FIRST_COPY: DiskPlace = DiskPlace::local(2, 0);
const VOLUME: Volume = FIRST_COPY.volume;

/// The state of the resource.
#[derive(Clone, Debug, PartialEq, Eq, StableHash)]
pub struct Resource {
    /// The highest period seen. It is `None` if both copies were lost, and the resource then answers no act.
    highest_period: Option<u64>,
    copies: MirroredRecord<u64>,
    /// The acts that wait for their period to become durable, each with the highest period at its arrival.
    pending_acts: Vec<(PendingAct, u64)>,
    /// True once the records found at the start are durable.
    is_ready: bool,
}

impl Resource {
    /// The places of the two copies of the highest period, on the disk of the resource's node.
    pub const COPIES: [DiskPlace; 2] = [FIRST_COPY, FIRST_COPY.offset(1)];

    pub(super) fn boot<D: DecreeService, R: Rules>(
        rules: &R,
        image: &DiskImage<<ElectionProcess<D, R> as Machine>::Record>,
        cx: &mut Cx<'_, D, R>,
    ) -> Self {
        cx.sync(VOLUME, Layers::Upper(Ticket::Found));
        let period_in = |record: &<ElectionProcess<D, R> as Machine>::Record| match record {
            Layers::Upper(Record::Seen(period)) => Some(*period),
            _ => None,
        };
        let found_copies = copies::read(image, FIRST_COPY, period_in, |one, other| one > other);
        let found_copies = match found_copies {
            FoundCopies::Once { record, .. } if rules.trusts_single_copy() => {
                FoundCopies::Twice(record)
            }
            FoundCopies::Once { record, worse } => {
                FoundCopies::Once { record, worse: rules.copy_to_write_first(worse) }
            }
            found_copies => found_copies,
        };
        let (highest_period, copies) = MirroredRecord::from_copies(found_copies, 0);
        Self { highest_period, copies, pending_acts: Vec::new(), is_ready: false }
    }

    /// Returns the highest period that the resource has seen, or 0 if it is unknown.
    #[must_use]
    pub fn highest_period(&self) -> u64 {
        self.highest_period.unwrap_or(0)
    }

    pub(super) fn step<D: DecreeService, R: Rules>(
        &mut self,
        rules: &R,
        input: Input<ElectionProcess<D, R>>,
        cx: &mut Cx<'_, D, R>,
    ) {
        match input {
            Input::Message { from, message: Layers::Upper(Message::Act { period, call }) } => {
                let Some(highest_period) = &mut self.highest_period else { return };
                *highest_period = period.max(*highest_period);
                if !self.pending_acts.is_empty() && cx.has_bug(REFUSES_WAITING_ACT) {
                    for (_, highest_then) in &mut self.pending_acts {
                        *highest_then = *highest_period;
                    }
                }
                self.pending_acts.push((PendingAct { from, period, call }, *highest_period));
                self.process_acts(rules, cx);
            }
            Input::Disk { ticket: Layers::Upper(ticket), outcome: DiskOutcome::Synced } => {
                match ticket {
                    Ticket::Found => self.is_ready = true,
                    Ticket::Seen => {
                        if let Some((copy, period)) = self.copies.on_synced() {
                            write_copy(copy, period, cx);
                        }
                    }
                    Ticket::Start(_) => {}
                }
                self.process_acts(rules, cx);
            }
            Input::Disk { outcome: DiskOutcome::Failed(_), .. } => {
                cx.halt("the resource cannot remember what it has seen");
            }
            _ => {}
        }
    }

    /// Answers the acts whose period is durable, and starts to store a higher period.
    fn process_acts<D: DecreeService, R: Rules>(&mut self, rules: &R, cx: &mut Cx<'_, D, R>) {
        if !self.is_ready {
            return;
        }
        let Some(highest_period) = self.highest_period else { return };
        let durable_period = self.copies.kept;
        // An act of an earlier period is refused, which needs no durable record.
        let can_answer = |(act, highest_then): &mut (PendingAct, u64)| {
            act.period < *highest_then || rules.may_answer_act(act.period <= durable_period)
        };
        let answerable: Vec<_> = self.pending_acts.extract_if(.., can_answer).collect();
        for (PendingAct { from, period, call }, highest_then) in answerable {
            let accepted = rules.accepts_act(highest_then, period);
            cx.send(from, Layers::Upper(Message::Acted { period, call, accepted }));
        }
        if highest_period > durable_period && !self.copies.is_busy() {
            let copy = self.copies.begin_write(highest_period);
            write_copy(copy, highest_period, cx);
            if !rules.keeps_waiting_acts() {
                self.pending_acts.clear();
            }
        }
    }
}

/// Writes one copy of the highest period, and requests a sync.
fn write_copy<D: DecreeService, R: Rules>(copy: u8, period: u64, cx: &mut Cx<'_, D, R>) {
    cx.write(FIRST_COPY.offset(u64::from(copy)), Layers::Upper(Record::Seen(period)));
    cx.sync(VOLUME, Layers::Upper(Ticket::Seen));
}

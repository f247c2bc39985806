//! The properties that only modules have, and their check.

use crate::node::{Fact, Node};
use crate::os::{Cause, Stop};
use interregnum_sim::check::EventName;
use interregnum_sim::prelude::*;
use interregnum_workloads::PROTOCOL;

pub(crate) const RUNS: Property = Property::invariant(
    "W1",
    "a module keeps running",
    "no module exits or traps, unless a sync has failed",
);
pub(crate) const LIMITS: Property = Property::invariant(
    "W2",
    "a module stays within its limits",
    "no module exceeds the limits of memory, fuel and output",
);

/// The count of the inputs that modules have handled.
pub(crate) const STEPS: &str = "steps";
const INPUTS: EventKinds = EventKinds::of(&[
    EventKind::Called,
    EventKind::Delivered,
    EventKind::DiskDone,
    EventKind::Fired,
]);
/// The most bytes of messages on their way.
const MAX_BYTES_IN_FLIGHT: usize = 256 << 20;

/// Judges what any module must do.
#[derive(Default)]
pub(crate) struct Conduct {
    bytes_in_flight: usize,
    step_count: u64,
    has_lost_input: bool,
}

impl CheckRule<Node> for Conduct {
    const PROPERTIES: &[Property] = &[RUNS, LIMITS, PROTOCOL];
    const EVENTS: EventKinds =
        EventKinds::of(&[EventKind::Dropped, EventKind::Fact, EventKind::Sent]).union(INPUTS);

    fn observe(&mut self, event: &Event<'_, Node>, view: View<'_, Node>, judge: &mut Judge) {
        if INPUTS.contains(event.kind()) {
            self.step_count += 1;
            for property in &[RUNS, LIMITS] {
                judge.exercised(property);
            }
        }
        let mut fail = |property, process: ProcessId, text: &str| {
            let failure = Failure::new(property, format!("{} {text}", process.node));
            judge.fail(failure.because_of(EventName::of(event, view.now()), "it stops here"));
        };
        match *event {
            Event::Fact { process, fact: Fact::Stopped(Stop(cause, text)) } => match cause {
                Cause::Ended => fail(&RUNS, process, text),
                Cause::Limit => fail(&LIMITS, process, text),
                Cause::Garbage => fail(&PROTOCOL, process, text),
            },
            Event::Fact { process, fact: Fact::InputLost } if !self.has_lost_input => {
                self.has_lost_input = true;
                judge.untested(format!(
                    "{} had more than 256 MiB of unread input, so further input was dropped",
                    process.node
                ));
            }
            Event::Sent { from, message, .. } => {
                self.bytes_in_flight += message.0.len() + 1_024;
                if self.bytes_in_flight > MAX_BYTES_IN_FLIGHT {
                    fail(&LIMITS, from, "floods: the messages on their way take more than 256 MiB");
                }
            }
            Event::Delivered { message, .. } | Event::Dropped { message, .. } => {
                self.bytes_in_flight = self.bytes_in_flight.saturating_sub(message.0.len() + 1_024);
            }
            _ => {}
        }
    }

    fn counts(&self) -> Vec<(&'static str, u64)> {
        vec![(STEPS, self.step_count)]
    }
}

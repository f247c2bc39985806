//! The words of the register in the story of a run.

use crate::register::Planted;
use interregnum_core::register::{BlockState, Message, Record, Register, Reply};
use interregnum_sim::prelude::*;

type Process = Register<u64, Planted>;

/// Tells when a coordinator loses the majority of the bricks, and when it has one again.
#[derive(Default)]
pub(crate) struct Majorities {
    without_majority: NodeSet,
}

impl Storyteller<Process> for Majorities {
    fn observe(&mut self, event: &Event<'_, Process>, _: View<'_, Process>, moments: &mut Moments) {
        let Event::Replied { process: ProcessId { node, .. }, reply, .. } = event else { return };
        let lacked_majority = self.without_majority.contains(*node);
        match reply {
            Reply::Aborted => {}
            Reply::Unavailable if lacked_majority => {}
            Reply::Unavailable => {
                self.without_majority.insert(*node);
                moments.tell(format!("{node} reaches no majority of the bricks"));
            }
            _ if lacked_majority => {
                self.without_majority.remove(*node);
                moments.tell(format!("{node} reaches a majority of the bricks again"));
            }
            _ => {}
        }
    }

    fn wording(&self, event: &Event<'_, Process>) -> Wording {
        let message = match event {
            Event::Sent { message, .. } | Event::Delivered { message, .. } => message,
            Event::Written { record: Record::Block(held), .. } => {
                return Wording::Words(format!("Block({})", describe_block(held)));
            }
            _ => return Wording::Plain,
        };
        Wording::Words(match message {
            Message::Read { block, .. } => format!("Read({block:?})"),
            Message::Order { block, timestamp, .. } => format!("Order({block:?}, {timestamp})"),
            Message::Write { block, timestamp, value, .. } => {
                format!("Write({block:?}, {value:?} at {timestamp})")
            }
            Message::Answer { round, ok, held } => {
                let answer = if *ok { "Ok" } else { "Refusal" };
                let round = format!("round {}r{}", round.number, round.restart.0);
                format!("{answer}({round}, {})", describe_block(held))
            }
        })
    }
}

fn describe_block(BlockState { ordered, written, value }: &BlockState<u64>) -> String {
    format!("holds {value:?} from {written}, ordered {ordered}")
}

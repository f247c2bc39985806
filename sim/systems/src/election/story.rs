//! The words of the election in the story of a run.

use crate::election::process::Process;
use interregnum_core::election::{Decree, DecreeService, Fact, Message};
use interregnum_sim::check::layer_event;
use interregnum_sim::prelude::*;

/// Tells when the resource first refuses a former leader. The checks tell the leaders.
#[derive(Default)]
pub(crate) struct Fencing {
    last_refused_period: u64,
    /// The node of the last accepted act. A late act of its own previous period is routine.
    last_actor: Option<NodeId>,
}

impl<D: DecreeService> Storyteller<Process<D>> for Fencing {
    fn observe(
        &mut self,
        event: &Event<'_, Process<D>>,
        _: View<'_, Process<D>>,
        moments: &mut Moments,
    ) {
        let Event::Sent { to, message: Layers::Upper(message), .. } = event else { return };
        let Message::Acted { period, accepted, .. } = *message else { return };
        if accepted {
            self.last_actor = Some(to.node);
        } else if period > self.last_refused_period && self.last_actor != Some(to.node) {
            self.last_refused_period = period;
            moments.tell(format!("the resource refuses an act of {} in period {period}", to.node));
        }
    }

    fn wording(&self, event: &Event<'_, Process<D>>) -> Wording {
        match event {
            Event::Sent { message: Layers::Upper(message), .. }
            | Event::Delivered { message: Layers::Upper(message), .. } => {
                Wording::Words(match message {
                    Message::Propose(decree) => format!("Propose({})", describe_decree(decree)),
                    Message::Act { period, .. } => format!("Act(period {period})"),
                    Message::Acted { period, accepted, .. } => {
                        let answer = if *accepted { "Accepted" } else { "Refused" };
                        format!("{answer}(period {period})")
                    }
                })
            }
            Event::Fact { fact: Layers::Upper(Fact::Asks(decree)), .. } => {
                Wording::Words(format!("Asks({})", describe_decree(decree)))
            }
            _ if layer_event::<_, D>(event).is_some() => Wording::LowerLayer,
            _ => Wording::Plain,
        }
    }
}

fn describe_decree(Decree { period, owner, attempt, grant }: &Decree) -> String {
    format!(
        "period {period} for {owner}, {grant}, attempt {}r{}",
        attempt.number, attempt.restart.0
    )
}

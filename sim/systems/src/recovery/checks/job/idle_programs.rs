//! Checks FS14: a program contributes nothing during a recovery.
//!
//! The evidence is what the program tells its proxy.

use crate::recovery::checks::evidence::{node_failure, sent_notice};
use crate::recovery::process::Process;
use crate::recovery::properties::FS14;
use interregnum_core::recovery::{Epoch, Notice, PROGRAM};
use interregnum_sim::prelude::*;

#[derive(Clone, Debug)]
pub(crate) struct IdleProgramCheck {
    programs: Vec<ProgramState>,
}

#[derive(Clone, Copy, Debug, Default)]
struct ProgramState {
    /// The last epoch that the program was told is over. All earlier ones are over, too.
    ended_epoch: Epoch,
    /// The last epoch in which the program contributed.
    last_working_epoch: Epoch,
}

impl IdleProgramCheck {
    pub(crate) fn new(nodes: u8) -> Self {
        Self { programs: vec![ProgramState::default(); usize::from(nodes)] }
    }
}

impl CheckRule<Process> for IdleProgramCheck {
    const PROPERTIES: &[Property] = &[FS14];
    const EVENTS: EventKinds =
        EventKinds::of(&[EventKind::Notified, EventKind::Noticed, EventKind::Booted]);

    fn observe(&mut self, event: &Event<'_, Process>, _: View<'_, Process>, judge: &mut Judge) {
        if let Some((from, Notice::Step { epoch, step, .. })) = sent_notice(event)
            && let Some(program) = self.programs.get_mut(from.node.index())
        {
            program.last_working_epoch = *epoch;
            if *epoch <= program.ended_epoch {
                let summary = format!(
                    "works on step {step} of {epoch}, although it was told that this epoch is over"
                );
                judge.fail(node_failure(&FS14, judge.now(), from.node, summary));
            }
        }
        match event {
            Event::Noticed { to, notice: Layers::Upper(Notice::Idle(epoch)), .. } => {
                if let Some(program) = self.programs.get_mut(to.node.index()) {
                    if program.last_working_epoch > program.ended_epoch
                        && program.last_working_epoch <= *epoch
                    {
                        judge.exercised(&FS14);
                    }
                    program.ended_epoch = program.ended_epoch.max(*epoch);
                }
            }
            // A restarted program has not been told anything yet.
            Event::Booted { process, .. } if process.part == PROGRAM => {
                if let Some(program) = self.programs.get_mut(process.node.index()) {
                    program.ended_epoch = Epoch::default();
                }
            }
            _ => {}
        }
    }
}

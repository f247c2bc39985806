//! A process that has neither a disk nor connections. Its owner gives it inputs, and passes its notices on.

use crate::Error;
use crate::clock::{NodeClocks, now};
use crate::random::random_number;
use crate::recorder::Recorder;
use crate::step::{StepHost, begin_life};
use interregnum_core::encoded::{EncodedMachine, EncodedMachineConfig, checksum};
use interregnum_core::recorded::RecordedInput;
use interregnum_core::{
    CallId, Context, DiskImage, Effect, Input, Life, Machine as _, NodePart, ProcessId,
};
use std::collections::BTreeSet;
use std::path::Path;

/// A machine that only exchanges notices with the other processes of its node. Its messages, replies and disk operations
/// are dropped.
pub struct LocalProcess {
    id: ProcessId,
    config: EncodedMachineConfig,
    machine: EncodedMachine,
    host: StepHost,
    recorder: Recorder,
    timers: BTreeSet<Vec<u8>>,
    /// The notices that the owner has not taken yet, with their numbers and receivers.
    notices: Vec<(u64, NodePart, Vec<u8>)>,
    sent_notice_count: u64,
}

impl LocalProcess {
    /// Starts the machine. It records its inputs in `folder`, up to `recording_limit` bytes; zero disables that.
    ///
    /// # Errors
    /// If the recording cannot be created.
    pub fn start(
        config: EncodedMachineConfig,
        id: ProcessId,
        life: Life,
        folder: &Path,
        recording_limit: u64,
    ) -> Result<Self, Error> {
        let mut recorder = Recorder::create(folder, life, recording_limit)?;
        let clocks = NodeClocks::default();
        let picks = random_number()?;
        let (mut host, _) = begin_life(life, &clocks, Vec::new(), picks, &mut recorder);
        let cx = &mut Context::new(id, &mut host);
        let machine = EncodedMachine::boot(&config, &DiskImage::default(), cx);
        let timers = BTreeSet::new();
        let notices = Vec::new();
        let mut process =
            Self { id, config, machine, host, recorder, timers, notices, sent_notice_count: 0 };
        process.collect_effects();
        Ok(process)
    }

    /// Returns the machine.
    #[must_use]
    pub const fn machine(&self) -> &EncodedMachine {
        &self.machine
    }

    /// Passes a call to the machine.
    pub fn call(&mut self, id: CallId, call: Vec<u8>) {
        self.step(&RecordedInput::Call { id, call: call.clone() }, Input::Call { id, call });
    }

    /// Passes a notice to the machine. `number` counts the notices that the sender has sent before in this life.
    pub fn deliver_notice(&mut self, from: NodePart, life: Life, number: u64, notice: Vec<u8>) {
        let recorded = RecordedInput::Notice { from, life, number, check: checksum(&notice) };
        self.step(&recorded, Input::Notice { from, notice });
    }

    /// Fires all armed timers, whatever their windows are. So the machine must not rely on timers to measure time.
    pub fn fire_timers(&mut self) {
        for timer in self.timers.clone() {
            if self.timers.remove(&timer) {
                self.step(&RecordedInput::Timer(timer.clone()), Input::Timer(timer));
            }
        }
    }

    /// Returns the notices since the last call, with their numbers and receivers.
    pub fn take_notices(&mut self) -> Vec<(u64, NodePart, Vec<u8>)> {
        std::mem::take(&mut self.notices)
    }

    fn step(&mut self, recorded: &RecordedInput, input: Input<EncodedMachine>) {
        self.host.now = now();
        self.recorder.add(self.host.now, recorded);
        self.machine.step(&self.config, input, &mut Context::new(self.id, &mut self.host));
        self.collect_effects();
    }

    fn collect_effects(&mut self) {
        self.recorder.flush();
        for effect in self.host.effects.drain(..) {
            match effect {
                Effect::Arm { timer, .. } => drop(self.timers.insert(timer)),
                Effect::Cancel(timer) => drop(self.timers.remove(&timer)),
                Effect::Notify { to, notice } => {
                    self.notices.push((self.sent_notice_count, to, notice));
                    self.sent_notice_count += 1;
                }
                _ => {}
            }
        }
    }
}

//! Executes recordings again, without checks of properties.
//!
//! A recording has the checksums of messages, so it fits only machines with the same encoding. This module converts it for
//! machines that behave alike but encode differently, for example with numbers in place of names.

use crate::Error;
use crate::step::StepHost;
use interregnum_core::encoded::{EncodedMachine, EncodedMachineConfig, checksum};
use interregnum_core::recorded::{RecordedInput, Recording, TimedInput};
use interregnum_core::{
    Context, DiskImage, DiskOutcome, DiskPlace, DiskSlot, Effect, Input, Life, LocalTime,
    Machine as _, ProcessId, SlotContent, Volume,
};
use std::collections::BTreeMap;
use std::ops::Range;

/// A process to execute again.
#[derive(Debug)]
pub struct ReplayedProcess {
    /// The machine with its configuration.
    pub machine: EncodedMachineConfig,
    /// The records on its disk before the first start.
    pub records: Vec<(DiskPlace, Vec<u8>)>,
    /// Its inputs. Injected faults of clocks are not supported.
    pub recording: Recording,
    /// The planted bugs with which the machine behaves like the recorded one.
    pub bugs: &'static [&'static str],
}

/// Executes the processes of one computer again. Returns their recordings, with the checksums of the messages and notices
/// that the machines send now. So the recordings are unchanged if the machines are those that made them.
/// `observe` sees each machine after each of its inputs.
///
/// # Errors
/// If a process has received something that was never sent.
pub fn replay(
    processes: &[ReplayedProcess],
    observe: &mut dyn FnMut(ProcessId, LocalTime, &EncodedMachine),
) -> Result<Vec<Recording>, Error> {
    let mut recordings: Vec<_> = processes.iter().map(|each| each.recording.clone()).collect();
    let mut inputs = Vec::new();
    for (index, recording) in recordings.iter_mut().enumerate() {
        inputs.extend(recording.entries.iter_mut().map(|input| (index, input)));
    }
    // The sort is stable, so the inputs of one process stay in order.
    inputs.sort_by_key(|(_, input)| input.at);
    let mut executions: Vec<_> = processes.iter().map(Execution::new).collect();
    let mut sent = Sent::default();
    for (index, input) in inputs {
        let execution = &mut executions[index];
        execution.execute(input, &mut sent).ok_or_else(|| {
            let process = execution.process.recording.process;
            let input = &input.input;
            Error::new(format!("{process} recorded an input that no process caused: {input:?}"))
        })?;
        if let Some((machine, _)) = &execution.running {
            observe(execution.process.recording.process, input.at, machine);
        }
    }
    Ok(recordings)
}

/// The messages and the notices of each life of a process, in the order of sending.
#[derive(Default)]
struct Sent {
    messages: BTreeMap<(ProcessId, Life), Vec<Vec<u8>>>,
    notices: BTreeMap<(ProcessId, Life), Vec<Vec<u8>>>,
}

enum DiskChange {
    Write(DiskSlot, Vec<u8>),
    Erase(Range<DiskSlot>),
}

/// All changes of each volume. A restart drops those that were not durable.
#[derive(Default)]
struct DiskChanges(BTreeMap<Volume, Vec<DiskChange>>);

impl DiskChanges {
    fn add(&mut self, volume: Volume, change: DiskChange) {
        self.0.entry(volume).or_default().push(change);
    }

    /// Keeps the given number of changes of each volume, and returns the content of the disk.
    fn restart(&mut self, durable_counts: &[u64]) -> DiskImage<Vec<u8>> {
        let mut image = DiskImage::default();
        for (&volume, changes) in &mut self.0 {
            let Volume::Local(number) = volume else { continue };
            let count = durable_counts.get(usize::from(number)).copied().unwrap_or(0);
            changes.truncate(usize::try_from(count).unwrap_or(usize::MAX));
            let mut records = BTreeMap::new();
            for change in changes {
                match change {
                    DiskChange::Write(slot, record) => drop(records.insert(*slot, record.clone())),
                    DiskChange::Erase(slots) => records.retain(|slot, _| !slots.contains(slot)),
                }
            }
            for (slot, record) in records {
                let home = DiskPlace { volume, slot };
                image.set(home, SlotContent::Intact { home, record });
            }
        }
        image
    }

    fn read(&self, home: DiskPlace) -> SlotContent<Vec<u8>> {
        let mut newest_first = self.0.get(&home.volume).into_iter().flatten().rev();
        let content = newest_first.find_map(|change| match change {
            DiskChange::Write(slot, record) => {
                (*slot == home.slot).then(|| SlotContent::Intact { home, record: record.clone() })
            }
            DiskChange::Erase(slots) => slots.contains(&home.slot).then_some(SlotContent::Empty),
        });
        content.unwrap_or(SlotContent::Empty)
    }
}

struct Execution<'p> {
    process: &'p ReplayedProcess,
    running: Option<(EncodedMachine, StepHost)>,
    disk: DiskChanges,
    /// The ticket and the outcome of each read and sync of the present life.
    completions: Vec<(Vec<u8>, DiskOutcome<Vec<u8>>)>,
}

impl<'p> Execution<'p> {
    fn new(process: &'p ReplayedProcess) -> Self {
        let mut disk = DiskChanges::default();
        for (place, record) in &process.records {
            disk.add(place.volume, DiskChange::Write(place.slot, record.clone()));
        }
        Self { process, running: None, disk, completions: Vec::new() }
    }

    /// Executes one input and updates its checksum. Returns `None` if the input has no cause.
    fn execute(&mut self, recorded: &mut TimedInput, sent: &mut Sent) -> Option<()> {
        let id = self.process.recording.process;
        let config = &self.process.machine;
        let received = |sent: Option<&Vec<Vec<u8>>>, number: u64, check: &mut u32| {
            let content = sent?.get(usize::try_from(number).ok()?)?;
            *check = checksum(content);
            Some(content.clone())
        };
        let input = match &mut recorded.input {
            RecordedInput::Start { life, picks, wall, durable } => {
                let mut host = StepHost::new(recorded.at, *wall, *picks, *life);
                host.bugs = self.process.bugs;
                let image = self.disk.restart(durable);
                let machine =
                    EncodedMachine::boot(config, &image, &mut Context::new(id, &mut host));
                self.running = Some((machine, host));
                self.completions.clear();
                return self.collect_effects(sent);
            }
            RecordedInput::Message { from, life, number, check } => {
                let message = received(sent.messages.get(&(*from, *life)), *number, check)?;
                Input::Message { from: *from, message }
            }
            RecordedInput::Notice { from, life, number, check } => {
                let sender = ProcessId { part: *from, ..id };
                let notice = received(sent.notices.get(&(sender, *life)), *number, check)?;
                Input::Notice { from: *from, notice }
            }
            RecordedInput::Call { id, call } => Input::Call { id: *id, call: call.clone() },
            RecordedInput::Timer(timer) => Input::Timer(timer.clone()),
            RecordedInput::Disk { number } => {
                let completion = self.completions.get(usize::try_from(*number).ok()?)?;
                Input::Disk { ticket: completion.0.clone(), outcome: completion.1.clone() }
            }
            RecordedInput::Exited { part, life } => Input::Exited { part: *part, life: *life },
            RecordedInput::Wall(offset) => {
                self.running.as_mut()?.1.wall_offset = *offset;
                return Some(());
            }
            RecordedInput::Full | RecordedInput::End => return Some(()),
            RecordedInput::Clock(_) => return None,
        };
        let (machine, host) = self.running.as_mut()?;
        host.now = recorded.at;
        machine.step(config, input, &mut Context::new(id, host));
        self.collect_effects(sent)
    }

    fn collect_effects(&mut self, sent: &mut Sent) -> Option<()> {
        let (_, host) = self.running.as_mut()?;
        let sender = (self.process.recording.process, host.life);
        for effect in host.effects.drain(..) {
            match effect {
                Effect::Send { message, .. } => {
                    sent.messages.entry(sender).or_default().push(message);
                }
                Effect::Notify { notice, .. } => {
                    sent.notices.entry(sender).or_default().push(notice);
                }
                Effect::Write { at, records } => {
                    for (slot, record) in (at.slot.0..).zip(records.into_vec()) {
                        self.disk.add(at.volume, DiskChange::Write(DiskSlot(slot), record));
                    }
                }
                Effect::Erase { volume, slots } => self.disk.add(volume, DiskChange::Erase(slots)),
                Effect::Read { at, ticket } => {
                    let content = Box::new(self.disk.read(at));
                    self.completions.push((ticket, DiskOutcome::Read(content)));
                }
                Effect::Sync { ticket, .. } => self.completions.push((ticket, DiskOutcome::Synced)),
                _ => {}
            }
        }
        Some(())
    }
}

//! The operating system of one life of a module.
//!
//! A call that must wait is repeated with the same arguments after each input, until it has a result.
//!
//! | module | holds |
//! | --- | --- |
//! | `calls` | the table of calls, and those for arguments, clocks and waiting |
//! | `descriptors` | the calls for standard streams, files and folders |
//! | `files`, `records` | the paths, errors and limits of files, and their records in traces |
//! | `memory` | access to the module's memory |

mod calls;
mod descriptors;
mod files;
mod memory;
mod records;

pub(crate) use calls::find_call;
pub(crate) use files::Files;
pub(crate) use memory::Memory;
pub(crate) use records::{Record, Ticket};

use descriptors::Descriptors;
use interregnum_core::{DiskError, Span, StableHash};
use interregnum_sim::cluster::rng::{RandomSource, SeededRng};
use interregnum_sim::files::{DiskChange, FileId, SECTOR_BYTES, SyncId};
use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

pub(crate) type Outcome<T = ()> = Result<T, Interrupt>;
/// No call has more parameters than `path_open`.
pub(crate) type Arguments = [u64; 9];
pub(crate) type SystemCall = fn(&mut Os, &mut Memory<'_>, Arguments) -> Outcome;

const MAX_LINE_BYTES: usize = 1 << 20;
/// A longer line of standard error is split.
const MAX_LOG_LINE_BYTES: usize = 4 << 10;
/// Each line and record counts at least as much as a sector, so these are also 200,000 effects.
const MAX_OUTPUT_BYTES: u64 = 200_000 * SECTOR_BYTES;
/// The simulated times in which spent fuel and spent output are whole again. Sound but wasteful programs need the short one.
const FUEL_REFILL: Span = Span::millis(100);
const OUTPUT_REFILL: Span = Span::secs(2);
/// The time by which each reading advances the clock, in nanoseconds, so that a loop that watches it ends.
const READING_NANOS: u64 = 100;

/// The errors of WASI that calls return, with their numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Errno {
    Again = 6,
    BadDescriptor = 8,
    Busy = 10,
    Exists = 20,
    Fault = 21,
    IllegalBytes = 25,
    Invalid = 28,
    Io = 29,
    IsFolder = 31,
    TooManyOpen = 33,
    NameTooLong = 37,
    NotFound = 44,
    NoSpace = 51,
    Unsupported = 52,
    NotFolder = 54,
    NotEmpty = 55,
    NoSeek = 70,
    OutsideRoot = 76,
}

/// The reason why a call has not succeeded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Interrupt {
    Error(Errno),
    Wait,
    Stop(Stop),
}

/// The reason why a module cannot go on. The text continues a sentence about its node.
#[derive(Clone, Debug, PartialEq, Eq, StableHash)]
pub(crate) struct Stop(pub(crate) Cause, pub(crate) String);

#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
pub(crate) enum Cause {
    Ended,
    Limit,
    /// It has printed something that is no message.
    Garbage,
}

impl Stop {
    pub(crate) fn limit(excess: &str) -> Self {
        Self(Cause::Limit, excess.to_owned())
    }

    pub(crate) fn exit(code: u64) -> Self {
        Self(Cause::Ended, format!("exits with code {code}"))
    }
}

impl From<Errno> for Interrupt {
    fn from(errno: Errno) -> Self {
        Self::Error(errno)
    }
}

/// Something that a module has done.
pub(crate) enum Output {
    Line(Vec<u8>),
    Log(Vec<u8>),
    Disk(DiskChange),
}

/// The amount of something that a module may use in one step. It comes back with simulated time, so the real time and the memory
/// of a run are bounded by its length.
pub(crate) struct Allowance {
    pub(crate) left: u64,
    most: u64,
}

impl Allowance {
    const fn new(most: u64) -> Self {
        Self { left: most, most }
    }

    fn refill(&mut self, elapsed_nanos: u64, whole_in: Span) {
        let added =
            u128::from(self.most) * u128::from(elapsed_nanos) / u128::from(whole_in.as_nanos());
        self.left =
            self.left.saturating_add(u64::try_from(added).unwrap_or(u64::MAX)).min(self.most);
    }
}

/// The way in which a module is started.
#[derive(Debug, Default)]
pub(crate) struct Launch {
    pub(crate) arguments: Vec<String>,
    pub(crate) environment: Vec<String>,
    pub(crate) fuel: u64,
}

pub(crate) struct Os {
    launch: Arc<Launch>,
    rng: SeededRng,
    /// The node's monotonic clock at the last input, and the module's, which its readings may have advanced. In nanoseconds.
    input_time: u64,
    time: u64,
    /// The nanoseconds by which the wall clock is ahead of the monotonic one.
    wall_ahead: i64,
    /// The time at which the waiting call began, and the time at which it ends without an input.
    waiting_since: Option<u64>,
    pub(crate) deadline: Option<u64>,
    yield_count: u32,
    pub(crate) stdin: VecDeque<u8>,
    /// The beginnings of lines on standard output and standard error.
    pub(crate) unfinished_lines: [Vec<u8>; 2],
    descriptors: Descriptors,
    files: Files,
    /// The syncs for which the present call waits. Until they end, the module does not run.
    pub(crate) awaited_syncs: Vec<SyncId>,
    /// The latest sync that was begun for a folder.
    pub(crate) folder_sync: Option<SyncId>,
    /// The result of the syncs for which the present call has waited.
    sync_result: Option<Result<(), DiskError>>,
    /// True if the last sync has failed. The module may then give up.
    pub(crate) has_failed_sync: bool,
    pub(crate) outputs: Vec<Output>,
    pub(crate) fuel: Allowance,
    output_bytes: Allowance,
    /// The number of changes of files that `output_bytes` has paid for.
    counted_changes: usize,
}

impl Os {
    pub(crate) fn new(launch: Arc<Launch>, mut files: Files, seed: u64) -> Self {
        Self {
            rng: SeededRng::new(seed, RandomSource::Workload),
            input_time: 0,
            time: 0,
            wall_ahead: 0,
            waiting_since: None,
            deadline: None,
            yield_count: 0,
            stdin: VecDeque::new(),
            unfinished_lines: Default::default(),
            descriptors: Descriptors::new(&mut files),
            files,
            awaited_syncs: Vec::new(),
            folder_sync: None,
            sync_result: None,
            has_failed_sync: false,
            outputs: Vec::new(),
            fuel: Allowance::new(launch.fuel),
            launch,
            output_bytes: Allowance::new(MAX_OUTPUT_BYTES),
            counted_changes: 0,
        }
    }

    /// Returns a system for an instance that is never run.
    pub(crate) fn unused() -> Self {
        Self::new(Default::default(), Files::default(), 0)
    }

    /// Sets the clocks for an input, in nanoseconds.
    pub(crate) fn begin_step(&mut self, now: u64, wall_ahead: i64) {
        let elapsed = now.saturating_sub(std::mem::replace(&mut self.input_time, now));
        self.fuel.refill(elapsed, FUEL_REFILL);
        self.output_bytes.refill(elapsed, OUTPUT_REFILL);
        self.time = self.time.max(now);
        self.wall_ahead = wall_ahead;
    }

    /// Takes the disk's result of a sync. No call waits for a sync that the store has begun by itself.
    pub(crate) fn end_sync(&mut self, sync: SyncId, error: Option<DiskError>) {
        let error = self.files.store.end_sync(sync, error);
        if self.awaited_syncs.contains(&sync) {
            self.awaited_syncs.retain(|awaited| *awaited != sync);
            let result = self.sync_result.get_or_insert(Ok(()));
            if let Some(error) = error {
                *result = Err(error);
            }
        }
    }

    pub(crate) fn call(
        &mut self,
        call: SystemCall,
        memory: &mut Memory<'_>,
        arguments: Arguments,
    ) -> Outcome {
        self.deadline = None;
        self.waiting_since.get_or_insert(self.time);
        let result = call(self, memory, arguments);
        // Growth costs more than a copy, so a loop of truncations soon runs out of fuel.
        memory.touch(8 * std::mem::take(&mut self.files.added_bytes));
        self.sync_result = None;
        if result != Err(Interrupt::Wait) {
            self.waiting_since = None;
        }
        self.collect_disk_changes().and(result)
    }

    pub(crate) fn collect_disk_changes(&mut self) -> Outcome {
        self.outputs.extend(self.files.store.take_changes().into_iter().map(Output::Disk));
        let count = self.files.store.change_count();
        let added = count - std::mem::replace(&mut self.counted_changes, count);
        self.count_output(added as u64 * SECTOR_BYTES)
    }

    fn count_output(&mut self, bytes: u64) -> Outcome {
        let left = self.output_bytes.left.checked_sub(bytes);
        let flood =
            "floods: it prints and writes more than 200,000 lines and sectors in a short time";
        self.output_bytes.left = left.ok_or(Interrupt::Stop(Stop::limit(flood)))?;
        Ok(())
    }

    /// Adds bytes to standard output or standard error.
    fn print(&mut self, is_error: bool, bytes: &[u8]) -> Outcome {
        let lines = bytes.split_inclusive(|byte| *byte == b'\n');
        for part in lines.flat_map(|line| line.chunks(MAX_LOG_LINE_BYTES)) {
            let line = &mut self.unfinished_lines[usize::from(is_error)];
            line.extend_from_slice(part);
            if line.len() > MAX_LINE_BYTES {
                return Err(Interrupt::Stop(Stop::limit("prints a line of more than 1 MiB")));
            }
            if line.pop_if(|last| *last == b'\n').is_some()
                || is_error && line.len() >= MAX_LOG_LINE_BYTES
            {
                let line = std::mem::take(line);
                self.count_output(SECTOR_BYTES.max(line.len() as u64))?;
                self.outputs.push(if is_error { Output::Log(line) } else { Output::Line(line) });
            }
        }
        Ok(())
    }

    fn read_clock(&mut self) -> u64 {
        self.time = self.time.saturating_add(READING_NANOS);
        self.time
    }

    /// Syncs these bytes of a file, or a folder. The call waits, and gets the result when it is repeated.
    fn sync(&mut self, file: FileId, bytes: Range<u64>) -> Outcome {
        let Some(result) = self.sync_result.take() else {
            self.awaited_syncs = self.files.store.sync_range(file, bytes);
            if self.files.is_folder(file) {
                self.folder_sync = self.awaited_syncs.last().copied();
            }
            return Err(Interrupt::Wait);
        };
        let error = result.err().or(self.files.store.take_error(file));
        self.has_failed_sync = error.is_some();
        match error {
            None => Ok(()),
            Some(DiskError::Io) => Err(Errno::Io.into()),
            Some(DiskError::Full) => Err(Errno::NoSpace.into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use proptest::test_runner::{Config, RngSeed};

    proptest! {
        #![proptest_config(Config { cases: 400, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() })]

        #[test]
        fn calls_with_any_arguments_do_not_panic(
            mut bytes in prop::collection::vec(prop::sample::select(&b"\0\0\0\0\x01\x09a/.\xff"[..]), 200),
            calls in prop::collection::vec((
                prop::sample::select(calls::CALLS),
                prop::array::uniform9(prop_oneof![8 => 0..10_u64, 3 => 0..210_u64, 1 => u64::MAX - 50.., 1 => any::<u64>()]),
            ), 300),
        ) {
            let mut os = Os::unused();
            os.stdin.extend(b"a line\n");
            for ((_, call), arguments) in calls {
                if os.call(call, &mut Memory::new(&mut bytes), arguments) == Err(Interrupt::Wait) {
                    os.sync_result = Some(Ok(()));
                }
            }
        }
    }
}

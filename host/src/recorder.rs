//! Writes and reads the recordings of a node.
//!
//! Each start of the node has its own file. An input is written before its effects leave the process. So if the process
//! is killed, its recording contains every input whose effects other processes have seen. The files are not synced:
//! they survive a crash of the process, but not of the computer.
//!
//! A file begins with a line that names the format. Batches follow. Each consists of its length, the CRC-32 of the
//! length, the CRC-32 of the content, and the content: a list of inputs. The time of an input is relative to the
//! previous one.

use crate::Error;
use crate::folder::is_running;
use interregnum_core::encoded::{checksum, encode_to};
use interregnum_core::recorded::{RecordedInput, Recording, TimedInput};
use interregnum_core::{Life, LocalTime, ProcessId};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{ErrorKind, Read as _, Seek as _, SeekFrom, Write as _};
use std::path::{Path, PathBuf};

const FORMAT_LINE: &[u8] = b"interregnum recording 1\n";

/// The subfolder for recordings in the node's data folder.
const RECORDINGS_FOLDER: &str = "recording";

/// The extension of a file that is incomplete because writing to it failed.
const INCOMPLETE_EXTENSION: &str = "cut";

/// Writes the recording of one start.
#[derive(Debug, Default)]
pub(crate) struct Recorder {
    /// The file. It is `None` if nothing is recorded, or after the recording has ended.
    file: Option<File>,
    path: PathBuf,
    /// The header and the encoded inputs that are not written yet.
    batch: Vec<u8>,
    /// The time of the last input in the batch.
    last_added_at: LocalTime,
    /// The time of the last input in the file.
    last_written_at: LocalTime,
    /// The number of bytes that may still be written.
    remaining_bytes: u64,
}

/// The length of a batch's header: its length and two checksums.
const HEADER_BYTES: usize = 12;

impl Recorder {
    /// Creates the file for this start. Once all files of the node together would exceed `limit` bytes, the recording
    /// ends with a mark. Only the first line and the mark may exceed the limit.
    pub(crate) fn create(folder: &Path, life: Life, limit: u64) -> Result<Self, Error> {
        let folder = folder.join(RECORDINGS_FOLDER);
        let path = folder.join(format!("{:08}", life.0));
        let mut recorder = Self { path, batch: vec![0; HEADER_BYTES], ..Self::default() };
        if limit == 0 {
            return Ok(recorder);
        }
        fs::create_dir_all(&folder).map_err(Error::with_path(&folder))?;
        let mut used_bytes = 0;
        for entry in fs::read_dir(&folder).map_err(Error::with_path(&folder))? {
            used_bytes +=
                entry.and_then(|entry| entry.metadata()).map_err(Error::with_path(&folder))?.len();
        }
        recorder.remaining_bytes = limit.saturating_sub(used_bytes);
        if recorder.path.exists() {
            return Err(Error::new(format!(
                "{}: this start is already recorded, so the disk is older than its recording; a node that starts from \
                 an older disk could break promises made since",
                recorder.path.display()
            )));
        }
        let mut file = File::create(&recorder.path).map_err(Error::with_path(&recorder.path))?;
        file.write_all(FORMAT_LINE).map_err(Error::with_path(&recorder.path))?;
        recorder.file = Some(file);
        Ok(recorder)
    }

    /// Adds an input to the batch. [`Self::flush`] writes the batch.
    pub(crate) fn add(&mut self, at: LocalTime, input: &RecordedInput) {
        if self.file.is_some() {
            let elapsed = at.since(self.last_added_at).as_nanos();
            self.last_added_at = at;
            encode_to(&(elapsed, input), &mut self.batch);
        }
    }

    /// Writes the added inputs. At the size limit or after an error the recording ends, and the node continues.
    pub(crate) fn flush(&mut self) {
        let Some(file) = &mut self.file else { return };
        if self.batch.len() == HEADER_BYTES {
            return;
        }
        let is_full = self.batch.len() as u64 > self.remaining_bytes;
        if is_full {
            self.batch.truncate(HEADER_BYTES);
            let elapsed = self.last_added_at.since(self.last_written_at).as_nanos();
            encode_to(&(elapsed, RecordedInput::Full), &mut self.batch);
        }
        let (header, content) = self.batch.split_at_mut(HEADER_BYTES);
        let length = u32::try_from(content.len()).unwrap_or(u32::MAX);
        let length = length.to_le_bytes();
        header[..4].copy_from_slice(&length);
        header[4..8].copy_from_slice(&checksum(&length).to_le_bytes());
        header[8..].copy_from_slice(&checksum(content).to_le_bytes());
        let result = file.write_all(&self.batch);
        self.remaining_bytes = self.remaining_bytes.saturating_sub(self.batch.len() as u64);
        self.batch.truncate(HEADER_BYTES);
        self.last_written_at = self.last_added_at;
        if result.is_err() {
            // The disk is probably full. Renaming a file still works then.
            let _ = fs::rename(&self.path, self.path.with_extension(INCOMPLETE_EXTENSION));
        }
        if is_full || result.is_err() {
            self.file = None;
        }
    }
}

/// Writes a recording to a folder, in which [`read_recording`] finds it.
///
/// # Errors
/// If the folder has a recording already, or cannot be written.
pub fn write_recording(folder: &Path, recording: &Recording) -> Result<(), Error> {
    let mut recorder = Recorder::create(folder, Life(1), u64::MAX)?;
    for batch in recording.entries.chunks(1_024) {
        for TimedInput { at, input } in batch {
            recorder.add(*at, input);
        }
        recorder.flush();
    }
    let error = || Error::new(format!("{}: the file cannot be written", recorder.path.display()));
    recorder.file.as_ref().map(drop).ok_or_else(error)
}

/// Returns true if the process with this data folder has begun to record.
#[must_use]
pub fn has_recording(folder: &Path) -> bool {
    folder.join(RECORDINGS_FOLDER).exists()
}

/// Reads all recordings in the data folder of a process.
///
/// # Errors
/// If there are none, or if a file is damaged. The error names the file and the position.
pub fn read_recording(folder: &Path, process: ProcessId) -> Result<Recording, Error> {
    if is_running(folder) {
        return Err(Error::new(format!(
            "{}: this node is running; stop it first",
            folder.display()
        )));
    }
    let mut entries = Vec::new();
    for path in &recording_files(folder)? {
        let bytes = fs::read(path).map_err(Error::with_path(path))?;
        read_inputs(&bytes, &mut ReadPosition::default(), &mut entries)
            .map_err(|at| Error::new(format!("{}: damaged at byte {at}", path.display())))?;
        if path.extension().is_some_and(|extension| extension == INCOMPLETE_EXTENSION) {
            let at = entries.last().map_or(LocalTime(0), |last| last.at);
            entries.push(TimedInput { at, input: RecordedInput::Full });
        }
    }
    if !entries.is_sorted_by_key(|entry| entry.at) {
        let folder = folder.display();
        return Err(Error::new(format!(
            "{folder}: the computer was restarted during the recording, which reset its clock"
        )));
    }
    if entries.is_empty() {
        return Err(Error::new(format!("{}: nothing was recorded", folder.display())));
    }
    Ok(Recording { process, entries })
}

/// Reads the recordings of a running process, part by part.
#[derive(Debug)]
pub struct RunningRecording {
    folder: PathBuf,
    process: ProcessId,
    /// The position up to which each file was read.
    positions: BTreeMap<PathBuf, ReadPosition>,
    /// The inputs that were read and not returned, because they were too new.
    newer: Vec<TimedInput>,
}

impl RunningRecording {
    /// Prepares to read the recordings in the data folder of a process.
    #[must_use]
    pub fn new(folder: PathBuf, process: ProcessId) -> Self {
        Self { folder, process, positions: BTreeMap::new(), newer: Vec::new() }
    }

    /// Returns the next part, up to the time `until`. This time must be in the past. Then the parts of a cluster contain
    /// each message that they refer to, because a process records its inputs before it sends anything.
    ///
    /// # Errors
    /// If a file is damaged. The error names the file and the position.
    pub fn read_until(&mut self, until: LocalTime) -> Result<Recording, Error> {
        // An incomplete file gets another name, and no further inputs.
        let is_complete = |path: &PathBuf| path.extension().is_none();
        for path in recording_files(&self.folder)?.into_iter().filter(is_complete) {
            let position = self.positions.entry(path.clone()).or_default();
            let mut bytes = Vec::new();
            let mut file = File::open(&path).map_err(Error::with_path(&path))?;
            file.seek(SeekFrom::Start(position.byte))
                .and_then(|_| file.read_to_end(&mut bytes))
                .map_err(Error::with_path(&path))?;
            read_inputs(&bytes, position, &mut self.newer)
                .map_err(|at| Error::new(format!("{}: damaged at byte {at}", path.display())))?;
        }
        let newer = self.newer.partition_point(|input| input.at <= until);
        let entries = self.newer.drain(..newer).collect();
        Ok(Recording { process: self.process, entries })
    }
}

/// Returns the files of all starts, in order. There are none if the process has not started.
fn recording_files(folder: &Path) -> Result<Vec<PathBuf>, Error> {
    let folder = folder.join(RECORDINGS_FOLDER);
    let files = match fs::read_dir(&folder) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        files => files.map_err(Error::with_path(&folder))?,
    };
    let files: Result<Vec<_>, _> = files.map(|entry| Ok(entry?.path())).collect();
    let mut files = files.map_err(Error::with_path(&folder))?;
    files.sort();
    Ok(files)
}

/// The position in a file up to which it was read, and the time of the last input before.
#[derive(Clone, Copy, Debug, Default)]
struct ReadPosition {
    byte: u64,
    last_time: LocalTime,
}

/// Reads the inputs in `bytes`, which begin at this position of a file. Moves the position behind the last complete
/// batch.
///
/// # Errors
/// The position of the first damaged batch.
fn read_inputs(
    bytes: &[u8],
    position: &mut ReadPosition,
    entries: &mut Vec<TimedInput>,
) -> Result<(), u64> {
    let mut unread = bytes;
    if position.byte == 0 {
        unread = match bytes.strip_prefix(FORMAT_LINE) {
            Some(unread) => unread,
            // The process was killed before it had written the first line.
            None if FORMAT_LINE.starts_with(bytes) => return Ok(()),
            None => return Err(0),
        };
        position.byte = FORMAT_LINE.len() as u64;
    }
    while let Some((header, content)) = unread.split_first_chunk::<HEADER_BYTES>() {
        let damaged_at = position.byte;
        let header_word =
            |from: usize| u32::from_le_bytes([0, 1, 2, 3].map(|byte| header[from + byte]));
        if checksum(&header[..4]) != header_word(4) {
            return Err(damaged_at);
        }
        let length = header_word(0) as usize;
        // The batch is not complete. If the process was killed while it wrote it, none of its effects left the process.
        let Some(batch) = content.get(..length) else { break };
        if checksum(batch) != header_word(8) {
            return Err(damaged_at);
        }
        let mut inputs = batch;
        while !inputs.is_empty() {
            let next = interregnum_core::encoded::decode_from::<(u64, RecordedInput)>(inputs);
            let ((elapsed, input), later_inputs) = next.ok_or(damaged_at)?;
            let at = position.last_time.0.checked_add(elapsed).ok_or(damaged_at)?;
            position.last_time = LocalTime(at);
            entries.push(TimedInput { at: position.last_time, input });
            inputs = later_inputs;
        }
        position.byte += (HEADER_BYTES + length) as u64;
        unread = &content[length..];
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record_inputs(folder: &Path) -> Vec<TimedInput> {
        let mut recorder = Recorder::create(folder, Life(1), 1 << 20).unwrap();
        for at in 1..100 {
            recorder.add(LocalTime(at * 1_000), &RecordedInput::Disk { number: at });
            if at % 7 == 0 {
                recorder.flush();
            }
        }
        recorder.flush();
        read_recording(folder, ProcessId::main(interregnum_core::NodeId(0))).unwrap().entries
    }

    #[test]
    fn damage_is_detected_and_a_cut_batch_is_ignored() {
        let folder = tempfile::tempdir().unwrap();
        let entries = record_inputs(folder.path());
        assert_eq!(entries.len(), 99);
        assert_eq!(
            entries[98],
            TimedInput { at: LocalTime(99_000), input: RecordedInput::Disk { number: 99 } }
        );
        let bytes = fs::read(folder.path().join(RECORDINGS_FOLDER).join("00000001")).unwrap();
        for at in 0..bytes.len() {
            let mut changed = bytes.clone();
            changed[at] ^= 0x10;
            assert!(
                read_inputs(&changed, &mut ReadPosition::default(), &mut Vec::new()).is_err(),
                "{at}"
            );
            let mut read = Vec::new();
            read_inputs(&bytes[..at], &mut ReadPosition::default(), &mut read).unwrap();
            assert_eq!(read, entries[..read.len()]);
        }
    }

    #[test]
    fn a_recording_at_its_limit_ends_with_a_mark() {
        let folder = tempfile::tempdir().unwrap();
        let mut recorder = Recorder::create(folder.path(), Life(1), 100).unwrap();
        for at in 0..100 {
            recorder.add(LocalTime(at), &RecordedInput::Disk { number: at });
            recorder.flush();
        }
        let recording = read_recording(folder.path(), ProcessId::main(interregnum_core::NodeId(0)));
        let entries = recording.unwrap().entries;
        assert!(entries.len() > 5 && entries.len() < 20, "{}", entries.len());
        let last = entries.last().unwrap();
        assert_eq!((&last.input, last.at.0 + 1), (&RecordedInput::Full, entries.len() as u64));
        // The next start has no space left either. It records only its first time.
        let mut recorder = Recorder::create(folder.path(), Life(2), 100).unwrap();
        recorder.add(LocalTime(1_000), &RecordedInput::Disk { number: 0 });
        recorder.flush();
        let recording = read_recording(folder.path(), ProcessId::main(interregnum_core::NodeId(0)));
        let last = recording.unwrap().entries.pop().unwrap();
        assert_eq!(last, TimedInput { at: LocalTime(1_000), input: RecordedInput::Full });
    }
}

//! Recordings of processes on real computers, which the simulator can execute again.
//!
//! Only inputs are recorded, because messages, writes and replies follow from them. A received message is identified by
//! its sender and number. A checksum of its content shows whether the sender sends the same message in the repeated
//! run.

use crate::{CallId, ClockRate, Life, LocalTime, NodePart, ProcessId};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// The recording of one process over all of its lives.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recording {
    /// The recorded process.
    pub process: ProcessId,
    /// The inputs in the order in which they were handled.
    pub entries: Vec<TimedInput>,
}

/// An input with its time. During the step that handles it, every reading of the monotonic clock returns this time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimedInput {
    /// The computer's monotonic clock when the process took the input.
    pub at: LocalTime,
    /// The input.
    pub input: RecordedInput,
}

/// A recorded input.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RecordedInput {
    /// The process started.
    Start {
        /// The number of this life.
        life: Life,
        /// The seed of the random generator for this life.
        picks: u64,
        /// The number of nanoseconds by which the wall clock is ahead of the monotonic clock.
        wall: i64,
        /// For each volume, the number of durable writes and erasures since the disk was set up.
        durable: Vec<u64>,
    },
    /// A message arrived.
    Message {
        /// The process that sent the message.
        from: ProcessId,
        /// The sender's life when it sent the message.
        life: Life,
        /// The number of messages that the sender had sent before in that life.
        number: u64,
        /// The CRC-32 of the encoded message.
        check: u32,
    },
    /// A client sent a request.
    Call {
        /// The identifier of the call.
        id: CallId,
        /// The encoded request.
        call: Vec<u8>,
    },
    /// A timer fired. The bytes are its encoded name.
    Timer(Vec<u8>),
    /// A read or sync completed.
    Disk {
        /// The number of reads and syncs that the process had started before this one in the same life.
        number: u64,
    },
    /// The wall clock was set. The value is the number of nanoseconds by which it is now ahead of the monotonic clock.
    Wall(i64),
    /// The recording reached its size limit and ends here. The process kept running.
    Full,
    /// A notice arrived from another process of the same node.
    Notice {
        /// The process that sent the notice.
        from: NodePart,
        /// The sender's life when it sent the notice.
        life: Life,
        /// The number of notices that the sender had sent before in that life.
        number: u64,
        /// The CRC-32 of the encoded notice.
        check: u32,
    },
    /// Another process of the same node ended.
    Exited {
        /// The process that ended.
        part: NodePart,
        /// The life that ended.
        life: Life,
    },
    /// The monotonic clock of the node has another rate now.
    Clock(ClockPeriod),
    /// The process ended. It cannot record this itself, so the mark is added later, and may be missing.
    End,
}

/// A period in which a node's monotonic clock has a constant rate. It lasts until the next one begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClockPeriod {
    /// The reading of the computer's clock when the period began.
    pub began_at: LocalTime,
    /// The reading of the node's clock at that time.
    pub first_reading: LocalTime,
    /// The rate of the node's clock.
    pub rate: ClockRate,
}

impl ClockPeriod {
    /// Returns the reading of the node's clock when the computer's clock shows `time`.
    #[must_use]
    pub fn reading(&self, time: LocalTime) -> LocalTime {
        self.first_reading.after(self.rate.counted(time.since(self.began_at)))
    }
}

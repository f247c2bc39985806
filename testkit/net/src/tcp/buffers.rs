//! The two directions of a connection. Chunks are numbered, and the window counts bytes.

use crate::packet::Bytes;
use std::collections::{BTreeMap, VecDeque};

const MAX_CHUNK_BYTES: usize = 64 << 10;

/// The bytes that the program has written, until the other end acknowledges them.
#[derive(Clone, Default)]
pub(super) struct Outgoing {
    /// The number of chunks that have been acknowledged.
    pub(super) acknowledged: u64,
    pub(super) unacknowledged: VecDeque<Bytes>,
    unacknowledged_bytes: usize,
    /// The bytes for which the other end has no room yet.
    pub(super) unsent: VecDeque<u8>,
    pub(super) sent_bytes: u64,
    /// The value that `sent_bytes` may reach.
    pub(super) limit: u64,
    /// True once the program has ended the stream.
    pub(super) has_ended: bool,
    has_sent_end: bool,
    /// True if the oldest chunk has been repeated, so that the later ones are probably lost, too.
    pub(super) has_repeated: bool,
}

impl Outgoing {
    pub(super) fn held_bytes(&self) -> usize {
        self.unacknowledged_bytes + self.unsent.len()
    }

    pub(super) fn written_bytes(&self) -> u64 {
        self.sent_bytes + self.unsent.len() as u64
    }

    pub(super) fn sent_chunks(&self) -> u64 {
        self.acknowledged + self.unacknowledged.len() as u64
    }

    pub(super) fn is_complete(&self) -> bool {
        self.has_sent_end && self.unacknowledged.is_empty()
    }

    /// Appends the first `count` bytes of the parts.
    pub(super) fn append(&mut self, parts: &[&[u8]], mut count: usize) {
        for part in parts {
            let taken = count.min(part.len());
            self.unsent.extend(&part[..taken]);
            count -= taken;
        }
    }

    /// Makes the next chunk, and returns true, if there is something to send and the other end has room for it.
    pub(super) fn make_chunk(&mut self) -> bool {
        let window = usize::try_from(self.limit - self.sent_bytes).unwrap_or(usize::MAX);
        let count = self.unsent.len().min(window).min(MAX_CHUNK_BYTES);
        if count == 0 {
            if !self.unsent.is_empty() || !self.has_ended || self.has_sent_end {
                return false;
            }
            self.has_sent_end = true;
        }
        self.unacknowledged.push_back(Bytes(copy_front(&self.unsent, count).into()));
        self.unsent.drain(..count);
        self.unacknowledged_bytes += count;
        self.sent_bytes += count as u64;
        true
    }

    /// Forgets the chunks that have arrived. Returns true if there were any.
    pub(super) fn acknowledge(&mut self, received: u64) -> bool {
        let before = self.acknowledged;
        while self.acknowledged < received
            && let Some(Bytes(bytes)) = self.unacknowledged.pop_front()
        {
            self.acknowledged += 1;
            self.unacknowledged_bytes -= bytes.len();
        }
        self.acknowledged > before
    }

    /// Forgets the stream from this position on. No chunk that reaches beyond it may have left the node.
    pub(super) fn truncate(&mut self, position: u64) {
        let kept = position.saturating_sub(self.sent_bytes);
        self.unsent.truncate(usize::try_from(kept).unwrap_or(usize::MAX));
        while self.sent_bytes > position
            && let Some(Bytes(bytes)) = self.unacknowledged.pop_back()
        {
            self.sent_bytes -= bytes.len() as u64;
            self.unacknowledged_bytes -= bytes.len();
            self.has_sent_end = false;
        }
    }
}

/// The bytes that have arrived, until the program reads them.
#[derive(Clone, Default)]
pub(super) struct Incoming {
    /// The number of chunks that have arrived without a gap.
    pub(super) received: u64,
    early: BTreeMap<u64, Bytes>,
    pub(super) readable: VecDeque<u8>,
    pub(super) read_bytes: u64,
    /// The highest limit that the other end has been told.
    pub(super) limit: u64,
    pub(super) has_ended: bool,
    /// True once the program has said that it reads no more.
    pub(super) is_shut: bool,
}

impl Incoming {
    /// Takes a chunk that has not been received yet.
    pub(super) fn insert(&mut self, number: u64, bytes: &Bytes) {
        if number > self.received {
            self.early.insert(number, bytes.clone());
            return;
        }
        self.append(bytes);
        while let Some(next) = self.early.remove(&self.received) {
            self.append(&next);
        }
    }

    fn append(&mut self, Bytes(bytes): &Bytes) {
        self.received += 1;
        self.readable.extend(&**bytes);
        self.has_ended = bytes.is_empty();
    }

    pub(super) fn read(&mut self, room: usize, peeks: bool) -> Vec<u8> {
        let count = room.min(self.readable.len());
        let bytes = copy_front(&self.readable, count);
        if !peeks {
            self.readable.drain(..count);
            self.read_bytes += count as u64;
        }
        bytes
    }
}

fn copy_front(queue: &VecDeque<u8>, count: usize) -> Vec<u8> {
    let (front, back) = queue.as_slices();
    let of_front = count.min(front.len());
    let mut bytes = Vec::with_capacity(count);
    bytes.extend_from_slice(&front[..of_front]);
    bytes.extend_from_slice(&back[..count - of_front]);
    bytes
}

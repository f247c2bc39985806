//! A bare event loop for comparison: of five nodes, node 0 sends 64 bytes to the others and waits for four
//! acknowledgements.

use super::measure;
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::hint::black_box;

const PEERS: u8 = 4;

struct Message {
    to: u8,
    bytes: [u8; 64],
}

struct EventLoop {
    now_ns: u64,
    /// The number of messages sent so far. It orders messages that arrive at the same time.
    sent_count: u64,
    /// The arrival time, the sequence number and the slot of each message.
    heap: BinaryHeap<Reverse<(u64, u64, u32)>>,
    /// The messages on their way, by slot.
    messages: Vec<Option<Message>>,
    free_slots: Vec<u32>,
    rng: ChaCha8Rng,
    acknowledged: u8,
}

impl EventLoop {
    fn send(&mut self, to: u8, bytes: [u8; 64]) {
        let delay = 1_000_000 + self.rng.next_u64() % 4_000_000;
        let message = Some(Message { to, bytes });
        let slot = if let Some(slot) = self.free_slots.pop() {
            self.messages[slot as usize] = message;
            slot
        } else {
            self.messages.push(message);
            u32::try_from(self.messages.len() - 1).expect("few messages are in flight")
        };
        self.sent_count += 1;
        self.heap.push(Reverse((self.now_ns + delay, self.sent_count, slot)));
    }

    fn broadcast(&mut self) {
        for peer in 1..=PEERS {
            self.send(peer, [peer; 64]);
        }
    }

    fn deliver(&mut self) -> bool {
        let Some(Reverse((at, _, slot))) = self.heap.pop() else { return false };
        self.now_ns = at;
        self.free_slots.push(slot);
        let Some(message) = self.messages[slot as usize].take() else { return false };
        if message.to != 0 {
            self.send(0, message.bytes);
        } else {
            self.acknowledged += 1;
            if self.acknowledged == PEERS {
                self.acknowledged = 0;
                self.broadcast();
            }
        }
        black_box(message.bytes[63]);
        true
    }
}

/// Returns the number of delivered events per CPU-second.
pub(super) fn rate(events: u64) -> u64 {
    let mut event_loop = EventLoop {
        now_ns: 0,
        sent_count: 0,
        heap: BinaryHeap::new(),
        messages: Vec::new(),
        free_slots: Vec::new(),
        rng: ChaCha8Rng::seed_from_u64(1),
        acknowledged: 0,
    };
    let deliver = || {
        event_loop.broadcast();
        let mut delivered = 0_u64;
        for _ in 0..events {
            if event_loop.deliver() {
                delivered += 1;
            }
        }
        delivered
    };
    measure(deliver).1
}

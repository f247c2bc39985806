//! The calls of clients, and the fingerprint of decisions, for exhaustive searches of the register.

use super::RegisterSystem;
use interregnum_core::register::{BlockId, Call, Reply};
use interregnum_core::{Fingerprint, Machine};
use interregnum_sim::system::{ExplorableSystem, Setup, System};

/// The number of calls that each client can make.
const CALLS_PER_CLIENT: u64 = 4;

impl ExplorableSystem for RegisterSystem {
    /// All clients use one block. Every other client writes, and the rest read.
    fn script(&self, setup: &Setup<'_, Self>) -> Vec<Vec<<Self::Process as Machine>::Call>> {
        let block = BlockId(0);
        let call = |client: u32, number| match client % 2 {
            0 => Call::Write { block, value: u64::from(client) << 32 | number },
            _ => Call::Read { block },
        };
        let calls = |client| (1..=CALLS_PER_CLIENT).map(|number| call(client, number)).collect();
        (0..setup.load.clients).map(calls).collect()
    }

    fn is_refusal(reply: &Reply<u64>) -> bool {
        matches!(reply, Reply::Unavailable)
    }

    /// Returns a fingerprint of the block on this brick.
    fn decided(&self, process: &<Self as System>::Process) -> Fingerprint {
        Fingerprint::of(&process.block_state(BlockId(0)))
    }
}

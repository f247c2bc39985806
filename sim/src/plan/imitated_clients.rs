//! Lets simulated clients behave as the clients of real servers do, if state machines stand in for those servers.

use super::FaultList;
use crate::cluster::rng::{RandomSource, SeededRng};
use crate::scenario::{Fault, Ratio, Target};
use interregnum_core::Span;

/// The share of runs in which the workloads of real servers have a client that only reads.
const READER: Ratio = Ratio::ppm(400_000);

/// The clients of real servers are nodes, so they cannot reach an isolated server. In some runs, the first of them only reads.
pub(super) fn imitate_clients(faults: &mut FaultList, length: Span, seed: u64) {
    for fault in faults.iter_mut() {
        // A partition that names a client cuts the links of clients already.
        if let Some(target) = fault.as_partition().and_then(|cut| cut.isolate.clone())
            && !matches!(target, Target::Together(_))
        {
            fault.kind = Fault::loss(target, 100).kind;
        }
    }
    if SeededRng::new(seed, RandomSource::ReadingClients).chance(READER) {
        faults.push(Box::new(Fault::reads_only(Target::client(0)).lasting(length)));
    }
}

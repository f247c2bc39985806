//! The clocks that a property reads. They are those of a node, so that the property can compare them with the node's state.

use crate::world::{Clock, MONOTONIC_ORIGIN, World};
use interregnum_core::{LocalTime, NodeSet};
use interregnum_sim::cluster::clock::EPOCH;
use interregnum_sim::internal::PropertyTime;
use std::cell::Cell;
use std::time::Duration;

const NODE_COUNT: usize = NodeSet::CAPACITY as usize;

/// A check sees the start of the first node before any runtime has read a clock.
const BEFORE_FIRST_STEP: Readings = Readings {
    at: LocalTime(0),
    monotonic: MONOTONIC_ORIGIN,
    wall: Duration::from_nanos(EPOCH.0.unsigned_abs()),
};

thread_local! {
    /// The readings in the latest step of each node.
    static OF_NODES: [Cell<Option<Readings>>; NODE_COUNT] = const { [const { Cell::new(None) }; NODE_COUNT] };
    /// The readings in the latest step of any node. They stand in for nodes without a runtime, such as a store.
    static LATEST: Cell<Option<Readings>> = const { Cell::new(None) };
}

#[derive(Clone, Copy)]
struct Readings {
    at: LocalTime,
    monotonic: Duration,
    wall: Duration,
}

pub(crate) fn note_step(world: &World) {
    let readings = Some(Readings {
        at: world.net.now(),
        monotonic: world.time_on(Clock::Monotonic),
        wall: world.time_on(Clock::Wall),
    });
    OF_NODES.with(|nodes| nodes[world.net.hosts.own.index()].set(readings));
    LATEST.set(readings);
}

/// Returns `None` outside of a property.
pub(crate) fn read(clock: Clock) -> Option<Duration> {
    let (node, now) = PropertyTime::reading()?;
    let (readings, passed_nanos) = match OF_NODES.with(|nodes| nodes[node.index()].get()) {
        Some(readings) => (readings, now.0.saturating_sub(readings.at.0)),
        None => (LATEST.get().unwrap_or(BEFORE_FIRST_STEP), 0),
    };
    let time = if clock == Clock::Wall { readings.wall } else { readings.monotonic };
    Some(time + Duration::from_nanos(passed_nanos))
}

//! The clocks that a property reads. They are those of a node, so that the property can compare them with the node's state.

use crate::world::{Clock, MONOTONIC_ORIGIN, World};
use interregnum_core::{LocalTime, NodeSet};
use interregnum_sim::cluster::property_time::{ClockReading, PropertyTime};
use std::cell::Cell;
use std::time::Duration;

const NODE_COUNT: usize = NodeSet::CAPACITY as usize;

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

impl Readings {
    /// A check sees the start of the first node before any runtime has read a clock.
    fn before_first_step(clocks: ClockReading) -> Self {
        let wall = Duration::from_nanos(clocks.wall.0.max(0).unsigned_abs());
        Self { at: clocks.monotonic, monotonic: MONOTONIC_ORIGIN, wall }
    }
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
    let clocks = PropertyTime::reading()?;
    let (readings, passed_nanos) = match OF_NODES.with(|nodes| nodes[clocks.node.index()].get()) {
        Some(readings) => (readings, clocks.monotonic.0.saturating_sub(readings.at.0)),
        None => (LATEST.get().unwrap_or_else(|| Readings::before_first_step(clocks)), 0),
    };
    let time = if clock == Clock::Wall { readings.wall } else { readings.monotonic };
    Some(time + Duration::from_nanos(passed_nanos))
}

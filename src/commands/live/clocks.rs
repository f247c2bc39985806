//! The clocks of the nodes. Faults make them wrong.

use super::effects::ClockEffect;
use interregnum_core::recorded::ClockPeriod;
use interregnum_core::{ClockRate, NodeId, Span};
use interregnum_host::ClockFaults;
use std::collections::BTreeMap;

/// The time until a new rate takes effect. In this time, the running processes of a node learn of it. A paused one learns
/// of it when it continues.
const NOTICE_PERIOD: Span = Span::millis(20);

/// The clocks of all nodes that have had a fault.
#[derive(Default)]
pub(super) struct FaultyClocks(BTreeMap<NodeId, FaultyClock>);

#[derive(Default)]
struct FaultyClock {
    faults: ClockFaults,
    /// The present effects, by the number of their fault.
    effects: Vec<(u32, ClockEffect)>,
}

impl FaultyClocks {
    pub(super) fn of(&self, node: NodeId) -> ClockFaults {
        self.0.get(&node).map(|clock| clock.faults.clone()).unwrap_or_default()
    }

    pub(super) fn begin(&mut self, node: NodeId, fault: u32, effect: ClockEffect) {
        let clock = self.0.entry(node).or_default();
        if clock.effects.iter().all(|(number, _)| *number != fault) {
            clock.effects.push((fault, effect));
            clock.update();
        }
    }

    pub(super) fn end(&mut self, node: NodeId, fault: u32) {
        let clock = self.0.entry(node).or_default();
        clock.effects.retain(|(number, _)| *number != fault);
        clock.update();
    }
}

impl FaultyClock {
    /// Applies the present effects. If several faults change the rate, the latest counts.
    fn update(&mut self) {
        let mut ppm = 0;
        let mut wall_step_ns = 0_i64;
        for (_, effect) in &self.effects {
            match effect {
                ClockEffect::Rate(rate) => ppm = *rate,
                ClockEffect::Step(step) => wall_step_ns = wall_step_ns.saturating_add(*step),
            }
        }
        self.faults.wall_step_ns = wall_step_ns;
        let rate = ClockRate::fast_by(ppm);
        let periods = &mut self.faults.periods;
        let last_rate = periods.last().map_or(ClockRate::CORRECT, |period| period.rate);
        if rate == last_rate {
            return;
        }
        let began_at = interregnum_host::now().after(NOTICE_PERIOD);
        let first_reading = periods.last().map_or(began_at, |last| last.reading(began_at));
        periods.push(ClockPeriod { began_at, first_reading, rate });
    }
}

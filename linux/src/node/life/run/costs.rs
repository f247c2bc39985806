//! Divides the processor time of a run among starts, clients, and the work of servers that are ready.
//!
//! To read the clocks of all processes in each step would cost more than most steps do. But the tracer and the programs take
//! turns, so the real time of the steps gives their shares.

use crate::tracer::Usage;
use interregnum_core::Span;
use interregnum_sim::cluster::ProcessorTime;

#[derive(Clone, Copy)]
pub(super) enum Purpose {
    Start,
    Client,
    Service,
}

/// The real time of the steps with each purpose.
#[derive(Default)]
pub(super) struct TimeShares {
    start: Span,
    client: Span,
    service: Span,
}

impl TimeShares {
    pub(super) fn add(&mut self, purpose: Purpose, time: Span) {
        let share = match purpose {
            Purpose::Start => &mut self.start,
            Purpose::Client => &mut self.client,
            Purpose::Service => &mut self.service,
        };
        *share = *share + time;
    }

    /// `other_user_time` is the time of the own instructions of clients, and of servers before they were ready.
    pub(super) fn add_run_to(&self, sum: &mut ProcessorTime, usage: Usage, other_user_time: Span) {
        let all = (self.start + self.client + self.service).as_nanos().max(1);
        let starting = usage.total.mul_div_floor(self.start.as_nanos(), all);
        let clients = usage.total.mul_div_floor(self.client.as_nanos(), all);
        let service = usage.total - starting - clients;
        let computing = (usage.user - other_user_time).min(service);
        sum.runs += 1;
        sum.starting = sum.starting + starting;
        sum.clients = sum.clients + clients;
        sum.computing = sum.computing + computing;
        sum.system_calls = sum.system_calls + (service - computing);
    }
}

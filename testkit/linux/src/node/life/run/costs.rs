//! Counts the work of a run, and divides its processor time among starts, clients, and servers that are ready.
//!
//! To read the clocks of all processes in each step would cost more than most steps do. But the tracer and the programs take
//! turns, so the real time of the steps gives their shares.

use crate::tracer::Usage;
use interregnum_core::Span;
use interregnum_sim::cluster::ProcessorTime;

#[derive(Clone, Copy)]
pub(crate) enum Purpose {
    Start,
    Client,
    Service,
}

#[derive(Default)]
pub(crate) struct Costs {
    /// The real time of the steps with each purpose.
    start: Span,
    client: Span,
    service: Span,
    /// The processor time of the own instructions of clients, and of servers before they were ready.
    other_user_time: Span,
    pub(crate) call_count: u64,
}

impl Costs {
    pub(crate) fn add_step(&mut self, purpose: Purpose, real_time: Span, call_count: u64) {
        let share = match purpose {
            Purpose::Start => &mut self.start,
            Purpose::Client => &mut self.client,
            Purpose::Service => &mut self.service,
        };
        *share = *share + real_time;
        self.call_count += call_count;
    }

    pub(crate) fn add_other_user_time(&mut self, time: Span) {
        self.other_user_time = self.other_user_time + time;
    }

    pub(crate) fn add_run_to(&self, sum: &mut ProcessorTime, usage: Usage) {
        let all = (self.start + self.client + self.service).as_nanos().max(1);
        let starting = usage.total.mul_div_floor(self.start.as_nanos(), all);
        let clients = usage.total.mul_div_floor(self.client.as_nanos(), all);
        let service = usage.total - starting - clients;
        let computing = (usage.user - self.other_user_time).min(service);
        sum.runs += 1;
        sum.starting = sum.starting + starting;
        sum.clients = sum.clients + clients;
        sum.computing = sum.computing + computing;
        sum.system_calls = sum.system_calls + (service - computing);
    }
}

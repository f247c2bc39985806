//! Requests that arrive at a rate, whether or not the earlier ones were answered (an open loop).
//!
//! Each request waits for a free client. The arrivals are made only when a client asks for the next one, so the requests that wait
//! take neither memory nor events.

use super::System;
use crate::cluster::clock::TrueTime;
use crate::cluster::event::Client;
use crate::cluster::rng::{DelayDistribution, RandomSource, SeededRng};
use crate::scenario::{Delay, Duration, Mistake, Rate, Scenario};
use interregnum_core::Span;

/// A request that has no result this long after its arrival counts as not served. If it still waits for a client, it is given up.
const PATIENCE: Span = Span::secs(10);

/// Returns true if the system's workload has a field with the name of [`Rate::FIELD`], which then keeps its own meaning.
fn has_own_rate<S: System>() -> bool {
    schemars::schema_for!(S::Load).as_value()["properties"].get(Rate::FIELD).is_some()
}

pub(crate) fn rate_of<S: System>(scenario: &Scenario) -> Result<Option<Rate>, Mistake> {
    if scenario.workload.contains_key(Rate::FIELD) && !has_own_rate::<S>() {
        return Rate::decode(scenario);
    }
    Ok(None)
}

#[derive(Clone, Copy, Debug)]
struct Request {
    arrives_at: TrueTime,
    /// The pause that its client would have made without a rate. `None` once the client has begun with it.
    usual_pause: Option<Span>,
}

#[derive(Debug)]
pub(crate) struct Arrivals {
    gaps: DelayDistribution,
    rng: SeededRng,
    /// The arrival of the first request that no client has. `None` before the clients begin.
    next_at: Option<TrueTime>,
    /// The request of each client.
    requests: Vec<Option<Request>>,
    served_count: u64,
    unserved_count: u64,
}

impl Arrivals {
    pub(crate) fn new(rate: Rate, client_count: u32, seed: u64) -> Self {
        let mean = Duration(rate.mean_gap);
        let gaps = Delay { min: Duration::default(), mean, max: Some(Duration(Span::MAX)) };
        Self {
            gaps: DelayDistribution::new(&gaps),
            rng: SeededRng::new(seed, RandomSource::Arrivals),
            next_at: None,
            requests: vec![None; client_count as usize],
            served_count: 0,
            unserved_count: 0,
        }
    }

    pub(crate) fn reseed(&mut self, seed: u64) {
        self.rng = SeededRng::new(seed, RandomSource::Arrivals);
    }

    /// Gives up the requests that have waited for too long, and returns the arrival of the oldest one that is left.
    fn give_up_old(&mut self, now: TrueTime) -> TrueTime {
        let next_at =
            self.next_at.get_or_insert_with(|| now.after(self.gaps.sample(self.rng.word())));
        while now.since(*next_at) > PATIENCE {
            self.unserved_count += 1;
            *next_at = next_at.after(self.gaps.sample(self.rng.word()));
        }
        *next_at
    }

    /// Ends the request of a client, and gives it the next one. Returns the time until that one arrives.
    pub(crate) fn assign(
        &mut self,
        client: Client,
        is_served: bool,
        usual_pause: Span,
        now: TrueTime,
    ) -> Span {
        let index = client.0 as usize;
        match self.requests.get(index) {
            None => return usual_pause,
            Some(None) => {}
            // The client has not begun with its request yet.
            Some(Some(Request { arrives_at, usual_pause: Some(_) })) => {
                return arrives_at.since(now);
            }
            Some(Some(ended)) if is_served && now.since(ended.arrives_at) <= PATIENCE => {
                self.served_count += 1;
            }
            Some(Some(_)) => self.unserved_count += 1,
        }
        let arrives_at = self.give_up_old(now);
        self.next_at = Some(arrives_at.after(self.gaps.sample(self.rng.word())));
        self.requests[index] = Some(Request { arrives_at, usual_pause: Some(usual_pause) });
        arrives_at.since(now)
    }

    /// Handles the alarm of a client. If the client now begins with a request, returns the arrival of that request.
    pub(crate) fn begin(&mut self, client: Client) -> Option<TrueTime> {
        let request = self.requests.get_mut(client.0 as usize)?.as_mut()?;
        request.usual_pause.take()?;
        Some(request.arrives_at)
    }

    /// Returns the share of the requests that were served, in parts per million. Those that may still be served are left out.
    pub(crate) fn served_ppm(&mut self, now: TrueTime) -> Option<u64> {
        self.give_up_old(now);
        let requests = self.requests.iter().flatten();
        let late_count = requests.filter(|it| now.since(it.arrives_at) > PATIENCE).count() as u64;
        let count = self.served_count + self.unserved_count + late_count;
        self.served_count.saturating_mul(1_000_000).checked_div(count)
    }

    /// Ends the arrivals. Returns the clients that wait for one, each with the pause that it makes instead.
    pub(crate) fn end(self) -> Vec<(Client, Span)> {
        let requests = (0..).map(Client).zip(self.requests);
        requests.filter_map(|(client, it)| Some((client, it?.usual_pause?))).collect()
    }
}

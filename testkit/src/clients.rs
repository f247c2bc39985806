//! The clients of a test.

use crate::reply_checks::ReplyMeanings;
use crate::simulation::{NewCall, Turn};
use interregnum_sim::check::transactions::Step;
use interregnum_sim::prelude::*;

/// A client that must read asks the test for this many requests at most. If a quarter of them are reads, it finds one in 99 %
/// of the cases.
const MAX_DRAWS_FOR_READ: u32 = 16;

impl Turn {
    /// Returns a random transaction of up to four steps, for [`Simulation::isolates`](crate::Simulation::isolates). Three keys
    /// are in use at a time, and a new one replaces the oldest after each eight requests.
    #[must_use]
    pub fn transaction(self) -> Vec<Step> {
        let [length, choices @ ..] = self.random.to_le_bytes().map(u64::from);
        let mut steps = Vec::new();
        for (index, choice) in (0..=length % 4).zip(choices) {
            let key = self.id / 8 + choice / 2 % 3;
            if choice.is_multiple_of(2) {
                steps.push(Step::Read { key });
            } else {
                steps.push(Step::Append { key, element: 10 * self.id + index });
            }
        }
        steps
    }
}

/// The requests of the clients.
pub(crate) struct Turns<M: Machine> {
    /// `None` without clients.
    pub(crate) new_call: Option<NewCall<M>>,
    pub(crate) count: u64,
    pub(crate) meanings: ReplyMeanings<M>,
    pub(crate) is_read: fn(&M::Call) -> bool,
}

impl<M: Machine> Requests for Turns<M> {
    type Call = M::Call;
    type Reply = M::Reply;

    fn next(&mut self, client: Client, number: u64, rng: &mut SeededRng) -> M::Call {
        self.count += 1;
        let new_call = self.new_call.as_ref().expect("only clients make requests");
        new_call(Turn { client: client.0, number, id: self.count, random: rng.word() })
    }

    fn next_read(
        &mut self,
        client: Client,
        number: &mut u64,
        rng: &mut SeededRng,
    ) -> Option<M::Call> {
        let count = self.count;
        for _ in 0..MAX_DRAWS_FOR_READ {
            let call = self.next(client, *number, rng);
            if (self.is_read)(&call) {
                return Some(call);
            }
            *number += 1;
        }
        self.count = count;
        None
    }

    fn meaning(&mut self, _: Client, reply: &M::Reply) -> ReplyMeaning {
        if self.meanings.refuses(reply) || (self.meanings.is_uncertain)(reply) {
            ReplyMeaning::Again { hint: (self.meanings.redirect)(reply) }
        } else {
            ReplyMeaning::Done
        }
    }

    fn follows_any_hint(&self) -> bool {
        true
    }
}

/// Clients that each call the node with their own number, and never repeat a call.
pub(crate) struct LocalClients<M: Machine> {
    settings: ClientSettings,
    turns: Turns<M>,
    /// For each client, the number of its calls, and the one that it waits for.
    calls: Vec<(u64, Option<CallId>)>,
}

impl<M: Machine> LocalClients<M> {
    pub(crate) fn new(settings: ClientSettings, turns: Turns<M>) -> Self {
        Self { settings, turns, calls: vec![(0, None); settings.clients as usize] }
    }

    fn pause(&self, client: Client, context: &mut ClientContext<'_, M>) {
        let pause = context.rng().between(Span::micros(1), self.settings.pause.times(2));
        context.pause(client, pause);
    }
}

impl<M: Machine> Workload<M> for LocalClients<M> {
    fn clients(&self) -> u32 {
        self.settings.clients
    }

    fn begin(&mut self, context: &mut ClientContext<'_, M>) {
        for client in 0..self.settings.clients {
            self.pause(Client(client), context);
        }
    }

    fn on_wake(&mut self, client: Client, context: &mut ClientContext<'_, M>) {
        let (count, awaited) = &mut self.calls[client.0 as usize];
        *count += 1;
        let call = self.turns.next(client, *count, context.rng());
        let node = NodeId(client.0.try_into().unwrap_or(u8::MAX));
        *awaited = Some(context.call(client, ProcessId::main(node), call));
        context.set_alarm(client, self.settings.timeout);
    }

    fn on_answer(
        &mut self,
        client: Client,
        id: CallId,
        reply: &M::Reply,
        context: &mut ClientContext<'_, M>,
    ) {
        if self.turns.meaning(client, reply) != ReplyMeaning::Done {
            context.not_served();
        }
        if self.calls[client.0 as usize].1.take_if(|awaited| *awaited == id).is_some() {
            self.pause(client, context);
        }
    }
}

//! The `Paxos` of one era. Its messages and tickets name the era, and its records lie on the era's volume.

use super::{EraImage, Eras, Message, Record, Stoppable, Ticket};
use crate::consensus::App;
use crate::paxos::{Config, Paxos, Rules};
use crate::{Context, DiskPlace, Effect, Host, Machine, Volume};

/// The log of one era on one of its members.
#[derive(Clone, Debug)]
pub(super) struct EraLog<A: App, R: Rules> {
    pub(super) paxos: Paxos<Stoppable<A>, R>,
    pub(super) config: Config<R>,
    pub(super) era: u64,
    volume: Volume,
}

impl<A: App, R: Rules> EraLog<A, R> {
    pub(super) fn boot(
        config: Config<R>,
        era: u64,
        volume: Volume,
        image: &EraImage<A>,
        cx: &mut Context<'_, Eras<A, R>>,
    ) -> Self {
        let me = cx.me();
        let mut host = EraHost { upper: cx.host(), era, volume };
        let paxos = Paxos::boot(&config, image, &mut Context::new(me, &mut host));
        Self { paxos, config, era, volume }
    }

    /// Lets `Paxos` act.
    pub(super) fn run<T>(
        &mut self,
        cx: &mut Context<'_, Eras<A, R>>,
        action: impl FnOnce(
            &mut Paxos<Stoppable<A>, R>,
            &Config<R>,
            &mut Context<'_, Paxos<Stoppable<A>, R>>,
        ) -> T,
    ) -> T {
        let me = cx.me();
        let mut host = EraHost { upper: cx.host(), era: self.era, volume: self.volume };
        action(&mut self.paxos, &self.config, &mut Context::new(me, &mut host))
    }
}

struct EraHost<'h, A: App, R: Rules> {
    upper: &'h mut dyn Host<Eras<A, R>>,
    era: u64,
    volume: Volume,
}

impl<A: App, R: Rules> Host<Paxos<Stoppable<A>, R>> for EraHost<'_, A, R> {
    crate::machine::forward_all_but_emit!(upper);

    fn emit(&mut self, effect: Effect<Paxos<Stoppable<A>, R>>) {
        let Self { era, volume, .. } = *self;
        self.upper.emit(match effect {
            Effect::Send { to, message } => {
                Effect::Send { to, message: Message::Log { era, message } }
            }
            Effect::Write { at, records } => {
                Effect::Write { at: DiskPlace { volume, ..at }, records: records.map(Record::Log) }
            }
            Effect::Read { at, ticket } => {
                Effect::Read { at: DiskPlace { volume, ..at }, ticket: Ticket::Log { era, ticket } }
            }
            Effect::Erase { slots, .. } => Effect::Erase { volume, slots },
            Effect::Sync { ticket, .. } => {
                Effect::Sync { volume, ticket: Ticket::Log { era, ticket } }
            }
            Effect::Arm { timer, window } => Effect::Arm { timer, window },
            Effect::Cancel(timer) => Effect::Cancel(timer),
            Effect::Reply { call, reply } => Effect::Reply { call, reply },
            Effect::Spawn(part) => Effect::Spawn(part),
            Effect::Kill(part) => Effect::Kill(part),
            Effect::Watchdog(after) => Effect::Watchdog(after),
            Effect::Fact(fact) => Effect::Fact(fact),
            Effect::Probe(name) => Effect::Probe(name),
            Effect::Halt(reason) => Effect::Halt(reason),
        });
    }
}

//! Paxos with changing members, alone or as the layer `Eras` of another machine `U`.
//!
//! | module | contents |
//! | --- | --- |
//! | `check` | passes each event to the checks of its era, and judges what spans eras: A10, L1, V24 |
//! | `entries` | judges the writes with which a node enters an era: A11 |

mod check;
mod entries;

pub(crate) use check::ErasCheck;

use crate::PaxosSettings;
use crate::evidence::LogMachine;
use crate::faults::{damage, targets};
use interregnum_core::consensus::{App, ClientId, RequestId};
use interregnum_core::paxos::eras::{self, Command, ERA_RECORD, Era, Member, Stop, Stoppable};
use interregnum_core::paxos::{self, Call, Config, Eras, Rules, record};
use interregnum_core::{Contains, DiskPlace, Layered, NodeSet, ProcessId, Span};
use interregnum_sim::check::{Check, LayerCheck, SufficientSets, View, layer_event};
use interregnum_sim::cluster::event::{Client, Event};
use interregnum_sim::scenario::Scenario;
use interregnum_sim::system::{ChangeRequest, Chunk, EndOfClaims};
use std::sync::Arc;

/// The classes of messages and the kind of record that eras add.
pub const MESSAGE_CLASSES: &[&str] = &["announce", "in-era", "handover"];
/// See [`MESSAGE_CLASSES`].
pub const RECORD_KINDS: &[&str] = &["era"];

impl<A: App, R: Rules> LogMachine for Eras<A, R> {
    type App = Stoppable<A>;

    fn log_message(message: &eras::Message<A>) -> Option<&paxos::Message<Stoppable<A>>> {
        if let eras::Message::Log { message, .. } = message { Some(message) } else { None }
    }

    fn log_record(record: &eras::Record<A>) -> Option<&paxos::Record<Stoppable<A>>> {
        record.as_lower()
    }

    fn log_ticket(ticket: &eras::Ticket) -> Option<&paxos::Ticket> {
        if let eras::Ticket::Log { ticket, .. } = ticket { Some(ticket) } else { None }
    }
}

/// Returns the records on a node's disk before its first start.
#[must_use]
pub fn initial_records<A: App, R>(config: &Config<R>) -> Vec<(DiskPlace, eras::Record<A>)> {
    eras::initial_records(config, Member::plain(config.me()).disk)
}

/// Returns the operator's call for a change.
#[must_use]
pub fn change_call<A: App>(request: ChangeRequest) -> Call<Stoppable<A>> {
    stop_call(request.version, request.to)
}

pub(crate) fn stop_call<A: App>(era: u64, members: NodeSet) -> Call<Stoppable<A>> {
    let members = members.iter().map(|node| (node, Member::plain(node))).collect();
    let command = Command::Stop(Arc::new(Stop::new(era, members)));
    Call::Submit { client: ClientId(Client::OPERATOR.0), request: RequestId(era + 1), command }
}

/// Returns the number and the members of the newest era in which a majority of them runs.
#[must_use]
pub fn complete_era<A: App, R: Rules>(view: View<'_, Eras<A, R>>) -> Option<(u64, NodeSet)> {
    let running =
        || view.processes().filter_map(|process| Some((process.node, view.machine(process)?)));
    let is_complete = |era: &&Era| {
        let entered =
            running().filter(|(_, node)| node.era().number == era.number && node.log().is_some());
        entered.map(|(node, _)| node).collect::<NodeSet>().is_majority_of(era.members)
    };
    let complete = running().map(|(_, node)| node.era()).filter(is_complete);
    complete.map(|era| (era.number, era.members)).max_by_key(|(number, _)| *number)
}

/// Returns the process that leads in the highest ballot of the newest era that has a leader.
#[must_use]
pub fn leader<A: App, R: Rules>(view: View<'_, Eras<A, R>>) -> Option<ProcessId> {
    let leading = view.processes().filter_map(|process| {
        let node = view.machine(process)?;
        Some(((node.era().number, node.log()?.leading_ballot()?), process))
    });
    leading.max().map(|(_, process)| process)
}

/// Returns the subsets of `members` that can have a leader once they are healed.
#[must_use]
pub fn healable_nodes<A: App, R: Rules>(
    members: NodeSet,
    view: View<'_, Eras<A, R>>,
) -> SufficientSets {
    damage::healable_nodes(members, chunk, view)
}

/// Returns the chunk that a place belongs to, on any volume of the log.
#[must_use]
pub fn chunk(place: DiskPlace) -> Chunk {
    match place.volume == ERA_RECORD[0].volume {
        true => Chunk::Spare { number: u8::from(place == ERA_RECORD[1]), of: 2 },
        false => damage::chunk(DiskPlace { volume: record::VOLUME, ..place }),
    }
}

/// Returns the longest time by which a change delays a leader after the faults. The old members need a leader to choose the
/// stop. A node that is still entering one era then gets the next one: each takes three rounds, three messages and four syncs.
#[must_use]
pub fn change_bound(settings: &PaxosSettings, scenario: &Scenario) -> Span {
    if scenario.has_fixed_members() {
        return Span::ZERO;
    }
    // A clock may run at half its speed.
    let rounds = settings.heartbeat_range(scenario).max.times(2 * 3);
    let handover =
        rounds + scenario.network.delay.longest().times(3) + scenario.disks.sync.longest().times(4);
    crate::stack::bounds(settings, scenario).leader + handover.times(2)
}

/// Returns the check of all eras for a machine that has no clients of the log.
#[must_use]
pub fn layer_check<U: Layered<Eras<A, R>>, A: App, R: Rules>(
    settings: &PaxosSettings,
    scenario: &Scenario,
) -> Box<dyn Check<U>> {
    let check = LayerCheck::new(Box::new(ErasCheck::<A, R>::new(settings, None, scenario)));
    Box::new(check.without(&["A8", "A9"]).with_leader_lane("log"))
}

/// Returns the end of all guarantees if a disk stored or returned wrong data in a way that the log cannot detect.
#[must_use]
pub fn end_of_claims<U: Layered<Eras<A, R>>, A: App, R: Rules>(
    event: &Event<'_, U>,
) -> Option<EndOfClaims> {
    damage::end_of_claims(&layer_event(event)?)
}

/// Returns the class of a message: one of the log, or one of [`MESSAGE_CLASSES`].
#[must_use]
pub const fn message_class<A: App>(message: &eras::Message<A>) -> &'static str {
    match message {
        eras::Message::Log { message, .. } => targets::message_class(&message.body),
        eras::Message::Announce(_) => "announce",
        eras::Message::InEra(_) => "in-era",
        _ => "handover",
    }
}

/// Returns the kind of a record: one of the log, or one of [`RECORD_KINDS`].
#[must_use]
pub const fn record_kind<A: App>(record: &eras::Record<A>) -> &'static str {
    match record {
        eras::Record::Log(record) => targets::record_kind(record),
        eras::Record::Era(_) => "era",
    }
}

//! The words of Paxos in the story of a run.

use crate::Planted;
use interregnum_core::consensus::App;
use interregnum_core::kv::Kv;
use interregnum_core::paxos::fact::Damage;
use interregnum_core::paxos::message::{Body, Promise, ReportedEntry};
use interregnum_core::paxos::{Eras, Fact, Message, Paxos, Record, eras};
use interregnum_sim::prelude::*;

/// Tells snapshots and damaged disks. The checks tell the leaders.
pub(crate) struct LogStory;

impl Storyteller<Paxos<Kv, Planted>> for LogStory {
    fn observe(
        &mut self,
        event: &Event<'_, Paxos<Kv, Planted>>,
        _: View<'_, Paxos<Kv, Planted>>,
        moments: &mut Moments,
    ) {
        match event {
            Event::Delivered { to, message, .. } => tell_snapshot(*to, message, moments),
            Event::Fact { process, fact } => tell_damage(*process, fact, moments),
            _ => {}
        }
    }

    fn wording(&self, event: &Event<'_, Paxos<Kv, Planted>>) -> Wording {
        match event {
            Event::Sent { message, .. } | Event::Delivered { message, .. } => {
                describe_message(message).map_or(Wording::Plain, Wording::Words)
            }
            Event::Written { record: Record::Snapshot(snapshot), .. } => {
                Wording::Words(format!("Snapshot(up to {})", snapshot.applied))
            }
            _ => Wording::Plain,
        }
    }
}

impl Storyteller<Eras<Kv, Planted>> for LogStory {
    fn observe(
        &mut self,
        event: &Event<'_, Eras<Kv, Planted>>,
        _: View<'_, Eras<Kv, Planted>>,
        moments: &mut Moments,
    ) {
        match event {
            Event::Delivered { to, message: eras::Message::Log { message, .. }, .. } => {
                tell_snapshot(*to, message, moments);
            }
            Event::Fact { process, fact } => tell_damage(*process, fact, moments),
            _ => {}
        }
    }

    fn wording(&self, event: &Event<'_, Eras<Kv, Planted>>) -> Wording {
        match event {
            Event::Sent { message: eras::Message::Log { era, message }, .. }
            | Event::Delivered { message: eras::Message::Log { era, message }, .. } => {
                let words = describe_message(message).unwrap_or_else(|| format!("{message:?}"));
                // Most runs never change their members.
                Wording::Words(if *era == 0 { words } else { format!("{words} of era {era}") })
            }
            _ => Wording::Plain,
        }
    }
}

fn tell_snapshot<A: App>(to: ProcessId, message: &Message<A>, moments: &mut Moments) {
    if let Body::Snapshot(snapshot) = &message.body {
        moments.tell(format!("{to} gets a snapshot of the log up to {}", snapshot.applied));
    }
}

fn tell_damage(process: ProcessId, fact: &Fact, moments: &mut Moments) {
    let Fact::Quarantined { damage } = fact else { return };
    let lost = match damage {
        Damage::Format => "identity",
        Damage::Promise => "promise",
        Damage::Snapshot => "snapshot",
    };
    moments.tell(format!("{process} cannot read its {lost}, and goes into quarantine"));
}

fn describe_message<A: App>(message: &Message<A>) -> Option<String> {
    Some(match &message.body {
        Body::Promise(promise) => describe_promise(promise),
        Body::Snapshot(snapshot) => format!("Snapshot(up to {})", snapshot.applied),
        Body::Chosen(batch) => {
            format!("Chosen({} entries from {})", batch.entries.len(), batch.first)
        }
        _ => return None,
    })
}

fn describe_promise<A: App>(promise: &Promise<A>) -> String {
    let Promise { ballot, first, log_start, .. } = promise;
    let mut reports = Vec::new();
    for report in &promise.reports {
        let slot = report.slot;
        reports.push(match &report.held {
            ReportedEntry::Accepted { ballot, entry } => {
                format!("accepted {slot} in {ballot} with {entry:?}")
            }
            ReportedEntry::Chosen { entry } => format!("knows {slot} as chosen with {entry:?}"),
            ReportedEntry::Faulty => format!("cannot read {slot}"),
        });
    }
    let cut = if log_start > first { format!(", log from {log_start}") } else { String::new() };
    if reports.is_empty() {
        return format!("Promise({ballot}{cut}, accepted nothing)");
    }
    format!("Promise({ballot}{cut}, [{}])", reports.join(", "))
}

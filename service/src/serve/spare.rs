//! A node that waits for `regent members`.
//!
//! That command chooses its id. Without one it has no data folder, and only answers requests. With one it runs the election
//! like any node, and the log lets it in once a change has named it.

use super::probe::Probes;
use super::start;
use crate::cluster::Cluster;
use crate::election::duration;
use crate::exit::Failure;
use crate::peers::Credentials;
use crate::program_file::ProgramFile;
use crate::protocol::{MemberReport, NodeReport, PeerRequest, Spare};
use crate::roster::Roster;
use crate::settings::Member;
use crate::{init, log, peers};
use interregnum_core::{NodeId, NodeSet, Span};
use interregnum_host::answer_calls;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::{fs, thread};

/// The time between two messages by which a spare makes itself known.
pub(super) const REMINDER_INTERVAL: Span = Span::secs(1);

/// Answers requests until the spare has got an id, and creates its data folder.
pub(super) fn await_id(
    sender: Credentials<'_>,
    own: &Member,
    address: SocketAddr,
) -> Result<(), Failure> {
    let Credentials { cluster, keys } = sender;
    let name = &own.name;
    let probes = Probes::default();
    let roster = ProgramFile::newest_roster(cluster)?;
    let has_ended = AtomicBool::new(false);
    let _ = fs::remove_file(cluster.socket(name));
    let answer = |call: &[u8]| {
        let mut result = None;
        let reply = peers::answer(call, |request| {
            let mut member = MemberReport { name: name.clone(), ..MemberReport::default() };
            match request {
                PeerRequest::Report => {}
                PeerRequest::Probe { number, nodes } => {
                    probes.answer(sender, number, nodes, &mut member)
                }
                PeerRequest::Admit { id, roster }
                    if (roster.id_count()..NodeSet::CAPACITY).contains(&id.0) =>
                {
                    create(cluster, own, id, roster).map_err(|failure| failure.message)?;
                    result = Some(());
                }
                _ => return Err(format!("node {name} is a spare")),
            }
            let version = env!("CARGO_PKG_VERSION").to_owned();
            let start_obstacle =
                start::check_room(cluster, own).err().map(|failure| failure.message);
            Ok(NodeReport {
                version,
                start_obstacle,
                member: Some(member),
                ..NodeReport::default()
            })
        });
        (reply, result)
    };
    log::event(format!("the spare {name} listens at {address}, and waits for `regent members`"));
    thread::scope(|scope| {
        let spare = Spare { node: own.clone(), id: None };
        let reminder =
            scope.spawn(|| remind_members(sender, spare, roster, || !has_ended.load(Relaxed)));
        let result = answer_calls(address, cluster.number(), keys.clone(), answer);
        has_ended.store(true, Relaxed);
        reminder.thread().unpark();
        Ok(result?)
    })
}

fn create(cluster: &Cluster, own: &Member, id: NodeId, roster: Roster) -> Result<(), Failure> {
    let mut file = ProgramFile::read(cluster, own)?;
    // No change is chosen before the founders have waited for the earlier generation, so this node need not.
    file.generation = cluster.settings.generation;
    file.roster = (roster.era > 0).then_some(roster);
    file.reserved_ids.clear();
    file.save()?;
    init::create_node(cluster, &own.name, id)
}

/// Tells the members of a spare for as long as it waits, so that their status shows it. It learns of later members from
/// their answers.
pub(super) fn remind_members(
    sender: Credentials<'_>,
    spare: Spare,
    mut roster: Roster,
    waits: impl Fn() -> bool,
) {
    let request = PeerRequest::Spare(spare);
    let mut is_warned = false;
    while waits() {
        let addresses = roster.members().iter().map(|node| roster.address(node));
        let answers = peers::ask_addresses(sender, addresses, &request);
        let reports = &answers.reports;
        let reasons = answers.reasons();
        if reports.is_empty() && !std::mem::replace(&mut is_warned, true) {
            log::event(format!(
                "none of {roster} answers{reasons}. Unless they were replaced, they are down or not upgraded, or this computer's key or \
                 cluster.toml differs"
            ));
        }
        for report in reports.values() {
            roster.adopt(report.roster());
        }
        thread::park_timeout(duration(REMINDER_INTERVAL));
    }
}

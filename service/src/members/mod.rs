//! `regent members`: changes the members of a running cluster.
//!
//! The command asks the nodes directly, so it works on any computer with the key. It keeps no state: each step can be
//! repeated, and the log accepts a change only in the era that it names. The checks in `survey` keep the cluster available;
//! its safety does not depend on them.

mod survey;

use crate::args::MembersArgs;
use crate::cluster::{Cluster, Place};
use crate::exit::{self, Failure, Outcome};
use crate::log;
use crate::protocol::PeerRequest;
use crate::roster::Roster;
use crate::serve::ProgramFile;
use crate::settings::Member;
use crate::socket::RETRY_INTERVAL;
use interregnum_core::paxos::eras::{self, DiskNumber, Stop};
use interregnum_core::{NodeId, NodeSet, Span};
use interregnum_host::{now, random_number};
use std::collections::BTreeMap;
use std::thread;
use survey::{Obstacle, Survey};

/// The longest wait for a node that may just have been started.
const STARTING_TIME: Span = Span::secs(5);

type Members = BTreeMap<NodeId, eras::Member>;

pub(crate) fn members(place: &Place, args: &MembersArgs) -> Outcome {
    let cluster = Cluster::read(place)?;
    let (keys, roster) = (cluster.keys()?, ProgramFile::newest_roster(&cluster)?);
    let mut survey = Survey { sender: (&cluster, &keys), roster, reports: BTreeMap::new() };
    if args.nodes.is_empty() {
        repeat(STARTING_TIME, || survey.explore(&[]))?;
        log::result(&survey.roster);
        return Ok(exit::SUCCESS);
    }
    let unchanged = |failure: Failure| {
        Failure::new(failure.code, format!("nothing was changed: {}", failure.message))
    };
    let given: Vec<_> = args.nodes.iter().filter_map(|node| node.address.as_deref()).collect();
    let future =
        repeat(STARTING_TIME, || survey.explore(&given).and_then(|()| survey.check(&args.nodes)))
            .map_err(unchanged)?;
    let before = survey.roster.clone();
    let members = prepare(&mut survey, &future).map_err(unchanged)?;
    // The log may first need a new leader.
    let patience = STARTING_TIME + cluster.settings.term;
    if !has_members(&before, &members) {
        log::note(format!(
            "changing the members from {} to {}",
            before.member_names().join(", "),
            names(&future)
        ));
        repeat(patience, || request_change(&mut survey, Stop::new(before.era, members.clone())))?;
        log::note("the change is decided; waiting for the new members");
    }
    await_completion(&mut survey, &future, patience)?;
    log::result(format!("The members are {}.", names(&future)));
    for node in before.members().iter().filter(|node| !members.contains_key(node)) {
        let (name, address) = (before.name(node), before.address(node));
        if future.iter().all(|node| node.address != address) {
            log::result(format!("Node {name} at {address} is removed, and can be switched off."));
        }
    }
    let orders = survey.reports.values().filter_map(|report| report.drain_orders.as_ref());
    for Member { name, .. } in &future {
        if orders
            .clone()
            .filter_map(|orders| orders.get(name))
            .max()
            .is_some_and(|order| order.is_drained)
        {
            log::result(format!("Node {name} is drained, until `regent drain {name} --undo`."));
        }
    }
    Ok(exit::SUCCESS)
}

/// Repeats a step until it succeeds, meets a lasting obstacle, or has taken this long.
fn repeat<T>(patience: Span, mut step: impl FnMut() -> Result<T, Obstacle>) -> Result<T, Failure> {
    let give_up_at = now().after(patience);
    loop {
        match step() {
            Ok(result) => return Ok(result),
            Err(Obstacle::Passing(_)) if now() < give_up_at => thread::sleep(RETRY_INTERVAL),
            Err(Obstacle::Passing(reason)) => return Err(Failure::failed(reason)),
            Err(Obstacle::Lasting(failure)) => return Err(failure),
        }
    }
}

fn names(nodes: &[Member]) -> String {
    nodes.iter().map(|node| &*node.name).collect::<Vec<_>>().join(", ")
}

fn addresses(nodes: &[Member]) -> impl Iterator<Item = &str> {
    nodes.iter().map(|node| &*node.address)
}

fn has_members(roster: &Roster, members: &Members) -> bool {
    let is_known = |(id, node): (&NodeId, &eras::Member)| {
        roster
            .nodes
            .get(id)
            .is_some_and(|known| known.address == node.address && known.disk == node.disk.0)
    };
    roster.members() == members.keys().copied().collect() && members.iter().all(is_known)
}

/// Checks that the future members reach each other, and gives ids to the spares among them.
fn prepare(survey: &mut Survey<'_>, future: &[Member]) -> Result<Members, Failure> {
    let (mut unused_ids, roster) = (survey.unused_ids(), survey.roster.clone());
    repeat(STARTING_TIME, || probe(survey, future))?;
    let own_ids: Vec<_> = future.iter().map(|node| survey.member_report(node)?.id).collect();
    let mut members = Members::new();
    for (node, own_id) in future.iter().zip(own_ids) {
        let (id, disk) = match own_id {
            Some(own) => own,
            None => admit(survey, node, unused_ids.next(), &roster)?,
        };
        let member = eras::Member::new(DiskNumber(disk), node.name.clone(), node.address.clone());
        if let Some(other) = members.insert(id, member) {
            let remedy = survey.fresh_start(node);
            return Err(Failure::failed(format!(
                "node {} has the same id as node {}; {remedy}",
                node.name, other.name
            )));
        }
    }
    Ok(members)
}

/// Offers an id to a spare. Returns the id that it has afterwards, and the number of its disk.
fn admit(
    survey: &mut Survey<'_>,
    spare: &Member,
    id: Option<NodeId>,
    roster: &Roster,
) -> Result<(NodeId, u64), Failure> {
    let id = id.ok_or_else(|| Failure::failed(format!(
        "all {} ids of this generation are used; found the cluster anew with `regent init --again`",
        NodeSet::CAPACITY
    )))?;
    let request = PeerRequest::Admit { id, roster: roster.clone() };
    repeat(STARTING_TIME, || {
        survey.ask([&*spare.address].into_iter(), &request);
        let own = survey.member_report(spare).and_then(|report| report.id);
        own.ok_or_else(|| {
            Obstacle::Passing(format!(
                "node {} has not started with its id; see its log",
                spare.name
            ))
        })
    })
}

/// Asks each future member to try all of them, and waits for the results.
fn probe(survey: &mut Survey<'_>, future: &[Member]) -> Result<(), Obstacle> {
    let number = random_number().map_err(|error| Obstacle::Lasting(error.into()))?;
    let unreached = repeat(STARTING_TIME, || {
        survey.ask(addresses(future), &PeerRequest::Probe { number, nodes: future.to_vec() });
        let result = |node: &Member| {
            match survey.member_report(node).and_then(|report| report.probe.as_ref()) {
            Some((finished, silent)) if *finished == number => Ok(silent.first().map(|Member { name, address }| {
                format!("node {} does not reach node {name} at {address}; check that address and the firewalls", node.name)
            })),
            _ => Err(Obstacle::Passing(format!("node {} does not answer any more", node.name))),
        }
        };
        future.iter().map(result).collect::<Result<Vec<_>, _>>()
    });
    unreached
        .map_err(Obstacle::Lasting)?
        .into_iter()
        .flatten()
        .next()
        .map_or(Ok(()), |reason| Err(Obstacle::Passing(reason)))
}

/// Sends a change to the present members. Succeeds if one of them has followed it.
fn request_change(survey: &mut Survey<'_>, stop: Stop) -> Result<(), Obstacle> {
    let (era, members) = (stop.era, stop.members.clone());
    let mut addresses = survey.member_addresses();
    addresses.extend(members.values().map(|node| node.address.clone()));
    survey.ask(addresses.iter().map(String::as_str), &PeerRequest::Change(stop));
    match survey.roster.era > era {
        true if has_members(&survey.roster, &members) => Ok(()),
        true => Err(Obstacle::Lasting(Failure::failed(format!(
            "another change came first, and the members are {}; repeat the command if it still applies",
            survey.roster
        )))),
        false => Err(Obstacle::Passing(
            "the present members have not agreed on the change, but may still; keep all nodes running, see `regent status`, \
             and repeat the command".to_owned(),
        )),
    }
}

/// Waits until all members work in their era. After `patience`, it is enough that a majority has entered it.
fn await_completion(
    survey: &mut Survey<'_>,
    future: &[Member],
    patience: Span,
) -> Result<(), Failure> {
    let (era, mut entered) = (survey.roster.era, 0);
    let waited = repeat(patience, || {
        survey.ask(addresses(future), &PeerRequest::Report);
        let has_entered = |node: &&Member| {
            survey.member_report(node).is_some_and(|report| report.entered_era >= Some(era))
        };
        let works = |node: &&Member| {
            has_entered(node) && survey.reports[&node.address].has_majority == Some(true)
        };
        entered = future.iter().filter(has_entered).count().max(entered);
        let absent: Vec<_> = future.iter().filter(|node| !works(node)).cloned().collect();
        if absent.is_empty() { Ok(()) } else { Err(Obstacle::Passing(names(&absent))) }
    });
    match waited.map_err(|failure| failure.message) {
        Err(absent) if entered * 2 <= future.len() => Err(Failure::failed(format!(
            "the change is decided, but not complete: {absent} have not followed it. Keep all old and new nodes running, and \
             repeat the command"
        ))),
        Err(absent) => {
            log::note(format!(
                "warning: the change is complete, but these nodes do not work yet: {absent}"
            ));
            Ok(())
        }
        Ok(()) => Ok(()),
    }
}

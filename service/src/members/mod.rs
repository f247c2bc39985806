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
use crate::program_file::ProgramFile;
use crate::protocol::PeerRequest;
use crate::roster::Roster;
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
        if !survey.roster.is_complete {
            log::note(
                "the change to these members is not complete; keep the removed nodes running",
            );
        }
        log::result(&survey.roster);
        return Ok(exit::SUCCESS);
    }
    let unchanged = |failure: Failure| {
        Failure::new(failure.code, format!("this command changed nothing: {}", failure.message))
    };
    // The members may not know of a spare on this computer.
    let local_nodes = cluster.local_nodes()?;
    let given = args.nodes.iter().filter_map(|node| node.address.as_deref());
    let given: Vec<_> = given.chain(addresses(&local_nodes)).collect();
    let future =
        repeat(STARTING_TIME, || survey.explore(&given).and_then(|()| survey.check(&args.nodes)))
            .map_err(unchanged)?;
    let before = survey.roster.clone();
    let members = prepare(&mut survey, &future).map_err(unchanged)?;
    // The log may first need a new leader.
    let patience = STARTING_TIME + cluster.settings.term;
    if !has_members(&before, &members) {
        log::note(format!("changing the members: {}", describe_change(&before, &members)));
        repeat(patience, || request_change(&mut survey, Stop::new(before.era, members.clone())))?;
        log::note("the change is decided; waiting for the new members");
    }
    await_completion(&mut survey, (&future, &members), patience)?;
    log::result(format!(
        "The members are {}, of which {} may fail.",
        names(&future),
        (future.len() - 1) / 2
    ));
    for node in before.members().iter().filter(|node| !members.contains_key(node)) {
        let (name, address) = (before.name(node), before.address(node));
        if future.iter().all(|node| node.address != address) {
            log::result(format!("Node {name} at {address} is removed, and can be switched off."));
        }
    }
    let orders = survey.reports.values().filter_map(|report| report.drain_orders.as_ref());
    for Member { name, address } in &future {
        if orders
            .clone()
            .filter_map(|orders| orders.get(name))
            .max()
            .is_some_and(|order| order.is_drained)
        {
            log::result(format!(
                "Node {name} at {address} is drained, until `regent drain {name} --undo`."
            ));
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

fn describe_change(before: &Roster, members: &Members) -> String {
    let removed = before.members().iter().filter(|id| !members.contains_key(id));
    let removed = removed.map(|id| format!("{}={} leaves", before.name(id), before.address(id)));
    let changed = members.iter().filter(|(id, node)| before.address(**id) != node.address);
    let changed = changed.map(|(id, eras::Member { name, address, .. })| {
        match before.nodes.contains_key(id) {
            true => format!("{name} moves to {address}"),
            false => format!("{name}={address} joins"),
        }
    });
    removed.chain(changed).collect::<Vec<_>>().join(", ")
}

/// Fails if the newest known members are other ones. An earlier, interrupted command may still take effect.
fn require_members(roster: &Roster, members: &Members) -> Result<(), Obstacle> {
    has_members(roster, members).then_some(()).ok_or_else(|| {
        Obstacle::Lasting(Failure::failed(format!(
            "another change came first, and the members are {roster}; repeat the command if it still applies"
        )))
    })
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
        true => require_members(&survey.roster, &members),
        false => Err(Obstacle::Passing(
            "the present members have not agreed on the change, but may still; keep all nodes running, see `regent status`, \
             and repeat the command".to_owned(),
        )),
    }
}

/// Waits until all members work in their era. After `patience`, it is enough that a majority has entered it.
fn await_completion(
    survey: &mut Survey<'_>,
    (future, members): (&[Member], &Members),
    patience: Span,
) -> Result<(), Failure> {
    let (era, mut entered) = (survey.roster.era, 0);
    let waited = repeat(patience, || {
        survey.ask(addresses(future), &PeerRequest::Report);
        require_members(&survey.roster, members)?;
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
    let Err(failure) = waited else { return Ok(()) };
    let absent = &failure.message;
    if !has_members(&survey.roster, members) {
        return Err(failure);
    } else if entered * 2 <= future.len() {
        return Err(Failure::failed(format!(
            "the change is decided, but not complete; it still waits for {absent}. Keep all old and new nodes running, and \
             repeat the command"
        )));
    }
    log::note(format!(
        "warning: the change is complete, but these nodes do not work yet: {absent}"
    ));
    Ok(())
}

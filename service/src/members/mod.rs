//! `regent members`: changes the members of a running cluster.
//!
//! The command asks the nodes directly, so it works on any computer with the key. It keeps no state: each step can be
//! repeated, and the log accepts a change only in the era that it names. The checks in `survey` keep the cluster available;
//! its safety does not depend on them.

mod dry_run;
mod survey;

use crate::args::MembersArgs;
use crate::cluster::{Cluster, Place};
use crate::exit::{self, Failure, Outcome};
use crate::log;
use crate::peers::{Answers, Credentials};
use crate::program_file::ProgramFile;
use crate::protocol::PeerRequest;
use crate::roster::Roster;
use crate::settings::Member;
use interregnum_core::paxos::eras::{self, DiskNumber, Stop};
use interregnum_core::{NodeId, NodeSet, Span};
use interregnum_host::{now, random_number};
use std::collections::BTreeMap;
use std::thread;
use std::time::Duration;
use survey::{Obstacle, Survey};

/// The longest wait for a node that may just have been started.
const STARTING_TIME: Span = Span::secs(5);

type Members = BTreeMap<NodeId, eras::Member>;

pub(crate) fn members(place: &Place, args: &MembersArgs) -> Outcome {
    let cluster = Cluster::read(place)?;
    let keys = cluster.keys()?;
    let roster = ProgramFile::newest_roster(&cluster)?;
    let mut survey = Survey {
        sender: Credentials { cluster: &cluster, keys: &keys },
        roster,
        answers: Answers::default(),
    };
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
    // The members may not know of a spare on this computer.
    let local_nodes = cluster.local_nodes()?;
    let given = args.nodes.iter().filter_map(|node| node.address.as_deref());
    let given: Vec<_> = given.chain(addresses(&local_nodes)).collect();
    repeat(STARTING_TIME, || survey.explore(&given)).map_err(unchanged)?;
    let first_era = survey.roster.era;
    let future = check(&mut survey, args, &given)
        .map_err(|failure| blame_rival(&mut survey, first_era, &[], unchanged(failure)))?;
    if args.dry_run {
        repeat(STARTING_TIME, || probe(&mut survey, &future)).map_err(unchanged)?;
        log::result("The change is possible. This was a dry run, so nothing has changed.");
        return Ok(exit::SUCCESS);
    }
    let before = survey.roster.clone();
    let differences = survey.differences(&future);
    // The log may first need a new leader.
    let patience = STARTING_TIME + cluster.settings.term;
    let decided = prepare(&mut survey, &future).map_err(unchanged).and_then(|members| {
        if !has_members(&before, &members) {
            log::note(format!("changing the members: {differences}"));
            repeat(patience, || {
                request_change(&mut survey, Stop::new(before.era, members.clone()))
            })?;
            log::note("the change is decided; waiting for the new members");
        }
        Ok(members)
    });
    let members =
        decided.map_err(|failure| blame_rival(&mut survey, before.era, &future, failure))?;
    await_completion(&mut survey, &future, &members, patience)?;
    log::result(format!(
        "The members are {}, of which {} may fail.",
        names(&future),
        (future.len() - 1) / 2
    ));
    for node in before.members().iter().filter(|node| !members.contains_key(node)) {
        let name = before.name(node);
        let address = before.address(node);
        if future.iter().all(|node| node.address != address) {
            log::result(format!("Node {name} at {address} is removed, and can be switched off."));
        }
    }
    for Member { name, address } in future.iter().filter(|node| survey.is_drained(&node.name)) {
        log::result(format!(
            "Node {name} at {address} is drained, until `regent drain {name} --undo`."
        ));
    }
    Ok(exit::SUCCESS)
}

fn unchanged(failure: Failure) -> Failure {
    Failure::new(failure.code, format!("this command changed nothing: {}", failure.message))
}

/// Returns the future members, once a change to them is safe. A dry run describes the change even if it would stop programs.
fn check(
    survey: &mut Survey<'_>,
    args: &MembersArgs,
    given: &[&str],
) -> Result<Vec<Member>, Failure> {
    // The members notice after 0.3 terms that a node has died.
    let started_at = now();
    let patience = STARTING_TIME + survey.sender.cluster.settings.term.mul_div_floor(1, 2);
    let mut is_fresh = true;
    let mut description = None;
    let future = repeat(patience, || {
        if !std::mem::take(&mut is_fresh) {
            survey.explore(given)?;
        }
        let has_waited = now().since(started_at) > STARTING_TIME;
        let future = survey.check(&args.nodes).map_err(|obstacle| match obstacle {
            Obstacle::Passing(reason) if has_waited => Obstacle::Lasting(Failure::failed(reason)),
            obstacle => obstacle,
        })?;
        description = args.dry_run.then(|| dry_run::describe(survey, &future));
        survey.check_leaving(&future, has_waited).and(Ok(future))
    });
    if let Some(text) = description {
        log::result(text);
    }
    future
}

/// Replaces a failure by its cause, if other members than the `future` ones have followed those of `era` meanwhile.
fn blame_rival(survey: &mut Survey<'_>, era: u64, future: &[Member], failure: Failure) -> Failure {
    let _ = survey.explore(&Vec::from_iter(addresses(future)));
    let roster = &survey.roster;
    let outcome = match roster.era - era {
        0 => return failure,
        _ if survey.differences(future).is_empty()
            && roster.members().len() as usize == future.len() =>
        {
            "the change is decided at last"
        }
        1 => "another change came first",
        _ => "several changes were made meanwhile, perhaps also this one",
    };
    let unfit = future.iter().find_map(|node| match survey.check_node(node) {
        Err(Obstacle::Lasting(failure)) => Some(format!(". But {}", failure.message)),
        _ => None,
    });
    Failure::failed(format!(
        "{outcome}, and the members are {roster}; repeat the command if it still applies{}",
        unfit.unwrap_or_default()
    ))
}

/// Repeats a step until it succeeds, meets a lasting obstacle, or has taken this long.
fn repeat<T>(patience: Span, mut step: impl FnMut() -> Result<T, Obstacle>) -> Result<T, Failure> {
    let give_up_at = now().after(patience);
    let mut pause = Duration::from_millis(25);
    loop {
        pause = (pause * 2).min(Duration::from_millis(400));
        match step() {
            Ok(result) => return Ok(result),
            Err(Obstacle::Passing(_)) if now() < give_up_at => thread::sleep(pause),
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

/// Fails if the newest known members are other ones. An earlier, interrupted command may still take effect.
fn require_members(roster: &Roster, members: &Members) -> Result<(), Obstacle> {
    has_members(roster, members).then_some(()).ok_or_else(|| {
        Obstacle::Lasting(Failure::failed(format!(
            "the members were as wanted, but another change has followed, and now they are {roster}"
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
    let mut unused_ids = survey.unused_ids();
    let roster = survey.roster.clone();
    repeat(STARTING_TIME, || probe(survey, future))?;
    let own_ids: Vec<_> = future.iter().map(|node| survey.member_report(node)?.id).collect();
    let mut members = Members::new();
    for (node, own_id) in future.iter().zip(own_ids) {
        let (id, disk) = match own_id {
            Some(own) => own,
            None => {
                let id = reserve_id(survey, node, future, &mut unused_ids)?;
                admit(survey, node, id, &roster)?
            }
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

/// Returns the first of these ids that the members keep for a spare.
fn reserve_id(
    survey: &mut Survey<'_>,
    spare: &Member,
    future: &[Member],
    unused_ids: impl Iterator<Item = NodeId>,
) -> Result<NodeId, Failure> {
    for id in unused_ids {
        if repeat(STARTING_TIME, || survey.reserve(id, spare, future))? {
            return Ok(id);
        }
    }
    Err(Failure::failed(format!(
        "all {} ids of this generation are used; found the cluster anew with `regent init --again`",
        NodeSet::CAPACITY
    )))
}

/// Offers an id to a spare. Returns the id that it has afterwards, and the number of its disk.
fn admit(
    survey: &mut Survey<'_>,
    spare: &Member,
    id: NodeId,
    roster: &Roster,
) -> Result<(NodeId, u64), Failure> {
    let request = PeerRequest::Admit { id, roster: roster.clone() };
    repeat(STARTING_TIME, || {
        survey.ask([&*spare.address].into_iter(), &request);
        let own = survey.member_report(spare).and_then(|report| report.id);
        own.ok_or_else(|| survey.error_of(spare, "has not started with its id; see its log"))
    })
}

/// Asks each future member to try all of them, and waits for the results.
fn probe(survey: &mut Survey<'_>, future: &[Member]) -> Result<(), Obstacle> {
    let number = random_number().map_err(|error| Obstacle::Lasting(error.into()))?;
    // Each node may first wait for its name server.
    let unreached = repeat(STARTING_TIME.times(4), || {
        survey.ask(addresses(future), &PeerRequest::Probe { number, nodes: future.to_vec() });
        let result = |node: &Member| {
            let report = survey.member_report(node);
            let report = report.ok_or_else(|| survey.error_of(node, "does not answer any more"))?;
            let finished = report.probe.as_ref().filter(|(finished, _)| *finished == number);
            let (_, silent) =
                finished.ok_or_else(|| survey.error_of(node, "is still trying the others"))?;
            let why =
                report.probe_error.as_deref().unwrap_or("check that address and the firewalls");
            Ok(silent.first().map(|Member { name, address }| {
                format!("node {} does not reach node {name} at {address}; {why}", node.name)
            }))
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
    let era = stop.era;
    let members = stop.members.clone();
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
    future: &[Member],
    members: &Members,
    patience: Span,
) -> Result<(), Failure> {
    let era = survey.roster.era;
    let mut entered = 0;
    let waited = repeat(patience, || {
        survey.ask(addresses(future), &PeerRequest::Report);
        require_members(&survey.roster, members)?;
        let has_entered = |node: &&Member| {
            survey.member_report(node).is_some_and(|report| report.entered_era >= Some(era))
        };
        let works = |node: &&Member| {
            has_entered(node) && survey.answers.reports[&node.address].has_majority == Some(true)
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

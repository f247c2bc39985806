//! `regent init` founds a cluster, and `regent join` prepares a further node.
//!
//! A data folder cannot be copied, so each computer creates its own.

use crate::args::{InitArgs, JoinArgs};
use crate::cluster::{Cluster, Place, SETTINGS_FILE, write_whole};
use crate::election::Election;
use crate::exit::{self, Failure, Outcome};
use crate::peers::Credentials;
use crate::program_file::ProgramFile;
use crate::protocol::PeerRequest;
use crate::roster::{KnownNode, Roster};
use crate::settings::{KEY_FILE, Member, Settings, default_term};
use crate::{address, log, peers};
use interregnum_core::leadership::RoleName;
use interregnum_core::paxos::eras::DiskNumber;
use interregnum_core::{NodeId, Span};
use interregnum_host::{DataFolder, Keys, names, random_number};
use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;

pub(crate) fn init(place: &Place, args: &InitArgs) -> Outcome {
    let cluster = match (args.again, args.nodes.is_empty(), &place.node) {
        (true, ..) => next_generation(place, args)?,
        (false, false, _) => first_generation(place, args)?,
        (false, true, Some(name)) if args.term.is_none() && !args.record => {
            return create_founder(&Cluster::read(place)?, name);
        }
        (false, true, _) => {
            return Err(Failure::usage(
                "expected `--nodes NAME=ADDRESS,...` to found a cluster, or only `--node NAME` on a further computer",
            ));
        }
    };
    cluster.settings.check().map_err(Failure::usage)?;
    let founders = Roster::of_founders(&cluster);
    let own_nodes = match &place.node {
        Some(name) => vec![founders.find(name)?],
        None => founders
            .members()
            .iter()
            .filter(|node| is_own_address(founders.address(*node)))
            .collect(),
    };
    fs::create_dir_all(&cluster.folder).map_err(Failure::of_file(&cluster.folder))?;
    if cluster.folder.join(KEY_FILE).exists() {
        cluster.keys()?;
    } else {
        Keys::create(&cluster.folder.join(KEY_FILE))?;
    }
    write_whole(&cluster.folder.join(SETTINGS_FILE), &cluster.settings.to_toml(), 0o644)?;
    for &node in &own_nodes {
        create_node(&cluster, founders.name(node), node)?;
    }
    print_next_steps(&cluster, &founders, &own_nodes);
    Ok(exit::SUCCESS)
}

fn new_id() -> Result<String, Failure> {
    Ok(format!("{:016x}", random_number()?))
}

fn first_generation(place: &Place, args: &InitArgs) -> Result<Cluster, Failure> {
    let folder = place.dir.as_deref().unwrap_or(Path::new("."));
    let folder = std::path::absolute(folder).map_err(Failure::of_file(folder))?;
    let settings = Settings {
        id: new_id()?,
        generation: 0,
        term: args.term.unwrap_or(default_term()),
        earlier_term: None,
        group: None,
        record: args.record,
        nodes: args.nodes.clone(),
    };
    let cluster = Cluster { folder, settings };
    let node_folders = cluster.settings.nodes.iter().map(|node| cluster.node_folder(&node.name));
    let mut paths = [cluster.folder.join(SETTINGS_FILE)].into_iter().chain(node_folders);
    match paths.find(|path| path.exists()) {
        Some(path) => Err(Failure::usage(format!(
            "{} exists; choose another folder with `--dir`, or change the nodes of that cluster with `regent members`",
            path.display()
        ))),
        None => Ok(cluster),
    }
}

/// Returns the successor of the cluster. Both would elect leaders, so no service of the old one may run.
fn next_generation(place: &Place, args: &InitArgs) -> Result<Cluster, Failure> {
    let cluster = Cluster::read(place)?;
    // The settings may be older than the nodes, or edited since the nodes last ran.
    let mut generation = cluster.settings.generation;
    let mut longest_term = cluster.settings.term;
    for node in cluster.local_nodes()? {
        if let Some(file) = ProgramFile::find(&cluster, &node)? {
            generation = generation.max(file.generation);
            longest_term = longest_term.max(file.longest_term);
        }
    }
    let roster = ProgramFile::newest_roster(&cluster)?;
    require_stopped(&cluster, &roster)?;
    if roster.era > 0 && args.nodes.is_empty() {
        return Err(Failure::usage(format!(
            "the members have changed since the founding, so name the new founders; the last members known here are \
             `--nodes {roster}`"
        )));
    }
    let Cluster { folder, settings: old } = cluster;
    let settings = Settings {
        id: new_id()?,
        generation: generation.saturating_add(1),
        term: args.term.unwrap_or(old.term),
        earlier_term: old.earlier_term.max(Some(longest_term)),
        group: old.group,
        record: old.record || args.record,
        nodes: if args.nodes.is_empty() { old.nodes } else { args.nodes.clone() },
    };
    Ok(Cluster { folder, settings })
}

/// Fails if a member accepts a connection, or if a removed node answers: another program may have its address by now.
fn require_stopped(cluster: &Cluster, roster: &Roster) -> Result<(), Failure> {
    let (members, removed): (Vec<_>, Vec<_>) =
        roster.nodes.values().partition(|node| node.is_member);
    for node in &members {
        names::refresh(&node.address);
    }
    let mut running = members.iter().copied().find(|node| address::accepts(&node.address));
    if running.is_none() && !removed.is_empty() {
        let addresses = removed.iter().map(|node| &*node.address);
        let reports = peers::ask_addresses(
            Credentials { cluster, keys: &cluster.keys()? },
            addresses,
            &PeerRequest::Report,
        )
        .reports;
        running = removed.into_iter().rfind(|node| reports.contains_key(&node.address));
    }
    for KnownNode { name, address, .. } in members {
        if let Err(error) = names::last_addresses(address) {
            log::note(format!("warning: node {name} may still run, and must be stopped: {error}"));
        }
    }
    running.map_or(Ok(()), |KnownNode { name, address, .. }| {
        Err(Failure::failed(format!(
            "node {name} still runs at {address}; stop the services of all nodes first"
        )))
    })
}

/// Prepares a spare. Its data folder is created when `regent members` gives it an id.
pub(crate) fn join(place: &Place, JoinArgs { spare }: &JoinArgs) -> Outcome {
    let without_files = |failure: Failure| {
        let reason = failure.message.split("; name the").next().unwrap_or_default();
        Failure::usage(format!(
            "{reason}; `join` needs copies of a member's {SETTINGS_FILE} and {KEY_FILE}"
        ))
    };
    let cluster = Cluster::read(place).map_err(without_files)?;
    let Member { name, address } = spare;
    cluster.keys().map_err(without_files)?;
    let folder = cluster.log_folder(name);
    if DataFolder::exists(&folder) {
        let has_joined = DataFolder::check(&folder).is_ok_and(|own| {
            own.cluster == cluster.number() && own.process.node.0 >= cluster.founder_count()
        });
        if has_joined && !matches!(cluster.joined(name), Ok(Some(_))) {
            cluster.write_joined(spare)?;
            log::result(format!(
                "Restored {name}.joined. Start the node with `regent serve --node {name}`."
            ));
            return Ok(exit::SUCCESS);
        }
        return Err(Failure::usage(format!(
            "{}: node {name} has data here, so it needs no `join`. Only if it was removed, or that data is damaged or from a \
             backup, stop its service and delete this folder first",
            folder.display()
        )));
    }
    if !is_own_address(address) {
        log::note(format!("warning: {address} is no address of this computer yet"));
    }
    create_node_folder(&cluster, name)?;
    let mut file = ProgramFile::read(&cluster, spare)?;
    if std::mem::take(&mut file.has_had_id) {
        file.save()?;
    }
    cluster.write_joined(spare)?;
    let has_data = |node: &Member| cluster.log_folder(&node.name).exists();
    if let Some(other) =
        cluster.local_nodes()?.into_iter().find(|node| node.name != *name && has_data(node))
    {
        log::note(format!(
            "warning: this folder also has node {}, so `regent serve` now needs `--node`. To undo this, delete {name} and \
             {name}.joined here",
            other.name
        ));
    }
    // The socket of a predecessor would hide that this node is a spare.
    let _ = fs::remove_file(cluster.socket(name));
    log::result(format!(
        "Created the spare {name}. Start it with `regent serve --node {name}`. Then run `regent members` with all future \
         members, among them {name}={address}; without a list, it prints the present ones."
    ));
    Ok(exit::SUCCESS)
}

/// Creates the folder of a founder, unless another node knows that it has run before.
fn create_founder(cluster: &Cluster, name: &str) -> Outcome {
    let founders = Roster::of_founders(cluster);
    let node = founders.find(name).map_err(|failure| {
        Failure::usage(format!(
            "{}. A further node needs `regent join`; after `init --again`, first copy the new {SETTINGS_FILE}",
            failure.message
        ))
    })?;
    let folder = cluster.log_folder(name);
    if folder.exists() || cluster.joined(name)?.is_some() {
        return Err(Failure::usage(format!("{}: this node exists already", folder.display())));
    }
    let own = cluster.find(name)?;
    let has_run = Failure::failed(format!(
        "node {name} has run before, and with an empty folder it would break its promises to the others. {}",
        ProgramFile::remedy(cluster, &own)
    ));
    if let Some(file) = ProgramFile::find(cluster, &own)? {
        let Settings { generation, earlier_term, .. } = cluster.settings;
        if file.generation == generation && file.longest_term > Span::ZERO {
            return Err(has_run);
        } else if file.generation > generation {
            return Err(Failure::failed(format!(
                "node {name} has run generation {}, so this {SETTINGS_FILE} is outdated; copy the newest one",
                file.generation
            )));
        } else if file.longest_term > earlier_term.unwrap_or_default() {
            return Err(Failure::failed(format!(
                "node {name} has run with a term of {}, and this generation does not wait for that; stop all services, and \
                 run `regent init --again` on this computer",
                file.longest_term
            )));
        }
    }
    let others = cluster
        .settings
        .nodes
        .iter()
        .filter(|other| other.name != name)
        .map(|other| &*other.address);
    let answers = peers::ask_addresses(
        Credentials { cluster, keys: &cluster.keys()? },
        others,
        &PeerRequest::Report,
    );
    let reports = &answers.reports;
    let reasons = answers.reasons();
    if reports.values().any(|report| report.known_nodes.contains(&node)) {
        return Err(has_run);
    }
    create_node(cluster, name, node)?;
    // A single founder may have been joined by nodes that the settings do not name.
    if reports.is_empty() || reports.len() + 1 < cluster.settings.nodes.len() {
        log::note(format!(
            "warning: not all nodes answer, so none may remember node {name}{reasons}. If it has run in this generation and lost \
             its data, do not start it; delete its folder, and run `regent join`"
        ));
    }
    log::result(format!("Created node {name}. Start it with:\n  regent serve --node {name}"));
    Ok(exit::SUCCESS)
}

fn is_own_address(address: &str) -> bool {
    address::resolve(address).iter().any(address::is_own)
}

fn create_node_folder(cluster: &Cluster, name: &str) -> Result<(), Failure> {
    let folder = cluster.node_folder(name);
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(&folder)
        .map_err(Failure::of_file(&folder))?;
    ProgramFile::create_if_missing(&folder)
}

/// Creates the data folder of a founder, or of a spare that has got its id.
pub(crate) fn create_node(cluster: &Cluster, name: &str, node: NodeId) -> Result<(), Failure> {
    create_node_folder(cluster, name)?;
    if node.0 < cluster.founder_count() {
        // It may have joined an earlier generation.
        let _ = fs::remove_file(cluster.joined_file(name));
    }
    let election = Election::new(node, cluster.founder_count(), cluster.settings.term);
    let records = election.initial_records::<RoleName>(DiskNumber(random_number()?));
    Ok(DataFolder::create(&cluster.log_folder(name), cluster.identity(node), &records)?)
}

fn print_next_steps(cluster: &Cluster, founders: &Roster, own_nodes: &[NodeId]) {
    let folder = cluster.folder.display();
    let count = cluster.founder_count();
    let term = cluster.settings.term;
    let may_fail = (count - 1) / 2;
    log::result(format!(
        "Founded a cluster in {folder}. Nodes: {count}, of which {may_fail} may fail. Term: {term}."
    ));
    if let Some(wait) = cluster.settings.earlier_term {
        log::result(format!(
            "At their first start, the services wait {wait} for earlier terms to end."
        ));
    }
    if !own_nodes.is_empty() {
        log::result("On this computer, run:");
    }
    for node in own_nodes {
        log::result(format!("  regent serve --node {}", founders.name(*node)));
    }
    for node in founders.members().iter().filter(|node| !own_nodes.contains(node)) {
        let name = founders.name(node);
        let address = founders.address(node);
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
        log::result(format!(
            "Copy {SETTINGS_FILE} and {KEY_FILE} to the cluster's folder on {host}, and run there:\n  \
             regent init --node {name}\n  regent serve --node {name}"
        ));
    }
}

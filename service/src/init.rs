//! `regent init`: founds a cluster, and creates the data folders of this computer's nodes.
//!
//! A data folder cannot be copied, so each computer creates its own.

use crate::args::InitArgs;
use crate::cluster::{
    Cluster, KEY_FILE, Place, SETTINGS_FILE, Settings, default_term, write_whole,
};
use crate::election::Election;
use crate::exit::{self, Failure, Outcome};
use crate::protocol::PeerRequest;
use crate::serve::ProgramFile;
use crate::{address, log, peers};
use interregnum_core::NodeId;
use interregnum_core::leadership::RoleName;
use interregnum_host::{DataFolder, Keys, random_number};
use std::fs::{self, DirBuilder};
use std::net::TcpStream;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;
use std::time::Duration;

pub(crate) fn init(place: &Place, args: &InitArgs) -> Outcome {
    let cluster = match (args.again, args.nodes.is_empty(), &place.node) {
        (true, ..) => next_generation(place, args)?,
        (false, false, _) => first_generation(place, args)?,
        (false, true, Some(name)) if args.term.is_none() && !args.record => {
            return join(&Cluster::read(place)?, name);
        }
        (false, true, _) => {
            return Err(Failure::usage(
                "expected `--nodes NAME=ADDRESS,...` to found a cluster, or only `--node NAME` on a further computer",
            ));
        }
    };
    cluster.settings.check().map_err(Failure::usage)?;
    let own_nodes = match &place.node {
        Some(name) => vec![cluster.find(name)?],
        None => cluster.nodes().filter(|node| is_own_address(&cluster, *node)).collect(),
    };
    fs::create_dir_all(&cluster.folder).map_err(Failure::of_file(&cluster.folder))?;
    if cluster.folder.join(KEY_FILE).exists() {
        cluster.keys()?;
    } else {
        Keys::create(&cluster.folder.join(KEY_FILE))?;
    }
    write_whole(&cluster.folder.join(SETTINGS_FILE), &cluster.settings.to_toml(), 0o644)?;
    own_nodes.iter().try_for_each(|node| create_node(&cluster, *node))?;
    print_next_steps(&cluster, &own_nodes);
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
    let node_folders = cluster.nodes().map(|node| cluster.node_folder(node));
    let mut paths = [cluster.folder.join(SETTINGS_FILE)].into_iter().chain(node_folders);
    match paths.find(|path| path.exists()) {
        Some(path) => Err(Failure::usage(format!(
            "{} exists; choose another folder with `--dir`, or found that cluster anew with `--again`",
            path.display()
        ))),
        None => Ok(cluster),
    }
}

/// Returns the successor of the cluster. Both would elect leaders, so no service of the old one may run.
fn next_generation(place: &Place, args: &InitArgs) -> Result<Cluster, Failure> {
    let cluster = Cluster::read(place)?;
    // The settings may be older than the nodes, or edited since the nodes last ran.
    let (mut generation, mut longest_term) = (cluster.settings.generation, cluster.settings.term);
    for node in cluster.nodes() {
        if let Some(file) = ProgramFile::find(&cluster.node_folder(node))? {
            generation = generation.max(file.generation);
            longest_term = longest_term.max(file.longest_term);
        }
    }
    let Cluster { folder, settings: old } = cluster;
    let timeout = Duration::from_secs(1);
    for member in &old.nodes {
        let answers = |address| TcpStream::connect_timeout(address, timeout).is_ok();
        if address::resolve(&member.address).iter().any(answers) {
            return Err(Failure::failed(format!(
                "node {} still runs at {}; stop the services of all nodes first",
                member.name, member.address
            )));
        }
    }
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

/// Creates the folder of one node, unless another node knows that it has run before.
fn join(cluster: &Cluster, name: &str) -> Outcome {
    let node = cluster.find(name)?;
    let folder = cluster.log_folder(node);
    if folder.exists() {
        return Err(Failure::usage(format!("{}: this node exists already", folder.display())));
    }
    if let Some(file) = ProgramFile::find(&cluster.node_folder(node))? {
        let Settings { generation, earlier_term, .. } = cluster.settings;
        if file.generation > generation || file.longest_term > earlier_term.unwrap_or_default() {
            return Err(Failure::failed(format!(
                "node {name} has run generation {} with a term of {}, and {SETTINGS_FILE} does not allow for that; stop all \
                 services, and run `regent init --again` on this computer",
                file.generation, file.longest_term
            )));
        }
    }
    let others = cluster.nodes().filter(|other| *other != node);
    let reports = peers::ask(cluster, &cluster.keys()?, others, |_| PeerRequest::Report);
    if reports.values().any(|report| report.known_nodes.contains(&node)) {
        return Err(Failure::failed(format!(
            "node {name} has run before, and with an empty folder it would break its promises to the others; found the \
             cluster anew with `regent init --again`"
        )));
    }
    create_node(cluster, node)?;
    if reports.len() + 1 < cluster.settings.nodes.len() {
        log::note(format!(
            "warning: not all nodes answer, so none may remember node {name}. If it has run in this generation and lost \
             its data, do not start it; run `regent init --again`"
        ));
    }
    log::result(format!("Created node {name}. Start it with:\n  regent serve --node {name}"));
    Ok(exit::SUCCESS)
}

fn is_own_address(cluster: &Cluster, node: NodeId) -> bool {
    address::resolve(cluster.address(node)).iter().any(address::is_own)
}

fn create_node(cluster: &Cluster, node: NodeId) -> Result<(), Failure> {
    let folder = cluster.node_folder(node);
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(&folder)
        .map_err(Failure::of_file(&folder))?;
    ProgramFile::create_if_missing(&folder)?;
    let election = Election { node, node_count: cluster.node_count(), term: cluster.settings.term };
    let records = election.initial_records::<RoleName>();
    Ok(DataFolder::create(&cluster.log_folder(node), cluster.identity(node), &records)?)
}

fn print_next_steps(cluster: &Cluster, own_nodes: &[NodeId]) {
    let (folder, count) = (cluster.folder.display(), cluster.node_count());
    let (term, may_fail) = (cluster.settings.term, (count - 1) / 2);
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
        log::result(format!("  regent serve --node {}", cluster.name(*node)));
    }
    for node in cluster.nodes().filter(|node| !own_nodes.contains(node)) {
        let (name, address) = (cluster.name(node), cluster.address(node));
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
        log::result(format!(
            "Copy {SETTINGS_FILE} and {KEY_FILE} to the cluster's folder on {host}, and run there:\n  \
             regent init --node {name}\n  regent serve --node {name}"
        ));
    }
}

//! All that a start needs. `serve --check` and the status of a running service try the same, and change nothing.

use super::kill_time::KillTimeFile;
use crate::cluster::{Cluster, Place, SETTINGS_FILE};
use crate::exit::Failure;
use crate::peers::Credentials;
use crate::program_file::ProgramFile;
use crate::protocol::{PeerRequest, Request, Response};
use crate::roster::Roster;
use crate::settings::{KEY_FILE, Member};
use crate::{address, peers, socket};
use interregnum_host::{DataFolder, Error, Identity, Keys, names};
use nix::sys::statvfs::statvfs;
use nix::unistd::{AccessFlags, Group, Uid, access};
use std::fs;
use std::net::{SocketAddr, TcpListener, UdpSocket};

/// The group of the socket if the settings name none, and if it exists.
const DEFAULT_GROUP: &str = "regent";
const NOT_JOINED: &str = "this file is missing or outdated";
/// The files that a start has beside their predecessors for a moment.
const NEW_FILES: u32 = 4;

pub(super) fn own_node(cluster: &Cluster, place: &Place) -> Result<Member, Failure> {
    let mut nodes = cluster.local_nodes()?;
    if nodes.len() > 1 {
        // A replaced node leaves its list of programs behind.
        nodes.retain(|node| {
            cluster.log_folder(&node.name).exists()
                || cluster.joined(&node.name).is_ok_and(|joined| joined.is_some())
        });
    }
    let folders = fs::read_dir(&cluster.folder).into_iter().flatten().flatten();
    let mut unknown =
        folders.filter_map(|folder| folder.file_name().into_string().ok()).filter(|name| {
            place.node.as_ref().map_or(nodes.is_empty(), |wanted| wanted == name)
                && cluster.log_folder(name).is_dir()
                && cluster.find(name).is_err()
        });
    if let Some(name) = unknown.next() {
        return Err(cluster.lacks_joined(&name, NOT_JOINED));
    }
    match (&place.node, &nodes[..]) {
        (Some(name), _) => cluster.find(name),
        (None, [node]) => Ok(node.clone()),
        (None, []) => Err(Failure::usage(format!(
            "{} has no data folder; create one with `regent init --node NAME` for a founder that has never run, and else with \
             `regent join NAME=ADDRESS`",
            cluster.folder.display()
        ))),
        (None, nodes) => {
            let names: Vec<_> = nodes.iter().map(|node| &*node.name).collect();
            Err(Failure::usage(format!("expected `--node` with one of: {}", names.join(", "))))
        }
    }
}

/// Returns true for a spare that gets its data folder from `regent members`.
pub(super) fn is_without_id(cluster: &Cluster, own: &Member) -> Result<bool, Failure> {
    Ok(cluster.joined(&own.name)?.is_some()
        && !DataFolder::exists(&cluster.log_folder(&own.name))
        && !ProgramFile::read(cluster, own)?.has_had_id)
}

pub(super) fn socket_group(cluster: &Cluster) -> Result<Option<Group>, Failure> {
    let name = cluster.settings.group.as_deref();
    match (name, Group::from_name(name.unwrap_or(DEFAULT_GROUP)).ok().flatten()) {
        (Some(name), None) => {
            Err(Failure::usage(format!("this computer has no group `{name}` for the socket")))
        }
        (_, group) => Ok(group),
    }
}

/// Reads the small files, and returns the keys.
pub(super) fn check_files(cluster: &Cluster, own: &Member) -> Result<Keys, Failure> {
    let keys = cluster.keys()?;
    let path = cluster.log_folder(&own.name);
    let name = &own.name;
    if path.try_exists().is_ok_and(|exists| !exists) && !is_without_id(cluster, own)? {
        let cause = match ProgramFile::read(cluster, own) {
            Ok(file) if file.has_had_id && file.generation == cluster.settings.generation => {
                format!("Node {name} has run, so")
            }
            _ => format!(
                "If node {name} has never run, create it with `regent init --node {name}`. Otherwise"
            ),
        };
        return Err(Failure::usage(format!(
            "{}: no such folder. {cause} its data is lost. {}",
            path.display(),
            ProgramFile::remedy(cluster, own)
        )));
    }
    names::remember(&ProgramFile::read(cluster, own)?.names);
    KillTimeFile::check(&cluster.node_folder(name))?;
    Ok(keys)
}

pub(super) fn check_room(cluster: &Cluster, own: &Member) -> Result<(), Failure> {
    let data = cluster.log_folder(&own.name);
    let needed = DataFolder::room_for_start(&data);
    for folder in [cluster.node_folder(&own.name), data].iter().filter(|folder| folder.exists()) {
        let disk = access(folder, AccessFlags::W_OK)
            .and_then(|()| statvfs(folder))
            .map_err(Failure::of_file(folder))?;
        let blocks =
            if Uid::effective().is_root() { disk.blocks_free() } else { disk.blocks_available() };
        let lack = if u128::from(blocks) * u128::from(disk.fragment_size()) < needed.into() {
            format!("{} MiB", needed.div_ceil(1 << 20))
        } else if disk.files() > 0 && disk.files_available() < NEW_FILES.into() {
            format!("{NEW_FILES} inodes")
        } else {
            continue;
        };
        return Err(Failure::of_file(folder)(format!(
            "the disk has no room for a start, which needs {lack} of free space"
        )));
    }
    Ok(())
}

/// Tries to listen at an address. If the node's running service has the port, it tries only the IP address.
fn check_address(address: SocketAddr, has_port: bool) -> Result<(), Failure> {
    let mut any_port = address;
    any_port.set_port(0);
    let bound = if has_port {
        UdpSocket::bind(any_port).map(drop)
    } else {
        TcpListener::bind(address).map(drop)
    };
    bound.map_err(|error| Failure::failed(format!("{address}: {error}")))
}

/// Tries the addresses of a node and of its metrics, from outside of its service, which may run.
pub(super) fn check_ports(
    sender: Credentials<'_>,
    own: &Member,
    address: SocketAddr,
    metrics: Option<SocketAddr>,
) -> Result<(), Failure> {
    let request = Request::Status { asks_nodes: false, checks_data: false };
    let status = socket::ask(&sender.cluster.socket(&own.name), &request);
    let is_listed = || {
        let Ok(Response::Status(status)) = &status else { return false };
        let listed = status.nodes.iter().find(|node| node.name == own.name);
        listed.is_some_and(|node| address::resolve(&node.address).contains(&address))
    };
    // The status does not list the address of a spare, or of a node that has just moved.
    let answers = || {
        let text = address.to_string();
        let answers = peers::ask_addresses(sender, [&*text].into_iter(), &PeerRequest::Report);
        answers
            .reports
            .into_values()
            .filter_map(|report| report.member)
            .any(|node| node.name == own.name)
    };
    check_address(address, false).or_else(|_| check_address(address, is_listed() || answers()))?;
    metrics.map_or(Ok(()), |metrics| check_address(metrics, status.is_ok()))
}

/// Describes an edited address of another founder, if that node answers only at its old one. It may take seconds.
pub(super) fn wrong_address(
    sender: Credentials<'_>,
    own: &Member,
    roster: &Roster,
) -> Option<String> {
    let place = Place { dir: Some(sender.cluster.folder.clone()), node: None };
    let edited = Cluster::read(&place).ok()?.settings.nodes;
    // After a change of the members, the log has the addresses.
    if roster.era != 0 {
        return None;
    }
    edited.iter().filter(|node| node.name != own.name).find_map(|Member { name, address }| {
        let old = Some(roster.address(roster.find(name).ok()?)).filter(|old| old != address)?;
        let reports =
            peers::ask_addresses(sender, [old, address].into_iter(), &PeerRequest::Report).reports;
        let is_at = |address: &str| {
            reports
                .get(address)
                .is_some_and(|report| report.member.as_ref().is_none_or(|node| node.name == *name))
        };
        (is_at(old) && !is_at(address)).then(|| {
            format!("{SETTINGS_FILE} has {address} for node {name}, which answers only at {old}")
        })
    })
}

/// Reads the node's whole copy of the log, and looks up the socket's group. Both may take long.
pub(super) fn check_data(cluster: &Cluster, own: &Member) -> Result<(), Failure> {
    socket_group(cluster)?;
    if is_without_id(cluster, own)? {
        return Ok(());
    }
    let owner = DataFolder::check(&cluster.log_folder(&own.name));
    check_owner(cluster, own, owner.map_err(|error| with_remedy(cluster, own, &error))?)
}

pub(super) fn open_data(cluster: &Cluster, own: &Member) -> Result<DataFolder, Failure> {
    let folder = DataFolder::open(&cluster.log_folder(&own.name));
    let folder = folder.map_err(|error| with_remedy(cluster, own, &error))?;
    check_owner(cluster, own, folder.identity()).and(Ok(folder))
}

fn check_owner(cluster: &Cluster, own: &Member, owner: Identity) -> Result<(), Failure> {
    let founder = cluster.settings.nodes.get(owner.process.node.index());
    if owner != cluster.identity(owner.process.node)
        || founder.is_some_and(|founder| founder.name != own.name)
    {
        Err(misfit(cluster, own))
    } else if founder.is_none() && cluster.joined(&own.name)?.is_none() {
        Err(cluster.lacks_joined(&own.name, NOT_JOINED))
    } else {
        Ok(())
    }
}

fn misfit(cluster: &Cluster, own: &Member) -> Failure {
    Failure::usage(format!(
        "{}: this folder does not fit {SETTINGS_FILE}, whose id, generation and names of nodes must stay as they were; copy \
         that file from another member, and change the nodes with `regent members`",
        cluster.log_folder(&own.name).display()
    ))
}

/// Checks the files as they are now, for a service that has started with `running`. `shared_keys` are its keys, if other nodes
/// have them too. Without `checks_data` this is quick enough for the election's main loop, unless the settings have changed.
pub(super) fn check_restart(
    running: &Cluster,
    own: &Member,
    shared_keys: Option<&Keys>,
    checks_data: bool,
) -> Result<(), Failure> {
    let cluster = Cluster::read(&Place { dir: Some(running.folder.clone()), node: None })?;
    if cluster.number() != running.number() {
        return Err(misfit(running, own));
    }
    let next = own_node(&cluster, &Place { dir: None, node: Some(own.name.clone()) })?;
    let keys = check_files(&cluster, &next)?;
    if shared_keys.is_some_and(|shared| !shared.work_with(&keys)) {
        let reason = "the other nodes would refuse this key; first add a new key as a second line, on all nodes";
        return Err(Failure::of_file(&cluster.folder.join(KEY_FILE))(reason));
    }
    if cluster.settings.group != running.settings.group {
        socket_group(&cluster)?;
    }
    if next.address != own.address {
        names::refresh(&next.address);
    }
    let addresses = names::last_addresses(&next.address)?.into_iter();
    let held = names::last_addresses(&own.address).unwrap_or_default();
    let check =
        |address| check_address(address, next.address == own.address || held.contains(&address));
    addresses.map(check).reduce(Result::or).transpose()?;
    DataFolder::check_headers(&cluster.log_folder(&own.name))
        .map_err(|error| with_remedy(&cluster, &next, &error))?;
    check_room(&cluster, &next)?;
    if checks_data { check_data(&cluster, &next) } else { Ok(()) }
}

pub(super) fn with_remedy(cluster: &Cluster, own: &Member, error: &Error) -> Failure {
    let replace = format!("{error}. {}", ProgramFile::remedy(cluster, own));
    Failure::failed(match error {
        _ if error.is_damaged() => replace,
        _ if error.is_outdated() => format!(
            "{replace}. Only if it has formed a majority with this data before it was found out, epochs may have repeated, \
             and the cluster needs `regent init --again`"
        ),
        _ => error.to_string(),
    })
}

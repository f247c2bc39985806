//! All that a start needs. `serve --check` and the status of a running service try the same, and change nothing.

use crate::cluster::{Cluster, Place, SETTINGS_FILE};
use crate::exit::Failure;
use crate::program_file::ProgramFile;
use crate::settings::{KEY_FILE, Member};
use interregnum_host::{DataFolder, Error, Identity, Keys, names};
use nix::sys::statvfs::statvfs;
use nix::unistd::{AccessFlags, Group, Uid, access};
use std::fs;
use std::net::{SocketAddr, UdpSocket};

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
    Ok(cluster.joined(&own.name)?.is_some() && !DataFolder::exists(&cluster.log_folder(&own.name)))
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
    let (keys, path, name) = (cluster.keys()?, cluster.log_folder(&own.name), &own.name);
    if path.try_exists().is_ok_and(|exists| !exists) && !is_without_id(cluster, own)? {
        return Err(Failure::usage(format!(
            "{}: no such folder. If node {name} has never run, create it with `regent init --node {name}`. If its data is \
             lost, {}",
            path.display(),
            cluster.replacement_steps(own)
        )));
    }
    names::remember(&ProgramFile::read(&cluster.node_folder(name))?.names);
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

/// Tries only the IP address, because the running service has the port.
pub(super) fn check_address(address: SocketAddr) -> Result<(), Failure> {
    let mut any_port = address;
    any_port.set_port(0);
    UdpSocket::bind(any_port)
        .map(drop)
        .map_err(|error| Failure::failed(format!("{address}: {error}")))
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
    addresses.map(check_address).reduce(Result::or).transpose()?;
    check_room(&cluster, &next)?;
    if checks_data { check_data(&cluster, &next) } else { Ok(()) }
}

pub(super) fn with_remedy(cluster: &Cluster, own: &Member, error: &Error) -> Failure {
    let replace = format!("{error}. Replace the node: {}", cluster.replacement_steps(own));
    Failure::failed(match error {
        _ if error.is_damaged() => replace,
        _ if error.is_outdated() => format!(
            "{replace}. Only if it has formed a majority with this data before it was found out, epochs may have repeated, \
             and the cluster needs `regent init --again`"
        ),
        _ => error.to_string(),
    })
}

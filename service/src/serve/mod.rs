//! `regent serve`: the service of a node.
//!
//! | module | holds |
//! | --- | --- |
//! | `state`, `hooks` | the state that all threads share, and the hooks by which the election's main loop updates it |
//! | `table` | a summary of the table of roles, and the reasons for its changes |
//! | `programs`, `kill_time` | the node's `regent lead` processes |
//! | `clock_lag` | converts deadlines to the clock of a `regent lead` |
//! | `drains` | the orders of `regent drain` |
//! | `membership`, `spare`, `probe` | the part of a member and of a new node in `regent members` |
//! | `connections` | the local socket, with a thread for each connection |
//! | `status`, `metrics` | the answers to operators and to Prometheus |

mod clock_lag;
mod connections;
mod drains;
mod hooks;
mod kill_time;
mod membership;
mod metrics;
mod probe;
mod programs;
mod spare;
mod state;
mod status;
mod table;

use crate::args::ServeArgs;
use crate::cluster::{Cluster, Place, SETTINGS_FILE};
use crate::election::{Election, duration, heartbeat};
use crate::exit::{Failure, Outcome};
use crate::init::replacement_steps;
use crate::program_file::ProgramFile;
use crate::protocol::Spare;
use crate::roster::Roster;
use crate::settings::{Member, Settings};
use crate::{address, log};
use hooks::Hooks;
use interregnum_core::ProcessId;
use interregnum_core::leadership::RoleName;
use interregnum_host::{ClusterSettings, ConnectionCounters, DataFolder, Node, now};
use kill_time::KillTimeFile;
use programs::Programs;
use state::Shared;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

pub(crate) fn serve(place: &Place, args: &ServeArgs) -> Outcome {
    end_on_panic();
    let cluster = Cluster::read(place)?;
    let own = own_node(&cluster, place)?;
    let (keys, name) = (cluster.keys()?, own.name.clone());
    let address = cluster.listening_address(&own)?;
    if cluster.joined(&name)?.is_some() && !DataFolder::exists(&cluster.log_folder(&name)) {
        spare::await_id((&cluster, &keys), &own, address)?;
    }
    let folder = open_folder(&cluster, &own)?;
    let (node, life) = (folder.identity().process.node, folder.life());
    let election =
        Election { node, node_count: cluster.founder_count(), term: cluster.settings.term };
    let settings = ClusterSettings {
        processes: [(ProcessId::main(node), address)].into(),
        keys: keys.clone(),
        recording_limit: cluster.recording_limit(),
    };
    // The log ignores answers that take longer than a heartbeat round.
    let host = Node::new(election.machine::<RoleName>(), folder, settings)?
        .with_reply_address(own.address.clone())
        .with_round_trip(duration(heartbeat(election.term).min));
    let mut file = ProgramFile::read(&cluster.node_folder(&name))?;
    file.roster.take_if(|roster| roster.cluster != cluster.number());
    let kill_time = KillTimeFile::open(&cluster.node_folder(&name))?;
    let programs = Programs::recover(file, kill_time.time, election.term, !args.no_cgroups);
    let shared = Arc::new(Shared::new(cluster, (own, node, life), keys, host.control(), programs));
    let host = host.with_host_names(hooks::addresses(&shared.roster()));
    let supervisor = Arc::clone(&shared);
    thread::spawn(move || supervisor.supervise_programs());
    if let Some(address) = args.metrics {
        metrics::start(address, Arc::clone(&shared), host.connection_counters())?;
    }
    connections::start(Arc::clone(&shared))?;
    log::event(format!("node {name} listens at {address}, with a term of {}", election.term));
    shared.exclusion().into_iter().for_each(log::event);
    await_earlier_generation(&shared)?;
    let (roster, counters) = (shared.roster(), host.connection_counters());
    thread::spawn(move || report_connection_problems(&roster, &counters));
    let waiting = Arc::clone(&shared);
    thread::spawn(move || {
        let (spare, roster) =
            (Spare { node: waiting.own.clone(), id: Some(node) }, Roster::clone(&waiting.roster()));
        spare::remind_members(waiting.sender(), spare, roster, || {
            !waiting.roster().nodes.contains_key(&node)
        });
    });
    let mut hooks = Hooks { shared: &shared, kill_time, session: None };
    let reason = host.run_with(&mut hooks).map_err(with_remedy)?;
    Err(Failure::failed(format!("node {name} stops: {reason}")))
}

/// An outdated node may have broken promises before it was found, so replacing it is not enough.
fn with_remedy(error: interregnum_host::Error) -> Failure {
    let remedy = ". Stop all services, and found the cluster anew with `regent init --again`";
    Failure::failed(format!("{error}{}", if error.is_outdated() { remedy } else { "" }))
}

/// Makes a panic of any thread end the process. Without the thread that kills programs, the node must not renew its session.
fn end_on_panic() {
    let print = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        print(panic);
        std::process::abort();
    }));
}

/// Logs unknown host names and refused connections, because both look like a broken network. Never returns.
fn report_connection_problems(roster: &Roster, counters: &ConnectionCounters) {
    for node in
        roster.members().iter().filter(|node| address::resolve(roster.address(*node)).is_empty())
    {
        let (name, address) = (roster.name(node), roster.address(node));
        log::event(format!("node {name} cannot be reached until the name in {address} is known"));
    }
    let mut reported = 0;
    loop {
        thread::sleep(Duration::from_secs(2));
        let count = counters.refused_connections();
        if count > reported {
            log::event(format!(
                "refused connections: {}; if they come from a node, its key or its {SETTINGS_FILE} differs, or its data is \
                 from a backup",
                count - std::mem::replace(&mut reported, count)
            ));
            thread::sleep(Duration::from_secs(60));
        }
    }
}

fn own_node(cluster: &Cluster, place: &Place) -> Result<Member, Failure> {
    let mut nodes = cluster.local_nodes()?;
    if nodes.len() > 1 {
        // A replaced node leaves its list of programs behind.
        nodes.retain(|node| {
            cluster.log_folder(&node.name).exists()
                || cluster.joined(&node.name).is_ok_and(|joined| joined.is_some())
        });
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

fn open_folder(cluster: &Cluster, own: &Member) -> Result<DataFolder, Failure> {
    let (path, name) = (cluster.log_folder(&own.name), &own.name);
    if path.try_exists().is_ok_and(|exists| !exists) {
        return Err(Failure::usage(format!(
            "{}: no such folder. If node {name} has never run, create it with `regent init --node {name}`. If its data is \
             lost, {}",
            path.display(),
            replacement_steps(own)
        )));
    }
    let folder = DataFolder::open(&path).map_err(with_remedy)?;
    let node = folder.identity().process.node;
    let fits = match cluster.settings.nodes.get(node.index()) {
        Some(founder) => founder.name == *name,
        None => cluster.joined(name)?.is_some(),
    };
    if !fits || folder.identity() != cluster.identity(node) {
        return Err(Failure::usage(format!(
            "{}: this folder does not fit {SETTINGS_FILE}; only `regent init --again` may change the id, and the names and \
             order of the nodes",
            path.display()
        )));
    }
    Ok(folder)
}

/// Waits at the first start of a generation until the programs of the earlier one have been killed. Its services were
/// stopped before this one was founded, so no deadline is more than one term away.
fn await_earlier_generation(shared: &Shared) -> Result<(), Failure> {
    let Settings { generation, earlier_term, term, .. } = shared.cluster.settings;
    let is_first_start = shared.lock().programs.file.generation != generation;
    if let Some(term) = earlier_term.filter(|_| is_first_start) {
        log::event(format!("waiting {term} for the terms of the earlier generation to end"));
        shared.lock().starts_at = now().after(term);
        thread::sleep(duration(term));
    }
    let mut state = shared.lock();
    let file = &mut state.programs.file;
    (file.generation, file.longest_term) = (generation, file.longest_term.max(term));
    drop(state);
    shared.save()
}

//! `regent serve`: the service of a node.
//!
//! | module | holds |
//! | --- | --- |
//! | `start` | all that a start needs, for the start itself and for the checks before a restart |
//! | `state`, `hooks` | the state that all threads share, and the hooks by which the election's main loop updates it |
//! | `table` | a summary of the table of roles, and the reasons for its changes |
//! | `programs`, `kill_time` | the node's `regent lead` processes |
//! | `clock_lag` | converts deadlines to the clock of a `regent lead` |
//! | `silences` | reads a file of earlier releases |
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
mod silences;
mod spare;
mod start;
mod state;
mod status;
mod table;

use crate::args::ServeArgs;
use crate::cluster::{Cluster, Place, SETTINGS_FILE};
use crate::election::{Election, duration, heartbeat};
use crate::exit::{self, Failure, Outcome};
use crate::peers::Credentials;
use crate::program_file::ProgramFile;
use crate::protocol::Spare;
use crate::roster::Roster;
use crate::settings::Settings;
use crate::{address, log};
use hooks::Hooks;
use interregnum_core::ProcessId;
use interregnum_core::leadership::RoleName;
use interregnum_host::{ClusterSettings, ConnectionCounters, Node, fill_empty_slots, now};
use kill_time::KillTimeFile;
use programs::Programs;
use state::Shared;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

pub(crate) fn serve(place: &Place, args: &ServeArgs) -> Outcome {
    end_on_panic();
    let cluster = Cluster::read(place)?;
    let own = start::own_node(&cluster, place)?;
    let keys = start::check_files(&cluster, &own)?;
    let name = own.name.clone();
    let address = cluster.listening_address(&own)?;
    let sender = Credentials { cluster: &cluster, keys: &keys };
    if args.check {
        start::check_room(&cluster, &own)?;
        start::check_ports(sender, &own, address, args.metrics)?;
        start::check_data(&cluster, &own)?;
        log::result(format!("Node {name} can start, and would listen at {address}."));
        return Ok(exit::SUCCESS);
    }
    if start::is_without_id(&cluster, &own)? {
        spare::await_id(sender, &own, address)?;
    }
    let mut folder = start::open_data(&cluster, &own)?.with_synced_count();
    fill_empty_slots(
        &mut folder,
        silences::as_records(&cluster.log_folder(&name), cluster.number()),
    );
    crate::export::name_behaviour(&cluster, &name)?;
    let node = folder.identity().process.node;
    let life = folder.life();
    let election = Election::new(node, cluster.founder_count(), cluster.settings.term);
    let settings = ClusterSettings {
        processes: [(ProcessId::main(node), address)].into(),
        keys: keys.clone(),
        recording_limit: cluster.recording_limit(),
    };
    // The log ignores answers that take longer than a heartbeat round.
    let host = Node::new(election.machine::<RoleName>(), folder, settings)?
        .with_reply_address(own.address.clone())
        .with_round_trip(duration(heartbeat(election.term).min));
    let mut file = ProgramFile::read(&cluster, &own)?;
    file.has_had_id = true;
    file.roster.take_if(|roster| roster.cluster != cluster.number());
    let kill_time = KillTimeFile::open(&cluster.node_folder(&name))?;
    let programs = Programs::recover(file, kill_time.time, election.term, !args.no_cgroups);
    let shared = Arc::new(Shared::new(cluster, own, node, life, keys, host.control(), programs));
    let host = host.with_host_names(hooks::addresses(&shared.roster()));
    let supervisor = Arc::clone(&shared);
    thread::spawn(move || supervisor.supervise_programs());
    if let Some(address) = args.metrics {
        metrics::start(address, Arc::clone(&shared), host.connection_counters())?;
    }
    connections::start(Arc::clone(&shared))?;
    log::event(format!("node {name} listens at {address}, with a term of {}", election.term));
    if let Some(exclusion) = shared.exclusion() {
        log::event(exclusion);
    }
    await_earlier_generation(&shared)?;
    start_chores(&shared, host.connection_counters());
    let mut hooks = Hooks { shared: &shared, kill_time, session: None };
    let reason = host
        .run_with(&mut hooks)
        .map_err(|error| start::with_remedy(&shared.cluster, &shared.own, &error))?;
    Err(Failure::failed(format!("node {name} stops: {reason}")))
}

/// Starts the threads that the election does not wait for.
fn start_chores(shared: &Arc<Shared>, counters: Arc<ConnectionCounters>) {
    let roster = shared.roster();
    let node = shared.node;
    let saver = Arc::clone(shared);
    thread::spawn(move || saver.keep_file_current());
    thread::spawn(move || report_connection_problems(&roster, &counters));
    let waiting = Arc::clone(shared);
    thread::spawn(move || {
        let spare = Spare { node: waiting.own.clone(), id: Some(node) };
        let roster = Roster::clone(&waiting.roster());
        spare::remind_members(waiting.sender(), spare, roster, || {
            !waiting.roster().has_admitted(node, &waiting.own.name)
        });
    });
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
        let name = roster.name(node);
        let address = roster.address(node);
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

/// Waits at the first start of a generation until the programs of the earlier one have been killed. Its services were
/// stopped before this one was founded, so no deadline is more than one term away.
fn await_earlier_generation(shared: &Shared) -> Result<(), Failure> {
    let Settings { generation, earlier_term, term, .. } = shared.cluster.settings;
    let is_first_start = shared.lock().programs.file.generation != generation;
    if is_first_start && let Some(term) = earlier_term {
        log::event(format!("waiting {term} for the terms of the earlier generation to end"));
        shared.lock().starts_at = now().after(term);
        thread::sleep(duration(term));
    }
    let mut state = shared.lock();
    let file = &mut state.programs.file;
    if is_first_start {
        file.reserved_ids.clear();
    }
    file.generation = generation;
    file.longest_term = file.longest_term.max(term);
    drop(state);
    shared.save()
}

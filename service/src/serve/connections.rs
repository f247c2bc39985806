//! The local socket of a node. Each connection has a thread.

use super::clock_lag::ClockLag;
use super::programs::Caller;
use super::start;
use super::state::{Shared, Watcher};
use super::status::cluster_status;
use crate::args::parse_role;
use crate::cluster::suggestion;
use crate::election::encode_call;
use crate::exit::Failure;
use crate::procfs::{self, ProcessStart};
use crate::protocol::{Request, Response, Ticket, Welcome};
use crate::socket::{self, RETRY_INTERVAL, Receiver, Sender, with_short_path};
use interregnum_core::CallId;
use interregnum_core::leadership::{Call, RoleName};
use interregnum_host::now;
use nix::sys::socket::{getsockopt, sockopt::PeerCredentials};
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{PermissionsExt as _, chown};
use std::os::unix::net::{UnixListener, UnixStream};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

/// The most connections. Each needs two descriptors, and a process usually has 1,024.
const MAX_CONNECTIONS: usize = 400;
const STACK_BYTES: usize = 256 << 10;
/// The longest wait for the first message of a connection.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// Creates the socket, and accepts connections in a new thread.
pub(super) fn start(shared: Arc<Shared>) -> Result<(), Failure> {
    let listener = listen(&shared)?;
    thread::spawn(move || {
        // Each connection's thread has a clone, so the count of references is that of connections.
        let open = Arc::new(());
        for (connection, stream) in (1..).zip(listener.incoming()) {
            let Ok(stream) = stream else {
                thread::sleep(RETRY_INTERVAL);
                continue;
            };
            let shared = Arc::clone(&shared);
            let open = Arc::clone(&open);
            let is_full = Arc::strong_count(&open) > MAX_CONNECTIONS;
            let serve = move || {
                // After an error, the other side sees the closed connection.
                let _ = serve_connection(&shared, stream, connection, is_full);
                drop(open);
            };
            let _ = thread::Builder::new().stack_size(STACK_BYTES).spawn(serve);
        }
    });
    Ok(())
}

/// Creates the socket in the node's private folder, and moves it to its place once it has its group and mode.
fn listen(shared: &Shared) -> Result<UnixListener, Failure> {
    let name = shared.cluster.settings.group.as_deref();
    let group = start::socket_group(&shared.cluster)?;
    let new = shared.cluster.node_folder(&shared.own.name).join("new.sock");
    let path = shared.cluster.socket(&shared.own.name);
    let create = || {
        let _ = fs::remove_file(&new);
        let listener = with_short_path(&new, |new| UnixListener::bind(new))?;
        let changed = chown(&new, None, group.map(|group| group.gid.as_raw()));
        // A user who tries a cluster need not be in the default group.
        changed.or_else(|error| if name.is_some() { Err(error) } else { Ok(()) })?;
        fs::set_permissions(&new, Permissions::from_mode(0o660))?;
        fs::rename(&new, &path)?;
        io::Result::Ok(listener)
    };
    create().map_err(Failure::of_file(&path))
}

fn serve_connection(
    shared: &Shared,
    stream: UnixStream,
    connection: u64,
    is_full: bool,
) -> io::Result<()> {
    let credentials = getsockopt(&stream, PeerCredentials)?;
    let caller = Caller {
        connection,
        process: ProcessStart::of(credentials.pid()),
        user: credentials.uid(),
        clock_lag: None,
    };
    let (sender, mut receiver) = socket::split(stream)?;
    let accepted = |()| Some(Response::Accepted);
    let response = match receiver.receive(Some(REQUEST_TIMEOUT))? {
        Some(Request::Join { sent_at: None, .. }) if procfs::has_other_clock(credentials.pid()) => {
            Err("in another time namespace, `regent lead` must be upgraded".to_owned())
        }
        Some(Request::Join { role, ticket, sent_at }) => {
            let clock_lag = sent_at.map(|sent_at| ClockLag::of_message(sent_at, now()));
            let caller = Caller { clock_lag, ..caller };
            parse_role(&role).and_then(|role| {
                serve_program(shared, role, ticket, caller, &sender, &mut receiver)
            })
        }
        Some(Request::Watch { .. }) if is_full => {
            Err(format!("the service has {MAX_CONNECTIONS} connections"))
        }
        Some(Request::Watch { role }) => parse_role(&role).map(|role| {
            serve_watcher(shared, role, caller, &sender, &mut receiver);
            None
        }),
        Some(Request::Enter { ticket }) => enter_cgroup(shared, ticket, caller).map(accepted),
        Some(Request::Status { asks_nodes, checks_data }) => {
            Ok(Some(Response::Status(cluster_status(shared, asks_nodes, checks_data))))
        }
        Some(Request::Move { role, to }) => move_role(shared, &role, &to, connection).map(accepted),
        Some(Request::Drain { node, is_drained, order }) => {
            shared.drain(&node, is_drained, order).map(Some)
        }
        _ => Err("this version of the service does not know the request".to_owned()),
    };
    let response = response.unwrap_or_else(|reason| Some(Response::Refused { reason }));
    response.map_or(Ok(()), |response| sender.send_and_wait(&response))
}

/// Serves a `regent lead` until its connection ends. Returns a last message for it.
fn serve_program(
    shared: &Shared,
    role: RoleName,
    ticket: Option<Ticket>,
    caller: Caller,
    sender: &Sender,
    receiver: &mut Receiver,
) -> Result<Option<Response>, String> {
    let Some(Ticket { part, life, .. }) = welcome(shared, role, ticket, caller, sender)? else {
        return Ok(Some(Response::Forgotten));
    };
    for request in receiver.messages() {
        let mut state = shared.lock();
        let has_started = state.starts_at <= now();
        let Some(program) = state.programs.get_mut(part, life) else { break };
        program.heard_at = now();
        match request {
            // Until the election starts, notices would only fill its queue. Clients repeat them.
            Request::Notice { .. } if !has_started => {}
            Request::Notice { number, bytes, sent_at } => {
                let lag = sent_at.map(|sent_at| ClockLag::of_message(sent_at, program.heard_at));
                program.clock_lag = program.clock_lag.into_iter().chain(lag).min();
                drop(state);
                shared.control.deliver_notice(part, life, number, bytes);
            }
            Request::NoCgroup => program.lacks_cgroup = true,
            Request::Stopped { reason } => shared.note_stop(&mut state, part, role, &reason),
            Request::Done => {
                program.is_done = true;
                break;
            }
            _ => {}
        }
    }
    shared.lock().programs.disconnect(part, life, caller);
    shared.wake_supervisor.notify_one();
    Ok(None)
}

/// Admits or recognises a `regent lead`, and answers it. Returns `None` if its ticket is not valid.
fn welcome(
    shared: &Shared,
    role: RoleName,
    ticket: Option<Ticket>,
    caller: Caller,
    sender: &Sender,
) -> Result<Option<Ticket>, String> {
    let cluster = &shared.cluster;
    let node = shared.node;
    let name = &shared.own.name;
    // The tickets of founders outlast an upgrade, so they stay as they were.
    let joined_id = if node.0 < cluster.founder_count() { 0 } else { node.0 };
    let issuer = cluster.number() ^ u64::from(joined_id) << 32;
    let (part, life) = match ticket {
        Some(ticket) if ticket.cluster != issuer => return Ok(None),
        Some(ticket) => (ticket.part, ticket.life),
        None => {
            let prefix = format!("regent-{:08x}-{name}", issuer >> 32);
            let admitted = shared.lock().programs.admit(role, caller, &prefix)?;
            shared.save().map_err(|failure| failure.message)?;
            admitted
        }
    };
    let mut state = shared.lock();
    let Some(cgroup) = state.programs.connect(part, life, caller, sender) else {
        return Ok(None);
    };
    let standing = shared.standing(&state.table, part, life, role, state.programs.is_drained());
    if let Some(program) = state.programs.get_mut(part, life) {
        program.standing = standing.clone();
    }
    let ticket = Ticket { cluster: issuer, part, life };
    sender.send(&Response::Welcome(Welcome {
        ticket,
        node,
        node_name: name.clone(),
        node_count: shared.roster().id_count().max(node.0 + 1),
        generation: cluster.settings.generation,
        term: cluster.settings.term,
        service_life: shared.life,
        cgroup: cgroup.map(|cgroup| cgroup.0),
        recording_folder: cluster.recording_folder(name, part),
        recording_limit: cluster.recording_limit(),
        standing,
    }));
    Ok(Some(ticket))
}

/// Moving a process takes milliseconds, so it happens without the lock. If the deadline passes meanwhile, the caller notices.
fn enter_cgroup(shared: &Shared, ticket: Ticket, caller: Caller) -> Result<(), String> {
    let (cgroup, pid) = shared.lock().programs.cgroup_to_enter(ticket.part, ticket.life, caller)?;
    cgroup.add(pid, caller.user).map_err(|error| format!("{}: {error}", cgroup.0.display()))
}

fn serve_watcher(
    shared: &Shared,
    role: RoleName,
    caller: Caller,
    sender: &Sender,
    receiver: &mut Receiver,
) {
    let mut state = shared.lock();
    state
        .watchers
        .insert(caller.connection, Watcher { role, sender: sender.clone(), had_majority: None });
    shared.publish(&mut state);
    drop(state);
    // Waits until the connection ends.
    for _ignored in receiver.messages::<Request>() {}
    shared.lock().watchers.remove(&caller.connection);
}

/// Asks the election once to move a role. The request may be lost, so the operator's command repeats it.
fn move_role(shared: &Shared, role: &str, target: &str, connection: u64) -> Result<(), String> {
    let role = parse_role(role)?;
    let to = shared.roster().find(target).map_err(|failure| failure.message)?;
    let state = shared.lock();
    if !state.table.has_majority(now()) {
        return Err(shared.lack_of_majority());
    }
    let Some(holder) = state.table.holder(role) else {
        let led = state.table.roles.iter().filter(|(_, other)| other.holder.is_some());
        let hint = suggestion(role.as_str(), led.map(|(name, _)| name.as_str()));
        return Err(format!("no program leads `{role}`{hint}"));
    };
    if holder.client.node == to {
        return Ok(());
    }
    if !state.table.roles[&role].waiting.iter().any(|program| program.node == to) {
        return Err(format!(
            "no program waits for `{role}` on node {target}; it needs a `regent lead` there, and must not be drained"
        ));
    }
    drop(state);
    shared.control.call(CallId(connection), encode_call(Call::HandOver { role, to }));
    Ok(())
}

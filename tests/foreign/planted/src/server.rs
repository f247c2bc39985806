//! The start of a node's threads, and the connections that it accepts.
//!
//! The server has no orderly shutdown. It syncs all that it acknowledges, so `SIGTERM` may simply kill it.

use std::io;
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::sync::Arc;
use std::thread::{self, Scope};
use std::time::Duration;

use crate::bugs::Bug;
use crate::connection::{Connection, PORT};
use crate::log::{self, Log};
use crate::message::Request;
use crate::node::Node;
use crate::store::Store;

/// The time after which a silent connection is closed, because its other end may have lost power.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);

pub(crate) fn run(id: usize, hosts: &[String]) -> io::Result<()> {
    let log = Log::recover().unwrap_or_else(|error| log::halt(&error));
    println!("recovered {} entries in term {}", log.last_index(), log.term);
    let file = &log.sync_handle()?;
    let listener = TcpListener::bind((Ipv4Addr::UNSPECIFIED, PORT))?;
    let node = &Node::new(id, hosts.len(), log);
    let store = &Store::default();
    thread::scope(|scope| {
        spawn(scope, "syncer", || node.run_syncer(file));
        spawn(scope, "applier", || store.run_applier(node));
        spawn(scope, "election-timer", || node.run_election_timer());
        for (peer, host) in hosts.iter().enumerate().filter(|&(peer, _)| peer != id) {
            spawn(scope, &format!("sender-{peer}"), move || node.run_sender(peer, host));
        }
        println!("listening on port {PORT}");
        loop {
            match listener.accept() {
                // An error ends only this connection, and the caller then opens a new one.
                Ok((stream, _)) => {
                    spawn(scope, "connection", move || drop(serve(node, store, stream)))
                }
                Err(_) => thread::sleep(ACCEPT_RETRY_DELAY),
            }
        }
    })
}

fn spawn<'scope>(
    scope: &'scope Scope<'scope, '_>,
    name: &str,
    work: impl FnOnce() + Send + 'scope,
) {
    thread::Builder::new()
        .name(name.to_owned())
        .spawn_scoped(scope, work)
        .expect("cannot start a thread");
}

fn serve(node: &Node, store: &Store, stream: TcpStream) -> io::Result<()> {
    let mut connection = Connection::new(stream, IDLE_TIMEOUT)?;
    let shared_mailbox = Arc::default();
    loop {
        let reply = match connection.receive(Request::parse)? {
            Request::Read { key } => store.read(node, key),
            Request::Update(command) if Bug::ReusedMailbox.is_planted() => {
                store.update(node, command, &shared_mailbox)
            }
            // The applier may still hold the mailbox of an update that timed out, so each update gets a new one.
            Request::Update(command) => store.update(node, command, &Arc::default()),
            Request::Canvass(canvass) => node.on_canvass(&canvass),
            Request::Append(append) => node.on_append(&append),
        };
        connection.send(&reply)?;
    }
}

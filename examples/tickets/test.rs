//! Tests the unchanged binary of `server.rs`. The clients are async functions, so they could use any client library.
#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

use interregnum_linux::prelude::*;
use interregnum_tokio::prelude::*;
use std::{collections::BTreeSet, io, time::Duration};
use tokio::{io::AsyncReadExt, net::TcpStream, time::timeout};

/// It is `None` after an error.
type Ticket = Option<u64>;

async fn take_ticket() -> io::Result<u64> {
    TcpStream::connect("server:7000").await?.read_u64().await
}

async fn client(node: Node<(), (), Ticket>) {
    loop {
        let ((), caller) = node.next_call().await;
        match timeout(Duration::from_secs(1), take_ticket()).await {
            Ok(Ok(ticket)) => caller.reply(Some(ticket)),
            _ => caller.reply(None),
        }
    }
}

pub(crate) fn simulation(server: Program) -> Simulation<Mixed<Tokio<(), (), Ticket>>> {
    Tokio::of_kind("client", 2, client)
        .program_kind("server", 1, server)
        .local_clients(|_| ())
        .uncertain_replies(Option::is_none)
        .reply_invariant("tickets differ", BTreeSet::new(), |seen, (), ticket| {
            Some(seen.insert((*ticket)?))
        })
        .serves_within(Span::secs(10))
}

#[test]
fn no_ticket_is_given_twice() {
    let server = Program::new(env!("CARGO_BIN_EXE_tickets")).ready_when_prints("listening");
    let hasty = server.clone().arg("--no-sync");
    simulation(server.planted_bug("no-sync", hasty)).lasting(Span::secs(3)).assert_holds(0..8);
}

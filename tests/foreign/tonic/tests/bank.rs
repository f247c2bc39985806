//! A gRPC service and its client, with tonic's own server and channel. A deposit is not
//! idempotent, and shops retry it, so the bank must recognise repeats.
#![cfg(all(target_os = "linux", target_env = "gnu"))]

use generated::bank_client::BankClient;
use generated::bank_server::{Bank, BankServer};
use interregnum_tokio::prelude::*;
use std::{collections::BTreeMap, time::Duration};
use tokio::sync::Mutex;
use tokio::time::{sleep, timeout};
use tonic::transport::{Channel, Endpoint, Error, Server};
use tonic::{Request, Response, Status};

#[expect(
    unreachable_pub,
    unused_qualifications,
    clippy::allow_attributes,
    clippy::allow_attributes_without_reason,
    reason = "tonic generates this code"
)]
mod generated {
    tonic::include_proto!("bank.Bank");
}

const DEADLINE: Duration = Duration::from_millis(300);
const RETRY_PAUSE: Duration = Duration::from_millis(50);

type Empty = ();

/// A request, and an entry of the log. Later deposits of a shop have a higher `(life, number)`.
#[derive(Clone, Copy, prost::Message, StableHash)]
pub struct Deposit {
    #[prost(uint64, tag = "1")]
    shop: u64,
    #[prost(uint64, tag = "2")]
    life: u64,
    #[prost(uint64, tag = "3")]
    number: u64,
    #[prost(uint64, tag = "4")]
    amount: u64,
}

#[derive(Clone, Debug, Default, StableHash)]
struct Account {
    balance: u64,
    /// The latest deposit of each shop, and the balance after it.
    latest: BTreeMap<u64, (Deposit, u64)>,
}

impl Account {
    fn book(&mut self, deposit: Deposit) {
        self.balance += deposit.amount;
        self.latest.insert(deposit.shop, (deposit, self.balance));
    }

    fn is_new(&self, deposit: Deposit) -> bool {
        let latest = self.latest.get(&deposit.shop);
        latest.is_none_or(|(old, _)| (old.life, old.number) < (deposit.life, deposit.number))
    }
}

struct Ledger {
    account: Account,
    disk: Disk<Account, Deposit>,
    entries_per_snapshot: usize,
}

impl Ledger {
    async fn open(entries_per_snapshot: usize) -> Self {
        let disk = Disk::<Account, Deposit>::open().await;
        let mut account = disk.value().clone();
        for deposit in disk.entries() {
            account.book(*deposit);
        }
        Self { account, disk, entries_per_snapshot }
    }

    async fn book(&mut self, deposit: Deposit) {
        self.disk.append(deposit);
        if has_bug("not-cancel-safe") {
            // If the client gives up, tonic drops the handler here.
            self.disk.sync().await;
        }
        self.account.book(deposit);
        if self.disk.entries().len() >= self.entries_per_snapshot {
            if has_bug("truncates-before-snapshot") {
                self.disk.truncate(0);
            }
            self.disk.drop_prefix(self.disk.entries().len(), self.account.clone());
        }
    }
}

struct Teller {
    node: Node<u64>,
    ledger: Mutex<Ledger>,
}

#[tonic::async_trait]
impl Bank for Teller {
    async fn deposit(&self, request: Request<Deposit>) -> Result<Response<u64>, Status> {
        let deposit = request.into_inner();
        let mut ledger = self.ledger.lock().await;
        let is_new = ledger.account.is_new(deposit);
        sometimes(!is_new, "a deposit arrives again");
        if is_new {
            ledger.book(deposit).await;
            self.node.show(|balance| *balance = ledger.account.balance);
        }
        // A shop waits only for the answer to its latest deposit.
        let (_, balance) = ledger.account.latest[&deposit.shop];
        let synced = ledger.disk.sync();
        drop(ledger);
        synced.await;
        Ok(Response::new(balance))
    }

    async fn balance(&self, _: Request<Empty>) -> Result<Response<u64>, Status> {
        let ledger = self.ledger.lock().await;
        let balance = ledger.account.balance;
        if !has_bug("reads-unsynced") {
            let synced = ledger.disk.sync();
            drop(ledger);
            synced.await;
        }
        Ok(Response::new(balance))
    }
}

async fn bank(node: Node<u64>, entries_per_snapshot: usize) -> Result<(), Error> {
    let ledger = Ledger::open(entries_per_snapshot).await;
    node.show(|balance| *balance = ledger.account.balance);
    let teller = Teller { node, ledger: Mutex::new(ledger) };
    Server::builder().serve(([0, 0, 0, 0], 50051).into(), BankServer::new(teller)).await
}

/// Both calls return the balance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, StableHash)]
enum Call {
    Deposit(u64),
    Balance,
}

async fn attempt(bank: &mut BankClient<Channel>, call: Call, key: Deposit) -> Result<u64, Status> {
    let response = async {
        match call {
            Call::Deposit(amount) => bank.deposit(Deposit { amount, ..key }).await,
            Call::Balance => bank.balance(()).await,
        }
    };
    let response = if has_bug("no-deadline") {
        response.await
    } else {
        timeout(DEADLINE, response).await.map_err(|_| Status::deadline_exceeded("no answer"))?
    };
    response.map(Response::into_inner)
}

async fn shop(node: Node<(), Call, u64>) {
    // Without this timeout, TCP waits ever longer between its attempts to connect, also after the faults.
    let endpoint = Endpoint::from_static("http://bank:50051").connect_timeout(DEADLINE);
    let mut bank = BankClient::new(endpoint.connect_lazy());
    let life = if has_bug("reuses-numbers") { 1 } else { node.life().0.into() };
    let mut key = Deposit { shop: node.id().0.into(), life, ..Deposit::default() };
    loop {
        let (call, caller) = node.next_call().await;
        key.number += 1;
        caller.reply(loop {
            match attempt(&mut bank, call, key).await {
                Ok(balance) => break balance,
                Err(status) => tracing::warn!("{call:?} failed: {}", status.message()),
            }
            if has_bug("retries-as-new") {
                key.number += 1;
            }
            sleep(RETRY_PAUSE).await;
        });
    }
}

fn assert_each_deposit_counts_once(entries_per_snapshot: usize, bugs: &[&'static str]) {
    Tokio::of_kind("shop", 2, shop)
        .tokio_kind("bank", 1, move |node| bank(node, entries_per_snapshot))
        .local_clients(|turn| match turn.random % 3 {
            0 => Call::Balance,
            _ => Call::Deposit(turn.id + 1),
        })
        .reads(|call| *call == Call::Balance)
        .linearizable(0, |balance, call| {
            if let Call::Deposit(amount) = call {
                *balance += amount;
            }
            *balance
        })
        .serves_all_within(Span::secs(10))
        .planted_bugs(bugs.iter().copied())
        // About one seed in 200 shows `reads-unsynced`.
        .assert_holds(0..300);
}

/// `not-cancel-safe` needs a long log, because the next snapshot drops the entry of the cancelled handler.
#[test]
fn each_deposit_counts_once() {
    let bugs =
        ["retries-as-new", "reuses-numbers", "no-deadline", "not-cancel-safe", "reads-unsynced"];
    assert_each_deposit_counts_once(8, &bugs);
}

/// The power must fail between `truncate` and `drop_prefix`. With 8 entries for each snapshot, 600 seeds miss that.
#[test]
fn deposits_outlast_a_power_failure_during_a_snapshot() {
    assert_each_deposit_counts_once(2, &["truncates-before-snapshot"]);
}

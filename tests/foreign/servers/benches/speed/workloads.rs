//! The programs and their client. Real and simulated runs share all of this, and differ only in the addresses.

use redis::AsyncCommands;
use std::error::Error;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{interval, sleep};

const WRITES_PER_SECOND: u32 = 10;
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// The argument is the number of seconds.
const SQLITE: &str = "
import sqlite3, sys, time
data = sqlite3.connect('data', isolation_level=None)
data.executescript('pragma journal_mode = wal; pragma synchronous = full; create table log (line)')
print('ready', flush=True)
start = time.monotonic()
for number in range(100 * int(sys.argv[1])):
    data.execute('insert into log values (?)', [str(number) * 20])
    time.sleep(max(0, start + (number + 1) / 100 - time.monotonic()))
";

/// The arguments are the numbers of seconds and threads.
const THREADS: &str = "
import sys, threading, time
def tick():
    for _ in range(10 * int(sys.argv[1])):
        time.sleep(0.1)
print('ready', flush=True)
time.sleep(0.1)
for _ in range(int(sys.argv[2])):
    threading.Thread(target=tick).start()
";

#[derive(Clone, Copy)]
pub(crate) enum Servers {
    /// Three nodes.
    Etcd,
    /// One server that syncs each write.
    Redis,
    /// Three such servers, and three sentinels.
    RedisWithSentinels,
    /// One program without a client, which commits and syncs 100 times in each second.
    Sqlite,
    /// One program without a client, with this number of threads that wake ten times in each second.
    Threads(u32),
}

#[derive(Clone, Copy)]
pub(crate) struct Workload {
    pub(crate) servers: Servers,
    pub(crate) seconds: u32,
    pub(crate) connections: u32,
}

pub(crate) struct Server {
    pub(crate) command: Vec<String>,
    /// The content of the file [`SETTINGS`] in its working folder.
    pub(crate) settings: String,
    /// A part of the line that shows that it has started.
    pub(crate) ready: &'static str,
}

pub(crate) const SETTINGS: &str = "server.conf";

impl Workload {
    pub(crate) const fn new(servers: Servers, seconds: u32) -> Self {
        Self { servers, seconds, connections: 1 }
    }

    pub(crate) const fn has_client(self) -> bool {
        !matches!(self.servers, Servers::Sqlite | Servers::Threads(_))
    }

    /// `address` returns the address of the server with an index.
    pub(crate) fn servers(self, address: fn(u8) -> String) -> Vec<Server> {
        match self.servers {
            Servers::Etcd => Vec::from_iter((0..3).map(|index| etcd(index, address))),
            Servers::Redis => vec![redis(0, address)],
            Servers::RedisWithSentinels => {
                let mut servers = Vec::from_iter((0..3).map(|index| redis(index, address)));
                servers.extend((3..6).map(|index| sentinel(index, address)));
                servers
            }
            Servers::Sqlite => vec![python(SQLITE, &[self.seconds])],
            Servers::Threads(count) => vec![python(THREADS, &[self.seconds, count])],
        }
    }

    /// Writes to the server at `host` at a fixed rate, and returns when all writes have succeeded.
    pub(crate) async fn run_client(self, host: String) {
        let mut connections = JoinSet::new();
        for _ in 0..self.connections {
            let host = host.clone();
            connections.spawn(async move {
                let mut remaining = self.seconds * WRITES_PER_SECOND;
                // The server may still be starting.
                while self.write(&host, &mut remaining).await.is_err() {
                    sleep(RETRY_DELAY).await;
                }
            });
        }
        connections.join_all().await;
    }

    async fn write(
        self,
        host: &str,
        remaining: &mut u32,
    ) -> Result<(), Box<dyn Error + Send + Sync>> {
        let mut connection = match self.servers {
            Servers::Etcd => {
                let client = etcd_client::Client::connect([format!("{host}:2379")], None).await?;
                Connection::Etcd(Box::new(client))
            }
            _ => {
                let client = redis::Client::open(format!("redis://{host}"))?;
                Connection::Redis(client.get_multiplexed_async_connection().await?)
            }
        };
        let mut ticks = interval(Duration::from_secs(1) / WRITES_PER_SECOND);
        while *remaining > 0 {
            ticks.tick().await;
            match &mut connection {
                Connection::Etcd(etcd) => drop(etcd.put("key", remaining.to_string(), None).await?),
                Connection::Redis(redis) => redis.set::<_, _, ()>("key", *remaining).await?,
            }
            *remaining -= 1;
        }
        Ok(())
    }
}

enum Connection {
    Etcd(Box<etcd_client::Client>),
    Redis(redis::aio::MultiplexedConnection),
}

fn etcd(index: u8, address: fn(u8) -> String) -> Server {
    let own = address(index);
    let peers = [0, 1, 2].map(|peer| format!("db-{peer}=http://{}:2380", address(peer)));
    let command = vec![
        "etcd".to_owned(),
        format!("--name=db-{index}"),
        format!("--listen-peer-urls=http://{own}:2380"),
        format!("--initial-advertise-peer-urls=http://{own}:2380"),
        format!("--listen-client-urls=http://{own}:2379"),
        format!("--advertise-client-urls=http://{own}:2379"),
        format!("--initial-cluster={}", peers.join(",")),
    ];
    Server { command, settings: String::new(), ready: "ready to serve client requests" }
}

/// Without `bind-source-addr`, all real servers would seem to have the first address of the loopback.
fn redis_settings(own: &str) -> String {
    format!("bind {own}\nbind-source-addr {own}\nprotected-mode no\n")
}

fn redis(index: u8, address: fn(u8) -> String) -> Server {
    let mut settings = redis_settings(&address(index));
    settings += "appendonly yes\nappendfsync always\nrepl-diskless-sync-delay 0\n";
    if index > 0 {
        settings += &format!("replicaof {} 6379\n", address(0));
    }
    let command = vec!["redis-server".to_owned(), SETTINGS.to_owned()];
    Server { command, settings, ready: "Ready to accept connections" }
}

fn sentinel(index: u8, address: fn(u8) -> String) -> Server {
    let mut settings = redis_settings(&address(index));
    settings += &format!("sentinel monitor main {} 6379 2\n", address(0));
    let command = vec!["redis-sentinel".to_owned(), SETTINGS.to_owned()];
    Server { command, settings, ready: "monitor master" }
}

fn python(script: &str, arguments: &[u32]) -> Server {
    let mut command = vec!["/usr/bin/python3".to_owned(), "-c".to_owned(), script.to_owned()];
    command.extend(arguments.iter().map(u32::to_string));
    Server { command, settings: String::new(), ready: "ready" }
}

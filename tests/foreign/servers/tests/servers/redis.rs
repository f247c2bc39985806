//! Redis with two replicas and three sentinels, and clients that increment a counter with the crate `redis`. If an
//! acknowledged increment is lost, a later one returns the same number.

use crate::{DEADLINE, failure_of, first_violation, seeds};
use interregnum_linux::prelude::*;
use interregnum_tokio::prelude::*;
use redis::aio::MultiplexedConnection;
use redis::sentinel::Sentinel;
use redis::{AsyncCommands, Client, RedisResult};
use std::collections::BTreeSet;
use tokio::time::timeout;

/// The new value of the counter, or `None` after an error.
type Reply = Option<u64>;
type Test = Simulation<Mixed<Tokio<(), (), Reply>>>;

/// The most durable settings: Redis syncs each write before it replies. Replicas need not wait 5 s for their first copy.
const SERVER: &str = "\
protected-mode no
appendonly yes
appendfsync always
repl-diskless-sync-delay 0
";

/// Without `known-replica`, a sentinel would need 10 s to learn of the replicas.
const SENTINEL: &str = "\
sentinel monitor main {address of db-0} 6379 2
sentinel known-replica main {address of db-1} 6379
sentinel known-replica main {address of db-2} 6379
sentinel down-after-milliseconds main 1000
sentinel failover-timeout main 3000
";

/// A power failure can leave zeros in place of the last, unacknowledged write. Redis then refuses to start, and asks the operator
/// for this repair.
const REPAIR_AND_START: &str = r"
if grep --quiet --no-messages --text --perl-regexp '\x00' appendonlydir/*.incr.aof; then
    echo y | redis-check-aof --fix appendonlydir/appendonly.aof.manifest
fi
exec redis-server redis.conf
";

fn server(index: u8) -> Program {
    let role = if index == 0 { "" } else { "replicaof {address of db-0} 6379" };
    Program::new("sh")
        .args(["-c", REPAIR_AND_START])
        .file("redis.conf", format!("{SERVER}{role}\n"))
        .ready_when_prints("Ready to accept connections")
}

fn sentinel() -> Program {
    Program::new("redis-sentinel")
        .arg("sentinel.conf")
        .file("sentinel.conf", SENTINEL)
        // Sentinels find each other within this time, and print that only at their first start.
        .ready_after(Span::secs(3))
}

async fn increment(
    connection: &mut Option<MultiplexedConnection>,
    find_master: &impl AsyncFn() -> RedisResult<Client>,
) -> RedisResult<u64> {
    let master = match connection {
        Some(master) => master,
        None => connection.insert(find_master().await?.get_multiplexed_async_connection().await?),
    };
    master.incr("counter", 1).await
}

/// Stays with a master until the first error.
async fn client(node: Node<(), (), Reply>, find_master: impl AsyncFn() -> RedisResult<Client>) {
    let mut connection = None;
    loop {
        let ((), caller) = node.next_call().await;
        match timeout(DEADLINE, increment(&mut connection, &find_master)).await {
            Ok(Ok(number)) => caller.reply(Some(number)),
            error => {
                tracing::warn!("an increment failed: {error:?}");
                caller.reply(None);
                connection = None;
            }
        }
    }
}

async fn ask_sentinels() -> RedisResult<Client> {
    let urls = (0..3).map(|index| format!("redis://sentinel-{index}:26379"));
    Sentinel::build(urls.collect())?.async_master_for("main", None).await
}

fn with_counter(test: Test) -> Test {
    test.local_clients(|_| ()).uncertain_replies(Option::is_none).reply_invariant(
        "no acknowledged write is lost",
        BTreeSet::new(),
        |numbers, (), reply| Some(numbers.insert((*reply)?)),
    )
}

pub(crate) fn with_sentinels() -> Test {
    let test = Tokio::of_kind("client", 2, |node| client(node, ask_sentinels))
        .program_kind("db", 3, server)
        .program_kind("sentinel", 3, sentinel())
        .lasting(Span::secs(10));
    with_counter(test)
}

fn with_failovers() -> Test {
    with_sentinels().random_faults([ChaosKind::Partition, ChaosKind::Crash])
}

/// A master replies before a replica has the write, and the sentinels may promote that replica.
#[test]
fn a_failover_loses_acknowledged_writes() {
    let violation = first_violation(with_failovers(), 0..200);
    assert_eq!(violation.invariant, "no acknowledged write is lost", "{}", violation.what);
}

#[test]
#[ignore = "needs a quarter of an hour (.ci/nightly foreign-reduction)"]
fn the_loss_of_writes_is_reduced_to_a_few_faults() {
    let failure = failure_of(with_failovers(), 0..200);
    assert!(failure.contains("`no acknowledged write is lost`"));
    let (_, reduction) = failure.split_once("Reduced from ").unwrap();
    let (_, result) = reduction.split_once(" to ").unwrap();
    let faults: u32 = result.split(' ').next().unwrap().parse().unwrap();
    assert!((1..=3).contains(&faults), "{faults} faults remain");
}

#[test]
fn nothing_is_lost_without_faults() {
    with_sentinels().random_faults([]).serves_within(Span::secs(5)).assert_holds(seeds(5));
}

/// So the losses come from failovers, and not from crashes or power failures alone.
#[test]
fn a_single_server_loses_nothing() {
    let find_master = async || Client::open("redis://db");
    let test = Tokio::of_kind("client", 2, move |node| client(node, find_master))
        .program_kind("db", 1, server)
        .serves_within(Span::secs(60));
    with_counter(test).assert_holds(seeds(50));
}

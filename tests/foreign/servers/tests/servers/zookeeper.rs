//! Three nodes of ZooKeeper, and clients that write one znode with `zookeeper-client`. Each write returns a new version of it.

use crate::{DEADLINE, first_violation, seeds};
use interregnum_linux::prelude::*;
use interregnum_tokio::prelude::*;
use std::collections::BTreeSet;
use tokio::time::timeout;
use zookeeper_client::{Client, Error};

/// The new version, or `None` after an error.
type Reply = Option<u64>;

/// With these ticks, a follower gives up on its leader after a second.
///
/// ZooKeeper does not sync its first snapshot. After an early power failure it finds only its log, and without
/// `snapshot.trust.empty` it then exits with "No snapshot found, but there are log entries".
const SETTINGS: &str = "\
tickTime=200
initLimit=10
syncLimit=5
dataDir=./data
snapshot.trust.empty=true
clientPort=2181
admin.enableServer=false
{each db \n:server.{number}={host}:2888:3888}
";

/// This script repairs two states that a power failure can leave, and with which ZooKeeper 3.8.0 never starts again:
///
/// - A new log is empty. That is the known defect ZOOKEEPER-2332, whose fix also removes such a file.
/// - The unsynced renames of both epoch files are undone. ZooKeeper repeats only the rename of `currentEpoch`, and then exits
///   because the accepted epoch is less than the current one.
const REPAIR_AND_START: &str = r#"
set -e
find data -name 'log.*' -empty -delete
epoch=data/version-2/acceptedEpoch
if grep -sqxE '[0-9]+' $epoch.tmp; then
    sync $epoch.tmp
    mv $epoch.tmp $epoch
fi
exec java "$@"
"#;

/// `java` is the program that receives the arguments of the virtual machine.
fn zookeeper(java: Program) -> Program {
    java
        // Starts of the virtual machine take most of the time of a run, and these options shorten them.
        .args(["-Xmx64m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xverify:none"])
        .args(["-cp", "/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar"])
        .args(["org.apache.zookeeper.server.quorum.QuorumPeerMain", "./zoo.cfg"])
        .file("zoo.cfg", SETTINGS)
        .file("data/myid", "{number}")
        .ready_when_prints("Peer state changed: (leading|following) - broadcast")
        .role("leader", "Peer state changed: leading", "Peer state changed: looking")
}

async fn write(session: &mut Option<Client>, server: u8) -> Result<u64, Error> {
    let zookeeper = match session {
        Some(zookeeper) => zookeeper,
        None => session.insert(Client::connect(&format!("db-{server}:2181")).await?),
    };
    let stat = zookeeper.set_data("/", b"data", None).await?;
    Ok(stat.version.try_into().expect("versions count from 0"))
}

/// Begins at a server of its own, and goes to the next one after each error.
async fn client(node: Node<(), (), Reply>) {
    let mut server = node.id().0;
    let mut session = None;
    loop {
        let ((), caller) = node.next_call().await;
        match timeout(DEADLINE, write(&mut session, server)).await {
            Ok(Ok(version)) => caller.reply(Some(version)),
            error => {
                tracing::warn!("a write failed at db-{server}: {error:?}");
                caller.reply(None);
                session = None;
                server = (server + 1) % 3;
            }
        }
    }
}

type Test = Simulation<Mixed<Tokio<(), (), Reply>>>;

pub(crate) fn simulation() -> Test {
    simulation_with(Program::new("sh").args(["-c", REPAIR_AND_START, "sh"]))
}

fn simulation_with(java: Program) -> Test {
    Tokio::of_kind("client", 2, client)
        .program_kind("db", 3, zookeeper(java))
        .local_clients(|_| ())
        .uncertain_replies(Option::is_none)
        .reply_invariant("versions differ", BTreeSet::new(), |versions, (), reply| {
            Some(versions.insert((*reply)?))
        })
        .lasting(Span::secs(10))
        .serves_within(Span::secs(60))
}

/// Its runs are the slowest, and `repeatable.rs` requires that 50 seeds pass.
#[test]
fn loses_no_write_and_serves_after_the_faults() {
    simulation().assert_holds(seeds(2));
}

#[test]
fn cannot_start_with_an_empty_log() {
    let before_first_sync = Fault::power_loss(Target::All).before("sync").on_files("log.*");
    let fault = before_first_sync.lasting(Span::millis(10));
    let test = simulation_with(Program::new("java")).faults([fault]).lasting(Span::secs(2));
    let what = first_violation(test, 0..20).what;
    assert!(what.contains("FileTxnLog$FileTxnIterator.init"), "{what}");
}

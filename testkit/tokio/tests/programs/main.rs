//! Tests of small programs.
#![cfg(all(target_os = "linux", target_env = "gnu", target_pointer_width = "64"))]

mod bandwidth;
mod clocks;
mod differences;
mod escapes;
mod explanations;
mod faults;
mod host_faults;
mod logs;
mod names;
mod panics;
mod random_sockets;
mod refusals;
mod repeatable;
#[path = "../../../../tests/process/running.rs"]
mod running;
mod scripts;
mod service_table;
mod sockets;
mod step_limit;
#[expect(dead_code, reason = "only the unit tests of this file run here")]
#[path = "../../src/tasks.rs"]
mod tasks;
mod threads;

use interregnum_sim::registry::PreparedScenario;
use interregnum_tokio::AsyncMain;
use interregnum_tokio::prelude::*;
use std::io::{self, ErrorKind};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::time::timeout;

const SECOND: Span = Span::secs(1);

/// The nodes show what they have seen.
type Seen = Vec<String>;
type Test = Simulation<Tokio<Seen>>;

struct OnDrop(fn());

impl Drop for OnDrop {
    fn drop(&mut self) {
        self.0();
    }
}

fn see(node: Node<Seen>, value: impl std::fmt::Debug) {
    node.show(|seen| seen.push(format!("{value:?}")));
}

fn kind<T>(result: io::Result<T>) -> Result<T, ErrorKind> {
    result.map_err(|error| error.kind())
}

async fn sleep(millis: u64) {
    tokio::time::sleep(Duration::from_millis(millis)).await;
}

/// Hides tokio's spans from the test while the result lives.
fn own_subscriber() -> tracing::subscriber::DefaultGuard {
    tracing::subscriber::set_default(tracing::subscriber::NoSubscriber::new())
}

/// Requires that n0 has seen exactly this in the end.
fn seeing(count: u8, main: impl AsyncMain<Seen, (), ()>, expected: &[&str]) -> Test {
    let expected = expected.join("; ");
    let has_seen = move |cluster: Cluster<'_, Tokio<Seen>>| {
        cluster.get(NodeId(0)).unwrap().join("; ") == expected
    };
    Tokio::nodes(count, main).needs_all_nodes().random_faults([]).eventually(
        "seen",
        Span::secs(2000),
        has_seen,
    )
}

/// Requires that a program gives the same result in a real runtime and in several seeds.
#[track_caller]
fn as_in_a_real_runtime<F: Future<Output: std::fmt::Debug> + 'static>(
    program: impl Fn() -> F + Copy + Send + Sync + 'static,
) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let expected = format!("{:?}", runtime.block_on(program()));
    seeing(1, move |node| async move { see(node, program().await) }, &[&expected])
        .assert_holds(0..4);
}

fn prepared(test: Test) -> impl std::ops::Deref<Target = dyn PreparedScenario> {
    let system = register(test);
    system.prepare(system.description().assumptions.unwrap()).unwrap()
}

#[track_caller]
fn failure<M: Machine>(test: Simulation<M>, parts: &[&str]) -> String {
    let panic = catch_unwind(AssertUnwindSafe(|| test.assert_holds(0..200))).unwrap_err();
    let message = *panic.downcast::<String>().unwrap();
    for part in parts {
        assert!(message.contains(part), "no `{part}` in: {message}");
    }
    message
}

/// Runs a test in a process of its own, and returns its output.
fn output_of(test: &str, variables: &[(&str, &str)]) -> String {
    let mut command = std::process::Command::new(std::env::current_exe().unwrap());
    let output = command
        .args([test, "--nocapture", "--include-ignored"])
        .envs(variables.iter().copied())
        .output()
        .unwrap();
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

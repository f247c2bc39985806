//! Runs a workload without the simulator.

use crate::workloads::{SETTINGS, Workload};
use std::process::{Command, Stdio};
use std::{env, fs};

/// In the process that makes a real run, this variable has the name of the workload.
pub(crate) const WORKLOAD: &str = "REAL_WORKLOAD";
const MAX_SECONDS: &str = "300";

fn address(index: u8) -> String {
    format!("127.0.0.{}", 10 + index)
}

/// With a loopback of its own, the client cannot reach another server of this computer, and no process is left after an interrupt.
pub(crate) fn run_in_namespaces(name: &str) {
    let mut command = Command::new("timeout");
    command.args(["--foreground", "--signal=KILL", MAX_SECONDS]);
    command.args(["unshare", "--map-root-user", "--net", "--pid", "--kill-child"]);
    command.args(["sh", "-c", r#"ip link set lo up && exec "$0""#]);
    command.arg(env::current_exe().unwrap()).env(WORKLOAD, name);
    assert!(command.status().unwrap().success(), "the real run of {name} has failed");
}

pub(crate) fn run(workload: Workload) {
    let mut children = Vec::new();
    for server in workload.servers(address) {
        // The usual folder for temporary files may be in memory, where a sync costs nothing.
        let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        fs::write(folder.path().join(SETTINGS), server.settings).unwrap();
        let mut command = Command::new(&server.command[0]);
        command.args(&server.command[1..]).current_dir(&folder);
        children
            .push((command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap(), folder));
    }
    if workload.has_client() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(workload.run_client(address(0)));
    }
    for (mut child, _folder) in children {
        if workload.has_client() {
            assert_eq!(child.try_wait().unwrap(), None, "a server has ended");
            child.kill().unwrap();
        }
        // The wait adds the child's processor time to that of this process.
        assert!(child.wait().unwrap().success() || workload.has_client());
    }
}

//! A network namespace for each node, with a bridge between them. A cut loses packets silently, so TCP must notice it.

use super::{Process, wait_for};
use std::fs;
use std::process::Command;

/// The processes that keep the namespaces of the nodes and of the bridge alive.
pub(crate) struct Network([Process; 4]);

const BRIDGE: usize = 3;

impl Network {
    /// Creates the namespaces. The nodes have the addresses 10.0.0.1 to 10.0.0.3.
    pub(super) fn new() -> Self {
        let network = Self([(); 4].map(|()| {
            let mut command = Command::new("unshare");
            let holder = Process::from(command.args(["--net", "sleep", "7200"]).spawn().unwrap());
            let name = || fs::read_to_string(format!("/proc/{}/comm", holder.pid())).unwrap();
            wait_for("a network namespace", || (name() == "sleep\n").then_some(()));
            holder
        }));
        network.ip(BRIDGE, "link add hub up type bridge");
        for node in 0..3 {
            let pid = network.0[node].pid();
            network
                .ip(BRIDGE, &format!("link add port{node} type veth peer name eth0 netns {pid}"));
            network.ip(BRIDGE, &format!("link set port{node} up master hub"));
            network.ip(node, &format!("address add 10.0.0.{}/24 dev eth0", node + 1));
            network.ip(node, "link set eth0 up");
            network.ip(node, "link set lo up");
        }
        network
    }

    /// Returns the words before a command that runs it in a namespace.
    pub(super) fn prefix(&self, node: usize) -> [String; 2] {
        ["nsenter".to_owned(), format!("--net=/proc/{}/ns/net", self.0[node].pid())]
    }

    pub(crate) fn ip(&self, node: usize, arguments: &str) {
        let [nsenter, namespace] = self.prefix(node);
        let output =
            Command::new(nsenter).args([&namespace, "ip"]).args(arguments.split(' ')).output();
        assert!(output.as_ref().unwrap().status.success(), "ip {arguments}: {output:?}");
    }

    pub(crate) fn cut_off(&self, node: usize) {
        self.ip(BRIDGE, &format!("link set port{node} nomaster"));
    }

    pub(crate) fn heal(&self, node: usize) {
        self.ip(BRIDGE, &format!("link set port{node} master hub"));
    }

    /// Returns both addresses of each established connection of a node, in the form of `/proc/net/tcp`.
    pub(crate) fn connections(&self, node: usize) -> Vec<String> {
        let table = fs::read_to_string(format!("/proc/{}/net/tcp", self.0[node].pid())).unwrap();
        let rows = table.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
        let mut found: Vec<_> =
            rows.filter(|row| row[3] == "01").map(|row| row[1..3].join(" ")).collect();
        found.sort();
        found
    }
}

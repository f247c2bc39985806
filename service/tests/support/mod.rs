//! A cluster of real processes. Each node has a folder and a cgroup of its own, like a computer.

mod links;
mod name_server;
mod network;
mod process;

pub(crate) use process::{Process, is_running, signal};

use links::Links;
use network::Network;
use nix::sys::statvfs::{FsFlags, statvfs};
use serde_json::Value;
use std::fs;
use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::sync::atomic::{AtomicU8, Ordering::Relaxed};
use std::thread;
use std::time::{Duration, Instant};
use tempfile::TempDir;

pub(crate) const REGENT: &str = env!("CARGO_BIN_EXE_regent");
/// The founders.
pub(crate) const NODES: [&str; 3] = ["a", "b", "c"];
/// The computers, each with the name of its node.
pub(crate) const COMPUTERS: [&str; 6] = ["a", "b", "c", "d", "e", "f"];
pub(crate) const ROLE: &str = "job";
/// The term for tests in which no role may be lost by accident. A program then survives three seconds without a processor.
pub(crate) const LONG_TERM: &str = "6s";

/// A program that is hard to stop: it ignores SIGTERM and starts a daemon. All its processes hold a lock, so the kernel
/// tells the next program if one of them is left.
pub(crate) const STUBBORN: &str = r#"
    trap '' TERM
    exec 9>> ../lock
    flock -n 9 || echo "$REGENT_NODE $REGENT_EPOCH" >> ../overlaps
    setsid sleep 300 &
    echo "$REGENT_NODE $REGENT_EPOCH $$ $!" >> ../starts
    wait"#;

/// A start of [`STUBBORN`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Start {
    pub(crate) node: usize,
    pub(crate) epoch: u64,
    pub(crate) main: i32,
    pub(crate) daemon: i32,
}

pub(crate) fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// Waits until `find` returns something. The limit only ends a test that would hang.
#[track_caller]
pub(crate) fn wait_for<T>(awaited: &str, mut find: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        if let Some(found) = find() {
            return found;
        }
        assert!(Instant::now() < deadline, "waited in vain for {awaited}");
        thread::sleep(Duration::from_millis(20));
    }
}

pub(crate) fn get(address: SocketAddr, request: &str) -> String {
    let mut stream = wait_for("the port of the metrics", || TcpStream::connect(address).ok());
    stream.write_all(request.as_bytes()).unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    answer
}

/// Returns the number in a variable of the environment.
pub(crate) fn number_in(name: &str, default: u64) -> u64 {
    std::env::var(name).map_or(default, |text| text.parse().unwrap())
}

/// Returns a new folder, if possible in memory. A node treats its disk as hung after about a twentieth of the term. On a
/// busy disk, a sync can take longer.
fn fast_folder() -> TempDir {
    const MEMORY: &str = "/dev/shm";
    // In a container, this file system is often small and cannot hold programs.
    if let Ok(memory) = statvfs(MEMORY)
        && memory.blocks_available() >= (1 << 30) / memory.fragment_size()
        && !memory.flags().contains(FsFlags::ST_NOEXEC)
        && let Ok(folder) = tempfile::tempdir_in(MEMORY)
    {
        return folder;
    }
    tempfile::tempdir().unwrap()
}

/// Creates a cgroup below that of this process, if the computer allows that.
fn create_cgroup(name: &str) -> Option<PathBuf> {
    let own = fs::read_to_string("/proc/self/cgroup").ok()?;
    let own = own.lines().find_map(|line| line.strip_prefix("0::/"))?;
    let mounts = fs::read_to_string("/proc/self/mounts").ok()?;
    let mount = mounts.lines().find(|line| line.contains(" cgroup2 "))?.split(' ').nth(1)?;
    let cgroup = Path::new(mount).join(own).join(name);
    fs::create_dir(&cgroup).ok()?;
    for computer in COMPUTERS {
        fs::create_dir(cgroup.join(computer)).ok()?;
    }
    if !cgroup.join("cgroup.kill").exists() {
        remove_cgroup(&cgroup);
        return None;
    }
    Some(cgroup)
}

fn remove_cgroup(cgroup: &Path) {
    let below = fs::read_dir(cgroup).into_iter().flatten().flatten().map(|entry| entry.path());
    for path in below.filter(|path| path.is_dir()) {
        remove_cgroup(&path);
    }
    let _ = fs::remove_dir(cgroup);
}

fn kill_cgroup(cgroup: &Path) {
    // A process that was just started may enter the cgroup after the first kill.
    let events = || {
        fs::write(cgroup.join("cgroup.kill"), "1").unwrap();
        fs::read_to_string(cgroup.join("cgroup.events")).unwrap()
    };
    wait_for("an empty cgroup", || events().contains("populated 0").then_some(()));
}

pub(crate) struct Cluster {
    pub(crate) services: [Option<Process>; 6],
    /// The `regent lead` of each node that runs [`STUBBORN`].
    pub(crate) leads: [Option<Process>; 6],
    /// The command that starts processes from now on.
    pub(crate) binary: String,
    pub(crate) links: Links,
    pub(crate) addresses: [SocketAddr; 6],
    network: Option<Network>,
    cgroup: Option<PathBuf>,
    pub(crate) folder: TempDir,
}

impl Cluster {
    /// Founds a cluster with these options of `regent init`. No service runs yet.
    pub(crate) fn found(options: &[&str]) -> Self {
        Self::found_by(REGENT, options)
    }

    /// Like [`Self::found`], with the command of any release.
    pub(crate) fn found_by(binary: &str, options: &[&str]) -> Self {
        Self::found_with(binary, options, fast_folder(), false)
    }

    /// Founds a cluster in the usual temporary folder, so that writes can be measured, and kills can hit a sync.
    pub(crate) fn found_on_disk(binary: &str, options: &[&str]) -> Self {
        Self::found_with(binary, options, tempfile::tempdir().unwrap(), false)
    }

    /// Founds a cluster whose nodes have network namespaces.
    pub(crate) fn found_on_network(options: &[&str]) -> Self {
        Self::found_with(REGENT, options, tempfile::tempdir().unwrap(), true)
    }

    /// Starts a cluster whose nodes have network namespaces and host names. Computer `d` has only the two files.
    pub(crate) fn start_with_names(term: &str) -> Self {
        let mut cluster = Self::found_on_network(&["--term", term]);
        for (node, name) in NODES.iter().enumerate() {
            cluster.edit_settings(
                0,
                &cluster.addresses[node].ip().to_string(),
                &format!("{name}.test"),
            );
        }
        for name in &COMPUTERS {
            cluster.copy_settings(name);
        }
        cluster.serve_all(&[]);
        cluster
    }

    pub(crate) fn fill_disk(&self, node: usize) {
        assert!(self.network.is_some(), "only a node with a namespace has a disk of its own");
        fs::write(self.path(COMPUTERS[node]).join("filler"), vec![1; 17 << 20]).unwrap_err();
    }

    pub(crate) fn free_disk(&self, node: usize) {
        let _ = fs::remove_file(self.path(COMPUTERS[node]).join("filler"));
    }

    /// Runs a short job on a node, and returns its epoch.
    #[track_caller]
    pub(crate) fn next_epoch(&self, node: usize) -> u64 {
        self.next_epoch_of(node, "other")
    }

    /// Like [`Self::next_epoch`], for a job with this role.
    #[track_caller]
    pub(crate) fn next_epoch_of(&self, node: usize, role: &str) -> u64 {
        let job = ["lead", role, "--timeout", "1m", "--", "printenv", "REGENT_EPOCH"];
        // A job that loses its role before its end runs again.
        self.succeed(node, &job).lines().last().unwrap().parse().unwrap()
    }

    pub(crate) fn network(&self) -> &Network {
        self.network.as_ref().unwrap()
    }

    fn found_with(binary: &str, options: &[&str], folder: TempDir, has_network: bool) -> Self {
        static COUNT: AtomicU8 = AtomicU8::new(0);
        // Each cluster has loopback addresses of its own, so that ports never collide.
        let number = COUNT.fetch_add(1, Relaxed);
        let pid = std::process::id();
        let loopback = [127, u8::try_from(pid % 250 + 1).unwrap(), number];
        let [a, b, c] = if has_network { [10, 0, 0] } else { loopback };
        let addresses =
            [1, 2, 3, 4, 5, 6].map(|host| (Ipv4Addr::new(a, b, c, host), 17_400).into());
        for name in &COMPUTERS {
            fs::create_dir(folder.path().join(name)).unwrap();
        }
        let cluster = Self {
            services: Default::default(),
            leads: Default::default(),
            binary: binary.to_owned(),
            links: Links::default(),
            addresses,
            network: has_network.then(|| Network::new(folder.path())),
            cgroup: create_cgroup(&format!("regent-test-{pid}-{number}")),
            folder,
        };
        cluster.succeed(0, &[&["init", "--nodes", &cluster.list(&[0, 1, 2])], options].concat());
        cluster.distribute();
        cluster
    }

    /// Copies the settings of node `a` to the other computers, and creates their nodes.
    pub(crate) fn distribute(&self) {
        thread::scope(|scope| {
            for (node, name) in NODES.iter().enumerate().skip(1) {
                self.copy_settings(name);
                scope.spawn(move || self.succeed(node, &["init"]));
            }
        });
    }

    pub(crate) fn copy_settings(&self, computer: &str) {
        // Copying a file to itself would empty it.
        if computer == "a" {
            return;
        }
        for file in ["cluster.toml", "key"] {
            fs::copy(self.path("a").join(file), self.path(computer).join(file)).unwrap();
        }
    }

    /// Returns these nodes as `regent members` takes them.
    pub(crate) fn list(&self, nodes: &[usize]) -> String {
        let named = |node: &usize| format!("{}={}", COMPUTERS[*node], self.addresses[*node]);
        nodes.iter().map(named).collect::<Vec<_>>().join(",")
    }

    /// Gives a computer a new disk, and starts a spare there.
    pub(crate) fn join(&mut self, node: usize) {
        self.kill_computer(node);
        let _ = fs::remove_dir_all(self.path(COMPUTERS[node]).join(COMPUTERS[node]));
        self.copy_settings(COMPUTERS[node]);
        self.succeed(node, &["join", &self.list(&[node])]);
        self.serve(node, &[]);
    }

    /// Makes these nodes the members, by a command on the computer of the last one.
    #[track_caller]
    pub(crate) fn set_members(&self, nodes: &[usize]) -> String {
        self.succeed(nodes[nodes.len() - 1], &["members", &self.list(nodes)])
    }

    /// Starts a cluster with this term.
    pub(crate) fn start(term: &str) -> Self {
        let mut cluster = Self::found(&["--term", term]);
        cluster.serve_all(&[]);
        cluster
    }

    /// Fails at once if programs get no cgroups.
    #[track_caller]
    pub(crate) fn require_cgroups(&self) {
        assert!(self.cgroup.is_some(), "no cgroup v2 can be created");
    }

    /// Routes the connections between nodes through links that can be cut. No service may run.
    pub(crate) fn add_links(&mut self) {
        for (from, to) in
            (0..3).flat_map(|from| (0..3).map(move |to| (from, to))).filter(|(from, to)| from != to)
        {
            let link = self.links.add((from, to), self.addresses[to]);
            self.edit_settings(
                from,
                &format!("\"{}\"", self.addresses[to]),
                &format!("\"{link}\""),
            );
        }
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        let path = self.folder.path().join(name);
        self.network.as_ref().map_or(path.clone(), |network| network.inside(&path))
    }

    pub(crate) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    pub(crate) fn edit_settings(&self, node: usize, old: &str, new: &str) {
        let name = format!("{}/cluster.toml", COMPUTERS[node]);
        assert!(self.read(&name).contains(old), "{old}");
        fs::write(self.path(&name), self.read(&name).replace(old, new)).unwrap();
    }

    /// Returns a command that runs a program on a node's computer.
    pub(crate) fn command_of(&self, node: usize, program: &str) -> Command {
        let processes =
            self.cgroup.as_ref().map(|cgroup| cgroup.join(COMPUTERS[node]).join("cgroup.procs"));
        // Children inherit ignored signals, such as SIGHUP under `nohup`, and a shell cannot change them.
        let mut command = Command::new("env");
        command
            .args(["--default-signal", "sh", "-c", r#"echo $$ > "$0" && exec "$@""#])
            .arg(processes.unwrap_or("/dev/null".into()))
            .args(self.network.iter().flat_map(|network| network.prefix(node)))
            .arg(program);
        command
            .current_dir(self.path(COMPUTERS[node]))
            .env("REGENT_NODE", COMPUTERS[node])
            .env_remove("REGENT_DIR");
        command
    }

    pub(crate) fn run(&self, node: usize, arguments: &[&str]) -> Output {
        self.command_of(node, &self.binary).args(arguments).output().unwrap()
    }

    /// Runs a command that must succeed, and returns its output.
    #[track_caller]
    pub(crate) fn succeed(&self, node: usize, arguments: &[&str]) -> String {
        let output = self.run(node, arguments);
        assert!(output.status.success(), "{arguments:?}: {output:?}");
        text(&output.stdout)
    }

    /// Runs a command that must fail with this code and this text.
    #[track_caller]
    pub(crate) fn fail(&self, node: usize, arguments: &[&str], code: i32, message: &str) {
        let output = self.run(node, arguments);
        assert!(
            output.status.code() == Some(code) && text(&output.stderr).contains(message),
            "{output:?}"
        );
    }

    /// Starts a command. All its output is added to the file `log`.
    pub(crate) fn spawn(&self, node: usize, arguments: &[&str], log: &str) -> Process {
        Process::spawn(self.command_of(node, &self.binary).args(arguments), &self.path(log))
    }

    /// Starts another program than `regent`, like [`Self::spawn`].
    pub(crate) fn spawn_program(&self, node: usize, words: &[&str], log: &str) -> Process {
        Process::spawn(self.command_of(node, words[0]).args(&words[1..]), &self.path(log))
    }

    /// Starts the service of a node. Its log is `a.log` and so on.
    pub(crate) fn serve(&mut self, node: usize, options: &[&str]) {
        self.services[node] = None;
        let log = format!("{}.log", COMPUTERS[node]);
        self.services[node] = Some(self.spawn(node, &[&["serve"], options].concat(), &log));
    }

    pub(crate) fn serve_all(&mut self, options: &[&str]) {
        for node in 0..3 {
            self.serve(node, options);
        }
        for node in 0..3 {
            self.await_all_up(node);
        }
    }

    pub(crate) fn await_all_up(&self, node: usize) {
        let are_up = |status: &Value| (0..3).all(|other| status["nodes"][other]["state"] == "up");
        self.await_status(node, "all nodes up", are_up);
    }

    #[track_caller]
    pub(crate) fn await_status(
        &self,
        node: usize,
        awaited: &str,
        is_it: impl Fn(&Value) -> bool,
    ) -> Value {
        let status = || {
            serde_json::from_slice(&self.run(node, &["status", ROLE, "--format", "json"]).stdout)
                .ok()
        };
        wait_for(awaited, || status().filter(&is_it))
    }

    #[track_caller]
    pub(crate) fn await_text(&self, file: &str, awaited: &str) {
        wait_for(awaited, || self.read(file).contains(awaited).then_some(()));
    }

    /// Starts a `regent lead` with [`STUBBORN`].
    pub(crate) fn lead(&mut self, node: usize) {
        let log = format!("lead-{}.log", COMPUTERS[node]);
        self.leads[node] =
            Some(self.spawn(node, &["lead", ROLE, "--", "sh", "-c", STUBBORN], &log));
    }

    /// Starts [`STUBBORN`] on node `a`, and lets `b` and `c` wait in this order. Returns the start.
    pub(crate) fn lead_everywhere(&mut self) -> Start {
        self.lead(0);
        let start = self.await_start_after(0);
        for node in 1..3 {
            self.lead(node);
            self.await_waiting(node);
        }
        start
    }

    /// Waits for the guard of a node's `regent lead`, and returns its id.
    pub(crate) fn guard(&self, node: usize) -> i32 {
        wait_for("a guard", || self.leads[node].as_ref()?.guard())
    }

    pub(crate) fn await_waiting(&self, count: usize) {
        let has_count = |status: &Value| {
            status["roles"][0]["waiting"].as_array().is_some_and(|all| all.len() == count)
        };
        self.await_status(0, "waiting programs", has_count);
    }

    pub(crate) fn starts(&self) -> Vec<Start> {
        let parse = |line: &str| {
            let [node, epoch, main, daemon] =
                line.split(' ').collect::<Vec<_>>().try_into().ok()?;
            let node = COMPUTERS.iter().position(|name| *name == node)?;
            Some(Start {
                node,
                epoch: epoch.parse().ok()?,
                main: main.parse().ok()?,
                daemon: daemon.parse().ok()?,
            })
        };
        self.read("starts").lines().filter_map(parse).collect()
    }

    #[track_caller]
    pub(crate) fn await_start_after(&self, epoch: u64) -> Start {
        wait_for("the next program", || self.starts().into_iter().find(|start| start.epoch > epoch))
    }

    /// Requires that no two programs ran at once, and that each had a higher epoch than the one before.
    #[track_caller]
    pub(crate) fn assert_one_at_a_time(&self) {
        assert_eq!(
            self.read("overlaps"),
            "",
            "these programs found processes of their predecessors"
        );
        let starts = self.starts();
        assert!(starts.is_sorted_by(|one, next| one.epoch < next.epoch), "{starts:?}");
    }

    /// Kills all processes of a node at once, like a power failure.
    pub(crate) fn kill_computer(&mut self, node: usize) {
        if let Some(cgroup) = &self.cgroup {
            kill_cgroup(&cgroup.join(COMPUTERS[node]));
        }
        self.services[node] = None;
        self.leads[node] = None;
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for node in 0..COMPUTERS.len() {
            self.kill_computer(node);
        }
        if let Some(cgroup) = &self.cgroup {
            remove_cgroup(cgroup);
        }
        process::kill_all_in(self.folder.path());
        let files = fs::read_dir(self.folder.path()).into_iter().flatten().flatten();
        for path in
            files.map(|file| file.path()).filter(|path| thread::panicking() && path.is_file())
        {
            let content = fs::read_to_string(&path).unwrap_or_default();
            let lines: Vec<_> = content.lines().collect();
            println!(
                "--- {}\n{}",
                path.display(),
                lines[lines.len().saturating_sub(25)..].join("\n")
            );
        }
    }
}

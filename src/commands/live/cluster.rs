//! The folder of a cluster whose nodes are processes on this computer.
//!
//! | file | holds |
//! | --- | --- |
//! | `scenario.json` | a copy of the scenario from when the cluster was created |
//! | `cluster.json` | the cluster's number, the addresses of its processes, and the size limit of their recordings |
//! | `faults.json` | the faults that were injected, and when |
//! | `calls` | the calls of the clients |
//! | `key` | the secret for connections |
//! | `n0`, `n0-p1` and so on | the data folder of each process |

use crate::files::{path_error, plain_io_error, write_temporary_file};
use interregnum_core::ProcessId;
use interregnum_core::behaviour::Behaviour;
use interregnum_core::encoded::{decode, encode};
use interregnum_host::{ClusterSettings, DataFolder, Identity, Keys, random_number};
use interregnum_sim::registry::live::{ClientCall, InjectedFault, LiveScenario};
use interregnum_sim::scenario::Seed;
use serde::{Deserialize, Serialize};
use std::fs;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};

/// The file name of the scenario.
pub(super) const SCENARIO_FILE: &str = "scenario.json";
const SETTINGS_FILE: &str = "cluster.json";
const FAULTS_FILE: &str = "faults.json";
const CALLS_FILE: &str = "calls";
const KEY_FILE: &str = "key";

/// The range of the processes' ports. The operating system uses higher ports for outgoing connections. Such a connection
/// could take the port of a process that is down.
const PORT_RANGE: std::ops::Range<u16> = 10_000..32_000;

/// The content of `cluster.json`.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct ClusterFile {
    version: u32,
    /// The revision of the [`Behaviour`] that has made the recordings.
    #[serde(default)]
    protocol_revision: u32,
    /// The cluster's number in hexadecimal digits.
    cluster: String,
    processes: Vec<(ProcessId, SocketAddr)>,
    record: u64,
    /// The seed of the clients' requests and of the faults' targets.
    seed: Seed,
}

impl ClusterFile {
    fn into_cluster(self, number: u64, keys: Keys) -> ClusterFolder {
        let processes = self.processes.into_iter().collect();
        let settings = ClusterSettings { processes, keys, recording_limit: self.record };
        ClusterFolder { number, seed: self.seed.0, revision: self.protocol_revision, settings }
    }
}

/// A cluster on disk.
pub(super) struct ClusterFolder {
    pub(super) number: u64,
    pub(super) seed: u64,
    /// The revision of the [`Behaviour`] that has made the recordings.
    pub(super) revision: u32,
    pub(super) settings: ClusterSettings,
}

impl ClusterFolder {
    /// Creates the cluster's folder: the key, the folders of all processes, the scenario, and at last the settings. Only a
    /// folder with settings counts as a cluster, so one that was created only in part is never run.
    pub(super) fn create(
        folder: &Path,
        scenario: &[u8],
        live: &dyn LiveScenario,
        recording_limit: u64,
        seed: u64,
    ) -> Result<Self, String> {
        fs::create_dir_all(folder).map_err(|error| path_error(folder, &error))?;
        if folder.join(SETTINGS_FILE).exists() {
            let folder = folder.display();
            return Err(format!(
                "{folder}: there is already a cluster here; remove it, or choose another folder with `--out`"
            ));
        }
        let processes = live.processes()?;
        let number = random_number().map_err(|error| error.to_string())?;
        let keys = Keys::create(&folder.join(KEY_FILE)).map_err(|error| error.to_string())?;
        let addresses = find_free_addresses(processes.len(), number)?;
        for process in &processes {
            let identity = Identity { cluster: number, process: process.id };
            DataFolder::create(&data_folder(folder, process.id), identity, &process.records)
                .map_err(|error| error.to_string())?;
        }
        let file = ClusterFile {
            version: 1,
            protocol_revision: Behaviour::PRESENT.revision,
            cluster: format!("{number:016x}"),
            processes: processes.iter().map(|process| process.id).zip(addresses).collect(),
            record: recording_limit,
            seed: Seed(seed),
        };
        let text = serde_json::to_vec_pretty(&file).map_err(|error| error.to_string())?;
        for (name, bytes) in [(SCENARIO_FILE, scenario), (SETTINGS_FILE, &text)] {
            let path = folder.join(name);
            fs::write(&path, bytes).map_err(|error| path_error(&path, &error))?;
        }
        Ok(file.into_cluster(number, keys))
    }

    pub(super) fn read(folder: &Path) -> Result<Self, String> {
        let path = folder.join(SETTINGS_FILE);
        let text = fs::read(&path).map_err(|error| {
            let folder = folder.display();
            format!(
                "{folder}: this is not the folder of a cluster: {SETTINGS_FILE}: {}",
                plain_io_error(&error)
            )
        })?;
        let file: ClusterFile = serde_json::from_slice(&text)
            .map_err(|error| format!("{}: {error}", path.display()))?;
        let number = u64::from_str_radix(&file.cluster, 16)
            .map_err(|error| format!("{}: `cluster`: {error}", path.display()))?;
        let keys = Keys::read(&folder.join(KEY_FILE)).map_err(|error| error.to_string())?;
        Ok(file.into_cluster(number, keys))
    }
}

/// Writes the list of injected faults. The file is replaced as a whole, so it stays complete if this process is killed.
pub(super) fn write_faults(cluster: &Path, faults: &[InjectedFault]) -> Result<(), String> {
    let path = cluster.join(FAULTS_FILE);
    let write = || {
        let text = serde_json::to_string_pretty(faults)?;
        write_temporary_file(cluster, &text)?.persist(&path).map_err(|error| error.error)
    };
    write().map(drop).map_err(|error| path_error(&path, &error))
}

/// The calls of all clients in a run.
#[derive(Serialize, Deserialize)]
pub(super) struct ClientCalls {
    /// False if the run was interrupted.
    pub(super) is_complete: bool,
    pub(super) calls: Vec<ClientCall>,
}

pub(super) fn write_calls(cluster: &Path, calls: &ClientCalls) -> Result<(), String> {
    let path = cluster.join(CALLS_FILE);
    let bytes = encode(calls).map_err(|error| error.to_string())?;
    fs::write(&path, bytes).map_err(|error| path_error(&path, &error))
}

/// Reads the calls of the clients. Returns `None` if the run ended before it could write them.
pub(super) fn read_calls(cluster: &Path) -> Result<Option<ClientCalls>, String> {
    let path = cluster.join(CALLS_FILE);
    match fs::read(&path) {
        Ok(bytes) => decode(&bytes)
            .map(Some)
            .ok_or_else(|| format!("{}: this file is damaged", path.display())),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(path_error(&path, &error)),
    }
}

/// Reads the list of injected faults. Without such a file, there were none.
pub(super) fn read_faults(cluster: &Path) -> Result<Vec<InjectedFault>, String> {
    let path = cluster.join(FAULTS_FILE);
    match fs::read(&path) {
        Ok(text) => serde_json::from_slice(&text)
            .map_err(|error| format!("{}: {error}; expected a list of faults", path.display())),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) => Err(path_error(&path, &error)),
    }
}

pub(super) fn data_folder(cluster: &Path, process: ProcessId) -> PathBuf {
    cluster.join(process.to_string().replace('/', "-"))
}

/// Finds ports that are free now. The search begins at a port chosen by `random_number`, so that two clusters rarely
/// get the same ports if they are created at the same time.
fn find_free_addresses(count: usize, random_number: u64) -> Result<Vec<SocketAddr>, String> {
    let mut addresses = Vec::new();
    let port_count = u64::from(PORT_RANGE.end - PORT_RANGE.start);
    for attempt in 0..port_count {
        let port =
            u16::try_from((random_number + attempt) % port_count).unwrap_or(0) + PORT_RANGE.start;
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        if TcpListener::bind(address).is_ok() {
            addresses.push(address);
        }
        if addresses.len() == count {
            return Ok(addresses);
        }
    }
    Err(format!(
        "{count} free ports are needed between {} and {}",
        PORT_RANGE.start, PORT_RANGE.end
    ))
}

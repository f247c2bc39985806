//! The folder of a cluster on one computer.
//!
//! | file | holds |
//! | --- | --- |
//! | `cluster.toml`, `key` | the settings and the secret, which all computers share |
//! | `d.joined` | the address of node `d`, if it is on this computer and no founder |
//! | `a.sock` | the local socket of node `a` |
//! | `a/programs.json` | the node's programs, the members after a change, and the last addresses of host names |
//! | `a/programs.count` | a number that grows with each save of that file |
//! | `a/generation-0/` | the node's copy of the log, and its recording |
//! | `a/generation-0/p2/` | the recordings of the programs that had the number 2 |

use crate::address;
use crate::exit::Failure;
use crate::settings::{KEY_FILE, Member, Settings, node_address, parse_name};
use interregnum_core::encoded::checksum;
use interregnum_core::{NodeId, NodePart, ProcessId};
use interregnum_host::{Identity, Keys, names};
use serde::Deserialize;
use std::collections::BTreeSet;
use std::fs::{self, File, Permissions};
use std::io::{self, Write as _};
use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

pub(crate) const SETTINGS_FILE: &str = "cluster.toml";
pub(crate) const PROGRAMS_FILE: &str = "programs.json";
const COPY_ADVICE: &str = "if the file is lost or damaged, copy it from another member";
const JOINED_ENDING: &str = ".joined";
const DEFAULT_FOLDER: &str = "/var/lib/regent";
/// The size at which the recordings of one process end.
const RECORDING_BYTES: u64 = 256 << 20;

/// The cluster and the node that a command uses.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Cluster", about = None, long_about = None)]
pub(crate) struct Place {
    /// The folder with cluster.toml [default: the current one if it has that file, else /var/lib/regent]
    #[arg(long, global = true, env = "REGENT_DIR", value_name = "FOLDER")]
    pub(crate) dir: Option<PathBuf>,
    /// The node on this computer [default: the first one whose service runs]
    #[arg(long, global = true, env = "REGENT_NODE", value_name = "NAME")]
    pub(crate) node: Option<String>,
}

/// The content of `NAME.joined`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct JoinedFile {
    /// The `id` of the cluster. The file has no meaning in later generations.
    cluster: String,
    #[serde(deserialize_with = "node_address")]
    address: String,
}

/// A cluster's folder with its settings.
#[derive(Clone, Debug)]
pub(crate) struct Cluster {
    pub(crate) folder: PathBuf,
    pub(crate) settings: Settings,
}

impl Cluster {
    pub(crate) fn read(place: &Place) -> Result<Self, Failure> {
        let has_settings = |folder: &Path| folder.join(SETTINGS_FILE).exists();
        let has_data = |folder: &Path| {
            let mut files = fs::read_dir(folder).into_iter().flatten().flatten();
            files.any(|file| file.path().join(PROGRAMS_FILE).exists())
        };
        let [here, default] = [".", DEFAULT_FOLDER].map(Path::new);
        let is_here = || has_settings(here) || !has_settings(default) && has_data(here);
        let folder = place.dir.as_deref().unwrap_or_else(|| if is_here() { here } else { default });
        let folder = std::path::absolute(folder).map_err(Failure::of_file(folder))?;
        let path = folder.join(SETTINGS_FILE);
        let with_path = |error| Failure::usage(format!("{}: {error}", path.display()));
        let with_advice = |error: &str| with_path(format!("{}; {COPY_ADVICE}", error.trim()));
        let bytes = fs::read(&path).map_err(|error| match error.kind() {
            io::ErrorKind::NotFound if has_data(&folder) => with_advice("no such file"),
            io::ErrorKind::NotFound => with_path(
                "no such file; name the cluster's folder with `--dir`, or found one with `regent init --nodes`".to_owned(),
            ),
            _ => with_advice(&error.to_string()),
        })?;
        let (text, _, has_errors) = encoding_rs::UTF_8.decode(&bytes);
        // The parser's error would quote them.
        if has_errors
            || text.contains(|found: char| found.is_ascii_control() && !found.is_whitespace())
        {
            return Err(with_advice("found bytes that are no text"));
        }
        let settings = Settings::parse(&text).map_err(|error| with_advice(&error))?;
        Ok(Self { folder, settings })
    }

    /// Returns the number by which nodes and folders recognise their cluster. It depends on the names, because a node that
    /// counted another majority would be unsafe.
    pub(crate) fn number(&self) -> u64 {
        let Settings { id, generation, nodes, .. } = &self.settings;
        let names: Vec<_> = nodes.iter().map(|member| &*member.name).collect();
        // Data folders contain this number, so its formula must never change.
        let members = checksum(format!("{generation} {}", names.join(" ")).as_bytes());
        u64::from(checksum(id.as_bytes())) << 32 | u64::from(members)
    }

    pub(crate) fn founder_count(&self) -> u8 {
        u8::try_from(self.settings.nodes.len()).unwrap_or(u8::MAX)
    }

    /// Returns the address at which a node of this computer listens.
    pub(crate) fn listening_address(&self, node: &Member) -> Result<SocketAddr, Failure> {
        let Member { name, address: text } = node;
        if let Ok(address) = text.parse() {
            return Ok(address);
        }
        let is_loopback = |address: &SocketAddr| address.ip().is_loopback();
        let is_remote =
            |other: &Member| address::resolve(&other.address).iter().any(|at| !is_loopback(at));
        let own = |patience| {
            names::resolve(text, patience)
                .ok()?
                .into_iter()
                .filter(address::is_own)
                .min_by_key(is_loopback)
        };
        // A restart must be quick, so it waits for the name server only if the last address is gone.
        match own(Duration::from_millis(50)).or_else(|| own(names::LONGEST_LOOKUP)) {
            // Debian gives the computer's own name the address 127.0.1.1.
            Some(own) if is_loopback(&own) && self.settings.nodes.iter().any(is_remote) => {
                Err(Failure::usage(format!(
                    "on this computer {text} means {own}, where the others cannot reach node {name}; correct /etc/hosts"
                )))
            }
            Some(own) => Ok(own),
            None => Err(Failure::failed(match names::last_addresses(text) {
                Ok(_) => format!(
                    "node {name} cannot listen at {text}: the name has no address of this computer"
                ),
                Err(error) => format!("node {name} cannot listen: {error}"),
            })),
        }
    }

    pub(crate) fn joined_file(&self, name: &str) -> PathBuf {
        self.folder.join(format!("{name}{JOINED_ENDING}"))
    }

    /// Marks a node of this computer as one that has joined this generation.
    pub(crate) fn write_joined(&self, Member { name, address }: &Member) -> Result<(), Failure> {
        let id = serde_json::Value::from(&*self.settings.id);
        let text =
            format!("# Written by `regent join`.\ncluster = {id}\naddress = \"{address}\"\n");
        write_whole(&self.joined_file(name), &text, 0o644)
    }

    /// Returns a node of this computer if it has joined this generation.
    pub(crate) fn joined(&self, name: &str) -> Result<Option<Member>, Failure> {
        let path = self.joined_file(name);
        if parse_name(name).is_err() || !path.exists() {
            return Ok(None);
        }
        let bytes = fs::read(&path).map_err(Failure::of_file(&path))?;
        let JoinedFile { cluster, address } =
            toml::from_slice(&bytes).map_err(|error| self.lacks_joined(name, error.message()))?;
        Ok((cluster == self.settings.id).then(|| Member { name: name.to_owned(), address }))
    }

    pub(crate) fn lacks_joined(&self, name: &str, reason: &str) -> Failure {
        let path = self.joined_file(name);
        Failure::usage(format!(
            "{}: {reason}; `regent join {name}=ADDRESS` writes this file again, and keeps the node's data",
            path.display()
        ))
    }

    /// Returns the steps that replace a node whose data is lost or must not be used.
    pub(crate) fn replacement_steps(&self, Member { name, address }: &Member) -> String {
        let folder = self.node_folder(name);
        format!(
            "stop its service, delete {}, run `regent join {name}={address}`, start the service, and run `regent members` with all nodes",
            folder.display()
        )
    }

    /// Returns a founder, or a node that has joined on this computer.
    pub(crate) fn find(&self, name: &str) -> Result<Member, Failure> {
        let known = self.known_nodes()?;
        let found = known.iter().find(|node| node.name == name).cloned();
        found.ok_or_else(|| unknown_node(name, known.iter().map(|node| &*node.name)))
    }

    /// Returns the nodes whose data is on this computer.
    pub(crate) fn local_nodes(&self) -> Result<Vec<Member>, Failure> {
        let mut nodes = self.known_nodes()?;
        nodes.retain(|node| self.node_folder(&node.name).exists());
        Ok(nodes)
    }

    /// Returns the nodes that have joined on this computer, and then the founders with other names.
    fn known_nodes(&self) -> Result<Vec<Member>, Failure> {
        // Users of the socket may not be allowed to list the folder. They then find only founders.
        let files = fs::read_dir(&self.folder).into_iter().flatten().flatten();
        let names = files.filter_map(|file| {
            Some(file.file_name().to_str()?.strip_suffix(JOINED_ENDING)?.to_owned())
        });
        let mut nodes = Vec::new();
        for name in names.collect::<BTreeSet<_>>() {
            nodes.extend(self.joined(&name)?);
        }
        for founder in &self.settings.nodes {
            if nodes.iter().all(|node| node.name != founder.name) {
                nodes.push(founder.clone());
            }
        }
        Ok(nodes)
    }

    pub(crate) fn identity(&self, node: NodeId) -> Identity {
        Identity { cluster: self.number(), process: ProcessId::main(node) }
    }

    pub(crate) fn keys(&self) -> Result<Keys, Failure> {
        Keys::read(&self.folder.join(KEY_FILE))
            .map_err(|error| Failure::usage(format!("{error}; {COPY_ADVICE}")))
    }

    pub(crate) fn socket(&self, name: &str) -> PathBuf {
        self.folder.join(format!("{name}.sock"))
    }

    pub(crate) fn node_folder(&self, name: &str) -> PathBuf {
        self.folder.join(name)
    }

    pub(crate) fn log_folder(&self, name: &str) -> PathBuf {
        self.node_folder(name).join(format!("generation-{}", self.settings.generation))
    }

    pub(crate) fn recording_folder(&self, name: &str, part: NodePart) -> PathBuf {
        match part {
            NodePart::MAIN => self.log_folder(name),
            NodePart(part) => self.log_folder(name).join(format!("p{part}")),
        }
    }

    pub(crate) const fn recording_limit(&self) -> u64 {
        if self.settings.record { RECORDING_BYTES } else { 0 }
    }
}

/// Returns the end of a message about an unknown name: the nearest known one, or else up to ten known ones.
pub(crate) fn suggestion<'n>(name: &str, known: impl Iterator<Item = &'n str>) -> String {
    let known: Vec<_> = known.collect();
    let distance = |other: &&&str| strsim::damerau_levenshtein(name, other);
    match known.iter().min_by_key(distance) {
        None => String::new(),
        Some(nearest) if distance(&nearest) * 2 <= name.len() => {
            format!("; did you mean `{nearest}`?")
        }
        Some(_) => format!("; known: {}", known[..known.len().min(10)].join(", ")),
    }
}

/// Replaces a file as a whole, durably.
pub(crate) fn write_whole(path: &Path, text: &str, mode: u32) -> Result<(), Failure> {
    let folder = path.parent().unwrap_or(Path::new("."));
    let write = || -> io::Result<()> {
        let mut file = tempfile::NamedTempFile::new_in(folder)?;
        file.as_file().set_permissions(Permissions::from_mode(mode))?;
        file.write_all(text.as_bytes())?;
        file.as_file().sync_all()?;
        file.persist(path)?;
        File::open(folder)?.sync_all()
    };
    write().map_err(Failure::of_file(path))
}

pub(crate) fn unknown_node<'n>(name: &str, known: impl Iterator<Item = &'n str>) -> Failure {
    Failure::usage(format!("the cluster has no node `{name}`{}", suggestion(name, known)))
}

//! The folder of a cluster on one computer.
//!
//! | file | holds |
//! | --- | --- |
//! | `cluster.toml`, `key` | the settings and the secret, which all computers share |
//! | `a.sock` | the local socket of node `a` |
//! | `a/programs.json` | the node's programs |
//! | `a/generation-0/` | the node's copy of the log, and its recording |
//! | `a/generation-0/p2/` | the recordings of the programs that had the number 2 |

use crate::address;
use crate::exit::Failure;
use interregnum_core::encoded::checksum;
use interregnum_core::{NodeId, NodePart, NodeSet, ProcessId, Span};
use interregnum_host::{Identity, Keys};
use serde::{Deserialize, Deserializer, de};
use std::fs::{self, File, Permissions};
use std::io::{self, Write as _};
use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

pub(crate) const SETTINGS_FILE: &str = "cluster.toml";
pub(crate) const KEY_FILE: &str = "key";
const DEFAULT_FOLDER: &str = "/var/lib/regent";
const MAX_NAME_BYTES: usize = 32;
/// With a higher generation, epochs would not fit into the signed 64 bits of databases.
const MAX_GENERATION: u32 = i32::MAX as u32;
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

/// A node in `cluster.toml`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Member {
    #[serde(deserialize_with = "name")]
    pub(crate) name: String,
    #[serde(deserialize_with = "node_address")]
    pub(crate) address: String,
}

/// The content of `cluster.toml`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Settings {
    /// A random text, which differs between generations.
    pub(crate) id: String,
    pub(crate) generation: u32,
    #[serde(default = "default_term", deserialize_with = "term")]
    pub(crate) term: Span,
    /// The longest term of earlier generations.
    #[serde(default, deserialize_with = "optional_term")]
    pub(crate) earlier_term: Option<Span>,
    /// The group that may use the local socket. Without it, this is `regent` if that group exists.
    pub(crate) group: Option<String>,
    #[serde(default)]
    pub(crate) record: bool,
    pub(crate) nodes: Vec<Member>,
}

fn name<'de, D: Deserializer<'de>>(text: D) -> Result<String, D::Error> {
    parse_name(&String::deserialize(text)?).map_err(de::Error::custom)
}

fn node_address<'de, D: Deserializer<'de>>(text: D) -> Result<String, D::Error> {
    address::parse(&String::deserialize(text)?).map_err(de::Error::custom)
}

pub(crate) const fn default_term() -> Span {
    Span::secs(10)
}

fn term<'de, D: Deserializer<'de>>(text: D) -> Result<Span, D::Error> {
    parse_term(&String::deserialize(text)?).map_err(de::Error::custom)
}

fn optional_term<'de, D: Deserializer<'de>>(text: D) -> Result<Option<Span>, D::Error> {
    term(text).map(Some)
}

/// Parses the name of a node, which is also the name of its folder.
fn parse_name(name: &str) -> Result<String, String> {
    let is_allowed =
        |character: char| character.is_ascii_alphanumeric() || "-_".contains(character);
    let is_valid = name.starts_with(char::is_alphanumeric)
        && name.len() <= MAX_NAME_BYTES
        && name.chars().all(is_allowed);
    match name {
        KEY_FILE => Err(format!("a node cannot be named `{KEY_FILE}`, because a file is")),
        _ if is_valid => Ok(name.to_owned()),
        _ => Err(format!(
            "found `{name}`, expected a name of 1 to {MAX_NAME_BYTES} ASCII letters, digits, `-` and `_`"
        )),
    }
}

pub(crate) fn parse_time(text: &str) -> Result<Span, String> {
    let expected = || format!("found `{text}`, expected a time such as 500ms, 10s or 2m");
    // The micro sign and the Greek letter look the same.
    let ascii = text.replace(['\u{b5}', '\u{3bc}'], "u");
    let duration = humantime::parse_duration(&ascii).map_err(|_| expected())?;
    u64::try_from(duration.as_nanos()).map(Span::nanos).map_err(|_| expected())
}

pub(crate) fn parse_term(text: &str) -> Result<Span, String> {
    let term = parse_time(text)?;
    let is_valid = (Span::secs(1)..=Span::secs(3_600)).contains(&term)
        && term.as_nanos().is_multiple_of(1_000_000);
    let expected =
        || format!("found `{text}`, expected a term from 1s to 1h, in whole milliseconds");
    is_valid.then_some(term).ok_or_else(expected)
}

pub(crate) fn parse_member(text: &str) -> Result<Member, String> {
    let example = "such as a=10.0.0.1:7400";
    let (name, address) =
        text.split_once('=').ok_or(format!("expected a name with an address, {example}"))?;
    let address = address::parse(address.trim()).map_err(|error| format!("{error}, {example}"));
    Ok(Member { name: parse_name(name.trim())?, address: address? })
}

impl Settings {
    fn parse(text: &str) -> Result<Self, String> {
        let settings: Self = toml::from_str(text).map_err(|error| error.to_string())?;
        settings.check()?;
        Ok(settings)
    }

    /// Finds mistakes that no single value shows.
    pub(crate) fn check(&self) -> Result<(), String> {
        let (count, most) = (self.nodes.len(), usize::from(NodeSet::CAPACITY));
        if !(1..=most).contains(&count) {
            return Err(format!("found {count} nodes, expected 1 to {most}"));
        }
        if self.generation > MAX_GENERATION {
            return Err(format!("expected a generation of at most {MAX_GENERATION}"));
        }
        for (index, Member { name, address }) in self.nodes.iter().enumerate() {
            if self.nodes[..index].iter().any(|other| other.name == *name) {
                return Err(format!("two nodes have the name {name}"));
            }
            if self.nodes[..index].iter().any(|other| other.address == *address) {
                return Err(format!("two nodes have the address {address}"));
            }
        }
        Ok(())
    }

    pub(crate) fn to_toml(&self) -> String {
        let quoted = |text: &str| serde_json::Value::from(text).to_string();
        let millis = |span: Span| match span.as_nanos() / 1_000_000 {
            millis if millis.is_multiple_of(1_000) => format!("\"{}s\"", millis / 1_000),
            millis => format!("\"{millis}ms\""),
        };
        let mut lines = vec![
            "# Only `regent init --again` may change the id, the generation, and the names and order of the nodes.".to_owned(),
            format!("id = {}\ngeneration = {}", quoted(&self.id), self.generation),
        ];
        lines.extend(self.earlier_term.map(|term| format!("earlier_term = {}", millis(term))));
        lines.push("\n# The time after which a silent node loses its roles.".to_owned());
        lines.push(format!("term = {}", millis(self.term)));
        let group = self.group.as_deref().map(|group| format!("group = {}", quoted(group)));
        lines.push(group.unwrap_or("# group = \"regent\"".to_owned()));
        lines.push(format!("record = {}", self.record));
        for Member { name, address } in &self.nodes {
            lines.push(format!("\n[[nodes]]\nname = \"{name}\"\naddress = \"{address}\""));
        }
        lines.join("\n") + "\n"
    }
}

/// A cluster's folder with its settings.
#[derive(Clone, Debug)]
pub(crate) struct Cluster {
    pub(crate) folder: PathBuf,
    pub(crate) settings: Settings,
}

impl Cluster {
    pub(crate) fn read(place: &Place) -> Result<Self, Failure> {
        let default = if Path::new(SETTINGS_FILE).exists() { "." } else { DEFAULT_FOLDER };
        let folder = place.dir.as_deref().unwrap_or(Path::new(default));
        let folder = std::path::absolute(folder).map_err(Failure::of_file(folder))?;
        let path = folder.join(SETTINGS_FILE);
        let with_path = |error| Failure::usage(format!("{}: {error}", path.display()));
        let text = fs::read_to_string(&path).map_err(|error| match error.kind() {
            io::ErrorKind::NotFound => with_path(
                "no such file; name the cluster's folder with `--dir`, or found one with `regent init --nodes`".to_owned(),
            ),
            _ => with_path(error.to_string()),
        })?;
        let settings =
            Settings::parse(&text).map_err(|error| with_path(error.trim().to_owned()))?;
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

    pub(crate) fn node_count(&self) -> u8 {
        u8::try_from(self.settings.nodes.len()).unwrap_or(u8::MAX)
    }

    pub(crate) fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        NodeId::first(self.node_count())
    }

    pub(crate) fn name(&self, node: NodeId) -> &str {
        self.settings.nodes.get(node.index()).map_or("?", |member| &member.name)
    }

    pub(crate) fn address(&self, node: NodeId) -> &str {
        &self.settings.nodes[node.index()].address
    }

    /// Returns the address at which a node of this computer listens.
    pub(crate) fn listening_address(&self, node: NodeId) -> Result<SocketAddr, Failure> {
        let (text, name) = (self.address(node), self.name(node));
        if let Ok(address) = text.parse() {
            return Ok(address);
        }
        let is_loopback = |address: &SocketAddr| address.ip().is_loopback();
        let is_remote =
            |other| address::resolve(self.address(other)).iter().any(|at| !is_loopback(at));
        match address::resolve(text).into_iter().filter(address::is_own).min_by_key(is_loopback) {
            // Debian gives the computer's own name the address 127.0.1.1.
            Some(own) if is_loopback(&own) && self.nodes().any(is_remote) => {
                Err(Failure::usage(format!(
                    "on this computer {text} means {own}, where the others cannot reach node {name}; correct /etc/hosts"
                )))
            }
            Some(own) => Ok(own),
            None => Err(Failure::failed(format!(
                "node {name} cannot listen at {text}: the name is unknown, or has no address of this computer"
            ))),
        }
    }

    pub(crate) fn find(&self, name: &str) -> Result<NodeId, Failure> {
        self.nodes().find(|node| self.name(*node) == name).ok_or_else(|| {
            let names = self.nodes().map(|node| self.name(node));
            Failure::usage(format!("the cluster has no node `{name}`{}", suggestion(name, names)))
        })
    }

    /// Returns the nodes whose data is on this computer.
    pub(crate) fn local_nodes(&self) -> Vec<NodeId> {
        self.nodes().filter(|node| self.node_folder(*node).exists()).collect()
    }

    pub(crate) fn identity(&self, node: NodeId) -> Identity {
        Identity { cluster: self.number(), process: ProcessId::main(node) }
    }

    pub(crate) fn keys(&self) -> Result<Keys, Failure> {
        Keys::read(&self.folder.join(KEY_FILE)).map_err(Failure::usage)
    }

    pub(crate) fn socket(&self, node: NodeId) -> PathBuf {
        self.folder.join(format!("{}.sock", self.name(node)))
    }

    pub(crate) fn node_folder(&self, node: NodeId) -> PathBuf {
        self.folder.join(self.name(node))
    }

    pub(crate) fn log_folder(&self, node: NodeId) -> PathBuf {
        self.node_folder(node).join(format!("generation-{}", self.settings.generation))
    }

    pub(crate) fn recording_folder(&self, process: ProcessId) -> PathBuf {
        match process.part {
            NodePart::MAIN => self.log_folder(process.node),
            NodePart(part) => self.log_folder(process.node).join(format!("p{part}")),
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

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use proptest::test_runner::{Config, RngSeed};

    fn settings(term: Span, group: Option<String>) -> Settings {
        let nodes = ["a=127.0.0.1:1", "b=[::1]:2", "c=C.example:3"]
            .map(|text| parse_member(text).unwrap())
            .into();
        let earlier_term = Some(term);
        Settings {
            id: "1f".to_owned(),
            generation: 3,
            term,
            earlier_term,
            group,
            record: true,
            nodes,
        }
    }

    proptest! {
        #![proptest_config(Config { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() })]

        #[test]
        fn written_settings_are_read_unchanged(millis in 1_000..=3_600_000_u64, group in "\\PC*") {
            let settings = settings(Span::millis(millis), Some(group));
            prop_assert_eq!(Settings::parse(&settings.to_toml()), Ok(settings));
        }

        #[test]
        fn accepted_addresses_are_read_unchanged(text in "[aZ0.\":_-]{0,5}:[0-9+]{0,3}|\\PC{0,20}") {
            if let Ok(member) = parse_member(&format!("a={text}")) {
                let settings = Settings { nodes: vec![member], ..settings(Span::secs(1), None) };
                prop_assert_eq!(Settings::parse(&settings.to_toml()), Ok(settings));
            }
        }

        #[test]
        fn accepted_names_stay_inside_the_folder(name in "[a./_-]{0,4}|\\PC{0,40}") {
            if let Ok(member) = parse_member(&format!("{name}=127.0.0.1:1")) {
                prop_assert!(!member.name.is_empty() && !member.name.contains(['/', '.']));
            }
        }
    }

    #[test]
    fn mistakes_name_their_line() {
        let text =
            settings(Span::secs(2), None).to_toml().replace("\nterm = \"2s\"", "\nterm = \"2\"");
        let error = Settings::parse(&text).unwrap_err();
        assert!(error.contains("line 7") && error.contains("such as 500ms"), "{error}");
    }
}

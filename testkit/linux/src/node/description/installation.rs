//! The programs of a node once their binaries are found, and what each life begins with.

use super::location::{Location, is_executable};
use super::program::{FirstFile, Occasion, Program};
use super::template::host_name;
use crate::kernel::files::{ASSERTIONS_PATH, HOME, Layout, OUTPUT_FOLDER, PreparedFiles, RealPath};
use crate::kernel::{Launch, USER_NAME};
use crate::node::life::assertions::OUTPUT_VARIABLE;
use interregnum_core::{Life, NodeId, NodeSet};
use interregnum_net::Hosts;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Debug};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

const SYSTEM_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// If this library exists, the SDKs of Antithesis pass their assertions to it, and write nothing to their file.
const SDK_LIBRARY: &str = "usr/lib/libvoidstar.so";

/// The configuration of a [`Process`](crate::Process).
pub struct Config {
    pub(crate) installation: Installation,
    pub(crate) kinds: Vec<(&'static str, NodeSet)>,
}

impl Debug for Config {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Program")
    }
}

impl Config {
    /// Panics if a placeholder names an unknown kind or host. Only a whole test knows those.
    pub(crate) fn new(
        installation: &Installation,
        node: NodeId,
        kinds: Vec<(&'static str, NodeSet)>,
    ) -> Self {
        let all = kinds.iter().flat_map(|(_, nodes)| nodes.iter()).collect();
        let hosts = Hosts::new(node, all, kinds.clone());
        for version in installation.versions() {
            if let Err(mistake) = version
                .launch(&hosts, 0)
                .and(version.layout(&hosts))
                .and(version.further_names(&hosts, node))
            {
                panic!("in the program `{}`, {mistake}", version.program.name.display());
            }
        }
        Self { installation: installation.clone(), kinds }
    }
}

/// A program and its replacements. The first one is the program itself.
#[derive(Clone)]
pub(crate) struct Installation(Vec<Arc<Version>>);

type Prepared = Result<Arc<PreparedFiles>, String>;

pub(crate) struct Version {
    pub(crate) occasion: Occasion,
    pub(crate) program: Program,
    /// The path of the program in the node.
    path: String,
    /// The result of the preparation of each node that has needed it so far, for each number of nodes.
    pub(crate) prepared: Mutex<BTreeMap<(NodeId, u32), Prepared>>,
    /// The real paths that its lives have used since the last look. It is `None` unless a campaign watches them.
    pub(crate) used_paths: Mutex<Option<BTreeSet<RealPath>>>,
}

impl Installation {
    pub(crate) fn of(program: Program) -> Result<Self, String> {
        let mut installation = Self(Vec::new());
        installation.add(Occasion::default(), program)?;
        Ok(installation)
    }

    fn add(&mut self, occasion: Occasion, mut program: Program) -> Result<(), String> {
        let replacements = std::mem::take(&mut program.replacements);
        for real in program.mounts.values_mut() {
            let describe = |error| format!("`{}` cannot be mounted: {error}", real.display());
            *real = real.canonicalize().map_err(describe)?;
        }
        if let Some(first) = self.0.first() {
            program.container.inherit(&first.program.container);
        }
        program.container.locate_root()?;
        refuse_sdk_library(&program)?;
        let mut path = program.path_of(&program.name);
        let is_elsewhere = !program.files.contains_key(&path) && program.has_binary();
        if let Some(real) = mounted_path(&program, &path) {
            if !is_executable(&real) {
                return Err(format!("the program `{}` is no executable file", real.display()));
            }
        } else if is_elsewhere && program.container.root.is_some() {
            // Only the node's kernel can follow the links of that folder.
            path = program.name.to_string_lossy().into_owned();
        } else if is_elsewhere {
            let location = Location::find(&program.name)?;
            let describe =
                |error| format!("the files of `{}` cannot be read: {error}", location.path);
            program.mounts.extend(location.mounts().map_err(describe)?);
            path = location.path;
        }
        if let Some(first) = self.0.first() {
            program.level = first.program.level;
            if program.commands.names.is_empty() && !first.program.commands.names.is_empty() {
                program.add_commands(&first.program.mounts[&first.program.commands.folder])?;
                program.commands.time_limit = first.program.commands.time_limit;
            }
        }
        self.0.push(Arc::new(Version {
            occasion,
            program,
            path,
            prepared: Mutex::default(),
            used_paths: Mutex::default(),
        }));
        for (inner, replacement) in replacements {
            let both = Occasion {
                planted_bug: inner.planted_bug.or(occasion.planted_bug),
                first_life: inner.first_life.max(occasion.first_life),
            };
            self.add(both, replacement)?;
        }
        Ok(())
    }

    /// Fails if the first files and the mounts of the program contradict each other.
    pub(crate) fn with_valid_layout(self) -> Result<Self, String> {
        let program = &self.0[0].program;
        let first_files = program.files.keys().map(|path| (path.clone(), Vec::new())).collect();
        let mounts = Vec::from_iter(program.mounts.clone());
        let root = program.container.root.clone();
        let working_folder = program.container.working_folder.clone();
        let layout = Layout { first_files, mounts, root, working_folder, ..Layout::default() };
        layout.check().map_err(|reason| format!("the node of this program {reason}"))?;
        Ok(self)
    }

    pub(crate) fn versions(&self) -> &[Arc<Version>] {
        &self.0
    }

    pub(crate) fn version_in(&self, life: Life, planted_bug: Option<&str>) -> Arc<Version> {
        let applies = |version: &&Arc<Version>| {
            let occasion = version.occasion;
            occasion.first_life <= life.0
                && (occasion.planted_bug.is_none() || occasion.planted_bug == planted_bug)
        };
        let version = self.0.iter().filter(applies).max_by_key(|version| version.occasion);
        Arc::clone(version.unwrap_or(&self.0[0]))
    }
}

fn refuse_sdk_library(program: &Program) -> Result<(), String> {
    let library = program.container.root.as_deref().unwrap_or(Path::new("/")).join(SDK_LIBRARY);
    let is_mounted = program.mounts.contains_key(&format!("/{SDK_LIBRARY}"));
    if is_mounted || library.symlink_metadata().is_ok() {
        return Err(format!(
            "the node would see `/{SDK_LIBRARY}`, which takes the assertions of Antithesis's SDKs, so none could fail a \
             run; remove that file, or move it to `/usr/local/lib` if a binary is linked to it"
        ));
    }
    Ok(())
}

/// Returns the real file behind the path of a program, if that path is absolute and leads into one of its mounts.
fn mounted_path(program: &Program, path: &str) -> Option<PathBuf> {
    for (seen, real) in program.mounts.iter().rev() {
        if program.name.is_absolute()
            && let Ok(rest) = Path::new(path).strip_prefix(seen)
        {
            return Some(real.components().chain(rest.components()).collect());
        }
    }
    None
}

impl Version {
    pub(crate) const fn is_upgrade(&self) -> bool {
        self.occasion.first_life > 1
    }

    pub(crate) fn launch(&self, hosts: &Hosts, seed: u64) -> Result<Launch, String> {
        let mut command = vec![self.path.clone()];
        for argument in &self.program.arguments {
            command.push(argument.fill(hosts, hosts.own)?);
        }
        let host_name = host_name(hosts, hosts.own);
        let mut variables = BTreeMap::from([
            ("PATH", self.search_path()),
            ("HOSTNAME", host_name.clone()),
            ("LANG", "C.UTF-8".to_owned()),
            ("TZ", "UTC".to_owned()),
            (OUTPUT_VARIABLE, ASSERTIONS_PATH.to_owned()),
            ("ANTITHESIS_OUTPUT_DIR", OUTPUT_FOLDER.to_owned()),
        ]);
        if self.program.container.root.is_some() {
            // The fixed times make each compiled module stale. Python would replace it without a sync, which it does not in a
            // container, and a power failure could then break it.
            variables.insert("PYTHONDONTWRITEBYTECODE", "1".to_owned());
        }
        let user = self.program.container.user();
        // The kernel looks up those of other users.
        if user.is_none() {
            variables.extend([("HOME", HOME.to_owned()), ("USER", USER_NAME.to_owned())]);
        }
        for (name, value) in &self.program.environment {
            variables.insert(name, value.fill(hosts, hosts.own)?);
        }
        let environment = variables.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let processors = self.program.processors;
        Ok(Launch {
            command,
            environment,
            host_name,
            further_names: Vec::new(),
            processors,
            processor: self.program.container.processor(),
            user,
            seed,
            is_client: self.program.is_client,
            lists_calls: false,
            follows_threads: false,
            has_only_programs: false,
            core_folder: None,
        })
    }

    pub(crate) fn further_names(&self, hosts: &Hosts, node: NodeId) -> Result<Vec<String>, String> {
        let mut names = Vec::new();
        for template in &self.program.host_names {
            let name = template.fill(hosts, node)?;
            let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
            if name.is_empty() || !name.bytes().all(is_allowed) {
                return Err(format!("`{}` is no host name", name.escape_debug()));
            }
            names.push(name);
        }
        Ok(names)
    }

    /// Puts the folder of the program first if it is no usual one, because scripts call the tools beside them.
    fn search_path(&self) -> String {
        let (folder, _) = self.path.rsplit_once('/').unwrap_or_default();
        if folder.is_empty()
            || !self.program.has_binary()
            || SYSTEM_PATH.split(':').any(|usual| usual == folder)
        {
            return SYSTEM_PATH.to_owned();
        }
        format!("{folder}:{SYSTEM_PATH}")
    }

    pub(crate) fn layout(&self, hosts: &Hosts) -> Result<Layout, String> {
        let mut first_files = Vec::new();
        for (path, file) in &self.program.files {
            let bytes = match file {
                FirstFile::Text(text) => text.fill(hosts, hosts.own)?.into_bytes(),
                FirstFile::Raw(bytes) => bytes.to_vec(),
            };
            first_files.push((path.clone(), bytes));
        }
        Ok(Layout {
            first_files,
            mounts: Vec::from_iter(self.program.mounts.clone()),
            root: self.program.container.root.clone(),
            working_folder: self.program.container.working_folder.clone(),
            level: self.program.level,
            ..Layout::default()
        })
    }
}

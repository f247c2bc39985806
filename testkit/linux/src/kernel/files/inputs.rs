//! The real files on which a life of a node has depended. A replay that differs compares them.

use super::real::{Origin, has_own_time, mode_of};
use super::tree::Node;
use crate::kernel::Kernel;
use interregnum_core::{Fingerprint, FingerprintHasher};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

#[derive(Default)]
pub(crate) struct Inputs {
    pub(crate) files: Vec<UsedFile>,
    /// The names of the real files in each folder that was listed, by its path in the node.
    pub(crate) listings: BTreeMap<String, BTreeSet<String>>,
    /// All that could change what the life has found, in a form whose size does not depend on the program's searches.
    pub(crate) paths: BTreeSet<RealPath>,
}

/// A real file that a node has used, or a real folder that it has listed or searched in vain.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RealPath {
    /// The path at which the node sees it.
    pub seen: String,
    /// Its path on this computer.
    pub real: PathBuf,
}

/// It need not exist.
pub(crate) struct UsedFile {
    /// The path at which the node sees it.
    pub(crate) path: String,
    pub(super) real_path: PathBuf,
    pub(super) origin: Origin,
    pub(super) first_hash: OnceLock<Option<Fingerprint>>,
}

impl UsedFile {
    /// Returns a hash of all that a program could learn of the file at the first call, apart from the names in a folder.
    pub(crate) fn hash(&self) -> Option<Fingerprint> {
        *self.first_hash.get_or_init(|| hash_of_entry(&self.real_path, self.origin))
    }
}

fn hash_of_entry(real_path: &Path, origin: Origin) -> Option<Fingerprint> {
    let metadata = fs::symlink_metadata(real_path).ok()?;
    let mode = mode_of(&metadata, origin)?;
    let content = if metadata.is_file() {
        hash_of_file(real_path).ok()
    } else {
        let target = fs::read_link(real_path).ok();
        target.map(|target| Fingerprint::of(target.as_os_str().as_bytes()))
    };
    let has_own_time = has_own_time(real_path, &metadata, origin);
    Some(Fingerprint::of(&(mode, content, has_own_time.then(|| metadata.mtime()))))
}

pub(crate) fn hash_of_file(path: &Path) -> io::Result<Fingerprint> {
    let mut file = File::open(path)?;
    let mut hasher = FingerprintHasher::new();
    let mut part = Vec::new();
    while file.by_ref().take(1 << 20).read_to_end(&mut part)? > 0 {
        hasher.add_bytes(&part);
        part.clear();
    }
    Ok(hasher.fingerprint())
}

impl Kernel {
    pub(crate) fn inputs(&self) -> Inputs {
        let tree = &self.files.tree;
        let mut listings = BTreeMap::new();
        let mut listed = BTreeSet::new();
        for &folder in tree.listed.iter().filter(|folder| self.exists(**folder)) {
            let mut names = Vec::new();
            match folder {
                Node::Real(real) => {
                    names = tree.real.names(real);
                    listed.insert(real);
                }
                Node::Own(id) => {
                    listed.extend(tree.covered.get(&id));
                    names.extend(
                        tree.attached.get(&id).into_iter().flat_map(|it| it.keys().cloned()),
                    );
                    names.extend(
                        tree.covered.get(&id).into_iter().flat_map(|it| tree.real.names(*it)),
                    );
                }
                Node::Fixed(_) | Node::Process(..) => {}
            }
            if !names.is_empty() {
                let path = String::from_utf8_lossy(&self.path_of(folder)).into_owned();
                let names = names.iter().map(|name| String::from_utf8_lossy(name).into_owned());
                listings.insert(path, names.collect());
            }
        }
        Inputs { files: tree.real.used_files(), listings, paths: tree.real.used_paths(&listed) }
    }
}

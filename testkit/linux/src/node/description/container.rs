//! The settings of a program that an image of a container has: its root folder, its user and its working folder.

use super::program::{Program, path_in_node};
use crate::tracer::Processor;
use std::path::{Path, PathBuf};

#[derive(Clone, Debug, Default)]
pub(crate) struct Container {
    pub(crate) root: Option<PathBuf>,
    pub(crate) user: Option<String>,
    /// An absolute path.
    pub(crate) working_folder: Option<String>,
    pub(crate) has_real_processor: bool,
}

/// # A root folder
impl Program {
    /// Lets the node see this real folder in place of the system files of this computer, with its loader and its libraries. The
    /// program's name then is a path in that folder, or a name in its `PATH`. Changes stay on the node's simulated disk.
    pub fn root(mut self, folder: impl Into<PathBuf>) -> Self {
        self.container.root = Some(folder.into());
        self
    }

    /// Sets the simulated user, as in `postgres`, `999` or `redis:redis`. The default is `root` with a [root folder](Self::root),
    /// and `node` otherwise.
    pub fn user(mut self, user: &str) -> Self {
        self.container.user = Some(user.to_owned());
        self
    }

    /// Sets the working folder in place of `/home/node`. Relative paths in later calls of [`Self::file`] begin there.
    pub fn working_folder(mut self, path: &str) -> Self {
        self.container.working_folder = Some(working_folder_in_node(path));
        self
    }

    /// Lets the program see the real processor, for example to test code for AVX-512. Its runs then repeat only on that kind of
    /// processor.
    pub const fn real_processor(mut self) -> Self {
        self.container.has_real_processor = true;
        self
    }

    /// Returns the absolute path that a path in the working folder stands for.
    pub(crate) fn path_of(&self, path: &Path) -> String {
        let folder = self.container.working_folder.as_deref().unwrap_or_default();
        path_in_node(&Path::new(folder).join(path))
    }
}

impl Container {
    /// Takes the settings that an upgrade or a planted bug has not made itself.
    pub(crate) fn inherit(&mut self, first: &Self) {
        self.root = self.root.take().or_else(|| first.root.clone());
        self.user = self.user.take().or_else(|| first.user.clone());
        self.working_folder = self.working_folder.take().or_else(|| first.working_folder.clone());
        self.has_real_processor |= first.has_real_processor;
    }

    /// Makes the path of the root folder absolute.
    pub(crate) fn locate_root(&mut self) -> Result<(), String> {
        let Some(root) = &mut self.root else { return Ok(()) };
        let describe =
            |error| format!("the root folder `{}` cannot be read: {error}", root.display());
        root.read_dir().map_err(describe)?;
        let real = root.canonicalize().map_err(describe)?;
        if real.parent().is_none() {
            return Err(
                "the root folder is that of this computer; leave it out to use its system files"
                    .to_owned(),
            );
        }
        *root = real;
        Ok(())
    }

    /// Returns `None` for the user `node`.
    pub(crate) fn user(&self) -> Option<String> {
        // An image without a user has the empty name.
        let user = self.user.clone().filter(|user| !user.is_empty());
        user.or_else(|| self.root.is_some().then(|| "0".to_owned()))
    }

    pub(crate) fn processor(&self) -> Processor {
        if self.has_real_processor { Processor::Real } else { Processor::usual() }
    }
}

/// An image without a working folder has the empty path, and begins at its root.
pub(crate) fn working_folder_in_node(path: &str) -> String {
    if path.is_empty() { "/".to_owned() } else { path_in_node(Path::new(path)) }
}

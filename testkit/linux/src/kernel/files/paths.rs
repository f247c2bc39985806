//! Follows paths through the tree.

use super::processes::Part;
use super::tree::Node;
use crate::kernel::Kernel;
use crate::kernel::call::{Call, Outcome, Stop};
use crate::kernel::io::Object;
use crate::kernel::tasks::Pid;
use libc::*;
use nix::errno::Errno;
use std::path::PathBuf;

/// It includes the final zero.
pub(super) const MAX_PATH_BYTES: usize = 4096;
pub(super) const MAX_NAME_BYTES: usize = 255;
pub(super) const MAX_LINKS: u32 = 40;

/// The working folder and the `umask`. A child gets a copy.
#[derive(Clone)]
pub(in crate::kernel) struct ProcessFiles {
    /// `None` stands for the home. The folder may have been removed.
    pub(super) working_folder: Option<Node>,
    pub(super) umask: u32,
}

impl Default for ProcessFiles {
    fn default() -> Self {
        Self { working_folder: None, umask: 0o022 }
    }
}

/// A path, with the descriptor of the folder at which it begins unless it is absolute.
pub(super) struct UserPath {
    pub(super) process: Pid,
    pub(super) folder: c_int,
    pub(super) text: Vec<u8>,
    /// The flags `RESOLVE_...` of `openat2`.
    pub(super) limits: u64,
}

/// The state of the way along one path and its links.
struct Walk {
    process: Pid,
    limits: u64,
    /// The folder at which the path begins.
    top: Node,
    link_count: u32,
}

impl Walk {
    const fn has(&self, limits: u64) -> bool {
        self.limits & limits != 0
    }

    /// Returns the folder at which an absolute path begins.
    fn root(&self) -> Outcome<Node> {
        if self.has(RESOLVE_BENEATH) {
            return Err(Errno::EXDEV.into());
        }
        Ok(if self.has(RESOLVE_IN_ROOT) { self.top } else { Node::ROOT })
    }
}

impl UserPath {
    pub(super) const fn new(process: Pid, folder: c_int, text: Vec<u8>) -> Self {
        Self { process, folder, text, limits: 0 }
    }

    /// Reads a path that is relative to the working folder.
    pub(super) fn of(call: &Call, address: usize) -> Outcome<Self> {
        let text = call.memory.read_text(address, MAX_PATH_BYTES)?;
        Ok(Self::new(call.process, AT_FDCWD, text))
    }

    /// Reads a path that is relative to the descriptor `folder`.
    pub(super) fn at(call: &Call, folder: c_int, address: usize) -> Outcome<Self> {
        Ok(Self { folder, ..Self::of(call, address)? })
    }
}

/// The end of a path.
pub(super) struct Place {
    pub(super) folder: Node,
    /// It is empty for the root, and may be `.` or `..`.
    pub(super) name: Vec<u8>,
    pub(super) node: Option<Node>,
    /// True if the path ends with a slash.
    pub(super) must_be_folder: bool,
}

impl Place {
    pub(super) fn has_plain_name(&self) -> bool {
        !matches!(&*self.name, b"" | b"." | b"..")
    }
}

/// The treatment of a symbolic link that is the last name of a path.
#[derive(Clone, Copy)]
pub(super) enum LastLink {
    Keep,
    Follow,
    /// `O_CREAT` refuses a name before a slash without a look at it, also within the target of a link.
    FollowWithoutSlash,
}

impl Kernel {
    /// Returns the file at a path. `flags` may have `AT_SYMLINK_NOFOLLOW` and `AT_EMPTY_PATH`.
    pub(super) fn find(&mut self, path: &UserPath, flags: c_int) -> Outcome<Node> {
        if path.text.is_empty() && flags & AT_EMPTY_PATH != 0 {
            return self.start_of(path);
        }
        let follows = flags & AT_SYMLINK_NOFOLLOW == 0 || path.text.ends_with(b"/");
        let place = self.locate(path, if follows { LastLink::Follow } else { LastLink::Keep })?;
        let node = place.node.ok_or(Errno::ENOENT)?;
        if place.must_be_folder && !self.is_folder(node) {
            return Err(Errno::ENOTDIR.into());
        }
        Ok(node)
    }

    /// If a path is a link that leads nowhere, returns its last target.
    pub(in crate::kernel) fn missing_link_target(
        &mut self,
        process: Pid,
        path: &str,
    ) -> Option<String> {
        let mut target = PathBuf::from(path);
        for link_count in 0..MAX_LINKS {
            let text = target.to_str()?.to_owned();
            let user_path = UserPath::new(process, AT_FDCWD, text.clone().into_bytes());
            let Ok(node) = self.find(&user_path, AT_SYMLINK_NOFOLLOW) else {
                return (link_count > 0).then_some(text);
            };
            target = target.parent()?.join(str::from_utf8(&self.link_target(process, node)?).ok()?);
        }
        None
    }

    /// Follows a path up to its last name, which need not exist.
    pub(super) fn locate(&mut self, path: &UserPath, last_link: LastLink) -> Outcome<Place> {
        let start = match path.text.first() {
            None => return Err(Errno::ENOENT.into()),
            Some(b'/') if path.limits & RESOLVE_IN_ROOT == 0 => Node::ROOT,
            Some(_) => self.start_of(path)?,
        };
        let real_name_count = self.files.tree.real.name_count;
        let mut walk =
            Walk { process: path.process, limits: path.limits, top: start, link_count: 0 };
        let place = self.walk(&mut walk, start, &path.text, last_link);
        self.files.tree.real.require_no_denial()?;
        if self.files.tree.real.name_count > real_name_count {
            self.note_loading();
        }
        if matches!(place, Ok(Place { node: None, .. }) | Err(Stop::Code(Errno::ENOENT))) {
            self.shortfalls.note_missing_file(&path.text);
        }
        place
    }

    fn start_of(&self, path: &UserPath) -> Outcome<Node> {
        if path.folder == AT_FDCWD {
            return self.working_folder(path.process);
        }
        self.node_of_descriptor(path.process, path.folder)
    }

    pub(super) fn working_folder(&self, process: Pid) -> Outcome<Node> {
        let home = Node::Own(self.files.tree.home);
        // `/proc` also leads here for a process that has ended.
        let process = self.processes.get(&process).ok_or(Errno::ENOENT)?;
        let folder = process.files.working_folder.unwrap_or(home);
        if self.exists(folder) { Ok(folder) } else { Err(Errno::ENOENT.into()) }
    }

    /// Returns the file of a descriptor. Another object, such as a pipe, is represented by its entry in `/proc`.
    pub(super) fn node_of_descriptor(&self, process: Pid, descriptor: c_int) -> Outcome<Node> {
        match &self.description(self.object_id(process, descriptor)?).object {
            Object::File(file) => Ok(file.node),
            _ => Ok(Node::Process(process, Part::Object(descriptor))),
        }
    }

    fn walk(
        &mut self,
        walk: &mut Walk,
        start: Node,
        text: &[u8],
        last_link: LastLink,
    ) -> Outcome<Place> {
        let start = if text.starts_with(b"/") { walk.root()? } else { start };
        let mut place =
            Place { folder: start, name: Vec::new(), node: Some(start), must_be_folder: false };
        let mut names = text.split(|byte| *byte == b'/').filter(|name| !name.is_empty()).peekable();
        while let Some(name) = names.next() {
            let folder = place.node.ok_or(Errno::ENOENT)?;
            let is_confined = walk.has(RESOLVE_BENEATH | RESOLVE_IN_ROOT);
            let leaves_top = is_confined && name == b".." && folder == walk.top;
            let mut node = self.step(folder, name)?;
            if leaves_top {
                node = Some(walk.root()?);
            }
            place = Place { folder, name: name.to_vec(), node, must_be_folder: false };
            let Some(node) = node else { continue };
            if walk.has(RESOLVE_NO_XDEV)
                && self.file_system_of(node) != self.file_system_of(walk.top)
            {
                return Err(Errno::EXDEV.into());
            }
            if let Node::Real(real) = node {
                self.files.tree.real.entry_mut(real).is_used = true;
            }
            let treatment = if names.peek().is_none() { last_link } else { LastLink::Follow };
            match treatment {
                LastLink::Keep => break,
                LastLink::FollowWithoutSlash if text.ends_with(b"/") => break,
                _ => {}
            }
            if let Some(target) = self.jump_of(node)? {
                if walk.has(RESOLVE_NO_MAGICLINKS | RESOLVE_NO_SYMLINKS) {
                    return Err(Errno::ELOOP.into());
                }
                if is_confined || walk.has(RESOLVE_NO_XDEV) {
                    return Err(Errno::EXDEV.into());
                }
                place.node = Some(target);
            } else if let Some(target) = self.link_target(walk.process, node) {
                walk.link_count += 1;
                let is_magic = matches!(node, Node::Process(_, Part::Program));
                if walk.link_count > MAX_LINKS
                    || walk.has(RESOLVE_NO_SYMLINKS)
                    || (is_magic && walk.has(RESOLVE_NO_MAGICLINKS))
                {
                    return Err(Errno::ELOOP.into());
                }
                place = self.walk(walk, folder, &target, treatment)?;
            }
        }
        place.must_be_folder |= text.ends_with(b"/");
        Ok(place)
    }

    fn step(&mut self, folder: Node, name: &[u8]) -> Outcome<Option<Node>> {
        if !self.is_folder(folder) {
            return Err(Errno::ENOTDIR.into());
        }
        self.require_access(folder, X_OK)?;
        match name {
            b"." => Ok(Some(folder)),
            b".." => Ok(self.parent_of(folder)),
            _ if name.len() > MAX_NAME_BYTES => Err(Errno::ENAMETOOLONG.into()),
            _ => Ok(self.find_child(folder, name)),
        }
    }

    /// Returns the target of a link in `/proc` that leads to a file even if no path does.
    fn jump_of(&self, node: Node) -> Outcome<Option<Node>> {
        match node {
            Node::Process(process, Part::Descriptor(number)) => {
                self.processes.get(&process).ok_or(Errno::ENOENT)?;
                self.node_of_descriptor(process, number).map(Some)
            }
            Node::Process(process, Part::WorkingFolder) => self.working_folder(process).map(Some),
            _ => Ok(None),
        }
    }
}

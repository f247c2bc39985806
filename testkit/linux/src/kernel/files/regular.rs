//! The facts about regular files that the calls for all kinds of objects need.

use super::tree::Node;
use crate::kernel::Kernel;
use crate::kernel::call::Outcome;
use crate::kernel::io::ObjectId;
use libc::{S_IFDIR, S_IFREG};
use nix::errno::Errno;

#[derive(Clone, Copy)]
pub(in crate::kernel) struct RegularFile {
    node: Node,
    pub(in crate::kernel) length: u64,
}

impl RegularFile {
    pub(in crate::kernel) fn is_same_as(self, other: Self) -> bool {
        self.node == other.node
    }
}

impl Kernel {
    /// Fails with `EISDIR` for a folder, and with `EINVAL` for any other object.
    pub(in crate::kernel) fn regular_file(&self, id: ObjectId) -> Outcome<RegularFile> {
        let node = self.node_of(id).ok_or(Errno::EINVAL)?;
        match self.type_of(node) {
            S_IFREG => Ok(RegularFile { node, length: self.status(node).size }),
            S_IFDIR => Err(Errno::EISDIR.into()),
            _ => Err(Errno::EINVAL.into()),
        }
    }
}
